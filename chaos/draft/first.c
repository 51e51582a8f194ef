#include "chaos/draft/first.h"

#include <assert.h>
#include <string.h>

#include "chaos/draft/expectations.h"
#include "chaos/draft/yaml.h"
#include "chaos/experiment/document.h"
#include "chaos/experiment/type.h"

void first_append_names(const struct experiment_cluster *section, node_set nodes, bool quotes,
                        struct text *out)
{
    for (; nodes; nodes &= nodes - 1) {
        const char *name = section->nodes[node_set_first(nodes)];
        text_append(out, quotes ? "\"%s\"%s" : "%s%s", name, nodes & (nodes - 1) ? ", " : "");
    }
}

static void suggest_job(const struct experiment_cluster *section, node_set workers, bool has_probes,
                        struct text *out)
{
    text_append(
        out,
        "%s"
        "#   # Only a finished job proves that a worker works. Write a script that submits\n"
        "#   # one to the named worker, awaits its result, and then exits with status 0.\n"
        "#   job: {shell: \"./submit-and-await-job {name}\", nodes: [",
        has_probes ? "" : "# probes:\n");
    first_append_names(section, workers, false, out);
    text_append(out, "]%s, every: 2s, timeout: 10s}\n",
                workers & section->clientless ? ", on_node: true" : "");
}

void first_append_checks(const struct experiment_cluster *section, node_set workers,
                         bool has_probes, json_t *expectations, struct text *out)
{
    assert(json_array_size(expectations) > 0);
    if (workers)
        suggest_job(section, workers, has_probes, out);
    draft_yaml_append_phrases("expect", expectations, out);
    draft_yaml_append_phrases(NULL, expectations_for_workers(section, workers), out);
}

void first_append_stack(const char *compose, const struct experiment_cluster *section,
                        node_set workers, struct text *out)
{
    text_append(out,
                "# This experiment injects random faults into the services of a Compose file.\n"
                "# Their health checks and published HTTP ports are the probes. See IMAGES.md.\n"
                "name: compose\n"
                "cluster:\n"
                "  compose: %s\n"
                "nemesis:\n"
                "  interval: 1s   # Use about the time that your system needs to fail over.\n"
                "  # To find services that resolve a name only once, also change addresses:\n"
                "  # faults: [kill, pause, new-address]\n"
                "# A service has at least 100s to recover. A lower limit speeds up shrinking.\n"
                "# audit: {within: 15s}\n",
                compose);
    first_append_checks(section, workers, false, expectations_for_stack(), out);
}

/* ---- the store of a stack -------------------------------------------------------------------- */

void first_describe_store(const struct first_store *store, struct text *out)
{
    struct document document = {0};
    text_append(out, "%s in ",
                document_get(system_file_open(store->system, &document), "name")->text);
    first_append_names(store->section, store->nodes, false, out);
    document_free(&document);
}

static void append_cache(const struct document_node *durable, struct text *out)
{
    text_append(out,
                "# - The store is a cache that may lose writes, because it is not started with");
    for (size_t i = 0; i < durable->count; i++)
        if (i == 0 || durable->items[i]->text[0] == '-')
            text_append(out, "%s %s", i ? " or" : "", durable->items[i]->text);
    text_append(out, ".\n#   It only has to start and serve again.\n");
}

static void append_assumptions(const struct first_store *store, const struct document_node *map,
                               struct text *out)
{
    const struct document_node *durable = document_get(document_get(map, "detect"), "durable");
    text_append(out, "#\n# It assumes the following. Edit the file if any of it is wrong.\n");
    if (store->is_cache && durable)
        append_cache(durable, out);
    else
        text_append(out, "# - The store must keep every acknowledged write, even through a power "
                         "loss.\n");
    text_append(out,
                "# - It need not survive a further crash while it is still starting. To test that "
                "too,\n#   remove 'starting' from 'spare'.\n");
    if (node_set_count(store->nodes) > 1)
        text_append(out, "# - These services are replicas of one store, because their settings "
                         "refer to each other.\n");
    if (store->has_twin)
        text_append(out,
                    "# - The other services with %s are separate stores. If they are replicas, "
                    "add them to\n#   'nodes', and add 'audit: {replicated: true}'.\n",
                    document_get(map, "name")->text);
}

static const struct system_type *find_driver(const struct document_node *map)
{
    const struct document_node *driver = document_get(map, "driver");
    for (enum experiment_system i = 0; driver && i < EXPERIMENT_SYSTEMS; i++)
        if (strcmp(system_type_of(i)->name, driver->text) == 0)
            return system_type_of(i);
    return NULL;
}

void first_append_store(const struct first_store *store, const char *compose, struct text *out)
{
    struct document document = {0};
    const struct document_node *map = system_file_open(store->system, &document);
    const struct system_type *driver = find_driver(map);
    bool is_replicated = node_set_count(store->nodes) > 1;
    size_t first = node_set_first(store->nodes);
    text_append(out, "# This experiment writes to ");
    first_describe_store(store, out);
    text_append(out,
                ", injects faults there, and reads the data back.\n"
                "# The login comes from the service's own settings. SYSTEMS.md explains how.\n");
    append_assumptions(store, map, out);
    text_append(out, "name: %s in %s\ncluster:\n  compose: %s\n  system: {from: %s, nodes: [",
                document_get(map, "name")->text, store->section->nodes[first], compose,
                store->system->name);
    first_append_names(store->section, store->nodes, true, out);
    text_append(out, "]");
    if (store->port)
        text_append(out, ", port: %u", store->port);
    text_append(out, "}\n");
    if (is_replicated && driver)
        text_append(out, "  leader: \"%s\"\n", driver->leader_line);
    if (driver)
        text_append(out, "workload: {kind: %s, clients: %zu, rate: 20, timeout: 3s}\n",
                    driver->workloads[EXPERIMENT_SET] ? "set" : "register",
                    1 + node_set_count(store->nodes));
    if (is_replicated && !driver)
        text_append(out, "audit: {replicated: true}\n");
    text_append(
        out,
        "nemesis:\n"
        "  faults: [%skill, power-off]\n"
        "  interval: 1s   # Use about the time that the store needs to recover.\n"
        "  spare: [without_clients, starting]   # chaos.yaml disturbs the other services.\n",
        is_replicated ? "partition, pause, " : "");
    enum loss_rule loss = loss_decide(LOSS_IN_INIT, store->is_cache ? LOSS_CACHE : 0);
    draft_yaml_append_phrases("expect", expectations_for_store(loss), out);
    document_free(&document);
}

/* ---- a command ------------------------------------------------------------------------------- */

void first_append_command(const char *name, json_t *cluster, const char *client, struct text *out)
{
    const char *first = json_string_value(json_array_get(json_object_get(cluster, "nodes"), 0));
    text_append(out,
                "# This experiment isolates the leader until another node has taken over.\n"
                "# EXPERIMENTS.md describes the format, and CLIENTS.md describes the client.\n"
                "name: %s\n"
                "duration: 25s\n"
                "cluster:\n",
                name);
    const char *key;
    const json_t *value;
    json_object_foreach(cluster, key, value)
    {
        text_append(out, "  %s: ", key);
        draft_yaml_append_typed(value, out);
        text_append(out, "\n");
    }
    text_append(out, "%s", client);
    text_append(out,
                "workload:\n"
                "  kind: register\n"
                "  mix: {read: 50, write: 50}   # Add cas if the client can compare and set.\n"
                "  clients: 6\n"
                "  rate: 30   # Lower this if the client is slow to start.\n"
                "  timeout: 3s   # Raise this if operations time out before the fault.\n"
                "timeline:\n"
                "  - {at: 5s, isolate: leader, until: new leader, for: 7s}\n"
                "  # If the system has no leader, remove the client's role, and use this step.\n"
                "  # - {at: 5s, isolate: \"%s\", for: 7s}\n",
                first ? first : "n1");
    draft_yaml_append_phrases("expect", expectations_for_command(), out);
}
