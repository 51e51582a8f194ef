/* Clients: connections that speak RESP.
 *
 * Every command is answered at once, into the client's output, and the output is sent at the end of
 * the turn, when what it promises is durable. A client that does not read its answers is not read
 * from: its commands wait in its socket. */
#include <errno.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "examples/apkv/server/apkv.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/text.h"
#include "proxy/io/socket.h"

enum { READ_CHUNK = 64 * 1024 };

struct client {
    struct apkv *apkv;
    struct apkv_session session;
    struct client *previous, *next;
    struct loop_watch watch;
    struct bytes in, out;
    bool dirty;   /* something to flush */
    bool blocked; /* whole commands may be in its input */
    bool closing; /* once everything is sent */
    bool dead;    /* to be freed at the end of the turn */
};

static void kill_client(struct client *client)
{
    client->dead = client->dirty = true;
    loop_watch_remove(&client->watch);
}

static void run_command(struct client *client, const struct resp_command *command)
{
    struct apkv *apkv = client->apkv;
    const struct resp_argument *name = &command->arguments[0];
    struct replica_time time = {loop_now_ns(apkv->loop), (uint64_t)wall_now_ns()};
    apkv->commands_processed++;
    if (!replica_execute(apkv->replica, command, client->session.protocol, time, &client->out,
                         &apkv->output) &&
        !apkv_response(apkv, &client->session, command, &client->out))
        resp_write_error(&client->out, "ERR unknown command '%.*s'",
                         (int)(name->length < 64 ? name->length : 64), (const char *)name->bytes);
    client->closing = client->closing || client->session.quits;
}

static bool may_take_more(const struct client *client)
{
    return !client->closing && !client->dead && bytes_length(&client->out) < APKV_CLIENT_OUTPUT_MAX;
}

static void process_input(struct client *client)
{
    static struct resp_command command; /* one thread; it is too much for a stack */
    client->blocked = false;
    client->dirty = true;
    while (may_take_more(client) && bytes_length(&client->in)) {
        size_t used = 0;
        const char *problem = NULL;
        int got = resp_parse(bytes_get(&client->in), bytes_length(&client->in), &command, &used,
                             &problem);
        if (got == 0)
            return;
        if (got < 0) {
            resp_write_error(&client->out, "ERR Protocol error: %s", problem);
            client->closing = true;
            return;
        }
        if (command.count)
            run_command(client, &command);
        bytes_consume(&client->in, used);
    }
    client->blocked = bytes_length(&client->in) > 0;
}

static void read_input(struct client *client)
{
    uint8_t *room = bytes_reserve(&client->in, READ_CHUNK);
    ssize_t got = recv(client->watch.fd, room, READ_CHUNK, 0);
    if (got > 0) {
        bytes_commit(&client->in, (size_t)got);
        process_input(client);
    } else if (got == 0) {
        client->closing = client->dirty = true; /* half-closed: it may still read its answers */
    } else if (errno != EAGAIN && errno != EINTR) {
        kill_client(client);
    }
}

static void client_ready(struct loop_watch *watch, uint32_t events)
{
    struct client *client = loop_container(watch, struct client, watch);
    client->dirty = true;
    if (events & (EPOLLERR | EPOLLHUP))
        kill_client(client);
    else if (events & EPOLLIN)
        read_input(client);
}

static void add_client(struct apkv *apkv, int fd)
{
    struct client *client = memory_allocate_zeroed(1, sizeof(*client));
    client->apkv = apkv;
    client->session.id = ++apkv->next_client_id;
    client->session.protocol = 2;
    socket_set_nodelay(fd);
    if (loop_watch_add(apkv->loop, &client->watch, fd, EPOLLIN, client_ready)) {
        close(fd);
        free(client);
        return;
    }
    client->next = apkv->first_client;
    if (client->next)
        client->next->previous = client;
    apkv->first_client = client;
    apkv->client_count++;
}

static void accept_client(struct loop_watch *watch, uint32_t events)
{
    static const char full[] = "-ERR max number of clients reached\r\n";
    (void)events;
    struct listener *listener = loop_container(watch, struct listener, watch);
    struct apkv *apkv = loop_container(listener, struct apkv, client_listener);
    for (int fd; (fd = listener_accept(listener)) >= 0;) {
        if (apkv->client_count < apkv->clients_max) {
            add_client(apkv, fd);
            continue;
        }
        ssize_t sent = send(fd, full, sizeof(full) - 1, MSG_NOSIGNAL);
        (void)sent; /* told if it can be */
        close(fd);
    }
}

int apkv_clients_listen(struct apkv *apkv, struct error *error)
{
    return listener_open(&apkv->client_listener, apkv->loop, &apkv->options->common.client_address,
                         accept_client, error);
}

static void free_client(struct client *client)
{
    struct apkv *apkv = client->apkv;
    if (apkv->first_client == client)
        apkv->first_client = client->next;
    else
        client->previous->next = client->next;
    if (client->next)
        client->next->previous = client->previous;
    apkv->client_count--;
    int fd = client->watch.fd;
    loop_watch_remove(&client->watch);
    close(fd);
    bytes_free(&client->in);
    bytes_free(&client->out);
    free(client);
}

static void send_output(struct client *client)
{
    while (!client->dead && bytes_length(&client->out)) {
        ssize_t sent = send(client->watch.fd, bytes_get(&client->out), bytes_length(&client->out),
                            MSG_NOSIGNAL);
        if (sent > 0)
            bytes_consume(&client->out, (size_t)sent);
        else if (errno == EAGAIN)
            return;
        else if (errno != EINTR)
            kill_client(client);
    }
    if (client->closing && !client->dead)
        kill_client(client);
}

static void update_events(struct client *client)
{
    bool reads = may_take_more(client) && !client->blocked;
    bool writes = bytes_length(&client->out) > 0;
    loop_watch_modify(&client->watch, (reads ? EPOLLIN : 0u) | (writes ? EPOLLOUT : 0u));
}

/* Commands that had to wait for the output go on in the next turn: what they promise is not durable
 * yet. */
bool apkv_clients_flush(struct apkv *apkv)
{
    bool again = false;
    for (struct client *client = apkv->first_client, *next; client; client = next) {
        next = client->next;
        if (!client->dirty)
            continue;
        client->dirty = false;
        send_output(client);
        if (client->dead) {
            free_client(client);
            continue;
        }
        if (client->blocked && may_take_more(client))
            process_input(client);
        again = again || client->dirty;
        update_events(client);
    }
    return again;
}

void apkv_clients_close(struct apkv *apkv)
{
    for (struct client *client = apkv->first_client, *next; client; client = next) {
        next = client->next;
        free_client(client);
    }
    listener_close(&apkv->client_listener);
}
