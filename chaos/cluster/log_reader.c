#include "chaos/cluster/log_reader.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "chaos/cluster/internal.h"
#include "chaos/cluster/local/node.h"
#include "chaos/process/log_file.h"
#include "proxy/base/safe_path.h"

enum { LINE_MAX_BYTES = 64 * 1024 }; /* An unfinished line of this length counts as complete. */

struct log_reader {
    const struct real_cluster *cluster;
    size_t count;
    struct followed_log {
        const char *path;
        int fd; /* It is negative until the file exists. */
        uint64_t position;
        struct text unfinished;
    } logs[1 + EXPERIMENT_FILES_MAX];
};

static void read_lines(const struct real_cluster *cluster, struct followed_log *log,
                       struct text *lines)
{
    struct text *bytes = &log->unfinished, rest = {0};
    if (log->fd < 0)
        log->fd = safe_path_open_beneath(cluster->directory_fd, cluster->directory,
                                         log->path + strlen(cluster->directory) + 1, NULL);
    if (log->fd < 0)
        return;
    log_file_read_new(log->fd, &log->position, bytes);
    const char *last = memrchr(text_get(bytes), '\n', bytes->length);
    if (!last && bytes->length < LINE_MAX_BYTES)
        return;
    size_t length = last ? (size_t)(last + 1 - bytes->data) : bytes->length;
    text_append_bytes(lines, bytes->data, length);
    text_append(lines, "%s", last ? "" : "\n");
    text_append_bytes(&rest, bytes->data + length, bytes->length - length);
    text_free(bytes);
    *bytes = rest;
}

void log_reader_read(struct log_reader *reader, struct text *lines)
{
    for (size_t i = 0; i < reader->count; i++)
        read_lines(reader->cluster, &reader->logs[i], lines);
}

struct log_reader *log_reader_create(const struct real_cluster *cluster, size_t node)
{
    const struct cluster_node *subject = &cluster->nodes[node];
    struct log_reader *reader = memory_allocate_zeroed(1, sizeof(*reader));
    struct text skipped = {0};
    reader->cluster = cluster;
    reader->count = 1 + local_node_sidecar_count(subject);
    for (size_t i = 0; i < reader->count; i++)
        reader->logs[i] = (struct followed_log){.path = local_node_log_path(subject, i), .fd = -1};
    log_reader_read(reader, &skipped);
    text_free(&skipped);
    return reader;
}

void log_reader_destroy(struct log_reader *reader)
{
    for (size_t i = 0; reader && i < reader->count; i++) {
        if (reader->logs[i].fd >= 0)
            close(reader->logs[i].fd);
        text_free(&reader->logs[i].unfinished);
    }
    free(reader);
}
