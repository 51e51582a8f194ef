#include "chaos/clients/programs/kafka/link.h"

#include <errno.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/clients/tls.h"
#include "proxy/base/memory.h"
#include "proxy/base/monotonic.h"

enum { CONNECTING_SLICE_MS = 20, FIRST_SLICE_MS = 500 };

struct address kafka_resolve(const char *host, int port)
{
    struct address address = {0};
    struct addrinfo *all;
    if (getaddrinfo(host, NULL, &(struct addrinfo){.ai_socktype = SOCK_STREAM}, &all) != 0)
        return address;
    for (const struct addrinfo *one = all; one; one = one->ai_next) {
        if (address.length && (address.storage.ss_family == AF_INET || one->ai_family != AF_INET))
            continue;
        memcpy(&address.storage, one->ai_addr, one->ai_addrlen);
        address.length = one->ai_addrlen;
    }
    freeaddrinfo(all);
    address_set_port(&address, (uint16_t)port);
    return address;
}

/* ---- the library's callbacks ----------------------------------------------------------------- */

/* Only the first two run on threads of the library. */
static int open_socket(int family, int type, int protocol, void *context)
{
    (void)family;
    return socket(((const struct kafka_link *)context)->address.storage.ss_family,
                  type | SOCK_CLOEXEC, protocol);
}

static int connect_to_address(int fd, const struct sockaddr *wanted, int length, const char *name,
                              void *context)
{
    const struct address *address = &((const struct kafka_link *)context)->address;
    (void)wanted;
    (void)length;
    (void)name;
    bool has_begun = connect(fd, (const struct sockaddr *)&address->storage, address->length) == 0;
    return has_begun || errno == EINPROGRESS ? 0 : errno;
}

/* A reason has the form "BROKER: TEXT (after TIME in state STATE)". */
static void note_failure(rd_kafka_t *handle, int status, const char *reason, void *context)
{
    struct kafka_link *link = context;
    const char *text = strstr(reason, ": ") ? strstr(reason, ": ") + 2 : reason;
    const char *end = strstr(text, " (after ") ?: text + strlen(text);
    (void)handle;
    bool needs_login = status == RD_KAFKA_RESP_ERR__AUTHENTICATION || strstr(text, "require SASL");
    if (!link->failure.code)
        error_set(&link->failure, needs_login ? -EACCES : -EIO, "%.*s", (int)(end - text), text);
}

static void note_report(rd_kafka_t *handle, const rd_kafka_message_t *record, void *context)
{
    struct kafka_link *link = context;
    (void)handle;
    link->has_report = true;
    link->report = record->err;
}

/* ---- opening and closing --------------------------------------------------------------------- */

[[nodiscard]]
static int configure(rd_kafka_conf_t *settings, const char *const *properties, struct error *error)
{
    char reason[ERROR_MESSAGE_MAX];
    for (; properties && *properties; properties += 2)
        if (rd_kafka_conf_set(settings, properties[0], properties[1], reason, sizeof(reason)) !=
            RD_KAFKA_CONF_OK)
            return error_set(error, -EINVAL, "%s", reason);
    return 0;
}

[[nodiscard]]
static int configure_security(rd_kafka_conf_t *settings, struct error *error)
{
    const char *password = getenv("SEVER_PASSWORD");
    const char *const login[] = {"security.protocol",
                                 tls_is_used() ? "sasl_ssl" : "sasl_plaintext",
                                 "sasl.mechanism",
                                 "PLAIN",
                                 "sasl.username",
                                 client_variable("SEVER_USER", "admin"),
                                 "sasl.password",
                                 password,
                                 NULL};
    static const char *const tls[] = {"security.protocol",
                                      "ssl",
                                      "enable.ssl.certificate.verification",
                                      "false",
                                      "ssl.endpoint.identification.algorithm",
                                      "none",
                                      NULL};
    return configure(settings, tls_is_used() ? tls : NULL, error)
               ?: configure(settings, password && *password ? login : NULL, error);
}

/* A topic that the broker creates by itself would have other settings, and would hide a loss. */
[[nodiscard]]
static int configure_connection(rd_kafka_conf_t *settings, struct kafka_link *link,
                                struct error *error)
{
    char server[ADDRESS_TEXT_MAX];
    const char *const properties[] = {"bootstrap.servers",
                                      address_format(&link->address, server),
                                      "client.id",
                                      "sever",
                                      "allow.auto.create.topics",
                                      "false",
                                      "socket.nagle.disable",
                                      "true",
                                      NULL};
    rd_kafka_conf_set_opaque(settings, link);
    rd_kafka_conf_set_log_cb(settings, NULL);
    rd_kafka_conf_set_socket_cb(settings, open_socket);
    rd_kafka_conf_set_connect_cb(settings, connect_to_address);
    rd_kafka_conf_set_error_cb(settings, note_failure);
    rd_kafka_conf_set_dr_msg_cb(settings, note_report);
    return configure(settings, properties, error) ?: configure_security(settings, error);
}

int kafka_link_open(struct kafka_link *link, const struct kafka_link_setup *setup,
                    struct error *error)
{
    char reason[ERROR_MESSAGE_MAX];
    kafka_link_close(link);
    if (!setup->address.length)
        return error_set(error, -EAGAIN, "the name of the broker is unknown");
    link->address = setup->address;
    rd_kafka_conf_t *settings = rd_kafka_conf_new();
    int code = configure_connection(settings, link, error)
                   ?: configure(settings, setup->properties, error);
    if (code == 0 && !(link->handle = rd_kafka_new(setup->type, settings, reason, sizeof(reason))))
        code = error_set(error, -EINVAL, "%s", reason);
    if (code < 0)
        rd_kafka_conf_destroy(settings);
    else if (setup->topic)
        link->topic = memory_must(rd_kafka_topic_new(link->handle, setup->topic, NULL));
    return code;
}

void kafka_link_close(struct kafka_link *link)
{
    if (link->topic)
        rd_kafka_topic_destroy(link->topic);
    if (link->handle)
        rd_kafka_destroy(link->handle);
    *link = (struct kafka_link){0};
}

bool kafka_link_works(struct kafka_link *link)
{
    if (link->handle)
        rd_kafka_poll(link->handle, 0);
    return link->handle && !link->failure.code;
}

int kafka_link_fail(struct kafka_link *link, rd_kafka_resp_err_t status, int code,
                    struct error *error)
{
    bool is_from_library = status < RD_KAFKA_RESP_ERR_UNKNOWN;
    if (is_from_library && !kafka_link_works(link))
        error_set(error, code, "%s", link->failure.message);
    else
        error_set(error, code, "%s", rd_kafka_err2str(status));
    kafka_link_close(link);
    return code;
}

static bool is_late(rd_kafka_resp_err_t status)
{
    return status == RD_KAFKA_RESP_ERR__TRANSPORT || status == RD_KAFKA_RESP_ERR__TIMED_OUT;
}

/* The library waits until the time is over even if the connection has failed, so this asks in
 * slices. They grow, because the response to an earlier one is discarded. */
const rd_kafka_metadata_t *kafka_link_query(struct kafka_link *link, int timeout_ms,
                                            struct error *error)
{
    const rd_kafka_metadata_t *metadata = NULL;
    uint64_t deadline_ns = monotonic_now_ns() + (uint64_t)timeout_ms * NS_PER_MS;
    rd_kafka_resp_err_t status = RD_KAFKA_RESP_ERR__TRANSPORT;
    int slice_ms = link->is_connected ? FIRST_SLICE_MS : CONNECTING_SLICE_MS;
    while (is_late(status) && kafka_link_works(link) && monotonic_now_ns() < deadline_ns) {
        status = rd_kafka_metadata(link->handle, !link->topic, link->topic, &metadata, slice_ms);
        link->is_connected |= status != RD_KAFKA_RESP_ERR__TRANSPORT;
        if (status == RD_KAFKA_RESP_ERR__TIMED_OUT)
            slice_ms = slice_ms < FIRST_SLICE_MS ? FIRST_SLICE_MS : 2 * slice_ms;
    }
    if (!status)
        return metadata;
    status = is_late(status) ? RD_KAFKA_RESP_ERR__TIMED_OUT : status;
    (void)kafka_link_fail(link, status, link->failure.code == -EACCES ? -EACCES : -EAGAIN, error);
    return NULL;
}
