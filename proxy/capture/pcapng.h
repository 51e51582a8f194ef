/* Writes Wireshark's file format pcapng (draft-ietf-opsawg-pcapng) block by block into the caller's
 * memory, in this machine's byte order, as the format allows. This code is pure. */
#ifndef SEVER_CAPTURE_PCAPNG_H
#define SEVER_CAPTURE_PCAPNG_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Each function appends one complete block. If the block does not fit, it appends nothing and
 * returns false. Text options are truncated to PCAPNG_TEXT_MAX bytes, and omitted if they are NULL
 * or empty. */
struct pcapng_buffer {
    unsigned char *bytes;
    size_t size, used;
};

enum {
    PCAPNG_TEXT_MAX = 1024,
    /* A packet block is at most this much larger than the packet. */
    PCAPNG_PACKET_OVERHEAD = 32 + 3 + 4 + (4 + PCAPNG_TEXT_MAX) + 8,
};

/* Writes the section header, which is the first block of a file. */
bool pcapng_section(struct pcapng_buffer *buffer, const char *application, const char *comment);

/* Describes an Ethernet interface with nanosecond timestamps. Interfaces are numbered from 0 in the
 * order of their blocks. `filter` is the expression as the user wrote it. */
struct pcapng_interface {
    const char *name, *description, *filter;
    uint32_t snaplen; /* the maximum number of bytes stored per packet */
};
bool pcapng_interface(struct pcapng_buffer *buffer, const struct pcapng_interface *interface);

enum pcapng_direction { PCAPNG_INBOUND = 1, PCAPNG_OUTBOUND = 2 };

struct pcapng_packet {
    uint32_t interface;
    uint64_t time_ns;           /* Unix time */
    const unsigned char *bytes; /* the first `captured` bytes of the packet */
    uint32_t captured, length;
    enum pcapng_direction direction;
    const char *comment;
};
bool pcapng_packet(struct pcapng_buffer *buffer, const struct pcapng_packet *packet);

/* A statistics block may appear anywhere in a file. The last one for each interface is the valid
 * one. */
struct pcapng_statistics {
    uint32_t interface;
    uint64_t time_ns, begun_ns; /* Unix time */
    uint64_t received, dropped; /* all packets so far, and those missing from the file */
    const char *comment;
};
bool pcapng_statistics(struct pcapng_buffer *buffer, const struct pcapng_statistics *statistics);

#endif
