/* Parses and formats durations, rates, sizes and percentages.
 *
 * Parsers consume the whole text. They reject trailing garbage, overflow and missing units, and
 * explain in *error what to write instead. Outputs are unchanged on failure.
 *
 * A space may separate a number from its unit ("100 ms", "10 %"). Letter case matters only where it
 * distinguishes bits from bytes. */
#ifndef SEVER_BASE_UNITS_H
#define SEVER_BASE_UNITS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proxy/base/error.h"

enum { UNITS_TEXT_MAX = 48 }; /* the buffer size for the units_format functions */

/* Reads "80ms", "1.5s", "250us", "2 minutes", or a sum whose units get smaller ("1m30s", "1h 30m")
 * as nanoseconds. "0" needs no unit. A duration is never negative. */
[[nodiscard]]
int units_parse_duration(const char *text, uint64_t *duration_ns, struct error *error);
/* Parses a duration with an optional sign, such as "+2ms" or "-1.5s", into nanoseconds. */
[[nodiscard]]
int units_parse_offset(const char *text, int64_t *offset_ns, struct error *error);
/* Parses a duration with jitter, as in "80ms±20ms" or "80ms+-20ms". For "80ms", the spread is 0. */
[[nodiscard]]
int units_parse_duration_spread(const char *text, uint64_t *duration_ns, uint64_t *spread_ns,
                                struct error *error);
/* Parses a percentage ("5%", "0.5%") or a ratio ("0.05") of at most 100 % into parts per
 * billion. */
[[nodiscard]]
int units_parse_probability(const char *text, uint32_t *ppb, struct error *error);
/* Parses a share of traffic. It rejects a 1 without a unit, which some users mean as 1 % and others
 * as 100 %. */
[[nodiscard]]
int units_parse_share(const char *text, uint32_t *ppb, struct error *error);
/* Parses a rate above 0, such as "10mbit", "10mbit/s", "10Mbps", "125kB/s" or "1MiB/s", into bytes
 * per second. The prefixes k, M and G are decimal, and may have any case before "bit". Ki, Mi and
 * Gi are binary. */
[[nodiscard]]
int units_parse_rate(const char *text, uint64_t *bytes_per_s, struct error *error);
/* Parses a size such as "64KiB", "1MB", "1500B" or "1500" into bytes. */
[[nodiscard]]
int units_parse_size(const char *text, uint64_t *bytes, struct error *error);
/* Parses a drift of at most ±100 % ("50ppm", "-20ppm", "100ppb", "0.1%") or a speed of at most 10x
 * ("1.5x") into parts per billion. */
[[nodiscard]]
int units_parse_drift(const char *text, int64_t *drift_ppb, struct error *error);
/* Parses a decimal integer within [minimum, maximum]. The error message calls it `what`. */
[[nodiscard]]
int units_parse_integer(const char *text, int64_t minimum, int64_t maximum, const char *what,
                        int64_t *value, struct error *error);

/* Works like units_parse_integer, for 0 to 2^64 - 1. */
[[nodiscard]]
int units_parse_unsigned(const char *text, const char *what, uint64_t *value, struct error *error);

/* Returns true if the first word ends in a bare number ("100", "delay=100") and the second is the
 * name of a unit ("ms"). Callers that split their input at spaces join such words again. */
bool units_belong_together(const char *number, const char *unit);

/* These write the shortest text that parses back to exactly the same value. They need a buffer of
 * UNITS_TEXT_MAX bytes, and return it. */
const char *units_format_duration(uint64_t duration_ns, char *buffer); /* "80ms", "1.5s" */
const char *units_format_offset(int64_t offset_ns, char *buffer);      /* "+2ms", "0s" */
const char *units_format_probability(uint32_t ppb, char *buffer);      /* "5%" */
const char *units_format_rate(uint64_t bytes_per_s, char *buffer);     /* "10mbit" */
const char *units_format_drift(int64_t drift_ppb, char *buffer);       /* "50ppm" */

#endif
