/* Socket filters inject real cuts and real packet loss on a TCP socket.
 *
 * The kernel runs a filter on each incoming segment before TCP sees it. A dropped segment gets no
 * ACK, so the peer retransmits and backs off, and a SYN stays unanswered. Outgoing segments,
 * including retransmissions, are not filtered.
 *
 * A program is compiled once from a plain value, loaded once if the kernel allows it, and attached
 * to any number of sockets. Any thread may use a program, but only one at a time. Compiling and
 * loading allocate, so do them for the first socket that needs the program (usually while a worker
 * settles a new plan) and keep it for the others. Attaching and detaching are one system call each
 * and allocate nothing in user space. A loaded program is shared and attaches in about 1 us.
 * Otherwise the kernel compiles it for each socket, in about 12 us for a cut and 40 us for loss.
 *
 * Functions return 0 or -errno. -EPERM means that the kernel refuses, as some do without
 * CAP_NET_ADMIN in the socket's network namespace. Use only TCP sockets: the loss programs expect a
 * TCP header, and Unix streams are not filtered at all.
 *
 * tests/platform/test_filter.c verifies these statements about the kernel. */
#ifndef SEVER_IO_FILTER_H
#define SEVER_IO_FILTER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proxy/base/address.h"

struct sock_filter;

enum {
    FILTER_SEGMENT_DEFAULT = 1460, /* the segment size on Ethernet, including TCP options */
    FILTER_SEGMENT_MIN = 536,
    FILTER_SEGMENT_PACKET = 65536, /* Treats each packet as one segment, whatever its size. */
};

/* Describes the filter for a connection's incoming segments. If it is all zero, they all pass. */
struct filter_spec {
    bool cut;          /* All segments are dropped. */
    uint32_t loss_ppb; /* the loss probability per segment; RANDOM_PPB_ONE equals a cut */
    /* This is the payload size of a segment. Err on the high side, because a packet with one byte
     * more counts as two segments. 0 selects FILTER_SEGMENT_DEFAULT, and the minimum is
     * FILTER_SEGMENT_MIN. */
    uint32_t segment_bytes;
};

/* Describes the loss of incoming packets from one host. */
struct filter_source {
    struct address host; /* The port is ignored, and ::ffff:a.b.c.d equals a.b.c.d. */
    uint32_t loss_ppb;   /* RANDOM_PPB_ONE equals a cut. */
};

struct filter_program {
    struct sock_filter *code; /* classic BPF */
    uint16_t length;          /* the number of instructions */
    int fd;                   /* the loaded program, or -1 */
};

/* Compiles a filter that loses each segment independently. The kernel may deliver many segments as
 * one packet, and the filter then keeps those before the first lost one. A packet with FIN or RST
 * is kept or dropped whole.
 *
 * The peer sizes its segments by the MSS that this side announces. On loopback that is 64 KiB,
 * unless socket_set_segment_bytes lowered it on the listener or before connect. Lowering it costs a
 * third of the throughput, so do so only if loss is expected. Otherwise set segment_bytes to the
 * real size, which is FILTER_SEGMENT_PACKET on loopback. If 64 KiB segments were treated as many
 * small ones, few would pass whole, and a bulk stream would almost stall. */
void filter_compile(const struct filter_spec *spec, struct filter_program *program);
/* Compiles a filter for a listener that identifies clients by address. Unlisted hosts lose
 * others_ppb, and a host that is listed twice gets the higher loss. Each SYN gets one draw,
 * whatever data it carries. Accepted sockets inherit the program, so detach or replace it there.
 * Any 512 hosts with up to 128 different losses fit. Returns -E2BIG if the program exceeds the
 * kernel's limit, and -EINVAL for an address without a host. */
[[nodiscard]]
int filter_compile_sources(const struct filter_source *sources, size_t count, uint32_t others_ppb,
                           struct filter_program *program);
/* Loads the program with bpf(2), once for all sockets. This fails with -EPERM for an ordinary user
 * and in a user namespace. The program then still works, but attaching it is slower. */
[[nodiscard]]
int filter_load(struct filter_program *program);
/* Frees the program. It remains active on the sockets to which it is attached. */
void filter_free(struct filter_program *program);

/* Replaces the socket's filter immediately. On a listener it applies to new clients, and survives
 * shutdown and another listen. On an unconnected socket it applies to the SYN-ACK. */
[[nodiscard]]
int filter_attach(int fd, const struct filter_program *program);
[[nodiscard]]
int filter_detach(int fd); /* Also returns 0 if the socket has no filter. */
/* Tests on a temporary socket whether filters can be attached. Returns 0 or -errno. */
[[nodiscard]]
int filter_allowed(void);
/* Returns the number of packets that filters and full buffers have dropped on this socket, or
 * -errno. Packets that a loss filter only truncated are not counted. */
int64_t filter_dropped(int fd);

#endif
