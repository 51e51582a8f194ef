/* Presents a Ruleset and the hosts' reports as the backend of Sever's API. */
#include <errno.h>
#include <string.h>

#include "proxy/base/json_text.h"
#include "proxy/base/monotonic.h"
#include "proxy/kubernetes/gateway/internal.h"
#include "proxy/kubernetes/groups.h"
#include "proxy/wire/codec.h"

static const struct ruleset *current(void *context)
{
    return &((struct gateway *)context)->spec.ruleset;
}

[[nodiscard]]
static int screen(void *context, const char *method, const char *pattern, json_t *body,
                  struct error *error)
{
    static const char *const missing[] = {"routes", "lab", "clocks", "capture", "doctor", "nodes"};
    struct gateway *gateway = context;
    const char *topic = pattern + strlen("/v1/");
    bool reads = strcmp(method, "GET") == 0;
    json_decref(gateway->isolated);
    gateway->isolated = json_incref(json_object_get(body, "isolate"));
    for (size_t i = 0; i < sizeof(missing) / sizeof(missing[0]) - reads; i++)
        if (strncmp(topic, missing[i], strlen(missing[i])) == 0)
            return error_set(
                error, -EINVAL,
                "'%s' is not available on Kubernetes, where you can adopt pods and give "
                "them partitions and packet faults",
                missing[i]);
    if (strncmp(topic, "adopted", 7) == 0 || !strcmp(topic, "status") || !strcmp(topic, "events"))
        return 0;
    if (!gateway->resource)
        return error_set(
            error, -EINVAL,
            "nothing is adopted in namespace %s: run severctl --kube adopt statefulset/NAME",
            gateway->options.namespace);
    if (gateway->problem.code)
        return error_set_at(error, -EIO, gateway->problem.place, "%s", gateway->problem.message);
    if (gateway->spec.expired && !reads)
        return error_set(error, -EINVAL, "the Ruleset has expired: release it and adopt again");
    /* The API looks up the names of a split or an isolation before it requests the change. */
    gateway_add_groups(&gateway->spec.ruleset, gateway->isolated);
    gateway_add_groups(&gateway->spec.ruleset, json_object_get(body, "groups"));
    return 0;
}

/* Records who set a rule and when. `old` is the previous span if the rule is unchanged, and NULL
 * otherwise. An unchanged rule stays as its author wrote it. */
static void stamp(const struct gateway *gateway, const char *key, json_t *rule,
                  const struct ruleset_span *span, const struct ruleset_span *old, const char *by)
{
    uint64_t now_ns = monotonic_now_ns();
    json_t *written = kube_named(kube_at(gateway->resource, key), kube_text(rule, "name"));
    if (old && (!span->ends_ns || span->ends_ns == old->ends_ns)) {
        json_object_clear(rule);
        json_object_update(rule, written);
        return;
    }
    json_object_del(rule, "left_ns");
    json_object_set_new(rule, "set_by", json_string(by));
    json_object_set_new(rule, "set_at_ns", json_integer(kube_now_ns(gateway->client)));
    if (span->for_ns && span->ends_ns) /* A countdown that is running keeps its end. */
        json_object_set_new(
            rule, "for_ns",
            json_integer(span->ends_ns > now_ns ? (json_int_t)(span->ends_ns - now_ns) : 1));
    if (gateway->isolated && json_object_del(rule, "links") == 0) /* It then covers new pods. */
        json_object_set(rule, "isolate", gateway->isolated);
}

json_t *gateway_encode(const struct gateway *gateway, const struct ruleset *next, const char *by)
{
    const struct ruleset *now = &gateway->spec.ruleset;
    json_t *spec = json_copy(kube_at(gateway->resource, "spec")), *json = wire_encode_ruleset(next);
    for (size_t i = 0; i < next->partition_count; i++) {
        const struct ruleset_partition *new = &next->partitions[i];
        const struct ruleset_partition *old = ruleset_find_partition(now, new->name);
        stamp(gateway, "spec.partitions", json_array_get(kube_at(json, "partitions"), i),
              &new->span, old && ruleset_same_partition(old, new) ? &old->span : NULL, by);
    }
    for (size_t i = 0; i < next->fault_count; i++) {
        const struct ruleset_fault *new = &next->faults[i];
        const struct ruleset_fault *old = ruleset_find_fault(now, new->name);
        stamp(gateway, "spec.faults", json_array_get(kube_at(json, "faults"), i), &new->span,
              old && ruleset_same_fault(old, new) ? &old->span : NULL, by);
    }
    for (const char *const *key = (const char *const[]){"partitions", "faults", "tables", NULL};
         *key; key++)
        json_object_set(spec, *key, kube_at(json, *key));
    if (next->host_ports.count)
        json_object_set(spec, "host_ports", kube_at(json, "host_ports"));
    if (next->seed != now->seed)
        json_object_set(spec, "seed", kube_at(json, "seed"));
    json_decref(json);
    return spec;
}

/* Writes the rules into `proposed`, and reads them back as a host would. */
[[nodiscard]]
static int propose(struct gateway *gateway, const struct ruleset *next, const char *by,
                   json_t *proposed, struct kube_spec *checked, struct error *error)
{
    json_t *used = gateway_list_groups(next, NULL);
    json_t *added = gateway_list_groups(next, &gateway->spec.ruleset);
    struct ruleset whole;
    ruleset_copy(&whole, next);
    gateway_add_groups(&whole, used);
    int code = ruleset_check(&whole, error);
    if (!code)
        json_object_set_new(proposed, "spec", gateway_encode(gateway, next, by));
    if (!code && !gateway->options.trusts_groups)
        code = gateway_resolve_services(gateway, used, added, kube_at(proposed, "spec"), error);
    if (!code && (code = kube_spec_read(proposed, gateway->pods, 0, checked, error)))
        error->place[0] = '\0'; /* The client has not written the resource. */
    if (!code && !gateway->options.trusts_groups)
        code = gateway_check_groups(&checked->ruleset, gateway->pods, added, error);
    if (!code && gateway->isolated && checked->ruleset.partition_count < next->partition_count)
        code = error_set(error, -EINVAL,
                         "there is no other pod to isolate %s from: adopt more pods, or cut it "
                         "from peers and world",
                         json_text(gateway->isolated));
    ruleset_free(&whole);
    json_decref(used);
    json_decref(added);
    return code;
}

[[nodiscard]]
static int change(void *context, const struct ruleset *next, const char *by, struct error *error)
{
    struct gateway *gateway = context;
    struct kube_spec checked = {0};
    struct error why;
    if (strcmp(by, "severd") == 0) /* Rules have expired, and the hosts end them on their own. */
        return gateway_update(gateway) ? 0 : error_set(error, -EBUSY, "pods are being listed");
    if (next->route_count || next->clock_count)
        return error_set(error, -EINVAL, "routes and clocks are not available on Kubernetes");
    json_t *proposed = json_copy(gateway->resource), *stored = NULL;
    int code = propose(gateway, next, by, proposed, &checked, error);
    if (!code && (code = gateway_store(gateway, kube_at(proposed, "spec"), &stored, &why)))
        error_set(error, code, "%s", why.message);
    if (!code && gateway_await(gateway, stored, NULL, &why))
        code = error_set(error, -EIO, "the change is stored, but %s", why.message);
    if (!code) {
        /* The API reads its change back, which may have expired or been replaced by now. */
        checked.ruleset.version = (uint64_t)kube_number(stored, "metadata.generation");
        gateway_show(gateway, &checked.ruleset);
    }
    gateway->overdue = true;
    ruleset_free(&checked.ruleset);
    json_decref(proposed);
    json_decref(stored);
    return code;
}

static void add_link(const struct gateway *gateway, const char *from, const char *to,
                     struct api_link_state *sum)
{
    char name[RULESET_LINK_TEXT_MAX];
    snprintf(name, sizeof(name), "%s->%s", from, to);
    json_t *link = json_object_get(kube_at(gateway->reports, "links"), name);
    sum->units += (uint64_t)kube_number(link, "units");
    sum->bytes += (uint64_t)kube_number(link, "bytes");
    sum->dropped_cut += (uint64_t)kube_number(link, "dropped.cut");
    sum->dropped_loss += (uint64_t)kube_number(link, "dropped.loss");
    sum->dropped_queue += (uint64_t)kube_number(link, "dropped.queue");
    sum->dropped_reject += (uint64_t)kube_number(link, "dropped.reject");
    sum->dropped_discard += (uint64_t)kube_number(link, "dropped.discard");
    sum->held_bytes += (uint64_t)kube_number(link, "held_bytes");
}

/* The counters of a group include those of its current members. */
static void link_state(void *context, const char *from, const char *to, struct api_link_state *out)
{
    static const struct ruleset_members alone;
    const struct ruleset_words *sources =
        &(ruleset_find_group(current(context), from) ?: &alone)->nodes;
    const struct ruleset_words *targets =
        &(ruleset_find_group(current(context), to) ?: &alone)->nodes;
    *out = (struct api_link_state){0};
    for (size_t f = 0; f <= sources->count; f++)
        for (size_t t = 0; t <= targets->count; t++)
            add_link(context, f ? sources->items[f - 1].text : from,
                     t ? targets->items[t - 1].text : to, out);
}

static uint64_t fault_touched(void *context, const char *fault)
{
    json_t *faults = kube_at(((struct gateway *)context)->reports, "faults");
    return (uint64_t)kube_number(json_object_get(faults, fault), "touched");
}

static bool is_absent(const struct gateway *gateway, const char *name)
{
    const struct ruleset_node *node = ruleset_find_node(&gateway->spec.ruleset, name);
    return node && node->kind == RULESET_NODE_MEMBER && !kube_named(gateway->pods, name);
}

static bool has_pod(const struct gateway *gateway, const char *end)
{
    for (size_t i = 0; i < json_array_size(gateway->pods); i++)
        if (ruleset_end_covers(&gateway->spec.ruleset, end,
                               kube_text(json_array_get(gateway->pods, i), "name")))
            return true;
    return end[0] == '*';
}

static struct api_applied fault_applied(void *context, const struct ruleset_fault *fault)
{
    const char *from = fault->link.from, *to = fault->link.to, *problem = NULL;
    if (is_absent(context, from) || is_absent(context, to))
        problem = "nothing at the moment: a node of this link has no pod";
    else if (kube_group_is_empty(current(context), from) ||
             kube_group_is_empty(current(context), to))
        problem = "nothing at the moment: a group of this link has no pod";
    else if (!has_pod(context, from) && !has_pod(context, to))
        problem = "nothing: neither end of this link is a pod";
    return (struct api_applied){.text = problem ?: "the adopted pods",
                                .effective = !problem,
                                .noteworthy = problem != NULL};
}

static json_t *describe(void *context)
{
    const struct gateway *gateway = context;
    const struct ruleset *ruleset = &gateway->spec.ruleset;
    json_t *nodes = json_copy(kube_at(gateway->reports, "nodes"));
    for (size_t i = 0; i < ruleset->node_count; i++)
        if (is_absent(gateway, ruleset->nodes[i].name))
            json_array_append_new(nodes,
                                  json_pack("{s:s, s:s, s:s, s:s}", "name", ruleset->nodes[i].name,
                                            "state", "absent", "problem", "", "bypass", ""));
    return json_pack("{s:s, s:O, s:O, s:o, s:O, s:O, s:O*}", "way", "severd on each host", "lapses",
                     kube_at(gateway->reports, "lapses"), "notes",
                     kube_at(gateway->reports, "notes"), "nodes", nodes, "hosts",
                     kube_at(gateway->reports, "hosts"), "contacts",
                     kube_at(gateway->reports, "contacts"), "shutdowns", gateway->shutdowns);
}

/* Returns a sentence for each thing that is wrong. */
static json_t *list_warnings(struct gateway *gateway)
{
    char text[ERROR_PLACE_MAX + ERROR_MESSAGE_MAX];
    const struct error *problem = kube_watch_problem(gateway->watch) ?: &gateway->problem;
    json_t *warnings = json_array(), *adopted = describe(gateway), *item;
    const char *host;
    size_t i;
    if (problem->code)
        json_array_append_new(warnings, json_string(error_text(problem, text, sizeof(text))));
    if (!gateway->resource || gateway->spec.expired)
        json_array_append_new(warnings, json_string(gateway->resource ? "the Ruleset has expired"
                                                                      : "nothing is adopted"));
    json_object_foreach(kube_at(gateway->resource, "status.hosts"), host,
                        item) if (kube_text(item, "problem")[0] &&
                                  kube_named(kube_at(adopted, "hosts"), host))
        json_array_append_new(warnings, json_sprintf("%s: %s", host, kube_text(item, "problem")));
    json_array_foreach(kube_at(adopted, "nodes"), i, item)
    {
        const char *name = kube_text(item, "name"), *why = kube_text(item, "problem");
        if (strcmp(kube_text(item, "state"), "adopted") != 0)
            json_array_append_new(warnings, json_sprintf("pod %s: %s", name,
                                                         why[0] ? why : kube_text(item, "state")));
        if (kube_text(item, "bypass")[0])
            json_array_append_new(warnings, json_sprintf("traffic may bypass a partition of %s: %s",
                                                         name, kube_text(item, "bypass")));
    }
    if (!problem->code)
        json_array_append_new(warnings,
                              kube_check_effect(gateway->resource, gateway->pods, &gateway->spec));
    json_array_extend(warnings, kube_at(adopted, "notes"));
    json_decref(adopted);
    return warnings;
}

static void status(void *context, struct api_status *out)
{
    struct gateway *gateway = context;
    json_decref(gateway->status);
    gateway->status =
        json_pack("{s:s, s:s, s:i, s:O, s:o}", "namespace", gateway->options.namespace, "name",
                  gateway->options.name, "pods", (int)json_array_size(gateway->pods), "hosts",
                  kube_at(gateway->reports, "hosts"), "warnings", list_warnings(gateway));
    if (!gateway->options.trusts_groups)
        gateway_check_services(gateway, kube_at(gateway->status, "warnings"));
    *out = (struct api_status){.cut_tcp = "",
                               .cut_udp = "",
                               .cut_adopted = "a cut cable: packets are dropped",
                               .clock_library = "",
                               .clock_directory = "",
                               .kubernetes = gateway->status};
}

static void begin(void *context, json_t *targets, const char *node, const char *by)
{
    struct gateway *gateway = context;
    (void)by;
    gateway->outcome.code = targets ? gateway_adopt(gateway, targets, &gateway->outcome)
                                    : gateway_release(gateway, node, &gateway->outcome);
    gateway->overdue = true;
}

static int poll_fd(void *context)
{
    return ((struct gateway *)context)->wake_fd;
}

static uint64_t due_ns(void *context)
{
    const struct gateway *gateway = context;
    int64_t end_ns = gateway->spec.changes_at_ns, now_ns = kube_now_ns(gateway->client);
    if (gateway->overdue || end_ns <= now_ns ||
        gateway->changes_seen != kube_client_changes(gateway->client))
        return 0;
    return monotonic_now_ns() + (uint64_t)(end_ns - now_ns);
}

/* Follows the watches, and sends an event for each change, new warning and adopted pod. */
static void follow(struct gateway *gateway, struct api *api)
{
    struct ruleset before;
    const struct ruleset *after = &gateway->spec.ruleset;
    ruleset_copy(&before, after);
    gateway->changes_seen = kube_client_changes(gateway->client);
    gateway_update(gateway);
    if (before.version != after->version || before.node_count != after->node_count ||
        before.partition_count != after->partition_count ||
        before.fault_count != after->fault_count)
        api_note_change(api, &before, after, "kubernetes");
    ruleset_free(&before);
    json_t *messages = list_warnings(gateway), *announced = json_object(), *node;
    size_t index;
    json_array_foreach(kube_at(gateway->reports, "nodes"), index, node)
    {
        if (strcmp(kube_text(node, "state"), "adopted") == 0)
            json_array_append_new(messages,
                                  json_sprintf("pod %s: adopted on %s", kube_text(node, "name"),
                                               kube_text(node, "host")));
    }
    for (size_t i = 0; i < json_array_size(messages); i++) {
        const char *message = json_text(json_array_get(messages, i));
        if (!json_object_get(gateway->announced, message))
            api_note_adoption(api, message);
        json_object_set_new(announced, message, json_true());
    }
    json_decref(messages);
    json_decref(gateway->announced);
    gateway->announced = announced;
}

[[nodiscard]]
static int run(void *context, struct api *api, struct error *error)
{
    struct gateway *gateway = context;
    if (due_ns(gateway) == 0)
        follow(gateway, api);
    gateway->overdue = false;
    *error = gateway->outcome;
    return error->code;
}

struct api_backend gateway_backend(struct gateway *gateway)
{
    return (struct api_backend){
        .context = gateway,
        .current = current,
        .change = change,
        .link_state = link_state,
        .fault_touched = fault_touched,
        .fault_applied = fault_applied,
        .status = status,
        .screen = screen,
        .adoption = {.describe = describe,
                     .begin = begin,
                     .poll_fd = poll_fd,
                     .due_ns = due_ns,
                     .run = run},
    };
}
