/* Probes what sever needs to run container images as lab nodes. */
#include <stdio.h>
#include <sys/prctl.h>

#include "proxy/adopt/runtime.h"
#include "proxy/base/subordinate.h"
#include "proxy/base/text.h"
#include "proxy/daemon/doctor_probes.h"

bool doctor_image_tools(const struct doctor *doctor, char *found)
{
    enum { DOCKER, PODMAN, SKOPEO, UMOCI, TOOLS };
    static const char *const tools[TOOLS] = {"docker", "podman", "skopeo", "umoci"};
    bool has[TOOLS];
    struct text names = {0};
    (void)doctor;
    for (size_t i = 0; i < TOOLS; i++)
        if ((has[i] = runtime_has_command(tools[i])))
            text_append(&names, "%s%s", names.length ? ", " : "", tools[i]);
    doctor_report(found, names.data ?: "none", 0);
    text_free(&names);
    return has[DOCKER] || has[PODMAN] || (has[SKOPEO] && has[UMOCI]);
}

static const char *find_missing(void)
{
    if (!subordinate_has_ranges())
        return "none in /etc/subuid or /etc/subgid";
    if (!runtime_has_command("newuidmap") || !runtime_has_command("newgidmap"))
        return "newuidmap or newgidmap is missing";
    return prctl(PR_GET_NO_NEW_PRIVS, 0, 0, 0, 0) == 1 ? "no_new_privs disables newuidmap" : NULL;
}

bool doctor_subordinate_ids(const struct doctor *doctor, char *found)
{
    if (doctor->lab.network_namespace == 0) {
        bool has_users = subordinate_has_other_ids();
        doctor_report(found, has_users ? "not needed by root" : "none in this user namespace", 0);
        return has_users;
    }
    const char *missing = find_missing();
    doctor_report(found, missing ?: "configured", 0);
    return !missing;
}
