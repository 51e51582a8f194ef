/* Plays membership steps against a fake cluster in virtual time. It has five nodes, of which n4 and
 * n5 are spares. n1 leads, unless a transfer has succeeded. */
#include "tests/lib/test.h"

#include <errno.h>
#include <string.h>

#include "chaos/check/liveness/progress.h"
#include "chaos/experiment/experiment.h"
#include "chaos/experiment/step/step.h"
#include "chaos/nemesis/nemesis.h"
#include "proxy/base/monotonic.h"

enum { NODES = 5, START_MS = 1000 };

struct fake {
    uint64_t commit_ms;  /* A request takes effect this long after it was first sent. */
    uint64_t refuses_ms; /* Every request is refused until this time. */
    bool only_says_ok;   /* Requests are accepted, but change nothing. */
    const char *more;    /* further sections of the experiment */
    uint64_t now_ms, due_ms;
    enum experiment_action action; /* the action of the pending request */
    size_t subject, leader, sent, wipes;
    struct cluster_membership committed;
    enum cluster_node_state states[NODES];
    struct experiment experiment;
    struct nemesis *nemesis;
    struct error error;
};

static uint64_t now(void *context)
{
    return (START_MS + ((struct fake *)context)->now_ms) * NS_PER_MS;
}

static node_set next_voters(const struct fake *fake)
{
    bool changes = fake->due_ms && fake->action <= EXPERIMENT_REMOVE;
    return fake->committed.voters ^ (uint64_t)changes << fake->subject;
}

static int wait_until(void *context, uint64_t until_ns, struct error *error)
{
    struct fake *fake = context;
    (void)error;
    fake->now_ms = until_ns / NS_PER_MS - START_MS;
    if (fake->due_ms && fake->now_ms >= fake->due_ms) {
        fake->committed.voters = next_voters(fake);
        fake->committed.index = ++fake->committed.commit_index;
        fake->committed.snapshot_index += fake->action == EXPERIMENT_SNAPSHOT;
        fake->leader = fake->action == EXPERIMENT_TRANSFER ? fake->subject : fake->leader;
        fake->due_ms = 0;
    }
    return 0;
}

static enum cluster_node_state node_state(void *context, size_t node)
{
    return ((struct fake *)context)->states[node];
}

static bool leads(void *context, size_t node, uint64_t *term)
{
    *term = 1;
    return node == ((struct fake *)context)->leader;
}

/* Only the leader has the uncommitted change. */
static bool membership(void *context, size_t node, struct cluster_membership *out)
{
    const struct fake *fake = context;
    *out = fake->committed;
    if (node == fake->leader && next_voters(fake) != out->voters) {
        out->voters = next_voters(fake);
        out->index = out->commit_index + 1;
    }
    return true;
}

static int send_request(void *context, size_t slot, enum experiment_action action, size_t node,
                        size_t subject, struct error *error)
{
    struct fake *fake = context;
    (void)slot, (void)error;
    assert_int_equal(node, action == EXPERIMENT_SNAPSHOT ? subject : fake->leader);
    fake->sent++;
    if (fake->due_ms || fake->only_says_ok || fake->now_ms < fake->refuses_ms)
        return 0;
    fake->action = action;
    fake->subject = subject;
    fake->due_ms = fake->now_ms + fake->commit_ms;
    return 0;
}

static int poll_request(void *context, size_t slot, struct text *reply)
{
    const struct fake *fake = context;
    (void)slot;
    text_append(reply, fake->now_ms < fake->refuses_ms ? "NOTDONE" : "OK");
    return fake->due_ms ? -EAGAIN : fake->now_ms < fake->refuses_ms ? -EIO : 0;
}

static int change_network(void *context, const struct cluster_change *change, struct error *error)
{
    (void)context, (void)change, (void)error;
    return 0;
}

static int measure(void *context, struct cluster_rule *rule, struct text *evidence,
                   struct error *error)
{
    (void)context, (void)rule, (void)evidence, (void)error;
    return 1;
}

static int send_signal(void *context, const struct experiment_step *step, node_set nodes,
                       struct error *error)
{
    struct fake *fake = context;
    (void)error;
    fake->wipes += step->wipes;
    for (size_t i = 0; i < NODES; i++)
        if (node_set_has(nodes, i))
            fake->states[i] = step->action == EXPERIMENT_KILL ? CLUSTER_DOWN : CLUSTER_RUNNING;
    return 0;
}

static int confirm(void *context, const struct experiment_step *step, size_t node,
                   struct cluster_outcome *outcome, struct error *error)
{
    (void)context, (void)step, (void)node, (void)outcome, (void)error;
    return 0;
}

#define MEMBERSHIP                                                                                 \
    "{spares: 2, join: --join, add: 'ADD {name} {address}:{port.peer}', remove: 'REMOVE {name}', " \
    "transfer: 'TRANSFER {name}', snapshot: SNAPSHOT}"

static int parse(struct fake *fake, const char *section, const char *timeline)
{
    struct text text = {0};
    text_append(&text,
                "name: test\nduration: 10s\nexpect: [linearizable]\n"
                "workload: {kind: register, clients: 5, rate: 10}\n"
                "cluster: {nodes: 5, command: [raftkv, '{peers}'], peers: '{name}', "
                "ports: {client: 1, peer: 2}, leader: 'role:leader', membership: %s}\n"
                "timeline: [%s]\n%s",
                section, timeline, fake->more ? fake->more : "");
    int code = experiment_parse(text.data, text.length, "test", &fake->experiment, &fake->error);
    text_free(&text);
    return code;
}

static int play(struct fake *fake, const char *timeline)
{
    static const struct cluster_operations operations = {.now = now,
                                                         .wait = wait_until,
                                                         .state = node_state,
                                                         .leads = leads,
                                                         .change_network = change_network,
                                                         .measure = measure,
                                                         .signal = send_signal,
                                                         .confirm = confirm,
                                                         .membership = membership,
                                                         .send_request = send_request,
                                                         .poll_request = poll_request};
    for (size_t i = 0; i < NODES; i++)
        fake->states[i] = CLUSTER_RUNNING;
    fake->committed.voters = 7;
    if (parse(fake, MEMBERSHIP, timeline) < 0)
        fail_msg("%s", fake->error.message);
    fake->nemesis = nemesis_create(
        &(struct nemesis_setup){.experiment = &fake->experiment,
                                .cluster = {.operations = &operations, .context = fake},
                                .start_ns = now(fake)});
    int code = nemesis_play(fake->nemesis, &fake->error);
    return code < 0 ? code : nemesis_finish(fake->nemesis, &fake->error);
}

static void forget(struct fake *fake)
{
    nemesis_destroy(fake->nemesis);
    experiment_free(&fake->experiment);
}

static const struct nemesis_record *record_of(const struct fake *fake, size_t index)
{
    size_t count;
    return &nemesis_records(fake->nemesis, &count)[index];
}

static void expect_proof(const struct fake *fake, size_t index, enum nemesis_proof proof,
                         const char *evidence)
{
    assert_string_equal(record_of(fake, index)->evidence, evidence);
    assert_int_equal(record_of(fake, index)->proof, proof);
}

/* `members` has y, ? or n for each node, and `sides` has + for the majority and - for a
 * minority. */
static const struct check_period *expect_period(const struct fake *fake, uint64_t at_ms,
                                                const char *members, const char *sides)
{
    const struct check_period *period = nemesis_periods(fake->nemesis)->items;
    char got[2][NODES + 1] = {{0}};
    while (period->end_ns <= (START_MS + at_ms) * NS_PER_MS)
        period++;
    for (size_t i = 0; i < NODES; i++) {
        got[0][i] = "y?n"[period->membership[i]];
        got[1][i] = ".+-"[period->side[i]];
    }
    assert_string_equal(got[0], members);
    assert_string_equal(got[1], sides);
    return period;
}

static void spares_get_join_arguments_and_are_omitted_from_peers(void **state)
{
    struct template_place places[NODES] = {[3] = {.own = "private", .seen = "public"}};
    struct fake fake = {0};
    struct text request = {0};
    char **words;
    (void)state;
    assert_int_equal(parse(&fake, MEMBERSHIP, ""), 0);
    const struct experiment_cluster *cluster = &fake.experiment.cluster;
    assert_int_equal(cluster->launches[2].command.count, 2);
    assert_string_equal(cluster->launches[2].joining.items[2], "--join");
    assert_int_equal(placeholders_expand_words(cluster, places, 3, "",
                                               &cluster->launches[3].command, "", &words, NULL),
                     0);
    assert_string_equal(words[1], "n1,n2,n3");
    assert_string_equal(words[2], "--join");
    assert_int_equal(nemesis_format_request(cluster, places, EXPERIMENT_ADD, 3, &request, NULL), 0);
    assert_string_equal(request.data, "*3\r\n$3\r\nADD\r\n$2\r\nn4\r\n$8\r\npublic:2\r\n");
    placeholders_free_words(words);
    text_free(&request);
    forget(&fake);
}

static void incomplete_membership_settings_are_refused(void **state)
{
    static const char *const cases[][4] = {
        {"{spares: 1}", "", "", "spares need the key 'join'"},
        {"{join: -j, start_when_added: true}", "", "", "needs the key 'members'"},
        {"{members: list, start_when_added: true}", "", "", "needs the key 'join'"},
        {"{members: list, snapshot: save}", "", "", "use a 'run' step"},
        {"{spares: 5, join: -j}", "", "", "number of spares"},
        {"{add: ADD}", "{at: 1s, remove: n1}", "", "needs the key 'remove'"},
        {"{add: ADD}", "{at: 1s, add: n1, for: 1s}", "", "remove 'for'"},
        {"{add: ADD}", "", "nemesis: {faults: membership}", "'add' and 'remove'"},
        {"{}", "{at: 1s, restart: {node: n1, wipe: true}}", "", "needs the key 'join'"},
        {MEMBERSHIP, "{at: 1s, transfer: 'n1,n2'}", "", "only one node"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct fake fake = {.more = cases[i][2]};
        assert_int_equal(parse(&fake, cases[i][0], cases[i][1]), -EINVAL);
        if (!strstr(fake.error.message, cases[i][3]))
            fail_msg("%s", fake.error.message);
    }
}

static void a_list_of_members_is_matched_by_whole_words(void **state)
{
    char names[][RULESET_NAME_MAX] = {"n1", "n10", "db"};
    const struct experiment_cluster cluster = {.nodes = names, .node_count = 3};
    const struct template_place places[] = {
        {.own = "10.0.0.1"}, {.seen = "10.0.0.10"}, {.own = ""}};
    (void)state;
    assert_int_equal(nemesis_find_mentioned(&cluster, places, "n10, db-2, my_db"), 2);
    assert_int_equal(nemesis_find_mentioned(&cluster, places, "http://10.0.0.10:2380\ndb"), 6);
    assert_int_equal(nemesis_find_mentioned(&cluster, places, "n100 [n1]"), 1);
    assert_int_equal(nemesis_find_mentioned(&cluster, places, ""), 0);
}

static void each_step_proves_its_effect(void **state)
{
    struct fake fake = {.commit_ms = 100, .refuses_ms = 1250};
    (void)state;
    assert_int_equal(play(&fake, "{at: 1s, add: n4}, {at: 2s, transfer: n4}, {at: 3s, remove: n1},"
                                 "{at: 4s, snapshot: n2}, {at: 5s, add: n2}, {at: 5s, remove: n5},"
                                 "{at: 5s, transfer: leader}"),
                     0);
    expect_proof(&fake, 0, NEMESIS_PROVED, "the committed membership is n1,n2,n3,n4");
    expect_proof(&fake, 1, NEMESIS_PROVED, "n4 has taken over");
    expect_proof(&fake, 2, NEMESIS_PROVED, "the committed membership is n2,n3,n4");
    expect_proof(&fake, 3, NEMESIS_PROVED, "n2 has a snapshot up to index 1");
    expect_proof(&fake, 4, NEMESIS_UNPROVED, "n2 was already a member");
    expect_proof(&fake, 5, NEMESIS_UNPROVED, "n5 was not a member");
    expect_proof(&fake, 6, NEMESIS_UNPROVED, "n4 was already the leader");
    assert_int_equal(fake.sent, 4 + 3); /* The first request was refused three times. */
    assert_true(expect_period(&fake, 2050, "yyyyn", ".....")->degraded);
    assert_true(expect_period(&fake, 2150, "yyyyn", ".....")->degraded);
    assert_false(expect_period(&fake, 4050, "nyyyn", ".....")->faulty);
    forget(&fake);
}

static void a_positive_reply_alone_proves_nothing(void **state)
{
    struct fake fake = {.only_says_ok = true};
    (void)state;
    assert_int_equal(play(&fake, "{at: 1s, add: {node: n4, within: 50ms}}, {at: 9s, snapshot: n2}"),
                     0);
    expect_proof(&fake, 0, NEMESIS_UNPROVED, "no effect on n4 was observed within 50ms (n1: OK)");
    expect_proof(&fake, 1, NEMESIS_UNPROVED,
                 "no effect on n2 was observed before the run ended (n2: OK)");
    expect_period(&fake, 2000, "yyynn", ".....");
    forget(&fake);
}

/* n1 and n2 are a majority of three voters, but not of four. */
static void an_uncertain_membership_needs_a_majority_of_both_configurations(void **state)
{
    struct fake fake = {.commit_ms = 2000};
    (void)state;
    assert_int_equal(play(&fake, "{at: 1s, split: 'n1,n2 / rest'},"
                                 "{at: 2s, add: {node: n4, within: 100ms}}"),
                     0);
    assert_true(progress_is_in_majority(expect_period(&fake, 1500, "yyynn", "++-.."), 0));
    assert_false(expect_period(&fake, 3000, "yyy?n", "..-..")->undisturbed);
    assert_false(expect_period(&fake, 5000, "yyyyn", "----.")->undisturbed);
    assert_int_equal(record_of(&fake, 1)->proof, NEMESIS_UNPROVED);
    forget(&fake);
}

/* Compares every group and every state of five nodes with an enumeration of the memberships. */
static void partition_sides_are_valid_for_every_possible_membership(void **state)
{
    (void)state;
    for (unsigned code = 0; code < 6 * 6 * 6 * 6 * 6; code++) {
        unsigned sets[CHECK_NO_MEMBER + 1] = {0}, inside = 0;
        bool wins = false, loses = false;
        uint8_t members[NODES];
        for (unsigned i = 0, rest = code; i < NODES; i++, rest /= 6) {
            members[i] = (uint8_t)(rest / 2 % 3);
            inside |= (rest % 2) << i;
            sets[members[i]] |= 1U << i;
        }
        for (unsigned some = 0; some < 1U << NODES; some++) {
            unsigned voters = sets[CHECK_MEMBER] | (some & sets[CHECK_MAYBE_MEMBER]);
            bool has_majority =
                2 * __builtin_popcount(voters & inside) > __builtin_popcount(voters);
            wins |= has_majority;
            loses |= !has_majority;
        }
        assert_int_equal(check_side_of_group(inside, members, NODES), !wins ? CHECK_SIDE_MINORITY
                                                                      : loses
                                                                          ? CHECK_SIDE_NONE
                                                                          : CHECK_SIDE_MAJORITY);
    }
}

static void node_selectors_follow_the_current_membership(void **state)
{
    struct fake fake = {.commit_ms = 100};
    (void)state;
    assert_int_equal(play(&fake, "{at: 1s, add: n5}, {at: 2s, remove: n2}, {at: 3s, kill: n2},"
                                 "{at: 3s, isolate: n4, for: 900ms},"
                                 "{at: 4s, add: +1}, {at: 5s, split: 'n1,minority / rest'},"
                                 "{at: 6s, kill: followers}"),
                     0);
    assert_string_equal(record_of(&fake, 5)->description, "add n4");
    assert_string_equal(record_of(&fake, 6)->description, "split n1 / n2,n3,n4,n5");
    assert_string_equal(record_of(&fake, 7)->description, "kill n3,n4,n5");
    assert_false(expect_period(&fake, 3500, "ynyny", ".....")->faulty);
    forget(&fake);
}

static void a_member_is_never_wiped(void **state)
{
    static const char wipe[] = "{at: 1s, restart: {node: n2, wipe: true}}";
    struct fake removed = {.commit_ms = 500}, member = {0}, replay = {.more = "replay: true"};
    (void)state;
    assert_int_equal(
        play(&removed, "{at: 1s, remove: n2}, {at: 1s, restart: {node: n2, wipe: true}}"), 0);
    assert_int_equal(record_of(&removed, 1)->played_ns, (START_MS + 1500) * NS_PER_MS);
    assert_int_equal(play(&member, wipe), -EINVAL);
    assert_int_equal(play(&replay, wipe), 0);
    expect_proof(&replay, 0, NEMESIS_UNPROVED, "a member is never wiped");
    assert_int_equal(removed.wipes, 1);
    assert_int_equal(member.wipes + replay.wipes, 0);
    forget(&removed);
    forget(&member);
    forget(&replay);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(spares_get_join_arguments_and_are_omitted_from_peers),
        cmocka_unit_test(incomplete_membership_settings_are_refused),
        cmocka_unit_test(a_list_of_members_is_matched_by_whole_words),
        cmocka_unit_test(each_step_proves_its_effect),
        cmocka_unit_test(a_positive_reply_alone_proves_nothing),
        cmocka_unit_test(an_uncertain_membership_needs_a_majority_of_both_configurations),
        cmocka_unit_test(partition_sides_are_valid_for_every_possible_membership),
        cmocka_unit_test(node_selectors_follow_the_current_membership),
        cmocka_unit_test(a_member_is_never_wiped),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
