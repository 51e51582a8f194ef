/* This file turns a line of a node's output into a message. Like Maelstrom, it trusts "src",
 * because nodes forward a client's request under the client's name. */
#include "chaos/maelstrom/world.h"

static bool find_address(const struct maelstrom *test, struct raw name, size_t *address)
{
    char buffer[RULESET_NAME_MAX];
    struct raw inside = raw_inside(name);
    int64_t number = inside.length > 1 && inside.at[0] == 'c'
                         ? raw_integer((struct raw){inside.at + 1, inside.length - 1}, -1)
                         : -1;
    if (number >= 0 && number <= INT32_MAX) {
        *address = maelstrom_first_client(test) + (size_t)number;
        const struct maelstrom_client *client = maelstrom_client_at(test, *address);
        return !client || *address <= client->address;
    }
    for (*address = 0; *address < maelstrom_first_client(test); ++*address)
        if (raw_is_string(name, maelstrom_name(test, *address, buffer)))
            return true;
    return false;
}

/* Sends the object and returns NULL, or returns why it is not a valid message. */
static const char *send_object(struct maelstrom *test, size_t writer, struct raw object)
{
    struct raw source = raw_of(NULL), destination = source, body = source, name, value;
    size_t from, to;
    while (raw_next(&object, &name) && raw_next(&object, &value)) {
        if (raw_is_string(name, "src"))
            source = value;
        else if (raw_is_string(name, "dest"))
            destination = value;
        else if (raw_is_string(name, "body"))
            body = value;
        else if (!raw_is_string(name, "id"))
            return "has fields other than \"src\", \"dest\" and \"body\"";
    }
    if (!find_address(test, source, &from))
        return "has no \"src\" that names a node";
    if (!find_address(test, destination, &to))
        return "has no \"dest\" that names a node, client or service";
    if (!raw_is_object(body))
        return "has no \"body\" that is an object";
    if (to == writer && from >= maelstrom_first_client(test) &&
        raw_member(body, "in_reply_to").length)
        maelstrom_warn(test,
                       "%s sent a response to itself: swap the request's \"src\" and \"dest\"",
                       maelstrom_node_name(test, writer));
    bool between_nodes = to < test->node_count && to != writer;
    test->between_nodes += between_nodes;
    if (between_nodes && from != writer)
        maelstrom_warn(test,
                       "%s sent a message to %s as %.*s, which bypasses the faults and the message "
                       "count of their link",
                       maelstrom_node_name(test, writer), maelstrom_node_name(test, to),
                       RAW_PRINT(source));
    maelstrom_send(test, from, to, body);
    return NULL;
}

/* Returns advice for a line that is not a JSON object. */
static const char *advice_on(const char *line, size_t length)
{
    if (length == 0 || line[0] != '{')
        return "write logs to standard error";
    if (length == 1 || line[1] == '\r')
        return "write each message on one line, without indentation";
    if (line[1] == '\'')
        return "JSON needs double quotes: in Python, print json.dumps(message)";
    return "write one complete message per line, from one thread at a time";
}

void maelstrom_take_line(struct maelstrom *test, size_t node, const char *line, size_t length)
{
    char excerpt[MAELSTROM_EXCERPT_BYTES];
    const char *name = maelstrom_node_name(test, node), *wrong;
    size_t number = ++test->nodes[node].lines;
    struct raw whole = {line, length}, object = raw_parse(line, length);
    if (maelstrom_is_over(test))
        return;
    if (length > MAELSTROM_LINE_BYTES_MAX)
        maelstrom_warn(test, "line %zu of %s is longer than %d MiB: %s", number, name,
                       MAELSTROM_LINE_BYTES_MAX >> 20, maelstrom_excerpt(whole, excerpt));
    else if (!raw_is_object(object))
        maelstrom_warn(test, "line %zu of %s is not one JSON object (%s): %s", number, name,
                       advice_on(line, length), maelstrom_excerpt(whole, excerpt));
    else if ((wrong = send_object(test, node, object)))
        maelstrom_warn(test, "line %zu of %s %s: %s", number, name, wrong,
                       maelstrom_excerpt(whole, excerpt));
}
