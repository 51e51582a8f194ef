#include "chaos/report/run_result.h"

#include <ctype.h>
#include <inttypes.h>
#include <string.h>

#include "chaos/report/json_fields.h"
#include "proxy/base/plain.h"

enum { WARNINGS_MAX = 20 };

void run_result_free(struct run_result *result)
{
    json_decref(result->verdict);
    text_free(&result->errors);
    *result = (struct run_result){0};
}

const char *run_result_find_failure(const json_t *verdict, const char *wanted)
{
    const json_t *expectations = json_object_get(verdict, "expectations");
    for (size_t i = 0; i < json_array_size(expectations); i++) {
        const json_t *item = json_array_get(expectations, i);
        if (has_verdict(item, VERDICT_FAIL) &&
            (!wanted || strcmp(wanted, string_of(item, "expectation")) == 0))
            return string_of(item, "expectation");
    }
    return NULL;
}

const json_t *run_result_find_expectation(const json_t *verdict, const char *text)
{
    const json_t *expectations = json_object_get(verdict, "expectations");
    for (size_t i = 0; i < json_array_size(expectations); i++)
        if (strcmp(text, string_of(json_array_get(expectations, i), "expectation")) == 0)
            return json_array_get(expectations, i);
    return NULL;
}

bool run_result_is_excusable(const json_t *verdict)
{
    const json_t *expectations = json_object_get(verdict, "expectations");
    for (size_t i = 0; i < json_array_size(expectations); i++) {
        const json_t *item = json_array_get(expectations, i);
        if (has_verdict(item, VERDICT_UNKNOWN) &&
            check_cause_parse(string_of(item, "cause")) != CAUSE_DRAWN_FAULTS)
            return false;
    }
    if (has_verdict(verdict, VERDICT_CANNOT_RUN))
        return check_cause_parse(string_of(verdict, "obstacle_cause")) == CAUSE_DRAWN_FAULTS;
    return has_verdict(verdict, VERDICT_UNKNOWN);
}

const char *run_result_obstacle(const json_t *verdict)
{
    const char *obstacle = string_of(verdict, "obstacle");
    return *obstacle ? obstacle : "a fault had no effect";
}

bool run_result_texts_match(const char *a, const char *b)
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

void run_result_collect_warnings(const json_t *verdict, json_t *warnings)
{
    const json_t *own = json_object_get(verdict, "warnings");
    for (size_t i = 0; i < json_array_size(own); i++) {
        const char *text = json_string_value(json_array_get(own, i));
        bool is_new = text && json_array_size(warnings) < WARNINGS_MAX;
        for (size_t k = 0; is_new && k < json_array_size(warnings); k++)
            is_new = !run_result_texts_match(text, string_of(json_array_get(warnings, k), "text"));
        if (is_new)
            json_array_append_new(warnings,
                                  json_pack("{s:I, s:s}", "seed",
                                            (json_int_t)number_of(verdict, "seed"), "text", text));
    }
}

void run_result_append_warnings(const json_t *warnings, const char *indent, struct text *out)
{
    for (size_t i = 0; i < json_array_size(warnings); i++) {
        const json_t *warning = json_array_get(warnings, i);
        plain_append_line(out, "%swarning: %s (first in seed %" PRIu64 ")", indent,
                          string_of(warning, "text"), number_of(warning, "seed"));
    }
}
