/* Starts and stops the HTTP server, and nests it in the caller's event loop.
 *
 * Theory of operation. Each listening socket has one libmicrohttpd daemon without a thread. The
 * daemon has an epoll descriptor, and MHD_run does all work that does not block. This file accepts
 * the connections itself, because a daemon that runs out of descriptors stops accepting until one
 * of its own connections closes, which may take long. One more epoll set, which the caller's loop
 * watches, holds the listening sockets and the daemons' descriptors. All sockets are
 * non-blocking. */
#include "proxy/api/api.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proxy/api/internal.h"
#include "proxy/base/log.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/text.h"

/* Accepting pauses for this long when descriptors or memory run out. */
#define ACCEPT_RETRY_NS (100 * NS_PER_MS)

enum {
    ACCEPTS = 16, /* the limit per listening socket in one api_run */
    /* Closed connections count until libmicrohttpd notices them, so they need extra room. */
    CONNECTIONS_LIMIT = API_CONNECTIONS_MAX + 64,
    CONNECTION_MEMORY_BYTES = 32768,
};

static void __attribute__((format(printf, 2, 0))) log_library(void *server, const char *format,
                                                              va_list args)
{
    char line[256];
    bool no_tcp = errno == EOPNOTSUPP && ((const struct api_server *)server)->unix_socket;
    /* libmicrohttpd sets TCP options for each response, which fails on a Unix socket. */
    if (!log_shows(LOG_LEVEL_DEBUG) || no_tcp)
        return;
    vsnprintf(line, sizeof(line), format, args);
    line[strcspn(line, "\n")] = '\0';
    log_debug("api: %s", line);
}

/* Disables libmicrohttpd's decoding. A name may contain an encoded slash, so url.c decodes each
 * segment separately. */
static size_t keep_escapes(void *context, struct MHD_Connection *connection, char *text)
{
    (void)context;
    (void)connection;
    return strlen(text);
}

static bool is_unix_socket(int fd)
{
    struct sockaddr_storage address = {0};
    socklen_t length = sizeof(address);
    return getsockname(fd, (struct sockaddr *)&address, &length) == 0 &&
           address.ss_family == AF_UNIX;
}

/* --- accepting --- */

[[nodiscard]]
static int watch(struct api *api, int fd)
{
    struct epoll_event event = {.events = EPOLLIN, .data = {.fd = fd}};
    return epoll_ctl(api->epoll_fd, EPOLL_CTL_ADD, fd, &event) ? -errno : 0;
}

static void set_accepting(struct api_server *server, bool accepting)
{
    struct epoll_event event = {.events = accepting ? EPOLLIN : 0u,
                                .data = {.fd = server->listener}};
    epoll_ctl(server->api->epoll_fd, EPOLL_CTL_MOD, server->listener, &event);
    server->paused = !accepting;
}

/* Closes the longest idle connection of any server when descriptors or memory have run out. The
 * kernel reports such a shortage even if no connection is pending. */
static void pause_accepting(struct api_server *server)
{
    struct api *api = server->api;
    api_end_nearest(api, NULL);
    set_accepting(server, false);
    api->accept_ns = api->now_ns + ACCEPT_RETRY_NS;
}

static bool is_shortage(int code)
{
    return code == EMFILE || code == ENFILE || code == ENOBUFS || code == ENOMEM;
}

static void accept_some(struct api_server *server)
{
    for (int i = 0; i < ACCEPTS; i++) {
        struct sockaddr_storage peer;
        socklen_t length = sizeof(peer);
        if (server->connection_count >= CONNECTIONS_LIMIT) {
            pause_accepting(server);
            return;
        }
        int fd = accept4(server->listener, (struct sockaddr *)&peer, &length,
                         SOCK_NONBLOCK | SOCK_CLOEXEC);
        if (fd >= 0) /* libmicrohttpd closes the descriptor if it cannot add it. */
            MHD_add_connection(server->daemon, fd, (struct sockaddr *)&peer, length);
        else if (is_shortage(errno))
            pause_accepting(server);
        if (fd < 0)
            return;
    }
}

static void accept_on_all(struct api *api)
{
    bool again = api->accept_ns <= api->now_ns;
    if (again)
        api->accept_ns = UINT64_MAX;
    for (size_t i = 0; i < api->server_count; i++) {
        struct api_server *server = &api->servers[i];
        if (server->paused && again)
            set_accepting(server, true);
        if (!server->paused)
            accept_some(server);
    }
}

/* --- startup and shutdown --- */

[[nodiscard]]
static int start_server(struct api *api, int listener, struct error *error)
{
    struct api_server *server = &api->servers[api->server_count];
    *server = (struct api_server){
        .api = api, .listener = listener, .unix_socket = is_unix_socket(listener)};
    server->daemon = MHD_start_daemon(
        MHD_USE_EPOLL | MHD_USE_ERROR_LOG | MHD_ALLOW_SUSPEND_RESUME | MHD_USE_NO_LISTEN_SOCKET, 0,
        NULL, NULL, api_handle_request, server, MHD_OPTION_EXTERNAL_LOGGER, log_library, server,
        MHD_OPTION_CONNECTION_LIMIT, (unsigned)CONNECTIONS_LIMIT,
        MHD_OPTION_CONNECTION_MEMORY_LIMIT, (size_t)CONNECTION_MEMORY_BYTES,
        MHD_OPTION_NOTIFY_CONNECTION, api_note_connection, server, MHD_OPTION_NOTIFY_COMPLETED,
        api_complete_request, server, MHD_OPTION_UNESCAPE_CALLBACK, keep_escapes, NULL,
        MHD_OPTION_STRICT_FOR_CLIENT, 1, MHD_OPTION_END);
    if (!server->daemon)
        return error_set(error, -EIO, "cannot start libmicrohttpd");
    api->server_count++;
    int code = watch(api, MHD_get_daemon_info(server->daemon, MHD_DAEMON_INFO_EPOLL_FD)->epoll_fd);
    if (code == 0)
        code = watch(api, listener);
    return code ? error_set(error, code, "cannot watch the API's socket: %s", strerror(-code)) : 0;
}

[[nodiscard]]
static int watch_others(struct api *api, struct error *error)
{
    void *context = api->backend.context;
    int code = api->backend.lab.poll_fd ? watch(api, api->backend.lab.poll_fd(context)) : 0;
    if (code == 0 && api->backend.captures.wake_fd)
        code = watch(api, api->backend.captures.wake_fd(context));
    if (code == 0)
        code = watch(api, api->backend.adoption.poll_fd(context));
    if (code == 0)
        code = watch(api, api->doctor.over_fd);
    if (code == 0)
        code = watch(api, api->lookups.over_fd);
    return code ? error_set(error, code, "cannot watch the lab and doctor threads: %s",
                            strerror(-code))
                : 0;
}

/* Leaves the listening sockets open. */
static void stop_servers(struct api *api)
{
    for (size_t i = 0; i < api->server_count; i++)
        MHD_stop_daemon(api->servers[i].daemon);
    if (api->epoll_fd >= 0)
        close(api->epoll_fd);
}

int api_create(const struct api_backend *backend, const int *listeners, size_t listener_count,
               struct api **api, struct error *error)
{
    if (listener_count == 0 || listener_count > API_SERVERS_MAX)
        return error_set(error, -EINVAL, "the API needs 1 to %d sockets, not %zu", API_SERVERS_MAX,
                         listener_count);
    struct api *made = memory_allocate_zeroed(1, sizeof(*made));
    made->backend = *backend;
    made->now_ns = monotonic_now_ns();
    made->request_ids.key = random_mix((uint64_t)wall_now_ns() ^ made->now_ns);
    made->accept_ns = UINT64_MAX;
    api_expiry_open(made);
    made->doctor.over_fd = made->lookups.over_fd = -1;
    made->epoll_fd = epoll_create1(EPOLL_CLOEXEC);
    int code = made->epoll_fd < 0 ? -errno : 0;
    if (code == 0)
        code = api_doctor_open(&made->doctor);
    if (code == 0)
        code = toxiproxy_lookups_open(&made->lookups);
    if (code < 0)
        error_set(error, code, "cannot set up the API's file descriptors: %s", strerror(-code));
    else
        code = watch_others(made, error);
    for (size_t i = 0; code == 0 && i < listener_count; i++)
        code = start_server(made, listeners[i], error);
    if (code < 0) {
        api_doctor_close(made);
        toxiproxy_lookups_close(made);
        stop_servers(made);
        free(made);
        return code;
    }
    made->originals = json_object();
    *api = made;
    return 0;
}

void api_configure(struct api *api, const struct api_options *options)
{
    api->options = *options;
    snprintf(api->token, sizeof(api->token), "%s", options->token ? options->token : "");
    api->options.token = api->token;
    json_object_update(api->originals, options->originals);
    if (options->supervisor_fd)
        api_supervisor_open(api, *options->supervisor_fd);
}

void api_destroy(struct api *api)
{
    if (!api)
        return;
    api_captures_close(api);
    api_doctor_close(api);
    toxiproxy_lookups_close(api);
    api_lab_changes_close(api);
    api_adopted_close(api);
    api_supervisor_close(api);
    api_listeners_close(&api->listeners);
    for (size_t i = 0; i < api->server_count; i++)
        close(api->servers[i].listener);
    stop_servers(api);
    json_decref(api->originals);
    free(api);
}

size_t api_poll_fds(const struct api *api, int *fds, size_t size)
{
    if (size > 0)
        fds[0] = api->epoll_fd;
    return size > 0 ? 1 : 0;
}

uint64_t api_deadline_ns(const struct api *api, uint64_t now_ns)
{
    uint64_t deadline_ns = api_listeners_deadline_ns(&api->listeners);
    uint64_t captures_ns = api_captures_deadline_ns(api);
    uint64_t adoption_ns = api->backend.adoption.due_ns(api->backend.context);
    uint64_t lookups_ns = toxiproxy_lookups_deadline_ns(&api->lookups);
    if (lookups_ns < deadline_ns)
        deadline_ns = lookups_ns;
    if (adoption_ns < deadline_ns)
        deadline_ns = adoption_ns;
    if (captures_ns < deadline_ns)
        deadline_ns = captures_ns;
    if (deadline_ns < now_ns || api->resumed)
        return now_ns;
    if (api->accept_ns < deadline_ns)
        deadline_ns = api->accept_ns;
    if (api->expiry.next_ns < deadline_ns)
        deadline_ns = api->expiry.next_ns;
    for (size_t i = 0; i < api->server_count; i++) {
        MHD_UNSIGNED_LONG_LONG wait_ms;
        if (MHD_get_timeout(api->servers[i].daemon, &wait_ms) == MHD_YES &&
            now_ns + wait_ms * NS_PER_MS < deadline_ns)
            deadline_ns = now_ns + wait_ms * NS_PER_MS;
    }
    for (const struct api_connection *c = api->connections; c; c = c->next)
        if (c->deadline_ns < deadline_ns)
            deadline_ns = c->deadline_ns;
    return deadline_ns;
}

void api_run(struct api *api, uint64_t now_ns)
{
    api->now_ns = now_ns;
    api_adopted_run(api);
    if (api->backend.lab.waits)
        api_lab_changes_run(api);
    api_end_overdue(api);
    api_listeners_run(&api->listeners, api->backend.current(api->backend.context)->version, now_ns);
    if (api->backend.captures.take_wake)
        api_captures_run(api);
    api_doctor_run(api);
    toxiproxy_lookups_run(api);
    api_supervisor_run(api);
    api->listeners.resumed = api->resumed = false;
    accept_on_all(api);
    for (size_t i = 0; i < api->server_count; i++)
        MHD_run(api->servers[i].daemon);
    api_expiry_run(api);
}
