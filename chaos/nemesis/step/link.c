/* Plays the faults on links, and the step `clear`. */
#include <stdlib.h>

#include "chaos/experiment/step/link.h"
#include "chaos/nemesis/step/play.h"

static void introduce(const struct experiment_step *step, struct text *out)
{
    text_append(out, "%s ", step_link_word(step));
}

[[nodiscard]]
static int add_fault(struct play *play, struct error *error)
{
    const struct experiment_step *step = play->step;
    struct cluster_rule *rule = nemesis_stage_rule(play->nemesis, play->index);
    struct ruleset_link *links =
        selection_links(step, &play->selection, play->view.nodes, &rule->fault_count);
    (void)error;
    rule->faults = memory_allocate_zeroed(rule->fault_count, sizeof(*rule->faults));
    for (size_t i = 0; i < rule->fault_count; i++) {
        rule->faults[i] = step->fault;
        rule->faults[i].link = links[i];
        rule->faults[i].both_ways = step->both_ways;
        selection_fault_name(step->name, i, rule->faults[i].name);
    }
    free(links);
    return 0;
}

/* Clock, disk and CPU faults have no names, so `clear: all` ends them, too. */
[[nodiscard]]
static int clear(struct play *play, struct error *error)
{
    static const struct clock_rule true_time;
    struct nemesis *nemesis = play->nemesis;
    const char *name = play->step->name;
    int code = nemesis_stage_end(nemesis, play->record, false, name, error);
    for (size_t i = 0; code == 0 && !*name && i < play->view.count; i++) {
        const struct nemesis_node *node = &nemesis->nodes[i];
        bool is_external = play->record->is_external;
        if (!clock_rule_same(&node->clock.rule, &true_time) &&
            nemesis_may_end(nemesis, node->clock_record, is_external))
            code = nemesis_set_clock(nemesis, i, &true_time, error);
        if (code == 0 && node->disk && nemesis_may_end(nemesis, node->disk_record, is_external))
            code = nemesis_set_disk(nemesis, play->index, i, &play->step->disk, error);
        if (code == 0 && node->is_slow && nemesis_may_end(nemesis, node->cpu_record, is_external))
            code = nemesis_restore_cpu(nemesis, i, error);
    }
    return code;
}

const struct step_player step_player_fault = {
    .is_supported = nemesis_has_network, .introduce = introduce, .play = add_fault};
const struct step_player step_player_clear = {.play = clear};
