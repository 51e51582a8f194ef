#include "chaos/cluster/adopted/runtime.h"

#include <errno.h>

#include "chaos/process/log_file.h"

enum { TIMEOUT_S = 60, LOG_TIMEOUT_S = 10 };

static const char *const verbs[] = {
    [RUNTIME_INSPECT] = "inspect", [RUNTIME_KILL] = "kill",   [RUNTIME_PAUSE] = "pause",
    [RUNTIME_UNPAUSE] = "unpause", [RUNTIME_START] = "start",
};

/* The podman command responds with a list of one container. */
static bool read_state(const json_t *response, struct runtime_state *state)
{
    const json_t *one = json_is_array(response) ? json_array_get(response, 0) : response;
    const json_t *reported = json_object_get(one, "State");
    *state = (struct runtime_state){
        .pid = (pid_t)json_number_value(json_object_get(reported, "Pid")),
        .exit_code = (int)json_number_value(json_object_get(reported, "ExitCode")),
        .paused = json_is_true(json_object_get(reported, "Paused")),
        .ephemeral =
            json_is_true(json_object_get(json_object_get(one, "HostConfig"), "AutoRemove")),
    };
    return json_is_object(reported);
}

/* Only RUNTIME_INSPECT sets *state. */
[[nodiscard]]
static int request(const struct runtime_container *container, enum runtime_verb verb,
                   struct runtime_state *state, struct error *error)
{
    struct runtime_call call;
    struct error cause = {.message = "it gave no reason"};
    json_t *response = NULL;
    int code =
        verb == RUNTIME_INSPECT
            ? runtime_call_begin(&call, container->runtime, container->id, &cause)
            : runtime_call_change(&call, container->runtime, verbs[verb], container->id, &cause);
    call.timeout_s = TIMEOUT_S;
    code = code ?: runtime_call_wait(&call, -1, &response, &cause);
    if (code || (verb == RUNTIME_INSPECT && !read_state(response, state)))
        code =
            error_set(error, -EIO, "the container runtime (%s) can't %s %s: %s", container->runtime,
                      verbs[verb], container->name, call.reason[0] ? call.reason : cause.message);
    json_decref(response);
    return code;
}

const char *runtime_describe(const struct runtime_state *state)
{
    return state->paused ? "is paused" : state->pid ? "runs" : "has ended";
}

int runtime_do(const struct runtime_container *container, enum runtime_verb verb,
               struct runtime_state *state, struct error *error)
{
    int code = verb == RUNTIME_INSPECT ? 0 : request(container, verb, state, error);
    return code < 0 ? code : request(container, RUNTIME_INSPECT, state, error);
}

void runtime_save_log(const struct runtime_container *container, int64_t since_ns, int log_fd)
{
    struct runtime_call call;
    struct error cause = {0};
    struct text log = {0};
    int code = runtime_call_log(&call, container->runtime, container->id, since_ns, &log, &cause);
    call.timeout_s = LOG_TIMEOUT_S;
    if (code < 0 || runtime_call_wait(&call, -1, NULL, &cause) < 0)
        text_append(&log, "sever: the container runtime did not provide the log of %s: %s\n",
                    container->name, cause.message);
    for (size_t at = 0; at < log.length; at += LOG_FILE_KEPT_BYTES) {
        size_t rest = log.length - at;
        log_file_append(log_fd, log.data + at,
                        rest < LOG_FILE_KEPT_BYTES ? rest : LOG_FILE_KEPT_BYTES);
    }
    text_free(&log);
}
