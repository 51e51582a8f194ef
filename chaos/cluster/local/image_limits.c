/* Chooses the resource limits of a node in an image. Without this, a service would inherit those of
 * the user's shell, which usually allow only 1,024 open files. */
#include <sys/resource.h>

#include "chaos/cluster/local/image_internal.h"

_Static_assert((int)EXPERIMENT_ULIMITS <= (int)RLIM_NLIMITS && RLIMIT_NOFILE == 7 && RLIMIT_AS == 9,
               "experiment_ulimit_names must be in the order of this architecture");

/* These are the limits that containers inherit from Docker's usual service unit. Core files stay
 * off, because they would put a service's secrets into the results. */
static const struct rlimit defaults[EXPERIMENT_ULIMITS] = {
    [RLIMIT_CPU] = {RLIM_INFINITY, RLIM_INFINITY},
    [RLIMIT_FSIZE] = {RLIM_INFINITY, RLIM_INFINITY},
    [RLIMIT_DATA] = {RLIM_INFINITY, RLIM_INFINITY},
    [RLIMIT_STACK] = {8 << 20, RLIM_INFINITY},
    [RLIMIT_NPROC] = {RLIM_INFINITY, RLIM_INFINITY},
    [RLIMIT_NOFILE] = {1 << 20, 1 << 20},
    [RLIMIT_AS] = {RLIM_INFINITY, RLIM_INFINITY},
};

/* Returns the hard limits with which this process has started, before any node has raised them. */
static const struct rlimit *find_inherited_limits(void)
{
    static struct rlimit limits[EXPERIMENT_ULIMITS];
    static bool are_known;
    for (unsigned i = 0; !are_known && i < EXPERIMENT_ULIMITS; i++)
        getrlimit(i, &limits[i]);
    are_known = true;
    return limits;
}

/* The node's processes cannot raise a hard limit, so they must inherit it from us. Returns the hard
 * limit that they will inherit. */
static rlim_t raise_hard_limit(unsigned resource, rlim_t wanted)
{
    struct rlimit own = {0};
    getrlimit(resource, &own);
    if (wanted > own.rlim_max && setrlimit(resource, &(struct rlimit){own.rlim_cur, wanted}) == 0)
        return wanted;
    return own.rlim_max;
}

static struct lab_image_limit cap(struct rlimit wanted, rlim_t most)
{
    return (struct lab_image_limit){true,
                                    {wanted.rlim_cur < most ? wanted.rlim_cur : most,
                                     wanted.rlim_max < most ? wanted.rlim_max : most}};
}

void image_limits_resolve(struct node_image *image)
{
    const struct rlimit *inherited = find_inherited_limits();
    for (unsigned i = 0; i < EXPERIMENT_ULIMITS; i++) {
        const struct experiment_ulimit *wanted = &image->wanted->ulimits[i];
        if (wanted->is_set)
            image->process.limits[i] =
                cap((struct rlimit){wanted->soft, wanted->hard}, raise_hard_limit(i, wanted->hard));
        else if (defaults[i].rlim_max)
            image->process.limits[i] = cap(defaults[i], inherited[i].rlim_max);
    }
}
