/* Lets a calibration reach each node through a client program, in real time. */
#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <string.h>
#include <sys/eventfd.h>

#include "chaos/calibration/calibrate.h"
#include "proxy/base/kernel.h"
#include "proxy/base/monotonic.h"

static bool pause_unless_aborted(const struct calibrate_setup *setup, int pause_ms)
{
    struct pollfd cancel = {.fd = setup->driver->abort_fd, .events = POLLIN};
    return poll(&cancel, 1, pause_ms) != 1;
}

[[nodiscard]]
static int open_program(const struct calibrate_setup *setup,
                        struct calibrated_connection *connection, struct program_caller *caller,
                        struct error *error)
{
    const struct driver_setup *driver = setup->driver;
    unsigned client = (unsigned)node_set_rank(~driver->workload->clientless, connection->node);
    if (client >= driver->workload->clients)
        client = 0;
    int code = driver->go_to_client ? driver->go_to_client(driver->context, client, error) : 0;
    if (code < 0)
        return code;
    connection->program = programs_acquire(driver->programs, client, connection->node, error);
    if (!connection->program)
        return error->code;
    *caller = (struct program_caller){.name = "calibration",
                                      .wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK),
                                      .abort_fd = driver->abort_fd};
    if (caller->wake_fd < 0)
        return error_set(error, -errno, "cannot calibrate the client: %s", strerror(errno));
    return program_await(connection->program, caller, monotonic_now_ns() + driver->start_within_ns,
                         error);
}

static void close_program(const struct calibrated_connection *connection,
                          struct program_caller *caller)
{
    if (!connection->program)
        return;
    programs_release(connection->programs, connection->node, connection->program);
    kernel_close(&caller->wake_fd);
}

static void run_on_threads(void *(*work)(void *argument), void *const *arguments, size_t count)
{
    pthread_t threads[EXPERIMENT_NODES_MAX] = {};
    size_t started = 0;
    for (size_t i = 0; i < count; i++) {
        if (pthread_create(&threads[started], NULL, work, arguments[i]) == 0)
            started++;
        else
            work(arguments[i]);
    }
    for (size_t i = 0; i < started; i++)
        pthread_join(threads[i], NULL);
}

const struct calibrate_operations calibrate_real_operations = {.transport =
                                                                   &calibrated_program_transport,
                                                               .pause = pause_unless_aborted,
                                                               .open = open_program,
                                                               .close = close_program,
                                                               .run_together = run_on_threads};
