/* Chooses the moments of random faults on Sever's real disks.
 *
 * Some power losses, kills and disk errors wait for a rare sync (chaos/disk/sync_class.h). Waiting
 * makes the run longer, so it has a budget, and becomes less likely each time that no such sync
 * comes. Only this run's syncs count, so a seed does not depend on the seeds before it.
 *
 * Some restarts get such a fault at once, which then meets the node's recovery. Some kills and
 * failed syncs are followed by a power loss, which discards what the node has never made durable.
 *
 * A lasting fault goes to a disk that has just had an operation which it would affect. A server
 * that preallocates its log needs space only when it starts, so a kind that finds no such disk is
 * tried during a recovery.
 *
 * In the simulator, this file draws no random number. */
#include "chaos/experiment/experiment.h"
#include "chaos/experiment/format.h"
#include "chaos/experiment/shared_data.h"
#include "chaos/nemesis/random/generator.h"
#include "proxy/base/monotonic.h"

#define PATIENCE_MAX_NS (60 * NS_PER_S)
enum { RARE_PERCENT = 60, RECOVERY_PERCENT = 35, POWER_LOSS_PERCENT = 40 };
enum { BLIND_PERIOD = 6 }; /* A missing kind is injected anyway after so many idle draws. */
enum {
    CRASH_KINDS = 1U << NEMESIS_KILL | 1U << NEMESIS_POWER_OFF,
    ERROR_KINDS = 1U << NEMESIS_DISK_FULL | 1U << NEMESIS_DISK_ERROR | 1U << NEMESIS_READ_ERROR |
                  1U << NEMESIS_READ_ONLY
};

static bool watches_disks(const struct generator *generator)
{
    const struct nemesis *nemesis = generator->nemesis;
    return nemesis->cluster->aim_disk && nemesis->setup.experiment->cluster.has_disks &&
           !nemesis->is_starting;
}

bool moment_draw_patience(struct generator *generator, unsigned kinds)
{
    const struct nemesis *nemesis = generator->nemesis;
    uint64_t waited_ns = 0;
    unsigned attempts = 1, credit = 1;
    if (!watches_disks(generator) || !(kinds & (CRASH_KINDS | ERROR_KINDS)))
        return false;
    for (size_t i = 0; i < nemesis->played; i++) {
        const struct nemesis_record *record = &nemesis->records[i];
        attempts += record->step->disk.aim.rare_seed != 0;
        credit += record->met_rare_sync ? 2 : 0;
        waited_ns += record->step->disk.aim.during ? record->postponed_ns : 0;
    }
    return waited_ns < generator->end_ns / 2 &&
           generator_chance(generator,
                            credit < attempts ? RARE_PERCENT * credit / attempts : RARE_PERCENT);
}

/* A torn power loss can leave all that a plain one can. A kill loses no write, so it also matters
 * between two of them. A brief error shows whether the server ignores it, whereas a longer one soon
 * reaches its log too. */
void moment_aim(struct generator *generator, struct experiment_step *step, node_set victims)
{
    unsigned kind = 1U << experiment_nemesis_kind_of(step);
    uint64_t patience_ns = generator->patience_ns;
    generator->patience_ns = 0;
    if (!patience_ns || !(victims & generator->healthy) || !(kind & (CRASH_KINDS | ERROR_KINDS)) ||
        step->disk.kind == DISK_READ_ERROR)
        return;
    if (kind == 1U << NEMESIS_KILL &&
        victims & shared_data_nodes(&generator->nemesis->setup.experiment->cluster))
        return; /* The disk would stop for the other nodes too. */
    patience_ns = patience_ns < PATIENCE_MAX_NS ? patience_ns : PATIENCE_MAX_NS;
    step->disk.aim = (struct disk_aim){.during = DISK_SYNC,
                                       .within_ns = (patience_ns / NS_PER_MS ?: 1) * NS_PER_MS,
                                       .rare_seed = random_next(&generator->random) | 1};
    step->disk.torn = step->disk.kind == DISK_POWER_OFF;
    if (kind == 1U << NEMESIS_KILL && generator_chance(generator, 40)) {
        step->disk.aim.during = generator_chance(generator, 75) ? DISK_WRITE : DISK_RENAME;
        step->disk.aim.skip = generator_spread(generator, 1, 6) - 1;
        step->disk.aim.rare_seed = 0;
    }
    if (step->disk.kind == DISK_FSYNC_ERROR && generator_chance(generator, 50))
        step->for_ns = NS_PER_MS;
}

/* The node may be down if its restart is already in the queue. */
static void inject_on(struct generator *generator, size_t node, unsigned kinds,
                      uint64_t patience_ns)
{
    generator->healthy |= generator->target = node_set_of(node);
    generator->patience_ns = patience_ns;
    pattern_inject_simple(generator, generator->options->kinds & kinds, node);
    generator->healthy &= ~generator->target;
    generator->target = 0;
    generator->patience_ns = 0;
}

void moment_interrupt(struct generator *generator, size_t node)
{
    inject_on(generator, node, CRASH_KINDS | ERROR_KINDS,
              PATIENCE_INTERVALS * generator->options->interval_ns);
}

/* Every few draws, a missing kind that has found no busy disk gets a recovery to act on. If that is
 * impossible, it is injected blindly now and then. Returns the candidates for that. */
static node_set try_idle_kind(struct generator *generator, enum nemesis_kind kind,
                              node_set candidates)
{
    const struct nemesis *nemesis = generator->nemesis;
    unsigned draws = ++generator->idle_draws[kind];
    node_set intact = 0;
    for (size_t i = 0; i < generator->node_count; i++)
        intact |= nemesis->nodes[i].is_damaged ? 0 : candidates & node_set_of(i);
    bool is_overdue =
        generator->now_ns > generator->end_ns / 2 &&
        !nemesis_count_kinds(generator->options, nemesis->records, nemesis->played).injected[kind];
    if (!is_overdue && intact && 1U << kind & ERROR_KINDS &&
        generator->options->kinds & CRASH_KINDS) {
        if (draws % 2)
            inject_on(generator, node_set_first(generator_draw_one(generator, intact)), CRASH_KINDS,
                      0);
        return 0;
    }
    return is_overdue || draws % BLIND_PERIOD == 0 ? candidates : 0;
}

node_set moment_find_busy_disks(struct generator *generator, const struct experiment_step *step,
                                node_set candidates)
{
    const struct nemesis *nemesis = generator->nemesis;
    enum nemesis_kind kind = experiment_nemesis_kind_of(step);
    uint64_t room_ns = generator->limit_ns - generator->now_ns;
    uint64_t recent_ns = (step->for_ns < room_ns ? step->for_ns : room_ns) / 2;
    node_set busy = 0;
    if (!watches_disks(generator) || generator->target || !candidates)
        return candidates;
    for (size_t i = 0; i < generator->node_count; i++)
        if (node_set_has(candidates, i) &&
            nemesis->cluster->disk_idle_ns(nemesis->context, i, step->disk.kind) <= recent_ns)
            busy |= node_set_of(i);
    if (busy || !(generator_find_missing_kinds(generator) >> kind & 1))
        return busy;
    return try_idle_kind(generator, kind, candidates);
}

static void lose_power(struct generator *generator, size_t node)
{
    if (generator_may_react(generator))
        pattern_inject_simple(generator, 1U << NEMESIS_POWER_OFF, node);
}

static void plan_power_loss(struct generator *generator, size_t node)
{
    uint64_t interval_ns = generator->options->interval_ns;
    if (generator_allows(generator, NEMESIS_POWER_OFF) &&
        generator_chance(generator, POWER_LOSS_PERCENT))
        generator_plan(generator, node, lose_power,
                       generator->now_ns +
                           generator_duration(generator, interval_ns / 4, 2 * interval_ns));
}

/* Returns the kinds of errors that have had no effect, and have found the disks idle. */
static unsigned find_idle_errors(const struct generator *generator)
{
    unsigned kinds = 0;
    for (unsigned kind = 0; kind < NEMESIS_KINDS; kind++)
        kinds |= generator->idle_draws[kind] ? 1U << kind : 0;
    return kinds & ERROR_KINDS & generator_find_missing_kinds(generator);
}

/* The step is queued behind the restart, because a recovery can be over before the next turn. */
static void follow_restart(struct generator *generator, size_t node, bool was_killed)
{
    unsigned idle_errors = find_idle_errors(generator);
    if (idle_errors && !generator->nemesis->nodes[node].is_damaged) {
        generator->needs_proof = true;
        inject_on(generator, node, idle_errors, 0);
        generator->needs_proof = false;
    } else if (generator_may_react(generator) && generator_chance(generator, RECOVERY_PERCENT) &&
               moment_draw_patience(generator, generator->options->kinds)) {
        moment_interrupt(generator, node);
    } else if (was_killed) {
        plan_power_loss(generator, node);
    }
}

bool moment_follow_end(struct generator *generator)
{
    const struct nemesis *nemesis = generator->nemesis;
    if (!watches_disks(generator) || nemesis->played == nemesis->record_count)
        return false;
    const struct nemesis_record *end = &nemesis->records[nemesis->played];
    const struct nemesis_record *fault = &nemesis->records[end->fault];
    if (!end->is_automatic || !fault->owned_step || fault->is_external || !fault->nodes ||
        end->step->at_ns > generator->now_ns || generator->now_ns < generator->postponed_until_ns)
        return false;
    size_t step_count = nemesis->step_count;
    size_t node = node_set_first(generator_draw_one(generator, fault->nodes));
    if (generator->nodes[node].plan)
        return false;
    uint64_t now_ns = generator->now_ns;
    generator->now_ns =
        end->step->at_ns; /* A later step would miss this turn if the end is late. */
    if (fault->step->disk.kind == DISK_FSYNC_ERROR)
        plan_power_loss(generator, node);
    else if (step_starts_nodes(end->step->action) &&
             nemesis->nodes[node].process_record == end->fault)
        follow_restart(generator, node, fault->step->disk.kind != DISK_POWER_OFF);
    generator->now_ns = now_ns;
    return nemesis->step_count > step_count;
}
