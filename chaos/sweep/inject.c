#include "chaos/sweep/inject.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>

#include "proxy/base/json_text.h"
#include "proxy/base/monotonic.h"

#define DRAIN_NS (500 * NS_PER_MS)
/* What the server sends first may not be its reply, but a TLS ticket or an HTTP/2 setting. It gets
 * this long to read the request before the reset. */
#define RESET_DELAY_NS (100 * NS_PER_MS)
enum { DRAIN_POLL_MS = 5 };

static uint64_t number_at(const json_t *object, const char *key)
{
    return (uint64_t)json_integer_value(json_object_get(object, key));
}

static void set_number(json_t *object, const char *key, uint64_t value)
{
    json_object_set_new(object, key, json_integer((json_int_t)value));
}

/* A fault on the reply waits for the request's last byte, because the server may still be sending
 * something else before that, such as a TLS session ticket. */
static json_t *describe_fault(const struct sweep_injection *injection)
{
    static const char *const types[SWEEP_FAULTS] = {"reset_peer", "reset_peer", "limit_data",
                                                    "timeout"};
    const struct sweep_request *request = injection->point.request;
    enum sweep_fault fault = injection->point.fault;
    const char *service = injection->plan->services[request->service].name;
    bool on_reply = sweep_fault_is_on_reply(fault);
    json_t *link =
        on_reply ? json_sprintf("%s->" WITH_APP, service)
                 : json_sprintf(WITH_APP "%s%s", fault == SWEEP_SILENCE ? "<->" : "->", service);
    json_t *body =
        json_pack("{s:s, s:s, s:o}", "name", "sweep", "type", types[fault], "link", link);
    if (injection->aim == SWEEP_ANY_CONNECTION && request->number)
        json_object_set_new(body, "once", json_true());
    else
        set_number(body, "connection", request->connection);
    if (request->number && injection->aim == SWEEP_BY_NUMBER)
        set_number(body, "request", request->number);
    else if (request->number)
        set_number(body, "at_byte", request->offset + (on_reply ? request->bytes : 1));
    else if (fault == SWEEP_REPLY_LOST)
        json_object_set_new(body, "wait_for_data", json_true());
    if (fault == SWEEP_HALF_REPLY)
        set_number(body, "bytes", request->reply_bytes / 2);
    else
        set_number(body, "timeout_ns", on_reply ? RESET_DELAY_NS : 0);
    return body;
}

int sweep_inject_prepare(void *context, struct with_daemon *daemon, struct error *error)
{
    const struct sweep_injection *injection = context;
    int code = 0;
    for (size_t i = 0; code == 0 && i < injection->plan->service_count; i++) {
        json_t *body = json_pack(
            "{s:o, s:s, s:o, s:i}", "name", json_sprintf("requests-%zu", i), "type", "record",
            "link", json_sprintf(WITH_APP "->%s", injection->plan->services[i].name),
            "preview_bytes", injection->wants_previews ? SWEEP_PREVIEW_BYTES : 0);
        code = with_daemon_send(daemon, "POST", "/v1/faults", body, NULL, error);
    }
    if (code == 0 && injection->point.request)
        code =
            with_daemon_send(daemon, "POST", "/v1/faults", describe_fault(injection), NULL, error);
    return code;
}

static int read_requests(struct with_daemon *daemon, size_t service, struct sweep_listing *listing,
                         struct error *error)
{
    char path[WIRE_PATH_MAX];
    json_t *response = NULL;
    snprintf(path, sizeof(path), "/v1/faults/requests-%zu/requests", service);
    int code = with_daemon_send(daemon, "GET", path, NULL, &response, error);
    const json_t *items = json_object_get(response, "requests");
    listing->is_truncated |= json_is_true(json_object_get(response, "truncated")) ||
                             listing->count + json_array_size(items) > SWEEP_REQUESTS_MAX;
    for (size_t i = 0; i < json_array_size(items) && listing->count < SWEEP_REQUESTS_MAX; i++) {
        const json_t *item = json_array_get(items, i);
        struct sweep_request *request = &listing->requests[listing->count++];
        *request = (struct sweep_request){.service = service,
                                          .connection = number_at(item, "connection"),
                                          .number = number_at(item, "request"),
                                          .offset = (number_at(item, "at_byte") ?: 1) - 1,
                                          .bytes = number_at(item, "bytes"),
                                          .reply_bytes = number_at(item, "reply_bytes"),
                                          .fingerprint = number_at(item, "fingerprint")};
        snprintf(request->preview, sizeof(request->preview), "%s", json_text_at(item, "preview"));
    }
    json_decref(response);
    return code;
}

/* severd answers a change only when its worker has applied it. After these two harmless
 * changes, the worker has therefore taken the connections that were waiting for it. */
static int await_worker(const struct with_plan *plan, struct with_daemon *daemon,
                        struct error *error)
{
    json_t *body = json_pack("{s:s, s:s, s:o}", "name", "barrier", "type", "record", "link",
                             json_sprintf(WITH_APP "->%s", plan->services[0].name));
    int code = with_daemon_send(daemon, "POST", "/v1/faults", body, NULL, error);
    return code < 0 ? code
                    : with_daemon_send(daemon, "DELETE", "/v1/faults/barrier", NULL, NULL, error);
}

/* A command may exit before severd has read its last request. */
static int await_last_request(struct sweep_injection *injection, struct with_daemon *daemon,
                              struct error *error)
{
    for (uint64_t end_ns = monotonic_now_ns() + DRAIN_NS;; poll(NULL, 0, DRAIN_POLL_MS)) {
        json_t *status = NULL, *fault = NULL;
        int code = with_daemon_send(daemon, "GET", "/v1/status", NULL, &status, error);
        if (code == 0 && injection->point.request)
            code = with_daemon_send(daemon, "GET", "/v1/faults/sweep", NULL, &fault, error);
        bool is_open = number_at(json_object_get(status, "connections"), "open") > 0;
        injection->has_fired = number_at(fault, "significant") > 0;
        json_decref(status);
        json_decref(fault);
        if (code < 0 || !is_open || injection->has_fired || monotonic_now_ns() >= end_ns)
            return code;
    }
}

int sweep_inject_collect(void *context, struct with_daemon *daemon, struct error *error)
{
    struct sweep_injection *injection = context;
    struct sweep_listing *listing = &injection->listing;
    json_t *routes = NULL;
    listing->count = 0;
    listing->is_truncated = false;
    int code = await_worker(injection->plan, daemon, error);
    if (code == 0)
        code = await_last_request(injection, daemon, error);
    for (size_t i = 0; code == 0 && i < injection->plan->service_count; i++)
        code = read_requests(daemon, i, listing, error);
    if (code == -ENOENT)
        return error_set(
            error, code,
            "the command removed the faults of the sweep: do not let it change faults");
    if (code == 0)
        code = with_daemon_send(daemon, "GET", "/v1/routes", NULL, &routes, error);
    listing->lacks_service =
        json_array_size(json_object_get(routes, "routes")) > injection->plan->service_count;
    json_decref(routes);
    return code;
}
