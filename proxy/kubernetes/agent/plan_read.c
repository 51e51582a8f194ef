/* Derives the child's ruleset and the local pods from a resource, its pods and the time. */
#include <stdio.h>
#include <string.h>

#include "proxy/base/address.h"
#include "proxy/base/array.h"
#include "proxy/base/json_text.h"
#include "proxy/kubernetes/agent/plan.h"
#include "proxy/kubernetes/groups.h"
#include "proxy/wire/codec.h"

/* All hosts should have adopted newly selected pods after this many samples of the counters. */
enum { UNSETTLED_SAMPLES = 3 };

static json_t *report_of(json_t *resource, const char *host)
{
    return json_object_get(kube_at(resource, "status.hosts"), host);
}

static bool is_terminating(json_t *pod)
{
    return kube_at(pod, "pod.metadata.deletionTimestamp");
}

/* Continues the report of an earlier severd on this host, and returns whether it was active. If so,
 * the pods that are already running are not reported as having started without rules. */
static bool resume(struct plan *plan, json_t *resource)
{
    json_t *report = report_of(resource, plan->host);
    bool had_rules =
        json_array_size(kube_at(resource, "spec.partitions")) ||
        json_array_size(kube_at(resource, "spec.faults")) ||
        json_array_size(kube_at(resource, "spec.paused")) ||
        json_array_size(kube_at(resource, "spec.killed")) ||
        kube_number(report, "generation") != kube_number(resource, "metadata.generation");
    bool was_active = json_array_size(kube_at(report, "pods")) || kube_text(report, "problem")[0];
    plan_continue_report(plan, report);
    if (was_active && had_rules)
        plan_note(
            plan, 1,
            plan_sentence("severd was restarted, and the rules were not active while it was down"));
    return was_active;
}

/* Reads the current spec, or the last valid one if the current one is invalid. That older spec
 * still expires, and uses the current lease and pods as far as possible. Returns the pods that were
 * used, or NULL if there is no spec. */
static json_t *choose_spec(struct plan *plan, const struct plan_input *input,
                           struct kube_spec *spec)
{
    struct error error;
    json_t *resource = input->resource, *valid = plan->valid.resource, *chosen = NULL;
    bool rejected = kube_number(resource, "metadata.generation") == plan->rejected_generation;
    snprintf(plan->invalid, PLAN_TEXT_MAX, "%s", rejected ? plan->rejection : input->invalid);
    plan_set_source(&plan->proposed, (struct plan_source){0});
    if (input->pods && !plan->invalid[0]) {
        if (kube_spec_read(resource, input->pods, input->now_ns, spec, &error) == 0) {
            plan_set_source(&plan->proposed, (struct plan_source){resource, input->pods});
            return input->pods;
        }
        error_text(&error, plan->invalid, PLAN_TEXT_MAX);
    }
    json_t *renewed = json_pack("{s:O?, s:O?}", "metadata", kube_at(resource, "metadata"), "spec",
                                kube_at(valid, "spec"));
    bool same = json_equal(kube_at(resource, "spec.pods"), kube_at(valid, "spec.pods"));
    for (int i = 0; valid && !chosen && i < 3; i++) {
        json_t *pods = i == 0 && same && input->pods ? input->pods : plan->valid.pods;
        if (kube_spec_read(i < 2 ? renewed : valid, pods, input->now_ns, spec, NULL) == 0)
            chosen = pods;
    }
    json_decref(renewed);
    return chosen;
}

static bool is_affected(const struct ruleset *ruleset, const char *name)
{
    for (size_t i = 0; i < ruleset->partition_count; i++)
        for (size_t end = 0; end < ruleset->partitions[i].end_count; end++)
            if (ruleset_end_covers(ruleset, ruleset->partitions[i].ends[end], name))
                return true;
    for (size_t i = 0; i < ruleset->fault_count; i++) {
        const struct ruleset_link *link = &ruleset->faults[i].link;
        if (link->from[0] == '*' || link->to[0] == '*' ||
            ruleset_end_covers(ruleset, link->from, name) ||
            ruleset_end_covers(ruleset, link->to, name))
            return true;
    }
    return false;
}

/* Returns a new sentence about a host whose zone is needed but unknown, or NULL. Another host's pod
 * does not matter until it has an address. */
static json_t *find_missing_zone(const struct plan *plan, json_t *pods)
{
    for (size_t i = 0; i < json_array_size(pods); i++) {
        json_t *pod = json_array_get(pods, i);
        const char *host = kube_text(pod, "host");
        if (!kube_at(pod, "zone") && !kube_text(pod, "problem")[0] &&
            (strcmp(host, plan->host) == 0 || json_array_size(kube_at(pod, "addresses"))))
            return json_sprintf(KUBE_UNKNOWN_ZONE, host);
    }
    return NULL;
}

static void select_pod(struct plan *plan, json_t *summary, bool affected, bool is_new_selection)
{
    size_t i = 0;
    while (i < plan->pod_count &&
           !(plan->pods[i].selected && strcmp(plan->pods[i].uid, kube_text(summary, "uid")) == 0))
        i++;
    if (i == plan->pod_count) {
        struct plan_pod pod = {.selected = true};
        snprintf(pod.name, sizeof(pod.name), "%s", kube_text(summary, "name"));
        snprintf(pod.uid, sizeof(pod.uid), "%s", kube_text(summary, "uid"));
        /* A pod that already has an address may have run an init container, which is gone. */
        pod.admission = is_new_selection                                 ? POD_PREEXISTING
                        : json_array_size(kube_at(summary, "addresses")) ? POD_STARTED
                                                                         : POD_NEW;
        if (pod.admission == POD_STARTED && affected)
            plan_note(plan, 1,
                      plan_sentence("pod %s started before its rules were active", pod.name));
        ARRAY_APPEND(plan->pods, plan->pod_count, pod);
    }
    plan->pods[i].running = json_is_true(kube_at(summary, "running"));
    plan->pods[i].terminating = is_terminating(summary);
    plan->pods[i].affected = affected;
}

static void select_pods(struct plan *plan, json_t *pods, json_t *owners,
                        const struct ruleset *ruleset, bool is_new_selection)
{
    json_t *own = json_object();
    plan_replace(&plan->peers, json_object());
    plan_replace(&plan->refused, json_array());
    for (size_t i = 0; i < json_array_size(pods); i++) {
        json_t *pod = json_array_get(pods, i);
        const char *name = kube_text(pod, "name"), *uid = kube_text(pod, "uid");
        const char *host = kube_text(pod, "host"), *problem = kube_text(pod, "problem");
        const char *owner = json_text_at(owners, uid);
        if (strcmp(host, plan->host) != 0) {
            if (host[0] && !problem[0])
                json_object_set_new(plan->peers, host, json_true());
        } else if (problem[0] || owner[0]) {
            json_t *why = problem[0] ? json_string(problem)
                                     : json_sprintf("the older Ruleset %s selects it too", owner);
            json_array_append_new(plan->refused,
                                  json_pack("{s:s, s:s, s:s, s:o}", "name", name, "uid", uid,
                                            "state", "failed", "problem", why));
        } else {
            json_object_set_new(own, uid, json_true());
            /* A new pod may get an address in a CIDR that a rule names, or be in such a zone. */
            bool may_join = plan->missing_zone || (kube_groups_have_ranges(ruleset) &&
                                                   !json_array_size(kube_at(pod, "addresses")));
            select_pod(plan, pod, (plan->has_rules && may_join) || is_affected(ruleset, name),
                       is_new_selection);
        }
    }
    for (size_t i = 0; i < plan->pod_count; i++) {
        struct plan_pod *pod = &plan->pods[i];
        if (!pod->selected || json_object_get(own, pod->uid))
            continue;
        pod->selected = false;
        bool has_left_group = pod->affected && ruleset->group_count && plan->has_rules;
        if (!is_new_selection && pod->view.program &&
            (has_left_group || is_affected(ruleset, pod->name)))
            plan_note(
                plan, 1,
                plan_sentence("pod %s was still running when it left the Ruleset, as happens when "
                              "its deletion is forced or its labels change",
                              pod->name));
    }

    json_decref(own);
}

static void add_addresses(struct ruleset_node *node, json_t *addresses, json_t *used)
{
    char text[ADDRESS_HOST_MAX];
    struct address address;
    for (size_t i = 0; node && i < json_array_size(addresses); i++) {
        if (node->address_count == RULESET_NODE_ADDRESSES_MAX ||
            address_parse_host(json_text(json_array_get(addresses, i)), &address, NULL) ||
            json_object_get(used, address_format_host(&address, text)))
            continue;
        json_object_set_new(used, text, json_true());
        snprintf(node->addresses[node->address_count++], RULESET_ADDRESS_MAX, "%s", text);
    }
}

/* A pod's host knows its addresses sooner than the API server does, and knows when it has lost
 * them. If two pods claim an address, it has been reused. The host's report then takes precedence,
 * and a terminating pod comes last. */
static void assign_addresses(struct plan *plan, json_t *pods, struct kube_spec *spec)
{
    struct ruleset *ruleset = &spec->ruleset;
    json_t *used = json_object(), *known = json_array();
    for (int round = 0; round < 4; round++)
        for (size_t i = 0; i < json_array_size(pods); i++) {
            json_t *pod = json_array_get(pods, i);
            const char *name = kube_text(pod, "name"), *host = kube_text(pod, "host");
            json_t *seen = kube_named(kube_at(report_of(plan->resource, host), "pods"), name);
            if (is_terminating(pod) != (round >= 2) || kube_text(pod, "problem")[0])
                continue;
            seen = json_equal(kube_at(seen, "uid"), kube_at(pod, "uid")) ? seen : NULL;
            if (round % 2 == 0 || strcmp(kube_text(seen, "state"), "adopted") != 0)
                add_addresses(ruleset_find_node(ruleset, name),
                              kube_at(round % 2 ? pod : seen, "addresses"), used);
            const char *first = json_text(json_array_get(kube_at(seen, "addresses"), 0));
            if (round % 2 && first[0] && strcmp(host, plan->host) != 0 &&
                strcmp(kube_text(seen, "state"), "joining") == 0 &&
                (!spec->has_zones || kube_at(pod, "zone")))
                json_array_append_new(known, json_sprintf("%s %s", kube_text(pod, "uid"), first));
        }
    for (size_t i = 0; i < ruleset->node_count; i++)
        for (size_t k = 0; k < ruleset->nodes[i].address_count; k++)
            kube_groups_add_address(ruleset, ruleset->nodes[i].name,
                                    ruleset->nodes[i].addresses[k]);
    if (json_array_size(known)) /* Clearing the list would cost another report. */
        plan_replace(&plan->known, json_incref(known));
    json_decref(known);
    json_decref(used);
}

static void encode_ruleset(struct plan *plan, struct ruleset *ruleset)
{
    /* The child refuses a ruleset that lacks one of its adopted nodes. */
    for (size_t i = 0; i < plan->pod_count; i++) {
        struct ruleset_node node = {0};
        memcpy(node.name, plan->pods[i].name, sizeof(node.name));
        if (!ruleset_find_node(ruleset, node.name))
            ruleset_add_node(ruleset, &node);
    }
    for (size_t i = 0; i < ruleset->partition_count; i++)
        ruleset->partitions[i].span = (struct ruleset_span){0};
    for (size_t i = 0; i < ruleset->fault_count; i++)
        ruleset->faults[i].span = (struct ruleset_span){0};
    ruleset->version = 0;
    bool usable = plan->pod_count && ruleset->node_count <= RULESET_NODES_MAX;
    json_t *json = usable ? wire_encode_ruleset(ruleset) : NULL;
    if (!json_equal(json, plan->ruleset))
        plan_replace(&plan->ruleset, json_incref(json));
    json_decref(json);
}

void plan_read(struct plan *plan, const struct plan_input *input)
{
    struct kube_spec spec = {.changes_at_ns = INT64_MAX};
    if (!plan->resource && resume(plan, input->resource))
        plan->inherited = false; /* The restart has been reported once for all pods. */
    plan_replace(&plan->resource, json_incref(input->resource));
    json_t *pods = choose_spec(plan, input, &spec);
    json_t *selectors = kube_at(plan_chosen_resource(plan), "spec.pods");
    bool is_new_selection = pods && !json_equal(selectors, plan->selectors) && !plan->inherited;
    plan->has_rules = spec.ruleset.partition_count || spec.ruleset.fault_count ||
                      json_array_size(spec.paused) || json_array_size(spec.killed);
    if (is_new_selection)
        plan->unsettled_samples = plan->has_rules ? UNSETTLED_SAMPLES : 1;
    if (plan->expired && !spec.expired && plan->has_rules && plan->concerned)
        plan_note(plan, 1, plan_sentence("the Ruleset had expired before it was renewed"));
    if (plan->outdated[0] && !input->outdated[0] && plan->pod_count)
        plan_note(plan, 0, plan_sentence("changes may have arrived late: %s", plan->outdated));
    snprintf(plan->outdated, PLAN_TEXT_MAX, "%s", input->outdated);
    plan_replace(&plan->missing_zone,
                 spec.has_zones && !spec.expired ? find_missing_zone(plan, pods) : NULL);
    select_pods(plan, spec.expired ? NULL : pods, input->owners, &spec.ruleset,
                is_new_selection || plan->expired);
    assign_addresses(plan, pods, &spec);
    json_t *warning = plan->missing_zone ? NULL : kube_check_effect(input->resource, pods, &spec);
    plan_replace(&plan->no_effect, warning ? plan_sentence("%s", json_text(warning)) : NULL);
    json_decref(warning);
    encode_ruleset(plan, &spec.ruleset);
    ruleset_free(&spec.ruleset);
    bool local = false, scheduled = false;
    for (size_t i = 0; i < json_array_size(input->pods); i++) {
        const char *host = kube_text(json_array_get(input->pods, i), "host");
        local |= strcmp(host, plan->host) == 0;
        scheduled |= host[0] != '\0';
    }
    plan->concerned = local || plan->pod_count || (plan->invalid[0] && !scheduled);
    plan->unattended = !scheduled && !plan->invalid[0];
    plan->listed = input->pods || plan->invalid[0];
    plan->inherited &= !input->pods;
    plan->expired = spec.expired;
    plan->changes_at_ns = spec.changes_at_ns;
    plan_replace(&plan->selectors, json_incref(selectors));
}
