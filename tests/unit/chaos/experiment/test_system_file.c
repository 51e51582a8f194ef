/* Tests how a system file becomes the ordinary keys of an experiment, and how a replay keeps it. */
#include "tests/lib/test.h"

#include <errno.h>
#include <string.h>

#include "chaos/experiment/document.h"
#include "chaos/experiment/experiment.h"
#include "chaos/experiment/type.h"
#include "chaos/experiment/write.h"

#define FILE_WITH(keys)                                                                            \
    "cluster:\n  network: lab\n  nodes: [app, db]\n  command: x\n  " keys "\nnemesis: random\n"

static const char own_system[] = "name: MyDB\n"
                                 "port: [$PORT, 7000]\n"
                                 "login: [{user: admin, password: $KEY}]\n"
                                 "client:\n"
                                 "  add: put {port.client} {value}\n"
                                 "  final: |\n    list\n    'all'\n"
                                 "  role: role\n"
                                 "workload: {kind: set, clients: 3, rate: 7}\n"
                                 "advice: Use --sync.\n";

static int parse(const char *text, const char *system, struct experiment *experiment,
                 struct error *error)
{
    const struct experiment_overrides overrides = {.system = system};
    return experiment_parse_with(text, strlen(text), "t.yaml", &overrides, NULL, experiment, error);
}

static struct experiment must_parse(const char *text, const char *system)
{
    struct experiment experiment;
    struct error error = {0};
    if (parse(text, system, &experiment, &error) < 0)
        fail_msg("%s: %s in\n%s", error.place, error.message, text);
    return experiment;
}

static void assert_is_own_system(const struct experiment *experiment)
{
    const struct experiment_cluster *cluster = &experiment->cluster;
    assert_int_equal(cluster->system, EXPERIMENT_CLIENT);
    assert_string_equal(cluster->client.requests[EXPERIMENT_REQUEST_FINAL].command,
                        "list\n'all'\n");
    assert_string_equal(cluster->client.patterns[EXPERIMENT_PATTERN_REFUSED], "busy");
    assert_false(cluster->client.answers[EXPERIMENT_REQUEST_ROLE]);
    assert_int_equal(cluster->ports[0].port, 7000);
    assert_int_equal(cluster->non_voters, node_set_of(0));
    assert_int_equal(experiment->workload.rate_per_s, 7);
    assert_string_equal(experiment->system_file.logins[0].parts[LOGIN_PASSWORD], "$KEY");
    assert_string_equal(experiment->system_file.advice, "Use --sync.");
}

static void generated_files_keep_their_meaning_without_the_system_file(void **state)
{
    (void)state;
    const char *text = FILE_WITH("system: {from: ./my.yaml, nodes: [db]}\n"
                                 "  client: {refused: busy, role: ~}");
    struct experiment experiment = must_parse(text, NULL);
    assert_true(system_file_is_awaited(&experiment.system_file));
    assert_string_equal(experiment.system_file.path, "./my.yaml");
    experiment_free(&experiment);

    struct text written[2] = {0}, twice = {0};
    experiment = must_parse(text, own_system);
    assert_is_own_system(&experiment);
    assert_int_equal(experiment_write(text, strlen(text), &experiment, NULL, 0, &written[0], NULL),
                     0);
    assert_int_equal(experiment_write_canonical(text, strlen(text), &experiment, &written[1], NULL),
                     0);
    experiment_free(&experiment);
    for (size_t i = 0; i < 2; i++) {
        experiment = must_parse(text_get(&written[i]), NULL);
        assert_null(experiment.system_file.path);
        assert_is_own_system(&experiment);
        if (i == 1)
            assert_int_equal(experiment_write_canonical(written[i].data, written[i].length,
                                                        &experiment, &twice, NULL),
                             0);
        experiment_free(&experiment);
    }
    assert_string_equal(text_get(&twice), text_get(&written[1]));
    text_free(&twice);
    text_free(&written[0]);
    text_free(&written[1]);
}

static void every_bundled_system_is_valid_and_is_copied_into_a_replay(void **state)
{
    (void)state;
    for (size_t i = 0; i < system_bundle_count; i++) {
        struct text text = {0}, replay = {0};
        text_append(&text, FILE_WITH("system: {from: %s}"), system_bundles[i].name);
        struct experiment experiment = must_parse(text_get(&text), NULL);
        assert_true(experiment_workload_has_clients(&experiment.workload));
        assert_true(experiment.system_file.advice || experiment.system_file.power_advice);
        assert_int_equal(
            experiment_write(text.data, text.length, &experiment, NULL, 0, &replay, NULL), 0);
        assert_null(strstr(text_get(&replay), "{from: "));
        struct experiment again = must_parse(text_get(&replay), NULL);
        assert_string_equal(again.system_file.definition, experiment.system_file.definition);
        assert_int_equal(again.workload.kind, experiment.workload.kind);
        experiment_free(&again);
        experiment_free(&experiment);
        text_free(&replay);
        text_free(&text);
    }
}

static void the_plain_name_of_a_driver_finds_logins_only_in_images(void **state)
{
    (void)state;
    struct experiment experiment = must_parse(FILE_WITH("system: postgres\n  image: db"), NULL);
    assert_int_equal(experiment.cluster.ports[0].port, 5432);
    assert_compare(experiment.system_file.login_count, >, 0);
    experiment_free(&experiment);
    experiment = must_parse(FILE_WITH("system: postgres\n  ports: {client: 1}"), NULL);
    assert_int_equal(experiment.system_file.login_count, 0);
    assert_null(experiment.system_file.definition);
    experiment_free(&experiment);
}

#define SET_CLIENT "{add: 'mine {value}', final: mine}"
#define KEYS_CLIENT "{write: 'mine {key} {value}', read: 'mine {key}'}"

/* Describes the client by its program, or by the request that writes, and by its environment. */
static void describe_client(const struct experiment *experiment, struct text *out)
{
    const struct experiment_client *client = &experiment->cluster.client;
    bool is_set = experiment->workload.kind == EXPERIMENT_SET;
    const struct experiment_request *request =
        &client->requests[is_set ? EXPERIMENT_REQUEST_ADD : EXPERIMENT_REQUEST_WRITE];
    text_append(out, "%s;",
                client->command.count ? client->command.items[0] : request->command ?: "driver");
    for (size_t i = 0; i < client->environment_count; i++)
        text_append(out, " %s", client->environment[i].key);
}

static void the_users_client_wins_over_an_inherited_keys_client(void **state)
{
    (void)state;
    static const struct {
        const char *system, *file, *client, *workload;
        const char *expected; /* a part of the client's description, or of the error */
    } cases[] = {
        {"{from: mysql, client: ~}", NULL, SET_CLIENT, "set", "mine {value};."},
        {"{from: galera, client: ~}", NULL, KEYS_CLIENT, "unique-keys", "mine {key} {value};."},
        {"{from: rabbitmq, client: ~}", NULL, "{command: [mine]}", "unique-keys", "mine;."},
        {"{from: nats, client: ~, advice: ~}", NULL, "{command: [mine]}", "unique-keys", "mine;."},
        {"{from: mysql, client: ~}", NULL, NULL, "set", "has no 'client'"},
        {"{from: nats, client: ~}", NULL, NULL, "unique-keys", "has no 'client'"},
        {"{from: mysql, client: ~, driver: redis}", NULL, NULL, "unique-keys", "driver;."},
        {"{from: nats, driver: redis}", NULL, NULL, "unique-keys", "driver;."},
        {"{from: postgres, keys_client: ~}", NULL, NULL, "unique-keys", "driver;."},
        {"{from: rabbitmq, client: {command: [mine]}}", NULL, NULL, "unique-keys", "mine;"},
        {"{from: mysql, client: " KEYS_CLIENT "}", NULL, NULL, "unique-keys", "mine {key}"},
        {"{from: mysql, client: " SET_CLIENT "}", NULL, NULL, "unique-keys", "has no 'read'"},
        {"./my.yaml", "{from: minio, client: ~}", SET_CLIENT, "set", "mine {value};."},
        {"./my.yaml", "{from: rabbitmq, client: {command: [mine]}}", NULL, "unique-keys", "mine;"},
        {"{from: ./my.yaml, client: ~}", "from: clickhouse", SET_CLIENT, "set", "mine {value};."},
        {"{from: ./my.yaml, client: " SET_CLIENT "}", "{from: mysql, client: ~}", NULL, "set",
         "mine {value};."},
        {"nats", NULL, KEYS_CLIENT, "unique-keys", "mine {key} {value};."},
        {"consul", NULL, SET_CLIENT, "set", "mine {value};."},
        {"zookeeper", NULL, "{command: [mine]}", "unique-keys", "mine; HOST PORT."},
        {"mariadb", NULL, NULL, "unique-keys", "sever-client-mysql; HOST PORT."},
        {"galera", NULL, "{environment: {A: b}}", "unique-keys",
         "sever-client-mysql; HOST PORT A."},
        {"{from: mysql, client: {environment: {A: b}}}", NULL, NULL, "unique-keys",
         "sever-client-mysql; HOST PORT A."},
        {"{from: zookeeper, client: {environment: {A: b}}}", NULL, NULL, "register",
         "sever-client-zookeeper; HOST PORT A."},
        {"{from: mysql, client: ~, keys_client: {}}", NULL, NULL, "unique-keys",
         "sever-client-mysql;"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct text text = {0}, result = {0};
        struct experiment experiment;
        struct error error = {0};
        text_append(&text, FILE_WITH("system: %s\n  %s%s") "workload: {kind: %s, clients: 2}\n",
                    cases[i].system, cases[i].client ? "client: " : "", cases[i].client ?: "",
                    cases[i].workload);
        if (parse(text_get(&text), cases[i].file, &experiment, &error) == 0) {
            describe_client(&experiment, &result);
            experiment_free(&experiment);
        }
        text_append(&result, "%s.", error.message);
        if (!strstr(text_get(&result), cases[i].expected))
            fail_msg("case %zu gives: %s", i, text_get(&result));
        text_free(&result);
        text_free(&text);
    }
}

/* A try chooses its workload by the `keys_client` of the file that --store names. */
static void a_try_finds_only_a_keys_client_that_respects_the_users_client(void **state)
{
    (void)state;
    struct document document = {0};
    const struct system_bundle adds = {"a", .text = "{from: mysql, client: " SET_CLIENT "}"};
    const struct system_bundle writes = {"b", .text = "{from: mysql, client: " KEYS_CLIENT "}"};
    assert_null(document_get(system_file_open(&adds, &document), "keys_client"));
    const struct document_node *client =
        document_get(system_file_open(&writes, &document), "keys_client");
    assert_string_equal(document_get(client, "read")->text, "mine {key}");
    document_free(&document);
}

static void a_mistake_is_reported_in_the_file_that_has_it(void **state)
{
    (void)state;
    static const char *const cases[][4] = {
        {"./my.yaml", "", "./my.yaml:1:1", "must be a map"},
        {"./my.yaml", "a: [", "./my.yaml:", ""},
        {"./my.yaml", "name: x\nprot: 1", "./my.yaml:2:1", "port"},
        {"./my.yaml", "from: ./my.yaml", "./my.yaml:1:7", "only build on a bundled system"},
        {"./my.yaml", "client:\n  add: put", "./my.yaml:2:8", "does not use {value}"},
        {"./my.yaml", "client:\n  command: talk {nme}", "./my.yaml:2:12", "nme"},
        {"./my.yaml", "from: redis\nport: many", "./my.yaml:2:7", "port"},
        {"./my.yaml", "from: redis\nlogin: [{name: x}]", "./my.yaml:2:10", "user"},
        {"./my.yaml", "from: redis\ndetect: {images: x}", "./my.yaml:2:18", "list"},
        {"{from: redis, nodes: [bd]}", NULL, "t.yaml:5:33", "bd"},
        {"{from: oracle}", NULL, "t.yaml:5:18", "./mydb.yaml"},
        {"{name: x}", NULL, "t.yaml:5:11", "no 'client'"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct text text = {0};
        struct experiment experiment;
        struct error error = {0};
        text_append(&text, FILE_WITH("system: %s"), cases[i][0]);
        assert_int_equal(parse(text_get(&text), cases[i][1], &experiment, &error), -EINVAL);
        if (!strstr(error.place, cases[i][2]) || !strstr(error.message, cases[i][3]))
            fail_msg("case %zu gives %s: %s", i, error.place, error.message);
        text_free(&text);
    }
}

static void an_image_is_known_whatever_its_registry_owner_and_tag(void **state)
{
    (void)state;
    assert_true(system_file_is_store("postgres"));
    assert_true(system_file_is_store("registry.example:5000/library/postgres:16@sha256:00"));
    assert_true(system_file_is_store("valkey/valkey@sha256:00"));
    assert_false(system_file_is_store("postgres-exporter:1"));
    assert_false(system_file_is_store("mypostgres"));
    assert_false(system_file_is_store("postgres/backup"));
    assert_false(system_file_is_store("app:redis"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(generated_files_keep_their_meaning_without_the_system_file),
        cmocka_unit_test(every_bundled_system_is_valid_and_is_copied_into_a_replay),
        cmocka_unit_test(the_plain_name_of_a_driver_finds_logins_only_in_images),
        cmocka_unit_test(the_users_client_wins_over_an_inherited_keys_client),
        cmocka_unit_test(a_try_finds_only_a_keys_client_that_respects_the_users_client),
        cmocka_unit_test(a_mistake_is_reported_in_the_file_that_has_it),
        cmocka_unit_test(an_image_is_known_whatever_its_registry_owner_and_tag),
    };
    return cmocka_run_group_tests_name("system file", tests, NULL, NULL);
}
