#include "chaos/cluster/local/recognition.h"

#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "chaos/cluster/local/localhost_internal.h"
#include "chaos/cluster/local/server_login.h"
#include "chaos/cluster/node_settings.h"
#include "chaos/driver/handshake.h"
#include "chaos/experiment/document.h"
#include "proxy/base/kernel.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/text_file.h"

#define REQUEST_TIMEOUT_NS NS_PER_S
#define UPDATE_NS (2 * NS_PER_S)   /* Obstacles are updated at least this often during startup. */
#define IDLE_NS (NS_PER_S / 2)     /* A launcher may look idle between two of its commands. */
#define FORMING_NS (15 * NS_PER_S) /* A launcher may join the servers after they respond. */
#define SETUP_NS (15 * NS_PER_S)   /* A launcher that stays busy for longer is doing other work. */
enum { PAUSE_MS = 100, USERS = 2 };

static const struct protocol {
    const char *system; /* Without a system file, this is also the name of the program. */
    handshake_fn *shake_hands;
    const char *users[USERS]; /* These settings are tried if the default user is refused. */
    const char *advice;       /* This follows an unexpected response. */
    bool reports_mode;        /* The handshake takes the place of the file's `unless`. */
} protocols[] = {
    {"etcd", .shake_hands = handshake_etcd,
     .advice =
         "; Sever's driver has no TLS, and a configuration file needs enable-grpc-gateway: true"},
    {"mongodb", .shake_hands = handshake_mongodb},
    {"postgres", .shake_hands = handshake_postgres, .users = {"$PGUSER", "$USER"}},
    {"redis", .shake_hands = handshake_redis, .reports_mode = true},
    {"valkey", .shake_hands = handshake_redis, .reports_mode = true},
    {"raftkv", .shake_hands = handshake_raftkv},
    {"apkv", .shake_hands = handshake_apkv},
};
enum { PROTOCOLS = sizeof(protocols) / sizeof(protocols[0]) };

struct candidate {
    const struct protocol *protocol; /* This is NULL if the node is no candidate. */
    const char *user;
    size_t user_index;
    struct handshake handshake;
    char refusal[128];  /* the latest error with which any port has responded */
    uint16_t port;      /* This is 0 until the node is confirmed. */
    bool uses_settings; /* It has refused the usual login, and gets the one in its settings. */
    bool states_save;   /* Its settings ask for snapshots, perhaps with the default schedule. */
    /* These copies let another thread send the requests while the cluster changes. */
    struct experiment_server server;
    struct experiment_server usual; /* This port is tried if the node has declared none. */
    struct address address;
    char users[USERS][LOGIN_NAME_MAX];
};

/* ---- programs -------------------------------------------------------------------------------- */

static const struct protocol *find_protocol(const char *program)
{
    const struct protocol *found = NULL;
    struct document document = {0};
    for (size_t i = 0; !found && i < PROTOCOLS; i++) {
        const struct document_node *file = system_file_open_named(protocols[i].system, &document);
        bool matches = file ? system_file_detects(file, "programs", program) ||
                                  system_file_detects(file, "sentinels", program)
                            : strcmp(protocols[i].system, program) == 0;
        if (matches)
            found = &protocols[i];
    }
    document_free(&document);
    return found;
}

const char *recognition_find_program(const char *name)
{
    const struct protocol *protocol = find_protocol(name);
    return protocol ? protocol->system : NULL;
}

static bool is_ruled_out(const struct protocol *protocol, pid_t pid)
{
    struct document document = {0};
    struct text words = {0};
    char path[64];
    bool found = false;
    const struct document_node *file = system_file_open_named(protocol->system, &document);
    snprintf(path, sizeof(path), "/proc/%d/cmdline", (int)pid);
    if (file && !protocol->reports_mode)
        (void)text_file_read(path, EXPERIMENT_TEXT_MAX, &words, NULL);
    for (size_t at = 0; at < words.length; at += strlen(words.data + at) + 1)
        found |= system_file_detects(file, "unless", words.data + at);
    text_free(&words);
    document_free(&document);
    return found;
}

/* Either name may be the telling one. Debian's redis-server is a link to redis-check-rdb. */
static const struct protocol *examine_process(const struct proc_stat *process)
{
    char link[64], executable[PATH_MAX] = "";
    const struct protocol *protocol = NULL;
    snprintf(link, sizeof(link), "/proc/%d/exe", (int)process->pid);
    if (readlink(link, executable, sizeof(executable) - 1) > 0)
        protocol = find_protocol(basename(executable));
    protocol = protocol ?: find_protocol(process->name);
    return protocol && !is_ruled_out(protocol, process->pid) ? protocol : NULL;
}

static const struct protocol *examine_node(const struct real_cluster *cluster, size_t node)
{
    const struct protocol *protocol = NULL;
    struct proc_tree tree = {0};
    if (cluster->nodes[node].process.running)
        process_read_tree(&cluster->nodes[node].process, &tree);
    for (size_t i = 0; !protocol && i < tree.count; i++)
        protocol = examine_process(&tree.items[i].stat);
    proc_tree_free(&tree);
    return protocol;
}

const char *recognition_find_candidate(const struct real_cluster *cluster, size_t node)
{
    const struct protocol *protocol = examine_node(cluster, node);
    return protocol ? protocol->system : NULL;
}

/* Redis replaces its arguments with a title that ends with its mode. */
static bool has_sentinel_title(pid_t pid)
{
    struct text title = {0};
    char path[64];
    snprintf(path, sizeof(path), "/proc/%d/cmdline", (int)pid);
    (void)text_file_read(path, EXPERIMENT_TEXT_MAX, &title, NULL);
    bool found = strstr(text_get(&title), " [sentinel]") != NULL;
    text_free(&title);
    return found;
}

bool recognition_is_sentinel(const struct real_cluster *cluster, size_t node)
{
    struct proc_tree tree = {0};
    size_t sentinels = 0, servers = 0;
    if (cluster->nodes[node].process.running)
        process_read_tree(&cluster->nodes[node].process, &tree);
    for (size_t i = 0; i < tree.count; i++)
        sentinels += has_sentinel_title(tree.items[i].stat.pid);
    for (size_t i = 0; sentinels && i < tree.count; i++)
        servers += examine_process(&tree.items[i].stat) != NULL;
    proc_tree_free(&tree);
    return sentinels && servers == sentinels;
}

/* ---- protocols ------------------------------------------------------------------------------- */

static struct experiment_server find_ports(const struct experiment_cluster *section, size_t node)
{
    struct experiment_server server = {0};
    if (section->localhost)
        return section->localhost->servers[node];
    for (size_t i = 0; i < section->port_count && server.port_count < SERVER_PORTS_MAX; i++)
        if (experiment_node_has_port(section, node, i))
            server.ports[server.port_count++] = experiment_port_of(section, node, i);
    return server;
}

/* A Compose file need not declare the port of a service that has a health check. */
static bool may_omit_port(const struct real_cluster *cluster)
{
    return cluster->experiment->cluster.is_stack && cluster->experiment->probe_count;
}

static struct experiment_server find_usual_port(const struct protocol *protocol)
{
    struct experiment_server server = {0};
    struct document document = {0};
    const struct document_node *file = system_file_open_named(protocol->system, &document);
    if (file)
        server.ports[server.port_count++] =
            (uint16_t)strtoul(system_file_default_port(file), NULL, 10);
    document_free(&document);
    return server;
}

static bool states_save(const struct real_cluster *cluster, const struct node_settings *settings)
{
    if (cluster->experiment->cluster.localhost)
        server_login_note(cluster, settings->node);
    char *schedule = node_settings_find(settings, "--save");
    bool is_stated = schedule && strtol(schedule, NULL, 10) > 0;
    free(schedule);
    return is_stated;
}

static void find_candidate(const struct real_cluster *cluster, size_t node,
                           struct candidate *candidate)
{
    const struct experiment_cluster *section = &cluster->experiment->cluster;
    const struct node_settings settings = {section, node, .directory = cluster->file_directory};
    *candidate = (struct candidate){.server = find_ports(section, node),
                                    .address = *cluster_private_address(cluster, node)};
    if (candidate->server.port_count ||
        (may_omit_port(cluster) && !recognition_is_sentinel(cluster, node)))
        candidate->protocol = examine_node(cluster, node);
    if (candidate->protocol)
        candidate->usual = find_usual_port(candidate->protocol);
    if (candidate->protocol && candidate->protocol->shake_hands == handshake_redis)
        candidate->states_save = states_save(cluster, &settings);
    for (size_t i = 0; candidate->protocol && i < USERS && candidate->protocol->users[i]; i++) {
        char *user = node_settings_find(&settings, candidate->protocol->users[i]);
        snprintf(candidate->users[i], sizeof(candidate->users[i]), "%s", user ?: "");
        free(user);
    }
}

/* initdb names the superuser after the user who runs it. */
static bool try_other_users(const struct driver_endpoint *endpoint, struct candidate *candidate)
{
    const struct protocol *protocol = candidate->protocol;
    for (size_t i = 0; !candidate->user && i < USERS; i++) {
        struct handshake handshake = {0};
        driver_try_user(candidate->users[i]);
        if (candidate->users[i][0] &&
            protocol->shake_hands(endpoint, monotonic_now_ns() + REQUEST_TIMEOUT_NS, &handshake)) {
            candidate->user = protocol->users[i];
            candidate->user_index = i;
            candidate->handshake = handshake;
        }
    }
    driver_try_user(NULL);
    return candidate->user != NULL;
}

static bool is_undecided(const struct candidate *candidate)
{
    return candidate->protocol && !candidate->port && !candidate->handshake.needs_login;
}

static void try_ports(int abort_fd, size_t node, uint64_t deadline_ns, struct candidate *candidate)
{
    const struct experiment_server *server =
        candidate->server.port_count ? &candidate->server : &candidate->usual;
    struct address target = candidate->address;
    const struct driver_endpoint endpoint = {
        .target = &target, .abort_fd = abort_fd, .node_count = 1, .node = node};
    for (size_t i = 0; i < server->port_count && is_undecided(candidate); i++) {
        uint64_t now_ns = monotonic_now_ns();
        if (now_ns >= deadline_ns)
            return;
        address_set_port(&target, server->ports[i]);
        candidate->handshake = (struct handshake){0};
        bool is_confirmed = candidate->protocol->shake_hands(&endpoint, now_ns + REQUEST_TIMEOUT_NS,
                                                             &candidate->handshake);
        if (!is_confirmed && candidate->handshake.needs_login)
            is_confirmed = try_other_users(&endpoint, candidate);
        if (*candidate->handshake.refusal)
            snprintf(candidate->refusal, sizeof(candidate->refusal), "%s",
                     candidate->handshake.refusal);
        if (is_confirmed)
            candidate->port = server->ports[i];
    }
}

/* A server that does not respond keeps its last result. */
static void update_obstacle(int abort_fd, size_t node, struct candidate *candidate)
{
    struct handshake handshake = {0};
    struct address target = candidate->address;
    const struct driver_endpoint endpoint = {
        .target = &target, .abort_fd = abort_fd, .node_count = 1, .node = node};
    address_set_port(&target, candidate->port);
    driver_try_user(candidate->user ? candidate->users[candidate->user_index] : NULL);
    uint64_t deadline_ns = monotonic_now_ns() + REQUEST_TIMEOUT_NS;
    bool is_confirmed = candidate->protocol->shake_hands(&endpoint, deadline_ns, &handshake);
    bool has_timed_out = monotonic_now_ns() + PAUSE_MS * NS_PER_MS >= deadline_ns;
    driver_try_user(NULL);
    if (is_confirmed && !has_timed_out)
        candidate->handshake.obstacle = handshake.obstacle;
    else if (handshake.needs_login)
        candidate->handshake.obstacle = HANDSHAKE_NEEDS_LOGIN;
}

/* The login is global, so a recognizer's thread must not call this. */
static void try_login_in_settings(const struct real_cluster *cluster, size_t node,
                                  uint64_t deadline_ns, struct candidate *candidate)
{
    const struct node_settings settings = {&cluster->experiment->cluster, node,
                                           .directory = cluster->file_directory};
    const char *user = driver_user(), *database = driver_database();
    struct document document = {0};
    const struct document_node *file =
        system_file_open_named(candidate->protocol->system, &document);
    if (file) {
        server_login_note(cluster, node);
        node_settings_log_in_as(&settings, file);
    }
    if (driver_password()) {
        candidate->uses_settings = true;
        candidate->handshake.needs_login = false;
        try_ports(cluster->abort_fd, node, deadline_ns, candidate);
    }
    driver_set_login(user, NULL, database);
    document_free(&document);
}

static void ask_node(const struct real_cluster *cluster, size_t node, uint64_t deadline_ns,
                     struct candidate *candidate)
{
    if (candidate->uses_settings) {
        if (is_undecided(candidate))
            try_login_in_settings(cluster, node, deadline_ns, candidate);
        return;
    }
    try_ports(cluster->abort_fd, node, deadline_ns, candidate);
    if (!candidate->port && candidate->handshake.needs_login && !driver_password() &&
        cluster->experiment->cluster.localhost)
        try_login_in_settings(cluster, node, deadline_ns, candidate);
}

/* A server that does not respond keeps its last result. Returns whether it is still forming. */
static bool ask_forming_node(const struct real_cluster *cluster, size_t node,
                             struct candidate *candidate)
{
    if (!candidate->port || !candidate->handshake.is_forming)
        return false;
    struct candidate again = *candidate;
    again.server = (struct experiment_server){.ports = {candidate->port}, .port_count = 1};
    again.port = 0;
    ask_node(cluster, node, UINT64_MAX, &again);
    if (again.port)
        candidate->handshake = again.handshake;
    return candidate->handshake.is_forming;
}

[[nodiscard]]
static int await_forming(struct real_cluster *cluster, struct candidate *candidates,
                         struct error *error)
{
    uint64_t deadline_ns = monotonic_now_ns() + FORMING_NS;
    int code = 0;
    while (code == 0 && monotonic_now_ns() < deadline_ns) {
        bool is_forming = false;
        for (size_t i = 0; i < cluster->node_count; i++)
            is_forming |= ask_forming_node(cluster, i, &candidates[i]);
        if (!is_forming)
            break;
        code = cluster_pause(cluster, PAUSE_MS, error) ?: cluster_check_alive(cluster, error);
    }
    return code;
}

[[nodiscard]]
static int confirm(struct real_cluster *cluster, uint64_t deadline_ns, struct candidate *candidates,
                   struct error *error)
{
    int code = cluster_go_to_node(cluster, 0, error);
    while (code == 0 && monotonic_now_ns() < deadline_ns) {
        bool is_complete = true;
        for (size_t i = 0; i < cluster->node_count; i++) {
            ask_node(cluster, i, deadline_ns, &candidates[i]);
            is_complete &= !is_undecided(&candidates[i]);
        }
        if (is_complete)
            break;
        code = cluster_pause(cluster, PAUSE_MS, error) ?: cluster_check_alive(cluster, error);
    }
    return code;
}

/* ---- stores ---------------------------------------------------------------------------------- */

/* Returns the server that this one copies, or NULL unless a port selects exactly one. */
static const struct candidate *find_source(const struct candidate *candidates,
                                           const struct candidate *own)
{
    const struct candidate *source = NULL;
    size_t count = 0;
    for (size_t i = 0; own->handshake.source_port && i < EXPERIMENT_NODES_MAX; i++) {
        if (candidates[i].protocol != own->protocol ||
            candidates[i].port != own->handshake.source_port)
            continue;
        source = &candidates[i];
        count++;
    }
    return count == 1 ? source : NULL;
}

/* Returns the primary at the top of a chain if the server copies another replica, or else NULL. */
static const struct candidate *find_top_of_chain(const struct candidate *candidates,
                                                 const struct candidate *own)
{
    const struct candidate *above = find_source(candidates, own);
    for (size_t steps = 0; above && steps < EXPERIMENT_NODES_MAX; steps++) {
        if (above->handshake.is_primary)
            return steps ? above : NULL;
        above = find_source(candidates, above);
    }
    return NULL;
}

static uint16_t find_primary_port(const struct candidate *candidates, const struct candidate *own)
{
    return (find_top_of_chain(candidates, own) ?: own)->handshake.primary_port;
}

static bool belongs_to(const struct recognized_store *store, const struct candidate *candidates,
                       size_t node)
{
    const struct candidate *own = &candidates[node];
    if (store->system != own->protocol->system || store->is_sharded != own->handshake.is_sharded)
        return false;
    for (node_set rest = draft_find_members(store); rest; rest &= rest - 1) {
        const struct candidate *other = &candidates[node_set_first(rest)];
        uint16_t own_port = find_primary_port(candidates, own);
        uint16_t other_port = find_primary_port(candidates, other);
        if (own_port && other_port && own_port != other_port)
            return false;
        if (*own->handshake.identity && *other->handshake.identity &&
            strcmp(own->handshake.identity, other->handshake.identity) != 0)
            return false;
        /* In a lab, unrelated servers have the same port. */
        bool are_primaries = own->handshake.is_primary && other->handshake.is_primary;
        if (are_primaries && own->port == other->port && !store->is_sharded)
            return false;
    }
    return true;
}

static void add_node(struct recognition *result, const struct candidate *candidates, size_t node)
{
    const struct candidate *own = &candidates[node];
    size_t index = 0;
    while (index < result->store_count && !belongs_to(&result->stores[index], candidates, node))
        index++;
    if (index == result->store_count)
        result->stores[result->store_count++] =
            (struct recognized_store){.system = own->protocol->system,
                                      .user = own->user,
                                      .is_cache = true,
                                      .obstacle = own->handshake.obstacle,
                                      .obstacle_node = node,
                                      .is_sharded = own->handshake.is_sharded};
    struct recognized_store *store = &result->stores[index];
    /* Neither the primary nor a Sentinel knows the replica of a replica. */
    bool is_chained = find_top_of_chain(candidates, own) != NULL;
    draft_add_member(store, node, is_chained ? MEMBER_OBSERVER : own->handshake.kind);
    store->needs_password |= own->handshake.needs_password;
    store->needs_user |= own->handshake.needs_user;
    store->has_login_in_settings |= own->uses_settings;
    store->is_from_survey |= own->uses_settings;
    store->delays_commits |= own->handshake.delays_commits;
    store->may_evict |= own->handshake.may_evict;
    if (own->handshake.loss_window_ns > store->loss_window_ns)
        store->loss_window_ns = own->handshake.loss_window_ns;
    store->is_cache &= own->handshake.is_cache && !own->states_save;
    if (!own->handshake.obstacle) {
        store->obstacle = NULL;
    } else if (store->obstacle && own->handshake.is_primary) {
        store->obstacle = own->handshake.obstacle;
        store->obstacle_node = node;
    }
}

static void append_problem(const char *node, const struct candidate *candidate, struct text *out)
{
    text_append(out, "%s seems to run %s, but ", node, candidate->protocol->system);
    if (candidate->handshake.needs_login)
        text_append(out, "refuses the login: set SEVER_PASSWORD, and SEVER_USER if it has users\n");
    else if (*candidate->refusal)
        text_append(out, "responds with '%s'%s\n", candidate->refusal,
                    candidate->protocol->advice ?: "");
    else
        text_append(out, "none of its ports responds in that protocol without TLS\n");
}

static void collect(const struct real_cluster *cluster, const struct candidate *candidates,
                    struct recognition *result)
{
    for (size_t i = 0; i < cluster->node_count; i++) {
        const struct candidate *candidate = &candidates[i];
        result->ports[i] = candidate->port ?: result->ports[i];
        result->needs_login |= candidate->handshake.needs_login;
        if (candidate->protocol && !candidate->port)
            append_problem(cluster_node_name(cluster, i), candidate, &result->problems);
        else if (candidate->protocol && candidate->handshake.kind != MEMBER_ARBITER)
            add_node(result, candidates, i);
    }
    draft_drop_idle_stores(result);
    for (size_t i = 0; i < cluster->node_count; i++)
        if (candidates[i].protocol && candidates[i].port &&
            candidates[i].handshake.kind == MEMBER_ARBITER)
            draft_add_arbiter(result, candidates[i].protocol->system, i);
}

int recognition_run(struct real_cluster *cluster, uint64_t deadline_ns, struct recognition *result,
                    struct error *error)
{
    struct candidate candidates[EXPERIMENT_NODES_MAX] = {0};
    for (size_t i = 0; i < cluster->node_count; i++)
        find_candidate(cluster, i, &candidates[i]);
    int code = confirm(cluster, deadline_ns, candidates, error)
                   ?: await_forming(cluster, candidates, error);
    collect(cluster, candidates, result);
    return code;
}

/* ---- in the background ----------------------------------------------------------------------- */

struct recognizer {
    const struct real_cluster *cluster;
    /* During a round, only the thread may use their user, handshake and port. */
    struct candidate candidates[EXPERIMENT_NODES_MAX];
    pthread_t thread;
    bool is_in_round;
    atomic_bool has_finished_round;
    int stop_fd;
    uint64_t changed_ns, due_ns; /* when the nodes last changed, and when the next round begins */
    uint64_t busy_ns;       /* when the launcher was last seen at work, or 0 once it has finished */
    bool has_undecided;     /* The round may confirm a candidate. */
    bool updates_obstacles; /* The round also asks the confirmed candidates. */
};

struct recognizer *recognizer_create(const struct real_cluster *cluster)
{
    struct recognizer *self = memory_allocate_zeroed(1, sizeof(*self));
    self->cluster = cluster;
    self->stop_fd = eventfd(0, EFD_CLOEXEC);
    return self;
}

static void *ask_candidates(void *context)
{
    struct recognizer *self = context;
    bool is_lab = !self->cluster->experiment->cluster.localhost;
    for (size_t i = 0; i < EXPERIMENT_NODES_MAX; i++) {
        struct candidate *candidate = &self->candidates[i];
        bool is_due = candidate->port ? self->updates_obstacles : is_undecided(candidate);
        if (!is_due || cluster_go_to_node(self->cluster, is_lab ? i : 0, NULL) != 0)
            continue;
        if (candidate->port)
            update_obstacle(self->stop_fd, i, candidate);
        else
            try_ports(self->stop_fd, i, UINT64_MAX, candidate);
    }
    atomic_store(&self->has_finished_round, true);
    return NULL;
}

/* Examines the nodes that have new ports. In a lab, the ports are known before a script starts the
 * server, so each round examines the other nodes again. Returns whether any node is undecided. */
static bool follow_nodes(struct recognizer *self)
{
    const struct experiment_cluster *section = &self->cluster->experiment->cluster;
    bool has_undecided = false;
    for (size_t i = 0; i < self->cluster->node_count; i++) {
        const struct experiment_server now = find_ports(section, i);
        struct candidate *candidate = &self->candidates[i];
        bool may_listen = now.port_count || may_omit_port(self->cluster);
        bool may_start_later = !section->localhost && may_listen && !candidate->protocol;
        if (memcmp(now.ports, candidate->server.ports, sizeof(now.ports)) != 0) {
            find_candidate(self->cluster, i, candidate);
            self->changed_ns = self->due_ns = monotonic_now_ns();
        } else if (may_start_later && monotonic_now_ns() >= self->due_ns) {
            find_candidate(self->cluster, i, candidate);
        }
        has_undecided |= may_start_later || is_undecided(candidate);
    }
    return has_undecided;
}

/* In a shell, all commands before the first fault count as the launcher's. */
static bool launcher_is_busy(const struct recognizer *self, uint64_t now_ns)
{
    const struct localhost *localhost = localhost_of(self->cluster);
    if (localhost->section->localhost->is_shell)
        return localhost->pinned_steps == 0;
    return now_ns < self->changed_ns + SETUP_NS && census_is_busy(localhost->census);
}

/* A test repeats what the launcher does to a store, but not what the user does by hand. The
 * obstacles are therefore updated only until the launcher has finished. Returns whether they need
 * an update. */
static bool follow_launcher(struct recognizer *self)
{
    uint64_t now_ns = monotonic_now_ns();
    bool has_candidate = false;
    for (size_t i = 0; i < self->cluster->node_count; i++)
        has_candidate |= self->candidates[i].protocol != NULL;
    bool may_be_busy = self->busy_ns || now_ns < self->changed_ns + IDLE_NS;
    if (!self->cluster->experiment->cluster.localhost || !has_candidate || !may_be_busy)
        return false;
    if (launcher_is_busy(self, now_ns)) {
        if (self->due_ns > now_ns + UPDATE_NS)
            self->due_ns = now_ns + UPDATE_NS;
        self->busy_ns = now_ns;
        return true;
    }
    if (!self->busy_ns)
        return false;
    self->due_ns = now_ns;
    if (now_ns >= self->busy_ns + IDLE_NS)
        self->busy_ns = 0;
    return true;
}

bool recognizer_poll(struct recognizer *self, struct recognition *result)
{
    if (!self->is_in_round) {
        self->has_undecided = follow_nodes(self);
        self->updates_obstacles = follow_launcher(self);
        bool has_requests = self->has_undecided || self->updates_obstacles;
        if (self->stop_fd >= 0 && has_requests && monotonic_now_ns() >= self->due_ns)
            self->is_in_round = pthread_create(&self->thread, NULL, ask_candidates, self) == 0;
        return false;
    }
    if (!atomic_exchange(&self->has_finished_round, false))
        return false;
    pthread_join(self->thread, NULL);
    self->is_in_round = false;
    uint64_t now_ns = monotonic_now_ns();
    self->due_ns = now_ns + PAUSE_MS * NS_PER_MS + (now_ns - self->changed_ns) / 2;
    text_free(&result->problems);
    *result = (struct recognition){0};
    collect(self->cluster, self->candidates, result);
    return self->has_undecided;
}

const char *recognizer_guess(const struct recognizer *self)
{
    for (size_t i = 0; i < EXPERIMENT_NODES_MAX; i++)
        for (size_t k = 0; self->candidates[i].protocol && k < i; k++)
            if (self->candidates[k].protocol == self->candidates[i].protocol)
                return self->candidates[i].protocol->system;
    return NULL;
}

void recognizer_destroy(struct recognizer *self)
{
    if (!self)
        return;
    if (self->is_in_round) {
        eventfd_write(self->stop_fd, 1);
        pthread_join(self->thread, NULL);
    }
    kernel_close(&self->stop_fd);
    free(self);
}
