/* Theory of operation. A single-threaded loop waits for a request, for a node init to exit, for a
 * node to bring its device up again, or for the host to replace a file of the resolver.
 *
 * The supervisor runs while severd holds the other end of the control socket. PR_SET_PDEATHSIG ends
 * it if severd dies while it is not watching that socket. It ignores the terminal's signals,
 * because severd decides when a lab ends.
 *
 * Nodes are kept in order of creation, so the hosts file grows only at its end. */
#include "proxy/lab/supervisor.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "proxy/base/cover.h"
#include "proxy/base/inherit.h"
#include "proxy/base/kernel.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/text.h"
#include "proxy/lab/gateway.h"
#include "proxy/lab/hosts.h"
#include "proxy/lab/message.h"
#include "proxy/lab/namespaces.h"
#include "proxy/lab/node_init.h"

/* These limit the wait for zombie processes when a node is removed and when the lab ends. */
#define REMOVE_NS (2 * NS_PER_S)
#define END_NS (5 * NS_PER_S)

struct node {
    char name[LAB_NAME_MAX];
    char names[2 * LAB_NAME_MAX + LAB_ALIASES_MAX]; /* its line of the hosts file */
    uint64_t serial;
    struct device_spec device;
    struct address name_server; /* Its length is 0 if the node has none. */
    struct node_init node_init;
    int index; /* the outer device's index */
    struct device_watch watch;
};

struct supervisor {
    struct devices devices;
    int hosts;        /* the hosts file, or -1 before SUPERVISOR_START */
    int etc_watch;    /* the result of hosts_watch */
    int host_network; /* the host's network namespace, or -1 if it cannot be entered */
    struct directories directories;
    struct text fixed_hosts; /* With a shared loopback network, this is the whole hosts file. */
    struct node nodes[LAB_NODES_MAX];
    size_t node_count;
};

[[nodiscard]]
static int write_hosts(const struct supervisor *supervisor, struct error *error)
{
    struct text text = {0};
    if (supervisor->fixed_hosts.length)
        return hosts_write(supervisor->hosts, &supervisor->fixed_hosts, error);
    hosts_append_local(&text);
    for (size_t n = 0; n < supervisor->node_count; n++)
        for (size_t a = 0; a < supervisor->nodes[n].device.address_count; a++)
            hosts_append(&text, &supervisor->nodes[n].device.addresses[a],
                         supervisor->nodes[n].names);
    int result = hosts_write(supervisor->hosts, &text, error);
    text_free(&text);
    return result;
}

static void close_if_open(int fd)
{
    kernel_close(&fd);
}

[[nodiscard]]
static int cover_hosts(struct supervisor *supervisor, struct error *error)
{
    int old = supervisor->hosts;
    int result = cover_file(HOSTS_PATH, "", COVER_HERE, &supervisor->hosts, error);
    if (result)
        return result;
    close_if_open(old);
    return write_hosts(supervisor, error);
}

/* A node that has just ended cannot be entered, so a failure does not stop the others. */
static void restore_covers(struct supervisor *supervisor)
{
    struct hosts_replaced replaced = hosts_read_watch(supervisor->etc_watch);
    struct error error = {0};
    bool shares_hosts = replaced.hosts && cover_hosts(supervisor, &error) == 0;
    for (size_t i = 0; i < supervisor->node_count; i++) {
        const struct node *node = &supervisor->nodes[i];
        if (shares_hosts)
            (void)cover_share(HOSTS_PATH, node->node_init.pidfd, &error);
        if (replaced.name_server && node->name_server.length)
            (void)hosts_cover_name_server(node->node_init.pidfd, &node->name_server, &error);
        if (replaced.nsswitch)
            (void)hosts_cover_switch(node->node_init.pidfd, node->name_server.length != 0, &error);
    }
    if (replaced.nsswitch) /* This comes last, because the nodes' covers need the host's text. */
        (void)hosts_cover_switch(COVER_HERE, false, &error);
    if (error.code)
        dprintf(STDERR_FILENO, "severd: the host has replaced a file that the lab needs: %s\n",
                error.message);
}

[[nodiscard]]
static int start(struct supervisor *supervisor, const struct supervisor_request *request,
                 struct supervisor_reply *reply)
{
    struct error *error = &reply->error;
    supervisor->directories = request->directories;
    supervisor->devices.shares_loopback = request->shares_loopback;
    if (request->shares_loopback)
        inherit_read_loopback_hosts(&supervisor->fixed_hosts);
    supervisor->host_network = open("/proc/self/ns/net", O_RDONLY | O_CLOEXEC);
    int result = namespaces_enter(request->maps_root, &reply->user_namespace, error);
    prctl(PR_SET_PDEATHSIG, SIGKILL); /* Entering a user namespace clears this setting. */
    if (reply->user_namespace)
        message_close_fds(&supervisor->host_network, 1);
    supervisor->etc_watch = hosts_watch();
    result = result ?: cover_hosts(supervisor, error);
    result = result ?: hosts_cover_switch(COVER_HERE, false, error);
    if (!request->shares_loopback)
        result = result ?: inherit_bypass_resolvers(error);
    result = result ?: inherit_sys_read_only(error);
    result = result ?: devices_open(&supervisor->devices, error);
    reply->ipv6 = supervisor->devices.ipv6;
    return result;
}

/* Creates the device, sockets and settings of a node whose init is running. `fds` receives
 * SUPERVISOR_NODE_FDS descriptors. */
[[nodiscard]]
static int set_up_network(struct supervisor *supervisor, struct node *node, uint64_t ring_bytes,
                          int *fds, struct error *error)
{
    int result = devices_create(&supervisor->devices, &node->device, node->node_init.pid,
                                &node->index, error);
    if (result)
        return result;
    result = packet_sockets_open(node->index, ring_bytes, fds, error);
    if (result) {
        fds[0] = fds[1] = -1;
    } else {
        result = devices_configure(&supervisor->devices, &node->device, node->node_init.pidfd,
                                   &fds[PACKET_RINGS], &node->watch, error);
    }
    if (result)
        devices_delete(&supervisor->devices, node->index);
    return result;
}

/* Adds a node in the network namespace `network`, or in a new one if that is -1. */
[[nodiscard]]
static int add_to(struct supervisor *supervisor, const struct supervisor_request *request,
                  int network, struct supervisor_reply *reply, int *fds)
{
    struct node *node = &supervisor->nodes[supervisor->node_count];
    struct error *error = &reply->error;
    *node = (struct node){.serial = request->serial,
                          .device = request->device,
                          .name_server = request->name_server,
                          .watch.fd = -1};
    snprintf(node->name, sizeof(node->name), "%s", request->name);
    bool is_renamed = strcmp(request->hostname, request->name) != 0;
    snprintf(node->names, sizeof(node->names), "%s%s%s%s%s", is_renamed ? request->hostname : "",
             is_renamed ? " " : "", request->name, request->aliases[0] ? " " : "",
             request->aliases);
    if (network >= 0)
        snprintf(node->device.host_name, sizeof(node->device.host_name), "sever%d", (int)getpid());
    int result = node_init_start(request->hostname, &supervisor->directories, &request->name_server,
                                 network, &node->node_init, error);
    if (result)
        return result;
    result = set_up_network(supervisor, node, request->ring_bytes, fds, error);
    if (result == 0) {
        supervisor->node_count++;
        result = write_hosts(supervisor, error);
        if (result == 0) {
            reply->interface = node->watch.index;
            reply->pid = node->node_init.pid;
            return 0;
        }
        supervisor->node_count--;
        devices_delete(&supervisor->devices, node->index);
    }
    close_if_open(node->watch.fd);
    node_init_kill(&node->node_init);
    node_init_reap(&node->node_init, monotonic_now_ns() + REMOVE_NS);
    return result;
}

[[nodiscard]]
static int add(struct supervisor *supervisor, const struct supervisor_request *request,
               struct supervisor_reply *reply, int *fds)
{
    if (supervisor->node_count == LAB_NODES_MAX)
        return error_set(&reply->error, -E2BIG, "a lab can have at most %d nodes", LAB_NODES_MAX);
    if (request->on_host && supervisor->host_network < 0)
        return error_set(
            &reply->error, -EINVAL,
            "the host can join a lab only if severd runs as root: run the host's programs in a "
            "node instead, with severctl lab exec NODE --host-port PORTS -- COMMAND");
    return add_to(supervisor, request, request->on_host ? supervisor->host_network : -1, reply,
                  fds);
}

static struct node *find_node(struct supervisor *supervisor, const char *name)
{
    for (size_t i = 0; i < supervisor->node_count; i++)
        if (strcmp(supervisor->nodes[i].name, name) == 0)
            return &supervisor->nodes[i];
    return NULL;
}

/* Removes a node. Its device is deleted explicitly, because an open socket elsewhere could keep the
 * namespace alive. */
static void drop(struct supervisor *supervisor, struct node *node)
{
    close_if_open(node->watch.fd);
    node_init_kill(&node->node_init);
    devices_delete(&supervisor->devices, node->index);
    node_init_reap(&node->node_init, monotonic_now_ns() + REMOVE_NS);
    size_t after = (size_t)(&supervisor->nodes[supervisor->node_count] - (node + 1));
    memmove(node, node + 1, after * sizeof(*node));
    supervisor->node_count--;
    (void)write_hosts(supervisor, NULL); /* The file only shrinks, so it cannot run out of space. */
}

[[nodiscard]]
static int move(struct supervisor *supervisor, const struct supervisor_request *request,
                struct error *error)
{
    struct node *node = find_node(supervisor, request->name);
    if (!node)
        return error_set(error, -ENOENT, "the lab has no node '%s'", request->name);
    return devices_move(&supervisor->devices, &node->device, request->device.addresses,
                        node->node_init.pidfd, &node->watch, error)
               ?: write_hosts(supervisor, error);
}

[[nodiscard]]
static int open_gateway(struct supervisor *supervisor, const char *name, int *fd,
                        struct error *error)
{
    const struct node *node = find_node(supervisor, name);
    if (!node)
        return error_set(error, -ENOENT, "the lab has no node '%s'", name);
    return gateway_spawn(&node->node_init, fd, error);
}

[[nodiscard]]
static int open_listener(struct supervisor *supervisor, const struct supervisor_request *request,
                         int *fd, struct error *error)
{
    const struct node *node = find_node(supervisor, request->name);
    if (!node)
        return error_set(error, -ENOENT, "the lab has no node '%s'", request->name);
    int result = devices_listen(&supervisor->devices, &node->device, node->node_init.pidfd,
                                &request->listen, error);
    if (result < 0)
        return result;
    *fd = result;
    return 0;
}

[[nodiscard]]
static int serve(struct supervisor *supervisor, const struct supervisor_request *request,
                 struct supervisor_reply *reply, int *fds)
{
    struct node *node;
    switch (request->verb) {
    case SUPERVISOR_START:
        return start(supervisor, request, reply);
    case SUPERVISOR_ADD:
        return add(supervisor, request, reply, fds);
    case SUPERVISOR_REMOVE:
        node = find_node(supervisor, request->name);
        if (node)
            drop(supervisor, node);
        return 0;
    case SUPERVISOR_MOVE:
        return move(supervisor, request, &reply->error);
    case SUPERVISOR_GATEWAY:
        return open_gateway(supervisor, request->name, &fds[0], &reply->error);
    case SUPERVISOR_LISTEN:
        return open_listener(supervisor, request, &fds[0], &reply->error);
    case SUPERVISOR_OUTLET:
        gateway_main(&(struct gateway_options){.name = "lab-outlet"}, SUPERVISOR_CONTROL_FD);
    }
    return error_set(&reply->error, -EPROTO, "unknown request");
}

/* Serves one request. Returns false if severd has gone. */
static bool take_request(struct supervisor *supervisor)
{
    struct supervisor_request request;
    struct supervisor_reply reply = {0};
    int fds[SUPERVISOR_NODE_FDS] = {-1, -1, -1, -1};
    size_t count = 0;
    int result = message_receive(SUPERVISOR_CONTROL_FD, &request, sizeof(request), NULL, 0, 0);
    if (result == -ETIMEDOUT)
        return true;
    if (result)
        return false;
    reply.result = serve(supervisor, &request, &reply, fds);
    while (reply.result == 0 && count < SUPERVISOR_NODE_FDS && fds[count] >= 0)
        count++;
    result = message_send(SUPERVISOR_CONTROL_FD, &reply, sizeof(reply), fds, count);
    message_close_fds(fds, SUPERVISOR_NODE_FDS);
    return result == 0;
}

/* Reports a node whose init has ended. severd may read these notes late, but the supervisor gives
 * up if hundreds are unread. */
static bool report_end(struct supervisor *supervisor, struct node *node)
{
    struct supervisor_note note = {.serial = node->serial};
    snprintf(note.name, sizeof(note.name), "%s", node->name);
    drop(supervisor, node);
    return message_send(SUPERVISOR_NOTES_FD, &note, sizeof(note), NULL, 0) == 0;
}

/* Runs one iteration of the event loop. Returns false when the lab should end. */
static bool turn(struct supervisor *supervisor)
{
    struct pollfd polled[2 * LAB_NODES_MAX + 2];
    size_t count = supervisor->node_count;
    struct pollfd *watches = &polled[count + 2];
    for (size_t i = 0; i < count; i++) {
        polled[i] = (struct pollfd){.fd = supervisor->nodes[i].node_init.pidfd, .events = POLLIN};
        watches[i] = (struct pollfd){.fd = supervisor->nodes[i].watch.fd, .events = POLLIN};
    }
    polled[count] = (struct pollfd){.fd = SUPERVISOR_CONTROL_FD, .events = POLLIN};
    polled[count + 1] = (struct pollfd){.fd = supervisor->etc_watch, .events = POLLIN};
    if (poll(polled, 2 * count + 2, -1) < 0)
        return errno == EINTR;
    if (polled[count + 1].revents)
        restore_covers(supervisor);
    for (size_t i = 0; i < count; i++) {
        const struct node *node = &supervisor->nodes[i];
        if (watches[i].revents)
            devices_restore(&supervisor->devices, &node->device, node->node_init.pidfd,
                            &node->watch);
    }
    /* Iterate backwards, because removing a node moves the later ones. */
    for (size_t i = count; i-- > 0;)
        if (polled[i].revents && !report_end(supervisor, &supervisor->nodes[i]))
            return false;
    return polled[count].revents == 0 || take_request(supervisor);
}

static void end_all(struct supervisor *supervisor)
{
    uint64_t deadline_ns = monotonic_now_ns() + END_NS;
    for (size_t i = 0; i < supervisor->node_count; i++)
        node_init_kill(&supervisor->nodes[i].node_init);
    for (size_t i = 0; i < supervisor->node_count; i++) {
        /* The host's device must be gone on exit. The others can disappear with their
         * namespaces. */
        if (supervisor->nodes[i].device.host_name[0])
            devices_delete(&supervisor->devices, supervisor->nodes[i].index);
        node_init_reap(&supervisor->nodes[i].node_init, deadline_ns);
    }
}

static void set_process(void)
{
    static const int ignored[] = {
        SIGINT,  SIGTERM, SIGHUP,  SIGQUIT,
        SIGPIPE, SIGTSTP, SIGUSR1, SIGCHLD /* Ignoring this makes the kernel reap children. */};
    struct sigaction ignore = {.sa_handler = SIG_IGN};
    sigset_t none;
    for (size_t i = 0; i < sizeof(ignored) / sizeof(ignored[0]); i++)
        sigaction(ignored[i], &ignore, NULL);
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    prctl(PR_SET_NAME, "lab-keeper");
    setsid();
    int null = open("/dev/null", O_RDWR | O_CLOEXEC);
    dup2(null, STDIN_FILENO);
    dup2(null, STDOUT_FILENO);
    close_if_open(null);
    (void)kernel_close_from(SUPERVISOR_NOTES_FD + 1);
    fcntl(SUPERVISOR_CONTROL_FD, F_SETFD, FD_CLOEXEC);
    fcntl(SUPERVISOR_NOTES_FD, F_SETFD, FD_CLOEXEC);
    if (chdir("/"))
        _exit(EXIT_FAILURE);
}

void lab_supervisor_main(int argc, char **argv)
{
    static struct supervisor supervisor = {
        .hosts = -1, .etc_watch = -1, .host_network = -1, .devices.namespace = -1};
    if (argc < 1 || strcmp(argv[0], SUPERVISOR_PROGRAM) != 0)
        return;
    set_process();
    while (turn(&supervisor))
        ;
    end_all(&supervisor);
    _exit(EXIT_SUCCESS);
}
