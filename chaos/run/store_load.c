#include "chaos/run/store_load.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>

#include "chaos/driver/direct.h"
#include "chaos/experiment/expect/optional.h"
#include "chaos/experiment/times.h"
#include "chaos/nemesis/spans.h"
#include "chaos/run/key_prefix.h"
#include "chaos/run/loss_window.h"
#include "chaos/run/store_marker.h"
#include "chaos/run/timeline.h"
#include "chaos/workload/unique_keys.h"
#include "proxy/base/array.h"
#include "proxy/base/kernel.h"
#include "proxy/base/monotonic.h"

#define ATTEMPT_NS (2 * NS_PER_S) /* This is the length of one attempt to prepare the store. */
enum { FIRST_PAUSE_MS = 100, LONG_PAUSE_MS = 10000, MANY_WRITES = 10 };

enum stage {
    STAGE_PREPARING, /* Only the thread may use `load` and `error`. */
    STAGE_PREPARED,  /* The thread has started the clients, or has failed. */
    STAGE_JOINED,    /* The clients' requests are counted. */
};

struct store_load {
    struct run *run;
    struct store_plan plan;
    struct driver_setup setup;
    struct load load;
    struct store_marker marker; /* Only the thread may use it, until that has ended. */
    node_set nodes;
    _Atomic enum stage stage;
    pthread_t thread;
    int stop_fd;
    struct error error;
    struct workload_counts earlier[EXPERIMENT_NODES_MAX]; /* the counts when the clients joined */
    const struct address *_Atomic targets[EXPERIMENT_NODES_MAX];
    struct address **addresses; /* A client may still use an old target, so all are kept. */
    size_t address_count;
};

/* ---- the clients ----------------------------------------------------------------------------- */

[[nodiscard]]
static int go_to_node(const void *context, size_t node, struct error *error)
{
    const struct store_load *self = context;
    return cluster_go_to_node(self->run->cluster, node, error);
}

[[nodiscard]]
static int go_to_client(const void *context, unsigned client, struct error *error)
{
    const struct store_load *self = context;
    return go_to_node(self, node_set_cycle(self->nodes, client), error);
}

static const struct address *locate(const void *context, size_t node)
{
    const struct store_load *self = context;
    return self->targets[node];
}

static void follow_addresses(struct store_load *self)
{
    for (size_t i = 0; i < cluster_node_count(self->run->cluster); i++) {
        const struct address *now = cluster_private_address(self->run->cluster, i);
        if (self->targets[i] && address_same_host(self->targets[i], now))
            continue;
        struct address *target = memory_copy(now, 1, sizeof(*now));
        address_set_port(target, self->plan.ports[i]);
        ARRAY_APPEND(self->addresses, self->address_count, target);
        self->targets[i] = target;
    }
}

/* The prefix is new, so a table that exists comes from an attempt whose response was lost. */
static bool prepare_store(struct store_load *self, const struct driver_setup *setup)
{
    struct pollfd stop = {.fd = self->stop_fd, .events = POLLIN};
    for (int pause_ms = FIRST_PAUSE_MS;; pause_ms *= pause_ms < LONG_PAUSE_MS ? 2 : 1) {
        struct error error = {0};
        int code = direct_prepare(setup, monotonic_now_ns() + ATTEMPT_NS, self->stop_fd, &error);
        if (code == 0 || code == -EEXIST)
            return true;
        if (code != -ECANCELED)
            self->error = error;
        if (poll(&stop, 1, pause_ms) == 1)
            return false;
    }
}

static void *start_clients(void *context)
{
    struct store_load *self = context;
    struct driver_setup setup = self->setup;
    setup.abort_fd = self->stop_fd;
    setup.on_waiting = NULL;
    if (prepare_store(self, &setup))
        (void)threads_start(&setup, &self->load.clients, &self->load.start_ns, &self->error);
    bool needs_marker = self->load.clients && self->plan.loss == LOSS_FAILS;
    self->stage = STAGE_PREPARED;
    if (needs_marker)
        store_marker_watch(&self->marker, &self->setup, self->nodes, self->stop_fd);
    return NULL;
}

static void fill_setup(struct store_load *self)
{
    const struct experiment *experiment = &self->plan.experiment;
    const struct driver_setup *probes = &self->run->driver_setup;
    self->setup = (struct driver_setup){.system = experiment->cluster.system,
                                        .workload = &experiment->workload,
                                        .leader_line = experiment->cluster.leader_line,
                                        .prefix = experiment->cluster.prefix,
                                        .seed = probes->seed,
                                        .nodes = probes->nodes,
                                        .node_count = probes->node_count,
                                        .unqueried = experiment->cluster.unqueried,
                                        .cluster = &experiment->cluster,
                                        .targets = probes->targets,
                                        .go_to_client = go_to_client,
                                        .go_to_node = go_to_node,
                                        .locate = locate,
                                        .context = self,
                                        .on_waiting = probes->on_waiting,
                                        .waiting_context = probes->waiting_context,
                                        .abort_fd = probes->abort_fd};
}

/* Tools for migrations refuse a schema with an unknown table, so PostgreSQL gets a new schema. */
[[nodiscard]]
static int draw_prefix(struct experiment *experiment, struct error *error)
{
    struct experiment_cluster *cluster = &experiment->cluster;
    int code = key_prefix_draw(experiment, true, error);
    size_t length = strlen(cluster->prefix);
    if (driver_of(cluster->system) == &driver_postgres)
        snprintf(cluster->prefix + length, sizeof(cluster->prefix) - length, ".");
    return code;
}

struct store_load *store_load_start(struct run_context *context, const struct store_plan *plan,
                                    struct error *error)
{
    struct store_load *self = memory_allocate_zeroed(1, sizeof(*self));
    struct experiment *experiment = &self->plan.experiment;
    self->run = context->state;
    self->plan = *plan;
    self->nodes = workload_nodes(&experiment->workload, experiment->cluster.node_count);
    self->load = (struct load){.operations = &load_real_operations,
                               .experiment = experiment,
                               .cluster = self->run->cluster};
    self->load.baseline.has_single_leader = true; /* Recognition separates two leaders' stores. */
    experiment->audit.within_ns = TIMES_SETTLE_NS;
    follow_addresses(self);
    fill_setup(self);
    self->stop_fd = eventfd(0, EFD_CLOEXEC);
    int code = self->stop_fd < 0 ? -errno : draw_prefix(experiment, error);
    code = code ?: -pthread_create(&self->thread, NULL, start_clients, self);
    if (code == 0)
        return self->run->store_load = self;
    error_set(error, code, "its clients cannot start: %s", strerror(-code));
    store_load_destroy(self);
    return NULL;
}

static bool has_joined(const struct store_load *self)
{
    return self && self->stage == STAGE_JOINED;
}

const char *store_load_prefix(const struct store_load *self)
{
    return has_joined(self) ? self->setup.prefix : NULL;
}

bool store_load_tick(struct store_load *self, struct workload_counts *counts)
{
    struct workload_counts own[EXPERIMENT_NODES_MAX];
    if (!self)
        return false;
    follow_addresses(self);
    if (self->stage == STAGE_PREPARING || !self->load.clients)
        return false;
    if (self->stage == STAGE_PREPARED)
        memcpy(self->earlier, counts, self->setup.node_count * sizeof(*counts));
    self->stage = STAGE_JOINED;
    threads_set_minority(self->load.clients, nemesis_find_minority(self->run->nemesis));
    threads_read_counts(self->load.clients, own);
    for (node_set rest = self->nodes; rest; rest &= rest - 1) {
        size_t node = node_set_first(rest);
        counts[node] = own[node];
        counts[node].ok += self->earlier[node].ok;
        counts[node].refused += self->earlier[node].refused;
        counts[node].timed_out += self->earlier[node].timed_out;
        counts[node].unsent += self->earlier[node].unsent;
    }
    return true;
}

uint64_t store_load_count_due(const struct store_load *self)
{
    if (!has_joined(self))
        return 0;
    return (monotonic_now_ns() - self->load.start_ns) / NS_PER_S * self->setup.workload->rate_per_s;
}

void store_load_stop(struct store_load *self)
{
    if (!self)
        return;
    struct report *report = &self->run->context->report;
    eventfd_write(self->stop_fd, 1);
    pthread_join(self->thread, NULL);
    if (self->load.clients)
        threads_stop(self->load.clients, true, &self->load.history);
    else if (self->error.code && self->error.code != -ECANCELED)
        text_append(&report->verdicts.warnings, "the store got no writes, because %s\n",
                    self->error.message);
    self->load.clients = NULL;
    if (!has_joined(self))
        return;
    report->observed.store_history = &self->load.history;
    report->observed.store_workload = self->setup.workload;
}

void store_load_destroy(struct store_load *self)
{
    if (!self)
        return;
    for (size_t i = 0; i < self->address_count; i++)
        free(self->addresses[i]);
    free(self->addresses);
    free(self->marker.losses);
    kernel_close(&self->stop_fd);
    load_free(&self->load);
    experiment_free(&self->plan.experiment);
    free(self);
}

/* ---- the findings ---------------------------------------------------------------------------- */

/* Returns when the first new key that was sent since `from_ns` was acknowledged, or HISTORY_NEVER.
 * The audit does not look for overwrites. */
static uint64_t find_first_write_ns(const struct history *history, uint64_t from_ns)
{
    uint64_t first_ns = HISTORY_NEVER;
    for (size_t i = 0; i < history->count; i++) {
        const struct history_operation *operation = &history->operations[i];
        if (operation->invoke_ns < from_ns || unique_keys_version(operation->value))
            continue;
        if (history_is_acknowledged_write(history, operation) && operation->return_ns < first_ns)
            first_ns = operation->return_ns;
    }
    return first_ns;
}

bool store_load_was_refused(const struct store_load *self)
{
    size_t writes = 0;
    if (!self)
        return false;
    for (size_t i = 0; i < self->load.history.count; i++)
        writes += !history_reads(self->load.history.operations[i].function);
    return writes >= MANY_WRITES && find_first_write_ns(&self->load.history, 0) == HISTORY_NEVER;
}

/* Returns when the last fault that had an effect began, or 0. */
static uint64_t find_last_fault_ns(const struct nemesis *nemesis)
{
    size_t count;
    const struct nemesis_record *records = nemesis_records(nemesis, &count);
    while (count-- > 0)
        if (spans_is_fault(&records[count]) && records[count].proof == NEMESIS_PROVED)
            return records[count].began_ns;
    return 0;
}

static void expect_no_loss(struct experiment *experiment)
{
    const struct experiment_expectation expectation = {
        .kind = EXPECT_LOST,
        .at_most = true,
        .text = memory_copy_text(OPTIONAL_PREFIX "no acknowledged write lost")};
    ARRAY_APPEND(experiment->expectations, experiment->expectation_count, expectation);
}

/* Eviction does not explain a marker that has vanished just when a node restarted. */
static bool is_loss_permitted(const struct store_load *self)
{
    if (self->plan.may_evict && self->marker.loss_count == 0)
        return true;
    struct loss_window window = {.length_ns = self->plan.loss_window_ns};
    window.records = nemesis_records(self->run->nemesis, &window.record_count);
    window.exits = nemesis_exits(self->run->nemesis, &window.exit_count);
    return loss_window_covers(&window, &self->load.history);
}

static void take_findings(const struct store_load *self, bool has_met_fault)
{
    struct run_context *context = self->run->context;
    struct text *warnings = &context->report.verdicts.warnings;
    const struct check_audit *audit = &self->load.audit;
    const struct check_keys *keys = &audit->keys;
    bool has_kept_all = !keys->lost && !keys->doubtful && keys->checked == keys->acknowledged;
    bool is_decided = keys->lost || (has_kept_all && has_met_fault);
    bool can_fail = self->plan.loss == LOSS_FAILS;
    self->run->load.audit.keys = *keys;
    if (can_fail && keys->lost && is_loss_permitted(self))
        text_append(warnings,
                    "%s; the store's settings permit this loss, so check appendfsync and "
                    "maxmemory-policy\n",
                    keys->summary);
    else if (can_fail && is_decided)
        expect_no_loss(&context->experiment);
    else if (!has_kept_all)
        text_append(warnings, "%s\n", keys->summary);
    else if (!has_met_fault)
        text_append(warnings, "lost writes were not tested, because no fault followed a write\n");
    if (audit->outage[0])
        text_append(warnings, "the store did not serve its clients again: %s\n", audit->outage);
    if (audit->violation[0])
        text_append(warnings, "%s\n", audit->violation);
    if (audit->warning[0] && has_kept_all)
        text_append(warnings, "%s\n", audit->warning);
}

static void warn_of_untested(const struct store_load *self, const char *reason)
{
    text_append(&self->run->context->report.verdicts.warnings,
                "lost writes were not tested, because %s\n", reason);
}

static void read_back(struct store_load *self, bool has_met_fault)
{
    bool only_warns = self->plan.loss != LOSS_FAILS;
    struct error ignored = {0};
    follow_addresses(self);
    if (load_audit_keys(&self->load, &self->setup, self->run->nemesis, only_warns, &ignored) == 0) {
        take_findings(self, has_met_fault);
    } else {
        self->load.audit.keys = (struct check_keys){0};
        warn_of_untested(self, "their audit was interrupted");
    }
}

void store_load_audit(struct store_load *self)
{
    if (!has_joined(self))
        return;
    size_t count;
    const struct nemesis_record *records = nemesis_records(self->run->nemesis, &count);
    uint64_t written_ns = find_first_write_ns(&self->load.history, 0);
    uint64_t fault_ns = find_last_fault_ns(self->run->nemesis);
    self->run->load.audit.has_store_clients = true;
    if (written_ns == HISTORY_NEVER)
        warn_of_untested(self, "the store acknowledged no write of a new key");
    else if (store_marker_was_deleted(&self->marker, records, count))
        warn_of_untested(self, "another client seems to have deleted Sever's keys");
    else if (fault_ns && self->plan.loss != LOSS_IS_NORMAL)
        read_back(self, written_ns < fault_ns);
}

bool store_load_has_recovered(const struct store_load *self)
{
    if (!has_joined(self))
        return false;
    const struct check_audit *audit = &self->load.audit;
    if (audit->keys.is_audited)
        return !audit->outage[0] && !audit->violation[0];
    const struct periods *periods = nemesis_periods(self->run->nemesis);
    uint64_t changed_ns = periods->items[periods->count - 1].begin_ns;
    return find_first_write_ns(&self->load.history, changed_ns) != HISTORY_NEVER;
}

node_set store_load_find_audited(const struct store_load *self)
{
    return self && self->load.audit.keys.checked ? self->nodes : 0;
}
