/* Serves Sever's control API for one Ruleset of a Kubernetes cluster, on a thread of its own.
 *
 * A change is written to the resource, and succeeds when every host concerned has reported it.
 * Counters are the sums of the hosts' reports. POST /v1/adopted creates the resource, and DELETE
 * /v1/adopted deletes it. Routes, labs, clocks and captures are refused. While the gateway holds
 * a lease, a change by any other client counts as a lapse. */
#ifndef SEVER_KUBERNETES_GATEWAY_GATEWAY_H
#define SEVER_KUBERNETES_GATEWAY_GATEWAY_H

#include <stdbool.h>
#include <stdint.h>

#include <jansson.h>

#include "proxy/base/error.h"
#include "proxy/fault/ruleset.h"

struct gateway_options {
    const char *socket; /* This is passed to kube_client_create. */
    const char *namespace;
    const char *name;    /* This is the Ruleset's name. It need not exist yet. */
    uint64_t lease_ns;   /* Unless this is 0, the gateway holds a lease of this length. */
    uint64_t timeout_ns; /* The hosts have this long to report. The default is 5 s. */
    /* The Services in spec.groups have been looked up, and a rule may name an empty group. */
    bool trusts_groups;
    bool awaits_former_hosts; /* A host that has lost its last pod must report, too. */
    bool records_shutdowns;   /* GET /v1/adopted then says how deleted pods have ended. */
    /* An adoption also stores these, unless they are empty. The group consists of its target. */
    char group[RULESET_NAME_MAX];
    struct ruleset_ports host_ports;
};

struct gateway;

/* Returns once the resource and its pods have been read. The strings must outlive the gateway. */
[[nodiscard]]
int gateway_start(const struct gateway_options *options, struct gateway **gateway,
                  struct error *error);
/* Returns the URL for wire_client_create. It is valid only in this process. */
const char *gateway_url(const struct gateway *gateway);
/* Leaves the resource as it is. NULL is allowed. */
void gateway_stop(struct gateway *gateway);

/* A Unix socket has no name once it has been removed, but its descriptor still leads to it. This
 * opens one, and writes a path by which this process can connect. Returns the descriptor or -1. */
enum { GATEWAY_PATH_MAX = 108 };
int gateway_hold_socket(const char *socket, char path[GATEWAY_PATH_MAX]);
/* Creates a private temporary directory, and writes the path for a socket in it. */
[[nodiscard]]
int gateway_make_directory(char directory[GATEWAY_PATH_MAX], char socket[GATEWAY_PATH_MAX],
                           struct error *error);

/* Any thread may call the next three functions. They wait for the hosts, and name any that fail. */

/* Replaces one key of the spec, such as "paused" or "killed". It takes the value's reference. */
[[nodiscard]]
int gateway_set(struct gateway *gateway, const char *key, json_t *value, struct error *error);
/* Asks every host for a new report, which proves that it is alive and updates the counters.
 * The pods are then at least as recent as this call. */
[[nodiscard]]
int gateway_refresh(struct gateway *gateway, struct error *error);
/* Works like gateway_refresh, unless the hosts have already confirmed a change by this gateway. */
[[nodiscard]]
int gateway_confirm(struct gateway *gateway, struct error *error);

#endif
