/* Builds the table of TCP connections that the API reports. */
#include "proxy/daemon/lab_connections.h"

#include <stdio.h>
#include <string.h>

enum { STATES = 13 };

/* The index is the kernel's number for the state. */
static const char *const state_names[STATES] = {
    NULL,     "established", "syn-sent", "syn-received", "fin-wait-1", "fin-wait-2",  "time-wait",
    "closed", "close-wait",  "last-ack", "listening",    "closing",    "syn-received"};

int lab_connections_list(int fd, sock_diag_fn fn, void *context, struct error *error)
{
    uint32_t states = ((1u << STATES) - 2) & ~(1u << TCP_CLOSE) & ~(1u << TCP_LISTEN);
    int result = sock_diag_list_in(fd, states, fn, context);
    return result ? error_set(error, result, "sock_diag: %s", strerror(-result)) : 0;
}

static enum wire_lab_cut find_cut(const struct fault_plan *plan, const char *node, const char *to)
{
    uint16_t near = fault_plan_node_slot(plan, node), far = fault_plan_node_slot(plan, to);
    unsigned cut = (fault_plan_is_cut(plan, near, far) ? WIRE_LAB_CUT_OUT : 0) |
                   (fault_plan_is_cut(plan, far, near) ? WIRE_LAB_CUT_IN : 0);
    return (enum wire_lab_cut)cut;
}

void lab_connections_add(struct lab_connections *table, const char *node, const char *to,
                         const struct sock_diag_socket *connection)
{
    enum wire_lab_cut cut = find_cut(table->plan, node, to);
    if (connection->state >= STATES ||
        (cut != WIRE_LAB_CUT_NONE && connection->state != TCP_TIME_WAIT) != table->held)
        return;
    if (table->count == WIRE_LAB_CONNECTIONS_MAX) {
        table->more++;
        return;
    }
    struct wire_lab_connection *out = &table->list[table->count++];
    *out = (struct wire_lab_connection){.state = state_names[connection->state],
                                        .retransmits = connection->retransmits,
                                        .cut = cut};
    snprintf(out->node, sizeof(out->node), "%s", node);
    address_format(&connection->local, out->local);
    address_format(&connection->remote, out->remote);
    snprintf(out->to, sizeof(out->to), "%s", to);
}
