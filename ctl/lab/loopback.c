/* A socket stays in the network namespace where it was created. A process cannot leave a user's
 * lab, so a helper that shares this process's descriptors enters it, listens and exits. This
 * process accepts connections and connects in the host's network. Everything ends with the process,
 * however it exits, so severd has nothing to clean up. */
#include "ctl/lab/loopback.h"

#include <errno.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "ctl/lib/relay.h"
#include "proxy/base/address.h"
#include "proxy/base/units.h"
#include "proxy/wire/lab_entry.h"

enum { ACCEPT_RETRY_MS = 100 };

static int add_port(struct session *session, const char *text, size_t length,
                    struct lab_loopback *loopback)
{
    char word[16];
    int64_t port = 0;
    snprintf(word, sizeof(word), "%.*s", (int)length, text);
    if (length >= sizeof(word) || units_parse_integer(word, 1, UINT16_MAX, "port", &port, NULL))
        return session_usage(
            session,
            "--host-port: '%.*s' is not a port: write numbers from 1 to 65535, such as 5432,6379",
            (int)length, text);
    for (size_t i = 0; i < loopback->port_count; i++)
        if (loopback->ports[i] == port)
            return SESSION_DONE;
    if (loopback->port_count == LAB_LOOPBACK_PORTS_MAX)
        return session_usage(session, "--host-port: write at most %d ports",
                             LAB_LOOPBACK_PORTS_MAX);
    loopback->ports[loopback->port_count++] = (uint16_t)port;
    return SESSION_DONE;
}

int lab_loopback_parse(struct session *session, const char *list, struct lab_loopback *loopback)
{
    int code = SESSION_DONE;
    while (list && !code) {
        const char *end = strchrnul(list, ',');
        code = add_port(session, list, (size_t)(end - list), loopback);
        list = *end ? end + 1 : NULL;
    }
    return code;
}

/* --- the helper --- */

/* This process and the helper share this memory. */
struct helper_job {
    struct lab_loopback loopback;
    struct error error;
    bool done;
};

[[nodiscard]]
static int listen_on(const char *host, uint16_t port, struct lab_loopback *loopback)
{
    struct address address;
    int on = 1;
    (void)address_parse_host(host, &address, NULL);
    address_set_port(&address, port);
    int fd = socket(address.storage.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return -errno;
    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
    if (bind(fd, (struct sockaddr *)&address.storage, address.length) || listen(fd, SOMAXCONN)) {
        int result = -errno;
        close(fd);
        return result;
    }
    loopback->listeners[loopback->listener_count++] = fd;
    return 0;
}

[[nodiscard]]
static int listen_on_both(uint16_t port, struct lab_loopback *loopback, struct error *error)
{
    int result = listen_on("127.0.0.1", port, loopback);
    if (result == 0) {
        result = listen_on("::1", port, loopback);
        if (result == 0 || result == -EAFNOSUPPORT || result == -EADDRNOTAVAIL)
            return 0;
    }
    return error_set(error, result, "--host-port %u: %s", port,
                     result == -EADDRINUSE ? "a server in the node or another lab exec uses that "
                                             "port: stop it, or use another node"
                                           : strerror(-result));
}

static _Noreturn void run_helper(pid_t node, struct helper_job *helper_job)
{
    int result = lab_entry_join(node, &helper_job->error);
    if (result == 0)
        result = lab_entry_use_network(node, &helper_job->error);
    for (size_t i = 0; i < helper_job->loopback.port_count && result == 0; i++)
        result = listen_on_both(helper_job->loopback.ports[i], &helper_job->loopback,
                                &helper_job->error);
    helper_job->done = result == 0;
    _exit(0);
}

int lab_loopback_listen(struct session *session, pid_t node, struct lab_loopback *loopback)
{
    if (loopback->port_count == 0)
        return SESSION_DONE;
    struct helper_job *helper_job =
        mmap(NULL, sizeof(*helper_job), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (helper_job == MAP_FAILED)
        return session_refuse(session, "--host-port: %s", strerror(errno));
    helper_job->loopback = *loopback;
    error_set(&helper_job->error, -ECHILD, "--host-port: can't start a process in the node");
    pid_t helper = (pid_t)syscall(SYS_clone, CLONE_FILES | SIGCHLD, NULL, NULL, NULL, NULL);
    if (helper == 0)
        run_helper(node, helper_job);
    while (helper > 0 && waitpid(helper, NULL, 0) < 0 && errno == EINTR)
        ;
    *loopback = helper_job->loopback;
    int code =
        helper_job->done ? SESSION_DONE : session_refuse(session, "%s", helper_job->error.message);
    munmap(helper_job, sizeof(*helper_job));
    return code;
}

/* --- the thread that accepts --- */

static void accept_waiting(int listener)
{
    for (int i = 0; i < SOMAXCONN; i++) {
        int fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC);
        if (fd < 0 && errno != EAGAIN)
            /* Without free descriptors, clients wait in the backlog. */
            poll(NULL, 0, ACCEPT_RETRY_MS);
        if (fd < 0)
            return;
        lab_relay_begin(fd);
    }
}

static void *accept_all(void *context)
{
    const struct lab_loopback *loopback = context;
    size_t count = loopback->listener_count;
    struct pollfd polled[2 * LAB_LOOPBACK_PORTS_MAX + 1];
    for (size_t i = 0; i < count; i++)
        polled[i] = (struct pollfd){.fd = loopback->listeners[i], .events = POLLIN};
    polled[count] = (struct pollfd){.fd = loopback->end, .events = POLLIN};
    lab_relay_prepare();
    while (!polled[count].revents) {
        poll(polled, count + 1, -1);
        for (size_t i = 0; i < count; i++)
            if (polled[i].revents || polled[count].revents)
                accept_waiting(polled[i].fd);
    }
    return NULL;
}

int lab_loopback_start(struct session *session, struct lab_loopback *loopback)
{
    struct rlimit files;
    if (loopback->listener_count == 0)
        return SESSION_DONE;
    /* The relay needs two descriptors for each of the program's connections. */
    if (getrlimit(RLIMIT_NOFILE, &files) == 0) {
        files.rlim_cur = files.rlim_max;
        setrlimit(RLIMIT_NOFILE, &files);
    }
    loopback->end = eventfd(0, EFD_CLOEXEC);
    int code =
        loopback->end < 0 ? errno : pthread_create(&loopback->thread, NULL, accept_all, loopback);
    return code ? session_refuse(session, "--host-port: %s", strerror(code)) : SESSION_DONE;
}

void lab_loopback_finish(struct lab_loopback *loopback)
{
    if (loopback->listener_count == 0)
        return;
    eventfd_write(loopback->end, 1);
    pthread_join(loopback->thread, NULL);
    lab_relay_drain();
}
