/* Parses the text files of tables: netem's delay distributions and mahimahi's link traces.
 *
 * A distribution (iproute2's .dist) has at least two integers from -32768 to 32767, separated by
 * blanks or line ends. A trace has one whole number of milliseconds per line. These never decrease,
 * the last is above 0, and empty lines are skipped. In both formats, '#' starts a comment that runs
 * to the end of the line. */
#ifndef SEVER_FAULT_TABLE_TEXT_H
#define SEVER_FAULT_TABLE_TEXT_H

#include <stddef.h>

#include "proxy/base/error.h"
#include "proxy/fault/ruleset.h"

enum table_text_kind { TABLE_TEXT_DISTRIBUTION, TABLE_TEXT_TRACE };

enum { TABLE_TEXT_BYTES_MAX = 32 << 20 };

/* Sets table->values (the caller's from then on, to free) and ->count; the name is left alone.
 * -EINVAL with place "line 3" (lines count from 1) or "" when something is missing; -E2BIG: more
 * than TABLE_TEXT_BYTES_MAX bytes, or than RULESET_VALUES_MAX values. *table is then as it
 * was. */
int table_text_parse(enum table_text_kind kind, const char *text, size_t length,
                     struct ruleset_table *table, struct error *error);

#endif
