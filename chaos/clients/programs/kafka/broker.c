#include "chaos/clients/programs/kafka/broker.h"

#include <errno.h>
#include <stdlib.h>

#include "chaos/clients/sockets.h"
#include "chaos/clients/tls.h"
#include "proxy/base/kernel.h"
#include "proxy/base/sock_diag.h"

enum { LISTENERS_MAX = 16, PROBE_TIMEOUT_MS = 1000 };

struct listeners {
    struct address items[LISTENERS_MAX];
    size_t count;
};

static bool is_loopback(const char *host)
{
    const struct address address = kafka_resolve(host, 0);
    return address.length && address_is_loopback(&address);
}

bool kafka_is_private_host(const char *host)
{
    return !is_loopback(client_host()) && is_loopback(host);
}

static bool is_local(const struct address *address)
{
    int fd =
        address->length ? socket(address->storage.ss_family, SOCK_DGRAM | SOCK_CLOEXEC, 0) : -1;
    bool can_bind =
        fd >= 0 && bind(fd, (const struct sockaddr *)&address->storage, address->length) == 0;
    kernel_close(&fd);
    return can_bind;
}

/* A response does not say which broker has sent it. */
static const rd_kafka_metadata_broker_t *find_own_entry(const struct kafka_broker *own)
{
    const rd_kafka_metadata_broker_t *found = NULL;
    for (int i = 0; i < own->metadata->broker_cnt; i++) {
        const rd_kafka_metadata_broker_t *entry = &own->metadata->brokers[i];
        if (entry->port != address_port(&own->address))
            continue;
        const struct address address = kafka_resolve(entry->host, 0);
        if (is_local(&address) && (!found || address_same_host(&address, &own->address)))
            found = entry;
    }
    return found;
}

[[nodiscard]]
static int query(struct kafka_broker *own, int timeout_ms, struct error *error)
{
    const struct kafka_link_setup setup = {RD_KAFKA_PRODUCER, own->address, .topic = own->topic};
    int code = kafka_link_works(&own->link) ? 0 : kafka_link_open(&own->link, &setup, error);
    const rd_kafka_metadata_t *metadata =
        code < 0 ? NULL : kafka_link_query(&own->link, timeout_ms, error);
    if (!metadata)
        return error->code;
    if (own->metadata)
        rd_kafka_metadata_destroy(own->metadata);
    own->metadata = metadata;
    return 0;
}

/* Sets `is_private` if the other nodes cannot use the listener. The search for TLS needs $PORT. */
[[nodiscard]]
static int try_listener(struct kafka_broker *own, const struct address *address, int timeout_ms,
                        bool *is_private, struct error *error)
{
    char host[ADDRESS_HOST_MAX], port[TEXT_DECIMAL_MAX];
    text_format_decimal(address_port(address), port);
    setenv("PORT", port, 1);
    own->address = *address;
    kafka_link_close(&own->link);
    int code = query(own, timeout_ms, error);
    if (code == -EAGAIN && tls_detect(address_format_host(address, host)))
        code = query(own, timeout_ms, error);
    if (code == -EAGAIN)
        tls_explain_failure(error);
    if (code < 0)
        return code;
    const rd_kafka_metadata_broker_t *entry = find_own_entry(own);
    if (!entry)
        return error_set(error, -EADDRNOTAVAIL,
                         "the broker does not advertise its port %s with an address of its node: "
                         "it is fenced, or advertised.listeners lacks that address",
                         port);
    own->id = entry->id;
    *is_private = kafka_is_private_host(entry->host);
    return 0;
}

/* A loopback address other than localhost may be that of the network's name server. */
static bool add_listener(void *context, const struct sock_diag_socket *found)
{
    struct listeners *listeners = context;
    struct address address = address_is_any(&found->local) ? listeners->items[0] : found->local;
    uint8_t ipv4[4];
    if (address_get_ipv4(&address, ipv4))
        address = address_from_bytes(ipv4, sizeof(ipv4), 0);
    const struct address localhost = kafka_resolve("127.0.0.1", 0);
    bool is_new = !address_is_loopback(&address) || address_same_host(&address, &localhost);
    address_set_port(&address, address_port(&found->local));
    for (size_t i = 0; i < listeners->count; i++)
        is_new &= !address_equals(&listeners->items[i], &address);
    if (is_new)
        listeners->items[listeners->count++] = address;
    return listeners->count < LISTENERS_MAX;
}

/* A private listener serves if the broker has no other, which is usual for a single one. Of the
 * failures, that of a port which speaks Kafka says most. */
[[nodiscard]]
static int find_listener(struct kafka_broker *own, struct error *error)
{
    static int stated_port;
    stated_port = stated_port ?: client_port();
    struct listeners listeners = {{kafka_resolve(client_host(), stated_port)}, 1};
    const struct address *private = NULL;
    bool is_private = false;
    if (!is_loopback(client_host()))
        (void)sock_diag_list(1u << TCP_LISTEN, add_listener, &listeners);
    for (size_t i = 0; i < listeners.count; i++) {
        struct error failure = {0};
        int timeout_ms = listeners.count > 1 ? PROBE_TIMEOUT_MS : KAFKA_TIMEOUT_MS;
        int code = try_listener(own, &listeners.items[i], timeout_ms, &is_private, &failure);
        if (code == 0 && !is_private)
            return 0;
        if (code == 0)
            private = &listeners.items[i];
        else if (i == 0 || code != -EAGAIN)
            *error = failure;
    }
    return private ? try_listener(own, private, KAFKA_TIMEOUT_MS, &is_private, error) : error->code;
}

int kafka_broker_refresh(struct kafka_broker *own, struct error *error)
{
    int code = own->is_known ? query(own, KAFKA_TIMEOUT_MS, error) : find_listener(own, error);
    own->is_known |= code == 0;
    if (code == 0)
        tls_note_success();
    return code;
}

const rd_kafka_metadata_broker_t *kafka_broker_find(const struct kafka_broker *own, int32_t id)
{
    for (int i = 0; i < own->metadata->broker_cnt; i++)
        if (own->metadata->brokers[i].id == id)
            return &own->metadata->brokers[i];
    return NULL;
}
