#include "tests/lib/test.h"

#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "examples/apkv/server/journal.h"
#include "proxy/base/log.h"
#include "proxy/base/text.h"
#include "tests/lib/files.h"
#include "tests/unit/examples/apkv/core/run_line.h"

enum { VALUE = 1 << 20 };

static char directory[64];
static struct replica *replica;
static struct replica_output output;
static struct journal *journal;
static struct error error;

static int open_journal(const char *node)
{
    static uint64_t identity;
    struct replica_config config = {.identity = ++identity, .gossip_ns = 1};
    replica = replica_create(&config, 0);
    error = (struct error){0};
    int code = journal_open(directory, node, replica, &journal, &error);
    if (code)
        replica_destroy(replica);
    return code;
}

static void close_journal(void)
{
    journal_close(journal);
    replica_destroy(replica);
    replica_output_free(&output);
}

static int set_up(void **state)
{
    (void)state;
    log_set_level(LOG_LEVEL_ERROR);
    snprintf(directory, sizeof(directory), "/tmp/journal-XXXXXX");
    return files_begin(directory) ? 0 : -1;
}

static int tear_down(void **state)
{
    (void)state;
    return files_end(directory);
}

static const char *execute(const char *line)
{
    return run_line(replica, (struct replica_time){1, 1}, &output, line);
}

static void persist(bool durable)
{
    journal_add(journal, &output.changes);
    replica_output_clear(&output);
    if (durable)
        assert_int_equal(journal_sync(journal, &error), 0);
}

static bool file_exists(const char *name)
{
    char path[128];
    snprintf(path, sizeof(path), "%s/%s", directory, name);
    return access(path, F_OK) == 0;
}

static void synced_changes_survive_a_restart(void **state)
{
    (void)state;
    assert_int_equal(open_journal("n1"), 0);
    execute("SET k v");
    execute("INCRBY n 5");
    persist(true);
    execute("SET k lost");
    persist(false);
    assert_compare(journal_waiting_bytes(journal), >, 0);
    close_journal();
    assert_int_equal(open_journal("n1"), 0);
    assert_string_equal(execute("GET k"), "$1 v");
    assert_string_equal(execute("INCR n"), ":6"); /* The new identity adds to the old count. */
    persist(true);
    close_journal();
    assert_int_equal(open_journal("n1"), 0);
    assert_string_equal(execute("GET n"), "$1 6");
    close_journal();
}

/* Writes a value of one megabyte to one of four keys. */
static void write_large(unsigned number)
{
    static struct resp_command command = {.count = 3};
    char key[8];
    uint8_t *value = memory_allocate(VALUE);
    struct bytes reply = {0};
    memset(value, 'a' + (int)(number % 26), VALUE);
    snprintf(key, sizeof(key), "k%u", number % 4);
    command.arguments[0] = (struct resp_argument){(const uint8_t *)"SET", 3};
    command.arguments[1] = (struct resp_argument){(const uint8_t *)key, 2};
    command.arguments[2] = (struct resp_argument){value, VALUE};
    replica_execute(replica, &command, 2, (struct replica_time){1, 1}, &reply, &output);
    bytes_free(&reply);
    free(value);
}

/* Writes until a compaction begins. */
static void begin_compaction(void)
{
    bool more = false;
    for (unsigned i = 0; !more; i++) {
        assert_compare(i, <, 100);
        write_large(i);
        persist(true);
        assert_int_equal(journal_renew(journal, replica, &more, &error), 0);
    }
    assert_true(file_exists("journal-1"));
    assert_true(file_exists("journal-2"));
}

static void expect_digest(uint64_t digest)
{
    assert_int_equal(replica_get_status(replica, 0).digest, digest);
}

static void a_large_log_is_compacted(void **state)
{
    (void)state;
    bool more = true;
    unsigned portions = 0;
    assert_int_equal(open_journal("n1"), 0);
    execute("SADD s a b c");
    execute("SREM s a");
    begin_compaction();
    for (; more; portions++) {
        char line[32];
        /* Writes continue during compaction. */
        snprintf(line, sizeof(line), "SET late%u v", portions);
        execute(line);
        persist(true);
        assert_int_equal(journal_renew(journal, replica, &more, &error), 0);
    }
    assert_compare(portions, >=, 4);
    assert_false(file_exists("journal-1"));
    assert_false(file_exists("removed"));
    struct stat status;
    char path[128];
    snprintf(path, sizeof(path), "%s/journal-2/log", directory);
    assert_int_equal(stat(path, &status), 0);
    assert_compare(status.st_size, <, 6 * VALUE);
    uint64_t digest = replica_get_status(replica, 0).digest;
    close_journal();
    assert_int_equal(open_journal("n1"), 0);
    expect_digest(digest);
    close_journal();
}

static void a_crash_during_compaction_loses_nothing(void **state)
{
    (void)state;
    bool more = true;
    assert_int_equal(open_journal("n1"), 0);
    begin_compaction();
    execute("SET in-the-new-one v");
    persist(true);
    assert_int_equal(journal_renew(journal, replica, &more, &error), 0);
    uint64_t digest = replica_get_status(replica, 0).digest;
    close_journal();
    assert_int_equal(open_journal("n1"), 0);
    expect_digest(digest);
    for (more = true; more;) /* The compaction resumes after the restart. */
        assert_int_equal(journal_renew(journal, replica, &more, &error), 0);
    assert_false(file_exists("journal-1"));
    close_journal();
    assert_int_equal(open_journal("n1"), 0);
    expect_digest(digest);
    close_journal();
}

static void another_node_or_process_cannot_open_the_journal(void **state)
{
    (void)state;
    struct replica_config config = {.identity = 1, .gossip_ns = 1};
    struct replica *other = replica_create(&config, 0);
    struct journal *second;
    assert_int_equal(open_journal("n1"), 0);
    assert_int_equal(journal_open(directory, "n1", other, &second, &error), -EBUSY);
    close_journal();
    assert_int_equal(journal_open(directory, "n2", other, &second, &error), -EPERM);
    assert_non_null(strstr(error.message, "belongs to another node"));
    replica_destroy(other);
}

static void a_damaged_journal_is_reported(void **state)
{
    (void)state;
    char path[128];
    assert_int_equal(open_journal("n1"), 0);
    for (unsigned i = 0; i < 3; i++) {
        execute("INCR n");
        persist(true);
    }
    close_journal();
    snprintf(path, sizeof(path), "%s/journal-1/log", directory);
    int fd = open(path, O_RDWR | O_CLOEXEC);
    assert_int_equal(pwrite(fd, "x", 1, 60), 1);
    close(fd);
    assert_int_equal(open_journal("n1"), -EBADMSG);
    assert_non_null(strstr(error.message, "journal-1/log"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(synced_changes_survive_a_restart, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_large_log_is_compacted, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_crash_during_compaction_loses_nothing, set_up, tear_down),
        cmocka_unit_test_setup_teardown(another_node_or_process_cannot_open_the_journal, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(a_damaged_journal_is_reported, set_up, tear_down),
    };
    return cmocka_run_group_tests_name("examples/apkv/server/journal", tests, NULL, NULL);
}
