#include "chaos/run/start.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "chaos/cluster/exit_watch.h"
#include "chaos/cluster/local/discovery.h"
#include "chaos/cluster/local/formation.h"
#include "chaos/cluster/local/identification.h"
#include "chaos/cluster/local/image_warnings.h"
#include "chaos/cluster/local/server_login.h"
#include "chaos/cluster/published.h"
#include "chaos/cluster/recorded_probe.h"
#include "chaos/cluster/services.h"
#include "chaos/driver/direct.h"
#include "chaos/driver/external/programs.h"
#include "chaos/experiment/defaults.h"
#include "chaos/experiment/probes.h"
#include "chaos/experiment/type.h"
#include "chaos/nemesis/startup.h"
#include "chaos/process/reach.h"
#include "chaos/run/calibration.h"
#include "chaos/run/default_system.h"
#include "chaos/run/directory.h"
#include "chaos/run/key_prefix.h"
#include "chaos/run/localhost.h"
#include "chaos/run/project.h"
#include "chaos/run/timeline.h"
#include "chaos/run/wrap.h"
#include "chaos/terminal/signals.h"
#include "chaos/verdict/judge.h"
#include "chaos/virtual/layout.h"
#include "chaos/virtual/stalls.h"
#include "proxy/base/monotonic.h"

#define READY_INTERVAL_NS (2 * NS_PER_S)

/* Prints the reason for a wait, without the log tail, whenever it changes and every 30 seconds. */
static void print_waiting(void *argument, const struct error *error)
{
    struct run *run = argument;
    struct error brief = error_without_details(error);
    const char *reason = brief.message;
    uint64_t now_ns = monotonic_now_ns();
    bool same = strcmp(reason, run->waiting) == 0;
    if (*reason)
        watch_note_activity(run->context->options.watch, "%s", reason);
    if (run->is_recovering && *reason && !same) { /* The user has pressed Ctrl-C in a wrap. */
        event_log_print(&run->context->event_log, now_ns, EVENT_LOG_PLAIN,
                        "waiting: %s; press Ctrl-C again to skip the final checks", reason);
        memcpy(run->waiting, reason, strlen(reason) + 1);
        run->waiting_ns = now_ns;
        return;
    }
    if (run->reminder_ns && now_ns >= run->reminder_ns) { /* A log file gets this line too. */
        event_log_print(&run->context->event_log, now_ns, EVENT_LOG_PLAIN, "still waiting: %s",
                        reason);
        run->reminder_ns = now_ns + RUN_REMINDER_INTERVAL_NS;
        run->waiting_ns = now_ns;
        return;
    }
    if (!*reason || (same && now_ns - run->waiting_ns < RUN_REMINDER_INTERVAL_NS))
        return;
    event_log_print(&run->context->event_log, now_ns, EVENT_LOG_PROGRESS, "%swaiting: %s",
                    same ? "still " : "", reason);
    memcpy(run->waiting, reason, strlen(reason) + 1);
    run->waiting_ns = now_ns;
}

/* With `needs_leader`, this also waits for a leader if the nodes report their roles. */
[[nodiscard]]
static int wait_until_ready(struct run *run, bool needs_leader, uint64_t deadline_ns,
                            struct error *error)
{
    uint64_t began_ns = monotonic_now_ns();
    for (unsigned round = 1;; round++) {
        uint64_t until_ns = monotonic_now_ns() + READY_INTERVAL_NS;
        bool last = until_ns >= deadline_ns;
        int code =
            cluster_wait_ready(run->cluster, needs_leader, last ? deadline_ns : until_ns, error);
        run->driver_setup.sentinels = cluster_sentinels(run->cluster);
        if (code == 0 || code == -ETIMEDOUT) {
            int refusal = default_system_check(&run->context->experiment, run->cluster, code == 0,
                                               monotonic_now_ns() - began_ns, error);
            if (refusal != 0)
                code = refusal;
        }
        if (code != -ETIMEDOUT || last)
            return code;
        print_waiting(run, error);
        if (round == 2) /* This line stays on a terminal, and quotes the node's log. */
            event_log_print(&run->context->event_log, monotonic_now_ns(), EVENT_LOG_PLAIN,
                            "still waiting: %s", error->message);
    }
}

static void print_progress(void *argument, const char *what, double seconds)
{
    struct run *run = argument;
    event_log_print(&run->context->event_log, monotonic_now_ns(), EVENT_LOG_PROGRESS,
                    "%s for %.0f s", what, seconds);
}

static void print_notice(void *argument, const char *line)
{
    struct run *run = argument;
    event_log_print(&run->context->event_log, monotonic_now_ns(), EVENT_LOG_PLAIN, "%s", line);
}

[[nodiscard]]
static int check_nodes(void *argument, struct error *error)
{
    const struct run *run = argument;
    return cluster_check_alive(run->cluster, error);
}

[[nodiscard]]
static int go_to_client(const void *argument, unsigned client, struct error *error)
{
    return cluster_go_to_client(argument, client, error);
}

[[nodiscard]]
static int go_to_node(const void *argument, size_t node, struct error *error)
{
    return cluster_go_to_node(argument, node, error);
}

static const struct address *locate(const void *argument, size_t node)
{
    return cluster_private_address(argument, node);
}

[[nodiscard]]
static int on_adoption(void *argument, const struct experiment_adoption *adoption,
                       struct error *error)
{
    struct run *run = argument;
    return run_context_adopt(run->context, adoption, error);
}

static void fill_workload_setup(struct run *run)
{
    const struct experiment *experiment = &run->context->experiment;
    const struct cluster_type *type = cluster_type_of(experiment->cluster.network);
    run->driver_setup = (struct driver_setup){
        .system = experiment->cluster.system,
        .workload = &experiment->workload,
        .leader_line = experiment->cluster.leader_line,
        .seed = experiment->seed,
        .nodes = (const char (*)[RULESET_NAME_MAX])experiment->cluster.nodes,
        .node_count = experiment->cluster.node_count,
        .cluster = &experiment->cluster,
        .unqueried = experiment->cluster.unqueried,
        .targets = cluster_public_addresses(run->cluster),
        .sources = cluster_client_addresses(run->cluster),
        .direct = run->direct,
        .go_to_client = go_to_client,
        .go_to_node = go_to_node,
        .locate = type->adopts_nodes || !type->address_refusal ? locate : NULL,
        .prefix = experiment->cluster.prefix,
        .context = run->cluster,
        .programs = cluster_programs(run->cluster),
        .on_waiting = print_waiting,
        .check_nodes = check_nodes,
        .waiting_context = run,
        .abort_fd = run->context->abort_fd,
        .start_within_ns = experiment->cluster.ready_within_ns,
    };
    for (size_t i = 0; i < experiment->cluster.node_count; i++) {
        run->direct[i] = *cluster_private_address(run->cluster, i);
        run->driver_setup.sentinel_ports[i] = cluster_sentinel_port(run->cluster, i);
    }
}

[[nodiscard]]
static int prepare_data(struct run *run, uint64_t deadline_ns, struct error *error)
{
    if (run->context->experiment.cluster.client.calibrates)
        return run_calibrate_client(run, error);
    struct experiment *experiment = &run->context->experiment;
    if (experiment->cluster.client.is_queue)
        experiment_note_queue(experiment);
    struct exit_watch watch;
    exit_watch_open(run->cluster, &watch);
    int code = direct_prepare(&run->driver_setup, deadline_ns,
                              watch.fd >= 0 ? watch.fd : run->context->abort_fd, error);
    exit_watch_close(&watch);
    return code == -ECANCELED && !signals_count() ? check_nodes(run, error) ?: code : code;
}

/* The data of a wrap on localhost may have the keys of an earlier session. */
[[nodiscard]]
static int prepare_unused_keys(struct run *run, uint64_t deadline_ns, struct error *error)
{
    const struct experiment *experiment = &run->context->experiment;
    bool keeps_data = run->context->options.wrap && experiment->cluster.localhost;
    uint32_t offset = keeps_data ? key_prefix_as_offset(experiment) : 0;
    int code = prepare_data(run, deadline_ns, error);
    if (code != -EEXIST || !offset)
        return code;
    programs_set_key_offset(run->driver_setup.programs, offset);
    event_log_print(&run->context->event_log, monotonic_now_ns(), EVENT_LOG_PLAIN,
                    "the first keys are in use, so this session's keys begin at %u", offset + 1);
    return prepare_data(run, deadline_ns, error);
}

[[nodiscard]]
static int add_ports_probe(struct run *run, struct error *error)
{
    node_set nodes = 0;
    uint64_t timeout_ns = 0;
    if (!experiment_wants_ports_probe(&run->context->experiment))
        return 0;
    int code = published_discover(run->cluster, &nodes, &timeout_ns, error);
    if (code == 0 && nodes)
        experiment_add_ports_probe(&run->context->experiment, nodes, timeout_ns);
    return code;
}

/* A guest asks nothing, so that a recorded history still repeats. */
[[nodiscard]]
static int await_replication(struct run *run, uint64_t deadline_ns, struct error *error)
{
    const struct experiment *experiment = &run->context->experiment;
    bool is_stack = experiment->cluster.is_stack;
    if (!(is_stack || experiment->cluster.localhost) || experiment->startup_ns ||
        cluster_mode_of(run->context->options.mode)->runs_in_guest)
        return 0;
    struct text *warnings = &run->context->report.verdicts.warnings;
    int code =
        is_stack ? identification_await_store(run->cluster, deadline_ns, warnings, error) : 0;
    if (code == 0 && experiment->system_file.formation_check && !formation_is_once(experiment))
        code = formation_await(run->cluster, &run->has_formed, warnings, error);
    return code;
}

/* The client's `setup` may create the stream or queue that has a leader. In that case the wait for
 * a leader must follow it. A calibrated client needs its port before it can ask for a role. */
[[nodiscard]]
static int prepare_load(struct run *run, uint64_t deadline_ns, struct error *error)
{
    const struct experiment_cluster *cluster = &run->context->experiment.cluster;
    bool has_setup = cluster->client.answers[EXPERIMENT_REQUEST_SETUP];
    bool defers_leader = has_setup || cluster->client.calibrates;
    run_begin_first_writes(run);
    int code = server_login_prepare(run->cluster, error)
                   ?: wait_until_ready(run, !defers_leader, deadline_ns, error);
    if (code == -ETIMEDOUT && has_setup)
        event_log_print(
            &run->context->event_log, monotonic_now_ns(), EVENT_LOG_PLAIN,
            "'setup' never ran: it runs only when every node is ready, so 'ready' must not "
            "depend on it");
    code = code ?: services_await_jobs(run->cluster, error);
    code = code ?: await_replication(run, deadline_ns, error);
    if (code == 0 && (has_setup || experiment_workload_has_clients(run->driver_setup.workload)))
        code = prepare_unused_keys(run, monotonic_now_ns() + cluster->ready_within_ns, error);
    run_end_first_writes(run);
    if (code == 0 && defers_leader)
        code = wait_until_ready(run, true, deadline_ns, error);
    if (code == 0)
        code = recorded_probes_await(run->cluster, &run->context->experiment,
                                     &run->context->report.verdicts.warnings, error);
    return code ?: add_ports_probe(run, error);
}

/* Only a running process shows whether its clock can be shifted. */
[[nodiscard]]
static int check_clocks(const void *argument, const struct experiment_step *step,
                        struct error *error)
{
    const struct run *run = argument;
    struct text evidence = {0};
    int code = 0;
    for (size_t i = 0;
         step_type_of(step->action)->family == STEP_CLOCK && code == 0 && i < step->groups->count;
         i++) {
        const char *name = step->groups->members[i].name;
        text_clear(&evidence);
        if (!cluster_reads_clock(run->cluster,
                                 nemesis_find_node(&run->context->experiment.cluster, name),
                                 &step->except, &evidence))
            code = error_set_at(error, -EOPNOTSUPP, "nemesis.faults",
                                "'clock' can't be injected into %s: %s", name, text_get(&evidence));
    }
    text_free(&evidence);
    return code;
}

/* Chooses the kinds of fault for the random nemesis, and prints them. */
[[nodiscard]]
static int choose_kinds(struct run *run, struct error *error)
{
    struct experiment *experiment = &run->context->experiment;
    struct text kinds = {0};
    experiment->nemesis.spared |= services_find_finished(run->cluster);
    int code = experiment_nemesis_check_kinds(experiment, check_clocks, run, error);
    for (enum nemesis_kind kind = 0; code == 0 && kind < NEMESIS_KINDS; kind++)
        if (experiment->nemesis.kinds >> kind & 1)
            text_append(&kinds, "%s%s", kinds.length ? ", " : "",
                        experiment_nemesis_kind_name(kind));
    if (kinds.length)
        event_log_print(&run->context->event_log, monotonic_now_ns(), EVENT_LOG_PLAIN,
                        "the random nemesis draws from these faults: %s", text_get(&kinds));
    text_free(&kinds);
    return code;
}

[[nodiscard]]
static int start_cluster(struct run *run, uint64_t deadline_ns, struct error *error)
{
    int code = cluster_start_nodes(run->cluster, deadline_ns, error);
    if (code == 0 && (!run_lacks_load(run) || run->context->experiment.cluster.leader_line))
        code = run_start_observing(run, error);
    fill_workload_setup(run);
    if (code < 0)
        return code;
    return run_lacks_load(run) ? services_await_jobs(run->cluster, error)
                               : prepare_load(run, deadline_ns, error);
}

[[nodiscard]]
static int play_startup(void *argument, uint64_t for_ns, struct error *error)
{
    struct run *run = argument;
    if (!run->nemesis)
        run_begin_timeline(run, monotonic_now_ns());
    return startup_play(run->nemesis, for_ns, error);
}

/* The faults decide how long the start may take, so startup_play enforces the deadline. */
[[nodiscard]]
static int start_under_faults(struct run *run, struct error *error)
{
    struct observations *observed = &run->context->report.observed;
    int code = run_start_observing(run, error);
    if (code == 0)
        code = cluster_start_nodes(run->cluster, UINT64_MAX, error);
    while (code == 0 && !startup_is_played(run->nemesis))
        code = startup_play(run->nemesis, NEMESIS_TICK_NS, error);
    fill_workload_setup(run);
    if (code == 0)
        code = prepare_load(run, UINT64_MAX, error);
    if (!run->nemesis)
        return code;
    observed->startup_ns = startup_length_ns(run->nemesis);
    if (code == 0)
        return 0;
    if (code == -EHOSTUNREACH && run->waiting[0])
        error_append_details(error, ": %s", run->waiting);
    observed->end_ns = monotonic_now_ns();
    observed->history = &run->load.history;
    observed->probes = run->context->experiment.probe_count ? &run->load.probe_history : NULL;
    observed->logs = run->control.logs;
    observed->sidecar_logs = run->control.sidecar_logs;
    observed->records = nemesis_records(run->nemesis, &observed->record_count);
    observed->exits = nemesis_exits(run->nemesis, &observed->exit_count);
    observed->startup_failed = (code == -ECHILD || code == -EHOSTUNREACH || code == -ETIMEDOUT) &&
                               cluster_check_severd(run->cluster, NULL) == 0 &&
                               startup_owes_readiness(run->nemesis);
    return code;
}

/* A cluster that fails to start under faults has a defect only if it starts in a control run. */
[[nodiscard]]
static int start_first(struct run *run, uint64_t deadline_ns, struct error *error)
{
    bool has_faults = run->context->experiment.startup_ns > 0;
    int code = has_faults ? start_under_faults(run, error) : start_cluster(run, deadline_ns, error);
    code = reach_explain(code, error);
    if (code < 0 && code != -ECANCELED)
        judge_suspect(&run->context->report.verdicts,
                      (struct test_suspect){TEST_START, .needs_fault = !has_faults},
                      "the cluster does not start without faults either");
    return code;
}

static bool replace_lab(void *context)
{
    const struct run *run = context;
    return run_wrap_use_routes(run->context);
}

/* A virtual run must repeat in an export of the repository, so a guest does not look for it. */
static char *find_repository(const struct run *run)
{
    const struct experiment_localhost *own = run->context->experiment.cluster.localhost;
    if (!own)
        return NULL;
    if (cluster_mode_of(run->context->options.mode)->runs_in_guest)
        return own->restarts == RESTARTS_SCRIPT ? memory_copy_text(GUEST_PROJECT) : NULL;
    return project_find_repository(run->file_directory);
}

[[nodiscard]]
static int create_cluster(struct run *run, struct error *error)
{
    const struct experiment *experiment = &run->context->experiment;
    const struct run_origin *origin = run->context->options.origin;
    const struct run_wrap *wrap = run->context->options.wrap;
    char *repository = find_repository(run);
    struct cluster_setup setup = {
        .experiment = experiment,
        .discovered = &run->context->experiment,
        .is_wrapped = wrap != NULL,
        .may_grow = run_lacks_load(run),
        .subnet = wrap ? wrap->subnet : NULL,
        .directory = run->context->absolute,
        .directory_fd = run->context->directory_fd,
        .file_directory = run->file_directory,
        .repository = repository,
        .seed = experiment->seed,
        .control_port = run->context->options.page_port,
        .is_port_read_only = run->context->options.page_port && !wrap,
        .is_unattended = !run->context->options.hold && !wrap,
        .is_supervised = run_is_supervised(run),
        .extra_arguments = run->context->options.extra,
        .extra_count = run->context->options.extra_count,
        .abort_fd = run->context->abort_fd,
        .prepare_server = experiment->virtual.has_stalls ? stalls_join : NULL,
        .progress = print_progress,
        .notify = print_notice,
        .on_adoption = on_adoption,
        .replace_lab = wrap ? replace_lab : NULL,
        .play_startup = experiment->startup_ns ? play_startup : NULL,
        .namespace = origin ? origin->namespace : NULL,
        .ruleset = origin ? origin->ruleset : NULL,
        .context = run,
    };
    if (!wrap && cluster_type_of(experiment->cluster.network)->creates_namespaces)
        event_log_print(&run->context->event_log, monotonic_now_ns(), EVENT_LOG_PROGRESS,
                        "creating a lab for %zu node%s and %u client%s",
                        experiment->cluster.node_count,
                        experiment->cluster.node_count == 1 ? "" : "s",
                        experiment->workload.clients, experiment->workload.clients == 1 ? "" : "s");
    int code = key_prefix_draw(&run->context->experiment, wrap != NULL, error)
                   ?: cluster_create(&setup, &run->cluster, error);
    free(repository);
    return code;
}

/* What a step can do to a node is known only once its server has been found. */
[[nodiscard]]
static int examine_found_nodes(struct run *run, struct error *error)
{
    for (size_t i = 0; i < cluster_node_count(run->cluster); i++) {
        struct text line = {0};
        discovery_describe_node(run->cluster, i, true, &line);
        print_notice(run, line.data);
        text_free(&line);
    }
    return run_context_check(run->context, run->cluster, error)
               ?: run_spare_unrestartable(run, error) ?: run_spare_shared_processes(run, error) ?: run_spare_shared_disks(run, error);
}

int run_bring_up(struct run *run, struct error *error)
{
    const struct experiment *experiment = &run->context->experiment;
    uint64_t began_ns = monotonic_now_ns();
    int64_t wall_ns = wall_now_ns();
    int code = create_cluster(run, error);
    if (code < 0)
        return code;
    if (run->context->options.page_port) {
        run_page_announce(run->cluster, run->context->options.page_port, run->context->abort_fd);
        began_ns = monotonic_now_ns();
    }
    uint64_t usual_ns = defaults_begin_first_start(&run->context->experiment);
    uint64_t created_ns = monotonic_now_ns();
    uint64_t deadline_ns = created_ns + experiment->cluster.ready_within_ns;
    struct text network = {0};
    cluster_describe_network(run->cluster, &network);
    run->context->report.severd_status = json_incref(cluster_severd_status(run->cluster));
    event_log_print(&run->context->event_log, began_ns, EVENT_LOG_PLAIN,
                    "%s: seed %llu, %zu node%s on %s, files in %s", experiment->name,
                    (unsigned long long)experiment->seed, experiment->cluster.node_count,
                    experiment->cluster.node_count == 1 ? "" : "s", text_get(&network),
                    run->context->directory);
    text_free(&network);

    code = run_context_check(run->context, run->cluster, error);
    if (code == 0 && (code = start_first(run, deadline_ns, error)) < 0)
        run_save_server_logs(run, wall_ns, error);
    if (code == 0 && experiment->cluster.localhost)
        code = examine_found_nodes(run, error);
    if (code == 0) {
        uint64_t took_ns = monotonic_now_ns() - created_ns;
        run->context->report.observed.started_late =
            experiment->cluster.states_ready_limit && took_ns > usual_ns + experiment->startup_ns;
        defaults_end_first_start(&run->context->experiment, usual_ns, took_ns);
        code = choose_kinds(run, error);
    }
    cluster_warn_of_shared_files(run->cluster, &run->context->report.verdicts.warnings);
    image_warnings_append_setup(run->cluster, &run->context->report.verdicts.warnings);
    cluster_warn_of_startup(run->cluster, &run->context->report.verdicts.warnings);
    const char *prefix = key_prefix_in_use(&experiment->cluster);
    if (code == 0)
        event_log_print(&run->context->event_log, monotonic_now_ns(), EVENT_LOG_PROGRESS,
                        "ready after %.2f s: every node responds%s%s",
                        (double)(monotonic_now_ns() - began_ns) / (double)NS_PER_S,
                        *prefix ? ", and this run's keys begin with "
                        : experiment_workload_has_clients(&experiment->workload)
                            ? ", and the cluster is empty"
                            : "",
                        prefix);
    else if (code != -ECANCELED)
        directory_print_if_closed(run->context->absolute, experiment->cluster.user);
    return code;
}

int run_bring_up_wrapped(struct run *run, const struct run_wrap *wrap, struct error *error)
{
    struct experiment *experiment = &run->context->experiment;
    int code = create_cluster(run, error);
    run->context->options.wrap->has_begun = code == -ECHILD;
    code = code ?: wrap->on_created(wrap->context, run->cluster, error);
    run->context->options.wrap->has_begun |= code == 0;
    if (code < 0)
        return code;
    run->context->report.severd_status = json_incref(cluster_severd_status(run->cluster));
    uint64_t usual_ns = defaults_begin_first_start(experiment), began_ns = monotonic_now_ns();
    int64_t wall_ns = wall_now_ns();
    code = start_cluster(run, began_ns + experiment->cluster.ready_within_ns, error);
    code = reach_explain(code, error);
    if (code < 0 && code != -ECANCELED)
        run_save_server_logs(run, wall_ns, error);
    defaults_end_first_start(experiment, usual_ns, monotonic_now_ns() - began_ns);
    return code;
}
