/* Reads the spec of a Ruleset, and the pods that it selects. */
#include "proxy/kubernetes/resource.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "proxy/base/date.h"
#include "proxy/base/json_text.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/units.h"
#include "proxy/kubernetes/client.h"
#include "proxy/kubernetes/groups.h"
#include "proxy/wire/codec.h"
#include "proxy/wire/reader.h"

enum { SELECTOR_MAX = 1024, OUTSIDE_NODES = 3, PODS_MAX = RULESET_NODES_MAX - OUTSIDE_NODES };

static const char *const outside[OUTSIDE_NODES] = {"host", "peers", "world"}, *const none[] = {
                                                                                  NULL};

json_t *kube_at(json_t *json, const char *path)
{
    size_t length = strcspn(path, ".");
    json_t *member = json_object_getn(json, path, length);
    return path[length] ? kube_at(member, path + length + 1) : member;
}

const char *kube_text(json_t *json, const char *path)
{
    return json_text(kube_at(json, path));
}

int64_t kube_number(json_t *json, const char *path)
{
    return json_integer_value(kube_at(json, path));
}

const char *kube_annotation(json_t *resource, const char *key)
{
    return json_text_at(kube_at(resource, "metadata.annotations"), key);
}

json_t *kube_named(json_t *array, const char *name)
{
    for (size_t i = 0; i < json_array_size(array); i++)
        if (strcmp(kube_text(json_array_get(array, i), "name"), name) == 0)
            return json_array_get(array, i);
    return NULL;
}

bool kube_lists(json_t *array, const char *text)
{
    for (size_t i = 0; i < json_array_size(array); i++)
        if (strcmp(json_text(json_array_get(array, i)), text) == 0)
            return true;
    return false;
}

static bool is_outside(const char *name)
{
    return !strcmp(name, outside[0]) || !strcmp(name, outside[1]) || !strcmp(name, outside[2]);
}

bool kube_has_pod_ended(json_t *pod)
{
    const char *phase = kube_text(pod, "status.phase");
    return strcmp(phase, "Succeeded") == 0 || strcmp(phase, "Failed") == 0;
}

json_t *kube_pod_summary(json_t *pod, bool client)
{
    const char *name = kube_text(pod, "metadata.name"), *phase = kube_text(pod, "status.phase");
    const char *problem = "";
    if (kube_has_pod_ended(pod))
        return NULL;
    if (json_is_true(kube_at(pod, "spec.hostNetwork")))
        problem =
            "it uses the host's network (hostNetwork), so a fault would affect the whole host";
    else if (strlen(name) >= RULESET_NAME_MAX || is_outside(name))
        problem = "a node's name can have at most 63 bytes, and cannot be host, peers or world";
    json_t *addresses = json_array(), *listed = kube_at(pod, "status.podIPs");
    for (size_t i = 0; i < json_array_size(listed); i++)
        json_array_append_new(addresses, json_string(kube_text(json_array_get(listed, i), "ip")));
    bool running = strcmp(phase, "Running") == 0 && !kube_at(pod, "metadata.deletionTimestamp");
    return json_pack("{s:s, s:s, s:s, s:o, s:b, s:b, s:s, s:O}", "name", name, "uid",
                     kube_text(pod, "metadata.uid"), "host", kube_text(pod, "spec.nodeName"),
                     "addresses", addresses, "client", client, "running", running, "problem",
                     problem, "pod", pod);
}

[[nodiscard]]
static int locate(int code, const char *key, size_t index, struct error *error)
{
    char place[ERROR_PLACE_MAX];
    snprintf(place, sizeof(place), "%s[%zu]", key, index);
    if (code)
        error_prefix_place(error, place);
    return code;
}

int kube_check_selectors(json_t *resource, struct error *error)
{
    static const char *const keys[] = {"selector", "name", "client", "target", NULL};
    json_t *entries = kube_at(resource, "spec.pods");
    struct error ignored = {0};
    int code = 0;
    error = error ?: &ignored;
    if (json_array_size(entries) == 0 || json_array_size(entries) > KUBE_SELECTORS_MAX)
        return error_set_at(error, -EINVAL, "spec.pods",
                            "expected 1 to %d entries such as {selector: app=db} or {name: db-0}",
                            KUBE_SELECTORS_MAX);
    for (size_t i = 0; !code && i < json_array_size(entries); i++) {
        char selector[SELECTOR_MAX] = "", name[RULESET_NAME_MAX] = "";
        struct reader reader;
        bool client;
        reader_open(&reader, json_array_get(entries, i), keys, none, error);
        reader_text(&reader, "selector", false, selector, sizeof(selector));
        reader_text(&reader, "name", false, name, sizeof(name));
        reader_bool(&reader, "client", &client);
        if (!selector[strspn(selector, " \t\r\n")] == !name[0] || (selector[0] && name[0]))
            reader_fail(&reader, "selector", "expected either a label selector or a pod's name");
        code = locate(reader.code, "spec.pods", i, error);
    }
    return code;
}

/* Adds a node that a pod or a rule names. ruleset_check refuses invalid names later. */
static void add_node(struct ruleset *ruleset, const char *name, bool client)
{
    struct ruleset_node node = {.kind = client ? RULESET_NODE_CLIENT : RULESET_NODE_MEMBER};
    snprintf(node.name, sizeof(node.name), "%s", name);
    if (name[0] && name[0] != '*' && ruleset->node_count <= RULESET_NODES_MAX &&
        !ruleset_find_node(ruleset, node.name))
        ruleset_add_node(ruleset, &node);
}

/* Adds the end of a link, which is a group or the name of a pod that may be absent. */
static void add_end(struct ruleset *ruleset, const char *name)
{
    if (ruleset_find_node(ruleset, name) || ruleset->node_count > RULESET_NODES_MAX)
        return;
    if (ruleset_group_kind_of(name))
        ruleset_add_group(ruleset, name);
    else
        add_node(ruleset, name, false);
}

static void add_named_nodes(struct ruleset *ruleset, json_t *names)
{
    add_end(ruleset, json_text(names));
    for (size_t i = 0; i < json_array_size(names); i++)
        add_named_nodes(ruleset, json_array_get(names, i));
}

/* All nodes must be known before `isolate` is expanded, so this runs first. */
static void add_nodes_of_partitions(struct ruleset *ruleset, json_t *partitions)
{
    for (size_t i = 0; i < json_array_size(partitions); i++) {
        json_t *json = json_array_get(partitions, i);
        struct ruleset_partition partition = {0};
        add_named_nodes(ruleset, kube_at(json, "groups"));
        add_named_nodes(ruleset, kube_at(json, "isolate"));
        (void)wire_decode_partition(json, NULL, &partition, NULL);
        for (size_t end = 0; end < partition.end_count; end++)
            add_end(ruleset, partition.ends[end]);
        ruleset_partition_free(&partition);
    }
}

static bool has_other_member(const struct ruleset *ruleset, const char *name)
{
    for (size_t i = 0; i < ruleset->node_count; i++)
        if (ruleset->nodes[i].kind == RULESET_NODE_MEMBER &&
            !ruleset_end_covers(ruleset, name, ruleset->nodes[i].name))
            return true;
    return false;
}

[[nodiscard]]
static int read_partitions(json_t *spec, json_t *pods, struct ruleset *ruleset, struct error *error)
{
    json_t *partitions = kube_at(spec, "partitions");
    size_t links = 0;
    add_nodes_of_partitions(ruleset, partitions);
    if (ruleset->node_count > RULESET_NODES_MAX)
        return error_set_at(error, -E2BIG, "pods", "a Ruleset can select and name at most %d pods",
                            PODS_MAX);
    if (kube_groups_fill(kube_at(spec, "groups"), pods, ruleset, error))
        return error->code;
    for (size_t i = 0; i < json_array_size(partitions); i++) {
        json_t *json = json_array_get(partitions, i);
        const struct ruleset_node *alone = ruleset_find_node(ruleset, kube_text(json, "isolate"));
        struct ruleset_partition partition;
        if (alone && !has_other_member(ruleset, alone->name))
            continue; /* There is currently no other member to isolate it from. */
        if (wire_decode_partition(json, ruleset, &partition, error))
            return locate(-EINVAL, "partitions", i, error);
        ruleset_add_partition(ruleset, &partition);
        links += partition.link_count;
        ruleset_partition_free(&partition);
        if (links > RULESET_LINKS_MAX || i >= RULESET_PARTITIONS_MAX)
            break; /* ruleset_check explains the limit. */
    }
    return 0;
}

[[nodiscard]]
static int read_rules(json_t *json, json_t *pods, struct ruleset *ruleset, struct error *error)
{
    json_t *plain = json_pack("{s:O*, s:O*, s:O*}", "seed", kube_at(json, "seed"), "faults",
                              kube_at(json, "faults"), "tables", kube_at(json, "tables"));
    json_object_set(plain, "host_ports", kube_at(json, "host_ports"));
    int code = wire_decode_ruleset(plain, ruleset, error);
    json_decref(plain);
    if (code)
        return code;
    for (size_t i = 0; i < json_array_size(pods); i++) {
        json_t *pod = json_array_get(pods, i);
        if (!kube_text(pod, "problem")[0])
            add_node(ruleset, kube_text(pod, "name"), json_is_true(kube_at(pod, "client")));
    }
    for (size_t i = 0; i < OUTSIDE_NODES; i++)
        add_node(ruleset, outside[i], true);
    if (kube_groups_declare(kube_at(json, "groups"), ruleset, error))
        return error->code;
    for (size_t i = 0; i < ruleset->fault_count; i++) {
        const struct ruleset_fault *fault = &ruleset->faults[i];
        if (fault->route[0] || !fault_acts_on_packets(fault->type))
            return locate(error_set(error, -EINVAL,
                                    "pods have no routes, so only a packet fault on a link, such "
                                    "as latency or loss, can affect them"),
                          "faults", i, error);
        add_end(ruleset, fault->link.from);
        add_end(ruleset, fault->link.to);
    }
    return read_partitions(json, pods, ruleset, error) ?: ruleset_check(ruleset, error);
}

[[nodiscard]]
static int read_spec(json_t *json, json_t *pods, struct kube_spec *spec, uint64_t *duration_ns,
                     struct error *error)
{
    static const char *const keys[] = {"pods",   "seed",       "duration", "partitions",
                                       "faults", "tables",     "paused",   "killed",
                                       "groups", "host_ports", NULL};
    char duration[64] = "";
    struct reader reader;
    reader_open(&reader, json, keys, none, error);
    reader_text(&reader, "duration", false, duration, sizeof(duration));
    if (!reader.code && duration[0] &&
        (units_parse_duration(duration, duration_ns, NULL) || !*duration_ns ||
         *duration_ns > RULESET_SPAN_NS_MAX))
        reader_fail(&reader, "duration", "expected a duration of at most a year, such as 10m");
    if (reader_has(&reader, "partitions"))
        reader_array(&reader, "partitions");
    reader_array(&reader, "groups");
    for (int killed = 0; killed < 2; killed++) {
        const char *key = killed ? "killed" : "paused";
        json_t *names = reader_has(&reader, key) ? reader_array(&reader, key) : NULL;
        for (size_t i = 0; i < json_array_size(names); i++)
            if (!json_is_string(json_array_get(names, i)))
                reader_fail(&reader, key, "expected an array of pod names");
        *(killed ? &spec->killed : &spec->paused) = names;
    }
    return reader.code ?: read_rules(json, pods, &spec->ruleset, error);
}

[[nodiscard]]
static int read_time(const char *text, const char *place, int64_t *time_ns, struct error *error)
{
    int64_t seconds = 0;
    if (date_parse(text, &seconds, NULL))
        return error_set_at(error, -EINVAL, place, "expected a time such as 2038-01-19T03:14:00Z");
    *time_ns = seconds * (int64_t)NS_PER_S;
    return 0;
}

static bool has_ended(struct kube_spec *spec, int64_t start_ns, uint64_t for_ns, int64_t now_ns)
{
    int64_t end_ns;
    if (!for_ns || __builtin_add_overflow(start_ns, for_ns, &end_ns))
        return false;
    if (end_ns > now_ns)
        spec->changes_at_ns = MIN(spec->changes_at_ns, end_ns);
    return end_ns <= now_ns;
}

static void remove_expired(struct kube_spec *spec, int64_t created_ns, int64_t now_ns)
{
    struct ruleset *ruleset = &spec->ruleset;
    for (size_t i = ruleset->partition_count; i-- > 0;) {
        struct ruleset_partition *partition = &ruleset->partitions[i];
        partition->set_at_ns = partition->set_at_ns ?: created_ns;
        if (spec->expired || has_ended(spec, partition->set_at_ns, partition->span.for_ns, now_ns))
            ruleset_remove_partition(ruleset, partition->name);
    }
    for (size_t i = ruleset->fault_count; i-- > 0;) {
        struct ruleset_fault *fault = &ruleset->faults[i];
        fault->set_at_ns = fault->set_at_ns ?: created_ns;
        if (spec->expired || has_ended(spec, fault->set_at_ns, fault->span.for_ns, now_ns))
            ruleset_remove_fault(ruleset, fault->name);
    }
    if (spec->expired)
        spec->paused = spec->killed = NULL;
}

int kube_spec_read(json_t *resource, json_t *pods, int64_t now_ns, struct kube_spec *spec,
                   struct error *error)
{
    const char *lease = kube_annotation(resource, KUBE_EXPIRES);
    int64_t created_ns = 0, lease_ns = 0;
    uint64_t duration_ns = 0;
    struct error ignored = {0};
    error = error ?: &ignored;
    *spec = (struct kube_spec){.changes_at_ns = INT64_MAX};
    int code = read_spec(kube_at(resource, "spec") ?: json_null(), pods, spec, &duration_ns, error);
    if (code)
        error_prefix_place(error, "spec");
    code = code
               ?: read_time(kube_text(resource, "metadata.creationTimestamp"),
                            "metadata.creationTimestamp", &created_ns, error);
    if (!code && lease[0])
        code = read_time(lease, KUBE_EXPIRES, &lease_ns, error);
    if (code) {
        ruleset_free(&spec->ruleset);
        *spec = (struct kube_spec){.changes_at_ns = INT64_MAX};
        return code;
    }
    spec->ruleset.version = (uint64_t)kube_number(resource, "metadata.generation");
    spec->has_zones = kube_groups_have_zones(kube_at(resource, "spec.groups"), &spec->ruleset);
    spec->expired = has_ended(spec, created_ns, duration_ns, now_ns) ||
                    (lease[0] && has_ended(spec, lease_ns - 1, 1, now_ns));
    remove_expired(spec, created_ns, now_ns);
    return 0;
}
