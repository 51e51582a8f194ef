/* Finds out how the read gets at a write, if one of the commands lacks {key}.
 *
 * 1. A read without {key} lists the values if it returns one of them a second time. It consumes
 *    them if it has returned three new writes in turn, and never one of those again.
 * 2. If only the read has {key}, each word of the response to a write is tried as its id. That
 *    place must also work for a second write, while the first one stays readable. */
#include <string.h>

#include "chaos/calibration/internal.h"
#include "chaos/calibration/model/output.h"

enum { QUEUE_ROUNDS = 3, BACKLOG_MAX = 200, RETRIES = 5, PAUSE_MS = 100, WORDS_MAX = 64 };
enum { DRAIN_ATTEMPTS = 2 };

static const struct calibrated_response *read_once(struct calibration *self, size_t index,
                                                   struct calibrated_request request)
{
    struct calibrate_node *node = &self->nodes[index];
    request.kind = CALIBRATED_READ;
    calibrated_send_once(&node->connection, &request, calibrate_now_ns(self) + self->timeout_ns,
                         &node->response);
    return &node->response;
}

/* Returns false if the write has got no response. It is no sample. */
static bool write_again(struct calibration *self, size_t node, struct calibrate_write *write)
{
    size_t count = self->write_count;
    calibrate_write_new_keys(self, node_set_of(node));
    if (self->write_count == count)
        return false;
    *write = self->writes[--self->write_count];
    return true;
}

static struct inbox_counts count_arrivals(const struct calibration *self)
{
    return inbox_count(programs_inbox(self->setup->driver->programs));
}

static bool receives_new_write(struct calibration *self, size_t node)
{
    struct calibrate_write write;
    if (count_arrivals(self).duplicates || !write_again(self, node, &write))
        return false;
    for (unsigned reads = 0, misses = 0; reads < BACKLOG_MAX && misses < RETRIES; reads++) {
        const struct calibrated_response *response = read_once(self, node, write.request);
        if (response->value || !response->is_complete || count_arrivals(self).duplicates)
            return response->value != 0;
        if (!response->own_values)
            misses += calibrate_pause(self, PAUSE_MS) ? 1 : RETRIES;
    }
    return false;
}

/* The last read exposes a write that replaces the previous one. */
static void examine_read(struct calibration *self, const struct calibrate_write *write)
{
    unsigned rounds = 0;
    while (count_arrivals(self).arrived && rounds < QUEUE_ROUNDS &&
           receives_new_write(self, write->node))
        rounds++;
    if (rounds == QUEUE_ROUNDS)
        read_once(self, write->node, write->request);
    if (count_arrivals(self).duplicates)
        self->learned->access = ACCESS_BY_KEY;
    else if (rounds == QUEUE_ROUNDS)
        self->learned->access = ACCESS_QUEUE;
}

static bool is_id(struct calibration *self, const struct id_place *place,
                  const struct calibrate_write *first, const struct calibrate_write *second)
{
    struct calibrated_request one = first->request, other = second->request;
    if (!id_place_extract(place, first->response.output, one.key) ||
        !id_place_extract(place, second->response.output, other.key) ||
        strcmp(one.key, other.key) == 0)
        return false;
    return read_once(self, first->node, one)->value == one.value &&
           read_once(self, second->node, other)->value == other.value;
}

/* The value itself is no id, because an error may quote it. */
static void find_id(struct calibration *self, const struct calibrate_write *first)
{
    struct calibrate_write second;
    struct id_place place;
    char word[ID_BYTES_MAX] = "", value[TEXT_DECIMAL_MAX];
    text_format_decimal(first->response.sent_value, value);
    if (!write_again(self, first->node, &second) || !calibrate_pause(self, PAUSE_MS))
        return;
    for (size_t i = 0; i < WORDS_MAX && id_place_of(first->response.output, i, &place); i++) {
        id_place_extract(&place, first->response.output, word);
        if (strstr(word, value) ||
            output_find_value(word, first->request.value / OUTPUT_VERSIONS) ||
            !is_id(self, &place, first, &second))
            continue;
        self->learned->id_place = place;
        self->learned->access = ACCESS_BY_ID;
        return;
    }
    self->lacks_id = true;
}

bool calibrate_find_access(struct calibration *self)
{
    const struct experiment_client *client = &self->setup->driver->cluster->client;
    enum calibrated_access before = self->learned->access;
    self->lacks_id = false;
    for (size_t i = 0; i < self->write_count && self->learned->access == before; i++) {
        const struct calibrate_write write = self->writes[i];
        if (!success_has_good_status(&write.response.shape))
            continue;
        if (before == ACCESS_UNKNOWN)
            examine_read(self, &write);
        else if (before == ACCESS_BY_KEY && client->reads_key && !client->writes_key)
            find_id(self, &write);
    }
    return self->learned->access != before && self->learned->access != ACCESS_BY_KEY;
}

/* A busy machine may delay one read, which must not leave that response unknown. */
void calibrate_drain_queue(struct calibration *self)
{
    const struct calibrated_request unwritten = {0};
    node_set nodes = self->members & ~self->learned->clientless;
    for (unsigned i = 0; i < DRAIN_ATTEMPTS && !self->learned->returns_when_empty; i++) {
        bool has_response = false;
        calibrate_find_readers(self, nodes, &unwritten);
        for (node_set left = nodes; left; left &= left - 1)
            has_response |= self->nodes[node_set_first(left)].response.is_complete;
        self->learned->returns_when_empty = has_response;
    }
}
