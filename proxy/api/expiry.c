#include "proxy/api/expiry.h"

#include "proxy/api/internal.h"
#include "proxy/base/log.h"
#include "proxy/base/monotonic.h"

static uint64_t earlier(uint64_t next_ns, const struct ruleset_span *span)
{
    return span->for_ns && span->ends_ns < next_ns ? span->ends_ns : next_ns;
}

static uint64_t find_next(const struct ruleset *ruleset)
{
    uint64_t next_ns = UINT64_MAX;
    for (size_t i = 0; i < ruleset->partition_count; i++)
        next_ns = earlier(next_ns, &ruleset->partitions[i].span);
    for (size_t i = 0; i < ruleset->fault_count; i++)
        next_ns = earlier(next_ns, &ruleset->faults[i].span);
    return next_ns;
}

static bool has_expired(const struct ruleset_span *span, uint64_t now_ns)
{
    return span->for_ns && span->ends_ns <= now_ns;
}

/* Returns false if the backend refuses the change. */
static bool remove_expired(struct api *api)
{
    struct ruleset next;
    struct error error = {0};
    char text[ERROR_PLACE_MAX + ERROR_MESSAGE_MAX];
    ruleset_copy(&next, api->backend.current(api->backend.context));
    for (size_t i = next.partition_count; i-- > 0;)
        if (has_expired(&next.partitions[i].span, api->now_ns))
            ruleset_remove_partition(&next, next.partitions[i].name);
    for (size_t i = next.fault_count; i-- > 0;)
        if (has_expired(&next.faults[i].span, api->now_ns))
            ruleset_remove_fault(&next, next.faults[i].name);
    bool done = api_change(api, &next, "severd", &error) == 0;
    if (!done)
        log_warn("cannot remove expired partitions and faults yet: %s",
                 error_text(&error, text, sizeof(text)));
    ruleset_free(&next);
    return done;
}

void api_expiry_open(struct api *api)
{
    const struct ruleset *ruleset = api->backend.current(api->backend.context);
    api->expiry = (struct api_expiry){.version = ruleset->version, .next_ns = find_next(ruleset)};
}

void api_expiry_run(struct api *api)
{
    if (api->expiry.version != api->backend.current(api->backend.context)->version)
        api_expiry_open(api);
    if (api->expiry.next_ns > api->now_ns)
        return;
    /* A Kubernetes gateway removes expired rules without changing the ruleset's version. */
    if (find_next(api->backend.current(api->backend.context)) > api->now_ns || remove_expired(api))
        api_expiry_open(api);
    else
        api->expiry.next_ns = api->now_ns + NS_PER_S;
}
