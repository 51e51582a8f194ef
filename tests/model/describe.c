#include "tests/model/describe.h"

#include <inttypes.h>
#include <string.h>

#define URL "\"http://{address}:8080/"

static const char *const topologies[] = {"single", "all-serve", "leader-writes", "leader-only",
                                         "proxy"};
static const char *const loads[] = {"clients", "probes", "none"};
/* The value of a step is its nodes, followed by the suffix. A step with a command has a map. */
static const struct {
    const char *key, *suffix, *command;
} steps[] = {[KILL] = {"kill", "", NULL},
             [STOP] = {"stop", "", NULL},
             [PAUSE] = {"pause", "", NULL},
             [ISOLATE] = {"isolate", "", NULL},
             [SPLIT] = {"split", " / rest", NULL},
             [CUT] = {"cut", "<->rest", NULL},
             [LOSS] = {"loss", " rest 100%", NULL},
             [DELAY] = {"delay", " rest", NULL},
             [CLIENT_DELAY] = {"delay", " *", NULL},
             [RESTART] = {"restart", "", NULL},
             [UPGRADE] = {"restart", "", "[server, new]"},
             [PROMOTE] = {"run", "", "[promote]"}};

static void append_nodes(unsigned nodes, struct text *out)
{
    for (unsigned i = 0; nodes >> i; i++)
        if (nodes >> i & 1)
            text_append(out, "n%u%s", i + 1, nodes >> (i + 1) ? "," : "");
}

static void append_cluster(const struct model_case *drawn, struct text *out)
{
    const struct model_system *system = &drawn->system;
    bool has_clients = drawn->load.kind == CLIENTS || drawn->load.has_extra_clients;
    text_append(out,
                "cluster:\n  network: lab\n  nodes: %u\n  command: [server]\n"
                "  ports: {client: 8080}\n",
                system->nodes);
    if (system->has_non_voter)
        text_append(out, "  without_clients: {n%u: non-voting}\n", system->nodes);
    if (drawn->restart)
        text_append(out, "  restart: %s\n", drawn->restart);
    if (drawn->minority_exit)
        text_append(out, "  minority_exit: %s\n", drawn->minority_exit);
    if (has_clients || system->has_roles || system->has_ready)
        text_append(out, "  system: client\n  client:\n");
    if (has_clients || system->has_ready)
        text_append(out, "    ready: {get: " URL "ready\"}\n");
    if (system->has_roles)
        text_append(out, "    role: {get: " URL "role\"}\n");
    if (has_clients)
        text_append(out,
                    "    read: {get: " URL "read\"}\n    write: {get: " URL "write/{value}\"}\n");
}

static void append_load(const struct model_case *drawn, struct text *out)
{
    const struct model_load *load = &drawn->load;
    if (load->kind == PROBES)
        text_append(out, "probes: {work: {get: " URL "\", every: %gs, timeout: %gs%s}}\n",
                    load->every_s, load->timeout_s, load->probes_first_node ? ", nodes: [n1]" : "");
    if (load->kind == CLIENTS) {
        text_append(
            out, "workload: {kind: register, clients: %u, timeout: %gs, mix: {read: %u, write: %u}",
            load->clients, load->timeout_s, load->read_percent, 100 - load->read_percent);
        if (load->rate)
            text_append(out, ", rate: %u", load->rate);
        text_append(out, "%s%s}\n", load->fails_over ? ", failover: true" : "",
                    load->retries ? ", retry: every 200ms" : "");
    } else if (load->has_extra_clients) {
        text_append(out,
                    "workload: {kind: register, clients: %u, rate: 30, mix: {read: 1, write: 1}}\n",
                    drawn->system.nodes);
    } else if (load->kind == NO_LOAD || load->reaches_all) {
        text_append(out, "workload: {%s}\n", load->reaches_all ? "side: all" : "");
    }
}

static void append_step(const struct model_fault *fault, struct text *out)
{
    const char *command = steps[fault->kind].command;
    text_append(out, "{at: %gs, %s: %s\"", fault->at_s, steps[fault->kind].key,
                command ? "{node: " : "");
    append_nodes(fault->nodes, out);
    text_append(out, "%s", steps[fault->kind].suffix);
    if (fault->kind == DELAY || fault->kind == CLIENT_DELAY)
        text_append(out, " %gms", fault->delay_s * 1000);
    text_append(out, "\"");
    if (command)
        text_append(out, ", command: %s}", command);
    if (fault->for_s > 0)
        text_append(out, ", for: %gs", fault->for_s);
    text_append(out, "}\n");
}

void describe_experiment(const struct model_case *drawn, struct text *out)
{
    text_append(out, "format: 11\nname: model\nseed: %" PRIu64 "\n", drawn->seed + drawn->attempt);
    if (drawn->duration_s > 0)
        text_append(out, "duration: %gs\n", drawn->duration_s);
    append_cluster(drawn, out);
    append_load(drawn, out);
    if (drawn->nemesis)
        text_append(out, "nemesis: %s\n", drawn->nemesis);
    for (size_t i = 0; i < drawn->fault_count; i++) {
        text_append(out, "%s  - ", i ? "" : "timeline:\n");
        append_step(&drawn->faults[i], out);
    }
    if (drawn->expectation[0])
        text_append(out, "expect: [%s]\n", drawn->expectation);
}

static void append_reaction(const char *what, double after_s, struct text *out)
{
    if (after_s < NEVER)
        text_append(out, "  %s after %g s.\n", what, after_s);
}

void describe_truth(const struct model_case *drawn, struct text *out)
{
    const struct model_system *system = &drawn->system;
    const struct behaviour *behaviour = drawn->behaviour;
    text_append(out, "The right verdict is '%s' (%s, %s).\n  %s\n",
                drawn->must_pass ? "pass" : "fail", drawn->family->name, behaviour->name,
                behaviour->description);
    if (behaviour->respond || behaviour->exits || behaviour->usurps || behaviour->detaches) {
        text_append(out, "  This applies to %s", drawn->victims == THE_LEADER ? "the leader" : "");
        append_nodes(drawn->victims, out);
        text_append(out, ".\n");
    }
    if (drawn->fault_count > 1) {
        text_append(out, "  The guilty fault is ");
        append_step(&drawn->faults[drawn->guilty], out);
    }
    text_append(out,
                "  The topology is %s, %g%% of all requests are refused, and a failing node %s.\n",
                topologies[system->topology], 100 * system->error_rate,
                system->hangs ? "hangs" : "refuses");
    if (system->has_hiccups)
        text_append(out, "  Even without faults, the nodes refuse for 0.2 s in every 4 s.\n");
    append_reaction("A restarted node opens its port", system->restart_s, out);
    if (system->nodes > 1) {
        append_reaction("A majority replaces a lost leader", system->election_s, out);
        append_reaction("A leader without a majority steps down", system->step_down_s, out);
        append_reaction("A node without a majority stops serving", system->stop_s, out);
        append_reaction("A node without a majority exits", system->exit_s, out);
    }
    if (drawn->subject)
        text_append(out,
                    "  Requests are bad for %.1f to %.1f s during the fault, and for %.1f to %.1f "
                    "s after it.\n",
                    drawn->during.least_s, drawn->during.most_s, drawn->after.least_s,
                    drawn->after.most_s);
}

void describe_parameters(const struct model_case *drawn, struct text *out)
{
    for (size_t i = 0; i < drawn->parameter_count; i++) {
        const struct parameter *parameter = &drawn->parameters[i];
        size_t index = (size_t)parameter->value;
        text_append(out, "%s%s=", i ? " " : "", parameter->name);
        if (strcmp(parameter->name, "topology") == 0)
            text_append(out, "%s", topologies[index]);
        else if (strcmp(parameter->name, "load") == 0)
            text_append(out, "%s", loads[index]);
        else if (strcmp(parameter->name, "fault") == 0)
            text_append(out, "%s", steps[index].key);
        else
            text_append(out, "%g", parameter->value);
    }
}
