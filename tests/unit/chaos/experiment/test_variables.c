/* These tests cover `vars`, `matrix`, --set, --duration, and the keys for suites. */
#include "tests/unit/chaos/experiment/refusals.h"

#include "proxy/base/monotonic.h"

#define HEAD                                                                                       \
    "name: test\nduration: 10s\nworkload: {kind: register, clients: 2}\nexpect: [linearizable]\n"
#define CLUSTER(keys) "cluster: {nodes: 1, ports: {client: 1}, " keys "}\n"

static const char good[] = "vars: {size: 3, flag: slow}\n"
                           "name: test {var.size}\n"
                           "duration: 10s\n"
                           "cluster:\n"
                           "  nodes: \"{var.size}\"\n"
                           "  command: db --mode={var.flag} {port.client}\n"
                           "  ports: {client: 6379}\n"
                           "workload: {kind: register, clients: 2}\n"
                           "timeline: [{at: 2s, isolate: \"n{var.size}\"}]\n"
                           "expect: [linearizable]\n";

static int parse_with(const char *text, struct experiment_overrides overrides,
                      struct experiment *experiment, struct error *error)
{
    return experiment_parse_with(text, strlen(text), "f.yaml", &overrides, NULL, experiment, error);
}

static void assert_words(const struct experiment_words *words, const char *expected)
{
    struct text joined = {0};
    for (size_t i = 0; i < words->count; i++)
        text_append(&joined, "<%s>", words->items[i]);
    assert_string_equal(text_get(&joined), expected);
    text_free(&joined);
}

static void assert_command(const char *text, const char *assignment, const char *expected)
{
    struct experiment experiment;
    struct error error = {0};
    if (parse_with(text,
                   (struct experiment_overrides){{assignment}, .assignment_count = !!assignment},
                   &experiment, &error))
        fail_msg("%s: %s", error.place, error.message);
    assert_words(&experiment.cluster.launches[0].command, expected);
    experiment_free(&experiment);
}

static void the_command_line_overrides_the_file(void **state)
{
    (void)state;
    struct experiment experiment;
    struct error error = {0};
    struct experiment_overrides overrides = {
        {"size=4", "size=5"}, .assignment_count = 2, .duration_ns = 3 * NS_PER_S};
    assert_command(good, NULL, "<db><--mode=slow><{port.client}>");
    assert_int_equal(parse_with(good, overrides, &experiment, &error), 0);
    assert_string_equal(experiment.name, "test 5");
    assert_int_equal(experiment.cluster.node_count, 5);
    assert_string_equal(experiment.steps[0].groups[0].members[0].name, "n5");
    assert_int_equal(experiment.duration_ns, 3 * NS_PER_S);
    assert_words(&experiment.assignments, "<size=5>");
    experiment_free(&experiment);

    overrides.duration_ns = NS_PER_S; /* The step would come after the end. */
    assert_int_equal(parse_with(good, overrides, &experiment, &error), -EINVAL);
    assert_string_equal(error.place, "f.yaml:9:17");
    static const char *const wrong[] = {"sise=3", "size", "=3", "flag=\xff"};
    for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
        overrides = (struct experiment_overrides){{wrong[i]}, .assignment_count = 1};
        assert_int_equal(parse_with(good, overrides, &experiment, &error), -EINVAL);
        assert_string_equal(error.place, "--set");
    }
}

static void a_variable_value_is_not_parsed_as_yaml(void **state)
{
    (void)state;
    assert_command(good, "flag=a b, c: [d] # 'e $f\n- *g",
                   "<db><--mode=a b, c: [d] # 'e $f\n- *g><{port.client}>");
    assert_command(good, "flag={var.size}", "<db><--mode={var.size}><{port.client}>");
    assert_command(HEAD "vars: {x: 1}\n" CLUSTER("command: \"sh -c 'db {var.x}' {var.x}\""),
                   "x=a; b", "<sh><-c><db 'a; b'><a; b>");
    struct experiment experiment;
    assert_int_equal(parse(HEAD "vars: {x: a b}\nrequires: [\"test -e {var.x}\"]\n" CLUSTER(
                               "command: db, environment: {run: \"{var.x}\"}, system: client, "
                               "client: {read: \"get {var.x}\", write: \"put {value}\", cas: "
                               "\"cas {from} {to}\"}"),
                           &experiment, NULL),
                     0);
    assert_string_equal(experiment.cluster.client.requests[EXPERIMENT_REQUEST_READ].command,
                        "get 'a b'");
    assert_string_equal(experiment.cluster.environment[0].value, "a b");
    assert_words(&experiment.requirements, "<test -e 'a b'>");
    experiment_free(&experiment);
}

static void other_braces_and_dollars_keep_their_meaning(void **state)
{
    (void)state;
    assert_command(HEAD CLUSTER("command: [db, \"{var.x}\"]"), NULL, "<db><{var.x}>");
    assert_command(HEAD "vars: {x: 1}\n" CLUSTER(
                       "command: [db, \"$x ${x} ${var.x} {{var.x}} {name} {a:{var.x}}\"]"),
                   NULL, "<db><$x ${x} ${var.x} {{var.x}} {name} {a:1}>");
    assert_command(HEAD "vars: {x: 1}\n" CLUSTER("command: [db, &a \"{var.x}\", *a]"), "x={var.x}!",
                   "<db><{var.x}!><{var.x}!>");
}

static void assert_combinations(const char *text, const char *const *expected, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        struct experiment experiment;
        assert_int_equal(
            parse_with(text, (struct experiment_overrides){.combination = i}, &experiment, NULL),
            0);
        assert_int_equal(experiment.combination_count, count);
        assert_words(&experiment.assignments, expected[i]);
        experiment_free(&experiment);
    }
}

static void a_matrix_has_every_combination(void **state)
{
    (void)state;
#define USES CLUSTER("command: \"db {var.a} {var.b}\"")
    assert_combinations(HEAD USES "matrix: {a: [1, 2], b: [x, y, z]}",
                        (const char *[]){"<a=1><b=x>", "<a=2><b=x>", "<a=1><b=y>", "<a=2><b=y>",
                                         "<a=1><b=z>", "<a=2><b=z>"},
                        6);
    assert_combinations(HEAD USES "vars: {a: 1, b: x}\nmatrix: [{}, {a: 2}, {b: y}]",
                        (const char *[]){"<a=1><b=x>", "<a=2><b=x>", "<a=1><b=y>"}, 3);
}

static void variable_errors_give_their_position(void **state)
{
    (void)state;
#define TEN "[0, 1, 2, 3, 4, 5, 6, 7, 8, 9]"
    static const struct refusal refusals[] = {
        {"{var.flag}", "{var.flog}",
         "6:12: unknown variable 'flog': the file declares the variables size, flag"},
        {"{var.flag}", "x",
         "1:17: the variable 'flag' is never used: write {var.flag} in a value, or remove the "
         "variable"},
        {"test {var.size}", "test {var.size",
         "2:7: '{var.size' is not a reference: write {var.NAME}"},
        {"\"{var.size}\"", "{var.size}",
         "5:11: a variable can't be used as a key; a value that begins with '{' needs quotes, as "
         "in "
         "\"{var.NAME}\""},
        {"size: 3", "size: 64",
         "5:10: '64' is not a valid number of nodes: write a whole number from 1 to 63"},
        {"slow", "[a, [b]]", "1:27: a variable needs a single value, such as 3, fast or \"\""},
        {"slow", "\"{var.size}\"", "1:23: a variable can't refer to another variable"},
        {"flag: slow", "a.b: 1",
         "1:17: a variable's name must have 1 to 63 letters, digits, '_' or '-'"},
        {"{size: 3, flag: slow}", "[]", "1:7: vars must be a map, such as {nodes: 3}"},
        {"name:", "matrix: {size: [3]}\nname:",
         "2:10: 'size' is in both 'vars' and 'matrix': keep one of them"},
        {"name:", "matrix: {a: []}\nname:",
         "2:13: a variable of the matrix has 0 entries, but must have 1 to 256"},
        {"name:", "matrix: {a: " TEN ", b: " TEN ", c: " TEN "}\nname:",
         "2:9: the matrix has more than 256 combinations"},
        {"name:", "matrix: [{}, {a: 1}]\nname:",
         "2:15: unknown variable 'a': the file declares the variables size, flag"},
        {"name:", "expected: unknown\nname:",
         "2:11: unknown expected verdict 'unknown': write pass or fail"},
    };
    for (size_t i = 0; i < sizeof(refusals) / sizeof(refusals[0]); i++)
        assert_refused(good, &refusals[i]);
}

/* `expected` is the probe's command or URL, or NULL if the value must be refused. */
static void assert_probe(const char *name, const char *keys, const char *assignment,
                         const char *expected)
{
    char text[512];
    struct experiment experiment;
    snprintf(text, sizeof(text), HEAD CLUSTER("command: db") "vars: {x: 1}\nprobes: {%s: {%s}}",
             name, keys);
    struct experiment_overrides overrides = {{assignment}, .assignment_count = 1};
    assert_int_equal(parse_with(text, overrides, &experiment, NULL), expected ? 0 : -EINVAL);
    if (!expected)
        return;
    const struct experiment_request *request =
        &experiment.probes[0].client.requests[EXPERIMENT_REQUEST_READY];
    assert_string_equal(request->command ? request->command : request->url, expected);
    experiment_free(&experiment);
}

static void user_chosen_names_do_not_affect_variable_quoting(void **state)
{
    (void)state;
    static const char *const names[] = {"headers", "environment", "also", "client", "command"};
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        char text[512];
        assert_probe(names[i], "shell: 'echo {var.x}'", "x=a; b", "echo 'a; b'");
        assert_probe(names[i], "get: 'http://h/{var.x}'", "x=a b", "http://h/a%20b");
        snprintf(text, sizeof(text),
                 HEAD "vars: {x: 1}\ncluster: {nodes: [%s], ports: {client: 1}, command: db, "
                      "overrides: {%s: {command: \"sh -c 'db {var.x}'\"}}}",
                 names[i], names[i]);
        assert_command(text, "x=a; b", "<sh><-c><db 'a; b'>");
    }
}

static void an_empty_value_stays_an_argument(void **state)
{
    (void)state;
    struct experiment experiment;
    assert_probe("p", "shell: 'db {var.x} \"{var.x}\"'", "x=", "db '' \"\"");
    assert_probe("p", "shell: 'sh -c \"db {var.x}\"'", "x=", "sh -c \"db ''\"");
    assert_int_equal(
        parse(HEAD "vars: {x: ''}\n" CLUSTER("command: db, system: client, client: {command: 'c "
                                             "{var.x} d', environment: {E: '{var.x}'}}"),
              &experiment, NULL),
        0);
    assert_words(&experiment.cluster.client.command, "<c><><d>");
    experiment_free(&experiment);
    assert_int_equal(
        parse(HEAD "vars: {x: ''}\n" CLUSTER(
                  "command: db, leader: 'role:leader', membership: {join: '--join {var.x} d'}"),
              &experiment, NULL),
        0);
    assert_words(&experiment.cluster.launches[0].joining, "<db><--join><><d>");
    experiment_free(&experiment);
}

static void a_value_cannot_break_an_http_request(void **state)
{
    (void)state;
    static const char *const cases[][3] = {
        {"get: '{var.x}'", "x=http://{address}:1/a%20b?c=d&e", "http://{address}:1/a%20b?c=d&e"},
        {"get: '{var.x}/c'", "x=http://h/a b\r\n", "http://h/a%20b%0D%0A/c"},
        {"get: 'http://{var.x}/'", "x=[::1]:80", "http://[::1]:80/"},
        {"get: 'http://h:{var.x}/'", "x=1@other", NULL},
        {"get: 'http://{var.x}:1/'", "x=h/a#", NULL},
        {"get: 'http://u:{var.x}@h/'", "x=a@b/c", "http://u:a%40b%2Fc@h/"},
        {"get: 'http://h{var.x}'", "x=/a?b=c", "http://h/a?b=c"},
        {"put: 'http://h/{var.x}'", "x={name}/b?c#5%", "http://h/{name}/b%3Fc%235%25"},
        {"get: 'http://h/{var.x}/q'", "x=%2F%2f%2G%2", "http://h/%2F%2f%252G%252/q"},
        {"get: 'http://u:{var.x}@h/?a={var.x}'", "x=%40&", "http://u:%40%26@h/?a=%40%26"},
        {"get: 'http://h/?{var.x}'", "x=a[]=1+2&b=%20|5%;c?", "http://h/?a[]=1+2&b=%20|5%;c?"},
        {"get: 'http://h?{var.x}#f'", "x=a=b c\n#", "http://h?a=b%20c%0A%23#f"},
        {"get: 'http://h/?{var.x}=1'", "x=a&b", "http://h/?a%26b=1"},
        {"get: 'http://h/?a=?{var.x}'", "x=a&b", "http://h/?a=?a%26b"},
        {"put: 'http://h/a/{var.x}'", "x=../b", NULL},
        {"get: 'http://h/?q={var.x}&r'", "x=a&b=+\xc3\xa9", "http://h/?q=a%26b%3D%2B%C3%A9&r"},
        {"get: 'http://h/', headers: {A: '{var.x}'}", "x=a\nB: b", NULL},
        {"get: 'http://h/', headers: {A: '{var.x}'}", "x=a\rB: b", NULL},
        {"put: 'http://h/', headers: {A: '{var.x}'}, body: '{var.x}'", "x=", "http://h/"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++)
        assert_probe("p", cases[i][0], cases[i][1], cases[i][2]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_command_line_overrides_the_file),
        cmocka_unit_test(a_variable_value_is_not_parsed_as_yaml),
        cmocka_unit_test(other_braces_and_dollars_keep_their_meaning),
        cmocka_unit_test(a_matrix_has_every_combination),
        cmocka_unit_test(variable_errors_give_their_position),
        cmocka_unit_test(user_chosen_names_do_not_affect_variable_quoting),
        cmocka_unit_test(an_empty_value_stays_an_argument),
        cmocka_unit_test(a_value_cannot_break_an_http_request),
    };
    return cmocka_run_group_tests_name("variables", tests, NULL, NULL);
}
