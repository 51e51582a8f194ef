/* Theory of operation. Each node has a thread with its own client (driver.h), which queries the
 * node every 50 ms. A paused, dead or slow node therefore delays no other. A request is abandoned
 * after a second, and then repeated.
 *
 * These queries can cost as much as the workload. If no expectation is about roles, the observer
 * skips some of them while the cluster is steady, or if random faults are far apart. It always asks
 * a node that the nemesis has changed, or has seen change. */
#include "chaos/cluster/observer.h"

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "chaos/cluster/cold_standby.h"
#include "chaos/cluster/internal.h"
#include "chaos/cluster/membership.h"
#include "chaos/driver/driver.h"
#include "chaos/experiment/expect/type.h"
#include "chaos/experiment/experiment.h"
#include "chaos/experiment/type.h"
#include "chaos/nemesis/observations.h"
#include "proxy/base/array.h"
#include "proxy/base/minmax.h"
#include "proxy/base/monotonic.h"

#define ROUND_NS (50 * NS_PER_MS)
#define LONGEST_GAP_NS (250 * NS_PER_MS)
#define SILENCE_NS NS_PER_S
enum { STACK_BYTES = 512 * 1024, QUERIES_PER_INTERVAL = 8 };

struct query {
    uint64_t sent_ns, answered_ns;
};

struct watched {
    struct observer *observer;
    size_t node;
    pthread_t thread;
    struct observer_state state;
    struct query last; /* This query is the last one of the open span, or zero if none is open. */
    size_t span;       /* the index of that span */
};

struct observer {
    struct real_cluster *cluster;
    const struct driver *driver;
    observer_fn fn;
    void *context;
    int stop_fd;
    bool may_skip;
    _Atomic bool is_steady;
    pthread_mutex_t lock; /* It serializes the reports of changes, and protects the spans. */
    struct check_role_span *spans;
    size_t span_count;
    struct {
        struct text info;
        int code;
        struct readiness_history readiness;
    } latest[EXPERIMENT_NODES_MAX]; /* The lock protects these too. */
    struct watched *nodes;
    size_t started;
};

void observer_parse(const char *info, size_t length, struct observer_state *state)
{
    resp_info_field(info, length, "role", state->role, sizeof(state->role));
    resp_info_field(info, length, "term", state->term, sizeof(state->term));
    resp_info_field(info, length, "leader", state->leader, sizeof(state->leader));
    resp_info_field(info, length, "quorum", state->quorum, sizeof(state->quorum));
}

/* Such a term would suggest that it had two leaders. */
static bool has_outdated_term(const struct observer *observer, const struct observer_change *change)
{
    if (!observer->driver->reports_applied_term ||
        strcmp(change->before.term, change->now.term) != 0)
        return false;
    return strcmp(change->before.role, "follower") == 0 && strcmp(change->now.role, "leader") == 0;
}

static void process_status(struct watched *self, const struct text *info)
{
    struct observer *observer = self->observer;
    struct observer_change change = {.node = self->node, .before = self->state};
    observer_parse(text_get(info), info->length, &change.now);
    if (cluster_role_programs(observer->cluster) && !change.now.role[0])
        return; /* The client failed to report a role, which does not mean that it has changed. */
    self->state = change.now;
    if (!change.now.role[0] || (strcmp(change.before.role, change.now.role) == 0 &&
                                strcmp(change.before.term, change.now.term) == 0))
        return;
    change.has_outdated_term = has_outdated_term(observer, &change);
    pthread_mutex_lock(&observer->lock);
    change.at_ns = monotonic_now_ns();
    observer->fn(observer->context, &change);
    pthread_mutex_unlock(&observer->lock);
}

static uint64_t read_time(const struct text *info, const char *field)
{
    char digits[24];
    resp_info_field(text_get(info), info->length, field, digits, sizeof(digits));
    return strtoull(digits, NULL, 10);
}

/* Returns whether a response follows the previous one so closely that the role is known in between.
 * It does not if a step has affected the node, or if the response was unusually late. */
static bool is_consecutive(const struct watched *self, struct query query)
{
    uint64_t usual_ns = self->last.answered_ns - self->last.sent_ns;
    return self->last.sent_ns > atomic_load(&self->observer->cluster->nodes[self->node].since_ns) &&
           query.answered_ns < self->last.answered_ns + SILENCE_NS + 4 * usual_ns;
}

/* Extends the node's span or begins a new one. A server that turns a built-in driver away is not a
 * leader, whereas a timeout or a failure of the user's client leaves the role unknown. */
static void record_span(struct watched *self, int code, const struct text *info, uint64_t sent_ns)
{
    struct observer *observer = self->observer;
    struct observer_state now = {.role = "unavailable"};
    struct query query = {sent_ns, monotonic_now_ns()};
    const struct experiment_cluster *section = &observer->cluster->experiment->cluster;
    uint64_t term;
    /* A node that awaits its restart has no process, whatever its files or addresses suggest. */
    bool awaits_restart = observer->cluster->nodes[self->node].restart_ns != 0;
    if (awaits_restart)
        code = -ENOTCONN;
    if (code == 0)
        observer_parse(text_get(info), info->length, &now);
    bool leads = code == 0 && nemesis_info_leads(section, info, &term);
    bool has_programs = cluster_role_programs(observer->cluster) != NULL;
    if (!has_programs && !now.role[0] && section->leader_line)
        snprintf(now.role, sizeof(now.role), "%s", leads ? "leader" : "not leader");
    if (has_programs && !awaits_restart) /* Their driver returns the result of an earlier query. */
        query =
            (struct query){read_time(info, "role_sent_ns"), read_time(info, "role_answered_ns")};
    if (code == -ETIMEDOUT || !query.sent_ns || !now.role[0] ||
        cluster_node_state(observer->cluster, self->node) != CLUSTER_RUNNING) {
        self->last = (struct query){0};
        return;
    }
    if (query.sent_ns == self->last.sent_ns)
        return;
    if (code == 0 && !observer->cluster->store_roles.driver) {
        atomic_store(&observer->cluster->nodes[self->node].has_reported_role, true);
        cold_standby_note_role(observer->cluster, self->node, leads);
    }
    struct check_role_span span = {query.answered_ns, query.answered_ns, self->node,
                                   .leads = leads};
    memcpy(span.role, now.role, sizeof(span.role));
    pthread_mutex_lock(&observer->lock);
    struct check_role_span *open = self->span < observer->span_count && is_consecutive(self, query)
                                       ? &observer->spans[self->span]
                                       : NULL;
    if (open && open->leads == span.leads && strcmp(open->role, span.role) == 0 &&
        (!span.leads || strcmp(self->state.term, now.term) == 0)) {
        open->end_ns = query.sent_ns;
    } else {
        self->span = observer->span_count;
        ARRAY_APPEND(observer->spans, observer->span_count, span);
    }
    pthread_mutex_unlock(&observer->lock);
    self->last = query;
}

/* The lock must be held. A restart or a promotion ends a replica's span without a relapse. */
static void record_readiness(const struct watched *self, int code, const struct text *info)
{
    struct readiness_history *history = &self->observer->latest[self->node].readiness;
    const struct experiment_cluster *section = &self->observer->cluster->experiment->cluster;
    if (code == -ETIMEDOUT)
        return;
    if (code < 0 || nemesis_info_leads(section, info, &(uint64_t){0}))
        history->ready_since_ns = 0;
    else
        readiness_note(history, monotonic_now_ns(),
                       resp_info_replicates(text_get(info), info->length));
}

struct readiness_history observer_read_readiness(struct observer *self, size_t node)
{
    pthread_mutex_lock(&self->lock);
    struct readiness_history history = self->latest[node].readiness;
    pthread_mutex_unlock(&self->lock);
    return history;
}

static void poll_status(struct watched *self, void *client)
{
    struct observer *observer = self->observer;
    struct text info = {0};
    _Atomic uint64_t *unanswered_ns = &observer->cluster->nodes[self->node].unanswered_ns;
    uint64_t sent_ns = monotonic_now_ns();
    int code = -ENOTCONN;
    if (!atomic_load(unanswered_ns))
        atomic_store(unanswered_ns, sent_ns);
    if (cluster_node_state(observer->cluster, self->node) != CLUSTER_DOWN)
        code = observer->driver->read_status(client, sent_ns + SILENCE_NS, &info);
    record_span(self, code, &info, sent_ns);
    if (code != -ETIMEDOUT)
        atomic_store(unanswered_ns, 0);
    /* Other systems may give their status before they serve, as Redis does while it loads. */
    enum experiment_system system = observer->cluster->experiment->cluster.system;
    if (code == 0 && system_type_of(system)->status_proves_service)
        atomic_store(&observer->cluster->nodes[self->node].answered_ns, sent_ns);
    if (code == 0 && observer->cluster->experiment->cluster.membership.is_described)
        cluster_note_membership(observer->cluster, self->node, &info);
    if (code == 0)
        process_status(self, &info);
    else if (code != -ETIMEDOUT) /* The node may come back as a new process, so forget its state. */
        self->state = (struct observer_state){0};
    pthread_mutex_lock(&observer->lock);
    record_readiness(self, code, &info);
    text_free(&observer->latest[self->node].info);
    observer->latest[self->node].info = info;
    observer->latest[self->node].code = code;
    pthread_mutex_unlock(&observer->lock);
}

int observer_read_status(struct observer *self, size_t node, struct text *info)
{
    pthread_mutex_lock(&self->lock);
    int code = self->latest[node].code;
    text_append(info, "%s", text_get(&self->latest[node].info));
    pthread_mutex_unlock(&self->lock);
    return code;
}

static void ping_on_request(const struct watched *self)
{
    struct real_cluster *cluster = self->observer->cluster;
    struct cluster_node *node = &cluster->nodes[self->node];
    uint64_t sent_ns = monotonic_now_ns();
    if (atomic_exchange(&node->needs_ping, false) &&
        cluster_node_serves(cluster, self->node, SILENCE_NS))
        atomic_store(&node->answered_ns, sent_ns);
}

/* Returns false if the observer must stop. */
static bool wait_until(const struct observer *observer, uint64_t due_ns)
{
    struct pollfd stop = {.fd = observer->stop_fd, .events = POLLIN};
    uint64_t now_ns = monotonic_now_ns();
    struct timespec timeout = {.tv_nsec = now_ns < due_ns ? (long)(due_ns - now_ns) : 0};
    return ppoll(&stop, 1, &timeout, NULL) != 1;
}

/* Returns for how long rounds may be skipped. */
static uint64_t find_gap_ns(const struct observer *observer)
{
    const struct experiment_nemesis *nemesis = &observer->cluster->experiment->nemesis;
    if (observer->is_steady)
        return LONGEST_GAP_NS;
    if (!nemesis->is_random)
        return 0;
    return min_uint64(nemesis->interval_ns / QUERIES_PER_INTERVAL, LONGEST_GAP_NS);
}

static bool may_skip(const struct watched *self, uint64_t now_ns)
{
    struct cluster_node *node = &self->observer->cluster->nodes[self->node];
    uint64_t sent_ns = self->last.sent_ns;
    return self->observer->may_skip && self->state.role[0] &&
           now_ns + ROUND_NS / 2 < sent_ns + find_gap_ns(self->observer) &&
           sent_ns > atomic_load(&node->since_ns) && sent_ns > atomic_load(&node->claim_changed_ns);
}

void observer_set_steady(struct observer *self, bool is_steady)
{
    self->is_steady = is_steady;
}

/* Polls the node at its current address. Returns true when it needs a new connection, and false
 * when the observer must stop. The connections to a recognized store are short, because PostgreSQL
 * waits for its clients when the user stops it. */
static bool watch_here(struct watched *self)
{
    struct observer *observer = self->observer;
    struct driver_endpoint place = {
        .target = cluster_role_address(observer->cluster, self->node),
        .abort_fd = observer->stop_fd,
        .node_count = cluster_node_count(observer->cluster),
        .programs = cluster_role_programs(observer->cluster),
        .node = self->node,
    };
    bool goes_on = true;
    uint64_t renewal_ns =
        observer->cluster->store_roles.driver ? monotonic_now_ns() + SILENCE_NS : UINT64_MAX;
    if (cluster_go_to_node(observer->cluster, self->node, NULL) < 0)
        return false; /* severd has exited, which the main thread reports. */
    void *client = observer->driver->open(&place);
    while (goes_on && monotonic_now_ns() < renewal_ns &&
           place.target == cluster_role_address(observer->cluster, self->node)) {
        uint64_t round_ns = monotonic_now_ns();
        ping_on_request(self);
        if (!may_skip(self, round_ns))
            poll_status(self, client);
        goes_on = wait_until(observer, round_ns + ROUND_NS);
    }
    observer->driver->close(client);
    return goes_on;
}

static void *watch(void *context)
{
    struct watched *self = context;
    while (cluster_asks_role(self->observer->cluster, self->node) && watch_here(self))
        ;
    return NULL;
}

static int start_threads(struct observer *self)
{
    pthread_attr_t attributes;
    int code = 0;
    self->driver = self->cluster->store_roles.driver ?: self->driver;
    pthread_attr_init(&attributes);
    pthread_attr_setstacksize(&attributes, STACK_BYTES);
    while (code == 0 && self->started < cluster_node_count(self->cluster)) {
        struct watched *node = &self->nodes[self->started];
        *node = (struct watched){.observer = self, .node = self->started, .state = node->state};
        code = -pthread_create(&node->thread, &attributes, watch, node);
        self->started += code == 0;
    }
    pthread_attr_destroy(&attributes);
    return code;
}

int observer_start(struct real_cluster *cluster, enum experiment_system system, observer_fn fn,
                   void *context, struct observer **out, struct error *error)
{
    struct observer *self = memory_allocate_zeroed(1, sizeof(*self));
    *self = (struct observer){
        .cluster = cluster, .driver = driver_of(system), .fn = fn, .context = context};
    self->nodes = memory_allocate_zeroed(EXPERIMENT_NODES_MAX, sizeof(*self->nodes));
    self->may_skip = !cluster->experiment->cluster.membership.is_described &&
                     !expectation_any_examines(cluster->experiment, INPUT_ROLES);
    pthread_mutex_init(&self->lock, NULL);
    self->stop_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    int code = self->stop_fd < 0 ? -errno : start_threads(self);
    if (code < 0) {
        observer_stop(self);
        return error_set(error, code, "can't start the thread that queries the nodes' roles: %s",
                         strerror(-code));
    }
    *out = self;
    return 0;
}

void observer_forget(struct observer *self)
{
    pthread_mutex_lock(&self->lock);
    self->span_count = 0;
    for (size_t i = 0; i < self->started; i++)
        self->nodes[i].span = SIZE_MAX;
    pthread_mutex_unlock(&self->lock);
}

struct check_role_span *observer_copy_spans(struct observer *self, size_t *count)
{
    pthread_mutex_lock(&self->lock);
    struct check_role_span *spans = memory_copy(self->spans, self->span_count, sizeof(*spans));
    *count = self->span_count;
    pthread_mutex_unlock(&self->lock);
    return spans;
}

void observer_suspend(struct observer *self)
{
    if (self->stop_fd >= 0)
        eventfd_write(self->stop_fd, 1);
    for (size_t i = 0; i < self->started; i++)
        pthread_join(self->nodes[i].thread, NULL);
    self->started = 0;
}

int observer_resume(struct observer *self, struct error *error)
{
    eventfd_read(self->stop_fd, &(eventfd_t){0});
    int code = start_threads(self);
    return code ? error_set(error, code, "can't start a thread: %s", strerror(-code)) : 0;
}

void observer_stop(struct observer *self)
{
    observer_suspend(self);
    if (self->stop_fd >= 0)
        close(self->stop_fd);
    pthread_mutex_destroy(&self->lock);
    for (size_t i = 0; i < EXPERIMENT_NODES_MAX; i++)
        text_free(&self->latest[i].info);
    free(self->nodes);
    free(self->spans);
    free(self);
}
