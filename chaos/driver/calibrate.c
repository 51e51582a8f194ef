/* A calibration has three phases:
 *
 *  1. It tries the nodes' ports until one write can be read back. The cluster may still be electing
 *     a leader, so these responses teach nothing.
 *  2. It settles the port of every other node, which may refuse all requests while it follows.
 *  3. It writes and overwrites a few keys through each node, and learns from the responses.
 *     A store that rejects every overwrite while it accepts new keys is insert-only.
 *
 * The requests take the route of the workload's clients, so that they fail if those would.
 *
 * Success is ambiguous if a write gets a successful response, but no node returns it. Sever warns,
 * and still counts that response as an acknowledgement. If the command has printed nothing at all,
 * each write is instead read back before it counts. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>

#include "chaos/driver/calibrate_internal.h"
#include "chaos/driver/calibration/target.h"
#include "proxy/base/array.h"
#include "proxy/base/kernel.h"
#include "proxy/base/monotonic.h"

#define SHOW_AFTER_NS (3 * NS_PER_S)
#define MISTAKE_AFTER_NS (5 * NS_PER_S)
#define GIVE_UP_AFTER_NS (20 * NS_PER_S) /* This applies unless the file has `ready.within`. */
#define REPLICATION_NS (4 * NS_PER_S)    /* the longest wait for a write to become readable */
#define PROMPT_NS (500 * NS_PER_MS)
#define FIRST_TIMEOUT_NS (2 * NS_PER_S)
#define LONGEST_TIMEOUT_NS (15 * NS_PER_S)
enum { PAUSE_MS = 200 };

static int open_node(struct calibration *self, size_t index, struct error *error)
{
    const struct driver_setup *driver = self->setup->driver;
    struct calibrate_node *node = &self->nodes[index];
    unsigned client = (unsigned)node_set_rank(~driver->workload->clientless, index);
    if (client >= driver->workload->clients)
        client = 0;
    int code = driver->go_to_client ? driver->go_to_client(driver->context, client, error) : 0;
    if (code < 0)
        return code;
    struct program *program = programs_acquire(driver->programs, client, index, error);
    if (!program)
        return error->code;
    node->connection =
        (struct calibrated_connection){driver->programs, program, &node->caller, index};
    node->caller = (struct program_caller){.name = "calibration",
                                           .wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK),
                                           .abort_fd = driver->abort_fd};
    if (node->caller.wake_fd < 0)
        return error_set(error, -errno, "cannot calibrate the client: %s", strerror(errno));
    return program_await(program, &node->caller, monotonic_now_ns() + driver->start_within_ns,
                         error);
}

static void close_node(struct calibrate_node *node)
{
    if (!node->connection.program)
        return;
    programs_release(node->connection.programs, node->connection.node, node->connection.program);
    kernel_close(&node->caller.wake_fd);
}

/* Servers on localhost may share a port number if each has its own loopback address. */
static bool has_addresses(const struct experiment_cluster *cluster)
{
    if (!cluster->localhost)
        return !cluster->client.on_node;
    const struct experiment_server *servers = cluster->localhost->servers;
    for (size_t i = 1; i < cluster->node_count; i++)
        if (servers[0].port_count && experiment_server_has_port(&servers[i], servers[0].ports[0]))
            return true;
    return false;
}

static void adapt_commands(struct calibration *self)
{
    const struct experiment_client *client = &self->setup->driver->cluster->client;
    uint16_t *ports = NULL;
    size_t count = 0;
    for (size_t i = 0; i < self->node_count; i++) {
        struct port_search search = {0};
        if (node_set_has(self->members, i))
            self->setup->find_ports(self->setup->context, i, &search);
        for (size_t k = 0; k < search.count; k++)
            ARRAY_APPEND(ports, count, search.ports[k].number);
    }
    const struct target_cluster cluster = {self->has_addresses, ports, count};
    for (enum calibrated_kind kind = 0; kind < CALIBRATED_KINDS; kind++) {
        const struct experiment_request *request =
            &client->requests[request_find(calibrated_name(kind))];
        if (!request->command && !request->url)
            continue;
        char *target = target_adapt(request->command ?: request->url, &cluster);
        self->uses_port |= strstr(target, "{port}") != NULL;
        self->learned->targets[kind] = target;
    }
    free(ports);
}

/* Selects the next port of each node, and returns the nodes that have one. */
static node_set advance_ports(struct calibration *self, uint64_t elapsed_ns)
{
    node_set nodes = 0;
    for (size_t i = 0; i < self->node_count; i++) {
        struct port_search *search = &self->nodes[i].search;
        if (!node_set_has(self->members, i))
            continue;
        if (self->uses_port)
            self->setup->find_ports(self->setup->context, i, search);
        else
            port_search_add(search, 0, false);
        port_search_advance(search, elapsed_ns);
        node_set_put(&nodes, i, search->count > 0);
    }
    return nodes;
}

static const struct calibrate_write *find_fastest_stored(const struct calibration *self)
{
    const struct calibrate_write *fastest = NULL;
    for (size_t i = 0; i < self->write_count; i++) {
        const struct calibrate_write *write = &self->writes[i];
        if (write->is_stored && (!fastest || write->latency_ns < fastest->latency_ns))
            fastest = write;
    }
    return fastest;
}

static uint64_t clamp(uint64_t value, uint64_t lowest, uint64_t highest)
{
    if (value < lowest)
        return lowest;
    return value < highest ? value : highest;
}

/* Each attempt allows more time than the last, for slow clients and for slow replication. */
static const struct calibrate_write *try_next_ports(struct calibration *self)
{
    uint64_t elapsed_ns = monotonic_now_ns() - self->began_ns;
    node_set nodes = advance_ports(self, elapsed_ns);
    self->write_count = 0;
    self->timeout_ns = clamp(elapsed_ns, FIRST_TIMEOUT_NS, LONGEST_TIMEOUT_NS);
    if (self->learned->targets[CALIBRATED_SETUP])
        calibrate_set_up(self, nodes);
    calibrate_write_new_keys(self, nodes);
    calibrate_read_back(self, clamp(elapsed_ns / 3, NS_PER_S / 4, REPLICATION_NS));
    return find_fastest_stored(self);
}

static void settle_ports(struct calibration *self, const struct calibrate_write *proof)
{
    const struct port_search known = self->nodes[proof->node].search;
    for (node_set open = self->members; open;) {
        for (size_t i = 0; i < self->node_count; i++)
            if (node_set_has(open, i) && port_search_settle(&self->nodes[i].search, &known))
                open &= ~node_set_of(i);
        calibrate_write_new_keys(self, open & ~calibrate_find_readers(self, open, &proof->request));
    }
    self->learned->clientless = 0;
    for (size_t i = 0; i < self->node_count; i++)
        if (node_set_has(self->members, i) &&
            port_search_has_failed(&self->nodes[i].search, &known))
            self->learned->clientless |= node_set_of(i);
}

static bool is_rejection(const struct calibration *self, const struct calibrated_response *response)
{
    return response->is_complete &&
           success_classify(&self->learned->model, &response->shape) == SUCCESS_ERROR;
}

enum overwrite_result { OVERWRITE_UNCLEAR, OVERWRITE_ACCEPTED, OVERWRITE_REJECTED };

/* An outage rejects new keys too, and a write may be stored in spite of an error. */
static enum overwrite_result repeat_overwrite(struct calibration *self,
                                              struct calibrate_write overwrite)
{
    const struct calibrated_response *response = &self->nodes[overwrite.node].response;
    calibrate_write_new_keys(self, node_set_of(overwrite.node));
    if (!response->is_complete || is_rejection(self, response))
        return OVERWRITE_UNCLEAR;
    calibrate_repeat(self, &overwrite);
    if (!is_rejection(self, response))
        return response->is_complete ? OVERWRITE_ACCEPTED : OVERWRITE_UNCLEAR;
    self->rejection = *response;
    node_set nodes = self->members & ~self->learned->clientless;
    node_set readers = calibrate_find_readers(self, nodes, &overwrite.request);
    for (node_set left = readers; left; left &= left - 1)
        if (self->nodes[node_set_first(left)].response.value == overwrite.request.value)
            return OVERWRITE_ACCEPTED;
    return readers ? OVERWRITE_REJECTED : OVERWRITE_UNCLEAR;
}

/* The overwrites that got a response begin at the index `first`. */
static bool rejects_overwrites(struct calibration *self, size_t first, size_t sent)
{
    enum { CONFIRMATIONS = 3, ATTEMPTS = 5 };
    size_t count = self->write_count, answered = count - first, confirmed = 0;
    if (answered == 0 || 2 * answered < sent)
        return false;
    for (size_t i = first; i < count; i++)
        if (!is_rejection(self, &self->writes[i].response))
            return false;
    for (size_t i = 0; i < ATTEMPTS && confirmed < CONFIRMATIONS; i++) {
        enum overwrite_result result = repeat_overwrite(self, self->writes[first + i % answered]);
        self->write_count = count; /* These writes are not samples. */
        if (result == OVERWRITE_ACCEPTED)
            return false;
        confirmed += result == OVERWRITE_REJECTED;
    }
    return confirmed == CONFIRMATIONS;
}

/* A store may respond differently to the first write of a key and to later ones. */
static void learn_responses(struct calibration *self)
{
    node_set nodes = self->members & ~self->learned->clientless;
    self->write_count = 0;
    for (unsigned round = 0; round < SUCCESS_VALUES; round++) {
        calibrate_write_new_keys(self, nodes);
        for (size_t i = 0; i < self->node_count; i++)
            if (self->nodes[i].response.timed_out)
                nodes &= ~node_set_of(i);
    }
    calibrate_read_back(self, REPLICATION_NS);
    bool is_ambiguous = self->learned->model.ambiguous_count > 0;
    size_t first = self->write_count;
    size_t sent = calibrate_overwrite(self);
    calibrate_read_back(self, is_ambiguous ? REPLICATION_NS / 4 : REPLICATION_NS);
    self->is_insert_only = rejects_overwrites(self, first, sent);
}

/* Replicas that lag cannot confirm a write in time, so they must not count for a majority. */
static node_set find_prompt_readers(struct calibration *self, node_set readers, size_t writer)
{
    size_t count = self->write_count;
    calibrate_write_new_keys(self, node_set_of(writer));
    self->write_count = count; /* This write is no sample. */
    const struct calibrated_request write = self->nodes[writer].request;
    uint64_t until_ns = monotonic_now_ns() + PROMPT_NS;
    node_set found = calibrate_find_readers(self, readers, &write);
    while (found != readers && monotonic_now_ns() < until_ns && calibrate_pause(self, PAUSE_MS / 2))
        found |= calibrate_find_readers(self, readers & ~found, &write);
    return found ? found : readers;
}

/* Returns whether the client is calibrated. */
static bool attempt(struct calibration *self)
{
    const struct calibrate_write *stored = try_next_ports(self);
    if (!stored)
        return false;
    const struct calibrate_write proof = *stored;
    self->timeout_ns = clamp(3 * proof.latency_ns, FIRST_TIMEOUT_NS, LONGEST_TIMEOUT_NS);
    settle_ports(self, &proof);
    learn_responses(self);
    node_set readers =
        calibrate_find_readers(self, self->members & ~self->learned->clientless, &proof.request);
    self->has_forgotten = !readers;
    self->learned->readers = find_prompt_readers(self, readers, proof.node);
    return self->learned->model.count > 0 && !self->has_forgotten;
}

/* The short limits apply only to a cluster that has opened a port. */
static int await_first_port(struct calibration *self, struct error *error)
{
    const struct driver_setup *driver = self->setup->driver;
    uint64_t until_ns = monotonic_now_ns() + driver->start_within_ns;
    struct error waiting = {0};
    error_set(&waiting, -ETIMEDOUT, "no node has opened a port for the client's {port}");
    while (self->uses_port && !self->setup->has_open_port(self->setup->context)) {
        if (monotonic_now_ns() >= until_ns)
            return error_set(error, waiting.code, "%s", waiting.message);
        driver->on_waiting(driver->waiting_context, &waiting);
        if (!calibrate_pause(self, PAUSE_MS))
            return error_set(error, -ECANCELED, "interrupted");
        int code = driver->check_nodes(driver->waiting_context, error);
        if (code < 0)
            return code;
    }
    return 0;
}

static int repeat_attempts(struct calibration *self, struct error *error)
{
    const struct driver_setup *driver = self->setup->driver;
    bool has_limit = driver->cluster->states_ready_limit, has_printed = false;
    self->began_ns = monotonic_now_ns();
    for (;;) {
        bool is_done = attempt(self);
        if (!calibrate_pause(self, is_done ? 0 : PAUSE_MS))
            return error_set(error, -ECANCELED, "interrupted");
        int code = driver->check_nodes(driver->waiting_context, error);
        if (code < 0) {
            calibrate_print_responses(self);
            error_append_details(error, "; this happened during the calibration of the client");
        }
        if (code < 0 || is_done)
            return code;
        uint64_t elapsed_ns = monotonic_now_ns() - self->began_ns;
        uint64_t limit_ns = calibrate_has_mistake(self) ? MISTAKE_AFTER_NS : GIVE_UP_AFTER_NS;
        if (elapsed_ns >= (has_limit ? driver->start_within_ns : limit_ns))
            return calibrate_report_failure(self, error);
        if (elapsed_ns >= SHOW_AFTER_NS && !has_printed) {
            calibrate_print_responses(self);
            has_printed = true;
        }
    }
}

/* No fault could affect writes that reach no node. Without any packet, a write may still have used
 * a node's Unix socket or file, unless it is known to have gone to another server. */
static int check_writes_reach_nodes(struct calibration *self, struct error *error)
{
    const struct calibrate_setup *setup = self->setup;
    size_t count = self->write_count;
    if (!calibrate_pause(self, PAUSE_MS)) /* The last packets of the reads must not count. */
        return error_set(error, -ECANCELED, "interrupted");
    struct calibrate_traffic before = setup->read_traffic(setup->context);
    calibrate_write_new_keys(self, self->members & ~self->learned->clientless);
    self->write_count = count; /* These writes are not samples. */
    struct calibrate_traffic after = setup->read_traffic(setup->context);
    if (after.to_nodes > before.to_nodes)
        return 0;
    bool went_elsewhere = after.to_other_servers > before.to_other_servers;
    bool may_be_local =
        after.has_unix_server || target_selects_node(self->learned->targets[CALIBRATED_WRITE]);
    if (went_elsewhere || !may_be_local)
        return error_set(error, -EINVAL,
                         "the writes reach no node%s, so no fault could affect them: send them to "
                         "{port}, or let the cluster start their server",
                         went_elsewhere ? " but a server that Sever did not start" : "");
    text_append(setup->warnings,
                "the writes send no packet to a node, so the result counts only if they use a "
                "node's Unix socket or files\n");
    return 0;
}

int calibrate_client(const struct calibrate_setup *setup, struct calibrate_result *result,
                     struct error *error)
{
    const struct driver_setup *driver = setup->driver;
    struct calibration self = {
        .setup = setup,
        .learned = programs_calibrated(driver->programs),
        .nodes = memory_allocate_zeroed(driver->node_count, sizeof(struct calibrate_node)),
        .node_count = driver->node_count,
        .members = node_set_all(driver->node_count) & ~driver->unqueried,
        .has_addresses = has_addresses(driver->cluster),
        .random = {.key = random_key_fold_text(driver->seed, driver->prefix)},
    };
    adapt_commands(&self);
    int code = await_first_port(&self, error);
    for (size_t i = 0; code == 0 && i < self.node_count; i++)
        if (node_set_has(self.members, i))
            code = open_node(&self, i, error);
    code = code ?: repeat_attempts(&self, error);
    const struct calibrate_write *fastest = find_fastest_stored(&self);
    if (code == 0 && fastest) {
        calibrate_report_success(&self);
        *result = (struct calibrate_result){self.learned->clientless, fastest->latency_ns,
                                            fastest->response.cpu_ns, self.is_insert_only};
    }
    if (code == 0 && setup->read_traffic)
        code = check_writes_reach_nodes(&self, error);
    for (size_t i = 0; i < self.node_count; i++)
        close_node(&self.nodes[i]);
    free(self.nodes);
    free(self.writes);
    return code;
}
