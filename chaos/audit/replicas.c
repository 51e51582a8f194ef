/* Compares the data of all nodes with the acknowledged writes, and waits for replicas that lag.
 *
 * A write that every node lacks is lost. A node that lacks further writes is behind, which fails
 * the run if that node has to serve all data, and is a warning otherwise.
 *
 * A set has its own checker, which counts the losses in the final read. That read comes from the
 * node that the workload names, or from the leader, or from the most complete node. The audit
 * tolerates as many losses as `lost at most N` does. */
#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "chaos/audit/waiting.h"
#include "chaos/experiment/expect/type.h"
#include "chaos/experiment/type.h"

struct rules {
    bool is_set;
    bool expects_data;   /* Without such an expectation, the audit only asks for service. */
    uint64_t tolerated;  /* the number of writes that may be lost */
    uint64_t visible_ns; /* how long all nodes together may lack a write */
    node_set named;      /* the workload's `final`, if it has one */
};

/* The result of reading each node once. */
struct round {
    node_set leaders, read, garbled;
    node_set silent;    /* These members should serve, but cannot be read now. */
    node_set authority; /* the node whose read of a set counts, if there is one */
    node_set behind;
    bool disagree;
    uint64_t digest; /* It changes when the data of any node does. */
    size_t lost, lost_example;
    size_t missing[EXPERIMENT_NODES_MAX], example[EXPERIMENT_NODES_MAX];
    bool is_usable;      /* The nodes that matter most have been read. */
    struct error outage; /* It has a code if the cluster does not serve its data. */
};

static struct rules find_rules(const struct audit *audit)
{
    const struct experiment *experiment = audit->experiment;
    struct rules rules = {.is_set = workload_type_of(experiment->workload.kind)->reads_final,
                          .visible_ns = TIMES_LAG_NS};
    for (size_t i = 0; i < experiment->expectation_count; i++) {
        const struct experiment_expectation *expectation = &experiment->expectations[i];
        if (!expectation_concerns_final_data(expectation))
            continue;
        uint64_t tolerated =
            expectation->count && !expectation->at_most ? UINT64_MAX : expectation->count;
        rules.expects_data = true;
        rules.tolerated = tolerated > rules.tolerated ? tolerated : rules.tolerated;
        rules.visible_ns += expectation->within_ns;
        /* Stale reads are allowed, so all nodes may serve an empty map while they recover. */
        if (!rules.is_set && expectation_type_of(expectation->kind)->counts_losses)
            rules.visible_ns += experiment->audit.catch_up_ns;
    }
    for (size_t node = 0; node < experiment->cluster.node_count; node++)
        if (strcmp(audit_node_name(audit, node), experiment->workload.final) == 0)
            rules.named = node_set_of(node);
    return rules;
}

/* Returns the nodes that have to serve all data. A standby may refuse reads, and it cannot catch up
 * while its source is down. */
static node_set find_full_replicas(const struct audit *audit, const struct round *round,
                                   bool excuses_standbys)
{
    const struct experiment *experiment = audit->experiment;
    bool is_excused = excuses_standbys && system_type_of(experiment->cluster.system)->has_standbys;
    return experiment->audit.is_replicated && !is_excused ? audit->members : round->leaders;
}

static void describe_unreadable(const struct audit *audit, node_set nodes, struct error *error)
{
    size_t node = nodes ? node_set_first(nodes) : 0;
    struct text names = {0};
    audit_append_names(audit, nodes ?: node_set_of(node), &names);
    error_set(error, -EAGAIN, "the data of %s could not be read: %s", text_get(&names),
              audit->copies[node].reason);
    text_free(&names);
}

/* Returns the nodes that have to be readable because they were before. If only the leader was, a
 * former leader has passed that duty on. */
static node_set find_former_servers(const struct audit *audit, const struct round *round)
{
    const struct check_baseline *baseline = &audit->findings->baseline;
    bool has_moved = baseline->has_single_leader && node_set_count(baseline->reads) == 1 &&
                     round->leaders && !(round->leaders & baseline->reads);
    return has_moved ? 0 : audit->served | baseline->reads;
}

static void read_nodes(struct audit *audit, const struct rules *rules, struct round *round)
{
    struct error election = {0};
    node_set nodes = rules->named ? rules->named : audit->running;
    bool is_led = rules->named || (!rules->expects_data && !rules->is_set) ||
                  audit_find_leaders(audit, &round->leaders, &election);
    if (rules->is_set && is_led)
        round->authority = rules->named || node_set_count(nodes) == 1 ? nodes : round->leaders;
    node_set serving = find_former_servers(audit, round) | round->leaders | round->authority |
                       find_full_replicas(audit, round, true);
    for (size_t node = 0; node < audit->experiment->cluster.node_count; node++) {
        if (!node_set_has(nodes, node))
            continue;
        if (audit_read_copy(audit, node))
            round->read |= node_set_of(node);
        else if (audit->copies[node].is_garbage && rules->expects_data)
            round->garbled |= node_set_of(node) & serving;
        else
            round->silent |= node_set_of(node) & serving & audit->members;
    }
    if (!round->read || (round->authority & ~round->read))
        describe_unreadable(audit, round->authority ? round->authority : nodes, &round->outage);
    else if (rules->is_set && rules->expects_data && !is_led)
        round->outage = election;
    round->is_usable = round->outage.code == 0;
    node_set required = round->silent & find_full_replicas(audit, round, true);
    if (round->is_usable && required)
        describe_unreadable(audit, required, &round->outage);
}

/* A store that orders writes by its own clocks may settle on an older value. That counts as a loss
 * only if a restart can have caused it, or if the nodes have not settled on the same data. */
static void compare_nodes(const struct audit *audit, struct round *round)
{
    size_t node_count = audit->experiment->cluster.node_count;
    node_set reference = round->authority ? round->authority : round->read;
    for (size_t node = 0; node < node_count; node++) {
        if (!node_set_has(round->read, node))
            continue;
        round->disagree |=
            audit->copies[node].digest != audit->copies[node_set_first(round->read)].digest;
        round->digest += audit->copies[node].digest;
    }
    bool counts_outdated = audit->had_restarts || round->disagree;
    for (size_t i = 0; round->read && i < audit->writes.count; i++) {
        node_set lacking = 0;
        for (size_t node = 0; node < node_count; node++) {
            uint8_t presence =
                node_set_has(round->read, node) ? audit->copies[node].presence[i] : WRITES_PRESENT;
            if (presence == WRITES_PRESENT || (presence == WRITES_OUTDATED && !counts_outdated))
                continue;
            lacking |= node_set_of(node);
            if (round->missing[node]++ == 0)
                round->example[node] = i;
        }
        if ((lacking & reference) != reference)
            round->behind |= lacking & audit->members;
        else if (round->lost++ == 0)
            round->lost_example = i;
    }
}

struct comparison {
    struct rules rules;
    struct round round;
    node_set ever_read;
    uint64_t changed_ns; /* The time to catch up counts from here. */
    struct error reason;
};

/* If all nodes agree, none has anything to fetch from another, so missing writes only get the time
 * to become visible. */
static struct audit_look judge_round(const struct audit *audit, struct comparison *self)
{
    const struct experiment_audit *options = &audit->experiment->audit;
    const struct rules *rules = &self->rules;
    const struct round *round = &self->round;
    struct audit_look seen = {
        .state = AUDIT_PENDING, .changed_ns = self->changed_ns, .reason = self->reason.message};
    bool authority_fails = round->authority && round->lost > rules->tolerated;
    bool can_fetch = round->disagree && !round->authority;
    if (rules->expects_data && (authority_fails || (round->lost && !round->authority))) {
        error_set(&self->reason, -EAGAIN, "acknowledged writes are missing");
        seen.state = round->lost > rules->tolerated ? AUDIT_WRONG : AUDIT_PENDING;
        seen.finding = EXPECT_LOST;
        seen.patience_ns =
            can_fetch ? options->catch_up_ns : min_uint64(options->catch_up_ns, rules->visible_ns);
    }
    if (rules->expects_data && !authority_fails &&
        (round->behind || (round->silent && !round->outage.code))) {
        error_set(&self->reason, -EAGAIN, "%s has not caught up",
                  audit_node_name(audit, node_set_first(round->behind | round->silent)));
        seen.patience_ns = options->catch_up_ns;
    }
    if (seen.state == AUDIT_WRONG || (rules->expects_data && !authority_fails &&
                                      (round->behind & find_full_replicas(audit, round, false))))
        seen.patience_ns = times_extend_ns(options, seen.patience_ns);
    if (!round->outage.code)
        return seen;
    return audit_pending(max_uint64(self->changed_ns + seen.patience_ns, audit->deadline_ns),
                         round->outage.message);
}

static struct audit_look look_at_replicas(struct audit *audit, void *context)
{
    struct comparison *self = context;
    struct round *round = &self->round;
    uint64_t digest = round->digest;
    *round = (struct round){0};
    read_nodes(audit, &self->rules, round);
    compare_nodes(audit, round);
    bool has_progress = round->digest != digest && audit_now_ns(audit) < audit->deadline_ns;
    if (has_progress || (round->read & ~self->ever_read))
        self->changed_ns = audit_now_ns(audit);
    self->ever_read |= round->read;
    return round->garbled ? audit_done() : judge_round(audit, self);
}

/* The nodes lack `count` writes in common, or the first one does. Others may lack far more. */
static void append_own_counts(const struct audit *audit, const struct round *round, node_set nodes,
                              size_t count, struct text *out)
{
    const char *separator = "; in total, ";
    for (size_t node = 0; node < audit->experiment->cluster.node_count; node++) {
        size_t missing = round->missing[node];
        if (!node_set_has(nodes, node) || missing == count)
            continue;
        text_append(out, "%s%s lacked %zu write%s", separator, audit_node_name(audit, node),
                    missing, missing == 1 ? "" : "s");
        separator = ", and ";
    }
}

static void describe_loss(const struct audit *audit, const struct round *round, node_set nodes,
                          size_t count, size_t example, const char *advice,
                          char text[CHECK_AUDIT_TEXT_MAX])
{
    const struct writes_entry *write = &audit->writes.entries[example];
    struct text out = {0};
    audit_append_names(audit, nodes, &out);
    text_append(&out, " still lacked acknowledged data %.1f s after the load ended: ",
                (double)(audit_now_ns(audit) - audit->findings->began_ns) / (double)NS_PER_S);
    if (write->effect == HISTORY_ADDS)
        text_append(&out, "the additions do not add up");
    else
        text_append(&out, "%zu write%s, such as %s%" PRId64, count, count == 1 ? "" : "s",
                    write->effect == HISTORY_REMOVES ? "the removal of " : "", write->value);
    if (write->key)
        text_append(&out, " on key k%u", write->key);
    const struct check_period *first = audit->setup.startup ?: audit->setup.periods;
    if (write->effect != HISTORY_ADDS && write->operation->outcome == HISTORY_OK)
        text_append(&out, ", which %s acknowledged at %.3f s", write->operation->node,
                    (double)(int64_t)(write->operation->return_ns - first->begin_ns) /
                        (double)NS_PER_S);
    if (write->effect != HISTORY_ADDS)
        append_own_counts(audit, round, nodes, count, &out);
    snprintf(text, CHECK_AUDIT_TEXT_MAX, "%s%s", text_get(&out), advice);
    text_free(&out);
    if (text != audit->findings->violation)
        return;
    bool is_known = write->effect != HISTORY_ADDS && write->operation->outcome == HISTORY_OK;
    audit->findings->violation_node = nodes ? node_set_first(nodes) : 0;
    audit->findings->lost_invoke_ns = is_known ? write->operation->invoke_ns : 0;
    audit->findings->lost_return_ns = is_known ? write->operation->return_ns : 0;
}

/* Reports the nodes that lack data, and returns those that fail the run by being behind. */
static node_set report_losses(struct audit *audit, const struct rules *rules,
                              const struct round *round)
{
    struct check_audit *findings = audit->findings;
    bool has_copies_down = (audit->down & ~audit->experiment->cluster.unqueried) != 0;
    node_set full = find_full_replicas(audit, round, audit->down != 0), failed = 0;
    for (size_t node = 0; node < audit->experiment->cluster.node_count; node++) {
        findings->lacking |= round->missing[node] ? node_set_of(node) : 0;
        failed |=
            round->missing[node] > rules->tolerated ? node_set_of(node) & round->behind & full : 0;
    }
    if (round->authority && round->lost > rules->tolerated) {
        describe_loss(audit, round, round->authority, round->lost, round->lost_example, "",
                      findings->violation);
        return 0; /* The run fails anyway, so the other nodes got little time to catch up. */
    }
    if (round->silent && !round->outage.code) {
        struct error silence = {0};
        describe_unreadable(audit, round->silent, &silence);
        snprintf(findings->warning, sizeof(findings->warning), "at the end, %s", silence.message);
    }
    if (round->behind) {
        size_t node = node_set_first(failed ? failed : round->behind);
        assert(node < EXPERIMENT_NODES_MAX);
        describe_loss(
            audit, round, failed ? failed : round->behind, round->missing[node],
            round->example[node],
            failed || audit->experiment->audit.is_replicated
                ? ""
                : "; if every node must serve all data, write 'audit: {replicated: true}'",
            failed ? findings->violation : findings->warning);
    }
    /* A node that could not be read may have the only copy, but a leader must have everything. */
    bool is_certain = (round->leaders & round->read) || (!has_copies_down && !round->silent);
    bool may_have_declined =
        system_type_of(audit->experiment->cluster.system)->answers_by_program &&
        writes_may_overdraw(&audit->writes);
    if (round->lost > rules->tolerated)
        describe_loss(audit, round, round->read, round->lost, round->lost_example,
                      may_have_declined ? "; the client may have acknowledged a declined transfer"
                                        : "",
                      is_certain && !may_have_declined ? findings->violation : findings->warning);
    return failed;
}

/* Reports the findings and chooses the node that provides the final read. It prefers a node that
 * fails the run, so that the history file shows the failure. */
static void conclude(struct audit *audit, const struct rules *rules, const struct round *round)
{
    node_set sources = round->garbled;
    audit->findings->read = round->read;
    if (round->garbled)
        audit_report_garbage(audit, node_set_first(round->garbled));
    else if (rules->expects_data)
        sources = report_losses(audit, rules, round);
    if (round->outage.code && audit_now_ns(audit) >= audit->deadline_ns)
        audit_report_outage(audit, round->outage.message);
    if (!sources && round->is_usable)
        sources = round->authority ? round->authority : round->read;
    if (!sources)
        return;
    size_t best = node_set_first(sources);
    for (size_t node = best; node < audit->experiment->cluster.node_count; node++)
        if (node_set_has(sources, node) && round->missing[node] < round->missing[best])
            best = node;
    audit_set_final(audit, best, &audit->copies[best].elements);
}

void audit_replicas(struct audit *audit)
{
    struct comparison comparison = {.rules = find_rules(audit)};
    audit_await(audit, look_at_replicas, &comparison);
    conclude(audit, &comparison.rules, &comparison.round);
}
