/* Finds the processes that hold the ports of a node. */
#include <string.h>

#include "chaos/localhost/internal.h"

struct search {
    const struct census_node *node;
    const struct host_port *port; /* With NULL, any port of the node counts. */
    bool is_found;
};

static bool examine_socket(void *context, uint32_t inode)
{
    struct search *search = context;
    const struct census *census = search->node->census;
    for (size_t i = 0; i < census->endpoint_count; i++) {
        const struct endpoint *endpoint = &census->endpoints[i];
        if (endpoint->inode == inode && program_node(endpoint->program) == node_index(search->node))
            search->is_found =
                !search->port || grouping_ports_overlap(&endpoint->port, search->port);
    }
    return !search->is_found;
}

static bool fits(const struct census_node *node, const struct part *part,
                 enum process_choice choice, struct program *program, pid_t pid)
{
    struct search search = {.node = node};
    bool is_member = program_node(program) == node_index(node);
    if (choice == PROCESS_WITH_MAIN_PORT) {
        bool is_successor = !program_find_head(program) && parts_may_succeed(part, program);
        if (!is_member && !is_successor)
            return false;
        search.port = &part->port;
    } else if (!is_member || !program_descends(program, part->current)) {
        return false;
    }
    if (choice == PROCESS_ANY)
        return true;
    proc_each_socket(pid, examine_socket, &search);
    return search.is_found;
}

/* A master such as HAProxy's leaves the ports to its workers. Parents precede their children. */
static pid_t find_master(const struct census *census, const struct proc_tree *tree, size_t index,
                         struct program *worker)
{
    for (size_t i = index; program_node(worker) >= 0 && i-- > 0;) {
        if (tree->items[i].stat.pid != tree->items[index].stat.parent)
            continue;
        struct program *parent = program_of(census, tree->items[i].stat.pid);
        if (program_node(parent) != program_node(worker) ||
            strcmp(program_name(parent), program_name(worker)) != 0)
            break;
        index = i;
    }
    return tree->items[index].stat.pid;
}

/* A child that has become a daemon may precede its parent in the tree. */
pid_t holders_find(const struct census_node *node, const struct part *part,
                   enum process_choice choice)
{
    struct proc_tree tree;
    struct program *top = NULL;
    size_t index = 0;
    programs_list_processes(node->census, &tree);
    for (size_t i = 0; i < tree.count; i++) {
        struct program *program = program_of(node->census, tree.items[i].stat.pid);
        bool is_higher = !top || program_descends(top->parent, program);
        if (program && is_higher && fits(node, part, choice, program, tree.items[i].stat.pid)) {
            top = program;
            index = i;
        }
    }
    pid_t pid = top ? find_master(node->census, &tree, index, top) : 0;
    proc_tree_free(&tree);
    return pid;
}

pid_t holders_find_rival(const struct census_node *node, const struct part *part)
{
    struct proc_tree tree;
    pid_t pid = 0;
    if (program_is_fixed(part->origin))
        return 0;
    programs_list_processes(node->census, &tree);
    for (size_t i = 0; !pid && i < tree.count; i++) {
        struct program *program = program_of(node->census, tree.items[i].stat.pid);
        if (!program || program->serves || program_find_head(program))
            continue;
        if (program->serial > part->last_serial && parts_may_succeed(part, program))
            pid = tree.items[i].stat.pid;
    }
    proc_tree_free(&tree);
    return pid;
}
