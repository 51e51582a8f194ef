/* Connects cables to workers. A lease starts once the workers read the cable and ends before they
 * stop, so no frame is lost. The hook stays until they have stopped, because without it an inbound
 * frame that they send would go outward. */
#include <string.h>

#include "proxy/adopt/internal.h"
#include "proxy/base/address.h"
#include "proxy/base/array.h"
#include "proxy/packet/bypass.h"

#define EACH_DEVICE(adoption, device)                                                              \
    for (size_t node_ = 0; node_ < (adoption)->count; node_++)                                     \
        for ((device) = (adoption)->nodes[node_]->devices; (device); (device) = (device)->next)

const char *const adoption_beyond[PACKET_BEYOND] = {
    [BEYOND_HOST] = "host", [BEYOND_PEERS] = "peers", [BEYOND_WORLD] = "world"};

const struct hook_method *adoption_method(struct adoption *adoption)
{
    if (!adoption->method)
        adoption->method = hook_choose_method(adoption->options.method);
    return adoption->method;
}

struct adopted *adoption_find(const struct adoption *adoption, const char *name)
{
    for (size_t i = 0; i < adoption->count; i++)
        if (adoption->nodes[i]->member && strcmp(adoption->nodes[i]->target.node, name) == 0)
            return adoption->nodes[i];
    return NULL;
}

const char *adoption_node(const struct adoption *adoption, size_t index,
                          enum ruleset_node_kind *kind)
{
    size_t members = 0;
    *kind = RULESET_NODE_MEMBER;
    for (size_t i = 0; i < adoption->count; i++)
        if (adoption->nodes[i]->member && members++ == index)
            return adoption->nodes[i]->target.node;
    *kind = RULESET_NODE_CLIENT;
    return members > 0 && index - members < PACKET_BEYOND ? adoption_beyond[index - members] : NULL;
}

/* --- the table of cables --- */

static void add_host(struct packet_cables *cables, const struct packet_key *addresses, size_t count)
{
    for (size_t i = 0; i < count; i++)
        packet_cables_add_owner(
            cables, &(struct packet_owner){addresses[i], cables->beyond[BEYOND_HOST], NULL});
}

static void add_cable(struct packet_cables *cables, const struct adopted_device *device,
                      uint16_t slot)
{
    const struct survey_device *survey = &device->survey;
    struct packet_cable_spec *spec = &cables->list[cables->count++];
    *spec = (struct packet_cable_spec){.node = slot,
                                       .serial = device->serial,
                                       .nat = device->cable.nat,
                                       .subnet_count = survey->address_count};
    if (cables->clustered && device->node->has_faults)
        spec->bypass = &device->node->suspected;
    memcpy(spec->ports, device->cable.ports, sizeof(spec->ports));
    memcpy(spec->mac, survey->mac, sizeof(spec->mac));
    memcpy(spec->subnets, survey->addresses, sizeof(spec->subnets));
    /* An ipvlan device shares the host's Ethernet address. */
    if (strcmp(survey->kind, "ipvlan") != 0)
        packet_cables_add_owner(
            cables, &(struct packet_owner){packet_key_of(spec->mac, FRAME_MAC), slot, spec});
    for (size_t i = 0; i < spec->subnet_count; i++)
        packet_cables_add_owner(cables,
                                &(struct packet_owner){spec->subnets[i].address, slot, spec});
}

static void add_published(struct packet_cables *cables, const struct target_ports *ports,
                          uint16_t slot)
{
    for (size_t i = 0; i < ports->count; i++) {
        ARRAY_APPEND(cables->published, cables->published_count, ports->list[i]);
        cables->published[cables->published_count - 1].node = slot;
    }
}

static bool link_has_faults(const struct packet_cables *cables, const struct fault_plan *plan,
                            uint16_t from, uint16_t to)
{
    struct fault_entry entries[FAULT_CHAIN_MAX];
    return fault_plan_is_cut(plan, from, to) ||
           packet_cables_chain(cables, plan, from, to, entries) > 0;
}

static void add_node(struct packet_cables *cables, struct adopted *node,
                     const struct fault_plan *plan)
{
    bool has_faults = false;
    uint16_t slot = fault_plan_node_slot(plan, node->target.node);
    for (uint16_t other = 0; other < (uint16_t)RULESET_NODES_MAX && !has_faults; other++)
        has_faults = (cables->adopted[other] || packet_cables_is_outside(cables, other)) &&
                     (link_has_faults(cables, plan, slot, other) ||
                      link_has_faults(cables, plan, other, slot));
    node->has_faults = has_faults;
    node->bypass_counted = false;
    add_published(cables, &node->ports, slot);
    for (const struct adopted_device *device = node->devices; device; device = device->next)
        if (device->wired)
            add_cable(cables, device, slot);
}

/* In a cluster, a node that is still adopted here may already run on another host. */
static void add_remote(struct packet_cables *cables, const struct ruleset_node *node, uint16_t slot)
{
    struct address address;
    struct packet_owner owner = {.node = slot};
    if (!cables->remote[slot] && !(cables->clustered && cables->adopted[slot]))
        return;
    for (size_t i = 0; i < node->address_count; i++)
        if (address_parse_host(node->addresses[i], &address, NULL) == 0 &&
            address_get_ipv6(&address, owner.key.bytes))
            packet_cables_add_owner(cables, &owner);
}

/* An address stays with its first owner, so gateways and remote nodes come after adopted nodes. */
struct packet_cables *adoption_cables(struct adoption *adoption, const struct fault_plan *plan,
                                      const struct ruleset_node *const *remote, size_t count)
{
    const struct adopted_device *device;
    enum ruleset_node_kind kind;
    adoption->cables = NULL;
    if (!adoption_node(adoption, 0, &kind))
        return NULL;
    struct packet_cables *cables = memory_allocate_zeroed(1, sizeof(*cables));
    cables->workers = adoption->options.workers;
    for (int i = 0; i < PACKET_BEYOND; i++)
        cables->beyond[i] = fault_plan_node_slot(plan, adoption_beyond[i]);
    for (size_t i = 0; i < adoption->count; i++)
        if (adoption->nodes[i]->member)
            cables->adopted[fault_plan_node_slot(plan, adoption->nodes[i]->target.node)] = true;
    cables->clustered = adoption->options.clustered;
    cables->contacts = adoption->contacts;
    for (size_t i = 0; i < count; i++) {
        uint16_t slot = fault_plan_node_slot(plan, remote[i]->name);
        cables->remote[slot] = !cables->adopted[slot] && !packet_cables_is_beyond(cables, slot);
    }
    pthread_mutex_lock(&adoption->lock);
    add_host(cables, adoption->host, adoption->host_count);
    for (size_t i = 0; i < adoption->count; i++)
        if (adoption->nodes[i]->member)
            add_node(cables, adoption->nodes[i], plan);
    EACH_DEVICE(adoption, device)
    {
        if (device->wired)
            add_host(cables, device->survey.gateways, device->survey.gateway_count);
    }
    pthread_mutex_unlock(&adoption->lock);
    for (size_t i = 0; i < count; i++)
        add_remote(cables, remote[i], fault_plan_node_slot(plan, remote[i]->name));
    adoption->cables = cables;
    return cables;
}

/* --- leases --- */

static void check_leases(struct adoption *adoption, bool (*has_held)(struct cable *cable))
{
    struct adopted_device *device;
    const char *expired = NULL;
    pthread_mutex_lock(&adoption->lock);
    EACH_DEVICE(adoption, device)
    {
        if (device->wired && !has_held(&device->cable))
            expired = expired ? "several nodes" : device->node->target.node;
    }
    if (expired)
        adoption_fail_open(adoption, expired, "severd was stalled, or a device was down");
    pthread_mutex_unlock(&adoption->lock);
}

void adoption_renew(struct adoption *adoption)
{
    check_leases(adoption, cable_renew);
}

static void count_bypass(struct adopted *node)
{
    char text[BYPASS_TEXT_MAX];
    uint32_t bypass = atomic_exchange(&node->suspected, 0);
    if (!bypass || node->bypass_counted)
        return;
    node->bypass = bypass;
    node->bypass_counted = true;
    pthread_mutex_lock(&node->adoption->lock);
    adoption_fail_open(node->adoption, node->target.node, bypass_describe(bypass, text));
    pthread_mutex_unlock(&node->adoption->lock);
}

static void check_hooks(struct adoption *adoption)
{
    struct adopted_device *device;
    pthread_mutex_lock(&adoption->lock);
    EACH_DEVICE(adoption, device)
    {
        if (device->wired && cable_is_bypassed(&device->cable) && device->node->has_faults)
            device->node->suspected = bypass_of(BYPASS_UNHOOKED, 0);
    }
    pthread_mutex_unlock(&adoption->lock);
}

void adoption_count_fail_opens(struct adoption *adoption)
{
    check_hooks(adoption);
    for (size_t i = 0; i < adoption->count; i++)
        count_bypass(adoption->nodes[i]);
    check_leases(adoption, cable_check_lease);
}

static void unwire(struct adopted_device *device)
{
    if (device->wired)
        cable_end_lease(&device->cable);
    device->wired = false;
}

void adoption_end_leases(struct adoption *adoption)
{
    struct adopted_device *device;
    pthread_mutex_lock(&adoption->lock);
    EACH_DEVICE(adoption, device)
    {
        unwire(device);
    }
    pthread_mutex_unlock(&adoption->lock);
}

/* --- publishing --- */

static void choose_devices(struct adoption *adoption)
{
    struct adopted_device *device;
    pthread_mutex_lock(&adoption->lock);
    adoption->stale = false;
    EACH_DEVICE(adoption, device)
    {
        if (device->node->member && !device->leaving)
            device->wired = device->published = true;
        else
            unwire(device);
    }
    pthread_mutex_unlock(&adoption->lock);
}

static void note_published(struct adoption *adoption)
{
    struct adopted_device *device;
    pthread_mutex_lock(&adoption->lock);
    EACH_DEVICE(adoption, device)
    {
        device->published = device->wired;
        if (device->wired)
            device->cable.hook->method->set_addresses(device->cable.hook, adoption->cables,
                                                      device->survey.mac);
    }
    pthread_cond_broadcast(&adoption->changed);
    pthread_mutex_unlock(&adoption->lock);
}

int adoption_rewire(struct adoption *adoption, bool members_changed, struct error *error)
{
    const struct adoption_options *options = &adoption->options;
    choose_devices(adoption);
    bool requested =
        adoption->request.phase == REQUEST_JOINING || adoption->request.phase == REQUEST_RELEASING;
    int result = members_changed ? options->change(options->context, requested, error) : 0;
    if (result)
        return result;
    if (!members_changed)
        options->publish(options->context);
    note_published(adoption);
    adoption_renew(adoption);
    return 0;
}

int adoption_remove_members(struct adoption *adoption, const struct adopted *one,
                            struct error *error)
{
    struct adopted *leaving[TARGETS_MAX];
    size_t count = 0;
    for (size_t i = 0; i < adoption->count; i++)
        if (adoption->nodes[i]->member && (!one || adoption->nodes[i] == one))
            leaving[count++] = adoption->nodes[i];
    for (size_t i = 0; i < count; i++)
        leaving[i]->member = false;
    int result = count ? adoption_rewire(adoption, true, error) : 0;
    for (size_t i = 0; i < count; i++) {
        if (result)
            leaving[i]->member = true;
        else
            adopted_stop(leaving[i]);
    }
    if (result)
        (void)adoption_rewire(adoption, false, NULL);
    return result;
}
