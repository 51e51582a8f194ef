#include "proxy/kubernetes/agent/zone.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>

#include "proxy/base/json_text.h"
#include "proxy/base/monotonic.h"

#define ZONE_LABEL "topology.kubernetes.io/zone"

void zone_look_up(struct zone_lookup *lookup, struct kube_client *client, struct plan *plan,
                  uint64_t now_ns)
{
    if (!lookup->call && !plan->zone && plan->pod_count && now_ns >= lookup->retry_ns) {
        char path[PATH_MAX];
        snprintf(path, sizeof(path), "/api/v1/nodes/%s", plan->host);
        lookup->call = kube_call_start(client, "GET", path, NULL);
        plan->is_reading_zone = !lookup->retry_ns;
    }
    json_t *node = NULL;
    int code = lookup->call ? kube_call_result(lookup->call, &node, NULL) : -EINPROGRESS;
    if (code == -EINPROGRESS)
        return;
    if (code == 0)
        plan->zone = json_string(json_text_at(kube_at(node, "metadata.labels"), ZONE_LABEL));
    plan->is_reading_zone = false;
    /* An administrator may withhold this permission, which only a rule on a zone needs. */
    lookup->retry_ns = now_ns + (code == -EACCES ? 60 : 1) * NS_PER_S;
    kube_call_free(lookup->call);
    lookup->call = NULL;
    json_decref(node);
}
