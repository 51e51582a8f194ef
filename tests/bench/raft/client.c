/* Implements the connection, and the Redis protocol for raftkv. */
#include "tests/bench/raft/client.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proxy/base/monotonic.h"
#include "proxy/base/text.h"
#include "tests/bench/lib/load.h"

enum { RECEIVE_BYTES = 256 << 10 };

const uint8_t *call_value(const struct call *call)
{
    static uint8_t value[VALUE_MAX];
    if (!value[0])
        for (size_t i = 0; i < VALUE_MAX; i++)
            value[i] = (uint8_t)(i % 251);
    memcpy(value, call->key, KEY_BYTES);
    return value;
}

bool client_open(struct client *client, const struct protocol *protocol, unsigned host,
                 uint16_t port, unsigned depth)
{
    struct sockaddr_in address = {.sin_family = AF_INET,
                                  .sin_port = htons(port),
                                  .sin_addr.s_addr = htonl(0x7f000000u | host)};
    int on = 1, fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0 || setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on)))
        load_fail("cannot create a socket");
    if (connect(fd, (const struct sockaddr *)&address, sizeof(address))) {
        close(fd);
        return false;
    }
    *client = (struct client){.protocol = protocol, .fd = fd, .depth = depth};
    client->calls = memory_allocate_zeroed(depth, sizeof(*client->calls));
    return true;
}

void client_close(struct client *client)
{
    for (unsigned i = 0; i < client->depth; i++) {
        bytes_free(&client->calls[i].request);
        bytes_free(&client->calls[i].response);
    }
    free(client->calls);
    bytes_free(&client->in);
    bytes_free(&client->out);
    close(client->fd);
}

void client_begin(struct client *client, enum operation operation, unsigned key, size_t size)
{
    uint64_t slot = client->begun;
    assert(client->begun - client->ended < client->depth);
    while (client->calls[slot % client->depth].operation)
        slot++;
    struct call *call = &client->calls[slot % client->depth];
    call->operation = operation;
    call->size = size;
    call->begin_ns = monotonic_now_ns();
    snprintf(call->key, sizeof(call->key), "k%07u", key % 10000000);
    client->protocol->begin(client, call);
    client->begun++;
}

bool client_send(struct client *client)
{
    while (bytes_length(&client->out)) {
        ssize_t sent =
            send(client->fd, bytes_get(&client->out), bytes_length(&client->out), MSG_NOSIGNAL);
        if (sent < 0)
            return false;
        bytes_consume(&client->out, (size_t)sent);
    }
    return true;
}

bool client_receive(struct client *client)
{
    ssize_t got = recv(client->fd, bytes_reserve(&client->in, RECEIVE_BYTES), RECEIVE_BYTES, 0);
    if (got > 0)
        bytes_commit(&client->in, (size_t)got);
    return got > 0;
}

const struct call *client_next(struct client *client)
{
    struct call *call = client->protocol->parse(client);
    if (call) {
        call->operation = 0;
        client->ended++;
    }
    return call;
}

static void redis_begin(struct client *client, struct call *call)
{
    bool writes = call->operation == OPERATION_WRITE;
    if (call->operation == OPERATION_IS_LEADER) {
        bytes_append_format(&client->out, "INFO\r\n");
        return;
    }
    resp_write_array(&client->out, writes ? 3 : 2);
    resp_write_bulk(&client->out, writes ? "SET" : "GET", 3);
    resp_write_bulk(&client->out, call->key, KEY_BYTES);
    if (writes)
        resp_write_bulk(&client->out, call_value(call), call->size);
}

/* Replies arrive in the order of the requests. Each is one line, or a bulk string. */
static struct call *redis_parse(struct client *client)
{
    struct call *call = &client->calls[client->ended % client->depth];
    size_t available = bytes_length(&client->in);
    const char *line = (const char *)bytes_get(&client->in);
    const char *end = available ? memchr(line, '\n', available) : NULL;
    if (!end)
        return NULL;
    const char *bulk = end + 1;
    size_t size = line[0] == '$' && line[1] != '-' ? strtoul(line + 1, NULL, 10) : 0;
    size_t length = (size_t)(bulk - line) + (size ? size + 2 : 0);
    if (available < length)
        return NULL;
    if (call->operation == OPERATION_WRITE)
        call->succeeded = length == 5 && memcmp(line, "+OK", 3) == 0;
    else if (call->operation == OPERATION_READ)
        call->succeeded = size == call->size && memcmp(bulk, call_value(call), size) == 0;
    else
        call->succeeded = memmem(bulk, size, "role:leader", strlen("role:leader"));
    bytes_consume(&client->in, length);
    return call;
}

const struct protocol protocol_redis = {redis_begin, redis_parse};
