/* Runs the commands of clients. Each response is written to the client's output immediately, and
 * is sent at the end of the turn, when the write that it acknowledges is durable. */
#include <stdlib.h>

#include "examples/apkv/server/apkv.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/text.h"

struct client {
    struct session session; /* This is first, so a pointer to it is a pointer to the client. */
    struct apkv *apkv;
};

static struct session *open_client(void *context)
{
    struct apkv *apkv = context;
    struct client *client = memory_allocate(sizeof(*client));
    *client = (struct client){{.id = ++apkv->next_client_id, .protocol = 2}, apkv};
    return &client->session;
}

static void close_client(struct session *session)
{
    bytes_free(&session->in);
    bytes_free(&session->out);
    free(session);
}

static int64_t get_wall(void *context)
{
    (void)context;
    return wall_now_ns();
}

static bool run_command(struct session *session, const struct resp_command *command)
{
    struct apkv *apkv = ((struct client *)session)->apkv;
    const struct session_server server = {"apkv", "replica", apkv, get_wall, apkv_describe, true};
    struct replica_time time = {loop_now_ns(apkv->loop), (uint64_t)wall_now_ns()};
    apkv->commands_processed++;
    if (!replica_execute(apkv->replica, command, session->protocol, time, &session->out,
                         &apkv->output))
        session_respond(session, &server, command, &session->out);
    return true;
}

static bool may_take_more(const struct session *session)
{
    return !session->closing && bytes_length(&session->out) < APKV_CLIENT_OUTPUT_MAX;
}

static void take(struct session *session)
{
    static struct resp_command
        command; /* It is too large for the stack, and there is one thread. */
    const char *problem = session_take(session, &command, may_take_more, run_command);
    if (problem)
        resp_write_error(&session->out, "ERR Protocol error: %s", problem);
}

/* Commands that waited for room in the output run now. Their writes are not durable yet, so their
 * responses are sent in the next turn. */
static bool flush(struct connection *connection)
{
    connection_send(connection, false);
    bool resumes =
        !connection->dead && connection->session->blocked && may_take_more(connection->session);
    if (resumes)
        take(connection->session);
    return resumes;
}

const struct connection_handler apkv_clients_handler = {open_client, close_client, take,
                                                        may_take_more, flush};
