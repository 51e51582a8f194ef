/* Builds a host's report. Its counters never decrease, although each child starts from zero. */
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proxy/base/json_text.h"
#include "proxy/base/plain.h"
#include "proxy/kubernetes/agent/plan.h"

enum { NOTES_MAX = 8, LINKS_KEPT = 1024 };

json_t *plan_sentence(const char *format, ...)
{
    struct text text = {0};
    va_list arguments;
    va_start(arguments, format);
    text_append_va(&text, format, arguments);
    va_end(arguments);
    char *plain = plain_copy(text_get(&text), PLAIN_LINE);
    json_t *json = json_string(plain);
    free(plain);
    text_free(&text);
    return json;
}

void plan_note(struct plan *plan, int64_t lapses, json_t *sentence)
{
    assert(lapses >= 0);
    json_array_append_new(plan->notes, sentence);
    while (json_array_size(plan->notes) > NOTES_MAX)
        json_array_remove(plan->notes, 0);
    plan->lapses += lapses;
}

/* Returns the items by name. Only the member `only` of each is kept, unless that is NULL. */
static json_t *index_by(json_t *items, const char *key, const char *only)
{
    json_t *index = json_object();
    for (size_t i = 0; i < json_array_size(items); i++) {
        json_t *item = json_array_get(items, i);
        json_object_set_new(index, kube_text(item, key),
                            only ? json_pack("{s:O*}", only, kube_at(item, only))
                                 : json_incref(item));
    }
    return index;
}

static struct plan_counters index_counters(json_t *links, json_t *faults)
{
    return (struct plan_counters){index_by(links, "link", NULL),
                                  index_by(faults, "name", "touched")};
}

static json_t *list_by(json_t *index, const char *key)
{
    json_t *items = json_array(), *counters;
    const char *name;
    json_object_foreach(index, name, counters)
    {
        json_t *item = json_deep_copy(counters);
        json_object_set_new(item, key, json_string(name));
        json_array_append_new(items, item);
    }
    return items;
}

/* Adds the growth of each counter, and omits zeros. A counter that has decreased was reset. */
static void accumulate(json_t *totals, json_t *now, json_t *before)
{
    const char *key;
    json_t *value;
    json_object_foreach(now, key, value)
    {
        json_t *total = json_incref(json_object_get(totals, key));
        json_int_t count = json_integer_value(value), sum = json_integer_value(total);
        json_int_t earlier = json_integer_value(json_object_get(before, key));
        if (json_is_object(value))
            accumulate(total = total ?: json_object(), value, json_object_get(before, key));
        else if (strcmp(key, "held_bytes") == 0 ||
                 __builtin_add_overflow(sum, count < earlier ? count : count - earlier, &sum))
            plan_replace(&total, json_integer(count));
        else
            plan_replace(&total, json_integer(sum));
        if (json_object_size(total) || json_integer_value(total) > 0)
            json_object_set(totals, key, total);
        else
            json_object_del(totals, key);
        json_decref(total);
    }
}

static void replace_counters(struct plan_counters *member, struct plan_counters value)
{
    plan_replace(&member->links, value.links);
    plan_replace(&member->faults, value.faults);
}

/* Forgets the faults that are gone, and the links of former pods once there are many. */
static void add_sample(struct plan *plan, struct plan_counters sample)
{
    json_t *links = plan->totals.links, *faults = plan->totals.faults, *item;
    const char *name;
    void *next;
    json_object_foreach_safe(faults, next, name, item)
    {
        if (sample.faults && !json_object_get(sample.faults, name))
            json_object_del(faults, name);
    }
    json_object_foreach_safe(links, next, name, item)
    {
        json_object_del(item, "held_bytes");
        if (json_object_size(links) > LINKS_KEPT && !json_object_get(sample.links, name))
            json_object_del(links, name);
    }
    accumulate(links, sample.links, plan->sample.counters.links);
    accumulate(faults, sample.faults, plan->sample.counters.faults);
    replace_counters(&plan->sample.counters, sample);
    plan_replace(&plan->counters, json_pack("{s:o, s:o}", "links", list_by(links, "link"), "faults",
                                            list_by(faults, "name")));
}

/* Adds the contacts that have had a packet since the previous sample. Newly selected pods have
 * been without stamps, so a change of the selection discards the unverified contacts. */
static void add_contacts(struct plan *plan, json_t *kinds)
{
    const char *kind, *address;
    json_t *times, *time;
    json_object_foreach(kinds, kind, times)
    {
        json_t *before = kube_at(plan->sample.contacts, kind);
        json_object_foreach(times, address, time)
        {
            if (!json_equal(time, json_object_get(before, address)))
                kube_add_contact(plan->contacts, kind, address);
        }
    }
    if (plan->unsettled_samples) {
        plan->unsettled_samples--;
        json_array_clear(kube_at(plan->contacts, "unverified"));
    }
}

void plan_continue_report(struct plan *plan, json_t *report)
{
    json_t *notes = kube_at(report, "notes");
    int64_t lapses = kube_number(report, "lapses");
    assert(!plan->notes);
    plan->reported = json_incref(report);
    plan->notes = json_is_array(notes) ? json_copy(notes) : json_array();
    plan->lapses = lapses > 0 && lapses < INT32_MAX ? lapses : 0;
    plan->totals = (struct plan_counters){json_object(), json_object()};
    plan->contacts = json_object();
    kube_merge_contacts(plan->contacts, report);
    add_sample(plan, index_counters(kube_at(report, "links"), kube_at(report, "faults")));
    replace_counters(&plan->sample.counters, (struct plan_counters){0});
}

void plan_count(struct plan *plan, json_t *responses)
{
    json_t *adopted = json_array_get(responses, 0);
    int64_t lapses = kube_number(adopted, "lapses") - plan->sample.lapses;
    const char *why = "severd was stalled, or a device was adopted late";
    for (size_t i = 0; i < plan->pod_count; i++) {
        json_t *node = kube_named(kube_at(adopted, "nodes"), plan->pods[i].name);
        why = kube_text(node, "bypass")[0] ? kube_text(node, "bypass") : why;
        if (!responses || (plan->pods[i].adopted && node))
            plan_describe_pod(&plan->pods[i], node);
    }
    if (lapses > 0)
        plan_note(plan, lapses, plan_sentence("packets may have bypassed the rules: %s", why));
    add_contacts(plan, kube_at(adopted, "contacts"));
    add_sample(plan, responses ? index_counters(kube_at(json_array_get(responses, 1), "links"),
                                                kube_at(json_array_get(responses, 2), "faults"))
                               : (struct plan_counters){0});
    plan->sample.lapses = kube_number(adopted, "lapses");
    plan_replace(&plan->sample.contacts, json_incref(kube_at(adopted, "contacts")));
}

void plan_describe_pod(struct plan_pod *pod, json_t *node)
{
    struct pod_description *description = &pod->description;
    json_t *devices = kube_at(node, "devices");
    plan_replace(&description->addresses, json_array());
    for (size_t i = 0; i < json_array_size(devices); i++)
        json_array_extend(description->addresses, kube_at(json_array_get(devices, i), "addresses"));
    snprintf(description->problem, PLAN_TEXT_MAX, "%s", kube_text(node, "problem"));
    snprintf(description->bypass, PLAN_TEXT_MAX, "%s", kube_text(node, "bypass"));
}

json_t *plan_addresses(const struct plan_pod *pod)
{
    return json_copy(pod->adopted == pod->network ? pod->description.addresses : NULL)
               ?: json_array();
}

/* A terminating pod without processes needs no adoption, because it cannot send anything. */
static json_t *describe_pod(const struct plan_pod *pod)
{
    json_t *problem =
        pod->view.error && pod->hold != HOLD_NONE
            ? json_sprintf("severd cannot %s its processes: %s",
                           pod->hold == HOLD_KILL ? "kill" : "pause", strerror(pod->view.error))
            : plan_sentence("%s", pod->problem[0] ? pod->problem : pod->description.problem);
    bool covered =
        pod->admission == POD_SETTLED || (pod->terminating && pod->view.valid && !pod->network);
    const char *process = !pod->view.program ? pod->kill != POD_NOT_KILLED ? "killed" : "stopped"
                          : pod->view.hold == HOLD_PAUSE ? "paused"
                                                         : "running";
    json_t *running = json_array();
    for (size_t i = 0; i < POD_CONTAINERS_MAX; i++)
        if (pod->view.containers[i][0])
            json_array_append_new(running, json_string(pod->view.containers[i]));
    return json_pack("{s:s, s:s, s:s, s:o, s:s, s:s, s:o, s:o}", "name", pod->name, "uid", pod->uid,
                     "state",
                     json_text(problem)[0] ? "failed"
                     : covered             ? "adopted"
                                           : "joining",
                     "problem", problem, "bypass", pod->description.bypass, "process", process,
                     "addresses", plan_addresses(pod), "running", running);
}

/* Returns the warning that kubectl shows in a column. If there is none, the key is deleted. */
static json_t *warning_of(json_t *report, json_t *no_effect)
{
    json_t *pods = kube_at(report, "pods"), *notes = kube_at(report, "notes");
    if (kube_text(report, "problem")[0])
        return json_incref(kube_at(report, "problem"));
    for (size_t i = 0; i < json_array_size(pods); i++) {
        json_t *pod = json_array_get(pods, i);
        const char *why = kube_text(pod, kube_text(pod, "problem")[0] ? "problem" : "bypass");
        if (why[0])
            return json_sprintf("pod %s: %s", kube_text(pod, "name"), why);
    }
    return json_incref(no_effect ?: json_array_get(notes, json_array_size(notes) - 1))
               ?: json_null();
}

json_t *plan_report(const struct plan *plan)
{
    json_t *last = plan->reported;
    bool obsolete = json_array_size(kube_at(last, "pods")) || kube_text(last, "problem")[0] ||
                    kube_number(last, "lapses") < plan->lapses;
    if (!plan->version.refresh || !(plan->concerned || obsolete) ||
        (plan->is_reading_zone && !plan->ended))
        return NULL;
    if (plan->last_sample) /* Clients take a report without pods to be complete. */
        return NULL;
    const char *problem = !plan->concerned        ? ""
                          : plan->ended           ? "severd has stopped"
                          : plan->invalid[0]      ? plan->invalid
                          : plan->failure[0]      ? plan->failure
                          : plan->is_zone_overdue ? json_text(plan->missing_zone)
                                                  : plan->outdated;
    bool active = plan->applied == plan->ruleset || !plan->pod_count;
    json_t *pods = json_copy(plan->refused), *known = active ? plan->known : kube_at(last, "known");
    for (size_t i = 0; i < plan->pod_count; i++)
        if (plan->pods[i].selected)
            json_array_append_new(pods, describe_pod(&plan->pods[i]));
    json_t *report = json_pack("{s:o, s:b, s:o, s:o, s:I, s:o}", "problem",
                               plan_sentence("%s", problem), "expired", plan->expired, "pods", pods,
                               "known", json_incref(known) ?: json_array(), "lapses",
                               (json_int_t)plan->lapses, "notes", json_copy(plan->notes));
    json_object_set(report, "zone", plan->zone);
    json_object_set_new(report, "contacts", json_deep_copy(plan->contacts));
    json_object_set_new(report, "generation", json_integer(plan->version.generation));
    json_object_set_new(report, "refresh", json_string(plan->version.refresh));
    json_object_update(report, plan->counters);
    json_object_set_new(report, "warning",
                        warning_of(report, plan->concerned ? plan->no_effect : NULL));
    if (json_equal(report, last))
        plan_replace(&report, NULL);
    return report;
}
