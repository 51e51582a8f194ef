#include "chaos/report/run_result.h"

#include <string.h>

#include "chaos/report/json_fields.h"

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
        if (has_verdict(item, REPORT_FAIL) &&
            (!wanted || strcmp(wanted, string_of(item, "expectation")) == 0))
            return string_of(item, "expectation");
    }
    return NULL;
}

bool run_result_is_excusable(const json_t *verdict)
{
    const json_t *expectations = json_object_get(verdict, "expectations");
    for (size_t i = 0; i < json_array_size(expectations); i++) {
        const json_t *item = json_array_get(expectations, i);
        if (has_verdict(item, REPORT_UNKNOWN) &&
            check_cause_parse(string_of(item, "cause")) != CAUSE_DRAWN_FAULTS)
            return false;
    }
    return has_verdict(verdict, REPORT_UNKNOWN);
}

const char *run_result_obstacle(const json_t *verdict)
{
    const char *obstacle = string_of(verdict, "obstacle");
    return *obstacle ? obstacle : "a fault had no effect";
}
