/* Audits three in-memory nodes in virtual time. The run has written the values 1 to WRITES, and
 * each node holds the first few of them. */
#include "chaos/experiment/times.h"
#include "tests/lib/test.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "chaos/audit/audit.h"
#include "chaos/experiment/defaults.h"
#include "proxy/base/memory.h"
#include "proxy/base/monotonic.h"

enum { NODES = 3, WRITES = 6, N1 = 1, N2 = 2, N3 = 4, ALL = 7, NEVER = 9999 };
enum { STEADY_S = 5 }; /* The audit watches a ready replica for at most this long. */
#define END_NS (10 * NS_PER_S)
#define CLUSTER                                                                                    \
    "name: t\nduration: 10s\n"                                                                     \
    "cluster: {network: lab, system: client, nodes: 3, command: [server],\n"                       \
    "          ports: {client: 80}, client: {command: [client], answers: [ready, role]}}\n"
#define WORKLOAD(kind) "workload: {clients: 3, kind: " kind "}\n"
#define REGISTER WORKLOAD("register, keys: 1") "expect: [linearizable]\n"
#define SERVES WORKLOAD("register, keys: 1") "expect: [linearizable, serves again]\n"
#define SET WORKLOAD("set") "expect: [no acknowledged write lost]\n"
#define LOG WORKLOAD("log, keys: 1") "expect: [offsets agree]\n"
#define LOCK(options) WORKLOAD("lock" options) "expect: [serves again]\n"
#define PROBE(nodes) "probes: {up: {shell: check, nodes: [" nodes "]}}\n"
#define REPLICATED "audit: {replicated: true, within: 20s, catch_up: 5s}\n"
#define SETTLES "audit: {replicated: true, within: 20s, catch_up: 5s, settle: 2m}\n"
#define PATIENT "audit: {within: 100s}\n"
#define EXPECTS(list) WORKLOAD("register, keys: 1") "expect: [" list "]\n"
#define SLOW .silent = ALL, .silent_s = 100, .limit_s = 130

struct scenario {
    const char *name, *text;
    node_set lagging, silent, garbled, down, starting, also_leading;
    node_set readable, probed; /* the baseline that was measured before the load */
    node_set read_only;
    node_set crashed; /* A restart loop of these nodes ended between the load and the audit. */
    unsigned ready_s,
        longest_s;     /* These are the limit of `ready`, and the most that the audit takes. */
    const char *error; /* Silent nodes return this. */
    bool is_leaderless, has_never_served;
    int lag;                /* A lagging node lacks this many writes at first, */
    unsigned fetch_every_s; /* and fetches one at this interval, unless it is 0. */
    unsigned silent_s;
    unsigned late_probe_every; /* The probe fails on n3 for 5 s, and then succeeds this rarely. */
    unsigned stuck_s;          /* From the fault until this time, no compare-and-set is answered. */
    node_set stopped;          /* These nodes lack all writes. */
    int holder; /* This owner has the lock until it is released or `held_s` is over. */
    unsigned held_s;
    bool is_read_only, is_interrupted, cannot_release;
    node_set unready; /* These fail the test of readiness for `unready_s`, or else for good. */
    unsigned unready_s;
    unsigned ready_ms;   /* Until then, they are ready for this long in every 4 s. */
    unsigned phase_ms;   /* The audit begins this far into that cycle. */
    bool was_observed;   /* The observer has seen that cycle, too. */
    unsigned relapse_s;  /* Otherwise, it has seen n2 be ready from 1 s on, except at this time. */
    const char *purpose; /* A wait must give this reason. */
    node_set former_leaders, named_master;
    unsigned limit_s; /* Unless this is 0, it replaces the default time limit. */
    bool has_failed;  /* The first expectation has failed. */
    /* The expected findings follow. A text that is NULL must be empty. */
    const char *violation, *warning, *outage, *stale;
    size_t final_count;
};

static struct scenario scenarios[] = {
    {"healthy", .text = SERVES REPLICATED},
    {"missed deadline", EXPECTS("recovers within 2s"), SLOW, .has_failed = true, .longest_s = 3,
     .outage = "after the"},
    {"missed deadline beside a pass", EXPECTS("recovers within 2s, no node crashes"), SLOW,
     .has_failed = true, .longest_s = 22, .outage = "after the"},
    {"missed deadline beside an open result", EXPECTS("recovers within 2s, serves again"), SLOW,
     .has_failed = true},
    {"known missed deadline", EXPECTS("recovers within 2s") "expected: fail\n", SLOW,
     .has_failed = true},
    {"slow node without a deadline", EXPECTS("all nodes come back"), SLOW, .has_failed = true},
    {"slow node with a long deadline", EXPECTS("recovers within 120s"), SLOW},
    {"slow node without a failure", EXPECTS("no node crashes"), SLOW},
    {"total loss", REGISTER, .lagging = ALL, .lag = WRITES, .violation = "n1,n2,n3 still lacked"},
    {"loss on a replica", REGISTER REPLICATED, .lagging = N3, .lag = 1, .violation = "n3 still"},
    {"loss on a possible shard", REGISTER, .lagging = N3, .lag = 1, .warning = "n3 still"},
    {"loss on the leader", REGISTER, .lagging = N1, .lag = 1, .violation = "n1 still"},
    {"slow but steady replica", REGISTER REPLICATED, .lagging = N3, .lag = 4, .fetch_every_s = 3},
    {"replica that needs a stated time", REGISTER SETTLES, .lagging = N3, .lag = 1,
     .fetch_every_s = 100},
    {"loss that a stated time mends", SET SETTLES, .lagging = ALL, .lag = 1, .fetch_every_s = 100,
     .final_count = WRITES},
    {"loss that outlasts a stated time", REGISTER SETTLES, .lagging = ALL, .lag = WRITES,
     .violation = "still lacked acknowledged data 120."},
    {"warning that gets no stated time", REGISTER "audit: {settle: 2m}\n", .lagging = N3, .lag = 1,
     .warning = "n3 still", .longest_s = 11},
    {"slow restart", SERVES REPLICATED, .starting = ALL, .silent = ALL, .silent_s = 15},
    {"dead cluster", SERVES, .silent = ALL, .silent_s = NEVER, .outage = "could not be read"},
    {"dead replica without clients", REGISTER REPLICATED, .silent = N3, .silent_s = NEVER,
     .outage = "of n3"},
    {"dead shard", REGISTER, .silent = N2, .silent_s = NEVER, .warning = "of n2"},
    {"node left down", SERVES REPLICATED, .down = N2, .silent = N2, .silent_s = NEVER},
    {"majority left down", SERVES, .down = N2 | N3, .silent = ALL, .silent_s = NEVER,
     .outage = "of n1"},
    {"majority left down on purpose", SERVES, .down = N2 | N3, .silent = ALL, .silent_s = NEVER,
     .outage = "n2,n3 were left down, and"},
    {"restart loop without a workload", "workload: {}\nexpect: [serves again]\n" PATIENT,
     .crashed = N2, .silent = ALL, .ready_s = 90, .longest_s = 1,
     .outage = "n2 crashed and stayed down, and"},
    {"restart loop beside unreadable data", SERVES PATIENT, .crashed = N2, .silent = ALL,
     .silent_s = NEVER, .ready_s = 15, .longest_s = 10, .outage = "n2 crashed and stayed down"},
    {"node that served reads before", SERVES, .readable = ALL, .silent = N3, .silent_s = NEVER,
     .warning = "of n3", .outage = "n3 had served reads"},
    {"slow first start before a final check",
     EXPECTS("checks pass") "timeline: [{at: end, check: {node: n1, command: [test]}}]\n",
     .has_never_served = true, .silent = ALL, .silent_s = 5},
    {"node that never served", SERVES, .readable = N1 | N2, .silent = N3, .silent_s = NEVER},
    {"former leader that refuses reads", SERVES, .readable = N2, .silent = N2, .silent_s = NEVER},
    {"node that is slow to serve again", SERVES, .readable = ALL, .silent = N3, .silent_s = 8},
    {"probe that returns at the limit", SERVES PROBE("n1, n2, n3") "audit: {within: 5s}\n",
     .probed = ALL, .late_probe_every = 1},
    {"probe that returns at the limit, but mostly fails",
     SERVES PROBE("n1, n2, n3") "audit: {within: 5s}\n", .probed = ALL, .late_probe_every = 4},
    {"writable role that has moved", SERVES, .read_only = N1},
    {"writable role that is lost", SERVES, .read_only = N2 | N3,
     .outage = "n2 had accepted writes"},
    {"writable node left down", SERVES, .readable = ALL, .down = N2, .read_only = N2 | N3},
    {"probe that one node fails", SERVES PROBE("n1, n2, n3"), .probed = ALL, .silent = N3,
     .silent_s = NEVER, .outage = "n3 had answered the probe up"},
    {"former leader that stays", SERVES, .also_leading = N2, .outage = "n1,n2 all led"},
    {"replica that never replicates", SERVES, .starting = N2, .unready = N2,
     .stale = "n2, a replica of n1"},
    {"replica that resynchronizes", SERVES, .starting = N2, .unready = N2, .unready_s = 15},
    {"replica that is ready within a stated time", SERVES SETTLES, .starting = N2, .unready = N2,
     .unready_s = 100},
    {"replica that is ready at once", SERVES, .starting = N2, .longest_s = 1},
    {"replica that keeps resynchronizing", SERVES, .starting = N2, .unready = N2, .ready_ms = 500,
     .stale = "n2, a replica of n1, has not stayed ready"},
    {"replica that only seems to come back", EXPECTS("all nodes come back"), .starting = N2,
     .unready = N2, .ready_ms = 500, .stale = "has not stayed ready"},
    {"replica that needs two attempts", SERVES, .starting = N2, .unready = N2, .ready_ms = 500,
     .unready_s = 4, .longest_s = 10},
    {"second attempt after the limit", SERVES "audit: {within: 1s}\n", .starting = N2,
     .unready = N2, .ready_ms = 500, .unready_s = 4},
    {"replica that drops out often", SERVES, .starting = N2, .unready = N2, .ready_ms = 3000,
     .phase_ms = 2500, .stale = "has not stayed ready"},
    {"replica that has flapped during the load", SERVES, .starting = N2, .unready = N2,
     .ready_ms = 3000, .was_observed = true, .stale = "has not stayed ready"},
    {"replica that drops out between two surveys", SERVES, .starting = N2, .unready = N2,
     .ready_ms = 3950, .was_observed = true, .stale = "has not stayed ready"},
    {"replica that has outlasted its relapse", SERVES, .starting = N2, .relapse_s = 3,
     .longest_s = 1},
    {"replica with one late relapse", SERVES, .starting = N2, .relapse_s = 8, .longest_s = 10,
     .purpose = "the replicas stay ready"},
    {"replica that only seems to have failed", EXPECTS("all nodes come back within 5s"),
     .starting = N2, .unready = N2, .unready_s = 15, .has_failed = true},
    {"replica that is as slow as a start", SERVES "audit: {within: 1s}\n", .starting = N2,
     .unready = N2, .unready_s = 15, .ready_s = 30},
    {"replica of which nothing is expected", REGISTER, .starting = N2, .unready = N2},
    {"test of readiness that the master fails too", SERVES, .starting = N2, .unready = ALL},
    {"fenced former master", SERVES, .starting = N2, .unready = N2, .former_leaders = N2},
    {"former master that names its successor", SERVES, .starting = N2, .unready = N2,
     .former_leaders = N2, .named_master = N1, .stale = "n2, a replica of n1"},
    {"replica after a complete failover", SERVES, .starting = N2, .unready = N3,
     .former_leaders = N2, .stale = "n3, a replica of n1"},
    {"replica that names a dead master", SERVES, .down = N2, .unready = N3, .named_master = N2},
    {"replica that may follow a dead master", SERVES, .down = N2, .unready = N3,
     .former_leaders = N2},
    {"no leader", SERVES, .is_leaderless = true, .outage = "no node was the leader"},
    {"hung node without a load", "workload: {}\nexpect: [serves again]\n", .silent = N2,
     .outage = "n2 had responded"},
    {"vanished table", SET, .silent = ALL, .silent_s = NEVER, .error = "no such table: t",
     .violation = "n1 had vanished: no such", .outage = "n1 had vanished"},
    {"vanished table on one node", REGISTER, .silent = N2, .silent_s = NEVER,
     .error = "no such table: t", .violation = "n2 had vanished", .warning = "of n2",
     .outage = "n2 had vanished"},
    {"table that comes back", SET, .silent = ALL, .silent_s = 5, .error = "no such table: t",
     .final_count = WRITES},
    {"table that a node never had", REGISTER, .silent = N3, .silent_s = NEVER,
     .error = "no such table: t"},
    {"garbage", REGISTER, .garbled = N2, .violation = "unexpected value '777'"},
    {"read-only after a script", REGISTER, .is_read_only = true, .warning = "no node accepted"},
    {"read-only but expected to serve", SERVES, .is_read_only = true, .outage = "no node accepted"},
    {"compare-and-set that hangs", SERVES, .stuck_s = NEVER, .outage = "the operation 'cas'"},
    {"compare-and-set that returns", SERVES, .stuck_s = 5, .longest_s = 10},
    {"different errors", SERVES, .is_read_only = true,
     .outage = "on n1 it failed with 'full'; on n2 it failed with 'replica'"},
    {"leader that catches up", SET, .lagging = N1, .lag = 1, .fetch_every_s = 1,
     .final_count = WRITES},
    {"leader that has lost elements", SET, .lagging = N1, .lag = 2, .violation = "n1 still",
     .final_count = WRITES - 2},
    {"two leaders", SET, .also_leading = N2, .outage = "2 nodes report"},
    {"named node", WORKLOAD("set, final: n2") "expect: [no acknowledged write lost]\n" REPLICATED,
     .lagging = N1, .lag = 2, .final_count = WRITES},
    {"tolerated loss", WORKLOAD("set") "expect: [acknowledged writes lost at most 2]\n" REPLICATED,
     .lagging = N3, .lag = 2, .warning = "n3 still", .final_count = WRITES},
    {"loss beside a stopped replica", LOG REPLICATED, .lagging = ALL, .lag = 1, .stopped = N3,
     .violation = "; in total, n3 lacked 6 writes"},
    {"replicas that lag unequally", LOG REPLICATED, .lagging = N2, .lag = 2, .stopped = N3,
     .violation = "; in total, n3 lacked 6 writes"},
    {"empty polls", .text = LOG},
    {"truncated log", LOG, .lagging = ALL, .lag = 1, .violation = "such as 6"},
    {"probe of a chosen node", REGISTER PROBE("n3"), .silent = N3, .silent_s = NEVER,
     .warning = "the probe up"},
    {"required probe", SERVES PROBE("n3"), .silent = N3, .silent_s = NEVER,
     .outage = "the probe up"},
    {"dead cluster under a command", "workload: {command: [tests]}\nexpect: [command succeeds]\n",
     .starting = ALL, .outage = "become ready"},
    {"lock that a client left behind", LOCK(""), .holder = 2, .held_s = NEVER},
    {"stuck lock", LOCK(""), .holder = NEVER, .held_s = NEVER, .outage = "still held"},
    {"broken release", LOCK(""), .holder = NEVER, .held_s = NEVER, .cannot_release = true,
     .outage = "no 'release'"},
    {"lock with a long lease", LOCK(", lease: 60s"), .holder = NEVER, .held_s = 60},
    {"lock that is free within a stated time", LOCK("") SETTLES, .holder = NEVER, .held_s = 100},
    {"interruption", SET, .silent = ALL, .silent_s = NEVER, .is_interrupted = true},
};

struct model {
    const struct scenario *scenario;
    uint64_t elapsed_ns;
    unsigned polls, late_probes;
    bool is_released, has_given_purpose;
};

static uint64_t now_ns(void *context)
{
    return END_NS + ((struct model *)context)->elapsed_ns;
}

static int wait_until(void *context, uint64_t until_ns, const char *reason)
{
    struct model *model = context;
    assert_true(reason[0]);
    model->has_given_purpose |=
        model->scenario->purpose && strstr(reason, model->scenario->purpose);
    model->elapsed_ns = until_ns - END_NS;
    return model->scenario->is_interrupted ? -ECANCELED : 0;
}

static node_set find_exits(void *context, node_set *crashed)
{
    return *crashed = ((struct model *)context)->scenario->crashed;
}

static int find_leaders(void *context, node_set nodes, node_set *leaders, struct error *error)
{
    (void)error;
    const struct scenario *scenario = ((struct model *)context)->scenario;
    *leaders = scenario->is_leaderless ? 0 : nodes & (N1 | scenario->also_leading);
    return 0;
}

static bool responds(void *context, size_t node, struct history_operation *outcome)
{
    (void)outcome;
    return !node_set_has(((struct model *)context)->scenario->silent, node);
}

static struct readiness_history observe_replica(const struct model *model)
{
    const struct scenario *scenario = model->scenario;
    struct readiness_history history = {0};
    for (uint64_t at_ns = NS_PER_S; at_ns <= END_NS + model->elapsed_ns; at_ns += 50 * NS_PER_MS) {
        uint64_t phase_ms = (at_ns + END_NS) / NS_PER_MS % 4000; /* This is 0 at END_NS. */
        readiness_note(&history, at_ns,
                       scenario->was_observed ? phase_ms < scenario->ready_ms
                                              : at_ns != scenario->relapse_s * NS_PER_S);
    }
    return history;
}

static void read_statuses(void *context, node_set nodes, struct audit_status *statuses)
{
    const struct model *model = context;
    const struct scenario *scenario = model->scenario;
    bool has_caught_up = model->elapsed_ns >= (scenario->unready_s ?: NEVER) * NS_PER_S;
    has_caught_up |=
        (model->elapsed_ns / NS_PER_MS + scenario->phase_ms) % 4000 < scenario->ready_ms;
    statuses[node_set_first(N2)].history = observe_replica(model);
    for (; nodes; nodes &= nodes - 1) {
        size_t node = node_set_first(nodes);
        text_append(&statuses[node].lines, "role:%s\r\nready:%d\r\n", node ? "replica" : "leader",
                    has_caught_up || !node_set_has(scenario->unready, node));
        statuses[node].names_master = scenario->named_master != 0;
        statuses[node].master = scenario->named_master;
    }
}

static int64_t last_value(const struct model *model, size_t node)
{
    const struct scenario *scenario = model->scenario;
    int64_t lag = node_set_has(scenario->lagging, node) ? scenario->lag : 0;
    lag = node_set_has(scenario->stopped, node) ? WRITES : lag;
    if (scenario->fetch_every_s)
        lag -= (int64_t)(model->elapsed_ns / NS_PER_S / scenario->fetch_every_s);
    return lag > 0 ? WRITES - lag : WRITES;
}

/* Only every third poll returns a message. */
static int serve(void *context, size_t node, struct workload_request *request, uint64_t deadline_ns)
{
    struct model *model = context;
    const struct scenario *scenario = model->scenario;
    struct history_operation *operation = &request->operation;
    int64_t last = last_value(model, node);
    assert_true(deadline_ns > now_ns(model));
    bool is_read_only = scenario->is_read_only || node_set_has(scenario->read_only, node);
    if (scenario->error && node_set_has(scenario->silent, node))
        snprintf(operation->reason, sizeof(operation->reason), "%s", scenario->error);
    if (is_read_only)
        snprintf(operation->reason, sizeof(operation->reason), "%s", node ? "replica" : "full");
    if ((node_set_has(scenario->silent, node) &&
         model->elapsed_ns < scenario->silent_s * NS_PER_S) ||
        (is_read_only && !history_reads(operation->function)))
        return 0;
    if (operation->function == HISTORY_CAS && model->elapsed_ns < scenario->stuck_s * NS_PER_S)
        return 0;
    operation->outcome = HISTORY_OK;
    if (operation_takes(operation->function, OPERATION_TAKES_OWNER)) {
        if (operation->function == HISTORY_RELEASE && scenario->cannot_release)
            operation->outcome = HISTORY_UNKNOWN;
        model->is_released |=
            operation->function == HISTORY_RELEASE && operation->value == scenario->holder;
        if (operation->function == HISTORY_ACQUIRE && !model->is_released &&
            model->elapsed_ns < scenario->held_s * NS_PER_S)
            operation->outcome = HISTORY_MISMATCH;
        return 0;
    }
    if (operation->function == HISTORY_READ) {
        operation->value = node_set_has(scenario->garbled, node) ? 777 : last ? last : HISTORY_NIL;
        return 0;
    }
    request->elements = memory_allocate_zeroed(WRITES, sizeof(*request->elements));
    for (int64_t value = 1; operation->function == HISTORY_LIST && value <= last; value++)
        request->elements[request->count++] = value;
    if (operation->function == HISTORY_POLL && ++model->polls % 3 == 0 && operation->value < last) {
        request->elements[request->count++] = operation->value;
        request->elements[request->count++] = operation->value + 1;
    }
    return 0;
}

static int serve_probe(void *context, size_t probe, size_t node, struct workload_request *request,
                       uint64_t deadline_ns)
{
    struct model *model = context;
    unsigned every = node_set_has(N3, node) ? model->scenario->late_probe_every : 0;
    if (every && (model->elapsed_ns < 5 * NS_PER_S || model->late_probes++ % every))
        return 0;
    assert_int_equal(probe, 0);
    return serve(context, node, request, deadline_ns);
}

/* The clients have used only n1 and n2. */
static void record_writes(struct history *history, enum experiment_workload_kind kind)
{
    for (unsigned i = 1; i <= WRITES; i++) {
        struct history_operation write = {.function = kind == EXPERIMENT_SET    ? HISTORY_ADD
                                                      : kind == EXPERIMENT_LOG  ? HISTORY_SEND
                                                      : kind == EXPERIMENT_LOCK ? HISTORY_ACQUIRE
                                                                                : HISTORY_WRITE,
                                          .value = i,
                                          .invoke_ns = i * NS_PER_MS,
                                          .return_ns = i * NS_PER_MS + 1};
        snprintf(write.key, sizeof(write.key), "%s", kind == EXPERIMENT_SET ? "set" : "k1");
        snprintf(write.node, sizeof(write.node), "n%u", 1 + i % 2);
        history_add(history, &write);
    }
}

/* One is answered before the fault, and one fails after it. */
static void record_comparisons(struct history *history)
{
    struct history_operation operation = {.function = HISTORY_CAS,
                                          .outcome = HISTORY_MISMATCH,
                                          .key = "k1",
                                          .node = "n1",
                                          .value = WRITES,
                                          .invoke_ns = 50 * NS_PER_MS};
    history_add(history, &operation);
    operation.outcome = HISTORY_FAIL;
    operation.invoke_ns = operation.return_ns = operation.settled_ns = END_NS - NS_PER_S;
    history_add(history, &operation);
}

static void assert_finding(const char *found, const char *expected)
{
    if (!expected || !strstr(found, expected))
        assert_string_equal(found, expected ? expected : "");
}

static int parse(const char *sections, struct experiment *experiment, struct error *error)
{
    char text[1024];
    snprintf(text, sizeof(text), CLUSTER "%s", sections);
    return experiment_parse(text, strlen(text), "t.yaml", experiment, error);
}

static void find_failures(void *context, bool *has_failed)
{
    has_failed[0] = ((const struct model *)context)->scenario->has_failed;
}

static void audit_scenario(void **state)
{
    static const struct audit_operations operations = {now_ns,
                                                       wait_until,
                                                       find_exits,
                                                       find_leaders,
                                                       serve,
                                                       .probe = serve_probe,
                                                       .responds = responds,
                                                       .read_statuses = read_statuses,
                                                       .find_failures = find_failures};
    const struct scenario *scenario = *state;
    struct experiment experiment;
    struct error error = {0};
    struct history history = {0}, probes = {0};
    struct model model = {.scenario = scenario};
    struct check_audit findings;
    struct check_baseline baseline = {
        .has_single_leader = true, .reads = scenario->readable, .probes = {scenario->probed}};
    struct check_period period = {.end_ns = END_NS,
                                  .alive = ALL & ~(scenario->down | scenario->starting),
                                  .restarting = scenario->starting};
    memset(period.membership, CHECK_MEMBER, NODES);
    if (parse(scenario->text, &experiment, &error) < 0)
        fail_msg("%s", error.message);
    experiment.cluster.ready_within_ns = scenario->ready_s ? scenario->ready_s * NS_PER_S : END_NS;
    if (scenario->limit_s)
        experiment.audit.within_ns = scenario->limit_s * NS_PER_S;
    if (!scenario->has_never_served) {
        record_writes(&history, experiment.workload.kind);
        history_add(&probes, &(struct history_operation){.key = "up", .node = "n3"});
    }
    if (scenario->stuck_s)
        record_comparisons(&history);
    struct check_period periods[] = {period, period, period};
    periods[1] = (struct check_period){
        .begin_ns = 100 * NS_PER_MS, .end_ns = 200 * NS_PER_MS, .faulty = true};
    struct audit_setup setup = {.experiment = &experiment,
                                .operations = &operations,
                                .context = &model,
                                .periods = periods,
                                .period_count = 3,
                                .history = &history,
                                .probes = &probes,
                                .baseline = &baseline,
                                .leaders = N1 | scenario->former_leaders};

    assert_int_equal(audit_run(&setup, &findings, &error),
                     scenario->is_interrupted ? -ECANCELED : 0);
    if (scenario->late_probe_every) /* With so short a baseline, a control run has to confirm it. */
        assert_int_equal(findings.shortfalls.count, scenario->late_probe_every > 1);
    assert_finding(findings.violation, scenario->violation);
    assert_finding(findings.warning, scenario->warning);
    assert_finding(findings.stale_replica.reason, scenario->stale);
    assert_finding(findings.outage, scenario->outage);
    assert_int_equal(findings.service == CHECK_SERVICE_LOST, scenario->outage && !scenario->down &&
                                                                 !scenario->crashed &&
                                                                 !scenario->cannot_release);
    assert_int_equal(model.has_given_purpose, scenario->purpose != NULL);
    if (scenario->longest_s)
        assert_compare(model.elapsed_ns, <=, scenario->longest_s * NS_PER_S);
    assert_int_equal(history.final.count, scenario->final_count);
    unsigned replica_s = scenario->unready_s ? scenario->unready_s + STEADY_S : 0;
    uint64_t suspicion_ns = scenario->late_probe_every ? TIMES_SILENCE_NS : 0;
    assert_compare(model.elapsed_ns, <=,
                   experiment.audit.within_ns + suspicion_ns + experiment.audit.catch_up_ns +
                       times_settle_or_ns(&experiment.audit, 0) + replica_s * NS_PER_S +
                       experiment.workload.lease_ms * NS_PER_MS);
    history_free(&history);
    history_free(&probes);
    history_free(&findings.requests);
    experiment_free(&experiment);
}

static void options_are_parsed(void **state)
{
    (void)state;
    struct experiment experiment;
    struct error error = {0};
    assert_int_equal(parse(REGISTER REPLICATED, &experiment, &error), 0);
    assert_int_equal(experiment.audit.within_ns, 20 * NS_PER_S);
    assert_int_equal(experiment.audit.catch_up_ns, 5 * NS_PER_S);
    assert_true(experiment.audit.is_replicated);
    experiment_free(&experiment);
    assert_int_equal(parse(REGISTER "replay: true\n", &experiment, &error), 0);
    assert_false(experiment.audit.is_replicated);
    experiment_free(&experiment);
    assert_int_equal(parse(REGISTER "audit: {within: 1ms}\n", &experiment, &error), -EINVAL);
    assert_int_equal(parse(REGISTER "audit: {replicas: 3}\n", &experiment, &error), -EINVAL);
}

static void the_limit_on_localhost_follows_the_start(void **state)
{
    (void)state;
    static const struct {
        const char *keys;
        unsigned start_s, limit_s;
    } cases[] = {{"expect: [serves again]", 0, 30},
                 {"expect: [serves again]", 20, 90},
                 {"expect: [serves again]", 100, 130},
                 {"expect: [recovers within 50s]", 1, 80},
                 {"expect: [serves again]\n" PATIENT, 1, 100}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct experiment experiment;
        struct error error = {0};
        char text[1024];
        snprintf(
            text, sizeof(text),
            "name: t\nduration: 60s\ntimeline: [{at: 1s, kill: a, for: 1s}]\n"
            "cluster: {network: localhost, launcher: start, nodes: {a: 8000}}\n" PROBE("a") "%s",
            cases[i].keys);
        if (experiment_parse(text, strlen(text), "t.yaml", &experiment, &error) < 0)
            fail_msg("%s", error.message);
        uint64_t usual_ns = defaults_begin_first_start(&experiment);
        defaults_end_first_start(&experiment, usual_ns, cases[i].start_s * NS_PER_S);
        assert_int_equal(experiment.audit.within_ns, cases[i].limit_s * NS_PER_S);
        experiment_free(&experiment);
    }
}

int main(void)
{
    enum { COUNT = sizeof(scenarios) / sizeof(scenarios[0]) };
    struct CMUnitTest tests[COUNT + 2] = {
        cmocka_unit_test(options_are_parsed),
        cmocka_unit_test(the_limit_on_localhost_follows_the_start)};
    for (size_t i = 0; i < COUNT; i++)
        tests[i + 2] = (struct CMUnitTest){
            .name = scenarios[i].name, .test_func = audit_scenario, .initial_state = &scenarios[i]};
    return cmocka_run_group_tests_name("audit", tests, NULL, NULL);
}
