/* The client for container runtimes. A runtime is named "unix:PATH" if it is a socket with Docker's
 * API, or "podman" for the command, because podman usually runs no service.
 *
 * Calls do not block, because a runtime responds late while it starts a container. */
#ifndef SEVER_WIRE_RUNTIME_CALL_H
#define SEVER_WIRE_RUNTIME_CALL_H

#include <stdbool.h>
#include <sys/types.h>

#include <jansson.h>

#include "proxy/base/error.h"
#include "proxy/base/text.h"

#define RUNTIME_SOCKET "unix:"
enum { RUNTIME_NAME_MAX = 128 };

/* Returns NULL if the runtime is a command. */
const char *runtime_socket_path(const char *runtime);

struct runtime_call {
    int fd; /* This is readable when the call can continue, and -1 if there is no call. */
    pid_t child;
    int output, errors; /* These files receive the output of the child. */
    bool changes;
    struct text *log; /* If this is set, it receives the response, which is not JSON. */
    struct text response;
    unsigned timeout_s; /* The caller may change this after the call has begun. */
    uint64_t begin_ns;
    char reason[256]; /* The runtime's own explanation of a failure, or "". It outlasts the call. */
};

/* Inspects the container, or lists all containers if it is NULL. */
[[nodiscard]]
int runtime_call_begin(struct runtime_call *call, const char *runtime, const char *container,
                       struct error *error);
/* Lists the containers whose name contains this text. The runtime must be a socket. Docker responds
 * to this at once, while an inspection waits until the container has started. */
[[nodiscard]]
int runtime_call_search(struct runtime_call *call, const char *runtime, const char *name);
/* Applies "kill", "pause", "unpause" or "start" to the container. The response has no value. */
[[nodiscard]]
int runtime_call_change(struct runtime_call *call, const char *runtime, const char *verb,
                        const char *container, struct error *error);
/* Requests the container's output since that time of day, or its last 100,000 lines. The response
 * has no value, and is appended to `log`. */
[[nodiscard]]
int runtime_call_log(struct runtime_call *call, const char *runtime, const char *container,
                     int64_t since_ns, struct text *log, struct error *error);

/* Returns -EAGAIN if the response is incomplete. Otherwise the call has ended, with 0 and a new
 * reference in *value, with -ENOENT if there is no such container, or with another error. */
[[nodiscard]]
int runtime_call_continue(struct runtime_call *call, json_t **value, struct error *error);
/* Continues until the call has ended. Returns -ECANCELED when `stop`, which may be -1, is
 * readable. */
[[nodiscard]]
int runtime_call_wait(struct runtime_call *call, int stop, json_t **value, struct error *error);
void runtime_call_end(struct runtime_call *call);
/* Combines runtime_call_begin and runtime_call_wait. */
[[nodiscard]]
int runtime_query(const char *runtime, const char *container, int stop, json_t **value,
                  struct error *error);

/* Interprets call->response as a whole HTTP response. The results are those of a call. */
[[nodiscard]]
int runtime_read_http(struct runtime_call *call, json_t **value, struct error *error);

#endif
