/* The steps `power-off` and `disk`, and the cluster's key `disk`. */
#include "chaos/experiment/step/disk.h"

#include <string.h>

#include "chaos/experiment/step/syntax.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/units.h"

int experiment_require_disks(const struct reader *reader, const struct document_node *node)
{
    if (reader_adopts(reader))
        return reader_refuse(reader, node,
                             "an adopted node can't have disk faults, because its files are "
                             "already open: let sever start the cluster");
    reader->experiment->cluster.has_disks = true;
    return 0;
}

int experiment_read_disk_options(const struct reader *reader, const struct document_node *map)
{
    static const char *const keys[] = {"names", "memory"}, *const rules[] = {"ext4", "posix"};
    struct disk_options *options = &reader->experiment->cluster.disk;
    const struct document_node *node;
    struct error cause = {0};
    const char *text;
    unsigned rule = 0;
    int result = reader_check_map(reader, map, "disk", keys, 2, 0);
    if (!result && (node = document_get(map, "names")))
        result = reader_one_of(reader, node, "names", rules, 2, &rule);
    options->strict_names = rule == 1;
    if (!result && (node = document_get(map, "memory"))) {
        result = reader_line(reader, node, "memory", UNITS_TEXT_MAX, &text);
        if (!result && units_parse_size(text, &options->memory_bytes, &cause))
            return reader_refuse_as(reader, node, &cause);
        if (!result && options->memory_bytes < 1 << 20)
            return reader_refuse(reader, node, "memory must be at least 1MiB");
    }
    return result ? result : experiment_require_disks(reader, map);
}

[[nodiscard]]
static int read_class(const struct reader *reader, const struct document_node *node,
                      struct disk_aim *aim)
{
    struct error cause = {0};
    const char *text;
    int result = reader_line(reader, node, "class", DISK_PATTERN_MAX - 1, &text);
    if (!result && disk_aim_set_class(aim, text, &cause))
        return reader_refuse_as(reader, node, &cause);
    return result;
}

int step_read_aim(const struct reader *reader, const struct document_node *map,
                  struct experiment_step *step)
{
    struct disk_aim *aim = &step->disk.aim;
    const struct document_node *sync_class = document_get(map, "class");
    const struct document_node *during = document_get(map, "during");
    const struct document_node *skip = document_get(map, "skip");
    const struct document_node *within = document_get(map, "within");
    unsigned index = 0;
    int64_t count = 0;
    if (!during && (sync_class || skip || within))
        return reader_refuse(reader, map,
                             "'class', 'skip' and 'within' need an operation: add during: sync");
    if (!during)
        return 0;
    int result = reader_one_of(reader, during, "during", disk_operation_names + DISK_SYNC,
                               DISK_OPERATIONS - DISK_SYNC, &index);
    aim->during = (enum disk_operation)(DISK_SYNC + index);
    if (!result && sync_class)
        result = read_class(reader, sync_class, aim);
    if (!result && skip)
        result = reader_integer(reader, skip, "skip", 0, DISK_SKIP_MAX, &count);
    aim->skip = (uint64_t)count;
    if (!result && within)
        result =
            reader_duration(reader, within, "within", NS_PER_MS, 3600 * NS_PER_S, &aim->within_ns);
    return result ? result : experiment_require_disks(reader, during);
}

[[nodiscard]]
static int read_disk(const struct reader *reader, const struct document_node *value,
                     struct experiment_step *step)
{
    static const char *const power_keys[] = {"node",   "torn",  "seed", "path",
                                             "during", "class", "skip", "within"};
    static const char *const disk_keys[] = {"node", "fault",  "delay",      "bytes",
                                            "seed", "path",   "during",     "class",
                                            "skip", "within", "probability"};
    bool is_power = step->action == EXPERIMENT_POWER_OFF;
    struct error cause = {0};
    step->disk.kind = is_power ? DISK_POWER_OFF : DISK_HEALTHY;
    int result = experiment_require_disks(reader, value);
    if (!result && is_power && value->kind != DOCUMENT_MAP)
        return selector_read_nodes(reader, value, step);
    if (!result)
        result = is_power ? reader_check_map(reader, value, "power-off", power_keys, 8, 1)
                          : reader_check_map(reader, value, "disk", disk_keys, 11, 2);
    if (!result)
        result = step_read_aim(reader, value, step);
    for (size_t i = 0; !result && i < value->count; i += 2) {
        const char *key = value->items[i]->text, *text;
        if (!strcmp(key, "node") || !strcmp(key, "during") || !strcmp(key, "skip") ||
            !strcmp(key, "within") || !strcmp(key, "class"))
            continue;
        result = reader_line(reader, value->items[i + 1], key, READER_ARGUMENT_MAX, &text);
        if (!result && disk_fault_set(&step->disk, key, text, &cause))
            return reader_refuse_as(reader, value->items[i + 1], &cause);
    }
    if (!result && !is_power && step->disk.kind == DISK_POWER_OFF)
        return reader_refuse(reader, value, "a power loss is a step: write power-off: NODES");
    if (!result && disk_fault_check(&step->disk, &cause))
        return reader_refuse_as(reader, value, &cause);
    return result ? result : selector_read_nodes(reader, document_get(value, "node"), step);
}

static void format_disk(const struct experiment_step *step, struct text *out)
{
    text_append(out, "{node: ");
    step_format_groups(step, out);
    if (step->action == EXPERIMENT_DISK)
        text_append(out, ", fault: %s", disk_fault_name(step->disk.kind));
    disk_fault_format(&step->disk, out);
    text_append(out, "}");
}

void step_format_crash(const struct experiment_step *step, struct text *out)
{
    if (step->disk.torn || step->disk.seed || step->disk.path[0] || step->disk.aim.during)
        format_disk(step, out);
    else
        step_format_options(step, out);
}

static enum step_role role_of(const struct experiment_step *step)
{
    if (step->disk.kind == DISK_HEALTHY)
        return STEP_ENDS_FAULT;
    return disk_fault_damages(step->disk.kind) ? STEP_ACTS_ONCE : STEP_BEGINS_FAULT;
}

bool step_cuts_power(const struct experiment_step *step)
{
    return step->action == EXPERIMENT_POWER_OFF;
}

const struct step_type step_type_power_off = {
    .key = "power-off",
    .action = EXPERIMENT_POWER_OFF,
    .family = STEP_PROCESS,
    .role = STEP_BEGINS_FAULT,
    .ended_by = &step_type_restart,
    .on_failure = STEP_TOLERATED,
    .operand = STEP_TAKES_NODES,
    .read = read_disk,
    .format = step_format_crash,
    .selects = STEP_ANY_STATE,
    .candidates = STEP_AMONG_MEMBERS,
    .memory = STEP_REMEMBERED,
    .signal = {"powered off", STEP_ANY_STATE, STEP_NODE_HALTS, STEP_CAN_LOSE_DATA},
};

const struct step_type step_type_disk = {
    .key = "disk",
    .action = EXPERIMENT_DISK,
    .family = STEP_DISK,
    .role = STEP_BEGINS_FAULT,
    .ended_by = &step_type_disk,
    .on_failure = STEP_TOLERATED,
    .operand = STEP_TAKES_NODES,
    .read = read_disk,
    .format = format_disk,
    .selects = STEP_ANY_STATE,
    .candidates = STEP_AMONG_MEMBERS,
    .memory = STEP_REMEMBERED,
    .role_of = role_of,
};
