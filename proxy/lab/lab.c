#include "proxy/lab/lab.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

#include "proxy/base/text.h"
#include "proxy/lab/internal.h"
#include "proxy/lab/message.h"

[[nodiscard]]
static int take_subnet(struct lab *lab, const char *text, int family, const char *place,
                       struct error *error)
{
    int result = subnet_parse(text, family, &lab->subnets[lab->subnet_count], error);
    if (result)
        error_prefix_place(error, place);
    else
        lab->subnet_count++;
    return result;
}

/* Returns how many nodes fit into every subnet, up to LAB_NODES_MAX. */
static unsigned count_numbers(const struct lab *lab)
{
    struct address address;
    unsigned count = LAB_NODES_MAX;
    for (size_t i = 0; i < lab->subnet_count; i++)
        while (subnet_address(&lab->subnets[i], count, &address))
            count--;
    return count;
}

[[nodiscard]]
static int take_options(struct lab *lab, const struct lab_options *options, struct error *error)
{
    bool ipv6 = options->subnet6[0] != '\0';
    int result = take_subnet(lab, options->subnet, AF_INET, "subnet", error);
    if (result == 0 && ipv6)
        result = take_subnet(lab, options->subnet6, AF_INET6, "subnet6", error);
    if (result)
        return result;
    uint32_t least = ipv6 ? LAB_MTU_MIN_IPV6 : LAB_MTU_MIN;
    if (options->mtu < least || options->mtu > LAB_MTU_MAX)
        return error_set_at(error, -EINVAL, "mtu", "an MTU of %u is out of range: write %u to %d%s",
                            options->mtu, least, LAB_MTU_MAX, ipv6 ? " (IPv6 needs 1280)" : "");
    lab->numbers = count_numbers(lab);
    for (unsigned i = 0; i < lab->numbers; i++)
        (void)subnet_address(&lab->subnets[0], i + 1, &lab->ipv4[i]);
    lab->mtu = options->mtu;
    lab->ring_bytes = options->ring_bytes;
    return 0;
}

[[nodiscard]]
static int take_directories(const char *list, char own[DIRECTORIES_BYTES_MAX], struct error *error)
{
    if (list && strlen(list) >= DIRECTORIES_BYTES_MAX)
        return error_set_at(error, -EINVAL, "private", "the directory names exceed %d bytes",
                            DIRECTORIES_BYTES_MAX - 1);
    snprintf(own, DIRECTORIES_BYTES_MAX, "%s", list ? list : "");
    return 0;
}

[[nodiscard]]
static int start(struct lab *lab, const struct lab_options *options, struct error *error)
{
    struct supervisor_request request = {.verb = SUPERVISOR_START,
                                         .maps_root = options->maps_root,
                                         .shares_loopback = options->shares_loopback};
    struct supervisor_reply reply;
    int result = take_directories(options->private_directories, request.directories.own, error);
    if (result == 0)
        result = take_directories(options->shared_directories, request.directories.shared, error);
    if (result || (result = directories_check(&request.directories, error)))
        return result;
    lab->poll = epoll_create1(EPOLL_CLOEXEC);
    if (lab->poll < 0)
        return error_set(error, -errno, "epoll: %s", strerror(errno));
    result = lab_supervisor_spawn(&lab->supervisor, error);
    if (result == 0)
        result = lab_watch(lab, lab->supervisor.notes, error);
    if (result == 0)
        result = lab_request(lab, &request, &reply, NULL, 0, error);
    if (result)
        return result;
    lab->user_namespace = reply.user_namespace;
    if (reply.ipv6 || !lab_has_ipv6(lab))
        return 0;
    if (!options->subnet6_optional)
        return error_set_at(error, -EINVAL, "subnet6",
                            "IPv6 is missing or disabled on this machine (sysctl "
                            "net.ipv6.conf.default.disable_ipv6): create the lab without subnet6");
    lab->subnet_count--;
    return 0;
}

int lab_create(const struct lab_options *options, struct lab **out, struct error *error)
{
    struct lab *lab = memory_allocate_zeroed(1, sizeof(*lab));
    lab->supervisor = lab->outlet =
        (struct lab_supervisor){.pidfd = -1, .control = -1, .notes = -1};
    lab->poll = lab->gateway = -1;
    int result = take_options(lab, options, error);
    if (result == 0)
        result = start(lab, options, error);
    if (result) {
        lab_destroy(lab);
        return result;
    }
    *out = lab;
    return 0;
}

void lab_destroy(struct lab *lab)
{
    if (!lab)
        return;
    lab_ports_forget_node(lab, LAB_GATEWAY);
    for (size_t i = 0; i < LAB_NODES_MAX; i++)
        if (lab->members[i].used)
            message_close_fds(&lab->members[i].lookup_fd, 1);
    lab_supervisor_end(&lab->supervisor);
    message_close_fds(&lab->poll, 1);
    free(lab);
}

pid_t lab_supervisor(const struct lab *lab)
{
    return lab->supervisor.pid;
}

bool lab_in_user_namespace(const struct lab *lab)
{
    return lab->user_namespace;
}

bool lab_has_ipv6(const struct lab *lab)
{
    return lab->subnet_count > 1;
}

/* Returns whether the name is one of the standard names for loopback. */
static bool is_reserved(const char *name)
{
    static const char *const reserved[] = {"localhost", "ip6-localhost", "ip6-loopback"};
    for (size_t i = 0; i < sizeof(reserved) / sizeof(reserved[0]); i++)
        if (strcasecmp(name, reserved[i]) == 0)
            return true;
    return false;
}

/* Accepts RFC 1123 host names, and also underscores. A name needs a letter, so that it does not
 * look like an address. */
[[nodiscard]]
static int check_name(const char *name, struct error *error)
{
    static const char fine[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.";
    size_t length = strlen(name);
    bool named = strpbrk(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ") != NULL;
    if (!named || length >= LAB_NAME_MAX || strspn(name, fine) != length || strchr("-_.", name[0]))
        return error_set_at(
            error, -EINVAL, "name",
            "'%.100s' is not a valid host name: use at most %d letters, digits and '-'", name,
            LAB_NAME_MAX - 1);
    if (is_reserved(name))
        return error_set_at(error, -EINVAL, "name",
                            "'%s' means the loopback address in every hosts file: give the node "
                            "another name",
                            name);
    return 0;
}

/* Returns the number that this name had before, if it is free. The next choice is the smallest
 * number that was never used, so that stale ARP entries and clients do not reach the wrong node.
 * The last choice is the smallest free number. Returns 0 if all are taken. */
static unsigned choose_number(const struct lab *lab, const char *name)
{
    unsigned unknown = 0, free_one = 0;
    for (unsigned number = 1; number <= lab->numbers; number++) {
        const struct lab_member *member = &lab->members[number - 1];
        if (member->used)
            continue;
        if (strcmp(member->name, name) == 0)
            return number;
        if (!unknown && !member->name[0])
            unknown = number;
        if (!free_one)
            free_one = number;
    }
    return unknown ? unknown : free_one;
}

/* The number that would have had this address gets the other one in exchange. */
int lab_reserve_address(struct lab *lab, unsigned number, const char *text, struct error *error)
{
    struct address address;
    if (address_parse_host(text, &address, NULL) < 0 ||
        !subnet_has_host(&lab->subnets[0], &address))
        return error_set_at(
            error, -EINVAL, "address",
            "'%s' is not a host address in the lab's subnet: change it, or set 'subnet'", text);
    for (unsigned i = 0; i < lab->numbers; i++) {
        if (!address_same_host(&lab->ipv4[i], &address))
            continue;
        if (lab->members[i].used)
            return error_set_at(error, -EEXIST, "address", "%s already has the address %s",
                                lab->members[i].name, text);
        lab->ipv4[i] = lab->ipv4[number - 1];
    }
    lab->ipv4[number - 1] = address;
    return 0;
}

[[nodiscard]]
static int take_names(const char *name, const struct lab_node_options *options,
                      struct supervisor_request *request, struct error *error)
{
    const char *hostname = options->hostname[0] ? options->hostname : name;
    char aliases[LAB_ALIASES_MAX], *rest = aliases;
    int result = check_name(name, error) ?: check_name(hostname, error);
    snprintf(request->name, sizeof(request->name), "%s", name);
    snprintf(request->hostname, sizeof(request->hostname), "%s", hostname);
    snprintf(request->aliases, sizeof(request->aliases), "%s", options->aliases);
    memcpy(aliases, request->aliases, sizeof(aliases));
    while (result == 0 && rest && *rest)
        result = check_name(strsep(&rest, " "), error);
    return result;
}

[[nodiscard]]
static int choose_addresses(struct lab *lab, const char *name, const char *fixed,
                            struct device_spec *device, struct error *error)
{
    device->number = choose_number(lab, name);
    if (!device->number && lab->numbers == LAB_NODES_MAX)
        return error_set(error, -ENOSPC, "a lab can have at most %d nodes", LAB_NODES_MAX);
    if (!device->number)
        return error_set(error, -ENOSPC,
                         "the lab's subnet has no address for node number %u: create the lab with "
                         "a larger subnet",
                         lab->numbers + 1);
    for (size_t i = 0; i < lab->subnet_count; i++) {
        (void)subnet_address(&lab->subnets[i], device->number, &device->addresses[i]);
        device->prefixes[i] = lab->subnets[i].prefix;
    }
    device->address_count = lab->subnet_count;
    int result = *fixed ? lab_reserve_address(lab, device->number, fixed, error) : 0;
    device->addresses[0] = lab->ipv4[device->number - 1];
    return result;
}

static void fill_node(struct lab_node *node, const struct supervisor_request *request,
                      const struct supervisor_reply *reply, const int *fds)
{
    const struct device_spec *device = &request->device;
    *node = (struct lab_node){.number = device->number,
                              .pid = reply->pid,
                              .on_host = request->on_host,
                              .address_count = device->address_count,
                              .interface = reply->interface,
                              .sock_diag_fd = fds[PACKET_RINGS],
                              .lookup_fd = fds[PACKET_RINGS + 1]};
    snprintf(node->name, sizeof(node->name), "%s", request->name);
    memcpy(node->mac, device->mac, sizeof(node->mac));
    memcpy(node->addresses, device->addresses, sizeof(node->addresses));
    memcpy(node->sockets, fds, sizeof(node->sockets));
}

[[nodiscard]]
static int add_node(struct lab *lab, const char *name, bool on_host,
                    const struct lab_node_options *options, struct lab_node *node,
                    struct error *error)
{
    struct supervisor_request request = {
        .verb = SUPERVISOR_ADD, .ring_bytes = lab->ring_bytes, .on_host = on_host};
    struct device_spec *device = &request.device;
    struct supervisor_reply reply;
    int fds[SUPERVISOR_NODE_FDS];
    int result = take_names(name, options, &request, error);
    if (result)
        return result;
    if (lab_find_member(lab, name))
        return error_set_at(error, -EEXIST, "name", "the lab already has a node '%s'", name);
    if ((result = choose_addresses(lab, name, options->address, device, error)))
        return result;
    if (options->name_server)
        request.name_server = lab->ipv4[options->name_server - 1];
    device->mtu = lab->mtu;
    const unsigned char mac[6] = {
        0x02, 0x5e, 0, 0, (unsigned char)(device->number >> 8), (unsigned char)device->number};
    memcpy(device->mac, mac, sizeof(mac));
    request.serial = ++lab->serials;
    if ((result = lab_request(lab, &request, &reply, fds, SUPERVISOR_NODE_FDS, error))) {
        /* The node exists, but its sockets could not be received. */
        if (result == -EMFILE && !lab->lost) {
            request.verb = SUPERVISOR_REMOVE;
            (void)lab_request(lab, &request, &reply, NULL, 0, NULL);
        }
        return result;
    }
    fill_node(node, &request, &reply, fds);
    struct lab_member *member = &lab->members[device->number - 1];
    *member = (struct lab_member){.used = true,
                                  .serial = request.serial,
                                  .on_host = on_host,
                                  .lookup_fd = fcntl(node->lookup_fd, F_DUPFD_CLOEXEC, 0),
                                  .interface = node->interface};
    memcpy(member->name, request.name, sizeof(member->name));
    memcpy(member->addresses, device->addresses, sizeof(member->addresses));
    return 0;
}

static const struct lab_node_options no_options = {.hostname = "", .aliases = "", .address = ""};

int lab_add_node(struct lab *lab, const char *name, struct lab_node *node, struct error *error)
{
    return add_node(lab, name, false, &no_options, node, error);
}

int lab_add_node_with(struct lab *lab, const char *name, const struct lab_node_options *options,
                      struct lab_node *node, struct error *error)
{
    return add_node(lab, name, false, options, node, error);
}

unsigned lab_node_number(struct lab *lab, const char *name)
{
    const struct lab_member *member = lab_find_member(lab, name);
    return member ? (unsigned)(member - lab->members) + 1 : 0;
}

int lab_add_host(struct lab *lab, struct lab_node *node, struct error *error)
{
    return add_node(lab, LAB_GATEWAY, true, &no_options, node, error);
}

static void forget_member(struct lab *lab, struct lab_member *member)
{
    lab_ports_forget_node(lab, member->name);
    message_close_fds(&member->lookup_fd, 1);
    member->used = false; /* The name is kept, so that the node can get its number back. */
}

int lab_remove_node(struct lab *lab, const char *name, struct error *error)
{
    struct supervisor_request request = {.verb = SUPERVISOR_REMOVE};
    struct supervisor_reply reply;
    struct lab_member *member = lab_find_member(lab, name);
    if (!member)
        return error_set_at(error, -ENOENT, "name", "the lab has no node '%.100s'", name);
    snprintf(request.name, sizeof(request.name), "%s", name);
    int result = lab_request(lab, &request, &reply, NULL, 0, error);
    if (result == 0)
        forget_member(lab, member);
    return result;
}

static bool is_taken(const struct lab *lab, const struct address *address)
{
    for (size_t i = 0; i < lab->numbers; i++)
        if (address_same_host(&lab->ipv4[i], address))
            return true;
    return false;
}

/* New addresses lie beyond those of the node numbers, so that a later node never needs one. */
static bool find_new_addresses(struct lab *lab, struct address addresses[LAB_NODE_ADDRESSES])
{
    for (unsigned attempt = 0; attempt <= 2 * LAB_NODES_MAX; attempt++) {
        bool is_free = true;
        lab->last_host = (lab->last_host ?: LAB_NODES_MAX) + 1;
        for (size_t i = 0; is_free && i < lab->subnet_count; i++) {
            if (subnet_address(&lab->subnets[i], lab->last_host, &addresses[i]) < 0)
                lab->last_host = 0;
            is_free = lab->last_host && !is_taken(lab, &addresses[i]);
        }
        if (is_free)
            return true;
    }
    return false;
}

int lab_move_node(struct lab *lab, const char *name, struct address addresses[LAB_NODE_ADDRESSES],
                  struct error *error)
{
    struct supervisor_request request = {.verb = SUPERVISOR_MOVE};
    struct supervisor_reply reply;
    struct lab_member *member = lab_find_member(lab, name);
    if (!member)
        return error_set_at(error, -ENOENT, "name", "the lab has no node '%.100s'", name);
    if (strcmp(name, LAB_GATEWAY) == 0)
        return error_set(error, -EINVAL,
                         "the gateway must keep its address for the forwarded ports");
    if (!find_new_addresses(lab, request.device.addresses))
        return error_set(error, -ENOSPC,
                         "the lab has no spare address: use a subnet with at least 256 addresses");
    snprintf(request.name, sizeof(request.name), "%s", name);
    int result = lab_request(lab, &request, &reply, NULL, 0, error);
    if (result)
        return result;
    memcpy(member->addresses, request.device.addresses, sizeof(member->addresses));
    memcpy(addresses, member->addresses, sizeof(member->addresses));
    lab->ipv4[member - lab->members] = addresses[0];
    return lab_ports_follow_node(lab, member, error);
}

int lab_poll_fd(const struct lab *lab)
{
    return lab->poll;
}

static const char *set_ended(struct lab *lab, const char *name)
{
    snprintf(lab->ended, sizeof(lab->ended), "%s", name);
    return lab->ended;
}

/* Removes the gateway node if one of its relay processes has exited, and then returns its name. */
static const char *check_gateway(struct lab *lab)
{
    if (!lab_ports_have_ended(lab))
        return NULL;
    if (lab_remove_node(lab, LAB_GATEWAY, NULL))
        return NULL; /* The supervisor has failed too. */
    return set_ended(lab, LAB_GATEWAY);
}

const char *lab_check(struct lab *lab)
{
    struct supervisor_note note;
    int result = -EPIPE;
    while (!lab->lost && (result = message_receive(lab->supervisor.notes, &note, sizeof(note), NULL,
                                                   0, 0)) == 0) {
        struct lab_member *member = lab_find_member(lab, note.name);
        if (!member || member->serial != note.serial)
            continue; /* The node has already been removed. */
        forget_member(lab, member);
        return set_ended(lab, note.name);
    }
    if (!lab->lost && result == -ETIMEDOUT) {
        const char *gateway = check_gateway(lab);
        if (gateway || !lab->lost)
            return gateway;
    }
    lab->lost = true;
    if (lab->loss_reported)
        return NULL;
    lab->loss_reported = true;
    return set_ended(lab, "");
}
