/* Writes the files that summarize a search or a suite. Their input is saved beside them in a
 * private format, so that they can be rendered again when one of the runs has been shrunk. */
#ifndef SEVER_CHAOS_REPORT_SUMMARIES_H
#define SEVER_CHAOS_REPORT_SUMMARIES_H

#include "chaos/report/report.h"
#include "chaos/report/suite.h"

/* Writes the page of a real search, whose result is encoded. */
[[nodiscard]]
int report_write_search(const struct report *report, const json_t *result, struct error *error);
[[nodiscard]]
int report_write_suite(const struct suite *suite, struct error *error);
/* Adds the result of shrinking to the search or suite that contains the run, if there is one. */
[[nodiscard]]
int report_add_shrunk(const char *run_directory, const json_t *shrunk, struct error *error);

#endif
