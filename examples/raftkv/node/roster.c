/* The roster is the state machine's metadata (kv.h), so it outlives the log. It omits the founders,
 * and has a line break before and after each name. */
#include "examples/raftkv/node/roster.h"

#include <stdio.h>

bool roster_has(const struct node *node, const char *name)
{
    const struct common_options *common = &node->options->common;
    const struct resp_argument roster = kv_get_metadata(node->kv);
    char line[RAFT_NAME_MAX + 3];
    size_t length = (size_t)snprintf(line, sizeof(line), "\n%s\n", name);
    if (node->options->bugs) /* Larger snapshots would change the timing of recorded failures. */
        return true;
    for (uint8_t i = 0; i < common->node_count; i++)
        if (strcmp(common->nodes[i].name, name) == 0)
            return true;
    for (size_t at = 0; at + length <= roster.length; at++)
        if (memcmp(roster.bytes + at, line, length) == 0)
            return true;
    return false;
}

void roster_add(struct node *node, const struct raft_payload *membership)
{
    struct raft_membership decoded;
    if (!raft_decode_membership(membership, &decoded))
        return;
    for (uint8_t i = 0; i < decoded.count; i++) {
        if (roster_has(node, decoded.members[i].name))
            continue;
        const struct resp_argument old = kv_get_metadata(node->kv);
        struct bytes roster = {0};
        bytes_append(&roster, old.bytes, old.length);
        bytes_append_format(&roster, "\n%s\n", decoded.members[i].name);
        if (bytes_length(&roster) > KV_VALUE_MAX) /* The oldest names make room. */
            bytes_consume(&roster, bytes_length(&roster) - KV_VALUE_MAX);
        kv_set_index(node->kv, node->applied_index);
        kv_set_metadata(node->kv, bytes_get(&roster), bytes_length(&roster));
        bytes_free(&roster);
    }
}
