/* This is the first process of a run's pod. It does the run in a child, and exits as soon as the
 * user's sever is gone. That ends the child, the lease of its faults, and the Job. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "chaos/run/pod/kubernetes.h"
#include "chaos/run/pod/transfer.h"
#include "chaos/run/request.h"
#include "chaos/terminal/terminal.h"
#include "proxy/base/monotonic.h"
#include "proxy/kubernetes/resource.h"

#define SILENCE_NS (10 * NS_PER_S)
enum { ATTACH_TIMEOUT_MS = 60000, POLL_MS = 50 };

static _Noreturn void become_run(json_t *request)
{
    char *files = realpath("files", NULL);
    struct run_origin origin = {.namespace = kube_text(request, "namespace"),
                                .ruleset = kube_text(request, "ruleset"),
                                .events = stdout,
                                .file_directory = files};
    struct run_options options = {.origin = &origin, .out = "../out"};
    request_decode_run(request, &options);
    request_decode_output(request, &options, &origin);
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    sigaction(SIGINT, &(struct sigaction){.sa_handler = SIG_DFL}, NULL);
    bool is_ready = freopen("/dev/null", "r", stdin) && files && chdir(files) == 0;
    enum verdict_outcome outcome = is_ready ? run_for_origin(&options) : VERDICT_CANNOT_RUN;
    json_decref(request);
    free(options.extra);
    free(files);
    exit((int)outcome);
}

/* Returns the next byte from the user's sever, 0 if none comes in time, or EOF. */
static int receive_byte(int timeout_ms)
{
    unsigned char byte;
    if (poll(&(struct pollfd){.fd = STDIN_FILENO, .events = POLLIN}, 1, timeout_ms) != 1)
        return 0;
    return read(STDIN_FILENO, &byte, 1) == 1 ? byte : EOF;
}

/* Waits until the run has ended or, if `run` is 0, until the connection has. Also reaps orphans, as
 * the first process of a pod must. */
static bool supervise(pid_t run, int *status)
{
    bool is_interrupted = false;
    for (uint64_t received_ns = monotonic_now_ns(); !run || waitpid(-1, status, WNOHANG) != run;) {
        int byte = receive_byte(POLL_MS);
        received_ns = byte ? monotonic_now_ns() : received_ns;
        if (byte == EOF || monotonic_now_ns() - received_ns > SILENCE_NS)
            return false;
        if (run && byte == KUBERNETES_INTERRUPT && !is_interrupted)
            is_interrupted = kill(run, SIGINT) == 0;
    }
    return true;
}

int run_kubernetes_pod_main(void)
{
    struct error error = {0};
    json_t *request = NULL;
    int status = 0;
    if (poll(&(struct pollfd){.fd = STDIN_FILENO, .events = POLLIN}, 1, ATTACH_TIMEOUT_MS) != 1 ||
        mkdir("files", 0755) < 0 || mkdir("out", 0755) < 0)
        return VERDICT_CANNOT_RUN;
    int code = transfer_receive(stdin, open("files", O_DIRECTORY | O_CLOEXEC), &request, &error);
    if (code == 0 && strcmp(kube_text(request, "version"), KUBERNETES_VERSION) != 0)
        code = error_set(&error, -EPROTO,
                         "the image has Sever " KUBERNETES_VERSION ": use one with Sever %s",
                         kube_text(request, "version"));
    pid_t run = code == 0 ? fork() : -1;
    if (run == 0)
        become_run(request);
    json_decref(request);
    if (code == 0 && run < 0)
        code = error_set(&error, -errno, "can't start a process: %s", strerror(errno));
    if (code == 0 && !supervise(run, &status))
        return VERDICT_CANNOT_RUN;
    if (code == 0)
        code = transfer_send_files(stdout, open("out", O_DIRECTORY | O_CLOEXEC), ".", &error);
    if (code < 0)
        terminal_print_error(&error);
    (void)transfer_send_message(
        stdout,
        json_pack("{s:i}", "status", code < 0 ? W_EXITCODE(KUBERNETES_REFUSED, 0) : status));
    supervise(0, NULL); /* The runtime may drop the output of a container that has exited. */
    return 0;
}
