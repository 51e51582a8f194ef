#include "chaos/run/tell.h"

#include <string.h>

#include "chaos/report/report.h"
#include "chaos/timeline/verdict.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/units.h"

#define SIDES_INTERVAL_NS NS_PER_S
#define ALL_INTERVAL_NS (5 * NS_PER_S) /* while nothing is partitioned */

static const char *node_name(const struct teller *teller, size_t node)
{
    return teller->experiment->cluster.nodes[node];
}

void tell_load(struct teller *teller, uint64_t start_ns)
{
    const struct experiment *experiment = teller->experiment;
    char duration[UNITS_TEXT_MAX];
    teller->counts_ns = start_ns;
    story_set_origin(teller->story, start_ns);
    story_say(teller->story, start_ns, STORY_PLAIN,
              "%u client%s, %u operations per second in total, for %s",
              experiment->workload.clients, experiment->workload.clients == 1 ? "" : "s",
              experiment->workload.rate_per_s,
              units_format_duration(experiment->duration_ns, duration));
    story_say(teller->story, start_ns, STORY_PLAIN,
              "counts are operations since the last count (refused: not applied; unknown: possibly "
              "applied)");
}

void tell_role(const struct teller *teller, const char *before,
               const struct report_role_change *now)
{
    const struct experiment_cluster *cluster = &teller->experiment->cluster;
    const char *name = node_name(teller, now->node), *in_term = now->term[0] ? " in term " : "";
    if (verdict_is_leader(cluster, now->role))
        story_say(teller->story, now->at_ns, STORY_ROLE, "%s is the leader%s%s", name, in_term,
                  now->term);
    else if (verdict_is_leader(cluster, before))
        story_say(teller->story, now->at_ns, STORY_ROLE, "%s stepped down: its role is %s%s%s",
                  name, now->role, in_term, now->term);
}

void tell_step(const struct teller *teller, const struct nemesis_record *record,
               const char *evidence)
{
    bool ends =
        record->step->action == EXPERIMENT_HEAL || record->step->action == EXPERIMENT_CLEAR ||
        record->step->action == EXPERIMENT_RESUME || record->step->action == EXPERIMENT_RESTART;
    bool named = record->step->name[0] && !ends;
    story_say(teller->story, record->done_ns, ends ? STORY_HEAL : STORY_FAULT, "%s%s%s%s%s%s",
              record->became, named ? " (" : "", named ? record->step->name : "", named ? ")" : "",
              evidence ? ": " : "", evidence ? evidence : "");
    if (record->postponed_ns)
        story_say(
            teller->story, record->done_ns, STORY_PLAIN,
            "this step ended %.2f s late, so the rest of the timeline is postponed by as much",
            (double)record->postponed_ns / (double)NS_PER_S);
}

void tell_proof(const struct teller *teller, uint64_t at_ns, const struct nemesis_record *record)
{
    bool proved = record->proof == NEMESIS_PROVED;
    story_say(teller->story, at_ns, proved ? STORY_PLAIN : STORY_BAD, "%s: %s: %s", record->became,
              proved ? "took effect" : "NO EFFECT", record->evidence);
}

void tell_exit(const struct teller *teller, const struct nemesis_exit *exit)
{
    story_say(teller->story, exit->at_ns, STORY_BAD, "%s %s", node_name(teller, exit->node),
              exit->what);
}

/* Prints the outcomes on each side since the previous count, and starts a new count. */
static void tell_counts(struct teller *teller, uint64_t now_ns, const struct workload_counts *now)
{
    struct text line = {0};
    size_t count = teller->experiment->cluster.node_count;
    report_append_sides((const char(*)[RULESET_NAME_MAX])teller->experiment->cluster.nodes, count,
                        teller->side, teller->counts, now, &line);
    if (line.length)
        story_say(teller->story, now_ns, STORY_PLAIN, "%s", text_get(&line));
    text_free(&line);
    memcpy(teller->counts, now, sizeof(*now) * count);
    teller->counts_ns = now_ns;
}

void tell_sides(struct teller *teller, uint64_t now_ns, const uint8_t *side,
                const struct workload_counts *now)
{
    static const uint8_t none[EXPERIMENT_NODES_MAX];
    bool partitioned = memcmp(teller->side, none, sizeof(none)) != 0;
    bool changed = memcmp(side, teller->side, sizeof(teller->side)) != 0;
    uint64_t interval_ns = partitioned ? SIDES_INTERVAL_NS : ALL_INTERVAL_NS;
    if (changed || now_ns - teller->counts_ns >= interval_ns)
        tell_counts(teller, now_ns, now);
    memcpy(teller->side, side, sizeof(teller->side));
}

void tell_final(const struct teller *teller, const struct history_final *final, uint64_t began_ns)
{
    story_say(teller->story, final->at_ns, STORY_PLAIN,
              "final read: %zu elements read on %s in %.2f s", final->count, final->node,
              (double)(final->at_ns - began_ns) / (double)NS_PER_S);
}
