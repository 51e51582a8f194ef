/* Random schedules for the simulator (chaos/sim), which has the time, the network, the disks and
 * the life of nodes. What is drawn here, all from one seed:
 *
 *   weather   messages are datagrams that the fault engine repeats, loses and delays, so reorders
 *   faults    cuts of any shape; crashes, also within a turn; pauses, during which mail waits
 *   clients   when one comes, and to which node
 *   the heal  first of a bare majority, while each other node is down, paused, cut off or deaf
 *             (it sends, and gets nothing); then of all
 *
 * A test's world begins with a `struct sim sim`; tell, below and VIOLATION take the world. */
#ifndef SEVER_TESTS_SIM_H
#define SEVER_TESTS_SIM_H

#include "tests/lib/test.h"

#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "chaos/sim/world.h"

#define MS UINT64_C(1000000)

enum { NODES_MAX = 5, CHAOS_MS = 3000, HEAL_MS = 4000 };

struct world;

struct sim {
    struct sim_world core; /* first: sim_of */
    struct experiment experiment;
    struct sim_setup setup;
    struct sim_result result;
    struct random_stream random;
    unsigned count; /* of nodes */
    bool calm;      /* no more faults */
    uint32_t crash_ppb;
    bool dying[NODES_MAX]; /* it has crashed within a turn, and does nothing until that is over */
    bool away[NODES_MAX];  /* it is left out of the heal */
    struct sim_timer back[NODES_MAX]; /* for the end of an outage or a pause */
    struct sim_timer fault, client;
    void (*inject_fault)(struct world *world);
    uint64_t client_gap_ns; /* at most */
    uint64_t crashes, pauses_with_mail;
    bool violated;
    char violation[256];
};

static inline struct sim *sim_of(const struct sim_node *node)
{
    return (struct sim *)node->world;
}

static inline uint64_t sim_elapsed_ns(const struct sim *sim)
{
    return sim_now(&sim->core) - SIM_BEGIN_NS;
}

static bool trace;

/* A line of the story. */
static inline void __attribute__((format(printf, 2, 3)))
sim_tell(const struct sim *sim, const char *format, ...)
{
    if (!trace)
        return;
    va_list values;
    va_start(values, format);
    printf("%8.1f ms  ", (double)sim_elapsed_ns(sim) / (double)MS);
    vprintf(format, values);
    putchar('\n');
    va_end(values);
}

static inline uint64_t sim_below(struct sim *sim, uint64_t bound)
{
    return random_below(random_next(&sim->random), bound);
}

#define tell(world, ...) sim_tell(&(world)->sim, __VA_ARGS__)
#define below(world, bound) sim_below(&(world)->sim, bound)
#define VIOLATION(world, ...)                                                                      \
    do {                                                                                           \
        tell(world, __VA_ARGS__);                                                                  \
        if (!(world)->sim.violated)                                                                \
            snprintf((world)->sim.violation, sizeof((world)->sim.violation), __VA_ARGS__);         \
        (world)->sim.violated = true;                                                              \
    } while (0)

/* ---- nodes ----------------------------------------------------------------------------------- */

static inline bool sim_is_alive(const struct sim *sim, unsigned i)
{
    return sim->core.nodes[i].state != SIM_DOWN && !sim->dying[i];
}

static inline void sim_bring_back(void *object)
{
    struct sim_node *node = object;
    struct sim *sim = sim_of(node);
    struct error error;
    if (sim->away[node->index])
        return;
    if (node->state == SIM_PAUSED) {
        sim_tell(sim, "n%zu goes on", node->index + 1);
        sim->pauses_with_mail += node->first_mail != NULL;
        sim_node_resume(node);
    } else if (node->state == SIM_DOWN) {
        sim->dying[node->index] = false;
        if (sim_node_start(node, &error) < 0)
            fail_msg("%s: %s", error.place, error.message);
    }
}

/* Half of them are short: a quick restart meets the same election. */
static inline void sim_draw_outage(struct sim *sim, unsigned i)
{
    uint64_t most_ns = sim->calm || sim_below(sim, 2) ? 5 * MS : 800 * MS;
    sim_timer_set(&sim->back[i], sim_now(&sim->core) + MS + sim_below(sim, most_ns));
    sim->crashes++;
}

static inline void sim_crash(struct sim *sim, unsigned i)
{
    if (sim->core.nodes[i].state == SIM_DOWN)
        return;
    sim_tell(sim, "n%u crashes", i + 1);
    sim_node_kill(&sim->core.nodes[i]);
    sim_draw_outage(sim, i);
}

/* Whether a node crashes at this point of its turn. */
static inline bool sim_crashes_here(struct sim *sim, unsigned i, uint32_t ppb, const char *where)
{
    if (sim->calm || !ppb || !random_hits(random_next(&sim->random), ppb))
        return false;
    sim_tell(sim, "n%u crashes %s", i + 1, where);
    sim->dying[i] = true;
    return true;
}

/* Whether a node ends its turn when the simulator offers it: sometimes it waits for more input. */
static inline bool sim_ends_turn(struct sim *sim, unsigned i)
{
    const struct sim_world *core = &sim->core;
    return !sim->dying[i] && (sim->calm || sim_below(sim, 4) ||
                              core->system->next_due_ns(core->nodes[i].system) <= sim_now(core));
}

/* What a system's `turn` returns. */
static inline bool sim_survives_turn(struct sim *sim, unsigned i)
{
    if (sim->dying[i])
        sim_draw_outage(sim, i);
    return !sim->dying[i];
}

static inline void sim_pause(struct sim *sim, unsigned i, uint64_t for_ns)
{
    if (sim->core.nodes[i].state != SIM_RUNNING)
        return;
    sim_tell(sim, "n%u is paused", i + 1);
    sim_node_pause(&sim->core.nodes[i]);
    sim_timer_set(&sim->back[i], sim_now(&sim->core) + for_ns);
}

/* ---- the network ----------------------------------------------------------------------------- */

static inline void sim_add_fault(struct sim *sim, struct ruleset_fault fault)
{
    fault.link = (struct ruleset_link){"*", "*"};
    snprintf(fault.name, sizeof(fault.name), "%s", ruleset_fault_type_name(fault.type));
    ruleset_add_fault(&sim->core.network.ruleset, &fault);
}

/* It also ends all cuts. */
static inline void sim_apply_faults(struct sim *sim)
{
    struct error error;
    if (sim_network_apply(&sim->core.network, &(struct ruleset){0}, &error) < 0)
        fail_msg("%s: %s", error.place, error.message);
}

/* Up to usual_ms; 2 % are stragglers, of up to a second. */
static inline void sim_draw_delays(struct sim *sim, uint64_t usual_ms)
{
    enum { COUNT = 500, JITTER_MS = 256, PER_MS = 8192 / JITTER_MS };
    int32_t values[COUNT];
    for (size_t i = 0; i < COUNT; i++)
        values[i] = (int32_t)sim_below(sim, (i < COUNT / 50 ? 1000 : usual_ms) * PER_MS);
    ruleset_set_table(&sim->core.network.ruleset, &(struct ruleset_table){"delays", values, COUNT});
    sim_add_fault(sim, (struct ruleset_fault){.type = RULESET_LATENCY,
                                              .latency = {.jitter_ns = JITTER_MS * MS,
                                                          .distribution = RULESET_TABLE,
                                                          .table = "delays",
                                                          .reorder = true}});
}

static inline void sim_draw_weather(struct sim *sim)
{
    static const uint64_t delays_ms[] = {1, 5, 30, 120, 250};
    struct ruleset_fault duplicate = {.type = RULESET_DUPLICATE}, loss = {.type = RULESET_LOSS};
    duplicate.duplicate.probability_ppb = (uint32_t)sim_below(sim, RANDOM_PPB_ONE / 5);
    loss.loss.probability_ppb = (uint32_t)sim_below(sim, RANDOM_PPB_ONE / 5);
    sim_add_fault(sim, duplicate);
    if (sim_below(sim, 2))
        sim_add_fault(sim, loss);
    sim_draw_delays(sim, delays_ms[sim_below(sim, 5)]);
    sim_apply_faults(sim);
    sim->crash_ppb = sim_below(sim, 2) ? 0 : (uint32_t)sim_below(sim, RANDOM_PPB_ONE / 200);
}

/* At the link itself: a partition in the ruleset would cost a new plan each time. */
static inline void sim_set_cut(struct sim *sim, unsigned from, unsigned to, bool cut)
{
    sim_link_at(&sim->core.network, from, to)->cut = cut && from != to;
}

static inline void sim_tell_cuts(const struct sim *sim)
{
    struct text line = {0};
    for (unsigned i = 0; trace && i < sim->count * sim->count; i++)
        if (sim->core.network.links[i].cut)
            text_append(&line, " n%u>n%u", i / sim->count + 1, i % sim->count + 1);
    sim_tell(sim, "cut:%s", line.length ? text_get(&line) : " nothing");
    text_free(&line);
}

/* side: a bit for each node; 0 heals. */
static inline void sim_split(struct sim *sim, uint64_t side)
{
    for (unsigned a = 0; a < sim->count; a++)
        for (unsigned b = 0; b < sim->count; b++)
            sim_set_cut(sim, a, b, ((side >> a) & 1) != ((side >> b) & 1));
}

static inline void sim_isolate(struct sim *sim, unsigned i, bool out, bool in)
{
    for (unsigned other = 0; other < sim->count; other++) {
        sim_set_cut(sim, i, other, out);
        sim_set_cut(sim, other, i, in);
    }
}

/* ---- the schedule ---------------------------------------------------------------------------- */

enum { SIM_CUTS = 8, SIM_FAULTS = 10 };

/* kind: below SIM_FAULTS. */
static inline void sim_inject(struct sim *sim, uint64_t kind, unsigned victim)
{
    if (kind < 6) {
        sim_split(sim, kind < 3 ? 0 : sim_below(sim, UINT64_C(1) << sim->count));
    } else if (kind == 6) {
        sim_set_cut(sim, victim, (unsigned)sim_below(sim, sim->count), true);
    } else if (kind == 7) {
        uint64_t ways = 1 + sim_below(sim, 3);
        sim_isolate(sim, victim, ways & 1, ways & 2);
    } else if (kind == 8) {
        sim_crash(sim, victim);
    } else {
        sim_pause(sim, victim, sim_below(sim, 800 * MS));
    }
    if (kind < SIM_CUTS)
        sim_tell_cuts(sim);
}

static inline void sim_on_fault(void *object)
{
    struct sim *sim = object;
    sim_timer_set(&sim->fault, sim_now(&sim->core) + 20 * MS + sim_below(sim, 270 * MS));
    sim->inject_fault(object);
}

/* What the client wants is drawn by the system's `ask`, when the node gets to it. */
static inline void sim_on_client(void *object)
{
    struct sim *sim = object;
    sim_timer_set(&sim->client, sim_now(&sim->core) + 1 + sim_below(sim, sim->client_gap_ns));
    sim_node_take(&sim->core.nodes[sim_below(sim, sim->count)], SIM_REQUEST, 0, NULL, 0);
}

/* command: the words of each node, as in an experiment's file. */
static inline void sim_describe(struct experiment *experiment, unsigned count, const char *command)
{
    struct text text = {0};
    struct error error;
    text_append(&text,
                "name: schedules\nduration: 1s\nworkload: {kind: register, clients: 1}\n"
                "expect: [linearizable]\n"
                "cluster: {nodes: %u, command: [%s], ports: {client: 1, peer: 2},\n"
                "          peers: '{name}={address}:{port.peer}'}\n",
                count, command);
    if (experiment_parse(text_get(&text), text.length, "schedules", experiment, &error) < 0)
        fail_msg("%s: %s", error.place, error.message);
    text_free(&text);
}

/* Its nodes are down until sim_play_chaos. */
static inline void sim_begin(struct sim *sim, const struct sim_system *system, const char *command,
                             unsigned count, uint64_t seed)
{
    struct error error;
    sim->count = count;
    sim->random.key = random_key_fold(random_key_fold(0, seed), count);
    sim_describe(&sim->experiment, count, command);
    sim->setup = (struct sim_setup){.experiment = &sim->experiment, .seed = sim->random.key};
    sim->core = (struct sim_world){.setup = &sim->setup,
                                   .experiment = &sim->experiment,
                                   .system = system,
                                   .result = &sim->result};
    if (sim_world_create(&sim->core, &error) < 0)
        fail_msg("%s: %s", error.place, error.message);
    sim->core.network.datagrams = true;
    sim_timer_init(&sim->fault, &sim->core.events, sim_on_fault, sim);
    sim_timer_init(&sim->client, &sim->core.events, sim_on_client, sim);
    for (unsigned i = 0; i < count; i++)
        sim_timer_init(&sim->back[i], &sim->core.events, sim_bring_back, &sim->core.nodes[i]);
}

static inline void sim_end(struct sim *sim)
{
    sim_world_free(&sim->core);
    sim_result_free(&sim->result);
    experiment_free(&sim->experiment);
}

/* Or until something is violated. */
static inline void sim_play_for(struct sim *sim, uint64_t ns)
{
    struct error error;
    assert_int_equal(sim_play(&sim->core, sim_now(&sim->core) + ns, &sim->violated, &error), 0);
}

static inline void sim_play_chaos(struct sim *sim, void (*inject_fault)(struct world *world),
                                  uint64_t client_gap_ns)
{
    sim->inject_fault = inject_fault;
    sim->client_gap_ns = client_gap_ns;
    sim_draw_weather(sim);
    for (unsigned i = 0; i < sim->count; i++)
        sim_bring_back(&sim->core.nodes[i]);
    sim_timer_set(&sim->fault, SIM_BEGIN_NS + 100 * MS + sim_below(sim, 200 * MS));
    sim_timer_set(&sim->client, SIM_BEGIN_NS);
    sim_play_for(sim, CHAOS_MS * MS);
}

static inline void sim_keep_away(struct sim *sim, unsigned i)
{
    uint64_t how = sim_below(sim, 4);
    if (how == 0)
        sim_crash(sim, i);
    else if (how == 1)
        sim_pause(sim, i, 0); /* who is away is not brought back */
    else
        sim_isolate(sim, i, how == 2, true);
    sim->away[i] = true;
}

/* Messages take up to 2 ms from now on; stragglers that are on their way stay late. */
static inline void sim_calm_down(struct sim *sim)
{
    struct ruleset *ruleset = &sim->core.network.ruleset;
    sim->calm = true;
    sim_timer_set(&sim->fault, SIM_NEVER);
    ruleset_remove_fault(ruleset, "duplicate");
    ruleset_remove_fault(ruleset, "loss");
    ruleset_remove_fault(ruleset, "latency");
    sim_add_fault(
        sim, (struct ruleset_fault){.type = RULESET_LATENCY,
                                    .latency = {.delay_ns = MS, .jitter_ns = MS, .reorder = true}});
    sim_apply_faults(sim);
}

/* Heals so many nodes, and keeps the others away. */
static inline void sim_heal(struct sim *sim, unsigned healed)
{
    unsigned first = (unsigned)sim_below(sim, sim->count);
    sim_tell(sim, "%u of %u nodes are healed", healed, sim->count);
    if (!sim->calm)
        sim_calm_down(sim);
    sim_split(sim, 0);
    for (unsigned n = 0; n < sim->count; n++) {
        unsigned i = (first + n) % sim->count;
        sim->away[i] = false;
        if (n < healed)
            sim_bring_back(&sim->core.nodes[i]);
        else
            sim_keep_away(sim, i);
    }
    sim_tell_cuts(sim);
}

/* False: HEAL_MS have passed without that, and without a violation. */
static inline bool sim_await(struct sim *sim, bool (*is_reached)(struct world *world))
{
    for (unsigned ms = 0; !sim->violated && !is_reached((struct world *)sim); ms += 5) {
        if (ms >= HEAL_MS)
            return false;
        sim_play_for(sim, 5 * MS);
    }
    return true;
}

/* ---- the program ----------------------------------------------------------------------------- */

/* How many seeds to play. */
static inline uint64_t sim_seeds(uint64_t usual)
{
    const char *text = getenv("SEVER_SIM_SEEDS");
    return text ? strtoull(text, NULL, 10) : usual;
}

/* A command line that repeats one seed. */
struct sim_line {
    unsigned count;
    uint64_t seed;
    const char *defect; /* "" without one */
};

/* defect: the name of its option. False: it says what is wrong. */
static inline bool sim_parse(int argc, char **argv, const char *defect, struct sim_line *line)
{
    *line = (struct sim_line){.count = 3, .seed = 1, .defect = ""};
    for (int i = 1; i < argc; i++) {
        const char *value = i + 1 < argc ? argv[i + 1] : "";
        if (strcmp(argv[i], "--nodes") == 0)
            line->count = (unsigned)strtoul(value, NULL, 10);
        else if (strcmp(argv[i], "--seed") == 0)
            line->seed = strtoull(value, NULL, 10);
        else if (strcmp(argv[i], defect) == 0)
            line->defect = value;
        else if (strcmp(argv[i], "--trace") == 0)
            trace = true;
    }
    if (line->count >= 1 && line->count <= NODES_MAX)
        return true;
    fprintf(stderr, "--nodes 1 to %d\n", NODES_MAX);
    return false;
}

#endif
