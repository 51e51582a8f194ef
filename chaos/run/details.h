/* Describes one run for the search that has started it. */
#ifndef SEVER_CHAOS_RUN_DETAILS_H
#define SEVER_CHAOS_RUN_DETAILS_H

#include "chaos/report/report.h"

/* Returns report_verdict_json with one more field, "details", which has what a search needs. */
json_t *details_describe_run(const struct report *report);

#endif
