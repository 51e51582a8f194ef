/* A later server can show that Sever has grouped the earlier ones wrongly. The census then moves
 * them to other nodes. This file announces that, and removes the nodes that are left over. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/cluster/local/disks.h"
#include "chaos/cluster/local/localhost_internal.h"

bool localhost_is_vacated(const struct real_cluster *cluster, size_t node)
{
    return !cluster->nodes[node].arguments && atomic_load(&cluster->nodes[node].since_ns) &&
           !localhost_of(cluster)->view.nodes[node].serial;
}

/* The node's log stays in the results, under a name that no later node can get. */
[[nodiscard]]
static int free_node(struct real_cluster *cluster, size_t index, struct error *error)
{
    struct cluster_node *node = &cluster->nodes[index];
    struct local_node *local = node->local;
    const char *name = cluster_node_name(cluster, index);
    char route[256] = "/v1/lab/nodes/", former[2 * RULESET_NAME_MAX];
    unsigned number = 0;
    cluster_end_disk(cluster, index);
    do
        snprintf(former, sizeof(former), "%s.former-%u", name, ++number);
    while (renameat(cluster->directory_fd, name, cluster->directory_fd, former) < 0 &&
           errno == ENOTEMPTY);
    text_free(&local->disk.path);
    text_free(&local->disk.log_path);
    free(local->disk.data_times);
    placeholders_free_words(node->environment);
    free(local->clock.page);
    free(node->listeners);
    free(node->directory);
    free(node->log_path);
    *local = (struct local_node){0};
    *node = (struct cluster_node){.local = local};
    wire_path_append(route, sizeof(route), name);
    return wire_client_request(cluster->client, "DELETE", route, NULL, NULL, error);
}

/* The last node's servers fill a gap, so that the nodes keep consecutive numbers. */
[[nodiscard]]
static int remove_vacated(struct real_cluster *cluster, struct error *error)
{
    struct localhost *self = localhost_of(cluster);
    int code = 0;
    for (size_t i = cluster->node_count; code == 0 && i-- > 0;) {
        size_t last = cluster->node_count - 1;
        bool is_stated = cluster->nodes[last].arguments || self->section->localhost->data[last];
        if (!localhost_is_vacated(cluster, i) || is_stated ||
            !census_remove_last_node(self->census, i))
            continue;
        code = free_node(cluster, last, error);
        self->section->node_count = --cluster->node_count;
        census_read(self->census, &self->view, &self->notices);
    }
    return code;
}

static const char *find_owner(const struct real_cluster *cluster, uint16_t port)
{
    for (size_t i = 0; i < cluster->node_count; i++)
        if (experiment_server_has_port(&localhost_of(cluster)->view.nodes[i].server, port))
            return cluster_node_name(cluster, i);
    return "the launcher";
}

/* The experiment still has the ports that the user was last shown. */
static void append_moves(const struct real_cluster *cluster, size_t node, struct text *moves)
{
    const struct localhost *self = localhost_of(cluster);
    const struct experiment_server *before = &self->section->localhost->servers[node];
    const char *name = self->section->nodes[node];
    for (size_t i = 0; i < before->port_count; i++) {
        const char *owner = find_owner(cluster, before->ports[i]);
        if (strcmp(owner, name) != 0)
            text_append(moves, "%s :%u has moved from %s to %s", moves->length ? "," : ":",
                        before->ports[i], name, owner);
    }
}

int localhost_follow_regrouping(struct real_cluster *cluster, struct error *error)
{
    struct localhost *self = localhost_of(cluster);
    struct text moves = {0};
    size_t count = cluster->node_count;
    int code = remove_vacated(cluster, error);
    for (size_t i = 0; i < count; i++) {
        bool is_removed = i >= cluster->node_count;
        if (is_removed || self->view.nodes[i].is_regrouped)
            append_moves(cluster, i, &moves);
        if (is_removed || localhost_is_vacated(cluster, i))
            self->section->localhost->servers[i] = (struct experiment_server){0};
    }
    if (moves.length) {
        text_append(&self->notices, "Sever has regrouped the nodes after more servers started%s\n",
                    moves.data);
        crash_watch_free(&cluster->crashes); /* The next scan finds each process's new node. */
    }
    text_free(&moves);
    return code;
}
