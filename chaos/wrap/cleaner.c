#include "chaos/wrap/cleaner.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "chaos/run/directory.h"
#include "chaos/run/localhost.h"
#include "chaos/search/repeat.h"
#include "proxy/base/kernel.h"

enum { DIRECTORY_FD = STDOUT_FILENO };

/* It keeps neither the record's lock nor the caller's output, for whose end a program may wait. */
static _Noreturn void clean(struct run_context run, const struct wrap_record *record,
                            bool had_directory, int fd)
{
    bool discards_directory = false;
    sigset_t all;
    sigfillset(&all);
    sigprocmask(SIG_SETMASK, &all, NULL);
    setsid();
    if (dup2(fd, STDIN_FILENO) < 0 || dup2(run.directory_fd, DIRECTORY_FD) < 0)
        _exit(1);
    (void)kernel_close_from(DIRECTORY_FD + 1);
    run.directory_fd = DIRECTORY_FD;
    recv(STDIN_FILENO, &discards_directory, sizeof(discards_directory), 0);
    if (record->path.length)
        unlink(text_get(&record->path));
    repeat_discard(&run, RUN_VIEW_DIRECTORY);
    if (discards_directory)
        directory_discard(DIRECTORY_FD, run.absolute, had_directory);
    _exit(0);
}

int wrap_cleaner_start(const struct run_context *run, const struct wrap_record *record,
                       bool had_directory, int *fd, struct error *error)
{
    int ends[2];
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) < 0)
        return error_set(error, -errno, "cannot create a socket: %s", strerror(errno));
    pid_t child = fork();
    if (child == 0 && fork() == 0)
        clean(*run, record, had_directory, ends[1]);
    if (child == 0)
        _exit(0);
    int code =
        child < 0 ? error_set(error, -errno, "cannot start a process: %s", strerror(errno)) : 0;
    close(ends[1]);
    if (code < 0) {
        close(ends[0]);
        return code;
    }
    TEMP_FAILURE_RETRY(waitpid(child, NULL, 0));
    *fd = ends[0];
    return 0;
}

void wrap_cleaner_finish(int fd, bool discards_directory)
{
    if (send(fd, &discards_directory, sizeof(discards_directory), MSG_NOSIGNAL) > 0)
        TEMP_FAILURE_RETRY(recv(fd, &(char){0}, 1, 0));
    close(fd);
}
