/* This file does the work before the clients start and after they stop. Both phases query the nodes
 * one after the other, each from its own network location, until one gives the desired response. */
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/driver/threads.h"
#include "chaos/experiment/type.h"
#include "proxy/base/monotonic.h"

#define ASK_TIMEOUT_NS NS_PER_S
#define READ_TIMEOUT_NS (10 * NS_PER_S)
#define REPORT_NS (2 * NS_PER_S)
enum { PAUSE_MS = 50 };

struct visit {
    const struct workload_setup *setup;
    const struct driver *driver;
    size_t node;
    int abort_fd;
    uint64_t since_ns; /* as driver_place has it */
    uint64_t deadline_ns;
    int code;
    struct error error;
    struct text status;
    int64_t *values; /* of a queue, from all visits */
    size_t count, unanswered;
};

static const struct address *direct_address(const struct workload_setup *setup, size_t node)
{
    if (setup->locate)
        return setup->locate(setup->context, node);
    return setup->direct ? &setup->direct[node] : &setup->targets[node];
}

/* timeout_ns: at most, and not beyond the deadline. Returns visit->code. */
static int make_visit(struct visit *visit, size_t node, uint64_t timeout_ns, uint64_t deadline_ns,
                      void (*ask)(struct visit *visit, void *client))
{
    const struct workload_setup *setup = visit->setup;
    uint64_t until_ns = monotonic_now_ns() + timeout_ns;
    struct driver_place place = {
        .target = direct_address(setup, node),
        .abort_fd = visit->abort_fd,
        .node_count = setup->node_count,
        .sentinel_port = setup->sentinel_port,
        .programs = setup->programs,
        .workload = setup->workload,
        .node = node,
        .prefix = setup->prefix,
        .since_ns = visit->since_ns,
    };
    visit->node = node;
    visit->deadline_ns = until_ns < deadline_ns ? until_ns : deadline_ns;
    visit->code = setup->go_to_node ? setup->go_to_node(setup->context, node, &visit->error) : 0;
    if (visit->code < 0)
        return visit->code;
    void *client = visit->driver->open(&place);
    ask(visit, client);
    visit->driver->close(client);
    return visit->code;
}

/* 0, or -ECANCELED. */
static int pause_between(int abort_fd)
{
    struct pollfd wait = {.fd = abort_fd, .events = POLLIN};
    return poll(&wait, 1, PAUSE_MS) == 1 ? -ECANCELED : 0;
}

/* What was said before the time ran out tells more than that it did. */
static void note(struct error *said, const struct error *now, uint64_t deadline_ns)
{
    if (now->message[0] && (!said->message[0] || monotonic_now_ns() < deadline_ns))
        *said = *now;
}

static void report_when_due(const struct workload_setup *setup, const struct error *said,
                            uint64_t *reported_ns)
{
    if (!setup->on_waiting || monotonic_now_ns() - *reported_ns < REPORT_NS)
        return;
    *reported_ns = monotonic_now_ns();
    setup->on_waiting(setup->waiting_context, said);
}

/* ---- before ---------------------------------------------------------------------------------- */

static void ask_prepare(struct visit *visit, void *client)
{
    const struct experiment_workload *workload = visit->setup->workload;
    bool keyed = workload->kind == EXPERIMENT_REGISTER || workload->kind == EXPERIMENT_KV;
    unsigned keys = keyed ? workload->keys : 0;
    visit->code = visit->driver->prepare(client, keys, visit->setup->nodes[visit->node],
                                         visit->deadline_ns, &visit->error);
}

int workload_prepare(const struct workload_setup *setup, uint64_t deadline_ns, int abort_fd,
                     struct error *error)
{
    struct visit visit = {.setup = setup, .driver = driver_of(setup->system), .abort_fd = abort_fd};
    uint64_t patience_ns = visit.driver->patience_ns ? visit.driver->patience_ns : ASK_TIMEOUT_NS;
    struct error said = {0};
    uint64_t reported_ns = monotonic_now_ns();
    for (;;) {
        for (size_t i = 0; i < setup->node_count; i++) {
            int code = make_visit(&visit, i, patience_ns, deadline_ns, ask_prepare);
            if (code == -ECANCELED)
                return error_set(error, code, "interrupted");
            if (code == -EEXIST)
                return error_set(error, code, "%s", visit.error.message);
            if (code == 1)
                return 0;
            note(&said, &visit.error, deadline_ns);
        }
        report_when_due(setup, &said, &reported_ns);
        if (monotonic_now_ns() >= deadline_ns)
            return error_set(error, -ETIMEDOUT, "the workload could not start: %s",
                             said.message[0] ? said.message : "no node answered the initial read");
        if (pause_between(abort_fd) < 0)
            return error_set(error, -ECANCELED, "interrupted");
    }
}

/* ---- after ----------------------------------------------------------------------------------- */

static void ask_role(struct visit *visit, void *client)
{
    visit->code = visit->driver->read_status(client, visit->deadline_ns, &visit->status);
}

static void ask_elements(struct visit *visit, void *client)
{
    int64_t *values = NULL;
    size_t count = 0;
    visit->error.message[0] = '\0';
    visit->code =
        visit->driver->read_set(client, visit->deadline_ns, &values, &count, &visit->error);
    visit->unanswered += visit->code == -EINPROGRESS;
    visit->values = memory_resize(visit->values, visit->count + count + 1, sizeof(*values));
    if (count)
        memcpy(visit->values + visit->count, values, count * sizeof(*values));
    visit->count += count;
    free(values);
}

static void ask_to_end(struct visit *visit, void *client)
{
    visit->code = visit->driver->end_given_up(client, visit->deadline_ns);
}

/* On every node that answers: who does not can't be read either. 0, or -ECANCELED. */
static int end_given_up(const struct workload_setup *setup, struct visit *visit,
                        uint64_t deadline_ns)
{
    int code = 0;
    for (size_t i = 0; visit->driver->end_given_up && i < setup->node_count && code == 0; i++)
        code = make_visit(visit, i, ASK_TIMEOUT_NS, deadline_ns, ask_to_end) == -ECANCELED
                   ? -ECANCELED
                   : 0;
    return code;
}

struct election {
    size_t leaders, node; /* who show the line; the last of them */
    node_set answered;
    char named[EXPERIMENT_NODES_MAX][ADDRESS_TEXT_MAX]; /* HOST:PORT, by this node's sentinel */
};

static void note_reported(const struct workload_setup *setup, size_t node,
                          const struct text *status, struct election *election)
{
    bool alone = !setup->leader_line && setup->node_count == 1;
    if (alone || (setup->leader_line &&
                  resp_info_has_line(text_get(status), status->length, setup->leader_line))) {
        election->leaders++;
        election->node = node;
    }
    election->answered |= node_set_of(node);
    resp_info_field(text_get(status), status->length, "sentinel_master", election->named[node],
                    sizeof(election->named[node]));
}

/* By its name, too: sentinels can be told to go by names. */
static bool means(const struct workload_setup *setup, const char *status, size_t node)
{
    struct address address;
    size_t length = strlen(setup->nodes[node]);
    if (strncmp(status, setup->nodes[node], length) == 0 && status[length] == ':')
        return true;
    return address_parse(status, &address, NULL) == 0 &&
           (address_same_host(&address, &setup->targets[node]) ||
            address_same_host(&address, direct_address(setup, node)));
}

/* Who leads by all accounts, which are those of more than half; -EAGAIN, with who disagrees. */
static int decide(const struct workload_setup *setup, const struct election *election,
                  struct error *error)
{
    if (election->leaders == 0 && !setup->leader_line)
        return error_set(error, -EAGAIN,
                         "the leader is unknown: name a node in the workload's 'final', or set the "
                         "cluster's 'leader'");
    if (election->leaders != 1)
        return error_set(error, -EAGAIN, "%zu nodes report that they are the leader",
                         election->leaders);
    size_t accounts = 0;
    for (size_t i = 0; setup->sentinel_port && i < setup->node_count; i++) {
        if (!node_set_has(election->answered, i))
            continue;
        accounts++;
        if (!means(setup, election->named[i], election->node))
            return error_set(error, -EAGAIN, "the sentinel of %s does not name %s as master",
                             setup->nodes[i], setup->nodes[election->node]);
    }
    if (setup->sentinel_port && 2 * accounts <= setup->node_count)
        return error_set(error, -EAGAIN, "%zu of %zu nodes answer", accounts, setup->node_count);
    return 0;
}

static int find_leader(const struct workload_setup *setup, struct visit *visit,
                       uint64_t deadline_ns, size_t *node, struct error *error)
{
    struct election election = {0};
    for (size_t i = 0; i < setup->node_count; i++) {
        text_clear(&visit->status);
        int code = make_visit(visit, i, ASK_TIMEOUT_NS, deadline_ns, ask_role);
        if (code == -ECANCELED)
            return code;
        if (code == 0)
            note_reported(setup, i, &visit->status, &election);
    }
    *node = election.node;
    return decide(setup, &election, error);
}

/* Where nobody leads, a client's own read is as good at each node: *node is left as it is. */
static int find_reader(const struct workload_setup *setup, struct visit *visit,
                       uint64_t deadline_ns, size_t *node, struct error *error)
{
    for (size_t i = 0; setup->workload->final[0] && i < setup->node_count; i++) {
        if (strcmp(setup->nodes[i], setup->workload->final) == 0) {
            *node = i;
            return 0;
        }
    }
    if (!setup->leader_line && (setup->programs || system_type_of(setup->system)->leaderless))
        return 0;
    return find_leader(setup, visit, deadline_ns, node, error);
}

static int try_final(const struct workload_setup *setup, struct visit *visit, uint64_t deadline_ns,
                     size_t turn, struct history_final *final, struct error *error)
{
    size_t node = turn % setup->node_count;
    int code = find_reader(setup, visit, deadline_ns, &node, error);
    if (code < 0)
        return code;
    code = make_visit(visit, node, READ_TIMEOUT_NS, deadline_ns, ask_elements);
    if (code < 0 && visit->error.message[0])
        return error_set(error, code, "%s", visit->error.message);
    if (code < 0)
        return error_set(error, code, "%s did not return its elements: %s", setup->nodes[node],
                         strerror(-code));
    *final = (struct history_final){.read = true,
                                    .at_ns = monotonic_now_ns(),
                                    .values = visit->values,
                                    .count = visit->count,
                                    .unanswered = visit->unanswered};
    snprintf(final->node, sizeof(final->node), "%s", setup->nodes[node]);
    return 0;
}

int workload_read_final(const struct workload_setup *setup, uint64_t deadline_ns, int abort_fd,
                        struct history_final *final, struct error *error)
{
    struct visit visit = {.setup = setup,
                          .driver = driver_of(setup->system),
                          .abort_fd = abort_fd,
                          .since_ns = monotonic_now_ns()}; /* the last heal may be younger than
                                                              what slow programs said */
    struct error cause = {0}, said = {0};
    uint64_t reported_ns = monotonic_now_ns();
    int code = end_given_up(setup, &visit, deadline_ns);
    bool over = code < 0;
    for (size_t turn = 0; !over; turn++) {
        code = try_final(setup, &visit, deadline_ns, turn, final, &cause);
        note(&said, &cause, deadline_ns);
        if (code < 0 && code != -ECANCELED && pause_between(abort_fd) < 0)
            code = -ECANCELED;
        over = code == 0 || code == -ECANCELED || monotonic_now_ns() >= deadline_ns;
        if (!over)
            report_when_due(setup, &said, &reported_ns);
    }
    text_free(&visit.status);
    if (code < 0)
        free(visit.values);
    if (code == -ECANCELED)
        return error_set(error, code, "interrupted");
    return code < 0 ? error_set(error, -ETIMEDOUT, "the set could not be read at the end: %s",
                                said.message)
                    : 0;
}
