/* Probes what adoption needs. Container runtimes are only located, as a request may start one. */
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "proxy/adopt/hook.h"
#include "proxy/adopt/runtime.h"
#include "proxy/daemon/doctor_probes.h"

static bool report_method(const struct doctor *doctor, const struct hook_method *method,
                          char *found)
{
    int result = method->probe();
    if (result)
        return doctor_report(found, "refused", result);
    return doctor_report(found,
                         hook_choose_method(doctor->options->adopt_by) == method
                             ? "available and used"
                             : "available but not used",
                         0);
}

bool doctor_adopt_ebpf(const struct doctor *doctor, char *found)
{
    return report_method(doctor, &hook_by_ebpf, found);
}

bool doctor_adopt_nftables(const struct doctor *doctor, char *found)
{
    return report_method(doctor, &hook_by_nftables, found);
}

bool doctor_runtimes(const struct doctor *doctor, char *found)
{
    struct runtimes runtimes = runtimes_find();
    struct text text = {0};
    bool any = false;
    (void)doctor;
    for (size_t i = 0; i < runtimes.count; i++) {
        const char *path = runtime_socket_path(runtimes.names[i]);
        int refused = path && access(path, W_OK) ? errno : 0;
        text_append(&text, "%s%s%s%s", i ? "; " : "", runtimes.names[i], refused ? ": " : "",
                    refused ? strerror(refused) : "");
        any |= !refused;
    }
    doctor_report(found, runtimes.count ? text_get(&text) : "none", 0);
    text_free(&text);
    return any;
}
