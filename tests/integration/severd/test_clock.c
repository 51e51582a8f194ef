/* The preload library in programs that were not made for it: date, python3, redis-server, raftkv,
 * and this test itself as a probe (--probe-...). Every check is a bracket: the real clocks are read
 * before and after, and what the program says must lie between the two shifted readings. */
#include "tests/integration/severd/clock_fixture.h"

#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/un.h>

#include "proxy/base/address.h"
#include "proxy/base/monotonic.h"

/* Holds the real clocks at one moment. The formula of clock_page.h is deliberately implemented
 * again below. */
struct moment {
    int64_t wall_ns, mono_ns;
};

static struct moment moment_now(void)
{
    return (struct moment){.wall_ns = wall_now_ns(), .mono_ns = (int64_t)monotonic_now_ns()};
}

struct expected {
    int64_t offset_ns;
    double rate; /* A rate of 0.1 gains 10 %. */
    int64_t since_ns;
};

static int64_t expected_at(const struct expected *expected, struct moment moment)
{
    double gained = expected->rate * (double)(moment.wall_ns - expected->since_ns);
    return moment.wall_ns + expected->offset_ns + (int64_t)gained;
}

/* The slack allows for the resolution of the program's output. */
static void assert_between(int64_t seen_ns, const struct expected *expected, struct moment before,
                           struct moment after, int64_t slack_ns)
{
    int64_t low = expected_at(expected, before) - slack_ns, high = expected_at(expected, after);
    if (seen_ns < low || seen_ns > high)
        fail_msg("saw %" PRId64 ": %" PRId64 " ns before the earliest, %" PRId64
                 " ns after the latest that is right",
                 seen_ns, low - seen_ns, seen_ns - high);
}

static int64_t run_date(const char *const environment[])
{
    struct text output = {0};
    const char *argv[] = {"date", "+%s%N", NULL};
    assert_int_equal(child_run(argv, environment, NULL, &output), 0);
    int64_t seen = to_number(text_get(&output));
    text_free(&output);
    return seen;
}

static void test_date_prints_the_shifted_time(void **state)
{
    struct fixture *fixture = *state;
    const int64_t offsets[] = {0, 2000000, HOUR, -SECOND, -86400 * SECOND};
    for (size_t i = 0; i < sizeof(offsets) / sizeof(offsets[0]); i++) {
        struct expected expected = {.offset_ns = offsets[i]}, real = {0};
        set_clock(fixture->page, offsets[i], 0, wall_now_ns());
        struct moment before = moment_now();
        int64_t seen = run_date(fixture->environment);
        assert_between(seen, &expected, before, moment_now(), 0);
        before = moment_now();
        seen = run_date(NULL); /* A program without the library keeps true time. */
        assert_between(seen, &real, before, moment_now(), 0);
    }
}

static void test_without_a_usable_page_time_is_true(void **state)
{
    struct fixture *fixture = *state;
    char other[160];
    snprintf(other, sizeof(other), "%s=%s/none", CLOCK_PAGE_ENVIRONMENT, fixture->directory);
    const char *pages[] = {other, CLOCK_PAGE_ENVIRONMENT "=/dev/null", CLOCK_PAGE_ENVIRONMENT "=",
                           CLOCK_PAGE_ENVIRONMENT};
    const char *reasons[] = {"cannot open the clock file", "not a clock file (wrong size)",
                             "cannot open the clock file", "SEVER_CLOCK_PAGE is not set"};
    for (size_t i = 0; i < 4; i++) {
        const char *environment[] = {fixture->preload, pages[i], CLOCK_DEBUG_ENVIRONMENT, NULL};
        struct expected real = {0};
        struct moment before = moment_now();
        /* The output parses as a number, so there was no warning. */
        int64_t seen = run_date(environment);
        assert_between(seen, &real, before, moment_now(), 0);

        environment[2] = CLOCK_DEBUG_ENVIRONMENT "=1";
        struct text output = {0};
        const char *argv[] = {"date", "+", NULL};
        assert_int_equal(child_run(argv, environment, NULL, &output), 0);
        const char *printed = text_get(&output);
        assert_non_null(strstr(printed, "libsever-clock: true time: "));
        assert_non_null(strstr(printed, reasons[i]));
        text_free(&output);
    }
}

/* Runs a shell script in the fixture's directory, with the library's path in $1. */
static void expect_script(struct fixture *fixture, const char *script, const char *wanted)
{
    struct text output = {0};
    const char *argv[] = {"env",  "-C", fixture->directory, "sh", "-c",
                          script, "sh", fixture->library,   NULL};
    const char *environment[] = {fixture->page_setting, "LC_ALL=C", NULL};
    child_run(argv, environment, NULL, &output);
    assert_string_equal(text_get(&output), wanted);
    text_free(&output);
}

/* The library may have no symbol versions, and may use only what both musl and the libc.so.6 of
 * glibc 2.17 define. The filter lists those symbols, including the ones that compilers add. */
static void test_the_library_fits_an_old_c_library(void **state)
{
    expect_script(
        *state,
        "readelf -d \"$1\" | grep -oE 'VER(NEED|DEF|SYM)|Shared library.*'\n"
        "nm -Du \"$1\" | awk '$1 == \"U\" { print $2 }' | grep -vxE 'environ|getenv|munmap|"
        "(__)?getauxval|dl_iterate_phdr|__errno_location|mem(cpy|set)|strlen|syscall|__stack_chk_.*"
        "'",
        "Shared library: [libc.so.6]\n");
}

/* The second library stands in for glibc 2.43, whose timespec_get has more time bases. */
static void test_other_time_bases_go_to_the_c_library(void **state)
{
    expect_script(
        *state,
        "echo 'int timespec_get(long *time, int base) { *time = 7; return base; }' |\n"
        "  gcc -shared -fPIC -x c - -o newer.so\n"
        "LD_PRELOAD=\"$1 $PWD/newer.so\" python3 -c 'import ctypes\n"
        "time = (ctypes.c_long * 2)()\n"
        "for base in 2, 1: print(ctypes.CDLL(None).timespec_get(time, base), time[0] == 7)'\n"
        "rm newer.so",
        "2 True\n1 False\n");
}

/* musl has no sem_clockwait, like glibc before 2.30. */
static void test_a_function_that_the_c_library_lacks_fails_cleanly(void **state)
{
    expect_script(*state,
                  "echo 'int sem_clockwait(void *, int, void *) __attribute__((weak));\n"
                  "int main(void) { return sem_clockwait(0, 0, 0) != -1 || errno != ENOSYS; }' |\n"
                  "  musl-gcc -fPIE -pie -include errno.h -x c - -o old\n"
                  "LD_PRELOAD=$1 ./old; echo $?; rm old",
                  "0\n");
}

static const char python_program[] =
    "import os, subprocess, sys, time\n"
    "def say():\n"
    "    print(time.time_ns(), time.monotonic_ns(), flush=True)\n"
    "say()\n"
    "for line in sys.stdin:\n"
    "    if line == 'fork\\n':\n"
    "        child = os.fork()\n"
    "        if child == 0:\n"
    "            say()\n"
    "            os._exit(0)\n"
    "        os.waitpid(child, 0)\n"
    "    elif line == 'exec\\n':\n"
    "        date = subprocess.run(['date', '+%s%N'], capture_output=True, text=True)\n"
    "        print(date.stdout.strip(), time.monotonic_ns(), flush=True)\n"
    "    else:\n"
    "        say()\n";

static void python_start(struct child *python, const char *const environment[])
{
    const char *argv[] = {"python3", "-c", python_program, NULL};
    char line[128];
    child_start(python, argv, environment);
    if (!child_read_line(python, line, sizeof(line)))
        require(child_finish(python, NULL), "python3", "python3-minimal");
}

/* Asks the running interpreter and checks both of its clocks. Returns its monotonic time. */
static int64_t python_check(struct child *python, const char *ask, const struct expected *expected)
{
    char line[128];
    struct moment before = moment_now();
    child_write(python, ask);
    assert_true(child_read_line(python, line, sizeof(line)));
    struct moment after = moment_now();
    char *end;
    int64_t wall_ns = strtoll(line, &end, 10), mono_ns = to_number(end);
    assert_between(wall_ns, expected, before, after, 0);
    assert_in_range(mono_ns, before.mono_ns, after.mono_ns); /* monotonic time is untouched */
    return mono_ns;
}

static void test_python_follows_live_changes(void **state)
{
    struct fixture *fixture = *state;
    struct child python, bystander;
    python_start(&python, fixture->environment);
    python_start(&bystander, NULL);
    const int64_t offsets[] = {0, 2000000, HOUR, -SECOND, 1, 0};
    const struct expected real = {0};
    for (size_t i = 0; i < sizeof(offsets) / sizeof(offsets[0]); i++) {
        set_clock(fixture->page, offsets[i], 0, wall_now_ns());
        struct expected expected = {.offset_ns = offsets[i]};
        python_check(&python, "time\n", &expected);
        python_check(&bystander, "time\n", &real);
        python_check(&python, "fork\n", &expected);
        python_check(&python, "exec\n", &expected);
    }
    assert_int_equal(child_finish(&python, NULL), 0);
    assert_int_equal(child_finish(&bystander, NULL), 0);
}

/* Compares the interpreter's clock with the formula continuously for interval_ns. */
static void python_watch(struct child *python, const struct expected *expected, int64_t interval_ns)
{
    int64_t end_ns = (int64_t)monotonic_now_ns() + interval_ns;
    while (python_check(python, "time\n", expected) < end_ns)
        ;
}

static void test_python_sees_clock_drift(void **state)
{
    struct fixture *fixture = *state;
    struct child python;
    python_start(&python, fixture->environment);
    struct expected expected = {.rate = 0.1, .since_ns = wall_now_ns()};
    set_clock(fixture->page, 0, 100000000, expected.since_ns);
    python_watch(&python, &expected, 3 * SECOND / 10);

    /* Ending the drift keeps the accumulated offset, without a jump. */
    int64_t changed_ns = wall_now_ns();
    set_clock(fixture->page, HOUR, 0, changed_ns);
    struct expected kept = {.offset_ns = HOUR + (changed_ns - expected.since_ns) / 10};
    python_watch(&python, &kept, SECOND / 20);

    /* 100 ppm and -100 ppm, from true time, watched for as long. */
    for (int sign = -1; sign <= 1; sign += 2) {
        set_clock(fixture->page, 0, 0, wall_now_ns());
        struct expected slow = {.rate = sign * 1e-4, .since_ns = wall_now_ns()};
        set_clock(fixture->page, 0, sign * 100000, slow.since_ns);
        python_watch(&python, &slow, 3 * SECOND / 10);
        /* The offset is now 30 us, which exceeds a round trip, so an unshifted clock would fail. */
    }
    assert_int_equal(child_finish(&python, NULL), 0);
}

/* The test keeps one connection, which proves that Redis has not restarted. */
static int redis_connect(const char *path)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    snprintf(address.sun_path, sizeof(address.sun_path), "%s", path);
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_compare(fd, >=, 0);
    if (connect(fd, (struct sockaddr *)&address, sizeof(address)) == 0)
        return fd;
    close(fd);
    return -1;
}

static int64_t redis_time_ns(int fd)
{
    char answer[128];
    size_t length = 0;
    assert_int_equal(write(fd, "TIME\r\n", 6), 6);
    int newlines = 0;
    while (newlines < 5) { /* *2 $10 seconds $n microseconds */
        ssize_t got = read(fd, answer + length, sizeof(answer) - 1 - length);
        assert_compare(got, >, 0);
        for (ssize_t i = 0; i < got; i++)
            newlines += answer[length + (size_t)i] == '\n';
        length += (size_t)got;
    }
    answer[length] = '\0';
    long long seconds, microseconds;
    assert_int_equal(sscanf(answer, "*2 $%*d %lld $%*d %lld", &seconds, &microseconds), 2);
    return seconds * SECOND + microseconds * 1000;
}

static int redis_start(struct child *redis, struct fixture *fixture, const char *path)
{
    const char *argv[] = {"redis-server", "--port", "0",     "--unixsocket",     path, "--save", "",
                          "--daemonize",  "no",     "--dir", fixture->directory, NULL};
    child_start(redis, argv, fixture->environment);
    char line[512];
    while (child_read_line(redis, line, sizeof(line)))
        if (strstr(line, "now ready to accept connections"))
            return redis_connect(path);
    require(child_finish(redis, NULL), "redis-server", "redis-server");
    fail_msg("redis-server has ended at once");
    return -1;
}

/* Checks that the TIME of a running server follows each clock change. */
static void check_live_changes(struct fixture *fixture, int fd)
{
    const int64_t offsets[] = {7 * HOUR, 2000000, HOUR, -SECOND, 0};
    for (size_t i = 0; i < sizeof(offsets) / sizeof(offsets[0]); i++) {
        set_clock(fixture->page, offsets[i], 0, wall_now_ns());
        struct expected expected = {.offset_ns = offsets[i]};
        struct moment before = moment_now();
        int64_t seen = redis_time_ns(fd);
        assert_between(seen, &expected, before, moment_now(), 1000);
    }
}

static void test_redis_follows_live_changes(void **state)
{
    struct fixture *fixture = *state;
    struct child redis;
    char path[128];
    snprintf(path, sizeof(path), "%s/redis.sock", fixture->directory);
    set_clock(fixture->page, 7 * HOUR, 0, wall_now_ns());
    int fd = redis_start(&redis, fixture, path);
    assert_compare(fd, >=, 0);
    check_live_changes(fixture, fd);
    set_clock(fixture->page, -HOUR, 0, wall_now_ns());
    struct expected expected = {.offset_ns = -HOUR};
    struct text output = {0};
    const char *argv[] = {"redis-cli", "-s", path, "TIME", NULL};
    struct moment before = moment_now();
    int code = child_run(argv, NULL, NULL, &output);
    struct moment after = moment_now();
    require(code, "redis-cli", "redis-tools");
    assert_int_equal(code, 0);
    long long seconds, microseconds;
    assert_int_equal(sscanf(text_get(&output), "%lld %lld", &seconds, &microseconds), 2);
    assert_between(seconds * SECOND + microseconds * 1000, &expected, before, after, 1000);
    text_free(&output);
    close(fd);
    child_kill(&redis);
    unlink(path);
}

static void test_raftkv_follows_live_changes(void **state)
{
    struct fixture *fixture = *state;
    struct child raftkv;
    struct address address;
    char program[1100], host[32], client[48], peers[48], data[96], line[512];
    snprintf(program, sizeof(program), "%.*s/../../../bin/raftkv",
             (int)(strrchr(self_path, '/') - self_path), self_path);
    snprintf(host, sizeof(host), "127.90.%d.1", getpid() % 250 + 1);
    snprintf(client, sizeof(client), "%s:6379", host);
    snprintf(peers, sizeof(peers), "n1=%s:16379", host);
    snprintf(data, sizeof(data), "%s/data", fixture->directory);
    set_clock(fixture->page, 7 * HOUR, 0, wall_now_ns());
    const char *argv[] = {program,   "--id", "n1",     "--bind", host,
                          "--peers", peers,  "--data", data,     NULL};
    child_start(&raftkv, argv, fixture->environment);
    bool ready = false;
    while (!ready && child_read_line(&raftkv, line, sizeof(line)))
        ready = strstr(line, "is ready") != NULL;
    if (!ready)
        fail_msg("%s does not start: %s", program, line);
    assert_int_equal(address_parse(client, &address, NULL), 0);
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_int_equal(connect(fd, (struct sockaddr *)&address.storage, address.length), 0);
    check_live_changes(fixture, fd);
    close(fd);
    child_kill(&raftkv);
    assert_int_equal(child_run((const char *const[]){"rm", "-r", data, NULL}, NULL, NULL, NULL), 0);
}

/* ---- Probes: this program again, under the library ---- */

/* Prints a "name value" line for each clock function, as an offset from the monotonic clock. */
static int probe_functions(void)
{
    struct timeval micro;
    struct timespec spec;
    printf("CLOCK_REALTIME %" PRId64 "\n", read_ns(CLOCK_REALTIME));
    printf("CLOCK_REALTIME_COARSE %" PRId64 "\n", read_ns(CLOCK_REALTIME_COARSE));
    printf("CLOCK_TAI %" PRId64 "\n", read_ns(CLOCK_TAI));
    gettimeofday(&micro, NULL);
    printf("gettimeofday %" PRId64 "\n", micro.tv_sec * SECOND + micro.tv_usec * 1000);
    printf("time %" PRId64 "\n", time(NULL) * SECOND);
    timespec_get(&spec, TIME_UTC);
    printf("timespec_get %" PRId64 "\n", spec.tv_sec * SECOND + spec.tv_nsec);
    syscall(SYS_clock_gettime, CLOCK_REALTIME, &spec);
    printf("syscall(clock_gettime) %" PRId64 "\n", spec.tv_sec * SECOND + spec.tv_nsec);
    syscall(SYS_gettimeofday, &micro, NULL);
    printf("syscall(gettimeofday) %" PRId64 "\n", micro.tv_sec * SECOND + micro.tv_usec * 1000);
    errno = 0;
    int refused = clock_gettime(12345, &spec);
    printf("refused %d %d\n", refused, errno == EINVAL);
    return timespec_get(&spec, 99) == 0 ? 0 : 1;
}

static void test_every_function_is_shifted(void **state)
{
    struct fixture *fixture = *state;
    const int64_t offset = -86400 * 1000 * SECOND + 987654321;
    set_clock(fixture->page, offset, 0, 0);
    struct expected expected = {.offset_ns = offset};
    struct child probe;
    char line[128], name[64];
    const char *argv[] = {self_path, "--probe-functions", NULL};
    struct timespec tai;
    clock_gettime(CLOCK_TAI, &tai);
    int64_t tai_ahead = (tai.tv_sec * SECOND + tai.tv_nsec - wall_now_ns() + SECOND / 2) / SECOND;
    struct moment before = moment_now();
    child_start(&probe, argv, fixture->environment);
    int count = 0;
    while (child_read_line(&probe, line, sizeof(line)) && sscanf(line, "%63s", name) == 1 &&
           strcmp(name, "refused") != 0) {
        int64_t seen = to_number(line + strlen(name));
        int64_t slack = 1000;
        if (strcmp(name, "CLOCK_REALTIME_COARSE") == 0)
            slack = 20000000; /* This exceeds the longest kernel tick. */
        if (strcmp(name, "time") == 0)
            slack = SECOND + 20000000;
        if (strcmp(name, "CLOCK_TAI") == 0)
            seen -= tai_ahead * SECOND;
        assert_between(seen, &expected, before, moment_now(), slack);
        count++;
    }
    assert_int_equal(count, 8);
    assert_string_equal(line, "refused -1 1");
    assert_int_equal(child_finish(&probe, NULL), 0);
}

/* The fastest of many short rounds is used, because a busy machine disturbs most of them. */
enum { COST_ROUNDS = 300, COST_CALLS = 10000 };

static int probe_cost(void)
{
    struct timespec now;
    int64_t best_ns = INT64_MAX;
    for (int round = 0; round < COST_ROUNDS; round++) {
        int64_t begin_ns = read_ns(CLOCK_MONOTONIC);
        for (int i = 0; i < COST_CALLS; i++)
            clock_gettime(CLOCK_REALTIME, &now);
        int64_t took_ns = read_ns(CLOCK_MONOTONIC) - begin_ns;
        best_ns = took_ns < best_ns ? took_ns : best_ns;
    }
    printf("%" PRId64 "\n", best_ns * 100 / COST_CALLS);
    return 0;
}

static double measure_cost(const char *const environment[])
{
    struct text output = {0};
    const char *argv[] = {self_path, "--probe-cost", NULL};
    assert_int_equal(child_run(argv, environment, NULL, &output), 0);
    double ns = (double)to_number(text_get(&output)) / 100;
    text_free(&output);
    return ns;
}

/* The bound catches a system call in the path (well above 100 ns more), not a slow machine. */
static void test_a_clock_read_needs_no_system_call(void **state)
{
    struct fixture *fixture = *state;
    double native = measure_cost(NULL);
    double idle = measure_cost(fixture->environment);
    set_clock(fixture->page, HOUR, 0, wall_now_ns());
    double offset = measure_cost(fixture->environment);
    set_clock(fixture->page, HOUR, 50000, wall_now_ns());
    double drift = measure_cost(fixture->environment);
    print_message("[          ] clock_gettime, ns a call: native %.1f, preloaded %.1f, with an "
                  "offset %.1f, with a drift %.1f\n",
                  native, idle, offset, drift);
    assert_compare(offset, <, 2 * native + 60);
    assert_compare(drift, <, 4 * native + 100);
}

int main(int argc, char **argv)
{
    if (argc > 1 && strcmp(argv[1], "--probe-functions") == 0)
        return probe_functions();
    if (argc > 1 && strcmp(argv[1], "--probe-cost") == 0)
        return probe_cost();
    if (!find_self())
        return 1;
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_date_prints_the_shifted_time, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_without_a_usable_page_time_is_true, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_the_library_fits_an_old_c_library, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_other_time_bases_go_to_the_c_library, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_a_function_that_the_c_library_lacks_fails_cleanly,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_python_follows_live_changes, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_python_sees_clock_drift, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_redis_follows_live_changes, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_raftkv_follows_live_changes, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_every_function_is_shifted, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_clock_read_needs_no_system_call, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
