/* The steps delete and rollout, which make Kubernetes replace the pods of nodes. */
#include <stdio.h>
#include <string.h>

#include "chaos/experiment/step/syntax.h"
#include "proxy/base/monotonic.h"

#define REPLACE_WITHIN_NS (300 * NS_PER_S)

[[nodiscard]]
static int require_pods(const struct reader *reader, const struct document_node *value,
                        const struct experiment_step *step)
{
    if (cluster_type_of(reader->experiment->cluster.network)->replaces_pods)
        return 0;
    return reader_refuse(reader, value,
                         "'%s' replaces pods, so the cluster needs the key 'kubernetes': use "
                         "'restart' for other nodes",
                         step_action_name(step->action));
}

[[nodiscard]]
static int read_delete(const struct reader *reader, const struct document_node *value,
                       struct experiment_step *step)
{
    static const char *const keys[] = {"node", "within"};
    int result = require_pods(reader, value, step);
    if (!result)
        result = selector_read_map(reader, value, keys, 2, step);
    return result ? result : timeline_read_within(reader, value, REPLACE_WITHIN_NS, step);
}

/* Accepts the spellings of kubectl, and stores the first one of each row. */
static bool parse_workload(const char *text, struct experiment_step *step)
{
    static const char *const kinds[][3] = {{"deployment", "deployments", "deploy"},
                                           {"statefulset", "statefulsets", "sts"},
                                           {"daemonset", "daemonsets", "ds"}};
    const char *slash = strchr(text, '/');
    size_t length = strcspn(text, "./");
    if (!slash || !slash[1] || slash[1] == '.' || strlen(slash) > RULESET_NAME_MAX ||
        slash[1 + strspn(slash + 1, "abcdefghijklmnopqrstuvwxyz0123456789.-")])
        return false;
    for (size_t i = 0; i < 3; i++)
        for (size_t k = 0; k < 3; k++)
            if (strlen(kinds[i][k]) == length && strncmp(text, kinds[i][k], length) == 0)
                snprintf(step->workload, sizeof(step->workload), "%s%.64s", kinds[i][0], slash);
    return step->workload[0];
}

[[nodiscard]]
static int read_rollout(const struct reader *reader, const struct document_node *value,
                        struct experiment_step *step)
{
    static const char *const keys[] = {"workload", "within"};
    const struct document_node *workload = document_get(value, "workload") ?: value;
    const char *text;
    int result = require_pods(reader, value, step);
    if (!result && value->kind == DOCUMENT_MAP)
        result = reader_check_map(reader, value, "rollout", keys, 2, 1);
    if (!result)
        result = reader_line(reader, workload, "the workload", sizeof(step->workload), &text);
    if (!result && !parse_workload(text, step))
        return reader_refuse(reader, workload,
                             "'%.60s' is not a workload: write deployment/NAME, statefulset/NAME "
                             "or daemonset/NAME",
                             text);
    return result ? result : timeline_read_within(reader, value, REPLACE_WITHIN_NS, step);
}

static void format_rollout(const struct experiment_step *step, struct text *out)
{
    text_append(out, "{workload: %s, within: ", step->workload);
    step_format_number(out, RULESET_PARAMETER_NS, step->within_ns);
    text_append(out, "}");
}

const struct step_type step_type_delete = {
    .key = "delete",
    .action = EXPERIMENT_DELETE,
    .family = STEP_POD,
    .role = STEP_ACTS_ONCE,
    .on_failure = STEP_BLOCKS_PASS,
    .operand = STEP_TAKES_NODES,
    .read = read_delete,
    .format = step_format_options,
    .selects = STEP_RUNNING,
    .candidates = STEP_AMONG_ALL,
    .memory = STEP_REMEMBERED,
};

const struct step_type step_type_rollout = {
    .key = "rollout",
    .action = EXPERIMENT_ROLLOUT,
    .family = STEP_POD,
    .role = STEP_ACTS_ONCE,
    .on_failure = STEP_BLOCKS_PASS,
    .operand = STEP_TAKES_WORKLOAD,
    .read = read_rollout,
    .format = format_rollout,
    .selects = STEP_RUNNING,
    .candidates = STEP_AMONG_ALL,
    .memory = STEP_FORGOTTEN,
};
