/* Runs jobs on a thread, and wakes the event loop after each. */
#include "examples/raftkv/server/writer.h"

#include <string.h>

static void *run(void *context)
{
    struct writer *writer = context;
    for (;;) {
        while (sem_wait(&writer->work))
            continue; /* A signal has interrupted the wait. */
        struct store_job *job = writer->job;
        if (!job)
            return NULL;
        while (!store_job_step(job))
            continue;
        writer->job = NULL;
        loop_wake(writer->loop);
    }
}

int writer_open(struct writer *writer, struct loop *loop, struct error *error)
{
    writer->loop = loop;
    sem_init(&writer->work, 0, 0);
    int code = pthread_create(&writer->thread, NULL, run, writer);
    if (code == 0)
        return 0;
    writer->loop = NULL;
    return error_set(error, -code, "can't start the thread that writes snapshots: %s",
                     strerror(code));
}

void writer_close(struct writer *writer)
{
    if (!writer->loop)
        return;
    sem_post(&writer->work);
    pthread_join(writer->thread, NULL);
    sem_destroy(&writer->work);
}

void writer_collect(struct writer *writer, struct node *node)
{
    if (!writer->started || writer->job)
        return;
    writer->started = false;
    snapshot_finish_job(node);
}

void writer_start(struct writer *writer, struct node *node)
{
    if (writer->started || !snapshot_job(node))
        return;
    writer->started = true;
    writer->job = snapshot_job(node);
    sem_post(&writer->work);
}
