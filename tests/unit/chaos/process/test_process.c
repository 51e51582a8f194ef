#include "tests/lib/test.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "chaos/process/proc.h"
#include "chaos/process/process.h"
#include "proxy/base/monotonic.h"
#include "tests/lib/files.h"
#include "tests/lib/kernel.h"

enum { SYSCALL_CLOSE_RANGE = 436 }; /* the same on every architecture */

extern char **environ;

static char directory[] = "/tmp/sever-process-XXXXXX";
static char log_path[64];

static void proc_stat_lines_are_parsed(void **state)
{
    (void)state;
    struct proc_stat stat;
    assert_true(proc_parse_stat("12 (sh) S 3 12 9 0", &stat));
    assert_int_equal(stat.pid, 12);
    assert_int_equal(stat.state, 'S');
    assert_int_equal(stat.parent, 3);
    assert_int_equal(stat.group, 12);
    assert_true(proc_parse_stat("7 (a) b) (c) T 1 5 5", &stat));
    assert_int_equal(stat.state, 'T');
    assert_int_equal(stat.group, 5);
    assert_false(proc_parse_stat("", &stat));
    assert_false(proc_parse_stat("12 sh S 3 12", &stat));
    assert_false(proc_parse_stat("12 (sh) S 3", &stat));
}

static bool is_inode(void *context, uint32_t inode)
{
    uint32_t *wanted = context;
    *wanted = inode == *wanted ? 0 : *wanted;
    return true;
}

static void a_socket_is_listed_while_the_process_has_it(void **state)
{
    (void)state;
    struct stat file;
    int fd = socket(AF_UNIX, SOCK_STREAM, 0);
    assert_int_equal(fstat(fd, &file), 0);
    uint32_t while_open = (uint32_t)file.st_ino, when_closed = while_open;
    proc_each_socket(getpid(), is_inode, &while_open);
    close(fd);
    proc_each_socket(getpid(), is_inode, &when_closed);
    assert_int_equal(while_open, 0);
    assert_int_equal(when_closed, file.st_ino);
}

static int start(const char *script, struct process *process, struct error *error)
{
    char *arguments[] = {(char[]){"/bin/sh"}, (char[]){"-c"}, (char *)(uintptr_t)script, NULL};
    struct process_setup setup = {.arguments = arguments,
                                  .environment = environ,
                                  .directory = directory,
                                  .log_path = log_path};
    return process_start(&setup, process, error);
}

static void await_exit(struct process *process)
{
    uint64_t deadline_ns = monotonic_now_ns() + 20 * NS_PER_S;
    while (process_poll(process) && monotonic_now_ns() < deadline_ns)
        monotonic_sleep_until(monotonic_now_ns() + NS_PER_MS);
    assert_false(process->running);
}

static void read_log(char *content, size_t size)
{
    FILE *file = fopen(log_path, "r");
    if (!file)
        fail_msg("%s is missing", log_path);
    size_t n = fread(content, 1, size - 1, file);
    content[n] = '\0';
    fclose(file);
}

static void output_goes_to_the_log(void **state)
{
    (void)state;
    struct process process;
    char content[256], what[64];
    assert_int_equal(start("pwd; echo oops >&2; exit 3", &process, NULL), 0);
    await_exit(&process);
    assert_int_equal(WEXITSTATUS(process.status), 3);
    assert_string_equal(process_describe_status(process.status, what, sizeof(what)),
                        "exit status 3");
    read_log(content, sizeof(content));
    assert_non_null(strstr(content, directory));
    assert_non_null(strstr(content, "oops"));
    process_kill(&process);
}

static void a_failed_exec_is_reported(void **state)
{
    (void)state;
    struct process process = {0};
    struct error error = {0};
    char *arguments[] = {(char[]){"/no/such/program"}, NULL};
    struct process_setup setup = {.arguments = arguments,
                                  .environment = environ,
                                  .directory = directory,
                                  .log_path = log_path};
    assert_int_equal(process_start(&setup, &process, &error), -ENOENT);
    assert_non_null(strstr(error.message, "/no/such/program"));
    setup.log_path = "/no/such/directory/log";
    assert_int_equal(process_start(&setup, &process, &error), -ENOENT);
}

/* Waits until the log has a whole line that begins with `head`; returns the number after it. */
static long await_line(const char *head)
{
    char content[256] = "";
    uint64_t deadline_ns = monotonic_now_ns() + 20 * NS_PER_S;
    const char *line = NULL;
    while (!(line && strchr(line, '\n')) && monotonic_now_ns() < deadline_ns) {
        read_log(content, sizeof(content));
        line = strstr(content, head);
    }
    if (!line)
        fail_msg("the log never said: %s", head);
    return strtol(line + strlen(head), NULL, 10);
}

static pid_t grandchild(void)
{
    return (pid_t)await_line("grandchild ");
}

static bool is_alive(pid_t pid)
{
    return kill(pid, 0) == 0;
}

/* Reads the state from /proc, because the process need not be our child. */
static char state_of(pid_t pid)
{
    char path[64], text[512];
    struct proc_stat stat;
    snprintf(path, sizeof(path), "/proc/%d/stat", pid);
    FILE *file = fopen(path, "r");
    assert_non_null(file);
    text[fread(text, 1, sizeof(text) - 1, file)] = '\0';
    fclose(file);
    assert_true(proc_parse_stat(text, &stat));
    return stat.state;
}

/* A server may stay below its shell, leave its session, lose its parent, or do both. */
static const char *const escapes[] = {
    "sleep 1000 & echo grandchild $!; wait",
    "setsid sleep 1000 & echo grandchild $!; wait",
    "(sleep 1000 & echo grandchild $!); sleep 1000",
    "(setsid sleep 1000 & echo grandchild $!); sleep 1000",
};
enum { ESCAPES = sizeof(escapes) / sizeof(escapes[0]) };

static void kill_ends_all_descendants(void **state)
{
    (void)state;
    char what[64];
    for (size_t i = 0; i < ESCAPES; i++) {
        struct process process;
        unlink(log_path);
        assert_int_equal(start(escapes[i], &process, NULL), 0);
        pid_t pid = grandchild();
        assert_true(is_alive(pid));
        process_kill(&process);
        assert_false(is_alive(pid));
        assert_string_equal(process_describe_status(process.status, what, sizeof(what)),
                            "killed by signal 9 (Killed)");
    }
}

static void descendants_are_killed_when_the_process_exits(void **state)
{
    (void)state;
    struct process process;
    unlink(log_path);
    assert_int_equal(start("setsid sleep 1000 & echo grandchild $!; exit 5", &process, NULL), 0);
    pid_t pid = grandchild();
    await_exit(&process);
    assert_false(is_alive(pid));
    assert_true(WIFEXITED(process.status));
    assert_int_equal(WEXITSTATUS(process.status), 5);
    process_kill(&process);
}

static void pause_and_resume_reach_all_descendants(void **state)
{
    (void)state;
    for (size_t i = 0; i < ESCAPES; i++) {
        struct process process;
        size_t count = 0;
        unlink(log_path);
        assert_int_equal(start(escapes[i], &process, NULL), 0);
        pid_t pid = grandchild();
        assert_int_equal(process_pause(&process, 5 * NS_PER_S, &count, NULL), 0);
        assert_int_equal(state_of(pid), 'T');
        assert_non_null(strchr("TD", state_of(process.pid))); /* D means that it waits in vfork. */
        assert_compare(count, >=, 2);
        assert_int_equal(process_resume(&process, 5 * NS_PER_S, NULL), 0);
        assert_int_not_equal(state_of(pid), 'T');
        assert_int_not_equal(state_of(process.pid), 'T');
        assert_int_equal(process_pause(&process, 5 * NS_PER_S, &count, NULL), 0);
        process_kill(&process); /* This must also kill stopped processes. */
        assert_false(is_alive(pid));
    }
}

static void a_process_whose_first_thread_has_exited_is_paused_and_killed(void **state)
{
    (void)state;
    struct process process;
    size_t count = 0;
    unlink(log_path);
    assert_int_equal(start("exec python3 -c 'import ctypes, threading, time; "
                           "threading.Thread(target=time.sleep, args=[60]).start(); "
                           "ctypes.CDLL(None).pthread_exit(0)'",
                           &process, NULL),
                     0);
    pid_t pid = process.pid;
    uint64_t deadline_ns = monotonic_now_ns() + 20 * NS_PER_S;
    while (state_of(pid) != 'Z')
        assert_compare(monotonic_now_ns(), <, deadline_ns);
    assert_int_equal(process_pause(&process, 5 * NS_PER_S, &count, NULL), 0);
    assert_int_equal(count, 1);
    process_kill(&process);
    assert_false(is_alive(pid));
}

static void a_process_that_keeps_forking_can_be_paused(void **state)
{
    (void)state;
    struct process process;
    size_t count = 0;
    assert_int_equal(start("while :; do sleep 0.001; done", &process, NULL), 0);
    for (int i = 0; i < 20; i++) {
        assert_int_equal(process_pause(&process, 5 * NS_PER_S, &count, NULL), 0);
        struct proc_tree tree;
        process_read_tree(&process, &tree);
        assert_compare(tree.count, >, 0);
        for (size_t k = 0; k < tree.count; k++) {
            assert_true(proc_tree_is_stopped(&tree, k));
            assert_int_equal(tree.items[k].top, process.pid);
        }
        proc_tree_free(&tree);
        assert_int_equal(process_resume(&process, 5 * NS_PER_S, NULL), 0);
    }
    process_kill(&process);
    struct proc_tree none;
    process_read_tree(&process, &none); /* PID 0 must not select every process. */
    assert_int_equal(none.count, 0);
    proc_tree_free(&none);
    assert_int_equal(process_pause(&process, NS_PER_S, &count, NULL), -ESRCH);
}

/* The kernel lists a child under the thread that has forked it. */
static void *fork_and_look(void *is_found)
{
    pid_t self = getpid(), child = fork();
    if (child == 0)
        _exit(pause());
    struct proc_tree tree;
    proc_read_tree(&self, 1, &tree);
    for (size_t i = 0; i < tree.count; i++)
        *(int *)is_found += tree.items[i].stat.pid == child;
    proc_tree_free(&tree);
    if (child > 0 && kill(child, SIGKILL) == 0)
        waitpid(child, NULL, 0);
    return NULL;
}

static void the_child_of_any_thread_is_listed_once(void **state)
{
    (void)state;
    pthread_t thread;
    int found = 0;
    assert_int_equal(pthread_create(&thread, NULL, fork_and_look, &found), 0);
    assert_int_equal(pthread_join(thread, NULL), 0);
    assert_int_equal(found, 1);
}

static void end_sends_sigterm_and_then_sigkill(void **state)
{
    (void)state;
    struct process process;
    unlink(log_path);
    assert_int_equal(
        start("trap 'exit 7' TERM; echo set; while :; do sleep 0.01; done", &process, NULL), 0);
    await_line("set");
    process_end(&process, 30 * NS_PER_S);
    assert_true(WIFEXITED(process.status));
    assert_int_equal(WEXITSTATUS(process.status), 7);
    unlink(log_path);
    assert_int_equal(start("trap '' TERM; echo set; while :; do sleep 0.01; done", &process, NULL),
                     0);
    await_line("set");
    process_end(&process, 50 * NS_PER_MS);
    assert_true(WIFSIGNALED(process.status));
}

/* The child stands in for sever. When it gets SIGKILL, the reapers must kill its processes. */
static void nothing_outlives_a_killed_parent(void **state)
{
    (void)state;
    for (size_t i = 0; i < ESCAPES; i++) {
        unlink(log_path);
        pid_t parent = fork();
        if (parent == 0) {
            struct process process;
            if (process_init(-1, NULL) < 0 || start(escapes[i], &process, NULL) < 0)
                _exit(1);
            for (;;)
                pause();
        }
        int fd;
        while ((fd = open(log_path, O_RDONLY)) < 0 && errno == ENOENT)
            ;
        close(fd);
        pid_t pid = grandchild();
        assert_int_not_equal(getpgid(pid), getpgrp());
        kill(parent, SIGKILL);
        waitpid(parent, NULL, 0);
        uint64_t deadline_ns = monotonic_now_ns() + 20 * NS_PER_S;
        while (is_alive(pid) && monotonic_now_ns() < deadline_ns)
            monotonic_sleep_until(monotonic_now_ns() + NS_PER_MS);
        assert_false(is_alive(pid));
        proc_kill_children(30 * NS_PER_S); /* Its reaper is now our child. */
    }
}

static void programs_are_found(void **state)
{
    (void)state;
    struct error error = {0};
    char *path = process_find_program("sh", &error);
    assert_non_null(path);
    assert_int_equal(path[0], '/');
    free(path);
    path = process_find_program("/bin/sh", &error);
    assert_string_equal(path + strlen(path) - 3, "/sh");
    free(path);
    assert_null(process_find_program("no-such-program-here", &error));
    assert_non_null(strstr(error.message, "no-such-program-here"));
    assert_null(process_find_program("./no-such-program-here", &error));
}

static int set_up(void **state)
{
    (void)state;
    if (!files_begin(directory))
        return -1;
    snprintf(log_path, sizeof(log_path), "%s/log", directory);
    return process_init(-1, NULL);
}

static int tear_down(void **state)
{
    (void)state;
    return files_end(directory);
}

/* This test must be the last, because the system call stays blocked. */
static void a_process_starts_where_close_range_is_refused(void **state)
{
    (void)state;
    assert_int_equal(kernel_refuse_call(SYSCALL_CLOSE_RANGE, EPERM), 0);
    output_goes_to_the_log(state);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(proc_stat_lines_are_parsed),
        cmocka_unit_test(the_child_of_any_thread_is_listed_once),
        cmocka_unit_test(a_socket_is_listed_while_the_process_has_it),
        cmocka_unit_test(output_goes_to_the_log),
        cmocka_unit_test(a_failed_exec_is_reported),
        cmocka_unit_test(kill_ends_all_descendants),
        cmocka_unit_test(descendants_are_killed_when_the_process_exits),
        cmocka_unit_test(pause_and_resume_reach_all_descendants),
        cmocka_unit_test(a_process_whose_first_thread_has_exited_is_paused_and_killed),
        cmocka_unit_test(a_process_that_keeps_forking_can_be_paused),
        cmocka_unit_test(end_sends_sigterm_and_then_sigkill),
        cmocka_unit_test(nothing_outlives_a_killed_parent),
        cmocka_unit_test(programs_are_found),
        cmocka_unit_test(a_process_starts_where_close_range_is_refused),
    };
    return cmocka_run_group_tests_name("process", tests, set_up, tear_down);
}
