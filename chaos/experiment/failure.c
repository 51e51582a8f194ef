#include "chaos/experiment/failure.h"

#include <stdio.h>
#include <string.h>

#include "chaos/experiment/reader.h"

/* A rate comes from few runs. With this many failures to expect, a bug that has become three times
 * rarer is still missed in only 2% of the searches. */
enum { EXPECTED_FAILURES = 12 };
enum { MEASURED_RUNS_MIN = 5, USUAL_VARIATIONS = 40, RARE_VARIATIONS = 100 };

[[nodiscard]]
static int read_count(const struct reader *reader, const struct document_node *map, const char *key,
                      unsigned maximum, unsigned *count)
{
    const struct document_node *node = document_get(map, key);
    int64_t value = 0;
    int result = node ? reader_integer(reader, node, key, 0, maximum, &value) : 0;
    *count = (unsigned)value;
    return result;
}

int failure_read(const struct reader *reader, const struct document_node *map)
{
    static const char *const keys[] = {"expectation", "kind", "status",
                                       "failures",    "runs", "variations"};
    struct experiment_failure *failure = &reader->experiment->failure;
    const char *expectation = "", *kind = "";
    int result =
        reader_check_map(reader, map, "the failure", keys, sizeof(keys) / sizeof(keys[0]), 0);
    if (!result && document_get(map, "expectation"))
        result = reader_line(reader, document_get(map, "expectation"), "expectation",
                             READER_ARGUMENT_MAX, &expectation);
    if (!result && document_get(map, "kind"))
        result =
            reader_line(reader, document_get(map, "kind"), "kind", FAILURE_KIND_MAX - 1, &kind);
    if (!result && document_get(map, "status"))
        result = reader_integer(reader, document_get(map, "status"), "status", INT32_MIN, INT32_MAX,
                                &failure->status);
    if (!result)
        result = read_count(reader, map, "runs", FAILURE_VARIATIONS_MAX, &failure->runs);
    if (!result)
        result = read_count(reader, map, "failures", failure->runs, &failure->failures);
    if (!result)
        result =
            read_count(reader, map, "variations", FAILURE_VARIATIONS_MAX, &failure->variations);
    if (result)
        return result;
    failure->has_variations = document_get(map, "variations") != NULL;
    failure->expectation = *expectation ? memory_copy_text(expectation) : NULL;
    failure->is_recorded = true;
    snprintf(failure->kind, sizeof(failure->kind), "%s", kind);
    return 0;
}

void failure_format(const struct experiment_failure *failure, struct text *out)
{
    struct text keys = {0};
    if (!failure->is_recorded)
        return;
    if (failure->expectation) {
        text_append(&keys, ", expectation: ");
        step_append_quoted(&keys, failure->expectation);
    }
    if (failure->kind[0]) {
        text_append(&keys, ", kind: ");
        step_append_quoted(&keys, failure->kind);
    }
    if (failure->status)
        text_append(&keys, ", status: %d", (int)failure->status);
    if (failure->runs)
        text_append(&keys, ", failures: %u, runs: %u", failure->failures, failure->runs);
    if (failure->has_variations)
        text_append(&keys, ", variations: %u", failure->variations);
    text_append(out, "failure: {%s}\n", keys.length ? keys.data + strlen(", ") : "");
    text_free(&keys);
}

unsigned failure_count_variations(const struct experiment_failure *failure)
{
    if (failure->has_variations)
        return failure->variations;
    if (failure->runs < MEASURED_RUNS_MIN)
        return USUAL_VARIATIONS;
    return EXPECTED_FAILURES * failure->runs < RARE_VARIATIONS * failure->failures
               ? EXPECTED_FAILURES * failure->runs / failure->failures
               : RARE_VARIATIONS;
}
