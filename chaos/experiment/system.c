/* Reads the cluster's key `system`, which is the name of a driver or a resolved map. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/placeholders.h"
#include "chaos/experiment/reader.h"
#include "chaos/experiment/type.h"

enum { LOGINS_MAX = 16, SETTING_MAX = 256, ADVICE_MAX = 400 };

[[nodiscard]]
static int read_driver(const struct reader *reader, const struct document_node *node)
{
    const char *text, *names[EXPERIMENT_SYSTEMS];
    unsigned system = EXPERIMENT_CLIENT;
    for (unsigned i = 0; i < EXPERIMENT_SYSTEMS; i++)
        names[i] = system_type_of((enum experiment_system)i)->name;
    if (node && (reader_line(reader, node, "system", 60, &text) ||
                 reader_one_of(reader, node, "driver", names, EXPERIMENT_SYSTEMS, &system)))
        return -EINVAL;
    reader->experiment->cluster.system = (enum experiment_system)system;
    reader->experiment->cluster.has_system = true;
    return 0;
}

[[nodiscard]]
static int read_login(const struct reader *reader, const struct document_node *map,
                      struct system_login *login)
{
    static const char *const keys[LOGIN_PARTS] = {"user", "password", "database", "if", "unless"};
    int result = reader_check_map(reader, map, "a login", keys, LOGIN_PARTS, 0);
    for (size_t i = 0; !result && i < LOGIN_PARTS; i++) {
        const struct document_node *node = document_get(map, keys[i]);
        const char *text = NULL;
        result = node ? reader_line(reader, node, keys[i], SETTING_MAX, &text) : 0;
        login->parts[i] = text ? memory_copy_text(text) : NULL;
    }
    return result;
}

[[nodiscard]]
static int read_logins(const struct reader *reader, const struct document_node *list)
{
    struct system_file *file = &reader->experiment->system_file;
    int result = reader_check_list(reader, list, "login", 0, LOGINS_MAX);
    file->logins = memory_allocate_zeroed(list->count + 1, sizeof(file->logins[0]));
    for (size_t i = 0; !result && i < list->count; i++)
        result = read_login(reader, list->items[i], &file->logins[file->login_count++]);
    return result;
}

[[nodiscard]]
static int read_bootstrap_options(const struct reader *reader, const struct document_node *list)
{
    enum { OPTIONS_MAX = 16, OPTION_LENGTH_MAX = 100 };
    int result = reader_check_list(reader, list, "bootstrap_options", 0, OPTIONS_MAX);
    for (size_t i = 0; !result && i < list->count; i++) {
        const char *option;
        if ((result = reader_line(reader, list->items[i], "an option", OPTION_LENGTH_MAX, &option)))
            return result;
        if (option[0] != '-')
            return reader_refuse(reader, list->items[i], "an option must begin with a hyphen");
        placeholders_add_word(&reader->experiment->system_file.bootstrap_options,
                              memory_copy_text(option));
    }
    return result;
}

[[nodiscard]]
static int read_advice(const struct reader *reader, const struct document_node *map,
                       const char *key, char **advice)
{
    const struct document_node *node = document_get(map, key);
    const char *text;
    if (!node || node->empty) /* A file may remove an advice that its base does not have. */
        return 0;
    int result = reader_line(reader, node, key, ADVICE_MAX, &text);
    if (!result)
        *advice = memory_copy_text(text);
    return result;
}

int experiment_read_system(const struct reader *reader, const struct document_node *node)
{
    const struct document_node *part;
    const char *text;
    if (node->kind != DOCUMENT_MAP)
        return read_driver(reader, node);
    int result = read_driver(reader, document_get(node, "driver"));
    if (!result && (part = document_get(node, "login")))
        result = read_logins(reader, part);
    if (!result && (part = document_get(node, "name")))
        result = reader_line(reader, part, "name", 60, &text);
    if (!result && (part = document_get(node, "bootstrap_options")))
        result = read_bootstrap_options(reader, part);
    if (!result && (part = document_get(node, "failover")))
        result = reader_flag(reader, part, "failover", &(bool){false});
    if (!result && (part = document_get(node, "after_total_outage")))
        result = reader_line(reader, part, "after_total_outage", ADVICE_MAX, &text);
    struct system_file *file = &reader->experiment->system_file;
    result = result ?: read_advice(reader, node, "advice", &file->advice);
    return result ?: read_advice(reader, node, "power_advice", &file->power_advice);
}

int experiment_read_system_nodes(const struct reader *reader, const struct document_node *node)
{
    struct experiment_cluster *cluster = &reader->experiment->cluster;
    const struct document_node *list = document_get(node, "nodes");
    node_set named = 0;
    int result = list ? reader_check_list(reader, list, "nodes", 1, EXPERIMENT_NODES_MAX) : 0;
    for (size_t i = 0; !result && list && i < list->count; i++)
        result = reader_add_node(reader, list->items[i], "nodes", &named);
    if (result || !list)
        return result;
    if (named & cluster->clientless)
        return reader_refuse(reader, list, "%s is also in 'without_clients': remove it from one",
                             cluster->nodes[node_set_first(named & cluster->clientless)]);
    node_set others = node_set_all(cluster->node_count) & ~named & ~cluster->clientless;
    if (others && cluster->membership.is_described)
        return reader_refuse(reader, list,
                             "with 'membership', the system runs on all nodes: remove 'nodes'");
    cluster->clientless |= others;
    cluster->non_voters |= others;
    cluster->unqueried |= others;
    return 0;
}

void system_file_free(struct system_file *file)
{
    for (size_t i = 0; i < file->login_count; i++)
        for (size_t k = 0; k < LOGIN_PARTS; k++)
            free(file->logins[i].parts[k]);
    free(file->logins);
    placeholders_free_words(file->bootstrap_options);
    placeholders_free_words(file->formation_check);
    placeholders_free_words(file->identity_check);
    free(file->advice);
    free(file->power_advice);
    free(file->definition);
    free(file->source);
    free(file->path);
}
