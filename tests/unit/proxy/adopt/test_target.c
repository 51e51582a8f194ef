/* Tests how arguments resolve to targets. The container lists have the formats of Docker 20.10 with
 * Compose, and of Podman 4.3. */
#include "tests/lib/test.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "proxy/adopt/target.h"

#define ID "db197395e6548f6622bd4e8054443fb5bc93e32afc3c2fe09942b5a5d9ca3070"

static struct targets targets;
static struct error error;
static json_t *list;

static void add_service(const char *project, const char *service, int number, const char *oneoff)
{
    json_t *labels =
        json_pack("{s:o, s:s, s:s, s:s}", "com.docker.compose.container-number",
                  json_sprintf("%d", number), "com.docker.compose.oneoff", oneoff,
                  "com.docker.compose.project", project, "com.docker.compose.service", service);
    json_array_append_new(list, json_pack("{s:o, s:[o], s:o, s:s}", "Id",
                                          json_sprintf("%064zx", json_array_size(list)), "Names",
                                          json_sprintf("/%s-%s-%d", project, service, number),
                                          "Labels", labels, "State", "running"));
}

static int set_up(void **state)
{
    (void)state;
    list =
        json_loads("[{\"Id\":\"" ID "\",\"Labels\":null,\"Names\":[\"of_podman\"],\"Pid\":25802},"
                   "{\"Id\":\"1\",\"Names\":[\"/web/alias\",\"/linked\"],\"Labels\":{}},"
                   "{\"Id\":\"2\",\"Names\":[\"/cache\"],\"Labels\":{}}]",
                   0, NULL);
    add_service("shop", "web", 10, "False");
    add_service("shop", "web", 2, "False");
    add_service("shop", "db", 1, "False");
    add_service("shop", "db", 7, "True");
    add_service("blog", "db", 1, "False");
    add_service("blog", "cache", 1, "False");
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    json_decref(list);
    return 0;
}

/* Returns the targets as "NODE=WHAT ...", or the error message. */
static const char *outcome(int result)
{
    static char buffer[1024];
    struct text text = {0};
    for (size_t i = 0; i < targets.count; i++)
        text_append(&text, "%s%s=%s", i ? " " : "", targets.list[i].node, targets.list[i].what);
    snprintf(buffer, sizeof(buffer), "%s", result ? error.message : text_get(&text));
    text_free(&text);
    return buffer;
}

static const char *choose(const char *node, const char *what)
{
    targets.count = 0;
    return outcome(targets_choose(&targets, "podman", list, node, what, &error));
}

static const char *resolve(const char *word)
{
    json_t *words = json_pack("[s]", word);
    targets.count = 0;
    error = (struct error){0};
    int result = targets_resolve(&targets, words, -1, &error);
    json_decref(words);
    return outcome(result);
}

static void a_container_is_selected_by_name_or_id(void **state)
{
    (void)state;
    assert_string_equal(choose("", "of_podman"), "of_podman=of_podman");
    assert_int_equal(targets.list[0].kind, TARGET_CONTAINER);
    assert_string_equal(targets.list[0].runtime, "podman");
    assert_string_equal(choose("n1", ID), "n1=of_podman");
    assert_string_equal(choose("", "db197395e654"), "of_podman=of_podman");
    assert_string_equal(choose("", "db197395e65"), "");
    assert_string_equal(choose("", "linked"), "linked=linked");
    assert_string_equal(choose("", "web/alias"), "");
    assert_string_equal(choose("", "shop-web-2"), "shop-web-2=shop-web-2");
    assert_string_equal(choose("", "shop-db-7"), "shop-db-7=shop-db-7");
    /* A container takes precedence over a service of the same name. */
    assert_string_equal(choose("", "cache"), "cache=cache");
}

static void services_and_projects_expand_to_their_containers(void **state)
{
    (void)state;
    assert_string_equal(choose("", "shop"), "db=shop-db-1 web-2=shop-web-2 web-10=shop-web-10");
    assert_string_equal(choose("n", "web"), "n-2=shop-web-2 n-10=shop-web-10");
    assert_string_equal(choose("", "shop/db"), "db=shop-db-1");
    assert_string_equal(choose("n1", "blog/cache"), "n1=blog-cache-1");
    assert_string_equal(choose("", "blog/web"), "");
    assert_string_equal(choose("", "blog/"), "cache=blog-cache-1 db=blog-db-1");
    assert_string_equal(choose("", "sho"), "");
}

static void ambiguous_targets_are_rejected_with_a_suggestion(void **state)
{
    (void)state;
    assert_string_equal(choose("", "db"),
                        "the projects shop and blog both have this service: write shop/db");
    assert_string_equal(choose("n1", "blog"),
                        "several services cannot be one node: write n1=blog/db");
}

static void stopped_containers_are_skipped_and_listed(void **state)
{
    (void)state;
    size_t last = json_array_size(list) - 1;
    json_object_set_new(json_array_get(list, last - 1), "State", json_string("paused"));
    json_object_set_new(json_array_get(list, last), "State", json_string("exited"));
    assert_string_equal(choose("", "blog"), "db=blog-db-1");
    assert_string_equal(targets.idle, "blog-cache-1");
}

static void at_most_125_nodes_can_be_adopted(void **state)
{
    (void)state;
    for (int i = 1; i <= 125; i++)
        add_service("big", "n", i, "False");
    choose("", "big");
    assert_int_equal(targets.count, 125);
    add_service("big", "n", 126, "False");
    assert_string_equal(choose("", "big"), "at most 125 nodes can be adopted");
}

static void pids_and_paths_need_no_container_runtime(void **state)
{
    (void)state;
    assert_string_equal(resolve("4711"), "pid-4711=4711");
    assert_string_equal(resolve("n1=4194304"), "n1=4194304");
    assert_int_equal(targets.list[0].kind, TARGET_PROCESS);
    assert_string_equal(resolve("/run/netns/blue"), "blue=/run/netns/blue");
    assert_string_equal(resolve("/a=b/c"), "c=/a=b/c");
    assert_string_equal(resolve("n1=/a=b"), "n1=/a=b");
    assert_int_equal(targets.list[0].kind, TARGET_PATH);
    /* This is too long for a PID, so it is a container ID. */
    assert_non_null(strstr(resolve("123456789012"), "DOCKER_HOST="));
    assert_int_equal(error.code, -ENOENT);
    assert_string_equal(error.place, "123456789012");
}

static void malformed_targets_are_rejected(void **state)
{
    (void)state;
    char longest[TARGET_TEXT_MAX + 1];
    snprintf(longest, sizeof(longest), "n=/%0*d", TARGET_TEXT_MAX - 3, 0);
    const char *const words[] = {"", "=", "=1", "n1=", "a b=1", "*=1", "/", "n=/a\nb", longest};
    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
        assert_non_null(strstr(resolve(words[i]), "NAME="));
        assert_int_equal(error.code, -EINVAL);
    }
    longest[TARGET_TEXT_MAX - 1] = '\0';
    assert_string_equal(resolve(longest), longest);
}

/* Returns the PID of the container db, or -errno. */
static int read_state(const char *text)
{
    char id[TARGET_ID_MAX];
    pid_t pid;
    json_t *response = memory_must(json_loads(text, JSON_DECODE_INT_AS_REAL, NULL));
    int result = target_read_state(response, "db", id, &pid);
    json_decref(response);
    if (result)
        return result;
    assert_string_equal(id, ID);
    return pid;
}

#define STATE(id, name, pid) "{\"Id\":\"" id "\",\"State\":{\"Pid\":" pid "},\"Name\":\"" name "\"}"

static void a_state_is_accepted_only_for_the_requested_container(void **state)
{
    (void)state;
    assert_int_equal(read_state(STATE(ID, "/db", "24573")), 24573);
    assert_int_equal(read_state("[" STATE(ID, "db", "25802") "]"), 25802);
    assert_int_equal(read_state(STATE(ID, "/db", "0")), 0);
    assert_int_equal(read_state(STATE(ID, "/db", "-1")), 0);
    assert_int_equal(read_state(STATE(ID, "/db", "4294967297")), 0);
    /* This is another container, whose ID begins with "db". */
    assert_int_equal(read_state(STATE(ID, "/web", "24573")), -ENOENT);
    assert_int_equal(read_state(STATE("", "/db", "24573")), -ENOENT);
    assert_int_equal(read_state(STATE(ID "0", "/db", "24573")), -ENOENT);
    assert_int_equal(read_state("[]"), -ENOENT);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(a_container_is_selected_by_name_or_id),
        TEST(services_and_projects_expand_to_their_containers),
        TEST(ambiguous_targets_are_rejected_with_a_suggestion),
        TEST(stopped_containers_are_skipped_and_listed),
        TEST(at_most_125_nodes_can_be_adopted),
        TEST(pids_and_paths_need_no_container_runtime),
        TEST(malformed_targets_are_rejected),
        TEST(a_state_is_accepted_only_for_the_requested_container),
    };
    if (setenv("DOCKER_HOST", "none", 1) || setenv("CONTAINER_HOST", "none", 1) ||
        runtimes_find().count > 0)
        return 1; /* The tests must never contact this machine's runtimes. */
    return cmocka_run_group_tests_name("proxy/adopt/target", tests, NULL, NULL);
}
