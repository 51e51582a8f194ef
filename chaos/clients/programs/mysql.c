/* The client of MySQL, MariaDB and Galera. The word after `identify` names one of them. */
#include <errmsg.h>
#include <errno.h>
#include <libgen.h>
#include <limits.h>
#include <mysql.h>
#include <mysqld_error.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "chaos/clients/sockets.h"
#include "proxy/base/memory.h"

static MYSQL *connection;
static MYSQL_RES *result; /* This and its first row belong to the latest statement. */
static MYSQL_ROW row;
static const char *wanted_flavor;
static bool is_galera, has_failed;

static int __attribute__((format(printf, 2, 3))) execute(struct error *error, const char *format,
                                                         ...)
{
    struct text statement = {0};
    va_list arguments;
    va_start(arguments, format);
    text_append_va(&statement, format, arguments);
    va_end(arguments);
    mysql_free_result(result);
    result = mysql_query(connection, statement.data) == 0 ? mysql_store_result(connection) : NULL;
    row = result ? mysql_fetch_row(result) : NULL;
    text_free(&statement);
    unsigned number = mysql_errno(connection);
    if (number == 0)
        return 0;
    has_failed |= number >= CR_MIN_ERROR && number <= CR_MAX_ERROR;
    /* The first means that Galera has no quorum. */
    bool is_refusal = number == ER_UNKNOWN_COM_ERROR || number == ER_OPTION_PREVENTS_STATEMENT;
    return error_set(error, is_refusal ? -EAGAIN : -EIO, "ERROR %u: %s", number,
                     mysql_error(connection));
}

/* Returns the first column whose name has this ending, or "". MySQL has renamed the beginnings. */
static const char *column(const char *ending)
{
    for (unsigned i = 0; row && i < mysql_num_fields(result); i++) {
        const char *at = strstr(mysql_fetch_field_direct(result, i)->name, ending);
        if (at && !at[strlen(ending)])
            return row[i] ?: "";
    }
    return "";
}

[[nodiscard]]
static int log_in(bool uses_tls, struct error *error)
{
    const unsigned timeout_s = CLIENT_TIMEOUT_S, protocol = MYSQL_PROTOCOL_TCP;
    const my_bool verifies = false, enforces = true;
    mysql_close(connection);
    connection = memory_must(mysql_init(NULL));
    mysql_options(connection, MYSQL_OPT_PROTOCOL, &protocol);
    mysql_options(connection, MYSQL_OPT_CONNECT_TIMEOUT, &timeout_s);
    mysql_options(connection, MYSQL_OPT_READ_TIMEOUT, &timeout_s);
    mysql_options(connection, MYSQL_OPT_SSL_VERIFY_SERVER_CERT, &verifies);
    if (uses_tls)
        mysql_options(connection, MYSQL_OPT_SSL_ENFORCE, &enforces);
    has_failed = !mysql_real_connect(
        connection, client_host(), client_variable("SEVER_USER", "root"), getenv("SEVER_PASSWORD"),
        getenv("SEVER_DATABASE"), (unsigned)client_port(), NULL, 0);
    if (!has_failed)
        return 0;
    return error_set(error, strcmp(mysql_sqlstate(connection), "28000") ? -EAGAIN : -EACCES, "%s%s",
                     mysql_error(connection), uses_tls ? " (with TLS)" : "");
}

/* MariaDB, and an account that requires TLS, refuse a plain login as if its password were wrong. */
static bool may_demand_tls(int code)
{
    enum { SECURE_TRANSPORT_REQUIRED = 3159 };
    return (code == -EACCES || mysql_errno(connection) == SECURE_TRANSPORT_REQUIRED) &&
           (connection->server_capabilities & CLIENT_SSL);
}

[[nodiscard]]
static int connect_to_server(struct error *error)
{
    static bool needs_tls;
    if (connection && !has_failed && !client_is_broken(mysql_get_socket(connection)))
        return 0;
    mysql_free_result(result);
    result = NULL;
    int code = log_in(needs_tls, error);
    if (!needs_tls && may_demand_tls(code)) {
        code = log_in(true, error);
        needs_tls = code == 0;
    }
    if (code < 0)
        return code;
    code = execute(error, "set autocommit = 1") ?: execute(error, "show variables like 'wsrep_on'");
    is_galera = strcmp(column("Value"), "ON") == 0;
    /* Reads then see all earlier commits, and the conflicts between our own clients are retried. */
    if (is_galera)
        code = execute(error, "set wsrep_sync_wait = 1, wsrep_retry_autocommit = 10");
    has_failed = code < 0;
    return code;
}

static bool is_mariadb(void)
{
    return strstr(mysql_get_server_info(connection), "MariaDB") != NULL;
}

static void fetch_next_row(void)
{
    row = mysql_fetch_row(result);
}

/* Leaves a row for each source from which the server replicates. MariaDB lists its named
 * connections only with ALL. Not every user may ask this. */
[[nodiscard]]
static int query_sources(struct error *error)
{
    if (execute(error, is_mariadb() ? "show all slaves status" : "show replica status") < 0 &&
        !has_failed)
        execute(error, "show slave status");
    return has_failed ? -EAGAIN : 0;
}

/* A promotion stops the replication, but need not remove its row. Replication that has failed, or
 * has not yet reached its source, was not stopped for that purpose. */
static bool has_left_source(void)
{
    return strcmp(column("_IO_Running"), "No") == 0 && strcmp(column("_SQL_Running"), "No") == 0 &&
           strcmp(column("_SQL_Errno"), "0") == 0 && strcmp(column("_Server_Id"), "0") != 0;
}

static bool has_replica(long server_id)
{
    struct error ignored = {0};
    if (execute(&ignored, is_mariadb() ? "show slave hosts" : "show replicas") < 0 && !has_failed)
        execute(&ignored, "show slave hosts");
    for (; row; fetch_next_row())
        if (strtol(row[0] ?: "", NULL, 10) == server_id)
            return true;
    return false;
}

/* Two servers that replicate from each other are both primaries. That shows only while they are
 * connected, so the last result lasts through an outage. */
[[nodiscard]]
static int find_whether_follows(bool *follows, struct error *error)
{
    static bool is_mutual;
    size_t sources = 0;
    long connected_id = 0;
    int code = query_sources(error);
    for (; row; fetch_next_row()) {
        sources += !has_left_source();
        if (strcmp(column("_IO_Running"), "Yes") == 0)
            connected_id = strtol(column("_Server_Id"), NULL, 10);
    }
    if (sources != 1 || connected_id)
        is_mutual = sources == 1 && has_replica(connected_id);
    *follows = sources && !is_mutual;
    return code;
}

/* A replica accepts writes unless it has read_only, and even then it accepts those of root. */
[[nodiscard]]
static int find_role(bool *leads, struct error *error)
{
    bool follows = true;
    int code = execute(error, "show variables like 'read_only'");
    if (code == 0 && strcmp(column("Value"), "OFF") == 0)
        code = find_whether_follows(&follows, error);
    *leads = !follows;
    return code;
}

[[nodiscard]]
static int check_ready(struct error *error)
{
    if (!is_galera)
        return 0;
    int code = execute(error, "show status like 'wsrep_local_state_comment'");
    if (code == 0 && strcmp(column("Value"), "Synced") != 0)
        return error_set(error, -EAGAIN, "the node is not synced, but %s", column("Value"));
    return code;
}

[[nodiscard]]
static int check_formed(struct error *error)
{
    int code = query_sources(error);
    for (; row; fetch_next_row()) {
        bool runs =
            strcmp(column("_IO_Running"), "Yes") == 0 && strcmp(column("_SQL_Running"), "Yes") == 0;
        if (!runs && !has_left_source())
            return error_set(error, -EAGAIN, "the replica does not replicate yet");
    }
    return code;
}

[[nodiscard]]
static int identify(struct text *identity, struct error *error)
{
    const char *flavor = is_mariadb() ? "mariadb" : "mysql";
    if (is_galera)
        flavor = "galera";
    if (wanted_flavor && strcmp(wanted_flavor, flavor) != 0)
        return error_set(error, -ENOTSUP, "the server runs %s", flavor);
    int code =
        check_ready(error)
            ?: execute(error, is_galera ? "show status like 'wsrep_cluster_state_uuid'"
                                        : "show variables like 'group_replication_group_name'");
    text_append(identity, "%s ", column("Value"));
    if (is_galera || code < 0)
        return code;
    code = query_sources(error);
    text_append(identity, "%d", client_port());
    /* On localhost the port selects a source, and in a stack the host does. */
    for (; row; fetch_next_row())
        text_append(identity, " %s %s:%s", column("_Port"), column("_Host"), column("_Port"));
    return code;
}

[[nodiscard]]
static int check_primary(struct error *error)
{
    bool leads = true;
    if (!is_galera && find_role(&leads, error) < 0)
        return -EAGAIN;
    return leads ? 0 : error_set(error, -EAGAIN, "the node is a replica, or has read_only");
}

static const char *table(void)
{
    return getenv("SEVER_DATABASE") ? "sever_keys" : "sever.sever_keys";
}

[[nodiscard]]
static int set_up(struct error *error)
{
    int code = check_primary(error);
    if (code == 0 && !getenv("SEVER_DATABASE"))
        code = execute(error, "create database if not exists sever");
    return code
               ?: execute(error,
                          "create table if not exists %s (k varchar(64) primary key, "
                          "v bigint) engine = InnoDB",
                          table());
}

[[nodiscard]]
static int write_key(const char *key, const char *value, struct error *error)
{
    return check_primary(error)
               ?: execute(error, "insert into %s values ('%s', %s) on duplicate key update v = %s",
                          table(), key, value, value);
}

[[nodiscard]]
static int read_key(const char *key, struct text *value, struct error *error)
{
    int code = execute(error, "select v from %s where k = '%s'", table(), key);
    text_append(value, "%s", column("v"));
    return code;
}

/* MySQL's login needs a plugin of the library. Sever's archive has it beside its libraries. */
static void use_bundled_plugins(void)
{
    char self[PATH_MAX] = "", plugins[PATH_MAX];
    if (readlink("/proc/self/exe", self, sizeof(self) - 1) < 0)
        return;
    snprintf(plugins, sizeof(plugins), "%s/../lib/sever/bundled", dirname(self));
    if (access(plugins, F_OK) == 0)
        setenv("MARIADB_PLUGIN_DIR", plugins, 0);
}

int main(int argc, char **argv)
{
    static const struct store_client client = {.connect = connect_to_server,
                                               .identify = identify,
                                               .check_ready = check_ready,
                                               .check_formed = check_formed,
                                               .set_up = set_up,
                                               .find_role = find_role,
                                               .write = write_key,
                                               .read = read_key};
    use_bundled_plugins();
    wanted_flavor = argc > 2 ? argv[2] : NULL;
    return client_main(argc, argv, &client);
}
