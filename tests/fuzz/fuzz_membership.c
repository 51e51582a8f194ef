/* Decodes any bytes as a membership, and as each kind of change. What is accepted must encode to
 * the same bytes, and a node must be able to adopt the membership and to drop it again. */
#include <string.h>

#include "examples/raftkv/core/raft_state.h"
#include "tests/fuzz/fuzz.h"

static void require_same(struct raft_payload *encoded, const struct raft_payload *input)
{
    require(encoded->length == input->length);
    require(memcmp(encoded->bytes, input->bytes, input->length) == 0);
    raft_payload_release(encoded);
}

static void adopt(struct raft_membership *membership)
{
    const struct raft_config config = {.node_count = 3,
                                       .names = {"n1", "n2", "n3"},
                                       .upgraded = true,
                                       .election_timeout_ns = 100,
                                       .heartbeat_ns = 20};
    struct raft *raft;
    membership->index = 1;
    struct raft_entry entry = {1, RAFT_ENTRY_MEMBERSHIP, raft_encode_membership(membership)};
    require(raft_create(&raft, &config, 0) == 0);
    require(raft_load_entry(raft, 1, &entry) == 0);
    require_same(raft_encode_membership(raft_get_membership(raft)), entry.payload);
    require(raft_quorum(raft) <= raft->counted_count);
    require(raft_load_entry(raft, 1, &(struct raft_entry){.term = 2}) == 0);
    require(raft_get_membership(raft)->index == 0 && raft_quorum(raft) == 2);
    raft_payload_release(entry.payload);
    raft_destroy(raft);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
    if (size > RAFT_PAYLOAD_MAX)
        return 0;
    struct raft_entry entry = {.payload = raft_payload_create(bytes, size)};
    struct raft_membership membership;
    if (raft_decode_membership(entry.payload, &membership)) {
        require_same(raft_encode_membership(&membership), entry.payload);
        adopt(&membership);
    }
    for (uint64_t kind = RAFT_ADD; kind <= RAFT_TRANSFER; kind++) {
        const struct raft_message message = {.code = kind, .entries = &entry, .entry_count = 1};
        struct raft_change change;
        if (raft_decode_change(&message, &change))
            require_same(raft_encode_change(&change), entry.payload);
    }
    raft_payload_release(entry.payload);
    return 0;
}
