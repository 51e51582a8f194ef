/* Describes --remove, which checks that a deleted key stays deleted. */
#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "chaos/audit/surplus.h"
#include "chaos/calibration/key_samples.h"
#include "chaos/try/checks/check.h"

/* ---- the options ----------------------------------------------------------------------------- */

static const struct check_option options[] = {
    {"--remove", "COMMAND",
     "With --write and --read, a shell command that deletes {key}. A delete that is undone for "
     "good is a finding.",
     CHECK_OPERATION, "remove", "delete {key}"},
    {0}};

[[nodiscard]]
static int validate(const struct check_options *given, struct error *error)
{
    return check_refuse_if(check_options_get(given, options) && !(given->write && given->read),
                           "--remove needs --write and --read", error);
}

static bool fits(const struct check_facts *facts)
{
    return check_is_calibrated_for(facts, &try_check_unique_keys) &&
           json_object_get(check_find_key(facts, "cluster", "client"), "remove");
}

/* ---- the calibration ------------------------------------------------------------------------- */

static bool removes_keys(const struct experiment *experiment)
{
    return experiment->workload.removes_keys;
}

static bool await_absence(struct key_samples *self, const struct key_sample *sample,
                          uint64_t until_ns)
{
    do {
        key_samples_send(self, sample->reader, sample->request, CALIBRATED_READ);
        if (self->response.is_complete && !self->response.value)
            return true;
    } while (calibrate_now_ns(self->calibration) < until_ns &&
             calibrate_pause(self->calibration, KEY_SAMPLES_PAUSE_MS));
    return false;
}

[[nodiscard]]
static int refuse_removal(const struct calibrated_response *removal,
                          const struct calibrated_response *read, struct error *error)
{
    return error_set(error, -EINVAL,
                     "the delete has no effect: '%.120s' got the response '%.100s', and the read "
                     "still returned '%.100s'; give a command after which the read lacks the value",
                     removal->request, removal->quote, read->quote);
}

[[nodiscard]]
static int learn_removals(struct key_samples *self, struct error *error)
{
    struct success_sample removals[KEY_SAMPLES_MAX];
    struct calibrated_response removal = {0};
    if (self->calibration->learned->access == ACCESS_QUEUE)
        return error_set(error, -EINVAL,
                         "the read takes each value out of a queue, so nothing is left to delete: "
                         "omit the command that removes");
    key_samples_store(self, SUCCESS_VALUES);
    if (!self->count)
        return error_set(error, -EINVAL,
                         "no new key could be written and read, so Sever could not try a delete");
    for (size_t i = 0; i < self->count; i++) {
        key_samples_send(self, self->items[i].node, self->items[i].request, CALIBRATED_REMOVE);
        removal = self->response;
        removals[i] = (struct success_sample){removal.shape, removal.is_complete};
    }
    uint64_t until_ns = calibrate_now_ns(self->calibration) + KEY_SAMPLES_EFFECT_NS;
    for (size_t i = self->count; i-- > 0;) {
        if (!await_absence(self, &self->items[i], until_ns))
            return refuse_removal(&removal, &self->response, error);
        const struct success_response view =
            calibrated_view_response(&self->items[i].request, &self->response);
        key_responses_learn_absence(self->known, &view);
    }
    success_learn(&self->known->removal, removals, self->count);
    if (!self->known->removal.count)
        return error_set(error, -EINVAL,
                         "the delete works, but its response looks like a failure: '%.160s'",
                         removal.quote);
    key_samples_send(self, self->items->node, self->items->request, CALIBRATED_REMOVE);
    self->known->futile_removal = self->response.is_complete ? self->response.shape.skeleton : 0;
    return 0;
}

/* ---- the look at the data -------------------------------------------------------------------- */

/* A delete is undone if a node returns its value, with these excuses:
 *
 * 1. A clock was wrong, so the value may have won by its timestamp.
 * 2. Another node lacks the key, so the first may be a replica that stays behind. That is no excuse
 *    if the replicas must agree, or if it has acknowledged the delete and has a later write. */

static bool is_wanted(const struct audit *audit)
{
    return removes_keys(audit->experiment);
}

static uint64_t find_patience_ns(const struct experiment *experiment)
{
    return experiment->workload.has_cold_keys ? times_background_ns(&experiment->audit)
                                              : experiment->audit.settle_ns;
}

static void collect_deletes(struct surplus_search *search, uint64_t from_ns)
{
    struct history *history = search->audit->setup.history;
    struct hash_table written_ns = {0};
    for (size_t i = 0; i < history->count; i++) {
        struct history_operation *operation = &history->operations[i];
        if (surplus_is_new_value(operation) && operation->is_removable)
            hash_table_at(&written_ns, operation->value, (int64_t)operation->invoke_ns);
        if (operation_type_of(operation->function)->effect != HISTORY_REMOVES ||
            operation->outcome != HISTORY_OK)
            continue;
        search->items[search->count++] = (struct surplus_item){
            .operation = operation,
            .written_ns = (uint64_t)hash_table_get(&written_ns, operation->value, 0),
            .is_recent = operation->settled_ns >= from_ns,
            .is_troubled = surplus_meets_fault(&search->audit->setup, operation)};
    }
    hash_table_free(&written_ns);
}

static bool meets_skew(const struct audit_setup *setup, const struct surplus_item *item)
{
    for (size_t i = 0; i < setup->skew_count; i++)
        if (setup->skews[i].begin_ns <= item->operation->return_ns &&
            item->written_ns <= setup->skews[i].end_ns)
            return true;
    return false;
}

static bool has_later_write(const struct audit *audit, struct surplus_pass *pass, size_t node,
                            const struct history_operation *removal)
{
    const struct history *history = audit->setup.history;
    for (size_t i = history->count; i-- > 0;) {
        const struct history_operation *write = &history->operations[i];
        if (write->invoke_ns <= removal->return_ns)
            break;
        /* The newest writes may not have arrived yet. */
        bool is_old_enough = write->return_ns < audit_now_ns(audit) - TIMES_PROMPT_NS;
        if (surplus_is_new_value(write) && write->outcome == HISTORY_OK && is_old_enough &&
            !write->is_removable && !write->is_repeat && strcmp(write->node, removal->node) == 0)
            return surplus_count_copies(pass, node, write) > 0;
    }
    return false;
}

static void read_delete(const struct audit *audit, struct surplus_pass *pass,
                        struct surplus_item *item)
{
    size_t remover = audit_find_node(audit, item->operation->node);
    node_set holders = 0, lacking = 0;
    for (node_set left = audit->running; left; left &= left - 1) {
        int64_t copies = surplus_count_copies(pass, node_set_first(left), item->operation);
        node_set_put(&holders, node_set_first(left), copies > 0);
        node_set_put(&lacking, node_set_first(left), copies == 0);
    }
    if (!holders) {
        item->state = lacking ? SURPLUS_RIGHT : SURPLUS_UNANSWERED;
        return;
    }
    item->node = node_set_has(holders, remover) ? remover : node_set_first(holders);
    bool is_undone = !lacking || (item->node == remover &&
                                  has_later_write(audit, pass, remover, item->operation));
    bool counts = experiment_expects(audit->experiment, EXPECT_AGREEMENT) ||
                  (is_undone && !meets_skew(&audit->setup, item));
    item->state = counts ? SURPLUS_WRONG : SURPLUS_EXCUSED;
}

static void describe_delete(const struct surplus_search *search, const struct surplus_item *item,
                            struct text *out)
{
    const struct audit *audit = search->audit;
    text_append(out,
                "acknowledged deletes were undone: %s deleted the value %" PRId64
                " at %.2f s, but %s still returned it after a wait of %g s",
                item->operation->node, item->operation->value,
                audit_time_s(audit, item->operation->return_ns),
                audit_reader_name(audit, item->node), (double)search->lasted_ns / (double)NS_PER_S);
}

static void mark(struct history_operation *removal)
{
    removal->is_undone = true;
}

static const struct surplus_type undone_deletes = {
    .kind = SURPLUS_UNDELETED,
    .expectation = EXPECT_DELETES_LAST,
    .activity = "deleted keys are still there",
    .lag_ns = TIMES_LAG_NS,
    .is_wanted = is_wanted,
    .find_patience_ns = find_patience_ns,
    .collect = collect_deletes,
    .read = read_delete,
    .mark = mark,
    .describe = describe_delete,
};

/* ---- the findings ---------------------------------------------------------------------------- */

static const char *find_remark(const struct row_view *)
{
    return "could still be read for a while, on a replica that was behind, or after a clock offset";
}

const struct finding_type finding_type_undone_delete = {
    .expectation = "deletes are permanent",
    .headline = "A deleted value came back",
    .is_certain = true,
    .may_be_forgetting = true,
    .surplus = &undone_deletes,
    .members.counts = "undone_deletes",
    .observation = {.unit = "deleted key", .find_remark = find_remark},
    .shared_summary = "deletes that met this fault were undone too",
};

static void append_cell(const struct row_view *row, struct text *out)
{
    check_append_share(row, FINDING_UNDONE_DELETE, out);
}

const struct try_check try_check_deletes = {
    .options = options,
    .validate = validate,
    .needs_keys = true,
    .fits = fits,
    .needs_learner = removes_keys,
    .learner = learn_removals,
    .expectations = {[FINDING_UNDONE_DELETE] = "deletes are permanent"},
    .is_thorough = true,
    .column = "deletes undone",
    .append_cell = append_cell,
};
