#include "chaos/experiment/format.h"

#include <inttypes.h>
#include <string.h>

#include "chaos/experiment/experiment.h"
#include "chaos/experiment/image.h"
#include "chaos/experiment/reader.h"

/* The user may have added comments or keys above the header. */
static bool has_line(const char *text, size_t length, const char *start)
{
    const char *found = length ? memmem(text, length, start, strlen(start)) : NULL;
    return found && (found == text || found[-1] == '\n');
}

bool format_has_header(const char *text, size_t length)
{
    return has_line(text, length, FORMAT_SHRUNK_HEADER) ||
           has_line(text, length, FORMAT_REPLAY_HEADER) ||
           has_line(text, length, FORMAT_VIRTUAL_HEADER);
}

int format_read(const struct reader *reader, const struct document_node *root)
{
    const struct document_node *node = document_get(root, "format");
    int64_t version = 0;
    if (!node)
        return 0;
    int result = reader_integer(reader, node, "format", 1, INT32_MAX, &version);
    if (!result && version > EXPERIMENT_FORMAT)
        return reader_refuse(reader, node,
                             "this file has format %" PRId64 ", but this release of Sever reads "
                             "only formats up to %d: upgrade Sever",
                             version, EXPERIMENT_FORMAT);
    reader->experiment->format = (unsigned)version;
    reader->experiment->is_legacy = false;
    return result;
}

/* A copy of the user's own experiment that states no version has the defaults of format 2. */
void format_infer(struct experiment *experiment)
{
    if (experiment->format)
        return;
    experiment->is_legacy |= experiment->virtual.record.count > 0;
    experiment->failure.is_recorded |= experiment->is_legacy; /* It does not state its verdict. */
    if (experiment->nemesis.is_random || experiment->virtual.is_original)
        experiment->format = experiment->is_legacy ? 2 : EXPERIMENT_FORMAT;
    else
        experiment->format =
            experiment->is_legacy || experiment->random_faults ? 1 : EXPERIMENT_FORMAT;
}

void format_describe(const struct experiment *experiment, struct text *out)
{
    bool loses_power = false, loses_data = false, may_be_aimed = false;
    if (experiment->format == EXPERIMENT_FORMAT)
        return;
    for (size_t i = 0; i < experiment->step_count; i++) {
        const struct disk_fault *disk = &experiment->steps[i].disk;
        loses_power |= disk->kind == DISK_POWER_OFF;
        may_be_aimed |= disk->torn && !disk->seed && !disk->aim.during;
        loses_data |= step_can_lose_data(&experiment->steps[i]);
    }
    const char *const rules[] = {
        loses_power && experiment->cluster.disk.is_first_model ? "disk_model is 1" : NULL,
        loses_power && experiment->cluster.power_off_only_kills ? "silent_power_off is false"
                                                                : NULL,
        may_be_aimed && !experiment->cluster.draws_aims ? "the seed aims no power loss" : NULL,
        loses_data && !experiment->audit.reads_back ? "read_back is false" : NULL,
        experiment->virtual.enabled && experiment->virtual.forbids_stalls ? "stalls is false"
                                                                          : NULL,
        experiment->format < FORMAT_WITH_SHORT_STALLS && experiment->virtual.enabled &&
                !experiment->virtual.forbids_stalls
            ? "commands do not shorten thread stalls"
            : NULL,
        experiment->format < 4 && experiment_has_images(&experiment->cluster)
            ? "images have 'init: true'"
            : NULL,
        experiment->format < 5 && experiment->nemesis.is_random && experiment->cluster.has_disks
            ? "random faults wait for no rare syncs"
            : NULL,
        experiment->format < 3 && experiment->nemesis.is_random &&
                !experiment->nemesis.kinds_are_listed
            ? "random faults break no connections"
            : NULL};
    size_t count = 0;
    text_append(out, "this file has the older format %u", experiment->format);
    for (size_t i = 0; i < sizeof(rules) / sizeof(rules[0]); i++)
        if (rules[i])
            text_append(out, "%s%s", count++ ? ", " : ", so these rules apply: ", rules[i]);
    if (count)
        text_append(out, "; for the current rules, add 'format: %d'%s", EXPERIMENT_FORMAT,
                    experiment->is_legacy ? " and 'failure: {}'" : "");
    else
        text_append(out, ", which has the same rules for its steps as the current one");
}
