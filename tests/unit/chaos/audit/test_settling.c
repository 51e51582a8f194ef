/* Lets three in-memory nodes settle in virtual time. The counter has got three acknowledged
 * additions of 1, one with an unknown outcome, and one that has failed. */
#include "tests/lib/test.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "chaos/audit/audit.h"
#include "chaos/audit/workloads.h"
#include "chaos/try/checks/findings.h"
#include "chaos/try/checks/stages.h"

enum { NODES = 3, N1 = 1, N2 = 2, N3 = 4, ALL = 7, SETTLE_S = 30, NEVER = 9999 };
#define START_NS (100 * NS_PER_S)
#define CLUSTER                                                                                    \
    "name: t\nduration: 10s\n"                                                                     \
    "cluster: {network: lab, system: client, nodes: 3, command: [server],\n"                       \
    "          ports: {client: 80}, client: {command: [client]}}\n"
#define COUNTER "workload: {clients: 3, kind: counter}\nexpect: [counter settles]\n"
#define BANK "workload: {clients: 3, kind: bank, keys: 2}\nexpect: [balances settle]\n"
#define INVARIANT(more)                                                                            \
    "workload: {clients: 3, kind: unique-ids}\nexpect: [serves again]\n"                           \
    "audit: {invariant: check" more "}\n"

struct model {
    uint64_t now_ns;
    int64_t total;     /* The nodes return this, */
    int64_t odd_total; /* but the odd ones return this, or fail the invariant, */
    node_set odd;
    unsigned from_s, until_s; /* between these times. */
    unsigned creep_s;         /* Unless this is 0, the odd total rises by 1 at this interval. */
    node_set silent;          /* These fail every request from `silent_s` on. */
    unsigned silent_s;
    const char *output;
    struct experiment experiment;
    struct history history;
    struct check_period periods[3];
    struct audit_notes notes;
    struct audit_setup setup;
};

static unsigned elapsed_s(const struct model *model)
{
    return (unsigned)((model->now_ns - START_NS) / NS_PER_S);
}

static uint64_t now_ns(void *context)
{
    return ((struct model *)context)->now_ns;
}

static int wait_until(void *context, uint64_t until_ns, const char *reason)
{
    (void)reason;
    ((struct model *)context)->now_ns = until_ns;
    return 0;
}

static node_set find_exits(void *context, node_set *crashed)
{
    (void)context;
    *crashed = 0;
    return 0;
}

static bool is_odd(const struct model *model, size_t node)
{
    return node_set_has(model->odd, node) && elapsed_s(model) >= model->from_s &&
           elapsed_s(model) < model->until_s;
}

static bool is_silent(const struct model *model, size_t node)
{
    return node_set_has(model->silent, node) && elapsed_s(model) >= model->silent_s;
}

static int serve(void *context, size_t node, struct workload_request *request, uint64_t deadline_ns)
{
    const struct model *model = context;
    int64_t creep = model->creep_s ? elapsed_s(model) / model->creep_s : 0;
    int64_t total = is_odd(model, node) ? model->odd_total + creep : model->total;
    (void)deadline_ns;
    request->operation.outcome = is_silent(model, node) ? HISTORY_FAIL : HISTORY_OK;
    request->operation.value = total;
    for (size_t i = 0; request->txns && i < request->txns->operation_count; i++) {
        request->txns->operations[i].length = 1;
        request->txns->operations[i].value = i ? total + 5 : -5;
    }
    return 0;
}

static int run_invariant(void *context, size_t node, struct text *output)
{
    const struct model *model = context;
    if (!is_odd(model, node))
        return 0;
    text_append(output, "%s", model->output ?: "seat 7");
    return -EDOM;
}

static void begin(struct model *model, const char *sections)
{
    static const struct audit_operations operations = {.now_ns = now_ns,
                                                       .wait = wait_until,
                                                       .find_exits = find_exits,
                                                       .send = serve,
                                                       .run_invariant = run_invariant};
    static const enum history_outcome outcomes[] = {HISTORY_OK, HISTORY_OK, HISTORY_OK,
                                                    HISTORY_UNKNOWN, HISTORY_FAIL};
    char text[1024];
    struct error error = {0};
    snprintf(text, sizeof(text), CLUSTER "%s", sections);
    if (experiment_parse(text, strlen(text), "t.yaml", &model->experiment, &error) < 0)
        fail_msg("%s", error.message);
    enum experiment_workload_kind kind = model->experiment.workload.kind;
    for (size_t i = 0; kind != EXPERIMENT_BANK && i < sizeof(outcomes) / sizeof(outcomes[0]); i++)
        history_add(&model->history,
                    &(struct history_operation){
                        .function = kind == EXPERIMENT_COUNTER ? HISTORY_ADD : HISTORY_GENERATE,
                        .outcome = outcomes[i],
                        .node = "n1",
                        .value = 1});
    for (size_t i = 0; i < 3; i++) {
        model->periods[i] = (struct check_period){.begin_ns = START_NS - (3 - i) * NS_PER_S,
                                                  .end_ns = START_NS - (2 - i) * NS_PER_S,
                                                  .alive = i == 1 ? N1 | N2 : ALL,
                                                  .faulty = i == 1};
        memset(model->periods[i].membership, CHECK_MEMBER, NODES);
    }
    model->now_ns = START_NS;
    model->setup = (struct audit_setup){.experiment = &model->experiment,
                                        .stages = checks_find_stages(&model->experiment),
                                        .operations = &operations,
                                        .context = model,
                                        .periods = model->periods,
                                        .period_count = 3,
                                        .history = &model->history,
                                        .notes = &model->notes};
}

static void end(struct model *model)
{
    history_free(&model->history);
    audit_notes_free(&model->notes);
    experiment_free(&model->experiment);
}

static void a_total_counts_only_if_it_stays_wrong(void **state)
{
    (void)state;
    static const struct {
        const char *sections;
        struct model model;
        enum check_settling_state state;
        unsigned took_s;
        const char *reason;
    } cases[] = {
        {COUNTER, {.total = 3}, SETTLING_RIGHT, 0, ""},
        {COUNTER, {.total = 4, .silent = N1}, SETTLING_RIGHT, 0, ""},
        {COUNTER,
         {.total = 2},
         SETTLING_WRONG,
         SETTLE_S,
         "2 for the counter, which must be 3 to 4"},
        {COUNTER, {.total = 5}, SETTLING_WRONG, SETTLE_S, "n1 returned 5"},
        {COUNTER, {.total = 3, .odd = N2, .until_s = 20}, SETTLING_RIGHT, 20, ""},
        {COUNTER, {.total = 3, .odd = N2, .until_s = NEVER}, SETTLING_WRONG, SETTLE_S, "n2"},
        {COUNTER, {.total = 3, .odd = N2, .until_s = NEVER, .creep_s = 20}, SETTLING_RIGHT, 60, ""},
        {COUNTER, {.silent = ALL}, SETTLING_UNREADABLE, SETTLE_S, "the read on n1 failed"},
        {COUNTER,
         {.total = 3, .odd = N3, .until_s = NEVER, .silent = N3, .silent_s = 5},
         SETTLING_UNREADABLE,
         SETTLE_S,
         "the read on n3 failed"},
        {BANK, {.total = 200}, SETTLING_RIGHT, 0, ""},
        {BANK, {.total = 190}, SETTLING_WRONG, SETTLE_S, "190 instead of 200: -5, 195"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        static struct model model;
        model = cases[i].model;
        begin(&model, cases[i].sections);
        model.experiment.audit.catch_up_ns = NS_PER_S;
        assert_int_equal(audit_await_settling(&model.setup), 0);
        const struct check_settling *totals = &model.notes.settlings[FINDING_WRONG_TOTAL];
        if (totals->state != cases[i].state || !strstr(totals->reason, cases[i].reason) ||
            elapsed_s(&model) < cases[i].took_s || elapsed_s(&model) > cases[i].took_s + 2)
            fail_msg("case %zu is %s after %u s: %s", i, check_settling_name(totals->state),
                     elapsed_s(&model), totals->reason);
        end(&model);
    }
}

static void the_opening_total_is_read_once_the_nodes_agree(void **state)
{
    (void)state;
    struct model model = {.total = 40, .odd_total = 39, .odd = N1, .until_s = 3};
    struct error error = {0};
    int64_t total = 0;
    begin(&model, COUNTER);
    assert_int_equal(audit_workload_totals.read_opening_total(&model.setup, &total, &error), 0);
    assert_int_equal(total, 40);
    model.experiment.workload.opening_total = total;
    model.total = 43;
    (void)audit_await_settling(&model.setup);
    assert_int_equal(model.notes.settlings[FINDING_WRONG_TOTAL].state, SETTLING_RIGHT);
    model.until_s = NEVER;
    assert_int_equal(audit_workload_totals.read_opening_total(&model.setup, &total, &error),
                     -EINVAL);
    assert_non_null(strstr(error.message, "n1 returned a total of 39, but n2 of 43"));
    end(&model);
}

static void an_invariant_must_succeed_before_the_faults(void **state)
{
    (void)state;
    struct model model = {.odd = ALL, .until_s = NEVER};
    struct error error = {0};
    begin(&model, INVARIANT(""));
    assert_true(experiment_expects(&model.experiment, EXPECT_RESTORED));
    assert_int_equal(audit_rehearse_stages(&model.setup, &error), -EINVAL);
    assert_non_null(strstr(error.message, "failed on n1 with 'seat 7'"));
    end(&model);
}

static void as_many_nodes_may_refuse_an_invariant_as_before_the_faults(void **state)
{
    (void)state;
    struct model model = {.odd = N1, .until_s = NEVER};
    begin(&model, INVARIANT(""));
    assert_int_equal(audit_rehearse_stages(&model.setup, NULL), 0);
    model.odd = N2;
    (void)audit_await_settling(&model.setup);
    assert_int_equal(model.notes.settlings[FINDING_INVARIANT].state, SETTLING_RIGHT);
    model.odd = N1 | N3;
    (void)audit_await_settling(&model.setup);
    assert_int_equal(model.notes.settlings[FINDING_INVARIANT].state, SETTLING_WRONG);
    assert_int_equal(model.notes.settlings[FINDING_INVARIANT].node, 2);
    end(&model);
}

static enum check_settling_state finish(struct model *model)
{
    static struct check_audit findings;
    assert_int_equal(audit_run(&model->setup, &findings, NULL), 0);
    history_free(&findings.requests);
    end(model);
    return findings.invariant.state;
}

static void the_final_audit_does_not_repeat_the_wait(void **state)
{
    (void)state;
    struct model model = {.odd = ALL, .until_s = NEVER};
    begin(&model, INVARIANT(""));
    (void)audit_await_settling(&model.setup);
    assert_int_equal(finish(&model), SETTLING_WRONG);
    assert_in_range(elapsed_s(&model), SETTLE_S, SETTLE_S + 5);
}

static void an_outage_does_not_break_an_invariant(void **state)
{
    (void)state;
    struct model model = {.odd = ALL, .until_s = NEVER, .output = "psql: Connection refused"};
    begin(&model, INVARIANT(""));
    assert_int_equal(finish(&model), SETTLING_UNREADABLE);
    model = (struct model){.odd = ALL, .until_s = NEVER, .silent = ALL};
    begin(&model, INVARIANT(""));
    assert_int_equal(finish(&model), SETTLING_UNREADABLE);
    model = (struct model){.odd = ALL, .until_s = NEVER};
    begin(&model, INVARIANT(""));
    model.periods[2].alive = N1 | N2;
    assert_int_equal(finish(&model), SETTLING_UNREADABLE);
}

static void the_watch_finds_damage_that_comes_late(void **state)
{
    (void)state;
    struct model model = {.odd = ALL, .from_s = 50, .until_s = NEVER};
    begin(&model, INVARIANT(", watch: 70s"));
    assert_int_equal(finish(&model), SETTLING_WRONG);
    model = (struct model){.odd = ALL, .from_s = 50, .until_s = 75};
    begin(&model, INVARIANT(", watch: 70s"));
    assert_int_equal(finish(&model), SETTLING_RIGHT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_total_counts_only_if_it_stays_wrong),
        cmocka_unit_test(the_opening_total_is_read_once_the_nodes_agree),
        cmocka_unit_test(an_invariant_must_succeed_before_the_faults),
        cmocka_unit_test(as_many_nodes_may_refuse_an_invariant_as_before_the_faults),
        cmocka_unit_test(the_final_audit_does_not_repeat_the_wait),
        cmocka_unit_test(an_outage_does_not_break_an_invariant),
        cmocka_unit_test(the_watch_finds_damage_that_comes_late),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
