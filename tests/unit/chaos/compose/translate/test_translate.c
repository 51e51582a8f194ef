/* The models have the form that Compose prints, but with single quotes. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "chaos/compose/translate/translate.h"
#include "chaos/experiment/experiment.h"
#include "chaos/experiment/health.h"
#include "chaos/experiment/image.h"
#include "chaos/experiment/probes.h"
#include "chaos/experiment/write.h"

#define SERVICE(keys) "'services': {'a': {'image': 'i', " keys "}}"
#define NODE "cluster/overrides/a/"

static char *stack;
static struct text warnings, file;
static struct error error;
static struct experiment_words without;
static struct experiment experiment;

static json_t *load(const char *before, const char *quoted, const char *after)
{
    struct text text = {0};
    text_append(&text, "%s%s%s", before, quoted, after);
    for (char *at = text.data; (at = strchr(at, '\''));)
        *at = '"';
    json_t *value = json_loads(text.data, JSON_DECODE_ANY, NULL);
    assert_non_null(value);
    text_free(&text);
    return value;
}

static int try_translation(const char *model)
{
    char token[] = "TOKEN=from-the-shell", unused[] = "OTHER=not-in-use";
    struct compose_input input = {load("{", model, "}"),
                                  "the file says in-the-file",
                                  (char *[]){token, unused, NULL},
                                  "/p/tests",
                                  "/p",
                                  &without};
    free(stack);
    stack = NULL;
    text_clear(&warnings);
    int code = compose_translate(&input, &stack, &warnings, &error);
    json_decref(input.model);
    return code;
}

static int parse_file(const char *top_keys, const char *own_keys)
{
    experiment_free(&experiment);
    text_clear(&file);
    text_append(&file,
                "%snemesis: random\nvars: {v: x}\nname: '{var.v}'\ncluster: {compose: c.yaml, %s}",
                top_keys, own_keys);
    return experiment_parse_with(file.data, file.length, "e.yaml",
                                 &(struct experiment_overrides){.stack = stack}, NULL, &experiment,
                                 &error);
}

static int parse(const char *own_keys)
{
    return parse_file("", own_keys);
}

/* Every translation must also be a valid cluster. */
static void translate(const char *model)
{
    if (try_translation(model) < 0 || parse("") < 0)
        fail_msg("%s: %s", error.place, error.message);
}

/* A missing value is written as null. */
static void expect(const char *path, const char *value)
{
    json_t *all = json_loads(stack, 0, NULL), *found = all, *wanted = load("", value, "");
    for (const char *at = path; *at; at += strspn(at, "/")) {
        found = json_object_getn(found, at, strcspn(at, "/")) ?: json_null();
        at += strcspn(at, "/");
    }
    if (!json_equal(found, wanted))
        fail_msg("%s is %s", path, json_dumps(found, JSON_ENCODE_ANY));
    json_decref(wanted);
    json_decref(all);
}

static void a_service_becomes_a_node_with_an_image(void **state)
{
    (void)state;
    translate(SERVICE("'command': ['run', ''], 'entrypoint': [], 'user': '1:2', 'group_add': "
                      "['5'], 'working_dir': '/w', 'stop_signal': 'SIGINT', 'read_only': true, "
                      "'init': true, "
                      "'pull_policy': 'never', 'environment': {'EMPTY': '', 'UNSET': null}"));
    expect(NODE "image",
           "{'name': 'i', 'entrypoint': [], 'user': '1:2', 'groups': ['5'], 'directory': '/w', "
           "'stop_signal': 'SIGINT', 'read_only': true, 'init': true, 'unset': ['UNSET'], 'pull': "
           "'never'}");
    expect(NODE "command", "['run', '']");
    expect(NODE "environment", "{'EMPTY': ''}");
    translate(SERVICE("'command': null, 'entrypoint': null, 'privileged': false, 'x-own': 1"));
    expect(NODE, "{'image': {'name': 'i'}, 'ports': {}}");
    assert_int_equal(warnings.length, 0);
}

static void values_stay_text(void **state)
{
    (void)state;
    char *text;
    translate(SERVICE("'command': ['{name} {{x}} $${y} $$$$ {var.v} }{']"));
    assert_int_equal(
        experiment_expand(experiment.cluster.launches[0].command.items[0], NULL, 0, &text, &error),
        0);
    assert_string_equal(text, "{name} {{x}} ${y} $$ {var.v} }{");
    free(text);
}

static void replicas_share_a_name_and_a_range_of_ports(void **state)
{
    (void)state;
    translate("'services': {'a': {'image': 'i', 'depends_on': {'w': {'condition': "
              "'service_healthy'}, 'inactive': {'condition': 'service_started', 'required': "
              "false}}}, 'leader': {'image': 'i'}, 'off': {'image': 'i', 'scale': 0}, 'w': "
              "{'image': 'i', 'deploy': {'replicas': 3}, 'expose': ['7', '8/udp'], 'ports': "
              "[{'target': 80, 'published': '8000-8001', 'host_ip': '0.0.0.0'}]}}");
    expect("cluster/nodes", "['a', 'leader-1', 'w-1', 'w-2', 'w-3']");
    expect(NODE "after", "{'w-1': 'healthy', 'w-2': 'healthy', 'w-3': 'healthy'}");
    expect("cluster/overrides/w-2/aliases", "['w']");
    expect("cluster/overrides/w-2/ports", "{'7': 7, '80': 80}");
    expect("published",
           "[{'node': 'w-1', 'port': 80, 'listen': '127.0.0.1:8000'}, {'node': 'w-2', 'port': 80, "
           "'listen': '127.0.0.1:8001'}, {'node': 'w-3', 'port': 80, 'listen': '127.0.0.1:0'}]");
    translate("'services': {'client': {'image': 'i', 'scale': 2}, 'client-1': {'image': 'i'}}");
    expect("cluster/nodes", "['client_1', 'client_2', 'client-1-1']");
}

static void a_node_has_the_names_of_its_container(void **state)
{
    (void)state;
    translate(
        "'name': 'p', 'networks': {'n': {'name': 'p_n', 'ipam': {'config': [{'subnet': "
        "'10.9.0.0/24'}]}}}, 'services': {'a': {'image': 'i', 'container_name': 'c', 'hostname': "
        "'h', 'networks': {'n': {'aliases': ['x'], 'ipv4_address': '10.9.0.5'}}}, 'b': {'image': "
        "'i', 'links': ['a:l'], 'extra_hosts': ['e=10.9.0.5'], 'command': ['p-a-1', 'c.p_n']}}");
    expect(NODE "aliases", "['c', 'h', 'p-a-1', 'x', 'c.p_n', 'l', 'e']");
    expect("cluster/overrides/b/image/hosts", "{'e': '10.9.0.5'}");
    expect(NODE "address", "'10.9.0.5'");
    expect("cluster/subnet", "'10.9.0.0/24,none'");
}

static void paths_do_not_depend_on_the_checkout(void **state)
{
    (void)state;
    translate(
        "'volumes': {'v': {'name': 'p_v'}, 'same': {'name': 'p_v'}}, 'secrets': {'s': "
        "{'environment': 'TOKEN'}}, 'configs': {'c': {'file': '/p/tests/c'}}, " SERVICE(
            "'volumes': [{'type': 'volume', 'source': 'same', 'target': '/v'}, {'type': 'volume', "
            "'target': '/n'}, {'type': 'bind', 'source': '/p/tests2', 'target': '/b', 'read_only': "
            "true}, {'type': 'bind', 'source': '/p2', 'target': '/o'}], 'tmpfs': ['/t:size=1m'], "
            "'secrets': [{'source': 's'}], 'configs': [{'source': 'c'}]"));
    expect(NODE "image/volumes",
           "[{'path': '/v', 'name': 'v'}, {'path': '/n'}, {'path': '/b', 'copy': '../tests2', "
           "'read_only': true}, {'path': '/o', 'copy': '/p2'}, {'path': '/t', 'tmpfs': true}, "
           "{'path': '/run/secrets/s', 'content': 'from-the-shell', 'read_only': true}, {'path': "
           "'/c', 'copy': './c', 'read_only': true}]");
    translate("'services': {'a': {'image': 'i'}, 'b': {'image': 'i', 'build': {'context': '/p', "
              "'args': {'A': '{x}'}}}}");
    expect(NODE "image/build", "{'context': '..', 'args': {'A': '{x}'}}");
}

static void health_checks_and_restart_policies_apply(void **state)
{
    (void)state;
    translate(SERVICE("'restart': 'unless-stopped', 'healthcheck': {'test': ['CMD-SHELL', 'a | "
                      "b'], 'timeout': '1.5s', 'start_period': '1m30s'}"));
    expect(NODE "health", "{'command': ['/bin/sh', '-c', 'a | b'], 'timeout': '1.5s'}");
    expect(NODE "restart", "{'when': 'always'}");
    assert_int_equal(experiment.cluster.ready_within_ns, 180000000000);
    translate(SERVICE("'healthcheck': {'interval': '10s', 'retries': 20}"));
    assert_int_equal(experiment.cluster.ready_within_ns, 200000000000);
    translate(SERVICE(
        "'healthcheck': {'test': ['NONE']}, 'restart': 'always', 'deploy': "
        "{'restart_policy': {'condition': 'on-failure', 'delay': '2s', 'max_attempts': 2}}"));
    expect(NODE "health", "[]");
    expect(NODE "restart", "{'when': 'on-failure', 'attempts': 2}");
    translate(SERVICE("'restart': 'on-failure:3'"));
    expect(NODE "restart", "{'when': 'on-failure', 'attempts': 3}");
    translate(SERVICE("'deploy': {'restart_policy': {'max_attempts': 2}}"));
    expect(NODE "restart", "null");
}

static void the_check_of_an_image_replaces_only_defaults(void **state)
{
    (void)state;
    const struct health_timing timing = {
        .has_command = true, .start_period_ns = 200000000000, .timeout_ns = 2000000000};
    translate(SERVICE("'user': '1'"));
    experiment_inherit_health(&experiment, &timing);
    assert_int_equal(experiment.cluster.ready_within_ns, 290000000000);
    assert_int_equal(experiment.audit.within_ns, 300000000000);
    assert_int_equal(experiment.probes[0].workload.timeout_ns, 2000000000);
    assert_int_equal(parse("ready: {within: 5s}, health: {timeout: 1s}"), 0);
    experiment_inherit_health(&experiment, &timing);
    assert_int_equal(experiment.cluster.ready_within_ns, 5000000000);
    assert_int_equal(experiment.probes[0].workload.timeout_ns, 1000000000);
}

static void a_service_is_optional_unless_another_requires_it(void **state)
{
    (void)state;
    translate(
        "'services': {'a': {'image': 'i', 'healthcheck': {'interval': '2s', 'start_period': "
        "'1s'}}, 'b': {'image': 'i'}, 'c': {'image': 'i', 'depends_on': {'a': {'condition': "
        "'service_healthy', 'required': false}, 'b': {'condition': 'service_healthy', 'required': "
        "false}}}, 'd': {'image': 'i', 'depends_on': {'b': {'condition': 'service_healthy'}}}}");
    expect(NODE "optional", "'7s'");
    expect("cluster/overrides/b/optional", "null");
}

#define GUESSED                                                                                    \
    "'services': {'db-init': {'image': 'i'}, 'minit': {'image': 'i'}, 'seed': {'image': 'i', "     \
    "'expose': ['7000']}, 'setup': {'image': 'i', 'restart': 'always'}, 'db-seed': {'image': "     \
    "'i', "                                                                                        \
    "'healthcheck': {'test': ['CMD', 'x']}}, 'worker': {'image': 'i', 'restart': 'no', "           \
    "'depends_on': {'minit': {'condition': 'service_started'}}}}"

static void a_name_does_not_make_a_job(void **state)
{
    (void)state;
    translate(GUESSED);
    expect("guessed", "{'db-init': true, 'worker': false}");
    assert_int_equal(experiment.cluster.job_count, 0);
    assert_int_equal(parse("jobs: [worker]"), 0);
    assert_int_equal(experiment.cluster.job_count, 1);
}

static void a_system_still_passes_over_the_guessed_jobs(void **state)
{
    (void)state;
    translate(GUESSED);
    assert_int_equal(
        parse("system: redis, ports: {client: 6379}, without_clients: {setup: non-voting}"), 0);
    assert_int_equal(experiment.cluster.unqueried,
                     experiment_find_nodes(&experiment.cluster, "db-init") |
                         experiment_find_nodes(&experiment.cluster, "worker") |
                         experiment_find_nodes(&experiment.cluster, "setup"));
}

static void services_get_terminals_and_restart_in_order(void **state)
{
    (void)state;
    translate("'services': {'a': {'image': 'i', 'tty': true, 'stdin_open': true, 'depends_on': "
              "{'b': {'condition': 'service_started'}}}, 'b': {'image': 'i'}, 'c': {'image': 'i', "
              "'restart': 'always', 'depends_on': {'b': {'condition': 'service_started'}}}}");
    assert_int_equal(warnings.length, 0);
    assert_true(experiment.cluster.launches[0].image->has_terminal);
    assert_true(experiment.cluster.launches[0].image->has_open_input);
    assert_int_equal(stack_find_restart_dependencies(&experiment, 0), node_set_of(1));
    assert_int_equal(stack_find_restart_dependencies(&experiment, 2), 0);
}

static void ports_are_probed_only_for_two_expectations(void **state)
{
    (void)state;
    static const struct {
        const char *keys;
        bool is_probed, feeds_recovery;
    } cases[] = {
        {"", true, true},
        {"expect: [serves again, recovers within 5s]\n", true, false},
        {"expect: [recovers within 5s]\n", false, false},
    };
    translate(SERVICE("'healthcheck': {'test': ['CMD', 'x']}"));
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct text replay = {0};
        struct experiment again;
        assert_int_equal(parse_file(cases[i].keys, ""), 0);
        assert_int_equal(
            experiment_write(file.data, file.length, &experiment, NULL, 0, &replay, &error), 0);
        assert_int_equal(
            experiment_parse_derived(replay.data, replay.length, "", &experiment, &again), 0);
        assert_int_equal(experiment_wants_ports_probe(&experiment), cases[i].is_probed);
        assert_int_equal(experiment_wants_ports_probe(&again), cases[i].is_probed);
        assert_int_equal(again.stack.has_default_recovery, cases[i].feeds_recovery);
        experiment_free(&again);
        text_free(&replay);
    }
}

static void external_and_tmpfs_volumes_start_empty(void **state)
{
    (void)state;
    translate("'volumes': {'e': {'name': 'e', 'external': true}, 'own': {'name': 'o', "
              "'driver_opts': {'type': 'tmpfs', 'device': 'tmpfs'}}, 'both': {'name': 'b', "
              "'driver_opts': {'type': 'tmpfs', 'device': 'tmpfs'}}}, 'services': {'a': {'image': "
              "'i', 'volumes': [{'type': 'volume', 'source': 'e', 'target': '/e'}, {'type': "
              "'volume', 'source': 'own', 'target': '/o'}, {'type': 'volume', 'source': 'both', "
              "'target': '/b'}]}, 'b': {'image': 'i', 'volumes': [{'type': 'volume', 'source': "
              "'both', 'target': '/b'}]}}");
    expect(NODE "image/volumes", "[{'path': '/e', 'name': 'e'}, {'path': '/o', 'tmpfs': true}, "
                                 "{'path': '/b', 'name': 'both'}]");
    assert_string_equal(text_get(&warnings), "these external volumes start empty in each run: e\n");
}

#define REFUSED                                                                                    \
    "'volumes': {'v': {'driver': 'nfs'}}, 'services': {'a': {'image': 'i'}, 'logs': {'image': "    \
    "'i', 'pid': 'host', 'restart': 'often'}, 'backup': {'image': 'i', 'volumes': [{'type': "      \
    "'volume', 'source': 'v', 'target': '/v'}]}}"

static void all_refusals_appear_at_once(void **state)
{
    (void)state;
    assert_int_equal(try_translation(REFUSED), -EINVAL);
    assert_string_equal(error.message, "3 settings are refused: volumes.v.driver, "
                                       "services.logs.pid, services.logs.restart");
    assert_non_null(strstr(warnings.data, "services.logs.restart: unknown policy 'often': write"));
    assert_non_null(strstr(warnings.data, "'without: [backup]'"));
    assert_non_null(strstr(warnings.data, "'without: [logs]'"));
}

static void services_can_be_left_out(void **state)
{
    (void)state;
    experiment_add_unique_word(&without, "logs");
    assert_int_equal(try_translation(REFUSED), -EINVAL);
    assert_string_equal(error.place, "volumes.v.driver");
    experiment_add_unique_word(&without, "backup");
    translate(REFUSED);
    expect("cluster/nodes", "['a']");
    translate("'services': {'a': {'image': 'i', 'depends_on': {'logs': {'condition': "
              "'service_healthy'}}}, 'logs': {'image': 'j'}, 'backup': {'image': 'i', 'build': "
              "{'context': '/p'}}}");
    expect(NODE, "{'image': {'name': 'i', 'build': {'context': '..'}}, 'ports': {}}");
    assert_int_equal(try_translation(SERVICE("'user': '1'")), -EINVAL);
    assert_non_null(strstr(error.message, "remove it from 'without'"));
    experiment_free_words(&without);
    without = (struct experiment_words){0};
}

static void only_side_services_are_chosen_to_be_left_out(void **state)
{
    (void)state;
    static const struct {
        const char *refused, *other;
        bool is_side;
    } cases[] = {
        {"'image': 'kafka-ui'", "'environment': {'MODE': 's', 'URL': 'http://s.example'}", true},
        {"'image': 'docker.io/library/postgres:16'", "'user': '1'", false},
        {"'image': 'apache/kafka:4'", "'user': '1'", false},
        {"'build': {'context': '/p'}", "'user': '1'", false},
        {"'image': 'j'", "'depends_on': {'s': {'condition': 'service_started'}}", false},
        {"'image': 'j'", "'environment': {'URL': 'http://s/x'}", false},
        {"'image': 'j'", "'environment': {'PROXY_HOST': 's'}", false},
        {"'image': 'j', 'container_name': 'c'", "'entrypoint': ['x', 'http://c/']", false},
        {"'image': 'j'", "'environment': {'PROXY_HOST': ''}", true},
        {"'image': 'j'", "'command': ['--to=s:80']", false},
        {"'image': 'j'", "'privileged': true", false}, /* Nothing would be left. */
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct text model = {0};
        text_append(&model, "'services': {'s': {'pid': 'host', %s}, 'a': {'image': 'i', %s}}",
                    cases[i].refused, cases[i].other);
        struct compose_input input = {
            load("{", model.data, "}"), "", (char *[]){NULL}, "/p", "/p", NULL};
        json_t *side = compose_find_side_services(&input);
        assert_int_equal(json_object_size(side), cases[i].is_side);
        assert_int_equal(json_object_get(side, "s") != NULL, cases[i].is_side);
        json_decref(side);
        json_decref(input.model);
        text_free(&model);
    }
}

static void overrides_are_laid_over_the_service(void **state)
{
    (void)state;
    translate(SERVICE("'environment': {'A': '1', 'B': '2'}, 'expose': ['80']"));
    assert_int_equal(parse("overrides: {a: {environment: {B: 3}, ports: {http: 80}}}"), 0);
    assert_string_equal(experiment.cluster.launches[0].settings.environment[0].value, "1");
    assert_string_equal(experiment.cluster.launches[0].settings.environment[1].value, "3");
    assert_string_equal(experiment.cluster.ports[0].name, "http");
    assert_int_equal(parse("nodes: 3"), -EINVAL);
    assert_int_equal(parse("network: routes"), -EINVAL);
    assert_int_equal(try_translation(SERVICE("'stop_signal': 'SOON'")), 0);
    assert_int_equal(parse(""), -EINVAL);
    assert_non_null(strstr(error.message, "in the service a, unknown signal"));
}

static void values_from_outside_are_masked_and_never_written(void **state)
{
    (void)state;
    struct text replay = {0};
    translate("'" COMPOSE_VARIABLES "': {'A': 'from-$$dotenv', 'B': 'never-used'}, " SERVICE(
        "'command': ['x:from-$$dotenv@from-the-shell'], 'environment': {'C': "
        "'from-line-1\\nfrom-line-2', 'D': 'in-the-file'}"));
    expect(
        "masked",
        "{'from-$dotenv': true, 'from-the-shell': true, 'from-line-1': true, 'from-line-2': true}");
    assert_int_equal(
        experiment_write(file.data, file.length, &experiment, NULL, 0, &replay, &error), 0);
    assert_non_null(strstr(replay.data, "compose: c.yaml"));
    assert_null(strstr(replay.data, "from-"));
    text_free(&replay);
}

static void the_lines_of_a_secrets_file_are_masked(void **state)
{
    (void)state;
    translate("'secrets': {'s': {'file': '/p/s', '" COMPOSE_CONTENT "': ' password \\r\\nshort\\n"
              "in-the-file\\n-----BEGIN CERTIFICATE-----\\npublic\\n-----END CERTIFICATE-----\\n"
              "private-key'}}, " SERVICE("'secrets': [{'source': 's'}]"));
    expect("masked", "{'password': true, 'private-key': true}");
    assert_int_equal(warnings.length, 0);
}

static void a_long_secret_does_not_displace_a_password(void **state)
{
    (void)state;
    struct text model = {0};
    text_append(&model, "'secrets': {'long': {'file': '/p/l', '" COMPOSE_CONTENT "': '");
    for (int i = 0; i < 1000; i++)
        text_append(&model, "line-%d\\n", i);
    text_append(&model, "'}, 's': {'file': '/p/s', '" COMPOSE_CONTENT "': 'password'}}, " SERVICE(
                            "'secrets': [{'source': 'long'}, {'source': 's'}]"));
    translate(model.data);
    expect("masked/password", "true");
    expect("masked/line-0", "true");
    assert_non_null(strstr(text_get(&warnings), "may show the later ones: long\n"));
    text_free(&model);
}

static void ulimits_are_translated_and_checked(void **state)
{
    (void)state;
    translate(SERVICE("'ulimits': {'nofile': 4096, 'core': {}, 'memlock': {'hard': -1}}"));
    expect(NODE "image/ulimits",
           "{'nofile': 4096, 'core': {'soft': 0, 'hard': 0}, 'memlock': {'soft': 0, 'hard': -1}}");
    assert_int_equal(warnings.length, 0);
    assert_int_equal(try_translation(SERVICE("'ulimits': {'nproc': {'soft': -1, 'hard': 9}}")), 0);
    assert_int_equal(parse(""), -EINVAL);
    assert_non_null(strstr(error.message, "the soft limit of nproc must not exceed"));
    assert_int_equal(try_translation(SERVICE("'ulimits': {'files': 9}")), 0);
    assert_int_equal(parse(""), -EINVAL);
}

static void harmless_keys_share_one_warning(void **state)
{
    (void)state;
    translate("'services': {'a': {'image': 'i', 'mem_limit': '9', 'cap_add': ['CAP_IPC_LOCK']}, "
              "'b': {'image': 'i', 'mem_limit': '9', 'deploy': {'placement': {}, 'resources': "
              "{'limits': {'cpus': 1}}}}}");
    assert_string_equal(
        text_get(&warnings),
        "these settings have no effect in a lab: mem_limit, cap_add, deploy.resources.limits\n");
}

static void other_keys_are_refused_by_name(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {SERVICE("'privileged': true"), "services.a.privileged"},
        {SERVICE("'cap_add': ['IPC_LOCK', 'SYS_ADMIN']"), "services.a.cap_add"},
        {SERVICE("'network_mode': 'host'"), "services.a.network_mode"},
        {SERVICE("'healthcheck': {'novel': 1}"), "services.a.healthcheck.novel"},
        {SERVICE("'sysctls': {'net.ipv4.tcp_retries2': '3'}"),
         "services.a.sysctls.net.ipv4.tcp_retries2"},
        {SERVICE("'volumes': [{'type': 'image'}]"), "services.a.volumes.type"},
        {SERVICE("'volumes': [{'type': 'bind', 'source': '/p/a.sock'}]"), "services.a.volumes"},
        {SERVICE("'extra_hosts': ['h=192.0.2.1']"), "services.a.extra_hosts"},
        {SERVICE("'extra_hosts': ['a=127.0.0.1']"), "services.a.extra_hosts"},
        {"'networks': {'n': {'enable_ipv4': false}}, " SERVICE("'networks': {'n': null}"),
         "services.a.networks"},
        {SERVICE("'restart': 'often'"), "services.a.restart"},
        {SERVICE("'scale': 9999999999"), "services"},
        {"'services': {'a': {'scale': 2}, 'a-1': {}}", "services.a-1.scale"},
        {"'services': {'x-a': {'pid': 'host'}}", "services.x-a.pid"},
        {"'secrets': {'s': {'external': true}}", "secrets.s.external"},
        {"'volumes': {'v': {'driver_opts': {'type': 'nfs'}}}", "volumes.v.driver_opts.type"},
        {"'services': {}", ""},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        assert_int_equal(try_translation(cases[i][0]), -EINVAL);
        assert_string_equal(error.place, cases[i][1]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_service_becomes_a_node_with_an_image),
        cmocka_unit_test(values_stay_text),
        cmocka_unit_test(replicas_share_a_name_and_a_range_of_ports),
        cmocka_unit_test(a_node_has_the_names_of_its_container),
        cmocka_unit_test(paths_do_not_depend_on_the_checkout),
        cmocka_unit_test(health_checks_and_restart_policies_apply),
        cmocka_unit_test(the_check_of_an_image_replaces_only_defaults),
        cmocka_unit_test(a_service_is_optional_unless_another_requires_it),
        cmocka_unit_test(a_name_does_not_make_a_job),
        cmocka_unit_test(a_system_still_passes_over_the_guessed_jobs),
        cmocka_unit_test(services_get_terminals_and_restart_in_order),
        cmocka_unit_test(ports_are_probed_only_for_two_expectations),
        cmocka_unit_test(external_and_tmpfs_volumes_start_empty),
        cmocka_unit_test(all_refusals_appear_at_once),
        cmocka_unit_test(services_can_be_left_out),
        cmocka_unit_test(only_side_services_are_chosen_to_be_left_out),
        cmocka_unit_test(overrides_are_laid_over_the_service),
        cmocka_unit_test(values_from_outside_are_masked_and_never_written),
        cmocka_unit_test(the_lines_of_a_secrets_file_are_masked),
        cmocka_unit_test(a_long_secret_does_not_displace_a_password),
        cmocka_unit_test(ulimits_are_translated_and_checked),
        cmocka_unit_test(harmless_keys_share_one_warning),
        cmocka_unit_test(other_keys_are_refused_by_name),
    };
    return cmocka_run_group_tests_name("translate", tests, NULL, NULL);
}
