#include "ctl/arguments.h"

#include <errno.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include "ctl/synonyms.h"
#include "proxy/base/units.h"
#include "proxy/fault/ruleset_text.h"

#define AT(field) offsetof(struct arguments, field)

const struct option_shape option_shapes[] = {
    {OPTION_JSON, "--json", NULL, 0, "print severd's response as JSON"},
    {OPTION_URL, "--url", "URL", AT(url), "severd's http://host:port or unix:path [SEVER_URL]"},
    {OPTION_HELP, "--help", NULL, 0, "print this help"},
    {OPTION_VERSION, "--version", NULL, 0, "print the version"},
    {OPTION_NAME, "--name", "NAME", AT(name), "set the name (default: cut-1, latency-1, ...)"},
    {OPTION_FOR, "--for", "DURATION", AT(span), "remove it automatically after this time"},
    {OPTION_ADDRESS, "--address", "ADDRESS", AT(addresses),
     "add a source address of the node (up to 4)"},
    {OPTION_CLIENT, "--client", NULL, 0, "make the node a client, not a cluster member"},
    {OPTION_FROM, "--from", "NODE", AT(from),
     "name the connecting node (default: by source address)"},
    {OPTION_TO, "--to", "NODE", AT(to), "name the node at the upstream address"},
    {OPTION_UDP, "--udp", NULL, 0, "proxy UDP instead of TCP"},
    {OPTION_SPREAD, "--spread", NULL, 0, "spread the connections over all worker threads"},
    {OPTION_CLOSE_UNREACHED, "--close-unreached", NULL, 0,
     "send FIN, not RST, if the upstream is unreachable"},
    {OPTION_JITTER, "--jitter", "DURATION", AT(jitter), "vary the time randomly by this much"},
    {OPTION_DISTRIBUTION, "--distribution", "D", AT(distribution),
     "draw jitter as uniform, normal, pareto or paretonormal"},
    {OPTION_TABLE, "--table", "FILE", AT(table),
     "draw jitter from a netem distribution file (.dist)"},
    {OPTION_CORRELATION, "--correlation", "PERCENT", AT(correlation),
     "repeat the previous random value this often"},
    {OPTION_REORDER, "--reorder", NULL, 0, "let jitter reorder datagrams and packets"},
    {OPTION_BURST, "--burst", "SIZE", AT(burst), "let this much pass at once, such as 64KiB"},
    {OPTION_QUEUE, "--queue", "SIZE", AT(queue), "limit the queue, such as 64KiB or 100packets"},
    {OPTION_SHARED, "--shared", NULL, 0, "share the rate among the route's connections"},
    {OPTION_TOXICITY, "--toxicity", "PERCENT", AT(toxicity),
     "affect only this fraction of the connections"},
    {OPTION_FIRST, "--first", "N", AT(first), "affect only the next N connections"},
    {OPTION_AFTER, "--after", "DURATION", AT(after),
     "affect a connection only once it is this old"},
    {OPTION_MATCH, "--match", "FILTER", AT(match),
     "affect only matching packets, such as 'udp port 53'"},
    {OPTION_ROUTE, "--route", "NAME", AT(route), "put the fault on this route instead of a link"},
    {OPTION_DIRECTION, "--direction", "D", AT(direction),
     "choose both, upstream or downstream (with --route)"},
    {OPTION_CLIENTS, "--clients", "NAMES", AT(clients),
     "also create these client nodes, such as c1,c2"},
    {OPTION_SUBNET, "--subnet", "NETWORKS", AT(subnet),
     "set the subnets, such as 10.77.0.0/24,fd77::/64"},
    {OPTION_SUBNET6, "--subnet6", "NETWORK", AT(subnet6),
     "set the IPv6 subnet, or none for IPv4 only"},
    {OPTION_MTU, "--mtu", "BYTES", AT(mtu), "set the MTU of the nodes' interfaces (default: 1500)"},
    {OPTION_PRIVATE, "--private", "PATHS", AT(private_directories),
     "give each node its own directories, such as /run"},
    {OPTION_LISTEN, "--listen", "ADDRESS", AT(listen),
     "listen on this host address (default: 127.0.0.1:0)"},
    {OPTION_HOST, "--host", NULL, 0, "add this host as the node gateway (needs root)"},
    {OPTION_HOST_PORT, "--host-port", "PORTS", AT(host_ports),
     "forward these loopback ports to the host, such as 5432"},
    {OPTION_OUT, "--out", NULL, 0, "forward from the nodes to a service on this host"},
    {OPTION_WRITE, "--write", "FILE", AT(write),
     "write a pcapng file (also -w); - is standard output"},
    {OPTION_COUNT, "--count", "N", AT(count), "stop after N packets"},
    {OPTION_DURATION, "--duration", "DURATION", AT(duration), "stop after this time"},
    {OPTION_SNAPLEN, "--snaplen", "BYTES", AT(snaplen),
     "keep this much of each packet, at least 14 bytes"},
    {OPTION_FORCE, "--force", NULL, 0, "ignore the version number in the file"},
    {OPTION_ANYWAY, "--anyway", NULL, 0, "run the program even if its clock can't be shifted"},
    {OPTION_PRIVILEGED, "--privileged", NULL, 0,
     "keep capabilities that affect more than the node"},
};
const size_t option_count = sizeof(option_shapes) / sizeof(option_shapes[0]);

static const struct option_shape *find_option(const char *word, size_t length)
{
    for (size_t i = 0; i < option_count; i++)
        if (strlen(option_shapes[i].name) == length &&
            memcmp(option_shapes[i].name, word, length) == 0)
            return &option_shapes[i];
    return NULL;
}

/* Where its value goes; NULL: it was given too often. */
static const char **slot_of(struct arguments *arguments, const struct option_shape *shape)
{
    size_t index = 0;
    if (shape->bit == OPTION_ADDRESS) {
        if (arguments->address_count == ARGUMENTS_ADDRESSES_MAX)
            return NULL;
        index = arguments->address_count++;
    }
    return (const char **)(void *)((char *)arguments + shape->field) + index;
}

/* What is no text can't be said to severd, nor shown on a terminal. */
static int check_text(char **argv, size_t index, struct error *error)
{
    if (ruleset_text_is_printable(argv[index], strlen(argv[index])))
        return 0;
    return error_set(error, -EINVAL, "argument %zu must be UTF-8 text without control characters",
                     index + 1);
}

/* Of the two options that have a short one. */
static const char *long_form(const char *word)
{
    if (strcmp(word, "-h") == 0)
        return "--help";
    return strcmp(word, "-w") == 0 ? "--write" : word;
}

/* Returns the two words as one, or NULL if there is no room. The caller then leaves them apart, and
 * the bare number is refused later. */
static const char *join(struct arguments *arguments, const char *first, const char *second)
{
    size_t size = strlen(first) + strlen(second) + 1;
    if (size > sizeof(arguments->joined) - arguments->joined_length)
        return NULL;
    char *joined = arguments->joined + arguments->joined_length;
    snprintf(joined, size, "%s%s", first, second);
    arguments->joined_length += size;
    return joined;
}

/* "--for 30 s". A "B" after a size is left alone, because it may be a node and changes nothing. */
static bool is_unit_of_option(const struct option_shape *shape, const char *value, const char *next)
{
    char both[2 * UNITS_TEXT_MAX];
    uint64_t number;
    uint32_t ppb;
    if (!units_belong_together(value, next))
        return false;
    snprintf(both, sizeof(both), "%s%s", value, next);
    if (strcmp(shape->value, "DURATION") == 0)
        return strcmp(value, "0") != 0 && units_parse_duration(both, &number, NULL) == 0;
    if (strcmp(shape->value, "SIZE") == 0)
        return strcmp(next, "B") != 0 && units_parse_size(both, &number, NULL) == 0;
    return strcmp(shape->value, "PERCENT") == 0 && units_parse_probability(both, &ppb, NULL) == 0;
}

/* One option at argv[*index]; steps over its value. */
static int parse_option(char **argv, size_t count, size_t *index, struct arguments *arguments,
                        struct error *error)
{
    const char *word = long_form(argv[*index]);
    const char *equals = strchr(word, '=');
    const struct option_shape *shape =
        find_option(word, equals ? (size_t)(equals - word) : strlen(word));
    if (!shape)
        return error_set(error, -EINVAL, "unknown option %s%s", word, synonyms_option_advice(word));
    if (!shape->value && equals)
        return error_set(error, -EINVAL, "%s takes no value", shape->name);
    if (arguments->given & shape->bit && shape->value && shape->bit != OPTION_ADDRESS)
        return error_set(error, -EINVAL, "%s was given twice", shape->name);
    arguments->given |= shape->bit;
    if (!shape->value)
        return 0;
    const char *value = equals ? equals + 1 : NULL;
    if (!value && *index + 1 < count) {
        value = argv[++*index];
        int result = check_text(argv, *index, error);
        if (result)
            return result;
    }
    if (!value)
        return error_set(error, -EINVAL, "%s needs a value: write %s %s", shape->name, shape->name,
                         shape->value);
    const char **slot = slot_of(arguments, shape);
    if (!slot)
        return error_set(error, -EINVAL, "%s was given too often", shape->name);
    bool has_unit = *index + 1 < count && is_unit_of_option(shape, value, argv[*index + 1]);
    const char *joined = has_unit ? join(arguments, value, argv[*index + 1]) : NULL;
    *index += joined != NULL;
    *slot = joined ? joined : value;
    return 0;
}

int arguments_parse(char **argv, size_t count, struct arguments *arguments, struct error *error)
{
    *arguments = (struct arguments){0};
    for (size_t i = 0; i < count; i++) {
        if (strcmp(argv[i], "--") == 0) {
            arguments->rest = argv + i + 1;
            return 0;
        }
        int result = check_text(argv, i, error);
        if (result)
            return result;
        if (strncmp(long_form(argv[i]), "--", 2) == 0) {
            result = parse_option(argv, count, &i, arguments, error);
            if (result)
                return result;
        } else if (arguments->word_count == ARGUMENTS_WORDS_MAX) {
            return error_set(error, -EINVAL, "there are more than %d arguments",
                             ARGUMENTS_WORDS_MAX);
        } else {
            arguments->words[arguments->word_count++] = argv[i];
        }
    }
    return 0;
}

static bool is_plus_minus(const char *text)
{
    return strncmp(text, "±", 2) == 0 || strncmp(text, "+-", 2) == 0; /* two bytes each */
}

static bool continues(const char *word, const char *next)
{
    size_t length = strlen(word);
    if (units_belong_together(word, next) || (length >= 2 && is_plus_minus(word + length - 2)))
        return true;
    return is_plus_minus(next) && strpbrk(word, "0123456789"); /* but not "strobe ±200ms" */
}

void arguments_join_units(struct arguments *arguments, size_t first)
{
    const char **words = arguments->words;
    size_t kept = first + 1;
    if (first >= arguments->word_count)
        return;
    for (size_t i = kept; i < arguments->word_count; i++) {
        const char *last = words[kept - 1];
        const char *joined = continues(last, words[i]) ? join(arguments, last, words[i]) : NULL;
        if (joined)
            words[kept - 1] = joined;
        else
            words[kept++] = words[i];
    }
    arguments->word_count = kept;
}

const char *arguments_value(const struct arguments *arguments, enum option_bit bit)
{
    for (size_t i = 0; i < option_count; i++)
        if (option_shapes[i].bit == bit && option_shapes[i].value)
            return *(const char *const *)(const void *)((const char *)arguments +
                                                        option_shapes[i].field);
    return NULL;
}

int arguments_check_options(const struct arguments *arguments, uint64_t allowed,
                            const char *command, struct error *error)
{
    for (size_t i = 0; i < option_count; i++)
        if (arguments->given & option_shapes[i].bit & ~allowed)
            return error_set(error, -EINVAL,
                             "%s does not take the option %s: see severctl %s --help", command,
                             option_shapes[i].name, command);
    return 0;
}
