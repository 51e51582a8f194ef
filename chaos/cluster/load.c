/* Runs the workload's command. It takes the place of the last client, so its traffic crosses
 * severd. Like a client program, it runs as sever's user in the experiment's directory. A
 * `service` is a job instead, whose namespaces are those of that client.
 *
 * The counters of that client's links prove that the command met a fault, so nothing else may use
 * these links. In a lab, the client is a network namespace. On routes, every program that chooses
 * no source address connects from 127.0.0.1. If Sever runs other such programs, the command gets
 * routes of its own, whose addresses only it is told. */
#include "chaos/cluster/load.h"

#include <ctype.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/cluster/backend.h"
#include "chaos/cluster/internal.h"
#include "chaos/experiment/experiment.h"
#include "chaos/experiment/type.h"
#include "proxy/base/json_text.h"
#include "proxy/base/text_file.h"
#include "proxy/wire/lab.h"

/* The command has the variables of the first node, but reaches that node as it does the others. */
static void find_places(const struct real_cluster *cluster, struct template_place *places)
{
    memcpy(places, cluster->places, cluster->node_count * sizeof(places[0]));
    if (cluster->backend->redirect_command)
        cluster->backend->redirect_command(cluster, places);
    memcpy(places[0].own, places[0].seen, sizeof(places[0].own));
}

/* Adds a variable such as SEVER_ADDRESS_DB_1, for the name "db-1". */
static void add_variable(char ***environment, const char *prefix, const char *name,
                         const char *value)
{
    struct text word = {0};
    text_append(&word, "SEVER_%s", prefix);
    for (; *name; name++)
        text_append(&word, "%c",
                    isalnum((unsigned char)*name) ? toupper((unsigned char)*name) : '_');
    text_append(&word, "=%s", value);
    placeholders_add_word(environment, word.data);
}

static char **make_environment(const struct real_cluster *cluster,
                               const struct template_place *places)
{
    const struct experiment_cluster *section = &cluster->experiment->cluster;
    struct text names = {0}, addresses = {0};
    char **environment = NULL, number[TEXT_DECIMAL_MAX];
    for (size_t i = 0; i < cluster->node_count; i++) {
        text_append(&names, "%s%s", i ? "," : "", section->nodes[i]);
        text_append(&addresses, "%s%s", i ? "," : "", places[i].seen);
        add_variable(&environment, "ADDRESS_", section->nodes[i], places[i].seen);
    }
    for (size_t i = 0; section->localhost && i < cluster->node_count; i++) {
        text_format_decimal(experiment_port_of(section, i, 0), number);
        add_variable(&environment, "PORT_", section->nodes[i], number);
    }
    for (size_t i = 0; !section->localhost && i < section->port_count; i++) {
        text_format_decimal(section->ports[i].port, number);
        add_variable(&environment, "PORT_", section->ports[i].name, number);
    }
    add_variable(&environment, "NODES", "", text_get(&names));
    add_variable(&environment, "ADDRESSES", "", text_get(&addresses));
    text_clear(&names);
    text_append(&names, "unix:%s/severd.sock", cluster->directory);
    add_variable(&environment, "URL", "", text_get(&names));
    add_variable(&environment, "TOKEN", "", cluster->token);
    cluster_add_client_environment(cluster, &environment);
    text_free(&names);
    text_free(&addresses);
    return environment;
}

[[nodiscard]]
static int expand(const struct real_cluster *cluster, const struct template_place *places,
                  char ***arguments, struct error *error)
{
    static const char what[] = "workload.command";
    int code =
        placeholders_expand_words(&cluster->experiment->cluster, places, 0, cluster->directory,
                                  &cluster->experiment->workload.command, what, arguments, error);
    if (code < 0)
        return code;
    char *program = cluster_find_client_program(cluster, (*arguments)[0], what, error);
    if (!program)
        return -ENOENT;
    free((*arguments)[0]);
    (*arguments)[0] = program;
    return cluster_check_visible(cluster, program, error);
}

[[nodiscard]]
static int start_service(struct real_cluster *cluster, struct cluster_node *job,
                         struct error *error)
{
    struct text log = {0};
    text_append(&log, "%s/" CLUSTER_LOAD_LOG, cluster->directory);
    int code = cluster->owned->launch(cluster, job, job->arguments, text_get(&log), false,
                                      &cluster->load, error);
    text_free(&log);
    return code;
}

int cluster_start_load(struct real_cluster *cluster, struct error *error)
{
    size_t job = cluster->experiment->cluster.load_job;
    if (job)
        return start_service(cluster, &cluster->nodes[job], error);
    struct template_place places[EXPERIMENT_NODES_MAX];
    find_places(cluster, places);
    char own[PATH_MAX], **arguments = NULL, **environment = make_environment(cluster, places);
    struct text log = {0};
    text_append(&log, "%s/" CLUSTER_LOAD_LOG, cluster->directory);
    int code = expand(cluster, places, &arguments, error);
    struct process_setup setup = {
        .arguments = arguments,
        .environment = environment,
        .directory = cluster->file_directory,
        .log_path = text_get(&log),
        .own_log_path = cluster_own_path(cluster, text_get(&log), own),
        .init_pid = cluster->client_init_pids
                        ? cluster->client_init_pids[cluster->client_node_count - 1]
                        : 0,
        .privileged = cluster->experiment->cluster.privileged};
    if (code == 0)
        code = process_start(&setup, &cluster->load, error);
    placeholders_free_words(arguments);
    placeholders_free_words(environment);
    text_free(&log);
    return code;
}

bool cluster_poll_load(struct real_cluster *cluster)
{
    return process_poll(&cluster->load);
}

int cluster_end_load(struct real_cluster *cluster)
{
    process_kill(&cluster->load);
    return cluster->load.status;
}

/* The clients are numbered from 1. `by_node` may be NULL. */
static uint64_t count_traffic(struct real_cluster *cluster, size_t number, uint64_t *by_node)
{
    static const char *const counters[] = {"units", "held_bytes", "held_connections", "refused"};
    char client[RULESET_NAME_MAX], path[2 * RULESET_NAME_MAX];
    json_t *response = NULL, *link, *dropped;
    const char *cause;
    json_int_t sum = 0;
    size_t i;
    snprintf(client, sizeof(client), "client-%zu", number);
    snprintf(path, sizeof(path), "/v1/links?only=used&node=%s", client);
    (void)wire_client_request(cluster->client, "GET", path, NULL, &response, NULL);
    json_array_foreach(json_object_get(response, "links"), i, link)
    {
        const char *name = json_string_value(json_object_get(link, "link"));
        if (!name || strncmp(name, client, strlen(client)) != 0 || name[strlen(client)] != '-')
            continue;
        json_int_t before = sum;
        for (size_t k = 0; k < sizeof(counters) / sizeof(counters[0]); k++)
            sum += json_integer_value(json_object_get(link, counters[k]));
        json_object_foreach(json_object_get(link, "dropped"), cause, dropped) sum +=
            json_integer_value(dropped);
        size_t node =
            nemesis_find_node(&cluster->experiment->cluster, name + strlen(client) + strlen("->"));
        if (by_node && node < cluster->node_count)
            by_node[node] = (uint64_t)(sum - before);
    }
    json_decref(response);
    return (uint64_t)sum;
}

uint64_t cluster_count_load_traffic(struct real_cluster *cluster, uint64_t *by_node)
{
    return count_traffic(cluster, cluster->client_node_count, by_node);
}

/* Sums a counter over the links from the command, or over those to it. */
static uint64_t sum_links(json_t *response, const char *client, bool outgoing, const char *counter)
{
    json_t *state;
    uint64_t sum = 0;
    size_t i;
    json_array_foreach(json_object_get(response, "links"), i, state)
    {
        struct ruleset_link link = {0};
        (void)ruleset_parse_link(json_text_at(state, "link"), &link, &(bool){0}, NULL);
        if (strcmp(outgoing ? link.from : link.to, client) == 0)
            sum += (uint64_t)json_integer_value(json_object_get(state, counter));
    }
    return sum;
}

/* Returns the links of the command, and the name of its node in `client`. */
static json_t *get_load_links(struct real_cluster *cluster, char client[RULESET_NAME_MAX])
{
    char path[2 * RULESET_NAME_MAX];
    json_t *response = NULL;
    snprintf(client, RULESET_NAME_MAX, "client-%zu", cluster->client_node_count);
    snprintf(path, sizeof(path), "/v1/links?only=used&node=%s", client);
    (void)wire_client_request(cluster->client, "GET", path, NULL, &response, NULL);
    return response;
}

void cluster_read_load_totals(struct real_cluster *cluster, struct rules_totals *totals)
{
    char client[RULESET_NAME_MAX];
    json_t *links = get_load_links(cluster, client);
    for (size_t i = 0; i < cluster->node_count; i++)
        totals[i] =
            rules_read_totals(links, cluster_node_name(cluster, i), cluster->type->relays_streams);
    json_decref(links);
}

uint64_t cluster_count_significant_load(struct real_cluster *cluster)
{
    char client[RULESET_NAME_MAX];
    json_t *links = get_load_links(cluster, client);
    uint64_t sum = 0;
    for (int outgoing = 0; outgoing < 2; outgoing++)
        sum += sum_links(links, client, outgoing, "significant") +
               sum_links(links, client, outgoing, "held_bytes");
    json_decref(links);
    return sum;
}

/* A lab shows a connection by its SYN-ACK, whereas a route counts it. */
bool cluster_load_was_only_refused(struct real_cluster *cluster)
{
    char client[RULESET_NAME_MAX];
    json_t *links = get_load_links(cluster, client);
    uint64_t refused = sum_links(links, client, true, "refused");
    bool connected = sum_links(links, client, false, "significant") ||
                     sum_links(links, client, true, "connections") > refused;
    json_decref(links);
    return refused && !connected;
}

uint64_t cluster_count_probe_traffic(struct real_cluster *cluster)
{
    uint64_t sum = 0;
    bool has_command = workload_type_of(cluster->experiment->workload.kind)->runs_command;
    for (size_t i = 1; i + has_command <= cluster->client_node_count; i++)
        sum += count_traffic(cluster, i, NULL);
    return sum;
}

struct client_packets cluster_count_client_packets(struct real_cluster *cluster)
{
    struct client_packets packets = {0};
    json_t *response = NULL, *entry;
    size_t i;
    (void)wire_client_request(cluster->client, "GET", "/v1/links?only=used", NULL, &response, NULL);
    json_array_foreach(json_object_get(response, "links"), i, entry)
    {
        struct ruleset_link link = {0};
        (void)ruleset_parse_link(json_text_at(entry, "link"), &link, &(bool){0}, NULL);
        if (strncmp(link.from, "client-", strlen("client-")) != 0)
            continue;
        bool leaves =
            cluster->experiment->cluster.localhost && strcmp(link.to, WIRE_LAB_GATEWAY) == 0;
        uint64_t *sum = leaves ? &packets.outside : &packets.inside;
        *sum += (uint64_t)json_integer_value(json_object_get(entry, "units"));
    }
    json_decref(response);
    return packets;
}

/* Returns whether a Unix socket with a path takes requests in the process's network namespace. */
static bool sees_unix_server(pid_t pid)
{
    struct text table = {0};
    char path[64], first;
    bool found = false;
    snprintf(path, sizeof(path), "/proc/%d/net/unix", (int)pid);
    (void)text_file_read(path, SIZE_MAX / 2, &table, NULL);
    for (char *rest = table.data, *line; (line = strsep(&rest, "\n"));) {
        /* The numbers are the flag of a listening socket, and the type of a datagram socket. */
        if (sscanf(line, "%*s %*s %*s 00010000 %*s %*s %*s %c", &first) == 1 ||
            sscanf(line, "%*s %*s %*s %*s 0002 %*s %*s %c", &first) == 1)
            found |= first != '@';
    }
    text_free(&table);
    return found;
}

/* The server of a launcher has only its IP sockets in the node's namespace. */
bool cluster_has_unix_server(const struct real_cluster *cluster)
{
    bool found = false;
    for (size_t i = 0; !found && i < cluster->node_count; i++) {
        struct proc_tree tree = {0};
        if (cluster->experiment->cluster.localhost && cluster->nodes[i].process.running)
            process_read_recent_tree(&cluster->nodes[i].process, &tree);
        found = sees_unix_server(cluster->nodes[i].init_pid);
        for (size_t k = 0; !found && k < tree.count; k++)
            found = sees_unix_server(tree.items[k].stat.pid);
        proc_tree_free(&tree);
    }
    return found;
}
