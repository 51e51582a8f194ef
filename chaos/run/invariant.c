#include "chaos/run/invariant.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>

#include "chaos/calibration/model/target.h"
#include "chaos/cluster/load.h"
#include "chaos/driver/external/answer.h"
#include "chaos/driver/external/calibrated.h"
#include "chaos/driver/external/programs.h"
#include "proxy/base/json_text.h"
#include "proxy/base/kernel.h"
#include "proxy/base/monotonic.h"

/* {port} is the port that serves the load, which a calibration may have had to look for. */
static json_t *encode_request(const struct load *load, const struct driver_setup *setup,
                              size_t node)
{
    const struct calibrated *calibrated =
        setup->programs ? programs_calibrated(setup->programs) : NULL;
    const struct experiment_client *client = &load->experiment->audit.invariant->client;
    json_t *request = json_pack("{s:s}", "type", "ready");
    char port[TARGET_PORT_MAX];
    if (!calibrated || !calibrated->ports[node])
        return request;
    snprintf(port, sizeof(port), "%u", (unsigned)calibrated->ports[node]);
    char *command = target_set_port(client->requests[EXPERIMENT_REQUEST_READY].command, port);
    json_object_set_new(request, ANSWER_TARGET, json_string(command));
    free(command);
    return request;
}

[[nodiscard]]
static int interpret(const json_t *response, struct text *output)
{
    if (strcmp(json_text_at(response, "type"), "ready_ok") == 0)
        return 0;
    const char *whole = json_text_at(response, ANSWER_FAILURE);
    text_append(output, "%s", *whole ? whole : json_text_at(response, "text"));
    if (json_is_true(json_object_get(response, ANSWER_TIMED_OUT)))
        return -ETIMEDOUT;
    return json_is_true(json_object_get(response, ANSWER_COULD_NOT_START)) ? -ENOEXEC : -EDOM;
}

int invariant_run(const struct load *load, const struct driver_setup *setup, size_t node,
                  struct text *output)
{
    struct program_caller caller = {.name = "sever",
                                    .wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK),
                                    .abort_fd = setup->abort_fd};
    uint64_t timeout_ns = load->experiment->audit.invariant->workload.timeout_ns;
    struct error error = {0};
    json_t *response = NULL;
    int code = caller.wake_fd < 0
                   ? error_set(&error, -errno, "cannot make an eventfd: %s", strerror(errno))
                   : programs_call_node(cluster_invariant_programs(load->cluster), node, &caller,
                                        encode_request(load, setup, node),
                                        monotonic_now_ns() + timeout_ns, &response, &error);
    if (code == 0)
        code = interpret(response, output);
    else
        text_append(output, "%s", error.message);
    kernel_close(&caller.wake_fd);
    json_decref(response);
    return code;
}
