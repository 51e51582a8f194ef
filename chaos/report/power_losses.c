#include "chaos/report/power_losses.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "chaos/disk/trace.h"
#include "chaos/report/json_fields.h"
#include "chaos/report/report.h"
#include "proxy/base/plain.h"
#include "proxy/base/text_file.h"

enum { BRIEF_MAX = 4 };

static bool is_kind(const json_t *operation, enum disk_trace_kind kind)
{
    return strcmp(string_of(operation, "operation"), disk_trace_kind_names[kind]) == 0;
}

static bool has_fate(const json_t *operation, enum disk_fate fate)
{
    return strcmp(string_of(operation, "fate"), disk_fate_names[fate]) == 0;
}

static int64_t time_of(const json_t *object)
{
    return (int64_t)number_of(object, "time_ns");
}

/* ---- reading --------------------------------------------------------------------------------- */

static void describe_write(const json_t *operation, struct text *out)
{
    uint64_t length = number_of(operation, "length"), lost = number_of(operation, "lost_sectors");
    text_append(out, "%s %" PRIu64 " byte%s at offset %" PRIu64 " of %s",
                json_is_true(json_object_get(operation, "overwrites")) ? "overwrite" : "write",
                length, length == 1 ? "" : "s", number_of(operation, "offset"),
                string_of(operation, "path"));
    if (number_of(operation, "writes") > 1)
        text_append(out, " in %" PRIu64 " writes", number_of(operation, "writes"));
    if (lost)
        text_append(out, " (%" PRIu64 " of %" PRIu64 " changed sectors lost)", lost,
                    lost + number_of(operation, "kept_sectors"));
}

static void add_text(json_t *operation)
{
    struct text text = {0};
    const char *path = string_of(operation, "path");
    if (is_kind(operation, TRACE_WRITE))
        describe_write(operation, &text);
    else
        text_append(&text, "%s %s", string_of(operation, "operation"),
                    *path ? path : "the whole file system");
    if (is_kind(operation, TRACE_RENAME))
        text_append(&text, " to %s", string_of(operation, "new_path"));
    if (is_kind(operation, TRACE_RESIZE))
        text_append(&text, " to %" PRIu64 " bytes", number_of(operation, "size"));
    json_object_set_new(operation, "text", json_string(text_get(&text)));
    text_free(&text);
}

static void shift_time(json_t *object, const char *key, uint64_t origin_ns)
{
    json_object_set_new(object, key, json_integer((int64_t)(number_of(object, key) - origin_ns)));
}

static void complete_loss(json_t *loss, uint64_t origin_ns)
{
    json_t *operation;
    size_t i;
    shift_time(loss, "time_ns", origin_ns);
    shift_time(loss, "before_ns", origin_ns);
    shift_time(loss, "after_ns", origin_ns);
    json_array_foreach(json_object_get(loss, "operations"), i, operation)
    {
        shift_time(operation, "time_ns", origin_ns);
        add_text(operation);
    }
}

/* A run that was killed may have left an incomplete line. */
json_t *power_losses_read(int directory_fd, uint64_t origin_ns)
{
    json_t *losses = json_array();
    struct text text = {0};
    text_file_read_beneath(directory_fd, ".", DISK_TRACE_FILE, REPORT_FILE_MAX, &text,
                           &(struct error){0});
    for (const char *line = text_get(&text), *end; (end = strchr(line, '\n')); line = end + 1) {
        json_t *loss = json_loadb(line, (size_t)(end - line), 0, NULL);
        if (json_is_object(loss)) {
            complete_loss(loss, origin_ns);
            json_array_append(losses, loss);
        }
        json_decref(loss);
    }
    text_free(&text);
    return losses;
}

/* ---- finding --------------------------------------------------------------------------------- */

/* The most suspicious comes first. Programs expect to lose the unsynced end of a file, but rarely
 * expect damage to what they had synced before. */
enum suspicion { TORN_IN_PLACE, NAME_UNDONE, TORN, LOST_IN_PLACE, LOST, KEPT, HARMLESS };

static enum suspicion suspect(const json_t *operation)
{
    bool is_torn = has_fate(operation, FATE_TORN);
    if (!is_torn && !has_fate(operation, FATE_LOST))
        return has_fate(operation, FATE_KEPT) ? KEPT : HARMLESS;
    if (is_kind(operation, TRACE_RENAME) || is_kind(operation, TRACE_REMOVE))
        return NAME_UNDONE;
    if (json_is_true(json_object_get(operation, "overwrites")))
        return is_torn ? TORN_IN_PLACE : LOST_IN_PLACE;
    return is_torn ? TORN : LOST;
}

static enum suspicion suspect_loss(const json_t *loss)
{
    enum suspicion most = HARMLESS;
    const json_t *operation;
    size_t i;
    json_array_foreach(json_object_get(loss, "operations"), i, operation)
    {
        most = suspect(operation) < most ? suspect(operation) : most;
    }
    return most;
}

json_t *power_losses_find(const json_t *losses, const char *node, int64_t until_ns)
{
    for (size_t i = json_array_size(losses); i-- > 0;) {
        json_t *loss = json_array_get(losses, i);
        if (time_of(loss) <= until_ns && (!*node || strcmp(node, string_of(loss, "node")) == 0))
            return loss;
    }
    return NULL;
}

/* A power loss that interrupts a recovery must not hide the one that has done the damage. */
json_t *power_losses_find_suspect(const json_t *losses, const char *node, int64_t until_ns)
{
    json_t *found = power_losses_find(losses, node, until_ns), *loss = found;
    while (json_is_false(json_object_get(loss, "had_served")) &&
           (loss = power_losses_find(losses, string_of(loss, "node"), time_of(loss) - 1)))
        found = suspect_loss(loss) < suspect_loss(found) ? loss : found;
    return found;
}

json_t *power_losses_find_guilty(const json_t *losses, const json_t *verdict,
                                 const json_t **expectation)
{
    json_t *guilty = NULL, *item;
    int64_t first_ns = INT64_MAX;
    size_t i;
    json_array_foreach(json_object_get(verdict, "expectations"), i, item)
    {
        const json_t *violation = json_object_get(item, "violation");
        json_t *loss =
            power_losses_find_suspect(losses, string_of(violation, "node"), time_of(violation));
        if (!violation || !loss || *string_of(violation, "follows_from") ||
            time_of(violation) >= first_ns)
            continue;
        guilty = loss;
        first_ns = time_of(violation);
        if (expectation)
            *expectation = item;
    }
    return guilty;
}

/* ---- describing ------------------------------------------------------------------------------ */

static double seconds_of(const json_t *object)
{
    return (double)time_of(object) / 1e9;
}

/* Counts the operations from this index on that would give the same line as this one. */
static size_t count_alike(const json_t *operations, size_t from, const json_t *operation)
{
    size_t count = 0;
    for (size_t i = from; i < json_array_size(operations); i++) {
        const json_t *other = json_array_get(operations, i);
        count += strcmp(string_of(other, "fate"), string_of(operation, "fate")) == 0 &&
                 strcmp(string_of(other, "text"), string_of(operation, "text")) == 0;
    }
    return count;
}

static void append_line(const json_t *operation, size_t count, struct text *out)
{
    char times[40] = "";
    if (count > 1)
        snprintf(times, sizeof(times), " (%zu times)", count);
    plain_append_line(out, "    %s: %s%s", string_of(operation, "fate"),
                      string_of(operation, "text"), times);
}

/* Of equally suspicious operations, the latest comes first, because it usually refers to others. */
bool power_loss_append_brief(const json_t *loss, struct text *out)
{
    const json_t *operations = json_object_get(loss, "operations");
    size_t lines = 0, unlisted = 0;
    if (suspect_loss(loss) >= KEPT)
        return false;
    plain_append_line(out, "  The suspected power loss, on %s at %.3f s, did this:",
                      string_of(loss, "node"), seconds_of(loss));
    for (enum suspicion level = 0; level < HARMLESS; level++) {
        for (size_t i = json_array_size(operations); i-- > 0;) {
            const json_t *operation = json_array_get(operations, i);
            if (suspect(operation) != level || count_alike(operations, i + 1, operation))
                continue;
            if (lines++ < BRIEF_MAX)
                append_line(operation, count_alike(operations, 0, operation), out);
            else
                unlisted += count_alike(operations, 0, operation);
        }
    }
    if (unlisted)
        text_append(out, "    The report lists %zu more.\n", unlisted);
    return true;
}

void power_loss_append_all(const json_t *loss, struct text *out)
{
    const json_t *operation;
    size_t i;
    json_array_foreach(json_object_get(loss, "operations"), i, operation)
    {
        plain_append_line(out, "%10.4f s  %-11s  %s", seconds_of(operation),
                          string_of(operation, "fate"), string_of(operation, "text"));
    }
    if (number_of(loss, "omitted"))
        text_append(out, "The list had no room for %" PRIu64 " more that may have been lost.\n",
                    number_of(loss, "omitted"));
}
