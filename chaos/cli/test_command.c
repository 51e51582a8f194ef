/* This file reads the command line of `sever test`, which chaos/search/suite.c carries out. */
#include <errno.h>

#include "chaos/cli/commands.h"
#include "chaos/experiment/failure.h"
#include "chaos/search/children.h"
#include "chaos/search/suite.h"
#include "proxy/base/monotonic.h"

struct test_arguments {
    struct suite_options suite;
    bool simulated;
};

#define AT(member) OPTION_FIELD(struct test_arguments, member)
static const struct option_row test_options[] = {
    {"--sim", NULL, "simulate the experiments, and skip those that can't be simulated",
     option_read_flag, AT(simulated)},
    VIRTUAL_OPTION_ROWS(offsetof(struct test_arguments, suite.run.virtual)),
    {"--seeds", "N",
     "run each experiment with N consecutive seeds [1, or up to 30 until random faults cause an "
     "expected failure]",
     option_read_integer, AT(suite.seeds), .minimum = 1, .maximum = SUITE_SEEDS_MAX},
    {"--seed", "N", "begin with this seed instead of each file's", option_read_integer,
     AT(suite.run.seed), .given = offsetof(struct test_arguments, suite.run.has_seed)},
    {"--variations", "N",
     "if a replay of a failure passes, try N variations of it [40, or as its rate requires]",
     option_read_integer, AT(suite.run.variations),
     .given = offsetof(struct test_arguments, suite.run.has_variations),
     .maximum = FAILURE_VARIATIONS_MAX},
    {"--jobs", "N",
     "do N runs at a time; the default is one for every two cores, or with --sim or --virtual "
     "one for each core",
     option_read_integer, AT(suite.run.jobs), .minimum = 1, .maximum = CHILDREN_MAX},
    {"--timeout", "DURATION", "stop a run that takes longer than this (default: as in a search)",
     option_read_duration, AT(suite.run.timeout_ns), .minimum = 1},
    {"--set", "NAME=VALUE", "give a variable this value in every file that has it; may be repeated",
     option_read_list, AT(suite.run.overrides.assignments),
     .count = offsetof(struct test_arguments, suite.run.overrides.assignment_count)},
    {"--duration", "TIME", "run each workload for this long instead of its file's duration",
     option_read_duration, AT(suite.run.overrides.duration_ns), .minimum = 100 * NS_PER_MS,
     .maximum = 24 * 3600 * NS_PER_S},
    {"--no-skips", NULL, "treat a skipped experiment as an error", option_read_flag,
     AT(suite.forbids_skips)},
    {"--kubernetes", NULL, "also run the experiments that inject faults into a Kubernetes cluster",
     option_read_flag, AT(suite.allows_kubernetes)},
    {"--out", "DIR", "write the reports to this new or empty directory", option_read_nonempty,
     AT(suite.run.out)},
    {"--json", NULL, "print the results as one JSON object and nothing else", option_read_flag,
     AT(suite.run.json)},
    {"--quiet", NULL, "print only the results, without the progress", option_read_flag,
     AT(suite.run.quiet)},
    {"--verbose", NULL, "print every event and detail", option_read_flag, AT(suite.run.verbose)},
    {0}};

static const struct command_line test_line = {
    .usage = "usage: sever test PATH... [OPTION]... [-- ARGUMENT...]\n\n"
             "Runs every experiment in the files and directories, with every combination of its\n"
             "matrix. Prints one table, and writes one junit.xml and one index.html. Without\n"
             "--out, they go to a new directory, ./sever-results/test.\n",
    .example = "sever test examples/split-brain --no-skips",
    .options = {test_options},
    .notes = "An experiment with a known failure must show it. One whose `requires` fails is\n"
             "skipped. Each ARGUMENT is appended to every node's command.\n\n"
             "exit status: 0 pass, 1 fail, 2 cannot run or nothing ran, 3 unknown\n",
    .minimum = 1,
    .maximum = SIZE_MAX,
    .has_rest = true,
};

int cli_test(int argc, char **argv)
{
    struct test_arguments arguments = {0};
    struct option_words words;
    struct error error = {0};
    int code = command_parse(&test_line, argc, argv, &arguments, &words, &error);
    if (code == 0 && arguments.simulated && arguments.suite.run.virtual.is_requested)
        code = error_set_at(&error, -EINVAL, "--virtual",
                            "this option runs real programs, so it can't be combined with --sim");
    if (code != 0)
        return command_stop(&test_line, code, &error);
    struct suite_options options = arguments.suite;
    options.run.mode = arguments.simulated ? CLUSTER_MODE_SIMULATED : CLUSTER_MODE_REAL;
    if (options.run.virtual.is_requested)
        options.run.mode = CLUSTER_MODE_VIRTUAL;
    options.paths = words.operands;
    options.path_count = words.operand_count;
    options.run.extra = words.rest;
    options.run.extra_count = words.rest_count;
    return (int)suite_run(&options);
}
