/* Container engines, which are only asked: who is there, and by which process. An engine is named
 * "unix:PATH", a socket with Docker's API, or "podman", the command, for podman mostly runs no
 * service. */
#ifndef SEVER_PROXY_ADOPT_RUNTIME_H
#define SEVER_PROXY_ADOPT_RUNTIME_H

#include <stdbool.h>
#include <sys/types.h>

#include <jansson.h>

#include "proxy/base/error.h"
#include "proxy/base/text.h"

#define RUNTIME_SOCKET "unix:"
enum { RUNTIMES_MAX = 4, RUNTIME_NAME_MAX = 128 };

struct runtimes {
    char names[RUNTIMES_MAX][RUNTIME_NAME_MAX];
    size_t count;
};

/* Those of this machine, by DOCKER_HOST, CONTAINER_HOST and the usual places. None is asked. */
struct runtimes runtimes_find(void);
const char *runtime_socket_path(const char *runtime); /* NULL: it has none */
/* Whether the user may open the socket of an engine that is root's, and so do all that root can. */
bool runtimes_admit(uid_t user);

/* One question. Nothing waits: an engine answers late while it starts a container. */
struct runtime_call {
    int fd; /* readable when there is something to do; -1: there is no call */
    pid_t child;
    int output, complaint; /* files of the child */
    struct text answer;
    uint64_t deadline_ns;
};

/* container: the name of one to inspect; NULL lists all. */
int runtime_call_begin(struct runtime_call *call, const char *runtime, const char *container,
                       struct error *error);
/* Lists those with that in their name. Only of a socket: Docker tells this at once, while it lets
 * an inspection wait until the container has started. */
int runtime_call_search(struct runtime_call *call, const char *runtime, const char *name);
/* -EAGAIN: not yet. Else the call has ended: with a new reference, with -ENOENT for no such
 * container, or with another error. */
int runtime_call_continue(struct runtime_call *call, json_t **answer, struct error *error);
void runtime_call_end(struct runtime_call *call);
/* A whole call, given up when `stop` is readable. */
int runtime_ask(const char *runtime, const char *container, int stop, json_t **answer,
                struct error *error);

/* The body of an answer in HTTP/1.0; errors as of a call. */
int runtime_read_http(const struct text *response, json_t **answer, struct error *error);

#endif
