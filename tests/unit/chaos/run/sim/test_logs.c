#include "tests/lib/test.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "chaos/experiment/experiment.h"
#include "chaos/run/sim/logs.h"
#include "tests/lib/files.h"

static char names[2][RULESET_NAME_MAX] = {"n1", "n2"};

static void expect_marks(const struct nemesis_log *log, const uint64_t (*marks)[2], size_t count)
{
    assert_int_equal(log->count, count);
    for (size_t i = 0; i < count; i++) {
        assert_int_equal(log->marks[i].at_ns, marks[i][0]);
        assert_int_equal(log->marks[i].length, marks[i][1]);
    }
}

static void log_lengths_are_recorded_from_the_start_of_the_workload(void **state)
{
    (void)state;
    char path[] = "/tmp/sever-sim-logs-XXXXXX", content[64] = "";
    struct sim_logs logs = {0};
    struct experiment experiment = {.cluster = {.nodes = names, .node_count = 2}};
    struct report report = {.experiment = &experiment, .directory = path, .observed.start_ns = 100};
    struct error error = {0};
    assert_true(files_begin(path));
    report.directory_fd = open(path, O_RDONLY | O_DIRECTORY);
    run_sim_logs_add(&logs, 0, 10, "one");
    run_sim_logs_add(&logs, 0, 100, "two");
    run_sim_logs_add(&logs, 0, 150, "three");
    run_sim_logs_add(&logs, 0, 150, "four");
    assert_int_equal(run_sim_logs_write(&logs, &report, &error), 0);
    expect_marks(&report.observed.logs[0], (const uint64_t[][2]){{100, 8}, {150, 19}}, 2);
    expect_marks(&report.observed.logs[1], (const uint64_t[][2]){{100, 0}}, 1);
    int file = openat(report.directory_fd, "n1/log", O_RDONLY);
    assert_int_equal(read(file, content, sizeof(content)), 19);
    assert_string_equal(content, "one\ntwo\nthree\nfour\n");
    close(file);
    close(report.directory_fd);
    run_sim_logs_free(&logs);
    assert_int_equal(files_end(path), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(log_lengths_are_recorded_from_the_start_of_the_workload)};
    return cmocka_run_group_tests_name("sim_logs", tests, NULL, NULL);
}
