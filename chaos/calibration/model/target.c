#include "chaos/calibration/model/target.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "proxy/base/text.h"

static bool is_in_word(char character)
{
    return isalnum((unsigned char)character) || character == '.' || character == '_';
}

size_t target_measure_local_host(const char *text)
{
    static const char *const hosts[] = {"localhost", "127.0.0.1", "0.0.0.0", "[::1]"};
    for (size_t i = 0; i < sizeof(hosts) / sizeof(hosts[0]); i++) {
        size_t length = strlen(hosts[i]);
        if (strncmp(text, hosts[i], length) == 0 && !is_in_word(text[length]) &&
            text[length] != '-')
            return length;
    }
    return 0;
}

/* Returns the length of a host or a word, or 1 for any other character. */
static size_t token_length(const char *text)
{
    size_t length = target_measure_local_host(text);
    while (is_in_word(text[length]))
        length++;
    return length ? length : 1;
}

/* Returns 0 unless the token is a port number. */
static uint16_t read_port(const char *token)
{
    size_t length = token_length(token);
    if (strspn(token, "0123456789") != length || token[length] == '{')
        return 0;
    unsigned long number = strtoul(token, NULL, 10);
    return number <= UINT16_MAX ? (uint16_t)number : 0;
}

/* Returns the port of a server that the token names, or 0. After localhost, that may be the port
 * under which a container's port is published. */
static uint16_t find_server_port(const char *token, const struct target_cluster *cluster)
{
    const char *next = token + token_length(token);
    if (cluster->has_addresses && target_measure_local_host(token) && *next == ':')
        return read_port(next + 1);
    for (size_t i = 0; i < cluster->port_count; i++)
        if (cluster->ports[i] == read_port(token))
            return cluster->ports[i];
    return 0;
}

static uint16_t find_only_port(const char *template, const struct target_cluster *cluster)
{
    uint16_t only = 0;
    for (const char *at = template; *at; at += token_length(at)) {
        uint16_t port = find_server_port(at, cluster);
        if (port && only && port != only)
            return 0;
        if (port)
            only = port;
    }
    return only;
}

bool target_use_different_ports(const char *one, const char *other, const uint16_t *ports,
                                size_t port_count)
{
    const struct target_cluster node = {.ports = ports, .port_count = port_count};
    uint16_t first = find_only_port(one, &node), second = find_only_port(other, &node);
    return first && second && first != second;
}

bool target_selects_node(const char *template)
{
    static const char *const variables[] = {"{port", "{address}", "{name}", "{id}", "{dir}"};
    for (size_t i = 0; i < sizeof(variables) / sizeof(variables[0]); i++)
        if (strstr(template, variables[i]))
            return true;
    return false;
}

char *target_adapt(const char *template, const struct target_cluster *cluster)
{
    bool keeps_ports = cluster->keeps_ports || target_selects_node(template);
    uint16_t fixed = keeps_ports ? 0 : find_only_port(template, cluster);
    bool needs_address = cluster->has_addresses && !strstr(template, "{address");
    struct text out = {0};
    for (const char *at = template; *at; at += token_length(at)) {
        if (needs_address && target_measure_local_host(at))
            text_append(&out, "{address}");
        else if (fixed && read_port(at) == fixed)
            text_append(&out, "{port}");
        else
            text_append_bytes(&out, at, token_length(at));
    }
    return out.data ? out.data : memory_copy_text("");
}

char *target_set_port(const char *template, const char *port)
{
    static const char variable[] = "{port}";
    struct text out = {0};
    for (const char *at; (at = strstr(template, variable)); template = at + strlen(variable))
        text_append(&out, "%.*s%s", (int)(at - template), template, port);
    text_append(&out, "%s", template);
    return out.data ? out.data : memory_copy_text("");
}
