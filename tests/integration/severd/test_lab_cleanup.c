/* Kills or stops each process of a lab, and checks that nothing leaks and the rest keeps
 * working. */
#include "tests/lib/test.h"

#include <dirent.h>
#include <fcntl.h>
#include <net/if.h>
#include <sys/stat.h>

#include "tests/integration/lib/lab_fixture.h"
#include "tests/integration/lib/net.h"

#define GIVEN_UP_NS (5 * NS_PER_S) /* the timeout of a request to the lab supervisor */
enum { PROCESSES_MAX = 16 };

/* The lab's processes and their network namespaces. The namespaces are held open, because the
 * kernel would give their inode numbers to the labs of other tests. */
struct traces {
    pid_t pids[PROCESSES_MAX];
    ino_t namespaces[PROCESSES_MAX];
    int fds[PROCESSES_MAX];
    size_t count;
    pid_t supervisor;
};

static ino_t namespace_of(const char *process)
{
    char path[300];
    struct stat status;
    snprintf(path, sizeof(path), "/proc/%s/ns/net", process);
    return stat(path, &status) ? 0 : status.st_ino;
}

static void note(struct traces *traces, pid_t pid)
{
    char path[64];
    struct stat status;
    snprintf(path, sizeof(path), "/proc/%d/ns/net", (int)pid);
    traces->fds[traces->count] = open(path, O_RDONLY | O_CLOEXEC);
    traces->namespaces[traces->count] =
        fstat(traces->fds[traces->count], &status) ? 0 : status.st_ino;
    traces->pids[traces->count++] = pid;
}

static struct traces find_traces(struct fixture *fixture)
{
    struct traces traces = {0};
    json_t *lab = severd_request(&fixture->severd, "GET", "/v1/lab", NULL), *node;
    size_t index;
    traces.supervisor = (pid_t)json_integer_value(json_object_get(lab, "keeper"));
    note(&traces, traces.supervisor);
    json_array_foreach(json_object_get(lab, "nodes"), index, node)
        note(&traces, (pid_t)json_integer_value(json_object_get(node, "pid")));
    json_decref(lab);
    return traces;
}

static bool has_namespace(const struct traces *traces, ino_t namespace)
{
    for (size_t i = 0; i < traces->count; i++)
        if (namespace && traces->namespaces[i] == namespace)
            return true;
    return false;
}

/* Returns whether all of the lab's processes have exited, even if they are not yet reaped. A node's
 * init exits after the node's other processes. */
static bool none_runs(const struct traces *traces)
{
    bool runs = false;
    for (size_t i = 0; i < traces->count && !runs; i++) {
        char path[64], state = 'X';
        snprintf(path, sizeof(path), "/proc/%d/stat", (int)traces->pids[i]);
        FILE *file = fopen(path, "re");
        runs = file && fscanf(file, "%*d (%*[^)]) %c", &state) == 1 && !strchr("XZ", state);
        if (file)
            fclose(file);
    }
    return !runs;
}

/* Nothing of the lab runs, and no process is in any of its network namespaces. */
static bool no_process_left(const struct traces *traces)
{
    DIR *processes = opendir("/proc");
    bool found = !none_runs(traces);
    assert_non_null(processes);
    for (struct dirent *entry; (entry = readdir(processes));)
        found |= entry->d_name[0] >= '0' && entry->d_name[0] <= '9' &&
                 has_namespace(traces, namespace_of(entry->d_name));
    closedir(processes);
    return !found;
}

static void await_nothing_left(const struct traces *traces)
{
    char device[IF_NAMESIZE];
    net_await(no_process_left(traces));
    for (size_t i = 0; i < traces->count; i++)
        close(traces->fds[i]);
    snprintf(device, sizeof(device), "sever%d", (int)traces->supervisor); /* the host's device */
    net_await(if_nametoindex(device) == 0);
}

static void start_busy_lab(struct fixture *fixture, struct child *server, struct child *client,
                           struct traces *traces)
{
    must(fixture, "lab up 3");
    start_server(fixture, server, "n2");
    start(fixture, client, "n1", "talk n2 2379 30000");
    read_result(client, "connected");
    child_write(client, "100000000\n");
    *traces = find_traces(fixture);
    assert_int_equal(traces->count, 4);
    assert_false(no_process_left(traces));
}

static void killing_severd_removes_the_lab(void **state)
{
    struct fixture *fixture = *state;
    struct child server, client;
    struct traces traces;
    start_busy_lab(fixture, &server, &client, &traces);
    assert_int_equal(kill(fixture->severd.pid, SIGKILL), 0);
    assert_int_equal(waitpid(fixture->severd.pid, NULL, 0), fixture->severd.pid);
    fixture->severd.pid = 0;
    await_nothing_left(&traces);
    child_finish(&server, NULL); /* The programs exit with their nodes. */
    child_kill(&client);
    wire_client_destroy(fixture->severd.client);
    close(fixture->severd.log_fd);
    assert_int_equal(files_remove_directory(fixture->severd.directory), 0);
}

static void stopping_severd_removes_the_lab(void **state)
{
    struct fixture *fixture = *state;
    struct child server, client;
    struct traces traces;
    start_busy_lab(fixture, &server, &client, &traces);
    severd_stop(&fixture->severd);
    fixture->severd.pid = 0;
    assert_true(none_runs(&traces)); /* at once */
    await_nothing_left(&traces);
    child_finish(&server, NULL);
    child_kill(&client);
}

/* Stops what start_busy_lab started, and creates a new lab. */
static void begin_anew(struct fixture *fixture, struct child *server, struct child *client,
                       const struct traces *traces)
{
    must(fixture, "lab down");
    await_nothing_left(traces);
    child_finish(server, NULL);
    child_kill(client);
    must(fixture, "lab up 2");
    assert_int_equal(ping(fixture, "n1", "n2"), 5);
}

static void a_killed_supervisor_is_reported_and_leaves_nothing(void **state)
{
    struct fixture *fixture = *state;
    struct child server, client;
    struct traces traces;
    struct text output = {0};
    start_busy_lab(fixture, &server, &client, &traces);
    assert_int_equal(kill(traces.supervisor, SIGKILL), 0);
    severd_await_log(&fixture->severd, "the lab's supervisor has exited");
    net_await(ctl(fixture, &output, "lab status") == 0 && strstr(text_get(&output), "ended") &&
              !strstr(text_get(&output), "running"));
    assert_int_equal(ctl(fixture, &output, "lab up 2"), 1);
    static const char *const refused[] = {"lab exec n1 -- true", "lab port n1 2379", "lab add n4"};
    for (size_t i = 0; i < sizeof(refused) / sizeof(refused[0]); i++) {
        assert_int_equal(ctl(fixture, &output, refused[i]), 1);
        assert_non_null(strstr(text_get(&output), "severctl lab down"));
    }
    begin_anew(fixture, &server, &client, &traces);
    text_free(&output);
}

static void a_killed_node_is_reported_and_the_others_continue(void **state)
{
    struct fixture *fixture = *state;
    struct child server, client;
    struct traces traces;
    struct text output = {0};
    start_busy_lab(fixture, &server, &client, &traces);
    assert_int_equal(kill(traces.pids[2], SIGKILL), 0); /* n2 */
    severd_await_log(&fixture->severd, "lab node n2 has exited");
    child_finish(&server, NULL);
    child_kill(&client);
    assert_int_equal(ctl(fixture, &output, "lab status"), 0);
    assert_non_null(strstr(text_get(&output), "ended"));
    assert_int_equal(ctl(fixture, &output, "lab exec n2 -- true"), 1);
    assert_non_null(strstr(text_get(&output), "severctl lab remove n2"));
    assert_int_equal(ping(fixture, "n1", "n3"), 5);
    must(fixture, "lab remove n2");
    must(fixture, "lab add n2");
    assert_int_equal(ping(fixture, "n1", "n2"), 5);
    must(fixture, "lab down");
    await_nothing_left(&traces);
    text_free(&output);
}

/* Runs a severctl command that must succeed, and updates the maximum duration in *longest_ns. */
static void must_timed(struct fixture *fixture, struct text *output, const char *command,
                       uint64_t *longest_ns)
{
    uint64_t begin_ns = monotonic_now_ns();
    assert_int_equal(ctl(fixture, output, command), 0);
    uint64_t took_ns = monotonic_now_ns() - begin_ns;
    *longest_ns = took_ns > *longest_ns ? took_ns : *longest_ns;
}

/* Commands run back to back until the request to the supervisor times out. One that was blocked by
 * it would take nearly that whole time, so the machine's speed does not matter. */
static void a_stopped_supervisor_blocks_no_other_request(void **state)
{
    struct fixture *fixture = *state;
    struct text output = {0};
    struct child adding, client, server;
    struct traces traces;
    struct line line;
    char words[] = "lab add n9", reported[256];
    uint64_t longest_ns = 0;
    start_busy_lab(fixture, &server, &client, &traces);
    assert_int_equal(kill(traces.supervisor, SIGSTOP), 0);
    begin_line(&line, fixture);
    add_words(&line, words);
    child_start(&adding, line.words, fixture->environment);
    must_timed(fixture, &output, "lab status", &longest_ns);
    assert_null(strstr(text_get(&output), "ended"));
    assert_null(strstr(text_get(&output), "n9"));
    while (!net_is_ready(adding.output, POLLIN, 50)) {
        must_timed(fixture, &output, "cut n1 n3", &longest_ns);
        must_timed(fixture, &output, "lab status", &longest_ns);
        must_timed(fixture, &output, "heal", &longest_ns);
    }
    assert_compare(longest_ns, <, GIVEN_UP_NS - NS_PER_S);
    assert_true(child_read_line(&adding, reported, sizeof(reported)));
    assert_non_null(strstr(reported, "does not respond"));
    assert_int_equal(child_finish(&adding, NULL), 1);
    severd_await_log(&fixture->severd, "the lab's supervisor has exited");
    begin_anew(fixture, &server, &client, &traces);
    text_free(&output);
}

/* Finds the process that serves host ports. The older process of that name belongs to its node. */
static pid_t find_gateway(pid_t supervisor)
{
    char path[64], name[32] = "";
    struct dirent *entry;
    pid_t found = 0;
    DIR *processes = opendir("/proc");
    while ((entry = readdir(processes))) {
        pid_t pid = (pid_t)strtol(entry->d_name, NULL, 10), parent = 0;
        snprintf(path, sizeof(path), "/proc/%d/stat", (int)pid);
        FILE *file = pid > 0 ? fopen(path, "re") : NULL;
        if (file && fscanf(file, "%*d (%31[^)]) %*c %d", name, &parent) == 2 &&
            parent == supervisor && strcmp(name, "lab-gateway") == 0 && pid > found)
            found = pid;
        if (file)
            fclose(file);
    }
    closedir(processes);
    return found;
}

static void a_killed_gateway_is_reported_and_replaced_on_demand(void **state)
{
    struct fixture *fixture = *state;
    struct text output = {0};
    struct child server;
    must(fixture, "lab up 2");
    start_server(fixture, &server, "n1");
    must(fixture, "lab port n1 2379");
    assert_int_equal(ctl(fixture, &output, "lab status --json"), 0);
    const char *supervisor = strstr(text_get(&output), "\"keeper\":");
    assert_non_null(supervisor);
    pid_t gateway = find_gateway((pid_t)strtol(supervisor + 9, NULL, 10));
    assert_compare(gateway, >, 0);
    assert_int_equal(kill(gateway, SIGKILL), 0);
    severd_await_log(&fixture->severd, "lab node gateway has exited");
    assert_int_equal(ctl(fixture, &output, "lab status"), 0);
    assert_non_null(strstr(text_get(&output), "ended"));
    assert_null(strstr(text_get(&output), "LISTEN")); /* no port any more */
    must(fixture, "lab port n1 2379");
    assert_int_equal(ctl(fixture, &output, "lab status"), 0);
    assert_null(strstr(text_get(&output), "ended"));
    assert_non_null(strstr(text_get(&output), "LISTEN"));
    assert_int_equal(ping(fixture, "n1", "n2"), 5);
    child_kill(&server);
    text_free(&output);
}

int main(int argc, char **argv)
{
    if (argc > 1)
        return role_main(argc, argv);
    const struct CMUnitTest tests[] = {
        LAB_TEST(killing_severd_removes_the_lab),
        LAB_TEST(stopping_severd_removes_the_lab),
        LAB_TEST(a_killed_supervisor_is_reported_and_leaves_nothing),
        LAB_TEST(a_killed_node_is_reported_and_the_others_continue),
        LAB_TEST(a_stopped_supervisor_blocks_no_other_request),
        LAB_TEST(a_killed_gateway_is_reported_and_replaced_on_demand),
    };
    return cmocka_run_group_tests_name("integration/lab_cleanup", tests, NULL, NULL);
}
