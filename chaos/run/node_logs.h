/* Reads the logs of the nodes for the expectations of a run. */
#ifndef SEVER_CHAOS_RUN_NODE_LOGS_H
#define SEVER_CHAOS_RUN_NODE_LOGS_H

#include "chaos/report/report.h"

struct nemesis;

/* Searches the logs of all nodes, and of the processes beside them, for a valid extended regular
 * expression. The caller frees *search with log_search_free. */
void node_logs_search(const struct report *report, const char *pattern,
                      struct check_log_search *search);
/* Appends the last lines that the node had logged at the given time. */
void node_logs_append_tail(const struct report *report, size_t node, uint64_t at_ns,
                           struct text *out);
/* Appends the message of a crash at that time and the top of its stack trace. Returns false, and
 * appends nothing, if there is no message or the last lines include it. */
bool node_logs_append_crash(const struct report *report, size_t node, uint64_t at_ns,
                            struct text *out);
/* The logs of adopted nodes arrive only after the run. This adds a panic or an assertion from them
 * to each node's first unexpected exit, and to the run error if the earliest exit is that error. */
void node_logs_explain_exits(struct report *report, struct nemesis *nemesis, bool is_run_error);
/* Warns of each node that has never exited, although its log says that a thread has died. */
void node_logs_warn_of_dead_threads(struct report *report);
/* Appends the last lines of a command's log, whose name is relative to the run's directory. */
void node_logs_append_command_tail(const struct report *report, const char *name, struct text *out);
/* Returns the output of a command, whose log has this name in the run's directory. */
struct text node_logs_read_command(const struct report *report, const char *name);

/* Returns the node's log up to `until_ns`, and sets *offset to its length just before
 * `since_ns`. */
struct text node_logs_read_until(const struct report *report, size_t node, uint64_t since_ns,
                                 uint64_t until_ns, size_t *offset);
/* These append the errors that are new since that time, and the first lines since then. */
void node_logs_append_new_errors(const struct report *report, size_t node, uint64_t since_ns,
                                 struct text *out);
void node_logs_append_excerpt(const struct report *report, size_t node, uint64_t since_ns,
                              struct text *out);

#endif
