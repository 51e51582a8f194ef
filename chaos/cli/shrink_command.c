/* The command line of `sever shrink`. chaos/search/shrink.c does the work. */
#include <stdio.h>
#include <string.h>

#include "chaos/cli/commands.h"
#include "chaos/report/print.h"
#include "chaos/report/summaries.h"
#include "chaos/search/children.h"
#include "chaos/search/shrink.h"
#include "chaos/terminal/signals.h"
#include "chaos/terminal/terminal.h"
#include "proxy/base/monotonic.h"

struct options {
    struct shrink_setup setup;
    bool json;
};

#define AT(member) OPTION_FIELD(struct options, member)
static const struct option_row rows[] = {
    {"--expect", "TEXT", "keep this expectation failing, instead of that of the earliest cause",
     option_read_nonempty, AT(setup.expectation)},
    {"--time", "DURATION", "end after this time (default 10m for real processes)",
     option_read_duration, AT(setup.time_ns), .minimum = NS_PER_S, .maximum = 86400 * NS_PER_S},
    {"--jobs", "N", "run N candidates at a time (default: as in a search)", option_read_integer,
     AT(setup.jobs), .minimum = 1, .maximum = CHILDREN_MAX},
    {"--json", NULL, "print the result as one JSON object and nothing else", option_read_flag,
     AT(json)},
    {"--quiet", NULL, "print only the result, without progress lines", option_read_flag,
     AT(setup.quiet)},
    {0}};

static const struct command_line line = {
    .usage = "usage: sever shrink RUN-DIR [OPTION]...\n\n"
             "Removes faults from a failed run, shortens it and reduces its load, as long as the\n"
             "same expectation fails in the same way. Writes the result to RUN-DIR/shrunk.yaml.\n"
             "Ctrl-C keeps the best result so far.\n",
    .example = "sever shrink sever-results/three-1 --time 5m",
    .options = {rows},
    .notes = "exit status: 0 shrunk, 2 error, 3 the failure did not occur again\n",
    .minimum = 1,
    .maximum = 1,
};

int cli_shrink(int argc, char **argv)
{
    struct options options = {0};
    struct option_words words;
    struct error error = {0};
    int code = command_parse(&line, argc, argv, &options, &words, &error);
    if (code != 0 || (code = signals_open(&error)) < 0)
        return command_stop(&line, code, &error);
    char *directory = words.operands[0];
    for (size_t end = strlen(directory); end > 1 && directory[end - 1] == '/';)
        directory[--end] = '\0';
    options.setup.directory = directory;
    options.setup.quiet |= options.json;
    json_t *summary = shrink_run(&options.setup);
    if (summary && !options.json)
        shrink_print(summary);
    else if (summary)
        report_print_json(summary);
    bool reproduced = json_is_true(json_object_get(summary, "reproduced"));
    if (reproduced && report_add_shrunk(directory, summary, &error) < 0)
        terminal_print_error(&error);
    enum verdict_outcome outcome = terminal_end_output(reproduced ? VERDICT_PASS
                                                       : summary  ? VERDICT_UNKNOWN
                                                                  : VERDICT_CANNOT_RUN);
    json_decref(summary);
    signals_close();
    signals_die();
    return (int)outcome;
}
