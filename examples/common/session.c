/* Client libraries identify a server by its responses, so these imitate those of Redis,
 * including the errors. There is one user, "default", and it has no password. */
#include "examples/common/session.h"

#include <inttypes.h>

#include "proxy/base/version.h"

struct call {
    const struct session_server *server;
    struct session *session;
    const struct resp_argument *arguments; /* The command's name is not included. */
    size_t count;
    struct bytes *reply;
};

/* Writes an error that quotes the first 64 bytes of a word. */
static void refuse(struct bytes *reply, const char *before, const struct resp_argument *word,
                   const char *after)
{
    resp_write_error(reply, "ERR %s '%.*s'%s", before, (int)(word->length < 64 ? word->length : 64),
                     (const char *)word->bytes, after);
}

static void write_text(struct bytes *reply, const char *text)
{
    resp_write_bulk(reply, text, strlen(text));
}

static void write_pair(struct bytes *reply, const char *key, const char *value)
{
    write_text(reply, key);
    write_text(reply, value);
}

static void respond_ping(const struct call *call)
{
    if (call->count)
        resp_write_bulk(call->reply, call->arguments[0].bytes, call->arguments[0].length);
    else
        resp_write_simple(call->reply, "PONG");
}

static void respond_command(const struct call *call)
{
    resp_write_array(call->reply, 0);
}

/* redis-benchmark warns unless it can read these two settings. There are no others. */
static void respond_config(const struct call *call)
{
    static const char *const settings[][2] = {{"save", ""}, {"appendonly", "yes"}};
    if (!resp_is_word(&call->arguments[0], "GET")) {
        resp_write_error(call->reply, "ERR only CONFIG GET is supported");
        return;
    }
    for (size_t i = 0; call->count == 2 && i < sizeof(settings) / sizeof(settings[0]); i++) {
        if (!resp_is_word(&call->arguments[1], settings[i][0]))
            continue;
        resp_write_map(call->reply, 1, call->session->protocol);
        write_pair(call->reply, settings[i][0], settings[i][1]);
        return;
    }
    resp_write_map(call->reply, 0, call->session->protocol);
}

static void respond_time(const struct call *call)
{
    uint64_t now_us = (uint64_t)call->server->wall_ns(call->server->context) / 1000;
    const uint64_t numbers[] = {now_us / 1000000, now_us % 1000000};
    resp_write_array(call->reply, 2);
    for (unsigned i = 0; i < 2; i++) {
        struct bytes text = {0};
        bytes_append_format(&text, "%" PRIu64, numbers[i]);
        resp_write_bulk(call->reply, bytes_get(&text), bytes_length(&text));
        bytes_free(&text);
    }
}

static void respond_select(const struct call *call)
{
    const struct resp_argument *database = &call->arguments[0];
    if (database->length == 1 && database->bytes[0] == '0')
        resp_write_simple(call->reply, "OK");
    else
        resp_write_error(call->reply, "ERR DB index is out of range: only database 0 exists");
}

static void respond_info(const struct call *call)
{
    struct bytes text = {0};
    call->server->describe(call->server->context, &text);
    resp_write_text(call->reply, bytes_get(&text), bytes_length(&text), call->session->protocol);
    bytes_free(&text);
}

/* This function and the next two write an error response if they return false. */
static bool set_name(const struct call *call, const struct resp_argument *name)
{
    struct session *session = call->session;
    bool plain = true;
    for (size_t i = 0; i < name->length; i++)
        plain = plain && name->bytes[i] >= '!' && name->bytes[i] <= '~';
    if (!plain || name->length >= sizeof(session->name)) {
        if (plain && !call->server->simplified)
            resp_write_error(call->reply, "ERR Client names can have at most 255 bytes");
        else
            resp_write_error(
                call->reply,
                "ERR Client names cannot contain spaces, newlines or special characters%s",
                call->server->simplified ? ", and can have at most 255 bytes" : ".");
        return false;
    }
    memcpy(session->name, name->bytes, name->length);
    session->name[name->length] = '\0';
    return true;
}

static bool log_in(const struct call *call, const struct resp_argument *user)
{
    if (user->length == 7 && memcmp(user->bytes, "default", 7) == 0)
        return true;
    resp_write_error(call->reply, "WRONGPASS invalid username-password pair or user is disabled.");
    return false;
}

static void respond_auth(const struct call *call)
{
    if (call->count == 1)
        resp_write_error(call->reply,
                         "ERR AUTH <password> called without any password configured for the "
                         "default user. Are you sure your configuration is correct?");
    else if (log_in(call, &call->arguments[0]))
        resp_write_simple(call->reply, "OK");
}

static bool take_hello_options(const struct call *call)
{
    for (size_t i = 1; i < call->count; i++) {
        const struct resp_argument *option = &call->arguments[i];
        size_t left = call->count - i - 1;
        bool user = resp_is_word(option, "AUTH") && left >= 2;
        if (!user && !(resp_is_word(option, "SETNAME") && left >= 1)) {
            refuse(call->reply, "Syntax error in HELLO option", option, "");
            return false;
        }
        if (user ? !log_in(call, option + 1) : !set_name(call, option + 1))
            return false;
        i += user ? 2 : 1;
    }
    return true;
}

static void write_protocol_and_id(struct bytes *reply, const struct session *session)
{
    write_text(reply, "proto");
    resp_write_integer(reply, session->protocol);
    write_text(reply, "id");
    resp_write_integer(reply, (int64_t)session->id);
}

static void respond_hello(const struct call *call)
{
    struct session *session = call->session;
    struct bytes *reply = call->reply;
    if (call->count) {
        const struct resp_argument *version = &call->arguments[0];
        unsigned number = version->length == 1 ? version->bytes[0] - (unsigned)'0' : 0;
        if (number != 2 && number != 3) {
            resp_write_error(reply, "NOPROTO unsupported protocol version");
            return;
        }
        if (!take_hello_options(call))
            return;
        session->protocol = number;
    }
    resp_write_map(reply, 7, session->protocol);
    write_pair(reply, "server", call->server->name);
    write_pair(reply, "version", SEVER_VERSION);
    if (!call->server->simplified)
        write_protocol_and_id(reply, session);
    write_pair(reply, "mode", "standalone");
    write_pair(reply, "role", call->server->role);
    if (call->server->simplified)
        write_protocol_and_id(reply, session);
    write_text(reply, "modules");
    resp_write_array(reply, 0);
}

static void respond_reset(const struct call *call)
{
    call->session->protocol = 2;
    call->session->name[0] = '\0';
    resp_write_simple(call->reply, "RESET");
}

static void respond_quit(const struct call *call)
{
    call->session->closing = true;
    resp_write_simple(call->reply, "OK");
}

/* Other subcommands are refused, because a client that received OK would rely on them. */
static void respond_client(const struct call *call)
{
    static const struct {
        const char *name;
        size_t count; /* the number of arguments after the name */
    } known[] = {{"id", 0},      {"getname", 0},  {"setname", 1},
                 {"setinfo", 2}, {"no-evict", 1}, {"no-touch", 1}};
    const struct resp_argument *name = &call->arguments[0], *value = &call->arguments[1];
    size_t i = 0, count = call->server->simplified ? 4 : sizeof(known) / sizeof(known[0]);
    while (i < count && !resp_is_word(name, known[i].name))
        i++;
    if (i == count)
        refuse(call->reply, "unknown subcommand", name, ". Try CLIENT HELP.");
    else if (call->count - 1 != known[i].count)
        resp_write_error(call->reply, "ERR wrong number of arguments for 'client|%s' command",
                         known[i].name);
    else if (resp_is_word(name, "ID"))
        resp_write_integer(call->reply, (int64_t)call->session->id);
    else if (resp_is_word(name, "SETINFO") && !call->server->simplified &&
             !resp_is_word(value, "LIB-NAME") && !resp_is_word(value, "LIB-VER"))
        refuse(call->reply, "Unrecognized option", value, "");
    else if (resp_is_word(name, "GETNAME") && call->session->name[0])
        write_text(call->reply, call->session->name);
    else if (resp_is_word(name, "GETNAME"))
        resp_write_null(call->reply, call->session->protocol);
    else if (!resp_is_word(name, "SETNAME") || set_name(call, value))
        resp_write_simple(call->reply, "OK");
}

enum session_result session_respond(struct session *session, const struct session_server *server,
                                    const struct resp_command *command, struct bytes *reply)
{
    enum { ANY = RESP_ARGUMENTS_MAX };
    static const struct {
        const char *name;
        size_t minimum, maximum; /* arguments, without the name */
        void (*respond)(const struct call *call);
    } known[] = {
        {"PING", 0, 1, respond_ping},       {"ECHO", 1, 1, respond_ping},
        {"INFO", 0, ANY, respond_info},     {"TIME", 0, 0, respond_time},
        {"CONFIG", 1, ANY, respond_config}, {"COMMAND", 0, ANY, respond_command},
        {"SELECT", 1, 1, respond_select},   {"HELLO", 0, ANY, respond_hello},
        {"AUTH", 1, 2, respond_auth},       {"CLIENT", 1, ANY, respond_client},
        {"RESET", 0, 0, respond_reset},     {"QUIT", 0, 0, respond_quit},
    };
    const struct call call = {server, session, &command->arguments[1], command->count - 1, reply};
    for (size_t i = 0; i < sizeof(known) / sizeof(known[0]); i++) {
        if (!resp_is_word(&command->arguments[0], known[i].name))
            continue;
        if (call.count < known[i].minimum || call.count > known[i].maximum) {
            resp_write_error(reply, "ERR wrong number of arguments for '%s' command",
                             known[i].name);
            return SESSION_WRONG_COUNT;
        }
        known[i].respond(&call);
        return known[i].respond == respond_reset ? SESSION_RESET : SESSION_DONE;
    }
    refuse(reply, "unknown command", &command->arguments[0], "");
    return SESSION_DONE;
}

const char *session_take(struct session *session, struct resp_command *command,
                         bool (*may_take_more)(const struct session *session),
                         bool (*run)(struct session *session, const struct resp_command *command))
{
    session->blocked = false;
    while (may_take_more(session) && bytes_length(&session->in)) {
        size_t used = 0;
        const char *problem = NULL;
        int code = resp_parse(bytes_get(&session->in), bytes_length(&session->in), command, &used,
                              &problem);
        if (code <= 0) {
            session->closing = code < 0;
            return code < 0 ? problem : NULL;
        }
        if (command->count && !run(session, command))
            break;
        bytes_consume(&session->in, used);
    }
    session->blocked = bytes_length(&session->in) > 0;
    return NULL;
}
