/* Passes a branch (chaos/nemesis/branch.h) to a guest, which must not notice it before it is due.
 *
 * The first request has only the number of the first omitted fault, in a field of fixed width. The
 * steps precede the late request, and their size does not depend on which of them are omitted. */
#ifndef SEVER_CHAOS_RUN_GUEST_VIRTUAL_BRANCH_H
#define SEVER_CHAOS_RUN_GUEST_VIRTUAL_BRANCH_H

#include "chaos/run/context.h"

/* These are for the host. `canonical` is the experiment's text in the first request. */
json_t *virtual_branch_encode_place(const struct experiment *experiment);
void virtual_branch_append_steps(const struct experiment *experiment, const char *canonical,
                                 struct text *out);

/* These are for the guest, which calls the second before it reads the late request. */
struct nemesis_branch virtual_branch_open(const char *place, struct experiment *experiment);
void virtual_branch_skip(void);

#endif
