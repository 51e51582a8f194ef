#include "tests/lib/test.h"

#include "proxy/base/monotonic.h"
#include "proxy/base/random.h"
#include "tests/unit/chaos/try/pool/simulation.h"

enum { SIMPLE, POWER, COMPOUND, HALFWAY, POWER_HALFWAY };
#define GIB (UINT64_C(1) << 30)

static struct simulation plan_rows(size_t count, unsigned clusters)
{
    struct simulation simulation = {
        .size = {.clusters = clusters, .starts = clusters}, .start_ms = 2000, .audit_ms = 500};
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

static void a_repeat_begins_beside_a_waiting_audit_and_only_a_second_doubt_awaits_it(void **state)
{
    (void)state;
    struct simulation simulation = plan_rows(2, 2);
    simulation.is_saturated = simulation.audits_are_idle = true;
    simulation.rows[0].audit_ms = 70000;
    simulation.rows[1].task.kind = POWER;
    simulation.rows[1].result_in_company = RESULT_DOUBTFUL;
    simulation_run(&simulation);
    assert_int_equal(simulation.rows[1].plays, 3);
    assert_false(simulation.rows[1].had_company);
    assert_compare(simulation.rows[1].began_ms, >, simulation.rows[0].audit_ms);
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

static void describe(struct scheduler *scheduler, const struct scheduler_task *tasks, size_t count)
{
    scheduler_step(scheduler, &(struct scheduler_event){
                                  .kind = EVENT_DESCRIBED, .tasks = tasks, .task_count = count});
}

static void resize(struct scheduler *scheduler, unsigned clusters)
{
    scheduler_step(scheduler,
                   &(struct scheduler_event){.kind = EVENT_RESIZED,
                                             .size = {.clusters = clusters, .starts = 2}});
}

static void a_row_with_extra_attempts_ends_after_the_last_or_at_a_failure(void **state)
{
    static struct scheduler scheduler;
    static const enum scheduler_result results[][3] = {{RESULT_CLEAN, RESULT_CLEAN, RESULT_CLEAN},
                                                       {RESULT_CLEAN, RESULT_DOUBTFUL}};
    const struct scheduler_task task = {.needs_luck = true, .shown.has_doubted_failure = true};
    (void)state;
    for (size_t k = 0; k < 2; k++) {
        scheduler = (struct scheduler){};
        for (size_t i = 0; i < 3 - k; i++) {
            describe(&scheduler, &task, 1);
            assert_int_equal(scheduler.rows->state, SCHEDULER_WAITING);
            struct scheduler_event event = {.kind = EVENT_ROOM, .result = results[k][i]};
            assert_int_equal(scheduler_step(&scheduler, &event).kind, ACTION_START);
            for (event.kind = EVENT_READY; event.kind <= EVENT_CLUSTER_ENDED; event.kind++)
                scheduler_step(&scheduler, &event);
        }
        assert_int_equal(scheduler.rows->state, SCHEDULER_DONE);
    }
}

static enum scheduler_action_kind end_new_cluster(struct scheduler *scheduler,
                                                  struct scheduler_event end)
{
    const struct scheduler_event room = {.kind = EVENT_ROOM};
    assert_int_equal(scheduler_step(scheduler, &room).kind, ACTION_START);
    end.kind = EVENT_CLUSTER_ENDED;
    end.result = end.has_played ? RESULT_CLEAN : RESULT_NO_START;
    return scheduler_step(scheduler, &end).kind;
}

static void a_cluster_gets_only_eight_new_starts(void **state)
{
    static struct scheduler scheduler;
    const struct scheduler_event end = {.wants_new_start = true};
    (void)state;
    describe(&scheduler, &(struct scheduler_task){}, 1);
    for (size_t i = 0; i < 8; i++)
        assert_int_equal(end_new_cluster(&scheduler, end), ACTION_START_AGAIN);
    assert_int_equal(end_new_cluster(&scheduler, end), ACTION_GIVE_UP);
}

static void two_failed_starts_in_a_row_end_the_try_unless_the_second_may_fail(void **state)
{
    static struct scheduler scheduler;
    const struct scheduler_event played = {.has_played = true}, failed = {};
    (void)state;
    describe(&scheduler, (struct scheduler_task[4]){[2].may_not_start = true}, 4);
    assert_int_equal(end_new_cluster(&scheduler, played), ACTION_NONE);
    assert_int_equal(end_new_cluster(&scheduler, failed), ACTION_NONE);
    assert_int_equal(end_new_cluster(&scheduler, failed), ACTION_NONE);
    assert_int_equal(end_new_cluster(&scheduler, failed), ACTION_GIVE_UP);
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
    const struct scheduler_task task = {.estimate_ns = NS_PER_S};
    describe(&scheduler, (struct scheduler_task[]){task, task, task, task}, 4);
    resize(&scheduler, 2);
    for (unsigned i = 0; i < 2; i++) {
        scheduler_step(&scheduler, &(struct scheduler_event){.kind = EVENT_ROOM});
        scheduler_step(&scheduler, &(struct scheduler_event){.kind = EVENT_READY, .cluster = i});
    }
    resize(&scheduler, 1);
    const struct scheduler_event ended = {.kind = EVENT_ROW_ENDED};
    assert_int_equal(scheduler_step(&scheduler, &ended).kind, ACTION_STOP);
    assert_int_equal(scheduler.rows[1].state, SCHEDULER_WAITING);
}

static void the_longest_rows_start_first_unless_the_pool_has_one_place(void **state)
{
    (void)state;
    for (unsigned clusters = 1; clusters <= 2; clusters++) {
        struct simulation simulation = plan_rows(5, clusters);
        simulation.rows[3].task.kind = POWER;
        simulation.rows[4] = (struct simulated_row){
            .task = {.kind = HALFWAY, .estimate_ns = 25 * NS_PER_S}, .length_ms = 25000};
        simulation_run(&simulation);
        assert_int_equal(simulation.rows[4].run, clusters == 1 ? 3 : 2);
    }
}

static void two_equal_findings_leave_out_the_rows_that_no_cluster_has_yet(void **state)
{
    (void)state;
    struct simulation simulation = plan_rows(5, 2);
    simulation.size.auditors = 1;
    for (size_t i = 0; i < 4; i++) {
        simulation.rows[i].task.alike_types = simulation.rows[i].findings = 1;
        simulation.rows[i].audit_ms = 30000;
    }
    simulation_run(&simulation);
    for (size_t i = 2; i < 4; i++)
        assert_int_equal(simulation.rows[i].admission, ADMISSION_REPEATS_FINDING);
    assert_int_equal(simulation.rows[2].plays + simulation.rows[3].plays, 0);
    assert_int_equal(simulation.rows[4].plays, 1);
}

static void a_blocked_row_does_not_keep_a_place_idle(void **state)
{
    (void)state;
    struct simulation simulation = plan_rows(5, 2);
    simulation.rows[0].length_ms = 90000;
    simulation.rows[4].task =
        (struct scheduler_task){.kind = POWER, .prerequisites = {{0, NEED_PLAY}}};
    simulation_run(&simulation);
    for (size_t i = 1; i < 4; i++)
        assert_compare(simulation.rows[i].ended_ms, <, simulation.rows[0].ended_ms);
}

/* These are the rows of an application with a worker, whose final audits watch for duplicates. */
static void no_row_waits_for_a_long_audit_to_free_its_place(void **state)
{
    static const struct {
        unsigned count, kind, length_ms;
    } rows[] = {{1, SIMPLE, 2500},   {6, SIMPLE, 6500},       {5, SIMPLE, 3500},
                {8, SIMPLE, 11500},  {1, POWER, 2500},        {5, HALFWAY, 11000},
                {3, HALFWAY, 24000}, {1, POWER_HALFWAY, 8000}};
    (void)state;
    for (unsigned players = 10; players <= POOL_CLUSTERS_MAX; players++) {
        struct simulation pool = {.size = {.clusters = POOL_CLUSTERS_MAX,
                                           .starts = 2,
                                           .auditors = POOL_CLUSTERS_MAX - players},
                                  .start_ms = 3000,
                                  .audit_ms = 70000};
        struct simulated_row *row = pool.rows;
        for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++)
            for (unsigned k = 0; k < rows[i].count; k++)
                *row++ = (struct simulated_row){
                    .task = {.kind = rows[i].kind, .estimate_ns = rows[i].length_ms * NS_PER_MS},
                    .length_ms = rows[i].length_ms};
        simulation_run(&pool);
        assert_compare(pool.now_ms, <, pool.audit_ms + 55000);
    }
}

static void a_round_begins_only_when_the_previous_one_has_ended(void **state)
{
    (void)state;
    struct simulation simulation = plan_rows(7, 2);
    simulation.size.works_in_rounds = simulation.is_saturated = true;
    simulation.rows[1].result = RESULT_DOUBTFUL;
    simulation.rows[1].audit_ms = 1000;
    simulation_run(&simulation);
    const struct simulated_row *rows = simulation.rows;
    assert_compare(rows[1].began_ms, >, rows[0].ended_ms);
    assert_int_equal(rows[1].began_ms, rows[4].began_ms);
    assert_int_equal(rows[1].plays, 1);
    assert_compare(rows[2].began_ms, >, rows[6].ended_ms);
}

enum { KILL_ALL, ISOLATION, SPLIT = 4, POWER_OFF = 10, GATE, FIRST_HALFWAY, FIRST_COMPOUND = 17 };

/* Most lengths are from one table of etcd on two idle cores, with --jobs 1. The split and the cut
 * take as long as its longest isolation, and the halfway rows as long as the planner expects. */
static struct simulation recall_etcd(struct pool_size size)
{
    static const struct {
        unsigned kind, length_ms, estimate_ms;
    } rows[] = {{SIMPLE, 2200, 2500},    {SIMPLE, 6600, 6500},        {SIMPLE, 6400, 6500},
                {SIMPLE, 7000, 6500},    {SIMPLE, 7000, 6500},        {SIMPLE, 7000, 6500},
                {SIMPLE, 3600, 4500},    {SIMPLE, 2500, 3500},        {SIMPLE, 4500, 5500},
                {SIMPLE, 4200, 5500},    {POWER, 1500, 2500},         {COMPOUND, 1, 56000},
                {HALFWAY, 11000, 11000}, {HALFWAY, 10500, 10500},     {HALFWAY, 13000, 13000},
                {HALFWAY, 9000, 9000},   {POWER_HALFWAY, 8000, 8000}, {COMPOUND, 5100, 3100},
                {COMPOUND, 6300, 7600},  {COMPOUND, 4300, 5300},      {COMPOUND, 4300, 8500},
                {COMPOUND, 5400, 10700}, {COMPOUND, 4800, 4600},      {COMPOUND, 3600, 6500},
                {COMPOUND, 3600, 12300}};
    struct simulation simulation = {.size = size, .start_ms = 2500, .audit_ms = 900};
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++)
        simulation.rows[i] = (struct simulated_row){
            .task = {.kind = rows[i].kind, .estimate_ns = rows[i].estimate_ms * NS_PER_MS},
            .length_ms = rows[i].length_ms,
            .is_late = i >= FIRST_COMPOUND};
    struct simulated_row *all = simulation.rows;
    for (size_t i = ISOLATION; i <= SPLIT; i++) {
        all[i].task.shown.takeover = i == SPLIT ? TAKEOVER_EXPECTED : TAKEOVER_POSSIBLE;
        all[i].takeover = i == SPLIT ? TAKEOVER_SEEN : TAKEOVER_SERVED;
    }
    all[GATE].task.is_gate = true;
    *all[GATE].task.prerequisites = (struct task_prerequisite){KILL_ALL, NEED_PLAY | NEED_FAILOVER};
    *all[FIRST_HALFWAY].task.prerequisites = (struct task_prerequisite){KILL_ALL, NEED_PLAY};
    *all[FIRST_COMPOUND - 1].task.prerequisites = (struct task_prerequisite){POWER_OFF, NEED_PLAY};
    for (size_t i = FIRST_COMPOUND + 6; i < FIRST_COMPOUND + 8; i++)
        *all[i].task.prerequisites = (struct task_prerequisite){POWER_OFF, NEED_PASS};
    return simulation;
}

/* The ideal pool would share the time of one cluster equally, and need no further start. */
static void a_small_pool_ends_the_table_of_etcd_near_the_ideal_time(void **state)
{
    (void)state;
    struct simulation alone = recall_etcd((struct pool_size){.clusters = 1});
    simulation_run(&alone);
    for (unsigned players = 2; players <= 8; players++) {
        struct simulation pool = recall_etcd(
            (struct pool_size){.clusters = 2 * players, .starts = 4, .auditors = players});
        simulation_run(&pool);
        assert_compare(pool.now_ms, <, alone.now_ms / players + 5 * pool.start_ms);
        assert_compare(pool.runs, <=, 2 * players + 4);
    }
}

static void on_eight_cores_etcd_needs_a_sixth_of_the_time_of_one_cluster(void **state)
{
    (void)state;
    const struct pool_resources machine = {8000, 16 * GIB}, cluster = {300, GIB / 4};
    struct simulation pool = recall_etcd(pool_choose_size(machine, cluster, 400));
    struct simulation alone = recall_etcd((struct pool_size){.clusters = 1});
    simulation_run(&pool);
    simulation_run(&alone);
    assert_compare(pool.now_ms, <=, alone.now_ms / 6);
}

static void the_compound_rows_begin_after_the_first_failover(void **state)
{
    (void)state;
    struct simulation pool = recall_etcd((struct pool_size){.clusters = 8, .starts = 4});
    pool.rows[ISOLATION].length_ms = 60000;
    simulation_run(&pool);
    assert_int_equal(pool.rows[SPLIT].began_ms, 2 * pool.start_ms);
    assert_compare(pool.rows[FIRST_COMPOUND].ended_ms, <, pool.rows[ISOLATION].ended_ms);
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
    simulation.audits_are_idle = draw(stream, 2);
    for (struct simulated_row *row = simulation.rows; row->length_ms; row++) {
        row->task.kind = draw(stream, 5) == 0;
        row->task.group = row->task.kind ? 0 : draw(stream, 3);
        row->task.needs_audit = draw(stream, 4) == 0;
        row->length_ms = 300 + draw(stream, draw(stream, 8) ? 4000 : 20000);
        row->result = draw(stream, 4) ? RESULT_CLEAN : RESULT_CERTAIN + draw(stream, 2);
        row->result_in_company = draw(stream, 6) ? RESULT_CLEAN : RESULT_DOUBTFUL;
        row->audit_ms = row->result && draw(stream, 2) ? draw(stream, 30000) : 0;
        row->task.estimate_ns = draw(stream, 15000) * NS_PER_MS;
        if (row > simulation.rows && draw(stream, 4) == 0)
            *row->task.prerequisites = (struct task_prerequisite){
                draw(stream, (unsigned)(row - simulation.rows)), NEED_RESULT};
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
            if (row->plays < 1 || row->plays > 2U + simulation.audits_are_idle ||
                (simulation.is_saturated && is_doubtful && row->had_company))
                fail_msg("row %td of seed %u was played %u times", row - simulation.rows,
                         (unsigned)seed, row->plays);
            const struct task_prerequisite *needed = row->task.prerequisites;
            if (needed->needs)
                assert_compare(row->began_ms, >=, simulation.rows[needed->row].ended_ms);
        }
    }
}

static void the_scarcest_resource_decides_the_size(void **state)
{
    static const struct {
        struct pool_resources machine, cluster;
        uint64_t start_millicores;
        struct {
            unsigned clusters, starts, auditors;
        } size;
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

static void only_as_many_clusters_start_as_fit_into_the_idle_time(void **state)
{
    (void)state;
    static const struct {
        unsigned load_percent, starts;
    } cases[] = {{0, 4}, {50, 2}, {70, 1}, {100, 1}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        const struct pool_load load = {cases[i].load_percent, 2000, 100, 500};
        assert_int_equal(
            pool_limit_size((struct pool_size){.clusters = 12, .starts = 4}, 1, load).starts,
            cases[i].starts);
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
                            (struct pool_load){cases[i].load_percent, 2000, 200, 400});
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
        cmocka_unit_test(only_as_many_clusters_start_as_fit_into_the_idle_time),
        cmocka_unit_test(a_repeat_begins_beside_a_waiting_audit_and_only_a_second_doubt_awaits_it),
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
        cmocka_unit_test(a_cluster_gets_only_eight_new_starts),
        cmocka_unit_test(two_failed_starts_in_a_row_end_the_try_unless_the_second_may_fail),
        cmocka_unit_test(the_longest_rows_start_first_unless_the_pool_has_one_place),
        cmocka_unit_test(two_equal_findings_leave_out_the_rows_that_no_cluster_has_yet),
        cmocka_unit_test(a_blocked_row_does_not_keep_a_place_idle),
        cmocka_unit_test(no_row_waits_for_a_long_audit_to_free_its_place),
        cmocka_unit_test(a_round_begins_only_when_the_previous_one_has_ended),
        cmocka_unit_test(a_small_pool_ends_the_table_of_etcd_near_the_ideal_time),
        cmocka_unit_test(the_compound_rows_begin_after_the_first_failover),
        cmocka_unit_test(on_eight_cores_etcd_needs_a_sixth_of_the_time_of_one_cluster),
        cmocka_unit_test(no_drawn_table_keeps_a_result_that_its_own_load_has_caused),
        cmocka_unit_test(the_scarcest_resource_decides_the_size),
    };
    return cmocka_run_group_tests_name("try/pool/scheduler", tests, NULL, NULL);
}
