/* Parses the command line of raftkv. */
#ifndef RAFTKV_NODE_OPTIONS_H
#define RAFTKV_NODE_OPTIONS_H

#include <stdbool.h>

#include "examples/common/options.h"
#include "examples/raftkv/core/raft.h"

enum { CLUSTER_TEXT_MAX = 512 };

struct raftkv_options {
    /* Its nodes are all of the cluster, this one included, sorted by name: a node's place is its
     * number in the Raft core, the same on every node. */
    struct common_options common; /* This must be the first member. */
    uint8_t self;
    uint64_t election_timeout_ns;
    uint64_t heartbeat_ns;
    uint64_t work_ns; /* that each read and write takes, one after the other */
    bool exit_on_minority;
    bool lease_reads;
    uint32_t drift_ppb; /* of wall clocks, that leases allow for */
    uint32_t bugs;
};

/* Parses argv (which must outlive *options). 0, or -EINVAL with what to write instead. */
int raftkv_options_parse(int argc, char **argv, struct raftkv_options *options,
                         enum options_action *action, struct error *error);
/* "n1,n2,n3"; buffer: CLUSTER_TEXT_MAX bytes. Returns buffer. */
const char *options_cluster_text(const struct raftkv_options *options, char *buffer);

#endif
