/* Theory of operation. A program that matches a pattern of a node, and still runs a moment later,
 * becomes a part of that node. Its open sockets get the node's mark, and it is paused, killed and
 * restarted with the node. It differs from a server in three ways:
 *
 * - It has no port, so only its process shows whether it lives.
 * - It may finish, or be stopped by its launcher. Any other exit is a crash that the node survives.
 * - The launcher has started it after its servers. A restart therefore waits for the node's ports,
 *   and is repeated if the daemon gives up at once, as a service manager would do. */
#include "chaos/localhost/daemons.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>

#include "chaos/localhost/internal.h"
#include "chaos/process/interpreter.h"
#include "proxy/base/monotonic.h"

#define LASTING_NS (500 * NS_PER_MS)
/* A failure within the first of these times is that of a start. It is repeated after the second,
 * until the third has passed. */
#define START_NS (10 * NS_PER_S)
#define RETRY_PAUSE_NS (500 * NS_PER_MS)
#define RETRIES_NS (60 * NS_PER_S)

/* ---- matching -------------------------------------------------------------------------------- */

struct supervision_command daemons_view_command(const struct program *program)
{
    char **words = program->command.arguments;
    size_t skipped = words[0] ? interpreter_find_script(words, &(bool){0}) + 1 : 0;
    return (struct supervision_command){.name = basename(program->name),
                                        .directory = program->command.directory,
                                        .arguments = words + skipped};
}

bool daemons_note_exec(struct census *census, struct program *program)
{
    const struct supervision_command command = daemons_view_command(program);
    size_t longest = 0;
    for (size_t i = 0; !program_find_head(program) && i < census->node_count; i++) {
        for (size_t k = 0; k < census->nodes[i].wanted.daemon_count; k++) {
            size_t length = supervision_match(census->nodes[i].wanted.daemons[k], &command);
            if (length <= longest)
                continue;
            longest = length;
            program->match = (struct daemon_match){.is_pending = true, .node = i, .pattern = k};
        }
    }
    return longest > 0;
}

bool daemons_has_server_below(const struct census *census, const struct program *program)
{
    for (size_t i = 0; i < census->endpoint_count; i++)
        if (program_descends(census->endpoints[i].program, program))
            return true;
    for (size_t i = 0; i < census->node_count; i++)
        for (size_t k = 0; k < census->nodes[i].part_count; k++)
            if (!census->nodes[i].parts[k].is_daemon &&
                program_descends(census->nodes[i].parts[k].origin, program))
                return true;
    return false;
}

pid_t daemons_find_process(const struct census *census, const struct proc_tree *tree,
                           const struct program *program)
{
    for (size_t i = 0; i < tree->count; i++)
        if (program_of(census, tree->items[i].stat.pid) == program)
            return tree->items[i].stat.pid;
    return 0;
}

static void take(struct census *census, struct program *program)
{
    struct census_node *node = &census->nodes[program->match.node];
    struct proc_tree tree;
    programs_list_processes(census, &tree);
    pid_t pid = daemons_find_process(census, &tree, program);
    proc_tree_free(&tree);
    if (!pid) /* One scan can miss a process that is just becoming a daemon. */
        program->match.is_pending = ++program->match.missed_scans < PROGRAM_MISSED_SCANS_MAX;
    if (!pid || daemons_has_server_below(census, program))
        return;
    program->match.is_pending = false;
    outputs_follow_files(census, program, pid);
    if (parts_add_daemon(node, program, pid))
        node->found_daemons |= 1U << program->match.pattern;
    else
        text_append(&census->notices,
                    "faults omit one %s, because %s has reached the limit of %d programs\n",
                    program->name, node->name, PARTS_MAX);
}

static bool lacks_process(const struct census_node *node)
{
    for (const struct part *part = node->parts; part && part < node->parts + node->part_count;
         part++)
        if (part->life != PART_ENDED)
            return false;
    return !node->is_held;
}

/* Workers with the same pattern get one process each. Any further ones go to the first worker. */
static void prefer_idle_worker(const struct census *census, struct daemon_match *match)
{
    const char *pattern = census->nodes[match->node].wanted.daemons[match->pattern];
    for (size_t i = match->node; i < census->node_count; i++) {
        const struct experiment_server *wanted = &census->nodes[i].wanted;
        if (experiment_server_is_worker(wanted) && strcmp(*wanted->daemons, pattern) == 0 &&
            lacks_process(&census->nodes[i])) {
            match->node = i;
            match->pattern = 0;
            return;
        }
    }
}

/* A node's first part is one of its servers, unless it has none. */
void daemons_update(struct census *census)
{
    uint64_t now_ns = monotonic_now_ns();
    for (size_t i = 0; i < census->program_count; i++) {
        struct program *program = census->programs[i];
        if (!program || !program->match.is_pending || now_ns < program->began_ns + LASTING_NS)
            continue;
        prefer_idle_worker(census, &program->match);
        const struct census_node *node = &census->nodes[program->match.node];
        if (program_find_head(program) || program->serves)
            program->match.is_pending = false;
        else if (!node->is_held && (node->part_count || experiment_server_is_worker(&node->wanted)))
            take(census, program);
    }
}

bool census_add_pattern(struct census *census, size_t node, const char *pattern)
{
    struct experiment_server *wanted = &census->nodes[node].wanted;
    pthread_mutex_lock(&census->lock);
    bool fits = experiment_server_add_daemon(wanted, pattern);
    census->version++;
    pthread_mutex_unlock(&census->lock);
    return fits;
}

void census_match_daemons(struct census *census)
{
    pthread_mutex_lock(&census->lock);
    for (size_t i = 0; i < census->program_count; i++)
        if (census->programs[i] && census->programs[i]->command.path)
            daemons_note_exec(census, census->programs[i]);
    daemons_update(census);
    pthread_mutex_unlock(&census->lock);
}

int census_find_missing_daemon(struct census *census, size_t index)
{
    const struct census_node *node = &census->nodes[index];
    pthread_mutex_lock(&census->lock);
    unsigned missing = ((1U << node->wanted.daemon_count) - 1) & ~node->found_daemons;
    pthread_mutex_unlock(&census->lock);
    return missing ? __builtin_ctz(missing) : -1;
}

const struct part *daemons_find_part(const struct census *census, const struct program *program)
{
    const struct program *head = program_find_head(program);
    if (!head || head->node < 0)
        return NULL;
    const struct census_node *node = &census->nodes[head->node];
    for (const struct part *part = node->parts; part && part < node->parts + node->part_count;
         part++)
        if (part->is_daemon && part->current == head)
            return part;
    return NULL;
}

/* ---- exits and restarts ---------------------------------------------------------------------- */

/* A shell reports a signal as a status above 128. */
static bool is_failure(int status)
{
    enum { SHELL_SIGNALS = 128 };
    int number = WIFSIGNALED(status) ? WTERMSIG(status) : WEXITSTATUS(status) - SHELL_SIGNALS;
    return status != PROCESS_STATUS_UNKNOWN && number != SIGTERM && number != SIGINT &&
           number != SIGHUP && number != SIGKILL;
}

bool census_take_failed_daemon(struct census *census, size_t index, struct census_exit *exit)
{
    pthread_mutex_lock(&census->lock);
    *exit = census->nodes[index].failed_daemon;
    census->nodes[index].failed_daemon.status = 0;
    pthread_mutex_unlock(&census->lock);
    return exit->status != 0;
}

void daemons_note_exit(struct census_node *node, struct part *part, int status)
{
    uint64_t now_ns = monotonic_now_ns();
    char described[64];
    bool was_restarted = !part->current->pid;
    part->has_finished = status == 0;
    if (part->has_finished)
        return;
    if (was_restarted && now_ns < part->current->began_ns + START_NS &&
        now_ns < part->deadline_ns) {
        part->life = PART_DUE;
        return;
    }
    if (is_failure(status)) {
        node->failed_daemon.status = status;
        snprintf(node->failed_daemon.program, sizeof(node->failed_daemon.program), "%s",
                 program_name(part->origin));
    }
    if (!part->has_warned_of_exit)
        text_append(&node->census->notices,
                    "the daemon %s of %s has ended by itself, %s: see the node's log\n",
                    program_name(part->origin), node->name,
                    process_describe_status(status, described, sizeof(described)));
    part->has_warned_of_exit = true;
}

static bool are_servers_open(const struct census_node *node)
{
    for (const struct part *part = node->parts; part && part < node->parts + node->part_count;
         part++)
        if (!part->is_daemon && (part->life != PART_RUNS || !part->server))
            return false;
    return true;
}

void daemons_start_due(struct census_node *node, const struct process_setup *setup)
{
    node->is_starting_daemons = true;
    for (struct part *part = node->parts; part && part < node->parts + node->part_count; part++) {
        uint64_t now_ns = monotonic_now_ns();
        struct error error = {0};
        bool must_pause = part->deadline_ns && now_ns < part->ended_ns + RETRY_PAUSE_NS;
        if (part->life != PART_DUE || must_pause || !are_servers_open(node))
            continue;
        part->deadline_ns = part->deadline_ns ?: now_ns + RETRIES_NS;
        if (parts_start_daemon(node, part, *setup, &error) < 0)
            text_append(&node->census->notices, "Sever could not restart the daemon %s of %s: %s\n",
                        program_name(part->origin), node->name, error.message);
    }
    node->is_starting_daemons = false;
}

void census_start_daemons(struct census *census, size_t node, const struct process_setup *setup)
{
    pthread_mutex_lock(&census->lock);
    if (!census->nodes[node].is_held)
        daemons_start_due(&census->nodes[node], setup);
    pthread_mutex_unlock(&census->lock);
}
