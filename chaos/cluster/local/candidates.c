#include "chaos/cluster/local/candidates.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/cluster/local/localhost_internal.h"
#include "chaos/experiment/placeholders.h"
#include "chaos/experiment/shell.h"
#include "chaos/localhost/launcher.h"
#include "proxy/base/text_file.h"

static void read_processes(const struct real_cluster *cluster, size_t node, struct proc_tree *tree)
{
    if (cluster->nodes[node].process.running)
        process_read_tree(&cluster->nodes[node].process, tree);
}

static void add_arguments(pid_t pid, char ***arguments)
{
    struct text words = {0};
    char path[64];
    snprintf(path, sizeof(path), "/proc/%d/cmdline", (int)pid);
    (void)text_file_read(path, EXPERIMENT_TEXT_MAX, &words, NULL);
    for (size_t at = 0; at < words.length; at += strlen(words.data + at) + 1)
        placeholders_add_word(arguments, memory_copy_text(words.data + at));
    text_free(&words);
}

static bool is_named(const char *path, const char *name, size_t length)
{
    return path && strlen(basename(path)) == length && strncmp(basename(path), name, length) == 0;
}

/* The pattern is a program or an interpreter's script, and perhaps one of its arguments. */
static bool fits(char *const *arguments, const char *pattern)
{
    size_t length = strcspn(pattern, " ");
    if (!is_named(arguments[0], pattern, length) && !is_named(arguments[1], pattern, length))
        return false;
    for (size_t i = 1; pattern[length] && arguments[i]; i++)
        if (strcmp(arguments[i], pattern + length + 1) == 0)
            return true;
    return !pattern[length];
}

bool candidates_match(const struct real_cluster *cluster, size_t node,
                      const struct document_node *system)
{
    return candidates_match_key(cluster, node, system, "processes");
}

bool candidates_match_key(const struct real_cluster *cluster, size_t node,
                          const struct document_node *system, const char *key)
{
    const struct document_node *patterns = system_file_detect(system, key);
    struct proc_tree tree = {0};
    bool found = false;
    if (patterns->count)
        read_processes(cluster, node, &tree);
    for (size_t i = 0; !found && i < tree.count; i++) {
        char **arguments = NULL;
        add_arguments(tree.items[i].stat.pid, &arguments);
        for (size_t k = 0; arguments && k < patterns->count; k++)
            found |= fits(arguments, patterns->items[k]->text);
        placeholders_free_words(arguments);
    }
    proc_tree_free(&tree);
    return found;
}

char **candidates_read_arguments(const struct real_cluster *cluster, size_t node)
{
    struct proc_tree tree = {0};
    char **arguments = NULL;
    read_processes(cluster, node, &tree);
    for (size_t i = 0; i < tree.count; i++)
        add_arguments(tree.items[i].stat.pid, &arguments);
    proc_tree_free(&tree);
    return arguments;
}

json_t *candidates_list_programs(const struct real_cluster *cluster)
{
    struct census_process *processes;
    size_t count = census_list_processes(localhost_of(cluster)->census, &processes);
    json_t *names = json_array();
    for (size_t i = 0; i < count; i++) {
        char **arguments = NULL;
        add_arguments(processes[i].stat.pid, &arguments);
        if (arguments && !shell_is_program(arguments[0]))
            json_array_append_new(names, json_string_nocheck(processes[i].stat.name));
        placeholders_free_words(arguments);
    }
    free(processes);
    return names;
}
