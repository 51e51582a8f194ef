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
    FILTER_SEGMENT_DEFAULT = 1460, /* bytes in a segment of Ethernet, TCP's options included */
    FILTER_SEGMENT_MIN = 536,
    FILTER_SEGMENT_PACKET = 65536, /* a packet is one segment, whatever it carries */
};

/* What comes in on a connection. Neither cut nor loss: all of it passes. */
struct filter_spec {
    bool cut;               /* nothing does */
    uint32_t loss_ppb;      /* each segment is lost with this probability; RANDOM_PPB_ONE: a cut */
    uint32_t segment_bytes; /* data in one segment, or a little more, for what has one byte too many
                               counts as two; 0: FILTER_SEGMENT_DEFAULT; at least _MIN */
};

/* What comes in from one host. */
struct filter_source {
    struct address host; /* IPv4 or IPv6; ::ffff:a.b.c.d is a.b.c.d; the port does not matter */
    uint32_t loss_ppb;   /* RANDOM_PPB_ONE: a cut */
};

struct filter_program {
    struct sock_filter *code; /* classic BPF */
    uint16_t length;          /* instructions */
    int fd;                   /* the loaded program; -1: not loaded */
};

/* One segment is one draw. What a segment is, the peer decides by what this side announces: on
 * loopback 64 KiB, unless FILTER_SEGMENT_DEFAULT was set before the connection began (on the
 * listener, or before connect: socket_set_segment_bytes). That takes a third of what loopback
 * carries, so only where a loss is to be expected. Without it, segment_bytes should be what the
 * segments are, FILTER_SEGMENT_PACKET for loopback's: drawn for as if they were Ethernet's, hardly
 * one gets through whole, and a bulk stream nearly stands. The kernel hands over many segments at
 * once, of which then those before the first lost one are kept; what carries FIN or RST is kept or
 * lost as a whole. */
void filter_compile(const struct filter_spec *spec, struct filter_program *program);
/* Compiles a filter for a listener that identifies clients by address. Unlisted hosts lose
 * others_ppb, and a host that is listed twice gets the higher loss. Each SYN gets one draw,
 * whatever data it carries. Accepted sockets inherit the program, so detach or replace it there.
 * Any 512 hosts with up to 128 different losses fit. Returns -E2BIG if the program exceeds the
 * kernel's limit, and -EINVAL for an address without a host. */
int filter_compile_sources(const struct filter_source *sources, size_t count, uint32_t others_ppb,
                           struct filter_program *program);
/* Hands the program to the kernel once for all sockets, by bpf(2). Without it (-EPERM for an
 * ordinary user and inside a user namespace) the program works all the same, but attaching is
 * slower. */
int filter_load(struct filter_program *program);
/* What is attached stays attached. */
void filter_free(struct filter_program *program);

/* Replaces the socket's filter immediately. On a listener it applies to new clients, and survives
 * shutdown and another listen. On an unconnected socket it applies to the SYN-ACK. */
int filter_attach(int fd, const struct filter_program *program);
int filter_detach(int fd); /* 0 also when there is none */
/* Whether filters can be attached here, tried on a socket of its own: 0 or -errno. */
int filter_allowed(void);
/* Packets that were dropped on this socket since it began, by filters and by full buffers; -errno
 * when unknown. A packet that loss has shortened is not among them. */
int64_t filter_dropped(int fd);

#endif
