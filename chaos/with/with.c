/* The sequence of `sever with`: it starts severd, builds the network, sets the faults that begin at
 * once, and starts the command. It then plays the other faults until the command ends. */
#include "chaos/with/with.h"

#include <ctype.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "chaos/process/proc.h"
#include "chaos/terminal/terminal.h"
#include "chaos/with/command.h"
#include "chaos/with/faults.h"
#include "chaos/with/network.h"
#include "proxy/base/array.h"
#include "proxy/base/monotonic.h"

#define WATCH_NS (10 * NS_PER_MS)
#define EXIT_TIMEOUT_NS (5 * NS_PER_S)
enum { KEY_MAX = RULESET_NAME_MAX + 16 };

struct session {
    const struct with_plan *plan;
    struct with_daemon daemon;
    struct with_path path;
    struct with_faults *faults;
    struct with_command command;
};

/* ---- the command's view ---------------------------------------------------------------------- */

/* Returns the length of the service's placeholder at the start of the text, or 0. */
static size_t match_placeholder(const struct with_service *service, const char *text)
{
    char keys[2][KEY_MAX];
    snprintf(keys[0], KEY_MAX, "{port.%s}", service->name);
    snprintf(keys[1], KEY_MAX, "{port.%u}", service->port);
    for (size_t i = 0; i < 2; i++)
        if (strncmp(text, keys[i], strlen(keys[i])) == 0)
            return strlen(keys[i]);
    return 0;
}

char *with_expand(const struct with_plan *plan, const uint16_t *ports, const char *word)
{
    struct text out = {0};
    while (*word) {
        size_t length = 0;
        for (size_t i = 0; *word == '{' && !length && i < plan->service_count; i++)
            if ((length = match_placeholder(&plan->services[i], word)) > 0)
                text_append(&out, "%u", ports[i]);
        if (!length)
            text_append_bytes(&out, word, length = 1);
        word += length;
    }
    return out.data ? out.data : memory_copy_text("");
}

static void export_port(const struct with_service *service, uint16_t port)
{
    char key[KEY_MAX], value[8];
    snprintf(value, sizeof(value), "%u", port);
    snprintf(key, sizeof(key), "SEVER_PORT_%u", service->port);
    setenv(key, value, 1);
    snprintf(key, sizeof(key), "SEVER_PORT_%s", service->name);
    for (char *letter = key; *letter; letter++)
        *letter = (char)(*letter == '-' ? '_' : toupper((unsigned char)*letter));
    setenv(key, value, 1);
}

static void explain_fallback(const struct session *session)
{
    terminal_print_line(stderr, "sever: there is no lab: %s", session->path.why_no_lab.message);
    terminal_print_line(stderr, "sever: using routes instead. Faults act on TCP streams and not on "
                                "packets, so connect() may succeed during a cut.");
    if (geteuid() != 0)
        terminal_print_line(stderr, "sever: without root, connect() fails with ECONNRESET instead "
                                    "of ECONNREFUSED while a service is down.");
    for (size_t i = 0; i < session->plan->service_count; i++) {
        unsigned port = session->plan->services[i].port;
        terminal_print_line(stderr,
                            "sever: port %u has NO faults. The command must connect to "
                            "127.0.0.1:%u, which it gets as $SEVER_PORT_%u or {port.%u}.",
                            port, session->path.ports[i], port, port);
    }
}

[[nodiscard]]
static int start_command(struct session *session, char *const *words, struct error *error)
{
    char **arguments = NULL;
    size_t count = 0;
    for (size_t i = session->plan->service_count; i-- > 0;) /* The first one gets a shared port. */
        export_port(&session->plan->services[i], session->path.ports[i]);
    for (; *words; words++)
        ARRAY_APPEND(arguments, count, with_expand(session->plan, session->path.ports, *words));
    ARRAY_APPEND(arguments, count, NULL);
    session->command.has_dns_faults = session->plan->has_dns;
    int code = with_command_start(&session->command, arguments, session->path.node, error);
    for (size_t i = 0; i < count; i++)
        free(arguments[i]);
    free(arguments);
    return code;
}

/* ---- the sequence ---------------------------------------------------------------------------- */

/* Returns the number of faults without an effect, or a negative errno. After a failure the command
 * would test nothing, so it is ended. */
[[nodiscard]]
static int supervise(struct session *session, uint64_t next_ns, struct error *error)
{
    int code = with_gateway_start(session->path.gateway, error);
    while (code == 0 && !with_command_wait(&session->command, next_ns))
        code = with_faults_advance(session->faults, &next_ns, error);
    with_gateway_flush(session->path.gateway);
    if (code == 0)
        return with_faults_finish(session->faults, error);
    with_command_signal(&session->command, SIGTERM);
    while (!with_command_wait(&session->command, monotonic_now_ns() + EXIT_TIMEOUT_NS))
        with_command_signal(&session->command, SIGKILL);
    return code;
}

[[nodiscard]]
static int perform(struct session *session, char *const *words, struct error *error)
{
    const struct with_plan *plan = session->plan;
    uint64_t next_ns = 0;
    int code = with_daemon_start(&session->daemon, plan, error);
    if (code == 0)
        code = with_network_build(plan, &session->daemon, &session->path, error);
    if (code == 0 && session->path.why_no_lab.code)
        explain_fallback(session);
    if (code == 0 && plan->has_clock)
        code =
            with_command_prepare_clock(&session->command, session->daemon.client, words[0], error);
    if (code == 0)
        code = with_faults_create(plan, &session->daemon, &session->command, &session->path,
                                  &session->faults, error);
    if (code == 0)
        code = with_faults_advance(session->faults, &next_ns, error);
    if (code == 0)
        code = start_command(session, words, error);
    return code < 0 ? code : supervise(session, next_ns, error);
}

/* Returns 0, or -errno if the observer has failed. */
[[nodiscard]]
static int watch(struct session *session, const struct with_observer *observer, uint64_t end_ns,
                 struct error *error)
{
    int code = 1;
    while (code >= 0 && monotonic_now_ns() < end_ns) {
        bool awaits_port = observer->is_ready && !*observer->is_ready;
        uint64_t until_ns = code || awaits_port ? monotonic_now_ns() + WATCH_NS : end_ns;
        if (with_command_wait(&session->command, until_ns))
            break;
        if (awaits_port && proc_tree_listens(session->command.guard)) {
            with_gateway_flush(session->path.gateway);
            *observer->is_ready = true;
        }
        code = code ? observer->during(observer->context, &session->daemon, false, error) : 0;
    }
    return code < 0 ? code : 0;
}

[[nodiscard]]
static int await_exit(struct session *session, const struct with_observer *observer,
                      struct with_exit *ending, struct error *error)
{
    uint64_t start_ns = monotonic_now_ns();
    int code = with_gateway_start(session->path.gateway, error)
                   ?: watch(session, observer, start_ns + observer->timeout_ns, error);
    ending->timed_out = code == 0 && !session->command.has_ended;
    ending->duration_ns = monotonic_now_ns() - start_ns;
    do
        with_command_signal(&session->command, SIGKILL);
    while (!with_command_wait(&session->command, monotonic_now_ns() + EXIT_TIMEOUT_NS));
    ending->status = session->command.status;
    ending->why_no_lab = session->path.why_no_lab;
    with_gateway_flush(session->path.gateway);
    if (code == 0)
        code = with_daemon_check(&session->daemon, error);
    if (code == 0)
        code = observer->during(observer->context, &session->daemon, true, error);
    return code < 0 ? code : 0;
}

int with_observe(const struct with_plan *plan, char *const *words,
                 const struct with_observer *observer, struct with_exit *ending,
                 struct error *error)
{
    struct session session = {.plan = plan, .command.inherited = observer->inherited};
    int code = with_daemon_start(&session.daemon, plan, error);
    if (code == 0)
        code = with_network_build(plan, &session.daemon, &session.path, error);
    if (code == 0)
        code = observer->before(observer->context, &session.daemon, error);
    if (code == 0)
        code = start_command(&session, words, error);
    if (code == 0)
        code = await_exit(&session, observer, ending, error);
    with_gateway_destroy(session.path.gateway); /* This delivers the last request to severd. */
    if (code == 0 && observer->after)
        code = observer->after(observer->context, &session.daemon, error);
    with_daemon_stop(&session.daemon);
    return code;
}

int with_run(const struct with_plan *plan, char *const *words)
{
    struct session session = {.plan = plan};
    struct error error = {0};
    sigaction(SIGCHLD, &(struct sigaction){.sa_handler = SIG_DFL}, NULL);
    session.command.inherited = with_command_list_descriptors();
    int idle = perform(&session, words, &error);
    free(session.command.inherited.items);
    with_faults_destroy(session.faults);
    with_gateway_destroy(session.path.gateway);
    with_daemon_stop(&session.daemon);
    if (idle < 0)
        terminal_print_error(&error);
    else if (idle == 0 || session.command.status != 0)
        return with_command_pass_on(session.command.status);
    else
        terminal_print_line(stderr,
                            "sever: the command passed, but not every option had an effect, so the "
                            "exit status is 2.");
    return VERDICT_CANNOT_RUN;
}
