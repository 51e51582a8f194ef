/* Writes the packets that a guest's kernel reports as pcapng, with one interface for each device of
 * a node or client. They wait in a file without a name until the history has been verified. */
#ifndef SEVER_CHAOS_DEBUG_PACKETS_H
#define SEVER_CHAOS_DEBUG_PACKETS_H

#include "chaos/debug/replay.h"

struct packets {
    FILE *file;
    struct experiment_words interfaces;
    size_t count;
};

/* Prepares a zeroed structure, and checks that `path` can be written without creating it. */
[[nodiscard]]
int packets_open(struct packets *packets, int directory_fd, const char *path, struct error *error);
void packets_add(struct packets *packets, const struct replay_message *message);
[[nodiscard]]
int packets_save(struct packets *packets, const char *path, struct error *error);
void packets_free(struct packets *packets);

#endif
