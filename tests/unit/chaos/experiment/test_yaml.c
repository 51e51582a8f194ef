/* Tests YAML syntax, aliases, size limits and damaged files. */
#include "tests/unit/chaos/experiment/good_file.h"
#include "tests/unit/chaos/experiment/refusals.h"

#include <stdbool.h>
#include <stdlib.h>

/* Like other YAML parsers, this accepts unindented closing brackets and tabs between values. */
static void flow_collections_accept_loose_indentation(void **state)
{
    (void)state;
    static const char *const flows[][2] = {
        {"command: [raftkv,", "command: [\n    raftkv,"},
        {"\"{peers}\"]", "\"{peers}\"\n  ]"},
        {"\"{peers}\"]", "\"{peers}\"\n]"},
        {"{client: 6379, peer: 16379}", "{\n  client: 6379,\n\tpeer: 16379,\n  }"},
    };
    for (size_t i = 0; i < sizeof(flows) / sizeof(flows[0]); i++) {
        struct text text = {0};
        struct experiment experiment;
        struct error error = {0};
        const char *at = strstr(good, flows[i][0]);
        text_append(&text, "%.*s%s%s", (int)(at - good), good, flows[i][1],
                    at + strlen(flows[i][0]));
        if (parse(text_get(&text), &experiment, &error))
            fail_msg("%s: %s", error.place, error.message);
        assert_int_equal(experiment.cluster.launches[0].command.count, 7);
        assert_int_equal(experiment.cluster.port_count, 2);
        experiment_free(&experiment);
        text_free(&text);
    }
}

static void alias_expansion_counts_towards_the_size_limit(void **state)
{
    (void)state;
    static const char fair[] = "a: &a [x, y]\nb: [*a, *a]\n";
    struct text text = {0};
    struct experiment experiment;
    struct error error = {0};
    /* The keys are invalid, but the alias is not. */
    assert_int_equal(parse(fair, &experiment, &error), -EINVAL);
    assert_string_equal(error.place, "f.yaml:1:1");
    text_append(&text, "a0: &a0 [x,x,x,x,x,x,x,x,x,x]\n");
    for (int i = 1; i < 10; i++) {
        text_append(&text, "a%d: &a%d [", i, i);
        for (int j = 0; j < 10; j++)
            text_append(&text, "%s*a%d", j ? "," : "", i - 1);
        text_append(&text, "]\n");
    }
    assert_int_equal(parse(text_get(&text), &experiment, &error), -EINVAL);
    assert_string_equal(error.message,
                        "the file has more than 65536 values after its aliases are expanded");
    text_free(&text);
}

static void aliases_within_the_limits_are_expanded(void **state)
{
    (void)state;
    struct text text = {0};
    struct experiment experiment;
    struct error error = {0};
    const char *id = strstr(good, "\"{name}\""), *peers = strstr(good, "\"{peers}\"");
    text_append_bytes(&text, good, (size_t)(id - good));
    text_append(&text, "&name ");
    text_append_bytes(&text, id, (size_t)(peers - id));
    text_append(&text, "*name %s", peers + strlen("\"{peers}\""));
    assert_int_equal(parse(text_get(&text), &experiment, &error), 0);
    assert_string_equal(experiment.cluster.launches[0].command.items[6], "{name}");
    experiment_free(&experiment);
    text_free(&text);
}

static void files_beyond_the_limits_are_refused(void **state)
{
    (void)state;
    struct experiment experiment;
    struct error error = {0};
    char *large = calloc(1, EXPERIMENT_TEXT_MAX + 2);
    memset(large, ' ', EXPERIMENT_TEXT_MAX + 1);
    assert_int_equal(
        experiment_parse(large, EXPERIMENT_TEXT_MAX + 1, "f.yaml", &experiment, &error), -EINVAL);
    assert_string_equal(error.message, "an experiment may have at most 1048576 bytes");
    assert_int_equal(experiment_parse(large, EXPERIMENT_TEXT_MAX, "f.yaml", &experiment, &error),
                     -EINVAL);
    assert_string_equal(error.message, "the file is empty: an experiment needs the keys name, "
                                       "duration, cluster, workload and expect");
    free(large);

    struct text text = {0};
    text_append(&text, "a: {");
    for (int i = 0; i < 257; i++)
        text_append(&text, "k%d: 1, ", i);
    text_append(&text, "}\n");
    assert_int_equal(parse(text_get(&text), &experiment, &error), -EINVAL);
    assert_string_equal(error.message, "this map has more than 256 keys");
    text_free(&text);

    assert_int_equal(parse("", &experiment, &error), -EINVAL);
    assert_string_equal(error.place, "f.yaml:1:1");
    assert_int_equal(parse("[]", &experiment, &error), -EINVAL);
    assert_int_equal(parse("x", &experiment, NULL), -EINVAL);
}

/* Truncates and corrupts a valid file at every byte. Each result must parse or give an error with a
 * position, and must not crash or leak. */
static void damaged_files_parse_or_fail_cleanly(void **state)
{
    (void)state;
    size_t length = strlen(good);
    char *text = malloc(length + 1);
    for (size_t i = 0; i < 2 * length; i++) {
        struct experiment experiment;
        struct error error = {0};
        memcpy(text, good, length + 1);
        if (i >= length)
            text[i - length] = "{}[]:,*&'\"#\n-x9"[i % 15];
        int result = experiment_parse(text, i < length ? i : length, "f.yaml", &experiment, &error);
        assert_true(result == 0 || (result == -EINVAL && strncmp(error.place, "f.yaml:", 7) == 0));
        experiment_free(&experiment);
    }
    free(text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(flow_collections_accept_loose_indentation),
        cmocka_unit_test(alias_expansion_counts_towards_the_size_limit),
        cmocka_unit_test(aliases_within_the_limits_are_expanded),
        cmocka_unit_test(files_beyond_the_limits_are_refused),
        cmocka_unit_test(damaged_files_parse_or_fail_cleanly),
    };
    return cmocka_run_group_tests_name("yaml", tests, NULL, NULL);
}
