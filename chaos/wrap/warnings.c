/* Looks for mistakes that would let the nodes of a wrapped cluster escape its faults. Servers open
 * most of their files and sockets when they start, so the pauses between searches grow. */
#include <stdio.h>
#include <string.h>

#include "chaos/cluster/local/discovery.h"
#include "chaos/wrap/internal.h"
#include "proxy/base/monotonic.h"

#define FIRST_PAUSE_NS (NS_PER_S / 2)
#define ABSENCE_PAUSE_NS                                                                           \
    (4 * NS_PER_S) /* The inspection after this pause is 7.5 s after the start. */
#define PAUSE_MAX_NS (60 * NS_PER_S)

void wrap_print_warnings(const char *lines)
{
    for (const char *end; (end = strchr(lines, '\n')); lines = end + 1)
        wrap_print_line("warning: ", "%.*s", (int)(end - lines), lines);
    fflush(stdout);
}

/* A command such as `docker run` only asks a daemon to start the server, outside the lab. */
static void warn_of_absent_servers(const struct real_cluster *cluster,
                                   struct wrap_inspection *inspection)
{
    struct text names = {0};
    for (size_t i = 0; i < cluster_node_count(cluster); i++) {
        if (node_set_has(inspection->with_sockets, i) || cluster_has_sockets(cluster, i))
            node_set_put(&inspection->with_sockets, i, true);
        else if (cluster_node_state(cluster, i) != CLUSTER_DOWN)
            text_append(&names, "%s%s", names.length ? ", " : "", cluster_node_name(cluster, i));
    }
    if (names.length && inspection->pause_ns == ABSENCE_PAUSE_NS)
        text_append(&inspection->warnings,
                    "nothing listens or connects in %s yet. Faults miss a server that runs outside "
                    "the lab, as after 'docker run'. For containers, use 'sever wrap compose.yaml' "
                    "or 'severctl adopt'.\n",
                    text_get(&names));
    text_free(&names);
}

void wrap_inspect(struct wrap *wrap)
{
    struct real_cluster *cluster = wrap->cluster;
    struct wrap_inspection *inspection = &wrap->inspection;
    size_t printed = inspection->warnings.length;
    if (!inspection->pause_ns)
        *inspection = (struct wrap_inspection){.warnings = inspection->warnings,
                                               .last_ns = monotonic_now_ns(),
                                               .pause_ns = FIRST_PAUSE_NS};
    bool judges_cut = wrap->partitioned_ns && !inspection->has_judged_cut &&
                      monotonic_now_ns() >= wrap->partitioned_ns + ABSENCE_PAUSE_NS;
    if (monotonic_now_ns() - inspection->last_ns < inspection->pause_ns && !judges_cut)
        return;
    inspection->has_judged_cut |= judges_cut;
    if (judges_cut || inspection->pause_ns >= ABSENCE_PAUSE_NS / 2)
        cluster_warn_of_silence(cluster, judges_cut, &inspection->warnings);
    cluster_warn_of_shared_files(cluster, &inspection->warnings);
    if (wrap->run.experiment.cluster.localhost)
        discovery_list_written(cluster, wrap->localhost.files.written);
    if (wrap->has_lab && !wrap->run.experiment.cluster.localhost &&
        inspection->pause_ns <= ABSENCE_PAUSE_NS)
        warn_of_absent_servers(cluster, inspection);
    wrap_print_warnings(text_get(&inspection->warnings) + printed);
    inspection->last_ns = monotonic_now_ns();
    inspection->pause_ns =
        2 * inspection->pause_ns < PAUSE_MAX_NS ? 2 * inspection->pause_ns : PAUSE_MAX_NS;
}
