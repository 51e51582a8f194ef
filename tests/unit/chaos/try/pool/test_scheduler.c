#include "tests/lib/test.h"

#include "proxy/base/monotonic.h"
#include "proxy/base/random.h"
#include "tests/unit/chaos/try/pool/simulation.h"

enum { SIMPLE, POWER, COMPOUND };
#define GIB (UINT64_C(1) << 30)

static struct simulation plan_rows(size_t count, unsigned clusters)
{
    struct simulation simulation = {
        .size = {clusters, clusters, 0}, .start_ms = 2000, .audit_ms = 500};
    for (size_t i = 0; i < count; i++)
        simulation.rows[i].length_ms = 6500;
    return simulation;
}

static void one_cluster_plays_all_rows_of_a_kind_in_order(void **state)
{
    (void)state;
    struct simulation simulation = plan_rows(6, 1);
    simulation.rows[5].task.kind = POWER;
    simulation_run(&simulation);
    assert_int_equal(simulation.most_clusters, 1);
    assert_int_equal(simulation.runs, 2);
    for (size_t i = 1; i < 6; i++)
        assert_compare(simulation.rows[i].ended_ms, >, simulation.rows[i - 1].ended_ms);
    assert_int_equal(simulation.now_ms, 6 * 6500 + 2 * 2500);
}

static void two_clusters_halve_the_time(void **state)
{
    (void)state;
    struct simulation simulation = plan_rows(12, 2);
    simulation_run(&simulation);
    assert_compare(simulation.now_ms, <=, 7 * 6500 + 2500);
    assert_compare(simulation.runs, <=, 3U);
}

static void rows_that_need_each_other_share_a_cluster(void **state)
{
    (void)state;
    struct simulation simulation = plan_rows(8, 8);
    simulation.rows[1].task.group = simulation.rows[2].task.group = 1;
    simulation.rows[4].task.group = 1;
    simulation_run(&simulation);
    assert_int_equal(simulation.rows[1].run, simulation.rows[4].run);
    assert_int_equal(simulation.rows[2].run, simulation.rows[4].run);
    assert_int_not_equal(simulation.rows[7].run, simulation.rows[4].run);
}

static void a_long_wait_occupies_only_its_cluster(void **state)
{
    (void)state;
    struct simulation simulation = plan_rows(8, 2);
    simulation.rows[1].length_ms = 90000;
    simulation_run(&simulation);
    for (size_t i = 2; i < 8; i++)
        assert_compare(simulation.rows[i].ended_ms, <, simulation.rows[1].ended_ms);
}

static void the_confirmation_of_a_loss_occupies_only_its_cluster(void **state)
{
    (void)state;
    struct simulation simulation = plan_rows(5, 2);
    simulation.rows[0].audit_ms = 40000;
    simulation.rows[0].result = RESULT_CERTAIN;
    simulation.is_saturated = true;
    simulation_run(&simulation);
    assert_int_equal(simulation.now_ms, 2000 + 6500 + 40000);
    assert_int_equal(simulation.rows[0].plays, 1);
}

static void a_cluster_without_a_load_leaves_its_processor_time_to_another(void **state)
{
    (void)state;
    struct simulation simulation = plan_rows(2, 2);
    simulation.size.auditors = 1;
    simulation.rows[0].audit_ms = 40000;
    simulation_run(&simulation);
    assert_int_equal(simulation.rows[1].ended_ms, 2 * (2000 + 6500));
}

static void heavy_clusters_start_one_after_another(void **state)
{
    (void)state;
    struct simulation simulation = plan_rows(10, 4);
    simulation.size.starts = 1;
    simulation_run(&simulation);
    assert_int_equal(simulation.most_starts, 1);
    assert_int_equal(simulation.most_clusters, 4);
}

static void short_rows_share_a_slow_start_only_if_that_delays_other_starts(void **state)
{
    (void)state;
    for (unsigned starts = 1; starts <= 4; starts += 3) {
        struct simulation simulation = plan_rows(5, 8);
        simulation.size.starts = starts;
        simulation.start_ms = 40000;
        for (size_t i = 1; i < 5; i++)
            simulation.rows[i].task =
                (struct scheduler_task){.kind = COMPOUND, .estimate_ns = NS_PER_S};
        simulation_run(&simulation);
        assert_int_equal(simulation.rows[1].run == simulation.rows[2].run, starts == 1);
    }
}

static void no_cluster_starts_for_rows_that_would_end_sooner_without_it(void **state)
{
    (void)state;
    struct simulation simulation = plan_rows(2, 4);
    simulation.start_ms = 60000;
    simulation_run(&simulation);
    assert_int_equal(simulation.runs, 1);
}

static void an_outage_on_a_saturated_machine_runs_again_alone_with_its_group(void **state)
{
    (void)state;
    struct simulation simulation = plan_rows(6, 6);
    for (size_t i = 1; i <= 3; i++)
        simulation.rows[i].task.group = 1;
    simulation.rows[3].result_in_company = RESULT_DOUBTFUL;
    simulation.rows[0].length_ms *= 4; /* It keeps the whole group company. */
    simulation.is_saturated = true;
    simulation_run(&simulation);
    for (size_t i = 0; i < 6; i++) {
        bool is_member = simulation.rows[i].task.group;
        assert_int_equal(simulation.rows[i].plays, 1 + is_member);
        assert_int_equal(simulation.rows[i].had_company, !is_member);
    }
    assert_int_equal(simulation.rows[1].run, simulation.rows[3].run);
}

static void the_group_of_a_doubted_row_does_not_go_on_during_its_audit(void **state)
{
    (void)state;
    struct simulation simulation = plan_rows(6, 3);
    for (size_t i = 0; i < 3; i++)
        simulation.rows[i].task.group = 1;
    simulation.rows[0].result_in_company = RESULT_DOUBTFUL;
    simulation.is_saturated = true;
    simulation_run(&simulation);
    assert_int_equal(simulation.rows[0].plays, 2);
    assert_int_equal(simulation.rows[1].plays, 1);
    assert_int_equal(simulation.rows[1].run, simulation.rows[0].run);
}

static void an_outage_counts_at_once_if_the_machine_had_time_or_the_row_was_alone(void **state)
{
    (void)state;
    for (unsigned clusters = 1; clusters <= 2; clusters++) {
        struct simulation simulation = plan_rows(4, clusters);
        simulation.rows[1].result = RESULT_DOUBTFUL;
        simulation.rows[1].audit_ms = 10000;
        simulation.is_saturated = clusters == 1;
        simulation_run(&simulation);
        assert_int_equal(simulation.rows[1].plays, 1);
    }
}

static void a_doubted_audit_takes_back_the_rows_that_needed_it(void **state)
{
    (void)state;
    struct simulation simulation = plan_rows(4, 2);
    for (size_t i = 0; i < 4; i++)
        simulation.rows[i].task.needs_audit = true;
    simulation.rows[1].result_in_company = RESULT_DOUBTFUL;
    simulation.is_saturated = true;
    simulation_run(&simulation);
    assert_int_equal(simulation.rows[0].plays, 2);
    assert_int_equal(simulation.rows[3].plays, 1);
}

static void a_row_with_extra_attempts_ends_after_the_last_or_at_a_failure(void **state)
{
    static struct scheduler scheduler;
    static const enum scheduler_result results[][3] = {{RESULT_CLEAN, RESULT_CLEAN, RESULT_CLEAN},
                                                       {RESULT_CLEAN, RESULT_DOUBTFUL}};
    (void)state;
    for (size_t row = 0; row < 2; row++) {
        scheduler_add_row(&scheduler,
                          (struct scheduler_task){.needs_luck = true, .estimate_ns = NS_PER_S});
        scheduler_step(&scheduler,
                       &(struct scheduler_event){.kind = EVENT_FAILURE_DOUBTED, .row = row});
        for (size_t i = 0; i < 3 - row; i++) {
            assert_int_equal(scheduler.rows[row].state, SCHEDULER_WAITING);
            struct scheduler_event event = {.kind = EVENT_ROOM, .result = results[row][i]};
            assert_int_equal(scheduler_step(&scheduler, &event).kind, ACTION_START);
            for (event.kind = EVENT_READY; event.kind <= EVENT_CLUSTER_ENDED; event.kind++)
                scheduler_step(&scheduler, &event);
        }
        assert_int_equal(scheduler.rows[row].state, SCHEDULER_DONE);
    }
}

static void clusters_that_exclude_each_other_end_up_running_one_at_a_time(void **state)
{
    (void)state;
    struct simulation simulation = plan_rows(12, 4);
    simulation.starts_only_alone = true;
    simulation_run(&simulation);
    for (size_t i = 0; i < 12; i++)
        assert_int_equal(simulation.rows[i].plays, 1);
    assert_compare(simulation.runs, <=, 7);
}

static void a_kind_that_never_starts_does_not_shrink_the_pool(void **state)
{
    (void)state;
    struct simulation simulation = plan_rows(12, 2);
    simulation.rows[11].task.kind = COMPOUND;
    simulation.rows[11].cannot_start = true;
    simulation_run(&simulation);
    assert_true(simulation.rows[10].had_company);
}

static void a_pool_that_shrinks_to_one_stops_the_others_after_their_row(void **state)
{
    static struct scheduler scheduler;
    (void)state;
    for (size_t i = 0; i < 4; i++)
        scheduler_add_row(&scheduler, (struct scheduler_task){.estimate_ns = NS_PER_S});
    scheduler_step(&scheduler, &(struct scheduler_event){.kind = EVENT_RESIZED, .size = {2, 2, 0}});
    for (unsigned i = 0; i < 2; i++) {
        scheduler_step(&scheduler, &(struct scheduler_event){.kind = EVENT_ROOM});
        scheduler_step(&scheduler, &(struct scheduler_event){.kind = EVENT_READY, .cluster = i});
    }
    scheduler_step(&scheduler, &(struct scheduler_event){.kind = EVENT_RESIZED, .size = {1, 2, 0}});
    const struct scheduler_event ended = {.kind = EVENT_ROW_ENDED};
    assert_int_equal(scheduler_step(&scheduler, &ended).kind, ACTION_STOP);
    assert_int_equal(scheduler.rows[1].state, SCHEDULER_WAITING);
}

/* These times are from one table of etcd on two idle cores, with --jobs 1. */
static struct simulation recall_etcd(struct pool_size size)
{
    static const unsigned simple_ms[] = {2200, 6600, 6400, 7000, 4300, 4700,
                                         3600, 2500, 4500, 4200, 1500};
    static const unsigned compound_ms[] = {5100, 6300, 4300, 4300, 5400, 4800, 3600, 3600};
    struct simulation simulation = {.size = size, .start_ms = 2500, .audit_ms = 900};
    struct simulated_row *row = simulation.rows;
    for (size_t i = 0; i < sizeof(simple_ms) / sizeof(simple_ms[0]); i++)
        (row++)->length_ms = simple_ms[i];
    row[-1].task.kind = POWER;
    simulation.rows[0].is_awaited = row[-1].is_awaited = true;
    for (size_t i = 1; i <= 4; i++)
        simulation.rows[i].is_awaited = simulation.rows[i].is_isolation = true;
    for (size_t i = 0; i < sizeof(compound_ms) / sizeof(compound_ms[0]); i++)
        *row++ = (struct simulated_row){
            .task.kind = COMPOUND, .length_ms = compound_ms[i], .is_late = true};
    return simulation;
}

static void on_eight_cores_etcd_needs_only_its_longest_chain_of_rows(void **state)
{
    (void)state;
    const struct pool_resources machine = {8000, 16 * GIB}, cluster = {300, GIB / 4};
    struct simulation alone = recall_etcd((struct pool_size){1, 1, 0});
    struct simulation pool = recall_etcd(pool_choose_size(machine, cluster, 400));
    simulation_run(&alone);
    simulation_run(&pool);
    /* The compound rows wait for the isolations, so three starts and two rows come in series. */
    assert_int_equal(pool.now_ms, 3 * 2500 + 7000 + 6300 + 900);
    assert_int_equal(alone.now_ms, 95100);
}

static unsigned draw(struct random_stream *stream, unsigned bound)
{
    return (unsigned)random_below(random_next(stream), bound);
}

static struct simulation draw_simulation(struct random_stream *stream)
{
    struct simulation simulation = plan_rows(1 + draw(stream, 14), 1 + draw(stream, 8));
    simulation.size.starts = 1 + draw(stream, 4);
    simulation.size.auditors = draw(stream, simulation.size.clusters);
    simulation.start_ms = 100 + draw(stream, 8000);
    simulation.is_saturated = draw(stream, 2);
    simulation.starts_only_alone = draw(stream, 10) == 0;
    for (struct simulated_row *row = simulation.rows; row->length_ms; row++) {
        row->task.kind = draw(stream, 5) == 0;
        row->task.group = row->task.kind ? 0 : draw(stream, 3);
        row->task.needs_audit = draw(stream, 4) == 0;
        row->length_ms = 300 + draw(stream, draw(stream, 8) ? 4000 : 20000);
        row->result = draw(stream, 4) ? RESULT_CLEAN : RESULT_CERTAIN + draw(stream, 2);
        row->result_in_company = draw(stream, 6) ? RESULT_CLEAN : RESULT_DOUBTFUL;
        row->audit_ms = row->result && draw(stream, 2) ? draw(stream, 5000) : 0;
    }
    return simulation;
}

static void no_drawn_table_keeps_a_result_that_its_own_load_has_caused(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 150; seed++) {
        struct random_stream stream = {.key = seed};
        struct simulation simulation = draw_simulation(&stream);
        simulation_run(&simulation);
        assert_compare(simulation.most_clusters, <=, simulation.size.clusters);
        for (const struct simulated_row *row = simulation.rows; row->length_ms; row++) {
            bool is_doubtful = row->result_in_company || row->result == RESULT_DOUBTFUL;
            if (row->plays < 1 || row->plays > 2 ||
                (simulation.is_saturated && is_doubtful && row->had_company))
                fail_msg("row %td of seed %u was played %u times", row - simulation.rows,
                         (unsigned)seed, row->plays);
        }
    }
}

static void the_scarcest_resource_decides_the_size(void **state)
{
    static const struct {
        struct pool_resources machine, cluster;
        uint64_t start_millicores;
        struct pool_size size;
    } cases[] = {
        {{2000, 24 * GIB}, {300, GIB / 4}, 400, {10, 5, 5}},
        {{2000, 25 * GIB}, {200, GIB}, 1800, {12, 1, 5}},
        {{8000, 5 * GIB}, {100, GIB}, 1000, {2, 8, 0}},
        {{500, GIB}, {900, 2 * GIB}, 900, {1, 1, 0}},
        {{64000, 256 * GIB}, {0, 0}, 0, {POOL_CLUSTERS_MAX, POOL_CLUSTERS_MAX, 0}},
    };
    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct pool_size size =
            pool_choose_size(cases[i].machine, cases[i].cluster, cases[i].start_millicores);
        assert_int_equal(size.clusters, cases[i].size.clusters);
        assert_int_equal(size.auditors, cases[i].size.auditors);
        assert_int_equal(size.starts, cases[i].size.starts);
    }
}

static void only_as_many_clusters_play_as_the_load_has_room_for(void **state)
{
    (void)state;
    static const struct {
        unsigned load_percent, players, allowed;
    } cases[] = {{15, 1, 6}, {45, 1, 5}, {80, 4, 4}, {100, 4, 4}, {100, 1, 2}, {100, 0, 2}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct pool_size size =
            pool_limit_size((struct pool_size){.clusters = 12, .auditors = 6}, cases[i].players,
                            (struct pool_load){cases[i].load_percent, 2000, 200});
        assert_int_equal(size.clusters, 12);
        assert_int_equal(size.clusters - size.auditors, cases[i].allowed);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_cluster_plays_all_rows_of_a_kind_in_order),
        cmocka_unit_test(two_clusters_halve_the_time),
        cmocka_unit_test(only_as_many_clusters_play_as_the_load_has_room_for),
        cmocka_unit_test(rows_that_need_each_other_share_a_cluster),
        cmocka_unit_test(a_long_wait_occupies_only_its_cluster),
        cmocka_unit_test(the_confirmation_of_a_loss_occupies_only_its_cluster),
        cmocka_unit_test(a_cluster_without_a_load_leaves_its_processor_time_to_another),
        cmocka_unit_test(heavy_clusters_start_one_after_another),
        cmocka_unit_test(short_rows_share_a_slow_start_only_if_that_delays_other_starts),
        cmocka_unit_test(no_cluster_starts_for_rows_that_would_end_sooner_without_it),
        cmocka_unit_test(an_outage_on_a_saturated_machine_runs_again_alone_with_its_group),
        cmocka_unit_test(the_group_of_a_doubted_row_does_not_go_on_during_its_audit),
        cmocka_unit_test(an_outage_counts_at_once_if_the_machine_had_time_or_the_row_was_alone),
        cmocka_unit_test(a_doubted_audit_takes_back_the_rows_that_needed_it),
        cmocka_unit_test(a_row_with_extra_attempts_ends_after_the_last_or_at_a_failure),
        cmocka_unit_test(clusters_that_exclude_each_other_end_up_running_one_at_a_time),
        cmocka_unit_test(a_kind_that_never_starts_does_not_shrink_the_pool),
        cmocka_unit_test(a_pool_that_shrinks_to_one_stops_the_others_after_their_row),
        cmocka_unit_test(on_eight_cores_etcd_needs_only_its_longest_chain_of_rows),
        cmocka_unit_test(no_drawn_table_keeps_a_result_that_its_own_load_has_caused),
        cmocka_unit_test(the_scarcest_resource_decides_the_size),
    };
    return cmocka_run_group_tests_name("try/pool/scheduler", tests, NULL, NULL);
}
