/* Checks node names, and parses the list of peers. */
#include "examples/common/nodes.h"

#include <errno.h>
#include <string.h>

int nodes_parse_name(const char *text, size_t length, char *name, const char *place,
                     struct error *error)
{
    static const char allowed[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-";
    if (length == 0 || length > NODE_NAME_MAX || strspn(text, allowed) < length)
        return error_set_at(error, -EINVAL, place,
                            "'%.*s' is not a node name: write 1 to %d letters, digits, _ . -",
                            (int)length, text, NODE_NAME_MAX);
    memcpy(name, text, length);
    name[length] = '\0';
    return 0;
}

int nodes_add(const struct node_option *node, struct node_option *nodes, uint8_t *count,
              struct error *error)
{
    for (uint8_t i = 0; i < *count; i++)
        if (strcmp(nodes[i].name, node->name) == 0)
            return error_set_at(error, -EINVAL, "--peers", "node '%s' is listed twice", node->name);
    if (*count == NODES_MAX)
        return error_set_at(error, -EINVAL, "--peers", "a cluster can have at most %d nodes",
                            NODES_MAX);
    nodes[(*count)++] = *node;
    return 0;
}

/* Parses one NAME=HOST:PORT. */
[[nodiscard]]
static int parse_node(const char *text, size_t length, struct node_option *node,
                      struct error *error)
{
    char address[ADDRESS_TEXT_MAX];
    size_t name = strcspn(text, "=,");
    if (name >= length || length - name - 1 >= sizeof(address))
        return error_set_at(error, -EINVAL, "--peers", "'%.*s': write NAME=HOST:PORT", (int)length,
                            text);
    int code = nodes_parse_name(text, name, node->name, "--peers", error);
    if (code)
        return code;
    memcpy(address, text + name + 1, length - name - 1);
    address[length - name - 1] = '\0';
    code = address_parse(address, &node->address, error);
    if (code)
        error_prefix_place(error, "--peers");
    return code;
}

int nodes_parse(const char *text, struct node_option *nodes, uint8_t *count, struct error *error)
{
    while (*text) {
        size_t length = strcspn(text, ",");
        struct node_option node = {0};
        int code = parse_node(text, length, &node, error);
        if (!code)
            code = nodes_add(&node, nodes, count, error);
        if (code)
            return code;
        text += length;
        if (*text == ',' && *++text == '\0')
            return error_set_at(error, -EINVAL, "--peers", "the list ends with a comma");
    }
    return 0;
}
