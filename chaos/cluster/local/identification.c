#include "chaos/cluster/local/identification.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <sysexits.h>

#include "chaos/cluster/environment.h"
#include "chaos/cluster/local/activity.h"
#include "chaos/cluster/local/candidates.h"
#include "chaos/cluster/local/discovery.h"
#include "chaos/cluster/local/localhost_internal.h"
#include "chaos/cluster/local/recognition.h"
#include "chaos/cluster/local/server_login.h"
#include "chaos/cluster/node_settings.h"
#include "chaos/driver/driver.h"
#include "proxy/base/kernel.h"
#include "proxy/base/monotonic.h"

#define ATTEMPT_NS (3 * NS_PER_S)
#define QUIET_NS (20 * NS_PER_S)
#define JOINING_NS (5 * NS_PER_S)
enum { POLL_MS = 10, PAUSE_MS = 500, SYSTEMS_MAX = 32, OUTPUT_MAX = 1024 };

struct server {
    const char *system; /* This is NULL unless the node is a candidate. */
    int status;         /* the exit status of `identify` */
    uint16_t port;
    enum member_kind kind;
    char output[OUTPUT_MAX]; /* the identity, or else the error */
};

struct identification {
    struct real_cluster *cluster;
    /* In a stack, only the declared stores of one system are asked. Otherwise both are NULL. */
    const struct recognition *declared;
    const char *asked_system;
    const struct document_node *systems[SYSTEMS_MAX]; /* These have the catalog's indexes. */
    struct server servers[EXPERIMENT_NODES_MAX];
};

static bool is_decided(const struct server *server)
{
    return server->status == 0 || server->status == EX_NOPERM || server->status == EX_CONFIG;
}

/* ---- one command ----------------------------------------------------------------------------- */

static char **make_environment(const struct real_cluster *cluster, size_t node, uint16_t port)
{
    char **environment = NULL, number[TEXT_DECIMAL_MAX];
    text_format_decimal(port, number);
    environment_add_value(&environment, "HOST", cluster->places[node].own);
    environment_add_value(&environment, "PORT", number);
    cluster_add_client_environment(cluster, &environment);
    return environment;
}

static void execute(struct real_cluster *cluster, size_t node, char **arguments,
                    struct server *server)
{
    char **environment = make_environment(cluster, node, server->port);
    struct process_setup setup = {.arguments = arguments,
                                  .environment = environment,
                                  .directory = cluster->file_directory,
                                  .log_fd = memfd_create("errors", MFD_CLOEXEC),
                                  .output = memfd_create("identity", MFD_CLOEXEC),
                                  .init_pid = cluster->nodes[node].init_pid,
                                  .shares_node = true};
    struct process process = {0};
    struct error error = {0};
    uint64_t until_ns = monotonic_now_ns() + ATTEMPT_NS;
    setup.errors = setup.log_fd;
    int code = process_start(&setup, &process, &error);
    while (code == 0 && process_poll(&process))
        code = monotonic_now_ns() < until_ns ? cluster_pause(cluster, POLL_MS, &error)
                                             : error_set(&error, -ETIMEDOUT, "it does not respond");
    process_kill(&process);
    server->status = code == 0 && WIFEXITED(process.status) ? WEXITSTATUS(process.status) : 1;
    if (code == 0 && server->status)
        error_set(&error, -EIO, "its command 'identify' has failed with status %d", server->status);
    if (pread(server->status ? setup.errors : setup.output, server->output, OUTPUT_MAX - 1, 0) <= 0)
        snprintf(server->output, OUTPUT_MAX, "%s", error.message);
    if (server->status == 0)
        server->kind = draft_take_member_kind(server->output);
    kernel_close(&setup.log_fd);
    kernel_close(&setup.output);
    placeholders_free_words(environment);
}

static int compare_distances(const void *left, const void *right, void *context)
{
    int usual = *(const int *)context;
    return abs(*(const uint16_t *)left - usual) - abs(*(const uint16_t *)right - usual);
}

static const struct recognized_store *find_declared(const struct identification *self, size_t node)
{
    for (size_t i = 0; i < self->declared->store_count; i++)
        if (node_set_has(self->declared->stores[i].nodes, node))
            return &self->declared->stores[i];
    return NULL;
}

/* Returns the ports that may be the client's, beginning with the likeliest one. */
static struct experiment_server list_ports(const struct identification *self, size_t node,
                                           const struct document_node *system)
{
    int usual = (int)strtol(system_file_default_port(system), NULL, 10);
    if (self->declared) {
        uint16_t port = self->declared->ports[node_set_first(find_declared(self, node)->nodes)];
        return (struct experiment_server){.ports = {port ?: (uint16_t)usual}, .port_count = 1};
    }
    struct experiment_server open = self->cluster->experiment->cluster.localhost->servers[node];
    qsort_r(open.ports, open.port_count, sizeof(*open.ports), compare_distances, &usual);
    return open;
}

/* Unless a port gives a decision, the result is that of the likeliest one. */
static void try_ports(const struct identification *self, size_t node,
                      const struct document_node *system, char **arguments, struct server *server)
{
    struct real_cluster *cluster = self->cluster;
    const struct experiment_cluster *section = &cluster->experiment->cluster;
    struct experiment_server open = list_ports(self, node, system);
    if (section->localhost)
        node_settings_note_server(node, &cluster->nodes[node].process);
    node_settings_log_in_as(
        &(struct node_settings){section, node, .directory = cluster->file_directory}, system);
    for (size_t i = 0; i < open.port_count && !is_decided(server); i++) {
        struct server attempt = {server->system, .port = open.ports[i]};
        execute(cluster, node, arguments, &attempt);
        if (i == 0 || is_decided(&attempt))
            *server = attempt;
    }
    driver_set_login(NULL, NULL, NULL);
}

static struct server ask(const struct identification *self, size_t node, size_t index)
{
    const struct document_node *words = system_file_detect(self->systems[index], "identify");
    struct server server = {system_catalog_at(index)->name, 1, .output = "it has no open port"};
    char **arguments = NULL;
    char *program = cluster_find_client_program(self->cluster, words->items[0]->text, "identify",
                                                &(struct error){0});
    if (!program) {
        server.status = EX_CONFIG;
        snprintf(server.output, OUTPUT_MAX,
                 "the program %s is missing; 'make clients' builds those of the bundled systems",
                 words->items[0]->text);
        return server;
    }
    for (size_t i = 0; i < words->count; i++)
        placeholders_add_word(&arguments, i ? memory_copy_text(words->items[i]->text) : program);
    try_ports(self, node, self->systems[index], arguments, &server);
    placeholders_free_words(arguments);
    return server;
}

/* ---- all nodes ------------------------------------------------------------------------------- */

static bool runs_system(const struct identification *self, size_t node, size_t index)
{
    return candidates_match(self->cluster, node, self->systems[index]);
}

static bool is_set_to_arbitrate(const struct identification *self, size_t node, size_t index)
{
    const struct real_cluster *cluster = self->cluster;
    if (!system_file_detect(self->systems[index], "arbiters")->count)
        return false;
    server_login_note(cluster, node);
    return node_settings_make_arbiter(&(struct node_settings){&cluster->experiment->cluster, node,
                                                              .directory = cluster->file_directory},
                                      self->systems[index]);
}

static bool is_candidate(const struct identification *self, size_t node, size_t index)
{
    if (!system_file_detect(self->systems[index], "identify")->count)
        return false;
    if (!self->declared)
        return runs_system(self, node, index) && !is_set_to_arbitrate(self, node, index);
    const struct recognized_store *store = find_declared(self, node);
    return store && store->system == self->asked_system &&
           store->system == system_catalog_at(index)->name;
}

/* Systems may share their programs, so one that rules itself out gives way to the next. An identity
 * may change during the start, so each round asks all nodes. Returns whether all are decided. */
static bool ask_all(struct identification *self)
{
    for (size_t node = 0; node < self->cluster->node_count; node++) {
        struct server *server = &self->servers[node];
        *server = (struct server){.status = EX_CONFIG};
        for (size_t i = 0; self->systems[i] && server->status == EX_CONFIG; i++)
            if (is_candidate(self, node, i))
                *server = ask(self, node, i);
    }
    for (size_t node = 0; node < self->cluster->node_count; node++)
        if (!is_decided(&self->servers[node]))
            return false;
    return true;
}

[[nodiscard]]
static int await_identities(struct identification *self, uint64_t deadline_ns, struct error *error)
{
    struct activity *activity = activity_create(self->cluster);
    uint64_t least_ns = monotonic_now_ns() + QUIET_NS;
    int code = 0;
    while (code == 0 && !ask_all(self)) {
        uint64_t now_ns = monotonic_now_ns();
        bool is_starting = activity_is_starting(activity, QUIET_NS) && now_ns < deadline_ns;
        if (!is_starting && now_ns >= least_ns)
            break;
        code = cluster_pause(self->cluster, PAUSE_MS, error)
                   ?: cluster_check_alive(self->cluster, error)
                   ?: discovery_settle(self->cluster, deadline_ns, &(uint64_t){0}, error);
    }
    activity_destroy(activity);
    return code;
}

static bool coordinates(const struct identification *self, const char *system)
{
    for (size_t i = 0; self->systems[i]; i++)
        for (size_t node = 0; node < self->cluster->node_count; node++)
            if (system_file_detects(self->systems[i], "coordinators", system) &&
                is_candidate(self, node, i))
                return true;
    return false;
}

static bool has_built_in_store(const struct identification *self)
{
    for (size_t node = 0; node < self->cluster->node_count; node++) {
        const char *system = recognition_find_candidate(self->cluster, node);
        if (system && !coordinates(self, system))
            return true;
    }
    return false;
}

/* A node counts only for the first system that it may run. */
static void name_candidates(const struct identification *self, struct text *out)
{
    node_set named = 0;
    for (size_t index = 0; self->systems[index]; index++) {
        node_set nodes = 0;
        for (size_t node = 0; node < self->cluster->node_count; node++)
            node_set_put(&nodes, node, is_candidate(self, node, index));
        nodes &= ~named;
        named |= nodes;
        if (!nodes)
            continue;
        const char *name = cluster_node_name(self->cluster, node_set_first(nodes));
        text_append(out,
                    "nothing checks the data of %s, which seems to run a separate store (%s): "
                    "--store %s tests it\n",
                    name, system_catalog_at(index)->name, name);
    }
}

static void collect(const struct identification *self, struct recognition *result)
{
    const char *identities[EXPERIMENT_NODES_MAX] = {0};
    for (size_t node = 0; node < self->cluster->node_count; node++) {
        const struct server *server = &self->servers[node];
        identities[node] = server->output;
        if (server->status == 0) {
            result->ports[node] = server->port;
            draft_add_identified(result, server->system, node, server->kind, identities);
        } else if (server->system) {
            text_append(&result->problems, "%s seems to run %s, but cannot be tested: %.*s%s\n",
                        cluster_node_name(self->cluster, node), server->system,
                        (int)strcspn(server->output, "\n"), server->output,
                        server->status == EX_NOPERM ? "; set SEVER_USER and SEVER_PASSWORD" : "");
        }
    }
    draft_drop_idle_stores(result);
}

static bool is_arbiter(const struct identification *self, size_t node, size_t index)
{
    if (runs_system(self, node, index) && is_set_to_arbitrate(self, node, index))
        return true;
    return candidates_match_key(self->cluster, node, self->systems[index], "sentinels");
}

/* An arbiter has no client port, so only its program or its settings show what it is. */
static void collect_arbiters(const struct identification *self, struct recognition *result)
{
    for (size_t node = 0; node < self->cluster->node_count; node++)
        for (size_t i = 0; !self->servers[node].system && self->systems[i]; i++)
            if (is_arbiter(self, node, i))
                draft_add_arbiter(result, system_catalog_at(i)->name, node);
}

static void open_systems(struct identification *self, struct document *document)
{
    assert(!system_catalog_at(SYSTEMS_MAX - 1));
    for (size_t i = 0; system_catalog_at(i); i++)
        self->systems[i] = system_file_open(system_catalog_at(i), document);
}

int identification_run(struct real_cluster *cluster, bool has_chosen, uint64_t deadline_ns,
                       struct recognition *result, struct error *error)
{
    struct identification self = {.cluster = cluster};
    struct document document = {0};
    open_systems(&self, &document);
    int code = 0;
    if (!has_chosen && has_built_in_store(&self))
        name_candidates(&self, &result->problems);
    else if ((code = await_identities(&self, deadline_ns, error)) == 0)
        collect(&self, result);
    collect_arbiters(&self, result);
    document_free(&document);
    return code;
}

void identification_find_agents(const struct real_cluster *cluster, struct recognition *result)
{
    struct document document = {0};
    for (size_t i = 0; system_catalog_at(i); i++) {
        const struct document_node *system = system_file_open(system_catalog_at(i), &document);
        const struct document_node *driver = document_get(system, "driver");
        for (size_t k = 0; driver && k < result->store_count; k++) {
            struct recognized_store *store = &result->stores[k];
            if (strcmp(store->system, driver->text) == 0 &&
                candidates_match(cluster, node_set_first(store->nodes), system))
                store->system = system_catalog_at(i)->name;
        }
    }
    document_free(&document);
}

/* ---- a stack --------------------------------------------------------------------------------- */

static size_t find_host(const struct real_cluster *cluster, const char *host)
{
    size_t node = 0;
    while (node < cluster->node_count && strcmp(host, cluster->places[node].own) != 0 &&
           !experiment_node_is_called(&cluster->experiment->cluster, node, host))
        node++;
    return node;
}

/* All nodes of a stack may have the same ports, so a number identifies nothing. A host does, and
 * each of its names is replaced by the node's. */
static void append_identity(const struct identification *self, size_t node, struct text *out)
{
    char *words = memory_copy_text(self->servers[node].output), *rest = words;
    text_append(out, "node:%zu", node);
    for (const char *word; self->servers[node].status == 0 && (word = strsep(&rest, " \t\r\n"));) {
        char *host = memory_must(strndup(word, strcspn(word, ":")));
        size_t named = *host ? find_host(self->cluster, host) : self->cluster->node_count;
        if (named < self->cluster->node_count)
            text_append(out, " node:%zu", named);
        else if (word[strspn(word, "0123456789")])
            text_append(out, " %s", word);
        free(host);
    }
    free(words);
}

static void join_stores(const struct identification *self, struct recognition *result)
{
    struct text texts[EXPERIMENT_NODES_MAX] = {0};
    const char *identities[EXPERIMENT_NODES_MAX] = {0};
    for (size_t node = 0; node < self->cluster->node_count; node++) {
        append_identity(self, node, &texts[node]);
        identities[node] = texts[node].data;
    }
    draft_join_identified(result, identities);
    for (size_t node = 0; node < self->cluster->node_count; node++)
        text_free(&texts[node]);
}

/* A script may join the servers after they have begun to respond. */
[[nodiscard]]
static int await_join(struct identification *self, bool (*ask_nodes)(struct identification *),
                      uint64_t deadline_ns, struct recognition *result, struct error *error)
{
    struct activity *activity = activity_create(self->cluster);
    uint64_t began_ns = monotonic_now_ns();
    int code = 0;
    while (code == 0) {
        uint64_t quiet_ns = ask_nodes(self) ? JOINING_NS : QUIET_NS, now_ns = monotonic_now_ns();
        join_stores(self, result);
        bool is_starting = activity_is_starting(activity, quiet_ns) || now_ns < began_ns + quiet_ns;
        if (draft_count_stores(result, self->asked_system) == 1 || !is_starting ||
            now_ns >= deadline_ns)
            break;
        code = cluster_pause(self->cluster, PAUSE_MS, error)
                   ?: cluster_check_alive(self->cluster, error);
    }
    activity_destroy(activity);
    return code;
}

int identification_join(struct real_cluster *cluster, const char *system, uint64_t deadline_ns,
                        struct recognition *result, struct error *error)
{
    struct identification self = {.cluster = cluster, .declared = result, .asked_system = system};
    struct document document = {0};
    open_systems(&self, &document);
    int code = await_join(&self, ask_all, deadline_ns, result, error);
    document_free(&document);
    return code;
}

/* A run knows its system's ports and login already. Returns whether all nodes are decided. */
static bool ask_store(struct identification *self)
{
    char *const *words = self->cluster->experiment->system_file.identity_check;
    char **arguments = NULL;
    char *program =
        cluster_find_client_program(self->cluster, words[0], "identify", &(struct error){0});
    bool are_decided = true;
    for (size_t i = 0; program && words[i]; i++)
        placeholders_add_word(&arguments, i ? memory_copy_text(words[i]) : program);
    for (size_t node = 0; node < self->cluster->node_count; node++) {
        struct server *server = &self->servers[node];
        *server = (struct server){.status = EX_CONFIG};
        if (!program || !find_declared(self, node))
            continue;
        server->port = address_port(cluster_private_address(self->cluster, node));
        execute(self->cluster, node, arguments, server);
        are_decided &= is_decided(server);
    }
    placeholders_free_words(arguments);
    return are_decided;
}

static void warn_of_non_voters(const struct identification *self, struct text *warnings)
{
    for (size_t node = 0; node < self->cluster->node_count; node++) {
        enum member_kind kind = self->servers[node].kind;
        const char *name = cluster_node_name(self->cluster, node);
        if ((kind == MEMBER_OBSERVER || kind == MEMBER_LEARNER) &&
            !node_set_has(self->cluster->experiment->cluster.non_voters, node))
            text_append(warnings,
                        "%s reports that it has no vote, but counts for the majority: add "
                        "--non-voting %s to the try, or list it in the cluster's 'non_voting'\n",
                        name, name);
    }
}

int identification_await_store(struct real_cluster *cluster, uint64_t deadline_ns,
                               struct text *warnings, struct error *error)
{
    const struct experiment_cluster *section = &cluster->experiment->cluster;
    struct recognition found = {0};
    struct identification self = {.cluster = cluster, .declared = &found, .asked_system = "store"};
    for (size_t node = 0; node < cluster->node_count; node++)
        if (!node_set_has(section->clientless, node))
            found.stores[found.store_count++] =
                (struct recognized_store){.system = self.asked_system, .nodes = node_set_of(node)};
    if (!cluster->experiment->system_file.identity_check || found.store_count < 2)
        return 0;
    int code = await_join(&self, ask_store, deadline_ns, &found, error);
    warn_of_non_voters(&self, warnings);
    if (code == 0 && draft_count_stores(&found, self.asked_system) > 1)
        text_append(warnings,
                    "%s and %s did not report one identity at the start, so the data may have had "
                    "too few replicas: check in their logs that they form one cluster\n",
                    cluster_node_name(cluster, node_set_first(found.stores[0].nodes)),
                    cluster_node_name(cluster, node_set_first(found.stores[1].nodes)));
    return code;
}
