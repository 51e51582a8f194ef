/* Checks causal order in a set that is used as a ledger. The final read gives the order of the
 * ledger. An addition is a reply to everything that its client had added or read before, so it must
 * come after all of those elements. It is enough to remember the last of them in the ledger while
 * following a client through its operations.
 *
 * Only what a client saw itself counts, so concurrent additions may be in either order. An addition
 * that was not acknowledged may come after the next one of its client. */
#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>

#include "chaos/check/checker.h"
#include "chaos/check/data/collections.h"
#include "chaos/history/reads.h"
#include "proxy/base/sorted.h"
#include "proxy/base/text.h"

struct place { /* an element's position in the ledger */
    int64_t value;
    size_t at;    /* counted from 1 */
    size_t added; /* the operation that added it, or SIZE_MAX */
};

struct ledger {
    const struct history *history;
    struct place *places; /* sorted by value */
    size_t count;
};

struct knowledge {            /* what one client has seen */
    const struct place *last; /* its known element that is last in the ledger, or NULL */
    size_t source;            /* The client learned it from this operation. */
    bool answers;             /* It has read an element that it did not add. */
};

struct reversal {
    size_t answers, reversed; /* the additions that followed a read, and those out of order */
    struct knowledge known;   /* what the client knew at the first reversal */
    const struct place *place;
};

static int compare_places(const void *left, const void *right)
{
    const struct place *a = left, *b = right;
    return COMPARE(a->value, b->value) ?: COMPARE(a->at, b->at);
}

static int compare_values(const void *left, const void *right)
{
    const struct place *a = left, *b = right;
    return COMPARE(a->value, b->value);
}

/* Returns NULL if the ledger lacks the value. */
static struct place *find_place(const struct ledger *ledger, int64_t value)
{
    struct place wanted = {.value = value};
    return ledger->count
               ? bsearch(&wanted, ledger->places, ledger->count, sizeof(wanted), compare_values)
               : NULL;
}

/* Keeps only the first position of each repeated element. */
static void drop_repeated(struct ledger *ledger)
{
    size_t count = ledger->count;
    ledger->count = count > 0;
    for (size_t i = 1; i < count; i++)
        if (ledger->places[i].value != ledger->places[ledger->count - 1].value)
            ledger->places[ledger->count++] = ledger->places[i];
}

static void open_ledger(const struct history *history, struct ledger *ledger)
{
    const struct history_final *final = &history->final;
    *ledger = (struct ledger){
        .history = history,
        .places = memory_allocate_zeroed(final->count + 1, sizeof(*ledger->places)),
        .count = final->count,
    };
    for (size_t i = 0; i < final->count; i++)
        ledger->places[i] =
            (struct place){.value = final->values[i], .at = i + 1, .added = SIZE_MAX};
    qsort(ledger->places, ledger->count, sizeof(*ledger->places), compare_places);
    drop_repeated(ledger);
    for (size_t i = history->count; i-- > 0;) {
        const struct history_operation *add = &history->operations[i];
        struct place *place = find_place(ledger, add->value);
        if (place && add->function == HISTORY_ADD)
            place->added = i;
    }
}

static void learn(const struct place *place, size_t operation, struct knowledge *known)
{
    if (known->last && place->at <= known->last->at)
        return;
    known->last = place;
    known->source = operation;
}

/* Returns, for each operation, what a read showed its client. Elements that the client had read on
 * the same node before may be left out, since it knows them already. */
static struct knowledge *collect_reads(const struct ledger *ledger)
{
    const struct history_operation *operations = ledger->history->operations;
    struct knowledge *shown = memory_allocate_zeroed(ledger->history->count + 1, sizeof(*shown));
    struct reads_walk walk;
    for (reads_walk_open(&walk, ledger->history); reads_walk_next(&walk);) {
        for (size_t i = 0; i < walk.entered.count; i++) {
            const struct place *place = find_place(ledger, walk.entered.items[i]);
            if (!place)
                continue; /* It was lost or removed, so it has no position to compare. */
            shown[walk.index].answers |=
                place->added == SIZE_MAX ||
                operations[place->added].client != operations[walk.index].client;
            learn(place, walk.index, &shown[walk.index]);
        }
    }
    reads_walk_close(&walk);
    return shown;
}

static void add_element(const struct ledger *ledger, size_t index, struct knowledge *known,
                        struct reversal *found)
{
    const struct history_operation *add = &ledger->history->operations[index];
    const struct place *place = find_place(ledger, add->value);
    if (!place)
        return;
    bool first = place->added == index; /* Otherwise an earlier attempt may have added it. */
    bool reversed = first && known->last && place->at < known->last->at;
    found->answers += first && (known->answers || reversed);
    if (reversed && (found->reversed++ == 0 || place->added < found->place->added)) {
        found->known = *known;
        found->place = place;
    }
    if (add->outcome == HISTORY_OK)
        learn(place, index, known);
}

struct step {
    uint32_t client;
    size_t operation;
};

static int compare_steps(const void *left, const void *right)
{
    const struct step *a = left, *b = right;
    return COMPARE(a->client, b->client) ?: COMPARE(a->operation, b->operation);
}

static void follow_clients(const struct ledger *ledger, struct reversal *found)
{
    const struct history *history = ledger->history;
    struct step *steps = memory_allocate_zeroed(history->count + 1, sizeof(*steps));
    struct knowledge known = {0}, *shown = collect_reads(ledger);
    for (size_t i = 0; i < history->count; i++)
        steps[i] = (struct step){history->operations[i].client, i};
    qsort(steps, history->count, sizeof(*steps), compare_steps);
    for (size_t i = 0; i < history->count; i++) {
        const struct history_operation *operation = &history->operations[steps[i].operation];
        if (i > 0 && steps[i].client != steps[i - 1].client)
            known = (struct knowledge){0};
        const struct knowledge *read = &shown[steps[i].operation];
        if (operation->function == HISTORY_ADD)
            add_element(ledger, steps[i].operation, &known, found);
        if (read->last)
            learn(read->last, read->source, &known);
        known.answers |= read->answers;
    }
    free(shown);
    free(steps);
}

static void explain_reversal(struct checker *checker, const struct reversal *found)
{
    const struct history_operation *operations = checker->history->operations;
    const struct place *first = found->known.last, *second = found->place;
    assert(first && second);
    const struct history_operation *source = &operations[found->known.source];
    const struct history_operation *added = &operations[second->added];
    if (first->added != found->known.source && first->added != SIZE_MAX)
        checker_add_evidence(checker, first->added);
    checker_add_evidence(checker, found->known.source);
    checker_add_evidence(checker, second->added);
    checker_conclude(
        checker, CAUSE_VIOLATION,
        "%zu of %zu additions are ordered before an element that their client knew: c%u %s %" PRId64
        " on %s, then added %" PRId64 ", which comes before it",
        found->reversed, found->answers, added->client,
        source->function == HISTORY_ADD ? "added" : "read", first->value, added->node,
        second->value);
}

void checker_order(struct checker *checker)
{
    struct ledger ledger;
    struct reversal found = {0};
    if (!check_understands(checker->history, CHECK_SET_FUNCTIONS, true, "a set", checker->result))
        return;
    open_ledger(checker->history, &ledger);
    follow_clients(&ledger, &found);
    if (found.reversed > 0)
        explain_reversal(checker, &found);
    else if (!checker->history->final.read)
        checker_untested(checker, CAUSE_NO_SERVICE, "the elements were not read at the end");
    else if (found.answers == 0)
        checker_untested(checker, CAUSE_DRAWN_FAULTS,
                         "no client added an element after reading one from another client");
    else
        checker_conclude(checker, CAUSE_NONE,
                         "%zu additions are ordered after all that their client had read",
                         found.answers);
    free(ledger.places);
}
