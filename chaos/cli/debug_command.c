/* The command line of `sever debug`. chaos/debug does the work. */
#include <errno.h>
#include <string.h>

#include "chaos/cli/commands.h"
#include "chaos/debug/debug.h"
#include "chaos/debug/export.h"
#include "chaos/terminal/signals.h"
#include "chaos/terminal/terminal.h"

#define AT(member) OPTION_FIELD(struct debug_options, member)
static const struct option_row rows[] = {
    {"--at", "TIME", "stop at this time of the event log (default: just before the failure)",
     option_read_duration, AT(at_ns), .given = offsetof(struct debug_options, has_at),
     .maximum = INT64_MAX},
    {"--node", "NAME", "enter this node (default: the one that failed, or else the first)",
     option_read_nonempty, AT(node)},
    {"--keep-running", NULL, "let the run continue, for a client or a breakpoint", option_read_flag,
     AT(keeps_running)},
    {"--capture", "FILE", "write the packets of the whole run, or of --node, as pcapng",
     option_read_nonempty, AT(capture)},
    {"--export", "DIR", "save a node's files from just before and just after a power loss",
     option_read_nonempty, AT(export_to)},
    {"--out", "DIR", "keep $SEVER_OUT and the core file here (default: sever-results/debug)",
     option_read_nonempty, AT(out)},
    {"--json", NULL, "start no shell, and describe the moment and the files as JSON",
     option_read_flag, AT(json)},
    {"--quiet", NULL, "print only the command's output and errors", option_read_flag, AT(quiet)},
    {0}};

static const struct command_line line = {
    .usage = "usage: sever debug RUN-DIR [OPTION]... [-- COMMAND...]\n\n"
             "Replays a run in virtual time, checks that it has the recorded history, and freezes\n"
             "it at one moment. Then starts a shell or the command in a node. The command may use\n"
             "placeholders such as {dir}. If a node has crashed, this also writes its core file.\n",
    .example = "sever debug sever-results/three-1 --at 4s --node n2",
    .options = {rows},
    .notes = "exit status: that of the shell or command, or 2 if the run cannot be replayed\n",
    .minimum = 1,
    .maximum = 1,
    .has_rest = true,
    .rest_name = "the command",
};

[[nodiscard]]
static int check_options(const struct debug_options *options, struct error *error)
{
    bool needs_session = options->command.count || options->keeps_running;
    if (options->export_to && (needs_session || options->capture || options->out || options->json))
        return error_set_at(error, -EINVAL, "--export",
                            "an export takes only --node, --at and --quiet: omit the other "
                            "options and the command");
    if (options->capture && (needs_session || options->has_at))
        return error_set_at(error, -EINVAL, "--capture",
                            "a capture covers the whole run without stopping it: omit --at, "
                            "--keep-running and the command");
    if (options->json && needs_session)
        return error_set_at(error, -EINVAL, "--json",
                            "this option runs no command: use --quiet to get only its output");
    if (options->json && options->capture && strcmp(options->capture, "-") == 0)
        return error_set_at(error, -EINVAL, "--json",
                            "the capture already goes to standard output: name a file for it");
    return 0;
}

int cli_debug(int argc, char **argv)
{
    struct debug_options options = {0};
    struct option_words words;
    struct error error = {0};
    int code = command_parse(&line, argc, argv, &options, &words, &error);
    if (code != 0)
        return command_stop(&line, code, &error);
    options.directory = words.operands[0];
    options.command = (struct experiment_words){words.rest, words.rest_count};
    if ((code = check_options(&options, &error)) < 0 || (code = signals_open(&error)) < 0)
        return command_stop(&line, code, &error);
    signals_catch(true);
    code = (options.export_to ? export_run : debug_run)(&options, code, &error);
    signals_catch(false);
    signals_close();
    signals_die();
    if (code < 0)
        return command_stop(&line, code, &error);
    return code ?: (int)terminal_end_output(VERDICT_PASS);
}
