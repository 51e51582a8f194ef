/* severd runs in a process group of its own. Ctrl-C therefore reaches only the command, which can
 * still use its services while it cleans up. */
#include "chaos/with/daemon.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "chaos/cluster/process/process.h"
#include "proxy/base/json_text.h"
#include "proxy/base/kernel.h"
#include "proxy/base/monotonic.h"
#include "proxy/wire/token.h"

#define STOP_NS (10 * NS_PER_S)
enum { START_MS = 20000, READY_BYTES = 4096, TAIL_BYTES = 300, URL_MAX = 64, NOT_EXECUTABLE = 126 };

static _Noreturn void execute(const char *program, pid_t parent, uint64_t seed, int log, int ready)
{
    char seed_option[32], parent_option[32];
    snprintf(seed_option, sizeof(seed_option), "--seed=%llu", (unsigned long long)seed);
    snprintf(parent_option, sizeof(parent_option), "--die-with-parent=%d", (int)parent);
    setpgid(0, 0);
    dup2(ready, STDOUT_FILENO);
    dup2(log, STDERR_FILENO);
    dup2(open("/dev/null", O_RDONLY), STDIN_FILENO);
    kernel_close_from(STDERR_FILENO + 1);
    execl(program, program, "--listen=127.0.0.1:0", "--ready-fd=1", "--workers=1", seed_option,
          parent_option, (char *)NULL);
    dprintf(STDERR_FILENO, "can't run %s: %s", program, strerror(errno));
    _exit(NOT_EXECUTABLE);
}

int with_daemon_check(struct with_daemon *daemon, struct error *error)
{
    char tail[TAIL_BYTES + 1] = "", how[64];
    int status = 0;
    if (daemon->pid > 0 && waitpid(daemon->pid, &status, WNOHANG) == 0)
        return 0;
    daemon->pid = 0;
    off_t size = lseek(daemon->log, 0, SEEK_END);
    ssize_t got = pread(daemon->log, tail, TAIL_BYTES, size > TAIL_BYTES ? size - TAIL_BYTES : 0);
    if (got > 0 && tail[got - 1] == '\n')
        tail[got - 1] = '\0';
    const char *last = strrchr(tail, '\n');
    return error_set(error, -ECHILD, "severd has exited (%s), and its last message was: %s",
                     process_describe_status(status, how, sizeof(how)), last ? last + 1 : tail);
}

/* severd writes one line of JSON when it is ready. The pipe closes without it if severd exits. */
static int await_url(struct with_daemon *daemon, int ready, char url[URL_MAX], struct error *error)
{
    char line[READY_BYTES];
    if (poll(&(struct pollfd){.fd = ready, .events = POLLIN}, 1, START_MS) == 0)
        return error_set(error, -ETIMEDOUT, "severd did not start within 20 s");
    ssize_t length = read(ready, line, sizeof(line));
    json_t *report = length > 0 ? json_loadb(line, (size_t)length, 0, NULL) : NULL;
    snprintf(url, URL_MAX, "%s", json_text_at(report, "url"));
    json_decref(report);
    if (url[0])
        return 0;
    if (length == 0)
        waitid(P_PID, (id_t)daemon->pid, &(siginfo_t){0}, WEXITED | WNOWAIT);
    return with_daemon_check(daemon, error) < 0
               ? -ECHILD
               : error_set(error, -EPROTO, "severd did not report its address");
}

int with_daemon_start(struct with_daemon *daemon, uint64_t seed, struct error *error)
{
    char token[WIRE_TOKEN_MAX], url[URL_MAX];
    pid_t parent = getpid();
    int ready[2] = {-1, -1};
    *daemon = (struct with_daemon){.log = memfd_create("severd.log", MFD_CLOEXEC)};
    if (daemon->log < 0)
        return error_set(error, -errno, "can't create severd's log: %s", strerror(errno));
    if (wire_token_make(token, error) < 0)
        return -EIO;
    char *program = process_find_program("severd", error);
    if (!program)
        return -ENOENT;
    setenv("SEVER_TOKEN", token, 1);
    pid_t pid = pipe2(ready, O_CLOEXEC) < 0 ? -1 : fork();
    if (pid == 0)
        execute(program, parent, seed, daemon->log, ready[1]);
    int code = pid < 0 ? error_set(error, -errno, "can't start severd: %s", strerror(errno)) : 0;
    free(program);
    daemon->pid = pid < 0 ? 0 : pid;
    kernel_close(&ready[1]);
    if (code == 0)
        code = await_url(daemon, ready[0], url, error);
    kernel_close(&ready[0]);
    if (code < 0)
        return code;
    setenv("SEVER_URL", url, 1);
    return wire_client_create(url, "sever", &daemon->client, error);
}

void with_daemon_stop(struct with_daemon *daemon)
{
    uint64_t end_ns = monotonic_now_ns() + STOP_NS;
    wire_client_destroy(daemon->client);
    if (daemon->pid > 0)
        kill(daemon->pid, SIGTERM);
    while (daemon->pid > 0 && waitpid(daemon->pid, NULL, WNOHANG) == 0) {
        if (monotonic_now_ns() > end_ns)
            kill(daemon->pid, SIGKILL);
        poll(NULL, 0, 1);
    }
    kernel_close(&daemon->log);
    *daemon = (struct with_daemon){.log = -1};
}

int with_daemon_send(struct with_daemon *daemon, const char *method, const char *path, json_t *body,
                     json_t **response, struct error *error)
{
    int code = wire_client_request(daemon->client, method, path, body, response, error);
    json_decref(body);
    return code;
}
