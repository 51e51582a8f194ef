/* Puts the proof of a failed expectation (chaos/check/proof.h) into words. */
#ifndef SEVER_CHAOS_REPORT_PROOF_LINES_H
#define SEVER_CHAOS_REPORT_PROOF_LINES_H

#include "chaos/check/proof.h"
#include "chaos/report/report.h"

struct proof_requests {
    struct proof_item *items;
    size_t count;
};
/* Returns the proof of the expectation with this index, in the order of time, and with every
 * attempt of its requests. It is empty unless the expectation has failed because of its data. The
 * caller frees the items. */
struct proof_requests proof_lines_list(const struct report *report, size_t index);
/* Returns the same as a new array, with the members that chaos/doc/JSON.md lists for `evidence`. */
json_t *proof_lines_encode(const struct report *report, size_t index);
/* Appends the same as indented lines under a heading, if there are any. */
void proof_lines_append(const struct report *report, size_t index, struct text *out);

#endif
