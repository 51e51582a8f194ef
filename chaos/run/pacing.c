#include "chaos/run/pacing.h"

#include <errno.h>
#include <stdlib.h>

#include "chaos/cluster/local/formation.h"
#include "chaos/experiment/expect/type.h"
#include "chaos/experiment/times.h"
#include "chaos/nemesis/external.h"
#include "chaos/nemesis/writes.h"
#include "chaos/run/background.h"
#include "chaos/run/episode.h"
#include "chaos/run/lessons.h"
#include "chaos/run/start.h"
#include "chaos/run/timeline.h"
#include "proxy/base/minmax.h"
#include "proxy/base/monotonic.h"

/* The others must serve for this long, so that hanging requests show and reads become stale. */
#define LEAD_NS (500 * NS_PER_MS)
#define STEADY_LEAD_NS (200 * NS_PER_MS)
#define LOOK_INTERVAL_NS (200 * NS_PER_MS)
enum { FIXED_TIMEOUTS = 2 }; /* A fixed fault waits this long for a request. */

struct pacing {
    struct run *run;
    struct episode episode;
    struct history history; /* a copy of the requests so far */
    size_t prolonged;       /* The records before this one have had their `until`. */
    uint64_t halt_ns;       /* when the next `until` has to halt the timeline, or 0 */
    uint64_t first_fault_ns, checked_ns;
    json_t *entries;
    struct steady_memory *reactions;
    bool is_handed_over; /* Other clusters get the later faults. */
    uint64_t copied_ns;  /* when a turn last copied the requests */
};

static uint64_t read_clock_ns(const struct pacing *pacing)
{
    return pacing->run->load.operations->now_ns();
}

static size_t count_nodes(const struct pacing *pacing)
{
    return pacing->run->context->experiment.cluster.node_count;
}

static const struct check_period *present_period(const struct run *run)
{
    const struct periods *periods = nemesis_periods(run->nemesis);
    return &periods->items[periods->count - 1];
}

static bool gets_requests(const struct pacing *pacing, node_set nodes)
{
    struct effect_scope scope =
        episode_select_requests(pacing->run, &pacing->history, 0, read_clock_ns(pacing));
    return effect_of_group(&scope, nodes).state != EFFECT_NO_REQUESTS;
}

/* A busy node may report its new role only after the fault has ended. */
static void follow_leaders(struct pacing *pacing)
{
    struct episode *episode = &pacing->episode;
    node_set leaders = 0;
    for (size_t i = 0; i < count_nodes(pacing); i++)
        node_set_put(&leaders, i, atomic_load(&pacing->run->page.leads[i]));
    if (!episode->begin_ns)
        episode->old_leaders = leaders ?: episode->old_leaders;
    else if (episode->old_leaders)
        episode->new_leaders |= leaders & ~episode->old_leaders & ~episode->affected;
}

[[nodiscard]]
static int watch(struct pacing *pacing, struct error *error)
{
    follow_leaders(pacing);
    return load_watch_requests(&pacing->run->load, pacing->run->nemesis, &pacing->history, error);
}

/* ---- the middle of a fault ------------------------------------------------------------------- */

/* Expectations that count or time single requests need the same rate throughout. */
static bool may_lower_rate(const struct experiment *experiment)
{
    for (size_t i = 0; i < experiment->expectation_count; i++) {
        const struct expectation_type *type = expectation_type_of(experiment->expectations[i].kind);
        if (type->subject == SUBJECT_AVAILABILITY || type->subject == SUBJECT_FRESHNESS)
            return false;
    }
    return experiment->cluster.rehearses;
}

static void set_polling_steady(const struct run *run, bool is_steady)
{
    if (run->observer && may_lower_rate(&run->context->experiment))
        observer_set_steady(run->observer, is_steady);
}

static void set_steady(const struct run *run, node_set nodes)
{
    if (may_lower_rate(&run->context->experiment))
        load_set_steady(&run->load, nodes);
    set_polling_steady(run, nodes != 0);
}

/* The affected nodes keep their full load, because they accept the writes that are most at risk. */
static void follow_service(const struct pacing *pacing)
{
    const struct run *run = pacing->run;
    const struct episode *episode = &pacing->episode;
    node_set others = node_set_all(count_nodes(pacing)) & ~episode->affected;
    struct effect_scope scope =
        episode_select_requests(run, &pacing->history, episode->begin_ns, read_clock_ns(pacing));
    set_steady(run, steady_find_serving(&scope, others));
}

/* ---- during an episode ----------------------------------------------------------------------- */

/* A partition affects its minority, or else its first group. A link fault singles out no node. */
static node_set find_affected(const struct run *run, const struct nemesis_record *record)
{
    const struct experiment_cluster *cluster = &run->context->experiment.cluster;
    if (record->nodes || !step_is_partition(record->step->action))
        return record->nodes;
    node_set minority = nemesis_find_minority(run->nemesis), first = 0;
    if (minority && minority != node_set_all(cluster->node_count))
        return minority;
    const struct experiment_group *group = record->named->groups;
    for (size_t i = 0; i < group->count; i++)
        if (group->members[i].kind == EXPERIMENT_NODE_NAMED)
            first |= node_set_of(nemesis_find_node(cluster, group->members[i].name));
    return first;
}

static void follow_episode(struct pacing *pacing)
{
    struct episode *episode = &pacing->episode;
    size_t count;
    const struct nemesis_record *records = nemesis_records(pacing->run->nemesis, &count);
    bool is_active = false;
    uint64_t last_end_ns = 0;
    unsigned series = 0;
    for (size_t i = episode->first_record; i < count; i++) {
        if (!records[i].played_ns) {
            is_active |= writes_find_adjoining(records, i) != NULL;
            is_active |= series && records[i].step->series == series;
            break;
        }
        if (records[i].step->series)
            series = records[i].step->series;
        episode->is_compound |= records[i].step->awaited_writes > 0;
        if (records[i].is_automatic)
            last_end_ns = records[i].played_ns;
        if (!records[i].step->for_ns || records[i].is_skipped)
            continue;
        if (!pacing->first_fault_ns) /* A kill fails requests before it is done. */
            pacing->first_fault_ns = records[i].played_ns;
        if (!episode->begin_ns)
            episode->begin_ns = records[i].done_ns;
        episode->affected |= records[i].nodes; /* A brief fault may have ended already. */
        if (records[i].done_ns && external_has_ended(pacing->run->nemesis, i))
            continue;
        is_active = true;
        episode->affected |= find_affected(pacing->run, &records[i]);
    }
    if (episode->begin_ns && !is_active)
        episode->end_ns = last_end_ns ?: read_clock_ns(pacing);
}

/* The timeline halts this long before the fault would end. */
static uint64_t find_lead_ns(const struct experiment_step *step)
{
    uint64_t lead_ns = step->awaits_service && !step->awaits_steady ? LEAD_NS : STEADY_LEAD_NS;
    return step->for_ns / 2 < lead_ns ? step->for_ns / 2 : lead_ns;
}

[[nodiscard]]
static int await_others(struct pacing *pacing, uint64_t deadline_ns, struct error *error)
{
    struct run *run = pacing->run;
    node_set others = node_set_all(count_nodes(pacing)) & ~pacing->episode.affected;
    int code = 0;
    load_copy_requests(&run->load, &pacing->history);
    if (!gets_requests(pacing, others))
        return 0;
    nemesis_halt(run->nemesis, true);
    while (code == 0 && read_clock_ns(pacing) < deadline_ns) {
        struct effect_scope scope = episode_select_requests(
            run, &pacing->history, pacing->episode.begin_ns, read_clock_ns(pacing));
        struct effect effect = effect_of_group(&scope, others);
        bool is_silent = effect.seen_ns < (scope.end_ns - scope.begin_ns) / 2;
        if (effect.state == EFFECT_SERVES && !is_silent &&
            scope.begin_ns + effect.after_ns + TIMES_LAG_NS + TIMES_JITTER_NS <= scope.end_ns)
            break;
        code = watch(pacing, error);
    }
    nemesis_halt(run->nemesis, false);
    return code;
}

static struct steady_fault describe_fault(const struct pacing *pacing,
                                          const struct experiment_step *step)
{
    const struct run *run = pacing->run;
    const struct episode *episode = &pacing->episode;
    node_set asked = 0;
    for (size_t i = 0; i < count_nodes(pacing); i++)
        node_set_put(&asked, i, gets_requests(pacing, node_set_of(i)));
    struct steady_fault fault = {
        .scope = episode_select_requests(run, &pacing->history, episode->begin_ns,
                                         episode->end_ns ?: read_clock_ns(pacing)),
        .affected = asked & episode->affected,
        .others = asked & ~episode->affected,
        .minimum_ns = step->for_ns,
        .limit_ns = step->limit_ns,
        .is_partition = step_is_partition(step->action),
        .is_fixed = !step->awaits_steady};
    if (step_stops_nodes(step->action) &&
        (fault.others || episode->affected == node_set_all(count_nodes(pacing))))
        fault.affected = 0; /* Their requests show nothing but the fault itself. */
    if (fault.is_fixed)
        fault.limit_ns = step->for_ns + FIXED_TIMEOUTS * fault.scope.timeout_ns;
    return fault;
}

static enum steady_wait decide(const struct pacing *pacing, struct steady_fault *fault)
{
    if (pacing->run->load.clients)
        pacing->run->load.operations->find_overdue(pacing->run->load.clients, fault->overdue_ns);
    watch_take_reactions(pacing->run->load.watch, pacing->reactions);
    uint64_t wait_ns = watch_find_wait_ns(pacing->run->load.watch);
    if (wait_ns && !fault->is_fixed)
        fault->limit_ns = min_uint64(fault->limit_ns, max_uint64(wait_ns, fault->minimum_ns));
    return steady_decide(fault, pacing->reactions);
}

[[nodiscard]]
static int await_steady(struct pacing *pacing, const struct nemesis_record *record,
                        struct error *error)
{
    struct run *run = pacing->run;
    enum steady_wait wait;
    int code = 0;
    nemesis_halt(run->nemesis, true);
    load_copy_requests(&run->load, &pacing->history);
    struct steady_fault fault = describe_fault(pacing, record->step);
    fault.minimum_ns -= find_lead_ns(record->step); /* That time follows the halt. */
    while (code == 0 && (wait = decide(pacing, &fault)) != STEADY_ENDS) {
        if (wait == STEADY_AWAITS_FAILOVER)
            watch_note_activity(run->load.watch, "waiting up to %.0f s for the others to serve",
                                (double)steady_find_wait_ns(&fault, pacing->reactions) /
                                    (double)NS_PER_S);
        else
            watch_note_activity(run->load.watch, "waiting for steady responses");
        code = watch(pacing, error);
        follow_service(pacing);
        if (code == 0 && fault.is_partition) /* A pause may stop the reader. */
            code = load_check_output(&run->load, error);
        fault.scope.end_ns = read_clock_ns(pacing);
    }
    nemesis_halt(run->nemesis, false);
    return code;
}

/* Halts the timeline if a fault that waits for responses is about to end. */
[[nodiscard]]
static int prolong_fault(struct pacing *pacing, struct error *error)
{
    size_t count;
    const struct nemesis_record *records = nemesis_records(pacing->run->nemesis, &count);
    bool prolongs_fixed = pacing->run->context->experiment.cluster.rehearses;
    for (; pacing->prolonged < count && records[pacing->prolonged].done_ns; pacing->prolonged++) {
        const struct nemesis_record *record = &records[pacing->prolonged];
        const struct experiment_step *step = record->step;
        bool is_fixed = prolongs_fixed && step->for_ns && !step->limit_ns && !step->series &&
                        !pacing->episode.is_compound;
        if (!(step->awaits_service || is_fixed) ||
            external_has_ended(pacing->run->nemesis, pacing->prolonged))
            continue;
        uint64_t rest_ns = find_lead_ns(step);
        uint64_t halt_ns = record->done_ns + step->for_ns - rest_ns;
        if (read_clock_ns(pacing) < halt_ns) {
            pacing->halt_ns = halt_ns;
            return 0;
        }
        pacing->prolonged++;
        int code = step->awaits_steady || is_fixed
                       ? await_steady(pacing, record, error)
                       : await_others(pacing, record->done_ns + step->limit_ns - rest_ns, error);
        set_steady(pacing->run, 0);
        return code;
    }
    return 0;
}

/* ---- after an episode ------------------------------------------------------------------------ */

/* Restarts the nodes that have exited, as an operator would. Returns false if one of them has
 * crashed again. */
static bool restart_exited_nodes(struct pacing *pacing)
{
    const struct run *run = pacing->run;
    for (size_t node = 0; node < count_nodes(pacing); node++) {
        enum check_exit exit = present_period(run)->exit[node];
        if (exit != CHECK_EXIT_SHUTDOWN && exit != CHECK_EXIT_UNEXPECTED)
            continue;
        if (exit == CHECK_EXIT_UNEXPECTED && node_set_has(pacing->episode.restarted, node))
            return false;
        if (external_note_return(run->nemesis, node))
            pacing->episode.restarted |= node_set_of(node);
    }
    return true;
}

/* Another node may have become the leader, so only the numbers of serving nodes are compared. */
static bool is_back(struct pacing *pacing)
{
    const struct run *run = pacing->run;
    struct effect_scope before =
        episode_select_requests(run, &pacing->history, 0, pacing->first_fault_ns);
    struct effect_scope after = episode_select_requests(
        run, &pacing->history, pacing->episode.end_ns, read_clock_ns(pacing));
    size_t usual = effect_count_serving(&before) ?: 1;
    if (present_period(run)->restarting ||
        !effect_find_return(&after, usual, &pacing->episode.back_after_ns))
        return false;
    before.selects_reads = after.selects_reads = true;
    return effect_count_serving(&after) >= effect_count_serving(&before);
}

static void suspect_outage(const struct pacing *pacing, bool is_suspected)
{
    const struct experiment *experiment = &pacing->run->context->experiment;
    for (size_t i = 0; i < experiment->expectation_count; i++)
        if (expectation_type_of(experiment->expectations[i].kind)->demand ==
            DEMAND_EVENTUAL_SERVICE)
            watch_note_suspicion(pacing->run->load.watch,
                                 is_suspected ? experiment->expectations[i].text : "");
}

/* TCP and most clients back off, so they may pause for as long as the fault has lasted. */
[[nodiscard]]
static int await_return(struct pacing *pacing, struct error *error)
{
    struct episode *episode = &pacing->episode;
    struct experiment_audit *audit = &pacing->run->context->experiment.audit;
    uint64_t backoff_ns = audit->states_limit ? 0 : episode->end_ns - episode->begin_ns;
    uint64_t deadline_ns = episode->end_ns + audit->within_ns + backoff_ns;
    while (!episode->is_back && read_clock_ns(pacing) < deadline_ns) {
        if (!restart_exited_nodes(pacing))
            return 0;
        int code = watch(pacing, error) ?: load_check_output(&pacing->run->load, error);
        if (code < 0)
            return code;
        episode->is_back = is_back(pacing);
        if (read_clock_ns(pacing) > episode->end_ns + TIMES_SILENCE_NS)
            suspect_outage(pacing, !episode->is_back);
    }
    /* The final audit does not repeat the whole wait. */
    if (!episode->is_back && audit->within_ns > TIMES_SILENCE_NS)
        audit->within_ns = TIMES_SILENCE_NS;
    return 0;
}

/* The check after the fault covers only the writes that have been acknowledged by then. */
[[nodiscard]]
static int await_repeats(struct pacing *pacing, struct error *error)
{
    struct load *load = &pacing->run->load;
    uint64_t deadline_ns = read_clock_ns(pacing) + TIMES_SILENCE_NS + TIMES_STALL_NS;
    int code = 0;
    if (!pacing->episode.is_back || !load->clients || !load->experiment->workload.repeats_writes)
        return 0;
    while (code == 0 && load->operations->have_repeats(load->clients) &&
           read_clock_ns(pacing) < deadline_ns) {
        watch_note_activity(load->watch, "repeating the writes that have failed");
        code = watch(pacing, error);
    }
    return code;
}

/* Patroni, for example, cannot fail over again until it has named a new synchronous standby. If
 * that never happens, the next fault shows the consequences. */
[[nodiscard]]
static int await_formation(struct pacing *pacing, struct error *error)
{
    struct run *run = pacing->run;
    uint64_t deadline_ns = read_clock_ns(pacing) + FORMATION_NS;
    struct process attempt = {0};
    bool is_formed = !run->has_formed && !formation_is_once(&run->context->experiment);
    int code = 0;
    while (code == 0 && !is_formed && read_clock_ns(pacing) < deadline_ns) {
        watch_note_activity(run->load.watch, "waiting until replication is as configured");
        code = run->load.operations->poll_formation(run->cluster, &attempt, &is_formed, error)
                   ?: watch(pacing, error);
    }
    process_kill(&attempt);
    if (code == 0 && !is_formed)
        text_append(&run->context->report.verdicts.warnings,
                    "replication was not as configured again %.0f s after a fault, so the later "
                    "faults may have hit a weakened cluster\n",
                    (double)FORMATION_NS / (double)NS_PER_S);
    return code;
}

[[nodiscard]]
static int record_episode(struct pacing *pacing, struct error *error)
{
    struct text content = {0};
    follow_leaders(pacing);
    json_array_append_new(pacing->entries,
                          episode_encode(pacing->run, &pacing->episode, &pacing->history));
    char *json = memory_must(json_dumps(pacing->entries, JSON_INDENT(2)));
    text_append(&content, "%s\n", json);
    int code = report_write_file(&pacing->run->context->report, PACING_FILE, &content, error);
    if (code == 0)
        watch_note_episode(pacing->run->load.watch, pacing->reactions);
    free(json);
    text_free(&content);
    return code;
}

/* The caller of a run with `ends_at_lag` plays the other faults in a new run. */
static bool leaves_out_faults_if_stopped(const struct run *run)
{
    size_t count;
    const struct nemesis_record *records = nemesis_records(run->nemesis, &count);
    return !records[count - 1].played_ns && !run->context->options.ends_at_lag;
}

/* A missing write ends the timeline, and a run that has left out a fault cannot pass. If the user
 * has said that writes may be late, or a queue may deliver them again, such a run therefore waits
 * for them before it goes on. */
static bool must_await_settling(const struct run *run)
{
    const struct experiment *experiment = &run->context->experiment;
    return (experiment->audit.states_settle || experiment->workload.is_queue) &&
           leaves_out_faults_if_stopped(run);
}

[[nodiscard]]
static int audit_episode(struct pacing *pacing, struct error *error)
{
    struct run *run = pacing->run;
    struct episode *episode = &pacing->episode;
    event_log_print(&run->context->event_log, read_clock_ns(pacing), EVENT_LOG_PROGRESS,
                    "the timeline halts until the cluster serves again");
    nemesis_halt(run->nemesis, true);
    watch_note_activity(run->load.watch, "waiting for the cluster to serve again");
    run_follow_map(run);
    set_polling_steady(run, false);
    int code = await_return(pacing, error) ?: await_repeats(pacing, error);
    set_polling_steady(run, episode->is_back);
    uint64_t from_ns = pacing->checked_ns;
    pacing->checked_ns = read_clock_ns(pacing);
    run->reminder_ns = read_clock_ns(pacing) + RUN_REMINDER_INTERVAL_NS / 3;
    if (code == 0 && episode->is_back && load_has_unique_keys(&run->load))
        code = run->load.operations->check_writes(
            &run->load, &run->driver_setup, run->nemesis, &pacing->history, from_ns,
            must_await_settling(run), &episode->writes, error);
    run->reminder_ns = 0;
    if (code == 0) /* A node that has exited meanwhile must not count for the next episode. */
        code = nemesis_advance(run->nemesis, &(uint64_t){0}, error);
    if (code == 0 && episode_ended_well(run, episode))
        code = inspection_follow_episode(run, episode->end_ns, &episode->inspection, error);
    if (code == 0 && episode_ended_well(run, episode))
        code = await_formation(pacing, error);
    run->stops |= !episode_ended_well(run, episode);
    /* A row whose finding stays unconfirmed still shows what its fault has done. */
    if (watch_has_given_up(run->load.watch))
        code = record_episode(pacing, error) ?: -ECANCELED;
    code = code ?: record_episode(pacing, error);
    if (code == 0 && !run->stops)
        pacing->is_handed_over = !watch_await_order(run->load.watch, run->context->abort_fd);
    nemesis_halt(run->nemesis, false);
    return code;
}

static void remember_reaction(struct pacing *pacing)
{
    const struct episode *episode = &pacing->episode;
    size_t count, exit_count;
    const struct nemesis_record *records = nemesis_records(pacing->run->nemesis, &count);
    const struct nemesis_exit *exits = nemesis_exits(pacing->run->nemesis, &exit_count);
    const struct nemesis_record *record = &records[episode->first_record];
    uint64_t exit_ns = 0;
    if (!record->step->awaits_steady && !step_is_partition(record->step->action))
        return;
    for (size_t i = episode->first_exit; i < exit_count; i++)
        if (exits[i].at_ns > episode->begin_ns)
            exit_ns = exits[i].at_ns - episode->begin_ns;
    load_copy_requests(&pacing->run->load, &pacing->history);
    const struct steady_fault fault = describe_fault(pacing, record->step);
    steady_remember(&fault, exit_ns, pacing->reactions);
}

static void follow_requests(struct pacing *pacing, bool is_amid_fault)
{
    struct load *load = &pacing->run->load;
    if (read_clock_ns(pacing) < pacing->copied_ns + LOOK_INTERVAL_NS)
        return;
    pacing->copied_ns = read_clock_ns(pacing);
    load_copy_requests(load, &pacing->history);
    if (is_amid_fault)
        follow_service(pacing);
    watch_note_activity(load->watch, pacing->episode.begin_ns ? "waiting for the cluster to react"
                                                              : "sending requests");
}

static void begin_next_episode(struct pacing *pacing)
{
    size_t count;
    const struct nemesis_record *records = nemesis_records(pacing->run->nemesis, &count);
    struct episode next = {0};
    while (next.first_record < count && records[next.first_record].played_ns)
        next.first_record++;
    nemesis_exits(pacing->run->nemesis, &next.first_exit);
    pacing->episode = next;
}

[[nodiscard]]
static int take_turn(struct pacing *pacing, uint64_t *next_ns, struct error *error)
{
    struct nemesis *nemesis = pacing->run->nemesis;
    follow_leaders(pacing);
    nemesis_hold_steps(nemesis, pacing->halt_ns);
    int code = nemesis_advance(nemesis, next_ns, error);
    nemesis_hold_steps(nemesis, 0);
    bool is_amid_fault = pacing->halt_ns != 0;
    pacing->halt_ns = 0;
    if (code < 0)
        return code;
    follow_episode(pacing);
    follow_requests(pacing, is_amid_fault);
    if (!pacing->episode.end_ns) {
        code = prolong_fault(pacing, error);
        if (!is_amid_fault) /* Other faults ask the nodes for their roles when they need them. */
            set_polling_steady(pacing->run, !pacing->halt_ns);
        return code;
    }
    if (!pacing->episode.is_compound)
        remember_reaction(pacing);
    experiment_allow_recovery(&pacing->run->context->experiment, pacing->reactions->failover_ns);
    if (pacing->run->context->experiment.audit.follows_each_fault)
        code = audit_episode(pacing, error);
    begin_next_episode(pacing);
    return code;
}

/* The later runs of a try begin with what the first has learned. A guest reports at its end. */
[[nodiscard]]
static int pass_on_lessons(struct run *run, struct error *error)
{
    struct run_lessons *lessons = run->context->options.lessons;
    if (!lessons || lessons->is_complete)
        return 0;
    lessons->shows_leader = writes_can_find_leader(run->nemesis);
    run->load.operations->find_calls(run->cluster, lessons->calls);
    lessons->is_complete = true;
    if (run->context->options.origin)
        return 0;
    return watch_write_lessons(run->load.watch, lessons, &run->context->report, error);
}

int pacing_play(struct run *run, struct error *error)
{
    struct run_lessons *lessons = run->context->options.lessons;
    struct steady_memory reactions = {0};
    struct pacing pacing = {.run = run,
                            .entries = json_array(),
                            .reactions = lessons ? &lessons->reactions : &reactions};
    uint64_t next_ns = 0;
    int code = pass_on_lessons(run, error);
    watch_note_stage(run->load.watch, RUN_PLAYS);
    code = code ?: take_turn(&pacing, &next_ns, error);
    while (code == 0 && next_ns && !run->stops && !pacing.is_handed_over)
        code =
            nemesis_await_turn(run->nemesis, next_ns, error) ?: take_turn(&pacing, &next_ns, error);
    watch_note_stage(run->load.watch, RUN_ENDS);
    history_free(&pacing.history);
    json_decref(pacing.entries);
    return code;
}

void pacing_check_complete(struct run *run)
{
    const struct check_audit *audit = &run->load.audit;
    struct error error = {0};
    if (!experiment_is_paced(&run->context->experiment) || !run->stops ||
        !leaves_out_faults_if_stopped(run))
        return;
    /* These prevent a pass already, and explain the early end better. */
    if (audit->service == CHECK_SERVICE_LOST || episode_has_crash(run, &(struct episode){0}))
        return;
    if (inspection_is_confirmed(run))
        return;
    if (check_surplus_lasts(audit->keys.surplus))
        return;
    if (audit->keys.lost && experiment_expects(&run->context->experiment, EXPECT_LOST))
        return;
    error_set(&error, -ETIMEDOUT,
              "the cluster did not recover from a fault in time, so the later faults were left "
              "out: raise the audit's 'within' or 'settle', or remove its 'each_fault'");
    report_set_run_error(&run->context->report, &error);
}
