/* The steps split, isolate, cut and heal. */
#include "chaos/experiment/step/syntax.h"

[[nodiscard]]
static int read_isolate(const struct reader *reader, const struct document_node *value,
                        struct experiment_step *step)
{
    if (reader->experiment->cluster.node_count == 1 &&
        reader->experiment->workload.side != EXPERIMENT_WITH_MAJORITY)
        return reader_refuse(reader, value,
                             "isolate needs a cluster of at least two nodes; to cut off "
                             "the clients, use the step 'loss' with '* NODE 100%%'");
    return selector_read_nodes(reader, value, step);
}

const struct step_type step_type_split = {
    .key = "split",
    .action = EXPERIMENT_SPLIT,
    .family = STEP_PARTITION,
    .role = STEP_BEGINS_FAULT,
    .ended_by = &step_type_heal,
    .on_failure = STEP_TOLERATED,
    .operand = STEP_TAKES_GROUPS,
    .read = selector_read_groups,
    .format = step_format_groups,
    .selects = STEP_ANY_STATE,
    .candidates = STEP_AMONG_MEMBERS,
    .memory = STEP_REMEMBERED,
    .clients = STEP_CLIENTS_FOLLOW_SIDE,
};

const struct step_type step_type_isolate = {
    .key = "isolate",
    .action = EXPERIMENT_ISOLATE,
    .family = STEP_PARTITION,
    .role = STEP_BEGINS_FAULT,
    .ended_by = &step_type_heal,
    .on_failure = STEP_TOLERATED,
    .operand = STEP_TAKES_NODES,
    .read = read_isolate,
    .format = step_format_groups,
    .selects = STEP_ANY_STATE,
    .candidates = STEP_AMONG_MEMBERS,
    .memory = STEP_REMEMBERED,
    .clients = STEP_CLIENTS_FOLLOW_SIDE,
};

const struct step_type step_type_cut = {
    .key = "cut",
    .action = EXPERIMENT_CUT,
    .family = STEP_PARTITION,
    .role = STEP_BEGINS_FAULT,
    .ended_by = &step_type_heal,
    .on_failure = STEP_TOLERATED,
    .operand = STEP_TAKES_SIDES,
    .read = selector_read_groups,
    .format = step_format_groups,
    .selects = STEP_ANY_STATE,
    .candidates = STEP_AMONG_MEMBERS,
    .memory = STEP_REMEMBERED,
    .clients = STEP_CLIENTS_UNAFFECTED,
};

const struct step_type step_type_heal = {
    .key = "heal",
    .action = EXPERIMENT_HEAL,
    .family = STEP_PARTITION,
    .role = STEP_ENDS_FAULT,
    .on_failure = STEP_TOLERATED,
    .operand = STEP_TAKES_NAME,
    .format = step_format_name,
    .selects = STEP_ANY_STATE,
    .candidates = STEP_AMONG_MEMBERS,
    .memory = STEP_FORGOTTEN,
};
