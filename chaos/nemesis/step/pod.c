/* Plays the steps that make Kubernetes replace pods.
 *
 * Kubernetes decides when each node goes down and comes back, so the nemesis only follows it. It
 * keeps doing so after a step has timed out, because a rollout cannot be cancelled. */
#include <errno.h>

#include "chaos/experiment/experiment.h"
#include "chaos/nemesis/step/play.h"
#include "proxy/base/units.h"

[[nodiscard]]
static int replace(struct play *play, struct error *error)
{
    struct nemesis *nemesis = play->nemesis;
    int code = nemesis->cluster->replace(nemesis->context, play->step, &play->record->nodes, error);
    if (code < 0)
        return code;
    for (size_t i = 0; i < play->view.count; i++) {
        if (!node_set_has(play->record->nodes, i))
            continue;
        nemesis->nodes[i].replacement = CLUSTER_POD_OLD;
        nemesis->nodes[i].replacement_record = play->index;
    }
    nemesis->replacing |= play->record->nodes;
    nemesis->replacement_count++;
    nemesis_state_changed(nemesis, play->record->played_ns);
    return 0;
}

static void note_progress(struct nemesis *nemesis, size_t i, enum cluster_replacement progress)
{
    struct nemesis_node *node = &nemesis->nodes[i];
    if (progress != node->replacement && node->replacement < CLUSTER_POD_NEW) {
        node->process_record = node->replacement_record;
        node->signalled_ns = nemesis_now(nemesis);
        nemesis->state.alive &= ~node_set_of(i);
        nemesis->state.exit[i] = CHECK_EXIT_NONE;
        node_set_put(&nemesis->state.restarting, i, progress >= CLUSTER_POD_NEW);
        nemesis_state_changed(nemesis, node->signalled_ns);
    }
    node->replacement = progress;
    node_set_put(&nemesis->replacing, i, progress != CLUSTER_POD_SETTLED);
}

int nemesis_follow_replacements(struct nemesis *nemesis, struct error *error)
{
    for (node_set left = nemesis->replacing; left; left &= left - 1) {
        size_t node = node_set_first(left);
        int progress = nemesis->cluster->poll_replacement(nemesis->context, node, error);
        if (progress < 0)
            return progress;
        note_progress(nemesis, node, (enum cluster_replacement)progress);
    }
    return 0;
}

/* The record is already unproved if a new pod has crashed. The step then waits no longer. */
[[nodiscard]]
static int confirm(struct nemesis *nemesis, size_t index)
{
    const struct nemesis_record *record = &nemesis->records[index];
    node_set late = record->nodes & nemesis->replacing;
    struct text evidence = {0};
    char within[UNITS_TEXT_MAX];
    if (late && record->proof != NEMESIS_UNPROVED &&
        nemesis_now(nemesis) < record->played_ns + record->step->within_ns)
        return -EAGAIN;
    if (late)
        text_append(&evidence, "it was not complete within %s: ",
                    units_format_duration(record->step->within_ns, within));
    for (node_set left = late ?: record->nodes; left; left &= left - 1) {
        nemesis->cluster->describe_replacement(nemesis->context, node_set_first(left), &evidence);
        text_append(&evidence, "%s", left & (left - 1) ? "; " : "");
    }
    if (record->proof != NEMESIS_UNPROVED)
        nemesis_set_proof(nemesis, index, late ? NEMESIS_UNPROVED : NEMESIS_PROVED,
                          text_get(&evidence));
    text_free(&evidence);
    nemesis->replacement_count--;
    nemesis_state_changed(nemesis, nemesis_now(nemesis));
    return 0;
}

static bool is_supported(const struct nemesis *nemesis)
{
    return nemesis->cluster->replace != NULL;
}

static void introduce_rollout(const struct experiment_step *step, struct text *out)
{
    text_append(out, "rollout %s", step->workload);
}

const struct step_player step_player_delete = {
    .is_supported = is_supported, .play = replace, .confirm = confirm};
const struct step_player step_player_rollout = {.is_supported = is_supported,
                                                .introduce = introduce_rollout,
                                                .play = replace,
                                                .confirm = confirm};
