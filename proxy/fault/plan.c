/* Compiles a ruleset into a plan for the data path.
 *
 * Theory of operation. Compilation has four steps, each linear in the size of the ruleset.
 * 1. Nodes, routes and faults get slots. A name from the previous plan keeps its slot (slots.h),
 *    but a fault keeps it only if its type and target are unchanged.
 * 2. Partitions are ORed into a bit matrix by node slot, so a unit needs one lookup.
 * 3. Each fault joins the list of its route or of its pair of ends, where "*" counts as an end. A
 *    fault on n1<->n2 joins two lists. The chain of a unit on a->b over route r is the merge, in
 *    ruleset order, of the five lists (a,b), (a,*), (*,b), (*,*) and r. No fault is on two of
 *    these, because a and b differ. A fault on a group joins (*,*), and is skipped on the links
 *    that its ends do not cover.
 * 4. If there are more than FAULT_CHAIN_MAX faults, the length of every possible chain is checked.
 *
 * A fault's key folds in the seed, the names of the ends, the route, the direction and the fault's
 * name. It includes no slot or position, so the rest of the ruleset affects no decision. The ends
 * and the route are always included, so that flows of two links over one route, or of two routes on
 * one link, draw different values even if their ordinals are equal. */
#include "proxy/fault/plan.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proxy/base/random.h"
#include "proxy/fault/ruleset/name_table.h"
#include "proxy/fault/ruleset/shared_values.h"
#include "proxy/fault/slots.h"

enum {
    ANY = RULESET_NODES_MAX, /* the slot that stands for the wildcard "*" */
    ENDS = RULESET_NODES_MAX + 1,
    WORD_BITS = 64,
    LIST_END = UINT16_MAX,
    LISTS_MAX = 5, /* A chain is merged from at most this many lists. */
    MS_PER_S = 1000,
};

/* Links the faults into lists, in ruleset order. Fault f owns item 2f for its target, and item 2f +
 * 1 for the reverse link if it applies both ways. */
struct fault_lists {
    uint16_t by_link[ENDS][ENDS]; /* each list's first item, by source and destination slot */
    uint16_t *by_route;           /* each list's first item, by route slot */
    uint16_t *next;               /* each item's successor */
    uint16_t *source; /* the slot of each item's source, which is the other item's destination */
};

/* A table keeps its edition from the previous plan if its name and values are unchanged. A trace
 * stage restarts when the edition changes. */
struct plan_table {
    struct ruleset_table table;
    uint64_t edition;
    uint64_t best_second; /* the result of fault_plan_best_second, or 0 if not computed */
};

struct fault_plan {
    uint64_t version;
    uint64_t seed;
    uint32_t types; /* one bit for each fault type in use */
    uint64_t cut[RULESET_NODES_MAX][FAULT_NODE_WORDS];
    uint64_t cut_with[RULESET_NODES_MAX][FAULT_NODE_WORDS]; /* the pairs cut in either direction */
    bool has_cuts, has_groups, has_points;
    uint64_t covers[ENDS][FAULT_NODE_WORDS]; /* the nodes that each end of a link stands for */
    /* These mark the handover routes, and the links that they continue. */
    bool is_handover[RULESET_ROUTES_MAX];
    uint64_t handed_over[RULESET_NODES_MAX][FAULT_NODE_WORDS];
    struct slots nodes, routes, faults;
    /* These map a name to its index in the ruleset. The four arrays below use the same indexes. */
    struct name_table node_names, route_names, fault_names;
    char (*node_name)[RULESET_NAME_MAX];
    char (*route_name)[RULESET_NAME_MAX];
    struct ruleset_fault *specs;
    struct plan_table *tables;
    size_t table_count;
    uint64_t editions; /* the number of table editions in this and all earlier plans */
    struct fault_lists lists;
};

/* Returns whether two faults have the same type and target. They must also agree in open_now, so
 * that enabling it selects the connections that are open at that moment, and in their point, so
 * that a new one is counted afresh. */
static bool same_target(const struct ruleset_fault *a, const struct ruleset_fault *b)
{
    return a->type == b->type && a->both_ways == b->both_ways && a->direction == b->direction &&
           strcmp(a->link.from, b->link.from) == 0 && strcmp(a->link.to, b->link.to) == 0 &&
           strcmp(a->route, b->route) == 0 && a->open_now == b->open_now &&
           a->point.request == b->point.request && a->point.at_byte == b->point.at_byte &&
           a->point.fingerprint == b->point.fingerprint &&
           ruleset_fault_counts_from_now(a) == ruleset_fault_counts_from_now(b) &&
           ruleset_fault_is_silent(a) == ruleset_fault_is_silent(b);
}

/* Returns the name's slot, or SLOTS_NONE. */
static uint16_t slot_by_name(const struct slots *slots, const struct name_table *names,
                             const char *name)
{
    uint32_t index = name_table_find(names, name);
    return index == NAME_TABLE_NONE ? SLOTS_NONE : slots->slot_of[index];
}

[[nodiscard]]
static int name_nodes(struct fault_plan *plan, const struct ruleset *ruleset,
                      const struct fault_plan *previous)
{
    size_t count = ruleset->node_count;
    uint16_t kept[RULESET_NODES_MAX];
    assert(count <= RULESET_NODES_MAX);
    plan->node_name = calloc(count + 1, sizeof(*plan->node_name));
    if (!plan->node_name || name_table_create(&plan->node_names, count) < 0)
        return -ENOMEM;
    for (size_t i = 0; i < count; i++) {
        memcpy(plan->node_name[i], ruleset->nodes[i].name, RULESET_NAME_MAX);
        name_table_add(&plan->node_names, plan->node_name[i], (uint32_t)i);
        kept[i] = previous
                      ? slot_by_name(&previous->nodes, &previous->node_names, plan->node_name[i])
                      : SLOTS_NONE;
    }
    return slots_assign(&plan->nodes, previous ? &previous->nodes : NULL, kept, count,
                        RULESET_NODES_MAX);
}

[[nodiscard]]
static int name_routes(struct fault_plan *plan, const struct ruleset *ruleset,
                       const struct fault_plan *previous)
{
    size_t count = ruleset->route_count;
    uint16_t kept[RULESET_ROUTES_MAX];
    assert(count <= RULESET_ROUTES_MAX);
    plan->route_name = calloc(count + 1, sizeof(*plan->route_name));
    if (!plan->route_name || name_table_create(&plan->route_names, count) < 0)
        return -ENOMEM;
    for (size_t i = 0; i < count; i++) {
        memcpy(plan->route_name[i], ruleset->routes[i].name, RULESET_NAME_MAX);
        name_table_add(&plan->route_names, plan->route_name[i], (uint32_t)i);
        kept[i] = previous
                      ? slot_by_name(&previous->routes, &previous->route_names, plan->route_name[i])
                      : SLOTS_NONE;
    }
    return slots_assign(&plan->routes, previous ? &previous->routes : NULL, kept, count,
                        RULESET_ROUTES_MAX);
}

[[nodiscard]]
static int name_faults(struct fault_plan *plan, const struct ruleset *ruleset,
                       const struct fault_plan *previous)
{
    size_t count = ruleset->fault_count;
    uint16_t kept[RULESET_FAULTS_MAX];
    assert(count <= RULESET_FAULTS_MAX);
    plan->specs = calloc(count + 1, sizeof(*plan->specs));
    if (!plan->specs || name_table_create(&plan->fault_names, count) < 0)
        return -ENOMEM;
    for (size_t i = 0; i < count; i++) {
        const struct ruleset_fault *spec = &plan->specs[i];
        plan->specs[i] = ruleset->faults[i];
        plan->types |= UINT32_C(1) << spec->type;
        name_table_add(&plan->fault_names, spec->name, (uint32_t)i);
        uint32_t before =
            previous ? name_table_find(&previous->fault_names, spec->name) : NAME_TABLE_NONE;
        bool same = before != NAME_TABLE_NONE && same_target(spec, &previous->specs[before]);
        kept[i] = same ? previous->faults.slot_of[before] : SLOTS_NONE;
    }
    return slots_assign(&plan->faults, previous ? &previous->faults : NULL, kept, count,
                        RULESET_FAULTS_MAX);
}

static const struct plan_table *find_table(const struct fault_plan *plan, const char *name)
{
    for (size_t i = 0; i < plan->table_count; i++)
        if (strcmp(plan->tables[i].table.name, name) == 0)
            return &plan->tables[i];
    return NULL;
}

/* Returns the largest number of delivery opportunities in any one second of a trace. */
static uint64_t best_second(const struct ruleset_table *trace)
{
    const int32_t *values = trace->values;
    uint64_t period_ms = (uint64_t)values[trace->count - 1], best = 0;
    if (period_ms <= MS_PER_S)
        return (MS_PER_S + period_ms - 1) / period_ms * trace->count;
    for (size_t first = 0, end = 0; first < trace->count; first++) {
        while (end < first + trace->count && /* The window may wrap around. */
               (uint64_t)values[end % trace->count] + end / trace->count * period_ms <
                   (uint64_t)values[first] + MS_PER_S)
            end++;
        best = end - first > best ? end - first : best;
    }
    return best;
}

[[nodiscard]]
static int take_tables(struct fault_plan *plan, const struct ruleset *ruleset,
                       const struct fault_plan *previous)
{
    plan->editions = previous ? previous->editions : 0;
    plan->tables = calloc(ruleset->table_count + 1, sizeof(*plan->tables));
    if (!plan->tables)
        return -ENOMEM;
    for (size_t i = 0; i < ruleset->table_count; i++) {
        const struct ruleset_table *from = &ruleset->tables[i];
        const struct plan_table *before = previous ? find_table(previous, from->name) : NULL;
        struct plan_table *to = &plan->tables[plan->table_count++];
        to->table = *from;
        shared_values_take(from->values);
        bool same = before && ruleset_same_table(&before->table, from);
        to->edition = same ? before->edition : ++plan->editions;
        to->best_second = same ? before->best_second : 0;
    }
    return 0;
}

/* Measures only the tables that a trace fault uses, because the others may be distributions. */
static void measure_traces(struct fault_plan *plan, size_t fault_count)
{
    for (size_t i = 0; i < fault_count; i++) {
        const struct ruleset_fault *spec = &plan->specs[i];
        for (size_t t = 0; spec->type == RULESET_TRACE && t < plan->table_count; t++) {
            struct plan_table *table = &plan->tables[t];
            if (!table->best_second && strcmp(table->table.name, spec->trace.table) == 0)
                table->best_second = best_second(&table->table);
        }
    }
}

/* Returns the slot of a link's endpoint. ruleset_check has verified that it exists. */
static uint16_t end_slot(const struct fault_plan *plan, const char *name)
{
    if (strcmp(name, "*") == 0)
        return ANY;
    uint16_t slot = slot_by_name(&plan->nodes, &plan->node_names, name);
    assert(slot < RULESET_NODES_MAX);
    return slot;
}

static void set_bit(uint64_t *nodes, uint16_t slot)
{
    nodes[slot / WORD_BITS] |= UINT64_C(1) << (slot % WORD_BITS);
}

static bool covers(const struct fault_plan *plan, uint16_t end, uint16_t node)
{
    return plan->covers[end][node / WORD_BITS] >> (node % WORD_BITS) & 1;
}

static bool is_group(const struct fault_plan *plan, uint16_t end)
{
    return end != ANY && !covers(plan, ANY, end);
}

static void compile_groups(struct fault_plan *plan, const struct ruleset *ruleset)
{
    plan->has_groups = ruleset->group_count > 0;
    for (size_t i = 0; i < ruleset->node_count; i++) {
        const struct ruleset_members *group = ruleset_find_group(ruleset, ruleset->nodes[i].name);
        uint16_t slot = plan->nodes.slot_of[i];
        set_bit(plan->covers[slot], slot);
        if (!group)
            set_bit(plan->covers[ANY], slot);
        for (size_t k = 0; group && k < group->nodes.count; k++)
            set_bit(plan->covers[slot], end_slot(plan, group->nodes.items[k].text));
    }
}

/* Extends the cuts of each group to its members, first as destinations and then as sources. */
static void expand_cuts(struct fault_plan *plan)
{
    uint64_t targets[ANY][FAULT_NODE_WORDS] = {{0}};
    for (uint16_t from = 0; from < (uint16_t)ANY; from++)
        for (uint16_t to = 0; to < (uint16_t)ANY; to++)
            for (size_t i = 0; i < FAULT_NODE_WORDS && fault_plan_is_cut(plan, from, to); i++)
                targets[from][i] |= plan->covers[to][i];
    for (uint16_t from = 0; from < (uint16_t)ANY; from++) {
        for (uint16_t end = 0; end < (uint16_t)ANY; end++)
            for (size_t i = 0; i < FAULT_NODE_WORDS && covers(plan, end, from); i++)
                plan->cut[from][i] |= targets[end][i];
        plan->cut[from][from / WORD_BITS] &= ~(UINT64_C(1) << (from % WORD_BITS));
        for (uint16_t to = 0; to < (uint16_t)ANY; to++)
            if (fault_plan_is_cut(plan, from, to)) {
                set_bit(plan->cut_with[from], to);
                set_bit(plan->cut_with[to], from);
            }
    }
}

/* ruleset_check has verified that the endpoints of all links exist. */
[[nodiscard]]
static int compile_cuts(struct fault_plan *plan, const struct ruleset *ruleset)
{
    for (size_t p = 0; p < ruleset->partition_count; p++) {
        const struct ruleset_partition *partition = &ruleset->partitions[p];
        uint16_t *slots = malloc((partition->end_count + 1) * sizeof(*slots));
        if (!slots)
            return -ENOMEM;
        for (size_t i = 0; i < partition->end_count; i++)
            slots[i] = end_slot(plan, partition->ends[i]);
        for (size_t i = 0; i < partition->link_count; i++) {
            uint16_t from = slots[partition->links[i].from], to = slots[partition->links[i].to];
            plan->has_cuts = true;
            set_bit(plan->cut[from], to);
            set_bit(plan->cut_with[from], to);
            set_bit(plan->cut_with[to], from);
        }
        free(slots);
    }
    if (plan->has_groups)
        expand_cuts(plan);
    return 0;
}

static void compile_handovers(struct fault_plan *plan, const struct ruleset *ruleset)
{
    for (size_t i = 0; i < ruleset->route_count; i++) {
        const struct ruleset_route *route = &ruleset->routes[i];
        if (!route->handover[0])
            continue;
        uint16_t from = end_slot(plan, route->from), to = end_slot(plan, route->to);
        plan->is_handover[plan->routes.slot_of[i]] = true;
        plan->handed_over[from][to / WORD_BITS] |= UINT64_C(1) << (to % WORD_BITS);
        plan->handed_over[to][from / WORD_BITS] |= UINT64_C(1) << (from % WORD_BITS);
    }
}

/* Returns whether a link's fault acts on the other half of a link with a handover route. */
static bool acts_on_other_half(const struct fault_plan *plan, const struct ruleset_fault *spec,
                               uint16_t from, uint16_t to, uint16_t route)
{
    if (spec->route[0] || !(plan->handed_over[from][to / WORD_BITS] >> (to % WORD_BITS) & 1))
        return false;
    if (route == FAULT_NO_ROUTE)
        return ruleset_fault_follows_handover(spec);
    return plan->is_handover[route] && !ruleset_fault_follows_handover(spec);
}

static void list_prepend(struct fault_lists *lists, uint16_t *first, size_t item)
{
    lists->next[item] = *first;
    *first = (uint16_t)item;
}

[[nodiscard]]
static int compile_lists(struct fault_plan *plan, const struct ruleset *ruleset)
{
    struct fault_lists *lists = &plan->lists;
    size_t count = plan->faults.count;
    lists->by_route = malloc((plan->routes.size + 1) * sizeof(*lists->by_route));
    lists->next = malloc((2 * count + 1) * sizeof(*lists->next));
    lists->source = malloc((2 * count + 1) * sizeof(*lists->source));
    if (!lists->by_route || !lists->next || !lists->source)
        return -ENOMEM;
    compile_groups(plan, ruleset);
    memset(lists->by_link, 0xff, sizeof(lists->by_link)); /* This fills the array with LIST_END. */
    memset(lists->by_route, 0xff, (plan->routes.size + 1) * sizeof(*lists->by_route));
    for (size_t f = count; f-- > 0;) {
        const struct ruleset_fault *spec = &plan->specs[f];
        plan->has_points |= ruleset_fault_has_point(spec);
        if (spec->route[0]) {
            uint16_t route = slot_by_name(&plan->routes, &plan->route_names, spec->route);
            assert(route < plan->routes.size);
            list_prepend(lists, &lists->by_route[route], 2 * f);
            continue;
        }
        uint16_t from = end_slot(plan, spec->link.from), to = end_slot(plan, spec->link.to);
        lists->source[2 * f] = from;
        lists->source[2 * f + 1] = to;
        if (is_group(plan, from) || is_group(plan, to))
            from = to = ANY;
        list_prepend(lists, &lists->by_link[from][to], 2 * f);
        if (spec->both_ways && from != to)
            list_prepend(lists, &lists->by_link[to][from], 2 * f + 1);
    }
    return 0;
}

static bool covers_link(const struct fault_plan *plan, size_t fault, uint16_t from, uint16_t to)
{
    if (!plan->has_groups || plan->specs[fault].route[0])
        return true;
    uint16_t first = plan->lists.source[2 * fault], second = plan->lists.source[2 * fault + 1];
    return (covers(plan, first, from) && covers(plan, second, to)) ||
           (plan->specs[fault].both_ways && covers(plan, second, from) && covers(plan, first, to));
}

/* Stores the indexes of up to `limit` faults that apply to a unit, in ruleset order. Returns their
 * number. */
static size_t find_faults(const struct fault_plan *plan, uint16_t from, uint16_t to, uint16_t route,
                          enum ruleset_direction direction, uint16_t *faults, size_t limit)
{
    const struct fault_lists *lists = &plan->lists;
    uint16_t heads[LISTS_MAX];
    size_t list_count = 0, count = 0;
    if (from < RULESET_NODES_MAX && to < RULESET_NODES_MAX && from != to) {
        heads[list_count++] = lists->by_link[from][to];
        heads[list_count++] = lists->by_link[from][ANY];
        heads[list_count++] = lists->by_link[ANY][to];
        heads[list_count++] = lists->by_link[ANY][ANY];
    }
    if (route < plan->routes.size)
        heads[list_count++] = lists->by_route[route];
    while (count < limit) {
        size_t first = 0;
        for (size_t i = 1; i < list_count; i++) /* LIST_END is greater than every item. */
            first = heads[i] < heads[first] ? i : first;
        if (list_count == 0 || heads[first] == LIST_END)
            break;
        size_t fault = heads[first] / 2;
        heads[first] = lists->next[heads[first]];
        enum ruleset_direction only = plan->specs[fault].direction;
        if ((only == RULESET_BOTH || only == direction) && covers_link(plan, fault, from, to) &&
            !acts_on_other_half(plan, &plan->specs[fault], from, to, route))
            faults[count++] = (uint16_t)fault;
    }
    return count;
}

/* Returns -E2BIG if the chain for this link, route and direction is too long. */
[[nodiscard]]
static int check_chain(const struct fault_plan *plan, uint16_t from, uint16_t to, uint16_t route,
                       enum ruleset_direction direction, struct error *error)
{
    uint16_t faults[FAULT_CHAIN_MAX + 1];
    if (find_faults(plan, from, to, route, direction, faults, FAULT_CHAIN_MAX + 1) <=
        FAULT_CHAIN_MAX)
        return 0;
    char place[ERROR_PLACE_MAX], where[2 * RULESET_LINK_TEXT_MAX] = "";
    int length = 0;
    if (from < RULESET_NODES_MAX && to < RULESET_NODES_MAX)
        length = snprintf(where, sizeof(where), " on link %s->%s",
                          plan->node_name[plan->nodes.element_of[from]],
                          plan->node_name[plan->nodes.element_of[to]]);
    if (route != FAULT_NO_ROUTE)
        snprintf(where + length, sizeof(where) - (size_t)length, " on route %s %s",
                 plan->route_name[plan->routes.element_of[route]],
                 ruleset_direction_name(direction));
    snprintf(place, sizeof(place), "faults[%u]", faults[FAULT_CHAIN_MAX]);
    return error_set_at(error, -E2BIG, place, "more than %d faults apply%s: remove some",
                        FAULT_CHAIN_MAX, where);
}

/* Checks a route's chains, both alone and combined with each link that its connections can use. If
 * the route names no source node, every node is tried. */
[[nodiscard]]
static int check_route_chains(const struct fault_plan *plan, const struct ruleset_route *route,
                              struct error *error)
{
    uint16_t slot = slot_by_name(&plan->routes, &plan->route_names, route->name);
    if (plan->lists.by_route[slot] == LIST_END)
        return 0;
    int code = check_chain(plan, FAULT_NO_NODE, FAULT_NO_NODE, slot, RULESET_UPSTREAM, error);
    if (code == 0)
        code = check_chain(plan, FAULT_NO_NODE, FAULT_NO_NODE, slot, RULESET_DOWNSTREAM, error);
    if (code < 0 || route->to[0] == '\0')
        return code;
    uint16_t to = end_slot(plan, route->to);
    for (size_t i = 0; code == 0 && i < plan->nodes.count; i++) {
        if (route->from[0] && strcmp(route->from, plan->node_name[i]) != 0)
            continue;
        uint16_t from = plan->nodes.slot_of[i];
        code = check_chain(plan, from, to, slot, RULESET_UPSTREAM, error);
        if (code == 0)
            code = check_chain(plan, to, from, slot, RULESET_DOWNSTREAM, error);
    }
    return code;
}

[[nodiscard]]
static int check_chains(const struct fault_plan *plan, const struct ruleset *ruleset,
                        struct error *error)
{
    int code = 0;
    if (ruleset->fault_count <= FAULT_CHAIN_MAX)
        return 0;
    for (size_t i = 0; code == 0 && i < plan->nodes.count; i++)
        for (size_t j = 0; code == 0 && j < plan->nodes.count; j++)
            code = check_chain(plan, plan->nodes.slot_of[i], plan->nodes.slot_of[j], FAULT_NO_ROUTE,
                               RULESET_BOTH, error);
    for (size_t i = 0; code == 0 && i < ruleset->route_count; i++)
        code = check_route_chains(plan, &ruleset->routes[i], error);
    return code;
}

int fault_plan_create(const struct ruleset *ruleset, const struct fault_plan *previous,
                      struct fault_plan **plan, struct error *error)
{
    struct fault_plan *made = calloc(1, sizeof(*made));
    if (!made)
        return error_set(error, -ENOMEM, "out of memory");
    made->version = ruleset->version;
    made->seed = ruleset->seed;
    if (name_nodes(made, ruleset, previous) < 0 || name_routes(made, ruleset, previous) < 0 ||
        name_faults(made, ruleset, previous) < 0 || take_tables(made, ruleset, previous) < 0 ||
        compile_lists(made, ruleset) < 0 || compile_cuts(made, ruleset) < 0) {
        fault_plan_destroy(made);
        return error_set(error, -ENOMEM, "out of memory");
    }
    measure_traces(made, ruleset->fault_count);
    int code = check_chains(made, ruleset, error);
    compile_handovers(made, ruleset); /* The limit applies to both halves of a link together. */
    if (code < 0) {
        fault_plan_destroy(made);
        return code;
    }
    *plan = made;
    return 0;
}

void fault_plan_destroy(struct fault_plan *plan)
{
    if (!plan)
        return;
    slots_free(&plan->nodes);
    slots_free(&plan->routes);
    slots_free(&plan->faults);
    name_table_destroy(&plan->node_names);
    name_table_destroy(&plan->route_names);
    name_table_destroy(&plan->fault_names);
    free(plan->node_name);
    free(plan->route_name);
    free(plan->specs);
    for (size_t i = 0; i < plan->table_count; i++)
        shared_values_drop(plan->tables[i].table.values);
    free(plan->tables);
    free(plan->lists.by_route);
    free(plan->lists.next);
    free(plan->lists.source);
    free(plan);
}

uint64_t fault_plan_version(const struct fault_plan *plan)
{
    return plan->version;
}

uint16_t fault_plan_node_slot(const struct fault_plan *plan, const char *name)
{
    return slot_by_name(&plan->nodes, &plan->node_names, name);
}

uint16_t fault_plan_route_slot(const struct fault_plan *plan, const char *name)
{
    return slot_by_name(&plan->routes, &plan->route_names, name);
}

static uint16_t element_of(const struct slots *slots, uint16_t slot)
{
    return slot < slots->size ? slots->element_of[slot] : SLOTS_NONE;
}

const char *fault_plan_fault_name(const struct fault_plan *plan, uint16_t slot)
{
    uint16_t index = element_of(&plan->faults, slot);
    return index == SLOTS_NONE ? "" : plan->specs[index].name;
}

static const char *node_name(const struct fault_plan *plan, uint16_t slot)
{
    uint16_t index = element_of(&plan->nodes, slot);
    return index == SLOTS_NONE ? "an unknown node" : plan->node_name[index];
}

const char *fault_plan_place(const struct fault_plan *plan, uint16_t route, uint16_t from,
                             uint16_t to, char text[FAULT_PLACE_MAX])
{
    uint16_t index = element_of(&plan->routes, route);
    bool routed = index != SLOTS_NONE;
    snprintf(text, FAULT_PLACE_MAX, "%s%s%s%s to %s", routed ? "route " : "",
             routed ? plan->route_name[index] : "", routed ? ", " : "", node_name(plan, from),
             node_name(plan, to));
    return text;
}

uint16_t fault_plan_fault_slot(const struct fault_plan *plan, const char *name,
                               uint32_t *generation)
{
    uint16_t slot = slot_by_name(&plan->faults, &plan->fault_names, name);
    if (generation && slot != SLOTS_NONE)
        *generation = plan->faults.generation[slot];
    return slot;
}

uint32_t fault_plan_node_generation(const struct fault_plan *plan, uint16_t slot)
{
    return slot < plan->nodes.size ? plan->nodes.generation[slot] : 0;
}

uint32_t fault_plan_route_generation(const struct fault_plan *plan, uint16_t slot)
{
    return slot < plan->routes.size ? plan->routes.generation[slot] : 0;
}

uint32_t fault_plan_fault_generation(const struct fault_plan *plan, uint16_t slot)
{
    return slot < plan->faults.size ? plan->faults.generation[slot] : 0;
}

uint16_t fault_plan_fault_of_slot(const struct fault_plan *plan, uint16_t slot)
{
    return element_of(&plan->faults, slot);
}

size_t fault_plan_fault_slots(const struct fault_plan *plan)
{
    return plan->faults.size;
}

uint64_t fault_plan_best_second(const struct ruleset_table *table)
{
    return ((const struct plan_table *)(const void *)table)->best_second;
}

bool fault_plan_has_type(const struct fault_plan *plan, enum ruleset_fault_type type)
{
    return plan->types >> type & 1;
}

bool fault_plan_has_points(const struct fault_plan *plan)
{
    return plan->has_points;
}

bool fault_plan_has_cuts(const struct fault_plan *plan)
{
    return plan->has_cuts;
}

bool fault_plan_is_cut(const struct fault_plan *plan, uint16_t from, uint16_t to)
{
    if (from >= RULESET_NODES_MAX || to >= RULESET_NODES_MAX)
        return false;
    return plan->cut[from][to / WORD_BITS] >> (to % WORD_BITS) & 1;
}

bool fault_plan_is_direct(const struct fault_plan *plan, uint16_t from, uint16_t to)
{
    uint16_t fault;
    assert(from < RULESET_NODES_MAX && to < RULESET_NODES_MAX);
    uint64_t open = plan->handed_over[from][to / WORD_BITS] & ~plan->cut_with[from][to / WORD_BITS];
    return (open >> (to % WORD_BITS) & 1) &&
           !find_faults(plan, from, to, FAULT_NO_ROUTE, RULESET_BOTH, &fault, 1) &&
           !find_faults(plan, to, from, FAULT_NO_ROUTE, RULESET_BOTH, &fault, 1);
}

void fault_plan_cut_with(const struct fault_plan *plan, uint16_t node,
                         uint64_t nodes[FAULT_NODE_WORDS])
{
    for (size_t i = 0; i < FAULT_NODE_WORDS; i++)
        nodes[i] = node < RULESET_NODES_MAX ? plan->cut_with[node][i] : 0;
}

static uint64_t chain_key(const struct fault_plan *plan, uint16_t from, uint16_t to, uint16_t route,
                          enum ruleset_direction direction)
{
    const char *from_name = "", *to_name = "", *route_name = "";
    if (from < plan->nodes.size && plan->nodes.element_of[from] != SLOTS_NONE)
        from_name = plan->node_name[plan->nodes.element_of[from]];
    if (to < plan->nodes.size && plan->nodes.element_of[to] != SLOTS_NONE)
        to_name = plan->node_name[plan->nodes.element_of[to]];
    if (route < plan->routes.size && plan->routes.element_of[route] != SLOTS_NONE)
        route_name = plan->route_name[plan->routes.element_of[route]];
    uint64_t key = random_key_fold_text(plan->seed, from_name);
    key = random_key_fold_text(key, to_name);
    key = random_key_fold_text(key, route_name);
    return random_key_fold(key, (uint64_t)direction);
}

/* Returns the table that the fault uses, or NULL. */
static const struct plan_table *table_of(const struct fault_plan *plan,
                                         const struct ruleset_fault *spec)
{
    if (spec->type == RULESET_TRACE)
        return find_table(plan, spec->trace.table);
    if (spec->type == RULESET_LATENCY && spec->latency.distribution == RULESET_TABLE)
        return find_table(plan, spec->latency.table);
    return NULL;
}

size_t fault_plan_chain(const struct fault_plan *plan, uint16_t from, uint16_t to, uint16_t route,
                        enum ruleset_direction direction, struct fault_entry *entries)
{
    uint16_t faults[FAULT_CHAIN_MAX];
    size_t count = find_faults(plan, from, to, route, direction, faults, FAULT_CHAIN_MAX);
    uint64_t key = count ? chain_key(plan, from, to, route, direction) : 0;
    for (size_t i = 0; i < count; i++) {
        const struct ruleset_fault *spec = &plan->specs[faults[i]];
        const struct plan_table *table = table_of(plan, spec);
        uint16_t slot = plan->faults.slot_of[faults[i]];
        entries[i] = (struct fault_entry){.spec = spec,
                                          .table = table ? &table->table : NULL,
                                          .table_edition = table ? table->edition : 0,
                                          .key = random_key_fold_text(key, spec->name),
                                          .fault_key = random_key_fold_text(plan->seed, spec->name),
                                          .slot = slot,
                                          .generation = plan->faults.generation[slot],
                                          .direction = direction};
    }
    return count;
}
