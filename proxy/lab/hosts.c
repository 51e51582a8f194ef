/* Theory of operation. A file can be bind-mounted only while its file system is mounted. A tmpfs is
 * therefore mounted briefly over /proc, which every system has, and one of its files is mounted
 * over /etc/hosts. That mount keeps the tmpfs alive. All nodes share the file. It is read-only for
 * them, and the supervisor writes it through a descriptor that it opened earlier.
 *
 * Some systems consult another source first, such as systemd's resolver, which runs on the host and
 * denies that the name exists. On these, a copy of /etc/nsswitch.conf that lists "files" first is
 * mounted in the same way. A node with a name server gets its own /etc/resolv.conf, and a copy of
 * /etc/nsswitch.conf that lists only "files" and "dns". */
#include "proxy/lab/hosts.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#define STAGE "/proc"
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

/* Creates a file in the tmpfs and mounts it read-only over `target`. Returns a writable descriptor,
 * or -errno. */
static int mount_file(const char *staged, const char *target, struct error *error)
{
    int fd = open(staged, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0644);
    if (fd < 0)
        return error_set(error, -errno, "cannot create a file in memory: %s", strerror(errno));
    const unsigned long read_only =
        MS_REMOUNT | MS_BIND | MS_RDONLY | MS_NOSUID | MS_NODEV | MS_NOEXEC;
    int result = fchmod(fd, 0644) /* Override the umask. */ ||
                         mount(staged, target, NULL, MS_BIND, NULL) ||
                         mount(NULL, target, NULL, read_only, NULL)
                     ? -errno
                     : 0;
    if (result == 0)
        return fd;
    close(fd);
    if (result == -ENOENT)
        return error_set(
            error, result,
            "%s does not exist, so the lab cannot mount its own over it: create an empty one",
            target);
    return error_set(error, result, "cannot mount over %s: %s", target, strerror(-result));
}

static int mount_text(const char *staged, const char *target, const struct text *text,
                      struct error *error)
{
    int fd = mount_file(staged, target, error);
    int result = fd < 0 ? fd : hosts_write(fd, text, error);
    if (fd >= 0)
        close(fd);
    return result;
}

/* With `always`, the line is replaced even if it begins with "files". */
static int mount_switch(bool always, struct error *error)
{
    static char text[SWITCH_BYTES_MAX];
    struct text fixed = {0};
    int result = 0, fd = open(HOSTS_SWITCH, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return 0; /* Without the file, the C library's default is suitable. */
    ssize_t length = read(fd, text, sizeof(text) - 1);
    close(fd);
    text[length > 0 ? length : 0] = '\0';
    const char *line = find_hosts_line(text);
    if (!hosts_fix_switch(text, &fixed) && always && line)
        replace_hosts_line(text, line, &fixed);
    if (fixed.length)
        result = mount_text(STAGE "/nsswitch.conf", HOSTS_SWITCH, &fixed, error);
    text_free(&fixed);
    return result;
}

static int open_stage(struct error *error)
{
    if (mount("tmpfs", STAGE, "tmpfs", MS_NOSUID | MS_NODEV | MS_NOEXEC, "size=1m,mode=755"))
        return error_set(error, -errno, "cannot mount a tmpfs: %s", strerror(errno));
    return 0;
}

/* Returns `result`, or else the error of unmounting. */
static int close_stage(int result, struct error *error)
{
    if (umount2(STAGE, MNT_DETACH) && result == 0)
        result = error_set(error, -errno, "cannot unmount " STAGE ": %s", strerror(errno));
    return result;
}

int hosts_use_name_server(const struct address *server, struct error *error)
{
    char host[ADDRESS_HOST_MAX];
    struct text text = {0};
    int result = open_stage(error);
    if (result)
        return result;
    text_append(&text, "nameserver %s\n", address_format_host(server, host));
    result = mount_text(STAGE "/resolv.conf", "/etc/resolv.conf", &text, error);
    text_free(&text);
    return close_stage(result ? result : mount_switch(true, error), error);
}

int hosts_mount(int *fd, struct error *error)
{
    *fd = -1;
    int result = open_stage(error);
    if (result)
        return result;
    *fd = mount_file(STAGE "/hosts", "/etc/hosts", error);
    result = close_stage(*fd < 0 ? *fd : mount_switch(false, error), error);
    if (result && *fd >= 0) {
        close(*fd);
        *fd = -1;
    }
    return result;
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
