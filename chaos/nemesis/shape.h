/* The shapes of network partitions, named as in Jepsen.
 *
 * A shape puts the nodes in a row and cuts links by their places in that row. The row is shuffled
 * with a seeded stream, so the same seed always cuts the same links. Nodes are indexes. */
#ifndef SEVER_CHAOS_NEMESIS_SHAPE_H
#define SEVER_CHAOS_NEMESIS_SHAPE_H

#include "proxy/base/random.h"
#include "proxy/base/text.h"
#include "proxy/fault/ruleset.h"

enum shape_kind {
    SHAPE_ONE,            /* One node is cut off from the rest. */
    SHAPE_MINORITY_THIRD, /* Just under a third of the nodes, but at least one, are cut off. */
    SHAPE_HALVES,         /* Half of the nodes, rounded down, are cut off. */
    SHAPE_RING,           /* Each node reaches a different majority: its nearest neighbours. */
    SHAPE_BRIDGE,         /* Two halves are cut apart, but one node still reaches both. */
    SHAPE_KINDS
};

struct shape {
    enum shape_kind kind;
    bool one_way;  /* Only messages to a later place in the row are cut. */
    bool inverted; /* The group that is cut off stands last in the row instead of first. */
    size_t node_count;
    uint8_t row[RULESET_NODES_MAX]; /* This holds the node at each place. */
};

/* Returns the smallest number of nodes among which the shape cuts a link. */
size_t shape_min_nodes(enum shape_kind kind);
/* Sets node_count and draws the row. It leaves the other fields alone. */
void shape_shuffle(struct shape *shape, size_t node_count, struct random_stream *random);
/* Returns whether the link between the nodes at these two places of the row is cut. */
bool shape_cuts(const struct shape *shape, size_t from, size_t to);
/* Returns how many places at the start of the row form the first group. The remaining places form
 * the second group, except that the first of them is the bridge, if there is one. A ring has no
 * groups and returns 0. */
size_t shape_first_group(const struct shape *shape);
/* Adds the cut links to the partition. `names` holds the name of each node. */
void shape_add_links(const struct shape *shape, const char (*names)[RULESET_NAME_MAX],
                     struct ruleset_partition *partition);
/* Appends a description such as "n3 | n1 n2" or "n3 can't reach n1 n2". */
void shape_describe(const struct shape *shape, const char (*names)[RULESET_NAME_MAX],
                    struct text *out);

#endif
