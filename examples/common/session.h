/* A session is the state of one client connection. This module splits its input into commands, and
 * responds to those that do not involve keys, such as PING, HELLO, AUTH, CLIENT and INFO. */
#ifndef COMMON_SESSION_H
#define COMMON_SESSION_H

#include "examples/common/resp.h"

struct session {
    uint64_t id;
    unsigned protocol; /* The RESP version is 2 or 3. */
    char name[256];
    struct bytes in, out;
    bool dirty;   /* The session needs attention at the end of the turn. */
    bool blocked; /* A command in the input has to wait. */
    bool closing; /* The connection closes when all responses have been sent. */
};

/* Passes buffered commands to `run` while `may_take_more` allows it. If `run` returns false, its
 * command stays in the input. `command` is scratch space. Returns NULL, or a protocol error that
 * the caller must send as the last response. */
const char *session_take(struct session *session, struct resp_command *command,
                         bool (*may_take_more)(const struct session *session),
                         bool (*run)(struct session *session, const struct resp_command *command));

/* The facts that a server reports about itself. */
struct session_server {
    const char *name, *role;
    void *context;
    int64_t (*wall_ns)(void *context);
    void (*describe)(void *context, struct bytes *text); /* Appends the text of INFO. */
    /* This selects apkv's dialect. It orders the fields of HELLO differently, has one error for all
     * invalid names, accepts any CLIENT SETINFO, and lacks CLIENT NO-EVICT and NO-TOUCH. */
    bool simplified;
};

enum session_result { SESSION_DONE, SESSION_RESET, SESSION_WRONG_COUNT };

/* Appends the response to a command, which is an error if the command is unknown. */
enum session_result session_respond(struct session *session, const struct session_server *server,
                                    const struct resp_command *command, struct bytes *reply);

#endif
