#include "chaos/cli/wrap_disks.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "chaos/cluster/local/disks.h"
#include "chaos/cluster/process_report.h"
#include "chaos/terminal/terminal.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/plain.h"
#include "proxy/base/units.h"
#include "proxy/wire/lab_disk.h"

enum { REQUEST_TIMEOUT_MS = 1000, REQUEST_MAX = 16384 };

struct request {
    node_set nodes;
    struct disk_fault fault;
    uint64_t until_ns; /* This is 0 without --for. */
};

int wrap_disks_listen(struct wrap_disks *disks, int directory_fd, struct error *error)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    snprintf(address.sun_path, sizeof(address.sun_path), "/proc/self/fd/%d/" LAB_DISK_SOCKET,
             directory_fd);
    disks->listener = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (disks->listener < 0 || bind(disks->listener, (void *)&address, sizeof(address)) < 0 ||
        chmod(address.sun_path, 0600) < 0 || listen(disks->listener, SOMAXCONN) < 0)
        return error_set(error, -errno, "can't listen on " LAB_DISK_SOCKET ": %s", strerror(errno));
    return 0;
}

void wrap_disks_close(struct wrap_disks *disks, int directory_fd)
{
    if (disks->listener >= 0 && close(disks->listener) == 0)
        unlinkat(directory_fd, LAB_DISK_SOCKET, 0);
}

static const char *text_of(json_t *json)
{
    return json_is_string(json) ? json_string_value(json) : "";
}

static int read_fault(json_t *json, struct request *request, struct error *error)
{
    json_t *value, *span = json_object_get(json, "for");
    const char *key;
    json_object_foreach(json_object_get(json, "keys"), key, value)
    {
        if (disk_fault_set(&request->fault, key, text_of(value), error) < 0)
            return -EINVAL;
    }
    enum disk_fault_kind kind = request->fault.kind;
    if (!disk_fault_lasts(kind) && !json_object_get(json_object_get(json, "keys"), "seed"))
        request->fault.seed = monotonic_now_ns();
    if (span && (kind == DISK_HEALTHY || disk_fault_damages(kind)))
        return error_set(error, -EINVAL, "%s does not last, so omit --for", disk_fault_name(kind));
    if (span && units_parse_duration(text_of(span), &request->until_ns, error) < 0)
        return -EINVAL;
    if (span && __builtin_add_overflow(request->until_ns, monotonic_now_ns(), &request->until_ns))
        request->until_ns = UINT64_MAX;
    return disk_fault_check(&request->fault, error);
}

static int select_nodes(const struct real_cluster *cluster, const char *word,
                        struct request *request, struct error *error)
{
    bool found = false;
    for (size_t i = 0; i < cluster_node_count(cluster); i++) {
        if (strcmp(word, "all") != 0 && strcmp(word, cluster_node_name(cluster, i)) != 0)
            continue;
        found = true;
        request->nodes |= node_set_of(i);
        if (disk_fault_damages(request->fault.kind) &&
            cluster_node_state(cluster, i) != CLUSTER_DOWN)
            return error_set(error, -EBUSY, "%s is running: first run severctl power-off %s",
                             cluster_node_name(cluster, i), word);
    }
    return found ? 0 : error_set(error, -ENOENT, "there is no node '%.128s' with a disk", word);
}

static void describe(struct wrap_disks *disks, struct real_cluster *cluster, size_t i,
                     struct text *out)
{
    bool healthy = disks->faults[i].kind == DISK_HEALTHY;
    text_append(out, "%s has %s", cluster_node_name(cluster, i),
                healthy ? "no disk fault" : disk_fault_name(disks->faults[i].kind));
    disk_fault_format(&disks->faults[i], out);
    unsigned long long count = healthy ? 0 : cluster_count_disk(cluster, i);
    if (!healthy)
        text_append(out, " (%llu operation%s affected)", count, count == 1 ? "" : "s");
}

static int apply(struct wrap_disks *disks, struct real_cluster *cluster, size_t i,
                 const struct request *request, struct cluster_outcome *outcome,
                 struct error *error)
{
    if (request->fault.kind == DISK_POWER_OFF) {
        int code = cluster_complete_power_off(cluster, i, &request->fault, outcome, error);
        disks->restarts_ns[i] = request->until_ns;
        cluster_report_process(cluster, i, false, "", NULL);
        return code;
    }
    int code = cluster_set_disk(cluster, i, &request->fault, &outcome->evidence, error);
    if (code != 0)
        return code < 0 ? code : 0;
    if (!disk_fault_lasts(request->fault.kind))
        return error_set(error, -ENOENT, "%s has no matching file that is not empty",
                         cluster_node_name(cluster, i));
    disks->faults[i] = request->fault;
    disks->ends_ns[i] = request->until_ns;
    describe(disks, cluster, i, &outcome->evidence);
    return 0;
}

/* Carries out a request and returns the response. It continues after a failure on one node, because
 * the request may already have killed the other nodes. */
static json_t *respond(struct wrap_disks *disks, struct real_cluster *cluster, json_t *json)
{
    json_t *names = json_object_get(json, "nodes"), *response = json_object();
    struct request request = {0};
    struct error error = {0};
    int code = !json   ? error_set(&error, -EINVAL, "the request is too long or not JSON")
               : names ? read_fault(json, &request, &error)
                       : 0;
    for (size_t k = 0; code == 0 && k < json_array_size(names); k++)
        code = select_nodes(cluster, text_of(json_array_get(names, k)), &request, &error);
    if (code == 0 && request.fault.kind == DISK_POWER_OFF)
        cluster_begin_power_off(cluster, request.nodes);
    for (size_t i = 0; code == 0 && i < cluster_node_count(cluster); i++) {
        struct cluster_outcome outcome = {0};
        if (!names)
            describe(disks, cluster, i, &outcome.evidence);
        else if (node_set_has(request.nodes, i) &&
                 apply(disks, cluster, i, &request, &outcome, &error) == 0)
            terminal_print_line(stdout, "%s", text_get(&outcome.evidence));
        char *line = plain_copy(text_get(&outcome.evidence), PLAIN_LINE);
        if (*line)
            json_object_set_new(response, cluster_node_name(cluster, i), json_string(line));
        free(line);
        text_free(&outcome.evidence);
    }
    return json_pack("{s:o, s:o*}", "nodes", response, "error",
                     error.message[0] ? json_string(error.message) : NULL);
}

static void end_what_is_due(struct wrap_disks *disks, struct real_cluster *cluster, size_t i)
{
    struct cluster_outcome outcome = {0};
    char path[RULESET_NAME_MAX + 32];
    if (disks->ends_ns[i] && monotonic_now_ns() >= disks->ends_ns[i] &&
        apply(disks, cluster, i, &(struct request){0}, &outcome, NULL) == 0)
        printf("%s\n", text_get(&outcome.evidence));
    text_free(&outcome.evidence);
    if (cluster_node_state(cluster, i) != CLUSTER_DOWN)
        disks->restarts_ns[i] = 0;
    if (!disks->restarts_ns[i] || monotonic_now_ns() < disks->restarts_ns[i])
        return;
    json_t *body = json_object();
    snprintf(path, sizeof(path), "/v1/lab/nodes/%s/restart", cluster_node_name(cluster, i));
    wire_client_request(cluster_client(cluster), "POST", path, body, NULL, NULL);
    json_decref(body);
    disks->restarts_ns[i] = 0;
}

void wrap_disks_serve(struct wrap_disks *disks, struct real_cluster *cluster)
{
    char bytes[REQUEST_MAX];
    for (size_t i = 0; i < cluster_node_count(cluster); i++)
        end_what_is_due(disks, cluster, i);
    int fd = disks->listener < 0 ? -1 : accept4(disks->listener, NULL, NULL, SOCK_CLOEXEC);
    if (fd < 0)
        return;
    poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, REQUEST_TIMEOUT_MS);
    ssize_t length = recv(fd, bytes, sizeof(bytes), MSG_DONTWAIT);
    json_t *request = length > 0 ? json_loadb(bytes, (size_t)length, 0, NULL) : NULL;
    json_t *response = respond(disks, cluster, request);
    char *text = memory_must(json_dumps(response, 0));
    send(fd, text, strlen(text), MSG_NOSIGNAL | MSG_DONTWAIT);
    free(text);
    json_decref(response);
    json_decref(request);
    close(fd);
}
