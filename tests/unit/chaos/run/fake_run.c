#include "tests/unit/chaos/run/fake_run.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "chaos/run/pacing.h"
#include "chaos/run/rehearsal.h"
#include "proxy/base/minmax.h"
#include "tests/lib/files.h"

constexpr uint64_t START_MS = 1000000;
constexpr uint64_t LIMIT_MS = 600000;
enum { CLIENTS_PER_NODE = 4 };

struct fake_world world;

static struct machinery {
    const struct experiment_workload *workload;
    enum cluster_node_state states[FAKE_NODES];
    uint64_t sent_ms[FAKE_NODES];
    unsigned request_counts[FAKE_NODES], formation_polls;
    const char *errors[FAKE_NODES];
    char directory[32];
    json_t *episodes;
} own;

static uint64_t now_ns(void)
{
    return (START_MS + world.now_ms) * NS_PER_MS;
}

static size_t node_of(const struct history_operation *operation)
{
    return (size_t)(operation->node[1] - '1');
}

/* ---- the clients ----------------------------------------------------------------------------- */

static struct fake_response respond(size_t node, bool reads)
{
    if (own.states[node] == CLUSTER_DOWN)
        return (struct fake_response){.latency_ms = 1, .error = "connection refused"};
    if (node_set_has(world.faulty, node))
        return (struct fake_response){.latency_ms = FAKE_HANGS_MS};
    return world.serve ? world.serve(node, reads) : (struct fake_response){.latency_ms = 2};
}

static void send_request(size_t node)
{
    bool reads = world.has_probe || own.request_counts[node]++ % 3 == 2;
    const struct fake_response response = respond(node, reads);
    uint64_t timeout_ns = world.pace.limits.timeout_ns ?: own.workload->timeout_ns;
    uint64_t end_ns = now_ns() + min_uint64(response.latency_ms * NS_PER_MS, timeout_ns);
    bool times_out = response.latency_ms * NS_PER_MS > timeout_ns;
    struct history_operation operation = {.function = reads ? HISTORY_READ : HISTORY_WRITE,
                                          .outcome = response.error ? HISTORY_FAIL : HISTORY_OK,
                                          .invoke_ns = now_ns(),
                                          .return_ns = times_out ? HISTORY_NEVER : end_ns,
                                          .settled_ns = end_ns,
                                          .timed_out = times_out,
                                          .could_not_start = response.could_not_start};
    if (times_out)
        operation.outcome = HISTORY_UNKNOWN;
    own.errors[node] = times_out ? HISTORY_TIMED_OUT : response.error;
    snprintf(operation.node, sizeof(operation.node), "n%zu", node + 1);
    snprintf(operation.reason, sizeof(operation.reason), "%s", own.errors[node] ?: "");
    history_add(&world.sent, &operation);
    own.sent_ms[node] = world.now_ms;
}

static void send_due_requests(void)
{
    for (size_t node = 0; node < FAKE_NODES; node++) {
        uint64_t interval_ns = pace_find_stride(&world.pace, own.workload, node) *
                               pace_find_shortest_interval_ns(own.workload, world.pace.nodes);
        if (own.sent_ms[node] && world.now_ms < own.sent_ms[node] + interval_ns / NS_PER_MS)
            continue;
        unsigned in_flight = 0;
        for (size_t i = 0; i < world.sent.count; i++)
            in_flight += node_of(&world.sent.operations[i]) == node &&
                         world.sent.operations[i].settled_ns > now_ns();
        if (in_flight < (pace_is_unknown(&world.pace) ? 1 : CLIENTS_PER_NODE))
            send_request(node);
    }
}

static void copy_operations(struct threads *, struct history *copy)
{
    for (size_t i = 0; i < world.sent.count; i++)
        if (world.sent.operations[i].settled_ns <= now_ns())
            history_add(copy, &world.sent.operations[i]);
}

static uint64_t find_settled_ns(const struct threads *)
{
    for (size_t i = 0; i < world.sent.count; i++)
        if (world.sent.operations[i].settled_ns > now_ns())
            return world.sent.operations[i].invoke_ns;
    return now_ns();
}

static void find_overdue(struct threads *, uint64_t *sent_ns)
{
    memset(sent_ns, 0, FAKE_NODES * sizeof(*sent_ns));
    for (size_t i = 0; i < world.sent.count; i++) {
        const struct history_operation *operation = &world.sent.operations[i];
        if (operation->settled_ns > now_ns() && operation->invoke_ns + NS_PER_S / 2 < now_ns())
            sent_ns[node_of(operation)] = operation->invoke_ns;
    }
}

static uint64_t find_cost_ns(struct threads *)
{
    return world.cost_ms * NS_PER_MS;
}

static void explain_cost(struct threads *, struct text *out)
{
    if (world.shell_cause)
        text_append(out, "; %s", world.shell_cause);
}

static void quote_failure(struct threads *, size_t node, struct text *request,
                          struct text *response)
{
    text_append(request, "./check.sh");
    text_append(response, "%s", own.errors[node] ?: "");
}

static bool have_repeats(struct threads *)
{
    return world.now_ms < world.repeats_until_ms;
}

static void set_pace(struct threads *, const struct pace_limits *limits)
{
    world.pace.limits = *limits;
}

static void set_steady(struct threads *, node_set nodes)
{
    world.pace.steady = nodes;
}

/* ---- the audit and the cluster --------------------------------------------------------------- */

static int find_page_size(const struct load *, const struct driver_setup *, struct nemesis *,
                          enum audit_moment, size_t *size, struct error *)
{
    *size = world.page_size;
    return 0;
}

static int check_first_writes(struct load *, const struct driver_setup *, struct nemesis *,
                              bool *are_missing, struct error *)
{
    *are_missing = world.lacks_first_writes;
    return 0;
}

static int check_writes(struct load *, const struct driver_setup *, struct nemesis *,
                        struct history *, uint64_t, bool, struct audit_spot_check *result,
                        struct error *)
{
    *result = world.spot_check;
    world.checked_ms = world.now_ms;
    return 0;
}

static struct activity *create_activity(struct real_cluster *)
{
    return NULL;
}

static bool is_starting(struct activity *, uint64_t)
{
    return world.now_ms < world.starting_ms;
}

static struct check_statuses *find_statuses(const struct real_cluster *, size_t)
{
    return nullptr;
}

static void find_calls(struct real_cluster *, node_set *)
{
}

static int poll_formation(struct real_cluster *, struct process *, bool *is_formed, struct error *)
{
    *is_formed = ++own.formation_polls % world.formation_attempts == 0;
    return 0;
}

static const struct load_operations load_operations = {
    .now_ns = now_ns,
    .copy_operations = copy_operations,
    .find_settled_ns = find_settled_ns,
    .find_overdue = find_overdue,
    .find_cost_ns = find_cost_ns,
    .explain_cost = explain_cost,
    .quote_failure = quote_failure,
    .have_repeats = have_repeats,
    .set_pace = set_pace,
    .set_steady = set_steady,
    .find_page_size = find_page_size,
    .check_first_writes = check_first_writes,
    .check_writes = check_writes,
    .create_activity = create_activity,
    .is_starting = is_starting,
    .find_statuses = find_statuses,
    .find_calls = find_calls,
    .poll_formation = poll_formation,
};

/* ---- what the nemesis sees ------------------------------------------------------------------- */

static void follow_faults(void)
{
    node_set faulty = nemesis_find_minority(world.run.nemesis);
    for (size_t node = 0; node < FAKE_NODES; node++)
        faulty |= own.states[node] == CLUSTER_RUNNING ? 0 : node_set_of(node);
    if (faulty == world.faulty)
        return;
    world.fault_count += !world.faulty;
    assert_compare(world.fault_count, <=, sizeof(world.faults_ms) / sizeof(world.faults_ms[0]));
    if (!faulty || !world.faulty)
        world.faults_ms[world.fault_count - 1][!faulty] = world.now_ms;
    world.faulty = faulty;
    world.changed_ms = world.now_ms;
}

static uint64_t read_clock(void *)
{
    return now_ns();
}

static int wait_until(void *, uint64_t until_ns, struct error *)
{
    follow_faults();
    while (now_ns() < until_ns) {
        assert_compare(++world.now_ms, <, LIMIT_MS);
        if (world.now_ms % 10 == 0)
            send_due_requests();
    }
    return 0;
}

static enum cluster_node_state read_state(void *, size_t node)
{
    return own.states[node];
}

static bool leads(void *, size_t, uint64_t *)
{
    return false;
}

static bool poll_exit(void *, struct cluster_exit *exit)
{
    if (!world.exits_ms || world.now_ms < world.exits_ms)
        return false;
    *exit = (struct cluster_exit){.at_ns = now_ns(), .status = 70, .what = "exit status 70"};
    own.states[0] = CLUSTER_DOWN;
    world.exits_ms = 0;
    return true;
}

static int change_network(void *, const struct cluster_change *, struct error *)
{
    return 0;
}

static int measure(void *, struct cluster_rule *rule, struct text *evidence, struct error *)
{
    text_append(evidence, "the traffic of %s", rule->name);
    return !world.is_quiet;
}

static int send_signal(void *, const struct experiment_step *step, node_set nodes, struct error *)
{
    for (; nodes; nodes &= nodes - 1)
        own.states[node_set_first(nodes)] = step->action == EXPERIMENT_PAUSE    ? CLUSTER_PAUSED
                                            : step->action == EXPERIMENT_RESUME ? CLUSTER_RUNNING
                                                                                : CLUSTER_DOWN;
    return 0;
}

static int confirm(void *, const struct experiment_step *step, size_t node,
                   struct cluster_outcome *outcome, struct error *)
{
    if (step->action == EXPERIMENT_RESTART)
        own.states[node] = CLUSTER_RUNNING;
    text_append(&outcome->evidence, "n%zu has obeyed", node + 1);
    return 0;
}

static const struct cluster_operations cluster_operations = {.now = read_clock,
                                                             .wait = wait_until,
                                                             .state = read_state,
                                                             .leads = leads,
                                                             .poll_exit = poll_exit,
                                                             .change_network = change_network,
                                                             .measure = measure,
                                                             .signal = send_signal,
                                                             .confirm = confirm};

/* ---- the run --------------------------------------------------------------------------------- */

static void parse_experiment(const char *keys)
{
    struct text text = {0};
    text_append(&text,
                "format: 11\nname: test\nduration: 30s\n%s\n"
                "cluster: {network: localhost, launcher: start, "
                "nodes: {n1: 7001, n2: 7002, n3: 7003}%s",
                keys, world.cluster ?: "");
    if (world.has_probe)
        text_append(&text,
                    "}\nworkload: {}\nprobes: {check: {shell: ./check.sh, every: 100ms%s}}\n"
                    "expect: [no node crashes]\n",
                    world.probe ?: "");
    else
        text_append(&text, ", system: client, client: {calibrate: true, "
                           "write: 'put {port} {value}', read: 'list {port}'}}\n"
                           "workload: {kind: unique-keys, clients: 12, rate: 60}\n"
                           "expect: [no node crashes, no acknowledged write lost]\n");
    if (experiment_parse(text.data, text.length, "test", &world.context.experiment, &world.error))
        fail_msg("%s\n%s", world.error.message, text.data);
    text_free(&text);
}

static void open_directory(struct report *report)
{
    snprintf(own.directory, sizeof(own.directory), "/tmp/sever-pacing-XXXXXX");
    report->directory = world.context.directory = files_begin(own.directory);
    report->directory_fd = open(own.directory, O_DIRECTORY | O_CLOEXEC);
}

void fake_start(const char *keys)
{
    struct experiment *experiment = &world.context.experiment;
    struct run *run = &world.run;
    struct load *load = &run->load;
    parse_experiment(keys);
    experiment->workload.repeats_writes = world.repeats_until_ms > 0;
    open_directory(&world.context.report);
    event_log_init(&world.context.event_log, NULL);
    world.context.options.lessons = world.lessons;
    *run = (struct run){
        .context = &world.context,
        .load = {.operations = &load_operations, .experiment = experiment, .start_ns = now_ns()},
        .has_formed = world.formation_attempts > 0};
    for (size_t node = 0; node < FAKE_NODES; node++)
        own.states[node] = CLUSTER_RUNNING;
    rehearsal_prepare(run);
    /* The operations never look at the threads. */
    *(world.has_probe ? load->probes : &load->clients) = (struct threads *)&own;
    own.workload = world.has_probe ? &experiment->probes->workload : &experiment->workload;
    world.pace = (struct pace){.limits = world.has_probe ? *load->probe_paces : load->client_pace,
                               .nodes = node_set_all(FAKE_NODES)};
    run->nemesis = nemesis_create(&(struct nemesis_setup){.experiment = experiment,
                                                          .cluster.operations = &cluster_operations,
                                                          .start_ns = now_ns(),
                                                          .stop = &run->stops});
}

int fake_forget(void **)
{
    nemesis_destroy(world.run.nemesis);
    history_free(&world.sent);
    load_free(&world.run.load);
    json_decref(own.episodes);
    if (*own.directory) {
        close(world.context.report.directory_fd);
        assert_int_equal(files_end(own.directory), 0);
        event_log_free(&world.context.event_log);
    }
    report_free(&world.context.report);
    experiment_free(&world.context.experiment);
    world = (struct fake_world){0};
    own = (struct machinery){0};
    return 0;
}

const char *fake_warnings(void)
{
    return text_get(&world.context.report.verdicts.warnings);
}

json_t *fake_read_episodes(void)
{
    char path[64];
    snprintf(path, sizeof(path), "%s/" PACING_FILE, own.directory);
    json_decref(own.episodes);
    return own.episodes = json_load_file(path, 0, NULL);
}

size_t fake_count_requests(size_t node, uint64_t from_ms)
{
    size_t count = 0;
    for (size_t i = 0; i < world.sent.count; i++) {
        uint64_t sent_ms = world.sent.operations[i].invoke_ns / NS_PER_MS - START_MS;
        count += node_of(&world.sent.operations[i]) == node && sent_ms >= from_ms &&
                 sent_ms < from_ms + 1000;
    }
    return count;
}
