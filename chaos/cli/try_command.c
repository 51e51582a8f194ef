/* Reads the command line of `sever try`, and surveys the cluster. chaos/try does the rest. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "chaos/cli/localhost_options.h"
#include "chaos/cli/request_options.h"
#include "chaos/draft/background.h"
#include "chaos/run/directory.h"
#include "chaos/survey/survey.h"
#include "chaos/terminal/signals.h"
#include "chaos/try/try.h"
#include "proxy/base/json_text.h"
#include "proxy/base/kernel.h"
#include "proxy/base/monotonic.h"

struct try_arguments {
    struct cluster_options
        cluster; /* It comes first, because wrap_shared_options points into it. */
    struct try_options trial;
    const char *out;
    const char *groups[EXPERIMENT_NODES_MAX];
    size_t group_count;
    uint64_t request_timeout_ns, settle_ns;
};

#define AT(member) OPTION_FIELD(struct try_arguments, member)
#define LIST(member, counter)                                                                      \
    option_read_list, AT(member), .count = offsetof(struct try_arguments, counter)
static const struct option_row try_options[] = {
    STORE_OPTION_ROW,
    SET_OPTION_ROW,
    {"--group", "NAME=NODES",
     "Correct the map: exactly these nodes, such as web=n1,n2, are replicas or shards of one "
     "service. Can be repeated.",
     LIST(groups, group_count)},
    {"--save", "DIR", "Keep the faults as tests in this directory.", option_read_nonempty,
     AT(trial.save)},
    {"--time", "TIME",
     "After the table, search with random faults until this time is over or there is a new "
     "finding. Shrinking that finding has its own limit of 5 to 10 minutes.",
     option_read_duration, AT(trial.search_ns), .minimum = NS_PER_S},
    VIRTUAL_OPTION_ROWS(offsetof(struct try_arguments, trial.virtual)),
    {"--consensus", NULL,
     "Claim what Raft promises. Stale reads, a leader that lacks a write, replicas that disagree "
     "and a majority that never serves then fail too.",
     option_read_flag, AT(trial.claims_consensus)},
    {"--non-voting", "NODE",
     "This node does not count for a majority, as an observer or a learner does not. Can be "
     "repeated.",
     LIST(cluster.non_voters, cluster.non_voter_count)},
    {"--for", "TIME",
     "The length of each partition, and of each pause or kill that --only selects. Other pauses "
     "and "
     "kills wait this long for a failover. By default, a fault lasts until the cluster has "
     "reacted, "
     "up to 90s.",
     option_read_duration, AT(trial.partition_ns), .minimum = NS_PER_S, .maximum = 600 * NS_PER_S},
    {"--request-timeout", "TIME",
     "The time limit of each write, read and check. By default, it follows from the measured "
     "latency, and is at least 2s.",
     option_read_duration, AT(request_timeout_ns), .minimum = NS_PER_MS, .maximum = 600 * NS_PER_S},
    {"--settle", "TIME",
     "How long wrong data gets to become right before it is a finding (default: 30s, 2m for "
     "background work and caches, or 6m for an unrecognized queue).",
     option_read_duration, AT(settle_ns), .minimum = AUDIT_SETTLE_MIN_NS,
     .maximum = AUDIT_LONGEST_NS},
    {"--only", "FAULT",
     "Play only the rows that begin with these words, such as isolate, or a fault for any node, "
     "such as 'kill n1'. Can be repeated.",
     LIST(trial.only, trial.only_count)},
    {"--spare", "NODE",
     "Never kill, pause or power off this node or group, such as a mock. Its links still get "
     "faults. Can be repeated.",
     LIST(trial.spared, trial.spared_count)},
    {"--jobs", "N",
     "Run up to N clusters at once, also for the rows of --only. By default, Sever measures how "
     "many fit.",
     option_read_integer, AT(trial.jobs), .minimum = 1, .maximum = POOL_CLUSTERS_MAX},
    {.name = "--localhost"}, /* A launcher implies it, but users of wrap will type it. */
    {"--out", "DIR",
     "A new or empty directory for the reports. The default is a new directory, "
     "./sever-results/try.",
     option_read_nonempty, AT(out)},
    {"--json", NULL, "Print only one JSON object. Progress goes to standard error.",
     option_read_flag, AT(trial.json)},
    {0}};

static struct option_row check_rows[CHECK_OPTIONS_MAX + 1];

[[nodiscard]]
static int read_presence(const struct option_value *value)
{
    *(const char **)value->field = "";
    return 0;
}

static void list_check_options(void)
{
    const struct check_option *option;
    for (size_t i = 0; (option = check_option_at(i)); i++) {
        check_rows[i] = (struct option_row){option->name, option->value, option->help,
                                            option->value ? option_read_nonempty : read_presence,
                                            AT(cluster.checks.values[0])};
        check_rows[i].offset += i * check_rows[i].size;
    }
}

static const struct command_line try_line = {
    .usage = "usage: sever try [OPTION]... -- LAUNCHER...\n"
             "       sever try [OPTION]... FILE\n\n"
             "Starts your cluster, cuts its cables, kills its nodes, and prints what it did.\n"
             "LAUNCHER is the command that starts the servers. FILE is a Procfile, a Compose\n"
             "file or an experiment. Your files stay as they were.\n\n"
             "Examples:\n"
             "  sever try Procfile\n"
             "  sever try --write 'curl -d {value} localhost:{port}/kv/{key}' \\\n"
             "            --read 'curl localhost:{port}/kv/{key}' -- ./start.sh\n"
             "  sever try --check 'curl -f localhost:5000/orders' Procfile\n",
    .options = {wrap_shared_options, check_rows, try_options},
    .notes = "Well-known stores, such as etcd, Galera, Patroni and RabbitMQ, need no commands.\n"
             "For locks, ids, counters and balances, see 'sever help questions'.\n\n"
             "exit status: 0 pass, 1 a finding such as a lost write or a crash, 2 cannot run,\n"
             "3 unknown\n",
    .maximum = 1,
    .has_rest = true,
    .rest_name = "the launcher",
};

[[nodiscard]]
static int check_virtual(const struct try_arguments *arguments, struct error *error)
{
    const struct cluster_options *cluster = &arguments->cluster;
    bool reaches_out = cluster->allowed_count || cluster->allows_real_data;
    if (arguments->trial.virtual.is_requested && reaches_out)
        return error_set_at(error, -EINVAL,
                            cluster->allowed_count ? "--allow" : "--allow-real-data",
                            "a cluster in virtual time can neither reach other servers nor change "
                            "real data: omit this option or --virtual");
    return try_check_virtual(&arguments->trial.virtual, error);
}

[[nodiscard]]
static int parse(int argc, char **argv, struct try_arguments *arguments, struct error *error)
{
    struct cluster_options *cluster = &arguments->cluster;
    struct option_words words;
    int code = command_parse(&try_line, argc, argv, arguments, &words, error);
    if (code != 0)
        return code;
    if (!words.operand_count && !words.rest_count)
        return COMMAND_USAGE;
    cluster->file = words.operand_count ? words.operands[0] : NULL;
    cluster->command = words.rest;
    cluster->command_count = words.rest_count;
    cluster->localhost = !cluster->file;
    code = localhost_check_options(cluster, error) ?: request_options_check(cluster, error);
    code = code ?: wrap_accept_allowed(cluster, error) ?: check_virtual(arguments, error);
    if (code < 0 || !cluster->file)
        return code;
    if (access(cluster->file, F_OK) < 0)
        return error_set_at(error, -errno, cluster->file,
                            "%s; if this is a command, write -- before it", strerror(errno));
    if (!options_name_experiment(cluster->file))
        return error_set(error, -EINVAL,
                         "-- goes before the launcher: write sever try [OPTIONS] -- %.200s",
                         cluster->file);
    if (cluster->once || cluster->nodes)
        return error_set(error, -EINVAL, "--once and --nodes need a launcher or a Procfile");
    return 0;
}

static void show_progress(void *context, const char *what)
{
    try_show_progress(context, what);
}

[[nodiscard]]
static int survey(struct try_arguments *arguments, struct trial *trial, struct error *error)
{
    struct survey_options options = {0};
    struct text directory = {0};
    text_append(&directory, "%s/survey", trial->directory);
    options.cluster = &arguments->cluster;
    options.directory = text_get(&directory);
    options.show_progress = show_progress;
    options.context = trial;
    options.is_for_guests = trial->options.virtual.is_requested;
    options.rehearses = options.knows_all_systems = true;
    options.claims_consensus = trial->options.claims_consensus;
    options.timeout_ns = arguments->request_timeout_ns;
    options.closes_lab = true;
    options.groups = arguments->groups;
    options.group_count = arguments->group_count;
    int code = survey_run(&options, &trial->facts, error);
    text_free(&directory);
    const json_t *warnings = trial->facts.warnings;
    for (size_t i = 0; i < json_array_size(warnings); i++)
        json_object_set_new(trial->warnings, json_text(json_array_get(warnings, i)), json_true());
    if (code == 0)
        background_choose(&trial->facts, false);
    if (code == 0 && arguments->settle_ns) /* Otherwise the experiment or a default decides. */
        facts_set_settle(&trial->facts, arguments->settle_ns);
    if (code == 0 && options.is_for_guests) /* A guest keeps all changes in its memory. */
        return try_use_virtual_time(trial, error);
    if (code == 0 && trial->options.claims_consensus &&
        !checks_find_load(&trial->facts)->allows_consensus)
        return error_set_at(error, -EINVAL, "--consensus",
                            "Sever has no writes to check in this cluster: give --write and --read "
                            "instead of --check, or remove this option");
    const char *outside = trial->facts.outside;
    bool is_open = json_is_string(facts_find_key(&trial->facts, "cluster", "allow"));
    if (code == 0 && *outside && !is_open)
        return error_set(error, -EPERM,
                         "a server keeps data in %s, which may belong to a real service, so Sever "
                         "has sent no write and injected no fault: move the data into the project, "
                         "or add --allow-real-data",
                         outside);
    return code;
}

/* The directory for the tests comes first, so that a mistake does not cost a whole try. */
[[nodiscard]]
static int make_directories(const char *out, struct trial *trial, struct error *error)
{
    if (trial->options.save) {
        trial->save_fd = try_open_tests(trial->options.save, error);
        if (trial->save_fd < 0)
            return trial->save_fd;
    }
    trial->directory_fd = directory_make(out, "try", &trial->directory, &trial->absolute, error);
    return trial->directory_fd < 0 ? trial->directory_fd : 0;
}

[[nodiscard]]
static int perform(struct try_arguments *arguments, struct trial *trial, struct error *error)
{
    int code = signals_open(error);
    if (code < 0)
        return code;
    signals_catch(true);
    code = make_directories(arguments->out, trial, error) ?: survey(arguments, trial, error);
    code = code ?: try_plan(trial, error);
    if (code < 0)
        return code;
    try_run(trial);
    if (trial->options.search_ns && !trial->error.length)
        try_search(trial);
    bool has_rows = !trial->error.length || trial->is_interrupted;
    return trial->options.save && has_rows ? try_save(trial, error) : 0;
}

static void append_command(int argc, char **argv, struct text *out)
{
    text_append(out, "sever try");
    for (int i = 1; i < argc; i++) {
        text_append(out, " ");
        report_append_shell_word(out, argv[i]);
    }
}

int cli_try(int argc, char **argv)
{
    struct try_arguments arguments = {0};
    struct error error = {0};
    struct text command = {0};
    list_check_options();
    append_command(argc, argv, &command); /* Parsing rearranges the arguments. */
    int code = parse(argc, argv, &arguments, &error);
    if (code != 0) {
        text_free(&command);
        return command_stop(&try_line, code, &error);
    }
    struct trial trial = {.command = command,
                          .options = arguments.trial,
                          .directory_fd = -1,
                          .save_fd = -1,
                          .warnings = json_object(),
                          .began_ns = monotonic_now_ns(),
                          .progress.output_ns = monotonic_now_ns()};
    if (perform(&arguments, &trial, &error) < 0)
        try_set_error(&trial, &error);
    enum verdict_outcome outcome = try_conclude(&trial);
    kernel_close(&trial.directory_fd);
    kernel_close(&trial.save_fd);
    try_free(&trial);
    signals_catch(false);
    signals_die();
    return (int)outcome;
}
