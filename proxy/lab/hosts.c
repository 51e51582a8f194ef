/* Theory of operation. All nodes share one file that covers /etc/hosts (proxy/base/cover.h). It is
 * read-only for them, and the supervisor writes it through a descriptor.
 *
 * Some systems consult another source first, such as systemd's resolver, which runs on the host and
 * denies that the name exists. On these, a copy of /etc/nsswitch.conf that lists "files" first is
 * mounted in the same way. A node with a name server gets its own /etc/resolv.conf, and a copy of
 * /etc/nsswitch.conf that lists only "files" and "dns". */
#include "proxy/lab/hosts.h"

#include <arpa/inet.h>
#include <errno.h>
#include <string.h>
#include <sys/inotify.h>
#include <unistd.h>

#include "proxy/base/cover.h"
#include "proxy/base/inherit.h"
#include "proxy/base/kernel.h"
#include "proxy/base/text_file.h"

enum { SWITCH_BYTES_MAX = 65536 };

/* Returns the "hosts:" line of an nsswitch.conf, or NULL. */
static const char *find_hosts_line(const char *text)
{
    while (text && strncmp(text, "hosts:", 6) != 0) {
        text = strchr(text, '\n');
        text = text ? text + 1 : NULL;
    }
    return text;
}

static void replace_hosts_line(const char *text, const char *line, struct text *fixed)
{
    text_append_bytes(fixed, text, (size_t)(line - text));
    text_append(fixed, "hosts: files dns%s", line + strcspn(line, "\n"));
}

bool hosts_fix_switch(const char *text, struct text *fixed)
{
    const char *line = find_hosts_line(text);
    if (!line)
        return false;
    const char *first = line + 6 + strspn(line + 6, " \t");
    size_t length = strcspn(first, " \t\n");
    if (length == 5 && memcmp(first, "files", length) == 0)
        return false;
    replace_hosts_line(text, line, fixed);
    return true;
}

int hosts_cover_switch(int pidfd, bool has_name_server, struct error *error)
{
    struct text own = {0}, fixed = {0};
    /* Without the file, the C library's default is suitable. */
    (void)text_file_read(INHERIT_NSSWITCH, SWITCH_BYTES_MAX, &own, NULL);
    const char *text = text_get(&own), *line = find_hosts_line(text);
    if (has_name_server && line)
        replace_hosts_line(text, line, &fixed);
    else if (!hosts_fix_switch(text, &fixed))
        inherit_omit_resolved(text, &fixed);
    int result = fixed.length ? cover_file(INHERIT_NSSWITCH, fixed.data, pidfd, NULL, error) : 0;
    text_free(&own);
    text_free(&fixed);
    return result;
}

int hosts_cover_name_server(int pidfd, const struct address *server, struct error *error)
{
    char host[ADDRESS_HOST_MAX];
    struct text text = {0};
    text_append(&text, "nameserver %s\n", address_format_host(server, host));
    int result = cover_file("/etc/resolv.conf", text_get(&text), pidfd, NULL, error);
    text_free(&text);
    return result;
}

int hosts_watch(void)
{
    int fd = inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
    if (fd >= 0 && inotify_add_watch(fd, "/etc", IN_CREATE | IN_MOVED_TO) < 0)
        kernel_close(&fd);
    return fd;
}

struct hosts_replaced hosts_read_watch(int fd)
{
    _Alignas(struct inotify_event) char events[4096];
    struct hosts_replaced replaced = {0};
    ssize_t length = read(fd, events, sizeof(events));
    for (ssize_t at = 0; at < length;) {
        const struct inotify_event *event = (const void *)(events + at);
        const char *name = event->len ? event->name : "";
        replaced.hosts |= strcmp(name, "hosts") == 0;
        replaced.name_server |= strcmp(name, "resolv.conf") == 0;
        replaced.nsswitch |= strcmp(name, "nsswitch.conf") == 0;
        at += (ssize_t)(sizeof(*event) + event->len);
    }
    return replaced;
}

void hosts_append_local(struct text *text)
{
    text_append(text, "127.0.0.1 localhost\n"
                      "::1 localhost ip6-localhost ip6-loopback\n");
}

void hosts_append(struct text *text, const struct address *address, const char *name)
{
    char host[INET6_ADDRSTRLEN] = "";
    uint8_t bytes[16];
    if (address_get_ipv4(address, bytes))
        inet_ntop(AF_INET, bytes, host, sizeof(host));
    else if (address_get_ipv6(address, bytes))
        inet_ntop(AF_INET6, bytes, host, sizeof(host));
    text_append(text, "%s %s\n", host, name);
}

int hosts_write(int fd, const struct text *text, struct error *error)
{
    if (pwrite(fd, text_get(text), text->length, 0) != (ssize_t)text->length)
        return error_set(error, -ENOSPC, "the lab's hosts file is full");
    if (ftruncate(fd, (off_t)text->length))
        return error_set(error, -errno, "cannot write the lab's hosts file: %s", strerror(errno));
    return 0;
}
