/* Theory of operation. All commands run on the leader's node. `members` runs every second and after
 * each request, but never twice at once, so each list is newer than the one before.
 *
 * A request that fails or is killed may still have taken effect. Its subject is therefore uncertain
 * until a list arrives that was requested after the request had ended. */
#include "chaos/cluster/local/members.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "chaos/cluster/local/internal.h"
#include "chaos/cluster/script.h"
#include "chaos/experiment/experiment.h"

#define COMMAND_TIMEOUT_NS (30 * NS_PER_S)
#define LIST_INTERVAL_NS NS_PER_S
#define RETRY_NS (500 * NS_PER_MS) /* A failed request holds its reply back for this long. */
enum { LIST_BYTES_MAX = 1 << 20 };

struct job {
    struct process process;
    bool runs, failed;
    size_t node;
    uint64_t began_ns, ended_ns;
    node_set changes; /* It adds or removes this node. */
    char *log_path;
    struct text outcome;
};

struct members {
    struct members_view view;
    struct job list, requests[CLUSTER_REQUESTS_MAX];
    int list_fd;         /* This file receives the standard output of `members`. */
    node_set overlapped; /* A request about these has run since `members` was last started. */
    uint64_t checked_ns; /* The last completed run of `members` began at this time. */
};

/* The command has the variables of `subject`, and the address at which the others reach it. */
[[nodiscard]]
static int expand(const struct real_cluster *cluster, const struct experiment_words *command,
                  size_t leader, size_t subject, char ***arguments, struct error *error)
{
    struct template_place places[EXPERIMENT_NODES_MAX];
    struct experiment_words words = {.count = command->count};
    memcpy(places, cluster->places, cluster->node_count * sizeof(places[0]));
    memcpy(places[subject].own, places[subject].seen, sizeof(places[0].own));
    for (size_t i = 0; i < words.count; i++)
        placeholders_add_word(
            &words.items, step_name_leader(command->items[i], cluster_node_name(cluster, leader)));
    int code = placeholders_expand_words(&cluster->experiment->cluster, places, subject,
                                         cluster->nodes[subject].directory, &words,
                                         "cluster.membership", arguments, error);
    placeholders_free_words(words.items);
    if (code < 0)
        return code;
    return cluster_resolve_program(cluster, leader, *arguments, "cluster.membership", error)
               ?: script_resolve(cluster, leader, *arguments, error);
}

static void free_job(struct job *job)
{
    process_kill(&job->process);
    free(job->log_path);
    text_free(&job->outcome);
    *job = (struct job){0};
}

[[nodiscard]]
static int start_job(struct real_cluster *cluster, struct job *job, const char *name,
                     const struct experiment_words *command, size_t leader, size_t subject,
                     struct error *error)
{
    char own[PATH_MAX], **arguments = NULL;
    struct text path = {0};
    text_append(&path, "%s/%s/membership-%s.log", cluster->directory,
                cluster_node_name(cluster, subject), name);
    free(job->log_path);
    job->log_path = path.data;
    job->node = leader;
    job->began_ns = monotonic_now_ns();
    int code = expand(cluster, command, leader, subject, &arguments, error);
    struct process_setup setup =
        cluster_setup_in_node(cluster, &cluster->nodes[leader], arguments, job->log_path, own);
    setup.shares_node = true;
    setup.output = job == &cluster->members->list ? cluster->members->list_fd : 0;
    if (code == 0)
        code = process_start(&setup, &job->process, error);
    job->runs = code == 0;
    placeholders_free_words(arguments);
    return code;
}

/* Returns true once, when the command has ended or has been killed. */
static bool collect_job(const struct real_cluster *cluster, struct job *job, bool cancel)
{
    char status[64];
    if (!job->runs)
        return false;
    bool runs = process_poll(&job->process);
    if (runs && !cancel && monotonic_now_ns() < job->began_ns + COMMAND_TIMEOUT_NS)
        return false;
    process_kill(&job->process);
    job->runs = false;
    job->failed = runs || job->process.status != 0;
    job->ended_ns = monotonic_now_ns();
    text_clear(&job->outcome);
    text_append(&job->outcome, "%s",
                runs ? "the command did not finish"
                     : process_describe_status(job->process.status, status, sizeof(status)));
    if (job->failed && !runs)
        cluster_append_log_tail(cluster, job->log_path, &job->outcome);
    return true;
}

int members_prepare(struct real_cluster *cluster, struct error *error)
{
    const struct experiment_membership *described = &cluster->experiment->cluster.membership;
    if (!described->members.count)
        return 0;
    int fd = memfd_create("members", MFD_CLOEXEC), code = 0;
    if (fd < 0)
        return error_set(error, -errno, "can't create a file for the list of members: %s",
                         strerror(errno));
    cluster->members = memory_allocate_zeroed(1, sizeof(*cluster->members));
    cluster->members->list_fd = fd;
    cluster->members->view.listed = node_set_all(cluster->node_count - described->spares);
    for (size_t i = 0; code == 0 && i <= EXPERIMENT_ACTIONS; i++) {
        const struct experiment_words *command =
            i < EXPERIMENT_ACTIONS ? &described->requests[i] : &described->members;
        char **arguments = NULL;
        code = command->count ? expand(cluster, command, 0, 0, &arguments, error) : 0;
        placeholders_free_words(arguments);
    }
    return code;
}

void members_free(struct real_cluster *cluster)
{
    struct members *members = cluster->members;
    if (!members)
        return;
    for (size_t slot = 0; slot < CLUSTER_REQUESTS_MAX; slot++)
        free_job(&members->requests[slot]);
    free_job(&members->list);
    close(members->list_fd);
    free(members);
    cluster->members = NULL;
}

const struct members_view *members_get_view(const struct real_cluster *cluster)
{
    return &cluster->members->view;
}

/* ---- the list -------------------------------------------------------------------------------- */

/* Returns the running node that claims to lead in the highest term, or the number of nodes. Among
 * equal claims, it prefers the first one from `first` on. */
static size_t find_leader(const struct real_cluster *cluster, size_t first)
{
    size_t best = cluster->node_count;
    uint64_t best_claim = 0;
    for (size_t k = 0; k < cluster->node_count; k++) {
        size_t i = (first + k) % cluster->node_count;
        uint64_t claim = atomic_load(&cluster->nodes[i].leader_claim);
        if (claim > best_claim && cluster_node_state(cluster, i) == CLUSTER_RUNNING &&
            !cluster->nodes[i].is_on_standby) {
            best = i;
            best_claim = claim;
        }
    }
    return best;
}

static void read_list(struct real_cluster *cluster)
{
    struct members *members = cluster->members;
    char *output = memory_allocate_zeroed(LIST_BYTES_MAX + 1, 1);
    node_set listed = 0;
    if (!members->list.failed && pread(members->list_fd, output, LIST_BYTES_MAX, 0) > 0)
        listed = nemesis_find_mentioned(&cluster->experiment->cluster, cluster->places, output);
    free(output);
    members->checked_ns = members->list.began_ns;
    members->view.is_outdated = !listed;
    if (listed)
        members->view =
            (struct members_view){listed, members->overlapped, members->view.version + 1, false};
    else if (!members->list.failed)
        text_append(&members->list.outcome, ", but it printed no node's name or address");
}

int members_advance(struct real_cluster *cluster, struct error *error)
{
    struct members *members = cluster->members;
    struct job *list = &members->list;
    bool is_due = monotonic_now_ns() >= list->began_ns + LIST_INTERVAL_NS;
    size_t leader = find_leader(cluster, list->node + (!list->runs && members->view.is_outdated));
    node_set changing = 0;
    for (struct job *job = members->requests; job < members->requests + CLUSTER_REQUESTS_MAX;
         job++) {
        collect_job(cluster, job, false);
        changing |= job->runs ? job->changes : 0;
        is_due |= job->ended_ns > list->began_ns;
    }
    if (collect_job(cluster, list, leader != list->node))
        read_list(cluster);
    members->view.is_outdated |= leader == cluster->node_count;
    if (list->runs || !is_due || leader == cluster->node_count)
        return 0;
    members->overlapped = changing;
    if (ftruncate(members->list_fd, 0) < 0 || lseek(members->list_fd, 0, SEEK_SET) < 0)
        return error_set(error, -errno, "can't empty the list of members: %s", strerror(errno));
    return start_job(cluster, list, "members", &cluster->experiment->cluster.membership.members,
                     leader, leader, error);
}

/* ---- requests -------------------------------------------------------------------------------- */

/* No command runs if the list already shows its goal. A node can therefore not leave and return
 * between two lists, which would hide that it needs an empty directory. */
int members_send_request(struct real_cluster *cluster, size_t slot, enum experiment_action action,
                         size_t node, size_t subject, struct error *error)
{
    struct members *members = cluster->members;
    struct job *job = &members->requests[slot];
    const struct step_type *type = step_type_of(action);
    bool adds = type->candidates == STEP_AMONG_NON_MEMBERS;
    free_job(job);
    job->changes = type->change == STEP_CHANGES_MEMBERS ? node_set_of(subject) : 0;
    if (job->changes && adds == node_set_has(members->view.listed, subject)) {
        text_append(&job->outcome, "it is %s",
                    adds ? "listed, but does not respond" : "not listed");
        return 0;
    }
    node_set joining =
        standby_find_joining(cluster, members->view.listed | members->view.uncertain) &
        ~job->changes;
    if (adds && joining) { /* Two servers that join at once may wait for each other. */
        text_append(&job->outcome, "%s has to finish joining first",
                    cluster_node_name(cluster, node_set_first(joining)));
        return 0;
    }
    members->overlapped |= job->changes;
    members->view.uncertain |= job->changes;
    return start_job(cluster, job, type->key,
                     &cluster->experiment->cluster.membership.requests[action], node, subject,
                     error);
}

/* The reply waits for the next list, so that a command that has worked is not repeated. */
int members_poll_request(struct real_cluster *cluster, size_t slot, struct text *reply)
{
    const struct members *members = cluster->members;
    const struct job *job = &members->requests[slot];
    if (job->runs || (job->changes && job->ended_ns > members->checked_ns) ||
        (job->failed && monotonic_now_ns() < job->began_ns + RETRY_NS))
        return -EAGAIN;
    text_append(reply, "%s", text_get(&job->outcome));
    if (members->view.is_outdated)
        text_append(reply, "; 'members' gave no list: %s", text_get(&members->list.outcome));
    return job->failed ? -EIO : 0;
}
