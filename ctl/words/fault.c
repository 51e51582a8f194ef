/* The link is the first word if that contains an arrow, and otherwise the first two. With --route
 * there is no link. The rest are positional values and KEY=VALUE words, in any order. KEY VALUE
 * also works once the required values have been given. Only loss has a model, whose name replaces
 * the first value and decides which values follow. */
#include "ctl/words/fault.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proxy/base/array.h"
#include "proxy/base/text.h"
#include "proxy/base/units.h"
#include "proxy/fault/ruleset_parameter_text.h"

const char fault_link_words[] =
    "LINK is n1 n2 or 'n1<->n2' for both directions, or 'n1->n2' for one. Quote the arrows for the "
    "shell. An end may be '*', which means any node. Use --route NAME instead of LINK to put the "
    "fault on a route. Set other parameters with KEY=VALUE, or with KEY VALUE after the required "
    "values, as in match 'udp port 53'. Use severctl faults to list and remove faults.";

/* These options are alternative spellings of KEY=VALUE. */
static const struct {
    enum option_bit bit;
    const char *name;
} option_names[] = {
    {OPTION_JITTER, "jitter"},
    {OPTION_DISTRIBUTION, "distribution"},
    {OPTION_CORRELATION, "correlation"},
    {OPTION_REORDER, "reorder"},
    {OPTION_BURST, "burst"},
    {OPTION_QUEUE, "queue"},
    {OPTION_SHARED, "shared"},
    {OPTION_TOXICITY, "toxicity"},
    {OPTION_FIRST, "first"},
    {OPTION_OPEN_NOW, "open_now"},
    {OPTION_AFTER, "after"},
    {OPTION_MATCH, "match"},
};

bool fault_words_find(const char *word, enum ruleset_fault_type *type)
{
    struct error ignored;
    for (int i = 0; i < RULESET_FAULT_TYPES; i++) {
        *type = (enum ruleset_fault_type)i;
        if (strcmp(fault_type_of(*type)->verb.word, word) == 0)
            return true;
    }
    return ruleset_parse_fault_type(word, type, &ignored) == 0;
}

uint64_t fault_words_options(enum ruleset_fault_type type)
{
    uint64_t options = OPTION_NAME | OPTION_FOR | OPTION_ROUTE | OPTION_DIRECTION;
    for (size_t i = 0; i < sizeof(option_names) / sizeof(option_names[0]); i++)
        if (ruleset_parameter_find(type, option_names[i].name, strlen(option_names[i].name)))
            options |= option_names[i].bit;
    return options & OPTION_DISTRIBUTION ? options | OPTION_TABLE : options;
}

/* Holds the state of the parser. */
struct reading {
    enum ruleset_fault_type type;
    const struct fault_value *values;
    size_t value_count, required;
    size_t next; /* the index of the next positional value */
    const char *usage;
    bool is_change; /* An existing fault is being changed, so an empty match removes its filter. */
    struct fault_settings *settings;
    struct error *error;
};

static const struct fault_setting *find_setting(const struct reading *reading, const char *key)
{
    for (size_t i = 0; i < reading->settings->count; i++)
        if (strcmp(reading->settings->items[i].parameter->key, key) == 0)
            return &reading->settings->items[i];
    return NULL;
}

/* The loss model determines which positional values follow. */
static void set_model(struct reading *reading, const char *name)
{
    static const struct fault_value every = {.key = "every"};
    enum ruleset_loss_model model = RULESET_LOSS_RANDOM;
    struct error ignored;
    (void)ruleset_parse_loss_model(name, &model, &ignored);
    if (model == RULESET_LOSS_EVERY)
        reading->values = &every;
    else if (model != RULESET_LOSS_RANDOM)
        reading->value_count = reading->required = 0;
}

[[nodiscard]]
static int put(struct reading *reading, const struct ruleset_parameter *parameter, const char *text)
{
    if (find_setting(reading, parameter->key))
        return error_set(reading->error, -EINVAL, "%s was given twice", parameter->key);
    /* An unset shell variable gives an empty filter, which would silently match all traffic. */
    if (strcmp(parameter->key, "match") == 0 && text[0] == '\0' && !reading->is_change)
        return error_set(reading->error, -EINVAL,
                         "the filter is empty: omit it to affect all traffic");
    struct fault_setting setting = {.parameter = parameter};
    if (!ruleset_parameter_is_text(parameter) &&
        ruleset_parameter_parse(parameter, text, &setting.number, reading->error))
        return -EINVAL;
    setting.text = memory_copy_text(text);
    ARRAY_APPEND(reading->settings->items, reading->settings->count, setting);
    if (parameter->kind == RULESET_PARAMETER_LOSS_MODEL)
        set_model(reading, text);
    return 0;
}

/* Recognizes a queue size such as "100packets", and copies its number (UNITS_TEXT_MAX bytes). */
static bool is_queue_in_packets(const char *name, size_t length, const char *text, char *number)
{
    static const char queue[] = "queue", unit[] = "packets";
    size_t digits = strlen(text) - (strlen(text) < strlen(unit) ? 0 : strlen(unit));
    if (length != strlen(queue) || memcmp(name, queue, length) != 0 || digits >= UNITS_TEXT_MAX ||
        strcmp(text + digits, unit) != 0)
        return false;
    snprintf(number, UNITS_TEXT_MAX, "%.*s", (int)digits, text);
    return true;
}

/* `what` is the user's spelling, such as "--burst" or "burst", and becomes the error's location. */
[[nodiscard]]
static int put_named(struct reading *reading, const char *name, size_t length, const char *what,
                     const char *text)
{
    static const char in_packets[] = "queue_packets";
    char number[UNITS_TEXT_MAX];
    if (is_queue_in_packets(name, length, text, number)) {
        name = in_packets;
        length = strlen(in_packets);
        text = number;
    }
    const struct ruleset_parameter *parameter = ruleset_parameter_find(reading->type, name, length);
    if (!parameter) {
        struct text list = {0};
        ruleset_parameter_list(reading->type, &list);
        error_set(reading->error, -EINVAL,
                  "a %s fault has no parameter '%.*s'; its parameters are %s",
                  ruleset_fault_type_name(reading->type), (int)length, name, text_get(&list));
        text_free(&list);
        return -EINVAL;
    }
    int code = put(reading, parameter, text);
    if (code)
        error_prefix_place(reading->error, what);
    return code;
}

/* Splits "80ms±20ms" in place. Returns the part after the sign, or NULL if there is no sign. */
static char *split_spread(char *text)
{
    static const char *const signs[] = {"\xc2\xb1", "+-"};
    for (size_t i = 0; i < 2; i++) {
        char *sign = strstr(text, signs[i]);
        if (!sign)
            continue;
        *sign = '\0';
        return sign + 2;
    }
    return NULL;
}

[[nodiscard]]
static int put_value(struct reading *reading, const struct fault_value *value, const char *word)
{
    const struct ruleset_parameter *parameter =
        ruleset_parameter_find(reading->type, value->key, strlen(value->key));
    if (parameter->kind == RULESET_PARAMETER_TABLE) {
        reading->settings->file = word;
        return 0;
    }
    char *first = memory_copy_text(word);
    const char *spread = value->spread ? split_spread(first) : NULL;
    int code = put(reading, parameter, first);
    if (!code && spread)
        code = put(reading,
                   ruleset_parameter_find(reading->type, value->spread, strlen(value->spread)),
                   spread);
    free(first);
    return code;
}

/* Returns whether the word names a loss model in place of the first value. */
static bool is_model(const struct reading *reading, const char *word)
{
    enum ruleset_loss_model model;
    struct error ignored;
    return reading->type == RULESET_LOSS && reading->next == 0 && !find_setting(reading, "model") &&
           ruleset_parse_loss_model(word, &model, &ignored) == 0;
}

/* Returns the parameter that this word names, or NULL. Names of loss models are not keys. */
static const struct ruleset_parameter *find_key(enum ruleset_fault_type type, const char *word)
{
    enum ruleset_loss_model model;
    struct error ignored;
    if (type == RULESET_LOSS && ruleset_parse_loss_model(word, &model, &ignored) == 0)
        return NULL;
    return ruleset_parameter_find(type, word, strlen(word));
}

/* Reads KEY VALUE, or only KEY for a flag, and sets *used to the number of words. */
[[nodiscard]]
static int read_pair(struct reading *reading, const struct ruleset_parameter *parameter,
                     const char *const words[], size_t count, size_t *used)
{
    bool flag = parameter->kind == RULESET_PARAMETER_FLAG;
    *used = flag ? 1 : 2;
    if (!flag && count < 2)
        return error_set(reading->error, -EINVAL, "%s needs a value: write %s=VALUE", words[0],
                         words[0]);
    return put_named(reading, words[0], strlen(words[0]), words[0], flag ? "true" : words[1]);
}

[[nodiscard]]
static int read_word(struct reading *reading, const char *word)
{
    const char *equals = strchr(word, '=');
    if (equals) {
        char what[64];
        size_t length = (size_t)(equals - word);
        snprintf(what, sizeof(what), "%.*s", (int)length, word);
        return put_named(reading, word, length, what, equals + 1);
    }
    if (is_model(reading, word))
        return put_named(reading, "model", strlen("model"), "", word);
    if (reading->next == reading->value_count && reading->type == RULESET_LATENCY &&
        units_parse_duration(word, &(uint64_t){0}, NULL) == 0)
        return error_set(reading->error, -EINVAL,
                         "the second duration '%.32s' is ambiguous: write --jitter %.32s if it is "
                         "the jitter, or write one duration without spaces, such as 1m30s",
                         word, word);
    if (reading->next == reading->value_count && reading->type == RULESET_LOSS &&
        reading->next > 0 && strchr(word, '%'))
        return error_set(reading->error, -EINVAL,
                         "unexpected percentage '%.32s': write --correlation %.32s if it is the "
                         "correlation",
                         word, word);
    if (reading->next == reading->value_count)
        return error_set(reading->error, -EINVAL, "unexpected argument '%.64s': write %s", word,
                         reading->usage);
    return put_value(reading, &reading->values[reading->next++], word);
}

/* Returns whether all required values have been given, by position or by name. */
static bool has_required(const struct reading *reading)
{
    for (size_t i = reading->next; i < reading->required; i++)
        if (!find_setting(reading, reading->values[i].key))
            return false;
    return true;
}

[[nodiscard]]
static int read_words(struct reading *reading, const char *const words[], size_t count)
{
    int code = 0;
    for (size_t i = 0, used; !code && i < count; i += used) {
        const struct ruleset_parameter *key =
            has_required(reading) ? find_key(reading->type, words[i]) : NULL;
        used = 1;
        code = key ? read_pair(reading, key, words + i, count - i, &used)
                   : read_word(reading, words[i]);
    }
    return code;
}

[[nodiscard]]
static int read_options(struct reading *reading, const struct arguments *arguments)
{
    for (size_t i = 0; i < sizeof(option_names) / sizeof(option_names[0]); i++) {
        const char *name = option_names[i].name;
        if (!(arguments->given & option_names[i].bit))
            continue;
        const char *value = arguments_value(arguments, option_names[i].bit);
        char what[64];
        snprintf(what, sizeof(what), "--%s", name);
        if (strchr(what, '_'))
            *strchr(what, '_') = '-';
        int code = put_named(reading, name, strlen(name), what, value ? value : "true");
        if (code)
            return code;
    }
    return 0;
}

/* Fills in the defaults of omitted values, and fails if a required one is missing. */
[[nodiscard]]
static int complete(struct reading *reading)
{
    for (; reading->next < reading->value_count; reading->next++) {
        const struct fault_value *value = &reading->values[reading->next];
        if (find_setting(reading, value->key))
            continue;
        if (reading->next < reading->required)
            return error_set(reading->error, -EINVAL, "usage: %s", reading->usage);
        int code = value->otherwise ? put_value(reading, value, value->otherwise) : 0;
        if (code)
            return code;
    }
    return 0;
}

[[nodiscard]]
static int put_table_distribution(struct reading *reading)
{
    if (find_setting(reading, "distribution"))
        return 0;
    return put_named(reading, "distribution", strlen("distribution"), "", "table");
}

/* A table counts as a distribution, and any distribution requires a jitter. */
[[nodiscard]]
static int check_jitter(struct reading *reading, const struct arguments *arguments)
{
    if (arguments->table && reading->type != RULESET_LATENCY)
        return error_set(reading->error, -EINVAL, "--table applies only to a delay");
    if (reading->type != RULESET_LATENCY)
        return 0;
    if (arguments->table && find_setting(reading, "distribution"))
        return error_set(reading->error, -EINVAL, "--table and --distribution can't be combined");
    if ((arguments->table || find_setting(reading, "table")) && put_table_distribution(reading))
        return -EINVAL;
    const struct fault_setting *jitter = find_setting(reading, "jitter_ns");
    if (find_setting(reading, "distribution") && (!jitter || jitter->number == 0))
        return error_set(reading->error, -EINVAL,
                         "%s needs a jitter: write DELAY±JITTER, or add --jitter",
                         arguments->table ? "--table" : "--distribution");
    if (arguments->table)
        reading->settings->file = arguments->table;
    return 0;
}

size_t fault_words_count_link(enum ruleset_fault_type type, const char *const words[], size_t count,
                              const struct arguments *arguments)
{
    const struct fault_verb *verb = &fault_type_of(type)->verb;
    size_t plain = 0, values = 0;
    bool has_selectors = arguments->given & OPTION_KUBE && !arguments->route;
    while (plain < count && (has_selectors || !strchr(words[plain], '=')) &&
           (!arguments->route || plain < verb->required || !find_key(type, words[plain])))
        plain++;
    if (!arguments->route) {
        size_t wanted = plain > 0 && strstr(words[0], "->") ? 1 : 2;
        return plain < wanted ? plain : wanted;
    }
    while (values < FAULT_VALUES_MAX && verb->values[values].key)
        values++;
    values += type == RULESET_LOSS; /* Loss may also name a model, as in "every 10". */
    /* Extra words are taken as a link, which is then refused because of --route. */
    return plain > values ? plain - values : 0;
}

int fault_words_parse(enum ruleset_fault_type type, const char *const words[], size_t count,
                      const struct arguments *arguments, const char *usage,
                      struct fault_settings *settings, struct error *error)
{
    const struct fault_verb *verb = &fault_type_of(type)->verb;
    *settings = (struct fault_settings){0};
    struct reading reading = {.type = type,
                              .values = verb->values,
                              .required = verb->required,
                              .usage = usage,
                              .settings = settings,
                              .error = error};
    while (reading.value_count < FAULT_VALUES_MAX && verb->values[reading.value_count].key)
        reading.value_count++;
    int code = read_words(&reading, words, count);
    if (!code)
        code = read_options(&reading, arguments);
    if (!code)
        code = complete(&reading);
    if (!code)
        code = check_jitter(&reading, arguments);
    return code;
}

int fault_words_parse_changes(enum ruleset_fault_type type, const char *const words[], size_t count,
                              const struct arguments *arguments, struct fault_settings *settings,
                              struct error *error)
{
    *settings = (struct fault_settings){0};
    struct reading reading = {.type = type,
                              .usage = FAULT_CHANGE_USAGE,
                              .is_change = true,
                              .settings = settings,
                              .error = error};
    int code = 0;
    for (size_t i = 0, used; !code && i < count; i += used) {
        const struct ruleset_parameter *key = find_key(type, words[i]);
        used = 1;
        if (key)
            code = read_pair(&reading, key, words + i, count - i, &used);
        else if (strchr(words[i], '='))
            code = read_word(&reading, words[i]);
        else
            code = error_set(error, -EINVAL, "'%.64s' does not have the form KEY=VALUE: write %s",
                             words[i], reading.usage);
    }
    if (!code)
        code = read_options(&reading, arguments);
    if (!code && type == RULESET_LATENCY && find_setting(&reading, "table"))
        code = put_table_distribution(&reading);
    return code;
}

void fault_settings_free(struct fault_settings *settings)
{
    for (size_t i = 0; i < settings->count; i++)
        free(settings->items[i].text);
    free(settings->items);
    *settings = (struct fault_settings){0};
}

void fault_words_explain_lone_node(const char *const words[], size_t count, size_t ends,
                                   struct error *error)
{
    if (count != 2 || ends != 2 || !words[0][0])
        return;
    bool is_cut_arrow = words[0][strlen(words[0]) - 1] == '-'; /* The shell has taken the >. */
    if (!is_cut_arrow && isdigit((unsigned char)words[1][0]) &&
        !isdigit((unsigned char)words[1][strlen(words[1]) - 1]))
        error_set(error, -EINVAL,
                  "a link has two ends: for all links of %.64s, write %.64s '*' %.32s", words[0],
                  words[0], words[1]);
}
