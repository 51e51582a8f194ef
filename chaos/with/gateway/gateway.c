/* Creates the gateway, runs its thread, and keeps its counters. */
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>

#include "chaos/terminal/terminal.h"
#include "chaos/with/gateway/internal.h"
#include "ctl/lib/relay.h"
#include "proxy/base/array.h"
#include "proxy/base/kernel.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/sock_diag.h"

#include <linux/rtnetlink.h>

#define SCAN_NS (10 * NS_PER_MS)
#define SWEEP_NS (250 * NS_PER_MS)
#define DRAIN_NS NS_PER_S

/* ---- reports --------------------------------------------------------------------------------- */

static size_t find_traffic(struct with_gateway *gateway, const struct gateway_flow *flow)
{
    struct with_traffic row = {.is_udp = flow->key.protocol == IPPROTO_UDP};
    if (flow->node != gateway->app)
        memcpy(row.service, flow->node->lab.name, sizeof(row.service));
    address_format(&flow->destination, row.destination);
    uint64_t key =
        random_key_fold_text(random_key_fold_text(row.is_udp, row.service), row.destination);
    size_t index = (size_t)*hash_table_at(&gateway->traffic_index, (int64_t)key,
                                          (int64_t)gateway->traffic_count);
    if (index == gateway->traffic_count)
        ARRAY_APPEND(gateway->traffic, gateway->traffic_count, row);
    return index;
}

/* A UDP session counts as a connection until its server's machine refuses a datagram. */
void gateway_count(struct gateway_flow *flow, enum gateway_event event)
{
    struct with_gateway *gateway = flow->gateway;
    pthread_mutex_lock(&gateway->lock);
    if (event == GATEWAY_ATTEMPT)
        flow->traffic = 1 + find_traffic(gateway, flow);
    if (flow->traffic) {
        struct with_traffic *row = &gateway->traffic[flow->traffic - 1];
        row->attempts += event == GATEWAY_ATTEMPT;
        row->connections += event == GATEWAY_CONNECTION;
        row->connections -= event == GATEWAY_REFUSAL && flow->arrived > 0;
        row->refused += event == GATEWAY_REFUSAL;
    }
    pthread_mutex_unlock(&gateway->lock);
}

struct with_traffic *with_gateway_traffic(struct with_gateway *gateway, size_t *count)
{
    struct with_traffic *copy = NULL;
    *count = 0;
    if (!gateway)
        return NULL;
    pthread_mutex_lock(&gateway->lock);
    for (size_t i = 0; i < gateway->traffic_count; i++)
        ARRAY_APPEND(copy, *count, gateway->traffic[i]);
    pthread_mutex_unlock(&gateway->lock);
    return copy;
}

void gateway_warn(struct with_gateway *gateway, const char *reason)
{
    if (!gateway->has_warned)
        terminal_print_line(stderr, "sever: warning: can't forward a connection: %s", reason);
    gateway->has_warned = true;
}

/* ---- the start ------------------------------------------------------------------------------- */

[[nodiscard]]
static int watch_host(struct with_gateway *gateway, struct error *error)
{
    const struct sockaddr_nl changes = {.nl_family = AF_NETLINK,
                                        .nl_groups = RTMGRP_IPV4_IFADDR | RTMGRP_IPV6_IFADDR};
    if ((gateway->host_sockets = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_SOCK_DIAG)) <
            0 ||
        (gateway->host_changes = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE)) < 0 ||
        bind(gateway->host_changes, (const struct sockaddr *)&changes, sizeof(changes)) < 0)
        return error_set(error, -errno, "can't watch the host's network: %s", strerror(errno));
    gateway_copy_addresses(gateway, true);
    return 0;
}

/* Without these optional parts of the kernel, the gateway would make wrong decisions. */
[[nodiscard]]
static int check_kernel(struct with_gateway *gateway, struct error *error)
{
    const struct address *relay = &gateway->app->addresses[0];
    const struct conntrack_tuple key = gateway_make_key(IPPROTO_TCP, relay, relay);
    for (int i = 0; i < 2; i++) {
        uint8_t protocol = i ? IPPROTO_UDP : IPPROTO_TCP;
        int code = gateway_listen(gateway->app, protocol, relay);
        if (code < 0)
            return error_set(error, code, "can't listen in the lab: %s", strerror(-code));
        if (!sock_diag_find_in(gateway->sockets, protocol, relay, relay,
                               &(struct sock_diag_socket){0}))
            return error_set(error, -EOPNOTSUPP, "the kernel lacks the module %s_diag",
                             i ? "udp" : "tcp");
        gateway_close_listener(LIST_FIRST(&gateway->listeners));
    }
    if (conntrack_find(gateway->netfilter, &key, &(struct conntrack_entry){0}) != -ENOENT)
        return error_set(error, -EOPNOTSUPP, "the kernel lacks the module nf_conntrack_netlink");
    return 0;
}

int with_gateway_create(const struct with_plan *plan, const struct with_daemon *daemon,
                        struct with_gateway **out, struct error *error)
{
    struct with_gateway *gateway = *out = memory_allocate(sizeof(*gateway));
    *gateway = (struct with_gateway){.plan = plan,
                                     .change_fd = daemon->change_fd,
                                     .netfilter = -1,
                                     .sockets = -1,
                                     .routing = -1,
                                     .host_sockets = -1,
                                     .host_changes = -1,
                                     .sockstat = {-1, -1},
                                     .lock = PTHREAD_MUTEX_INITIALIZER};
    (void)address_parse(wire_client_url(daemon->client) + strlen("http://"), &gateway->api, NULL);
    if (wire_client_create_second(daemon->client, &gateway->client, error) < 0 ||
        loop_create(&gateway->loop, error) < 0 ||
        resolver_create(gateway->loop, &gateway->resolver, error) < 0 ||
        !(gateway->app = gateway_get_node(gateway, WITH_APP, error)) ||
        (plan->has_dns && !gateway_get_node(gateway, WITH_DNS, error)))
        return error->code;
    for (size_t i = 0; i < plan->service_count; i++)
        if (!gateway_get_node(gateway, plan->services[i].name, error))
            return error->code;
    return watch_host(gateway, error) < 0 ? error->code : check_kernel(gateway, error);
}

pid_t with_gateway_node(const struct with_gateway *gateway)
{
    return gateway->app->lab.pid;
}

/* ---- the thread ------------------------------------------------------------------------------ */

static void on_scan(struct loop_timer *timer)
{
    struct with_gateway *gateway = loop_container(timer, struct with_gateway, scan_timer);
    gateway_copy_addresses(gateway, false);
    gateway_publish(gateway);
    loop_timer_set(gateway->loop, timer, monotonic_now_ns() + SCAN_NS);
}

static void on_sweep(struct loop_timer *timer)
{
    struct with_gateway *gateway = loop_container(timer, struct with_gateway, sweep_timer);
    gateway_sweep_flows(gateway);
    loop_timer_set(gateway->loop, timer, monotonic_now_ns() + SWEEP_NS);
}

/* Returns whether a service may still receive something that the command has sent. */
static bool has_data_in_flight(struct with_gateway *gateway)
{
    json_t *status = NULL;
    for (const struct gateway_flow *flow = LIST_FIRST(&gateway->flows); flow;
         flow = LIST_NEXT(flow, link))
        if (flow->state == FLOW_CONNECTED ||
            (flow->key.protocol == IPPROTO_UDP && flow->node && flow->arrived < flow->sent &&
             loop_now_ns(gateway->loop) < flow->active_ns + DRAIN_NS))
            return true;
    (void)wire_client_request(gateway->client, "GET", "/v1/status", NULL, &status,
                              &(struct error){0});
    bool is_open =
        json_integer_value(json_object_get(json_object_get(status, "connections"), "open")) > 0;
    json_decref(status);
    return is_open;
}

static void close_sockets(struct with_gateway *gateway)
{
    while (!LIST_EMPTY(&gateway->flows))
        gateway_end_flow(LIST_FIRST(&gateway->flows));
    while (!LIST_EMPTY(&gateway->listeners))
        gateway_close_listener(LIST_FIRST(&gateway->listeners));
    while (!LIST_EMPTY(&gateway->published))
        gateway_close_listener(LIST_FIRST(&gateway->published));
    gateway_close_nodes(gateway);
    gateway_free_services(gateway);
    wire_client_destroy(gateway->client);
    resolver_destroy(gateway->resolver);
    kernel_close(&gateway->netfilter);
    kernel_close(&gateway->sockets);
    kernel_close(&gateway->routing);
    kernel_close(&gateway->host_sockets);
    kernel_close(&gateway->host_changes);
    kernel_close(&gateway->sockstat[0]);
    kernel_close(&gateway->sockstat[1]);
}

static void *serve(void *context)
{
    struct with_gateway *gateway = context;
    if (!kernel_is_from(5, 10)) /* Newer kernels report the mark of a relayed socket. */
        lab_relay_prepare();
    gateway->scan_timer.fn = on_scan;
    gateway->sweep_timer.fn = on_sweep;
    gateway_read_services(gateway);
    on_scan(&gateway->scan_timer);
    on_sweep(&gateway->sweep_timer);
    while (!gateway->is_stopping) {
        int code = loop_turn(gateway->loop, gateway->is_flushing ? 0 : UINT64_MAX);
        if (code < 0) { /* epoll itself has failed, so every connection would hang. */
            fprintf(stderr, "sever: the gateway cannot wait for events: %s\n", strerror(-code));
            abort();
        }
        if (gateway->is_flushing && !gateway_read_queue(gateway->app)) {
            gateway_publish(gateway);
            gateway->is_flushing = false;
        }
    }
    uint64_t end_ns = monotonic_now_ns() + DRAIN_NS;
    while (gateway->traffic_count > 0 && monotonic_now_ns() < end_ns) {
        (void)loop_turn(gateway->loop, monotonic_now_ns() + 2 * NS_PER_MS);
        if (!has_data_in_flight(gateway))
            break;
    }
    close_sockets(gateway);
    return NULL;
}

int with_gateway_start(struct with_gateway *gateway, struct error *error)
{
    struct rlimit files;
    if (!gateway)
        return 0;
    if (getrlimit(RLIMIT_NOFILE, &files) == 0) { /* Each connection needs two descriptors. */
        files.rlim_cur = files.rlim_max;
        setrlimit(RLIMIT_NOFILE, &files);
    }
    int code = pthread_create(&gateway->thread, NULL, serve, gateway);
    gateway->is_running = code == 0;
    return code ? error_set(error, -code, "can't start a thread: %s", strerror(code)) : 0;
}

void with_gateway_flush(struct with_gateway *gateway)
{
    if (!gateway || !gateway->is_running)
        return;
    gateway->is_flushing = true;
    loop_wake(gateway->loop);
    for (uint64_t end_ns = monotonic_now_ns() + DRAIN_NS;
         gateway->is_flushing && monotonic_now_ns() < end_ns;)
        poll(NULL, 0, 1);
}

void with_gateway_destroy(struct with_gateway *gateway)
{
    if (!gateway)
        return;
    if (gateway->is_running) {
        gateway->is_stopping = true;
        loop_wake(gateway->loop);
        pthread_join(gateway->thread, NULL);
        lab_relay_await_closed(DRAIN_NS);
    } else {
        close_sockets(gateway);
    }
    if (gateway->loop)
        loop_destroy(gateway->loop);
    hash_table_free(&gateway->traffic_index);
    free(gateway->traffic);
    free(gateway->addresses);
    free(gateway);
}
