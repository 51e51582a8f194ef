#include "tests/unit/chaos/nemesis/fake_cluster.h"

#include <errno.h>
#include <signal.h>

#include "chaos/experiment/step/step.h"
#include "proxy/base/monotonic.h"

static struct text *begin_call(struct fake *fake)
{
    text_append(&fake->calls, "%s%llu", fake->calls.length ? "; " : "",
                (unsigned long long)fake->now_ms);
    return &fake->calls;
}

uint64_t now(void *context)
{
    return (START_MS + ((struct fake *)context)->now_ms) * NS_PER_MS;
}

static bool responds(void *context, size_t node)
{
    const struct fake *fake = context;
    return fake->states[node] == CLUSTER_RUNNING && (!fake->is_single || !fake->signalled_ms[0] ||
                                                     fake->now_ms > fake->signalled_ms[0] + 3000);
}

int wait_until(void *context, uint64_t until_ns, struct error *error)
{
    struct fake *fake = context;
    (void)error;
    assert_compare(until_ns + (fake->start_ms > 0), >, now(fake));
    fake->slow_ms +=
        fake->writes_slowly && responds(fake, 0) ? (until_ns - now(fake)) / NS_PER_MS : 0;
    fake->now_ms = (until_ns + NS_PER_MS - 1) / NS_PER_MS - START_MS;
    fake->now_ms += fake->now_ms == fake->stall_at_ms ? fake->stall_ms : 0;
    return 0;
}

enum cluster_node_state node_state(void *context, size_t node)
{
    return ((struct fake *)context)->states[node];
}

static bool leads(void *context, size_t node, uint64_t *term)
{
    const struct fake *fake = context;
    *term = node;
    return fake->now_ms >= fake->leader_from_ms;
}

static int change_network(void *context, const struct cluster_change *change, struct error *error)
{
    struct text *call = begin_call(context);
    (void)error;
    for (size_t i = 0; i < change->removed_count; i++)
        text_append(call, " -%s", change->removed[i]->name);
    for (size_t i = 0; i < change->added_count; i++)
        text_append(call, " +%s", change->added[i]->name);
    return 0;
}

static int measure(void *context, struct cluster_rule *rule, struct text *evidence,
                   struct error *error)
{
    (void)error;
    text_append(evidence, "evidence of %s", rule->name);
    return !((struct fake *)context)->idle;
}

static int set_clock(void *context, size_t node, const struct clock_rule *rule, struct error *error)
{
    (void)error;
    text_append(begin_call(context), " %s n%zu", rule->offset_ns ? "shift" : "reset", node + 1);
    return 0;
}

static bool uses_clock(void *context, size_t node, const struct experiment_step *step, bool first,
                       struct text *evidence)
{
    (void)step;
    (void)first;
    text_append(evidence, "evidence of the clock");
    return node_state(context, node) == CLUSTER_RUNNING;
}

static int set_disk(void *context, size_t node, const struct disk_fault *fault,
                    struct text *evidence, struct error *error)
{
    struct fake *fake = context;
    (void)error;
    text_append(begin_call(fake), " %s n%zu", disk_fault_name(fault->kind), node + 1);
    fake->writes_slowly = fault->kind == DISK_SLOW_WRITE || fault->kind == DISK_SLOW_FSYNC;
    fake->slow_ms = 0;
    if (disk_fault_lasts(fault->kind) || fake->idle)
        return 0;
    assert_compare(fault->seed, >, 0);
    text_append(evidence, "damage to n%zu", node + 1);
    return 1;
}

/* The last node never uses its disk. */
static uint64_t count_disk(void *context, size_t node)
{
    const struct fake *fake = context;
    return fake->is_single ? fake->slow_ms / 30 : fake->idle ? 0 : NODES - 1 - node;
}

/* The second node never reads its first damaged file. */
static bool has_read_damage(void *context, size_t node, size_t damage)
{
    return responds(context, node) && (node != 1 || damage > 0);
}

static bool poll_exit(void *context, struct cluster_exit *exit)
{
    struct fake *fake = context;
    if (!fake->exit_ms || fake->now_ms < fake->exit_ms)
        return false;
    *exit = (struct cluster_exit){
        .at_ns = now(fake), .status = fake->life_ms ? 0 : -1, .what = "aborted"};
    exit->status = fake->exit_status ?: exit->status;
    exit->signal = fake->exit_signal;
    exit->has_segfaulted = fake->exit_signal == SIGSEGV;
    fake->states[0] = CLUSTER_DOWN;
    fake->exit_ms = 0;
    return true;
}

static int send_signal(void *context, const struct experiment_step *step, node_set nodes,
                       struct error *error)
{
    struct fake *fake = context;
    (void)error;
    text_append(begin_call(fake), " %s", step_action_name(step->action));
    for (size_t i = 0; i < NODES; i++) {
        if (!node_set_has(nodes, i))
            continue;
        text_append(&fake->calls, " n%zu", i + 1);
        fake->signalled_ms[i] = fake->now_ms;
        fake->states[i] = step->action == EXPERIMENT_PAUSE ? CLUSTER_PAUSED : CLUSTER_DOWN;
        fake->states[i] = step->action == EXPERIMENT_RESUME ? CLUSTER_RUNNING : fake->states[i];
    }
    return 0;
}

static int confirm(void *context, const struct experiment_step *step, size_t node,
                   struct cluster_outcome *outcome, struct error *error)
{
    struct fake *fake = context;
    (void)error;
    if (fake->aborts_when_signalled) {
        fake->aborts_when_signalled = false;
        fake->exit_ms = fake->now_ms;
        return -ECHILD;
    }
    if (step->action == EXPERIMENT_RESTART) {
        fake->states[node] = CLUSTER_RUNNING;
        fake->now_ms += fake->start_ms;
        fake->exit_ms = fake->life_ms ? fake->now_ms + fake->life_ms : fake->exit_ms;
    }
    text_append(&outcome->evidence, "evidence of n%zu", node + 1);
    return step_ends_fault(step) || fake->now_ms >= fake->signalled_ms[node] + fake->confirm_ms
               ? 0
               : -EAGAIN;
}

/* Every second, this pauses the first node that runs for 1.5 s. */
static void generate(void *context, uint64_t now_ns, const uint8_t *side)
{
    struct fake *fake = context;
    (void)side;
    if (fake->now_ms == fake->serves_ms)
        nemesis_note_service(fake->nemesis, node_set_of(0));
    if (!fake->generates || now_ns % NS_PER_S || fake->now_ms > 2000)
        return;
    struct experiment_step *step = memory_allocate_zeroed(1, sizeof(*step));
    *step = (struct experiment_step){.at_ns = nemesis_timeline_ns(fake->nemesis),
                                     .for_ns = 1500 * NS_PER_MS,
                                     .action = EXPERIMENT_PAUSE,
                                     .text = memory_copy_text("pause"),
                                     .groups = memory_allocate_zeroed(1, sizeof(*step->groups)),
                                     .group_count = 1};
    struct experiment_selector node = {.name = "n1"};
    node.name[1] = fake->states[0] == CLUSTER_RUNNING ? '1' : '2';
    *step->groups = (struct experiment_group){memory_copy(&node, 1, sizeof(node)), 1};
    nemesis_add(fake->nemesis, step);
}

int parse(struct fake *fake, const char *timeline)
{
    struct text text = {0};
    text_append(&text,
                "name: test\nduration: 10s\nexpect: [linearizable]\n"
                "workload: {kind: register, clients: 3, rate: 10}\n"
                "cluster: {nodes: %d, command: [raftkv], ports: {client: 6379}, leader: "
                "'role:leader', ready: {within: 5s}, minority_exit: [70, 143]}\n"
                "timeline: [%s]\n%s",
                fake->is_single ? 1 : NODES, timeline, fake->more ? fake->more : "");
    int code = experiment_parse(text.data, text.length, "test", &fake->experiment, &fake->error);
    text_free(&text);
    return code;
}

int play(struct fake *fake, const char *timeline)
{
    if (!fake->operations.now)
        fake->operations = (struct cluster_operations){.now = now,
                                                       .wait = wait_until,
                                                       .state = node_state,
                                                       .leads = leads,
                                                       .change_network = change_network,
                                                       .measure = measure,
                                                       .set_clock = set_clock,
                                                       .uses_clock = uses_clock,
                                                       .set_disk = set_disk,
                                                       .count_disk = count_disk,
                                                       .has_read_damage = has_read_damage,
                                                       .responds = responds,
                                                       .poll_exit = poll_exit,
                                                       .starved = fake->starves,
                                                       .signal = send_signal,
                                                       .confirm = confirm};
    for (size_t i = 0; i < NODES; i++)
        fake->states[i] = CLUSTER_RUNNING;
    if (parse(fake, timeline) < 0)
        fail_msg("%s", fake->error.message);
    fake->nemesis = nemesis_create(
        &(struct nemesis_setup){.experiment = &fake->experiment,
                                .cluster = {.operations = &fake->operations, .context = fake},
                                .seed = fake->seed,
                                .start_ns = now(fake),
                                .events = {.context = fake, .on_tick = generate}});
    int code = nemesis_play(fake->nemesis, &fake->error);
    return code < 0 ? code : nemesis_finish(fake->nemesis, &fake->error);
}

void forget(struct fake *fake)
{
    nemesis_destroy(fake->nemesis);
    experiment_free(&fake->experiment);
    text_free(&fake->calls);
}
