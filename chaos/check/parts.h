/* Splits a history by key. This header is internal to chaos/check. */
#ifndef SEVER_CHAOS_CHECK_PARTS_H
#define SEVER_CHAOS_CHECK_PARTS_H

#include "chaos/check/register/register.h"

struct part {
    const char *key;
    size_t first, count; /* in parts.operations */
    bool tested;         /* something could have been wrong with it */
    /* Of its last check: */
    struct register_result result;
    uint64_t steps, memory_bytes; /* that it might take, */
    uint64_t taken;               /* and steps that all checks took */
    bool due;                     /* another is worth it */
};
struct parts {
    struct part *items; /* by key */
    size_t count;
    struct register_operation *operations; /* by key, then in invocation order */
    size_t operation_count;
    uint64_t bytes; /* of all this */
};

/* False: more than memory_bytes would be needed; *parts is empty then. */
bool parts_create(struct parts *parts, const struct history *history, uint64_t memory_bytes);
void parts_free(struct parts *parts);

#endif
