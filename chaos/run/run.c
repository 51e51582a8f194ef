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
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "chaos/audit/workloads.h"
#include "chaos/cluster/cold_standby.h"
#include "chaos/cluster/condition.h"
#include "chaos/cluster/load.h"
#include "chaos/cluster/local/disks.h"
#include "chaos/cluster/local/image_warnings.h"
#include "chaos/cluster/local/launcher.h"
#include "chaos/cluster/local/orphans.h"
#include "chaos/cluster/services.h"
#include "chaos/experiment/defaults.h"
#include "chaos/experiment/expect/optional.h"
#include "chaos/experiment/expect/type.h"
#include "chaos/experiment/format.h"
#include "chaos/nemesis/handovers.h"
#include "chaos/nemesis/startup.h"
#include "chaos/process/reach.h"
#include "chaos/process/view_results.h"
#include "chaos/run/directory.h"
#include "chaos/run/guest/virtual.h"
#include "chaos/run/hold.h"
#include "chaos/run/images.h"
#include "chaos/run/inspection.h"
#include "chaos/run/localhost.h"
#include "chaos/run/loss_excuses.h"
#include "chaos/run/node_logs.h"
#include "chaos/run/pacing.h"
#include "chaos/run/pod/kubernetes.h"
#include "chaos/run/publish.h"
#include "chaos/run/rehearsal.h"
#include "chaos/run/roles.h"
#include "chaos/run/start.h"
#include "chaos/run/timeline.h"
#include "chaos/run/wrap.h"
#include "chaos/terminal/signals.h"
#include "chaos/terminal/terminal.h"
#include "chaos/verdict/judge.h"
#include "chaos/virtual/stalls.h"
#include "proxy/base/monotonic.h"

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

[[nodiscard]]
static int audit_cluster(struct run *run, struct error *error)
{
    const struct check_audit *audit = &run->load.audit;
    bool audits_each_fault = run->context->experiment.audit.follows_each_fault;
    load_print_table(&run->load, &run->context->event_log);
    run->reminder_ns = monotonic_now_ns() + RUN_REMINDER_INTERVAL_NS / 3;
    find_handovers(run);
    if (run->stops)
        rehearsal_review_writes(run);
    loss_excuses_precede_audit(run);
    run->load.has_read_writes = audits_each_fault && !run->stops;
    int code =
        audits_each_fault && run->stops ? rehearsal_check_page(run, AUDIT_AFTER_FAULTS, error) : 0;
    code = code
               ?: load_audit(&run->load, &run->driver_setup, run->nemesis, run->observer,
                             &run->context->report, error);
    if (code == 0 && (audit->keys.lost || audit->service == CHECK_SERVICE_LOST))
        code = rehearsal_check_page(run, AUDIT_AT_END, error);
    if (code == 0 && (run->has_lost_without_fault || audit->keys.needs_no_fault))
        watch_note_obstacle(run->load.watch, RUN_LOSES_WITHOUT_FAULT);
    if (code == 0)
        loss_excuses_follow_audit(run);
    return code;
}

static void announce_shutdown(const struct run *run)
{
    const struct run_origin *origin = run->context->options.origin;
    if (run->cluster && origin && origin->before_shutdown)
        origin->before_shutdown(run->cluster);
}

/* Ends the nodes, and fails if one of them or severd had ended by itself. */
[[nodiscard]]
static int end_nodes(struct run *run, struct error *error)
{
    announce_shutdown(run);
    int code = cluster_check_severd(run->cluster, error);
    if (code == 0) /* Otherwise the exit of severd may have killed the nodes. */
        (void)nemesis_check_exits(run->nemesis, NULL);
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
[[nodiscard]]
static int play_final_checks(struct run *run, struct error *error)
{
    const struct experiment *experiment = &run->context->experiment;
    if (!experiment->step_count || !experiment->steps[experiment->step_count - 1].is_final)
        return 0;
    int code = report_write_history(&run->context->report, error);
    return code < 0 ? code : nemesis_play_final_checks(run->nemesis, error);
}

/* A cluster that does not serve has its verdict already, and cannot run its commands either. */
[[nodiscard]]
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
    rehearsal_prepare(run);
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

[[nodiscard]]
static int begin_stalls(const struct experiment *experiment, struct error *error)
{
    enum stalls_kind kind = stalls_draw(experiment->seed);
    return experiment->virtual.has_stalls ? stalls_begin(kind, experiment->seed, error) : 0;
}

static void end_stalls(struct run *run)
{
    if (run->context->experiment.virtual.has_stalls)
        run->context->report.observed.thread_stalls = stalls_end();
}

/* A script may inject its fault as soon as a wrap has started. The workload that Sever has chosen
 * needs a response before that, or else the session gets no verdict. */
static void await_first_response(const struct run *run)
{
    enum { PAUSE_MS = 50, PAUSES_MAX = 100 };
    struct pollfd interruption = {.fd = run->context->abort_fd, .events = POLLIN};
    struct history requests = {0};
    bool has_response = false;
    for (int i = 0; i < PAUSES_MAX && !has_response && poll(&interruption, 1, PAUSE_MS) == 0; i++) {
        load_copy_requests(&run->load, &requests);
        for (size_t k = 0; k < requests.count; k++)
            has_response |= history_is_answered(&requests.operations[k]);
    }
    history_free(&requests);
}

[[nodiscard]]
static int accept_steps(struct run *run, struct error *error)
{
    const struct run_wrap *wrap = run->context->options.wrap;
    if (wrap && !wrap->has_own_file && run->load.clients)
        await_first_response(run);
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
    if (run->context->options.wrap && !run_lacks_load(run))
        run_forget_store_roles(run->context);
    live_end(run->live);
    loss_excuses_end(run);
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
[[nodiscard]]
static int play_without_load(struct run *run, struct error *error)
{
    const struct run_wrap *wrap = run->context->options.wrap;
    struct observations *observed = &run->context->report.observed;
    uint64_t next_ns = 0;
    run->load = (struct load){.operations = &load_real_operations,
                              .experiment = &run->context->experiment,
                              .cluster = run->cluster};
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

[[nodiscard]]
static int read_opening_total(struct run *run, struct error *error)
{
    struct experiment_workload *workload = &run->context->experiment.workload;
    workload->has_opening_total = audit_needs_opening_total(&run->context->experiment);
    if (!workload->has_opening_total)
        return 0;
    return load_read_opening_total(&run->load, &run->driver_setup, &workload->opening_total, error);
}

[[nodiscard]]
static int play_timeline(struct run *run, struct error *error)
{
    int code = rehearsal_perform(run, error) ?: inspection_precede_faults(run, error);
    if (code < 0 || run->has_lost_without_fault)
        return code;
    cluster_end_probe_rehearsal(run->cluster);
    if (experiment_is_paced(&run->context->experiment))
        return pacing_play(run, error);
    return load_play(&run->load, run->nemesis, error);
}

/* A client that fails over by itself lets the audit succeed for a node that has never returned. */
static node_set find_closed_nodes(const struct run *run)
{
    const struct periods *periods = nemesis_periods(run->nemesis);
    node_set closed = 0;
    for (node_set left = periods->items[periods->count - 1].restarting; left; left &= left - 1)
        node_set_put(&closed, node_set_first(left),
                     cluster_node_is_closed(run->cluster, node_set_first(left), NS_PER_S));
    return closed;
}

/* Reports what may have kept the faults from testing the nodes and their data. */
static void review_cluster(struct run *run)
{
    struct report *report = &run->context->report;
    report->observed.closed = find_closed_nodes(run);
    warn_of_standbys(run);
    cluster_warn_of_shared_files(run->cluster, &report->verdicts.warnings);
    image_warnings_append_stray_data(run->cluster, &report->verdicts.warnings);
    doubt_power_losses(run);
}

[[nodiscard]]
static int refuse_unconfirmed(const struct run *run, struct error *error)
{
    if (!watch_has_given_up(run->load.watch))
        return 0;
    return error_set(error, -ECONNABORTED,
                     "the try has ended this run before its verdict, because another run had "
                     "confirmed the same kind of finding");
}

[[nodiscard]]
static int play(struct run *run, struct error *error)
{
    const struct experiment *experiment = &run->context->experiment;
    struct report *report = &run->context->report;
    run->load = (struct load){.operations = &load_real_operations,
                              .experiment = experiment,
                              .cluster = run->cluster,
                              .find_failures = run_find_failures,
                              .owner = run,
                              .watch = run->context->options.watch,
                              .silent = &run->context->options.silent,
                              .is_wrapped = run->context->options.wrap != NULL};
    orphans_begin_watching(run->cluster);
    measure_baseline(run);
    uint64_t start_ns = 0;
    int code = read_opening_total(run, error)
                   ?: load_start(&run->load, &run->driver_setup, &start_ns, error);
    if (code < 0) /* The exit of a node explains why its client could not start. */
        return code == -ECANCELED || run->nemesis ? code : cluster_check_alive(run->cluster, error) ?: code;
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
    loss_excuses_begin(run);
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
    if (code == 0)
        code = audit_cluster(run, error);
    code = cluster_check_view(run->cluster, error) ?: refuse_unconfirmed(run, error) ?: run_check_restarts(run, code, error);
    if (code == 0) {
        events_print_audit(&run->printer, &run->load.audit, &run->load.history.final);
        report->observed.audit = &run->load.audit;
        if (run->load.audit.has_vanished && !expectation_any_examines(experiment, INPUT_VALUES))
            experiment_imply(&run->context->experiment, EXPECT_SERVES_AGAIN);
        pacing_check_complete(run);
        review_cluster(run);
        report->observed.periods = nemesis_periods(run->nemesis);
        code = play_final_checks(run, error) ?: repeat_commands(run, error);
    }
    report->observed.stalled_ns = nemesis_periods(run->nemesis)->stalled_ns;
    collect_records(run);
    const struct run_wrap *wrap = run->context->options.wrap;
    if (code == 0 && wrap)
        wrap->on_end(wrap->context, run->cluster);
    if (run->context->options.hold && !signals_count()) {
        if (code == 0)
            (void)nemesis_check_exits(run->nemesis, NULL);
        report->observed.exits = nemesis_exits(run->nemesis, &report->observed.exit_count);
        run->context->holds = hold_has_failed(report);
    }
    if (code == 0)
        code =
            run->context->holds ? nemesis_check_exits(run->nemesis, error) : end_nodes(run, error);
    orphans_append_warnings(run->cluster, &report->verdicts.warnings);
    report->observed.exits = nemesis_exits(run->nemesis, &report->observed.exit_count);
    return code ?: cluster_check_view(run->cluster, error);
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
    if (!run_lacks_load(run) && !run->control.bypasses.found_ns)
        cluster_warn_of_silence(run->cluster, was_partitioned, warnings);
    services_warn(run->cluster, run->load.start_ns, warnings);
    if (!run->load.start_ns)
        return;
    services_warn_of_errors(run->cluster, warnings);
    if (!run->context->options.lessons) /* A try's map shows which nodes get the requests. */
        services_warn_of_unchecked(run->cluster, warnings);
}

/* A wrap stops its whole cluster gently by itself. */
static void stop_interrupted_workers(struct run *run)
{
    const struct experiment_cluster *section = &run->context->experiment.cluster;
    if (!signals_count() || !run->cluster || run->context->options.wrap)
        return;
    if (section->localhost)
        launcher_stop_workers(run->cluster, &run->context->report.verdicts.warnings);
}

static void note_start_crash(const struct run *run, struct observations *observed)
{
    int number = cluster_find_start_crash(run->cluster, &observed->start_crash);
    observed->start_has_segfaulted = number == SIGSEGV;
    observed->start_has_aborted = number == SIGABRT;
}

static void perform(struct run *run)
{
    struct error error = {0};
    const struct run_origin *origin = run->context->options.origin;
    const struct run_wrap *wrap = run->context->options.wrap;
    struct observations *observed = &run->context->report.observed;
    int code =
        run_enter_fresh_project(run, &error) ?: begin_stalls(&run->context->experiment, &error);
    if (code == 0)
        code = wrap ? run_bring_up_wrapped(run, wrap, &error) : run_bring_up(run, &error);
    if (code < 0 && run->cluster)
        note_start_crash(run, observed);
    if (code == 0)
        code = run_lacks_load(run) ? play_without_load(run, &error) : play(run, &error);
    end_stalls(run);
    report_services(run);
    reach_append_warnings(&run->context->report.verdicts.warnings);
    view_results_show_real_paths(code < 0 ? &error : NULL, &run->context->report.verdicts.warnings);
    host_disk_look(&run->host_disk, &run->context->report, NULL);
    if (code < 0)
        report_set_run_error(&run->context->report, &error);
    announce_shutdown(run);
    stop_interrupted_workers(run);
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
    if (code == 0)
        node_logs_warn_of_dead_threads(&run->context->report);
    if (wrap)
        wrap->on_stopped(wrap->context);
    if (origin && origin->prepare_report)
        origin->prepare_report(run->context);
    run_context_conclude(run->context);
    run->context->result.lost_without_fault = run->has_lost_without_fault;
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
    free(run->marker.losses);
    pthread_mutex_destroy(&run->roles_lock);
    free(run->file_directory);
    free(run);
}

[[nodiscard]]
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
