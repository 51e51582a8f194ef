#include "chaos/driver/handshake.h"

#include <endian.h>
#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "proxy/base/memory.h"
#include "proxy/base/wait.h"

enum { MONGODB_RESPONSE_MAX = 16384 };

/* Returns whether the server's status contains `sign`. The caller frees the status. */
static bool query(const struct driver *driver, const struct driver_endpoint *endpoint,
                  uint64_t deadline_ns, const char *sign, struct text *status,
                  struct handshake *result)
{
    void *client = driver->open(endpoint);
    int code = driver->read_status(client, deadline_ns, status);
    driver->close(client);
    resp_info_field(text_get(status), status->length, "refused", result->refusal,
                    sizeof(result->refusal));
    result->needs_login = *driver_advise_login(result->refusal) != '\0';
    result->is_primary = resp_info_has_line(text_get(status), status->length, "role:leader") ||
                         resp_info_has_line(text_get(status), status->length, "role:master") ||
                         resp_info_has_line(text_get(status), status->length, "role:primary");
    return code == 0 && strstr(text_get(status), sign);
}

static bool has_sign(const struct driver *driver, const struct driver_endpoint *endpoint,
                     uint64_t deadline_ns, const char *sign, struct handshake *result)
{
    struct text status = {0};
    bool found = query(driver, endpoint, deadline_ns, sign, &status, result);
    text_free(&status);
    return found;
}

bool handshake_apkv(const struct driver_endpoint *endpoint, uint64_t deadline_ns,
                    struct handshake *result)
{
    return has_sign(&driver_apkv, endpoint, deadline_ns, "apkv_version:", result);
}

bool handshake_raftkv(const struct driver_endpoint *endpoint, uint64_t deadline_ns,
                      struct handshake *result)
{
    return has_sign(&driver_raftkv, endpoint, deadline_ns, "raftkv_version:", result);
}

bool handshake_etcd(const struct driver_endpoint *endpoint, uint64_t deadline_ns,
                    struct handshake *result)
{
    return has_sign(&driver_etcd, endpoint, deadline_ns, "role:", result);
}

bool handshake_postgres(const struct driver_endpoint *endpoint, uint64_t deadline_ns,
                        struct handshake *result)
{
    struct text status = {0};
    bool is_confirmed = query(&driver_postgres, endpoint, deadline_ns, "role:", &status, result);
    if (resp_info_has_line(text_get(&status), status.length, "role:primary"))
        result->primary_port = address_port(endpoint->target);
    result->is_read_only = !result->is_primary;
    result->needs_login |= strstr(result->refusal, "does not exist") != NULL;
    text_free(&status);
    return is_confirmed;
}

/* raftkv's driver returns all sections of INFO, whereas Redis's own returns only one. */
bool handshake_redis(const struct driver_endpoint *endpoint, uint64_t deadline_ns,
                     struct handshake *result)
{
    struct text status = {0};
    char port[8];
    bool is_confirmed =
        query(&driver_raftkv, endpoint, deadline_ns, "redis_version:", &status, result);
    const char *info = text_get(&status);
    result->is_witness = strstr(info, "sentinel_masters:") != NULL;
    result->is_sharded = resp_info_has_line(info, status.length, "cluster_enabled:1");
    result->is_read_only = !result->is_primary;
    result->is_cache = !resp_info_has_line(info, status.length, "aof_enabled:1");
    if (result->is_witness || result->is_sharded)
        result->primary_port = 0;
    else if (resp_info_field(info, status.length, "master_port", port, sizeof(port)))
        result->primary_port = (uint16_t)strtoul(port, NULL, 10);
    else
        result->primary_port = address_port(endpoint->target);
    text_free(&status);
    return is_confirmed;
}

/* A message begins with its length. This returns the number of bytes that have arrived. */
static size_t receive_message(int fd, int abort_fd, uint64_t deadline_ns, char *buffer, size_t size)
{
    uint32_t stated = UINT32_MAX;
    size_t length = 0;
    while (length < le32toh(stated) && length < size &&
           wait_ready(fd, POLLIN, abort_fd, deadline_ns) >= 0) {
        ssize_t count = recv(fd, buffer + length, size - length, 0);
        if (count <= 0)
            break;
        length += (size_t)count;
        if (length >= sizeof(stated))
            memcpy(&stated, buffer, sizeof(stated));
    }
    return length;
}

static bool has_field(const char *message, size_t length, const char *name)
{
    return memmem(message, length, name, strlen(name) + 1) != NULL;
}

/* The command isMaster needs no login. */
bool handshake_mongodb(const struct driver_endpoint *endpoint, uint64_t deadline_ns,
                       struct handshake *result)
{
    static const char request[] = "\x37\0\0\0\1\0\0\0\0\0\0\0\xdd\7\0\0" /* the header of OP_MSG */
                                  "\0\0\0\0\0" /* no flags, and a section with one document */
                                  "\x22\0\0\0\x10isMaster\0\1\0\0\0\2$db\0\6\0\0\0admin\0";
    static const char primary[] = "\bismaster\0\1"; /* a Boolean field that is true */
    char response[MONGODB_RESPONSE_MAX] = "";
    struct resp_connection connection;
    size_t length = 0;
    resp_init(&connection);
    int code =
        resp_connect(&connection, endpoint->target, NULL, deadline_ns, endpoint->abort_fd, NULL);
    if (code == 0 && send(connection.fd, request, sizeof(request), MSG_NOSIGNAL) > 0)
        length = receive_message(connection.fd, endpoint->abort_fd, deadline_ns, response,
                                 sizeof(response));
    resp_close(&connection);
    result->is_primary = memmem(response, length, primary, sizeof(primary) - 1) != NULL;
    result->is_witness = has_field(response, length, "arbiterOnly");
    if (!has_field(response, length, "setName") && !has_field(response, length, "isreplicaset"))
        result->primary_port = address_port(endpoint->target);
    return has_field(response, length, "maxWireVersion");
}

static void *copy_endpoint(const struct driver_endpoint *endpoint)
{
    struct driver_endpoint *copy = memory_allocate_zeroed(1, sizeof(*copy));
    *copy = *endpoint;
    return copy;
}

static int read_mongodb_role(void *client, uint64_t deadline_ns, struct text *out)
{
    struct handshake result = {0};
    if (!handshake_mongodb(client, deadline_ns, &result))
        return -ENOTCONN;
    text_append(out, "role:%s\r\n", result.is_primary ? "leader" : "follower");
    return 0;
}

const struct driver handshake_mongodb_roles = {
    .open = copy_endpoint, .close = free, .read_status = read_mongodb_role};
