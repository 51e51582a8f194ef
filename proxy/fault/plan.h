/* A plan is a ruleset compiled for the data path. It is immutable after fault_plan_create, so
 * workers read it without a lock. The daemon frees it once every worker has a newer one.
 *
 * Nodes, routes and faults get slots, which are small, stable numbers that index counters. A name
 * from the previous plan keeps its slot (a fault only if its type and target are unchanged), so
 * counters continue across changes. A new name gets a free slot, and `generation` shows readers of
 * counters that the slot was reassigned. */
#ifndef SEVER_FAULT_PLAN_H
#define SEVER_FAULT_PLAN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proxy/base/error.h"
#include "proxy/fault/ruleset.h"

#define FAULT_NO_NODE UINT16_MAX  /* The peer or upstream is not a node of the ruleset. */
#define FAULT_NO_ROUTE UINT16_MAX /* The unit does not travel on a route. */

enum { FAULT_CHAIN_MAX = 16 }; /* the maximum number of stages in one direction of a flow */

struct fault_plan;

/* Compiles a validated ruleset, and keeps the slots of `previous`, which may be NULL. Returns 0,
 * -ENOMEM, or -E2BIG if more than FAULT_CHAIN_MAX faults apply to one direction of a flow. */
[[nodiscard]]
int fault_plan_create(const struct ruleset *ruleset, const struct fault_plan *previous,
                      struct fault_plan **plan, struct error *error);
void fault_plan_destroy(struct fault_plan *plan); /* Accepts NULL. */

uint64_t fault_plan_version(const struct fault_plan *plan);

/* These return the name's slot, or FAULT_NO_NODE or FAULT_NO_ROUTE if it is unknown. Do not call
 * them on the data path. */
uint16_t fault_plan_node_slot(const struct fault_plan *plan, const char *name);
uint16_t fault_plan_route_slot(const struct fault_plan *plan, const char *name);
/* Returns the fault's slot, or UINT16_MAX if it is unknown. `generation` may be NULL. */
uint16_t fault_plan_fault_slot(const struct fault_plan *plan, const char *name,
                               uint32_t *generation);
/* These convert slots to text for the log. The first returns "" for an unused slot. The second
 * writes "n1 to n2" or "route r, n1 to an unknown node". */
const char *fault_plan_fault_name(const struct fault_plan *plan, uint16_t slot);
enum { FAULT_PLACE_MAX = 4 * RULESET_NAME_MAX };
const char *fault_plan_place(const struct fault_plan *plan, uint16_t route, uint16_t from,
                             uint16_t to, char text[FAULT_PLACE_MAX]);
/* These return a slot's generation, which changes whenever the slot is reassigned. */
uint32_t fault_plan_node_generation(const struct fault_plan *plan, uint16_t slot);
uint32_t fault_plan_route_generation(const struct fault_plan *plan, uint16_t slot);
uint32_t fault_plan_fault_generation(const struct fault_plan *plan, uint16_t slot);

/* Returns whether a partition cuts the link from->to, which costs one load and one shift. It
 * returns false for FAULT_NO_NODE. */
bool fault_plan_is_cut(const struct fault_plan *plan, uint16_t from, uint16_t to);
/* Stores the set of nodes whose link with `node` is cut in either direction. Slot n is bit n % 64
 * of word n / 64. */
enum { FAULT_NODE_WORDS = RULESET_NODES_MAX / 64 };
void fault_plan_cut_with(const struct fault_plan *plan, uint16_t node,
                         uint64_t nodes[FAULT_NODE_WORDS]);
bool fault_plan_has_cuts(const struct fault_plan *plan);
/* Returns whether any fault begins at a request or a byte. */
bool fault_plan_has_points(const struct fault_plan *plan);
/* Returns whether a handover route continues the link, and the lab's switch has no cut or fault to
 * apply in either direction. */
bool fault_plan_is_direct(const struct fault_plan *plan, uint16_t from, uint16_t to);

/* One compiled fault on a flow direction. */
struct fault_entry {
    const struct ruleset_fault *spec;  /* owned by the plan */
    const struct ruleset_table *table; /* the table that the fault uses, or NULL */
    uint64_t table_edition; /* This changes with the table's values, and is 0 without a table. */
    /* Hashes the seed and the names of the endpoints, route, direction and fault, but no slot. */
    uint64_t key;
    uint64_t fault_key; /* Hashes only the seed and the fault's name, so all flows share it. */
    uint16_t slot;      /* the index of the fault's counters */
    uint32_t generation;
    enum ruleset_direction direction; /* the direction passed to fault_plan_chain */
};

/* Returns whether the plan has any fault of this type. */
bool fault_plan_has_type(const struct fault_plan *plan, enum ruleset_fault_type type);
/* The first returns the ruleset index of the fault in a slot, or UINT16_MAX if the slot is free.
 * The second returns the number of fault slots. */
uint16_t fault_plan_fault_of_slot(const struct fault_plan *plan, uint16_t slot);
size_t fault_plan_fault_slots(const struct fault_plan *plan);
/* Returns the largest number of delivery opportunities in any one second. `table` must come from
 * the entry of a trace fault. */
uint64_t fault_plan_best_second(const struct ruleset_table *table);

/* Lists, in ruleset order, the faults for a unit on link from->to and on `route` (FAULT_NO_ROUTE
 * for none) in `direction` (RULESET_UPSTREAM, RULESET_DOWNSTREAM, or RULESET_BOTH in a lab). `from`
 * and `to` follow the unit, so they are n2 and n1 for the downstream half of a connection from n1
 * to n2. If they are equal or either is FAULT_NO_NODE, only the route's faults apply. `entries` has
 * room for FAULT_CHAIN_MAX, and the count is returned. This allocates nothing, and a flow calls it
 * once per plan. Keys differ for each (from, to, route, direction), so a flow's ordinal need only
 * be unique among flows that share all four (pipeline.h). */
size_t fault_plan_chain(const struct fault_plan *plan, uint16_t from, uint16_t to, uint16_t route,
                        enum ruleset_direction direction, struct fault_entry *entries);

#endif
