#include "chaos/calibration/calibrator.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "proxy/base/array.h"
#include "proxy/base/minmax.h"
#include "proxy/base/monotonic.h"

#define BRIEF_NS (250 * NS_PER_MS)
enum { PAUSE_MS = 50, HTTP_SERVER_ERROR = 500 };

struct sample *calibrator_call(struct calibration *self, size_t node, struct calibrated_call call)
{
    struct sample *sample = memory_allocate_zeroed(1, sizeof(*sample));
    uint64_t began_ns = calibrate_now_ns(self);
    calibrate_select_port(self, node);
    calibrated_call(&self->nodes[node].connection, &call, began_ns + self->timeout_ns,
                    &sample->result);
    sample->kind = call.kind;
    sample->latency_ns = calibrate_now_ns(self) - began_ns;
    ARRAY_APPEND(self->samples, self->sample_count, sample);
    return sample;
}

bool calibrator_is_good(const struct sample *sample)
{
    const struct calibrated_response *response = &sample->result.response;
    return response->is_complete && success_has_good_status(&response->shape);
}

bool calibrator_is_vague(const struct sample *sample)
{
    const struct calibrated_response *response = &sample->result.response;
    return !response->is_complete || response->http_status >= HTTP_SERVER_ERROR ||
           (response->exit_status && !response->http_status && !sample->result.reply.count);
}

/* Until a node has served, the time grows with that of the calibration. Afterwards, only a response
 * like that node's deserves a long wait. */
uint64_t calibrator_find_deadline_ns(const struct calibration *self, const struct sample *change)
{
    uint64_t now_ns = calibrate_now_ns(self);
    if (!calibrator_is_good(change))
        return now_ns;
    if (self->proven_outline)
        return now_ns + (change->result.reply.outline == self->proven_outline
                             ? CALIBRATOR_REPLICATION_NS
                             : BRIEF_NS);
    return now_ns +
           min_uint64(max_uint64(now_ns - self->began_ns, BRIEF_NS), CALIBRATOR_REPLICATION_NS);
}

bool calibrator_wait(const struct calibration *self, uint64_t until_ns)
{
    return calibrate_now_ns(self) < until_ns && calibrate_pause(self, PAUSE_MS);
}

size_t calibrator_choose(node_set servers, size_t round)
{
    for (size_t skipped = round % node_set_count(servers); skipped > 0; skipped--)
        servers &= servers - 1;
    return node_set_first(servers);
}

size_t calibrator_count_rounds(node_set servers)
{
    return max_uint64(CALIBRATOR_ROUNDS, node_set_count(servers));
}

void calibrator_name_key(struct calibration *self, char key[ID_BYTES_MAX])
{
    snprintf(key, ID_BYTES_MAX, "%sc%u", self->setup->driver->prefix, ++self->key_count);
}

int64_t calibrator_draw_number(struct calibration *self)
{
    return calibrated_find_offset(self->setup->driver->prefix) - CALL_CALIBRATION_NUMBERS +
           ++self->key_count % CALL_CALIBRATION_NUMBERS;
}

bool calibrator_fail(struct calibration *self, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(self->obstacle, sizeof(self->obstacle), format, arguments);
    va_end(arguments);
    return false;
}

static const struct sample *find_example(const struct calibration *self, enum calibrated_kind kind,
                                         enum meaning meaning, uint64_t outline)
{
    for (size_t i = 0; i < self->sample_count; i++) {
        const struct sample *sample = self->samples[i];
        if (sample->kind == kind && sample->meaning == meaning &&
            sample->result.reply.outline == outline)
            return sample;
    }
    return NULL;
}

bool calibrator_learn(struct calibration *self, enum calibrated_kind kind, const char *refusal,
                      struct meaning_model *model)
{
    struct meaning_example *examples = NULL;
    size_t count = 0;
    for (size_t i = 0; i < self->sample_count; i++) {
        const struct sample *sample = self->samples[i];
        if (sample->kind == kind && sample->meaning != MEANING_UNKNOWN &&
            sample->result.response.is_complete)
            ARRAY_APPEND(examples, count,
                         (struct meaning_example){&sample->result.reply, sample->meaning});
    }
    size_t conflict = meaning_learn(model, examples, count);
    uint64_t outline = conflict < count ? examples[conflict].reply->outline : 0;
    free(examples);
    if (conflict == count)
        return true;
    return calibrator_fail(
        self,
        "Sever cannot tell a successful %s ('%.80s') from %s ('%.80s'): make the command print "
        "which of them has happened",
        calibrated_name(kind),
        find_example(self, kind, MEANING_SUCCESS, outline)->result.response.quote, refusal,
        find_example(self, kind, MEANING_REFUSAL, outline)->result.response.quote);
}
