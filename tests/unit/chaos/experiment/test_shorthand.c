/* The forms that people naturally type mean the same as the documented ones. */
#include "tests/unit/chaos/experiment/refusals.h"

#include "proxy/base/monotonic.h"

static const char good[] = "name: test\n"
                           "duration: 1m 30s\n"
                           "cluster:\n"
                           "  nodes: [n1, n2, Big]\n"
                           "  command: db\n"
                           "  ports: {client: 6379}\n"
                           "  leader: role:leader\n"
                           "workload: {kind: register, clients: 2}\n"
                           "timeline:\n"
                           "  - {at: 1s, heal: all}\n"
                           "expect:\n"
                           "  - linearizable\n";

static void parse_with(const char *from, const char *to, struct experiment *experiment)
{
    struct text text = {0};
    struct error error = {0};
    const char *at = strstr(good, from);
    text_append(&text, "%.*s%s%s", (int)(at - good), good, to, at + strlen(from));
    if (parse(text_get(&text), experiment, &error))
        fail_msg("%s: %s", to, error.message);
    text_free(&text);
}

static void a_command_string_is_split_as_a_shell_would(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"db --id {name}  -p {port.client}", "db|--id|{name}|-p|{port.client}|"},
        {"db --save \"\" 'a $b' \"c \\\"d\\\"\" e\\ f x'y z'", "db|--save||a $b|c \"d\"|e f|xy z|"},
        {">\n    db\n    --fast", "db|--fast|"},
        {"|\n    db \\\n      --fast", "db|--fast|"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct experiment experiment;
        struct text seen = {0};
        parse_with("db", cases[i][0], &experiment);
        const struct experiment_words *command = &experiment.cluster.launches[0].command;
        for (size_t k = 0; k < command->count; k++)
            text_append(&seen, "%s|", command->items[k]);
        assert_string_equal(text_get(&seen), cases[i][1]);
        text_free(&seen);
        experiment_free(&experiment);
    }
}

static void other_commands_and_retry_policies_accept_shorthand(void **state)
{
    (void)state;
    struct experiment experiment;
    parse_with("db", "db\n  init: mkdb {dir}", &experiment);
    assert_int_equal(experiment.duration_ns, 90 * NS_PER_S);
    assert_int_equal(experiment.cluster.launches[0].init.count, 2);
    experiment_free(&experiment);
    parse_with("db", "db\n  system: client\n  client: {command: python3 'my client.py'}",
               &experiment);
    assert_int_equal(experiment.cluster.client.command.count, 2);
    assert_string_equal(experiment.cluster.client.command.items[1], "my client.py");
    experiment_free(&experiment);
    parse_with("clients: 2", "clients: 2, retry: Backoff 100 ms to 1m 30s", &experiment);
    assert_int_equal(experiment.workload.retry.first_ns, 100 * NS_PER_MS);
    assert_int_equal(experiment.workload.retry.longest_ns, 90 * NS_PER_S);
    experiment_free(&experiment);
}

static void yaml_merge_prefers_explicit_keys_and_earlier_maps(void **state)
{
    (void)state;
    struct experiment experiment;
    parse_with("{at: 1s, heal: all}",
               "&a {at: 1s, delay: {link: leader<->rest, by: 100 ms}}\n"
               "  - &b {at: 2 s, <<: *a}\n"
               "  - {<<: [*b, *a]}",
               &experiment);
    assert_int_equal(experiment.step_count, 3);
    for (size_t i = 1; i < 3; i++) {
        assert_int_equal(experiment.steps[i].at_ns, 2 * NS_PER_S);
        assert_int_equal(experiment.steps[i].fault.latency.delay_ns, 100 * NS_PER_MS);
        assert_int_equal(experiment.steps[i].groups[1].members[0].kind, EXPERIMENT_NODE_REST);
    }
    experiment_free(&experiment);
}

static void groups_need_no_quotes(void **state)
{
    (void)state;
    struct experiment experiment;
    parse_with("heal: all", "split: n1 / n2,Big, name: x", &experiment);
    assert_string_equal(experiment.steps[0].text, "split: n1 / n2,Big");
    assert_string_equal(experiment.steps[0].name, "x");
    assert_int_equal(experiment.steps[0].groups[1].count, 2);
    experiment_free(&experiment);
}

static void expectations_take_any_case_and_order(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"Linearizable.", "linearizable"},
        {"RECOVERS WITHIN 1 M 30 S", "recovers within 90s"},
        {"availability at least 50 % during faults", "availability during faults at least 50%"},
        {"During faults, the availability of the majority is at most 5%",
         "availability of majority during faults at most 5%"},
        {"at least 9% availability OF Big OF Reads", "availability of reads of Big at least 9%"},
        {"99 % of reads after faults within 50 ms", "99% of reads within 50ms after faults"},
        {"within 3s new leader", "new leader within 3s"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct experiment typed, documented;
        parse_with("linearizable", cases[i][0], &typed);
        parse_with("linearizable", cases[i][1], &documented);
        const struct experiment_expectation *a = typed.expectations, *b = documented.expectations;
        assert_string_equal(a->text, cases[i][0]);
        assert_int_equal(a->kind, b->kind);
        assert_int_equal(a->within_ns, b->within_ns);
        assert_int_equal(a->share_ppb, b->share_ppb);
        assert_int_equal(a->at_most, b->at_most);
        assert_int_equal(a->phase, b->phase);
        assert_int_equal(a->part, b->part);
        assert_int_equal(a->side, b->side);
        assert_string_equal(a->node, b->node);
        experiment_free(&typed);
        experiment_free(&documented);
    }
}

static void refusals_name_the_cause_and_the_fix(void **state)
{
    (void)state;
    static const struct refusal bad[] = {
        {"db", "db > log",
         "5:12: the command contains '>', but no shell runs it: put the argument in single quotes, "
         "or use a shell, as in [sh, -c, \"...\"]"},
        {"db", "db 'x", "5:12: the command has a ' without a closing one"},
        {"db", "A=1 db",
         "5:12: the command begins with a variable assignment, but no shell runs it: put 'env' in "
         "front, or use the key 'environment'"},
        {"db", "|\n    db\n    other",
         "6:1: the command has several lines: end each line but the last with a backslash, or run "
         "a script with [sh, -c, \"...\"]"},
        {"db", "[db, {name}]",
         "5:17: YAML reads {name} as a map: put quotes around it, as in \"{name}\""},
        {"heal: all", "heal: n1,n2",
         "10:20: the comma after 'n1' ends the value of 'heal', so 'n2' is read as a key: put "
         "quotes around the whole value"},
        {"db", "{dir}/db",
         "5:17: invalid YAML: invalid value after mapping; put quotes around each value that "
         "contains a {variable}"},
        {"heal: all", "<<: 3",
         "10:14: the merge key '<<' needs a map or a list of maps, as in <<: *defaults"},
        {"linearizable", "recovers within 1s within 2s",
         "12:5: 'within' is not expected in 'recovers within 1s within 2s': this expectation has "
         "no such phrase"},
    };
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
        assert_refused(good, &bad[i]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_command_string_is_split_as_a_shell_would),
        cmocka_unit_test(other_commands_and_retry_policies_accept_shorthand),
        cmocka_unit_test(yaml_merge_prefers_explicit_keys_and_earlier_maps),
        cmocka_unit_test(groups_need_no_quotes),
        cmocka_unit_test(expectations_take_any_case_and_order),
        cmocka_unit_test(refusals_name_the_cause_and_the_fix),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
