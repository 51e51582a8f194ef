#include "chaos/process/workers.h"

#include <netinet/tcp.h>
#include <signal.h>
#include <stdio.h>
#include <sys/wait.h>

struct socket_search {
    uint32_t inode;
    bool is_found;
};

bool workers_policy_applies(const struct workers_policy *policy, int wait_status)
{
    if (WIFEXITED(wait_status))
        return policy->statuses[WEXITSTATUS(wait_status)];
    return WTERMSIG(wait_status) != SIGKILL && policy->statuses[128 + WTERMSIG(wait_status)];
}

static bool has_port(const struct workers_policy *policy, unsigned port)
{
    for (size_t i = 0; i < policy->port_count; i++)
        if (policy->ports[i] == port)
            return true;
    return policy->port_count == 0;
}

static bool compare_socket(void *context, uint32_t inode)
{
    struct socket_search *search = context;
    search->is_found = inode == search->inode;
    return !search->is_found;
}

static bool listens(const struct workers_policy *policy, pid_t pid, const char *protocol)
{
    char path[64], line[256];
    struct socket_search search = {0};
    snprintf(path, sizeof(path), "/proc/%d/net/%s", (int)pid, protocol);
    FILE *table = fopen(path, "re");
    if (!table)
        return false;
    while (!search.is_found && fgets(line, sizeof(line), table)) {
        unsigned port, state;
        int fields = sscanf(line, "%*s %*[^:]:%x %*s %x %*s %*s %*s %*s %*s %u", &port, &state,
                            &search.inode);
        if (fields == 3 && state == TCP_LISTEN && has_port(policy, port))
            proc_each_socket(pid, compare_socket, &search);
    }
    fclose(table);
    return search.is_found;
}

bool workers_exist(const struct workers_policy *policy, const struct proc_tree *tree)
{
    for (size_t i = 0; i < tree->count; i++) {
        pid_t pid = tree->items[i].stat.pid;
        if (listens(policy, pid, "tcp") || listens(policy, pid, "tcp6"))
            return true;
    }
    return false;
}
