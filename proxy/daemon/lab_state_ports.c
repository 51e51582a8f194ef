/* Manages the lab's host ports (lab_state.h). The lab's thread opens and closes them, and the
 * control thread owns the list. A port is listed once it is open, and is removed when it is closed
 * or its target has ended. */
#include "proxy/daemon/lab_state_internal.h"

#include <errno.h>
#include <string.h>

#include "proxy/base/address.h"

int lab_state_may_forward(const struct lab_state *state, const struct wire_lab_port *port,
                          struct error *error)
{
    const char *name = port->node;
    /* An outbound port's node is the gateway, which is created on demand. */
    bool inward = !port->out[0];
    if (!state->up)
        return lab_state_no_lab(error);
    const struct lab_entry *entry = lab_state_find(state, name);
    if (inward && !entry)
        return error_set_at(error, -EINVAL, "node", "there is no node '%s' in the lab", name);
    if (state->lost)
        return lab_state_has_ended(error);
    if (inward && !entry->running)
        return error_set_at(
            error, -EINVAL, "node",
            "node '%s' has exited: remove it with severctl lab remove, and add it again", name);
    if (state->port_count == LAB_PORTS_MAX)
        return error_set(error, -E2BIG, "a lab can have at most %d ports", LAB_PORTS_MAX);
    return 0;
}

[[nodiscard]]
static int open_port_out(struct lab_state *state, struct wire_lab_port *port, struct error *error)
{
    struct address service;
    int result = address_parse(port->out, &service, error);
    if (result) {
        error_prefix_place(error, "out");
        return result;
    }
    address_format(&service, port->out);
    return lab_add_port_out(state->lab, port->port, &service, error);
}

int lab_state_open_port(struct lab_state *state, struct wire_lab_port *port, struct error *error)
{
    struct address listen, bound;
    if (port->out[0])
        return open_port_out(state, port, error);
    int result = address_parse(port->listen, &listen, error);
    if (result) {
        error_prefix_place(error, "listen");
        return result;
    }
    if (listen.storage.ss_family == AF_UNIX)
        return error_set_at(error, -EINVAL, "listen",
                            "a forwarded port must be host:port, not a unix socket");
    result = lab_add_port(state->lab, &listen, port->node, port->port, port->follow_upstream,
                          &bound, error);
    if (result == 0)
        address_format(&bound, port->listen);
    return result;
}

int lab_state_close_port(struct lab_state *state, const struct wire_lab_port *port,
                         struct error *error)
{
    struct address bound;
    if (port->out[0])
        return lab_remove_port_out(state->lab, port->port, error);
    int result = address_parse(port->listen, &bound, error);
    return result ? result : lab_remove_port(state->lab, &bound, error);
}

static size_t find_port(const struct lab_state *state, const char *listen)
{
    size_t i = 0;
    while (i < state->port_count && strcmp(state->ports[i].listen, listen) != 0)
        i++;
    return i;
}

int lab_state_may_close(const struct lab_state *state, const char *listen, struct error *error)
{
    if (!state->up)
        return lab_state_no_lab(error);
    if (find_port(state, listen) == state->port_count)
        return error_set(error, -ENOENT, "the lab has no forwarded port '%.128s'", listen);
    return 0;
}

void lab_state_look_up_port(const struct lab_state *state, struct wire_lab_port *port)
{
    size_t i = find_port(state, port->listen);
    if (i < state->port_count)
        *port = state->ports[i];
}

void lab_state_record_port(struct lab_state *state, const struct wire_lab_port *port)
{
    state->ports[state->port_count++] = *port;
}

void lab_state_forget_port(struct lab_state *state, const char *listen)
{
    size_t i = find_port(state, listen);
    if (i == state->port_count)
        return;
    state->port_count--;
    memmove(&state->ports[i], &state->ports[i + 1],
            (state->port_count - i) * sizeof(state->ports[0]));
}

void lab_state_forget_ports(struct lab_state *state, const char *node)
{
    bool all = strcmp(node, LAB_GATEWAY) == 0;
    size_t kept = 0;
    for (size_t i = 0; i < state->port_count; i++) {
        if (all || strcmp(state->ports[i].node, node) == 0)
            continue;
        state->ports[kept++] = state->ports[i];
    }
    state->port_count = kept;
}
