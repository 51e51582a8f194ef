/* Tests entering a node, which here is just an init process in its own namespaces. The tests run as
 * the current user, and under root also as an ordinary user. Child processes enter the node, and
 * their exit status identifies any failure. */
#include "tests/lib/test.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <linux/capability.h>

#include "proxy/wire/lab_entry.h"
#include "tests/lib/namespaces.h"

enum { USER = 65534 };

static inline int become_user(void **state)
{
    (void)state;
    if (geteuid() == 0 && (setresgid(USER, USER, 0) || setresuid(USER, USER, 0)))
        return -1;
    return prctl(PR_SET_DUMPABLE, 1UL);
}

static inline int become_root(void **state)
{
    (void)state;
    uid_t real, effective, saved;
    if (getresuid(&real, &effective, &saved) || saved != 0)
        return 0;
    return setresuid(0, 0, 0) || setresgid(0, 0, 0) ? -1 : 0;
}

/* ThreadSanitizer starts an extra thread in each child, and a multithreaded process cannot enter a
 * user namespace. */
#ifdef __SANITIZE_THREAD__
enum { HAS_USER_NAMESPACES = false };
#define test_both(test) cmocka_unit_test(test)
#else
enum { HAS_USER_NAMESPACES = true };
#define test_both(test)                                                                            \
    cmocka_unit_test(test),                                                                        \
    {                                                                                              \
        #test "_as_user", test, become_user, become_root, NULL                                     \
    }
#endif

/* Drops the saved root IDs permanently, as an exec would. */
static void give_up_root(void)
{
    if (geteuid() != 0 &&
        (setresgid(getegid(), getegid(), getegid()) || setresuid(geteuid(), geteuid(), geteuid())))
        _exit(99);
    prctl(PR_SET_DUMPABLE, 1UL);
}

static void write_file(const char *path, const char *text)
{
    int fd = open(path, O_WRONLY | O_CLOEXEC);
    if (fd < 0 || write(fd, text, strlen(text)) < 0)
        _exit(98);
    close(fd);
}

static void make_user_namespace(void)
{
    char uids[32], gids[32];
    snprintf(uids, sizeof(uids), "%u %u 1", geteuid(), geteuid());
    snprintf(gids, sizeof(gids), "%u %u 1", getegid(), getegid());
    if (unshare(CLONE_NEWUSER))
        _exit(97);
    write_file("/proc/self/uid_map", uids);
    write_file("/proc/self/setgroups", "deny");
    write_file("/proc/self/gid_map", gids);
}

struct node {
    pid_t supervisor; /* the parent of `pid`, or 0 */
    pid_t pid;
};

static void run_init(int ready)
{
    pid_t self = getpid();
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (sethostname("node", 4) || write(ready, &self, 1) != 1)
        _exit(96);
    for (;;)
        pause();
}

/* Starts a supervisor and a node init, as a lab does. */
static struct node start_node(void)
{
    namespaces_require();
    struct node node = {0};
    int ready[2], pid_pipe[2];
    char byte;
    assert_int_equal(pipe2(ready, O_CLOEXEC), 0);
    assert_int_equal(pipe2(pid_pipe, O_CLOEXEC), 0);
    node.supervisor = fork();
    if (node.supervisor == 0) {
        give_up_root();
        if (geteuid() != 0)
            make_user_namespace();
        if (unshare(CLONE_NEWNET | CLONE_NEWPID | CLONE_NEWNS | CLONE_NEWUTS | CLONE_NEWIPC))
            _exit(95);
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        pid_t pid = fork();
        if (pid == 0)
            run_init(ready[1]);
        if (write(pid_pipe[1], &pid, sizeof(pid)) == sizeof(pid))
            waitpid(pid, NULL, 0);
        _exit(0);
    }
    close(ready[1]);
    close(pid_pipe[1]);
    assert_int_equal(read(pid_pipe[0], &node.pid, sizeof(node.pid)), sizeof(node.pid));
    assert_int_equal(read(ready[0], &byte, 1), 1);
    close(ready[0]);
    close(pid_pipe[0]);
    return node;
}

static void end_node(const struct node *node)
{
    kill(node->supervisor, SIGKILL);
    assert_int_equal(waitpid(node->supervisor, NULL, 0), node->supervisor);
}

typedef int (*child_code)(pid_t node);

/* Runs the code in a child after give_up_root, and returns its result. */
static int run(child_code code, pid_t node)
{
    int status;
    pid_t child = fork();
    if (child == 0) {
        give_up_root();
        _exit(code(node));
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_true(WIFEXITED(status));
    return WEXITSTATUS(status);
}

static bool is_in(pid_t node, const char *kind)
{
    char path[64];
    struct stat own, other;
    snprintf(path, sizeof(path), "/proc/%d/ns/%s", (int)node, kind);
    if (stat(path, &other))
        _exit(94);
    snprintf(path, sizeof(path), "/proc/thread-self/ns/%s", kind);
    if (stat(path, &own))
        _exit(93);
    return own.st_ino == other.st_ino;
}

static int join_twice(pid_t node)
{
    struct error error = {0};
    if (lab_entry_join(node, &error) || !is_in(node, "user"))
        return 1;
    if (lab_entry_join(node, &error))
        return 2;
    return is_in(node, "net") || is_in(node, "mnt") ? 3 : 0;
}

static void joining_enters_only_the_user_namespace(void **state)
{
    (void)state;
    struct node node = start_node();
    assert_int_equal(run(join_twice, node.pid), 0);
    end_node(&node);
}

static int use_network(pid_t node)
{
    struct error error = {0};
    if (lab_entry_join(node, &error) || lab_entry_use_network(node, &error))
        return 1;
    return is_in(node, "net") && !is_in(node, "mnt") ? 0 : 2;
}

static void a_thread_uses_the_nodes_network(void **state)
{
    (void)state;
    struct node node = start_node();
    assert_int_equal(run(use_network, node.pid), 0);
    end_node(&node);
}

static void *use_network_in_thread(void *context)
{
    static int failed = 1, fine = 0;
    return use_network(*(pid_t *)context) ? &failed : &fine;
}

/* Checks that the main thread keeps its namespace when another thread enters the node. */
static int thread_alone(pid_t node)
{
    struct error error = {0};
    pthread_t thread;
    void *result;
    if (lab_entry_join(node, &error) ||
        pthread_create(&thread, NULL, use_network_in_thread, &node) ||
        pthread_join(thread, &result) || *(int *)result)
        return 1;
    return is_in(node, "net") ? 2 : 0;
}

static void other_threads_keep_their_network_namespace(void **state)
{
    (void)state;
    struct node node = start_node();
    assert_int_equal(run(thread_alone, node.pid), 0);
    end_node(&node);
}

/* Runs the code in a child, and returns its result. */
static int run_inside(int (*code)(void))
{
    int status;
    pid_t child = fork();
    if (child == 0)
        _exit(code());
    return waitpid(child, &status, 0) == child && WIFEXITED(status) ? WEXITSTATUS(status) : 92;
}

static int check_inside_node(void)
{
    char name[65], directory[PATH_MAX];
    if (gethostname(name, sizeof(name)) || strcmp(name, "node") != 0)
        return 10;
    if (!getcwd(directory, sizeof(directory)) || strcmp(directory, "/usr") != 0)
        return 11;
    /* The PID is low, but not fixed, because a sanitizer may start a thread. */
    return getpid() < 10 ? 0 : 12;
}

static int enter_whole(pid_t node)
{
    struct error error = {0};
    if (chdir("/usr") || lab_entry_join(node, &error) || lab_entry_enter(node, &error))
        return 1;
    return run_inside(check_inside_node);
}

static void children_forked_after_entering_run_in_the_node(void **state)
{
    (void)state;
    struct node node = start_node();
    assert_int_equal(run(enter_whole, node.pid), 0);
    end_node(&node);
}

/* Reads one of this process's capability sets. Bit n stands for capability n. */
static unsigned long long read_set(const char *name)
{
    char line[256];
    unsigned long long set = ~0ULL;
    FILE *file = fopen("/proc/self/status", "re");
    while (file && fgets(line, sizeof(line), file))
        if (strncmp(line, name, strlen(name)) == 0)
            set = strtoull(line + strlen(name) + 1, NULL, 16);
    if (file)
        fclose(file);
    return set;
}

#define BIT(capability) (1ULL << (capability))

static int limited(void)
{
    unsigned long long user = BIT(CAP_NET_ADMIN) | BIT(CAP_NET_RAW) | BIT(CAP_NET_BIND_SERVICE);
    bool root = geteuid() == 0;
    if (lab_entry_limit(false))
        return 20;
    if (read_set("CapEff") & BIT(CAP_SYS_TIME))
        return 21;
    if (root && (read_set("CapEff") | read_set("CapBnd")) & (BIT(CAP_SYS_ADMIN) | BIT(CAP_MKNOD)))
        return 22;
    if (root)
        return (read_set("CapEff") & user) == user ? 0 : 23;
    if (read_set("CapEff") != user || read_set("CapAmb") != user)
        return 24;
    /* Without this, a program with that file capability could not be executed. */
    if (!(read_set("CapBnd") & BIT(CAP_IPC_LOCK)))
        return 25;
    return lab_entry_limit(false) ? 26 : 0; /* A second call is harmless. */
}

static int privileged(void)
{
    if (lab_entry_limit(true))
        return 30;
    if (!(read_set("CapEff") & BIT(CAP_SYS_ADMIN)))
        return 31;
    if (geteuid() != 0 && !(read_set("CapAmb") & BIT(CAP_SYS_ADMIN)))
        return 32;
    return read_set("CapEff") & BIT(CAP_SYS_TIME) ? 33 : 0;
}

static int enter_limited(pid_t node)
{
    struct error error = {0};
    if (lab_entry_join(node, &error) || lab_entry_enter(node, &error))
        return 1;
    int result = run_inside(limited);
    return result ? result : run_inside(privileged);
}

static void capabilities_that_affect_the_host_are_dropped(void **state)
{
    (void)state;
    struct node node = start_node();
    assert_int_equal(run(enter_limited, node.pid), 0);
    end_node(&node);
}

static int enter_gone(pid_t node)
{
    struct error error = {0};
    if (lab_entry_join(node, &error) != -ESRCH || !error.message[0])
        return 1;
    if (lab_entry_use_network(node, &error) != -ESRCH)
        return 2;
    return lab_entry_enter(node, &error) == -ESRCH ? 0 : 3;
}

static void entering_an_exited_node_fails(void **state)
{
    (void)state;
    struct node node = start_node();
    end_node(&node);
    /* The init dies through PR_SET_PDEATHSIG. Wait until it has been reaped. */
    while (kill(node.pid, 0) == 0 || errno != ESRCH)
        waitpid(node.pid, NULL, 0);
    assert_int_equal(run(enter_gone, node.pid), 0);
}

static int enter_foreign(pid_t node)
{
    struct error error = {0};
    if (setresgid(USER, USER, USER) || setresuid(USER, USER, USER))
        return 1;
    int join = lab_entry_join(node, &error), enter = lab_entry_enter(node, &error);
    return (join == -EACCES || join == -EPERM) && enter == -EPERM && error.message[0] ? 0 : 2;
}

static void a_user_cannot_enter_the_node_of_another_user(void **state)
{
    (void)state;
    if (geteuid() != 0)
        skip_because("this needs root");
    struct node node = start_node();
    assert_int_equal(run(enter_foreign, node.pid), 0);
    end_node(&node);
}

static int refuse(pid_t pid)
{
    struct error error = {0};
    if (lab_entry_join(pid, &error) != -EPERM || lab_entry_use_network(pid, &error) != -EPERM ||
        lab_entry_enter(pid, &error) != -EPERM)
        return 1;
    return strstr(error.message, "belongs to user 65534") ? 0
           : strstr(error.message, "not in a lab node")   ? 2
                                                          : 3;
}

/* Otherwise a malicious server could lead root into namespaces that another user controls. */
static void root_refuses_to_enter_the_node_of_another_user(void **state)
{
    (void)state;
    if (geteuid() != 0)
        skip_because("this needs root");
    if (!HAS_USER_NAMESPACES)
        skip_because("ThreadSanitizer's thread keeps a process out of a user namespace");
    assert_int_equal(become_user(NULL), 0);
    struct node node = start_node();
    assert_int_equal(become_root(NULL), 0);
    assert_int_equal(run(refuse, node.pid), 0);
    end_node(&node);
}

static void a_process_outside_a_lab_cannot_be_entered(void **state)
{
    (void)state;
    prctl(PR_SET_DUMPABLE, 1UL); /* Earlier tests changed the user, which cleared this flag. */
    assert_int_equal(run(refuse, getpid()), 2);
}

static void *pause_thread(void *context)
{
    for (;;)
        pause();
    return context;
}

static int join_with_threads(pid_t node)
{
    struct error error = {0};
    pthread_t thread;
    if (pthread_create(&thread, NULL, pause_thread, NULL))
        return 1;
    int result = lab_entry_join(node, &error);
    if (geteuid() == 0)
        return result; /* Root has no user namespace to join. */
    return result == -EINVAL && strstr(error.message, "threads") ? 0 : 2;
}

static void a_multithreaded_process_cannot_join_the_user_namespace(void **state)
{
    (void)state;
    struct node node = start_node();
    assert_int_equal(run(join_with_threads, node.pid), 0);
    end_node(&node);
}

int main(void)
{
    prctl(PR_SET_CHILD_SUBREAPER, 1UL);
    const struct CMUnitTest tests[] = {
        test_both(joining_enters_only_the_user_namespace),
        test_both(a_thread_uses_the_nodes_network),
        test_both(other_threads_keep_their_network_namespace),
        test_both(children_forked_after_entering_run_in_the_node),
        test_both(capabilities_that_affect_the_host_are_dropped),
        test_both(entering_an_exited_node_fails),
        cmocka_unit_test(a_user_cannot_enter_the_node_of_another_user),
        cmocka_unit_test_teardown(root_refuses_to_enter_the_node_of_another_user, become_root),
        cmocka_unit_test(a_process_outside_a_lab_cannot_be_entered),
        test_both(a_multithreaded_process_cannot_join_the_user_namespace),
    };
    return cmocka_run_group_tests_name("lab_entry", tests, NULL, NULL);
}
