/* Theory of operation. severd creates the lab on request (PUT /v1/lab), with a node for each member
 * and for each client of the workload. Above a limit, clients of the same member share a node. A
 * node's processes are started in its namespaces, by the PID of its init (process/process.c).
 *
 * This process stays outside, with two exceptions. It joins the user namespace of an ordinary
 * user's lab, once, while it has one thread. And because network namespaces are per thread, a
 * thread enters a node's or client's namespace before it opens a socket there. A request from the
 * node's own namespace reaches the node whatever is cut.
 *
 * No traffic can bypass severd, because a node's only device leads to it. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/cluster/backend.h"
#include "chaos/cluster/local/internal.h"
#include "chaos/cluster/local/lab.h"
#include "chaos/cluster/local/new_address.h"
#include "chaos/cluster/local/reclaim.h"
#include "chaos/cluster/local/refusals.h"
#include "chaos/experiment/experiment.h"
#include "chaos/experiment/image.h"
#include "chaos/experiment/type.h"
#include "chaos/image/owners.h"
#include "proxy/base/subordinate.h"
#include "proxy/wire/lab.h"
#include "proxy/wire/lab_entry.h"

enum { CLIENT_NODES_MAX = 64 }; /* This must be at least EXPERIMENT_NODES_MAX. */

enum { WATCHED_NODES_MAX = 3 };

struct lab_state {
    struct refusals refusals[WATCHED_NODES_MAX];
    const char *wanted_subnet; /* An empty string selects the default. */
    char subnet[WIRE_LAB_ADDRESS_MAX];
    bool reclaims_files; /* See reclaim.h. */
};

static struct lab_state *lab_of(const struct real_cluster *cluster)
{
    return cluster->state;
}

[[nodiscard]]
static int acquire(struct real_cluster *cluster, const struct cluster_setup *setup,
                   struct error *error)
{
    (void)error;
    lab_of(cluster)->wanted_subnet =
        setup->subnet ? setup->subnet : setup->experiment->cluster.subnet;
    return 0;
}

static void release(struct real_cluster *cluster)
{
    if (lab_of(cluster)->reclaims_files)
        image_owners_reclaim(cluster->directory_fd);
    for (size_t i = 0; i < WATCHED_NODES_MAX; i++)
        refusals_close(&lab_of(cluster)->refusals[i]);
    free(cluster->client_init_pids);
    cluster->client_init_pids = NULL;
}

static void describe(const struct real_cluster *cluster, struct text *out)
{
    text_append(out, "%s, each in its own network namespace", lab_of(cluster)->subnet);
}

/* ---- building -------------------------------------------------------------------------------- */

/* Clients are assigned round-robin both to client nodes and to members. The limit is a multiple of
 * the number of members, so the clients that share a node use the same member. */
size_t cluster_lab_count_clients(struct real_cluster *cluster)
{
    size_t clients = cluster->experiment->workload.clients;
    size_t most =
        CLIENT_NODES_MAX -
        CLIENT_NODES_MAX %
            (node_set_count(workload_nodes(&cluster->experiment->workload, cluster->node_count))
                 ?: 1);
    /* The command is the last client. It must not share its node with a probe. */
    return cluster->client_node_count =
               clients < most || workload_type_of(cluster->experiment->workload.kind)->runs_command
                   ? clients
                   : most;
}

void cluster_lab_format_client(size_t client, char name[RULESET_NAME_MAX])
{
    snprintf(name, RULESET_NAME_MAX, "client-%zu", client + 1);
}

/* The text is an IPv4 subnet, optionally followed by a comma and an IPv6 subnet or "none". */
static void set_subnets(const char *text, struct wire_lab_wanted *wanted)
{
    size_t length = strcspn(text, ",");
    snprintf(wanted->subnet, sizeof(wanted->subnet), "%.*s", (int)length, text);
    if (!text[length])
        return;
    wanted->subnet6_optional = false;
    const char *ipv6 = text + length + 1;
    snprintf(wanted->subnet6, sizeof(wanted->subnet6), "%s", strcmp(ipv6, "none") ? ipv6 : "");
}

/* The lists have one path per line. The experiment's and the run's directory stay visible. */
[[nodiscard]]
static int add_directories(const struct real_cluster *cluster, struct wire_lab_wanted *wanted,
                           struct error *error)
{
    const struct experiment_words *directories = &cluster->experiment->cluster.private_directories;
    struct text list = {0}, shared = {0};
    for (size_t i = 0; i < directories->count; i++)
        text_append(&list, "%s%s", i ? "\n" : "", directories->items[i]);
    if (cluster_shows_file_directory(cluster))
        text_append(&shared, "%s\n", cluster->file_directory);
    if (directories->count)
        text_append(&shared, "%s", cluster->directory);
    int code = list.length < sizeof(wanted->private_directories) &&
                       shared.length < sizeof(wanted->shared_directories)
                   ? 0
                   : error_set_at(error, -EINVAL, "cluster.private", "the list is too long");
    snprintf(wanted->private_directories, sizeof(wanted->private_directories), "%s",
             text_get(&list));
    snprintf(wanted->shared_directories, sizeof(wanted->shared_directories), "%s",
             text_get(&shared));
    text_free(&list);
    text_free(&shared);
    return code;
}

/* The workload's job runs in the place of the workload's command (chaos/cluster/load.c). */
static bool is_last_client(const struct real_cluster *cluster, size_t index)
{
    return index && index == cluster->experiment->cluster.load_job &&
           workload_type_of(cluster->experiment->workload.kind)->runs_command;
}

static void name_member(const struct real_cluster *cluster, size_t index,
                        char name[RULESET_NAME_MAX])
{
    if (is_last_client(cluster, index))
        cluster_lab_format_client(cluster->client_node_count - 1, name);
    else
        snprintf(name, RULESET_NAME_MAX, "%s", cluster_node_name(cluster, index));
}

static void describe_member(const struct real_cluster *cluster, size_t index,
                            struct wire_lab_member *member)
{
    const struct experiment_settings *own = &cluster->experiment->cluster.launches[index].settings;
    const char *name = is_last_client(cluster, index) ? cluster_node_name(cluster, index) : "";
    struct text aliases = {0};
    name_member(cluster, index, member->name);
    member->kind = index < cluster->node_count ? RULESET_NODE_MEMBER : RULESET_NODE_CLIENT;
    text_append(&aliases, "%s", name);
    for (size_t i = 0; i < own->aliases.count; i++)
        text_append(&aliases, "%s%s", aliases.length ? " " : "", own->aliases.items[i]);
    snprintf(member->aliases, sizeof(member->aliases), "%s", text_get(&aliases));
    snprintf(member->hostname, sizeof(member->hostname), "%s",
             own->hostname[0] ? own->hostname : name);
    snprintf(member->address, sizeof(member->address), "%s", own->address);
    text_free(&aliases);
}

[[nodiscard]]
static json_t *encode_wanted(const struct real_cluster *cluster, struct error *error)
{
    struct wire_lab_wanted *wanted = memory_allocate_zeroed(1, sizeof(*wanted));
    wire_lab_wanted_init(wanted);
    wanted->maps_root = experiment_has_images(&cluster->experiment->cluster);
    for (size_t i = 0; i < cluster->node_count + cluster->job_count; i++)
        if (!is_last_client(cluster, i))
            describe_member(cluster, i, &wanted->nodes[wanted->node_count++]);
    for (size_t i = 0; i < cluster->client_node_count; i++) {
        struct wire_lab_member *member = &wanted->nodes[wanted->node_count++];
        member->kind = RULESET_NODE_CLIENT;
        cluster_lab_format_client(i, member->name);
    }
    size_t load = cluster->experiment->cluster.load_job;
    if (is_last_client(cluster, load))
        describe_member(cluster, load, &wanted->nodes[wanted->node_count - 1]);
    for (size_t i = 0; i < wanted->node_count; i++)
        memcpy(wanted->nodes[i].dns, cluster->experiment->cluster.dns, RULESET_NAME_MAX);
    if (lab_of(cluster)->wanted_subnet[0])
        set_subnets(lab_of(cluster)->wanted_subnet, wanted);
    json_t *body = add_directories(cluster, wanted, error) ? NULL : wire_encode_lab_wanted(wanted);
    free(wanted);
    return body;
}

[[nodiscard]]
static const struct wire_lab_node *find(const struct wire_lab *made, const char *name,
                                        struct error *error)
{
    const struct wire_lab_node *node = wire_lab_find_node(made, name);
    if (node && node->address_count > 0)
        return node;
    error_set(error, -EPROTO, "severd's lab has no node %s with an address", name);
    return NULL;
}

[[nodiscard]]
static int record_nodes(struct real_cluster *cluster, const struct wire_lab *made,
                        struct error *error)
{
    snprintf(lab_of(cluster)->subnet, sizeof(lab_of(cluster)->subnet), "%s", made->subnet);
    for (size_t i = 0; i < cluster->node_count + cluster->job_count; i++) {
        char name[RULESET_NAME_MAX];
        name_member(cluster, i, name);
        const struct wire_lab_node *node = find(made, name, error);
        if (!node)
            return -EPROTO;
        cluster->nodes[i].init_pid = node->pid;
        text_append(&cluster->reachable_hosts, "%s %s %s ", name, node->addresses[0],
                    node->addresses[node->address_count - 1]);
        snprintf(cluster->places[i].own, sizeof(cluster->places[i].own), "%s", node->addresses[0]);
        snprintf(cluster->places[i].seen, sizeof(cluster->places[i].seen), "%s",
                 node->addresses[0]);
    }
    return lab_entry_join(cluster->nodes[0].init_pid, error);
}

/* This takes a few milliseconds for each node on an idle machine. */
int cluster_lab_create(struct real_cluster *cluster, json_t *body, struct wire_lab *made,
                       struct error *error)
{
    json_t *response = NULL;
    if (!body)
        return -EINVAL;
    int code = cluster_send_slow_request(cluster, "creating the lab", "PUT", "/v1/lab", body,
                                         &response, error);
    json_decref(body);
    /* The kernel's refusal is a server error. Its limit on namespaces is a client error that names
     * no place in the request. */
    cluster->lab_was_refused = code == -EIO || (code == -EINVAL && !error->place[0]);
    if (cluster->lab_was_refused)
        error_append_details(error, "%s", CLUSTER_VIRTUAL_ADVICE);
    code = code ?: wire_decode_lab(response, made, error);
    json_decref(response);
    cluster->client_init_pids =
        memory_allocate_zeroed(cluster->client_node_count + 1, sizeof(pid_t));
    for (size_t i = 0; code == 0 && i < cluster->client_node_count; i++) {
        char name[RULESET_NAME_MAX];
        cluster_lab_format_client(i, name);
        const struct wire_lab_node *node = find(made, name, error);
        if (!node)
            return -EPROTO;
        cluster->client_init_pids[i] = node->pid;
    }
    return code;
}

/* This needs a thread, because an ordinary user cannot return to the host's network. */
static void *watch_refusals(void *context)
{
    const struct real_cluster *cluster = context;
    for (size_t i = 0; i < cluster->node_count && i < WATCHED_NODES_MAX; i++)
        if (cluster_go_to_node(cluster, i, NULL) == 0)
            refusals_open(&lab_of(cluster)->refusals[i]);
    return NULL;
}

[[nodiscard]]
static int build(struct real_cluster *cluster, struct error *error)
{
    struct wire_lab *made = memory_allocate_zeroed(1, sizeof(*made));
    cluster_lab_count_clients(cluster);
    int code = cluster_lab_create(cluster, encode_wanted(cluster, error), made, error);
    if (code == 0)
        code = record_nodes(cluster, made, error);
    /* The user namespace may be the lab's own, or that of a control run's private view. */
    if (code == 0 && (made->user_namespace || subordinate_is_in_namespace()) &&
        experiment_has_images(&cluster->experiment->cluster)) {
        lab_of(cluster)->reclaims_files = true;
        reclaim_after_death(cluster->directory_fd, cluster->severd.process.reaper);
    }
    free(made);
    pthread_t thread;
    if (code == 0 && cluster->node_count > 1 &&
        !experiment_has_images(&cluster->experiment->cluster) &&
        pthread_create(&thread, NULL, watch_refusals, cluster) == 0)
        pthread_join(thread, NULL);
    return code;
}

/* ---- running --------------------------------------------------------------------------------- */

static void describe_access(const struct real_cluster *cluster, struct text *out)
{
    text_append(out,
                "  severctl lab exec %s -- sh        # a shell in a node\n"
                "The client addresses work only inside the lab, such as in that shell.\n",
                cluster_node_name(cluster, 0));
}

[[nodiscard]]
static int go_to_node(const struct real_cluster *cluster, size_t node, struct error *error)
{
    return lab_entry_use_network(cluster->nodes[node].init_pid, error);
}

int cluster_lab_go_to_client(const struct real_cluster *cluster, unsigned client,
                             struct error *error)
{
    return lab_entry_use_network(cluster->client_init_pids[client % cluster->client_node_count],
                                 error);
}

void cluster_lab_append_clients(const struct real_cluster *cluster, size_t node, json_t *group)
{
    node_set nodes = workload_nodes(&cluster->experiment->workload, cluster->node_count);
    for (size_t i = 0; i < cluster->client_node_count; i++) {
        if (node_set_cycle(nodes, i) != node)
            continue;
        char name[RULESET_NAME_MAX];
        cluster_lab_format_client(i, name);
        json_array_append_new(group, json_string(name));
    }
}

const char *cluster_lab_useless(const struct ruleset_fault *fault)
{
    return fault_acts_on_packets(fault->type)
               ? NULL
               : "this fault acts on TCP streams, but a lab forwards packets (it needs network: "
                 "routes)";
}

/* A node may well ask for its own port before that is open. */
static void explain_silence(struct real_cluster *cluster, struct text *line)
{
    const struct experiment_cluster *section = &cluster->experiment->cluster;
    for (size_t i = 0; i < WATCHED_NODES_MAX; i++)
        for (uint16_t port;
             !line->length && (port = refusals_next(&lab_of(cluster)->refusals[i]));) {
            bool is_own = port == 53;
            for (size_t k = 0; k < section->port_count; k++)
                is_own |= section->ports[k].port == port && experiment_node_has_port(section, i, k);
            if (!is_own)
                text_append(
                    line,
                    "%s looks for port %u on localhost, but each node of a lab has its own: if its "
                    "peers are there, use sever wrap --localhost or 'network: localhost'",
                    section->nodes[i], port);
        }
}

const struct cluster_backend backend_lab = {
    .nodes = &nodes_local,
    .state_size = sizeof(struct lab_state),
    .acquire = acquire,
    .connect = cluster_start_severd,
    .describe_access = describe_access,
    .build = build,
    .release = release,
    .refuse_step = new_address_refuse,
    .explain_silence = explain_silence,
    .describe = describe,
    .go_to_node = go_to_node,
    .go_to_client = cluster_lab_go_to_client,
    .append_clients = cluster_lab_append_clients,
    .useless = cluster_lab_useless,
};
