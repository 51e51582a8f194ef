/* A node receives input at once, and its turn ends 20 to 120 us later, depending on the seed. Input
 * that arrives together is thus handled together, and the node can be killed in between. Its
 * messages and responses leave when the turn ends. While it is paused, its input waits as it would
 * in the kernel's buffers. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/placeholders.h"
#include "chaos/sim/world.h"

#define TURN_LEAST_NS (20 * NS_PER_US)
#define TURN_SPREAD_NS (100 * NS_PER_US)
#define WALL_BEGIN_NS INT64_C(1700000000000000000) /* a day in November 2023 */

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

/* ---- its turns ------------------------------------------------------------------------------- */

static void end_by_itself(struct sim_node *node, int status)
{
    sim_node_kill(node);
    node->exited = true;
    node->exit_status = status;
    node->exited_ns = sim_now(node->world);
}

static void take_turn(struct sim_node *node)
{
    int status = 0;
    sim_timer_set(&node->soon, SIM_NEVER);
    node->turns++;
    if (!node->world->system->turn(node->system, time_of(node), &status)) {
        end_by_itself(node, status);
        return;
    }
    sim_timer_set(&node->due, node->world->system->next_due_ns(node->system));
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

/* ---- what comes for it ----------------------------------------------------------------------- */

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
    const struct sim_system *system = node->world->system;
    if (node->state == SIM_PAUSED)
        keep(node, kind, from, bytes, length);
    if (node->state != SIM_RUNNING)
        return;
    if (kind == SIM_MESSAGE)
        system->receive(node->system, from, bytes, length, time_of(node));
    else if (kind == SIM_REQUEST)
        system->ask(node->system, (unsigned)from, bytes, length, time_of(node));
    else
        system->leave(node->system, (unsigned)from);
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

/* ---- what it gives out ----------------------------------------------------------------------- */

static void outlet_send(void *context, size_t to, const char *label, const void *bytes,
                        size_t length)
{
    struct sim_node *node = context;
    sim_send(&node->world->network, node->index, to, label, bytes, length);
}

static void outlet_response(void *context, unsigned client, const void *bytes, size_t length)
{
    struct sim_node *node = context;
    node->world->answer(node->world, client, bytes, length);
}

static void outlet_log(void *context, const char *line)
{
    struct sim_node *node = context;
    const struct sim_setup *setup = node->world->setup;
    if (setup->log)
        setup->log(setup->context, node->index, sim_now(node->world), line);
}

static bool outlet_reaches(void *context, size_t to)
{
    struct sim_node *node = context;
    return sim_reaches(&node->world->network, node->index, to);
}

/* ---- its life -------------------------------------------------------------------------------- */

int sim_node_start(struct sim_node *node, struct error *error)
{
    struct sim_world *world = node->world;
    uint64_t key = random_key_fold(random_key_fold_text(world->setup->seed, "start"), node->index);
    struct sim_node_setup setup = {
        .self = node->index,
        .nodes = (const char(*)[RULESET_NAME_MAX])world->experiment->cluster.nodes,
        .node_count = world->node_count,
        .arguments = node->arguments,
        .argument_count = node->argument_count,
        .seed = random_draw(key, node->starts++, 0),
        .outlet = {.context = node,
                   .send = outlet_send,
                   .answer = outlet_response,
                   .log = outlet_log,
                   .reaches = outlet_reaches},
    };
    int code = world->system->start(&setup, node->disk, time_of(node), &node->system, error);
    if (code < 0) {
        error_prefix_place(error, setup.nodes[node->index]);
        return code;
    }
    node->state = SIM_RUNNING;
    node->turns = 0;
    node->reported_role = NULL;
    sim_timer_set(&node->soon, SIM_NEVER);
    sim_timer_set(&node->due, SIM_NEVER);
    sim_connect_all(&world->network, node->index);
    sim_node_wake(node);
    show(node);
    return 0;
}

void sim_node_kill(struct sim_node *node)
{
    if (node->state == SIM_DOWN)
        return;
    node->state = SIM_DOWN;
    node->world->system->stop(node->system);
    node->system = NULL;
    drop_mail(node);
    sim_disconnect_all(&node->world->network, node->index);
    node->world->lose(node->world, node->index);
    show(node);
}

void sim_node_pause(struct sim_node *node)
{
    node->state = SIM_PAUSED;
    show(node);
}

void sim_node_resume(struct sim_node *node)
{
    node->state = SIM_RUNNING;
    show(node);
    for (struct sim_mail *mail = take_mail(node), *next; mail; mail = next) {
        next = mail->next;
        sim_node_take(node, mail->kind, mail->from, mail->bytes, mail->length);
        free(mail);
    }
    sim_acknowledge_all(&node->world->network, node->index);
    sim_node_wake(node); /* a turn may have been due meanwhile */
}

void sim_node_set_clock(struct sim_node *node, const struct clock_rule *rule)
{
    clock_shift_set(&node->clock, rule, (int64_t)sim_now(node->world));
    show(node);
}

/* At work: as the driver of a real run says it. */
bool sim_node_report(struct sim_node *node, struct text *out)
{
    struct sim_world *world = node->world;
    if (node->state != SIM_RUNNING || node->turns == 0)
        return false;
    world->system->read_status(node->system, time_of(node), out);
    if (world->experiment->cluster.system == EXPERIMENT_APKV)
        driver_describe_apkv(world->node_count, out);
    else
        driver_describe_ready("", out);
    return true;
}

/* ---- all of them ----------------------------------------------------------------------------- */

int sim_node_set_command(struct sim_node *node, const struct experiment_words *command,
                         struct error *error)
{
    const struct sim_setup *setup = node->world->setup;
    const struct experiment_cluster *cluster = &node->world->experiment->cluster;
    struct experiment_words words = {command->items + 1, command->count - 1};
    struct template_place places[EXPERIMENT_NODES_MAX];
    for (size_t i = 0; i < cluster->node_count; i++) {
        snprintf(places[i].own, sizeof(places[i].own), "10.77.0.%zu", i + 1);
        memcpy(places[i].seen, places[i].own, sizeof(places[i].seen));
    }
    template_free_words(node->arguments);
    node->arguments = NULL;
    int code = template_expand_words(cluster, places, node->index, cluster->nodes[node->index],
                                     &words, "cluster.command", &node->arguments, error);
    for (size_t i = 0; code == 0 && i < setup->argument_count; i++)
        template_add_word(&node->arguments, memory_copy_text(setup->arguments[i]));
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
        node->disk = world->system->disk_create();
        code = sim_node_set_command(node, &world->experiment->cluster.launches[i].command, error);
    }
    return code;
}

void sim_nodes_free(struct sim_world *world)
{
    for (size_t i = 0; world->nodes && i < world->node_count; i++) {
        struct sim_node *node = &world->nodes[i];
        if (node->system)
            world->system->stop(node->system);
        if (node->disk)
            world->system->disk_free(node->disk);
        if (node->mail_end)
            drop_mail(node);
        template_free_words(node->arguments);
    }
    free(world->nodes);
}
