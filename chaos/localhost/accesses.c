/* Fills the log of accesses (chaos/process/access_log.h) for a cluster on localhost. All its
 * processes share one table, and their tags tell the nodes apart. */
#include "chaos/localhost/internal.h"
#include "proxy/clock/access_calls.h"

static void add(struct census *census, const struct program *program, const struct access *access)
{
    int node = program_node(program);
    if (node != NODE_NONE)
        access_log_add(&census->accesses, (size_t)node, access, monotonic_now_ns());
}

void accesses_note_call(struct census *census, const struct call *call)
{
    struct access found[ACCESS_CALLS_MAX];
    size_t count = census->accesses.is_watched ? access_calls_read(&call->notice, found) : 0;
    for (size_t i = 0; i < count; i++)
        add(census, call->program, &found[i]);
}

static void empty_table(struct census *census)
{
    struct access access;
    for (size_t slot = 0; access_source_take(&census->access_source, &slot, &access);)
        add(census, program_with_tag(census, access.tag), &access);
}

void accesses_update(struct census *census)
{
    if (census->accesses.is_watched)
        empty_table(census);
}

void census_watch_accesses(struct census *census, bool is_watched)
{
    pthread_mutex_lock(&census->lock);
    empty_table(census);
    census->access_source.table->is_watched = is_watched;
    access_log_watch(&census->accesses, is_watched);
    pthread_mutex_unlock(&census->lock);
}

struct access_log census_copy_accesses(struct census *census)
{
    pthread_mutex_lock(&census->lock);
    accesses_update(census);
    struct access_log copy = access_log_copy(&census->accesses);
    pthread_mutex_unlock(&census->lock);
    return copy;
}
