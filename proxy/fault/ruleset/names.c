/* Parses and formats the names of enumerations, and links such as "n1->n2". */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "proxy/base/utf8.h"
#include "proxy/fault/ruleset.h"
#include "proxy/fault/ruleset_text.h"

enum { ALLOWED_MAX = 256 };

static const char *const distribution_names[] = {[RULESET_UNIFORM] = "uniform",
                                                 [RULESET_NORMAL] = "normal",
                                                 [RULESET_PARETO] = "pareto",
                                                 [RULESET_PARETONORMAL] = "paretonormal",
                                                 [RULESET_TABLE] = "table"};
static const char *const loss_model_names[] = {
    [RULESET_LOSS_RANDOM] = "random",
    [RULESET_LOSS_GILBERT_ELLIOTT] = "gilbert-elliott",
    [RULESET_LOSS_MARKOV] = "markov",
    [RULESET_LOSS_EVERY] = "every",
};
static const char *const reply_names[] = {
    [RULESET_REPLY_REFUSED] = "refused",
    [RULESET_REPLY_HOST_UNREACHABLE] = "host-unreachable",
    [RULESET_REPLY_NETWORK_UNREACHABLE] = "network-unreachable",
};
static const char *const direction_names[] = {
    [RULESET_BOTH] = "both", [RULESET_UPSTREAM] = "upstream", [RULESET_DOWNSTREAM] = "downstream"};
static const char *const protocol_names[] = {[RULESET_TCP] = "tcp", [RULESET_UDP] = "udp"};
static const char *const node_kind_names[] = {[RULESET_NODE_MEMBER] = "member",
                                              [RULESET_NODE_CLIENT] = "client"};

#define COUNT(names) (sizeof(names) / sizeof((names)[0]))

/* Returns the index of `text` in `names`, or -EINVAL with a message that lists them. */
[[nodiscard]]
static int parse(const char *text, const char *what, const char *const *names, size_t count,
                 struct error *error)
{
    char allowed[ALLOWED_MAX] = "";
    size_t length = 0;
    for (size_t i = 0; i < count; i++) {
        if (strcmp(text, names[i]) == 0)
            return (int)i;
        length += (size_t)snprintf(allowed + length, sizeof(allowed) - length, "%s%s",
                                   i ? ", " : "", names[i]);
    }
    return error_set(error, -EINVAL, "%s must be one of %s, not '%.*s'", what, allowed,
                     RULESET_NAME_MAX, text);
}

/* Defines ruleset_NAME_name and ruleset_parse_NAME, which convert an enum to and from the words in
 * NAME_names. Error messages call the value `what`. */
#define CONVERSIONS(name, what)                                                                    \
    const char *ruleset_##name##_name(enum ruleset_##name value)                                   \
    {                                                                                              \
        return (size_t)value < COUNT(name##_names) ? name##_names[value] : "unknown";              \
    }                                                                                              \
    int ruleset_parse_##name(const char *text, enum ruleset_##name *value, struct error *error)    \
    {                                                                                              \
        int index = parse(text, what, name##_names, COUNT(name##_names), error);                   \
        if (index < 0)                                                                             \
            return index;                                                                          \
        *value = (enum ruleset_##name)index;                                                       \
        return 0;                                                                                  \
    }
CONVERSIONS(distribution, "distribution")
CONVERSIONS(loss_model, "model")
CONVERSIONS(reply, "the reply")
CONVERSIONS(direction, "direction")
CONVERSIONS(protocol, "protocol")
CONVERSIONS(node_kind, "kind")

int ruleset_parse_fault_type(const char *text, enum ruleset_fault_type *type, struct error *error)
{
    const char *names[RULESET_FAULT_TYPES];
    for (int i = 0; i < RULESET_FAULT_TYPES; i++)
        names[i] = ruleset_fault_type_name((enum ruleset_fault_type)i);
    int value = parse(text, "type", names, COUNT(names), error);
    if (value < 0)
        return value;
    *type = (enum ruleset_fault_type)value;
    return 0;
}

bool ruleset_text_is_node_name(const char *text, size_t length)
{
    bool only_dots = true;
    if (length == 0 || length >= RULESET_NAME_MAX || text[0] == '-')
        return false;
    for (size_t i = 0; i < length; i++) {
        char c = text[i];
        bool allowed = (c >= 'A' && c <= 'Z') || (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') ||
                       c == '_' || c == '.' || c == '-';
        if (!allowed)
            return false;
        only_dots = only_dots && c == '.';
    }
    return !only_dots;
}

bool ruleset_text_is_printable(const char *text, size_t length)
{
    size_t at = 0;
    while (at < length) {
        uint32_t rune = 0;
        size_t step = utf8_decode(text + at, length - at, &rune);
        if (step == 0 || rune < 0x20 || (rune >= 0x7f && rune <= 0x9f))
            return false;
        at += step;
    }
    return true;
}

static bool is_link_end(const char *text, size_t length)
{
    return (length == 1 && text[0] == '*') || ruleset_text_is_node_name(text, length) ||
           (length > 0 && length < RULESET_NAME_MAX && ruleset_group_name_length(text) == length);
}

int ruleset_parse_link(const char *text, struct ruleset_link *link, bool *both_ways,
                       struct error *error)
{
    /* A node name may contain '-' but not '<' or '>', so the first '>' ends the arrow. */
    const char *head = strchr(text, '>');
    if (!head || head == text || head[-1] != '-')
        return error_set(error, -EINVAL, "write a link as n1->n2 or n1<->n2, not '%.*s'",
                         RULESET_LINK_TEXT_MAX, text);
    const char *tail = head - 1;
    bool both = tail > text && tail[-1] == '<';
    if (both)
        tail--;
    size_t from_length = (size_t)(tail - text);
    size_t to_length = strlen(head + 1);
    if (!is_link_end(text, from_length) || !is_link_end(head + 1, to_length))
        return error_set(error, -EINVAL,
                         "each end of a link must be '*' or a node name (1 to %d of the characters "
                         "A-Z a-z 0-9 _ . -, not beginning with -), unlike in '%.*s'",
                         RULESET_NAME_MAX - 1, RULESET_LINK_TEXT_MAX, text);
    *link = (struct ruleset_link){0};
    memcpy(link->from, text, from_length);
    memcpy(link->to, head + 1, to_length);
    *both_ways = both;
    return 0;
}

const char *ruleset_format_link(const struct ruleset_link *link, bool both_ways, char *buffer)
{
    const char *parts[] = {link->from, both_ways ? "<->" : "->", link->to};
    char *end = buffer; /* This avoids snprintf, because a split has thousands of links. */
    for (size_t i = 0; i < COUNT(parts); i++) {
        size_t length = strnlen(parts[i], RULESET_NAME_MAX - 1);
        memcpy(end, parts[i], length);
        end += length;
    }
    *end = '\0';
    return buffer;
}
