/* Holds a run's story (story.h) as a structure. It has the evidence for the run's findings. */
#ifndef SEVER_CHAOS_RUN_STORY_RECORD_H
#define SEVER_CHAOS_RUN_STORY_RECORD_H

#include <stdint.h>

#include <jansson.h>

struct story_request {
    int64_t time_ns;
    const char *node, *moment, *text; /* The first is empty if no node is known. */
    const char *request, *response;   /* These are empty unless the request is known as sent. */
    uint64_t repeats; /* Unless this is 0, it stands for so many more attempts of a request. */
};

struct story_log {
    const char *node, *excerpt;
};

struct story_proof {
    const char *expectation;
    struct story_request *requests;
    struct story_log *mentions; /* Each has one line. */
    size_t request_count, mention_count;
    bool repeats_previous; /* The previous proof has the same requests. */
};

struct story_record { /* A zeroed one tells nothing. */
    json_t *object;   /* It owns all strings here. */
    json_t *evidence; /* This part of it has the proofs in the form of try.json, or is NULL. */
    const char *loss, *outage, *failure; /* Each is NULL, or has a sentence on each line. */
    bool has_errors;                     /* The logs have new errors. */
    bool has_old_values; /* All lost writes are overwrites, whose keys kept their old values. */
    uint64_t last_seen_ns;
    struct story_proof *proofs;
    struct story_log *logs;
    size_t proof_count, log_count;
};

/* Keeps a reference to the object, which may be NULL. */
struct story_record story_record_decode(json_t *object);
void story_record_free(struct story_record *story); /* It leaves the record zeroed. */

#endif
