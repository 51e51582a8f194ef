/* The client of ClickHouse. A key's value is the highest that has been inserted for it.
 *
 * Servers that share a ZooKeeper or Keeper each get a replica of the table, and an insert waits for
 * a majority of them. The table syncs its inserts if the server has settings for that. */
#include <errno.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/clients/http.h"
#include "chaos/clients/sockets.h"

#define DURABLE                                                                                    \
    "settings fsync_after_insert = 1, fsync_part_directory = 1, "                                  \
    "min_rows_to_fsync_after_merge = 1, min_compressed_bytes_to_fsync_after_fetch = 1"

/* A profile may let the server acknowledge an asynchronous insert before it stores it. Each insert
 * therefore asks to be synchronous, unless the server is too old to have the setting. The server's
 * defaults for tables can overrule that request, so the insert also asks the server to wait. */
static enum { SETTING_ASSUMED, SETTING_EXISTS, SETTING_ABSENT } async_insert;

/* Appends the result without its last line break, unless `result` is NULL. */
static int __attribute__((format(printf, 3, 4))) query(struct text *result, struct error *error,
                                                       const char *format, ...)
{
    static const char *host;
    struct text statement = {0}, path = {0};
    va_list arguments;
    va_start(arguments, format);
    text_append_va(&statement, format, arguments);
    va_end(arguments);
    int replicas = client_count_replicas();
    text_append(&path, "/?wait_end_of_query=1&insert_quorum=%d&insert_quorum_timeout=%d",
                replicas > 1 ? replicas / 2 + 1 : 0, CLIENT_TIMEOUT_S * 1000);
    if (async_insert != SETTING_ABSENT && strncmp(format, "insert", strlen("insert")) == 0)
        text_append(&path, "&async_insert=0&wait_for_async_insert=1");
    host = host ?: client_prefer_loopback();
    const struct client_request request = {.host = host, .path = path.data, .body = statement.data};
    int code = client_http_send(request, result, error);
    if (code < 0)
        host = NULL;
    if (result && result->length && result->data[result->length - 1] == '\n')
        result->data[--result->length] = '\0';
    text_free(&statement);
    text_free(&path);
    return code;
}

/* Returns 1 if the system table has a row with this name, 0 if it has none, or a negative errno. */
[[nodiscard]]
static int has_row(const char *table, const char *name, struct error *error)
{
    struct text count = {0};
    int code = query(&count, error, "select count() from system.%s where name = '%s'", table, name);
    if (code == 0 && (count.length != 1 || !strchr("012", *text_get(&count))))
        code = error_set(error, -EPROTO, "this is not the HTTP interface of ClickHouse");
    code = code ?: *text_get(&count) != '0';
    text_free(&count);
    return code;
}

/* Only a server with a coordinator has the table system.zookeeper. */
[[nodiscard]]
static int identify(struct text *identity, struct error *error)
{
    int code = has_row("tables", "zookeeper", error);
    if (code > 0)
        return query(identity, error,
                     "select concat('replica', toString(sum(czxid))) from "
                     "system.zookeeper where path = '/' and name = 'clickhouse'");
    text_append(identity, "%d", client_port());
    return code;
}

[[nodiscard]]
static int check_ready(struct error *error)
{
    return query(NULL, error, "select 1");
}

/* Each server needs its own table, whereas `setup` runs on only one. */
[[nodiscard]]
static int create_table(struct error *error)
{
    struct text engine = {0};
    int can_sync = has_row("merge_tree_settings", "fsync_after_insert", error);
    if (can_sync < 0)
        return can_sync;
    if (client_count_replicas() > 1)
        text_append(&engine, "ReplicatedMergeTree('/sever/keys', '%s')", client_node_name());
    int code = query(NULL, error,
                     "create table if not exists sever_keys (k String, v Int64) engine = %s "
                     "order by k %s",
                     engine.data ?: "MergeTree", can_sync ? DURABLE : "");
    text_free(&engine);
    return code;
}

/* A server that lacks a setting has refused the insert, which is then safe to repeat. */
[[nodiscard]]
static int write_key(const char *key, const char *value, struct error *error)
{
    int code = query(NULL, error, "insert into sever_keys values ('%s', %s)", key, value);
    if (async_insert != SETTING_ASSUMED)
        return code;
    int exists = code == 0 ? 1 : has_row("settings", "async_insert", &(struct error){0});
    if (exists >= 0)
        async_insert = exists ? SETTING_EXISTS : SETTING_ABSENT;
    return exists == 0 ? write_key(key, value, error) : code;
}

[[nodiscard]]
static int read_key(const char *key, struct text *value, struct error *error)
{
    return query(value, error, "select max(v) from sever_keys where k = '%s' group by k", key);
}

int main(int argc, char **argv)
{
    static const struct store_client client = {.identify = identify,
                                               .check_ready = check_ready,
                                               .check_formed = create_table,
                                               .write = write_key,
                                               .read = read_key};
    curl_easy_setopt(client_http_handle(), CURLOPT_USERNAME,
                     client_variable("SEVER_USER", "default"));
    curl_easy_setopt(client_http_handle(), CURLOPT_PASSWORD, client_variable("SEVER_PASSWORD", ""));
    return client_main(argc, argv, &client);
}
