/* The parser of severctl (ctl/words) splits the value into words and options. This file turns them
 * into the map that the step's own reader takes, so both forms have the same checks. The ends of a
 * link stay text until then, because they may be selectors such as `leader`. */
#include "chaos/experiment/step/words.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/shorthand.h"
#include "chaos/experiment/step/syntax.h"
#include "ctl/words/fault.h"
#include "proxy/base/clock_words.h"
#include "proxy/fault/ruleset_parameter_text.h"

enum { LINE_MAX_BYTES = 16384 };

struct line {
    const struct reader *reader;
    const char *key;
    const struct document_node *value; /* It gives its position to everything made from it. */
    struct document *scratch;
    struct arguments arguments;
};

const char *words_fault_key(enum ruleset_fault_type type)
{
    const struct fault_verb *verb = &fault_type_of(type)->verb;
    return verb->summary && type != RULESET_TRACE ? verb->word : NULL;
}

bool words_is_fault_key(const char *key)
{
    enum ruleset_fault_type type;
    return fault_words_find(key, &type) && words_fault_key(type) &&
           strcmp(words_fault_key(type), key) == 0;
}

bool words_apply(enum experiment_action action, const struct document_node *value)
{
    enum step_operand operand = step_type_of(action)->operand;
    return value->kind == DOCUMENT_SCALAR && !value->empty &&
           (operand == STEP_TAKES_NODES || operand == STEP_TAKES_GROUPS ||
            operand == STEP_TAKES_SIDES || operand == STEP_TAKES_LINK);
}

static struct document_node *add_text(const struct line *line, const char *text, size_t length)
{
    struct document_node *node = document_add_at(line->scratch, DOCUMENT_SCALAR, line->value);
    node->text = memory_must(strndup(text, length));
    return node;
}

static void put(const struct line *line, struct document_node *map, const char *key,
                const char *text)
{
    document_append(map, add_text(line, key, strlen(key)));
    document_append(map, add_text(line, text, strlen(text)));
}

static struct document_node *join(const struct line *line, const char *const words[], size_t count,
                                  const char *separator)
{
    struct text text = {0};
    for (size_t i = 0; i < count; i++)
        text_append(&text, "%s%s", i ? separator : "", words[i]);
    struct document_node *node = add_text(line, text_get(&text), text.length);
    text_free(&text);
    return node;
}

[[nodiscard]]
static int refuse_options(const struct line *line, uint64_t allowed)
{
    for (size_t i = 0; i < ARGUMENTS_OPTION_COUNT; i++)
        if (line->arguments.given & ARGUMENTS_BIT(i) & ~(allowed | OPTION_FOR | OPTION_NAME))
            return reader_refuse(line->reader, line->value,
                                 "the step '%s' does not take the option %s", line->key,
                                 arguments_options[i].name);
    return 0;
}

/* An option such as --torn or --path becomes the key of that name, if the step has one. */
static void put_options(const struct line *line, struct document_node *map)
{
    for (size_t i = 0; i < ARGUMENTS_OPTION_COUNT; i++) {
        const struct option_row *row = &arguments_options[i];
        if (line->arguments.given & ARGUMENTS_BIT(i) & ~(uint64_t)(OPTION_FOR | OPTION_NAME))
            put(line, map,
                ARGUMENTS_BIT(i) == OPTION_NEW_ADDRESS ? "new_address" : row->name + strlen("--"),
                arguments_value(&line->arguments, (enum option_bit)ARGUMENTS_BIT(i)) ?: "true");
    }
}

/* ---- link faults ----------------------------------------------------------------------------- */

static int read_settings(const struct line *line, enum ruleset_fault_type type,
                         const struct document_node *link, const struct fault_settings *settings,
                         struct experiment_step *step)
{
    struct document_node *map = document_add_at(line->scratch, DOCUMENT_MAP, line->value);
    put(line, map, "type", ruleset_fault_type_name(type));
    put(line, map, "link", link->text);
    for (size_t i = 0; i < settings->count; i++) {
        const char *name;
        size_t length = ruleset_parameter_name(settings->items[i].parameter, &name);
        put(line, map, add_text(line, name, length)->text, settings->items[i].text);
    }
    int result = step_type_of(step->action)->read(line->reader, map, step);
    if (result || !(line->arguments.given & OPTION_ROUND_TRIP))
        return result;
    if (step->both_ways || strcmp(link->text, "*->*") == 0) {
        step->fault.latency.delay_ns /= 2;
        step->fault.latency.jitter_ns /= 2;
    }
    return 0;
}

/* The command's example quotes an arrow for the shell, but YAML would end the value at the second
 * quote. */
static void append_example(struct text *out, enum ruleset_fault_type type)
{
    const struct fault_verb *verb = &fault_type_of(type)->verb;
    text_append(out, "%s:", verb->word);
    for (const char *at = verb->example + strlen("severctl ") + strlen(verb->word); *at; at++)
        if (*at != '\'')
            text_append_bytes(out, at, 1);
}

/* The usage follows the command's help, as in "delay: LINK DURATION (example: ...)". */
static void append_usage(struct text *out, enum ruleset_fault_type type)
{
    const struct fault_verb *verb = &fault_type_of(type)->verb;
    if (!words_fault_key(type)) {
        text_append(out, "fault: %s LINK [KEY=VALUE...]", verb->word);
        return;
    }
    text_append(out, "%s: %s (example: ", verb->word, verb->arguments);
    append_example(out, type);
    text_append(out, ")");
}

[[nodiscard]]
static int read_link_fault(struct line *line, struct experiment_step *step)
{
    struct arguments *arguments = &line->arguments;
    enum ruleset_fault_type type;
    size_t first = words_is_fault_key(line->key) ? 0 : 1; /* `fault` begins with the type. */
    if (arguments->word_count < first ||
        !fault_words_find(first ? arguments->words[0] : line->key, &type))
        return reader_refuse(line->reader, line->value,
                             "a fault needs a type, as in {type: corrupt, link: n1->n2, "
                             "probability: 1%%}");
    uint64_t options = fault_words_options(type) & ~(uint64_t)(OPTION_ROUTE | OPTION_DIRECTION);
    int result = refuse_options(line, options | (type == RULESET_LATENCY ? OPTION_ROUND_TRIP : 0));
    if (result)
        return result;
    if (line->reader->experiment->cluster.kubernetes.image)
        arguments->given |= OPTION_KUBE; /* An end of the link may be a selector such as app=db. */
    const char *const *words = arguments->words + first;
    size_t ends = fault_words_count_link(type, words, arguments->word_count - first, arguments);
    arguments_join_units(arguments, first + ends);
    struct fault_settings settings = {0};
    struct error cause = {0};
    struct text usage = {0};
    append_usage(&usage, type);
    if (fault_words_parse(type, words + ends, arguments->word_count - first - ends, arguments,
                          text_get(&usage), &settings, &cause)) {
        fault_words_explain_lone_node(words, arguments->word_count - first, ends, &cause);
        result = reader_refuse(line->reader, line->value, "%s%s%s", cause.place,
                               cause.place[0] ? ": " : "", cause.message);
    } else {
        result = read_settings(line, type, join(line, words, ends, "<->"), &settings, step);
    }
    fault_settings_free(&settings);
    text_free(&usage);
    return result;
}

/* ---- the other steps ------------------------------------------------------------------------- */

[[nodiscard]]
static int read_clock(struct line *line, struct experiment_step *step)
{
    struct arguments *arguments = &line->arguments;
    struct error cause = {0};
    if (arguments->word_count < 2)
        return reader_refuse(line->reader, line->value,
                             "the clock step changes nothing: write the nodes and a rule, as in "
                             "clock: n2 +2s drift 50ppm");
    arguments_join_units(arguments, 1);
    int result = refuse_options(line, 0) ?: step_require_clocks(line->reader, line->value);
    if (!result &&
        clock_rule_parse(arguments->words + 1, arguments->word_count - 1, &step->clock, &cause))
        return reader_refuse_as(line->reader, line->value, &cause);
    return result ?: selector_read_nodes(line->reader, join(line, arguments->words, 1, ""), step);
}

[[nodiscard]]
static int read_disk(struct line *line, struct experiment_step *step)
{
    const char *const *words = line->arguments.words;
    arguments_join_units(&line->arguments, 2);
    if (line->arguments.word_count < 2 || line->arguments.word_count > 3)
        return reader_refuse(line->reader, line->value,
                             "write the nodes, the fault and its amount if it has one, as in "
                             "disk: n1,n2 slow-fsync 2s");
    struct document_node *map = document_add_at(line->scratch, DOCUMENT_MAP, line->value);
    put(line, map, "node", words[0]);
    put(line, map, "fault", words[1]);
    if (line->arguments.word_count == 3)
        put(line, map,
            strncmp(words[1], "slow", strlen("slow")) == 0 ? "delay"
            : strchr(words[2], '%')                        ? "probability"
                                                           : "bytes",
            words[2]);
    put_options(line, map);
    return step_type_of(step->action)->read(line->reader, map, step);
}

[[nodiscard]]
static int read_cpu(struct line *line, struct experiment_step *step)
{
    arguments_join_units(&line->arguments, 1);
    if (line->arguments.word_count != 2)
        return reader_refuse(line->reader, line->value,
                             "write the nodes and their share, as in cpu: n1,n2 10%%");
    struct document_node *map = document_add_at(line->scratch, DOCUMENT_MAP, line->value);
    put(line, map, "node", line->arguments.words[0]);
    put(line, map, "share", line->arguments.words[1]);
    return refuse_options(line, 0) ?: step_type_of(step->action)->read(line->reader, map, step);
}

/* Returns whether the words are the two ends of a link, and not a shape or a link with an arrow. */
static bool are_two_ends(const struct arguments *arguments)
{
    const char *const *words = arguments->words;
    if (arguments->word_count != 2 || strstr(words[0], "->") || strstr(words[1], "->"))
        return false;
    for (unsigned shape = EXPERIMENT_SHAPE_HALVES; shape < EXPERIMENT_SHAPES; shape++)
        if (strcmp(words[0], step_shape_name((enum experiment_shape)shape)) == 0)
            return false;
    return strcmp(words[0], "one-way") != 0;
}

[[nodiscard]]
static int read_nodes(const struct line *line, struct experiment_step *step)
{
    const struct arguments *arguments = &line->arguments;
    const struct step_type *type = step_type_of(step->action);
    bool is_link = type->operand == STEP_TAKES_SIDES && are_two_ends(arguments);
    const struct document_node *nodes =
        join(line, arguments->words, arguments->word_count, is_link ? "<->" : " ");
    if (type->family == STEP_PARTITION)
        return refuse_options(line, 0) ?: type->read(line->reader, nodes, step);
    struct document_node *map = document_add_at(line->scratch, DOCUMENT_MAP, line->value);
    put(line, map, "node", nodes->text);
    put_options(line, map);
    return type->read(line->reader, map->count > 2 ? map : nodes, step);
}

/* ---- the line -------------------------------------------------------------------------------- */

[[nodiscard]]
static int split_line(struct line *line)
{
    const struct document_node *list = line->value;
    struct error cause = {0};
    int result = reader_line(line->reader, list, line->key, LINE_MAX_BYTES, &(const char *){0});
    if (!result)
        result = shorthand_split_words(line->reader, &list, line->scratch);
    if (result)
        return result;
    char **words = memory_allocate_zeroed(list->count + 1, sizeof(words[0]));
    for (size_t i = 0; i < list->count; i++)
        words[i] = list->items[i]->text;
    if (arguments_parse(words, list->count, &line->arguments, &cause))
        result = reader_refuse_as(line->reader, line->value, &cause);
    else if (line->arguments.rest)
        result = reader_refuse(line->reader, line->value, "'%s' takes no command: remove '--'",
                               line->key);
    free(words);
    return result;
}

[[nodiscard]]
static int move_to_step(const struct line *line, const char *key, const char *text,
                        const struct document_node **map)
{
    if (!text)
        return 0;
    if (document_get(*map, key))
        return reader_refuse(line->reader, line->value,
                             "the step has both --%s and the key '%s': remove one of them", key,
                             key);
    struct document_node *copy = document_add_at(line->scratch, DOCUMENT_MAP, *map);
    for (size_t i = 0; i < (*map)->count; i++)
        document_append(copy, (*map)->items[i]);
    put(line, copy, key, text);
    *map = copy;
    return 0;
}

int words_read(const struct reader *reader, const char *key, const struct document_node **map,
               struct experiment_step *step, struct document *scratch)
{
    struct line line = {
        .reader = reader, .key = key, .value = document_get(*map, key), .scratch = scratch};
    int result = split_line(&line);
    if (!result)
        result = move_to_step(&line, "for", line.arguments.span, map);
    if (!result)
        result = move_to_step(&line, "name", line.arguments.name, map);
    if (result)
        return result;
    switch (step_type_of(step->action)->family) {
    case STEP_LINK:
        return read_link_fault(&line, step);
    case STEP_CLOCK:
        return read_clock(&line, step);
    case STEP_DISK:
        return read_disk(&line, step);
    case STEP_CPU:
        return read_cpu(&line, step);
    default:
        return read_nodes(&line, step);
    }
}
