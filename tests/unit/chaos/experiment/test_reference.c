/* Checks that the manual and the JSON Schema agree with the parser. The checks are in
 * reference.py, which starts this program again with the argument "parse" to reach the parser. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "chaos/experiment/reader.h"
#include "proxy/fault/ruleset_parameter_text.h"
#include "tests/lib/child.h"

static const char *self;
static struct text known_keys; /* the keys of the map that the parser has just refused */

int __real_reader_check_map(const struct reader *reader, const struct document_node *node,
                            const char *what, const char *const *known, size_t count,
                            size_t required);
__typeof__(__real_reader_check_map) __wrap_reader_check_map;

/* An error shows an example in place of a long list of keys, but reference.py needs the list. */
int __wrap_reader_check_map(const struct reader *reader, const struct document_node *node,
                            const char *what, const char *const *known, size_t count,
                            size_t required)
{
    int result = __real_reader_check_map(reader, node, what, known, count, required);
    for (size_t i = 0; result && document_get(node, "zzzzzzzz") && i < count; i++)
        text_append(&known_keys, "%s%s", i ? ", " : "zzzzzzzz: write one of ", known[i]);
    return result;
}

/* Reads NUL-terminated experiments from standard input, and prints one line for each: the error
 * message, or "ok", the number of kinds of expectation, and the kind of the first expectation. */
static int serve_parser(void)
{
    char *text = NULL;
    size_t size = 0;
    while (getdelim(&text, &size, '\0', stdin) > 0) {
        struct experiment experiment;
        struct error error = {0};
        if (experiment_parse(text, strlen(text), "experiment", &experiment, &error) < 0)
            printf("%s\n", known_keys.length ? text_get(&known_keys) : error.message);
        else
            printf("ok %d %d\n", EXPERIMENT_EXPECTATIONS,
                   experiment.expectation_count ? (int)experiment.expectations[0].kind : -1);
        fflush(stdout);
        text_free(&known_keys);
        experiment_free(&experiment);
    }
    free(text);
    return 0;
}

/* Prints a line for each parameter of a fault type: the type, the key, the schema's definition of
 * its value, and 1 if it is required. */
static int print_fault_parameters(void)
{
    static const char *const definitions[RULESET_PARAMETER_TABLE + 1] = {
        [RULESET_PARAMETER_NS] = "duration",   [RULESET_PARAMETER_OFFSET] = "offset",
        [RULESET_PARAMETER_DRIFT] = "drift",   [RULESET_PARAMETER_BYTES] = "size",
        [RULESET_PARAMETER_RATE] = "rate",     [RULESET_PARAMETER_PROBABILITY] = "percentage",
        [RULESET_PARAMETER_COUNT] = "integer", [RULESET_PARAMETER_FLAG] = "boolean"};
    for (enum ruleset_fault_type type = 0; type < RULESET_FAULT_TYPES; type++) {
        size_t count;
        for (const struct ruleset_parameter *row = ruleset_parameters(type, &count); count--;
             row++) {
            const char *name, *definition = definitions[row->kind];
            int length = (int)ruleset_parameter_name(row, &name);
            printf("%s %.*s %s %d\n", ruleset_fault_type_name(type), length, name,
                   definition ? definition : "text", row->required);
        }
    }
    return 0;
}

static void the_reference_and_the_schema_agree_with_the_parser(void **state)
{
    (void)state;
    struct text script = {0}, output = {0};
    assert_non_null(getenv("SEVER_SOURCE_DIR"));
    text_append(&script, "%s/tests/unit/chaos/experiment/reference.py", getenv("SEVER_SOURCE_DIR"));
    const char *const argv[] = {"python3", text_get(&script), self, NULL};
    int code = child_run(argv, NULL, NULL, &output);
    if (code != 0)
        fprintf(stderr, "%s", text_get(&output));
    text_free(&script);
    text_free(&output);
    assert_int_equal(code, 0);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_reference_and_the_schema_agree_with_the_parser),
    };
    self = argv[0];
    if (argc > 1 && strcmp(argv[1], "parse") == 0)
        return serve_parser();
    if (argc > 1 && strcmp(argv[1], "faults") == 0)
        return print_fault_parameters();
    return cmocka_run_group_tests_name("reference", tests, NULL, NULL);
}
