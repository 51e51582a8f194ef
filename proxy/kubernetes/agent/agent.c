#include "proxy/kubernetes/agent/agent.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/param.h>
#include <sys/signalfd.h>
#include <time.h>
#include <unistd.h>

#include "proxy/base/array.h"
#include "proxy/base/kernel.h"
#include "proxy/base/log.h"
#include "proxy/base/monotonic.h"
#include "proxy/kubernetes/agent/child.h"
#include "proxy/kubernetes/agent/exchange.h"
#include "proxy/kubernetes/agent/zone.h"

enum { RULESETS_PER_NAMESPACE = 16, WATCHDOG_S = 30 };

struct session {
    json_t *resource, *input;
    bool deleted;
    struct kube_selection selection;
    struct plan plan;
    struct child child;
    struct exchange exchange;
    struct zone_lookup zone;
};

struct agent {
    const char *host;
    struct child_setting setting;
    struct kube_client *client;
    struct kube_watch *rulesets; /* This watches the brief version of all Rulesets. */
    struct kube_watch *full;     /* This watches their full version, but only at the start. */
    struct processes *processes;
    struct session **sessions; /* The oldest Ruleset comes first. */
    size_t count;
    uint64_t changes, stop_ns;
    bool listed, outdated;
};

static int compare_at(const struct session *a, const struct session *b, const char *path)
{
    return strcmp(kube_text(a->resource, path), kube_text(b->resource, path));
}

static int compare_ages(const void *a, const void *b)
{
    const struct session *const *one = a, *const *other = b;
    return compare_at(*one, *other, "metadata.creationTimestamp")
               ?: compare_at(*one, *other, "metadata.name");
}

/* The full Rulesets are needed at the start, for the reports of an earlier process. Returns NULL
 * until they are listed. */
static json_t *follow_rulesets(const struct agent *agent)
{
    return agent->full && !kube_watch_objects(agent->full) ? NULL
                                                           : kube_watch_objects(agent->rulesets);
}

static json_t *earlier_reports(const struct agent *agent, const char *uid)
{
    json_t *resources = agent->full ? kube_watch_objects(agent->full) : NULL, *resource;
    const char *key;
    json_object_foreach(resources, key, resource)
    {
        if (strcmp(kube_text(resource, "metadata.uid"), uid) == 0)
            return json_incref(kube_at(resource, "status.hosts"));
    }
    return NULL;
}

/* Sessions are identified by UID, so a Ruleset that is created again starts afresh. */
static void match_sessions(struct agent *agent, json_t *resources)
{
    json_t *unmatched = json_object(), *resource;
    const char *key;
    json_object_foreach(resources, key, resource)
        json_object_set(unmatched, kube_text(resource, "metadata.uid"), resource);
    for (size_t i = 0; i < agent->count; i++) {
        struct session *session = agent->sessions[i];
        resource = json_object_get(unmatched, kube_text(session->resource, "metadata.uid"));
        session->deleted |= !resource;
        if (session->deleted) {
            plan_end(&session->plan);
            continue;
        }
        plan_replace(&session->resource, json_incref(resource));
        json_object_del(unmatched, kube_text(resource, "metadata.uid"));
    }
    json_object_foreach(unmatched, key, resource)
    {
        struct session *session = memory_allocate(sizeof(*session));
        *session = (struct session){
            .resource = json_incref(resource),
            .plan = {.host = agent->host, .inherited = !agent->listed},
            .child.setting = &agent->setting,
            .exchange = {.client = agent->client, .hosts = earlier_reports(agent, key)}};
        ARRAY_APPEND(agent->sessions, agent->count, session);
    }
    if (agent->count)
        qsort(agent->sessions, agent->count, sizeof(agent->sessions[0]), compare_ages);
    agent->listed = true;
    json_decref(unmatched);
}

/* Adds the pods of the namespace's older Rulesets. Returns -EINPROGRESS until they are known. */
[[nodiscard]]
static int find_owners(const struct agent *agent, size_t index, json_t *owners, struct error *error)
{
    const struct session *session = agent->sessions[index];
    int code = 0;
    for (size_t i = 0, older = 0; i < index; i++) {
        const struct session *other = agent->sessions[i];
        if (other->deleted || compare_at(other, session, "metadata.namespace") != 0)
            continue;
        if (++older == RULESETS_PER_NAMESPACE)
            return error_set(error, -E2BIG, "a namespace can have at most %d Rulesets: delete one",
                             RULESETS_PER_NAMESPACE);
        code = other->plan.listed || session->plan.listed ? code : -EINPROGRESS;
        for (size_t k = 0; k < other->plan.pod_count; k++)
            if (other->plan.pods[k].selected)
                json_object_set(owners, other->plan.pods[k].uid,
                                kube_at(other->resource, "metadata.name"));
    }
    return code;
}

/* Unchanged input is not read again, so that a large Ruleset does not delay changes to others. */
static void read_session(struct agent *agent, size_t index)
{
    struct session *session = agent->sessions[index];
    struct kube_watch **watches = session->selection.watches;
    struct error error = {0};
    char invalid[PLAN_TEXT_MAX] = "";
    json_t *pods = NULL, *owners = json_object();
    int code = find_owners(agent, index, owners, &error)
                   ?: kube_selection_pods(&session->selection, agent->client, session->resource,
                                          &pods, &error);
    if (code == -EINVAL && !error.place[0]) /* The API server has refused a selector. */
        error_prefix_place(&error, "spec.pods");
    if (code && code != -EINPROGRESS)
        error_text(&error, invalid, sizeof(invalid));
    const struct error *outdated =
        kube_watch_problem(agent->rulesets) ?: exchange_problem(&session->exchange);
    for (size_t i = 0; !outdated && pods && i < KUBE_SELECTORS_MAX && watches[i]; i++)
        outdated = kube_watch_problem(watches[i]);
    json_t *resource = exchange_resource(&session->exchange, session->resource);
    kube_assign_zones(resource, pods);
    const struct plan_input input = {resource, pods,
                                     invalid,  outdated ? outdated->message : "",
                                     owners,   kube_now_ns(agent->client)};
    json_t *summary = json_pack("[o, o?, o, i, i]", input.resource, pods, owners, code,
                                outdated ? outdated->code : 0);
    if (!json_equal(summary, session->input) || session->plan.changes_at_ns <= input.now_ns)
        plan_read(&session->plan, &input);
    plan_replace(&session->input, summary);
}

static void read_sessions(struct agent *agent)
{
    json_t *resources = follow_rulesets(agent);
    const struct error *problem = kube_watch_problem(agent->rulesets);
    if (problem && !agent->outdated)
        log_warn("cannot watch Rulesets; the active rules stay until they expire: %s",
                 problem->message);
    if (!problem && agent->outdated)
        log_info("watching Rulesets again");
    agent->outdated = problem;
    agent->changes = kube_client_changes(agent->client);
    if (resources)
        match_sessions(agent, resources);
    if (agent->listed) {
        kube_watch_free(agent->full);
        agent->full = NULL;
    }
    for (size_t i = 0; i < agent->count; i++)
        if (!agent->sessions[i]->deleted)
            read_session(agent, i);
}

static void follow_pods(struct agent *agent, struct plan *plan)
{
    for (size_t i = 0; i < plan->pod_count; i++) {
        struct plan_pod *pod = &plan->pods[i];
        if (pod->selected)
            pod->view = processes_follow(agent->processes, pod->uid, pod->hold, pod->urgent);
    }
}

/* Returns false when the session is over and has been freed. */
static bool run_session(struct agent *agent, struct session *session, uint64_t now_ns)
{
    struct plan *plan = &session->plan;
    zone_look_up(&session->zone, agent->client, plan, now_ns);
    plan_decide(plan, now_ns);
    child_drive(&session->child, plan, now_ns);
    if (!session->deleted)
        exchange_run(&session->exchange, plan, now_ns);
    follow_pods(agent, plan);
    if (!plan->ended || plan->child != PLAN_CHILD_NONE ||
        (session->exchange.call && !session->deleted && now_ns < agent->stop_ns))
        return true;
    kube_call_free(session->zone.call);
    exchange_free(&session->exchange);
    kube_selection_free(&session->selection);
    plan_free(plan);
    json_decref(session->resource);
    json_decref(session->input);
    free(session);
    return false;
}

/* Returns the time at which the next turn is due. */
static uint64_t take_turn(struct agent *agent, uint64_t now_ns)
{
    bool stale = agent->changes != kube_client_changes(agent->client);
    int64_t wait_ns = agent->stop_ns ? 100 * NS_PER_MS : NS_PER_S;
    size_t kept = 0;
    for (size_t i = 0; i < agent->count; i++) {
        struct plan *plan = &agent->sessions[i]->plan;
        child_collect(&agent->sessions[i]->child, plan, now_ns);
        follow_pods(agent, plan);
        stale |= !plan->ended && plan->changes_at_ns <= kube_now_ns(agent->client);
        if (agent->stop_ns && !plan->ended) {
            plan_end(plan);
            exchange_skip_backoff(&agent->sessions[i]->exchange);
        }
    }
    if (stale && !agent->stop_ns)
        read_sessions(agent);
    for (size_t i = 0; i < agent->count; i++) {
        if (!run_session(agent, agent->sessions[i], now_ns))
            continue;
        const struct plan *plan = &(agent->sessions[kept++] = agent->sessions[i])->plan;
        if (plan->pod_count)
            wait_ns = MIN(wait_ns, (int64_t)(100 * NS_PER_MS));
        if (plan->ended)
            continue;
        wait_ns = MIN(wait_ns, plan->changes_at_ns - kube_now_ns(agent->client));
        wait_ns = MIN(wait_ns, (int64_t)(agent->sessions[i]->exchange.due_ns - now_ns));
    }
    agent->count = kept;
    processes_sweep(agent->processes);
    return now_ns + (uint64_t)MAX(wait_ns, 0);
}

/* If this thread hangs or is stopped, the watchdog ends the process, and with it all faults. */
static void serve(struct agent *agent, int signals, timer_t watchdog)
{
    const int fds[] = {signals, agent->setting.wake};
    log_info("watching Rulesets for the pods of %s", agent->host);
    for (uint64_t due_ns = 0; !agent->stop_ns || agent->count;) {
        struct signalfd_siginfo arrived;
        timer_settime(watchdog, 0, &(struct itimerspec){.it_value.tv_sec = WATCHDOG_S}, NULL);
        kube_client_wait(agent->client, fds, 2, due_ns);
        eventfd_read(agent->setting.wake, &(eventfd_t){0});
        while (read(signals, &arrived, sizeof(arrived)) > 0)
            if (arrived.ssi_signo != SIGCHLD && !agent->stop_ns)
                agent->stop_ns = monotonic_now_ns() + 2 * NS_PER_S;
        due_ns = take_turn(agent, monotonic_now_ns());
    }
}

int agent_run(const char *host, const char *directory, const char *adopt_by, struct error *error)
{
    char path[PATH_MAX];
    const char *proc = getenv("SEVER_HOST_PROC") ?: "/proc";
    struct agent agent = {.host = host, .setting = {directory, adopt_by, -1, -1}};
    /* No other signal ends a process that SIGSTOP has stopped. */
    struct sigevent overdue = {.sigev_notify = SIGEV_SIGNAL, .sigev_signo = SIGKILL};
    timer_t watchdog = NULL;
    sigset_t set;
    pthread_sigmask(SIG_BLOCK, NULL, &set);
    sigaddset(&set, SIGCHLD);
    pthread_sigmask(SIG_BLOCK, &set, NULL);
    snprintf(path, sizeof(path), "%s/1/ns/net", proc);
    int signals = -1, code = kube_client_create(NULL, &agent.client, error);
    if (!code && getpid() == 1)
        code = error_set(error, -EINVAL, "the host's processes are not visible: set hostPID");
    if (!code && (agent.setting.host_network = open(path, O_RDONLY | O_CLOEXEC)) < 0)
        code = error_set_at(error, -errno, path,
                            "%s: severd needs the capability SYS_PTRACE, and "
                            "no AppArmor profile",
                            strerror(errno));
    if (!code && ((signals = signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK)) < 0 ||
                  (agent.setting.wake = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) < 0 ||
                  timer_create(CLOCK_MONOTONIC, &overdue, &watchdog) < 0))
        code = error_set(error, -errno, "cannot wait for events: %s", strerror(errno));
    if (!code) {
        agent.processes = processes_create(proc, agent.setting.wake);
        agent.full = kube_watch_start(agent.client, KUBE_ALL_RULESETS);
        agent.rulesets =
            kube_watch_start(agent.client, "/apis/" EXCHANGE_BRIEF_VERSION "/rulesets");
        serve(&agent, signals, watchdog);
        kube_watch_free(agent.rulesets);
        kube_watch_free(agent.full);
        processes_destroy(agent.processes);
        timer_delete(watchdog);
    }
    free(agent.sessions);
    kube_client_destroy(agent.client);
    kernel_close(&signals);
    kernel_close(&agent.setting.wake);
    kernel_close(&agent.setting.host_network);
    return code;
}
