#include "proxy/io/upstream.h"

#include <inttypes.h>
#include <stdio.h>

#include "proxy/base/log.h"
#include "proxy/base/monotonic.h"

#define LOG_INTERVAL_NS (60 * NS_PER_S)

void upstream_log_failure(struct upstream_log *log, const struct route_spec *spec,
                          const char *place, const char *reason, uint64_t now_ns)
{
    char upstream[ADDRESS_NAME_MAX + sizeof(":65535")], omitted[64] = "";
    if (log->serial != spec->serial)
        *log = (struct upstream_log){.serial = spec->serial};
    if (now_ns < log->next_ns) {
        log->omitted++;
        return;
    }
    if (spec->upstream.length > 0)
        address_format(&spec->upstream, upstream);
    else
        snprintf(upstream, sizeof(upstream), "%s:%u", spec->upstream_name, spec->upstream_port);
    if (log->omitted > 0)
        snprintf(omitted, sizeof(omitted), " (failures not logged before this one: %" PRIu64 ")",
                 log->omitted);
    log_warn("%s: cannot reach the upstream %s: %s%s", place, upstream, reason, omitted);
    log->next_ns = now_ns + LOG_INTERVAL_NS;
    log->omitted = 0;
}

bool upstream_is_own_listener(const struct route_spec *spec, const struct address *address)
{
    struct address own = {.length = sizeof(own.storage)};
    return getsockname(spec->fd, (struct sockaddr *)&own.storage, &own.length) == 0 &&
           address_port(&own) == address_port(address) && address_same_host(&own, address);
}
