/* Describes the check of a store with compare-and-set. */
#include <string.h>

#include "chaos/calibration/calibrator.h"
#include "chaos/try/checks/check.h"

/* ---- the options ----------------------------------------------------------------------------- */

static const struct check_option options[] = {
    {"--cas", "COMMAND",
     "With --write and --read, a shell command that sets {key} to {to} only if its value is "
     "{from}.",
     CHECK_OPERATION, "cas", "swap {key} {from} {to}"},
    {0}};

[[nodiscard]]
static int validate(const struct check_options *given, struct error *error)
{
    return check_refuse_if(check_options_get(given, options) && !(given->write && given->read),
                           "--cas needs --write and --read", error);
}

static const char *recognize_write(const char *write)
{
    if (!strstr(write, "{from}") || !strstr(write, "{to}") || strstr(write, "{value"))
        return nullptr;
    return "{from} and {to} belong to a compare-and-set: give the command to --cas of sever try, "
           "beside a plain --write";
}

static bool has_registers(const struct check_facts *facts)
{
    return check_is_calibrated_for(facts, &try_check_register);
}

/* One key is for the contest, and the others are for chains (chaos/workload/register.c). A write
 * hides an update that was lost before it, so there are few. */
static void shape_workload(const struct check_options *given, json_t *workload)
{
    bool has_keys = strstr(check_options_get(given, options), "{key}");
    json_object_set_new(workload, "keys", json_integer(has_keys ? 7 : 1));
    json_object_set_new(workload, "mix",
                        json_pack("{s:i, s:i, s:i}", "read", 20, "write", 15, "cas", 65));
}

/* ---- the calibration ------------------------------------------------------------------------- */

/* A node serves if a value that it has accepted can be read back. The calibration then provokes a
 * cas that swaps, one that finds another value, and one that finds none. */

struct cell {
    size_t node;
    char key[ID_BYTES_MAX];
    int64_t value;
};

static struct cell choose_cell(struct calibration *self, size_t node)
{
    struct cell cell = {.node = node};
    calibrator_name_key(self, cell.key);
    return cell;
}

static struct sample *read_cell(struct calibration *self, size_t node, const struct cell *cell)
{
    return calibrator_call(self, node,
                           (struct calibrated_call){.kind = CALIBRATED_READ, .key = cell->key});
}

/* Returns whether the node has come to return the cell's value. */
static bool await_value(struct calibration *self, size_t node, const struct cell *cell,
                        const struct sample *change)
{
    uint64_t until_ns = calibrator_find_deadline_ns(self, change);
    struct sample *read;
    do {
        read = read_cell(self, node, cell);
        uint32_t place = places_find_value(&read->result.reply, cell->value);
        if (place && calibrator_is_good(read)) {
            self->draft.data_place = place;
            read->meaning = MEANING_SUCCESS;
            return true;
        }
    } while (calibrator_wait(self, until_ns));
    return calibrator_fail(
        self,
        "the %s of %lld returned '%.80s', but the read then returned '%.80s': check "
        "that both use the same key, and that the read prints the value",
        calibrated_name(change->kind), (long long)cell->value, change->result.response.quote,
        read->result.response.quote);
}

static struct sample *write_cell(struct calibration *self, struct cell *cell)
{
    cell->value = calibrator_draw_number(self);
    return calibrator_call(
        self, cell->node,
        (struct calibrated_call){.kind = CALIBRATED_WRITE, .key = cell->key, .value = cell->value});
}

/* Returns the write if it has been read back, or NULL. */
static const struct sample *store(struct calibration *self, struct cell *cell)
{
    struct sample *write = write_cell(self, cell);
    if (!calibrator_is_good(write) || !await_value(self, cell->node, cell, write))
        return NULL;
    write->meaning = MEANING_SUCCESS;
    return write;
}

static bool prove(struct calibration *self, size_t node)
{
    struct cell cell = choose_cell(self, node);
    return store(self, &cell) != NULL;
}

static struct sample *swap(struct calibration *self, const struct cell *cell, int64_t from,
                           int64_t to)
{
    return calibrator_call(
        self, cell->node,
        (struct calibrated_call){.kind = CALIBRATED_CAS, .key = cell->key, .from = from, .to = to});
}

/* A mismatch that looks like an outage stays unknown, because an outage may hide a swap. */
static void cause_mismatch(struct calibration *self, const struct cell *cell)
{
    int64_t from = calibrator_draw_number(self);
    struct sample *cas = swap(self, cell, from, calibrator_draw_number(self));
    if (!calibrator_is_vague(cas))
        cas->meaning = MEANING_REFUSAL;
}

static bool play_round(struct calibration *self, size_t node)
{
    struct cell cell = choose_cell(self, node);
    for (int writes = 0; writes < 2; writes++)
        if (!store(self, &cell))
            return false;
    cause_mismatch(self, &cell);
    int64_t from = cell.value;
    cell.value = calibrator_draw_number(self);
    struct sample *cas = swap(self, &cell, from, cell.value);
    if (!await_value(self, node, &cell, cas))
        return calibrator_fail(
            self,
            "a cas from the current value had no effect ('%.120s'): check that it "
            "compares {from}, and stores {to} only then",
            cas->result.response.quote);
    cas->meaning = MEANING_SUCCESS;
    return true;
}

/* A store may let a cas create an absent key, and that is no mismatch. */
static void use_absent_key(struct calibration *self, size_t node)
{
    struct cell cell = choose_cell(self, node);
    struct sample *read = read_cell(self, node, &cell);
    if (!calibrator_is_vague(read))
        read->meaning = MEANING_REFUSAL;
    cause_mismatch(self, &cell);
    struct sample *cas = self->samples[self->sample_count - 1];
    if (meaning_of(&self->draft.condition, &cas->result.reply) == MEANING_SUCCESS)
        cas->meaning = MEANING_UNKNOWN;
}

static node_set find_sharers(struct calibration *self, size_t node, node_set others)
{
    struct cell cell = choose_cell(self, node);
    const struct sample *write = write_cell(self, &cell);
    node_set sharers = 0;
    for (; others; others &= others - 1) {
        size_t other = node_set_first(others);
        const struct sample *read = read_cell(self, other, &cell);
        bool may_lag = calibrator_is_good(read) ||
                       meaning_of(&self->draft.read, &read->result.reply) == MEANING_REFUSAL;
        node_set_put(&sharers, other, may_lag && await_value(self, other, &cell, write));
    }
    return sharers;
}

static bool learn(struct calibration *self, node_set servers)
{
    static const char mismatch[] = "one that found another value";
    struct knowledge *draft = &self->draft;
    for (size_t round = 0; round < calibrator_count_rounds(servers); round++)
        if (!play_round(self, calibrator_choose(servers, round)))
            return false;
    if (!calibrator_learn(self, CALIBRATED_CAS, mismatch, &draft->condition))
        return false;
    for (size_t i = 0; self->setup->driver->cluster->client.reads_key && i < MEANING_REFUSALS_MIN;
         i++)
        use_absent_key(self, calibrator_choose(servers, i));
    return calibrator_learn(self, CALIBRATED_WRITE, "a refusal", &draft->change) &&
           calibrator_learn(self, CALIBRATED_CAS, mismatch, &draft->condition) &&
           calibrator_learn(self, CALIBRATED_READ, "that of an absent key", &draft->read);
}

static const struct calibrator calibrator = {.lead = CALIBRATED_WRITE,
                                             .offsets_values = true,
                                             .prove = prove,
                                             .learn = learn,
                                             .find_sharers = find_sharers};

/* ---- the findings ---------------------------------------------------------------------------- */

static void append_cell(const struct row_view *row, struct text *out)
{
    if (row->is_found[FINDING_ORDER])
        text_append(out, "some: no valid order");
    else
        check_append_outcome(row, "none in", "some", out);
}

static const struct load_words words = {.changes = "writes",
                                        .checked = "requests",
                                        .harm = "acknowledged updates were lost",
                                        .no_harm = "no update was lost",
                                        .broken_claim =
                                            "a read or a comparison did not see the latest value"};

const struct try_check try_check_register = {
    .options = options,
    .validate = validate,
    .recognize_write = recognize_write,
    .shape_workload = shape_workload,
    .fits = has_registers,
    .load = {.workload = "register",
             .has_clients = true,
             .allows_consensus = true,
             .checks_each_fault = true,
             .gains_readers = true,
             .calibrator = &calibrator,
             .words = &words},
    .headlines = {[FINDING_LOSS] = "An acknowledged update was lost",
                  [FINDING_ORDER] = "No order of the updates explains their responses"},
    .expectations = {[FINDING_LOSS] = "no acknowledged write lost",
                     [FINDING_ORDER] = "writes are linearizable",
                     [FINDING_STALE_READ] = "linearizable",
                     [FINDING_MAJORITY_OUTAGE] = "majority serves"},
    .is_thorough = true,
    .column = "updates lost",
    .append_cell = append_cell,
};
