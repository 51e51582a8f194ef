/* Lists the TCP connections of the lab's nodes and of adopted nodes. */
#include <unistd.h>

#include "proxy/daemon/backend_internal.h"

struct visit {
    const struct backend *backend;
    struct lab_connections *table;
    const char *node;
};

static const char *name_of(const struct backend *backend, uint16_t slot)
{
    for (size_t i = 0; i < backend->ruleset.node_count; i++)
        if (fault_plan_node_slot(backend->plan, backend->ruleset.nodes[i].name) == slot)
            return backend->ruleset.nodes[i].name;
    return "";
}

/* Returns the name of the node that owns a remote address. An address that none of the local node's
 * cables recognizes belongs to the `world` node. */
static const char *owner_of(const struct visit *visit, const struct address *address)
{
    struct packet_key key;
    const struct packet_cables *cables = visit->backend->published->cables;
    uint16_t near = fault_plan_node_slot(visit->backend->plan, visit->node);
    uint16_t far = cables->beyond[BEYOND_WORLD];
    if (address_is_loopback(address) || !address_get_ipv6(address, key.bytes))
        return "";
    for (size_t i = 0; i < cables->count && far == cables->beyond[BEYOND_WORLD]; i++)
        if (cables->list[i].node == near)
            far = packet_cables_owner(cables, &cables->list[i], &key).node;
    return name_of(visit->backend, far);
}

static bool add_connection(void *context, const struct sock_diag_socket *connection)
{
    const struct visit *visit = context;
    lab_connections_add(visit->table, visit->node, owner_of(visit, &connection->remote),
                        connection);
    return true;
}

[[nodiscard]]
static int add_all_connections(const struct backend *backend, struct lab_connections *table,
                               struct error *error)
{
    enum ruleset_node_kind kind;
    struct visit visit = {.backend = backend, .table = table};
    bool only_adopted = !lab_state_is_up(backend->lab) && backend_has_adopted(backend, NULL);
    int result = only_adopted ? 0 : lab_state_connections(backend->lab, table, error);
    for (size_t i = 0; !result && (visit.node = adoption_node(backend->adoption, i, &kind)); i++) {
        int fd = adoption_open_sock_diag(backend->adoption, visit.node);
        if (fd < 0)
            continue;
        result = lab_connections_list(fd, add_connection, &visit, error);
        close(fd);
    }
    return result;
}

int backend_connections(void *context, struct wire_lab_connection *list, size_t *count,
                        size_t *more, struct error *error)
{
    const struct backend *backend = context;
    struct lab_connections table = {.plan = backend->plan, .list = list, .held = true};
    int result = add_all_connections(backend, &table, error);
    table.held = false;
    if (result == 0)
        result = add_all_connections(backend, &table, error);
    *count = table.count;
    *more = table.more;
    return result;
}
