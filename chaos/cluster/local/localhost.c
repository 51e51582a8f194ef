/* Theory of operation. A cluster on localhost is a lab with a shared loopback network
 * (proxy/packet/loopback.h). All servers run in its first node, where the census
 * (chaos/localhost/census.h) tells them apart. The lab's node of a member only gives it a number
 * and a clock. Clients have their own lab nodes as usual, and Sever's direct requests come from
 * unmarked sockets beside the servers. */
#include "chaos/cluster/backend.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "chaos/cluster/local/activity.h"
#include "chaos/cluster/local/lab.h"
#include "chaos/cluster/local/localhost_internal.h"
#include "chaos/cluster/local/procfile_nodes.h"
#include "chaos/experiment/format.h"
#include "chaos/process/hidden_terminal.h"
#include "proxy/base/json_text.h"
#include "proxy/base/kernel.h"
#include "proxy/base/sock_diag.h"
#include "proxy/wire/lab_entry.h"

[[nodiscard]]
static int acquire(struct real_cluster *cluster, const struct cluster_setup *setup,
                   struct error *error)
{
    struct localhost *self = localhost_of(cluster);
    self->experiment = setup->discovered;
    self->section = &setup->discovered->cluster;
    self->began_ns = wall_now_ns();
    self->is_wrapped = setup->is_wrapped;
    self->grows = setup->may_grow;
    self->finds_helpers = setup->may_grow && !self->section->clientless;
    self->stated_non_voters = self->section->non_voters;
    self->gate = openat(cluster->directory_fd, "severd.sock" WIRE_LAB_GATE_SUFFIX,
                        O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    flock(self->gate, LOCK_EX);
    if (!kernel_is_from(5, 19))
        return error_set(error, -ENOSYS,
                         "a cluster on localhost needs Linux 5.19 or newer: on this kernel, give "
                         "each node an address of its own with sever wrap -- COMMAND");
    if (!sock_diag_supports(IPPROTO_TCP) || !sock_diag_supports(IPPROTO_UDP))
        return error_set(error, -ENOSYS,
                         "a cluster on localhost needs the kernel modules tcp_diag and udp_diag");
    return 0;
}

static struct wire_lab_member describe_member(const char *name, enum ruleset_node_kind kind)
{
    struct wire_lab_member member = {.kind = kind};
    snprintf(member.name, sizeof(member.name), "%s", name);
    gethostname(member.hostname, sizeof(member.hostname) - 1);
    return member;
}

/* The caller frees the result. */
static char *find_page(struct real_cluster *cluster, const char *name)
{
    json_t *pages = cluster_read_clock_pages(cluster);
    char *page = memory_copy_text(json_text_at(pages, name));
    json_decref(pages);
    return page;
}

[[nodiscard]]
static int start_census(struct real_cluster *cluster, const struct wire_lab *made,
                        struct error *error)
{
    struct localhost *self = localhost_of(cluster);
    self->init_pid = wire_lab_find_node(made, LOCALHOST_LAUNCHER)->pid;
    self->page = find_page(cluster, LOCALHOST_LAUNCHER);
    text_append(&self->log_path, "%s/" CLUSTER_LAUNCHER_LOG, cluster->directory);
    /* The parallel workers of a test suite would look like agents. */
    bool finds_agents = !self->section->localhost->is_suite;
    enum localhost_restarts restarts = self->section->localhost->restarts;
    /* A test suite can run its scripts again by itself, and so needs no warning. */
    if (self->section->localhost->is_suite && restarts == RESTARTS_UNSTATED)
        restarts = RESTARTS_SERVER;
    const struct census_setup setup = {.init_pid = self->init_pid,
                                       .gateway_pid =
                                           wire_lab_find_node(made, WIRE_LAB_GATEWAY)->pid,
                                       .publishes = self->is_wrapped,
                                       .is_suite = self->section->localhost->is_suite,
                                       .finds_agents = finds_agents,
                                       .log_path = self->log_path.data,
                                       .project = cluster->project,
                                       .restarts = restarts,
                                       .data = self->section->localhost->data,
                                       .page_path = self->page,
                                       .log_patterns = &cluster->log_patterns};
    return lab_entry_join(self->init_pid, error) ?: census_create(&setup, &self->census, error);
}

/* The last client may be the workload's command, so it comes first and gets many source ports. */
[[nodiscard]]
static int build(struct real_cluster *cluster, struct error *error)
{
    struct wire_lab_wanted *wanted = memory_allocate_zeroed(1, sizeof(*wanted));
    struct wire_lab *made = memory_allocate_zeroed(1, sizeof(*made));
    wire_lab_wanted_init(wanted);
    wanted->shares_loopback = true;
    wanted->mtu = UINT16_MAX;
    wanted->subnet6[0] = '\0';
    wanted->subnet6_optional = false;
    wanted->nodes[wanted->node_count++] = describe_member(LOCALHOST_LAUNCHER, RULESET_NODE_CLIENT);
    wanted->nodes[wanted->node_count++] = describe_member(WIRE_LAB_GATEWAY, RULESET_NODE_CLIENT);
    for (size_t i = cluster_lab_count_clients(cluster); i-- > 0;) {
        wanted->nodes[wanted->node_count] = describe_member("", RULESET_NODE_CLIENT);
        cluster_lab_format_client(i, wanted->nodes[wanted->node_count++].name);
    }
    int code = cluster_lab_create(cluster, wire_encode_lab_wanted(wanted), made, error)
                   ?: start_census(cluster, made, error);
    free(wanted);
    free(made);
    return code;
}

int localhost_add_node(struct real_cluster *cluster, size_t index, struct error *error)
{
    struct localhost *self = localhost_of(cluster);
    struct local_node *node = cluster->nodes[index].local;
    struct wire_lab_member member =
        describe_member(cluster_node_name(cluster, index), RULESET_NODE_MEMBER);
    json_t *body = wire_encode_lab_member(&member), *made = NULL;
    int code =
        cluster_make_directories(cluster, index, error)
            ?: wire_client_request(cluster->client, "POST", "/v1/lab/nodes", body, &made, error);
    /* The last byte of a lab node's address is its number. */
    const char *number =
        strrchr(json_text(json_array_get(json_object_get(made, "addresses"), 0)), '.');
    cluster->nodes[index].init_pid = self->init_pid;
    node->clock.page = find_page(cluster, member.name);
    const struct census_node_setup setup = {&self->section->localhost->servers[index],
                                            number ? (unsigned)strtoul(number + 1, NULL, 10) : 0,
                                            node->clock.page,
                                            cluster->nodes[index].log_path,
                                            cluster_node_name(cluster, index),
                                            procfile_nodes_is_job(cluster, index)};
    json_decref(body);
    json_decref(made);
    return code ?: census_add_node(self->census, &setup, error)
                       ?: localhost_prepare_node(cluster, index, error);
}

/* The census has to answer the nodes until they are gone, and its children must end before
 * severd. */
static void end_processes(struct real_cluster *cluster)
{
    struct localhost *self = localhost_of(cluster);
    if (self->census && !self->is_wrapped) /* A wrap has stopped its launcher already. */
        launcher_end(cluster);
    census_destroy(self->census);
    hidden_terminal_close(self->hidden_terminal);
}

static void release(struct real_cluster *cluster)
{
    struct localhost *self = localhost_of(cluster);
    kernel_close(&self->gate);
    unlinkat(cluster->directory_fd, "severd.sock" WIRE_LAB_GATE_SUFFIX, 0);
    procfile_free(&self->procfile);
    procfile_free(&self->variables);
    activity_destroy(self->idleness.activity);
    text_free(&self->log_path);
    text_free(&self->notices);
    text_free(&self->failed_restart);
    text_free(&self->refusal);
    json_decref(self->hosts);
    free(self->page);
    free(cluster->client_init_pids);
}

static void describe(const struct real_cluster *cluster, struct text *out)
{
    (void)cluster;
    text_append(out, "a private localhost");
}

static void describe_access(const struct real_cluster *cluster, struct text *out)
{
    (void)cluster;
    text_append(out,
                "  severctl lab exec " LOCALHOST_LAUNCHER " -- sh  # a shell beside the servers\n"
                "Their ports are open only inside the lab, such as in that shell.\n");
}

[[nodiscard]]
static int go_to_node(const struct real_cluster *cluster, size_t node, struct error *error)
{
    (void)node;
    return lab_entry_use_network(localhost_of(cluster)->init_pid, error);
}

static bool listens(const struct real_cluster *cluster, size_t node, uint16_t port)
{
    struct address address = *cluster_private_address(cluster, node);
    address_set_port(&address, port);
    return census_listens(localhost_of(cluster)->census, node, &address);
}

static bool take_failed_daemon(const struct real_cluster *cluster, size_t node,
                               char name[RULESET_NAME_MAX], int *status)
{
    struct census_exit exit;
    bool has_failed = census_take_failed_daemon(localhost_of(cluster)->census, node, &exit);
    memcpy(name, exit.program, sizeof(exit.program));
    *status = exit.status;
    return has_failed;
}

static bool has_processes(const struct real_cluster *cluster, size_t node)
{
    return census_has_processes(localhost_of(cluster)->census, node);
}

static bool was_stopped(const struct real_cluster *cluster, size_t node)
{
    return census_was_stopped(localhost_of(cluster)->census, node);
}

const struct cluster_backend backend_localhost = {
    .nodes = &nodes_localhost,
    .state_size = sizeof(struct localhost),
    .acquire = acquire,
    .connect = cluster_start_severd,
    .build = build,
    .end_processes = end_processes,
    .release = release,
    .describe = describe,
    .describe_access = describe_access,
    .go_to_node = go_to_node,
    .go_to_client = cluster_lab_go_to_client,
    .append_clients = cluster_lab_append_clients,
    .useless = cluster_lab_useless,
    .start = localhost_start,
    .launch = localhost_launch,
    .listens = listens,
    .was_stopped = was_stopped,
    .has_processes = has_processes,
    .take_failed_daemon = take_failed_daemon,
    .check_restarts = discovery_check_restarts,
    .refuse_step = localhost_refuse_step,
    .warn_of_bypasses = localhost_warn_of_bypasses,
};
