/* Applies a ruleset to many flows as the daemon does, but without sockets. A connection consists of
 * two pipelines. */
#ifndef SEVER_TESTS_FAULT_WORLD_H
#define SEVER_TESTS_FAULT_WORLD_H

#include "tests/unit/proxy/fault/harness.h"

enum { WORLD_FLOWS = 256 };

struct world_flow {
    struct harness *harness;
    char from[RULESET_NAME_MAX], to[RULESET_NAME_MAX], route[RULESET_NAME_MAX];
    enum ruleset_direction direction;
};

struct world {
    struct ruleset ruleset; /* A test changes this, and then calls world_publish. */
    struct fault_plan *plan;
    struct fault_states *states;
    uint64_t now_ns;
    struct world_flow flows[WORLD_FLOWS];
    size_t flow_count;
};

void world_apply(struct world *world, struct world_flow *flow);

/* Compiles the ruleset and applies it to all flows. */
void world_publish(struct world *world);

/* Creates the nodes n1 to n3, a route r from n1 to n2, and a route s from any node to n2. */
struct world *world_create(uint64_t seed);

void world_end_flows(struct world *world);
void world_free(struct world *world);
void world_add(struct world *world, struct ruleset_fault fault);
struct ruleset_fault *world_fault(struct world *world, const char *name);
struct fault_flow world_describe_flow(const struct world *world, enum fault_medium medium,
                                      uint64_t ordinal);
struct world_flow *world_prepare(struct world *world, const struct fault_flow *description,
                                 const char *from, const char *to, const char *route,
                                 enum ruleset_direction direction, size_t units);

/* Starts a one-way flow on n1->n2 over route r. */
struct harness *world_begin(struct world *world, enum fault_medium medium, uint64_t ordinal,
                            size_t units);

/* Starts a connection to n2. Returns its two flows, upstream first. */
struct world_flow *world_connect(struct world *world, const char *from, const char *route,
                                 uint64_t ordinal);

/* Returns whether the fault currently acts on this flow. */
bool world_is_hit(const struct harness *harness, const char *fault);

#endif
