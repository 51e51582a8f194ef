#include "chaos/run/workers.h"

#include <pthread.h>
#include <sched.h>
#include <stdatomic.h>

struct work {
    void (*piece)(void *argument, size_t i);
    void *argument;
    size_t count;
    atomic_size_t next;
};

unsigned workers_count(void)
{
    cpu_set_t set;
    unsigned cores = sched_getaffinity(0, sizeof(set), &set) ? 1 : (unsigned)CPU_COUNT(&set);
    return cores < WORKERS_MAX ? cores : WORKERS_MAX;
}

static void *work_main(void *context)
{
    struct work *work = context;
    for (size_t i; (i = atomic_fetch_add(&work->next, 1)) < work->count;)
        work->piece(work->argument, i);
    return NULL;
}

/* If a thread cannot be started, the others do its share. */
void workers_each(void *context, size_t count, void (*piece)(void *argument, size_t i),
                  void *argument)
{
    struct work work = {.piece = piece, .argument = argument, .count = count};
    pthread_t threads[WORKERS_MAX];
    unsigned thread_count = *(const unsigned *)context, started = 0;
    while (started + 1 < thread_count && started + 1 < count && started < WORKERS_MAX &&
           pthread_create(&threads[started], NULL, work_main, &work) == 0)
        started++;
    work_main(&work);
    while (started > 0)
        pthread_join(threads[--started], NULL);
}
