/* The command lines of `sever run` and `sever sim`. chaos/run carries them out. */
#include <errno.h>
#include <string.h>

#include "chaos/cli/commands.h"
#include "chaos/cli/pasted_input.h"
#include "chaos/experiment/failure.h"
#include "chaos/run/run.h"
#include "chaos/search/children.h"
#include "chaos/search/search.h"
#include "chaos/search/single.h"
#include "proxy/base/monotonic.h"

[[nodiscard]]
static int read_network(const struct option_value *value)
{
    return experiment_parse_network(value->text, value->field, value->error);
}

static int read_no_shrink(const struct option_value *value)
{
    *(bool *)value->field = false;
    return 0;
}

#define AT(member) OPTION_FIELD(struct run_options, member)
#define GIVEN(member) .given = offsetof(struct run_options, member)
static const struct option_row common_options[] = {
    {"--seed", "N", "use this seed for all random choices instead of the file's",
     option_read_integer, AT(seed), GIVEN(has_seed)},
    {"--set", "NAME=VALUE", "give a variable of 'vars' or 'matrix' this value; may be repeated",
     option_read_list, AT(overrides.assignments),
     .count = offsetof(struct run_options, overrides.assignment_count)},
    {"--duration", "TIME", "run the workload for this long instead of the file's duration",
     option_read_duration, AT(overrides.duration_ns), .minimum = 100 * NS_PER_MS,
     .maximum = 24 * 3600 * NS_PER_S},
    {"--out", "DIR", "write the report, history and logs to this new or empty directory",
     option_read_nonempty, AT(out)},
    {"--json", NULL, "print the verdict as one JSON object and nothing else", option_read_flag,
     AT(json)},
    {"--quiet", NULL, "print only the verdict, without the event log", option_read_flag, AT(quiet)},
    {"--verbose", NULL, "print every event and detail", option_read_flag, AT(verbose)},
    {"--search", "N", "try N consecutive seeds and report the lowest one that fails",
     option_read_integer, AT(search), .minimum = 1, .maximum = 1000000000},
    {"--time", "DURATION", "search until a seed fails or this time has passed, such as 30m",
     option_read_duration, AT(time_ns), .minimum = 1},
    {"--jobs", "N", "run N seeds of a search at a time", option_read_integer, AT(jobs),
     .minimum = 1, .maximum = CHILDREN_MAX},
    {"--keep-going", NULL, "continue a search after a failure, to collect all causes",
     option_read_flag, AT(keep_going)},
    {"--timeout", "DURATION", "stop a seed of a search that takes longer than this",
     option_read_duration, AT(timeout_ns), .minimum = 1},
    {0}};
static const struct option_row run_options[] = {
    {"--network", "TYPE",
     "override the file's network: routes (proxies between loopback addresses) or lab (a network "
     "namespace for each node)",
     read_network, AT(network), GIVEN(has_network)},
    {"--hold", NULL, "after a failure, keep the cluster running until you press Enter or Ctrl-C",
     option_read_flag, AT(hold)},
    {"--page", "PORT", "show the run live in a read-only web UI on 127.0.0.1:PORT",
     option_read_integer, AT(page_port), .minimum = 1, .maximum = UINT16_MAX},
    {"--variations", "N",
     "if a replay of a failure passes, try N variations of it [40, or as its rate requires]",
     option_read_integer, AT(variations), GIVEN(has_variations), .maximum = FAILURE_VARIATIONS_MAX},
    VIRTUAL_OPTION_ROWS(offsetof(struct run_options, virtual)),
    {0}};
static const struct option_row sim_options[] = {{"--no-shrink", NULL,
                                                 "do not shrink the failure that a search finds",
                                                 read_no_shrink, AT(shrinks)},
                                                {0}};
static const char notes[] = "Each ARGUMENT is appended to every node's command.\n\n"
                            "exit status: 0 pass, 1 fail, 2 cannot run, 3 unknown\n";

static const struct command_line run_line = {
    .usage =
        "usage: sever run FILE [OPTION]... [-- ARGUMENT...]\n\n"
        "Starts the cluster that FILE describes, or adopts one that runs in containers. Then runs\n"
        "the workload, injects the faults of the timeline, and checks the expectations. Without\n"
        "--out, the results go to a new directory, ./sever-results/NAME-SEED.\n",
    .example = "sever run examples/split-brain/three.yaml --seed 7",
    .options = {run_options, common_options},
    .notes = notes,
    .maximum = 1,
    .has_rest = true,
};

static const struct command_line sim_line = {
    .usage = "usage: sever sim FILE [OPTION]... [-- ARGUMENT...]\n\n"
             "Runs the experiment in a deterministic simulation, much faster than `sever run`.\n"
             "The nodes, the network, the clients and time are simulated, so the same seed\n"
             "always reproduces the same run. Only raftkv and apkv can be simulated. Without\n"
             "--out, only a search that finds a failure writes files, which include shrunk.yaml.\n",
    .example = "sever sim examples/split-brain/three.yaml --search 100",
    .options = {common_options, sim_options},
    .notes = notes,
    .maximum = 1,
    .has_rest = true,
};

static const struct command_line *const lines[] = {[CLUSTER_MODE_REAL] = &run_line,
                                                   [CLUSTER_MODE_SIMULATED] = &sim_line};

int cli_run_parse_options(int argc, char **argv, struct run_options *options, struct error *error)
{
    struct option_words words;
    *options = (struct run_options){.mode = strcmp(argv[0], "sim") == 0 ? CLUSTER_MODE_SIMULATED
                                                                        : CLUSTER_MODE_REAL,
                                    .shrinks = true};
    int code = command_parse(lines[options->mode], argc, argv, options, &words, error);
    if (code != 0)
        return code;
    if (words.operand_count == 0)
        return error_set(error, -EINVAL, "the experiment file is missing: write sever %s FILE",
                         argv[0]);
    if (options->variations && (options->has_seed || options->hold || run_is_search(options)))
        return error_set_at(
            error, -EINVAL, "--variations",
            "there are no variations with --seed, --hold or a search: omit one of these options");
    if (((options->jobs && !options->variations) || options->keep_going || options->timeout_ns) &&
        !run_is_search(options))
        return error_set_at(error, -EINVAL,
                            options->jobs         ? "--jobs"
                            : options->keep_going ? "--keep-going"
                                                  : "--timeout",
                            "this option needs a search: add --search N or --time DURATION");
    if (options->hold && run_is_search(options))
        return error_set_at(error, -EINVAL, "--hold",
                            "a search can't hold a cluster: search first, and then run the seed "
                            "that fails with --seed N --hold");
    if (options->page_port && run_is_search(options))
        return error_set_at(error, -EINVAL, "--page",
                            "the page shows a single run: search first, and then watch a seed with "
                            "--seed N --page PORT");
    if (options->virtual.is_requested)
        options->mode = CLUSTER_MODE_VIRTUAL;
    options->file = words.operands[0];
    options->extra = words.rest;
    options->extra_count = words.rest_count;
    return 0;
}

int cli_run(int argc, char **argv)
{
    struct run_options options;
    struct error error = {0};
    int code = cli_run_parse_options(argc, argv, &options, &error);
    if (code != 0)
        return command_stop(lines[options.mode], code, &error);
    pasted_warn_of_file(options.file);
    return (int)(run_is_search(&options) ? search_run(&options) : single_run(&options));
}
