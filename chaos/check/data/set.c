/* Checks the final read of a set against its additions and removals (elements.h has the rules), and
 * against the earlier reads: an element that was read once exists, even if nobody acknowledged its
 * addition. Earlier reads may be stale, but they must not invent or repeat elements. */
#include <stdlib.h>
#include <string.h>

#include "chaos/check/checker.h"
#include "chaos/check/data/collections.h"
#include "chaos/check/data/elements.h"
#include "chaos/check/data/lost_write.h"
#include "chaos/check/data/register_loss.h"
#include "chaos/check/data/unique_keys.h"
#include "chaos/check/violation.h"
#include "chaos/history/reads.h"
#include "proxy/base/hash_table.h"
#include "proxy/base/text.h"

struct checking {
    const struct history *history;
    struct elements elements;
    /* For each element, a read that returned it before the final read began, or NULL. */
    const struct history_operation **witnesses;
    uint64_t invoke_ns, return_ns; /* the times of the final read */
    struct check_set *result;
    bool *is_lost; /* For each operation, whether the final read lacks its acknowledged change. */
};

static void note(struct checking *self, const struct history_operation *operation)
{
    if (operation)
        check_set_note(self->result, (size_t)(operation - self->history->operations));
}

/* In a history of Jepsen the final read is an operation, and others may be concurrent with it. */
static void find_final_read(struct checking *self)
{
    self->return_ns = check_final_ns(self->history);
    self->invoke_ns = self->return_ns + 1;
    for (size_t i = 0; i < self->history->count; i++) {
        const struct history_operation *read = &self->history->operations[i];
        if (read->function == HISTORY_LIST && read->outcome == HISTORY_OK &&
            read->return_ns == self->return_ns && read->invoke_ns < self->invoke_ns)
            self->invoke_ns = read->invoke_ns;
    }
}

static void check_reads(struct checking *self)
{
    struct reads_walk walk;
    for (reads_walk_open(&walk, self->history); reads_walk_next(&walk);) {
        const struct history_operation *read = &self->history->operations[walk.index];
        bool impossible = walk.duplicates > 0;
        for (size_t i = 0; i < walk.entered.count; i++) {
            const struct element *element = elements_find(&self->elements, walk.entered.items[i]);
            if (!element || (!element->count && !element->refused)) {
                self->result->foreign_read = read;
                self->result->foreign = walk.entered.items[i];
            }
            if (!element || !elements_last_addition(element, read->return_ns))
                impossible = true;
            else if (read->return_ns < self->invoke_ns)
                self->witnesses[element - self->elements.items] = read;
        }
        if (impossible && (!self->result->impossible || walk.index < self->result->impossible_read))
            self->result->impossible_read = walk.index;
        self->result->impossible |= impossible;
    }
    reads_walk_close(&walk);
}

/* Returns an acknowledged addition that the final read must reflect, or NULL. */
static const struct history_operation *find_binding(const struct checking *self,
                                                    const struct element *element)
{
    for (size_t i = 0; i < element->count; i++) {
        const struct addition *addition = &element->additions[i];
        if (addition->operation->return_ns < self->invoke_ns &&
            addition->removable_ns > self->return_ns)
            return addition->operation;
    }
    return NULL;
}

static void check_element(struct checking *self, const struct element *element, bool there)
{
    struct check_set *result = self->result;
    const struct addition *last = elements_last_addition(element, self->return_ns);
    const struct history_operation *binding = find_binding(self, element);
    const struct history_operation *witness = self->witnesses[element - self->elements.items];
    if (!last) {
        result->refused += element->refused != NULL;
        note(self, there ? element->refused : NULL);
    } else if (binding) {
        result->acknowledged++;
        result->lost += !there;
        note(self, there ? NULL : binding);
        self->is_lost[binding - self->history->operations] = !there;
    } else if (last->undone_by && last->undone_by->return_ns < self->invoke_ns) {
        result->acknowledged++;
        result->lost += there;
        result->back += there;
        note(self, there ? last->operation : NULL);
        self->is_lost[last->undone_by - self->history->operations] = there;
    } else {
        bool vanished = !there && witness && element->additions[0].removable_ns > self->return_ns;
        result->unknown++;
        result->recovered += there;
        result->vanished += vanished;
        note(self, vanished ? witness : NULL);
    }
}

/* One fault often takes a series of writes, the first of which may be much older than it. The
 * series ends with a write that began after all of them and has survived. */
static void find_end_of_first_loss(struct checking *self)
{
    const struct history_operation *operations = self->history->operations, *last = NULL;
    for (size_t i = 0; i < self->history->count; i++) {
        if (self->is_lost[i])
            last = &operations[i];
        else if (last && operations[i].function == HISTORY_ADD &&
                 operations[i].outcome == HISTORY_OK && operations[i].invoke_ns > last->return_ns &&
                 elements_find(&self->elements, operations[i].value)->additions->removable_ns ==
                     HISTORY_NEVER)
            break;
    }
    self->result->lost_write = last ? (size_t)(last - operations) + 1 : 0;
}

static void check_final_read(struct checking *self)
{
    self->is_lost = memory_allocate_zeroed(self->history->count + 1, sizeof(*self->is_lost));
    const struct history_final *final = &self->history->final;
    struct hash_table there = {0};
    for (size_t i = 0; i < final->count; i++) {
        const struct element *element = elements_find(&self->elements, final->values[i]);
        bool again = hash_table_add(&there, final->values[i], 1) > 1;
        self->result->unexpected += again || !elements_last_addition(element, self->return_ns);
    }
    self->result->there = there.count;
    for (size_t i = 0; i < self->elements.count; i++)
        check_element(self, &self->elements.items[i],
                      hash_table_count(&there, self->elements.items[i].value) > 0);
    find_end_of_first_loss(self);
    free(self->is_lost);
    hash_table_free(&there);
}

static bool has_queue(const struct history *history)
{
    return history->count > 0 && (history->operations[0].function == HISTORY_ENQUEUE ||
                                  history->operations[0].function == HISTORY_DEQUEUE);
}

void check_set(const struct history *history, struct check_set *result)
{
    if (has_queue(history)) {
        check_queue(history, result);
        return;
    }
    struct checking self = {.history = history, .result = result};
    *result = (struct check_set){.read = history->final.read};
    elements_collect(&self.elements, history);
    self.witnesses = memory_allocate_zeroed(self.elements.count + 1, sizeof(*self.witnesses));
    find_final_read(&self);
    check_reads(&self);
    if (result->read)
        check_final_read(&self);
    free(self.witnesses);
    elements_free(&self.elements);
}

/* Appends the kinds of loss that "N of M acknowledged were lost" does not make clear. */
static void append_losses(const struct check_set *set, struct text *out)
{
    if (set->back > 0)
        text_append(out, "; the losses include %zu removed element%s that came back",
                    CHECK_PLURAL(set->back));
    if (set->vanished > 0)
        text_append(out, "; %zu unacknowledged element%s disappeared after being read",
                    CHECK_PLURAL(set->vanished));
}

void check_set_history(const struct history *history, struct check_result *result)
{
    struct checker checker = {.result = result};
    struct check_set set;
    struct text summary = {0};
    if (!check_understands(history, CHECK_SET_FUNCTIONS, true, "a set", result))
        return;
    check_set(history, &set);
    if (set.impossible)
        checker_add_evidence(&checker, set.impossible_read);
    for (size_t i = 0; i < set.evidence_count; i++)
        checker_add_evidence(&checker, set.evidence[i]);
    if (set.read)
        check_set_summarize(&set, "element", "present", &summary);
    else
        text_append(&summary, "the set was not read at the end");
    append_losses(&set, &summary);
    if (set.impossible)
        text_append(&summary, "; a read returned an element twice, or one that nobody had added");
    if (set.impossible || set.lost + set.vanished + set.unexpected > 0)
        checker_conclude(&checker, CAUSE_VIOLATION, "%s", text_get(&summary));
    else if (set.acknowledged == 0)
        checker_untested(&checker, set.read ? CAUSE_DRAWN_FAULTS : CAUSE_NO_SERVICE, "%s",
                         set.read ? "no addition was acknowledged before the final read"
                                  : text_get(&summary));
    else
        checker_conclude(&checker, CAUSE_NONE, "%s", text_get(&summary));
    text_free(&summary);
}

/* Fails if a read during the run returned an element that no client ever tried to add. */
static bool blame_foreign_element(struct checker *checker, const struct check_set *set)
{
    if (!set->foreign_read || set->foreign_read->is_garbage) /* Garbage is quoted elsewhere. */
        return false;
    checker_add_evidence(checker, (size_t)(set->foreign_read - checker->history->operations));
    checker_conclude(checker_classify(checker, "unwritten-value"), CAUSE_VIOLATION,
                     "at %.2f s, %s returned the element '%lld', which no client added",
                     checker_time(checker, set->foreign_read->return_ns), set->foreign_read->node,
                     (long long)set->foreign);
    return true;
}

/* A write was lost only after the last read that had it. */
static void date_final_read(struct checker *checker, const struct check_set *set)
{
    const struct history *history = checker->history;
    violation_set_final_read(checker);
    if (set->impossible)
        violation_offer(checker, set->impossible_read);
    if (!set->lost_write || set->unexpected || !checker->expectation->at_most)
        return;
    const struct history_operation *known =
        lost_write_find_proof(history, &history->operations[set->lost_write - 1]);
    violation_set_loss(checker, known->node, known->invoke_ns, known->return_ns);
}

void checker_lost(struct checker *checker)
{
    const struct experiment_expectation *expectation = checker->expectation;
    const char *node = checker->history->final.node;
    struct check_set set;
    struct text losses = {0};
    if (checker->timeline->audit && checker->timeline->audit->keys.is_audited) {
        unique_keys_check_lost(checker);
        return;
    }
    if (register_loss_applies(checker)) {
        register_loss_check(checker);
        return;
    }
    check_set(checker->history, &set);
    if (blame_foreign_element(checker, &set))
        return;
    for (size_t i = 0; i < set.evidence_count; i++)
        checker_add_evidence(checker, set.evidence[i]);
    append_losses(&set, &losses);
    if (set.unknown)
        text_append(&losses, "; %zu of %zu writes with an unknown outcome are present",
                    set.recovered, set.unknown);
    size_t lost = set.lost + set.vanished;
    bool holds = expectation->at_most ? lost <= expectation->count : lost >= expectation->count;
    bool depends = lost + set.excused >= expectation->count + expectation->at_most &&
                   holds == expectation->at_most;
    if (!set.read) /* A replica that lagged during the run may still catch up. */
        checker_untested(checker, CAUSE_NO_SERVICE, "the elements were not read at the end");
    else if (set.unexpected > 0)
        checker_conclude(checker_classify(checker, "unexpected-element"), CAUSE_VIOLATION,
                         "%zu elements on %s were duplicated, refused or never added; %zu of %zu "
                         "acknowledged writes were lost",
                         set.unexpected, node, set.lost, set.acknowledged);
    else if (depends)
        checker_conclude(
            checker, CAUSE_CHECKER_LIMIT,
            "%zu of %zu acknowledged messages are missing, but unanswered dequeues may "
            "have removed them",
            set.excused, set.acknowledged);
    else if (holds && !checker->faults)
        checker_untested(checker, CAUSE_DRAWN_FAULTS, "no fault was ever active");
    else if (holds && set.acknowledged == 0)
        checker_untested(checker, CAUSE_DRAWN_FAULTS, "nothing was acknowledged");
    else
        checker_conclude(checker, holds ? CAUSE_NONE : CAUSE_VIOLATION,
                         "%zu of %zu acknowledged writes were lost (%.3g %%), as read on %s%s",
                         set.lost, set.acknowledged,
                         set.acknowledged ? 100.0 * (double)set.lost / (double)set.acknowledged
                                          : 0.0,
                         node, text_get(&losses));
    if (checker->result->verdict == CHECK_FAIL)
        date_final_read(checker, &set);
    text_free(&losses);
}
