/* Activates a ruleset for a request, and publishes the change as an event. */
#include <errno.h>
#include <string.h>

#include "proxy/api/changes.h"
#include "proxy/api/internal.h"
#include "proxy/base/place.h"

/* Keeps a system call's errno from becoming a misleading HTTP status, such as 404 for a missing
 * file. An address that cannot be bound is a client error, and the rest are server errors. */
[[nodiscard]]
static int code_of_failure(int code, const char *place)
{
    switch (-code) {
    case ENOENT:
    case EPERM:
    case EROFS:
    case ELOOP:
    case EBUSY:
    case EFBIG:
    case EOPNOTSUPP:
        return place_in_array(place, "routes", NULL) ? -EADDRNOTAVAIL : -EIO;
    default:
        return code;
    }
}

int api_change(struct api *api, const struct ruleset *next, const char *by, struct error *error)
{
    const struct api_backend *backend = &api->backend;
    json_t *changes = api_describe_changes(backend->current(backend->context), next);
    json_t *difference = api_supervisor_describe(api, backend->current(backend->context), next, by);
    int code = backend->change(backend->context, next, by, error);
    if (code == 0) {
        api_listeners_report_change(&api->listeners, backend->current(backend->context)->version,
                                    by, changes);
        api_supervisor_report(api, json_incref(difference));
    }
    json_decref(difference);
    json_decref(changes);
    return code;
}

int api_apply(struct api_call *call, const struct ruleset *next, struct error *error)
{
    int code =
        api_check_change(call, next, error) ?: api_supervisor_check_change(call, next, error);
    if (code < 0)
        return code;
    code = api_change(call->api, next, call->by, error);
    return code_of_failure(code, error->place);
}

int api_apply_element(struct api_call *call, const struct ruleset *next, const char *array,
                      size_t index, struct error *error)
{
    size_t found;
    int code = api_apply(call, next, error);
    const char *inner = code < 0 ? place_in_array(error->place, array, &found) : NULL;
    if (inner && found == index)
        memmove(error->place, inner, strlen(inner) + 1);
    return code;
}

void api_note_change(struct api *api, const struct ruleset *before, const struct ruleset *after,
                     const char *by)
{
    json_t *changes = api_describe_changes(before, after);
    api_listeners_report_change(&api->listeners, after->version, by, changes);
    api_supervisor_report(api, api_supervisor_describe(api, before, after, by));
    json_decref(changes);
}
