#include "proxy/adopt/other_end.h"

#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <linux/net_namespace.h>
#include <netlink/msg.h>

#include "proxy/adopt/proc.h"
#include "proxy/adopt/space.h"
#include "proxy/base/kernel.h"

static int number_of(struct nl_sock *route, int space)
{
    struct {
        struct rtgenmsg head;
        _Alignas(NLA_ALIGNTO) struct nlattr attribute;
        int fd;
    } query;
    union {
        struct nlmsghdr header;
        char room[256];
    } response;
    memset(&query, 0, sizeof(query));
    query.attribute = (struct nlattr){sizeof(struct nlattr) + sizeof(int), NETNSA_FD};
    query.fd = space;
    if (nl_send_simple(route, RTM_GETNSID, 0, &query, sizeof(query)) < 0 ||
        recv(nl_socket_get_fd(route), &response, sizeof(response), MSG_DONTWAIT) <= 0 ||
        response.header.nlmsg_type != RTM_NEWNSID)
        return NETNSA_NSID_NOT_ASSIGNED;
    const struct nlattr *number =
        nlmsg_find_attr(&response.header, sizeof(struct rtgenmsg), NETNSA_NSID);
    return number ? nla_get_s32(number) : NETNSA_NSID_NOT_ASSIGNED;
}

[[nodiscard]]
static int try_path(struct nl_sock *route, int number, const char *path)
{
    int space = space_open(path);
    if (space >= 0 && number_of(route, space) == number)
        return space;
    kernel_close(&space);
    return -ENOENT;
}

/* Searches the network namespaces that are bind-mounted in the mount namespace of `pid`. */
[[nodiscard]]
static int try_mounts(struct nl_sock *route, int number, pid_t pid)
{
    int space = -ENOENT;
    struct text mounts = proc_read(pid, "mountinfo");
    for (const char *at = text_get(&mounts); space < 0 && (at = strstr(at, " net:[")); at++) {
        char place[256], path[PATH_MAX];
        if (sscanf(at, "%*s %255s", place) != 1)
            break;
        snprintf(path, sizeof(path), "/proc/%d/root%s", (int)pid, place);
        space = try_path(route, number, path);
    }
    text_free(&mounts);
    return space;
}

[[nodiscard]]
static int try_processes(struct nl_sock *route, int number)
{
    int space = -ENOENT, pid;
    char path[SPACE_PATH_MAX];
    DIR *all = opendir("/proc");
    for (const struct dirent *one; space < 0 && all && (one = readdir(all));)
        if (sscanf(one->d_name, "%d", &pid) == 1)
            space = try_path(route, number, space_path_of(pid, path));
    if (all)
        closedir(all);
    return space;
}

int other_end_open(struct nl_sock *route, int number, pid_t pid)
{
    int space = try_path(route, number, SPACE_OWN);
    if (space < 0 && pid) /* Only its own processes see a rootless runtime's namespace. */
        space = try_mounts(route, number, proc_parent(pid));
    if (space < 0)
        space = try_mounts(route, number, getpid());
    return space < 0 ? try_processes(route, number) : space;
}
