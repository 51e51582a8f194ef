#include "tests/lib/test.h"

#include <stdlib.h>
#include <string.h>

#include "chaos/draft/map.h"
#include "chaos/experiment/placeholders.h"

enum { NODES_MAX = 8 };

struct sample {
    const char *name, *command;
    bool lacks_port;
    const char *image;
    node_set calls;
};

static struct cluster_facts facts;
static struct error error;

/* The samples end with a zeroed one. Only `python3` and `node` count as interpreters. */
static int draw(const struct sample *samples, struct map_input input)
{
    static const struct recognition nothing;
    struct map_node nodes[NODES_MAX];
    char **commands[NODES_MAX];
    size_t count = 0;
    for (; samples[count].name; count++) {
        const struct sample *sample = &samples[count];
        char **words = commands[count] = map_split_command(sample->command);
        bool has_script = words && (!strcmp(*words, "python3") || !strcmp(*words, "node"));
        nodes[count] = (struct map_node){.name = sample->name,
                                         .image = sample->image,
                                         .words = words,
                                         .program = has_script,
                                         .has_port = !sample->lacks_port,
                                         .calls = sample->calls};
    }
    facts = (struct cluster_facts){.node_count = count};
    input.nodes = nodes;
    input.node_count = count;
    input.recognition = input.recognition ?: &nothing;
    int code = map_draw(&input, facts.nodes, &error);
    while (count > 0)
        placeholders_free_words(commands[--count]);
    return code;
}

static void check_with(const struct sample *samples, struct map_input input, const char *expected)
{
    struct text groups = {0};
    assert_int_equal(draw(samples, input), 0);
    for (size_t i = 0; i < facts.node_count; i++)
        text_append(&groups, "%s%s", i ? " " : "", facts.nodes[i].group);
    assert_string_equal(text_get(&groups), expected);
    text_free(&groups);
}

#define SAMPLES(...) ((const struct sample[]){__VA_ARGS__, {0}})
#define NODE(its_name, ...) {.name = its_name, .command = __VA_ARGS__}
#define CHECK(expected, ...) check_with(SAMPLES(__VA_ARGS__), (struct map_input){0}, expected)

static void ports_paths_and_roles_do_not_tell_replicas_apart(void **state)
{
    (void)state;
    CHECK("kv kv kv", NODE("n1", "kv --id 1 --name alpha data/a"),
          NODE("n2", "kv --id 2 --name beta --join localhost:7001 data/b"),
          NODE("n3", "kv --id 3 --name gamma --join localhost:7001 data/c"));
    CHECK("server server", NODE("n1", "python3 node1/server.py 7001 primary"),
          NODE("n2", "python3 node2/server.py 7002 replica localhost:7001"));
    CHECK("log log", NODE("n1", "log --role leader a.conf"),
          NODE("n2", "log --role=follower other.conf"));
    CHECK("kv kv kv", NODE("alpha", "kv 7001"), NODE("beta", "kv 7002"), NODE("gamma", "kv 7003"));
}

static void another_program_is_another_group(void **state)
{
    (void)state;
    CHECK("volume volume master", NODE("n1", "python3 volume.py 7001"),
          NODE("n2", "python3 volume.py 7002"), NODE("master", "python3 master.py"));
    CHECK("app app-2", NODE("n1", "python3 orders/app.py"), NODE("n2", "python3 users/app.py"));
    CHECK("master replica", NODE("n1", "python3 master.py"), NODE("n2", "python3 replica.py"));
    CHECK("app-2 app-2 app", NODE("n1", "python3 orders/app.py"),
          NODE("n2", "python3 orders/app.py"), NODE("app", "python3 users/app.py"));
}

static void another_purpose_is_another_group(void **state)
{
    (void)state;
    CHECK("web web worker", NODE("n1", "node app.js web"), NODE("n2", "node app.js web 2"),
          NODE("n3", "node app.js worker"));
    CHECK("master volume volume", NODE("n1", "weed -v=1 master -port 9333"),
          NODE("n2", "weed -v=1 volume -port 8081"), NODE("n3", "weed -v=1 volume -port 8082"));
    CHECK("api indexer", NODE("n1", "shop --mode api"), NODE("n2", "shop --mode=indexer"));
    CHECK("orders users", NODE("n1", "uvicorn orders:app"), NODE("n2", "uvicorn users:app"));
    CHECK("jobs clock", NODE("jobs", "cd app && A=1 celery -A shop worker", .lacks_port = true),
          NODE("clock", "celery -A shop beat", .lacks_port = true));
}

static void words_are_names_if_the_nodes_know_each_other(void **state)
{
    (void)state;
    CHECK("kv kv kv", NODE("n1", "kv alpha"), NODE("n2", "kv beta", .calls = 1),
          NODE("n3", "kv gamma", .calls = 3));
    CHECK("kv kv kv", NODE("n1", "kv alpha beta,gamma"), NODE("n2", "kv beta alpha,gamma"),
          NODE("n3", "kv gamma alpha,beta"));
    CHECK("api auth billing", NODE("n1", "shop api", .calls = 6), NODE("n2", "shop auth"),
          NODE("n3", "shop billing"));
}

static void names_and_images_count(void **state)
{
    (void)state;
    CHECK("web web admin", NODE("web1", "app 5001"), NODE("web2", "app 5002"),
          NODE("admin", "app 5003"));
    CHECK("web mailer", NODE("web", "app"), NODE("mailer", "app", .lacks_port = true));
    CHECK("db db proxy", NODE("db-primary", "", .image = "acme/db:16"),
          NODE("db-replica", "", .image = "acme/db:15-alpine", .lacks_port = true),
          NODE("proxy", "", .image = "nginx"));
}

static void a_store_and_its_witnesses_are_two_groups(void **state)
{
    (void)state;
    const struct recognition found = {
        .stores = {{"redis", .nodes = 3, .witnesses = 4}, {"redis", .nodes = 8}}, .store_count = 2};
    check_with(SAMPLES(NODE("n1", "redis-server"), NODE("n2", "valkey-server"),
                       NODE("n3", "redis-server s.conf --sentinel"), NODE("n4", "redis-server")),
               (struct map_input){.recognition = &found}, "redis redis sentinel redis-2");
}

static void the_user_has_the_last_word(void **state)
{
    (void)state;
    const struct sample *nodes = SAMPLES(NODE("n1", "kv"), NODE("n2", "kv"), NODE("n3", "other"));
    const char *const stated[] = {"kv=n1,n3"}, *const twice[] = {"a=n1", "b=n1"};
    check_with(nodes, (struct map_input){.stated = stated, .stated_count = 1}, "kv kv-2 kv");
    assert_compare(draw(nodes, (struct map_input){.stated = twice, .stated_count = 2}), <, 0);
    const char *const mistakes[] = {"n1,n2", "=n1", "a=", "a=n1,", "a b=n1", "a=n4"};
    for (size_t i = 0; i < sizeof(mistakes) / sizeof(mistakes[0]); i++)
        assert_compare(draw(nodes, (struct map_input){.stated = &mistakes[i], .stated_count = 1}),
                       <, 0);
    assert_non_null(strstr(error.message, "choose among n1, n2, n3"));
}

static void the_calls_of_a_run_skip_the_jobs(void **state)
{
    (void)state;
    const node_set calls[] = {node_set_of(1) | node_set_of(3), node_set_of(2), 0, node_set_of(0)};
    facts = (struct cluster_facts){.node_count = 3, .jobs = node_set_of(1)};
    map_add_calls(&facts, calls);
    assert_int_equal(facts.nodes[0].calls, 4);
    assert_int_equal(facts.nodes[1].calls, 0);
    assert_int_equal(facts.nodes[2].calls, 1);
    assert_int_equal(map_to_experiment(&facts, 6), 12);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(ports_paths_and_roles_do_not_tell_replicas_apart),
        cmocka_unit_test(another_program_is_another_group),
        cmocka_unit_test(another_purpose_is_another_group),
        cmocka_unit_test(words_are_names_if_the_nodes_know_each_other),
        cmocka_unit_test(names_and_images_count),
        cmocka_unit_test(a_store_and_its_witnesses_are_two_groups),
        cmocka_unit_test(the_user_has_the_last_word),
        cmocka_unit_test(the_calls_of_a_run_skip_the_jobs),
    };
    return cmocka_run_group_tests_name("draft/map", tests, NULL, NULL);
}
