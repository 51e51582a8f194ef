#include "chaos/localhost/launcher.h"

#include "chaos/localhost/internal.h"

size_t census_list_processes(struct census *census, struct census_process **processes)
{
    struct proc_tree tree;
    pthread_mutex_lock(&census->lock);
    programs_list_processes(census, &tree);
    size_t count = tree.count;
    *processes = memory_allocate_zeroed(count + 1, sizeof(**processes));
    for (size_t i = 0; i < count; i++) {
        const struct proc_stat *stat = &tree.items[i].stat;
        (*processes)[i] = (struct census_process){
            .stat = *stat,
            .node = program_node(program_of(census, stat->pid)),
            .is_foreground = census->launcher && stat->group == census->launcher->process.pid};
    }
    pthread_mutex_unlock(&census->lock);
    proc_tree_free(&tree);
    return count;
}

bool census_has_young_port(struct census *census)
{
    bool found = false;
    pthread_mutex_lock(&census->lock);
    for (size_t i = 0; i < census->endpoint_count; i++)
        found |= !census->endpoints[i].lasts;
    pthread_mutex_unlock(&census->lock);
    return found;
}
