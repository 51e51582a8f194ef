/* Keeps the load going while a link that was busy before the faults is silent
 * (chaos/check/liveness/silence.h). A link that stays silent is a shortfall. */
#include <stdio.h>
#include <stdlib.h>

#include "chaos/audit/internal.h"
#include "chaos/check/liveness/progress.h"

struct watched_link {
    size_t from, to;
    uint64_t busy_ns, pause_ns;
    bool is_silent;
};

struct watch {
    struct watched_link *links; /* These have not recovered yet. */
    size_t count;
    node_set peers[EXPERIMENT_NODES_MAX]; /* They are looked up only if they are needed. */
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

static void find_busy_links(struct audit *audit, struct watch *watch)
{
    const struct silence_network *traffic = audit->setup.traffic;
    size_t count = traffic->node_count;
    watch->links = memory_allocate_zeroed(count * count, sizeof(*watch->links));
    for (size_t i = 0; i < count * count; i++) {
        struct watched_link link = {i / count, i % count,
                                    .busy_ns = find_fault_ns(audit, &traffic->links[i])};
        link.pause_ns = silence_find_pause_ns(&traffic->links[i], link.busy_ns);
        node_set_put(&audit->findings->baseline.sends_to[link.from], link.to, link.pause_ns);
        if (link.pause_ns)
            watch->links[watch->count++] = link;
    }
}

/* Traffic cannot tell a fallback from a collector of errors, so the user gets a warning. */
static bool accept_fallback(struct audit *audit, const struct watched_link *link, uint64_t now_ns)
{
    const struct experiment_cluster *cluster = &audit->experiment->cluster;
    const size_t ends[] = {link->from, link->to};
    struct check_audit *findings = audit->findings;
    node_set servers = 0;
    for (size_t i = 0; i < cluster->node_count; i++)
        node_set_put(&servers, i, experiment_node_has_ports(cluster, i));
    for (size_t i = 0; i < 2; i++) {
        size_t client = ends[i], server = ends[1 - i];
        node_set fallbacks = servers & silence_find_new_partners(audit->setup.traffic, client,
                                                                 link->busy_ns, now_ns);
        if (!fallbacks || !node_set_has(servers, server))
            continue;
        if (!findings->warning[0])
            snprintf(findings->warning, sizeof(findings->warning),
                     "since the faults, %s talks to %s instead of %s; check that this is an "
                     "intended failover",
                     audit_node_name(audit, client),
                     audit_node_name(audit, node_set_first(fallbacks)),
                     audit_node_name(audit, server));
        return true;
    }
    return false;
}

/* Drops the links that owe nothing any more, and returns a silent one, or NULL. */
static const struct watched_link *review(struct audit *audit, struct watch *watch, uint64_t now_ns)
{
    const struct audit_setup *setup = &audit->setup;
    const struct watched_link *silent = NULL;
    node_set finished = setup->operations->sample_traffic(setup->context);
    node_set nodes = audit_is_excused(audit) ? 0 : audit_find_obliged(audit) & ~finished;
    size_t kept = 0;
    now_ns = now_ns ?: audit_now_ns(audit);
    for (size_t i = 0; i < watch->count; i++) {
        struct watched_link link = watch->links[i];
        size_t index = link.from * setup->traffic->node_count + link.to;
        enum silence_state state = silence_judge(&setup->traffic->links[index], link.pause_ns,
                                                 audit->faults_end_ns, now_ns);
        if (state == SILENCE_BUSY || !node_set_has(nodes, link.from) ||
            !node_set_has(nodes, link.to))
            continue;
        if (!watch->peers[0])
            setup->operations->find_peers(setup->context, watch->peers);
        if (silence_has_moved(setup->traffic, watch->peers, index, link.busy_ns, now_ns))
            continue;
        link.is_silent = state == SILENCE_SILENT;
        if (link.is_silent && accept_fallback(audit, &link, now_ns))
            continue;
        silent = link.is_silent ? &watch->links[kept] : silent;
        watch->links[kept++] = link;
    }
    watch->count = kept;
    return silent;
}

/* These requests only cause traffic, so they stay out of the account. A write changes the data that
 * final checks see, and is therefore the last resort. */
static void send_load(struct audit *audit, bool may_write)
{
    struct history_operation outcome;
    size_t recorded = audit->findings->requests.count;
    audit->is_impatient = true;
    for (size_t i = 0; i < AUDIT_PROBES + audit->experiment->probe_count; i++) {
        const struct audit_service *service = &audit->services[i];
        node_set nodes =
            i < AUDIT_PROBES ? audit->running : audit->up & ~service->workload->skipped_nodes;
        for (; nodes && service->has_worked && (may_write || i != AUDIT_WRITES); nodes &= nodes - 1)
            audit_try_service(audit, service, node_set_first(nodes), &outcome);
    }
    audit->is_impatient = false;
    audit->findings->requests.count = recorded;
}

static struct check_shortfall describe(const struct audit *audit, const struct watched_link *link)
{
    const struct silence_network *traffic = audit->setup.traffic;
    const struct silence_link *own = &traffic->links[link->from * traffic->node_count + link->to];
    uint64_t last_ns = own->samples[own->count - 1].at_ns;
    struct check_shortfall shortfall = {.is_silent = true,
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

static void report(struct audit *audit, const struct watch *watch)
{
    for (size_t i = watch->count; i-- > 0;) {
        struct check_shortfalls one = {{describe(audit, &watch->links[i])}, .count = 1};
        one.at_ns = one.items->from_ns;
        one.node = one.items->node;
        snprintf(one.summary, sizeof(one.summary), "%s", one.items->summary);
        if (watch->links[i].is_silent)
            check_shortfalls_merge(&audit->findings->silences, &one);
    }
}

static void await_links(struct audit *audit, struct watch *watch)
{
    const struct experiment *experiment = audit->experiment;
    struct check_audit *findings = audit->findings;
    const struct watched_link *silent = review(audit, watch, audit->setup.traffic->end_ns);
    uint64_t deadline_ns = experiment->audit.states_limit
                               ? audit->deadline_ns
                               : audit->faults_end_ns + SILENCE_PATIENCE_NS;
    if (experiment->workload.command.count) {
        if (silent && !findings->warning[0])
            snprintf(findings->warning, sizeof(findings->warning),
                     "%s; the workload's command has ended, so Sever cannot wait for a recovery",
                     describe(audit, silent).summary);
        return;
    }
    for (bool has_time = true; watch->count && has_time; silent = review(audit, watch, 0)) {
        struct check_shortfall reason = describe(audit, silent ?: watch->links);
        send_load(audit, silent || audit_now_ns(audit) + NS_PER_S > deadline_ns);
        audit->pause_ns = SILENCE_SAMPLE_NS;
        has_time = audit_retry(audit, deadline_ns, reason.summary);
    }
    report(audit, watch);
}

void audit_traffic(struct audit *audit)
{
    const struct check_audit *findings = audit->findings;
    uint64_t healed_ns = progress_last_heal_ns(&audit->timeline);
    struct watch watch = {0};
    if (!audit->setup.traffic)
        return;
    find_busy_links(audit, &watch);
    if (healed_ns && healed_ns != HISTORY_NEVER && findings->service == CHECK_SERVICE_RESUMED &&
        !findings->serves_in_part && !findings->violation[0])
        await_links(audit, &watch);
    free(watch.links);
}
