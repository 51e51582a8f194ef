/* Reads the `nemesis` section, and decides which kinds of faults the random nemesis may use. */
#include "chaos/experiment/nemesis.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "chaos/experiment/expect/optional.h"
#include "chaos/experiment/format.h"
#include "chaos/experiment/reader.h"
#include "chaos/experiment/step/step.h"
#include "chaos/experiment/step/syntax.h"
#include "chaos/experiment/type.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/units.h"

#define DEFAULT_INTERVAL_NS (500 * NS_PER_MS)
#define DEFAULT_QUIET_NS (5 * NS_PER_S)
/* These are the default and the minimum number of fault intervals before the quiet time. */
enum { DEFAULT_INTERVALS = 30, LEAST_INTERVALS = 2 };
enum { COMMANDS_MAX = 16 };
enum {
    HALFWAY_PARTNER_KINDS = 1 << NEMESIS_KILL | 1 << NEMESIS_PAUSE | 1 << NEMESIS_PARTITION |
                            1 << NEMESIS_POWER_OFF | 1 << NEMESIS_LOSS
};

static const struct {
    const char *name;
    enum nemesis_need need;
    enum experiment_action action;
    enum ruleset_fault_type type;         /* used with EXPERIMENT_FAULT */
    enum disk_fault_kind disk, last_disk; /* the range of its disk faults */
} kinds[NEMESIS_KINDS] = {
    [NEMESIS_PARTITION] = {"partition", NEMESIS_NEEDS_LINKS, .action = EXPERIMENT_SPLIT},
    [NEMESIS_KILL] = {"kill", NEMESIS_NEEDS_PROCESSES, .action = EXPERIMENT_KILL},
    [NEMESIS_PAUSE] = {"pause", NEMESIS_NEEDS_PROCESSES, .action = EXPERIMENT_PAUSE},
    [NEMESIS_DELAY] = {"delay", NEMESIS_NEEDS_LINKS, .action = EXPERIMENT_FAULT, RULESET_LATENCY},
    [NEMESIS_LOSS] = {"loss", NEMESIS_NEEDS_LINKS, .action = EXPERIMENT_FAULT, RULESET_LOSS},
    [NEMESIS_CLOCK] = {"clock", NEMESIS_NEEDS_CLOCKS, .action = EXPERIMENT_CLOCK},
    [NEMESIS_POWER_OFF] = {"power-off", NEMESIS_NEEDS_DISKS, EXPERIMENT_POWER_OFF,
                           .disk = DISK_POWER_OFF, DISK_POWER_OFF},
    [NEMESIS_SLOW_DISK] = {"slow-disk", NEMESIS_NEEDS_DISKS, EXPERIMENT_DISK,
                           .disk = DISK_SLOW_READ, DISK_SLOW_FSYNC},
    [NEMESIS_DISK_FULL] = {"disk-full", NEMESIS_NEEDS_DISKS, EXPERIMENT_DISK, .disk = DISK_FULL,
                           DISK_FULL},
    [NEMESIS_DISK_ERROR] = {"disk-error", NEMESIS_NEEDS_DISKS, EXPERIMENT_DISK,
                            .disk = DISK_WRITE_ERROR, DISK_FSYNC_ERROR},
    [NEMESIS_CORRUPTION] = {"corruption", NEMESIS_NEEDS_DISKS, EXPERIMENT_DISK,
                            .disk = DISK_CORRUPT, DISK_TRUNCATE},
    [NEMESIS_MEMBERSHIP] = {"membership", NEMESIS_NEEDS_REQUESTS, .action = EXPERIMENT_ADD},
    [NEMESIS_SNAPSHOT] = {"snapshot", NEMESIS_NEEDS_REQUESTS, .action = EXPERIMENT_SNAPSHOT},
    [NEMESIS_TRANSFER] = {"transfer", NEMESIS_NEEDS_REQUESTS, .action = EXPERIMENT_TRANSFER},
    [NEMESIS_RESET] = {"reset", NEMESIS_NEEDS_CONNECTIONS, .action = EXPERIMENT_FAULT,
                       RULESET_RESET_PEER},
    [NEMESIS_LOST_REPLY] = {"lost-reply", NEMESIS_NEEDS_CONNECTIONS, .action = EXPERIMENT_FAULT,
                            RULESET_RESET_PEER},
    [NEMESIS_SILENCE] = {"silence", NEMESIS_NEEDS_CONNECTIONS, .action = EXPERIMENT_FAULT,
                         RULESET_RESET_PEER},
    [NEMESIS_READ_ERROR] = {"read-error", NEMESIS_NEEDS_DISKS, EXPERIMENT_DISK,
                            .disk = DISK_READ_ERROR, DISK_READ_ERROR},
    [NEMESIS_READ_ONLY] = {"read-only", NEMESIS_NEEDS_DISKS, EXPERIMENT_DISK,
                           .disk = DISK_READ_ONLY, DISK_READ_ONLY},
    [NEMESIS_CPU] = {"cpu", NEMESIS_NEEDS_MACHINES, .action = EXPERIMENT_CPU},
    [NEMESIS_NEW_ADDRESS] = {"new-address", NEMESIS_NEEDS_MACHINES, .action = EXPERIMENT_RESTART},
    [NEMESIS_COMPOUND] = {"compound", NEMESIS_NEEDS_WRITES, .action = EXPERIMENT_ISOLATE},
    [NEMESIS_HALFWAY] = {"halfway", NEMESIS_NEEDS_OTHER_KINDS, .action = EXPERIMENT_FAULT,
                         RULESET_RESET_PEER},
};

const char *experiment_nemesis_kind_name(enum nemesis_kind kind)
{
    return kinds[kind].name;
}

enum nemesis_kind experiment_nemesis_find_kind(const char *name, size_t length)
{
    enum nemesis_kind kind = 0;
    while (kind < NEMESIS_KINDS &&
           (strlen(kinds[kind].name) != length || memcmp(kinds[kind].name, name, length) != 0))
        kind++;
    return kind;
}

unsigned experiment_nemesis_kinds_needing(enum nemesis_need need)
{
    unsigned found = 0;
    for (unsigned kind = 0; kind < NEMESIS_KINDS; kind++)
        found |= (unsigned)(kinds[kind].need == need) << kind;
    return found;
}

unsigned experiment_nemesis_optional_kinds(void)
{
    return experiment_nemesis_kinds_needing(NEMESIS_NEEDS_DISKS) |
           experiment_nemesis_kinds_needing(NEMESIS_NEEDS_MACHINES) |
           experiment_nemesis_kinds_needing(NEMESIS_NEEDS_WRITES) |
           experiment_nemesis_kinds_needing(NEMESIS_NEEDS_OTHER_KINDS) |
           experiment_nemesis_kinds_needing(NEMESIS_NEEDS_REQUESTS) |
           experiment_nemesis_kinds_needing(NEMESIS_NEEDS_CONNECTIONS);
}

unsigned experiment_nemesis_network_kinds(void)
{
    return experiment_nemesis_kinds_needing(NEMESIS_NEEDS_LINKS) |
           experiment_nemesis_kinds_needing(NEMESIS_NEEDS_OTHER_KINDS) |
           experiment_nemesis_kinds_needing(NEMESIS_NEEDS_CONNECTIONS);
}

const char *experiment_nemesis_kind_advice(enum nemesis_kind kind)
{
    if (kinds[kind].need == NEMESIS_NEEDS_REQUESTS)
        return "accept the requests in the cluster's 'membership'";
    if (kinds[kind].need == NEMESIS_NEEDS_CONNECTIONS)
        return "use TCP between each other (only a timeline can disturb the clients' links)";
    if (kinds[kind].need == NEMESIS_NEEDS_MACHINES)
        return "keep running, and respond again after a restart";
    if (kind == NEMESIS_COMPOUND)
        return "talk to each other, and acknowledge writes while one of them is isolated";
    if (kind == NEMESIS_READ_ERROR)
        return "read files in {dir} (if they do so only when they start, add the fault kill)";
    return kinds[kind].need == NEMESIS_NEEDS_DISKS
               ? "keep their data in {dir}"
               : "talk to each other (only a timeline can disturb the clients' links)";
}

enum nemesis_kind experiment_nemesis_kind_of(const struct experiment_step *step)
{
    if (step->series && step_has_link_fault(step->action))
        return NEMESIS_HALFWAY;
    if (step_has_link_fault(step->action) && step->fault.type == RULESET_RESET_PEER)
        return step->fault.reset_peer.wait_for_data ? NEMESIS_LOST_REPLY
               : step->fault.reset_peer.timeout_ns  ? NEMESIS_SILENCE
                                                    : NEMESIS_RESET;
    if (step->awaited_writes)
        return NEMESIS_COMPOUND;
    if (step->changes_address)
        return NEMESIS_NEW_ADDRESS;
    bool changes_members = step_type_of(step->action)->change == STEP_CHANGES_MEMBERS;
    enum experiment_action action = step_is_partition(step->action) ? EXPERIMENT_SPLIT
                                    : changes_members               ? EXPERIMENT_ADD
                                                                    : step->action;
    for (unsigned kind = 0; kind < NEMESIS_KINDS && !step_ends_fault(step); kind++)
        if (kinds[kind].action == action && step->disk.kind >= kinds[kind].disk &&
            step->disk.kind <= kinds[kind].last_disk &&
            (!step_has_link_fault(action) || kinds[kind].type == step->fault.type))
            return (enum nemesis_kind)kind;
    return NEMESIS_KINDS;
}

/* The first faults are the better ones, because the old leader survives as a rival. */
struct experiment_step experiment_nemesis_failover_step(const struct experiment_nemesis *nemesis)
{
    static const enum nemesis_kind order[] = {NEMESIS_PARTITION, NEMESIS_PAUSE, NEMESIS_KILL,
                                              NEMESIS_POWER_OFF};
    for (size_t i = 0; i < sizeof(order) / sizeof(order[0]); i++)
        if (nemesis->kinds >> order[i] & 1)
            return (struct experiment_step){.action = order[i] == NEMESIS_PARTITION
                                                          ? EXPERIMENT_ISOLATE
                                                          : kinds[order[i]].action,
                                            .disk.kind = kinds[order[i]].disk,
                                            .for_ns = STEP_UNTIL_FOR_NS,
                                            .limit_ns = STEP_UNTIL_LIMIT_NS};
    return (struct experiment_step){0};
}

bool experiment_nemesis_forces_failover(const struct experiment *experiment)
{
    const struct experiment_cluster *cluster = &experiment->cluster;
    for (size_t i = 0; i < experiment->step_count; i++)
        if (experiment->steps[i].limit_ns)
            return false;
    return experiment->nemesis.has_default_interval && cluster->leader_line &&
           cluster->node_count - node_set_count(cluster->unqueried) != 1 &&
           experiment_nemesis_failover_step(&experiment->nemesis).limit_ns;
}

/* A partition silences connections and a kill resets them, so a cluster that has both as defaults
 * has to tolerate nothing new. */
void experiment_nemesis_add_connection_kinds(struct experiment *experiment)
{
    const unsigned both = 1U << NEMESIS_PARTITION | 1U << NEMESIS_KILL;
    struct experiment_nemesis *nemesis = &experiment->nemesis;
    if (!nemesis->kinds_are_listed && (nemesis->kinds & both) == both)
        nemesis->kinds |= experiment_nemesis_kinds_needing(NEMESIS_NEEDS_CONNECTIONS);
}

int experiment_nemesis_check_kinds(struct experiment *experiment, nemesis_check_fn *check,
                                   const void *context, struct error *error)
{
    struct experiment_nemesis *nemesis = &experiment->nemesis;
    struct experiment_selector members[EXPERIMENT_NODES_MAX] = {0};
    struct experiment_group group = {.members = members};
    for (size_t i = 0; i < experiment->cluster.node_count; i++)
        if (!node_set_has(nemesis->spared, i))
            memcpy(members[group.count++].name, experiment->cluster.nodes[i], RULESET_NAME_MAX);
    for (unsigned kind = 0; kind < NEMESIS_KINDS; kind++) {
        char text[RULESET_NAME_MAX];
        struct error cause = {0};
        struct experiment_step step = {.action = kinds[kind].action,
                                       .fault.type = kinds[kind].type,
                                       .disk.kind = kinds[kind].disk,
                                       .changes_address = kind == NEMESIS_NEW_ADDRESS,
                                       .text = text,
                                       .groups = &group,
                                       .group_count = 1,
                                       .line = nemesis->line,
                                       .column = nemesis->column};
        snprintf(text, sizeof(text), "%s", kinds[kind].name);
        if (!(nemesis->kinds >> kind & 1) || check(context, &step, &cause) == 0)
            continue;
        nemesis->kinds &= ~(1U << kind);
        if (nemesis->kinds_are_listed || !nemesis->kinds)
            return error_set_at(error, -EOPNOTSUPP, cause.place, "%s", cause.message);
    }
    return 0;
}

/* ---- reading --------------------------------------------------------------------------------- */

/* Returns why no run of this cluster can have the kind, or NULL. */
static const char *why_unavailable(const struct reader *reader, unsigned kind)
{
    const struct experiment_words *requests = reader->experiment->cluster.membership.requests;
    if (kind == NEMESIS_MEMBERSHIP &&
        !(requests[EXPERIMENT_ADD].count && requests[EXPERIMENT_REMOVE].count))
        return "the cluster's 'membership' needs the keys 'add' and 'remove'";
    if (step_sends_request(kinds[kind].action) && !requests[kinds[kind].action].count)
        return "the cluster's 'membership' needs a key of that name";
    if (experiment_nemesis_network_kinds() >> kind & 1 &&
        reader->experiment->cluster.node_count == 1)
        return "it needs at least two nodes that talk to each other; to disturb the clients' "
               "connections, use a timeline step with the link 'n1<->*'";
    if (kind == NEMESIS_CLOCK && reader_adopts(reader))
        return "the processes of adopted nodes are already running";
    if (kind == NEMESIS_CPU)
        return cluster_type_of(reader->experiment->cluster.network)->cpu_refusal;
    if (kind == NEMESIS_NEW_ADDRESS)
        return cluster_type_of(reader->experiment->cluster.network)->address_refusal;
    if (kind == NEMESIS_POWER_OFF && !reader->experiment->cluster.has_disks)
        return "the cluster has no key 'disk'";
    return NULL;
}

[[nodiscard]]
static int read_kind(const struct reader *reader, const struct document_node *node)
{
    const char *names[NEMESIS_KINDS];
    unsigned kind;
    for (size_t i = 0; i < NEMESIS_KINDS; i++)
        names[i] = kinds[i].name;
    int result = reader_one_of(reader, node, "fault", names, NEMESIS_KINDS, &kind);
    if (result)
        return result;
    reader->experiment->nemesis.kinds |= 1U << kind;
    if (kinds[kind].disk)
        return experiment_require_disks(reader, node);
    const char *reason = why_unavailable(reader, kind);
    return reason ? reader_refuse(reader, node, "'%s' can't be injected: %s", names[kind], reason)
                  : 0;
}

static bool runs_program_of(const struct experiment_cluster *cluster, size_t node, node_set others)
{
    const struct experiment_words *own = &cluster->launches[node].command;
    for (; own->count && others; others &= others - 1) {
        const struct experiment_words *other = &cluster->launches[node_set_first(others)].command;
        if (other->count && strcmp(own->items[0], other->items[0]) == 0)
            return true;
    }
    return false;
}

/* Returns the spared nodes that need no quorum. A node may need one if it has a role, or if it is
 * given its peers and some of them run the same program. */
static node_set find_always_serving(const struct experiment *experiment)
{
    const struct experiment_cluster *cluster = &experiment->cluster;
    node_set spared = experiment->nemesis.spared;
    node_set nodes = spared & cluster->unqueried;
    if (cluster->leader_line ||
        (cluster->has_system && system_type_of(cluster->system)->any_voter_leads))
        return nodes;
    for (size_t node = 0; node < cluster->node_count; node++)
        if (!cluster->peer_template || !cluster->launches ||
            !runs_program_of(cluster, node, node_set_all(cluster->node_count) & ~spared))
            nodes |= spared & node_set_of(node);
    return nodes;
}

[[nodiscard]]
static int read_spared(const struct reader *reader, const struct document_node *node)
{
    const struct experiment_cluster *cluster = &reader->experiment->cluster;
    struct experiment_nemesis *nemesis = &reader->experiment->nemesis;
    char list[READER_LIST_MAX];
    const char *name;
    int result = reader_line(reader, node, "spare", RULESET_NAME_MAX - 1, &name);
    if (!result && reader_is_group(reader, name))
        result = reader_add_group(reader, node, name, &nemesis->spared);
    if (result || reader_awaits_nodes(reader))
        return result;
    if (strcmp(name, "majority") == 0) {
        nemesis->spares_majority = true;
        return cluster->node_count < 3
                   ? reader_refuse(reader, node,
                                   "sparing a majority needs a cluster of at least three nodes")
                   : 0;
    }
    if (!reader_is_node(reader, name) && strcmp(name, "without_clients") == 0)
        nemesis->spared |= cluster->clientless;
    else if (!reader_is_node(reader, name) && strcmp(name, "starting") == 0)
        nemesis->spares_starting = true;
    else if (!reader_is_node(reader, name) && !reader_is_group(reader, name))
        return reader_refuse(reader, node, "unknown node '%s': write majority or one of %s", name,
                             reader_node_list(reader, list));
    for (size_t i = 0; i < cluster->node_count; i++)
        nemesis->spared |= (strcmp(cluster->nodes[i], name) == 0) ? node_set_of(i) : 0;
    if (nemesis->spared == node_set_all(cluster->node_count))
        return reader_refuse(reader, node, "every node is spared: leave at least one for faults");
    return 0;
}

[[nodiscard]]
static int read_kept_running(const struct reader *reader, const struct document_node *node)
{
    struct experiment_nemesis *nemesis = &reader->experiment->nemesis;
    int result = reader_add_node(reader, node, "keep_running", &nemesis->never_paused);
    nemesis->kept_running = nemesis->never_paused;
    if (result || reader_awaits_nodes(reader))
        return result;
    if (nemesis->kept_running == node_set_all(reader->experiment->cluster.node_count))
        return reader_refuse(reader, node,
                             "every node is kept running: list only network faults instead");
    return 0;
}

[[nodiscard]]
static int read_trigger(const struct reader *reader, const struct document_node *node)
{
    struct experiment_nemesis *nemesis = &reader->experiment->nemesis;
    if (nemesis->trigger_count == EXPERIMENT_TRIGGERS_MAX)
        return reader_refuse(reader, node, "there are more than %d triggers: join some with '|'",
                             EXPERIMENT_TRIGGERS_MAX);
    if (nemesis->kinds_are_listed &&
        !(nemesis->kinds & ~experiment_nemesis_kinds_needing(NEMESIS_NEEDS_REQUESTS)))
        return reader_refuse(reader, node,
                             "a trigger needs a fault for the node that wrote the line: add a kind "
                             "such as kill to 'faults'");
    return experiment_read_trigger_pattern(reader, node,
                                           nemesis->triggers[nemesis->trigger_count++]);
}

static void append_word(struct document *document, struct document_node *parent, const char *text)
{
    struct document_node *word = document_add_at(document, DOCUMENT_SCALAR, parent);
    word->text = memory_copy_text(text);
    document_append(parent, word);
}

/* Reads a command like the value of a `run` step, except that `node` is all nodes by default. */
[[nodiscard]]
static int read_command(const struct reader *reader, struct document_node *value,
                        struct experiment_step *step)
{
    struct document scratch = {0};
    struct document_node *map = document_add_at(&scratch, DOCUMENT_MAP, value);
    step->action = EXPERIMENT_RUN;
    step->line = value->line;
    step->column = value->column;
    step->text = memory_copy_text(step->name);
    for (size_t i = 0; value->kind == DOCUMENT_MAP && i < value->count; i++)
        document_append(map, value->items[i]);
    if (value->kind != DOCUMENT_MAP) {
        append_word(&scratch, map, "command");
        document_append(map, value);
    }
    if (!document_get(map, "node")) {
        append_word(&scratch, map, "node");
        append_word(&scratch, map, "all");
    }
    int result = step_type_of(step->action)->read(reader, map, step);
    document_free(&scratch);
    if (!result && step_uses(step, EXPERIMENT_NODE_WRITER))
        return reader_refuse(reader, value, "this command waits for no log line: remove 'writer'");
    return result;
}

[[nodiscard]]
static int read_commands(const struct reader *reader, const struct document_node *map)
{
    struct experiment *experiment = reader->experiment;
    if (map->kind != DOCUMENT_MAP || !map->count || map->count / 2 > COMMANDS_MAX)
        return reader_refuse(reader, map,
                             "commands must be a map of 1 to %d named commands, such as {save: "
                             "redis-cli bgsave}",
                             COMMANDS_MAX);
    if (reader_adopts(reader))
        return reader_refuse(reader, map,
                             "sever can't run a command on an adopted node: use a 'run' step on "
                             "the host instead");
    experiment->commands = memory_allocate_zeroed(map->count / 2, sizeof(*experiment->commands));
    int result = 0;
    for (size_t i = 0; i < map->count && !result; i += 2) {
        struct experiment_step *step = &experiment->commands[experiment->command_count++];
        result = step_read_command_name(reader, map->items[i], step)
                     ?: read_command(reader, map->items[i + 1], step);
    }
    return result;
}

/* Reads a value that is either one word or a list of words. */
[[nodiscard]]
static int read_each(const struct reader *reader, const struct document_node *node,
                     const char *what,
                     int (*read)(const struct reader *, const struct document_node *))
{
    if (node->kind != DOCUMENT_LIST)
        return read(reader, node);
    int result = reader_check_list(reader, node, what, 1, EXPERIMENT_NODES_MAX);
    for (size_t i = 0; !result && i < node->count; i++)
        result = read(reader, node->items[i]);
    return result;
}

[[nodiscard]]
static int read_options(const struct reader *reader, const struct document_node *map)
{
    static const char *const keys[] = {"faults",   "interval", "quiet",       "spare",
                                       "triggers", "commands", "keep_running"};
    struct experiment_nemesis *nemesis = &reader->experiment->nemesis;
    const struct document_node *node;
    int result = reader_check_map(reader, map, "the nemesis", keys, 7, 0);
    if (!result && (node = document_get(map, "faults"))) {
        nemesis->kinds_are_listed = true;
        result = read_each(reader, node, "faults", read_kind);
    }
    if (!result && (node = document_get(map, "interval")))
        result = reader_duration(reader, node, "interval", 10 * NS_PER_MS, 1800 * NS_PER_S,
                                 &nemesis->interval_ns);
    if (!result && (node = document_get(map, "quiet")))
        result = reader_duration(reader, node, "quiet", 0, 3600 * NS_PER_S, &nemesis->quiet_ns);
    if (!result && (node = document_get(map, "spare")))
        result = read_each(reader, node, "spare", read_spared);
    if (!result && (node = document_get(map, "keep_running")))
        result = read_each(reader, node, "keep_running", read_kept_running);
    if (!result && (node = document_get(map, "triggers")))
        result = read_each(reader, node, "triggers", read_trigger);
    if (!result && (node = document_get(map, "commands")))
        result = read_commands(reader, node);
    return result;
}

int experiment_read_nemesis(const struct reader *reader, const struct document_node *node)
{
    struct experiment *experiment = reader->experiment;
    struct experiment_nemesis *nemesis = &experiment->nemesis;
    *nemesis = (struct experiment_nemesis){.is_random = true,
                                           .interval_ns = DEFAULT_INTERVAL_NS,
                                           .quiet_ns = DEFAULT_QUIET_NS,
                                           .line = node->line,
                                           .column = node->column};
    experiment->random_faults = true;
    nemesis->has_default_quiet = node->kind != DOCUMENT_MAP || !document_get(node, "quiet");
    nemesis->has_default_interval = node->kind != DOCUMENT_MAP || !document_get(node, "interval");
    if (node->kind != DOCUMENT_MAP && (!node->text || strcmp(node->text, "random") != 0))
        return reader_refuse(reader, node,
                             "the nemesis must be 'random', or a map such as {faults: [partition, "
                             "kill], interval: 1s}");
    int result = node->kind == DOCUMENT_MAP ? read_options(reader, node) : 0;
    if (result)
        return result;
    if (nemesis->kinds >> NEMESIS_HALFWAY & 1 && !(nemesis->kinds & HALFWAY_PARTNER_KINDS))
        return reader_refuse(reader, node,
                             "the fault 'halfway' only prepares other faults: add kill, pause, "
                             "partition, power-off or loss to 'faults'");
    experiment->always_serving = find_always_serving(experiment);
    for (unsigned kind = 0; !nemesis->kinds_are_listed && kind < NEMESIS_KINDS; kind++)
        if (step_type_of(kinds[kind].action)->family != STEP_DISK &&
            kinds[kind].need != NEMESIS_NEEDS_MACHINES &&
            kinds[kind].need != NEMESIS_NEEDS_WRITES &&
            kinds[kind].need != NEMESIS_NEEDS_OTHER_KINDS &&
            kinds[kind].need != NEMESIS_NEEDS_CONNECTIONS && !why_unavailable(reader, kind))
            nemesis->kinds |= 1U << kind;
    if (!nemesis->kinds_are_listed && cluster_type_of(experiment->cluster.network)->restarts_slowly)
        nemesis->kinds &= ~(1U << NEMESIS_KILL);
    if (!experiment->duration_ns)
        experiment->duration_ns =
            experiment->startup_ns + DEFAULT_INTERVALS * nemesis->interval_ns + nemesis->quiet_ns;
    uint64_t least_ns =
        experiment->startup_ns + LEAST_INTERVALS * nemesis->interval_ns + nemesis->quiet_ns;
    char least[UNITS_TEXT_MAX], quiet[UNITS_TEXT_MAX];
    if (experiment->duration_ns < least_ns)
        return reader_refuse(reader, node,
                             "the run is too short for two intervals and a quiet time of %s: make "
                             "the duration at least %s, or shorten 'quiet' or 'interval'",
                             units_format_duration(nemesis->quiet_ns, quiet),
                             units_format_duration(least_ns, least));
    return 0;
}

int experiment_read_replay(const struct reader *reader, const struct document_node *node)
{
    static const char *const keys[] = {"spare", "default_recovery"};
    struct experiment *experiment = reader->experiment;
    const struct document_node *recovery = document_get(node, keys[1]);
    int result =
        reader_check_map(reader, node, "replay", keys, 2, !recovery)
            ?: reader_flag(reader, recovery, keys[1], &experiment->stack.has_default_recovery);
    if (!result && document_get(node, "spare"))
        result = read_each(reader, document_get(node, "spare"), "spare", read_spared);
    experiment->always_serving = find_always_serving(experiment);
    experiment->nemesis = (struct experiment_nemesis){0};
    return result;
}

/* ---- default sections ------------------------------------------------------------------------ */

/* Errors in defaults point to the line of the `nemesis` key. */
static struct document_node *make_section(const struct experiment *experiment,
                                          struct document *document, enum document_kind kind,
                                          const char *const *words, size_t count)
{
    struct document_node *section = document_add(document, kind);
    section->line = experiment->nemesis.line;
    section->column = experiment->nemesis.column;
    for (size_t i = 0; i < count; i++)
        append_word(document, section, words[i]);
    return section;
}

const struct document_node *experiment_nemesis_default_workload(const struct experiment *experiment,
                                                                struct document *document)
{
    size_t node_count =
        experiment->cluster.node_count - node_set_count(experiment->cluster.clientless);
    enum experiment_workload_kind kind = 0;
    char clients[UNITS_TEXT_MAX];
    while (!system_type_of(experiment->cluster.system)->workloads[kind])
        kind++;
    snprintf(clients, sizeof(clients), "%zu", node_count ? 2 * node_count : 2);
    const char *words[] = {"kind", workload_type_of(kind)->name, "clients", clients};
    return make_section(experiment, document, DOCUMENT_MAP, words, 4);
}

const struct document_node *
experiment_nemesis_default_expectations(const struct experiment *experiment,
                                        struct document *document)
{
    const char *words[] = {workload_type_of(experiment->workload.kind)->main_expectation,
                           "serves again"};
    if (experiment->workload.is_absent)
        words[0] = experiment->cluster.leader_line ? "at most one leader" : "no node crashes";
    if (experiment_asks_nothing(experiment) &&
        !experiment_expected_names(&experiment->expected, words[1]))
        words[1] = OPTIONAL_PREFIX "serves again";
    bool is_audited =
        !workload_type_of(experiment->workload.kind)->runs_command || experiment->probe_count;
    return make_section(experiment, document, DOCUMENT_LIST, words,
                        is_audited && experiment->nemesis.is_random ? 2 : 1);
}
