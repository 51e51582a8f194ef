#include "chaos/process/streams.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <termios.h>
#include <unistd.h>

int streams_open_output(bool is_terminal, int ends[2])
{
    enum { FLAGS = O_RDWR | O_NOCTTY | O_CLOEXEC };
    struct termios modes;
    if (!is_terminal)
        return pipe2(ends, O_CLOEXEC);
    ends[0] = posix_openpt(FLAGS);
    if (ends[0] < 0 || unlockpt(ends[0]) < 0)
        return -1;
    ends[1] = ioctl(ends[0], TIOCGPTPEER, FLAGS);
    if (ends[1] < 0 || tcgetattr(ends[1], &modes) < 0)
        return -1;
    /* The image's user can be given the terminal only if its group exists in the lab. */
    (void)!fchown(ends[1], (uid_t)-1, getegid());
    modes.c_oflag &= ~(tcflag_t)OPOST; /* A line of the log must not end in a carriage return. */
    return tcsetattr(ends[1], TCSANOW, &modes);
}

/* A pipe does not end while it has a writer, and this descriptor is one itself. */
int streams_open_endless_input(void)
{
    char path[32];
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) < 0)
        return -1;
    snprintf(path, sizeof(path), "/proc/self/fd/%d", ends[0]);
    int fd = open(path, O_RDWR | O_CLOEXEC);
    close(ends[0]);
    close(ends[1]);
    return fd;
}
