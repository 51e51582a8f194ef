#include "chaos/run/rehearsal.h"

#include <errno.h>

#include "chaos/process/reach.h"
#include "chaos/run/episode.h"
#include "chaos/run/timeline.h"
#include "proxy/base/monotonic.h"

#define FIRST_SERVICE_NS (20 * NS_PER_S) /* After this, the verdict reports the missing baseline. */

static int await_first_service(struct run *run, struct error *error)
{
    struct history history = {0};
    uint64_t deadline_ns = monotonic_now_ns() + FIRST_SERVICE_NS;
    int code = 0;
    nemesis_halt(run->nemesis, true);
    bool serves = false;
    while (code == 0 && !serves && monotonic_now_ns() < deadline_ns) {
        code = load_watch_requests(&run->load, run->nemesis, &history, error);
        struct effect_scope scope = episode_select_requests(run, &history, 0, monotonic_now_ns());
        serves = effect_count_serving(&scope) > 0;
        if (reach_has_refused())
            serves = serves && load_have_probes_succeeded(&run->load);
    }
    nemesis_halt(run->nemesis, false);
    history_free(&history);
    if (code == 0 && reach_has_refused() && episode_has_crash(run, &(struct episode){0}))
        code = error_set(error, -ECHILD, "a node has exited, so no fault was injected");
    if (code == 0 && reach_has_refused() && !serves)
        code = error_set(error, -EPERM, "its requests fail, so no fault was injected");
    return reach_explain(code, error);
}

int rehearsal_perform(struct run *run, struct error *error)
{
    const struct experiment *experiment = &run->context->experiment;
    bool audits = experiment_is_paced(experiment) && experiment->audit.follows_each_fault;
    return audits ? await_first_service(run, error) : 0;
}
