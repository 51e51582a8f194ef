/* Tests which nodes the steps of a timeline select. */
#include "tests/lib/test.h"

#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/experiment.h"
#include "chaos/experiment/step/step.h"
#include "chaos/nemesis/select.h"

/* The cluster has five nodes unless `nodes` says otherwise, and n3 is the leader. */
struct trial {
    const char *nodes;
    uint64_t seed, down, paused;
    struct experiment experiment;
    struct selection selection;    /* the last step's selection */
    struct text description, yaml; /* its description or the error, and the step with names */
};

static void end(struct trial *trial)
{
    experiment_free(&trial->experiment);
    text_free(&trial->description);
    text_free(&trial->yaml);
}

static const struct experiment_step *last_step(const struct trial *trial)
{
    return &trial->experiment.steps[trial->experiment.step_count - 1];
}

/* Resolves the steps, which are separated by ";", and returns the description of the last. */
static const char *play(struct trial *trial, const char *steps)
{
    struct text file = {0};
    struct error error = {0};
    struct select_memory memory = {0};
    end(trial);
    text_append(&file,
                "name: t\nduration: 9s\nworkload: {kind: register, clients: 5}\n"
                "cluster: {nodes: %s, command: x, ports: {client: 1}, leader: \"role:leader\"}\n"
                "expect: [linearizable]\ntimeline:\n- %s",
                trial->nodes ? trial->nodes : "5", *steps == '{' ? "" : "{at: 1s, ");
    for (const char *at = steps; *at; at++)
        text_append(&file, *at == ';' ? "}\n- {at: 1s, " : "%c", *at);
    text_append(&file, *steps == '{' ? "\n" : "}\n");
    if (experiment_parse(file.data, file.length, "f", &trial->experiment, &error) < 0)
        fail_msg("%s: %s", steps, error.message);
    text_free(&file);
    const struct experiment_cluster *cluster = &trial->experiment.cluster;
    struct select_view view = {
        .nodes = (const char (*)[RULESET_NAME_MAX])cluster->nodes,
        .count = cluster->node_count,
        .running = (node_set_of(cluster->node_count) - 1) & ~trial->down & ~trial->paused,
        .paused = trial->paused,
        .leader = 2,
        .non_voters = cluster->non_voters,
    };
    for (size_t i = 0; i < trial->experiment.step_count; i++) {
        struct random_stream stream = select_stream(trial->seed, i);
        if (select_step(&trial->experiment.steps[i], &view, &memory, &stream, &trial->selection,
                        &error) < 0) {
            text_append(&trial->description, "%s", error.message);
            return text_get(&trial->description);
        }
    }
    selection_describe(last_step(trial), &trial->selection, view.nodes, &trial->description);
    struct experiment_step *named =
        selection_name_step(last_step(trial), &trial->selection, view.nodes);
    step_format(named, &trial->yaml);
    experiment_free_step(named);
    free(named);
    return text_get(&trial->description);
}

static void selectors_choose_the_documented_nodes(void **state)
{
    (void)state;
    static const struct {
        const char *steps, *description;
        uint64_t down, paused;
    } cases[] = {
        {"kill: [n4, leader]", "n3,n4", 0, 0},
        {"kill: followers", "n2,n4,n5", 1, 2},
        {"pause: all", "n3,n4,n5", 1, 2},
        {"resume: all", "n2", 1, 2},
        {"restart: all", "n1", 1, 2},
        {"restart: {node: all, command: x}", "n1,n2,n3,n4,n5", 1, 2},
        {"restart: leader", "n3", 0, 0},
        {"kill: follower", "n5", 3, 8},
        {"isolate: leader; pause: rest", "n1,n2,n4,n5", 0, 0},
        {"split: n1,n2 / rest; run: {node: n1, command: x}; kill: rest", "n3,n4,n5", 0, 0},
        {"split: leader / followers", "n3 / n1,n2,n4,n5", 1, 0},
        {"split: n1 / n2,n5", "n1 / n2,n5", 0, 0},
        {"split: leader,n3 / rest", "n3 / n1,n2,n4,n5", 0, 0},
        {"cut: \"leader->*\"", "n3->n1,n2,n4,n5", 0, 0},
        {"split: \"bridge leader,n5,n4,n2\"", "n5 n4 | n2 n1, bridged by n3", 0, 0},
        {"loss: {link: \"leader<->rest\", by: 1%}", "n3<->rest", 0, 0},
        {"resume: all", "'all' selects no nodes that are paused", 1, 0},
        {"restart: all", "'all' selects no nodes that are down", 0, 1},
        {"resume: leader", "no earlier step determines which node this refers to", 0, 4},
        {"isolate: all; kill: rest", "'rest' selects no nodes that are running or paused", 0, 0},
        {"kill: follower", "no running follower is left for this step", 27, 0},
        {"pause: majority", "'majority' needs 3 nodes that are running, but too few are left", 7,
         0},
        {"kill: n1,n2,n4,minority", "a minority has at most 2 of the 5 nodes, but its group has 3",
         0, 0},
        {"split: leader / n3", "n3 would be in two groups", 0, 0},
        {"split: \"ring leader,n3\"", "n3 would be in two places", 0, 0},
        {"loss: {link: leader->n3, by: 1%}", "both ends of the link are n3", 0, 0},
    };
    struct trial trial = {0};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        trial.down = cases[i].down;
        trial.paused = cases[i].paused;
        assert_string_equal(play(&trial, cases[i].steps), cases[i].description);
    }
    trial.nodes = "[a, followers, c]";
    assert_string_equal(play(&trial, "kill: followers"), "followers");
    end(&trial);
}

static void random_selections_have_the_right_size_and_vary_with_the_seed(void **state)
{
    (void)state;
    struct trial trial = {0};
    const node_set *groups = trial.selection.groups;
    node_set followers = 0, companions = 0;
    for (trial.seed = 0; trial.seed < 40; trial.seed++) {
        play(&trial, "kill: follower");
        followers |= groups[0];
        play(&trial, "split: leader,minority / majority");
        assert_int_equal(__builtin_popcountll((uint64_t)groups[0]), 2);
        assert_int_equal(groups[0] ^ groups[1], 31);
        assert_true(node_set_has(groups[0], 2));
        companions |= groups[0];
        play(&trial, "split: +2 / n1,leader / follower");
        assert_int_equal(groups[0] ^ groups[1] ^ groups[2], 31);
        play(&trial, "loss: {link: follower->n1, by: 1%}");
        assert_int_equal(groups[0] & 5, 0);
        play(&trial, "kill: minority");
        node_set killed = groups[0];
        play(&trial, "kill: minority; split: minority / rest; restart: minority");
        assert_int_equal(groups[0], killed);
    }
    assert_int_equal(followers, 27);
    assert_int_equal(companions, 31);
    end(&trial);
}

static void assert_links(const char *link, const char *expected)
{
    struct trial trial = {.nodes = "3"};
    struct text text = {0};
    size_t count;
    text_append(&text, "loss: {link: \"%s\", by: 1%%}", link);
    play(&trial, text_get(&text));
    text_clear(&text);
    struct ruleset_link *links =
        selection_links(last_step(&trial), &trial.selection,
                        (const char (*)[RULESET_NAME_MAX])trial.experiment.cluster.nodes, &count);
    for (size_t i = 0; i < count; i++)
        text_append(&text, "%s%s-%s", i ? " " : "", links[i].from, links[i].to);
    assert_string_equal(text_get(&text), expected);
    free(links);
    text_free(&text);
    end(&trial);
}

static void a_fault_selects_no_link_twice(void **state)
{
    (void)state;
    assert_links("rest->leader", "n1-n3 n2-n3");
    assert_links("leader<->n1,n2,n3", "n3-n1 n3-n2");
    assert_links("all<->all", "n1-n2 n1-n3 n2-n3");
    assert_links("followers->followers", "n1-n2 n2-n1");
    assert_links("leader<->*", "n3-*");
    assert_links("*->*", "*-*");
}

/* Returns how many links the last step cuts, and marks them in cut[from][to]. */
static size_t find_cuts(const struct trial *trial, bool cut[5][5])
{
    struct select_view view = {
        .nodes = (const char (*)[RULESET_NAME_MAX])trial->experiment.cluster.nodes, .count = 5};
    struct ruleset_partition partition = {0};
    selection_add_cuts(last_step(trial), &trial->selection, &view, &partition);
    size_t count = partition.link_count;
    for (size_t i = 0; i < count; i++) {
        struct ruleset_link link = ruleset_partition_link(&partition, i);
        cut[link.from[1] - '1'][link.to[1] - '1'] = true;
    }
    ruleset_partition_free(&partition);
    return count;
}

static void a_step_with_names_cuts_the_same_links_with_any_seed(void **state)
{
    (void)state;
    static const struct {
        const char *step;
        size_t links;
    } cases[] = {
        {"split: halves", 12},         {"split: one-way halves", 6},
        {"split: bridge follower", 8}, {"cut: one-way bridge", 4},
        {"split: ring", 10},           {"split: one-way ring", 5},
        {"isolate: minority", 14},     {"cut: minority->follower", 2},
        {"split: +1 / +1 / rest", 14},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct trial first = {.seed = i}, again = {.seed = i + 100};
        bool cut[5][5] = {0}, cut_again[5][5] = {0};
        play(&first, cases[i].step);
        play(&again, text_get(&first.yaml));
        assert_int_equal(find_cuts(&first, cut), cases[i].links);
        assert_int_equal(find_cuts(&again, cut_again), cases[i].links);
        assert_memory_equal(cut, cut_again, sizeof(cut));
        end(&first);
        end(&again);
    }
}

static void a_command_is_written_with_the_name_of_the_leader(void **state)
{
    (void)state;
    struct trial trial = {0};
    play(&trial, "run: {node: leader, command: \"x {address.leader}\"}");
    assert_string_equal(
        text_get(&trial.yaml),
        "{at: 1s, run: {node: \"n3\", command: [\"x\", \"{address.n3}\"], within: 30s}}");
    end(&trial);
}

static void only_some_steps_wait_for_a_leader(void **state)
{
    (void)state;
    static const struct {
        const char *step;
        bool at_first, once_used;
    } cases[] = {
        {"kill: leader", true, true},        {"cut: n1->followers", true, true},
        {"run: \"x {leader}\"", true, true}, {"restart: leader", true, false},
        {"resume: leader", false, false},    {"pause: majority", false, false},
        {"heal: all", false, false},
    };
    struct select_memory none = {0}, used = {.meant[EXPERIMENT_NODE_LEADER] = 1};
    struct trial trial = {0};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        play(&trial, cases[i].step);
        assert_int_equal(select_needs_leader(last_step(&trial), &none), cases[i].at_first);
        assert_int_equal(select_needs_leader(last_step(&trial), &used), cases[i].once_used);
    }
    end(&trial);
}

static void an_observer_is_never_drawn_for_a_vote(void **state)
{
    (void)state;
    struct trial trial = {.nodes = "5, non_voting: [n1, n2, n5]"};
    for (; trial.seed < 8; trial.seed++) {
        play(&trial, "split: \"leader,+1 / rest\"");
        assert_int_equal(trial.selection.groups[0], 4 | 8);
        play(&trial, "isolate: follower");
        assert_int_equal(trial.selection.groups[0], 8);
        play(&trial, "kill: majority");
        assert_int_equal(trial.selection.groups[0], 4 | 8);
    }
    end(&trial);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_observer_is_never_drawn_for_a_vote),
        cmocka_unit_test(selectors_choose_the_documented_nodes),
        cmocka_unit_test(random_selections_have_the_right_size_and_vary_with_the_seed),
        cmocka_unit_test(a_fault_selects_no_link_twice),
        cmocka_unit_test(a_step_with_names_cuts_the_same_links_with_any_seed),
        cmocka_unit_test(a_command_is_written_with_the_name_of_the_leader),
        cmocka_unit_test(only_some_steps_wait_for_a_leader),
    };
    return cmocka_run_group_tests_name("select", tests, NULL, NULL);
}
