/* A calibration has three phases:
 *
 *  1. It tries the nodes' ports until one write can be read back. The cluster may still be electing
 *     a leader, so these responses teach nothing.
 *  2. It settles the port of every other node, which may refuse all requests while it follows.
 *  3. It writes and overwrites a few keys through each node, and learns from the responses.
 *     A store that rejects or ignores every overwrite while it accepts new keys is insert-only.
 *
 * Its reads accept a value anywhere in the output. Unless they show that values adjoin other data,
 * all later reads accept only a whole number, because a sum may contain the digits of a value.
 *
 * Before it gives up, it tries values that fit 32 bits (chaos/calibration/model/alias.h).
 *
 * Other workloads than `unique-keys` replace the writes and phase 3 (calibrator.h).
 *
 * A later run of the same try knows the ports, and skips phase 3 if its responses are familiar.
 *
 * The requests take the route of the workload's clients, so that they fail if those would.
 *
 * Success is ambiguous if a write gets a successful response, but no node returns it. Sever warns,
 * and still counts that response as an acknowledgement. If the command has printed nothing at all,
 * each write is instead read back before it counts. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/calibration/calibrator.h"
#include "chaos/calibration/internal.h"
#include "chaos/calibration/model/target.h"
#include "proxy/base/array.h"
#include "proxy/base/minmax.h"
#include "proxy/base/monotonic.h"

#define SHOW_AFTER_NS (3 * NS_PER_S)
#define MISTAKE_AFTER_NS (5 * NS_PER_S)
#define GIVE_UP_AFTER_NS (20 * NS_PER_S) /* This applies unless the file has `ready.within`. */
#define LATE_PORT_NS (60 * NS_PER_S)
#define ALIASES_NS (10 * NS_PER_S)
#define ROUTERS_AFTER_NS (4 * NS_PER_S)
#define SLOW_NS (500 * NS_PER_MS)
#define REPLICATION_NS (4 * NS_PER_S) /* the longest wait for a write to become readable */
#define PROMPT_NS (500 * NS_PER_MS)
#define FIRST_TIMEOUT_NS (2 * NS_PER_S)
#define LONGEST_TIMEOUT_NS (15 * NS_PER_S)
enum { PAUSE_MS = 200 };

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

static const char *find_command(const struct calibration *self, enum calibrated_kind kind)
{
    const struct experiment_request *request =
        &self->setup->driver->cluster->client.requests[request_find(calibrated_name(kind))];
    return request->command ?: request->url;
}

static void adapt_commands(struct calibration *self)
{
    const struct experiment_client *client = &self->setup->driver->cluster->client;
    const char *setup = find_command(self, CALIBRATED_SETUP);
    bool has_setup_port = false;
    uint16_t *ports = NULL;
    size_t count = 0;
    for (size_t i = 0; i < self->node_count; i++) {
        struct port_search search = {0};
        if (node_set_has(self->members, i))
            self->setup->find_ports(self->setup->context, i, &search);
        self->nodes[i].first_port_count = search.count;
        for (size_t k = 0; k < search.count; k++)
            ARRAY_APPEND(ports, count, search.ports[k].number);
        if (setup && search.count)
            has_setup_port |=
                target_use_different_ports(setup, find_command(self, self->learned->lead),
                                           ports + count - search.count, search.count);
    }
    for (enum calibrated_kind kind = 0; kind < CALIBRATED_KINDS; kind++) {
        const char *command = find_command(self, kind);
        bool keeps_ports = client->keeps_ports || (kind == CALIBRATED_SETUP && has_setup_port);
        const struct target_cluster cluster = {self->has_addresses, ports, count, keeps_ports};
        const struct target_cluster without_addresses = {false, ports, count, keeps_ports};
        if (!command)
            continue;
        char *target = target_adapt(command, &cluster);
        self->uses_port |= strstr(target, "{port}") != NULL;
        self->learned->targets[kind] = target;
        self->learned->local_targets[kind] = target_adapt(command, &without_addresses);
    }
    if (client->keeps_ports && self->uses_port) {
        self->has_fixed_write = !strstr(self->learned->targets[self->learned->lead], "{port}");
        self->has_fixed_read =
            !strstr(self->learned->targets[CALIBRATED_READ] ?: "{port}", "{port}");
    }
    free(ports);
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

/* A rehearsal allows at least the workload's timeout, and what an earlier run has needed. */
static void set_timeout(struct calibration *self, uint64_t wanted_ns)
{
    const struct driver_setup *driver = self->setup->driver;
    if (self->known && wanted_ns < 3 * self->known->latency_ns)
        wanted_ns = 3 * self->known->latency_ns;
    self->timeout_ns = clamp(wanted_ns, FIRST_TIMEOUT_NS, LONGEST_TIMEOUT_NS);
    if (driver->cluster->rehearses && self->timeout_ns < driver->workload->timeout_ns)
        self->timeout_ns = driver->workload->timeout_ns;
}

static void write_and_count_packets(struct calibration *self, node_set nodes)
{
    const struct calibrate_setup *setup = self->setup;
    if (!setup->read_traffic) {
        calibrate_write_new_keys(self, nodes);
        return;
    }
    struct calibrate_traffic before = setup->read_traffic(setup->context);
    calibrate_write_new_keys(self, nodes);
    struct calibrate_traffic after = setup->read_traffic(setup->context);
    self->sends_nothing = !after.has_unix_server && after.to_nodes == before.to_nodes &&
                          after.to_other_servers == before.to_other_servers;
}

/* Each attempt allows more time than the last, for slow clients and for slow replication. */
static const struct calibrate_write *try_next_ports(struct calibration *self)
{
    uint64_t elapsed_ns = calibrate_now_ns(self) - self->began_ns;
    node_set nodes = calibrate_advance_ports(self, self->members, elapsed_ns);
    self->write_count = 0;
    set_timeout(self, elapsed_ns);
    if (self->learned->targets[CALIBRATED_SETUP])
        calibrate_set_up(self, nodes);
    write_and_count_packets(self, nodes);
    calibrate_read_back(self, clamp(elapsed_ns / 3, NS_PER_S / 4, REPLICATION_NS));
    if (!self->calibrator && calibrate_find_access(self)) {
        self->write_count = 0;
        calibrate_write_new_keys(self, nodes);
        calibrate_read_back(self, REPLICATION_NS);
    }
    return find_fastest_stored(self);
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

/* A write that names a version, or inserts only if the key is absent, may succeed without effect.
 * The old value would then look like a stale read. */
static bool ignores_overwrites(const struct calibration *self, size_t first)
{
    for (size_t i = first; i < self->write_count; i++)
        if (self->writes[i].is_stored)
            return false;
    return self->setup->may_avoid_overwrites &&
           self->learned->model.ambiguous_count >= SUCCESS_VALUES;
}

/* A counter may answer an overwrite with the sum, which looks like no earlier success. The
 * overwrite's value is one more than the first. */
static bool prints_sums(const struct calibration *self, size_t first)
{
    for (size_t i = first; self->setup->may_avoid_overwrites && i < self->write_count; i++) {
        char sum[TEXT_DECIMAL_MAX];
        text_format_decimal(2 * self->writes[i].request.value - 1, sum);
        if (strstr(self->writes[i].response.output, sum))
            return true;
    }
    return false;
}

/* Returns whether an apparent success from the index `first` on has a field that may vary. */
static bool needs_samples(const struct calibration *self, size_t first)
{
    for (size_t i = first; i < self->write_count; i++) {
        const struct success_shape *shape = &self->writes[i].response.shape;
        if (success_has_good_status(shape) && success_needs_samples(shape))
            return true;
    }
    return false;
}

static bool has_unfamiliar(const struct calibration *self, size_t first)
{
    for (size_t i = first; i < self->write_count; i++)
        if (success_classify(&self->learned->model, &self->writes[i].response.shape) ==
            SUCCESS_UNFAMILIAR)
            return true;
    return false;
}

/* A response may count the writes of its key. The last keys are therefore overwritten until that
 * field is known to vary. The overwrites so far begin at the index `first`. */
static void learn_versions(struct calibration *self, size_t first)
{
    if (self->write_count > first + self->node_count)
        first = self->write_count - self->node_count;
    for (unsigned round = 1; round < SUCCESS_VALUES && needs_samples(self, first); round++) {
        size_t next = self->write_count;
        calibrate_overwrite(self, first);
        if (!has_unfamiliar(self, next)) {
            self->write_count = next; /* These writes are not samples. */
            return;
        }
        calibrate_read_back(self, REPLICATION_NS / 4);
        first = next;
    }
}

/* A store may respond differently to the first write of a key and to later ones. */
static void learn_responses(struct calibration *self)
{
    node_set nodes = self->members & ~self->learned->clientless;
    size_t last_round = 0;
    self->delay_ns = 0; /* The cluster may have been starting until now. */
    self->write_count = 0;
    for (unsigned round = 0; round < SUCCESS_VALUES; round++) {
        last_round = self->write_count;
        calibrate_write_new_keys(self, nodes);
        for (size_t i = 0; i < self->node_count; i++)
            if (self->nodes[i].response.timed_out)
                nodes &= ~node_set_of(i);
        if (self->is_slow && !needs_samples(self, 0))
            break;
    }
    calibrate_read_back(self, REPLICATION_NS);
    self->is_insert_only =
        self->learned->access == ACCESS_QUEUE || !self->setup->driver->cluster->client.writes_key;
    if (self->is_insert_only)
        return;
    bool is_ambiguous = self->learned->model.ambiguous_count > 0;
    size_t first = self->write_count;
    size_t sent = calibrate_overwrite(self, self->is_slow ? last_round : 0);
    calibrate_read_back(self, is_ambiguous ? REPLICATION_NS / 4 : REPLICATION_NS);
    self->is_insert_only = rejects_overwrites(self, first, sent);
    self->ignores_overwrites =
        prints_sums(self, first) || (!is_ambiguous && ignores_overwrites(self, first));
    if (self->ignores_overwrites) {
        self->is_insert_only = true;
        self->learned->model.ambiguous_count = 0;
    } else if (!self->learned->model.ambiguous_count) {
        learn_versions(self, first);
    }
}

/* Replicas that lag cannot confirm a write in time, so they must not count for a majority. */
static node_set find_prompt_readers(struct calibration *self, node_set readers, size_t writer)
{
    size_t count = self->write_count;
    calibrate_write_new_keys(self, node_set_of(writer));
    self->write_count = count; /* This write is no sample. */
    const struct calibrated_request write = self->nodes[writer].request;
    uint64_t until_ns = calibrate_now_ns(self) + PROMPT_NS;
    node_set found = calibrate_find_readers(self, readers, &write);
    while (found != readers && calibrate_now_ns(self) < until_ns &&
           calibrate_pause(self, PAUSE_MS / 2))
        found |= calibrate_find_readers(self, readers & ~found, &write);
    return found ? found : readers;
}

/* Adopts the earlier model, if the writes that it acknowledges are just those that were stored. */
static bool recall_responses(struct calibration *self, size_t writer)
{
    const struct calibrate_memory *known = self->known;
    for (size_t i = 0; i < self->write_count; i++) {
        const struct calibrate_write *write = &self->writes[i];
        enum success_match match = success_classify(&known->model, &write->response.shape);
        if (write->is_stored != (match == SUCCESS_FAMILIAR))
            return false;
    }
    self->learned->model = known->model;
    self->is_insert_only = known->is_insert_only;
    self->learned->readers = known->readers;
    if (known->readers != self->members) /* They may depend on which node leads. */
        self->learned->readers = find_prompt_readers(self, self->members, writer);
    return true;
}

/* Returns whether the client is calibrated. */
static bool attempt(struct calibration *self)
{
    const struct calibrate_write *stored = try_next_ports(self);
    if (!stored) {
        if (!self->calibrator)
            calibrate_look_for_late_values(self);
        return false;
    }
    const struct calibrate_write proof = *stored;
    self->setup->show_wait(self->setup->context, 0);
    set_timeout(self, 3 * proof.latency_ns);
    self->is_slow = proof.latency_ns > SLOW_NS;
    if (!self->known)
        calibrate_settle_ports(self, &proof);
    if (self->calibrator)
        return calibrator_learn_responses(self);
    if (self->known && recall_responses(self, proof.node))
        return true;
    learn_responses(self);
    node_set readers =
        calibrate_find_readers(self, self->members & ~self->learned->clientless, &proof.request);
    self->has_forgotten = !readers;
    self->learned->readers =
        self->is_slow ? readers : find_prompt_readers(self, readers, proof.node);
    return self->learned->model.count > 0 && !self->has_forgotten;
}

/* Tries the next port of each helper. *stored gets a write that one has stored, or NULL. */
[[nodiscard]]
static int try_helpers(struct calibration *self, const struct calibrate_write **stored,
                       struct error *error)
{
    int code = calibrate_open_nodes(self, self->helpers, error);
    if (code < 0)
        return code;
    node_set members = self->members;
    self->members = self->helpers;
    *stored = try_next_ports(self);
    self->members = members;
    return 0;
}

/* The clients have their places in the network already, so they need a new cluster to move. */
[[nodiscard]]
static int move_to_router(const struct calibration *self, size_t router, node_set replicas,
                          struct error *error)
{
    const char *name = self->setup->driver->nodes[router];
    struct calibrate_memory *memory = self->setup->memory;
    if (replicas && !self->has_fixed_read) {
        snprintf(memory->primary, RULESET_NAME_MAX, "%s", name);
        return error_set(error, -ERESTART,
                         "only %s accepts writes: remove it from 'without_clients'", name);
    }
    memory->front = (memory->groups[router] & self->helpers) | node_set_of(router);
    return error_set(error, -ERESTART,
                     "only %s serves the client: list the other nodes in 'without_clients'", name);
}

/* The short limits apply only to a cluster that has opened a port. */
[[nodiscard]]
static int await_first_port(struct calibration *self, struct error *error)
{
    const struct driver_setup *driver = self->setup->driver;
    uint64_t until_ns = calibrate_now_ns(self) + driver->start_within_ns;
    struct error waiting = {0};
    error_set(&waiting, -ETIMEDOUT, "no node has opened a port for the client's {port}");
    while (self->uses_port && !self->setup->has_open_port(self->setup->context)) {
        if (calibrate_now_ns(self) >= until_ns)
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

/* The calibration gives up by these rules:
 *
 *  1. If the experiment states `ready.within`, only that limit applies.
 *  2. Otherwise an evident mistake gets a short time, and any other failure a longer one.
 *  3. In a rehearsal, that time begins again whenever the cluster does something new.
 *  4. A rehearsal also waits for a further port, as long as none has understood a write. */
static bool should_give_up(struct calibration *self)
{
    const struct calibrate_setup *setup = self->setup;
    uint64_t elapsed_ns = calibrate_now_ns(self) - self->began_ns;
    bool has_mistake = !self->known && calibrate_has_mistake(self);
    uint64_t limit_ns = has_mistake ? MISTAKE_AFTER_NS : GIVE_UP_AFTER_NS;
    self->is_starting = setup->is_starting && setup->is_starting(setup->context, limit_ns);
    if (setup->driver->cluster->states_ready_limit || self->is_starting)
        limit_ns = setup->driver->start_within_ns;
    else if (calibrate_may_lack_port(self))
        limit_ns = clamp(setup->driver->start_within_ns, limit_ns, LATE_PORT_NS);
    if (elapsed_ns >= SHOW_AFTER_NS)
        setup->show_wait(setup->context, calibrate_may_lack_port(self) ? limit_ns : 0);
    return elapsed_ns >= limit_ns;
}

/* Returns whether another attempt should follow, with short values. Each port gets one. */
static bool try_aliases(struct calibration *self)
{
    size_t port_count = 0;
    for (size_t i = 0; i < self->node_count; i++)
        port_count = max_uint64(port_count, self->nodes[i].search.count);
    if (!self->alias_attempts) {
        if (self->calibrator || self->learned->matching == OUTPUT_ALIAS ||
            !calibrate_may_refuse_values(self))
            return false;
        self->learned->matching = OUTPUT_ALIAS;
        self->aliases_until_ns = calibrate_now_ns(self) + ALIASES_NS;
    }
    return self->alias_attempts++ < port_count && calibrate_now_ns(self) < self->aliases_until_ns;
}

/* Makes one attempt. Returns 1 if the client is calibrated, 0 if it is not, or a negative errno. */
[[nodiscard]]
static int attempt_and_check(struct calibration *self, struct error *error)
{
    bool is_done = attempt(self);
    if (!calibrate_pause(self, is_done ? 0 : PAUSE_MS))
        return error_set(error, -ECANCELED, "interrupted");
    return calibrate_check_nodes(self, error) ?: is_done;
}

/* The members may have elected a leader just before the router's write. They are preferred, so each
 * of their ports gets another attempt. If they only return that write, they are its replicas. */
[[nodiscard]]
static int choose_members_or_router(struct calibration *self, struct calibrate_write proof,
                                    struct error *error)
{
    node_set replicas = 0;
    size_t port_count = self->nodes[node_set_first(self->members)].search.count;
    for (size_t i = 0; i < port_count; i++) {
        int code = attempt_and_check(self, error);
        if (code != 0)
            return code < 0 ? code : 0;
        replicas |= calibrate_find_readers(self, self->members, &proof.request);
    }
    return move_to_router(self, proof.node, replicas, error);
}

[[nodiscard]]
static int repeat_attempts(struct calibration *self, struct error *error)
{
    bool has_printed = false;
    self->began_ns = calibrate_now_ns(self);
    for (;;) {
        const struct calibrate_write *routed = NULL;
        int code = attempt_and_check(self, error);
        uint64_t elapsed_ns = calibrate_now_ns(self) - self->began_ns;
        bool may_need_router =
            elapsed_ns >= ROUTERS_AFTER_NS || calibrate_has_only_foreign_ports(self);
        if (code == 0 && self->helpers && may_need_router)
            code = try_helpers(self, &routed, error);
        if (code != 0)
            return code < 0 ? code : 0;
        if (routed)
            return choose_members_or_router(self, *routed, error);
        if (should_give_up(self) && !try_aliases(self))
            return calibrate_report_failure(self, error);
        if (elapsed_ns >= SHOW_AFTER_NS && !has_printed) {
            calibrate_print_responses(self);
            has_printed = true;
        }
    }
}

/* No fault could affect writes that reach no node. Without any packet, a write may still have used
 * a node's Unix socket or file, unless it is known to have gone to another server. */
[[nodiscard]]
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
        after.has_unix_server || strstr(self->learned->targets[self->learned->lead], "{dir}");
    if (went_elsewhere || !may_be_local)
        return error_set(error, -EINVAL,
                         "the writes reach no node%s, so no fault could affect them: send them to "
                         "a node's {port} or {dir}, or let the cluster start their server",
                         went_elsewhere ? " but a server that Sever did not start" : "");
    text_append(setup->warnings,
                "the writes send no packet to a node, so the result counts only if they use a "
                "node's Unix socket or files\n");
    return 0;
}

/* Returns whether each member has its earlier port again. Random ports differ at every start. */
static bool has_same_ports(const struct calibration *self, const struct calibrate_memory *memory)
{
    for (node_set rest = self->members & ~memory->clientless; rest; rest &= rest - 1) {
        size_t node = node_set_first(rest);
        struct port_search search = {0};
        self->setup->find_ports(self->setup->context, node, &search);
        if (port_search_find(&search, memory->ports[node]) == search.count)
            return false;
    }
    return true;
}

/* On localhost, Sever has guessed which servers are helpers. If only one command has {port}, it has
 * begun with the owner of the other's port. */
static node_set find_helpers(const struct calibration *self)
{
    const struct experiment_localhost *localhost = self->setup->driver->cluster->localhost;
    node_set helpers = 0;
    for (size_t i = 0; localhost && i < self->node_count; i++)
        node_set_put(&helpers, i, localhost->servers[i].port_count > 0);
    for (size_t i = 0; !localhost && i < self->node_count; i++)
        node_set_put(&helpers, i, self->has_fixed_write || self->has_fixed_read);
    return helpers & ~self->members;
}

static void read_memory(struct calibration *self, const struct calibrate_memory *memory)
{
    if (memory->needs_aliases)
        self->learned->matching = OUTPUT_ALIAS;
    if (!memory->is_calibrated && !memory->front && !*memory->primary && self->uses_port)
        self->helpers = find_helpers(self);
    if (!memory->is_calibrated || (self->uses_port && !has_same_ports(self, memory)))
        return;
    self->known = memory;
    calibrate_expect_delay(self, memory->delay_ns);
    self->layout.adjoins = memory->values_adjoin;
    self->learned->clientless = memory->clientless;
    self->members &= ~memory->clientless;
}

static void write_memory(const struct calibration *self, const struct calibrate_result *result)
{
    struct calibrate_memory *memory = self->setup->memory;
    for (size_t i = 0; i < self->node_count; i++) {
        memory->ports[i] = self->learned->ports[i];
        memory->is_on_localhost[i] = self->learned->is_on_localhost[i];
    }
    memory->clientless = result->clientless;
    memory->readers = self->learned->readers;
    memory->latency_ns = result->latency_ns;
    memory->delay_ns = result->delay_ns;
    memory->is_insert_only = result->is_insert_only;
    memory->values_adjoin = self->layout.adjoins;
    memory->model = self->learned->model;
    memory->knowledge = self->learned->knowledge;
    memory->is_calibrated = true;
}

static void describe_result(const struct calibration *self, const struct calibrate_write *fastest,
                            struct calibrate_result *result)
{
    *result =
        (struct calibrate_result){.clientless = self->learned->clientless,
                                  .latency_ns = fastest->latency_ns,
                                  .cpu_ns = fastest->response.cpu_ns,
                                  .is_queue = self->learned->access == ACCESS_QUEUE,
                                  .delay_ns = self->known ? self->known->delay_ns : self->delay_ns,
                                  .knowledge = self->calibrator ? &self->learned->knowledge : NULL};
    memcpy(result->shell_cause, fastest->response.shell_cause, sizeof(result->shell_cause));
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
        .calibrator = setup->checks.calibrator,
    };
    self.learned->has_knowledge = self.calibrator != NULL;
    self.learned->lead = self.calibrator ? self.calibrator->lead : CALIBRATED_WRITE;
    self.learned->access =
        self.calibrator || driver->cluster->client.reads_key ? ACCESS_BY_KEY : ACCESS_UNKNOWN;
    adapt_commands(&self);
    int code = await_first_port(&self, error);
    if (setup->memory)
        read_memory(&self, setup->memory);
    code = code ?: calibrate_open_nodes(&self, self.members, error);
    code = code ?: repeat_attempts(&self, error) ?: calibrate_seek_front(&self, error);
    code = code ?: calibrate_check_spread(&self, error);
    const struct calibrate_write *fastest = find_fastest_stored(&self);
    if (code == 0 && fastest) {
        calibrate_report_success(&self);
        describe_result(&self, fastest, result);
    }
    if (code == 0 && setup->read_traffic && !self.known)
        code = check_writes_reach_nodes(&self, error);
    code = code ?: calibrate_key_responses(&self, error);
    result->is_insert_only = self.is_insert_only;
    if (code == 0 && self.calibrator)
        calibrator_finish(&self);
    if (code == 0 && result->is_queue)
        calibrate_drain_queue(&self);
    if (self.learned->matching == OUTPUT_ANYWHERE && !self.layout.adjoins)
        self.learned->matching = OUTPUT_WHOLE_NUMBER;
    self.learned->is_finished = true;
    if (setup->memory && (code == 0 || code == -ERESTART))
        setup->memory->needs_aliases = self.learned->matching == OUTPUT_ALIAS;
    if (code == 0 && setup->memory)
        write_memory(&self, result);
    calibrate_close_nodes(&self);
    free(self.nodes);
    free(self.writes);
    return code;
}
