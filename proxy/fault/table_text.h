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

/* Sets table->values, which the caller frees, and table->count. Returns -EINVAL for invalid text,
 * with a place such as "line 3" (counted from 1) if one line is at fault. Returns -E2BIG for more
 * than TABLE_TEXT_BYTES_MAX bytes or RULESET_VALUES_MAX values. On failure, *table is unchanged. */
[[nodiscard]]
int table_text_parse(enum table_text_kind kind, const char *text, size_t length,
                     struct ruleset_table *table, struct error *error);

#endif
