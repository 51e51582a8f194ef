/* Lets a power loss, a kill or a disk error wait for a disk operation.
 *
 * The disks of the step's nodes stop when they reach the operation, and the fault follows soon
 * after the first of them has. If the disk has chosen the sync itself, the named copy of the step
 * gets its class, so that a replay waits for the same one whichever other steps it has. */
#include <string.h>

#include "chaos/experiment/experiment.h"
#include "chaos/nemesis/step/play.h"
#include "proxy/base/monotonic.h"

#define TIMELINE_AIM_NS (100 * NS_PER_MS) /* A timeline's own step waits at most this long. */
#define AIM_TIMEOUT_NS (10 * NS_PER_S)
#define RESPONSE_NS (10 * NS_PER_MS) /* A node runs on for this long after its disk has stopped. */
enum { REPLAY_PATIENCE = 4 };        /* A replay waits so many times longer for a rare sync. */

/* A step that follows a log line, or that shares its time with another one, must not wait. */
static bool may_wait(const struct play *play)
{
    const struct nemesis *nemesis = play->nemesis;
    for (size_t i = 0; i < nemesis->record_count; i++)
        if (i != play->index && !nemesis->records[i].is_automatic &&
            nemesis->records[i].step->at_ns == play->step->at_ns)
            return false;
    return !step_has_trigger(play->step) && !nemesis->is_starting;
}

/* Operations take almost no time on Sever's disk, so a power loss at an arbitrary moment nearly
 * always falls between two updates. An update may have several syncs and even more writes. */
void nemesis_draw_aim(const struct play *play, struct random_stream *stream, struct disk_aim *aim)
{
    static const enum disk_operation operations[] = {DISK_NO_OPERATION, DISK_SYNC,   DISK_SYNC,
                                                     DISK_SYNC,         DISK_RENAME, DISK_WRITE};
    static const uint64_t skips[DISK_OPERATIONS] = {
        [DISK_SYNC] = 4, [DISK_RENAME] = 2, [DISK_WRITE] = 6};
    const struct nemesis_setup *setup = &play->nemesis->setup;
    const struct disk_fault *fault = &play->step->disk;
    bool is_random = play->record->owned_step && !play->record->is_external;
    if (fault->kind != DISK_POWER_OFF || aim->during || fault->seed ||
        !(is_random || fault->torn) || !setup->cluster.operations->aim_disk || !may_wait(play))
        return;
    aim->during =
        operations[random_below(random_next(stream), sizeof(operations) / sizeof(operations[0]))];
    if (!aim->during)
        return;
    aim->skip = random_below(random_next(stream), skips[aim->during]);
    aim->within_ns = is_random ? setup->experiment->nemesis.interval_ns : TIMELINE_AIM_NS;
}

void nemesis_begin_aim(struct play *play)
{
    struct nemesis *nemesis = play->nemesis;
    struct disk_aim aim = play->record->named->disk.aim;
    play->record->aim_end_ns = nemesis_now(nemesis) + (aim.within_ns ?: AIM_TIMEOUT_NS);
    nemesis->aimed |= play->record->nodes;
    for (size_t i = 0; i < nemesis->state.count; i++)
        if (node_set_has(play->record->nodes, i))
            nemesis->cluster->aim_disk(nemesis->context, i, &aim);
}

static void keep_choice(struct nemesis_record *record, const struct disk_progress *progress)
{
    struct disk_aim *aim = &record->named->disk.aim;
    aim->rare_seed = 0;
    aim->skip = progress->has_stopped && progress->skipped < DISK_SKIP_MAX ? progress->skipped
                                                                           : DISK_SKIP_MAX;
    memcpy(aim->sync_class, progress->sync_class, sizeof(aim->sync_class));
    aim->within_ns *= progress->is_rare ? REPLAY_PATIENCE : 1;
    record->met_rare_sync = progress->is_rare;
}

bool nemesis_follow_aim(struct nemesis *nemesis, struct nemesis_record *record)
{
    struct disk_progress progress = {0};
    bool runs = false;
    for (size_t i = 0; i < nemesis->state.count; i++) {
        if (!node_set_has(record->nodes, i))
            continue;
        runs |= nemesis->cluster->state(nemesis->context, i) == CLUSTER_RUNNING;
        if (record->stopped_disk)
            continue;
        progress = nemesis->cluster->poll_aim(nemesis->context, i);
        if (strlen(progress.passed) > strlen(record->passed_syncs))
            memcpy(record->passed_syncs, progress.passed, sizeof(record->passed_syncs));
        if (progress.has_stopped) {
            record->stopped_disk = node_set_of(i);
            record->aim_end_ns = nemesis_now(nemesis) + RESPONSE_NS;
        }
    }
    bool is_over = !runs || nemesis_now(nemesis) >= record->aim_end_ns;
    if (record->named->disk.aim.rare_seed && (is_over || progress.has_stopped))
        keep_choice(record, &progress);
    if (is_over) {
        record->aim_end_ns = 0;
        record->aimed_ns = nemesis_now(nemesis);
        nemesis->aimed &= ~record->nodes;
    }
    return is_over;
}

bool nemesis_describe_aim(const struct nemesis_record *record, size_t node, struct text *evidence)
{
    const struct disk_fault *fault = &record->named->disk;
    const char *operation = disk_operation_names[fault->aim.during];
    bool has_missed = fault->aim.during && !fault->aim.within_ns && !record->stopped_disk;
    if (has_missed)
        text_append(evidence, "; the %s that the step waited for never came", operation);
    if (has_missed && record->passed_syncs[0])
        text_append(evidence, "; the syncs during the wait had the classes %s",
                    record->passed_syncs);
    if (!node_set_has(record->stopped_disk, node))
        return !has_missed;
    text_append(evidence, "; the %s during a %s",
                fault->kind == DISK_POWER_OFF ? "power failed" : "fault came", operation);
    if (fault->aim.sync_class[0])
        text_append(evidence, " of the class '%s'", fault->aim.sync_class);
    return true;
}
