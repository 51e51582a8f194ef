/* Decides what happens to the child severd and to the processes of the local pods. */
#include "proxy/kubernetes/agent/plan.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "proxy/base/json_text.h"
#include "proxy/base/monotonic.h"

#define SEARCH_NS (2 * NS_PER_S) /* A running pod without processes has failed after this. */
#define HOLD_NS (5 * NS_PER_S)   /* A new pod waits at most this long for its rules. */
#define ZONE_NS (4 * NS_PER_S)   /* A zone that is still unknown after this is a problem. */
#define FAST_POLLING_NS                                                                            \
    (60 * NS_PER_S) /* A pod that takes longer to start is examined less often. */

enum { SAMPLES_PER_S = 5 };

void plan_replace(json_t **member, json_t *value)
{
    json_decref(*member);
    *member = value;
}

void plan_set_source(struct plan_source *member, struct plan_source value)
{
    assert(!value.resource == !value.pods);
    plan_replace(&member->resource, json_incref(value.resource));
    plan_replace(&member->pods, json_incref(value.pods));
}

json_t *plan_chosen_resource(const struct plan *plan)
{
    return plan->proposed.resource ?: plan->valid.resource;
}

static bool is_known_everywhere(const struct plan *plan, const struct plan_pod *pod)
{
    json_t *addresses = plan_addresses(pod), *unused;
    json_t *entry = json_sprintf("%s %s", pod->uid, json_text(json_array_get(addresses, 0)));
    bool known =
        json_array_size(addresses) > 0 && !plan->missing_zone && plan->applied == plan->ruleset;
    const char *host;
    json_object_foreach(plan->peers, host, unused)
    {
        json_t *report = json_object_get(kube_at(plan->resource, "status.hosts"), host);
        known &= kube_lists(kube_at(report, "known"), json_text(entry));
    }
    json_decref(entry);
    json_decref(addresses);
    return known;
}

static void admit(struct plan *plan, struct plan_pod *pod, uint64_t now_ns)
{
    if (!pod->since_ns || pod->view.network != pod->network) {
        if (pod->network) /* kubelet gives it another sandbox, or deletes it. */
            pod->admission = POD_NEW;
        pod->network = pod->view.network;
        pod->since_ns = now_ns;
        pod->failures = 0;
        pod->problem[0] = '\0';
    }
    if (pod->admission == POD_NEW && pod->view.program && pod->affected)
        plan_note(plan, 1, plan_sentence("pod %s started before its rules were active", pod->name));
    if (plan_pod_is_new(pod))
        pod->admission = pod->view.program ? POD_STARTED : POD_NEW;
    if (pod->network && pod->adopted == pod->network &&
        (pod->admission != POD_NEW || !pod->affected || is_known_everywhere(plan, pod)))
        pod->admission = POD_SETTLED;
    assert(pod->admission != POD_SETTLED || pod->network);
    if (!pod->network && !pod->running)
        pod->problem[0] = '\0';
    else if (!pod->network && now_ns >= pod->since_ns + SEARCH_NS)
        snprintf(pod->problem, PLAN_TEXT_MAX,
                 "severd cannot find its processes: static pods and "
                 "pods in virtual machines are not supported");
}

/* A killed pod is paused afterwards, which catches a restarted container before its exec. That
 * would block the pod's deletion, so a terminating pod is killed again instead. */
static void choose_hold(struct plan *plan, struct plan_pod *pod, uint64_t now_ns)
{
    json_t *spec = kube_at(plan->valid.resource, "spec");
    bool killed = kube_lists(kube_at(spec, "killed"), pod->name);
    bool waiting = plan_pod_is_new(pod) && pod->affected &&
                   (!pod->network || now_ns < pod->since_ns + HOLD_NS);
    bool is_down = killed && (pod->kill != POD_NOT_KILLED || pod->view.hold == HOLD_KILL);
    if ((is_down && pod->view.program && pod->kill != POD_ESCAPED) ||
        (killed && pod->view.late_starts > pod->late_starts))
        plan_note(
            plan, 1,
            plan_sentence("the killed pod %s started again before it could be paused", pod->name));
    pod->late_starts = pod->view.late_starts;
    pod->kill = !is_down ? POD_NOT_KILLED : pod->view.program ? POD_ESCAPED : POD_DOWN;
    pod->hold = killed && (!is_down || pod->terminating)                              ? HOLD_KILL
                : killed || waiting || kube_lists(kube_at(spec, "paused"), pod->name) ? HOLD_PAUSE
                                                                                      : HOLD_NONE;
    pod->urgent = pod->hold != HOLD_NONE || pod->terminating ||
                  (pod->admission != POD_SETTLED && now_ns < pod->since_ns + FAST_POLLING_NS);
}

/* Returns whether the current generation has taken effect, as far as it can. */
static bool is_complete(const struct plan *plan)
{
    bool complete = plan->listed && plan->applied == plan->ruleset &&
                    (!plan->missing_zone || plan->is_zone_overdue);
    for (const struct plan_pod *pod = plan->pods;
         complete && pod && pod < plan->pods + plan->pod_count; pod++)
        complete = pod->selected && pod->view.valid &&
                   (pod->view.hold == pod->hold || pod->view.error) &&
                   (pod->adopted == pod->network || pod->problem[0]);
    return complete;
}

static void set_version(struct report_version *member, int64_t generation, const char *refresh)
{
    free(member->refresh);
    *member = (struct report_version){generation, refresh ? memory_copy_text(refresh) : NULL};
}

static void set_current_version(const struct plan *plan, struct report_version *member)
{
    set_version(member, kube_number(plan->resource, "metadata.generation"),
                kube_annotation(plan->resource, KUBE_REFRESH));
}

static bool is_sampling_new_version(const struct plan *plan)
{
    const struct report_version *old = &plan->version, *next = &plan->sampling;
    return next->refresh && (!old->refresh || old->generation != next->generation ||
                             strcmp(old->refresh, next->refresh) != 0);
}

/* No generation is complete until the zones are known. They come from the reports, so the first
 * report cannot wait for that, and has the generation 0. */
static void await_zones(struct plan *plan, uint64_t now_ns)
{
    plan->zone_due_ns = plan->missing_zone ? plan->zone_due_ns ?: now_ns + ZONE_NS : 0;
    plan->is_zone_overdue = plan->missing_zone && now_ns >= plan->zone_due_ns;
    if (plan->missing_zone && !plan->version.refresh)
        set_version(&plan->version, 0, "");
}

/* The child may have counted lapses and contacts since its previous sample. Only the end of the
 * Ruleset or of this process does not wait for those, because no run can pass after that. */
static bool awaits_last_sample(const struct plan *plan)
{
    return plan->child == PLAN_CHILD_RUNNING && plan->applied && !plan->ended && !plan->expired &&
           plan->last_sample != PLAN_LAST_TAKEN;
}

void plan_decide(struct plan *plan, uint64_t now_ns)
{
    bool needed = false;
    await_zones(plan, now_ns);
    for (size_t i = plan->pod_count; i-- > 0;) {
        struct plan_pod *pod = &plan->pods[i];
        needed |= pod->selected;
        if (pod->selected || pod->adopted || pod->call != POD_NO_CALL)
            continue;
        json_decref(pod->description.addresses);
        memmove(pod, pod + 1, (--plan->pod_count - i) * sizeof(*pod));
        plan->changes_at_ns = 0;
    }
    if (plan->proposed.resource && (!needed || (plan->ruleset && plan->applied == plan->ruleset)))
        plan_set_source(&plan->valid, plan->proposed);
    for (size_t i = 0; i < plan->pod_count; i++)
        if (plan->pods[i].selected && plan->pods[i].view.valid) {
            admit(plan, &plan->pods[i], now_ns);
            choose_hold(plan, &plan->pods[i], now_ns);
        }
    if (needed && plan->child == PLAN_CHILD_NONE && now_ns >= plan->restart_ns)
        plan->child = PLAN_CHILD_RUNNING;
    if (needed || !awaits_last_sample(plan))
        plan->last_sample = PLAN_LAST_NOT_DUE;
    else if (plan->last_sample == PLAN_LAST_NOT_DUE)
        plan->last_sample = PLAN_LAST_DUE;
    if (!needed && plan->child == PLAN_CHILD_RUNNING && !plan->last_sample)
        plan->child = PLAN_CHILD_STOPPING;
    if (!needed && plan->child == PLAN_CHILD_NONE)
        plan->failure[0] = '\0';
    if (plan->listed && (plan->failure[0] || (!needed && plan->child == PLAN_CHILD_NONE)))
        set_current_version(plan, &plan->version);
}

static json_t *request(const char *method, json_t *path, json_t *body)
{
    return json_pack("[{s:s, s:o, s:o*}]", "method", method, "path", path, "body", body);
}

/* Releases come first, because a new pod may need the name. A node must be in the child's ruleset
 * before it is adopted, or the child would remove its rules when its process exits. */
static json_t *request_pod(struct plan *plan, uint64_t now_ns)
{
    for (size_t i = 0; i < plan->pod_count; i++) {
        struct plan_pod *pod = &plan->pods[i];
        if (pod->adopted && !(pod->selected && pod->adopted == pod->network)) {
            pod->call = POD_RELEASING;
            return request("DELETE", json_sprintf("/v1/adopted/%s", pod->name), NULL);
        }
    }
    /* New pods go first, because their programs are about to start. */
    for (int others = 0; others < 2; others++)
        for (size_t i = 0; i < plan->pod_count && plan->applied == plan->ruleset; i++) {
            struct plan_pod *pod = &plan->pods[i];
            if (!pod->selected || !pod->network || pod->adopted || now_ns < pod->retry_ns ||
                !(others || plan_pod_is_new(pod)))
                continue;
            pod->call = POD_ADOPTING;
            pod->adopting = pod->network;
            return request("POST", json_string("/v1/adopted"),
                           json_pack("{s:[o]}", "targets",
                                     json_sprintf("%s=%d", pod->name, (int)pod->network)));
        }
    return NULL;
}

/* Requests the child's counters when a sample is due. Every report causes API traffic, so all
 * hosts together take only a few samples per second. A change or a refresh is sampled at once. */
static json_t *request_counters(struct plan *plan, uint64_t now_ns)
{
    if (is_complete(plan))
        set_current_version(plan, &plan->sampling);
    else
        set_version(&plan->sampling, 0, NULL);
    if (plan->last_sample == PLAN_LAST_DUE)
        plan->last_sample = PLAN_LAST_REQUESTED;
    else if (now_ns < plan->sample_ns && !is_sampling_new_version(plan))
        return NULL;
    uint64_t hosts = MAX(json_object_size(plan->peers) + 1, SAMPLES_PER_S);
    plan->sample_ns = now_ns + hosts * NS_PER_S / SAMPLES_PER_S;
    return json_pack("[{s:s, s:s}, {s:s, s:s}, {s:s, s:s}]", "method", "GET", "path", "/v1/adopted",
                     "method", "GET", "path", "/v1/links?only=used", "method", "GET", "path",
                     "/v1/faults");
}

json_t *plan_request(struct plan *plan, enum plan_channel channel, uint64_t now_ns)
{
    if (plan->child != PLAN_CHILD_RUNNING || (channel != PLAN_RULES && !plan->applied) ||
        (channel != PLAN_COUNTERS && plan->last_sample))
        return NULL;
    if (channel != PLAN_RULES)
        return channel == PLAN_PODS ? request_pod(plan, now_ns) : request_counters(plan, now_ns);
    if (!plan->ruleset || plan->applied == plan->ruleset || !plan->changes_at_ns)
        return NULL;
    plan_replace(&plan->sent, json_incref(plan->ruleset));
    plan->sent_generation = kube_number(plan_chosen_resource(plan), "metadata.generation");
    return request("PUT", json_string("/v1/ruleset"), json_incref(plan->sent));
}

static void fail_child(struct plan *plan, const char *why, uint64_t now_ns)
{
    if (plan->child != PLAN_CHILD_RUNNING)
        return;
    snprintf(plan->failure, PLAN_TEXT_MAX, "the severd that serves the Ruleset failed: %.512s",
             why);
    if (plan->applied)
        plan_note(plan, plan->has_rules, plan_sentence("%s", plan->failure));
    plan->child = PLAN_CHILD_STOPPING;
    plan->restart_ns = now_ns + NS_PER_S;
}

/* Records the result of adopting or releasing a pod. The first failed adoptions are not reported,
 * because another Ruleset may still be releasing the pod. */
static void take_pod(struct plan_pod *pod, json_t *response, const struct error *error,
                     uint64_t now_ns)
{
    assert(pod->call == POD_RELEASING || (pod->adopting && !pod->adopted));
    pod->adopted = pod->call == POD_ADOPTING && !error->code ? pod->adopting : 0;
    plan_describe_pod(pod, kube_named(kube_at(response, "nodes"), pod->name));
    if (pod->adopted)
        pod->problem[0] = '\0';
    else if (pod->call == POD_ADOPTING && ++pod->failures > 10)
        snprintf(pod->problem, PLAN_TEXT_MAX, "%s", error->message);
    if (pod->call == POD_ADOPTING && error->code)
        pod->retry_ns = now_ns + (pod->problem[0] ? NS_PER_S : 50 * NS_PER_MS);
    pod->call = POD_NO_CALL;
}

void plan_respond(struct plan *plan, enum plan_channel channel, json_t *responses,
                  const struct error *error, uint64_t now_ns)
{
    if (plan->child != PLAN_CHILD_RUNNING)
        return;
    if (channel == PLAN_PODS && error->code != -ETIMEDOUT) {
        for (size_t i = 0; i < plan->pod_count; i++)
            if (plan->pods[i].call != POD_NO_CALL)
                take_pod(&plan->pods[i], json_array_get(responses, 0), error, now_ns);
    } else if (channel == PLAN_RULES && error->code == -EINVAL) {
        snprintf(plan->rejection, PLAN_TEXT_MAX, "spec.%.200s: %s", error->place, error->message);
        plan->rejected_generation = plan->sent_generation;
        if (kube_number(plan->valid.resource, "metadata.generation") == plan->sent_generation)
            plan_set_source(&plan->valid, (struct plan_source){0});
        plan->changes_at_ns = 0;
    } else if (error->code) {
        fail_child(plan, error->code == -ETIMEDOUT ? "it stopped responding" : error->message,
                   now_ns);
    } else if (channel == PLAN_RULES) {
        assert(plan->sent);
        plan_replace(&plan->applied, json_incref(plan->sent));
        plan->failure[0] = '\0';
    } else {
        plan_count(plan, responses);
        if (plan->sampling.refresh)
            set_version(&plan->version, plan->sampling.generation, plan->sampling.refresh);
        if (plan->last_sample == PLAN_LAST_REQUESTED)
            plan->last_sample = PLAN_LAST_TAKEN;
    }
}

void plan_child_ended(struct plan *plan, const char *why, uint64_t now_ns)
{
    fail_child(plan, why, now_ns);
    plan->child = PLAN_CHILD_NONE;
    plan_replace(&plan->applied, NULL);
    plan_count(plan, NULL);
    for (size_t i = 0; i < plan->pod_count; i++) {
        plan->pods[i].adopted = 0;
        plan->pods[i].call = POD_NO_CALL;
        if (plan->pods[i].admission == POD_SETTLED)
            plan->pods[i].admission = POD_STARTED;
    }
}

void plan_end(struct plan *plan)
{
    plan->ended = true;
    for (size_t i = 0; i < plan->pod_count; i++)
        plan->pods[i].selected = false;
}

void plan_free(struct plan *plan)
{
    json_t *owned[] = {plan->resource,
                       plan->selectors,
                       plan->peers,
                       plan->refused,
                       plan->known,
                       plan->ruleset,
                       plan->sent,
                       plan->applied,
                       plan->totals.links,
                       plan->totals.faults,
                       plan->sample.counters.links,
                       plan->sample.counters.faults,
                       plan->sample.contacts,
                       plan->counters,
                       plan->notes,
                       plan->reported,
                       plan->no_effect,
                       plan->zone,
                       plan->missing_zone,
                       plan->contacts};
    for (size_t i = 0; i < sizeof(owned) / sizeof(owned[0]); i++)
        json_decref(owned[i]);
    for (size_t i = 0; i < plan->pod_count; i++)
        json_decref(plan->pods[i].description.addresses);
    free(plan->pods);
    plan_set_source(&plan->proposed, (struct plan_source){0});
    plan_set_source(&plan->valid, (struct plan_source){0});
    free(plan->version.refresh);
    free(plan->sampling.refresh);
}
