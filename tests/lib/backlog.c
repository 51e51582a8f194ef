#include "tests/lib/backlog.h"

bool backlog_begin(const char *device)
{
    char path[128], mask[16];
    cpu_set_t all, one;
    int here = sched_getcpu(), other = 0;
    CPU_ZERO(&one);
    CPU_SET((unsigned)here, &one);
    sched_getaffinity(0, sizeof(all), &all);
    while (other < 31 && (other == here || !CPU_ISSET((unsigned)other, &all)))
        other++;
    if (other == 31 || sched_setaffinity(0, sizeof(one), &one)) {
        print_message("there is one processor only\n");
        return false;
    }
    snprintf(path, sizeof(path), "/sys/class/net/%s/queues/rx-0/rps_cpus", device);
    snprintf(mask, sizeof(mask), "%x", 1u << other);
    int fd = unshare(CLONE_NEWNS) || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) ||
                     mount("sysfs", "/sys", "sysfs", 0, NULL)
                 ? -1
                 : open(path, O_WRONLY | O_CLOEXEC);
    bool done = fd >= 0 && write(fd, mask, strlen(mask)) > 0;
    if (fd >= 0)
        close(fd);
    if (!done)
        print_message("no processor can be chosen for %s\n", device);
    return done;
}
