/* Starts and watches the programs that steps of the timeline name.
 *
 * A command on a node runs like `once`: in the node's directory and namespaces, with its user and
 * environment, but not as a part of the node, so killing or pausing the node does not reach it.
 * A command on the host runs as sever does, in the directory of the run. */
#include "chaos/cluster/commands.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <regex.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "chaos/cluster/internal.h"
#include "chaos/cluster/responders.h"
#include "chaos/cluster/script.h"
#include "chaos/experiment/experiment.h"
#include "chaos/experiment/step/step.h"
#include "chaos/experiment/virtual.h"
#include "proxy/base/text_file.h"
#include "proxy/base/units.h"

#define RETRY_PAUSE_NS (100 * NS_PER_MS)
#define CLOSE_TIMEOUT_NS NS_PER_S
enum { SEARCHED_BYTES_MAX = 1 << 20 };

struct cluster_command {
    struct cluster_command *next;
    const struct experiment_step *step;
    size_t node;
    unsigned number; /* the N of run-N.log or check-N.log */
    struct process process;
    char *log_path;
    char **arguments;
    unsigned attempts;
    uint64_t deadline_ns;     /* The current attempt is killed at this time. */
    uint64_t next_attempt_ns; /* This is 0 unless the command is waiting to be repeated. */
    uint64_t retry_until_ns;
    uint64_t succeeded_ns;
    struct responders *responders; /* This is NULL unless the nodes are being watched. */
    node_set responded;
    bool is_late; /* The current attempt runs only because of the extra time for thread stalls. */
};

/* Replaces the placeholders that only steps have. The history is given relative to {dir}, which is
 * NODE/data on a node, so that its path gets the same quoting in a script. */
static char *resolve_word(const char *word, const char *leader, bool host)
{
    char *named = step_name_leader(word, leader);
    char *resolved = step_replace_variable(
        named, "{history}", host ? "{dir}/history.jsonl" : "{dir}/../../history.jsonl");
    free(named);
    return resolved;
}

/* Expands the step's command and finds its program. The caller frees *arguments in any case. */
[[nodiscard]]
static int expand(const struct real_cluster *cluster, const struct experiment_step *step,
                  size_t node, const char *leader, char ***arguments, struct error *error)
{
    struct template_place places[EXPERIMENT_NODES_MAX];
    struct experiment_words words = {.count = step->command.count};
    bool host = node == CLUSTER_HOST;
    assert(host || node < cluster->node_count);
    for (size_t i = 0; !host && cluster->nodes[node].image && i < words.count; i++)
        if (strstr(step->command.items[i], "{history}"))
            return error_set(error, -EINVAL,
                             "{history} is not in the node's image: run this command on the host");
    memcpy(places, cluster->places, cluster->node_count * sizeof(places[0]));
    /* The host has the variables of the first node, but reaches that node as the others do. */
    if (host)
        memcpy(places[0].own, places[0].seen, sizeof(places[0].own));
    for (size_t i = 0; i < words.count; i++)
        placeholders_add_word(&words.items, step_type_of(step->action)->family == STEP_COMMAND
                                                ? resolve_word(step->command.items[i], leader, host)
                                                : memory_copy_text(step->command.items[i]));
    int code = placeholders_expand_words(&cluster->experiment->cluster, places, host ? 0 : node,
                                         host ? cluster->directory : cluster->nodes[node].directory,
                                         &words, "command", arguments, error);
    placeholders_free_words(words.items);
    if (code < 0)
        return code;
    return cluster_resolve_program(cluster, node, *arguments, NULL, error)
               ?: script_resolve(cluster, node, *arguments, error);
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
    cluster->owned->replace_command(node, arguments);
    return 0;
}

[[nodiscard]]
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

/* chaos/verdict/stalls.h explains what happens if a command needs this time. */
static uint64_t extra_ns(const struct real_cluster *cluster, const struct experiment_step *step,
                         uint64_t limit_ns)
{
    bool stalls =
        cluster->experiment->virtual.has_stalls && !step->is_final && !step_is_named_command(step);
    return stalls && limit_ns ? virtual_extend_deadline(limit_ns) - limit_ns : 0;
}

[[nodiscard]]
static int start_attempt(struct real_cluster *cluster, struct cluster_command *command,
                         struct error *error)
{
    assert(!command->process.running);
    if (command->responders)
        responders_reset(command->responders);
    command->attempts++;
    command->next_attempt_ns = 0;
    command->deadline_ns = monotonic_now_ns() + command->step->within_ns;
    if (command->node == CLUSTER_HOST)
        return start_on_host(cluster, command->arguments, command, error);
    return cluster->owned->launch(cluster, &cluster->nodes[command->node], command->arguments,
                                  command->log_path, true, &command->process, error);
}

int commands_start(struct real_cluster *cluster, const struct experiment_step *step, size_t node,
                   const char *leader, struct error *error)
{
    const struct cluster_command *last = cluster->commands;
    struct cluster_command *command = memory_allocate_zeroed(1, sizeof(*command));
    struct text path = {0};
    bool host = node == CLUSTER_HOST;
    while (last && last->step->action != step->action)
        last = last->next;
    *command = (struct cluster_command){.next = cluster->commands,
                                        .step = step,
                                        .node = node,
                                        .number = last ? last->number + (last->step != step) : 1,
                                        .retry_until_ns = monotonic_now_ns() + step->retry_ns};
    cluster->commands = command;
    text_append(&path, "%s/%s%s%s-%u.log", cluster->directory,
                host ? "" : cluster_node_name(cluster, node), host ? "" : "/",
                step_action_name(step->action), command->number);
    command->log_path = path.data;
    if (step_is_check(step->action) && experiment_asks_nothing(cluster->experiment) &&
        experiment_expects(cluster->experiment, EXPECT_SERVES_AGAIN))
        command->responders = responders_open(cluster);
    int code = expand(cluster, step, node, leader, &command->arguments, error);
    return code < 0 ? code : start_attempt(cluster, command, error);
}

static struct cluster_command *find_command(const struct real_cluster *cluster,
                                            const struct experiment_step *step, size_t node)
{
    struct cluster_command *command = cluster->commands;
    while (command && (command->step != step || command->node != node))
        command = command->next;
    assert(command);
    return command;
}

const char *commands_log(const struct real_cluster *cluster, const struct experiment_step *step,
                         size_t node)
{
    return find_command(cluster, step, node)->log_path + strlen(cluster->directory) + 1;
}

int commands_status(const struct real_cluster *cluster, const struct experiment_step *step,
                    size_t node, bool *is_silent)
{
    int status = find_command(cluster, step, node)->process.status;
    struct stat log;
    *is_silent = fstatat(cluster->directory_fd, commands_log(cluster, step, node), &log,
                         AT_SYMLINK_NOFOLLOW) == 0 &&
                 log.st_size == 0;
    return cluster_exit_status(status);
}

node_set commands_find_responders(const struct real_cluster *cluster,
                                  const struct experiment_step *step, size_t node)
{
    return find_command(cluster, step, node)->responded;
}

/* A server may close its connection a moment after the command has succeeded. */
static bool awaits_responders(struct cluster_command *command, bool runs)
{
    if (!command->responders || responders_poll(command->responders) || runs ||
        command->process.status != 0)
        return false;
    command->succeeded_ns = command->succeeded_ns ?: monotonic_now_ns();
    return monotonic_now_ns() < command->succeeded_ns + CLOSE_TIMEOUT_NS;
}

/* A pipeline, a negation or a substitution hides the status of a missing program. This therefore
 * looks for the message of dash, bash or ash, such as "sh: 1: psql: not found". */
static bool shell_lacked_program(const struct real_cluster *cluster, const char *log)
{
    struct text output = {0};
    struct error ignored = {0};
    regex_t message;
    if (regcomp(&message,
                "^([^ :]+: (line )?[0-9]+|([^ :]*/)?(a|ba|da)?sh): [^ :]+: (command )?not found$",
                REG_EXTENDED | REG_NEWLINE | REG_NOSUB) != 0)
        return false;
    (void)text_file_read_beneath(cluster->directory_fd, cluster->directory, log, SEARCHED_BYTES_MAX,
                                 &output, &ignored);
    bool found = regexec(&message, text_get(&output), 0, NULL, 0) == 0;
    regfree(&message);
    text_free(&output);
    return found;
}

/* The log keeps only the output of the latest attempt. */
[[nodiscard]]
static int retry_when_due(struct real_cluster *cluster, struct cluster_command *command,
                          struct text *evidence)
{
    char own[PATH_MAX];
    struct error error = {0};
    if (monotonic_now_ns() < command->next_attempt_ns)
        return -EAGAIN;
    unlink(cluster_own_path(cluster, command->log_path, own));
    if (start_attempt(cluster, command, &error) == 0)
        return -EAGAIN;
    text_append(evidence, "%s", error.message);
    return -ENOEXEC;
}

int commands_poll(struct real_cluster *cluster, const struct experiment_step *step, size_t node,
                  struct text *evidence)
{
    char status[64], limit[UNITS_TEXT_MAX];
    struct cluster_command *command = find_command(cluster, step, node);
    const char *log = commands_log(cluster, step, node);
    if (command->next_attempt_ns)
        return retry_when_due(cluster, command, evidence);
    bool runs = process_poll(&command->process);
    if (awaits_responders(command, runs))
        return -EAGAIN;
    uint64_t now_ns = monotonic_now_ns();
    if (runs && now_ns < command->deadline_ns + extra_ns(cluster, step, step->within_ns)) {
        command->is_late |= now_ns >= command->deadline_ns;
        return -EAGAIN;
    }
    process_kill(&command->process);
    int code = runs || command->process.status != 0 ? -ECHILD : 0;
    if (process_could_not_execute(command->process.status) ||
        (step_is_check(step->action) && shell_lacked_program(cluster, log)))
        code = -ENOEXEC;
    if (code == -ECHILD &&
        now_ns < command->retry_until_ns + extra_ns(cluster, step, step->retry_ns)) {
        command->is_late = now_ns >= command->retry_until_ns;
        command->next_attempt_ns = now_ns + RETRY_PAUSE_NS;
        return -EAGAIN;
    }
    command->responded = responders_close(command->responders);
    command->responders = NULL;
    bool lost_power = code < 0 && node != CLUSTER_HOST &&
                      (code == -ECHILD || cluster->nodes[node].image) &&
                      cluster->nodes[node].power_lost_ns > command->deadline_ns - step->within_ns;
    bool lost_container = !runs && command->process.status == SIGKILL && node != CLUSTER_HOST &&
                          cluster->nodes[node].runs_as_pid_1;
    if (lost_power)
        text_append(evidence, "its node lost power while the command ran: ");
    else if (lost_container)
        text_append(evidence, "a command cannot outlive the image's entry point: ");
    if (code == -ENOEXEC)
        text_append(evidence, "the command could not find or execute a program");
    else if (runs)
        text_append(evidence, "the command did not finish within %s and was killed",
                    units_format_duration(step->within_ns, limit));
    else
        text_append(evidence, "%s",
                    process_describe_status(command->process.status, status, sizeof(status)));
    if (command->attempts > 1)
        text_append(evidence, " in attempt %u", command->attempts);
    /* A success reads the same for every node, so that the step reports it only once. */
    text_append(evidence, " (its output is in %s)",
                code == 0 ? strrchr(command->log_path, '/') + 1 : log);
    if (code < 0)
        cluster_append_log_tail(cluster, command->log_path, evidence);
    return lost_power || lost_container ? -EINTR : code ?: command->is_late;
}

void commands_free(struct real_cluster *cluster)
{
    while (cluster->commands) {
        struct cluster_command *command = cluster->commands;
        cluster->commands = command->next;
        process_kill(&command->process);
        responders_close(command->responders);
        free(command->log_path);
        placeholders_free_words(command->arguments);
        free(command);
    }
}
