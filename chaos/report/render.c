#include "chaos/report/render.h"

#include <inttypes.h>
#include <string.h>

#include "chaos/report/json_fields.h"
#include "chaos/report/junit.h"
#include "chaos/verdict/verdict.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/plain.h"

void render_lines(const struct text *lines, const char *prefix, struct text *out)
{
    const char *line = text_get(lines);
    for (const char *end; (end = strchr(line, '\n')); line = end + 1)
        plain_append_line(out, "%s%.*s", prefix, (int)(end - line), line);
}

void render_faults(const json_t *faults, struct text *out)
{
    for (size_t i = 0; i < json_array_size(faults); i++) {
        const json_t *fault = json_array_get(faults, i);
        plain_append_line(out, "  %15s: %s, at %.2f s", i ? "or" : "suspected fault",
                          string_of(fault, "fault"),
                          (double)(int64_t)number_of(fault, "time_ns") / 1e9);
    }
}

static void append_plain(const struct text *lines, struct text *out)
{
    plain_append(out, text_get(lines), lines->length, PLAIN_LINES);
}

/* The notes of a search have the warnings of all its seeds. */
static void append_remarks(const struct run_result *result, struct text *out)
{
    append_plain(&result->notes, out);
    if (result->variations.planned)
        plain_append_line(out, "varied:  %s", text_get(&result->variations.summary));
    if (!result->searched)
        render_lines(&result->warnings, "warning: ", out);
    text_append(out, "%s", result->is_virtual ? REPORT_VIRTUAL_LINE : "");
}

/* One crash can fail several expectations. Their lines are the same after the heading. */
bool render_repeats_log(const struct run_result *result, size_t index)
{
    const char *lines = strchr(text_get(&result->expectations[index].log), '\n');
    for (size_t i = 0; lines && i < index; i++)
        if (strstr(text_get(&result->expectations[i].log), lines))
            return true;
    return false;
}

void render_text(const struct run_result *result, struct text *out)
{
    static const char *const marks[] = {
        [CHECK_PASS] = "PASS   ", [CHECK_FAIL] = "FAIL   ", [CHECK_UNKNOWN] = "UNKNOWN"};
    enum verdict_outcome outcome = verdict_of_run(result);
    append_plain(&result->overview, out);
    for (size_t i = 0; i < result->expectation_count; i++) {
        const struct result_expectation *item = &result->expectations[i];
        if (item->is_checked)
            plain_append_line(out, "%s  %s: %s", marks[item->verdict], text_get(&item->text),
                              text_get(&item->summary));
        if (!render_repeats_log(result, i))
            append_plain(&item->log, out);
        if (item->has_violation)
            render_faults(item->violation.faults, out);
    }
    if (result->explanation.length) {
        text_append(out, "\n");
        append_plain(&result->explanation, out);
        text_append(out, "\n");
    }
    append_plain(&result->blocking_steps, out);
    if (verdict_shows_error(result))
        plain_append_line(out, "CANNOT RUN  %s", text_get(&result->run_error));
    if (outcome != VERDICT_PASS)
        append_plain(&result->client_output, out);
    text_append(out, "verdict: %s (seed %" PRIu64 ")\n", verdict_outcome_name(outcome),
                result->seed);
    append_remarks(result, out);
    if (result->directory.length)
        plain_append_line(out, "files:   %s", text_get(&result->directory));
    if (result->has_page)
        plain_append_line(out, "page:    %s/report.html", text_get(&result->directory));
    if (outcome != VERDICT_PASS && result->again.length)
        plain_append_line(out, "again:   %s", text_get(&result->again));
    if (outcome != VERDICT_PASS && result->again.length && result->is_model)
        plain_append_line(out, "real:    %s  # without simulation", text_get(&result->real));
}

/* ---- JUnit ----------------------------------------------------------------------------------- */

/* The run's duration is divided evenly among its test cases. */
struct cases {
    const struct run_result *result;
    size_t count, written;
    struct junit_suite *suite;
};

static void append_case(struct cases *cases, const char *name, enum check_verdict verdict,
                        const char *message, const char *body)
{
    uint64_t all_ms = cases->result->duration_ns / NS_PER_MS;
    uint64_t time_ms = 0; /* The cases of other seeds come last, and have no share. */
    if (cases->written < cases->count)
        time_ms =
            all_ms * (cases->written + 1) / cases->count - all_ms * cases->written / cases->count;
    cases->written++;
    struct text details = {0}; /* GitLab shows these, but not the message. */
    text_append(&details, "%s", message);
    if (verdict != CHECK_PASS)
        text_append(&details, "\n%s", body);
    enum junit_result result = verdict == CHECK_PASS   ? JUNIT_PASSED
                               : verdict == CHECK_FAIL ? JUNIT_FAILURE
                                                       : JUNIT_ERROR;
    junit_add(cases->suite, (struct junit_case){name, result, message, text_get(&details),
                                                (double)time_ms / 1000});
    text_free(&details);
}

static void append_expectation(struct cases *cases, const struct result_expectation *item,
                               const char *again)
{
    struct text body = {0};
    text_append(&body, "%s", text_get(&item->log));
    if (item->has_violation)
        render_faults(item->violation.faults, &body);
    text_append(&body, "%s%s%s", item->is_explained ? text_get(&cases->result->explanation) : "",
                item->is_explained ? "\n" : "", again);
    append_case(cases, text_get(&item->text), item->verdict,
                text_get(item->is_checked ? &item->summary : &cases->result->run_error),
                text_get(&body));
    text_free(&body);
}

/* Unless a search passes, each cause that the reported seed does not show gets a case. */
static void append_other_causes(struct cases *cases)
{
    const struct run_result *result = cases->result;
    const json_t *causes = json_object_get(result->searched, "distinct_causes");
    for (size_t i = 0; verdict_of_run(result) != VERDICT_PASS && i < json_array_size(causes); i++) {
        const char *verdict, *cause, *summary;
        json_int_t seed;
        if (json_unpack(json_array_get(causes, i), "{s:s, s:s, s:s, s:[I]}", "verdict", &verdict,
                        "cause", &cause, "summary", &summary, "seeds", &seed) < 0 ||
            ((uint64_t)seed == result->seed &&
             !json_object_get(json_array_get(causes, i), "later_crash")))
            continue;
        struct text name = {0};
        text_append(&name, "seed %lld: %s", seed, cause);
        bool failed = strcmp(verdict, verdict_outcome_name(VERDICT_FAIL)) == 0;
        append_case(cases, text_get(&name), failed ? CHECK_FAIL : CHECK_UNKNOWN,
                    *summary ? summary : cause, "");
        text_free(&name);
    }
}

static void append_cases(const struct run_result *result, struct junit_suite *suite)
{
    struct text again = {0};
    size_t count = result->expectation_count;
    /* If nothing was checked, every case reports the error. */
    bool has_stopped = verdict_shows_error(result) && (!count || result->expectations->is_checked);
    struct cases cases = {.result = result,
                          .count = count + (result->blocking_steps.length > 0) + has_stopped,
                          .suite = suite};
    const char *shrunk = json_string_value(json_object_get(result->shrunk, "file"));
    if (result->again.length)
        text_append(&again, "again: %s", text_get(&result->again));
    if (shrunk)
        text_append(&again, "\nshrunk: %s", shrunk);
    for (size_t i = 0; i < count; i++)
        append_expectation(&cases, &result->expectations[i], text_get(&again));
    if (result->blocking_steps.length)
        append_case(&cases, "every fault took effect", CHECK_UNKNOWN, "a fault had no effect",
                    text_get(&result->blocking_steps));
    if (has_stopped)
        append_case(&cases, "the run got through", CHECK_UNKNOWN, text_get(&result->run_error),
                    text_get(&again));
    append_other_causes(&cases);
    text_free(&again);
}

void render_junit(const struct run_result *result, struct text *out)
{
    struct text class_name = {0}, remarks = {0};
    uint64_t time_ms = result->duration_ns / NS_PER_MS;
    text_append(&class_name, "sever.%s", text_get(&result->name));
    append_remarks(result, &remarks);
    struct junit_suite suite = {.name = text_get(&result->name),
                                .class_name = text_get(&class_name),
                                .remarks = text_get(&remarks),
                                .seconds = (double)time_ms / 1000};
    append_cases(result, &suite);
    junit_finish(&suite, out);
    text_free(&class_name);
    text_free(&remarks);
}
