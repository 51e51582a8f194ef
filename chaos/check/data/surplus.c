/* Checks that values appear once and that deletes are permanent, from the audit's findings. */
#include <stdio.h>

#include "chaos/check/violation.h"

bool check_surplus_lasts(const struct check_surplus all[SURPLUS_KINDS])
{
    return all[SURPLUS_DUPLICATE].lasting || all[SURPLUS_UNDELETED].lasting;
}

static bool is_marked(const struct history_operation *operation, enum check_surplus_kind kind)
{
    return kind == SURPLUS_DUPLICATE ? operation->is_duplicated : operation->is_undone;
}

/* If no fault has met the first request, a later one has replayed old requests or brought old data
 * back. It then follows the last of them. */
static void date_violation(struct checker *checker, const struct history_operation *first,
                           const struct history_operation *last)
{
    const struct check_timeline *timeline = checker->timeline;
    uint64_t met_ns = origins_find_interruption(timeline->periods, timeline->count, first);
    const struct history_operation *harmed = met_ns ? first : last;
    violation_set_loss(checker, harmed->node, harmed->invoke_ns, harmed->settled_ns);
    uint64_t at_ns = checker->result->violation.at_ns;
    if (met_ns &&
        (at_ns < met_ns || origins_find_fault(timeline->periods, timeline->count, at_ns) != met_ns))
        violation_set_named(checker, first->node,
                            met_ns > first->invoke_ns ? met_ns : first->invoke_ns);
}

static bool changes_same_value(const struct history_operation *operation,
                               const struct history_operation *first)
{
    return operation->value == first->value && !history_reads(operation->function);
}

/* The report adds the other attempts of each request. */
static void prove(struct checker *checker, enum check_surplus_kind kind,
                  const struct history_operation *first)
{
    const struct check_surplus *found = &checker->timeline->audit->keys.surplus[kind];
    struct check_proof *proof = &checker->result->proof;
    struct history_operation read = {.function = HISTORY_READ,
                                     .invoke_ns = found->read_ns,
                                     .return_ns = found->read_ns,
                                     .settled_ns = found->read_ns,
                                     .sent = found->sent};
    for (size_t i = 0; i < checker->history->count; i++) {
        const struct history_operation *change = &checker->history->operations[i];
        if (!changes_same_value(change, first))
            continue;
        checker_add_example(checker, i);
        if (!change->is_repeat)
            proof_add_request(proof, change);
    }
    snprintf(read.key, sizeof(read.key), "%s", first->key);
    snprintf(read.node, sizeof(read.node), "%s", checker->timeline->nodes[found->node]);
    if (kind == SURPLUS_DUPLICATE)
        proof_add_response(proof, &read, "returned that value %zu times", found->copies);
    else
        proof_add_response(proof, &read, "still returned that value");
}

static void report_violation(struct checker *checker, enum check_surplus_kind kind)
{
    const struct history *history = checker->history;
    const struct history_operation *first = NULL, *last = NULL;
    for (size_t i = 0; i < history->count; i++) {
        if (!is_marked(&history->operations[i], kind))
            continue;
        last = &history->operations[i];
        first = first ?: last;
    }
    if (!first) {
        violation_set(checker, 0, checker->timeline->audit->began_ns);
        return;
    }
    prove(checker, kind, first);
    date_violation(checker, first, last);
}

static void check_surplus(struct checker *checker, enum check_surplus_kind kind,
                          const char *success, const char *untested)
{
    const struct check_audit *audit = checker->timeline->audit;
    if (!audit || !audit->keys.is_audited) {
        checker_conclude(checker, CAUSE_ABORTED, "not checked: the audit did not take place");
        return;
    }
    const struct check_surplus *found = &audit->keys.surplus[kind];
    if (found->lasting) {
        report_violation(checker, kind);
        checker_conclude(checker, CAUSE_VIOLATION, "%s", found->summary);
    } else if (found->open) {
        checker_conclude(checker, CAUSE_CHECKER_LIMIT,
                         "%zu of the keys looked wrong, but then no node answered for them",
                         found->open);
    } else if (found->checked) {
        checker_conclude(checker, CAUSE_NONE, "%zu %s", found->checked, success);
    } else {
        checker_untested(checker, CAUSE_DRAWN_FAULTS, "%s", untested);
    }
}

void checker_appear_once(struct checker *checker)
{
    check_surplus(checker, SURPLUS_DUPLICATE, "values appeared once",
                  "no calibrated read has returned a value");
}

void checker_deletes_last(struct checker *checker)
{
    check_surplus(checker, SURPLUS_UNDELETED, "deletes were not undone",
                  "no acknowledged delete of a calibrated client could be checked");
}
