/* This file reads what runs on each node: its command, init, files and further processes. Each node
 * gets its own copy, which comes from the node's override if there is one. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "chaos/experiment/image.h"
#include "chaos/experiment/reader.h"
#include "chaos/experiment/shorthand.h"
#include "proxy/base/text.h"

enum { COMMAND_MAX = 256, FILE_MAX = 1024 };

static const char *const parts[] = {"command",     "init",     "files",   "also",    "image",
                                    "environment", "ports",    "restart", "health",  "after",
                                    "aliases",     "hostname", "address", "optional"};
enum { PARTS = sizeof(parts) / sizeof(parts[0]) };

const struct document_node *experiment_find_override(const struct document_node *cluster,
                                                     const char *name, const char *key)
{
    const struct document_node *overrides = document_get(cluster, "overrides");
    const struct document_node *node = overrides ? document_get(overrides, name) : NULL;
    return node ? document_get(node, key) : NULL;
}

/* Returns the node's override of a key, or else the cluster's value, or NULL. */
static const struct document_node *find_part(const struct document_node *cluster, const char *name,
                                             const char *part)
{
    return experiment_find_override(cluster, name, part) ?: document_get(cluster, part);
}

int experiment_check_argument(const struct reader *reader, const struct document_node *argument)
{
    bool peers = reader->experiment->cluster.peer_template != NULL;
    return experiment_check_template(reader, argument, argument->text, peers);
}

[[nodiscard]]
static int read_arguments(const struct reader *reader, const struct document_node *node,
                          const char *what, reader_check_fn *check, struct experiment_words *words)
{
    int result = reader_check_list(reader, node, what, 1, COMMAND_MAX);
    if (result)
        return result;
    words->items = memory_allocate_zeroed(node->count, sizeof(words->items[0]));
    for (size_t i = 0; i < node->count && !result; i++) {
        const struct document_node *item = node->items[i];
        if (shorthand_check_braces(reader, item))
            return -EINVAL;
        if (item->kind != DOCUMENT_SCALAR || strlen(item->text) > READER_ARGUMENT_MAX)
            return reader_refuse(reader, item, "an argument must be a string of at most %d bytes",
                                 READER_ARGUMENT_MAX);
        if (i == 0 && item->text[0] == '\0')
            return reader_refuse(reader, item, "the program's name is empty");
        result = check(reader, item);
        words->items[words->count++] = memory_copy_text(item->text);
    }
    return result;
}

int experiment_read_command(const struct reader *reader, const struct document_node *node,
                            const char *what, reader_check_fn *check,
                            struct experiment_words *words)
{
    struct document scratch = {0};
    int result = shorthand_split_command(reader, &node, &scratch);
    if (!result)
        result = read_arguments(reader, node, what, check, words);
    document_free(&scratch);
    return result;
}

[[nodiscard]]
static int read_words(const struct reader *reader, const struct document_node *node,
                      const char *what, struct experiment_words *words)
{
    return experiment_read_command(reader, node, what, experiment_check_argument, words);
}

static const char *last_part(const char *path)
{
    const char *slash = strrchr(path, '/');
    return slash ? slash + 1 : path;
}

[[nodiscard]]
static int read_files(const struct reader *reader, const struct document_node *node,
                      struct experiment_words *files)
{
    int result = reader_check_list(reader, node, "files", 1, EXPERIMENT_FILES_MAX);
    if (result)
        return result;
    files->items = memory_allocate_zeroed(node->count, sizeof(files->items[0]));
    for (size_t i = 0; i < node->count && !result; i++) {
        const char *path = "";
        result = reader_line(reader, node->items[i], "a file", FILE_MAX, &path);
        const char *name = last_part(path);
        if (!result && (!*name || strcmp(name, ".") == 0 || strcmp(name, "..") == 0))
            return reader_refuse(reader, node->items[i], "'%.60s' does not end in a file name",
                                 path);
        for (size_t k = 0; k < files->count && !result; k++)
            if (strcmp(last_part(files->items[k]), name) == 0)
                result = reader_refuse(
                    reader, node->items[i],
                    "two files are named %.60s, and both would be copied to {dir}/%.60s", name,
                    name);
        if (!result)
            files->items[files->count++] = memory_copy_text(path);
    }
    return result;
}

[[nodiscard]]
static int read_also(const struct reader *reader, const struct document_node *node,
                     struct experiment_launch *launch)
{
    static const char allowed[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
                                  "0123456789_-";
    if (node->kind != DOCUMENT_MAP || node->count == 0 ||
        node->count > (size_t)2 * EXPERIMENT_FILES_MAX)
        return reader_refuse(reader, node,
                             "also must be a map {name: [command]} of 1 to %d additional processes",
                             EXPERIMENT_FILES_MAX);
    launch->also = memory_allocate_zeroed(node->count / 2, sizeof(launch->also[0]));
    int result = 0;
    for (size_t i = 0; i < node->count && !result; i += 2) {
        const struct document_node *key = node->items[i];
        if (key->text[0] == '\0' || key->text[strspn(key->text, allowed)] ||
            strlen(key->text) >= RULESET_NAME_MAX || strcmp(key->text, "data") == 0)
            return reader_refuse(reader, key,
                                 "'%.60s' is not a valid process name: use letters, digits, '_' "
                                 "and '-' (the name data is reserved)",
                                 key->text);
        struct experiment_process *process = &launch->also[launch->also_count++];
        snprintf(process->name, sizeof(process->name), "%s", key->text);
        result = read_words(reader, node->items[i + 1], "also", &process->command);
    }
    return result;
}

[[nodiscard]]
static int check_overrides(const struct reader *reader, const struct document_node *node)
{
    int result = 0;
    if (node->kind != DOCUMENT_MAP)
        return reader_refuse(reader, node,
                             "overrides must be a map, such as {n1: {command: [...]}}");
    for (size_t i = 0; i < node->count && !result; i += 2) {
        result = experiment_read_launch_name(reader, node->items[i], &(size_t){0});
        if (!result)
            result = reader_check_map(reader, node->items[i + 1], "an override", parts, PARTS, 0);
    }
    return result;
}

[[nodiscard]]
static int check_job(const struct reader *reader, const struct document_node *cluster,
                     const char *name)
{
    const struct document_node *part = experiment_find_override(cluster, name, "init")
                                           ?: experiment_find_override(cluster, name, "also");
    return part ? reader_refuse(reader, part,
                                "%s is a job, which has only one command: remove 'init' and 'also'",
                                name)
                : 0;
}

[[nodiscard]]
static int read_launch(const struct reader *reader, const struct document_node *cluster,
                       size_t index)
{
    const struct experiment_cluster *here = &reader->experiment->cluster;
    struct experiment_launch *launch = &here->launches[index];
    const char *name = experiment_override_name(reader, index);
    const struct document_node *part =
        index && index == here->load_job ? document_get(reader->workload, "command") : NULL;
    part = part ?: find_part(cluster, name, "command");
    int result = experiment_read_image(reader, find_part(cluster, name, "image"), &launch->image);
    if (!result && part)
        result = read_words(reader, part, "command", &launch->command);
    else if (!result && here->localhost && !here->localhost->launcher.count &&
             !here->localhost->procfile)
        return reader_refuse(reader, cluster,
                             "the cluster needs the key 'launcher', 'procfile' or 'command'");
    else if (!result && !launch->image && !here->localhost)
        return reader_refuse(reader, cluster,
                             "the cluster needs the key 'command' or 'image' for %s", name);
    part = find_part(cluster, name, "files");
    if (!result && part)
        result = read_files(reader, part, &launch->files);
    if (index >= here->node_count)
        return result ?: check_job(reader, cluster, here->nodes[index]);
    part = find_part(cluster, name, "init");
    /* An override switches init off with an empty list or value. */
    if (!result && part && (part->count > 0 || (part->text && !part->empty && part->text[0])))
        result = read_words(reader, part, "init", &launch->init);
    part = find_part(cluster, name, "also");
    return !result && part ? read_also(reader, part, launch) : result;
}

int experiment_read_launches(const struct reader *reader, const struct document_node *cluster)
{
    struct experiment_cluster *here = &reader->experiment->cluster;
    const struct document_node *overrides = document_get(cluster, "overrides");
    int result = overrides ? check_overrides(reader, overrides) : 0;
    for (size_t i = 0; i < experiment_launch_count(here) && !result; i++)
        result = read_launch(reader, cluster, i);
    const struct document_node *once = document_get(cluster, "once");
    return !result && once ? read_words(reader, once, "once", &here->once) : result;
}
