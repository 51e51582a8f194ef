/* Tests the command-line parser with a table that uses every kind of row. */
#include "tests/lib/test.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "proxy/base/option.h"

enum color { RED, GREEN };

struct settings {
    const char *out, *ports[2], *parent;
    size_t port_count;
    unsigned jobs;
    uint64_t memory_bytes, time_ns;
    enum color color;
    bool json, help, has_jobs;
};

#define AT(member) OPTION_FIELD(struct settings, member)
static const struct option_row rows[] = {
    {"--out", "DIR", "write there", option_read_text, AT(out), .letter = 'o'},
    {"--jobs", "N", "use N threads", option_read_integer, AT(jobs), .minimum = 1, .maximum = 8,
     .fallback = "2", .given = offsetof(struct settings, has_jobs)},
    {"--json", NULL, NULL, option_read_flag, AT(json), .letter = 'j'},
    {"--parent", "PID",
     "this description is so long that it does not fit into one line, and so it is continued",
     option_read_text, AT(parent), .optional = true},
    {0}};
static const struct option_row more_rows[] = {
    {"--help", NULL, NULL, option_read_flag, AT(help), .letter = 'h'},
    {"--port", "P", NULL, option_read_list, AT(ports),
     .count = offsetof(struct settings, port_count)},
    {"--memory", "SIZE", NULL, option_read_size, AT(memory_bytes), .minimum = 2048},
    {"--time", "TIME", NULL, option_read_duration, AT(time_ns), .minimum = 1, .maximum = 1000},
    {"--color", "C", NULL, option_read_choice, AT(color),
     .choices = (const char *const[]){"red", "green", NULL}},
    {0}};

static struct settings settings;
static struct option_words words;

/* Returns the error's text, or "" if the line is accepted. */
static const char *parse_into(struct option_words *found, unsigned style, const char *line)
{
    static char copy[200], *argv[20], message[ERROR_MESSAGE_MAX];
    const struct option_syntax syntax = {{rows, more_rows}, "see --help", style};
    struct error error;
    int argc = 1;
    snprintf(copy, sizeof(copy), "%s", line);
    for (char *rest = copy; rest;)
        argv[argc++] = strsep(&rest, " ");
    settings = (struct settings){0};
    int code = option_parse(&syntax, argc, argv, &settings, found, &error);
    assert_true(code == 0 || code == -EINVAL);
    return code ? error_text(&error, message, sizeof(message)) : "";
}

static const char *parse(unsigned style, const char *line)
{
    return parse_into(&words, style, line);
}

static void options_and_operands_can_be_mixed(void **state)
{
    (void)state;
    assert_string_equal(parse(0, "a --port=1 - --port 2 -hjodir --parent b --color green -- -x"),
                        "");
    assert_int_equal(words.operand_count, 3);
    assert_string_equal(words.operands[0], "a");
    assert_string_equal(words.operands[1], "-");
    assert_string_equal(words.operands[2], "b");
    assert_int_equal(words.rest_count, 1);
    assert_string_equal(words.rest[0], "-x");
    assert_string_equal(settings.ports[1], "2");
    assert_string_equal(settings.out, "dir");
    assert_true(settings.help && settings.json && !settings.parent && !settings.has_jobs);
    assert_int_equal(settings.jobs, 2);
    assert_int_equal(settings.color, GREEN);
    assert_string_equal(parse(0, "--jobs 8 --memory 4KiB --time 1us"), "");
    assert_true(settings.has_jobs && settings.jobs == 8 && !words.rest);
    assert_true(settings.memory_bytes == 4096 && settings.time_ns == 1000);
}

static void error_messages_name_the_option(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"--ou x", "unknown option --ou: see --help"},
        {"-hx", "unknown option -hx: see --help"},
        {"--out", "--out needs a value: write --out DIR"},
        {"--json=1", "--json takes no value"},
        {"--port=", "--port: the value is empty"},
        {"--port 1 --port 2 --port 3", "--port: this option can be given at most 2 times"},
        {"--memory 1KiB", "--memory: '1KiB' is less than 2KiB"},
        {"--time 0", "--time: the value must be more than 0"},
        {"--time 1s", "--time: '1s' is more than 1us"},
        {"--color blue", "--color: 'blue' is not one of red, green"}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++)
        assert_string_equal(parse(0, cases[i][0]), cases[i][1]);
    assert_non_null(strstr(parse(0, "--jobs 9"), "--jobs: "));
    assert_string_equal(parse_into(NULL, 0, "-j a"), "unexpected argument 'a': see --help");
    assert_string_equal(parse_into(NULL, 0, "-- a"), "unexpected argument 'a': see --help");
    assert_string_equal(parse_into(NULL, 0, "-j --"), "");
}

static void styles_change_the_accepted_spellings(void **state)
{
    (void)state;
    const unsigned go = OPTION_STYLE_PREFIXES | OPTION_STYLE_ONE_DASH;
    assert_string_equal(parse(go, "-job=3 --js -o/x"), "");
    assert_true(settings.jobs == 3 && settings.json);
    assert_string_equal(settings.out, "/x");
    assert_string_equal(parse(go, "--j"), "unknown option --j: see --help");
    assert_string_equal(parse(go, "-other"), "unknown option -other: see --help");
    assert_string_equal(parse(OPTION_STYLE_EN_DASH, "–-json"), "");
    assert_true(settings.json);
    assert_string_equal(parse(OPTION_STYLE_DASHED_OPERANDS, "-1s -odir -o --"), "");
    assert_int_equal(words.operand_count, 2);
    assert_string_equal(settings.out, "--");
    assert_string_equal(parse(OPTION_STYLE_DASHES_NO_VALUE, "-o --"),
                        "--out needs a value: write --out DIR");
}

static void help_is_aligned_and_wrapped(void **state)
{
    (void)state;
    struct text help = {0};
    option_append_help(rows, 22, &help);
    assert_string_equal(text_get(&help),
                        "  -o, --out DIR       write there\n"
                        "      --jobs N        use N threads [2]\n"
                        "      --parent[=PID]  this description is so long that it does not fit "
                        "into one line, and\n"
                        "                      so it is continued\n");
    text_free(&help);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(options_and_operands_can_be_mixed),
        cmocka_unit_test(error_messages_name_the_option),
        cmocka_unit_test(styles_change_the_accepted_spellings),
        cmocka_unit_test(help_is_aligned_and_wrapped),
    };
    return cmocka_run_group_tests_name("proxy/base/option", tests, NULL, NULL);
}
