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
#define SENTINEL_SIGN "sentinel_masters:"
#define DEFAULT_SAVE "3600 1 300 100 60 10000"
#define READ_ONLY "is read-only"
#define NOT_PERMITTED "denies access: set SEVER_USER and SEVER_PASSWORD to a user who may write"
#define NOT_INITIALIZED "was not initialized at startup: initialize the cluster in your script"

/* With `appendfsync everysec`, Redis postpones write() for up to 2 s while an fsync is running.
 * The third second allows for its coarse clock. */
#define EVERYSEC_WINDOW_NS (3 * NS_PER_S)

enum { MONGODB_RESPONSE_MAX = 16384, MONGODB_HOST_MAX = 264 };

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
    struct text status = {0};
    bool is_confirmed = query(&driver_etcd, endpoint, deadline_ns, "role:", &status, result);
    if (resp_info_has_line(text_get(&status), status.length, "learner:1")) {
        result->kind = MEMBER_LEARNER;
        result->obstacle = READ_ONLY;
    } else if (is_confirmed) {
        result->obstacle = find_etcd_obstacle(endpoint, deadline_ns);
    }
    text_free(&status);
    return is_confirmed;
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
        result->source_port = settings.source_port;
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

/* Redis saves snapshots by default, so only another schedule shows that the user wants them.
 * Returns false after a timeout. */
static bool read_save(const struct driver_endpoint *endpoint, uint64_t deadline_ns,
                      struct handshake *result)
{
    static const char *const words[] = {"CONFIG", "GET", "save"};
    struct resp_client *client = resp_client_open(endpoint);
    struct resp_reply reply;
    bool sent;
    int code = resp_client_call(client, words, 3, deadline_ns, &reply, &sent, &(struct error){0});
    bool is_known = code == 0 && reply.kind == RESP_ARRAY && reply.integer == 2;
    result->is_cache = !is_known || resp_info_has_line(reply.text, reply.length, "$0") ||
                       resp_info_has_line(reply.text, reply.length, DEFAULT_SAVE);
    resp_client_close(client);
    return code != -ETIMEDOUT;
}

/* Returns whether the server shows this text in a section of INFO without a login. */
static bool shows_openly(const struct driver_endpoint *endpoint, uint64_t deadline_ns,
                         const char *section, const char *sign)
{
    const char *const words[] = {"INFO", section};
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

/* Only the masters that have slots vote. Their own line of CLUSTER NODES ends with those slots,
 * and any other node's with the state of its link. */
static void read_cluster_state(const struct driver_endpoint *endpoint, uint64_t deadline_ns,
                               struct handshake *result)
{
    static const char *const info[] = {"CLUSTER", "INFO"}, *const nodes[] = {"CLUSTER", "NODES"};
    struct resp_client *client = resp_client_open(endpoint);
    struct text replies = {0};
    int code = resp_client_query(client, info, 2, deadline_ns, &replies)
                   ?: resp_client_query(client, nodes, 2, deadline_ns, &replies);
    const char *own = strstr(text_get(&replies), " myself,");
    const char *link = own ? strstr(own, "connected") : NULL;
    if (link && link[strlen("connected")] != ' ')
        result->kind = MEMBER_OBSERVER;
    result->is_forming = code == -ETIMEDOUT || strstr(text_get(&replies), "cluster_state:fail");
    result->needs_user = driver_user() && driver_password();
    result->needs_password =
        result->needs_user ||
        (driver_password() && !shows_openly(endpoint, deadline_ns, "cluster", "cluster_enabled:"));
    text_free(&replies);
    resp_client_close(client);
}

/* raftkv's driver returns all sections of INFO, whereas Redis's own returns only one. */
bool handshake_redis(const struct driver_endpoint *endpoint, uint64_t deadline_ns,
                     struct handshake *result)
{
    struct text status = {0};
    char port[8];
    bool is_confirmed =
        query(&driver_raftkv, endpoint, deadline_ns, "redis_version:", &status, result);
    /* A Sentinel has its own users, and may need no login. */
    if (result->needs_login && shows_openly(endpoint, deadline_ns, "sentinel", SENTINEL_SIGN)) {
        *result = (struct handshake){.kind = MEMBER_ARBITER, .obstacle = READ_ONLY};
        text_free(&status);
        return true;
    }
    const char *info = text_get(&status);
    /* While Redis loads its data, it reports that it has no append-only file. */
    is_confirmed &= !resp_info_has_line(info, status.length, "loading:1");
    result->kind = strstr(info, SENTINEL_SIGN) ? MEMBER_ARBITER : MEMBER_VOTER;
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
    else if (is_confirmed && result->kind != MEMBER_ARBITER)
        is_confirmed = read_save(endpoint, deadline_ns, result);
    if (is_confirmed && result->is_sharded)
        read_cluster_state(endpoint, deadline_ns, result);
    if (result->kind == MEMBER_ARBITER || result->is_sharded)
        result->primary_port = 0;
    else if (resp_info_field(info, status.length, "master_port", port, sizeof(port)))
        result->primary_port = result->source_port = (uint16_t)strtoul(port, NULL, 10);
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

/* Copies the first text field with this type and name. The text follows a length of four bytes. */
static void copy_field(const char *message, size_t length, const char *name, char *out, size_t size)
{
    const size_t skipped = strlen(name) + 1 + 4;
    const char *field = memmem(message, length, name, strlen(name) + 1);
    ptrdiff_t room = field ? message + length - field - (ptrdiff_t)skipped : 0;
    if (room > 0)
        snprintf(out, size, "%.*s", (int)room, field + skipped);
}

/* A member's `votes` follow its host in the configuration. If reading that needs a login, the
 * member is taken for a voter. */
static bool mongodb_lacks_vote(const struct driver_endpoint *endpoint, uint64_t deadline_ns,
                               const char *host)
{
    static const char request[] = "\x3f\0\0\0\1\0\0\0\0\0\0\0\xdd\7\0\0" /* the header of OP_MSG */
                                  "\0\0\0\0\0" /* no flags, and a section with one document */
                                  "\x2a\0\0\0\x10replSetGetConfig\0\1\0\0\0\2$db\0\6\0\0\0admin\0";
    static const char name[] = "votes"; /* A number follows, whose lowest byte is 0 or 1. */
    char response[MONGODB_RESPONSE_MAX] = "";
    size_t length = call_mongodb(endpoint, deadline_ns, request, sizeof(request), response);
    const char *end = response + length, *own = memmem(response, length, host, strlen(host) + 1);
    const char *votes = own ? memmem(own, (size_t)(end - own), name, sizeof(name)) : NULL;
    return votes && votes + sizeof(name) < end && votes[sizeof(name)] == 0;
}

/* The command isMaster needs no login. If the member can never be elected, which holds for all
 * that have no vote, `passive_host` gets its name. */
static bool read_mongodb_state(const struct driver_endpoint *endpoint, uint64_t deadline_ns,
                               struct handshake *result, char passive_host[MONGODB_HOST_MAX])
{
    static const char request[] = "\x37\0\0\0\1\0\0\0\0\0\0\0\xdd\7\0\0" /* the header of OP_MSG */
                                  "\0\0\0\0\0" /* no flags, and a section with one document */
                                  "\x22\0\0\0\x10isMaster\0\1\0\0\0\2$db\0\6\0\0\0admin\0";
    static const char primary[] = "\bismaster\0\1"; /* a Boolean field that is true */
    char response[MONGODB_RESPONSE_MAX] = "";
    size_t length = call_mongodb(endpoint, deadline_ns, request, sizeof(request), response);
    result->is_primary = memmem(response, length, primary, sizeof(primary) - 1) != NULL;
    result->kind = has_field(response, length, "arbiterOnly") ? MEMBER_ARBITER : MEMBER_VOTER;
    result->is_forming = has_field(response, length, "isreplicaset");
    copy_field(response, length, "\2setName", result->identity, sizeof(result->identity));
    if (has_field(response, length, "\bpassive") || has_field(response, length, "\bhidden"))
        copy_field(response, length, "\2me", passive_host, MONGODB_HOST_MAX);
    if (result->is_forming)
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
    char passive_host[MONGODB_HOST_MAX] = "";
    if (!read_mongodb_state(endpoint, deadline_ns, result, passive_host))
        return false;
    if (*passive_host && mongodb_lacks_vote(endpoint, deadline_ns, passive_host))
        result->kind = MEMBER_OBSERVER;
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

[[nodiscard]]
static int read_mongodb_role(void *client, uint64_t deadline_ns, struct text *out)
{
    struct handshake result = {0};
    if (!read_mongodb_state(client, deadline_ns, &result, (char[MONGODB_HOST_MAX]){0}))
        return -ENOTCONN;
    text_append(out, "role:%s\r\n", result.is_primary ? "leader" : "follower");
    return 0;
}

const struct driver handshake_mongodb_roles = {
    .open = copy_endpoint, .close = free, .read_status = read_mongodb_role};
