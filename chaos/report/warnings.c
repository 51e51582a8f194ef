#include "chaos/report/warnings.h"

#include <ctype.h>
#include <inttypes.h>
#include <string.h>

#include "chaos/report/json_fields.h"
#include "chaos/verdict/failover.h"
#include "proxy/base/plain.h"

enum { WARNINGS_MAX = 20 };

bool warnings_match(const char *a, const char *b)
{
    for (;; a++, b++) {
        while (isdigit((unsigned char)*a))
            a++;
        while (isdigit((unsigned char)*b))
            b++;
        if (*a != *b || !*a)
            return *a == *b;
    }
}

/* The length includes the newline, if there is one. */
static size_t measure_line(const char *line)
{
    const char *end = strchr(line, '\n');
    return end ? (size_t)(end + 1 - line) : strlen(line);
}

void warnings_append_distinct(const char *lines, struct text *out)
{
    for (const char *line = lines; *line; line += measure_line(line)) {
        const char *known = text_get(out);
        while (*known && strncmp(known, line, measure_line(line)) != 0)
            known += measure_line(known);
        if (!*known)
            text_append_bytes(out, line, measure_line(line));
    }
}

void warnings_collect(const struct run_result *result, json_t *warnings)
{
    const char *line = text_get(&result->warnings);
    for (const char *end; (end = strchr(line, '\n')); line = end + 1) {
        json_t *warning = json_pack("{s:I, s:s%}", "seed", (json_int_t)result->seed, "text", line,
                                    (size_t)(end - line));
        bool is_new = json_array_size(warnings) < WARNINGS_MAX;
        for (size_t k = 0; is_new && k < json_array_size(warnings); k++)
            is_new = !warnings_match(string_of(warning, "text"),
                                     string_of(json_array_get(warnings, k), "text"));
        if (is_new)
            json_array_append(warnings, warning);
        json_decref(warning);
    }
}

void warnings_note_failover(json_t *warnings)
{
    for (size_t i = json_array_size(warnings); i-- > 0;)
        if (warnings_match(string_of(json_array_get(warnings, i), "text"),
                           failover_warning(FAILOVER_UNTESTED)))
            json_array_remove(warnings, i);
}

void warnings_append(const json_t *warnings, const char *indent, struct text *out)
{
    for (size_t i = 0; i < json_array_size(warnings); i++) {
        const json_t *warning = json_array_get(warnings, i);
        plain_append_line(out, "%swarning: %s (first in seed %" PRIu64 ")", indent,
                          string_of(warning, "text"), number_of(warning, "seed"));
    }
}
