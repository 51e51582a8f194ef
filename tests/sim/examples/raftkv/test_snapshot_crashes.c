/* Runs one real node, n1, on the model disk, while the test plays the other two. A script takes the
 * node through the migration, several snapshots of its own and two from the leader. The node is
 * stopped before each of the script's file operations in turn, and must then recover everything
 * that it has acknowledged. */
#include "tests/lib/test.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "chaos/sim/disk.h"
#include "examples/raftkv/core/raft_state.h"
#include "examples/raftkv/node/storage.h"
#include "proxy/base/crc32c.h"
#include "proxy/base/monotonic.h"

enum { MEMBERSHIP_INDEX = 5, SESSION_INDEX = 6, LAST_INDEX = 100, CHUNK = 64, ORIGIN_SIZE = 16 };

static struct fixture {
    struct raftkv_options options;
    struct node node;
    struct storage storage;
    struct sim_disk disk;
    struct store_file_operations model, counted;
    unsigned operations_left; /* The node stops before the last of these. 0 means never. */
    int truncated;            /* This file has been truncated but not synced, unless it is -1. */
    uint64_t now_ns;
    uint64_t acked_term, acked_index; /* The node has promised to remember these. */
    uint64_t acked_offset;            /* It has acknowledged this much of a snapshot. */
    struct raft_message to_n3;        /* This is the last InstallSnapshot, without its chunk. */
    struct bytes received;            /* These chunks have reached n3. */
    char log[4096];
} fixture;

/* -------------------------------------------------------------------------- the history --- */

/* Returns the term of the entry that is committed in the end. The leaders of terms 1 and 3 also
 * append entries that are lost. */
static uint64_t true_term(uint64_t index)
{
    return index == 0 ? 0 : index <= 20 ? 1 : index <= 40 ? 2 : 4;
}

static uint64_t term_in_log_of(uint64_t leader_term, uint64_t index)
{
    return true_term(index) < leader_term ? true_term(index) : leader_term;
}

static struct raft_payload *make_membership(void)
{
    return raft_encode_membership(&(struct raft_membership){
        .index = MEMBERSHIP_INDEX,
        .count = 3,
        .members = {{"n1", .voter = true}, {"n2", .voter = true}, {"n3", .voter = true}}});
}

static struct raft_entry make_entry(uint64_t index, uint64_t term)
{
    if (index == MEMBERSHIP_INDEX)
        return (struct raft_entry){term, RAFT_ENTRY_MEMBERSHIP, make_membership()};
    const uint8_t key = (uint8_t)(index % 11), value[] = {(uint8_t)index, (uint8_t)term};
    const struct resp_argument arguments[] = {{&key, 1}, {value, 2}};
    struct bytes command = {0};
    bytes_append(&command, (uint8_t[ORIGIN_SIZE]){0}, ORIGIN_SIZE);
    if (index >= SESSION_INDEX)
        sessions_encode_command(&command, index == SESSION_INDEX ? SESSIONS_OPEN : SESSIONS_ONCE,
                                SESSION_INDEX, index);
    if (index != SESSION_INDEX)
        kv_encode(&command, index % 7 ? KV_APPEND : KV_DEL, arguments, index % 7 ? 2 : 1);
    struct raft_payload *payload = raft_payload_create(bytes_get(&command), bytes_length(&command));
    bytes_free(&command);
    return (struct raft_entry){term, RAFT_ENTRY_COMMAND, payload};
}

static uint64_t digest_of(struct kv *kv, const struct sessions *sessions)
{
    struct bytes table = {0};
    sessions_encode(sessions, 0, &table);
    uint64_t digest = kv_digest(kv) + crc32c(0, bytes_get(&table), bytes_length(&table));
    bytes_free(&table);
    return digest;
}

/* These are the right state and a snapshot of it at each index. */
static uint64_t digests[LAST_INDEX + 1];
static struct bytes files[LAST_INDEX + 1];

static int make_history(void **state)
{
    struct kv *kv = kv_create();
    struct sessions sessions = {0};
    struct bytes reply = {0};
    (void)state;
    for (uint64_t index = 1; index <= LAST_INDEX; index++) {
        struct raft_entry entry = make_entry(index, true_term(index));
        struct bytes *file = &files[index];
        kv_set_index(kv, index);
        if (entry.type == RAFT_ENTRY_COMMAND)
            sessions_apply(&sessions, kv, 0, index,
                           (struct resp_argument){entry.payload->bytes + ORIGIN_SIZE,
                                                  entry.payload->length - ORIGIN_SIZE},
                           &reply);
        digests[index] = digest_of(kv, &sessions);
        const struct raft_snapshot snapshot = {index, entry.term, 0, make_membership()};
        snapshot_file_begin(file, &snapshot, kv, &sessions, 0);
        assert_true(kv_save_more(kv, SIZE_MAX));
        kv_end_saving(kv);
        snapshot_file_end(file, crc32c(0, bytes_get(file), bytes_length(file)));
        raft_payload_release(snapshot.membership);
        raft_payload_release(entry.payload);
    }
    assert_compare(kv_count(kv), >, 5);
    assert_int_equal(sessions.count, 1);
    kv_destroy(kv);
    sessions_clear(&sessions);
    bytes_free(&reply);
    return 0;
}

static int free_history(void **state)
{
    (void)state;
    for (size_t i = 0; i <= LAST_INDEX; i++)
        bytes_free(&files[i]);
    return 0;
}

/* ------------------------------------------------------------- the disk and the outlet --- */

static void count_operation(void)
{
    if (fixture.operations_left && --fixture.operations_left == 0)
        fixture.disk.power = SIM_POWER_OFF;
}

#define COUNTED(name, parameters, arguments)                                                       \
    static int counted_##name parameters                                                           \
    {                                                                                              \
        count_operation();                                                                         \
        return fixture.model.name arguments;                                                       \
    }
typedef const struct store_files *directory;
COUNTED(open, (directory in, const char *name, bool create), (in, name, create))
COUNTED(write, (directory in, int file, const void *bytes, size_t length, size_t offset),
        (in, file, bytes, length, offset))
COUNTED(truncate, (directory in, int file, size_t size), (in, file, size))
COUNTED(sync, (directory in, int file, bool data_only), (in, file, data_only))
COUNTED(rename, (directory in, const char *from, const char *to), (in, from, to))
COUNTED(remove, (directory in, const char *name), (in, name))

/* A real disk can store a new batch but lose an earlier truncation, and old batches would then
 * follow the new one. The model never does that, so these three functions check the order. */
static int checked_truncate(directory in, int file, size_t size)
{
    fixture.truncated = file;
    return counted_truncate(in, file, size);
}

static int checked_sync(directory in, int file, bool data_only)
{
    fixture.truncated = file == fixture.truncated ? -1 : fixture.truncated;
    return counted_sync(in, file, data_only);
}

static int checked_write(directory in, int file, const void *bytes, size_t length, size_t offset)
{
    assert_int_not_equal(file, fixture.truncated);
    return counted_write(in, file, bytes, length, offset);
}

static int persist(void *context, const struct raft *raft, const struct raft_actions *actions,
                   struct error *error)
{
    (void)context;
    return storage_persist(&fixture.storage, raft, actions, error);
}

static bool send_message(void *context, const struct raft_message *message)
{
    (void)context;
    if (message->type == RAFT_MESSAGE_APPEND_REPLY || message->type == RAFT_MESSAGE_SNAPSHOT_REPLY)
        fixture.acked_term = message->term;
    if (message->type == RAFT_MESSAGE_SNAPSHOT_REPLY)
        fixture.acked_offset = message->offset;
    if (message->type == RAFT_MESSAGE_APPEND_REPLY && message->success) {
        uint64_t index = message->index;
        while (term_in_log_of(message->term, index) != true_term(index))
            index--;
        fixture.acked_index = index > fixture.acked_index ? index : fixture.acked_index;
    }
    if (message->type != RAFT_MESSAGE_SNAPSHOT)
        return true;
    fixture.to_n3 = *message;
    if (message->entry_count && message->offset == bytes_length(&fixture.received))
        bytes_append(&fixture.received, message->entries[0].payload->bytes,
                     message->entries[0].payload->length);
    return true;
}

static enum node_link get_link(void *context, uint8_t node)
{
    (void)context;
    (void)node;
    return NODE_LINK_UP;
}

static size_t get_room(void *context, uint8_t node)
{
    (void)context;
    (void)node;
    return 1 << 20;
}

static uint64_t get_clock(void *context)
{
    (void)context;
    return fixture.now_ns;
}

static void write_log(void *context, enum log_level level, const char *line)
{
    size_t used = strlen(fixture.log);
    (void)context;
    if (level <= LOG_LEVEL_WARN)
        snprintf(fixture.log + used, sizeof(fixture.log) - used, "%s\n", line);
}

/* ----------------------------------------------------------------------------- the node --- */

static void make_disk(bool strict_names)
{
    static const char *argv[] = {"raftkv",
                                 "--id",
                                 "n1",
                                 "--data",
                                 "data",
                                 "--snapshot-bytes",
                                 "700B",
                                 "--snapshot-chunk",
                                 "16B",
                                 "--peers",
                                 "n1=127.0.0.1:1,n2=127.0.0.1:2,n3=127.0.0.1:3"};
    enum options_action action;
    struct error error = {0};
    memset(&fixture, 0, sizeof(fixture));
    assert_int_equal(raftkv_options_parse(sizeof(argv) / sizeof(argv[0]), (char **)(uintptr_t)argv,
                                          &fixture.options, &action, &error),
                     0);
    fixture.now_ns = NS_PER_S;
    fixture.disk.model = disk_create(&(struct disk_options){strict_names, 1 << 20, false}, NULL);
}

/* Starts the node, which ends at once if its store can't be opened. */
static void start(void)
{
    const struct node_setup setup = {.options = &fixture.options,
                                     .outlet = {.persist = persist,
                                                .send = send_message,
                                                .link = get_link,
                                                .room = get_room,
                                                .clock_ns = get_clock,
                                                .log = write_log},
                                     .origin = 1};
    struct error error = {0};
    struct store_files data = sim_disk_files(&fixture.disk, 7);
    fixture.model = fixture.counted = *data.operations;
    fixture.counted.open = counted_open;
    fixture.counted.write = checked_write;
    fixture.counted.truncate = checked_truncate;
    fixture.counted.sync = checked_sync;
    fixture.counted.rename = counted_rename;
    fixture.counted.remove = counted_remove;
    data.operations = &fixture.counted;
    fixture.disk.power = SIM_POWER_ON;
    fixture.truncated = -1;
    fixture.log[0] = '\0';
    assert_int_equal(node_open(&fixture.node, &setup, fixture.now_ns, &error), 0);
    node_set_time(&fixture.node, fixture.now_ns);
    if (storage_open(&fixture.storage, &fixture.node, &data, &error))
        node_fail(&fixture.node, error.message);
    node_start(&fixture.node, fixture.now_ns);
}

static void stop(void)
{
    node_close(&fixture.node);
    store_close(fixture.storage.store);
    fixture.operations_left = 0;
}

static void finish(void)
{
    stop();
    disk_free(fixture.disk.model);
    bytes_free(&fixture.received);
}

/* Gives the node a turn, after at most `steps` file operations of its background job. */
static void turn(unsigned steps)
{
    struct node *node = &fixture.node;
    for (; steps > 0 && !node->ended && snapshot_job(node); steps--)
        if (store_job_step(snapshot_job(node)))
            snapshot_finish_job(node);
    if (!node->ended)
        node_turn(node);
}

static void run_until_idle(void)
{
    struct node *node = &fixture.node;
    for (unsigned idle = 0; idle < 2 && !node->ended;) {
        turn(1);
        idle = snapshot_job(node) || node_has_work(node) ? 0 : idle + 1;
    }
}

static void deliver(uint8_t from, struct raft_message message, struct raft_entry entry)
{
    message.entries = &entry;
    message.entry_count = entry.payload != NULL;
    if (!fixture.node.ended)
        node_receive(&fixture.node, from, &message);
    raft_payload_release(entry.payload);
    turn(2);
}

/* The leader of `term` sends its entries one at a time, and commits those up to `commit`. */
static void append(uint64_t term, uint64_t first, uint64_t last, uint64_t commit)
{
    for (uint64_t index = first; index <= last; index++)
        deliver(1,
                (struct raft_message){.type = RAFT_MESSAGE_APPEND,
                                      .term = term,
                                      .index = index - 1,
                                      .log_term = term_in_log_of(term, index - 1),
                                      .commit = index < commit ? index : commit},
                make_entry(index, term_in_log_of(term, index)));
}

/* The leader of term 4 sends the beginning of its snapshot at `index`. */
static void send_snapshot(uint64_t index, size_t length)
{
    size_t size = bytes_length(&files[index]);
    for (size_t at = 0; at < length && at < size; at += CHUNK)
        deliver(1,
                (struct raft_message){.type = RAFT_MESSAGE_SNAPSHOT,
                                      .term = 4,
                                      .index = index,
                                      .log_term = true_term(index),
                                      .size = size,
                                      .offset = at},
                (struct raft_entry){
                    .type = RAFT_ENTRY_COMMAND,
                    .payload = raft_payload_create(bytes_get(&files[index]) + at,
                                                   size - at < CHUNK ? size - at : CHUNK)});
}

static void run_script(void)
{
    append(1, 1, 25, 20);
    append(2, 21, 40, 40); /* This truncates the entries 21 to 25. */
    append(3, 41, 55, 40);
    send_snapshot(45, 2 * CHUNK); /* This transfer is abandoned. */
    send_snapshot(50, SIZE_MAX);  /* This snapshot conflicts with the log, which goes on to 55. */
    run_until_idle();
    append(4, 51, 64, 64);
    send_snapshot(75, SIZE_MAX); /* This one is beyond the log, and interrupts the node's own. */
    run_until_idle();
    append(4, 76, 95, 95);
    run_until_idle();
}

/* --------------------------------------------------------------------------- the checks --- */

static void check_state(void)
{
    struct node *node = &fixture.node;
    if (node->ended)
        fail_msg("the node has stopped: %s", fixture.log);
    assert_int_equal(digest_of(node->kv, &node->sessions), digests[node->applied_index]);
}

static void check_recovery(void)
{
    const struct raft *raft = fixture.node.raft;
    check_state();
    assert_compare(raft_get_status(raft, fixture.now_ns).term, >=, fixture.acked_term);
    assert_compare(raft_last_index(raft), >=, fixture.acked_index);
    for (uint64_t index = raft_first_index(raft); index <= raft_last_index(raft); index++) {
        const struct raft_entry *entry = raft_get_entry(raft, index);
        struct raft_entry expected = make_entry(index, entry->term);
        assert_true(index > fixture.acked_index || entry->term == true_term(index));
        assert_int_equal(raft_term_at(raft, index - 1), term_in_log_of(entry->term, index - 1));
        assert_int_equal(entry->type, expected.type);
        assert_int_equal(entry->payload->length, expected.payload->length);
        assert_memory_equal(entry->payload->bytes, expected.payload->bytes, entry->payload->length);
        raft_payload_release(expected.payload);
    }
}

enum crash { KILL, POWER_LOSS, TORN_POWER_LOSS };

static void crash(enum crash kind, uint64_t seed)
{
    const struct disk_fault fault = {
        .kind = DISK_POWER_OFF, .seed = seed, .torn = kind == TORN_POWER_LOSS};
    struct disk_effect effect;
    stop();
    if (kind != KILL)
        assert_int_equal(disk_inject(fixture.disk.model, &fault, &effect), 0);
}

/* Returns false if the script has fewer operations. The recovery is interrupted too, first before
 * its first operation, then before its second, and so on until it succeeds. */
static bool crash_before(unsigned operation, enum crash kind, bool strict_names)
{
    make_disk(strict_names);
    fixture.operations_left = operation;
    start();
    run_script();
    bool interrupted = fixture.disk.power == SIM_POWER_OFF;
    for (unsigned limit = 1; fixture.disk.power == SIM_POWER_OFF; limit++) {
        crash(kind, operation * 100 + limit);
        fixture.operations_left = limit;
        start();
    }
    check_recovery();
    /* What the node has recovered must be durable, even if only the page cache had it. */
    uint64_t last = raft_last_index(fixture.node.raft);
    crash(POWER_LOSS, 0);
    start();
    check_recovery();
    assert_int_equal(raft_last_index(fixture.node.raft), last);
    /* It must also be able to go on, and to compact its log. */
    append(9,
           (fixture.acked_index > fixture.node.snapshots.index ? fixture.acked_index
                                                               : fixture.node.snapshots.index) +
               1,
           LAST_INDEX, LAST_INDEX);
    snapshot_request(&fixture.node);
    run_until_idle();
    crash(kind, operation);
    start();
    check_recovery();
    assert_int_equal(fixture.node.applied_index, LAST_INDEX);
    assert_compare(store_log_bytes(fixture.storage.store), <, 2000);
    finish();
    return interrupted;
}

static void crash_everywhere(enum crash kind, bool strict_names)
{
    unsigned operation = 1;
    while (crash_before(operation, kind, strict_names))
        operation++;
    assert_compare(operation, >, 200);
}

static void the_script_takes_and_installs_snapshots(void **state)
{
    (void)state;
    make_disk(false);
    start();
    run_script();
    check_state();
    assert_int_equal(fixture.node.applied_index, 95);
    assert_compare(fixture.node.snapshots.taken, >=, 3);
    assert_int_equal(fixture.node.snapshots.installed, 2);
    assert_int_equal(fixture.node.snapshots.handle_count, 1);
    assert_string_equal(fixture.log, "");
    finish();
}

static void a_kill_loses_nothing(void **state)
{
    (void)state;
    crash_everywhere(KILL, true);
}

static void a_power_loss_on_ext4_loses_nothing(void **state)
{
    (void)state;
    crash_everywhere(POWER_LOSS, false);
    crash_everywhere(TORN_POWER_LOSS, false);
}

static void a_power_loss_with_strict_names_loses_nothing(void **state)
{
    (void)state;
    crash_everywhere(POWER_LOSS, true);
    crash_everywhere(TORN_POWER_LOSS, true);
}

static void a_damaged_transfer_is_not_installed(void **state)
{
    struct bytes *file = &files[50];
    (void)state;
    for (size_t at = 0; at < bytes_length(file); at++) {
        make_disk(false);
        start();
        file->data[at] ^= 1;
        send_snapshot(50, SIZE_MAX);
        run_until_idle();
        file->data[at] ^= 1;
        assert_int_equal(fixture.node.applied_index, 0);
        assert_non_null(strstr(fixture.log, "received a damaged snapshot"));
        send_snapshot(50, SIZE_MAX);
        run_until_idle();
        assert_int_equal(fixture.node.applied_index, 50);
        check_state();
        finish();
    }
}

static void a_damaged_snapshot_file_is_refused(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 40; seed++) {
        struct disk_effect effect;
        const struct disk_fault fault = {
            .kind = seed % 2 ? DISK_CORRUPT : DISK_TRUNCATE, .path = "snapshot", .seed = seed};
        make_disk(false);
        start();
        send_snapshot(50, SIZE_MAX);
        run_until_idle();
        stop();
        assert_int_equal(disk_inject(fixture.disk.model, &fault, &effect), 0);
        start();
        assert_true(fixture.node.ended);
        assert_non_null(strstr(fixture.log, "data/snapshot is damaged"));
        finish();
    }
}

static void fill_disk(bool full)
{
    const struct disk_fault fault = {.kind = full ? DISK_FULL : DISK_HEALTHY, .path = "snapshot*"};
    struct disk_effect effect;
    assert_int_equal(disk_inject(fixture.disk.model, &fault, &effect), 0);
}

static void a_node_starts_and_runs_without_room_for_a_snapshot(void **state)
{
    (void)state;
    make_disk(false);
    fill_disk(true);
    start();
    append(9, 1, 30, 30);
    stop();
    start();
    append(9, 31, 60, 60);
    run_until_idle();
    check_state();
    assert_int_equal(fixture.node.applied_index, 60);
    assert_non_null(strstr(fixture.log, "no room for a snapshot"));
    fill_disk(false);
    node_set_time(&fixture.node, fixture.now_ns += NS_PER_S);
    run_until_idle();
    assert_int_equal(fixture.node.snapshots.index, 60);
    finish();
}

static void a_transfer_that_does_not_fit_is_repeated(void **state)
{
    (void)state;
    make_disk(false);
    start();
    send_snapshot(50, 2 * CHUNK);
    fill_disk(true);
    send_snapshot(50, SIZE_MAX);
    run_until_idle();
    assert_non_null(strstr(fixture.log, "no room for a snapshot"));
    assert_int_equal(fixture.node.snapshots.handle_count, 0);
    fill_disk(false);
    node_set_time(&fixture.node, fixture.now_ns += NS_PER_S);
    send_snapshot(50, SIZE_MAX);
    run_until_idle();
    assert_int_equal(fixture.node.applied_index, 50);
    check_state();
    finish();
}

static void an_abandoned_transfer_does_not_prevent_snapshots(void **state)
{
    (void)state;
    make_disk(false);
    start();
    send_snapshot(50, 2 * CHUNK);
    append(9, 1, 30, 30);
    run_until_idle();
    assert_compare(fixture.node.snapshots.taken, >, 0);
    assert_int_equal(fixture.node.snapshots.handle_count, 1);
    check_state();
    finish();
}

static void reply(uint8_t from, enum raft_message_type type, uint64_t index, uint64_t offset)
{
    deliver(from,
            (struct raft_message){
                .type = type, .term = 10, .success = true, .index = index, .offset = offset},
            (struct raft_entry){0});
}

/* Makes n1 the leader, which offers its snapshot at index 60 to n3. */
static void offer_snapshot(void)
{
    struct node *node = &fixture.node;
    make_disk(false);
    start();
    append(9, 1, 60, 60);
    snapshot_request(node);
    run_until_idle();
    node_set_time(node, fixture.now_ns += NS_PER_S);
    turn(0);
    reply(1, RAFT_MESSAGE_PRE_VOTE_REPLY, 0, 0);
    reply(1, RAFT_MESSAGE_VOTE_REPLY, 0, 0);
    deliver(2,
            (struct raft_message){
                .type = RAFT_MESSAGE_APPEND_REPLY, .term = 10, .index = 60, .conflict = 1},
            (struct raft_entry){0});
    assert_int_equal(fixture.to_n3.index, 60);
}

/* n3 rejects every transfer after its first chunks, so the checksum is never sent. */
static void a_leader_stops_sending_a_damaged_snapshot(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed <= 40; seed++) {
        struct disk_effect effect;
        const struct disk_fault fault = {.kind = DISK_CORRUPT, .path = "snapshot", .seed = seed};
        offer_snapshot();
        if (seed > 0)
            assert_int_equal(disk_inject(fixture.disk.model, &fault, &effect), 0);
        for (size_t attempt = 0; attempt < fixture.to_n3.size / 16; attempt++) {
            reply(2, RAFT_MESSAGE_SNAPSHOT_REPLY, 60, 0);
            deliver(
                2,
                (struct raft_message){.type = RAFT_MESSAGE_SNAPSHOT_REPLY, .term = 10, .index = 60},
                (struct raft_entry){0});
        }
        assert_int_equal(fixture.node.ended, seed > 0);
        assert_int_equal(strstr(fixture.log, "data/snapshot is damaged") != NULL, seed > 0);
        finish();
    }
}

/* The test plays a leader that keeps eight chunks in flight, as the real one does. */
static void a_slow_disk_slows_the_transfer_down(void **state)
{
    static const uint8_t value[RAFT_CHUNK_BYTES];
    const struct raft_snapshot snapshot = {50, 4, 0, make_membership()};
    struct kv *kv = kv_create();
    struct bytes file = {0};
    (void)state;
    for (uint8_t key = 0; key < 64; key++)
        kv_restore(kv, &(struct kv_item){.key = {&key, 1}, .value = {value, sizeof(value)}});
    snapshot_file_begin(&file, &snapshot, kv, &(struct sessions){0}, 0);
    assert_true(kv_save_more(kv, SIZE_MAX));
    snapshot_file_end(&file, crc32c(0, bytes_get(&file), bytes_length(&file)));
    make_disk(false);
    start();
    size_t sent = 0, size = bytes_length(&file);
    for (unsigned round = 0; fixture.node.applied_index == 0; round++) {
        size_t length = size - sent < RAFT_CHUNK_BYTES ? size - sent : RAFT_CHUNK_BYTES;
        struct raft_entry chunk = {0};
        struct raft_message message = {.type = RAFT_MESSAGE_SNAPSHOT,
                                       .term = 4,
                                       .index = 50,
                                       .size = size,
                                       .offset = sent,
                                       .entries = &chunk};
        if (length > 0 && sent < fixture.acked_offset + 8 * RAFT_CHUNK_BYTES) {
            chunk.payload = raft_payload_create(bytes_get(&file) + sent, length);
            message.entry_count = 1;
            sent += length;
        }
        node_receive(&fixture.node, 1, &message);
        raft_payload_release(chunk.payload);
        turn(round < 100 ? 0 : 3); /* At first, the disk does nothing. */
        if (round == 99)
            assert_in_range(sent, RAFT_BACKLOG_BYTES, RAFT_BACKLOG_BYTES + 10 * RAFT_CHUNK_BYTES);
        assert_compare(round, <, 1000);
    }
    assert_int_equal(kv_digest(fixture.node.kv), kv_digest(kv));
    raft_payload_release(snapshot.membership);
    kv_destroy(kv);
    bytes_free(&file);
    finish();
}

static void a_snapshot_is_due_before_the_log_is_full(void **state)
{
    const uint64_t mib = 1 << 20, huge = 4 * RAFT_LOG_BYTES_MAX;
    (void)state;
    assert_false(snapshot_is_log_long(1000, 3 * mib, 4 * mib, 100));
    assert_false(snapshot_is_log_long(1000, 5 * mib, 4 * mib, 3 * mib));
    assert_true(snapshot_is_log_long(1000, 6 * mib, 4 * mib, 3 * mib));
    assert_true(snapshot_is_log_long(1000, RAFT_LOG_BYTES_MAX / 2, 4 * mib, huge));
    assert_true(snapshot_is_log_long(1000, RAFT_LOG_BYTES_MAX / 2, huge, 100));
    assert_true(snapshot_is_log_long(RAFT_LOG_ENTRIES_MAX / 2, 500 * mib, 4 * mib, huge));
}

/* n1 leads, n2 acknowledges everything, and n3 takes one chunk for each newer snapshot. */
static void a_slow_follower_gets_a_snapshot_that_has_been_replaced(void **state)
{
    struct node *node = &fixture.node;
    struct snapshot_reader reader = {0};
    (void)state;
    offer_snapshot();
    for (size_t at = 0; at < fixture.to_n3.size; at += 16) {
        reply(2, RAFT_MESSAGE_SNAPSHOT_REPLY, 60, at);
        struct raft_entry entry = make_entry(raft_last_index(node->raft) + 1, 10);
        node_step(node, (struct raft_event){.type = RAFT_EVENT_PROPOSE, .payload = entry.payload},
                  &node->actions);
        raft_payload_release(entry.payload);
        turn(0);
        reply(1, RAFT_MESSAGE_APPEND_REPLY, raft_last_index(node->raft), 0);
        snapshot_request(node);
        run_until_idle();
        assert_int_equal(node->snapshots.index, raft_last_index(node->raft));
        assert_int_equal(node->snapshots.handle_count, 2);
    }
    assert_true(snapshot_reader_add(&reader, bytes_get(&fixture.received),
                                    bytes_length(&fixture.received)));
    assert_true(snapshot_reader_is_complete(&reader));
    assert_int_equal(digest_of(reader.kv, &reader.sessions), digests[60]);
    reply(2, RAFT_MESSAGE_APPEND_REPLY, 60, 0);
    run_until_idle();
    assert_int_equal(node->snapshots.handle_count, 1);
    snapshot_reader_clear(&reader);
    finish();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_script_takes_and_installs_snapshots),
        cmocka_unit_test(a_kill_loses_nothing),
        cmocka_unit_test(a_power_loss_on_ext4_loses_nothing),
        cmocka_unit_test(a_power_loss_with_strict_names_loses_nothing),
        cmocka_unit_test(a_damaged_transfer_is_not_installed),
        cmocka_unit_test(a_damaged_snapshot_file_is_refused),
        cmocka_unit_test(a_node_starts_and_runs_without_room_for_a_snapshot),
        cmocka_unit_test(a_transfer_that_does_not_fit_is_repeated),
        cmocka_unit_test(an_abandoned_transfer_does_not_prevent_snapshots),
        cmocka_unit_test(a_leader_stops_sending_a_damaged_snapshot),
        cmocka_unit_test(a_slow_disk_slows_the_transfer_down),
        cmocka_unit_test(a_snapshot_is_due_before_the_log_is_full),
        cmocka_unit_test(a_slow_follower_gets_a_snapshot_that_has_been_replaced),
    };
    return cmocka_run_group_tests_name("raftkv snapshots and crashes", tests, make_history,
                                       free_history);
}
