/* Decides when the nodes are ready. That does not depend on logs: each node must pass its health
 * check, and respond to a direct request, as clients need. find_obstacle makes that decision for
 * the start of a run, for `severctl wait ready` and for `severctl status`. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "chaos/cluster/cold_standby.h"
#include "chaos/cluster/condition.h"
#include "chaos/cluster/credentials.h"
#include "chaos/cluster/internal.h"
#include "chaos/cluster/observer.h"
#include "chaos/driver/driver.h"
#include "chaos/driver/external/programs.h"
#include "chaos/experiment/experiment.h"
#include "chaos/experiment/image.h"
#include "chaos/experiment/type.h"
#include "proxy/base/monotonic.h"

#define PORTS_WAIT_NS (10 * NS_PER_S)
#define LISTEN_WAIT_NS (3 * NS_PER_S)
#define QUERY_TIMEOUT_NS (500 * NS_PER_MS)
enum { READY_PAUSE_MS = 20 };

enum purpose {
    FOR_START, /* The start of a run has its own time limits for ports and restarts. */
    FOR_WAIT,
    FOR_SURVEY, /* A wrap keeps asking, so it prefers what is known to a new request. */
};

struct inquiry {
    struct real_cluster *cluster;
    size_t node;
    enum purpose purpose;
    struct observer *observer; /* This may be NULL. */
    bool was_ready;            /* the result of the previous inquiry */
    bool is_last;              /* The wait ends after this inquiry. */
    struct text status;        /* the node's answer, if it was asked */
};

enum obstacle {
    OBSTACLE_NONE,
    OBSTACLE_RESTART,
    OBSTACLE_HEALTH,
    OBSTACLE_PORTS,
    OBSTACLE_PING, /* From here on, the node has been asked. */
    OBSTACLE_SILENCE,
    OBSTACLE_STATUS, /* The server's status gives the reason. */
    OBSTACLE_CLIENT, /* The user's client gives the reason. */
};

static bool status_has_line(struct real_cluster *cluster, size_t node, const char *line)
{
    struct text info = {0};
    bool result = cluster_query_info(cluster, node, QUERY_TIMEOUT_NS, &info) == 0 &&
                  resp_info_has_line(text_get(&info), info.length, line);
    text_free(&info);
    return result;
}

static bool lacks_system(const struct real_cluster *cluster)
{
    const struct experiment_cluster *section = &cluster->experiment->cluster;
    return system_type_of(section->system)->answers_by_program && !section->has_system;
}

bool cluster_is_watched_by_listener(const struct real_cluster *cluster, size_t node)
{
    const struct experiment_cluster *section = &cluster->experiment->cluster;
    bool has_ports = experiment_node_has_ports(section, node);
    return !cluster_is_queried(cluster, node) ||
           (!section->has_system &&
            (section->is_stack
                 ? cluster->nodes[node].health.arguments || !has_ports
                 : (cluster->experiment->workload.is_absent || section->localhost) && !has_ports));
}

static bool is_idle_on_purpose(const struct real_cluster *cluster, size_t node)
{
    return cluster->nodes[node].is_on_standby || cluster->nodes[node].service.is_finished;
}

/* Discovery has already waited until the servers stopped opening ports. */
static bool was_found_with_udp(struct real_cluster *cluster, size_t node)
{
    return cluster->experiment->cluster.localhost && cluster_udp_ports_are_open(cluster, node);
}

/* A server with both protocols often opens its UDP port first, so TCP gets time to follow at the
 * node's first start. */
static bool serves_only_udp(struct real_cluster *cluster, size_t index)
{
    struct cluster_node *node = &cluster->nodes[index];
    if (cluster->type->adopts_nodes || atomic_load(&node->has_opened_tcp))
        return false;
    bool is_idle = cluster->experiment->workload.is_absent;
    bool has_waited = atomic_load(&node->has_served_udp) ||
                      monotonic_now_ns() >= atomic_load(&node->since_ns) + LISTEN_WAIT_NS;
    bool serves = ((has_waited || is_idle) && was_found_with_udp(cluster, index)) ||
                  (has_waited && is_idle && cluster_any_udp_port_is_open(cluster, index));
    if (serves)
        atomic_store(&node->has_served_udp, true);
    return serves;
}

/* A client that only asks for the role cannot tell whether the server has started. */
static bool is_closed_on_localhost(struct real_cluster *cluster, size_t node, uint64_t timeout_ns)
{
    const struct experiment_cluster *section = &cluster->experiment->cluster;
    return section->localhost && experiment_node_has_ports(section, node) &&
           !cluster_any_port_is_open(cluster, node, timeout_ns) &&
           !cluster_any_udp_port_is_open(cluster, node);
}

/* A client without `ready`, `read` or `final` cannot tell whether the server has started. Neither
 * can a calibrated read, for which an absent key looks like an error. */
static bool is_client_blind(const struct real_cluster *cluster)
{
    const bool *answers = cluster->programs ? programs_client(cluster->programs)->answers : NULL;
    if (!answers || lacks_system(cluster) || answers[EXPERIMENT_REQUEST_READY])
        return false;
    return programs_client(cluster->programs)->calibrates ||
           (!answers[EXPERIMENT_REQUEST_READ] && !answers[EXPERIMENT_REQUEST_FINAL]);
}

/* A run must notice a former leader that hangs at its start, so a possibility is not enough. */
static bool has_returned_to_standby(struct real_cluster *cluster, size_t node)
{
    if (!is_client_blind(cluster) || !atomic_load(&cluster->nodes[node].led_ns))
        return false;
    if (cluster_node_state(cluster, node) != CLUSTER_RUNNING ||
        cluster->nodes[node].restart_ns != 0)
        return false;
    if (cluster_find_open_port(cluster, node) ||
        cold_standby_classify(cluster, node) != COLD_STANDBY_LIKELY)
        return false;
    cold_standby_set(cluster, node, true);
    return true;
}

/* The nodes may run different programs, so each needs only one of the cluster's ports. */
bool cluster_node_serves(struct real_cluster *cluster, size_t node, uint64_t timeout_ns)
{
    if (is_idle_on_purpose(cluster, node))
        return true;
    if (cluster->nodes[node].restart_ns != 0 &&
        stack_find_restart_dependencies(cluster->experiment, node))
        return false;
    if (cluster_is_watched_by_listener(cluster, node))
        return !cluster->nodes[node].must_listen || cluster_listens(cluster, node, timeout_ns);
    if (has_returned_to_standby(cluster, node))
        return true;
    if (is_client_blind(cluster) && cluster_has_lost_role(cluster, node) &&
        experiment_node_has_ports(&cluster->experiment->cluster, node) &&
        !cluster_any_port_is_open(cluster, node, timeout_ns))
        return false;
    if (!lacks_system(cluster))
        return !is_closed_on_localhost(cluster, node, timeout_ns) &&
               cluster_node_responds(cluster, node, timeout_ns);
    if (!cluster_any_port_is_open(cluster, node, timeout_ns))
        return serves_only_udp(cluster, node);
    atomic_store(&cluster->nodes[node].has_opened_tcp, true);
    return true;
}

bool cluster_node_is_closed(struct real_cluster *cluster, size_t node, uint64_t timeout_ns)
{
    return cluster_node_state(cluster, node) == CLUSTER_RUNNING &&
           experiment_node_has_ports(&cluster->experiment->cluster, node) &&
           !cluster_any_port_is_open(cluster, node, timeout_ns) &&
           !cluster_node_serves(cluster, node, timeout_ns);
}

void cluster_forget_readiness(struct real_cluster *cluster, size_t node)
{
    if (cluster_programs(cluster))
        atomic_store(&cluster->nodes[node].since_ns, monotonic_now_ns());
}

void cluster_retest_replicas(struct real_cluster *cluster, bool retests)
{
    programs_retest_replicas(cluster_programs(cluster), retests);
}

bool cluster_has_lost_role(struct real_cluster *cluster, size_t node)
{
    struct text info = {0};
    struct observer_state state = {0};
    if (!cluster_programs(cluster) || is_idle_on_purpose(cluster, node) ||
        !atomic_load(&cluster->nodes[node].has_reported_role))
        return false;
    if (cluster_query_info(cluster, node, QUERY_TIMEOUT_NS, &info) == 0)
        observer_parse(text_get(&info), info.length, &state);
    text_free(&info);
    return !state.role[0] && !has_returned_to_standby(cluster, node);
}

static bool reports_ready(const struct real_cluster *cluster)
{
    return system_type_of(cluster->experiment->cluster.system)->reports_ready &&
           !lacks_system(cluster);
}

/* An image's ports say nothing about a node that runs another of its programs. */
static bool runs_server_of_image(const struct experiment_launch *launch,
                                 const json_t *configuration)
{
    const char *usual = json_string_value(json_array_get(json_object_get(configuration, "Cmd"), 0));
    const char *program = launch->command.count ? launch->command.items[0] : NULL;
    const char *argument = launch->command.count > 1 ? launch->command.items[1] : "-", *port;
    json_t *unused;
    bool has_tcp = false;
    json_object_foreach(json_object_get(configuration, "ExposedPorts"), port, unused) has_tcp |=
        !strstr(port, "/udp");
    /* If the image's command has arguments, others may select another script. */
    bool has_options =
        argument[0] == '-' && json_array_size(json_object_get(configuration, "Cmd")) == 1;
    return has_tcp && !launch->image->has_entrypoint &&
           (!program || program[0] == '-' || (usual && strcmp(program, usual) == 0 && has_options));
}

/* The entry points of databases prepare their data with a temporary server, which passes health
 * checks but is not on the network. The wait is limited, because a port may never open. */
static bool is_initializing(struct real_cluster *cluster, size_t index)
{
    const struct experiment_cluster *section = &cluster->experiment->cluster;
    const struct cluster_node *node = &cluster->nodes[index];
    return section->is_stack && index < cluster->node_count &&
           (section->launches[index].settings.ports ||
            runs_server_of_image(&section->launches[index], node->image_configuration)) &&
           monotonic_now_ns() < atomic_load(&node->since_ns) + section->ready_within_ns / 2 &&
           !cluster_listens(cluster, index, QUERY_TIMEOUT_NS);
}

/* A witness or a worker may never open a TCP port, so the wait for one is short, unless others wait
 * for it by name. A health check that has passed ends the wait too. */
static bool has_listener_started(struct real_cluster *cluster, size_t index, enum purpose purpose)
{
    struct cluster_node *node = &cluster->nodes[index];
    bool listens = cluster_listens(cluster, index, QUERY_TIMEOUT_NS);
    if (listens && purpose != FOR_SURVEY)
        node->must_listen = true;
    if (listens || node->health.arguments || was_found_with_udp(cluster, index))
        return true;
    if (node_set_has(cluster->experiment->cluster.order.must_listen, index))
        node->must_listen = true;
    return !node->must_listen &&
           monotonic_now_ns() >= atomic_load(&node->since_ns) + LISTEN_WAIT_NS;
}

static bool has_leader(struct real_cluster *cluster)
{
    for (size_t i = 0; i < cluster->node_count; i++) {
        if (status_has_line(cluster, i, cluster->experiment->cluster.leader_line))
            return true;
    }
    return false;
}

/* Reads the list of sockets, except that a privileged node may serve a port without one. */
static bool has_listening_port(struct real_cluster *cluster, size_t node)
{
    return cluster_find_open_port(cluster, node) ||
           (cluster->experiment->cluster.privileged &&
            cluster_any_port_is_open(cluster, node, NS_PER_MS));
}

/* Returns whether the node has ports, none of which is open. */
static bool has_only_closed_ports(struct real_cluster *cluster, size_t node)
{
    const struct experiment_cluster *section = &cluster->experiment->cluster;
    if (cluster->type->adopts_nodes || !experiment_node_has_ports(section, node) ||
        cluster_is_watched_by_listener(cluster, node))
        return false;
    return !has_listening_port(cluster, node) && !cluster_any_udp_port_is_open(cluster, node);
}

/* A client that only asks for the role calls every node ready, so the ports decide. A standby may
 * open none until it leads, and therefore counts as ready after the time that a run gives it. */
static bool is_awaited_by_port(struct real_cluster *cluster, size_t node)
{
    const struct experiment_cluster *section = &cluster->experiment->cluster;
    struct observer_state state = {0};
    struct text info = {0};
    bool has_ports = experiment_node_has_ports(section, node);
    if (!is_client_blind(cluster) || is_idle_on_purpose(cluster, node) ||
        !cluster_is_queried(cluster, node) || cluster->nodes[node].health.arguments ||
        (has_ports ? !has_only_closed_ports(cluster, node) : !section->leader_line))
        return false;
    (void)cluster_query_info(cluster, node, 0, &info);
    observer_parse(text_get(&info), info.length, &state);
    bool leads = nemesis_info_leads(section, &info, &(uint64_t){0});
    text_free(&info);
    bool is_new = monotonic_now_ns() < atomic_load(&cluster->nodes[node].since_ns) + PORTS_WAIT_NS;
    if (!has_ports)
        return is_new && !state.role[0] && !cluster_listens(cluster, node, 0);
    return is_new || leads || !state.role[0];
}

/* ---- the decision ---------------------------------------------------------------------------- */

static bool has_open_port(const struct inquiry *self)
{
    bool is_open = self->purpose == FOR_SURVEY
                       ? has_listening_port(self->cluster, self->node)
                       : cluster_any_port_is_open(self->cluster, self->node, QUERY_TIMEOUT_NS);
    if (is_open)
        atomic_store(&self->cluster->nodes[self->node].has_opened_tcp, true);
    return is_open;
}

static bool has_line(const struct text *status, const char *line)
{
    return resp_info_has_line(text_get(status), status->length, line);
}

/* The observer keeps its connection, so it cannot show that a server accepts new clients. Its
 * answer only spares a request to a node that hangs, or that was ready and has not changed. */
static enum obstacle ask_server(struct inquiry *self)
{
    struct real_cluster *cluster = self->cluster;
    if (self->purpose != FOR_START && has_only_closed_ports(cluster, self->node))
        return OBSTACLE_PORTS;
    int code = self->observer ? observer_read_status(self->observer, self->node, &self->status) : 0;
    if (code == -ETIMEDOUT)
        return OBSTACLE_SILENCE;
    if (code == 0 && self->was_ready && !has_line(&self->status, "ready:0"))
        return OBSTACLE_NONE;
    text_clear(&self->status);
    if (!reports_ready(cluster) && cluster_node_responds(cluster, self->node, QUERY_TIMEOUT_NS))
        return OBSTACLE_NONE;
    code = cluster_query_info(cluster, self->node, QUERY_TIMEOUT_NS, &self->status);
    char refusal[CONDITION_TEXT_MAX];
    if (code == 0 && reports_ready(cluster))
        return has_line(&self->status, "ready:1") ? OBSTACLE_NONE : OBSTACLE_STATUS;
    if (resp_info_field(text_get(&self->status), self->status.length, "refused", refusal,
                        sizeof(refusal)))
        return OBSTACLE_STATUS;
    return reports_ready(cluster) ? OBSTACLE_SILENCE : OBSTACLE_PING;
}

/* A client remembers that its node was ready, so it is asked again when the ports close. If it only
 * asks for the role, nothing but that request can show that the node hangs. */
static enum obstacle ask_client(struct inquiry *self)
{
    struct real_cluster *cluster = self->cluster;
    size_t node = self->node;
    bool has_started = self->purpose != FOR_START, is_blind = is_client_blind(cluster);
    if (self->purpose == FOR_SURVEY && !has_open_port(self) && !is_blind &&
        atomic_exchange(&cluster->nodes[node].has_opened_tcp, false))
        cluster_forget_readiness(cluster, node);
    if (has_started && is_awaited_by_port(cluster, node))
        return OBSTACLE_PORTS;
    uint64_t timeout_ns = self->purpose == FOR_SURVEY ? 0 : QUERY_TIMEOUT_NS;
    bool is_silent = cluster_query_info(cluster, node, timeout_ns, &self->status) < 0 ||
                     (has_started && has_line(&self->status, "silent:1"));
    if (!is_silent && has_line(&self->status, "ready:1"))
        return OBSTACLE_NONE;
    if (has_started && has_only_closed_ports(cluster, node))
        return OBSTACLE_PORTS;
    return is_silent ? OBSTACLE_SILENCE : OBSTACLE_CLIENT;
}

static enum obstacle find_own_obstacle(struct inquiry *self)
{
    struct real_cluster *cluster = self->cluster;
    const struct experiment_cluster *section = &cluster->experiment->cluster;
    size_t node = self->node;
    if (is_idle_on_purpose(cluster, node))
        return OBSTACLE_NONE;
    if (self->purpose != FOR_START && cluster->nodes[node].restart_ns != 0)
        return OBSTACLE_RESTART;
    /* A spare may be unable to respond to its clients before it is added. */
    if (cluster->members && node >= cluster->node_count - section->membership.spares)
        return has_open_port(self) ? OBSTACLE_NONE : OBSTACLE_PORTS;
    if (is_initializing(cluster, node))
        return OBSTACLE_PORTS;
    if (!(self->purpose == FOR_SURVEY ? health_follow : health_has_passed)(cluster, node))
        return OBSTACLE_HEALTH;
    if (cluster_is_watched_by_listener(cluster, node)) {
        if (!has_listener_started(cluster, node, self->purpose))
            return OBSTACLE_PORTS;
        return cluster_is_sentinel(cluster, node) ? ask_server(self) : OBSTACLE_NONE;
    }
    if (lacks_system(cluster))
        return has_open_port(self) || serves_only_udp(cluster, node) ? OBSTACLE_NONE
                                                                     : OBSTACLE_PORTS;
    if (section->localhost && experiment_node_has_ports(section, node) && !has_open_port(self) &&
        !cluster_any_udp_port_is_open(cluster, node))
        return OBSTACLE_PORTS;
    enum obstacle obstacle = cluster->programs ? ask_client(self) : ask_server(self);
    if (obstacle == OBSTACLE_STATUS || obstacle == OBSTACLE_CLIENT)
        cluster_try_next_login(cluster, node);
    return obstacle;
}

/* Returns whether the node's ports are closed, and no request but that for its role is known. */
static bool is_known_only_by_role(struct real_cluster *cluster, size_t node)
{
    if (!cluster->experiment->cluster.leader_line || is_idle_on_purpose(cluster, node))
        return false;
    return is_client_blind(cluster) && has_only_closed_ports(cluster, node);
}

/* A node that may be a slow follower first gets time to open its ports. A client that can tell
 * whether its server is ready has the last word. */
static bool is_cold_standby(const struct inquiry *self)
{
    struct real_cluster *cluster = self->cluster;
    const struct cluster_node *node = &cluster->nodes[self->node];
    if (!is_known_only_by_role(cluster, self->node))
        return false;
    enum cold_standby kind = cold_standby_classify(cluster, self->node);
    if (kind != COLD_STANDBY_POSSIBLE)
        return kind == COLD_STANDBY_LIKELY;
    return self->is_last || atomic_load(&node->was_cold_standby) ||
           monotonic_now_ns() >= atomic_load(&node->since_ns) + PORTS_WAIT_NS;
}

static enum obstacle find_obstacle(struct inquiry *self)
{
    enum obstacle obstacle = find_own_obstacle(self);
    if (obstacle == OBSTACLE_PORTS && is_cold_standby(self))
        obstacle = OBSTACLE_NONE;
    if (self->purpose != FOR_START)
        cold_standby_set(self->cluster, self->node,
                         obstacle == OBSTACLE_NONE &&
                             is_known_only_by_role(self->cluster, self->node));
    return obstacle;
}

void cluster_find_standbys(struct real_cluster *cluster, node_set ready)
{
    for (size_t node = 0; node < cluster->node_count; node++)
        cold_standby_set(cluster, node,
                         node_set_has(ready, node) && is_known_only_by_role(cluster, node));
}

static bool is_ready(struct real_cluster *cluster, size_t node)
{
    struct inquiry inquiry = {.cluster = cluster, .node = node, .purpose = FOR_START};
    enum obstacle obstacle = find_obstacle(&inquiry);
    text_free(&inquiry.status);
    return obstacle == OBSTACLE_NONE;
}

/* ---- the explanation ------------------------------------------------------------------------- */

/* Appends a phrase that follows the node's name, or the client's own words for OBSTACLE_CLIENT. */
static void explain(const struct inquiry *self, enum obstacle obstacle, struct text *why)
{
    struct real_cluster *cluster = self->cluster;
    const struct error *failure = &cluster->nodes[self->node].health.attempt.failure;
    const char *status = text_get(&self->status);
    char reason[ERROR_MESSAGE_MAX / 2];
    if (obstacle == OBSTACLE_RESTART)
        text_append(why, "is waiting for its restart");
    else if (obstacle == OBSTACLE_HEALTH)
        text_append(why, "is not healthy: %s",
                    failure->code ? failure->message : "the health check has not finished");
    else if (obstacle == OBSTACLE_PORTS && !cluster->type->adopts_nodes &&
             cluster_any_udp_port_is_open(cluster, self->node))
        text_append(why, "has opened a UDP port, but no TCP port");
    else if (obstacle == OBSTACLE_PORTS)
        cluster_explain_closed_ports(cluster, self->node, why);
    else if (obstacle == OBSTACLE_PING)
        text_append(why, "does not answer PING");
    else if (obstacle == OBSTACLE_SILENCE)
        text_append(why, "does not answer");
    else if (resp_info_field(status, self->status.length, "refused", reason, sizeof(reason)))
        text_append(why, "answers %s", reason);
    else if (resp_info_field(status, self->status.length, "waiting", reason, sizeof(reason)))
        text_append(why, "%s%s", obstacle == OBSTACLE_CLIENT ? "" : "is waiting for ", reason);
    else
        text_append(why, "is still starting");
}

static void append_advice(const struct inquiry *self, enum obstacle obstacle, struct text *why)
{
    const struct real_cluster *cluster = self->cluster;
    if (obstacle >= OBSTACLE_PING && !has_line(&self->status, "ready:0") &&
        cluster->experiment->cluster.is_stack && !cluster->programs &&
        !cluster_is_watched_by_listener(cluster, self->node))
        text_append(why, "; if it runs another kind of server, list it in 'without_clients'");
    if (obstacle == OBSTACLE_PING && cluster->experiment->cluster.has_default_system &&
        cluster->experiment->cluster.localhost)
        text_append(why, "; unless it runs raftkv, add a 'system', 'probes' or 'workload: {}'");
    if (cluster->type->adopts_nodes)
        text_append(why,
                    "; sever contacts it at %s (if it is not a server of the cluster, leave it out "
                    "of '%s')",
                    cluster_node_address(cluster, self->node), cluster->type->targets_key);
}

/* Turns the obstacle into an error, with advice and the end of the relevant log. */
[[nodiscard]]
static int report(const struct inquiry *self, enum obstacle obstacle, struct error *error)
{
    struct real_cluster *cluster = self->cluster;
    const struct cluster_node *node = &cluster->nodes[self->node];
    bool is_unhealthy = obstacle == OBSTACLE_HEALTH;
    const char *log_path = is_unhealthy ? node->health.log_path : node->log_path;
    struct text why = {0};
    if (!is_unhealthy && obstacle != OBSTACLE_STATUS && node->early_restarts && node->status == 0) {
        text_append(&why,
                    "keeps exiting with status 0, and its restart policy keeps starting it: "
                    "if it is a periodic job, list it in the cluster's 'jobs' to run it once");
    } else {
        if (obstacle >= OBSTACLE_SILENCE)
            text_append(&why, "is not ready: %s", obstacle == OBSTACLE_CLIENT ? "" : "it ");
        explain(self, obstacle, &why);
    }
    append_advice(self, obstacle, &why);
    error_set(error, -ETIMEDOUT, "%s %s", cluster_node_name(cluster, self->node), text_get(&why));
    text_clear(&why);
    if (!cluster->type->adopts_nodes)
        text_append(&why, " (its log: %s%s)", log_path,
                    cluster->programs && !is_unhealthy && !lacks_system(cluster)
                        ? "; see also clients.log in the same directory"
                        : "");
    cluster_append_log_tail(cluster, log_path, &why);
    error_append_details(error, "%s", text_get(&why));
    if (!is_unhealthy)
        cluster_explain_busy_port(cluster, self->node, error);
    text_free(&why);
    return -ETIMEDOUT;
}

[[nodiscard]]
static int report_not_ready(struct real_cluster *cluster, size_t node, struct error *error)
{
    struct inquiry inquiry = {.cluster = cluster, .node = node, .purpose = FOR_START};
    int code = report(&inquiry, find_obstacle(&inquiry), error);
    text_free(&inquiry.status);
    return code;
}

/* ---- the start of a cluster ------------------------------------------------------------------ */

/* Returns whether its ports show that a node is ready for others to join. A client's check of the
 * whole cluster cannot pass yet, and most servers open their port once they work. */
static bool starts_by_port(const struct real_cluster *cluster, size_t node)
{
    const struct experiment_cluster *section = &cluster->experiment->cluster;
    return experiment_node_has_ports(section, node) && !lacks_system(cluster) &&
           (!section->has_system || system_type_of(section->system)->answers_by_program);
}

bool cluster_has_started(struct real_cluster *cluster, size_t node)
{
    if (is_idle_on_purpose(cluster, node))
        return true;
    if (is_initializing(cluster, node))
        return false;
    if (cluster->nodes[node].health.arguments)
        return health_has_passed(cluster, node);
    if (cluster_is_watched_by_listener(cluster, node))
        return has_listener_started(cluster, node, FOR_START);
    if (!starts_by_port(cluster, node))
        cluster_try_next_login(cluster, node);
    return starts_by_port(cluster, node) ? cluster_ports_are_open(cluster, node, QUERY_TIMEOUT_NS)
                                         : cluster_node_serves(cluster, node, QUERY_TIMEOUT_NS);
}

[[nodiscard]]
static int report_closed_ports(const struct real_cluster *cluster, size_t node, struct error *error)
{
    struct text tail = {0};
    cluster_append_log_tail(cluster, cluster->nodes[node].log_path, &tail);
    error_set(error, -ETIMEDOUT, "%s has not opened all of its ports",
              cluster_node_name(cluster, node));
    error_append_details(error, " (its log: %s)%s", cluster->nodes[node].log_path, text_get(&tail));
    cluster_explain_busy_port(cluster, node, error);
    text_free(&tail);
    return -ETIMEDOUT;
}

int cluster_report_not_started(struct real_cluster *cluster, size_t node, struct error *error)
{
    return starts_by_port(cluster, node) && !cluster->nodes[node].health.arguments
               ? report_closed_ports(cluster, node, error)
               : report_not_ready(cluster, node, error);
}

/* Reports that there is no leader, with the role of each node that has one. */
[[nodiscard]]
static int report_no_leader(struct real_cluster *cluster, struct error *error)
{
    struct text roles = {0};
    for (size_t i = 0; i < cluster->node_count; i++) {
        struct text info = {0};
        char role[100] = "";
        (void)cluster_query_info(cluster, i, QUERY_TIMEOUT_NS, &info);
        if (resp_info_field(text_get(&info), info.length, "role", role, sizeof(role)) ||
            resp_info_field(text_get(&info), info.length, "no_role", role, sizeof(role)))
            text_append(&roles, "%s%s: %s", roles.length ? "; " : "", cluster_node_name(cluster, i),
                        role);
        text_free(&info);
    }
    error_set(error, -ETIMEDOUT, "there is no leader: no node reports %s%s%s%s",
              cluster->experiment->cluster.leader_line, roles.length ? " (" : "", text_get(&roles),
              roles.length ? ")" : "");
    text_free(&roles);
    return -ETIMEDOUT;
}

/* Nodes are asked in turn, so this is an upper bound. */
static void note_ready(struct real_cluster *cluster, size_t index)
{
    struct cluster_node *node = &cluster->nodes[index];
    if (!node->start_ns)
        credentials_learn_processes(&node->process);
    if (!node->start_ns && !cluster->type->adopts_nodes && atomic_load(&node->since_ns))
        node->start_ns = monotonic_now_ns() - atomic_load(&node->since_ns);
}

void cluster_await_ports(struct real_cluster *cluster, node_set nodes)
{
    const struct experiment_cluster *section = &cluster->experiment->cluster;
    struct cluster_wait wait = {.what = "waiting for the ports of all nodes"};
    uint64_t until_ns = monotonic_now_ns() + PORTS_WAIT_NS;
    if (!cluster->programs ||
        programs_client(cluster->programs)->answers[EXPERIMENT_REQUEST_READY] ||
        cluster->type->adopts_nodes)
        return;
    for (size_t i = 0; i < cluster->node_count - section->membership.spares; i++) {
        uint64_t began_ns = monotonic_now_ns();
        while (node_set_has(nodes, i) && !cluster_any_port_is_open(cluster, i, QUERY_TIMEOUT_NS)) {
            cluster_report_wait(cluster, &wait);
            if (monotonic_now_ns() >= until_ns || cluster->owned->has_exited(&cluster->nodes[i]) ||
                cluster_pause(cluster, READY_PAUSE_MS, NULL) < 0)
                return;
        }
        cluster->nodes[i].start_ns += monotonic_now_ns() - began_ns;
    }
}

uint64_t cluster_node_start_ns(const struct real_cluster *cluster, size_t node)
{
    return cluster->nodes[node].start_ns;
}

int cluster_wait_ready(struct real_cluster *cluster, bool needs_leader, uint64_t deadline_ns,
                       struct error *error)
{
    needs_leader = needs_leader && cluster->experiment->cluster.leader_line;
    size_t ready = 0; /* The nodes before this index are ready. */
    /* The wait for open ports has its own limit, because a port may be for UDP or never open. */
    uint64_t ports_until_ns = is_client_blind(cluster) ? monotonic_now_ns() + PORTS_WAIT_NS : 0;
    for (;;) {
        int code = cluster_check_alive(cluster, error);
        if (code < 0)
            return code;
        cluster_find_sentinels(cluster, QUERY_TIMEOUT_NS);
        bool by_port = monotonic_now_ns() < ports_until_ns && monotonic_now_ns() < deadline_ns;
        while (ready < cluster->node_count && is_ready(cluster, ready) &&
               (!by_port || !cluster_is_queried(cluster, ready) ||
                cluster_ports_are_open(cluster, ready, QUERY_TIMEOUT_NS)))
            note_ready(cluster, ready++);
        if (ready == cluster->node_count && (!needs_leader || has_leader(cluster)))
            return 0;
        if (!by_port && monotonic_now_ns() >= deadline_ns)
            return ready < cluster->node_count ? report_not_ready(cluster, ready, error)
                                               : report_no_leader(cluster, error);
        code = cluster_pause(cluster, READY_PAUSE_MS, error);
        if (code < 0)
            return code;
    }
}

/* ---- the condition of a node ----------------------------------------------------------------- */

void cluster_doubt_readiness(struct real_cluster *cluster, size_t node, bool asks_client)
{
    health_doubt(&cluster->nodes[node].health);
    if (asks_client && cluster->programs && !cluster_is_watched_by_listener(cluster, node) &&
        programs_client(cluster->programs)->answers[EXPERIMENT_REQUEST_READY])
        cluster_forget_readiness(cluster, node);
}

static bool is_known_role(const char *role)
{
    static const char *const roles[] = {"follower", "candidate", "replica", "secondary", "standby",
                                        "slave",    "backup",    "learner", "observer"};
    for (size_t i = 0; i < sizeof(roles) / sizeof(roles[0]); i++)
        if (strcmp(role, roles[i]) == 0)
            return true;
    return false;
}

void cluster_find_role(struct real_cluster *cluster, struct observer *observer, size_t node,
                       struct cluster_condition *condition)
{
    const struct experiment_cluster *section = &cluster->experiment->cluster;
    char reason[CONDITION_TEXT_MAX - 32];
    struct text info = {0};
    condition->role[0] = condition->role_problem[0] = '\0';
    if (observer && (section->leader_line || cluster->store_roles.nodes))
        observer_read_status(observer, node, &info);
    if (!resp_info_has_line(text_get(&info), info.length, "silent:1"))
        resp_info_field(text_get(&info), info.length, "role", condition->role,
                        sizeof(condition->role));
    if (atomic_load(&cluster->nodes[node].is_cold_standby))
        snprintf(condition->role_problem, CONDITION_TEXT_MAX, COLD_STANDBY_TEXT);
    else if (resp_info_field(text_get(&info), info.length, "no_role", reason, sizeof(reason)))
        snprintf(condition->role_problem, CONDITION_TEXT_MAX, "reports no role: %s", reason);
    else if (cluster_role_programs(cluster) && condition->role[0] &&
             !is_known_role(condition->role) && !nemesis_info_leads(section, &info, &(uint64_t){0}))
        snprintf(condition->role_problem, CONDITION_TEXT_MAX,
                 "reports the unknown role '%s': a leader must report %s", condition->role,
                 section->leader_line ?: "");
    text_free(&info);
}

static enum obstacle update_condition(struct inquiry *self, struct cluster_condition *condition)
{
    struct text why = {0};
    condition->checked_ns = monotonic_now_ns();
    enum obstacle obstacle = find_obstacle(self);
    if (obstacle == OBSTACLE_NONE)
        self->cluster->nodes[self->node].seen_ready_ns = monotonic_now_ns();
    else
        explain(self, obstacle, &why);
    snprintf(condition->obstacle, CONDITION_TEXT_MAX, "%s%s",
             obstacle == OBSTACLE_CLIENT ? "does not serve: " : "", text_get(&why));
    text_free(&why);
    return obstacle;
}

void cluster_follow_readiness(struct real_cluster *cluster, struct observer *observer, size_t node,
                              struct cluster_condition *condition)
{
    struct inquiry inquiry = {.cluster = cluster,
                              .node = node,
                              .purpose = FOR_SURVEY,
                              .observer = observer,
                              .was_ready = condition->checked_ns && !condition->obstacle[0]};
    update_condition(&inquiry, condition);
    text_free(&inquiry.status);
}

int cluster_check_readiness(struct real_cluster *cluster, size_t node, bool is_last,
                            struct cluster_condition *condition, struct error *error)
{
    struct inquiry inquiry = {
        .cluster = cluster, .node = node, .purpose = FOR_WAIT, .is_last = is_last};
    enum obstacle obstacle = update_condition(&inquiry, condition);
    int code = obstacle == OBSTACLE_NONE ? 0 : report(&inquiry, obstacle, error);
    text_free(&inquiry.status);
    return code;
}
