/* The writer is a thread that runs the node's slow file operations (snapshot.h), so that they do
 * not delay heartbeats and clients. It shares nothing with the event loop but the current job. */
#ifndef RAFTKV_SERVER_WRITER_H
#define RAFTKV_SERVER_WRITER_H

#include <pthread.h>
#include <semaphore.h>
#include <stdatomic.h>

#include "examples/raftkv/node/node.h"
#include "proxy/io/loop.h"

struct writer {
    struct loop *loop; /* This is NULL unless the thread runs. */
    pthread_t thread;
    sem_t work;                    /* It is posted for each job, and once to stop the thread. */
    struct store_job *_Atomic job; /* The thread clears this when the job is over. */
    bool started;                  /* The node's job has been given to the thread. */
};

[[nodiscard]]
int writer_open(struct writer *writer, struct loop *loop, struct error *error);
/* Waits for the current job and stops the thread. A zeroed writer is fine. */
void writer_close(struct writer *writer);
/* Before a turn, this tells the node if its job is over. */
void writer_collect(struct writer *writer, struct node *node);
/* After a turn, this starts the node's new job, if it has one. */
void writer_start(struct writer *writer, struct node *node);

#endif
