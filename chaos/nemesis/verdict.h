/* From what a run noted to what the checks take, and back to words: the same in a terminal and on
 * the simulator's page. */
#ifndef SEVER_CHAOS_NEMESIS_VERDICT_H
#define SEVER_CHAOS_NEMESIS_VERDICT_H

#include "chaos/nemesis/periods.h"
#include "chaos/nemesis/record.h"

/* Whether a node that says this of itself leads. */
bool verdict_is_leader(const struct experiment_cluster *cluster, const char *role);
/* The caller frees them. */
struct check_role *verdict_roles(const struct experiment_cluster *cluster,
                                 const struct report_role_change *changes, size_t count);
/* It borrows from all its arguments. periods: may be NULL. */
struct check_timeline verdict_timeline(const struct experiment_cluster *cluster,
                                       const struct periods *periods,
                                       const struct check_role *roles, size_t role_count);

#endif
