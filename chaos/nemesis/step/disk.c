/* Sets and ends the disk faults of nodes, and settles their proofs. A step is proved if it has had
 * an effect on any of its nodes. A power loss is a signal, and is played in process.c. */
#include <assert.h>
#include <errno.h>
#include <inttypes.h>

#include "chaos/experiment/experiment.h"
#include "chaos/nemesis/step/play.h"

/* Adds one node's evidence. The step stays pending while another node may still prove it. */
static void add_evidence(struct nemesis *nemesis, size_t record, bool has_effect, bool is_last,
                         const struct text *evidence)
{
    enum nemesis_proof proof = is_last ? NEMESIS_UNPROVED : NEMESIS_PENDING;
    has_effect |= nemesis->records[record].proof == NEMESIS_PROVED;
    nemesis_add_evidence(nemesis, record, has_effect ? NEMESIS_PROVED : proof, text_get(evidence));
}

bool nemesis_disk_has_failed(const struct nemesis *nemesis, size_t index)
{
    const struct nemesis_node *node = &nemesis->nodes[index];
    return node->is_damaged || node->had_disk_error ||
           (node->disk && !disk_fault_is_slow(node->disk) &&
            nemesis->cluster->count_disk(nemesis->context, index) > 0);
}

void nemesis_settle_disk(struct nemesis *nemesis, size_t index)
{
    struct nemesis_node *node = &nemesis->nodes[index];
    if (!node->disk)
        return;
    uint64_t count = nemesis->cluster->count_disk(nemesis->context, index);
    bool is_slow = disk_fault_is_slow(node->disk), is_last = true;
    struct text evidence = {0};
    text_append(&evidence, "%" PRIu64 " operation%s of %s %s", count, count == 1 ? "" : "s",
                nemesis->setup.experiment->cluster.nodes[index],
                !is_slow     ? "failed"
                : count == 1 ? "was delayed"
                             : "were delayed");
    node->had_disk_error |= count && !is_slow;
    node->disk = DISK_HEALTHY;
    for (size_t i = 0; i < nemesis->state.count; i++)
        is_last &= !nemesis->nodes[i].disk || nemesis->nodes[i].disk_record != node->disk_record;
    bool met_aim = nemesis_describe_aim(&nemesis->records[node->disk_record], index, &evidence);
    add_evidence(nemesis, node->disk_record, count > 0 && met_aim, is_last, &evidence);
    text_free(&evidence);
}

int nemesis_set_disk(struct nemesis *nemesis, size_t record, size_t index,
                     const struct disk_fault *fault, struct error *error)
{
    assert(disk_fault_lasts(fault->kind));
    struct text unused = {0};
    uint64_t requested_ns = nemesis_now(nemesis);
    nemesis_settle_disk(nemesis, index);
    int code = nemesis->cluster->set_disk(nemesis->context, index, fault, &unused, error);
    text_free(&unused);
    if (code < 0)
        return code;
    nemesis->nodes[index].disk = fault->kind;
    nemesis->nodes[index].disk_record = record;
    if (fault->kind)
        nemesis->records[record].proof = NEMESIS_PENDING;
    nemesis_state_changed(nemesis, fault->kind ? nemesis_now(nemesis) : requested_ns);
    return 0;
}

void nemesis_poll_damage(struct nemesis *nemesis, bool last)
{
    size_t counts[RULESET_NODES_MAX] = {0};
    for (size_t k = 0; k < nemesis->played; k++) {
        const struct nemesis_record *record = &nemesis->records[k];
        bool was_read = false, waits = record->proof == NEMESIS_PENDING;
        if (record->step->action != EXPERIMENT_DISK || !disk_fault_damages(record->step->disk.kind))
            continue;
        for (size_t i = 0; i < nemesis->state.count; i++) {
            if (node_set_has(record->nodes, i) && waits)
                was_read |= nemesis->cluster->has_read_damage(nemesis->context, i, counts[i]);
            counts[i] += node_set_has(record->nodes, i);
        }
        if (was_read)
            nemesis_add_evidence(nemesis, k, NEMESIS_PROVED, "the damaged file was read");
        else if (waits && last)
            nemesis_add_evidence(nemesis, k, NEMESIS_UNPROVED,
                                 "the damaged file was never read: choose another with 'path'");
    }
}

[[nodiscard]]
static int damage_disk(struct nemesis *nemesis, size_t record, size_t index,
                       struct disk_fault fault, struct error *error)
{
    const char *name = nemesis->setup.experiment->cluster.nodes[index];
    struct text evidence = {0};
    if (nemesis->cluster->state(nemesis->context, index) != CLUSTER_DOWN)
        return error_set(error, -EINVAL,
                         "%s is not down, so its files can't be damaged: kill or stop it first",
                         name);
    fault.seed += index;
    int code = nemesis->cluster->set_disk(nemesis->context, index, &fault, &evidence, error);
    if (code == 0 && !evidence.length)
        text_append(&evidence, "%s has no matching file with any content", name);
    bool waits = nemesis->cluster->has_read_damage &&
                 (code > 0 || nemesis->records[record].proof == NEMESIS_PENDING);
    if (code >= 0)
        add_evidence(nemesis, record, code > 0 && !waits, !waits, &evidence);
    nemesis_note_effect(nemesis, index, text_get(&evidence));
    nemesis->nodes[index].is_damaged |= code > 0;
    text_free(&evidence);
    return code < 0 ? code : 0;
}

int nemesis_change_disks(struct nemesis *nemesis, size_t record, struct error *error)
{
    const struct disk_fault *fault = &nemesis->records[record].named->disk;
    int code = 0;
    for (size_t i = 0; code == 0 && i < nemesis->state.count; i++)
        if (node_set_has(nemesis->records[record].nodes, i))
            code = disk_fault_lasts(fault->kind)
                       ? nemesis_set_disk(nemesis, record, i, fault, error)
                       : damage_disk(nemesis, record, i, *fault, error);
    return code;
}

[[nodiscard]]
static int change_disks(struct play *play, struct error *error)
{
    if (!play->step->disk.aim.during)
        return nemesis_change_disks(play->nemesis, play->index, error);
    nemesis_begin_aim(play);
    return 0;
}

static bool is_supported(const struct nemesis *nemesis)
{
    return nemesis->cluster->set_disk != NULL;
}

static void introduce(const struct experiment_step *step, struct text *out)
{
    text_append(out, "disk %s on ",
                step->disk.kind ? disk_fault_name(step->disk.kind) : "healthy again");
}

static bool find_fault(const struct nemesis *nemesis, size_t node, size_t *record)
{
    *record = nemesis->nodes[node].disk_record;
    return nemesis->nodes[node].disk != DISK_HEALTHY;
}

const struct step_player step_player_disk = {.is_supported = is_supported,
                                             .introduce = introduce,
                                             .play = change_disks,
                                             .find_fault = find_fault};
const struct step_player step_player_power_off = {.is_supported = is_supported,
                                                  .play = nemesis_send_signal};
