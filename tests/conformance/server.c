#include "tests/conformance/server.h"

void server_start_by(struct server *server, const char *const before[], const char *const extra[],
                     const char *const environment[])
{
    static const char *const no_token[] = {"SEVER_TOKEN", "TOXIPROXY_AUTH_TOKEN", "LOG_LEVEL",
                                           NULL};
    char program[PATH_MAX], line[1024];
    const char *arguments[SERVER_ARGUMENTS_MAX];
    size_t count = 0;
    while (before && *before)
        arguments[count++] = *before++;
    files_find_built("bin/severd", program, sizeof(program));
    arguments[count++] = program;
    arguments[count++] = "-port=0";
    arguments[count++] = "--die-with-parent";
    while (extra && *extra && count + 1 < SERVER_ARGUMENTS_MAX)
        arguments[count++] = *extra++;
    arguments[count] = NULL;
    *server = (struct server){0};
    child_start(&server->child, arguments, environment ? environment : no_token);
    do {
        if (!child_read_line(&server->child, line, sizeof(line)))
            fail_msg("severd ended: %s%s", text_get(&server->log), line);
        text_append(&server->log, "%s\n", line);
    } while (!strstr(line, "ready: control"));
    const char *url = strstr(line, "http://");
    assert_non_null(url);
    snprintf(server->url, sizeof(server->url), "%.*s", (int)strcspn(url, ", "), url);
    server->port = (int)strtol(strrchr(server->url, ':') + 1, NULL, 10);
}

void server_start(struct server *server, const char *const extra[], const char *const environment[])
{
    server_start_by(server, NULL, extra, environment);
}

void server_stop(struct server *server)
{
    assert_int_equal(kill(server->child.pid, SIGTERM), 0);
    assert_int_equal(child_finish(&server->child, NULL), 0);
    text_free(&server->log);
}

/* --- sockets --- */

struct sockaddr_in loopback(int port)
{
    return (struct sockaddr_in){.sin_family = AF_INET,
                                .sin_port = htons((uint16_t)port),
                                .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
}

static void limit_waiting(int fd)
{
    struct timeval limit = {.tv_sec = SERVER_TIMEOUT_S};
    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit));
    setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof(limit));
}

int listen_anywhere(int backlog, int *port)
{
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    struct sockaddr_in address = loopback(0);
    socklen_t length = sizeof(address);
    assert_compare(fd, >=, 0);
    assert_int_equal(bind(fd, (struct sockaddr *)&address, sizeof(address)), 0);
    assert_int_equal(listen(fd, backlog), 0);
    assert_int_equal(getsockname(fd, (struct sockaddr *)&address, &length), 0);
    limit_waiting(fd);
    *port = ntohs(address.sin_port);
    return fd;
}

int connect_to(int port)
{
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    struct sockaddr_in address = loopback(port);
    assert_compare(fd, >=, 0);
    limit_waiting(fd);
    if (connect(fd, (struct sockaddr *)&address, sizeof(address)) == 0)
        return fd;
    int error = errno;
    close(fd);
    errno = error;
    return -1;
}

int accept_from(int listener)
{
    int fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC);
    assert_compare(fd, >=, 0);
    limit_waiting(fd);
    return fd;
}

void send_text(int fd, const char *bytes, size_t length)
{
    while (length > 0) {
        ssize_t sent = send(fd, bytes, length, MSG_NOSIGNAL);
        if (sent <= 0)
            fail_msg("send: %s", strerror(errno));
        bytes += sent;
        length -= (size_t)sent;
    }
}

void expect_bytes(int fd, const char *wanted, size_t length)
{
    char got[256];
    assert_compare(length, <=, sizeof(got));
    ssize_t count = recv(fd, got, length, MSG_WAITALL);
    if (count != (ssize_t)length)
        fail_msg("%zd bytes of %zu: %s", count, length, count < 0 ? strerror(errno) : "end");
    assert_memory_equal(got, wanted, length);
}

/* --- requests --- */

void server_request(const struct server *server, const char *method, const char *path,
                    const char *headers, const char *body, struct response *response)
{
    struct text request = {0};
    char buffer[4096];
    ssize_t got;
    int fd = connect_to(server->port);
    assert_compare(fd, >=, 0);
    text_append(&request, "%s %s HTTP/1.1\r\nHost: localhost:8474\r\nConnection: close\r\n%s",
                method, path, headers);
    if (body)
        text_append(&request, "Content-Length: %zu\r\n", strlen(body));
    text_append(&request, "\r\n%s", body ? body : "");
    send_text(fd, text_get(&request), request.length);
    text_free(&request);
    text_clear(&response->text);
    while ((got = recv(fd, buffer, sizeof(buffer), 0)) > 0)
        text_append_bytes(&response->text, buffer, (size_t)got);
    if (got < 0)
        fail_msg("%s %s: %s", method, path, strerror(errno));
    close(fd);
    if (sscanf(text_get(&response->text), "HTTP/1.1 %d", &response->status) != 1)
        fail_msg("%s %s: no answer", method, path);
    response->body = strstr(text_get(&response->text), "\r\n\r\n");
    assert_non_null(response->body);
    response->body += 4;
}

void server_expect(const struct server *server, const char *method, const char *path,
                   const char *body, int status)
{
    struct response response = {0};
    server_request(server, method, path, "", body, &response);
    if (response.status != status)
        fail_msg("%s %s: %s", method, path, text_get(&response.text));
    text_free(&response.text);
}

int server_add_proxy(const struct server *server, const char *name, int upstream)
{
    struct response response = {0};
    char body[256];
    snprintf(body, sizeof(body),
             "{\"name\":\"%s\",\"listen\":\"127.0.0.1:0\",\"upstream\":\"127.0.0.1:%d\"}", name,
             upstream);
    server_request(server, "POST", "/proxies", "", body, &response);
    if (response.status != 201)
        fail_msg("%s", text_get(&response.text));
    const char *listen = strstr(response.body, "\"listen\":\"127.0.0.1:");
    assert_non_null(listen);
    int port = (int)strtol(listen + strlen("\"listen\":\"127.0.0.1:"), NULL, 10);
    text_free(&response.text);
    return port;
}
