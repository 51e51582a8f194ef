/* Tests the findings, the summary and the layout that a user reads after a try. */
#include "tests/lib/test.h"

#include "chaos/terminal/columns.h"
#include "chaos/try/output.h"

static const char ORDER[] = "curl -X POST localhost:8300/orders/{value}";

/* The nodes of one group are a store. Otherwise the first one takes the requests. */
static struct trial survey(const char *write, const char *first_group, const char *other_group)
{
    struct trial trial = {.facts = {.node_count = 3, .checks_writes = true},
                          .directory = memory_copy_text("out"),
                          .warnings = json_object()};
    trial.facts.sections =
        json_pack("{s:{s:{s:s}}, s:{s:s, s:b}}", "cluster", "client", "write", write, "workload",
                  "kind", "unique-keys", "exactly_once", true);
    for (int i = 0; i < 3; i++) {
        struct node_facts *node = &trial.facts.nodes[i];
        snprintf(node->name, RULESET_NAME_MAX, "n%d", i + 1);
        snprintf(node->group, RULESET_NAME_MAX, "%s", i ? other_group : first_group);
        node->gets_requests = node->votes = strcmp(node->group, first_group) == 0;
    }
    return trial;
}

static struct try_row *play(struct trial *trial, enum try_fault fault, const char *target)
{
    struct try_row *row = table_insert_row(trial, trial->row_count, fault, target);
    json_t *steps = plan_find_halfway(fault) ? json_pack("[s, s]", "", "") : json_pack("[s]", "");
    row_take_episode(row, (struct episode_record){.was_played = true,
                                                  .is_back = true,
                                                  .entry = json_pack("{s:o}", "steps", steps)});
    return row;
}

static struct try_row *fail_with(struct try_row *row, enum finding_class kind)
{
    row->state = TRY_FAIL;
    text_append(&row->findings[kind], "the summary of kind %d", (int)kind);
    text_append(&row->again, "sever run out/%s.yaml", plan_row_types[row->fault].file_name);
    return row;
}

static struct try_row *crash(struct trial *trial, const char *node, const char *message)
{
    struct try_row *row = fail_with(play(trial, TRY_PAUSE, node), FINDING_CRASH);
    struct result_expectation failure = {.violation.status = 1};
    text_append(&failure.violation.node, "%s", node);
    text_append(&failure.violation.message, "%s", message);
    text_append(&failure.violation.signature, "%s", message);
    rows_describe_crash(trial, &failure, &row->crash);
    result_violation_free(&failure.violation);
    return row;
}

static void add_outage(struct try_row *row, struct episode_outage outage)
{
    outage.sent = outage.sent ?: 20;
    outage.failed = outage.failed ?: 20;
    outage.has_ended = true;
    row->episode.outages[row->episode.outage_count++] = outage;
}

static void assert_ending(const struct trial *trial, const char *present, const char *absent)
{
    [[gnu::cleanup(text_free)]] struct text lines = {}, words = {};
    output_append_ending(trial, &lines);
    for (char *rest = lines.data, *word; (word = strsep(&rest, " \n"));)
        text_append(&words, "%s%s", word, *word ? " " : "");
    if (!strstr(words.data, present) || strstr(words.data, absent))
        fail_msg("expected '%s' and no '%s' in: %s", present, absent, words.data);
}

static size_t count_findings(const struct trial *trial)
{
    [[gnu::cleanup(symptoms_free)]] struct try_findings findings = symptoms_group(trial);
    return findings.count;
}

static void rows_with_one_symptom_form_one_finding_with_the_simplest_fault(void **)
{
    [[gnu::cleanup(try_free)]] struct trial trial = survey(ORDER, "shop", "bank");
    fail_with(play(&trial, TRY_LOST_REPLIES, "n2"), FINDING_DUPLICATE);
    fail_with(play(&trial, TRY_KILL_ALL, ""), FINDING_DUPLICATE);
    fail_with(play(&trial, TRY_PAUSE, "n2"), FINDING_DUPLICATE);
    play(&trial, TRY_ISOLATE, "n1");
    struct try_row *suspect = play(&trial, TRY_KILL, "n1");
    suspect->suspicion.finding = FINDING_DUPLICATE;
    suspicions_leave_unconfirmed(&trial, suspect);
    assert_int_equal(count_findings(&trial), 1);
    assert_ending(&trial,
                  "FAIL A write to /orders took effect twice, under 3 of 5 faults, and probably "
                  "under 1 more. The simplest is 'pause n2'",
                  "--save");
    assert_ending(&trial,
                  "Also: 'lose replies of n2' and 'kill all'. Suspected: 'kill n1'. "
                  "Repeat: sever run out/pause.yaml",
                  "minority");
}

static void different_crashes_are_different_findings(void **)
{
    [[gnu::cleanup(try_free)]] struct trial trial = survey(ORDER, "web", "db");
    fail_with(crash(&trial, "n2", "index out of range"), FINDING_OUTAGE);
    crash(&trial, "n3", "index out of range");
    assert_int_equal(count_findings(&trial), 1);
    crash(&trial, "n3", "nil pointer");
    crash(&trial, "n1", "nil pointer");
    assert_int_equal(count_findings(&trial), 3);
    assert_ending(&trial, "n2 crashed with 'index out of range', under 2 of 4", "come back");
    assert_ending(&trial, "sever diff", "more time");
    fail_with(play(&trial, TRY_KILL, "n1"), FINDING_OUTAGE);
    assert_ending(&trial, "more time", "sever diff");
    assert_ending(&trial, "The service did not come back, under 1 of 5 faults", "A node crashed");
}

static void a_loss_hides_its_stale_reads_but_no_crash_and_no_split_brain(void **)
{
    [[gnu::cleanup(try_free)]] struct trial trial = survey("put {key} {value}", "db", "db");
    fail_with(fail_with(crash(&trial, "n1", "panic"), FINDING_LOSS), FINDING_STALE_READ);
    assert_int_equal(count_findings(&trial), 2);
    fail_with(play(&trial, TRY_ISOLATE, "n1"), FINDING_LOSS)->tally.has_split_brain = true;
    assert_int_equal(count_findings(&trial), 3);
    assert_ending(&trial, "An acknowledged write was lost, under 1 of 2", "A read missed");
}

static void a_headline_names_the_destination_of_the_write(void **)
{
    static const char *const cases[][2] = {
        {"curl -d {value} http://localhost:{port}/v2/keys/{key}", "write to /v2/keys was"},
        {"psql -p {port} -c \"INSERT INTO orders(id) VALUES ({value})\"", "write to orders was"},
        {"curl localhost:{port.web}/{key}?a=b:c", "An acknowledged write was"},
        {"redis-cli -p {port} set {key} {value} :{port", "An acknowledged write was"}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        [[gnu::cleanup(try_free)]] struct trial trial = survey(cases[i][0], "db", "db");
        fail_with(play(&trial, TRY_KILL_ALL, ""), FINDING_LOSS);
        assert_ending(&trial, cases[i][1], "{");
    }
}

static void the_summary_of_a_store_has_its_failover_its_outage_and_its_gaps(void **)
{
    [[gnu::cleanup(try_free)]] struct trial trial = survey(ORDER, "db", "db");
    play(&trial, TRY_ISOLATE, "n1")->episode.others.after_ns = 2 * NS_PER_S;
    add_outage(trial.rows, (struct episode_outage){.node = "n1", .length_ns = 9 * NS_PER_S});
    play(&trial, TRY_KILL, "n2")->episode.others.after_ns = 3800 * NS_PER_MS;
    add_outage(play(&trial, TRY_KILL_ALL, ""), (struct episode_outage){.length_ns = 7 * NS_PER_S});
    table_insert_row(&trial, 0, TRY_POWER, "")->state = TRY_SKIPPED;
    table_insert_row(&trial, 0, TRY_COMPOUND, "")->state = TRY_SKIPPED;
    trial.rows->is_left_out = true;
    assert_ending(&trial, "verdict: pass; of 5 rows, 1 not tested, 1 left out", "FAIL");
    assert_ending(&trial, "outage: The longest lasted 7.0 s, under 'kill all', a fault", "9.0");
    assert_ending(&trial, "failover: The longest took 3.8 s, under 'kill n2'.", "2.0");
    assert_ending(&trial, "could not test 'power-off all'. Sever left out 'compound'.", "No row");
    assert_ending(&trial, "add --save", "sever diff");
}

static void assert_cell(const struct trial *trial, enum try_column column, const char *expected)
{
    [[gnu::cleanup(text_free)]] struct text cell = {};
    words_append_cell(trial, &trial->rows[trial->row_count - 1], column, &cell);
    assert_string_equal(text_get(&cell), expected);
}

static void a_row_of_an_application_says_what_its_users_saw(void **)
{
    [[gnu::cleanup(try_free)]] struct trial trial = survey(ORDER, "shop", "bank");
    struct try_row *row = play(&trial, TRY_KILL, "n2");
    assert_cell(&trial, COLUMN_OUTAGE, "none");
    assert_cell(&trial, COLUMN_SEEN, "no error");
    assert_cell(&trial, COLUMN_BACK, "");
    add_outage(row, (struct episode_outage){
                        .length_ns = 10 * NS_PER_S, .failed = 8, .response = "HTTP 500 oops"});
    add_outage(row, (struct episode_outage){.is_of_reads = true,
                                            .length_ns = 10400 * NS_PER_MS,
                                            .response = "curl: (52) Empty reply from server"});
    assert_cell(&trial, COLUMN_OUTAGE, "10.4 s");
    assert_cell(&trial, COLUMN_SEEN,
                "8 of 20 writes: HTTP 500 oops; reads: Empty reply from server");
    assert_ending(&trial, "The longest lasted 10.4 s, under 'kill n2', a fault of 0 s. not tested",
                  "CAP");
}

static void an_outage_of_all_replicas_is_not_blamed_on_one(void **)
{
    [[gnu::cleanup(try_free)]] struct trial trial = survey(ORDER, "shop", "bank");
    struct try_row *row = play(&trial, TRY_KILL, "n2");
    add_outage(row, (struct episode_outage){
                        .node = "n1", .length_ns = 6 * NS_PER_S, .response = "HTTP 500"});
    row->episode.others.reads = EFFECT_SERVES;
    assert_ending(&trial, "6.0 s, under 'kill n2', a fault of 0 s. Only writes to n1 failed.",
                  "some");
    add_outage(row, (struct episode_outage){.length_ns = 4 * NS_PER_S,
                                            .response = "HTTP 500 <!DOCTYPE html>"});
    assert_cell(&trial, COLUMN_SEEN, "writes: HTTP 500");
    assert_ending(&trial, "6.0 s, under 'kill n2'", "to n1");
}

static void columns_line_up_whatever_the_cells_hold(void **)
{
    [[gnu::cleanup(try_free)]] struct trial trial = survey(ORDER, "shop", "bank");
    [[gnu::cleanup(text_free)]] struct text lines = {};
    struct try_row *row =
        play(&trial, TRY_FREEZE_HALFWAY, "a-very-long-name-of-a-node awaiting n2");
    row->tally.kinds[FINDING_DUPLICATE] =
        (struct finding_tally){.is_counted = true, .checked = 99, .lasting = 7};
    add_outage(
        row, (struct episode_outage){.length_ns = NS_PER_S,
                                     .response = "\033[31m服务暂时不可用请稍后再试服务暂时不可用"});
    grid_append_row(&trial, nullptr, &lines);
    grid_append_row(&trial, row, &lines);
    size_t place = (size_t)(strstr(lines.data, "duplicates") - lines.data);
    assert_null(strchr(lines.data, '\033'));
    for (char *rest = lines.data, *line; (line = strsep(&rest, "\n"));) {
        assert_true(columns_measure(line) <= OUTPUT_WIDTH);
        if (strstr(line, "7 of 99"))
            assert_int_equal(columns_measure(line) - strlen("7 of 99"), place);
    }
}

static void a_log_gets_at_most_one_short_line_of_progress_in_15_seconds(void **)
{
    [[gnu::cleanup(try_free)]] struct trial trial = survey(ORDER, "shop", "bank");
    [[gnu::cleanup(text_free)]] struct text line = {};
    const struct run_status status = {.activity = "n1 did not respond again: HTTP 500 <html>"};
    const struct progress_run run = {table_insert_row(&trial, 0, TRY_KILL, "n1"), &status};
    assert_int_equal(progress_append_line(&trial, &run, 1, &line), 0);
    assert_string_equal(line.data, "1 row left; 'kill n1': n1 did not respond again");
    run.row->suspicion = (struct try_suspicion){.finding = FINDING_LOSS, .is_news = true};
    trial.progress.known_kinds = progress_append_line(&trial, &run, 1, &line);
    assert_non_null(strstr(line.data, "confirming a possible finding after 'kill n1'"));
    assert_int_equal(progress_append_line(&trial, &run, 1, &line), 0);
    uint64_t previous_s = 0;
    for (uint64_t now_s = 1; now_s < 100; now_s++) {
        trial.progress.has_news = true;
        if (!progress_take_turn(&trial.progress, now_s * NS_PER_S))
            continue;
        assert_int_equal(now_s - previous_s, previous_s ? 15 : 1);
        previous_s = now_s;
    }
    assert_int_equal(previous_s, 91);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(rows_with_one_symptom_form_one_finding_with_the_simplest_fault),
        cmocka_unit_test(different_crashes_are_different_findings),
        cmocka_unit_test(a_loss_hides_its_stale_reads_but_no_crash_and_no_split_brain),
        cmocka_unit_test(a_headline_names_the_destination_of_the_write),
        cmocka_unit_test(the_summary_of_a_store_has_its_failover_its_outage_and_its_gaps),
        cmocka_unit_test(a_row_of_an_application_says_what_its_users_saw),
        cmocka_unit_test(an_outage_of_all_replicas_is_not_blamed_on_one),
        cmocka_unit_test(columns_line_up_whatever_the_cells_hold),
        cmocka_unit_test(a_log_gets_at_most_one_short_line_of_progress_in_15_seconds),
    };
    return cmocka_run_group_tests_name("try/answer", tests, NULL, NULL);
}
