#include "chaos/cluster/recorded_probe.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/cluster/http_fetch.h"
#include "chaos/cluster/internal.h"
#include "chaos/driver/driver.h"
#include "chaos/driver/resp/connection.h"
#include "chaos/experiment/experiment.h"
#include "chaos/experiment/probes.h"

/* A cluster may reject requests until it has a leader, and fail them for even longer. */
#define REJECTION_WAIT_NS (4 * NS_PER_S)
#define REJECTION_WAIT_MIN_NS NS_PER_S /* This is enough if the wait is interrupted. */
#define FAILURE_WAIT_NS (20 * NS_PER_S)
enum { PAUSE_MS = 200, SUCCESSES_NEEDED = 2, TOO_MANY_REQUESTS = 429, INTERNAL_ERROR = 500 };

struct prober {
    const struct experiment_probe *probe;
    struct address target;
    int abort_fd;
    char path[HTTP_PATH_MAX];
    struct http_headers headers;
};

static void expand(const struct real_cluster *cluster, size_t node, char *template, char *out,
                   size_t size)
{
    char **words = NULL;
    int code = placeholders_expand_words(
        &cluster->experiment->cluster, cluster->places, node, cluster->nodes[node].directory,
        &(struct experiment_words){&template, 1}, "probes", &words, &(struct error){0});
    snprintf(out, size, "%s", code == 0 ? words[0] : "");
    placeholders_free_words(words);
}

static struct prober make_prober(const struct real_cluster *cluster,
                                 const struct experiment_probe *probe, size_t node,
                                 const struct address *host)
{
    const struct experiment_request *request = &probe->client.requests[EXPERIMENT_REQUEST_READY];
    struct prober prober = {.probe = probe, .target = *host, .abort_fd = cluster->abort_fd};
    char rest[sizeof("65535") + HTTP_PATH_MAX], *path;
    expand(cluster, node, request->url + strlen(PROBE_URL_PREFIX), rest, sizeof(rest));
    address_set_port(&prober.target, (uint16_t)strtoul(rest, &path, 10));
    snprintf(prober.path, sizeof(prober.path), "%s", *path ? path : "/");
    address_format(&prober.target, prober.headers.host);
    for (size_t i = 0; i < request->header_count; i++) {
        bool is_host = strcasecmp(request->headers[i].key, "Host") == 0;
        expand(cluster, node, request->headers[i].value,
               is_host ? prober.headers.host : prober.headers.accept, HTTP_VALUE_MAX);
    }
    return prober;
}

/* Returns the status, or a negative errno. */
[[nodiscard]]
static int send_get(const struct prober *prober, uint64_t deadline_ns)
{
    return http_fetch(&prober->target, prober->path, &prober->headers, deadline_ns,
                      prober->abort_fd);
}

static int send_empty_line(const struct prober *prober, uint64_t deadline_ns)
{
    struct resp_connection connection;
    resp_init(&connection);
    int code =
        resp_connect(&connection, &prober->target, NULL, deadline_ns, prober->abort_fd, NULL);
    if (code == 0)
        send(connection.fd, "\n", 1, MSG_NOSIGNAL);
    resp_close(&connection);
    return code;
}

/* A node that redirects to its leader does not show that the leader serves. */
bool recorded_probe_accepts(int recorded_status, int result)
{
    if (result == TOO_MANY_REQUESTS)
        return result == recorded_status;
    return result / 100 >= 2 && result / 100 <= recorded_status / 100;
}

static void describe_result(int result, char reason[HISTORY_REASON_MAX])
{
    if (result > 0)
        snprintf(reason, HISTORY_REASON_MAX, "HTTP %d", result);
    else if (result == -EINPROGRESS)
        snprintf(reason, HISTORY_REASON_MAX, "the response did not end");
    else
        snprintf(reason, HISTORY_REASON_MAX, "%s",
                 result == -EBADMSG ? "the response was incomplete or malformed"
                                    : strerror(-result));
}

/* ---- before the faults ----------------------------------------------------------------------- */

static bool is_redirect(int result)
{
    return result / 100 == 3;
}

static bool is_rejection(int result)
{
    return result / 100 == 4;
}

int recorded_probe_choose_result(int one, int other)
{
    return !one || is_redirect(one) || (is_rejection(one) && !is_redirect(other)) ? other : one;
}

/* Many servers throw an exception for a missing key. A 503 or a timeout is an outage instead. A
 * redirect may point to a node with an outage, so it counts only if every node sends one. */
bool recorded_probe_may_lack_data(int result)
{
    return is_rejection(result) || result == INTERNAL_ERROR || result == -ECONNRESET;
}

/* Both members are 0 if a node serves the request. */
struct refusal {
    int result;       /* the result that says most about the cluster */
    int missing_data; /* a result that missing data explains, or 0 */
};

static struct refusal ask_nodes(struct real_cluster *cluster, const struct experiment_probe *probe)
{
    struct refusal refusal = {0};
    for (size_t node = 0; node < cluster->node_count; node++) {
        if (node_set_has(probe->workload.skipped_nodes, node) ||
            cluster_go_to_node(cluster, node, NULL) < 0)
            continue;
        struct prober prober =
            make_prober(cluster, probe, node, cluster_private_address(cluster, node));
        int result = send_get(&prober, monotonic_now_ns() + probe->workload.timeout_ns);
        if (recorded_probe_accepts(probe->recorded_status, result))
            return (struct refusal){0};
        refusal.result = recorded_probe_choose_result(refusal.result, result);
        if (probe->follows_write && recorded_probe_may_lack_data(result))
            refusal.missing_data = recorded_probe_choose_result(refusal.missing_data, result);
    }
    if (is_rejection(refusal.result) || (probe->follows_write && is_redirect(refusal.result)))
        refusal.missing_data = refusal.result;
    return refusal;
}

struct attempts {
    struct refusal refusal; /* that of the latest attempt */
    unsigned successes;
    bool is_settled;
    bool was_rejected; /* The latest attempt that was not interrupted got a 4xx. */
};

/* One success is not enough, because a request may work only once. */
static void try_probe(struct real_cluster *cluster, struct experiment_probe *probe,
                      uint64_t began_ns, struct attempts *attempts)
{
    do
        attempts->refusal = ask_nodes(cluster, probe);
    while (attempts->refusal.result == 0 && ++attempts->successes < SUCCESSES_NEEDED);
    int result = attempts->refusal.result;
    if (result != -ECANCELED)
        attempts->was_rejected = is_rejection(result);
    bool has_answered = is_rejection(result) || result == -EINPROGRESS;
    uint64_t wait_ns = has_answered ? REJECTION_WAIT_NS : FAILURE_WAIT_NS;
    attempts->is_settled = result == 0 || monotonic_now_ns() >= began_ns + wait_ns;
    if (attempts->is_settled && (result == 0 || has_answered))
        probe->follows_write = false;
}

/* The probes take turns, so that one that fails does not hold up the others. */
[[nodiscard]]
static int settle_probes(struct real_cluster *cluster, struct experiment *experiment,
                         struct attempts *attempts, struct error *error)
{
    struct cluster_wait wait = {.what = "waiting for a node to serve the recorded requests"};
    uint64_t began_ns = monotonic_now_ns();
    int code = 0;
    while (code == 0) {
        bool are_settled = true;
        for (size_t i = 0; i < experiment->probe_count; i++) {
            if (!experiment->probes[i].recorded_status || attempts[i].is_settled)
                continue;
            cluster_report_wait(cluster, &wait);
            try_probe(cluster, &experiment->probes[i], began_ns, &attempts[i]);
            are_settled &= attempts[i].is_settled;
        }
        if (are_settled)
            break;
        code = services_pause(cluster, PAUSE_MS, error);
    }
    bool has_waited = monotonic_now_ns() >= began_ns + REJECTION_WAIT_MIN_NS;
    for (size_t i = 0; code == -ECANCELED && has_waited && i < experiment->probe_count; i++)
        if (attempts[i].was_rejected)
            experiment->probes[i].follows_write = false;
    return code == -ETIMEDOUT ? 0 : code;
}

static bool may_leave_node_down(const struct experiment *experiment)
{
    for (size_t status = 0; status < EXPERIMENT_STATUSES; status++)
        if (experiment->cluster.minority_exits[status])
            return true;
    for (size_t i = 0; i < experiment->step_count; i++)
        if (step_stops_nodes(experiment->steps[i].action) &&
            step_find_end_ns(experiment->steps, experiment->step_count, i) == UINT64_MAX)
            return true;
    return false;
}

/* A cluster that reports missing data before the faults must still be able to do so afterwards,
 * unless the node that would have the data may be down. */
static bool keeps_request(const struct experiment *experiment, struct refusal refusal)
{
    return is_rejection(refusal.result) && refusal.result != TOO_MANY_REQUESTS &&
           !may_leave_node_down(experiment);
}

static void warn_of_refusal(const struct experiment_probe *probe, struct refusal refusal,
                            struct text *warnings)
{
    const char *url = probe->client.requests[EXPERIMENT_REQUEST_READY].url;
    const char *path = strchrnul(url + strlen(PROBE_URL_PREFIX), '/');
    char reason[HISTORY_REASON_MAX];
    describe_result(refusal.missing_data ?: refusal.result, reason);
    if (refusal.missing_data)
        text_append(warnings,
                    "the probe %s was dropped, because GET %s got %s before the first fault; a "
                    "fresh cluster may lack its data, so Sever only %s; "
                    "to check the data, record the test with --write and --read\n",
                    probe->workload.probe, path, refusal.missing_data > 0 ? reason : "no response",
                    probe->only_connects ? "opened connections instead"
                                         : "required a status below 500 instead");
    else if (refusal.result == -EINPROGRESS)
        text_append(warnings,
                    "the probe %s was dropped, because the response to GET %s did not end even "
                    "before the first fault; unless it is a stream, raise the probe's timeout\n",
                    probe->workload.probe, path);
    else
        text_append(warnings,
                    "no node served GET %s before the first fault (%s): %s; if a fresh cluster "
                    "needs setup or data, add that to its start command, or give the probe %s "
                    "another URL%s\n",
                    path, reason,
                    is_redirect(refusal.result)
                        ? "the nodes may lack a leader, or redirect to a setup page"
                        : "look for the cause in the nodes' logs",
                    probe->workload.probe,
                    recorded_probe_may_lack_data(refusal.result) ? " or 'after_write: true'" : "");
}

int recorded_probes_await(struct real_cluster *cluster, struct experiment *experiment,
                          struct text *warnings, struct error *error)
{
    struct attempts *attempts =
        memory_allocate_zeroed(experiment->probe_count + 1, sizeof(*attempts));
    int code = settle_probes(cluster, experiment, attempts, error);
    for (size_t i = 0; code == 0 && i < experiment->probe_count; i++) {
        struct experiment_probe *probe = &experiment->probes[i];
        struct refusal refusal = attempts[i].refusal;
        if (keeps_request(experiment, refusal))
            probe->recorded_status = refusal.result;
        else
            probe->only_connects |= refusal.missing_data || refusal.result == -EINPROGRESS;
        if (refusal.result)
            warn_of_refusal(probe, refusal, warnings);
    }
    free(attempts);
    return code;
}

/* ---- the driver ------------------------------------------------------------------------------ */

static void *open_probe(const struct driver_endpoint *endpoint)
{
    const struct real_cluster *cluster = endpoint->context;
    const struct address *host = endpoint->target;
    if (endpoint->probe->client.on_node) {
        (void)cluster_go_to_node(cluster, endpoint->node, NULL);
        host = cluster_private_address(cluster, endpoint->node);
    }
    struct prober prober = make_prober(cluster, endpoint->probe, endpoint->node, host);
    prober.abort_fd = endpoint->abort_fd;
    return memory_copy(&prober, 1, sizeof(prober));
}

[[nodiscard]]
static int send_probe(void *client, struct history_operation *operation, uint64_t deadline_ns)
{
    const struct prober *prober = client;
    char reason[HISTORY_REASON_MAX];
    int result = prober->probe->only_connects ? send_empty_line(prober, deadline_ns)
                                              : send_get(prober, deadline_ns);
    /* Sever has chosen the rate of these requests, so a rate limit is not the cluster's defect. */
    operation->is_throttled = result == TOO_MANY_REQUESTS;
    if (result == 0 || operation->is_throttled ||
        recorded_probe_accepts(prober->probe->recorded_status, result)) {
        operation->outcome = HISTORY_OK;
        return 0;
    }
    describe_result(result, reason);
    outcome_refuse(operation, reason);
    operation->timed_out = result == -ETIMEDOUT || result == -EINPROGRESS;
    if (operation->timed_out)
        return -ETIMEDOUT;
    return result == -ECANCELED ? result : 0;
}

const struct driver recorded_probe_driver = {
    .open = open_probe, .close = free, .operate = send_probe};
