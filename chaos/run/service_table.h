/* The table that follows a user's command, under `sever with` and in an experiment. It shows the
 * command's traffic with each service, and what each fault did. */
#ifndef SEVER_CHAOS_RUN_SERVICE_TABLE_H
#define SEVER_CHAOS_RUN_SERVICE_TABLE_H

#include "chaos/cluster/rules.h"
#include "ctl/lib/table.h"

/* The caller ends the table with table_end. */
void service_table_begin(struct table *table);
/* `faults` has one line for each fault of the service. This function frees it. */
void service_table_add(struct table *table, const char *name, struct rules_totals totals,
                       struct text *faults);

#endif
