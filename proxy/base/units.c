/* Theory of operation. Each number is read as a decimal with up to nine fractional digits, stored
 * as an integer count of 1e-9, and multiplied by its unit in 128 bits. No value passes through
 * floating point, so "0.1s" is exactly 100,000,000 ns. */
#include "proxy/base/units.h"
#include "proxy/base/clock_rule.h"
#include "proxy/base/random.h"

#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

typedef unsigned __int128 wide;

enum { FRACTION_DIGITS = 9 };
#define FRACTION_ONE UINT64_C(1000000000)

enum { QUANTITY_MAX = 64, MALFORMED = -1, TOO_LARGE = -2 };

struct unit {
    const char *names;  /* its spellings, separated by spaces; "" stands for a bare number */
    uint64_t numerator; /* This unit equals numerator / denominator target units. */
    uint64_t denominator;
};

/* Each table ends with a row of zeros. Durations are in ascending order. */
static const struct unit duration_units[] = {
    {"ns nsec nanosecond nanoseconds", 1, 1},
    /* The micro sign and the Greek letter mu look the same. */
    {"us \xc2\xb5s \xce\xbcs usec usecs microsecond microseconds", 1000, 1},
    {"ms msec msecs millis millisecond milliseconds", 1000000, 1},
    {"s sec secs second seconds", 1000000000, 1},
    {"m min mins minute minutes", UINT64_C(60000000000), 1},
    {"h hr hrs hour hours", UINT64_C(3600000000000), 1},
    {"d day days", UINT64_C(86400000000000), 1},
    {NULL, 0, 0},
};

static const struct unit probability_units[] = {
    {"", RANDOM_PPB_ONE, 1}, {"% percent", RANDOM_PPB_ONE, 100}, {NULL, 0, 0}};

/* "kbps", "mbps" and "gbps" are left out: tc(8) means bytes by them, and most people mean bits. */
static const struct unit rate_units[] = {
    {"bit bit/s", 1, 8},
    {"kbit kbit/s Kbps kb/s Kb/s", 1000, 8},
    {"mbit mbit/s Mbps Mb/s", 1000000, 8},
    {"gbit gbit/s Gbps Gb/s", 1000000000, 8},
    {"B/s", 1, 1},
    {"kB/s KB/s", 1000, 1},
    {"MB/s", 1000000, 1},
    {"GB/s", 1000000000, 1},
    {"KiB/s", 1 << 10, 1},
    {"MiB/s", 1 << 20, 1},
    {"GiB/s", 1 << 30, 1},
    {NULL, 0, 0},
};

static const struct unit size_units[] = {
    {"", 1, 1},          {"B byte bytes", 1, 1}, {"kB KB", 1000, 1},
    {"MB", 1000000, 1},  {"GB", 1000000000, 1},  {"KiB", 1 << 10, 1},
    {"MiB", 1 << 20, 1}, {"GiB", 1 << 30, 1},    {NULL, 0, 0},
};

static const struct unit drift_units[] = {
    {"ppb", 1, 1}, {"ppm", 1000, 1}, {"% percent", RANDOM_PPB_ONE, 100}, {NULL, 0, 0}};

static const struct unit speed_units[] = {{"x ×", RANDOM_PPB_ONE, 1}, {NULL, 0, 0}};

/* Reads digits[.digits] as billionths. Returns the position after the number, or NULL if it is
 * missing or too large. */
static const char *read_decimal(const char *text, wide *billionths)
{
    wide value = 0;
    int whole_digits = 0;
    const char *p = text;
    for (; isdigit((unsigned char)*p); p++, whole_digits++) {
        if (whole_digits > 20)
            return NULL;
        value = value * 10 + (unsigned)(*p - '0');
    }
    int fraction_digits = 0;
    if (*p == '.') {
        for (p++; isdigit((unsigned char)*p); p++) {
            if (fraction_digits++ >= FRACTION_DIGITS)
                return NULL;
            value = value * 10 + (unsigned)(*p - '0');
        }
    }
    if (whole_digits + fraction_digits == 0)
        return NULL;
    for (int i = fraction_digits; i < FRACTION_DIGITS; i++)
        value *= 10;
    *billionths = value;
    return p;
}

/* Returns the length of the space at the start of the text, or 0. Word processors put a no-break
 * space (U+00A0 or U+202F) between a number and its unit. */
static size_t space_length(const char *text)
{
    if (*text == ' ' || *text == '\t')
        return 1;
    if (strncmp(text, "\xc2\xa0", 2) == 0)
        return 2;
    return strncmp(text, "\xe2\x80\xaf", 3) == 0 ? 3 : 0;
}

static const char *skip_spaces(const char *text)
{
    while (space_length(text))
        text += space_length(text);
    return text;
}

/* A unit's name ends at a space or at the next number. */
static size_t name_length(const char *text)
{
    size_t length = 0;
    while (text[length] && !isdigit((unsigned char)text[length]) && !space_length(text + length))
        length++;
    return length;
}

/* Letter case matters only where it distinguishes bits from bytes. */
static const struct unit *find_unit(const struct unit *units, const char *name, size_t length)
{
    for (const struct unit *unit = units; unit->names; unit++) {
        const char *known = unit->names;
        do {
            size_t size = strcspn(known, " ");
            bool any_case =
                (units != rate_units && units != size_units) ||
                (size >= 3 && (strncmp(known, "bit", 3) == 0 || strncmp(known + 1, "bit", 3) == 0));
            if (size == length && (any_case ? strncasecmp : strncmp)(known, name, length) == 0)
                return unit;
            known += size + (known[size] == ' ');
        } while (*known);
    }
    return NULL;
}

/* Converts a number and its unit to target units, rounding down. A duration may be a sum of parts
 * whose units get smaller, such as "1m30s". Returns 0, MALFORMED or TOO_LARGE. */
static int read_quantity(const char *text, size_t length, const struct unit *units, uint64_t *value)
{
    char copy[QUANTITY_MAX];
    if (length >= sizeof(copy))
        return MALFORMED;
    memcpy(copy, text, length);
    copy[length] = '\0';
    const struct unit *previous = NULL;
    const char *at = skip_spaces(copy);
    wide sum = 0;
    do {
        wide billionths;
        const char *name = read_decimal(at, &billionths);
        if (!name)
            return MALFORMED;
        name = skip_spaces(name);
        const struct unit *unit = find_unit(units, name, name_length(name));
        if (!unit && !previous && billionths == 0 && *name == '\0')
            unit = &units[0]; /* Zero needs no unit. */
        if (!unit || (previous && (units != duration_units || unit >= previous)))
            return MALFORMED;
        if (billionths > ~(wide)0 / unit->numerator)
            return TOO_LARGE;
        sum += billionths * unit->numerator / unit->denominator / FRACTION_ONE;
        previous = unit;
        at = skip_spaces(name + name_length(name));
    } while (*at);
    if (sum > INT64_MAX)
        return TOO_LARGE;
    *value = (uint64_t)sum;
    return 0;
}

/* Returns whether the word is a bare number, or ends in one after "=" or a sign, as "delay=80"
 * does. */
static bool ends_in_number(const char *word)
{
    size_t length = strlen(word), start = length;
    while (start > 0 && (isdigit((unsigned char)word[start - 1]) || word[start - 1] == '.'))
        start--;
    return start < length && (start == 0 || strchr("=+-\xb1", word[start - 1]));
}

bool units_belong_together(const char *number, const char *unit)
{
    static const struct unit *const tables[] = {duration_units, probability_units, rate_units,
                                                size_units,     drift_units,       speed_units};
    if (!*unit || !ends_in_number(number))
        return false;
    for (size_t i = 0; i < sizeof(tables) / sizeof(tables[0]); i++)
        if (find_unit(tables[i], unit, strlen(unit)))
            return true;
    return false;
}

static const char duration_hint[] = "write a number and a unit, such as 250us, 80ms, 1.5s or 2m";

[[nodiscard]]
static int parse_duration_span(const char *text, size_t length, uint64_t *value,
                               struct error *error)
{
    int result = read_quantity(text, length, duration_units, value);
    if (result == TOO_LARGE)
        return error_set(error, -EINVAL, "duration '%.*s' is too long (292 years at most)",
                         (int)length, text);
    if (result)
        return error_set(error, -EINVAL, "'%.*s' is not a duration: %s", (int)length, text,
                         duration_hint);
    return 0;
}

int units_parse_duration(const char *text, uint64_t *duration_ns, struct error *error)
{
    return parse_duration_span(text, strlen(text), duration_ns, error);
}

int units_parse_offset(const char *text, int64_t *offset_ns, struct error *error)
{
    bool negative = text[0] == '-';
    const char *digits = text + (text[0] == '-' || text[0] == '+');
    uint64_t magnitude = 0;
    int result = parse_duration_span(digits, strlen(digits), &magnitude, error);
    if (result)
        return result;
    *offset_ns = negative ? -(int64_t)magnitude : (int64_t)magnitude;
    return 0;
}

int units_parse_duration_spread(const char *text, uint64_t *duration_ns, uint64_t *spread_ns,
                                struct error *error)
{
    const char *separator = strstr(text, "±");
    size_t width = strlen("±");
    if (!separator) {
        separator = strstr(text, "+-");
        width = 2;
    }
    uint64_t duration = 0, spread = 0;
    size_t length = separator ? (size_t)(separator - text) : strlen(text);
    int result = parse_duration_span(text, length, &duration, error);
    if (!result && separator)
        result = units_parse_duration(separator + width, &spread, error);
    if (result)
        return result;
    *duration_ns = duration;
    *spread_ns = spread;
    return 0;
}

int units_parse_probability(const char *text, uint32_t *ppb, struct error *error)
{
    uint64_t value;
    if (read_quantity(text, strlen(text), probability_units, &value) || value > RANDOM_PPB_ONE)
        return error_set(error, -EINVAL,
                         "'%s' is not a probability: write 0%% to 100%%, such as 5%% or 0.1%%",
                         text);
    *ppb = (uint32_t)value;
    return 0;
}

int units_parse_share(const char *text, uint32_t *ppb, struct error *error)
{
    uint32_t value = 0;
    int result = units_parse_probability(text, &value, error);
    if (result)
        return result;
    if (value == RANDOM_PPB_ONE && !strpbrk(text, "%pP"))
        return error_set(error, -EINVAL, "'%s' may mean 1%% or 100%%: write which of them", text);
    *ppb = value;
    return 0;
}

int units_parse_rate(const char *text, uint64_t *bytes_per_s, struct error *error)
{
    uint64_t value = 0;
    if (read_quantity(text, strlen(text), rate_units, &value) || value == 0)
        return error_set(
            error, -EINVAL,
            "'%s' is not a rate: write one above zero, such as 10mbit, 64kbit or 1MB/s", text);
    *bytes_per_s = value;
    return 0;
}

int units_parse_size(const char *text, uint64_t *bytes, struct error *error)
{
    uint64_t value;
    if (read_quantity(text, strlen(text), size_units, &value))
        return error_set(error, -EINVAL,
                         "'%s' is not a size: write bytes, such as 1500, 64KiB or 1MB", text);
    *bytes = value;
    return 0;
}

int units_parse_drift(const char *text, int64_t *drift_ppb, struct error *error)
{
    bool negative = text[0] == '-';
    const char *digits = text + (text[0] == '-' || text[0] == '+');
    uint64_t value;
    /* A bare 0 means no drift, whereas 0x stops the clock. */
    bool has_unit = strpbrk(text, "xX") || strstr(text, "×");
    if (has_unit && read_quantity(text, strlen(text), speed_units, &value) == 0 &&
        value <= RANDOM_PPB_ONE + CLOCK_FASTEST_PPB) {
        *drift_ppb = (int64_t)value - (int64_t)RANDOM_PPB_ONE;
        return 0;
    }
    if (read_quantity(digits, strlen(digits), drift_units, &value) || value > RANDOM_PPB_ONE)
        return error_set(
            error, -EINVAL,
            "'%s' is not a drift: write 50ppm, -20ppm or 100ppb (at most 100%%), or 0x to 10x",
            text);
    *drift_ppb = negative ? -(int64_t)value : (int64_t)value;
    return 0;
}

int units_parse_integer(const char *text, int64_t minimum, int64_t maximum, const char *what,
                        int64_t *value, struct error *error)
{
    bool negative = text[0] == '-';
    const char *p = text + negative;
    wide magnitude = 0;
    bool valid = *p != '\0';
    for (; *p && valid; p++) {
        valid = isdigit((unsigned char)*p) && magnitude <= UINT64_MAX;
        magnitude = magnitude * 10 + (unsigned)(*p - '0');
    }
    valid = valid && magnitude <= INT64_MAX;
    int64_t result = valid ? (negative ? -(int64_t)magnitude : (int64_t)magnitude) : 0;
    if (!valid || result < minimum || result > maximum)
        return error_set(error, -EINVAL,
                         "'%s' is not a valid %s: write a whole number from %" PRId64
                         " to %" PRId64,
                         text, what, minimum, maximum);
    *value = result;
    return 0;
}

int units_parse_unsigned(const char *text, const char *what, uint64_t *value, struct error *error)
{
    wide number = 0;
    bool valid = text[0] != '\0';
    for (const char *p = text; *p && valid; p++) {
        number = number * 10 + (unsigned)(*p - '0');
        valid = isdigit((unsigned char)*p) && number <= UINT64_MAX;
    }
    if (!valid)
        return error_set(error, -EINVAL,
                         "'%s' is not a valid %s: write a whole number from 0 to %" PRIu64, text,
                         what, UINT64_MAX);
    *value = (uint64_t)number;
    return 0;
}

/* Formats value / one without trailing zeros in the fraction. `one` must be a power of ten. */
static int format_decimal(uint64_t value, uint64_t one, char *buffer)
{
    int length = snprintf(buffer, UNITS_TEXT_MAX, "%" PRIu64, value / one);
    uint64_t rest = value % one;
    if (!rest)
        return length;
    buffer[length++] = '.';
    for (uint64_t place = one / 10; rest; place /= 10) {
        buffer[length++] = (char)('0' + rest / place);
        rest %= place;
    }
    buffer[length] = '\0';
    return length;
}

const char *units_format_duration(uint64_t duration_ns, char *buffer)
{
    static const struct {
        uint64_t one;
        const char *name;
    } steps[] = {{1000000000, "s"}, {1000000, "ms"}, {1000, "us"}, {1, "ns"}};
    size_t step = 0;
    while (duration_ns && step < 3 && duration_ns < steps[step].one)
        step++;
    int length = format_decimal(duration_ns, steps[step].one, buffer);
    snprintf(buffer + length, UNITS_TEXT_MAX - (size_t)length, "%s", steps[step].name);
    return buffer;
}

const char *units_format_offset(int64_t offset_ns, char *buffer)
{
    uint64_t magnitude = offset_ns < 0 ? -(uint64_t)offset_ns : (uint64_t)offset_ns;
    char unsigned_text[UNITS_TEXT_MAX];
    units_format_duration(magnitude, unsigned_text);
    snprintf(buffer, UNITS_TEXT_MAX, "%s%.46s",
             offset_ns < 0   ? "-"
             : offset_ns > 0 ? "+"
                             : "",
             unsigned_text);
    return buffer;
}

const char *units_format_probability(uint32_t ppb, char *buffer)
{
    int length = format_decimal(ppb, RANDOM_PPB_ONE / 100, buffer);
    snprintf(buffer + length, UNITS_TEXT_MAX - (size_t)length, "%%");
    return buffer;
}

const char *units_format_rate(uint64_t bytes_per_s, char *buffer)
{
    static const struct {
        uint64_t one;
        const char *name;
    } steps[] = {{1000000000, "gbit"}, {1000000, "mbit"}, {1000, "kbit"}};
    if (bytes_per_s > UINT64_MAX / 8) {
        snprintf(buffer, UNITS_TEXT_MAX, "%" PRIu64 "B/s", bytes_per_s);
        return buffer;
    }
    uint64_t bits = bytes_per_s * 8;
    for (size_t i = 0; i < 3; i++) {
        if (bits < steps[i].one)
            continue;
        int length = format_decimal(bits, steps[i].one, buffer);
        snprintf(buffer + length, UNITS_TEXT_MAX - (size_t)length, "%s", steps[i].name);
        return buffer;
    }
    snprintf(buffer, UNITS_TEXT_MAX, "%" PRIu64 "bit", bits);
    return buffer;
}

const char *units_format_drift(int64_t drift_ppb, char *buffer)
{
    uint64_t magnitude = drift_ppb < 0 ? -(uint64_t)drift_ppb : (uint64_t)drift_ppb;
    char digits[UNITS_TEXT_MAX];
    if (drift_ppb > CLOCK_DRIFT_PPB_MAX) {
        format_decimal(magnitude + RANDOM_PPB_ONE, RANDOM_PPB_ONE, digits);
        snprintf(buffer, UNITS_TEXT_MAX, "%.40sx", digits);
        return buffer;
    }
    format_decimal(magnitude, 1000, digits);
    snprintf(buffer, UNITS_TEXT_MAX, "%s%.40sppm", drift_ppb < 0 ? "-" : "", digits);
    return buffer;
}
