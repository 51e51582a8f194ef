/* Sets the nemesis's partitions and faults in severd, and reads their effect from its counters.
 *
 * Every fault of `sever with` is strict, and so is a scripted one that tests the command of a run.
 * Its proof must be an attempt to connect to a live server, data, the reset of a connection, or a
 * connection that outlived the idle timeout. */
#ifndef SEVER_CHAOS_CLUSTER_RULES_H
#define SEVER_CHAOS_CLUSTER_RULES_H

#include "chaos/cluster/cluster.h"

/* These implement change_network and measure of chaos/nemesis/cluster.h. */
[[nodiscard]]
int cluster_change_rules(struct real_cluster *cluster, const struct cluster_change *change,
                         struct error *error);
[[nodiscard]]
int cluster_measure_rule(struct real_cluster *cluster, struct cluster_rule *rule,
                         struct text *evidence, struct error *error);

/* Returns false only if severd confirms that no node has ever tried to reach another one. */
bool cluster_nodes_have_talked(struct real_cluster *cluster);

/* These do the same with any severd, for nodes that have no clients. */
[[nodiscard]]
int rules_change(struct wire_client *client, const struct cluster_change *change,
                 struct error *error);
[[nodiscard]]
int rules_measure(struct wire_client *client, bool on_routes, struct cluster_rule *rule,
                  struct text *evidence, struct error *error);

/* Fills `now` of each link from the response to GET /v1/links/summary, and `before` too for a
 * baseline. Links that the response lacks keep their values. */
void rules_read_links(json_t *response, struct proof_link *links, size_t count, bool baseline);

/* This is a client's traffic with one service. */
struct rules_totals {
    long long connections, sent_bytes, received_bytes;
};
/* Reads the totals from the response to GET /v1/links?node=CLIENT. */
struct rules_totals rules_read_totals(json_t *response, const char *service, bool on_routes);

#endif
