/* Tests the planner on maps of several shapes. */
#include "chaos/experiment/times.h"
#include "tests/lib/test.h"

#include <stdio.h>
#include <string.h>

#include "chaos/draft/yaml.h"
#include "chaos/try/plan/plan.h"

#define WRITES "workload: {kind: unique-keys}\n"
#define ROLES WRITES "cluster: {leader: x}\n"
#define CHECKS "workload: {}\n"

enum { VOTES = 1, ASKED = 2, STORE = 4, NO_FAILOVER = 8, SERVER = VOTES | ASKED, NODES_MAX = 8 };

struct shape {
    const char *sections;
    struct {
        const char *name, *group;
        unsigned flags, calls; /* The second has a bit for each node. */
    } nodes[NODES_MAX];
};

static const struct shape etcd = {ROLES,
                                  {{"n1", "etcd", SERVER | STORE, 06},
                                   {"n2", "etcd", SERVER | STORE, 05},
                                   {"n3", "etcd", SERVER | STORE, 03}}};
static const struct shape five_peers = {WRITES,
                                        {{"n1", "kv", SERVER, 036},
                                         {"n2", "kv", SERVER, 01},
                                         {"n3", "kv", SERVER, 01},
                                         {"n4", "kv", SERVER, 01},
                                         {"n5", "kv", SERVER, 01}}};
static const struct shape balanced = {WRITES,
                                      {{"r1", "redis", VOTES | STORE, 0},
                                       {"r2", "redis", VOTES | STORE, 01},
                                       {"s1", "sentinel", VOTES, 033},
                                       {"s2", "sentinel", VOTES, 027},
                                       {"s3", "sentinel", VOTES, 017},
                                       {"lb", "lb", SERVER, 03}}};
static const struct shape jobs = {WRITES,
                                  {{"redis", "redis", VOTES | NO_FAILOVER, 0},
                                   {"web", "web", SERVER, 01},
                                   {"worker", "worker", 0, 01}}};
static const struct shape volumes = {WRITES,
                                     {{"master", "master", SERVER, 016},
                                      {"v1", "volume", VOTES, 0},
                                      {"v2", "volume", VOTES, 0},
                                      {"v3", "volume", VOTES, 0}}};
static const struct shape observers = {WRITES,
                                       {{"o1", "zk", ASKED | STORE, 04},
                                        {"o2", "zk", ASKED | STORE, 04},
                                        {"v1", "zk", SERVER | STORE, 030},
                                        {"v2", "zk", SERVER | STORE, 024},
                                        {"v3", "zk", SERVER | STORE, 014}}};
static const struct shape shop = {CHECKS,
                                  {{"db", "db", VOTES | NO_FAILOVER, 0},
                                   {"web1", "web", SERVER, 011},
                                   {"web2", "web", SERVER, 011},
                                   {"mock", "mock", VOTES, 0}}};
static const struct shape pair = {
    ROLES, {{"n1", "redis", SERVER | NO_FAILOVER, 0}, {"n2", "redis", SERVER | NO_FAILOVER, 01}}};

static struct cluster_facts facts;
static struct plan plan;
static struct text text;

static void draw(const struct shape *shape)
{
    facts_free(&facts);
    facts.sections = draft_yaml_parse(shape->sections);
    facts.checks_writes = strcmp(shape->sections, CHECKS) != 0;
    for (size_t i = 0; i < NODES_MAX && shape->nodes[i].name; i++) {
        struct node_facts *node = &facts.nodes[facts.node_count++];
        unsigned flags = shape->nodes[i].flags;
        snprintf(node->name, sizeof(node->name), "%s", shape->nodes[i].name);
        snprintf(node->group, sizeof(node->group), "%s", shape->nodes[i].group);
        node->calls = shape->nodes[i].calls;
        node->votes = flags & VOTES;
        node->gets_requests = flags & ASKED;
        if (flags & (STORE | NO_FAILOVER))
            node->failover = flags & STORE ? FAILOVER_LIKELY : FAILOVER_IMPOSSIBLE;
    }
}

static int release(void **state)
{
    (void)state;
    facts_free(&facts);
    plan_free(&plan);
    text_free(&text);
    return 0;
}

/* Lists the rows. A + marks an added one, and parentheses one that is not played. */
static const char *list_rows(const char *only)
{
    const struct plan_input input = {.facts = &facts, .only = &only, .only_count = only != NULL};
    struct error error = {0};
    plan_free(&plan);
    text_clear(&text);
    if (plan_make(&input, PLAN_AFTER_REHEARSAL, &plan, &error) < 0)
        text_append(&text, "%s", error.message);
    for (const struct plan_row *row = plan.rows; row < plan.rows + plan.row_count; row++) {
        text_append(&text, "%s%s%s", text.length ? "; " : "", row->reason.length ? "(" : "",
                    row->is_added ? "+" : "");
        plan_append_name(row->fault, text_get(&row->target), &text);
        text_append(&text, "%s", row->reason.length ? ")" : "");
    }
    return text_get(&text);
}

static const char *write_step(const struct plan_input *input, enum try_fault fault,
                              const char *target)
{
    struct try_timeline timeline = {0};
    plan_add_step(input, fault, target, &timeline);
    text_free(&text);
    text = timeline.steps;
    return text_get(&text);
}

static void assert_has(const char *whole, const char *part)
{
    if (!strstr(whole, part))
        fail_msg("'%s' lacks '%s'", whole, part);
}

static void equal_replicas_with_a_known_leader_get_only_halfway_rows_added(void **state)
{
    (void)state;
    draw(&etcd);
    assert_string_equal(list_rows(NULL),
                        "kill all; isolate n1; isolate n2; isolate n3; split leader / rest; "
                        "cut leader->rest; delay and loss; clock leader +5s; pause leader; "
                        "kill leader; power-off all; compound; +crash all halfway; "
                        "+lose replies of leader; +freeze leader awaiting peers; "
                        "+unplug leader halfway; +power loss halfway");
}

static void every_group_is_killed(void **state)
{
    static const struct {
        const struct shape *shape;
        const char *rows;
    } cases[] = {
        {&five_peers, "kill n2; +kill n1; +kill n3; kill all"},
        {&balanced, "kill r1; +kill r2; +kill s1; +kill s2; +kill s3; +kill lb; kill all"},
        {&jobs, "kill redis; +kill web; +kill worker; kill all"},
        {&volumes, "kill v2; +kill v1; +kill v3; +kill master; kill all"},
        {&observers, "kill v1; +kill v2; +kill v3; kill all"},
        {&shop, "kill db; kill web1; kill web2; kill mock; kill all"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        draw(cases[i].shape);
        assert_string_equal(list_rows("kill"), cases[i].rows);
    }
}

static void a_thorough_try_shifts_the_clock_in_every_group(void **state)
{
    struct shape shape = volumes;
    (void)state;
    draw(&shape);
    assert_string_equal(list_rows("clock"), "clock master +5s");
    shape.sections = "workload: {kind: unique-keys, exactly_once: true}\n";
    draw(&shape);
    assert_string_equal(list_rows("clock"),
                        "clock master +5s; +clock v1 +5s; +clock v2 +5s; +clock v3 +5s");
}

static void the_leader_stands_only_for_its_own_group(void **state)
{
    struct shape shape = balanced;
    (void)state;
    shape.sections = ROLES;
    draw(&shape);
    assert_string_equal(list_rows("pause"),
                        "pause leader; +pause s1; +pause s2; +pause s3; +pause lb");
    assert_int_equal(plan.rows[1].series, plan.rows[3].series);
    assert_int_not_equal(plan.rows[1].series, 0);
    assert_int_equal(plan.rows[0].series + plan.rows[4].series, 0);
}

static void only_voters_form_the_minority_of_a_split(void **state)
{
    (void)state;
    draw(&observers);
    assert_string_equal(list_rows("split"), "split v1 / rest");
}

static void a_group_that_cannot_restart_gets_one_row_with_the_reason(void **state)
{
    (void)state;
    draw(&balanced);
    for (size_t i = 2; i < 5; i++)
        facts_set_text(facts.nodes[i].cannot_restart, "it was forked");
    assert_string_equal(list_rows("kill"), "kill r1; +kill r2; (+kill s1); +kill lb; (kill all)");
}

static void lengths_and_waits_follow_from_the_map(void **state)
{
    static const struct {
        const struct shape *shape;
        const char *target, *ending;
    } cases[] = {
        {&etcd, "leader", "for: 4s, until: steady, limit: 90s}"},
        {&five_peers, "n1", "for: 4s, until: steady, limit: 90s}"},
        {&five_peers, "n1,n2,n3,n4,n5", "for: 4s}"},
        {&balanced, "r1", "for: 4s, until: steady, limit: 90s}"},
        {&balanced, "lb", "for: 10s}"},
        {&jobs, "redis", "for: 10s}"},
        {&jobs, "worker", "for: 10s}"},
        {&volumes, "master", "for: 10s}"},
        {&volumes, "v1", "for: 10s, until: steady, limit: 12s}"},
        {&shop, "web1", "for: 10s, until: steady, limit: 90s}"},
        {&pair, "leader", "for: 4s}"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        draw(cases[i].shape);
        assert_has(write_step(&(struct plan_input){.facts = &facts}, TRY_KILL, cases[i].target),
                   cases[i].ending);
    }
}

static void backends_that_take_only_the_reads_get_a_short_wait(void **state)
{
    static const struct shape commit = {WRITES,
                                        {{"coordinator", "coordinator", SERVER, 06},
                                         {"p1", "participant", SERVER, 0},
                                         {"p2", "participant", SERVER, 0}}};
    (void)state;
    draw(&commit);
    assert_int_equal(plan_find_wait_ns(&facts, "p1"), TIMES_FAILOVER_NS);
    facts.routes.write_owners = 01;
    assert_int_equal(plan_find_wait_ns(&facts, "p1"), 12 * NS_PER_S);
}

static void for_is_the_length_of_a_pause_only_if_that_is_selected(void **state)
{
    const char *only = "pause";
    struct plan_input input = {.facts = &facts, .for_ns = 20 * NS_PER_S, .only = &only};
    (void)state;
    draw(&shop);
    assert_has(write_step(&input, TRY_PAUSE, "web1"), "for: 10s, until: steady, limit: 20s}");
    assert_has(write_step(&input, TRY_PAUSE, "db"), "for: 10s}");
    input.only_count = 1;
    assert_has(write_step(&input, TRY_PAUSE, "web1"), "for: 20s}");
    assert_has(write_step(&input, TRY_KILL_ALL, ""), "for: 1s}");
}

static void only_a_long_outage_allows_exits(void **state)
{
    const struct plan_input input = {.facts = &facts};
    struct try_timeline timeline = {0};
    (void)state;
    draw(&balanced);
    plan_add_step(&input, TRY_KILL, "r1", &timeline);
    plan_add_step(&input, TRY_ISOLATE, "lb", &timeline);
    assert_true(timeline.dependencies == 0);
    plan_add_step(&input, TRY_PAUSE, "lb", &timeline);
    assert_true(timeline.dependencies == node_set_of(5));
    text_free(&timeline.steps);
}

static void the_first_plan_has_only_the_added_rows_that_continue_a_series(void **state)
{
    (void)state;
    draw(&balanced);
    assert_has(list_rows(NULL), "; pause lb; +pause r1; +pause r2; +pause s1; ");
    plan_free(&plan);
    assert_int_equal(
        plan_make(&(struct plan_input){.facts = &facts}, PLAN_BEFORE_REHEARSAL, &plan, NULL), 0);
    for (const struct plan_row *row = plan.rows; row < plan.rows + plan.row_count; row++)
        assert_int_equal(row->is_added,
                         row->fault == TRY_KILL && strcmp(text_get(&row->target), "r2") == 0);
}

static void only_takes_any_fault_with_any_nodes(void **state)
{
    static const struct {
        const struct shape *shape;
        const char *only, *rows;
    } cases[] = {
        {&etcd, "kill n1", "kill n1"},
        {&etcd, "pause follower", "pause follower"},
        {&etcd, "isolate leader", "isolate leader"},
        {&etcd, "kill majority", "kill majority"},
        {&etcd, "kill leader,+1", "kill leader,+1"},
        {&etcd, "clock n2", "clock n2 +5s"},
        {&etcd, "cut n2", "cut n2->rest"},
        {&etcd, "split n3 / rest", "split n3 / rest"},
        {&etcd, "power-off n2", "power-off n2"},
        {&etcd, "power-off", "power-off all"},
        {&etcd, "n2 slow", "slow n2"},
        {&etcd, "pause all", "pause n1,n2,n3"},
        {&etcd, "moving isolation", "chase the leader"},
        {&balanced, "kill sentinel", "kill s1,s2,s3"},
        {&jobs, "worker down", "+kill worker"},
        {&jobs, "crash", "+crash web halfway; +crash worker halfway"},
        {&jobs, "crash redis", "crash redis halfway"},
        {&jobs, "freeze worker", "+freeze worker awaiting redis"},
        {&jobs, "freeze redis awaiting web", "freeze redis awaiting web"},
        {&etcd, "lose replies of n2", "lose replies of n2"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        draw(cases[i].shape);
        assert_string_equal(list_rows(cases[i].only), cases[i].rows);
    }
}

static void only_says_what_is_wrong(void **state)
{
    (void)state;
    draw(&jobs);
    assert_has(list_rows("kill wroker"), "no node is called 'wroker'");
    assert_has(list_rows("kill leader"), "knows no leader");
    assert_has(list_rows("kill minority"), "needs three voters");
    assert_has(list_rows("kill ,"), "names no node");
    assert_has(list_rows("isolate all"), "its other side");
    assert_has(list_rows("freeze web awaiting web"), "only others");
    assert_has(list_rows("freeze web awaiting rdis"), "no node is called 'rdis'");
    assert_has(list_rows("crash +1"), "only names or 'leader'");
    assert_has(list_rows("explode"), "'explode'; the rows are 'isolate redis'");
}

static void a_spared_node_keeps_running_but_loses_its_links(void **state)
{
    const struct plan_input input = {.facts = &facts};
    struct error error = {0};
    (void)state;
    draw(&shop);
    facts_set_text(facts.nodes[3].cannot_restart, "it was forked");
    assert_int_equal(plan_spare(&facts, "mock", &error), 0);
    assert_string_equal(list_rows("kill"), "kill db; kill web1; kill web2; kill all");
    assert_string_equal(list_rows("isolate mock"), "isolate mock");
    assert_has(list_rows("pause mock"), "--spare keeps mock running");
    assert_has(write_step(&input, TRY_KILL_ALL, ""), "kill: \"db,web1,web2\"");
    assert_has(write_step(&input, TRY_POWER, ""), "power-off: \"db,web1,web2\"");
    facts.data = json_pack("{s:s, s:s}", "db", ".", "mock", ".");
    assert_string_equal(list_rows("power-off all"), "(power-off all)");
    json_object_set_new(facts.data, "mock", json_string("mock"));
    assert_string_equal(list_rows("power-off all"), "power-off all");
    assert_int_not_equal(plan_spare(&facts, "mokc", &error), 0);
    assert_int_equal(plan_spare(&facts, "web", &error), 0);
    assert_int_not_equal(plan_spare(&facts, "db", &error), 0);
}

static void no_selector_or_schedule_stops_a_spared_voter(void **state)
{
    (void)state;
    draw(&etcd);
    assert_int_equal(plan_spare(&facts, "n1", &(struct error){0}), 0);
    assert_string_equal(list_rows("kill"), "kill n2; +kill n3; kill all");
    assert_has(list_rows("kill leader"), "--spare keeps n1 running");
    list_rows("compound");
    assert_int_equal(plan.row_count, COMPOUND_SCHEDULES);
    for (const struct plan_row *row = plan.rows; row < plan.rows + plan.row_count; row++)
        assert_int_equal(row->reason.length > 0, plan_stops_nodes(row->fault));
}

static void a_repetition_stays_within_the_group(void **state)
{
    struct try_timeline timeline = {0};
    (void)state;
    draw(&balanced);
    plan_add_steps_for_any_leader(&(struct plan_input){.facts = &facts}, TRY_KILL, "r2", &timeline);
    assert_has(text_get(&timeline.steps), "kill: \"r1\"");
    assert_has(text_get(&timeline.steps), "kill: \"r2\"");
    assert_null(strstr(text_get(&timeline.steps), "\"s1\""));
    text_free(&timeline.steps);
}

static void only_replicas_with_their_own_data_are_a_store(void **state)
{
    (void)state;
    draw(&shop);
    assert_false(plan_hits_store(&facts, "web1") || plan_hits_store(&facts, "db"));
    draw(&balanced);
    assert_true(plan_hits_store(&facts, "r1") && !plan_hits_store(&facts, "lb"));
    draw(&etcd);
    assert_true(plan_hits_store(&facts, "leader"));
}

static void halfway_rows_visit_each_caller_and_dependency(void **state)
{
    (void)state;
    draw(&shop);
    assert_string_equal(list_rows("halfway"),
                        "+crash web1 halfway; +lose replies of db; +lose replies of mock; "
                        "+freeze web1 awaiting db; +freeze web1 awaiting mock");
    assert_int_equal(plan_spare(&facts, "mock", &(struct error){0}), 0);
    assert_int_equal(plan_spare(&facts, "web1", &(struct error){0}), 0);
    assert_string_equal(list_rows("halfway"),
                        "+crash web2 halfway; +lose replies of db; +lose replies of mock; "
                        "+freeze web2 awaiting db; +freeze web2 awaiting mock");
    assert_has(list_rows("crash web1"), "--spare keeps web1 running");
    assert_has(write_step(&(struct plan_input){.facts = &facts}, TRY_LOST_REPLIES, "mock"),
               "reset_peer");
    assert_null(strstr(text_get(&text), "kill"));
}

static void peers_without_roles_take_turns_in_one_cluster(void **state)
{
    (void)state;
    draw(&five_peers);
    assert_string_equal(list_rows("unplug"),
                        "+unplug n1 halfway; +unplug n2 halfway; +unplug n3 halfway");
    assert_int_not_equal(plan.rows[0].series, 0);
    assert_int_equal(plan.rows[0].series, plan.rows[2].series);
}

static void only_consensus_adds_heavy_loss(void **state)
{
    (void)state;
    draw(&etcd);
    plan_free(&plan);
    assert_int_equal(plan_make(&(struct plan_input){.facts = &facts, .claims_consensus = true},
                               PLAN_AFTER_REHEARSAL, &plan, &(struct error){0}),
                     0);
    assert_int_equal(plan.rows[plan.row_count - 1].fault, TRY_HEAVY_LOSS);
}

static void a_thorough_try_gets_further_halfway_rows(void **state)
{
    struct shape shape = jobs;
    (void)state;
    draw(&shape);
    assert_null(strstr(list_rows(NULL), "lose replies of web"));
    shape.sections = "workload: {kind: unique-keys, exactly_once: true}\n";
    draw(&shape);
    assert_has(list_rows(NULL), "lose replies of web");
    assert_null(strstr(text_get(&text), "power loss halfway"));
    snprintf(facts.nodes[1].data, sizeof(facts.nodes[1].data), "log");
    assert_has(list_rows(NULL), "+power loss halfway");
}

static void halfway_steps_disturb_the_right_links(void **state)
{
    const struct plan_input input = {.facts = &facts};
    struct shape shape = etcd;
    (void)state;
    draw(&shop);
    assert_has(write_step(&input, TRY_FREEZE_HALFWAY, "web1 awaiting db"), "\"db->web1\"");
    assert_has(text_get(&text), "pause: \"web1\", for: 10s, series: 1}");
    assert_null(strstr(text_get(&text), "600ms"));
    assert_has(write_step(&input, TRY_LOST_REPLIES, "db"), "\"db->web1,web2,mock\"");
    assert_has(write_step(&input, TRY_LOST_REPLIES, "web1"), "\"web1->gateway\"");
    shape.sections = "workload: {kind: unique-keys, exactly_once: true}\n";
    draw(&shape);
    assert_has(write_step(&input, TRY_FREEZE_HALFWAY, "n1 awaiting peers"), "600ms");
    shape.sections = "workload: {kind: lock, lease: 15s}\ncluster: {leader: x}\n";
    draw(&shape);
    assert_has(write_step(&input, TRY_FREEZE_HALFWAY, "leader awaiting peers"), "\"n2,n3->n1\"");
    assert_has(text_get(&text), "leader: \"n1\"");
    assert_has(text_get(&text), "pause: \"n1\", for: 18s, leader: \"unknown\"");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(equal_replicas_with_a_known_leader_get_only_halfway_rows_added),
        cmocka_unit_test(every_group_is_killed),
        cmocka_unit_test(a_thorough_try_shifts_the_clock_in_every_group),
        cmocka_unit_test(the_leader_stands_only_for_its_own_group),
        cmocka_unit_test(only_voters_form_the_minority_of_a_split),
        cmocka_unit_test(a_group_that_cannot_restart_gets_one_row_with_the_reason),
        cmocka_unit_test(lengths_and_waits_follow_from_the_map),
        cmocka_unit_test(backends_that_take_only_the_reads_get_a_short_wait),
        cmocka_unit_test(for_is_the_length_of_a_pause_only_if_that_is_selected),
        cmocka_unit_test(only_a_long_outage_allows_exits),
        cmocka_unit_test(the_first_plan_has_only_the_added_rows_that_continue_a_series),
        cmocka_unit_test(only_takes_any_fault_with_any_nodes),
        cmocka_unit_test(only_says_what_is_wrong),
        cmocka_unit_test(a_spared_node_keeps_running_but_loses_its_links),
        cmocka_unit_test(no_selector_or_schedule_stops_a_spared_voter),
        cmocka_unit_test(a_repetition_stays_within_the_group),
        cmocka_unit_test(only_replicas_with_their_own_data_are_a_store),
        cmocka_unit_test(halfway_rows_visit_each_caller_and_dependency),
        cmocka_unit_test(peers_without_roles_take_turns_in_one_cluster),
        cmocka_unit_test(only_consensus_adds_heavy_loss),
        cmocka_unit_test(a_thorough_try_gets_further_halfway_rows),
        cmocka_unit_test(halfway_steps_disturb_the_right_links),
    };
    return cmocka_run_group_tests_name("try/plan", tests, NULL, release);
}
