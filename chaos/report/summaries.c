#include "chaos/report/summaries.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "chaos/report/json_fields.h"
#include "chaos/report/render.h"
#include "chaos/report/upgrade.h"
#include "proxy/base/array.h"
#include "proxy/base/kernel.h"
#include "proxy/base/text_file.h"

#define STATE_FILE ".summary-1.json" /* Another format needs another number. */

static void append_and_release(json_t *state, struct text *out)
{
    char *json = memory_must(json_dumps(state, JSON_COMPACT));
    text_append(out, "%s\n", json);
    free(json);
    json_decref(state);
}

/* ---- a search -------------------------------------------------------------------------------- */

int report_write_search(const struct report *report, const json_t *result, struct error *error)
{
    struct text state = {0};
    append_and_release(json_pack("{s:o}", "search", json_deep_copy(result)), &state);
    int code = report_write_search_page(report, result, error)
                   ?: report_write_file(report, STATE_FILE, &state, error);
    text_free(&state);
    return code;
}

[[nodiscard]]
static int add_to_search(const struct report *place, json_t *encoded, json_t *shrunk,
                         struct error *error)
{
    struct text junit = {0};
    json_object_set(encoded, "shrunk", shrunk);
    struct run_result result = run_result_decode(encoded);
    render_junit(&result, &junit);
    int code = report_write_file(place, "junit.xml", &junit, error)
                   ?: report_write_search(place, encoded, error);
    run_result_free(&result);
    text_free(&junit);
    return code;
}

/* ---- a suite --------------------------------------------------------------------------------- */

static json_t *encode_test(const struct suite_test *test)
{
    json_t *runs = json_array(), *known = json_array();
    for (size_t i = 0; i < test->run_count; i++) {
        const struct suite_run *run = &test->runs[i];
        json_array_append_new(
            runs, json_pack("{s:o*, s:I, s:s*}", "result",
                            run->is_complete ? run_result_encode(&run->result) : NULL, "took_ns",
                            (json_int_t)run->took_ns, "report", run->report));
    }
    for (size_t i = 0; i < test->expected.failures.count; i++)
        json_array_append_new(known, json_string(test->expected.failures.items[i]));
    return json_pack("{s:o, s:o, s:o, s:i, s:I, s:b, s:b, s:b, s:o, s:o, s:O*, s:o*}", "file",
                     suite_encode_text(test->file), "label", suite_encode_text(test->label),
                     "reason", suite_encode_text(test->reason), "result", (int)test->result,
                     "first_seed", (json_int_t)test->first_seed, "draws_faults", test->draws_faults,
                     "fails", test->expected.fails, "is_list", test->expected.is_list, "known",
                     known, "runs", runs, "totals", test->totals, "may_pass",
                     test->expected.may_pass ? json_true() : NULL);
}

static char *copy_if_set(const json_t *object, const char *key)
{
    return *string_of(object, key) ? memory_copy_text(string_of(object, key)) : NULL;
}

static struct suite_test decode_test(const json_t *object)
{
    const json_t *runs = json_object_get(object, "runs"), *known = json_object_get(object, "known");
    struct suite_test test = {
        .file = memory_copy_text(string_of(object, "file")),
        .label = memory_copy_text(string_of(object, "label")),
        .reason = copy_if_set(object, "reason"),
        .result = (enum suite_result)(number_of(object, "result") % SUITE_RESULTS),
        .first_seed = number_of(object, "first_seed"),
        .draws_faults = json_is_true(json_object_get(object, "draws_faults")),
        .expected.fails = json_is_true(json_object_get(object, "fails")),
        .expected.may_pass = json_is_true(json_object_get(object, "may_pass")),
        .expected.is_list = json_is_true(json_object_get(object, "is_list")),
        .totals = json_incref(json_object_get(object, "totals")),
    };
    for (size_t i = 0; i < json_array_size(known); i++)
        ARRAY_APPEND(test.expected.failures.items, test.expected.failures.count,
                     memory_copy_text(json_string_value(json_array_get(known, i)) ?: ""));
    for (size_t i = 0; i < json_array_size(runs); i++) {
        const json_t *item = json_array_get(runs, i), *result = json_object_get(item, "result");
        struct suite_run run = {.is_complete = result != NULL,
                                .took_ns = number_of(item, "took_ns"),
                                .report = copy_if_set(item, "report")};
        if (result)
            run.result = run_result_decode(result);
        ARRAY_APPEND(test.runs, test.run_count, run);
    }
    return test;
}

static void append_state(const struct suite *suite, struct text *out)
{
    json_t *tests = json_array();
    for (size_t i = 0; i < suite->count; i++)
        json_array_append_new(tests, encode_test(&suite->tests[i]));
    append_and_release(json_pack("{s:o, s:b, s:o, s:o}", "tests", tests, "forbids_skips",
                                 suite->forbids_skips, "directory",
                                 suite_encode_text(suite->directory), "error",
                                 suite_encode_text(suite->error)),
                       out);
}

int report_write_suite(const struct suite *suite, struct error *error)
{
    static const struct {
        const char *name;
        void (*append)(const struct suite *suite, struct text *out);
    } files[] = {{"suite.json", suite_append_json},
                 {"junit.xml", suite_append_junit},
                 {"report.txt", suite_append_table},
                 {"index.html", suite_append_index},
                 {STATE_FILE, append_state}};
    const struct report place = {.directory = suite->directory,
                                 .directory_fd = suite->directory_fd};
    int code = 0;
    for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++) {
        struct text content = {0};
        files[i].append(suite, &content);
        unlinkat(suite->directory_fd, files[i].name, 0); /* It might state an outdated verdict. */
        int written = report_write_file(&place, files[i].name, &content, code ? NULL : error);
        code = code ? code : written;
        text_free(&content);
    }
    return code;
}

[[nodiscard]]
static int add_to_suite(const struct report *place, const json_t *state, json_t *shrunk,
                        struct error *error)
{
    const json_t *tests = json_object_get(state, "tests");
    struct suite suite = {.forbids_skips = json_is_true(json_object_get(state, "forbids_skips")),
                          .directory = string_of(state, "directory"),
                          .directory_fd = place->directory_fd};
    struct text page = {0};
    bool is_found = false;
    text_append(&page, "%s/report.html", string_of(shrunk, "subdirectory"));
    snprintf(suite.error, sizeof(suite.error), "%s", string_of(state, "error"));
    for (size_t i = 0; i < json_array_size(tests); i++) {
        struct suite_test test = decode_test(json_array_get(tests, i));
        for (size_t k = 0; k < test.run_count; k++)
            if (test.runs[k].report && strcmp(test.runs[k].report, text_get(&page) + 1) == 0) {
                json_decref(test.runs[k].result.shrunk);
                test.runs[k].result.shrunk = json_incref(shrunk);
                is_found = true;
            }
        ARRAY_APPEND(suite.tests, suite.count, test);
    }
    int code = is_found ? report_write_suite(&suite, error) : 0;
    suite_free(&suite);
    text_free(&page);
    return code;
}

/* ---- shrinking ------------------------------------------------------------------------------- */

[[nodiscard]]
static int add_to_summary(const struct report *place, json_t *shrunk, struct error *error)
{
    struct text text = {0};
    flock(place->directory_fd, LOCK_EX); /* Several runs may be shrunk at once. */
    int code = text_file_read_beneath(place->directory_fd, place->directory, STATE_FILE,
                                      REPORT_FILE_MAX, &text, error);
    json_t *state = json_loadb(text_get(&text), text.length, 0, NULL);
    json_t *search = json_object_get(state, "search");
    upgrade_summary(state);
    if (code == 0 && !state)
        code = error_set_at(error, -EINVAL, place->directory,
                            STATE_FILE " is damaged, so index.html was not updated");
    if (code == 0)
        code = search ? add_to_search(place, search, shrunk, error)
                      : add_to_suite(place, state, shrunk, error);
    json_decref(state);
    text_free(&text);
    return code;
}

int report_add_shrunk(const char *run_directory, const json_t *shrunk, struct error *error)
{
    char *parent = realpath(run_directory, NULL);
    if (!parent)
        return 0;
    json_t *copy = json_deep_copy(shrunk);
    json_object_set_new(copy, "subdirectory", suite_encode_text(strrchr(parent, '/')));
    *strrchr(parent, '/') = '\0';
    int fd = open(parent, O_RDONLY | O_DIRECTORY | O_CLOEXEC), code = 0;
    if (fd >= 0 && faccessat(fd, STATE_FILE, F_OK, 0) == 0)
        code =
            add_to_summary(&(struct report){.directory = parent, .directory_fd = fd}, copy, error);
    kernel_close(&fd);
    json_decref(copy);
    free(parent);
    return code;
}
