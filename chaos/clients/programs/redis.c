/* Succeeds once a Redis or Valkey cluster can fail over. The first argument is the client port of
 * one node, which names the others. A replica that has not synced refuses to take over, and a
 * master votes only for a node that it knows as a replica. redis-cli sends the requests. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/clients/sockets.h"

/* A master without slots is about to become a replica, unless it has been up for this long. */
enum { JOINING_S = 20 };
/* These are the fields of a line of CLUSTER NODES. */
enum { FIELD_ADDRESS = 1, FIELD_FLAGS = 2, FIELD_FIRST_SLOT = 8, FIELDS };

struct member {
    char *fields[FIELDS]; /* Those that the line lacks are NULL. */
};

static void append_login(struct text *out)
{
    const char *words[] = {"AUTH", getenv("SEVER_USER"), getenv("SEVER_PASSWORD")};
    if (!words[2])
        return;
    text_append(out, "*%d\r\n", words[1] ? 3 : 2);
    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++)
        if (words[i])
            text_append(out, "$%zu\r\n%s\r\n", strlen(words[i]), words[i]);
}

/* Appends the replies of the node at $HOST and $PORT. Returns -EACCES if it withholds them. */
[[nodiscard]]
static int query(struct text *replies, struct error *error)
{
    struct text request = {0};
    append_login(&request);
    text_append(&request, "INFO server\r\nINFO replication\r\nCLUSTER INFO\r\nCLUSTER NODES\r\n"
                          "QUIT\r\n");
    int code = client_exchange(text_get(&request), "\r\n+OK\r\n", replies, error);
    text_free(&request);
    if (strstr(text_get(replies), "-NOAUTH") || strstr(text_get(replies), "-NOPERM"))
        return error_set(error, -EACCES, "it refuses the login, so nothing is awaited");
    return code;
}

/* Reads the next line of CLUSTER NODES, which it cuts into pieces. Returns false at the end. */
static bool read_member(char **replies, struct member *member)
{
    for (char *line; (line = strsep(replies, "\n"));) {
        for (size_t i = 0; i < FIELDS; i++)
            member->fields[i] = strsep(&line, " ");
        if (member->fields[FIELD_FIRST_SLOT - 1] && strchr(member->fields[FIELD_ADDRESS], '@'))
            return true;
    }
    return false;
}

[[nodiscard]]
static int check_replies(char *replies, struct error *error)
{
    static const char field[] = "uptime_in_seconds:";
    const char *uptime = strstr(replies, field);
    bool may_be_joining = uptime && strtol(uptime + strlen(field), NULL, 10) < JOINING_S;
    if (!strstr(replies, "cluster_state:ok"))
        return error_set(error, -EAGAIN, "it considers the cluster down");
    if (strstr(replies, "master_link_status:down"))
        return error_set(error, -EAGAIN, "it has not synced with its master");
    for (struct member member; read_member(&replies, &member);) {
        const char *flags = member.fields[FIELD_FLAGS], *address = member.fields[FIELD_ADDRESS];
        if (strstr(flags, "handshake") || (strstr(flags, "fail") && !strstr(flags, "nofailover")))
            return error_set(error, -EAGAIN, "it has no contact with %s", address);
        if (may_be_joining && strstr(flags, "master") && !member.fields[FIELD_FIRST_SLOT])
            return error_set(error, -EAGAIN, "%s has neither slots nor a master", address);
    }
    return 0;
}

/* The address has the form HOST:PORT@BUS_PORT. A node that has met no other lacks the host. */
[[nodiscard]]
static int check_member(char *address, struct error *error)
{
    struct text replies = {0};
    address[strcspn(address, "@")] = '\0';
    char *colon = strrchr(address, ':');
    if (!colon)
        return error_set(error, -EPROTO, "it lists the malformed address %s", address);
    *colon = '\0';
    if (*address)
        setenv("HOST", address, 1);
    setenv("PORT", colon + 1, 1);
    int code = query(&replies, error) ?: check_replies(replies.data, error);
    text_free(&replies);
    return code;
}

[[nodiscard]]
static int check_cluster(struct error *error)
{
    struct text replies = {0};
    int code = query(&replies, error);
    char *rest = replies.data;
    size_t count = 0;
    for (struct member member; code == 0 && read_member(&rest, &member); count++)
        if (!strstr(member.fields[FIELD_FLAGS], "noaddr"))
            code = check_member(member.fields[FIELD_ADDRESS], error);
    text_free(&replies);
    return code || count ? code : error_set(error, -EAGAIN, "it lists no nodes");
}

int main(int argc, char **argv)
{
    struct error error = {0};
    setenv("PORT", argc > 1 ? argv[1] : "6379", 1);
    int code = check_cluster(&error);
    if (code < 0)
        printf("%s:%d: %s\n", client_host(), client_port(), error.message);
    else
        puts("the cluster has formed");
    return code < 0 && code != -EACCES;
}
