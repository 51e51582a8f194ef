/* Splits a history by key. This header is internal to chaos/check. */
#ifndef SEVER_CHAOS_CHECK_PARTS_H
#define SEVER_CHAOS_CHECK_PARTS_H

#include "chaos/check/register/register.h"

struct part {
    const char *key;
    size_t first, count; /* its range in parts.operations */
    bool tested;         /* An acknowledged change could have been observed. */
    /* These members track the rounds of checking. */
    struct register_result result;
    uint64_t steps, memory_bytes; /* the budget of the current round */
    uint64_t taken;               /* the steps used in all rounds */
    bool due;                     /* It is checked in the current round. */
};
struct parts {
    struct part *items; /* sorted by key */
    size_t count;
    struct register_operation *operations; /* by key, then in invocation order */
    size_t operation_count;
    uint64_t bytes; /* the memory used */
};

/* Returns false and leaves *parts empty if they need more than memory_bytes. */
bool parts_create(struct parts *parts, const struct history *history, uint64_t memory_bytes);
void parts_free(struct parts *parts);

#endif
