#include "chaos/cluster/local/launcher.h"

#include <fcntl.h>
#include <poll.h>
#include <regex.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "chaos/cluster/environment.h"
#include "chaos/cluster/local/localhost_internal.h"
#include "chaos/cluster/local/procfile_nodes.h"
#include "chaos/experiment/members.h"
#include "chaos/experiment/secrets.h"
#include "chaos/experiment/shell.h"
#include "chaos/localhost/launcher.h"
#include "chaos/process/hidden_terminal.h"
#include "chaos/process/interpreter.h"
#include "proxy/base/kernel.h"
#include "proxy/base/kernel_file.h"
#include "proxy/base/text_file.h"
#include "proxy/wire/lab.h"

#define TRAP_TIMEOUT_NS (3 * NS_PER_S)
#define WORKER_TIMEOUT_NS (2 * NS_PER_S)
enum { PAUSE_MS = 20, SCRIPT_BYTES_MAX = 256 << 10 };

/* ---- starting -------------------------------------------------------------------------------- */

[[nodiscard]]
static int make_arguments(const struct real_cluster *cluster, char ***words, struct error *error)
{
    const struct localhost *self = localhost_of(cluster);
    const struct experiment_words *command = &self->section->localhost->launcher;
    char *program = cluster_find_client_program(cluster, command->items[0],
                                                self->is_wrapped ? "" : "cluster.launcher", error);
    if (!program)
        return error->code;
    char *shell = interpreter_find_shell(program);
    if (shell)
        placeholders_add_word(words, shell);
    placeholders_add_word(words, program);
    struct shell_command earlier = {0};
    for (size_t i = 1; i < command->count; i++) {
        char *word;
        shell_command_add(&earlier, command->items[i - 1]);
        int code = experiment_insert_secrets(self->section, command->items[i],
                                             shell_command_expects_script(&earlier), &word, error);
        if (code < 0)
            return code;
        placeholders_add_word(words, word);
    }
    for (size_t i = 0; i < cluster->extra_count; i++)
        placeholders_add_word(words, memory_copy_text(cluster->extra_arguments[i]));
    return 0;
}

/* A tmux server that runs already would start the launcher's windows outside the cluster. */
static void avoid_users_tmux(const struct real_cluster *cluster, char ***environment)
{
    char socket[PATH_MAX], temporary[] = "/tmp/sever-tmux-XXXXXX";
    snprintf(socket, sizeof(socket), "%s/tmux-%u/default", getenv("TMUX_TMPDIR") ?: "/tmp",
             (unsigned)getuid());
    if (getenv("TMUX"))
        environment_add_value(environment, "TMUX", "");
    if (access(socket, F_OK) != 0)
        return;
    /* The directory of a run may be too long for a socket, but its /tmp is private. */
    const char *own = localhost_of(cluster)->is_wrapped ? cluster->directory : mkdtemp(temporary);
    environment_add_value(environment, "TMUX_TMPDIR", own ?: cluster->directory);
}

static void add_control_variables(const struct real_cluster *cluster, char ***environment)
{
    struct text url = {0};
    text_append(&url, "unix:%s/severd.sock", cluster->directory);
    environment_add_value(environment, "SEVER_URL", url.data);
    environment_add_value(environment, "SEVER_TOKEN", cluster->token);
    environment_add_value(environment, WIRE_LAB_LAUNCHER_VARIABLE, "1");
    text_free(&url);
}

[[nodiscard]]
static int make_environment(const struct real_cluster *cluster, char ***environment,
                            struct error *error)
{
    const struct localhost *self = localhost_of(cluster);
    int code = placeholders_expand_pairs(
        self->section, cluster->places, 0, cluster->directory, self->section->environment,
        self->section->environment_count, "cluster.environment", environment, error);
    if (self->is_wrapped)
        add_control_variables(cluster, environment);
    if (self->hidden_terminal) /* In CI, this variable is often missing or "dumb". */
        environment_add_value(environment, "TERM", "xterm");
    avoid_users_tmux(cluster, environment);
    localhost_complete_environment(cluster, NULL, environment);
    return code;
}

[[nodiscard]]
static int provide_terminal(struct localhost *self, struct error *error)
{
    if (!self->section->localhost->has_terminal || self->streams.input)
        return 0;
    int fd = hidden_terminal_open(&self->hidden_terminal, error);
    if (fd < 0)
        return fd;
    self->streams.input = fd;
    self->streams.is_terminal = true;
    return 0;
}

/* See chaos/localhost/mount_points.c. A signal can interrupt a reported call, so only a launcher
 * that seems to need this gets it. */
static bool may_recreate_disks(const struct real_cluster *cluster)
{
    bool has_own_disk = false;
    for (size_t i = 0; i < cluster->node_count; i++) {
        const struct cluster_disk *disk = &cluster->nodes[i].local->disk;
        has_own_disk |= disk->directory && !disk->is_mixed;
    }
    return has_own_disk &&
           launcher_mentions(cluster, "rm +-[a-z]*[rR]|rmtree|rmSync|mkdir( +[^- ]|\\()");
}

void launcher_set_streams(struct real_cluster *cluster, struct launcher_streams streams)
{
    localhost_of(cluster)->streams = streams;
}

int launcher_start(struct real_cluster *cluster, struct error *error)
{
    struct localhost *self = localhost_of(cluster);
    bool is_shell = self->section->localhost->is_shell;
    char **arguments = NULL, **environment = NULL;
    int code = make_arguments(cluster, &arguments, error);
    code = code ?: provide_terminal(self, error);
    code = code ?: make_environment(cluster, &environment, error);
    const struct process_setup setup = {.arguments = arguments,
                                        .environment = environment,
                                        .directory = self->directory,
                                        .log_path = self->log_path.data,
                                        .input = self->streams.input,
                                        .output = self->streams.output,
                                        .errors = self->streams.errors,
                                        .leads_session = self->streams.is_terminal && is_shell,
                                        .is_foreground_job = self->streams.is_terminal && !is_shell,
                                        .before_exec = is_shell ? NULL : cluster->prepare_server,
                                        .clock.page = self->page,
                                        .reports_directories = may_recreate_disks(cluster),
                                        .privileged = self->section->privileged};
    code = code ?: census_start_launcher(self->census, &setup, error);
    placeholders_free_words(arguments);
    placeholders_free_words(environment);
    return code;
}

bool launcher_has_called(const struct real_cluster *cluster)
{
    struct stat gate;
    return fstat(localhost_of(cluster)->gate, &gate) == 0 && gate.st_size > 0;
}

/* ---- its scripts ----------------------------------------------------------------------------- */

/* Appends a command, and the scripts that it names. */
static void append_scripts(const char *directory, const char *command, struct text *out)
{
    char *words = memory_copy_text(command);
    text_append(out, "%s\n", command);
    for (char *rest = words; rest;) {
        const char *word = strsep(&rest, " \n;&");
        struct text path = {0}, script = {0};
        struct stat status;
        text_append(&path, "%s/%s", word[0] == '/' ? "" : directory,
                    strcmp(word, "make") == 0 ? "Makefile" : word);
        if (stat(path.data, &status) == 0 && S_ISREG(status.st_mode))
            (void)text_file_read(path.data, SCRIPT_BYTES_MAX, &script, NULL);
        text_append(out, "%s\n", text_get(&script));
        text_free(&script);
        text_free(&path);
    }
    free(words);
}

bool launcher_mentions(const struct real_cluster *cluster, const char *pattern)
{
    const struct localhost *self = localhost_of(cluster);
    const struct experiment_words *launcher = &self->section->localhost->launcher;
    struct text scripts = {0};
    regex_t compiled;
    if (regcomp(&compiled, pattern, REG_EXTENDED | REG_NOSUB) != 0)
        return true;
    for (size_t i = 0; i < launcher->count; i++)
        append_scripts(self->directory, launcher->items[i], &scripts);
    for (size_t i = 0; i < self->procfile.count; i++)
        append_scripts(self->directory, self->procfile.lines[i].value, &scripts);
    bool mentions = regexec(&compiled, text_get(&scripts), 0, NULL, 0) == 0;
    regfree(&compiled);
    text_free(&scripts);
    return mentions;
}

/* ---- stopping -------------------------------------------------------------------------------- */

/* A script's background jobs do so, unless they install a handler. */
static bool ignores_interrupt(pid_t pid)
{
    static const char key[] = "\nSigIgn:";
    char path[64], text[4096];
    snprintf(path, sizeof(path), "/proc/%d/status", (int)pid);
    const char *line = strstr(kernel_file_read(path, text, sizeof(text)), key);
    return line && strtoull(line + strlen(key), NULL, 16) >> (SIGINT - 1) & 1;
}

/* Such a process may copy a server's output, as tee does. */
static bool reads_pipe(pid_t pid)
{
    char path[64];
    struct stat input;
    snprintf(path, sizeof(path), "/proc/%d/fd/0", (int)pid);
    return stat(path, &input) == 0 && S_ISFIFO(input.st_mode);
}

static bool is_above_node(pid_t pid, const struct census_process *processes, size_t count)
{
    struct proc_tree below;
    bool is_above = false;
    proc_read_tree(&pid, 1, &below);
    for (size_t i = 0; i < below.count; i++)
        for (size_t k = 0; k < count; k++)
            is_above |= processes[k].node >= 0 && processes[k].stat.pid == below.items[i].stat.pid;
    proc_tree_free(&below);
    return is_above;
}

static bool is_in_scope(const struct real_cluster *cluster, const struct census_process *process,
                        enum launcher_scope scope)
{
    bool has_node = process->node >= 0;
    size_t node = (size_t)process->node;
    if (scope == LAUNCHER_OTHERS)
        return !has_node || cluster_node_state(cluster, node) == CLUSTER_DOWN;
    if (scope == LAUNCHER_PORTLESS && has_node)
        return !localhost_of(cluster)->view.nodes[node].server.port_count;
    if (scope == LAUNCHER_WORKERS || scope == LAUNCHER_PORTLESS)
        return !has_node && !reads_pipe(process->stat.pid);
    if (scope == LAUNCHER_SCRIPTS)
        return process->is_foreground && !has_node;
    bool is_helper =
        has_node && node_set_has(members_find_helpers(&cluster->experiment->cluster), node);
    return process->is_foreground && !is_helper && !ignores_interrupt(process->stat.pid);
}

/* The caller frees the array. */
static size_t list_scope(struct real_cluster *cluster, enum launcher_scope scope,
                         struct census_process **processes)
{
    struct census_process *all;
    size_t total = census_list_processes(localhost_of(cluster)->census, &all), count = 0;
    *processes = memory_allocate_zeroed(total + 1, sizeof(**processes));
    for (size_t i = 0; i < total; i++) {
        if (!is_in_scope(cluster, &all[i], scope))
            continue;
        bool spares_parents = scope == LAUNCHER_WORKERS || scope == LAUNCHER_PORTLESS;
        if (!spares_parents || all[i].node >= 0 || !is_above_node(all[i].stat.pid, all, total))
            (*processes)[count++] = all[i];
    }
    free(all);
    return count;
}

/* A stopped process has to continue before it can handle the signal. */
size_t launcher_signal(struct real_cluster *cluster, enum launcher_scope scope, int number)
{
    struct census_process *processes;
    size_t count = list_scope(cluster, scope, &processes);
    for (size_t i = 0; number && i < count; i++) {
        kill(processes[i].stat.pid, number);
        if (processes[i].stat.state == 'T')
            kill(processes[i].stat.pid, SIGCONT);
    }
    free(processes);
    return count;
}

static const char *name_of(const struct real_cluster *cluster, const struct census_process *process)
{
    if (process->node >= 0 && procfile_nodes_include(cluster, (size_t)process->node))
        return cluster_node_name(cluster, (size_t)process->node);
    return process->stat.name;
}

static size_t count_named(const struct real_cluster *cluster,
                          const struct census_process *processes, size_t count, const char *name)
{
    size_t total = 0;
    for (size_t i = 0; i < count; i++)
        total += strcmp(name_of(cluster, &processes[i]), name) == 0;
    return total;
}

static void append_names(const struct real_cluster *cluster, const struct census_process *processes,
                         size_t count, struct text *names)
{
    for (size_t i = 0; i < count; i++) {
        const char *name = name_of(cluster, &processes[i]);
        bool is_listed = count_named(cluster, processes, i, name) > 0;
        if (is_listed)
            continue;
        text_append(names, "%s%s", names->length ? ", " : "", name);
        size_t total = count_named(cluster, processes, count, name);
        if (total > 1)
            text_append(names, " (%zu processes)", total);
    }
}

void launcher_append_names(struct real_cluster *cluster, enum launcher_scope scope,
                           struct text *names)
{
    struct census_process *processes;
    size_t count = list_scope(cluster, scope, &processes);
    append_names(cluster, processes, count, names);
    free(processes);
}

/* Removes the processes that have exited, and returns how many are left. */
static size_t keep_running(struct real_cluster *cluster, struct census_process *processes,
                           size_t count)
{
    struct census_process *all;
    size_t total = census_list_processes(localhost_of(cluster)->census, &all), left = 0;
    for (size_t i = 0; i < count; i++) {
        bool runs = false;
        for (size_t k = 0; k < total; k++)
            runs |= all[k].stat.pid == processes[i].stat.pid && all[k].stat.state != 'Z';
        if (runs)
            processes[left++] = processes[i];
    }
    free(all);
    return left;
}

/* The launcher may still start new processes, which are not awaited. */
void launcher_stop_workers(struct real_cluster *cluster, struct text *warnings)
{
    uint64_t deadline_ns = monotonic_now_ns() + WORKER_TIMEOUT_NS;
    struct census_process *workers;
    struct text names = {0};
    size_t count = list_scope(cluster, LAUNCHER_PORTLESS, &workers);
    launcher_signal(cluster, LAUNCHER_PORTLESS, SIGTERM);
    while ((count = keep_running(cluster, workers, count)) && monotonic_now_ns() < deadline_ns)
        poll(NULL, 0, PAUSE_MS);
    for (size_t i = 0; i < count; i++)
        kill(workers[i].stat.pid, SIGKILL);
    append_names(cluster, workers, count, &names);
    if (count)
        text_append(warnings, "Sever sent SIGKILL to the workers that had not exited: %s\n",
                    text_get(&names));
    text_free(&names);
    free(workers);
}

void launcher_end(struct real_cluster *cluster)
{
    uint64_t deadline_ns = monotonic_now_ns() + TRAP_TIMEOUT_NS;
    launcher_signal(cluster, LAUNCHER_SCRIPTS, SIGTERM);
    while (discovery_launcher_runs(cluster, &(int){0}) && monotonic_now_ns() < deadline_ns)
        poll(NULL, 0, PAUSE_MS);
}
