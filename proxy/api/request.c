/* Handles one HTTP request: its authorization, its body, the handler and the response.
 *
 * Theory of operation. libmicrohttpd calls once with the headers, once for each piece of the body,
 * and once at the end. The first call checks the caller, path, method and query, so that an
 * unauthorized client cannot make severd store a body. The last call sends the response, because an
 * earlier one would close the connection while the client is still sending. A body is read and
 * discarded if it is not needed (for a refused request, GET or DELETE), is too large, or exceeds
 * the memory for all bodies. The connection's deadline bounds that reading. A request whose
 * response must wait is suspended, and libmicrohttpd calls again when it is resumed.
 *
 * A foreign web page must not control severd. Its requests carry the page's Origin, which must be
 * severd's own. Images and scripts send no Origin, and /v1/doctor and /v1/events are expensive, so
 * Sec-Fetch-Site must not name another site either. After DNS rebinding, requests carry the page's
 * Host, so on TCP without a token the Host must be a loopback name. If neither is required
 * (--no-token on a network), a browser's Host must be an IP address, since only names can be
 * rebound.
 *
 * Two APIs share this code, and differ in their paths and response formats: /v1 is Sever's, and the
 * rest is Toxiproxy's (toxiproxy/http.h). A browser also gets the three files of the web UI without
 * the token, because they reveal nothing and the web UI is what asks the user for the token. */
#include <errno.h>
#include <malloc.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "proxy/api/access/permissions.h"
#include "proxy/api/internal.h"
#include "proxy/api/toxiproxy/http.h"
#include "proxy/api/url.h"
#include "proxy/api/web_ui.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/text.h"
#include "proxy/base/units.h"
#include "proxy/fault/ruleset_text.h"
#include "proxy/wire/codec.h"

#define REQUEST_NS (30 * NS_PER_S)

enum { ALLOW_MAX = 128, LARGE_BYTES = 1 << 20 };

struct outcome {
    unsigned status;
    char allow[ALLOW_MAX]; /* the Allow header of a 405 response */
};

struct api_request {
    struct api_call call;
    const struct api_path *path;
    bool for_toxiproxy;
    struct toxiproxy_request toxiproxy; /* This replaces `path` if for_toxiproxy is set. */
    const struct web_ui_file *file;     /* the requested file of the web UI, or NULL */
    struct text body;
    struct outcome outcome;
    struct error error;
    int code; /* 0, or the negative errno with which the request will be refused */
};

static const char *header_of(struct MHD_Connection *connection, const char *name)
{
    return MHD_lookup_connection_value(connection, MHD_HEADER_KIND, name);
}

/* A request from a browser may have been sent by any web page. */
static bool is_from_browser(struct MHD_Connection *connection)
{
    const char *agent = header_of(connection, MHD_HTTP_HEADER_USER_AGENT);
    return header_of(connection, MHD_HTTP_HEADER_ORIGIN) ||
           (agent && strncmp(agent, "Mozilla/", 8) == 0);
}

[[nodiscard]]
static int check_host(const struct api_server *server, struct MHD_Connection *connection,
                      struct error *error)
{
    const char *host = header_of(connection, MHD_HTTP_HEADER_HOST);
    const struct api *api = server->api;
    if (server->unix_socket || api->token[0])
        return 0;
    if (!api->options.any_host && (!host || !api_host_is_loopback(host)))
        return error_set_at(
            error, -EPERM, "Host",
            "the API accepts only requests addressed to localhost, 127.0.0.0/8 or [::1]");
    if (api->options.any_host && is_from_browser(connection) &&
        (!host || !api_host_is_address(host)))
        return error_set_at(error, -EPERM, "Host",
                            "without a token, a browser must address the API by an IP address");
    return 0;
}

[[nodiscard]]
static int check_origin(struct MHD_Connection *connection, struct error *error)
{
    const char *host = header_of(connection, MHD_HTTP_HEADER_HOST);
    const char *origin = header_of(connection, MHD_HTTP_HEADER_ORIGIN);
    const char *site = header_of(connection, "Sec-Fetch-Site");
    bool ours = !origin || (host && strncasecmp(origin, "http://", 7) == 0 &&
                            strcasecmp(origin + 7, host) == 0);
    bool typed = !site || strcasecmp(site, "same-origin") == 0 || strcasecmp(site, "none") == 0;
    if (ours && typed)
        return 0;
    return error_set_at(error, -EPERM, ours ? "Sec-Fetch-Site" : "Origin",
                        "a web page of another origin cannot control severd");
}

[[nodiscard]]
static int check_token(const struct api_server *server, struct MHD_Connection *connection,
                       struct error *error)
{
    const char *token = server->api->token;
    if (server->unix_socket || !token[0] ||
        api_is_authorized(header_of(connection, MHD_HTTP_HEADER_AUTHORIZATION), token))
        return 0;
    return error_set_at(
        error, -ENOKEY, "Authorization",
        "this severd requires its token, as a bearer token or as the password in the URL: set "
        "SEVER_TOKEN, or set SEVER_TOKEN_FILE to a file that contains it");
}

/* Many of Toxiproxy's clients cannot send a token. The check of Host keeps out a web page that the
 * same user has opened. */
static bool is_trusted(const struct api_request *request)
{
    const struct api_call *call = &request->call;
    const char *host = header_of(call->connection, MHD_HTTP_HEADER_HOST);
    return call->api->options.trust_user && request->for_toxiproxy && host &&
           api_host_is_loopback(host) && api_is_own_user(call);
}

/* Identifies the caller from X-Sever-By, or else from User-Agent. */
[[nodiscard]]
static int read_by(struct api_call *call, const char *otherwise, struct error *error)
{
    const char *by = header_of(call->connection, "X-Sever-By");
    const char *agent = header_of(call->connection, MHD_HTTP_HEADER_USER_AGENT);
    if (!by && agent && strncmp(agent, "severctl", 8) == 0)
        by = "severctl";
    else if (!by && agent && (strcmp(agent, "sever") == 0 || strncmp(agent, "sever/", 6) == 0))
        by = "sever";
    else if (!by || !by[0])
        by = otherwise;
    if (strlen(by) >= sizeof(call->by) || !ruleset_text_is_printable(by, strlen(by)))
        return error_set_at(error, -EINVAL, "X-Sever-By",
                            "the caller's name must be printable UTF-8 text of at most %zu bytes",
                            sizeof(call->by) - 1);
    snprintf(call->by, sizeof(call->by), "%s", by);
    return 0;
}

[[nodiscard]]
static int check_if_match(struct api_call *call, struct error *error)
{
    const char *text = header_of(call->connection, MHD_HTTP_HEADER_IF_MATCH);
    if (!text || strcmp(text, "*") == 0)
        return 0;
    char digits[24] = "";
    size_t length = strlen(text);
    int64_t version = 0;
    if (length > 2 && length - 2 < sizeof(digits) && text[0] == '"' && text[length - 1] == '"')
        memcpy(digits, text + 1, length - 2);
    if (units_parse_integer(digits, 0, INT64_MAX, "version", &version, NULL) < 0)
        return error_set_at(error, -EINVAL, "If-Match",
                            "expected the ruleset's version in quotes, such as \"12\"");
    if ((uint64_t)version != api_current(call)->version)
        return error_set_at(error, -ESTALE, "If-Match",
                            "the ruleset has changed to version %llu: read it again",
                            (unsigned long long)api_current(call)->version);
    return 0;
}

struct query_check {
    const struct api_query *allowed; /* the allowed keys, or NULL */
    unsigned seen;                   /* Bit i is set once allowed[i] has occurred. */
    struct error *error;
    int code;
};

[[nodiscard]]
static int refuse_query_key(const struct query_check *check, const char *key)
{
    char keys[128] = "";
    size_t length = 0;
    for (const struct api_query *query = check->allowed; query && query->key; query++)
        length += (size_t)snprintf(keys + length, sizeof(keys) - length, "%s%s",
                                   length > 0 ? ", " : "the allowed keys are ", query->key);
    return error_set_at(check->error, -EINVAL, "", "unknown query key '%.64s'; %s", key,
                        length > 0 ? keys : "this endpoint takes no query");
}

static enum MHD_Result check_query_key(void *context, enum MHD_ValueKind kind, const char *key,
                                       const char *value)
{
    struct query_check *check = context;
    const struct api_query *found = check->allowed;
    (void)kind;
    while (found && found->key && strcmp(key, found->key) != 0)
        found++;
    if (!found || !found->key) {
        check->code = refuse_query_key(check, key);
    } else if (check->seen & (1u << (found - check->allowed))) {
        check->code = error_set_at(check->error, -EINVAL, "", "'%s' is given twice", key);
    } else if (!value || !value[0]) {
        check->code = error_set_at(check->error, -EINVAL, key, "the value is missing: write %s=%s",
                                   key, found->example);
    } else {
        check->seen |= 1u << (found - check->allowed);
    }
    return check->code < 0 ? MHD_NO : MHD_YES;
}

[[nodiscard]]
static int check_query(struct api_call *call, const struct api_path *path, struct error *error)
{
    struct query_check check = {.allowed = path->query, .error = error};
    MHD_get_connection_values(call->connection, MHD_GET_ARGUMENT_KIND, check_query_key, &check);
    return check.code;
}

static bool changes(const struct api_path *path)
{
    return strcmp(path->method, "GET") != 0;
}

static bool wants_body(const struct api_request *request)
{
    if (request->file)
        return false;
    if (request->for_toxiproxy)
        return request->code == 0 && toxiproxy_wants_body(&request->toxiproxy);
    return request->code == 0 && changes(request->path) &&
           strcmp(request->path->method, "DELETE") != 0;
}

bool api_is_read_only(const struct api_call *call)
{
    return call->api->options.tcp_read_only && !call->server->unix_socket;
}

/* Runs the checks that do not need the body. Returns 0 or a negative errno. */
[[nodiscard]]
static int check_headers(struct api_request *request, const struct api_server *server,
                         const char *url, const char *method)
{
    struct api_call *call = &request->call;
    struct error *error = &request->error;
    request->for_toxiproxy = toxiproxy_has(url);
    request->file = is_from_browser(call->connection) ? web_ui_find(method, url) : NULL;
    int code = check_host(server, call->connection, error);
    if (code == 0)
        code = check_origin(call->connection, error);
    if (code == 0 && !request->file && !is_trusted(request))
        code = check_token(server, call->connection, error);
    if (code == 0)
        code = api_check_namespace(call, error);
    if (code < 0 || request->file)
        return code;
    if (api_is_read_only(call) && strcmp(method, "GET") != 0 && strcmp(method, "HEAD") != 0)
        return error_set(error, -EPERM,
                         "this port is read-only: to inject faults by hand, use sever wrap --page, "
                         "or a severd without --tcp-read-only");
    if (request->for_toxiproxy) {
        toxiproxy_check(&request->toxiproxy, call->connection, method, url);
        return read_by(call, "toxiproxy", error);
    }
    request->path = api_find_path(method, url, call->name, request->outcome.allow,
                                  sizeof(request->outcome.allow), error);
    if (!request->path)
        return error->code;
    if (request->path->need)
        code = api_check_permissions(call, request->path->need, error);
    if (code == 0)
        code = check_query(call, request->path, error);
    return code < 0 ? code : read_by(call, "api", error);
}

static void forget_body(struct api_request *request)
{
    request->call.api->body_bytes -= request->body.length;
    text_free(&request->body);
}

static void take_body(struct api_request *request, const char *bytes, size_t length)
{
    struct api *api = request->call.api;
    if (!wants_body(request))
        return;
    if (request->body.length + length > WIRE_BODY_MAX)
        request->code = error_set(&request->error, -EFBIG,
                                  "a request body can have at most %d bytes", WIRE_BODY_MAX);
    else if (api->body_bytes + length > API_BODIES_MAX)
        request->code =
            error_set(&request->error, -EBUSY,
                      "the requests in progress have reached the limit of %d MiB: try again",
                      API_BODIES_MAX >> 20);
    if (request->code < 0) {
        forget_body(request);
        return;
    }
    text_append_bytes(&request->body, bytes, length);
    api->body_bytes += length;
    api->was_large |= request->body.length > LARGE_BYTES;
}

/* Does all the work between the last byte of a request and the first byte of its response. */
[[nodiscard]]
static int run_handler(struct api_request *request)
{
    struct api_call *call = &request->call;
    struct error *error = &request->error;
    if (request->code < 0)
        return request->code;
    if (call->wait)
        return request->path->handler(call, error);
    if (wants_body(request)) {
        call->body = wire_parse_object(text_get(&request->body), request->body.length, error);
        forget_body(request);
        if (!call->body)
            return error->code;
    }
    int code = changes(request->path) ? check_if_match(call, error) : 0;
    const struct api_backend *backend = &call->api->backend;
    if (code == 0 && backend->screen)
        code = backend->screen(backend->context, request->path->method, request->path->pattern,
                               call->body, error);
    return code < 0 ? code : request->path->handler(call, error);
}

static unsigned status_of(int code)
{
    switch (-code) {
    case ENOKEY:
        return MHD_HTTP_UNAUTHORIZED;
    case EPERM:
        return MHD_HTTP_FORBIDDEN;
    case ENOENT:
        return MHD_HTTP_NOT_FOUND;
    case EOPNOTSUPP:
        return MHD_HTTP_METHOD_NOT_ALLOWED;
    case EEXIST:
        return MHD_HTTP_CONFLICT;
    case ESTALE:
        return MHD_HTTP_PRECONDITION_FAILED;
    case EFBIG:
        return MHD_HTTP_CONTENT_TOO_LARGE;
    case EBUSY:
        return MHD_HTTP_SERVICE_UNAVAILABLE;
    case ETIME:
        return MHD_HTTP_GATEWAY_TIMEOUT;
    case EINVAL: /* Most of the following errors come from binding an address. */
    case E2BIG:
    case EADDRINUSE:
    case EADDRNOTAVAIL:
    case EACCES:
    case EAFNOSUPPORT:
    case ENAMETOOLONG:
    case ENOTDIR:
        return MHD_HTTP_BAD_REQUEST;
    default:
        return MHD_HTTP_INTERNAL_SERVER_ERROR;
    }
}

static json_t *encode_error(const struct error *error)
{
    const char *name = strerrorname_np(-error->code);
    return json_pack("{s:{s:o, s:o, s:s}}", "error", "message", api_json_text(error->message),
                     "place", api_json_text(error->place), "code", name ? name : "EIO");
}

/* Creates the response from call->text, which it takes over, or else from call->result. */
static struct MHD_Response *create_json_response(struct api_call *call)
{
    struct text *text = &call->text;
    if (text->length == 0 && call->result) {
        text->data = memory_must(json_dumps(call->result, WIRE_DUMP_FLAGS));
        text->length = strlen(text->data);
    }
    if (text->length == 0)
        return memory_must(MHD_create_response_from_buffer(0, NULL, MHD_RESPMEM_PERSISTENT));
    call->api->was_large |= text->length > LARGE_BYTES;
    struct MHD_Response *response = memory_must(
        MHD_create_response_from_buffer(text->length, text->data, MHD_RESPMEM_MUST_FREE));
    *text = (struct text){0};
    MHD_add_response_header(response, MHD_HTTP_HEADER_CONTENT_TYPE, "application/json");
    return response;
}

/* Adds the headers that both APIs share, sends the response and frees it. */
static enum MHD_Result send_response(struct api_call *call, unsigned status,
                                     struct MHD_Response *response)
{
    if (status == MHD_HTTP_UNAUTHORIZED) {
        MHD_add_response_header(response, MHD_HTTP_HEADER_WWW_AUTHENTICATE,
                                "Basic realm=\"severd\", charset=\"UTF-8\"");
        MHD_add_response_header(response, MHD_HTTP_HEADER_WWW_AUTHENTICATE,
                                "Bearer realm=\"severd\"");
    }
    MHD_add_response_header(response, MHD_HTTP_HEADER_CACHE_CONTROL, "no-store");
    MHD_add_response_header(response, "X-Content-Type-Options", "nosniff");
    enum MHD_Result result = MHD_queue_response(call->connection, status, response);
    MHD_destroy_response(response);
    return result;
}

static enum MHD_Result respond_toxiproxy(struct api_request *request)
{
    struct MHD_Response *response;
    unsigned status = status_of(request->code);
    if (request->code < 0)
        response = toxiproxy_refuse(status, request->error.message);
    else
        response = toxiproxy_respond(&request->toxiproxy, &request->call, &request->body, &status);
    if (!response)
        return MHD_YES; /* The body stays, so that it counts toward the limit for all bodies. */
    forget_body(request);
    return send_response(&request->call, status, response);
}

static enum MHD_Result send_outcome(struct api_call *call, const struct outcome *outcome)
{
    char etag[32];
    struct MHD_Response *response = call->response;
    if (!response)
        response = create_json_response(call);
    if (outcome->status < MHD_HTTP_BAD_REQUEST) {
        snprintf(etag, sizeof(etag), "\"%llu\"", (unsigned long long)api_current(call)->version);
        MHD_add_response_header(response, MHD_HTTP_HEADER_ETAG, etag);
    }
    if (outcome->status == MHD_HTTP_METHOD_NOT_ALLOWED)
        MHD_add_response_header(response, MHD_HTTP_HEADER_ALLOW, outcome->allow);
    return send_response(call, outcome->status, response);
}

static enum MHD_Result respond_native(struct api_request *request)
{
    struct api_call *call = &request->call;
    int code = run_handler(request);
    if (code == API_LATER)
        return MHD_YES;
    if (code < 0) {
        json_decref(call->result);
        call->result = encode_error(&request->error);
        request->outcome.status = status_of(code);
    } else {
        request->outcome.status = (unsigned)code;
    }
    enum MHD_Result result = send_outcome(call, &request->outcome);
    json_decref(call->result);
    json_decref(call->body);
    call->result = call->body = NULL;
    return result;
}

enum MHD_Result api_handle_request(void *context, struct MHD_Connection *connection,
                                   const char *url, const char *method, const char *version,
                                   const char *upload_data, size_t *upload_data_size,
                                   void **request_context)
{
    struct api_server *server = context;
    struct api_request *request = *request_context;
    (void)version;
    if (!request) {
        *request_context = request = memory_allocate_zeroed(1, sizeof(*request));
        request->call =
            (struct api_call){.api = server->api, .server = server, .connection = connection};
        api_set_deadline(connection, server->api->now_ns + REQUEST_NS);
        request->code = check_headers(request, server, url, method);
        return MHD_YES;
    }
    if (*upload_data_size == 0) {
        api_set_deadline(connection, server->api->now_ns + REQUEST_NS);
        if (request->file && request->code == 0)
            return send_response(&request->call, MHD_HTTP_OK, web_ui_respond(request->file));
        return request->for_toxiproxy ? respond_toxiproxy(request) : respond_native(request);
    }
    take_body(request, upload_data, *upload_data_size);
    *upload_data_size = 0;
    return MHD_YES;
}

void api_complete_request(void *context, struct MHD_Connection *connection, void **request_context,
                          enum MHD_RequestTerminationCode why)
{
    struct api_server *server = context;
    struct api_request *request = *request_context;
    (void)why;
    if (!request)
        return;
    api_set_deadline(connection, server->api->now_ns + REQUEST_NS);
    forget_body(request);
    toxiproxy_release(&request->toxiproxy);
    json_decref(request->call.body);
    free(request->call.wait);
    free(request);
    *request_context = NULL;
    if (server->api->was_large)
        malloc_trim(0); /* Return the memory, which the system under test may need. */
    server->api->was_large = false;
}
