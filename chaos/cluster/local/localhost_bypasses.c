/* Looks for what the faults of a cluster on localhost cannot reach. */
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "chaos/cluster/local/localhost_internal.h"
#include "proxy/base/file_tree.h"
#include "proxy/base/kernel_file.h"
#include "proxy/base/text_file.h"

static void warn_of_unix_sockets(struct real_cluster *cluster, struct text *line)
{
    nemesis_append_names(&cluster->experiment->cluster, localhost_find_unix_sockets(cluster, NULL),
                         line);
    if (line->length)
        text_append(line, " talk through Unix sockets, which no network fault affects");
}

/* Each group has a line that begins with tabs. Every device is in 224.0.0.1. */
static void warn_of_multicast(struct real_cluster *cluster, struct text *line)
{
    char table[4096];
    const char *at = kernel_file_read("/proc/thread-self/net/igmp", table, sizeof(table));
    while (cluster->node_count > 1 && !line->length && (at = strstr(at, "\n\t")))
        if (strtoul(++at, NULL, 16) != htonl(INADDR_ALLHOSTS_GROUP))
            text_append(line, "a server uses multicast, which no fault affects on localhost");
}

static void warn_of_one_process(struct real_cluster *cluster, struct text *line)
{
    const struct experiment_localhost *own = cluster->experiment->cluster.localhost;
    bool is_alone =
        cluster->node_count == 1 && own->servers->port_count > (own->is_shell ? 2U : 1U);
    if (is_alone && experiment_has_procfile(&cluster->experiment->cluster))
        text_append(line,
                    "all ports belong to one line of the Procfile (%s), so a partition has nothing "
                    "to cut: give each server its own line, or give Sever that line's command "
                    "instead of the file",
                    cluster_node_name(cluster, 0));
    else if (is_alone && census_may_find_addresses(localhost_of(cluster)->census))
        text_append(line,
                    "all ports belong to one process (%s), so a partition has nothing to cut until "
                    "one of its servers connects from its own address to another",
                    cluster_node_name(cluster, 0));
    else if (is_alone)
        text_append(line,
                    "all ports belong to one process and its children (%s), so a partition has "
                    "nothing to cut: " ONE_PROCESS_ADVICE,
                    cluster_node_name(cluster, 0));
    for (size_t i = 0; i < cluster->node_count && !line->length; i++)
        localhost_explain_hosted(cluster, i, line);
}

static void warn_of_others(struct real_cluster *cluster, struct text *line)
{
    const struct localhost *self = localhost_of(cluster);
    for (size_t i = 0; !self->grows && i < self->view.other_count; i++)
        text_append(line, "%s%s on port %u",
                    i ? ", " : "no partition includes these servers, because they are not nodes: ",
                    self->view.others[i].program, self->view.others[i].server.ports[0]);
}

/* Such a directory has changed since the start, and is neither shared nor around the project. */
static bool is_data_directory(const struct real_cluster *cluster, const char *path)
{
    struct stat status;
    return !file_tree_is_within(path, cluster->file_directory) &&
           !file_tree_is_within(cluster->file_directory, path) &&
           !file_tree_is_within(path, cluster->directory) && stat(path, &status) == 0 &&
           S_ISDIR(status.st_mode) && !(status.st_mode & S_ISVTX) &&
           status.st_mtim.tv_sec * (int64_t)NS_PER_S + status.st_mtim.tv_nsec >
               localhost_of(cluster)->began_ns;
}

/* A server may open its files only briefly, but an argument often names their directory. */
static void find_data_argument(const struct real_cluster *cluster, size_t node, struct text *found)
{
    struct proc_tree tree;
    process_read_recent_tree(&cluster->nodes[node].process, &tree);
    for (size_t i = 0; i < tree.count; i++) {
        struct text words = {0};
        char file[64];
        snprintf(file, sizeof(file), "/proc/%d/cmdline", (int)tree.items[i].stat.pid);
        (void)text_file_read(file, EXPERIMENT_TEXT_MAX, &words, NULL);
        for (size_t at = 0; at < words.length && !found->length;
             at += strlen(words.data + at) + 1) {
            const char *equals = strchr(words.data + at, '='),
                       *value = equals ? equals + 1 : words.data + at;
            char *path = *value == '/' ? realpath(value, NULL) : NULL;
            if (path && is_data_directory(cluster, path))
                text_append(found, "%s", path);
            free(path);
        }
        text_free(&words);
    }
    proc_tree_free(&tree);
}

/* The open files differ between the runs of a try, which would then show each version of the
 * warning. A directory that an argument names stays the same, so it stands for its files. */
static void find_outside_data(const struct real_cluster *cluster, size_t node, struct text *found)
{
    struct text file = {0};
    cluster_find_outside_file(cluster, node, cluster->file_directory, 0, &file);
    find_data_argument(cluster, node, found);
    if (file.length && !(found->length && file_tree_is_within(file.data, found->data))) {
        text_clear(found);
        text_append(found, "%s", file.data);
    }
    text_free(&file);
}

static void warn_of_data(struct real_cluster *cluster, struct text *line)
{
    struct text path = {0};
    for (size_t i = 0; i < cluster->node_count; i++) {
        text_clear(&path);
        find_outside_data(cluster, i, &path);
        if (path.length)
            text_append(line,
                        line->length ? ", and so does %s (%s)"
                                     : "%s keeps data outside the project, such as %s",
                        cluster_node_name(cluster, i), path.data);
    }
    if (line->length)
        text_append(line, ": a test begins with what it finds there. To start without old data, "
                          "move it into the project and list it under the key 'fresh'");
    text_free(&path);
}

void localhost_warn_of_bypasses(struct real_cluster *cluster, struct text *warnings)
{
    static void (*const checks[])(struct real_cluster *cluster, struct text *line) = {
        warn_of_unix_sockets, warn_of_multicast, warn_of_one_process, warn_of_others, warn_of_data};
    struct localhost *self = localhost_of(cluster);
    (void)cluster_go_to_node(cluster, 0, NULL);
    for (size_t i = 0; i < sizeof(checks) / sizeof(checks[0]); i++) {
        struct text line = {0};
        if (!(self->warned >> i & 1))
            checks[i](cluster, &line);
        if (line.length)
            text_append(warnings, "%s\n", line.data);
        self->warned |= (unsigned)(line.length > 0) << i;
        text_free(&line);
    }
}
