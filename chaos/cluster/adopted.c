/* Reads severd's reports about adopted nodes. */
#include "chaos/cluster/adopted.h"

#include <errno.h>
#include <string.h>

#include "proxy/base/json_text.h"

int adopted_refresh(struct real_cluster *cluster, struct error *error)
{
    json_decref(cluster->adopted->status);
    cluster->adopted->status = NULL;
    return wire_client_request(cluster->client, "GET", "/v1/adopted", NULL,
                               &cluster->adopted->status, error);
}

json_t *adopted_reported(const struct real_cluster *cluster, size_t node)
{
    json_t *entry;
    size_t i;
    json_array_foreach(json_object_get(cluster->adopted->status, "nodes"), i, entry)
    {
        if (strcmp(json_text_at(entry, "name"), cluster_node_name(cluster, node)) == 0)
            return entry;
    }
    return NULL;
}

const char *adopted_text(const struct real_cluster *cluster, size_t node, const char *key)
{
    return json_text_at(adopted_reported(cluster, node), key);
}

pid_t adopted_pid(const struct real_cluster *cluster, size_t node)
{
    return (pid_t)json_integer_value(json_object_get(adopted_reported(cluster, node), "pid"));
}

int adopted_blame_restart(const struct real_cluster *cluster, size_t node, struct error *error)
{
    return error_set(error, -ECHILD,
                     "%s exited and is running again, although no step restarted it: check whether "
                     "its container has a restart policy",
                     cluster_node_name(cluster, node));
}
