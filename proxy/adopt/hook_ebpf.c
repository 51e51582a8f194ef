/* Implements a hook as two eBPF programs on the device (tcx, Linux 6.6). Packet sockets see
 * incoming frames before any program does, so a frame of either direction is shown to them by
 * redirecting it to the device's ingress, which then drops it.
 *
 *     mark          egress                       ingress
 *     passed out    goes on
 *     passed in     to the ingress               goes on
 *     taken                                      dropped
 *     renew, end    sets the lease, dropped
 *     any other     under a lease: taken, to the ingress
 *
 * A packet socket cannot receive a tunnel's GSO packet or one above 64 KiB. Such packets take a
 * detour through lo, for which the kernel segments them, and a third program there sends them back.
 *
 * One hash map holds the lease's expiry and the known addresses, of which the device's own has the
 * value 1. The instructions are written out here, so that the build needs no eBPF compiler. */
#include <assert.h>
#include <errno.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <linux/bpf.h>
#include <linux/if_ether.h>

#include "proxy/adopt/hook.h"
#include "proxy/adopt/space.h"
#include "proxy/base/kernel.h"
#include "proxy/base/text.h"

/* These constants are missing from the oldest supported kernel headers. */
enum { ATTACH_INGRESS = 46, ATTACH_EGRESS = 47, ATTACH_FIRST = 1 << 3 };
enum { VERDICT_NEXT = -1, VERDICT_DROP = 2 };

enum { R0, R1, R2, R3, R4, FRAME = BPF_REG_6, MARK, LEASE, NOW, STACK };
enum { IPV4_PROTOCOL = FRAME_HEADER + 9 };
enum { KEY = -8, LEASE_KEY = -1, CODE_MAX = 160 };
enum label { ADDRESSES, TAKE, PROTOCOL, DETOUR, SHOW, UNMARK, PASS, RENEW, END, DROP, LABELS };

struct ebpf_hook {
    struct hook hook;
    int map, links[PACKET_DIRECTIONS], detour;
    uint64_t known[PACKET_CABLES_MAX];
    size_t known_count;
};

struct program {
    struct bpf_insn code[CODE_MAX];
    int length, labels[LABELS];
    int map, index;
};

static void put(struct program *to, unsigned code, unsigned target, unsigned source, int offset,
                int32_t value)
{
    assert(to->length < CODE_MAX);
    to->code[to->length++] =
        (struct bpf_insn){(uint8_t)code, target & 15, source & 15, (int16_t)offset, value};
}

static void set(struct program *to, unsigned target, int32_t value)
{
    put(to, BPF_ALU64 | BPF_MOV | BPF_K, target, 0, 0, value);
}

static void copy(struct program *to, unsigned target, unsigned source, int32_t plus)
{
    put(to, BPF_ALU64 | BPF_MOV | BPF_X, target, source, 0, 0);
    if (plus)
        put(to, BPF_ALU64 | BPF_ADD, target, 0, 0, plus);
}

static void call(struct program *to, enum bpf_func_id function)
{
    put(to, BPF_JMP | BPF_CALL, 0, 0, 0, (int32_t)function);
}

static void end_with(struct program *to, int verdict)
{
    set(to, R0, verdict);
    put(to, BPF_JMP | BPF_EXIT, 0, 0, 0, 0);
}

static void place(struct program *to, enum label label)
{
    to->labels[label] = to->length;
}

/* Emits a jump that depends on the mark. Its offset holds the label until `load` resolves it. */
static void if_marked(struct program *to, enum packet_direction direction, enum hook_mark kind,
                      enum label label)
{
    put(to, BPF_JMP | BPF_JEQ | BPF_K, MARK, 0, (int)label,
        (int32_t)hook_mark(to->index, direction, kind));
}

static void set_mark(struct program *to, uint32_t mark)
{
    set(to, MARK, (int32_t)mark);
    put(to, BPF_STX | BPF_MEM | BPF_W, FRAME, MARK, offsetof(struct __sk_buff, mark), 0);
}

static void look_up(struct program *to, enum label missing)
{
    put(to, BPF_LD | BPF_DW, R1, BPF_PSEUDO_MAP_FD, 0, to->map);
    put(to, 0, 0, 0, 0, 0);
    copy(to, R2, STACK, KEY);
    call(to, BPF_FUNC_map_lookup_elem);
    put(to, BPF_JMP | BPF_JEQ | BPF_K, R0, 0, (int)missing, 0);
}

/* Emits code that loads the key from the frame, at the offset in R2. */
static void read_key(struct program *to, int size)
{
    put(to, BPF_ST | BPF_MEM | BPF_DW, STACK, 0, KEY, 0);
    copy(to, R1, FRAME, 0);
    copy(to, R3, STACK, KEY);
    set(to, R4, size);
    call(to, BPF_FUNC_skb_load_bytes);
}

static void take_unless_known(struct program *to, int offset)
{
    set(to, R2, offset);
    read_key(to, FRAME_MAC);
    look_up(to, TAKE);
}

/* Leaves the byte in R1. It is 0 if the frame is too short. */
static void read_byte(struct program *to, int offset)
{
    set(to, R2, offset);
    read_key(to, 1);
    put(to, BPF_LDX | BPF_MEM | BPF_B, R1, STACK, KEY, 0);
}

static void pass_neighbour_discovery(struct program *to)
{
    put(to, BPF_LDX | BPF_MEM | BPF_W, R1, FRAME, offsetof(struct __sk_buff, protocol), 0);
    put(to, BPF_JMP | BPF_JEQ | BPF_K, R1, 0, PASS, htons(ETH_P_ARP));
    put(to, BPF_JMP | BPF_JNE | BPF_K, R1, 0, ADDRESSES, htons(ETH_P_IPV6));
    read_byte(to, HOOK_IPV6_PROTOCOL);
    put(to, BPF_JMP | BPF_JNE | BPF_K, R1, 0, ADDRESSES, IPPROTO_ICMPV6);
    read_byte(to, HOOK_ICMPV6_TYPE);
    put(to, BPF_JMP | BPF_JEQ | BPF_K, R1, 0, PASS, HOOK_SOLICITATION);
    put(to, BPF_JMP | BPF_JEQ | BPF_K, R1, 0, PASS, HOOK_ADVERTISEMENT);
    place(to, ADDRESSES);
}

static void redirect(struct program *to, int index, int flags)
{
    set(to, R1, index);
    set(to, R2, flags);
    call(to, BPF_FUNC_redirect);
    put(to, BPF_JMP | BPF_EXIT, 0, 0, 0, 0);
}

static void read_mark(struct program *to)
{
    copy(to, FRAME, R1, 0);
    put(to, BPF_LDX | BPF_MEM | BPF_W, MARK, FRAME, offsetof(struct __sk_buff, mark), 0);
}

static void write_detour(struct program *to)
{
    put(to, BPF_LDX | BPF_MEM | BPF_W, R1, FRAME, offsetof(struct __sk_buff, gso_size), 0);
    put(to, BPF_JMP | BPF_JEQ | BPF_K, R1, 0, SHOW, 0);
    put(to, BPF_LDX | BPF_MEM | BPF_W, R1, FRAME, offsetof(struct __sk_buff, len), 0);
    put(to, BPF_JMP | BPF_JGT | BPF_K, R1, 0, DETOUR, UINT16_MAX);
    put(to, BPF_LDX | BPF_MEM | BPF_W, R1, FRAME, offsetof(struct __sk_buff, protocol), 0);
    set(to, R2, IPV4_PROTOCOL);
    put(to, BPF_JMP | BPF_JEQ | BPF_K, R1, 0, PROTOCOL, htons(ETH_P_IP));
    set(to, R2, HOOK_IPV6_PROTOCOL);
    place(to, PROTOCOL);
    read_key(to, 1);
    put(to, BPF_LDX | BPF_MEM | BPF_B, R1, STACK, KEY, 0);
    put(to, BPF_JMP | BPF_JEQ | BPF_K, R1, 0, SHOW, IPPROTO_TCP);
    place(to, DETOUR);
    redirect(to, HOOK_LOOPBACK, 0);
}

static void write_return_path(struct program *to)
{
    read_mark(to);
    if_marked(to, PACKET_OUT, HOOK_TAKEN, SHOW);
    if_marked(to, PACKET_IN, HOOK_TAKEN, SHOW);
    end_with(to, VERDICT_NEXT);
    place(to, SHOW);
    redirect(to, to->index, BPF_F_INGRESS);
}

static void write_beginning(struct program *to, enum packet_direction direction)
{
    read_mark(to);
    if_marked(to, direction, HOOK_PASSED, UNMARK);
    if (direction == PACKET_OUT)
        if_marked(to, PACKET_IN, HOOK_PASSED, SHOW);
    if_marked(to, PACKET_OUT, HOOK_TAKEN, DROP);
    if_marked(to, PACKET_IN, HOOK_TAKEN, DROP);
    put(to, BPF_ST | BPF_MEM | BPF_DW, STACK, 0, KEY, LEASE_KEY);
    look_up(to, PASS);
    copy(to, LEASE, R0, 0);
    call(to, BPF_FUNC_ktime_get_ns);
    copy(to, NOW, R0, 0);
    for (enum packet_direction either = 0; either < PACKET_DIRECTIONS; either++) {
        if_marked(to, either, HOOK_RENEW, RENEW);
        if_marked(to, either, HOOK_END, END);
    }
    put(to, BPF_LDX | BPF_MEM | BPF_DW, R1, LEASE, 0, 0);
    put(to, BPF_JMP | BPF_JGE | BPF_X, NOW, R1, PASS, 0);
    if (direction == PACKET_OUT) {
        pass_neighbour_discovery(to);
        take_unless_known(to, 0);
        put(to, BPF_LDX | BPF_MEM | BPF_DW, R1, R0, 0, 0);
        put(to, BPF_JMP | BPF_JNE | BPF_K, R1, 0, TAKE, 0);
        take_unless_known(to, FRAME_MAC);
        end_with(to, VERDICT_NEXT);
    }
}

static void write_ends(struct program *to, enum packet_direction direction)
{
    place(to, TAKE);
    set_mark(to, hook_mark(to->index, direction, HOOK_TAKEN));
    write_detour(to);
    place(to, SHOW);
    redirect(to, to->index, BPF_F_INGRESS);
    place(to, UNMARK);
    set_mark(to, 0);
    place(to, PASS);
    end_with(to, VERDICT_NEXT);
    place(to, RENEW);
    put(to, BPF_ALU64 | BPF_ADD, NOW, 0, 0, HOOK_LEASE_NS);
    place(to, END);
    put(to, BPF_STX | BPF_MEM | BPF_DW, LEASE, NOW, 0, 0);
    place(to, DROP);
    end_with(to, VERDICT_DROP);
}

/* --- wrappers for bpf(2), whose unused attributes must be zero --- */

[[nodiscard]]
static int call_bpf(enum bpf_cmd command, union bpf_attr *attributes)
{
    long result = syscall(SYS_bpf, command, attributes, sizeof(*attributes));
    return result < 0 ? -errno : (int)result;
}

[[nodiscard]]
static int load(struct program *program)
{
    union bpf_attr attributes;
    for (int i = 0; i < program->length; i++) {
        struct bpf_insn *step = &program->code[i];
        unsigned what = BPF_OP(step->code);
        if (BPF_CLASS(step->code) == BPF_JMP && what != BPF_CALL && what != BPF_EXIT)
            step->off = (int16_t)(program->labels[step->off] - i - 1);
    }
    memset(&attributes, 0, sizeof(attributes));
    attributes.prog_type = BPF_PROG_TYPE_SCHED_CLS;
    attributes.insns = (uintptr_t)program->code;
    attributes.insn_cnt = (uint32_t)program->length;
    attributes.license = (uintptr_t)"";
    memcpy(attributes.prog_name, "sever", sizeof("sever"));
    return call_bpf(BPF_PROG_LOAD, &attributes);
}

[[nodiscard]]
static int create_map(void)
{
    union bpf_attr attributes;
    memset(&attributes, 0, sizeof(attributes));
    attributes.map_type = BPF_MAP_TYPE_HASH;
    attributes.key_size = attributes.value_size = sizeof(uint64_t);
    attributes.max_entries = PACKET_CABLES_MAX + 1;
    return call_bpf(BPF_MAP_CREATE, &attributes);
}

/* Stores a map entry, or deletes it if `value` is NULL. */
[[nodiscard]]
static int store(int map, uint64_t key, const uint64_t *value)
{
    union bpf_attr attributes;
    memset(&attributes, 0, sizeof(attributes));
    attributes.map_fd = (uint32_t)map;
    attributes.key = (uintptr_t)&key;
    attributes.value = (uintptr_t)value;
    return call_bpf(value ? BPF_MAP_UPDATE_ELEM : BPF_MAP_DELETE_ELEM, &attributes);
}

/* Attaches the program to a device in the current namespace. Returns the BPF link, or -errno. */
[[nodiscard]]
static int attach(struct program *program, int index, enum packet_direction direction)
{
    union bpf_attr attributes;
    int loaded = load(program);
    if (loaded < 0)
        return loaded;
    memset(&attributes, 0, sizeof(attributes));
    attributes.link_create.prog_fd = (uint32_t)loaded;
    attributes.link_create.target_ifindex = (uint32_t)index;
    attributes.link_create.attach_type = direction == PACKET_OUT ? ATTACH_EGRESS : ATTACH_INGRESS;
    attributes.link_create.flags = ATTACH_FIRST;
    int link = call_bpf(BPF_LINK_CREATE, &attributes);
    close(loaded);
    return link;
}

/* --- the hook_method interface --- */

static int attach_all(void *context)
{
    struct ebpf_hook *hook = context;
    for (enum packet_direction direction = 0; direction < PACKET_DIRECTIONS; direction++) {
        struct program program = {.map = hook->map, .index = hook->hook.places[direction].taken_at};
        write_beginning(&program, direction);
        write_ends(&program, direction);
        hook->links[direction] = attach(&program, program.index, direction);
        if (hook->links[direction] < 0)
            return hook->links[direction];
    }
    struct program back = {.index = hook->hook.places[PACKET_IN].shown_on};
    write_return_path(&back);
    hook->detour = attach(&back, HOOK_LOOPBACK, PACKET_IN);
    return hook->detour < 0 ? hook->detour : 0;
}

static void destroy(struct hook *base)
{
    struct ebpf_hook *hook = (struct ebpf_hook *)base;
    kernel_close(&hook->links[PACKET_OUT]);
    kernel_close(&hook->links[PACKET_IN]);
    kernel_close(&hook->detour);
    kernel_close(&hook->map);
    free(hook);
}

[[nodiscard]]
static int create(const struct hook_request *request, struct hook **out, struct error *error)
{
    const struct hook_place place = {request->space, request->device->index,
                                     request->device->index};
    uint64_t lease_ns = request->at_once ? monotonic_now_ns() + HOOK_LEASE_NS : 0;
    struct ebpf_hook *hook = memory_allocate(sizeof(*hook));
    *hook = (struct ebpf_hook){.hook = {&hook_by_ebpf, {place, place}, {place, place}},
                               .map = create_map(),
                               .links = {-1, -1},
                               .detour = -1};
    int result = hook->map < 0 ? hook->map : store(hook->map, (uint64_t)LEASE_KEY, &lease_ns);
    if (result == 0)
        result = space_run(request->space, attach_all, hook);
    if (result) {
        destroy(&hook->hook);
        return error_set(error, result,
                         "cannot attach an eBPF program to %s: %s (see severctl doctor)",
                         request->device->name, strerror(-result));
    }
    *out = &hook->hook;
    return 0;
}

static bool contains(const uint64_t *keys, size_t count, uint64_t key)
{
    for (size_t i = 0; i < count; i++)
        if (keys[i] == key)
            return true;
    return false;
}

static void set_addresses(struct hook *base, const struct packet_cables *cables,
                          const unsigned char *own)
{
    struct ebpf_hook *hook = (struct ebpf_hook *)base;
    uint64_t known[PACKET_CABLES_MAX] = {0};
    for (size_t i = 0; i < cables->count; i++)
        memcpy(&known[i], hook_known_mac(cables, i), FRAME_MAC);
    for (size_t i = 0; i < hook->known_count; i++)
        if (!contains(known, cables->count, hook->known[i]))
            (void)store(hook->map, hook->known[i], NULL);
    for (size_t i = 0; i < cables->count; i++) {
        uint64_t is_own = memcmp(&known[i], own, FRAME_MAC) == 0;
        if (known[i] && (is_own || !contains(hook->known, hook->known_count, known[i])) &&
            store(hook->map, known[i], &is_own) < 0)
            known[i] = 0; /* The next call tries again. */
    }
    memcpy(hook->known, known, sizeof(known));
    hook->known_count = cables->count;
}

/* Tries to attach to the nonexistent device 0. A kernel with tcx reports ENODEV. */
[[nodiscard]]
static int probe(void)
{
    struct program program = {0};
    end_with(&program, VERDICT_NEXT);
    int result = attach(&program, 0, PACKET_IN);
    return result == -ENODEV ? 0 : result == -EINVAL ? -EOPNOTSUPP : result;
}

const struct hook_method hook_by_ebpf = {"ebpf", probe, create, set_addresses, NULL, NULL, destroy};
