#include "chaos/run/inspection.h"

#include "chaos/audit/settling.h"
#include "chaos/experiment/expect/type.h"
#include "chaos/experiment/times.h"
#include "chaos/experiment/type.h"
#include "chaos/run/timeline.h"
#include "chaos/try/checks/list.h"
#include "chaos/try/checks/stages.h"
#include "chaos/verdict/input.h"
#include "proxy/base/monotonic.h"

/* Some damage shows only in the requests that follow the recovery. */
enum { AFTERMATH_ANSWERS = 3 }; /* for each client */

bool inspection_is_clean(const struct inspection *inspection)
{
    for (size_t i = 0; i < AUDIT_STAGES_MAX; i++)
        if (inspection->states[i] > SETTLING_RIGHT)
            return false;
    return !inspection->has_violation;
}

static bool has_stage(const struct experiment *experiment, bool must_need_rehearsal)
{
    const struct audit_stages stages = checks_find_stages(experiment);
    for (size_t i = 0; i < AUDIT_STAGES_MAX; i++)
        if (stages.settling[i] && (stages.settling[i]->needs_rehearsal || !must_need_rehearsal))
            return true;
    return false;
}

/* A stage with a rehearsal has its own way to refuse the healthy cluster. */
static bool finds_wrong_data(const struct experiment *experiment,
                             const struct inspection *inspection)
{
    const struct audit_stages stages = checks_find_stages(experiment);
    for (size_t i = 0; i < AUDIT_STAGES_MAX; i++)
        if (inspection->states[i] == SETTLING_WRONG && !stages.settling[i]->needs_rehearsal)
            return true;
    return inspection->has_violation;
}

static bool examines_history(const struct run *run)
{
    const struct experiment *experiment = run->load.experiment;
    return run->load.clients && !load_has_unique_keys(&run->load) &&
           (experiment->cluster.client.calibrates ||
            expectation_any_examines(experiment, INPUT_VALUES));
}

static size_t count_answers(const struct history *history, uint64_t from_ns)
{
    size_t count = 0;
    for (size_t i = 0; i < history->count; i++)
        count += history->operations[i].invoke_ns >= from_ns &&
                 history_is_answered(&history->operations[i]);
    return count;
}

[[nodiscard]]
static int await_answers(struct run *run, size_t wanted, uint64_t least_ns, uint64_t most_ns,
                         struct error *error)
{
    struct history history = {0};
    uint64_t began_ns = monotonic_now_ns(), waited_ns = 0;
    int code = 0;
    while (code == 0 && waited_ns < most_ns &&
           (waited_ns < least_ns || count_answers(&history, began_ns) < wanted)) {
        code = load_watch_requests(&run->load, run->nemesis, &history, error);
        waited_ns = monotonic_now_ns() - began_ns;
    }
    history_free(&history);
    return code;
}

[[nodiscard]]
static int await_aftermath(struct run *run, uint64_t from_ns, struct inspection *inspection,
                           struct error *error)
{
    const struct experiment *experiment = run->load.experiment;
    const struct try_aftermath *aftermath =
        checks_find_workload(workload_type_of(experiment->workload.kind)->name)->aftermath;
    if (!aftermath)
        return 0;
    struct history history = {0};
    uint64_t deadline_ns = monotonic_now_ns() + experiment->audit.settle_ns;
    int code = 0;
    threads_copy_history(run->load.clients, &history);
    for (;;) {
        inspection->lacks_aftermath = aftermath->is_lacking(&history, from_ns);
        if (code < 0 || !inspection->lacks_aftermath || monotonic_now_ns() >= deadline_ns)
            break;
        watch_note_activity(run->load.watch, "%s", aftermath->activity);
        code = load_watch_requests(&run->load, run->nemesis, &history, error);
    }
    history_free(&history);
    return code;
}

/* A client that repeats its request until it succeeds may never become idle. */
[[nodiscard]]
static int stop_load(struct run *run, bool *is_idle, struct error *error)
{
    const struct experiment *experiment = run->load.experiment;
    struct history unused = {0};
    uint64_t deadline_ns =
        monotonic_now_ns() + experiment->workload.timeout_ns + experiment->audit.settle_ns;
    int code = 0;
    load_set_paused(&run->load, true);
    watch_note_activity(run->load.watch, "waiting for the last requests to end");
    while (code == 0 && !(*is_idle = load_is_idle(&run->load)) && monotonic_now_ns() < deadline_ns)
        code = load_watch_requests(&run->load, run->nemesis, &unused, error);
    history_free(&unused);
    return code;
}

[[nodiscard]]
static int resume_load(struct run *run, struct error *error)
{
    load_set_paused(&run->load, false);
    return await_answers(run, run->load.clients ? run->load.experiment->workload.clients : 1, 0,
                         TIMES_EFFECT_NS, error);
}

/* A known failure must not keep the later faults from testing the other expectations. */
static bool has_violation(const struct run *run, const struct history *history)
{
    const struct experiment *experiment = run->load.experiment;
    struct observations observed = {.periods = nemesis_periods(run->nemesis),
                                    .start_ns = run->context->report.observed.start_ns};
    observed.records = nemesis_records(run->nemesis, &observed.record_count);
    struct verdict_input input = verdict_input_create(&experiment->cluster, &observed);
    bool has_failed = false;
    for (size_t i = 0; !experiment->expected.fails && i < experiment->expectation_count; i++)
        has_failed =
            has_failed || interim_has_failed(&experiment->expectations[i], &experiment->workload,
                                             history, &input.timeline);
    verdict_input_free(&input);
    return has_failed;
}

[[nodiscard]]
static int examine(struct run *run, struct inspection *inspection, struct error *error)
{
    struct load *load = &run->load;
    struct history history = {0};
    int code = 0;
    if (examines_history(run)) {
        uint64_t from_ns = load->inspected_ns;
        load->inspected_ns = monotonic_now_ns();
        threads_copy_history(load->clients, &history);
        inspection->has_counts = true;
        inspection->counts = interim_count(&load->experiment->workload, &history, from_ns);
        inspection->has_violation = has_violation(run, &history);
        load->has_violation |= inspection->has_violation;
    }
    if (!inspection->has_violation) {
        code = load_await_settling(load, &run->driver_setup, run->nemesis, &history, error);
        for (size_t i = 0; i < AUDIT_STAGES_MAX && inspection_is_clean(inspection); i++)
            inspection->states[i] = load->notes.settlings[i].state;
    }
    history_free(&history);
    return code;
}

int inspection_precede_faults(struct run *run, struct error *error)
{
    const struct experiment *experiment = run->load.experiment;
    bool examines = experiment->audit.follows_each_fault && examines_history(run);
    struct inspection inspection = {0};
    bool is_idle = false;
    if (run->stops || (!examines && !has_stage(experiment, true)))
        return 0;
    nemesis_halt(run->nemesis, true);
    int code = await_answers(run, 1, 0, TIMES_EFFECT_NS, error) ?: stop_load(run, &is_idle, error);
    code = code ?: load_rehearse_stages(&run->load, &run->driver_setup, run->nemesis, error);
    if (code == 0 && examines && is_idle)
        code = examine(run, &inspection, error);
    if (finds_wrong_data(experiment, &inspection)) {
        event_log_print(&run->context->event_log, monotonic_now_ns(), EVENT_LOG_BAD,
                        "the data is wrong before any fault, so no step is played");
        run->has_lost_without_fault = run->stops = true;
    } else if (code == 0) {
        code = resume_load(run, error);
    }
    nemesis_halt(run->nemesis, false);
    return code;
}

int inspection_follow_episode(struct run *run, uint64_t end_ns, struct inspection *inspection,
                              struct error *error)
{
    const struct experiment *experiment = run->load.experiment;
    bool is_idle = false;
    int code = 0;
    if (!examines_history(run) && !has_stage(experiment, false))
        return 0;
    if (examines_history(run))
        code = await_answers(run, (size_t)AFTERMATH_ANSWERS * experiment->workload.clients,
                             TIMES_PROMPT_NS, TIMES_STALL_NS, error)
                   ?: await_aftermath(run, end_ns, inspection, error);
    code = code ?: stop_load(run, &is_idle, error);
    if (code == 0 && is_idle)
        code = examine(run, inspection, error);
    return code == 0 && inspection_is_clean(inspection) ? resume_load(run, error) : code;
}

bool inspection_is_confirmed(const struct run *run)
{
    for (size_t i = 0; i < AUDIT_STAGES_MAX; i++)
        if (run->load.notes.settlings[i].state > SETTLING_RIGHT)
            return true;
    return run->load.has_violation;
}
