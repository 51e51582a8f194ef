#include "tests/unit/proxy/packet/reader.h"

const struct packet_frame *reader_next(struct reader *reader)
{
    if (reader->next == reader->count) {
        packet_port_release(reader->port);
        reader->next = 0;
        reader->count = packet_port_take(reader->port, reader->frames, 16);
    }
    return reader->next < reader->count ? &reader->frames[reader->next++] : NULL;
}

bool reader_await(const struct reader *reader, int timeout_ms)
{
    struct pollfd polled[PACKET_RINGS];
    for (int kind = 0; kind < PACKET_RINGS; kind++)
        polled[kind] = (struct pollfd){
            .fd = packet_port_fd(reader->port, (enum packet_ring_kind)kind), .events = POLLIN};
    return poll(polled, PACKET_RINGS, timeout_ms) > 0;
}
