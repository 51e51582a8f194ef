#include "chaos/report/power_losses.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "chaos/disk/trace.h"
#include "chaos/report/json_fields.h"
#include "chaos/report/loss_interval.h"
#include "chaos/report/report.h"
#include "proxy/base/plain.h"
#include "proxy/base/text_file.h"

enum { BRIEF_MAX = 4 };
/* A program may pass a write on to its disk this long after it has acknowledged it. */
#define BUFFERING_NS 1000000000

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

static bool has_flag(const json_t *operation, const char *key)
{
    return json_is_true(json_object_get(operation, key));
}

static bool was_dropped(const json_t *operation)
{
    return json_object_get(operation, "dropped_ns") != NULL;
}

/* ---- reading --------------------------------------------------------------------------------- */

static void describe_write(const json_t *operation, struct text *out)
{
    uint64_t length = number_of(operation, "length"), lost = number_of(operation, "lost_sectors");
    text_append(out, "%s %" PRIu64 " byte%s at offset %" PRIu64 " of %s",
                has_flag(operation, "overwrites") ? "overwrite" : "write", length,
                length == 1 ? "" : "s", number_of(operation, "offset"),
                string_of(operation, "path"));
    if (number_of(operation, "writes") > 1)
        text_append(out, " in %" PRIu64 " writes", number_of(operation, "writes"));
    if (lost)
        text_append(out, " (%" PRIu64 " of %" PRIu64 " changed sectors lost)", lost,
                    lost + number_of(operation, "kept_sectors"));
    if (has_flag(operation, "leaves_zeros"))
        text_append(out, "; the file kept its size and now holds zeros %s",
                    lost ? "in the lost sectors" : "there");
}

/* People should read "torn" only if it is the power loss that has torn a write. */
static const char *label_of(const json_t *operation)
{
    if (was_dropped(operation))
        return "dropped";
    return has_flag(operation, "partly_durable") ? "partly lost" : string_of(operation, "fate");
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
    json_object_set_new(operation, "label", json_string(label_of(operation)));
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
        if (was_dropped(operation))
            shift_time(operation, "dropped_ns", origin_ns);
        add_text(operation);
    }
}

/* A run that was killed may have left an incomplete line. */
json_t *power_losses_read(int directory_fd, uint64_t origin_ns)
{
    json_t *losses = json_array();
    struct text text = {0};
    (void)text_file_read_beneath(directory_fd, ".", DISK_TRACE_FILE, REPORT_FILE_MAX, &text,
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
    if (has_flag(operation, "overwrites"))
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

/* A log that the program never syncs is lost from its first line on, whatever became of the data.
 * Only a change that began together with the lost writes is therefore evidence. */
static bool undid_change_near(const json_t *loss, const json_t *interval)
{
    const json_t *operation;
    size_t i;
    json_array_foreach(json_object_get(loss, "operations"), i, operation)
    {
        if (suspect(operation) < KEPT &&
            time_of(operation) >= (int64_t)number_of(interval, "sent_ns") &&
            time_of(operation) - BUFFERING_NS <= (int64_t)number_of(interval, "acknowledged_ns"))
            return true;
    }
    return false;
}

/* Consecutive writes to a file are one operation, which has the time of the first. Other replicas
 * may have kept the beginning of such a series. */
static bool undid_earlier_series(const json_t *loss, const json_t *interval)
{
    const json_t *operation;
    size_t i;
    json_array_foreach(json_object_get(loss, "operations"), i, operation)
    {
        if (suspect(operation) < KEPT && number_of(operation, "writes") > 1 &&
            time_of(operation) < (int64_t)number_of(interval, "sent_ns"))
            return true;
    }
    return false;
}

/* A lost write is dated by the first fault that could have taken it. If no power loss up to then
 * has done damage, a later one may have undone that very write. */
static json_t *find_later_loss(const json_t *losses, const char *node, const json_t *interval,
                               bool (*has_evidence)(const json_t *loss, const json_t *interval))
{
    json_t *loss;
    size_t i;
    json_array_foreach(losses, i, loss)
    {
        if (time_of(loss) > time_of(interval) &&
            time_of(loss) <= (int64_t)number_of(interval, "missed_ns") &&
            (!*node || strcmp(node, string_of(loss, "node")) == 0) && has_evidence(loss, interval))
            return loss;
    }
    return NULL;
}

/* A power loss that interrupts a recovery must not hide the one that has done the damage. */
json_t *power_losses_find_suspect(const json_t *losses, const char *node, int64_t until_ns,
                                  const json_t *interval)
{
    json_t *found = power_losses_find(losses, node, until_ns), *loss = found;
    while (json_is_false(json_object_get(loss, "had_served")) &&
           (loss = power_losses_find(losses, string_of(loss, "node"), time_of(loss) - 1)))
        found = suspect_loss(loss) < suspect_loss(found) ? loss : found;
    if (interval && time_of(interval) == until_ns && suspect_loss(found) >= KEPT)
        return find_later_loss(losses, node, interval, undid_change_near) ?: found;
    return found;
}

json_t *power_losses_find_candidate(const json_t *losses, const char *node, int64_t until_ns,
                                    const json_t *interval)
{
    json_t *found = power_losses_find_suspect(losses, node, until_ns, interval);
    if (interval && time_of(interval) == until_ns && suspect_loss(found) >= KEPT)
        return find_later_loss(losses, node, interval, undid_earlier_series) ?: found;
    return found;
}

json_t *power_losses_find_guilty(const json_t *losses, const json_t *verdict,
                                 const json_t *interval, const json_t **expectation)
{
    json_t *guilty = NULL, *item;
    int64_t first_ns = INT64_MAX;
    size_t i;
    json_array_foreach(json_object_get(verdict, "expectations"), i, item)
    {
        const json_t *violation = json_object_get(item, "violation");
        json_t *loss = power_losses_find_suspect(losses, string_of(violation, "node"),
                                                 time_of(violation), interval);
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
        count += strcmp(label_of(other), label_of(operation)) == 0 &&
                 strcmp(string_of(other, "text"), string_of(operation, "text")) == 0;
    }
    return count;
}

static void append_line(const json_t *operation, size_t count, struct text *out)
{
    char times[40] = "";
    if (count > 1)
        snprintf(times, sizeof(times), " (%zu times)", count);
    plain_append_line(out, "    %s: %s%s", label_of(operation), string_of(operation, "text"),
                      times);
}

bool power_loss_is_candidate(const json_t *loss, const json_t *interval, int64_t violation_ns)
{
    return loss && loss_interval_is_vague(interval, violation_ns, time_of(loss));
}

static const char *weigh_evidence(const json_t *loss, const json_t *interval)
{
    enum suspicion most = suspect_loss(loss);
    if ((int64_t)number_of(interval, "missed_ns") < time_of(loss))
        return "A read already lacked that write before the power failed.";
    if (undid_change_near(loss, interval))
        return "It undid a change that was made at about the time of that write.";
    if (most == TORN_IN_PLACE || most == NAME_UNDONE || most == LOST_IN_PLACE)
        return "It undid an overwrite, a rename or a removal, which can destroy older data.";
    if (undid_earlier_series(loss, interval))
        return "It undid a series of changes that began earlier, and may include that write.";
    return "None of the recorded changes that it undid began at about the time of that write.";
}

void power_loss_append_doubt(const json_t *loss, const json_t *interval, const char *indent,
                             struct text *out)
{
    bool is_too_late = (int64_t)number_of(interval, "missed_ns") < time_of(loss);
    text_append(out, "%s", indent);
    loss_interval_append(interval, out);
    text_append(out, "\n");
    plain_append_line(out, "%sThe power loss on %s at %.3f s is %s.", indent,
                      string_of(loss, "node"), seconds_of(loss),
                      is_too_late ? "probably not the cause" : "only one candidate for the cause");
    text_append(out, "%s%s\n%s'sever shrink' tells whether the failure needs a fault.\n", indent,
                weigh_evidence(loss, interval), indent);
}

bool power_loss_append_failed_sync(const json_t *loss, const char *indent, struct text *out)
{
    const json_t *operation;
    size_t i;
    json_array_foreach(json_object_get(loss, "operations"), i, operation)
    {
        if (!was_dropped(operation))
            continue;
        plain_append_line(out, "%sA sync of %s had failed at %.3f s and dropped unsynced pages.",
                          indent, string_of(operation, "path"),
                          (double)(int64_t)number_of(operation, "dropped_ns") / 1e9);
        text_append(out,
                    "%sAs on Linux, they stayed readable until the power loss, but no later sync "
                    "wrote them.\n",
                    indent);
        return true;
    }
    return false;
}

/* The name of a temporary file need not be durable. */
static bool is_temporary(const json_t *operations, size_t from, const char *path)
{
    for (size_t i = from; i < json_array_size(operations); i++) {
        const json_t *later = json_array_get(operations, i);
        if ((is_kind(later, TRACE_RENAME) || is_kind(later, TRACE_REMOVE)) &&
            strcmp(string_of(later, "path"), path) == 0)
            return true;
    }
    return false;
}

/* Finds the first lost creation of a file or directory in which the program has synced something.
 * It explains why even that is gone. */
static const json_t *find_lost_creation(const json_t *operations)
{
    for (size_t i = 0; i < json_array_size(operations); i++) {
        const json_t *creation = json_array_get(operations, i);
        const char *path = string_of(creation, "path");
        size_t length = strlen(path);
        if (!is_kind(creation, TRACE_CREATE) || !has_fate(creation, FATE_LOST))
            continue;
        for (size_t k = i + 1; k < json_array_size(operations); k++) {
            const json_t *later = json_array_get(operations, k);
            const char *other = string_of(later, "path");
            if (is_kind(later, TRACE_SYNC) && strncmp(other, path, length) == 0 &&
                (other[length] == '/' || !other[length]) && !is_temporary(operations, k, path))
                return creation;
        }
    }
    return NULL;
}

/* Of equally suspicious operations, the latest comes first, because it usually refers to others. */
bool power_loss_append_brief(const json_t *loss, const json_t *interval, struct text *out)
{
    const json_t *operations = json_object_get(loss, "operations");
    size_t lines = 0, unlisted = 0;
    if (suspect_loss(loss) >= KEPT)
        return false;
    if (interval) {
        power_loss_append_doubt(loss, interval, "  ", out);
        text_append(out, "  The power loss did this:\n");
    } else {
        plain_append_line(out, "  The suspected power loss, on %s at %.3f s, did this:",
                          string_of(loss, "node"), seconds_of(loss));
    }
    const json_t *creation = find_lost_creation(operations);
    if (creation) {
        append_line(creation, 1, out);
        lines++;
    }
    for (enum suspicion level = 0; level < HARMLESS; level++) {
        for (size_t i = json_array_size(operations); i-- > 0;) {
            const json_t *operation = json_array_get(operations, i);
            if (operation == creation || suspect(operation) != level ||
                count_alike(operations, i + 1, operation))
                continue;
            if (lines++ < BRIEF_MAX)
                append_line(operation, count_alike(operations, 0, operation), out);
            else
                unlisted += count_alike(operations, 0, operation);
        }
    }
    if (unlisted)
        text_append(out, "    The report lists %zu more.\n", unlisted);
    power_loss_append_failed_sync(loss, "  ", out);
    return true;
}

void power_loss_append_all(const json_t *loss, struct text *out)
{
    const json_t *operation;
    size_t i;
    json_array_foreach(json_object_get(loss, "operations"), i, operation)
    {
        plain_append_line(out, "%10.4f s  %-11s  %s", seconds_of(operation), label_of(operation),
                          string_of(operation, "text"));
    }
    if (number_of(loss, "omitted"))
        text_append(out, "The list had no room for %" PRIu64 " more that may have been lost.\n",
                    number_of(loss, "omitted"));
}
