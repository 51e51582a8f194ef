/* Describes a running node for people: its role, whether it is ready now, and if not, why. */
#ifndef SEVER_CHAOS_CLUSTER_CONDITION_H
#define SEVER_CHAOS_CLUSTER_CONDITION_H

#include "chaos/cluster/observer.h"

enum { CONDITION_TEXT_MAX = 240 };

struct cluster_condition { /* Each text may be empty. The long ones follow the node's name. */
    char role[24];
    char obstacle[CONDITION_TEXT_MAX];     /* why it is not ready */
    char role_problem[CONDITION_TEXT_MAX]; /* why its role is missing or unknown to Sever */
    uint64_t checked_ns;                   /* when the last check for an obstacle began, or 0 */
};

/* Reads the node's latest answer to the observer, which may be NULL. */
void cluster_find_role(struct real_cluster *cluster, struct observer *observer, size_t node,
                       struct cluster_condition *condition);
/* Both update the obstacle by the same rules. The first is cheap enough to repeat: it prefers the
 * kernel's list of sockets and the node's latest answers, and keeps the health check going. The
 * second contacts the node, and returns an error unless it is ready. `is_last` says that the caller
 * cannot wait any longer for the ports of a possible cold standby. */
void cluster_follow_readiness(struct real_cluster *cluster, struct observer *observer, size_t node,
                              struct cluster_condition *condition);
[[nodiscard]]
int cluster_check_readiness(struct real_cluster *cluster, size_t node, bool is_last,
                            struct cluster_condition *condition, struct error *error);
/* Marks those of the ready nodes whose ports are closed as cold standbys (cold_standby.h). */
void cluster_find_standbys(struct real_cluster *cluster, node_set ready);
/* Makes cluster_check_readiness repeat the health check, and the client's `ready` if asked. */
void cluster_doubt_readiness(struct real_cluster *cluster, size_t node, bool asks_client);
/* Returns the first of the node's TCP ports on which it listens, or 0. */
uint16_t cluster_find_open_port(struct real_cluster *cluster, size_t node);
/* Works likewise, but assumes the first port for a node that has listened and is down now. */
uint16_t cluster_find_served_port(struct real_cluster *cluster, size_t node);
/* Appends that the node's ports are closed, and where it listens instead. */
void cluster_explain_closed_ports(struct real_cluster *cluster, size_t node, struct text *why);
/* Returns the lowest TCP port on which other nodes can reach the node, or 0. */
uint16_t cluster_find_lowest_port(struct real_cluster *cluster, size_t node);

#endif
