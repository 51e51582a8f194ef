/* Finds the daemons that belong to no node. A wrapper such as npm or a restart loop is not one, if
 * it leaves the network to a lasting program below it. A script that repeats a client is. */
#include "chaos/localhost/daemons.h"

#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/placeholders.h"
#include "chaos/localhost/internal.h"
#include "proxy/base/array.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/sock_diag.h"

#define LASTING_NS NS_PER_S
#define RECENT_NS (5 * NS_PER_S)

struct search {
    struct census *census;
    struct proc_tree tree;
    uint64_t now_ns;
    struct program **lasting, **daemons;
    uint32_t *connections; /* the inodes of the sockets that are connected to a node */
    size_t lasting_count, daemon_count, connection_count;
    bool is_connected;
};

/* ---- commands -------------------------------------------------------------------------------- */

static char **copy_words(char *const *words)
{
    char **copy = memory_allocate_zeroed(1, sizeof(*copy));
    for (; *words; words++)
        placeholders_add_word(&copy, memory_copy_text(*words));
    return copy;
}

static struct supervision_command copy_command(const struct program *program)
{
    struct supervision_command view = daemons_view_command(program);
    return (struct supervision_command){.name = memory_copy_text(view.name),
                                        .directory = memory_copy_text(view.directory),
                                        .arguments = copy_words(view.arguments)};
}

void census_copy_command(struct census *census, size_t index, struct supervision_command *command)
{
    const struct census_node *node = &census->nodes[index];
    pthread_mutex_lock(&census->lock);
    const struct program *program = node->part_count ? program_executed(node->parts->origin) : NULL;
    if (program && program->command.path)
        *command = copy_command(program);
    pthread_mutex_unlock(&census->lock);
}

void census_free_command(struct supervision_command *command)
{
    free(command->name);
    free(command->directory);
    placeholders_free_words(command->arguments);
}

/* ---- connections ----------------------------------------------------------------------------- */

static bool note_connection(void *context, const struct sock_diag_socket *found)
{
    struct search *search = context;
    for (size_t i = 0; i < search->census->endpoint_count; i++)
        if (address_port(&search->census->endpoints[i].port.address) ==
            address_port(&found->remote))
            ARRAY_APPEND(search->connections, search->connection_count, found->inode);
    return true;
}

static bool examine_socket(void *context, uint32_t inode)
{
    struct search *search = context;
    for (size_t i = 0; i < search->connection_count; i++)
        search->is_connected |= search->connections[i] == inode;
    return !search->is_connected;
}

static bool has_recent_socket(const struct search *search, const struct program *program)
{
    return program->socket_ns && program->socket_ns + RECENT_NS > search->now_ns;
}

static bool talks(struct search *search, const struct program *program)
{
    search->is_connected = false;
    for (size_t i = 0; i < search->tree.count && !search->is_connected; i++)
        if (program_descends(program_of(search->census, search->tree.items[i].stat.pid), program))
            proc_each_socket(search->tree.items[i].stat.pid, examine_socket, search);
    return search->is_connected || has_recent_socket(search, program);
}

/* ---- the search ------------------------------------------------------------------------------ */

static bool is_outside_nodes(const struct search *search, const struct program *program)
{
    return program && program->command.path && !program_find_head(program) &&
           !agents_find_number(program) && !program->serves &&
           !daemons_has_server_below(search->census, program);
}

static bool is_below_any(struct program *const *programs, size_t count,
                         const struct program *program)
{
    for (size_t i = 0; i < count; i++)
        if (program_descends(program, programs[i]))
            return true;
    return false;
}

static bool is_daemon(const struct search *search, const struct program *program)
{
    if (program->has_used_network)
        return true;
    for (size_t i = 0; i < search->lasting_count; i++)
        if (search->lasting[i]->has_used_network && program_descends(search->lasting[i], program))
            return false;
    return program->socket_ns && !agents_is_user_shell(program);
}

/* The commands that set a cluster up come soon after its last port. */
static bool is_repeated_client(const struct search *search, const struct program *program)
{
    if (!is_outside_nodes(search, program) || !program->has_used_network ||
        program->began_ns < search->census->changed_ns + RECENT_NS ||
        is_below_any(search->daemons, search->daemon_count, program))
        return false;
    for (size_t i = 0; i < search->daemon_count; i++)
        if (strcmp(search->daemons[i]->name, program->name) == 0)
            return false;
    return has_recent_socket(search, program) &&
           !daemons_find_process(search->census, &search->tree, program);
}

static int compare_ages(const void *left, const void *right)
{
    const struct program *const *a = left, *const *b = right;
    return ((*a)->serial > (*b)->serial) - ((*a)->serial < (*b)->serial);
}

static void find_daemons(struct search *search)
{
    struct census *census = search->census;
    for (size_t i = 0; i < census->program_count; i++) {
        struct program *program = census->programs[i];
        if (is_outside_nodes(search, program) && program->began_ns + LASTING_NS < search->now_ns &&
            daemons_find_process(census, &search->tree, program))
            ARRAY_APPEND(search->lasting, search->lasting_count, program);
    }
    if (search->lasting_count)
        qsort(search->lasting, search->lasting_count, sizeof(struct program *), compare_ages);
    for (size_t i = 0; i < search->lasting_count; i++)
        if (is_daemon(search, search->lasting[i]) &&
            !is_below_any(search->daemons, search->daemon_count, search->lasting[i]))
            ARRAY_APPEND(search->daemons, search->daemon_count, search->lasting[i]);
    for (size_t i = 0; i < census->program_count; i++)
        if (is_repeated_client(search, census->programs[i]))
            ARRAY_APPEND(search->daemons, search->daemon_count, census->programs[i]);
}

static node_set find_started(const struct census *census, const struct program *program)
{
    node_set nodes = 0;
    while (!nodes && (program = program->parent))
        for (size_t i = 0; i < census->node_count; i++)
            node_set_put(&nodes, i,
                         census->nodes[i].part_count &&
                             program_descends(census->nodes[i].parts->origin, program));
    return nodes;
}

/* A script's background jobs begin with SIGINT ignored. A wrapper such as npm resets that for its
 * child. */
static bool is_in_foreground(const struct program *program, pid_t pid)
{
    if (pid != program->pid || !program->command.inheritance)
        return false;
    for (; program; program = program->parent) {
        const struct inheritance *inheritance = program->command.inheritance;
        if (inheritance && inheritance->ignored_signals >> (SIGINT - 1) & 1)
            return false;
    }
    return true;
}

size_t census_list_daemons(struct census *census, struct census_daemon **daemons)
{
    struct search search = {.census = census, .now_ns = monotonic_now_ns()};
    pthread_mutex_lock(&census->lock);
    programs_list_processes(census, &search.tree);
    (void)sock_diag_list_in(census->sock_diag, 1U << TCP_ESTABLISHED, note_connection, &search);
    find_daemons(&search);
    *daemons = memory_allocate_zeroed(search.daemon_count + 1, sizeof(**daemons));
    for (size_t i = 0; i < search.daemon_count; i++) {
        const struct program *program = search.daemons[i];
        pid_t pid = daemons_find_process(census, &search.tree, program);
        (*daemons)[i] =
            (struct census_daemon){.command = copy_command(program),
                                   .environment = copy_words(program->command.environment),
                                   .pid = pid,
                                   .started = find_started(census, program),
                                   .talks = talks(&search, program),
                                   .is_in_foreground = is_in_foreground(program, pid),
                                   .can_restart = !restarts_refuse_command(&program->command)};
    }
    pthread_mutex_unlock(&census->lock);
    proc_tree_free(&search.tree);
    free(search.lasting);
    free(search.daemons);
    free(search.connections);
    return search.daemon_count;
}

void census_free_daemons(struct census_daemon *daemons, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        census_free_command(&daemons[i].command);
        placeholders_free_words(daemons[i].environment);
    }
    free(daemons);
}
