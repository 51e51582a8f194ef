/* Theory of operation. There are two ways to create a lab: with the capabilities SYS_ADMIN,
 * NET_ADMIN and NET_RAW, or in a user namespace. Both need unshare and mount, which seccomp and
 * AppArmor can block. The advice lists every obstacle at once, so that the user does not discover
 * them one restart at a time.
 *
 * Containers cannot be detected reliably, and a service manager can impose the same restrictions.
 * The advice therefore names what was observed, and then the container options that remove it. */
#include "proxy/lab/advice.h"

#include <errno.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "proxy/base/kernel_file.h"
#include "proxy/base/text.h"
#include "proxy/io/child.h"

/* ---- observation ----------------------------------------------------------------------------- */

/* The kernel rejects these invalid arguments before it checks any permission, so a different error
 * comes from seccomp. This runs in a child, because a filter may kill the caller. */
[[nodiscard]]
static int probe_seccomp(void *context)
{
    (void)context;
    if (unshare(CLONE_NEWNET | CLONE_NEWNS | CSIGNAL) && errno != EINVAL)
        return -errno;
    return mount(NULL, "", NULL, 0, NULL) && errno != ENOENT ? -errno : 0;
}

static void observe_capabilities(struct advice_facts *facts)
{
    struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
    struct __user_cap_data_struct sets[2] = {{0}};
    if (syscall(SYS_capget, &header, sets) == 0)
        facts->effective = sets[0].effective | (uint64_t)sets[1].effective << 32;
    for (unsigned long number = 0; number <= CAP_LAST_CAP; number++)
        if (prctl(PR_CAPBSET_READ, number, 0, 0, 0) == 1)
            facts->bounding |= UINT64_C(1) << number;
}

void advice_observe(struct advice_facts *facts)
{
    char line[256];
    *facts = (struct advice_facts){.root = geteuid() == 0};
    observe_capabilities(facts);
    facts->seccomp_blocks = prctl(PR_GET_SECCOMP) != 0 && child_call(0, probe_seccomp, NULL) != 0;
    if (!*kernel_file_read("/proc/self/attr/apparmor/current", line, sizeof(line)))
        /* Linux before 5.8 has only this path. */
        kernel_file_read("/proc/self/attr/current", line, sizeof(line));
    const char *mode = strstr(line, " (enforce)");
    if (mode)
        snprintf(facts->apparmor_profile, sizeof(facts->apparmor_profile), "%.*s",
                 (int)(mode - line), line);
    facts->userns_disabled =
        *kernel_file_read("/proc/sys/kernel/unprivileged_userns_clone", line, sizeof(line)) == '0';
    facts->userns_restricted =
        *kernel_file_read("/proc/sys/kernel/apparmor_restrict_unprivileged_userns", line,
                          sizeof(line)) == '1';
}

/* ---- advice ---------------------------------------------------------------------------------- */

static bool is_administrator(const struct advice_facts *facts)
{
    return facts->effective & ADVICE_CAPABILITY(SYS_ADMIN);
}

/* Returns the setting that would allow user namespaces, or NULL if none stands in the way. */
static const char *userns_setting(const struct advice_facts *facts)
{
    if (is_administrator(facts))
        return NULL;
    if (facts->userns_disabled)
        return "kernel.unprivileged_userns_clone=1";
    return facts->userns_restricted ? "kernel.apparmor_restrict_unprivileged_userns=0" : NULL;
}

static const char *separator(const struct text *causes)
{
    return causes->length ? ", and " : "";
}

static void list_obstacles(const struct advice_facts *facts, struct text *causes,
                           struct text *options)
{
    static const struct {
        uint64_t bit;
        const char *name;
    } needed[] = {{ADVICE_CAPABILITY(SYS_ADMIN), "SYS_ADMIN"},
                  {ADVICE_CAPABILITY(NET_ADMIN), "NET_ADMIN"},
                  {ADVICE_CAPABILITY(NET_RAW), "NET_RAW"}};
    /* For an ordinary user, consider the capabilities that root would have in this environment. */
    bool ordinary = !facts->root && !is_administrator(facts);
    uint64_t available = ordinary ? facts->bounding : facts->effective;
    for (size_t i = 0; i < sizeof(needed) / sizeof(needed[0]); i++) {
        if (available & needed[i].bit)
            continue;
        text_append(causes, "%s%s", causes->length ? " and " : "severd lacks ", needed[i].name);
        text_append(options, " --cap-add %s", needed[i].name);
    }
    if (ordinary && causes->length)
        text_append(options, " --user 0"); /* Other users do not receive added capabilities. */
    if (facts->seccomp_blocks) {
        text_append(causes, "%sseccomp blocks unshare or mount", separator(causes));
        /* Docker's default profile allows both calls in a container that has SYS_ADMIN. */
        if (available & ADVICE_CAPABILITY(SYS_ADMIN))
            text_append(options, " --security-opt seccomp=unconfined");
    }
    if (facts->apparmor_profile[0]) {
        text_append(causes, "%sthe AppArmor profile %s confines severd", separator(causes),
                    facts->apparmor_profile);
        text_append(options, " --security-opt apparmor=unconfined");
    }
}

void advice_write(const struct advice_facts *facts, int code, char *out, size_t size)
{
    if (code == -ENOSPC) {
        snprintf(out, size,
                 "one of the sysctl limits user.max_user_namespaces, max_net_namespaces and "
                 "max_mnt_namespaces is 0 or has been reached: raise it%s",
                 facts->root ? "" : ", or run severd as root");
        return;
    }
    struct text causes = {0}, options = {0};
    list_obstacles(facts, &causes, &options);
    const char *setting = userns_setting(facts);
    bool confined = facts->seccomp_blocks || facts->apparmor_profile[0];
    if (causes.length && setting && !confined)
        snprintf(out, size,
                 "%s, and the host restricts user namespaces: in a container, add the options%s, "
                 "or set sysctl %s on the host",
                 text_get(&causes), text_get(&options), setting);
    else if (causes.length)
        snprintf(out, size, "%s: in a container, add the options%s", text_get(&causes),
                 text_get(&options));
    else if (setting)
        snprintf(out, size,
                 "this system restricts user namespaces for ordinary users: set sysctl %s, or run "
                 "severd as root",
                 setting);
    else if (!is_administrator(facts))
        snprintf(out, size, "run severd as root, or allow user namespaces for ordinary users");
    else
        snprintf(out, size,
                 "severd has the capabilities that it needs: check the kernel's log for a denial "
                 "by SELinux or another security module, and that the kernel supports namespaces");
    text_free(&options);
    text_free(&causes);
}
