/* Tries the nodes with the workload's calibrator, or else with the writes and reads of keys. */
#include <assert.h>
#include <stdlib.h>

#include "chaos/calibration/calibrator.h"

static void forget_responses(struct calibration *self)
{
    for (size_t i = 0; i < self->sample_count; i++) {
        reply_free(&self->samples[i]->result.reply);
        free(self->samples[i]);
    }
    free(self->samples);
    self->samples = NULL;
    self->sample_count = 0;
}

/* Returns the first response of this kind, preferably a success, or NULL. */
static const struct sample *find_first(const struct calibration *self, enum calibrated_kind kind)
{
    const struct sample *first = NULL;
    for (size_t i = 0; i < self->sample_count; i++) {
        if (self->samples[i]->kind == kind && self->samples[i]->meaning == MEANING_SUCCESS)
            return self->samples[i];
        if (self->samples[i]->kind == kind && !first)
            first = self->samples[i];
    }
    return first;
}

static void try_node(struct calibration *self, size_t node)
{
    const struct calibrate_memory *known = self->known;
    bool serves = self->calibrator->prove(self, node);
    const struct sample *read = find_first(self, CALIBRATED_READ);
    const struct sample *lead = find_first(self, self->calibrator->lead) ?: read;
    assert(lead); /* Every proof sends a request. */
    if (serves) {
        self->proven_outline = lead->result.reply.outline;
        self->is_familiar =
            known && meaning_of(&known->knowledge.change, &lead->result.reply) == MEANING_SUCCESS;
    }
    const struct calibrate_write attempt = {.node = node,
                                            .request = {.kind = CALIBRATED_WRITE, .node = node},
                                            .response = lead->result.response,
                                            .latency_ns = lead->latency_ns,
                                            .is_stored = serves};
    calibrate_record_attempt(self, &attempt, read && read != lead ? &read->result.response : NULL);
    forget_responses(self);
}

/* The nodes take turns, because their commands may all use one lock or counter. */
static void try_nodes(struct calibration *self, node_set nodes)
{
    for (; nodes; nodes &= nodes - 1)
        try_node(self, node_set_first(nodes));
}

/* If a follower's refusal looked like a success, the history would blame the cluster for it. */
static bool check_refusing_nodes(struct calibration *self)
{
    for (size_t i = 0; i < self->write_count; i++) {
        const struct calibrated_response *response = &self->writes[i].response;
        const struct reply_source source = {.exit_status = response->exit_status,
                                            .http_status = response->http_status,
                                            .error_signs = response->shape.error_signs,
                                            .text = response->output};
        struct reply reply;
        reply_parse(&source, &reply);
        bool is_misleading = !self->writes[i].is_stored &&
                             meaning_of(&self->draft.change, &reply) == MEANING_SUCCESS;
        reply_free(&reply);
        if (is_misleading)
            return calibrator_fail(
                self,
                "the %s on %s had no effect, although it responded like a success "
                "('%.80s'): make the command print its errors",
                calibrated_name(self->calibrator->lead),
                self->setup->driver->nodes[self->writes[i].node], response->quote);
    }
    return true;
}

/* A new cluster may have other accounts, so a bank is always learned again. */
bool calibrator_learn_responses(struct calibration *self)
{
    node_set servers = 0;
    if (self->is_familiar && !self->draft.accounts.count) {
        self->learned->knowledge = self->known->knowledge;
        return true;
    }
    if (!self->known) { /* The ports are settled now, and no election delays the responses. */
        self->write_count = 0;
        try_nodes(self, self->members & ~self->learned->clientless);
    }
    for (size_t i = 0; i < self->write_count; i++)
        if (self->writes[i].is_stored)
            servers |= node_set_of(self->writes[i].node);
    bool is_learned =
        servers && self->calibrator->learn(self, servers) && check_refusing_nodes(self);
    forget_responses(self);
    if (is_learned)
        self->learned->knowledge = self->draft;
    else
        self->learned->clientless = self->known ? self->known->clientless : 0;
    return is_learned;
}

static node_set find_sharers(struct calibration *self, size_t node, node_set others)
{
    node_set sharers = others & node_set_of(node);
    if (self->learned->knowledge.change.count && others != sharers)
        sharers |= self->calibrator->find_sharers(self, node, others & ~sharers);
    forget_responses(self);
    return sharers;
}

void calibrator_finish(struct calibration *self)
{
    if (self->calibrator->finish)
        self->calibrator->finish(self);
    forget_responses(self);
}

void calibrate_write_new_keys(struct calibration *self, node_set nodes)
{
    if (self->calibrator)
        try_nodes(self, nodes);
    else
        calibrate_send_writes(self, nodes);
}

node_set calibrate_find_readers(struct calibration *self, node_set nodes,
                                const struct calibrated_request *write)
{
    return self->calibrator ? find_sharers(self, write->node, nodes)
                            : calibrate_send_reads(self, nodes, write);
}
