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
    struct address address; /* its address for peers, which is unused for the local node */
};

/* Checks a node name and copies it to `name`, which has NODE_NAME_MAX + 1 bytes. `place` names the
 * option in an error. All three functions return 0 or -EINVAL. */
[[nodiscard]]
int nodes_parse_name(const char *text, size_t length, char *name, const char *place,
                     struct error *error);
/* Parses "NAME=HOST:PORT,..." and appends the nodes to an array with room for NODES_MAX. */
[[nodiscard]]
int nodes_parse(const char *text, struct node_option *nodes, uint8_t *count, struct error *error);
[[nodiscard]]
int nodes_add(const struct node_option *node, struct node_option *nodes, uint8_t *count,
              struct error *error);

#endif
