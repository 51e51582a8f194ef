/* Measures the cost of reading the wall clock and of a system call. It reports the best of many
 * short rounds, because a busy machine disturbs most of them. */
#include <stdio.h>
#include <time.h>
#include <unistd.h>

enum { ROUNDS = 500, CALLS = 2000 };

static double now_ns(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (double)now.tv_sec * 1e9 + (double)now.tv_nsec;
}

static void read_clock(void)
{
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
}

static void call_kernel(void)
{
    (void)getppid();
}

static void measure(const char *name, void (*call)(void))
{
    double best_ns = 1e18;
    for (int round = 0; round < ROUNDS; round++) {
        double begin_ns = now_ns();
        for (int i = 0; i < CALLS; i++)
            call();
        double took_ns = now_ns() - begin_ns;
        best_ns = took_ns < best_ns ? took_ns : best_ns;
    }
    printf("%s %.1f\n", name, best_ns / CALLS);
}

int main(void)
{
    measure("reading_ns", read_clock);
    measure("system_call_ns", call_kernel);
    return 0;
}
