/* Chooses the expectations that a session has demonstrated. Each is optional, because the test's
 * timing differs, and each deadline is several times what was measured. */
#include <inttypes.h>
#include <poll.h>
#include <stdlib.h>

#include "chaos/cluster/traffic.h"
#include "chaos/experiment/expect/optional.h"
#include "chaos/run/wrap.h"

#define SLACK_NS (2 * NS_PER_S)
enum { DEADLINE_FACTOR = 3, SHUTDOWN_MARGIN_S = 3, TRAFFIC_MARGIN_S = 15, BACKOFF_MAX_S = 120 };
enum { PAUSE_MS = 400, QUIET_PAUSES_MAX = 3, BURSTS_NEEDED = 3, SENDERS_MAX = 16 };

/* ---- traffic between the nodes --------------------------------------------------------------- */

static json_int_t count_client_bytes(const struct experiment_cluster *section,
                                     struct real_cluster *cluster)
{
    json_t *links = wrap_test_count_bytes(cluster), *bytes;
    json_int_t total = 0;
    const char *name;
    json_object_foreach(links, name, bytes)
    {
        struct ruleset_link link;
        if (ruleset_parse_link(name, &link, &(bool){false}, NULL) == 0 &&
            !experiment_find_nodes(section, link.from))
            total += json_integer_value(bytes);
    }
    json_decref(links);
    return total;
}

/* Takes a sample. Returns the nodes that have sent data since the last one, and adds both ends of
 * their links to *ends. */
static node_set sample_senders(struct real_cluster *cluster, const struct silence_network *network,
                               node_set *ends)
{
    uint64_t at_ns = traffic_sample(cluster, network);
    size_t count = network->node_count;
    node_set senders = 0;
    for (size_t i = 0; i < count * count; i++) {
        if (silence_count_until(&network->links[i], at_ns - 1) == network->links[i].count)
            continue;
        senders |= node_set_of(i / count);
        *ends |= node_set_of(i / count) | node_set_of(i % count);
    }
    return senders;
}

/* Roles may differ in the test, so every node that communicates has to keep sending. */
static node_set await_heartbeats(struct real_cluster *cluster,
                                 const struct silence_network *network, int abort_fd)
{
    struct pollfd interruption = {.fd = abort_fd, .events = POLLIN};
    node_set ends = 0;
    sample_senders(cluster, network, &ends);
    for (int burst = 0; burst < BURSTS_NEEDED; burst++) {
        node_set senders = 0;
        for (int pauses = 0; senders != ends; pauses++) {
            if (pauses == QUIET_PAUSES_MAX || poll(&interruption, 1, PAUSE_MS) != 0)
                return 0;
            senders |= sample_senders(cluster, network, &ends);
        }
    }
    return ends;
}

/* A client that is still busy may be the cause of the traffic, and the test lacks that client. */
node_set wrap_test_find_senders(const struct run_context *context, struct real_cluster *cluster)
{
    const struct experiment_cluster *section = &context->experiment.cluster;
    size_t count = section->node_count;
    if (count < 2 || count > SENDERS_MAX)
        return 0;
    struct silence_network network = {
        .links = memory_allocate_zeroed(count * count, sizeof(*network.links)),
        .node_count = count};
    json_int_t client_bytes = count_client_bytes(section, cluster);
    node_set senders = await_heartbeats(cluster, &network, context->abort_fd);
    for (size_t i = 0; i < count * count; i++)
        free(network.links[i].samples);
    free(network.links);
    return count_client_bytes(section, cluster) == client_bytes ? senders : 0;
}

/* Returns the time from the first fault to the end of the session, which no recovery exceeded. */
static uint64_t bound_recovery_s(const struct observations *observed,
                                 const struct experiment *replay)
{
    return (observed->end_ns - observed->start_ns - replay->steps->at_ns) / NS_PER_S;
}

/* The senders were found without a load, under which a node may omit its heartbeats. */
static void expect_traffic(const struct run_context *context, const struct experiment *replay)
{
    struct wrap_test *test = &context->options.wrap->test;
    uint64_t backoff_s = bound_recovery_s(&context->report.observed, replay);
    if (!replay->workload.is_absent)
        return;
    for (node_set left = test->senders; left; left &= left - 1)
        text_append(&test->expectations,
                    "  - " OPTIONAL_PREFIX "traffic resumes from %s within %" PRIu64 "s\n",
                    replay->cluster.nodes[node_set_first(left)],
                    TRAFFIC_MARGIN_S + (backoff_s < BACKOFF_MAX_S ? backoff_s : BACKOFF_MAX_S));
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
static void choose_audit(const struct run_context *context, const struct experiment *replay)
{
    struct wrap_test *test = &context->options.wrap->test;
    if (!replay->cluster.localhost || !replay->workload.is_absent || !test->repeats_gets)
        return;
    bool has_back_ends = test->probed != node_set_all(replay->cluster.node_count);
    if (has_back_ends && !test->senders && !replay->cluster.leader_line)
        text_append(&test->expectations, "audit:\n  strict: true\n");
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

bool wrap_test_shows_shutdown(const struct run_context *context)
{
    const struct observations *observed = &context->report.observed;
    const struct nemesis_exit *slowest = find_slowest_shutdown(observed);
    node_set exited = 0;
    if (!slowest || !observed->periods || context->options.wrap->has_own_file)
        return false;
    for (size_t i = 0; i < observed->exit_count; i++) {
        if (!observed->exits[i].excused || !observed->exits[i].since_loss_ns)
            return false;
        exited |= node_set_of(observed->exits[i].node);
    }
    for (size_t i = 0; i < context->experiment.cluster.node_count; i++)
        if (has_outlasted(observed->periods, i,
                          node_set_has(exited, i) ? slowest->since_loss_ns + SLACK_NS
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
static void expect_shutdown(const struct run_context *context, struct experiment *replay,
                            uint64_t deadline_s)
{
    const struct observations *observed = &context->report.observed;
    struct wrap_test *test = &context->options.wrap->test;
    text_append(&test->expectations,
                "  - " OPTIONAL_PREFIX "minority shuts down within %" PRIu64 "s\n", deadline_s);
    text_append(&test->expectation_notes,
                "The test expects that a minority shuts down within %" PRIu64 " s.\n", deadline_s);
    test->open_fault_ns = deadline_s * NS_PER_S + SLACK_NS;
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

void wrap_test_expect(const struct run_context *context, struct experiment *replay,
                      struct text *comments)
{
    const struct observations *observed = &context->report.observed;
    const struct nemesis_exit *slowest = find_slowest_shutdown(observed);
    struct run_wrap *wrap = context->options.wrap;
    text_clear(&wrap->test.expectations);
    if (slowest && !experiment_expects(replay, EXPECT_SHUTS_DOWN)) {
        uint64_t deadline_s =
            DEADLINE_FACTOR * slowest->since_loss_ns / NS_PER_S + SHUTDOWN_MARGIN_S;
        bool has_load = wrap->test.probe_count || !replay->workload.is_absent;
        if (has_load && wrap_test_shows_shutdown(context))
            expect_shutdown(context, replay, deadline_s);
        else
            suggest_shutdown(replay, slowest, deadline_s, comments);
    }
    if (wrap->has_own_file || !observed->periods || !replay->step_count)
        return;
    if (have_all_come_back(observed->periods, &wrap->written.cluster) &&
        !experiment_expects(replay, EXPECT_COME_BACK))
        text_append(&wrap->test.expectations, "  - " OPTIONAL_PREFIX "all nodes come back\n");
    expect_traffic(context, replay);
    choose_audit(context, replay);
}
