#include "chaos/driver/handshake.h"

#include <endian.h>
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "chaos/driver/resp_client.h"
#include "proxy/base/memory.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/wait.h"

#define UNUSED_KEY "sever00000000k0" /* It resembles the keys of a test. */
#define READ_ONLY "is read-only"
#define NOT_PERMITTED "denies access: set SEVER_USER and SEVER_PASSWORD to a user who may write"
#define NOT_INITIALIZED "was not initialized at startup: initialize the cluster in your script"

/* With `appendfsync everysec`, Redis postpones write() for up to 2 s while an fsync is running.
 * The third second allows for its coarse clock. */
#define EVERYSEC_WINDOW_NS (3 * NS_PER_S)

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
    resp_info_field(text_get(status), status->length, "cluster_id", result->identity,
                    sizeof(result->identity));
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

/* etcd checks the permission to write even if the comparison fails, as it does for a missing key.
 * Without a password, a read is enough to show whether authentication is enabled. */
static const char *find_etcd_obstacle(const struct driver_endpoint *endpoint, uint64_t deadline_ns)
{
    struct history_operation operation = {.function =
                                              driver_password() ? HISTORY_CAS : HISTORY_READ,
                                          .key = UNUSED_KEY,
                                          .expected = 1,
                                          .value = 1};
    void *client = driver_etcd.open(endpoint);
    driver_etcd.operate(client, &operation, deadline_ns);
    driver_etcd.close(client);
    if (strstr(operation.reason, "permission denied"))
        return NOT_PERMITTED;
    return *driver_advise_login(operation.reason) ? HANDSHAKE_NEEDS_LOGIN : NULL;
}

bool handshake_etcd(const struct driver_endpoint *endpoint, uint64_t deadline_ns,
                    struct handshake *result)
{
    if (!has_sign(&driver_etcd, endpoint, deadline_ns, "role:", result))
        return false;
    result->obstacle = find_etcd_obstacle(endpoint, deadline_ns);
    return true;
}

bool handshake_postgres(const struct driver_endpoint *endpoint, uint64_t deadline_ns,
                        struct handshake *result)
{
    struct text status = {0};
    bool is_confirmed = query(&driver_postgres, endpoint, deadline_ns, "role:", &status, result);
    if (resp_info_has_line(text_get(&status), status.length, "role:primary"))
        result->primary_port = address_port(endpoint->target);
    struct postgres_settings settings = {0};
    if (is_confirmed)
        settings = driver_postgres_read_settings(endpoint, deadline_ns);
    memcpy(result->identity, settings.identity, sizeof(settings.identity));
    if (result->is_primary) {
        result->obstacle = settings.denies_tables ? NOT_PERMITTED : NULL;
        result->delays_commits = settings.delays_commits;
    } else {
        result->obstacle = READ_ONLY;
    }
    result->needs_login |= strstr(result->refusal, "does not exist") != NULL;
    text_free(&status);
    return is_confirmed;
}

/* Returns whether the server has responded. Redis checks the permission when it queues the SET,
 * which is never executed. If MULTI is refused, the contradiction of NX and XX prevents a write. */
static bool find_redis_obstacle(const struct driver_endpoint *endpoint, uint64_t deadline_ns,
                                struct handshake *result)
{
    static const struct {
        const char *words[5];
        size_t count;
        bool shows_obstacle;
    } requests[] = {{{"GET", UNUSED_KEY}, 2, true},
                    {{"MULTI"}, 1, false},
                    {{"SET", UNUSED_KEY, "1", "NX", "XX"}, 5, true},
                    {{"DISCARD"}, 1, false},
                    {{"CLUSTER", "INFO"}, 2, true}};
    size_t count = result->is_sharded ? 5 : 4;
    struct resp_client *client = resp_client_open(endpoint);
    struct text replies = {0}, ignored = {0};
    bool has_responded = true;
    for (size_t i = 0; has_responded && i < count; i++) {
        int code = resp_client_query(client, requests[i].words, requests[i].count, deadline_ns,
                                     requests[i].shows_obstacle ? &replies : &ignored);
        has_responded = code == 0 || code == -EPROTO;
    }
    const char *text = text_get(&replies);
    if (strstr(text, "NOPERM") || strstr(text, "unknown command"))
        result->obstacle = NOT_PERMITTED;
    else if (strstr(text, "cluster_slots_assigned:0"))
        result->obstacle = NOT_INITIALIZED;
    else if (result->is_sharded && driver_password() && !getenv("REDISCLI_AUTH"))
        result->obstacle = "requires a password from redis-cli: set REDISCLI_AUTH";
    text_free(&replies);
    text_free(&ignored);
    resp_client_close(client);
    return has_responded;
}

static bool may_evict_any_key(const char *info)
{
    bool has_memory_limit = !resp_info_has_line(info, strlen(info), "maxmemory:0");
    return has_memory_limit && strstr(info, "maxmemory_policy:allkeys-");
}

/* Returns false after a timeout. A server that refuses CONFIG is assumed to use the default. */
static bool read_appendfsync(const struct driver_endpoint *endpoint, uint64_t deadline_ns,
                             struct handshake *result)
{
    static const char *const words[] = {"CONFIG", "GET", "appendfsync"};
    struct resp_client *client = resp_client_open(endpoint);
    struct resp_reply reply;
    bool sent;
    int code = resp_client_call(client, words, 3, deadline_ns, &reply, &sent, &(struct error){0});
    bool is_known = code == 0 && reply.kind == RESP_ARRAY && reply.integer == 2;
    if (!is_known || resp_info_has_line(reply.text, reply.length, "everysec"))
        result->loss_window_ns = EVERYSEC_WINDOW_NS;
    resp_client_close(client);
    return code != -ETIMEDOUT;
}

/* A Sentinel has its own users, and may need no login. */
static bool is_open_sentinel(const struct driver_endpoint *endpoint, uint64_t deadline_ns)
{
    static const char *const words[] = {"INFO", "sentinel"};
    static const char sign[] = "sentinel_masters:";
    struct resp_connection connection;
    struct resp_reply reply = {.kind = RESP_NIL};
    resp_init(&connection);
    int code =
        resp_connect(&connection, endpoint->target, NULL, deadline_ns, endpoint->abort_fd, NULL)
            ?: resp_call(&connection, words, 2, deadline_ns, endpoint->abort_fd, &reply, &(bool){0},
                         NULL);
    bool found = code == 0 && reply.kind == RESP_BULK &&
                 memmem(reply.text, reply.length, sign, strlen(sign));
    resp_close(&connection);
    return found;
}

/* raftkv's driver returns all sections of INFO, whereas Redis's own returns only one. */
bool handshake_redis(const struct driver_endpoint *endpoint, uint64_t deadline_ns,
                     struct handshake *result)
{
    struct text status = {0};
    char port[8];
    bool is_confirmed =
        query(&driver_raftkv, endpoint, deadline_ns, "redis_version:", &status, result);
    if (result->needs_login && is_open_sentinel(endpoint, deadline_ns)) {
        *result = (struct handshake){.is_witness = true, .obstacle = READ_ONLY};
        text_free(&status);
        return true;
    }
    const char *info = text_get(&status);
    /* While Redis loads its data, it reports that it has no append-only file. */
    is_confirmed &= !resp_info_has_line(info, status.length, "loading:1");
    result->is_witness = strstr(info, "sentinel_masters:") != NULL;
    result->is_sharded = resp_info_has_line(info, status.length, "cluster_enabled:1");
    result->needs_login |= strstr(result->refusal, "NOPERM") != NULL;
    if (is_confirmed && result->is_primary)
        is_confirmed = find_redis_obstacle(endpoint, deadline_ns, result);
    else
        result->obstacle = READ_ONLY;
    result->is_cache = !resp_info_has_line(info, status.length, "aof_enabled:1");
    result->may_evict = may_evict_any_key(info);
    if (is_confirmed && !result->is_cache)
        is_confirmed = read_appendfsync(endpoint, deadline_ns, result);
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

/* Returns the length of the response. */
static size_t call_mongodb(const struct driver_endpoint *endpoint, uint64_t deadline_ns,
                           const char *request, size_t size, char response[MONGODB_RESPONSE_MAX])
{
    struct resp_connection connection;
    size_t length = 0;
    resp_init(&connection);
    int code =
        resp_connect(&connection, endpoint->target, NULL, deadline_ns, endpoint->abort_fd, NULL);
    if (code == 0 && send(connection.fd, request, size, MSG_NOSIGNAL) > 0)
        length = receive_message(connection.fd, endpoint->abort_fd, deadline_ns, response,
                                 MONGODB_RESPONSE_MAX);
    resp_close(&connection);
    return length;
}

/* The command isMaster needs no login. */
static bool read_mongodb_state(const struct driver_endpoint *endpoint, uint64_t deadline_ns,
                               struct handshake *result)
{
    static const char request[] = "\x37\0\0\0\1\0\0\0\0\0\0\0\xdd\7\0\0" /* the header of OP_MSG */
                                  "\0\0\0\0\0" /* no flags, and a section with one document */
                                  "\x22\0\0\0\x10isMaster\0\1\0\0\0\2$db\0\6\0\0\0admin\0";
    static const char primary[] = "\bismaster\0\1"; /* a Boolean field that is true */
    char response[MONGODB_RESPONSE_MAX] = "";
    size_t length = call_mongodb(endpoint, deadline_ns, request, sizeof(request), response);
    result->is_primary = memmem(response, length, primary, sizeof(primary) - 1) != NULL;
    result->is_witness = has_field(response, length, "arbiterOnly");
    static const char set[] = "\2setName"; /* A length of four bytes and the text follow. */
    const char *name = memmem(response, length, set, sizeof(set));
    ptrdiff_t room = name ? response + length - name - (ptrdiff_t)sizeof(set) - 4 : 0;
    if (room > 0)
        snprintf(result->identity, sizeof(result->identity), "%.*s", (int)room,
                 name + sizeof(set) + 4);
    if (has_field(response, length, "isreplicaset"))
        result->obstacle = NOT_INITIALIZED;
    else if (!has_field(response, length, "setName"))
        result->primary_port = address_port(endpoint->target);
    return has_field(response, length, "maxWireVersion");
}

static bool mongodb_requires_login(const struct driver_endpoint *endpoint, uint64_t deadline_ns)
{
    static const char request[] = "\x39\0\0\0\1\0\0\0\0\0\0\0\xdd\7\0\0" /* the header of OP_MSG */
                                  "\0\0\0\0\0" /* no flags, and a section with one document */
                                  "\x24\0\0\0\2find\0\6\0\0\0sever\0\2$db\0\6\0\0\0sever\0";
    char response[MONGODB_RESPONSE_MAX] = "";
    size_t length = call_mongodb(endpoint, deadline_ns, request, sizeof(request), response);
    return has_field(response, length, "Unauthorized");
}

/* Only the client program can log in, so a login that the user has given is trusted. */
bool handshake_mongodb(const struct driver_endpoint *endpoint, uint64_t deadline_ns,
                       struct handshake *result)
{
    if (!read_mongodb_state(endpoint, deadline_ns, result))
        return false;
    if (!driver_user() && mongodb_requires_login(endpoint, deadline_ns))
        result->obstacle = HANDSHAKE_NEEDS_LOGIN;
    return true;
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
    if (!read_mongodb_state(client, deadline_ns, &result))
        return -ENOTCONN;
    text_append(out, "role:%s\r\n", result.is_primary ? "leader" : "follower");
    return 0;
}

const struct driver handshake_mongodb_roles = {
    .open = copy_endpoint, .close = free, .read_status = read_mongodb_role};
