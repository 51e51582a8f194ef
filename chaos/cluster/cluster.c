/* Creates and destroys a real cluster.
 *
 * The backend reserves what it needs first. Then severd starts, the network is built (backend.h),
 * and the nodes start last, so that every connection of the cluster crosses severd.
 *
 * severd listens on a Unix socket in the run's directory. It needs no free port, and nobody else
 * controls it by mistake. */
#include <assert.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "chaos/cluster/backend.h"
#include "chaos/cluster/internal.h"
#include "chaos/cluster/node_settings.h"
#include "chaos/cluster/secrets.h"
#include "chaos/experiment/experiment.h"
#include "chaos/experiment/placeholders.h"
#include "chaos/experiment/type.h"
#include "chaos/process/postgres_path.h"
#include "chaos/process/proc.h"
#include "chaos/process/view_results.h"
#include "proxy/base/kernel.h"
#include "proxy/base/monotonic.h"
#include "proxy/wire/token.h"

#define ORPHAN_TIMEOUT_NS (2 * NS_PER_S) /* This limits the wait for orphaned processes. */

enum { SOCKET_PATH_MAX = 107, SEVERD_END_S = 2 };

static void set_address(struct address *address, const char *host, uint16_t port)
{
    if (address_parse_host(host, address, NULL) == 0)
        address_set_port(address, port);
}

void cluster_set_addresses(struct real_cluster *cluster, size_t i)
{
    uint16_t port = cluster_workload_port(cluster->experiment, i);
    set_address(&cluster->public_addresses[i], cluster->places[i].seen, port);
    set_address(&cluster->nodes[i].private_address, cluster->places[i].own, port);
}

/* ---- severd ---------------------------------------------------------------------------------- */

/* Chooses the API token. severd requires one for requests from a node's network, where some of our
 * threads run. The user's own token is still in the environment only under `sever wrap`. */
[[nodiscard]]
static int choose_token(char token[WIRE_TOKEN_MAX], struct error *error)
{
    int code = wire_token_find(token, error);
    if (code == 0 && !token[0])
        code = wire_token_make(token, error);
    return code;
}

struct wire_channel *cluster_channel(struct real_cluster *cluster)
{
    return &cluster->channel;
}

const char *cluster_token(const struct real_cluster *cluster)
{
    return cluster->token;
}

/* A socket filter drops a SYN without recording its sender. A cut that meets only the new
 * connections of clients would then show no effect, so routes have to hold them instead. */
static bool needs_stalls(const struct experiment *experiment)
{
    return cluster_type_of(experiment->cluster.network)->relays_streams &&
           experiment->workload.side == EXPERIMENT_WITH_MAJORITY;
}

int cluster_start_severd(struct real_cluster *cluster, const struct cluster_setup *setup,
                         struct error *error)
{
    struct text listen = {0}, log = {0}, pages = {0};
    char on_port[32], own[PATH_MAX], own_log[PATH_MAX], socket[PATH_MAX];
    bool fits = strlen(cluster->directory) + strlen("/severd.sock") <= SOCKET_PATH_MAX;
    text_append(&listen, "unix:%s/severd.sock", fits ? cluster->directory : ".");
    text_append(&log, "%s/severd.log", cluster->directory);
    text_append(&pages, "%s/clocks", cluster->directory);
    snprintf(on_port, sizeof(on_port), "--listen=127.0.0.1:%u", setup->control_port);
    cluster->severd_log = memory_copy_text(text_get(&log));
    text_free(&log);

    int code = choose_token(cluster->token, error);
    if (code == 0 && !fits && !setup->is_unattended)
        code = error_set_at(error, -ENAMETOOLONG, cluster->directory,
                            "the path is too long for a Unix socket: use --out with a shorter one");
    if (code == 0 && mkdir(cluster_own_path(cluster, text_get(&pages), own), 0755) < 0)
        code =
            error_set_at(error, -errno, text_get(&pages), "can't be created: %s", strerror(errno));
    int ends[2] = {-1, -1};
    if (code == 0 && setup->is_supervised &&
        socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) < 0)
        code = error_set(error, -errno, "cannot create a socket for severd: %s", strerror(errno));
    cluster->channel = (struct wire_channel){.fd = ends[0], .is_open = ends[0] >= 0};
    struct severd_setup severd = {
        .options = {"--listen", listen.data, "--run-dir", pages.data,
                    setup->control_port ? on_port : NULL,
                    setup->is_port_read_only ? "--tcp-read-only" : NULL,
                    needs_stalls(cluster->experiment) ? "--stall-only" : NULL,
                    setup->is_supervised ? "--supervisor-fd=0" : NULL},
        .input = ends[1] < 0 ? 0 : ends[1],
        .seed = cluster->seed,
        .token = cluster->token,
        .directory = cluster->directory,
        .log_path = cluster_own_path(cluster, cluster->severd_log, own_log),
        .abort_fd = cluster->abort_fd,
    };
    if (code == 0)
        code = severd_start(&severd, &cluster->severd, error);
    snprintf(socket, sizeof(socket), "unix:/proc/self/fd/%d/severd.sock", cluster->directory_fd);
    kernel_close(&ends[1]);
    if (code == 0)
        code = wire_client_create(socket, WIRE_BY_EXPERIMENT, &cluster->client, error);
    if (code == 0 && setup->is_supervised)
        code = wire_client_create(socket, WIRE_BY_STEP, &cluster->step_client, error);
    wire_token_forget();
    if (code == 0)
        wire_client_set_timeout(cluster->client, CONTROL_TIMEOUT_NS);
    if (code == 0)
        code = wire_client_request(cluster->client, "GET", "/v1/status", NULL, &cluster->status,
                                   error);
    text_free(&listen);
    text_free(&pages);
    return code;
}

static void end_severd(struct real_cluster *cluster)
{
    severd_stop(&cluster->severd, SEVERD_END_S * NS_PER_S);
}

/* ---- the cluster ----------------------------------------------------------------------------- */

static void select_backend(struct real_cluster *cluster)
{
    cluster->type = cluster_type_of(cluster->experiment->cluster.network);
    cluster->backend = backend_of(cluster->experiment->cluster.network);
    cluster->owned = cluster->backend->nodes->owned;
    cluster->state = memory_allocate_zeroed(1, cluster->backend->state_size);
}

/* If the cluster has a setting that needs a lab, the error remains the refusal of that lab. */
[[nodiscard]]
static int build_network(struct real_cluster *cluster, const struct cluster_setup *setup,
                         struct error *error)
{
    int code = cluster->backend->build(cluster, error);
    if (!cluster->lab_was_refused || !setup->replace_lab || !setup->replace_lab(setup->context))
        return code;
    cluster->backend->release(cluster);
    free(cluster->state);
    select_backend(cluster);
    if (cluster->backend->acquire(cluster, setup, &(struct error){0}) < 0)
        return code;
    *error = (struct error){0};
    return process_init(cluster->lock_fd, error) ?: cluster->backend->build(cluster, error);
}

int cluster_create(const struct cluster_setup *setup, struct real_cluster **out,
                   struct error *error)
{
    if (setup->experiment->cluster.has_disks &&
        !cluster_type_of(setup->experiment->cluster.network)->creates_namespaces)
        return error_set_at(error, -EOPNOTSUPP, "cluster.network",
                            "power loss and disk faults need a mount namespace for each node: "
                            "write 'network: lab'");
    cluster_load_secrets(setup->experiment);
    node_settings_log_in(setup->experiment, setup->file_directory ?: ".", 0);
    int code = cluster_raise_file_limit(setup->experiment, error);
    if (code == 0)
        code = cluster_mask_secrets(setup->experiment, setup->file_directory ?: ".", error);
    if (code < 0)
        return code;
    struct real_cluster *cluster = memory_allocate_zeroed(1, sizeof(*cluster));
    cluster->experiment = setup->experiment;
    cluster->directory = view_results_to_inner(setup->directory);
    cluster->directory_fd = setup->directory_fd;
    cluster->seed = setup->seed;
    cluster->extra_arguments =
        cluster_insert_secrets(setup->experiment, setup->extra_arguments, setup->extra_count);
    cluster->extra_count = setup->extra_count;
    cluster->abort_fd = setup->abort_fd;
    cluster->prepare_server = setup->prepare_server;
    cluster->file_directory = memory_copy_text(setup->file_directory ? setup->file_directory : ".");
    cluster->project = memory_copy_text(setup->repository ?: cluster->file_directory);
    cluster->log_patterns = experiment_list_log_patterns(setup->experiment);
    cluster->progress = setup->progress;
    cluster->notify = setup->notify;
    cluster->play_startup = setup->play_startup;
    cluster->context = setup->context;
    select_backend(cluster);
    cluster->node_count = setup->experiment->cluster.node_count;
    cluster->job_count = setup->experiment->cluster.job_count;
    assert(cluster->node_count + cluster->job_count <= EXPERIMENT_NODES_MAX);
    cluster->nodes = memory_allocate_zeroed(EXPERIMENT_NODES_MAX, sizeof(*cluster->nodes));
    cluster->places = memory_allocate_zeroed(EXPERIMENT_NODES_MAX, sizeof(*cluster->places));
    for (size_t i = 0; i < EXPERIMENT_NODES_MAX; i++)
        cluster->places[i].experiment_directory = cluster->file_directory;
    cluster->public_addresses =
        memory_allocate_zeroed(EXPERIMENT_NODES_MAX, sizeof(struct address));
    if (cluster->owned)
        cluster->owned->create(cluster);
    cluster->lock_fd = -1;

    if (system_type_of(setup->experiment->cluster.system)->needs_postgres_path)
        postgres_path_add("/usr");
    code = cluster->backend->acquire(cluster, setup, error);
    if (code == 0)
        code = process_init(cluster->lock_fd, error);
    if (code == 0)
        code = cluster->backend->connect(cluster, setup, error);
    if (code == 0)
        code = build_network(cluster, setup, error);
    if (code == 0) {
        for (size_t i = 0; i < cluster->node_count; i++)
            cluster_set_addresses(cluster, i);
        code = cluster->backend->nodes->prepare(cluster, error);
    }
    if (code == 0)
        code = cluster_clients_prepare(cluster, error);
    if (code < 0) {
        cluster_destroy(cluster);
        return code;
    }
    *out = cluster;
    return 0;
}

void cluster_destroy(struct real_cluster *cluster)
{
    crash_watch_free(&cluster->crashes);
    cluster_free_nodes(cluster);
    if (cluster->backend->end_processes)
        cluster->backend->end_processes(cluster);
    wire_client_destroy(cluster->client);
    wire_client_destroy(cluster->step_client);
    wire_channel_close(&cluster->channel);
    end_severd(cluster);
    proc_kill_children(ORPHAN_TIMEOUT_NS);
    cluster->backend->release(cluster);
    free(cluster->state);
    json_decref(cluster->status);
    text_free(&cluster->reachable_hosts);
    free(cluster->places);
    free(cluster->public_addresses);
    free(cluster->client_addresses);
    free(cluster->severd_log);
    free(cluster->file_directory);
    free(cluster->project);
    placeholders_free_words(cluster->extra_arguments);
    experiment_free_words(&cluster->log_patterns);
    free(cluster->directory);
    free(cluster->nodes);
    text_free(&cluster->view_failure);
    free(cluster);
}

const struct cluster_backend *backend_of(enum experiment_network kind)
{
#define ENTRY(NAME, name) &backend_##name,
    static const struct cluster_backend *const backends[] = {CLUSTER_TYPE_LIST(ENTRY)};
#undef ENTRY
    return backends[kind];
}

const char *cluster_fault_useless(enum experiment_network network,
                                  const struct ruleset_fault *fault)
{
    return backend_of(network)->useless(fault);
}

int cluster_leave(struct real_cluster *cluster, struct error *error)
{
    if (!cluster->backend->leave)
        return 0;
    end_severd(cluster);
    return cluster->backend->leave(cluster, error);
}
