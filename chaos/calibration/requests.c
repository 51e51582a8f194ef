/* Sends the requests of a calibration. A port may hang and a client may be slow, so the nodes
 * get their requests at the same time. */
#include <stdio.h>
#include <stdlib.h>

#include "chaos/calibration/internal.h"
#include "chaos/calibration/model/output.h"
#include "proxy/base/array.h"

enum { FIRST_PAUSE_MS = 50, LONGEST_PAUSE_MS = 400 };
enum { HTTP_NOT_FOUND = 404, HTTP_NOT_IMPLEMENTED = 501 };
enum { CURL_NOT_HTTP = 1, CURL_EMPTY_REPLY = 52, CURL_RESET = 56 }; /* curl's exit statuses */

int calibrate_open_nodes(struct calibration *self, node_set nodes, struct error *error)
{
    const struct calibrate_setup *setup = self->setup;
    int code = 0;
    for (size_t i = 0; code == 0 && i < self->node_count; i++) {
        struct calibrate_node *node = &self->nodes[i];
        if (!node_set_has(nodes, i) || node->connection.transport)
            continue;
        node->connection = (struct calibrated_connection){.transport = setup->operations->transport,
                                                          .programs = setup->driver->programs,
                                                          .caller = &node->caller,
                                                          .node = i};
        code = setup->operations->open(setup, &node->connection, &node->caller, error);
    }
    return code;
}

void calibrate_close_nodes(struct calibration *self)
{
    for (size_t i = 0; i < self->node_count; i++)
        if (self->nodes[i].connection.transport)
            self->setup->operations->close(&self->nodes[i].connection, &self->nodes[i].caller);
}

uint64_t calibrate_now_ns(const struct calibration *self)
{
    return self->setup->operations->transport->now_ns();
}

bool calibrate_pause(const struct calibration *self, int pause_ms)
{
    return self->setup->operations->pause(self->setup, pause_ms);
}

static void *send_request(void *context)
{
    struct calibrate_node *node = context;
    uint64_t began_ns = node->connection.transport->now_ns();
    calibrated_send(&node->connection, &node->request, began_ns + node->timeout_ns,
                    &node->response);
    node->ended_ns = node->connection.transport->now_ns();
    node->latency_ns = node->ended_ns - began_ns;
    return NULL;
}

static enum port_evidence evidence_of(const struct calibrated_response *write)
{
    if (write->http_status == HTTP_NOT_FOUND || write->http_status == HTTP_NOT_IMPLEMENTED)
        return PORT_FOREIGN;
    if (write->http_status || (write->is_complete && write->exit_status == 0))
        return PORT_RESPONDS;
    int status = write->is_from_curl && write->is_complete ? write->exit_status : 0;
    bool is_foreign = status == CURL_NOT_HTTP || status == CURL_EMPTY_REPLY || status == CURL_RESET;
    return is_foreign ? PORT_FOREIGN : PORT_FAILS;
}

static void add_evidence(struct calibrate_node *node, enum port_evidence evidence)
{
    struct port_candidate *port = &node->search.ports[node->search.current];
    if (evidence > port->evidence)
        port->evidence = evidence;
}

static void record_response(struct calibration *self, struct calibrate_node *node)
{
    struct calibrate_port *latest = &node->latest[node->search.current];
    const struct port_candidate *port = &node->search.ports[node->search.current];
    const struct calibrate_setup *setup = self->setup;
    setup->show_progress(setup->context);
    if (port->is_open && port->evidence < PORT_RESPONDS && !node->response.http_status &&
        evidence_of(&node->response) < PORT_RESPONDS)
        node->suspect = port->number;
    if (node->request.kind == CALIBRATED_SETUP) {
        latest->setup = node->response;
    } else if (node->request.kind == CALIBRATED_READ) {
        latest->read = node->response;
        if (node->response.neighbours.before)
            output_learn_layout(&self->layout, node->response.neighbours);
        if (node->response.value && !node->response.is_remembered && !self->has_fixed_read)
            add_evidence(node, PORT_SERVES);
    } else {
        latest->write = node->response;
        add_evidence(node, self->has_fixed_write ? PORT_FAILS : evidence_of(&node->response));
        if (node->response.is_complete)
            ARRAY_APPEND(self->writes, self->write_count,
                         (struct calibrate_write){.node = node->connection.node,
                                                  .request = node->request,
                                                  .response = node->response,
                                                  .latency_ns = node->latency_ns,
                                                  .written_ns = node->ended_ns});
    }
}

void calibrate_record_attempt(struct calibration *self, const struct calibrate_write *attempt,
                              const struct calibrated_response *read)
{
    struct calibrate_node *node = &self->nodes[attempt->node];
    node->request = attempt->request;
    node->response = attempt->response;
    node->latency_ns = attempt->latency_ns;
    node->ended_ns = calibrate_now_ns(self);
    record_response(self, node);
    if (read)
        node->latest[node->search.current].read = *read;
    if (attempt->is_stored) {
        self->writes[self->write_count - 1].is_stored = true;
        add_evidence(node, PORT_SERVES);
    }
}

void calibrate_select_port(struct calibration *self, size_t node)
{
    const struct port_search *search = &self->nodes[node].search;
    const struct port_candidate *port = &search->ports[search->current];
    self->learned->ports[node] = port->number;
    self->learned->is_on_localhost[node] =
        self->known ? self->known->is_on_localhost[node] : port->is_on_localhost;
}

static void send_requests(struct calibration *self, node_set nodes)
{
    void *senders[EXPERIMENT_NODES_MAX] = {};
    size_t count = 0;
    for (size_t i = 0; i < self->node_count; i++) {
        if (!node_set_has(nodes, i))
            continue;
        calibrate_select_port(self, i);
        self->nodes[i].timeout_ns = self->timeout_ns;
        senders[count++] = &self->nodes[i];
    }
    self->setup->operations->run_together(send_request, senders, count);
    for (size_t i = 0; i < count; i++)
        record_response(self, senders[i]);
}

/* Plain curl succeeds even if a follower refuses, so every node gets the setup. */
void calibrate_set_up(struct calibration *self, node_set nodes)
{
    for (size_t i = 0; i < self->node_count; i++) {
        self->nodes[i].request = (struct calibrated_request){.kind = CALIBRATED_SETUP};
        send_requests(self, nodes & node_set_of(i));
    }
}

void calibrate_send_writes(struct calibration *self, node_set nodes)
{
    for (size_t i = 0; i < self->node_count; i++) {
        struct calibrated_request *request = &self->nodes[i].request;
        uint64_t offset = random_below(random_next(&self->random), UINT64_C(9) * OUTPUT_TAG_MIN);
        request->kind = CALIBRATED_WRITE;
        request->value = (OUTPUT_TAG_MIN + (int64_t)offset) * OUTPUT_VERSIONS + 1;
        snprintf(request->key, sizeof(request->key), "%sc%u", self->setup->driver->prefix,
                 ++self->key_count);
    }
    send_requests(self, nodes);
}

size_t calibrate_overwrite(struct calibration *self, size_t first)
{
    size_t sent = 0;
    node_set nodes = 0;
    for (size_t i = first, count = self->write_count; i < count; i++) {
        const struct calibrate_write write = self->writes[i];
        if (!write.is_stored)
            continue;
        if (node_set_has(nodes, write.node)) {
            send_requests(self, nodes);
            nodes = 0;
        }
        nodes |= node_set_of(write.node);
        self->nodes[write.node].request = write.request;
        self->nodes[write.node].request.value++;
        sent++;
    }
    send_requests(self, nodes);
    return sent;
}

void calibrate_repeat(struct calibration *self, const struct calibrate_write *write)
{
    self->nodes[write->node].request = write->request;
    send_requests(self, node_set_of(write->node));
}

static void prepare_read(struct calibrate_node *node, const struct calibrated_request *write)
{
    node->request = *write;
    node->request.kind = CALIBRATED_READ;
}

node_set calibrate_send_reads(struct calibration *self, node_set nodes,
                              const struct calibrated_request *write)
{
    node_set readers = 0;
    for (size_t i = 0; i < self->node_count; i++)
        prepare_read(&self->nodes[i], write);
    send_requests(self, nodes);
    for (size_t i = 0; i < self->node_count; i++)
        node_set_put(&readers, i, node_set_has(nodes, i) && self->nodes[i].response.value);
    return readers;
}

/* Returns a missing write for which the node has not been asked, preferably one of its own. */
static struct calibrate_write *choose_write(struct calibration *self, size_t node)
{
    struct calibrate_write *chosen = NULL;
    for (size_t i = 0; i < self->write_count; i++) {
        struct calibrate_write *write = &self->writes[i];
        if (write->is_stored || node_set_has(write->asked, node))
            continue;
        if (success_classify(&self->learned->model, &write->response.shape) == SUCCESS_ERROR)
            continue;
        if (!chosen || write->node == node)
            chosen = write;
    }
    return chosen;
}

/* Returns the nodes whose current port has completed a write, and may be for clients. */
static node_set find_responsive(const struct calibration *self)
{
    node_set nodes = 0;
    for (size_t i = 0; i < self->node_count; i++) {
        const struct calibrate_node *node = &self->nodes[i];
        enum port_evidence evidence = node->search.ports[node->search.current].evidence;
        bool is_complete = node->latest[node->search.current].write.is_complete;
        node_set_put(&nodes, i,
                     evidence == PORT_SERVES || (is_complete && evidence > PORT_FOREIGN));
    }
    return nodes & self->members;
}

/* An overwrite that appears late may have met a cache, which is no delay of the write. */
static void note_delay(struct calibration *self, const struct calibrate_write *write)
{
    bool is_new_key = write->request.value % OUTPUT_VERSIONS == 1;
    if (is_new_key && write->missed_ns > write->written_ns + self->delay_ns)
        self->delay_ns = write->missed_ns - write->written_ns;
}

/* Asks each of the nodes for one missing write. Returns the nodes that may be asked for more. */
static node_set read_next(struct calibration *self, node_set nodes)
{
    struct calibrate_write *chosen[EXPERIMENT_NODES_MAX] = {0};
    for (size_t i = 0; i < self->node_count; i++) {
        chosen[i] = node_set_has(nodes, i) ? choose_write(self, i) : NULL;
        node_set_put(&nodes, i, chosen[i] != NULL);
        if (chosen[i])
            prepare_read(&self->nodes[i], &chosen[i]->request);
    }
    uint64_t began_ns = calibrate_now_ns(self);
    send_requests(self, nodes);
    for (size_t i = 0; i < self->node_count; i++) {
        if (!chosen[i])
            continue;
        chosen[i]->asked |= node_set_of(i);
        node_set_put(&nodes, i, self->nodes[i].response.is_complete);
        if (self->nodes[i].response.value == chosen[i]->request.value) {
            chosen[i]->is_stored = true;
            if (self->has_fixed_write) /* Only the read has shown which port serves. */
                chosen[i]->node = i;
            add_evidence(&self->nodes[chosen[i]->node], PORT_SERVES);
            note_delay(self, chosen[i]);
        } else if (!(find_responsive(self) & ~chosen[i]->asked)) {
            chosen[i]->missed_ns = began_ns;
        }
    }
    return nodes;
}

static void update_model(struct calibration *self)
{
    struct success_sample *samples =
        memory_allocate_zeroed(self->write_count + 1, sizeof(*samples));
    for (size_t i = 0; i < self->write_count; i++)
        samples[i] =
            (struct success_sample){self->writes[i].response.shape, self->writes[i].is_stored};
    success_learn(&self->learned->model, samples, self->write_count);
    free(samples);
}

/* A late write that differs from the stored ones only by its id must teach that this id varies. */
static bool awaits_write(const struct calibration *self)
{
    const struct success_model *model = &self->learned->model;
    for (const struct calibrate_write *write = self->writes;
         write && write < self->writes + self->write_count; write++) {
        const struct success_shape *shape = &write->response.shape;
        if (model->count ? !write->is_stored && success_differs_in_field(model, shape)
                         : success_has_good_status(shape))
            return true;
    }
    return model->count > 0 && model->ambiguous_count > 0;
}

void calibrate_read_back(struct calibration *self, uint64_t wait_ns)
{
    uint64_t until_ns = calibrate_now_ns(self) + wait_ns + self->patience_ns;
    if (self->calibrator) /* A proof has its own reads. */
        return;
    update_model(self);
    for (int pause_ms = FIRST_PAUSE_MS;; pause_ms *= pause_ms < LONGEST_PAUSE_MS ? 2 : 1) {
        bool is_last = calibrate_now_ns(self) >= until_ns;
        for (size_t i = 0; i < self->write_count; i++)
            self->writes[i].asked = 0;
        for (node_set nodes = find_responsive(self); nodes; update_model(self))
            nodes = read_next(self, nodes);
        if (is_last || !awaits_write(self) || !calibrate_pause(self, pause_ms))
            return;
    }
}
