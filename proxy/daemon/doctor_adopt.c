/* What adopting needs. Engines are only looked for: to ask one may start it. */
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "proxy/adopt/engine.h"
#include "proxy/adopt/gate.h"
#include "proxy/daemon/doctor_probes.h"

static bool tell_way(const struct doctor *doctor, const struct gate_way *way, char *found)
{
    int result = way->probe();
    if (result)
        return doctor_tell(found, "refused", result);
    return doctor_tell(found,
                       gate_choose_way(doctor->options->adopt_by) == way ? "available and used"
                                                                         : "available but not used",
                       0);
}

bool doctor_adopt_ebpf(const struct doctor *doctor, char *found)
{
    return tell_way(doctor, &gate_by_ebpf, found);
}

bool doctor_adopt_nftables(const struct doctor *doctor, char *found)
{
    return tell_way(doctor, &gate_by_nftables, found);
}

bool doctor_engines(const struct doctor *doctor, char *found)
{
    struct engines engines = engines_find();
    struct text text = {0};
    bool any = false;
    (void)doctor;
    for (size_t i = 0; i < engines.count; i++) {
        const char *path = engine_socket_path(engines.names[i]);
        int refused = path && access(path, W_OK) ? errno : 0;
        text_append(&text, "%s%s%s%s", i ? "; " : "", engines.names[i], refused ? ": " : "",
                    refused ? strerror(refused) : "");
        any |= !refused;
    }
    doctor_tell(found, engines.count ? text_get(&text) : "none", 0);
    text_free(&text);
    return any;
}
