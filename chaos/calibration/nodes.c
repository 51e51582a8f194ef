/* Opens and closes the client program through which the calibration reaches each node. */
#include <errno.h>
#include <string.h>
#include <sys/eventfd.h>

#include "chaos/calibration/internal.h"
#include "proxy/base/kernel.h"
#include "proxy/base/monotonic.h"

[[nodiscard]]
static int open_node(struct calibration *self, size_t index, struct error *error)
{
    const struct driver_setup *driver = self->setup->driver;
    struct calibrate_node *node = &self->nodes[index];
    unsigned client = (unsigned)node_set_rank(~driver->workload->clientless, index);
    if (client >= driver->workload->clients)
        client = 0;
    int code = driver->go_to_client ? driver->go_to_client(driver->context, client, error) : 0;
    if (code < 0)
        return code;
    struct program *program = programs_acquire(driver->programs, client, index, error);
    if (!program)
        return error->code;
    node->connection =
        (struct calibrated_connection){driver->programs, program, &node->caller, index};
    node->caller = (struct program_caller){.name = "calibration",
                                           .wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK),
                                           .abort_fd = driver->abort_fd};
    if (node->caller.wake_fd < 0)
        return error_set(error, -errno, "cannot calibrate the client: %s", strerror(errno));
    return program_await(program, &node->caller, monotonic_now_ns() + driver->start_within_ns,
                         error);
}

int calibrate_open_nodes(struct calibration *self, node_set nodes, struct error *error)
{
    int code = 0;
    for (size_t i = 0; code == 0 && i < self->node_count; i++)
        if (node_set_has(nodes, i) && !self->nodes[i].connection.program)
            code = open_node(self, i, error);
    return code;
}

void calibrate_close_node(struct calibrate_node *node)
{
    if (!node->connection.program)
        return;
    programs_release(node->connection.programs, node->connection.node, node->connection.program);
    kernel_close(&node->caller.wake_fd);
}
