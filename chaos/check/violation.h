/* Gives a violation its time and its node. Reports open at that time, shrinking looks for the
 * guilty fault before it, and `sever debug` stops there.
 *
 * The time should follow the guilty fault as closely as possible, so that no innocent one lies
 * between them. A counterexample is therefore dated by its completion, and something that lasts,
 * such as an outage, a restart loop or a split brain, by its beginning. A checker that has neither
 * set a time nor offered examples gets that of the last operation of its evidence. */
#ifndef SEVER_CHAOS_CHECK_VIOLATION_H
#define SEVER_CHAOS_CHECK_VIOLATION_H

#include "chaos/check/checker.h"
#include "chaos/check/liveness/account.h"

/* Each function but violation_offer replaces the time and the node of the checker's result. */
void violation_set(struct checker *checker, size_t node, uint64_t at_ns);
void violation_set_named(struct checker *checker, const char *node, uint64_t at_ns);
/* Takes an operation that shows the violation by itself, unless an earlier one is known. */
void violation_offer(struct checker *checker, size_t operation);
/* Also sets the kind, the exit status and the message. */
void violation_set_crash(struct checker *checker, const struct check_crash *crash);
/* Takes a request that was not served in time. */
void violation_set_request(struct checker *checker, const struct account_request *request);
/* Takes the beginning of the outage that the nodes were in at this time. Returns false, and changes
 * nothing, if they had never served this kind of request or have not failed it since. */
bool violation_set_outage(struct checker *checker, const struct account *account, node_set nodes,
                          enum account_kind kind, uint64_t at_ns);
/* Takes the beginning of the outage in which the run has ended. */
void violation_set_final_outage(struct checker *checker);
/* Takes the moment at which a write was probably lost. `node` is the last that was known to have
 * it, or "" if that is unknown. */
void violation_set_loss(struct checker *checker, const char *node, uint64_t invoke_ns,
                        uint64_t return_ns);
/* Takes the final read of a set or a queue. */
void violation_set_final_read(struct checker *checker);
/* Takes the last operation of the evidence, unless the violation has a time. */
void violation_complete(struct checker *checker);

#endif
