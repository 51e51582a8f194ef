/* Container engines, which are only asked: who is there, and by which process. An engine is named
 * "unix:PATH", a socket with Docker's API, or "podman", the command, for podman mostly runs no
 * service. */
#ifndef SEVER_ADOPT_ENGINE_H
#define SEVER_ADOPT_ENGINE_H

#include <stdbool.h>
#include <sys/types.h>

#include <jansson.h>

#include "proxy/base/error.h"
#include "proxy/base/text.h"

#define ENGINE_SOCKET "unix:"
enum { ENGINES_MAX = 4, ENGINE_NAME_MAX = 128 };

struct engines {
    char names[ENGINES_MAX][ENGINE_NAME_MAX];
    size_t count;
};

/* Those of this machine, by DOCKER_HOST, CONTAINER_HOST and the usual places. None is asked. */
struct engines engines_find(void);
const char *engine_socket_path(const char *engine); /* NULL: it has none */
/* Whether the user may open the socket of an engine that is root's, and so do all that root can. */
bool engines_admit(uid_t user);

/* One question. Nothing waits: an engine answers late while it starts a container. */
struct engine_call {
    int fd; /* readable when there is something to do; -1: there is no call */
    pid_t child;
    int output, complaint; /* files of the child */
    struct text answer;
    uint64_t deadline_ns;
};

/* container: the name of one to inspect; NULL lists all. */
int engine_call_begin(struct engine_call *call, const char *engine, const char *container,
                      struct error *error);
/* Lists those with that in their name. Only of a socket: Docker tells this at once, while it lets
 * an inspection wait until the container has started. */
int engine_call_search(struct engine_call *call, const char *engine, const char *name);
/* -EAGAIN: not yet. Else the call has ended: with a new reference, with -ENOENT for no such
 * container, or with another error. */
int engine_call_continue(struct engine_call *call, json_t **answer, struct error *error);
void engine_call_end(struct engine_call *call);
/* A whole call, given up when `stop` is readable. */
int engine_ask(const char *engine, const char *container, int stop, json_t **answer,
               struct error *error);

/* The body of an answer in HTTP/1.0; errors as of a call. */
int engine_read_http(const struct text *response, json_t **answer, struct error *error);

#endif
