/* The expectations about leaders and terms.
 *
 * Sever queries the nodes for their roles throughout the run, and the timeline records each change.
 * A node's role at a given time is the last one that it reported. A leader is lost when it is on a
 * side without a majority or is not alive. The interval during which that lasts is an episode.
 *
 * Under random faults, the episodes are the windows of progress.h instead. A window that ends
 * before the deadline without a result is ignored. */
#include "chaos/check/liveness/minority.h"
#include "chaos/check/liveness/progress.h"
#include "chaos/check/violation.h"

enum { DELAYS_PER_ELECTION = 40 }; /* Slow links can also cause several split votes. */

struct episode {
    size_t node;
    uint64_t begin_ns, end_ns;
    uint64_t doubt_ns; /* It may have begun up to this much later. */
    bool is_partial;   /* Only one of its processes is lost, which may not call for an election. */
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
    return !node_set_has(period->alive & ~period->minority, node);
}

static bool is_partly_lost(const struct check_period *period, size_t node)
{
    return node_set_has(period->incomplete, node) && !is_lost(period, node);
}

/* Finds the node's next episode from period *at on, and moves *at past it. */
static bool next_episode(const struct checker *checker, size_t node, size_t *at,
                         struct episode *episode)
{
    const struct check_timeline *timeline = checker->timeline;
    while (*at < timeline->count) {
        const struct check_period *first = &timeline->periods[*at];
        bool is_partial = is_partly_lost(first, node);
        if (!is_lost(first, node) && !is_partial) {
            (*at)++;
            continue;
        }
        *episode =
            (struct episode){.node = node, .begin_ns = first->begin_ns, .is_partial = is_partial};
        uint64_t doubt_ns = checker_doubt_ns(checker, *at);
        if (leads_at(checker, node, first->begin_ns - doubt_ns)) {
            episode->begin_ns -= doubt_ns;
            episode->doubt_ns = doubt_ns;
        }
        for (; *at < timeline->count &&
               (is_partial ? is_partly_lost : is_lost)(&timeline->periods[*at], node);
             (*at)++)
            episode->end_ns = timeline->periods[*at].end_ns;
        if (leads_at(checker, node, episode->begin_ns))
            return true;
    }
    return false;
}

/* Returns when one of the nodes first reported between two times that it does or does not lead, or
 * HISTORY_NEVER. */
static uint64_t find_role(const struct checker *checker, node_set nodes, bool leads,
                          uint64_t from_ns, uint64_t until_ns)
{
    for (size_t i = 0; i < checker->timeline->role_count; i++) {
        const struct check_role *role = &checker->timeline->roles[i];
        if (role->at_ns >= from_ns && role->at_ns < until_ns && role->leads == leads &&
            node_set_has(nodes, role->node))
            return role->at_ns;
    }
    return HISTORY_NEVER;
}

/* Returns when another node took over, or HISTORY_NEVER. If that was late and the others lacked a
 * majority before the deadline, the episode is changed to begin when they had one again. */
static uint64_t find_successor(const struct checker *checker, struct episode *episode)
{
    uint64_t within_ns = checker->expectation->within_ns, due_ns = episode->begin_ns;
    uint64_t at_ns = HISTORY_NEVER;
    for (size_t i = 0; i < checker->timeline->count && at_ns == HISTORY_NEVER; i++) {
        const struct check_period *period = &checker->timeline->periods[i];
        if (period->end_ns <= episode->begin_ns || period->begin_ns >= episode->end_ns)
            continue;
        /* An outside arbiter may promote the last survivor. */
        node_set rivals =
            ~node_set_of(episode->node) & ~(period->partitioned ? period->minority : 0);
        at_ns = find_role(checker, rivals, true, period->begin_ns, period->end_ns);
        if (!period->majority && period->begin_ns < due_ns + within_ns)
            due_ns = at_ns < period->end_ns ? at_ns : period->end_ns;
    }
    if (at_ns - episode->begin_ns > within_ns)
        episode->begin_ns = due_ns;
    return at_ns;
}

static bool was_replaced(const struct checker *checker, const struct episode *episode)
{
    uint64_t term = role_at(checker, episode->node, episode->begin_ns)->term;
    for (size_t node = 0; term > 0 && node < checker->timeline->node_count; node++) {
        const struct check_role *role = role_at(checker, node, episode->begin_ns);
        if (role && role->leads && role->term > term)
            return true;
    }
    return false;
}

/* Returns when the node gave up its role for the rest of the stay, or HISTORY_NEVER. An exit does
 * that too. A quick restart may show no change of the role, so this also looks at the spans. */
static uint64_t find_resignation(const struct checker *checker, size_t node,
                                 const struct minority_stay *stay, uint64_t led_ns)
{
    const struct check_timeline *timeline = checker->timeline;
    for (uint64_t at_ns = led_ns; at_ns != HISTORY_NEVER;
         at_ns = find_role(checker, node_set_of(node), true, at_ns + 1, stay->end_ns))
        led_ns = at_ns;
    for (size_t i = 0; i < timeline->role_span_count; i++) {
        const struct check_role_span *span = &timeline->role_spans[i];
        if (span->node == node && span->leads && span->begin_ns < stay->end_ns &&
            span->end_ns > led_ns)
            led_ns = span->end_ns;
    }
    uint64_t at_ns = find_role(checker, node_set_of(node), false, led_ns, stay->end_ns);
    for (const struct check_period *period = stay->first; period <= stay->last; period++)
        if (period->exit[node] != CHECK_EXIT_NONE && period->begin_ns < at_ns &&
            (node_set_has(period->alive, node) ? period->begin_ns : period->end_ns) > led_ns)
            at_ns = period->begin_ns > led_ns ? period->begin_ns : led_ns;
    return at_ns;
}

struct slowest {
    size_t episodes, excused; /* An episode is excused if no election was due. */
    size_t node;
    uint64_t begin_ns, took_ns; /* the start and duration of the longest episode */
    uint64_t doubt_ns;          /* the timing uncertainty that leaves an episode undecided */
    bool failed, early; /* whether one missed the deadline, and whether one ended before it */
};

static void look_at_episode(const struct checker *checker, const struct episode *episode,
                            uint64_t at_ns, struct slowest *slowest)
{
    uint64_t within_ns = checker->expectation->within_ns;
    bool never = at_ns == HISTORY_NEVER;
    uint64_t took_ns = (never ? episode->end_ns : at_ns) - episode->begin_ns;
    if (progress_stalls_explain(checker, episode->begin_ns, episode->begin_ns + took_ns) ||
        (fault_policy_of(checker->expectation)->faults_overlap && never &&
         took_ns < within_ns + PROGRESS_MARGIN_NS))
        return;
    slowest->episodes++;
    slowest->early |= never && took_ns < within_ns;
    uint64_t surely_ns = within_ns + episode->doubt_ns;
    slowest->failed |= took_ns > surely_ns || (never && took_ns == surely_ns);
    if (took_ns > within_ns || (never && took_ns == within_ns))
        slowest->doubt_ns = episode->doubt_ns;
    if (took_ns >= slowest->took_ns) {
        slowest->begin_ns = episode->begin_ns;
        slowest->took_ns = took_ns;
        slowest->node = episode->node;
    }
}

/* Returns the first moment of the window at which a node of its majority leads, or
 * HISTORY_NEVER. */
static uint64_t find_leader(const struct checker *checker, const struct progress_window *window)
{
    for (size_t node = 0; node < checker->timeline->node_count; node++)
        if (node_set_has(window->first->majority, node) &&
            leads_at(checker, node, window->begin_ns))
            return window->begin_ns;
    return find_role(checker, window->first->majority, true, window->begin_ns, window->end_ns);
}

static void look_at_windows(const struct checker *checker, struct slowest *slowest)
{
    const struct check_timeline *timeline = checker->timeline;
    for (struct progress_window window = {0}; progress_next_majority(timeline, &window);) {
        struct episode episode = {.begin_ns = window.begin_ns, .end_ns = window.end_ns};
        uint64_t at_ns = find_leader(checker, &window);
        for (size_t i = 0; i < timeline->role_count && timeline->roles[i].at_ns <= window.begin_ns;
             i++)
            episode.node = timeline->roles[i].leads ? timeline->roles[i].node : episode.node;
        uint64_t due_ns = window.begin_ns + checker->expectation->within_ns;
        uint64_t ended_ns = at_ns < window.end_ns ? at_ns : window.end_ns;
        if (ended_ns > due_ns && ended_ns <= due_ns + DELAYS_PER_ELECTION * window.first->delay_ns)
            continue;
        /* The first leader may be reported only after the workload has begun. */
        if (at_ns > window.begin_ns && window.first != timeline->periods)
            look_at_episode(checker, &episode, at_ns, slowest);
    }
}

static void look_at_elections(const struct checker *checker, size_t node, struct slowest *slowest)
{
    uint64_t within_ns = checker->expectation->within_ns;
    struct episode loss;
    for (size_t at = 0; next_episode(checker, node, &at, &loss);) {
        struct episode due = loss;
        uint64_t at_ns = find_successor(checker, &due);
        bool had_no_time = due.begin_ns > loss.begin_ns && due.end_ns - due.begin_ns < within_ns;
        if ((at_ns == HISTORY_NEVER && had_no_time) ||
            (at_ns - loss.begin_ns > within_ns && was_replaced(checker, &loss)))
            slowest->excused++;
        else if (!loss.is_partial || at_ns != HISTORY_NEVER)
            look_at_episode(checker, &due, at_ns, slowest);
    }
}

/* A follower that promotes itself has a deadline from then on, unless it takes over in a pair. */
static void look_at_resignations(const struct checker *checker, size_t node,
                                 struct slowest *slowest)
{
    const struct check_timeline *timeline = checker->timeline;
    for (struct minority_stay stay = {0}; minority_next_deadline(checker, node, &stay);) {
        uint64_t doubt_ns = checker_doubt_ns(checker, (size_t)(stay.first - timeline->periods));
        struct episode episode = {node, stay.begin_ns - doubt_ns, stay.end_ns,
                                  .doubt_ns = doubt_ns};
        bool had_led = leads_at(checker, node, episode.begin_ns);
        if (!had_led &&
            node_set_count(check_find_voters(stay.first->membership, timeline->node_count)) == 2)
            continue;
        if (!had_led)
            episode.begin_ns =
                find_role(checker, node_set_of(node), true, episode.begin_ns, stay.end_ns);
        if (episode.begin_ns == HISTORY_NEVER)
            continue;
        uint64_t at_ns = find_resignation(checker, node, &stay, episode.begin_ns);
        /* Only a partition has to outlast the deadline. A restart of all nodes need not. */
        if (at_ns != HISTORY_NEVER || (had_led && stay.first->partitioned) ||
            episode.end_ns - episode.begin_ns >= checker->expectation->within_ns)
            look_at_episode(checker, &episode, at_ns, slowest);
    }
}

static struct slowest find_slowest(const struct checker *checker, bool election)
{
    struct slowest slowest = {0};
    if (election && fault_policy_of(checker->expectation)->faults_overlap)
        look_at_windows(checker, &slowest);
    else
        for (size_t node = 0; node < checker->timeline->node_count; node++)
            (election ? look_at_elections : look_at_resignations)(checker, node, &slowest);
    return slowest;
}

static void check_slowest(struct checker *checker, bool election)
{
    struct slowest slowest = find_slowest(checker, election);
    const char *lost = checker->timeline->nodes[slowest.node];
    double took = checker_seconds(slowest.took_ns);
    double allowed = checker_seconds(checker->expectation->within_ns);
    bool random = fault_policy_of(checker->expectation)->faults_overlap;
    if (slowest.failed)
        violation_set(checker, slowest.node, slowest.begin_ns);
    if (random && slowest.failed)
        checker_conclude(checker, CAUSE_VIOLATION,
                         "%s %s for %.2f s from %.2f s on (%.3g s allowed)",
                         election ? "a connected majority" : lost,
                         election ? "had no leader" : "kept leading without a majority", took,
                         checker_time(checker, slowest.begin_ns), allowed);
    else if (slowest.episodes == 0 && slowest.excused)
        checker_untested(checker, CAUSE_DRAWN_FAULTS,
                         "when a leader was lost, the other nodes had no majority or "
                         "had already replaced it");
    else if (slowest.episodes == 0)
        checker_untested(checker, CAUSE_DRAWN_FAULTS, "no leader %s",
                         election ? "was ever cut off, stopped or killed"
                                  : "was ever on a side without a majority");
    else if (slowest.failed && election)
        checker_conclude(checker, CAUSE_VIOLATION,
                         "no other node led within %.3g s after %s was lost (%.2f s)", allowed,
                         lost, took);
    else if (slowest.failed)
        checker_conclude(checker, CAUSE_VIOLATION,
                         "%s still led %.2f s after it lost the majority (%.3g s allowed)", lost,
                         took, allowed);
    else if (slowest.doubt_ns)
        checker_conclude_in_doubt(checker, slowest.doubt_ns);
    else if (slowest.early)
        checker_untested(checker, CAUSE_DRAWN_FAULTS,
                         "the fault ended, or the node was stopped, before the deadline "
                         "of %.3g s",
                         allowed);
    else if (election)
        checker_conclude(checker, CAUSE_NONE,
                         "another node led %.2f s after %s was lost (%.3g s allowed)", took, lost,
                         allowed);
    else
        checker_conclude(checker, CAUSE_NONE, "%s stepped down after %.2f s (%.3g s allowed)", lost,
                         took, allowed);
}

size_t checker_count_lost_leaders(const struct checker *checker)
{
    struct slowest slowest = find_slowest(
        checker, expectation_type_of(checker->expectation->kind)->demand == DEMAND_PROGRESS);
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

void checker_one_leader(struct checker *checker)
{
    const struct check_timeline *timeline = checker->timeline;
    for (size_t i = 0; i < timeline->role_count; i++) {
        const struct check_role *second = &timeline->roles[i];
        for (size_t k = 0; second->leads && second->term > 0 && k < i; k++) {
            const struct check_role *first = &timeline->roles[k];
            if (!first->leads || first->term != second->term || first->node == second->node)
                continue;
            checker_show_log(checker, second->node, second->at_ns);
            violation_set(checker, second->node, second->at_ns);
            checker_conclude(checker, CAUSE_VIOLATION,
                             "term %llu had two leaders: %s from %.2f s and %s from %.2f s",
                             (unsigned long long)first->term, timeline->nodes[first->node],
                             checker_time(checker, first->at_ns), timeline->nodes[second->node],
                             checker_time(checker, second->at_ns));
            return;
        }
    }
    checker_conclude(checker, CAUSE_NONE, "no two nodes reported that they led the same term");
}

/* ---- terms ------------------------------------------------------------------------------------
 */

/* Returns the leaders' highest term at that time, or 0 if no term is known. If `all` is set or
 * there is no leader, every node counts. */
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

struct rise {
    uint64_t from, to, by;
    uint64_t excess_ns; /* The rise first exceeded the limit at this time, unless that is 0. */
    size_t node;        /* This node reported that term. */
};

static void note_excess(const struct checker *checker, struct rise *rise, uint64_t at_ns)
{
    if (rise->excess_ns || rise->by <= checker->expectation->count)
        return;
    rise->excess_ns = at_ns;
    for (size_t node = 0; node < checker->timeline->node_count; node++) {
        const struct check_role *role = role_at(checker, node, at_ns);
        rise->node = role && role->term == rise->to ? node : rise->node;
    }
}

/* Finds the highest term that any node reported from begin_ns to end_ns, including its last report
 * before that interval. */
static struct rise find_rise(const struct checker *checker, uint64_t from, uint64_t begin_ns,
                             uint64_t end_ns)
{
    struct rise rise = {.from = from, .to = highest_term(checker, begin_ns, true)};
    if (rise.to > from && !progress_meets_stall(checker, begin_ns, begin_ns))
        rise.by = rise.to - from;
    note_excess(checker, &rise, begin_ns);
    for (size_t i = 0; i < checker->timeline->role_count; i++) {
        const struct check_role *role = &checker->timeline->roles[i];
        if (role->at_ns <= begin_ns || role->at_ns > end_ns || role->term <= rise.to)
            continue;
        if (role->term > from && !progress_meets_stall(checker, role->at_ns, role->at_ns))
            rise.by += role->term - (rise.to > from ? rise.to : from);
        rise.to = role->term;
        note_excess(checker, &rise, role->at_ns);
    }
    return rise;
}

/* Returns whether the term may be about to rise, as far as the nodes with a majority report. */
static bool is_electing(const struct checker *checker, const struct check_period *period,
                        uint64_t at_ns)
{
    const struct check_timeline *timeline = checker->timeline;
    bool is_sought = false, has_leader = false, had_leader = false;
    for (size_t i = 0; i < timeline->role_count; i++)
        had_leader |= timeline->roles[i].leads;
    for (size_t node = 0; node < timeline->node_count; node++) {
        const struct check_role *role = role_at(checker, node, at_ns);
        if (!role || is_lost(period, node) || period->membership[node] != CHECK_MEMBER)
            continue;
        is_sought |= role->seeks_leader;
        has_leader |= role->leads;
    }
    if (!period->majority)
        return false;
    /* During a fault, the majority may not have missed its leader yet, and then never will. */
    if (at_ns < timeline->periods[timeline->count - 1].end_ns)
        return is_sought && !has_leader;
    return is_sought || (had_leader && !has_leader);
}

/* Returns when the run's last election was over, or HISTORY_NEVER. The nodes also report their
 * roles during the audit, but the end of the load has healed whatever fault was still active. */
static uint64_t find_end_of_elections(const struct checker *checker)
{
    const struct check_timeline *timeline = checker->timeline;
    const struct check_period *last = &timeline->periods[timeline->count - 1];
    uint64_t audited_ns = timeline->audit ? timeline->audit->ended_ns : 0;
    if (!is_electing(checker, last, last->end_ns))
        return last->end_ns;
    return !last->faulty && audited_ns > last->end_ns && !is_electing(checker, last, audited_ns)
               ? audited_ns
               : HISTORY_NEVER;
}

/* An election that a heal or the end of the run has cut short might have exceeded the limit. */
static void doubt_unfinished_elections(struct checker *checker)
{
    const struct check_timeline *timeline = checker->timeline;
    enum experiment_phase phase = checker->expectation->phase;
    if (checker->result->verdict != CHECK_PASS || phase == EXPERIMENT_PHASE_BEFORE)
        return;
    if (phase != EXPERIMENT_PHASE_DURING && find_end_of_elections(checker) == HISTORY_NEVER)
        checker_untested(checker, CAUSE_DRAWN_FAULTS,
                         "the run ended during an election, which may raise the term further");
    if (phase == EXPERIMENT_PHASE_AFTER ||
        !fault_policy_of(checker->expectation)->needs_every_fault)
        return;
    for (size_t i = 0; i < timeline->count; i++) {
        const struct check_period *period = &timeline->periods[i];
        bool ends_fault =
            period->faulty && !period->only_restarting &&
            (i + 1 == timeline->count || !period[1].faulty || period[1].only_restarting);
        if (ends_fault && is_electing(checker, period, period->end_ns - 1))
            checker_untested(checker, CAUSE_DRAWN_FAULTS,
                             "the fault ended at %.2f s, during an election that it might have "
                             "prolonged; use 'until: new leader'",
                             checker_time(checker, period->end_ns));
    }
}

/* Returns when the window's majority first has a leader, or HISTORY_NEVER. A node that was paused
 * or cut off may still claim to lead when the window begins, so one that resigns within a second is
 * ignored. */
static uint64_t find_settled_leader(const struct checker *checker, struct progress_window window)
{
    uint64_t begin_ns = window.begin_ns;
    for (size_t node = 0; node < checker->timeline->node_count; node++) {
        if (!progress_is_in_majority(window.first, node) || !leads_at(checker, node, begin_ns))
            continue;
        uint64_t resigned_ns =
            find_role(checker, node_set_of(node), false, begin_ns, begin_ns + NS_PER_S);
        if (resigned_ns != HISTORY_NEVER && resigned_ns > window.begin_ns)
            window.begin_ns = resigned_ns;
    }
    return window.begin_ns < window.end_ns ? find_leader(checker, &window) : HISTORY_NEVER;
}

/* Random faults cause any number of elections. The limit therefore applies to each window of the
 * majority by itself, from the moment at which that majority has a leader. */
static void check_terms_of_windows(struct checker *checker)
{
    const struct experiment_expectation *expectation = checker->expectation;
    struct rise worst = {0};
    uint64_t worst_ns = 0;
    size_t tested = 0;
    for (struct progress_window window = {0}; progress_next_majority(checker->timeline, &window);) {
        bool during = window.first->faulty && !window.first->only_restarting;
        uint64_t led_ns = find_settled_leader(checker, window);
        if (!checker->faults || window.begin_ns < checker->begin_ns || led_ns == HISTORY_NEVER ||
            window.first->delay_ns ||
            expectation->phase == (during ? EXPERIMENT_PHASE_AFTER : EXPERIMENT_PHASE_DURING))
            continue;
        struct rise rise =
            find_rise(checker, highest_term(checker, led_ns, true), led_ns, window.end_ns);
        tested += window.end_ns - led_ns >= NS_PER_S;
        if (worst_ns == 0 || rise.by > worst.by) {
            worst = rise;
            worst_ns = led_ns;
        }
    }
    if (worst.by > expectation->count)
        violation_set(checker, worst.node, worst.excess_ns);
    if (worst.by <= expectation->count && (tested == 0 || worst.from == 0))
        checker_untested(checker, CAUSE_DRAWN_FAULTS,
                         "no leader with a term was left alone for a second in that phase");
    else
        checker_conclude(checker, worst.by <= expectation->count ? CAUSE_NONE : CAUSE_VIOLATION,
                         "from %llu to %llu, by %llu (%llu allowed), while a connected majority "
                         "that had a leader at %.2f s stayed the same",
                         (unsigned long long)worst.from, (unsigned long long)worst.to,
                         (unsigned long long)worst.by, (unsigned long long)expectation->count,
                         checker_time(checker, worst_ns));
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
    if (fault_policy_of(expectation)->faults_overlap &&
        expectation->phase != EXPERIMENT_PHASE_BEFORE) {
        check_terms_of_windows(checker);
        doubt_unfinished_elections(checker);
        return;
    }
    if (timeline->count && find_end_of_elections(checker) != HISTORY_NEVER)
        end_ns = find_end_of_elections(checker);
    if (expectation->phase == EXPERIMENT_PHASE_BEFORE)
        end_ns = checker->begin_ns;
    if (expectation->phase == EXPERIMENT_PHASE_DURING) {
        begin_ns = checker->begin_ns;
        end_ns = checker->end_ns;
    }
    if (expectation->phase == EXPERIMENT_PHASE_AFTER)
        begin_ns = checker->end_ns;
    struct rise rise = find_rise(checker, initial_term(checker, begin_ns), begin_ns, end_ns);
    if (rise.by > expectation->count)
        violation_set(checker, rise.node, rise.excess_ns);
    if (expectation->phase != EXPERIMENT_PHASE_ALL && !checker->faults)
        checker_untested(checker, CAUSE_DRAWN_FAULTS, "no fault was ever active");
    else if (rise.from == 0)
        checker_untested(checker, CAUSE_DRAWN_FAULTS, "no node reported its term in time");
    else if (begin_ns >= end_ns)
        checker_untested(checker, CAUSE_DRAWN_FAULTS, "there was no such phase");
    else
        checker_conclude(checker, rise.by <= expectation->count ? CAUSE_NONE : CAUSE_VIOLATION,
                         "from %llu to %llu, by %llu (%llu allowed)", (unsigned long long)rise.from,
                         (unsigned long long)rise.to, (unsigned long long)rise.by,
                         (unsigned long long)expectation->count);
    doubt_unfinished_elections(checker);
}
