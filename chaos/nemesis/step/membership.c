/* Follows the cluster's membership, and plays the steps add, remove, transfer and snapshot.
 *
 * A request may fail, or take effect long after its time is over, so the membership is never
 * inferred from requests. Each node reports its latest membership, that membership's index in the
 * log, and its commit index. The committed membership is the one that was reported with the highest
 * commit index. A membership at a higher index may still be committed, even if its node is down, so
 * the nodes in which it differs are uncertain. So are learners, and the subjects of open requests.
 *
 * Like `run`, such a step holds back no other step. Its request goes to the leader, and is repeated
 * until the nodes show its effect or its time is over. All of this happens at fixed times, so that
 * a replay does the same at the same moments. */
#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "chaos/check/liveness/progress.h"
#include "chaos/experiment/experiment.h"
#include "chaos/experiment/step/step.h"
#include "chaos/nemesis/step/play.h"
#include "proxy/base/units.h"

#define RETRY_NS (5 * NEMESIS_TICK_NS)

static const struct experiment_step *step_of(const struct nemesis *nemesis,
                                             const struct nemesis_request *request)
{
    return nemesis->records[request->record].step;
}

void nemesis_begin_membership(struct nemesis *nemesis)
{
    const struct experiment_cluster *cluster = &nemesis->setup.experiment->cluster;
    size_t founders = cluster->node_count - cluster->membership.spares;
    if (!cluster->membership.is_described || !nemesis->cluster->membership)
        return;
    nemesis->membership = memory_allocate_zeroed(1, sizeof(*nemesis->membership));
    nemesis->membership->committed.voters = node_set_all(founders);
    for (size_t i = founders; i < cluster->node_count; i++)
        nemesis->state.membership[i] = CHECK_NO_MEMBER;
}

/* ---- observing ------------------------------------------------------------------------------- */

static void collect_reports(struct nemesis *nemesis)
{
    struct nemesis_membership *known = nemesis->membership;
    for (size_t i = 0; i < nemesis->state.count; i++) {
        struct cluster_membership report;
        if (nemesis->cluster->state(nemesis->context, i) != CLUSTER_RUNNING ||
            !nemesis->cluster->membership(nemesis->context, i, &report))
            continue;
        known->reports[i] = report;
        if (report.voters && report.index <= report.commit_index &&
            report.commit_index >= known->committed.commit_index)
            known->committed = report;
    }
}

/* Begins a new period if the members or the open changes differ from those of the present one. */
static void update_state(struct nemesis *nemesis)
{
    struct nemesis_membership *known = nemesis->membership;
    node_set voters = known->committed.voters, joining = known->committed.joining;
    node_set uncertain = known->committed.learners | known->committed.uncertain | joining;
    uint64_t now_ns = nemesis_now(nemesis);
    for (size_t i = 0; i < nemesis->state.count; i++)
        if (known->reports[i].index > known->committed.commit_index)
            uncertain |= (known->reports[i].voters ^ voters) | known->reports[i].learners;
    for (size_t slot = 0; slot < known->slot_count; slot++) {
        const struct nemesis_request *request = &known->requests[slot];
        enum step_change change = step_type_of(step_of(nemesis, request)->action)->change;
        if (!request->deadline_ns || change == STEP_CHANGES_NO_ROLE)
            continue;
        known->calm_ns = now_ns + PROGRESS_MARGIN_NS;
        if (change == STEP_CHANGES_MEMBERS)
            uncertain |= node_set_of(request->subject);
    }
    bool differs =
        known->is_changing != (now_ns < known->calm_ns) || joining != nemesis->state.joining;
    nemesis->state.joining = joining;
    known->is_changing = now_ns < known->calm_ns;
    for (size_t i = 0; i < nemesis->state.count; i++) {
        uint8_t now = node_set_has(uncertain, i) ? CHECK_MAYBE_MEMBER
                      : node_set_has(voters, i)  ? CHECK_MEMBER
                                                 : CHECK_NO_MEMBER;
        differs |= now != nemesis->state.membership[i];
        nemesis->state.membership[i] = now;
    }
    if (differs)
        nemesis_state_changed(nemesis, now_ns);
}

/* ---- requests -------------------------------------------------------------------------------- */

/* Returns whether the cluster is in the state that the request asks for. */
static bool is_reached(const struct nemesis *nemesis, const struct nemesis_request *request)
{
    const struct cluster_membership *committed = &nemesis->membership->committed;
    enum experiment_action action = step_of(nemesis, request)->action;
    if (action == EXPERIMENT_ADD)
        return node_set_has(committed->voters & ~committed->joining, request->subject);
    if (action == EXPERIMENT_REMOVE)
        return !node_set_has(committed->voters | committed->learners, request->subject);
    if (action == EXPERIMENT_TRANSFER)
        return nemesis_find_leader(nemesis) == (int)request->subject;
    return nemesis->membership->reports[request->subject].snapshot_index > request->snapshot_index;
}

/* Closes a request. Its step is proved if all of its requests are. It takes over the evidence. */
static void conclude(struct nemesis *nemesis, struct nemesis_request *request, bool has_effect,
                     struct text *evidence)
{
    struct nemesis_record *record = &nemesis->records[request->record];
    enum nemesis_proof proof = has_effect ? record->proof : NEMESIS_UNPROVED;
    assert(request->deadline_ns && node_set_has(record->subjects, request->subject));
    request->deadline_ns = 0;
    record->subjects &= ~node_set_of(request->subject);
    if (proof == NEMESIS_PENDING && !record->subjects)
        proof = NEMESIS_PROVED;
    nemesis_add_evidence(nemesis, request->record, proof, text_get(evidence));
    text_free(evidence);
}

static void succeed(struct nemesis *nemesis, struct nemesis_request *request)
{
    const struct experiment_cluster *cluster = &nemesis->setup.experiment->cluster;
    const struct nemesis_membership *known = nemesis->membership;
    enum experiment_action action = step_of(nemesis, request)->action;
    struct text evidence = {0};
    if (action == EXPERIMENT_SNAPSHOT) {
        text_append(&evidence, "%s has a snapshot up to index %" PRIu64,
                    cluster->nodes[request->subject],
                    known->reports[request->subject].snapshot_index);
    } else if (action == EXPERIMENT_TRANSFER) {
        text_append(&evidence, "%s has taken over", cluster->nodes[request->subject]);
    } else {
        text_append(&evidence, "the committed membership is ");
        nemesis_append_names(cluster, known->committed.voters, &evidence);
    }
    conclude(nemesis, request, true, &evidence);
}

static void give_up(struct nemesis *nemesis, struct nemesis_request *request, bool is_run_over)
{
    char within[UNITS_TEXT_MAX];
    struct text evidence = {0};
    units_format_duration(step_of(nemesis, request)->within_ns, within);
    text_append(&evidence, "no effect on %s was observed %s %s (%s)",
                nemesis->setup.experiment->cluster.nodes[request->subject],
                is_run_over ? "before" : "within", is_run_over ? "the run ended" : within,
                request->outcome);
    conclude(nemesis, request, false, &evidence);
}

/* Sends the request, unless an earlier attempt still awaits its reply from the same node. A
 * transfer ends without effect if its node has become the leader in some other way. */
[[nodiscard]]
static int attempt(struct nemesis *nemesis, size_t slot, struct error *error)
{
    struct nemesis_request *request = &nemesis->membership->requests[slot];
    enum experiment_action action = step_of(nemesis, request)->action;
    int node = action == EXPERIMENT_SNAPSHOT ? (int)request->subject : nemesis_find_leader(nemesis);
    request->retry_ns = nemesis_now(nemesis) + RETRY_NS;
    bool leads = action == EXPERIMENT_TRANSFER && node == (int)request->subject;
    if (leads && request->asked == SELECT_NO_LEADER) {
        snprintf(request->outcome, sizeof(request->outcome), "it was elected without a transfer");
        give_up(nemesis, request, false);
    }
    if (node == SELECT_NO_LEADER || node == request->asked || leads ||
        nemesis->cluster->state(nemesis->context, (size_t)node) != CLUSTER_RUNNING)
        return 0;
    request->asked = node;
    snprintf(request->outcome, sizeof(request->outcome), "%s did not reply",
             nemesis->setup.experiment->cluster.nodes[node]);
    return nemesis->cluster->send_request(nemesis->context, slot, action, (size_t)node,
                                          request->subject, error);
}

static void poll_reply(struct nemesis *nemesis, size_t slot)
{
    struct nemesis_request *request = &nemesis->membership->requests[slot];
    struct text reply = {0};
    int code = nemesis->cluster->poll_request(nemesis->context, slot, &reply);
    if (code != -EAGAIN) {
        snprintf(request->outcome, sizeof(request->outcome), "%s: %s",
                 nemesis->setup.experiment->cluster.nodes[request->asked], text_get(&reply));
        request->was_accepted |= code == 0;
        request->asked = SELECT_NO_LEADER;
    }
    text_free(&reply);
}

/* Elections and snapshots also happen by themselves, so they count only after a positive reply. */
[[nodiscard]]
static int follow(struct nemesis *nemesis, size_t slot, bool last, struct error *error)
{
    struct nemesis_request *request = &nemesis->membership->requests[slot];
    enum experiment_action action = step_of(nemesis, request)->action;
    if (request->asked != SELECT_NO_LEADER)
        poll_reply(nemesis, slot);
    if ((request->was_accepted || step_type_of(action)->change == STEP_CHANGES_MEMBERS) &&
        is_reached(nemesis, request))
        succeed(nemesis, request);
    else if (last || nemesis_now(nemesis) >= request->deadline_ns)
        give_up(nemesis, request, last);
    else if (nemesis_now(nemesis) >= request->retry_ns)
        return attempt(nemesis, slot, error);
    return 0;
}

int nemesis_follow_membership(struct nemesis *nemesis, bool last, struct error *error)
{
    struct nemesis_membership *known = nemesis->membership;
    uint64_t now_ns = nemesis_now(nemesis);
    int code = 0;
    if (!known || (now_ns < known->next_look_ns && !last))
        return 0;
    known->next_look_ns =
        now_ns + NEMESIS_TICK_NS - (now_ns - nemesis->setup.start_ns) % NEMESIS_TICK_NS;
    collect_reports(nemesis);
    for (size_t slot = 0; code == 0 && slot < known->slot_count; slot++)
        code = known->requests[slot].deadline_ns ? follow(nemesis, slot, last, error) : 0;
    update_state(nemesis);
    return code;
}

[[nodiscard]]
static int open_request(struct nemesis *nemesis, size_t record, size_t subject, struct error *error)
{
    static const char *const needless[EXPERIMENT_ACTIONS] = {
        [EXPERIMENT_ADD] = "was already a member",
        [EXPERIMENT_REMOVE] = "was not a member",
        [EXPERIMENT_TRANSFER] = "was already the leader",
    };
    struct nemesis_membership *known = nemesis->membership;
    const struct experiment_step *step = nemesis->records[record].step;
    size_t slot = 0;
    while (slot < known->slot_count && known->requests[slot].deadline_ns)
        slot++;
    if (slot == CLUSTER_REQUESTS_MAX)
        return error_set(error, -EBUSY, "%zu requests are still open: shorten their 'within'",
                         slot);
    known->slot_count += slot == known->slot_count;
    known->requests[slot] =
        (struct nemesis_request){.record = record,
                                 .subject = subject,
                                 .asked = SELECT_NO_LEADER,
                                 .deadline_ns = nemesis_now(nemesis) + step->within_ns,
                                 .snapshot_index = known->reports[subject].snapshot_index,
                                 .outcome = "no node could be asked"};
    if (!is_reached(nemesis, &known->requests[slot]))
        return attempt(nemesis, slot, error);
    struct text evidence = {0};
    text_append(&evidence, "%s %s", nemesis->setup.experiment->cluster.nodes[subject],
                needless[step->action]);
    conclude(nemesis, &known->requests[slot], false, &evidence);
    return 0;
}

[[nodiscard]]
static int start_requests(struct play *play, struct error *error)
{
    struct nemesis *nemesis = play->nemesis;
    struct nemesis_record *record = play->record;
    int code = 0;
    record->proof = NEMESIS_PENDING;
    record->subjects = record->nodes;
    for (size_t i = 0; code == 0 && i < nemesis->state.count; i++)
        code = node_set_has(record->nodes, i) ? open_request(nemesis, play->index, i, error) : 0;
    update_state(nemesis);
    return code;
}

static bool is_supported(const struct nemesis *nemesis)
{
    return nemesis->membership != NULL;
}

const struct step_player step_player_add = {.is_supported = is_supported, .play = start_requests};
const struct step_player step_player_remove = {.is_supported = is_supported,
                                               .play = start_requests};
const struct step_player step_player_transfer = {.is_supported = is_supported,
                                                 .play = start_requests};
const struct step_player step_player_snapshot = {.is_supported = is_supported,
                                                 .play = start_requests};
