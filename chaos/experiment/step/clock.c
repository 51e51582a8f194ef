/* The step `clock`. */
#include <stdio.h>
#include <string.h>

#include "chaos/experiment/step/syntax.h"
#include "proxy/base/clock_words.h"
#include "proxy/base/date.h"
#include "proxy/base/units.h"

static const char *const keys[] = {"node", "offset", "date", "drift",  "strobe", "every",
                                   "step", "after",  "slew", "freeze", "except"};
enum { KEYS = sizeof(keys) / sizeof(keys[0]), FIRST_PART = 1, FREEZE = KEYS - 2 };

[[nodiscard]]
static int read_part(const struct reader *reader, const struct document_node *value,
                     const char *key, struct clock_rule *rule)
{
    const char *text;
    struct error cause = {0};
    int result = reader_line(reader, value, key, UNITS_TEXT_MAX, &text);
    if (!result && clock_rule_parse_part(key, text, rule, &cause))
        return reader_refuse_as(reader, value, &cause);
    return result;
}

[[nodiscard]]
static int read_freeze(const struct reader *reader, const struct document_node *value,
                       struct clock_rule *rule)
{
    bool frozen;
    int result = reader_flag(reader, value, "freeze", &frozen);
    if (result || !frozen)
        return result;
    if (rule->drift_ppb)
        return reader_refuse(reader, value,
                             "'freeze' and 'drift' can't be combined: remove one of them");
    rule->drift_ppb = CLOCK_FROZEN_PPB;
    return 0;
}

[[nodiscard]]
static int read_exceptions(const struct reader *reader, const struct document_node *list,
                           struct experiment_programs *programs)
{
    int result = reader_check_list(reader, list, "except", 1, EXPERIMENT_PROGRAMS_MAX);
    for (size_t i = 0; !result && i < list->count; i++) {
        const char *name;
        result =
            reader_line(reader, list->items[i], "a program's name", READER_ARGUMENT_MAX, &name);
        if (!result)
            snprintf(programs->names[programs->count++], sizeof(programs->names[0]), "%s", name);
    }
    return result;
}

int step_require_clocks(const struct reader *reader, const struct document_node *value)
{
    if (reader_adopts(reader))
        return reader_refuse(
            reader, value,
            "the clock of an adopted node can't be shifted, because its processes are already "
            "running: remove the step, or let sever start the cluster");
    return 0;
}

[[nodiscard]]
static int read_clock(const struct reader *reader, const struct document_node *value,
                      struct experiment_step *step)
{
    bool changes = false;
    int result = step_require_clocks(reader, value)
                     ?: reader_check_map(reader, value, "clock", keys, KEYS, 1);
    for (size_t i = FIRST_PART; !result && i <= FREEZE; i++) {
        const struct document_node *part = document_get(value, keys[i]);
        changes |= part != NULL;
        if (part)
            result = i == FREEZE ? read_freeze(reader, part, &step->clock)
                                 : read_part(reader, part, keys[i], &step->clock);
    }
    if (result)
        return result;
    if (!changes)
        return reader_refuse(
            reader, value,
            "the clock step changes nothing: add a key such as offset: +2ms or drift: 50ppm");
    const char *key, *wrong = clock_rule_check(&step->clock, &key);
    if (wrong)
        return reader_refuse(reader, value, "%s", wrong);
    const struct document_node *except = document_get(value, "except");
    result = except ? read_exceptions(reader, except, &step->except) : 0;
    return result ? result : selector_read_nodes(reader, document_get(value, "node"), step);
}

/* Appends a process name. The kernel truncates names to 15 bytes, possibly within a UTF-8
 * character. This pads such a character so that the YAML is valid, and the parser truncates the
 * name again. */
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

static void format_clock(const struct experiment_step *step, struct text *out)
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
    step_format_groups(step, out);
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
        step_format_number(out, parts[i].kind, (uint64_t)parts[i].value);
    }
    for (size_t i = 0; i < step->except.count; i++) {
        text_append(out, i ? ", " : ", except: [");
        append_program(out, step->except.names[i]);
    }
    text_append(out, step->except.count ? "]}" : "}");
}

static enum step_role role_of(const struct experiment_step *step)
{
    return clock_rule_is_true(&step->clock) ? STEP_ENDS_FAULT : STEP_BEGINS_FAULT;
}

const struct step_type step_type_clock = {
    .key = "clock",
    .action = EXPERIMENT_CLOCK,
    .family = STEP_CLOCK,
    .role = STEP_BEGINS_FAULT,
    .ended_by = &step_type_clock,
    .on_failure = STEP_TOLERATED,
    .operand = STEP_TAKES_NODES,
    .read = read_clock,
    .format = format_clock,
    .selects = STEP_RUNNING,
    .candidates = STEP_AMONG_MEMBERS,
    .memory = STEP_REMEMBERED,
    .role_of = role_of,
};
