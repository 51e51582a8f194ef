/* Converts the records of a run into the input of the checkers. The command line and the browser
 * simulator both use it. */
#ifndef SEVER_CHAOS_NEMESIS_VERDICT_H
#define SEVER_CHAOS_NEMESIS_VERDICT_H

#include "chaos/nemesis/periods.h"
#include "chaos/nemesis/record.h"

/* Returns whether a node that reports this role is the leader. */
bool verdict_is_leader(const struct experiment_cluster *cluster, const char *role);
/* The caller frees the result. */
struct check_role *verdict_roles(const struct experiment_cluster *cluster,
                                 const struct report_role_change *changes, size_t count);
/* Returns the exits that were not allowed. They borrow from `exits`, and the caller frees them. */
struct check_crash *verdict_crashes(const struct nemesis_exit *exits, size_t exit_count,
                                    size_t *count);
/* The result borrows from all arguments, and has no crashes yet. `periods` may be NULL. */
struct check_timeline verdict_timeline(const struct experiment_cluster *cluster,
                                       const struct periods *periods,
                                       const struct check_role *roles, size_t role_count);

#endif
