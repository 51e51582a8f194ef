/* Checks whether a store of strings is linearizable. Each key is checked separately, as a register
 * whose values are strings (see key.c). */
#ifndef SEVER_CHAOS_CHECK_KV_KV_H
#define SEVER_CHAOS_CHECK_KV_KV_H

#include <stdint.h>

#include "chaos/check/check.h"
#include "chaos/history/kv.h"

#define KV_NOBODY UINT32_MAX
#define KV_START (UINT32_MAX - 1)

/* What the gets say of an operation of the key that failed. */
struct kv_role {
    /* The last change that a get saw, or that was there before an append: its operation, or
     * KV_START. KV_NOBODY: a get saw what can't be, or nobody saw what was appended. */
    uint32_t after;
    /* Of an append: the first get that shows where. Of a get that saw what can't be: a change whose
     * piece stands where it can't; KV_NOBODY: what stands there is no piece. */
    uint32_t shown_by;
    uint32_t times; /* that what it appended was */
    bool alike;     /* others appended or put the same */
};
struct kv_registers {
    struct kv_role *roles; /* by operation; NULL: no key failed, or nothing is known */
    size_t searched;       /* keys whose orders had to be tried */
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
