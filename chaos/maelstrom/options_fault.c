/* Reads one fault of --nemesis. It is written like its severctl command, with colons for spaces. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/maelstrom/options.h"
#include "proxy/base/clock_words.h"
#include "proxy/fault/ruleset_parameter_text.h"
#include "proxy/fault/table_text.h"
#include "proxy/fault/type.h"

struct fault_reading {
    struct ruleset *ruleset;
    struct ruleset_fault *rule;
    maelstrom_read_fn *read;
    size_t values; /* the number of positional values so far */
    struct error *error;
};

[[nodiscard]]
static int read_table(struct fault_reading *self, const struct ruleset_parameter *row,
                      const char *path)
{
    struct text content = {0};
    struct ruleset_table table = {0};
    bool trace = self->rule->type == RULESET_TRACE;
    snprintf(table.name, sizeof(table.name), "%s", self->rule->name);
    int code = self->read(path, TABLE_TEXT_BYTES_MAX, &content, self->error);
    if (code == 0)
        code = table_text_parse(trace ? TABLE_TEXT_TRACE : TABLE_TEXT_DISTRIBUTION,
                                text_get(&content), content.length, &table, self->error);
    text_free(&content);
    if (code < 0)
        return code;
    ruleset_set_table(self->ruleset, &table);
    free(table.values);
    if (!trace)
        self->rule->latency.distribution = RULESET_TABLE;
    return ruleset_parameter_write(row, self->rule, table.name, self->error);
}

[[nodiscard]]
static int set(struct fault_reading *self, const char *key, const char *text)
{
    size_t count;
    const struct ruleset_parameter *own = ruleset_parameters(self->rule->type, &count);
    const struct ruleset_parameter *row =
        ruleset_parameter_find(self->rule->type, key, strlen(key));
    if (strcmp(key, "link") == 0)
        return ruleset_parse_link(text, &self->rule->link, &self->rule->both_ways, self->error);
    while (count > 0 && row != &own[count - 1])
        count--;
    if (!row || count == 0)
        return error_set(self->error, -EINVAL,
                         "this fault has no parameter '%s' when it acts on messages", key);
    if (!ruleset_parameter_applies(row, self->rule))
        return error_set(self->error, -EINVAL,
                         "'%s' belongs to another model: write model=NAME before it", key);
    if (row->kind == RULESET_PARAMETER_TABLE)
        return read_table(self, row, text);
    int code = ruleset_parameter_write(row, self->rule, text, self->error);
    if (ruleset_fault_has_point(self->rule) || self->rule->connection)
        return error_set(self->error, -EINVAL,
                         "a simulated link does not tell connections or requests apart");
    return code;
}

[[nodiscard]]
static int read_word(struct fault_reading *self, char *word)
{
    const struct fault_value *values = fault_type_of(self->rule->type)->verb.values;
    if (strchr(word, '=')) {
        const char *key = strsep(&word, "=");
        return set(self, key, word);
    }
    if (self->values == FAULT_VALUES_MAX || !values[self->values].key)
        return error_set(self->error, -EINVAL, "'%s' is an extra value: write NAME=VALUE", word);
    const struct fault_value *value = &values[self->values++];
    /* Both spellings are two bytes long. */
    char *spread = strstr(word, "+-") ? strstr(word, "+-") : strstr(word, "±");
    if (spread && value->spread) {
        *spread = '\0';
        if (set(self, value->spread, spread + 2) < 0)
            return -EINVAL;
    }
    return set(self, value->key, word);
}

void maelstrom_options_list_faults(struct text *out)
{
    for (enum ruleset_fault_type type = 0; type < RULESET_FAULT_TYPES; type++) {
        const struct fault_type *row = fault_type_of(type);
        if (!row->on_datagrams || !row->verb.summary)
            continue;
        text_append(out, "%s", row->verb.word);
        for (size_t i = 0; i < FAULT_VALUES_MAX && row->verb.values[i].usual; i++)
            text_append(out, ":%s", row->verb.values[i].usual);
        text_append(out, ", ");
    }
    text_append(out, "clock:-1s");
}

[[nodiscard]]
static int read_type(struct fault_reading *self, const char *word)
{
    for (enum ruleset_fault_type type = 0; type < RULESET_FAULT_TYPES; type++) {
        const struct fault_type *row = fault_type_of(type);
        if (strcmp(word, row->name) != 0 && (!row->verb.word || strcmp(word, row->verb.word) != 0))
            continue;
        if (!row->on_datagrams)
            return error_set(self->error, -EINVAL,
                             "this fault acts on %s, which Maelstrom nodes do not have",
                             row->on_packets ? "IP packets" : "connections");
        self->rule->type = type;
        for (size_t i = 0; i < FAULT_VALUES_MAX && row->verb.values[i].usual; i++)
            (void)set(self, row->verb.values[i].key, row->verb.values[i].usual);
        return set(self, "link", "*->*");
    }
    struct text words = {0};
    maelstrom_options_list_faults(&words);
    error_set(self->error, -EINVAL,
              "write partition, one-way, kill or pause without a value, or one of %s",
              text_get(&words));
    text_free(&words);
    return -EINVAL;
}

[[nodiscard]]
static int read_rule(struct fault_reading *self, const char *text)
{
    char *copy = memory_copy_text(text), *rest = copy;
    int code = read_type(self, strsep(&rest, ":"));
    while (code == 0 && rest)
        code = read_word(self, strsep(&rest, ":"));
    free(copy);
    if (code < 0)
        return code;
    ruleset_add_fault(self->ruleset, self->rule);
    code = ruleset_check(self->ruleset, self->error);
    ruleset_remove_fault(self->ruleset, self->rule->name);
    return code;
}

[[nodiscard]]
static int read_clock(const char *text, struct clock_rule *rule, struct error *error)
{
    const char *colon = strchr(text, ':');
    char *copy = memory_copy_text(colon ? colon + 1 : "-1s");
    const char **words = memory_allocate_zeroed(strlen(copy) + 1, sizeof(*words));
    size_t count = 0;
    for (char *rest = copy; rest;)
        words[count++] = strsep(&rest, ":=");
    int code = clock_rule_parse(words, count, rule, error);
    free(words);
    free(copy);
    if (code == 0 && !rule->offset_ns && !rule->drift_ppb && !rule->strobe_ns && !rule->step_ns)
        return error_set(error, -EINVAL,
                         "this does not change the clock: write clock:-1s or clock:freeze");
    return code;
}

/* Reads "random" or "random:KIND:KIND". Not every program's clock can be shifted, so that kind is
 * used only on request. These nodes have no disks, connections or membership requests. */
[[nodiscard]]
static int read_random(struct maelstrom_fault *fault, const char *text, struct error *error)
{
    fault->kind = MAELSTROM_RANDOM;
    for (const char *at = strchr(text, ':'); at; at = strchr(at + 1, ':')) {
        enum nemesis_kind kind = experiment_nemesis_find_kind(at + 1, strcspn(at + 1, ":"));
        if (kind == NEMESIS_KINDS || experiment_nemesis_optional_kinds() >> kind & 1)
            return error_set(error, -EINVAL,
                             "%s: write kinds of faults after random, as in random:partition:kill",
                             fault->name);
        fault->random_kinds |= 1U << kind;
    }
    if (!fault->random_kinds)
        fault->random_kinds = experiment_nemesis_kinds_needing(NEMESIS_NEEDS_LINKS) |
                              experiment_nemesis_kinds_needing(NEMESIS_NEEDS_PROCESSES);
    return 0;
}

int maelstrom_options_add_fault(struct maelstrom_options *options, const char *text,
                                maelstrom_read_fn *read, struct error *error)
{
    static const char *const kinds[] = {"partition", "one-way", "kill", "pause"};
    if (options->fault_count == MAELSTROM_FAULTS_MAX)
        return error_set(error, -EINVAL, "a test can have at most %d faults", MAELSTROM_FAULTS_MAX);
    struct maelstrom_fault *fault = &options->faults[options->fault_count++];
    snprintf(fault->name, sizeof(fault->name), "%s", text);
    snprintf(fault->rule.name, sizeof(fault->rule.name), "fault-%zu", options->fault_count);
    bool is_random =
        strcmp(text, "random") == 0 || strncmp(text, "random:", strlen("random:")) == 0;
    if (fault != options->faults && (is_random || options->faults[0].kind == MAELSTROM_RANDOM))
        return error_set(error, -EINVAL,
                         "random can't be combined with other faults: list its kinds, as in "
                         "random:partition:kill");
    if (is_random)
        return read_random(fault, text, error);
    for (fault->kind = 0; fault->kind < MAELSTROM_CLOCK; fault->kind++)
        if (strcmp(text, kinds[fault->kind]) == 0)
            return 0;
    struct error cause = {0};
    struct fault_reading self = {&options->ruleset, &fault->rule, read, 0, &cause};
    bool clock = strcmp(text, "clock") == 0 || strncmp(text, "clock:", strlen("clock:")) == 0;
    fault->kind = clock ? MAELSTROM_CLOCK : MAELSTROM_ON_LINKS;
    if ((clock ? read_clock(text, &fault->clock, &cause) : read_rule(&self, text)) < 0)
        return error_set(error, -EINVAL, "%s: %s", fault->name, cause.message);
    return 0;
}
