/* This driver implements registers with range, put and txn of the v3 API's JSON gateway. A
 * transaction or a string append first reads all of its keys at one revision, and then writes the
 * new values if none of the keys has changed since. It thus takes effect atomically at its second
 * request or not at all, and only that request can have an unknown outcome.
 *
 * Each client has one curl handle, which keeps its connection. libcurl silently resends a request
 * when a reused connection closes without a response, and a write that is sent twice is two writes.
 * Operations therefore refuse a second attempt. Status queries are safe to repeat.
 *
 * A request is known not to have been sent as long as there was no connection.
 *
 * A client logs in (driver_password) only after a request was refused for lack of a token, and then
 * resends that request. A login needs a majority and takes longer than a liveness check may. */
#include <curl/curl.h>
#include <errno.h>
#include <jansson.h>
#include <poll.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/driver/driver.h"
#include "chaos/driver/etcd_codec.h"
#include "chaos/driver/responses.h"
#include "chaos/history/history.h"
#include "proxy/base/monotonic.h"

#define STATUS_PATH "/v3/maintenance/status"
#define ABORT_CHECK_NS (10 * NS_PER_MS)
enum { RESPONSE_MAX = 16 * 1024 * 1024, HTTP_OK = 200, HTTP_UNAUTHORIZED = 401 };

struct etcd_client {
    struct driver_endpoint endpoint;
    CURL *curl;
    struct curl_slist *headers; /* After a login, the last one holds the token. */
    char base[ADDRESS_TEXT_MAX + 8], interface[ADDRESS_TEXT_MAX + 8];
    struct text response;
    uint64_t next_abort_check_ns;
    unsigned attempts; /* how often the current request has had a connection */
};

static pthread_once_t curl_once = PTHREAD_ONCE_INIT;

static void start_curl(void)
{
    curl_global_init(CURL_GLOBAL_DEFAULT);
}

/* The token is NULL before a login. */
static void set_headers(struct etcd_client *self, const char *token)
{
    struct text authorization = {0};
    curl_slist_free_all(self->headers);
    self->headers = memory_must(curl_slist_append(NULL, "Content-Type: application/json"));
    self->headers = memory_must(curl_slist_append(self->headers, "Expect:"));
    if (token) {
        text_append(&authorization, "Authorization: %s", token);
        self->headers = memory_must(curl_slist_append(self->headers, text_get(&authorization)));
    }
    text_free(&authorization);
}

static void *open_client(const struct driver_endpoint *endpoint)
{
    struct etcd_client *self = memory_allocate_zeroed(1, sizeof(*self));
    char text[ADDRESS_TEXT_MAX];
    pthread_once(&curl_once, start_curl);
    self->endpoint = *endpoint;
    self->curl = memory_must(curl_easy_init());
    set_headers(self, NULL);
    snprintf(self->base, sizeof(self->base), "http://%s", address_format(endpoint->target, text));
    if (endpoint->source) {
        struct address source = *endpoint->source;
        address_set_port(&source, 0);
        snprintf(self->interface, sizeof(self->interface), "host!%s",
                 address_format(&source, text));
        char *port = strrchr(self->interface, ':');
        if (port)
            *port = '\0';
    }
    return self;
}

static void close_client(void *client)
{
    struct etcd_client *self = client;
    curl_easy_cleanup(self->curl);
    curl_slist_free_all(self->headers);
    text_free(&self->response);
    free(self);
}

static size_t collect_body(char *data, size_t size, size_t count, void *context)
{
    struct text *response = context;
    if (response->length + size * count > RESPONSE_MAX)
        return 0;
    text_append_bytes(response, data, size * count);
    return size * count;
}

/* libcurl calls this about ten times for each request, so most calls skip the system call. */
static int look_for_abort(void *context, curl_off_t down_total, curl_off_t down,
                          curl_off_t up_total, curl_off_t up)
{
    struct etcd_client *self = context;
    uint64_t now_ns = monotonic_now_ns();
    struct pollfd abort = {.fd = self->endpoint.abort_fd, .events = POLLIN};
    (void)down_total, (void)down, (void)up_total, (void)up;
    if (now_ns < self->next_abort_check_ns)
        return 0;
    if (poll(&abort, 1, 0) == 1)
        return 1;
    self->next_abort_check_ns = now_ns + ABORT_CHECK_NS;
    return 0;
}

static int allow_one_attempt(void *context, char *peer, char *own, int peer_port, int own_port)
{
    struct etcd_client *self = context;
    (void)peer, (void)own, (void)peer_port, (void)own_port;
    return self->attempts++ ? CURL_PREREQFUNC_ABORT : CURL_PREREQFUNC_OK;
}

[[nodiscard]]
static int code_of(CURLcode result)
{
    switch (result) {
    case CURLE_OK:
        return 0;
    case CURLE_OPERATION_TIMEDOUT:
        return -ETIMEDOUT;
    case CURLE_ABORTED_BY_CALLBACK:
        return -ECANCELED;
    case CURLE_COULDNT_CONNECT:
        return -ECONNREFUSED;
    case CURLE_GOT_NOTHING:
    case CURLE_RECV_ERROR:
    case CURLE_SEND_ERROR:
        return -ECONNRESET;
    default:
        return -EPROTO;
    }
}

static void set_options(struct etcd_client *self, const char *url, const char *body, bool once,
                        long timeout_ms)
{
    CURL *curl = self->curl;
    curl_easy_reset(curl);
    curl_easy_setopt(curl, CURLOPT_URL, url);
    curl_easy_setopt(curl, CURLOPT_NOPROXY, "*");
    curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(curl, CURLOPT_HTTPHEADER, self->headers);
    curl_easy_setopt(curl, CURLOPT_POSTFIELDS, body);
    curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, collect_body);
    curl_easy_setopt(curl, CURLOPT_WRITEDATA, &self->response);
    curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, timeout_ms);
    curl_easy_setopt(curl, CURLOPT_XFERINFOFUNCTION, look_for_abort);
    curl_easy_setopt(curl, CURLOPT_XFERINFODATA, self);
    curl_easy_setopt(curl, CURLOPT_NOPROGRESS, 0L);
    curl_easy_setopt(curl, CURLOPT_PREREQDATA, self);
    if (once)
        curl_easy_setopt(curl, CURLOPT_PREREQFUNCTION, allow_one_attempt);
    if (self->interface[0])
        curl_easy_setopt(curl, CURLOPT_INTERFACE, self->interface);
}

/* Sends one request, and stores the body of the response in the client. With `once` it is never
 * sent twice, and *sent is set if the server may have seen it. */
[[nodiscard]]
static int request(struct etcd_client *self, const char *path, const char *body, bool once,
                   uint64_t deadline_ns, long *status, bool *sent)
{
    char url[sizeof(self->base) + 64];
    uint64_t now_ns = monotonic_now_ns();
    self->attempts = 0;
    *sent = false;
    *status = 0;
    self->next_abort_check_ns = 0;
    text_clear(&self->response);
    if (now_ns + NS_PER_MS >= deadline_ns)
        return -ETIMEDOUT;
    snprintf(url, sizeof(url), "%s%s", self->base, path);
    set_options(self, url, body, once, (long)((deadline_ns - now_ns) / NS_PER_MS));
    int code = code_of(curl_easy_perform(self->curl));
    curl_easy_getinfo(self->curl, CURLINFO_RESPONSE_CODE, status);
    *sent = self->attempts > 0;
    return self->attempts > 1 || (*sent && code == -ECONNREFUSED) ? -ECONNRESET : code;
}

/* Fetches a token. Unless *status is 200, the response explains why the login failed. */
[[nodiscard]]
static int log_in(struct etcd_client *self, uint64_t deadline_ns, long *status)
{
    bool sent;
    json_t *credentials = json_pack("{s:s, s:s}", "name", driver_user() ? driver_user() : "root",
                                    "password", driver_password());
    char *body = json_dumps(credentials, JSON_COMPACT);
    set_headers(self, NULL);
    int code = body ? request(self, "/v3/auth/authenticate", body, true, deadline_ns, status, &sent)
                    : -EINVAL;
    if (code == 0) {
        json_t *response = json_loadb(text_get(&self->response), self->response.length, 0, NULL);
        set_headers(self, json_string_value(json_object_get(response, "token")));
        json_decref(response);
    }
    free(body);
    json_decref(credentials);
    return code;
}

/* Returns whether the last request was refused for lack of a token. It then had no effect. */
static bool wants_token(const struct etcd_client *self, long status)
{
    return status == HTTP_UNAUTHORIZED ||
           (status != HTTP_OK && strstr(text_get(&self->response), "user name is empty"));
}

/* Sends the request, and logs in if etcd requires it. */
[[nodiscard]]
static int post(struct etcd_client *self, const char *path, const char *body, bool once,
                uint64_t deadline_ns, long *status, bool *sent)
{
    int code = request(self, path, body, once, deadline_ns, status, sent);
    if (code < 0 || !driver_password() || !wants_token(self, *status))
        return code;
    *sent = false;
    code = log_in(self, deadline_ns, status);
    if (code < 0 || *status != HTTP_OK)
        return code;
    return request(self, path, body, once, deadline_ns, status, sent);
}

/* Sends the operation's request, and sets its outcome. */
[[nodiscard]]
static int send_operation(struct etcd_client *self, const char *path, const struct text *body,
                          struct history_operation *operation, uint64_t deadline_ns)
{
    long status;
    bool sent;
    int code = post(self, path, text_get(body), true, deadline_ns, &status, &sent);
    if (code == 0) {
        etcd_codec_interpret(operation, status, text_get(&self->response), self->response.length);
        if (operation->is_garbage)
            responses_offer(text_get(&self->response), self->response.length);
        return 0;
    }
    const char *reason = code == -ETIMEDOUT ? (sent ? HISTORY_TIMED_OUT : HISTORY_CONNECT_TIMED_OUT)
                         : code == -ECONNREFUSED ? "connection refused"
                         : code == -ECONNRESET   ? "connection closed"
                                                 : strerror(-code);
    outcome_set_reason(operation, reason, strlen(reason));
    operation->outcome =
        !sent || operation->function == HISTORY_READ ? HISTORY_FAIL : HISTORY_UNKNOWN;
    return code;
}

/* Processes the response to the reads, and appends a request to *writes if there is anything to
 * write. It returns a negative errno if the operation cannot continue. */
typedef int (*response_fn)(const char *prefix, void *context, const char *body, size_t length,
                           struct text *writes);

[[nodiscard]]
static int read_and_write(struct etcd_client *self, struct history_operation *operation,
                          const struct text *reads, response_fn on_response, void *context,
                          uint64_t deadline_ns)
{
    static const char path[] = "/v3/kv/txn";
    struct history_operation step = {.function = HISTORY_READ};
    struct text writes = {0};
    int code = send_operation(self, path, reads, &step, deadline_ns);
    int taken = 0;
    if (step.outcome == HISTORY_OK)
        taken = on_response(driver_prefix(&self->endpoint), context, text_get(&self->response),
                            self->response.length, &writes);
    if (taken < 0)
        outcome_refuse(&step, "unexpected answer");
    if (step.outcome == HISTORY_OK && writes.length > 0) {
        step.function = HISTORY_CAS;
        code = send_operation(self, path, &writes, &step, deadline_ns);
    }
    if (step.outcome == HISTORY_MISMATCH)
        outcome_refuse(&step, OUTCOME_CONFLICT);
    operation->outcome = step.outcome;
    if (!operation->is_garbage)
        outcome_set_reason(operation, step.reason, strlen(step.reason));
    if (taken == -EPROTO)
        outcome_set_garbage(operation, text_get(&self->response), self->response.length);
    if (operation->is_garbage)
        responses_offer(text_get(&self->response), self->response.length);
    if (taken == -ERANGE)
        outcome_decline(operation);
    text_free(&writes);
    return code;
}

[[nodiscard]]
static int take_string(const char *prefix, void *context, const char *body, size_t length,
                       struct text *writes)
{
    return etcd_codec_take_get(prefix, context, body, length, writes);
}

[[nodiscard]]
static int send_single(struct etcd_client *self, struct history_operation *operation,
                       uint64_t deadline_ns)
{
    struct text body = {0};
    const char *path = etcd_codec_build(driver_prefix(&self->endpoint), operation, &body);
    int code = send_operation(self, path, &body, operation, deadline_ns);
    text_free(&body);
    return code;
}

/* etcd's Lock call blocks while the lock is held. The client gives up while it still has time to
 * revoke its lease, and before that lease needs a renewal. A successful revocation distinguishes a
 * busy lock from a cluster that does not respond. */
[[nodiscard]]
static int wait_for_lock(struct etcd_client *self, struct history_operation *operation,
                         uint64_t deadline_ns)
{
    uint64_t now_ns = monotonic_now_ns(), renewal_ns = operation->lease_ms * NS_PER_MS / 3;
    uint64_t wait_ns = deadline_ns > now_ns ? (deadline_ns - now_ns) / 2 : 0;
    if (renewal_ns && renewal_ns < wait_ns)
        wait_ns = renewal_ns;
    int code = send_single(self, operation, now_ns + wait_ns);
    if (code != -ETIMEDOUT)
        return code;
    struct history_operation release = {.function = HISTORY_RELEASE, .value = operation->value};
    code = send_single(self, &release, deadline_ns);
    if (operation->outcome == HISTORY_UNKNOWN && history_is_answered(&release)) {
        operation->outcome = HISTORY_MISMATCH;
        operation->reason[0] = '\0';
    }
    return code;
}

[[nodiscard]]
static int acquire(struct etcd_client *self, struct history_operation *operation,
                   uint64_t deadline_ns)
{
    struct history_operation grant = {.function = HISTORY_WRITE};
    struct text body = {0};
    etcd_codec_build_grant(driver_prefix(&self->endpoint), operation, &body);
    int code = send_operation(self, "/v3/lease/grant", &body, &grant, deadline_ns);
    text_free(&body);
    if (grant.outcome == HISTORY_OK)
        return wait_for_lock(self, operation, deadline_ns);
    outcome_refuse(operation, grant.reason); /* A lease alone locks nothing. */
    return code;
}

[[nodiscard]]
static int operate(void *client, struct history_operation *operation, uint64_t deadline_ns)
{
    struct etcd_client *self = client;
    if (operation->function == HISTORY_ACQUIRE)
        return acquire(self, operation, deadline_ns);
    if (operation->function != HISTORY_GET && operation->function != HISTORY_APPEND)
        return send_single(self, operation, deadline_ns);
    struct text body = {0};
    etcd_codec_build_get(driver_prefix(&self->endpoint), operation, &body);
    int code = read_and_write(self, operation, &body, take_string, operation, deadline_ns);
    text_free(&body);
    return code;
}

[[nodiscard]]
static int take_reads(const char *prefix, void *context, const char *body, size_t length,
                      struct text *writes)
{
    return etcd_codec_take_reads(prefix, context, body, length, writes);
}

[[nodiscard]]
static int transact(void *client, struct history_operation *operation, struct txn_history *txns,
                    uint64_t deadline_ns)
{
    const struct etcd_client *self = client;
    struct text reads = {0};
    etcd_codec_build_reads(driver_prefix(&self->endpoint), txns, &reads);
    int code = read_and_write(client, operation, &reads, take_reads, txns, deadline_ns);
    text_free(&reads);
    return code;
}

[[nodiscard]]
static int read_status(void *client, uint64_t deadline_ns, struct text *out)
{
    struct etcd_client *self = client;
    long status;
    bool sent;
    int code = post(self, STATUS_PATH, "{}", false, deadline_ns, &status, &sent);
    if (code == 0 && status != HTTP_OK) {
        struct text message = {0};
        etcd_codec_append_error(status, text_get(&self->response), self->response.length, &message);
        driver_describe_refusal(text_get(&message), message.length, out);
        text_free(&message);
        return -EPROTO;
    }
    return code < 0
               ? code
               : etcd_codec_describe_status(text_get(&self->response), self->response.length, out);
}

static bool ping(void *client, uint64_t deadline_ns)
{
    long status;
    bool sent;
    return request(client, STATUS_PATH, "{}", false, deadline_ns, &status, &sent) == 0 &&
           (status == HTTP_OK || wants_token(client, status));
}

[[nodiscard]]
static int prepare(void *client, unsigned keys, const char *node, uint64_t deadline_ns,
                   struct error *error)
{
    /* This range, from "k0" to "k:", covers the keys of all workloads. An application may own the
     * others. */
    static const char all[] = "{\"key\":\"azA=\",\"range_end\":\"azo=\",\"limit\":1}";
    struct etcd_client *self = client;
    long status;
    bool sent;
    struct text first = {0};
    const char *prefix = driver_prefix(&self->endpoint);
    (void)keys;
    if (*prefix) /* Keys without the prefix belong to the user, and are not read. */
        etcd_codec_build(prefix, &(struct history_operation){.function = HISTORY_READ, .key = "k1"},
                         &first);
    int code = post(self, "/v3/kv/range", *prefix ? text_get(&first) : all, false, deadline_ns,
                    &status, &sent);
    text_free(&first);
    if (code == 0 && status != HTTP_OK) {
        struct text message = {0};
        etcd_codec_append_error(status, text_get(&self->response), self->response.length, &message);
        error_set(error, 0, "%s answers '%s'%s", node, text_get(&message),
                  driver_advise_login(text_get(&message)));
        text_free(&message);
    }
    if (code < 0 || status != HTTP_OK)
        return code == -ECANCELED ? code : 0;
    json_t *response = json_loadb(text_get(&self->response), self->response.length, 0, NULL);
    bool is_valid = json_is_object(json_object_get(response, "header"));
    bool empty = json_array_size(json_object_get(response, "kvs")) == 0;
    json_decref(response);
    if (is_valid && !empty)
        return error_set(
            error, -EEXIST,
            "%s already has keys like k1: an experiment must start with an empty cluster", node);
    return is_valid;
}

const struct driver driver_etcd = {
    .reports_applied_term = true,
    .open = open_client,
    .close = close_client,
    .operate = operate,
    .transact = transact,
    .read_status = read_status,
    .ping = ping,
    .prepare = prepare,
};
