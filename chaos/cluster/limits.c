/* Many clients need many descriptors, both here and, at two each, in a severd that relays them.
 * Nodes inherit this process's limit, so it is raised only for a large number of clients. */
#include <errno.h>
#include <sys/resource.h>

#include "chaos/cluster/internal.h"
#include "chaos/experiment/experiment.h"

enum {
    OWN = 256,           /* without clients */
    CLIENT = 4,          /* of one that is a program; a connection is one */
    SEVERD_KEEPS = 1024, /* for others than clients; at most half (proxy/io/descriptors.h) */
};

int cluster_make_room(const struct experiment *experiment, struct error *error)
{
    struct rlimit limit;
    unsigned clients = experiment->workload.clients;
    rlim_t wanted = OWN + (rlim_t)CLIENT * clients;
    for (size_t i = 0; i < experiment->probe_count; i++)
        wanted += experiment->cluster.node_count *
                  (CLIENT + experiment->probes[i].workload.probes_in_flight);
    if (getrlimit(RLIMIT_NOFILE, &limit) < 0)
        return error_set(error, -errno, "can't read the limit on open files");
    rlim_t kept = limit.rlim_max / 2 < SEVERD_KEEPS ? limit.rlim_max / 2 : SEVERD_KEEPS;
    rlim_t most =
        (limit.rlim_max - kept) / (experiment->cluster.network == EXPERIMENT_ROUTES ? 2 : 1);
    if (clients > most)
        return error_set_at(error, -EMFILE, "workload.clients",
                            "%u clients need more than the limit of %llu open files (ulimit -Hn): "
                            "use at most %llu clients",
                            clients, (unsigned long long)limit.rlim_max, (unsigned long long)most);
    if (limit.rlim_cur < wanted) {
        limit.rlim_cur = wanted < limit.rlim_max ? wanted : limit.rlim_max;
        setrlimit(RLIMIT_NOFILE, &limit);
    }
    return 0;
}
