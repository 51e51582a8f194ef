#include "chaos/cluster/local/reclaim.h"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "chaos/image/owners.h"
#include "proxy/base/kernel.h"

void reclaim_after_death(int directory_fd, pid_t severd_reaper)
{
    int awaited[] = {kernel_open_process(getpid()), kernel_open_process(severd_reaper)};
    if (awaited[0] >= 0 && awaited[1] >= 0 && fork() == 0) {
        sigset_t all;
        sigfillset(&all);
        sigprocmask(SIG_SETMASK, &all, NULL);
        setsid();
        prctl(PR_SET_NAME, "sever-reclaim");
        /* It must not keep our output, our sockets or our locks open. */
        if (fchdir(directory_fd) < 0 || dup2(awaited[0], 0) < 0 || dup2(awaited[1], 1) < 0)
            _exit(1);
        (void)kernel_close_from(2);
        for (int fd = 0; fd < 2; fd++)
            while (poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, -1) < 1)
                continue;
        image_owners_reclaim(open(".", O_PATH | O_CLOEXEC));
        _exit(0);
    }
    kernel_close(&awaited[0]);
    kernel_close(&awaited[1]);
}
