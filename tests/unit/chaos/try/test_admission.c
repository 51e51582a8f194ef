/* Tests which rows of a real table the scheduler admits. */
#include "tests/lib/test.h"

#include "chaos/draft/yaml.h"
#include "chaos/try/internal.h"

#define KEYS "workload: {kind: unique-keys}\n"
#define ROLES KEYS "cluster: {leader: x}\n"

static struct trial trial;
static struct scheduler scheduler;

static int release(void **state)
{
    (void)state;
    try_free(&trial);
    return 0;
}

/* The table is that of three peers, after the rehearsal. */
static void plan(const char *sections, struct try_pace pace, void (*change)(struct cluster_facts *))
{
    try_free(&trial);
    trial = (struct trial){.facts = {.node_count = 3, .checks_writes = true}};
    scheduler = (struct scheduler){};
    trial.facts.sections = draft_yaml_parse(sections);
    for (unsigned i = 0; i < 3; i++) {
        struct node_facts *node = &trial.facts.nodes[i];
        snprintf(node->name, sizeof(node->name), "n%u", i + 1);
        snprintf(node->group, sizeof(node->group), "store");
        node->votes = node->gets_requests = true;
        node->calls = node_set_all(3) & ~node_set_of(i);
    }
    if (change)
        change(&trial.facts);
    assert_int_equal(try_plan(&trial, &(struct error){}), 0);
    tasks_update(&trial, &scheduler);
    table_plan_again(&trial, pace);
    tasks_update(&trial, &scheduler);
}

static void plan_quick(const char *sections)
{
    plan(sections, (struct try_pace){.clusters = 4}, NULL);
}

static struct try_row *look_up(const char *name)
{
    for (size_t i = 0; i < trial.row_count; i++)
        if (strcmp(text_get(&trial.rows[i].name), name) == 0)
            return &trial.rows[i];
    return NULL;
}

static struct try_row *find(const char *name)
{
    struct try_row *row = look_up(name);
    if (!row)
        fail_msg("the table lacks '%s'", name);
    return row;
}

static enum admission_state admission_of(const char *name)
{
    return scheduler.rows[find(name)->task - 1].admission.state;
}

static void assert_skipped(const char *name, const char *reason)
{
    assert_int_equal(find(name)->state, TRY_SKIPPED);
    if (!strstr(text_get(&find(name)->reason), reason))
        fail_msg("'%s' lacks '%s'", text_get(&find(name)->reason), reason);
}

static struct episode_record serve_after(uint64_t failover_s)
{
    return (struct episode_record){
        .was_played = true,
        .has_ended_well = true,
        .is_back = true,
        .others = {.service = EFFECT_SERVES, .after_ns = failover_s * NS_PER_S}};
}

static void play(const char *name, struct episode_record episode)
{
    row_take_episode(find(name), episode);
    tasks_update(&trial, &scheduler);
}

static void lose_writes(const char *name)
{
    struct try_row *row = find(name);
    row_take_episode(row, serve_after(0));
    row->state = TRY_FAIL;
    text_append(&row->findings[FINDING_LOSS], "lost");
    tasks_update(&trial, &scheduler);
}

/* Lets a cluster play the first rows of the table, and leaves it in its audit. */
static void play_until_audit(size_t count, struct episode_record last)
{
    struct scheduler_event event = {.kind = EVENT_ROOM};
    event.cluster = scheduler_step(&scheduler, &event).cluster;
    event.kind = EVENT_READY;
    scheduler_step(&scheduler, &event);
    event.kind = EVENT_ROW_ENDED;
    for (size_t i = 1; i <= count; i++) {
        size_t task = scheduler_find_present_row(&scheduler, event.cluster);
        row_take_episode(tasks_find_row(&trial, task), i == count ? last : serve_after(0));
        event.has_trouble = i == count;
        scheduler_step(&scheduler, &event);
        tasks_update(&trial, &scheduler);
    }
}

static void two_equal_findings_leave_out_the_rest_of_their_kind(void **state)
{
    (void)state;
    plan_quick(KEYS);
    lose_writes("kill all");
    lose_writes("isolate n1");
    assert_int_equal(admission_of("isolate n3"), ADMISSION_GRANTED);
    find("cut n3->rest")->doubt.run = 2;
    lose_writes("isolate n2");
    assert_skipped("isolate n3", "two similar rows had the same finding; --only 'isolate n3'");
    assert_skipped("compound", "two similar rows");
    assert_skipped("unplug n3 halfway", "two similar rows");
    assert_int_equal(find("cut n3->rest")->state, TRY_PENDING);
    assert_int_equal(find("kill n1")->state, TRY_PENDING);
}

static void a_row_waits_for_the_audit_that_may_make_it_needless(void **state)
{
    (void)state;
    plan_quick(KEYS);
    lose_writes("isolate n3");
    play_until_audit(
        2, (struct episode_record){.was_played = true, .tally.kinds[FINDING_LOSS].lasting = 1});
    assert_int_equal(admission_of("isolate n2"), ADMISSION_BLOCKED);
    assert_int_equal(admission_of("kill n1"), ADMISSION_GRANTED);
}

static void play_partitions(struct episode_record episode)
{
    play("kill all", serve_after(0));
    for (size_t i = 0; i < trial.row_count; i++)
        if (plan_leaves_minority(trial.rows[i].fault))
            play(text_get(&trial.rows[i].name), episode);
}

static size_t count_pending_schedules(void)
{
    size_t count = 0;
    for (size_t i = 0; i < trial.row_count; i++)
        count += plan_find_schedule(trial.rows[i].fault) && trial.rows[i].state == TRY_PENDING;
    return count;
}

static void compound_rows_need_a_failover_that_is_quick_enough(void **state)
{
    (void)state;
    plan_quick(KEYS);
    play_partitions(serve_after(1));
    assert_int_equal(count_pending_schedules(), COMPOUND_SCHEDULES);
    plan_quick(KEYS);
    play_partitions(serve_after(6));
    assert_int_equal(count_pending_schedules(), COMPOUND_SCHEDULES - 1);
    assert_skipped("chase the leader", "about 30 s; --only 'chase the leader'");
    plan_quick(KEYS);
    play_partitions(serve_after(20));
    assert_skipped("compound", "about 440 s; --only 'compound'");
    plan_quick(KEYS);
    play_partitions((struct episode_record){.was_played = true, .others.service = EFFECT_BLOCKS});
    assert_skipped("compound", "need a failover; --only compound");
}

static void compound_rows_wait_for_all_isolations_unless_one_shows_a_new_leader(void **state)
{
    struct episode_record failover = serve_after(1);
    (void)state;
    plan_quick(ROLES);
    play("kill all", serve_after(0));
    play("isolate n1", serve_after(0));
    play("isolate n2", serve_after(0));
    assert_int_equal(admission_of("compound"), ADMISSION_BLOCKED);
    assert_true(scheduler.rows[find("split leader / rest")->task - 1].is_awaited);
    assert_false(scheduler.rows[find("isolate n3")->task - 1].is_awaited);
    failover.new_leader = "n2";
    play("split leader / rest", failover);
    assert_null(look_up("compound"));
    assert_int_equal(admission_of("staggered restart"), ADMISSION_GRANTED);
    assert_int_equal(admission_of("torn writes"), ADMISSION_BLOCKED);
    lose_writes("power-off all");
    assert_skipped("torn writes", "'power-off all' was not clean; --only 'torn writes'");
}

static void compound_rows_await_the_audit_of_an_isolation_only_after_trouble(void **state)
{
    (void)state;
    for (int is_clean = 0; is_clean < 2; is_clean++) {
        struct episode_record last = serve_after(0);
        last.has_ended_well = is_clean;
        plan_quick(KEYS);
        play("split n1 / rest", serve_after(0));
        play_until_audit(4, last);
        assert_int_equal(count_pending_schedules(), is_clean ? COMPOUND_SCHEDULES : 0);
    }
}

static void forbid_power_loss(struct cluster_facts *facts)
{
    facts_set_text(facts->no_power, "FUSE is missing");
}

static void an_impossible_fault_gives_its_reason_only_once(void **state)
{
    (void)state;
    plan(KEYS, (struct try_pace){.clusters = 4}, forbid_power_loss);
    play_partitions(serve_after(1));
    assert_skipped("torn writes", "the reason is the same as for 'power-off all'");
    assert_false(find("torn writes")->is_left_out);
}

static void a_halfway_row_is_left_out_if_its_last_fault_has_failed_alone(void **state)
{
    (void)state;
    plan_quick(ROLES);
    assert_int_equal(admission_of("freeze leader awaiting peers"), ADMISSION_GRANTED);
    assert_int_equal(admission_of("crash all halfway"), ADMISSION_BLOCKED);
    lose_writes("pause leader");
    assert_skipped("freeze leader awaiting peers", "'pause leader' was not clean");
    play("kill all", serve_after(0));
    assert_int_equal(admission_of("crash all halfway"), ADMISSION_GRANTED);
    play("kill leader", (struct episode_record){.was_played = true, .no_effect = "none"});
    assert_skipped("lose replies of leader", "'kill leader' was not clean");
}

static void give_first_node_an_option(struct cluster_facts *facts)
{
    facts_set_text(facts->nodes[0].own_option, "--bootstrap");
}

static void a_restart_waits_for_the_row_that_may_excuse_its_failure(void **state)
{
    (void)state;
    plan(ROLES, (struct try_pace){.clusters = 4}, give_first_node_an_option);
    assert_int_equal(admission_of("kill all"), ADMISSION_GRANTED);
    assert_int_equal(admission_of("pause leader"), ADMISSION_GRANTED);
    assert_int_equal(admission_of("kill leader"), ADMISSION_BLOCKED);
    lose_writes("kill all");
    assert_int_equal(admission_of("kill leader"), ADMISSION_GRANTED);
}

static size_t count_left_out(void)
{
    size_t count = 0;
    for (size_t i = 0; i < trial.row_count; i++)
        count += trial.rows[i].is_left_out;
    return count;
}

static void the_pool_decides_how_many_added_rows_fit_unless_the_try_is_thorough(void **state)
{
    struct try_pace slow = {.clusters = 1, .start_ns = 10 * NS_PER_S};
    (void)state;
    plan(KEYS, slow, NULL);
    assert_int_equal(find("freeze n1 awaiting peers")->state, TRY_PENDING);
    assert_skipped("freeze n2 awaiting peers",
                   "the table would grow by over 120 s; --only 'freeze n2 awaiting peers'");
    plan("workload: {kind: unique-keys, exactly_once: true}\n", slow, NULL);
    assert_int_equal(count_left_out(), 0);
    slow.clusters = 2;
    plan(KEYS, slow, NULL);
    assert_int_equal(count_left_out(), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(two_equal_findings_leave_out_the_rest_of_their_kind),
        cmocka_unit_test(a_row_waits_for_the_audit_that_may_make_it_needless),
        cmocka_unit_test(compound_rows_need_a_failover_that_is_quick_enough),
        cmocka_unit_test(compound_rows_wait_for_all_isolations_unless_one_shows_a_new_leader),
        cmocka_unit_test(compound_rows_await_the_audit_of_an_isolation_only_after_trouble),
        cmocka_unit_test(an_impossible_fault_gives_its_reason_only_once),
        cmocka_unit_test(a_halfway_row_is_left_out_if_its_last_fault_has_failed_alone),
        cmocka_unit_test(a_restart_waits_for_the_row_that_may_excuse_its_failure),
        cmocka_unit_test(the_pool_decides_how_many_added_rows_fit_unless_the_try_is_thorough),
    };
    return cmocka_run_group_tests_name("try/admission", tests, NULL, release);
}
