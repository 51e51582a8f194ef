/* Starts a cluster on localhost once. It may grow as in a wrap, but it works in a private view and
 * opens no port on the host, as in a run. */
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/cluster/local/activity.h"
#include "chaos/cluster/local/candidates.h"
#include "chaos/cluster/local/daemon_survey.h"
#include "chaos/cluster/local/data_survey.h"
#include "chaos/cluster/local/discovery.h"
#include "chaos/cluster/local/identification.h"
#include "chaos/cluster/local/launcher.h"
#include "chaos/cluster/local/procfile_nodes.h"
#include "chaos/cluster/local/recognition.h"
#include "chaos/cluster/traffic.h"
#include "chaos/experiment/times.h"
#include "chaos/process/reach.h"
#include "chaos/process/view_results.h"
#include "chaos/run/localhost.h"
#include "chaos/run/project.h"
#include "chaos/run/timeline.h"
#include "chaos/run/wrap.h"
#include "chaos/survey/internal.h"
#include "chaos/terminal/signals.h"
#include "proxy/base/monotonic.h"

/* A start is over once nothing new has happened for one of these times. */
#define QUIET_NS (1100 * NS_PER_MS)
#define COORDINATED_QUIET_NS (12 * NS_PER_S)
#define SETUP_NS (30 * NS_PER_S) /* A command that lasts longer is taken for a daemon. */
enum { PAUSE_MS = 150 };

/* Only a server's own command is known. */
static const char *find_command(const struct real_cluster *cluster, size_t node)
{
    const char *command = discovery_command(cluster, node);
    return *command ? command : procfile_nodes_find_command(cluster, node);
}

static void describe_node(const struct real_cluster *cluster, size_t node, struct node_facts *facts)
{
    struct text line = {0}, evidence = {0};
    discovery_describe_node(cluster, node, false, &line);
    const char *description = text_get(&line) + strlen(cluster_node_name(cluster, node));
    const char *no_clock = discovery_refuse_clock(cluster, node);
    if (!no_clock &&
        !cluster_reads_clock(cluster, node, &(struct experiment_programs){0}, &evidence))
        no_clock = text_get(&evidence);
    facts_set_text(facts->description, description + strspn(description, " "));
    facts_set_text(facts->cannot_restart, discovery_refuse_restart(cluster, node));
    facts->shares_process = discovery_shares_process(cluster, node);
    facts_set_text(facts->cannot_shift_clock, no_clock);
    text_free(&line);
    text_free(&evidence);
}

/* Without a script for each node, both kinds of restart are the same. The experiment then gets the
 * kind that would also test a script that the project adds later. */
static void choose_restarts(struct cluster_survey *survey, const struct real_cluster *cluster)
{
    struct experiment_localhost *own = survey->section->localhost;
    if (!own->launcher.count || own->restarts != RESTARTS_UNSTATED)
        return;
    bool can_repeat = false;
    char *script = discovery_find_script(cluster, &can_repeat);
    if (!script)
        own->restarts = RESTARTS_SCRIPT;
    else if (can_repeat)
        facts_set_text(survey->facts->skipped_script, script);
    free(script);
}

static bool has_commands(const struct cluster_survey *survey)
{
    return options_have_requests(survey->source->options);
}

[[nodiscard]]
static int find_stores(struct cluster_survey *survey, struct real_cluster *cluster,
                       struct error *error)
{
    struct recognition *found = &survey->choice.recognition;
    uint64_t limit_ns = has_commands(survey) ? TIMES_EFFECT_NS : TIMES_FIRST_SERVICE_NS;
    int code = 0;
    if (survey_looks_for_all(survey))
        code =
            identification_run(cluster, survey->source->options->store != NULL,
                               monotonic_now_ns() + survey->section->ready_within_ns, found, error);
    code = code ?: recognition_run(cluster, monotonic_now_ns() + limit_ns, found, error);
    if (code == 0 && survey_looks_for_all(survey))
        identification_find_agents(cluster, found);
    return code;
}

[[nodiscard]]
static int place_daemons(struct real_cluster *cluster, struct error *error)
{
    uint64_t deadline_ns = monotonic_now_ns() + SETUP_NS;
    while (monotonic_now_ns() < deadline_ns && daemon_survey_sees_setup(cluster)) {
        poll(NULL, 0, PAUSE_MS);
        if (signals_count())
            return error_set(error, -ECANCELED, "interrupted");
    }
    return daemon_survey(cluster, error);
}

[[nodiscard]]
static int examine(struct cluster_survey *survey, struct real_cluster *cluster, struct error *error)
{
    char **arguments[EXPERIMENT_NODES_MAX] = {0};
    int code = find_stores(survey, cluster, error);
    if (code == 0 && survey->options->rehearses)
        code = place_daemons(cluster, error);
    if (code < 0)
        return code;
    for (size_t i = 0; i < cluster_node_count(cluster); i++)
        arguments[i] = candidates_read_arguments(cluster, i);
    for (size_t i = 0; i < cluster_node_count(cluster); i++)
        facts_set_text(survey->commands[i], find_command(cluster, i));
    traffic_find_calls(cluster, survey->calls);
    survey_note_options(survey, arguments);
    for (size_t i = 0; i < cluster_node_count(cluster); i++)
        if (!node_set_has(survey->section->localhost->jobs, i))
            describe_node(cluster, i, &survey->facts->nodes[i]);
    survey->programs = candidates_list_programs(cluster);
    choose_restarts(survey, cluster);
    data_survey(cluster, !survey->options->is_for_guests, survey->facts);
    discovery_take_notices(cluster, &survey->choice.warnings);
    return 0;
}

/* Returns how long the cluster has to be quiet. Known stores need no time, because their handshakes
 * show when they have started. Several unknown servers beside etcd may be agents such as Patroni,
 * which start the real store in a later turn of their loop. */
static uint64_t choose_quiet_ns(const struct cluster_survey *survey,
                                const struct real_cluster *cluster)
{
    size_t unknown = 0;
    bool has_etcd = false;
    for (size_t i = 0; i < cluster_node_count(cluster); i++) {
        const char *system = recognition_find_candidate(cluster, i);
        has_etcd |= system && strcmp(system, "etcd") == 0;
        unknown += !system && survey->section->localhost->servers[i].port_count;
    }
    if (has_etcd && unknown > 1 && !has_commands(survey))
        return COORDINATED_QUIET_NS;
    return unknown ? QUIET_NS : 0;
}

/* Takes further servers and ports for as long as the cluster is starting. */
[[nodiscard]]
static int follow_start(const struct cluster_survey *survey, struct real_cluster *cluster,
                        uint64_t deadline_ns, struct error *error)
{
    struct activity *activity = activity_create(cluster);
    uint64_t opened_ns = 0;
    int code;
    activity_is_computing(activity); /* This begins the first period. */
    while ((code = discovery_settle(cluster, deadline_ns, &opened_ns, error)) == 0) {
        uint64_t quiet_ns = choose_quiet_ns(survey, cluster), now_ns = monotonic_now_ns();
        if (!quiet_ns || now_ns >= deadline_ns || survey->options->needs_no_requests)
            break;
        /* A server may compute in silence, as a JVM does while it loads its classes. */
        bool is_computing =
            activity_is_computing(activity) && now_ns < opened_ns + TIMES_SILENCE_NS;
        if (!activity_is_starting(activity, quiet_ns) && !is_computing &&
            now_ns >= opened_ns + quiet_ns)
            break;
        poll(NULL, 0, PAUSE_MS);
        code = signals_count() ? error_set(error, -ECANCELED, "interrupted")
                               : cluster_check_alive(cluster, error);
        if (code < 0)
            break;
    }
    activity_destroy(activity);
    return code;
}

[[nodiscard]]
static int start(struct cluster_survey *survey, const struct run *run, struct error *error)
{
    uint64_t began_ns = monotonic_now_ns();
    uint64_t deadline_ns =
        began_ns + (survey->options->limit_ns ?: survey->section->ready_within_ns);
    int64_t wall_ns = wall_now_ns();
    int code = cluster_start_nodes(run->cluster, deadline_ns, error)
                   ?: follow_start(survey, run->cluster, deadline_ns, error);
    if (code < 0)
        run_save_server_logs(run, wall_ns, error);
    return code;
}

/* Without a list of nodes, the options describe a single one, which stands for any number. */
static bool has_unknown_nodes(const struct cluster_options *options)
{
    bool lists_nodes = options->node_count || options->data_count || options->nodes;
    return options->localhost && !options->procfile && !lists_nodes;
}

/* An interrupted survey has no facts that could carry the warning. */
static void stop_workers(struct real_cluster *cluster)
{
    struct text warning = {0};
    launcher_stop_workers(cluster, &warning);
    if (warning.length)
        fprintf(stderr, "warning: %s", text_get(&warning));
    text_free(&warning);
}

int survey_localhost(struct cluster_survey *survey, struct error *error)
{
    struct run_context *context = survey->source->run;
    struct run_wrap *hooks = context->options.wrap;
    struct run run = {.context = context, .file_directory = survey->directory};
    struct cluster_setup setup = {.experiment = &context->experiment,
                                  .discovered = &context->experiment,
                                  .may_grow = true,
                                  .directory = context->absolute,
                                  .directory_fd = context->directory_fd,
                                  .file_directory = survey->directory,
                                  .extra_arguments = context->options.extra,
                                  .extra_count = context->options.extra_count,
                                  .abort_fd = signals_open(error),
                                  .is_unattended = true};
    if (setup.abort_fd < 0)
        return setup.abort_fd;
    signals_catch(true);
    if (has_unknown_nodes(survey->source->options))
        survey->section->node_count = 0;
    survey->section->has_disks = false;
    run_wrap_adapt(context, 1);
    context->options.wrap = NULL; /* A wrap would stay in the real project. */
    char *repository = project_find_repository(survey->directory);
    setup.repository = repository;
    int code = run_enter_guarded_project(&run, false, error)
                   ?: cluster_create(&setup, &run.cluster, error);
    if (code == 0) {
        code = start(survey, &run, error) ?: examine(survey, run.cluster, error);
        code = reach_explain(code, error);
        reach_append_warnings(&survey->choice.warnings);
        if (signals_count())
            stop_workers(run.cluster);
        cluster_end_nodes(run.cluster);
        cluster_destroy(run.cluster);
    }
    view_results_show_real_paths(code < 0 ? error : NULL, &survey->choice.warnings);
    context->options.wrap = hooks;
    run_wrap_restore(context);
    free(repository);
    return code;
}
