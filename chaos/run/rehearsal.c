/* A rehearsal has three stages, during which the timeline halts:
 *
 * 1. It measures the clients and each probe that has a client (measurement.h). It fails if one of
 *    them has no success for 20 s after the cluster's last sign of starting, if its writes keep
 *    getting slower, or if a node crashes.
 * 2. It fails if a read without {key} returns only one page.
 * 3. It reads the first writes back. If some stay missing, the audit follows without any fault.
 *
 * The later runs of a try begin with the measured pace, and skip the last two stages. An experiment
 * without the key `rehearse` at most waits for its first success. */
#include "chaos/run/rehearsal.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "chaos/cluster/load.h"
#include "chaos/cluster/local/activity.h"
#include "chaos/driver/external/answer.h"
#include "chaos/experiment/times.h"
#include "chaos/experiment/type.h"
#include "chaos/process/reach.h"
#include "chaos/run/background.h"
#include "chaos/run/check_port.h"
#include "chaos/run/episode.h"
#include "chaos/run/lessons.h"
#include "chaos/run/timeline.h"
#include "proxy/base/monotonic.h"

#define START_QUIET_NS (2 * NS_PER_S)
#define LOOK_INTERVAL_NS (300 * NS_PER_MS)
#define NOTABLE_INTERVAL_NS (250 * NS_PER_MS) /* A lower rate deserves a warning. */
enum { SENDERS_MAX = 1 + EXPERIMENT_PROBES_MAX, INLINE_QUOTE_MAX = 200 };

struct sender { /* This is the clients, or one probe. */
    struct experiment_workload *workload;
    struct threads *threads;
    struct pace_limits *first_limits;
    struct measurement measurement;
    uint64_t hopeful_ns; /* Until this time, it has had successes, or the cluster was starting. */
    bool has_tried_ports;
};

struct rehearsal {
    struct run *run;
    const struct load_operations *operations;
    struct sender senders[SENDERS_MAX];
    size_t count;
    struct history history; /* a copy of one sender's requests */
    struct activity *activity;
    uint64_t looked_ns; /* when the next members were last set */
    bool is_starting;
    node_set possible_replicas;
};

static double seconds_of(uint64_t time_ns)
{
    return (double)time_ns / (double)NS_PER_S;
}

static void add_sender(struct rehearsal *self, struct experiment_workload *workload,
                       struct threads *threads, struct pace_limits *first_limits)
{
    const struct run_lessons *lessons = self->run->context->options.lessons;
    struct measurement_result earlier = {0};
    if (lessons)
        earlier = lessons->rehearsal.results[self->count];
    self->senders[self->count++] =
        (struct sender){workload, threads, first_limits, measurement_begin(workload, &earlier),
                        .hopeful_ns = self->run->load.start_ns};
}

/* The probes that Sever sends itself have been tried and timed during the start. */
static void find_senders(struct rehearsal *self)
{
    struct experiment *experiment = &self->run->context->experiment;
    struct load *load = &self->run->load;
    if (!experiment->cluster.rehearses)
        return;
    if (experiment_workload_has_clients(&experiment->workload))
        add_sender(self, &experiment->workload, load->clients, &load->client_pace);
    for (size_t i = 0; i < experiment->probe_count; i++)
        if (cluster_choose_probe_driver(&experiment->probes[i]) == &driver_probe)
            add_sender(self, &experiment->probes[i].workload, load->probes[i],
                       &load->probe_paces[i]);
}

void rehearsal_prepare(struct run *run)
{
    struct rehearsal self = {.run = run, .operations = run->load.operations};
    find_senders(&self);
    for (size_t i = 0; i < self.count; i++)
        *self.senders[i].first_limits = self.senders[i].measurement.result.limits;
    watch_note_activity(run->load.watch, "waiting for the first response");
}

/* ---- failures -------------------------------------------------------------------------------- */

static void append_subject(const struct sender *sender, struct text *out)
{
    if (*sender->workload->probe)
        text_append(out, "the probe %s", sender->workload->probe);
    else
        text_append(out, "the client");
}

/* A leader that hangs explains more than its followers' refusals, so a timeout comes first. */
static const struct history_operation *find_failure(const struct effect_scope *scope)
{
    const struct history_operation *latest = NULL;
    node_set seen = scope->selects_reads ? 0 : scope->cluster->clientless;
    for (size_t i = scope->history->count; i-- > 0;) {
        const struct history_operation *operation = &scope->history->operations[i];
        size_t node = nemesis_find_node(scope->cluster, operation->node);
        if (history_reads(operation->function) != scope->selects_reads || node_set_has(seen, node))
            continue;
        seen |= node_set_of(node);
        if (!history_is_answered(operation) && (!latest || operation->timed_out))
            latest = operation;
    }
    return latest;
}

/* A compare-and-set needs a successful read first, so the reads may be why no write was sent. */
static const struct history_operation *find_failed_read(const struct effect_scope *scope)
{
    struct effect_scope reads = *scope;
    reads.selects_reads = true;
    return find_failure(&reads);
}

static bool is_too_long(const struct history_operation *failure)
{
    return failure && strcmp(failure->reason, ANSWER_TOO_LONG) == 0;
}

static const char *choose_remedy(const struct rehearsal *self, const struct sender *sender,
                                 const struct history_operation *failure)
{
    if (is_too_long(failure))
        return "choose a request with a smaller response";
    if (failure->could_not_start)
        return "install its program, or correct the command";
    if (sender->measurement.window_ns)
        return "see the node's log for the reason";
    if (failure->timed_out)
        return self->run->context->options.lessons
                   ? "if it needs more time, raise --request-timeout"
                   : "if it needs more time, raise its 'timeout'";
    if (self->is_starting)
        return "the cluster was still starting, so raise 'ready.within' in its experiment";
    return *sender->workload->probe ? "change it so that it succeeds on the healthy cluster"
                                    : "make the healthy cluster accept this request";
}

/* An error has little room, so the request and a long response become warnings. */
static void append_response(const struct rehearsal *self, const struct sender *sender,
                            const struct history_operation *failure, struct text *out)
{
    struct run_context *context = self->run->context;
    struct text request = {0}, quote = {0};
    self->operations->quote_failure(sender->threads,
                                    nemesis_find_node(&context->experiment.cluster, failure->node),
                                    &request, &quote);
    if (request.length)
        text_append(&context->report.verdicts.warnings, "the request on %s was: %s\n",
                    failure->node, text_get(&request));
    if (failure->timed_out) {
        text_append(out, "timed out after %.3g s",
                    seconds_of(sender->measurement.result.limits.timeout_ns));
    } else if (is_too_long(failure)) {
        text_append(out, "failed because %s", failure->reason);
    } else if (quote.length <= INLINE_QUOTE_MAX) {
        text_append(out, "failed with '%s'", quote.length ? text_get(&quote) : failure->reason);
    } else {
        text_append(out, "failed with the response that the warning quotes");
        text_append(&context->report.verdicts.warnings, "the response on %s was '%s'\n",
                    failure->node, text_get(&quote));
    }
    text_free(&request);
    text_free(&quote);
}

/* Once a server has been blocked, that is the likely cause of failing requests. */
static uint64_t choose_first_service_ns(void)
{
    return reach_has_refused() ? TIMES_SILENCE_NS : TIMES_FIRST_SERVICE_NS;
}

static bool is_out_of_time(const struct rehearsal *self, const struct sender *sender,
                           const struct history_operation *failure)
{
    const struct experiment_cluster *cluster = &self->run->context->experiment.cluster;
    const struct pace_limits *limits = &sender->measurement.result.limits;
    uint64_t now_ns = self->operations->now_ns(), start_ns = self->run->load.start_ns;
    if (is_too_long(failure))
        return true;
    if (failure && failure->could_not_start && !sender->measurement.window_ns && !self->is_starting)
        return now_ns >= start_ns + TIMES_EFFECT_NS;
    if (cluster->states_ready_limit && !sender->measurement.window_ns)
        return now_ns >= start_ns + cluster->ready_within_ns;
    /* The first probe precedes the start of the load, and may have used up the time already. */
    if (failure && failure->invoke_ns + TIMES_FIRST_SERVICE_NS <= start_ns &&
        sender->hopeful_ns == start_ns)
        return true;
    return now_ns >= sender->hopeful_ns + choose_first_service_ns() +
                         (failure ? 2 * limits->latency_ns : limits->timeout_ns);
}

/* A port for peers may not survive a request, so the first port gets some time. Another may open
 * late, so the search is repeated at the end. */
[[nodiscard]]
static int try_other_ports(const struct rehearsal *self, struct sender *sender,
                           const struct effect_scope *scope, struct error *error)
{
    const struct history_operation *failure = find_failure(scope);
    bool is_due = !sender->has_tried_ports &&
                  self->operations->now_ns() >= sender->hopeful_ns + TIMES_EFFECT_NS;
    if (!failure || sender->measurement.window_ns ||
        !(is_due || is_out_of_time(self, sender, failure)))
        return 0;
    sender->has_tried_ports = true;
    return check_port_search(self->run, sender->workload, error);
}

static void append_trend(const struct slowdown *slowdown, struct text *out)
{
    text_append(out, "from %.2f s to %.2f s within %zu writes", seconds_of(slowdown->first_ns),
                seconds_of(slowdown->latest_ns), slowdown->writes);
}

static void warn_of_slowdown(struct run *run, const struct slowdown *slowdown)
{
    struct text *warnings = &run->context->report.verdicts.warnings;
    text_append(warnings, "the writes have become slower, ");
    append_trend(slowdown, warnings);
    text_append(warnings, ", so a later timeout may have no other cause\n");
}

void rehearsal_review_writes(struct run *run)
{
    struct slowdown slowdown = {0};
    if (!run->context->experiment.cluster.rehearses)
        return;
    const struct effect_scope scope = {.history = &run->load.history};
    if (slowdown_review(&slowdown, &scope))
        warn_of_slowdown(run, &slowdown);
}

[[nodiscard]]
static int report_slowdown(const struct sender *sender, struct error *error)
{
    struct text trend = {0};
    append_trend(&sender->measurement.slowdown, &trend);
    int code = error_set(error, -ETIMEDOUT,
                         "the writes keep getting slower without any fault, %s, and would soon "
                         "look like an outage, so no fault was injected; give each write the same "
                         "cost, or test the service with 'sever try --check'",
                         text_get(&trend));
    text_free(&trend);
    return code;
}

[[nodiscard]]
static int check_patience(const struct rehearsal *self, const struct sender *sender,
                          const struct effect_scope *scope, struct error *error)
{
    const struct history_operation *failure = find_failure(scope);
    struct text message = {0};
    if (!is_out_of_time(self, sender, failure))
        return 0;
    if (sender->measurement.slowdown.state != SLOWDOWN_ABSENT && (!failure || failure->timed_out))
        return report_slowdown(sender, error);
    failure = failure ?: find_failed_read(scope);
    append_subject(sender, &message);
    text_append(&message, " %s, so no fault was injected",
                sender->measurement.window_ns ? "stopped succeeding" : "never succeeded");
    if (failure) {
        text_append(&message, "; on %s %s ", failure->node,
                    history_reads(failure->function) == scope->selects_reads ? "it" : "its read");
        append_response(self, sender, failure, &message);
    }
    if (failure && !reach_has_refused())
        text_append(&message, "; %s", choose_remedy(self, sender, failure));
    int code = error_set(error, -ETIMEDOUT, "%s", text_get(&message));
    text_free(&message);
    return code;
}

[[nodiscard]]
static int check_crashes(const struct run *run, struct error *error)
{
    size_t count;
    const struct nemesis_exit *exits = nemesis_exits(run->nemesis, &count);
    for (size_t i = 0; i < count; i++)
        if (!exits[i].excused)
            return error_set(
                error, -ECHILD,
                "%s has exited with status %d, so no fault was injected; see its log in %s",
                run->context->experiment.cluster.nodes[exits[i].node], exits[i].shell_status,
                run->context->directory);
    return 0;
}

/* ---- the measurement ------------------------------------------------------------------------- */

[[nodiscard]]
static int follow_sender(struct rehearsal *self, struct sender *sender, struct error *error)
{
    const struct experiment *experiment = &self->run->context->experiment;
    struct measurement_view view = {
        .scope = {.history = &self->history,
                  .cluster = &experiment->cluster,
                  .selects_reads =
                      *sender->workload->probe || !experiment_workload_has_writes(sender->workload),
                  .begin_ns = self->run->load.start_ns,
                  .end_ns = self->operations->find_settled_ns(sender->threads)}};
    self->history.count = 0;
    self->operations->copy_operations(sender->threads, &self->history);
    history_sort(&self->history);
    view.now_ns = self->operations->now_ns();
    view.possible_replicas = self->possible_replicas;
    view.is_starting = self->is_starting &&
                       view.now_ns < view.scope.begin_ns + experiment->cluster.ready_within_ns;
    if (!experiment->virtual.enabled) /* The senders share the processor in equal parts. */
        view.cost_ns = self->operations->find_cost_ns(sender->threads) * self->count;
    measurement_advance(&sender->measurement, &view);
    self->operations->set_pace(sender->threads, &sender->measurement.result.limits);
    if (sender->measurement.state == MEASUREMENT_SLOWS)
        return report_slowdown(sender, error);
    bool has_success = sender->measurement.state != MEASUREMENT_AWAITS_SUCCESS;
    if (has_success || view.is_starting)
        sender->hopeful_ns = view.now_ns;
    if (has_success)
        return 0;
    return try_other_ports(self, sender, &view.scope, error)
               ?: check_patience(self, sender, &view.scope, error);
}

static void adopt_result(struct run *run, const struct sender *sender)
{
    const struct measurement_result *result = &sender->measurement.result;
    const struct pace_limits *limits = &result->limits;
    const struct pace pace = {
        .limits = *limits,
        .nodes = workload_nodes(sender->workload, run->context->experiment.cluster.node_count)};
    uint64_t stride = pace_find_stride(&pace, sender->workload, node_set_first(pace.nodes));
    uint64_t interval_ns = stride * pace_find_shortest_interval_ns(sender->workload, pace.nodes);
    struct text line = {0};
    sender->workload->timeout_ns = limits->timeout_ns;
    sender->workload->latency_ns = limits->latency_ns;
    sender->workload->read_latency_ns = result->read_latency_ns;
    append_subject(sender, &line);
    text_append(&line,
                " takes %.3f s without any fault, so each node gets a request every %.2f s, with a "
                "timeout of %.1f s",
                seconds_of(limits->latency_ns), seconds_of(interval_ns),
                seconds_of(limits->timeout_ns));
    if (stride > 1 && pace_is_limited_by_cost(limits))
        run->load.operations->explain_cost(sender->threads, &line);
    event_log_print(&run->context->event_log, run->load.operations->now_ns(), EVENT_LOG_PLAIN, "%s",
                    text_get(&line));
    if (stride > 1 && interval_ns > NOTABLE_INTERVAL_NS)
        text_append(&run->context->report.verdicts.warnings, "%s%s\n", text_get(&line),
                    pace_explain_rate(limits));
    if (sender->measurement.slowdown.state == SLOWDOWN_UNPROVEN)
        warn_of_slowdown(run, &sender->measurement.slowdown);
    text_free(&line);
}

/* A replica connects to its primary at once, even if the data follows much later. */
static node_set find_possible_replicas(const struct run *run)
{
    const struct experiment_cluster *cluster = &run->context->experiment.cluster;
    node_set calls[EXPERIMENT_NODES_MAX] = {}, nodes = 0;
    run->load.operations->find_calls(run->cluster, calls);
    for (size_t node = 0; node < cluster->node_count; node++)
        node_set_put(&nodes, node, calls[node] && experiment_node_has_ports(cluster, node));
    return nodes;
}

static void follow_start(struct rehearsal *self)
{
    if (self->operations->now_ns() < self->looked_ns + LOOK_INTERVAL_NS)
        return;
    self->is_starting = self->operations->is_starting(self->activity, START_QUIET_NS);
    self->possible_replicas |= find_possible_replicas(self->run);
    self->looked_ns = self->operations->now_ns();
}

[[nodiscard]]
static int measure(struct rehearsal *self, struct error *error)
{
    static const char *const activities[] = {
        [MEASUREMENT_AWAITS_SUCCESS] = "waiting for a request to succeed before any fault",
        [MEASUREMENT_AWAITS_REQUESTS] = "measuring the healthy cluster",
        [MEASUREMENT_AWAITS_NODES] = "waiting for all nodes to finish their start",
        [MEASUREMENT_DONE] = "sending requests"};
    struct run *run = self->run;
    enum measurement_state least = MEASUREMENT_AWAITS_SUCCESS;
    int code = 0;
    while (code == 0 && least != MEASUREMENT_DONE && !run->stops) {
        code = load_watch_requests(&run->load, run->nemesis, &self->history, error)
                   ?: check_crashes(run, error);
        code = code ?: load_check_output(&run->load, error);
        follow_start(self);
        least = MEASUREMENT_DONE;
        for (struct sender *sender = self->senders; sender < self->senders + self->count;
             sender++) {
            if (code == 0 && sender->measurement.state != MEASUREMENT_DONE)
                code = follow_sender(self, sender, error);
            if (sender->measurement.state < least)
                least = sender->measurement.state;
        }
        bool is_suspicious = self->senders[0].measurement.slowdown.state == SLOWDOWN_SUSPECTED;
        watch_note_activity(run->load.watch, "%s",
                            is_suspicious ? "watching whether the writes keep getting slower"
                                          : activities[least]);
    }
    return code;
}

/* A later run does not replace the lessons, because it would only ever lower the rate. */
static void adopt_results(const struct rehearsal *self)
{
    struct run *run = self->run;
    struct run_lessons *lessons = run->context->options.lessons;
    for (size_t i = 0; i < self->count; i++) {
        const struct measurement *measurement = &self->senders[i].measurement;
        adopt_result(run, &self->senders[i]);
        if (lessons && !measurement->earlier.limits.timeout_ns)
            lessons->rehearsal.results[i] = measurement->result;
        if (measurement->window_ns > run->load.baseline.begin_ns)
            run->load.baseline.begin_ns = measurement->window_ns;
    }
}

/* ---- the first writes ------------------------------------------------------------------------ */

int rehearsal_check_page(struct run *run, enum audit_moment moment, struct error *error)
{
    const struct experiment_client *client = &run->context->experiment.cluster.client;
    size_t size = 0;
    if (!load_has_unique_keys(&run->load) || !client->calibrates || client->reads_key)
        return 0;
    int code = run->load.operations->find_page_size(&run->load, &run->driver_setup, run->nemesis,
                                                    moment, &size, error);
    if (code < 0 || size == 0)
        return code;
    for (size_t i = 0; i < run->load.history.count; i++)
        run->load.history.operations[i].is_lost = false;
    watch_note_obstacle(run->load.watch, RUN_READS_ONE_PAGE);
    return error_set(error, -EINVAL,
                     "the read returns only %zu values and omits the others even without a fault, "
                     "as a paged list does, "
                     "so Sever cannot tell whether writes are lost: put {key} into the read, or "
                     "make it return the whole list",
                     size);
}

[[nodiscard]]
static int read_first_writes(struct run *run, struct error *error)
{
    struct run_lessons *lessons = run->context->options.lessons;
    if (lessons)
        run->load.notes.usual_copies = lessons->rehearsal.usual_copies;
    if (!run->load.clients || !load_has_unique_keys(&run->load) ||
        (lessons && lessons->rehearsal.has_read_back))
        return 0;
    int code = rehearsal_check_page(run, AUDIT_BEFORE_FAULTS, error);
    if (code < 0 || !experiment_expects(&run->context->experiment, EXPECT_LOST))
        return code;
    code = run->load.operations->check_first_writes(&run->load, &run->driver_setup, run->nemesis,
                                                    &run->has_lost_without_fault, error);
    if (code < 0)
        return code;
    if (!run->has_lost_without_fault)
        run_note_delay(run, run->load.notes.delay_ns);
    if (lessons) {
        lessons->rehearsal.has_read_back = !run->has_lost_without_fault;
        lessons->rehearsal.usual_copies = run->load.notes.usual_copies;
    }
    if (run->has_lost_without_fault)
        event_log_print(&run->context->event_log, run->load.operations->now_ns(), EVENT_LOG_BAD,
                        "acknowledged writes are missing before any fault, so no step is played");
    run->stops |= run->has_lost_without_fault;
    return 0;
}

/* ---- the whole ------------------------------------------------------------------------------- */

/* If no request succeeds, the verdict reports the missing baseline. */
[[nodiscard]]
static int await_first_service(struct run *run, struct error *error)
{
    struct history history = {0};
    uint64_t began_ns = run->load.operations->now_ns();
    int code = 0;
    nemesis_halt(run->nemesis, true);
    bool serves = false;
    while (code == 0 && !serves &&
           run->load.operations->now_ns() < began_ns + choose_first_service_ns()) {
        code = load_watch_requests(&run->load, run->nemesis, &history, error);
        struct effect_scope scope =
            episode_select_requests(run, &history, 0, run->load.operations->now_ns());
        serves = effect_count_serving(&scope) > 0;
        if (reach_has_refused())
            serves = serves && load_have_probes_succeeded(&run->load);
    }
    nemesis_halt(run->nemesis, false);
    history_free(&history);
    if (code == 0 && reach_has_refused() && episode_has_crash(run, &(struct episode){0}))
        code = error_set(error, -ECHILD, "a node has exited, so no fault was injected");
    if (code == 0 && reach_has_refused() && !serves)
        code = error_set(error, -EPERM, "its requests fail, so no fault was injected");
    return reach_explain(code, error);
}

/* The start has sent the first requests already. */
static bool may_lack_server(const struct run *run)
{
    const struct load *load = &run->load;
    return reach_has_refused() && !load->experiment->startup_ns &&
           (load->clients || load->experiment->probe_count);
}

int rehearsal_perform(struct run *run, struct error *error)
{
    const struct experiment *experiment = &run->context->experiment;
    bool audits = experiment_is_paced(experiment) && experiment->audit.follows_each_fault;
    struct rehearsal self = {.run = run, .operations = run->load.operations};
    watch_note_stage(run->load.watch, RUN_REHEARSES);
    find_senders(&self);
    if (self.count == 0)
        return audits || may_lack_server(run) ? await_first_service(run, error) : 0;
    nemesis_halt(run->nemesis, true);
    self.activity = self.operations->create_activity(run->cluster);
    int code = reach_explain(measure(&self, error), error);
    activity_destroy(self.activity);
    if (code == 0 && !run->stops) {
        adopt_results(&self);
        load_copy_requests(&run->load, &self.history);
        const struct effect_scope baseline = episode_select_requests(
            run, &self.history, run->load.baseline.begin_ns, self.operations->now_ns());
        run->load.erratic = effect_find_erratic(&baseline);
        code = read_first_writes(run, error);
    }
    nemesis_halt(run->nemesis, false);
    history_free(&self.history);
    return code;
}
