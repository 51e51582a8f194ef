/* Describes --exactly-once, which checks that no write takes effect twice. */
#include <inttypes.h>
#include <stdlib.h>

#include "chaos/audit/keys.h"
#include "chaos/audit/surplus.h"
#include "chaos/calibration/key_samples.h"
#include "chaos/try/checks/check.h"
#include "proxy/base/minmax.h"

/* ---- the options ----------------------------------------------------------------------------- */

static const struct check_option options[] = {
    {.name = "--exactly-once",
     .help = "Repeat a failed --write until it is acknowledged. A value that --read then lacks, or "
             "returns twice, is a finding."},
    {0}};

[[nodiscard]]
static int validate(const struct check_options *given, struct error *error)
{
    return check_refuse_if(
        check_options_get(given, options) && !(given->write && given->read),
        "--exactly-once needs --write, and a --read that shows each effect of a write", error);
}

static void shape_workload(const struct check_options *, json_t *workload)
{
    json_object_set_new(workload, "exactly_once", json_true());
}

static bool fits(const struct check_facts *facts)
{
    return try_check_unique_keys.fits(facts) &&
           check_is_true(check_find_key(facts, "workload", "exactly_once"));
}

/* ---- the calibration ------------------------------------------------------------------------- */

static bool repeats_writes(const struct experiment *experiment)
{
    return experiment->workload.repeats_writes;
}

/* The response to a repeat may lack the id without which Sever cannot read the write. */
static bool learn_repeat(struct key_samples *self, const struct key_sample *sample)
{
    const struct calibrated *learned = self->calibration->learned;
    const struct calibrated_response *response = &self->response;
    key_samples_send(self, sample->node, sample->request, CALIBRATED_WRITE);
    if (!response->is_complete ||
        success_classify(&learned->model, &response->shape) <= SUCCESS_UNCONFIRMED)
        return true;
    const struct success_response view = calibrated_view_response(&sample->request, response);
    if (learned->access != ACCESS_BY_ID)
        key_responses_learn_repeat(self->known, &view, &response->shape);
    for (size_t node = 0; node < self->calibration->node_count; node++)
        key_responses_note_first_write(self->known, &self->first_writes[node]);
    return key_responses_acknowledge_repeat(self->known, &response->shape) ||
           success_classify(&learned->model, &response->shape) != SUCCESS_ERROR;
}

/* A service may answer any second write of a key as it answers a repeat, and ignore its value. */
static bool ignores_overwrite(struct key_samples *self, struct key_sample sample)
{
    sample.request.value++;
    key_samples_send(self, sample.node, sample.request, CALIBRATED_WRITE);
    if (!self->response.is_complete ||
        !key_responses_acknowledge_repeat(self->known, &self->response.shape))
        return false;
    key_samples_send(self, sample.reader, sample.request, CALIBRATED_READ);
    return self->response.value == sample.request.value - 1;
}

[[nodiscard]]
static int learn_repeats(struct key_samples *self, struct error *)
{
    struct text *warnings = self->calibration->setup->warnings;
    key_samples_store(self, 1);
    if (self->calibration->learned->access == ACCESS_BY_ID)
        text_append(warnings,
                    "the read finds only the record with the id of the last response, so it cannot "
                    "show a second record: give a read that lists all values\n");
    for (size_t i = 0; i < self->count; i++) {
        if (learn_repeat(self, &self->items[i]))
            continue;
        text_append(warnings,
                    "a repeated write got the response '%s', which a failure may get too, so it "
                    "acknowledges nothing, and a half-done write goes unnoticed\n",
                    self->response.quote);
        return 0;
    }
    if (self->count && !self->calibration->is_insert_only)
        self->calibration->is_insert_only = ignores_overwrite(self, *self->items);
    return 0;
}

/* ---- the look at the data -------------------------------------------------------------------- */

/* A value is a duplicate if a node returns it more often than is usual. A record may hold it
 * several times, so the rehearsal has counted that. A slow background step may add a copy only
 * later. The oldest and the newest write therefore serve as controls: a replay after a fault spares
 * the newest, and a second consumer spares the oldest, so a count that both have is usual too. */

constexpr uint64_t SAMPLE_NS = NS_PER_S; /* The rehearsal reads values for this long. */

/* A try also counts duplicates as observations, unless each write replaces its key's value. The
 * driver counts those of a queue without any further read. */
static bool is_wanted(const struct audit *audit)
{
    const struct experiment *experiment = audit->experiment;
    return experiment_expects(experiment, EXPECT_APPEAR_ONCE) ||
           (!experiment->workload.is_queue &&
            (keys_are_listed(experiment) || keys_find_effect(audit).may_add));
}

/* By default, a duplicate gets no time for a job or a cache, because it awaits neither. It gets
 * none at all in a queue, which cannot take a delivery back. */
static uint64_t find_patience_ns(const struct experiment *experiment)
{
    return experiment->workload.is_queue ? 0
                                         : times_settle_or_ns(&experiment->audit, TIMES_SETTLE_NS);
}

static void count_usual_copies(struct audit *audit, const struct surplus_type *type)
{
    size_t most = audit->experiment->workload.is_queue ? 1 : 0;
    if (!most && is_wanted(audit)) {
        struct surplus_search search = surplus_begin(audit, type, 0);
        surplus_read(&search, true, SAMPLE_NS);
        for (size_t i = 0; i < search.count; i++)
            if (!search.items[i].is_troubled)
                most = max_uint64(most, search.items[i].copies);
        free(search.items);
    }
    audit->setup.notes->usual_copies = most;
}

static void collect_values(struct surplus_search *search, uint64_t from_ns)
{
    struct history *history = search->audit->setup.history;
    struct hash_table indexes = {0};
    size_t oldest = SIZE_MAX, newest = SIZE_MAX;
    for (size_t i = 0; i < history->count; i++) {
        struct history_operation *write = &history->operations[i];
        if (!surplus_is_new_value(write) || write->is_removable || write->outcome == HISTORY_FAIL)
            continue;
        size_t index = (size_t)*hash_table_at(&indexes, write->value, (int64_t)search->count);
        if (index == search->count)
            search->items[search->count++] =
                (struct surplus_item){.operation = write, .written_ns = write->invoke_ns};
        struct surplus_item *item = &search->items[index];
        item->attempts++;
        item->is_recent |= write->settled_ns >= from_ns;
        item->is_troubled |=
            write->outcome != HISTORY_OK || surplus_meets_fault(&search->audit->setup, write);
        if (write->outcome == HISTORY_OK && !write->is_repeat) {
            oldest = min_uint64(oldest, index);
            newest = index;
        }
    }
    if (oldest != newest)
        search->items[oldest].is_control = search->items[newest].is_control = true;
    hash_table_free(&indexes);
}

static void read_value(const struct audit *audit, struct surplus_pass *pass,
                       struct surplus_item *item)
{
    size_t writer = audit_find_node(audit, item->operation->node);
    item->copies = 0;
    for (size_t i = 0; i < EXPERIMENT_NODES_MAX; i++) {
        size_t node = (writer + i) % EXPERIMENT_NODES_MAX;
        int64_t copies = node_set_has(audit->running, node)
                             ? surplus_count_copies(pass, node, item->operation)
                             : 0;
        if (copies <= (int64_t)item->copies)
            continue;
        item->copies = (size_t)copies;
        item->node = node;
        if (!keys_are_listed(audit->experiment))
            return;
    }
}

static size_t find_usual_copies(const struct surplus_search *search)
{
    size_t fewest = SIZE_MAX, of_controls = SIZE_MAX;
    for (const struct surplus_item *item = search->items;
         item && item < search->items + search->count; item++) {
        if (item->copies)
            fewest = min_uint64(fewest, item->copies);
        if (item->is_control)
            of_controls = min_uint64(of_controls, item->copies);
    }
    size_t usual = search->audit->setup.notes->usual_copies ?: fewest;
    return of_controls == SIZE_MAX ? usual : max_uint64(usual, of_controls);
}

static void judge_values(struct surplus_search *search)
{
    search->usual_copies = find_usual_copies(search);
    for (struct surplus_item *item = search->items; item && item < search->items + search->count;
         item++) {
        if (item->copies == 0)
            item->state = SURPLUS_UNANSWERED;
        else
            item->state = item->copies > search->usual_copies ? SURPLUS_WRONG : SURPLUS_RIGHT;
    }
}

static void describe_duplicate(const struct surplus_search *search, const struct surplus_item *item,
                               struct text *out)
{
    text_append(out, "values appeared more than once: the read returned %" PRId64 " %zu times",
                item->operation->value, item->copies);
    if (search->usual_copies > 1)
        text_append(out, " instead of %zu", search->usual_copies);
    if (item->attempts == 1)
        text_append(out, ", although it was sent only once");
}

static void mark(struct history_operation *write)
{
    write->is_duplicated = true;
}

static const struct surplus_type duplicates = {
    .kind = SURPLUS_DUPLICATE,
    .expectation = EXPECT_APPEAR_ONCE,
    .activity = "values appear more than once",
    .is_wanted = is_wanted,
    .find_patience_ns = find_patience_ns,
    .prepare = count_usual_copies,
    .collect = collect_values,
    .read = read_value,
    .judge = judge_values,
    .mark = mark,
    .describe = describe_duplicate,
};

/* ---- the findings ---------------------------------------------------------------------------- */

static const char *find_remark(const struct row_view *row)
{
    return row->is_expected[FINDING_DUPLICATE]
               ? "appeared more than once, but only for a while"
               : "appeared more than once, which --exactly-once makes a finding";
}

const struct finding_type finding_type_duplicate = {
    .expectation = "values appear once",
    .headline = "A @ took effect twice",
    .is_certain = true,
    .surplus = &duplicates,
    .members.counts = "duplicates",
    .observation = {.unit = "value", .find_remark = find_remark},
    .shared_summary = "writes that met this fault appeared more than once too",
};

static void append_cell(const struct row_view *row, struct text *out)
{
    check_append_share(row, FINDING_DUPLICATE, out);
}

const struct try_check try_check_once = {
    .options = options,
    .validate = validate,
    .shape_workload = shape_workload,
    .needs_keys = true,
    .fits = fits,
    .needs_learner = repeats_writes,
    .learner = learn_repeats,
    .expectations = {[FINDING_DUPLICATE] = "values appear once"},
    .is_thorough = true,
    .forbids_repeats = true,
    .column = "duplicates",
    .append_cell = append_cell,
};
