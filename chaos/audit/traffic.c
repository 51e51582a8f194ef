/* Watches the links between the nodes after the faults. There are three levels:
 *
 * 1. For "traffic resumes", the load goes on until chaos/check/liveness/resumption.h can decide.
 * 2. In a strict audit, it goes on while any link that was busy before the faults is silent
 *    (chaos/check/liveness/silence.h). A link that stays silent is a shortfall. Its control run
 *    measures whether it stays busy under that load, and how long it pauses.
 * 3. Any other silent link gets a warning, for which nothing waits. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/audit/waiting.h"
#include "chaos/check/liveness/progress.h"
#include "chaos/check/liveness/resumption.h"
#include "chaos/experiment/expect/type.h"

struct watched_link {
    size_t from, to;
    uint64_t busy_ns, pause_ns;
    uint64_t restored_ns; /* Unless this is 0, any data after this time is enough. */
    bool is_silent;
};

struct watch {
    struct watched_link *links; /* These have not recovered yet. */
    size_t count;
    bool is_over;
    node_set left_down; /* These nodes do not excuse the remaining links. */
    uint64_t probed_ns[AUDIT_PROBES + EXPERIMENT_PROBES_MAX];
    node_set peers[EXPERIMENT_NODES_MAX]; /* They are looked up only if they are needed. */
    /* The remaining members serve the wait. */
    uint64_t began_ns;
    bool has_sent_load;
    const struct watched_link *silent; /* This is one of the silent links, or NULL. */
    char reason[CHECK_AUDIT_TEXT_MAX];
};

/* Returns the beginning of the first fault before which the link has shown its pace. It can
 * also show it under an opening delay, such as the background latency of random faults. */
static uint64_t find_fault_ns(const struct audit *audit, const struct silence_link *link)
{
    const struct progress_faults faults = progress_find_faults(&audit->timeline);
    const struct check_period *periods = audit->timeline.periods;
    uint64_t at_ns = faults.exist ? faults.begin_ns : audit->setup.traffic->end_ns;
    uint64_t first_ns = at_ns;
    for (size_t i = 1; i < audit->timeline.count; i++)
        if (periods[i - 1].begin_ns == first_ns && periods[i - 1].delay_ns &&
            !silence_find_pause_ns(link, first_ns))
            at_ns = periods[i].begin_ns;
    for (size_t i = 1; i < audit->timeline.count && silence_is_too_early(link, at_ns); i++)
        if (periods[i].begin_ns > at_ns && progress_is_quiet(&faults, &periods[i - 1]) &&
            !progress_is_quiet(&faults, &periods[i]))
            at_ns = periods[i].begin_ns;
    return at_ns;
}

static void note_pause(struct audit *audit, const struct watched_link *link, uint64_t pause_ns)
{
    audit->findings->baseline.pauses_ms[link->from][link->to] = (uint32_t)(pause_ns / NS_PER_MS);
}

static void find_busy_links(struct audit *audit, struct watch *watch)
{
    const struct silence_network *traffic = audit->setup.traffic;
    size_t count = traffic->node_count;
    watch->links = memory_allocate_zeroed(count * count, sizeof(*watch->links));
    for (size_t i = 0; i < count * count; i++) {
        struct watched_link link = {i / count, i % count,
                                    .busy_ns = find_fault_ns(audit, &traffic->links[i])};
        link.pause_ns = silence_find_pause_ns(&traffic->links[i], link.busy_ns);
        note_pause(audit, &link, link.pause_ns);
        if (link.pause_ns)
            watch->links[watch->count++] = link;
    }
}

static bool is_taken_over(const struct audit *audit, struct watch *watch,
                          const struct silence_loss *loss)
{
    if (!watch->peers[0])
        audit->setup.operations->find_peers(audit->setup.context, watch->peers);
    return silence_has_moved(audit->setup.traffic, watch->peers, loss);
}

/* Either end of the link may be the client. */
static bool has_successor(const struct audit *audit, const struct silence_loss *loss)
{
    struct silence_loss opposite = *loss;
    opposite.from = loss->to;
    opposite.to = loss->from;
    return silence_find_successors(audit->setup.traffic, loss) ||
           silence_find_successors(audit->setup.traffic, &opposite);
}

/* Drops the links that owe nothing any more, and returns a silent one, or NULL. */
static const struct watched_link *review(struct audit *audit, struct watch *watch, uint64_t now_ns)
{
    const struct audit_setup *setup = &audit->setup;
    const struct watched_link *silent = NULL;
    node_set finished = setup->operations->sample_traffic(setup->context);
    bool is_excused = audit_is_excused(audit) && audit->down != watch->left_down;
    node_set nodes = is_excused ? 0 : audit_find_obliged(audit) & ~finished;
    size_t kept = 0;
    now_ns = now_ns ?: audit_now_ns(audit);
    for (size_t i = 0; i < watch->count; i++) {
        struct watched_link link = watch->links[i];
        const struct silence_loss loss = {.from = link.from,
                                          .to = link.to,
                                          .busy_ns = link.busy_ns,
                                          .healed_ns = audit->faults_end_ns,
                                          .now_ns = now_ns,
                                          .pause_ns = link.pause_ns,
                                          .is_overdue = watch->is_over};
        enum silence_state state =
            silence_judge(silence_link_at(setup->traffic, link.from, link.to), link.pause_ns,
                          loss.healed_ns, now_ns);
        if (state == SILENCE_BUSY || !node_set_has(nodes, link.from) ||
            !node_set_has(nodes, link.to) ||
            (link.restored_ns &&
             silence_have_talked(setup->traffic, link.from, link.to, link.restored_ns)))
            continue;
        if (is_taken_over(audit, watch, &loss) ||
            (state == SILENCE_SILENT && silence_is_relieved(setup->traffic, &loss)))
            continue;
        link.is_silent = state == SILENCE_SILENT;
        if (link.is_silent && has_successor(audit, &loss))
            continue;
        silent = link.is_silent ? &watch->links[kept] : silent;
        watch->links[kept++] = link;
    }
    watch->count = kept;
    return silent;
}

/* These requests only cause traffic, so they stay out of the account. A write changes the data that
 * final checks see, and is therefore the last resort. A probe keeps its interval, because more
 * requests would look like work that has moved. */
static void send_load(struct audit *audit, struct watch *watch, bool may_write)
{
    struct history_operation outcome;
    size_t recorded = audit->findings->requests.count;
    audit->is_impatient = true;
    for (size_t i = 0; i < AUDIT_PROBES + audit->experiment->probe_count; i++) {
        const struct audit_service *service = &audit->services[i];
        if (i >= AUDIT_PROBES && audit_now_ns(audit) + SILENCE_SAMPLE_NS / 2 <
                                     watch->probed_ns[i] + service->workload->interval_ns)
            continue;
        watch->probed_ns[i] = audit_now_ns(audit);
        node_set nodes =
            i < AUDIT_PROBES ? audit->running : audit->up & ~service->workload->skipped_nodes;
        for (; nodes && service->has_worked && (may_write || i != AUDIT_WRITES); nodes &= nodes - 1)
            audit_try_service(audit, service, node_set_first(nodes), &outcome);
    }
    audit->is_impatient = false;
    audit->findings->requests.count = recorded;
    watch->has_sent_load = true;
}

static struct audit_look await_next_sample(uint64_t limit_ns, const char *reason)
{
    return (struct audit_look){.state = AUDIT_PENDING,
                               .limit_ns = limit_ns,
                               .interval_ns = SILENCE_SAMPLE_NS,
                               .reason = reason};
}

static struct check_shortfall describe(const struct audit *audit, const struct watched_link *link)
{
    const struct silence_link *own = silence_link_at(audit->setup.traffic, link->from, link->to);
    uint64_t last_ns = own->samples[own->count - 1].at_ns;
    uint64_t quiet_ns = last_ns > audit->faults_end_ns ? last_ns : audit->faults_end_ns;
    struct check_shortfall shortfall = {.is_silent = true,
                                        .silent_ns = audit_now_ns(audit) - quiet_ns,
                                        .watched_ns =
                                            audit_now_ns(audit) - audit->setup.traffic->end_ns,
                                        .is_violation = true,
                                        .node = link->from,
                                        .candidates = node_set_of(link->to),
                                        .from_ns = last_ns + link->pause_ns};
    snprintf(shortfall.summary, sizeof(shortfall.summary),
             "%s sent data to %s steadily before the faults, but none in the last %.0f s",
             audit_node_name(audit, link->from), audit_node_name(audit, link->to),
             checker_seconds(audit_now_ns(audit) - last_ns));
    return shortfall;
}

/* Returns the time of the run since which one of the nodes has always been down. */
static uint64_t find_loss_ns(const struct audit *audit, node_set nodes)
{
    const struct check_period *periods = audit->timeline.periods;
    size_t first = audit->timeline.count - 1;
    while (first && (nodes &= ~(periods[first - 1].alive | periods[first - 1].restarting)))
        first--;
    return periods[first].begin_ns - periods->begin_ns;
}

static void report(struct audit *audit, const struct watch *watch, bool of_clients)
{
    for (size_t i = watch->count; i-- > 0;) {
        const struct watched_link *link = &watch->links[i];
        struct check_shortfalls one = {{describe(audit, link)}, .count = 1};
        one.items->left_down = watch->left_down;
        one.items->left_down_ns = find_loss_ns(audit, watch->left_down);
        one.at_ns = one.items->from_ns;
        one.node = one.items->node;
        snprintf(one.summary, sizeof(one.summary), "%s", one.items->summary);
        if (link->is_silent && of_clients == silence_is_from_client(silence_link_at(
                                                 audit->setup.traffic, link->from, link->to)))
            check_shortfalls_merge(&audit->findings->silences, &one);
    }
}

/* A command may stop using a link at any time, so only one that has never resumed is in doubt. */
static void keep_silent_links(const struct audit *audit, struct watch *watch)
{
    for (size_t i = watch->count; i-- > 0;) {
        struct watched_link *link = &watch->links[i];
        if (!link->is_silent ||
            silence_has_resumed(silence_link_at(audit->setup.traffic, link->from, link->to),
                                audit->faults_end_ns, HISTORY_NEVER))
            *link = watch->links[--watch->count];
    }
}

/* Returns the end of the last fault that has hit the link while it was busy, or 0. */
static uint64_t find_restored_ns(const struct audit *audit, const struct watched_link *link)
{
    const struct silence_link *own = silence_link_at(audit->setup.traffic, link->from, link->to);
    node_set ends = node_set_of(link->from) | node_set_of(link->to);
    for (size_t i = audit->timeline.count; i-- > 0;) {
        const struct check_period *period = &audit->timeline.periods[i];
        if ((ends & ~(period->alive | period->restarting) || !period->only_nodes) &&
            silence_find_pause_ns(own, period->begin_ns))
            return period->end_ns;
    }
    return 0;
}

/* A node that was left down may have caused any link's work, so the control run kills it too. That
 * run cannot show whether a client needs a missing server to reconnect, or whether another fault
 * has destroyed the remaining work. So only clients may be missing, and reconnecting is enough. */
static void keep_broken_links(struct audit *audit, struct watch *watch)
{
    const struct silence_network *traffic = audit->setup.traffic;
    audit->setup.operations->sample_traffic(audit->setup.context);
    node_set servers = silence_find_servers(traffic); /* Routes do not reveal them. */
    bool lacks_only_clients = servers && !(audit->down & (servers | audit->up));
    watch->left_down = audit->down;
    for (size_t i = watch->count; i-- > 0;) {
        struct watched_link *link = &watch->links[i];
        link->restored_ns = lacks_only_clients ? find_restored_ns(audit, link) : 0;
        if (link->restored_ns &&
            !silence_have_talked(traffic, link->from, link->to, link->restored_ns))
            continue;
        *link = watch->links[--watch->count];
    }
}

/* A client that has recovered by the deadline may need a normal pause to show that. */
static uint64_t find_deadline_ns(const struct audit *audit, const struct watch *watch)
{
    uint64_t patient_ns = audit->faults_end_ns + SILENCE_PATIENCE_NS, end_ns = 0;
    uint64_t stated_ns = watch->left_down
                             ? audit->findings->began_ns + audit->experiment->audit.within_ns
                             : audit->deadline_ns;
    for (size_t i = 0; i < watch->count; i++) {
        const struct watched_link *link = &watch->links[i];
        uint64_t own_ns =
            audit->experiment->audit.states_limit && (link->is_silent || stated_ns > patient_ns)
                ? stated_ns
                : patient_ns;
        end_ns = own_ns + link->pause_ns > end_ns ? own_ns + link->pause_ns : end_ns;
    }
    return end_ns;
}

static struct audit_look look_at_links(struct audit *audit, void *context)
{
    struct watch *watch = context;
    if (watch->has_sent_load)
        watch->silent = review(audit, watch, 0);
    if (!watch->count)
        return audit_done();
    snprintf(watch->reason, sizeof(watch->reason), "%s",
             describe(audit, watch->silent ?: watch->links).summary);
    send_load(audit, watch,
              watch->silent || audit_now_ns(audit) + TIMES_PROMPT_NS > audit->deadline_ns);
    return await_next_sample(find_deadline_ns(audit, watch), watch->reason);
}

static void await_links(struct audit *audit, struct watch *watch)
{
    watch->silent = review(audit, watch, audit->setup.traffic->end_ns);
    if (audit->experiment->workload.command.count) {
        keep_silent_links(audit, watch);
        watch->silent = NULL;
    }
    watch->is_over = audit_await(audit, look_at_links, watch) != AUDIT_ENDED;
    const struct watched_link *silent = watch->is_over ? review(audit, watch, 0) : NULL;
    report(audit, watch, true); /* The summary names the first one. */
    report(audit, watch, false);
    /* The control run excuses a link that needs the command's load. */
    if (silent && audit->experiment->workload.command.count && !audit->findings->warning[0])
        snprintf(audit->findings->warning, sizeof(audit->findings->warning),
                 "%s; if only the workload's command uses that link, add a probe that uses it too",
                 describe(audit, silent).summary);
}

/* Returns whether the control run has seen enough of the link. One that has ended with the load
 * needs no more time. Any other may be a job or a cache that ends later. */
static bool measure_link(struct audit *audit, struct watched_link *link, uint64_t began_ns)
{
    const struct silence_link *own = silence_link_at(audit->setup.traffic, link->from, link->to);
    uint64_t now_ns = audit_now_ns(audit), last_ns = own->samples[own->count - 1].at_ns;
    uint64_t pause_ns = own->count > 1 ? 2 * (last_ns - own->samples[own->count - 2].at_ns) : 0;
    if (pause_ns > link->pause_ns && own->samples[own->count - 2].at_ns > began_ns)
        link->pause_ns = pause_ns;
    enum silence_state state = silence_judge(own, link->pause_ns, began_ns, now_ns);
    note_pause(audit, link, state == SILENCE_SILENT ? 0 : link->pause_ns);
    if (now_ns >= audit->setup.traffic->end_ns + audit->setup.silent->watched_ns)
        return state != SILENCE_UNDECIDED;
    return state == SILENCE_SILENT && last_ns <= began_ns;
}

static struct audit_look look_at_control_links(struct audit *audit, void *context)
{
    const struct audit_setup *setup = &audit->setup;
    struct watch *watch = context;
    setup->operations->sample_traffic(setup->context);
    if (!watch->has_sent_load)
        watch->began_ns = audit_now_ns(audit);
    for (size_t i = watch->count; watch->has_sent_load && i-- > 0;) {
        struct watched_link *link = &watch->links[i];
        if (!node_set_has(setup->silent->receivers[link->from], link->to) ||
            measure_link(audit, link, watch->began_ns))
            *link = watch->links[--watch->count];
    }
    if (!watch->count)
        return audit_done();
    send_load(audit, watch, true);
    return await_next_sample(0, "a link may also fall silent without faults");
}

static void await_all_links(struct audit *audit, struct watch *watch)
{
    uint64_t healed_ns = progress_last_heal_ns(&audit->timeline);
    bool was_left_down = audit->down && !audit->crashed &&
                         audit->timeline.periods[audit->timeline.count - 1].only_nodes;
    if (healed_ns && healed_ns != HISTORY_NEVER) {
        await_links(audit, watch);
    } else if (was_left_down && audit->findings->service_is_expected) {
        keep_broken_links(audit, watch);
        await_links(audit, watch);
    }
}

/* ---- the links that the experiment names ----------------------------------------------------- */

static const struct experiment_expectation *find_pending(struct audit *audit)
{
    audit->setup.operations->sample_traffic(audit->setup.context);
    audit->findings->watched_ns = audit_now_ns(audit);
    for (size_t i = 0; i < audit->experiment->expectation_count; i++) {
        const struct experiment_expectation *expectation = &audit->experiment->expectations[i];
        if (expectation_type_of(expectation->kind)->input == INPUT_TRAFFIC &&
            resumption_find(expectation, &audit->timeline).state == RESUMPTION_PENDING)
            return expectation;
    }
    return NULL;
}

static struct audit_look look_at_named_links(struct audit *audit, void *context)
{
    struct watch *watch = context;
    const struct experiment_expectation *pending = find_pending(audit);
    if (!pending)
        return audit_done();
    snprintf(watch->reason, sizeof(watch->reason), "'%.300s' is not decided yet", pending->text);
    send_load(audit, watch, audit_now_ns(audit) >= watch->began_ns + TIMES_PROMPT_NS);
    return await_next_sample(0, watch->reason);
}

/* ---- the warning ----------------------------------------------------------------------------- */

/* An expectation without a receiver may have passed because of another link. */
static bool is_checked(const struct audit *audit, size_t from, size_t to)
{
    for (size_t i = 0; i < audit->experiment->expectation_count; i++) {
        const struct experiment_expectation *expectation = &audit->experiment->expectations[i];
        if (expectation_type_of(expectation->kind)->input != INPUT_TRAFFIC ||
            strcmp(expectation->node, audit_node_name(audit, from)) != 0)
            continue;
        if (strcmp(expectation->receiver, audit_node_name(audit, to)) == 0)
            return true;
        if (!expectation->receiver[0] &&
            resumption_find(expectation, &audit->timeline).state == RESUMPTION_MISSED)
            return true;
    }
    return false;
}

/* Only the time under the load can show silence, because a link may need that load. */
static struct silence_loss describe_loss(const struct audit *audit, const struct watched_link *link)
{
    uint64_t healed_ns = progress_last_heal_ns(&audit->timeline);
    return (struct silence_loss){.from = link->from,
                                 .to = link->to,
                                 .busy_ns = link->busy_ns,
                                 .healed_ns =
                                     healed_ns == HISTORY_NEVER ? link->busy_ns : healed_ns,
                                 .now_ns = audit->setup.traffic->end_ns,
                                 .pause_ns = link->pause_ns,
                                 .is_overdue = true,
                                 .needs_same_requests = true};
}

static bool deserves_warning(const struct audit *audit, struct watch *watch,
                             const struct watched_link *link)
{
    const struct silence_network *traffic = audit->setup.traffic;
    const struct silence_link *own = silence_link_at(traffic, link->from, link->to);
    const struct silence_loss loss = describe_loss(audit, link);
    if (own->samples[own->count - 1].at_ns > loss.now_ns ||
        silence_judge(own, loss.pause_ns, loss.healed_ns, loss.now_ns) != SILENCE_SILENT)
        return false;
    if (is_checked(audit, link->from, link->to) || is_checked(audit, link->to, link->from))
        return false;
    return !is_taken_over(audit, watch, &loss) && !silence_is_relieved(traffic, &loss);
}

static void write_warning(struct audit *audit, const struct watched_link *link, node_set others)
{
    const char *from = audit_node_name(audit, link->from), *to = audit_node_name(audit, link->to);
    const struct silence_loss loss = describe_loss(audit, link);
    node_set successors = silence_find_successors(audit->setup.traffic, &loss);
    struct text warning = {0};
    if (successors)
        text_append(&warning, "since the faults, %s talks to %s instead of %s", from,
                    audit_node_name(audit, node_set_first(successors)), to);
    else
        text_append(&warning, "%s", describe(audit, link).summary);
    if (audit->down)
        text_append(&warning, ", perhaps because %s was left down",
                    audit_node_name(audit, node_set_first(audit->down)));
    text_append(&warning, "; to check that link, expect 'traffic resumes from %s to %s within 30s'",
                from, to);
    if (others) {
        text_append(&warning, "; links of ");
        audit_append_names(audit, others, &warning);
        text_append(&warning, " are silent too");
    }
    snprintf(audit->findings->silence_warning, CHECK_AUDIT_TEXT_MAX, "%s", text_get(&warning));
    text_free(&warning);
}

/* The warning names a client as the sender if it can, because a server only responds. */
static void warn_of_silence(struct audit *audit)
{
    const struct audit_setup *setup = &audit->setup;
    const struct watched_link *example = NULL;
    struct watch watch = {0};
    node_set finished = setup->operations->sample_traffic(setup->context);
    node_set running = audit_find_obliged(audit) & ~finished, affected = 0;
    find_busy_links(audit, &watch);
    for (size_t i = watch.count; i-- > 0;) {
        const struct watched_link *link = &watch.links[i];
        node_set ends = node_set_of(link->from) | node_set_of(link->to);
        if (ends & ~running || !deserves_warning(audit, &watch, link))
            continue;
        affected |= ends;
        if (!example ||
            silence_is_from_client(silence_link_at(setup->traffic, link->from, link->to)))
            example = link;
    }
    if (example)
        write_warning(audit, example,
                      affected & ~(node_set_of(example->from) | node_set_of(example->to)));
    free(watch.links);
}

/* A cluster that does not serve, or whose network is still broken, has every reason for silence. */
static bool should_be_busy(const struct audit *audit)
{
    const struct check_audit *findings = audit->findings;
    if (findings->service != CHECK_SERVICE_RESUMED || findings->serves_in_part ||
        findings->violation[0])
        return false;
    if (progress_last_heal_ns(&audit->timeline) != HISTORY_NEVER)
        return progress_find_faults(&audit->timeline).exist;
    return !audit->crashed && audit->timeline.periods[audit->timeline.count - 1].only_nodes;
}

void audit_traffic(struct audit *audit)
{
    struct watch watch = {0};
    audit->findings->traffic = audit->setup.traffic;
    if (!audit->setup.traffic)
        return;
    if (experiment_expects(audit->experiment, EXPECT_TRAFFIC))
        audit_await(audit, look_at_named_links, &(struct watch){.began_ns = audit_now_ns(audit)});
    if (!audit->setup.silent)
        return;
    find_busy_links(audit, &watch);
    if (audit->setup.silent->watched_ns) {
        audit_await(audit, look_at_control_links, &watch);
    } else if (should_be_busy(audit)) {
        if (audit->experiment->audit.is_strict)
            await_all_links(audit, &watch);
        if (!audit->findings->silences.count)
            warn_of_silence(audit);
    }
    free(watch.links);
}
