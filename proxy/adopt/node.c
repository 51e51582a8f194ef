/* Runs the thread of an adopted node. The thread surveys the namespace when it is replaced, when
 * the kernel reports a change, and periodically, to retry and to refresh the host's addresses. */
#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/un.h>

#include "proxy/adopt/follow.h"
#include "proxy/adopt/forwarded.h"
#include "proxy/adopt/internal.h"
#include "proxy/adopt/space.h"
#include "proxy/base/kernel.h"
#include "proxy/io/slice.h"
#include "proxy/packet/bypass.h"

#define SURVEY_NS (5 * NS_PER_S)
#define RETRY_NS NS_PER_S
#define CHANGES                                                                                    \
    (RTMGRP_LINK | RTMGRP_IPV4_IFADDR | RTMGRP_IPV6_IFADDR | RTMGRP_IPV4_ROUTE | RTMGRP_IPV6_ROUTE)

/* Holds the private state of a node's thread. */
struct watch {
    struct adopted *node;
    struct follow follow;
    unsigned moves;
    int claim, changes;    /* These sockets and `route` belong to the node's namespace. */
    struct nl_sock *route; /* NULL while there is no namespace */
    uint64_t survey_ns;
    struct error problem;
    int sock_diag_fd; /* The node's own socket cannot be shared with the control thread. */
    struct forwarded forwarded;
};

static void set_diagnosis(struct adopted *node, int fd)
{
    pthread_mutex_lock(&node->adoption->lock);
    kernel_close(&node->sock_diag_fd);
    node->sock_diag_fd = fd;
    pthread_mutex_unlock(&node->adoption->lock);
}

static void leave_space(struct watch *watch)
{
    adopted_drop_devices(watch->node);
    set_diagnosis(watch->node, -1);
    kernel_close(&watch->sock_diag_fd);
    kernel_close(&watch->claim);
    kernel_close(&watch->changes);
    nl_socket_free(watch->route);
    watch->route = NULL;
}

/* Two hooks on one device would each forward every frame. A name in the namespace prevents that
 * across all severd processes, and is released when its owner exits. */
[[nodiscard]]
static int claim(struct watch *watch)
{
    static const struct sockaddr_un name = {AF_UNIX, "\0sever-adopted"};
    socklen_t length = (socklen_t)(sizeof(name.sun_family) + 1 + strlen(name.sun_path + 1));
    watch->claim = space_socket(watch->follow.space, AF_UNIX, SOCK_STREAM, 0);
    if (watch->claim < 0)
        return watch->claim;
    return bind(watch->claim, (const struct sockaddr *)&name, length) ? -errno : 0;
}

[[nodiscard]]
static int enter_space(struct watch *watch, struct error *error)
{
    int space = watch->follow.space, result = claim(watch);
    if (result == 0 && (watch->changes = space_netlink_fd(space, NETLINK_ROUTE, CHANGES)) < 0)
        result = watch->changes;
    if (result == 0 && (result = space_netlink(space, NETLINK_ROUTE, &watch->route)) == 0) {
        set_diagnosis(watch->node, space_netlink_fd(space, NETLINK_SOCK_DIAG, 0));
        return 0;
    }
    leave_space(watch);
    if (result == -EADDRINUSE)
        return error_set(error, -EEXIST,
                         "its network is already adopted, by another severd or as another node: if "
                         "containers share a network, adopt only one of them");
    return error_set(error, result, "cannot enter its namespace: %s%s", strerror(-result),
                     result == -EPERM ? SPACE_ADVICE : "");
}

static void note_host(struct adoption *adoption)
{
    struct packet_key *host;
    size_t count = survey_host(&host);
    if (count == 0)
        return;
    pthread_mutex_lock(&adoption->lock);
    adoption->stale |=
        count != adoption->host_count || memcmp(host, adoption->host, count * sizeof(*host)) != 0;
    free(adoption->host);
    adoption->host = host;
    adoption->host_count = count;
    pthread_mutex_unlock(&adoption->lock);
}

static void survey_space(struct watch *watch)
{
    struct survey survey;
    struct adopted *node = watch->node;
    watch->problem = (struct error){0};
    if (watch->follow.space < 0 || (!watch->route && enter_space(watch, &watch->problem)) ||
        survey_take(watch->follow.space, watch->route, &survey, &watch->problem))
        return;
    struct hook_request request = {
        .space = watch->follow.space, .route = watch->route, .pid = watch->follow.pid};
    request.clustered = node->adoption->options.clustered;
    request.at_once = node->has_faults;
    (void)adopted_set_devices(node, &survey, request, &watch->problem);
    note_host(node->adoption);
}

static void check_forwarding(struct watch *watch)
{
    if (!watch->node->adoption->options.clustered || !watch->node->has_faults || !watch->route)
        return;
    if (watch->sock_diag_fd < 0)
        watch->sock_diag_fd = space_netlink_fd(watch->follow.space, NETLINK_SOCK_DIAG, 0);
    uint16_t port = forwarded_find(&watch->forwarded, watch->sock_diag_fd);
    if (port)
        watch->node->suspected = bypass_of(BYPASS_FORWARDED, port);
}

static void report(const struct watch *watch)
{
    struct adopted *node = watch->node;
    const struct follow *follow = &watch->follow;
    enum adopted_state state = !follow->running      ? ADOPTED_STOPPED
                               : watch->problem.code ? ADOPTED_FAILED
                                                     : ADOPTED_RUNNING;
    pthread_mutex_lock(&node->adoption->lock);
    node->adoption->stale |= memcmp(&node->ports, &follow->ports, sizeof(node->ports)) != 0;
    node->ports = follow->ports;
    bool news = node->adoption->stale || node->state != state || follow->gone;
    node->state = state;
    node->problem = watch->problem;
    node->pid = follow->pid;
    node->relayed = follow->relayed;
    node->gone = follow->gone;
    memcpy(node->id, follow->id, sizeof(node->id));
    pthread_mutex_unlock(&node->adoption->lock);
    if (news)
        adoption_wake(node->adoption);
}

/* Waits for an event or the timeout. Returns false if the thread should exit. */
static bool await_change(struct watch *watch, int wait_ms)
{
    char ignored;
    struct pollfd fds[] = {{.fd = watch->node->stop, .events = POLLIN},
                           {.fd = watch->changes, .events = POLLIN},
                           {.fd = watch->follow.process, .events = POLLIN},
                           {.fd = watch->follow.mounts, .events = POLLPRI},
                           {.fd = watch->follow.call.fd, .events = POLLIN}};
    poll(fds, sizeof(fds) / sizeof(fds[0]), wait_ms);
    while (fds[1].revents &&
           (recv(watch->changes, &ignored, 1, MSG_DONTWAIT) > 0 || errno == ENOBUFS))
        watch->survey_ns = 0;
    return !fds[0].revents;
}

static bool take_turn(struct watch *watch)
{
    int wait_ms = follow_step(&watch->follow, watch->node->has_faults);
    if (watch->moves != watch->follow.moves) {
        leave_space(watch);
        watch->moves = watch->follow.moves;
        watch->survey_ns = 0;
    }
    if (monotonic_now_ns() >= watch->survey_ns) {
        survey_space(watch);
        watch->survey_ns = monotonic_now_ns() + (watch->problem.code ? RETRY_NS : SURVEY_NS);
    }
    check_forwarding(watch);
    report(watch);
    return !watch->follow.gone && await_change(watch, wait_ms);
}

static void await_devices(struct adopted *node)
{
    struct adoption *adoption = node->adoption;
    pthread_mutex_lock(&adoption->lock);
    while (node->devices)
        pthread_cond_wait(&adoption->changed, &adoption->lock);
    pthread_mutex_unlock(&adoption->lock);
}

static void *node_main(void *context)
{
    struct adopted *node = context;
    struct watch watch = {.node = node, .claim = -1, .changes = -1, .sock_diag_fd = -1};
    (void)slice_shorten(); /* This thread races with the start of a container. */
    if (follow_begin(&watch.follow, &node->target, node->stop, &watch.problem))
        report(&watch);
    else
        while (take_turn(&watch))
            ;
    adopted_drop_devices(node);
    await_devices(node);
    leave_space(&watch);
    follow_end(&watch.follow);
    pthread_mutex_lock(&node->adoption->lock);
    node->ended = true;
    pthread_mutex_unlock(&node->adoption->lock);
    adoption_wake(node->adoption);
    return NULL;
}

int adopted_start(struct adoption *adoption, const struct target *target, struct error *error)
{
    if (adoption->count == TARGETS_MAX)
        return error_set(error, -E2BIG, "at most %d nodes can be adopted", TARGETS_MAX);
    struct adopted *node = memory_allocate(sizeof(*node));
    *node = (struct adopted){.adoption = adoption,
                             .target = *target,
                             .stop = eventfd(0, EFD_CLOEXEC),
                             .reported_state = ADOPTED_RUNNING,
                             .sock_diag_fd = -1};
    int result = node->stop < 0 ? errno : pthread_create(&node->thread, NULL, node_main, node);
    if (result == 0) {
        adoption->nodes[adoption->count++] = node;
        return 0;
    }
    kernel_close(&node->stop);
    free(node);
    return error_set(error, -EIO, "cannot start a thread for it: %s", strerror(result));
}

void adopted_stop(struct adopted *node)
{
    node->stopped = true;
    eventfd_write(node->stop, 1);
}

void adopted_destroy(struct adopted *node)
{
    pthread_join(node->thread, NULL);
    kernel_close(&node->stop);
    free(node);
}
