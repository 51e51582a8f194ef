/* This file reads the workload section. */
#include <stdio.h>
#include <string.h>

#include "chaos/experiment/reader.h"
#include "chaos/experiment/step/step.h"
#include "chaos/experiment/type.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/text.h"

/* Reads the name of one of the cluster's ports. `name` is the default. */
[[nodiscard]]
static int read_port(const struct reader *reader, const struct document_node *workload,
                     const char *key, const char *name, char *port)
{
    const struct experiment_cluster *cluster = &reader->experiment->cluster;
    const struct document_node *node = document_get(workload, key);
    int result = node ? reader_line(reader, node, key, RULESET_NAME_MAX - 1, &name) : 0;
    if (result || !name)
        return result;
    const char *names[EXPERIMENT_PORTS_MAX];
    struct text list = {0};
    for (size_t i = 0; i < cluster->port_count; i++) {
        names[i] = cluster->ports[i].name;
        text_append(&list, "%s%s", i ? ", " : "", names[i]);
        if (strcmp(names[i], name) == 0)
            snprintf(port, RULESET_NAME_MAX, "%s", name);
    }
    if (cluster->port_count == 0)
        result = reader_refuse(
            reader, node ? node : workload,
            "the cluster has no 'ports': add the one that clients use, as in ports: {%s: 6379}",
            name);
    else if (port[0] == '\0')
        result = reader_refuse(reader, node ? node : workload,
                               "the cluster has no port '%s': write %s: with one of %s", name, key,
                               text_get(&list));
    text_free(&list);
    return result;
}

/* An external client needs no declared port, but uses the one named "client" if it exists. */
static bool needs_port(const struct reader *reader)
{
    const struct experiment_cluster *cluster = &reader->experiment->cluster;
    bool there = false;
    for (size_t i = 0; i < cluster->port_count; i++)
        there |= strcmp(cluster->ports[i].name, "client") == 0;
    return there || !system_type_of(cluster->system)->answers_by_program;
}

static bool lacks(const struct system_type *system, const struct workload_mix *part)
{
    return system->lacks && part->name && strcmp(system->lacks, part->name) == 0;
}

[[nodiscard]]
static int read_mix(const struct reader *reader, const struct document_node *node)
{
    struct experiment_workload *workload = &reader->experiment->workload;
    const struct workload_mix *mix = workload_type_of(workload->kind)->mix;
    const struct system_type *system = system_type_of(reader->experiment->cluster.system);
    const char *keys[EXPERIMENT_MIX_MAX];
    size_t count = 0;
    for (; count < EXPERIMENT_MIX_MAX && mix[count].name; count++)
        keys[count] = mix[count].name;
    int result = reader_check_map(reader, node, "mix", keys, count, 0);
    unsigned sum = 0;
    for (size_t i = 0; i < count && !result; i++) {
        const struct document_node *part = document_get(node, keys[i]);
        int64_t weight = 0;
        if (part)
            result = reader_integer(reader, part, "weight", 0, 1000000, &weight);
        if (!result && weight > 0 && lacks(system, &mix[i]))
            return reader_refuse(reader, part, "%s does not support the operation '%s': remove it",
                                 system->name, keys[i]);
        workload->weights[i] = (unsigned)weight;
        sum += workload->weights[i];
    }
    if (!result && sum == 0)
        return reader_refuse(reader, node, "all weights are 0: at least one must be positive");
    return result;
}

/* Reads an optional integer, and leaves *value unchanged if the key is missing. */
[[nodiscard]]
static int read_count(const struct reader *reader, const struct document_node *map, const char *key,
                      const char *what, int64_t minimum, int64_t maximum, unsigned *value)
{
    const struct document_node *node = document_get(map, key);
    int64_t number = *value;
    int result = node ? reader_integer(reader, node, what, minimum, maximum, &number) : 0;
    *value = (unsigned)number;
    return result;
}

[[nodiscard]]
static int read_keys(const struct reader *reader, const struct document_node *map)
{
    struct experiment_workload *workload = &reader->experiment->workload;
    unsigned least = workload_type_of(workload->kind)->keys_least;
    workload->keys = least ? least : 1;
    return read_count(reader, map, "keys", "number of keys", workload->keys, 10000,
                      &workload->keys);
}

/* Returns the name of the part of the mix that readers send, or NULL if there is none. */
static const char *find_reading_part(enum experiment_workload_kind kind)
{
    const struct workload_type *type = workload_type_of(kind);
    for (unsigned i = 0; i < EXPERIMENT_MIX_MAX; i++)
        if (experiment_workload_part_reads(kind, i))
            return type->mix[i].name;
    return type->transactions ? type->mix[0].name : NULL;
}

static bool client_answers(const struct experiment_cluster *cluster, const char *name)
{
    for (unsigned i = 0;
         system_type_of(cluster->system)->answers_by_program && i < EXPERIMENT_REQUESTS; i++)
        if (strcmp(experiment_request_name((enum experiment_request_kind)i), name) == 0)
            return cluster->client.answers[i];
    return true;
}

/* Readers are added to the number of clients. */
[[nodiscard]]
static int read_readers(const struct reader *reader, const struct document_node *map)
{
    struct experiment_workload *workload = &reader->experiment->workload;
    const char *part = find_reading_part(workload->kind);
    int result = read_count(reader, map, "readers", "number of readers", 0,
                            EXPERIMENT_CLIENTS_MAX - workload->clients, &workload->readers);
    if (result || workload->readers == 0)
        return result;
    workload->clients += workload->readers;
    if (!part)
        return reader_refuse(reader, document_get(map, "readers"),
                             "a workload of kind %s has no operation that only reads: remove "
                             "'readers'",
                             workload_type_of(workload->kind)->name);
    if (!client_answers(&reader->experiment->cluster, part))
        return reader_refuse(reader, document_get(map, "readers"),
                             "readers need the client's '%s': add it, or remove 'readers'", part);
    return 0;
}

[[nodiscard]]
static int read_final(const struct reader *reader, const struct document_node *node)
{
    node_set named = 0;
    int result = reader_add_node(reader, node, "final", &named);
    if (named & reader->experiment->cluster.clientless)
        return reader_refuse(reader, node,
                             "a node without clients can't serve the final read: name another one");
    return result ? result
                  : reader_node_name(reader, node, "final", reader->experiment->workload.final);
}

[[nodiscard]]
static int read_resend(const struct reader *reader, const struct document_node *node)
{
    static const char *const modes[] = {"never", "without sessions", "with sessions"};
    const struct system_type *system = system_type_of(reader->experiment->cluster.system);
    struct experiment_workload *workload = &reader->experiment->workload;
    const char *text;
    unsigned mode = 0;
    int result = reader_line(reader, node, "resend", 60, &text);
    if (!result)
        result = reader_one_of(reader, node, "resend", modes, 3, &mode);
    workload->resend = (enum experiment_resend)mode;
    if (!result && mode == EXPERIMENT_RESEND_IN_SESSION && !system->has_sessions)
        return reader_refuse(reader, node,
                             "sever has no sessions for the system %s: write 'without sessions'",
                             system->name);
    if (!result && mode != EXPERIMENT_RESEND_NEVER && !workload->retry.first_ns)
        return reader_refuse(reader, node,
                             "'resend' needs a retry policy: add one, as in 'retry: every 100ms'");
    return result;
}

[[nodiscard]]
static int read_exactly_once(const struct reader *reader, const struct document_node *node)
{
    struct experiment *experiment = reader->experiment;
    int result = reader_flag(reader, node, "exactly_once", &experiment->workload.repeats_writes);
    if (!result && experiment->workload.repeats_writes && !experiment->cluster.client.calibrates)
        return reader_refuse(reader, node,
                             "'exactly_once' needs a client with 'calibrate: true', which learns "
                             "the response to a repeated write");
    return result;
}

/* Reads an optional duration, and rounds it up to milliseconds. */
static int read_milliseconds(const struct reader *reader, const struct document_node *map,
                             const char *key, uint32_t *value_ms)
{
    const struct document_node *node = document_get(map, key);
    uint64_t value_ns = *value_ms * NS_PER_MS;
    int result =
        node ? reader_duration(reader, node, key, NS_PER_MS, 3600 * NS_PER_S, &value_ns) : 0;
    *value_ms = (uint32_t)((value_ns + NS_PER_MS - 1) / NS_PER_MS);
    return result;
}

static int read_lock_times(const struct reader *reader, const struct document_node *map)
{
    enum { DEFAULT_HOLD_MS = 100 };
    struct experiment_workload *workload = &reader->experiment->workload;
    workload->hold_ms = DEFAULT_HOLD_MS;
    bool calibrates = reader->experiment->cluster.client.calibrates;
    workload->holds_through_outages =
        (reader->experiment->random_faults || calibrates) && !document_get(map, "hold");
    workload->has_long_holds = calibrates && !document_get(map, "hold");
    workload->has_lease_margin = calibrates;
    int result = read_milliseconds(reader, map, "hold", &workload->hold_ms)
                     ?: read_milliseconds(reader, map, "lease", &workload->lease_ms);
    workload->renews = workload->lease_ms && client_answers(&reader->experiment->cluster, "renew");
    return result;
}

/* Lists the workloads that the system supports, or all of them if `system` is NULL. */
static size_t list_workloads(const struct system_type *system, const char **names)
{
    size_t count = 0;
    for (unsigned i = 0; i < EXPERIMENT_NAMED_WORKLOADS; i++)
        if (!system || system->workloads[i])
            names[count++] = workload_type_of((enum experiment_workload_kind)i)->name;
    return count;
}

/* These are Jepsen's and Maelstrom's names for the workloads. */
static const struct alias {
    const char *name;
    enum experiment_workload_kind kind;
    unsigned weights[EXPERIMENT_MIX_MAX]; /* the default mix; all zeros means the kind's default */
} aliases[] = {{"cas-register", EXPERIMENT_REGISTER, {0}}, {"broadcast", EXPERIMENT_SET, {50, 50}}};

static const struct alias *find_alias(const char *name)
{
    for (size_t i = 0; i < sizeof(aliases) / sizeof(aliases[0]); i++)
        if (strcmp(aliases[i].name, name) == 0)
            return &aliases[i];
    return NULL;
}

[[nodiscard]]
static int read_kind(const struct reader *reader, const struct document_node *node)
{
    const struct system_type *system = system_type_of(reader->experiment->cluster.system);
    const char *text, *names[EXPERIMENT_WORKLOADS];
    int result = reader_line(reader, node, "kind", 60, &text);
    const struct alias *alias = result ? NULL : find_alias(text);
    unsigned kind = alias ? alias->kind : 0;
    if (!result && !alias)
        result = reader_one_of(reader, node, "workload", names, list_workloads(NULL, names), &kind);
    if (result)
        return result;
    struct experiment_workload *workload = &reader->experiment->workload;
    workload->kind = (enum experiment_workload_kind)kind;
    workload->adds_one = system->adds_one;
    for (size_t i = 0; i < EXPERIMENT_MIX_MAX; i++)
        workload->weights[i] = lacks(system, &workload_type_of(workload->kind)->mix[i])
                                   ? 0
                                   : workload_type_of(workload->kind)->mix[i].weight;
    if (alias && alias->weights[0])
        memcpy(workload->weights, alias->weights, sizeof(workload->weights));
    if (system->workloads[kind])
        return 0;
    struct text choice = {0};
    result = reader_refuse(reader, node, "the workload %s is not supported for %s: write %s", text,
                           system->name,
                           reader_append_choice(&choice, names, list_workloads(system, names)));
    text_free(&choice);
    return result;
}

static bool has_key(const struct workload_type *type, const char *key)
{
    for (size_t i = 0; i < WORKLOAD_KEYS_MAX && type->keys[i]; i++)
        if (strcmp(type->keys[i], key) == 0)
            return true;
    return false;
}

/* Refuses keys that belong to `other` but not to this workload. */
[[nodiscard]]
static int check_keys(const struct reader *reader, const struct document_node *workload,
                      const struct workload_type *other)
{
    const struct workload_type *type = workload_type_of(reader->experiment->workload.kind);
    for (size_t i = 0; i < WORKLOAD_KEYS_MAX && other->keys[i]; i++) {
        const struct document_node *node = document_get(workload, other->keys[i]);
        if (node && !has_key(type, other->keys[i]))
            return reader_refuse(reader, node, "'%s' does not apply to the workload %s: remove it",
                                 other->keys[i], type->name);
    }
    return 0;
}

[[nodiscard]]
static int check_sentinel(const struct reader *reader, const struct document_node *node)
{
    const char *names[EXPERIMENT_SYSTEMS];
    size_t count = 0;
    if (!node || system_type_of(reader->experiment->cluster.system)->has_sentinels)
        return 0;
    for (unsigned i = 0; i < EXPERIMENT_SYSTEMS; i++)
        if (system_type_of((enum experiment_system)i)->has_sentinels)
            names[count++] = system_type_of((enum experiment_system)i)->name;
    struct text choice = {0};
    int result = reader_refuse(reader, node, "'sentinel' applies only to %s: remove it",
                               reader_append_choice(&choice, names, count));
    text_free(&choice);
    return result;
}

/* Refuses keys that do not apply to this workload or system. */
[[nodiscard]]
static int check_use(const struct reader *reader, const struct document_node *workload)
{
    int result = 0;
    for (unsigned i = 0; i < EXPERIMENT_WORKLOADS && !result; i++)
        result = check_keys(reader, workload, workload_type_of((enum experiment_workload_kind)i));
    return result ? result : check_sentinel(reader, document_get(workload, "sentinel"));
}

/* ---- sides and failover ---------------------------------------------------------------------- */

[[nodiscard]]
static int read_choice(const struct reader *reader, const struct document_node *map,
                       const char *key, const char *const *words, size_t count, unsigned *index)
{
    const struct document_node *node = document_get(map, key);
    const char *text;
    if (!node)
        return 0;
    if (reader_adopts(reader))
        return reader_refuse(reader, node,
                             "'%s' needs nodes that sever starts, because the clients of adopted "
                             "nodes run inside them: remove it",
                             key);
    int result = reader_line(reader, node, key, 60, &text);
    return result ? result : reader_one_of(reader, node, key, words, count, index);
}

[[nodiscard]]
static int read_side(const struct reader *reader, const struct document_node *map)
{
    static const char *const flags[] = {"false", "true"};
    static const char *const sides[] = {"node", "all", "majority"};
    struct experiment_workload *workload = &reader->experiment->workload;
    unsigned fails_over = 0;
    int result = read_choice(reader, map, "failover", flags, 2, &fails_over);
    bool roams = fails_over || workload_type_of(workload->kind)->runs_command;
    unsigned side = fails_over ? EXPERIMENT_WITH_ALL : workload->side;
    if (!result)
        result = read_choice(reader, map, "side", sides, 3, &side);
    workload->fails_over = fails_over;
    workload->has_stated_side = document_get(map, "side") != NULL;
    workload->side = (enum experiment_client_side)side;
    if (!result && reader->experiment->cluster.client.on_node &&
        experiment_workload_has_clients(workload) && side != EXPERIMENT_WITH_NODE)
        return reader_refuse(
            reader, map,
            "a client with 'on_node' stays with its node: remove 'side' and 'failover'");
    if (!result && roams && side == EXPERIMENT_WITH_NODE)
        return reader_refuse(reader, document_get(map, "side"),
                             "%s has no node of its own: write side: all or side: majority",
                             fails_over ? "a client that fails over" : "the command");
    return result;
}

/* ---- a command, or only probes --------------------------------------------------------------- */

bool experiment_runs_command(const struct document_node *workload)
{
    return workload && (document_get(workload, "command") || document_get(workload, "service"));
}

bool experiment_lacks_clients(const struct document_node *root)
{
    const struct document_node *workload = document_get(root, "workload");
    if (workload && (document_get(workload, "kind") || document_get(workload, "clients")))
        return false;
    if (document_get(root, "probes"))
        return true;
    if (workload)
        return experiment_runs_command(workload) ||
               (workload->kind == DOCUMENT_MAP && !workload->count);
    const struct document_node *cluster = document_get(root, "cluster");
    if (experiment_is_stack(cluster) && !document_get(cluster, "system") &&
        !document_get(cluster, "client") && !document_get(cluster, "leader"))
        return true;
    /* A nemesis has a default workload, unless the client has no operation for it. */
    const struct document_node *client = document_get(cluster, "client");
    return !document_get(root, "nemesis") ||
           (client && !document_get(client, "command") && !document_get(client, "read") &&
            !document_get(client, "write"));
}

[[nodiscard]]
static int check_argument(const struct reader *reader, const struct document_node *argument)
{
    static const char *const of_node[] = {"{name}", "{id}", "{address}"};
    for (size_t i = 0; i < 3 && reader->experiment->cluster.node_count > 1; i++)
        if (step_mentions(argument->text, of_node[i]))
            return reader_refuse(reader, argument,
                                 "%s belongs to a node, but the command is for the whole cluster: "
                                 "use {address.NODE} or {peers}",
                                 of_node[i]);
    return experiment_check_argument(reader, argument);
}

/* `clients` counts the places on the network: one for the probes of each node, and then one for the
 * command. */
int experiment_read_other_load(const struct reader *reader, const struct document_node *root)
{
    static const char *const keys[] = {"command", "side", "port", "service", "needs_fault"};
    const struct experiment_cluster *cluster = &reader->experiment->cluster;
    struct experiment_workload *workload = &reader->experiment->workload;
    const struct document_node *map = document_get(root, "workload");
    const struct document_node none = {.kind = DOCUMENT_MAP, .line = root->line, .column = 1};
    map = map ? map : &none;
    /* The name of a service stands for its command in messages. */
    const struct document_node *command =
        document_get(map, "command") ?: document_get(map, "service");
    *workload = (struct experiment_workload){
        .kind = command ? EXPERIMENT_COMMAND : EXPERIMENT_PROBES,
        .is_absent = !command && !document_get(root, "probes"),
        .clients = (unsigned)cluster->node_count + 1,
        .weights = {1},
        .side = reader_adopts(reader) ? EXPERIMENT_WITH_NODE : EXPERIMENT_WITH_MAJORITY};
    int result = reader_check_map(reader, map, "a workload without a 'kind'", keys, 5, 0);
    if (!result && !cluster->has_system && !cluster->is_stack && cluster->port_count == 0 &&
        !workload->is_absent)
        return reader_refuse(reader, document_get(root, "cluster"),
                             "sever can't detect when a node has started: add 'ports', as in "
                             "ports: {http: 8080}");
    const char *port = needs_port(reader)                            ? "client"
                       : cluster->has_system || !cluster->port_count ? NULL
                                                                     : cluster->ports->name;
    if (!result)
        result = read_port(reader, map, "port", port, workload->port);
    if (!result && command && reader_adopts(reader))
        return reader_refuse(reader, command,
                             "a 'command' needs nodes that sever starts: for adopted nodes, use "
                             "'probes', or start the command in a 'run' step");
    if (!result && command)
        result =
            experiment_read_command(reader, command, "command", check_argument, &workload->command);
    const struct document_node *needs_fault = document_get(map, "needs_fault");
    if (!result && needs_fault && !command)
        return reader_refuse(reader, needs_fault,
                             "'needs_fault' describes the workload's 'command': add one, or remove "
                             "this key");
    result = result ?: reader_flag(reader, needs_fault, "needs_fault", &workload->needs_fault);
    return result ? result : read_side(reader, map);
}

/* ---- the section ----------------------------------------------------------------------------- */

int experiment_read_workload(const struct reader *reader, const struct document_node *node)
{
    static const char *const keys[] = {"kind",    "clients",     "port",  "keys",     "rate",
                                       "timeout", "mix",         "final", "sentinel", "retry",
                                       "readers", "failover",    "side",  "resend",   "hold",
                                       "lease",   "exactly_once"};
    enum { KEYS = sizeof(keys) / sizeof(keys[0]), REQUIRED = 2 };
    struct experiment_workload *workload = &reader->experiment->workload;
    *workload = (struct experiment_workload){.rate_per_s = 100,
                                             .timeout_ns = NS_PER_S,
                                             .clientless = reader->experiment->cluster.clientless};
    if (document_get(node, "command"))
        return reader_refuse(reader, document_get(node, "command"),
                             "a 'command' replaces Sever's clients: remove 'kind' and 'clients', "
                             "or remove the command");
    int result = reader_check_map(reader, node, "the workload", keys, KEYS, REQUIRED);
    if (!result)
        result = read_kind(reader, document_get(node, "kind"));
    if (!result)
        result = check_use(reader, node);
    if (!result)
        result =
            read_port(reader, node, "port", needs_port(reader) ? "client" : NULL, workload->port);
    if (!result)
        result = read_port(reader, node, "sentinel", NULL, workload->sentinel);
    if (!result)
        result = read_count(reader, node, "clients", "number of clients", 1, EXPERIMENT_CLIENTS_MAX,
                            &workload->clients);
    if (!result)
        result = read_readers(reader, node);
    workload->collides = reader->experiment->cluster.client.calibrates &&
                         workload_type_of(workload->kind)->data != WORKLOAD_DATA_UNIQUE_KEYS;
    if (!result)
        result = read_keys(reader, node) ?: read_lock_times(reader, node);
    if (!result)
        result = read_side(reader, node);
    if (!result)
        result = read_count(reader, node, "rate", "rate", 1, 1000000, &workload->rate_per_s);
    const struct document_node *part = result ? NULL : document_get(node, "timeout");
    workload->has_stated_timeout = part != NULL;
    if (reader->experiment->cluster.rehearses)
        workload->timeout_ns = EXPERIMENT_REHEARSED_TIMEOUT_NS;
    if (part)
        result = reader_duration(reader, part, "timeout", NS_PER_MS, 3600 * NS_PER_S,
                                 &workload->timeout_ns);
    part = result ? NULL : document_get(node, "retry");
    if (part)
        result = experiment_read_retry(reader, part, &workload->retry);
    part = result ? NULL : document_get(node, "resend");
    if (part)
        result = read_resend(reader, part);
    const struct experiment_client *client = &reader->experiment->cluster.client;
    workload->removes_keys = client->calibrates && client->answers[EXPERIMENT_REQUEST_REMOVE];
    part = result ? NULL : document_get(node, "exactly_once");
    if (part)
        result = read_exactly_once(reader, part);
    part = result ? NULL : document_get(node, "final");
    if (part)
        result = read_final(reader, part);
    part = result ? NULL : document_get(node, "mix");
    if (part)
        result = read_mix(reader, part);
    return result ? result : experiment_check_client(reader, node);
}
