/* The external client of an experiment: a program, shell commands or HTTP requests. */
#ifndef SEVER_CHAOS_EXPERIMENT_CLIENT_H
#define SEVER_CHAOS_EXPERIMENT_CLIENT_H

#include <stdbool.h>

#include "chaos/experiment/template.h"

/* What a client of `system: client` can be asked: by the workload, and about its node. */
#define EXPERIMENT_REQUEST_LIST(REQUEST)                                                           \
    REQUEST(READ, read), REQUEST(WRITE, write), REQUEST(CAS, cas), REQUEST(ADD, add),              \
        REQUEST(TXN, txn), REQUEST(ENQUEUE, enqueue), REQUEST(DEQUEUE, dequeue),                   \
        REQUEST(SEND, send), REQUEST(POLL, poll), REQUEST(GENERATE, generate),                     \
        REQUEST(ECHO, echo), REQUEST(TRANSFER, transfer), REQUEST(APPEND, append),                 \
        REQUEST(REMOVE, remove), REQUEST(READY, ready), REQUEST(SETUP, setup),                     \
        REQUEST(ROLE, role), REQUEST(FINAL, final)
#define EXPERIMENT_REQUEST(NAME, name) EXPERIMENT_REQUEST_##NAME
enum experiment_request_kind {
    EXPERIMENT_REQUEST_LIST(EXPERIMENT_REQUEST),
    EXPERIMENT_REQUESTS,
    EXPERIMENT_REQUEST_FIRST_NAMED = EXPERIMENT_REQUEST_READY, /* not asked but when named */
};
const char *experiment_request_name(enum experiment_request_kind kind);

struct experiment_request { /* how a question is put without a program: NULL where it is not */
    char *command;          /* to sh -c; else */
    char *method, *url;     /* of HTTP, and */
    char *body;             /* NULL: none */
    struct experiment_pair *headers;
    size_t header_count;
};

/* How an answer that was printed is read: extended regular expressions. */
#define EXPERIMENT_PATTERN_LIST(PATTERN)                                                           \
    PATTERN(REFUSED, refused), PATTERN(MISSING, missing), PATTERN(MISMATCH, mismatch),             \
        PATTERN(FAILED, failed), PATTERN(VALUE, value)
#define EXPERIMENT_PATTERN(NAME, name) EXPERIMENT_PATTERN_##NAME
enum experiment_pattern { EXPERIMENT_PATTERN_LIST(EXPERIMENT_PATTERN), EXPERIMENT_PATTERNS };
const char *experiment_pattern_name(enum experiment_pattern pattern);

struct experiment_client {
    struct experiment_words command; /* of a program that speaks for itself; or, without one: */
    struct experiment_request requests[EXPERIMENT_REQUESTS];
    char *patterns[EXPERIMENT_PATTERNS]; /* NULL: none */
    bool answers[EXPERIMENT_REQUESTS];   /* what can be asked */
    bool shared;                         /* one program serves all clients of a node */
    struct experiment_pair *environment; /* values are templates */
    size_t environment_count;
};

#endif
