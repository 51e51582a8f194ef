/* test_clock_vdso.c runs this program, linked in several ways. The first argument selects the
 * action. The raw system call supplies the true time. */
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <sched.h>
#include <semaphore.h>
#include <signal.h>
#include <spawn.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <sys/epoll.h>
#include <sys/prctl.h>
#include <sys/time.h>
#include <sys/timerfd.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "proxy/clock/preload/kernel.h"

#define SECOND INT64_C(1000000000)
#define WAIT_NS (SECOND / 100)
#define REQUIRE(condition) require(condition, #condition)

static void require(int holds, const char *what)
{
    if (holds)
        return;
    printf("not so: %s (errno %d)\n", what, errno);
    exit(1);
}

static int64_t read_ns(clockid_t clock)
{
    struct timespec now;
    REQUIRE(clock_gettime(clock, &now) == 0);
    return now.tv_sec * SECOND + now.tv_nsec;
}

static int64_t true_ns(void)
{
    struct timespec now = {0};
    kernel_call(SYS_clock_gettime, CLOCK_REALTIME, (long)&now, 0, 0, 0, 0);
    return now.tv_sec * SECOND + now.tv_nsec;
}

/* Returns the rounded clock offset, taken from an uninterrupted reading. */
static long ahead_ms(void)
{
    for (;;) {
        int64_t before_ns = true_ns(), ahead_ns = read_ns(CLOCK_REALTIME) - before_ns;
        if (true_ns() - before_ns < 400000)
            return (ahead_ns + (ahead_ns < 0 ? -500000 : 500000)) / 1000000;
    }
}

static volatile long early_ms, handler_ms;

static void __attribute__((constructor)) read_early(void)
{
    early_ms = ahead_ms();
}

static void read_in_handler(int number)
{
    (void)number;
    handler_ms = ahead_ms();
}

static void print_offset(void)
{
    struct timeval day;
    struct timespec resolution;
    int64_t before_ns = read_ns(CLOCK_REALTIME_COARSE);
    REQUIRE(gettimeofday(&day, NULL) == 0);
    time_t seconds = time(NULL), after = read_ns(CLOCK_REALTIME) / SECOND;
    REQUIRE(day.tv_sec >= before_ns / SECOND && day.tv_sec <= after);
    REQUIRE(seconds >= before_ns / SECOND && seconds <= after && after - before_ns / SECOND < 60);
    REQUIRE(clock_getres(CLOCK_REALTIME, &resolution) == 0 && resolution.tv_nsec > 0);
    REQUIRE(clock_gettime(12345, &resolution) < 0 && errno == EINVAL);
    REQUIRE(sched_getcpu() >= 0);
    raise(SIGALRM);
    REQUIRE(handler_ms == early_ms && ahead_ms() == early_ms);
    printf("%ld\n", early_ms);
}

static void *execute(void *arguments)
{
    char **argv = arguments;
    REQUIRE(execvp(argv[0], argv) == 0);
    return NULL;
}

/* Starts the program by vfork with an empty environment, by fork, by execveat, and in a thread. */
static void start_all_ways(char **argv)
{
    pid_t child;
    pthread_t thread;
    REQUIRE(execv("/nowhere", argv) < 0 && errno == ENOENT);
    REQUIRE(posix_spawn(&child, argv[0], NULL, NULL, argv, (char *[]){NULL}) == 0);
    wait(NULL);
    if (fork() == 0)
        execute(argv);
    wait(NULL);
    if (fork() == 0)
        REQUIRE(syscall(SYS_execveat, open(argv[0], O_PATH), "", argv, environ, AT_EMPTY_PATH) ==
                0);
    wait(NULL);
    pthread_create(&thread, NULL, execute, argv);
    pause();
}

static void *fail_to_execute(void *argv)
{
    while (execv("/nowhere", argv) < 0)
        REQUIRE(errno == ENOENT);
    return NULL;
}

/* Executes itself with one argument less, while other threads also call exec. */
static void execute_in_a_race(int argc, char **argv)
{
    pthread_t thread;
    argv[argc - 1] = NULL;
    for (int i = 0; i < 6;) /* pthread_create fails while another thread is in execve. */
        i += pthread_create(&thread, NULL, i < 4 ? fail_to_execute : execute, argv) == 0;
    fail_to_execute(argv);
}

/* The test stops the tracer, has the call begin, and sends SIGALRM to the thread named here. */
static void await_turn(void)
{
    handler_ms = 0;
    dprintf(STDOUT_FILENO, "%ld\n", syscall(SYS_gettid));
    REQUIRE(getchar() == '\n');
    dprintf(STDOUT_FILENO, "calling\n");
}

#define UNDER_A_SIGNAL(condition) (await_turn(), REQUIRE((condition) && handler_ms))

static void *call_under_signals(void *argv)
{
    const struct itimerspec past = {.it_value.tv_sec = 1};
    int fd = timerfd_create(CLOCK_MONOTONIC, 0);
    UNDER_A_SIGNAL(execv("/nowhere", argv) < 0 && errno == ENOENT);
    UNDER_A_SIGNAL(execl("/nowhere", "x", NULL) < 0 && errno == ENOENT);
    UNDER_A_SIGNAL(execlp("/nowhere", "x", NULL) < 0 && errno == ENOENT);
    UNDER_A_SIGNAL(syscall(SYS_execveat, 0, "/nowhere", argv, environ, 0) < 0 && errno == ENOENT);
    if (!getauxval(AT_BASE)) /* The program is statically linked. */
        UNDER_A_SIGNAL(timerfd_settime(fd, TFD_TIMER_ABSTIME, &past, NULL) == 0);
    UNDER_A_SIGNAL(getchar() == EOF && errno == EINTR);
    execle("/bin/sh", "sh", "-c", "echo $0 $B", "a", NULL, (const char *[]){"B=b", NULL});
    return NULL;
}

static void run_in_thread_of_child(void *(*run)(void *), void *argument)
{
    pthread_t thread;
    if (fork() == 0 && pthread_create(&thread, NULL, run, argument) == 0)
        pthread_join(thread, NULL);
    wait(NULL);
}

static void await_input(void)
{
    struct epoll_event event = {.events = EPOLLIN};
    int fd = epoll_create1(0);
    epoll_ctl(fd, EPOLL_CTL_ADD, STDIN_FILENO, &event);
    dprintf(STDOUT_FILENO, "%d\n", getpid());
    printf("%d\n", epoll_wait(fd, &event, 1, -1));
}

/* Prints the environment, and finds the auxiliary vector after it, as Go does. */
static void print_environment(char **variable)
{
    for (; *variable; variable++)
        printf("%s ", *variable);
    const uintptr_t *entry = (const uintptr_t *)(variable + 1);
    while (entry[0] != AT_NULL && entry[0] != AT_SYSINFO_EHDR)
        entry += 2;
    REQUIRE(entry[1] == getauxval(AT_SYSINFO_EHDR));
    print_offset();
}

static void wait_after_failed_execs(char **argv)
{
    struct epoll_event event;
    int fd = epoll_create1(0);
    for (int i = 0; i < 150; i++)
        REQUIRE(execv("/nowhere", argv) < 0 && epoll_wait(fd, &event, 1, 1) == 0);
}

static int64_t begin_ns;

static struct timespec begin_wait(int64_t wait_ns)
{
    begin_ns = read_ns(CLOCK_MONOTONIC);
    int64_t at_ns = read_ns(CLOCK_REALTIME) + wait_ns;
    return (struct timespec){.tv_sec = at_ns / SECOND, .tv_nsec = at_ns % SECOND};
}

static int has_waited(void)
{
    return read_ns(CLOCK_MONOTONIC) - begin_ns >= WAIT_NS;
}

static sem_t never;

static void *wait_long(void *until)
{
    sem_timedwait(&never, until);
    return NULL;
}

static void *wait_for_mutex(void *mutex)
{
    struct timespec until = begin_wait(WAIT_NS);
    REQUIRE(pthread_mutex_timedlock(mutex, &until) == ETIMEDOUT && has_waited());
    return NULL;
}

static void withhold_mutex(int protocol)
{
    pthread_t thread;
    pthread_mutex_t mutex;
    pthread_mutexattr_t kind;
    pthread_mutexattr_init(&kind);
    pthread_mutexattr_setprotocol(&kind, protocol);
    pthread_mutex_init(&mutex, &kind);
    pthread_mutex_lock(&mutex);
    pthread_create(&thread, NULL, wait_for_mutex, &mutex);
    pthread_join(thread, NULL);
    pthread_mutex_unlock(&mutex);
}

static void wait_for_condition(void)
{
    static pthread_cond_t condition = PTHREAD_COND_INITIALIZER;
    static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
    struct timespec until = begin_wait(WAIT_NS);
    pthread_mutex_lock(&mutex);
    REQUIRE(pthread_cond_timedwait(&condition, &mutex, &until) == ETIMEDOUT && has_waited());
    pthread_mutex_unlock(&mutex);
}

/* A wait that is not converted lasts an hour, so the test times out. */
static void wait_all_ways(void)
{
    pthread_t thread;
    void *result;
    uint64_t count;
    struct timespec far = begin_wait(600 * SECOND), until = begin_wait(WAIT_NS);
    sem_init(&never, 0, 0);
    pthread_create(&thread, NULL, wait_long, &far);
    REQUIRE(clock_nanosleep(CLOCK_REALTIME, TIMER_ABSTIME, &until, NULL) == 0 && has_waited());
    until = begin_wait(WAIT_NS);
    REQUIRE(sem_timedwait(&never, &until) < 0 && errno == ETIMEDOUT && has_waited());
    int fd = timerfd_create(CLOCK_REALTIME, 0);
    timerfd_settime(fd, TFD_TIMER_ABSTIME, &(struct itimerspec){.it_value = begin_wait(WAIT_NS)},
                    NULL);
    REQUIRE(read(fd, &count, sizeof(count)) > 0 && has_waited());
    wait_for_condition();
    withhold_mutex(PTHREAD_PRIO_NONE);
    withhold_mutex(PTHREAD_PRIO_INHERIT);
    REQUIRE(pthread_cancel(thread) == 0 && pthread_join(thread, &result) == 0 &&
            result == PTHREAD_CANCELED);
    printf("waited\n");
}

/* Installs a seccomp filter that fails ptrace with EPERM, as a container might. musl has no header
 * for the constants. */
static void forbid_ptrace(char **argv)
{
    const uint64_t code[] = {0x20, 0x01000015 | (uint64_t)SYS_ptrace << 32, 0x0005000100000006,
                             0x7fff000000000006};
    const uintptr_t program[] = {4, (uintptr_t)code};
    REQUIRE(prctl(PR_SET_NO_NEW_PRIVS, 1L, 0L, 0L, 0L) == 0 &&
            prctl(PR_SET_SECCOMP, 2L, program) == 0);
    execute(argv);
}

/* A set-ID program such as su makes its user IDs equal before it executes a command. */
static void execute_as_owner(char **argv)
{
    REQUIRE(setresuid(geteuid(), geteuid(), geteuid()) == 0);
    execute(argv);
}

int main(int argc, char **argv)
{
    const char *role = argc > 1 ? argv[1] : "";
    sigaction(SIGALRM, &(struct sigaction){.sa_handler = read_in_handler}, NULL);
    if (strcmp(role, "start") == 0)
        start_all_ways(argv + 2);
    else if (strcmp(role, "forbid") == 0)
        forbid_ptrace(argv + 2);
    else if (strcmp(role, "su") == 0)
        execute_as_owner(argv + 2);
    else if (strcmp(role, "condition") == 0)
        wait_for_condition();
    else if (strcmp(role, "signals") == 0)
        run_in_thread_of_child(call_under_signals, argv);
    else if (strcmp(role, "race") == 0)
        execute_in_a_race(argc, argv);
    else if (strcmp(role, "input") == 0)
        await_input();
    else if (strcmp(role, "environment") == 0)
        print_environment(argv + argc + 1);
    else if (strcmp(role, "crash") == 0)
        __builtin_trap();
    else if (strcmp(role, "fail") == 0)
        wait_after_failed_execs(argv);
    else if (strcmp(role, "childless") == 0)
        printf("%d %ld\n", waitpid(-1, NULL, WNOHANG), ahead_ms());
    else if (strcmp(role, "wait") == 0)
        wait_all_ways();
    else if (strcmp(role, "follow") == 0)
        while (getchar() != EOF)
            dprintf(STDOUT_FILENO, "%ld\n", ahead_ms());
    else
        print_offset();
    return 0;
}
