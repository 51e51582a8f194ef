/* Declares what the files of the backend share. */
#ifndef SEVER_DAEMON_BACKEND_INTERNAL_H
#define SEVER_DAEMON_BACKEND_INTERNAL_H

#include "proxy/adopt/adoption.h"
#include "proxy/capture/capture.h"
#include "proxy/daemon/backend.h"
#include "proxy/daemon/clocks.h"
#include "proxy/daemon/lab_state.h"
#include "proxy/daemon/lab_thread.h"
#include "proxy/daemon/routes.h"
#include "proxy/daemon/worker.h"
#include "proxy/match/match.h"

enum { NODE_SLOTS = RULESET_NODES_MAX + 1 };

/* Holds a publication together with the tables that it owns. */
struct backend_publication {
    struct publication publication;
    struct packet_port_spec *ports;
    struct packet_cables *cables;
};

struct backend {
    struct backend_options options;
    uint64_t started_ns, publish_ns;
    struct ruleset ruleset;
    struct fault_plan *plan;
    struct match_set *matches;
    struct routes *routes;
    struct fault_states *states;
    struct workers *workers;
    struct clocks *clocks;
    struct lab_state *lab;
    struct lab_thread *lab_thread;
    struct api_lab_change lab_change; /* the current or most recent change */
    bool lab_has_gateway;             /* the result of step_look_for_gateway */
    const char *lab_ended_node;       /* the node whose exit is being reported */
    enum api_lab_event lab_event;     /* the result of the last step */
    char lab_news[API_NEWS_MAX];
    struct adoption *adoption;
    struct ruleset brought;            /* the nodes that adoption added to the ruleset */
    char adopted_by[RULESET_NAME_MAX]; /* the author of the last adoption request */
    struct api *api;                   /* the API that is notified of adoption changes */
    struct captures *captures;
    struct backend_publication *published; /* the publication that the workers use */
    struct api_link_state link_baseline[NODE_SLOTS][NODE_SLOTS];
    uint32_t node_generation[NODE_SLOTS];
    uint64_t touched_baseline[RULESET_FAULTS_MAX], significant_baseline[RULESET_FAULTS_MAX];
    uint32_t fault_generation[RULESET_FAULTS_MAX];
    struct api_route_state route_baseline[RULESET_ROUTES_MAX];
    uint32_t route_generation[RULESET_ROUTES_MAX];
    struct applied_refusals refusals;
    char applied[APPLIED_TEXT_MAX]; /* the buffer for the description of a fault */
    char cut[APPLIED_TEXT_MAX];     /* the buffer for the description of a cut */
};

/* Implements api_backend's `change`. */
[[nodiscard]]
int backend_change(void *context, const struct ruleset *next, const char *by, struct error *error);
/* Republishes the active plan with the current ports and captures. */
void backend_republish(struct backend *backend);
/* Returns whether the node is a lab node or adopted. If `name` is NULL, returns whether there is a
 * lab or any adopted node. */
bool backend_has_packets(const struct backend *backend, const char *name);

/* backend_adopt.c */
struct api_adoption backend_adopt_api(void);
/* Returns the table of adopted and remote nodes for a publication, or NULL. */
struct packet_cables *backend_adopt_cables(const struct backend *backend,
                                           const struct ruleset *ruleset,
                                           const struct fault_plan *plan);
[[nodiscard]]
int backend_adopt_create(struct backend *backend, struct error *error);
/* Returns whether the node is adopted. A NULL name matches any node. */
bool backend_has_adopted(const struct backend *backend, const char *name);
/* Checks that the ruleset has all adopted nodes and does not conflict with them. */
[[nodiscard]]
int backend_adopt_check(const struct backend *backend, const struct ruleset *ruleset,
                        struct error *error);

/* Implements api_lab's `connections`, in backend_connections.c. */
[[nodiscard]]
int backend_connections(void *context, struct wire_lab_connection *list, size_t *count,
                        size_t *more, struct error *error);

/* backend_lab.c */
struct api_lab backend_lab_api(void);
[[nodiscard]]
int backend_lab_create(struct backend *backend, struct error *error);
/* Cancels pending changes to the lab, and waits until the lab's thread is idle. */
void backend_lab_stop(struct backend *backend);
/* Destroys the lab. The workers must have stopped. This is also safe after backend_lab_create has
 * failed. */
void backend_lab_destroy(struct backend *backend);

/* backend_capture.c */
struct api_captures backend_capture_api(void);

#endif
