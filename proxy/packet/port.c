/* Theory of operation. When a port has frames, the worker takes a batch, passes each frame to its
 * links, sends the output, and returns the frames to the kernel. A callback handles a bounded
 * number of frames and bytes, because it blocks the loop. Another frame or a reply is likely to
 * follow at once, so the loop busy-polls briefly.
 *
 * Frames that overflowed a port were on no link yet, so they count on the node's link to no node.
 * The kernel's drop counter is read shortly after frames arrive, and never while the port is
 * idle. */
#include <string.h>

#include "proxy/base/log.h"
#include "proxy/base/monotonic.h"
#include "proxy/io/arrival.h"
#include "proxy/io/socket.h"
#include "proxy/packet/internal.h"

enum { ETHERTYPE = 12 };
#define WATCH_RETRY_NS (100 * NS_PER_MS)
#define LOST_AFTER_NS (100 * NS_PER_MS)

static void count_port_drops(struct packet_reader *reader)
{
    uint64_t lost = packet_port_lost(reader->port);
    struct fault_link_counters *counters =
        fault_counters_link(reader->plane->counters, reader->slot, FAULT_NO_NODE);
    relaxed_add(&counters->dropped[FAULT_CAUSE_QUEUE], lost - reader->lost);
    reader->lost = lost;
}

static void on_lost_timer(struct loop_timer *timer)
{
    count_port_drops(loop_container(timer, struct packet_reader, lost_timer));
}

static bool has_ethertype(const unsigned char *bytes, unsigned char high, unsigned char low)
{
    return bytes[ETHERTYPE] == high && bytes[ETHERTYPE + 1] == low;
}

struct packet_view packet_view_of(const struct packet_frame *frame)
{
    struct packet_view view = {.header = frame->header,
                               .bytes = frame->bytes,
                               .length = frame->length,
                               .network = FRAME_HEADER,
                               .segments = 1};
    struct segmenter segmenter;
    uint32_t count = segment_begin(&segmenter, frame->header, frame->bytes, frame->length);
    struct frame parsed = segmenter.frame;
    if (count < 2 &&
        (has_ethertype(frame->bytes, 0x81, 0x00) || has_ethertype(frame->bytes, 0x88, 0xa8)))
        frame_parse(frame->bytes, frame->length, &parsed);
    if (parsed.network)
        view.network = parsed.network;
    view.wire_bytes = frame->length - view.network;
    if (count > 1) {
        view.segments = count;
        view.segmentable = parsed.payload <= PACKET_HEADERS_MAX;
        view.wire_bytes += (count - 1) * (parsed.payload - parsed.network);
    }
    return view;
}

/* Drops a frame that is truncated or lacks an Ethernet header, without parsing it. */
static void drop_unreadable(const struct packet_reader *reader, const struct packet_frame *frame)
{
    bool has_header = frame->length >= FRAME_HEADER;
    struct packet_view view = {.header = frame->header,
                               .bytes = frame->bytes,
                               .length = frame->length,
                               .network = has_header ? FRAME_HEADER : frame->length,
                               .segments = 1};
    packet_drop(reader->plane, reader->slot, FAULT_NO_NODE, &view,
                frame->is_partial ? FAULT_CAUSE_QUEUE : FAULT_CAUSE_DISCARD);
}

const struct packet_frame *packet_reader_frame(const struct packet_reader *reader, unsigned index)
{
    struct packet_plane *plane = reader->plane;
    const struct packet_frame *frame = &plane->frames[index];
    /* The time that the frame waited in the port counts towards its delay. */
    plane->arrived_ns = arrival_time(frame->arrived_ns, plane->taken_wall_ns, plane->taken_ns);
    if (!frame->is_partial && frame->length >= FRAME_HEADER)
        return frame;
    drop_unreadable(reader, frame);
    return NULL;
}

static unsigned take_batch(const struct packet_reader *reader)
{
    struct packet_plane *plane = reader->plane;
    unsigned count = packet_port_take(reader->port, plane->frames, PACKET_BATCH);
    if (count > 0)
        plane->taken_ns = arrival_read_clocks(plane->loop, &plane->taken_wall_ns);
    return count;
}

static void on_event(struct loop_watch *watch, uint32_t events)
{
    struct packet_reader *reader = loop_container(watch, struct packet_watch, watch)->reader;
    struct packet_plane *plane = reader->plane;
    unsigned count = take_batch(reader);
    if (count == 0 && (events & EPOLLERR))
        /* The device is gone or down. Clear the error, or the loop would spin. */
        (void)socket_take_error(watch->fd);
    if (count == 0)
        return;
    reader->take(reader, count);
    packet_plane_settle(plane);
    packet_port_release(reader->port);
    loop_busy_poll(plane->loop);
    if (!reader->lost_timer.loop)
        loop_timer_set(plane->loop, &reader->lost_timer, loop_now_ns(plane->loop) + LOST_AFTER_NS);
}

static void watch_ring(struct packet_reader *reader, enum packet_ring_kind kind)
{
    struct loop *loop = reader->plane->loop;
    struct packet_watch *watch = &reader->watches[kind];
    watch->reader = reader;
    int result =
        loop_watch_add(loop, &watch->watch, packet_port_fd(reader->port, kind), EPOLLIN, on_event);
    if (result == 0)
        return;
    log_warn("cannot watch the port of node slot %u: %s; trying again", reader->slot,
             strerror(-result));
    loop_timer_set(loop, &reader->watch_timer, loop_now_ns(loop) + WATCH_RETRY_NS);
}

static void watch_rings(struct loop_timer *timer)
{
    struct packet_reader *reader = loop_container(timer, struct packet_reader, watch_timer);
    for (int kind = 0; kind < PACKET_RINGS; kind++)
        if (!reader->watches[kind].watch.loop)
            watch_ring(reader, (enum packet_ring_kind)kind);
}

void packet_reader_open(struct packet_reader *reader, struct packet_plane *plane,
                        struct packet_port *port, uint16_t slot, packet_take_fn take)
{
    *reader = (struct packet_reader){.plane = plane,
                                     .port = port,
                                     .slot = slot,
                                     .take = take,
                                     .lost_timer.fn = on_lost_timer,
                                     .watch_timer.fn = watch_rings};
    watch_rings(&reader->watch_timer);
}

static void drop_unread(const struct packet_reader *reader, unsigned index)
{
    const struct packet_frame *frame = packet_reader_frame(reader, index);
    if (!frame)
        return;
    struct packet_view view = packet_view_of(frame);
    packet_drop(reader->plane, reader->slot, FAULT_NO_NODE, &view, FAULT_CAUSE_QUEUE);
}

/* This stops at the first batch with a frame newer than the call, so a busy sender cannot prolong
 * it. */
void packet_reader_drop_unread(struct packet_reader *reader)
{
    uint64_t now_ns = (uint64_t)wall_now_ns(), last_ns = 0;
    while (last_ns <= now_ns) {
        unsigned count = take_batch(reader);
        for (unsigned i = 0; i < count; i++)
            drop_unread(reader, i);
        packet_port_release(reader->port);
        if (count == 0)
            break;
        last_ns = reader->plane->frames[count - 1].arrived_ns;
    }
    count_port_drops(reader);
}

void packet_reader_close(struct packet_reader *reader)
{
    for (int kind = 0; kind < PACKET_RINGS; kind++)
        loop_watch_remove(&reader->watches[kind].watch);
    loop_timer_cancel(&reader->lost_timer);
    loop_timer_cancel(&reader->watch_timer);
}
