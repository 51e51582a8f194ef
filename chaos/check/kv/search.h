/* Searches through all orders for a key whose strings cannot be split into pieces unambiguously.
 * This header is internal to chaos/check. */
#ifndef SEVER_CHAOS_CHECK_KV_SEARCH_H
#define SEVER_CHAOS_CHECK_KV_SEARCH_H

#include "chaos/check/register/register.h"
#include "chaos/history/kv.h"

/* `members` lists the key's operations in invocation order. A limit of 0 is taken literally. */
void kv_search(const struct kv_history *history, const uint32_t *members, size_t count,
               const struct check_linearizable_limits *limits, struct register_result *result);

#endif
