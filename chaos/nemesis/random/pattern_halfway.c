/* Plays a variation of a halfway schedule (chaos/nemesis/halfway.h).
 *
 * It has one round with its own pace, delay and pause. The nemesis has no map of the cluster, so
 * the partners are all other nodes, or one of them. The steps need their nodes to be running, so
 * the schedule begins only on a calm cluster. */
#include <stdlib.h>

#include "chaos/experiment/experiment.h"
#include "chaos/nemesis/halfway.h"
#include "chaos/nemesis/random/generator.h"
#include "proxy/base/minmax.h"
#include "proxy/base/monotonic.h"

enum { PAUSE_INTERVALS = 8, DELAY_MIN_MS = 30, DELAY_MAX_MS = 400, FASTEST_PERCENT = 30 };

static bool is_allowed(const struct generator *generator, const struct halfway_schedule *schedule,
                       node_set victims)
{
    static const struct {
        enum halfway_fault fault;
        enum nemesis_kind kind;
    } needs[] = {{HALFWAY_KILL, NEMESIS_KILL},
                 {HALFWAY_POWER_OFF, NEMESIS_POWER_OFF},
                 {HALFWAY_PAUSE, NEMESIS_PAUSE},
                 {HALFWAY_ISOLATE, NEMESIS_PARTITION},
                 {HALFWAY_LOSE_PACKETS, NEMESIS_LOSS}};
    bool restarts =
        halfway_has_stage(schedule, HALFWAY_KILL) || halfway_has_stage(schedule, HALFWAY_POWER_OFF);
    for (size_t i = 0; i < sizeof(needs) / sizeof(needs[0]); i++)
        if (halfway_has_stage(schedule, needs[i].fault) &&
            !generator_allows(generator, needs[i].kind))
            return false;
    if (restarts &&
        (victims & generator->options->kept_running || stuck_forbids_restart(generator, victims)))
        return false;
    bool stops = restarts || halfway_has_stage(schedule, HALFWAY_PAUSE);
    return !stops || !(victims & generator->options->never_paused);
}

/* Returns the empty set if `spare` rules the schedule out. */
static node_set find_victims(struct generator *generator, const struct halfway_schedule *schedule,
                             size_t node)
{
    if (!schedule->hits_all)
        return generator_victims(generator, node, 1, generator->healthy);
    node_set all = generator_victims(generator, node, generator->node_count, generator->healthy);
    return all == generator->all ? all : 0;
}

static struct halfway_schedule vary(struct generator *generator, struct halfway_schedule schedule)
{
    unsigned percent = (unsigned)generator_spread(generator, FASTEST_PERCENT, 100);
    schedule.rounds = 1;
    schedule.delays_ms[0] = (unsigned)generator_spread(generator, DELAY_MIN_MS, DELAY_MAX_MS);
    for (struct halfway_stage *stage = schedule.stages; stage->fault; stage++) {
        stage->at_ms = stage->at_ms * percent / 100;
        stage->for_ms = stage->for_ms * percent / 100;
    }
    return schedule;
}

static struct halfway_setting draw_setting(struct generator *generator, node_set victims)
{
    const struct experiment *experiment = generator->nemesis->setup.experiment;
    uint64_t interval_ns = generator->options->interval_ns;
    uint64_t longest_ns = max_uint64(PAUSE_INTERVALS * interval_ns,
                                     experiment->workload.lease_ms * NS_PER_MS * 3 / 2);
    struct halfway_setting setting = {.victims = victims,
                                      .partners = generator->all & ~victims,
                                      .at_ns = generator->now_ns,
                                      .series = (unsigned)generator->nemesis->step_count + 1};
    setting.pause_ns = generator_duration(generator, longest_ns / 2, longest_ns);
    if (generator_chance(generator, 50))
        setting.partners = generator_draw_one(generator, setting.partners);
    for (size_t i = 0; i < generator->node_count; i++)
        setting.names[i] = experiment->cluster.nodes[i];
    return setting;
}

/* Returns false if the schedule is not allowed, or if there is no room for it. */
static bool play_schedule(struct generator *generator, const struct halfway_schedule *original,
                          size_t node)
{
    node_set victims = find_victims(generator, original, node);
    if (!victims || !is_allowed(generator, original, victims))
        return false;
    const struct halfway_schedule schedule = vary(generator, *original);
    const struct halfway_setting setting = draw_setting(generator, victims);
    uint64_t end_ns = setting.at_ns + halfway_find_length_ns(&schedule, setting.pause_ns);
    if (end_ns >= generator->limit_ns ||
        generator->nemesis->step_count + HALFWAY_STAGES_MAX > EXPERIMENT_STEPS_MAX)
        return false;
    struct experiment_step *steps = memory_allocate_zeroed(HALFWAY_STEPS_MAX, sizeof(*steps));
    size_t count = halfway_make_steps(&schedule, &setting, steps);
    for (size_t i = 0; i < count; i++)
        generator_add_complete(generator, &steps[i]);
    free(steps);
    generator_reserve(generator, end_ns);
    return true;
}

static void play(struct generator *generator, size_t node)
{
    if (!generator_is_calm(generator))
        return;
    size_t first = generator_below(generator, HALFWAY_SCHEDULES);
    for (size_t i = 0; i < HALFWAY_SCHEDULES; i++)
        if (play_schedule(generator, &halfway_schedules[(first + i) % HALFWAY_SCHEDULES], node))
            return;
}

void pattern_play_halfway(struct generator *generator, size_t node)
{
    generator_play_when_calm(generator, play, node);
}
