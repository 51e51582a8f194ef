/* The file is edited in place, one string at a time, so that its comments and layout stay. */
#include "chaos/draft/secrets.h"

#include <assert.h>
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/draft/secret_suspects.h"
#include "chaos/experiment/document.h"
#include "chaos/experiment/field.h"
#include "chaos/experiment/secrets.h"
#include "chaos/experiment/shell.h"
#include "chaos/experiment/write.h"
#include "proxy/base/array.h"
#include "proxy/base/secret.h"

struct variable {
    char *name, *value;
    size_t length;
    bool has_secret_name, counts_everywhere;
};

struct word;

struct check {
    struct variable *variables;
    size_t variable_count;
    const char *source;
    size_t copied; /* `out` corresponds to this many bytes of the source. */
    struct text out;
    bool may_replace;
    const char *(*define)(const char *label, const char *value);
    struct experiment_words kept; /* These values belong to the project. */
    void (*visit)(struct check *check, const struct word *word);
    struct experiment_words names; /* the new value of `cluster.secrets` */
    struct draft_secrets *found;
};

/* One string of the file, which may be an argument of a longer command. */
struct word {
    const struct document_node *node;
    bool is_script, is_replaceable, is_in_launcher;
    const struct suspects *suspects; /* those of the whole command */
    size_t offset;                   /* of this word in the whole command */
};

/* ---- which values count ---------------------------------------------------------------------- */

static void free_variable(struct variable *variable)
{
    free(variable->name);
    free(variable->value);
}

static void add_variable(struct check *check, const char *entry)
{
    const char *equals = strchr(entry, '=');
    if (!equals || !equals[1])
        return;
    struct variable variable = {.name = memory_must(strndup(entry, (size_t)(equals - entry))),
                                .value = memory_copy_text(equals + 1),
                                .length = strlen(equals + 1)};
    variable.has_secret_name = suspects_name_is_secret(variable.name);
    variable.counts_everywhere = variable.has_secret_name && !secret_is_ordinary(variable.value);
    bool may_count = variable.has_secret_name || variable.length >= SECRET_BYTES_MIN;
    if (may_count && experiment_can_name_secret(variable.name) &&
        !suspects_name_is_public(variable.name))
        ARRAY_APPEND(check->variables, check->variable_count, variable);
    else
        free_variable(&variable);
}

static bool is_listed(const struct experiment_words *words, const char *word)
{
    for (size_t i = 0; i < words->count; i++)
        if (strcmp(words->items[i], word) == 0)
            return true;
    return false;
}

static bool is_within(const struct word *word, const struct suspect *suspect, size_t begin,
                      size_t end)
{
    return suspect->offset >= word->offset + begin && suspect->offset < word->offset + end;
}

static bool has_suspect(const struct word *word, size_t begin, size_t end)
{
    for (size_t i = 0; i < word->suspects->count; i++) {
        const struct suspect *suspect = &word->suspects->items[i];
        if (!suspect->is_ordinary && is_within(word, suspect, begin, end))
            return true;
    }
    return false;
}

/* Rules 1 to 3. A value may follow its option directly, as in mysql -pVALUE. */
static bool counts_at(const struct word *word, size_t at, const struct variable *variable)
{
    const char *text = word->node->text;
    size_t end = at + variable->length;
    if (strncmp(text + at, variable->value, variable->length) != 0)
        return false;
    bool begins_word = at == 0 || !isalnum((unsigned char)text[at - 1]);
    bool ends_word = strchr(" \t\n'\"\\;&|)<>@,/:?`#]}", text[end]) != NULL;
    if (!ends_word || !(begins_word || has_suspect(word, at, at + 1)))
        return false;
    return variable->counts_everywhere || has_suspect(word, at, end);
}

static bool is_better(const struct variable *variable, const struct variable *best)
{
    if (variable->length != best->length)
        return variable->length > best->length;
    return variable->has_secret_name && !best->has_secret_name;
}

static const struct variable *find_variable(const struct check *check, const struct word *word,
                                            size_t at)
{
    const struct variable *best = NULL;
    for (size_t i = 0; i < check->variable_count; i++) {
        const struct variable *variable = &check->variables[i];
        if (counts_at(word, at, variable) && (!best || is_better(variable, best)))
            best = variable;
    }
    return best;
}

/* Returns whether every nested shell takes the value literally at the end of this script. */
static bool is_data(const char *script, const char *value)
{
    static const char *const special[] = {
        [SHELL_UNQUOTED] = " \t\n|&;<>()$`\\\"'", [SHELL_SINGLE_QUOTES] = "'",
        [SHELL_DOUBLE_QUOTES] = "$`\\\"",         [SHELL_HERE_DOCUMENT] = "$`\\\n",
        [SHELL_LITERAL_DOCUMENT] = "\n",          [SHELL_COMMENT] = "\n"};
    struct shell_syntax syntax;
    shell_scan(script, &syntax);
    bool is_literal = !syntax.escaped && !strpbrk(value, special[syntax.quoting]);
    if (is_literal && syntax.nested)
        is_literal = is_data(syntax.nested, value);
    shell_syntax_free(&syntax);
    return is_literal;
}

/* Rule 5. After a '$' or a '{', a brace does not begin a placeholder. */
static bool can_replace(const struct check *check, const struct word *word,
                        const struct text *before, const struct variable *variable)
{
    if (!word->is_replaceable ||
        (check->names.count >= SECRETS_MAX && !is_listed(&check->names, variable->name)))
        return false;
    if (before->length && strchr("${", before->data[before->length - 1]))
        return false;
    return !word->is_script || is_data(text_get(before), variable->value);
}

/* ---- editing --------------------------------------------------------------------------------- */

/* Returns the offset at which a scalar begins, with its opening quote. */
static size_t locate(const char *source, const struct document_node *node)
{
    const char *at = source;
    for (unsigned line = 1; line < node->line && *at; at++)
        line += *at == '\n';
    for (unsigned column = 1; column < node->column && *at; at++)
        column += (at[1] & 0xc0) != 0x80; /* The other bytes continue a character of UTF-8. */
    return (size_t)(at - source) - (at > source && at[-1] == '"');
}

/* Returns the length of the scalar at `start`, or 0 if Sever's writers do not use its style. */
static size_t measure(const char *start, const struct document_node *node)
{
    size_t length = strlen(node->text);
    if (*start != '"')
        return strstr(start, node->text) == start ? length : 0;
    for (length = 1; start[length] && start[length] != '"'; length++)
        length += start[length] == '\\' && start[length + 1];
    return start[length] ? length + 1 : 0;
}

static bool can_edit(const struct check *check, const struct document_node *node)
{
    size_t offset = locate(check->source, node);
    return check->may_replace && offset >= check->copied && measure(check->source + offset, node);
}

static void edit(struct check *check, const struct document_node *node, const char *text)
{
    assert(can_edit(check, node));
    size_t offset = locate(check->source, node);
    text_append_bytes(&check->out, check->source + check->copied, offset - check->copied);
    experiment_write_string(&check->out, text);
    check->copied = offset + measure(check->source + offset, node);
}

/* Returns the list `cluster.secrets` if it has names, or NULL. */
static const struct document_node *find_declared(const struct document_node *cluster)
{
    const struct document_node *list = document_get(cluster, "secrets");
    return list && list->count ? list : NULL;
}

/* Adds the names from index `first` on to `cluster.secrets`, which is created if necessary. */
static void declare(struct text *file, const struct experiment_words *names, size_t first)
{
    struct document document;
    struct text out = {0};
    if (document_parse(text_get(file), file->length, "", &document, &(struct error){0}) < 0)
        return;
    const struct document_node *cluster = document_get(document.root, "cluster");
    const struct document_node *list = find_declared(cluster);
    size_t offset = locate(file->data, (list ?: cluster)->items[0]);
    text_append(&out, "%.*s%s", (int)offset, file->data, list ? "" : "secrets: [");
    for (size_t i = first; i < names->count; i++)
        text_append(&out, "%s%s", i > first ? ", " : "", names->items[i]);
    if (list)
        text_append(&out, ", ");
    else if (file->data[offset - 1] == '{')
        text_append(&out, "], ");
    else
        text_append(&out, "]\n  ");
    text_append(&out, "%s", file->data + offset);
    text_free(file);
    *file = out;
    document_free(&document);
}

/* ---- the strings of the file ----------------------------------------------------------------- */

/* Returns the value of a suspect that lies within the word, or NULL. The caller frees it. */
static char *copy_value(const struct word *word, const struct suspect *suspect)
{
    size_t length = strlen(word->node->text);
    if (suspect->is_ordinary || !suspect->length || !is_within(word, suspect, 0, length))
        return NULL;
    const char *value = word->node->text + (suspect->offset - word->offset);
    return memory_must(strndup(value, suspect->length));
}

/* Returns whether an exported variable has the suspect, perhaps within a longer value. */
static bool is_exported(const struct check *check, const struct word *word,
                        const struct suspect *suspect)
{
    size_t begin = suspect->offset - word->offset;
    for (size_t at = 0; at <= begin; at++) {
        const struct variable *variable = find_variable(check, word, at);
        if (variable && at + variable->length >= begin + suspect->length)
            return true;
    }
    return false;
}

static void define_variable(struct check *check, const char *label, const char *value)
{
    const char *name = check->define(label, value);
    if (!name) {
        experiment_add_unique_word(&check->kept, value);
        return;
    }
    struct variable variable = {.name = memory_copy_text(name),
                                .value = memory_copy_text(value),
                                .length = strlen(value),
                                .has_secret_name = true,
                                .counts_everywhere = !secret_is_ordinary(value)};
    ARRAY_APPEND(check->variables, check->variable_count, variable);
}

/* Rule 4. This is a pass of its own, because the same value may be no suspect in an earlier
 * word. */
static void define_variables(struct check *check, const struct word *word)
{
    for (size_t i = 0; i < word->suspects->count; i++) {
        const struct suspect *suspect = &word->suspects->items[i];
        char *value = copy_value(word, suspect);
        if (value && !is_exported(check, word, suspect))
            define_variable(check, suspect->label, value);
        free(value);
    }
}

static bool is_kept(const struct check *check, const struct word *word,
                    const struct suspect *suspect)
{
    char *value = copy_value(word, suspect);
    bool is_found = value && is_listed(&check->kept, value);
    free(value);
    return is_found;
}

/* Rule 6, for a byte that stays. */
static void report(struct check *check, const struct word *word, size_t at)
{
    for (size_t i = 0; i < word->suspects->count; i++) {
        const struct suspect *suspect = &word->suspects->items[i];
        if (!is_within(word, suspect, at, at + 1) || is_kept(check, word, suspect))
            continue;
        if (!suspect->is_ordinary)
            experiment_add_unique_word(&check->found->remaining, suspect->label);
        else if (word->is_in_launcher)
            experiment_add_unique_word(&check->found->assigned, suspect->label);
    }
    for (size_t i = 0; i < check->variable_count; i++) {
        const struct variable *variable = &check->variables[i];
        if (variable->counts_everywhere &&
            strncmp(word->node->text + at, variable->value, variable->length) == 0)
            experiment_add_unique_word(&check->found->remaining, variable->name);
    }
}

static void check_word(struct check *check, const struct word *word)
{
    const char *text = word->node->text;
    struct text result = {0};
    for (size_t at = 0; text[at];) {
        const struct variable *variable = find_variable(check, word, at);
        if (variable && can_replace(check, word, &result, variable)) {
            text_append(&result, "{" TEMPLATE_SECRET "%s}", variable->name);
            experiment_add_unique_word(&check->names, variable->name);
            experiment_add_unique_word(&check->found->replaced, variable->name);
            at += variable->length;
        } else {
            report(check, word, at);
            text_append_bytes(&result, text + at++, 1);
        }
    }
    if (strcmp(text_get(&result), text) != 0)
        edit(check, word->node, result.data);
    text_free(&result);
}

static bool is_below(const struct field_path *path, const char *key)
{
    return path && (strcmp(path->key, key) == 0 || is_below(path->parent, key));
}

static bool is_launcher(const struct field_path *path)
{
    return path && path->parent && strcmp(path->key, "launcher") == 0 &&
           strcmp(path->parent->key, "cluster") == 0;
}

/* Returns whether users choose the key, which may then show that its value is a secret. */
static bool has_chosen_key(const struct field_path *path)
{
    return is_below(path, "environment") || is_below(path, "headers") || is_below(path, "vars");
}

static bool is_arguments(const struct field_path *path)
{
    return path && !path->parent && strcmp(path->key, "arguments") == 0;
}

/* Returns whether a run inserts variables into this text, which no shell reads. */
static bool is_template(const struct field_path *path)
{
    return field_syntax_of(path) == FIELD_URL || is_below(path, "headers") ||
           is_below(path, "body") || is_below(path, "environment");
}

/* The strings are examined together, because an option and its value are separate arguments. A
 * copied system file only describes where a password is found, so nothing is guessed there. */
static void check_strings(struct check *check, const struct field_path *path,
                          struct document_node *const *items, size_t count, bool is_list)
{
    enum field_syntax syntax = is_launcher(path) ? FIELD_COMMAND : field_syntax_of(path);
    bool is_command = syntax == FIELD_COMMAND || (syntax == FIELD_SCRIPT && !is_list);
    bool takes_variables = is_command || is_arguments(path) || is_template(path);
    struct word *words = memory_allocate_zeroed(count + 1, sizeof(*words));
    struct shell_command command = {0};
    struct suspects suspects = {0};
    struct text whole = {0};
    if (path && has_chosen_key(path))
        text_append(&whole, "%s=", path->key);
    for (size_t i = 0; i < count; i++) {
        bool is_script = is_command && (!is_list || shell_command_expects_script(&command));
        text_append_bytes(&whole, is_script ? "\n" : " ", i > 0);
        bool is_program = is_command && is_list && i == 0;
        words[i] = (struct word){.node = items[i],
                                 .is_script = is_script,
                                 .is_replaceable =
                                     takes_variables && !is_program && can_edit(check, items[i]),
                                 .is_in_launcher = is_launcher(path),
                                 .suspects = &suspects,
                                 .offset = whole.length};
        text_append(&whole, "%s", items[i]->text);
        shell_command_add(&command, items[i]->text);
    }
    if (!is_below(path, "system") && !is_below(path, "paths"))
        suspects = suspects_find(text_get(&whole));
    for (size_t i = 0; i < count; i++)
        if (!words[i].is_script)
            suspects_note_argument(&suspects, text_get(&whole), words[i].offset,
                                   strlen(items[i]->text));
    for (size_t i = 0; i < count; i++)
        check->visit(check, &words[i]);
    suspects_free(&suspects);
    text_free(&whole);
    free(words);
}

static bool has_only_strings(const struct document_node *list)
{
    for (size_t i = 0; i < list->count; i++)
        if (list->items[i]->kind != DOCUMENT_SCALAR)
            return false;
    return true;
}

static void check_value(struct check *check, const struct field_path *path,
                        struct document_node *node)
{
    if (node->kind == DOCUMENT_SCALAR) {
        check_strings(check, path, &node, 1, false);
    } else if (node->kind == DOCUMENT_MAP) {
        for (size_t i = 0; i < node->count; i += 2)
            check_value(check, &(struct field_path){path, node->items[i]->text},
                        node->items[i + 1]);
    } else if (has_only_strings(node)) {
        check_strings(check, path, node->items, node->count, true);
    } else {
        for (size_t i = 0; i < node->count; i++)
            check_value(check, path, node->items[i]);
    }
}

static void check_document(struct check *check, struct document_node *root, struct text *file)
{
    const struct document_node *cluster = document_get(root, "cluster");
    const struct document_node *declared = cluster ? find_declared(cluster) : NULL;
    check->may_replace &= cluster && cluster->count;
    for (size_t i = 0; declared && i < declared->count; i++)
        experiment_add_unique_word(&check->names, declared->items[i]->text ?: "");
    size_t declared_count = check->names.count;
    check->visit = define_variables;
    if (check->may_replace)
        check_value(check, NULL, root);
    check->visit = check_word;
    check_value(check, NULL, root);
    text_append(&check->out, "%s", check->source + check->copied);
    if (check->names.count > declared_count)
        declare(&check->out, &check->names, declared_count);
    text_free(file);
    *file = check->out;
}

void draft_secrets_check(struct text *file, const struct draft_variables *variables,
                         struct draft_secrets *found)
{
    struct check check = {.source = text_get(file),
                          .may_replace = variables->define != NULL,
                          .define = variables->define,
                          .found = found};
    struct document document;
    for (size_t i = 0; variables->exported[i]; i++)
        add_variable(&check, variables->exported[i]);
    if (document_parse(check.source, file->length, "", &document, &(struct error){0}) < 0)
        experiment_add_unique_word(&found->remaining, "text that could not be checked");
    else if (document.root)
        check_document(&check, document.root, file);
    document_free(&document);
    for (size_t i = 0; i < check.variable_count; i++)
        free_variable(&check.variables[i]);
    free(check.variables);
    experiment_free_words(&check.names);
    experiment_free_words(&check.kept);
}

void draft_secrets_free(struct draft_secrets *found)
{
    experiment_free_words(&found->replaced);
    experiment_free_words(&found->remaining);
    experiment_free_words(&found->assigned);
}
