/* These helpers read typed values from a document and report errors with their positions. */
#include "chaos/experiment/reader.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "chaos/experiment/advice.h"
#include "chaos/experiment/shorthand.h"
#include "proxy/base/text.h"
#include "proxy/base/units.h"

int reader_refuse(const struct reader *reader, const struct document_node *node, const char *format,
                  ...)
{
    struct error cause = {.code = -EINVAL};
    va_list args;
    va_start(args, format);
    vsnprintf(cause.message, sizeof(cause.message), format, args);
    va_end(args);
    return reader_refuse_as(reader, node, &cause);
}

int reader_refuse_as(const struct reader *reader, const struct document_node *node,
                     const struct error *cause)
{
    char place[ERROR_PLACE_MAX];
    snprintf(place, sizeof(place), "%.200s:%u:%u", node->file ?: reader->file, node->line,
             node->column);
    if (node->service)
        return error_set_at(reader->error, -EINVAL, place, "in the service %s, %s", node->service,
                            cause->message);
    return error_set_at(reader->error, -EINVAL, place, "%s", cause->message);
}

/* Returns the edit distance, capped at `limit`. Swapping two adjacent characters counts as one
 * edit. Both strings must be shorter than 64 bytes. */
static size_t distance(const char *a, const char *b, size_t limit)
{
    enum { LENGTH_MAX = 64 };
    size_t row[LENGTH_MAX], before[LENGTH_MAX] = {0}; /* the row above, and the one above that */
    size_t length_a = strlen(a), length_b = strlen(b);
    if (length_a >= LENGTH_MAX || length_b >= LENGTH_MAX)
        return limit;
    for (size_t j = 0; j <= length_b; j++)
        row[j] = j;
    for (size_t i = 1; i <= length_a; i++) {
        size_t diagonal = row[0], corner = 0;
        row[0] = i;
        for (size_t j = 1; j <= length_b; j++) {
            size_t substituted = diagonal + (a[i - 1] != b[j - 1]);
            size_t shifted = (row[j] < row[j - 1] ? row[j] : row[j - 1]) + 1;
            bool swapped = i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1];
            size_t least = substituted < shifted ? substituted : shifted;
            if (swapped && corner + 1 < least)
                least = corner + 1;
            corner = before[j - 1];
            before[j - 1] = diagonal;
            diagonal = row[j];
            row[j] = least;
        }
    }
    return row[length_b] < limit ? row[length_b] : limit;
}

const char *reader_nearest(const char *text, const char *const *words, size_t count)
{
    const char *nearest = NULL;
    size_t best = strlen(text) / 2 + 1 < 4 ? strlen(text) / 2 + 1 : 4;
    for (size_t i = 0; i < count; i++) {
        size_t here = distance(text, words[i], best);
        if (here < best) {
            best = here;
            nearest = words[i];
        }
    }
    return nearest;
}

static const char *kind_name(const struct document_node *node)
{
    return node->kind == DOCUMENT_MAP    ? "a map"
           : node->kind == DOCUMENT_LIST ? "a list"
           : node->empty                 ? "empty"
                                         : "a single value";
}

[[nodiscard]]
static int refuse_key(const struct reader *reader, const struct document_node *key,
                      const char *what, const char *const *known, size_t count)
{
    enum { LISTED_MAX = 12 }; /* An example helps more than a longer list. */
    const struct advice *advice = advice_find(what, key->text);
    if (advice && !advice->key)
        return reader_refuse(reader, key,
                             "unknown key '%s' in %s: write the nodes after the action, as in %s",
                             key->text, what, advice->example);
    if (advice)
        return reader_refuse(reader, key, "unknown key '%s' in %s: use '%s', as in %s", key->text,
                             what, advice->key, advice->example);
    const char *nearest = reader_nearest(key->text, known, count);
    if (nearest)
        return reader_refuse(reader, key, "unknown key '%.60s' in %s: did you mean '%s'?",
                             key->text, what, nearest);
    advice = advice_find(what, NULL);
    if (advice && count > LISTED_MAX)
        return reader_refuse(reader, key,
                             "unknown key '%.60s' in %s: %s lists the keys, and an example is %s",
                             key->text, what, advice->key, advice->example);
    struct text list = {0};
    for (size_t i = 0; i < count; i++)
        text_append(&list, "%s%s", i ? ", " : "", known[i]);
    int result = reader_refuse(reader, key, "unknown key '%.60s' in %s: write one of %s", key->text,
                               what, text_get(&list));
    text_free(&list);
    return result;
}

int reader_check_map(const struct reader *reader, const struct document_node *node,
                     const char *what, const char *const *known, size_t count, size_t required)
{
    if (node->kind != DOCUMENT_MAP && advice_find(what, NULL))
        return reader_refuse(reader, node, "%s is %s, but must be a map, as in %s", what,
                             kind_name(node), advice_find(what, NULL)->example);
    if (node->kind != DOCUMENT_MAP)
        return reader_refuse(
            reader, node,
            "%s is %s, but must be a map: write 'key: value' pairs with keys such as %s", what,
            kind_name(node), known[0]);
    for (size_t i = 0; i < node->count; i += 2) {
        size_t at = 0;
        while (at < count && strcmp(known[at], node->items[i]->text) != 0)
            at++;
        if (at == count && shorthand_follows_comma(node, i))
            return reader_refuse(reader, node->items[i - 1],
                                 "the comma after '%.60s' ends the value of '%.60s', so '%.60s' "
                                 "is read as a key: put quotes around the whole value",
                                 node->items[i - 1]->text, node->items[i - 2]->text,
                                 node->items[i]->text);
        if (at == count)
            return refuse_key(reader, node->items[i], what, known, count);
    }
    for (size_t i = 0; i < required; i++)
        if (!document_get(node, known[i]))
            return reader_refuse(reader, node, "%s needs the key '%s'", what, known[i]);
    return 0;
}

int reader_check_list(const struct reader *reader, const struct document_node *node,
                      const char *what, size_t minimum, size_t maximum)
{
    if (node->kind != DOCUMENT_LIST)
        return reader_refuse(
            reader, node, "%s is %s, but must be a list: write [a, b], or one '- a' on each line",
            what, kind_name(node));
    if (node->count < minimum || node->count > maximum)
        return reader_refuse(reader, node, "%s has %zu entries, but must have %zu to %zu", what,
                             node->count, minimum, maximum);
    return 0;
}

int reader_line(const struct reader *reader, const struct document_node *node, const char *what,
                size_t maximum, const char **text)
{
    int result = shorthand_check_braces(reader, node);
    if (result)
        return result;
    if (node->kind != DOCUMENT_SCALAR || node->empty || node->text[0] == '\0')
        return reader_refuse(reader, node, "%s is %s: write a single value", what,
                             node->kind == DOCUMENT_SCALAR ? "empty" : kind_name(node));
    if (strlen(node->text) > maximum)
        return reader_refuse(reader, node, "%s is longer than %zu bytes", what, maximum);
    for (const char *p = node->text; *p; p++)
        if ((unsigned char)*p < 0x20 || *p == 0x7f)
            return reader_refuse(reader, node, "%s must be one line without control characters",
                                 what);
    *text = node->text;
    return 0;
}

int reader_duration(const struct reader *reader, const struct document_node *node, const char *what,
                    uint64_t minimum_ns, uint64_t maximum_ns, uint64_t *duration_ns)
{
    const char *text = NULL;
    struct error cause = {0};
    uint64_t value = 0;
    int result = reader_line(reader, node, what, UNITS_TEXT_MAX, &text);
    if (result)
        return result;
    if (units_parse_duration(text, &value, &cause))
        return reader_refuse_as(reader, node, &cause);
    if (value < minimum_ns || value > maximum_ns) {
        char low[UNITS_TEXT_MAX], high[UNITS_TEXT_MAX];
        return reader_refuse(reader, node, "%s '%s' is out of range: write %s to %s", what, text,
                             units_format_duration(minimum_ns, low),
                             units_format_duration(maximum_ns, high));
    }
    *duration_ns = value;
    return 0;
}

int reader_integer(const struct reader *reader, const struct document_node *node, const char *what,
                   int64_t minimum, int64_t maximum, int64_t *value)
{
    const char *text = NULL;
    struct error cause = {0};
    int result = reader_line(reader, node, what, UNITS_TEXT_MAX, &text);
    if (result)
        return result;
    if (units_parse_integer(text, minimum, maximum, what, value, &cause))
        return reader_refuse_as(reader, node, &cause);
    return 0;
}

const char *reader_append_choice(struct text *out, const char *const *words, size_t count)
{
    for (size_t i = 0; i < count; i++)
        text_append(out, "%s%s", i == 0 ? "" : i + 1 < count ? ", " : " or ", words[i]);
    return text_get(out);
}

int reader_one_of(const struct reader *reader, const struct document_node *node, const char *what,
                  const char *const *words, size_t count, unsigned *index)
{
    if (node->kind != DOCUMENT_SCALAR)
        /* reader_line reports the error. */
        return reader_line(reader, node, what, 0, &(const char *){0});
    for (*index = 0; *index < count; (*index)++)
        if (strcmp(node->text, words[*index]) == 0)
            return 0;
    struct text choice = {0};
    int result = reader_refuse(reader, node, "unknown %s '%s': write %s", what, node->text,
                               reader_append_choice(&choice, words, count));
    text_free(&choice);
    return result;
}

int reader_flag(const struct reader *reader, const struct document_node *node, const char *what,
                bool *flag)
{
    static const char *const words[] = {"false", "true"};
    unsigned index = 0;
    int result = node ? reader_one_of(reader, node, what, words, 2, &index) : 0;
    *flag = index == 1;
    return result;
}

bool reader_adopts(const struct reader *reader)
{
    return cluster_type_of(reader->experiment->cluster.network)->adopts_nodes;
}

bool reader_awaits_nodes(const struct reader *reader)
{
    return reader_adopts(reader) && !reader->adoption;
}

bool reader_is_outside(const struct reader *reader, const char *name)
{
    return reader_adopts(reader) &&
           (strcmp(name, "host") == 0 || strcmp(name, "peers") == 0 || strcmp(name, "world") == 0);
}

bool reader_is_reserved(const char *name)
{
    static const char *const reserved[] = {"leader",   "follower", "rest",   "all",   "majority",
                                           "minority", "before",   "during", "after", "at"};
    for (size_t i = 0; i < sizeof(reserved) / sizeof(reserved[0]); i++)
        if (strcmp(name, reserved[i]) == 0)
            return true;
    return false;
}

bool reader_is_node(const struct reader *reader, const char *name)
{
    const struct experiment_cluster *cluster = &reader->experiment->cluster;
    for (size_t i = 0; i < cluster->node_count; i++)
        if (strcmp(cluster->nodes[i], name) == 0)
            return true;
    return reader_awaits_nodes(reader) && *name && strlen(name) < RULESET_NAME_MAX &&
           !reader_is_reserved(name) && !reader_is_outside(reader, name);
}

int reader_check_node_name(const struct reader *reader, const struct document_node *node,
                           const char *name)
{
    static const char allowed[] =
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_.-";
    if (name[strspn(name, allowed)] != '\0' || !isalnum((unsigned char)name[0]))
        return reader_refuse(reader, node,
                             "'%.60s' is not a valid node name: use letters, digits, '_', '.' and "
                             "'-', and begin with a letter or digit",
                             name);
    if (reader_is_reserved(name))
        return reader_refuse(reader, node, "'%s' is a reserved word: choose another name", name);
    if (reader_is_node(reader, name))
        return reader_refuse(reader, node, "duplicate node '%s': name each node once", name);
    return 0;
}

const char *reader_node_list(const struct reader *reader, char *buffer)
{
    const struct experiment_cluster *cluster = &reader->experiment->cluster;
    size_t used = 0;
    snprintf(buffer, READER_LIST_MAX, "%s", reader_awaits_nodes(reader) ? "the nodes" : "");
    for (size_t i = 0; i < cluster->node_count; i++) {
        size_t room = READER_LIST_MAX - used;
        if (strlen(cluster->nodes[i]) + 8 > room) {
            snprintf(buffer + used, room, ", ...");
            break;
        }
        used += (size_t)snprintf(buffer + used, room, "%s%s", i ? ", " : "", cluster->nodes[i]);
    }
    return buffer;
}

int reader_node_name(const struct reader *reader, const struct document_node *node, const char *key,
                     char *out)
{
    const char *name = "";
    char list[READER_LIST_MAX];
    int result = reader_line(reader, node, key, RULESET_NAME_MAX - 1, &name);
    if (!result && !reader_is_node(reader, name))
        return reader_refuse(reader, node, "unknown node '%s': write one of %s", name,
                             reader_node_list(reader, list));
    if (!result)
        snprintf(out, RULESET_NAME_MAX, "%s", name);
    return result;
}

int reader_add_node(const struct reader *reader, const struct document_node *node, const char *key,
                    node_set *nodes)
{
    const struct experiment_cluster *cluster = &reader->experiment->cluster;
    char name[RULESET_NAME_MAX];
    if (node->kind == DOCUMENT_SCALAR && reader_is_group(reader, node->text))
        return reader_add_group(reader, node, node->text, nodes);
    int result = reader_node_name(reader, node, key, name);
    for (size_t i = 0; !result && i < cluster->node_count; i++)
        if (strcmp(cluster->nodes[i], name) == 0)
            *nodes |= node_set_of(i);
    return result;
}
