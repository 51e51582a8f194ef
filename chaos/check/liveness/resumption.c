#include "chaos/check/liveness/resumption.h"

#include <stdlib.h>
#include <string.h>

#include "chaos/check/liveness/progress.h"
#include "chaos/check/liveness/silence.h"
#include "chaos/check/violation.h"
#include "proxy/base/array.h"
#include "proxy/base/sorted.h"

/* One exchange may show in two samples, and a reconnection may take several exchanges. */
#define LASTING_NS NS_PER_S
enum { LASTING_SAMPLES = 3 };

struct flow {
    const struct check_timeline *timeline;
    uint64_t within_ns;
    node_set sender, receivers;
    node_set ends;                      /* the sender, and the receivers that it has used */
    struct silence_link sent, received; /* Each combines the links of one direction. */
};

struct heal {
    uint64_t fault_ns, at_ns; /* The faults lasted from the first time to the second. */
    uint64_t end_ns;          /* The next fault began then, or the observation ended. */
    uint64_t held_ns;         /* The network may have held data back for this long. */
    uint64_t pause_ns;        /* the link's longest normal pause, or 0 if it was never steady */
    bool needs_new_connection;
};

/* ---- the traffic ----------------------------------------------------------------------------- */

static int compare_samples(const void *first, const void *second)
{
    const struct silence_sample *a = first, *b = second;
    return sorted_compare_uint64(&a->at_ns, &b->at_ns);
}

static struct silence_link merge_links(const struct silence_network *network, node_set senders,
                                       node_set receivers)
{
    struct silence_link all = {memory_allocate(sizeof(*all.samples)), .capacity = 1};
    size_t nodes = network->node_count, kept = 0;
    for (size_t i = 0; i < nodes * nodes; i++) {
        if (!node_set_has(senders, i / nodes) || !node_set_has(receivers, i % nodes))
            continue;
        for (size_t k = 0; k < network->links[i].count; k++)
            ARRAY_PUSH(all.samples, all.count, all.capacity, network->links[i].samples[k]);
    }
    qsort(all.samples, all.count, sizeof(*all.samples), compare_samples);
    for (size_t i = 0; i < all.count; i++)
        if (!kept || all.samples[i].at_ns != all.samples[kept - 1].at_ns)
            all.samples[kept++] = all.samples[i];
    all.count = kept;
    return all;
}

/* Returns the normal pause of a link that was steadily busy at this time, or else 0. Reconnecting
 * after each of the earlier heals does not make a link busy. */
static uint64_t find_pace_ns(const struct flow *flow, size_t heals, uint64_t at_ns)
{
    if (silence_count_until(&flow->sent, at_ns) <= 1 + heals * (LASTING_SAMPLES - 1))
        return 0;
    return silence_find_pause_ns(&flow->sent, at_ns);
}

/* A receiver that has never responded need not do so now. */
static bool has_response(const struct flow *flow, const struct heal *heal, uint64_t sent_ns)
{
    const struct silence_link *link = &flow->received;
    return !silence_count_until(link, heal->fault_ns) ||
           silence_count_until(link, heal->end_ns) > silence_count_until(link, sent_ns - 1);
}

/* TCP doubles the time between retransmissions, so they can follow a heal for as long as the fault
 * has lasted. */
static bool has_lasted(const struct heal *heal, const struct silence_sample *first,
                       const struct silence_sample *last)
{
    return last - first + 1 >= LASTING_SAMPLES && last->at_ns >= first->at_ns + LASTING_NS &&
           last->at_ns > heal->at_ns + heal->held_ns;
}

static struct resumption judge_heal(const struct flow *flow, const struct heal *heal)
{
    const struct silence_sample *samples = flow->sent.samples;
    size_t first = silence_count_until(&flow->sent, heal->at_ns);
    size_t end = silence_count_until(&flow->sent, heal->end_ns);
    struct resumption result = {RESUMPTION_IN_TIME, heal->at_ns,
                                first < end ? samples[first].at_ns : 0, heal->at_ns};
    uint64_t limit_ns = heal->at_ns + flow->within_ns;
    for (size_t i = first; i < end && samples[i].after_ns < limit_ns; i++) {
        if (i > first && samples[i].after_ns > samples[i - 1].at_ns + heal->pause_ns + LASTING_NS)
            result.first_ns = samples[i].at_ns; /* The data before this pause was left over. */
        if (has_lasted(heal, &samples[first], &samples[i]))
            return result;
        if (!heal->pause_ns && has_response(flow, heal, result.first_ns))
            return result;
        uint64_t next_ns = samples[i].at_ns + heal->pause_ns + LASTING_NS;
        limit_ns = next_ns > limit_ns ? next_ns : limit_ns;
    }
    if (heal->end_ns < limit_ns)
        result.state = RESUMPTION_PENDING;
    else if (!end)
        result.state = RESUMPTION_NEVER_USED;
    else if (!heal->pause_ns && !heal->needs_new_connection && first == end)
        result.state = RESUMPTION_IDLE;
    else
        result.state = RESUMPTION_MISSED;
    return result;
}

/* ---- the heals ------------------------------------------------------------------------------- */

/* Returns the nodes that a fault keeps down or paused. A crash is no excuse for silence. */
static node_set find_stopped(const struct check_timeline *timeline, size_t index)
{
    const struct check_period *period = &timeline->periods[index];
    node_set nodes = 0;
    for (size_t node = 0; node < timeline->node_count; node++)
        node_set_put(&nodes, node,
                     period->exit[node] != CHECK_EXIT_UNEXPECTED &&
                         period->exit[node] != CHECK_EXIT_RESTARTS);
    return nodes & ~(period->alive | period->restarting);
}

/* Returns the nodes that a step has restarted when this period began. */
static node_set find_restarted(const struct check_timeline *timeline, size_t index)
{
    const struct check_period *period = &timeline->periods[index], *before = period - 1;
    node_set nodes = period->restarting & ~before->restarting;
    for (size_t node = 0; node < timeline->node_count; node++)
        if (before->exit[node] == CHECK_EXIT_RESTARTS || period->exit[node] == CHECK_EXIT_RESTARTS)
            nodes &= ~node_set_of(node);
    return nodes;
}

/* A link fault that lasts for the whole run is a part of the network. */
static bool has_whole_network(const struct check_timeline *timeline, size_t index)
{
    const struct check_period *period = &timeline->periods[index];
    return period->only_nodes &&
           period->initial_faults <= timeline->periods[timeline->count - 1].initial_faults;
}

static bool is_calm(const struct flow *flow, size_t index)
{
    node_set stopped = find_stopped(flow->timeline, index);
    if (stopped & flow->sender || !(flow->receivers & ~stopped))
        return false;
    for (size_t later = index + 1; stopped && later < flow->timeline->count; later++)
        if (stopped & ~find_stopped(flow->timeline, later))
            return false;
    return has_whole_network(flow->timeline, index);
}

/* Returns the index of the first period after this one that begins with a fault. */
static size_t find_next_fault(const struct flow *flow, size_t index)
{
    const struct check_timeline *timeline = flow->timeline;
    node_set stopped = find_stopped(timeline, index);
    while (++index < timeline->count && is_calm(flow, index))
        if (find_restarted(timeline, index) || find_stopped(timeline, index) != stopped)
            break;
    return index;
}

/* Returns whether a step restarts the sender from this period on, before it has sent anything. */
static bool is_restarted_in_silence(const struct flow *flow, const struct heal *heal, size_t index)
{
    const struct check_timeline *timeline = flow->timeline;
    if (heal->end_ns < heal->at_ns + heal->pause_ns + LASTING_NS)
        return false; /* The two faults are as good as one. */
    for (; index < timeline->count; index++)
        if (find_restarted(timeline, index) & flow->sender)
            return silence_count_until(&flow->sent, timeline->periods[index].begin_ns) ==
                   silence_count_until(&flow->sent, heal->at_ns + SILENCE_SAMPLE_NS);
    return false;
}

/* Returns whether an end of the link has restarted or gone between these two periods. */
static bool has_lost_connection(const struct flow *flow, size_t earlier, size_t later)
{
    node_set nodes = find_stopped(flow->timeline, later) & ~find_stopped(flow->timeline, earlier);
    for (size_t index = earlier + 1; index <= later; index++)
        nodes |= find_restarted(flow->timeline, index);
    return nodes & flow->ends;
}

static bool is_worse(const struct resumption *one, const struct resumption *other)
{
    if (one->state == RESUMPTION_IN_TIME && other->state == RESUMPTION_IN_TIME)
        return one->first_ns - one->healed_ns > other->first_ns - other->healed_ns;
    return one->state > other->state;
}

static struct resumption judge_heals(const struct flow *flow)
{
    const struct check_timeline *timeline = flow->timeline;
    const struct check_period *periods = timeline->periods;
    struct resumption worst = {.state = RESUMPTION_NO_HEAL};
    uint64_t pause_ns = 0, silent_ns = 0;
    size_t settled = 0; /* The restarts up to this period have been judged. */
    size_t index = is_calm(flow, 0) ? find_next_fault(flow, 0) : 0;
    for (size_t heals = 0; index < timeline->count; heals++) {
        struct heal heal = {.fault_ns = periods[index].begin_ns};
        pause_ns = pause_ns ?: find_pace_ns(flow, heals, heal.fault_ns);
        for (; index < timeline->count && !is_calm(flow, index); index++) {
            if (periods[index].delay_ns) /* A link shows its pace under a delay too. */
                pause_ns = pause_ns ?: find_pace_ns(flow, heals, periods[index].end_ns);
            else if (!has_whole_network(timeline, index))
                heal.held_ns += periods[index].end_ns - periods[index].begin_ns;
        }
        if (index == timeline->count)
            break;
        heal.pause_ns = pause_ns;
        heal.at_ns = periods[index].begin_ns;
        heal.needs_new_connection = has_lost_connection(flow, settled, index);
        index = find_next_fault(flow, index);
        bool is_last = index == timeline->count;
        heal.end_ns = is_last ? timeline->audit->watched_ns : periods[index].begin_ns;
        struct resumption result = judge_heal(flow, &heal);
        if (result.state == RESUMPTION_IN_TIME)
            settled = index - 1;
        if (result.first_ns)
            silent_ns = 0;
        else if (silent_ns)
            result.silent_ns = silent_ns;
        else if (pause_ns)
            silent_ns = heal.at_ns;
        if (result.state == RESUMPTION_PENDING && !is_last)
            result.state = is_restarted_in_silence(flow, &heal, index) ? RESUMPTION_INTERRUPTED
                                                                       : RESUMPTION_NO_HEAL;
        if (is_worse(&result, &worst))
            worst = result;
    }
    return worst;
}

struct resumption resumption_find(const struct experiment_expectation *expectation,
                                  const struct check_timeline *timeline)
{
    struct flow flow = {.timeline = timeline, .within_ns = expectation->within_ns};
    for (size_t node = 0; node < timeline->node_count; node++) {
        if (strcmp(timeline->nodes[node], expectation->node) == 0)
            flow.sender = node_set_of(node);
        else if (!expectation->receiver[0] ||
                 strcmp(timeline->nodes[node], expectation->receiver) == 0)
            flow.receivers |= node_set_of(node);
    }
    const struct silence_network *traffic = timeline->audit->traffic;
    flow.ends = flow.sender;
    for (size_t i = 0; i < traffic->node_count * traffic->node_count; i++)
        if (traffic->links[i].count && node_set_has(flow.sender, i / traffic->node_count))
            flow.ends |= flow.receivers & node_set_of(i % traffic->node_count);
    flow.sent = merge_links(traffic, flow.sender, flow.receivers);
    flow.received = merge_links(traffic, flow.receivers, flow.sender);
    struct resumption result = judge_heals(&flow);
    free(flow.sent.samples);
    free(flow.received.samples);
    return result;
}

/* ---- the verdict ----------------------------------------------------------------------------- */

static bool is_explained_by_stalls(const struct checker *checker, const struct resumption *found)
{
    struct experiment_expectation longer = *checker->expectation;
    uint64_t stalled_ns = progress_stalled_ns(checker->timeline, found->healed_ns,
                                              found->healed_ns + longer.within_ns);
    if (2 * stalled_ns > longer.within_ns)
        return true;
    longer.within_ns += stalled_ns;
    return resumption_find(&longer, checker->timeline).state == RESUMPTION_IN_TIME;
}

/* Sever cannot prolong a command. A server, or a worker that has reconnected, may then merely have
 * had nothing to do. */
static bool may_lack_work(const struct checker *checker, const struct resumption *found)
{
    const struct check_command *command = checker->timeline->command;
    if (!command || command->ended_ns >= found->healed_ns + checker->expectation->within_ns)
        return false;
    size_t sender = checker_node_index(checker, checker->expectation->node);
    return found->first_ns > found->healed_ns + SILENCE_SAMPLE_NS ||
           node_set_has(checker->timeline->audit->traffic->with_ports, sender);
}

static void report_miss(struct checker *checker, const struct resumption *found,
                        const char *receiver)
{
    const struct experiment_expectation *expectation = checker->expectation;
    bool has_sent = found->first_ns && found->first_ns <= found->healed_ns + expectation->within_ns;
    if (checker->excuses_stalls && is_explained_by_stalls(checker, found)) {
        checker_conclude(checker, CAUSE_MACHINE_STALL, "the machine was overloaded");
        return;
    }
    if (may_lack_work(checker, found)) {
        checker_untested(checker, CAUSE_EXPERIMENT,
                         "%s was silent, but the workload's command ended before the deadline; "
                         "make the command run longer, or the deadline shorter",
                         expectation->node);
        return;
    }
    violation_set_named(checker, expectation->node, found->silent_ns);
    checker_conclude(
        checker, CAUSE_VIOLATION, "%s sent %s to %s in the %.4g s after the heal at %.2f s",
        expectation->node, has_sent ? "data only briefly" : "no data", receiver,
        checker_seconds(expectation->within_ns), checker_time(checker, found->healed_ns));
    if (found->silent_ns < found->healed_ns)
        check_result_append(checker->result, "; it has been silent since the heal at %.2f s",
                            checker_time(checker, found->silent_ns));
}

void checker_traffic(struct checker *checker)
{
    const struct experiment_expectation *expectation = checker->expectation;
    const struct check_audit *audit = checker->timeline->audit;
    const char *sender = expectation->node;
    const char *receiver = expectation->receiver[0] ? expectation->receiver : "other nodes";
    if (!audit || !audit->traffic) {
        checker_untested(checker, CAUSE_EXPERIMENT, "no link between two nodes was watched");
        return;
    }
    struct resumption found = resumption_find(expectation, checker->timeline);
    switch (found.state) {
    case RESUMPTION_NO_HEAL:
        checker_untested(checker, CAUSE_DRAWN_FAULTS,
                         "the run needs a fault that ends while %s and %s are running", sender,
                         receiver);
        break;
    case RESUMPTION_NEVER_USED:
        checker_untested(
            checker, CAUSE_EXPERIMENT,
            "%s never sent data to %s; check the names, or add a probe that gives it work", sender,
            receiver);
        break;
    case RESUMPTION_IDLE:
        checker_untested(checker, CAUSE_DRAWN_FAULTS,
                         "%s was idle before the faults too, and its connection may have survived; "
                         "begin the faults later, kill its server, or check the opposite direction",
                         sender);
        break;
    case RESUMPTION_IN_TIME:
        checker_conclude(checker, CAUSE_NONE,
                         "%s sent data to %s again after %.1f s (%.4g s allowed)", sender, receiver,
                         checker_seconds(found.first_ns - found.healed_ns),
                         checker_seconds(expectation->within_ns));
        break;
    case RESUMPTION_INTERRUPTED:
        checker_untested(checker, CAUSE_DRAWN_FAULTS,
                         "%s was silent after the heal at %.2f s, but was restarted before the "
                         "deadline; leave more time between the faults",
                         sender, checker_time(checker, found.healed_ns));
        break;
    case RESUMPTION_PENDING:
        checker_conclude(checker, CAUSE_ABORTED, "not checked: the run ended before the deadline");
        break;
    case RESUMPTION_MISSED:
        report_miss(checker, &found, receiver);
        break;
    }
}
