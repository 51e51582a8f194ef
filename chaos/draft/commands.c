#include "chaos/draft/commands.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/driver/calibration/target.h"
#include "chaos/experiment/curl_script.h"
#include "proxy/base/address.h"
#include "proxy/base/json_text.h"

#define PORT_VARIABLE "{port}"

struct destination {
    node_set nodes;
    uint16_t port; /* The nodes listen on this port. */
};

static bool begins_with(const char *text, const char *start)
{
    return strncmp(text, start, strlen(start)) == 0;
}

/* Returns the node's port named "client", or else its first one, or 0. */
static uint16_t find_main_port(const struct experiment_cluster *section, size_t node)
{
    uint16_t port = 0;
    for (size_t i = 0; i < section->port_count; i++)
        if (experiment_node_has_port(section, node, i) &&
            (!port || strcmp(section->ports[i].name, "client") == 0))
            port = experiment_port_of(section, node, i);
    return port;
}

node_set draft_find_servers(const struct request_choice *choice)
{
    const struct experiment_cluster *section = choice->section;
    node_set servers = 0;
    for (size_t i = 0; i < section->node_count; i++)
        node_set_put(&servers, i, find_main_port(section, i) != 0);
    if (section->localhost)
        servers &= ~section->localhost->jobs;
    return servers;
}

/* A port that a Compose file publishes takes precedence over the nodes' own ports. */
static struct destination find_destination(const struct request_choice *choice, unsigned long port)
{
    const struct experiment_cluster *section = choice->section;
    struct destination own = {.port = (uint16_t)port};
    const json_t *entry;
    size_t i;
    json_array_foreach(json_object_get(choice->stack, "published"), i, entry)
    {
        struct address host;
        if (port && address_parse(json_text_at(entry, "listen"), &host, NULL) == 0 &&
            address_port(&host) == port)
            return (struct destination){
                experiment_find_nodes(section, json_text_at(entry, "node")),
                (uint16_t)json_integer_value(json_object_get(entry, "port"))};
    }
    for (size_t node = 0; node < section->node_count; node++)
        for (i = 0; i < section->port_count; i++)
            if (experiment_node_has_port(section, node, i) &&
                experiment_port_of(section, node, i) == port)
                own.nodes |= node_set_of(node);
    return own;
}

/* Each of these three functions adapts the start of the text, and returns how much it has used. */
static size_t adapt_port(const struct request_choice *choice, const char *text, node_set *named,
                         struct text *out)
{
    char *end;
    struct destination destination = find_destination(choice, strtoul(text, &end, 10));
    if (!destination.nodes || isalpha((unsigned char)*end) || *end == '.')
        return 0;
    *named |= destination.nodes;
    text_append(out, "%u", destination.port);
    return (size_t)(end - text);
}

static size_t adapt_host(const struct request_choice *choice, const char *text, node_set *named,
                         struct text *out)
{
    enum { HTTP_PORT = 80 };
    size_t length = target_measure_local_host(text);
    if (!length || choice->section->localhost)
        return 0;
    unsigned long port = text[length] == ':' ? strtoul(text + length + 1, NULL, 10) : 0;
    bool implies_port = text[length] == '/' || !text[length];
    struct destination destination = find_destination(choice, implies_port ? HTTP_PORT : port);
    if (node_set_count(destination.nodes) == 1)
        text_append(out, "{address.%s}", choice->section->nodes[node_set_first(destination.nodes)]);
    else
        text_append(out, "{address}");
    if (implies_port && destination.nodes)
        text_append(out, ":%u", destination.port);
    *named |= destination.nodes;
    return length;
}

/* These clients connect to localhost unless they get a host. */
static size_t adapt_client(const struct request_choice *choice, const char *text, struct text *out)
{
    static const char *const clients[] = {"redis-cli ", "valkey-cli ", "psql "};
    bool has_host = strstr(text, " -h") || strstr(text, "host") || strstr(text, "://");
    if (has_host || choice->section->localhost)
        return 0;
    for (size_t i = 0; i < sizeof(clients) / sizeof(clients[0]); i++) {
        if (!begins_with(text, clients[i]))
            continue;
        text_append(out, "%s-h {address} ", clients[i]);
        return strlen(clients[i]);
    }
    return 0;
}

node_set draft_adapt_command(const struct request_choice *choice, const char *command,
                             struct text *out)
{
    node_set named = 0;
    for (const char *at = command; *at;) {
        bool begins_word = at == command || strchr(" :=/@,'\"", at[-1]);
        size_t length = begins_word ? adapt_host(choice, at, &named, out) : 0;
        if (!length && begins_word && isdigit((unsigned char)*at))
            length = adapt_port(choice, at, &named, out);
        if (!length && begins_word)
            length = adapt_client(choice, at, out);
        if (!length)
            text_append_bytes(out, at, ++length);
        at += length;
    }
    return strstr(command, PORT_VARIABLE) ? 0 : named;
}

/* ---- the check ------------------------------------------------------------------------------- */

/* Plain curl exits with 0 after an HTTP error. After a rehearsal, Sever observes the status, and
 * only -f could overrule a check that accepts it (chaos/driver/external/check_status.h). A check
 * that examines the response may expect an error, which -f would hide. */
static bool needs_fail_option(const struct request_choice *choice, const char *command)
{
    if (curl_script_handles_status(command))
        return false;
    if (choice->rehearses)
        return curl_script_is_one_curl(command);
    return choice->is_optional || !curl_script_examines_response(command);
}

/* Many web frameworks accept only the host name that the user has typed. Unless `port` is 0, it
 * replaces the variable. */
static json_t *encode_check(const struct request_choice *choice, const char *command, uint16_t port)
{
    bool needs_fail = needs_fail_option(choice, command);
    bool needs_host = choice->stack && strstr(choice->options.check, "localhost") &&
                      !strcasestr(command, "Host:");
    struct text script = {0};
    for (const char *at = command; *at;) {
        if (port && begins_with(at, PORT_VARIABLE)) {
            text_append(&script, "%u", port);
            at += strlen(PORT_VARIABLE);
            continue;
        }
        text_append_bytes(&script, at++, 1);
        if (curl_script_has_curl_before(script.data, script.length))
            text_append(&script, "%s%s", needs_fail ? "-f " : "",
                        needs_host ? "-H Host:localhost " : "");
    }
    json_t *probe =
        json_pack("{s:s, s:s, s:s}", "shell", text_get(&script), "every", "200ms", "timeout", "2s");
    text_free(&script);
    return probe;
}

/* Returns the first port that follows this host's name, or 0. */
static unsigned long find_local_port(const char *command)
{
    for (const char *at = command; *at; at++) {
        size_t length = target_measure_local_host(at);
        if (length && at[length] == ':')
            return strtoul(at + length + 1, NULL, 10);
    }
    return 0;
}

/* Only localhost has the variable {port}, so other clusters get one probe for each port. */
static json_t *encode_probes(const struct request_choice *choice, const char *command,
                             node_set left)
{
    const struct experiment_cluster *section = choice->section;
    bool needs_ports = !section->localhost && strstr(command, PORT_VARIABLE);
    json_t *probes = json_object();
    while (left) {
        uint16_t port = needs_ports ? find_main_port(section, node_set_first(left)) : 0;
        node_set nodes = left;
        char name[RULESET_NAME_MAX] = "check";
        for (size_t i = 0; port && i < section->node_count; i++)
            if (find_main_port(section, i) != port)
                node_set_put(&nodes, i, false);
        if (json_object_size(probes))
            snprintf(name, sizeof(name), "check-%u", port);
        json_t *probe = encode_check(choice, command, port);
        json_object_set_new(probe, "nodes", draft_encode_names(section, nodes));
        if (choice->options.write && (nodes & section->clientless))
            json_object_set_new(probe, "on_node", json_true());
        json_object_set_new(probes, name, probe);
        left &= ~nodes;
    }
    return probes;
}

int draft_add_check(struct request_choice *choice, node_set servers, struct error *error)
{
    struct text command = {0};
    unsigned long port = find_local_port(choice->options.check);
    if (port && !find_destination(choice, port).nodes)
        return error_set_at(error, -EINVAL, "--check",
                            "no node has the port %lu: use one of the cluster's ports, or {port} "
                            "for that of each server",
                            port);
    node_set nodes = draft_adapt_command(choice, choice->options.check, &command) ?: servers;
    json_object_set_new(choice->facts->sections, "probes",
                        encode_probes(choice, text_get(&command), nodes));
    choice->requested |= nodes;
    text_free(&command);
    return 0;
}
