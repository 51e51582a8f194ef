#include "tests/lib/test.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "examples/common/store/batch.h"
#include "examples/common/store/store.h"
#include "proxy/base/text.h"
#include "tests/lib/files.h"

enum { LOG_MAX = 64, DISK_MAX = 8192 };

/* This model of Linux's page cache replaces the C library's calls on the log. A write is readable
 * at once, and durable after the next sync. A failed sync marks the pages clean, so the next one
 * succeeds without writing them. */
static struct {
    ino_t log; /* Only the file with this inode is modelled. */
    uint8_t bytes[DISK_MAX];
    size_t size;
    bool dirty[DISK_MAX];
    unsigned syncs;
    int sync_error, cut_error, read_error; /* the errno to inject into each operation, or 0 */
    unsigned directory_sync;               /* the number of the directory sync that fails, or 0 */
} disk;

static bool is_log(int fd)
{
    struct stat status;
    return disk.log && fstat(fd, &status) == 0 && status.st_ino == disk.log;
}

static int sync_file(int fd, long number)
{
    struct stat status;
    if (fstat(fd, &status) == 0 && S_ISDIR(status.st_mode) && disk.directory_sync &&
        --disk.directory_sync == 0) {
        errno = EIO;
        return -1;
    }
    if (!is_log(fd))
        return (int)syscall(number, fd);
    disk.syncs++;
    if (!disk.sync_error)
        disk.size = fstat(fd, &status) == 0 ? (size_t)status.st_size : 0;
    for (size_t at = 0; at < DISK_MAX; at++) {
        if (disk.dirty[at] && !disk.sync_error && at < disk.size &&
            pread(fd, &disk.bytes[at], 1, (off_t)at) != 1)
            abort();
        disk.dirty[at] = false;
    }
    errno = disk.sync_error;
    return disk.sync_error ? -1 : 0;
}

int fdatasync(int fd)
{
    return sync_file(fd, SYS_fdatasync);
}

int fsync(int fd)
{
    return sync_file(fd, SYS_fsync);
}

ssize_t pwrite(int fd, const void *bytes, size_t length, off_t offset)
{
    ssize_t wrote = (ssize_t)syscall(SYS_pwrite64, fd, bytes, length, offset);
    for (size_t at = (size_t)offset; is_log(fd) && wrote > 0 && at < DISK_MAX; at++)
        disk.dirty[at] |= at < (size_t)(offset + wrote);
    return wrote;
}

int ftruncate(int fd, off_t size)
{
    errno = disk.cut_error;
    return disk.cut_error ? -1 : (int)syscall(SYS_ftruncate, fd, size);
}

int madvise(void *address, size_t length, int advice)
{
    errno = disk.read_error;
    return disk.read_error ? -1 : (int)syscall(SYS_madvise, address, length, advice);
}

/* The state that the visitor has loaded. */
struct replica {
    uint64_t term;
    uint8_t vote;
    uint64_t last;
    uint64_t terms[LOG_MAX + 1];
    char texts[LOG_MAX + 1][32];
    int refuse; /* what entry() returns */
};

static int take_hard_state(void *context, uint64_t term, uint8_t vote)
{
    struct replica *replica = context;
    replica->term = term;
    replica->vote = vote;
    return 0;
}

static int take_entry(void *context, uint64_t index, const struct store_entry *entry)
{
    struct replica *replica = context;
    assert_compare(index, <=, LOG_MAX);
    replica->last = index;
    replica->terms[index] = entry->term;
    replica->texts[index][0] = '\0';
    if (entry->bytes)
        snprintf(replica->texts[index], sizeof(replica->texts[index]), "%.*s", (int)entry->length,
                 (const char *)entry->bytes);
    return replica->refuse;
}

struct fixture {
    char root[32];
    char directory[64];
    char log[80];
    struct store *store;
    struct store_report report;
    struct replica replica;
    struct error error;
};

static int open_store(struct fixture *fixture)
{
    struct store_visitor visitor = {
        .context = &fixture->replica, .hard_state = take_hard_state, .entry = take_entry};
    memset(&fixture->replica, 0, sizeof(fixture->replica));
    fixture->error = (struct error){0};
    return store_open(fixture->directory, "n1", "n1,n2,n3", &visitor, &fixture->store,
                      &fixture->report, &fixture->error);
}

static void reopen(struct fixture *fixture)
{
    store_close(fixture->store);
    fixture->store = NULL;
    assert_int_equal(open_store(fixture), 0);
}

static void add(struct fixture *fixture, uint64_t index, uint64_t term, const char *text)
{
    struct store_entry entry = {term, (const uint8_t *)text, text ? (uint32_t)strlen(text) : 0,
                                false};
    store_add_entry(fixture->store, index, &entry);
}

static void sync_store(struct fixture *fixture)
{
    assert_int_equal(store_sync(fixture->store, &fixture->error), 0);
}

/* Writes three batches. The first has a hard state and two entries, and the others one entry
 * each. */
static void fill(struct fixture *fixture)
{
    store_add_hard_state(fixture->store, 3, 1);
    add(fixture, 1, 1, NULL);
    add(fixture, 2, 3, "first");
    sync_store(fixture);
    add(fixture, 3, 3, "second");
    sync_store(fixture);
    add(fixture, 4, 3, "third");
    sync_store(fixture);
}

static int set_up(void **state)
{
    struct fixture *fixture = memory_allocate_zeroed(1, sizeof(*fixture));
    snprintf(fixture->root, sizeof(fixture->root), "/tmp/store-XXXXXX");
    assert_non_null(files_begin(fixture->root));
    snprintf(fixture->directory, sizeof(fixture->directory), "%s/data", fixture->root);
    snprintf(fixture->log, sizeof(fixture->log), "%s/log", fixture->directory);
    assert_int_equal(open_store(fixture), 0);
    *state = fixture;
    return 0;
}

static int tear_down(void **state)
{
    struct fixture *fixture = *state;
    char path[96];
    store_close(fixture->store);
    memset(&disk, 0, sizeof(disk));
    if (!files_are_kept()) {
        unlink(fixture->log);
        snprintf(path, sizeof(path), "%s/identity", fixture->directory);
        unlink(path);
        rmdir(fixture->directory);
        assert_int_equal(rmdir(fixture->root), 0); /* This fails if a temporary file is left. */
    }
    free(fixture);
    return 0;
}

/* Starts modelling the disk, with the log's current content as durable. */
static void follow_disk(const struct fixture *fixture)
{
    struct stat status;
    int fd = open(fixture->log, O_RDONLY);
    assert_compare(fd, >=, 0);
    assert_int_equal(fstat(fd, &status), 0);
    disk.log = status.st_ino;
    disk.size = (size_t)read(fd, disk.bytes, DISK_MAX);
    assert_int_equal(disk.size, status.st_size);
    close(fd);
}

/* Simulates a power loss, which discards all unsynced data. */
static void fail_power(struct fixture *fixture)
{
    store_close(fixture->store);
    fixture->store = NULL;
    int fd = open(fixture->log, O_WRONLY | O_TRUNC);
    assert_int_equal(write(fd, disk.bytes, disk.size), disk.size);
    close(fd);
}

static off_t log_size(const struct fixture *fixture)
{
    struct stat status;
    assert_int_equal(stat(fixture->log, &status), 0);
    return status.st_size;
}

static void flip_byte(const struct fixture *fixture, off_t at)
{
    uint8_t byte;
    int fd = open(fixture->log, O_RDWR);
    assert_compare(fd, >=, 0);
    assert_int_equal(pread(fd, &byte, 1, at), 1);
    byte ^= 0x40;
    assert_int_equal(pwrite(fd, &byte, 1, at), 1);
    close(fd);
}

static void synced_entries_survive_reopening(void **state)
{
    struct fixture *fixture = *state;
    fill(fixture);
    add(fixture, 5, 3, "never synced");
    reopen(fixture);
    assert_int_equal(fixture->report.batches, 3);
    assert_int_equal(fixture->report.torn_at, 0);
    assert_int_equal(fixture->replica.term, 3);
    assert_int_equal(fixture->replica.vote, 1);
    assert_int_equal(fixture->replica.last, 4);
    assert_int_equal(fixture->replica.terms[1], 1);
    assert_string_equal(fixture->replica.texts[1], "");
    assert_string_equal(fixture->replica.texts[4], "third");
    add(fixture, 5, 4, "after");
    sync_store(fixture);
    reopen(fixture);
    assert_string_equal(fixture->replica.texts[5], "after");
}

static void an_empty_sync_writes_nothing(void **state)
{
    struct fixture *fixture = *state;
    off_t before = log_size(fixture);
    sync_store(fixture);
    assert_int_equal(log_size(fixture), before);
}

static void truncations_survive_reopening(void **state)
{
    struct fixture *fixture = *state;
    fill(fixture);
    store_add_truncation(fixture->store, 9); /* This index is beyond the end of the log. */
    store_add_truncation(fixture->store, 3);
    add(fixture, 3, 5, "other");
    sync_store(fixture);
    reopen(fixture);
    assert_int_equal(fixture->replica.last, 3);
    assert_int_equal(fixture->replica.terms[3], 5);
    assert_string_equal(fixture->replica.texts[3], "other");
    add(fixture, 4, 5, "next"); /* The next index follows the truncated log. */
    sync_store(fixture);
    reopen(fixture);
    assert_int_equal(fixture->replica.last, 4);
}

/* Wherever the last batch is torn, it is removed and the earlier batches stay intact. */
static void a_tail_torn_at_any_byte_is_truncated(void **state)
{
    struct fixture *fixture = *state;
    fill(fixture);
    off_t before = log_size(fixture);
    for (off_t keep = before + 1;; keep++) {
        add(fixture, 5, 3, "torn");
        sync_store(fixture);
        if (keep >= log_size(fixture))
            break;
        assert_int_equal(truncate(fixture->log, keep), 0);
        reopen(fixture);
        assert_int_equal(fixture->report.torn_at, before);
        assert_int_equal(fixture->report.torn_bytes, keep - before);
        assert_int_equal(fixture->replica.last, 4);
        assert_int_equal(log_size(fixture), before);
    }
}

static void a_damaged_last_batch_is_truncated(void **state)
{
    struct fixture *fixture = *state;
    fill(fixture);
    off_t before = log_size(fixture);
    add(fixture, 5, 3, "torn");
    sync_store(fixture);
    flip_byte(fixture, log_size(fixture) - 2);
    reopen(fixture);
    assert_int_equal(fixture->report.torn_at, before);
    assert_int_equal(fixture->replica.last, 4);
}

/* A flipped byte before the last batch is corruption, and the error gives its location. */
static void damage_before_a_good_batch_is_refused(void **state)
{
    struct fixture *fixture = *state;
    fill(fixture);
    off_t end = log_size(fixture);
    add(fixture, 5, 3, "last");
    sync_store(fixture);
    store_close(fixture->store);
    fixture->store = NULL;
    for (off_t at = 0; at < end; at++) {
        flip_byte(fixture, at);
        assert_int_equal(open_store(fixture), -EBADMSG);
        assert_non_null(strstr(fixture->error.message, "/log: offset "));
        flip_byte(fixture, at);
    }
    assert_int_equal(open_store(fixture), 0); /* The failed attempts have changed nothing. */
    assert_int_equal(fixture->replica.last, 5);
}

/* A client's value that looks like a later batch must not be taken for one in a torn write. */
static void a_forged_batch_in_a_torn_tail_is_cut(void **state)
{
    struct fixture *fixture = *state;
    fill(fixture);
    off_t before = log_size(fixture);
    struct text forged = {0}, body = {0};
    uint8_t header[BATCH_HEADER_BYTES];
    batch_add_hard_state(&body, 9, 1);
    batch_make_header(header, 0, 7, body.data, body.length);
    text_append_bytes(&forged, header, sizeof(header));
    text_append_bytes(&forged, body.data, body.length);
    struct store_entry entry = {3, (const uint8_t *)forged.data, (uint32_t)forged.length, false};
    store_add_entry(fixture->store, 5, &entry);
    text_free(&body);
    text_free(&forged);
    add(fixture, 6, 3, "torn");
    sync_store(fixture);
    assert_int_equal(truncate(fixture->log, log_size(fixture) - 1), 0);
    reopen(fixture);
    assert_int_equal(fixture->report.torn_at, before);
    assert_int_equal(fixture->replica.last, 4);
}

static void zeros_after_the_end_are_a_torn_tail(void **state)
{
    struct fixture *fixture = *state;
    fill(fixture);
    off_t before = log_size(fixture);
    assert_int_equal(truncate(fixture->log, before + 5000), 0);
    reopen(fixture);
    assert_int_equal(fixture->report.torn_at, before);
    assert_int_equal(fixture->report.torn_bytes, 5000);
}

static void another_node_or_cluster_is_refused(void **state)
{
    struct fixture *fixture = *state;
    struct store *other = NULL;
    struct store_visitor visitor = {
        .context = &fixture->replica, .hard_state = take_hard_state, .entry = take_entry};
    store_close(fixture->store);
    fixture->store = NULL;
    assert_int_equal(
        store_open(fixture->directory, "n2", "n1,n2,n3", &visitor, &other, NULL, &fixture->error),
        -EPERM);
    assert_non_null(strstr(fixture->error.message, "another node or cluster"));
    assert_int_equal(
        store_open(fixture->directory, "n1", "n1,n2", &visitor, &other, NULL, &fixture->error),
        -EPERM);
    assert_null(other);
    assert_int_equal(open_store(fixture), 0);
}

static void a_second_process_is_refused(void **state)
{
    struct fixture *fixture = *state;
    struct store *held = fixture->store;
    assert_int_equal(open_store(fixture), -EBUSY);
    assert_non_null(strstr(fixture->error.message, "in use"));
    fixture->store = held;
}

static void a_visitor_error_fails_the_open(void **state)
{
    struct fixture *fixture = *state;
    fill(fixture);
    store_close(fixture->store);
    fixture->store = NULL;
    struct replica refusing = {.refuse = -EINVAL};
    struct store_visitor visitor = {
        .context = &refusing, .hard_state = take_hard_state, .entry = take_entry};
    assert_int_equal(store_open(fixture->directory, "n1", "n1,n2,n3", &visitor, &fixture->store,
                                NULL, &fixture->error),
                     -EINVAL);
    assert_null(fixture->store);
}

static void an_invalid_directory_path_is_an_error(void **state)
{
    struct fixture *fixture = *state;
    struct store *store = NULL;
    struct store_visitor visitor = {
        .context = &fixture->replica, .hard_state = take_hard_state, .entry = take_entry};
    assert_int_equal(
        store_open("/nowhere/at/all", "n1", "n1", &visitor, &store, NULL, &fixture->error),
        -ENOENT);
    assert_int_equal(store_open(fixture->log, "n1", "n1", &visitor, &store, NULL, &fixture->error),
                     -ENOTDIR);
}

/* A write that runs out of space returns an error, and the earlier batches stay intact. */
static void a_failing_write_is_an_error(void **state)
{
    struct fixture *fixture = *state;
    struct rlimit before, small;
    fill(fixture);
    off_t size = log_size(fixture);
    assert_int_equal(getrlimit(RLIMIT_FSIZE, &before), 0);
    small = before;
    small.rlim_cur = (rlim_t)size + 10;
    struct sigaction ignore = {.sa_handler = SIG_IGN}, old;
    assert_int_equal(sigaction(SIGXFSZ, &ignore, &old), 0);
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &small), 0);
    add(fixture, 5, 3, "does not fit");
    int code = store_sync(fixture->store, &fixture->error);
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &before), 0);
    assert_int_equal(sigaction(SIGXFSZ, &old, NULL), 0);
    assert_int_equal(code, -EFBIG);
    assert_non_null(strstr(fixture->error.message, "can't sync"));
    reopen(fixture);
    assert_int_equal(fixture->replica.last, 4);
    assert_int_equal(log_size(fixture), size); /* The partial batch is truncated at once. */
}

/* A batch that was acknowledged, or loaded at startup, must survive a power loss. */
static void a_failed_sync_never_counts_as_durable(void **state)
{
    struct fixture *fixture = *state;
    fill(fixture);
    follow_disk(fixture);
    for (unsigned turn = 0; turn < 2; turn++) {
        disk.cut_error = turn ? EIO : 0; /* A failed truncation imitates a kill during fdatasync. */
        add(fixture, 5, 3, "lost?");
        disk.sync_error = EIO;
        assert_int_equal(store_sync(fixture->store, &fixture->error), -EIO);
        assert_non_null(strstr(fixture->error.message, "can't sync"));
        store_close(fixture->store);
        fixture->store = NULL;
        assert_int_equal(open_store(fixture), -EIO); /* the disk still fails */
        assert_null(fixture->store);
        assert_non_null(strstr(fixture->error.message, "can't sync"));
        disk.sync_error = disk.cut_error = 0;
        assert_int_equal(open_store(fixture), 0);
        uint64_t reported = fixture->replica.last;
        assert_int_equal(reported, turn ? 5 : 4);
        fail_power(fixture);
        assert_int_equal(open_store(fixture), 0);
        assert_int_equal(fixture->replica.last, reported);
    }
    assert_string_equal(fixture->replica.texts[5], "lost?");
}

static void a_disk_that_cannot_read_is_an_error(void **state)
{
    struct fixture *fixture = *state;
    store_close(fixture->store);
    fixture->store = NULL;
    disk.read_error = EFAULT;
    assert_int_equal(open_store(fixture), -EIO);
    assert_non_null(strstr(fixture->error.message, "can't read"));
    disk.read_error = EINVAL; /* Old kernels lack MADV_POPULATE_READ. */
    assert_int_equal(open_store(fixture), 0);
}

/* -------------------------------------------------------------------------- missing files --- */

static void remove_file(const struct fixture *fixture, const char *name)
{
    char path[96];
    snprintf(path, sizeof(path), "%s/%s", fixture->directory, name);
    assert_int_equal(unlink(path), 0);
}

/* A node that starts without its log has forgotten votes and acknowledged entries. */
static void a_lost_log_is_refused(void **state)
{
    struct fixture *fixture = *state;
    fill(fixture);
    store_close(fixture->store);
    fixture->store = NULL;
    remove_file(fixture, "log");
    for (unsigned turn = 0; turn < 2; turn++) { /* The first attempt must not create a log. */
        assert_int_equal(open_store(fixture), -ENOENT);
        assert_non_null(strstr(fixture->error.message, "/log is missing"));
    }
    remove_file(fixture, "identity");
    assert_int_equal(open_store(fixture), 0); /* a new node */
}

/* A file whose name could not be synced is removed, and the next start creates it again. */
static void a_failed_creation_is_redone_at_the_next_start(void **state)
{
    struct fixture *fixture = *state;
    /* The syncs are for the parent, the directory, the log and the identity. */
    for (unsigned sync = 1; sync <= 4; sync++) {
        store_close(fixture->store);
        fixture->store = NULL;
        remove_file(fixture, "log");
        remove_file(fixture, "identity");
        assert_int_equal(rmdir(fixture->directory), 0);
        disk.directory_sync = sync;
        assert_int_equal(open_store(fixture), -EIO);
        assert_int_equal(disk.directory_sync, 0);
        assert_int_equal(access(fixture->directory, F_OK), sync == 1 ? -1 : 0);
        assert_int_equal(access(fixture->log, F_OK), sync <= 3 ? -1 : 0);
        assert_int_equal(open_store(fixture), 0);
    }
}

static void a_lost_identity_is_refused(void **state)
{
    struct fixture *fixture = *state;
    store_close(fixture->store);
    remove_file(fixture, "identity");
    assert_int_equal(open_store(fixture), 0); /* A crash during creation can leave this state. */
    fill(fixture);
    store_close(fixture->store);
    fixture->store = NULL;
    remove_file(fixture, "identity");
    assert_int_equal(open_store(fixture), -EPERM);
    assert_non_null(strstr(fixture->error.message, "identity is missing"));
}

/* ------------------------------------------------------------------------------ the format --- */

static void write_file(const struct fixture *fixture, const char *name, const void *bytes,
                       size_t length)
{
    char path[96];
    snprintf(path, sizeof(path), "%s/%s", fixture->directory, name);
    int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC, 0600);
    assert_int_equal(write(fd, bytes, length), length);
    close(fd);
}

/* These are the exact bytes that an earlier version wrote in format 1. */
static void format_1_opens(void **state)
{
    static const char identity[] = "raftkv 1\nnode n1\ncluster n1,n2,n3\n";
    static const uint8_t log[] = {
        0x72, 0x61, 0x66, 0x74, 0x6b, 0x76, 0x20, 0x6c, 0x6f, 0x67, 0x20, 0x32, 0xbb, 0xa0, 0x76,
        0x7c, 0xc4, 0x5a, 0xb5, 0xea, 0x52, 0x6b, 0x76, 0x42, 0x55, 0x00, 0x00, 0x00, 0x01, 0x00,
        0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0xbb, 0xf2, 0x2a, 0xb6, 0x01, 0x02, 0x00, 0x00, 0x00,
        0x00, 0x00, 0x00, 0x00, 0x01, 0x03, 0x01, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x01,
        0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x03, 0x02, 0x00,
        0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x02, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x01,
        0x05, 0x00, 0x00, 0x00, 0x66, 0x69, 0x72, 0x73, 0x74, 0x03, 0x03, 0x00, 0x00, 0x00, 0x00,
        0x00, 0x00, 0x00, 0x02, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x01, 0x04, 0x00, 0x00,
        0x00, 0x67, 0x6f, 0x6e, 0x65, 0x52, 0x6b, 0x76, 0x42, 0x2f, 0x00, 0x00, 0x00, 0x02, 0x00,
        0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x5e, 0xd1, 0x71, 0x5e, 0x02, 0x03, 0x00, 0x00, 0x00,
        0x00, 0x00, 0x00, 0x00, 0x03, 0x03, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x03, 0x00,
        0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x01, 0x06, 0x00, 0x00, 0x00, 0x73, 0x65, 0x63, 0x6f,
        0x6e, 0x64, 0x01, 0x03, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0xff,
    };
    struct fixture *fixture = *state;
    store_close(fixture->store);
    write_file(fixture, "identity", identity, sizeof(identity) - 1);
    write_file(fixture, "log", log, sizeof(log));
    assert_int_equal(open_store(fixture), 0);
    assert_int_equal(fixture->report.batches, 2);
    assert_int_equal(fixture->report.torn_at, 0);
    assert_int_equal(fixture->replica.term, 3);
    assert_int_equal(fixture->replica.vote, 255);
    assert_int_equal(fixture->replica.last, 3);
    assert_int_equal(fixture->replica.terms[1], 1);
    assert_string_equal(fixture->replica.texts[1], "");
    assert_int_equal(fixture->replica.terms[2], 2);
    assert_string_equal(fixture->replica.texts[2], "first");
    assert_int_equal(fixture->replica.terms[3], 3);
    assert_string_equal(fixture->replica.texts[3], "second");
}

static int play(const void *bytes, size_t length)
{
    struct replay replay = {0};
    uint8_t *copy = memory_allocate(length); /* This lets a sanitizer see the end. */
    memcpy(copy, bytes, length);
    int code = batch_play(copy, length, &replay);
    free(copy);
    free(replay.entries);
    return code;
}

static void invalid_items_in_an_intact_batch_are_refused(void **state)
{
    struct store_entry noop = {.term = 1};
    struct text body = {0};
    (void)state;
    batch_add_entry(&body, 2, &noop); /* It leaves a gap. */
    assert_int_equal(play(body.data, body.length), -EBADMSG);
    text_clear(&body);
    batch_add_truncation(&body, 1); /* There is nothing to truncate. */
    assert_int_equal(play(body.data, body.length), -EBADMSG);
    text_clear(&body);
    batch_add_hard_state(&body, 1, 0);
    batch_add_entry(&body, 1, &noop);
    batch_add_checkpoint(&body, 1, 1);
    for (size_t length = 1; length < body.length; length++)
        assert_int_equal(play(body.data, length), length == 10 || length == 32 ? 0 : -EBADMSG);
    assert_int_equal(play("\x09", 1), -EBADMSG); /* This item is unknown. */
    text_free(&body);
}

#define STORE_TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        STORE_TEST(synced_entries_survive_reopening),
        STORE_TEST(an_empty_sync_writes_nothing),
        STORE_TEST(truncations_survive_reopening),
        STORE_TEST(a_tail_torn_at_any_byte_is_truncated),
        STORE_TEST(a_damaged_last_batch_is_truncated),
        STORE_TEST(damage_before_a_good_batch_is_refused),
        STORE_TEST(a_forged_batch_in_a_torn_tail_is_cut),
        STORE_TEST(zeros_after_the_end_are_a_torn_tail),
        STORE_TEST(another_node_or_cluster_is_refused),
        STORE_TEST(a_second_process_is_refused),
        STORE_TEST(a_visitor_error_fails_the_open),
        STORE_TEST(an_invalid_directory_path_is_an_error),
        STORE_TEST(a_failing_write_is_an_error),
        STORE_TEST(a_failed_sync_never_counts_as_durable),
        STORE_TEST(a_disk_that_cannot_read_is_an_error),
        STORE_TEST(a_lost_log_is_refused),
        STORE_TEST(a_lost_identity_is_refused),
        STORE_TEST(a_failed_creation_is_redone_at_the_next_start),
        STORE_TEST(format_1_opens),
        STORE_TEST(invalid_items_in_an_intact_batch_are_refused),
    };
    return cmocka_run_group_tests_name("examples/common/store", tests, NULL, NULL);
}
