/* In a template, "{name}" is replaced, and "{{" and "}}" stand for literal braces.
 *
 * Commands and files also have their own braces, as in JSON, a shell's ${x} or awk's {print $1}.
 * Braces are kept if they follow a '$' or if their content can't be, or does not resemble, a
 * variable's name. Kept braces are counted: "}}" closes two open ones, and stands for a single
 * brace only if none is open. A name that is close to a known variable is reported as a mistake. */
#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/field.h"
#include "chaos/experiment/reader.h"
#include "chaos/experiment/shell.h"
#include "chaos/experiment/url.h"
#include "proxy/base/text.h"

static const struct experiment_pair *find(const struct experiment_pair *variables, size_t count,
                                          const char *name, size_t length)
{
    for (size_t i = 0; i < count; i++)
        if (strlen(variables[i].key) == length && memcmp(variables[i].key, name, length) == 0)
            return &variables[i];
    return NULL;
}

[[nodiscard]]
static int refuse_variable(const char *name, size_t length, const struct experiment_pair *variables,
                           size_t count, struct error *error)
{
    if (count == 0)
        return error_set(error, -EINVAL, "unknown variable {%.*s}: no variables are available here",
                         (int)(length < 60 ? length : 60), name);
    struct text list = {0}, copy = {0};
    const char **words = memory_allocate_zeroed(count, sizeof(*words));
    for (size_t i = 0; i < count; i++) {
        words[i] = variables[i].key;
        text_append(&list, "%s{%s}", i ? ", " : "", variables[i].key);
    }
    text_append_bytes(&copy, name, length);
    const char *nearest = reader_nearest(text_get(&copy), words, count);
    if (nearest)
        error_set(error, -EINVAL, "unknown variable {%.60s}: did you mean {%s}?", text_get(&copy),
                  nearest);
    else
        error_set(error, -EINVAL, "unknown variable {%.60s}: write one of %s, or {{ for a brace",
                  text_get(&copy), text_get(&list));
    free(words);
    text_free(&list);
    text_free(&copy);
    return -EINVAL;
}

/* Returns the length of the variable name that `text` could begin with, or 0. */
static size_t word_length(const char *text)
{
    static const char more[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_.-";
    return isalpha((unsigned char)text[0]) ? strspn(text, more) : 0;
}

/* Returns true for a built-in variable's name, or a likely typo of an available variable. */
static bool resembles_variable(const char *name, size_t length,
                               const struct experiment_pair *variables, size_t count)
{
    static const char *const ours[] = {"name", "id", "address", "dir", "peers", "port"};
    const char **words = memory_allocate_zeroed(count + 1, sizeof(*words));
    struct text copy = {0};
    text_append_bytes(&copy, name, length);
    for (size_t i = 0; i < count; i++)
        words[i] = variables[i].key;
    const char *word = text_get(&copy);
    bool meant = strncmp(word, "port.", 5) == 0 || strncmp(word, "address.", 8) == 0 ||
                 reader_nearest(word, words, count) != NULL;
    for (size_t i = 0; i < sizeof(ours) / sizeof(ours[0]); i++)
        meant = meant || strcmp(word, ours[i]) == 0;
    text_free(&copy);
    free(words);
    return meant;
}

[[nodiscard]]
static int refuse_brace(char brace, const char *template, struct error *error)
{
    return error_set(error, -EINVAL, "unbalanced '%c' in '%.60s': write %c%c for a literal brace",
                     brace, template, brace, brace);
}

struct expansion {
    const char *template, *at;
    const struct experiment_pair *variables;
    size_t count;
    unsigned open; /* the number of literal braces that are open */
    enum field_syntax syntax;
    struct text text, assignments;
};

[[nodiscard]]
static int append_value(struct expansion *now, const struct experiment_pair *variable,
                        struct error *error)
{
    if (now->syntax == FIELD_URL) {
        int code = url_append_value(&now->text, variable->value, now->at, error);
        if (code < 0 && strncmp(variable->key, TEMPLATE_SECRET, strlen(TEMPLATE_SECRET)) == 0)
            error_set(error, code, "the value of {%s} is not valid in this part of a URL",
                      variable->key);
        return code;
    }
    if (now->syntax != FIELD_SCRIPT) {
        text_append(&now->text, "%s", variable->value);
        return 0;
    }
    if (strcmp(variable->key, "peers") != 0)
        return shell_append_value(&now->text, &now->assignments, variable->value, error);
    const char *blanks = " \t";
    int result = 0;
    for (const char *at = variable->value; !result && *at;) {
        struct text word = {0};
        text_append_bytes(&word, at, strcspn(at, blanks));
        if (word.length)
            result = shell_append_value(&now->text, &now->assignments, text_get(&word), error);
        at += word.length;
        text_append_bytes(&now->text, at, strspn(at, blanks));
        at += strspn(at, blanks);
        text_free(&word);
    }
    return result;
}

/* Handles a single '{'. */
[[nodiscard]]
static int take_opening(struct expansion *now, struct error *error)
{
    const char *name = now->at + 1;
    size_t length = word_length(name);
    bool is_shell = now->at > now->template && now->at[-1] == '$';
    const struct experiment_pair *known =
        is_shell || !length ? NULL : find(now->variables, now->count, name, length);
    if (known && name[length] == '}') {
        now->at = name + length + 1;
        return append_value(now, known, error);
    }
    if (known && !name[length])
        return refuse_brace('{', now->template, error);
    if (!is_shell && length && name[length] == '}' &&
        resembles_variable(name, length, now->variables, now->count))
        return refuse_variable(name, length, now->variables, now->count, error);
    text_append_bytes(&now->text, now->at++, 1);
    now->open++;
    return 0;
}

/* Handles a '}' that closes no variable. */
[[nodiscard]]
static int take_closing(struct expansion *now, struct error *error)
{
    size_t before = (size_t)(now->at - now->template);
    if (now->open > 0)
        now->open--;
    else if (find(now->variables, now->count, now->template, before))
        return refuse_brace('}', now->template, error);
    text_append_bytes(&now->text, now->at++, 1);
    return 0;
}

/* The assignments go first, but after a "#!" line. */
static char *join_script(const struct expansion *now)
{
    struct text all = {0};
    const char *text = text_get(&now->text), *line_end = strchr(text, '\n');
    int first = line_end && strncmp(text, "#!", 2) == 0 ? (int)(line_end - text) + 1 : 0;
    text_append(&all, "%.*s%s%s", first, text, text_get(&now->assignments), text + first);
    return all.data ? all.data : memory_copy_text("");
}

[[nodiscard]]
static int expand(const char *template, enum field_syntax syntax,
                  const struct experiment_pair *variables, size_t count, char **out,
                  struct error *error)
{
    struct expansion now = {.template = template,
                            .at = template,
                            .variables = variables,
                            .count = count,
                            .syntax = syntax};
    int result = 0;
    while (!result && *now.at) {
        size_t plain = strcspn(now.at, "{}");
        text_append_bytes(&now.text, now.at, plain);
        now.at += plain;
        if (*now.at && now.at[0] == now.at[1] && (*now.at == '{' || now.open == 0)) {
            text_append_bytes(&now.text, now.at, 1);
            now.at += 2;
        } else if (*now.at) {
            result = *now.at == '{' ? take_opening(&now, error) : take_closing(&now, error);
        }
    }
    if (!result)
        *out = join_script(&now);
    text_free(&now.text);
    text_free(&now.assignments);
    return result;
}

int experiment_expand(const char *template, const struct experiment_pair *variables, size_t count,
                      char **out, struct error *error)
{
    return expand(template, FIELD_TEXT, variables, count, out, error);
}

int experiment_expand_script(const char *template, const struct experiment_pair *variables,
                             size_t count, char **out, struct error *error)
{
    return expand(template, FIELD_SCRIPT, variables, count, out, error);
}

int experiment_expand_url(const char *template, const struct experiment_pair *variables,
                          size_t count, char **out, struct error *error)
{
    return expand(template, FIELD_URL, variables, count, out, error);
}

static struct experiment_pair stand_in(const char *name)
{
    return (struct experiment_pair){memory_copy_text(name), memory_copy_text("x")};
}

static struct experiment_pair stand_in_of(const char *what, const char *name)
{
    struct text key = {0};
    text_append(&key, "%s.%s", what, name);
    return (struct experiment_pair){key.data, memory_copy_text("x")};
}

/* Expands the template with placeholder values. `more` is NULL, or the NULL-terminated names of
 * further variables, whose placeholders are "\1NAME\1". The caller frees *out. */
[[nodiscard]]
static int try_expand(const struct reader *reader, const char *template, bool script, bool peers,
                      const char *const *more, char **out, struct error *error)
{
    const struct experiment_cluster *cluster = &reader->experiment->cluster;
    static const char *const fixed[] = {"name", "id", "address", "dir", TEMPLATE_DIRECTORY,
                                        "peers"};
    enum { FIXED = sizeof(fixed) / sizeof(fixed[0]) };
    struct experiment_pair variables[FIXED + 2 + EXPERIMENT_PORTS_MAX + EXPERIMENT_NODES_MAX +
                                     EXPERIMENT_VARIABLES_MAX];
    size_t count = 0;
    if (reader_adopts(reader))
        variables[count++] = stand_in("prefix");
    if (cluster->localhost || (more && cluster->client.calibrates))
        variables[count++] = stand_in("port");
    for (size_t i = 0; i < (peers ? FIXED : FIXED - 1); i++)
        variables[count++] = stand_in(fixed[i]);
    for (size_t i = 0; i < cluster->port_count; i++)
        variables[count++] = stand_in_of("port", cluster->ports[i].name);
    for (size_t i = 0; i < cluster->node_count; i++)
        variables[count++] = stand_in_of("address", cluster->nodes[i]);
    for (size_t i = 0; more && i < EXPERIMENT_VARIABLES_MAX && more[i]; i++) {
        struct text value = {0};
        text_append(&value, "\1%s\1", more[i]);
        variables[count++] = (struct experiment_pair){memory_copy_text(more[i]), value.data};
    }
    int result = expand(template, script ? FIELD_SCRIPT : FIELD_TEXT, variables, count, out, error);
    for (size_t i = 0; i < count; i++) {
        free(variables[i].key);
        free(variables[i].value);
    }
    return result;
}

[[nodiscard]]
static int check(const struct reader *reader, const char *template, bool peers,
                 const char *const *more, struct error *error)
{
    reader->experiment->cluster.mentions_directory |= strstr(template, "{dir}") != NULL;
    if (reader_awaits_nodes(reader))
        return 0; /* The address variables are unknown until the nodes are adopted. */
    char *expanded = NULL;
    int result = try_expand(reader, template, false, peers, more, &expanded, error);
    free(expanded);
    return result;
}

bool experiment_template_uses(const struct reader *reader, const char *template, bool script,
                              const char *const *more, const char *name)
{
    struct text placeholder = {0};
    char *expanded = NULL;
    text_append(&placeholder, "\1%s\1", name);
    bool uses = try_expand(reader, template, script, true, more, &expanded, NULL) <
                    0 || /* it is checked again after the adoption */
                strstr(expanded, text_get(&placeholder));
    free(expanded);
    text_free(&placeholder);
    return uses;
}

int experiment_check_template_with(const struct reader *reader, const struct document_node *node,
                                   const char *template, const char *const *more)
{
    struct error cause = {0};
    bool peers = reader->experiment->cluster.peer_template != NULL;
    return check(reader, template, peers, more, &cause) ? reader_refuse_as(reader, node, &cause)
                                                        : 0;
}

int experiment_check_template(const struct reader *reader, const struct document_node *node,
                              const char *template, bool peers)
{
    struct error cause = {0};
    if (!check(reader, template, peers, NULL, &cause))
        return 0;
    if (!peers && !reader->experiment->cluster.peer_template &&
        check(reader, template, true, NULL, NULL) == 0)
        return reader_refuse(
            reader, node,
            "{peers} needs the key 'peers' in the cluster (or --peers): the template for one "
            "node's entry, such as \"{name}={address}:{port.peer}\"");
    return reader_refuse_as(reader, node, &cause);
}
