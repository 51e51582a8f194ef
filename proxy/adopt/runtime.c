/* Questions to an engine. HTTP/1.0 has neither chunks nor a second request, so the answer is all
 * that comes: severd needs no library of a client for it. */
#include "proxy/adopt/runtime.h"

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

#include "proxy/adopt/space.h"
#include "proxy/base/address.h"
#include "proxy/base/foreign_json.h"
#include "proxy/base/kernel.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/plain.h"

enum { RESPONSE_MAX = 64 << 20, RESPONSE_S = 30, LOOK_MS = 1000 };

/* The path has no version, for there is none that both old and new engines accept. */
static int send_request(struct runtime_call *call, const char *runtime, const char *before,
                        const char *name, const char *behind)
{
    struct address address;
    int result = address_parse(runtime, &address, NULL);
    if (result)
        return result;
    call->fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (call->fd < 0 || connect(call->fd, (struct sockaddr *)&address.storage, address.length) ||
        dprintf(call->fd, "GET /containers/%s%s%s HTTP/1.0\r\nHost: engine\r\n\r\n", before, name,
                behind) < 0)
        return -errno;
    return 0;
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
    posix_spawn_file_actions_adddup2(&actions, call->complaint, STDERR_FILENO);
    int result = posix_spawnp(&call->child, words[0], &actions, &attributes,
                              (char *const *)(uintptr_t)words, environ);
    posix_spawn_file_actions_destroy(&actions);
    posix_spawnattr_destroy(&attributes);
    return -result;
}

static int run_command(struct runtime_call *call, const char *runtime, const char *container)
{
    const char *const list[] = {runtime, "ps", "--format", "json", "--all", NULL};
    const char *const inspect[] = {runtime, "container", "inspect", "--", container, NULL};
    if ((call->output = memfd_create("output", MFD_CLOEXEC)) < 0 ||
        (call->complaint = memfd_create("complaint", MFD_CLOEXEC)) < 0)
        return -errno;
    int result = spawn(call, container ? inspect : list);
    if (result == 0 && (call->fd = kernel_open_process(call->child)) < 0)
        return -errno;
    return result;
}

static struct runtime_call new_call(void)
{
    return (struct runtime_call){.fd = -1,
                                 .output = -1,
                                 .complaint = -1,
                                 .deadline_ns = monotonic_now_ns() + RESPONSE_S * NS_PER_S};
}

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
    int result = !runtime_socket_path(runtime) ? run_command(call, runtime, container)
                 : container                   ? send_request(call, runtime, "", container, "/json")
                                               : send_request(call, runtime, "json?all=1", "", "");
    return end_if_failed(call, result, error);
}

int runtime_call_search(struct runtime_call *call, const char *runtime, const char *name)
{
    *call = new_call();
    int result = /* {"name":["NAME"]} */
        send_request(call, runtime, "json?all=1&filters=%7B%22name%22%3A%5B%22", name, "%22%5D%7D");
    return end_if_failed(call, result, NULL);
}

void runtime_call_end(struct runtime_call *call)
{
    if (call->child > 0) {
        kill(call->child, SIGKILL);
        waitpid(call->child, NULL, 0);
    }
    call->child = 0;
    space_close_fd(&call->fd);
    space_close_fd(&call->output);
    space_close_fd(&call->complaint);
    text_free(&call->answer);
}

/* 0 at the end, or -errno. */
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

static int report_refusal(unsigned status, const char *body, struct error *error)
{
    json_t *refusal = parse(body);
    const char *said = json_string_value(json_object_get(refusal, "message"));
    char *reason = plain_copy(said ? said : "", PLAIN_LINE);
    int result =
        error_set(error, status == 404 ? -ENOENT : -EIO, "it responded with status %u%s%.200s",
                  status, reason[0] ? ": " : "", reason);
    free(reason);
    json_decref(refusal);
    return result;
}

int runtime_read_http(const struct text *response, json_t **answer, struct error *error)
{
    unsigned status;
    const char *body = strstr(text_get(response), "\r\n\r\n");
    if (!body || sscanf(text_get(response), "HTTP/%*s %3u", &status) != 1)
        return error_set(error, -EIO, "its response is not HTTP");
    if (status != 200)
        return report_refusal(status, body, error);
    *answer = parse(body);
    return *answer ? 0 : error_set(error, -EIO, "its response is not JSON");
}

static int read_socket(struct runtime_call *call, json_t **answer, struct error *error)
{
    int result = read_rest(call->fd, &call->answer);
    if (result)
        return result == -EAGAIN ? result : error_set(error, -EIO, "%s", strerror(-result));
    return runtime_read_http(&call->answer, answer, error);
}

static const char *read_file(struct runtime_call *call, int fd)
{
    text_clear(&call->answer);
    lseek(fd, 0, SEEK_SET);
    read_rest(fd, &call->answer);
    return text_get(&call->answer);
}

/* Of a container that is not there podman prints an empty list. */
static int read_command(struct runtime_call *call, json_t **answer, struct error *error)
{
    if (waitpid(call->child, NULL, WNOHANG) == 0)
        return -EAGAIN;
    call->child = 0;
    *answer = parse(read_file(call, call->output));
    if (*answer)
        return 0;
    const char *said = read_file(call, call->complaint), *reason = strstr(said, "Error: ");
    said = reason ? reason : said;
    return error_set(error, -EIO, "it reported '%.*s'", (int)strcspn(said, "\n"), said);
}

int runtime_call_continue(struct runtime_call *call, json_t **answer, struct error *error)
{
    int result = call->child ? read_command(call, answer, error) : read_socket(call, answer, error);
    if (result == -EAGAIN && monotonic_now_ns() > call->deadline_ns)
        result = error_set(error, -EIO, "it did not respond within %d s", RESPONSE_S);
    if (result != -EAGAIN)
        runtime_call_end(call);
    return result;
}

int runtime_ask(const char *runtime, const char *container, int stop, json_t **answer,
                struct error *error)
{
    struct runtime_call call;
    int result = runtime_call_begin(&call, runtime, container, error);
    if (result)
        return result;
    while ((result = runtime_call_continue(&call, answer, error)) == -EAGAIN) {
        struct pollfd fds[] = {{.fd = stop, .events = POLLIN}, {.fd = call.fd, .events = POLLIN}};
        if (poll(fds, 2, LOOK_MS) > 0 && fds[0].revents) {
            runtime_call_end(&call);
            return error_set(error, -ECANCELED, "the request was cancelled");
        }
    }
    return result;
}
