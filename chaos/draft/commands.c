#include "chaos/draft/commands.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/calibration/model/target.h"
#include "chaos/draft/map.h"
#include "chaos/experiment/curl_script.h"
#include "proxy/base/address.h"
#include "proxy/base/json_text.h"

#define PORT_VARIABLE "{port}"

struct destination {
    node_set nodes;
    uint16_t port; /* The nodes listen on this port. */
};

struct command_target { /* This is where a command goes. */
    node_set nodes;     /* It names their ports. */
    uint16_t port;
    bool has_several, has_variable; /* It names more than one port, or has {port} instead. */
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

struct adaptation {
    const struct request_choice *choice;
    enum { TO_OWNER, TO_EACH_NODE } reach;
    node_set owners; /* With TO_OWNER, a host without a port stands for these, if there is one. */
    struct command_target target;
    struct text out;
};

static void note_destination(struct adaptation *self, struct destination destination)
{
    struct command_target *target = &self->target;
    if (!destination.nodes)
        return;
    target->has_several |=
        target->nodes && (target->nodes != destination.nodes || target->port != destination.port);
    target->nodes |= destination.nodes;
    target->port = destination.port;
}

static void append_address(struct adaptation *self, node_set nodes)
{
    nodes = nodes ?: self->owners;
    if (self->reach == TO_OWNER && node_set_count(nodes) == 1)
        text_append(&self->out, "{address.%s}",
                    self->choice->section->nodes[node_set_first(nodes)]);
    else
        text_append(&self->out, "{address}");
}

/* Each of these three functions adapts the start of the text, and returns how much it has used. */
static size_t adapt_port(struct adaptation *self, const char *text)
{
    char *end;
    struct destination destination = find_destination(self->choice, strtoul(text, &end, 10));
    if (!destination.nodes || isalpha((unsigned char)*end) || *end == '.')
        return 0;
    note_destination(self, destination);
    text_append(&self->out, "%u", destination.port);
    return (size_t)(end - text);
}

static size_t adapt_host(struct adaptation *self, const char *text)
{
    enum { HTTP_PORT = 80 };
    size_t length = target_measure_local_host(text);
    if (!length || self->choice->section->localhost)
        return 0;
    unsigned long port = text[length] == ':' ? strtoul(text + length + 1, NULL, 10) : 0;
    bool implies_port = text[length] == '/' || !text[length];
    struct destination destination =
        find_destination(self->choice, implies_port ? HTTP_PORT : port);
    append_address(self, destination.nodes);
    if (implies_port && destination.nodes)
        text_append(&self->out, ":%u", destination.port);
    note_destination(self, destination);
    return length;
}

/* These clients connect to localhost unless they get a host. */
static size_t adapt_client(struct adaptation *self, const char *text)
{
    static const char *const clients[] = {"redis-cli ", "valkey-cli ", "psql ", "mosquitto_pub ",
                                          "mosquitto_sub "};
    bool has_host = strstr(text, " -h") || strstr(text, "host") || strstr(text, "://");
    if (has_host || self->choice->section->localhost)
        return 0;
    for (size_t i = 0; i < sizeof(clients) / sizeof(clients[0]); i++) {
        if (!begins_with(text, clients[i]))
            continue;
        text_append(&self->out, "%s-h ", clients[i]);
        append_address(self, 0);
        text_append(&self->out, " ");
        return strlen(clients[i]);
    }
    return 0;
}

/* Puts the command into a form that reaches the nodes from a client's place. */
static void adapt(struct adaptation *self, const char *command)
{
    for (const char *at = command; *at;) {
        bool begins_word = at == command || strchr(" :=/@,'\"", at[-1]);
        size_t length = begins_word ? adapt_host(self, at) : 0;
        if (!length && begins_word && isdigit((unsigned char)*at))
            length = adapt_port(self, at);
        if (!length && begins_word)
            length = adapt_client(self, at);
        if (!length)
            text_append_bytes(&self->out, at, ++length);
        at += length;
    }
    if (strstr(command, PORT_VARIABLE))
        self->target = (struct command_target){.has_variable = true};
}

/* ---- the write and the read ------------------------------------------------------------------ */

static struct command_target find_target(const struct request_choice *choice, const char *command)
{
    struct adaptation adaptation = {.choice = choice};
    adapt(&adaptation, command);
    text_free(&adaptation.out);
    return adaptation.target;
}

static bool names_one_port(struct command_target target)
{
    return target.nodes && !target.has_several;
}

static bool are_same(struct command_target one, struct command_target other)
{
    return names_one_port(one) && names_one_port(other) && one.nodes == other.nodes &&
           one.port == other.port;
}

static bool are_different(struct command_target one, struct command_target other)
{
    bool are_known =
        (names_one_port(one) || one.has_variable) && (names_one_port(other) || other.has_variable);
    return are_known && (one.nodes || other.nodes) && !are_same(one, other);
}

/* On localhost, a node without a port serves nobody. A container's ports may be undeclared. */
static node_set find_group(const struct request_choice *choice, node_set owners)
{
    node_set group = map_find_peers(choice->facts->nodes, choice->section->node_count, owners);
    return choice->section->localhost ? group & draft_find_servers(choice) : group;
}

/* `nodes` get the clients. */
static void add_command(const struct request_choice *choice, node_set nodes, json_t *client,
                        const char *key, const char *command)
{
    const struct route_facts *routes = &choice->facts->routes;
    struct adaptation adaptation = {.choice = choice};
    node_set owners = find_target(choice, command).nodes;
    if (routes->spread_from && !(owners & ~nodes))
        adaptation.reach = TO_EACH_NODE;
    else if (routes->spread_from || routes->write_owners || routes->read_owners)
        adaptation.owners = owners;
    adapt(&adaptation, command);
    json_object_set_new(client, key, json_string(text_get(&adaptation.out)));
    text_free(&adaptation.out);
}

/* Returns where the commands after the first go. One that goes elsewhere decides. */
static struct command_target find_other_target(const struct request_choice *choice,
                                               const struct operation_list *commands,
                                               struct command_target first)
{
    for (size_t i = 1; i < commands->count; i++) {
        struct command_target target = find_target(choice, commands->items[i].text);
        if (are_different(first, target))
            return target;
    }
    return commands->count > 1 ? find_target(choice, commands->items[1].text) : first;
}

node_set draft_add_commands(const struct request_choice *choice, json_t *client,
                            const struct operation_list *commands)
{
    struct route_facts *routes = &choice->facts->routes;
    struct command_target written = find_target(choice, commands->items->text);
    struct command_target sought = find_other_target(choice, commands, written);
    node_set nodes = written.nodes | sought.nodes;
    if (are_different(written, sought)) {
        routes->write_owners = written.nodes;
        routes->read_owners = sought.nodes;
        nodes = written.nodes ?: sought.nodes;
        json_object_set_new(client, "keep_ports", json_true());
    } else if (are_same(written, sought) && choice->rehearses && !choice->claims_consensus) {
        nodes = find_group(choice, nodes);
        routes->spread_from = nodes != written.nodes ? written.nodes : 0;
    }
    bool states_clients = choice->options.file && choice->section->clientless;
    routes->seeks_front = draft_has_commands(&choice->options) && written.has_variable &&
                          sought.has_variable && !states_clients;
    if (choice->options.setup)
        add_command(choice, nodes, client, "setup", choice->options.setup);
    for (size_t i = 0; i < commands->count; i++)
        add_command(choice, nodes, client, commands->items[i].key, commands->items[i].text);
    return nodes;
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
static json_t *encode_check(const struct request_choice *choice, const char *typed,
                            const char *command, uint16_t port)
{
    bool needs_fail = needs_fail_option(choice, command);
    bool needs_host = choice->stack && strstr(typed, "localhost") && !strcasestr(command, "Host:");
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

[[nodiscard]]
static int check_local_port(const struct request_choice *choice, const char *option,
                            const char *command, struct error *error)
{
    unsigned long port = find_local_port(command);
    if (!port || find_destination(choice, port).nodes)
        return 0;
    return error_set_at(error, -EINVAL, option,
                        "no node has the port %lu: use one of the cluster's ports, or {port} for "
                        "that of each server",
                        port);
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
        json_t *probe = encode_check(choice, choice->options.check, command, port);
        json_object_set_new(probe, "nodes", draft_encode_names(section, nodes));
        if (draft_has_commands(&choice->options) && (nodes & section->clientless))
            json_object_set_new(probe, "on_node", json_true());
        json_object_set_new(probes, name, probe);
        left &= ~nodes;
    }
    return probes;
}

/* A rehearsal may find that the check needs another port. */
static void note_check(const struct request_choice *choice, const char *command)
{
    json_t *probe = encode_check(choice, choice->options.check, command, 0);
    if (strlen(json_text_at(probe, "shell")) < FACT_TEXT_MAX)
        facts_set_text(choice->facts->routes.check, json_text_at(probe, "shell"));
    json_decref(probe);
}

int draft_add_check(struct request_choice *choice, node_set servers, struct error *error)
{
    struct adaptation adaptation = {.choice = choice};
    int code = check_local_port(choice, "--check", choice->options.check, error);
    if (code < 0)
        return code;
    adapt(&adaptation, choice->options.check);
    const char *command = text_get(&adaptation.out);
    node_set nodes = adaptation.target.nodes ?: servers;
    json_object_set_new(choice->facts->sections, "probes", encode_probes(choice, command, nodes));
    if (adaptation.target.has_variable)
        note_check(choice, command);
    choice->requested |= nodes;
    text_free(&adaptation.out);
    return 0;
}

/* ---- the audit's commands -------------------------------------------------------------------- */

int draft_add_audit_command(const struct request_choice *choice,
                            const struct operation_command *typed, node_set servers,
                            struct error *error)
{
    const struct experiment_cluster *section = choice->section;
    struct adaptation adaptation = {.choice = choice};
    int code = check_local_port(choice, typed->option, typed->text, error);
    if (code < 0)
        return code;
    adapt(&adaptation, typed->text);
    const char *command = text_get(&adaptation.out);
    node_set nodes = adaptation.target.nodes ?: servers ?: node_set_all(section->node_count);
    if (adaptation.target.has_variable && (nodes & choice->requested))
        nodes &= choice->requested;
    if (!target_selects_node(command)) /* It would do the same for every node. */
        nodes = node_set_of(node_set_first(nodes));
    bool needs_port = !section->localhost && strstr(command, PORT_VARIABLE);
    uint16_t port = needs_port ? find_main_port(section, node_set_first(nodes)) : 0;
    for (size_t i = 0; port && i < section->node_count; i++)
        if (find_main_port(section, i) != port)
            node_set_put(&nodes, i, false);
    json_t *probe = encode_check(choice, typed->text, command, port);
    json_object_del(probe, "every");
    json_object_del(probe, "timeout");
    json_object_set_new(probe, "nodes", draft_encode_names(section, nodes));
    json_t *audit = json_copy(json_object_get(choice->facts->sections, "audit")) ?: json_object();
    json_object_set_new(audit, typed->key, probe);
    json_object_set_new(choice->facts->sections, "audit", audit);
    if (adaptation.target.has_variable && section->localhost)
        snprintf(choice->facts->routes.follower, RULESET_NAME_MAX, "%s", typed->key);
    text_free(&adaptation.out);
    return 0;
}
