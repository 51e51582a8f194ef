/* The step `cpu`. */
#include "chaos/experiment/step/syntax.h"
#include "proxy/base/random.h"
#include "proxy/base/units.h"

[[nodiscard]]
static int read_cpu(const struct reader *reader, const struct document_node *value,
                    struct experiment_step *step)
{
    static const char *const keys[] = {"node", "share"};
    const char *refusal = cluster_type_of(reader->experiment->cluster.network)->cpu_refusal;
    const struct document_node *share = document_get(value, "share");
    const char *text = "";
    if (refusal)
        return reader_refuse(reader, value, "a node can't be slowed here: %s", refusal);
    int result = reader_check_map(reader, value, "cpu", keys, 2, 2)
                     ?: reader_line(reader, share, "share", UNITS_TEXT_MAX, &text);
    if (result)
        return result;
    if (units_parse_probability(text, &step->cpu_ppb, NULL) || step->cpu_ppb < RANDOM_PPB_ONE / 100)
        return reader_refuse(reader, share,
                             "the share must be 1%% to 100%%: to stop a node entirely, use pause");
    step->cpu_ppb %= RANDOM_PPB_ONE;
    return selector_read_nodes(reader, document_get(value, "node"), step);
}

static void format_cpu(const struct experiment_step *step, struct text *out)
{
    text_append(out, "{node: ");
    step_format_groups(step, out);
    text_append(out, ", share: ");
    step_format_number(out, RULESET_PARAMETER_PROBABILITY, step->cpu_ppb ?: RANDOM_PPB_ONE);
    text_append(out, "}");
}

static enum step_role role_of(const struct experiment_step *step)
{
    return step->cpu_ppb ? STEP_BEGINS_FAULT : STEP_ENDS_FAULT;
}

const struct step_type step_type_cpu = {
    .key = "cpu",
    .action = EXPERIMENT_CPU,
    .family = STEP_CPU,
    .role = STEP_BEGINS_FAULT,
    .ended_by = &step_type_cpu,
    .on_failure = STEP_TOLERATED,
    .operand = STEP_TAKES_NODES,
    .read = read_cpu,
    .format = format_cpu,
    .selects = STEP_ANY_STATE,
    .candidates = STEP_AMONG_MEMBERS,
    .memory = STEP_REMEMBERED,
    .role_of = role_of,
};
