/* Nodes that end by themselves. */
#include <errno.h>
#include <sys/wait.h>

#include "chaos/player/nemesis_internal.h"
#include "proxy/base/monotonic.h"

#define EXIT_GRACE_NS NS_PER_S

bool nemesis_excuses_exit(const struct experiment_cluster *cluster, int status)
{
    return WIFEXITED(status) && nemesis_excuses_status(cluster, WEXITSTATUS(status));
}

/* To leave is one of the right things to do without a majority; it may take a moment, and the heal
 * may come first. To crash is not. */
static bool is_excused(const struct nemesis *nemesis, const struct nemesis_exit *found, int status)
{
    uint64_t since_ns = nemesis->minority_ns[found->node];
    bool without = nemesis->side[found->node] == CHECK_SIDE_MINORITY ||
                   (since_ns && found->at_ns - since_ns <= EXIT_GRACE_NS);
    return without && nemesis_excuses_exit(&nemesis->setup.experiment->cluster, status);
}

static void add_exit(struct nemesis *nemesis, const struct nemesis_exit *found)
{
    nemesis->exits =
        memory_resize(nemesis->exits, nemesis->exit_count + 1, sizeof(*nemesis->exits));
    nemesis->exits[nemesis->exit_count++] = *found;
    if (nemesis->setup.events.on_exit)
        nemesis->setup.events.on_exit(nemesis->setup.events.context, found);
}

/* Who crashed and was started again has changed nothing of what is in force; only that it is no
 * pass. */
static void note_crashes(struct nemesis *nemesis)
{
    struct nemesis_exit found = {0};
    int node;
    while ((node = cluster_poll_crash(nemesis->setup.lab, found.what, sizeof(found.what))) >= 0) {
        found.node = (size_t)node;
        found.at_ns = monotonic_now_ns();
        add_exit(nemesis, &found);
    }
}

void nemesis_note_exits(struct nemesis *nemesis)
{
    struct nemesis_exit found = {0};
    int node;
    note_crashes(nemesis);
    while ((node = cluster_poll_exit(nemesis->setup.lab, found.what, sizeof(found.what))) >= 0) {
        int status = cluster_node_status(nemesis->setup.lab, (size_t)node);
        found.node = (size_t)node;
        found.at_ns = monotonic_now_ns();
        found.excused = is_excused(nemesis, &found, status);
        if (nemesis->state.restarting[node])
            nemesis_set_proof(nemesis, nemesis->restart_record[node], NEMESIS_UNPROVED, found.what);
        periods_state_exit(&nemesis->state, found.node, nemesis->side[node], found.excused);
        if (!nemesis->finished)
            nemesis_state_changed(nemesis, found.at_ns);
        add_exit(nemesis, &found);
    }
}

int nemesis_check_exits(struct nemesis *nemesis, struct error *error)
{
    int code = cluster_check_severd(nemesis->setup.lab, error);
    if (code == 0) /* else severd may have taken the nodes along */
        nemesis_note_exits(nemesis);
    cluster_end_nodes(nemesis->setup.lab);
    nemesis_note_exits(nemesis);
    for (size_t i = 0; i < nemesis->exit_count; i++) {
        const struct nemesis_exit *found = &nemesis->exits[i];
        if (!found->excused)
            return error_set(error, -ECHILD, "no step of the timeline caused this: %s %s",
                             cluster_node_name(nemesis->setup.lab, found->node), found->what);
    }
    return code;
}
