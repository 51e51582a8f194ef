#include "chaos/driver/direct.h"

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/type.h"
#include "proxy/base/monotonic.h"

#define REQUEST_TIMEOUT_NS NS_PER_S
#define SLOW_ROLE_NS (5 * NS_PER_S) /* A client's `role` may have to start a program. */
#define REPORT_NS (2 * NS_PER_S)
enum { PAUSE_MS = 50 };

struct visit {
    const struct driver_setup *setup;
    const struct driver *driver;
    size_t node;
    int abort_fd;
    uint64_t since_ns; /* See struct driver_endpoint. */
    uint64_t deadline_ns;
    int code;
    struct error error;
    struct text status;
    struct workload_request *request;
};

static const struct address *direct_address(const struct driver_setup *setup, size_t node)
{
    if (setup->locate)
        return setup->locate(setup->context, node);
    return setup->direct ? &setup->direct[node] : &setup->targets[node];
}

/* Connects to the node and calls the function, which gets `timeout_ns` but no time beyond the
 * deadline. Returns visit->code. */
static int visit_node(struct visit *visit, size_t node, uint64_t timeout_ns, uint64_t deadline_ns,
                      void (*action)(struct visit *visit, void *client))
{
    const struct driver_setup *setup = visit->setup;
    uint64_t until_ns = monotonic_now_ns() + timeout_ns;
    node_set non_voters = setup->cluster ? setup->cluster->non_voters : 0;
    struct driver_endpoint endpoint = {
        .target = direct_address(setup, node),
        .abort_fd = visit->abort_fd,
        .node_count = setup->node_count - node_set_count(setup->unqueried | non_voters),
        .sentinel_port = setup->sentinel_ports[node],
        .sentinels = setup->sentinels,
        .holds_no_data = node_set_has(setup->unqueried, node),
        .context = setup->context,
        .programs = setup->programs,
        .probe = setup->probe,
        .workload = setup->workload,
        .node = node,
        .prefix = setup->prefix,
        .since_ns = visit->since_ns,
        .follows_redirects = visit->request && visit->request->follows_redirects,
    };
    visit->node = node;
    visit->deadline_ns = until_ns < deadline_ns ? until_ns : deadline_ns;
    visit->code = setup->go_to_node ? setup->go_to_node(setup->context, node, &visit->error) : 0;
    if (visit->code < 0)
        return visit->code;
    void *client = visit->driver->open(&endpoint);
    action(visit, client);
    visit->driver->close(client);
    return visit->code;
}

/* Returns 0, or -ECANCELED if it is interrupted. */
[[nodiscard]]
static int pause_between(int abort_fd)
{
    struct pollfd wait = {.fd = abort_fd, .events = POLLIN};
    return poll(&wait, 1, PAUSE_MS) == 1 ? -ECANCELED : 0;
}

/* Keeps the latest error. An error from before the deadline is more informative than the
 * timeout. */
static void keep_error(struct error *last_error, const struct error *now, uint64_t deadline_ns)
{
    if (now->message[0] && (!last_error->message[0] || monotonic_now_ns() < deadline_ns))
        *last_error = *now;
}

static void report_when_due(const struct driver_setup *setup, const struct error *last_error,
                            uint64_t *reported_ns)
{
    if (!setup->on_waiting || monotonic_now_ns() - *reported_ns < REPORT_NS)
        return;
    *reported_ns = monotonic_now_ns();
    setup->on_waiting(setup->waiting_context, last_error);
}

/* ---- Before the load ------------------------------------------------------------------------ */

static void prepare_node(struct visit *visit, void *client)
{
    const struct experiment_workload *workload = visit->setup->workload;
    const struct workload_type *type = workload_type_of(workload->kind);
    bool keyed = !type->transactions &&
                 (type->data == WORKLOAD_DATA_REGISTERS || type->data == WORKLOAD_DATA_STRINGS);
    unsigned keys = keyed ? workload->keys : 0;
    visit->code = visit->driver->prepare(client, keys, visit->setup->nodes[visit->node],
                                         visit->deadline_ns, &visit->error);
}

int direct_prepare(const struct driver_setup *setup, uint64_t deadline_ns, int abort_fd,
                   struct error *error)
{
    struct visit visit = {.setup = setup, .driver = driver_of(setup->system), .abort_fd = abort_fd};
    uint64_t prepare_timeout_ns =
        visit.driver->prepare_timeout_ns ? visit.driver->prepare_timeout_ns : REQUEST_TIMEOUT_NS;
    struct error last_error = {0};
    uint64_t reported_ns = monotonic_now_ns();
    for (;;) {
        for (size_t i = 0; i < setup->node_count; i++) {
            if (node_set_has(setup->unqueried, i))
                continue;
            int code = visit_node(&visit, i, prepare_timeout_ns, deadline_ns, prepare_node);
            if (code == -ECANCELED)
                return error_set(error, code, "interrupted");
            if (code == -EEXIST || (code == -EBADMSG && setup->programs))
                return error_set(error, code, "%s", visit.error.message);
            if (code == 1)
                return 0;
            keep_error(&last_error, &visit.error, deadline_ns);
            if (setup->check_nodes &&
                (code = setup->check_nodes(setup->waiting_context, error)) < 0)
                return code;
        }
        report_when_due(setup, &last_error, &reported_ns);
        if (monotonic_now_ns() >= deadline_ns)
            return error_set(error, -ETIMEDOUT, "the workload could not start: %s",
                             last_error.message[0] ? last_error.message
                                                   : "no node answered the initial read");
        if (pause_between(abort_fd) < 0)
            return error_set(error, -ECANCELED, "interrupted");
    }
}

/* ---- After the load ------------------------------------------------------------------------- */

static void query_role(struct visit *visit, void *client)
{
    visit->code = visit->driver->read_status(client, visit->deadline_ns, &visit->status);
}

static void perform(struct visit *visit, void *client)
{
    visit->code = driver_perform(visit->driver, client, visit->request, true, visit->deadline_ns);
}

int direct_send(const struct driver_setup *setup, const struct driver *driver, size_t node,
                struct workload_request *request, uint64_t deadline_ns)
{
    struct visit visit = {
        .setup = setup, .driver = driver, .abort_fd = setup->abort_fd, .request = request};
    snprintf(request->operation.node, sizeof(request->operation.node), "%s", setup->nodes[node]);
    int code = visit_node(&visit, node, deadline_ns, deadline_ns, perform);
    if (visit.error.code)
        outcome_refuse(&request->operation, visit.error.message);
    return code;
}

static void *send_in_thread(void *context)
{
    const struct visit *visit = context;
    direct_send(visit->setup, driver_of(visit->setup->system), visit->node, visit->request,
                visit->deadline_ns);
    return NULL;
}

void direct_send_to_each(const struct driver_setup *setup, node_set nodes,
                         struct workload_request *requests, uint64_t deadline_ns)
{
    struct visit *visits = memory_allocate_zeroed(setup->node_count, sizeof(*visits));
    pthread_t threads[EXPERIMENT_NODES_MAX];
    size_t started = 0;
    for (; nodes; nodes &= nodes - 1) {
        size_t node = node_set_first(nodes);
        visits[node] = (struct visit){
            .setup = setup, .node = node, .request = &requests[node], .deadline_ns = deadline_ns};
        if (pthread_create(&threads[started], NULL, send_in_thread, &visits[node]) == 0)
            started++;
        else
            send_in_thread(&visits[node]);
    }
    for (size_t i = 0; i < started; i++)
        pthread_join(threads[i], NULL);
    free(visits);
}

static void end_abandoned(struct visit *visit, void *client)
{
    visit->code = visit->driver->end_abandoned(client, visit->deadline_ns);
}

void direct_end_abandoned(const struct driver_setup *setup, node_set nodes)
{
    struct visit visit = {
        .setup = setup, .driver = driver_of(setup->system), .abort_fd = setup->abort_fd};
    for (size_t i = 0; visit.driver->end_abandoned && i < setup->node_count; i++)
        if (node_set_has(nodes & ~setup->unqueried, i))
            visit_node(&visit, i, REQUEST_TIMEOUT_NS, UINT64_MAX, end_abandoned);
}

/* Returns whether a sentinel's address is that of the node. Sentinels may be set to use host
 * names. */
static bool refers_to_node(const struct driver_setup *setup, const char *status, size_t node)
{
    struct address address;
    char host[ADDRESS_TEXT_MAX];
    snprintf(host, sizeof(host), "%.*s", (int)strcspn(status, ":"), status);
    if (setup->cluster->localhost) { /* All nodes have the same host. */
        const char *colon = strrchr(status, ':');
        return colon && strtoul(colon + 1, NULL, 10) == address_port(direct_address(setup, node));
    }
    if (experiment_node_is_called(setup->cluster, node, host))
        return true;
    return address_parse(status, &address, NULL) == 0 &&
           (address_same_host(&address, &setup->targets[node]) ||
            address_same_host(&address, direct_address(setup, node)));
}

/* More than half of the sentinels must respond, and all of those must name the leader. */
[[nodiscard]]
static int check_sentinels(const struct driver_setup *setup, node_set answered,
                           char masters[][ADDRESS_TEXT_MAX], size_t leader, struct error *error)
{
    for (size_t i = 0; i < setup->node_count; i++)
        if (node_set_has(answered, i) && !refers_to_node(setup, masters[i], leader))
            return error_set(error, -EAGAIN, "the sentinel of %s does not name %s as master",
                             setup->nodes[i], setup->nodes[leader]);
    if (2 * node_set_count(answered) <= node_set_count(setup->sentinels))
        return error_set(error, -EAGAIN, "%zu of %zu sentinels answer", node_set_count(answered),
                         node_set_count(setup->sentinels));
    return 0;
}

int direct_find_leaders(const struct driver_setup *setup, node_set nodes, uint64_t since_ns,
                        node_set *leaders, struct error *error)
{
    struct visit visit = {.setup = setup,
                          .driver = driver_of(setup->system),
                          .abort_fd = setup->abort_fd,
                          .since_ns = since_ns};
    char masters[EXPERIMENT_NODES_MAX][ADDRESS_TEXT_MAX];
    node_set answered = 0;
    uint64_t timeout_ns = visit.driver->prepare_timeout_ns ? SLOW_ROLE_NS : REQUEST_TIMEOUT_NS;
    for (size_t i = 0; i < setup->node_count && visit.code != -ECANCELED; i++) {
        text_clear(&visit.status);
        if (!node_set_has(nodes | (setup->sentinels & setup->unqueried), i) ||
            visit_node(&visit, i, timeout_ns, UINT64_MAX, query_role) < 0)
            continue;
        const char *status = text_get(&visit.status);
        answered |= node_set_of(i);
        node_set_put(leaders, i,
                     resp_info_has_line(status, visit.status.length, setup->leader_line));
        resp_info_field(status, visit.status.length, "sentinel_master", masters[i],
                        sizeof(masters[i]));
    }
    text_free(&visit.status);
    if (visit.code == -ECANCELED)
        return visit.code;
    if (!setup->sentinels || node_set_count(*leaders) != 1)
        return 0;
    return check_sentinels(setup, answered & setup->sentinels, masters, node_set_first(*leaders),
                           error);
}

void direct_read_status(const struct driver_setup *setup, size_t node, struct text *status)
{
    struct visit visit = {
        .setup = setup, .driver = driver_of(setup->system), .abort_fd = setup->abort_fd};
    if (visit_node(&visit, node, SLOW_ROLE_NS, UINT64_MAX, query_role) == 0)
        text_append(status, "%s", text_get(&visit.status));
    text_free(&visit.status);
}

/* Nodes that share a host differ by their ports. */
bool direct_find_master(const struct driver_setup *setup, const struct text *status,
                        node_set *master)
{
    char host[ADDRESS_TEXT_MAX], port[sizeof("65535")], address[sizeof(host) + sizeof(port)];
    node_set by_host = 0, by_port = 0;
    if (!resp_info_field(text_get(status), status->length, "master_host", host, sizeof(host)) ||
        !resp_info_field(text_get(status), status->length, "master_port", port, sizeof(port)))
        return false;
    snprintf(address, sizeof(address), "%s:%s", host, port);
    for (size_t i = 0; i < setup->node_count; i++) {
        node_set_put(&by_host, i, refers_to_node(setup, address, i));
        node_set_put(&by_port, i,
                     address_port(direct_address(setup, i)) == strtoul(port, NULL, 10));
    }
    node_set matches = node_set_count(by_port) == 1 ? by_port : by_port & by_host;
    *master = node_set_count(matches) == 1 ? matches : 0;
    /* With routes, the address is that of a relay. */
    return *master || !cluster_type_of(setup->cluster->network)->relays_streams;
}
