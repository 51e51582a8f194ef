/* These tasks run in the nodes of the doctor's experiment. Each returns an exit status. */
#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "chaos/cli/doctor.h"
#include "proxy/base/kernel.h"

static const unsigned char clock_probe[] = {
#embed "obj/proxy/clock/probe/probe" if_empty(0)
};

static int fail(const char *action)
{
    fprintf(stderr, "cannot %s: %s\n", action, strerror(errno));
    return 1;
}

static int serve(void)
{
    const struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(DOCTOR_PORT)};
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0 || bind(fd, (const struct sockaddr *)&address, sizeof(address)) ||
        listen(fd, SOMAXCONN))
        return fail("listen");
    for (;;)
        pause();
}

static int connect_to_peer(void)
{
    struct addrinfo hints = {.ai_family = AF_INET, .ai_socktype = SOCK_STREAM}, *found;
    char port[8];
    snprintf(port, sizeof(port), "%d", DOCTOR_PORT);
    int code = getaddrinfo("n2", port, &hints, &found);
    if (code) {
        fprintf(stderr, "cannot look up another node: %s\n", gai_strerror(code));
        return 1;
    }
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0 || connect(fd, found->ai_addr, found->ai_addrlen))
        code = fail("connect to another node");
    kernel_close(&fd);
    freeaddrinfo(found);
    return code;
}

static int sync_file(const char *directory)
{
    int fd = chdir(directory) ? -1 : open("file", O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    int status = fd < 0 || write(fd, "x", 1) != 1 || fsync(fd) ? fail("write to the disk") : 0;
    kernel_close(&fd);
    return status;
}

/* The program stays in memory, because the temporary directory may be mounted with noexec. */
static int run_static_child(void)
{
    char name[] = "clock-probe";
    int status = 0, fd = memfd_create(name, MFD_CLOEXEC);
    pid_t child = fd < 0 || write(fd, clock_probe, sizeof(clock_probe)) < 0 ? -1 : fork();
    if (child == 0) {
        fexecve(fd, (char *[]){name, NULL}, environ);
        _exit(1 + fail("execute a static program"));
    }
    if (child < 0 || waitpid(child, &status, 0) < 0)
        return fail("start a static program");
    if (status == W_EXITCODE(1, 0))
        fputs("a static program read the true time\n", stderr);
    return status != 0;
}

int doctor_node_main(const char *task, const char *directory)
{
    if (strcmp(task, "serve") == 0)
        return serve();
    if (strcmp(task, "connect") == 0)
        return connect_to_peer();
    if (strcmp(task, "sync") == 0)
        return sync_file(directory);
    if (strcmp(task, "clock") == 0)
        return run_static_child();
    fputs("sever: only sever doctor uses this command\n", stderr);
    return 2;
}
