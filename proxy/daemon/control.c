/* Theory of operation. libmicrohttpd is nested in the control thread's loop. A turn returns when
 * one of its descriptors is ready or its deadline has come, and api_run is called after each turn.
 * Signals arrive through a signalfd, so no code runs in a signal handler. */
#include "proxy/daemon/control.h"

#include <ctype.h>
#include <errno.h>
#include <netdb.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proxy/api/toxiproxy/toxiproxy.h"
#include "proxy/base/log.h"
#include "proxy/base/text.h"
#include "proxy/base/text_file.h"
#include "proxy/io/loop.h"
#include "proxy/io/socket.h"
#include "proxy/wire/codec.h"

enum { API_FDS_MAX = 16 };

/* Resolves host:port to its first address. Blocking is harmless here, because severd does not serve
 * anything yet. */
[[nodiscard]]
static int look_up(const char *text, struct address *address, struct error *error)
{
    char host[256];
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_PASSIVE}, *found;
    const char *colon = strrchr(text, ':');
    if (!colon || colon == text || (size_t)(colon - text) >= sizeof(host))
        return error_set(error, -EINVAL, "'%s' is not an address: write host:port", text);
    memcpy(host, text, (size_t)(colon - text));
    host[colon - text] = '\0';
    int code = getaddrinfo(host, colon + 1, &hints, &found);
    if (code)
        return error_set(error, -EINVAL, "'%s' is not an IP address and cannot be resolved: %s",
                         host, gai_strerror(code));
    *address = (struct address){.length = found->ai_addrlen};
    memcpy(&address->storage, found->ai_addr, found->ai_addrlen);
    freeaddrinfo(found);
    return 0;
}

[[nodiscard]]
static int listen_one(const char *text, struct address *bound, struct error *error)
{
    struct address address;
    bool name = strncmp(text, "unix:", 5) != 0 && isalpha((unsigned char)text[0]);
    int result = address_parse(text, &address, error);
    if (result && (!name || (result = look_up(text, &address, error))))
        return result;
    if (address.storage.ss_family != AF_UNIX)
        return socket_listen(&address, false, bound, error);
    socket_remove_stale(&address);
    mode_t before = umask(S_IRWXG | S_IRWXO | S_IXUSR); /* The socket is created with mode 0600. */
    int fd = socket_listen(&address, false, bound, error);
    umask(before);
    return fd;
}

int control_listen(const char *const *texts, size_t count, int *fds, struct address *bound,
                   struct socket_file *files, struct error *error)
{
    for (size_t i = 0; i < count; i++) {
        fds[i] = listen_one(texts[i], &bound[i], error);
        if (fds[i] >= 0) {
            socket_remember_file(&bound[i], &files[i]);
            continue;
        }
        int result = fds[i];
        error_prefix_place(error, "--listen");
        while (i-- > 0) {
            close(fds[i]);
            control_unlink(&bound[i], &files[i], 1);
        }
        return result;
    }
    return 0;
}

bool control_is_private(const struct address *bound, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (!address_is_loopback(&bound[i]))
            return false;
    return true;
}

void control_unlink(const struct address *bound, const struct socket_file *files, size_t count)
{
    for (size_t i = 0; i < count; i++)
        socket_remove_file(&bound[i], &files[i]);
}

[[nodiscard]]
static int read_file(const char *path, const char *option, struct text *content,
                     struct error *error)
{
    if (!path[0])
        return error_set_at(error, -ENOENT, option, "the file name is empty");
    return text_file_read(path, WIRE_BODY_MAX, content, error);
}

int control_read_ruleset(const char *path, struct ruleset *ruleset, bool *has_seed,
                         struct error *error)
{
    struct text content = {0};
    int result = read_file(path, "--ruleset", &content, error);
    if (!result) {
        json_t *json = wire_parse_object(text_get(&content), content.length, error);
        result = json ? wire_decode_ruleset(json, ruleset, error) : -EINVAL;
        const json_t *seed = json_object_get(json, "seed");
        *has_seed = seed && !json_is_null(seed);
        json_decref(json);
        if (result)
            text_file_name(error, path);
    }
    text_free(&content);
    return result;
}

static void log_warnings(const char *path, const char *lines)
{
    for (const char *end; (end = strchr(lines, '\n')) != NULL; lines = end + 1)
        log_warn("%s: %.*s", path, (int)(end - lines), lines);
}

/* Resolves the host names of the routes from `first` on. The index of one that fails is stored. */
[[nodiscard]]
static int resolve_listens(struct ruleset *ruleset, size_t first, json_t *originals, size_t *failed,
                           struct error *error)
{
    int result = 0;
    json_t *hosts = json_object();
    for (size_t i = first; !result && i < ruleset->route_count; i++) {
        struct ruleset_route *route = &ruleset->routes[i];
        char host[ADDRESS_NAME_MAX];
        uint16_t port;
        if (!toxiproxy_find_host(route->listen, host, &port))
            continue;
        if (!json_object_get(hosts, host))
            json_object_set_new(hosts, host, toxiproxy_look_up(host));
        json_t *given = json_string(route->listen);
        int code = toxiproxy_resolve_listen(hosts, route->listen, route->enabled ? error : NULL);
        toxiproxy_remember(originals, TOXIPROXY_PROXY, route->name, "listen",
                           json_string(route->listen), given);
        result = route->enabled ? code : 0;
        if (result)
            *failed = i;
    }
    json_decref(hosts);
    return result;
}

void control_drop_routes(struct ruleset *ruleset, size_t first)
{
    size_t kept = 0;
    ruleset->route_count = first;
    for (size_t i = 0; i < ruleset->fault_count; i++)
        if (!ruleset->faults[i].route[0] || ruleset_find_route(ruleset, ruleset->faults[i].route))
            ruleset->faults[kept++] = ruleset->faults[i];
    ruleset->fault_count = kept;
}

int control_read_config(const char *path, bool segments, struct ruleset *ruleset, json_t *originals,
                        struct error *error)
{
    struct text content = {0}, warnings = {0};
    size_t first_fault = ruleset->fault_count, first_route = ruleset->route_count, failed = 0;
    int result = read_file(path, "--config", &content, error);
    if (!result) {
        result = toxiproxy_decode_config(text_get(&content), content.length, ruleset, originals,
                                         &warnings, error);
        log_warnings(path, text_get(&warnings));
        text_free(&warnings);
        for (size_t i = first_fault; !result && i < ruleset->fault_count; i++)
            result = toxiproxy_check_loss(&ruleset->faults[i], segments, error);
        int code = resolve_listens(ruleset, first_route, originals, &failed, error);
        if (code) {
            control_drop_routes(ruleset, failed);
            result = code;
        }
        if (result)
            text_file_name(error, path);
        toxiproxy_prune(originals, ruleset);
    }
    text_free(&content);
    return result;
}

struct control {
    struct loop *loop;
    struct api *api;
    int signal_fd;
    struct loop_watch signal_watch;
    struct loop_watch api_watches[API_FDS_MAX];
    bool stopping;
};

static void on_signal(struct loop_watch *watch, uint32_t events)
{
    struct control *control = loop_container(watch, struct control, signal_watch);
    struct signalfd_siginfo info;
    (void)events;
    if (read(watch->fd, &info, sizeof(info)) != sizeof(info))
        return;
    log_info("SIG%s: shutting down", sigabbrev_np((int)info.ssi_signo));
    control->stopping = true;
}

/* Only wakes the loop. api_run handles the event after the turn. */
static void on_api(struct loop_watch *watch, uint32_t events)
{
    (void)watch;
    (void)events;
}

[[nodiscard]]
static int control_open(struct control *control, const struct api_backend *backend, const int *fds,
                        size_t count, struct error *error)
{
    sigset_t signals;
    int api_fds[API_FDS_MAX];
    int result = loop_create(&control->loop, error);
    if (result || (result = api_create(backend, fds, count, &control->api, error))) {
        for (size_t i = 0; i < count; i++)
            close(fds[i]);
        return result;
    }
    sigemptyset(&signals);
    sigaddset(&signals, SIGINT);
    sigaddset(&signals, SIGTERM);
    sigaddset(&signals, SIGHUP);
    control->signal_fd = signalfd(-1, &signals, SFD_CLOEXEC | SFD_NONBLOCK);
    if (control->signal_fd < 0)
        return error_set(error, -errno, "signalfd: %s", strerror(errno));
    result = loop_watch_add(control->loop, &control->signal_watch, control->signal_fd, EPOLLIN,
                            on_signal);
    size_t api_count = api_poll_fds(control->api, api_fds, API_FDS_MAX);
    for (size_t i = 0; !result && i < api_count; i++)
        result =
            loop_watch_add(control->loop, &control->api_watches[i], api_fds[i], EPOLLIN, on_api);
    return result ? error_set(error, result, "control loop: %s", strerror(-result)) : 0;
}

int control_create(const struct api_backend *backend, const struct api_options *options,
                   const int *fds, size_t count, struct control **out, struct error *error)
{
    struct control *control = memory_allocate_zeroed(1, sizeof(*control));
    control->signal_fd = -1;
    int result = control_open(control, backend, fds, count, error);
    if (result) {
        control_destroy(control);
        return result;
    }
    api_configure(control->api, options);
    *out = control;
    return 0;
}

int control_serve(struct control *control, struct error *error)
{
    int result = 0;
    while (!result && !control->stopping) {
        uint64_t now_ns = loop_now_ns(control->loop);
        result = loop_turn(control->loop, api_deadline_ns(control->api, now_ns));
        if (result)
            error_set(error, result, "control loop: %s", strerror(-result));
        else
            api_run(control->api, loop_now_ns(control->loop));
    }
    return result;
}

void control_destroy(struct control *control)
{
    if (!control)
        return;
    api_destroy(control->api);
    if (control->signal_fd >= 0)
        close(control->signal_fd);
    loop_destroy(control->loop);
    free(control);
}
