/* Declares the parts of GET /metrics, for use inside proxy/api. */
#ifndef SEVER_API_METRICS_H
#define SEVER_API_METRICS_H

#include "proxy/base/text.h"

/* Reports this process's CPU time, memory, descriptors and start time under Prometheus's standard
 * process_* names. Values that /proc lacks are omitted. */
void metrics_report_process(struct text *page);

#endif
