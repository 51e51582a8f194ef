/* Handles a request to adopt. A thread resolves its arguments, and a node starts for each target.
 * Once all nodes have cables, they become members together; otherwise all are stopped. A request to
 * adopt or release finishes when the stopped nodes are completely gone. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>

#include "proxy/adopt/internal.h"
#include "proxy/adopt/space.h"
#include "proxy/base/kernel.h"

static void *resolve(void *context)
{
    struct adoption *adoption = context;
    struct adoption_request *request = &adoption->request;
    (void)targets_resolve(request->targets, request->words, request->stop, &request->error);
    atomic_store(&request->resolved, true);
    adoption_wake(adoption);
    return NULL;
}

static void free_resolver_state(struct adoption_request *request)
{
    kernel_close(&request->stop);
    json_decref(request->words);
    free(request->targets);
}

void adoption_adopt(struct adoption *adoption, json_t *words)
{
    struct adoption_request *request = &adoption->request;
    adoption_method(adoption);
    json_array_clear(adoption->notes);
    *request =
        (struct adoption_request){.words = json_deep_copy(words),
                                  .targets = memory_allocate_zeroed(1, sizeof(struct targets))};
    request->stop = eventfd(0, EFD_CLOEXEC);
    int result =
        request->stop < 0 ? errno : pthread_create(&request->thread, NULL, resolve, adoption);
    if (result == 0) {
        request->phase = REQUEST_RESOLVING;
        return;
    }
    error_set(&request->error, -EIO, "cannot start a thread to query the container runtimes: %s",
              strerror(result));
    free_resolver_state(request);
    adoption_wake(adoption);
}

void adoption_release(struct adoption *adoption, const char *name)
{
    struct adoption_request *request = &adoption->request;
    *request = (struct adoption_request){.phase = REQUEST_RELEASING};
    snprintf(request->node, sizeof(request->node), "%s", name);
    json_array_clear(adoption->notes);
    adoption_wake(adoption);
}

int adoption_outcome(const struct adoption *adoption, struct error *error)
{
    if (adoption->request.phase != REQUEST_OVER)
        return -EINPROGRESS;
    *error = adoption->request.error;
    return error->code;
}

#define note(adoption, ...) json_array_append_new((adoption)->notes, json_sprintf(__VA_ARGS__))

static bool is_joining(const struct adopted *node)
{
    return !node->member && !node->stopped;
}

[[nodiscard]]
static int name_is_taken(const struct target *target, const char *by, struct error *error)
{
    return error_set_at(error, -EEXIST, target->what,
                        "the node name '%s' is in use for %s: choose another with NAME=%s",
                        target->node, by, target->what);
}

static bool is_same(const struct target *one, const struct target *other)
{
    return strcmp(one->what, other->what) == 0;
}

/* Returns the name under which the target is already adopted, or under which this request lists it
 * explicitly. Returns NULL if there is none. */
static const char *existing_name(const struct adoption *adoption, const struct target *target)
{
    const struct targets *targets = adoption->request.targets;
    for (size_t i = 0; i < adoption->count; i++)
        if (is_same(&adoption->nodes[i]->target, target))
            return adoption->nodes[i]->target.node;
    for (size_t i = 0; i < targets->count && target->implied; i++)
        if (!targets->list[i].implied && is_same(&targets->list[i], target))
            return targets->list[i].node;
    return NULL;
}

/* Starts a node for the target, unless it is already adopted. */
[[nodiscard]]
static int start(struct adoption *adoption, const struct target *target, struct error *error)
{
    const char *name = existing_name(adoption, target);
    if (name && (target->implied || target->replica || strcmp(name, target->node) == 0))
        return 0;
    if (name)
        return error_set_at(error, -EEXIST, target->what, "it is already adopted as '%s'", name);
    for (int i = 0; i < PACKET_BEYOND; i++)
        if (strcmp(target->node, adoption_beyond[i]) == 0)
            return name_is_taken(target, "traffic to addresses that are not adopted", error);
    for (size_t i = 0; i < adoption->count; i++)
        if (strcmp(adoption->nodes[i]->target.node, target->node) == 0)
            return name_is_taken(target, adoption->nodes[i]->target.what, error);
    return adopted_start(adoption, target, error);
}

static void start_nodes(struct adoption *adoption)
{
    struct adoption_request *request = &adoption->request;
    pthread_join(request->thread, NULL);
    for (size_t i = 0; i < request->targets->count && !request->error.code; i++)
        (void)start(adoption, &request->targets->list[i], &request->error);
    if (request->targets->idle[0])
        note(adoption, "skipped because they are not running: %s", request->targets->idle);
    free_resolver_state(request);
    request->phase = REQUEST_JOINING;
}

static void take_failure(struct adopted *node, struct error *error)
{
    if (node->problem.code != -EXDEV) {
        error_set_at(error, node->problem.code, node->target.node, "%s", node->problem.message);
        return;
    }
    note(node->adoption, "%s was skipped: %s", node->target.node, node->problem.message);
    adopted_stop(node);
}

/* Returns whether all nodes have joined or one has failed. */
[[nodiscard]]
static bool is_decided(struct adoption *adoption, struct error *error)
{
    bool all = true;
    pthread_mutex_lock(&adoption->lock);
    for (size_t i = 0; i < adoption->count && !error->code; i++) {
        struct adopted *node = adoption->nodes[i];
        all &= node->state != ADOPTED_JOINING;
        if (is_joining(node) && node->state == ADOPTED_FAILED)
            take_failure(node, error);
    }
    for (size_t i = 0; i < adoption->count && all && !error->code; i++)
        if (adoption->nodes[i]->relayed)
            note(adoption,
                 "faults do not affect the published ports of %s, because rootless podman connects "
                 "to them from inside the container",
                 adoption->nodes[i]->target.node);
    pthread_mutex_unlock(&adoption->lock);
    return all || error->code;
}

static void admit(struct adoption *adoption, struct error *error)
{
    struct adopted *joining[TARGETS_MAX];
    size_t count = 0;
    for (size_t i = 0; i < adoption->count; i++)
        if (is_joining(adoption->nodes[i]))
            joining[count++] = adoption->nodes[i];
    for (size_t i = 0; i < count; i++)
        joining[i]->member = true;
    if (count == 0 || (!error->code && adoption_rewire(adoption, true, error) == 0))
        return;
    for (size_t i = 0; i < count; i++) {
        joining[i]->member = false;
        adopted_stop(joining[i]);
    }
    (void)adoption_rewire(adoption, false, NULL);
}

/* Releases the node with this name. If there is none, `word` is matched as a target (target.h). */
static void release(struct adoption *adoption, const char *word, struct error *error)
{
    const struct adopted *one = adoption_find(adoption, word);
    if (one || !word[0]) {
        (void)adoption_remove_members(adoption, one, error);
        return;
    }
    for (size_t i = 0; i < adoption->count && !error->code; i++)
        if (adoption->nodes[i]->member && target_matches(&adoption->nodes[i]->target, word))
            (void)adoption_remove_members(adoption, one = adoption->nodes[i], error);
    if (!one)
        error_set(error, -ENOENT,
                  "there is no adopted node '%s': severctl adopt lists the adopted nodes", word);
}

static bool any_is_stopped(const struct adoption *adoption)
{
    for (size_t i = 0; i < adoption->count; i++)
        if (adoption->nodes[i]->stopped)
            return true;
    return false;
}

void adoption_request_step(struct adoption *adoption)
{
    struct adoption_request *request = &adoption->request;
    if (request->phase == REQUEST_RESOLVING && atomic_load(&request->resolved) &&
        !any_is_stopped(adoption))
        start_nodes(adoption);
    if (request->phase == REQUEST_JOINING && is_decided(adoption, &request->error)) {
        admit(adoption, &request->error);
        request->phase = REQUEST_LEAVING;
    }
    if (request->phase == REQUEST_RELEASING) {
        release(adoption, request->node, &request->error);
        request->phase = REQUEST_LEAVING;
    }
    if (request->phase == REQUEST_LEAVING && !any_is_stopped(adoption))
        request->phase = REQUEST_OVER;
}

void adoption_request_cancel(struct adoption *adoption)
{
    struct adoption_request *request = &adoption->request;
    if (request->phase != REQUEST_RESOLVING)
        return;
    eventfd_write(request->stop, 1);
    pthread_join(request->thread, NULL);
    free_resolver_state(request);
}
