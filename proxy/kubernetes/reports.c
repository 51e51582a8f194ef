/* Checks and merges the reports that the hosts write into the status of a Ruleset. */
#include <errno.h>
#include <string.h>

#include "proxy/base/json_text.h"
#include "proxy/base/text.h"
#include "proxy/kubernetes/pod_status.h"
#include "proxy/kubernetes/resource.h"

static json_t *report_of(json_t *resource, const char *host)
{
    return json_object_get(kube_at(resource, "status.hosts"), host);
}

void kube_assign_zones(json_t *resource, json_t *pods)
{
    for (size_t i = 0; i < json_array_size(pods); i++) {
        json_t *pod = json_array_get(pods, i);
        json_object_set(pod, "zone", kube_at(report_of(resource, kube_text(pod, "host")), "zone"));
    }
}

static bool is_current(json_t *resource, json_t *report, int64_t generation)
{
    return report && kube_number(report, "generation") >= generation &&
           strcmp(kube_text(report, "refresh"), kube_annotation(resource, KUBE_REFRESH)) == 0;
}

/* Returns the host's report on the pod, ignoring one on an earlier pod of the same name. */
static json_t *reported_pod(json_t *resource, json_t *pod)
{
    json_t *report = report_of(resource, kube_text(pod, "host"));
    json_t *found = kube_named(kube_at(report, "pods"), kube_text(pod, "name"));
    return strcmp(kube_text(found, "uid"), kube_text(pod, "uid")) == 0 ? found : NULL;
}

/* Returns a new object whose keys are the hosts of the pods. */
static json_t *hosts_concerned(json_t *pods)
{
    json_t *hosts = json_object();
    for (size_t i = 0; i < json_array_size(pods); i++)
        json_object_set_new(hosts, kube_text(json_array_get(pods, i), "host"), json_true());
    json_object_del(hosts, "");
    return hosts;
}

[[nodiscard]]
static int check_pod(json_t *resource, json_t *pod, struct error *error)
{
    json_t *reported = reported_pod(resource, pod);
    const char *state = kube_text(reported, "state"), *name = kube_text(pod, "name");
    if (strcmp(state, "failed") == 0)
        return error_set(error, -EIO, "host %s cannot adopt pod %s: %s", kube_text(pod, "host"),
                         name, kube_text(reported, "problem"));
    if (json_is_true(kube_at(pod, "running")) && strcmp(state, "adopted") != 0)
        return error_set(error, -EINPROGRESS, "host %s has not adopted pod %s yet",
                         kube_text(pod, "host"), name);
    return 0;
}

int kube_check_reports(json_t *resource, json_t *pods, int64_t generation, struct error *error)
{
    json_t *hosts = hosts_concerned(pods), *unused;
    struct text silent = {0};
    const char *host;
    size_t count = 0;
    int code = 0;
    json_object_foreach(hosts, host, unused)
    {
        json_t *report = report_of(resource, host);
        if (!is_current(resource, report, generation))
            text_append(&silent, "%s%s", count++ ? ", " : "", host);
        else if (json_is_true(kube_at(report, "expired")))
            code = error_set(error, -EIO, "host %s reports that the Ruleset has expired", host);
        else if (kube_text(report, "problem")[0])
            code =
                error_set(error, -EIO, "host %s reports: %s", host, kube_text(report, "problem"));
    }
    if (!code && count)
        code =
            error_set(error, -EINPROGRESS, "%s %.200s %s not reported",
                      count > 1 ? "hosts" : "host", text_get(&silent), count > 1 ? "have" : "has");
    for (size_t i = 0; !code && i < json_array_size(pods); i++)
        code = check_pod(resource, json_array_get(pods, i), error);
    text_free(&silent);
    json_decref(hosts);
    return code;
}

int kube_check_former_hosts(json_t *resource, int64_t generation, struct error *error)
{
    const char *host;
    json_t *report;
    json_object_foreach(kube_at(resource, "status.hosts"), host, report)
    {
        if (json_array_size(kube_at(report, "pods")) && !is_current(resource, report, generation))
            return error_set(error, -EINPROGRESS,
                             "host %s has not reported since its last pod left", host);
    }
    return 0;
}

/* Adds a counter, or an object of counters, to sums[key]. A sum stops at the largest integer. */
static void add_counters(json_t *sums, const char *key, json_t *value)
{
    json_t *sum = json_object_get(sums, key), *member;
    const char *name;
    json_int_t total;
    if (json_integer_value(value) > 0) {
        if (__builtin_add_overflow(json_integer_value(sum), json_integer_value(value), &total))
            total = INT64_MAX;
        json_object_set_new(sums, key, json_integer(total));
    } else if (json_is_object(value) && !sum) {
        json_object_set_new(sums, key, sum = json_object());
    }
    json_object_foreach(value, name, member) add_counters(sum, name, member);
}

static void add_all(json_t *sums, json_t *items, const char *key)
{
    for (size_t i = 0; i < json_array_size(items); i++)
        add_counters(sums, kube_text(json_array_get(items, i), key), json_array_get(items, i));
}

void kube_add_contact(json_t *contacts, const char *kind, const char *address)
{
    if (!json_object_get(contacts, kind))
        json_object_set_new(contacts, kind, json_array());
    if (!kube_lists(json_object_get(contacts, kind), address))
        json_array_append_new(json_object_get(contacts, kind), json_string(address));
}

void kube_merge_contacts(json_t *contacts, json_t *report)
{
    const char *kind;
    json_t *addresses;
    json_object_foreach(kube_at(report, "contacts"), kind, addresses)
    {
        for (size_t i = 0; i < json_array_size(addresses); i++)
            kube_add_contact(contacts, kind, json_text(json_array_get(addresses, i)));
    }
}

bool kube_has_contact(json_t *reports, const char *kind, const char *address)
{
    json_t *addresses = kube_at(kube_at(reports, "contacts"), kind);
    if (kube_at(reports, "contacts.unlisted"))
        return true;
    return address ? kube_lists(addresses, address) || kube_lists(addresses, "*")
                   : json_array_size(addresses) > 0;
}

bool kube_selects_address(json_t *reports, const char *address)
{
    json_t *nodes = kube_at(reports, "nodes");
    for (size_t i = 0; i < json_array_size(nodes); i++)
        if (kube_lists(kube_at(json_array_get(nodes, i), "addresses"), address))
            return true;
    return false;
}

static json_t *describe_node(json_t *resource, json_t *pod)
{
    json_t *reported = reported_pod(resource, pod);
    const char *refusal = kube_text(pod, "problem");
    const char *state = refusal[0] ? "failed" : reported ? kube_text(reported, "state") : "joining";
    return json_pack("{s:s, s:s, s:s, s:s, s:s, s:s, s:s, s:O?, s:O*}", "name",
                     kube_text(pod, "name"), "state", state, "problem",
                     refusal[0] ? refusal : kube_text(reported, "problem"), "bypass",
                     kube_text(reported, "bypass"), "process", kube_text(reported, "process"),
                     "host", kube_text(pod, "host"), "uid", kube_text(pod, "uid"), "addresses",
                     kube_at(pod, "addresses"), "running", kube_at(reported, "running"));
}

static json_t *describe_host(json_t *resource, const char *host)
{
    json_t *report = report_of(resource, host);
    const char *problem = kube_text(report, "problem");
    if (!problem[0] && !is_current(resource, report, kube_number(resource, "metadata.generation")))
        problem = "it has not reported the latest change or refresh";
    return json_pack("{s:s, s:I, s:s}", "name", host, "generation",
                     (json_int_t)kube_number(report, "generation"), "problem", problem);
}

/* The sums include the counters of hosts that no longer have a selected pod. */
json_t *kube_merge_reports(json_t *resource, json_t *pods)
{
    json_t *merged = json_pack("{s:i, s:[], s:[], s:[], s:{}, s:{}, s:{}}", "lapses", 0, "notes",
                               "nodes", "hosts", "links", "faults", "contacts");
    json_t *hosts = hosts_concerned(pods), *report;
    const char *host;
    json_object_foreach(kube_at(resource, "status.hosts"), host, report)
    {
        json_t *notes = kube_at(report, "notes");
        add_counters(merged, "lapses", kube_at(report, "lapses"));
        kube_merge_contacts(kube_at(merged, "contacts"), report);
        if (json_array_size(kube_at(report, "pods")) &&
            !json_is_object(kube_at(report, "contacts")))
            kube_add_contact(kube_at(merged, "contacts"), "unlisted", host);
        add_all(kube_at(merged, "links"), kube_at(report, "links"), "link");
        add_all(kube_at(merged, "faults"), kube_at(report, "faults"), "name");
        for (size_t i = 0; i < json_array_size(notes); i++)
            json_array_append_new(
                kube_at(merged, "notes"),
                json_sprintf("%s: %s", host, json_text(json_array_get(notes, i))));
    }
    json_object_foreach(hosts, host, report)
        json_array_append_new(kube_at(merged, "hosts"), describe_host(resource, host));
    for (size_t i = 0; i < json_array_size(pods); i++)
        json_array_append_new(kube_at(merged, "nodes"),
                              kube_add_pod_status(describe_node(resource, json_array_get(pods, i)),
                                                  kube_at(json_array_get(pods, i), "pod")));
    json_decref(hosts);
    return merged;
}
