#include "chaos/cluster/runtime.h"

#include <curl/curl.h>
#include <errno.h>
#include <jansson.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proxy/base/foreign_json.h"
#include "proxy/base/kernel.h"
#include "proxy/base/text.h"

enum { PATIENCE_MS = 60 * 1000, RESPONSE_MAX = 4 * 1024 * 1024, HTTP_ERRORS = 400 };

static const char *const verbs[] = {
    [RUNTIME_INSPECT] = "inspect", [RUNTIME_KILL] = "kill",   [RUNTIME_PAUSE] = "pause",
    [RUNTIME_UNPAUSE] = "unpause", [RUNTIME_START] = "start",
};

static size_t take(char *data, size_t size, size_t count, void *context)
{
    struct text *said = context;
    if (said->length + size * count > RESPONSE_MAX)
        return 0;
    text_append_bytes(said, data, size * count);
    return size * count;
}

/* Whether it was done. said: the answer, or why not. */
static bool ask_socket(const struct runtime_container *container, enum runtime_verb verb,
                       struct text *said)
{
    char url[2 * RUNTIME_TEXT_MAX];
    long status = 0;
    CURL *curl = memory_must(curl_easy_init());
    snprintf(url, sizeof(url), "http://localhost/containers/%s/%s", container->id,
             verb == RUNTIME_INSPECT ? "json" : verbs[verb]);
    curl_easy_setopt(curl, CURLOPT_URL, url);
    curl_easy_setopt(curl, CURLOPT_UNIX_SOCKET_PATH, &container->runtime[strlen("unix:")]);
    curl_easy_setopt(curl, CURLOPT_NOPROXY, "*");
    curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, (long)PATIENCE_MS);
    curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, take);
    curl_easy_setopt(curl, CURLOPT_WRITEDATA, said);
    if (verb != RUNTIME_INSPECT)
        curl_easy_setopt(curl, CURLOPT_POSTFIELDS, "");
    CURLcode result = curl_easy_perform(curl);
    curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &status);
    curl_easy_cleanup(curl);
    if (result != CURLE_OK) {
        text_clear(said);
        text_append(said, "%s", curl_easy_strerror(result));
    }
    return result == CURLE_OK && status < HTTP_ERRORS;
}

static bool ends_well(pid_t pid)
{
    int status = -1;
    struct pollfd ended = {.fd = kernel_open_process(pid), .events = POLLIN};
    if (ended.fd >= 0) {
        if (poll(&ended, 1, PATIENCE_MS) == 0)
            kill(pid, SIGKILL);
        close(ended.fd);
    }
    return waitpid(pid, &status, 0) == pid && status == 0;
}

/* Appends what is in the file, if that is wanted, and closes it. */
static void take_file(int fd, bool wanted, struct text *said)
{
    char buffer[4096];
    ssize_t n;
    if (fd < 0)
        return;
    while (wanted && (n = pread(fd, buffer, sizeof(buffer), (off_t)said->length)) > 0)
        wanted = take(buffer, 1, (size_t)n, said) > 0;
    close(fd);
}

/* As ask_socket. Files instead of pipes: what podman leaves running may keep them open. */
static bool ask_podman(const struct runtime_container *container, enum runtime_verb verb,
                       struct text *said)
{
    int output = memfd_create("output", MFD_CLOEXEC), errors = memfd_create("errors", MFD_CLOEXEC);
    pid_t pid = output < 0 || errors < 0 ? -1 : fork();
    if (pid == 0) {
        sigset_t none;
        sigemptyset(&none);
        sigprocmask(SIG_SETMASK, &none, NULL);
        if (dup2(output, STDOUT_FILENO) >= 0 && dup2(errors, STDERR_FILENO) >= 0)
            execlp("podman", "podman", "container", verbs[verb], "--", container->id, (char *)NULL);
        dprintf(errors, "%s", strerror(errno));
        _exit(127);
    }
    if (pid < 0)
        text_append(said, "%s", strerror(errno));
    bool done = pid > 0 && ends_well(pid);
    take_file(output, done, said);
    take_file(errors, !done, said);
    return done;
}

static const char *last_line(struct text *said)
{
    while (said->length && said->data[said->length - 1] == '\n')
        said->data[--said->length] = '\0';
    const char *before = strrchr(text_get(said), '\n');
    return before ? before + 1 : said->length ? said->data : "it gave no reason";
}

/* The command answers with a list of one. */
static bool read_state(const json_t *answer, struct runtime_state *state)
{
    const json_t *one = json_is_array(answer) ? json_array_get(answer, 0) : answer;
    const json_t *told = json_object_get(one, "State");
    *state = (struct runtime_state){
        .pid = (pid_t)json_number_value(json_object_get(told, "Pid")),
        .exit_code = (int)json_number_value(json_object_get(told, "ExitCode")),
        .paused = json_is_true(json_object_get(told, "Paused")),
        .ephemeral =
            json_is_true(json_object_get(json_object_get(one, "HostConfig"), "AutoRemove")),
    };
    return json_is_object(told);
}

/* state: of RUNTIME_INSPECT, else NULL. */
static int ask(const struct runtime_container *container, enum runtime_verb verb,
               struct runtime_state *state, struct error *error)
{
    struct text said = {0};
    bool socket = strncmp(container->runtime, "unix:", strlen("unix:")) == 0;
    bool done = (socket ? ask_socket : ask_podman)(container, verb, &said);
    if (said.length)
        foreign_json_normalize(said.data);
    /* A limit can be more than an integer of jansson's holds. */
    json_t *answer = json_loadb(text_get(&said), said.length, JSON_DECODE_INT_AS_REAL, NULL);
    const char *message = json_string_value(json_object_get(answer, "message"));
    int code = 0;
    if (!done || (state && !read_state(answer, state)))
        code =
            error_set(error, -EIO, "the container runtime (%s) can't %s %s: %s", container->runtime,
                      verbs[verb], container->name, message ? message : last_line(&said));
    json_decref(answer);
    text_free(&said);
    return code;
}

const char *runtime_describe(const struct runtime_state *state)
{
    return state->paused ? "is paused" : state->pid ? "runs" : "has ended";
}

int runtime_do(const struct runtime_container *container, enum runtime_verb verb,
               struct runtime_state *state, struct error *error)
{
    int code = verb == RUNTIME_INSPECT ? 0 : ask(container, verb, NULL, error);
    return code < 0 ? code : ask(container, RUNTIME_INSPECT, state, error);
}
