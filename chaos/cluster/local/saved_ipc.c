#include "chaos/cluster/local/saved_ipc.h"

#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/msg.h>
#include <sys/sem.h>
#include <sys/shm.h>

#include "proxy/base/array.h"

enum ipc_kind { SHARED_MEMORY, SEMAPHORES, MESSAGE_QUEUE, KINDS };

struct ipc_object {
    enum ipc_kind kind;
    int id;
    size_t size;
    void *content; /* Only shared memory has this copy. */
};

/* A kernel without System V IPC lacks these files. */
static struct saved_ipc list_objects(void)
{
    static const char *const paths[KINDS] = {"/proc/sysvipc/shm", "/proc/sysvipc/sem",
                                             "/proc/sysvipc/msg"};
    struct saved_ipc list = {0};
    char line[512];
    for (enum ipc_kind kind = 0; kind < KINDS; kind++) {
        struct ipc_object object = {.kind = kind};
        FILE *file = fopen(paths[kind], "re");
        if (!file)
            continue;
        while (fgets(line, sizeof(line), file))
            if (sscanf(line, "%*d %d %*o %zu", &object.id, &object.size) == 2)
                ARRAY_APPEND(list.items, list.count, object);
        fclose(file);
    }
    return list;
}

static void *attach(const struct ipc_object *object)
{
    void *memory = object->kind == SHARED_MEMORY ? shmat(object->id, NULL, 0) : NULL;
    return (intptr_t)memory == -1 ? NULL : memory;
}

void saved_ipc_read(struct saved_ipc *saved)
{
    *saved = list_objects();
    for (size_t i = 0; i < saved->count; i++) {
        const void *memory = attach(&saved->items[i]);
        if (!memory)
            continue;
        saved->items[i].content = memory_copy(memory, saved->items[i].size, 1);
        shmdt(memory);
    }
}

static void restore_object(const struct saved_ipc *saved, const struct ipc_object *object)
{
    for (size_t i = 0; i < saved->count; i++) {
        const struct ipc_object *old = &saved->items[i];
        if (old->kind != object->kind || old->id != object->id)
            continue;
        void *memory = old->content && old->size == object->size ? attach(old) : NULL;
        if (memory)
            shmdt(memcpy(memory, old->content, old->size));
        return;
    }
    if (object->kind == SHARED_MEMORY)
        shmctl(object->id, IPC_RMID, NULL);
    else if (object->kind == SEMAPHORES)
        semctl(object->id, 0, IPC_RMID);
    else
        msgctl(object->id, IPC_RMID, NULL);
}

void saved_ipc_restore(const struct saved_ipc *saved)
{
    struct saved_ipc now = list_objects();
    for (size_t i = 0; i < now.count; i++)
        restore_object(saved, &now.items[i]);
    saved_ipc_free(&now);
}

void saved_ipc_free(struct saved_ipc *saved)
{
    for (size_t i = 0; i < saved->count; i++)
        free(saved->items[i].content);
    free(saved->items);
}
