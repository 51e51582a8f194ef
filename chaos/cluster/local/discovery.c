#include "chaos/cluster/local/discovery.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "chaos/cluster/credentials.h"
#include "chaos/cluster/local/disks.h"
#include "chaos/cluster/local/localhost_internal.h"
#include "chaos/cluster/local/procfile_nodes.h"
#include "chaos/experiment/members.h"
#include "chaos/localhost/daemons.h"
#include "chaos/localhost/launcher.h"
#include "chaos/process/log_tail.h"
#include "chaos/process/proc.h"
#include "chaos/process/view_limits.h"
#include "proxy/base/minmax.h"

/* Servers that open their ports within the first of these times are numbered together. A launcher
 * that is still at work gets one of the other two after its latest server. */
#define QUIET_NS (700 * NS_PER_MS)
#define BUSY_WRAP_NS (5 * NS_PER_S)
#define LATE_PORT_NS (10 * NS_PER_S)
#define BUSY_RUN_NS (15 * NS_PER_S)
enum { PAUSE_MS = 50 };

void localhost_set_place(struct real_cluster *cluster, size_t node)
{
    struct experiment_cluster *section = localhost_of(cluster)->section;
    const struct experiment_server *server = &section->localhost->servers[node];
    struct template_place *place = &cluster->places[node];
    snprintf(place->own, sizeof(place->own), "%s",
             server->address[0] ? server->address : "127.0.0.1");
    memcpy(place->seen, place->own, sizeof(place->seen));
    section->launches[node].settings.has_ports = true;
    section->launches[node].settings.ports =
        (1U << (server->port_count - server->random_count)) - 1;
    cluster_set_addresses(cluster, node);
}

static size_t count_alike(const struct real_cluster *cluster, const char *program)
{
    const struct census_view *view = &localhost_of(cluster)->view;
    size_t count = 0;
    for (size_t i = 0; i < cluster->node_count; i++)
        count += view->nodes[i].is_found && strcmp(view->nodes[i].program, program) == 0;
    for (size_t i = 0; i < view->other_count; i++)
        count += strcmp(view->others[i].program, program) == 0;
    return count;
}

/* A helper is the only server of its kind, beside several of another. */
static bool is_helper(const struct real_cluster *cluster, const struct census_server *server)
{
    const struct census_view *view = &localhost_of(cluster)->view;
    bool has_twins = false;
    for (size_t i = 0; i < cluster->node_count; i++)
        has_twins |= count_alike(cluster, view->nodes[i].program) > 1;
    for (size_t i = 0; i < view->other_count; i++)
        has_twins |= count_alike(cluster, view->others[i].program) > 1;
    return server->is_shared || (has_twins && count_alike(cluster, server->program) < 2);
}

/* Such a node takes whichever server comes next. */
static bool is_vacant(const struct real_cluster *cluster, size_t node)
{
    const struct census_server *own = &localhost_of(cluster)->view.nodes[node];
    return !cluster->nodes[node].arguments && !own->serial && !own->server.port_count &&
           !own->server.argument[0] && !own->server.daemon_count;
}

static void choose_name(const struct experiment_cluster *section, const char *program, char *name)
{
    size_t length = 0;
    while (isalnum((unsigned char)program[length]))
        length++;
    snprintf(name, RULESET_NAME_MAX, "%.*s", (int)length, program);
    for (size_t i = 1; !experiment_can_name_node(section, name); i++)
        snprintf(name, RULESET_NAME_MAX, "n%zu", i);
}

/* The experiment must have the new node's name already. */
[[nodiscard]]
static int grow(struct real_cluster *cluster, struct error *error)
{
    size_t node = cluster->node_count;
    localhost_of(cluster)->section->node_count = ++cluster->node_count;
    return localhost_add_node(cluster, node, error) ?: cluster_begin_disk(cluster, node, error);
}

/* Further workers with the same program get the names worker2, worker3 and so on. */
int localhost_add_worker(struct real_cluster *cluster, const char *pattern, struct error *error)
{
    struct experiment_cluster *section = localhost_of(cluster)->section;
    char stem[RULESET_NAME_MAX / 2], name[RULESET_NAME_MAX];
    int length = 0;
    while (isalnum((unsigned char)pattern[length]))
        length++;
    snprintf(stem, sizeof(stem), "%.*s", length, pattern);
    if (!isalpha((unsigned char)*stem))
        snprintf(stem, sizeof(stem), "worker");
    snprintf(name, sizeof(name), "%s", stem);
    for (unsigned i = 2; !experiment_can_name_node(section, name); i++)
        snprintf(name, sizeof(name), "%s%u", stem, i);
    memcpy(section->nodes[cluster->node_count], name, sizeof(name));
    experiment_server_add_daemon(&section->localhost->servers[cluster->node_count], pattern);
    cluster_clients_free(cluster);
    return grow(cluster, error);
}

/* No fault would reach a server that is no node. */
[[nodiscard]]
static int refuse_further_servers(struct error *error)
{
    return error_set(error, -E2BIG,
                     "the cluster has more servers than the limit of %d nodes: start fewer of them",
                     EXPERIMENT_NODES_MAX);
}

[[nodiscard]]
static int take_server(struct real_cluster *cluster, const struct census_server *server, bool helps,
                       struct error *error)
{
    struct localhost *self = localhost_of(cluster);
    size_t node = 0;
    while (node < cluster->node_count && (server->is_shared || !is_vacant(cluster, node)))
        node++;
    if (node == cluster->node_count) {
        if (!self->grows)
            return 0;
        if (node == EXPERIMENT_NODES_MAX)
            return refuse_further_servers(error);
        choose_name(self->section, helps ? server->program : "", self->section->nodes[node]);
        int code = grow(cluster, error);
        if (code < 0)
            return code;
    }
    census_assign(self->census, server, node);
    self->view.nodes[node].serial = server->serial;
    return 0;
}

static bool has_changed(const struct real_cluster *cluster, size_t node)
{
    const struct localhost *self = localhost_of(cluster);
    const struct experiment_server *known = &self->section->localhost->servers[node];
    const struct census_server *now = &self->view.nodes[node];
    if (experiment_server_is_worker(known))
        return now->serial && !atomic_load(&cluster->nodes[node].since_ns);
    return now->is_found && (!atomic_load(&cluster->nodes[node].since_ns) ||
                             memcmp(known->ports, now->server.ports, sizeof(known->ports)) != 0 ||
                             strcmp(known->address, now->server.address) != 0);
}

int discovery_take(struct real_cluster *cluster, struct error *error)
{
    struct localhost *self = localhost_of(cluster);
    struct experiment_cluster *section = self->section;
    node_set helpers = 0;
    int code = 0;
    flock(self->gate, LOCK_EX);
    cluster_clients_free(cluster);
    for (int helps = 0; helps < 2; helps++)
        for (size_t i = 0; code == 0 && i < self->view.other_count; i++)
            if (is_helper(cluster, &self->view.others[i]) == helps)
                code = take_server(cluster, &self->view.others[i], helps, error);
    census_read(self->census, &self->view, &self->notices);
    code = code ?: localhost_follow_regrouping(cluster, error);
    for (size_t i = 0; code == 0 && i < cluster->node_count; i++) {
        const struct census_server *now = &self->view.nodes[i];
        if (now->is_found)
            section->localhost->servers[i] = now->server;
        localhost_set_place(cluster, i);
        cluster->nodes[i].must_listen |= now->server.random_count > 0;
        node_set_put(&helpers, i,
                     !section->localhost->servers[i].port_count || is_helper(cluster, now));
        if (now->serial && !atomic_load(&cluster->nodes[i].since_ns))
            code = cluster_start_node(cluster, i, error);
    }
    if (self->finds_helpers) {
        section->clientless = section->unqueried =
            helpers == node_set_all(cluster->node_count) ? 0 : helpers;
        section->non_voters = section->clientless | self->stated_non_voters;
    }
    procfile_nodes_classify(cluster);
    census_confirm(self->census);
    if (!self->grows)
        census_pin(self->census);
    code = code ?: cluster_clients_prepare(cluster, error);
    flock(self->gate, LOCK_UN);
    return code;
}

/* Returns the nodes whose address and port now belong to a server that has no node yet. That can
 * happen only within a process, because a port otherwise ties its process to its former node. */
static node_set find_replaced(const struct real_cluster *cluster)
{
    const struct census_view *view = &localhost_of(cluster)->view;
    node_set replaced = 0;
    for (size_t i = 0; i < cluster->node_count; i++) {
        const struct experiment_server *former = &view->nodes[i].server;
        for (size_t k = 0; k < view->other_count; k++) {
            const struct experiment_server *successor = &view->others[k].server;
            if (strcmp(former->address, successor->address) == 0 &&
                experiment_server_has_port(former, successor->ports[0]))
                replaced |= node_set_of(i);
        }
    }
    return replaced;
}

/* A test suite may start a new cluster for each test. The stopped nodes of the previous one would
 * then count towards the majority, and would soon leave no room for more. */
static void vacate_stopped_nodes(struct real_cluster *cluster)
{
    struct localhost *self = localhost_of(cluster);
    node_set all = node_set_all(cluster->node_count), stopped = 0;
    if (!self->section->localhost->is_suite || !self->view.other_count)
        return;
    for (size_t i = 0; i < cluster->node_count; i++)
        node_set_put(&stopped, i, cluster_node_state(cluster, i) == CLUSTER_DOWN);
    bool has_running_voter = all & ~stopped & ~self->section->non_voters;
    if (has_running_voter && cluster->node_count + self->view.other_count <= EXPERIMENT_NODES_MAX)
        stopped &= find_replaced(cluster);
    if (!stopped)
        return;
    for (; stopped; stopped &= stopped - 1)
        census_vacate(self->census, node_set_first(stopped));
    census_read(self->census, &self->view, &self->notices);
}

static bool read_news(struct real_cluster *cluster)
{
    struct localhost *self = localhost_of(cluster);
    census_read(self->census, &self->view, &self->notices);
    vacate_stopped_nodes(cluster);
    localhost_report_hosts(cluster);
    bool has_news = self->view.other_count;
    for (size_t i = 0; i < cluster->node_count; i++)
        has_news |= has_changed(cluster, i) || self->view.nodes[i].is_regrouped;
    return self->grows && has_news;
}

bool discovery_has_news(struct real_cluster *cluster)
{
    return read_news(cluster) &&
           monotonic_now_ns() >= localhost_of(cluster)->view.changed_ns + QUIET_NS;
}

bool discovery_is_pending(struct real_cluster *cluster)
{
    struct census *census = localhost_of(cluster)->census;
    bool is_pending = census_has_young_port(census) || read_news(cluster);
    for (size_t i = 0; i < cluster->node_count && !is_pending; i++)
        is_pending =
            census_is_running(census, i) == (cluster_node_state(cluster, i) == CLUSTER_DOWN);
    return is_pending;
}

/* ---- the start ------------------------------------------------------------------------------- */

/* Returns the first node that lacks its server or a daemon, or the number of nodes. */
static size_t find_missing(const struct real_cluster *cluster, bool is_patient)
{
    const struct localhost *self = localhost_of(cluster);
    size_t spare = 0, node = 0;
    for (size_t i = 0; i < self->view.other_count; i++)
        spare += !self->view.others[i].is_shared;
    for (; node < cluster->node_count; node++) {
        if (procfile_nodes_include(cluster, node)) /* It has had its own wait. */
            continue;
        if (census_find_missing_daemon(self->census, node) >= 0)
            break;
        if (experiment_server_is_worker(&self->section->localhost->servers[node])) {
            if (!self->view.nodes[node].serial)
                break;
            continue;
        }
        bool is_up = self->view.nodes[node].is_found && census_is_running(self->census, node);
        bool needs_no_port = cluster->nodes[node].arguments &&
                             (self->grows || node_set_has(self->section->clientless, node) ||
                              (!is_patient && cluster->experiment->workload.is_absent));
        if (is_vacant(cluster, node) ? !spare-- : !is_up && !needs_no_port)
            break;
    }
    return node;
}

/* Returns the pattern that has matched nothing although the node's server runs, or NULL. */
static const char *find_missing_daemon(const struct real_cluster *cluster, size_t node)
{
    const struct localhost *self = localhost_of(cluster);
    if (node == cluster->node_count)
        return NULL;
    const struct experiment_server *server = &self->section->localhost->servers[node];
    int index = census_find_missing_daemon(self->census, node);
    bool lacks_server =
        !experiment_server_is_worker(server) && !census_is_running(self->census, node);
    return index < 0 || lacks_server ? NULL : server->daemons[index];
}

[[nodiscard]]
static int report_absence(const struct real_cluster *cluster, int launcher_status,
                          struct error *error)
{
    const struct localhost *self = localhost_of(cluster);
    size_t node = find_missing(cluster, false);
    bool has_command = node < cluster->node_count && cluster->nodes[node].arguments;
    const char *log = has_command ? cluster->nodes[node].log_path : self->log_path.data;
    struct text why = {0};
    char status[64], own_path[PATH_MAX];
    if (launcher_status)
        text_append(&why, "the launcher has failed with %s",
                    process_describe_status(launcher_status, status, sizeof(status)));
    else if (find_missing_daemon(cluster, node))
        text_append(&why, "no daemon of %s matches '%s': check its entry in 'nodes' or --node",
                    cluster_node_name(cluster, node), find_missing_daemon(cluster, node));
    else if (node < cluster->node_count && census_find_host(self->census, node) != node &&
             !discovery_shares_process(cluster, node))
        localhost_explain_hosted(cluster, node, &why);
    else if (node < cluster->node_count && self->view.nodes[node].is_found)
        text_append(&why, "the server of %s has exited", cluster_node_name(cluster, node));
    else if (has_command)
        text_append(&why, "%s has opened no port: if it needs none, list it in 'without_clients'",
                    cluster_node_name(cluster, node));
    else if (node < cluster->node_count)
        text_append(&why, "no server has started as %s: check its entry in 'nodes' or --node",
                    cluster_node_name(cluster, node));
    else
        text_append(&why, "no server has opened a TCP or UDP port");
    for (size_t i = 0; !launcher_status && i < self->view.other_count; i++)
        text_append(&why, "%s%u", i ? ", " : "; other servers have the ports ",
                    self->view.others[i].server.ports[0]);
    error_set(error, -ECHILD, "%s", why.data);
    text_clear(&why);
    process_append_start_failure(cluster_own_path(cluster, log, own_path), &why);
    bool has_no_server = !launcher_status && node == cluster->node_count;
    if (has_no_server)
        error_append_details(error,
                             "%s (the launcher's log: %s); Sever cannot cut Unix sockets, or find "
                             "servers that Docker or systemd starts",
                             text_get(&why), log);
    else
        error_append_details(error, " (its log: %s)%s", log, text_get(&why));
    view_limits_explain_start(text_get(&why), error);
    text_free(&why);
    return -ECHILD;
}

/* Returns how long a busy launcher gets after the last new port. On a slow machine, a server that
 * starts later needs about as long as the first one, and has to share the processors with it. */
static uint64_t choose_busy_ns(const struct real_cluster *cluster, uint64_t began_ns)
{
    enum { FACTOR = 4 };
    const struct localhost *self = localhost_of(cluster);
    if (!self->grows || self->is_wrapped || self->view.changed_ns < began_ns)
        return BUSY_RUN_NS;
    return max_uint64(BUSY_RUN_NS,
                      FACTOR * min_uint64(self->view.changed_ns - began_ns, BUSY_RUN_NS));
}

/* A user can wait for a long build, and can interrupt it. */
[[nodiscard]]
static int await_servers(struct real_cluster *cluster, uint64_t deadline_ns, struct error *error)
{
    struct localhost *self = localhost_of(cluster);
    struct cluster_wait wait = {.what = "waiting for the servers to open their ports"};
    uint64_t began_ns = monotonic_now_ns(), busy_ns = began_ns;
    bool is_attended = self->grows && self->is_wrapped;
    for (int code;;) {
        int status;
        bool runs = census_poll_launcher(self->census, &status),
             is_busy = census_is_busy(self->census);
        census_read(self->census, &self->view, &self->notices);
        uint64_t now_ns = monotonic_now_ns(), quiet_ns = now_ns - self->view.changed_ns;
        busy_ns = is_busy ? now_ns : busy_ns;
        bool is_idle = now_ns - busy_ns >= QUIET_NS / 2 && quiet_ns >= QUIET_NS;
        bool waits_briefly = is_attended || procfile_nodes_are_settled(cluster);
        bool is_patient =
            quiet_ns < (waits_briefly ? BUSY_WRAP_NS : choose_busy_ns(cluster, began_ns));
        bool is_complete = self->view.changed_ns &&
                           (cluster->node_count || self->view.other_count) &&
                           find_missing(cluster, is_patient) == cluster->node_count;
        bool is_late = now_ns >= deadline_ns && (!is_attended || self->view.changed_ns);
        code = cluster_check_alive(cluster, error);
        if (code == 0 && !is_complete)
            code = localhost_check_idle_start(cluster, error);
        if (code < 0)
            return code;
        if (self->grows && self->view.other_count > EXPERIMENT_NODES_MAX)
            return refuse_further_servers(error);
        if (is_attended && !self->section->once.count && launcher_has_called(cluster))
            return 0; /* The launcher is waiting for us. */
        if (is_complete && (is_attended || !status) && (is_idle || !is_patient || is_late))
            return 0;
        bool may_come = runs ? is_patient || !self->view.changed_ns || !is_attended
                             : is_patient && self->view.other_count && !status;
        if (is_late || (is_idle && !may_come))
            return report_absence(cluster, status, error);
        procfile_nodes_warn_without_ports(cluster);
        cluster_report_wait_with_log(cluster, &wait, self->log_path.data);
        if ((code = cluster_pause(cluster, PAUSE_MS, error)) < 0)
            return code;
    }
}

int localhost_start(struct real_cluster *cluster, uint64_t deadline_ns, struct error *error)
{
    const struct experiment_localhost *own = cluster->experiment->cluster.localhost;
    bool starts_later = own->is_shell || own->is_suite;
    int code = 0;
    for (size_t i = 0; code == 0 && i < cluster->node_count; i++)
        code = cluster_begin_disk(cluster, i, error);
    for (size_t i = 0; code == 0 && i < cluster->node_count; i++)
        code = cluster->nodes[i].arguments ? cluster_start_node(cluster, i, error) : 0;
    if (code == 0 && own->launcher.count && !starts_later)
        code = launcher_start(cluster, error);
    if (code == 0 && !starts_later)
        code = procfile_nodes_await(cluster, deadline_ns, error)
                   ?: await_servers(cluster, deadline_ns, error);
    return code ?: discovery_take(cluster, error);
}

/* Returns whether a server has fewer ports than another one of the same program. It may open its
 * client port only after it has joined the cluster. */
static bool lacks_usual_port(const struct real_cluster *cluster)
{
    const struct census_server *nodes = localhost_of(cluster)->view.nodes;
    for (size_t i = 0; i < cluster->node_count; i++) {
        for (size_t k = 0; nodes[i].is_found && k < cluster->node_count; k++) {
            bool is_alike = strcmp(nodes[i].program, nodes[k].program) == 0;
            if (is_alike && nodes[i].open.port_count < nodes[k].open.port_count)
                return true;
        }
    }
    return false;
}

/* A launcher that sleeps without a child process, as one in Python does, looks idle. Its earlier
 * pauses show how long the next one may be, and a cluster rarely has fewer than three servers. */
static uint64_t choose_quiet_ns(struct real_cluster *cluster, uint64_t longest_pause_ns)
{
    if (lacks_usual_port(cluster))
        return LATE_PORT_NS + longest_pause_ns;
    bool may_start_more = discovery_launcher_runs(cluster, &(int){0}) ||
                          census_may_find_addresses(localhost_of(cluster)->census);
    uint64_t least_ns = may_start_more && cluster->node_count < 3 ? BUSY_WRAP_NS : 2 * QUIET_NS;
    return least_ns + longest_pause_ns;
}

int discovery_settle(struct real_cluster *cluster, uint64_t deadline_ns, uint64_t *opened_ns,
                     struct error *error)
{
    const struct census_view *view = &localhost_of(cluster)->view;
    uint64_t longest_pause_ns = 0;
    int code = 0;
    for (*opened_ns = view->changed_ns; code == 0;) {
        bool has_news = read_news(cluster);
        if (view->changed_ns > *opened_ns + longest_pause_ns)
            longest_pause_ns = view->changed_ns - *opened_ns;
        *opened_ns = view->changed_ns;
        uint64_t now_ns = monotonic_now_ns();
        bool is_quiet = now_ns >= *opened_ns + choose_quiet_ns(cluster, longest_pause_ns);
        if (now_ns >= deadline_ns || is_quiet)
            return has_news ? discovery_take(cluster, error) : 0;
        code = discovery_has_news(cluster) ? discovery_take(cluster, error) : 0;
        code = code ?: cluster_pause(cluster, PAUSE_MS, error);
        code = code ?: cluster_check_alive(cluster, error);
    }
    return code;
}

/* ---- while the cluster runs ------------------------------------------------------------------ */

bool discovery_has_returned(struct real_cluster *cluster, size_t node)
{
    census_release(localhost_of(cluster)->census, node);
    return atomic_load(&cluster->nodes[node].since_ns) &&
           census_is_running(localhost_of(cluster)->census, node);
}

void discovery_note_steps(struct real_cluster *cluster, size_t count)
{
    struct localhost *self = localhost_of(cluster);
    if (count != self->pinned_steps)
        census_pin(self->census);
    self->pinned_steps = count;
}

const char *discovery_refuse_restart(const struct real_cluster *cluster, size_t node)
{
    if (cluster->nodes[node].arguments)
        return NULL;
    return census_refuse_restart(localhost_of(cluster)->census, node);
}

char *discovery_find_script(const struct real_cluster *cluster, bool *can_repeat)
{
    return census_find_script(localhost_of(cluster)->census, can_repeat);
}

const char *discovery_refuse_clock(const struct real_cluster *cluster, size_t node)
{
    if (discovery_shares_process(cluster, node))
        return "it runs in one process with other nodes";
    return census_is_forked(localhost_of(cluster)->census, node) ? CENSUS_FORKED : NULL;
}

bool localhost_note_failed_restart(struct real_cluster *cluster, size_t node, bool is_final)
{
    struct localhost *self = localhost_of(cluster);
    struct text message = {0};
    if (!census_take_failed_restart(self->census, node, is_final, &message))
        return false;
    text_append(&message, " (its log: %s)", cluster->nodes[node].log_path);
    if (self->grows)
        text_append(&self->notices, "%s\n", message.data);
    else if (!self->failed_restart.length)
        text_append(&self->failed_restart, "%s", message.data);
    text_free(&message);
    return true;
}

int discovery_check_restarts(struct real_cluster *cluster, bool is_final, struct error *error)
{
    const struct text *failure = &localhost_of(cluster)->failed_restart;
    for (size_t i = 0; is_final && i < cluster->node_count; i++)
        localhost_note_failed_restart(cluster, i, true);
    return failure->length ? error_set(error, -EOPNOTSUPP, "%s", failure->data) : 0;
}

bool discovery_launcher_runs(struct real_cluster *cluster, int *status)
{
    return census_poll_launcher(localhost_of(cluster)->census, status);
}

bool discovery_is_published(const struct real_cluster *cluster, uint16_t port)
{
    return census_is_published(localhost_of(cluster)->census, port);
}

void discovery_take_notices(struct real_cluster *cluster, struct text *lines)
{
    struct localhost *self = localhost_of(cluster);
    census_read(self->census, &self->view, &self->notices);
    text_append(lines, "%s", text_get(&self->notices));
    text_clear(&self->notices);
}

static void add_if_written(void *paths, const struct proc_descriptor *descriptor)
{
    if (*descriptor->target == '/' && descriptor->is_writable)
        json_object_set_new(paths, descriptor->target, json_null());
}

void discovery_list_written(const struct real_cluster *cluster, json_t *paths)
{
    for (size_t i = 0; i < cluster->node_count; i++) {
        struct proc_tree tree = {0};
        if (cluster->nodes[i].process.running)
            process_read_recent_tree(&cluster->nodes[i].process, &tree);
        for (size_t k = 0; k < tree.count; k++)
            proc_each_descriptor(tree.items[k].stat.pid, add_if_written, paths);
        proc_tree_free(&tree);
    }
}

bool discovery_describe_node(const struct real_cluster *cluster, size_t node, bool marks_helper,
                             struct text *out)
{
    enum { COLUMNS = 97 };
    const struct experiment_cluster *section = &cluster->experiment->cluster;
    const struct experiment_server *server = &section->localhost->servers[node];
    const struct census_view *view = &localhost_of(cluster)->view;
    const struct experiment_server *open = &view->nodes[node].open;
    struct text ports = {0};
    if (procfile_nodes_describe(cluster, node, out))
        return cluster->nodes[node].service.is_finished;
    for (size_t i = 0; i < server->port_count; i++)
        if (!open->port_count || experiment_server_has_port(open, server->ports[i]))
            text_append(&ports, "%s:%u",
                        ports.length                           ? " "
                        : strcmp(server->address, "127.0.0.1") ? server->address
                                                               : "",
                        server->ports[i]);
    text_append(out, "%-8s %-14s %s", section->nodes[node], ports.data ?: "no port",
                marks_helper && node_set_has(members_find_helpers(section), node) ? "(helper) "
                                                                                  : "");
    if (server->argument[0])
        text_append(out, "(%s) ", server->argument);
    for (size_t i = 0; !experiment_server_is_worker(server) && i < server->daemon_count; i++)
        text_append(out, "(with %s) ", server->daemons[i]);
    char *command = credentials_copy_masked(view->nodes[node].command); /* It may be cut next. */
    int room = out->length + 20 < COLUMNS ? COLUMNS - (int)out->length : 20;
    bool fits = strlen(command) <= (size_t)room;
    text_append(out, "%.*s%s", fits ? room : room - 3, command, fits ? "" : "...");
    for (char *at = out->data; (at = strchr(at, '\n'));)
        *at = ' ';
    text_free(&ports);
    free(command);
    return (open->port_count || experiment_server_is_worker(server)) &&
           cluster_node_state(cluster, node) != CLUSTER_DOWN &&
           monotonic_now_ns() >= view->changed_ns + QUIET_NS;
}

const char *discovery_command(const struct real_cluster *cluster, size_t node)
{
    return localhost_of(cluster)->view.nodes[node].command;
}
