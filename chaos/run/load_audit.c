/* Lets the audit (chaos/audit) reach real nodes, with the drivers of the load. */
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <unistd.h>

#include "chaos/audit/audit.h"
#include "chaos/audit/workloads.h"
#include "chaos/cluster/health.h"
#include "chaos/cluster/load.h"
#include "chaos/cluster/observer.h"
#include "chaos/cluster/published.h"
#include "chaos/cluster/services.h"
#include "chaos/cluster/traffic.h"
#include "chaos/driver/direct.h"
#include "chaos/experiment/expect/type.h"
#include "chaos/experiment/times.h"
#include "chaos/experiment/type.h"
#include "chaos/run/invariant.h"
#include "chaos/run/load.h"
#include "chaos/run/verdicts.h"
#include "chaos/try/checks/stages.h"
#include "proxy/base/monotonic.h"

#define PROGRESS_NS (2 * NS_PER_S)
#define ROUND_NS (5 * NS_PER_S) /* Most waits pause again within this time. */
enum { BACKLOG = 20 };

struct access {
    const struct load *load;
    const struct driver_setup *setup;
    struct nemesis *nemesis;
    struct observer *observer; /* This may be NULL. */
    const struct report *report;
    uint64_t began_ns;
    node_set asked; /* The audit has asked whether these nodes respond. */
    bool has_read_statuses;
    struct error progress; /* what the audit is doing */
    struct error wait;     /* why it has last paused */
    uint64_t wait_ends_ns; /* Unless it pauses again, that reason is outdated at this time. */
};

static uint64_t now_ns(void *context)
{
    (void)context;
    return monotonic_now_ns();
}

static void show_progress(const struct access *access)
{
    const struct error *shown =
        monotonic_now_ns() < access->wait_ends_ns ? &access->wait : &access->progress;
    watch_note_activity(access->load->watch, "%s", shown->message);
    if (monotonic_now_ns() - access->began_ns >= PROGRESS_NS)
        access->setup->on_waiting(access->setup->waiting_context, shown);
}

static bool is_interrupted(const struct access *access)
{
    struct pollfd interruption = {.fd = access->setup->abort_fd, .events = POLLIN};
    return TEMP_FAILURE_RETRY(poll(&interruption, 1, 0)) == 1;
}

/* A crash is a finding of its own, which needs the rest of the run. */
static bool gives_up(const struct access *access)
{
    size_t count = 0;
    const struct nemesis_exit *exits =
        access->nemesis ? nemesis_exits(access->nemesis, &count) : nullptr;
    for (size_t i = 0; i < count; i++)
        if (!exits[i].excused)
            return false;
    return watch_gives_up(access->load->watch);
}

static void note_suspicion(void *context, const struct experiment_expectation *expectation)
{
    const struct access *access = context;
    watch_note_suspicion(access->load->watch, expectation ? expectation->text : "");
}

[[nodiscard]]
static int wait_until(void *context, uint64_t until_ns, const char *reason)
{
    struct access *access = context;
    struct pollfd interruption = {.fd = access->setup->abort_fd, .events = POLLIN};
    error_set(&access->wait, -EAGAIN, "%s", reason);
    access->wait_ends_ns = until_ns + ROUND_NS;
    show_progress(access);
    uint64_t from_ns = monotonic_now_ns(), left_ns = until_ns > from_ns ? until_ns - from_ns : 0;
    poll(&interruption, 1, (int)(left_ns / NS_PER_MS) + 1); /* A signal may end this with EINTR. */
    if (is_interrupted(access) || gives_up(access))
        return -ECANCELED;
    return cluster_check_view(access->load->cluster, NULL);
}

static node_set find_exits(void *context, node_set *crashed)
{
    const struct access *access = context;
    return nemesis_find_late_exits(access->nemesis, crashed);
}

[[nodiscard]]
static int find_leaders(void *context, node_set nodes, node_set *leaders, struct error *error)
{
    const struct access *access = context;
    return direct_find_leaders(access->setup, nodes, access->began_ns, leaders, error);
}

static int send_request(void *context, size_t node, struct workload_request *request,
                        uint64_t deadline_ns)
{
    const struct access *access = context;
    show_progress(access);
    return direct_send(access->setup, driver_of(access->setup->system), node, request, deadline_ns);
}

static void send_to_each(void *context, node_set nodes, struct workload_request *requests,
                         uint64_t deadline_ns)
{
    const struct access *access = context;
    show_progress(access);
    direct_send_to_each(access->setup, nodes, requests, deadline_ns);
}

static int send_probe(void *context, size_t probe, size_t node, struct workload_request *request,
                      uint64_t deadline_ns)
{
    const struct access *access = context;
    struct driver_setup setup = *access->setup;
    cluster_set_up_probe(access->load->cluster, probe, &setup);
    return direct_send(&setup, setup.driver, node, request, deadline_ns);
}

[[nodiscard]]
static int run_invariant(void *context, size_t node, struct text *output)
{
    const struct access *access = context;
    show_progress(access);
    return invariant_run(access->load, access->setup, node, output);
}

static bool responds(void *context, size_t node, struct history_operation *outcome)
{
    struct access *access = context;
    struct error error = {0};
    bool has_no_load = access->load->experiment->workload.is_absent;
    if (has_no_load && !node_set_has(access->asked, node))
        cluster_forget_readiness(access->load->cluster, node);
    access->asked |= node_set_of(node);
    if (has_no_load && cluster_has_lost_role(access->load->cluster, node))
        error_set(&error, -EAGAIN, "it no longer reports its role");
    else if (health_check(access->load->cluster, node, access->setup->abort_fd, &error) == 0 &&
             published_check_omitted(access->load->cluster, node, &error) == 0)
        return cluster_node_serves(access->load->cluster, node, NS_PER_S);
    outcome_refuse(outcome, error.message);
    return false;
}

/* A client remembers that its node was ready, so it has to be told to ask again. */
static void read_statuses(void *context, node_set nodes, struct audit_status *statuses)
{
    struct access *access = context;
    for (node_set left = nodes; left && !access->has_read_statuses; left &= left - 1)
        cluster_forget_readiness(access->load->cluster, node_set_first(left));
    access->has_read_statuses = true;
    cluster_retest_replicas(access->load->cluster, true);
    for (; nodes; nodes &= nodes - 1) {
        struct audit_status *status = &statuses[node_set_first(nodes)];
        direct_read_status(access->setup, node_set_first(nodes), &status->lines);
        status->names_master = direct_find_master(access->setup, &status->lines, &status->master);
        if (access->observer)
            status->history = observer_read_readiness(access->observer, node_set_first(nodes));
    }
}

void load_watch_links(struct load *load)
{
    if (load->network.links && !load->is_draining &&
        monotonic_now_ns() >= load->network.end_ns + SILENCE_SAMPLE_NS)
        load->network.end_ns = traffic_sample(load->cluster, &load->network);
}

/* A strict audit needs a control run, which wraps and adopted nodes do not have. */
static bool looks_for_silence(const struct load *load)
{
    const struct experiment *experiment = load->experiment;
    if (load->is_wrapped || cluster_type_of(experiment->cluster.network)->adopts_nodes)
        return false;
    return expectation_any_demands(experiment, DEMAND_EVENTUAL_SERVICE) ||
           expectation_any_demands(experiment, DEMAND_RECOVERY);
}

static void begin_watching_links(struct load *load)
{
    const struct experiment *experiment = load->experiment;
    size_t count = experiment->cluster.node_count;
    if (count < 2 ||
        !(looks_for_silence(load) || expectation_any_examines(experiment, INPUT_TRAFFIC)))
        return;
    for (size_t i = 0; i < count; i++)
        node_set_put(&load->network.with_ports, i,
                     experiment_node_has_ports(&experiment->cluster, i));
    load->network.node_count = count;
    load->network.links = memory_allocate_zeroed(count * count, sizeof(*load->network.links));
    load->network.end_ns = traffic_sample(load->cluster, &load->network);
}

static node_set sample_traffic(void *context)
{
    const struct access *access = context;
    traffic_sample(access->load->cluster, &access->load->network);
    return services_find_finished(access->load->cluster);
}

static void find_peers(void *context, node_set *peers)
{
    const struct access *access = context;
    traffic_find_peers(access->load->cluster, peers);
}

static void find_failures(void *context, bool *has_failed)
{
    const struct access *access = context;
    access->load->find_failures(access->load->owner, has_failed);
}

static const struct audit_operations operations = {.now_ns = now_ns,
                                                   .wait = wait_until,
                                                   .find_exits = find_exits,
                                                   .find_leaders = find_leaders,
                                                   .send = send_request,
                                                   .send_to_each = send_to_each,
                                                   .probe = send_probe,
                                                   .run_invariant = run_invariant,
                                                   .responds = responds,
                                                   .read_statuses = read_statuses,
                                                   .sample_traffic = sample_traffic,
                                                   .find_peers = find_peers,
                                                   .find_failures = find_failures,
                                                   .suspect = note_suspicion};

void load_measure_baseline(struct load *load, const struct driver_setup *setup)
{
    struct access access = {
        .load = load,
        .setup = setup,
        .began_ns = monotonic_now_ns(),
        .progress = {.message = "Sever is reading from each node before the faults"}};
    const struct experiment *experiment = load->experiment;
    const struct audit_setup audit = {
        .experiment = experiment, .operations = &operations, .context = &access};
    node_set nodes = node_set_all(experiment->cluster.node_count) &
                     ~(experiment->cluster.unqueried | experiment->cluster.clientless);
    /* A calibrated client cannot read a key that has not been written yet. */
    if (experiment_workload_has_clients(&experiment->workload) && !experiment->startup_ns &&
        !experiment->cluster.client.calibrates)
        load->baseline.reads = audit_find_readable(&audit, nodes);
    if (load->baseline.reads) {
        cluster_await_ports(load->cluster, nodes & ~load->baseline.reads);
        load->baseline.reads |= audit_find_readable(&audit, nodes & ~load->baseline.reads);
    }
    node_set leaders = 0;
    if (experiment->cluster.leader_line && !experiment->startup_ns)
        (void)find_leaders(&access, nodes, &leaders, &(struct error){0});
    load->baseline.has_single_leader = node_set_count(leaders) == 1;
    for (size_t i = 0; i < experiment->cluster.node_count; i++)
        load->baseline.start_ns[i] = cluster_node_start_ns(load->cluster, i);
    for (size_t i = 0; i < experiment->probe_count; i++)
        if (experiment->probes[i].is_ports) /* It is sent only to nodes that have answered. */
            load->baseline.probes[i] = ~experiment->probes[i].workload.skipped_nodes;
    begin_watching_links(load);
}

/* A step that restarts a node is proved only when that node responds. */
[[nodiscard]]
static int await_restarts(struct access *access, uint64_t deadline_ns, struct error *error)
{
    for (;;) {
        uint64_t until_ns = monotonic_now_ns() + PROGRESS_NS;
        bool is_last = until_ns >= deadline_ns;
        int code =
            nemesis_await_late_restarts(access->nemesis, is_last ? deadline_ns : until_ns, error);
        if (code < 0 || is_last || monotonic_now_ns() < until_ns)
            return code;
        error_set(&access->progress, -EAGAIN,
                  "a restarted node does not respond yet; the audit waits up to %.0f s to confirm "
                  "the restart; 'audit: {within: DURATION}' sets the time limit",
                  (double)access->load->experiment->audit.within_ns / (double)NS_PER_S);
        access->wait_ends_ns = 0;
        show_progress(access);
    }
}

static struct access begin_access(const struct load *load, const struct driver_setup *setup,
                                  struct nemesis *nemesis, const char *subject)
{
    struct access access = {
        .load = load, .setup = setup, .nemesis = nemesis, .began_ns = monotonic_now_ns()};
    snprintf(access.progress.message, sizeof(access.progress.message), "the audit is reading %s",
             subject);
    return access;
}

static struct audit_setup prepare_audit(struct access *access,
                                        const struct audit_operations *callbacks,
                                        struct history *history)
{
    const struct periods *periods = nemesis_periods(access->nemesis);
    return (struct audit_setup){.experiment = access->load->experiment,
                                .operations = callbacks,
                                .stages = checks_find_stages(access->load->experiment),
                                .context = access,
                                .periods = periods->items,
                                .period_count = periods->count,
                                .history = history,
                                .skews = periods->skews,
                                .skew_count = periods->skew_count,
                                .stalls = periods->stalls,
                                .stall_count = periods->stall_count,
                                .has_read_writes = access->load->has_read_writes,
                                .only_warns = access->load->only_warns,
                                .baseline = &access->load->baseline};
}

static uint64_t count_successes(const struct load *load)
{
    struct workload_counts counts[EXPERIMENT_NODES_MAX] = {0};
    uint64_t sum = 0;
    threads_read_counts(load->clients, counts);
    for (size_t node = 0; node < EXPERIMENT_NODES_MAX; node++)
        sum += counts[node].ok;
    return sum;
}

/* A check leaves a queue empty, and the next fault needs some messages that it could lose. */
static void resume_load(struct access *access, bool refills)
{
    const struct load *load = access->load;
    const struct experiment_workload *workload = &load->experiment->workload;
    uint64_t wanted = count_successes(load) + BACKLOG;
    uint64_t until_ns = monotonic_now_ns() + TIMES_EFFECT_NS + 3 * workload->latency_ns;
    threads_set_quiet(load->clients, false);
    if (!refills || !workload->is_queue)
        return;
    while (count_successes(load) < wanted && monotonic_now_ns() < until_ns)
        if (wait_until(access, monotonic_now_ns() + NS_PER_S / 10, "Sever is filling the queue") <
            0)
            return;
}

int load_read_back(struct load *load, const struct driver_setup *setup, struct nemesis *nemesis,
                   node_set nodes, struct error *error)
{
    if (!load->clients || !load_has_unique_keys(load))
        return 0;
    struct history history = {0};
    struct access access = begin_access(load, setup, nemesis, "the writes from the majority");
    struct audit_setup audit = prepare_audit(&access, &operations, &history);
    audit.notes = &load->notes;
    load_copy_requests(load, &history);
    threads_set_quiet(load->clients, true);
    int code = audit_read_back(&audit, nodes);
    threads_set_quiet(load->clients, false);
    history_free(&history);
    return code < 0 || is_interrupted(&access) ? error_set(error, -ECANCELED, "interrupted") : 0;
}

int load_check_writes(struct load *load, const struct driver_setup *setup, struct nemesis *nemesis,
                      struct history *history, uint64_t from_ns, bool awaits_settling,
                      struct audit_spot_check *result, struct error *error)
{
    struct access access = begin_access(load, setup, nemesis, "the recent writes");
    struct audit_setup audit = prepare_audit(&access, &operations, history);
    audit.notes = &load->notes;
    audit.awaits_settling = awaits_settling;
    /* Many clients write faster than one reads, so each check would take longer than the last. */
    threads_set_quiet(load->clients, true);
    int code = audit_spot_check(&audit, from_ns, result)
                   ?: audit_spot_check_surplus(&audit, from_ns, result);
    resume_load(&access, result->missing == 0);
    return code < 0 || is_interrupted(&access) ? error_set(error, -ECANCELED, "interrupted") : 0;
}

int load_check_first_writes(struct load *load, const struct driver_setup *setup,
                            struct nemesis *nemesis, bool *are_missing, struct error *error)
{
    struct history history = {0};
    struct access access = begin_access(load, setup, nemesis, "the first writes");
    struct audit_setup audit = prepare_audit(&access, &operations, &history);
    audit.notes = &load->notes;
    load_copy_requests(load, &history);
    threads_set_quiet(load->clients, true);
    *are_missing = audit_misses_first_writes(&audit);
    audit_prepare_surplus(&audit);
    resume_load(&access, !*are_missing);
    history_free(&history);
    return is_interrupted(&access) ? error_set(error, -ECANCELED, "interrupted") : 0;
}

int load_find_page_size(const struct load *load, const struct driver_setup *setup,
                        struct nemesis *nemesis, enum audit_moment moment, size_t *size,
                        struct error *error)
{
    struct history unused = {0};
    struct access access = begin_access(load, setup, nemesis, "the list, to see whether it grows");
    struct audit_setup audit = prepare_audit(&access, &operations, &unused);
    *size = audit_find_page_size(&audit, moment);
    return is_interrupted(&access) ? error_set(error, -ECANCELED, "interrupted") : 0;
}

int load_read_opening_total(const struct load *load, const struct driver_setup *setup,
                            int64_t *total, struct error *error)
{
    struct access access = begin_access(load, setup, NULL, "the opening total");
    const struct audit_setup audit = {
        .experiment = load->experiment, .operations = &operations, .context = &access};
    return audit_workload_of(&load->experiment->workload)->read_opening_total(&audit, total, error);
}

int load_rehearse_stages(struct load *load, const struct driver_setup *setup,
                         struct nemesis *nemesis, struct error *error)
{
    struct access access = begin_access(load, setup, nemesis, "the data before the faults");
    struct audit_setup audit = prepare_audit(&access, &operations, NULL);
    audit.notes = &load->notes;
    return audit_rehearse_stages(&audit, error);
}

int load_await_settling(struct load *load, const struct driver_setup *setup,
                        struct nemesis *nemesis, struct history *history, struct error *error)
{
    struct access access = begin_access(load, setup, nemesis, "the data");
    struct audit_setup audit = prepare_audit(&access, &operations, history);
    audit.notes = &load->notes;
    int code = audit_await_settling(&audit);
    return code < 0 || is_interrupted(&access) ? error_set(error, -ECANCELED, "interrupted") : 0;
}

int load_audit(struct load *load, const struct driver_setup *setup, struct nemesis *nemesis,
               struct observer *observer, const struct report *report, struct error *error)
{
    const struct periods *periods = nemesis_periods(nemesis);
    struct access access = begin_access(load, setup, nemesis, "the data of each node");
    access.observer = observer;
    access.report = report;
    struct audit_setup audit = prepare_audit(&access, &operations, &load->history);
    audit.periods = periods->marked ?: periods->items;
    audit.period_count = periods->marked_count ?: periods->count;
    audit.notes = &load->notes;
    audit.leaders = periods->leaders;
    audit.startup = periods->startup;
    audit.has_stalled = periods->stall_count > 0;
    audit.probes = &load->probe_history;
    audit.traffic = load->network.links ? &load->network : NULL;
    audit.silent = looks_for_silence(load) ? load->silent : NULL;
    direct_end_abandoned(setup, periods->items[periods->count - 1].alive);
    int code = audit_run(&audit, &load->audit, error);
    cluster_retest_replicas(load->cluster, false);
    /* The time that a restart loop took to end has already passed for the other nodes too. */
    node_set crashed;
    nemesis_find_late_exits(nemesis, &crashed);
    uint64_t from_ns = crashed ? periods->items[periods->count - 1].end_ns : access.began_ns;
    uint64_t within_ns = load->audit.has_failed_early ? 0 : load->experiment->audit.within_ns;
    code = code ?: await_restarts(&access, from_ns + within_ns, error);
    if (!crashed && !load->audit.has_failed_early)
        code = code ?: nemesis_await_stable_nodes(nemesis, error);
    /* An interrupted query looks like a node with nothing to report, which would pass. */
    return is_interrupted(&access) ? error_set(error, -ECANCELED, "interrupted") : code;
}
