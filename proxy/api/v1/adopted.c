/* Serves /v1/adopted. Changes run one at a time in order of arrival, and each request waits until
 * its change has finished (wait.h). */
#include <errno.h>
#include <string.h>

#include "proxy/api/internal.h"
#include "proxy/wire/codec.h"

struct adopt_wait {
    struct api_wait wait; /* This must be the first member. */
    json_t *targets;
    char node[API_SEGMENT_MAX], by[RULESET_NAME_MAX];
    struct error error;
};

static struct adopt_wait *first_of(const struct api *api)
{
    return (struct adopt_wait *)api->adopting;
}

static void begin_first(const struct api *api)
{
    const struct adopt_wait *wait = first_of(api);
    if (wait)
        api->backend.adoption.begin(api->backend.context, wait->targets, wait->node, wait->by);
}

static void finish_first(struct api *api, const struct error *error)
{
    struct adopt_wait *wait = first_of(api);
    api->adopting = wait->wait.next;
    wait->error = *error;
    json_decref(wait->targets);
    api_wait_end(api, &wait->wait);
}

void api_adopted_run(struct api *api)
{
    struct error error = {0};
    if (api->backend.adoption.run(api->backend.context, api, &error) == -EINPROGRESS ||
        !api->adopting)
        return;
    finish_first(api, &error);
    begin_first(api);
}

void api_adopted_close(struct api *api)
{
    static const struct error ends = {.code = -EBUSY, .message = "severd is shutting down"};
    while (api->adopting)
        finish_first(api, &ends);
}

void api_note_adoption(struct api *api, const char *text)
{
    uint64_t version = api->backend.current(api->backend.context)->version;
    api_listeners_report_news(&api->listeners, version, "adopted", "severd", text);
}

static int submit(struct api_call *call, json_t *targets)
{
    struct api_wait **end = &call->api->adopting;
    struct adopt_wait *wait = memory_allocate_zeroed(1, sizeof(*wait));
    wait->wait.connection = call->connection;
    wait->targets = json_incref(targets);
    memcpy(wait->node, call->name, sizeof(wait->node));
    memcpy(wait->by, call->by, sizeof(wait->by));
    while (*end)
        end = &(*end)->next;
    *end = call->wait = &wait->wait;
    if (call->api->adopting == call->wait)
        begin_first(call->api);
    api_wait_begin(call->wait);
    return API_LATER;
}

/* The kernel's EPERM and EOPNOTSUPP are server errors, and must not become 403 or 405. */
[[nodiscard]]
static int outcome(const struct api_call *call, struct error *error)
{
    *error = ((const struct adopt_wait *)call->wait)->error;
    return error->code == -EPERM || error->code == -EOPNOTSUPP ? -EIO : error->code;
}

int api_get_adopted(struct api_call *call, struct error *error)
{
    (void)error;
    call->result = call->api->backend.adoption.describe(call->api->backend.context);
    return API_OK;
}

int api_adopt(struct api_call *call, struct error *error)
{
    json_t *targets = NULL;
    int code = call->wait ? outcome(call, error) : wire_decode_targets(call->body, &targets, error);
    if (code)
        return code;
    if (targets)
        return submit(call, targets);
    (void)api_get_adopted(call, error);
    return API_CREATED;
}

int api_release(struct api_call *call, struct error *error)
{
    if (!call->wait)
        return submit(call, NULL);
    int code = outcome(call, error);
    return code ? code : API_NO_CONTENT;
}
