#include "tests/lib/test.h"

#include <glob.h>
#include <stdlib.h>

#include "chaos/experiment/write.h"
#include "chaos/run/guest/virtual.h"
#include "chaos/run/guest/virtual_record.h"
#include "proxy/base/text_file.h"

#define EXPERIMENT "cluster: {nodes: 3, command: x, ports: {client: 1}}\nnemesis: random\n"

static int parse(const struct text *text, struct experiment *experiment)
{
    return experiment_parse(text_get(text), text->length, "test", experiment, &(struct error){0});
}

static struct text make_canonical(const struct text *text, const struct experiment *experiment)
{
    struct text out = {0};
    assert_int_equal(
        experiment_write_canonical(text_get(text), text->length, experiment, &out, NULL), 0);
    return out;
}

static void check_replay(const struct text *text, const struct experiment *original)
{
    struct experiment copy;
    struct text first = make_canonical(text, original), replay = {0};
    text_append(&replay, "# A comment\nexpected: fail\npaths: {files: /a, programs: /b}\n%s",
                text_get(&first));
    virtual_record_append(&(struct virtual_options){0}, NULL, NULL, &replay);
    assert_int_equal(parse(&replay, &copy), 0);
    struct text second = make_canonical(&replay, &copy);
    assert_string_equal(text_get(&first), text_get(&second));
    assert_int_equal(copy.duration_ns, original->duration_ns);
    assert_int_equal(copy.step_count, original->step_count);
    for (size_t i = 0; i < copy.step_count; i++)
        assert_true(step_equal(&copy.steps[i], &original->steps[i]));
    experiment_free(&copy);
    text_free(&first);
    text_free(&second);
    text_free(&replay);
}

static void every_example_has_the_same_canonical_form_as_its_replay(void **state)
{
    (void)state;
    struct text text = {0};
    glob_t files;
    int checked = 0;
    text_append(&text, "%s/examples/*/*.yaml", getenv("SEVER_SOURCE_DIR"));
    assert_int_equal(glob(text_get(&text), 0, NULL, &files), 0);
    text_free(&text);
    for (size_t i = 0; i < files.gl_pathc; i++) {
        struct experiment experiment;
        assert_int_equal(text_file_read(files.gl_pathv[i], EXPERIMENT_TEXT_MAX, &text, NULL), 0);
        if (parse(&text, &experiment) == 0 &&
            !cluster_type_of(experiment.cluster.network)->adopts_nodes) {
            check_replay(&text, &experiment);
            checked++;
        }
        experiment_free(&experiment);
        text_free(&text);
    }
    globfree(&files);
    assert_compare(checked, >, 30);
}

static void a_file_keeps_its_options_and_its_record(void **state)
{
    (void)state;
    const struct virtual_options written = {
        .memory_bytes = 512 << 20, .variables = {"A", "B"}, .variable_count = 2};
    struct run_options real = {.virtual = {.variables = {"B"}, .variable_count = 1}};
    struct run_options simulated = {.mode = CLUSTER_MODE_SIMULATED};
    json_t *record = json_pack("{s:s}", "./a \"name\": [{var.x}]", "~012");
    struct experiment experiment;
    struct text text = {0};
    text_append(&text, EXPERIMENT);
    virtual_record_append(&written, NULL, record, &text);
    assert_int_equal(parse(&text, &experiment), 0);
    json_t *copy = virtual_record_read(&experiment);
    assert_true(json_equal(record, copy));
    assert_int_equal(run_virtual_merge_options(&experiment, &real, NULL), 0);
    assert_int_equal(run_virtual_merge_options(&experiment, &simulated, NULL), 0);
    assert_true(real.mode == CLUSTER_MODE_VIRTUAL && simulated.mode == CLUSTER_MODE_SIMULATED);
    assert_int_equal(real.virtual.memory_bytes, written.memory_bytes);
    assert_int_equal(real.virtual.variable_count, 2);
    experiment_free(&experiment);
    json_decref(record);
    json_decref(copy);
    text_free(&text);
}

static void malformed_settings_are_refused(void **state)
{
    (void)state;
    static const char *const values[] = {
        "true",         "{memory: 1MiB}",  "{memory: [1]}",      "{env: A}",
        "{env: [[A]]}", "{record: [[a]]}", "{record: [[a, {}]]}"};
    for (size_t i = 0; i < sizeof(values) / sizeof(values[0]); i++) {
        struct experiment experiment;
        struct text text = {0};
        text_append(&text, EXPERIMENT "virtual: %s\n", values[i]);
        assert_compare(parse(&text, &experiment), <, 0);
        text_free(&text);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_example_has_the_same_canonical_form_as_its_replay),
        cmocka_unit_test(a_file_keeps_its_options_and_its_record),
        cmocka_unit_test(malformed_settings_are_refused),
    };
    return cmocka_run_group_tests_name("virtual record", tests, NULL, NULL);
}
