/* Requests to a socket use HTTP/1.0. It has no chunks and no second request, so the response is
 * everything up to the end of the stream, and no HTTP library is needed. A command writes to files
 * instead of pipes, because processes that podman leaves running may keep them open. */
#include "proxy/wire/runtime_call.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proxy/base/address.h"
#include "proxy/base/foreign_json.h"
#include "proxy/base/kernel.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/plain.h"
#include "proxy/base/wait.h"

#define LOG_LINES_MAX "100000"
enum { RESPONSE_MAX = 64 << 20, RESPONSE_S = 30, HTTP_ERRORS = 400 };

const char *runtime_socket_path(const char *runtime)
{
    size_t length = strlen(RUNTIME_SOCKET);
    return strncmp(runtime, RUNTIME_SOCKET, length) ? NULL : runtime + length;
}

/* The path has no version, because there is none that both old and new runtimes accept. */
[[nodiscard]]
static int send_request(struct runtime_call *call, const char *runtime, const char *prefix,
                        const char *name, const char *suffix)
{
    struct address address;
    int result = address_parse(runtime, &address, NULL);
    if (result)
        return result;
    call->fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    struct text request = {0};
    text_append(&request, "%s /containers/%s%s%s HTTP/1.0\r\nHost: engine\r\n%s\r\n",
                call->changes ? "POST" : "GET", prefix, name, suffix,
                call->changes ? "Content-Length: 0\r\n" : "");
    if (call->fd < 0 || connect(call->fd, (struct sockaddr *)&address.storage, address.length) ||
        send(call->fd, request.data, request.length, MSG_NOSIGNAL) < 0)
        result = -errno;
    text_free(&request);
    return result;
}

static int spawn(struct runtime_call *call, const char *const *words)
{
    sigset_t none;
    posix_spawnattr_t attributes;
    posix_spawn_file_actions_t actions;
    sigemptyset(&none);
    posix_spawnattr_init(&attributes);
    posix_spawnattr_setsigmask(&attributes, &none);
    posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK);
    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
    posix_spawn_file_actions_adddup2(&actions, call->output, STDOUT_FILENO);
    posix_spawn_file_actions_adddup2(&actions, call->errors, STDERR_FILENO);
    int result = posix_spawnp(&call->child, words[0], &actions, &attributes,
                              (char *const *)(uintptr_t)words, environ);
    posix_spawn_file_actions_destroy(&actions);
    posix_spawnattr_destroy(&attributes);
    return -result;
}

/* A log consists of both output streams. */
[[nodiscard]]
static int run_words(struct runtime_call *call, const char *const *words)
{
    if ((call->output = memfd_create("output", MFD_CLOEXEC)) < 0)
        return -errno;
    call->errors =
        call->log ? fcntl(call->output, F_DUPFD_CLOEXEC, 0) : memfd_create("errors", MFD_CLOEXEC);
    int result = call->errors < 0 ? -errno : spawn(call, words);
    if (result == 0 && (call->fd = kernel_open_process(call->child)) < 0)
        return -errno;
    return result;
}

[[nodiscard]]
static int run_command(struct runtime_call *call, const char *runtime, const char *verb,
                       const char *container)
{
    const char *const list[] = {runtime, "ps", "--format", "json", "--all", NULL};
    const char *const one[] = {runtime, "container", verb, "--", container, NULL};
    return run_words(call, container ? one : list);
}

static struct runtime_call new_call(void)
{
    return (struct runtime_call){.fd = -1,
                                 .output = -1,
                                 .errors = -1,
                                 .timeout_s = RESPONSE_S,
                                 .begin_ns = monotonic_now_ns()};
}

[[nodiscard]]
static int end_if_failed(struct runtime_call *call, int result, struct error *error)
{
    if (result == 0)
        return 0;
    runtime_call_end(call);
    return error_set(error, -EIO, "%s", strerror(-result));
}

int runtime_call_begin(struct runtime_call *call, const char *runtime, const char *container,
                       struct error *error)
{
    *call = new_call();
    int result = !runtime_socket_path(runtime) ? run_command(call, runtime, "inspect", container)
                 : container                   ? send_request(call, runtime, "", container, "/json")
                                               : send_request(call, runtime, "json?all=1", "", "");
    return end_if_failed(call, result, error);
}

int runtime_call_search(struct runtime_call *call, const char *runtime, const char *name)
{
    *call = new_call();
    int result = /* The encoded filter is {"name":["NAME"]}. */
        send_request(call, runtime, "json?all=1&filters=%7B%22name%22%3A%5B%22", name, "%22%5D%7D");
    return end_if_failed(call, result, NULL);
}

int runtime_call_change(struct runtime_call *call, const char *runtime, const char *verb,
                        const char *container, struct error *error)
{
    *call = new_call();
    call->changes = true;
    int result = runtime_socket_path(runtime) ? send_request(call, runtime, container, "/", verb)
                                              : run_command(call, runtime, verb, container);
    return end_if_failed(call, result, error);
}

int runtime_call_log(struct runtime_call *call, const char *runtime, const char *container,
                     int64_t since_ns, struct text *log, struct error *error)
{
    char since[32];
    snprintf(since, sizeof(since), "%.3f", (double)since_ns / NS_PER_S);
    const char *const words[] = {runtime,   "container", "logs", "--tail",  LOG_LINES_MAX,
                                 "--since", since,       "--",   container, NULL};
    const char *query = "/logs?stdout=1&stderr=1&tail=" LOG_LINES_MAX "&since=";
    *call = new_call();
    call->log = log;
    int result = runtime_socket_path(runtime) ? send_request(call, runtime, container, query, since)
                                              : run_words(call, words);
    return end_if_failed(call, result, error);
}

void runtime_call_end(struct runtime_call *call)
{
    if (call->child > 0) {
        kill(call->child, SIGKILL);
        waitpid(call->child, NULL, 0);
    }
    call->child = 0;
    kernel_close(&call->fd);
    kernel_close(&call->output);
    kernel_close(&call->errors);
    text_free(&call->response);
}

/* Returns 0 at the end of the file, or -errno. */
[[nodiscard]]
static int read_rest(int fd, struct text *text)
{
    char buffer[16384];
    ssize_t got;
    while ((got = read(fd, buffer, sizeof(buffer))) > 0 && text->length < RESPONSE_MAX)
        text_append_bytes(text, buffer, (size_t)got);
    return got < 0 ? -errno : got > 0 ? -EFBIG : 0;
}

/* Integers are read as reals, because a resource limit can use all 64 bits. */
static json_t *parse(const char *text)
{
    char *copy = memory_must(strdup(text));
    foreign_json_normalize(copy);
    json_t *json = json_loads(copy, JSON_DECODE_INT_AS_REAL, NULL);
    free(copy);
    return json;
}

[[nodiscard]]
static int report_refusal(struct runtime_call *call, unsigned status, const char *body,
                          struct error *error)
{
    json_t *refusal = parse(body);
    const char *message = json_string_value(json_object_get(refusal, "message"));
    char *reason = plain_copy(message ? message : "", PLAIN_LINE);
    int result =
        error_set(error, status == 404 ? -ENOENT : -EIO, "it responded with status %u%s%.200s",
                  status, reason[0] ? ": " : "", reason);
    snprintf(call->reason, sizeof(call->reason), "%s", reason);
    free(reason);
    json_decref(refusal);
    return result;
}

/* Unless the container has a terminal, each piece of its output has a header: the stream's number,
 * three zero bytes, and the length. */
static void append_log(const char *at, const char *end, struct text *log)
{
    enum { HEADER_BYTES = 8, STREAMS = 4 };
    while (end - at >= HEADER_BYTES && (uint8_t)at[0] < STREAMS && !at[1] && !at[2] && !at[3]) {
        uint32_t length;
        memcpy(&length, at + 4, sizeof(length));
        length = ntohl(length);
        at += HEADER_BYTES;
        if (length > (size_t)(end - at))
            break;
        text_append_bytes(log, at, length);
        at += length;
    }
    text_append_bytes(log, at, (size_t)(end - at));
}

int runtime_read_http(struct runtime_call *call, json_t **value, struct error *error)
{
    const struct text *response = &call->response;
    unsigned status;
    const char *body = strstr(text_get(response), "\r\n\r\n");
    if (!body || sscanf(text_get(response), "HTTP/%*s %3u", &status) != 1)
        return error_set(error, -EIO, "its response is not HTTP");
    if (call->changes && status < HTTP_ERRORS)
        return 0;
    if (status != 200)
        return report_refusal(call, status, body, error);
    if (call->log) {
        append_log(body + 4, response->data + response->length, call->log);
        return 0;
    }
    *value = parse(body);
    return *value ? 0 : error_set(error, -EIO, "its response is not JSON");
}

[[nodiscard]]
static int read_socket(struct runtime_call *call, json_t **value, struct error *error)
{
    int result = read_rest(call->fd, &call->response);
    if (result)
        return result == -EAGAIN ? result : error_set(error, -EIO, "%s", strerror(-result));
    return runtime_read_http(call, value, error);
}

static const char *read_file(struct runtime_call *call, int fd)
{
    text_clear(&call->response);
    lseek(fd, 0, SEEK_SET);
    (void)read_rest(fd, &call->response);
    return text_get(&call->response);
}

/* podman prints an empty list for a container that does not exist. */
[[nodiscard]]
static int read_command(struct runtime_call *call, json_t **value, struct error *error)
{
    int status = -1;
    if (waitpid(call->child, &status, WNOHANG) == 0)
        return -EAGAIN;
    call->child = 0;
    const char *errors = read_file(call, call->errors),
               *reason = strstr(errors, "Error: ") ?: errors;
    snprintf(call->reason, sizeof(call->reason), "%.*s", (int)strcspn(reason, "\n"), reason);
    if (call->log && status == 0)
        text_append_bytes(call->log, errors, call->response.length);
    if (call->changes || call->log ? status == 0
                                   : (*value = parse(read_file(call, call->output))) != NULL)
        return 0;
    if (!call->reason[0])
        return error_set(error, -EIO, "it gave no reason");
    return error_set(error, -EIO, "it reported '%s'", call->reason);
}

int runtime_call_continue(struct runtime_call *call, json_t **value, struct error *error)
{
    int result = call->child ? read_command(call, value, error) : read_socket(call, value, error);
    if (result == -EAGAIN && monotonic_now_ns() > call->begin_ns + call->timeout_s * NS_PER_S)
        result = error_set(error, -EIO, "it did not respond within %u s", call->timeout_s);
    if (result != -EAGAIN)
        runtime_call_end(call);
    return result;
}

int runtime_call_wait(struct runtime_call *call, int stop, json_t **value, struct error *error)
{
    int result;
    while ((result = runtime_call_continue(call, value, error)) == -EAGAIN) {
        if (wait_ready(call->fd, POLLIN, stop, monotonic_now_ns() + NS_PER_S) == -ECANCELED) {
            runtime_call_end(call);
            return error_set(error, -ECANCELED, "the request was cancelled");
        }
    }
    return result;
}

int runtime_query(const char *runtime, const char *container, int stop, json_t **value,
                  struct error *error)
{
    struct runtime_call call;
    return runtime_call_begin(&call, runtime, container, error)
               ?: runtime_call_wait(&call, stop, value, error);
}
