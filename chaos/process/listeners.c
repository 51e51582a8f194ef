/* Finds out from /proc whether a tree of processes has a listening socket. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/process/proc.h"
#include "proxy/base/array.h"

enum { LINE_BYTES = 256, STATE_FIELD = 3, INODE_FIELD = 9 };

struct sockets {
    uint32_t *inodes;
    size_t count;
};

static bool add_socket(void *context, uint32_t inode)
{
    struct sockets *sockets = context;
    ARRAY_APPEND(sockets->inodes, sockets->count, inode);
    return true;
}

static const char *find_field(const char *line, unsigned index)
{
    for (line += strspn(line, " "); index > 0; index--) {
        line += strcspn(line, " ");
        line += strspn(line, " ");
    }
    return line;
}

static bool has_listener(pid_t pid, const char *table, const struct sockets *sockets)
{
    char line[LINE_BYTES];
    bool found = false;
    snprintf(line, sizeof(line), "/proc/%d/net/%s", (int)pid, table);
    FILE *file = fopen(line, "re");
    if (!file)
        return false;
    while (!found && fgets(line, sizeof(line), file)) {
        if (strncmp(find_field(line, STATE_FIELD), "0A", 2) != 0)
            continue;
        unsigned long inode = strtoul(find_field(line, INODE_FIELD), NULL, 10);
        for (size_t i = 0; i < sockets->count; i++)
            found |= sockets->inodes[i] == inode;
    }
    fclose(file);
    return found;
}

bool proc_tree_listens(pid_t root)
{
    struct proc_tree tree;
    bool found = false;
    proc_read_tree(&root, 1, &tree);
    for (size_t i = 0; !found && i < tree.count; i++) {
        struct sockets sockets = {0};
        pid_t pid = tree.items[i].stat.pid;
        proc_each_socket(pid, add_socket, &sockets);
        found = sockets.count &&
                (has_listener(pid, "tcp", &sockets) || has_listener(pid, "tcp6", &sockets));
        free(sockets.inodes);
    }
    proc_tree_free(&tree);
    return found;
}
