/* Theory of operation. /proc/net/tcp lists each socket's owner and inode, but not the mark on the
 * upstream sockets of severd's routes. This file therefore searches for the process that has the
 * inode open. It does not search the private descriptor tables of threads, and ctl/lib/relay.c
 * relies on that. */
#include "proxy/api/access/peer_files.h"

#include <arpa/inet.h>
#include <dirent.h>
#include <limits.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum { END_MAX = 48, LINE_MAX_BYTES = 512 };

/* Formats an address as the file does, in 32-bit words of the machine's byte order. */
static void format_end(const struct address *address, bool ipv6, char text[END_MAX])
{
    uint32_t words[4] = {0};
    int length = 0;
    if (ipv6)
        address_get_ipv6(address, (uint8_t *)words);
    else
        address_get_ipv4(address, (uint8_t *)words);
    for (int i = 0; i < (ipv6 ? 4 : 1); i++)
        length += snprintf(text + length, (size_t)(END_MAX - length), "%08X", words[i]);
    snprintf(text + length, (size_t)(END_MAX - length), ":%04X", address_port(address));
}

/* Returns 0 if there is no such socket, or if its process has closed it. */
static unsigned long find_inode(const struct address *own, const struct address *peer, bool ipv6,
                                uid_t *owner)
{
    char local[END_MAX], remote[END_MAX], line[LINE_MAX_BYTES], at[END_MAX], to[END_MAX];
    unsigned long inode = 0, found;
    format_end(peer, ipv6, local);
    format_end(own, ipv6, remote);
    FILE *file = fopen(ipv6 ? "/proc/net/tcp6" : "/proc/net/tcp", "re");
    while (file && !inode && fgets(line, sizeof(line), file))
        if (sscanf(line, "%*d: %47s %47s %*x %*x:%*x %*x:%*x %*x %u %*d %lu", at, to, owner,
                   &found) == 4 &&
            strcmp(at, local) == 0 && strcmp(to, remote) == 0)
            inode = found;
    if (file)
        fclose(file);
    return inode;
}

/* Returns the base name of a symbolic link's target, or "" if the link cannot be read. */
static const char *read_name(const char *path, char target[PATH_MAX])
{
    ssize_t length = readlink(path, target, PATH_MAX - 1);
    target[length > 0 ? length : 0] = '\0';
    const char *slash = strrchr(target, '/');
    return slash ? slash + 1 : target;
}

static bool has_open(const char *process, const char *name)
{
    char path[PATH_MAX], target[PATH_MAX];
    bool found = false;
    snprintf(path, sizeof(path), "/proc/%s/fd", process);
    DIR *directory = opendir(path);
    for (const struct dirent *entry; directory && !found && (entry = readdir(directory));) {
        snprintf(path, sizeof(path), "/proc/%s/fd/%s", process, entry->d_name);
        found = strcmp(read_name(path, target), name) == 0;
    }
    if (directory)
        closedir(directory);
    return found;
}

/* Returns whether some process has the socket open and no severd does. */
static bool is_direct(unsigned long inode)
{
    char name[32], path[PATH_MAX], target[PATH_MAX], own[PATH_MAX];
    const char *program = read_name("/proc/self/exe", own);
    bool found = false, relayed = false;
    snprintf(name, sizeof(name), "socket:[%lu]", inode);
    DIR *processes = opendir("/proc");
    for (const struct dirent *entry; processes && !relayed && (entry = readdir(processes));) {
        if (entry->d_name[0] < '1' || entry->d_name[0] > '9' || !has_open(entry->d_name, name))
            continue;
        found = true;
        snprintf(path, sizeof(path), "/proc/%s/exe", entry->d_name);
        relayed = strcmp(read_name(path, target), program) == 0;
    }
    if (processes)
        closedir(processes);
    return found && !relayed;
}

bool peer_files_owner(const struct address *own, const struct address *peer, uid_t *owner)
{
    uint8_t ignored[4];
    unsigned long inode = 0;
    if (address_get_ipv4(peer, ignored))
        inode = find_inode(own, peer, false, owner);
    if (!inode)
        inode = find_inode(own, peer, true, owner);
    return inode && is_direct(inode);
}
