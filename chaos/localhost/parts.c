/* Follows the lives of a node's servers, and starts and signals them.
 *
 * A part follows one process. When that exits, another one that holds the part's port becomes its
 * *heir*, as after a reload, or when a server becomes a daemon or replaces a worker.
 *
 * A launcher may repeat a server's command while a step wants it to stay down, or after Sever has
 * restarted it. That process is parked: it is stopped before its first instruction, and serves for
 * the node's next start. With any other command, it is held when it opens the port (holds.c).
 * If the launcher tells a parked process to exit, the running server gets the signal (stops.c). */
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "chaos/localhost/internal.h"
#include "proxy/base/kernel.h"
#include "proxy/base/monotonic.h"

#define LAUNCHER_RESTART_NS (30 * NS_PER_S)
enum { HEIR_SCANS = 3 }; /* A scan misses a process that is just forking and exiting. */

static void follow(struct part *part, pid_t pid)
{
    kernel_close(&part->pidfd);
    part->pid = pid;
    part->pidfd = kernel_open_process(pid);
    part->status = PROCESS_STATUS_UNKNOWN;
    part->watch = NULL;
    part->life = PART_RUNS;
}

/* The random ports of the previous life are gone for good. */
static void begin_life(struct census_node *node, struct part *part, struct program *program,
                       pid_t pid)
{
    size_t count = 0;
    for (size_t i = 0; i < node->port_count; i++)
        if (!node->census->is_random[address_port(&node->ports[i].address)])
            node->ports[count++] = node->ports[i];
    node->port_count = count;
    part->current = program;
    part->server = NULL;
    part->signal = part->earlier_status = 0;
    part->has_finished = false;
    part->stop = (struct stop_request){0};
    node->census->needs_regrouping = true;
    node->census->version++;
    follow(part, pid);
}

/* The launcher has started this server. */
static void adopt(struct census_node *node, struct part *part, struct program *program, pid_t pid)
{
    part->origin = program;
    program->has_been_part = program->serves = true;
    restarts_forget(&part->restart);
    begin_life(node, part, program, pid);
    if (program->node != node_index(node))
        program_assign(node->census, program, node_index(node));
}

/* The wait ends early if the process `pid` exits, unless that is 0. */
static void await_launcher(struct part *part, pid_t pid, int status)
{
    follow(part, pid);
    part->life = PART_AWAITED;
    part->signal = 0;
    part->earlier_status = status;
    part->deadline_ns = monotonic_now_ns() + LAUNCHER_RESTART_NS;
}

/* A worker has only daemons, and ends only if Sever ends them. */
static bool can_end_node(const struct census_node *node, const struct part *part)
{
    return !part->is_daemon || (node->parts[0].is_daemon && part->signal);
}

static void end_life(struct census_node *node, struct part *part, int status)
{
    part->watch = NULL;
    part->life = PART_ENDED;
    part->ended_ns = monotonic_now_ns();
    if (part->is_daemon && !part->signal)
        daemons_note_exit(node, part, status);
    if (!can_end_node(node, part))
        return;
    if (!node->has_ended || node->was_stopped) { /* A stop must not hide a later crash. */
        node->status = status;
        node->was_stopped = stops_is_clean(node->census, part, status);
    }
    node->has_ended = true;
}

static struct program *find_head(struct program *program)
{
    while (program->node == NODE_INHERITED)
        program = program->parent;
    return program;
}

static bool is_own(const struct census_node *node, const struct part *part, pid_t pid)
{
    return program_descends(program_of(node->census, pid), part->current);
}

/* A process that exits with 0 may have become a daemon, even before it has opened a port. After a
 * failure, only the main port counts: Patroni has crashed although its PostgreSQL still listens.
 * Our own signal may have hit a daemon's parent before its exit, and must then be passed on. */
static pid_t find_heir(const struct census_node *node, const struct part *part, int status)
{
    bool has_succeeded = status == 0 || (status == PROCESS_STATUS_UNKNOWN && !part->server);
    if (part->is_daemon)
        return has_succeeded ? holders_find(node, part, PROCESS_ANY) : 0;
    pid_t heir = holders_find(node, part, PROCESS_WITH_MAIN_PORT);
    bool is_wrapper = part->watch && (!part->server || part->server->pid != part->pid);
    if (!has_succeeded)
        return !part->signal && is_wrapper && is_own(node, part, heir) ? 0 : heir;
    if (!heir)
        heir = holders_find(node, part, PROCESS_WITH_PORT);
    if (!heir && !part->server && !node->is_job)
        heir = holders_find(node, part, PROCESS_ANY);
    return heir;
}

/* A new server has been given the sockets of the old one, and so has never opened a port. */
static void hand_over_ports(struct census *census, const struct part *part, struct program *heir)
{
    for (size_t i = 0; i < census->endpoint_count; i++) {
        struct endpoint *endpoint = &census->endpoints[i];
        if (program_descends(endpoint->program, part->current))
            endpoint->program = heir;
    }
}

static void pass_on(struct census_node *node, struct part *part, pid_t heir, int status)
{
    struct program *program = program_of(node->census, heir);
    int number = part->signal;
    char described[64];
    if (number || !program || program_descends(program, part->current)) {
        follow(part, heir);
        if (status != 0 && status != PROCESS_STATUS_UNKNOWN && !number) {
            part->earlier_status = status;
            text_append(&node->census->notices,
                        "a process of %s has ended, %s, but another one still holds its port\n",
                        node->name, process_describe_status(status, described, sizeof(described)));
        }
    } else if (program_node(program) == NODE_NONE) {
        hand_over_ports(node->census, part, program);
        adopt(node, part, program, heir);
    } else {
        adopt(node, part, find_head(program), heir);
    }
    if (number)
        kill(heir, number);
}

/* Sever's restart can lose the race for a port or a lock against that of the launcher. */
static void note_exit(struct census_node *node, struct part *part)
{
    int status = part->watch ? part->watch->process.status : part->status;
    if (!part->watch && part->pidfd >= 0)
        proc_read_exit(part->pid, part->pidfd, &status);
    bool was_starting = !part->is_daemon && !part->current->pid && !part->server && !part->signal;
    if (part->signal == SIGKILL) { /* It may have been about to leave the node to an heir. */
        end_life(node, part, status ?: SIGKILL);
        return;
    }
    pid_t heir = 0;
    for (int i = 0; !heir && i < HEIR_SCANS; i++)
        heir = find_heir(node, part, status);
    pid_t rival = was_starting && !heir ? holders_find_rival(node, part) : 0;
    if (was_starting && !heir && !rival && part->restart.runs_script)
        scripts_warn_of_failure(node);
    if (heir)
        pass_on(node, part, heir, status);
    else if (rival)
        await_launcher(part, rival, status);
    else
        end_life(node, part, status || part->signal ? status : part->earlier_status);
}

static bool has_exited(struct part *part)
{
    struct pollfd ended = {.fd = part->pidfd, .events = POLLIN};
    if (part->watch)
        return !process_poll(&part->watch->process);
    return part->pidfd < 0 || poll(&ended, 1, 0) > 0;
}

static bool lives(struct census_node *node, struct part *part)
{
    if (part->life == PART_RUNS && has_exited(part))
        note_exit(node, part);
    if (part->life == PART_AWAITED && !servers_is_open(node, &part->port)) {
        bool has_given_up = part->pid && has_exited(part);
        if (has_given_up || monotonic_now_ns() >= part->deadline_ns)
            end_life(node, part, part->earlier_status);
    }
    return part->life != PART_ENDED;
}

static bool unpark(struct census_node *node, struct part *part)
{
    struct program *program = part->parked;
    part->parked = NULL;
    if (!program || program_of(node->census, program->pid) != program)
        return false;
    if (program->is_cancelled) {
        kill(program->pid, SIGKILL);
        return false;
    }
    begin_life(node, part, program, program->pid);
    restarts_forget(&part->restart);
    program->serves = true;
    program->is_guest = false;
    program_assign(node->census, program, node_index(node));
    return kill(program->pid, SIGCONT) == 0;
}

/* The launcher's restart is better than one of ours that may never open its port. Returns whether
 * ours has been killed for that reason. */
static bool yield_to_launcher(const struct part *part)
{
    bool yields = part->restart.loss == LOSS_SERIOUS && part->watch && !part->is_daemon;
    if (yields)
        process_signal(&part->watch->process, SIGKILL);
    return yields;
}

bool parts_update(struct census_node *node)
{
    bool all_live = node->part_count > 0;
    for (struct part *part = node->parts; part < node->parts + node->part_count; part++) {
        channels_serve(part);
        if (part->parked && !servers_is_open(node, &part->port) && yield_to_launcher(part))
            unpark(node, part);
        bool is_alive = lives(node, part) || (!node->is_held && unpark(node, part));
        all_live &= is_alive || !can_end_node(node, part);
    }
    return all_live;
}

/* ---- which parts a node has ------------------------------------------------------------------ */

static struct part *add_part(struct census_node *node)
{
    node->parts[node->part_count] = (struct part){.pidfd = -1, .restart.channel = -1};
    return &node->parts[node->part_count++];
}

static void remove_part(struct census_node *node, size_t index)
{
    struct part *part = &node->parts[index];
    kernel_close(&part->pidfd);
    restarts_forget(&part->restart);
    memmove(part, part + 1, (--node->part_count - index) * sizeof(*part));
}

/* A daemon that has exited by itself may have been a command that only set things up. */
bool parts_add_daemon(struct census_node *node, struct program *program, pid_t pid)
{
    struct part *part = node->parts, *end = node->parts + node->part_count;
    while (part < end && !(part->is_daemon && !lives(node, part) && !part->parked &&
                           parts_may_succeed(part, program)))
        part++;
    if (part == end && node->part_count == PARTS_MAX)
        return false;
    part = part == end ? add_part(node) : part;
    part->is_daemon = true;
    adopt(node, part, program, pid);
    return true;
}

void parts_forget(struct census_node *node)
{
    while (node->part_count > 0)
        remove_part(node, 0);
}

/* The heir of a part may be another part. */
static bool is_duplicate(const struct census_node *node, size_t index)
{
    for (size_t k = 0; k < index; k++)
        if (node->parts[k].current == node->parts[index].current)
            return true;
    return false;
}

/* A held node keeps its parts, because census_start_node uses them without the lock. */
void parts_drop_departed(struct census_node *node)
{
    for (size_t k = node->part_count; !node->is_held && !node->is_starting_daemons && k-- > 0;) {
        struct program *current = node->parts[k].current;
        bool has_departed = current->node != node_index(node);
        if (has_departed)
            current->has_been_part = false;
        if (has_departed || is_duplicate(node, k))
            remove_part(node, k);
    }
}

/* TCP precedes UDP, and fixed ports precede random ones. */
static int rank_port(const struct census *census, const struct host_port *port)
{
    return port->is_udp + 2 * census->is_random[address_port(&port->address)];
}

static void note_main_port(struct census_node *node, struct part *part,
                           const struct endpoint *endpoint)
{
    const struct census *census = node->census;
    if (grouping_ports_overlap(&part->port, &endpoint->port) ||
        census->is_random[address_port(&part->port.address)])
        part->restart.loss = LOSS_NONE;
    if (!part->origin->pid)
        part->origin = endpoint->program;
    bool is_topmost = !part->server || program_descends(part->server, endpoint->program);
    if (!is_topmost || part->restart.loss > LOSS_HARMLESS)
        return;
    if (part->server != endpoint->program || !servers_is_open(node, &part->port) ||
        rank_port(census, &endpoint->port) < rank_port(census, &part->port))
        part->port = endpoint->port;
    part->server = endpoint->program;
}

/* Returns the part that a new server becomes, or NULL if it is only one more worker. */
static struct part *find_vacancy(struct census_node *node, struct program *head,
                                 const struct host_port *port)
{
    struct part *vacant = NULL;
    for (struct part *part = node->parts; part < node->parts + node->part_count; part++) {
        if (part->is_daemon)
            continue;
        bool runs = lives(node, part) && part->life == PART_RUNS;
        if (grouping_ports_overlap(&part->port, port) && yield_to_launcher(part))
            runs = false;
        if (runs && program_executed(head) == program_executed(part->current))
            return NULL;
        if (!runs && (!vacant || grouping_ports_overlap(&part->port, port)))
            vacant = part;
    }
    if (vacant)
        vacant->is_supervised |= vacant->origin->parent == head->parent;
    else if (node->part_count < PARTS_MAX)
        vacant = add_part(node);
    return vacant;
}

static struct part *find_part(struct census_node *node, const struct program *head)
{
    for (size_t k = 0; k < node->part_count; k++)
        if (node->parts[k].current == head)
            return &node->parts[k];
    return NULL;
}

/* A daemon may restart a server of its node. Returns the part of that server, or NULL. */
static struct part *follow_daemon(struct census_node *node, const struct endpoint *endpoint)
{
    struct program *program = endpoint->program;
    for (struct part *part = node->parts; part < node->parts + node->part_count; part++) {
        if (part->is_daemon || node->is_held || lives(node, part) ||
            !grouping_ports_overlap(&part->port, &endpoint->port))
            continue;
        program->is_fixed = true; /* The grouping would let it inherit its node. */
        program->node = node_index(node);
        begin_life(node, part, program, program->pid);
        return part;
    }
    return NULL;
}

/* If the first process of a server has gone already, the part's next update finds its heir. */
void parts_note_port(struct census *census, const struct endpoint *endpoint)
{
    if (program_node(endpoint->program) == NODE_NONE)
        return;
    struct program *head = find_head(endpoint->program);
    struct census_node *node = &census->nodes[head->node];
    struct part *part = find_part(node, head);
    if (part && part->is_daemon && endpoint->program == head && endpoint->tie == PORT_DECLARED)
        part->is_daemon = false; /* A slow server has matched the pattern. */
    if (part && part->is_daemon && !(part = follow_daemon(node, endpoint)))
        return;
    if (!part && !head->has_been_part && !head->is_fixed &&
        (part = find_vacancy(node, head, &endpoint->port)))
        adopt(node, part, head,
              program_descends(program_of(census, head->pid), head) ? head->pid : 0);
    if (!part)
        return;
    bool has_returned = part->life == PART_ENDED && endpoint->opened_ns > part->ended_ns &&
                        grouping_ports_overlap(&part->port, &endpoint->port);
    if (has_returned && !node->is_held)
        begin_life(node, part, head, 0);
    if (part->life == PART_RUNS)
        note_main_port(node, part, endpoint);
}

bool parts_may_succeed(const struct part *part, struct program *program)
{
    return !program_descends(part->origin, program) &&
           strcmp(program_name(program), program_name(part->origin)) == 0;
}

static bool are_equal(char *const *a, char *const *b)
{
    while (*a && *b && strcmp(*a, *b) == 0)
        a++, b++;
    return !*a && !*b;
}

static bool repeats(const struct command *command, struct program *origin)
{
    const struct command *first = &program_executed(origin)->command;
    return first->path && strcmp(command->directory, first->directory) == 0 &&
           are_equal(command->arguments, first->arguments) &&
           are_equal(command->environment, first->environment);
}

void parts_note_exec(struct census *census, struct program *program)
{
    for (size_t i = 0; !program_find_head(program) && i < census->node_count; i++) {
        struct census_node *node = &census->nodes[i];
        for (struct part *part = node->parts; part < node->parts + node->part_count; part++) {
            if (!repeats(&program->command, part->origin) || parts_share_command(node) ||
                (lives(node, part) && part->life == PART_RUNS && part->current->pid))
                continue;
            if (part->is_daemon && part->parked &&
                program_of(census, part->parked->pid) == part->parked)
                continue; /* Several daemons may have the same command. */
            part->parked = program;
            part->is_supervised = true;
            program->is_fixed = true; /* It gets the node's clock now, but is no part of it yet. */
            program->node = (int)i;
            program->is_guest = part->life == PART_RUNS || node->is_held;
            if (program->is_guest)
                kill(program->pid, SIGSTOP);
            else
                unpark(node, part);
            return;
        }
    }
}

void parts_note_exit(struct census *census, pid_t pid, int status)
{
    for (size_t i = 0; i < census->node_count; i++)
        for (size_t k = 0; k < census->nodes[i].part_count; k++)
            if (census->nodes[i].parts[k].pid == pid)
                census->nodes[i].parts[k].status = status;
}

bool parts_share_command(const struct census_node *node)
{
    const struct census *census = node->census;
    for (size_t i = 0; node->part_count && i < census->node_count; i++)
        if (&census->nodes[i] != node && census->nodes[i].part_count &&
            program_executed(census->nodes[i].parts[0].origin) ==
                program_executed(node->parts[0].origin))
            return true;
    return false;
}

/* ---- the node as a group of processes -------------------------------------------------------- */

static void list_members(void *context, struct proc_tree *tree)
{
    struct census_node *node = context;
    struct census *census = node->census;
    size_t count = 0;
    pthread_mutex_lock(&census->lock);
    pages_update(census);
    programs_list_processes(census, tree);
    for (size_t i = 0; i < tree->count; i++) {
        tree->items[i].root = 0;
        if (program_node(program_of(census, tree->items[i].stat.pid)) == node - census->nodes)
            tree->items[count++] = tree->items[i];
    }
    tree->count = count;
    pthread_mutex_unlock(&census->lock);
}

static void list_recent_members(void *context, struct proc_tree *tree)
{
    struct census_node *node = context;
    pthread_mutex_lock(&node->census->lock);
    const struct recent_scan *scan = programs_list_recent(node->census);
    proc_tree_create(scan->tree.count, tree);
    for (size_t i = 0; i < scan->tree.count; i++)
        if (scan->nodes[i] == node_index(node))
            tree->items[tree->count++].stat = scan->tree.items[i].stat;
    pthread_mutex_unlock(&node->census->lock);
}

/* A node that a regrouping has left without a server has not crashed. */
static bool poll_group(void *context, pid_t *pid, int *status)
{
    struct census_node *node = context;
    pthread_mutex_lock(&node->census->lock);
    bool is_vacant = !node->part_count && !node->is_held;
    bool runs = is_vacant || (parts_update(node) && !node->has_ended);
    if (!runs)
        outputs_copy(node->census);
    *pid = node->parts[0].pid;
    *status = node->status;
    pthread_mutex_unlock(&node->census->lock);
    return runs;
}

/* A shell around the server would die of SIGTERM without passing it on. Parents are killed first,
 * so that none of them sees its child die. */
static size_t signal_group(void *context, int number)
{
    struct census_node *node = context;
    struct proc_tree tree = {0};
    pthread_mutex_lock(&node->census->lock);
    node->is_held = true;
    for (struct part *part = node->parts; part < node->parts + node->part_count; part++) {
        bool is_alive = lives(node, part);
        if (part->is_daemon && part->life != PART_RUNS) {
            part->signal = number;
            end_life(node, part, number);
        }
        if (!is_alive || part->life == PART_ENDED)
            continue;
        if (!part->signal)
            part->last_serial = node->census->serials;
        part->signal = number;
        part->restart.loss = LOSS_NONE;
        part->status = part->status == PROCESS_STATUS_UNKNOWN ? number : part->status;
        pid_t holder = number == SIGTERM ? holders_find(node, part, PROCESS_WITH_PORT) : 0;
        pid_t pid = holder ?: part->pid;
        if (part->life == PART_AWAITED)
            end_life(node, part, number);
        if (pid > 0)
            kill(pid, number);
    }
    pthread_mutex_unlock(&node->census->lock);
    if (number == SIGKILL)
        list_members(node, &tree);
    size_t count = tree.count;
    for (size_t i = 0; i < count; i++)
        kill(tree.items[i].stat.pid, SIGKILL);
    proc_tree_free(&tree);
    return count;
}

const struct process_group parts_group = {list_members, list_recent_members, poll_group,
                                          signal_group};

/* Returns whether the launcher has restarted the part, or is about to. */
static bool leave_to_launcher(struct census_node *node, struct part *part)
{
    if (unpark(node, part))
        return true;
    struct program *successor = holds_find_successor(node, part);
    if (successor) {
        part->is_supervised = true;
        adopt(node, part, successor, successor->pid);
        return true;
    }
    if (!part->is_supervised || !restarts_refuse(node, part))
        return false;
    await_launcher(part, 0, PROCESS_STATUS_UNKNOWN);
    restarts_forget(&part->restart);
    part->restart.loss = LOSS_SERIOUS;
    text_append(&part->restart.lost, "a new start by its launcher");
    return true;
}

int parts_start_daemon(struct census_node *node, struct part *part, struct process_setup setup,
                       struct error *error)
{
    struct watch *watch = NULL;
    if (unpark(node, part))
        return 0;
    int code = restarts_spawn(node, part, setup, &watch, error);
    if (code < 0) {
        part->life = PART_ENDED;
        return code;
    }
    begin_life(node, part, watch->root, watch->process.pid);
    part->watch = watch;
    return 0;
}

static void plan_daemon(struct census_node *node, struct part *part)
{
    part->signal = 0;
    part->deadline_ns = 0;
    part->watch = NULL;
    part->life = part->has_finished || scripts_start_daemon(node, part) ? PART_ENDED : PART_DUE;
}

/* The lock is held, except during the start itself. */
[[nodiscard]]
static int start_part(struct census_node *node, struct part *part, struct process_setup setup,
                      struct error *error)
{
    if (part && part->is_daemon) {
        plan_daemon(node, part);
        return 0;
    }
    if (!setup.arguments && leave_to_launcher(node, part))
        return 0;
    const char *refusal = setup.arguments ? NULL : restarts_refuse(node, part);
    if (refusal)
        return error_set(error, -EOPNOTSUPP, "%s", refusal);
    struct watch *watch = NULL;
    int code = setup.arguments ? census_spawn(node->census, node_index(node), &setup, &watch, error)
                               : restarts_spawn(node, part, setup, &watch, error);
    if (code < 0)
        return code;
    part = part ?: add_part(node);
    part->origin = part->origin ?: watch->root;
    begin_life(node, part, watch->root, watch->process.pid);
    part->watch = watch;
    return 0;
}

int census_start_node(struct census *census, size_t index, const struct process_setup *setup,
                      struct process *process, struct error *error)
{
    struct census_node *node = &census->nodes[index];
    if (hosted_start(node, process))
        return 0;
    const struct process whole = {.running = true,
                                  .init_fd = -1,
                                  .disk = setup->disk,
                                  .group = &parts_group,
                                  .members = node};
    bool runs = census_is_running(census, index);
    int code = 0;
    if (!runs && node->part_count) { /* A server that has crashed may have left processes behind. */
        *process = whole;
        process_kill(process);
    }
    off_t log_offset = runs ? 0 : lseek(node->log->log_fd, 0, SEEK_END);
    pthread_mutex_lock(&census->lock);
    node->is_held = true;
    snprintf(node->disk, sizeof(node->disk), "%s", setup->disk.path ?: "");
    node->hosting.life += node->has_ended;
    node->has_ended = false;
    if (!runs && setup->arguments)
        code = start_part(node, node->part_count ? node->parts : NULL, *setup, error);
    struct process_setup recorded = *setup;
    recorded.arguments = NULL;
    for (size_t k = setup->arguments != NULL; !runs && code == 0 && k < node->part_count; k++)
        code = start_part(node, &node->parts[k], recorded, error);
    if (code == 0)
        daemons_start_due(node, &recorded);
    node->is_held = false;
    holds_update(census);
    *process = whole;
    process->running = code == 0;
    process->pid = node->parts[0].pid;
    process->log_offset = log_offset;
    pthread_mutex_unlock(&census->lock);
    return code;
}
