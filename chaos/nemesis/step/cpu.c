/* Plays the step `cpu`. It is proved if it has had an effect on any of its nodes. */
#include "chaos/nemesis/external.h"
#include "chaos/nemesis/step/play.h"
#include "proxy/base/units.h"

int nemesis_restore_cpu(struct nemesis *nemesis, size_t node, struct error *error)
{
    size_t record = nemesis->nodes[node].cpu_record;
    struct text evidence = {0};
    if (!nemesis->nodes[node].is_slow)
        return 0;
    nemesis->nodes[node].is_slow = false;
    enum nemesis_proof proof = NEMESIS_UNPROVED;
    for (size_t i = 0; i < nemesis->state.count; i++)
        if (nemesis->nodes[i].is_slow && nemesis->nodes[i].cpu_record == record)
            proof = NEMESIS_PENDING;
    if (nemesis->cluster->measure_cpu(nemesis->context, node, &evidence) ||
        nemesis->records[record].proof == NEMESIS_PROVED)
        proof = NEMESIS_PROVED;
    nemesis_add_evidence(nemesis, record, proof, text_get(&evidence));
    text_free(&evidence);
    nemesis_state_changed(nemesis, nemesis_now(nemesis));
    return nemesis->cluster->set_cpu(nemesis->context, node, 0, error);
}

[[nodiscard]]
static int set_share(struct play *play, size_t node, struct error *error)
{
    struct nemesis *nemesis = play->nemesis;
    int code = nemesis_restore_cpu(nemesis, node, error);
    if (code < 0 || !play->step->cpu_ppb)
        return code;
    code = nemesis->cluster->set_cpu(nemesis->context, node, play->step->cpu_ppb, error);
    if (code < 0)
        return code;
    nemesis->nodes[node].is_slow = true;
    nemesis->nodes[node].cpu_record = play->index;
    play->record->proof = NEMESIS_PENDING;
    nemesis_state_changed(nemesis, nemesis_now(nemesis));
    return 0;
}

[[nodiscard]]
static int set_shares(struct play *play, struct error *error)
{
    char share[UNITS_TEXT_MAX];
    int code = 0;
    text_append(&play->description, " %s",
                play->step->cpu_ppb ? units_format_probability(play->step->cpu_ppb, share)
                                    : "back to full speed");
    for (node_set nodes = play->record->nodes; code == 0 && nodes; nodes &= nodes - 1)
        code = set_share(play, node_set_first(nodes), error);
    return code;
}

static bool is_supported(const struct nemesis *nemesis)
{
    return nemesis->cluster->set_cpu != NULL;
}

static bool find_fault(const struct nemesis *nemesis, size_t node, size_t *record)
{
    *record = nemesis->nodes[node].cpu_record;
    return nemesis->nodes[node].is_slow;
}

uint32_t external_find_cpu_share(const struct nemesis *nemesis, size_t node)
{
    size_t record;
    return find_fault(nemesis, node, &record) ? nemesis->records[record].step->cpu_ppb : 0;
}

const struct step_player step_player_cpu = {
    .is_supported = is_supported, .play = set_shares, .find_fault = find_fault};
