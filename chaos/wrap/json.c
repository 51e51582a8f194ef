/* Encodes what a script needs to use a wrapped cluster: severd's URL, and the nodes' addresses. */
#include "chaos/wrap/json.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static json_t *encode_node(const struct wire_lab *lab, const struct wire_lab_node *node)
{
    json_t *published = json_object();
    for (size_t i = 0; i < lab->port_count; i++) {
        char port[TEXT_DECIMAL_MAX];
        text_format_decimal(lab->ports[i].port, port);
        if (strcmp(lab->ports[i].node, node->name) == 0)
            json_object_set_new(published, port, json_string(lab->ports[i].listen));
    }
    return json_pack("{s:s, s:s, s:s, s:o}", "name", node->name, "kind",
                     ruleset_node_kind_name(node->kind), "address", node->addresses[0], "published",
                     published);
}

int wrap_json_write(int fd, const struct real_cluster *cluster, const struct wire_lab *lab,
                    const char *directory, unsigned page_port, struct error *error)
{
    json_t *nodes = json_array();
    for (size_t i = 0; i < lab->node_count; i++)
        json_array_append_new(nodes, encode_node(lab, &lab->nodes[i]));
    json_t *json =
        json_pack("{s:o, s:s, s:i, s:o}", "url", json_sprintf("unix:%s/severd.sock", directory),
                  "directory", directory, "pid", (int)getpid(), "nodes", nodes);
    if (!json)
        return error_set(error, -EINVAL,
                         "--json needs a directory whose path is UTF-8: choose one with --out");
    if (page_port) {
        json_object_set_new(json, "page", json_sprintf("http://127.0.0.1:%u/", page_port));
        json_object_set_new(json, "token", json_string(cluster_token(cluster)));
    }
    char *line = memory_must(json_dumps(json, JSON_COMPACT));
    int code =
        dprintf(fd, "%s\n", line) < 0
            ? error_set(error, -errno, "standard output can't be written: %s", strerror(errno))
            : 0;
    free(line);
    json_decref(json);
    return code;
}
