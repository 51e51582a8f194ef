#include "chaos/experiment/format.h"

#include <inttypes.h>
#include <string.h>

#include "chaos/experiment/experiment.h"
#include "chaos/experiment/image.h"
#include "chaos/experiment/reader.h"

static const struct {
    unsigned since;
    const char *before; /* This describes the older behaviour. */
} rules[FORMAT_RULES] = {
    [FORMAT_SECOND_DISK_MODEL] = {2, "disk_model is 1"},
    [FORMAT_SILENT_POWER_OFF] = {2, "silent_power_off is false"},
    [FORMAT_DRAWS_AIMS] = {2, "the seed aims no power loss"},
    [FORMAT_READS_BACK] = {2, "read_back is false"},
    [FORMAT_FULL_COVERAGE] = {2, "fewer coverage conditions apply"},
    [FORMAT_BREAKS_CONNECTIONS] = {3, "random faults break no connections"},
    [FORMAT_IMAGE_IS_PID_1] = {4, "images have 'init: true'"},
    [FORMAT_AWAITS_RARE_SYNCS] = {5, "random faults wait for no rare syncs"},
    [FORMAT_STALLS] = {5, "stalls is false"},
    [FORMAT_SHORT_STALLS] = {6, "commands do not shorten thread stalls"},
    [FORMAT_FEWER_STALLS] = {7, "three seeds in four have thread stalls"},
    [FORMAT_REPEATS_COMMANDS] = {7, "one success of a named command is enough"},
    [FORMAT_COUNTS_CHECKS] = {7, "one 'fail checks pass' covers all checks"},
    [FORMAT_SPARES_STUCK_NODES] = {7, "random faults restart nodes that have stopped serving"},
    [FORMAT_DRAWS_SYNCED_START] = {8, "synced_start is false"},
    [FORMAT_PROBES_PORTS] = {8, "published ports are not probed"},
    [FORMAT_OBSERVES_JOBS] = {8, "jobs are guessed from their names"},
    [FORMAT_AWAITS_SERVICES] = {8, "restarts ignore depends_on"},
    [FORMAT_PACES_HEALTH] = {8, "expensive health checks run as often as others"},
    [FORMAT_TERMINALS] = {8, "tty and stdin_open have no effect"},
    [FORMAT_SERVICE_NEEDS_REQUEST] = {9, "open ports are enough for 'serves again'"},
    [FORMAT_FOLLOWS_REDIRECTS] = {9, "the probe GET / follows no redirect"},
    [FORMAT_FINDS_WORKERS] = {10, "a Procfile's lines get longer to open a port"},
    [FORMAT_FREEZE_IS_DOWNTIME] = {10, "waiting for a frozen node is no downtime"},
    [FORMAT_IGNORES_KNOWN_FAILURES] = {10, "known failures are checked strictly"},
    [FORMAT_KEEPS_EMPTY_KEYS] = {11, "clients overwrite keys that have lost their value"},
    [FORMAT_SYNCS_LAUNCH] = {11, "a power loss can take the launcher's files"},
    [FORMAT_CONFIRMS_RAFTKV] = {11, "any server with its protocol counts as raftkv"},
    [FORMAT_JUDGES_LIFE_CYCLE] = {11, "restarts and handovers count only without other faults"},
    [FORMAT_MEASURES_AUDIT_LIMIT] = {11, "the audit waits as long as the startup may take"},
    [FORMAT_AWAITS_APPLICATION] = {11, "the audit skips a Procfile's lines without clients"},
};

bool format_has(const struct experiment *experiment, enum format_rule rule)
{
    return (experiment->format ?: FORMAT_UNSTATED) >= rules[rule].since;
}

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
        experiment->format = experiment->is_legacy ? 2 : FORMAT_UNSTATED;
    else
        experiment->format =
            experiment->is_legacy || experiment->random_faults ? 1 : FORMAT_UNSTATED;
}

void format_append_stated(const char *text, struct text *out)
{
    const char *keys = text;
    while (*keys == '#' && strchr(keys, '\n'))
        keys = strchr(keys, '\n') + 1;
    text_append(out, "%.*sformat: %d\n%s", (int)(keys - text), text, EXPERIMENT_FORMAT, keys);
}

void format_describe(const struct experiment *experiment, struct text *out)
{
    bool loses_power = false, loses_data = false, may_be_aimed = false;
    bool has_named_command = experiment->command_count > 0;
    if (experiment->format == EXPERIMENT_FORMAT)
        return;
    for (size_t i = 0; i < experiment->step_count; i++) {
        const struct disk_fault *disk = &experiment->steps[i].disk;
        loses_power |= disk->kind == DISK_POWER_OFF;
        may_be_aimed |= disk->torn && !disk->seed && !disk->aim.during;
        has_named_command |= step_is_named_command(&experiment->steps[i]);
        loses_data |= step_can_lose_data(&experiment->steps[i]);
    }
    const struct experiment_cluster *cluster = &experiment->cluster;
    bool is_virtual = experiment->virtual.enabled, is_random = experiment->nemesis.is_random;
    bool has_services = experiment->stack.files.count > 0;
    bool stalls = is_virtual && !experiment->virtual.forbids_stalls;
    const bool matters[FORMAT_RULES] = {
        [FORMAT_SECOND_DISK_MODEL] = loses_power && cluster->disk.is_first_model,
        [FORMAT_SILENT_POWER_OFF] = loses_power && cluster->power_off_only_kills,
        [FORMAT_DRAWS_AIMS] = may_be_aimed,
        [FORMAT_READS_BACK] = loses_data && !experiment->audit.reads_back,
        [FORMAT_BREAKS_CONNECTIONS] = is_random && !experiment->nemesis.kinds_are_listed,
        [FORMAT_IMAGE_IS_PID_1] = experiment_has_images(cluster),
        [FORMAT_AWAITS_RARE_SYNCS] = is_random && cluster->has_disks,
        [FORMAT_STALLS] = is_virtual && !stalls,
        [FORMAT_SHORT_STALLS] = stalls,
        [FORMAT_FEWER_STALLS] = stalls,
        [FORMAT_REPEATS_COMMANDS] = has_named_command && experiment->random_faults,
        [FORMAT_COUNTS_CHECKS] =
            experiment->expected.is_list && experiment_expects(experiment, EXPECT_CHECKS),
        [FORMAT_SPARES_STUCK_NODES] = is_random,
        [FORMAT_DRAWS_SYNCED_START] =
            is_random && cluster->has_disks && cluster->disk_start != DISK_START_SYNCED,
        [FORMAT_PROBES_PORTS] = has_services,
        [FORMAT_OBSERVES_JOBS] = has_services && cluster->job_count,
        [FORMAT_AWAITS_SERVICES] = has_services,
        [FORMAT_PACES_HEALTH] = experiment->probe_count && experiment->probes->is_health,
        [FORMAT_MEASURES_AUDIT_LIMIT] = cluster->localhost && !experiment->audit.states_limit,
        [FORMAT_SYNCS_LAUNCH] =
            cluster->localhost && loses_power && cluster->disk_start != DISK_START_SYNCED,
        [FORMAT_KEEPS_EMPTY_KEYS] = loses_data && experiment_expects(experiment, EXPECT_BEHIND),
        [FORMAT_TERMINALS] = has_services,
        [FORMAT_FINDS_WORKERS] = experiment_has_procfile(cluster),
        [FORMAT_FOLLOWS_REDIRECTS] = has_services && format_has(experiment, FORMAT_PROBES_PORTS),
        [FORMAT_SERVICE_NEEDS_REQUEST] = experiment_asks_nothing(experiment) &&
                                         experiment_expects(experiment, EXPECT_SERVES_AGAIN),
    };
    size_t count = 0;
    text_append(out, "this file has the older format %u", experiment->format);
    for (enum format_rule rule = 0; rule < FORMAT_RULES; rule++)
        if (matters[rule] && !format_has(experiment, rule))
            text_append(out, "%s%s",
                        count++ ? ", " : ", so these rules apply: ", rules[rule].before);
    if (count)
        text_append(out, "; for the current rules, add 'format: %d'%s", EXPERIMENT_FORMAT,
                    experiment->is_legacy ? " and 'failure: {}'" : "");
    else
        text_append(out, ", which has the same rules for its steps as the current one");
}
