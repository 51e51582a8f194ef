/* Describes the check of a counter, whose reads must settle at the sum of its additions. */
#include <stdio.h>

#include "chaos/calibration/calibrator.h"
#include "chaos/try/checks/totals.h"

/* ---- the options ----------------------------------------------------------------------------- */

static const struct check_option options[] = {
    {"--add", "COMMAND",
     "A shell command that adds {value}, or else 1, to the counter that --read prints.",
     CHECK_CHANGE, "add", "add {value}"},
    {0}};

[[nodiscard]]
static int validate(const struct check_options *given, struct error *error)
{
    return check_refuse_if(check_options_get(given, options) && !given->read,
                           "--add needs --read, with a command that prints the total", error);
}

static bool has_counter(const struct check_facts *facts)
{
    return check_is_calibrated_for(facts, &try_check_counter);
}

/* ---- the calibration ------------------------------------------------------------------------- */

/* A node serves if a number in its read stays the same without additions, and then rises by their
 * sum. The calibration uses the workload's own counter, which may be the only one. */

enum { AMOUNT_MAX = 5, HTTP_NOT_FOUND = 404 };

static struct sample *call(struct calibration *self, size_t node, enum calibrated_kind kind,
                           int64_t amount)
{
    char key[ID_BYTES_MAX];
    snprintf(key, sizeof(key), "%s%s", self->setup->driver->prefix, HISTORY_COUNTER_KEY);
    return calibrator_call(self, node,
                           (struct calibrated_call){.kind = kind, .key = key, .value = amount});
}

static struct sample *read_counter(struct calibration *self, size_t node)
{
    return call(self, node, CALIBRATED_READ, 0);
}

/* Returns the last addition. */
static struct sample *add(struct calibration *self, size_t node, int64_t amount)
{
    int64_t step = self->setup->driver->workload->adds_one ? 1 : amount;
    struct sample *addition = NULL;
    for (int64_t sum = 0; sum < amount && (!addition || calibrator_is_good(addition)); sum += step)
        addition = call(self, node, CALIBRATED_ADD, step);
    return addition;
}

/* Adds the amount, and keeps those of the places that follow it. Returns whether there are any. */
static bool follow_addition(struct calibration *self, size_t node, int64_t amount,
                            struct places *totals)
{
    const struct sample *before = read_counter(self, node);
    size_t first = self->sample_count;
    const struct sample *addition = add(self, node, amount);
    uint64_t until_ns = calibrator_find_deadline_ns(self, addition);
    struct sample *after;
    struct places risen;
    if (!calibrator_is_good(addition))
        return false;
    do {
        after = read_counter(self, node);
        risen = *totals;
        places_keep_risen(&risen, &before->result.reply, &after->result.reply, amount);
    } while (!risen.count && totals->count && calibrator_wait(self, until_ns));
    if (!risen.count)
        return calibrator_fail(
            self,
            "no number in the read rose by %lld after the add: the read returned "
            "'%.60s', the add '%.60s', and the next read '%.60s'",
            (long long)amount, before->result.response.quote, addition->result.response.quote,
            after->result.response.quote);
    *totals = risen;
    after->meaning = MEANING_SUCCESS;
    for (size_t i = first; self->samples[i]->kind == CALIBRATED_ADD; i++)
        self->samples[i]->meaning = MEANING_SUCCESS;
    return true;
}

/* Lists the numbers that stay the same between two reads. */
static const struct sample *list_totals(struct calibration *self, size_t node,
                                        struct places *totals)
{
    const struct sample *first = read_counter(self, node);
    totals->count = 0;
    if (!calibrator_is_good(first))
        return first;
    places_list_totals(&first->result.reply, totals);
    places_keep_risen(totals, &first->result.reply, &read_counter(self, node)->result.reply, 0);
    return first;
}

/* Without {key}, only the first read can show an absent counter. */
static void note_absence(struct calibration *self, const struct sample *read)
{
    const struct calibrated_response *response = &read->result.response;
    bool is_empty = calibrator_is_good(read) && !read->result.reply.error_signs;
    if (is_empty || response->http_status == HTTP_NOT_FOUND)
        self->absence = *response;
}

/* The first addition may create the counter, which changes the form of the read. */
static bool prove(struct calibration *self, size_t node)
{
    struct places totals;
    const struct sample *first = list_totals(self, node, &totals), *read;
    if (!first->result.response.is_complete)
        return false;
    if (!self->proven_outline) {
        const struct sample *addition = add(self, node, 1);
        uint64_t until_ns = calibrator_find_deadline_ns(self, addition);
        struct places unchanged;
        if (!calibrator_is_good(addition))
            return false;
        bool had_total = totals.count > 0;
        do {
            read = list_totals(self, node, &totals);
            unchanged = totals;
            places_keep_risen(&unchanged, &first->result.reply, &read->result.reply, 0);
        } while (unchanged.count == totals.count && calibrator_wait(self, until_ns));
        if (totals.count &&
            (!had_total || read->result.reply.outline != first->result.reply.outline))
            note_absence(self, first);
    }
    return follow_addition(self, node, 2, &totals);
}

static void read_absent_counter(struct calibration *self, size_t node)
{
    char key[ID_BYTES_MAX];
    struct sample *read;
    calibrator_name_key(self, key);
    read =
        calibrator_call(self, node, (struct calibrated_call){.kind = CALIBRATED_READ, .key = key});
    if (!self->setup->driver->cluster->client.reads_key) {
        const struct reply_source source = {.exit_status = self->absence.exit_status,
                                            .http_status = self->absence.http_status,
                                            .error_signs = self->absence.shape.error_signs,
                                            .text = self->absence.output};
        reply_free(&read->result.reply);
        reply_parse(&source, &read->result.reply);
        read->result.response = self->absence;
    }
    if (!calibrator_is_vague(read) &&
        !reply_find_number(&read->result.reply, self->draft.data_place, &(int64_t){0}))
        read->meaning = MEANING_REFUSAL;
}

/* Waits until the nodes that return a total return the highest one, and returns those nodes. */
static node_set await_agreement(struct calibration *self, node_set nodes, int64_t least)
{
    uint64_t until_ns = calibrate_now_ns(self) + CALIBRATOR_REPLICATION_NS;
    for (;;) {
        node_set current = 0, behind = 0;
        for (node_set left = nodes; left; left &= left - 1) {
            struct sample *read = read_counter(self, node_set_first(left));
            int64_t total = 0;
            if (!calibrator_is_good(read) ||
                !reply_find_number(&read->result.reply, self->draft.data_place, &total))
                continue;
            node_set_put(total >= least ? &current : &behind, node_set_first(left), true);
            if (total == least)
                read->meaning = MEANING_SUCCESS;
        }
        if (!behind || !calibrator_wait(self, until_ns))
            return current;
    }
}

static int64_t read_total(struct calibration *self, size_t node)
{
    int64_t total = INT64_MIN;
    reply_find_number(&read_counter(self, node)->result.reply, self->draft.data_place, &total);
    return total;
}

static node_set list_readers(const struct calibration *self)
{
    return self->members & ~self->learned->clientless;
}

/* An addition through another node may still be on its way, and would spoil the sum. So one node
 * shows which number follows, and the others only add examples. */
static bool learn(struct calibration *self, node_set servers)
{
    size_t node = node_set_first(servers);
    struct places totals;
    list_totals(self, node, &totals);
    for (size_t round = 0; round < CALIBRATOR_ROUNDS; round++) {
        bool is_repeated = self->setup->driver->workload->adds_one;
        if (!follow_addition(self, node, 1 + (int64_t)round % (is_repeated ? 2 : AMOUNT_MAX),
                             &totals))
            return false;
    }
    self->draft.data_place = totals.items[0];
    await_agreement(self, list_readers(self), read_total(self, node));
    for (node_set others = servers & ~node_set_of(node); others; others &= others - 1)
        follow_addition(self, node_set_first(others), 1, &(struct places){{totals.items[0]}, 1});
    for (size_t i = 0; i < MEANING_REFUSALS_MIN; i++)
        read_absent_counter(self, node);
    return calibrator_learn(self, CALIBRATED_ADD, "a refusal", &self->draft.change) &&
           calibrator_learn(self, CALIBRATED_READ, "that of an absent counter", &self->draft.read);
}

static node_set find_sharers(struct calibration *self, size_t node, node_set others)
{
    int64_t least = INT64_MIN;
    for (node_set left = others; left; left &= left - 1) {
        int64_t total = read_total(self, node_set_first(left));
        least = total > least ? total : least;
    }
    add(self, node, 1);
    return await_agreement(self, others, least + (least < INT64_MAX));
}

/* The audit reads the opening total next, and it must include the calibration's additions. Nodes
 * that each accept additions may all lack some, so their totals must also have stopped rising. */
static void finish(struct calibration *self)
{
    uint64_t until_ns = calibrate_now_ns(self) + CALIBRATOR_REPLICATION_NS;
    int64_t highest = INT64_MIN, previous;
    self->draft.data_place = self->learned->knowledge.data_place;
    do {
        previous = highest;
        for (node_set left = list_readers(self); left; left &= left - 1) {
            int64_t total = read_total(self, node_set_first(left));
            highest = total > highest ? total : highest;
        }
        await_agreement(self, list_readers(self), highest);
    } while (highest != previous && calibrator_wait(self, until_ns));
}

static const struct calibrator calibrator = {.lead = CALIBRATED_ADD,
                                             .prove = prove,
                                             .learn = learn,
                                             .find_sharers = find_sharers,
                                             .finish = finish};

/* ---- the findings ---------------------------------------------------------------------------- */

static const struct load_words words = {.changes = "additions",
                                        .checked = "requests",
                                        .harm = "the counter settled at a wrong total",
                                        .no_harm = "the total stayed right",
                                        .broken_claim = "a read returned an impossible total"};

const struct try_check try_check_counter = {
    .options = options,
    .validate = validate,
    .fits = has_counter,
    .load = {.workload = "counter",
             .has_clients = true,
             .allows_consensus = true,
             .checks_each_fault = true,
             .read_example = "get",
             .calibrator = &calibrator,
             .words = &words},
    .headlines = {[FINDING_LOSS] = "The counter settled at a wrong total",
                  [FINDING_STALE_READ] = "A read returned an impossible total"},
    .expectations = {[FINDING_LOSS] = "counter settles",
                     [FINDING_STALE_READ] = "counter adds up",
                     [FINDING_MAJORITY_OUTAGE] = "majority serves"},
    .awaits_effects = true,
    .is_thorough = true,
    .column = "total",
    .append_cell = totals_append_cell,
};
