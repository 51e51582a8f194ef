/* Finds the user, the programs and the templates that an experiment names. */
#include <errno.h>
#include <pwd.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "chaos/cluster/internal.h"
#include "chaos/cluster/script.h"
#include "chaos/experiment/experiment.h"
#include "proxy/base/text_file.h"

enum { FILE_MAX_BYTES = 1024 * 1024 };

int cluster_find_user(struct real_cluster *cluster, struct error *error)
{
    const char *name = cluster->experiment->cluster.user;
    struct passwd entry, *found = NULL;
    char buffer[4096];
    if (!*name || geteuid() != 0)
        return 0;
    int code = getpwnam_r(name, &entry, buffer, sizeof(buffer), &found);
    if (!found)
        return error_set_at(error, code ? -code : -ENOENT, "cluster.user",
                            "there is no user %s on this machine", name);
    cluster->user = found->pw_uid;
    cluster->group = found->pw_gid;
    return 0;
}

char *cluster_find_program(const struct real_cluster *cluster, const char *name,
                           struct error *error)
{
    const char *directory = cluster->experiment->program_directory;
    struct text path = {0};
    const char *marker = cluster->experiment->paths[PATHS_MARKER];
    bool is_relative = !cluster->type->runs_in_pod && name[0] != '/' && strchr(name, '/');
    if (is_relative && marker && !directory) {
        error_set(error, -ENOENT,
                  "can't tell which checkout has %s: put the experiment into the project that "
                  "contains %s",
                  name, marker);
        return NULL;
    }
    if (is_relative && directory)
        text_append(&path, "%s/", directory);
    text_append(&path, "%s", name);
    char *program = process_find_program(text_get(&path), error);
    text_free(&path);
    return program;
}

int cluster_resolve_program(const struct real_cluster *cluster, size_t node, char **arguments,
                            const char *what, struct error *error)
{
    if (node != CLUSTER_HOST && cluster->nodes[node].image)
        return 0;
    char *program = cluster_find_program(cluster, arguments[0], error);
    if (!program && what)
        error_prefix_place(error, what);
    if (!program)
        return -ENOENT;
    free(arguments[0]);
    arguments[0] = program;
    return node == CLUSTER_HOST ? 0 : cluster_check_visible(cluster, program, error);
}

/* Expands a command and finds its program. Sets *log to a path beside the node's log. */
int cluster_prepare_program(struct real_cluster *cluster, size_t i,
                            const struct experiment_words *words, const char *what,
                            const char *log_name, char ***arguments, char **log,
                            struct error *error)
{
    const struct cluster_node *node = &cluster->nodes[i];
    int code = placeholders_expand_words(&cluster->experiment->cluster, cluster->places, i,
                                         node->directory, words, what, arguments, error);
    if (code < 0)
        return code;
    struct text path = {0};
    text_append(&path, "%.*s/%s.log", (int)(strrchr(node->directory, '/') - node->directory),
                node->directory, log_name);
    *log = memory_copy_text(text_get(&path));
    text_free(&path);
    return cluster_resolve_program(cluster, i, *arguments, what, error)
               ?: script_resolve(cluster, i, *arguments, error);
}

[[nodiscard]]
static int read_template(const char *path, struct text *content, struct error *error)
{
    int code = text_file_read(path, FILE_MAX_BYTES, content, error);
    if (code == 0 && strlen(text_get(content)) != content->length)
        return error_set_at(error, -EINVAL, path,
                            "contains a NUL character, but a template must be text");
    return code;
}

int cluster_expand_file(const struct real_cluster *cluster, size_t node, const char *directory,
                        const char *name, char **expanded, struct error *error)
{
    struct text from = {0}, content = {0};
    text_append(&from, "%s%s%s", name[0] == '/' ? "" : cluster->file_directory,
                name[0] == '/' ? "" : "/", name);
    int code = read_template(text_get(&from), &content, error);
    if (code == 0) {
        code = placeholders_expand_file(&cluster->experiment->cluster, cluster->places, node,
                                        directory, name, text_get(&content), expanded, error);
        if (code < 0)
            error_prefix_place(error, text_get(&from));
    }
    text_free(&content);
    text_free(&from);
    return code;
}
