#include "chaos/search/candidate.h"

#include <stdlib.h>

#include "chaos/experiment/write.h"
#include "chaos/run/guest/virtual_record.h"
#include "proxy/base/array.h"
#include "proxy/base/units.h"

[[nodiscard]]
static int write_timeline(const struct failed_run *run, const struct candidate *candidate,
                          struct text *out, struct error *error)
{
    struct experiment timeline = *candidate->experiment;
    const struct experiment_workload *a = &run->experiment.workload, *b = &timeline.workload;
    const char *const keys[] = {"rate", "clients", "keys"};
    const unsigned before[] = {a->rate_per_s, a->clients - a->readers, a->keys};
    const unsigned after[] = {b->rate_per_s, b->clients - b->readers, b->keys};
    char numbers[3][TEXT_DECIMAL_MAX];
    struct experiment_edit edits[3];
    size_t count = 0;
    for (size_t i = 0; i < 3; i++) {
        text_format_decimal(after[i], numbers[i]);
        if (after[i] != before[i])
            edits[count++] = (struct experiment_edit){"workload", keys[i], numbers[i]};
    }
    timeline.failure = candidate->failure;
    return experiment_write(text_get(&run->replay), run->replay.length, &timeline, edits, count,
                            out, error);
}

/* The kept steps are a subsequence of all steps, and the recording ends where they do. The caller
 * frees the array of the result. */
static struct experiment_recording mark_omissions(const struct experiment *whole,
                                                  const struct experiment *kept)
{
    struct experiment_recording recording = {kept->duration_ns, whole->startup_ns, NULL, 0};
    bool is_cut = kept->duration_ns < whole->duration_ns;
    for (size_t i = 0, next = 0; i < whole->step_count; i++) {
        struct experiment_step step = whole->steps[i];
        if (step.is_final)
            step.at_ns = kept->duration_ns;
        else if (is_cut && step.at_ns >= kept->duration_ns)
            continue;
        step.is_omitted = next == kept->step_count || !step_equal(&step, &kept->steps[next]);
        next += !step.is_omitted;
        if (is_cut && step.at_ns + step.for_ns > kept->duration_ns)
            step.for_ns = kept->duration_ns - step.at_ns;
        ARRAY_APPEND(recording.steps, recording.step_count, step);
    }
    return recording;
}

/* Another `duration` would change the random faults and the history, so a branch has to keep it. */
static void explain_duration(const struct candidate *candidate, struct text *out)
{
    char duration[UNITS_TEXT_MAX];
    if (candidate->whole && candidate->experiment->duration_ns < candidate->whole->duration_ns)
        text_append(out,
                    "# This run ends after %s, as `virtual.steps` says. The longer `duration` is "
                    "the original's,\n# which is needed to repeat its history up to the first "
                    "omitted step.\n",
                    units_format_duration(candidate->experiment->duration_ns, duration));
}

int candidate_write(const struct failed_run *run, const struct candidate *candidate,
                    struct text *out, struct error *error)
{
    struct experiment_recording steps = {0};
    struct experiment exact = run->exact;
    exact.failure = candidate->failure;
    explain_duration(candidate, out);
    int code = candidate->whole ? experiment_write_exact(&run->exact_text, &exact, out, error)
                                : write_timeline(run, candidate, out, error);
    if (candidate->whole)
        steps = mark_omissions(candidate->whole, candidate->experiment);
    if (cluster_mode_of(run->options.mode)->runs_in_guest)
        virtual_record_append(&run->options.virtual, &steps, candidate->record, out);
    free(steps.steps);
    return code;
}
