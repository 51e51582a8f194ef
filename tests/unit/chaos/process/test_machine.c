#include "tests/lib/test.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "chaos/process/machine.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/text.h"
#include "tests/lib/files.h"

static char root[64];

static void put(const char *name, const char *content)
{
    struct text path = {0};
    text_append(&path, "%s/%s", root, name);
    for (char *slash = path.data; (slash = strchr(slash + 1, '/')); *slash = '/') {
        *slash = '\0';
        mkdir(path.data, 0777);
    }
    FILE *file = fopen(path.data, "w");
    assert_non_null(file);
    fputs(content, file);
    assert_int_equal(fclose(file), 0);
    text_free(&path);
}

static void begin_machine(const char *cgroups)
{
    snprintf(root, sizeof(root), "/tmp/sever-machine-XXXXXX");
    assert_non_null(files_begin(root));
    put("proc/stat", "cpu  9 9 9 9 9 9 9 9 0 0\ncpu0 10 1 0 20 5 0 0 0 0 0\n"
                     "cpu1 10 0 0 4 0 0 0 0 0 0\nintr 5\nprocs_running 7\n");
    put("proc/meminfo", "MemTotal: 9000 kB\nMemAvailable:    8000 kB\n");
    put("proc/vmstat", "pgfault 7\noom_kill 3\n");
    put("proc/self/cgroup", cgroups);
}

static void a_machine_without_limits_offers_everything(void **state)
{
    (void)state;
    begin_machine("0::/job\n");
    put("sys/fs/cgroup/job/cpu.max", "max 100000\n");
    put("sys/fs/cgroup/job/memory.max", "max\n");
    struct machine_state machine = machine_read(root);
    assert_int_equal(machine.millicores, 2000);
    assert_int_equal(machine.available_bytes, 8000 * 1024);
    assert_int_equal(machine.ticks, 50);
    assert_int_equal(machine.idle_ticks, 24);
    assert_int_equal(machine.nice_ticks, 1);
    assert_int_equal(machine.queue_length, 3);
    assert_int_equal(machine.kills, 3);
    assert_int_equal(files_end(root), 0);
}

static void the_ancestors_of_a_cgroup_limit_it_too(void **state)
{
    (void)state;
    begin_machine("0::/slice/job\n");
    put("sys/fs/cgroup/slice/job/cpu.max", "150000 100000\n");
    put("sys/fs/cgroup/slice/cpu.max", "50000 100000\n");
    put("sys/fs/cgroup/slice/cpu.stat", "nr_periods 12\nnr_throttled 7\n");
    put("sys/fs/cgroup/memory.max", "5000\n");
    put("sys/fs/cgroup/memory.current", "4000\n");
    put("sys/fs/cgroup/memory.stat", "anon 1000\ninactive_file 3000\n");
    struct machine_state machine = machine_read(root);
    assert_int_equal(machine.millicores, 500);
    assert_int_equal(machine.throttled_periods, 7);
    assert_int_equal(machine.available_bytes, 4000);
    assert_int_equal(files_end(root), 0);
}

static void a_container_sees_its_first_version_cgroups_at_the_top(void **state)
{
    (void)state;
    begin_machine("5:cpu,cpuacct:/docker/abc\n4:memory:/docker/abc\n1:name=systemd:/\nnonsense\n");
    put("sys/fs/cgroup/cpu,cpuacct/cpu.cfs_quota_us", "100000\n");
    put("sys/fs/cgroup/cpu,cpuacct/cpu.cfs_period_us", "100000\n");
    put("sys/fs/cgroup/memory/memory.limit_in_bytes", "6000\n");
    put("sys/fs/cgroup/memory/memory.usage_in_bytes", "1000\n");
    struct machine_state machine = machine_read(root);
    assert_int_equal(machine.millicores, 1000);
    assert_int_equal(machine.available_bytes, 5000);
    assert_int_equal(files_end(root), 0);
}

static void memory_high_limits_and_all_caches_are_available(void **state)
{
    (void)state;
    begin_machine("0::/job\n");
    put("sys/fs/cgroup/job/memory.max", "max\n");
    put("sys/fs/cgroup/job/memory.high", "9000\n");
    put("sys/fs/cgroup/job/memory.current", "8000\n");
    put("sys/fs/cgroup/job/memory.stat",
        "shmem 700\ninactive_file 1000\nactive_file 4000\nslab_reclaimable 200\n");
    assert_int_equal(machine_read(root).available_bytes, 6200);
    assert_int_equal(files_end(root), 0);
}

static void the_kills_of_other_cgroups_do_not_count(void **state)
{
    (void)state;
    begin_machine("0::/slice/job/task\n");
    put("sys/fs/cgroup/slice/memory.events", "oom 2\noom_kill 2\n");
    put("sys/fs/cgroup/slice/job/memory.events", "oom 1\noom_kill 0\n");
    assert_int_equal(machine_read(root).kills, 0);
    put("proc/self/cgroup", "4:memory:/job\n0::/\n");
    put("sys/fs/cgroup/memory/job/memory.oom_control", "oom_kill_disable 0\noom_kill 1\n");
    assert_int_equal(machine_read(root).kills, 1);
    assert_int_equal(files_end(root), 0);
}

static void the_load_of_a_cgroup_is_its_share_of_the_quota(void **state)
{
    (void)state;
    begin_machine("0::/\n");
    put("sys/fs/cgroup/cpu.max", "10000 100000\n");
    put("sys/fs/cgroup/cpu.stat", "usage_usec 4000\n");
    const struct machine_state before = machine_read(root);
    put("proc/stat", "cpu0 20 1 0 110 5 0 0 0 0 0\ncpu1 10 0 0 104 0 0 0 0 0 0\n");
    put("sys/fs/cgroup/cpu.stat", "usage_usec 100000\n");
    const struct machine_state after = machine_read(root);
    assert_int_equal(machine_find_load_percent(&before, &after), 96);
    assert_int_equal(files_end(root), 0);
}

static void our_own_work_is_never_spare(void **state)
{
    (void)state;
    begin_machine("0::/\n");
    put("proc/self/stat", "7 (sever) S 1 7 7 0 -1 0 0 0 0 0 0 0 0 0 15 -5 1 0 9 9 9\n");
    const struct machine_state before = machine_read(root);
    put("proc/stat", "cpu0 10 101 0 20 5 0 0 0 0 0\ncpu1 10 100 0 4 0 0 0 0 0 0\n");
    struct machine_state after = machine_read(root);
    assert_false(machine_was_saturated(&before, &after));
    put("proc/self/stat", "7 (sever) S 1 7 7 0 -1 0 0 0 0 0 0 0 0 0 25 5 1 0 9 9 9\n");
    after = machine_read(root);
    assert_true(machine_was_saturated(&before, &after));
    assert_int_equal(files_end(root), 0);
}

static void busy_processors_and_throttling_are_saturation(void **state)
{
    (void)state;
    const struct machine_state before = {0};
    struct machine_state after = {
        .ticks = 100, .idle_ticks = 30, .periods = 5, .throttled_periods = 1};
    assert_false(machine_was_saturated(&before, &after));
    assert_false(machine_was_saturated(&after, &before));
    after.throttled_periods = 4;
    assert_true(machine_was_saturated(&before, &after));
    assert_true(
        machine_was_saturated(&before, &(struct machine_state){.ticks = 100, .idle_ticks = 5}));
}

static void a_low_priority_leaves_time_only_while_few_threads_wait(void **state)
{
    (void)state;
    const struct machine_state before = {0};
    struct machine_state after = {.ticks = 100, .nice_ticks = 30, .queue_length = 2};
    assert_false(machine_was_saturated(&before, &after));
    after.queue_length = 20;
    assert_true(machine_was_saturated(&before, &after));
}

static void the_time_of_a_child_is_counted(void **state)
{
    (void)state;
    pid_t child = fork();
    if (child == 0) {
        while (clock() < CLOCKS_PER_SEC / 10)
            continue;
        raise(SIGSTOP);
        _exit(0);
    }
    assert_int_equal(waitpid(child, NULL, WUNTRACED), child);
    struct machine_usage usage = machine_read_descendants(getpid());
    kill(child, SIGKILL);
    assert_int_equal(waitpid(child, NULL, 0), child);
    assert_in_range(usage.processor_ns, 70 * NS_PER_MS, NS_PER_S);
    assert_compare(usage.resident_bytes, >, 0U);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_machine_without_limits_offers_everything),
        cmocka_unit_test(the_ancestors_of_a_cgroup_limit_it_too),
        cmocka_unit_test(a_container_sees_its_first_version_cgroups_at_the_top),
        cmocka_unit_test(memory_high_limits_and_all_caches_are_available),
        cmocka_unit_test(the_kills_of_other_cgroups_do_not_count),
        cmocka_unit_test(the_load_of_a_cgroup_is_its_share_of_the_quota),
        cmocka_unit_test(our_own_work_is_never_spare),
        cmocka_unit_test(busy_processors_and_throttling_are_saturation),
        cmocka_unit_test(the_time_of_a_child_is_counted),
        cmocka_unit_test(a_low_priority_leaves_time_only_while_few_threads_wait),
    };
    return cmocka_run_group_tests_name("process/machine", tests, NULL, NULL);
}
