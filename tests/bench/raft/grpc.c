/* Speaks etcd's native API: unary gRPC calls over HTTP/2 without TLS (RFC 9113).
 *
 * The client is minimal, so that it leaves the processors to etcd. It compresses its headers and
 * obeys flow control, but does not decode the server's headers. A failed unary call has no response
 * message, so checking the message is enough. */
#include <errno.h>

#include "tests/bench/lib/load.h"
#include "tests/bench/raft/client.h"

enum frame_type { DATA, HEADERS, RST_STREAM = 3, SETTINGS, PING = 6, GOAWAY, WINDOW_UPDATE };
enum { END_STREAM = 1, ACK = 1, END_HEADERS = 4, SETTINGS_INITIAL_WINDOW_SIZE = 4 };
enum { FRAME_HEADER = 9, FRAME_MAX = 16384, DEFAULT_WINDOW = 65535, OWN_WINDOW = 1 << 30 };
enum { MESSAGE_HEADER = 5 };

/* These field numbers are from etcd's rpc.proto and kv.proto. */
enum { REQUEST_KEY = 1, PUT_VALUE = 2, RESPONSE_HEADER = 1, RANGE_KVS = 2, STATUS_LEADER = 4 };
enum { HEADER_MEMBER_ID = 2, HEADER_REVISION = 3, KV_VALUE = 5 };

static void append_big_endian(struct bytes *out, uint64_t value, unsigned count)
{
    while (count--)
        bytes_append_number(out, value >> 8 * count, 1);
}

static uint32_t read_big_endian(const uint8_t *at, unsigned count)
{
    uint32_t value = 0;
    while (count--)
        value = value << 8 | *at++;
    return value;
}

/* ------------------------------------------------------------------------ Protocol Buffers --- */

static void append_field(struct bytes *out, unsigned number, const void *bytes, size_t length)
{
    size_t rest = length;
    bytes_append_number(out, number << 3 | 2, 1);
    for (; rest > 127; rest >>= 7)
        bytes_append_number(out, rest | 128, 1);
    bytes_append_number(out, rest, 1);
    bytes_append(out, bytes, length);
}

/* An integer has only a value. A string or a message has bytes, and its length as the value. */
struct field {
    const uint8_t *bytes;
    uint64_t value;
};

static uint64_t take_varint(struct field *message)
{
    uint64_t value = 0;
    for (unsigned shift = 0; message->value && shift < 64; shift += 7) {
        uint8_t byte = *message->bytes++;
        message->value--;
        value |= (uint64_t)(byte & 127) << shift;
        if (byte < 128)
            break;
    }
    return value;
}

/* A missing field is zero. */
static struct field find_field(struct field message, unsigned number)
{
    while (message.bytes && message.value) {
        uint64_t tag = take_varint(&message), value = take_varint(&message);
        uint64_t length = tag % 8 == 2 ? value : 0;
        if (length > message.value)
            break;
        if (tag / 8 == number)
            return (struct field){length ? message.bytes : NULL, value};
        message = (struct field){message.bytes + length, message.value - length};
    }
    return (struct field){0};
}

static bool has_succeeded(const struct call *call)
{
    size_t length = bytes_length(&call->response);
    if (length <= MESSAGE_HEADER)
        return false;
    struct field message = {bytes_get(&call->response) + MESSAGE_HEADER, length - MESSAGE_HEADER};
    struct field header = find_field(message, RESPONSE_HEADER);
    if (call->operation == OPERATION_WRITE)
        return find_field(header, HEADER_REVISION).value > 0;
    if (call->operation == OPERATION_IS_LEADER)
        return find_field(message, STATUS_LEADER).value ==
               find_field(header, HEADER_MEMBER_ID).value;
    struct field value = find_field(find_field(message, RANGE_KVS), KV_VALUE);
    return value.bytes && value.value == call->size &&
           memcmp(value.bytes, call_value(call), call->size) == 0;
}

/* --------------------------------------------------------------------------------- sending --- */

static void begin_frame(struct client *client, enum frame_type type, unsigned flags,
                        uint32_t stream, size_t length)
{
    append_big_endian(&client->out, length << 16 | type << 8 | flags, 5);
    append_big_endian(&client->out, stream, 4);
}

static void grant_window(struct client *client, size_t bytes)
{
    begin_frame(client, WINDOW_UPDATE, 0, 0, 4);
    append_big_endian(&client->out, bytes, 4);
}

static void send_preface(struct client *client)
{
    bytes_append_format(&client->out, "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");
    begin_frame(client, SETTINGS, 0, 0, 6);
    append_big_endian(&client->out, SETTINGS_INITIAL_WINDOW_SIZE, 2);
    append_big_endian(&client->out, OWN_WINDOW, 4);
    grant_window(client, OWN_WINDOW);
    client->window = client->initial_window = DEFAULT_WINDOW;
}

/* In HPACK (RFC 7541), 0x80 + N is entry N of the header table, and 0x40 inserts a header as entry
 * 62. Entries 3 and 6 are always ":method: POST" and ":scheme: http". */
static void send_headers(struct client *client, const struct call *call)
{
    static const char *const paths[] = {[OPERATION_WRITE] = "/etcdserverpb.KV/Put",
                                        [OPERATION_READ] = "/etcdserverpb.KV/Range",
                                        [OPERATION_IS_LEADER] = "/etcdserverpb.Maintenance/Status"};
    const char *const headers[4][2] = {{":path", paths[call->operation]},
                                       {":authority", "localhost"},
                                       {"content-type", "application/grpc"},
                                       {"te", "trailers"}};
    struct bytes block = {0};
    append_big_endian(&block, 0x8386, 2);
    for (unsigned i = 0; i < 4; i++) {
        bool is_known = client->indexed == call->operation;
        bytes_append_number(&block, is_known ? 0x80 + 65 - i : 0x40, 1);
        for (unsigned j = 0; j < 2 && !is_known; j++)
            bytes_append_format(&block, "%c%s", (int)strlen(headers[i][j]), headers[i][j]);
    }
    client->indexed = call->operation;
    begin_frame(client, HEADERS, END_HEADERS, call->stream, bytes_length(&block));
    bytes_append(&client->out, bytes_get(&block), bytes_length(&block));
    bytes_free(&block);
}

static int64_t least(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

/* Sends as much of the request as flow control allows. */
static void send_data(struct client *client, struct call *call)
{
    for (;;) {
        int64_t rest = (int64_t)bytes_length(&call->request);
        int64_t length = least(least(rest, FRAME_MAX),
                               least(client->window, client->initial_window + call->window));
        if (length <= 0)
            return;
        begin_frame(client, DATA, length == rest ? END_STREAM : 0, call->stream, (size_t)length);
        bytes_append(&client->out, bytes_get(&call->request), (size_t)length);
        bytes_consume(&call->request, (size_t)length);
        client->window -= length;
        call->window -= length;
    }
}

/* A Range request is linearizable unless it sets the field `serializable`. */
static void grpc_begin(struct client *client, struct call *call)
{
    struct bytes *request = &call->request;
    if (client->begun == 0)
        send_preface(client);
    call->stream = (uint32_t)(2 * client->begun + 1);
    call->window = 0;
    append_big_endian(request, 0, MESSAGE_HEADER);
    if (call->operation != OPERATION_IS_LEADER)
        append_field(request, REQUEST_KEY, call->key, KEY_BYTES);
    if (call->operation == OPERATION_WRITE)
        append_field(request, PUT_VALUE, call_value(call), call->size);
    uint32_t length = htobe32((uint32_t)(bytes_length(request) - MESSAGE_HEADER));
    memcpy(request->data + request->start + 1, &length, sizeof(length));
    send_headers(client, call);
    send_data(client, call);
}

/* ------------------------------------------------------------------------------- receiving --- */

/* Handles a frame of the connection, or of a stream whose call is over. */
static void handle_control(struct client *client, const uint8_t *frame, size_t length)
{
    const uint8_t *payload = frame + FRAME_HEADER;
    if (frame[3] == SETTINGS && !(frame[4] & ACK)) {
        for (size_t at = 0; at + 6 <= length; at += 6)
            if (read_big_endian(payload + at, 2) == SETTINGS_INITIAL_WINDOW_SIZE)
                client->initial_window = read_big_endian(payload + at + 2, 4);
        begin_frame(client, SETTINGS, ACK, 0, 0);
    } else if (frame[3] == PING && !(frame[4] & ACK)) {
        begin_frame(client, PING, ACK, 0, length);
        bytes_append(&client->out, payload, length);
    } else if (frame[3] == WINDOW_UPDATE && read_big_endian(frame + 5, 4) == 0) {
        client->window += read_big_endian(payload, 4);
    } else if (frame[3] == GOAWAY) {
        errno = 0;
        load_fail("etcd has sent GOAWAY");
    }
}

/* Returns the call that the frame ends, or NULL. */
static struct call *handle_frame(struct client *client, const uint8_t *frame, size_t length)
{
    uint32_t stream = read_big_endian(frame + 5, 4);
    uint8_t type = frame[3];
    struct call *call = NULL;
    for (unsigned i = 0; i < client->depth && !call; i++)
        if (client->calls[i].operation && client->calls[i].stream == stream)
            call = &client->calls[i];
    if (!call) {
        handle_control(client, frame, length);
    } else if (type == WINDOW_UPDATE) {
        call->window += read_big_endian(frame + FRAME_HEADER, 4);
    } else if (type == DATA) {
        bytes_append(&call->response, frame + FRAME_HEADER, length);
        client->received += length;
    } else if (type == RST_STREAM || (type == HEADERS && frame[4] & END_STREAM)) {
        call->succeeded = type == HEADERS && has_succeeded(call);
        bytes_consume(&call->request, bytes_length(&call->request));
        bytes_consume(&call->response, bytes_length(&call->response));
        return call;
    }
    if (type == WINDOW_UPDATE || type == SETTINGS)
        for (unsigned i = 0; i < client->depth; i++)
            send_data(client, &client->calls[i]);
    if (client->received > OWN_WINDOW / 2) {
        grant_window(client, client->received);
        client->received = 0;
    }
    return NULL;
}

static struct call *grpc_parse(struct client *client)
{
    struct call *call = NULL;
    while (!call && bytes_length(&client->in) >= FRAME_HEADER) {
        size_t length = read_big_endian(bytes_get(&client->in), 3);
        if (bytes_length(&client->in) < FRAME_HEADER + length)
            break;
        call = handle_frame(client, bytes_get(&client->in), length);
        bytes_consume(&client->in, FRAME_HEADER + length);
    }
    return call;
}

const struct protocol protocol_grpc = {grpc_begin, grpc_parse};
