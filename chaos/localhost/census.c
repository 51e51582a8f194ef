#include "chaos/localhost/census.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/inotify.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <linux/netlink.h>

#include "chaos/experiment/placeholders.h"
#include "chaos/localhost/internal.h"
#include "proxy/base/array.h"
#include "proxy/base/kernel.h"
#include "proxy/base/kernel_file.h"
#include "proxy/base/monotonic.h"
#include "proxy/lab/message.h"
#include "proxy/wire/lab_entry.h"

#define COLLECT_NS (2 * NS_PER_S)
enum { TICK_MS = 50, SHORT_TICK_MS = 2 };
enum { POLLED_WAKE, POLLED_CLOCKS, POLLED_HOST, POLLED_VISITORS, POLLED_SOCKETS, POLLED_WATCHES };

/* ---- the thread ------------------------------------------------------------------------------ */

static void serve_watch(struct census *census, struct watch *watch, short events)
{
    /* Since Linux 6.6, this switches between the caller and us without the scheduler's delay. */
    const unsigned long set_flags = SECCOMP_IOW(4, __u64), wakes_synchronously = 1;
    int ignored;
    if (watch->listener >= 0 && !(events & POLLHUP)) {
        if (events & POLLIN)
            calls_take(census, watch);
    } else if (watch->listener < 0 &&
               !message_receive(watch->tracer, &ignored, sizeof(ignored), &watch->listener, 1, 0)) {
        ioctl(watch->listener, set_flags, wakes_synchronously);
    } else {
        kernel_close(&watch->listener);
        kernel_close(&watch->tracer);
    }
}

static void free_watch(struct watch *watch)
{
    if (watch->is_visitor)
        close(watch->severctl_pidfd);
    free(watch);
}

static void forget_watches(struct census *census)
{
    for (struct watch **at = &census->watches, *watch; (watch = *at);) {
        bool is_used = watch->tracer >= 0 || watch->is_starting || watch == census->launcher;
        for (size_t i = 0; i < census->node_count; i++)
            for (size_t k = 0; k < census->nodes[i].part_count; k++)
                is_used |= census->nodes[i].parts[k].watch == watch;
        if (process_poll(&watch->process) || is_used) {
            at = &watch->next;
        } else {
            *at = watch->next;
            free_watch(watch);
        }
    }
}

/* A program that only tests a port must not cut the cluster off from the host's service on it. */
static void reserve_ports_of_nodes(struct census *census)
{
    for (size_t i = 0; i < census->node_count; i++)
        for (size_t k = 0; k < census->nodes[i].port_count; k++)
            host_reserve(census->host, address_port(&census->nodes[i].ports[k].address));
}

static void tick(struct census *census, uint64_t now_ns)
{
    census->tick_ns = now_ns + TICK_MS * NS_PER_MS;
    servers_update(census);
    unbound_update(census, now_ns);
    accesses_update(census);
    daemons_update(census);
    holds_cancel_signalled(census);
    for (size_t i = 0; i < census->node_count; i++)
        parts_update(&census->nodes[i]);
    pages_update(census);
    outputs_copy(census);
    reserve_ports_of_nodes(census);
    host_update(census->host, &census->notices);
    if (now_ns < census->collect_ns)
        return;
    census->collect_ns = now_ns + COLLECT_NS;
    forget_watches(census);
    programs_collect(census);
}

static void add_polled(struct census *census, int fd)
{
    ARRAY_PUSH(census->polled, census->polled_count, census->polled_capacity,
               (struct pollfd){.fd = fd, .events = POLLIN});
}

/* Other threads add watches only at the head of the list, and remove none. */
static void turn(struct census *census)
{
    struct watch *first = census->watches;
    char ignored[4096];
    bool has_output = false;
    census->polled_count = 0;
    add_polled(census, census->wake);
    add_polled(census, census->clock_changes);
    add_polled(census, host_poll_fd(census->host));
    add_polled(census, census->visitor_listener);
    add_polled(census, census->unbound.changes);
    for (const struct watch *watch = first; watch; watch = watch->next)
        add_polled(census, watch->listener >= 0 ? watch->listener : watch->tracer);
    for (size_t i = 0; i < census->output_count; i++)
        add_polled(census, census->outputs[i].is_pipe ? census->outputs[i].fd : -1);
    int timeout_ms = census->records_channels ? SHORT_TICK_MS : TICK_MS;
    for (size_t i = 0; i < census->hold_count; i++)
        if (census->holds[i].node == NODE_NONE)
            timeout_ms = SHORT_TICK_MS;
    pthread_mutex_unlock(&census->lock);
    poll(census->polled, census->polled_count, timeout_ms);
    pthread_mutex_lock(&census->lock);
    for (size_t i = POLLED_WAKE; i <= POLLED_CLOCKS; i++)
        if (census->polled[i].revents && read(census->polled[i].fd, ignored, sizeof(ignored)) > 0)
            pages_update(census);
    if (census->polled[POLLED_HOST].revents)
        host_take_attempt(census->host);
    if (census->polled[POLLED_VISITORS].revents)
        visitors_accept(census);
    if (census->polled[POLLED_SOCKETS].revents)
        unbound_examine_new_sockets(census);
    size_t at = POLLED_WATCHES;
    for (struct watch *watch = first; watch; watch = watch->next, at++)
        if (census->polled[at].revents)
            serve_watch(census, watch, census->polled[at].revents);
    while (at < census->polled_count)
        has_output |= census->polled[at++].revents != 0;
    if (has_output)
        outputs_copy(census);
    holds_update(census);
    channels_record(census);
    if (monotonic_now_ns() >= census->tick_ns)
        tick(census, monotonic_now_ns());
}

static void *serve(void *context)
{
    struct census *census = context;
    sigset_t all;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, NULL);
    pthread_mutex_lock(&census->lock);
    while (!census->stops)
        turn(census);
    pthread_mutex_unlock(&census->lock);
    return NULL;
}

int census_create(const struct census_setup *setup, struct census **out, struct error *error)
{
    struct census *census = *out = memory_allocate_zeroed(1, sizeof(*census));
    struct stat network = {0};
    pthread_mutex_init(&census->lock, NULL);
    census->setup = *setup;
    census->project = setup->project ? realpath(setup->project, NULL) : NULL;
    census->log = outputs_open_log(census, setup->log_path);
    int code = host_create(setup->gateway_pid, setup->publishes, &census->host, error)
                   ?: lab_entry_use_network(setup->init_pid, error);
    census->wake = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    census->clock_changes = inotify_init1(IN_CLOEXEC | IN_NONBLOCK); /* The tick does without it. */
    census->sock_diag = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
    census->unbound.changes = epoll_create1(EPOLL_CLOEXEC);
    census->unbound.datagrams = -1;
    census->visitor_listener = code < 0 ? -1 : visitors_listen(setup->init_pid);
    int table_code = access_source_create(&census->access_source);
    if (code < 0)
        return code;
    if (census->wake < 0 || census->sock_diag < 0 || census->visitor_listener < 0 ||
        census->unbound.changes < 0 || stat("/proc/thread-self/ns/net", &network) < 0)
        code = -errno;
    census->network = network.st_ino;
    code = code ?: table_code ?: -pthread_create(&census->thread, NULL, serve, census);
    census->has_thread = code == 0;
    return code ? error_set(error, code, "cannot watch the servers: %s", strerror(-code)) : 0;
}

void census_free_node(struct census_node *node)
{
    parts_forget(node);
    outputs_close_log(node->log);
    munmap(node->page, CLOCK_PAGE_SIZE);
    free(node->page_path);
}

void census_destroy(struct census *census)
{
    if (!census)
        return;
    pthread_mutex_lock(&census->lock);
    census->stops = true;
    pthread_mutex_unlock(&census->lock);
    eventfd_write(census->wake, 1);
    if (census->has_thread)
        pthread_join(census->thread, NULL);
    outputs_copy(census);
    for (struct watch *watch; (watch = census->watches); free_watch(watch)) {
        census->watches = watch->next;
        process_kill(&watch->process);
        kernel_close(&watch->listener);
        kernel_close(&watch->tracer);
    }
    for (size_t i = 0; i < census->node_count; i++)
        census_free_node(&census->nodes[i]);
    for (size_t i = 0; i < census->program_count; i++)
        if (census->programs[i])
            program_free(census->programs[i]);
    outputs_close_log(census->log);
    host_destroy(census->host);
    kernel_close(&census->wake);
    kernel_close(&census->clock_changes);
    kernel_close(&census->sock_diag);
    unbound_free(&census->unbound);
    access_log_watch(&census->accesses, false);
    access_source_free(&census->access_source);
    kernel_close(&census->visitor_listener);
    pthread_mutex_destroy(&census->lock);
    text_free(&census->notices);
    placeholders_free_words(census->skipped_scripts);
    free(census->project);
    free(census->programs);
    free(census->endpoints);
    free(census->closed);
    holds_free(census);
    proc_tree_free(&census->recent.tree);
    free(census->recent.nodes);
    free(census->outputs);
    free(census->polled);
    free(census);
}

/* ---- starting programs ----------------------------------------------------------------------- */

/* The thread has to answer the program's exec, so the lock is released meanwhile. */
[[nodiscard]]
static int start_watched(struct census *census, struct program *root, struct process_setup setup,
                         struct process *process, struct error *error)
{
    int ends[2], code = message_pair(ends);
    if (code < 0)
        return error_set(error, code, "cannot create a socket: %s", strerror(-code));
    struct watch *watch = memory_allocate_zeroed(1, sizeof(*watch));
    *watch = (struct watch){census->watches, root, ends[0], .listener = -1, .is_starting = true};
    census->watches = watch;
    root->is_fixed = root->node >= 0;
    setup.init_pid = census->setup.init_pid;
    setup.shares_node = true;
    setup.watcher = ends[1];
    pthread_mutex_unlock(&census->lock);
    eventfd_write(census->wake, 1);
    code = process_start(&setup, process, error);
    close(ends[1]);
    pthread_mutex_lock(&census->lock);
    watch->is_starting = false;
    return code;
}

int census_spawn(struct census *census, int node, const struct process_setup *setup,
                 struct watch **watch, struct error *error)
{
    struct program *root = program_create(census, NULL, 0);
    struct process_setup own = *setup;
    struct process process = {0};
    root->node = node;
    own.disk = (struct process_disk){0};
    own.has_open_input = !own.input; /* Some servers exit at the end of their input. */
    int code = start_watched(census, root, own, &process, error);
    if (code < 0)
        return code;
    *watch = census->watches;
    while ((*watch)->root != root) /* A visitor may have arrived meanwhile. */
        *watch = (*watch)->next;
    (*watch)->process = process;
    return 0;
}

int census_start_launcher(struct census *census, const struct process_setup *setup,
                          struct error *error)
{
    pthread_mutex_lock(&census->lock);
    int code = census_spawn(census, NODE_INHERITED, setup, &census->launcher, error);
    pthread_mutex_unlock(&census->lock);
    return code;
}

int census_start_guest(struct census *census, size_t node, const struct process_setup *setup,
                       struct process *process, struct error *error)
{
    pthread_mutex_lock(&census->lock);
    struct program *root = program_create(census, NULL, 0);
    root->node = (int)node;
    root->is_guest = true;
    int code = start_watched(census, root, *setup, process, error);
    pthread_mutex_unlock(&census->lock);
    return code;
}

/* ---- nodes ----------------------------------------------------------------------------------- */

int census_add_node(struct census *census, const struct census_node_setup *setup,
                    struct error *error)
{
    struct clock_page *page = page_map(setup->page_path, false);
    if (!page)
        return error_set_at(error, -EIO, setup->page_path, "cannot be read: %s", strerror(errno));
    pthread_mutex_lock(&census->lock);
    census->nodes[census->node_count++] =
        (struct census_node){.census = census,
                             .name = setup->name,
                             .is_job = setup->is_job,
                             .wanted = *setup->wanted,
                             .number = setup->number,
                             .page = page,
                             .page_path = memory_copy_text(setup->page_path),
                             .log = outputs_open_log(census, setup->log_path)};
    census->stated_node_count += !census->changed_ns;
    census->version++;
    inotify_add_watch(census->clock_changes, setup->page_path, IN_MODIFY);
    for (size_t i = 0; i < setup->wanted->port_count; i++)
        host_reserve(census->host, setup->wanted->ports[i]);
    pthread_mutex_unlock(&census->lock);
    return 0;
}

/* A helper such as Python's resource tracker spends its life reading a private pipe. A command that
 * reads its standard input may instead be waiting for a server to get ready. */
static bool is_idle_helper(pid_t pid)
{
    char path[64], call[64], *arguments;
    struct stat status;
    snprintf(path, sizeof(path), "/proc/%d/syscall", (int)pid);
    long number = strtol(kernel_file_read(path, call, sizeof(call)), &arguments, 10);
    long fd = strtol(arguments, NULL, 16);
    if (number != SYS_read || fd <= STDERR_FILENO || program_read_status(pid, "\nThreads:") != 1)
        return false;
    snprintf(path, sizeof(path), "/proc/%d/fd/%ld", (int)pid, fd);
    return stat(path, &status) == 0 && S_ISFIFO(status.st_mode);
}

/* A process that has children is probably just waiting for them. A random port may be that of a
 * runtime, such as the JVM's, whose server is still starting. A daemon has started once it uses the
 * network. */
static bool is_at_work(const struct census *census, const struct proc_tree *tree, size_t index)
{
    const struct program *program = program_of(census, tree->items[index].stat.pid);
    const struct part *daemon = daemons_find_part(census, program);
    int node = program_node(program);
    if (daemon)
        return !daemon->current->socket_ns;
    for (size_t i = index + 1; i < tree->count; i++)
        if (tree->items[i].stat.parent == tree->items[index].stat.pid)
            return false;
    for (size_t i = 0; i < census->endpoint_count; i++) {
        const struct endpoint *open = &census->endpoints[i];
        bool is_own = node >= 0
                          ? program_node(open->program) == node
                          : !open->program->is_launcher && program_descends(program, open->program);
        if (is_own && open->lasts &&
            (!census->is_random[address_port(&open->port.address)] ||
             (node >= 0 && census->nodes[node].wanted.argument[0])))
            return false;
    }
    return program && !tees_is_of_server(census, program) &&
           !is_idle_helper(tree->items[index].stat.pid);
}

bool census_is_busy(struct census *census)
{
    struct proc_tree tree;
    bool is_busy = false;
    pthread_mutex_lock(&census->lock);
    programs_list_processes(census, &tree);
    for (size_t i = 0; i < tree.count; i++)
        is_busy |= is_at_work(census, &tree, i);
    proc_tree_free(&tree);
    pthread_mutex_unlock(&census->lock);
    return is_busy;
}

bool census_poll_launcher(struct census *census, int *status)
{
    pthread_mutex_lock(&census->lock);
    bool runs = census->launcher && process_poll(&census->launcher->process);
    *status = census->launcher && !runs ? census->launcher->process.status : 0;
    pthread_mutex_unlock(&census->lock);
    return runs;
}

void census_read(struct census *census, struct census_view *view, struct text *notices)
{
    pthread_mutex_lock(&census->lock);
    if (view->version != census->version) {
        for (size_t i = 0; i < census->node_count; i++)
            servers_describe_node(census, i, &view->nodes[i]);
        view->other_count = servers_list_new(census, view->others, EXPERIMENT_NODES_MAX + 1);
    }
    view->version = census->version;
    view->changed_ns = census->changed_ns;
    text_append(notices, "%s", text_get(&census->notices));
    text_clear(&census->notices);
    pthread_mutex_unlock(&census->lock);
}

bool census_is_running(struct census *census, size_t node)
{
    pthread_mutex_lock(&census->lock);
    bool runs = parts_update(hosted_resolve(census, node));
    pthread_mutex_unlock(&census->lock);
    return runs;
}

bool census_is_supervised(struct census *census, size_t node)
{
    bool is_supervised = false;
    pthread_mutex_lock(&census->lock);
    const struct census_node *host = hosted_resolve(census, node);
    for (size_t k = 0; k < host->part_count; k++)
        if (!host->parts[k].is_daemon)
            is_supervised |= host->parts[k].is_supervised;
    pthread_mutex_unlock(&census->lock);
    return is_supervised;
}

bool census_was_stopped(struct census *census, size_t node)
{
    pthread_mutex_lock(&census->lock);
    const struct census_node *host = hosted_resolve(census, node);
    bool was_stopped = host->has_ended && host->was_stopped;
    pthread_mutex_unlock(&census->lock);
    return was_stopped;
}

bool census_has_processes(struct census *census, size_t index)
{
    bool has_processes = false;
    pthread_mutex_lock(&census->lock);
    const struct census_node *node = hosted_resolve(census, index);
    for (size_t k = 0; k < node->part_count && !has_processes; k++)
        has_processes = (k == 0 || !node->parts[k].is_daemon) &&
                        holders_find(node, &node->parts[k], PROCESS_ANY) != 0;
    pthread_mutex_unlock(&census->lock);
    return has_processes;
}

bool census_listens(struct census *census, size_t index, const struct address *address)
{
    pthread_mutex_lock(&census->lock);
    const struct census_node *node = hosted_resolve(census, index);
    bool listens =
        !node->is_held && servers_is_open(node, &(struct host_port){.address = *address});
    for (size_t k = 0; k < node->part_count; k++)
        if (!node->parts[k].is_daemon)
            listens &= node->parts[k].life == PART_RUNS && node->parts[k].server != NULL;
    pthread_mutex_unlock(&census->lock);
    return listens;
}

void census_release(struct census *census, size_t node)
{
    pthread_mutex_lock(&census->lock);
    census->nodes[node].is_held = false;
    pthread_mutex_unlock(&census->lock);
}

bool census_is_forked(struct census *census, size_t node)
{
    pthread_mutex_lock(&census->lock);
    bool is_forked = parts_share_command(&census->nodes[node]);
    pthread_mutex_unlock(&census->lock);
    return is_forked;
}

char **census_copy_arguments(struct census *census, size_t index, char **directory)
{
    char **arguments = NULL;
    pthread_mutex_lock(&census->lock);
    const struct census_node *node = hosted_resolve(census, index);
    const struct program *server = node->part_count ? node->parts->server : NULL;
    if (server && server->command.arguments && server->command.directory) {
        for (char **word = server->command.arguments; *word; word++)
            placeholders_add_word(&arguments, memory_copy_text(*word));
        *directory = memory_copy_text(server->command.directory);
    }
    pthread_mutex_unlock(&census->lock);
    return arguments;
}

const char *census_refuse_restart(struct census *census, size_t index)
{
    const char *why = NULL;
    pthread_mutex_lock(&census->lock);
    const struct census_node *node = hosted_resolve(census, index);
    for (const struct part *part = node->parts; !why && part < node->parts + node->part_count;
         part++)
        if (!part->is_supervised && !part->parked && !holds_find_successor(node, part))
            why = restarts_refuse(node, part);
    pthread_mutex_unlock(&census->lock);
    return why;
}

bool census_take_failed_restart(struct census *census, size_t node, bool is_final,
                                struct text *message)
{
    pthread_mutex_lock(&census->lock);
    bool has_failed = restarts_take_failure(&census->nodes[node], is_final, message);
    pthread_mutex_unlock(&census->lock);
    return has_failed;
}

bool census_is_published(struct census *census, uint16_t port)
{
    pthread_mutex_lock(&census->lock);
    bool is_published = !host_is_taken(census->host, port);
    pthread_mutex_unlock(&census->lock);
    return is_published;
}
