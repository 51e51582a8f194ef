/* Converts the addresses that Toxiproxy's clients write to those of the ruleset. */
#include <arpa/inet.h>
#include <errno.h>
#include <netdb.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "proxy/api/toxiproxy/toxiproxy.h"
#include "proxy/base/address.h"
#include "proxy/base/units.h"

[[nodiscard]]
static int refuse(const char *text, const char *why, struct error *error)
{
    return error_set(error, -EINVAL, "listen tcp: address %.200s: %s", text, why);
}

/* Reads a number or the name of a service, such as "http". An empty port is 0. */
static bool read_port(const char *text, int64_t *port)
{
    struct servent service, *found = NULL;
    char buffer[1024];
    *port = 0;
    if (!text[0] || units_parse_integer(text, 0, 65535, "port", port, NULL) == 0)
        return true;
    if (getservbyname_r(text, "tcp", &service, buffer, sizeof(buffer), &found) || !found)
        return false;
    *port = ntohs((uint16_t)found->s_port);
    return true;
}

/* `missing` replaces an empty host. */
[[nodiscard]]
static int normalize(const char *text, const char *missing, char *normal, struct error *error)
{
    struct address address;
    struct error why = {0};
    char host[ADDRESS_NAME_MAX];
    uint16_t parsed_port;
    int64_t port;
    int length;
    const char *colon = strrchr(text, ':');
    if (strncmp(text, "unix:", 5) == 0)
        length = snprintf(normal, RULESET_ADDRESS_MAX, "%s", text);
    else if (!colon)
        return refuse(text, "missing port in address", error);
    else if (!read_port(colon + 1, &port))
        return refuse(colon + 1, "invalid port", error);
    else
        length = snprintf(normal, RULESET_ADDRESS_MAX, "%s%.*s:%d", colon == text ? missing : "",
                          (int)(colon - text), text, (int)port);
    if (length >= RULESET_ADDRESS_MAX)
        return refuse(text, "too long", error);
    if (address_parse_named(normal, &address, host, sizeof(host), &parsed_port, &why) < 0)
        return error_set(error, -EINVAL, "listen tcp: %s", why.message);
    return 0;
}

int toxiproxy_normalize_listen(const char *text, char *normal, struct error *error)
{
    return normalize(text[0] ? text : ":0", address_everywhere(), normal, error);
}

void toxiproxy_normalize_upstream(const char *text, char *normal)
{
    if (normalize(text, "localhost", normal, NULL) < 0)
        snprintf(normal, RULESET_ADDRESS_MAX, "%s", TOXIPROXY_NOWHERE);
}

bool toxiproxy_same_listen(const char *a, const char *b)
{
    struct address one, other;
    char text[ADDRESS_TEXT_MAX], other_text[ADDRESS_TEXT_MAX];
    if (strcmp(a, b) == 0)
        return true;
    if (address_parse(a, &one, NULL) < 0 || address_parse(b, &other, NULL) < 0)
        return false;
    return strcmp(address_format(&one, text), address_format(&other, other_text)) == 0;
}

/* --- host names --- */

bool toxiproxy_find_host(const char *listen, char *host, uint16_t *port)
{
    struct address address;
    char normal[RULESET_ADDRESS_MAX];
    *port = 0;
    return toxiproxy_normalize_listen(listen, normal, NULL) == 0 &&
           address_parse_named(normal, &address, host, ADDRESS_NAME_MAX, port, NULL) == 0 &&
           host[0] && strcasecmp(host, "localhost") != 0;
}

json_t *toxiproxy_look_up(const char *host)
{
    char text[ADDRESS_HOST_MAX];
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM}, *found;
    int code = getaddrinfo(host, NULL, &hints, &found);
    if (code)
        return code == EAI_AGAIN ? json_null() : json_false();
    const struct addrinfo *best = found;
    for (const struct addrinfo *at = found->ai_next; at; at = at->ai_next)
        if (at->ai_family == AF_INET && best->ai_family != AF_INET)
            best = at;
    struct address address = {.length = best->ai_addrlen};
    memcpy(&address.storage, best->ai_addr, best->ai_addrlen);
    freeaddrinfo(found);
    return json_string(address_format_host(&address, text));
}

int toxiproxy_resolve_listen(const json_t *hosts, char *listen, struct error *error)
{
    char host[ADDRESS_NAME_MAX];
    struct address address;
    uint16_t port;
    if (!toxiproxy_find_host(listen, host, &port))
        return 0;
    const json_t *answer = json_object_get(hosts, host);
    if (!json_is_string(answer) || address_parse_host(json_string_value(answer), &address, NULL))
        return error_set(error, -EINVAL, "listen tcp: lookup %s: %s", host,
                         json_is_false(answer) ? "no such host" : "no name server has answered");
    address_set_port(&address, port);
    address_format(&address, listen);
    return 0;
}
