#include "chaos/nemesis/variation.h"

#include <assert.h>
#include <stdlib.h>

#include "chaos/experiment/expect/type.h"
#include "chaos/experiment/experiment.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/random.h"

enum { DELAY_MAX_MS = 500 };

struct moment {
    uint64_t before_ns, after_ns;
};

static int compare_moments(const void *first, const void *second)
{
    const struct moment *a = first, *b = second;
    return (a->before_ns > b->before_ns) - (a->before_ns < b->before_ns);
}

static uint64_t move(const struct moment *moments, size_t count, uint64_t at_ns)
{
    const struct moment *found = bsearch(&(struct moment){.before_ns = at_ns}, moments, count,
                                         sizeof(*moments), compare_moments);
    assert(found);
    return found->after_ns;
}

static bool may_stretch(const struct experiment *experiment)
{
    for (size_t i = 0; i < experiment->step_count; i++) {
        const struct experiment_step *step = &experiment->steps[i];
        if ((step_type_of(step->action)->family == STEP_COMMAND && !step->is_final &&
             !step_is_named_command(step)) ||
            (step->limit_ns && 2 * step->for_ns > step->limit_ns))
            return false;
    }
    return fault_policy_of(experiment)->seed_draws_faults && !experiment->workload.command.count;
}

/* A longer run would change the share of the operations that meet a fault. */
static bool measures_share(const struct experiment *experiment)
{
    for (size_t i = 0; i < experiment->expectation_count; i++)
        if (experiment->expectations[i].share_ppb ||
            expectation_is_share(&experiment->expectations[i]))
            return !fault_policy_of(experiment)->seed_draws_faults;
    return false;
}

/* The first step comes up to half later. Other distances change by -10% to +25%. */
static void draw_moments(const struct experiment *experiment, struct moment *moments, size_t count,
                         struct random_stream *stream)
{
    bool stretches = experiment->seed % 2 == 0 && may_stretch(experiment);
    uint64_t delay_ms =
        measures_share(experiment) ? experiment->duration_ns / NS_PER_MS / 200 : DELAY_MAX_MS;
    struct moment last = {0};
    for (size_t i = 0; i < count; i++) {
        uint64_t gap_ns = moments[i].before_ns - last.before_ns, gap_ms = gap_ns / NS_PER_MS;
        uint64_t less_ms = 0, more_ms = 0;
        if (i == 0 && moments[i].before_ns > experiment->startup_ns) {
            more_ms = gap_ms / 2 < delay_ms ? gap_ms / 2 : delay_ms;
        } else if (stretches && last.before_ns >= experiment->startup_ns) {
            less_ms = gap_ms / 10;
            more_ms = gap_ms / 4;
        }
        moments[i].after_ns = last.after_ns + gap_ns - less_ms * NS_PER_MS +
                              random_below(random_next(stream), less_ms + more_ms + 1) * NS_PER_MS;
        last = moments[i];
    }
}

void variation_apply(struct experiment *experiment, uint64_t seed)
{
    struct random_stream stream = {.key = random_key_fold_text(seed, "variation")};
    struct moment *moments =
        memory_allocate_zeroed(2 * experiment->step_count + 1, sizeof(*moments));
    size_t count = 0;
    experiment->seed = seed;
    for (size_t i = 0; i < experiment->step_count && !experiment->steps[i].is_final; i++) {
        moments[count++].before_ns = experiment->steps[i].at_ns;
        moments[count++].before_ns = experiment->steps[i].at_ns + experiment->steps[i].for_ns;
    }
    qsort(moments, count, sizeof(*moments), compare_moments);
    draw_moments(experiment, moments, count, &stream);
    if (count)
        experiment->duration_ns =
            moments[count - 1].after_ns + (experiment->duration_ns - moments[count - 1].before_ns);
    for (size_t i = 0; i < experiment->step_count; i++) {
        struct experiment_step *step = &experiment->steps[i];
        uint64_t at_ns =
            step->is_final ? experiment->duration_ns : move(moments, count, step->at_ns);
        if (step->for_ns)
            step->for_ns = move(moments, count, step->at_ns + step->for_ns) - at_ns;
        if (step_has_trigger(step) &&
            at_ns > step->at_ns) /* Its line may come as early as before. */
            step->when.early_ns += at_ns - step->at_ns;
        if (step->disk.seed && seed % 2 == 0)
            step->disk.seed = 1 + random_below(random_next(&stream), 999999);
        step->at_ns = at_ns;
    }
    free(moments);
}
