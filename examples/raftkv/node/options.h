/* Parses the command line of raftkv. */
#ifndef RAFTKV_NODE_OPTIONS_H
#define RAFTKV_NODE_OPTIONS_H

#include <stdbool.h>

#include "examples/common/options.h"
#include "examples/raftkv/core/raft.h"

enum { CLUSTER_TEXT_MAX = 512 };

struct raftkv_options {
    /* common.nodes lists the founding members, sorted by name. A founder's place in that list is
     * its number in the Raft core, on every node. */
    struct common_options common; /* This must be the first member. */
    uint8_t self;                 /* This is common.node_count if the node is not a founder. */
    bool join;                    /* With an empty directory, the node waits to be added. */
    uint64_t snapshot_chunk;      /* A snapshot is encoded and sent in pieces of this size. */
    uint64_t snapshot_bytes;      /* The log grows by at least this much between snapshots. */
    uint64_t election_timeout_ns;
    uint64_t heartbeat_ns;
    uint64_t work_ns; /* Each read and write takes this long, one after the other. */
    bool exit_on_minority;
    bool lease_reads;
    uint32_t drift_ppb; /* Leases allow for this drift of the wall clocks. */
    uint32_t bugs;
};

/* Parses argv, which must outlive *options. Returns 0 or -EINVAL. */
[[nodiscard]]
int raftkv_options_parse(int argc, char **argv, struct raftkv_options *options,
                         enum options_action *action, struct error *error);
/* Writes the founders' names, such as "n1,n2,n3", into CLUSTER_TEXT_MAX bytes. Returns buffer. */
const char *options_cluster_text(const struct raftkv_options *options, char *buffer);

#endif
