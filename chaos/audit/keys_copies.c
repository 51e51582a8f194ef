/* Finds a replica that receives new writes, but never gets those that it has missed in a fault.
 *
 * A node counts as a replica if it is not stale and returns all hot keys, which a follower that
 * refuses reads does not do. Each replica is asked for a sample of the writes that were found. */
#include <stdio.h>

#include "chaos/audit/keys.h"
#include "chaos/experiment/type.h"

enum { SAMPLE_MIN = 10, ATTEMPTS = 3 };

static bool returns_hot_keys(struct keys_search *search, size_t node)
{
    struct history_operation read;
    for (size_t i = 0; i < UNIQUE_KEYS_HOT; i++)
        if (search->hot[i].key && !keys_read(search, node, search->hot[i].key, &read))
            return false;
    return true;
}

static node_set find_replicas(struct keys_search *search)
{
    node_set replicas = 0, current = search->compared & ~search->stale;
    for (int attempt = 0; node_set_count(current) > 1 && attempt < ATTEMPTS; attempt++)
        for (node_set left = current & ~replicas; left; left &= left - 1)
            node_set_put(&replicas, node_set_first(left),
                         returns_hot_keys(search, node_set_first(left)));
    return replicas;
}

struct copy {
    struct keys_search *search;
    size_t node;
    unsigned key;
    uint64_t began_ns, patience_ns;
};

static struct audit_look look_for_copy(struct audit *audit, void *context)
{
    const struct copy *copy = context;
    struct history_operation read;
    if (keys_read(copy->search, copy->node, copy->key, &read))
        return audit_done();
    bool counts =
        !copy->search->is_spot_check && experiment_expects(audit->experiment, EXPECT_AGREEMENT);
    return (struct audit_look){.state = counts ? AUDIT_WRONG : AUDIT_PENDING,
                               .finding = EXPECT_AGREEMENT,
                               .changed_ns = copy->began_ns,
                               .patience_ns = copy->patience_ns,
                               .reason = "a replica lacks a write that another node returns"};
}

static bool await_copy(struct keys_search *search, size_t node, unsigned key, uint64_t limit_ns)
{
    struct copy copy = {search, node, key, audit_now_ns(search->audit), limit_ns};
    return keys_await(search, look_for_copy, &copy) == AUDIT_ENDED;
}

/* The node may have stopped serving reads meanwhile, or the key's shard may be down for all. */
static bool confirm_gap(struct keys_search *search, size_t node, unsigned key)
{
    struct history_operation read;
    for (int i = 0; i < ATTEMPTS; i++) {
        if (!returns_hot_keys(search, node) || keys_find(search, key) != KEYS_FOUND)
            return false;
        if (keys_read(search, node, key, &read) || read.timed_out)
            return false;
    }
    return !keys_must_stop(search);
}

/* A built-in driver asks for the state of replication instead (replication.c). */
static bool must_be_replicated(const struct experiment *experiment)
{
    return experiment->audit.is_replicated &&
           system_type_of(experiment->cluster.system)->answers_by_program;
}

struct keys_copies keys_compare_copies(struct keys_search *search, struct keys_sample sample)
{
    uint64_t began_ns = audit_now_ns(search->audit);
    size_t reads = (size_t)SAMPLE_MIN * 2 * node_set_count(search->compared);
    bool is_required = !search->is_spot_check && must_be_replicated(search->audit->experiment);
    if (!is_required && keys_limit_reads(&search->audit->setup, reads) < reads)
        return (struct keys_copies){0}; /* So slow a client could not finish the smallest sample. */
    node_set replicas = find_replicas(search);
    size_t compared = 0;
    for (size_t i = 0; node_set_count(replicas) > 1 && i < search->count; i++) {
        const struct history_operation *write = search->writes[i].operation;
        if (search->writes[i].state != KEYS_FOUND || write->is_doubtful ||
            search->writes[i].overwrite == KEYS_MAY_REVERT)
            continue;
        if (write->settled_ns < sample.from_ns && !search->writes[i].is_suspect)
            continue;
        unsigned key = history_key_number(write->key);
        for (node_set left = replicas; left; left &= left - 1) {
            size_t node = node_set_first(left);
            if (!await_copy(search, node, key, sample.catch_up_ns))
                return (struct keys_copies){.gap = confirm_gap(search, node, key) ? write : NULL,
                                            .node = node};
        }
        uint64_t took_ns = audit_now_ns(search->audit) - began_ns;
        if (++compared == sample.size || took_ns >= sample.catch_up_ns)
            break;
        if (search->is_spot_check && compared >= SAMPLE_MIN && took_ns >= TIMES_GLANCE_NS)
            break;
    }
    return (struct keys_copies){.are_complete =
                                    compared >= SAMPLE_MIN && replicas == search->compared};
}

static void note_divergence(const struct keys_search *search, struct keys_copies copies,
                            uint64_t waited_ns)
{
    const struct audit *audit = search->audit;
    struct check_anomaly *found = &audit->findings->keys.anomalies[ANOMALY_DIVERGENCE];
    found->examined = copies.are_complete ? node_set_count(search->compared) : 0;
    if (!copies.gap || !keys_is_healed(audit))
        return;
    found->count = 1;
    found->node = copies.node;
    found->at_ns = copies.gap->return_ns;
    snprintf(found->summary, sizeof(found->summary),
             "the replicas disagree: for %.0f s, %s received new writes, but lacked one that %s "
             "had acknowledged at %.2f s and another node returned",
             (double)waited_ns / (double)NS_PER_S, audit_node_name(audit, copies.node),
             audit_writer_name(audit, copies.gap), audit_time_s(audit, found->at_ns));
}

void keys_audit_copies(struct keys_search *search, uint64_t catch_up_ns)
{
    enum { REQUIRED_SAMPLE = 200 };
    struct audit *audit = search->audit;
    struct check_audit *findings = audit->findings;
    bool is_required = must_be_replicated(audit->experiment);
    uint64_t began_ns = audit_now_ns(audit);
    bool is_thorough = is_required || experiment_expects(audit->experiment, EXPECT_AGREEMENT);
    if (!is_thorough && !audit->experiment->cluster.client.calibrates)
        return;
    const struct keys_sample sample = {.size = is_thorough ? REQUIRED_SAMPLE : KEYS_BRIEF_SAMPLE,
                                       .catch_up_ns = is_thorough ? catch_up_ns : TIMES_SILENCE_NS};
    struct keys_copies copies = keys_compare_copies(search, sample);
    audit->deadline_ns += audit_now_ns(audit) - began_ns;
    if (is_required && !copies.gap && !copies.are_complete)
        snprintf(findings->warning, sizeof(findings->warning),
                 "the replicas could not be compared, because too few of their reads succeeded");
    note_divergence(search, copies, sample.catch_up_ns);
    if (!copies.gap || (is_thorough && !is_required))
        return;
    snprintf(is_required ? findings->violation : findings->warning, CHECK_AUDIT_TEXT_MAX,
             "the replicas did not converge: after %.0f s, %s still lacked a write that %s had "
             "acknowledged at %.2f s, although another node returned it; %s",
             (double)sample.catch_up_ns / (double)NS_PER_S, audit_node_name(audit, copies.node),
             audit_writer_name(audit, copies.gap), audit_time_s(audit, copies.gap->return_ns),
             is_required ? "'audit: {catch_up: DURATION}' can allow more time"
                         : "if every node must serve all data, write 'audit: {replicated: true}'");
    if (!is_required)
        return;
    findings->lacking = node_set_of(copies.node);
    findings->violation_node = copies.node;
    findings->lost_invoke_ns = copies.gap->invoke_ns;
    findings->lost_return_ns = copies.gap->return_ns;
}
