#include "chaos/cluster/log_reader.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "chaos/cluster/internal.h"
#include "chaos/process/log_file.h"
#include "chaos/process/log_writer.h"
#include "proxy/base/safe_path.h"

enum { LINE_MAX_BYTES = 64 * 1024 }; /* An unfinished line of this length counts as complete. */

struct followed_file {
    struct text name; /* relative to the run's directory */
    int fd;           /* It is negative until the file exists. */
    uint64_t position;
};

struct log_reader {
    const struct real_cluster *cluster;
    size_t count;
    struct followed_log {
        struct followed_file all, matches; /* See log_writer.h. */
        bool is_flooded; /* The log has dropped unread lines, so only its matches are read. */
        struct text unfinished;
    } logs[1 + EXPERIMENT_FILES_MAX];
};

/* Returns false if something was dropped before it could be read. */
static bool read_file(const struct real_cluster *cluster, struct followed_file *file,
                      struct text *out)
{
    if (file->fd < 0)
        file->fd = safe_path_open_beneath(cluster->directory_fd, cluster->directory,
                                          text_get(&file->name), NULL);
    return file->fd < 0 || log_file_read_new(file->fd, &file->position, out);
}

static void take_lines(struct text *bytes, struct text *lines)
{
    struct text rest = {0};
    const char *begin = text_get(bytes), *last = memrchr(begin, '\n', bytes->length);
    if (!last && bytes->length < LINE_MAX_BYTES)
        return;
    size_t length = last ? (size_t)(last + 1 - begin) : bytes->length;
    text_append_bytes(lines, bytes->data, length);
    text_append(lines, "%s", last ? "" : "\n");
    text_append_bytes(&rest, begin + length, bytes->length - length);
    text_free(bytes);
    *bytes = rest;
}

/* The matches are read first, so those that are discarded have been read from the log. */
static void read_lines(const struct real_cluster *cluster, struct followed_log *log,
                       struct text *lines)
{
    struct text matches = {0};
    read_file(cluster, &log->matches, &matches);
    log->is_flooded = log->is_flooded || !read_file(cluster, &log->all, &log->unfinished);
    if (log->is_flooded)
        text_free(&log->unfinished);
    take_lines(log->is_flooded ? &matches : &log->unfinished, lines);
    text_free(&matches);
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
    reader->count = 1 + subject->sidecar_count;
    assert(reader->count <= sizeof(reader->logs) / sizeof(reader->logs[0]));
    for (size_t i = 0; i < reader->count; i++) {
        struct followed_log *log = &reader->logs[i];
        const char *name = cluster_log_path_at(subject, i) + strlen(cluster->directory) + 1;
        log->all.fd = log->matches.fd = -1;
        text_append(&log->all.name, "%s", name);
        text_append(&log->matches.name, "%s" LOG_MATCHES_SUFFIX, name);
    }
    log_reader_read(reader, &skipped);
    text_free(&skipped);
    return reader;
}

static void close_file(struct followed_file *file)
{
    if (file->fd >= 0)
        close(file->fd);
    text_free(&file->name);
}

void log_reader_destroy(struct log_reader *reader)
{
    for (size_t i = 0; reader && i < reader->count; i++) {
        close_file(&reader->logs[i].all);
        close_file(&reader->logs[i].matches);
        text_free(&reader->logs[i].unfinished);
    }
    free(reader);
}
