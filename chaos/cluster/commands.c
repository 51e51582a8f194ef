/* Starts and watches the programs that steps of the timeline name.
 *
 * A command on a node runs like `once`: in the node's directory and namespaces, with its user and
 * environment, but not as a part of the node, so killing or pausing the node does not reach it.
 * A command on the host runs as sever does, in the directory of the run. */
#include "chaos/cluster/commands.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "chaos/cluster/internal.h"
#include "chaos/experiment/experiment.h"
#include "chaos/experiment/step/step.h"
#include "proxy/base/units.h"
#include "proxy/clock/clock_program.h"

struct cluster_command {
    struct cluster_command *next;
    const struct experiment_step *step;
    size_t node;
    unsigned number; /* the N of run-N.log */
    struct process process;
    char *log_path;
    uint64_t deadline_ns;
};

/* Expands the step's command and finds its program. The caller frees *arguments in any case. */
static int expand(const struct real_cluster *cluster, const struct experiment_step *step,
                  size_t node, const char *leader, char ***arguments, struct error *error)
{
    struct template_place places[EXPERIMENT_NODES_MAX];
    struct experiment_words words = {.count = step->command.count};
    bool host = node == CLUSTER_HOST;
    memcpy(places, cluster->places, cluster->node_count * sizeof(places[0]));
    /* The host has the variables of the first node, but reaches that node as the others do. */
    if (host)
        memcpy(places[0].own, places[0].seen, sizeof(places[0].own));
    for (size_t i = 0; i < words.count; i++)
        placeholders_add_word(&words.items, step_type_of(step->action)->family == STEP_COMMAND
                                                ? step_name_leader(step->command.items[i], leader)
                                                : memory_copy_text(step->command.items[i]));
    int code = placeholders_expand_words(&cluster->experiment->cluster, places, host ? 0 : node,
                                         host ? cluster->directory : cluster->nodes[node].directory,
                                         &words, "command", arguments, error);
    placeholders_free_words(words.items);
    if (code < 0)
        return code;
    char *program = cluster_find_program(cluster, (*arguments)[0], error);
    if (!program)
        return -ENOENT;
    free((*arguments)[0]);
    (*arguments)[0] = program;
    return host ? 0 : cluster_check_visible(cluster, program, error);
}

int commands_check(const struct real_cluster *cluster, const struct experiment_step *step,
                   size_t node, struct error *error)
{
    char **arguments = NULL;
    int code = expand(cluster, step, node, cluster_node_name(cluster, 0), &arguments, error);
    placeholders_free_words(arguments);
    return code;
}

int commands_replace(struct real_cluster *cluster, const struct experiment_step *step, size_t i,
                     struct error *error)
{
    struct cluster_node *node = &cluster->nodes[i];
    char **arguments = NULL;
    int code = expand(cluster, step, i, "", &arguments, error);
    if (code < 0) {
        placeholders_free_words(arguments);
        return code;
    }
    for (size_t k = 0; k < cluster->extra_count; k++)
        placeholders_add_word(&arguments, memory_copy_text(cluster->extra_arguments[k]));
    placeholders_free_words(node->arguments);
    node->arguments = arguments;
    struct clock_program program = clock_program_inspect_path(arguments[0]);
    node->clock.insist = node->clock.page && (program.is_static || program.is_go);
    return 0;
}

static int start_on_host(const struct real_cluster *cluster, char *const *arguments,
                         struct cluster_command *command, struct error *error)
{
    char own[PATH_MAX];
    struct process_setup setup = {.arguments = arguments,
                                  .environment = environ,
                                  .directory = cluster->directory,
                                  .log_path = command->log_path,
                                  .own_log_path =
                                      cluster_own_path(cluster, command->log_path, own)};
    return process_start(&setup, &command->process, error);
}

int commands_start(struct real_cluster *cluster, const struct experiment_step *step, size_t node,
                   const char *leader, struct error *error)
{
    struct cluster_command *last = cluster->commands;
    struct cluster_command *command = memory_allocate_zeroed(1, sizeof(*command));
    struct text path = {0};
    char **arguments = NULL;
    bool host = node == CLUSTER_HOST;
    *command = (struct cluster_command){.next = last,
                                        .step = step,
                                        .node = node,
                                        .number = last ? last->number + (last->step != step) : 1,
                                        .deadline_ns = monotonic_now_ns() + step->within_ns};
    cluster->commands = command;
    text_append(&path, "%s/%s%srun-%u.log", cluster->directory,
                host ? "" : cluster_node_name(cluster, node), host ? "" : "/", command->number);
    command->log_path = path.data;
    int code = expand(cluster, step, node, leader, &arguments, error);
    if (code == 0)
        code = host ? start_on_host(cluster, arguments, command, error)
                    : cluster_launch_in_node(cluster, &cluster->nodes[node], arguments,
                                             command->log_path, true, &command->process, error);
    placeholders_free_words(arguments);
    return code;
}

int commands_poll(struct real_cluster *cluster, const struct experiment_step *step, size_t node,
                  struct text *evidence)
{
    char status[64], limit[UNITS_TEXT_MAX];
    struct cluster_command *command = cluster->commands;
    while (command->step != step || command->node != node)
        command = command->next;
    bool runs = process_poll(&command->process);
    if (runs && monotonic_now_ns() < command->deadline_ns)
        return -EAGAIN;
    process_kill(&command->process);
    if (runs)
        text_append(evidence, "the command did not finish within %s and was killed",
                    units_format_duration(step->within_ns, limit));
    else
        text_append(evidence, "%s",
                    process_describe_status(command->process.status, status, sizeof(status)));
    /* A success reads the same for every node, so that the step reports it only once. */
    bool succeeded = !runs && command->process.status == 0;
    text_append(evidence, " (its output is in %s)",
                succeeded ? strrchr(command->log_path, '/') + 1
                          : command->log_path + strlen(cluster->directory) + 1);
    if (succeeded)
        return 0;
    cluster_append_log_tail(cluster, command->log_path, evidence);
    return -ECHILD;
}

void commands_free(struct real_cluster *cluster)
{
    while (cluster->commands) {
        struct cluster_command *command = cluster->commands;
        cluster->commands = command->next;
        process_kill(&command->process);
        free(command->log_path);
        free(command);
    }
}
