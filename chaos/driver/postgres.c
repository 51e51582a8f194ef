/* A set is a table of unique rows in the login's database. Each list is a row with an array,
 * registers and accounts are lists of one element, and strings and unique keys are rows too.
 * Transactions use the server's default_transaction_isolation. A transaction whose COMMIT was never
 * sent did not happen.
 *
 * libpq is used without blocking. Every wait polls its socket and the descriptor that ends the run,
 * so deadlines are exact. Each INSERT is its own transaction (autocommit), and was rolled back if
 * the server responds with an ERROR. If the session ends instead (FATAL, or a lost connection), the
 * commit may have come first. With synchronous replication it then exists locally, but maybe
 * nowhere else. The same holds if the wait for the standby is cancelled: the server then reports
 * success with a warning.
 *
 * An abandoned session stays on the server, and counts towards max_connections, as long as its
 * commit waits. Each client's sessions have their own application_name. A new session terminates
 * the client's earlier ones, and those of all clients are terminated before the set is read. */
#include <errno.h>
#include <libpq-fe.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "chaos/driver/driver.h"
#include "chaos/driver/handshake.h"
#include "chaos/experiment/type.h"
#include "chaos/history/history.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/wait.h"

#define CLIENT_PREFIX "sever-client-" /* Sessions that write have this prefix in their names. */
#define DUPLICATE_SCHEMA "42P06"
#define DUPLICATE_TABLE "42P07"
enum { LAG_PAUSE_MS = 20, NAME_BYTES = 48 };

struct postgres_client {
    struct driver_endpoint endpoint;
    PGconn *connection; /* This is NULL while it is not connected. */
    char host[ADDRESS_TEXT_MAX], port[8];
    char name[NAME_BYTES]; /* the application_name of its sessions */
    const char *tables;    /* the prefix of the names of tables, which may be "SCHEMA." */
    bool has_abandoned;    /* An abandoned session may still be running. */
    char warning[256];     /* the last statement's warning, or "" */
    char refusal[256];     /* why there is no connection, or why `query` failed */
    bool answered;         /* The refusal came from the server itself. */
};

/* Returns whether the error leaves the outcome unknown. That holds for connection errors (class
 * 08), internal errors (class XX) and 40003. Poolers and compatible servers send these. For
 * example, YugabyteDB returns XX000 when an internal write times out. */
static bool is_undecided(const char *sqlstate)
{
    return strncmp(sqlstate, "08", 2) == 0 || strncmp(sqlstate, "XX", 2) == 0 ||
           strcmp(sqlstate, "40003") == 0;
}

void driver_interpret_insert(struct history_operation *operation,
                             const struct driver_insert *insert)
{
    const char *message = insert->warning ? insert->warning : insert->message;
    operation->reason[0] = '\0';
    operation->outcome = HISTORY_OK;
    if (insert->done && !insert->warning)
        return;
    outcome_set_reason(operation, message, strcspn(message, "\n"));
    const char *state = insert->done ? NULL : insert->sqlstate;
    bool rolled_back = state && *state && !insert->fatal && !is_undecided(state);
    operation->outcome = !insert->sent || rolled_back ? HISTORY_FAIL : HISTORY_UNKNOWN;
}

/* ---- the connection -------------------------------------------------------------------------- */

static void *open_client(const struct driver_endpoint *endpoint)
{
    struct postgres_client *self = memory_allocate_zeroed(1, sizeof(*self));
    self->endpoint = *endpoint;
    self->tables = *driver_prefix(endpoint) ? endpoint->prefix : "sever_";
    address_format(endpoint->target, self->host);
    char *colon = strrchr(self->host, ':');
    if (colon)
        *colon = '\0';
    char *bracket = strchr(self->host, ']');
    if (bracket) { /* libpq expects an IPv6 address without brackets. */
        *bracket = '\0';
        memmove(self->host, self->host + 1, strlen(self->host));
    }
    snprintf(self->port, sizeof(self->port), "%u", address_port(endpoint->target));
    snprintf(self->name, sizeof(self->name), "sever");
    return self;
}

static void drop(struct postgres_client *self)
{
    PQfinish(self->connection);
    self->connection = NULL;
}

static void close_client(void *client)
{
    drop(client);
    free(client);
}

static void take_notice(void *context, const PGresult *notice)
{
    struct postgres_client *self = context;
    const char *severity = PQresultErrorField(notice, PG_DIAG_SEVERITY_NONLOCALIZED);
    const char *message = PQresultErrorField(notice, PG_DIAG_MESSAGE_PRIMARY);
    if (severity && strcmp(severity, "WARNING") == 0)
        snprintf(self->warning, sizeof(self->warning), "%s", message ? message : "a warning");
}

[[nodiscard]]
static int wait_for(struct postgres_client *self, short events, uint64_t deadline_ns)
{
    return wait_ready(PQsocket(self->connection), events, self->endpoint.abort_fd, deadline_ns);
}

/* Keeps the reason from libpq's message "connection to server at ... failed: REASON". */
[[nodiscard]]
static int keep_refusal(struct postgres_client *self)
{
    const char *message = self->connection ? PQerrorMessage(self->connection) : "out of memory";
    const char *failed = strstr(message, "failed: ");
    snprintf(self->refusal, sizeof(self->refusal), "%s",
             failed ? failed + strlen("failed: ") : message);
    return -ECONNREFUSED;
}

[[nodiscard]]
static int connect_now(struct postgres_client *self, uint64_t deadline_ns)
{
    const char *const names[] = {"hostaddr",         "port",     "user", "dbname",
                                 "application_name", "password", NULL};
    const char *const values[] = {self->host,
                                  self->port,
                                  driver_user() ? driver_user() : "postgres",
                                  driver_database() ?: "postgres",
                                  self->name,
                                  driver_password(), /* If it is NULL, libpq looks for one. */
                                  NULL};
    self->refusal[0] = '\0';
    self->answered = false;
    self->connection = PQconnectStartParams(names, values, 0);
    if (!self->connection || PQstatus(self->connection) == CONNECTION_BAD)
        return keep_refusal(self);
    PQsetNoticeReceiver(self->connection, take_notice, self);
    PostgresPollingStatusType next = PGRES_POLLING_WRITING;
    while (next != PGRES_POLLING_OK) {
        if (next == PGRES_POLLING_FAILED)
            return keep_refusal(self);
        int code = wait_for(self, next == PGRES_POLLING_READING ? POLLIN : POLLOUT, deadline_ns);
        if (code < 0)
            return code;
        self->answered = PQstatus(self->connection) != CONNECTION_STARTED;
        next = PQconnectPoll(self->connection);
    }
    return PQsetnonblocking(self->connection, 1) == 0 ? 0 : -ECONNREFUSED;
}

/* Waits until all buffered output has been sent. */
[[nodiscard]]
static int flush(struct postgres_client *self, uint64_t deadline_ns)
{
    int left;
    while ((left = PQflush(self->connection)) > 0) {
        int code = wait_for(self, POLLOUT | POLLIN, deadline_ns);
        if (code < 0)
            return code;
        if (!PQconsumeInput(self->connection))
            return -ECONNRESET;
    }
    return left < 0 ? -ECONNRESET : 0;
}

/* Waits for all results of the statement, and keeps the last. */
[[nodiscard]]
static int receive(struct postgres_client *self, uint64_t deadline_ns, PGresult **result)
{
    for (;;) {
        while (PQisBusy(self->connection)) {
            int code = wait_for(self, POLLIN, deadline_ns);
            if (code < 0)
                return code;
            if (!PQconsumeInput(self->connection))
                return -ECONNRESET;
        }
        PGresult *next = PQgetResult(self->connection);
        if (!next)
            return *result ? 0 : -ECONNRESET;
        PQclear(*result);
        *result = next;
    }
}

/* Runs a statement on the existing connection. */
[[nodiscard]]
static int send_and_receive(struct postgres_client *self, const char *statement,
                            const char *parameter, uint64_t deadline_ns, PGresult **result)
{
    self->warning[0] = '\0';
    int code = PQsendQueryParams(self->connection, statement, parameter ? 1 : 0, NULL, &parameter,
                                 NULL, NULL, 0)
                   ? flush(self, deadline_ns)
                   : -ECONNRESET;
    return code == 0 ? receive(self, deadline_ns, result) : code;
}

/* Terminates the client's earlier sessions. They remain if the user lacks the permission. */
[[nodiscard]]
static int end_earlier(struct postgres_client *self, uint64_t deadline_ns)
{
    PGresult *result = NULL;
    int code = send_and_receive(self,
                                "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE "
                                "application_name = $1 AND pid <> pg_backend_pid()",
                                self->name, deadline_ns, &result);
    PQclear(result);
    self->has_abandoned = code < 0;
    return code;
}

/* Runs one statement, and connects if necessary. The caller clears the result, even of an error. */
[[nodiscard]]
static int run(struct postgres_client *self, const char *statement, const char *parameter,
               uint64_t deadline_ns, PGresult **result, bool *sent)
{
    int code = 0;
    *sent = false;
    *result = NULL;
    if (self->connection && PQstatus(self->connection) != CONNECTION_OK)
        drop(self);
    if (!self->connection) {
        code = connect_now(self, deadline_ns);
        if (code == 0 && self->has_abandoned)
            code = end_earlier(self, deadline_ns);
    }
    if (code < 0)
        return code;
    *sent = true;
    return send_and_receive(self, statement, parameter, deadline_ns, result);
}

static bool is_done(const PGresult *result)
{
    ExecStatusType status = PQresultStatus(result);
    return status == PGRES_COMMAND_OK || status == PGRES_TUPLES_OK;
}

static bool is_fatal(const PGresult *result)
{
    const char *severity = PQresultErrorField(result, PG_DIAG_SEVERITY_NONLOCALIZED);
    return !severity || strcmp(severity, "ERROR") != 0;
}

/* Runs a statement that must succeed. Returns -EAGAIN and sets `refusal` if the server reports an
 * error. */
[[nodiscard]]
static int query(struct postgres_client *self, const char *statement, uint64_t deadline_ns,
                 PGresult **result)
{
    bool sent;
    int code = run(self, statement, NULL, deadline_ns, result, &sent);
    if (code == 0 && !is_done(*result)) {
        snprintf(self->refusal, sizeof(self->refusal), "%s",
                 PQresultErrorField(*result, PG_DIAG_MESSAGE_PRIMARY) ?: "");
        code = -EAGAIN;
    }
    if (code < 0) {
        PQclear(*result);
        *result = NULL;
        drop(self);
    }
    return code;
}

/* ---- the driver ------------------------------------------------------------------------------ */

static const char *reason_of(const struct postgres_client *self, int code, const PGresult *result)
{
    if (result)
        return PQresultErrorField(result, PG_DIAG_MESSAGE_PRIMARY)
                   ? PQresultErrorField(result, PG_DIAG_MESSAGE_PRIMARY)
                   : PQresultErrorMessage(result);
    switch (code) {
    case -ETIMEDOUT:
        return HISTORY_TIMED_OUT;
    case -ECANCELED:
        return "given up";
    case -ECONNREFUSED:
        return self->refusal[0] ? self->refusal : "connection refused";
    default:
        return self->connection ? PQerrorMessage(self->connection) : "no connection";
    }
}

static void name_sessions(struct postgres_client *self)
{
    static _Atomic unsigned count;
    if (strcmp(self->name, "sever") == 0)
        snprintf(self->name, sizeof(self->name), CLIENT_PREFIX "%d-%u", (int)getpid(), ++count);
}

static void interpret_get(struct history_operation *operation, const PGresult *result)
{
    bool there = operation->outcome == HISTORY_OK && PQntuples(result) > 0;
    if (operation->outcome == HISTORY_OK)
        outcome_set_string(operation, there ? PQgetvalue(result, 0, 0) : "",
                           there ? (size_t)PQgetlength(result, 0, 0) : 0);
    else
        operation->outcome = HISTORY_FAIL;
}

static void interpret_read(struct history_operation *operation, const PGresult *result)
{
    operation->value = HISTORY_NIL;
    if (operation->outcome != HISTORY_OK)
        operation->outcome = HISTORY_FAIL;
    if (operation->outcome != HISTORY_OK || PQntuples(result) == 0)
        return;
    const char *text = PQgetvalue(result, 0, 0);
    operation->value = workload_parse_number(text, strlen(text), 1);
    if (operation->value == HISTORY_GARBAGE)
        outcome_set_garbage(operation, text, strlen(text));
}

/* Performs the operation as one statement, which is its own transaction. */
[[nodiscard]]
static int execute(struct postgres_client *self, struct history_operation *operation,
                   const char *statement, const char *parameter, uint64_t deadline_ns)
{
    PGresult *result;
    struct driver_insert insert = {0};
    name_sessions(self);
    int code = run(self, statement, parameter, deadline_ns, &result, &insert.sent);
    bool answered = code == 0;
    insert.done = answered && is_done(result);
    insert.warning = insert.sent && self->warning[0] ? self->warning : NULL;
    insert.sqlstate = answered ? PQresultErrorField(result, PG_DIAG_SQLSTATE) : NULL;
    insert.fatal = answered && is_fatal(result);
    insert.message = reason_of(self, code, result);
    driver_interpret_insert(operation, &insert);
    if (operation->function == HISTORY_GET)
        interpret_get(operation, result);
    if (operation->function == HISTORY_READ)
        interpret_read(operation, result);
    if (operation->function == HISTORY_REMOVE && operation->outcome == HISTORY_OK &&
        strcmp(PQcmdTuples(result), "0") == 0)
        operation->outcome = HISTORY_MISMATCH; /* The element was not in the set. */
    bool keep = answered && PQstatus(self->connection) == CONNECTION_OK;
    PQclear(result);
    self->has_abandoned |= !keep && insert.sent;
    if (!keep)
        drop(self);
    return code;
}

[[nodiscard]]
static int operate(void *client, struct history_operation *operation, uint64_t deadline_ns)
{
    const struct postgres_client *self = client;
    char value[24], piece[HISTORY_PIECE_MAX], statement[256];
    if (operation->function == HISTORY_GET || operation->function == HISTORY_READ) {
        snprintf(statement, sizeof(statement), "SELECT value FROM %sstrings WHERE key = $1",
                 self->tables);
        return execute(client, operation, statement, operation->key, deadline_ns);
    }
    if (operation->function == HISTORY_ADD || operation->function == HISTORY_REMOVE) {
        snprintf(value, sizeof(value), "%lld", (long long)operation->value);
        snprintf(statement, sizeof(statement),
                 operation->function == HISTORY_REMOVE ? "DELETE FROM %sset WHERE value = $1"
                                                       : "INSERT INTO %sset (value) VALUES ($1)",
                 self->tables);
        return execute(client, operation, statement, value, deadline_ns);
    }
    if (operation->function == HISTORY_WRITE) /* Sever generated it, so it needs no quoting. */
        text_format_decimal(operation->value, piece);
    else
        history_piece(operation->value, piece);
    snprintf(statement, sizeof(statement),
             "INSERT INTO %sstrings AS t VALUES ($1, '%s') ON CONFLICT (key) DO UPDATE SET "
             "value = %s'%s'",
             self->tables, piece, operation->function == HISTORY_APPEND ? "t.value || " : "",
             piece);
    return execute(client, operation, statement, operation->key, deadline_ns);
}

/* Runs a statement within a transaction. Returns -EAGAIN if *result is an error. */
[[nodiscard]]
static int run_step(struct postgres_client *self, const char *statement, const char *key,
                    uint64_t deadline_ns, PGresult **result)
{
    int code = send_and_receive(self, statement, key, deadline_ns, result);
    return code == 0 && !is_done(*result) ? -EAGAIN : code;
}

/* Performs one read or write. After an error, the caller clears *result. */
[[nodiscard]]
static int take_step(struct postgres_client *self, struct txn_history *txns, uint32_t step,
                     uint64_t deadline_ns, PGresult **result)
{
    char select[128], insert[256];
    struct txn_operation *operation = &txns->operations[step];
    const char *key = txn_key_name(txns, operation->key);
    bool writes = operation->length == TXN_WRITES;
    int64_t value = operation->value;
    int code = 0;
    if (!writes || txns->balances) {
        snprintf(select, sizeof(select),
                 "SELECT array_to_string(elements, ' ') FROM %slists WHERE key = $1", self->tables);
        code = run_step(self, select, key, deadline_ns, result);
        if (code < 0)
            return code;
        const char *text = PQntuples(*result) > 0 ? PQgetvalue(*result, 0, 0) : "";
        if (writes)
            code = workload_new_value(txns, operation, text, &value);
        else
            workload_take_read(txns, operation, text);
        PQclear(*result);
        *result = NULL;
        if (!writes || code < 0)
            return code;
    }
    snprintf(insert, sizeof(insert), /* The values are numbers, which need no quoting. */
             "INSERT INTO %slists AS t VALUES ($1, ARRAY[%lld]) ON CONFLICT (key) DO UPDATE SET "
             "elements = %sARRAY[%lld::bigint]",
             self->tables, (long long)value, txns->lists ? "t.elements || " : "", (long long)value);
    code = run_step(self, insert, key, deadline_ns, result);
    if (code == 0) {
        PQclear(*result);
        *result = NULL;
    }
    return code;
}

/* Sends BEGIN and all steps, but not COMMIT. */
[[nodiscard]]
static int take_steps(struct postgres_client *self, struct txn_history *txns, uint64_t deadline_ns,
                      PGresult **result)
{
    const struct txn *txn = &txns->txns[txns->count - 1];
    bool sent;
    int code = run(self, "BEGIN", NULL, deadline_ns, result, &sent);
    if (code == 0 && !is_done(*result))
        code = -EAGAIN;
    if (code < 0)
        return code;
    PQclear(*result);
    *result = NULL;
    for (uint32_t i = 0; i < txn->count && code == 0; i++)
        code = take_step(self, txns, txn->operation + i, deadline_ns, result);
    return code;
}

[[nodiscard]]
static int transact(void *client, struct history_operation *operation, struct txn_history *txns,
                    uint64_t deadline_ns)
{
    struct postgres_client *self = client;
    PGresult *result = NULL;
    struct driver_insert end = {0};
    name_sessions(self);
    int code = take_steps(self, txns, deadline_ns, &result);
    if (code == 0) {
        end.sent = true;
        code = send_and_receive(self, "COMMIT", NULL, deadline_ns, &result);
    }
    bool answered = result != NULL;
    end.done = code == 0 && is_done(result);
    end.warning = end.sent && self->warning[0] ? self->warning : NULL;
    end.sqlstate = answered ? PQresultErrorField(result, PG_DIAG_SQLSTATE) : NULL;
    end.fatal = answered && is_fatal(result);
    end.message = reason_of(self, code, result);
    driver_interpret_insert(operation, &end);
    if (code == -ERANGE)
        outcome_decline(operation);
    PQclear(result);
    result = NULL;
    bool is_usable = end.done;
    /* The session outlives the transaction. */
    bool survives = (answered && !end.fatal) || code == -ERANGE;
    if (!is_usable && survives)
        is_usable = send_and_receive(self, "ROLLBACK", NULL, deadline_ns, &result) == 0;
    PQclear(result);
    self->has_abandoned |= !is_usable && self->connection;
    if (!is_usable)
        drop(self);
    return code == -EAGAIN || code == -ERANGE ? 0 : code;
}

[[nodiscard]]
static int read_status(void *client, uint64_t deadline_ns, struct text *out)
{
    static const char statement[] =
        "SELECT pg_is_in_recovery(), (SELECT count(*) FROM pg_stat_wal_receiver WHERE status = "
        "'streaming'), (SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming'), "
        "current_setting('synchronous_standby_names') = '' OR EXISTS (SELECT FROM "
        "pg_stat_replication WHERE sync_state IN ('sync', 'quorum'))";
    struct postgres_client *self = client;
    PGresult *result;
    int code = query(self, statement, deadline_ns, &result);
    if (code == -ECONNREFUSED && self->answered)
        driver_describe_refusal(self->refusal, strlen(self->refusal), out);
    if (code < 0)
        return code;
    bool standby = PQgetvalue(result, 0, 0)[0] == 't';
    unsigned long receivers = strtoul(PQgetvalue(result, 0, 1), NULL, 10);
    unsigned long senders = strtoul(PQgetvalue(result, 0, 2), NULL, 10);
    bool synchronous = PQgetvalue(result, 0, 3)[0] == 't';
    struct text missing = {0};
    if (standby && receivers == 0)
        text_append(&missing, "a primary that it can follow");
    else if (!standby && senders + 1 < self->endpoint.node_count)
        text_append(&missing, "its standbys: %lu of %zu are streaming", senders,
                    self->endpoint.node_count - 1);
    else if (!standby && !synchronous)
        text_append(&missing, "a synchronous standby");
    text_append(out, "role:%s\r\n", standby ? "standby" : "primary");
    workload_describe_ready(text_get(&missing), out);
    text_free(&missing);
    PQclear(result);
    return 0;
}

static bool ping(void *client, uint64_t deadline_ns)
{
    PGresult *result;
    bool answers = query(client, "SELECT 1", deadline_ns, &result) == 0;
    PQclear(result);
    return answers;
}

/* Returns the port in a connection string, or 0 if it is empty or lists several servers. */
static uint16_t find_port(const char *connection)
{
    PQconninfoOption *options = *connection ? PQconninfoParse(connection, NULL) : NULL;
    const char *port = options ? "5432" : "";
    for (const PQconninfoOption *option = options; option && option->keyword; option++)
        if (strcmp(option->keyword, "port") == 0 && option->val)
            port = option->val;
    uint16_t number = strchr(port, ',') ? 0 : (uint16_t)strtoul(port, NULL, 10);
    PQconninfoFree(options);
    return number;
}

struct postgres_settings driver_postgres_read_settings(const struct driver_endpoint *endpoint,
                                                       uint64_t deadline_ns)
{
    static const char statement[] = "SELECT has_schema_privilege(current_schema(), 'CREATE') AND "
                                    "current_setting('transaction_read_only') = 'off', "
                                    "current_setting('synchronous_commit') = 'off'";
    struct postgres_client *self = open_client(endpoint);
    struct postgres_settings settings = {0};
    PGresult *result;
    if (query(self, statement, deadline_ns, &result) == 0 && PQntuples(result) > 0) {
        settings.denies_tables = PQgetvalue(result, 0, 0)[0] != 't';
        settings.delays_commits = PQgetvalue(result, 0, 1)[0] == 't';
    }
    PQclear(result);
    if (query(self, "SELECT system_identifier FROM pg_control_system()", deadline_ns, &result) ==
            0 &&
        PQntuples(result) > 0)
        snprintf(settings.identity, sizeof(settings.identity), "%s", PQgetvalue(result, 0, 0));
    PQclear(result);
    if (query(self, "SHOW primary_conninfo", deadline_ns, &result) == 0 && PQntuples(result) > 0)
        settings.source_port = find_port(PQgetvalue(result, 0, 0));
    PQclear(result);
    close_client(self);
    return settings;
}

[[nodiscard]]
static int prepare(void *client, unsigned keys, const char *node, uint64_t deadline_ns,
                   struct error *error)
{
    struct postgres_client *self = client;
    enum workload_data data = workload_type_of(self->endpoint.workload->kind)->data;
    PGresult *result;
    bool sent;
    const char *table = "lists", *columns = "key text PRIMARY KEY, elements bigint[]";
    if (data == WORKLOAD_DATA_SET) {
        table = "set";
        columns = "value bigint PRIMARY KEY";
    } else if (data == WORKLOAD_DATA_STRINGS || data == WORKLOAD_DATA_UNIQUE_KEYS) {
        table = "strings";
        columns = "key text PRIMARY KEY, value text";
    }
    char statement[128];
    (void)keys;
    const char *dot = strchr(self->tables, '.');
    if (dot)
        snprintf(statement, sizeof(statement), "CREATE SCHEMA %.*s CREATE TABLE %s (%s)",
                 (int)(dot - self->tables), self->tables, table, columns);
    else
        snprintf(statement, sizeof(statement), "CREATE TABLE %s%s (%s)", self->tables, table,
                 columns);
    int code = run(self, statement, NULL, deadline_ns, &result, &sent);
    const char *state = code == 0 ? PQresultErrorField(result, PG_DIAG_SQLSTATE) : NULL;
    bool there = state && strcmp(state, dot ? DUPLICATE_SCHEMA : DUPLICATE_TABLE) == 0;
    bool done = code == 0 && is_done(result);
    if (!done && !there)
        error_set(error, 0, "%s: %s", node, reason_of(self, code, result));
    PQclear(result);
    if (!done)
        drop(self);
    if (there)
        return error_set(
            error, -EEXIST,
            "%s already has a table %s%s: an experiment must start with an empty cluster", node,
            self->tables, table);
    return code == -ECANCELED ? code : done;
}

[[nodiscard]]
static int pause_briefly(const struct postgres_client *self, uint64_t deadline_ns)
{
    struct pollfd abort = {.fd = self->endpoint.abort_fd, .events = POLLIN};
    if (poll(&abort, 1, LAG_PAUSE_MS) == 1)
        return -ECANCELED;
    return monotonic_now_ns() >= deadline_ns ? -ETIMEDOUT : 0;
}

/* A standby first replays all that it has received. */
[[nodiscard]]
static int catch_up(struct postgres_client *self, uint64_t deadline_ns)
{
    for (;;) {
        PGresult *result;
        int code = query(self,
                         "SELECT NOT pg_is_in_recovery() OR coalesce(pg_last_wal_receive_lsn() <= "
                         "pg_last_wal_replay_lsn(), true)",
                         deadline_ns, &result);
        if (code < 0)
            return code;
        bool has_caught_up = PQgetvalue(result, 0, 0)[0] == 't';
        PQclear(result);
        if (has_caught_up)
            return 0;
        code = pause_briefly(self, deadline_ns);
        if (code < 0)
            return code;
    }
}

[[nodiscard]]
static int read_set(void *client, uint64_t deadline_ns, int64_t **values, size_t *count,
                    struct error *error)
{
    struct postgres_client *self = client;
    PGresult *result = NULL;
    char select[64];
    snprintf(select, sizeof(select), "SELECT value FROM %sset", self->tables);
    int code =
        self->endpoint.client ? 0 : catch_up(self, deadline_ns); /* Clients may read stale data. */
    if (code == 0)
        code = query(self, select, deadline_ns, &result);
    if (code == -EAGAIN || (code == -ECONNREFUSED && self->answered))
        return error_set(error, code, "%.*s", (int)strcspn(self->refusal, "\n"), self->refusal);
    if (code < 0)
        return code;
    *count = (size_t)PQntuples(result);
    *values = memory_allocate_zeroed(*count + 1, sizeof(**values));
    for (size_t i = 0; i < *count; i++)
        (*values)[i] = strtoll(PQgetvalue(result, (int)i, 0), NULL, 10);
    PQclear(result);
    return 0;
}

/* Terminates sessions until none is left. One that waits for a standby commits locally as it
 * ends. */
[[nodiscard]]
static int end_abandoned(void *client, uint64_t deadline_ns)
{
    struct postgres_client *self = client;
    for (;;) {
        PGresult *result;
        int code = query(self,
                         "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE "
                         "application_name LIKE '" CLIENT_PREFIX "%'",
                         deadline_ns, &result);
        if (code < 0)
            return code;
        int left = PQntuples(result);
        PQclear(result);
        if (left == 0)
            return 0;
        code = pause_briefly(self, deadline_ns);
        if (code < 0)
            return code;
    }
}

const struct driver driver_postgres = {
    .open = open_client,
    .close = close_client,
    .operate = operate,
    .transact = transact,
    .read_status = read_status,
    .ping = ping,
    .prepare = prepare,
    .read_set = read_set,
    .end_abandoned = end_abandoned,
};
