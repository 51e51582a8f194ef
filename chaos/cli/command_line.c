/* Adds what all subcommands have in common to the option parser: --help and a count of operands. */
#include <errno.h>
#include <string.h>

#include "chaos/cli/commands.h"
#include "chaos/experiment/virtual.h"
#include "chaos/terminal/terminal.h"
#include "proxy/base/monotonic.h"

enum { HELP_COLUMN = 23 };

/* Stops the parser with an error. After any error, command_parse looks for --help. */
[[nodiscard]]
static int stop_parsing(const struct option_value *value)
{
    return error_set(value->error, -EINVAL, "write this option as a word of its own");
}

static bool asks_for_help(int argc, char **argv)
{
    for (int i = 1; i < argc && strcmp(argv[i], "--") != 0; i++)
        if (strcmp(argv[i], "--help") == 0 || strcmp(argv[i], "-h") == 0)
            return true;
    return false;
}

int command_parse(const struct command_line *line, int argc, char **argv, void *target,
                  struct option_words *words, struct error *error)
{
    static const struct option_row help[] = {{"--help", .read = stop_parsing, .letter = 'h'}, {0}};
    char advice[128];
    size_t length = (size_t)snprintf(advice, sizeof(advice), "see sever %s --help", argv[0]);
    if (line->has_rest)
        snprintf(advice + length, sizeof(advice) - length, ", and put %s after --",
                 line->rest_name ? line->rest_name : "the nodes' arguments");
    struct option_syntax syntax = {{line->options[0], line->options[1], line->options[2], help},
                                   .advice = advice};
    syntax.style = line->options[0] ? OPTION_STYLE_DASHES_NO_VALUE : OPTION_STYLE_DASHED_OPERANDS;
    if (option_parse(&syntax, argc, argv, target, words, error) < 0)
        return asks_for_help(argc, argv) ? COMMAND_HELP : -EINVAL;
    for (size_t i = 0; !line->has_rest && i < words->rest_count; i++)
        words->operands[words->operand_count++] = words->rest[i];
    if (words->operand_count > line->maximum)
        return error_set(error, -EINVAL, "unexpected argument '%s': %s",
                         words->operands[line->maximum], advice);
    return words->operand_count < line->minimum ? COMMAND_USAGE : 0;
}

int command_stop(const struct command_line *line, int code, const struct error *error)
{
    struct text help = {0};
    if (code < 0) {
        terminal_print_error(error);
        return VERDICT_CANNOT_RUN;
    }
    text_append(&help, "%s\n", line->usage);
    if (line->example)
        text_append(&help, "Example: %s\n\n", line->example);
    if (line->append_list)
        line->append_list(&help);
    for (size_t i = 0; i < 3 && line->options[i]; i++)
        option_append_help(line->options[i], HELP_COLUMN, &help);
    if (line->notes)
        text_append(&help, "%s%s", line->options[0] || line->append_list ? "\n" : "", line->notes);
    fputs(text_get(&help), code == COMMAND_HELP ? stdout : stderr);
    text_free(&help);
    return (int)terminal_end_output(code == COMMAND_HELP ? VERDICT_PASS : VERDICT_CANNOT_RUN);
}

/* "today" is resolved here, so that all runs of a command share one date. */
int command_read_date(const struct option_value *value)
{
    uint64_t *date_s = value->field;
    int code = virtual_parse_date(value->text, date_s, value->error);
    if (*date_s == VIRTUAL_DATE_TODAY)
        *date_s = (uint64_t)wall_now_ns() / NS_PER_S;
    return code;
}
