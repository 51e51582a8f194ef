/* Theory of operation. The cleanup process is a fork of sever in its own session. It is not a child
 * of sever, because sever kills all its descendants, and podman leaves a container below the
 * process that started it. It also stays in the namespaces in which sever began, as podman
 * requires.
 *
 * It serves requests from a socket until that closes, which happens however sever exits. Each node
 * has a thread, so that the runtime changes several containers at the same time. It records a
 * container before it changes it, and always finishes a request that it has begun. */
#include "chaos/cluster/adopted/cleanup_process.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "chaos/experiment/limits.h"
#include "chaos/process/log_file.h"
#include "proxy/base/kernel.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/plain.h"

#define END_TIMEOUT_NS (10 * NS_PER_S)
#define END_PAUSE_NS (20 * NS_PER_MS)
enum { REQUESTS_FD = 3, DIRECTORY_FD };

struct request {
    size_t node;
    struct runtime_container container;
    enum runtime_verb verb;
};

struct reply {
    size_t node;
    struct runtime_state state;
    struct error error;
    bool last; /* This reply reports the result of restoring the containers. */
};

static bool receive(int fd, void *message, size_t size)
{
    return TEMP_FAILURE_RETRY(recv(fd, message, size, 0)) == (ssize_t)size;
}

static bool transmit(int fd, const void *message, size_t size)
{
    return TEMP_FAILURE_RETRY(send(fd, message, size, MSG_NOSIGNAL)) == (ssize_t)size;
}

/* ---- the cleanup process --------------------------------------------------------------------- */

/* A runtime's success counts only once the container is in the requested state. Some respond to a
 * kill as soon as the signal is sent, and a start would then do nothing. */
[[nodiscard]]
static int execute(const struct request *request, struct runtime_state *state, struct error *error)
{
    int code = runtime_do(&request->container, request->verb, state, error);
    uint64_t deadline_ns = monotonic_now_ns() + END_TIMEOUT_NS;
    while (code == 0 && request->verb == RUNTIME_KILL && state->pid) {
        if (monotonic_now_ns() >= deadline_ns)
            return error_set(error, -EBUSY,
                             "%s was killed but is running: check whether something restarts it",
                             request->container.name);
        monotonic_sleep_until(monotonic_now_ns() + END_PAUSE_NS);
        code = runtime_do(&request->container, RUNTIME_INSPECT, state, error);
    }
    if (code < 0 || request->verb == RUNTIME_INSPECT)
        return code;
    if (request->verb == RUNTIME_START && !state->pid)
        return error_set(error, -ECHILD,
                         "container %s exited immediately after it was started: see its logs",
                         request->container.name);
    if (state->paused != (request->verb == RUNTIME_PAUSE))
        return error_set(
            error, -EBUSY,
            "the request had no effect: the container runtime reports that container %s %s",
            request->container.name, runtime_describe(state));
    return 0;
}

static void undo(const struct runtime_container *container, struct error *error)
{
    struct runtime_state state = {0};
    struct error cause = {0};
    int code = runtime_do(container, RUNTIME_INSPECT, &state, &cause);
    struct request request = {.container = *container,
                              .verb = state.paused ? RUNTIME_UNPAUSE : RUNTIME_START};
    if (code == 0 && (state.paused || !state.pid))
        code = execute(&request, &state, &cause);
    if (code < 0)
        error_set(error, code, "%s is still killed or paused, and you must restore it yourself: %s",
                  container->name, cause.message);
}

struct worker {
    struct request request;
    struct runtime_container to_restore; /* the container to restore, unless its ID is empty */
    int64_t since_ns;                    /* the time of day at which the run began */
    pthread_t thread;
    bool has_thread;
};

static void *work(void *context)
{
    struct worker *worker = context;
    const struct request *request = &worker->request;
    struct reply reply = {.node = request->node};
    bool restores = request->verb == RUNTIME_UNPAUSE || request->verb == RUNTIME_START;
    if (request->verb == RUNTIME_KILL || request->verb == RUNTIME_PAUSE)
        worker->to_restore = request->container;
    if (execute(request, &reply.state, &reply.error) == 0 && restores)
        worker->to_restore.id[0] = '\0';
    transmit(REQUESTS_FD, &reply, sizeof(reply));
    return NULL;
}

static void *save_log(void *context)
{
    const struct worker *worker = context;
    const struct runtime_container *container = &worker->request.container;
    char path[RUNTIME_NAME_MAX + 32];
    snprintf(path, sizeof(path), "/proc/self/fd/%d/%s/log", DIRECTORY_FD, container->node);
    int fd = log_file_open(path);
    if (fd >= 0)
        runtime_save_log(container, worker->since_ns, fd);
    kernel_close(&fd);
    return NULL;
}

static void start_worker(struct worker *worker, void *(*job)(void *))
{
    worker->has_thread = pthread_create(&worker->thread, NULL, job, worker) == 0;
    if (!worker->has_thread)
        job(worker);
}

static void await_worker(struct worker *worker)
{
    if (worker->has_thread)
        pthread_join(worker->thread, NULL);
    worker->has_thread = false;
}

static void serve(void)
{
    static struct worker workers[EXPERIMENT_NODES_MAX];
    struct request request;
    int64_t since_ns = wall_now_ns();
    while (receive(REQUESTS_FD, &request, sizeof(request))) {
        struct worker *worker = &workers[request.node];
        await_worker(worker);
        worker->request = request;
        worker->since_ns = since_ns;
        start_worker(worker, work);
    }
    struct reply last = {.last = true};
    for (size_t i = 0; i < EXPERIMENT_NODES_MAX; i++) {
        await_worker(&workers[i]);
        if (workers[i].to_restore.id[0])
            undo(&workers[i].to_restore, &last.error);
        if (workers[i].request.container.id[0])
            start_worker(&workers[i], save_log);
    }
    for (size_t i = 0; i < EXPERIMENT_NODES_MAX; i++)
        await_worker(&workers[i]);
    if (!transmit(REQUESTS_FD, &last, sizeof(last)) && last.error.code)
        dprintf(STDERR_FILENO, "sever: %s\n", plain_copy(last.error.message, PLAIN_LINE));
}

/* Runs the intermediate process, and then the cleanup process. */
static void __attribute__((noreturn)) detach(int requests, int directory)
{
    sigset_t all;
    sigfillset(&all);
    sigprocmask(SIG_SETMASK, &all, NULL);
    setsid();
    if (fork() != 0)
        _exit(0);
    /* The name does not contain "sever", so `pkill sever` spares this process. */
    prctl(PR_SET_NAME, "steward");
    directory = fcntl(directory, F_DUPFD, DIRECTORY_FD + 1);
    int null = open("/dev/null", O_RDWR);
    if (null >= 0 && dup2(null, STDIN_FILENO) >= 0 && dup2(null, STDOUT_FILENO) >= 0 &&
        dup2(requests, REQUESTS_FD) >= 0 && fcntl(REQUESTS_FD, F_SETFD, FD_CLOEXEC) == 0 &&
        dup3(directory, DIRECTORY_FD, O_CLOEXEC) >= 0 && kernel_close_from(DIRECTORY_FD + 1) == 0)
        serve();
    _exit(0);
}

/* ---- sever ----------------------------------------------------------------------------------- */

int cleanup_process_start(int directory_fd, struct error *error)
{
    int ends[2];
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) < 0)
        return error_set(error, -errno, "can't create a socket pair: %s", strerror(errno));
    pid_t pid = fork();
    if (pid == 0)
        detach(ends[1], directory_fd);
    int code = -errno;
    close(ends[1]);
    if (pid < 0) {
        close(ends[0]);
        return error_set(error, code, "can't start a process: %s", strerror(-code));
    }
    TEMP_FAILURE_RETRY(waitpid(pid, NULL, 0));
    return ends[0];
}

[[nodiscard]]
static int await_reply(int cleanup_process, struct reply *reply, struct error *error)
{
    if (receive(cleanup_process, reply, sizeof(*reply)))
        return 0;
    return error_set(
        error, -ECHILD,
        "sever's cleanup process has exited: check whether a container is still killed or paused");
}

[[nodiscard]]
static int outcome(const struct error *cause, struct error *error)
{
    return cause->code ? error_set(error, cause->code, "%s", cause->message) : 0;
}

void cleanup_process_send(int cleanup_process, size_t node,
                          const struct runtime_container *container, enum runtime_verb verb)
{
    struct request request = {.node = node, .container = *container, .verb = verb};
    if (!transmit(cleanup_process, &request, sizeof(request)))
        shutdown(cleanup_process, SHUT_RD);
}

int cleanup_process_collect(int cleanup_process, int abort_fd, struct cleanup_result *results,
                            size_t node, bool waits, struct runtime_state *state,
                            struct error *error)
{
    while (!results[node].has_arrived) {
        struct pollfd fds[] = {{.fd = abort_fd, .events = POLLIN},
                               {.fd = cleanup_process, .events = POLLIN}};
        struct reply reply;
        if (TEMP_FAILURE_RETRY(poll(fds, 2, waits ? -1 : 0)) == 0)
            return -EAGAIN;
        if (fds[0].revents)
            return error_set(error, -ECANCELED, "interrupted");
        int code = await_reply(cleanup_process, &reply, error);
        if (code < 0)
            return code;
        results[reply.node] = (struct cleanup_result){true, reply.state, reply.error};
    }
    results[node].has_arrived = false;
    *state = results[node].state;
    return outcome(&results[node].error, error);
}

int cleanup_process_end(int cleanup_process, struct error *error)
{
    struct reply reply = {0};
    int code = 0;
    shutdown(cleanup_process, SHUT_WR);
    while (code == 0 && !reply.last) /* The replies to interrupted requests come first. */
        code = await_reply(cleanup_process, &reply, error);
    close(cleanup_process);
    return code < 0 ? code : outcome(&reply.error, error);
}
