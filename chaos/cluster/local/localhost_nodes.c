/* Starts the launcher and the commands of a cluster on localhost. A node's `process` is the
 * census's group of its processes, so the steps work as they do on other local nodes. */
#include "chaos/cluster/nodes.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "chaos/cluster/credentials.h"
#include "chaos/cluster/environment.h"
#include "chaos/cluster/local/data_directories.h"
#include "chaos/cluster/local/localhost_internal.h"
#include "chaos/experiment/shared_data.h"
#include "chaos/localhost/daemons.h"
#include "proxy/base/json_text.h"
#include "proxy/base/kernel.h"
#include "proxy/clock/clock_filter.h"
#include "proxy/clock/clock_page.h"

enum { FIRST_PORT = 5000, PORT_STEP = 100 }; /* foreman sets PORT like this. */

/* The caller frees the result. */
static char *locate(const struct real_cluster *cluster, const char *name)
{
    struct text path = {0};
    text_append(&path, "%s%s%s", *name == '/' ? "" : cluster->file_directory,
                *name == '/' ? "" : "/", name);
    return path.data;
}

/* The library also repeats the calls that a signal interrupts while they wait for the census. */
void localhost_complete_environment(const struct real_cluster *cluster, const char *page,
                                    char ***words)
{
    const struct procfile *variables = &localhost_of(cluster)->variables;
    for (size_t i = variables->count; i-- > 0;)
        environment_add_value(words, variables->lines[i].key, variables->lines[i].value);
    if (cluster_clock_library(cluster)) {
        environment_put_first("LD_PRELOAD", cluster_clock_library(cluster), words);
        environment_put_first("ASAN_OPTIONS", CLOCK_SANITIZER_OPTION, words);
    }
    if (!kernel_is_from(6, 15))
        environment_add_value(words, CLOCK_FILTER_EXIT_ENVIRONMENT, "1");
    if (page)
        environment_add_value(words, CLOCK_PAGE_ENVIRONMENT, page);
    environment_add_value(words, "PWD", localhost_of(cluster)->directory);
    environment_inherit(NULL, words);
    environment_add_value(words, "PYTHONUNBUFFERED", "1");
}

[[nodiscard]]
static int find_program(const struct real_cluster *cluster, char ***words, const char *what,
                        struct error *error)
{
    if (!*words)
        return error_set_at(error, -EINVAL, what, "the command is empty");
    char *program = cluster_find_client_program(cluster, (*words)[0], what, error);
    if (!program)
        return -ENOENT;
    free((*words)[0]);
    (*words)[0] = program;
    for (size_t i = 0; i < cluster->extra_count; i++)
        placeholders_add_word(words, memory_copy_text(cluster->extra_arguments[i]));
    return 0;
}

static void use_procfile(const struct localhost *self, const char *name, struct cluster_node *node)
{
    const char *first = getenv("PORT");
    char port[TEXT_DECIMAL_MAX];
    for (size_t i = 0; i < self->variables.count; i++)
        first =
            strcmp(self->variables.lines[i].key, "PORT") ? first : self->variables.lines[i].value;
    for (size_t i = 0; i < self->procfile.count && !node->arguments; i++) {
        if (strcmp(self->procfile.lines[i].node, name) != 0)
            continue;
        const char *const words[] = {"/bin/sh", "-c", self->procfile.lines[i].value};
        for (size_t k = 0; k < 3; k++)
            placeholders_add_word(&node->arguments, memory_copy_text(words[k]));
        text_format_decimal((first ? strtol(first, NULL, 10) : FIRST_PORT) + PORT_STEP * (int64_t)i,
                            port);
        environment_add_value(&node->environment, "PORT", port);
        struct text process = {0};
        text_append(&process, "%s.1", self->procfile.lines[i].key);
        environment_add_value(&node->environment, "PS", process.data);
        text_free(&process);
    }
}

int localhost_prepare_node(struct real_cluster *cluster, size_t i, struct error *error)
{
    const struct experiment_cluster *section = &cluster->experiment->cluster;
    struct cluster_node *node = &cluster->nodes[i];
    int code = placeholders_expand_environment(section, cluster->places, i, node->directory,
                                               &node->environment, error);
    if (code == 0 && section->launches[i].command.count)
        code = placeholders_expand_words(section, cluster->places, i, node->directory,
                                         &section->launches[i].command, "cluster.command",
                                         &node->arguments, error)
                   ?: find_program(cluster, &node->arguments, "cluster.command", error);
    use_procfile(localhost_of(cluster), section->nodes[i], node);
    localhost_complete_environment(cluster, node->local->clock.page, &node->environment);
    return code ?: data_directories_assign(cluster, i, error);
}

[[nodiscard]]
static int read_procfile(struct real_cluster *cluster, struct error *error)
{
    struct localhost *self = localhost_of(cluster);
    char *path = locate(cluster, self->section->localhost->procfile);
    struct text variables = {0};
    snprintf(self->directory, PATH_MAX, "%.*s", (int)(strrchr(path, '/') - path) ?: 1, path);
    text_append(&variables, "%s/.env", self->directory);
    struct stat status;
    int code = procfile_read(path, PROCFILE_COMMANDS, &self->procfile, error);
    if (code == 0 && stat(variables.data, &status) == 0 && S_ISREG(status.st_mode))
        code = procfile_read(variables.data, PROCFILE_VARIABLES, &self->variables, error);
    credentials_learn_procfile(&self->procfile, &self->variables);
    for (size_t i = 0; code == 0 && i < self->procfile.count; i++)
        if (!experiment_find_nodes(self->section, self->procfile.lines[i].node))
            code = error_set_at(error, -EINVAL, path, "'%s' is not a node: add it to cluster.nodes",
                                self->procfile.lines[i].node);
    if (code == 0 && cluster->extra_count)
        code = error_set(error, -EINVAL,
                         "a Procfile takes no further arguments: add them to its lines");
    text_free(&variables);
    free(path);
    return code;
}

[[nodiscard]]
static int prepare(struct real_cluster *cluster, struct error *error)
{
    struct localhost *self = localhost_of(cluster);
    snprintf(self->directory, PATH_MAX, "%s", cluster->file_directory);
    int code = self->section->localhost->procfile ? read_procfile(cluster, error) : 0;
    code = code ?: data_directories_resolve(cluster, error);
    for (size_t i = 0; i < EXPERIMENT_NODES_MAX; i++)
        localhost_set_place(cluster, i);
    for (size_t i = 0; code == 0 && i < cluster->node_count; i++)
        code = localhost_add_node(cluster, i, error);
    return code;
}

int localhost_launch(const struct real_cluster *cluster, size_t node, struct process_setup *setup,
                     struct process *process, struct error *error)
{
    struct localhost *self = localhost_of(cluster);
    setup->directory = self->directory;
    return setup->shares_node ? census_start_guest(self->census, node, setup, process, error)
                              : census_start_node(self->census, node, setup, process, error);
}

const char *localhost_refuse_step(const struct real_cluster *cluster,
                                  const struct experiment_step *step, size_t node)
{
    const struct experiment_cluster *section = &cluster->experiment->cluster;
    enum step_family family = step_type_of(step->action)->family;
    struct census *census = localhost_of(cluster)->census;
    bool ends = step_type_of(step->action)->ended_by == &step_type_restart;
    bool restarts = step_starts_nodes(step->action) || (ends && step->for_ns && !step->process[0]);
    const char *hosted = localhost_refuse_hosted(cluster, step, node);
    if (hosted)
        return hosted;
    if ((family == STEP_DISK || step->disk.kind) && !section->localhost->data[node] &&
        !section->mentions_directory)
        return "Sever does not know its data directory: name it in the cluster's key 'data', as in "
               "'data: .' for the whole project, or with sever wrap --data NODE=DIRECTORY";
    const char *sharing = shared_data_refuse(section, step, node);
    if (sharing)
        return sharing;
    if (localhost_is_vacated(cluster, node))
        return "its server has moved to another node: select that by its port";
    if (family == STEP_CLOCK && census_is_forked(census, node))
        return CENSUS_FORKED;
    return restarts && !step->command.count ? discovery_refuse_restart(cluster, node) : NULL;
}

/* Sever cannot see whether the child has needed a response, so it cannot refuse the step. */
static void warn_of_lost_channel(const struct real_cluster *cluster, size_t node)
{
    struct text line = {0};
    if (!cluster->notify || !census_take_channel_warning(localhost_of(cluster)->census, node))
        return;
    text_append(&line,
                "warning: %s is a child of Node's fork(). Unless the launcher restarts it, it will "
                "get no responses from its parent, and may fail to start",
                cluster_node_name(cluster, node));
    cluster->notify(cluster->context, text_get(&line));
    text_free(&line);
}

[[nodiscard]]
static int begin(struct real_cluster *cluster, size_t node, enum experiment_action action,
                 struct error *error)
{
    if (step_starts_nodes(action) || step_type_of(action)->ended_by == &step_type_restart)
        warn_of_lost_channel(cluster, node);
    return nodes_local.begin(cluster, node, action, error);
}

[[nodiscard]]
static int complete(struct real_cluster *cluster, size_t node, enum experiment_action action,
                    struct error *error)
{
    return nodes_local.complete(cluster, node, action, error);
}

static void start_daemons(struct real_cluster *cluster, size_t index)
{
    struct localhost *self = localhost_of(cluster);
    struct cluster_node *node = &cluster->nodes[index];
    char own[PATH_MAX];
    if (!self->section->localhost->servers[index].daemon_count ||
        cluster_node_state(cluster, index) != CLUSTER_RUNNING)
        return;
    struct process_setup setup = cluster_setup_in_node(cluster, node, NULL, node->log_path, own);
    setup.log_patterns = cluster->log_patterns.items;
    setup.log_pattern_count = cluster->log_patterns.count;
    setup.before_exec = cluster->prepare_server;
    census_start_daemons(self->census, index, &setup);
}

static bool has_ended(struct real_cluster *cluster, size_t node, char *what, size_t size)
{
    start_daemons(cluster, node);
    if (!nodes_local.has_ended(cluster, node, what, size))
        return false;
    if (localhost_of(cluster)->section->localhost->is_suite)
        return true;
    if (localhost_note_failed_restart(cluster, node, false)) {
        cluster_set_state(&cluster->nodes[node], CLUSTER_DOWN);
        return false;
    }
    int status = cluster->nodes[node].process.status;
    bool was_stopped = !status || status == PROCESS_STATUS_UNKNOWN || WTERMSIG(status) == SIGTERM ||
                       WTERMSIG(status) == SIGINT || WTERMSIG(status) == SIGPIPE;
    bool may_stop_all = localhost_of(cluster)->section->localhost->launcher.count &&
                        !census_is_supervised(localhost_of(cluster)->census, node);
    if (was_stopped && may_stop_all)
        snprintf(what + strlen(what), size - strlen(what),
                 " (if the launcher stops all servers when one exits, as foreman does, give Sever "
                 "a Procfile instead)");
    return true;
}

const struct nodes nodes_localhost = {.prepare = prepare,
                                      .begin = begin,
                                      .complete = complete,
                                      .has_ended = has_ended,
                                      .owned = &owned_nodes_local};
