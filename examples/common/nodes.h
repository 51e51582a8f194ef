/* Parses the node names and addresses of --id and --peers. */
#ifndef COMMON_NODES_H
#define COMMON_NODES_H

#include <stddef.h>
#include <stdint.h>

#include "proxy/base/address.h"
#include "proxy/base/error.h"

enum { NODES_MAX = 9, NODE_NAME_MAX = 32 };

enum node_link { NODE_LINK_DOWN, NODE_LINK_CONNECTING, NODE_LINK_UP };

struct node_option {
    char name[NODE_NAME_MAX + 1];
    struct address address; /* where it listens for its peers; of this node: not used */
};

/* Takes the length bytes of text as a node's name: name holds NODE_NAME_MAX + 1. 0, or -EINVAL with
 * what to write instead, at the option place. The same of the next two. */
int nodes_parse_name(const char *text, size_t length, char *name, const char *place,
                     struct error *error);
/* Adds the nodes of "NAME=HOST:PORT,..." to the *count that nodes (NODES_MAX) holds. */
int nodes_parse(const char *text, struct node_option *nodes, uint8_t *count, struct error *error);
int nodes_add(const struct node_option *node, struct node_option *nodes, uint8_t *count,
              struct error *error);

#endif
