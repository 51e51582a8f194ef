#include "proxy/lab/namespaces.h"

#include <errno.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <unistd.h>

#include "proxy/base/kernel_file.h"
#include "proxy/lab/advice.h"

static int refuse(const struct advice_facts *facts, int code, const char *what, struct error *error)
{
    char advice[ADVICE_MAX];
    advice_write(facts, code, advice, sizeof(advice));
    return error_set(error, code, "the kernel refused to create %s (%s): %s", what, strerror(-code),
                     advice);
}

/* Maps the caller's IDs to themselves. This needs no privileges if only its own IDs are mapped and
 * setgroups is denied. */
static int map_ids(unsigned uid, unsigned gid)
{
    char map[64];
    snprintf(map, sizeof(map), "%u %u 1", uid, uid);
    int result = kernel_file_write("/proc/self/uid_map", map);
    if (result == 0)
        result = kernel_file_write("/proc/self/setgroups", "deny");
    snprintf(map, sizeof(map), "%u %u 1", gid, gid);
    return result ? result : kernel_file_write("/proc/self/gid_map", map);
}

static int enter_user_namespace(const struct advice_facts *facts, struct error *error)
{
    unsigned uid = geteuid(), gid = getegid();
    if (unshare(CLONE_NEWUSER))
        return refuse(facts, -errno, "a user namespace", error);
    int result = map_ids(uid, gid);
    if (result)
        return refuse(facts, result, "the ID map of a user namespace", error);
    if (unshare(CLONE_NEWNET | CLONE_NEWNS))
        return refuse(facts, -errno, "network and mount namespaces in a user namespace", error);
    return 0;
}

int namespaces_enter(bool *user_namespace, struct error *error)
{
    struct advice_facts facts;
    advice_observe(&facts);
    *user_namespace = false;
    if (unshare(CLONE_NEWNET | CLONE_NEWNS)) {
        if (errno != EPERM)
            return refuse(&facts, -errno, "network and mount namespaces", error);
        *user_namespace = true;
        int result = enter_user_namespace(&facts, error);
        if (result)
            return result;
    } else if ((facts.effective & ADVICE_NETWORK) != ADVICE_NETWORK) {
        /* Without this check the lab would start, and adding its first node would fail. */
        return refuse(&facts, -EPERM, "network devices", error);
    }
    /* Unmounts on the host propagate into the lab, so that it never keeps a disk busy. */
    if (mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL))
        return refuse(&facts, -errno, "private mounts", error);
    return 0;
}
