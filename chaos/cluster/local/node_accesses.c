/* Theory of operation. On localhost, the census has the log. Elsewhere, each node has a table, and
 * its servers run under the tracer (proxy/clock/clock_tracer.h). That lends the preload library to
 * dynamic programs, hands them the table, and fills it for static ones. It changes neither their
 * clock nor their environment. Commands and clients that run in a node report nothing.
 *
 * The kernel offers no way without such a hook. inotify does not say who has used a file, fanotify
 * needs privileges for whole mounts, and neither sees a connection to a Unix socket. */
#include "chaos/cluster/local/node_accesses.h"

#include <string.h>
#include <unistd.h>

#include "chaos/cluster/environment.h"
#include "chaos/cluster/local/images.h"
#include "chaos/cluster/local/localhost_internal.h"
#include "chaos/experiment/experiment.h"
#include "proxy/clock/clock_machine.h"
#include "proxy/clock/clock_page.h"

static bool may_fault_network(const struct experiment *experiment)
{
    for (size_t i = 0; i < experiment->step_count; i++) {
        enum step_family family = step_type_of(experiment->steps[i].action)->family;
        if (family == STEP_PARTITION || family == STEP_LINK)
            return true;
    }
    return experiment->nemesis.kinds != 0;
}

/* Outside a lab, an ordinary user's filter would disable set-ID programs. */
bool node_accesses_are_reported(const struct real_cluster *cluster, size_t node)
{
    const struct experiment *experiment = cluster->experiment;
    return cluster->node_count > 1 && node < cluster->node_count && experiment->duration_ns &&
           !experiment->cluster.localhost && may_fault_network(experiment) &&
           (cluster->type->creates_namespaces || geteuid() == 0) &&
           !images_is_isolated(cluster, node);
}

/* On this processor, the tracer cannot lend the library. */
static void name_library(const char *library, char ***environment)
{
    if (!library || access(library, R_OK) < 0)
        return;
    environment_add_value(environment, "LD_PRELOAD", ""); /* Ours must not be inherited. */
    environment_add_value(environment, "ASAN_OPTIONS", "");
    environment_put_first("LD_PRELOAD", library, environment);
    environment_put_first("ASAN_OPTIONS", CLOCK_SANITIZER_OPTION, environment);
}

int node_accesses_prepare(struct real_cluster *cluster, struct error *error)
{
    for (size_t i = 0; i < cluster->node_count; i++) {
        struct cluster_node *node = &cluster->nodes[i];
        if (!node_accesses_are_reported(cluster, i))
            continue;
        int code = access_source_create(&node->local->accesses);
        if (code < 0)
            return error_set(error, code, "can't create shared memory: %s", strerror(-code));
        if (!MACHINE_ARCHITECTURE && !node->local->clock.page)
            name_library(cluster_clock_library(cluster), &node->environment);
    }
    return 0;
}

static void empty_tables(const struct real_cluster *cluster)
{
    struct access access;
    for (size_t i = 0; i < cluster->node_count; i++)
        for (size_t slot = 0;
             access_source_take(&cluster->nodes[i].local->accesses, &slot, &access);)
            access_log_add(&cluster->local->accesses, i, &access, monotonic_now_ns());
}

void node_accesses_watch(struct real_cluster *cluster, bool is_watched)
{
    if (cluster->experiment->cluster.localhost)
        census_watch_accesses(localhost_of(cluster)->census, is_watched);
    empty_tables(cluster);
    for (size_t i = 0; i < cluster->node_count; i++)
        if (cluster->nodes[i].local->accesses.table)
            cluster->nodes[i].local->accesses.table->is_watched = is_watched;
    access_log_watch(&cluster->local->accesses, is_watched);
}

void node_accesses_update(const struct real_cluster *cluster)
{
    if (cluster->local->accesses.is_watched)
        empty_tables(cluster);
}

struct access_log node_accesses_copy(const struct real_cluster *cluster)
{
    node_accesses_update(cluster);
    if (!cluster->experiment->cluster.localhost)
        return access_log_copy(&cluster->local->accesses);
    struct census *census = localhost_of(cluster)->census;
    struct access_log copy = census_copy_accesses(census);
    for (size_t i = 0; i < copy.count; i++)
        copy.records[i].node = node_set_first(census_find_sharers(census, copy.records[i].node));
    return copy;
}
