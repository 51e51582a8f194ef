/* The client of RabbitMQ. It publishes persistent messages to a durable queue, and waits for each
 * confirmation. It acknowledges a message only after receiving it. */
#if __has_include(<rabbitmq-c/amqp.h>)
#include <rabbitmq-c/amqp.h>
#include <rabbitmq-c/ssl_socket.h>
#include <rabbitmq-c/tcp_socket.h>
#else
#include <amqp.h>
#include <amqp_ssl_socket.h>
#include <amqp_tcp_socket.h>
#endif
#include <errno.h>
#include <string.h>
#include <sys/time.h>

#include "chaos/clients/sockets.h"
#include "chaos/clients/tls.h"
#include "proxy/base/memory.h"

/* A quorum queue gets three members unless it asks for more, and at most one on each node. */
enum { CHANNEL = 1, QUEUE_MEMBERS = 64 };

static amqp_connection_state_t connection;
static amqp_bytes_t queue;
static bool has_failed; /* Any error closes the channel, so the next request connects again. */
static struct timeval timeout = {.tv_sec = CLIENT_TIMEOUT_S};

[[nodiscard]]
static int check_status(int status, struct error *error)
{
    has_failed |= status < 0;
    return status < 0 ? error_set(error, -EIO, "%s", amqp_error_string2(status)) : 0;
}

[[nodiscard]]
static int report_closing(uint16_t number, amqp_bytes_t text, struct error *error)
{
    int code = number == AMQP_ACCESS_REFUSED        ? -EACCES
               : number == AMQP_PRECONDITION_FAILED ? -EEXIST
                                                    : -EIO;
    return error_set(error, code, "%.*s", (int)text.len, (const char *)text.bytes);
}

[[nodiscard]]
static int report_method(const amqp_method_t *method, struct error *error)
{
    const amqp_connection_close_t *of_connection = method->decoded;
    const amqp_channel_close_t *of_channel = method->decoded;
    has_failed = true;
    switch (method->id) {
    case AMQP_CONNECTION_CLOSE_METHOD:
        return report_closing(of_connection->reply_code, of_connection->reply_text, error);
    case AMQP_CHANNEL_CLOSE_METHOD:
        return report_closing(of_channel->reply_code, of_channel->reply_text, error);
    case AMQP_BASIC_RETURN_METHOD:
        return error_set(error, -EAGAIN, "the message has no route");
    default:
        return error_set(error, -EIO, "the broker did not confirm the request");
    }
}

[[nodiscard]]
static int check_reply(amqp_rpc_reply_t reply, struct error *error)
{
    if (reply.reply_type == AMQP_RESPONSE_NORMAL)
        return 0;
    if (reply.reply_type == AMQP_RESPONSE_SERVER_EXCEPTION)
        return report_method(&reply.reply, error);
    return check_status(reply.library_error ?: AMQP_STATUS_CONNECTION_CLOSED, error);
}

[[nodiscard]]
static int check_call(const void *result, struct error *error)
{
    return result ? 0 : check_reply(amqp_get_rpc_reply(connection), error);
}

static amqp_socket_t *create_socket(bool uses_tls)
{
    if (!uses_tls)
        return memory_must(amqp_tcp_socket_new(connection));
    amqp_socket_t *socket = memory_must(amqp_ssl_socket_new(connection));
    amqp_ssl_socket_set_verify_peer(socket, false);
    amqp_ssl_socket_set_verify_hostname(socket, false);
    return socket;
}

[[nodiscard]]
static int log_in(bool uses_tls, struct error *error)
{
    amqp_destroy_connection(connection);
    connection = memory_must(amqp_new_connection());
    amqp_set_rpc_timeout(connection, &timeout);
    int status = amqp_socket_open_noblock(create_socket(uses_tls), client_prefer_loopback(),
                                          client_port(), uses_tls ? &timeout : NULL);
    has_failed = status < 0;
    if (has_failed)
        return error_set(error, -EAGAIN, "the broker accepts no connection");
    return check_reply(amqp_login(connection, client_variable("SEVER_DATABASE", "/"), 0,
                                  AMQP_DEFAULT_FRAME_SIZE, 0, AMQP_SASL_METHOD_PLAIN,
                                  client_variable("SEVER_USER", "guest"),
                                  client_variable("SEVER_PASSWORD", "guest")),
                       error);
}

[[nodiscard]]
static int connect_to_broker(struct error *error)
{
    if (connection && !has_failed && !client_is_broken(amqp_get_sockfd(connection))) {
        amqp_maybe_release_buffers(connection);
        return 0;
    }
    int code = log_in(tls_is_used(), error);
    if (code == -EIO && tls_detect(client_prefer_loopback()))
        code = log_in(true, error);
    if (code < 0 && code != -EACCES)
        tls_explain_failure(error);
    if (code == 0)
        tls_note_success();
    code = code ?: check_call(amqp_channel_open(connection, CHANNEL), error);
    return code ?: check_call(amqp_confirm_select(connection, CHANNEL), error);
}

[[nodiscard]]
static int declare_queue(const char *type, bool states_members, struct error *error)
{
    const amqp_boolean_t passive = false, durable = true, exclusive = false, auto_delete = false;
    amqp_table_entry_t entries[] = {{amqp_cstring_bytes("x-queue-type"),
                                     {AMQP_FIELD_KIND_UTF8, {.bytes = amqp_cstring_bytes(type)}}},
                                    {amqp_cstring_bytes("x-quorum-initial-group-size"),
                                     {AMQP_FIELD_KIND_I32, {.i32 = QUEUE_MEMBERS}}}};
    return check_call(amqp_queue_declare(connection, CHANNEL, queue, passive, durable, exclusive,
                                         auto_delete,
                                         (amqp_table_t){states_members ? 2 : 1, entries}),
                      error);
}

/* A queue that already exists refuses arguments that it did not get at first. */
[[nodiscard]]
static int set_up(struct error *error)
{
    const char *type = client_variable("QUEUE_TYPE", "quorum");
    int code = declare_queue(type, strcmp(type, "quorum") == 0, error);
    if (code != -EEXIST)
        return code;
    return connect_to_broker(error) ?: declare_queue(type, false, error);
}

[[nodiscard]]
static int publish(const char *key, const char *value, struct error *error)
{
    const amqp_basic_properties_t persistent = {._flags = AMQP_BASIC_DELIVERY_MODE_FLAG,
                                                .delivery_mode = AMQP_DELIVERY_PERSISTENT};
    const amqp_boolean_t mandatory = true, immediate = false;
    amqp_frame_t frame = {0};
    (void)key;
    int status = amqp_basic_publish(connection, CHANNEL, amqp_empty_bytes, queue, mandatory,
                                    immediate, &persistent, amqp_cstring_bytes(value));
    status = status ?: amqp_simple_wait_frame_noblock(connection, &frame, &timeout);
    if (status < 0 || frame.frame_type != AMQP_FRAME_METHOD)
        return check_status(status ?: AMQP_STATUS_UNEXPECTED_STATE, error);
    const amqp_method_t *method = &frame.payload.method;
    return method->id == AMQP_BASIC_ACK_METHOD ? 0 : report_method(method, error);
}

/* The broker delivers an unacknowledged message again, so a failure has no effect. */
[[nodiscard]]
static int take(const char *key, struct text *value, struct error *error)
{
    amqp_message_t message;
    amqp_rpc_reply_t reply = amqp_basic_get(connection, CHANNEL, queue, false);
    (void)key;
    if (check_reply(reply, error) < 0)
        return -EAGAIN;
    if (reply.reply.id != AMQP_BASIC_GET_OK_METHOD)
        return 0;
    uint64_t tag = ((const amqp_basic_get_ok_t *)reply.reply.decoded)->delivery_tag;
    if (check_reply(amqp_read_message(connection, CHANNEL, &message, 0), error) < 0)
        return -EAGAIN;
    text_append_bytes(value, message.body.bytes, message.body.len);
    amqp_destroy_message(&message);
    has_failed = amqp_basic_ack(connection, CHANNEL, tag, false) != 0;
    return 0;
}

/* Unless a cluster has been given a name, each node reports its own. The nodes therefore pass a
 * message on, which the first one writes. Only the survey's copy of the cluster gets that queue. */
[[nodiscard]]
static int identify(struct text *identity, struct error *error)
{
    queue = amqp_cstring_bytes("sever-identity");
    int code = declare_queue("classic", false, error) ?: take("", identity, error);
    if (!identity->length)
        text_append(identity, "%s:%d", client_host(), client_port());
    return code ?: publish("", text_get(identity), error);
}

int main(int argc, char **argv)
{
    static const struct store_client client = {.connect = connect_to_broker,
                                               .identify = identify,
                                               .set_up = set_up,
                                               .write = publish,
                                               .read = take};
    queue = amqp_cstring_bytes(client_variable("QUEUE", "sever"));
    return client_main(argc, argv, &client);
}
