/* Collects the logs of simulated nodes in the same form as real ones: the file DIR/NODE/log, and
 * marks that record its length over time. */
#ifndef SEVER_CHAOS_RUN_SIM_LOGS_H
#define SEVER_CHAOS_RUN_SIM_LOGS_H

#include "chaos/report/report.h"

struct sim_logs {
    struct text lines[EXPERIMENT_NODES_MAX];
    struct nemesis_log marks[EXPERIMENT_NODES_MAX];
};

void run_sim_logs_add(struct sim_logs *logs, size_t node, uint64_t at_ns, const char *line);
/* Writes the logs into the report's directory. The report borrows their marks. */
[[nodiscard]]
int run_sim_logs_write(struct sim_logs *logs, struct report *report, struct error *error);
void run_sim_logs_free(struct sim_logs *logs);

#endif
