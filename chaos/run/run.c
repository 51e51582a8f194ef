/* Implements `sever run`.
 *
 * A run reads and checks the file, creates the output directory, starts the cluster, and waits
 * until it is ready and empty. The clients and the nemesis then begin at the same moment. At the
 * end of the duration the clients stop, the proofs are settled, the network is healed, and the
 * cluster is taken down. The report is written both before and after the history is checked.
 *
 * An error on the way becomes the report's run error, and the remaining stages still happen. The
 * history is checked as far as it goes, because a violation that clients saw remains one.
 *
 * A signal only makes a descriptor readable that every wait of the run watches. Once the cluster is
 * down and the first report is written, a signal ends the program as usual, because nothing is left
 * to clean up and a check can take long. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "chaos/cluster/cold_standby.h"
#include "chaos/cluster/condition.h"
#include "chaos/cluster/exit_watch.h"
#include "chaos/cluster/local/discovery.h"
#include "chaos/cluster/local/disks.h"
#include "chaos/cluster/local/image_warnings.h"
#include "chaos/cluster/published.h"
#include "chaos/cluster/services.h"
#include "chaos/driver/direct.h"
#include "chaos/experiment/defaults.h"
#include "chaos/experiment/expect/optional.h"
#include "chaos/experiment/expect/type.h"
#include "chaos/experiment/format.h"
#include "chaos/experiment/probes.h"
#include "chaos/experiment/type.h"
#include "chaos/nemesis/handovers.h"
#include "chaos/nemesis/startup.h"
#include "chaos/run/calibration.h"
#include "chaos/run/default_system.h"
#include "chaos/run/directory.h"
#include "chaos/run/guest/virtual.h"
#include "chaos/run/hold.h"
#include "chaos/run/images.h"
#include "chaos/run/key_prefix.h"
#include "chaos/run/localhost.h"
#include "chaos/run/node_logs.h"
#include "chaos/run/pacing.h"
#include "chaos/run/pod/kubernetes.h"
#include "chaos/run/publish.h"
#include "chaos/run/timeline.h"
#include "chaos/run/wrap.h"
#include "chaos/terminal/signals.h"
#include "chaos/terminal/terminal.h"
#include "chaos/verdict/input.h"
#include "chaos/verdict/judge.h"
#include "chaos/virtual/stalls.h"
#include "proxy/base/monotonic.h"

#define READY_INTERVAL_NS (2 * NS_PER_S)
#define REMINDER_INTERVAL_NS (30 * NS_PER_S)

/* Prints the reason for a wait, without the log tail, whenever it changes and every 30 seconds. */
static void print_waiting(void *argument, const struct error *error)
{
    struct run *run = argument;
    struct error brief = error_without_details(error);
    const char *reason = brief.message;
    uint64_t now_ns = monotonic_now_ns();
    bool same = strcmp(reason, run->waiting) == 0;
    if (run->reminder_ns && now_ns >= run->reminder_ns) { /* A log file gets this line too. */
        event_log_print(&run->context->event_log, now_ns, EVENT_LOG_PLAIN, "still waiting: %s",
                        reason);
        run->reminder_ns = now_ns + REMINDER_INTERVAL_NS;
        run->waiting_ns = now_ns;
        return;
    }
    if (!*reason || (same && now_ns - run->waiting_ns < REMINDER_INTERVAL_NS))
        return;
    event_log_print(&run->context->event_log, now_ns, EVENT_LOG_PROGRESS, "%swaiting: %s",
                    same ? "still " : "", reason);
    memcpy(run->waiting, reason, strlen(reason) + 1);
    run->waiting_ns = now_ns;
}

/* With `needs_leader`, this also waits for a leader if the nodes report their roles. */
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
        if (code == 0 || code == -ETIMEDOUT)
            code = default_system_check(&run->context->experiment, run->cluster, code == 0,
                                        monotonic_now_ns() - began_ns, error)
                       ?: code;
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

static int check_nodes(void *argument, struct error *error)
{
    const struct run *run = argument;
    return cluster_check_alive(run->cluster, error);
}

static int go_to_client(const void *argument, unsigned client, struct error *error)
{
    return cluster_go_to_client(argument, client, error);
}

static int go_to_node(const void *argument, size_t node, struct error *error)
{
    return cluster_go_to_node(argument, node, error);
}

static const struct address *locate(const void *argument, size_t node)
{
    return cluster_private_address(argument, node);
}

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
        .nodes = (const char(*)[RULESET_NAME_MAX])experiment->cluster.nodes,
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

static int prepare_data(struct run *run, uint64_t deadline_ns, struct error *error)
{
    if (run->context->experiment.cluster.client.calibrates)
        return run_calibrate_client(run, error);
    struct exit_watch watch;
    exit_watch_open(run->cluster, &watch);
    int code = direct_prepare(&run->driver_setup, deadline_ns,
                              watch.fd >= 0 ? watch.fd : run->context->abort_fd, error);
    exit_watch_close(&watch);
    return code == -ECANCELED && !signals_count() ? check_nodes(run, error) ?: code : code;
}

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

/* The client's `setup` may create the stream or queue that has a leader. In that case the wait for
 * a leader must follow it. A calibrated client needs its port before it can ask for a role. */
static int prepare_load(struct run *run, uint64_t deadline_ns, struct error *error)
{
    const struct experiment_cluster *cluster = &run->context->experiment.cluster;
    bool has_setup = cluster->client.answers[EXPERIMENT_REQUEST_SETUP];
    bool defers_leader = has_setup || cluster->client.calibrates;
    run_begin_first_writes(run);
    int code = wait_until_ready(run, !defers_leader, deadline_ns, error);
    if (code == -ETIMEDOUT && has_setup)
        event_log_print(
            &run->context->event_log, monotonic_now_ns(), EVENT_LOG_PLAIN,
            "'setup' never ran: it runs only when every node is ready, so 'ready' must not "
            "depend on it");
    code = code ?: services_await_jobs(run->cluster, error);
    if (code == 0 && (has_setup || experiment_workload_has_clients(run->driver_setup.workload)))
        code = prepare_data(run, monotonic_now_ns() + cluster->ready_within_ns, error);
    run_end_first_writes(run);
    if (code == 0 && defers_leader)
        code = wait_until_ready(run, true, deadline_ns, error);
    return code ?: add_ports_probe(run, error);
}

/* Only a running process shows whether its clock can be shifted. */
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

static int play_startup(void *argument, uint64_t for_ns, struct error *error)
{
    struct run *run = argument;
    if (!run->nemesis)
        run_begin_timeline(run, monotonic_now_ns());
    return startup_play(run->nemesis, for_ns, error);
}

/* The faults decide how long the start may take, so startup_play enforces the deadline. */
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
static int start_first(struct run *run, uint64_t deadline_ns, struct error *error)
{
    bool has_faults = run->context->experiment.startup_ns > 0;
    int code = has_faults ? start_under_faults(run, error) : start_cluster(run, deadline_ns, error);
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

static int create_cluster(struct run *run, struct error *error)
{
    const struct experiment *experiment = &run->context->experiment;
    const struct run_origin *origin = run->context->options.origin;
    const struct run_wrap *wrap = run->context->options.wrap;
    struct cluster_setup setup = {
        .experiment = experiment,
        .discovered = &run->context->experiment,
        .is_wrapped = wrap != NULL,
        .may_grow = run_lacks_load(run),
        .subnet = wrap ? wrap->subnet : NULL,
        .directory = run->context->absolute,
        .directory_fd = run->context->directory_fd,
        .file_directory = run->file_directory,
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
    return key_prefix_draw(&run->context->experiment, error)
               ?: cluster_create(&setup, &run->cluster, error);
}

/* What a step can do to a node is known only once its server has been found. */
static int examine_found_nodes(struct run *run, struct error *error)
{
    for (size_t i = 0; i < cluster_node_count(run->cluster); i++) {
        struct text line = {0};
        discovery_describe_node(run->cluster, i, &line);
        print_notice(run, line.data);
        text_free(&line);
    }
    return run_context_check(run->context, run->cluster, error)
               ?: run_spare_unrestartable(run, error) ?: run_spare_shared_disks(run, error);
}

static int bring_up(struct run *run, struct error *error)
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

/* Without a load, nothing waits for the nodes, which may be programs that never serve. */
static int bring_up_wrapped(struct run *run, const struct run_wrap *wrap, struct error *error)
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
    code = start_cluster(run, began_ns + experiment->cluster.ready_within_ns, error);
    defaults_end_first_start(experiment, usual_ns, monotonic_now_ns() - began_ns);
    return code;
}

static void stop_observing(struct run *run)
{
    struct observations *observed = &run->context->report.observed;
    if (!run->observer)
        return;
    observed->role_spans = observer_copy_spans(run->observer, &observed->role_span_count);
    observer_stop(run->observer);
    run->observer = NULL;
}

static void find_handovers(const struct run *run)
{
    size_t count = 0;
    struct check_role_span *spans =
        run->observer ? observer_copy_spans(run->observer, &count) : NULL;
    handovers_note_roles(run->nemesis, spans, count);
    free(spans);
}

static void announce_shutdown(const struct run *run)
{
    const struct run_origin *origin = run->context->options.origin;
    if (run->cluster && origin && origin->before_shutdown)
        origin->before_shutdown(run->cluster);
}

/* Ends the nodes, and fails if one of them or severd had ended by itself. */
static int end_nodes(struct run *run, struct error *error)
{
    announce_shutdown(run);
    int code = cluster_check_severd(run->cluster, error);
    if (code == 0) /* Otherwise the exit of severd may have killed the nodes. */
        nemesis_check_exits(run->nemesis, NULL);
    cluster_end_nodes(run->cluster);
    int exits = nemesis_check_exits(run->nemesis, error);
    return exits < 0 ? exits : code;
}

static void doubt_power_losses(struct run *run)
{
    struct report *report = &run->context->report;
    uint64_t written_ns = UINT64_MAX;
    for (size_t i = 0; i < run->load.history.count; i++) {
        const struct history_operation *operation = &run->load.history.operations[i];
        if (operation->outcome == HISTORY_OK && !history_reads(operation->function) &&
            operation->return_ns < written_ns)
            written_ns = operation->return_ns;
    }
    report->observed.data_is_elsewhere =
        cluster_doubt_power_losses(run->cluster, written_ns, &report->observed.power_doubt);
}

/* The checks at the end may read the history, so it is written before them. */
static int play_final_checks(struct run *run, struct error *error)
{
    const struct experiment *experiment = &run->context->experiment;
    if (!experiment->step_count || !experiment->steps[experiment->step_count - 1].is_final)
        return 0;
    int code = report_write_history(&run->context->report, error);
    return code < 0 ? code : nemesis_play_final_checks(run->nemesis, error);
}

/* A cluster that does not serve has its verdict already, and cannot run its commands either. */
static int repeat_commands(struct run *run, struct error *error)
{
    enum check_service service = run->load.audit.service;
    if (service != CHECK_SERVICE_RESUMED && service != CHECK_SERVICE_NOT_AUDITED)
        return 0;
    int code = nemesis_repeat_commands(run->nemesis, error);
    size_t count;
    const struct nemesis_record *records = nemesis_records(run->nemesis, &count);
    if (nemesis_find_lasting_failure(records, count, true))
        experiment_imply(&run->context->experiment, EXPECT_SERVES_AGAIN);
    else if (nemesis_find_lasting_failure(records, count, false))
        optional_imply_service(&run->context->experiment);
    return code;
}

/* Sever has not seen adopted nodes start, so it has to assume that they are slow. */
static void measure_baseline(struct run *run)
{
    struct experiment *experiment = &run->context->experiment;
    uint64_t slowest_ns = 0;
    load_measure_baseline(&run->load, &run->driver_setup);
    if (!experiment->nemesis.is_random)
        return;
    for (size_t i = 0; i < experiment->cluster.node_count; i++)
        if (run->load.baseline.start_ns[i] > slowest_ns)
            slowest_ns = run->load.baseline.start_ns[i];
    defaults_follow_start(experiment, slowest_ns,
                          !slowest_ns || cluster_nodes_have_talked(run->cluster));
    if (run_reports_terms(run))
        defaults_follow_election(experiment, experiment->nemesis.interval_ns);
}

static int begin_stalls(const struct experiment *experiment, struct error *error)
{
    enum stalls_kind kind =
        stalls_draw(experiment->seed, format_has(experiment, FORMAT_FEWER_STALLS));
    return experiment->virtual.has_stalls ? stalls_begin(kind, experiment->seed, error) : 0;
}

static void end_stalls(struct run *run)
{
    if (run->context->experiment.virtual.has_stalls)
        run->context->report.observed.thread_stalls = stalls_end();
}

static int accept_steps(struct run *run, struct error *error)
{
    const struct run_wrap *wrap = run->context->options.wrap;
    if (run_is_supervised(run))
        run->live = live_create(&(struct live_setup){
            &run->context->experiment, &run->control, run->nemesis, &run->page,
            &run->context->report.observed.misread_step, run->observer, wrap != NULL});
    if (!wrap)
        return 0;
    signals_allow_finish();
    return wrap->on_started(wrap->context, run->cluster, error);
}

/* The duration of a wrap is known only afterwards. */
static void end_timeline(struct run *run)
{
    struct observations *observed = &run->context->report.observed;
    live_end(run->live);
    if (run->context->options.wrap)
        run->context->experiment.duration_ns = monotonic_now_ns() - observed->start_ns;
}

static void warn_of_standbys(struct run *run)
{
    const struct periods *periods = nemesis_periods(run->nemesis);
    if (run->load.audit.service == CHECK_SERVICE_LOST)
        return;
    cluster_find_standbys(run->cluster, periods->items[periods->count - 1].alive);
    cold_standby_warn(run->cluster, &run->context->report.verdicts.warnings);
}

static void collect_records(struct run *run)
{
    struct observations *observed = &run->context->report.observed;
    observed->records = nemesis_records(run->nemesis, &observed->record_count);
    observed->logs = run->control.logs;
    observed->sidecar_logs = run->control.sidecar_logs;
    stop_observing(run); /* The observer would record role changes caused by the shutdown. */
}

/* The nodes of a wrap may have been down for long, so nothing is awaited at the end. */
static int play_without_load(struct run *run, struct error *error)
{
    const struct run_wrap *wrap = run->context->options.wrap;
    struct observations *observed = &run->context->report.observed;
    uint64_t next_ns = 0;
    run->load = (struct load){.experiment = &run->context->experiment, .cluster = run->cluster};
    run_begin_timeline(run, monotonic_now_ns());
    int code = accept_steps(run, error);
    while (code == 0 && !run->stops) {
        code = nemesis_advance(run->nemesis, &next_ns, error);
        if (code == 0 && !run->stops)
            code = nemesis_await_turn(run->nemesis, next_ns, error);
    }
    code = code == -ECANCELED ? 0 : code; /* A second signal only makes the end faster. */
    end_timeline(run);
    observed->history = &run->load.history;
    observed->end_ns = monotonic_now_ns();
    if (code == 0 && nemesis_finish(run->nemesis, &(struct error){0}) == 0)
        observed->periods = nemesis_periods(run->nemesis);
    collect_records(run);
    observed->exits = nemesis_exits(run->nemesis, &observed->exit_count);
    wrap->on_end(wrap->context, run->cluster);
    return code;
}

static int play_timeline(struct run *run, struct error *error)
{
    if (experiment_is_paced(&run->context->experiment))
        return pacing_play(run, error);
    return load_play(&run->load, run->nemesis, error);
}

static int play(struct run *run, struct error *error)
{
    const struct experiment *experiment = &run->context->experiment;
    struct report *report = &run->context->report;
    run->load = (struct load){.experiment = experiment,
                              .cluster = run->cluster,
                              .find_failures = run_find_failures,
                              .owner = run,
                              .silent = &run->context->options.silent,
                              .is_wrapped = run->context->options.wrap != NULL};
    measure_baseline(run);
    uint64_t start_ns = 0;
    int code = load_start(&run->load, &run->driver_setup, &start_ns, error);
    if (code < 0) /* The exit of a node explains why its client could not start. */
        return code == -ECANCELED || run->nemesis ? code : check_nodes(run, error) ?: code;
    if (run->nemesis) {
        report->observed.readiness_ns =
            start_ns - report->observed.start_ns - report->observed.startup_ns;
        cluster_control_end_startup(&run->control);
        startup_end(run->nemesis, start_ns);
    } else {
        run_begin_timeline(run, start_ns);
    }
    events_print_load(&run->printer, start_ns);
    run_adjust_stalls(run);
    code = accept_steps(run, error) ?: play_timeline(run, error);
    end_timeline(run);
    end_stalls(run);
    if (code == 0)
        code = load_drain(&run->load, run->nemesis, error);
    load_stop(&run->load, code < 0, report);
    report->observed.end_ns = monotonic_now_ns();
    nemesis_prove_outages(run->nemesis, &run->load.history, NULL);
    nemesis_prove_outages(run->nemesis, &run->load.probe_history, NULL);
    if (code == 0)
        code = nemesis_finish(run->nemesis, error);
    if (code == 0) {
        load_print_table(&run->load, &run->context->event_log);
        run->reminder_ns = monotonic_now_ns() + REMINDER_INTERVAL_NS / 3;
        find_handovers(run);
        code = load_audit(&run->load, &run->driver_setup, run->nemesis, report, error);
    }
    code = run_check_restarts(run, code, error);
    if (code == 0) {
        events_print_audit(&run->printer, &run->load.audit, &run->load.history.final);
        report->observed.audit = &run->load.audit;
        if (run->load.audit.has_vanished && !expectation_any_examines(experiment, INPUT_VALUES))
            experiment_imply(&run->context->experiment, EXPECT_SERVES_AGAIN);
        pacing_check_complete(run);
        warn_of_standbys(run);
        cluster_warn_of_shared_files(run->cluster, &report->verdicts.warnings);
        image_warnings_append_stray_data(run->cluster, &report->verdicts.warnings);
        doubt_power_losses(run);
        report->observed.periods = nemesis_periods(run->nemesis);
        code = play_final_checks(run, error) ?: repeat_commands(run, error);
    }
    report->observed.stalled_ns = nemesis_periods(run->nemesis)->stalled_ns;
    collect_records(run);
    if (run->context->options.hold && !signals_count()) {
        if (code == 0)
            nemesis_check_exits(run->nemesis, NULL);
        report->observed.exits = nemesis_exits(run->nemesis, &report->observed.exit_count);
        run->context->holds = hold_has_failed(report);
    }
    if (code == 0)
        code =
            run->context->holds ? nemesis_check_exits(run->nemesis, error) : end_nodes(run, error);
    report->observed.exits = nemesis_exits(run->nemesis, &report->observed.exit_count);
    return code;
}

static void collect_log_tails(struct run *run)
{
    struct report *report = &run->context->report;
    cluster_warn_of_long_logs(run->cluster, &report->verdicts.warnings,
                              report->observed.intact_log_bytes);
    cluster_append_client_log_tails(run->cluster, &report->observed.clients);
}

static void bring_down(struct run *run)
{
    struct error error = {0};
    stop_observing(run);
    if (!run->cluster)
        return;
    if (cluster_leave(run->cluster, &error) < 0) {
        terminal_print_error(&error);
        report_set_run_error(&run->context->report, &error);
    }
    if (!run->context->holds)
        collect_log_tails(run);
    cluster_destroy(run->cluster);
    run->cluster = NULL;
}

static void report_services(struct run *run)
{
    struct observations *observed = &run->context->report.observed;
    struct text *warnings = &run->context->report.verdicts.warnings;
    if (!run->cluster)
        return;
    observed->finished = services_find_finished(run->cluster);
    for (size_t i = 0; i < run->context->experiment.cluster.node_count; i++) {
        observed->finished_ns[i] = services_find_late_finish(run->cluster, i);
        if (judge_finished_after_fault(observed, i))
            experiment_imply(&run->context->experiment, EXPECT_NO_CRASH);
    }
    bool was_partitioned = false;
    for (size_t i = 0; i < observed->record_count; i++)
        was_partitioned |=
            observed->records[i].played_ns &&
            step_type_of(observed->records[i].step->action)->family == STEP_PARTITION;
    if (!run_lacks_load(run))
        cluster_warn_of_silence(run->cluster, was_partitioned, warnings);
    services_warn(run->cluster, run->load.start_ns, warnings);
    if (run->load.start_ns)
        services_warn_of_unchecked(run->cluster, warnings);
}

static void perform(struct run *run)
{
    struct error error = {0};
    const struct run_origin *origin = run->context->options.origin;
    const struct run_wrap *wrap = run->context->options.wrap;
    int code =
        run_enter_fresh_project(run, &error) ?: begin_stalls(&run->context->experiment, &error);
    if (code == 0)
        code = wrap ? bring_up_wrapped(run, wrap, &error) : bring_up(run, &error);
    if (code == 0)
        code = run_lacks_load(run) ? play_without_load(run, &error) : play(run, &error);
    end_stalls(run);
    report_services(run);
    host_disk_look(&run->host_disk, &run->context->report, NULL);
    if (code < 0)
        report_set_run_error(&run->context->report, &error);
    announce_shutdown(run);
    if (wrap && run->cluster)
        wrap->on_leaving(wrap->context);
    /* A page gets its verdict from severd, which therefore stays until that is known. */
    bool shows_verdict = run->live && run->context->options.page_port && !run_lacks_load(run);
    if (shows_verdict && !run->context->holds)
        cluster_end_nodes(run->cluster);
    if (run->context->holds || shows_verdict)
        collect_log_tails(run);
    else
        bring_down(run);
    if (cluster_type_of(run->context->experiment.cluster.network)->adopts_nodes)
        node_logs_explain_exits(&run->context->report, run->nemesis, code == -ECHILD);
    if (wrap)
        wrap->on_stopped(wrap->context);
    if (origin && origin->prepare_report)
        origin->prepare_report(run->context);
    run_context_conclude(run->context);
    if (shows_verdict)
        live_show_verdict(run->live, &run->context->result);
    if (shows_verdict && !run->context->holds) {
        cluster_destroy(run->cluster);
        run->cluster = NULL;
    }
}

static void release(void *state)
{
    struct run *run = state;
    if (run->context->holds && !signals_count())
        hold_cluster(run->context, run->cluster, run->nemesis, run->context->abort_fd);
    bring_down(run);
    live_destroy(run->live);
    nemesis_destroy(run->nemesis);
    cluster_control_free(&run->control);
    load_free(&run->load);
    pthread_mutex_destroy(&run->roles_lock);
    free(run->file_directory);
    free(run);
}

static int find_file_directory(const struct run_context *context, char **directory,
                               struct error *error)
{
    if (context->options.origin)
        *directory = memory_copy_text(context->options.origin->file_directory);
    else if (context->experiment.file_directory)
        *directory = memory_copy_text(context->experiment.file_directory);
    return *directory ? 0 : directory_of_file(context->options.file, directory, error);
}

static void note_images(struct run_context *context)
{
    struct run_result *result = &context->result;
    enum verdict_outcome outcome = verdict_of_run(result);
    const char *advice = run_images_advise(&context->experiment);
    result->digests = result->digests ?: run_images_encode(&context->experiment);
    run_images_append_changes(&context->experiment, &result->warnings);
    if (advice && !result->is_virtual && !signals_count() &&
        (outcome == VERDICT_FAIL || outcome == VERDICT_CANNOT_RUN))
        text_append(&result->warnings, "%s\n", advice);
}

void run_perform(struct run_context *context)
{
    const struct cluster_mode_type *mode = cluster_mode_of(context->options.mode);
    struct error error = {0};
    if (mode->runs_in_process) {
        run_simulate(context);
        return;
    }
    struct run *run = context->state = memory_allocate_zeroed(1, sizeof(*run));
    run->control.has_virtual_time = cluster_mode_of(context->options.mode)->runs_in_guest;
    context->release = release;
    run->context = context;
    run->printer = (struct event_printer){.event_log = &context->event_log,
                                          .experiment = &context->experiment};
    pthread_mutex_init(&run->roles_lock, NULL);
    int code = find_file_directory(context, &run->file_directory, &error);
    bool delegates = code == 0 && !context->options.origin;
    if (delegates && mode->runs_in_guest)
        code = run_in_guest(context, run->file_directory, &error);
    else if (delegates && cluster_type_of(context->experiment.cluster.network)->runs_in_pod)
        code = run_on_kubernetes(context, run->file_directory, &error);
    else if (code == 0)
        perform(run);
    if (code < 0) {
        report_set_run_error(&context->report, &error);
        run_context_conclude(context);
    }
    if (!context->result.drawn) /* A guest gets the experiment with its values filled in. */
        context->result.drawn = report_drawn_values(&context->experiment, context->experiment.seed);
    note_images(context);
}

struct run_result run_once(const struct run_options *options)
{
    struct run_context context = {0};
    struct run_options silent = *options;
    struct error error = {0};
    char message[ERROR_MESSAGE_MAX + ERROR_PLACE_MAX];
    silent.json = silent.is_child = true;
    silent.hold = false;
    silent.page_port = 0;
    if (run_context_prepare(&context, &silent, &error) < 0) {
        run_result_set_error(&context.result, error_text(&error, message, sizeof(message)));
        return context.result;
    }
    run_perform(&context);
    run_publish_files(&context);
    return context.result;
}

enum verdict_outcome run_for_origin(const struct run_options *options)
{
    struct run_context context = {0};
    if (!run_context_start(&context, options))
        return run_context_end(&context, VERDICT_CANNOT_RUN);
    run_perform(&context);
    run_publish_files(&context);
    return run_context_end(&context, verdict_of_run(&context.result));
}
