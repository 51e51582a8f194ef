/* Explains the result of a calibration. */
#include <errno.h>
#include <string.h>

#include "chaos/calibration/internal.h"
#include "chaos/calibration/model/target.h"
#include "chaos/experiment/pasted.h"
#include "chaos/process/reach.h"
#include "proxy/base/plain.h"

enum { QUOTES_BYTES = 200 }; /* All quotes in an error share this much room. */

/* Later entries take precedence in the advice. */
enum problem {
    PROBLEM_NO_PORT,
    PROBLEM_FAILS,
    PROBLEM_TIMEOUT,
    PROBLEM_URL,
    PROBLEM_REFUSAL,
    PROBLEM_BODY,
    PROBLEM_REDIRECT,
    PROBLEM_LOGIN,
    PROBLEM_READ,
    PROBLEM_SIZE,
    PROBLEM_PROGRAM,
};

static const char *const advice[] = {
    [PROBLEM_NO_PORT] = "no node has a TCP port for {port}",
    [PROBLEM_FAILS] = "check the write command, which fails on every port",
    [PROBLEM_TIMEOUT] = "check that the command exits when you run it by hand",
    [PROBLEM_URL] = "check the URL and the method of the write",
    [PROBLEM_REFUSAL] =
        "every node refuses the write, so check in their logs that they form a cluster",
    [PROBLEM_BODY] = "check the body and the Content-Type of the write",
    [PROBLEM_REDIRECT] = "add -L to make curl follow redirects",
    [PROBLEM_LOGIN] = "add credentials to the commands",
    [PROBLEM_READ] = "check that the write stores {value}, and that the read prints it",
    [PROBLEM_SIZE] = "choose requests with smaller responses",
    [PROBLEM_PROGRAM] = "install the client, or correct its name",
};

/* This replaces the advice that speaks of a write, for the operations of other workloads. */
static const char *const general_advice[] = {
    [PROBLEM_FAILS] = "check the command, which fails on every port",
    [PROBLEM_URL] = "check the URL and the method of the command",
    [PROBLEM_REFUSAL] = "every node refuses it, so check in their logs that they form a cluster",
    [PROBLEM_BODY] = "check the body and the Content-Type of the command",
    [PROBLEM_READ] = "check the commands against their responses",
    [PROBLEM_PROGRAM] = NULL,
};

static enum problem problem_of(const struct calibrate_port *port)
{
    const struct calibrated_response *write = &port->write;
    if (!write->quote[0])
        return PROBLEM_NO_PORT;
    if (write->could_not_start || port->read.could_not_start)
        return PROBLEM_PROGRAM;
    if (write->is_too_long || port->read.is_too_long)
        return PROBLEM_SIZE;
    if (write->timed_out)
        return PROBLEM_TIMEOUT;
    switch (write->http_status) {
    case 400:
    case 415:
    case 422:
        return PROBLEM_BODY;
    case 401:
        return PROBLEM_LOGIN;
    case 404:
    case 405:
    case 501:
        return PROBLEM_URL;
    default:
        break;
    }
    if (write->http_status / 100 == 3)
        return PROBLEM_REDIRECT;
    if (!write->http_status && (write->exit_status || !write->is_complete))
        return PROBLEM_FAILS;
    return write->shape.error_signs ? PROBLEM_REFUSAL : PROBLEM_READ;
}

/* Returns the index of the port whose responses say the most. */
static size_t find_best_port(const struct calibrate_node *node)
{
    size_t best = 0;
    for (size_t i = 1; i < node->search.count; i++)
        if (problem_of(&node->latest[i]) > problem_of(&node->latest[best]))
            best = i;
    return best;
}

static enum problem find_problem_of(const struct calibration *self, node_set nodes)
{
    enum problem highest = PROBLEM_NO_PORT;
    for (; nodes; nodes &= nodes - 1) {
        const struct calibrate_node *node = &self->nodes[node_set_first(nodes)];
        enum problem problem = problem_of(&node->latest[find_best_port(node)]);
        if (problem > highest)
            highest = problem;
    }
    return highest;
}

/* The helpers matter only if they know the URL, and the members do not. */
static enum problem find_problem(const struct calibration *self)
{
    enum problem of_members = find_problem_of(self, self->members);
    enum problem of_helpers = find_problem_of(self, self->helpers);
    return of_members <= PROBLEM_URL && of_helpers > PROBLEM_URL ? of_helpers : of_members;
}

/* A port for peers may not know the URL, while the client port still hangs or is closed. */
static bool has_unexplained_port(const struct calibration *self)
{
    for (size_t i = 0; i < self->node_count; i++) {
        const struct port_search *search = &self->nodes[i].search;
        for (size_t k = 0; node_set_has(self->members, i) && k < search->count; k++) {
            enum port_evidence evidence = search->ports[k].evidence;
            if (!search->ports[k].has_connections &&
                (evidence == PORT_UNTRIED || evidence == PORT_FAILS))
                return true;
        }
    }
    return false;
}

bool calibrate_has_mistake(const struct calibration *self)
{
    enum problem problem = find_problem(self);
    if (self->lacks_id || (self->has_forgotten && !self->setup->driver->cluster->client.writes_key))
        return true;
    if (problem == PROBLEM_URL || problem == PROBLEM_LOGIN)
        return !has_unexplained_port(self);
    return problem == PROBLEM_PROGRAM || problem == PROBLEM_SIZE ||
           (problem == PROBLEM_FAILS && self->sends_nothing);
}

bool calibrate_has_only_foreign_ports(const struct calibration *self)
{
    return find_problem_of(self, self->members) <= PROBLEM_URL && !has_unexplained_port(self);
}

static bool has_unknown_url(const struct calibration *self)
{
    for (const struct calibrate_node *node = self->nodes; node < self->nodes + self->node_count;
         node++)
        if (node->search.count && problem_of(&node->latest[find_best_port(node)]) == PROBLEM_URL)
            return true;
    return false;
}

bool calibrate_may_refuse_values(const struct calibration *self)
{
    enum problem problem = find_problem(self);
    if (self->has_forgotten || self->sends_nothing)
        return false;
    return problem == PROBLEM_FAILS || problem == PROBLEM_REFUSAL || problem == PROBLEM_BODY ||
           problem == PROBLEM_READ;
}

bool calibrate_may_lack_port(const struct calibration *self)
{
    return self->uses_port && !self->sends_nothing && find_problem(self) <= PROBLEM_TIMEOUT;
}

static void append_place(const struct calibration *self, size_t node, size_t port, struct text *out)
{
    text_append(out, "%s", self->setup->driver->nodes[node]);
    if (self->uses_port)
        text_append(out, ":%u", self->nodes[node].search.ports[port].number);
}

static void append_quote(const char *label, const char *quote, int width, struct text *out)
{
    text_append(out, "%s '%.*s%s'", label, width, quote,
                strlen(quote) > (size_t)width ? "..." : "");
}

static void append_responses(const struct calibration *self, const struct calibrate_port *port,
                             int width, struct text *out)
{
    if (port->setup.quote[0])
        append_quote(" setup", port->setup.quote, width, out);
    text_append(out, "%s ", port->setup.quote[0] ? "," : "");
    append_quote(calibrated_name(self->learned->lead), port->write.quote, width, out);
    if (port->read.quote[0])
        append_quote(", read", port->read.quote, width, out);
}

void calibrate_print_responses(const struct calibration *self)
{
    self->setup->print(self->setup->context,
                       "the client is not calibrated yet; the responses are:");
    for (size_t i = 0; i < self->node_count; i++) {
        for (size_t k = 0; k < self->nodes[i].search.count; k++) {
            if (!self->nodes[i].latest[k].write.quote[0])
                continue;
            struct text line = {0};
            text_append(&line, "  ");
            append_place(self, i, k, &line);
            append_responses(self, &self->nodes[i].latest[k], CALIBRATED_QUOTE_MAX, &line);
            self->setup->print(self->setup->context, text_get(&line));
            text_free(&line);
        }
    }
}

static const struct calibrate_port *best_responses(const struct calibration *self, size_t node)
{
    return &self->nodes[node].latest[find_best_port(&self->nodes[node])];
}

/* Groups the nodes whose writes had the same response, and returns the number of groups. */
static size_t group_nodes(const struct calibration *self, node_set groups[EXPERIMENT_NODES_MAX])
{
    size_t count = 0;
    for (size_t i = 0; i < self->node_count; i++) {
        const struct calibrated_response *write = &best_responses(self, i)->write;
        if (!write->quote[0])
            continue;
        size_t k = 0;
        while (k < count && best_responses(self, node_set_first(groups[k]))->write.shape.skeleton !=
                                write->shape.skeleton)
            k++;
        groups[k] |= node_set_of(i);
        count += k == count;
    }
    return count;
}

/* Such a client has probably used its default port, where the user's own server listens. */
static bool is_misdirected(const struct calibration *self)
{
    return self->sends_nothing && reach_has_refused() &&
           !target_selects_node(self->learned->targets[self->learned->lead]);
}

static const char *choose_advice(const struct calibration *self)
{
    enum problem problem = find_problem(self);
    if (is_misdirected(self))
        return "give the commands {port}, so that they reach the nodes and no other server";
    if (self->lacks_id)
        return "the write does not use {key}, and prints no id that the read finds, so add {key}";
    if (self->has_forgotten && !self->setup->driver->cluster->client.writes_key)
        return "the write does not use {key}, and each one replaces the last, so add {key}";
    if (self->has_forgotten)
        return "a value vanished after writes to other keys, so check how the commands use {key}";
    if (problem == PROBLEM_FAILS && self->has_addresses &&
        !strstr(self->learned->targets[self->learned->lead], "{address"))
        return "give the commands {address} as their host";
    if (problem == PROBLEM_FAILS && self->sends_nothing)
        return self->calibrator ? "the commands reach no node, so correct them, or give them {port}"
                                : "correct the write command, which fails before it sends anything";
    if (problem == PROBLEM_READ && !self->calibrator &&
        !self->setup->driver->cluster->client.writes_key &&
        strstr(self->learned->targets[CALIBRATED_READ], "{id}"))
        return "{id} is the node's number, so write {key} for an id that the server has chosen";
    if (problem == PROBLEM_READ && !self->calibrator && self->uses_port && has_unknown_url(self))
        return "check the read, or name the port in the write if other nodes serve the reads";
    bool may_be_early = problem <= PROBLEM_REFUSAL && problem != PROBLEM_URL;
    if (may_be_early && (self->is_starting || !self->setup->is_starting))
        return "the cluster may still be starting, so raise 'ready.within'";
    return self->calibrator && general_advice[problem] ? general_advice[problem] : advice[problem];
}

/* The usual advice stays, because the cause is only a guess. */
static void append_advice(const struct calibration *self, struct text *out)
{
    const struct experiment_client *client = &self->setup->driver->cluster->client;
    for (enum calibrated_kind kind = 0; kind < CALIBRATED_KINDS && !out->length; kind++) {
        const char *command = client->requests[request_find(calibrated_name(kind))].command;
        const char *cause = command ? pasted_find_in_request(command) : NULL;
        if (cause)
            text_append(out, "the %s %s, or else ", calibrated_name(kind), cause);
    }
    text_append(out, "%s", choose_advice(self));
    const struct experiment_cluster *cluster = self->setup->driver->cluster;
    if (cluster->localhost && calibrate_may_lack_port(self))
        text_append(out, ", or name a client port that opens late with --node");
}

/* An error has little room, so a warning has each response that is longer than `width`. */
static void warn_of_whole_response(const struct calibration *self, size_t node,
                                   enum calibrated_kind kind,
                                   const struct calibrated_response *response, int width)
{
    struct text *warnings = self->setup->warnings;
    if (strlen(response->quote) <= (size_t)width || !*response->output)
        return;
    text_append(warnings, "the whole response of ");
    append_place(self, node, find_best_port(&self->nodes[node]), warnings);
    text_append(warnings, " to the %s was:", calibrated_name(kind));
    for (const char *at = response->output; *(at += strspn(at, " \t\n"));) {
        size_t length = strcspn(at, " \t\n");
        text_append(warnings, " ");
        plain_append(warnings, at, length, PLAIN_LINES);
        at += length;
    }
    bool is_cut = strlen(response->output) == CALIBRATED_OUTPUT_MAX - 1;
    text_append(warnings, "%s\n", is_cut ? "..." : "");
}

/* Returns a node of the group whose responses say the most. */
static size_t find_best_node(const struct calibration *self, const node_set *groups, size_t count)
{
    size_t best = 0;
    for (size_t i = 1; i < count; i++)
        if (find_problem_of(self, groups[i]) > find_problem_of(self, groups[best]))
            best = i;
    return node_set_first(groups[best]);
}

static void warn_of_requests(const struct calibration *self, size_t node)
{
    const struct calibrate_port *port = best_responses(self, node);
    const struct calibrated_response *responses[CALIBRATED_KINDS] = {
        [CALIBRATED_READ] = &port->read, [CALIBRATED_SETUP] = &port->setup};
    responses[self->learned->lead] = &port->write;
    for (enum calibrated_kind kind = 0; kind < CALIBRATED_KINDS; kind++)
        if (responses[kind] && *responses[kind]->request)
            text_append(self->setup->warnings, "the last %s on %s was: %s\n", calibrated_name(kind),
                        self->setup->driver->nodes[node], responses[kind]->request);
    if (self->alias_attempts && find_problem(self) != PROBLEM_FAILS)
        text_append(self->setup->warnings,
                    "{value} was a number of %d digits, and then one of %d; if the service stores "
                    "neither, test it with 'sever try --check'\n",
                    OUTPUT_VALUE_DIGITS, OUTPUT_ALIAS_DIGITS);
}

int calibrate_report_failure(const struct calibration *self, struct error *error)
{
    node_set groups[EXPERIMENT_NODES_MAX] = {0};
    size_t count = group_nodes(self, groups);
    struct text list = {0}, remedy = {0};
    for (size_t k = 0; k < count; k++) {
        size_t first = node_set_first(groups[k]);
        for (size_t i = first; i < self->node_count; i++) {
            if (!node_set_has(groups[k], i))
                continue;
            text_append(&list, i == first ? "; " : ", ");
            append_place(self, i, find_best_port(&self->nodes[i]), &list);
        }
        const struct calibrate_port *port = best_responses(self, first);
        int width = QUOTES_BYTES / (int)(count + 1);
        append_responses(self, port, width, &list);
        warn_of_whole_response(self, first, CALIBRATED_SETUP, &port->setup, width);
        warn_of_whole_response(self, first, self->learned->lead, &port->write, width);
        warn_of_whole_response(self, first, CALIBRATED_READ, &port->read, width);
    }
    if (count)
        warn_of_requests(self, find_best_node(self, groups, count));
    calibrate_print_responses(self);
    int code = is_misdirected(self) ? -EDESTADDRREQ : -ETIMEDOUT;
    append_advice(self, &remedy);
    if (*self->obstacle && find_problem(self) > PROBLEM_URL)
        error_set(error, code, "cannot calibrate the client, because %s", self->obstacle);
    else if (self->calibrator)
        error_set(error, code, "cannot calibrate the client, because no %s succeeds: %s",
                  calibrated_name(self->learned->lead), text_get(&remedy));
    else
        error_set(error, code,
                  "cannot calibrate the client, because its writes cannot be read back: %s",
                  text_get(&remedy));
    error_append_details(error, "%s", text_get(&list));
    text_free(&remedy);
    text_free(&list);
    return code;
}

/* Returns the response of a write that looked like a success, and was stored or not. */
static const char *quote_success(const struct calibration *self, bool is_stored)
{
    for (size_t i = 0; i < self->write_count; i++) {
        const struct calibrate_write *write = &self->writes[i];
        if (write->is_stored == is_stored &&
            (self->calibrator ||
             success_classify(&self->learned->model, &write->response.shape) == SUCCESS_FAMILIAR))
            return write->response.quote;
    }
    return "no output";
}

static void add_warnings(const struct calibration *self, struct text *warnings)
{
    const struct success_model *model = &self->learned->model;
    if (model->ambiguous_count)
        text_append(warnings,
                    "success is ambiguous: without any fault, %zu of %zu writes got the response "
                    "of a stored write ('%s'), but no node returned them; %s\n",
                    model->ambiguous_count, self->write_count, quote_success(self, false),
                    model->distrusts_blank
                        ? "only writes that are read back count as acknowledged, so make the write "
                          "command print its errors"
                        : "the store loses writes, or the write command hides its errors");
    if (self->learned->matching == OUTPUT_ALIAS)
        text_append(
            warnings,
            "no value of %d digits could be read back, so {value} has %d and fits 32 bits\n",
            OUTPUT_VALUE_DIGITS, OUTPUT_ALIAS_DIGITS);
    if (self->ignores_overwrites)
        text_append(
            warnings,
            "the store acknowledges overwrites, but keeps returning the old value or another one "
            "even without a fault, so each key is written once, and a stale read can show only as "
            "a missing key; if the write should replace a value, the store adds it, loses it or "
            "caches its "
            "reads\n");
    else if (self->is_insert_only && *self->rejection.quote)
        text_append(warnings,
                    "the store rejects every overwrite, so each key is written once, and a stale "
                    "read can show only as a missing key; to test for old values too, use a write "
                    "that replaces a value (an "
                    "overwrite returned '%s')\n",
                    self->rejection.quote);
    for (size_t i = 0; i < self->node_count; i++)
        if (node_set_has(self->learned->clientless, i))
            text_append(warnings, "%s has no port that serves the client, so it gets no requests\n",
                        self->setup->driver->nodes[i]);
    bool selects_node = target_selects_node(self->learned->targets[self->learned->lead]) &&
                        target_selects_node(self->learned->targets[CALIBRATED_READ] ?: "{port}");
    const struct experiment_client *client = &self->setup->driver->cluster->client;
    if (!selects_node && !client->on_node && !client->keeps_ports &&
        node_set_count(self->members) > 1)
        text_append(warnings,
                    "a command of the client has neither {port} nor {address}, so a response may "
                    "come from another node than the one that is reported\n");
}

static void append_knowledge(const struct calibration *self, struct text *out)
{
    const struct knowledge *knowledge = &self->learned->knowledge;
    if (self->learned->lead == CALIBRATED_ACQUIRE)
        text_append(out, ", which has %s fencing token%s", knowledge->token_place ? "a" : "no",
                    knowledge->acquire_waits ? "; it waits while the lock is busy" : "");
    if (knowledge->accounts.count)
        text_append(out, "; the bank has %zu accounts, from '%s' to '%s'",
                    knowledge->accounts.count, knowledge->accounts.names[0],
                    knowledge->accounts.names[knowledge->accounts.count - 1]);
}

void calibrate_report_success(const struct calibration *self)
{
    struct text line = {0};
    text_append(&line, "%s on",
                self->known ? "reused the calibration of the client" : "calibrated the client");
    for (size_t i = 0; i < self->node_count; i++) {
        if (!node_set_has(self->members & ~self->learned->clientless, i))
            continue;
        text_append(&line, " ");
        append_place(self, i, self->nodes[i].search.current, &line);
    }
    text_append(&line, "; a successful %s returns '%s'", calibrated_name(self->learned->lead),
                quote_success(self, true));
    append_knowledge(self, &line);
    self->setup->print(self->setup->context, text_get(&line));
    text_free(&line);
    if (!self->known) /* Otherwise the try has these warnings already. */
        add_warnings(self, self->setup->warnings);
}
