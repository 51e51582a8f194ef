/* Describes the check of a generator of ids. */
#include <stdlib.h>

#include "chaos/calibration/calibrator.h"
#include "chaos/try/checks/check.h"
#include "proxy/base/array.h"

/* ---- the options ----------------------------------------------------------------------------- */

static const struct check_option options[] = {{"--generate", "COMMAND",
                                               "A shell command that prints a new id.",
                                               CHECK_CHANGE, "generate", "next"},
                                              {0}};

[[nodiscard]]
static int validate(const struct check_options *given, struct error *error)
{
    return check_refuse_if(check_options_get(given, options) && given->read,
                           "--generate is judged by its own responses: remove --read", error);
}

static bool generates_ids(const struct check_facts *facts)
{
    return check_is_calibrated_for(facts, &try_check_ids);
}

/* ---- the calibration ------------------------------------------------------------------------- */

/* A node serves if something like an id differs between two of its responses. */

static struct sample *generate(struct calibration *self, size_t node)
{
    return calibrator_call(self, node, (struct calibrated_call){.kind = CALIBRATED_GENERATE});
}

/* A broken service may repeat an id at once, so it gets several chances. */
static bool prove(struct calibration *self, size_t node)
{
    const struct reply *replies[CALIBRATOR_ROUNDS];
    const struct sample *latest = NULL;
    for (size_t count = 0; count < CALIBRATOR_ROUNDS;) {
        latest = generate(self, node);
        if (!calibrator_is_good(latest))
            return false;
        replies[count++] = &latest->result.reply;
        if (replies[0]->outline == latest->result.reply.outline &&
            places_find_id(replies, count, &self->draft.id))
            return true;
    }
    return calibrator_fail(
        self, "the generate prints no id that changes ('%.120s'): make it print a new id",
        latest->result.response.quote);
}

static bool learn(struct calibration *self, node_set servers)
{
    const struct reply **replies = NULL;
    size_t count = 0;
    for (size_t round = 0; round < CALIBRATOR_ROUNDS * node_set_count(servers); round++) {
        struct sample *id = generate(self, calibrator_choose(servers, round));
        if (!calibrator_is_good(id) || id->result.reply.outline != self->proven_outline)
            continue;
        id->meaning = MEANING_SUCCESS;
        ARRAY_APPEND(replies, count, &id->result.reply);
    }
    bool has_id = count >= CALIBRATOR_ROUNDS && places_find_id(replies, count, &self->draft.id);
    free(replies);
    if (!has_id)
        return calibrator_fail(self,
                               "the responses to the generate keep changing their form: make it "
                               "print only the id");
    for (size_t i = 0; i < self->sample_count; i++) { /* Other nodes may have other members. */
        struct text id = {0};
        struct sample *other = self->samples[i];
        if (calibrator_is_good(other) && !other->result.reply.error_signs &&
            places_append_id(&self->draft.id, &other->result.reply, &id))
            other->meaning = MEANING_SUCCESS;
        text_free(&id);
    }
    return calibrator_learn(self, CALIBRATED_GENERATE, "a refusal", &self->draft.change);
}

/* Ids show no shared state, so any node that generates them counts. */
static node_set find_sharers(struct calibration *self, size_t node, node_set others)
{
    node_set sharers = 0;
    (void)node;
    for (; others; others &= others - 1)
        if (meaning_of(&self->draft.change, &generate(self, node_set_first(others))->result.reply))
            sharers |= node_set_of(node_set_first(others));
    return sharers;
}

static const struct calibrator calibrator = {
    .lead = CALIBRATED_GENERATE, .prove = prove, .learn = learn, .find_sharers = find_sharers};

/* ---- the findings ---------------------------------------------------------------------------- */

static void append_cell(const struct row_view *row, struct text *out)
{
    check_append_outcome(row, "0 of", "some", out);
}

static const struct load_words words = {.changes = "requests",
                                        .checked = "ids",
                                        .harm = "an id appeared twice",
                                        .no_harm = "no id appeared twice"};

const struct try_check try_check_ids = {
    .options = options,
    .validate = validate,
    .fits = generates_ids,
    .load = {.workload = "unique-ids",
             .has_clients = true,
             .allows_consensus = true,
             .checks_each_fault = true,
             .calibrator = &calibrator,
             .words = &words},
    .headlines = {[FINDING_LOSS] = "An id was given out twice",
                  [FINDING_ORDER] = "An id was lower than an earlier one"},
    .expectations = {[FINDING_LOSS] = "ids are unique",
                     [FINDING_MAJORITY_OUTAGE] = "majority serves"},
    .is_thorough = true,
    .column = "ids repeated",
    .append_cell = append_cell,
};
