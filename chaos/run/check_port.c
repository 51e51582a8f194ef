#include "chaos/run/check_port.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>

#include "chaos/calibration/model/target.h"
#include "chaos/cluster/client_ports.h"
#include "chaos/cluster/load.h"
#include "chaos/driver/external/answer.h"
#include "chaos/driver/external/programs.h"
#include "chaos/experiment/times.h"
#include "chaos/run/lessons.h"
#include "chaos/run/timeline.h"
#include "chaos/run/watch.h"
#include "proxy/base/json_text.h"
#include "proxy/base/kernel.h"
#include "proxy/base/monotonic.h"

enum { FIRST_HTTP_ERROR = 400 };

struct search {
    struct run *run;
    struct driver_setup probe;
    struct program_caller caller;
    struct check_lessons found;
    struct port_search known; /* the ports of the latest node that has served, if there is one */
};

static bool send_check(const struct search *self, size_t node, const char *command)
{
    json_t *response = NULL;
    (void)programs_call_node(self->probe.programs, node, &self->caller,
                             json_pack("{s:s, s:s}", "type", "ready", ANSWER_TARGET, command),
                             monotonic_now_ns() + TIMES_EFFECT_NS, &response, &(struct error){0});
    bool serves =
        strcmp(json_text_at(response, "type"), "ready_ok") == 0 &&
        json_integer_value(json_object_get(response, ANSWER_HTTP_STATUS)) < FIRST_HTTP_ERROR &&
        !json_is_true(json_object_get(response, ANSWER_ENDS_WITH_ERROR));
    json_decref(response);
    return serves;
}

/* On localhost, a variable stands for the port, because the kernel may choose another next time. */
static void name_port(const struct experiment_cluster *section, size_t node, uint16_t port,
                      char name[TARGET_PORT_MAX])
{
    snprintf(name, TARGET_PORT_MAX, "%u", port);
    for (size_t i = 0; section->localhost && i < section->port_count; i++)
        if (experiment_port_of(section, node, i) == port)
            snprintf(name, TARGET_PORT_MAX, i ? "{port.%zu}" : "{port}", i + 1);
}

static bool try_port(struct search *self, size_t node, uint16_t port)
{
    char name[TARGET_PORT_MAX];
    name_port(&self->run->context->experiment.cluster, node, port, name);
    char *command = target_set_port(self->found.command, name);
    bool serves = send_check(self, node, command);
    if (serves)
        memcpy(self->found.ports[node], name, sizeof(name));
    free(command);
    return serves;
}

/* Returns false if the node has begun to serve the probe as it is. */
static bool search_node(struct search *self, size_t node)
{
    struct port_search ports = {0};
    bool serves = false;
    cluster_find_client_ports(self->run->cluster, node, &ports);
    size_t first = self->known.count ? port_search_find_counterpart(&ports, &self->known) : 1;
    if (ports.count < 2 && !self->known.count)
        return true;
    for (size_t i = 0; !serves && i < ports.count; i++) {
        ports.current = (first + i) % ports.count;
        serves = try_port(self, node, ports.ports[ports.current].number);
    }
    if (!serves)
        return true;
    bool is_first = self->known.count == 0;
    self->known = ports;
    const struct experiment_client *client = &self->probe.probe->client;
    return !is_first || !send_check(self, node, client->requests[EXPERIMENT_REQUEST_READY].command);
}

int check_port_search(struct run *run, const struct experiment_workload *workload,
                      struct error *error)
{
    const struct experiment *experiment = &run->context->experiment;
    struct run_lessons *lessons = run->context->options.lessons;
    node_set nodes = node_set_all(experiment->cluster.node_count) & ~workload->skipped_nodes;
    if (!lessons || !*lessons->check.command || lessons->is_complete || !*workload->probe ||
        nodes & lessons->check.moved)
        return 0;
    struct search self = {.run = run,
                          .found = lessons->check,
                          .caller = {.name = "calibration",
                                     .wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK),
                                     .abort_fd = run->context->abort_fd}};
    if (self.caller.wake_fd < 0)
        return error_set(error, -errno, "cannot look for the check's port: %s", strerror(errno));
    for (size_t i = 0; i < experiment->probe_count; i++)
        if (&experiment->probes[i].workload == workload)
            cluster_set_up_probe(run->cluster, i, &self.probe);
    bool still_fails = true;
    for (node_set left = nodes; left && still_fails; left &= left - 1)
        still_fails = search_node(&self, node_set_first(left));
    kernel_close(&self.caller.wake_fd);
    if (!still_fails || !self.known.count)
        return 0;
    lessons->check = self.found;
    lessons->check.moved |= nodes;
    lessons->wants_new_start = true;
    (void)watch_write_lessons(run->context->options.watch, lessons, &run->context->report, NULL);
    return error_set(error, -ERESTART,
                     "the probe %s succeeds only on another port, such as %u: name that port in it",
                     workload->probe, self.known.ports[self.known.current].number);
}
