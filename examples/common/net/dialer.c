/* Dials another node, and dials again when the connection fails.
 *
 *   DOWN --redial timer--> CONNECTING --writable--> UP --error, end or timeout--> DOWN
 *
 * During a partition the kernel retransmits at ever longer intervals, and later delivers outdated
 * messages. So a connection that makes no progress is closed, and its queued data is dropped. The
 * delay before redialling grows exponentially from 10 to 200 ms, with jitter. This finds a healed
 * network quickly without flooding a dead node. */
#include <errno.h>
#include <sys/socket.h>
#include <unistd.h>

#include "examples/common/net/peers.h"
#include "proxy/base/monotonic.h"
#include "proxy/io/socket.h"

enum { REDIAL_FIRST_MS = 10, REDIAL_DOUBLINGS = 4, REDIAL_MAX_MS = 200 };

void dialer_close(struct dialer *dialer, bool reset)
{
    if (dialer->watch.loop) {
        int fd = dialer->watch.fd;
        loop_watch_remove(&dialer->watch);
        if (reset)
            socket_close_reset(fd);
        else
            close(fd);
        if (dialer->peers->handler->closed)
            dialer->peers->handler->closed(dialer);
    }
    loop_timer_cancel(&dialer->timer);
    bytes_free(&dialer->out);
    bytes_free(&dialer->in);
    dialer->begun = dialer->takes_parts = false;
    dialer->sent = dialer->acknowledged = 0;
    dialer->state = NODE_LINK_DOWN;
}

static void redial(struct dialer *dialer, const char *why)
{
    struct peers *peers = dialer->peers;
    if (dialer->state == NODE_LINK_UP) /* Only the first failure in a row is logged by default. */
        log_write(dialer->redials ? LOG_LEVEL_DEBUG : LOG_LEVEL_INFO,
                  "%s: connection to %s closed: %s", peers->options->id,
                  peers->nodes[dialer->node].name, why);
    dialer_close(dialer, peers->handler->resets);
    uint64_t delay_ns = NS_PER_MS * (dialer->redials > REDIAL_DOUBLINGS
                                         ? REDIAL_MAX_MS
                                         : (uint64_t)REDIAL_FIRST_MS << dialer->redials);
    uint64_t jitter_ns = random_below(random_next(&peers->random), delay_ns / 2);
    dialer->redials++;
    loop_timer_set(peers->loop, &dialer->timer, loop_now_ns(peers->loop) + delay_ns - jitter_ns);
}

bool dialer_count_frame(struct dialer *dialer)
{
    bool alone = dialer->sent++ == dialer->acknowledged;
    if (alone)
        dialer->progress_ns = loop_now_ns(dialer->peers->loop);
    return alone;
}

void dialer_write(struct dialer *dialer)
{
    struct bytes *out = &dialer->out;
    bool (*refill)(struct dialer *) = dialer->peers->handler->refill;
    while (bytes_length(out) || (refill && refill(dialer))) {
        ssize_t sent = send(dialer->watch.fd, bytes_get(out), bytes_length(out), MSG_NOSIGNAL);
        if (sent < 0 && errno == EINTR)
            continue;
        if (sent < 0 && errno == EAGAIN)
            break;
        if (sent < 0) {
            redial(dialer, strerror(errno));
            return;
        }
        if (refill && dialer->begun) /* A single large frame is not acknowledged until it ends. */
            dialer->progress_ns = loop_now_ns(dialer->peers->loop);
        dialer->peers->sent_bytes += (uint64_t)sent;
        bytes_consume(out, (size_t)sent);
        dialer->begun = bytes_length(out) > 0;
    }
    loop_watch_modify(&dialer->watch, EPOLLIN | (bytes_length(out) ? EPOLLOUT : 0u));
}

/* Returns NULL, or the reason why the connection has failed. */
static const char *read_acknowledgements(struct dialer *dialer)
{
    struct peers *peers = dialer->peers;
    ssize_t got = net_receive(dialer->watch.fd, &dialer->in);
    if (got <= 0)
        return got == -EAGAIN ? NULL : got ? strerror((int)-got) : "the other side closed it";
    peers->received_bytes += (uint64_t)got;
    for (size_t used;; bytes_consume(&dialer->in, used)) {
        struct frame frame;
        const char *problem = NULL;
        if (frame_read(bytes_get(&dialer->in), bytes_length(&dialer->in), &frame, &used,
                       &problem) <= 0)
            return problem;
        if (frame.kind != FRAME_ACK || frame.received > dialer->sent)
            return "it sent an unexpected frame";
        dialer->takes_parts = dialer->takes_parts || frame.received == 0;
        if (frame.received <= dialer->acknowledged)
            continue;
        if (peers->handler->acknowledged)
            peers->handler->acknowledged(dialer, frame.received);
        dialer->acknowledged = frame.received;
        dialer->progress_ns = loop_now_ns(peers->loop);
        dialer->redials = 0;
    }
}

/* Returns NULL, or the reason why the connection has failed. */
static const char *finish_connecting(struct dialer *dialer)
{
    struct peers *peers = dialer->peers;
    int code = socket_take_error(dialer->watch.fd);
    if (code)
        return strerror(-code);
    dialer->state = NODE_LINK_UP;
    socket_set_nodelay(dialer->watch.fd);
    log_debug("%s: connected to %s", peers->options->id, peers->nodes[dialer->node].name);
    dialer_count_frame(dialer);
    frame_write_hello(&dialer->out, peers->options->id, peers->cluster, peers->address);
    peers->handler->connected(dialer);
    return NULL;
}

static void dialer_ready(struct loop_watch *watch, uint32_t events)
{
    struct dialer *dialer = loop_container(watch, struct dialer, watch);
    const char *problem = NULL;
    if (dialer->state == NODE_LINK_CONNECTING)
        problem = finish_connecting(dialer);
    else if (events & (EPOLLIN | EPOLLERR | EPOLLHUP))
        problem = read_acknowledgements(dialer);
    if (problem)
        redial(dialer, problem);
    else
        dialer_write(dialer);
}

static void dial(struct dialer *dialer)
{
    struct peers *peers = dialer->peers;
    struct address source = peers->options->peer_address;
    address_set_port(&source, 0);
    int fd = socket_connect(&peers->nodes[dialer->node].address, &source, NULL);
    if (fd < 0) {
        redial(dialer, strerror(-fd));
    } else if (loop_watch_add(peers->loop, &dialer->watch, fd, EPOLLOUT, dialer_ready)) {
        close(fd);
        redial(dialer, "the socket can't be polled");
    } else {
        dialer->state = NODE_LINK_CONNECTING;
        dialer->progress_ns = loop_now_ns(peers->loop);
        loop_timer_set(peers->loop, &dialer->timer, dialer->progress_ns + peers->timeout_ns);
    }
}

/* Connecting has the shorter timeout, because the kernel waits a second to repeat a lost SYN. */
static void dialer_timer(struct loop_timer *timer)
{
    struct dialer *dialer = loop_container(timer, struct dialer, timer);
    struct loop *loop = dialer->peers->loop;
    bool connecting = dialer->state == NODE_LINK_CONNECTING;
    bool waiting = connecting || dialer->sent > dialer->acknowledged;
    uint64_t now = loop_now_ns(loop), timeout = dialer->peers->timeout_ns * (connecting ? 1 : 2);
    if (dialer->state == NODE_LINK_DOWN)
        dial(dialer);
    else if (waiting && now >= dialer->progress_ns + timeout)
        redial(dialer, "the peer did not acknowledge any data");
    else
        loop_timer_set(loop, timer, waiting ? dialer->progress_ns + timeout : now + timeout / 4);
}

void dialer_open(struct peers *peers, uint8_t node)
{
    peers->dialers[node] = (struct dialer){.peers = peers, .node = node, .timer.fn = dialer_timer};
    loop_timer_set(peers->loop, &peers->dialers[node].timer, 0);
}
