#include "chaos/draft/expectations.h"

#include <assert.h>
#include <inttypes.h>

#include "chaos/experiment/expect/optional.h"
#include "chaos/experiment/expect/type.h"
#include "proxy/base/monotonic.h"

enum { DEADLINE_FACTOR = 3, RECOVERY_MARGIN_S = 15, MINORITY_MARGIN_S = 4, BACKOFF_MAX_S = 120 };

#define ADD(list, ...) json_array_append_new(list, json_sprintf(__VA_ARGS__))

static void add_finding(json_t *list, enum finding_class finding, bool is_optional)
{
    ADD(list, "%s%s", is_optional ? OPTIONAL_PREFIX : "", finding_type_of(finding)->expectation);
}

uint64_t expectations_deadline_s(uint64_t measured_ns, uint64_t margin_s)
{
    return DEADLINE_FACTOR * measured_ns / NS_PER_S + margin_s;
}

/* ---- sever init ------------------------------------------------------------------------------ */

/* 1. The template of a client must be linearizable. Any other client must keep its writes if a
 *    loss fails, and gets an explanation if a loss only warns.
 * 2. With roles, there must be at most one leader.
 * 3. No node may crash, and the cluster must serve again. Only requests can prove the latter. */
json_t *expectations_for_localhost(const struct first_basis *basis)
{
    json_t *list = json_array();
    assert(basis->has_requests || basis->loss == LOSS_IS_NORMAL);
    if (basis->has_template) {
        ADD(list, "linearizable");
    } else if (basis->loss == LOSS_WARNS) {
        ADD(list, "# Asynchronous replicas can lose writes in a failover, so a loss only warns.");
        ADD(list, "# That warning names the expectation that makes it a failure.");
    } else if (basis->loss == LOSS_FAILS) {
        add_finding(list, FINDING_LOSS, false);
    }
    if (basis->has_roles)
        ADD(list, "at most one leader within 2s");
    add_finding(list, FINDING_CRASH, false);
    add_finding(list, FINDING_OUTAGE, !basis->has_requests);
    return list;
}

json_t *expectations_for_store(enum loss_rule loss)
{
    json_t *list = json_array();
    if (loss != LOSS_FAILS) {
        add_finding(list, FINDING_OUTAGE, false);
        ADD(list, "# - %s", finding_type_of(FINDING_LOSS)->expectation);
    }
    return list;
}

json_t *expectations_for_stack(void)
{
    json_t *list = json_array();
    add_finding(list, FINDING_OUTAGE, false);
    add_finding(list, FINDING_CRASH, false);
    return list;
}

json_t *expectations_for_workers(const struct experiment_cluster *section, node_set workers)
{
    json_t *list = json_array();
    if (workers)
        ADD(list, "# Traffic proves less than a job, because a heartbeat is traffic too.");
    for (; workers; workers &= workers - 1)
        ADD(list, "# - traffic resumes from %s within 30s",
            section->nodes[node_set_first(workers)]);
    return list;
}

json_t *expectations_for_command(void)
{
    json_t *list = json_array();
    ADD(list, "linearizable");
    ADD(list, "minority stops within 2s");
    ADD(list, "recovers within 10s");
    ADD(list, "# This finds a split brain that lasts for over 2s.");
    ADD(list, "# - at most one leader within 2s");
    return list;
}

/* ---- sever wrap ------------------------------------------------------------------------------ */

static void add_original(json_t *list, const struct load_basis *basis)
{
    for (size_t i = 0; i < basis->original->expectation_count; i++) {
        const struct experiment_expectation *own = &basis->original->expectations[i];
        const struct expectation_type *type = expectation_type_of(own->kind);
        bool is_listed = type == expectation_type_of(EXPECT_NO_CRASH) ||
                         type == expectation_type_of(EXPECT_SERVES_AGAIN);
        if (type->input == INPUT_ROLES && basis->has_load && !basis->has_own_file)
            ADD(list, OPTIONAL_PREFIX "%s", optional_skip_prefix(own->text));
        else if (!is_listed && type->input != INPUT_CHECKS)
            ADD(list, "%s", own->text);
    }
}

/* 1. Writes must be kept if a loss fails. That is optional, because a fault that the user has
 *    ended quickly may meet no write.
 * 2. No node may crash, which is optional under the load of a stack.
 * 3. The cluster must serve again. That is optional if the user has asked for no requests, because
 *    none may be answered before the first fault, or a node may be left down.
 * 4. Under a load of the user's own writes, all nodes must come back.
 * 5. The original expectations stay, except for checks, which belong to its timeline. Under a load,
 *    those that Sever has derived from --role are optional. */
json_t *expectations_for_load(const struct load_basis *basis)
{
    json_t *list = json_array();
    bool is_asked_for = basis->is_chosen_load || basis->has_write || basis->has_check;
    assert(basis->has_load || !basis->is_chosen_load);
    if (basis->loss == LOSS_FAILS)
        add_finding(list, FINDING_LOSS, true);
    add_finding(list, FINDING_CRASH, basis->is_chosen_load && basis->is_stack);
    add_finding(list, FINDING_OUTAGE, !is_asked_for);
    if (basis->is_chosen_load && basis->has_write && !basis->has_own_file)
        ADD(list, OPTIONAL_PREFIX "all nodes come back");
    add_original(list, basis);
    return list;
}

/* Each of these is optional, because the test's timing differs from the session's. */
json_t *expectations_for_session(const struct experiment_cluster *section,
                                 const struct demonstrated *shown)
{
    json_t *list = json_array();
    uint64_t backoff_s = shown->recovery_s < BACKOFF_MAX_S ? shown->recovery_s : BACKOFF_MAX_S;
    if (shown->shutdown_s)
        ADD(list, OPTIONAL_PREFIX "minority shuts down within %" PRIu64 "s", shown->shutdown_s);
    if (shown->all_come_back)
        ADD(list, OPTIONAL_PREFIX "all nodes come back");
    for (node_set left = shown->senders; left; left &= left - 1)
        ADD(list, OPTIONAL_PREFIX "traffic resumes from %s within %" PRIu64 "s",
            section->nodes[node_set_first(left)], RECOVERY_MARGIN_S + backoff_s);
    return list;
}

/* ---- sever try ------------------------------------------------------------------------------- */

/* A saved test expects what the table has shown:
 *
 * 1. It looks for every class of finding, and may fail those that are known. After a known crash or
 *    outage, it expects nothing else.
 * 2. A majority that has always served must stay available. Otherwise the cluster must, if one of
 *    its sides has always served.
 * 3. A minority must shut down, keep serving or stop, if it has done so in every partition. The
 *    partitions outlast that deadline, and are mostly spent after the failover.
 * 4. The cluster must recover in time, if every recovery was measured.
 * 5. Replicas that have always converged, and have lost nothing, must converge again.
 * 6. The promises of consensus are optional, because most faults test only some of them. */

static bool stays_healthy(const struct table_basis *basis)
{
    return basis->is_measured && !basis->is_known[FINDING_CRASH] &&
           !basis->is_known[FINDING_OUTAGE];
}

static uint64_t find_stop_s(const struct table_basis *basis)
{
    return expectations_deadline_s(basis->exit_ns ?: basis->failover_ns, MINORITY_MARGIN_S);
}

uint64_t expectations_partition_ns(const struct table_basis *basis)
{
    if (!stays_healthy(basis) || !basis->leaves_minority)
        return 0;
    return (find_stop_s(basis) + MINORITY_MARGIN_S) * NS_PER_S;
}

bool expectations_demand_convergence(const struct table_basis *basis)
{
    if (basis->claims_consensus) /* An expectation demands it then. */
        return false;
    return stays_healthy(basis) && !basis->is_known[FINDING_LOSS] && !basis->may_diverge;
}

static void add_sides(json_t *list, const struct table_basis *basis)
{
    const struct minority_counts *minority = &basis->minority;
    const char *requests = checks_find_expectation(basis->checks, FINDING_LOSS) ? "of writes " : "";
    uint64_t stop_s = find_stop_s(basis);
    assert(expectations_partition_ns(basis) > stop_s * NS_PER_S);
    if (basis->has_majority && !basis->has_unserved_majority)
        ADD(list, OPTIONAL_PREFIX "availability %sof majority during faults at least 60%%",
            requests);
    else if (!basis->has_total_outage)
        ADD(list, OPTIONAL_PREFIX "availability %sduring faults at least 25%%", requests);
    if (minority->partitions == 0)
        return;
    bool has_served = minority->writes || minority->reads || minority->stale_reads;
    if (minority->shutdowns == minority->partitions)
        ADD(list, OPTIONAL_PREFIX "minority shuts down within %" PRIu64 "s", stop_s);
    else if (minority->writes == minority->partitions)
        ADD(list, OPTIONAL_PREFIX "availability of minority during faults at least 20%%");
    else if (!has_served && !basis->is_known[FINDING_LOSS])
        ADD(list, OPTIONAL_PREFIX "minority stops within %" PRIu64 "s", stop_s);
}

static bool needs_no_coverage(struct check_list checks, enum finding_class finding)
{
    return finding >= FINDING_FIRST_ANOMALY || checks_find_detector(checks, finding)->is_optional;
}

json_t *expectations_for_table(const struct table_basis *basis)
{
    json_t *list = json_array();
    for (enum finding_class i = 0; i < FINDING_CLASSES; i++) {
        const char *expectation = checks_find_expectation(basis->checks, i);
        bool is_claim = i >= FINDING_FIRST_ANOMALY;
        if (expectation && (!is_claim || basis->claims_consensus))
            ADD(list, "%s%s", needs_no_coverage(basis->checks, i) ? OPTIONAL_PREFIX : "",
                expectation);
    }
    if (!stays_healthy(basis))
        return list;
    if (basis->leaves_minority)
        add_sides(list, basis);
    /* After a partition, TCP may pause for as long as that has lasted. */
    uint64_t backoff_s = (basis->length_ns + expectations_partition_ns(basis)) / NS_PER_S;
    if (!basis->has_unmeasured_recovery)
        ADD(list, OPTIONAL_PREFIX "recovers within %" PRIu64 "s",
            expectations_deadline_s(basis->recovery_ns, RECOVERY_MARGIN_S + backoff_s));
    return list;
}

/* Which nodes lack a write, and whether a client reads it there, differs between runs. */
bool expectations_is_known(const struct table_basis *basis, enum finding_class finding)
{
    const bool *is_known = basis->is_known;
    /* A server that forgets a lock or a write shows that in either way, as chance has it. */
    if (finding == FINDING_LOSS || finding == FINDING_ORDER)
        return is_known[FINDING_LOSS] || is_known[FINDING_ORDER];
    if (is_known[finding] || finding < FINDING_FIRST_ANOMALY || !basis->claims_consensus)
        return is_known[finding];
    if (finding == FINDING_MAJORITY_OUTAGE)
        return is_known[FINDING_OUTAGE];
    return is_known[FINDING_LOSS] || is_known[FINDING_LEADER_GAP] || is_known[FINDING_DIVERGENCE];
}

json_t *expectations_list_known(const struct table_basis *basis)
{
    json_t *list = json_array();
    for (enum finding_class i = 0; i < FINDING_CLASSES; i++) {
        const char *expectation = checks_find_expectation(basis->checks, i);
        if (expectation && expectations_is_known(basis, i))
            ADD(list, "may fail %s", expectation);
    }
    return list;
}
