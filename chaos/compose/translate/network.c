/* Translates names, addresses and ports. A lab is one network, in which every name is visible. */
#include <stdlib.h>
#include <string.h>

#include "chaos/compose/translate/internal.h"
#include "chaos/experiment/limits.h"
#include "chaos/experiment/service.h"
#include "proxy/base/json_text.h"

enum { NODE_PORTS_MAX = 8 }; /* This many are enough to tell whether a node is up. */

json_t *compose_name_nodes(const char *name, const json_t *keys)
{
    const json_t *scale = json_object_get(keys, "scale")
                              ?: json_object_get(json_object_get(keys, "deploy"), "replicas");
    json_int_t count = scale ? json_integer_value(scale) : keys != NULL;
    json_t *names = json_array();
    if (count == 1 && !service_name_is_taken(name))
        json_array_append_new(names, json_string(name));
    else
        for (int i = 1; i <= count && i <= EXPERIMENT_NODES_MAX + 1; i++)
            json_array_append_new(
                names, json_sprintf("%s%c%d", name, strcmp(name, "client") ? '-' : '_', i));
    return names;
}

static bool has_address(const json_t *keys, const char *address)
{
    const char *name;
    json_t *network;
    json_object_foreach(json_object_get(keys, "networks"), name, network)
    {
        if (*address && strcmp(json_text_at(network, "ipv4_address"), address) == 0)
            return true;
    }
    return false;
}

/* An entry of extra_hosts is NAME=ADDRESS, or NAME:ADDRESS in older versions. */
static const char *address_of(const char *entry)
{
    return (strpbrk(entry, "=:") ?: "=") + 1;
}

static bool is_in_lab(const struct translation *all, const char *address)
{
    const char *name;
    json_t *keys;
    json_object_foreach(all->services, name, keys)
    {
        if (has_address(keys, address))
            return true;
    }
    return strncmp(address, "127.", 4) == 0;
}

json_t *compose_make_hosts(const struct service *service)
{
    const json_t *entries = json_object_get(service->keys, "extra_hosts");
    json_t *hosts = json_object();
    if (json_object_size(entries))
        compose_refuse(service, "extra_hosts", "upgrade it",
                       "this needs a newer version of Compose");
    for (size_t i = 0; i < json_array_size(entries); i++) {
        const char *entry = json_text(json_array_get(entries, i)), *address = address_of(entry);
        size_t length = strcspn(entry, "=:");
        const json_t *namesake = json_object_getn(service->all->services, entry, length);
        if (strcmp(address, "host-gateway") == 0)
            compose_ignore(service->all, "host-gateway");
        else if (!is_in_lab(service->all, address))
            compose_refuse(service, "extra_hosts", "remove this entry, or use a network alias",
                           "%s is not the address of a service, and a lab has no other hosts",
                           address);
        else if (namesake && !has_address(namesake, address))
            compose_refuse(service, "extra_hosts", "use another name",
                           "%s redirects the name of a service", entry);
        else
            json_object_setn_new(hosts, entry, length, json_string(address));
    }
    return hosts;
}

/* Adds the names that another service has for this one. */
static void add_foreign_names(const struct service *service, const json_t *other, json_t *names)
{
    size_t i, length = strlen(service->name);
    json_t *item;
    json_array_foreach(json_object_get(other, "links"), i, item)
    {
        const char *link = json_text(item);
        if (strncmp(link, service->name, length) == 0 && link[length] == ':')
            compose_add_unique(names, json_string(link + length + 1));
    }
    json_array_foreach(json_object_get(other, "extra_hosts"), i, item)
    {
        const char *entry = json_text(item);
        if (has_address(service->keys, address_of(entry)))
            compose_add_unique(names, json_stringn(entry, strcspn(entry, "=:")));
    }
}

/* Docker derives further names from the project's, which differs between checkouts. A replay should
 * see the same names everywhere, so they exist only if the file uses them. */
static void add_if_used(const struct service *service, json_t *names, json_t *name)
{
    if (strstr(service->all->model_text, json_text(name)))
        compose_add_unique(names, json_incref(name));
    json_decref(name);
}

static json_t *make_aliases(const struct service *service, size_t replica, const char *node)
{
    const json_t *model = service->all->input->model, *keys = service->keys;
    json_t *names = json_pack("[s]", node), *value, *alias;
    const char *key;
    size_t i;
    compose_add_unique(names, json_string(service->name));
    compose_add_unique(names, compose_unescape(json_object_get(keys, "container_name")));
    compose_add_unique(names, compose_unescape(json_object_get(keys, "hostname")));
    add_if_used(service, names,
                json_sprintf("%s-%s-%zu", json_text_at(model, "name"), service->name, replica + 1));
    json_object_foreach(json_object_get(keys, "networks"), key, value)
    {
        const json_t *network = json_object_get(json_object_get(model, "networks"), key);
        json_array_foreach(json_object_get(value, "aliases"), i, alias)
            compose_add_unique(names, compose_unescape(alias));
        for (i = json_array_size(names); i-- > 0;)
            add_if_used(service, names,
                        json_sprintf("%s.%s", json_text(json_array_get(names, i)),
                                     json_text_at(network, "name")));
    }
    json_object_foreach(service->all->services, key, value)
        add_foreign_names(service, value, names);
    json_array_remove(names, 0);
    return names;
}

static const char *find_subnet(const json_t *network)
{
    const json_t *pools = json_object_get(json_object_get(network, "ipam"), "config");
    for (size_t i = 0; i < json_array_size(pools); i++)
        if (strchr(json_text_at(json_array_get(pools, i), "subnet"), '.'))
            return json_text_at(json_array_get(pools, i), "subnet");
    return "";
}

/* A subnet applies without fixed addresses too, because access rules often name it. */
static void add_address(const struct service *service, json_t *node)
{
    const json_t *networks = json_object_get(service->all->model, "networks");
    json_t *cluster = service->all->cluster, *use;
    const char *name;
    if (json_object_size(networks) > 1)
        compose_ignore(service->all, "the separation of networks");
    json_object_foreach(json_object_get(service->keys, "networks"), name, use)
    {
        const char *subnet = find_subnet(json_object_get(networks, name));
        const char *address = json_text_at(use, "ipv4_address");
        const char *chosen = json_text_at(cluster, "subnet");
        if (json_is_false(json_object_get(json_object_get(networks, name), "enable_ipv4")))
            compose_refuse(service, "networks", "remove 'enable_ipv4'", "a lab always has IPv4");
        if (*address && *chosen && strcmp(chosen, subnet) != 0)
            compose_refuse(service, "networks", "put all fixed addresses into one network",
                           "a lab has only one subnet");
        if (*address || json_object_size(networks) == 1)
            compose_set(cluster, "subnet", json_string(subnet));
        compose_set(node, "address", json_string(address));
    }
}

/* Programs prefer IPv6 where it exists, but Docker's networks lack it by default. */
void compose_choose_families(struct translation *all)
{
    const char *subnet = json_string_value(json_object_get(all->cluster, "subnet")), *name;
    json_t *network;
    json_object_foreach(json_object_get(all->model, "networks"), name, network)
    {
        if (json_is_true(json_object_get(network, "enable_ipv6")))
            return;
    }
    compose_set(all->cluster, "subnet", json_sprintf("%s,none", subnet ?: "10.77.0.0/24"));
}

static void add_port(json_t *ports, json_int_t number)
{
    char name[TEXT_DECIMAL_MAX];
    text_format_decimal(number, name);
    if (json_object_size(ports) < NODE_PORTS_MAX)
        json_object_set_new(ports, name, json_integer(number));
}

/* Replicas take the ports of a range in turn. Port 0 stands for any free one. */
static json_t *make_listen_address(const json_t *port, size_t replica)
{
    const char *host = json_text_at(port, "host_ip");
    char *end;
    unsigned long first = strtoul(json_text_at(port, "published"), &end, 10);
    unsigned long last = *end == '-' ? strtoul(end + 1, NULL, 10) : first;
    if (strncmp(host, "127.", 4) != 0)
        host = strcmp(host, "::1") == 0 ? "[::1]" : "127.0.0.1";
    return json_sprintf("%s:%lu", host, first + replica <= last ? first + replica : 0);
}

static json_t *make_ports(const struct service *service, size_t replica, const char *node)
{
    json_t *ports = json_object(), *port;
    size_t i;
    json_array_foreach(json_object_get(service->keys, "ports"), i, port)
    {
        json_int_t number = json_integer_value(json_object_get(port, "target"));
        if (compose_is_among(json_text_at(port, "protocol"), "udp sctp")) {
            compose_ignore(service->all, "published ports other than TCP");
            continue;
        }
        add_port(ports, number);
        compose_add_unique(service->all->published,
                           json_pack("{s:s, s:I, s:o}", "node", node, "port", number, "listen",
                                     make_listen_address(port, replica)));
    }
    json_array_foreach(json_object_get(service->keys, "expose"), i, port)
    {
        if (strcmp(strchr(json_text(port), '/') ?: "/tcp", "/tcp") == 0)
            add_port(ports, strtoll(json_text(port), NULL, 10));
    }
    return ports;
}

void compose_connect(const struct service *service, size_t replica, const char *name, json_t *node)
{
    compose_set(node, "hostname", compose_unescape(json_object_get(service->keys, "hostname")));
    compose_set(node, "aliases", make_aliases(service, replica, name));
    json_object_set_new(node, "ports", make_ports(service, replica, name));
    add_address(service, node);
}
