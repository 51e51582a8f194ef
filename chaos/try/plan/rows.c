/* Lists the rows of a table.
 *
 * 1. Every node is isolated. With checks, every node is also paused and killed.
 * 2. Each other fault for one node hits the leader. Without roles, each kind prefers another voter.
 * 3. Each group that these rows do not pause or kill gets added rows. If its leader is unknown,
 *    they hit up to three of its nodes in turn.
 * 4. No row stops a spared node.
 * 5. In a thorough try, the clock jumps in every group, because any node may keep the leases. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/try/plan/internal.h"
#include "proxy/base/array.h"

enum { CAST_MIN = 3 };

struct plan_row *plan_insert(struct plan *plan, size_t index, enum try_fault fault,
                             const char *target, const char *obstacle)
{
    struct plan_row row = {.fault = fault};
    text_append(&row.target, "%s", target);
    text_append(&row.reason, "%s", obstacle);
    ARRAY_APPEND(plan->rows, plan->row_count, row);
    memmove(&plan->rows[index + 1], &plan->rows[index],
            (plan->row_count - 1 - index) * sizeof(row));
    plan->rows[index] = row;
    return &plan->rows[index];
}

void plan_remove(struct plan *plan, size_t index)
{
    text_free(&plan->rows[index].target);
    text_free(&plan->rows[index].reason);
    plan->row_count--;
    memmove(&plan->rows[index], &plan->rows[index + 1],
            (plan->row_count - index) * sizeof(*plan->rows));
}

void plan_free(struct plan *plan)
{
    while (plan->row_count)
        plan_remove(plan, plan->row_count - 1);
    free(plan->rows);
    plan->rows = NULL;
}

static struct plan_row *add_row(struct plan *plan, enum try_fault fault, const char *target,
                                const char *obstacle)
{
    return plan_insert(plan, plan->row_count, fault, target, obstacle);
}

static struct plan_row *add_for_node(const struct cluster_facts *facts, struct plan *plan,
                                     enum try_fault fault, size_t node)
{
    return add_row(plan, fault, facts->nodes[node].name,
                   plan_find_obstacle(facts, node_set_of(node), fault));
}

/* ---- the basic rows -------------------------------------------------------------------------- */

/* Returns the nodes that can get the fault. */
static node_set find_possible(const struct cluster_facts *facts, enum try_fault fault)
{
    node_set nodes = plan_find_exposed(facts, fault);
    for (size_t i = 0; i < facts->node_count; i++)
        if (*plan_find_obstacle(facts, node_set_of(i), fault))
            node_set_put(&nodes, i, false);
    return nodes;
}

static bool shares_disk_with_spared(const struct cluster_facts *facts, node_set nodes)
{
    if (plan_have_own_disks(facts, nodes))
        return false;
    for (size_t i = 0; i < facts->node_count; i++) {
        const json_t *disk = json_object_get(facts->data, facts->nodes[i].name);
        for (size_t k = 0; facts->nodes[i].is_spared && k < facts->node_count; k++)
            if (node_set_has(nodes, k) &&
                json_equal(disk, json_object_get(facts->data, facts->nodes[k].name)))
                return true;
    }
    return false;
}

static void add_for_all(const struct cluster_facts *facts, struct plan *plan, enum try_fault fault)
{
    node_set exposed = plan_find_exposed(facts, fault);
    const char *obstacle = plan_find_obstacle(facts, exposed, fault);
    if (!*obstacle && plan_loses_power(fault) && shares_disk_with_spared(facts, exposed))
        obstacle = "a node that --spare keeps running shares its disk with the others; give each "
                   "a directory of its own with --data";
    add_row(plan, fault, "", obstacle);
}

static void add_for_each(const struct cluster_facts *facts, struct plan *plan, enum try_fault fault)
{
    if (plan_row_types[fault].is_partition && facts->node_count == 1) {
        add_row(plan, fault, facts->nodes[0].name, "network faults need a second node");
        return;
    }
    for (node_set left = plan_find_exposed(facts, fault); left; left &= left - 1)
        add_for_node(facts, plan, fault, node_set_first(left));
}

/* Returns the nodes for which the new row stands. */
static node_set add_for_one(const struct cluster_facts *facts, struct plan *plan,
                            enum try_fault fault)
{
    node_set exposed = plan_find_exposed(facts, fault), possible = find_possible(facts, fault);
    node_set leading = plan_find_leading(facts), voters = possible & plan_find_voters(facts);
    if (leading && possible == exposed && !(leading & ~exposed)) {
        add_row(plan, fault, "leader", "");
        return leading;
    }
    assert(facts->node_count > 0);
    size_t node =
        voters ? plan_row_types[fault].voter % facts->node_count : node_set_first(exposed);
    while (voters && !node_set_has(voters, node))
        node = (node + 1) % facts->node_count;
    add_for_node(facts, plan, fault, node);
    return node_set_of(node);
}

static void add_for_minority(const struct cluster_facts *facts, struct plan *plan,
                             enum try_fault fault)
{
    struct text minority = {0};
    size_t size = plan_append_minority(facts, 0, &minority);
    if (plan_splits_off_leader(facts)) {
        text_clear(&minority);
        text_append(&minority, "leader");
        if (size > 1)
            text_append(&minority, ",+%zu", size - 1);
    }
    if (size > 0)
        add_row(plan, fault, text_get(&minority), "");
    else
        add_row(plan, fault, "minority",
                "this needs three servers, apart from workers and helpers");
    text_free(&minority);
}

static bool has_cast(const struct cluster_facts *facts)
{
    return plan_checks_writes(facts) && node_set_count(plan_find_cast(facts)) >= CAST_MIN;
}

/* ---- the rows for each group ----------------------------------------------------------------- */

size_t plan_choose_next(const struct cluster_facts *facts, node_set nodes)
{
    node_set voters = (nodes & plan_find_voters(facts)) ?: nodes;
    return node_set_first((voters & plan_find_requested(facts)) ?: voters);
}

/* The last row of the plan has hit the nodes in `hit`, if there are any. If the time is short,
 * every group is killed once before any is paused, and paused before any gets a second turn. */
static void add_turns(const struct cluster_facts *facts, struct plan *plan, enum try_fault fault,
                      node_set group, node_set hit)
{
    size_t first = plan->row_count - node_set_count(hit);
    node_set exposed = group & plan_find_exposed(facts, fault);
    node_set left = group & find_possible(facts, fault) & ~hit;
    if (!left && !hit && exposed) /* One row gives the reason. */
        left = node_set_of(node_set_first(exposed));
    while (left && plan->row_count - first < PLAN_TURNS_MAX) {
        size_t node = plan_choose_next(facts, left), turn = plan->row_count - first;
        struct plan_row *row = add_for_node(facts, plan, fault, node);
        row->is_added = true;
        row->rank = hit ? 0 : 1 + 2 * (unsigned)turn + !plan_restarts_nodes(fault);
        node_set_put(&left, node, false);
    }
    for (size_t i = first; plan->row_count - first > 1 && i < plan->row_count; i++)
        plan->rows[i].series =
            1 + 2 * (unsigned)node_set_first(group) + !plan_restarts_nodes(fault);
}

static void add_for_groups(const struct cluster_facts *facts, struct plan *plan,
                           enum try_fault fault)
{
    if (!plan_checks_writes(facts)) {
        add_for_each(facts, plan, fault);
        return;
    }
    node_set done = add_for_one(facts, plan, fault);
    node_set hit = plan_find_named(facts, text_get(&plan->rows[plan->row_count - 1].target));
    if (hit) {
        done = plan_find_group(facts, node_set_first(hit));
        add_turns(facts, plan, fault, done, hit);
    }
    for (size_t i = 0; i < facts->node_count; i++) {
        if (node_set_has(done, i))
            continue;
        add_turns(facts, plan, fault, plan_find_group(facts, i) & ~done, 0);
        done |= plan_find_group(facts, i);
    }
}

static void add_for_leases(const struct cluster_facts *facts, struct plan *plan,
                           enum try_fault fault)
{
    node_set hit = add_for_one(facts, plan, fault);
    if (!plan_is_thorough(facts))
        return;
    for (node_set left = find_possible(facts, fault) & ~hit; left; left &= left - 1) {
        size_t node = node_set_first(left);
        if (node_set_count(hit & plan_find_group(facts, node)) >= PLAN_TURNS_MAX)
            continue;
        add_for_node(facts, plan, fault, node)->is_added = true;
        hit |= node_set_of(node);
    }
}

/* ---- the table ------------------------------------------------------------------------------- */

static void add_rows_of_type(const struct plan_input *input, struct plan *plan,
                             enum try_fault fault)
{
    const struct cluster_facts *facts = input->facts;
    if (plan_row_types[fault].needs_second_node && facts->node_count < 2)
        return;
    switch (plan_row_types[fault].targets) {
    case TARGETS_NONE:
        break;
    case TARGETS_EACH_NODE:
        add_for_each(facts, plan, fault);
        break;
    case TARGETS_EACH_SERVICE:
        if (plan_is_application(facts))
            add_for_each(facts, plan, fault);
        break;
    case TARGETS_MINORITY:
        add_for_minority(facts, plan, fault);
        break;
    case TARGETS_ONE_NODE:
        add_for_one(facts, plan, fault);
        break;
    case TARGETS_LEASES:
        add_for_leases(facts, plan, fault);
        break;
    case TARGETS_EACH_GROUP:
        add_for_groups(facts, plan, fault);
        break;
    case TARGETS_ALL:
        add_for_all(facts, plan, fault);
        break;
    case TARGETS_SCRIPTED:
        if (*facts->skipped_script)
            add_row(plan, fault, "", "");
        break;
    case TARGETS_SCHEDULES:
        if (has_cast(facts) && !input->only_count)
            add_row(plan, fault, "", "");
        break;
    case TARGETS_CAST:
        if (has_cast(facts) && input->only_count)
            add_row(plan, fault, "", plan_find_schedule_obstacle(facts, fault));
        break;
    case TARGETS_CALLERS:
    case TARGETS_CALLEES:
    case TARGETS_AWAITING:
    case TARGETS_PEERS:
    case TARGETS_ALL_PEERS:
        plan_add_halfway_rows(input, plan, fault);
        break;
    }
}

static bool comes_first(const struct plan_input *input, enum try_fault fault)
{
    return plan_row_types[fault].comes_first && !input->only_count;
}

int plan_make(const struct plan_input *input, enum plan_stage stage, struct plan *plan,
              struct error *error)
{
    *plan = (struct plan){0};
    for (enum try_fault fault = 0; fault < TRY_FAULTS; fault++)
        if (comes_first(input, fault))
            add_rows_of_type(input, plan, fault);
    for (enum try_fault fault = 0; fault < TRY_FAULTS; fault++)
        if (!comes_first(input, fault))
            add_rows_of_type(input, plan, fault);
    if (input->only_count)
        return plan_select(input, plan, error);
    for (size_t i = plan->row_count; stage == PLAN_BEFORE_REHEARSAL && i-- > 0;)
        if (plan->rows[i].rank)
            plan_remove(plan, i);
    return 0;
}
