/* Keeps copies of collections up to date, as "Kubernetes API Concepts" describes.
 *
 * A watch lists its collection page by page, and then follows the events from the list's
 * resourceVersion. When the stream ends or breaks, it resumes from the last event or bookmark. When
 * the server refuses that, it lists again, and keeps the old copy until the new one is complete. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "proxy/base/monotonic.h"
#include "proxy/kubernetes/internal.h"
#include "proxy/kubernetes/resource.h"
#include "proxy/wire/client.h"

#define BACKOFF_FIRST_NS (100 * NS_PER_MS)

enum { BACKOFF_DOUBLINGS = 6, STREAM_LEAST_S = 60, STREAM_GRACE_S = 10, URL_MAX = 8192 };

static void set_text(struct text *text, const char *value)
{
    text_clear(text);
    text_append(text, "%s", value);
}

[[nodiscard]]
static int malformed(struct error *error)
{
    return error_set(error, -EPROTO, "the Kubernetes API server sent a malformed list or event");
}

static bool store(const struct kube_client *client, json_t *objects, json_t *object, bool deleted)
{
    char key[512];
    const char *name = kube_text(object, "metadata.name");
    snprintf(key, sizeof(key), "%s/%s", kube_text(object, "metadata.namespace"), name);
    json_object_del(json_object_get(object, "metadata"), "managedFields");
    if (client->observer)
        client->observer(client->observer_context, object, deleted);
    if (deleted)
        json_object_del(objects, key);
    return name[0] && (deleted || json_object_set(objects, key, object) == 0);
}

int kube_watch_take_page(struct kube_watch *watch, json_t *page, struct error *error)
{
    json_t *items = json_object_get(page, "items");
    const char *version = kube_text(page, "metadata.resourceVersion");
    if (!version[0] || !(json_is_array(items) || json_is_null(items)))
        return malformed(error);
    watch->listed = watch->listed ?: json_object();
    for (size_t i = 0; i < json_array_size(items); i++)
        if (!store(watch->client, watch->listed, json_array_get(items, i), false))
            return malformed(error);
    set_text(&watch->next_page, kube_text(page, "metadata.continue"));
    if (watch->next_page.length)
        return 0;
    set_text(&watch->version, version);
    json_decref(watch->objects);
    watch->objects = watch->listed;
    watch->listed = NULL;
    watch->client->changes++;
    return 0;
}

[[nodiscard]]
static int take_event(struct kube_watch *watch, json_t *event, struct error *error)
{
    json_t *object = json_object_get(event, "object");
    const char *type = kube_text(event, "type");
    const char *version = kube_text(object, "metadata.resourceVersion");
    bool deleted = strcmp(type, "DELETED") == 0, bookmark = strcmp(type, "BOOKMARK") == 0;
    bool change = deleted || strcmp(type, "ADDED") == 0 || strcmp(type, "MODIFIED") == 0;
    if (strcmp(type, "ERROR") == 0)
        return kube_refusal(kube_number(object, "code"), object, error);
    if (!version[0] ||
        !(bookmark || (change && store(watch->client, watch->objects, object, deleted))))
        return malformed(error);
    set_text(&watch->version, version);
    watch->client->changes += change;
    return 0;
}

int kube_watch_take_events(struct kube_watch *watch, struct text *text, struct error *error)
{
    int code = 0;
    size_t taken = 0;
    for (char *end; !code && taken < text->length &&
                    (end = memchr(text->data + taken, '\n', text->length - taken));) {
        *end = '\0';
        json_t *event = kube_parse(text->data + taken);
        code = take_event(watch, event, error);
        json_decref(event);
        taken = (size_t)(end + 1 - text->data);
    }
    if (taken) {
        text->length -= taken;
        memmove(text->data, text->data + taken, text->length + 1);
    }
    return code;
}

/* The server ends a stream after timeoutSeconds, so one that lasts longer has a dead connection. */
static void begin_call(struct kube_watch *watch)
{
    char url[URL_MAX], seconds[TEXT_DECIMAL_MAX];
    uint64_t stream_s =
        STREAM_LEAST_S + random_below(random_next(&watch->client->random), STREAM_LEAST_S);
    text_format_decimal((int64_t)stream_s, seconds);
    snprintf(url, sizeof(url), "%s", text_get(&watch->path));
    if (watch->version.length) {
        wire_path_append_query(url, sizeof(url), "watch", "true");
        wire_path_append_query(url, sizeof(url), "allowWatchBookmarks", "true");
        wire_path_append_query(url, sizeof(url), "timeoutSeconds", seconds);
        wire_path_append_query(url, sizeof(url), "resourceVersion", text_get(&watch->version));
    } else {
        wire_path_append_query(url, sizeof(url), "limit", "100");
        if (watch->next_page.length)
            wire_path_append_query(url, sizeof(url), "continue", text_get(&watch->next_page));
    }
    watch->started_ns = monotonic_now_ns();
    watch->call = kube_call_start(watch->client, "GET", url, NULL);
    if (watch->version.length)
        watch->call->deadline_ns = watch->started_ns + (stream_s + STREAM_GRACE_S) * NS_PER_S;
}

static void set_problem(struct kube_watch *watch, const struct error *problem)
{
    watch->client->changes += strcmp(watch->problem.message, problem->message) != 0;
    watch->problem = *problem;
}

/* A stream that ends at once counts as a failure, so that a server cannot cause a busy loop. */
static void back_off(struct kube_watch *watch, bool streamed)
{
    uint64_t now_ns = monotonic_now_ns();
    if (streamed && now_ns - watch->started_ns > NS_PER_S)
        watch->failures = 0;
    uint64_t half_ns = (BACKOFF_FIRST_NS << MIN(watch->failures, BACKOFF_DOUBLINGS)) / 2;
    uint64_t jitter_ns = random_below(random_next(&watch->client->random), half_ns);
    watch->due_ns = MAX(now_ns + half_ns + jitter_ns, watch->call->retry_ns);
    watch->failures++;
}

static void forget_position(struct kube_watch *watch)
{
    text_clear(&watch->version);
    text_clear(&watch->next_page);
    json_object_clear(watch->listed);
}

static void advance_call(struct kube_watch *watch)
{
    struct error error = {0};
    json_t *page = NULL;
    bool listing = !watch->version.length, streamed = !listing && watch->call->status == 200;
    int code = streamed ? kube_watch_take_events(watch, &watch->call->received, &error) : 0;
    if (streamed && !code)
        set_problem(watch, &error);
    code = code ?: kube_call_result(watch->call, listing ? &page : NULL, &error);
    if (code == -EINPROGRESS)
        return;
    if (listing && !code)
        code = kube_watch_take_page(watch, page, &error);
    json_decref(page);
    if (code && code != -ESTALE) /* An expired resourceVersion is routine. */
        set_problem(watch, &error);
    if (code && code != -ECONNREFUSED)
        forget_position(watch);
    if (code || !listing)
        back_off(watch, streamed);
    kube_call_free(watch->call);
    watch->call = NULL;
}

uint64_t kube_watches_advance(struct kube_client *client)
{
    uint64_t next_ns = UINT64_MAX;
    for (struct kube_watch *watch = client->watches; watch; watch = watch->next) {
        if (watch->call)
            advance_call(watch);
        if (!watch->call && monotonic_now_ns() >= watch->due_ns)
            begin_call(watch);
        if (!watch->call)
            next_ns = MIN(next_ns, watch->due_ns);
    }
    return next_ns;
}

struct kube_watch *kube_watch_start(struct kube_client *client, const char *path)
{
    struct kube_watch *watch = memory_allocate(sizeof(*watch));
    *watch = (struct kube_watch){.next = client->watches, .client = client};
    client->watches = watch;
    set_text(&watch->path, path);
    begin_call(watch);
    return watch;
}

void kube_watch_free(struct kube_watch *watch)
{
    if (!watch)
        return;
    struct kube_watch **link = &watch->client->watches;
    while (*link != watch)
        link = &(*link)->next;
    *link = watch->next;
    kube_call_free(watch->call);
    json_decref(watch->objects);
    json_decref(watch->listed);
    text_free(&watch->path);
    text_free(&watch->version);
    text_free(&watch->next_page);
    free(watch);
}

json_t *kube_watch_objects(const struct kube_watch *watch)
{
    return watch->objects;
}

const struct error *kube_watch_problem(const struct kube_watch *watch)
{
    return watch->problem.code ? &watch->problem : NULL;
}

uint64_t kube_client_changes(const struct kube_client *client)
{
    return client->changes;
}

void kube_client_observe(struct kube_client *client, kube_observer_fn observer, void *context)
{
    client->observer = observer;
    client->observer_context = context;
}

void kube_selection_free(struct kube_selection *selection)
{
    for (size_t i = 0; i < KUBE_SELECTORS_MAX; i++)
        kube_watch_free(selection->watches[i]);
    json_decref(selection->entries);
    *selection = (struct kube_selection){0};
}

void kube_selection_list_again(struct kube_selection *selection)
{
    for (size_t i = 0; i < KUBE_SELECTORS_MAX && selection->watches[i]; i++) {
        kube_call_free(selection->watches[i]->call);
        forget_position(selection->watches[i]);
        begin_call(selection->watches[i]);
    }
}

int kube_selection_check_listed(const struct kube_selection *selection, struct error *error)
{
    for (size_t i = 0; i < KUBE_SELECTORS_MAX && selection->watches[i]; i++) {
        const struct error *problem = kube_watch_problem(selection->watches[i]);
        if (!selection->watches[i]->version.length)
            return error_set(error, -ETIMEDOUT, "the pods cannot be listed: %s",
                             problem ? problem->message : "the API server is slow");
    }
    return 0;
}

static struct kube_watch *watch_pods(struct kube_client *client, json_t *resource, json_t *entry)
{
    char url[URL_MAX], field[URL_MAX];
    const char *selector = kube_text(entry, "selector");
    snprintf(url, sizeof(url), "/api/v1/namespaces/%s/pods",
             kube_text(resource, "metadata.namespace"));
    snprintf(field, sizeof(field), "metadata.name=%s", kube_text(entry, "name"));
    wire_path_append_query(url, sizeof(url), selector[0] ? "labelSelector" : "fieldSelector",
                           selector[0] ? selector : field);
    return kube_watch_start(client, url);
}

/* Keeps the array sorted by name. The first entry that selects a pod decides its kind. */
static void insert_pod(json_t *pods, json_t *pod, size_t entry)
{
    if (!pod)
        return;
    size_t at = json_array_size(pods);
    const char *name = kube_text(pod, "name");
    int order = 1;
    while (at > 0 && (order = strcmp(name, kube_text(json_array_get(pods, at - 1), "name"))) < 0)
        at--;
    if (order != 0)
        json_array_insert(pods, at++, pod);
    json_t *kept = json_array_get(pods, at - 1);
    json_object_set_new(kept, "entries", json_integer(kube_number(kept, "entries") | 1 << entry));
    json_decref(pod);
}

/* The Job of `sever run` owns its pod and a Ruleset with the Job's name. A selector such as
 * app!=web matches that pod, but it must never become a node. */
static bool is_pod_of_run(json_t *resource, json_t *pod)
{
    const char *name = kube_text(resource, "metadata.name");
    json_t *owner = kube_named(kube_at(pod, "metadata.ownerReferences"), name);
    return strcmp(kube_text(owner, "kind"), "Job") == 0 &&
           kube_named(kube_at(resource, "metadata.ownerReferences"), name);
}

int kube_selection_pods(struct kube_selection *selection, struct kube_client *client,
                        json_t *resource, json_t **pods, struct error *error)
{
    json_t *entries = kube_at(resource, "spec.pods"), *pod;
    const char *key;
    size_t count = json_array_size(entries);
    int code = kube_check_selectors(resource, error);
    if (code || !json_equal(entries, selection->entries))
        kube_selection_free(selection);
    if (code)
        return code;
    selection->entries = selection->entries ?: json_deep_copy(entries);
    for (size_t i = 0; i < count; i++)
        if (!selection->watches[i])
            selection->watches[i] = watch_pods(client, resource, json_array_get(entries, i));
    for (size_t i = 0; i < count; i++) {
        const struct kube_watch *watch = selection->watches[i];
        if (!watch->objects)
            return error_set(error, watch->problem.code ?: -EINPROGRESS, "%s",
                             watch->problem.code ? watch->problem.message
                                                 : "the pods have not been listed yet");
    }
    *pods = json_array();
    for (size_t i = 0; i < count; i++) {
        bool is_client = json_is_true(kube_at(json_array_get(entries, i), "client"));
        json_object_foreach(selection->watches[i]->objects, key, pod)
        {
            if (!is_pod_of_run(resource, pod))
                insert_pod(*pods, kube_pod_summary(pod, is_client), i);
        }
    }
    return 0;
}
