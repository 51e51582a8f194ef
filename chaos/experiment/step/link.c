/* Reads the steps that inject a fault on a link. `delay`, `loss` and `rate` are short forms, and
 * `fault` takes any type with the names of its parameters. Faults that need a table are refused,
 * because an experiment starts its own severd, which has no tables. */
#include "chaos/experiment/step/link.h"

#include <stdio.h>
#include <string.h>

#include "chaos/experiment/step/syntax.h"
#include "proxy/base/text.h"
#include "proxy/base/units.h"
#include "proxy/fault/ruleset_parameter_text.h"
#include "proxy/fault/type.h"

enum { KEYS_MAX = 32, KEY_MAX = 32 };

/* Reads a fault's parameter as text, which the caller parses with its unit. */
[[nodiscard]]
static int read_parameter(const struct reader *reader, const struct document_node *map,
                          const char *key, const struct document_node **node, const char **text)
{
    *node = document_get(map, key);
    return reader_line(reader, *node, key, UNITS_TEXT_MAX, text);
}

[[nodiscard]]
static int refuse_table(const struct reader *reader, const struct document_node *node,
                        const struct ruleset_fault *fault)
{
    bool draws = fault->type == RULESET_TRACE ||
                 (fault->type == RULESET_LATENCY && fault->latency.distribution == RULESET_TABLE);
    return draws ? reader_refuse(reader, node,
                                 "experiments do not support link traces or distribution tables")
                 : 0;
}

/* Reads the keys that the three short forms share. */
[[nodiscard]]
static int read_link_and_match(const struct reader *reader, const struct document_node *value,
                               struct experiment_step *step)
{
    const struct document_node *match = document_get(value, "match");
    const char *text = "";
    int result = selector_read_link(reader, document_get(value, "link"), step);
    if (!result && match)
        result = reader_line(reader, match, "match", RULESET_MATCH_MAX - 1, &text);
    if (!result)
        snprintf(step->fault.match, sizeof(step->fault.match), "%s", text);
    return result;
}

/* The short forms have the same ranges as `fault`. */
[[nodiscard]]
static int check_ranges(const struct reader *reader, const struct document_node *node,
                        const struct ruleset_fault *fault)
{
    size_t count;
    const struct ruleset_parameter *rows = ruleset_parameters(fault->type, &count);
    for (size_t i = 0; i < count; i++)
        if (rows[i].kind != RULESET_PARAMETER_TABLE &&
            !ruleset_parameter_allows(&rows[i], ruleset_parameter_get(&rows[i], fault)))
            return reader_refuse(reader, node, "'%.60s' is out of range: %s", node->text,
                                 rows[i].range);
    return 0;
}

[[nodiscard]]
static int read_delay(const struct reader *reader, const struct document_node *value,
                      struct experiment_step *step)
{
    static const char *const keys[] = {"link", "by", "distribution", "match"};
    const struct document_node *node;
    const char *text;
    struct error cause = {0};
    step->fault.type = RULESET_LATENCY;
    int result = reader_check_map(reader, value, "delay", keys, 4, 2);
    if (!result)
        result = read_link_and_match(reader, value, step);
    if (!result)
        result = read_parameter(reader, value, "by", &node, &text);
    if (result)
        return result;
    uint64_t delay_ns, jitter_ns;
    if (units_parse_duration_spread(text, &delay_ns, &jitter_ns, &cause))
        return reader_refuse_as(reader, node, &cause);
    if (delay_ns + jitter_ns == 0)
        return reader_refuse(reader, node,
                             "the delay is zero: write one such as 80ms or 80ms±20ms");
    step->fault.latency.delay_ns = delay_ns;
    step->fault.latency.jitter_ns = jitter_ns;
    result = check_ranges(reader, node, &step->fault);
    node = document_get(value, "distribution");
    if (result || !node)
        return result;
    result = reader_line(reader, node, "distribution", UNITS_TEXT_MAX, &text);
    if (!result && ruleset_parse_distribution(text, &step->fault.latency.distribution, &cause))
        return reader_refuse_as(reader, node, &cause);
    return result ? result : refuse_table(reader, node, &step->fault);
}

[[nodiscard]]
static int read_loss(const struct reader *reader, const struct document_node *value,
                     struct experiment_step *step)
{
    static const char *const keys[] = {"link", "by", "match"};
    const struct document_node *node;
    const char *text;
    struct error cause = {0};
    step->fault.type = RULESET_LOSS;
    int result = reader_check_map(reader, value, "loss", keys, 3, 2);
    if (!result)
        result = read_link_and_match(reader, value, step);
    if (!result)
        result = read_parameter(reader, value, "by", &node, &text);
    if (!result && units_parse_share(text, &step->fault.loss.probability_ppb, &cause))
        return reader_refuse_as(reader, node, &cause);
    if (!result && step->fault.loss.probability_ppb == 0)
        return reader_refuse(reader, node, "the loss is zero: write a percentage such as 5%%");
    return result;
}

[[nodiscard]]
static int read_rate(const struct reader *reader, const struct document_node *value,
                     struct experiment_step *step)
{
    static const char *const keys[] = {"link", "to", "match"};
    const struct document_node *node;
    const char *text;
    struct error cause = {0};
    step->fault.type = RULESET_RATE;
    int result = reader_check_map(reader, value, "rate", keys, 3, 2);
    if (!result)
        result = read_link_and_match(reader, value, step);
    if (!result)
        result = read_parameter(reader, value, "to", &node, &text);
    if (!result && units_parse_rate(text, &step->fault.rate.bytes_per_s, &cause))
        return reader_refuse_as(reader, node, &cause);
    return result ? result : check_ranges(reader, node, &step->fault);
}

/* Lists "type", "link" and the type's parameters in `keys`. `names` stores the strings. */
static size_t list_keys(enum ruleset_fault_type type, char names[KEYS_MAX][KEY_MAX],
                        const char *keys[KEYS_MAX])
{
    size_t rows, count = 2;
    const struct ruleset_parameter *parameters = ruleset_parameters(type, &rows);
    keys[0] = "type";
    keys[1] = "link";
    for (size_t i = 0; i < rows + ruleset_reach_count && count < KEYS_MAX; i++) {
        const char *name;
        const struct ruleset_parameter *row = i < rows ? &parameters[i] : &ruleset_reach[i - rows];
        size_t length = ruleset_parameter_name(row, &name);
        snprintf(names[count], KEY_MAX, "%.*s", (int)length, name);
        keys[count] = names[count];
        count++;
    }
    return count;
}

[[nodiscard]]
static int read_type(const struct reader *reader, const struct document_node *value,
                     struct ruleset_fault *fault)
{
    const struct document_node *node = document_get(value, "type");
    const char *text;
    struct error cause = {0};
    if (value->kind != DOCUMENT_MAP || !node)
        return reader_refuse(
            reader, value,
            "a fault needs a type, as in {type: corrupt, link: n1->n2, probability: 1%%}");
    int result = reader_line(reader, node, "the type", UNITS_TEXT_MAX, &text);
    if (!result && ruleset_parse_fault_type(text, &fault->type, &cause))
        return reader_refuse_as(reader, node, &cause);
    return result;
}

/* Reads one parameter if it is present. The parameters of other loss models do not apply. */
[[nodiscard]]
static int read_row(const struct reader *reader, const struct document_node *value,
                    const struct ruleset_parameter *row, struct ruleset_fault *fault)
{
    char key[KEY_MAX];
    const char *name, *text;
    struct error cause = {0};
    size_t length = ruleset_parameter_name(row, &name);
    snprintf(key, sizeof(key), "%.*s", (int)length, name);
    const struct document_node *node = document_get(value, key);
    bool there = ruleset_parameter_applies(row, fault);
    if (node && !there)
        return reader_refuse(reader, node, "'%s' does not belong to the model %s", key,
                             ruleset_loss_model_name(fault->loss.model));
    if (!node)
        return there && row->required
                   ? reader_refuse(reader, value, "a %s fault needs the key '%s'",
                                   ruleset_fault_type_name(fault->type), key)
                   : 0;
    int result = reader_line(reader, node, key, RULESET_MATCH_MAX - 1, &text);
    if (!result && ruleset_parameter_write(row, fault, text, &cause))
        return reader_refuse_as(reader, node, &cause);
    return result;
}

[[nodiscard]]
static int read_fault(const struct reader *reader, const struct document_node *value,
                      struct experiment_step *step)
{
    char names[KEYS_MAX][KEY_MAX];
    const char *keys[KEYS_MAX];
    size_t rows;
    int result = read_type(reader, value, &step->fault);
    if (result)
        return result;
    const struct ruleset_parameter *parameters = ruleset_parameters(step->fault.type, &rows);
    size_t count = list_keys(step->fault.type, names, keys);
    result = reader_check_map(reader, value, "the fault", keys, count, 2);
    if (!result)
        result = selector_read_link(reader, document_get(value, "link"), step);
    if (!result)
        result = refuse_table(reader, value, &step->fault);
    for (size_t i = 0; !result && i < rows; i++)
        result = read_row(reader, value, &parameters[i], &step->fault);
    for (size_t i = 0; !result && i < ruleset_reach_count; i++)
        result = read_row(reader, value, &ruleset_reach[i], &step->fault);
    if (!result)
        result = refuse_table(reader, value, &step->fault);
    if (!result && step->fault.type == RULESET_RATE && step->fault.rate.shared)
        result = reader_refuse(reader, value,
                               "'shared' applies only to a route, and this fault is on a link");
    const struct fault_type *type = fault_type_of(step->fault.type);
    const char *key, *wrong = !result && type->check ? type->check(&step->fault, &key) : NULL;
    if (!result && !wrong)
        wrong = ruleset_check_reach(&step->fault, &key);
    if (wrong)
        result = reader_refuse(reader, value, "%s", wrong);
    return result;
}

static void append_parameter(struct text *out, const struct ruleset_parameter *row,
                             const struct ruleset_fault *fault)
{
    const char *name;
    bool is_text = ruleset_parameter_is_text(row);
    const char *text = is_text ? ruleset_parameter_text(row, fault) : "";
    uint64_t value = is_text ? 0 : ruleset_parameter_get(row, fault);
    if (!ruleset_parameter_applies(row, fault) || (!value && !*text && !row->required))
        return;
    int length = (int)ruleset_parameter_name(row, &name);
    text_append(out, ", %.*s: ", length, name);
    if (is_text)
        step_append_quoted(out, text);
    else if (row->offset == offsetof(struct ruleset_fault, spared_ppb))
        step_format_number(out, row->kind, RULESET_PROBABILITY_MAX - value); /* the toxicity */
    else
        step_format_number(out, row->kind, value);
}

static void format_fault(const struct experiment_step *step, struct text *out)
{
    size_t count;
    const struct ruleset_parameter *rows = ruleset_parameters(step->fault.type, &count);
    text_append(out, "{type: %s, link: ", ruleset_fault_type_name(step->fault.type));
    step_format_groups(step, out);
    for (size_t i = 0; i < count; i++)
        append_parameter(out, &rows[i], &step->fault);
    for (size_t i = 0; i < ruleset_reach_count; i++)
        append_parameter(out, &ruleset_reach[i], &step->fault);
    text_append(out, "}");
}

const char *step_link_word(const struct experiment_step *step)
{
    return step->fault.type == RULESET_LATENCY ? "delay"
                                               : ruleset_fault_type_name(step->fault.type);
}

/* Appends the value that a short form would have, and clears it in the fault. */
static void take_amount(struct ruleset_fault *fault, struct text *out)
{
    char buffer[UNITS_TEXT_MAX];
    if (fault->type == RULESET_LATENCY) {
        text_append(out, " %s", units_format_duration(fault->latency.delay_ns, buffer));
        if (fault->latency.jitter_ns)
            text_append(out, "±%s", units_format_duration(fault->latency.jitter_ns, buffer));
        fault->latency.delay_ns = fault->latency.jitter_ns = 0;
    } else if (fault->type == RULESET_LOSS && fault->loss.probability_ppb) {
        text_append(out, " %s", units_format_probability(fault->loss.probability_ppb, buffer));
        fault->loss.probability_ppb = 0;
    } else if (fault->type == RULESET_RATE && fault->rate.bytes_per_s) {
        text_append(out, " %s", units_format_rate(fault->rate.bytes_per_s, buffer));
        fault->rate.bytes_per_s = 0;
    }
}

void step_link_append_amount(const struct experiment_step *step, struct text *out)
{
    struct ruleset_fault rest = step->fault;
    size_t count;
    const struct ruleset_parameter *rows = ruleset_parameters(rest.type, &count);
    take_amount(&rest, out);
    for (size_t i = 0; i < count; i++)
        if (ruleset_parameter_is_text(&rows[i]) ||
            ruleset_parameter_get(&rows[i], &rest) == ruleset_parameter_get(&rows[i], &step->fault))
            append_parameter(out, &rows[i], &rest);
    for (size_t i = 0; i < ruleset_reach_count; i++)
        append_parameter(out, &ruleset_reach[i], &rest);
}

const struct step_type step_type_fault = {
    .key = "fault",
    .action = EXPERIMENT_FAULT,
    .family = STEP_LINK,
    .role = STEP_BEGINS_FAULT,
    .ended_by = &step_type_clear,
    .on_failure = STEP_TOLERATED,
    .operand = STEP_TAKES_LINK,
    .read = read_fault,
    .format = format_fault,
    .selects = STEP_ANY_STATE,
    .candidates = STEP_AMONG_MEMBERS,
    .memory = STEP_REMEMBERED,
    .short_forms = {{"delay", read_delay}, {"loss", read_loss}, {"rate", read_rate}},
};

const struct step_type step_type_clear = {
    .key = "clear",
    .action = EXPERIMENT_CLEAR,
    .family = STEP_LINK,
    .role = STEP_ENDS_FAULT,
    .on_failure = STEP_TOLERATED,
    .operand = STEP_TAKES_NAME,
    .format = step_format_name,
    .selects = STEP_ANY_STATE,
    .candidates = STEP_AMONG_MEMBERS,
    .memory = STEP_FORGOTTEN,
};

bool step_link_has_gateway(const struct experiment_step *step)
{
    for (size_t g = 0; g < step->group_count; g++)
        for (size_t m = 0; m < step->groups[g].count; m++)
            if (step->groups[g].members[m].kind == EXPERIMENT_NODE_OUTSIDE &&
                strcmp(step->groups[g].members[m].name, STEP_GATEWAY) == 0)
                return true;
    return false;
}
