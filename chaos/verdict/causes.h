/* Finds the distinct causes among the violations of a run, and compares them with those of others.
 *
 * One bug often breaks several expectations. Each violation therefore has a *lead*, which is the
 * violation that stands for its cause, and may be itself:
 *
 *  - A crash leads all violations with the same exit status and signature.
 *  - Wrong data and a split brain are one cause, which no crash explains.
 *  - A matching log line belongs to a crash of its node at about that time.
 *  - A lack of service and a failed command or check belong to any of those causes. Without one,
 *    they belong to a log line, and otherwise to each other.
 *
 * Within a cause, a violation with a kind or a message leads, and otherwise the earliest one. */
#ifndef SEVER_CHAOS_VERDICT_CAUSES_H
#define SEVER_CHAOS_VERDICT_CAUSES_H

#include "chaos/verdict/result.h"

/* Returns the lead of an expectation of the result that has failed. */
const struct result_expectation *causes_find_lead(const struct run_result *result,
                                                  const struct result_expectation *item);
/* Returns the earliest lead, which is where to look first, or NULL if nothing has failed. */
const struct result_expectation *causes_find_first(const struct run_result *result);

/* Returns whether the violation has nothing but its expectation to tell it from others. */
bool causes_is_anonymous(const struct result_violation *violation);

#endif
