/* Reports the lab's state (lab_state.h) without changing it. */
#include "proxy/daemon/lab_state_internal.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "proxy/base/address.h"
#include "proxy/daemon/lab_connections.h"

static void describe_entry(const struct lab_entry *entry, struct wire_lab_node *out)
{
    const unsigned char *mac = entry->node.mac;
    *out = (struct wire_lab_node){
        .kind = entry->kind,
        .number = entry->node.number,
        .pid = entry->node.pid,
        .address_count = entry->node.address_count,
        .running = entry->running,
        .host = entry->node.on_host,
        .lost = entry->port ? packet_port_lost(entry->port) : entry->lost,
    };
    snprintf(out->name, sizeof(out->name), "%s", entry->node.name);
    memcpy(out->warning, entry->warning, sizeof(out->warning));
    snprintf(out->mac, sizeof(out->mac), "%02x:%02x:%02x:%02x:%02x:%02x", mac[0], mac[1], mac[2],
             mac[3], mac[4], mac[5]);
    for (size_t i = 0; i < entry->node.address_count; i++)
        address_format_host(&entry->node.addresses[i], out->addresses[i]);
}

void lab_state_describe(const struct lab_state *state, struct wire_lab *lab)
{
    *lab = (struct wire_lab){.up = state->up};
    if (!state->up)
        return;
    lab->user_namespace = state->user_namespace;
    lab->supervisor = state->supervisor;
    lab->mtu = state->options.mtu;
    memcpy(lab->subnet, state->options.subnet, sizeof(lab->subnet));
    memcpy(lab->subnet6, state->options.subnet6, sizeof(lab->subnet6));
    for (size_t i = 0; i < state->count; i++)
        describe_entry(state->entries[i], &lab->nodes[lab->node_count++]);
    memcpy(lab->ports, state->ports, state->port_count * sizeof(state->ports[0]));
    lab->port_count = state->port_count;
}

int lab_state_describe_node(const struct lab_state *state, const char *name,
                            struct wire_lab_node *node)
{
    const struct lab_entry *entry = lab_state_find(state, name);
    if (!entry)
        return -ENOENT;
    describe_entry(entry, node);
    return 0;
}

/* --- connections --- */

struct dump {
    const struct lab_state *state;
    const struct lab_entry *entry;
    struct lab_connections *table;
};

static const struct lab_entry *find_by_address(const struct lab_state *state,
                                               const struct address *address)
{
    for (size_t i = 0; i < state->count; i++)
        for (size_t j = 0; j < state->entries[i]->node.address_count; j++)
            if (address_same_host(&state->entries[i]->node.addresses[j], address))
                return state->entries[i];
    return NULL;
}

static bool note_connection(void *context, const struct sock_diag_socket *connection)
{
    struct dump *dump = context;
    if (strcmp(dump->entry->node.name, LAB_GATEWAY) == 0 &&
        find_by_address(dump->state, &connection->local) != dump->entry)
        return true; /* This connection belongs to the host. */
    const struct lab_entry *to = find_by_address(dump->state, &connection->remote);
    lab_connections_add(dump->table, dump->entry->node.name, to ? to->node.name : "", connection);
    return true;
}

int lab_state_connections(const struct lab_state *state, struct lab_connections *table,
                          struct error *error)
{
    int result = state->up ? 0 : lab_state_no_lab(error);
    for (size_t i = 0; i < state->count && result == 0; i++) {
        struct dump dump = {state, state->entries[i], table};
        if (dump.entry->running && dump.entry->node.sock_diag_fd >= 0)
            result =
                lab_connections_list(dump.entry->node.sock_diag_fd, note_connection, &dump, error);
    }
    return result;
}
