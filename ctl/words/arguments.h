/* Splits severctl's command line into options, which may stand anywhere, and the other words.
 * The strings point into argv, except for values that were joined from several words. */
#ifndef SEVER_CTL_WORDS_ARGUMENTS_H
#define SEVER_CTL_WORDS_ARGUMENTS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proxy/base/option.h"

/* Each row defines an option, its bit OPTION_NAME, and the member of struct arguments that gets its
 * value. A command accepts the options whose bits are in its row of command_table.c. */
/* clang-format off */
#define ARGUMENTS_OPTIONS(ROW)                                                                     \
    ROW(JSON, json, "--json", NULL, "print severd's response as JSON")                             \
    ROW(URL, url, "--url", "URL", "severd's http://host:port or unix:path [SEVER_URL]")            \
    ROW(KUBE, kube, "--kube", NULL, "control pods of a Kubernetes cluster, not a severd") \
    ROW(NAMESPACE, namespace, "--namespace", "NAME", "use this namespace (also -n)") \
    ROW(CONTEXT, context, "--context", "NAME", "use this context of the kubeconfig") \
    ROW(KUBECONFIG, kubeconfig, "--kubeconfig", "FILE", "use this kubeconfig file") \
    ROW(RULESET, ruleset, "--ruleset", "NAME", "use this Ruleset resource (default: severctl)") \
    ROW(HOST_TIMEOUT, host_timeout, "--host-timeout", "DURATION", \
        "wait this long for the hosts (default: 5s)") \
    ROW(HELP, help, "--help", NULL, "print this help")                                             \
    ROW(VERSION, version, "--version", NULL, "print the version")                                  \
    ROW(NAME, name, "--name", "NAME", "set the name (default: cut-1, latency-1, ...)")             \
    ROW(FOR, span, "--for", "DURATION", "remove it automatically after this time")                 \
    ROW(WAIT, wait, "--wait", NULL, "with --for, return only when it has been removed")            \
    ROW(ADDRESS, address, "--address", "ADDRESS", "add a source address of the node (up to 4)")    \
    ROW(CLIENT, client, "--client", NULL, "make the node a client, not a cluster member")          \
    ROW(FROM, from, "--from", "NODE", "name the connecting node (default: by source address)")     \
    ROW(TO, to, "--to", "NODE", "name the node at the upstream address")                           \
    ROW(UDP, udp, "--udp", NULL, "proxy UDP instead of TCP")                                       \
    ROW(SPREAD, spread, "--spread", NULL, "spread the connections over all worker threads")        \
    ROW(CLOSE_UNREACHED, close_unreached, "--close-unreached", NULL,                               \
        "send FIN, not RST, if the upstream or route is down")                                       \
    ROW(JITTER, jitter, "--jitter", "DURATION", "vary the time randomly by this much")             \
    ROW(ROUND_TRIP, round_trip, "--round-trip", NULL,                                              \
        "add the time to a round trip, not to each direction")                                     \
    ROW(DISTRIBUTION, distribution, "--distribution", "D",                                         \
        "draw jitter as uniform, normal, pareto or paretonormal")                                  \
    ROW(TABLE, table, "--table", "FILE", "draw jitter from a netem distribution file (.dist)")     \
    ROW(CORRELATION, correlation, "--correlation", "PERCENT",                                      \
        "repeat the previous random value this often")                                             \
    ROW(REORDER, reorder, "--reorder", NULL, "let jitter reorder datagrams and packets")           \
    ROW(BURST, burst, "--burst", "SIZE", "let this much pass at once, such as 64KiB")              \
    ROW(QUEUE, queue, "--queue", "SIZE", "limit the queue, such as 64KiB or 100packets")           \
    ROW(SHARED, shared, "--shared", NULL, "share the rate among the route's connections")          \
    ROW(TOXICITY, toxicity, "--toxicity", "PERCENT",                                               \
        "affect only this fraction of the connections")                                            \
    ROW(FIRST, first, "--first", "N", "affect only the next N connections")                        \
    ROW(OPEN_NOW, open_now, "--open-now", NULL, "affect only the connections that are open now") \
    ROW(AFTER, after, "--after", "DURATION", "affect a connection only once it is this old")       \
    ROW(MATCH, match, "--match", "FILTER", "affect only matching packets, such as 'udp port 53'")  \
    ROW(ROUTE, route, "--route", "NAME", "put the fault on this route instead of a link")          \
    ROW(DIRECTION, direction, "--direction", "D",                                                  \
        "choose both, upstream or downstream (with --route)")                                      \
    ROW(CLIENTS, clients, "--clients", "NAMES", "also create these client nodes, such as c1,c2")   \
    ROW(SUBNET, subnet, "--subnet", "NETWORKS", "set the subnets, such as 10.77.0.0/24,fd77::/64") \
    ROW(SUBNET6, subnet6, "--subnet6", "NETWORK", "set the IPv6 subnet, or none for IPv4 only")    \
    ROW(MTU, mtu, "--mtu", "BYTES", "set the MTU of the nodes' interfaces (default: 1500)")        \
    ROW(DNS, dns, "--dns", "NODE", "use this node as the name server of the new nodes") \
    ROW(PRIVATE, private_directories, "--private", "PATHS",                                        \
        "give each node its own directories, such as /run")                                        \
    ROW(LISTEN, listen, "--listen", "ADDRESS",                                                     \
        "listen on this host address (default: 127.0.0.1:0)")                                      \
    ROW(HOST, host, "--host", NULL, "add this host as the node gateway (needs root)")              \
    ROW(HOST_PORT, host_ports, "--host-port", "PORTS",                                             \
        "name ports of the host, such as 5432,6379")                                               \
    ROW(OUT, out, "--out", NULL, "forward from the nodes to a service on this host")               \
    ROW(WRITE, write, "--write", "FILE", "write a pcapng file (also -w); - is standard output")    \
    ROW(COUNT, count, "--count", "N", "stop after N packets")                                      \
    ROW(DURATION, duration, "--duration", "DURATION", "stop after this time")                      \
    ROW(SNAPLEN, snaplen, "--snaplen", "BYTES",                                                    \
        "keep this much of each packet, at least 14 bytes")                                        \
    ROW(TORN, torn, "--torn", NULL, "let some sectors of unsynced writes survive")                 \
    ROW(PATH, path, "--path", "PATTERN", "affect only matching files, such as '*.wal'")            \
    ROW(SEED, seed, "--seed", "N", "choose torn sectors, damage or errors by this seed")           \
    ROW(NEW_ADDRESS, new_address, "--new-address", NULL, "give each node a new IP address")        \
    ROW(WITHIN, within, "--within", "DURATION", "give up after this time (default: 60s)")          \
    ROW(FOLLOW, follow, "--follow", NULL, "keep printing new lines")                               \
    ROW(VERBOSE, verbose, "--verbose", NULL, "also show severd's details for a wrapped cluster")   \
    ROW(FORCE, force, "--force", NULL, "ignore the version number in the file")                    \
    ROW(ANYWAY, anyway, "--anyway", NULL, "run the program even if its clock can't be shifted")    \
    ROW(PRIVILEGED, privileged, "--privileged", NULL,                                              \
        "keep capabilities that affect more than the node")
/* clang-format on */

#define ARGUMENTS_BIT(index) (UINT64_C(1) << (index))
#define ARGUMENTS_INDEX(NAME, ...) ARGUMENTS_INDEX_##NAME,
#define ARGUMENTS_ENUMERATOR(NAME, ...) OPTION_##NAME = ARGUMENTS_BIT(ARGUMENTS_INDEX_##NAME),
#define ARGUMENTS_MEMBER(NAME, member, ...) const char *member;
enum { ARGUMENTS_OPTIONS(ARGUMENTS_INDEX) ARGUMENTS_OPTION_COUNT };
_Static_assert(ARGUMENTS_OPTION_COUNT <= 64, "each option needs a bit of a uint64_t");
enum option_bit {
    ARGUMENTS_OPTIONS(ARGUMENTS_ENUMERATOR) OPTION_COMMON =
        OPTION_JSON | OPTION_URL | OPTION_KUBE | OPTION_HELP | OPTION_VERSION,
    OPTION_WITH_KUBE = OPTION_NAMESPACE | OPTION_CONTEXT | OPTION_KUBECONFIG | OPTION_RULESET |
                       OPTION_HOST_TIMEOUT,
};

enum { ARGUMENTS_WORDS_MAX = 1024, ARGUMENTS_ADDRESSES_MAX = 16, ARGUMENTS_JOINED_MAX = 1024 };

struct arguments {
    uint64_t given;                     /* a mask of enum option_bit */
    ARGUMENTS_OPTIONS(ARGUMENTS_MEMBER) /* NULL for a flag, or if the option was not given */
    const char *addresses[ARGUMENTS_ADDRESSES_MAX];
    size_t address_count;
    const char *words[ARGUMENTS_WORDS_MAX]; /* The command comes first. */
    size_t word_count;
    char **rest;                       /* the NULL-terminated words after "--", or NULL */
    char joined[ARGUMENTS_JOINED_MAX]; /* holds the values that were given as several words */
    size_t joined_length;
};

/* The row with index i has the bit ARGUMENTS_BIT(i). */
extern const struct option_row arguments_options[];

/* Parses `count` words, which exclude the program's name. Options start with "--", except for -h,
 * -n and -w, so "-1s" is an ordinary word. Returns -EINVAL for an unknown or repeated option, a
 * missing or unexpected value, or an unprintable word before "--". */
[[nodiscard]]
int arguments_parse(char **argv, size_t count, struct arguments *arguments, struct error *error);

/* Joins each number with the unit that follows it as a word of its own ("100" "ms"), and the parts
 * of "80ms" "±" "20ms". Only the words from index `first` on are joined, because a node may be
 * named "1" or "s". */
void arguments_join_units(struct arguments *arguments, size_t first);

/* Returns an option's value, or NULL if it was not given. For --address, use `addresses`. */
const char *arguments_value(const struct arguments *arguments, enum option_bit bit);

/* Returns -EINVAL and names the first given option that is not in the mask `allowed`, if any. */
[[nodiscard]]
int arguments_check_options(const struct arguments *arguments, uint64_t allowed,
                            const char *command, struct error *error);

#endif
