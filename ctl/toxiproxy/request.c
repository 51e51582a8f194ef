#include "ctl/toxiproxy/request.h"

#include <errno.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include <curl/curl.h>

#include "proxy/base/json_text.h"
#include "proxy/base/text.h"
#include "proxy/base/version.h"

enum { TIMEOUT_S = 30, RESPONSE_MAX = 256 << 20 };

static size_t collect(char *bytes, size_t size, size_t count, void *context)
{
    struct text *received = context;
    if (received->length + size * count > RESPONSE_MAX)
        return 0;
    text_append_bytes(received, bytes, size * count);
    return size * count;
}

static void set_url(CURL *curl, const char *base, const char *const segments[])
{
    struct text url = {0};
    bool has_scheme = strncmp(base, "http://", 7) == 0 || strncmp(base, "https://", 8) == 0;
    size_t length = strlen(base);
    text_append(&url, "%s%.*s/proxies", has_scheme ? "" : "http://",
                (int)(length - (length && base[length - 1] == '/')), base);
    for (; *segments; segments++) {
        char *escaped = memory_must(curl_easy_escape(curl, *segments, 0));
        text_append(&url, "/%s", escaped);
        curl_free(escaped);
    }
    curl_easy_setopt(curl, CURLOPT_URL, text_get(&url));
    curl_easy_setopt(curl, CURLOPT_PATH_AS_IS, 1L);
    text_free(&url);
}

static struct curl_slist *list_headers(const char *token)
{
    struct text bearer = {0};
    struct curl_slist *headers = curl_slist_append(NULL, "Content-Type: application/json");
    headers = curl_slist_append(headers, "User-Agent: toxiproxy-cli/" TOXIPROXY_VERSION " (Sever)");
    token += strspn(token, " \t\r\n");
    text_append(&bearer, "Authorization: Bearer %.*s", (int)strcspn(token, "\r\n"), token);
    if (token[0])
        headers = curl_slist_append(headers, text_get(&bearer));
    text_free(&bearer);
    return memory_must(headers);
}

[[nodiscard]]
static int read_response(long status, const struct text *received, json_t **response,
                         struct error *error)
{
    int code = 0;
    json_t *json = json_loadb(text_get(received), received->length, 0, NULL);
    const char *reason = json_is_object(json) ? json_text_at(json, "error") : text_get(received);
    if (status < 200 || status > 299)
        code = error_set(error, -EIO, "HTTP %ld: %.*s", status, (int)strcspn(reason, "\n"), reason);
    else if (response && !json_is_object(json))
        code = error_set(error, -EPROTO, "the server does not speak Toxiproxy's API");
    else if (response)
        *response = json_incref(json);
    json_decref(json);
    return code;
}

int cli_request(const struct cli_server *server, const char *method, const char *const segments[],
                json_t *body, json_t **response, struct error *error)
{
    struct text received = {0};
    long status = 0;
    CURL *curl = memory_must(curl_easy_init());
    struct curl_slist *headers = list_headers(server->token);
    char *text = body ? memory_must(json_dumps(body, JSON_COMPACT)) : NULL;
    set_url(curl, server->url, segments);
    curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, method);
    curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers);
    curl_easy_setopt(curl, CURLOPT_PROXY, "");
    curl_easy_setopt(curl, CURLOPT_TIMEOUT, (long)TIMEOUT_S);
    curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, collect);
    curl_easy_setopt(curl, CURLOPT_WRITEDATA, &received);
    if (text)
        curl_easy_setopt(curl, CURLOPT_POSTFIELDS, text);
    CURLcode result = curl_easy_perform(curl);
    curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &status);
    int code = result == CURLE_OK
                   ? read_response(status, &received, response, error)
                   : error_set(error, -EIO, "fail to request: %s: check TOXIPROXY_URL or --host",
                               curl_easy_strerror(result));
    curl_easy_cleanup(curl);
    curl_slist_free_all(headers);
    text_free(&received);
    free(text);
    json_decref(body);
    return code;
}
