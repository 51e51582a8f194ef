#include "proxy/lab/view.h"

#include <errno.h>
#include <mntent.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <linux/capability.h>

/* glibc queries nscd before it reads /etc/hosts. */
#define NSCD_DIRECTORY "/var/run/nscd"
#define DEVICES_DIRECTORY "/sys/class/net"

enum { RESTRICTED = MS_NOSUID | MS_NODEV | MS_NOEXEC };

static int fail(const char *what, const char *path, struct error *error)
{
    int code = -errno;
    return error_set(error, code, "cannot create %s of %s: %s", what, path, strerror(-code));
}

static int make_read_only(const char *path, struct error *error)
{
    if (mount(NULL, path, NULL, MS_REMOUNT | MS_BIND | MS_RDONLY | RESTRICTED, NULL))
        return fail("a read-only mount", path, error);
    return 0;
}

/* Makes /sys read-only. The mounts below it, such as cgroups and tracing, have their own flags and
 * are remounted one by one. */
static int limit_sys(struct error *error)
{
    struct mntent entry;
    char buffer[4096];
    int result = 0;
    FILE *mounts = setmntent("/proc/self/mounts", "re");
    if (!mounts)
        return fail("reading", "/proc/self/mounts", error);
    while (!result && getmntent_r(mounts, &entry, buffer, sizeof(buffer)))
        if (strcmp(entry.mnt_dir, "/sys") == 0 || strncmp(entry.mnt_dir, "/sys/", 5) == 0)
            result = make_read_only(entry.mnt_dir, error);
    endmntent(mounts);
    return result;
}

int view_limit(struct error *error)
{
    if (mount("tmpfs", NSCD_DIRECTORY, "tmpfs", MS_RDONLY | RESTRICTED, "size=4k,mode=755") &&
        errno != ENOENT)
        return fail("an empty mount", NSCD_DIRECTORY, error);
    return limit_sys(error);
}

/* A sysfs shows the network of the process that mounted it. Two directories are taken from a new
 * sysfs, which is mounted below the second, so that other mounts below /sys stay. */
int view_show_devices(struct error *error)
{
    static const char *const directories[] = {"/sys/devices/virtual/net", DEVICES_DIRECTORY};
    if (mount("sysfs", DEVICES_DIRECTORY, "sysfs", MS_RDONLY | RESTRICTED, NULL))
        /* Security profiles refuse this with various errors, and a lab works without it. */
        return 0;
    for (size_t i = 0; i < sizeof(directories) / sizeof(directories[0]); i++) {
        char own[64];
        snprintf(own, sizeof(own), DEVICES_DIRECTORY "%s", directories[i] + strlen("/sys"));
        if (mount(own, directories[i], NULL, MS_BIND, NULL))
            return fail("a mount", directories[i], error);
    }
    return 0;
}

int view_drop_capabilities(void)
{
    struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
    struct __user_cap_data_struct none[2] = {{0}};
    return syscall(SYS_capset, &header, none) ? -errno : 0;
}
