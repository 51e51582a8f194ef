#include "chaos/run/background.h"

#include "chaos/experiment/times.h"
#include "chaos/run/lessons.h"
#include "chaos/run/timeline.h"

void run_note_delay(struct run *run, uint64_t delay_ns)
{
    struct run_lessons *lessons = run->context->options.lessons;
    if (!lessons || delay_ns <= TIMES_LAG_NS)
        return;
    lessons->has_background = true;
    experiment_allow_background(&run->context->experiment);
}

void run_follow_map(struct run *run)
{
    if (watch_expects_background(run->load.watch))
        experiment_allow_background(&run->context->experiment);
}
