#include "chaos/cluster/local/name_server.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "chaos/cluster/local/image_internal.h"
#include "chaos/cluster/local/internal.h"
#include "chaos/experiment/experiment.h"
#include "proxy/base/text_file.h"
#include "proxy/fault/stage/dns_message.h"

enum { PORT = 53, MESSAGE_MAX = 512, TTL_S = 60, HOSTS_MAX = 1024 * 1024 };
enum { FLAGS_AT = 2, ANSWER_COUNT_AT = 7, QUESTION_AT = 12, IS_RESPONSE = 0x80, RECURSES = 0x80 };

struct name_server {
    const struct real_cluster *cluster;
    struct pollfd polled[1 + EXPERIMENT_NODES_MAX]; /* The first one ends the thread. */
    size_t count;
    pthread_t thread;
    bool runs;
    _Atomic uint64_t hidden; /* one bit for each node that is down */
    _Atomic in_addr_t addresses[EXPERIMENT_NODES_MAX];
};

/* Turns a query into its response. Returns the new length, or 0 if it is not a valid query. */
static size_t answer(const struct real_cluster *cluster, unsigned char bytes[MESSAGE_MAX],
                     uint32_t length)
{
    /* An A record of class IN for the question's name. Its four bytes of data follow. */
    static const unsigned char record[] = {0xc0, QUESTION_AT, 0, DNS_TYPE_A, 0, 1,
                                           0,    0,           0, TTL_S,      0, 4};
    const struct experiment_cluster *section = &cluster->experiment->cluster;
    struct dns_response response;
    node_set nodes = 0;
    bytes[FLAGS_AT] ^= IS_RESPONSE;
    if (!dns_response_parse(bytes, length, &response))
        return 0;
    for (size_t i = 0; i < experiment_launch_count(section); i++)
        node_set_put(&nodes, i, experiment_node_is_called(section, i, response.name));
    nodes &= ~cluster->local->name_server->hidden;
    response.has_opt = false;
    dns_response_replace(bytes, &response, nodes ? DNS_NOERROR : DNS_NXDOMAIN, NULL, 0);
    bytes[FLAGS_AT + 1] |= RECURSES;
    size_t end = response.question_end;
    for (size_t i = 0; response.type == DNS_TYPE_A && i < experiment_launch_count(section); i++) {
        if (!node_set_has(nodes, i) || end + sizeof(record) + 4 > MESSAGE_MAX)
            continue;
        memcpy(bytes + end, record, sizeof(record));
        in_addr_t address = cluster->local->name_server->addresses[i];
        memcpy(bytes + end + sizeof(record), &address, sizeof(address));
        end += sizeof(record) + 4;
        bytes[ANSWER_COUNT_AT]++;
    }
    return end;
}

static void receive(const struct real_cluster *cluster, int fd)
{
    unsigned char bytes[MESSAGE_MAX];
    struct sockaddr_in peer;
    socklen_t size = sizeof(peer);
    ssize_t received = recvfrom(fd, bytes, sizeof(bytes), 0, (struct sockaddr *)&peer, &size);
    size_t length = received > QUESTION_AT ? answer(cluster, bytes, (uint32_t)received) : 0;
    if (length)
        sendto(fd, bytes, length, 0, (struct sockaddr *)&peer, size);
}

static void *serve(void *context)
{
    struct name_server *server = context;
    while (!server->polled[0].revents &&
           (poll(server->polled, server->count, -1) >= 0 || errno == EINTR))
        for (size_t i = 1; i < server->count; i++)
            if (server->polled[i].revents)
                receive(server->cluster, server->polled[i].fd);
    return NULL;
}

bool name_server_serves(const struct real_cluster *cluster, size_t node)
{
    const struct experiment_cluster *section = &cluster->experiment->cluster;
    for (size_t i = 0; i < section->port_count; i++)
        if (section->ports[i].port == PORT && experiment_node_has_port(section, node, i))
            return false;
    return section->launches[node].image && !section->dns[0];
}

[[nodiscard]]
static int watch(struct name_server *server, int fd)
{
    if (fd < 0)
        return -errno;
    server->polled[server->count++] = (struct pollfd){.fd = fd, .events = POLLIN};
    return 0;
}

[[nodiscard]]
static int listen_here(struct name_server *server)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(PORT)};
    inet_pton(AF_INET, NAME_SERVER_ADDRESS, &address.sin_addr);
    int fd = socket(AF_INET, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (watch(server, fd) < 0 ||
        setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int)) < 0 ||
        bind(fd, (struct sockaddr *)&address, sizeof(address)) < 0)
        return -errno;
    return 0;
}

int name_server_start(struct real_cluster *cluster, struct error *error)
{
    struct name_server *server = memory_allocate_zeroed(1, sizeof(*server));
    cluster->local->name_server = server;
    server->cluster = cluster;
    for (size_t i = 0; i < cluster->node_count + cluster->job_count; i++)
        server->addresses[i] = inet_addr(cluster->places[i].seen);
    int code = watch(server, eventfd(0, EFD_CLOEXEC));
    for (size_t i = 0; code == 0 && i < cluster->node_count + cluster->job_count; i++)
        if (name_server_serves(cluster, i))
            code = cluster_go_to_node(cluster, i, NULL) ?: listen_here(server);
    if (code == 0 && server->count > 1) {
        code = -pthread_create(&server->thread, NULL, serve, server);
        server->runs = code == 0;
    }
    return code < 0
               ? error_set(error, code, "can't start the nodes' name server: %s", strerror(-code))
               : 0;
}

static size_t find_address(const struct real_cluster *cluster, const char *text, size_t length)
{
    size_t i = 0;
    while (i < cluster->node_count && (strlen(cluster->places[i].seen) != length ||
                                       strncmp(cluster->places[i].seen, text, length) != 0))
        i++;
    return i;
}

/* Reads the hosts file of an image. Returns a descriptor for writing to it, or -1. */
static int open_hosts(const struct node_image *image, struct text *content)
{
    struct text path = {0};
    text_append(&path, "/proc/%d/root%s/etc/hosts", (int)image->init_pid, image->stage.data);
    int fd = open(path.data, O_WRONLY | O_NOFOLLOW | O_CLOEXEC);
    if (fd >= 0)
        (void)text_file_read(path.data, HOSTS_MAX, content, NULL);
    text_free(&path);
    return fd;
}

/* A '#' in place of the space after an address hides its names. Only single bytes change, so a
 * reader never sees a broken file. A node's IPv6 line follows its IPv4 line. The lines of the
 * key `hosts` have no space, and are never hidden. */
static void edit_hosts(const struct real_cluster *cluster, const struct node_image *image,
                       node_set hidden)
{
    struct text content = {0};
    size_t node = cluster->node_count;
    int fd = open_hosts(image, &content);
    for (char *rest = content.data, *line; (line = strsep(&rest, "\n"));) {
        size_t length = strcspn(line, " #");
        if (!memchr(line, ':', length))
            node = find_address(cluster, line, length);
        if (node < cluster->node_count && line[length] &&
            pwrite(fd, node_set_has(hidden, node) ? "#" : " ", 1, line + length - content.data) < 0)
            break;
    }
    if (fd >= 0)
        close(fd);
    text_free(&content);
}

void name_server_update(struct real_cluster *cluster, node_set starting)
{
    struct name_server *server = cluster->local ? cluster->local->name_server : NULL;
    node_set hidden = 0;
    if (!server || !server->runs)
        return;
    for (size_t i = 0; i < cluster->node_count; i++)
        if (cluster_node_state(cluster, i) == CLUSTER_DOWN && cluster->nodes[i].since_ns)
            hidden |= node_set_of(i) & ~starting;
    if (atomic_exchange(&server->hidden, (uint64_t)hidden) == hidden)
        return;
    for (size_t i = 0; i < cluster->node_count + cluster->job_count; i++)
        if (name_server_serves(cluster, i))
            edit_hosts(cluster, cluster->nodes[i].local->image, hidden & ~node_set_of(i));
}

static bool move_in_hosts(const struct real_cluster *cluster, const struct node_image *image,
                          size_t node, const char *ipv4, const char *ipv6)
{
    struct text content = {0}, moved = {0};
    bool follows_node = false;
    int fd = open_hosts(image, &content);
    for (char *rest = content.data, *line; (line = strsep(&rest, "\n"));) {
        size_t length = strcspn(line, " #");
        bool is_node = find_address(cluster, line, length) == node;
        const char *address = is_node                                     ? ipv4
                              : follows_node && memchr(line, ':', length) ? ipv6
                                                                          : "";
        text_append(&moved, "%s%s%s", address, *address ? line + length : line, rest ? "\n" : "");
        follows_node = is_node;
    }
    bool is_done = moved.length &&
                   pwrite(fd, moved.data, moved.length, 0) == (ssize_t)moved.length &&
                   ftruncate(fd, (off_t)moved.length) == 0;
    if (fd >= 0)
        close(fd);
    text_free(&content);
    text_free(&moved);
    return is_done;
}

int name_server_move(struct real_cluster *cluster, size_t node, const char *ipv4, const char *ipv6,
                     struct error *error)
{
    cluster->local->name_server->addresses[node] = inet_addr(ipv4);
    for (size_t i = 0; i < cluster->node_count + cluster->job_count; i++) {
        const struct node_image *image = cluster->nodes[i].local->image;
        if (image && !move_in_hosts(cluster, image, node, ipv4, ipv6))
            return error_set(error, -EIO, "can't update the hosts file of %s",
                             cluster_node_name(cluster, i));
    }
    return 0;
}

void name_server_stop(struct real_cluster *cluster)
{
    struct name_server *server = cluster->local->name_server;
    if (server && server->runs) {
        eventfd_write(server->polled[0].fd, 1);
        pthread_join(server->thread, NULL);
    }
    for (size_t i = 0; server && i < server->count; i++)
        close(server->polled[i].fd);
    free(server);
    cluster->local->name_server = NULL;
}
