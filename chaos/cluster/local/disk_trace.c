#include "chaos/cluster/local/disk_trace.h"

#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "proxy/base/array.h"
#include "proxy/base/kernel.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/plain.h"

static void set_text(json_t *object, const char *key, const char *text)
{
    char *plain = plain_copy(text, PLAIN_LINE);
    json_object_set_new(object, key, json_string(plain));
    free(plain);
}

static void set_number(json_t *object, const char *key, uint64_t number)
{
    json_object_set_new(object, key, json_integer((json_int_t)number));
}

static json_t *encode_entry(const struct disk_trace_entry *entry, int64_t boot_ns)
{
    json_t *object = json_object();
    set_number(object, "time_ns", (uint64_t)(entry->time_ns - boot_ns));
    set_text(object, "operation", disk_trace_kind_names[entry->kind]);
    set_text(object, "fate", disk_fate_names[entry->fate]);
    if (entry->path[0])
        set_text(object, "path", entry->path);
    if (entry->kind == TRACE_RENAME)
        set_text(object, "new_path", entry->new_path);
    if (entry->kind == TRACE_RESIZE)
        set_number(object, "size", entry->length);
    if (entry->kind == TRACE_WRITE) {
        set_number(object, "offset", entry->offset);
        set_number(object, "length", entry->length);
        set_number(object, "writes", entry->write_count);
        json_object_set_new(object, "overwrites", json_boolean(entry->overwrites));
    }
    if (entry->lost_sectors) {
        set_number(object, "kept_sectors", entry->kept_sectors);
        set_number(object, "lost_sectors", entry->lost_sectors);
    }
    if (entry->dropped_ns)
        set_number(object, "dropped_ns", (uint64_t)(entry->dropped_ns - boot_ns));
    if (entry->partly_durable)
        json_object_set_new(object, "partly_durable", json_true());
    if (entry->leaves_zeros)
        json_object_set_new(object, "leaves_zeros", json_true());
    return object;
}

static json_t *encode_loss(const struct traced_loss *loss)
{
    json_t *object = json_object(), *operations = json_array();
    int64_t boot_ns = wall_now_ns() - (int64_t)monotonic_now_ns();
    struct text summary = {0};
    text_append(&summary, "%s ", loss->node);
    disk_effect_format(loss->effect, DISK_POWER_OFF, &summary);
    set_text(object, "node", loss->node);
    set_number(object, "time_ns", loss->time_ns);
    set_number(object, "before_ns", loss->before_ns);
    set_number(object, "after_ns", loss->after_ns);
    json_object_set_new(object, "had_served", json_boolean(loss->had_served));
    set_text(object, "summary", text_get(&summary));
    set_number(object, "omitted", loss->trace->omitted);
    for (size_t i = 0; i < loss->trace->count; i++)
        json_array_append_new(operations, encode_entry(&loss->trace->entries[i], boot_ns));
    json_object_set_new(object, "operations", operations);
    text_free(&summary);
    return object;
}

int traced_loss_append(const struct traced_loss *loss, int directory_fd, struct error *error)
{
    json_t *object = encode_loss(loss);
    char *json = memory_must(json_dumps(object, JSON_COMPACT));
    struct text line = {0};
    text_append(&line, "%s\n", json);
    int fd = openat(directory_fd, DISK_TRACE_FILE,
                    O_WRONLY | O_CREAT | O_APPEND | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC, 0644);
    errno = fd < 0 ? errno : ENOSPC;
    int code = fd >= 0 && write(fd, line.data, line.length) == (ssize_t)line.length
                   ? 0
                   : error_set_at(error, -errno, DISK_TRACE_FILE, "cannot be written: %s",
                                  strerror(errno));
    kernel_close(&fd);
    text_free(&line);
    free(json);
    json_decref(object);
    return code;
}
