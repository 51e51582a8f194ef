#include "chaos/cluster/http_fetch.h"

#include <curl/curl.h>
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <unistd.h>

#include "proxy/base/memory.h"
#include "proxy/base/monotonic.h"

enum { POLL_MS = 50, CLOSE_WAIT_MS = 100 };

static size_t discard(const char *bytes, size_t size, size_t count, void *unused)
{
    (void)bytes;
    (void)unused;
    return size * count;
}

/* A reset leaves no socket in TIME_WAIT, which could keep a restarted server from binding. */
static int close_after_server(void *unused, curl_socket_t fd)
{
    (void)unused;
    const struct linger at_once = {.l_onoff = 1};
    if (poll(&(struct pollfd){.fd = fd, .events = POLLRDHUP}, 1, CLOSE_WAIT_MS) > 0)
        setsockopt(fd, SOL_SOCKET, SO_LINGER, &at_once, sizeof(at_once));
    return close(fd);
}

static struct curl_slist *add_header(struct curl_slist *list, const char *name, const char *value)
{
    char line[sizeof("Connection: ") + HTTP_VALUE_MAX];
    snprintf(line, sizeof(line), "%s: %s", name, value);
    return *value ? memory_must(curl_slist_append(list, line)) : list;
}

[[nodiscard]]
static int read_result(const CURLMsg *message)
{
    long status = 0, system_error = 0;
    curl_easy_getinfo(message->easy_handle, CURLINFO_RESPONSE_CODE, &status);
    curl_easy_getinfo(message->easy_handle, CURLINFO_OS_ERRNO, &system_error);
    if (message->data.result == CURLE_OK && status > 0)
        return (int)status;
    if (system_error)
        return -(int)system_error;
    return message->data.result == CURLE_GOT_NOTHING ? -ECONNRESET : -EBADMSG;
}

[[nodiscard]]
static int await_response(CURLM *multi, uint64_t deadline_ns, int abort_fd)
{
    struct curl_waitfd interruption = {.fd = abort_fd, .events = CURL_WAIT_POLLIN};
    while (!interruption.revents) {
        curl_multi_perform(multi, &(int){0});
        const CURLMsg *message = curl_multi_info_read(multi, &(int){0});
        if (message)
            return read_result(message);
        if (monotonic_now_ns() >= deadline_ns)
            return -ETIMEDOUT;
        curl_multi_poll(multi, &interruption, abort_fd >= 0, POLL_MS, NULL);
    }
    return -ECANCELED;
}

static bool is_stream(CURL *easy)
{
    long status = 0;
    curl_off_t length = 0;
    curl_easy_getinfo(easy, CURLINFO_RESPONSE_CODE, &status);
    curl_easy_getinfo(easy, CURLINFO_CONTENT_LENGTH_DOWNLOAD_T, &length);
    return status / 100 == 2 && length < 0;
}

int http_fetch(const struct address *target, const char *path, const struct http_headers *headers,
               uint64_t deadline_ns, int abort_fd)
{
    char server[ADDRESS_TEXT_MAX], url[sizeof("http://") + ADDRESS_TEXT_MAX];
    snprintf(url, sizeof(url), "http://%s", address_format(target, server));
    struct curl_slist *list = add_header(NULL, "Connection", "close");
    list = add_header(list, "Host", headers->host);
    list = add_header(list, "Accept", headers->accept);
    CURL *easy = memory_must(curl_easy_init());
    CURLM *multi = memory_must(curl_multi_init());
    curl_easy_setopt(easy, CURLOPT_URL, url);
    curl_easy_setopt(easy, CURLOPT_REQUEST_TARGET, path);
    curl_easy_setopt(easy, CURLOPT_HTTPHEADER, list);
    curl_easy_setopt(easy, CURLOPT_USERAGENT, "sever");
    curl_easy_setopt(easy, CURLOPT_PROXY, "");
    curl_easy_setopt(easy, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(easy, CURLOPT_WRITEFUNCTION, discard);
    curl_easy_setopt(easy, CURLOPT_CLOSESOCKETFUNCTION, close_after_server);
    curl_multi_add_handle(multi, easy);
    int result = await_response(multi, deadline_ns, abort_fd);
    if (result == -ETIMEDOUT && is_stream(easy))
        result = -EINPROGRESS;
    curl_multi_remove_handle(multi, easy);
    curl_easy_cleanup(easy);
    curl_multi_cleanup(multi);
    curl_slist_free_all(list);
    return result;
}
