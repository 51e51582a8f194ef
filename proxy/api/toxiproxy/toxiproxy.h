/* Decodes the request bodies of the Toxiproxy 2.x API, and encodes its responses. This code does
 * not depend on HTTP, so it also reads configuration files.
 *
 * A proxy is a TCP route of the ruleset. A toxic is a fault on that route that is named
 * "PROXY/TOXIC" and that Toxiproxy's attributes express exactly. Other faults on the route are
 * shown under their full name, with the attributes of the native API.
 *
 * Only this API is as lenient as Toxiproxy. Keys are case-insensitive, unknown keys are ignored,
 * null means an absent key, and anything after the first JSON value is ignored. Names and values
 * that the ruleset does not allow are replaced there, and shown as the client wrote them
 * (originals.h).
 *
 * A fault's name includes the proxy because the names of toxics are unique only within one. */
#ifndef SEVER_PROXY_API_TOXIPROXY_TOXIPROXY_H
#define SEVER_PROXY_API_TOXIPROXY_TOXIPROXY_H

#include <stdbool.h>
#include <stddef.h>

#include <jansson.h>

#include "proxy/api/toxiproxy/originals.h"
#include "proxy/base/error.h"
#include "proxy/base/text.h"
#include "proxy/base/version.h"
#include "proxy/fault/ruleset.h"

/* This replaces an upstream that is no address. Every connection to it fails. */
#define TOXIPROXY_NOWHERE "127.0.0.1:0"
#define TOXIPROXY_NOWHERE_WARNING                                                                  \
    "every connection will be closed, because the upstream is invalid: write host:port"

/* This is the size of a name or an upstream, with its NUL. It bounds the memory of the originals,
 * and leaves room for the names of a proxy and a toxic in one URL. */
enum { TOXIPROXY_TEXT_MAX = 4097 };

/* Responses print a toxicity with nine digits, which represent a 32-bit float exactly. */
#define TOXIPROXY_DUMP_FLAGS (JSON_COMPACT | JSON_REAL_PRECISION(9))

struct toxiproxy_proxy {
    char name[RULESET_NAME_MAX];        /* the name of its route */
    char listen[RULESET_ADDRESS_MAX];   /* as the client wrote it */
    char upstream[RULESET_ADDRESS_MAX]; /* normalized */
    /* These point into the decoded JSON, or are NULL if it lacks the field. */
    const char *given_name, *given_upstream;
    bool enabled;
};

/* Returns the first JSON value of a body as a new reference, or NULL with -EINVAL in *error. The
 * message is "bad request body: EOF" for an empty body, and "bad request body: unexpected EOF" for
 * a truncated one. */
[[nodiscard]]
json_t *toxiproxy_parse(const char *body, size_t length, struct error *error);

/* All decoders return 0, or -EINVAL with a message for the client. After a failure, their outputs
 * are undefined. */

/* Fields that are absent keep their values in *proxy. */
[[nodiscard]]
int toxiproxy_decode_proxy(const json_t *json, struct toxiproxy_proxy *proxy, struct error *error);
/* Requires a name and an upstream. `suffix`, such as " at proxy 2", is appended to the message. */
[[nodiscard]]
int toxiproxy_check_proxy(const struct toxiproxy_proxy *proxy, const char *suffix,
                          struct error *error);
/* Builds the route for a new proxy, without resolving names. Returns -EINVAL if it is enabled and
 * its listening address is invalid. */
[[nodiscard]]
int toxiproxy_new_route(const struct toxiproxy_proxy *proxy, struct ruleset_route *route,
                        struct error *error);
/* Remembers the fields that the client has given for this route. `moves` says that the listening
 * address is new. */
void toxiproxy_remember_proxy(json_t *originals, const struct toxiproxy_proxy *proxy,
                              const struct ruleset_route *route, bool moves);
/* Decodes and checks an array of new proxies, where null is empty. The caller frees *proxies. */
[[nodiscard]]
int toxiproxy_decode_proxies(const json_t *json, struct toxiproxy_proxy **proxies, size_t *count,
                             struct error *error);
/* Decodes a new toxic. Its name defaults to TYPE_STREAM, its stream to downstream, its toxicity to
 * 1 and its attributes to 0. */
[[nodiscard]]
int toxiproxy_decode_toxic(const json_t *json, const char *proxy, struct ruleset_fault *toxic,
                           struct error *error);
/* Decodes what toxiproxy_encode_toxic writes: a toxic, or a fault with native attributes. Each key
 * or attribute that is ignored adds a line to `warnings`, which begins with `place`. */
[[nodiscard]]
int toxiproxy_decode_shown(const json_t *json, const char *proxy, struct ruleset_fault *fault,
                           const char *place, struct text *warnings, struct error *error);
/* Returns -EPERM for packet_loss, unless `segments` says that severd can drop TCP segments. */
[[nodiscard]]
int toxiproxy_check_loss(const struct ruleset_fault *toxic, bool segments, struct error *error);
/* Updates the attributes and toxicity that the JSON contains. *toxic must satisfy
 * toxiproxy_is_toxic. */
[[nodiscard]]
int toxiproxy_update_toxic(const json_t *json, struct ruleset_fault *toxic, struct error *error);
/* Remembers the fields of the JSON that has created or updated the toxic. `before` is the toxic
 * before an update, or NULL. */
void toxiproxy_remember_toxic(json_t *originals, const json_t *json,
                              const struct ruleset_fault *before,
                              const struct ruleset_fault *toxic);

/* Appends the proxies of a configuration file, which is an array or a response of GET /proxies, to
 * the ruleset, each with its "toxics". Places have the form "proxy 2" or "proxy 2, toxic 1". Each
 * unknown key adds a line with its place to `warnings`. On failure, the ruleset may have some of
 * the proxies. A proxy replaces an earlier one of the file that has its name. */
[[nodiscard]]
int toxiproxy_decode_config(const char *text, size_t length, struct ruleset *ruleset,
                            json_t *originals, struct text *warnings, struct error *error);

/* Returns whether a route's fault is a toxic, as defined at the top of this file. */
bool toxiproxy_is_toxic(const struct ruleset_fault *fault);
/* Returns the name that clients see, which is TOXIC for a toxic and otherwise the full name. */
const char *toxiproxy_name_of(const struct ruleset_fault *fault);
json_t *toxiproxy_encode_toxic(const struct ruleset_fault *fault);
/* Works like toxiproxy_encode_toxic, but with the values that the client wrote. */
json_t *toxiproxy_show_toxic(const json_t *originals, const struct ruleset_fault *fault);
/* Encodes a route's toxics, upstream before downstream, each in the order in which they act. */
json_t *toxiproxy_encode_toxics(const json_t *originals, const struct ruleset *ruleset,
                                const char *route);
/* Appends to the "toxics" of each value of `proxies`, whose keys are the names of routes. */
void toxiproxy_add_toxics(const json_t *originals, const struct ruleset *ruleset, json_t *proxies);

/* Converts a listening address to the ruleset's form in `normal` (RULESET_ADDRESS_MAX bytes). A
 * missing host means the wildcard address, and a missing port means any free one. A host name is
 * kept. Returns -EINVAL with a message in Toxiproxy's wording. */
[[nodiscard]]
int toxiproxy_normalize_listen(const char *text, char *normal, struct error *error);
/* Does the same for an upstream, where a missing host means localhost. Text that is no address
 * becomes TOXIPROXY_NOWHERE. */
void toxiproxy_normalize_upstream(const char *text, char *normal);
/* Returns whether two normalized addresses are equal. localhost equals 127.0.0.1. */
bool toxiproxy_same_listen(const char *a, const char *b);

/* Returns whether a listening address has a host name that must be looked up, and writes it to
 * `host` (ADDRESS_NAME_MAX bytes). *port gets the port of any valid address, and otherwise 0. */
bool toxiproxy_find_host(const char *listen, char *host, uint16_t *port);
/* Blocks, and returns the name's IP address as a string, preferring IPv4. Returns false for an
 * unknown name, and null if no name server has answered. */
json_t *toxiproxy_look_up(const char *host);
/* Replaces the host name in `listen` with its address. `hosts` maps names to results of
 * toxiproxy_look_up. Returns -EINVAL, and changes nothing, if it has no address for the name. */
[[nodiscard]]
int toxiproxy_resolve_listen(const json_t *hosts, char *listen, struct error *error);

#endif
