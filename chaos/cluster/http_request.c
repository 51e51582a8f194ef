/* Theory of operation. libcurl cannot listen before it sends, and would wait for the end of a
 * stream of events. The body is read and discarded, because some servers log an error or die if a
 * client leaves early. */
#include "chaos/cluster/http_request.h"

#include <curl/curl.h>
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "proxy/base/kernel.h"
#include "proxy/base/memory.h"
#include "proxy/base/monotonic.h"

#define BODY_WAIT_NS (250 * NS_PER_MS)
enum { POLL_MS = 50, READS_MAX = 64 };

/* Applications often accept only the host names that a user of the published port would type. */
#define HOST "localhost"
#define HEADERS "Host: " HOST "\r\nUser-Agent: sever\r\nAccept: */*\r\nConnection: close\r\n\r\n"

void http_request_abandon(struct http_request *request)
{
    kernel_close(&request->fd);
}

static int end(struct http_request *request, int code)
{
    http_request_abandon(request);
    return request->status ? 0 : code;
}

/* A reset leaves no socket in TIME_WAIT, which could keep a restarted server from binding. */
[[nodiscard]]
static int end_after_server(struct http_request *request)
{
    const struct linger at_once = {.l_onoff = 1};
    if (request->status)
        setsockopt(request->fd, SOL_SOCKET, SO_LINGER, &at_once, sizeof(at_once));
    return end(request, request->length ? -EPROTO : -ECONNRESET);
}

/* Returns false if the bytes so far cannot begin a response. */
static bool take_bytes(struct http_request *request, const char *bytes, size_t count)
{
    static const char form[] = "HTTP/1.0 000"; /* A 0 stands for any digit. */
    uint64_t now_ns = monotonic_now_ns();
    for (size_t i = 0; i < count && request->length + 1 < sizeof(request->head); i++) {
        char wanted = request->length < strlen(form) ? form[request->length] : bytes[i];
        if (wanted == '0' ? bytes[i] < '0' || bytes[i] > '9' : bytes[i] != wanted)
            return false;
        request->head[request->length++] = bytes[i];
    }
    if (request->status || request->length < strlen(form))
        return true;
    const char *digits = request->head + strlen("HTTP/1.0 ");
    request->status = 100 * (digits[0] - '0') + 10 * (digits[1] - '0') + digits[2] - '0';
    request->latency_ns = now_ns > request->send_ns ? now_ns - request->send_ns : 0;
    request->deadline_ns = now_ns + BODY_WAIT_NS;
    return request->status > 0;
}

int http_request_advance(struct http_request *request)
{
    char bytes[16 * 1024];
    if (!request->is_sent && (request->length || monotonic_now_ns() >= request->send_ns)) {
        snprintf(bytes, sizeof(bytes), "GET %s HTTP/1.1\r\n" HEADERS, request->path);
        request->is_sent = send(request->fd, bytes, strlen(bytes), MSG_NOSIGNAL) > 0;
        if (!request->is_sent && errno != EAGAIN)
            return end(request, -errno);
    }
    for (unsigned i = 0; i < READS_MAX; i++) {
        ssize_t count = recv(request->fd, bytes, sizeof(bytes), 0);
        if (count == 0)
            return end_after_server(request);
        if (count < 0 && errno == EAGAIN)
            break;
        if (count < 0 || !take_bytes(request, bytes, (size_t)count))
            return end(request, count < 0 ? -errno : -EPROTO);
    }
    return monotonic_now_ns() < request->deadline_ns ? -EINPROGRESS : end(request, -ETIMEDOUT);
}

int http_request_begin(struct http_request *request, const struct address *target, const char *path,
                       uint64_t delay_ns, uint64_t deadline_ns)
{
    *request = (struct http_request){
        .send_ns = monotonic_now_ns() + delay_ns, .deadline_ns = deadline_ns, .target = *target};
    snprintf(request->path, sizeof(request->path), "%s", path);
    request->fd = socket(target->storage.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (request->fd < 0 ||
        (connect(request->fd, (const struct sockaddr *)&target->storage, target->length) < 0 &&
         errno != EINPROGRESS))
        return end(request, -errno);
    return http_request_advance(request);
}

int http_request_finish(struct http_request *request, int abort_fd)
{
    int code = -EINPROGRESS;
    while (code == -EINPROGRESS) {
        bool may_send = !request->is_sent && monotonic_now_ns() >= request->send_ns;
        struct pollfd fds[] = {{.fd = request->fd, .events = may_send ? POLLOUT : POLLIN},
                               {.fd = abort_fd, .events = POLLIN}};
        poll(fds, 2, POLL_MS);
        code = fds[1].revents ? end(request, -ECANCELED) : http_request_advance(request);
    }
    return code;
}

static bool has_part(CURLU *url, CURLUPart which, const char *wanted)
{
    char *part = NULL;
    curl_url_get(url, which, &part, CURLU_DEFAULT_PORT);
    bool is_equal = part && strcasecmp(part, wanted) == 0;
    curl_free(part);
    return is_equal;
}

static bool is_same_server(CURLU *url, const struct address *target, const char *name,
                           uint16_t published_port)
{
    char address[ADDRESS_HOST_MAX] = "", port[sizeof("65535")];
    const char *const hosts[] = {HOST, "127.0.0.1", "0.0.0.0", "[::1]", name, address};
    const uint16_t ports[] = {80, address_port(target), published_port}; /* HOST implies 80. */
    bool has_host = false, has_port = false;
    address_format_host(target, address);
    for (size_t i = 0; i < sizeof(hosts) / sizeof(hosts[0]); i++)
        has_host |= has_part(url, CURLUPART_HOST, hosts[i]);
    for (size_t i = 0; i < sizeof(ports) / sizeof(ports[0]); i++) {
        snprintf(port, sizeof(port), "%u", ports[i]);
        has_port |= has_part(url, CURLUPART_PORT, port);
    }
    return has_host && has_port && has_part(url, CURLUPART_SCHEME, "http");
}

bool http_request_find_redirect(const struct http_request *request, const char *name,
                                uint16_t published_port, char path[HTTP_PATH_MAX])
{
    static const char header[] = "\r\nLocation:";
    const char *at = strcasestr(request->head, header), *body = strstr(request->head, "\r\n\r\n");
    if (request->status / 100 != 3 || !at || (body && body < at))
        return false;
    at += strlen(header) + strspn(at + strlen(header), " \t");
    size_t length = strcspn(at, " \r");
    if (at[length] != '\r')
        return false;
    char text[HTTP_HEAD_MAX], *page = NULL, *query = NULL;
    CURLU *url = memory_must(curl_url());
    snprintf(text, sizeof(text), "http://" HOST "%s", request->path);
    curl_url_set(url, CURLUPART_URL, text, 0);
    snprintf(text, sizeof(text), "%.*s", (int)length, at);
    if (curl_url_set(url, CURLUPART_URL, text, 0) == CURLUE_OK &&
        is_same_server(url, &request->target, name, published_port))
        curl_url_get(url, CURLUPART_PATH, &page, 0);
    curl_url_get(url, CURLUPART_QUERY, &query, 0);
    bool follows = page && snprintf(text, sizeof(text), "%s%s%s", page, query ? "?" : "",
                                    query ?: "") < HTTP_PATH_MAX;
    if (follows)
        memcpy(path, text, strlen(text) + 1);
    curl_free(page);
    curl_free(query);
    curl_url_cleanup(url);
    return follows;
}
