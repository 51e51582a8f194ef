/* Fuzzes the messages between apkv nodes. Each is preceded by its length as a u32. The replica must
 * not crash, and loading its persisted changes must reproduce its state. */
#include <stdint.h>
#include <stdlib.h>

#include "examples/apkv/core/replica.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct replica *create(uint64_t identity)
{
    struct replica_config config = {.identity = identity, .peer_count = 1, .gossip_ns = 1000};
    return replica_create(&config, 1);
}

static uint64_t digest_of(const struct replica *replica)
{
    return replica_get_status(replica, 1).digest;
}

/* Restores one copy from the incremental changes and one from a full save, and compares them. */
static void check_copies(const struct replica *replica, const struct bytes *changes)
{
    struct replica *first = create(2), *second = create(3);
    struct bytes all = {0};
    const void *place = NULL;
    while (replica_save(replica, &place, 1000, &all))
        continue;
    if (replica_load(first, bytes_get(changes), bytes_length(changes)) ||
        replica_load(second, bytes_get(&all), bytes_length(&all)) ||
        digest_of(first) != digest_of(replica) || digest_of(second) != digest_of(replica))
        abort();
    bytes_free(&all);
    replica_destroy(first);
    replica_destroy(second);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct replica *replica = create(1);
    struct replica_output output = {0};
    uint64_t now_ns = 1;
    for (size_t at = 0; size - at >= 4;) {
        size_t length = bytes_read_number(data + at, 4);
        at += 4;
        if (length > size - at)
            length = size - at;
        replica_receive(replica, 0, data + at, length, now_ns, &output);
        replica_tick(replica, now_ns, &output);
        now_ns += 600;
        at += length;
    }
    check_copies(replica, &output.changes);
    replica_output_free(&output);
    replica_destroy(replica);
    return 0;
}
