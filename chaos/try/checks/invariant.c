/* Describes --invariant, the user's own command that must succeed once the data has settled. */
#include <errno.h>
#include <string.h>

#include "chaos/audit/settling.h"
#include "chaos/try/checks/check.h"

/* ---- the options ----------------------------------------------------------------------------- */

static const struct check_option options[] = {
    {"--invariant", "COMMAND",
     "A shell command that must succeed after each fault, once the load has stopped and the "
     "cluster has settled.",
     CHECK_AUDIT, .key = "invariant"},
    {0}};

static bool fits(const struct check_facts *facts)
{
    return check_find_key(facts, "audit", options->key) != nullptr;
}

/* ---- the look at the data -------------------------------------------------------------------- */

/* A command also fails if it cannot reach its server. That is an outage and says nothing about the
 * data, so a failure counts only if the command has ended in time, has not complained about its
 * connection, and the cluster serves as it did before the faults. */

static bool means_no_connection(const char *output)
{
    static const char *const phrases[] = {
        "connection refused", "econnrefused",      "failed to connect",
        "could not connect",  "couldn't connect",  "can't connect",
        "connection reset",   "no route to host",  "server closed the connection",
        "empty reply from",   "database system is"};
    for (size_t i = 0; i < sizeof(phrases) / sizeof(phrases[0]); i++)
        if (strcasestr(output, phrases[i]))
            return true;
    return false;
}

static node_set find_nodes(const struct experiment *experiment)
{
    return node_set_all(experiment->cluster.node_count) &
           ~experiment->audit.invariant->workload.skipped_nodes;
}

static enum check_settling_state look(struct audit *audit, size_t node, uint64_t *digest,
                                      struct text *reason)
{
    struct text output = {0};
    *digest = 0; /* The output may contain a time, so a change of it is no progress. */
    int code = audit->is_interrupted
                   ? -ECANCELED
                   : audit->setup.operations->run_invariant(audit->setup.context, node, &output);
    audit->is_interrupted = code == -ECANCELED;
    bool is_violated = code == -EDOM && !means_no_connection(text_get(&output));
    text_append(reason, "the invariant failed");
    if (node_set_count(find_nodes(audit->experiment)) > 1)
        text_append(reason, " on %s", audit_node_name(audit, node));
    text_append(reason, " with '%.*s%s'", CHECK_QUOTE_MAX, text_get(&output),
                output.length > CHECK_QUOTE_MAX ? "..." : "");
    text_free(&output);
    return code == 0 ? SETTLING_RIGHT : is_violated ? SETTLING_WRONG : SETTLING_UNREADABLE;
}

static bool applies(const struct experiment *experiment)
{
    return experiment->audit.invariant != nullptr;
}

static struct settling_question ask(const struct experiment *experiment)
{
    return (struct settling_question){.look = look,
                                      .finding = EXPECT_RESTORED,
                                      .activity = "waiting for the invariant to succeed",
                                      .nodes = find_nodes(experiment)};
}

static void report(struct audit *audit, const struct check_settling *settling)
{
    audit->findings->invariant = *settling;
}

static const struct settling_stage stage = {.applies = applies,
                                            .ask = ask,
                                            .place = SETTLING_AFTER_SERVICE,
                                            .needs_rehearsal = true,
                                            .report = report};

/* ---- the findings ---------------------------------------------------------------------------- */

const struct finding_type finding_type_invariant = {
    .expectation = "invariant is restored",
    .headline = "The invariant stayed broken",
    .is_certain = true,
    .may_be_repaired = true,
    .names_no_request = true,
    .stage = &stage,
    .members.state = "invariant",
};

static void append_cell(const struct row_view *row, struct text *out)
{
    bool holds = row->tally->kinds[FINDING_INVARIANT].state == SETTLING_RIGHT || row->has_passed;
    if (row->is_found[FINDING_INVARIANT])
        text_append(out, "broken");
    else
        text_append(out, "%s", holds ? "holds" : "unknown");
}

const struct try_check try_check_invariant = {
    .options = options,
    .fits = fits,
    .expectations = {[FINDING_INVARIANT] = "invariant is restored"},
    .awaits_effects = true,
    .sees_workers = true,
    .is_thorough = true,
    .column = "invariant",
    .append_cell = append_cell,
};
