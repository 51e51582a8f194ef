/* The command table must agree with --help, and the fault types with FAULT-MODEL.md. */
#include "tests/lib/test.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "ctl/command.h"
#include "ctl/lib/fault_words.h"

static char *read_source(const char *path)
{
    const char *root = getenv("SEVER_SOURCE_DIR");
    struct text full = {0}, content = {0};
    text_append(&full, "%s/%s", root ? root : ".", path);
    FILE *file = fopen(text_get(&full), "re");
    if (!file)
        fail_msg("%s is not there: run this from the source, or set SEVER_SOURCE_DIR",
                 text_get(&full));
    char buffer[4096];
    for (size_t got; (got = fread(buffer, 1, sizeof(buffer), file)) > 0;)
        text_append_bytes(&content, buffer, got);
    fclose(file);
    text_free(&full);
    return content.data;
}

/* Returns whether `haystack` contains `word` as a whole word. */
static bool has_word(const char *haystack, const char *word)
{
    size_t length = strlen(word);
    for (const char *p = strstr(haystack, word); p; p = strstr(p + 1, word)) {
        bool begins = p == haystack || !(isalnum((unsigned char)p[-1]) || p[-1] == '-');
        bool ends = !(isalnum((unsigned char)p[length]) || p[length] == '-');
        if (begins && ends)
            return true;
    }
    return false;
}

static void expect_word(const char *haystack, const char *word, const char *where)
{
    if (!has_word(haystack, word))
        fail_msg("%s does not say '%s'", where, word);
}

/* Checks that every line fits in 80 columns. */
static void expect_narrow(const char *text, const char *where)
{
    for (const char *line = text; *line; line += strcspn(line, "\n") + 1)
        if (strcspn(line, "\n") > 80)
            fail_msg("%s has a line of more than 80 columns: %.*s", where, (int)strcspn(line, "\n"),
                     line);
}

static void test_overview_and_help_cover_every_command(void **state)
{
    (void)state;
    struct text overview = {0};
    command_format_overview(&overview);
    expect_narrow(text_get(&overview), "--help");
    for (size_t i = 0; command_at(i); i++) {
        const struct command *command = command_at(i);
        struct text help = {0};
        expect_word(text_get(&overview), command->name, "--help");
        assert_non_null(strstr(text_get(&overview), command->summary));
        command_format_help(&help, command);
        expect_narrow(text_get(&help), command->name);
        assert_non_null(strstr(text_get(&help), command->example));
        for (size_t j = 0; j < ARGUMENTS_OPTION_COUNT; j++) {
            bool takes = ARGUMENTS_BIT(j) & (command->options | OPTION_COMMON);
            const char *options = strstr(text_get(&help), "\nOptions:\n");
            assert_non_null(options);
            if (takes)
                expect_word(options, arguments_options[j].name, command->name);
        }
        text_free(&help);
    }
    text_free(&overview);
}

/* Each command's example must be a valid invocation of that command. */
static void test_examples_parse(void **state)
{
    (void)state;
    for (size_t i = 0; command_at(i); i++) {
        const struct command *command = command_at(i);
        char *copy = strdup(command->example), *argv[16] = {0};
        size_t count = 0;
        for (char *word = copy; word && count < 16;) {
            char *space = strchr(word, ' ');
            if (space)
                *space++ = '\0';
            argv[count++] = word;
            word = space;
        }
        struct arguments *arguments = calloc(1, sizeof(*arguments));
        struct error error;
        assert_string_equal(argv[0], "severctl");
        assert_int_equal(arguments_parse(argv + 1, count - 1, arguments, &error), 0);
        assert_string_equal(arguments->words[0], command->name);
        assert_in_range(arguments->word_count - 1, command->minimum, command->maximum);
        assert_int_equal(arguments_check_options(arguments, command->options | OPTION_COMMON,
                                                 command->name, &error),
                         0);
        free(arguments);
        free(copy);
    }
}

/* Each type has a section that begins with an example, its command and its parameters. */
static void test_fault_model_has_each_command_and_parameter(void **state)
{
    (void)state;
    char *page = read_source("proxy/doc/FAULT-MODEL.md"), wanted[160];
    for (enum ruleset_fault_type t = 0; t < RULESET_FAULT_TYPES; t++) {
        const struct fault_type *type = fault_type_of(t);
        snprintf(wanted, sizeof(wanted), "\n## %s\n\n```sh\nseverctl ", type->name);
        const char *section = strcasestr(page, wanted);
        if (!section)
            fail_msg("FAULT-MODEL.md has no section that begins with:%s", wanted);
        int length = snprintf(wanted, sizeof(wanted), "```\n\nCommand: `severctl ");
        if (type->verb.summary)
            snprintf(wanted + length, sizeof(wanted) - (size_t)length,
                     "%s %s`\n\nParameters: ", type->verb.word, type->verb.arguments);
        const char *command = strcasestr(section, wanted);
        if (!command || command != strstr(section, "```\n"))
            fail_msg("FAULT-MODEL.md lacks this after the example of %s:\n%s", type->name, wanted);
        char *list = strstr(section, "Parameters: "), *end = strstr(list, "\n\n");
        *end = '\0';
        for (size_t i = 0; i < type->parameter_count; i++) {
            const struct ruleset_parameter *row = &type->parameters[i];
            snprintf(wanted, sizeof(wanted), "**%s**", row->key);
            expect_word(list, row->key, "FAULT-MODEL.md");
            if (row->required != !!strstr(list, wanted))
                fail_msg("FAULT-MODEL.md is wrong on whether a %s must have %s", type->name,
                         row->key);
        }
        *end = '\n';
    }
    free(page);
}

static void test_a_typo_suggests_the_nearest_command(void **state)
{
    (void)state;
    assert_string_equal(command_nearest("hela"), "heal");
    assert_string_equal(command_nearest("hlep"), "help");
    assert_string_equal(command_nearest("helpp"), "help");
    assert_string_equal(command_nearest("slpit"), "split");
    assert_string_equal(command_nearest("partition"), "partitions");
    assert_string_equal(command_nearest("clocks"), "clock");
    assert_string_equal(command_nearest("statsu"), "status");
    assert_null(command_nearest("frobnicate"));
    assert_null(command_nearest(""));
    assert_null(command_nearest("a-word-that-is-longer-than-any-command-can-ever-be"));
    for (size_t i = 0; command_at(i); i++) {
        const struct command *command = command_at(i);
        assert_string_equal(command_nearest(command->name), command->name);
        assert_ptr_equal(command_find(command->name), command);
    }
    assert_null(command_find("heal "));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_overview_and_help_cover_every_command),
        cmocka_unit_test(test_examples_parse),
        cmocka_unit_test(test_fault_model_has_each_command_and_parameter),
        cmocka_unit_test(test_a_typo_suggests_the_nearest_command),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
