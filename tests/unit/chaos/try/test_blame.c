/* Tests which row gets a finding or a behaviour that a later check has revealed. */
#include "tests/lib/test.h"

#include "chaos/try/internal.h"

/* One run has played three rows of 5 s, which began at 10 s, 20 s and 30 s. */
static struct trial play_rows(void)
{
    static const char *const nodes[] = {"n1", "n2", "n3"};
    struct trial trial = {.facts = {.node_count = 3, .checks_writes = true}};
    trial.facts.sections =
        json_pack("{s:{s:{}}, s:{s:s}}", "cluster", "system", "workload", "kind", "unique-keys");
    for (size_t i = 0; i < 3; i++) {
        struct try_row *row = table_insert_row(&trial, i, TRY_ISOLATE, nodes[i]);
        uint64_t begin_ns = 10 * NS_PER_S * (i + 1);
        row->run = 1;
        row_take_episode(row, (struct episode_record){.was_played = true,
                                                      .first_step_ns = begin_ns,
                                                      .begin_ns = begin_ns,
                                                      .length_ns = 5 * NS_PER_S,
                                                      .has_ended_well = true});
    }
    return trial;
}

static void wrong_data_belongs_to_the_row_that_owns_its_time(void **state)
{
    (void)state;
    static const struct {
        enum finding_class finding;
        int time_ms, row;
    } cases[] = {{FINDING_LOSS, 5000, -1},  {FINDING_LOSS, 9900, 0},  {FINDING_LOSS, 19000, 0},
                 {FINDING_LOSS, 20000, 1},  {FINDING_LOSS, 36000, 2}, {FINDING_LOSS, 60000, -1},
                 {FINDING_CRASH, 12000, -1}};
    struct trial trial = play_rows();
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct result_expectation failure = {.is_checked = true,
                                             .verdict = CHECK_FAIL,
                                             .violation.time_ns =
                                                 cases[i].time_ms * (int64_t)NS_PER_MS};
        const struct run_result result = {
            .expectations = &failure, .expectation_count = 1, .is_complete = true};
        text_append(&failure.text, "%s", finding_type_of(cases[i].finding)->expectation);
        const struct try_row *row = blame_find_row(&trial, &trial.rows[2], &result);
        assert_int_equal(row ? row - trial.rows : -1, cases[i].row);
        text_free(&failure.text);
    }
    try_free(&trial);
}

static void the_verdict_names_the_row_that_has_caused_stale_reads(void **state)
{
    (void)state;
    struct trial trial = play_rows();
    struct try_row *noticing = &trial.rows[1];
    struct text line = {0};
    noticing->episode.tally.kinds[FINDING_STALE_READ] = (struct finding_tally){
        .passing = 4, .passing_origins = {{{.fault_ns = 10 * NS_PER_S, .count = 4}}, 1}};
    blame_take_episode(&trial, noticing);
    behaviour_append_counts(&trial, &line);
    assert_string_equal(text_get(&line), "stale reads in 1 row ('isolate n1')");
    text_free(&line);
    try_free(&trial);
}

static void a_loss_also_names_a_failover_whose_end_sever_could_not_see(void **state)
{
    (void)state;
    for (int is_behind_balancer = 0; is_behind_balancer < 2; is_behind_balancer++) {
        struct trial trial = play_rows();
        struct text *finding = &trial.rows[2].findings[FINDING_LOSS];
        trial.rows[1].episode.others.after_ns = 3 * NS_PER_S;
        trial.rows[1].episode.affected.service =
            is_behind_balancer ? EFFECT_NO_REQUESTS : EFFECT_BLOCKS;
        text_append(finding, "lost");
        blame_note_doubt(&trial, &trial.rows[2]);
        assert_string_equal(text_get(finding), is_behind_balancer
                                                   ? "lost; damage can come late, so the cause may "
                                                     "also be a row from 'isolate n2' on"
                                                   : "lost");
        try_free(&trial);
    }
}

static void a_crash_also_names_the_row_that_has_just_restarted_its_node(void **state)
{
    (void)state;
    static const struct {
        enum try_fault earlier;
        const char *crashed;
        bool is_named;
    } cases[] = {{TRY_KILL, "n2", true},
                 {TRY_KILL, "n1", false},
                 {TRY_KILL, "n3", false},
                 {TRY_ISOLATE, "n2", false}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct trial trial = play_rows();
        struct try_row *earlier = &trial.rows[1], *row = &trial.rows[2];
        struct text *finding = &row->findings[FINDING_CRASH];
        earlier->fault = cases[i].earlier;
        earlier->episode.affected.nodes = (struct node_names){{"n2"}, 1};
        row->episode.affected.nodes = (struct node_names){{"n3"}, 1};
        row->episode.exits = memory_allocate_zeroed(1, sizeof(*row->episode.exits));
        row->episode.exits[row->episode.exit_count++].node = cases[i].crashed;
        text_append(finding, "crashed");
        blame_note_doubt(&trial, row);
        assert_int_equal(strstr(text_get(finding), "may also be a row from") != NULL,
                         cases[i].is_named);
        try_free(&trial);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(wrong_data_belongs_to_the_row_that_owns_its_time),
        cmocka_unit_test(the_verdict_names_the_row_that_has_caused_stale_reads),
        cmocka_unit_test(a_loss_also_names_a_failover_whose_end_sever_could_not_see),
        cmocka_unit_test(a_crash_also_names_the_row_that_has_just_restarted_its_node),
    };
    return cmocka_run_group_tests_name("try/blame", tests, NULL, NULL);
}
