/* The client of NATS JetStream. Each key is a subject in one stream, which is stored in files. */
#include <errno.h>
#include <jansson.h>
#include <nats/nats.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/clients/sockets.h"
#include "chaos/clients/tls.h"
#include "proxy/base/json_text.h"

#define STREAM "SEVER"
/* A request that finds no leader is never answered, so the client must not wait for long. */
enum { WAIT_MS = 5000, REPLICAS_MAX = 5, NAME_MAX_BYTES = 128 };

static natsConnection *connection;
static jsCtx *context;
static bool needs_tls;

[[nodiscard]]
static int check(natsStatus status, struct error *error)
{
    int code = -EIO;
    if (status == NATS_OK)
        return 0;
    if (status == NATS_NO_RESPONDERS)
        code = -EAGAIN;
    else if (status == NATS_CONNECTION_AUTH_FAILED)
        code = -EACCES;
    const char *detail = status == NATS_ERR ? nats_GetLastError(NULL) : NULL;
    return error_set(error, code, "%s", detail ?: natsStatus_GetText(status));
}

static natsStatus log_in(bool uses_tls)
{
    natsOptions *options = NULL;
    char url[NAME_MAX_BYTES];
    natsStatus status = natsOptions_Create(&options);
    if (status != NATS_OK)
        return status;
    snprintf(url, sizeof(url), "nats://%s:%d", client_host(), client_port());
    natsOptions_SetURL(options, url);
    natsOptions_SetAllowReconnect(options, false); /* It would move to another server. */
    if (getenv("SEVER_USER"))
        natsOptions_SetUserInfo(options, getenv("SEVER_USER"), getenv("SEVER_PASSWORD"));
    else
        natsOptions_SetToken(options, getenv("SEVER_PASSWORD"));
    if (uses_tls)
        status = natsOptions_SetSecure(options, true)
                     ?: natsOptions_SkipServerVerification(options, true);
    status = status ?: natsConnection_Connect(&connection, options);
    natsOptions_Destroy(options);
    return status;
}

/* If the server's greeting demands TLS, the library either refuses or rejects the certificate. */
[[nodiscard]]
static int connect_to_server(struct error *error)
{
    jsOptions limits;
    if (context && natsConnection_Status(connection) == NATS_CONN_STATUS_CONNECTED)
        return 0;
    jsCtx_Destroy(context);
    natsConnection_Destroy(connection);
    context = NULL;
    connection = NULL;
    natsStatus status = log_in(needs_tls);
    if (!needs_tls && (status == NATS_SSL_ERROR || status == NATS_SECURE_CONNECTION_REQUIRED ||
                       status == NATS_ILLEGAL_STATE)) {
        needs_tls = true;
        status = log_in(true);
    }
    if (status == NATS_OK)
        tls_note_success();
    jsOptions_Init(&limits);
    limits.Wait = WAIT_MS;
    return check(status ?: natsConnection_JetStream(&context, connection, &limits), error);
}

static void explain(struct error *error)
{
    if (needs_tls)
        error_append_details(error,
                             " (the server demands TLS; if libnats lacks that, or the server "
                             "demands a certificate of its clients, add --write and --read)");
    else if (tls_is_used() || tls_detect(client_host()))
        error_set(error, -EAGAIN,
                  "the server demands TLS before its greeting, which this client lacks: turn off "
                  "handshake_first, or add --write and --read");
}

/* The library does not return the name of the cluster from the server's greeting. */
[[nodiscard]]
static int identify(struct text *identity, struct error *error)
{
    struct text line = {0};
    int code = client_exchange("", "\n", &line, error);
    json_t *info = json_loads(strchr(text_get(&line), '{') ?: "", JSON_DISABLE_EOF_CHECK, NULL);
    if (code == 0 && !json_is_true(json_object_get(info, "jetstream")))
        code = error_set(error, -ENOTSUP, "JetStream is off, so the server stores nothing");
    text_append(identity, "%s %s", json_text_at(info, "cluster"), json_text_at(info, "server_id"));
    json_decref(info);
    text_free(&line);
    return code;
}

[[nodiscard]]
static int set_up(struct error *error)
{
    const char *subjects[] = {"sever.>"};
    jsStreamConfig stream;
    jsStreamConfig_Init(&stream);
    stream.Name = STREAM;
    stream.Subjects = subjects;
    stream.SubjectsLen = 1;
    stream.Storage = js_FileStorage;
    stream.Replicas =
        client_count_replicas() < REPLICAS_MAX ? client_count_replicas() : REPLICAS_MAX;
    return check(js_AddStream(NULL, context, &stream, NULL, NULL), error);
}

[[nodiscard]]
static int write_key(const char *key, const char *value, struct error *error)
{
    char subject[NAME_MAX_BYTES];
    snprintf(subject, sizeof(subject), "sever.%s", key);
    return check(js_Publish(NULL, context, subject, value, (int)strlen(value), NULL, NULL), error);
}

[[nodiscard]]
static int read_key(const char *key, struct text *value, struct error *error)
{
    char subject[NAME_MAX_BYTES];
    natsMsg *message = NULL;
    snprintf(subject, sizeof(subject), "sever.%s", key);
    natsStatus status = js_GetLastMsg(&message, context, STREAM, subject, NULL, NULL);
    if (status == NATS_OK)
        text_append_bytes(value, natsMsg_GetData(message), (size_t)natsMsg_GetDataLength(message));
    natsMsg_Destroy(message);
    return status == NATS_NOT_FOUND ? 0 : check(status, error);
}

int main(int argc, char **argv)
{
    static const struct store_client client = {.connect = connect_to_server,
                                               .explain = explain,
                                               .identify = identify,
                                               .set_up = set_up,
                                               .write = write_key,
                                               .read = read_key};
    return client_main(argc, argv, &client);
}
