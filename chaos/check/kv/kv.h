/* Checks whether a store of strings is linearizable. Each key is checked separately, as a register
 * whose values are strings (see key.c). */
#ifndef SEVER_CHAOS_CHECK_KV_KV_H
#define SEVER_CHAOS_CHECK_KV_KV_H

#include <stdint.h>

#include "chaos/check/check.h"
#include "chaos/history/kv.h"

#define KV_NOBODY UINT32_MAX
#define KV_START (UINT32_MAX - 1)

/* Describes what the gets reveal about one operation of the failing key. */
struct kv_role {
    /* The last change that a get saw or that preceded an append, or KV_START. It is KV_NOBODY for
     * an impossible get or an unobserved append. */
    uint32_t after;
    /* For an append, this is the first get that shows its position. For an impossible get, it is
     * the change whose piece is misplaced, or KV_NOBODY if the bytes match no piece. */
    uint32_t shown_by;
    uint32_t times; /* how often its text was appended */
    bool alike;     /* Another operation wrote the same text. */
};
struct kv_registers {
    struct kv_role *roles; /* one per operation, or NULL if no key failed or they are unknown */
    size_t searched;       /* the number of keys that needed a search */
};

void kv_registers_free(struct kv_registers *registers);

/* Works like check_linearizable, and creates *registers for kv_explain. The counterexample's
 * indexes refer to history->operations. */
void check_kv(const struct kv_history *history, const struct check_linearizable_limits *limits,
              struct kv_registers *registers, struct check_linearizable *result);
/* Prints the counterexample: a line for each operation, and one that says why no order fits.
 * Returns the offset of the last sentence in *out. */
size_t kv_explain(const struct kv_history *history, const struct kv_registers *registers,
                  const struct check_linearizable *result, struct text *out);

#endif
