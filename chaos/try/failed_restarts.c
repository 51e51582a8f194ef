/* Decides whether a failed restart counts. It is a finding, with two exceptions:
 *
 * 1. All nodes were down, and a system file says that this needs an operator. That is behaviour.
 * 2. One node alone has some option, and has failed at each start with it, while its replicas have
 *    restarted. The option may be meant for the first start only, so the row is not tested.
 *
 * A lost write counts in any case. */
#include "chaos/try/internal.h"
#include "proxy/base/json_text.h"

static size_t count_crashes(const struct try_row *row, const char *node)
{
    size_t count = 0;
    for (size_t i = 0; i < row->episode.exit_count; i++) {
        const struct episode_exit *exit = &row->episode.exits[i];
        count += !exit->is_excused && (!node || strcmp(exit->node, node) == 0);
    }
    return count;
}

/* A second start omits a declared bootstrap option, because the other nodes are up by then. */
static size_t count_starts_with_option(const struct trial *trial, const struct node_facts *node)
{
    const json_t *declared =
        json_object_get(facts_find_key(&trial->facts, "cluster", "system"), "bootstrap_options");
    for (size_t i = 0; i < json_array_size(declared); i++)
        if (strstr(node->own_option, json_text(json_array_get(declared, i))))
            return 1;
    return 2;
}

static bool crashes_alone(const struct trial *trial, const struct try_row *row,
                          const struct node_facts *node)
{
    size_t count = count_crashes(row, node->name);
    return count >= count_starts_with_option(trial, node) && count == count_crashes(row, NULL);
}

static const struct try_row *find_kill_of_all(const struct trial *trial)
{
    for (size_t i = 0; i < trial->row_count; i++)
        if (trial->rows[i].fault == TRY_KILL_ALL)
            return &trial->rows[i];
    return NULL;
}

static bool is_odd(const struct trial *trial, const struct node_facts *node)
{
    return *node->own_option && plan_has_replica(&trial->facts, node->name);
}

/* Only `kill all` shows that the others restart. */
static const struct node_facts *find_odd_node(const struct trial *trial, const struct try_row *row)
{
    const struct try_row *all = find_kill_of_all(trial);
    for (size_t i = 0; all && i < trial->facts.node_count; i++) {
        const struct node_facts *node = &trial->facts.nodes[i];
        if (is_odd(trial, node) && crashes_alone(trial, row, node) &&
            crashes_alone(trial, all, node))
            return node;
    }
    return NULL;
}

bool failed_restarts_need_kill_of_all(const struct trial *trial)
{
    for (size_t i = 0; i < trial->facts.node_count; i++)
        if (is_odd(trial, &trial->facts.nodes[i]))
            return true;
    return false;
}

bool failed_restarts_need_operator(const struct trial *trial, const struct try_row *row)
{
    bool hits_all = plan_hits_all_nodes(row->fault) || compound_rows_stop_all(trial, row);
    return hits_all && *trial->facts.after_total_outage;
}

void failed_restarts_excuse(const struct trial *trial, struct try_row *row)
{
    bool has_failed = row->findings[FINDING_CRASH].length || row->findings[FINDING_OUTAGE].length;
    if (!has_failed || !plan_restarts_nodes(row->fault) || row->findings[FINDING_LOSS].length)
        return;
    const struct node_facts *node = find_odd_node(trial, row);
    row->needs_operator = failed_restarts_need_operator(trial, row);
    if (row->needs_operator)
        text_append(&row->reason, "the nodes do not all come back by themselves; %s",
                    trial->facts.after_total_outage);
    else if (node)
        text_append(&row->reason,
                    "%s does not restart, and only it has %s, which may be meant for its first "
                    "start: %s",
                    node->name, node->own_option, text_get(&row->findings[FINDING_CRASH]));
    else
        return;
    for (size_t i = 0; i < FINDING_CLASSES; i++)
        text_clear(&row->findings[i]);
    row->state = TRY_SKIPPED;
}
