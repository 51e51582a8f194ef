/* Many clients need many descriptors, both here and, at two each, in a severd that relays them.
 * Nodes inherit this process's limit, so it is raised only for a large number of clients. */
#include <errno.h>
#include <sys/resource.h>

#include "chaos/cluster/internal.h"
#include "chaos/experiment/experiment.h"

enum {
    BASE_DESCRIPTORS = 256, /* the descriptors that sever needs without clients */
    CLIENT_DESCRIPTORS = 4, /* A client program needs this many, and a built-in client needs one. */
    SEVERD_RESERVE = 1024,  /* severd reserves these, or at most half (proxy/io/descriptors.h). */
};

int cluster_raise_file_limit(const struct experiment *experiment, struct error *error)
{
    struct rlimit limit;
    unsigned clients = experiment->workload.clients;
    rlim_t wanted = BASE_DESCRIPTORS + (rlim_t)CLIENT_DESCRIPTORS * clients;
    for (size_t i = 0; i < experiment->probe_count; i++)
        wanted += experiment->cluster.node_count *
                  (CLIENT_DESCRIPTORS + experiment->probes[i].workload.probes_in_flight);
    if (getrlimit(RLIMIT_NOFILE, &limit) < 0)
        return error_set(error, -errno, "can't read the limit on open files");
    rlim_t kept = limit.rlim_max / 2 < SEVERD_RESERVE ? limit.rlim_max / 2 : SEVERD_RESERVE;
    rlim_t most = (limit.rlim_max - kept) /
                  (cluster_type_of(experiment->cluster.network)->relays_streams ? 2 : 1);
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
