/* Publishes the ports of a wrapped cluster on this host. */
#include <stdio.h>
#include <string.h>

#include "chaos/wrap/internal.h"
#include "proxy/wire/lab.h"

/* A privileged node may be a load balancer in the kernel, which has no listening socket. */
[[nodiscard]]
static int request_port(struct wrap *wrap, json_t *body, struct error *error)
{
    json_object_set_new(body, "follow_upstream",
                        json_boolean(!wrap->run.experiment.cluster.privileged));
    int code = wire_client_request(cluster_client(wrap->cluster), "POST", "/v1/lab/ports", body,
                                   NULL, error);
    json_decref(body);
    return code;
}

[[nodiscard]]
static int ask_for_port(struct wrap *wrap, size_t node, unsigned port, const char *listen,
                        struct error *error)
{
    json_t *body = json_pack("{s:s, s:s, s:i}", "listen", listen, "node",
                             cluster_node_name(wrap->cluster, node), "port", (int)port);
    return request_port(wrap, body, error);
}

/* If the preferred address is in use, any free port will do. print_moved_ports warns of it. */
[[nodiscard]]
static int publish(struct wrap *wrap, size_t node, unsigned port, struct error *error)
{
    char listen[WIRE_LAB_LISTEN_MAX];
    if (wrap_listen_address(cluster_node_address(wrap->cluster, node), port, listen,
                            sizeof(listen)) &&
        ask_for_port(wrap, node, port, listen, NULL) == 0)
        return 0;
    return ask_for_port(wrap, node, port, "127.0.0.1:0", error);
}

/* Each entry of the list is the body of a request. One that gets another address is marked. */
[[nodiscard]]
static int publish_stack(struct wrap *wrap, struct error *error)
{
    const json_t *published = json_object_get(wrap->source.stack, "published");
    int code = 0;
    for (size_t i = 0; code == 0 && i < json_array_size(published); i++) {
        json_t *wanted = json_array_get(published, i);
        struct error refusal = {0};
        if (request_port(wrap, json_copy(wanted), &refusal) == 0)
            continue;
        json_t *any = json_copy(wanted);
        json_object_set_new(any, "listen", json_string("127.0.0.1:0"));
        json_object_set_new(wanted, "refusal", json_string(refusal.message));
        code = request_port(wrap, any, error);
    }
    return code;
}

[[nodiscard]]
static int publish_all(struct wrap *wrap, struct error *error)
{
    const struct experiment_cluster *cluster = &wrap->run.experiment.cluster;
    int code = 0;
    for (size_t i = 0; i < cluster->node_count; i++) {
        for (size_t k = 0; code == 0 && k < cluster->port_count; k++)
            if (experiment_node_has_port(cluster, i, k))
                code = publish(wrap, i, cluster->ports[k].port, error);
    }
    return code;
}

int wrap_publish_ports(struct wrap *wrap, struct error *error)
{
    return wrap->source.stack ? publish_stack(wrap, error) : publish_all(wrap, error);
}

bool wrap_listen_address(const char *address, unsigned port, char *buffer, size_t size)
{
    const char *dot = strchr(address, '.');
    if (!dot)
        return false;
    snprintf(buffer, size, "127%s:%u", dot, port);
    return true;
}
