/* Parses the file of regions and their delays for `severctl regions`. The module is pure.
 *
 *     region eu: n1 n2
 *     region us: n3
 *
 *     round-trip:  eu    us
 *     eu           1ms   85ms±4ms
 *     us           85ms  1ms
 *
 * A node belongs to at most one region. The matrix starts with "round-trip:" or "one-way:", and has
 * a row for each region in any order. A cell is the delay from the row's region to the column's.
 * The diagonal applies between the nodes of one region.
 *
 * A delay is DURATION or DURATION±JITTER; '-' is none. Each direction gets half of a round trip
 * and of its jitter. '#' begins a comment. */
#ifndef SEVER_CTL_INPUT_REGIONS_TEXT_H
#define SEVER_CTL_INPUT_REGIONS_TEXT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <jansson.h>

#include "proxy/base/error.h"
#include "proxy/fault/ruleset.h"

enum { REGIONS_MAX = 64, REGIONS_TEXT_BYTES_MAX = 1 << 20 };

/* The generated faults have names such as "region/n1<->n3". */
#define REGIONS_PREFIX "region/"

struct regions_delay { /* This is a one-way delay. Two zeros mean no delay. */
    uint64_t delay_ns, jitter_ns;
};

struct regions_node {
    char name[RULESET_NAME_MAX];
    size_t region;
    size_t line; /* where the file names it */
};

struct regions {
    char names[REGIONS_MAX][RULESET_NAME_MAX];
    size_t count;
    struct regions_node nodes[RULESET_NODES_MAX];
    size_t node_count;
    struct regions_delay delays[REGIONS_MAX][REGIONS_MAX]; /* [from][to] */
};

/* Returns -EINVAL with a place such as "line 3", which is empty if the file is incomplete, or
 * -E2BIG if a limit is exceeded. *regions is then undefined. */
[[nodiscard]]
int regions_parse(const char *text, size_t length, struct regions *regions, struct error *error);

/* Returns a new array of latency faults in the API's format. A pair of nodes gets one fault if its
 * delays are symmetric, and otherwise one for each direction that has a delay. */
json_t *regions_make_faults(const struct regions *regions);

#endif
