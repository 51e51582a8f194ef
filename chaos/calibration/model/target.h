/* A command from a README addresses one server on this machine. This pure module turns it into a
 * template that can address each node. */
#ifndef SEVER_CHAOS_CALIBRATION_MODEL_TARGET_H
#define SEVER_CHAOS_CALIBRATION_MODEL_TARGET_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { TARGET_PORT_MAX = 32 }; /* the bytes of a port's number or variable */

struct target_cluster {
    bool has_addresses;    /* A client does not reach the nodes at localhost. */
    const uint16_t *ports; /* the ports of all nodes */
    size_t port_count;
    bool keeps_ports; /* A fixed port stays as it is. */
};

/* Replaces a fixed port with {port}, and localhost with {address} if the nodes have addresses. A
 * command that lists several servers keeps its ports. The caller frees the result. */
char *target_adapt(const char *template, const struct target_cluster *cluster);
/* Returns whether the two commands name different ones of these ports, which are those of one node.
 * A setup that uses a port for administration must keep it. */
bool target_use_different_ports(const char *one, const char *other, const uint16_t *ports,
                                size_t port_count);
/* Replaces {port} with a number or another variable. The caller frees the result. */
char *target_set_port(const char *template, const char *port);
/* Returns whether the template has a variable that differs between nodes. */
bool target_selects_node(const char *template);

/* Returns the length of the name of this machine with which the text begins, or 0. */
size_t target_measure_local_host(const char *text);

#endif
