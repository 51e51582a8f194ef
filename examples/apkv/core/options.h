/* Parses the command line of apkv. */
#ifndef APKV_CORE_OPTIONS_H
#define APKV_CORE_OPTIONS_H

#include "examples/apkv/core/replica.h"
#include "examples/common/options.h"

struct apkv_options {
    struct common_options common;                /* This must be the first member. */
    struct node_option peers[REPLICA_PEERS_MAX]; /* the other nodes */
    uint8_t peer_count;
    uint64_t gossip_ns;
    enum replica_clock clock;
};

/* Parses argv, which must outlive *options. Returns 0 or -EINVAL. */
[[nodiscard]]
int apkv_options_parse(int argc, char **argv, struct apkv_options *options,
                       enum options_action *action, struct error *error);

#endif
