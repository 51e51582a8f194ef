/* `sever validate` plans a suite as `sever test` does, but only prints the plan. */
#include "chaos/cli/commands.h"
#include "chaos/run/publish.h"
#include "chaos/search/suite.h"
#include "chaos/terminal/terminal.h"

#define AT(member) OPTION_FIELD(struct suite_options, member)
static const struct option_row validate_options[] = {
    {"--set", "NAME=VALUE", "give a variable this value in every file that has it; may be repeated",
     option_read_list, AT(run.overrides.assignments),
     .count = offsetof(struct suite_options, run.overrides.assignment_count)},
    {"--json", NULL, "print the results as one JSON object and nothing else", option_read_flag,
     AT(run.json)},
    {0}};

static const struct command_line validate_line = {
    .usage = "usage: sever validate PATH... [OPTION]...\n\n"
             "Checks every experiment in the files and directories, with every combination of its\n"
             "matrix, and looks for its programs and files. Starts nothing and writes no file.\n",
    .example = "sever validate examples/split-brain",
    .options = {validate_options},
    .notes = "exit status: 0 all are valid, 2 one is invalid or none was found\n",
    .minimum = 1,
    .maximum = SIZE_MAX,
};

static enum verdict_outcome print_results(const struct suite *suite, bool as_json)
{
    enum { VALID, INVALID, IGNORED, KINDS };
    static const char *const names[KINDS] = {"valid", "invalid", "ignored"};
    size_t counts[KINDS] = {0};
    json_t *tests = json_array();
    for (size_t i = 0; i < suite->count; i++) {
        const struct suite_test *test = &suite->tests[i];
        size_t kind = test->run_count ? VALID : test->result == SUITE_IGNORED ? IGNORED : INVALID;
        counts[kind]++;
        json_array_append_new(tests, json_pack("{s:o, s:o, s:s, s:o}", "test",
                                               suite_encode_text(test->label), "file",
                                               suite_encode_text(test->file), "result", names[kind],
                                               "reason", suite_encode_text(test->reason)));
        if (!as_json)
            terminal_print_line(stdout, "%-8s %s", names[kind], test->label);
        if (!as_json && test->reason)
            terminal_print_line(stdout, "           %s", test->reason);
    }
    enum verdict_outcome outcome =
        counts[VALID] && !counts[INVALID] ? VERDICT_PASS : VERDICT_CANNOT_RUN;
    json_t *all = json_pack("{s:s, s:o}", "verdict", verdict_outcome_name(outcome), "tests", tests);
    if (as_json)
        json_dumpf(all, stdout, JSON_INDENT(2));
    else if (counts[VALID] || counts[INVALID])
        printf("%zu valid, %zu invalid", counts[VALID], counts[INVALID]);
    else
        printf("no experiment was found in these paths");
    putchar('\n');
    json_decref(all);
    return outcome;
}

int cli_validate(int argc, char **argv)
{
    struct suite_options options = {.only_validates = true};
    struct option_words words;
    struct suite suite = {0};
    struct error error = {0};
    int code = command_parse(&validate_line, argc, argv, &options, &words, &error);
    if (code != 0)
        return command_stop(&validate_line, code, &error);
    options.paths = words.operands;
    options.path_count = words.operand_count;
    enum verdict_outcome outcome = VERDICT_CANNOT_RUN;
    if (suite_plan(&options, &suite, &error) < 0)
        run_publish_refusal(&options.run, &error);
    else
        outcome = print_results(&suite, options.run.json);
    suite_free(&suite);
    return (int)terminal_end_output(outcome);
}
