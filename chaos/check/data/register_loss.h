/* Reports lost writes in the workload `register`. A history cannot tell a lost write from a stale
 * read, so only the audit decides that. The clients keep the evidence for it, because they do not
 * overwrite a key that lacks a write (chaos/workload/read_back.h). */
#ifndef SEVER_CHAOS_CHECK_DATA_REGISTER_LOSS_H
#define SEVER_CHAOS_CHECK_DATA_REGISTER_LOSS_H

#include "chaos/check/checker.h"

bool register_loss_applies(const struct checker *checker);
/* Checks `no acknowledged write lost`. checker_apply_audit then turns a loss into a failure. */
void register_loss_check(struct checker *checker);
/* Adds a remark to the result if keys were empty from a restart until they were overwritten. */
void register_loss_note_empty_keys(const struct checker *checker);

#endif
