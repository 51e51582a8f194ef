#include "proxy/adopt/forwarded.h"

#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "proxy/adopt/space.h"
#include "proxy/base/array.h"
#include "proxy/base/kernel.h"
#include "proxy/base/random.h"
#include "proxy/base/sock_diag.h"

struct candidates {
    struct sock_diag_socket *list;
    size_t count;
    uint64_t hash;
};

static bool add_candidate(void *context, const struct sock_diag_socket *found)
{
    struct candidates *candidates = context;
    if (found->inode && found->user == geteuid() && address_is_loopback(&found->remote)) {
        ARRAY_APPEND(candidates->list, candidates->count, *found);
        candidates->hash += random_mix(found->inode);
    }
    return true;
}

static uint16_t search_process(int pid, const struct candidates *candidates)
{
    char path[32];
    uint16_t port = 0;
    snprintf(path, sizeof(path), "/proc/%d/fd", pid);
    DIR *files = opendir(path);
    for (const struct dirent *file; files && !port && (file = readdir(files));) {
        char target[32] = "";
        unsigned inode;
        if (readlinkat(dirfd(files), file->d_name, target, sizeof(target) - 1) < 0 ||
            sscanf(target, "socket:[%u]", &inode) != 1)
            continue;
        for (size_t i = 0; i < candidates->count; i++)
            if (candidates->list[i].inode == inode)
                port = address_port(&candidates->list[i].remote);
    }
    if (files)
        closedir(files);
    return port;
}

static uint16_t search_host(const struct candidates *candidates)
{
    char path[SPACE_PATH_MAX];
    uint16_t port = 0;
    int host = space_open(SPACE_OWN), pid;
    DIR *all = opendir("/proc");
    for (const struct dirent *one; all && !port && (one = readdir(all));)
        if (sscanf(one->d_name, "%d", &pid) == 1 && space_is_at(host, space_path_of(pid, path)))
            port = search_process(pid, candidates);
    if (all)
        closedir(all);
    kernel_close(&host);
    return port;
}

uint16_t forwarded_find(struct forwarded *last, int sock_diag_fd)
{
    struct candidates candidates = {0};
    (void)sock_diag_list_in(sock_diag_fd, 1U << TCP_ESTABLISHED, add_candidate, &candidates);
    if (candidates.hash != last->sockets)
        *last =
            (struct forwarded){candidates.hash, candidates.count ? search_host(&candidates) : 0};
    free(candidates.list);
    return last->port;
}
