#include "proxy/lab/namespaces.h"

#include <errno.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <unistd.h>

#include "proxy/base/kernel_file.h"
#include "proxy/base/subordinate.h"
#include "proxy/lab/advice.h"

static int refuse(const struct advice_facts *facts, int code, const char *what, struct error *error)
{
    char advice[ADVICE_MAX];
    advice_write(facts, code, advice, sizeof(advice));
    return error_set(error, code, "the kernel refused to create %s (%s): %s", what, strerror(-code),
                     advice);
}

/* Maps the caller's own ID, unless the map has been written. This needs no privileges. */
static int map_id(const char *path, unsigned inside, unsigned outside)
{
    char map[64];
    if (*kernel_file_read(path, map, sizeof(map)))
        return 0;
    snprintf(map, sizeof(map), "%u %u 1", inside, outside);
    return kernel_file_write(path, map);
}

static int enter_user_namespace(const struct advice_facts *facts, bool maps_root,
                                struct error *error)
{
    unsigned uid = geteuid(), gid = getegid();
    int result = maps_root ? subordinate_enter_namespace() : unshare(CLONE_NEWUSER) ? -errno : 0;
    if (result)
        return refuse(facts, result, "a user namespace", error);
    /* Mapping our group requires this. It has no effect once subordinate groups are mapped. */
    kernel_file_write("/proc/self/setgroups", "deny");
    result = map_id("/proc/self/uid_map", maps_root ? 0 : uid, uid);
    result = result ?: map_id("/proc/self/gid_map", maps_root ? 0 : gid, gid);
    if (result)
        return refuse(facts, result, "the ID map of a user namespace", error);
    if (unshare(CLONE_NEWNET | CLONE_NEWNS))
        return refuse(facts, -errno, "network and mount namespaces in a user namespace", error);
    return 0;
}

int namespaces_enter(bool maps_root, bool *user_namespace, struct error *error)
{
    struct advice_facts facts;
    advice_observe(&facts);
    *user_namespace = false;
    if (unshare(CLONE_NEWNET | CLONE_NEWNS)) {
        if (errno != EPERM)
            return refuse(&facts, -errno, "network and mount namespaces", error);
        *user_namespace = true;
        int result = enter_user_namespace(&facts, maps_root, error);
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
