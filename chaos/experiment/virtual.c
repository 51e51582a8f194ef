/* Reads the key `virtual`, which Sever writes into the replays of runs in virtual time. */
#include "chaos/experiment/virtual.h"

#include <errno.h>
#include <string.h>

#include "chaos/experiment/reader.h"
#include "proxy/base/array.h"
#include "proxy/base/date.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/units.h"

uint64_t virtual_extend_deadline(uint64_t within_ns)
{
    return 2 * within_ns + NS_PER_S;
}

int virtual_parse_date(const char *text, uint64_t *date_s, struct error *error)
{
    int64_t seconds = 0;
    bool is_today = strcmp(text, "today") == 0;
    int code = is_today ? 0 : date_parse(text, &seconds, error);
    if (code == 0 && !is_today && seconds == 0)
        return error_set(error, -EINVAL, "the date must be after 1970-01-01T00:00:00Z");
    *date_s = is_today ? VIRTUAL_DATE_TODAY : (uint64_t)seconds;
    return code;
}

[[nodiscard]]
static int read_words(const struct reader *reader, const struct document_node *list,
                      const char *what, size_t minimum, size_t maximum,
                      struct experiment_words *words)
{
    const char *text;
    int result = reader_check_list(reader, list, what, minimum, maximum);
    for (size_t i = 0; !result && i < list->count; i++) {
        result = reader_line(reader, list->items[i], what, READER_ARGUMENT_MAX, &text);
        if (!result)
            ARRAY_APPEND(words->items, words->count, memory_copy_text(text));
    }
    return result;
}

[[nodiscard]]
static int read_memory(const struct reader *reader, const struct document_node *node,
                       uint64_t *bytes)
{
    if (!node->text || units_parse_size(node->text, bytes, &(struct error){0}) < 0 ||
        *bytes < VIRTUAL_MEMORY_MIN || *bytes > VIRTUAL_MEMORY_MAX)
        return reader_refuse(reader, node, "memory must be a size from 128MiB to 256GiB");
    return 0;
}

int experiment_read_virtual(const struct reader *reader, const struct document_node *map)
{
    static const char *const keys[] = {"memory", "date", "env", "record", "steps"};
    struct experiment_virtual *virtual = &reader->experiment->virtual;
    const struct document_node *node;
    struct error cause = {0};
    virtual->enabled = true;
    int result = reader_check_map(reader, map, "virtual", keys, sizeof(keys) / sizeof(keys[0]), 0);
    if (!result && (node = document_get(map, "memory")))
        result = read_memory(reader, node, &virtual->memory_bytes);
    if (!result && (node = document_get(map, "date")) &&
        virtual_parse_date(node->text ?: "", &virtual->date_s, &cause) < 0)
        result = reader_refuse(reader, node, "%s", cause.message);
    if (!result && (node = document_get(map, "env")))
        result = read_words(reader, node, "env", 0, VIRTUAL_VARIABLES_MAX, &virtual->variables);
    if (result || !(node = document_get(map, "record")))
        return result;
    result = reader_check_list(reader, node, "record", 0, DOCUMENT_VALUES_MAX);
    for (size_t i = 0; !result && i < node->count; i++)
        result = read_words(reader, node->items[i], "a record's entry", 2, 2, &virtual->record);
    return result;
}

/* ---- the recorded steps ---------------------------------------------------------------------- */

struct experiment_recording experiment_record(const struct experiment *experiment)
{
    return (struct experiment_recording){experiment->duration_ns, experiment->startup_ns,
                                         experiment->steps, experiment->step_count};
}

struct experiment experiment_use_recording(const struct experiment *experiment)
{
    const struct experiment_recording *recording = &experiment->virtual.recording;
    struct experiment copy = *experiment;
    if (!recording->duration_ns)
        return copy;
    copy.duration_ns = recording->duration_ns;
    copy.startup_ns = recording->startup_ns;
    copy.steps = recording->steps;
    copy.step_count = recording->step_count;
    copy.nemesis.is_random = false;
    copy.cluster.disk_start = /* A variation has another seed, but needs the same disks. */
        experiment_has_synced_start(experiment) ? DISK_START_SYNCED : DISK_START_UNSYNCED;
    return copy;
}

[[nodiscard]]
static int read_omissions(const struct reader *reader, const struct document_node *list)
{
    const struct experiment *experiment = reader->experiment;
    int result = reader_check_list(reader, list, "omit", 0, experiment->step_count);
    for (size_t i = 0; !result && i < list->count; i++) {
        int64_t number = 0;
        result = reader_integer(reader, list->items[i], "the number of a step", 1,
                                (int64_t)experiment->step_count, &number);
        if (!result)
            experiment->steps[number - 1].is_omitted = true;
    }
    return result;
}

int experiment_read_recording(const struct reader *reader, const struct document_node *map)
{
    static const char *const keys[] = {"duration", "timeline", "startup", "omit"};
    const struct document_node *node;
    struct experiment recorded = *reader->experiment;
    struct reader inner = *reader;
    if (reader_adopts(reader))
        return reader_refuse(reader, map, "adopted nodes run in real time: remove 'virtual'");
    inner.experiment = &recorded;
    recorded.steps = NULL;
    recorded.step_count = 0;
    recorded.nemesis.is_random = false;
    int result = reader_check_map(reader, map, "steps", keys, sizeof(keys) / sizeof(keys[0]), 2);
    if (!result)
        result = reader_duration(reader, document_get(map, "duration"), "duration", 1, INT64_MAX,
                                 &recorded.duration_ns);
    if (!result && (node = document_get(map, "startup")))
        result = reader_duration(reader, node, "startup", 1, INT64_MAX, &recorded.startup_ns);
    if (!result)
        result = experiment_read_timeline(&inner, document_get(map, "timeline"));
    if (!result && (node = document_get(map, "omit")))
        result = read_omissions(&inner, node);
    reader->experiment->virtual.recording = experiment_record(&recorded);
    return result;
}
