/* A node receives input at once, and its turn ends 20 to 120 us later, depending on the seed. Input
 * that arrives together is thus handled together, and the node can be killed in between. Its
 * messages and responses leave when the turn ends. While it is paused, its input waits as it would
 * in the kernel's buffers.
 *
 * A turn takes no time, so a power loss at an arbitrary instant would never fall between a write
 * and its sync. With torn writes, the node therefore falls silent at that instant, but takes input
 * for up to 20 ms more, and stops during its next sync. A leader's entries still leave just before
 * that sync (see raftkv.c).
 *
 * A node that fails an assertion, or that never finishes its work, crashes like a real process. */
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/experiment.h"
#include "chaos/experiment/placeholders.h"
#include "chaos/sim/world.h"

#define TURN_LEAST_NS (20 * NS_PER_US)
#define TURN_SPREAD_NS (100 * NS_PER_US)
#define SYNC_WAIT_NS (20 * NS_PER_MS)
#define LAST_SYNC_NS NS_PER_MS /* What a leader has sent can arrive during the failing sync. */
#define WALL_BEGIN_NS INT64_C(1700000000000000000) /* a day in November 2023 */

enum { TURNS_AT_ONCE_MAX = 1000 };

struct sim_mail {
    struct sim_mail *next;
    enum sim_mail_kind kind;
    size_t from, length;
    char bytes[];
};

static struct sim_time time_of(const struct sim_node *node)
{
    uint64_t now_ns = sim_now(node->world);
    return (struct sim_time){
        .now_ns = now_ns,
        .wall_ns = WALL_BEGIN_NS + (int64_t)now_ns + clock_shift_at(&node->clock, (int64_t)now_ns),
    };
}

static void show(const struct sim_node *node)
{
    const struct sim_watch *watch = &node->world->setup->watch;
    if (watch->node)
        watch->node(watch->context, node);
}

/* Lets a random nemesis react at the very instant of a vote or an election. The seed decides
 * whether that is within the turn, before the disk is synced, or just after it. */
static void announce(struct sim_node *node, bool within_turn)
{
    struct sim_world *world = node->world;
    if (!world->experiment->nemesis.is_random || !world->system->leads || node->failure[0])
        return;
    uint64_t term;
    bool leads = world->system->leads(node->system, &term);
    uint64_t news = 2 * term + leads;
    if (news <= node->news ||
        (within_turn && random_draw(world->turns.key, news, (uint32_t)node->index + 1) % 3 != 0))
        return;
    node->news = news;
    world->has_news = true;
}

/* ---- calls into its code --------------------------------------------------------------------- */

struct call {
    struct sim_node *node;
    const struct sim_node_setup *setup; /* This and the error are for a start. */
    struct error *error;
    enum sim_mail_kind kind; /* These describe its input. */
    size_t from, length;
    const void *bytes;
    bool survives; /* These are the results. */
    int status;
};

static void call_start(void *argument)
{
    struct call *call = argument;
    struct sim_node *node = call->node;
    call->status = node->world->system->start(call->setup, node->disk, time_of(node), &node->system,
                                              call->error);
}

static void call_take(void *argument)
{
    const struct call *call = argument;
    const struct sim_node *node = call->node;
    const struct sim_system *system = node->world->system;
    if (call->kind == SIM_MESSAGE)
        system->receive(node->system, call->from, call->bytes, call->length, time_of(node));
    else if (call->kind == SIM_REQUEST)
        system->handle_request(node->system, (unsigned)call->from, call->bytes, call->length,
                               time_of(node));
    else
        system->leave(node->system, (unsigned)call->from);
}

static void call_turn(void *argument)
{
    struct call *call = argument;
    struct sim_node *node = call->node;
    call->survives = node->world->system->turn(node->system, time_of(node), &call->status);
    if (call->survives)
        sim_timer_set(&node->due, node->world->system->next_due_ns(node->system));
}

/* After a failure the node's code is not called again, and its next turn ends it. */
static bool call_node(void (*function)(void *argument), struct call *call)
{
    struct sim_node *node = call->node;
    if (!node->failure[0] && sim_guard(function, call, node->failure))
        return true;
    sim_violate(&node->world->invariants, "no internal error", node->index, "%s", node->failure);
    return false;
}

static void stop_system(struct sim_node *node)
{
    char ignored[SIM_ASSERTION_MAX];
    if (node->system)
        sim_guard(node->world->system->stop, node->system, ignored);
    node->system = NULL;
}

/* ---- its turns ------------------------------------------------------------------------------- */

static void end_by_itself(struct sim_node *node, int status)
{
    sim_node_kill(node);
    node->exited = !node->stop_began_ns;
    node->exit_status = status;
    node->exited_ns = sim_now(node->world);
}

static void end_stop(void *object, uint64_t starts)
{
    struct sim_node *node = object;
    if (node->starts == starts && node->state != SIM_DOWN)
        end_by_itself(node, -1);
}

static void lose_power(void *object)
{
    struct sim_node *node = object;
    sim_timer_set(&node->power_ends, SIM_NEVER);
    node->world->network.unpowered |= node_set_of(node->index);
    sim_node_kill(node);
    disk_inject(node->files->model, &node->power_loss, &node->lost);
    node->world->has_news |= node->files->power != SIM_POWER_ON; /* The nemesis is waiting. */
    node->files->power = SIM_POWER_ON;
}

static void take_turn(struct sim_node *node)
{
    assert(node->state == SIM_RUNNING && node->system);
    struct sim_world *world = node->world;
    struct call call = {.node = node};
    sim_timer_set(&node->soon, SIM_NEVER);
    node->turns++;
    node->turns_at_once = node->turn_ns == sim_now(world) ? node->turns_at_once + 1 : 0;
    node->turn_ns = sim_now(world);
    if (node->turns_at_once > TURNS_AT_ONCE_MAX)
        snprintf(node->failure, sizeof(node->failure), "is stuck in a busy loop");
    if (!call_node(call_turn, &call) || !call.survives) {
        if (!node->files || node->files->power != SIM_POWER_OFF)
            end_by_itself(node, node->failure[0] ? -1 : call.status);
        else if (node->power_ends.due_ns > sim_now(world) + LAST_SYNC_NS)
            sim_timer_set(&node->power_ends, sim_now(world) + LAST_SYNC_NS);
        return;
    }
    world->result->invariants.turns += world->invariants.checking;
    announce(node, false);
    show(node);
}

static void on_timer(void *object)
{
    struct sim_node *node = object;
    if (node->state == SIM_RUNNING)
        take_turn(node);
}

void sim_node_wake(struct sim_node *node)
{
    struct sim_world *world = node->world;
    if (node->state != SIM_RUNNING || node->soon.due_ns != SIM_NEVER)
        return;
    uint64_t turn_ns =
        sim_now(world) + TURN_LEAST_NS + random_below(random_next(&world->turns), TURN_SPREAD_NS);
    sim_timer_set(&node->soon, turn_ns);
}

/* ---- input ---- */

static void keep(struct sim_node *node, enum sim_mail_kind kind, size_t from, const void *bytes,
                 size_t length)
{
    struct sim_mail *mail = memory_allocate(sizeof(*mail) + length);
    *mail = (struct sim_mail){.kind = kind, .from = from, .length = length};
    if (length)
        memcpy(mail->bytes, bytes, length);
    *node->mail_end = mail;
    node->mail_end = &mail->next;
}

void sim_node_take(struct sim_node *node, enum sim_mail_kind kind, size_t from, const void *bytes,
                   size_t length)
{
    if (node->state == SIM_PAUSED)
        keep(node, kind, from, bytes, length);
    if (node->state != SIM_RUNNING)
        return;
    call_node(call_take,
              &(struct call){node, .kind = kind, .from = from, .length = length, .bytes = bytes});
    if (kind == SIM_MESSAGE)
        announce(node, true);
    sim_node_wake(node);
}

static struct sim_mail *take_mail(struct sim_node *node)
{
    struct sim_mail *mail = node->first_mail;
    node->first_mail = NULL;
    node->mail_end = &node->first_mail;
    return mail;
}

static void drop_mail(struct sim_node *node)
{
    for (struct sim_mail *mail = take_mail(node), *next; mail; mail = next) {
        next = mail->next;
        free(mail);
    }
}

/* ---- output ---- */

static bool has_power(const struct sim_node *node)
{
    return !node->files || node->files->power == SIM_POWER_ON;
}

static void outlet_send(void *context, size_t to, const char *label, const void *bytes,
                        size_t length)
{
    struct sim_node *node = context;
    sim_send(&node->world->network, node->index, to, label, bytes, length);
}

static void outlet_response(void *context, unsigned client, const void *bytes, size_t length)
{
    struct sim_node *node = context;
    if (has_power(node) && !sim_request_take_reply(node->world, client, bytes, length))
        node->world->answer(node->world, client, bytes, length);
}

static void outlet_log(void *context, const char *line)
{
    struct sim_node *node = context;
    const struct sim_setup *setup = node->world->setup;
    if (setup->log && has_power(node))
        setup->log(setup->context, node->index, sim_now(node->world), line);
    if (node->world->experiment->has_triggers && node->world->result->start_ns && has_power(node)) {
        text_append(&node->unread_log, "%s\n", line);
        node->world->has_news = true;
    }
}

static bool outlet_reaches(void *context, size_t to)
{
    struct sim_node *node = context;
    return sim_reaches(&node->world->network, node->index, to);
}

/* ---- lifecycle ---- */

int sim_node_start(struct sim_node *node, struct error *error)
{
    assert(node->state == SIM_DOWN && !node->first_mail);
    struct sim_world *world = node->world;
    uint64_t key = random_key_fold(random_key_fold_text(world->setup->seed, "start"), node->index);
    struct sim_node_setup setup = {
        .self = node->index,
        .nodes = (const char (*)[RULESET_NAME_MAX])world->experiment->cluster.nodes,
        .node_count = world->node_count,
        .arguments = node->arguments,
        .argument_count = node->argument_count,
        .seed = random_draw(key, node->starts++, 0),
        .outlet = {.context = node,
                   .send = outlet_send,
                   .answer = outlet_response,
                   .log = outlet_log,
                   .reaches = outlet_reaches},
        .invariants = &world->invariants,
        .context = world->setup->system_context,
    };
    struct call call = {.node = node, .setup = &setup, .error = error};
    sim_timer_set(&node->restart, SIM_NEVER);
    world->network.unpowered &= ~node_set_of(node->index);
    node->failure[0] = '\0';
    node->stop_began_ns = 0;
    if (!call_node(call_start, &call)) {
        end_by_itself(node, -1);
        return 0;
    }
    if (call.status < 0) {
        error_prefix_place(error, setup.nodes[node->index]);
        return call.status;
    }
    node->state = SIM_RUNNING;
    node->turns = 0;
    node->reported_role = NULL;
    node->was_ready = false;
    sim_timer_set(&node->soon, SIM_NEVER);
    sim_timer_set(&node->due, SIM_NEVER);
    sim_connect_all(&world->network, node->index);
    sim_node_wake(node);
    show(node);
    return 0;
}

static void restart_by_policy(void *object)
{
    struct error error = {0};
    if (sim_node_start(object, &error) < 0)
        end_by_itself(object, EXIT_FAILURE);
}

void sim_node_kill(struct sim_node *node)
{
    sim_timer_set(&node->restart, SIM_NEVER);
    if (node->state == SIM_DOWN)
        return;
    node->state = SIM_DOWN;
    node->world->has_news |= node->stop_began_ns != 0; /* The nemesis is waiting. */
    stop_system(node);
    drop_mail(node);
    sim_disconnect_all(&node->world->network, node->index);
    node->world->lose(node->world, node->index);
    show(node);
}

void sim_node_stop(struct sim_node *node, uint64_t within_ns)
{
    assert(node->state == SIM_RUNNING);
    struct sim_world *world = node->world;
    node->stop_began_ns = sim_now(world);
    if (!world->system->begin_stop) {
        end_by_itself(node, 0);
        return;
    }
    world->system->begin_stop(node->system, time_of(node));
    sim_events_add(&world->events, sim_now(world) + within_ns, end_stop, node, node->starts);
    sim_node_wake(node);
}

static void create_disk(struct sim_node *node)
{
    const struct sim_world *world = node->world;
    node->disk = world->system->disk_create();
    if (!world->system->disk_files)
        return;
    node->files = world->system->disk_files(node->disk);
    node->files->model->options = world->experiment->cluster.disk;
}

/* A lasting disk fault belongs to the device, so it stays. */
void sim_node_wipe(struct sim_node *node)
{
    assert(node->state == SIM_DOWN);
    void *old = node->disk;
    const struct sim_disk *old_files = node->files;
    create_disk(node);
    if (old_files) {
        node->files->model->fault = old_files->model->fault;
        node->files->model->counters = old_files->model->counters;
    }
    node->world->system->disk_free(old);
}

void sim_node_power_off(struct sim_node *node, const struct disk_fault *fault)
{
    assert(node->files);
    node->power_lost_ns = sim_now(node->world);
    node->power_loss = *fault;
    node->power_loss.seed += node->index;
    if (!fault->torn || node->state != SIM_RUNNING) {
        lose_power(node);
        return;
    }
    node->files->power = SIM_POWER_FAILING;
    sim_timer_set(&node->power_ends, sim_now(node->world) + SYNC_WAIT_NS);
}

void sim_node_pause(struct sim_node *node)
{
    assert(node->state == SIM_RUNNING && !node->first_mail);
    node->state = SIM_PAUSED;
    show(node);
}

void sim_node_resume(struct sim_node *node)
{
    assert(node->state == SIM_PAUSED);
    node->state = SIM_RUNNING;
    show(node);
    for (struct sim_mail *mail = take_mail(node), *next; mail; mail = next) {
        next = mail->next;
        sim_node_take(node, mail->kind, mail->from, mail->bytes, mail->length);
        free(mail);
    }
    sim_acknowledge_all(&node->world->network, node->index);
    sim_node_wake(node); /* A turn may have become due during the pause. */
}

void sim_node_set_clock(struct sim_node *node, const struct clock_rule *rule)
{
    /* The shift counts from the start of the simulation, whereas a date counts from 1970. */
    if (clock_shift_set(&node->clock, rule, (int64_t)sim_now(node->world)) && rule->has_date)
        node->clock.date_offset_ns -= WALL_BEGIN_NS;
    show(node);
}

bool sim_node_listens(const struct sim_node *node)
{
    const struct sim_world *world = node->world;
    return node->state != SIM_DOWN &&
           (!world->system->listens || world->system->listens(node->system, sim_now(world)));
}

/* Readiness is determined as in a real run. */
bool sim_node_report(struct sim_node *node, struct text *out)
{
    struct sim_world *world = node->world;
    if (node->state != SIM_RUNNING || node->turns == 0 || !sim_node_listens(node))
        return false;
    world->system->read_status(node->system, time_of(node), out);
    if (world->system->describe_readiness)
        world->system->describe_readiness(world->node_count, out);
    else
        workload_describe_ready(
            world->setup->system && !sim_custom_responds(node) ? "its start" : "", out);
    return true;
}

/* ---- setup ---- */

void sim_make_places(const struct sim_world *world, struct template_place *places)
{
    for (size_t i = 0; i < world->node_count; i++) {
        snprintf(places[i].own, sizeof(places[i].own), "10.77.0.%zu", i + 1);
        memcpy(places[i].seen, places[i].own, sizeof(places[i].seen));
    }
}

int sim_node_set_command(struct sim_node *node, const struct experiment_words *command,
                         struct error *error)
{
    const struct sim_setup *setup = node->world->setup;
    const struct experiment_cluster *cluster = &node->world->experiment->cluster;
    struct experiment_words words = {command->items + 1, command->count - 1};
    struct template_place places[EXPERIMENT_NODES_MAX] = {0};
    sim_make_places(node->world, places);
    placeholders_free_words(node->arguments);
    node->arguments = NULL;
    int code = placeholders_expand_words(cluster, places, node->index, cluster->nodes[node->index],
                                         &words, "cluster.command", &node->arguments, error);
    for (size_t i = 0; code == 0 && i < setup->argument_count; i++)
        placeholders_add_word(&node->arguments, memory_copy_text(setup->arguments[i]));
    node->argument_count = code == 0 ? words.count + setup->argument_count : 0;
    return code;
}

int sim_nodes_create(struct sim_world *world, struct error *error)
{
    int code = 0;
    world->nodes = memory_allocate_zeroed(world->node_count, sizeof(*world->nodes));
    for (size_t i = 0; i < world->node_count && code == 0; i++) {
        struct sim_node *node = &world->nodes[i];
        *node = (struct sim_node){.world = world, .index = i};
        node->mail_end = &node->first_mail;
        sim_timer_init(&node->soon, &world->events, on_timer, node);
        sim_timer_init(&node->due, &world->events, on_timer, node);
        sim_timer_init(&node->power_ends, &world->events, lose_power, node);
        sim_timer_init(&node->restart, &world->events, restart_by_policy, node);
        create_disk(node);
        code = sim_node_set_command(node, &world->experiment->cluster.launches[i].command, error);
    }
    return code;
}

void sim_nodes_free(struct sim_world *world)
{
    for (size_t i = 0; world->nodes && i < world->node_count; i++) {
        struct sim_node *node = &world->nodes[i];
        stop_system(node);
        if (node->disk)
            world->system->disk_free(node->disk);
        if (node->mail_end)
            drop_mail(node);
        text_free(&node->unread_log);
        placeholders_free_words(node->arguments);
    }
    free(world->nodes);
}
