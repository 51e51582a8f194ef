#include "proxy/lab/namespaces.h"

#include <errno.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <unistd.h>

#include "proxy/base/subordinate.h"
#include "proxy/lab/advice.h"

[[nodiscard]]
static int refuse(const struct advice_facts *facts, int code, const char *what, struct error *error)
{
    char advice[ADVICE_MAX];
    advice_write(facts, code, advice, sizeof(advice));
    return error_set(error, code, "the kernel refused to create %s (%s): %s", what, strerror(-code),
                     advice);
}

[[nodiscard]]
static int enter_user_namespace(const struct advice_facts *facts, bool maps_root,
                                struct error *error)
{
    unsigned uid = geteuid(), gid = getegid();
    int result = maps_root ? subordinate_enter_namespace() : unshare(CLONE_NEWUSER) ? -errno : 0;
    if (result)
        return refuse(facts, result, "a user namespace", error);
    result = subordinate_map_own_ids(uid, gid, maps_root);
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
