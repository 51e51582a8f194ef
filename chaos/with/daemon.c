/* severd runs in a process group of its own. Ctrl-C therefore reaches only the command, which can
 * still use its services while it cleans up. */
#include "chaos/with/daemon.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>

#include "chaos/terminal/terminal.h"
#include "proxy/base/kernel.h"
#include "proxy/base/monotonic.h"
#include "proxy/io/route.h"
#include "proxy/wire/token.h"

#define STOP_NS (10 * NS_PER_S)

int with_daemon_check(struct with_daemon *daemon, struct error *error)
{
    return severd_check(&daemon->severd, error);
}

void with_daemon_name_limit(struct with_daemon *daemon)
{
    json_t *status = NULL;
    if (daemon->has_named_limit)
        return;
    (void)with_daemon_send(daemon, "GET", "/v1/status", NULL, &status, &(struct error){0});
    long long limit = json_integer_value(
        json_object_get(json_object_get(status, "connections"), "limit_reached"));
    json_decref(status);
    daemon->has_named_limit = limit > 0;
    if (limit > 0)
        terminal_print_line(
            stderr,
            "sever: warning: the command has reached Sever's limit of %lld open connections to its "
            "services, so further ones wait or are reset. %s",
            limit,
            limit < ROUTE_CONNECTIONS_MAX
                ? "Raise the hard limit on open files (ulimit -Hn)."
                : "Close idle connections, or divide the tests among several runs.");
}

int with_daemon_start(struct with_daemon *daemon, const struct with_plan *plan, struct error *error)
{
    char token[WIRE_TOKEN_MAX];
    *daemon = (struct with_daemon){.change_fd = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC)};
    if (daemon->change_fd < 0)
        return error_set(error, -errno, "cannot start severd: %s", strerror(errno));
    if (wire_token_make(token, error) < 0)
        return -EIO;
    /* This severd keeps its clock pages in a temporary directory, which it has to remove. */
    struct severd_setup setup = {
        .options = {"--listen=127.0.0.1:0", "--workers=1", "--trust-user", "--change-fd=0",
                    plan->has_clock ? "--only-clock=" WITH_APP : "--only-clock=-"},
        .seed = plan->seed,
        .token = token,
        .input = daemon->change_fd,
        .abort_fd = -1};
    int code = severd_start(&setup, &daemon->severd, error);
    if (code < 0)
        return code;
    if (!daemon->severd.url[0])
        return error_set(error, -EPROTO, "severd did not report its address");
    setenv("SEVER_URL", daemon->severd.url, 1);
    return wire_client_create(daemon->severd.url, "sever", &daemon->client, error);
}

void with_daemon_stop(struct with_daemon *daemon)
{
    wire_client_destroy(daemon->client);
    daemon->client = NULL;
    severd_stop(&daemon->severd, STOP_NS);
    kernel_close(&daemon->change_fd);
}

int with_daemon_send(struct with_daemon *daemon, const char *method, const char *path, json_t *body,
                     json_t **response, struct error *error)
{
    int code = wire_client_request(daemon->client, method, path, body, response, error);
    json_decref(body);
    return code;
}
