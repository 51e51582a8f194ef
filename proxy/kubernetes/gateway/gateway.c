/* Runs the gateway's thread, follows the resource, and writes to it. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/param.h>
#include <unistd.h>

#include "proxy/base/date.h"
#include "proxy/base/kernel.h"
#include "proxy/base/monotonic.h"
#include "proxy/io/socket.h"
#include "proxy/kubernetes/gateway/internal.h"
#include "proxy/kubernetes/pod_status.h"

#define INSTALL "kubectl apply -f examples/kubernetes/sever.yaml"

struct gateway_job {
    json_t *patch; /* NULL ends the thread. */
    struct error result;
};

static json_t *annotate(const char *key, struct text *value)
{
    json_t *patch = json_pack("{s:{s:{s:s}}}", "metadata", "annotations", key, text_get(value));
    text_free(value);
    return patch;
}

static json_t *lease_patch(const struct gateway *gateway)
{
    struct text date = {0};
    uint64_t ends_ns = (uint64_t)kube_now_ns(gateway->client) + gateway->options.lease_ns;
    date_format((int64_t)(ends_ns / NS_PER_S + 1), &date);
    return annotate(KUBE_EXPIRES, &date);
}

void gateway_wait(struct gateway *gateway, int fd, uint64_t deadline_ns)
{
    if (gateway->options.lease_ns && gateway->resource) {
        if (monotonic_now_ns() >= gateway->renew_ns) {
            json_t *patch = lease_patch(gateway);
            struct kube_call *overdue = gateway->renewal;
            gateway->renewal =
                kube_call_start(gateway->client, "PATCH", text_get(&gateway->path), patch);
            gateway->renew_ns = monotonic_now_ns() + gateway->options.lease_ns / 3;
            kube_call_free(overdue);
            json_decref(patch);
        }
        deadline_ns = MIN(deadline_ns, gateway->renew_ns);
    }
    kube_client_wait(gateway->client, &fd, fd >= 0, deadline_ns);
}

/* Converts an expiry to this machine's monotonic clock, on which the API counts down. */
static void set_end(struct ruleset_span *span, int64_t set_at_ns, int64_t now_ns)
{
    if (span->for_ns)
        span->ends_ns = monotonic_now_ns() + (uint64_t)set_at_ns + span->for_ns - (uint64_t)now_ns;
}

void gateway_show(struct gateway *gateway, struct ruleset *ruleset)
{
    int64_t now_ns = kube_now_ns(gateway->client);
    for (size_t i = 0; i < ruleset->partition_count; i++)
        set_end(&ruleset->partitions[i].span, ruleset->partitions[i].set_at_ns, now_ns);
    for (size_t i = 0; i < ruleset->fault_count; i++)
        set_end(&ruleset->faults[i].span, ruleset->faults[i].set_at_ns, now_ns);
    ruleset_free(&gateway->spec.ruleset);
    gateway->spec.ruleset = *ruleset;
    *ruleset = (struct ruleset){0};
}

static void note_write(struct gateway *gateway, json_t *stored)
{
    int64_t generation = kube_number(stored, "metadata.generation");
    gateway->disturbed |= gateway->written && generation > gateway->written + 1;
    gateway->written = generation;
    if (generation != kube_number(gateway->resource, "metadata.generation"))
        gateway->modified = true;
}

/* Takes over the reference to the note. */
static void add_lapse(struct gateway *gateway, json_t *note)
{
    if (kube_number(gateway->reports, "lapses") == 0)
        json_object_set_new(gateway->reports, "lapses", json_integer(1));
    json_array_append_new(kube_at(gateway->reports, "notes"), note);
}

/* Reports a fail-open interval if another client changes or deletes the Ruleset during this
 * gateway's lease. The hosts cannot detect that, because they do not know who wrote a change. */
static void check_writers(struct gateway *gateway)
{
    gateway->disturbed |= gateway->written &&
                          kube_number(gateway->resource, "metadata.generation") > gateway->written;
    bool is_deleted = gateway->written && !gateway->resource;
    if (gateway->options.lease_ns && (gateway->disturbed || is_deleted))
        add_lapse(gateway, json_sprintf("another client has %s the Ruleset",
                                        is_deleted ? "deleted" : "changed"));
}

bool gateway_update(struct gateway *gateway)
{
    json_t *objects = kube_watch_objects(gateway->watch), *pods = NULL;
    json_t *resource = json_object_iter_value(json_object_iter(objects));
    struct error problem = {0};
    if (resource && kube_selection_pods(&gateway->selection, gateway->client, resource, &pods,
                                        &problem) == -EINPROGRESS)
        return false;
    struct kube_spec spec = {.changes_at_ns = INT64_MAX};
    kube_assign_zones(resource, pods);
    if (pods)
        (void)kube_spec_read(resource, pods, kube_now_ns(gateway->client), &spec, &problem);
    gateway_show(gateway, &spec.ruleset);
    spec.ruleset = gateway->spec.ruleset;
    gateway->spec = spec;
    json_incref(resource);
    json_decref(gateway->resource);
    json_decref(gateway->pods);
    json_decref(gateway->reports);
    gateway->resource = resource;
    gateway->pods = pods;
    gateway->reports = kube_merge_reports(resource, pods);
    gateway->has_had_rules |= json_array_size(kube_at(resource, "spec.partitions")) ||
                              json_array_size(kube_at(resource, "spec.faults"));
    if (!gateway->has_had_rules) /* No host can have contacts then, however old it is. */
        json_object_del(kube_at(gateway->reports, "contacts"), "unlisted");
    gateway->problem = problem;
    check_writers(gateway);
    if (gateway->options.trusts_groups)
        gateway_watch_endpoints(gateway);
    if (gateway->uncovered)
        add_lapse(gateway, json_incref(gateway->uncovered));
    return true;
}

static bool is_at_least(json_t *resource, json_t *stored)
{
    return json_equal(kube_at(resource, "metadata.uid"), kube_at(stored, "metadata.uid")) &&
           kube_number(resource, "metadata.generation") >=
               kube_number(stored, "metadata.generation");
}

[[nodiscard]]
static int check_hosts(const struct gateway *gateway, json_t *stored, json_t *pods,
                       struct error *error)
{
    int64_t generation = kube_number(stored, "metadata.generation");
    int code = kube_check_reports(gateway->resource, pods ?: gateway->pods, generation, error);
    if (code == 0 && gateway->options.awaits_former_hosts)
        code = kube_check_former_hosts(gateway->resource, generation, error);
    return code;
}

/* Unless `old_refresh` is NULL, also waits until the refresh annotation differs from it. */
[[nodiscard]]
static int await(struct gateway *gateway, json_t *stored, json_t *pods, const char *old_refresh,
                 struct error *error)
{
    uint64_t deadline_ns = monotonic_now_ns() + gateway->options.timeout_ns;
    bool existed = gateway->resource != NULL;
    for (;; gateway_wait(gateway, -1, deadline_ns)) {
        struct error why = {0};
        bool seen = gateway_update(gateway) && is_at_least(gateway->resource, stored) &&
                    !(old_refresh &&
                      strcmp(old_refresh, kube_annotation(gateway->resource, KUBE_REFRESH)) == 0);
        if (existed && !gateway->resource)
            return error_set(error, -EIO, "another client has deleted the Ruleset");
        if (seen && gateway->problem.code && !pods)
            return error_set_at(error, -EIO, gateway->problem.place, "%s",
                                gateway->problem.message);
        if (seen && check_hosts(gateway, stored, pods, &why) != -EINPROGRESS)
            return why.code ? error_set(error, why.code, "%s", why.message) : 0;
        if (monotonic_now_ns() < deadline_ns)
            continue;
        const struct error *outage = kube_watch_problem(gateway->watch);
        if (outage || !seen)
            return error_set(error, -ETIMEDOUT, "the hosts' reports cannot be read: %s",
                             outage ? outage->message
                                    : "the Ruleset was deleted, or the API server is slow");
        return error_set(
            error, -ETIMEDOUT,
            "%s. Check the DaemonSet with kubectl -n sever-system get pods -o wide, or "
            "install it with " INSTALL,
            why.message);
    }
}

int gateway_await(struct gateway *gateway, json_t *stored, json_t *pods, struct error *error)
{
    return await(gateway, stored, pods, NULL, error);
}

/* The write is conditional on the generation, because host reports change the resourceVersion. */
int gateway_store(struct gateway *gateway, json_t *spec, json_t **stored, struct error *error)
{
    json_t *old = gateway->resource, *fresh = NULL, *body;
    const char *path = text_get(&gateway->path);
    if (old) {
        body =
            json_pack("[{s:s, s:s, s:O?}, {s:s, s:s, s:O?}, {s:s, s:s, s:O}]", "op", "test", "path",
                      "/metadata/uid", "value", kube_at(old, "metadata.uid"), "op", "test", "path",
                      "/metadata/generation", "value", kube_at(old, "metadata.generation"), "op",
                      "add", "path", "/spec", "value", spec);
    } else {
        json_t *lease = gateway->options.lease_ns ? lease_patch(gateway) : NULL;
        body = json_pack("{s:s, s:s, s:{s:s, s:O*}, s:O}", "apiVersion", KUBE_API_VERSION, "kind",
                         "Ruleset", "metadata", "name", gateway->options.name, "annotations",
                         kube_at(lease, "metadata.annotations"), "spec", spec);
        json_decref(lease);
    }
    int code = kube_request(gateway->client, old ? "PATCH" : "POST",
                            old ? path : text_get(&gateway->collection), body, stored, error);
    json_decref(body);
    if (!code)
        note_write(gateway, *stored);
    if ((code == -EINVAL || code == -EEXIST) &&
        kube_request(gateway->client, "GET", path, NULL, &fresh, NULL) == 0 &&
        !is_at_least(old, fresh)) {
        json_t *no_pods = json_array();
        (void)gateway_await(gateway, fresh, no_pods, NULL);
        json_decref(no_pods);
        code = error_set(error, -ESTALE, "another client has changed the Ruleset: try again");
    }
    json_decref(fresh);
    return code;
}

[[nodiscard]]
static int list_pods(struct gateway *gateway, struct error *error)
{
    uint64_t deadline_ns = monotonic_now_ns() + gateway->options.timeout_ns;
    kube_selection_list_again(&gateway->selection);
    while (kube_selection_check_listed(&gateway->selection, NULL) < 0 &&
           monotonic_now_ns() < deadline_ns)
        gateway_wait(gateway, -1, deadline_ns);
    return kube_selection_check_listed(&gateway->selection, error);
}

static void do_job(struct gateway *gateway, struct gateway_job *job)
{
    json_t *before = json_incref(gateway->resource), *stored = NULL;
    bool refresh = kube_at(job->patch, "metadata") != NULL;
    if ((before || !refresh) && kube_request(gateway->client, "PATCH", text_get(&gateway->path),
                                             job->patch, &stored, &job->result) == 0) {
        if (!refresh)
            note_write(gateway, stored);
        if (!refresh || list_pods(gateway, &job->result) == 0)
            (void)await(gateway, stored, NULL,
                        refresh ? kube_annotation(before, KUBE_REFRESH) : NULL, &job->result);
    }
    json_decref(stored);
    json_decref(before);
}

static void *serve(void *context)
{
    struct gateway *gateway = context;
    int fd; /* The API also watches wake_fd, so this is readable whenever wake_fd is. */
    api_poll_fds(gateway->api, &fd, 1);
    for (eventfd_t count;;) {
        api_run(gateway->api, monotonic_now_ns());
        gateway_wait(gateway, fd, api_deadline_ns(gateway->api, monotonic_now_ns()));
        if (eventfd_read(gateway->wake_fd, &count) != 0)
            continue;
        if (!gateway->job->patch)
            return NULL;
        do_job(gateway, gateway->job);
        sem_post(&gateway->done);
    }
}

[[nodiscard]]
static int submit(struct gateway *gateway, json_t *patch, struct error *error)
{
    struct gateway_job job = {.patch = memory_must(patch)};
    pthread_mutex_lock(&gateway->callers);
    /* cppcheck-suppress autoVariables ; it is cleared before this function returns. */
    gateway->job = &job;
    eventfd_write(gateway->wake_fd, 1);
    while (sem_wait(&gateway->done) != 0)
        continue;
    gateway->job = NULL;
    pthread_mutex_unlock(&gateway->callers);
    json_decref(patch);
    if (job.result.code && error)
        *error = job.result;
    return job.result.code;
}

int gateway_set(struct gateway *gateway, const char *key, json_t *value, struct error *error)
{
    return submit(gateway, json_pack("{s:{s:o?}}", "spec", key, value), error);
}

int gateway_refresh(struct gateway *gateway, struct error *error)
{
    struct text value = {0};
    text_append(&value, "%" PRId64, wall_now_ns());
    return submit(gateway, annotate(KUBE_REFRESH, &value), error);
}

int gateway_confirm(struct gateway *gateway, struct error *error)
{
    return gateway->modified ? 0 : gateway_refresh(gateway, error);
}

int gateway_make_directory(char directory[GATEWAY_PATH_MAX], char socket[GATEWAY_PATH_MAX],
                           struct error *error)
{
    const char *base = getenv("TMPDIR");
    base = base && base[0] == '/' && strlen(base) < 80 ? base : "/tmp";
    snprintf(directory, GATEWAY_PATH_MAX, "%s/sever-XXXXXX", base);
    if (!mkdtemp(directory))
        return error_set(error, -errno, "cannot create a directory in %s: %s; set TMPDIR", base,
                         strerror(errno));
    snprintf(socket, GATEWAY_PATH_MAX, "%s/api", directory);
    return 0;
}

int gateway_hold_socket(const char *socket, char path[GATEWAY_PATH_MAX])
{
    int fd = open(socket, O_PATH | O_CLOEXEC);
    snprintf(path, GATEWAY_PATH_MAX, "/proc/self/fd/%d", fd);
    return fd;
}

[[nodiscard]]
static int open_api(struct gateway *gateway, struct error *error)
{
    char directory[GATEWAY_PATH_MAX], socket[GATEWAY_PATH_MAX], text[ADDRESS_TEXT_MAX];
    struct address address;
    if (gateway_make_directory(directory, socket, error))
        return error->code;
    snprintf(text, sizeof(text), "unix:%s", socket);
    int listener =
        address_parse(text, &address, error) ?: socket_listen(&address, false, NULL, error);
    gateway->socket_fd = gateway_hold_socket(socket, text);
    unlink(socket);
    rmdir(directory);
    if (listener < 0)
        return listener;
    text_append(&gateway->url, "unix:%s", text);
    const struct api_backend backend = gateway_backend(gateway);
    int code = api_create(&backend, &listener, 1, &gateway->api, error);
    if (code)
        close(listener);
    else /* Only this process can reach the socket. */
        api_configure(gateway->api, &(struct api_options){.open_to_all = true});
    return code;
}

[[nodiscard]]
static int read_resource(struct gateway *gateway, struct error *error)
{
    const char *namespace = gateway->options.namespace, *name = gateway->options.name;
    struct text query = {0};
    for (int i = 0; i < 2; i++) {
        const char *word = i ? name : namespace;
        if (!word[0] || word[0] == '.' || word[strspn(word, KUBE_NAME_CHARACTERS)])
            return error_set(error, -EINVAL, "'%.100s' is not a valid name in Kubernetes", word);
    }
    text_append(&gateway->collection, KUBE_RULESETS_IN, namespace);
    text_append(&gateway->path, KUBE_RULESETS_IN "/%s", namespace, name);
    text_append(&query, KUBE_RULESETS_IN "?fieldSelector=metadata.name%%3D%s", namespace, name);
    gateway->watch = kube_watch_start(gateway->client, text_get(&query));
    text_free(&query);
    while (!kube_watch_objects(gateway->watch) || !gateway_update(gateway)) {
        const struct error *problem = kube_watch_problem(gateway->watch);
        if (problem && problem->code == -ENOENT)
            return error_set(
                error, -ENOENT,
                "the cluster has no Ruleset resource type: install Sever with " INSTALL);
        if (problem)
            return error_set(error, problem->code, "%s", problem->message);
        gateway_wait(gateway, -1, UINT64_MAX);
    }
    return 0;
}

static void destroy(struct gateway *gateway)
{
    api_destroy(gateway->api);
    kube_call_free(gateway->renewal);
    kube_selection_free(&gateway->selection);
    kube_selection_free(&gateway->endpoints);
    kube_watch_free(gateway->watch);
    kube_client_destroy(gateway->client);
    ruleset_free(&gateway->spec.ruleset);
    json_t *const values[] = {gateway->resource,  gateway->pods,     gateway->reports,
                              gateway->status,    gateway->isolated, gateway->announced,
                              gateway->uncovered, gateway->strays,   gateway->service_warnings,
                              gateway->shutdowns};
    for (size_t i = 0; i < sizeof(values) / sizeof(values[0]); i++)
        json_decref(values[i]);
    text_free(&gateway->collection);
    text_free(&gateway->path);
    text_free(&gateway->url);
    kernel_close(&gateway->wake_fd);
    kernel_close(&gateway->socket_fd);
    free(gateway);
}

/* A deleted pod has its final status for too short a time to poll for it. */
static void note_shutdown(void *context, json_t *pod, bool is_gone)
{
    struct gateway *gateway = context;
    const char *uid = kube_text(pod, "metadata.uid");
    json_t *crash = kube_find_shutdown_crash(pod);
    if (crash)
        json_object_set_new(gateway->shutdowns, uid, crash);
    else if ((is_gone || kube_has_pod_ended(pod)) && !json_object_get(gateway->shutdowns, uid))
        json_object_set_new(gateway->shutdowns, uid, json_object());
}

int gateway_start(const struct gateway_options *options, struct gateway **gateway,
                  struct error *error)
{
    struct gateway *made = memory_allocate(sizeof(*made));
    sigset_t all, before;
    *made = (struct gateway){.options = *options,
                             .callers = PTHREAD_MUTEX_INITIALIZER,
                             .wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK),
                             .socket_fd = -1};
    made->options.timeout_ns = options->timeout_ns ?: 5 * NS_PER_S;
    sem_init(&made->done, 0, 0);
    int code = kube_client_create(options->socket, &made->client, error);
    if (!code && options->records_shutdowns) {
        made->shutdowns = json_object();
        kube_client_observe(made->client, note_shutdown, made);
    }
    code = code ?: read_resource(made, error) ?: open_api(made, error);
    sigfillset(&all); /* Signals are for the program's own threads. */
    pthread_sigmask(SIG_SETMASK, &all, &before);
    if (!code && pthread_create(&made->thread, NULL, serve, made) != 0)
        code = error_set(error, -EAGAIN, "cannot start a thread for the Kubernetes gateway");
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (code)
        destroy(made);
    else
        *gateway = made;
    return code;
}

const char *gateway_url(const struct gateway *gateway)
{
    return text_get(&gateway->url);
}

void gateway_stop(struct gateway *gateway)
{
    static struct gateway_job stop;
    if (!gateway)
        return;
    gateway->job = &stop;
    eventfd_write(gateway->wake_fd, 1);
    pthread_join(gateway->thread, NULL);
    destroy(gateway);
}
