/* Commands about the connection itself. Clients begin with them, and take the words of the answer
 * for what the server is: so the answers are those of Redis, errors included. There is one user,
 * "default", without a password. */
#include <string.h>

#include "examples/raftkv/node/command.h"
#include "proxy/base/version.h"

static void write_text(struct bytes *reply, const char *text)
{
    resp_write_bulk(reply, text, strlen(text));
}

/* Of client and connection names. */
static bool is_plain(const struct resp_argument *name)
{
    for (size_t i = 0; i < name->length; i++)
        if (name->bytes[i] < '!' || name->bytes[i] > '~')
            return false;
    return true;
}

/* False with the error in reply. */
static bool set_name(struct session *session, const struct resp_argument *name, struct bytes *reply)
{
    if (!is_plain(name)) {
        resp_write_error(reply, "ERR Client names cannot contain spaces, newlines or special "
                                "characters.");
        return false;
    }
    if (name->length >= sizeof(session->name)) {
        resp_write_error(reply, "ERR Client names can have at most %zu bytes",
                         sizeof(session->name) - 1);
        return false;
    }
    memcpy(session->name, name->bytes, name->length);
    session->name[name->length] = '\0';
    return true;
}

static bool log_in(const struct resp_argument *user, struct bytes *reply)
{
    if (user->length == 7 && memcmp(user->bytes, "default", 7) == 0)
        return true;
    resp_write_error(reply, "WRONGPASS invalid username-password pair or user is disabled.");
    return false;
}

static void respond_auth(struct node *node, struct session *session,
                         const struct resp_command *command, struct bytes *reply)
{
    (void)node;
    (void)session;
    if (command->count == 2)
        resp_write_error(reply, "ERR AUTH <password> called without any password configured for "
                                "the default user. Are you sure your configuration is correct?");
    else if (log_in(&command->arguments[1], reply))
        resp_write_simple(reply, "OK");
}

/* HELLO's options from argument 2 on. False with the error in reply; the name may be set then. */
static bool take_options(struct session *session, const struct resp_command *command,
                         struct bytes *reply)
{
    for (size_t i = 2; i < command->count; i++) {
        const struct resp_argument *option = &command->arguments[i];
        size_t left = command->count - i - 1;
        if (resp_is_word(option, "AUTH") && left >= 2) {
            if (!log_in(option + 1, reply))
                return false;
            i += 2;
        } else if (resp_is_word(option, "SETNAME") && left >= 1) {
            if (!set_name(session, option + 1, reply))
                return false;
            i++;
        } else {
            resp_write_error(reply, "ERR Syntax error in HELLO option '%.*s'",
                             (int)(option->length < 64 ? option->length : 64),
                             (const char *)option->bytes);
            return false;
        }
    }
    return true;
}

static void respond_hello(struct node *node, struct session *session,
                          const struct resp_command *command, struct bytes *reply)
{
    if (command->count > 1) {
        const struct resp_argument *version = &command->arguments[1];
        unsigned number = version->length == 1 ? version->bytes[0] - (unsigned)'0' : 0;
        if (number != 2 && number != 3) {
            resp_write_error(reply, "NOPROTO unsupported protocol version");
            return;
        }
        if (!take_options(session, command, reply))
            return;
        session->protocol = number;
    }
    resp_write_map(reply, 7, session->protocol);
    write_text(reply, "server");
    write_text(reply, "raftkv");
    write_text(reply, "version");
    write_text(reply, SEVER_VERSION);
    write_text(reply, "proto");
    resp_write_integer(reply, session->protocol);
    write_text(reply, "id");
    resp_write_integer(reply, (int64_t)session->id);
    write_text(reply, "mode");
    write_text(reply, "standalone");
    write_text(reply, "role");
    write_text(reply, raft_role_name(node->status.role));
    write_text(reply, "modules");
    resp_write_array(reply, 0);
}

static void respond_reset(struct node *node, struct session *session,
                          const struct resp_command *command, struct bytes *reply)
{
    (void)node;
    (void)command;
    session->protocol = 2;
    session->name[0] = '\0';
    transaction_end(&session->transaction);
    resp_write_simple(reply, "RESET");
}

static void respond_quit(struct node *node, struct session *session,
                         const struct resp_command *command, struct bytes *reply)
{
    (void)node;
    (void)command;
    session->quits = true;
    resp_write_simple(reply, "OK");
}

/* What is not here is refused: a client that is told OK would rely on it. */
static void respond_client(struct node *node, struct session *session,
                           const struct resp_command *command, struct bytes *reply)
{
    (void)node;
    static const struct {
        const char *name;
        size_t count; /* arguments after it */
    } known[] = {{"id", 0},       {"getname", 0},  {"setname", 1},
                 {"no-evict", 1}, {"no-touch", 1}, {"setinfo", 2}};
    const struct resp_argument *name = &command->arguments[1], *value = &command->arguments[2];
    size_t i = 0, count = sizeof(known) / sizeof(known[0]);
    while (i < count && !resp_is_word(name, known[i].name))
        i++;
    if (i == count)
        resp_write_error(reply, "ERR unknown subcommand '%.*s'. Try CLIENT HELP.",
                         (int)(name->length < 64 ? name->length : 64), (const char *)name->bytes);
    else if (command->count - 2 != known[i].count)
        resp_write_error(reply, "ERR wrong number of arguments for 'client|%s' command",
                         known[i].name);
    else if (resp_is_word(name, "ID"))
        resp_write_integer(reply, (int64_t)session->id);
    else if (resp_is_word(name, "SETINFO") && !resp_is_word(value, "LIB-NAME") &&
             !resp_is_word(value, "LIB-VER"))
        resp_write_error(reply, "ERR Unrecognized option '%.*s'",
                         (int)(value->length < 64 ? value->length : 64),
                         (const char *)value->bytes);
    else if (resp_is_word(name, "GETNAME") && session->name[0])
        write_text(reply, session->name);
    else if (resp_is_word(name, "GETNAME"))
        resp_write_null(reply, session->protocol);
    else if (!resp_is_word(name, "SETNAME") || set_name(session, value, reply))
        resp_write_simple(reply, "OK");
}

const struct local_command session_commands[] = {
    {"HELLO", 0, RESP_ARGUMENTS_MAX, respond_hello},
    {"AUTH", 1, 2, respond_auth},
    {"CLIENT", 1, RESP_ARGUMENTS_MAX, respond_client},
    {"RESET", 0, 0, respond_reset},
    {"QUIT", 0, 0, respond_quit},
    {NULL, 0, 0, NULL},
};
