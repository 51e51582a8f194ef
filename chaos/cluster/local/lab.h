/* Declares the parts of a lab's backend that a cluster on localhost shares. */
#ifndef SEVER_CHAOS_CLUSTER_LOCAL_LAB_H
#define SEVER_CHAOS_CLUSTER_LOCAL_LAB_H

#include "chaos/cluster/cluster.h"
#include "proxy/wire/lab.h"

/* Sets and returns the number of lab nodes for clients. */
size_t cluster_lab_count_clients(struct real_cluster *cluster);
void cluster_lab_format_client(size_t client, char name[RULESET_NAME_MAX]);
/* Takes over the body of PUT /v1/lab, which is NULL after an error, and records the clients. */
[[nodiscard]]
int cluster_lab_create(struct real_cluster *cluster, json_t *body, struct wire_lab *made,
                       struct error *error);

/* These implement the operations of struct cluster_backend. */
[[nodiscard]]
int cluster_lab_go_to_client(const struct real_cluster *cluster, unsigned client,
                             struct error *error);
void cluster_lab_append_clients(const struct real_cluster *cluster, size_t node, json_t *group);
const char *cluster_lab_useless(const struct ruleset_fault *fault);

#endif
