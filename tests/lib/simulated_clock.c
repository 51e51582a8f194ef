#include "tests/lib/simulated_clock.h"

#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include "proxy/base/monotonic.h"

enum { READING_NS = 100 };

static uint64_t simulated_ns; /* This is 0 while the real clock is in use. */

int clock_gettime(clockid_t clock, struct timespec *now)
{
    if (clock != CLOCK_MONOTONIC || !simulated_ns)
        return (int)syscall(SYS_clock_gettime, clock, now);
    simulated_ns += READING_NS;
    *now = (struct timespec){.tv_sec = (time_t)(simulated_ns / NS_PER_S),
                             .tv_nsec = (long)(simulated_ns % NS_PER_S)};
    return 0;
}

void simulated_clock_start(void)
{
    simulated_ns = monotonic_now_ns();
}

void simulated_clock_advance(uint64_t duration_ns)
{
    if (simulated_ns)
        simulated_ns += duration_ns;
}

int simulated_clock_stop(void **state)
{
    (void)state;
    simulated_ns = 0;
    return 0;
}
