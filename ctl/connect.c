/* Chooses severd's address from the command line, the environment and the running `sever wrap`
 * commands, and creates the client. */
#include "ctl/connect.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "proxy/base/plain.h"
#include "proxy/wire/lab.h"
#include "proxy/wire/token.h"
#include "proxy/wire/wrap_record.h"

/* The client needs an absolute socket path, so a relative one starts at the current directory. */
static void await_discovery(struct session *session, const char *socket)
{
    struct text path = {0};
    text_append(&path, "%s" WIRE_LAB_GATE_SUFFIX, socket);
    int gate = open(path.data, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (gate >= 0 && getenv(WIRE_LAB_LAUNCHER_VARIABLE))
        (void)!truncate(path.data, 1);
    text_free(&path);
    session->is_localhost = gate >= 0;
    if (gate < 0)
        return;
    if (flock(gate, LOCK_SH | LOCK_NB) < 0 && isatty(STDERR_FILENO))
        fprintf(stderr, "severctl: waiting for the servers to open their ports\n");
    flock(gate, LOCK_SH);
    close(gate);
}

[[nodiscard]]
static int create_client(struct session *session, const char *url)
{
    struct text absolute = {0};
    if (strncmp(url, "unix:", 5) == 0 && url[5] && url[5] != '/') {
        char *directory = getcwd(NULL, 0);
        text_append(&absolute, "unix:%s/%s", directory ? directory : "", url + 5);
        free(directory);
        url = text_get(&absolute);
    }
    if (strncmp(url, "unix:", 5) == 0)
        await_discovery(session, url + 5);
    int code = wire_client_create(url, "severctl", &session->client, &session->error);
    text_free(&absolute);
    return code ? SESSION_USAGE : SESSION_DONE;
}

static void print_url(const char *url)
{
    char *plain = plain_copy(url, PLAIN_LINE);
    fprintf(stderr, "  %s\n", plain);
    free(plain);
}

[[nodiscard]]
static int use_wrap(struct session *session, const char *urls, size_t count)
{
    wire_client_destroy(session->client);
    session->client = NULL;
    if (count == 1)
        return create_client(session, urls);
    fprintf(stderr,
            "severctl: %zu sever wrap commands are running. Choose one with --url or SEVER_URL:\n",
            count);
    for (; count > 0; count--, urls += strlen(urls) + 1)
        print_url(urls);
    return SESSION_UNREACHABLE;
}

static bool is_refused(struct session *session)
{
    struct error ignored;
    return wire_client_request(session->client, "GET", "/v1/status", NULL, NULL, &ignored) ==
           -ECONNREFUSED;
}

[[nodiscard]]
static int connect_by_default(struct session *session, bool awaits_start)
{
    enum { PAUSE_MS = 100, PAUSES = 20, PAUSES_FOR_WRAP = 1800 };
    struct text urls = {0};
    int code = create_client(session, WIRE_DEFAULT_URL);
    size_t count = code ? 0 : wrap_record_find(&urls);
    for (int i = 0; awaits_start && !code && !count && is_refused(session); i++) {
        /* A wrap with --load opens its socket only after it has chosen the workload. */
        if (i >= (wrap_record_exists() ? PAUSES_FOR_WRAP : PAUSES))
            break;
        poll(NULL, 0, PAUSE_MS);
        count = wrap_record_find(&urls);
    }
    bool needs_wrap = !code && (count > 0 || wrap_record_exists_for_root()) && is_refused(session);
    if (needs_wrap && count > 0)
        code = use_wrap(session, text_get(&urls), count);
    else if (needs_wrap)
        fprintf(stderr, "severctl: root seems to be running sever wrap; to control it, use sudo\n");
    text_free(&urls);
    return code;
}

int connect_session(struct session *session, const char *option, bool awaits_start)
{
    const char *url = option ? option : getenv("SEVER_URL");
    if (option && !option[0])
        return session_usage(session,
                             "--url is empty: give the address of severd, or omit the option");
    int code =
        url && url[0] ? create_client(session, url) : connect_by_default(session, awaits_start);
    if (option) /* Other users can read the arguments of this process. */
        wire_token_hide((char *)(uintptr_t)option);
    wire_token_forget_any(); /* Programs that severctl starts must not inherit the token. */
    return code;
}
