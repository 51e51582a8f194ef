/* A late fault holds a request or a reply until the client has given up. That is the case once the
 * client sends more on the same connection, or once the command has ended. A client that closes the
 * connection instead can no longer meet the reply, and its request still arrives at the end. */
#include "chaos/sweep/inject.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>

#include "chaos/sweep/brokers.h"
#include "proxy/base/json_text.h"
#include "proxy/base/monotonic.h"

#define DRAIN_NS (500 * NS_PER_MS)
/* What the server sends first may not be its reply, but a TLS ticket or an HTTP/2 setting. It gets
 * this long to read the request before the reset. */
#define RESET_DELAY_NS (100 * NS_PER_MS)
#define WARM_RESET_DELAY_NS (10 * NS_PER_MS) /* An open connection has its tickets already. */
/* What a client sends this soon is no sign of a timeout. */
#define SAME_REQUEST_NS (50 * NS_PER_MS)
#define FAULT_PATH "/v1/faults/sweep"
enum { DRAIN_POLL_MS = 5, RECORDED_BYTES = 64 };

static uint64_t number_at(const json_t *object, const char *key)
{
    return (uint64_t)json_integer_value(json_object_get(object, key));
}

static void set_number(json_t *object, const char *key, uint64_t value)
{
    json_object_set_new(object, key, json_integer((json_int_t)value));
}

/* ---- setting the faults ---------------------------------------------------------------------- */

bool sweep_inject_hides_request(const struct sweep_injection *injection, enum sweep_fault fault)
{
    return injection->has_lab && fault == SWEEP_SILENCE;
}

/* A fault on the reply waits for the request's last byte, because the server may still be sending
 * something else before that, such as a TLS session ticket. */
static void set_aim(const struct sweep_injection *injection, json_t *body)
{
    const struct sweep_request *request = injection->point.request;
    enum sweep_fault fault = injection->point.fault;
    if (sweep_fault_is_on_connect(fault)) {
        set_number(body, "connection", request->connection ?: 1);
    } else if (injection->aim == SWEEP_BY_CONTENT) {
        json_object_set_new(body, "from_now", json_true());
        set_number(body, "fingerprint", request->fingerprint);
        set_number(body, "request",
                   request->number ? sweep_listing_count_similar(injection->listed, request)
                                   : 1U + injection->spares_first);
    } else if (injection->aim == SWEEP_BY_TURN) {
        json_object_set_new(body, "from_now", json_true());
        set_number(body, "request", request->number);
    } else if (!request->number) {
        set_number(body, "connection", request->connection);
        if (fault == SWEEP_REPLY_LOST)
            json_object_set_new(body, "wait_for_data", json_true());
    } else {
        if (injection->aim == SWEEP_ANY_CONNECTION)
            json_object_set_new(body, "once", json_true());
        else
            set_number(body, "connection", request->connection);
        if (injection->aim == SWEEP_BY_NUMBER)
            set_number(body, "request", request->number);
        else
            set_number(body, "at_byte",
                       request->offset + (sweep_fault_is_on_reply(fault) ? request->bytes : 1));
    }
}

static json_t *describe_effect(const struct sweep_injection *injection)
{
    const json_int_t forever_ns = (json_int_t)RULESET_DELAY_NS_MAX;
    json_int_t delay_ns =
        (json_int_t)(injection->has_server ? WARM_RESET_DELAY_NS : RESET_DELAY_NS);
    switch (injection->point.fault) {
    case SWEEP_REQUEST_LOST:
        return json_pack("{s:s}", "type", "reset_peer");
    case SWEEP_REPLY_LOST:
        return json_pack("{s:s, s:I}", "type", "reset_peer", "timeout_ns", delay_ns);
    case SWEEP_HALF_REPLY:
        return json_pack("{s:s, s:I}", "type", "limit_data", "bytes",
                         (json_int_t)injection->point.request->reply_bytes / 2);
    case SWEEP_SILENCE:
        return json_pack("{s:s, s:I, s:b}", "type", "reset_peer", "timeout_ns", forever_ns,
                         "silent", true);
    case SWEEP_NO_REPLY:
        return json_pack("{s:s, s:i}", "type", "timeout", "timeout_ns", 0);
    case SWEEP_CLOSE:
        return json_pack("{s:s, s:i}", "type", "limit_data", "bytes", 0);
    case SWEEP_LATE_REQUEST:
    case SWEEP_LATE_REPLY:
        return json_pack("{s:s, s:I}", "type", "latency", "delay_ns", forever_ns);
    case SWEEP_REFUSED:
    case SWEEP_UNANSWERED:
        break;
    }
    return json_pack("{s:s, s:i}", "type",
                     injection->point.fault == SWEEP_REFUSED ? "reject" : "loss", "probability", 1);
}

/* On a link, a lab would delay packets, and then acknowledge nothing. The route delays the data. */
static json_t *describe_fault(const struct sweep_injection *injection)
{
    enum sweep_fault fault = injection->point.fault;
    const char *service = injection->plan->services[injection->point.request->service].name;
    bool on_reply = sweep_fault_is_on_reply(fault);
    json_t *body = describe_effect(injection);
    json_object_set_new(body, "name", json_string("sweep"));
    if (sweep_fault_is_late(fault))
        json_object_update_new(body, json_pack("{s:s, s:s}", "route", service, "direction",
                                               on_reply ? "downstream" : "upstream"));
    else
        json_object_set_new(
            body, "link",
            on_reply
                ? json_sprintf("%s->" WITH_APP, service)
                : json_sprintf(WITH_APP "%s%s", fault == SWEEP_SILENCE ? "<->" : "->", service));
    set_aim(injection, body);
    return body;
}

int sweep_inject_reset(struct sweep_injection *injection, struct with_daemon *daemon,
                       size_t service, struct error *error)
{
    json_t *body = json_pack("{s:s, s:o, s:b}", "type", "reset_peer", "link",
                             json_sprintf(WITH_APP "->%s", injection->plan->services[service].name),
                             "open_now", true);
    injection->has_broken_pool = true;
    return with_daemon_send(daemon, "POST", "/v1/faults", body, NULL, error);
}

int sweep_inject_record(struct sweep_injection *injection, struct with_daemon *daemon,
                        struct error *error)
{
    int code = 0;
    for (size_t i = 0; code == 0 && i < injection->plan->service_count; i++) {
        json_t *body = json_pack("{s:o, s:s, s:o, s:i, s:b}", "name",
                                 json_sprintf("requests-%zu", i), "type", "record", "link",
                                 json_sprintf(WITH_APP "->%s", injection->plan->services[i].name),
                                 "preview_bytes", injection->wants_previews ? RECORDED_BYTES : 0,
                                 "from_now", injection->has_server);
        code = with_daemon_send(daemon, "POST", "/v1/faults", body, NULL, error);
    }
    return code;
}

int sweep_inject_prepare(void *context, struct with_daemon *daemon, struct error *error)
{
    struct sweep_injection *injection = context;
    injection->has_fired = injection->has_broken_pool = false;
    injection->is_removed = !injection->point.request;
    injection->hold.since_ns = injection->hold.until_ns = injection->hold.waited_ns = 0;
    int code = sweep_inject_record(injection, daemon, error);
    if (code < 0 || !injection->point.request)
        return code;
    code = with_daemon_send(daemon, "POST", "/v1/faults", describe_fault(injection), NULL, error);
    /* A warm pool has to lose its connections before it makes a new one. */
    return code == 0 && injection->has_server && sweep_fault_is_on_connect(injection->point.fault)
               ? sweep_inject_reset(injection, daemon, injection->point.request->service, error)
               : code;
}

/* ---- reading severd -------------------------------------------------------------------------- */

static void read_intent(const struct sweep_listing *listing, struct sweep_request *request,
                        const char *hex)
{
    unsigned char data[RECORDED_BYTES] = {0};
    size_t length = 0;
    for (; length < sizeof(data) && hex[0] && hex[1]; hex += 2)
        data[length++] = (unsigned char)strtoul((const char[]){hex[0], hex[1], 0}, NULL, 16);
    sweep_broker_read(request, sweep_listing_find_previous(listing, request), data, length);
}

[[nodiscard]]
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
        *request =
            (struct sweep_request){.service = service,
                                   .connection = number_at(item, "connection"),
                                   .number = number_at(item, "request"),
                                   .offset = (number_at(item, "at_byte") ?: 1) - 1,
                                   .bytes = number_at(item, "bytes"),
                                   .reply_bytes = number_at(item, "reply_bytes"),
                                   .fingerprint = number_at(item, "fingerprint"),
                                   .size_fingerprint = number_at(item, "size_fingerprint"),
                                   .is_closed = json_is_true(json_object_get(item, "closed"))};
        snprintf(request->preview, sizeof(request->preview), "%s", json_text_at(item, "preview"));
        read_intent(listing, request, json_text_at(item, "preview_hex"));
    }
    json_decref(response);
    return code;
}

/* Under --server, the requests to a service are numbered together, and what a service sends of its
 * own accord is left out. */
[[nodiscard]]
static int read_listing(const struct sweep_injection *injection, struct with_daemon *daemon,
                        struct sweep_listing *listing, struct error *error)
{
    uint64_t numbers[WITH_SERVICES_MAX] = {0};
    size_t kept = 0;
    int code = 0;
    listing->count = 0;
    listing->is_truncated = false;
    for (size_t i = 0; code == 0 && i < injection->plan->service_count; i++)
        code = read_requests(daemon, i, listing, error);
    if (code < 0 || !injection->has_server)
        return code;
    for (size_t i = 0; i < listing->count; i++) {
        struct sweep_request request = listing->requests[i];
        if (!request.bytes)
            continue;
        request.number = ++numbers[request.service];
        listing->requests[kept++] = request;
    }
    listing->count = kept;
    return 0;
}

int sweep_inject_read_recording(struct sweep_injection *injection, struct with_daemon *daemon,
                                struct error *error)
{
    int code = 0;
    injection->latest.count = 0;
    for (size_t i = 0; code == 0 && i < injection->plan->service_count; i++)
        code = read_requests(daemon, i, &injection->latest, error);
    return code;
}

int sweep_inject_count_connections(struct with_daemon *daemon, size_t *count, struct error *error)
{
    json_t *status = NULL;
    int code = with_daemon_send(daemon, "GET", "/v1/status", NULL, &status, error);
    *count = (size_t)number_at(json_object_get(status, "connections"), "open");
    json_decref(status);
    return code;
}

[[nodiscard]]
static int list_run(struct sweep_injection *injection, struct with_daemon *daemon,
                    struct error *error)
{
    json_t *routes = NULL;
    int code = read_listing(injection, daemon, &injection->listing, error)
                   ?: with_daemon_send(daemon, "GET", "/v1/routes", NULL, &routes, error);
    injection->listing.lacks_service =
        json_array_size(json_object_get(routes, "routes")) > injection->plan->service_count;
    json_decref(routes);
    return code;
}

int sweep_inject_read(struct sweep_injection *injection, struct with_daemon *daemon,
                      struct error *error)
{
    json_t *fault = NULL;
    int code = injection->is_removed
                   ? 0
                   : with_daemon_send(daemon, "GET", FAULT_PATH, NULL, &fault, error);
    injection->has_fired |= number_at(fault, "significant") > 0;
    json_decref(fault);
    return code;
}

[[nodiscard]]
static int explain(int code, struct error *error)
{
    return code != -ENOENT
               ? code
               : error_set(
                     error, code,
                     "the command removed the faults of the sweep: do not let it change faults");
}

/* ---- ending the fault ------------------------------------------------------------------------ */

static const struct sweep_request *find_victim(const struct sweep_injection *injection)
{
    return sweep_point_find_victim(injection->point, injection->aim, injection->listed,
                                   &injection->latest);
}

/* The check must not overtake a late request. */
[[nodiscard]]
static int await_late_request(struct sweep_injection *injection, struct with_daemon *daemon,
                              struct error *error)
{
    uint64_t end_ns =
        monotonic_now_ns() + (injection->point.request->reply_bytes ? DRAIN_NS : SAME_REQUEST_NS);
    for (;; poll(NULL, 0, DRAIN_POLL_MS)) {
        int code = read_listing(injection, daemon, &injection->latest, error);
        const struct sweep_request *victim = find_victim(injection);
        if (code < 0 || (victim && victim->reply_bytes) || monotonic_now_ns() >= end_ns)
            return code;
    }
}

[[nodiscard]]
static int remove_fault(struct sweep_injection *injection, struct with_daemon *daemon,
                        struct error *error)
{
    if (injection->is_removed)
        return 0;
    injection->is_removed = true;
    int code = with_daemon_send(daemon, "DELETE", FAULT_PATH, NULL, NULL, error);
    return code == 0 && injection->has_fired && injection->point.fault == SWEEP_LATE_REQUEST
               ? await_late_request(injection, daemon, error)
               : code;
}

/* Removes a late fault if the client has given up, or if it apparently never will. */
[[nodiscard]]
static int watch_hold(struct sweep_injection *injection, struct with_daemon *daemon,
                      struct error *error)
{
    uint64_t now_ns = monotonic_now_ns(), sent = 0;
    int code = injection->has_fired ? 0 : sweep_inject_read(injection, daemon, error);
    if (code < 0 || !injection->has_fired ||
        (code = read_listing(injection, daemon, &injection->latest, error)) < 0)
        return code;
    if (!injection->hold.since_ns) {
        const struct sweep_request *victim = find_victim(injection);
        injection->hold.since_ns = now_ns;
        injection->hold.until_ns = now_ns + injection->patience_ns;
        injection->hold.connection = victim ? victim->connection : 0;
    }
    for (size_t i = 0; i < injection->latest.count; i++) {
        const struct sweep_request *request = &injection->latest.requests[i];
        if (request->service == injection->point.request->service &&
            request->connection == (injection->hold.connection ?: request->connection))
            sent += request->bytes;
    }
    if (now_ns < injection->hold.since_ns + SAME_REQUEST_NS)
        injection->hold.sent = sent;
    return sent > injection->hold.sent || now_ns >= injection->hold.until_ns
               ? remove_fault(injection, daemon, error)
               : 0;
}

static void note_wait(struct sweep_injection *injection)
{
    if (injection->hold.since_ns && !injection->is_removed)
        injection->hold.waited_ns = monotonic_now_ns() - injection->hold.since_ns;
}

int sweep_inject_watch(void *context, struct with_daemon *daemon, bool has_ended,
                       struct error *error)
{
    struct sweep_injection *injection = context;
    enum sweep_fault fault = injection->point.fault;
    if (injection->is_removed)
        return 0;
    if (!has_ended)
        return sweep_fault_is_late(fault)
                   ? explain(watch_hold(injection, daemon, error), error) ?: !injection->is_removed
                   : 0;
    note_wait(injection);
    int code = sweep_inject_read(injection, daemon, error);
    if (code == 0 && injection->has_fired && (sweep_fault_is_late(fault) || fault == SWEEP_SILENCE))
        code = remove_fault(injection, daemon, error); /* Its connection would delay the end. */
    return explain(code, error);
}

int sweep_inject_end(struct sweep_injection *injection, struct with_daemon *daemon,
                     uint64_t hold_ns, struct error *error)
{
    note_wait(injection);
    int code = sweep_inject_read(injection, daemon, error) ?: list_run(injection, daemon, error);
    if (code < 0 || injection->is_removed)
        return explain(code, error);
    if (injection->point.fault != SWEEP_LATE_REPLY || !injection->has_fired)
        return explain(remove_fault(injection, daemon, error), error);
    code = watch_hold(injection, daemon, error);
    injection->hold.since_ns = 1; /* Whatever the client sends from now on is a new request. */
    injection->hold.until_ns = monotonic_now_ns() + hold_ns;
    return explain(code, error);
}

int sweep_inject_clear(struct sweep_injection *injection, struct with_daemon *daemon,
                       struct error *error)
{
    injection->is_removed = true;
    return with_daemon_send(daemon, "DELETE", "/v1/faults", NULL, NULL, error);
}

/* ---- the end of a lab ------------------------------------------------------------------------ */

/* severd answers a change only when its worker has applied it. After these two harmless
 * changes, the worker has therefore taken the connections that were waiting for it. */
[[nodiscard]]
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
[[nodiscard]]
static int await_last_request(struct sweep_injection *injection, struct with_daemon *daemon,
                              struct error *error)
{
    for (uint64_t end_ns = monotonic_now_ns() + DRAIN_NS;; poll(NULL, 0, DRAIN_POLL_MS)) {
        size_t open;
        int code = sweep_inject_count_connections(daemon, &open, error)
                       ?: sweep_inject_watch(injection, daemon, true, error);
        if (code < 0 || !open || injection->has_fired || monotonic_now_ns() >= end_ns)
            return code;
    }
}

int sweep_inject_collect(void *context, struct with_daemon *daemon, struct error *error)
{
    struct sweep_injection *injection = context;
    int code = await_worker(injection->plan, daemon, error)
                   ?: await_last_request(injection, daemon, error);
    return explain(code ?: list_run(injection, daemon, error), error);
}
