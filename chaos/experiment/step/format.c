/* Writes a step as one line of YAML that the timeline reader accepts. Every link fault is written
 * in the general form, `fault`. Parameters that have their default value are left out. */
#include <inttypes.h>
#include <stddef.h>
#include <string.h>

#include "chaos/experiment/step/step.h"
#include "proxy/base/date.h"
#include "proxy/base/units.h"
#include "proxy/fault/ruleset_parameter_text.h"

void step_append_quoted(struct text *out, const char *string)
{
    text_append(out, "\"");
    for (const unsigned char *at = (const unsigned char *)string; *at; at++) {
        if (*at == '"' || *at == '\\')
            text_append(out, "\\%c", *at);
        else if (*at < ' ' || *at == 0x7f)
            text_append(out, "\\x%02x", *at);
        else if (at[0] == 0xc2 && at[1] >= 0x80 && at[1] < 0xa0) /* U+0080 to U+009F */
            text_append(out, "\\u00%02x", *++at);
        else if (at[0] == 0xe2 && at[1] == 0x80 && (at[2] == 0xa8 || at[2] == 0xa9)) {
            text_append(out, at[2] == 0xa8 ? "\\L" : "\\P"); /* line and paragraph separators */
            at += 2;
        } else
            text_append_bytes(out, at, 1);
    }
    text_append(out, "\"");
}

static void append_groups(struct text *out, const struct experiment_step *step)
{
    const char *between = !step->both_ways                   ? "->"
                          : step->action == EXPERIMENT_SPLIT ? " / "
                                                             : "<->";
    struct text text = {0};
    if (step->shape)
        text_append(&text, "%s%s%s", step->both_ways ? "" : "one-way ",
                    step_shape_name(step->shape), step->groups[0].count ? " " : "");
    for (size_t g = 0; g < step->group_count; g++)
        for (size_t m = 0; m < step->groups[g].count; m++) {
            const struct experiment_selector *member = &step->groups[g].members[m];
            text_append(&text, "%s%s", m ? "," : g ? between : "", step_selector_word(member));
            if (member->kind == EXPERIMENT_NODE_MORE)
                text_append(&text, "+%u", member->count);
        }
    step_append_quoted(out, text_get(&text));
    text_free(&text);
}

static void append_number(struct text *out, enum ruleset_parameter_kind kind, uint64_t value)
{
    char buffer[UNITS_TEXT_MAX];
    if (kind == RULESET_PARAMETER_NS)
        text_append(out, "%s", units_format_duration(value, buffer));
    else if (kind == RULESET_PARAMETER_OFFSET)
        text_append(out, "%s", units_format_offset((int64_t)value, buffer));
    else if (kind == RULESET_PARAMETER_DRIFT)
        text_append(out, "%s", units_format_drift((int64_t)value, buffer));
    else if (kind == RULESET_PARAMETER_RATE && value)
        text_append(out, "%s", units_format_rate(value, buffer));
    else if (kind == RULESET_PARAMETER_PROBABILITY)
        text_append(out, "%s", units_format_probability((uint32_t)value, buffer));
    else if (kind == RULESET_PARAMETER_FLAG)
        text_append(out, "%s", value ? "true" : "false");
    else if (kind == RULESET_PARAMETER_DISTRIBUTION)
        text_append(out, "%s", ruleset_distribution_name((enum ruleset_distribution)value));
    else if (kind == RULESET_PARAMETER_LOSS_MODEL)
        text_append(out, "%s", ruleset_loss_model_name((enum ruleset_loss_model)value));
    else if (kind == RULESET_PARAMETER_REPLY)
        text_append(out, "%s", ruleset_reply_name((enum ruleset_reply)value));
    else
        text_append(out, "%" PRIu64, value);
}

static void append_parameter(struct text *out, const struct ruleset_parameter *row,
                             const struct ruleset_fault *fault)
{
    const char *name;
    bool is_text = ruleset_parameter_is_text(row);
    const char *text = is_text ? ruleset_parameter_text(row, fault) : "";
    uint64_t value = is_text ? 0 : ruleset_parameter_get(row, fault);
    if (!ruleset_parameter_is_there(row, fault) || (!value && !*text && !row->required))
        return;
    int length = (int)ruleset_parameter_name(row, &name);
    text_append(out, ", %.*s: ", length, name);
    if (is_text)
        step_append_quoted(out, text);
    else if (row->offset == offsetof(struct ruleset_fault, spared_ppb))
        append_number(out, row->kind, RULESET_PROBABILITY_MAX - value); /* the toxicity */
    else
        append_number(out, row->kind, value);
}

static void append_fault(struct text *out, const struct experiment_step *step)
{
    size_t count;
    const struct ruleset_parameter *rows = ruleset_parameters(step->fault.type, &count);
    text_append(out, "{type: %s, link: ", ruleset_fault_type_name(step->fault.type));
    append_groups(out, step);
    for (size_t i = 0; i < count; i++)
        append_parameter(out, &rows[i], &step->fault);
    for (size_t i = 0; i < ruleset_reach_count; i++)
        append_parameter(out, &ruleset_reach[i], &step->fault);
    text_append(out, "}");
}

/* A process name is cut after 15 bytes, possibly within a character. YAML needs that character to
 * be complete, and the reader cuts the added bytes off again. */
static void append_program(struct text *out, const char *name)
{
    struct text whole = {0};
    size_t length = strlen(name), last = length ? length - 1 : 0;
    while (last > 0 && ((unsigned char)name[last] & 0xc0) == 0x80)
        last--;
    unsigned char lead = (unsigned char)name[last];
    size_t size = lead >= 0xf0 ? 4 : lead >= 0xe0 ? 3 : lead >= 0xc0 ? 2 : 1;
    text_append(&whole, "%s", name);
    while (whole.length < last + size)
        text_append(&whole, lead == 0xed || lead == 0xf4 ? "\x81" : "\xa1");
    step_append_quoted(out, text_get(&whole));
    text_free(&whole);
}

static void append_clock(struct text *out, const struct experiment_step *step)
{
    const struct clock_rule *rule = &step->clock;
    const struct {
        const char *key;
        enum ruleset_parameter_kind kind;
        int64_t value;
    } parts[] = {
        {"offset", RULESET_PARAMETER_OFFSET, rule->offset_ns},
        {"drift", RULESET_PARAMETER_DRIFT, rule->drift_ppb},
        {"strobe", RULESET_PARAMETER_NS, rule->strobe_ns},
        {"every", RULESET_PARAMETER_NS, rule->every_ns},
        {"step", RULESET_PARAMETER_OFFSET, rule->step_ns},
        {"after", RULESET_PARAMETER_NS, rule->after_ns},
        {"slew", RULESET_PARAMETER_DRIFT, rule->slew_ppb},
    };
    text_append(out, "{node: ");
    append_groups(out, step);
    if (rule->has_date) {
        text_append(out, ", date: \"");
        date_format(rule->date_s, out);
        text_append(out, "\"");
    }
    /* Without a date the offset is always written, because the step needs at least one part. */
    for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]); i++) {
        if ((i > 0 || rule->has_date) && !parts[i].value)
            continue;
        text_append(out, ", %s: ", parts[i].key);
        append_number(out, parts[i].kind, (uint64_t)parts[i].value);
    }
    for (size_t i = 0; i < step->except.count; i++) {
        text_append(out, i ? ", " : ", except: [");
        append_program(out, step->except.names[i]);
    }
    text_append(out, step->except.count ? "]}" : "}");
}

/* Appends the map of a stop, a run, a request, or a restart with a command or a wipe. */
static void append_process(struct text *out, const struct experiment_step *step)
{
    text_append(out, "{");
    if (step->group_count) {
        text_append(out, "node: ");
        append_groups(out, step);
    }
    for (size_t i = 0; i < step->command.count; i++) {
        text_append(out, "%s%s", i || step->group_count ? ", " : "", i ? "" : "command: [");
        step_append_quoted(out, step->command.items[i]);
    }
    if (step->command.count)
        text_append(out, "]");
    if (step->within_ns) {
        text_append(out, ", within: ");
        append_number(out, RULESET_PARAMETER_NS, step->within_ns);
    }
    text_append(out, step->wipes ? ", wipe: true}" : "}");
}

static void append_disk(struct text *out, const struct experiment_step *step)
{
    text_append(out, "{node: ");
    append_groups(out, step);
    if (step->action == EXPERIMENT_DISK)
        text_append(out, ", fault: %s", disk_fault_name(step->disk.kind));
    disk_fault_format(&step->disk, out);
    text_append(out, "}");
}

void step_format_action(const struct experiment_step *step, struct text *out)
{
    text_append(out, "%s: ", step_action_name(step->action));
    if (step->action == EXPERIMENT_HEAL || step->action == EXPERIMENT_CLEAR)
        step_append_quoted(out, step->name[0] ? step->name : "all");
    else if (step->action == EXPERIMENT_FAULT)
        append_fault(out, step);
    else if (step->action == EXPERIMENT_CLOCK)
        append_clock(out, step);
    else if (step->action == EXPERIMENT_DISK || step->disk.torn || step->disk.seed ||
             step->disk.path[0])
        append_disk(out, step);
    else if (step->command.count || step->within_ns || step->wipes)
        append_process(out, step);
    else
        append_groups(out, step);
}

void step_format(const struct experiment_step *step, struct text *out)
{
    bool ends = step->action == EXPERIMENT_HEAL || step->action == EXPERIMENT_CLEAR;
    text_append(out, "{at: ");
    append_number(out, RULESET_PARAMETER_NS, step->at_ns);
    text_append(out, ", ");
    step_format_action(step, out);
    if (step->for_ns) {
        text_append(out, ", for: ");
        append_number(out, RULESET_PARAMETER_NS, step->for_ns);
    }
    if (!ends && step->name[0]) {
        text_append(out, ", name: ");
        step_append_quoted(out, step->name);
    }
    text_append(out, "}");
}
