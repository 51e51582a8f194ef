/* Creates and destroys the adoption, and runs its periodic work on the control thread. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "proxy/adopt/internal.h"

/* Leases are renewed at this interval. If a worker hangs, traffic resumes after one interval plus
 * the duration of a lease. */
#define RENEW_NS (100 * NS_PER_MS)
_Static_assert(RENEW_NS + HOOK_LEASE_NS < NS_PER_S, "traffic must resume within a second");

int adoption_create(const struct adoption_options *options, struct adoption **out,
                    struct error *error)
{
    int wake = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (wake < 0)
        return error_set(error, -errno, "eventfd: %s", strerror(errno));
    struct adoption *adoption = memory_allocate_zeroed(1, sizeof(*adoption));
    adoption->options = *options;
    adoption->wake = wake;
    adoption->notes = memory_must(json_array());
    pthread_mutex_init(&adoption->lock, NULL);
    pthread_cond_init(&adoption->changed, NULL);
    *out = adoption;
    return 0;
}

void adoption_destroy(struct adoption *adoption)
{
    if (!adoption)
        return;
    adoption_request_cancel(adoption);
    pthread_mutex_lock(&adoption->lock);
    for (size_t i = 0; i < adoption->count; i++) {
        for (struct adopted_device *device = adoption->nodes[i]->devices; device;
             device = device->next)
            device->published = false;
        adopted_stop(adoption->nodes[i]);
    }
    pthread_cond_broadcast(&adoption->changed);
    pthread_mutex_unlock(&adoption->lock);
    for (size_t i = 0; i < adoption->count; i++)
        adopted_destroy(adoption->nodes[i]);
    pthread_cond_destroy(&adoption->changed);
    pthread_mutex_destroy(&adoption->lock);
    close(adoption->wake);
    json_decref(adoption->news);
    json_decref(adoption->notes);
    free(adoption->host);
    free(adoption);
}

int adoption_fd(const struct adoption *adoption)
{
    return adoption->wake;
}

uint64_t adoption_due_ns(const struct adoption *adoption)
{
    return adoption->count > 0 ? adoption->renew_ns : UINT64_MAX;
}

static void report_state(struct adopted *node)
{
    enum adopted_state state = adopted_state_of(node);
    const char *name = node->target.node;
    if (!node->member || state == node->reported_state || state == ADOPTED_JOINING)
        return;
    node->reported_state = state;
    if (state == ADOPTED_FAILED)
        adoption_fail_open(node->adoption, name, node->problem.message);
    else
        adoption_report(node->adoption, "%s %s", name,
                        state == ADOPTED_STOPPED ? "has stopped" : "is adopted again");
}

/* Reports changes of the node's state, and releases it if its target is gone. Returns false when
 * the node can be destroyed. */
static bool update_node(struct adopted *node)
{
    struct error ignored; /* A failure is retried on the next run. */
    pthread_mutex_lock(&node->adoption->lock);
    bool gone = node->gone, ended = node->ended;
    report_state(node);
    if (gone && node->member)
        adoption_report(
            node->adoption, "%s no longer exists%s", node->target.node,
            node->adoption->options.clustered ? "" : ", so its partitions and faults were removed");
    pthread_mutex_unlock(&node->adoption->lock);
    if (gone && node->member)
        (void)adoption_remove_members(node->adoption, node, &ignored);
    return !(ended && node->stopped);
}

static void remove_node(struct adoption *adoption, size_t index)
{
    adopted_destroy(adoption->nodes[index]);
    adoption->count--;
    for (size_t i = index; i < adoption->count; i++)
        adoption->nodes[i] = adoption->nodes[i + 1];
}

void adoption_run(struct adoption *adoption)
{
    eventfd_t ignored;
    eventfd_read(adoption->wake, &ignored);
    adoption_count_fail_opens(adoption);
    pthread_mutex_lock(&adoption->lock);
    bool stale = adoption->stale;
    pthread_mutex_unlock(&adoption->lock);
    if (stale)
        (void)adoption_rewire(adoption, false, NULL);
    for (size_t i = adoption->count; i-- > 0;)
        if (!update_node(adoption->nodes[i]))
            remove_node(adoption, i);
    adoption_request_step(adoption);
    uint64_t now_ns = monotonic_now_ns();
    if (now_ns < adoption_due_ns(adoption))
        return;
    adoption->renew_ns = now_ns + RENEW_NS;
    if (adoption->options.workers_live(adoption->options.context))
        adoption_renew(adoption);
}
