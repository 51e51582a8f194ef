/* Finds what a session has demonstrated, so that its test can expect it:
 *
 * 1. A minority shuts down, if each has done so with an allowed status and the test has requests.
 *    The partitions then outlast the deadline. Any other exit of a minority only gets a comment.
 * 2. All nodes come back, if they have done so after a restart or under the user's writes.
 * 3. Traffic resumes from the nodes with heartbeats, unless the test has a load, under which a node
 *    may omit them.
 * 4. The audit is strict, if the test repeats GETs to a front end whose back ends are silent.
 *
 * The user's own file gets none of these. */
#include <assert.h>
#include <inttypes.h>

#include "chaos/draft/internal.h"
#include "chaos/experiment/times.h"
#include "proxy/base/monotonic.h"

enum { SHUTDOWN_MARGIN_S = 3 };

/* Returns the time from the first fault to the end of the session, which no recovery exceeded. */
static uint64_t bound_recovery_s(const struct observations *observed,
                                 const struct experiment *replay)
{
    return (observed->end_ns - observed->start_ns - replay->steps->at_ns) / NS_PER_S;
}

/* ---- restarts -------------------------------------------------------------------------------- */

/* With the user's writes, a replica has to come back after a partition too. */
static bool have_all_come_back(const struct periods *periods,
                               const struct experiment_cluster *section)
{
    bool is_tested = section->client.calibrates;
    for (size_t i = 0; i < periods->count; i++)
        is_tested |= periods->items[i].restarting != 0;
    return is_tested &&
           periods->items[periods->count - 1].alive == node_set_all(section->node_count);
}

/* ---- the audit ------------------------------------------------------------------------------- */

/* A front end may hide a dependency that it has given up on behind an empty success. Only the
 * silent link then shows the defect, which the strict audit looks for. */
static bool needs_strict_audit(const struct recorded_test *test, const struct experiment *replay)
{
    if (!replay->cluster.localhost || !replay->workload.is_absent || !test->repeats_gets)
        return false;
    bool has_back_ends = test->probed != node_set_all(replay->cluster.node_count);
    return has_back_ends && !test->senders && !replay->cluster.leader_line;
}

/* ---- the shutdown of a minority -------------------------------------------------------------- */

static const struct nemesis_exit *find_slowest_shutdown(const struct observations *observed)
{
    const struct nemesis_exit *slowest = NULL;
    for (size_t i = 0; i < observed->exit_count; i++) {
        const struct nemesis_exit *exit = &observed->exits[i];
        bool may_be_shutdown = exit->since_loss_ns && (exit->excused || exit->without_quorum);
        if (may_be_shutdown && (!slowest || exit->since_loss_ns > slowest->since_loss_ns))
            slowest = exit;
    }
    return slowest;
}

/* Returns whether the node has ever run without a majority for longer than this. */
static bool has_outlasted(const struct periods *periods, size_t node, uint64_t limit_ns)
{
    uint64_t length_ns = 0;
    for (size_t i = 0; i < periods->count && length_ns <= limit_ns; i++) {
        const struct check_period *period = &periods->items[i];
        bool lacks_majority = node_set_has(period->alive & period->minority, node);
        length_ns = lacks_majority ? length_ns + period->end_ns - period->begin_ns : 0;
    }
    return length_ns > limit_ns;
}

bool recorded_shows_shutdown(const struct recorded_session *session)
{
    const struct observations *observed = session->observed;
    const struct nemesis_exit *slowest = find_slowest_shutdown(observed);
    node_set exited = 0;
    if (!slowest || !observed->periods || session->has_own_file)
        return false;
    for (size_t i = 0; i < observed->exit_count; i++) {
        if (!observed->exits[i].excused || !observed->exits[i].since_loss_ns)
            return false;
        exited |= node_set_of(observed->exits[i].node);
    }
    for (size_t i = 0; i < session->experiment->cluster.node_count; i++)
        if (has_outlasted(observed->periods, i,
                          node_set_has(exited, i) ? slowest->since_loss_ns + TIMES_LAG_NS
                                                  : slowest->since_loss_ns / 2))
            return false;
    return true;
}

/* Postpones the rest of the timeline, so that nothing changes between these two times. */
static void hold_faults(struct experiment *replay, uint64_t from_ns, uint64_t until_ns)
{
    uint64_t next_ns = until_ns;
    for (size_t i = 0; i < replay->step_count; i++) {
        const struct experiment_step *step = &replay->steps[i];
        uint64_t change_ns = step->at_ns > from_ns ? step->at_ns : step->at_ns + step->for_ns;
        if (change_ns > from_ns && change_ns < next_ns)
            next_ns = change_ns;
    }
    uint64_t added_ns = (until_ns - next_ns) / NS_PER_MS * NS_PER_MS;
    for (size_t i = 0; i < replay->step_count; i++) {
        struct experiment_step *step = &replay->steps[i];
        if (step->at_ns > from_ns)
            step->at_ns += added_ns;
        else if (step->at_ns + step->for_ns > from_ns)
            step->for_ns += added_ns;
    }
}

/* A minority that keeps running fails only if its partition outlasts the deadline. */
static void expect_shutdown(const struct recorded_session *session, struct recorded_test *test,
                            struct experiment *replay, uint64_t deadline_s)
{
    const struct observations *observed = session->observed;
    assert(!session->has_own_file);
    text_append(&test->expectation_notes,
                "The test expects that a minority shuts down within %" PRIu64 " s.\n", deadline_s);
    test->open_fault_ns = deadline_s * NS_PER_S + TIMES_LAG_NS;
    for (size_t i = observed->exit_count; i-- > 0;) {
        const struct nemesis_exit *exit = &observed->exits[i];
        uint64_t at_ns = exit->at_ns - observed->start_ns;
        if (!exit->since_heal_ns)
            hold_faults(replay, at_ns, at_ns - exit->since_loss_ns + test->open_fault_ns);
    }
}

/* Only the user knows whether a minority has failed on purpose, so this is a comment. */
static void suggest_shutdown(const struct experiment *replay, const struct nemesis_exit *exit,
                             uint64_t deadline_s, struct text *comments)
{
    text_append(comments, "# %s exited after it had lost the majority.\n",
                replay->cluster.nodes[exit->node]);
    if (exit->without_quorum)
        text_append(comments, "# To allow that, add 'minority_exit: [%d]' to the cluster.\n",
                    exit->shell_status);
    text_append(comments,
                "# To require it, expect 'minority shuts down within %" PRIu64
                "s', which needs a probe "
                "or a workload.\n",
                deadline_s);
}

struct demonstrated recorded_find_demonstrated(const struct recorded_session *session,
                                               struct recorded_test *test,
                                               struct experiment *replay, struct text *comments)
{
    const struct observations *observed = session->observed;
    const struct nemesis_exit *slowest = find_slowest_shutdown(observed);
    struct demonstrated shown = {0};
    if (slowest && !experiment_expects(replay, EXPECT_SHUTS_DOWN)) {
        uint64_t deadline_s = expectations_deadline_s(slowest->since_loss_ns, SHUTDOWN_MARGIN_S);
        bool has_load = test->probe_count || !replay->workload.is_absent;
        if (has_load && recorded_shows_shutdown(session)) {
            shown.shutdown_s = deadline_s;
            expect_shutdown(session, test, replay, deadline_s);
        } else {
            suggest_shutdown(replay, slowest, deadline_s, comments);
        }
    }
    if (session->has_own_file || !observed->periods || !replay->step_count)
        return shown;
    shown.all_come_back = have_all_come_back(observed->periods, &session->written->cluster) &&
                          !experiment_expects(replay, EXPECT_COME_BACK);
    shown.senders = replay->workload.is_absent ? test->senders : 0;
    shown.needs_strict_audit = needs_strict_audit(test, replay);
    shown.recovery_s = bound_recovery_s(observed, replay);
    return shown;
}
