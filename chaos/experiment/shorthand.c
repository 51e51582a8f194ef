/* This file splits commands and rejoins values that YAML's punctuation has separated. */
#include "chaos/experiment/shorthand.h"

#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/step/words.h"
#include "proxy/base/units.h"

/* ---- a command as one string ----------------------------------------------------------------- */

/* Appends the argument at *at to `word` and advances *at. Returns 0, or the character that can't be
 * handled: a quote that is not closed, or shell syntax in a command. */
static char read_argument(const char **at, bool is_command, struct text *word)
{
    const char *p = *at;
    char quote = 0;
    if (is_command && (*p == '~' || *p == '#'))
        return *p;
    for (; *p && (quote || !strchr(" \t\n", *p)); p++) {
        bool escapes = *p == '\\' && p[1] && quote != '\'' && (!quote || strchr("\"\\$`\n", p[1]));
        if (escapes) {
            p++;
            text_append_bytes(word, p, *p != '\n');
        } else if (quote ? *p == quote : *p == '"' || *p == '\'') {
            quote = quote ? '\0' : *p;
        } else if (is_command && quote != '\'' && strchr(quote ? "$`" : "$`|&;<>()*", *p)) {
            return *p;
        } else {
            text_append_bytes(word, p, 1);
        }
    }
    *at = p;
    return quote;
}

/* Skips spaces and escaped line ends. */
static const char *skip_spaces(const char *at)
{
    for (at += strspn(at, " \t"); at[0] == '\\' && at[1] == '\n'; at += strspn(at, " \t"))
        at += 2;
    return at;
}

[[nodiscard]]
static int refuse_syntax(const struct reader *reader, const struct document_node *node, char found)
{
    if (found == '"' || found == '\'')
        return reader_refuse(reader, node, "the command has a %c without a closing one", found);
    if (found == '\n')
        return reader_refuse(reader, node,
                             "the command has several lines: end each line but the last with a "
                             "backslash, or run a script with [sh, -c, \"...\"]");
    return reader_refuse(reader, node,
                         "the command contains '%c', but no shell runs it: put the argument in "
                         "single quotes, or use a shell, as in [sh, -c, \"...\"]",
                         found);
}

static bool is_assignment(const char *word)
{
    size_t length = strspn(word, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_");
    return length > 0 && word[length] == '=';
}

[[nodiscard]]
static int split(const struct reader *reader, const struct document_node **node, bool is_command,
                 struct document *scratch)
{
    const struct document_node *command = *node;
    const char *at = skip_spaces(command->text);
    struct document_node *list = document_add_at(scratch, DOCUMENT_LIST, command);
    for (; at[strspn(at, " \t\n")]; at = skip_spaces(at)) {
        struct text word = {0};
        char found = *at == '\n' ? '\n' : read_argument(&at, is_command, &word);
        struct document_node *argument = document_add_at(scratch, DOCUMENT_SCALAR, command);
        argument->text = memory_copy_text(text_get(&word));
        text_free(&word);
        if (found)
            return refuse_syntax(reader, command, found);
        document_append(list, argument);
    }
    *node = list;
    return 0;
}

int shorthand_split_command(const struct reader *reader, const struct document_node **node,
                            struct document *scratch)
{
    const struct document_node *command = *node;
    if (command->kind != DOCUMENT_SCALAR || command->empty)
        return 0;
    if (is_assignment(skip_spaces(command->text)))
        return reader_refuse(reader, command,
                             "the command begins with a variable assignment, but no shell runs "
                             "it: put 'env' in front, or use the key 'environment'");
    return split(reader, node, true, scratch);
}

int shorthand_split_words(const struct reader *reader, const struct document_node **node,
                          struct document *scratch)
{
    return split(reader, node, false, scratch);
}

/* ---- commas and braces ----------------------------------------------------------------------- */

static bool is_absent(const struct document_node *value)
{
    return value->empty && value->text[0] == '\0';
}

bool shorthand_follows_comma(const struct document_node *map, size_t index)
{
    return index >= 2 && is_absent(map->items[index + 1]) &&
           map->items[index - 1]->kind == DOCUMENT_SCALAR &&
           map->items[index - 1]->line == map->items[index]->line;
}

/* A word that is not a member of a group may be a key whose value was forgotten. */
static bool continues_group(const struct reader *reader, const char *text)
{
    return strpbrk(text, "/>+ ") || reader_is_node(reader, text) || reader_is_group(reader, text) ||
           step_selector_kind(text) != EXPERIMENT_NODE_NAMED;
}

static bool takes_nodes(const char *key)
{
    const struct step_type *type = step_type_find(key);
    if (!type)
        return words_is_fault_key(key);
    return type->operand == STEP_TAKES_NODES || type->operand == STEP_TAKES_GROUPS ||
           type->operand == STEP_TAKES_SIDES || type->operand == STEP_TAKES_LINK;
}

const struct document_node *shorthand_join_groups(const struct reader *reader,
                                                  const struct document_node *step,
                                                  struct document *scratch)
{
    if (step->kind != DOCUMENT_MAP)
        return step;
    struct document_node *joined = document_add_at(scratch, DOCUMENT_MAP, step);
    for (size_t i = 0; i < step->count;) {
        struct document_node *key = step->items[i], *value = step->items[i + 1];
        bool has_groups = takes_nodes(key->text);
        struct text text = {0};
        for (i += 2; has_groups && i < step->count && shorthand_follows_comma(step, i) &&
                     continues_group(reader, step->items[i]->text);
             i += 2)
            text_append(&text, "%s,%s", text.length ? "" : value->text, step->items[i]->text);
        if (text.length) {
            value = document_add_at(scratch, DOCUMENT_SCALAR, value);
            value->text = text.data;
        }
        document_append(joined, key);
        document_append(joined, value);
    }
    return joined;
}

int shorthand_check_braces(const struct reader *reader, const struct document_node *node)
{
    if (node->kind != DOCUMENT_MAP || node->count != 2 || !is_absent(node->items[1]))
        return 0;
    return reader_refuse(reader, node,
                         "YAML reads {%.60s} as a map: put quotes around it, as in \"{%.60s}\"",
                         node->items[0]->text, node->items[0]->text);
}

/* ---- quantities in sentences ----------------------------------------------------------------- */

static bool is_duration(const char *word)
{
    return strcmp(word, "0") != 0 && units_parse_duration(word, &(uint64_t){0}, NULL) == 0;
}

static bool are_parts_of_duration(const char *word, const char *next)
{
    return is_duration(word) && is_duration(next);
}

static void join_words(char *sentence, bool (*belong_together)(const char *, const char *))
{
    char *copy = memory_copy_text(sentence), *end = sentence;
    const char *previous = NULL;
    for (char *word = copy + strspn(copy, " "); *word;) {
        size_t length = strcspn(word, " "), gap = strspn(word + length, " ");
        word[length] = '\0';
        if (previous && !belong_together(previous, word))
            *end++ = ' ';
        memcpy(end, word, length);
        end += length;
        previous = word;
        word += length + gap;
    }
    *end = '\0';
    free(copy);
}

void shorthand_join_quantities(char *sentence)
{
    join_words(sentence, units_belong_together);
    join_words(sentence, are_parts_of_duration);
}
