/* Commands about the connection and the server. Clients take the words of the answers for what the
 * server is: so they are those of Redis. There is one user, "default", without a password. */
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#include "examples/apkv/server/apkv.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/version.h"

struct asking {
    struct apkv *apkv;
    struct apkv_session *session;
    const struct resp_argument *arguments; /* without the name */
    size_t count;
    struct bytes *reply;
};

static void write_text(struct bytes *reply, const char *text)
{
    resp_write_bulk(reply, text, strlen(text));
}

static void respond_ping(const struct asking *asking)
{
    if (asking->count)
        resp_write_bulk(asking->reply, asking->arguments[0].bytes, asking->arguments[0].length);
    else
        resp_write_simple(asking->reply, "PONG");
}

static void respond_command(const struct asking *asking)
{
    resp_write_array(asking->reply, 0);
}

/* redis-benchmark asks for two settings and warns when it gets no answer. Everything else: none. */
static void respond_config(const struct asking *asking)
{
    static const char *const settings[][2] = {{"save", ""}, {"appendonly", "yes"}};
    if (!resp_is_word(&asking->arguments[0], "GET")) {
        resp_write_error(asking->reply, "ERR only CONFIG GET is supported");
        return;
    }
    for (size_t i = 0; asking->count == 2 && i < sizeof(settings) / sizeof(settings[0]); i++) {
        if (!resp_is_word(&asking->arguments[1], settings[i][0]))
            continue;
        resp_write_map(asking->reply, 1, asking->session->protocol);
        write_text(asking->reply, settings[i][0]);
        write_text(asking->reply, settings[i][1]);
        return;
    }
    resp_write_map(asking->reply, 0, asking->session->protocol);
}

static void respond_time(const struct asking *asking)
{
    uint64_t now_us = (uint64_t)wall_now_ns() / 1000;
    const uint64_t numbers[] = {now_us / 1000000, now_us % 1000000};
    resp_write_array(asking->reply, 2);
    for (unsigned i = 0; i < 2; i++) {
        struct bytes text = {0};
        bytes_append_format(&text, "%" PRIu64, numbers[i]);
        resp_write_bulk(asking->reply, bytes_get(&text), bytes_length(&text));
        bytes_free(&text);
    }
}

static void respond_select(const struct asking *asking)
{
    const struct resp_argument *database = &asking->arguments[0];
    if (database->length == 1 && database->bytes[0] == '0')
        resp_write_simple(asking->reply, "OK");
    else
        resp_write_error(asking->reply, "ERR DB index is out of range: only database 0 exists");
}

/* --------------------------------------------------------------------------------- INFO --- */

static void describe_replica(const struct apkv *apkv, const struct replica_status *status,
                             struct bytes *text)
{
    static const char *const states[] = {"silent", "differs", "equal"};
    const struct apkv_options *options = apkv->options;
    bytes_append_format(text, "\r\n# Replica\r\nnode:%s\r\nrole:replica\r\n", options->common.id);
    bytes_append_format(text, "identity:%016" PRIx64 "\r\nclock:%s\r\n", apkv->identity,
                        options->clock == REPLICA_CLOCK_WALL ? "wall" : "hybrid");
    bytes_append_format(text, "peers_known:%u\r\npeers_reached:%u\r\npeers_equal:%u\r\n",
                        options->peer_count, status->reached, status->equal);
    bytes_append_format(text, "converged:%d\r\npeers:", status->equal == status->reached);
    for (uint8_t i = 0; i < options->peer_count; i++)
        bytes_append_format(text, "%s%s=%s", i ? "," : "", options->peers[i].name,
                            states[status->peers[i]]);
    bytes_append_format(text, "\r\ndigest:%016" PRIx64 "\r\n", status->digest);
}

/* For how long the peers that are reached have had the same in each range of keys. */
static void describe_ranges(const struct apkv *apkv, const struct replica_status *status,
                            struct bytes *text)
{
    uint64_t now = loop_now_ns(apkv->loop);
    unsigned agree = 0;
    for (unsigned i = 0; i < REPLICA_RANGES; i++)
        agree += status->agreed_since_ns[i] > 0;
    bytes_append_format(text, "\r\n# Agreement\r\nranges_agree:%u\r\n", agree);
    for (unsigned i = 0; i < REPLICA_RANGES; i++) {
        uint64_t since = status->agreed_since_ns[i];
        bytes_append_format(text, "range_%x:", i);
        if (since)
            bytes_append_format(text, "agrees,ms=%" PRIu64 "\r\n", (now - since) / NS_PER_MS);
        else
            bytes_append_format(text, "differs\r\n");
    }
}

static void respond_info(const struct asking *asking)
{
    const struct apkv *apkv = asking->apkv;
    uint64_t now = loop_now_ns(apkv->loop);
    struct bytes text = {0};
    struct replica_status status = replica_get_status(apkv->replica, now);
    bytes_append_format(&text,
                        "# Server\r\nredis_mode:standalone\r\napkv_version:" SEVER_VERSION "\r\n");
    bytes_append_format(&text, "process_id:%d\r\nuptime_in_seconds:%" PRIu64 "\r\n", (int)getpid(),
                        (now - apkv->started_ns) / NS_PER_S);
    describe_replica(apkv, &status, &text);
    describe_ranges(apkv, &status, &text);
    bytes_append_format(&text, "\r\n# Clients\r\nconnected_clients:%u\r\n", apkv->client_count);
    bytes_append_format(&text, "\r\n# Stats\r\ntotal_commands_processed:%" PRIu64 "\r\n",
                        apkv->commands_processed);
    bytes_append_format(&text, "peer_bytes_sent:%" PRIu64 "\r\npeer_bytes_received:%" PRIu64 "\r\n",
                        apkv->sent_bytes + apkv->incoming.sent_bytes,
                        apkv->received_bytes + apkv->incoming.received_bytes);
    bytes_append_format(&text,
                        "peer_messages_refused:%" PRIu64 "\r\nitems_repaired:%" PRIu64 "\r\n",
                        apkv->refused_messages, status.repaired);
    bytes_append_format(&text, "\r\n# Keyspace\r\nkeys:%zu\r\ncells:%zu\r\nbytes:%zu\r\n",
                        status.keys, status.cells, status.bytes);
    resp_write_text(asking->reply, bytes_get(&text), bytes_length(&text),
                    asking->session->protocol);
    bytes_free(&text);
}

/* ---------------------------------------------------------------------------- the session --- */

/* False with the error in reply. */
static bool set_name(const struct asking *asking, const struct resp_argument *name)
{
    struct apkv_session *session = asking->session;
    bool plain = name->length < sizeof(session->name);
    for (size_t i = 0; plain && i < name->length; i++)
        plain = name->bytes[i] >= '!' && name->bytes[i] <= '~';
    if (!plain) {
        resp_write_error(asking->reply, "ERR Client names cannot contain spaces, newlines or "
                                        "special characters, and can have at most 255 bytes");
        return false;
    }
    memcpy(session->name, name->bytes, name->length);
    session->name[name->length] = '\0';
    return true;
}

static bool log_in(const struct asking *asking, const struct resp_argument *user)
{
    if (user->length == 7 && memcmp(user->bytes, "default", 7) == 0)
        return true;
    resp_write_error(asking->reply,
                     "WRONGPASS invalid username-password pair or user is disabled.");
    return false;
}

static void respond_auth(const struct asking *asking)
{
    if (asking->count == 1)
        resp_write_error(asking->reply,
                         "ERR AUTH <password> called without any password configured for the "
                         "default user. Are you sure your configuration is correct?");
    else if (log_in(asking, &asking->arguments[0]))
        resp_write_simple(asking->reply, "OK");
}

/* HELLO's options. False with the error in reply. */
static bool take_options(const struct asking *asking)
{
    for (size_t i = 1; i < asking->count; i++) {
        const struct resp_argument *option = &asking->arguments[i];
        size_t left = asking->count - i - 1;
        bool user = resp_is_word(option, "AUTH") && left >= 2;
        if (!user && !(resp_is_word(option, "SETNAME") && left >= 1)) {
            resp_write_error(asking->reply, "ERR Syntax error in HELLO option '%.*s'",
                             (int)(option->length < 64 ? option->length : 64),
                             (const char *)option->bytes);
            return false;
        }
        if (user ? !log_in(asking, option + 1) : !set_name(asking, option + 1))
            return false;
        i += user ? 2 : 1;
    }
    return true;
}

static void respond_hello(const struct asking *asking)
{
    struct apkv_session *session = asking->session;
    struct bytes *reply = asking->reply;
    if (asking->count) {
        const struct resp_argument *version = &asking->arguments[0];
        unsigned number = version->length == 1 ? version->bytes[0] - (unsigned)'0' : 0;
        if (number != 2 && number != 3) {
            resp_write_error(reply, "NOPROTO unsupported protocol version");
            return;
        }
        if (!take_options(asking))
            return;
        session->protocol = number;
    }
    static const char *const texts[][2] = {{"server", "apkv"},
                                           {"version", SEVER_VERSION},
                                           {"mode", "standalone"},
                                           {"role", "replica"}};
    resp_write_map(reply, 7, session->protocol);
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        write_text(reply, texts[i][0]);
        write_text(reply, texts[i][1]);
    }
    write_text(reply, "proto");
    resp_write_integer(reply, session->protocol);
    write_text(reply, "id");
    resp_write_integer(reply, (int64_t)session->id);
    write_text(reply, "modules");
    resp_write_array(reply, 0);
}

static void respond_reset(const struct asking *asking)
{
    asking->session->protocol = 2;
    asking->session->name[0] = '\0';
    resp_write_simple(asking->reply, "RESET");
}

static void respond_quit(const struct asking *asking)
{
    asking->session->quits = true;
    resp_write_simple(asking->reply, "OK");
}

/* What is not here is refused: a client that is told OK would rely on it. */
static void respond_client(const struct asking *asking)
{
    static const struct {
        const char *name;
        size_t count; /* arguments after it */
    } known[] = {{"id", 0}, {"getname", 0}, {"setname", 1}, {"setinfo", 2}};
    const struct resp_argument *name = &asking->arguments[0];
    size_t i = 0, count = sizeof(known) / sizeof(known[0]);
    while (i < count && !resp_is_word(name, known[i].name))
        i++;
    if (i == count)
        resp_write_error(asking->reply, "ERR unknown subcommand '%.*s'. Try CLIENT HELP.",
                         (int)(name->length < 64 ? name->length : 64), (const char *)name->bytes);
    else if (asking->count - 1 != known[i].count)
        resp_write_error(asking->reply, "ERR wrong number of arguments for 'client|%s' command",
                         known[i].name);
    else if (i == 0)
        resp_write_integer(asking->reply, (int64_t)asking->session->id);
    else if (i == 1 && !asking->session->name[0])
        resp_write_null(asking->reply, asking->session->protocol);
    else if (i == 1)
        write_text(asking->reply, asking->session->name);
    else if (i == 3 || set_name(asking, &asking->arguments[1]))
        resp_write_simple(asking->reply, "OK");
}

bool apkv_response(struct apkv *apkv, struct apkv_session *session,
                   const struct resp_command *command, struct bytes *reply)
{
    enum { ANY = RESP_ARGUMENTS_MAX };
    static const struct {
        const char *name;
        size_t minimum, maximum; /* arguments, without the name */
        void (*answer)(const struct asking *asking);
    } known[] = {
        {"PING", 0, 1, respond_ping},       {"ECHO", 1, 1, respond_ping},
        {"INFO", 0, ANY, respond_info},     {"TIME", 0, 0, respond_time},
        {"CONFIG", 1, ANY, respond_config}, {"COMMAND", 0, ANY, respond_command},
        {"SELECT", 1, 1, respond_select},   {"HELLO", 0, ANY, respond_hello},
        {"AUTH", 1, 2, respond_auth},       {"CLIENT", 1, ANY, respond_client},
        {"RESET", 0, 0, respond_reset},     {"QUIT", 0, 0, respond_quit},
    };
    struct asking asking = {.apkv = apkv,
                            .session = session,
                            .arguments = &command->arguments[1],
                            .count = command->count - 1,
                            .reply = reply};
    for (size_t i = 0; i < sizeof(known) / sizeof(known[0]); i++) {
        if (!resp_is_word(&command->arguments[0], known[i].name))
            continue;
        if (asking.count < known[i].minimum || asking.count > known[i].maximum)
            resp_write_error(reply, "ERR wrong number of arguments for '%s' command",
                             known[i].name);
        else
            known[i].answer(&asking);
        return true;
    }
    return false;
}
