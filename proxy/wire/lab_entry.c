/* Theory of operation. A node's PID comes from a server that may belong to anybody. The process is
 * therefore first pinned with a pidfd and then inspected. It must belong to this user, and be in
 * other namespaces than the caller. If it still runs afterwards, the data from /proc described this
 * process and not another with the same PID. All namespaces are entered through the pidfd.
 *
 * The kernel refuses to enter the caller's own user namespace, so the namespace's file is checked
 * first to see whether the caller is already in it. */
#include "proxy/wire/lab_entry.h"

#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <sched.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <linux/capability.h>
#include <linux/securebits.h>

#include "proxy/base/kernel.h"
#include "proxy/base/kernel_file.h"

/* Returns 1 if this thread shares the namespace with `pid`, 0 if it does not, or -errno. */
[[nodiscard]]
static int shares_namespace(pid_t pid, const char *kind)
{
    char own_path[64], node_path[64];
    struct stat own, node;
    snprintf(own_path, sizeof(own_path), "/proc/thread-self/ns/%s", kind);
    snprintf(node_path, sizeof(node_path), "/proc/%d/ns/%s", (int)pid, kind);
    if (stat(own_path, &own) || stat(node_path, &node))
        return -errno;
    return own.st_dev == node.st_dev && own.st_ino == node.st_ino;
}

/* Both the real and the effective user of the process must be this user. */
[[nodiscard]]
static int check_owner(pid_t pid, struct error *error)
{
    char path[64], text[1024];
    unsigned real = 0, effective = 0;
    snprintf(path, sizeof(path), "/proc/%d/status", (int)pid);
    const char *line = strstr(kernel_file_read(path, text, sizeof(text)), "\nUid:");
    if (!line || sscanf(line, "\nUid: %u %u", &real, &effective) != 2)
        return error_set(error, -EPERM, "cannot determine the owner of process %d", (int)pid);
    if (real == geteuid() && effective == geteuid())
        return 0;
    return error_set(
        error, -EPERM,
        "the node's init process %d belongs to user %u, and only that user can enter the node",
        (int)pid, effective == geteuid() ? real : effective);
}

[[nodiscard]]
static int check_process(pid_t pid, struct error *error)
{
    int result = check_owner(pid, error);
    int shared = result ? 0 : shares_namespace(pid, "mnt");
    if (shared < 0)
        return error_set(error, shared, "cannot open the node's namespaces (pid %d): %s", (int)pid,
                         strerror(-shared));
    return shared ? error_set(error, -EPERM, "process %d is not in a lab node", (int)pid) : result;
}

/* Validates the node's init process, and returns a pidfd of it or -errno. */
[[nodiscard]]
static int open_node(pid_t pid, struct error *error)
{
    struct pollfd ended = {.fd = kernel_open_process(pid), .events = POLLIN};
    int result = ended.fd < 0 ? -errno : check_process(pid, error);
    if (ended.fd >= 0 && poll(&ended, 1, 0) == 1)
        result = -ESRCH;
    if (result == 0)
        return ended.fd;
    if (ended.fd >= 0)
        close(ended.fd);
    return ended.fd >= 0 && result != -ESRCH
               ? result
               : error_set(error, result, "cannot open the node's init process (pid %d): %s",
                           (int)pid, strerror(-result));
}

[[nodiscard]]
static int enter(int pidfd, int namespaces, const char *what, struct error *error)
{
    if (setns(pidfd, namespaces) == 0)
        return 0;
    int code = errno;
    const char *why = "";
    if (code == EPERM)
        why = " (the lab belongs to another user, or requires root)";
    else if (code == EINVAL)
        why = " (this process has several threads)";
    return error_set(error, -code, "cannot enter the node's %s: %s%s", what, strerror(code), why);
}

int lab_entry_join(pid_t pid, struct error *error)
{
    int pidfd = open_node(pid, error);
    if (pidfd < 0)
        return pidfd;
    int shared = shares_namespace(pid, "user");
    int result = shared == 0  ? enter(pidfd, CLONE_NEWUSER, "user namespace", error)
                 : shared < 0 ? error_set(error, shared,
                                          "cannot open the node's user namespace (pid %d): %s",
                                          (int)pid, strerror(-shared))
                              : 0;
    close(pidfd);
    return result;
}

int lab_entry_use_network(pid_t pid, struct error *error)
{
    int pidfd = open_node(pid, error);
    if (pidfd < 0)
        return pidfd;
    int result = enter(pidfd, CLONE_NEWNET, "network namespace", error);
    close(pidfd);
    return result;
}

int lab_entry_enter(pid_t pid, struct error *error)
{
    char directory[PATH_MAX];
    bool known = getcwd(directory, sizeof(directory)) != NULL;
    int pidfd = open_node(pid, error);
    if (pidfd < 0)
        return pidfd;
    /* Linux 7.3 refuses a mount namespace to a thread that shares its root with another, such as a
     * sanitizer's. If this call fails and that matters, setns reports it. */
    unshare(CLONE_FS);
    int result =
        enter(pidfd, CLONE_NEWNET | CLONE_NEWPID | CLONE_NEWNS | CLONE_NEWUTS | CLONE_NEWIPC,
              "namespaces", error);
    close(pidfd);
    if (result || !known || chdir(directory) == 0)
        return result;
    return error_set(error, -errno, "cannot enter the working directory %.300s inside the node: %s",
                     directory, strerror(errno));
}

#define BIT(capability) (UINT64_C(1) << (capability))

/* These capabilities have effects outside a node: on mounts, namespaces, devices, the kernel and
 * its clock. Opening files by handle would also bypass the node's mounts. */
static const uint64_t beyond_node =
    BIT(CAP_SYS_ADMIN) | BIT(CAP_SYS_MODULE) | BIT(CAP_SYS_RAWIO) | BIT(CAP_SYS_BOOT) |
    BIT(CAP_SYS_TIME) | BIT(CAP_SYS_PACCT) | BIT(CAP_SYS_TTY_CONFIG) | BIT(CAP_SYSLOG) |
    BIT(CAP_MKNOD) | BIT(CAP_DAC_READ_SEARCH) | BIT(CAP_LINUX_IMMUTABLE) | BIT(CAP_MAC_ADMIN) |
    BIT(CAP_MAC_OVERRIDE) | BIT(CAP_AUDIT_CONTROL) | BIT(CAP_AUDIT_READ) | BIT(CAP_WAKE_ALARM) |
    BIT(CAP_BLOCK_SUSPEND) | BIT(CAP_PERFMON) | BIT(CAP_BPF) | BIT(CAP_CHECKPOINT_RESTORE);
static const uint64_t kept_of_user =
    BIT(CAP_NET_ADMIN) | BIT(CAP_NET_RAW) | BIT(CAP_NET_BIND_SERVICE);

struct sets {
    uint64_t effective, permitted, inheritable;
};

/* Version 3 of the interface uses two 32-bit words for each set. */
[[nodiscard]]
static int get_sets(struct sets *sets)
{
    struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
    struct __user_cap_data_struct words[2];
    if (syscall(SYS_capget, &header, words))
        return -errno;
    sets->effective = words[0].effective | (uint64_t)words[1].effective << 32;
    sets->permitted = words[0].permitted | (uint64_t)words[1].permitted << 32;
    sets->inheritable = words[0].inheritable | (uint64_t)words[1].inheritable << 32;
    return 0;
}

[[nodiscard]]
static int put_sets(const struct sets *sets)
{
    struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
    struct __user_cap_data_struct words[2];
    for (int i = 0; i < 2; i++)
        words[i] = (struct __user_cap_data_struct){
            .effective = (uint32_t)(sets->effective >> (32 * i)),
            .permitted = (uint32_t)(sets->permitted >> (32 * i)),
            .inheritable = (uint32_t)(sets->inheritable >> (32 * i))};
    return syscall(SYS_capset, &header, words) ? -errno : 0;
}

/* Reduces the bounding set to `kept`, so that not even a setuid program regains other
 * capabilities. */
[[nodiscard]]
static int bound(uint64_t kept)
{
    for (int capability = 0; capability < 64; capability++) {
        int there = prctl(PR_CAPBSET_READ, capability, 0, 0, 0);
        if (there < 0)
            return 0; /* The kernel has no further capabilities. */
        if (there && !(kept & BIT(capability)) && prctl(PR_CAPBSET_DROP, capability, 0, 0, 0))
            return -errno;
    }
    return 0;
}

/* A user other than root keeps only ambient capabilities across exec. */
[[nodiscard]]
static int make_ambient(uint64_t capabilities)
{
    for (int capability = 0; capability < 64; capability++)
        if (capabilities & BIT(capability) &&
            prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_RAISE, capability, 0, 0))
            return -errno;
    return 0;
}

/* An ordinary user's bounding set stays complete. It grants nothing outside the user namespace, and
 * a program whose file capabilities exceed it could not be executed. */
int lab_entry_limit(bool privileged)
{
    struct sets sets = {0};
    bool root = geteuid() == 0;
    uint64_t kept = ~(privileged ? BIT(CAP_SYS_TIME) : beyond_node);
    int result = get_sets(&sets);
    if (result || (root && (result = bound(kept))))
        return result;
    if (!root && !privileged)
        kept = kept_of_user;
    sets.permitted &= kept;
    sets.effective = sets.permitted;
    sets.inheritable = root ? sets.inheritable & kept : sets.permitted;
    result = put_sets(&sets);
    return result || root ? result : make_ambient(sets.permitted);
}

/* Without the secure bit, setuid would clear the capabilities, and access would disregard them. */
int lab_entry_keep_file_access(void)
{
    struct sets sets = {0};
    if (prctl(PR_SET_SECUREBITS, SECBIT_NO_SETUID_FIXUP, 0, 0, 0))
        return -errno;
    int result = get_sets(&sets);
    sets.inheritable = BIT(CAP_DAC_OVERRIDE) | BIT(CAP_FOWNER) | BIT(CAP_CHOWN);
    return result ?: put_sets(&sets) ?: make_ambient(sets.inheritable);
}
