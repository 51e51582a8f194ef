/* Lets the random nemesis react to the log lines that match its triggers.
 *
 * A trigger fires at most once in an interval. After its first effect it skips half of its chances,
 * so that a node can also complete whatever the line announces. */
#include <string.h>

#include "chaos/experiment/experiment.h"
#include "chaos/nemesis/random/generator.h"

enum { REPLAY_WAIT_INTERVALS = 8 }; /* A replay waits this long for a line that is late. */

bool reaction_note_line(struct generator *generator, size_t trigger, struct nemesis_match match)
{
    const struct nemesis *nemesis = generator->nemesis;
    struct generator_trigger *state = &generator->triggers[trigger];
    uint64_t now_ns = nemesis_timeline_ns(nemesis), previous_ns = state->last_line_ns;
    state->last_line_ns = match.seen_ns;
    if (nemesis->is_starting && now_ns >= nemesis->setup.experiment->startup_ns)
        return false;
    if (state->pending.seen_ns || now_ns < state->next_ns || now_ns >= generator->end_ns ||
        node_set_has(generator->options->spared, match.writer))
        return false;
    if (nemesis_trigger_had_effect(generator->options->triggers[trigger], nemesis->records,
                                   nemesis->played) &&
        (!generator_may_react(generator) || generator_chance(generator, 50))) {
        state->next_ns = now_ns + generator->options->interval_ns;
        return false;
    }
    /* A replay should react to this line, and not to the previous one. */
    match.armed_ns =
        previous_ns ? previous_ns + (match.seen_ns - previous_ns) / 2 : nemesis->setup.start_ns;
    state->pending = match;
    return true;
}

/* Faults that interrupt the node at once make the best use of the moment. */
static unsigned choose_kinds(const struct generator *generator)
{
    unsigned kinds =
        generator->options->kinds & ~experiment_nemesis_kinds_needing(NEMESIS_NEEDS_REQUESTS);
    unsigned abrupt = kinds & (1U << NEMESIS_PARTITION | 1U << NEMESIS_KILL | 1U << NEMESIS_PAUSE |
                               1U << NEMESIS_POWER_OFF);
    if (generator->nemesis->is_starting)
        kinds &= NEMESIS_STARTUP_KINDS;
    return abrupt ? abrupt : kinds;
}

void reaction_interrupt(struct generator *generator, size_t node)
{
    generator->target = node_set_of(node);
    pattern_inject_simple(generator, choose_kinds(generator), node);
    generator->target = 0;
}

static void inject(struct generator *generator, size_t trigger, struct nemesis_match match)
{
    struct nemesis *nemesis = generator->nemesis;
    const struct experiment_nemesis *options = generator->options;
    if (nemesis->cluster->state(nemesis->context, match.writer) != CLUSTER_RUNNING)
        return;
    /* The writer may still be starting, or waiting to become a member. */
    generator->healthy |= node_set_of(match.writer);
    generator->outsiders &= ~node_set_of(match.writer);
    reaction_interrupt(generator, match.writer);
    for (size_t i = nemesis->played; i < nemesis->record_count; i++) {
        struct nemesis_record *record = &nemesis->records[i];
        if (!record->owned_step || record->is_automatic)
            continue;
        struct experiment_trigger *when = &record->owned_step->when;
        memcpy(when->pattern, options->triggers[trigger], sizeof(when->pattern));
        when->within_ns = REPLAY_WAIT_INTERVALS * options->interval_ns;
        record->match = match;
        generator->triggers[trigger].next_ns = generator->now_ns + options->interval_ns;
        return;
    }
}

void reaction_play(struct generator *generator)
{
    for (size_t i = 0; i < generator->options->trigger_count; i++) {
        struct nemesis_match *pending = &generator->triggers[i].pending;
        if (pending->seen_ns &&
            nemesis_now(generator->nemesis) <= pending->seen_ns + NEMESIS_TICK_NS) {
            if (!generator_begin_turn(generator))
                continue;
            inject(generator, i, *pending);
        }
        pending->seen_ns = 0;
    }
}
