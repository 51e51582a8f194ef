/* Decides when the random nemesis injects a fault.
 *
 * The seed first draws the character of the run: how dense and how long the faults are, and which
 * patterns it uses. Leaving patterns out (swarm testing) lets the others go deeper. A timer then
 * begins faults at random times, and elections and votes trigger reactions.
 *
 * The generator adds a step only at the moment at which it is played. The step names its nodes and
 * has a `for`, so it never waits and always finds its nodes in the right state. Its fault ends
 * before the next step of the experiment's own timeline, and before the quiet time. */
#include "chaos/nemesis/random/generator.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/experiment.h"
#include "chaos/experiment/step/step.h"
#include "chaos/experiment/type.h"
#include "proxy/base/array.h"
#include "proxy/base/minmax.h"
#include "proxy/base/monotonic.h"

#define TRAFFIC_POLL_NS (200 * NS_PER_MS)
enum { PROOF_ATTEMPTS = 12 }; /* A kind that has had no effect is preferred this many times. */

/* ---- random choices -------------------------------------------------------------------------- */

uint64_t generator_below(struct generator *generator, uint64_t bound)
{
    return random_below(random_next(&generator->random), bound);
}

bool generator_chance(struct generator *generator, unsigned percent)
{
    return generator_below(generator, 100) < percent;
}

/* Uses rejection sampling, in which a value is accepted with a probability inversely proportional
 * to its size. */
uint64_t generator_spread(struct generator *generator, uint64_t low, uint64_t high)
{
    unsigned doublings = 1;
    while (low << doublings < high)
        doublings++;
    for (;;) {
        uint64_t base = low << generator_below(generator, doublings);
        uint64_t value = base + generator_below(generator, base);
        if (high <= low || (value <= high && generator_below(generator, value) < base))
            return high <= low ? low : value;
    }
}

uint64_t generator_duration(struct generator *generator, uint64_t low_ns, uint64_t high_ns)
{
    uint64_t low_ms = low_ns < NS_PER_MS ? 1 : low_ns / NS_PER_MS;
    return generator_spread(generator, low_ms, high_ns / NS_PER_MS) * NS_PER_MS;
}

node_set generator_draw_one(struct generator *generator, node_set nodes)
{
    for (uint64_t skip = nodes ? generator_below(generator, node_set_count(nodes)) : 0; skip;
         skip--)
        nodes &= nodes - 1;
    return nodes & ~(nodes - 1);
}

node_set generator_find_leader(const struct generator *generator)
{
    int leader = nemesis_find_leader(generator->nemesis);
    return leader == SELECT_NO_LEADER ? 0 : node_set_of((size_t)leader);
}

node_set generator_draw_some(struct generator *generator, node_set nodes, size_t count)
{
    node_set drawn = 0;
    while (count-- > 0)
        drawn |= generator_draw_one(generator, nodes & ~drawn);
    return drawn;
}

bool generator_allows(const struct generator *generator, enum nemesis_kind kind)
{
    return generator->options->kinds >> kind & 1;
}

node_set generator_find_faulty(const struct generator *generator)
{
    node_set faulty = generator->all & ~generator->healthy;
    for (size_t i = 0; i < generator->node_count; i++)
        faulty |= generator->nodes[i].faulty_until_ns > generator->now_ns ? node_set_of(i) : 0;
    return faulty & ~generator->outsiders;
}

node_set generator_victims(struct generator *generator, size_t first, size_t count,
                           node_set candidates)
{
    const struct experiment_nemesis *options = generator->options;
    node_set victims = 0, faulty = generator_find_faulty(generator);
    candidates &= ~(options->spared | (count < generator->node_count ? generator->outsiders : 0));
    candidates &= generator->target ? generator->target : generator->all;
    for (size_t node = first; candidates && node_set_count(victims) < count;
         node = generator_below(generator, generator->node_count)) {
        size_t harmed = node_set_count(faulty | victims | node_set_of(node));
        if (!options->spares_majority || 2 * harmed < node_set_count(generator->voters))
            victims |= candidates & node_set_of(node);
        candidates &= ~node_set_of(node);
    }
    return victims;
}

/* ---- adding steps ---------------------------------------------------------------------------- */

/* No two faults end at the same instant. A replay could not tell their order, and the end of a link
 * fault would wait for traffic. */
static bool is_instant_taken(const struct nemesis *nemesis, uint64_t at_ns)
{
    for (size_t i = nemesis->played; i < nemesis->record_count; i++) {
        const struct experiment_step *step = nemesis->records[i].step;
        if (step->at_ns + step->for_ns == at_ns)
            return true;
    }
    return false;
}

static void name_step(const struct nemesis *nemesis, struct experiment_step *step)
{
    const struct experiment *experiment = nemesis->setup.experiment;
    bool is_taken = true;
    for (size_t number = nemesis->step_count + 1; is_taken; number += EXPERIMENT_STEPS_MAX) {
        snprintf(step->name, sizeof(step->name), "random-%zu", number);
        is_taken = false;
        for (size_t i = 0; i < experiment->step_count; i++)
            is_taken |= strcmp(experiment->steps[i].name, step->name) == 0;
    }
}

static void add_group(const struct generator *generator, struct experiment_step *step,
                      node_set nodes)
{
    struct experiment_group group = {0};
    for (size_t i = 0; i < generator->node_count; i++) {
        struct experiment_selector member = {0};
        if (!node_set_has(nodes, i))
            continue;
        memcpy(member.name, generator->nemesis->setup.experiment->cluster.nodes[i],
               sizeof(member.name));
        ARRAY_APPEND(group.members, group.count, member);
    }
    ARRAY_APPEND(step->groups, step->group_count, group);
}

static const struct experiment_step *enqueue(struct generator *generator,
                                             const struct experiment_step *step)
{
    struct experiment_step *owned = memory_copy(step, 1, sizeof(*step));
    struct text text = {0};
    step_format_action(step, &text);
    owned->text = text.data;
    owned->line = generator->options->line;
    owned->column = generator->options->column;
    nemesis_add(generator->nemesis, owned);
    return owned;
}

const struct experiment_step *generator_add(struct generator *generator,
                                            struct experiment_step step, node_set victims,
                                            node_set first, node_set second)
{
    assert(!((victims | first | second) & ~generator->all));
    struct nemesis *nemesis = generator->nemesis;
    bool is_network = step_is_partition(step.action) || step_has_link_fault(step.action);
    bool has_two_groups =
        is_network && !step.shape && step_type_of(step.action)->operand != STEP_TAKES_NODES;
    if (step_stops_nodes(step.action) && step_can_lose_data(&step) &&
        stuck_forbids_restart(generator, victims))
        return NULL;
    if (generator->options->spares_starting && step_stops_nodes(step.action) &&
        victims & ~nemesis->state.alive)
        return NULL;
    bool needs_restart =
        step_type_of(step.action)->ended_by == &step_type_restart || step_starts_nodes(step.action);
    if (needs_restart && victims & nemesis->setup.experiment->nemesis.kept_running)
        return NULL;
    if (step_stops_nodes(step.action) && victims & generator->options->never_paused)
        return NULL;
    moment_aim(generator, &step, victims);
    uint64_t *length_ns = step_sends_request(step.action) ? &step.within_ns : &step.for_ns;
    uint64_t end_ns = generator->now_ns + *length_ns;
    if (*length_ns) {
        end_ns = end_ns < generator->limit_ns ? end_ns : generator->limit_ns;
        while (end_ns >= generator->now_ns + NS_PER_MS && is_instant_taken(nemesis, end_ns))
            end_ns -= NS_PER_MS;
        if (end_ns < generator->now_ns + NS_PER_MS)
            return NULL;
    }
    if (!victims || (has_two_groups && !(first && second)) ||
        nemesis->step_count >= EXPERIMENT_STEPS_MAX)
        return NULL;
    step.at_ns = generator->now_ns;
    *length_ns = end_ns - step.at_ns;
    add_group(generator, &step, first);
    if (has_two_groups)
        add_group(generator, &step, second);
    if (is_network)
        name_step(nemesis, &step);
    else if (!step_is_setting(step.action) && !step_sends_request(step.action))
        generator->healthy &= ~victims;
    bool changes_members = step_type_of(step.action)->change == STEP_CHANGES_MEMBERS;
    bool impairs_victims = changes_members || !step_sends_request(step.action);
    for (size_t i = 0; impairs_victims && i < generator->node_count; i++)
        if (node_set_has(victims, i) && generator->nodes[i].faulty_until_ns < end_ns)
            generator->nodes[i].faulty_until_ns = end_ns;
    if (generator->now_ns >=
        generator->healed_ns + REST_INTERVALS * generator->options->interval_ns)
        generator->burst_ns = generator->now_ns;
    if (impairs_victims && generator->healed_ns < end_ns)
        generator->healed_ns = end_ns;
    if (impairs_victims)
        stuck_note_fault(generator);
    if (changes_members) {
        generator->voters &= ~victims;
        generator->outsiders &= ~victims;
    }
    return enqueue(generator, &step);
}

void generator_add_complete(struct generator *generator, struct experiment_step *step)
{
    if (step_changes_network(step->action))
        name_step(generator->nemesis, step);
    enqueue(generator, step);
}

void generator_add_command(struct generator *generator, const struct experiment_step *command,
                           node_set nodes)
{
    struct experiment_step step = {
        .action = command->action, .at_ns = generator->now_ns, .within_ns = command->within_ns};
    memcpy(step.name, command->name, sizeof(step.name));
    for (size_t i = 0; i < command->command.count; i++)
        ARRAY_APPEND(step.command.items, step.command.count,
                     memory_copy_text(command->command.items[i]));
    add_group(generator, &step, nodes);
    enqueue(generator, &step);
}

void generator_end(struct generator *generator, const struct experiment_step *step)
{
    struct nemesis *nemesis = generator->nemesis;
    uint64_t end_ns = generator->now_ns;
    while (is_instant_taken(nemesis, end_ns))
        end_ns += NS_PER_MS;
    for (size_t i = 0; step && i < nemesis->played && end_ns < step->at_ns + step->for_ns; i++)
        if (nemesis->records[i].step == step)
            nemesis_plan_end(nemesis, i, end_ns);
}

bool generator_may_cut(struct generator *generator, node_set nodes)
{
    return generator_allows(generator, NEMESIS_PARTITION) && !generator->needs_proof &&
           generator_victims(generator, 0, generator->node_count, nodes) == nodes;
}

const struct experiment_step *generator_cut_off(struct generator *generator, node_set nodes,
                                                uint64_t intervals)
{
    struct experiment_step step = {.action = EXPERIMENT_CUT,
                                   .both_ways = true,
                                   .for_ns = intervals * generator->options->interval_ns};
    if (!generator_may_cut(generator, nodes))
        return NULL;
    return generator_add(generator, step, nodes, nodes, generator->all & ~nodes);
}

/* ---- patterns with several stages ------------------------------------------------------------ */

void generator_postpone(struct generator *generator, uint64_t until_ns)
{
    generator->next_fault_ns = generator->postponed_until_ns = until_ns;
}

bool generator_is_calm(const struct generator *generator)
{
    return generator->healed_ns < generator->now_ns && !(generator->voters & ~generator->healthy);
}

void generator_play_when_calm(struct generator *generator, pattern_fn *pattern, size_t node)
{
    if (generator_is_calm(generator) && !generator->needs_proof) {
        pattern(generator, node);
        return;
    }
    generator->deferred = pattern;
    generator_postpone(generator, max_uint64(generator->healed_ns, generator->now_ns) +
                                      generator->options->interval_ns / 2);
}

void generator_reserve(struct generator *generator, uint64_t end_ns)
{
    for (size_t node = 0; node < generator->node_count; node++)
        generator->nodes[node].plan = NULL;
    generator->healed_ns = end_ns;
    stuck_note_fault(generator);
    generator_postpone(generator,
                       end_ns + generator_duration(generator, 0, generator->options->interval_ns));
}

void generator_plan(struct generator *generator, size_t node, pattern_fn *stage, uint64_t at_ns)
{
    generator->nodes[node].plan = stage;
    generator->nodes[node].plan_ns = at_ns;
}

void generator_await(struct generator *generator, enum pattern_trigger trigger, pattern_fn *stage,
                     uint64_t intervals)
{
    uint64_t until_ns = generator->now_ns + intervals * generator->options->interval_ns;
    generator->awaited = (struct generator_awaited){trigger, stage, until_ns};
    generator_postpone(generator, until_ns);
}

/* ---- faults at random times ------------------------------------------------------------------ */

unsigned generator_find_missing_kinds(const struct generator *generator)
{
    const struct nemesis *nemesis = generator->nemesis;
    struct nemesis_tally tally =
        nemesis_count_kinds(generator->options, nemesis->records, nemesis->record_count);
    for (unsigned kind = 0; kind < NEMESIS_KINDS; kind++)
        if (tally.injected[kind] + generator->idle_draws[kind] >= PROOF_ATTEMPTS)
            tally.missing &= ~(1U << kind);
    return tally.missing;
}

/* A request has an effect only while the cluster works. The missing kinds of requests therefore
 * come before all faults, unless they have not succeeded in the first half of the time. */
static unsigned find_urgent_requests(const struct generator *generator)
{
    unsigned requests = experiment_nemesis_kinds_needing(NEMESIS_NEEDS_REQUESTS);
    return generator->now_ns < generator->end_ns / 2
               ? generator_find_missing_kinds(generator) & requests
               : 0;
}

/* Draws one of the timer's patterns for these kinds. `extra` is added to every weight. */
static const struct pattern *draw_pattern(struct generator *generator, unsigned kinds,
                                          unsigned extra)
{
    const struct pattern *drawn = NULL;
    uint64_t sum = 0;
    for (size_t i = 0; i < generator->pattern_count; i++) {
        uint64_t weight = generator->weights[i] + extra;
        if (patterns[i].trigger != PATTERN_TIMER || !(kinds >> patterns[i].kind & 1) || !weight)
            continue;
        sum += weight;
        drawn = generator_below(generator, sum) < weight ? &patterns[i] : drawn;
    }
    return drawn;
}

void generator_disturb(struct generator *generator, size_t node)
{
    unsigned kinds =
        1U << NEMESIS_PARTITION | 1U << NEMESIS_KILL | 1U << NEMESIS_PAUSE | 1U << NEMESIS_DELAY;
    const struct pattern *pattern = draw_pattern(generator, kinds & generator->options->kinds, 0);
    if (pattern)
        pattern->inject(generator, node);
}

/* Returns the time until the next fault. A long run spreads its limited number of steps evenly. */
static uint64_t draw_gap_ns(struct generator *generator, unsigned missing)
{
    uint64_t left_ns = generator->end_ns - generator->now_ns, mean_ns = generator->gap_ns;
    uint64_t interval_ns = generator->options->interval_ns;
    uint64_t hurried_ns = left_ns / (4 * (size_t)__builtin_popcount(missing) + 1);
    uint64_t paced_ns = 2 * left_ns / (EXPERIMENT_STEPS_MAX + 1 - generator->nemesis->step_count);
    mean_ns = paced_ns > mean_ns ? paced_ns : mean_ns;
    mean_ns = missing && hurried_ns < mean_ns ? hurried_ns : mean_ns;
    mean_ns = missing && interval_ns < mean_ns ? interval_ns : mean_ns;
    return (1 + generator_below(generator, 2 * mean_ns / NS_PER_MS + 1)) * NS_PER_MS;
}

static void inject_on_timer(struct generator *generator)
{
    unsigned missing = generator_find_missing_kinds(generator);
    if (generator->deferred) {
        generator->next_fault_ns = generator->now_ns + draw_gap_ns(generator, missing);
        generator->deferred(generator, generator_below(generator, generator->node_count));
        generator->deferred = NULL;
        return;
    }
    if (stuck_awaits_response(generator)) {
        generator->next_fault_ns = generator->now_ns + NEMESIS_TICK_NS;
        return;
    }
    if (stuck_kill_dependency(generator)) {
        generator->next_fault_ns = generator->now_ns + draw_gap_ns(generator, missing);
        return;
    }
    if (pattern_force_failover(generator) || (!missing && fault_free_play(generator)))
        return;
    uint64_t left_ns = generator->end_ns - generator->now_ns;
    bool has_one_kind = node_set_count(generator->options->kinds) == 1;
    /* A kind that keeps failing leaves some turns to the others, except in the last third. */
    bool insists = missing && (left_ns < generator->end_ns / 3 || generator_chance(generator, 80) ||
                               has_one_kind);
    unsigned kinds = insists ? missing : generator->options->kinds;
    /* A slow disk needs a node that serves. When time is short, the only node may not recover from
     * another fault soon enough, so the slow disk comes first. */
    if (missing >> NEMESIS_SLOW_DISK & 1 && generator->node_count == 1 &&
        left_ns < 10 * generator->options->interval_ns) {
        kinds = 1U << NEMESIS_SLOW_DISK;
        insists = true;
    }
    if (find_urgent_requests(generator)) {
        kinds = find_urgent_requests(generator);
        insists = true;
    }
    int leader = nemesis_find_leader(generator->nemesis);
    const struct pattern *pattern = draw_pattern(generator, kinds, insists);
    generator->needs_proof = insists;
    generator->next_fault_ns = generator->now_ns + draw_gap_ns(generator, missing);
    /* A long fault must not keep the kinds that are still missing from having an effect. A
     * single kind only has to leave time for a second attempt. */
    uint64_t limit_ns = generator->limit_ns;
    size_t reserved = has_one_kind ? 1 : 2;
    uint64_t share_ns =
        generator->now_ns + left_ns / (reserved * (size_t)__builtin_popcount(missing) + 1);
    generator->limit_ns = share_ns < limit_ns ? share_ns : limit_ns;
    bool waits = leader == SELECT_NO_LEADER && generator->waits_for_leader && !insists &&
                 generator_chance(generator, 90);
    bool aims = leader != SELECT_NO_LEADER &&
                !node_set_has(generator->options->spared, (size_t)leader) &&
                (insists || generator_chance(generator, 50));
    if (pattern && moment_draw_patience(generator, 1U << pattern->kind))
        generator->patience_ns = PATIENCE_INTERVALS * generator->options->interval_ns;
    if (pattern && !waits)
        pattern->inject(generator,
                        aims ? (size_t)leader : generator_below(generator, generator->node_count));
    generator->limit_ns = limit_ns;
    generator->needs_proof = false;
    generator->patience_ns = 0;
}

/* A bootstrap can take less than a millisecond on Sever's disk, so a random time would rarely hit
 * it. This power loss waits from the launch for one of the node's first syncs instead. */
static void interrupt_bootstrap(struct generator *generator, size_t node)
{
    enum { BOOTSTRAP_SYNCS = 16 };
    uint64_t startup_ns = generator->nemesis->setup.experiment->startup_ns;
    struct experiment_step step = {.action = EXPERIMENT_POWER_OFF, .disk.kind = DISK_POWER_OFF};
    step.for_ns = generator_duration(generator, startup_ns / 100, startup_ns / 4);
    step.disk.torn = generator_chance(generator, 50);
    step.disk.aim = (struct disk_aim){.during = DISK_SYNC,
                                      .skip = generator_below(generator, BOOTSTRAP_SYNCS),
                                      .within_ns = startup_ns};
    node_set victim = generator_victims(generator, node, 1, generator->healthy);
    generator_add(generator, step, victim, victim, 0);
}

static uint64_t draw_first_startup_fault_ns(struct generator *generator)
{
    const struct nemesis_setup *setup = &generator->nemesis->setup;
    if (generator_allows(generator, NEMESIS_POWER_OFF) && setup->cluster.operations->aim_disk &&
        generator_chance(generator, 50))
        return 0;
    return generator_duration(generator, 0, setup->experiment->startup_ns / 4);
}

/* A server does its most delicate work first, so the faults are densest at the beginning. They are
 * of the kinds after which every node must be able to start. Returns the time of the next one. */
static uint64_t disturb_startup(struct generator *generator)
{
    uint64_t startup_ns = generator->nemesis->setup.experiment->startup_ns;
    if (generator->now_ns >= startup_ns / 2)
        return UINT64_MAX;
    if (generator->healthy && generator->now_ns >= generator->next_startup_fault_ns) {
        size_t node = node_set_first(generator_draw_one(generator, generator->healthy));
        if (generator->next_startup_fault_ns)
            pattern_inject_simple(generator, generator->options->kinds & NEMESIS_STARTUP_KINDS,
                                  node);
        else
            interrupt_bootstrap(generator, node);
        generator->next_startup_fault_ns =
            generator->now_ns + generator_duration(generator, startup_ns / 20, startup_ns / 2);
    }
    return generator->healthy ? generator->next_startup_fault_ns : UINT64_MAX;
}

/* ---- reactions ------------------------------------------------------------------------------- */

bool generator_may_react(const struct generator *generator)
{
    uint64_t budget = EXPERIMENT_STEPS_MAX / 2 * generator->now_ns / generator->end_ns;
    return generator->nemesis->step_count <= EXPERIMENT_STEPS_MAX / 4 + budget &&
           !generator_find_missing_kinds(generator) &&
           generator->now_ns >= generator->postponed_until_ns;
}

/* Plans the reaction to an event at a node. It comes at once or after a short time. */
static void react(struct generator *generator, enum pattern_trigger trigger, size_t node)
{
    struct generator_node *subject = &generator->nodes[node];
    uint64_t interval_ns = generator->options->interval_ns;
    if (trigger == generator->awaited.trigger && generator->now_ns < generator->awaited.until_ns) {
        generator_plan(generator, node, generator->awaited.stage, generator->now_ns);
        generator->awaited.until_ns = generator->postponed_until_ns = 0;
        return;
    }
    if (!generator_may_react(generator))
        return;
    size_t offset = generator_below(generator, generator->pattern_count);
    for (size_t k = 0; k < generator->pattern_count; k++) {
        size_t i = (offset + k) % generator->pattern_count;
        bool fits = patterns[i].trigger == trigger || /* A candidate votes for itself. */
                    (patterns[i].trigger == PATTERN_VOTED && trigger == PATTERN_CAMPAIGNED);
        if (!fits || !generator_chance(generator, generator->weights[i]))
            continue;
        subject->plan = patterns[i].inject;
        subject->plan_ns = generator->now_ns;
        if (generator_chance(generator, trigger == PATTERN_ELECTED ? 70 : 30))
            subject->plan_ns += generator_duration(generator, interval_ns / 100, interval_ns / 2);
        return;
    }
}

static bool uses_reactions(const struct generator *generator)
{
    for (size_t i = 0; i < generator->pattern_count; i++)
        if (patterns[i].trigger > PATTERN_TIMER && generator_allows(generator, patterns[i].kind))
            return true;
    return false;
}

/* Polls the nodes' roles, using at most a fifth of the run. Returns whether any time passed.
 * While real nodes have a leader, the polls follow the interval, which reflects their speed. */
static bool poll_roles(struct generator *generator)
{
    enum { POLLS_PER_INTERVAL = 25 };
    node_set leaders = 0;
    struct nemesis *nemesis = generator->nemesis;
    uint64_t requested_ns = nemesis_now(nemesis);
    if (!nemesis->cluster->leads || !nemesis->setup.experiment->cluster.leader_line ||
        generator->now_ns < generator->next_poll_ns || !uses_reactions(generator))
        return false;
    for (size_t i = 0; i < generator->node_count; i++) {
        struct generator_node *node = &generator->nodes[i];
        uint64_t term = 0;
        if (!node_set_has(generator->healthy, i))
            continue;
        bool leads = nemesis->cluster->leads(nemesis->context, i, &term);
        enum pattern_trigger rise =
            term > generator->highest_term ? PATTERN_CAMPAIGNED : PATTERN_VOTED;
        generator->highest_term = term > generator->highest_term ? term : generator->highest_term;
        if (generator->has_started && (leads ? !node->leads : term > node->term))
            react(generator, leads ? PATTERN_ELECTED : rise, i);
        node_set_put(&leaders, i, leads);
        node->leads = leads;
        node->term = term > node->term ? term : node->term;
    }
    uint64_t took_ns = nemesis_now(nemesis) - requested_ns;
    generator->next_poll_ns = generator->now_ns + 5 * took_ns;
    uint64_t pause_ns = generator->options->interval_ns / POLLS_PER_INTERVAL;
    if (took_ns && leaders && pause_ns > NEMESIS_TICK_NS)
        generator->next_poll_ns += pause_ns;
    return took_ns > 0;
}

/* A node may shut down when it has no majority. Like an operator, the generator starts it again. */
static void note_exits(struct generator *generator)
{
    const struct nemesis *nemesis = generator->nemesis;
    for (; generator->exit_count < nemesis->exit_count; generator->exit_count++) {
        const struct nemesis_exit *exit = &nemesis->exits[generator->exit_count];
        struct generator_node *node = &generator->nodes[exit->node];
        uint64_t later_ns = generator->now_ns + generator->options->interval_ns;
        node->plan = NULL;
        /* A node that has found a damaged file would only exit again. */
        node->restarts = exit->excused && !exit->restarts && !nemesis->nodes[exit->node].is_damaged;
        node->restart_ns = later_ns < generator->end_ns ? later_ns : generator->end_ns;
    }
}

/* Runs a node's due actions, and returns the time of its next one. Only a restart may happen during
 * the quiet time. */
static uint64_t follow_plans(struct generator *generator, size_t index)
{
    struct generator_node *node = &generator->nodes[index];
    node_set one = node_set_of(index);
    if (node->restarts && node->restart_ns <= generator->now_ns) {
        node->restarts = false;
        if (generator->nemesis->state.exit[index] != CHECK_EXIT_NONE)
            generator_add(generator, (struct experiment_step){.action = EXPERIMENT_RESTART}, one,
                          one, 0);
    }
    if (node->plan && node->plan_ns <= generator->now_ns) {
        pattern_fn *plan = node->plan;
        node->plan = NULL;
        if (generator->now_ns < generator->end_ns && generator_victims(generator, index, 1, one))
            plan(generator, index);
    }
    uint64_t due_ns = node->plan ? node->plan_ns : UINT64_MAX;
    return node->restarts && node->restart_ns < due_ns ? node->restart_ns : due_ns;
}

/* ---- turns ----------------------------------------------------------------------------------- */

/* Draws again if the timer would be left without a pattern. Every kind has one. */
static void draw_weights(struct generator *generator)
{
    do {
        for (size_t i = 0; i < generator->pattern_count; i++) {
            bool is_used = generator_allows(generator, patterns[i].kind) &&
                           generator_chance(generator, patterns[i].seeds_percent);
            generator->weights[i] = is_used ? (unsigned)generator_spread(generator, 25, 100) : 0;
        }
    } while (generator->options->kinds && !draw_pattern(generator, generator->options->kinds, 0));
}

/* Faults on links are useless while the nodes do not talk to each other. A cluster that has peers,
 * a leader or replicas must talk, so there a silent link means that its traffic bypasses Sever. */
static unsigned find_idle_kinds(const struct nemesis *nemesis)
{
    const struct experiment *experiment = nemesis->setup.experiment;
    unsigned kinds = experiment->nemesis.kinds;
    unsigned links = kinds & experiment_nemesis_network_kinds();
    bool must_talk = experiment->nemesis.kinds_are_listed || experiment->cluster.leader_line ||
                     experiment->cluster.peer_template || experiment->audit.is_replicated;
    return !links || links == kinds || must_talk || !nemesis->cluster->nodes_have_talked ||
                   nemesis->cluster->nodes_have_talked(nemesis->context)
               ? 0
               : links;
}

/* The experiment's own kinds can still shrink when a startup with faults has ended. */
static void follow_traffic(struct generator *generator)
{
    struct nemesis *nemesis = generator->nemesis;
    bool polls = nemesis->periods.idle_kinds &&
                 generator->now_ns >= generator->next_traffic_poll_ns &&
                 generator->now_ns < generator->end_ns;
    if (polls) {
        generator->next_traffic_poll_ns = generator->now_ns + TRAFFIC_POLL_NS;
        nemesis->periods.idle_kinds = find_idle_kinds(nemesis);
    }
    generator->usable.kinds =
        nemesis->setup.experiment->nemesis.kinds & ~nemesis->periods.idle_kinds;
    if (polls && !nemesis->periods.idle_kinds)
        draw_weights(generator);
}

/* Each client gets a few turns, which show the nodes of an unknown system that accept writes. */
static uint64_t plan_baseline_ns(const struct generator *generator)
{
    enum { TURNS = 6 };
    const struct nemesis_setup *setup = &generator->nemesis->setup;
    const struct experiment_workload *workload = &setup->experiment->workload;
    if (!setup->cluster.has_unknown_timeouts || !experiment_workload_has_clients(workload))
        return 0;
    uint64_t turns_ns = TURNS * NS_PER_S * workload->clients / workload->rate_per_s;
    uint64_t most_ns = generator->end_ns / 6;
    return (turns_ns < most_ns ? turns_ns : most_ns) / NS_PER_MS * NS_PER_MS;
}

struct generator *generator_create(struct nemesis *nemesis)
{
    const struct experiment *experiment = nemesis->setup.experiment;
    const struct experiment_nemesis *options = &experiment->nemesis;
    if (!options->is_random)
        return NULL;
    struct generator *generator = memory_allocate_zeroed(1, sizeof(*generator));
    uint64_t interval_ns = options->interval_ns;
    generator->nemesis = nemesis;
    nemesis->periods.idle_kinds = find_idle_kinds(nemesis);
    generator->usable = *options;
    generator->usable.kinds &= ~nemesis->periods.idle_kinds;
    generator->options = &generator->usable;
    assert(pattern_count <= PATTERNS_MAX);
    generator->pattern_count = pattern_count;
    unsigned unused = experiment_nemesis_optional_kinds() & ~options->kinds;
    while (unused >> patterns[generator->pattern_count - 1].kind & 1)
        generator->pattern_count--;
    generator->random.key = random_key_fold_text(nemesis->setup.seed, "random nemesis");
    generator->node_count = experiment->cluster.node_count;
    generator->all = node_set_all(generator->node_count);
    generator->end_ns = experiment->duration_ns - options->quiet_ns;
    generator->gap_ns = generator_duration(generator, interval_ns / 4, interval_ns * 4);
    generator->length_ns = generator_duration(generator, interval_ns * 2, interval_ns * 8);
    generator->waits_for_leader =
        experiment->cluster.leader_line && generator_chance(generator, 50);
    draw_weights(generator);
    if (nemesis->setup.cluster.has_unknown_timeouts &&
        experiment_nemesis_forces_failover(experiment))
        generator->failover = FAILOVER_WANTED;
    generator->next_fault_ns = generator_duration(generator, interval_ns / 2, interval_ns);
    /* A cluster that has faults from its start may never serve. Most seeds therefore let it start
     * without faults, and the others have a fault-free interval after their first faults. Clients
     * with sessions need longer, because they must open their sessions first. */
    bool opens_sessions = experiment->workload.resend == EXPERIMENT_RESEND_IN_SESSION;
    bool starts_early = experiment->cluster.simulates_startup && generator_chance(generator, 20);
    if (experiment->cluster.simulates_startup && !starts_early)
        generator->next_fault_ns += (opens_sessions ? 4 : 2) * interval_ns;
    fault_free_plan(generator, starts_early);
    generator->baseline_ns = plan_baseline_ns(generator);
    generator->next_fault_ns += experiment->startup_ns;
    if (generator->next_fault_ns < generator->baseline_ns)
        generator->next_fault_ns = generator->baseline_ns;
    if (experiment->startup_ns)
        generator->next_startup_fault_ns = draw_first_startup_fault_ns(generator);
    return generator;
}

/* Returns false while an earlier step is incomplete, or has been played at this very instant. */
bool generator_begin_turn(struct generator *generator)
{
    const struct nemesis *nemesis = generator->nemesis;
    generator->now_ns = nemesis_timeline_ns(nemesis);
    generator->limit_ns = nemesis->is_starting ? nemesis->setup.experiment->startup_ns - NS_PER_MS
                                               : generator->end_ns;
    generator->healthy = generator->voters = generator->outsiders = 0;
    if (nemesis->cluster->find_finished)
        generator->usable.spared |= nemesis->cluster->find_finished(nemesis->context);
    for (size_t i = 0; i < generator->node_count; i++) {
        if (node_set_has(nemesis->state.alive, i) &&
            nemesis->cluster->state(nemesis->context, i) == CLUSTER_RUNNING)
            generator->healthy |= node_set_of(i);
        if (nemesis->state.membership[i] == CHECK_MEMBER)
            generator->voters |= node_set_of(i);
        else if (nemesis->state.membership[i] == CHECK_NO_MEMBER)
            generator->outsiders |= node_set_of(i);
    }
    for (size_t i = nemesis->played; i < nemesis->record_count; i++) {
        const struct nemesis_record *record = &nemesis->records[i];
        /* A generated step may be queued behind an end that waits. Its nodes still look healthy. */
        if (record->began_ns || (record->owned_step && !record->is_automatic))
            return false;
        if (step_has_trigger(record->step) && record->step->at_ns <= generator->now_ns)
            return false;
        if (!record->owned_step && record->step->at_ns < generator->limit_ns)
            generator->limit_ns = record->step->at_ns;
    }
    return nemesis->completed == nemesis->played && !takeover_halts(nemesis) &&
           (!nemesis->played ||
            nemesis->records[nemesis->played - 1].played_ns < nemesis_now(nemesis));
}

void generator_turn(struct generator *generator, uint64_t *next_ns)
{
    const struct nemesis *nemesis = generator->nemesis;
    if (!generator_begin_turn(generator) ||
        generator->now_ns >= nemesis->setup.experiment->duration_ns)
        return;
    follow_traffic(generator);
    if (generator->now_ns < generator->end_ns && !nemesis->is_starting && poll_roles(generator))
        generator_begin_turn(generator); /* Time has passed. */
    bool is_active = generator->now_ns < generator->end_ns && !nemesis->is_starting;
    note_exits(generator);
    for (size_t i = 0; i < generator->pattern_count; i++) {
        if (patterns[i].trigger != PATTERN_START || !generator->weights[i] ||
            nemesis->is_starting || generator->now_ns < generator->baseline_ns ||
            find_urgent_requests(generator))
            continue;
        uint64_t healed_ns = generator->healed_ns;
        patterns[i].inject(generator, 0);
        generator->healed_ns = healed_ns; /* The cluster can serve under this fault. */
        generator->weights[i] = 0;
    }
    generator->has_started = !nemesis->is_starting;
    if (is_active && moment_follow_end(generator))
        return;
    uint64_t due_ns =
        nemesis->is_starting ? disturb_startup(generator) : generator_run_commands(generator);
    for (size_t i = 0; i < generator->node_count; i++) {
        uint64_t node_ns = follow_plans(generator, i);
        due_ns = node_ns < due_ns ? node_ns : due_ns;
    }
    if (is_active && generator->next_fault_ns <= generator->now_ns)
        inject_on_timer(generator);
    due_ns = is_active && generator->next_fault_ns < due_ns ? generator->next_fault_ns : due_ns;
    if (due_ns < *next_ns - nemesis->origin_ns)
        *next_ns = nemesis->origin_ns + due_ns;
}
