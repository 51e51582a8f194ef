/* Writes the parts of the pages that summarize many runs: those of a search and of a suite. */
#ifndef SEVER_CHAOS_REPORT_HTML_SUMMARY_H
#define SEVER_CHAOS_REPORT_HTML_SUMMARY_H

#include <jansson.h>

#include "proxy/base/text.h"

/* Appends the causes and the untested expectations of `totals`, which has the fields that a search
 * prints under "searched". `links` maps each seed that has a report to its relative address. */
void html_append_causes(struct text *out, const json_t *totals, const json_t *links);
/* Appends the result of shrinking, which may be NULL. */
void html_append_shrunk(struct text *out, const json_t *shrunk);
/* Appends the whole page for the encoded result of a search. */
void html_write_search(struct text *out, const json_t *result, const json_t *links);

#endif
