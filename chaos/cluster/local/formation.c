#include "chaos/cluster/local/formation.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/cluster/environment.h"
#include "chaos/cluster/local/internal.h"
#include "chaos/experiment/experiment.h"
#include "chaos/experiment/placeholders.h"
#include "proxy/base/sock_diag.h"

enum { PAUSE_MS = 200 };

bool formation_is_once(const struct experiment *experiment)
{
    const struct experiment_words *once = &experiment->cluster.once;
    char *const *check = experiment->system_file.formation_check;
    if (!check || !experiment->cluster.localhost)
        return false;
    for (size_t i = 0; check[i]; i++)
        if (i == once->count || strcmp(once->items[i], check[i]) != 0)
            return false;
    return true;
}

[[nodiscard]]
static int launch_once(struct real_cluster *cluster, struct process *attempt, struct error *error)
{
    char **arguments = NULL, *log = NULL;
    int code = cluster_prepare_program(cluster, 0, &cluster->experiment->cluster.once,
                                       "cluster.once", "once", &arguments, &log, error);
    if (code == 0)
        code =
            cluster_launch_in_node(cluster, cluster->nodes, arguments, log, true, attempt, error);
    placeholders_free_words(arguments);
    free(log);
    return code;
}

/* ---- the check ------------------------------------------------------------------------------- */

static size_t find_asked_node(const struct real_cluster *cluster)
{
    size_t node = 0;
    while (node + 1 < cluster->node_count &&
           node_set_has(cluster->experiment->cluster.clientless, node))
        node++;
    return node;
}

static void add_port(char ***ports, uint16_t port)
{
    char number[TEXT_DECIMAL_MAX];
    text_format_decimal(port, number);
    for (size_t i = 0; *ports && (*ports)[i]; i++)
        if (strcmp((*ports)[i], number) == 0)
            return;
    placeholders_add_word(ports, memory_copy_text(number));
}

static bool add_reachable_port(void *ports, const struct sock_diag_socket *listener)
{
    if (!address_is_loopback(&listener->local))
        add_port(ports, address_port(&listener->local));
    return true;
}

/* A Compose file need not declare the ports of a node. The client port comes first. */
[[nodiscard]]
static int append_ports(struct real_cluster *cluster, size_t node, char ***arguments,
                        struct error *error)
{
    char **ports = NULL;
    add_port(&ports, address_port(cluster_private_address(cluster, node)));
    const struct experiment_localhost *localhost = cluster->experiment->cluster.localhost;
    for (size_t i = 0; localhost && i < localhost->servers[node].port_count -
                                            localhost->servers[node].random_count;
         i++)
        add_port(&ports, localhost->servers[node].ports[i]);
    int code = cluster_go_to_node(cluster, node, error);
    if (code == 0 && !localhost)
        (void)sock_diag_list(1u << TCP_LISTEN, add_reachable_port, &ports);
    for (size_t i = 0; ports[i]; i++)
        placeholders_add_word(arguments, memory_copy_text(ports[i]));
    placeholders_free_words(ports);
    return code;
}

/* The program is one of this machine, like that of `identify`, because no image contains it. */
[[nodiscard]]
static int prepare_arguments(struct real_cluster *cluster, size_t node, char ***arguments,
                             struct error *error)
{
    struct experiment_words check = {.items = cluster->experiment->system_file.formation_check};
    while (check.items[check.count])
        check.count++;
    int code = placeholders_expand_words(&cluster->experiment->cluster, cluster->places, node,
                                         cluster->nodes[node].directory, &check, "formed",
                                         arguments, error);
    if (code < 0)
        return code;
    char *program = cluster_find_client_program(cluster, **arguments, "formed", error);
    if (!program)
        return error->code;
    free(**arguments);
    **arguments = program;
    return append_ports(cluster, node, arguments, error);
}

static void append_log_path(const struct real_cluster *cluster, struct text *out)
{
    text_append(out, "%s/%s/formed.log", cluster->directory,
                cluster_node_name(cluster, find_asked_node(cluster)));
}

[[nodiscard]]
static int launch_check(struct real_cluster *cluster, struct process *attempt, struct error *error)
{
    size_t node = find_asked_node(cluster);
    char **arguments = NULL, **environment = NULL, own[PATH_MAX];
    struct text log = {0};
    append_log_path(cluster, &log);
    environment_add_value(&environment, "HOST", cluster->places[node].own);
    cluster_add_client_environment(cluster, &environment);
    int code = prepare_arguments(cluster, node, &arguments, error);
    const struct process_setup setup = {.arguments = arguments,
                                        .environment = environment,
                                        .directory = cluster->file_directory,
                                        .log_path = text_get(&log),
                                        .own_log_path = cluster_own_path(cluster, log.data, own),
                                        .init_pid = cluster->nodes[node].init_pid,
                                        .shares_node = true};
    code = code ?: process_start(&setup, attempt, error);
    placeholders_free_words(arguments);
    placeholders_free_words(environment);
    text_free(&log);
    return code;
}

/* ---- waits ----------------------------------------------------------------------------------- */

int formation_poll(struct real_cluster *cluster, struct process *attempt, bool *is_formed,
                   struct error *error)
{
    bool has_begun = attempt->running;
    if (process_poll(attempt))
        return 0;
    *is_formed = has_begun && attempt->status == 0;
    if (*is_formed)
        return 0;
    return formation_is_once(cluster->experiment) ? launch_once(cluster, attempt, error)
                                                  : launch_check(cluster, attempt, error);
}

static void add_warning(const struct real_cluster *cluster, const struct error *failure,
                        struct text *warnings)
{
    if (failure->code) {
        text_append(warnings, "Sever could not ask whether replication is as configured: %.*s\n",
                    (int)strcspn(failure->message, "\n"), failure->message);
        return;
    }
    text_append(warnings,
                "replication was not as configured %.0f s after the start, so the faults may have "
                "hit a weakened cluster: see ",
                (double)FORMATION_NS / (double)NS_PER_S);
    append_log_path(cluster, warnings);
    text_append(warnings, "\n");
}

int formation_await(struct real_cluster *cluster, bool *is_formed, struct text *warnings,
                    struct error *error)
{
    uint64_t deadline_ns = monotonic_now_ns() + FORMATION_NS;
    struct cluster_wait progress = {.what = "waiting until replication is as configured"};
    struct process attempt = {0};
    struct error failure = {0};
    int code = 0;
    *is_formed = false;
    while (code == 0 && monotonic_now_ns() < deadline_ns &&
           formation_poll(cluster, &attempt, is_formed, &failure) == 0 && !*is_formed) {
        cluster_report_wait(cluster, &progress);
        code = cluster_pause(cluster, PAUSE_MS, error) ?: cluster_check_alive(cluster, error);
    }
    process_kill(&attempt);
    if (code == 0 && !*is_formed)
        add_warning(cluster, &failure, warnings);
    return code;
}
