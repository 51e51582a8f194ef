/* The file has a header, the fingerprints, the end's data, the exits, and a checksum. */
#include "chaos/virtual/checkpoints.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "chaos/virtual/record.h"
#include "proxy/base/array.h"
#include "proxy/base/siphash.h"

#define MAGIC "Sever checkpoints 1\n"

struct header {
    char magic[24];
    uint64_t count, exit_count, end_size;
    struct sever_position end;
};

uint64_t checkpoints_key(void)
{
    return record_derive_key(CHECKPOINTS_FILE);
}

/* ---- the kernel's reports -------------------------------------------------------------------- */

static void add_exit(struct checkpoints *checkpoints, const struct sever_report *report,
                     const void *data)
{
    struct checkpoints_exit item = {.position = report->position};
    memcpy(item.host_name, report->host_name, sizeof(item.host_name));
    memcpy(&item.exit, data, sizeof(item.exit));
    ARRAY_APPEND(checkpoints->exits, checkpoints->exit_count, item);
}

void checkpoints_add(struct checkpoints *checkpoints, const struct sever_report *report,
                     const void *data)
{
    if (report->kind == SEVER_REPORT_CHECKPOINT) {
        ARRAY_APPEND(checkpoints->fingerprints, checkpoints->count, report->position.fingerprint);
    } else if (report->kind == SEVER_REPORT_EXIT && report->size == sizeof(struct sever_exit)) {
        add_exit(checkpoints, report, data);
    } else if (report->kind == SEVER_REPORT_END && !checkpoints->end.calls) {
        checkpoints->end = report->position;
        text_append_bytes(&checkpoints->end_data, data, report->size);
    }
}

void checkpoints_add_file(struct checkpoints *checkpoints, int fd)
{
    char *data = memory_allocate(SEVER_DATA_MAX);
    struct sever_report report;
    for (off_t at = sizeof(struct sever_request);
         pread(fd, &report, sizeof(report), at) == sizeof(report); at += report.size) {
        at += (off_t)sizeof(report);
        if (report.size > SEVER_DATA_MAX ||
            (report.size && pread(fd, data, report.size, at) != report.size))
            break;
        checkpoints_add(checkpoints, &report, data);
    }
    free(data);
}

/* ---- the file -------------------------------------------------------------------------------- */

static void put(struct text *out, const void *bytes, size_t size)
{
    if (size)
        text_append_bytes(out, bytes, size);
}

/* The kernel reuses its buffer, so the bytes after a string may come from a packet. */
static void put_string(struct text *out, const char *string, size_t room)
{
    put(out, string, strnlen(string, room - 1));
    put(out, "", 1);
}

void checkpoints_encode(const struct checkpoints *checkpoints, struct text *out)
{
    struct header header = {MAGIC, checkpoints->count, checkpoints->exit_count,
                            checkpoints->end_data.length, checkpoints->end};
    size_t start = out->length;
    put(out, &header, sizeof(header));
    put(out, checkpoints->fingerprints, checkpoints->count * sizeof(uint64_t));
    put(out, checkpoints->end_data.data, checkpoints->end_data.length);
    for (size_t i = 0; i < checkpoints->exit_count; i++) {
        const struct checkpoints_exit *item = &checkpoints->exits[i];
        put(out, &item->position, sizeof(item->position));
        put(out, &item->exit.started_ns, sizeof(item->exit.started_ns));
        put(out, &item->exit.status, sizeof(item->exit.status));
        put_string(out, item->host_name, sizeof(item->host_name));
        put_string(out, item->exit.program, sizeof(item->exit.program));
        put_string(out, item->exit.directory, sizeof(item->exit.directory));
    }
    uint64_t sum = siphash((struct siphash_key){0}, out->data + start, out->length - start);
    put(out, &sum, sizeof(sum));
}

struct reader {
    const char *at;
    size_t left;
};

static bool take(struct reader *reader, void *bytes, size_t size)
{
    if (size > reader->left)
        return false;
    memcpy(bytes, reader->at, size);
    reader->at += size;
    reader->left -= size;
    return true;
}

static bool take_string(struct reader *reader, char *string, size_t room)
{
    size_t size = strnlen(reader->at, reader->left) + 1;
    return size <= room && take(reader, string, size);
}

static bool take_exit(struct reader *reader, struct checkpoints_exit *item)
{
    return take(reader, &item->position, sizeof(item->position)) &&
           take(reader, &item->exit.started_ns, sizeof(item->exit.started_ns)) &&
           take(reader, &item->exit.status, sizeof(item->exit.status)) &&
           take_string(reader, item->host_name, sizeof(item->host_name)) &&
           take_string(reader, item->exit.program, sizeof(item->exit.program)) &&
           take_string(reader, item->exit.directory, sizeof(item->exit.directory));
}

static bool take_all(struct reader *reader, struct checkpoints *checkpoints)
{
    struct header header;
    if (!take(reader, &header, sizeof(header)) || memcmp(header.magic, MAGIC, sizeof(MAGIC)) != 0)
        return false;
    checkpoints->end = header.end;
    for (uint64_t fingerprint; checkpoints->count < header.count;) {
        if (!take(reader, &fingerprint, sizeof(fingerprint)))
            return false;
        ARRAY_APPEND(checkpoints->fingerprints, checkpoints->count, fingerprint);
    }
    if (header.end_size > reader->left)
        return false;
    put(&checkpoints->end_data, reader->at, header.end_size);
    *reader = (struct reader){reader->at + header.end_size, reader->left - header.end_size};
    while (checkpoints->exit_count < header.exit_count) {
        struct checkpoints_exit item = {0};
        if (!take_exit(reader, &item))
            return false;
        ARRAY_APPEND(checkpoints->exits, checkpoints->exit_count, item);
    }
    return true;
}

bool checkpoints_decode(const struct text *contents, struct checkpoints *checkpoints)
{
    uint64_t sum;
    if (contents->length < sizeof(sum))
        return false;
    struct reader reader = {contents->data, contents->length - sizeof(sum)};
    memcpy(&sum, reader.at + reader.left, sizeof(sum));
    if (sum == siphash((struct siphash_key){0}, reader.at, reader.left) &&
        take_all(&reader, checkpoints))
        return true;
    checkpoints_free(checkpoints);
    return false;
}

void checkpoints_free(struct checkpoints *checkpoints)
{
    free(checkpoints->fingerprints);
    free(checkpoints->exits);
    text_free(&checkpoints->end_data);
    *checkpoints = (struct checkpoints){0};
}
