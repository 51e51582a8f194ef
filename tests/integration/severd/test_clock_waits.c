/* Tests waits with wall-clock deadlines under the preload library. Each must last as long as
 * requested, whatever the offset. The probes are this program (--probe-waits) and programs that
 * make their own system calls. */
#include "tests/integration/severd/clock_fixture.h"

#include <fcntl.h>
#include <glob.h>
#include <limits.h>
#include <link.h>
#include <mqueue.h>
#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <sys/syscall.h>
#include <sys/timerfd.h>
#include <threads.h>

#include <linux/futex.h>

#include "proxy/base/monotonic.h"

/* ---- The probe: every way of waiting, all at once, each in a thread of its own ---- */

enum { WAIT_MS = 100, CALL_FUTEX_WAITV = 449, CALL_FUTEX_WAIT = 455 };

/* The main thread holds these locks. */
static pthread_mutex_t held_mutex = PTHREAD_MUTEX_INITIALIZER;
static pthread_rwlock_t held_lock = PTHREAD_RWLOCK_INITIALIZER;
static mtx_t held_plain;
static uint32_t held_futex; /* the owner's thread ID */

static bool expired(long code)
{
    return code == ETIMEDOUT || (code == -1 && errno == ETIMEDOUT);
}

static bool wait_condition(clockid_t clock, const struct timespec *until, bool by_clock)
{
    pthread_condattr_t attributes;
    pthread_cond_t condition;
    pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
    pthread_condattr_init(&attributes);
    if (!by_clock)
        pthread_condattr_setclock(&attributes, clock);
    pthread_cond_init(&condition, &attributes);
    pthread_mutex_lock(&mutex);
    int code;
    do
        code = by_clock ? pthread_cond_clockwait(&condition, &mutex, clock, until)
                        : pthread_cond_timedwait(&condition, &mutex, until);
    while (code == 0);
    pthread_mutex_unlock(&mutex);
    return expired(code);
}

static bool wait_plain_condition(const struct timespec *until)
{
    cnd_t condition;
    mtx_t mutex;
    cnd_init(&condition);
    mtx_init(&mutex, mtx_plain);
    mtx_lock(&mutex);
    int code;
    do
        code = cnd_timedwait(&condition, &mutex, until);
    while (code == thrd_success);
    mtx_unlock(&mutex);
    return code == thrd_timedout;
}

static sem_t *empty_semaphore(void)
{
    static sem_t semaphore; /* sem_init would also set it to zero. */
    return &semaphore;
}

static bool wait_interval(clockid_t clock)
{
    const struct timespec interval = {.tv_nsec = WAIT_MS * 1000000L};
    return clock_nanosleep(clock, 0, &interval, NULL) == 0;
}

static void *sleep_on(void *context)
{
    for (;;)
        pause();
    return context;
}

static void *sleep_a_while(void *context)
{
    return wait_interval(CLOCK_MONOTONIC) ? context : NULL;
}

static pthread_t sleeper(void *(*how)(void *))
{
    pthread_t thread;
    if (pthread_create(&thread, NULL, how, NULL))
        abort();
    return thread;
}

static mqd_t queue(bool full)
{
    static _Atomic int number;
    char name[64];
    struct mq_attr attributes = {.mq_maxmsg = 1, .mq_msgsize = 8};
    snprintf(name, sizeof(name), "/sever-%d-%d", getpid(), number++);
    mqd_t queue = mq_open(name, O_RDWR | O_CREAT | O_EXCL, 0600, &attributes);
    mq_unlink(name);
    if (full)
        mq_send(queue, "full", 4, 0);
    return queue;
}

static bool wait_signal(clockid_t clock, const struct timespec *until, bool by_system_call)
{
    static _Atomic int number;
    int id = 0, signal = SIGRTMIN + number++;
    struct sigevent event = {.sigev_notify = SIGEV_SIGNAL, .sigev_signo = signal};
    const struct itimerspec at = {.it_value = *until};
    timer_t timer = NULL;
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, signal);
    long code = by_system_call ? syscall(SYS_timer_create, clock, &event, &id) ||
                                     syscall(SYS_timer_settime, id, TIMER_ABSTIME, &at, NULL)
                               : timer_create(clock, &event, &timer) ||
                                     timer_settime(timer, TIMER_ABSTIME, &at, NULL);
    return code == 0 && sigwaitinfo(&set, NULL) == signal;
}

static void post(union sigval value)
{
    sem_post(value.sival_ptr);
}

/* libc and the kernel use different IDs for such a timer. The thread sanitizer cannot handle the
 * thread that libc starts for it. */
static bool wait_notification(clockid_t clock, const struct timespec *until)
{
#ifdef __SANITIZE_THREAD__
    return wait_signal(clock, until, false);
#endif
    static sem_t done;
    struct sigevent event = {.sigev_notify = SIGEV_THREAD,
                             .sigev_notify_function = post,
                             .sigev_value.sival_ptr = &done};
    const struct itimerspec at = {.it_value = *until};
    timer_t timer;
    return timer_create(clock, &event, &timer) == 0 &&
           timer_settime(timer, TIMER_ABSTIME, &at, NULL) == 0 && sem_wait(&done) == 0;
}

static bool wait_descriptor(clockid_t clock, const struct timespec *until, bool by_system_call)
{
    uint64_t count = 0;
    const struct itimerspec at = {.it_value = *until};
    int fd = timerfd_create(clock, 0);
    long code = by_system_call ? syscall(SYS_timerfd_settime, fd, TFD_TIMER_ABSTIME, &at, NULL)
                               : timerfd_settime(fd, TFD_TIMER_ABSTIME, &at, NULL);
    return code == 0 && read(fd, &count, sizeof(count)) == sizeof(count) && count == 1;
}

static bool wait_futex(const struct timespec *until, int operation)
{
    static uint32_t words[2];
    int command = operation & FUTEX_CMD_MASK;
    uint32_t *word = command == FUTEX_LOCK_PI || command == FUTEX_LOCK_PI2 ? &held_futex : words;
    return expired(
        syscall(SYS_futex, word, operation, 0, until, words + 1, FUTEX_BITSET_MATCH_ANY));
}

/* These calls need Linux 5.16 and 6.7. On older kernels, the probe just lets the time pass. */
static bool wait_new_futex(clockid_t clock, const struct timespec *until, bool several)
{
    static uint32_t word;
    const struct {
        uint64_t value, address;
        uint32_t flags, reserved;
    } one = {.address = (uintptr_t)&word, .flags = 2 /* 32 bits */};
    long code = several ? syscall(CALL_FUTEX_WAITV, &one, 1, 0, until, clock)
                        : syscall(CALL_FUTEX_WAIT, &word, 0L, ~0U, 2, until, clock);
    if (code == -1 && errno == ENOSYS)
        return clock_nanosleep(clock, TIMER_ABSTIME, until, NULL) == 0;
    return expired(code);
}

/* Each row has a number, a name that begins with the exported symbol, the deadline's clock, and an
 * expression that is true on timeout. The expression can use `clock` and `until`. */
/* clang-format off */
#define WAITS(wait) \
    wait(1, "clock_nanosleep", REALTIME, clock_nanosleep(clock, TIMER_ABSTIME, until, NULL) == 0) \
    wait(2, "clock_nanosleep", MONOTONIC, clock_nanosleep(clock, TIMER_ABSTIME, until, NULL) == 0) \
    wait(3, "clock_nanosleep, an interval", MONOTONIC, wait_interval(CLOCK_REALTIME)) \
    wait(4, "pthread_cond_timedwait", REALTIME, wait_condition(clock, until, false)) \
    wait(5, "pthread_cond_timedwait", MONOTONIC, wait_condition(clock, until, false)) \
    wait(6, "pthread_cond_clockwait", REALTIME, wait_condition(clock, until, true)) \
    wait(7, "pthread_cond_clockwait", MONOTONIC, wait_condition(clock, until, true)) \
    wait(8, "cnd_timedwait", REALTIME, wait_plain_condition(until)) \
    wait(9, "pthread_mutex_timedlock", REALTIME, expired(pthread_mutex_timedlock(&held_mutex, until))) \
    wait(10, "pthread_mutex_clocklock", REALTIME, expired(pthread_mutex_clocklock(&held_mutex, clock, until))) \
    wait(11, "pthread_mutex_clocklock", MONOTONIC, expired(pthread_mutex_clocklock(&held_mutex, clock, until))) \
    wait(12, "mtx_timedlock", REALTIME, mtx_timedlock(&held_plain, until) == thrd_timedout) \
    wait(13, "pthread_rwlock_timedrdlock", REALTIME, expired(pthread_rwlock_timedrdlock(&held_lock, until))) \
    wait(14, "pthread_rwlock_timedwrlock", REALTIME, expired(pthread_rwlock_timedwrlock(&held_lock, until))) \
    wait(15, "pthread_rwlock_clockrdlock", REALTIME, expired(pthread_rwlock_clockrdlock(&held_lock, clock, until))) \
    wait(16, "pthread_rwlock_clockwrlock", REALTIME, expired(pthread_rwlock_clockwrlock(&held_lock, clock, until))) \
    wait(17, "sem_timedwait", REALTIME, expired(sem_timedwait(empty_semaphore(), until))) \
    wait(18, "sem_clockwait", REALTIME, expired(sem_clockwait(empty_semaphore(), clock, until))) \
    wait(19, "sem_clockwait", MONOTONIC, expired(sem_clockwait(empty_semaphore(), clock, until))) \
    wait(20, "pthread_timedjoin_np", REALTIME, expired(pthread_timedjoin_np(sleeper(sleep_on), NULL, until))) \
    wait(21, "pthread_clockjoin_np", REALTIME, expired(pthread_clockjoin_np(sleeper(sleep_on), NULL, clock, until))) \
    wait(22, "pthread_clockjoin_np", MONOTONIC, expired(pthread_clockjoin_np(sleeper(sleep_on), NULL, clock, until))) \
    wait(23, "mq_timedsend", REALTIME, expired(mq_timedsend(queue(true), "", 1, 0, until))) \
    wait(24, "mq_timedreceive", REALTIME, expired(mq_timedreceive(queue(false), (char[8]){0}, 8, NULL, until))) \
    wait(25, "timer_settime", REALTIME, wait_signal(clock, until, false)) \
    wait(26, "timer_settime", MONOTONIC, wait_signal(clock, until, false)) \
    wait(27, "timer_settime", TAI, wait_signal(clock, until, false)) \
    wait(28, "timer_settime, with a thread", REALTIME, wait_notification(clock, until)) \
    wait(29, "timerfd_settime", REALTIME, wait_descriptor(clock, until, false)) \
    wait(30, "timerfd_settime", MONOTONIC, wait_descriptor(clock, until, false)) \
    wait(31, "syscall: clock_nanosleep", REALTIME, syscall(SYS_clock_nanosleep, clock, TIMER_ABSTIME, until, NULL) == 0) \
    wait(32, "syscall: clock_nanosleep", MONOTONIC, syscall(SYS_clock_nanosleep, clock, TIMER_ABSTIME, until, NULL) == 0) \
    wait(33, "syscall: mq_timedreceive", REALTIME, expired(syscall(SYS_mq_timedreceive, queue(false), (char[8]){0}, 8, NULL, until))) \
    wait(34, "syscall: timer_settime", REALTIME, wait_signal(clock, until, true)) \
    wait(35, "syscall: timer_settime", MONOTONIC, wait_signal(clock, until, true)) \
    wait(36, "syscall: timerfd_settime", REALTIME, wait_descriptor(clock, until, true)) \
    wait(37, "syscall: FUTEX_WAIT_BITSET", REALTIME, wait_futex(until, FUTEX_WAIT_BITSET_PRIVATE | FUTEX_CLOCK_REALTIME)) \
    wait(38, "syscall: FUTEX_WAIT_BITSET", MONOTONIC, wait_futex(until, FUTEX_WAIT_BITSET)) \
    wait(39, "syscall: FUTEX_WAIT_REQUEUE_PI", REALTIME, wait_futex(until, FUTEX_WAIT_REQUEUE_PI | FUTEX_CLOCK_REALTIME)) \
    wait(40, "syscall: FUTEX_LOCK_PI", REALTIME, wait_futex(until, FUTEX_LOCK_PI)) \
    wait(41, "syscall: FUTEX_LOCK_PI2", REALTIME, wait_futex(until, FUTEX_LOCK_PI2 | FUTEX_CLOCK_REALTIME)) \
    wait(42, "syscall: FUTEX_LOCK_PI2", MONOTONIC, wait_futex(until, FUTEX_LOCK_PI2)) \
    wait(43, "syscall: futex_waitv", REALTIME, wait_new_futex(clock, until, true)) \
    wait(44, "syscall: futex_waitv", MONOTONIC, wait_new_futex(clock, until, true)) \
    wait(45, "syscall: futex_wait", REALTIME, wait_new_futex(clock, until, false)) \
    wait(46, "syscall: futex_wait", MONOTONIC, wait_new_futex(clock, until, false)) \
    wait(47, "pthread_timedjoin_np, no deadline", MONOTONIC, pthread_timedjoin_np(sleeper(sleep_a_while), NULL, NULL) == 0)
/* clang-format on */

#define DEFINE_WAIT(number, name, on, wait)                                                        \
    static bool wait_##number(clockid_t clock, const struct timespec *until)                       \
    {                                                                                              \
        (void)clock, (void)until;                                                                  \
        return wait;                                                                               \
    }
WAITS(DEFINE_WAIT)

static const struct wait {
    const char *name;
    clockid_t clock;
    bool (*run)(clockid_t clock, const struct timespec *until);
} waits[] = {
#define WAIT_ROW(number, name, on, wait) {name, CLOCK_##on, wait_##number},
    WAITS(WAIT_ROW)};
enum { WAIT_COUNT = sizeof(waits) / sizeof(waits[0]) };

static struct outcome {
    int64_t took_ns;
    bool right;
} outcomes[WAIT_COUNT];

static void *run_wait(void *context)
{
    struct outcome *outcome = context;
    const struct wait *wait = &waits[outcome - outcomes];
    int64_t begin_ns = read_ns(CLOCK_MONOTONIC);
    int64_t at_ns = read_ns(wait->clock) + WAIT_MS * INT64_C(1000000);
    int64_t part_ns = (at_ns % SECOND + SECOND) % SECOND; /* also before 1970 */
    const struct timespec until = {.tv_sec = (at_ns - part_ns) / SECOND, .tv_nsec = part_ns};
    outcome->right = wait->run(wait->clock, &until);
    outcome->took_ns = read_ns(CLOCK_MONOTONIC) - begin_ns;
    return NULL;
}

static int probe_waits(void)
{
    pthread_t threads[WAIT_COUNT];
    sigset_t all;
    sigfillset(&all);
    pthread_sigmask(SIG_BLOCK, &all, NULL);
    pthread_mutex_lock(&held_mutex);
    pthread_rwlock_wrlock(&held_lock);
    mtx_init(&held_plain, mtx_timed);
    mtx_lock(&held_plain);
    held_futex = (uint32_t)getpid();
    for (size_t i = 0; i < WAIT_COUNT; i++)
        if (pthread_create(&threads[i], NULL, run_wait, &outcomes[i]))
            return 1;
    for (size_t i = 0; i < WAIT_COUNT; i++) {
        pthread_join(threads[i], NULL);
        printf("%" PRId64 " %d %s\n", outcomes[i].took_ns, outcomes[i].right, waits[i].name);
    }
    fflush(stdout);
    _exit(0); /* Some threads are never joined. */
}

/* A wait must never be too short. A much longer one means that the kernel got a wrong deadline. */
static void check_waits(struct fixture *fixture, int64_t drift_ppb)
{
    struct text output = {0};
    const char *argv[] = {self_path, "--probe-waits", NULL};
    assert_int_equal(child_run(argv, fixture->environment, NULL, &output), 0);
    const char *line = text_get(&output);
    for (size_t i = 0; i < WAIT_COUNT; i++) {
        char *end;
        int64_t took_ns = strtoll(line, &end, 10), asked_ns = WAIT_MS * INT64_C(1000000);
        if (waits[i].clock != CLOCK_MONOTONIC)
            asked_ns = asked_ns * SECOND / (SECOND + drift_ppb);
        if (took_ns < asked_ns || took_ns > asked_ns + 10 * SECOND || strncmp(end, " 1 ", 3) != 0)
            fail_msg("wait %zu: took %" PRId64 " ns, asked %" PRId64 ":%s", i + 1, took_ns,
                     asked_ns, end);
        line = strchr(line, '\n') + 1;
    }
    text_free(&output);
}

static void waits_last_as_long_as_asked(void **state)
{
    struct fixture *fixture = *state;
    const int64_t offsets[] = {0, 20 * SECOND, -20 * SECOND, HOUR, -HOUR};
    for (size_t i = 0; i < sizeof(offsets) / sizeof(offsets[0]); i++) {
        set_clock(fixture->page, offsets[i], 0, wall_now_ns());
        check_waits(fixture, 0);
    }
    /* The clock runs at half speed, so a wait of 100 ms takes 200 ms of real time. */
    set_clock(fixture->page, HOUR, -500000000, wall_now_ns());
    check_waits(fixture, -500000000);
}

/* After a flat battery, the wall clock can be near or behind the monotonic clock. */
static void waits_are_right_around_1970(void **state)
{
    struct fixture *fixture = *state;
    const int64_t readings[] = {read_ns(CLOCK_MONOTONIC) + 60 * SECOND, -HOUR};
    for (size_t i = 0; i < sizeof(readings) / sizeof(readings[0]); i++) {
        set_clock(fixture->page, readings[i] - wall_now_ns(), 0, wall_now_ns());
        check_waits(fixture, 0);
    }
}

/* ---- Other programs ---- */

/* Runs the program an hour ahead and an hour behind. It must print its wait in milliseconds. */
static void expect_wait(struct fixture *fixture, const char *const argv[], int64_t low_ms)
{
    for (int sign = -1; sign <= 1; sign++) {
        struct text output = {0};
        set_clock(fixture->page, sign * HOUR, 0, wall_now_ns());
        int code = child_run(argv, fixture->environment, NULL, &output);
        int64_t waited_ms = code == 0 ? to_number(text_get(&output)) : -1;
        if (waited_ms < low_ms || waited_ms > low_ms + 10000)
            fail_msg("%s, clock %+d h: %d: %s", argv[0], sign, code, text_get(&output));
        text_free(&output);
    }
}

static const char future_source[] =
    "#include <chrono>\n"
    "#include <cstdio>\n"
    "#include <future>\n"
    "int main() {\n"
    "    using namespace std::chrono;\n"
    "    auto begin = steady_clock::now();\n"
    "    std::promise<int> promise;\n"
    "    promise.get_future().wait_until(system_clock::now() + milliseconds(300));\n"
    "    auto waited = duration_cast<milliseconds>(steady_clock::now() - begin);\n"
    "    std::printf(\"%d\\n\", (int)waited.count());\n"
    "}\n";

/* Compiles a program and runs it as expect_wait does. The language is passed to -x. */
static void expect_compiled_wait(struct fixture *fixture, const char *compiler, const char *package,
                                 const char *language, const char *source, int64_t low_ms)
{
    char program[128];
    struct text output = {0};
    snprintf(program, sizeof(program), "%s/program", fixture->directory);
    const char *compile[] = {compiler, "-pthread", "-x", language, "-", "-o", program, NULL};
    int code = child_run(compile, NULL, source, &output);
    require(code, compiler, package);
    if (code)
        fail_msg("%s: %s", compiler, text_get(&output));
    text_free(&output);
    expect_wait(fixture, (const char *const[]){program, NULL}, low_ms);
    unlink(program);
}

static void a_cpp_future_waits_for_the_requested_time(void **state)
{
    expect_compiled_wait(*state, "clang++-22", "clang-22", "c++", future_source, 300);
}

/* This waits on each clock of a condition variable. The library must infer the clock from the
 * deadline. */
static const char conditions_source[] =
    "#include <pthread.h>\n"
    "#include <stdio.h>\n"
    "#include <time.h>\n"
    "static long wait_on(clockid_t clock) {\n"
    "    pthread_condattr_t attributes;\n"
    "    pthread_cond_t condition;\n"
    "    pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;\n"
    "    struct timespec until, begin, end;\n"
    "    clock_gettime(CLOCK_MONOTONIC, &begin);\n"
    "    pthread_condattr_init(&attributes);\n"
    "    pthread_condattr_setclock(&attributes, clock);\n"
    "    pthread_cond_init(&condition, &attributes);\n"
    "    pthread_mutex_lock(&mutex);\n"
    "    clock_gettime(clock, &until);\n"
    "    until.tv_sec++;\n"
    "    while (pthread_cond_timedwait(&condition, &mutex, &until) == 0)\n"
    "        ;\n"
    "    clock_gettime(CLOCK_MONOTONIC, &end);\n"
    "    return (end.tv_sec - begin.tv_sec) * 1000 + (end.tv_nsec - begin.tv_nsec) / 1000000;\n"
    "}\n"
    "int main(void) {\n"
    "    long wall = wait_on(CLOCK_REALTIME), other = wait_on(CLOCK_MONOTONIC);\n"
    "    printf(\"%ld\\n\", wall < other ? wall : other);\n"
    "    return 0;\n"
    "}\n";

static void a_musl_program_waits_for_the_requested_time(void **state)
{
    expect_compiled_wait(*state, "musl-gcc", "musl-tools", "c", conditions_source, 1000);
}

/* This program's dlsym returns the oldest version of a symbol, as glibc did before 2.36. The oldest
 * timer_settime would set the first timer, and the oldest pthread_cond_timedwait does not support
 * the monotonic clock. */
static const char oldest_source[] =
    "#define _GNU_SOURCE\n"
    "#include <dlfcn.h>\n"
    "#include <pthread.h>\n"
    "#include <stdio.h>\n"
    "#include <time.h>\n"
    "void *dlsym(void *from, const char *name) {\n"
    "    return dlvsym(dlopen(\"libc.so.6\", RTLD_NOW), name, \"GLIBC_2.2.5\");\n"
    "}\n"
    "int main(void) {\n"
    "    timer_t first, second;\n"
    "    struct itimerspec left = {.it_value.tv_sec = 1000};\n"
    "    pthread_condattr_t attributes;\n"
    "    pthread_cond_t condition;\n"
    "    pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;\n"
    "    struct timespec until, end;\n"
    "    timer_create(CLOCK_REALTIME, NULL, &first);\n"
    "    timer_create(CLOCK_REALTIME, NULL, &second);\n"
    "    timer_settime(second, 0, &left, NULL);\n"
    "    if (timer_gettime(second, &left) || !left.it_value.tv_sec)\n"
    "        return puts(\"the timer is not set\"), 1;\n"
    "    pthread_condattr_init(&attributes);\n"
    "    pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC);\n"
    "    pthread_cond_init(&condition, &attributes);\n"
    "    pthread_mutex_lock(&mutex);\n"
    "    clock_gettime(CLOCK_MONOTONIC, &until);\n"
    "    long long due = until.tv_sec * 1000000000LL + until.tv_nsec + 10000000;\n"
    "    until = (struct timespec){due / 1000000000, due % 1000000000};\n"
    "    while (pthread_cond_timedwait(&condition, &mutex, &until) == 0)\n"
    "        ;\n"
    "    clock_gettime(CLOCK_MONOTONIC, &end);\n"
    "    printf(\"%lld\\n\", (end.tv_sec * 1000000000LL + end.tv_nsec - due) / 1000000 + 10);\n"
    "}\n";

static void an_older_glibc_is_asked_for_the_current_functions(void **state)
{
#ifndef __x86_64__
    skip_because("it needs x86-64");
#endif
    expect_compiled_wait(*state, "gcc", "gcc", "c", oldest_source, 10);
}

/* The handler takes 200 ms, so the deadline of 30 s must not expire. */
static const char grpc_program[] =
    "import os, time\n"
    "from concurrent import futures\n"
    "import grpc\n"
    "class Handler(grpc.GenericRpcHandler):\n"
    "    def service(self, details):\n"
    "        return grpc.unary_unary_rpc_method_handler(\n"
    "            lambda request, context: time.sleep(0.2) or b'ok')\n"
    "server = grpc.server(futures.ThreadPoolExecutor(4))\n"
    "server.add_generic_rpc_handlers((Handler(),))\n"
    "port = server.add_insecure_port('127.0.0.1:0')\n"
    "server.start()\n"
    "begin = time.monotonic()\n"
    "channel = grpc.insecure_channel('127.0.0.1:%d' % port)\n"
    "assert channel.unary_unary('/a/b')(b'', timeout=30) == b'ok'\n"
    "print(int((time.monotonic() - begin) * 1000), flush=True)\n"
    "os._exit(0)\n";

static void a_grpc_deadline_does_not_expire_early(void **state)
{
    expect_wait(*state, (const char *const[]){"python3", "-c", grpc_program, NULL}, 200);
}

/* ---- The table against libc ---- */

/* These libc functions may wait but need no conversion. Spaces surround each name. */
static const struct {
    const char *reason, *names;
} left_alone[] = {
    {"waits for an interval",
     " aio_suspend aio_suspend64 alarm epoll_pwait epoll_pwait2 epoll_wait gai_suspend nanosleep "
     "poll"
     " ppoll pselect recvmmsg select semtimedop setitimer sigtimedwait sleep thrd_sleep ualarm"
     " usleep "},
    {"waits without an end",
     " cnd_wait pthread_barrier_wait pthread_cond_wait pthread_join sem_wait sigsuspend sigwait"
     " sigwaitinfo thrd_join wait wait3 wait4 waitid waitpid "},
    {"does not wait",
     " clock clock_adjtime clock_getcpuclockid clock_getres clock_gettime clock_settime "
     "epoll_create"
     " epoll_create1 epoll_ctl getitimer pthread_condattr_getclock pthread_condattr_setclock"
     " pthread_getcpuclockid pthread_tryjoin_np sem_trywait sendmmsg settimeofday svc_getreq_poll"
     " svc_max_pollfd svc_pollfd "},
};

static bool has_name(const char *names, const char *name)
{
    char word[160];
    snprintf(word, sizeof(word), " %s ", name);
    return strstr(names, word) != NULL;
}

static bool is_left_alone(const char *name)
{
    for (size_t i = 0; i < sizeof(left_alone) / sizeof(left_alone[0]); i++)
        if (has_name(left_alone[i].names, name))
            return true;
    return false;
}

/* Guesses from the name. Two leading underscores mark internal functions, except for the 64-bit
 * time variants on 32-bit systems. */
static bool may_wait(const char *name)
{
    static const char *const parts[] = {"timed",   "clock",  "settime", "wait",   "sleep",
                                        "suspend", "join",   "poll",    "select", "alarm",
                                        "mmsg",    "itimer", "syscall"};
    if (name[0] == '_' && !strstr(name, "time64") && !strstr(name, "wait64"))
        return false;
    for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]); i++)
        if (strstr(name, parts[i]))
            return true;
    return false;
}

/* Finds this program's libc. The path of musl is fixed. */
static int find_libc(struct dl_phdr_info *info, size_t size, void *context)
{
    (void)size;
    if (!strstr(info->dlpi_name, "/libc."))
        return 0;
    snprintf(context, PATH_MAX, "%s", info->dlpi_name);
    return 1;
}

/* The names that a library exports, without versions: " name name ... ". */
static void list_exports(const char *library, struct text *names)
{
    struct text output = {0};
    const char *argv[] = {"nm", "-D", "--defined-only", library, NULL};
    int code = child_run(argv, NULL, NULL, &output);
    require(code, "nm", "binutils");
    assert_int_equal(code, 0);
    text_append(names, " ");
    for (const char *line = text_get(&output), *end; (end = strchr(line, '\n')); line = end + 1) {
        const char *name = memrchr(line, ' ', (size_t)(end - line));
        text_append(names, "%.*s ", (int)strcspn(name + 1, "@\n"), name + 1);
    }
    text_free(&output);
}

static bool is_probed(const char *name)
{
    for (size_t i = 0; i < WAIT_COUNT; i++)
        if (strncmp(waits[i].name, name, strlen(name)) == 0)
            return true;
    return false;
}

static void every_wait_of_libc_is_converted_or_named(void **state)
{
    struct fixture *fixture = *state;
    char libc[PATH_MAX] = "", name[128];
    struct text all = {0}, ours = {0}, missing = {0};
    glob_t musl = {0};
    dl_iterate_phdr(find_libc, libc);
    list_exports(libc, &all);
    if (glob("/lib/ld-musl-*.so.1", 0, NULL, &musl))
        fail_msg("musl is missing: apt-get install musl-tools");
    list_exports(musl.gl_pathv[0], &all);
    globfree(&musl);
    list_exports(fixture->library, &ours);
    assert_true(has_name(text_get(&all), "sem_timedwait"));
    int length = 0;
    for (const char *at = text_get(&all); sscanf(at, " %127s%n", name, &length) == 1; at += length)
        if (may_wait(name) && !is_left_alone(name) &&
            !(has_name(text_get(&ours), name) && is_probed(name)))
            text_append(&missing, " %s", name);
    if (missing.length)
        fail_msg(
            "libc has, and proxy/clock/preload does not convert (or nothing here shows that it "
            "does):%s",
            text_get(&missing));
    text_free(&all);
    text_free(&ours);
    text_free(&missing);
}

int main(int argc, char **argv)
{
    if (argc > 1 && strcmp(argv[1], "--probe-waits") == 0)
        return probe_waits();
    if (!find_self())
        return 1;
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(waits_last_as_long_as_asked, set_up, tear_down),
        cmocka_unit_test_setup_teardown(waits_are_right_around_1970, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_cpp_future_waits_for_the_requested_time, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(a_grpc_deadline_does_not_expire_early, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_musl_program_waits_for_the_requested_time, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(an_older_glibc_is_asked_for_the_current_functions, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(every_wait_of_libc_is_converted_or_named, set_up,
                                        tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
