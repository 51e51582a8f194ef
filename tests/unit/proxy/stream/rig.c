#include "tests/unit/proxy/stream/rig.h"

void rig_turn(struct rig *rig)
{
    rig->turns++;
    assert_int_equal(loop_turn(rig->loop, monotonic_now_ns() + NS_PER_MS), 0);
}

void rig_apply(struct rig *rig)
{
    struct fault_plan *plan = rig_compile(&rig->ruleset, rig->plan, rig->states);
    rig->spec.slot = fault_plan_route_slot(plan, "r");
    if (!rig->spec.from_peer)
        rig->spec.from = fault_plan_node_slot(plan, "a");
    rig->spec.to = fault_plan_node_slot(plan, "b");
    stream_plane_apply(rig->plane, plan, &rig->table);
    stream_plane_settle(rig->plane);
    fault_plan_destroy(rig->plan);
    rig->plan = plan;
}

void rig_add_node(struct rig *rig, const char *name, const char *address)
{
    struct ruleset_node node = {0};
    snprintf(node.name, sizeof(node.name), "%s", name);
    if (address) {
        snprintf(node.addresses[0], sizeof(node.addresses[0]), "%s", address);
        node.address_count = 1;
    }
    ruleset_add_node(&rig->ruleset, &node);
}

int rig_listen(const char *where, struct address *bound)
{
    struct address address;
    assert_int_equal(address_parse(where ? where : "127.0.0.1:0", &address, NULL), 0);
    int fd = socket_listen(&address, false, bound, NULL);
    assert_compare(fd, >=, 0);
    return fd;
}

void rig_open_with(struct rig *rig, const struct rig_options *given)
{
    char text[ADDRESS_TEXT_MAX];
    *rig = (struct rig){0};
    rig->listener = rig_listen(given->listen, &rig->route_address);
    rig->upstream = rig_listen(given->upstream, &rig->upstream_address);
    assert_int_equal(loop_create(&rig->loop, NULL), 0);
    assert_int_equal(pool_create(given->pool_bytes, &rig->pool, NULL), 0);
    rig->counters = calloc(1, sizeof(*rig->counters));
    rig->states = calloc(1, sizeof(*rig->states));
    struct stream_options options = {.connections_max = given->connections_max,
                                     .flow_bytes_max = given->flow_bytes_max,
                                     .loop = rig->loop,
                                     .pool = rig->pool,
                                     .counters = rig->counters,
                                     .states = rig->states,
                                     .filters = given->filters};
    if (given->names) {
        assert_int_equal(resolver_create(rig->loop, &rig->resolver, NULL), 0);
        options.resolver = rig->resolver;
    }
    assert_int_equal(stream_plane_create(&options, &rig->plane, NULL), 0);
    rig_add_node(rig, "a", NULL);
    rig_add_node(rig, "b", NULL);
    struct ruleset_route route = {.name = "r", .from = "a", .to = "b", .enabled = true};
    snprintf(route.listen, sizeof(route.listen), "%s", address_format(&rig->route_address, text));
    snprintf(route.upstream, sizeof(route.upstream), "%s",
             address_format(&rig->upstream_address, text));
    ruleset_add_route(&rig->ruleset, &route);
    rig->spec =
        (struct route_spec){.serial = 1, .fd = rig->listener, .upstream = rig->upstream_address};
    rig->table = (struct route_table){.routes = &rig->spec, .route_count = 1, .sources_serial = 1};
    rig_apply(rig);
}

void rig_open(struct rig *rig, uint32_t connections_max, uint64_t pool_bytes)
{
    struct rig_options options = {.connections_max = connections_max, .pool_bytes = pool_bytes};
    rig_open_with(rig, &options);
}

const struct fault_route_counters *rig_route(const struct rig *rig)
{
    return &rig->counters->routes[rig->spec.slot];
}

uint64_t rig_held(const struct rig *rig, int way)
{
    const struct fault_route_counters *route = rig_route(rig);
    uint64_t gone = fault_counter_get(&route->sent[way]) + fault_counter_get(&route->dropped[way]);
    assert_compare(gone, <=, fault_counter_get(&route->received[way]));
    return fault_counter_get(&route->received[way]) - gone;
}

void rig_refuse(struct rig *rig)
{
    struct sockaddr *address = (struct sockaddr *)&rig->upstream_address.storage;
    int on = 1;
    close(rig->upstream);
    rig->upstream = socket(address->sa_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    setsockopt(rig->upstream, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
    assert_int_equal(bind(rig->upstream, address, rig->upstream_address.length), 0);
}

void rig_close(struct rig *rig)
{
    stream_plane_destroy(rig->plane);
    assert_int_equal(pool_used_bytes(rig->pool), 0);
    assert_int_equal(rig_held(rig, 0), 0);
    assert_int_equal(rig_held(rig, 1), 0);
    assert_int_equal(fault_counter_get(&rig_route(rig)->connections),
                     fault_counter_get(&rig_route(rig)->ended));
    pool_destroy(rig->pool);
    resolver_destroy(rig->resolver);
    loop_destroy(rig->loop);
    fault_plan_destroy(rig->plan);
    ruleset_free(&rig->ruleset);
    free(rig->counters);
    free(rig->states);
    close(rig->listener);
    if (rig->upstream >= 0)
        close(rig->upstream);
}

void rig_close_ends(struct rig *rig, int client, int server)
{
    close(client);
    close(server);
    rig_close(rig);
}

int rig_connect(struct rig *rig)
{
    int fd = socket_connect(&rig->route_address, NULL, NULL);
    assert_compare(fd, >=, 0);
    return fd;
}

bool rig_try_accept(struct rig *rig, int *fd)
{
    *fd = socket_accept(rig->upstream, NULL);
    return *fd >= 0;
}

void rig_pair(struct rig *rig, int *client, int *server)
{
    *client = rig_connect(rig);
    await(rig, rig_try_accept(rig, server));
}

int rig_other_end(int fd)
{
    struct sockaddr_storage own = {0}, peer = {0};
    assert_int_equal(getsockname(fd, (struct sockaddr *)&own, &(socklen_t){sizeof(own)}), 0);
    assert_int_equal(getpeername(fd, (struct sockaddr *)&peer, &(socklen_t){sizeof(peer)}), 0);
    for (int other = 0; other < FD_SETSIZE; other++) {
        struct sockaddr_storage near = {0}, far = {0};
        if (getsockname(other, (struct sockaddr *)&near, &(socklen_t){sizeof(near)}) == 0 &&
            getpeername(other, (struct sockaddr *)&far, &(socklen_t){sizeof(far)}) == 0 &&
            memcmp(&near, &peer, sizeof(near)) == 0 && memcmp(&far, &own, sizeof(far)) == 0)
            return other;
    }
    return -1;
}

void rig_cut(struct rig *rig, const char *name, bool up, bool down)
{
    rig_add_cut(&rig->ruleset, name, up, down);
    rig_apply(rig);
}

void rig_heal(struct rig *rig, const char *name)
{
    assert_true(ruleset_remove_partition(&rig->ruleset, name));
    rig_apply(rig);
}

void rig_latency(struct rig *rig, const char *name, uint64_t delay_ns)
{
    struct ruleset_fault fault = {.type = RULESET_LATENCY, .latency = {.delay_ns = delay_ns}};
    snprintf(fault.name, sizeof(fault.name), "%s", name);
    snprintf(fault.link.from, sizeof(fault.link.from), "a");
    snprintf(fault.link.to, sizeof(fault.link.to), "b");
    fault.both_ways = true;
    ruleset_add_fault(&rig->ruleset, &fault);
    rig_apply(rig);
}

void rig_rate(struct rig *rig, const char *name, uint64_t bytes_per_s)
{
    struct ruleset_fault fault = {.type = RULESET_RATE, .rate = {.bytes_per_s = bytes_per_s}};
    snprintf(fault.name, sizeof(fault.name), "%s", name);
    snprintf(fault.link.from, sizeof(fault.link.from), "*");
    snprintf(fault.link.to, sizeof(fault.link.to), "*");
    ruleset_add_fault(&rig->ruleset, &fault);
    rig_apply(rig);
}

void rig_remove_fault(struct rig *rig, const char *name)
{
    assert_true(ruleset_remove_fault(&rig->ruleset, name));
    rig_apply(rig);
}

struct ruleset_fault rig_fault(const char *name, enum ruleset_fault_type type)
{
    struct ruleset_fault fault = {.type = type, .route = "r"};
    snprintf(fault.name, sizeof(fault.name), "%s", name);
    return fault;
}

void rig_set_fault(struct rig *rig, const struct ruleset_fault *fault)
{
    struct ruleset_fault *there = ruleset_find_fault(&rig->ruleset, fault->name);
    if (there)
        *there = *fault;
    else
        ruleset_add_fault(&rig->ruleset, fault);
    rig_apply(rig);
}

uint64_t rig_touched(const struct rig *rig, const char *fault)
{
    uint16_t slot = fault_plan_fault_slot(rig->plan, fault, NULL);
    assert_compare(slot, <, RULESET_FAULTS_MAX);
    return fault_counter_get(&rig->counters->touched[slot]);
}

struct fault_link_counters *rig_link(struct rig *rig, const char *from, const char *to)
{
    return fault_counters_link(rig->counters, fault_plan_node_slot(rig->plan, from),
                               fault_plan_node_slot(rig->plan, to));
}

unsigned char rig_byte(uint64_t stream, uint64_t k)
{
    return (unsigned char)((k * UINT64_C(2654435761) + stream * 40503) >> 13);
}

void rig_stream_step(struct rig_stream *stream, uint64_t *seed, bool reading)
{
    static unsigned char buffer[256 * 1024];
    size_t size = 1 + (size_t)random_below(random_mix(++*seed), stream->write_max);
    if (size > stream->total - stream->sent)
        size = stream->total - stream->sent;
    for (size_t i = 0; i < size; i++)
        buffer[i] = rig_byte(stream->id, stream->sent + i);
    ssize_t done = size ? send(stream->from, buffer, size, MSG_NOSIGNAL | MSG_DONTWAIT) : 0;
    if (done < 0 && errno != EAGAIN)
        fail_msg("send of stream %llu: %s", (unsigned long long)stream->id, strerror(errno));
    stream->sent += done > 0 ? (uint64_t)done : 0;
    if (stream->sent == stream->total && !stream->shut) {
        shutdown(stream->from, SHUT_WR);
        stream->shut = true;
    }
    if (!reading || stream->finished)
        return;
    size = 1 + (size_t)random_below(random_mix(++*seed), stream->read_max);
    done = recv(stream->to, buffer, size, MSG_DONTWAIT);
    if (done < 0 && errno != EAGAIN)
        fail_msg("recv of stream %llu: %s", (unsigned long long)stream->id, strerror(errno));
    for (ssize_t i = 0; i < done; i++)
        if (buffer[i] != rig_byte(stream->id, stream->received + (uint64_t)i))
            fail_msg("stream %llu differs at byte %llu", (unsigned long long)stream->id,
                     (unsigned long long)(stream->received + (uint64_t)i));
    stream->received += done > 0 ? (uint64_t)done : 0;
    if (done == 0) {
        assert_int_equal(stream->received, stream->total);
        stream->finished = true;
    }
}

bool rig_is_silent(int fd)
{
    char byte;
    return recv(fd, &byte, 1, MSG_DONTWAIT | MSG_PEEK) < 0 && errno == EAGAIN;
}

bool rig_has_reset(int fd)
{
    char byte;
    return recv(fd, &byte, 1, MSG_DONTWAIT) < 0 && errno == ECONNRESET;
}

bool rig_has_end(int fd)
{
    char byte;
    return recv(fd, &byte, 1, MSG_DONTWAIT | MSG_PEEK) == 0;
}

bool rig_has_bytes(int fd, size_t count)
{
    return socket_pending_bytes(fd) >= count;
}
