/* Asks an application through the ports that its Compose file publishes.
 *
 * Theory of operation. Before the faults, each such port is sent "GET /" once. Those that answer
 * with HTTP form one probe, and the others are left alone from then on. If "/" redirects to another
 * page of the same server, the probe requests that page instead. Sever does not know the
 * application, so any status is an answer. The probe succeeds if no port answers worse than it did
 * at first. It is sent from the node's own network namespace, so a partition affects only the
 * requests that the application makes in turn. */
#ifndef SEVER_CHAOS_CLUSTER_PUBLISHED_H
#define SEVER_CHAOS_CLUSTER_PUBLISHED_H

#include "chaos/cluster/cluster.h"
#include "chaos/cluster/http_request.h"

enum { PUBLISHED_PORTS_MAX = 8 };

struct published_ports { /* the ports of one node that have answered with HTTP */
    struct published_port {
        uint16_t number;
        int status;
        char path[HTTP_PATH_MAX]; /* This is "/", or the page to which that redirects. */
    } items[PUBLISHED_PORTS_MAX];
    size_t count;
    bool is_omitted;  /* The file's own probe or final check takes the place of the request. */
    uint64_t closing; /* These omitted ports have closed an empty connection before the faults. */
};

/* Finds the nodes that answer, and the time within which they should do so again. */
[[nodiscard]]
int published_discover(struct real_cluster *cluster, node_set *nodes, uint64_t *timeout_ns,
                       struct error *error);
/* Returns whether a port of the node has answered with anything but a server error. */
bool published_has_served(const struct real_cluster *cluster, size_t node);
/* Fails if a port that gets no request has stopped closing empty connections. */
[[nodiscard]]
int published_check_omitted(struct real_cluster *cluster, size_t node, struct error *error);
void published_warn_of_errors(const struct real_cluster *cluster, struct text *warnings);

/* Sends "GET /", and returns the status. Returns 0 if no HTTP response arrives soon. */
int published_ask(struct real_cluster *cluster, size_t node, uint16_t port);
/* Returns whether any published port answers with HTTP now. */
bool published_has_http_port(struct real_cluster *cluster);
/* Returns whether a response with the status `now` is as good as one with `before`. */
bool published_is_as_good(int now, int before);

/* This driver sends the probe. The context of its endpoint is the cluster. */
extern const struct driver published_driver;

#endif
