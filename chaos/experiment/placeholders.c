/* This file collects the variables of a node and substitutes them into templates. */
#include "chaos/experiment/placeholders.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/cluster_type.h"
#include "chaos/experiment/members.h"
#include "chaos/experiment/shell.h"
#include "proxy/base/secret.h"
#include "proxy/base/text.h"

enum { VARIABLES_MAX = 7 + EXPERIMENT_PORTS_MAX + EXPERIMENT_NODES_MAX + SECRETS_MAX };

struct variables {
    struct experiment_pair pairs[VARIABLES_MAX];
    size_t count;
};

static void add(struct variables *variables, const char *key, const char *value)
{
    variables->pairs[variables->count++] =
        (struct experiment_pair){memory_copy_text(key), memory_copy_text(value)};
}

static void free_variables(struct variables *variables)
{
    for (size_t i = 0; i < variables->count; i++) {
        free(variables->pairs[i].key);
        free(variables->pairs[i].value);
    }
    variables->count = 0;
}

/* Adds the variables that a node's command and its entry in {peers} have in common. */
static void add_common(struct variables *variables, const struct experiment_cluster *cluster,
                       size_t node, const char *address)
{
    char text[RULESET_NAME_MAX + 8];
    add(variables, "name", cluster->nodes[node]);
    snprintf(text, sizeof(text), "%zu", node + 1);
    add(variables, "id", text);
    add(variables, "address", address);
    if (cluster->prefix[0] && cluster_type_of(cluster->network)->adopts_nodes)
        add(variables, "prefix", cluster->prefix);
    for (size_t i = 0; i < cluster->port_count; i++) {
        char number[8];
        snprintf(text, sizeof(text), "port.%s", cluster->ports[i].name);
        snprintf(number, sizeof(number), "%u", experiment_port_of(cluster, node, i));
        add(variables, text, number);
        if (i == 0 && cluster->localhost)
            add(variables, "port", number);
    }
}

/* Adds where `node` finds the experiment and each node. It reaches itself at its bind address. */
static void add_places(struct variables *variables, const struct experiment_cluster *cluster,
                       const struct template_place *places, size_t node)
{
    add(variables, TEMPLATE_DIRECTORY, places[node].experiment_directory ?: ".");
    for (size_t i = 0; i < cluster->node_count; i++) {
        char key[RULESET_NAME_MAX + 16];
        snprintf(key, sizeof(key), "address.%s", cluster->nodes[i]);
        add(variables, key, i == node ? places[i].own : places[i].seen);
    }
}

/* Joins the entries of the node's peers, which are normally the founders that are no helpers. */
[[nodiscard]]
static int expand_peers(const struct experiment_cluster *cluster,
                        const struct template_place *places, size_t node, char **peers,
                        struct error *error)
{
    struct text list = {0};
    node_set listed = places[node].peers
                          ? places[node].peers
                          : node_set_all(cluster->node_count - cluster->membership.spares);
    for (size_t i = 0; i < cluster->node_count; i++) {
        if (!node_set_has(listed & ~members_find_helpers(cluster), i))
            continue;
        char *entry;
        struct variables variables = {0};
        add_places(&variables, cluster, places, node);
        add_common(&variables, cluster, i, i == node ? places[i].own : places[i].seen);
        int code = experiment_expand(cluster->peer_template, variables.pairs, variables.count,
                                     &entry, error);
        free_variables(&variables);
        if (code < 0) {
            error_prefix_place(error, "cluster.peers");
            text_free(&list);
            return code;
        }
        text_append(&list, "%s%s", list.length ? "," : "", entry);
        free(entry);
    }
    *peers = memory_copy_text(text_get(&list));
    text_free(&list);
    return 0;
}

[[nodiscard]]
static int make_variables(const struct experiment_cluster *cluster,
                          const struct template_place *places, size_t node, const char *directory,
                          struct variables *variables, struct error *error)
{
    add_common(variables, cluster, node, places[node].own);
    add(variables, "dir", directory);
    add_places(variables, cluster, places, node);
    for (size_t i = 0; i < cluster->secret_count; i++)
        add(variables, cluster->secrets[i].key, cluster->secrets[i].value);
    if (!cluster->peer_template)
        return 0;
    char *peers;
    int code = expand_peers(cluster, places, node, &peers, error);
    if (code < 0) {
        free_variables(variables);
        return code;
    }
    add(variables, "peers", peers);
    free(peers);
    return 0;
}

void placeholders_add_word(char ***words, char *word)
{
    size_t count = 0;
    while (*words && (*words)[count])
        count++;
    *words = memory_resize(*words, count + 2, sizeof(char *));
    (*words)[count] = word;
    (*words)[count + 1] = NULL;
}

void placeholders_free_words(char **words)
{
    for (size_t i = 0; words && words[i]; i++)
        free(words[i]);
    free(words);
}

[[nodiscard]]
static int expand(const char *template, bool script, const struct variables *variables, char **out,
                  struct error *error)
{
    return script
               ? experiment_expand_script(template, variables->pairs, variables->count, out, error)
               : experiment_expand(template, variables->pairs, variables->count, out, error);
}

int placeholders_expand_words(const struct experiment_cluster *cluster,
                              const struct template_place *places, size_t node,
                              const char *directory, const struct experiment_words *words,
                              const char *what, char ***out, struct error *error)
{
    struct variables variables = {0};
    int code = make_variables(cluster, places, node, directory, &variables, error);
    char **list = NULL;
    struct shell_command command = {0};
    for (size_t i = 0; code == 0 && i < words->count; i++) {
        char *word = NULL;
        code = expand(words->items[i], shell_command_expects_script(&command), &variables, &word,
                      error);
        shell_command_add(&command, words->items[i]);
        if (code == 0)
            placeholders_add_word(&list, word);
        else
            error_prefix_place(error, what);
    }
    free_variables(&variables);
    if (code < 0)
        placeholders_free_words(list);
    else
        *out = list;
    return code;
}

int placeholders_expand_file(const struct experiment_cluster *cluster,
                             const struct template_place *places, size_t node,
                             const char *directory, const char *name, const char *text, char **out,
                             struct error *error)
{
    struct variables variables = {0};
    int code = make_variables(cluster, places, node, directory, &variables, error);
    if (code == 0)
        code = expand(text, shell_is_script_file(name, text), &variables, out, error);
    free_variables(&variables);
    return code;
}

int placeholders_expand_pairs(const struct experiment_cluster *cluster,
                              const struct template_place *places, size_t node,
                              const char *directory, const struct experiment_pair *pairs,
                              size_t count, const char *what, char ***words, struct error *error)
{
    struct variables variables = {0};
    int code = make_variables(cluster, places, node, directory, &variables, error);
    char **list = NULL;
    for (size_t i = 0; code == 0 && i < count; i++) {
        char *value = NULL;
        code = experiment_expand(pairs[i].value, variables.pairs, variables.count, &value, error);
        if (code < 0) {
            error_prefix_place(error, what);
            break;
        }
        struct text word = {0};
        text_append(&word, "%s=%s", pairs[i].key, value);
        placeholders_add_word(&list, memory_copy_text(text_get(&word)));
        text_free(&word);
        free(value);
    }
    free_variables(&variables);
    if (code < 0)
        placeholders_free_words(list);
    else
        *words = list;
    return code;
}

int placeholders_expand_environment(const struct experiment_cluster *cluster,
                                    const struct template_place *places, size_t node,
                                    const char *directory, char ***words, struct error *error)
{
    const struct experiment_settings *own =
        cluster->launches ? &cluster->launches[node].settings : NULL;
    size_t count = cluster->environment_count, more = own ? own->environment_count : 0;
    struct experiment_pair *pairs = memory_allocate_zeroed(count + more + 1, sizeof(*pairs));
    for (size_t i = 0; i < count; i++)
        pairs[i] = cluster->environment[i];
    for (size_t i = 0; i < more; i++) {
        size_t k = 0;
        while (k < count && strcmp(pairs[k].key, own->environment[i].key) != 0)
            k++;
        pairs[k] = own->environment[i];
        count += k == count;
    }
    int code = placeholders_expand_pairs(cluster, places, node, directory, pairs, count,
                                         "cluster.environment", words, error);
    free(pairs);
    return code;
}

int placeholders_encode_variables(const struct experiment_cluster *cluster,
                                  const struct template_place *places, size_t node,
                                  const char *directory, json_t **out, struct error *error)
{
    struct variables variables = {0};
    int code = make_variables(cluster, places, node, directory, &variables, error);
    if (code < 0)
        return code;
    *out = json_object();
    for (size_t i = 0; i < variables.count; i++)
        json_object_set_new(*out, variables.pairs[i].key, json_string(variables.pairs[i].value));
    free_variables(&variables);
    return 0;
}
