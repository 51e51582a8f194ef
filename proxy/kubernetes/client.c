/* Sends requests through one libcurl multi handle. They use HTTP/1.1, where a timeout also closes
 * the connection. With HTTP/2, later requests would be sent over the same dead connection. */
#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "proxy/base/foreign_json.h"
#include "proxy/base/kernel_file.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/version.h"
#include "proxy/kubernetes/internal.h"
#include "proxy/kubernetes/resource.h"
#include "proxy/wire/codec.h"

#define CALL_TIMEOUT_NS (10 * NS_PER_S)
#define SECOND_NS ((int64_t)NS_PER_S)

enum { RESPONSE_MAX = 64 << 20, TOKEN_MAX = 16384, DEPTH_MAX = 64, DESCRIPTORS_MAX = 64 };

const char *kube_account_directory(void)
{
    return getenv("SEVER_KUBERNETES_ACCOUNT") ?: "/var/run/secrets/kubernetes.io/serviceaccount";
}

int kube_client_create(const char *socket, struct kube_client **client, struct error *error)
{
    const char *host = getenv("KUBERNETES_SERVICE_HOST");
    const char *port = getenv("KUBERNETES_SERVICE_PORT") ?: "443";
    socket = socket ?: getenv("SEVER_KUBERNETES_SOCKET");
    if (!socket && !host)
        return error_set(error, -ENOENT,
                         "KUBERNETES_SERVICE_HOST is not set: run this program in a pod");
    struct kube_client *made = memory_allocate_zeroed(1, sizeof(*made));
    made->multi = memory_must(curl_multi_init());
    made->random.key = random_key_fold((uint64_t)wall_now_ns(), (uint64_t)getpid());
    if (socket) {
        text_append(&made->socket, "%s", socket);
        text_append(&made->base, "http://localhost");
    } else {
        text_append(&made->account, "%s", kube_account_directory());
        text_append(&made->base, strchr(host, ':') ? "https://[%s]:%s" : "https://%s:%s", host,
                    port);
    }
    *client = made;
    return 0;
}

void kube_client_destroy(struct kube_client *client)
{
    if (!client)
        return;
    curl_multi_cleanup(client->multi);
    text_free(&client->base);
    text_free(&client->socket);
    text_free(&client->account);
    free(client);
}

int64_t kube_now_ns(const struct kube_client *client)
{
    return wall_now_ns() + client->clock_offset_ns;
}

/* One user's object must not make a whole list unreadable. An integer that is too large for jansson
 * therefore becomes a real number, and containers that are nested too deeply become empty. */
json_t *kube_parse(char *text)
{
    bool quoted = false, escaped = false;
    int depth = 0;
    foreign_json_normalize(text);
    for (char *at = text; *at; at++) {
        if (!quoted && isdigit((unsigned char)*at) && depth <= DEPTH_MAX) {
            size_t digits = strspn(at, "0123456789"), length = strspn(at, "0123456789.eE+-");
            if (digits == length &&
                (digits > 19 || (digits == 19 && strncmp(at, "9223372036854775807", 19) > 0)))
                memcpy(at + digits - 2, "e2", 2);
            at += length - 1;
        }
        depth -= !quoted && strchr("]}", *at);
        bool hidden = depth > DEPTH_MAX;
        depth += !quoted && strchr("[{", *at);
        quoted ^= *at == '"' && !escaped;
        escaped = *at == '\\' && !escaped;
        if (hidden)
            *at = ' ';
    }
    json_t *json = json_loads(text, 0, NULL);
    if (json_is_object(json))
        return json;
    json_decref(json);
    return NULL;
}

int kube_refusal(int64_t status, json_t *explanation, struct error *error)
{
    static const int codes[] = {[400] = EINVAL, [401] = EACCES, [403] = EACCES, [404] = ENOENT,
                                [409] = EEXIST, [410] = ESTALE, [422] = EINVAL};
    int code = status >= 0 && status <= 422 && codes[status] ? -codes[status] : -EIO;
    const char *message = kube_text(explanation, "message");
    return error_set(error, code, "the Kubernetes API server responded with status %d%s%.300s%s",
                     (int)status, message[0] ? ": " : "", message,
                     status == 401   ? "; check your credentials"
                     : status == 403 ? "; ask the cluster's administrator for this permission"
                                     : "");
}

/* Compares the local clock with the server's Date header, which has whole seconds and was written
 * between the request and now. */
static void compare_clocks(struct kube_call *call, const char *date)
{
    time_t seconds = curl_getdate(date, NULL);
    if (seconds <= 0 || seconds > UINT32_MAX)
        return;
    int64_t date_ns = seconds * SECOND_NS + SECOND_NS / 2, *offset = &call->client->clock_offset_ns;
    int64_t least_ns = date_ns - wall_now_ns(), most_ns = date_ns - call->started_at_ns;
    if (*offset < least_ns - 2 * SECOND_NS || *offset > most_ns + 2 * SECOND_NS)
        *offset = llabs(least_ns) < 2 * SECOND_NS ? 0 : least_ns;
}

static size_t take_header(char *bytes, size_t size, size_t count, void *context)
{
    struct kube_call *call = context;
    char line[64];
    snprintf(line, sizeof(line), "%.*s", (int)(size * count), bytes);
    if (strncasecmp(line, "Date:", 5) == 0)
        compare_clocks(call, line + 5);
    curl_easy_getinfo(call->curl, CURLINFO_RESPONSE_CODE, &call->status);
    return size * count;
}

static size_t take_body(char *bytes, size_t size, size_t count, void *context)
{
    struct kube_call *call = context;
    if (call->received.length > RESPONSE_MAX)
        return 0;
    text_append_bytes(&call->received, bytes, size * count);
    return size * count;
}

static void send_call(struct kube_call *call)
{
    struct kube_client *client = call->client;
    if (client->account.length) {
        char path[PATH_MAX], token[TOKEN_MAX];
        snprintf(path, sizeof(path), "%s/token", text_get(&client->account));
        token[strcspn(kernel_file_read(path, token, sizeof(token)), "\r\n")] = '\0';
        curl_easy_setopt(call->curl, CURLOPT_HTTPAUTH, CURLAUTH_BEARER);
        curl_easy_setopt(call->curl, CURLOPT_XOAUTH2_BEARER, token);
        snprintf(path, sizeof(path), "%s/ca.crt", text_get(&client->account));
        curl_easy_setopt(call->curl, CURLOPT_CAINFO, path);
        curl_easy_setopt(call->curl, CURLOPT_CAPATH, NULL);
    } else {
        curl_easy_setopt(call->curl, CURLOPT_UNIX_SOCKET_PATH, text_get(&client->socket));
    }
    curl_easy_setopt(call->curl, CURLOPT_FRESH_CONNECT, (long)client->reconnect);
    text_clear(&call->received);
    call->status = 0;
    call->retry_ns = 0;
    call->started_at_ns = wall_now_ns();
    curl_multi_add_handle(client->multi, call->curl);
}

struct kube_call *kube_call_start(struct kube_client *client, const char *method, const char *path,
                                  json_t *body)
{
    struct kube_call *call = memory_allocate(sizeof(*call));
    struct text url = {0};
    CURL *curl = memory_must(curl_easy_init());
    const char *type = strcmp(method, "PATCH") != 0 ? "Content-Type: application/json"
                       : json_is_array(body)        ? "Content-Type: application/json-patch+json"
                                                    : "Content-Type: application/merge-patch+json";
    *call = (struct kube_call){
        .next = client->calls,
        .client = client,
        .curl = curl,
        .headers = curl_slist_append(curl_slist_append(NULL, type), "Expect:"),
        .deadline_ns = monotonic_now_ns() + CALL_TIMEOUT_NS,
        .result.code = -EINPROGRESS,
    };
    client->calls = call;
    text_append(&url, "%s%s", text_get(&client->base), path);
    curl_easy_setopt(curl, CURLOPT_URL, text_get(&url));
    text_free(&url);
    curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, method);
    curl_easy_setopt(curl, CURLOPT_HTTPHEADER, call->headers);
    curl_easy_setopt(curl, CURLOPT_USERAGENT, "sever/" SEVER_VERSION);
    curl_easy_setopt(curl, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
    curl_easy_setopt(curl, CURLOPT_ACCEPT_ENCODING, ""); /* The server compresses large lists. */
    curl_easy_setopt(curl, CURLOPT_PROXY, "");
    curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT, 5L);
    curl_easy_setopt(curl, CURLOPT_TCP_KEEPALIVE, 1L);
    curl_easy_setopt(curl, CURLOPT_TCP_KEEPIDLE, 10L);
    curl_easy_setopt(curl, CURLOPT_TCP_KEEPINTVL, 1L);
    curl_easy_setopt(curl, CURLOPT_HEADERFUNCTION, take_header);
    curl_easy_setopt(curl, CURLOPT_HEADERDATA, call);
    curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, take_body);
    curl_easy_setopt(curl, CURLOPT_WRITEDATA, call);
    curl_easy_setopt(curl, CURLOPT_PRIVATE, call);
    if (body) {
        char *dump = memory_must(json_dumps(body, WIRE_DUMP_FLAGS));
        curl_easy_setopt(curl, CURLOPT_COPYPOSTFIELDS, dump);
        free(dump);
    }
    send_call(call);
    return call;
}

void kube_call_free(struct kube_call *call)
{
    if (!call)
        return;
    struct kube_call **link = &call->client->calls;
    while (*link != call)
        link = &(*link)->next;
    *link = call->next;
    curl_multi_remove_handle(call->client->multi, call->curl);
    curl_easy_cleanup(call->curl);
    curl_slist_free_all(call->headers);
    text_free(&call->received);
    free(call);
}

static void finish_call(struct kube_call *call, CURLcode outcome)
{
    curl_off_t pause_s = 0;
    curl_easy_getinfo(call->curl, CURLINFO_RETRY_AFTER, &pause_s);
    curl_multi_remove_handle(call->client->multi, call->curl);
    call->client->reconnect = outcome != CURLE_OK;
    call->result.code = 0;
    if (outcome != CURLE_OK) {
        error_set(&call->result, -ECONNREFUSED, "the Kubernetes API server is unreachable: %s",
                  curl_easy_strerror(outcome));
    } else if (call->status / 100 != 2) {
        json_t *explanation = call->received.data ? kube_parse(call->received.data) : NULL;
        const char *plain = text_get(&call->received);
        if (!explanation && call->status >= 500) /* A proxy explains its failure in plain text. */
            error_set(&call->result, -ECONNREFUSED,
                      "the Kubernetes API server is unreachable: %.*s", (int)strcspn(plain, "\n"),
                      plain);
        else
            (void)kube_refusal(call->status, explanation, &call->result);
        json_decref(explanation);
        if (call->status == 429 || (call->status >= 500 && pause_s > 0))
            call->retry_ns = monotonic_now_ns() + (uint64_t)MIN(MAX(pause_s, 1), 300) * NS_PER_S;
        if (call->retry_ns && call->retry_ns < call->deadline_ns)
            call->result.code = -EINPROGRESS;
    }
}

/* Retries the calls whose Retry-After has passed, and ends those that have timed out. Returns the
 * time of the next retry or timeout. */
static uint64_t advance_calls(struct kube_client *client)
{
    uint64_t now_ns = monotonic_now_ns(), next_ns = UINT64_MAX;
    for (struct kube_call *call = client->calls; call; call = call->next) {
        if (call->result.code != -EINPROGRESS)
            continue;
        if (now_ns >= call->deadline_ns)
            finish_call(call, CURLE_OPERATION_TIMEDOUT);
        else if (call->retry_ns && now_ns >= call->retry_ns)
            send_call(call);
        next_ns = MIN(next_ns, call->retry_ns ?: call->deadline_ns);
    }
    return next_ns;
}

void kube_client_wait(struct kube_client *client, const int *fds, size_t count,
                      uint64_t deadline_ns)
{
    struct curl_waitfd waits[DESCRIPTORS_MAX];
    int left;
    count = MIN(count, DESCRIPTORS_MAX);
    for (size_t i = 0; i < count; i++)
        waits[i] = (struct curl_waitfd){.fd = fds[i], .events = CURL_WAIT_POLLIN};
    uint64_t now_ns = monotonic_now_ns(), next_ns = MIN(deadline_ns, client->due_ns);
    uint64_t wait_ms = next_ns > now_ns ? (next_ns - now_ns - 1) / NS_PER_MS + 1 : 0;
    curl_multi_poll(client->multi, waits, (unsigned)count, (int)MIN(wait_ms, 10000), NULL);
    curl_multi_perform(client->multi, &left);
    for (const CURLMsg *done; (done = curl_multi_info_read(client->multi, &left));) {
        char *call = NULL;
        curl_easy_getinfo(done->easy_handle, CURLINFO_PRIVATE, &call);
        finish_call((struct kube_call *)(void *)call, done->data.result);
    }
    next_ns = kube_watches_advance(client);
    uint64_t calls_ns = advance_calls(client);
    client->due_ns = MIN(next_ns, calls_ns);
}

int kube_call_result(const struct kube_call *call, json_t **response, struct error *error)
{
    if (call->result.code)
        return error_set(error, call->result.code, "%s", call->result.message);
    if (response && !(*response = call->received.data ? kube_parse(call->received.data) : NULL))
        return error_set(error, -EPROTO, "the Kubernetes API server's response is not JSON");
    return 0;
}

int kube_request(struct kube_client *client, const char *method, const char *path, json_t *body,
                 json_t **response, struct error *error)
{
    struct kube_call *call = kube_call_start(client, method, path, body);
    while (call->result.code == -EINPROGRESS)
        kube_client_wait(client, NULL, 0, UINT64_MAX);
    int code = kube_call_result(call, response, error);
    kube_call_free(call);
    return code;
}
