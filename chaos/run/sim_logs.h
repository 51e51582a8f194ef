/* What the nodes of a simulated run said, as a real run has it: DIR/NODE/log, and how long each was
 * when. */
#ifndef SEVER_CHAOS_RUN_SIM_LOGS_H
#define SEVER_CHAOS_RUN_SIM_LOGS_H

#include "chaos/report/report.h"

struct sim_logs {
    struct text lines[EXPERIMENT_NODES_MAX];
    struct nemesis_log marks[EXPERIMENT_NODES_MAX];
};

void sim_logs_add(struct sim_logs *logs, size_t node, uint64_t at_ns, const char *line);
/* Writes them into the report's directory, and gives the report their marks, which it borrows. */
int sim_logs_write(struct sim_logs *logs, struct report *report, struct error *error);
void sim_logs_free(struct sim_logs *logs);

#endif
