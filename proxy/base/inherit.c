#include "proxy/base/inherit.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <mntent.h>
#include <netinet/in.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proxy/base/cover.h"
#include "proxy/base/kernel.h"
#include "proxy/base/kernel_file.h"
#include "proxy/base/text_file.h"

#define NSCD_DIRECTORY "/var/run/nscd"

enum { READ_ONLY = MS_RDONLY | MS_NOSUID | MS_NODEV | MS_NOEXEC, NSSWITCH_BYTES_MAX = 1 << 20 };
enum { HOSTS_BYTES_MAX = 16 << 20 };

/* Returns whether a list that is separated by spaces has the word, in any case. */
static bool is_listed(const char *list, const char *word, size_t length)
{
    for (; *(list += strspn(list, " ")); list += strcspn(list, " "))
        if (strcspn(list, " ") == length && strncasecmp(list, word, length) == 0)
            return true;
    return false;
}

/* ---- mounts ---------------------------------------------------------------------------------- */

/* A mount can lie below a closed directory, as tracefs does, or be hidden by a later mount. Nodes
 * cannot reach it either, so it needs no protection. */
static bool is_unreachable(int code)
{
    return code == EACCES || code == ENOENT || code == ENOTDIR || code == EINVAL;
}

int inherit_sys_read_only(struct error *error)
{
    struct mntent entry;
    char buffer[4096];
    int code = 0;
    FILE *mounts = setmntent("/proc/self/mounts", "re");
    if (!mounts)
        return error_set(error, -errno, "cannot read /proc/self/mounts: %s", strerror(errno));
    while (code == 0 && getmntent_r(mounts, &entry, buffer, sizeof(buffer))) {
        const char *path = entry.mnt_dir;
        bool is_below = strncmp(path, "/sys/", strlen("/sys/")) == 0;
        if ((is_below || strcmp(path, "/sys") == 0) &&
            mount(NULL, path, NULL, MS_REMOUNT | MS_BIND | READ_ONLY, NULL) &&
            !(is_below && is_unreachable(errno)))
            code = error_set(error, -errno, "cannot create a read-only mount of %s: %s", path,
                             strerror(errno));
    }
    endmntent(mounts);
    return code;
}

/* ---- the resolver ---------------------------------------------------------------------------- */

/* Returns what follows "hosts:", or the end of the text. */
static const char *find_host_sources(const char *text)
{
    for (; *(text += strspn(text, " \t\n")); text += strcspn(text, "\n"))
        if (is_listed("hosts", text, strcspn(text, " \t:")))
            return text + strlen("hosts") + strspn(text + strlen("hosts"), " \t:");
    return text;
}

/* A source can be followed by actions, as in "resolve [!UNAVAIL=return]". */
static const char *skip_source(const char *at)
{
    at += strcspn(at, " \t\n[#");
    at += strspn(at, " \t");
    if (*at == '[')
        at += strcspn(at, "]\n");
    return at + strspn(at, "] \t");
}

/* systemd-resolved also reads /etc/hosts, so a host may rely on it for both sources. */
bool inherit_omit_resolved(const char *text, struct text *fixed)
{
    const char *resolved = NULL;
    bool has_files = false, has_dns = false;
    for (const char *at = find_host_sources(text); !strchr("\n#", *at); at = skip_source(at)) {
        size_t length = strcspn(at, " \t\n[#");
        has_files |= !resolved && is_listed("files", at, length);
        has_dns |= is_listed("dns", at, length);
        if (is_listed("resolve", at, length))
            resolved = at;
    }
    if (resolved)
        text_append(fixed, "%.*s%s%s%s", (int)(resolved - text), text, has_files ? "" : "files ",
                    has_dns ? "" : "dns ", skip_source(resolved));
    return resolved != NULL;
}

bool inherit_has_nscd(void)
{
    return access(NSCD_DIRECTORY, F_OK) == 0;
}

int inherit_hide_nscd(void)
{
    if (!inherit_has_nscd())
        return 0;
    return mount("tmpfs", NSCD_DIRECTORY, "tmpfs", READ_ONLY, "size=4k,mode=755") < 0 ? -errno : 0;
}

int inherit_bypass_resolvers(struct error *error)
{
    struct text own = {0}, fixed = {0};
    int code = 0;
    (void)text_file_read(INHERIT_NSSWITCH, NSSWITCH_BYTES_MAX, &own, NULL);
    bool has_resolved = inherit_omit_resolved(text_get(&own), &fixed),
         has_nscd = inherit_has_nscd();
    if ((has_resolved || has_nscd) &&
        (unshare(CLONE_NEWNS) || mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL) ||
         inherit_hide_nscd()))
        code = error_set(error, -errno, "cannot hide the host's nscd or systemd-resolved: %s",
                         strerror(errno));
    if (code == 0 && has_resolved)
        code = cover_file(INHERIT_NSSWITCH, text_get(&fixed), COVER_HERE, NULL, error);
    text_free(&own);
    text_free(&fixed);
    return code;
}

static bool has_name(const char *line, const char *name)
{
    for (size_t length; (length = strcspn(line += strspn(line, " \t"), " \t#")); line += length)
        if (length == strlen(name) && strncasecmp(line, name, length) == 0)
            return true;
    return false;
}

bool inherit_read_loopback_hosts(struct text *out)
{
    char name[HOST_NAME_MAX + 1] = "";
    struct text hosts = {0};
    bool is_named = false, has_moved = false;
    gethostname(name, sizeof(name) - 1);
    (void)text_file_read("/etc/hosts", HOSTS_BYTES_MAX, &hosts, NULL);
    for (char *rest = hosts.data, *line; (line = strsep(&rest, "\n"));) {
        line += strspn(line, " \t");
        bool is_ours = has_name(line, name);
        bool moves = is_ours && strncmp(line, "127.", 4) != 0 && strncmp(line, "::1", 3) != 0;
        text_append(out, "%s%s\n", moves ? "127.0.0.1" : "",
                    line + (moves ? strcspn(line, " \t") : 0));
        is_named |= is_ours;
        has_moved |= moves;
    }
    if (!is_named)
        text_append(out, "127.0.0.1 %s%s\n", hosts.length ? "" : "localhost ", name);
    text_free(&hosts);
    return has_moved || !is_named;
}

/* ---- the environment ------------------------------------------------------------------------- */

/* A proxy is written as [SCHEME://][USER@]HOST[:PORT]. */
bool inherit_variable(const char *variable, const char *hosts)
{
    static const char proxies[] = "http_proxy https_proxy all_proxy ftp_proxy grpc_proxy "
                                  "rsync_proxy socks_proxy ws_proxy wss_proxy";
    const char *equals = strchr(variable, '=');
    if (!equals || !is_listed(proxies, variable, (size_t)(equals - variable)))
        return true;
    const char *user_end = strrchr(equals, '@'), *scheme_end = strstr(equals, "://");
    const char *host = user_end ? user_end + 1 : scheme_end ? scheme_end + 3 : equals + 1;
    return *host == '[' ? is_listed(hosts, host + 1, strcspn(host + 1, "]"))
                        : is_listed(hosts, host, strcspn(host, ":/"));
}

/* ---- IPv6 ------------------------------------------------------------------------------------ */

bool inherit_has_ipv6(void)
{
    char start[2];
    return *kernel_file_read("/proc/thread-self/net/if_inet6", start, sizeof(start)) != '\0';
}

bool inherit_has_ipv6_loopback(void)
{
    const struct sockaddr_in6 address = {.sin6_family = AF_INET6, .sin6_addr = in6addr_loopback};
    int fd = socket(AF_INET6, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    bool exists = fd >= 0 && bind(fd, (const struct sockaddr *)&address, sizeof(address)) == 0;
    kernel_close(&fd);
    return exists;
}

/* ---- the umask ------------------------------------------------------------------------------- */

/* Some file systems have no permissions, so a failure is left for the node to report. */
bool inherit_allow_search(int at, const char *name)
{
    const mode_t search = S_IXGRP | S_IXOTH;
    struct stat status;
    int fd = geteuid() == 0 ? openat(at, name, O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC) : -1;
    bool changed = fd >= 0 && fstat(fd, &status) == 0 && (status.st_mode & search) != search &&
                   fchmod(fd, (status.st_mode & ALLPERMS) | search) == 0;
    kernel_close(&fd);
    return changed;
}
