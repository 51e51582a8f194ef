/* The client of ZooKeeper. Each key is a persistent znode, and each read follows a sync. */
#define THREADED
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <zookeeper/zookeeper.h>

#include "chaos/clients/sockets.h"
#include "chaos/clients/tls.h"
#include "proxy/base/monotonic.h"

#define CONNECT_NS (300 * NS_PER_MS)
/* A server that has lost data refuses an old session for good, so the client opens a new one. */
#define NEW_SESSION_NS (3 * NS_PER_S)
enum { PAUSE_MS = 5, NAME_MAX_BYTES = 128, DATA_MAX_BYTES = 8192 };

static zhandle_t *session;

[[nodiscard]]
static int check(int status, struct error *error)
{
    if (status == ZOK)
        return 0;
    return error_set(error, status == ZNOAUTH ? -EACCES : -EIO, "%s", zerror(status));
}

[[nodiscard]]
static int connect_to_server(struct error *error)
{
    static uint64_t connected_ns;
    char address[NAME_MAX_BYTES];
    uint64_t now_ns = monotonic_now_ns();
    bool is_late = now_ns > connected_ns + NEW_SESSION_NS;
    if (!session || is_unrecoverable(session) ||
        (is_late && zoo_state(session) != ZOO_CONNECTED_STATE)) {
        zookeeper_close(session);
        snprintf(address, sizeof(address), "%s:%d", client_host(), client_port());
        session = zookeeper_init(address, NULL, CLIENT_TIMEOUT_S * 1000, NULL, NULL, 0);
        connected_ns = now_ns;
    }
    while (zoo_state(session) != ZOO_CONNECTED_STATE) {
        if (monotonic_now_ns() > now_ns + CONNECT_NS)
            return error_set(error, -EAGAIN, "the server accepts no session");
        poll(NULL, 0, PAUSE_MS);
    }
    connected_ns = now_ns;
    tls_note_success();
    return 0;
}

static void explain(struct error *error)
{
    if (tls_is_used() || tls_detect(client_host()))
        error_set(error, -EAGAIN,
                  "the server demands TLS, which ZooKeeper's C library lacks here: give the server "
                  "a clientPort too, or add --write and --read");
}

/* Appends nothing if the znode does not exist. */
[[nodiscard]]
static int get(const char *path, struct text *value, struct error *error)
{
    char data[DATA_MAX_BYTES];
    int length = sizeof(data), status = zoo_get(session, path, 0, data, &length, NULL);
    if (status == ZOK && length > 0)
        text_append_bytes(value, data, (size_t)length);
    return status == ZNONODE ? 0 : check(status, error);
}

[[nodiscard]]
static int query_status(struct text *status, struct error *error)
{
    return client_exchange("srvr", "Node count", status, error);
}

/* The configuration has a line for each member, and then a version. */
[[nodiscard]]
static int identify(struct text *identity, struct error *error)
{
    struct text members = {0}, status = {0};
    int code = get(ZOO_CONFIG_NODE, &members, error) ?: query_status(&status, error);
    if (strstr(text_get(&status), "Mode: observer"))
        text_append(identity, CLIENT_OBSERVER " ");
    text_free(&status);
    const char *text = text_get(&members), *end = strstr(text, "version=") ?: text;
    text_append(identity, "%d %.*s", client_port(), (int)(end - text), text);
    text_free(&members);
    return code;
}

[[nodiscard]]
static int find_role(bool *leads, struct error *error)
{
    struct text status = {0};
    int code = query_status(&status, error);
    *leads =
        strstr(text_get(&status), "Mode: leader") || strstr(text_get(&status), "Mode: standalone");
    text_free(&status);
    return code;
}

static int create(const char *path, const char *value)
{
    return zoo_create(session, path, value, (int)strlen(value), &ZOO_OPEN_ACL_UNSAFE, 0, NULL, 0);
}

/* A power loss may have taken the parent too. */
[[nodiscard]]
static int write_key(const char *key, const char *value, struct error *error)
{
    char path[NAME_MAX_BYTES];
    snprintf(path, sizeof(path), "/sever/%s", key);
    int status = create(path, value);
    if (status == ZNONODE) {
        create("/sever", "");
        status = create(path, value);
    }
    if (status == ZNODEEXISTS)
        status = zoo_set(session, path, value, (int)strlen(value), -1);
    return check(status, error);
}

static void ignore_result(int status, const char *path, const void *context)
{
    (void)status;
    (void)path;
    (void)context;
}

/* The server handles a session's requests in order, so the read waits for the sync. */
[[nodiscard]]
static int read_key(const char *key, struct text *value, struct error *error)
{
    char path[NAME_MAX_BYTES];
    snprintf(path, sizeof(path), "/sever/%s", key);
    return check(zoo_async(session, path, ignore_result, NULL), error) ?: get(path, value, error);
}

int main(int argc, char **argv)
{
    static const struct store_client client = {.connect = connect_to_server,
                                               .explain = explain,
                                               .identify = identify,
                                               .find_role = find_role,
                                               .write = write_key,
                                               .read = read_key};
    zoo_set_debug_level(0);
    return client_main(argc, argv, &client);
}
