/* A record of the System V shared memory, semaphores and message queues in the calling thread's IPC
 * namespace. */
#ifndef SEVER_CHAOS_CLUSTER_LOCAL_SAVED_IPC_H
#define SEVER_CHAOS_CLUSTER_LOCAL_SAVED_IPC_H

#include <stddef.h>

struct saved_ipc {
    struct ipc_object *items;
    size_t count;
};

void saved_ipc_read(struct saved_ipc *saved);
/* Removes the objects that were created since, and restores the contents of shared memory. */
void saved_ipc_restore(const struct saved_ipc *saved);
void saved_ipc_free(struct saved_ipc *saved);

#endif
