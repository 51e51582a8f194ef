#include "chaos/experiment/audit.h"

#include <string.h>

#include "chaos/experiment/experiment.h"
#include "chaos/experiment/format.h"
#include "chaos/experiment/probes.h"
#include "chaos/experiment/reader.h"
#include "chaos/experiment/times.h"
#include "chaos/experiment/type.h"
#include "proxy/base/minmax.h"

void experiment_allow_background(struct experiment *experiment)
{
    struct experiment_audit *audit = &experiment->audit;
    audit->has_background = experiment->workload.has_late_effects = true;
    audit->settle_ns = max_uint64(audit->settle_ns, times_background_ns(audit));
    if (!audit->states_watch)
        audit->watch_ns = times_watch_ns(audit);
}

void experiment_allow_recovery(struct experiment *experiment, uint64_t failover_ns)
{
    struct experiment_audit *audit = &experiment->audit;
    audit->recovery_ns = times_recovery_ns(failover_ns, experiment->workload.latency_ns);
    audit->settle_ns = times_settle_or_ns(audit, audit->settle_ns);
}

/* Sever knows that a bundled system's queue and a plain pop of Redis hold no value back. */
static bool may_have_leases(const struct experiment *experiment)
{
    const struct experiment_client *client = &experiment->cluster.client;
    const char *read = client->requests[EXPERIMENT_REQUEST_READ].command ?: "";
    if (!client->calibrates)
        return client->is_queue &&
               (experiment->system_file.path || !experiment->system_file.definition);
    bool is_redis = strstr(read, "redis-cli ") || strstr(read, "valkey-cli ");
    return !client->reads_key && !(is_redis && strcasestr(read, "pop "));
}

void experiment_note_queue(struct experiment *experiment)
{
    experiment->workload.is_queue = experiment->workload.is_insert_only = true;
    if (may_have_leases(experiment))
        experiment->audit.settle_ns = times_queue_ns(&experiment->audit);
}

[[nodiscard]]
static int read_late_effects(const struct reader *reader, const struct document_node *map)
{
    const struct document_node *background = document_get(map, "background");
    const struct document_node *caches = document_get(map, "caches");
    struct experiment *experiment = reader->experiment;
    bool has_background = false;
    int result = background ? reader_flag(reader, background, "background", &has_background) : 0;
    if (has_background)
        experiment_allow_background(experiment);
    if (!result && caches)
        result = reader_flag(reader, caches, "caches", &experiment->workload.has_cold_keys);
    if (experiment->workload.has_cold_keys && !experiment_can_read_back(experiment))
        return reader_refuse(reader, caches, "'caches' needs the workload 'unique-keys'");
    return result;
}

int experiment_read_audit(const struct reader *reader, const struct document_node *map)
{
    static const char *const keys[] = {"within", "catch_up", "replicated", "strict", "each_fault",
                                       "settle", "watch",    "background", "caches", "invariant"};
    const struct experiment *experiment = reader->experiment;
    const struct document_node empty = {.kind = DOCUMENT_MAP}, *node;
    struct experiment_audit *audit = &reader->experiment->audit;
    *audit = (struct experiment_audit){
        .within_ns = experiment->cluster.ready_within_ns + TIMES_SILENCE_NS,
        .settle_ns = TIMES_SETTLE_NS,
        .is_replicated = system_type_of(experiment->cluster.system)->is_replicated,
    };
    map = map ? map : &empty;
    int result =
        reader_check_map(reader, map, "the audit", keys, sizeof(keys) / sizeof(keys[0]), 0);
    if (!result && (node = document_get(map, "within")))
        result = reader_duration(reader, node, "within", 100 * NS_PER_MS, AUDIT_LONGEST_NS,
                                 &audit->within_ns);
    if (!result && (node = document_get(map, "replicated")))
        result = reader_flag(reader, node, "replicated", &audit->is_replicated);
    if (!result && (node = document_get(map, "strict")))
        result = reader_flag(reader, node, "strict", &audit->is_strict);
    if (!result && (node = document_get(map, "each_fault")))
        result = reader_flag(reader, node, "each_fault", &audit->follows_each_fault);
    if (!result && (node = document_get(map, "settle")))
        result = reader_duration(reader, node, "settle", AUDIT_SETTLE_MIN_NS, AUDIT_LONGEST_NS,
                                 &audit->settle_ns);
    if (!result && (node = document_get(map, "watch")))
        result = reader_duration(reader, node, "watch", 0, AUDIT_LONGEST_NS, &audit->watch_ns);
    if (!result && (node = document_get(map, "invariant")))
        result = experiment_read_invariant(reader, node);
    audit->states_watch = !result && document_get(map, "watch");
    audit->states_settle = !result && document_get(map, "settle");
    audit->states_limit = !result && document_get(map, "within");
    audit->has_default_limits =
        !result && !document_get(map, "within") && !document_get(map, "catch_up");
    audit->catch_up_ns = audit->is_replicated || audit->within_ns < TIMES_SILENCE_NS
                             ? audit->within_ns
                             : TIMES_SILENCE_NS;
    if (!result && (node = document_get(map, "catch_up")))
        result =
            reader_duration(reader, node, "catch_up", 0, AUDIT_LONGEST_NS, &audit->catch_up_ns);
    return result ?: read_late_effects(reader, map);
}

/* The rehearsal and the check after each fault wait once. The final audit may search twice, and
 * each search may begin its wait again several times. */
uint64_t experiment_longest_settling_ns(const struct experiment *experiment)
{
    enum { WAITS = 12 };
    const struct experiment_audit *audit = &experiment->audit;
    size_t checks = audit->follows_each_fault ? experiment->step_count : 0;
    bool waits_long =
        audit->states_settle || audit->has_background || experiment->workload.has_cold_keys;
    uint64_t wait_ns = waits_long ? times_background_ns(audit) : 0;
    if (may_have_leases(experiment))
        wait_ns = times_queue_ns(audit);
    return audit->watch_ns + (WAITS + checks) * wait_ns;
}

bool experiment_is_paced(const struct experiment *experiment)
{
    for (size_t i = 0; i < experiment->step_count; i++)
        if (experiment->steps[i].awaits_service || experiment->audit.follows_each_fault)
            return true;
    return false;
}

bool experiment_sends_writes(const struct experiment *experiment)
{
    return experiment_workload_has_clients(&experiment->workload) &&
           experiment_workload_has_writes(&experiment->workload);
}

bool experiment_can_read_back(const struct experiment *experiment)
{
    return workload_type_of(experiment->workload.kind)->data == WORKLOAD_DATA_UNIQUE_KEYS;
}

/* Returns why the random nemesis cannot play compound faults, or NULL. */
static const char *why_no_compound(const struct reader *reader)
{
    const struct experiment *experiment = reader->experiment;
    node_set voters =
        node_set_all(experiment->cluster.node_count) & ~experiment->cluster.non_voters;
    if (!experiment_sends_writes(experiment))
        return "needs a workload whose clients write";
    if (experiment->nemesis.spares_majority || experiment->nemesis.spared & voters)
        return "hits every voter, so 'spare' must not name one or a majority";
    if (!reader_awaits_nodes(reader) && node_set_count(voters) < 3)
        return "needs at least three voters";
    return NULL;
}

int experiment_check_pacing(const struct reader *reader, const struct document_node *root)
{
    const struct experiment *experiment = reader->experiment;
    const struct document_node *timeline = document_get(root, "timeline");
    bool audits = experiment->audit.follows_each_fault;
    if (audits && (experiment->nemesis.is_random || experiment->startup_ns))
        return reader_refuse(reader, document_get(root, "audit"),
                             "'each_fault' cannot be combined with 'nemesis' or 'startup'");
    if (experiment->nemesis.kinds >> NEMESIS_COMPOUND & 1 && why_no_compound(reader))
        return reader_refuse(reader, document_get(root, "nemesis"), "the fault 'compound' %s",
                             why_no_compound(reader));
    if (experiment->audit.invariant)
        experiment_imply(reader->experiment, EXPECT_RESTORED);
    if (experiment->audit.invariant &&
        (experiment->startup_ns || workload_type_of(experiment->workload.kind)->runs_command))
        return reader_refuse(reader, document_get(root, "audit"),
                             "the 'invariant' needs a load that Sever can stop before the first "
                             "fault: remove 'startup' and the workload's command, or use a 'check' "
                             "step at the end");
    if (!experiment_is_paced(experiment))
        return 0;
    bool has_requests =
        experiment_workload_has_clients(&experiment->workload) || experiment->probe_count;
    if (!has_requests || workload_type_of(experiment->workload.kind)->runs_command)
        return reader_refuse(reader, timeline,
                             "'%s' needs clients or probes, and a workload without a command",
                             audits ? "each_fault" : "until");
    for (size_t i = 0; audits && i < experiment->step_count; i++)
        if (step_lasts(&experiment->steps[i]) && !experiment->steps[i].for_ns)
            return reader_refuse(reader, timeline->items[i],
                                 "with 'each_fault' in the audit, each fault needs the key 'for'");
    return 0;
}
