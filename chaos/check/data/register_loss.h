/* Reports lost writes in the workload `register`. A history cannot tell a lost write from a stale
 * read, so only the audit decides that. The clients keep the evidence for it, because they do not
 * overwrite a key that lacks a write (chaos/workload/read_back.h). */
#ifndef SEVER_CHAOS_CHECK_DATA_REGISTER_LOSS_H
#define SEVER_CHAOS_CHECK_DATA_REGISTER_LOSS_H

#include "chaos/check/checker.h"

bool register_loss_applies(const struct checker *checker);
/* Checks `no acknowledged write lost`. checker_apply_audit then turns a loss into a failure. */
void register_loss_check(struct checker *checker);
/* Appends a sentence and returns true if keys were empty from a restart until their next write. */
bool register_loss_describe_empty_keys(const struct history *history,
                                       const struct check_timeline *timeline, struct text *out);

#endif
