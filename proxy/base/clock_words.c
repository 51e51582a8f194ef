/* Parses, checks and prints clock rules. One table describes the numeric parts of a rule. */
#include "proxy/base/clock_words.h"

#include <errno.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include "proxy/base/date.h"
#include "proxy/base/units.h"

[[nodiscard]]
static int parse_duration(const char *text, int64_t *value, struct error *error)
{
    uint64_t duration_ns = 0;
    int code = units_parse_duration(text, &duration_ns, error);
    if (code == 0)
        *value = (int64_t)duration_ns;
    return code;
}

static const char *format_duration(int64_t value, char *buffer)
{
    return units_format_duration((uint64_t)value, buffer);
}

[[nodiscard]]
static int parse_strobe(const char *text, int64_t *value, struct error *error)
{
    /* Both spellings of the sign are two bytes long. */
    bool has_sign = strncmp(text, "±", 2) == 0 || strncmp(text, "+-", 2) == 0;
    return parse_duration(has_sign ? text + 2 : text, value, error);
}

#define FIELD(name) #name, offsetof(struct clock_rule, name)
static const struct part {
    const char *word, *shown, *key;
    size_t offset;
    int (*parse)(const char *text, int64_t *value, struct error *error);
    const char *(*format)(int64_t value, char *buffer);
    int64_t minimum, maximum;
    const char *range;
} parts[] = {
    {"offset", "", FIELD(offset_ns), units_parse_offset, units_format_offset, -CLOCK_OFFSET_NS_MAX,
     CLOCK_OFFSET_NS_MAX, "a clock's offset must be within 100 years in either direction"},
    {"drift", "drift ", FIELD(drift_ppb), units_parse_drift, units_format_drift, CLOCK_FROZEN_PPB,
     CLOCK_FASTEST_PPB, "a clock's drift must be between -10^9 and 9 * 10^9 ppb (0x to 10x)"},
    {"strobe", "strobe ±", FIELD(strobe_ns), parse_strobe, format_duration, 0, CLOCK_OFFSET_NS_MAX,
     "a strobe must be between 0 and 100 years"},
    {"every", "every ", FIELD(every_ns), parse_duration, format_duration, 0, CLOCK_OFFSET_NS_MAX,
     "a strobe's interval must be at most 100 years"},
    {"step", "step ", FIELD(step_ns), units_parse_offset, units_format_offset, -CLOCK_OFFSET_NS_MAX,
     CLOCK_OFFSET_NS_MAX, "a step must be within 100 years in either direction"},
    {"after", "after ", FIELD(after_ns), parse_duration, format_duration, 0, CLOCK_OFFSET_NS_MAX,
     "the time until a step must be at most 100 years"},
    {"slew", "slew ", FIELD(slew_ppb), units_parse_drift, units_format_drift, 0,
     CLOCK_DRIFT_PPB_MAX, "a slew must be an unsigned rate of at most 100%"},
};
enum { PARTS = sizeof(parts) / sizeof(parts[0]) };

static int64_t value_of(const struct clock_rule *rule, const struct part *part)
{
    return *(const int64_t *)(const void *)((const char *)rule + part->offset);
}

int clock_rule_parse_part(const char *word, const char *text, struct clock_rule *rule,
                          struct error *error)
{
    if (strcmp(word, "date") == 0) {
        if (rule->has_date)
            return error_set(error, -EINVAL, "the clock's date is given twice");
        rule->has_date = true;
        return date_parse(text, &rule->date_s, error);
    }
    for (const struct part *part = parts; part < parts + PARTS; part++) {
        if (strcmp(word, part->word) != 0)
            continue;
        if (value_of(rule, part))
            return error_set(error, -EINVAL, "the clock's %s is given twice", word);
        return part->parse(text, (int64_t *)(void *)((char *)rule + part->offset), error);
    }
    return -ENOENT;
}

const char *clock_rule_check(const struct clock_rule *rule, const char **key)
{
    for (const struct part *part = parts; part < parts + PARTS; part++) {
        *key = part->key;
        if (value_of(rule, part) < part->minimum || value_of(rule, part) > part->maximum)
            return part->range;
    }
    *key = "date";
    if (rule->has_date && (rule->offset_ns || rule->slew_ppb))
        return "a date sets the clock at once, so it can't be combined with an offset or a slew";
    *key = rule->step_ns ? "step_ns" : "strobe_ns";
    int64_t room_ns = CLOCK_OFFSET_NS_MAX - rule->strobe_ns;
    if (llabs(rule->offset_ns) > room_ns || llabs(rule->offset_ns + rule->step_ns) > room_ns)
        return "offset, strobe and step must add up to at most 100 years in either direction";
    *key = "every_ns";
    if (!rule->strobe_ns != !rule->every_ns)
        return "strobe and every must be given together, as in strobe ±200ms every 10ms";
    *key = "after_ns";
    if (!rule->step_ns != !rule->after_ns)
        return "step and after must be given together, as in step +5s after 10s; for an immediate "
               "step, use an offset";
    return NULL;
}

/* Parses the part that begins at words[at]. Returns the number of words in it, or an error code of
 * clock_rule_parse_part. */
[[nodiscard]]
static int parse_at(const char *const words[], size_t count, size_t at, struct clock_rule *rule,
                    struct error *error)
{
    const char *word = words[at];
    if (strcmp(words[0], "reset") == 0 && strcmp(word, "slew") != 0)
        return at == 0 ? 1 : -ENOENT;
    if (strcmp(word, "freeze") == 0)
        return clock_rule_parse_part("drift", "0x", rule, error) ? -EINVAL : 1;
    if (at == 0 && strspn(word, "0123456789") > 0 && strchr(word, '-'))
        return clock_rule_parse_part("date", word, rule, error) ? -EINVAL : 1;
    if (at == 0 && (word[0] < 'a' || word[0] > 'z'))
        return clock_rule_parse_part("offset", word, rule, error) ? -EINVAL : 1;
    int code = at + 1 < count ? clock_rule_parse_part(word, words[at + 1], rule, error) : -ENOENT;
    return code ? code : 2;
}

int clock_rule_parse(const char *const words[], size_t count, struct clock_rule *rule,
                     struct error *error)
{
    struct clock_rule read = {0};
    for (size_t at = 0; at < count;) {
        int taken = parse_at(words, count, at, &read, error);
        if (taken == -ENOENT)
            return error_set(
                error, -EINVAL,
                "unexpected '%.64s': write +2ms, 2038-01-19T03:14:00Z, drift 50ppm, "
                "freeze, strobe ±200ms every 10ms, step +5s after 10s, reset, or reset slew 500ppm",
                words[at]);
        if (taken < 0)
            return taken;
        at += (size_t)taken;
    }
    const char *key, *wrong = clock_rule_check(&read, &key);
    if (wrong)
        return error_set(error, -EINVAL, "%s", wrong);
    *rule = read;
    return 0;
}

void clock_rule_format(const struct clock_rule *rule, struct text *text)
{
    char buffer[UNITS_TEXT_MAX];
    size_t begin = text->length;
    if (clock_rule_same(rule, &(struct clock_rule){.slew_ppb = rule->slew_ppb}))
        text_append(text, "%s", rule->slew_ppb ? "reset" : "true time");
    if (rule->has_date)
        date_format(rule->date_s, text);
    for (const struct part *part = parts; part < parts + PARTS; part++) {
        int64_t value = value_of(rule, part);
        const char *gap = text->length > begin ? " " : "";
        if (part->offset == offsetof(struct clock_rule, drift_ppb) && value == CLOCK_FROZEN_PPB)
            text_append(text, "%sfreeze", gap);
        else if (value)
            text_append(text, "%s%s%s", gap, part->shown, part->format(value, buffer));
    }
}
