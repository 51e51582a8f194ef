#include "chaos/process/resolver.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <resolv.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proxy/base/array.h"
#include "proxy/base/inherit.h"
#include "proxy/base/kernel.h"
#include "proxy/base/text_file.h"

enum { HOSTS, SERVERS, SOURCES, FILES, FILE_BYTES_MAX = 1 << 20, DNS_PORT = 53 };
static const char *const paths[FILES] = {"/etc/hosts", "/etc/resolv.conf", "/etc/nsswitch.conf"};

/* ---- the host -------------------------------------------------------------------------------- */

/* If the file lists no name server, the C library queries this machine. */
size_t resolver_list_servers(struct address **servers)
{
    struct text file = {0};
    size_t count = 0;
    *servers = NULL;
    (void)text_file_read(paths[SERVERS], FILE_BYTES_MAX, &file, NULL);
    for (char *rest = file.data; rest;) {
        char host[ADDRESS_HOST_MAX];
        struct address address;
        if (sscanf(strsep(&rest, "\n"), "nameserver %45[0-9a-fA-F.:]", host) != 1 ||
            address_parse_host(host, &address, NULL) < 0)
            continue;
        address_set_port(&address, DNS_PORT);
        ARRAY_APPEND(*servers, count, address);
    }
    if (count == 0)
        ARRAY_APPEND(*servers, count, address_from_bytes("\177\0\0\1", 4, DNS_PORT));
    text_free(&file);
    return count;
}

/* glibc does not ask nscd for hosts while LOCALDOMAIN is set. That variable replaces the list of
 * search domains, so it gets the present list. */
void resolver_keep_own_name_local(void)
{
    struct text hosts = {0}, domains = {0};
    struct __res_state state = {0};
    if (inherit_has_nscd() && inherit_read_loopback_hosts(&hosts) && res_ninit(&state) == 0) {
        for (size_t i = 0; i < MAXDNSRCH && state.dnsrch[i]; i++)
            text_append(&domains, "%s%s", i ? " " : "", state.dnsrch[i]);
        setenv("LOCALDOMAIN", text_get(&domains), 0);
        res_nclose(&state);
    }
    text_free(&hosts);
    text_free(&domains);
}

/* ---- containers ------------------------------------------------------------------------------ */

static const char *path_of_copy(const char *directory, size_t file, char path[PATH_MAX])
{
    snprintf(path, PATH_MAX, "%s%s", directory, strrchr(paths[file], '/'));
    return path;
}

/* Appends our own file. Its sources of host names are left out, because a daemon such as
 * systemd-resolved would answer from the host's network. */
static void append_own(size_t file, struct text *out)
{
    struct text own = {0};
    (void)text_file_read(paths[file], FILE_BYTES_MAX, &own, NULL);
    text_append(out, "\n");
    for (char *rest = own.data, *line; (line = strsep(&rest, "\n"));)
        if (strncmp(line, "hosts:", strlen("hosts:")) != 0)
            text_append(out, "%s\n", line);
    text_free(&own);
}

static bool write_file(const char *path, const struct text *text)
{
    int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0644);
    bool written = fd >= 0 && write(fd, text_get(text), text->length) == (ssize_t)text->length;
    kernel_close(&fd);
    return written;
}

bool resolver_copy(pid_t pid, const char *directory)
{
    char path[PATH_MAX];
    struct text texts[FILES] = {0};
    snprintf(path, sizeof(path), "/proc/%d/root", (int)pid);
    int root = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    bool ok = root >= 0;
    for (size_t i = HOSTS; ok && i <= SERVERS; i++)
        ok = text_file_read_beneath(root, path, paths[i] + 1, FILE_BYTES_MAX, &texts[i], NULL) == 0;
    kernel_close(&root);
    append_own(HOSTS, &texts[HOSTS]);
    text_append(&texts[SOURCES], "hosts: files dns");
    append_own(SOURCES, &texts[SOURCES]);
    ok = ok && (mkdir(directory, 0755) == 0 || errno == EEXIST);
    for (size_t i = 0; i < FILES; i++) {
        ok = ok && write_file(path_of_copy(directory, i, path), &texts[i]);
        text_free(&texts[i]);
    }
    return ok;
}

void resolver_use(const char *directory, int log_fd)
{
    static const char warning[] =
        "sever: this client cannot look up containers by name, because mounting failed\n";
    char path[PATH_MAX];
    bool ok = unshare(CLONE_NEWNS) == 0 && mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL) == 0;
    for (size_t i = 0; ok && i < FILES; i++)
        ok = mount(path_of_copy(directory, i, path), paths[i], NULL, MS_BIND, NULL) == 0 ||
             (i == SOURCES && errno == ENOENT);
    if (!ok || inherit_hide_nscd() < 0)
        TEMP_FAILURE_RETRY(write(log_fd, warning, sizeof(warning) - 1));
}
