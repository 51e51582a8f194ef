/* Describes adopted nodes for the API (doc/API.md). */
#include <arpa/inet.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>

#include "proxy/adopt/internal.h"
#include "proxy/adopt/space.h"
#include "proxy/base/plain.h"
#include "proxy/packet/bypass.h"

static const char *const states[] = {[ADOPTED_JOINING] = "joining",
                                     [ADOPTED_RUNNING] = "adopted",
                                     [ADOPTED_STOPPED] = "stopped",
                                     [ADOPTED_FAILED] = "failed"};

enum adopted_state adopted_state_of(const struct adopted *node)
{
    for (const struct adopted_device *device = node->devices; device; device = device->next)
        if (node->state == ADOPTED_RUNNING && !device->wired && !device->leaving)
            return ADOPTED_JOINING;
    return node->state;
}

/* Escapes untrusted text. A device's name, for example, can contain arbitrary bytes. */
static json_t *plain_text(const char *text)
{
    char *plain = plain_copy(text, PLAIN_LINE);
    json_t *json = json_string(plain);
    free(plain);
    return json;
}

/* Writes the address as text, and returns false if it is link-local. */
static bool format_key(const struct packet_key *key, char text[INET6_ADDRSTRLEN])
{
    struct in6_addr address;
    memcpy(&address, key, sizeof(address));
    if (IN6_IS_ADDR_V4MAPPED(&address))
        inet_ntop(AF_INET, &address.s6_addr[12], text, INET6_ADDRSTRLEN);
    else
        inet_ntop(AF_INET6, &address, text, INET6_ADDRSTRLEN);
    return !IN6_IS_ADDR_LINKLOCAL(&address);
}

static json_t *describe_addresses(const struct survey_device *device)
{
    char text[INET6_ADDRSTRLEN];
    json_t *addresses = json_array();
    for (size_t i = 0; i < device->address_count; i++)
        if (format_key(&device->addresses[i].address, text))
            json_array_append_new(addresses, json_string(text));
    return addresses;
}

/* Maps each address to the time of its last packet. "*" stands for those that did not fit. */
static json_t *describe_contacts(const struct contacts *contacts)
{
    char text[INET6_ADDRSTRLEN];
    json_t *times = json_object();
    for (size_t i = 0; i < CONTACT_SLOTS; i++) {
        const struct contact *slot = &contacts->slots[i];
        if (slot->seen_ns && format_key(&slot->address, text) && !json_object_get(times, text))
            json_object_set_new(times, text, json_integer((json_int_t)slot->seen_ns));
    }
    if (contacts->overflow_ns)
        json_object_set_new(times, "*", json_integer((json_int_t)contacts->overflow_ns));
    return times;
}

static json_t *describe_device(const struct adopted_device *device)
{
    const unsigned char *mac = device->survey.mac;
    uint64_t lost = packet_port_lost(device->cable.ports[PACKET_OUT]) +
                    packet_port_lost(device->cable.ports[PACKET_IN]);
    return json_pack("{s:o, s:o, s:o, s:I}", "name", plain_text(device->survey.name), "mac",
                     json_sprintf("%02x:%02x:%02x:%02x:%02x:%02x", mac[0], mac[1], mac[2], mac[3],
                                  mac[4], mac[5]),
                     "addresses", describe_addresses(&device->survey), "lost", (json_int_t)lost);
}

/* Adds what a client needs to tell whether traffic can bypass a partition of this node. */
static json_t *describe_bypass(json_t *described, const struct adopted *node)
{
    char text[BYPASS_TEXT_MAX];
    int problem = 0;
    json_t *published = json_array();
    for (size_t i = 0; i < node->ports.count; i++)
        json_array_append_new(published, json_integer(node->ports.list[i].port));
    for (const struct adopted_device *device = node->devices; device; device = device->next)
        if (device->wired && !device->leaving && !problem)
            problem = nat_problem(device->cable.nat);
    json_t *bypass =
        problem ? json_sprintf("severd cannot read the connection tracking table (%s), so it does "
                               "not recognize masqueraded connections",
                               strerror(-problem))
        : node->bypass  ? json_string(bypass_describe(node->bypass, text))
        : node->relayed ? json_string("rootless Podman relays its published ports, also from "
                                      "addresses that severd does not know as the host's")
        : node->ports.omitted
            ? json_sprintf("severd knows only %d of its published ports", TARGET_PORTS_MAX)
            : json_string("");
    json_object_set_new(described, "published", published);
    json_object_set_new(described, "conntrack", json_boolean(!problem));
    json_object_set_new(described, "bypass", bypass);
    return described;
}

static json_t *describe_node(const struct adopted *node)
{
    char path[SPACE_PATH_MAX] = "";
    const struct target *target = &node->target;
    json_t *devices = json_array();
    for (const struct adopted_device *device = node->devices; device; device = device->next)
        if (device->wired && !device->leaving)
            json_array_append_new(devices, describe_device(device));
    if (node->pid)
        space_path_of(node->pid, path);
    return json_pack("{s:s, s:s, s:o, s:o, s:s, s:s, s:i, s:o, s:o}", "name", target->node, "state",
                     states[adopted_state_of(node)], "problem",
                     plain_text(node->state == ADOPTED_FAILED ? node->problem.message : ""),
                     "engine", plain_text(target->runtime), "container",
                     target->kind == TARGET_CONTAINER ? target->what : "", "id", node->id, "pid",
                     (int)node->pid, "namespace",
                     plain_text(target->kind == TARGET_PATH ? target->what : path), "devices",
                     devices);
}

json_t *adoption_describe(struct adoption *adoption)
{
    const char *method = adoption_method(adoption)->name;
    json_t *nodes = json_array();
    adoption_count_fail_opens(adoption);
    pthread_mutex_lock(&adoption->lock);
    for (size_t i = 0; i < adoption->count; i++)
        if (adoption->nodes[i]->member)
            json_array_append_new(
                nodes, describe_bypass(describe_node(adoption->nodes[i]), adoption->nodes[i]));
    json_int_t fail_opens = (json_int_t)adoption->fail_opens;
    pthread_mutex_unlock(&adoption->lock);
    json_t *described = json_pack("{s:s, s:I, s:o, s:o}", "way", method, "lapses", fail_opens,
                                  "nodes", nodes, "notes", json_copy(adoption->notes));
    if (adoption->options.clustered)
        json_object_set_new(
            described, "contacts",
            json_pack("{s:o, s:o, s:o, s:o}", "matched",
                      describe_contacts(&adoption->contacts[CONTACT_MATCHED]), "direct",
                      describe_contacts(&adoption->contacts[CONTACT_DIRECT]), "untracked",
                      describe_contacts(&adoption->contacts[CONTACT_UNTRACKED]), "unverified",
                      describe_contacts(&adoption->contacts[CONTACT_UNVERIFIED])));
    return described;
}

int adoption_open_sock_diag(struct adoption *adoption, const char *name)
{
    const struct adopted *node = adoption_find(adoption, name);
    pthread_mutex_lock(&adoption->lock);
    int fd = node && node->sock_diag_fd >= 0 ? fcntl(node->sock_diag_fd, F_DUPFD_CLOEXEC, 0) : -1;
    pthread_mutex_unlock(&adoption->lock);
    return fd;
}
