#include "tests/sim/examples/sim.h"

void sim_describe(struct experiment *experiment, unsigned count, const char *command,
                  const char *rest)
{
    struct text text = {0};
    struct error error;
    text_append(
        &text,
        "name: test\ncluster:\n  nodes: %u\n  command: [%s]\n  ports: {client: 1, peer: 2}\n"
        "  leader: 'role:leader'\n  peers: '{name}={address}:{port.peer}'\n%s",
        count, command, rest);
    if (experiment_parse(text_get(&text), text.length, "test", experiment, &error) < 0)
        fail_msg("%s: %s", error.place, error.message);
    text_free(&text);
}

/* ---- a system of the test's own -------------------------------------------------------------- */

struct sim *sim_of(const struct sim_node *node)
{
    return (struct sim *)node->world;
}

void sim_begin(struct sim *sim, const struct sim_system *system, const char *command,
               unsigned count, uint64_t seed)
{
    struct error error;
    sim_describe(&sim->experiment, count, command,
                 SIM_CHAOS(SIM_FAULTS ", clock") SIM_UNRELIABLE
                 "workload: {kind: register, clients: 1}\nexpect: [linearizable]\n");
    sim->setup =
        (struct sim_setup){.experiment = &sim->experiment, .seed = seed, .datagrams = true};
    sim->core = (struct sim_world){.setup = &sim->setup,
                                   .experiment = &sim->experiment,
                                   .system = system,
                                   .result = &sim->result};
    if (sim_world_create(&sim->core, &error) < 0)
        fail_msg("%s: %s", error.place, error.message);
}

void sim_end(struct sim *sim)
{
    sim_world_free(&sim->core);
    sim_result_free(&sim->result);
    experiment_free(&sim->experiment);
}

void sim_bring_back(struct sim_node *node)
{
    struct error error;
    if (node->state == SIM_DOWN && sim_node_start(node, &error) < 0)
        fail_msg("%s: %s", error.place, error.message);
}

void sim_add_fault(struct sim *sim, struct ruleset_fault fault)
{
    fault.link = (struct ruleset_link){"*", "*"};
    snprintf(fault.name, sizeof(fault.name), "%s", ruleset_fault_type_name(fault.type));
    ruleset_add_fault(&sim->core.network.ruleset, &fault);
}

void sim_apply_faults(struct sim *sim)
{
    struct error error;
    if (sim_network_apply(&sim->core.network, &(struct ruleset){0}, &error) < 0)
        fail_msg("%s: %s", error.place, error.message);
}

void sim_play_for(struct sim *sim, uint64_t ns)
{
    struct error error;
    assert_int_equal(sim_play(&sim->core, sim_now(&sim->core) + ns, NULL, &error), 0);
}

/* ---- the command line ------------------------------------------------------------------------ */

uint64_t sim_seeds(uint64_t usual)
{
    const char *text = getenv("SEVER_SIM_SEEDS");
    uint64_t seeds = text ? strtoull(text, NULL, 10) : usual;
    return seeds ? seeds : usual;
}

bool trace;

void sim_trace(uint64_t at_ns, const char *format, ...)
{
    if (!trace)
        return;
    va_list values;
    va_start(values, format);
    printf("%9.3f ms  ", (double)(at_ns - SIM_BEGIN_NS) / (double)MS);
    vprintf(format, values);
    putchar('\n');
    va_end(values);
}

void sim_trace_step(void *context, const struct sim_world *world)
{
    size_t count, last = 0;
    const struct nemesis_record *records = nemesis_records(world->result->nemesis, &count);
    (void)context;
    for (size_t i = 0; i < count; i++)
        last = records[i].done_ns ? i : last;
    if (count && records[last].description)
        sim_trace(sim_now(world), "%s", records[last].description);
}

const char *sim_option(char **argv, const char *name, const char *otherwise)
{
    for (; argv[0] && argv[1]; argv++)
        if (strcmp(argv[0], name) == 0)
            return argv[1];
    return otherwise;
}
