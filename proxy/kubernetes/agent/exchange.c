/* The hosts learn each other's zones from their reports, and report a problem if a group needs one
 * that is still unknown after 4 s.
 *
 * If the collector stops or hangs, a host whose report is waiting takes over after 1.5 to 5 s. A
 * host that loses its last selected pod reports once more, and a run waits for that report.
 * Counters are reported once a second, and on every change or refresh. If more than five hosts have
 * selected pods, each adds 0.2 s to that interval. */
#include "proxy/kubernetes/agent/exchange.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "proxy/base/log.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/random.h"

#define HOST_REPORTS_IN "/apis/" KUBE_API_VERSION "/namespaces/%s/hostreports"

enum { DIRECT_HOSTS_MAX = 5 };

/* A HostReport has the label sever.internal/ROLE, whose value is the UID of its Ruleset. */
static const char *const roles[EXCHANGE_TARGETS] = {"addresses", "report", "status"};

static json_t *objects_of(const struct kube_watch *watch)
{
    return watch ? kube_watch_objects(watch) : NULL;
}

json_t *exchange_resource(struct exchange *exchange, json_t *resource)
{
    json_t *full =
        json_object_iter_value(json_object_iter(objects_of(exchange->watches[EXCHANGE_STATUS])));
    if (json_equal(kube_at(full, "metadata.uid"), kube_at(resource, "metadata.uid")))
        plan_replace(&exchange->hosts, json_incref(kube_at(full, "status.hosts")));
    json_t *hosts = json_copy(exchange->hosts) ?: json_object(), *object;
    const char *key;
    json_object_foreach(objects_of(exchange->watches[EXCHANGE_ADDRESSES]), key, object)
    {
        const char *host = kube_text(object, "host");
        json_t *report = json_copy(json_object_get(hosts, host)) ?: json_object();
        json_object_update(report, kube_at(object, "report"));
        json_object_set_new(hosts, host, report);
    }
    json_t *status = json_copy(kube_at(resource, "status")) ?: json_object();
    json_t *result = json_copy(resource);
    json_object_set_new(status, "hosts", hosts);
    json_object_set_new(result, "status", status);
    return result;
}

const struct error *exchange_problem(const struct exchange *exchange)
{
    const struct kube_watch *watch =
        exchange->watches[EXCHANGE_ADDRESSES] ?: exchange->watches[EXCHANGE_STATUS];
    return watch ? kube_watch_problem(watch) : NULL;
}

static void set_watch(struct exchange *exchange, enum exchange_target target, json_t *resource,
                      bool wanted)
{
    struct kube_watch **watch = &exchange->watches[target];
    const char *namespace = kube_text(resource, "metadata.namespace");
    char path[PATH_MAX];
    if (wanted == (*watch != NULL))
        return;
    if (target == EXCHANGE_STATUS)
        snprintf(path, sizeof(path), KUBE_RULESETS_IN "?fieldSelector=metadata.name%%3D%s",
                 namespace, kube_text(resource, "metadata.name"));
    else
        snprintf(path, sizeof(path), HOST_REPORTS_IN "?labelSelector=sever.internal/%s%%3D%s",
                 namespace, roles[target], kube_text(resource, "metadata.uid"));
    kube_watch_free(*watch);
    *watch = wanted ? kube_watch_start(exchange->client, path) : NULL;
}

static bool awaits_confirmation(const struct plan *plan)
{
    for (size_t i = 0; i < plan->pod_count; i++)
        if (plan_pod_is_new(&plan->pods[i]) && plan->pods[i].affected && plan->pods[i].network)
            return true;
    return false;
}

/* Returns the part of a report from which the other hosts learn the pods' addresses and zone. */
static json_t *addresses_of(json_t *report)
{
    json_t *pods = json_array(), *pod;
    size_t i;
    json_array_foreach(kube_at(report, "pods"), i, pod)
    {
        json_t *part =
            json_pack("{s:s, s:s, s:s, s:[]}", "name", "", "uid", "", "state", "", "addresses");
        json_object_update_existing(part, pod);
        json_array_append_new(pods, part);
    }
    return json_pack("{s:o, s:O*}", "pods", pods, "zone", kube_at(report, "zone"));
}

static void take_report(struct exchange *exchange, struct plan *plan)
{
    json_t *report = plan_report(plan);
    const char *warning = kube_text(report, "warning");
    if (warning[0] && strcmp(warning, kube_text(plan->reported, "warning")) != 0)
        log_warn("Ruleset %s/%s: %s", kube_text(plan->resource, "metadata.namespace"),
                 kube_text(plan->resource, "metadata.name"), warning);
    if (!report)
        return;
    plan_replace(&plan->reported, report);
    plan_replace(&exchange->copies[EXCHANGE_REPORT].wanted, json_incref(report));
    plan_replace(&exchange->copies[EXCHANGE_STATUS].wanted, json_incref(report));
    if (plan->pod_count || exchange->copies[EXCHANGE_ADDRESSES].wanted)
        plan_replace(&exchange->copies[EXCHANGE_ADDRESSES].wanted, addresses_of(report));
}

/* Takes over the reference to the patch. */
static struct kube_call *patch_status(struct exchange *exchange, json_t *resource, json_t *patch)
{
    char path[PATH_MAX];
    snprintf(path, sizeof(path), KUBE_RULESETS_IN "/%s/status",
             kube_text(resource, "metadata.namespace"), kube_text(resource, "metadata.name"));
    struct kube_call *call = kube_call_start(exchange->client, "PATCH", path, patch);
    json_decref(patch);
    return call;
}

/* The UID keeps a late report out of a new Ruleset of the same name. A host's name is hashed,
 * because it can be as long as any object's name. */
static struct kube_call *start_write(struct exchange *exchange, const struct plan *plan)
{
    const struct exchange_copy *copy = &exchange->copies[exchange->target];
    const char *uid = kube_text(plan->resource, "metadata.uid"), *role = roles[exchange->target];
    char name[NAME_MAX], path[PATH_MAX];
    if (exchange->target == EXCHANGE_STATUS)
        return patch_status(exchange, plan->resource,
                            json_pack("{s:{s:s}, s:{s:{s:O}}}", "metadata", "uid", uid, "status",
                                      "hosts", plan->host, copy->sent));
    snprintf(name, sizeof(name), "%s-%016" PRIx64, role,
             random_key_fold_text(random_key_fold_text(0, uid), plan->host));
    snprintf(path, sizeof(path), HOST_REPORTS_IN "%s%s",
             kube_text(plan->resource, "metadata.namespace"), copy->missing ? "" : "/",
             copy->missing ? "" : name);
    json_t *body = json_pack("{s:s, s:O}", "host", plan->host, "report", copy->sent);
    if (copy->missing) {
        json_t *owner =
            json_pack("{s:s, s:s, s:s, s:s}", "apiVersion", KUBE_API_VERSION, "kind", "Ruleset",
                      "name", kube_text(plan->resource, "metadata.name"), "uid", uid);
        json_object_update_new(body, json_pack("{s:s, s:s, s:{s:s, s:{s+:s}, s:[o]}}", "apiVersion",
                                               KUBE_API_VERSION, "kind", "HostReport", "metadata",
                                               "name", name, "labels", "sever.internal/", role, uid,
                                               "ownerReferences", owner));
    }
    struct kube_call *call =
        kube_call_start(exchange->client, copy->missing ? "POST" : "PATCH", path, body);
    json_decref(body);
    return call;
}

static void finish_write(struct exchange *exchange, json_t *resource, uint64_t now_ns)
{
    struct exchange_copy *copy = &exchange->copies[exchange->target];
    struct error error;
    json_t *stored = NULL;
    int code = kube_call_result(exchange->call,
                                exchange->target == EXCHANGE_REPORT ? &stored : NULL, &error);
    if (code == -EINPROGRESS)
        return;
    kube_call_free(exchange->call);
    exchange->call = NULL;
    if (stored)
        exchange->collector.published = collector_version(stored);
    json_decref(stored);
    if (code)
        plan_replace(&copy->sent, NULL);
    copy->missing = code == -ENOENT && !copy->missing && exchange->target != EXCHANGE_STATUS;
    if (copy->missing)
        return;
    if (code && code != -ENOENT && !copy->code)
        log_warn("cannot write the %s for Ruleset %s/%s: %s", roles[exchange->target],
                 kube_text(resource, "metadata.namespace"), kube_text(resource, "metadata.name"),
                 error.message);
    copy->code = code;
    copy->retry_ns = code ? now_ns + NS_PER_S : 0;
}

/* A host also writes the status of a large Ruleset if its HostReport is refused, as by a quota, and
 * when it stops, because the collector may be stopping too. */
static void write_next(struct exchange *exchange, const struct plan *plan, uint64_t now_ns)
{
    int code = exchange->copies[EXCHANGE_REPORT].code;
    bool refused = code == -EACCES || code == -ENOENT || code == -EINVAL;
    bool direct = !exchange->large || refused || plan->ended;
    for (enum exchange_target target = 0; !exchange->call && target < EXCHANGE_TARGETS; target++) {
        struct exchange_copy *copy = &exchange->copies[target];
        if (!(target == EXCHANGE_STATUS ? direct : exchange->large) || !copy->wanted ||
            now_ns < copy->retry_ns || json_equal(copy->wanted, copy->sent))
            continue;
        plan_replace(&copy->sent, json_incref(copy->wanted));
        exchange->target = target;
        exchange->call = start_write(exchange, plan);
    }
}

static void collect(struct exchange *exchange, const struct plan *plan, uint64_t now_ns)
{
    struct error error;
    int code = exchange->batch ? kube_call_result(exchange->batch, NULL, &error) : 0;
    if (code == -EINPROGRESS)
        return;
    kube_call_free(exchange->batch);
    exchange->batch = NULL;
    if (code && code != -EEXIST) { /* After a conflict, the watch delivers a newer version. */
        if (code != -ENOENT && now_ns > exchange->batch_retry_ns + 60 * NS_PER_S)
            log_warn("cannot write the status of Ruleset %s/%s: %s",
                     kube_text(plan->resource, "metadata.namespace"),
                     kube_text(plan->resource, "metadata.name"), error.message);
        exchange->replaced_version = 0;
        exchange->batch_retry_ns = now_ns + NS_PER_S;
    }
    uint64_t version = collector_version(plan->resource);
    if (version == exchange->replaced_version || now_ns < exchange->batch_retry_ns)
        return;
    json_t *patch = collector_patch(&exchange->collector, plan,
                                    objects_of(exchange->watches[EXCHANGE_REPORT]), now_ns);
    if (patch) {
        exchange->batch = patch_status(exchange, plan->resource, patch);
        exchange->replaced_version = version;
    }
}

/* Every host of the cluster reports an invalid Ruleset that has no pods. They start at different
 * times and watch the status meanwhile, so that most of them find it to be large. */
static bool delays_first_report(struct exchange *exchange, const struct plan *plan, uint64_t now_ns)
{
    if (!plan->concerned || plan->pod_count || plan->reported || exchange->large)
        return false;
    exchange->first_report_ns = exchange->first_report_ns ?: now_ns + collector_jitter_ns(plan);
    return now_ns < exchange->first_report_ns;
}

void exchange_run(struct exchange *exchange, struct plan *plan, uint64_t now_ns)
{
    json_t *resource = plan->resource;
    struct collector *collector = &exchange->collector;
    bool active = !plan->ended;
    exchange->large = exchange->large || kube_at(resource, "status.collector") ||
                      json_object_size(plan->peers) + (plan->pod_count > 0) > DIRECT_HOSTS_MAX ||
                      json_object_size(exchange->hosts) > DIRECT_HOSTS_MAX;
    bool delayed = active && delays_first_report(exchange, plan, now_ns);
    if (exchange->call)
        finish_write(exchange, resource, now_ns);
    if (!exchange->call && !delayed) {
        take_report(exchange, plan);
        write_next(exchange, plan, now_ns);
    }
    set_watch(exchange, EXCHANGE_ADDRESSES, resource, active && exchange->large && plan->pod_count);
    /* A new pod must not see its confirmations before this host knows the others' addresses. */
    bool needs_status = exchange->large ? objects_of(exchange->watches[EXCHANGE_ADDRESSES]) &&
                                              awaits_confirmation(plan)
                                        : plan->pod_count || delayed;
    set_watch(exchange, EXCHANGE_STATUS, resource, active && needs_status);
    set_watch(exchange, EXCHANGE_REPORT, resource,
              active && collector_is_active(collector, plan, now_ns));
    if (active)
        collect(exchange, plan, now_ns);
    const uint64_t deadlines_ns[] = {exchange->first_report_ns, collector->takeover_ns,
                                     collector->batch_ns, collector->warning_ns};
    exchange->due_ns = now_ns + NS_PER_S;
    for (size_t i = 0; i < sizeof(deadlines_ns) / sizeof(deadlines_ns[0]); i++)
        if (deadlines_ns[i] > now_ns && deadlines_ns[i] < exchange->due_ns)
            exchange->due_ns = deadlines_ns[i];
}

void exchange_skip_backoff(struct exchange *exchange)
{
    for (enum exchange_target target = 0; target < EXCHANGE_TARGETS; target++)
        exchange->copies[target].retry_ns = 0;
}

void exchange_free(struct exchange *exchange)
{
    for (enum exchange_target target = 0; target < EXCHANGE_TARGETS; target++) {
        kube_watch_free(exchange->watches[target]);
        json_decref(exchange->copies[target].wanted);
        json_decref(exchange->copies[target].sent);
    }
    kube_call_free(exchange->call);
    kube_call_free(exchange->batch);
    json_decref(exchange->hosts);
}
