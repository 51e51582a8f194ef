#include "chaos/clients/http.h"

#include <errno.h>
#include <string.h>

#include "chaos/clients/sockets.h"
#include "chaos/clients/tls.h"
#include "proxy/base/memory.h"

enum {
    BODY_MAX = 4 << 20,
    BAD_REQUEST = 400,
    UNAUTHORIZED = 401,
    FORBIDDEN = 403,
    NOT_FOUND = 404
};

static size_t collect(char *bytes, size_t size, size_t count, void *context)
{
    struct text *body = context;
    text_append_bytes(body, bytes, size * count);
    return body->length <= BODY_MAX ? size * count : 0;
}

CURL *client_http_handle(void)
{
    static CURL *handle;
    if (handle)
        return handle;
    handle = memory_must(curl_easy_init());
    curl_easy_setopt(handle, CURLOPT_NOPROXY, "*");
    curl_easy_setopt(handle, CURLOPT_TIMEOUT, (long)CLIENT_TIMEOUT_S);
    curl_easy_setopt(handle, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
    curl_easy_setopt(handle, CURLOPT_SSL_VERIFYPEER, 0L);
    curl_easy_setopt(handle, CURLOPT_SSL_VERIFYHOST, 0L);
    curl_easy_setopt(handle, CURLOPT_WRITEFUNCTION, collect);
    return handle;
}

static CURLcode transfer(const struct client_request *request, struct text *body)
{
    CURL *handle = client_http_handle();
    struct curl_slist *headers = request->header ? curl_slist_append(NULL, request->header) : NULL;
    struct text url = {0};
    client_append_origin(tls_is_used() ? "https" : "http", request->host, &url);
    text_append(&url, "%s%s%s", request->path, request->key ?: "", request->query ?: "");
    curl_easy_setopt(handle, CURLOPT_URL, text_get(&url));
    curl_easy_setopt(handle, CURLOPT_POSTFIELDS, request->body);
    if (!request->body)
        curl_easy_setopt(handle, CURLOPT_HTTPGET, 1L);
    curl_easy_setopt(handle, CURLOPT_CUSTOMREQUEST, request->method);
    curl_easy_setopt(handle, CURLOPT_HTTPHEADER, headers);
    curl_easy_setopt(handle, CURLOPT_WRITEDATA, body);
    CURLcode result = curl_easy_perform(handle);
    curl_slist_free_all(headers);
    text_free(&url);
    return result;
}

/* A port with TLS closes the connection, or responds with an alert, status 400 or a redirect. */
static bool may_be_misunderstood(CURLcode result)
{
    long status = 0;
    curl_easy_getinfo(client_http_handle(), CURLINFO_RESPONSE_CODE, &status);
    if (result == CURLE_OK)
        return status == BAD_REQUEST || status / 100 == 3;
    return result != CURLE_COULDNT_CONNECT && result != CURLE_OPERATION_TIMEDOUT;
}

[[nodiscard]]
static int classify(long status)
{
    if (status == UNAUTHORIZED || status == FORBIDDEN)
        return -EACCES;
    return status == NOT_FOUND ? -ENOENT : -EIO;
}

/* curl repeats a request if a reused connection dies, so even a failure to connect may follow a
 * request that was sent. */
int client_http_send(struct client_request request, struct text *response, struct error *error)
{
    struct text body = {0};
    long status = 0, sent_bytes = 0;
    int code = 0;
    request.host = request.host ?: client_host();
    CURLcode result = transfer(&request, &body);
    if (may_be_misunderstood(result) && tls_detect(request.host)) {
        text_clear(&body);
        result = transfer(&request, &body);
    }
    if (result == CURLE_OK && !may_be_misunderstood(result))
        tls_note_success();
    curl_easy_getinfo(client_http_handle(), CURLINFO_RESPONSE_CODE, &status);
    curl_easy_getinfo(client_http_handle(), CURLINFO_REQUEST_SIZE, &sent_bytes);
    if (result != CURLE_OK)
        code = error_set(error, sent_bytes ? -EIO : -EAGAIN, "%s", curl_easy_strerror(result));
    else if (status / 100 != 2)
        code = error_set(error, classify(status), "HTTP %ld %.300s", status,
                         strstr(text_get(&body), "<Code>") ?: text_get(&body));
    else if (response)
        text_append_bytes(response, text_get(&body), body.length);
    if (result != CURLE_OK)
        tls_explain_failure(error);
    text_free(&body);
    return code;
}

json_t *client_http_read_json(struct client_request request, struct error *error)
{
    struct text body = {0};
    int code = client_http_send(request, &body, error);
    json_t *value = code < 0 ? NULL : json_loads(text_get(&body), JSON_DECODE_ANY, NULL);
    if (code == 0 && !value)
        error_set(error, -EPROTO, "the response to %s is not JSON", request.path);
    text_free(&body);
    return value;
}
