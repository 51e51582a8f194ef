/* Reads the step `clock`. */
#include <stdio.h>

#include "chaos/experiment/reader.h"
#include "proxy/base/clock_words.h"
#include "proxy/base/units.h"

static const char *const keys[] = {"node", "offset", "date", "drift",  "strobe", "every",
                                   "step", "after",  "slew", "freeze", "except"};
enum { KEYS = sizeof(keys) / sizeof(keys[0]), FIRST_PART = 1, FREEZE = KEYS - 2 };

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

int reader_read_clock(const struct reader *reader, const struct document_node *value,
                      struct experiment_step *step)
{
    bool changes = false;
    if (reader_adopts(reader))
        return reader_refuse(
            reader, value,
            "the clock of an adopted node can't be shifted, because its processes are already "
            "running: remove the step, or let sever start the cluster");
    int result = reader_check_map(reader, value, "clock", keys, KEYS, 1);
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
    return result ? result : reader_read_nodes(reader, document_get(value, "node"), step);
}
