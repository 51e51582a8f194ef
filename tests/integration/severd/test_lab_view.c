/* Tests which parts of the host a node can access, and which are private to the node. */
#include "tests/lib/test.h"

#include <sched.h>
#include <sys/mount.h>

#include "tests/integration/lib/lab_fixture.h"

/* Runs a script in a node and returns its exit code. Use tabs in it, since spaces split
 * arguments. */
static int sh(struct fixture *fixture, const char *node, const char *options, const char *script,
              struct text *output)
{
    char command[512];
    snprintf(command, sizeof(command), "lab exec %s%s -- sh -c %s", node, options, script);
    return ctl(fixture, output, command);
}

static void a_node_cannot_change_global_sysctls(void **state)
{
    static const char *const shared[] = {
        "/proc/sys/kernel/core_pattern", "/proc/sys/vm/swappiness", "/proc/sysrq-trigger",
        "/sys/kernel/mm/transparent_hugepage/enabled", "/sys/fs/cgroup/cgroup.procs"};
    struct fixture *fixture = *state;
    struct text output = {0};
    char script[128];
    must(fixture, "lab up 2");
    assert_int_equal(
        sh(fixture, "n1", "", "grep\t-q\tCapPrm.*0000000000000000\t/proc/1/status", &output), 0);
    for (size_t i = 0; i < sizeof(shared) / sizeof(shared[0]); i++) {
        if (access(shared[i], F_OK))
            continue;
        snprintf(script, sizeof(script), ":\t>>%s", shared[i]); /* opens it, and writes nothing */
        assert_int_not_equal(sh(fixture, "n1", "", script, &output), 0);
    }
    text_free(&output);
}

static void a_node_can_change_its_network_sysctls(void **state)
{
    struct fixture *fixture = *state;
    struct text output = {0};
    if (access("/proc/sys/net/ipv4/ip_forward", W_OK))
        skip_because("/proc/sys is read-only here, as in many containers");
    child_needs("ip");
    must(fixture, "lab up 2");
    assert_int_equal(sh(fixture, "n1", "", "echo\t1\t>/proc/sys/net/ipv4/ip_forward", &output), 0);
    assert_int_equal(sh(fixture, "n2", "", "cat\t/proc/sys/net/ipv4/ip_forward", &output), 0);
    assert_string_equal(text_get(&output), "0\n");
    assert_int_equal(sh(fixture, "n1", "", "ip\tlink\tadd\tbr0\ttype\tbridge", &output), 0);
    text_free(&output);
}

static void sysfs_shows_the_nodes_devices(void **state)
{
    struct fixture *fixture = *state;
    struct text output = {0};
    if (access("/proc/sys/net/ipv4/ip_forward", W_OK))
        skip_because("/proc/sys is read-only here, as in many containers");
    child_needs("ip");
    must(fixture, "lab up 2");
    must(fixture, "lab exec n1 -- ip link add br0 mtu 1234 type bridge");
    assert_int_equal(ctl(fixture, &output, "lab exec n1 -- cat /sys/class/net/br0/mtu"), 0);
    assert_string_equal(text_get(&output), "1234\n");
    assert_int_not_equal(sh(fixture, "n1", "", ":\t>>/sys/class/net/br0/mtu", &output), 0);
    assert_int_equal(ctl(fixture, &output, "lab exec n2 -- ls /sys/class/net/br0"), 2);
    text_free(&output);
}

static void only_privileged_commands_can_mount(void **state)
{
    struct fixture *fixture = *state;
    struct text output = {0};
    static const char script[] = "mount\t-t\ttmpfs\tnone\t/mnt";
    must(fixture, "lab up 1");
    assert_int_not_equal(sh(fixture, "n1", "", script, &output), 0);
    /* mount(8) itself looks at the user's id */
    static const char direct[] = "mount\t-t\ttmpfs\tnone\t/mnt&&grep\t-q\t/mnt\t/proc/self/mounts";
    if (!fixture->as_nobody)
        assert_int_equal(sh(fixture, "n1", " --privileged", direct, &output), 0);
    assert_int_equal(
        sh(fixture, "n1", " --privileged", "grep\t-q\tCapEff.*f.....$\t/proc/self/status", &output),
        0);
    text_free(&output);
}

/* The file requests a capability that an ordinary process lacks. */
static void programs_with_file_capabilities_start(void **state)
{
    struct fixture *fixture = *state;
    struct text output = {0};
    char command[600], directory[] = "/tmp/sever-test-XXXXXX";
    if (geteuid() != 0)
        skip_because("this needs root");
    child_needs("setcap");
    assert_non_null(mkdtemp(directory));
    assert_int_equal(chmod(directory, 0755), 0);
    snprintf(command, sizeof(command),
             "cp /bin/true %s/true && setcap cap_ipc_lock,cap_sys_nice,cap_net_raw=ep %s/true",
             directory, directory);
    const char *make[] = {"sh", "-c", command, NULL};
    assert_int_equal(child_run(make, NULL, NULL, &output), 0);
    must(fixture, "lab up 1");
    snprintf(command, sizeof(command), "lab exec n1 -- %s/true", directory);
    must(fixture, command);
    const char *remove[] = {"rm", "-r", directory, NULL};
    child_run(remove, NULL, NULL, &output);
    text_free(&output);
}

static void a_node_can_have_private_directories(void **state)
{
    struct fixture *fixture = *state;
    struct text output = {0};
    char directory[] = "/dev/shm/sever-test-XXXXXX", script[256];
    assert_non_null(mkdtemp(directory));
    assert_int_equal(chmod(directory, 0777), 0);
    must(fixture, "lab up 2 --private /run,/dev/shm,/tmp");
    snprintf(script, sizeof(script), "touch\t/dev/shm/mine\t/tmp/mine&&mkdir\t%s", directory);
    assert_int_equal(sh(fixture, "n1", "", script, &output), 0);
    assert_int_not_equal(sh(fixture, "n2", "", "ls\t/dev/shm/mine", &output), 0);
    assert_int_equal(sh(fixture, "n1", "", "ls\t/tmp/mine", &output), 0); /* another program */
    must(fixture, "clock n2 +10h");                                       /* its page is in /tmp */
    int64_t now = wall_now_ns() / (int64_t)NS_PER_S;
    assert_int_equal(ctl(fixture, &output, "lab exec n2 -- date +%s"), 0);
    assert_compare(strtol(text_get(&output), NULL, 10), >=, now + 36000);
    assert_int_not_equal(access("/tmp/mine", F_OK), 0);
    must(fixture, "lab down");
    assert_int_equal(ctl(fixture, &output, "lab up 2 --private /nowhere"), 1);
    assert_non_null(strstr(text_get(&output), "/nowhere: No such file"));
    assert_int_equal(ctl(fixture, &output, "lab up 2 --private /etc"), 1);
    assert_non_null(strstr(text_get(&output), "cannot be private"));
    assert_int_equal(rmdir(directory), 0);
    text_free(&output);
}

/* Runs severd as root in a private network. The host and the nodes reach each other directly,
 * unless the host already has a route to those addresses. */
static void the_host_is_in_the_lab(void **state)
{
    const struct fixture *fixture = *state;
    static const char script[] =
        "cd $(mktemp -d) && PATH=${1%/*}:$PATH SEVER_URL=unix:$PWD/s; export SEVER_URL\n"
        "ip link set lo up; severd --listen $SEVER_URL 2>log & until [ -S s ]; do :; done\n"
        "severctl lab up 2 && severctl lab port n1 2379 || exit\n"
        "severctl lab exec n1 -- $2 serve 2379 & $2 serve 2380 &\n"
        "until echo 5 | $2 talk 10.77.0.1 2379 25000; do :; done; echo n1 answers\n"
        "until echo 5 | severctl lab exec n2 -- $2 talk gateway 2380 25000; do :; done\n"
        "echo the host answers; severctl lab connections\n"
        "(SEVER_URL=unix:$PWD/t; severd --listen $SEVER_URL 2>>log & until [ -S t ]; do :; done\n"
        " severctl lab up 2 --subnet 10.93.0.0/24,fd93::/64 && severctl lab port n1 2379\n"
        " ip route get 10.93.0.1 && ip route get 10.77.0.1 && echo in both; severctl lab down)\n"
        "severctl lab down\n"
        "[ $(ip -br link | wc -l) = 1 ] && echo nothing left\n"
        "ip route add 10.77.0.0/16 dev lo; ip monitor address >seen &\n"
        "mark() { until grep -q $1 seen; do ip address add $1 dev lo; ip address del $1 dev lo; "
        "done; }\n"
        "mark 10.1.1.1/32; severctl lab up 2 && severctl lab port n1 2379; mark 10.1.1.2/32\n"
        "[ $(ip -br link | wc -l) = 1 ] && ! grep 10.77 seen && echo left alone; rm -r $PWD";
    struct text output = {0};
    if (geteuid() != 0 || fixture->as_nobody)
        skip_because("this variant does not run as root");
    child_needs("ip");
    const char *words[] = {"timeout", "100",          "unshare",         "--net",       "--pid",
                           "--fork",  "--kill-child", "--mount-proc",    "sh",          "-c",
                           script,    "sh",           fixture->severctl, fixture->self, NULL};
    child_run(words, NULL, NULL, &output);
    static const char *const reported[] = {"n1 answers", "the host answers", "in both",
                                           "nothing left", "left alone"};
    for (size_t i = 0; i < sizeof(reported) / sizeof(reported[0]); i++)
        if (!strstr(text_get(&output), reported[i]))
            fail_msg("not told: %s\n%s", reported[i], text_get(&output));
    text_free(&output);
}

/* Mounts a private /run that appears to have nscd. */
static void become_one_with_nscd(struct severd *severd)
{
    (void)severd;
    if (unshare(CLONE_NEWNS) || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) ||
        mount("tmpfs", "/var/run", "tmpfs", 0, NULL) || mkdir("/var/run/nscd", 0755) ||
        mkdir("/var/run/nscd/socket", 0755))
        _exit(126);
}

static void nodes_do_not_use_the_hosts_nscd(void **state)
{
    struct fixture *fixture = *state;
    struct text output = {0};
    if (geteuid() != 0 || fixture->as_nobody)
        skip_because("this variant does not run as root");
    severd_stop(&fixture->severd);
    launch(fixture, become_one_with_nscd);
    must(fixture, "lab up 2");
    assert_int_equal(sh(fixture, "n1", "", "ls\t/var/run/nscd", &output), 0);
    assert_string_equal(text_get(&output), "");
    text_free(&output);
}

/* Finds the local address by connecting a UDP socket, which sends no packet. */
static int print_own_address(void)
{
    struct address far, own = {.length = sizeof(own.storage)};
    char text[ADDRESS_TEXT_MAX];
    int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (address_parse("192.0.2.1:53", &far, NULL) ||
        connect(fd, (struct sockaddr *)&far.storage, far.length) ||
        getsockname(fd, (struct sockaddr *)&own.storage, &own.length))
        return role_fail(errno, monotonic_now_ns());
    printf("own %s\n", address_format(&own, text));
    send(fd, text, 1, 0); /* a question to a name server outside */
    if (!role_wait(fd, POLLIN, monotonic_now_ns() + WAIT_LIMIT_MS * NS_PER_MS))
        return role_fail(0, monotonic_now_ns());
    return recv(fd, text, 1, 0) < 0 ? role_fail(errno, monotonic_now_ns()) : 0;
}

static void outside_addresses_are_unreachable_at_once(void **state)
{
    struct fixture *fixture = *state;
    struct child child;
    must(fixture, "lab up 2");
    start(fixture, &child, "n2", "own");
    read_result(&child, "own 10.77.0.2:");
    read_result(&child, "failed ENETUNREACH");
    child_kill(&child);
    start(fixture, &child, "n2", "talk 192.0.2.1 80 25000");
    read_result(&child, "failed ENETUNREACH");
    child_kill(&child);
    start(fixture, &child, "n2", "talk nosuch.example 80 25000");
    read_result(&child, "failed name");
    child_kill(&child);
}

int main(int argc, char **argv)
{
    if (argc > 1 && strcmp(argv[1], "own") == 0)
        return print_own_address();
    if (argc > 1)
        return role_main(argc, argv);
    const struct CMUnitTest tests[] = {
        LAB_TEST(the_host_is_in_the_lab),
        LAB_TEST(a_node_cannot_change_global_sysctls),
        LAB_TEST(a_node_can_change_its_network_sysctls),
        LAB_TEST(sysfs_shows_the_nodes_devices),
        LAB_TEST(only_privileged_commands_can_mount),
        LAB_TEST(programs_with_file_capabilities_start),
        LAB_TEST(outside_addresses_are_unreachable_at_once),
        LAB_TEST(nodes_do_not_use_the_hosts_nscd),
        LAB_TEST(a_node_can_have_private_directories),
    };
    return cmocka_run_group_tests_name("integration/lab_view", tests, NULL, NULL);
}
