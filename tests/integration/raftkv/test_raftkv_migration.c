/* Starts raftkv on directories that earlier versions have written.
 *
 * Each directory in raftkv_data is named after the commit whose server wrote it. The server ran as
 * `raftkv --id n1`, and was killed after each of these two lines of commands.
 *
 *     SET greeting hello; SET gone soon; INCR counter; INCR counter
 *     DEL gone; CAS greeting hello goodbye; INCR counter */
#include "tests/integration/raftkv/raftkv_cluster.h"

#include <sys/stat.h>

static const char *path_of(const char *name)
{
    static char path[128];
    snprintf(path, sizeof(path), "%s/n1/%s", cluster.directory, name);
    return path;
}

static size_t read_file(const char *path, char *bytes, size_t size)
{
    FILE *file = fopen(path, "r");
    assert_non_null(file);
    size_t length = fread(bytes, 1, size - 1, file);
    bytes[length] = '\0';
    fclose(file);
    return length;
}

static void copy_file(const char *commit, const char *name)
{
    const char *source = getenv("SEVER_SOURCE_DIR");
    char path[4096], bytes[4096];
    snprintf(path, sizeof(path), "%s/tests/integration/raftkv/raftkv_data/%s/%s",
             source ? source : ".", commit, name);
    size_t length = read_file(path, bytes, sizeof(bytes));
    FILE *copy = fopen(path_of(name), "w");
    assert_non_null(copy);
    assert_int_equal(fwrite(bytes, 1, length, copy), length);
    assert_int_equal(fclose(copy), 0);
}

static void restart_and_read(const char *counter)
{
    kill_node(0, SIGKILL);
    start_node(0);
    await_reply(0, "GET counter", counter);
    await_reply(0, "GET greeting", "goodbye");
    await_reply(0, "GET gone", "(nil)");
}

static void await_snapshot(void)
{
    uint64_t end = monotonic_now_ns() + WAIT_LIMIT_MS * NS_PER_MS;
    struct stat log;
    while (stat(path_of("log"), &log) || log.st_size > 20) {
        assert_compare(monotonic_now_ns(), <, end);
        monotonic_sleep_until(monotonic_now_ns() + 5 * NS_PER_MS);
    }
}

static void migrate(const char *commit)
{
    char text[REPLY_MAX];
    assert_int_equal(mkdir(path_of(""), 0700), 0);
    copy_file(commit, "identity");
    copy_file(commit, "log");
    snprintf(cluster.peers, sizeof(cluster.peers), "n1=%s:16379", cluster.host[0]);
    cluster.extra[0] = "--election-timeout=100ms";
    restart_and_read("3");
    assert_true(query_node(0, "INCR counter", text));
    assert_string_equal(text, "4");
    /* Earlier versions accept only an identity that begins with "raftkv 1". */
    read_file(path_of("identity"), text, sizeof(text));
    assert_string_equal(text,
                        "raftkv 2\nnode n1\ncluster n1\nincarnation 0\n"
                        "This directory needs a version of raftkv that supports snapshots.\n");
    cluster.extra[1] = "--snapshot-bytes=600B";
    restart_and_read("4");
    await_snapshot(); /* The file that the earlier version wrote is empty then. */
    restart_and_read("4");
    assert_true(log_has(0, "snapshot read: 2 keys"));
}

static void a_directory_of_20eb6d5_migrates(void **state)
{
    (void)state;
    migrate("20eb6d5");
}

static void a_directory_of_12e7472_migrates(void **state)
{
    (void)state;
    migrate("12e7472");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        CLUSTER_TEST(a_directory_of_20eb6d5_migrates),
        CLUSTER_TEST(a_directory_of_12e7472_migrates),
    };
    files_find_built("bin/raftkv", program, sizeof(program));
    return cmocka_run_group_tests_name("integration/raftkv_migration", tests, NULL, NULL);
}
