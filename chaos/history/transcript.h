/* Keeps the requests of a calibrated client as they were sent, so that evidence can quote them. An
 * operation refers to its entry with the member `sent`. The transcript is in no file. */
#ifndef SEVER_CHAOS_HISTORY_TRANSCRIPT_H
#define SEVER_CHAOS_HISTORY_TRANSCRIPT_H

#include "proxy/base/text.h"

constexpr size_t TRANSCRIPT_BYTES_MAX = 256 << 20;

struct transcript { /* It starts as all zeros. */
    struct text entries;
};

struct transcript_entry {
    const char *request;     /* the command, or the method, URL and body */
    const char *response;    /* its beginning, on one line */
    const char *key, *value; /* Each is empty unless the request has it. */
};

/* Copies the entry, and returns its number. That is 0 once the transcript is full. */
uint32_t transcript_add(struct transcript *transcript, struct transcript_entry entry);
/* The number 0 has an entry of empty strings. The strings are valid until the next addition. */
struct transcript_entry transcript_get(const struct transcript *transcript, uint32_t number);
void transcript_free(struct transcript *transcript);

#endif
