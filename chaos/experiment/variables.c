/* A variable gets its value from --set, or else from the chosen combination of the matrix, or else
 * from `vars`, where the seed draws it if there is a list.
 *
 * The tree is copied while the references are replaced, because aliases share their
 * nodes. The copies keep their positions, so later errors still point into the file.
 *
 * The rules are those of the other {placeholders}: a command is split into arguments first, and a
 * value is quoted in a shell script and encoded in a URL. Text that came from a value is not
 * searched for references. */
#include "chaos/experiment/variables.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/field.h"
#include "chaos/experiment/shell.h"
#include "chaos/experiment/shorthand.h"
#include "chaos/experiment/url.h"
#include "proxy/base/array.h"
#include "proxy/base/random.h"
#include "proxy/base/units.h"
#include "proxy/base/utf8.h"

#define OPENING "{var."
#define NAME_CHARACTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_-"

enum { TOTAL_BYTES_MAX = 2 * EXPERIMENT_TEXT_MAX };

struct variable {
    const struct document_node *name;
    const char *value;
    const struct document_node *list; /* The seed draws the value from it, unless it is NULL. */
    bool chosen;                      /* The value comes from --set or the matrix. */
    bool used;
};

struct substitution {
    const struct reader *reader;
    struct document *document;
    struct variable variables[EXPERIMENT_VARS_MAX];
    size_t count, bytes;
    uint64_t seed;
    const char *shared_key; /* The key that is being copied, if all seeds must agree on it. */
};

/* Returns the length of NAME in a valid "NAME=VALUE", and 0 for any other text. */
static size_t name_length(const char *assignment)
{
    size_t length = strspn(assignment, NAME_CHARACTERS);
    return assignment[length] == '=' ? length : 0;
}

static bool has_name(const struct document_node *name, const char *text, size_t length)
{
    return strncmp(name->text, text, length) == 0 && name->text[length] == '\0';
}

bool variables_declare(const struct document *document, const char *assignment)
{
    for (size_t k = 0; document->root && k < 2; k++) {
        const struct document_node *map = document_get(document->root, k ? "matrix" : "vars");
        for (size_t i = 0; map && map->kind == DOCUMENT_MAP && i < map->count; i += 2)
            if (has_name(map->items[i], assignment, name_length(assignment)))
                return true;
    }
    return false;
}

size_t variables_count_combinations(const struct document *document)
{
    const struct document_node *matrix =
        document->root ? document_get(document->root, "matrix") : NULL;
    size_t count = matrix && matrix->kind == DOCUMENT_LIST ? matrix->count : 1;
    for (size_t i = 1; matrix && matrix->kind == DOCUMENT_MAP && i < matrix->count; i += 2)
        count *= count <= EXPERIMENT_COMBINATIONS_MAX ? matrix->items[i]->count : 1;
    return count && count <= EXPERIMENT_COMBINATIONS_MAX ? count : 1;
}

static struct variable *find(struct substitution *all, const char *name, size_t length)
{
    for (size_t i = 0; i < all->count; i++)
        if (has_name(all->variables[i].name, name, length))
            return &all->variables[i];
    return NULL;
}

/* The place is the node, or the option --set if there is no node. */
[[nodiscard]]
static int refuse_unknown(const struct substitution *all, const struct document_node *node,
                          const char *name, size_t length)
{
    struct text known = {0};
    struct error cause = {0};
    for (size_t i = 0; i < all->count; i++)
        text_append(&known, "%s%s", i ? ", " : "the variables ", all->variables[i].name->text);
    error_set(&cause, -EINVAL, "unknown variable '%.*s': %.200s declares %s",
              (int)(length < 60 ? length : 60), name, node ? "the file" : all->reader->file,
              all->count ? text_get(&known) : "no variables under 'vars'");
    text_free(&known);
    return node ? reader_refuse_as(all->reader, node, &cause)
                : error_set_at(all->reader->error, -EINVAL, "--set", "%s", cause.message);
}

/* ---- declarations ---------------------------------------------------------------------------- */

[[nodiscard]]
static int check_value(const struct substitution *all, const struct document_node *value)
{
    if (shorthand_check_braces(all->reader, value))
        return -EINVAL;
    if (value->kind != DOCUMENT_SCALAR || value->empty)
        return reader_refuse(all->reader, value,
                             "a variable needs a single value, such as 3, fast or \"\"");
    if (strstr(value->text, OPENING))
        return reader_refuse(all->reader, value, "a variable can't refer to another variable");
    return 0;
}

[[nodiscard]]
static int declare(struct substitution *all, const struct document_node *name,
                   const struct document_node *value, bool chosen)
{
    size_t length = strlen(name->text);
    if (length == 0 || length >= RULESET_NAME_MAX || strspn(name->text, NAME_CHARACTERS) < length)
        return reader_refuse(all->reader, name,
                             "a variable's name must have 1 to %d letters, digits, '_' or '-'",
                             RULESET_NAME_MAX - 1);
    if (find(all, name->text, length))
        return reader_refuse(all->reader, name,
                             "'%s' is in both 'vars' and 'matrix': keep one of them", name->text);
    if (all->count == EXPERIMENT_VARS_MAX)
        return reader_refuse(all->reader, name, "the file has more than %d variables",
                             EXPERIMENT_VARS_MAX);
    all->variables[all->count++] = (struct variable){name, value->text, .chosen = chosen};
    return check_value(all, value);
}

[[nodiscard]]
static int declare_list(struct substitution *all, const struct document_node *name,
                        const struct document_node *list)
{
    int result = reader_check_list(all->reader, list, "a variable's list", 1, VARIABLES_VALUES_MAX);
    for (size_t i = 0; i < list->count && !result; i++)
        result = check_value(all, list->items[i]);
    if (!result)
        result = declare(all, name, list->items[0], false);
    if (!result)
        all->variables[all->count - 1].list = list;
    return result;
}

[[nodiscard]]
static int read_vars(struct substitution *all, const struct document_node *vars)
{
    if (vars->kind != DOCUMENT_MAP)
        return reader_refuse(all->reader, vars, "vars must be a map, such as {nodes: 3}");
    int result = 0;
    for (size_t i = 0; i < vars->count && !result; i += 2)
        result = vars->items[i + 1]->kind == DOCUMENT_LIST
                     ? declare_list(all, vars->items[i], vars->items[i + 1])
                     : declare(all, vars->items[i], vars->items[i + 1], false);
    return result;
}

/* Reads a matrix that is a map of lists. The first variable changes fastest. */
[[nodiscard]]
static int read_product(struct substitution *all, const struct document_node *matrix, size_t chosen)
{
    size_t count = 1;
    int result = 0;
    for (size_t i = 0; i < matrix->count && !result; i += 2) {
        const struct document_node *values = matrix->items[i + 1];
        result = reader_check_list(all->reader, values, "a variable of the matrix", 1,
                                   EXPERIMENT_COMBINATIONS_MAX);
        for (size_t k = 0; k < values->count && !result; k++)
            result = check_value(all, values->items[k]);
        if (result)
            return result;
        assert(values->count > 0);
        result =
            declare(all, matrix->items[i], values->items[chosen / count % values->count], true);
        count *= values->count;
        if (count > EXPERIMENT_COMBINATIONS_MAX)
            return reader_refuse(all->reader, matrix, "the matrix has more than %d combinations",
                                 EXPERIMENT_COMBINATIONS_MAX);
    }
    return result;
}

/* Reads one entry of a matrix that is a list of combinations. */
[[nodiscard]]
static int read_combination(struct substitution *all, const struct document_node *map, bool chosen)
{
    if (map->kind != DOCUMENT_MAP)
        return reader_refuse(all->reader, map, "a combination must be a map, such as {nodes: 5}");
    for (size_t i = 0; i < map->count; i += 2) {
        const struct document_node *name = map->items[i], *value = map->items[i + 1];
        struct variable *variable = find(all, name->text, strlen(name->text));
        if (!variable)
            return refuse_unknown(all, name, name->text, strlen(name->text));
        if (check_value(all, value))
            return -EINVAL;
        variable->value = chosen ? value->text : variable->value;
        variable->list = chosen ? NULL : variable->list;
        variable->chosen = true;
    }
    return 0;
}

[[nodiscard]]
static int read_matrix(struct substitution *all, const struct document_node *matrix, size_t chosen)
{
    if (matrix->count == 0)
        return reader_refuse(all->reader, matrix,
                             "matrix must be a map of lists, such as {nodes: [3, 5]}, or a list "
                             "of combinations");
    if (matrix->kind == DOCUMENT_MAP)
        return read_product(all, matrix, chosen);
    int result = reader_check_list(all->reader, matrix, "matrix", 1, EXPERIMENT_COMBINATIONS_MAX);
    for (size_t i = 0; i < matrix->count && !result; i++)
        result = read_combination(all, matrix->items[i], i == chosen);
    return result;
}

[[nodiscard]]
static int assign(struct substitution *all, const char *assignment)
{
    size_t length = name_length(assignment), end = strlen(assignment), width = 1;
    uint32_t code;
    for (size_t at = 0; at < end && width; at += width)
        width = utf8_decode(assignment + at, end - at, &code);
    if (length == 0 || width == 0)
        return error_set_at(all->reader->error, -EINVAL, "--set", "write NAME=VALUE in UTF-8");
    struct variable *variable = find(all, assignment, length);
    if (!variable)
        return refuse_unknown(all, NULL, assignment, length);
    variable->value = assignment + length + 1;
    variable->list = NULL;
    variable->chosen = true;
    return 0;
}

/* ---- substitution ---------------------------------------------------------------------------- */

static struct document_node *add_like(struct substitution *all, const struct document_node *node)
{
    struct document_node *copy = document_add(all->document, node->kind);
    *copy = *node;
    copy->text = NULL;
    copy->items = NULL;
    copy->count = 0;
    return copy;
}

/* Appends the value of the reference at *at, and moves *at past the reference. */
[[nodiscard]]
static int append_reference(struct substitution *all, const struct document_node *node,
                            const char **at, enum field_syntax syntax, struct text *out)
{
    const char *name = *at + strlen(OPENING);
    size_t length = strspn(name, NAME_CHARACTERS);
    struct variable *variable = find(all, name, length);
    struct error cause = {0};
    if (name[length] != '}')
        return reader_refuse(all->reader, node, "'%.40s' is not a reference: write {var.NAME}",
                             *at);
    if (!variable)
        return refuse_unknown(all, node, name, length);
    if (variable->list && all->shared_key)
        return reader_refuse(all->reader, node,
                             "'%s' must be the same for all seeds, but each seed draws '%s': move "
                             "that variable to 'matrix'",
                             all->shared_key, variable->name->text);
    variable->used = true;
    *at = name + length + 1;
    if (syntax == FIELD_SCRIPT)
        (void)shell_append_value(out, NULL, variable->value, &cause);
    else if (syntax == FIELD_URL)
        (void)url_append_value(out, variable->value, *at, &cause);
    else
        text_append(out, "%s", variable->value);
    return cause.code ? reader_refuse_as(all->reader, node, &cause) : 0;
}

[[nodiscard]]
static int replace_in_string(struct substitution *all, const struct document_node *node,
                             enum field_syntax syntax, struct document_node *copy)
{
    struct text out = {0};
    bool replaced = false;
    int result = 0;
    for (const char *at = node->text; *at && !result;) {
        if (strncmp(at, OPENING, strlen(OPENING)) == 0 && (at == node->text || at[-1] != '$')) {
            result = append_reference(all, node, &at, syntax, &out);
            replaced = true;
        } else {
            size_t length = at[0] == '{' && at[1] == '{' ? 2 : 1 + strcspn(at + 1, "{");
            text_append_bytes(&out, at, length);
            at += length;
        }
        if (!result && replaced && out.length > READER_ARGUMENT_MAX)
            result = reader_refuse(all->reader, node,
                                   "with its variables, this string is longer than %d bytes",
                                   READER_ARGUMENT_MAX);
    }
    all->bytes += out.length + strlen(node->text);
    copy->text = out.data ? out.data : memory_copy_text("");
    if (!result && all->bytes > 2 * TOTAL_BYTES_MAX)
        return reader_refuse(all->reader, node,
                             "with its aliases and variables, the file is longer than %d bytes",
                             TOTAL_BYTES_MAX);
    return result;
}

/* A search or a suite reads these keys once for all its seeds. */
static bool is_shared(const struct field_path *path)
{
    static const char *const keys[] = {"duration", "expected", "requires", "virtual", "paths"};
    for (size_t i = 0; !path->parent && i < sizeof(keys) / sizeof(keys[0]); i++)
        if (strcmp(path->key, keys[i]) == 0)
            return true;
    return path->parent && !path->parent->parent && strcmp(path->parent->key, "cluster") == 0 &&
           strcmp(path->key, "compose") == 0;
}

/* Copies the value at `path` with its references replaced. */
/* NOLINTNEXTLINE(misc-no-recursion): The depth is limited by DOCUMENT_DEPTH_MAX. */
[[nodiscard]]
static int replace(struct substitution *all, const struct document_node *node,
                   const struct field_path *path, enum field_syntax syntax,
                   struct document_node **copy)
{
    if (syntax == FIELD_COMMAND && node->text && strstr(node->text, OPENING) &&
        shorthand_split_command(all->reader, &node, all->document))
        return -EINVAL;
    *copy = add_like(all, node);
    if (node->text)
        return replace_in_string(all, node, syntax, *copy);
    struct shell_command command = {0};
    bool map = node->kind == DOCUMENT_MAP;
    int result = 0;
    for (size_t i = map; i < node->count && !result; i += map ? 2 : 1) {
        const char *name = map ? node->items[i - 1]->text : "";
        struct document_node *item = NULL;
        if (node == all->document->root && (!strcmp(name, "vars") || !strcmp(name, "matrix")))
            continue;
        if (map && (strstr(name, OPENING) || (node->items[i]->empty && !strncmp(name, "var.", 4))))
            return reader_refuse(all->reader, node->items[i - 1],
                                 "a variable can't be used as a key; a value that begins with '{' "
                                 "needs quotes, as in \"{var.NAME}\"");
        bool script = syntax == FIELD_SCRIPT ||
                      (syntax == FIELD_COMMAND && shell_command_expects_script(&command));
        const struct field_path member = {path, name};
        enum field_syntax inner = script ? FIELD_SCRIPT : FIELD_TEXT;
        const char *outer_key = all->shared_key;
        all->shared_key = is_shared(&member) ? name : outer_key;
        result = replace(all, node->items[i], map ? &member : path,
                         map ? field_syntax_of(&member) : inner, &item);
        all->shared_key = outer_key;
        if (map)
            document_append(*copy, node->items[i - 1]);
        document_append(*copy, item);
        if (!result && item->text)
            shell_command_add(&command, item->text);
    }
    return result;
}

/* ---- drawn values ---------------------------------------------------------------------------- */

size_t variables_draw_index(const struct experiment_draw *draw, uint64_t seed)
{
    uint64_t key = random_key_fold_text(random_key_fold_text(seed, "variable"), draw->name);
    size_t drawn = (size_t)random_below(key, draw->values.count), first = 0;
    while (strcmp(draw->values.items[first], draw->values.items[drawn]) != 0)
        first++;
    return first;
}

const char *variables_draw(const struct experiment_draw *draw, uint64_t seed)
{
    return draw->values.items[variables_draw_index(draw, seed)];
}

void variables_assign_draws(struct experiment *experiment, uint64_t seed)
{
    size_t first = experiment->assignments.count - experiment->draw_count;
    for (size_t i = 0; i < experiment->draw_count; i++) {
        const struct experiment_draw *draw = &experiment->draws[i];
        struct text assignment = {0};
        text_append(&assignment, "%s=%s", draw->name, variables_draw(draw, seed));
        free(experiment->assignments.items[first + i]);
        experiment->assignments.items[first + i] = assignment.data;
    }
}

/* The seed may itself refer to a variable, so it is resolved before all other keys. */
[[nodiscard]]
static int read_seed(struct substitution *all, const struct experiment_overrides *overrides)
{
    const struct document_node *node = document_get(all->document->root, "seed");
    struct document_node *copy = NULL;
    int64_t seed = 1;
    all->shared_key = "seed";
    int result = node ? replace(all, node, NULL, FIELD_TEXT, &copy) : 0;
    all->shared_key = NULL;
    if (!result && copy)
        result = reader_integer(all->reader, copy, "seed", 0, INT64_MAX, &seed);
    all->seed = overrides->seed ? *overrides->seed : (uint64_t)seed;
    return result;
}

[[nodiscard]]
static int draw_values(struct substitution *all, const struct experiment_overrides *overrides)
{
    struct experiment *experiment = all->reader->experiment;
    for (size_t i = 0; i < all->count; i++) {
        struct variable *variable = &all->variables[i];
        struct experiment_draw draw = {0};
        if (!variable->list)
            continue;
        if (!experiment->draw_count && read_seed(all, overrides))
            return -EINVAL;
        snprintf(draw.name, sizeof(draw.name), "%s", variable->name->text);
        assert(variable->list->count > 0);
        for (size_t k = 0; k < variable->list->count; k++)
            ARRAY_APPEND(draw.values.items, draw.values.count,
                         memory_copy_text(variable->list->items[k]->text));
        variable->value = variables_draw(&draw, all->seed);
        ARRAY_APPEND(experiment->draws, experiment->draw_count, draw);
    }
    return 0;
}

/* ---- the whole document ---------------------------------------------------------------------- */

/* Refuses a variable that is not used, and records the values that a repeated run has to set. */
[[nodiscard]]
static int finish(const struct substitution *all)
{
    struct experiment_words *assignments = &all->reader->experiment->assignments;
    for (size_t i = 0; i < all->count; i++) {
        const struct variable *variable = &all->variables[i];
        struct text assignment = {0};
        if (!variable->used)
            return reader_refuse(all->reader, variable->name,
                                 "the variable '%s' is never used: write {var.%s} in a value, or "
                                 "remove the variable",
                                 variable->name->text, variable->name->text);
        if (!variable->chosen || variable->list)
            continue;
        text_append(&assignment, "%s=%s", variable->name->text, variable->value);
        ARRAY_APPEND(assignments->items, assignments->count, assignment.data);
    }
    for (size_t i = 0; i < all->reader->experiment->draw_count; i++)
        ARRAY_APPEND(assignments->items, assignments->count, NULL);
    variables_assign_draws(all->reader->experiment, all->seed);
    return 0;
}

static struct document_node *add_scalar(struct substitution *all, const char *text)
{
    struct document_node *node = document_add(all->document, DOCUMENT_SCALAR);
    node->line = node->column = 1;
    node->text = memory_copy_text(text);
    return node;
}

static void override_duration(struct substitution *all, uint64_t duration_ns)
{
    const struct document_node *root = all->document->root;
    struct document_node *copy = add_like(all, root);
    char text[UNITS_TEXT_MAX];
    for (size_t i = 0; i < root->count; i++)
        if (strcmp(root->items[i - i % 2]->text, "duration") != 0)
            document_append(copy, root->items[i]);
    document_append(copy, add_scalar(all, "duration"));
    document_append(copy, add_scalar(all, units_format_duration(duration_ns, text)));
    all->document->root = copy;
    all->reader->experiment->duration_given = true;
}

int variables_apply(const struct reader *reader, const struct experiment_overrides *overrides,
                    struct document *document)
{
    struct substitution all = {.reader = reader, .document = document};
    struct document_node *root = document->root;
    if (!root || root->kind != DOCUMENT_MAP)
        return 0;
    const struct document_node *vars = document_get(root, "vars");
    const struct document_node *matrix = document_get(root, "matrix");
    reader->experiment->combination_count = variables_count_combinations(document);
    int result = vars ? read_vars(&all, vars) : 0;
    if (!result && matrix)
        result = read_matrix(&all, matrix, overrides->combination);
    for (size_t i = 0; i < overrides->assignment_count && !result; i++)
        result = assign(&all, overrides->assignments[i]);
    if (!result)
        result = draw_values(&all, overrides);
    if (!result && (vars || matrix))
        result = replace(&all, root, NULL, FIELD_TEXT, &root);
    document->root = root;
    if (!result && overrides->duration_ns)
        override_duration(&all, overrides->duration_ns);
    return result ? result : finish(&all);
}

int variables_restore(const struct experiment *experiment, struct document *document,
                      struct error *error)
{
    struct experiment_overrides overrides = {.assignment_count = experiment->assignments.count};
    struct experiment scratch = {0};
    const struct reader reader = {.file = experiment->name, .error = error, .experiment = &scratch};
    for (size_t i = 0; i < experiment->assignments.count; i++)
        overrides.assignments[i] = experiment->assignments.items[i];
    int result = variables_apply(&reader, &overrides, document);
    experiment_free(&scratch);
    return result;
}
