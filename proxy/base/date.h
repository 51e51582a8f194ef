/* Converts between seconds since 1970 and dates in the format of RFC 3339, without the C library's
 * time zones. */
#ifndef SEVER_BASE_DATE_H
#define SEVER_BASE_DATE_H

#include <stdint.h>

#include "proxy/base/error.h"
#include "proxy/base/text.h"

/* Parses "2038-01-19T03:14:00Z", the same with a zone such as "+02:00", or a day alone, which means
 * midnight UTC. Returns -EINVAL for other text, and for a date outside the years 1970 to 2119. */
[[nodiscard]]
int date_parse(const char *text, int64_t *seconds, struct error *error);

/* Appends a date that date_parse has returned, in UTC. */
void date_format(int64_t seconds, struct text *text);

#endif
