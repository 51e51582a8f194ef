/* Declares the subcommands of `sever` and how they read their command lines. A subcommand is a row
 * in main.c and a function, which gets its own name as argv[0] and returns the exit code.
 *
 * To add a subcommand, add that row, a declaration here, and a file with a struct command_line.
 * page_command.c is the shortest example.
 *
 * Every program reads its command line with proxy/base/option.h. To add an option, add the
 * member that receives its value and a row in one of the tables below. Then run `make reference`,
 * which copies its help into the man page and the manual.
 *
 * - sever run and sever sim use run_command.c, and their members are in chaos/run/run.h.
 * - Other subcommands use chaos/cli/NAME_command.c, wrap_options.c or chaos/maelstrom/options.c.
 * - severd uses proxy/daemon/options.c.
 * - severctl uses ctl/words/arguments.h, where the row also defines the member.
 *   ctl/command_table.c says which commands take it. */
#ifndef SEVER_CHAOS_CLI_COMMANDS_H
#define SEVER_CHAOS_CLI_COMMANDS_H

#include "chaos/run/command.h"
#include "proxy/base/option.h"

int cli_run(int argc, char **argv); /* is also `sever sim` */
int cli_shrink(int argc, char **argv);
[[nodiscard]]
int cli_debug(int argc, char **argv); /* returns the exit code of the command that it runs */
int cli_test(int argc, char **argv);
int cli_validate(int argc, char **argv);
int cli_doctor(int argc, char **argv);
int cli_images(int argc, char **argv);
int cli_page(int argc, char **argv);
int cli_check(int argc, char **argv);
int cli_report(int argc, char **argv);
int cli_diff(int argc, char **argv);
[[nodiscard]]
int cli_lesson(int argc, char **argv);
int cli_try(int argc, char **argv);
[[nodiscard]]
int cli_wrap(int argc, char **argv);
[[nodiscard]]
int cli_with(int argc, char **argv); /* returns the exit code of the command that it runs */
[[nodiscard]]
int cli_init(int argc, char **argv);
[[nodiscard]]
int cli_maelstrom(int argc, char **argv); /* uses Maelstrom's exit codes */
[[nodiscard]]
int cli_maelstrom_serve(struct error *error); /* returns 0 or -errno */

/* Describes a subcommand's arguments. --help prints the usage, the example, the list, the options
 * and the notes in this order. Every part except the usage is optional. */
struct command_line {
    const char *usage, *example;
    void (*append_list)(struct text *out);
    const struct option_row *options[3];
    const char *notes;
    size_t minimum, maximum; /* the number of operands */
    bool has_rest;         /* the words after "--" are for the nodes; otherwise they are operands */
    const char *rest_name; /* what errors call those words, unless they are the nodes' arguments */
};

enum { COMMAND_HELP = 1, COMMAND_USAGE };

/* Parses the options into *target. Returns 0 if the command can go on. Otherwise it returns
 * COMMAND_HELP for --help or -h, COMMAND_USAGE if operands are missing, or -EINVAL. */
[[nodiscard]]
int command_parse(const struct command_line *line, int argc, char **argv, void *target,
                  struct option_words *words, struct error *error);
/* Prints the help or the error for a code that is not 0, and returns the exit code. */
int command_stop(const struct command_line *line, int code, const struct error *error);

struct run_options;
/* Parses the command line of `sever run` or `sever sim`. Returns what command_parse returns. */
[[nodiscard]]
int cli_run_parse_options(int argc, char **argv, struct run_options *options, struct error *error);

/* Opens the file in $BROWSER or the desktop's browser, or prints that there is none. */
void command_open_browser(char *path);

option_read_fn command_read_date;

/* These are the options for a struct virtual_options at an offset of the command's arguments. */
#define VIRTUAL_FIELD(base, member)                                                                \
    .offset = (base) + offsetof(struct virtual_options, member),                                   \
    .size = sizeof(((struct virtual_options *)0)->member)
/* clang-format off */
#define VIRTUAL_OPTION_ROWS(base)                                                                  \
    {"--virtual", NULL, "run the real programs in virtual time, so that a seed repeats exactly",   \
     option_read_flag, VIRTUAL_FIELD(base, is_requested)},                                         \
    {"--env", "NAME", "with --virtual, pass this environment variable in; may be repeated",        \
     option_read_list, VIRTUAL_FIELD(base, variables),                                             \
     .count = (base) + offsetof(struct virtual_options, variable_count)},                          \
    {"--date", "DATE", "with --virtual, start the clock at 'today' or DATE (default: 2027-01-15)", \
     command_read_date, VIRTUAL_FIELD(base, date_s)},                                              \
    {"--memory", "SIZE", "with --virtual, the memory for all programs and files (default: 2GiB)",  \
     option_read_size, VIRTUAL_FIELD(base, memory_bytes), .minimum = VIRTUAL_MEMORY_MIN,           \
     .maximum = VIRTUAL_MEMORY_MAX}
/* clang-format on */

#endif
