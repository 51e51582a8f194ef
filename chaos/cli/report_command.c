/* `sever report` merges searches, or rebuilds HTML reports. */
#include <stdio.h>
#include <unistd.h>

#include "chaos/cli/commands.h"
#include "chaos/report/report.h"
#include "chaos/run/directory.h"
#include "chaos/search/merge.h"
#include "chaos/search/seed_log.h"
#include "chaos/terminal/terminal.h"
#include "proxy/base/safe_path.h"

#define AT(member) OPTION_FIELD(struct merge_options, member)
static const struct option_row report_options[] = {
    {"--parts", "N", "expect this many parts; without it, the verdict is at best unknown",
     option_read_integer, AT(parts), .minimum = 1},
    {"--out", "DIR",
     "write index.html and junit.xml to this new or empty directory [./sever-results/merged]",
     option_read_nonempty, AT(run.out)},
    {"--json", NULL, "print the verdict as one JSON object and nothing else", option_read_flag,
     AT(run.json)},
    {"--verbose", NULL, "print every event and detail", option_read_flag, AT(run.verbose)},
    {0}};

static const struct command_line report_line = {
    .usage = "usage: sever report DIR... [OPTION]...\n\n"
             "Merges the parts of a search that --seed has divided into one verdict. Each DIR\n"
             "is the --out directory of one part. Given only runs or simulated searches, and\n"
             "no option, it rebuilds each report.html from the journal, history and logs.\n",
    .example = "sever report parts/* --parts 2 --out merged",
    .options = {report_options},
    .notes = "exit status: 0 pass or rebuilt, 1 fail, 2 cannot run, 3 unknown\n",
    .minimum = 1,
    .maximum = SIZE_MAX,
};

[[nodiscard]]
static int rebuild_report(const char *path, struct error *error)
{
    int fd = safe_path_find_directory(path, error);
    if (fd < 0)
        return fd;
    int code = report_rebuild_html(fd, path, error);
    close(fd);
    return code;
}

/* A simulated search that has finished is also a run, whose report is rebuilt by default. */
static bool are_parts(const struct option_words *words, size_t *searches)
{
    bool has_plain_run = false, has_other = false;
    for (size_t i = 0; i < words->operand_count; i++) {
        bool is_search = directory_holds(words->operands[i], SEED_LOG_FILE);
        bool is_run = directory_holds(words->operands[i], "journal.json");
        *searches += is_search;
        has_plain_run |= is_run && !is_search;
        has_other |= !is_run;
    }
    return *searches && has_other && !has_plain_run;
}

int cli_report(int argc, char **argv)
{
    enum verdict_outcome outcome = VERDICT_PASS;
    struct merge_options options = {0};
    struct option_words runs;
    struct error error = {0};
    int code = command_parse(&report_line, argc, argv, &options, &runs, &error);
    if (code != 0)
        return command_stop(&report_line, code, &error);
    if (options.parts || options.run.out || options.run.json || options.run.verbose)
        return (int)merge_run(&options, runs.operands, runs.operand_count);
    size_t searches = 0;
    bool merges = are_parts(&runs, &searches);
    for (size_t i = 0; i < runs.operand_count; i++) {
        if (merges && !directory_holds(runs.operands[i], "journal.json"))
            continue;
        if (rebuild_report(runs.operands[i], &error) < 0) {
            terminal_print_error(&error);
            outcome = VERDICT_CANNOT_RUN;
        } else {
            terminal_print_line(stdout, "%s/report.html", runs.operands[i]);
        }
    }
    if (merges)
        outcome = merge_run(&options, runs.operands, runs.operand_count);
    else if (searches)
        terminal_print_line(stderr, "sever: this is no verdict; to merge searches, add --parts N");
    return (int)terminal_end_output(outcome);
}
