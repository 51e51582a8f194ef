#include "tests/unit/proxy/packet/rig.h"

void rig_turn(struct rig *rig)
{
    rig->turns++;
    bool alone = rig->worker_count == 1;
    for (unsigned i = 0; i < rig->worker_count; i++)
        assert_int_equal(
            loop_turn(rig->workers[i].loop, alone ? monotonic_now_ns() + NS_PER_MS : 0), 0);
}

const char *rig_name(unsigned node)
{
    static const char *const names[NETWORK_NODES_MAX] = {"n1", "n2", "n3", "n4",
                                                         "n5", "n6", "n7", "n8"};
    return names[node];
}

uint16_t rig_slot(const struct rig *rig, unsigned node)
{
    return fault_plan_node_slot(rig->plan, rig_name(node));
}

const struct packet_table *rig_make_table(struct rig *rig, unsigned worker)
{
    struct rig_table *made = &rig->tables[rig->turn][worker];
    made->table = (struct packet_table){.ports = made->specs};
    for (unsigned i = 0; i < rig->network.count; i++) {
        if (!rig->ports[i])
            continue;
        struct packet_port_spec *spec = &made->specs[made->table.port_count++];
        *spec = (struct packet_port_spec){.node = rig_slot(rig, i),
                                          .serial = rig->serials[i],
                                          .port = rig->ports[i],
                                          .address_count = 2,
                                          .mine = i % rig->worker_count == worker};
        memcpy(spec->mac, rig->network.macs[i], sizeof(spec->mac));
        spec->addresses[0].length = network_address(i, AF_INET, 0, &spec->addresses[0].storage);
        spec->addresses[1].length = network_address(i, AF_INET6, 0, &spec->addresses[1].storage);
    }
    return &made->table;
}

/* Applies the new plan to planes that run in this thread. */
static void rig_publish_here(struct rig *rig)
{
    for (unsigned i = 0; i < rig->worker_count; i++)
        packet_plane_apply(rig->workers[i].plane, rig->plan, rig->matches, rig_make_table(rig, i),
                           rig->captures);
}

void rig_apply(struct rig *rig)
{
    struct fault_plan *old_plan = rig->plan;
    struct match_set *old_matches = rig->matches, *matches = NULL;
    struct error error = {0};
    rig->plan = rig_compile(&rig->ruleset, old_plan, rig->states);
    if (match_set_create(&rig->ruleset, rig->plan, old_matches, &matches, &error))
        fail_msg("%s %s", error.place, error.message);
    rig->matches = matches;
    rig->turn = !rig->turn;
    (rig->publish ? rig->publish : rig_publish_here)(rig);
    fault_plan_destroy(old_plan);
    match_set_destroy(old_matches);
}

void rig_add_port(struct rig *rig, unsigned node)
{
    int fds[PACKET_RINGS];
    struct error error;
    if (packet_sockets_open(rig->network.devices[node], rig->ring_bytes, fds, &error) ||
        packet_port_create(fds, rig->ring_bytes, &rig->ports[node], &error))
        fail_msg("%s", error.message);
    rig->serials[node]++;
}

void rig_remove_port(struct rig *rig, unsigned node)
{
    struct packet_port *port = rig->ports[node];
    rig->ports[node] = NULL;
    rig_apply(rig);
    packet_port_destroy(port);
}

static void rig_open_worker(struct rig *rig, unsigned index, uint64_t pool_bytes)
{
    struct rig_worker *worker = &rig->workers[index];
    assert_int_equal(loop_create(&worker->loop, NULL), 0);
    assert_int_equal(pool_create(pool_bytes ? pool_bytes : 64 << 20, &worker->pool, NULL), 0);
    worker->counters = calloc(1, sizeof(*worker->counters));
    assert_non_null(worker->counters);
    struct packet_options options = {.loop = worker->loop,
                                     .pool = worker->pool,
                                     .counters = worker->counters,
                                     .states = rig->states,
                                     .connections = rig->connections,
                                     .worker = index};
    assert_int_equal(packet_plane_create(&options, &worker->plane, NULL), 0);
}

void rig_open(struct rig *rig, struct rig_options options)
{
    memset(rig, 0, sizeof(*rig));
    network_open(&rig->network, options.nodes, options.mtu);
    rig->worker_count = options.workers ? options.workers : 1;
    rig->ring_bytes = options.ring_bytes ? options.ring_bytes : 6 << 20;
    rig->states = calloc(1, sizeof(*rig->states));
    assert_non_null(rig->states);
    rig->connections = sparse_allocate(1, sizeof(*rig->connections));
    assert_non_null(rig->connections);
    for (unsigned i = 0; i < rig->worker_count; i++)
        rig_open_worker(rig, i, options.pool_bytes);
    rig->ruleset.seed = 1;
    for (unsigned i = 0; i < options.nodes; i++) {
        struct ruleset_node node = {0};
        snprintf(node.name, sizeof(node.name), "%s", rig_name(i));
        ruleset_add_node(&rig->ruleset, &node);
        if (options.quiet)
            network_silence(&rig->network, i);
        rig_add_port(rig, i);
    }
    rig_apply(rig);
}

void rig_close(struct rig *rig)
{
    for (unsigned i = 0; i < rig->worker_count; i++) {
        struct rig_worker *worker = &rig->workers[i];
        packet_plane_destroy(worker->plane);
        assert_int_equal(pool_used_bytes(worker->pool), 0);
        pool_destroy(worker->pool);
        loop_destroy(worker->loop);
        free(worker->counters);
    }
    for (unsigned i = 0; i < rig->network.count; i++)
        packet_port_destroy(rig->ports[i]);
    fault_plan_destroy(rig->plan);
    match_set_destroy(rig->matches);
    ruleset_free(&rig->ruleset);
    free(rig->states);
    sparse_free(rig->connections);
    network_close(&rig->network);
}

uint64_t rig_units(struct rig *rig, unsigned from, unsigned to)
{
    uint64_t units = 0;
    for (unsigned i = 0; i < rig->worker_count; i++)
        units += fault_counter_get(
            &fault_counters_link(rig->workers[i].counters, rig_slot(rig, from), rig_slot(rig, to))
                 ->units);
    return units;
}

uint64_t rig_bytes(struct rig *rig, unsigned from, unsigned to)
{
    uint64_t bytes = 0;
    for (unsigned i = 0; i < rig->worker_count; i++)
        bytes += fault_counter_get(
            &fault_counters_link(rig->workers[i].counters, rig_slot(rig, from), rig_slot(rig, to))
                 ->bytes);
    return bytes;
}

uint64_t rig_dropped_at(struct rig *rig, uint16_t from, uint16_t to, enum fault_cause cause)
{
    uint64_t dropped = 0;
    for (unsigned i = 0; i < rig->worker_count; i++)
        dropped += fault_counter_get(
            &fault_counters_link(rig->workers[i].counters, from, to)->dropped[cause]);
    return dropped;
}

uint64_t rig_dropped(struct rig *rig, unsigned from, unsigned to, enum fault_cause cause)
{
    return rig_dropped_at(rig, rig_slot(rig, from), rig_slot(rig, to), cause);
}

uint64_t rig_stray(struct rig *rig, unsigned from, enum fault_cause cause)
{
    return rig_dropped_at(rig, rig_slot(rig, from), FAULT_NO_NODE, cause);
}

uint64_t rig_touched(struct rig *rig, const char *fault)
{
    uint64_t touched = 0;
    for (unsigned i = 0; i < rig->worker_count; i++)
        touched += fault_counter_get(
            &rig->workers[i].counters->touched[fault_plan_fault_slot(rig->plan, fault, NULL)]);
    return touched;
}

void rig_cut(struct rig *rig, unsigned from, unsigned to)
{
    struct ruleset_partition partition = {.name = "p"};
    ruleset_partition_add_link(&partition, rig_name(from), rig_name(to));
    ruleset_add_partition(&rig->ruleset, &partition);
    ruleset_partition_free(&partition);
    rig_apply(rig);
}

void rig_heal(struct rig *rig)
{
    assert_true(ruleset_remove_partition(&rig->ruleset, "p"));
    rig_apply(rig);
}

void rig_add_fault(struct rig *rig, unsigned from, unsigned to, struct ruleset_fault fault)
{
    snprintf(fault.link.from, sizeof(fault.link.from), "%s", rig_name(from));
    snprintf(fault.link.to, sizeof(fault.link.to), "%s", rig_name(to));
    ruleset_add_fault(&rig->ruleset, &fault);
    rig_apply(rig);
}

void rig_remove_fault(struct rig *rig, const char *name)
{
    assert_true(ruleset_remove_fault(&rig->ruleset, name));
    rig_apply(rig);
}

int rig_open_raw(struct rig *rig, unsigned node)
{
    network_enter(&rig->network, node);
    struct sockaddr_ll address = {.sll_family = AF_PACKET,
                                  .sll_protocol = htons(RIG_ETHERTYPE),
                                  .sll_ifindex = (int)if_nametoindex("eth0")};
    int fd = socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, htons(RIG_ETHERTYPE));
    network_leave(&rig->network);
    int buffer = 8 << 20, on = 1;
    assert_int_equal(bind(fd, (const struct sockaddr *)&address, sizeof(address)), 0);
    setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &buffer, sizeof(buffer));
    setsockopt(fd, SOL_PACKET, PACKET_IGNORE_OUTGOING, &on, sizeof(on));
    return fd;
}

void rig_make_frame(unsigned char *frame, const unsigned char *to, uint32_t number, uint32_t bytes)
{
    memcpy(frame, to, 6);
    memset(frame + 6, 0, 6); /* The switch learns nothing from a zero source address. */
    frame[12] = RIG_ETHERTYPE >> 8;
    frame[13] = RIG_ETHERTYPE & 255;
    for (uint32_t i = 0; i < bytes; i++)
        frame[RIG_HEADER + i] = (unsigned char)(i < 4 ? number >> (8 * i) : number * 31 + i * 7);
}

void rig_send_raw_to(int fd, const unsigned char *to, uint32_t number, uint32_t bytes)
{
    unsigned char frame[RIG_HEADER + 9000];
    rig_make_frame(frame, to, number, bytes);
    assert_int_equal(send(fd, frame, RIG_HEADER + bytes, 0), RIG_HEADER + bytes);
}

void rig_send_raw(struct rig *rig, int fd, unsigned to, uint32_t number, uint32_t bytes)
{
    rig_send_raw_to(fd, rig->network.macs[to], number, bytes);
}

int rig_take_raw(int fd, unsigned char *packet, size_t size)
{
    unsigned char frame[RIG_HEADER + 9000];
    ssize_t length = recv(fd, frame, sizeof(frame), 0);
    if (length < RIG_HEADER)
        return -1;
    size_t bytes = (size_t)length - RIG_HEADER;
    memcpy(packet, frame + RIG_HEADER, bytes < size ? bytes : size);
    return (int)bytes;
}

static uint32_t rig_number(const unsigned char *packet)
{
    return packet[0] | (uint32_t)packet[1] << 8 | (uint32_t)packet[2] << 16 |
           (uint32_t)packet[3] << 24;
}

bool rig_take_number(int fd, uint32_t *number)
{
    unsigned char packet[9000], sent[RIG_HEADER + 9000];
    int bytes = rig_take_raw(fd, packet, sizeof(packet));
    if (bytes < 0)
        return false;
    *number = rig_number(packet);
    rig_make_frame(sent, packet, *number, (uint32_t)bytes);
    assert_memory_equal(packet, sent + RIG_HEADER, (size_t)bytes);
    return true;
}

unsigned rig_drain(int fd)
{
    unsigned count = 0;
    for (uint32_t number; rig_take_number(fd, &number);)
        count++;
    return count;
}
