/* Checks the descriptor and the player of every action, and the table of random fault kinds. */
#include "tests/lib/test.h"

#include <string.h>

#include "chaos/experiment/experiment.h"
#include "chaos/nemesis/random/generator.h"
#include "chaos/nemesis/step/play.h"

#define require(type, condition) require_property(type, condition, #condition)

static void require_property(const struct step_type *type, bool holds, const char *condition)
{
    if (!holds)
        fail_msg("the step '%s' violates: %s", type->key, condition);
}

/* Parses a timeline with an example of the step, and then `more`. Most steps take just a node. */
static int parse_example(const struct step_type *type, const char *more,
                         struct experiment *experiment, struct error *error)
{
    static const char *const by_operand[] = {
        [STEP_TAKES_NODES] = "n1",
        [STEP_TAKES_GROUPS] = "n1 / rest",
        [STEP_TAKES_SIDES] = "n1->rest",
        [STEP_TAKES_LINK] = "{type: latency, link: n1->rest, delay: 1ms}",
        [STEP_TAKES_NAME] = "all",
        [STEP_TAKES_COMMAND] = "{node: n1, command: date}",
        [STEP_TAKES_WORKLOAD] = "deploy/api",
    };
    static const char *const by_action[EXPERIMENT_ACTIONS] = {
        [EXPERIMENT_CLOCK] = "{node: n1, offset: +1s}",
        [EXPERIMENT_DISK] = "{node: n1, fault: write-error}",
        [EXPERIMENT_CPU] = "{node: n1, share: 10%}",
    };
    struct text text = {0};
    text_append(&text, "name: steps\nduration: 9s\nworkload: {kind: register, clients: 3}\n"
                       "expect: [linearizable]\ncluster:\n"
                       "  ports: {client: 6379}\n  leader: role:leader\n");
    text_append(&text, type->family == STEP_POD ? "  kubernetes: app=db\n  system: raftkv\n"
                                                : "  nodes: 3\n  command: [raftkv]\n");
    if (type->family == STEP_MEMBERSHIP)
        text_append(&text, "  membership: {%s: REQUEST}\n", type->key);
    text_append(&text, "timeline:\n- at: 1s\n  %s: %s\n%s", type->key,
                by_action[type->action] ? by_action[type->action] : by_operand[type->operand],
                more);
    int code = experiment_parse(text.data, text.length, "f.yaml", experiment, error);
    text_free(&text);
    return code;
}

static void read_example(const struct step_type *type, const char *more,
                         struct experiment *experiment)
{
    struct error error = {0};
    if (parse_example(type, more, experiment, &error) < 0)
        fail_msg("the example of '%s' is refused: %s", type->key, error.message);
}

static bool accepts(const struct step_type *type, const char *more)
{
    struct experiment experiment;
    int code = parse_example(type, more, &experiment, &(struct error){0});
    experiment_free(&experiment);
    return code == 0;
}

static void every_step_states_all_of_its_properties(void **state)
{
    (void)state;
    for (enum experiment_action action = 0; action < EXPERIMENT_ACTIONS; action++) {
        const struct step_type *type = step_type_of(action);
        bool signals = type->family == STEP_PROCESS;
        require(type, type->action == action && step_type_find(type->key) == type);
        require(type, type->family && type->role && type->on_failure && type->operand);
        require(type, type->selects && type->candidates && type->memory);
        require(type, type->format && nemesis_player_of(action)->play);
        require(type, (type->read == NULL) == step_ends_by_name(action));
        require(type, (type->clients != 0) == step_is_partition(action));
        require(type, (type->change != 0) == step_sends_request(action));
        require(type, (type->signal.participle != NULL) == signals);
        require(type, (type->signal.result != 0) == signals);
        require(type, (type->signal.data != 0) == signals);
        require(type, (type->signal.accepts & type->selects) == (signals ? type->selects : 0));
        for (size_t i = 0; i < STEP_SHORT_FORMS_MAX && type->short_forms[i].key; i++)
            require(type, type->short_forms[i].read && !step_type_find(type->short_forms[i].key));
    }
}

static void every_lasting_fault_can_be_ended(void **state)
{
    (void)state;
    for (enum experiment_action action = 0; action < EXPERIMENT_ACTIONS; action++) {
        const struct step_type *type = step_type_of(action), *end = type->ended_by;
        require(type, (end != NULL) == (type->role == STEP_BEGINS_FAULT));
        require(type, (end != NULL) == accepts(type, "  for: 1s\n"));
        /* An automatic end has no parameters. */
        if (end)
            require(type, end->family == type->family &&
                              step_ends_fault(&(struct experiment_step){.action = end->action}));
        if (step_ends_fault(&(struct experiment_step){.action = action}))
            require(type, step_ends_by_name(action) || nemesis_player_of(action)->find_fault);
    }
}

static void every_step_round_trips_through_yaml(void **state)
{
    (void)state;
    for (enum experiment_action action = 0; action < EXPERIMENT_ACTIONS; action++) {
        const struct step_type *type = step_type_of(action);
        struct experiment experiment;
        struct text written = {0};
        read_example(type, "", &experiment);
        text_append(&written, "- at: 1s\n  ");
        step_format_action(experiment.steps, &written);
        experiment_free(&experiment);
        read_example(type, text_get(&written), &experiment);
        memcpy(experiment.steps[1].name, experiment.steps[0].name, RULESET_NAME_MAX);
        require(type, step_equal(&experiment.steps[0], &experiment.steps[1]));
        experiment_free(&experiment);
        text_free(&written);
    }
}

static void rest_is_accepted_exactly_where_it_can_be_resolved(void **state)
{
    static const char nodes[][RULESET_NAME_MAX] = {"n1", "n2", "n3"};
    const struct select_view view = {nodes, 3, .running = 7};
    struct experiment_group rest = {&(struct experiment_selector){.kind = EXPERIMENT_NODE_REST}, 1};
    struct experiment_step kill = {.action = EXPERIMENT_KILL, .groups = &rest, .group_count = 1};
    (void)state;
    for (enum experiment_action action = 0; action < EXPERIMENT_ACTIONS; action++) {
        const struct step_type *type = step_type_of(action);
        struct random_stream stream = select_stream(1, 0);
        struct select_memory memory = {0};
        struct selection selection;
        struct experiment experiment;
        read_example(type, "", &experiment);
        require(type,
                select_step(experiment.steps, &view, &memory, &stream, &selection, NULL) == 0);
        bool resolves = select_step(&kill, &view, &memory, &stream, &selection, NULL) == 0;
        require(type, resolves == accepts(type, "- {at: 2s, kill: rest}\n"));
        require(type, resolves == (type->memory == STEP_REMEMBERED));
        require(type, !resolves || selection.groups[0] == 6); /* These are n2 and n3. */
        experiment_free(&experiment);
    }
}

static void every_random_fault_kind_has_a_requirement_and_a_pattern(void **state)
{
    unsigned with_pattern = 0;
    (void)state;
    for (size_t i = 0; i < pattern_count; i++)
        with_pattern |= 1U << patterns[i].kind;
    assert_int_equal(with_pattern, (1U << NEMESIS_KINDS) - 1);
    assert_int_equal(experiment_nemesis_kinds_needing(0), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_step_states_all_of_its_properties),
        cmocka_unit_test(every_lasting_fault_can_be_ended),
        cmocka_unit_test(every_step_round_trips_through_yaml),
        cmocka_unit_test(rest_is_accepted_exactly_where_it_can_be_resolved),
        cmocka_unit_test(every_random_fault_kind_has_a_requirement_and_a_pattern),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
