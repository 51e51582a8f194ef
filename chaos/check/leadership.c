/* Theory of operation. Sever queries the nodes for their roles throughout the run, and the timeline
 * records each change. A node's role at a given time is the last one that it reported. A leader is
 * lost when it is on a side without a majority or is not alive. The interval during which that
 * lasts is an *episode*. */
#include "chaos/check/checker.h"

struct episode {
    size_t node;
    uint64_t begin_ns, end_ns;
    uint64_t doubt_ns; /* it may have begun so much later */
    bool minority;     /* else it is dead, or paused */
};

static const struct check_role *role_at(const struct checker *checker, size_t node, uint64_t at_ns)
{
    const struct check_timeline *timeline = checker->timeline;
    const struct check_role *found = NULL;
    for (size_t i = 0; i < timeline->role_count && timeline->roles[i].at_ns <= at_ns; i++)
        if (timeline->roles[i].node == node)
            found = &timeline->roles[i];
    return found;
}

static bool leads_at(const struct checker *checker, size_t node, uint64_t at_ns)
{
    const struct check_role *role = role_at(checker, node, at_ns);
    return role && role->leads;
}

static bool is_lost(const struct check_period *period, size_t node)
{
    return period->side[node] == CHECK_SIDE_MINORITY || !period->alive[node];
}

/* The next episode from period *at on, of this node; *at is then behind it. */
static bool next_episode(const struct checker *checker, size_t node, size_t *at,
                         struct episode *episode)
{
    const struct check_timeline *timeline = checker->timeline;
    while (*at < timeline->count) {
        const struct check_period *first = &timeline->periods[*at];
        if (!is_lost(first, node)) {
            (*at)++;
            continue;
        }
        *episode = (struct episode){.node = node,
                                    .begin_ns = first->begin_ns,
                                    .minority = first->side[node] == CHECK_SIDE_MINORITY};
        uint64_t doubt_ns = checker_doubt_ns(checker, *at);
        if (leads_at(checker, node, first->begin_ns - doubt_ns)) {
            episode->begin_ns -= doubt_ns;
            episode->doubt_ns = doubt_ns;
        }
        for (; *at < timeline->count && is_lost(&timeline->periods[*at], node); (*at)++)
            episode->end_ns = timeline->periods[*at].end_ns;
        if (leads_at(checker, node, episode->begin_ns))
            return true;
    }
    return false;
}

/* The first time in the episode that `wanted` says so of a role; HISTORY_NEVER when there is none.
 */
static uint64_t find_role(const struct checker *checker, const struct episode *episode,
                          bool (*wanted)(const struct checker *checker,
                                         const struct episode *episode,
                                         const struct check_role *role))
{
    for (size_t i = 0; i < checker->timeline->role_count; i++) {
        const struct check_role *role = &checker->timeline->roles[i];
        if (role->at_ns > episode->begin_ns && role->at_ns < episode->end_ns &&
            wanted(checker, episode, role))
            return role->at_ns;
    }
    return HISTORY_NEVER;
}

static bool is_resignation(const struct checker *checker, const struct episode *episode,
                           const struct check_role *role)
{
    (void)checker;
    return role->node == episode->node && !role->leads;
}

static bool is_election(const struct checker *checker, const struct episode *episode,
                        const struct check_role *role)
{
    if (!role->leads || role->node == episode->node)
        return false;
    for (size_t i = 0; i < checker->timeline->count; i++) {
        const struct check_period *period = &checker->timeline->periods[i];
        if (role->at_ns >= period->begin_ns && role->at_ns < period->end_ns)
            return !is_lost(period, role->node);
    }
    return false;
}

/* Returns when the leader gave up its role, or HISTORY_NEVER. A leader that exits by itself has
 * stepped down. If the timeline kills or pauses it, the episode ends there. */
static uint64_t find_resignation(const struct checker *checker, struct episode *episode)
{
    uint64_t exited_ns = HISTORY_NEVER;
    for (size_t i = 0; i < checker->timeline->count; i++) {
        const struct check_period *period = &checker->timeline->periods[i];
        if (period->begin_ns <= episode->begin_ns || period->begin_ns >= episode->end_ns ||
            period->alive[episode->node])
            continue;
        episode->end_ns = period->begin_ns;
        if (period->exit[episode->node] != CHECK_EXIT_NONE)
            exited_ns = period->begin_ns;
    }
    uint64_t resigned_ns = find_role(checker, episode, is_resignation);
    return resigned_ns < exited_ns ? resigned_ns : exited_ns;
}

/* The survivor of a pair counts as a majority, because such clusters have an outside arbiter. */
static bool has_majority(const struct check_timeline *timeline, const struct check_period *period)
{
    size_t able = 0;
    for (size_t node = 0; node < timeline->node_count; node++)
        able += !is_lost(period, node);
    return period->partitioned || timeline->node_count == 2 ? able > 0
                                                            : 2 * able > timeline->node_count;
}

/* Whether the other nodes were expected to elect a leader by the deadline. They were not if they
 * lacked a majority at some time before it, or already had a leader in a later term. */
static bool is_election_due(const struct checker *checker, const struct episode *episode)
{
    const struct check_timeline *timeline = checker->timeline;
    uint64_t term = role_at(checker, episode->node, episode->begin_ns)->term;
    for (size_t node = 0; node < timeline->node_count; node++) {
        const struct check_role *role = role_at(checker, node, episode->begin_ns);
        if (term > 0 && role && role->leads && role->term > term)
            return false;
    }
    for (size_t i = 0; i < timeline->count; i++) {
        const struct check_period *period = &timeline->periods[i];
        if (period->end_ns > episode->begin_ns && period->begin_ns < episode->end_ns &&
            period->begin_ns < episode->begin_ns + checker->expectation->within_ns &&
            !has_majority(timeline, period))
            return false;
    }
    return true;
}

struct slowest {
    size_t episodes, excused; /* An episode is excused if no election was due. */
    size_t node;
    uint64_t took_ns;   /* the longest */
    uint64_t doubt_ns;  /* of an episode that it leaves undecided */
    bool failed, early; /* not within the time; the episode ended before that */
};

static void look_at_episode(const struct checker *checker, const struct episode *episode,
                            uint64_t at_ns, struct slowest *slowest)
{
    uint64_t within_ns = checker->expectation->within_ns;
    bool never = at_ns == HISTORY_NEVER;
    uint64_t took_ns = (never ? episode->end_ns : at_ns) - episode->begin_ns;
    slowest->episodes++;
    slowest->early |= never && took_ns < within_ns;
    uint64_t surely_ns = within_ns + episode->doubt_ns;
    slowest->failed |= took_ns > surely_ns || (never && took_ns == surely_ns);
    if (took_ns > within_ns || (never && took_ns == within_ns))
        slowest->doubt_ns = episode->doubt_ns;
    if (took_ns >= slowest->took_ns) {
        slowest->took_ns = took_ns;
        slowest->node = episode->node;
    }
}

static struct slowest find_slowest(const struct checker *checker, bool election)
{
    struct slowest slowest = {0};
    for (size_t node = 0; node < checker->timeline->node_count; node++) {
        struct episode episode;
        for (size_t at = 0; next_episode(checker, node, &at, &episode);) {
            if (!election && !episode.minority)
                continue;
            uint64_t at_ns = election ? find_role(checker, &episode, is_election)
                                      : find_resignation(checker, &episode);
            if (election && at_ns - episode.begin_ns > checker->expectation->within_ns &&
                !is_election_due(checker, &episode))
                slowest.excused++;
            else
                look_at_episode(checker, &episode, at_ns, &slowest);
        }
    }
    return slowest;
}

static void check_slowest(struct checker *checker, bool election)
{
    struct slowest slowest = find_slowest(checker, election);
    const char *lost = checker->timeline->nodes[slowest.node];
    double took = checker_seconds(slowest.took_ns);
    double allowed = checker_seconds(checker->expectation->within_ns);
    if (slowest.episodes == 0 && slowest.excused)
        checker_conclude(checker, CHECK_UNKNOWN,
                         "not tested: when a leader was lost, the other nodes had no majority or "
                         "had already replaced it");
    else if (slowest.episodes == 0)
        checker_conclude(checker, CHECK_UNKNOWN, "not tested: no leader %s",
                         election ? "was ever cut off, stopped or killed"
                                  : "was ever on a side without a majority");
    else if (slowest.failed && election)
        checker_conclude(checker, CHECK_FAIL,
                         "no other node led within %.3g s after %s was lost (%.2f s)", allowed,
                         lost, took);
    else if (slowest.failed)
        checker_conclude(checker, CHECK_FAIL,
                         "%s reported no other role for %.2f s after it lost the majority (%.3g s "
                         "allowed)",
                         lost, took, allowed);
    else if (slowest.doubt_ns)
        checker_conclude_in_doubt(checker, slowest.doubt_ns);
    else if (slowest.early)
        checker_conclude(
            checker, CHECK_UNKNOWN,
            "not tested: the fault ended, or the node was stopped, before the deadline "
            "of %.3g s",
            allowed);
    else if (election)
        checker_conclude(checker, CHECK_PASS,
                         "another node led %.2f s after %s was lost (%.3g s allowed)", took, lost,
                         allowed);
    else
        checker_conclude(checker, CHECK_PASS, "%s stepped down after %.2f s (%.3g s allowed)", lost,
                         took, allowed);
}

size_t checker_count_lost_leaders(const struct checker *checker)
{
    struct slowest slowest = find_slowest(checker, checker->expectation->kind == EXPECT_NEW_LEADER);
    return slowest.episodes ? slowest.episodes : slowest.excused;
}

void checker_steps_down(struct checker *checker)
{
    check_slowest(checker, false);
}

void checker_new_leader(struct checker *checker)
{
    check_slowest(checker, true);
}

/* ---- terms ------------------------------------------------------------------------------------
 */

/* The highest term of those that lead at a moment; of all, when nobody does or `all`. 0: none. */
static uint64_t highest_term(const struct checker *checker, uint64_t at_ns, bool all)
{
    uint64_t leaders = 0, anybody = 0;
    for (size_t node = 0; node < checker->timeline->node_count; node++) {
        const struct check_role *role = role_at(checker, node, at_ns);
        uint64_t term = role ? role->term : 0;
        anybody = term > anybody ? term : anybody;
        if (role && role->leads && term > leaders)
            leaders = term;
    }
    return all || leaders == 0 ? anybody : leaders;
}

/* Returns the highest term that any node reported from begin_ns to end_ns, including its last
 * report before that interval. */
static uint64_t peak_term(const struct checker *checker, uint64_t begin_ns, uint64_t end_ns)
{
    uint64_t peak = highest_term(checker, begin_ns, true);
    for (size_t i = 0; i < checker->timeline->role_count; i++) {
        const struct check_role *role = &checker->timeline->roles[i];
        if (role->at_ns > begin_ns && role->at_ns <= end_ns && role->term > peak)
            peak = role->term;
    }
    return peak;
}

/* The term from which a rise is counted. The nodes are polled, so the first report may come a
 * moment after the workload has begun. It then stands for the beginning, unless a fault came first.
 */
static uint64_t initial_term(const struct checker *checker, uint64_t begin_ns)
{
    uint64_t term = highest_term(checker, begin_ns, false);
    for (size_t i = 0; term == 0 && i < checker->timeline->role_count; i++) {
        const struct check_role *role = &checker->timeline->roles[i];
        if (!checker->faults || role->at_ns <= checker->begin_ns)
            term = role->term;
    }
    return term;
}

void checker_terms(struct checker *checker)
{
    const struct experiment_expectation *expectation = checker->expectation;
    const struct check_timeline *timeline = checker->timeline;
    uint64_t begin_ns = timeline->count ? timeline->periods[0].begin_ns : 0;
    uint64_t end_ns = timeline->count ? timeline->periods[timeline->count - 1].end_ns : 0;
    if (expectation->phase == EXPERIMENT_PHASE_BEFORE)
        end_ns = checker->begin_ns;
    if (expectation->phase == EXPERIMENT_PHASE_DURING) {
        begin_ns = checker->begin_ns;
        end_ns = checker->end_ns;
    }
    if (expectation->phase == EXPERIMENT_PHASE_AFTER)
        begin_ns = checker->end_ns;
    uint64_t before = initial_term(checker, begin_ns);
    uint64_t after = peak_term(checker, begin_ns, end_ns);
    unsigned long long rise = after > before ? after - before : 0;
    if (expectation->phase != EXPERIMENT_PHASE_ALL && !checker->faults)
        checker_conclude(checker, CHECK_UNKNOWN, "not tested: no fault was ever active");
    else if (before == 0)
        checker_conclude(checker, CHECK_UNKNOWN, "not tested: no node reported its term in time");
    else if (begin_ns >= end_ns)
        checker_conclude(checker, CHECK_UNKNOWN, "not tested: there was no such phase");
    else
        checker_conclude(checker, rise <= expectation->count ? CHECK_PASS : CHECK_FAIL,
                         "from %llu to %llu, by %llu (%llu allowed)", (unsigned long long)before,
                         (unsigned long long)after, rise, (unsigned long long)expectation->count);
}
