/* Tests which programs the replaced vDSO reaches, and that it has no side effects. Each test is a
 * shell script, run as root and as an ordinary user. clock/probe.c prints its clock offset in
 * milliseconds. */
#include "tests/integration/lib/lab_fixture.h"

#include "proxy/clock/clock_filter.h"
#include "proxy/clock/clock_machine.h"

/* The scripts use these functions. A unique MARK in the environment identifies their tracer. */
static const char functions[] =
    "n1() { severctl lab exec n1 -- \"$@\"; }; quietly() { severctl \"$@\" >/dev/null; }\n"
    "tracers() { for tracer in $(pgrep -x sever-clock); do\n"
    "  grep -qsz MARK=$PWD /proc/$tracer/environ && echo $tracer; done; }\n"
    "worker() { pgrep -P $(tracers | paste -sd,); }\n"
    "await() { while ((SECONDS < 600)) && now=$(cat /proc/$1/status) && ! [[ $now =~ $2 ]]\n"
    "  do sleep 0.001; done; }\n";

/* Runs a script as the fixture's user. `n1 COMMAND` runs in a node that is an hour ahead. */
static void expect_output(struct fixture *fixture, const char *script, const char *wanted)
{
    struct text whole = {0}, output = {0};
    struct line line;
    char programs[PATH_MAX];
    if (!MACHINE_ARCHITECTURE)
        skip_because("it needs x86-64");
    files_find_built("probes", programs, sizeof(programs));
    text_append(&whole,
                "programs=$(realpath '%s')\n"
                "PATH=$(realpath \"${0%%/*}\"):$programs:/usr/bin:/bin; cd %s\n"
                "%squietly lab up 2; quietly clock n1 +1h\n"
                "%s",
                programs, fixture->severd.directory, functions, script);
    begin_line(&line, fixture);
    line.count--;
    add(&line, "bash");
    add(&line, "-c");
    add(&line, text_get(&whole));
    add(&line, fixture->severctl);
    child_run(line.words, fixture->environment, NULL, &output);
    assert_string_equal(text_get(&output), wanted);
    text_free(&whole);
    text_free(&output);
}

static void any_program_is_shifted_once(void **state)
{
    expect_output(*state,
                  "n1 sh -c 'static; pie; musl; dynamic; sanitized; static start $(command -v "
                  "musl)' | uniq -c\n"
                  "severctl exec n1 -- static; severctl lab exec n2 -- static\n"
                  "SEVER_CLOCK=vdso severctl exec n1 -- sh -c 'exec severctl exec n2 -- static'",
                  "      9 3600000\n3600000\n0\n0\n");
}

static void a_clock_change_affects_the_next_reading(void **state)
{
    expect_output(
        *state,
        "coproc n1 static follow; ask() { echo >&${COPROC[1]}; read ms <&${COPROC[0]}; echo $ms; "
        "}\n"
        "for rule in +2ms -1h 'step +5s after 1ns' reset; do quietly clock n1 $rule; ask; done\n"
        "quietly clock n1 strobe ±200ms every 1ms\n"
        "for ms in 200 -200 200; do until [ $(ask) = $ms ]; do :; done; done",
        "2\n-3600000\n5000\n0\n");
}

static void waits_last_as_long_as_asked(void **state)
{
    expect_output(*state,
                  "for rule in +1h -1h freeze; do quietly clock n1 $rule\n"
                  "  n1 sh -c 'for each in static pie musl dynamic musl-dynamic; do $each wait & "
                  "done; wait'\n"
                  "done | uniq -c",
                  "     15 waited\n");
}

static void no_dynamic_program_stays_traced(void **state)
{
    expect_output(*state,
                  "n1 grep -E 'TracerPid|NoNewPrivs' /proc/self/status\n"
                  "severctl exec n1 -- grep NoNewPrivs /proc/self/status\n"
                  "n1 static start /bin/grep TracerPid /proc/self/status | uniq -c\n"
                  "n1 sh -c 'kill -TERM $$'; echo $?",
                  "TracerPid:\t0\nNoNewPrivs:\t0\nNoNewPrivs:\t0\n      4 TracerPid:\t0\n143\n");
}

/* The signal is delivered while the tracer is stopped. A read must still fail with EINTR. */
static void calls_waiting_for_the_tracer_survive_a_signal(void **state)
{
    expect_output(*state,
                  "export SEVER_CLOCK=vdso; mkfifo in out\n"
                  "for program in pie musl \"env -i $programs/dynamic\"; do\n"
                  "  MARK=$PWD severctl exec n1 -- $program signals <in >out & worker=\n"
                  "  while read said <&4 && [[ $said = [0-9]* ]]; do\n"
                  "    : ${worker:=$(worker)}; kill -STOP $worker; await $worker State:.T\n"
                  "    echo >&3; read <&4; await $said State:.S\n"
                  "    kill -ALRM $said; await $said ShdPnd:.0{16}; kill -CONT $worker\n"
                  "  done 3>in 4<out\n"
                  "  echo $said; wait; while [ \"$(tracers)\" ]; do sleep 0.01; done\n"
                  "done | uniq -c; rm in out",
                  "      3 a b\n");
}

static void tracing_does_not_change_the_effect_of_signals(void **state)
{
    expect_output(
        *state,
        "mkfifo in out; severctl exec n1 -- static input <in >out &\n"
        "{ read pid <&4; await $pid State:.S; kill -WINCH $pid; await $pid ShdPnd:.0{16}\n"
        "  echo >&3; cat <&4; } 3>in 4<out; wait\n"
        "exec 2>/dev/null; set -m; severctl exec n1 -- static follow <in >out &\n"
        "exec 3>in 4<out; rm in out; echo >&3; read <&4\n"
        "kill -STOP $!; wait $!; echo $?; echo >&3; read -t 0.05 <&4 || echo stands\n"
        "kill -CONT $!; head -1 <&4; set +m; kill $!; cat <&4\n"
        "ulimit -c 0; [ $UID = 0 ] || user=-c\n"
        "unshare $user -pf --mount-proc severctl exec n1 -- static crash; echo $?",
        "1\n147\nstands\n3600000\n132\n");
}

static void threads_may_exec_at_once(void **state)
{
    expect_output(*state, "for each in dynamic static; do n1 $each race $(seq 30); done",
                  "3600000\n3600000\n");
}

static void a_traced_node_can_be_paused(void **state)
{
    expect_output(
        *state,
        "echo '{name: x, duration: 1500ms, expect: [availability at least 1%],\n"
        "  cluster: {system: raftkv, nodes: 1, ports: {client: 6379}, command: [static, start,\n"
        "    /usr/bin/redis-server, --bind, \"{address}\", --port, \"{port.client}\", --save, "
        "\"\"]},\n"
        "  workload: {kind: register, clients: 1, rate: 100, timeout: 1s,\n"
        "    mix: {read: 50, write: 50}},\n"
        "  timeline: [{at: 100ms, clock: {node: n1, offset: +1h}}, {at: 200ms, pause: n1},\n"
        "    {at: 300ms, resume: n1}]}' >x.yaml\n"
        "said=$(sever run x.yaml --out x 2>&1) || echo \"$said\"\n"
        "grep -o 'waits by [a-z]*' x/journal.json | sort -u; rm -r x x.yaml",
        "waits by library\nwaits by tracer\n");
}

/* The node prints its state and exits, which ends the run. */
static void a_dynamic_command_gets_only_the_library(void **state)
{
    expect_output(
        *state,
        "severctl exec n1 -- sh -c 'dynamic; static'\n"
        "SEVER_CLOCK=vdso severctl exec n1 -- sh -c static\n"
        "echo '{name: x, duration: 4s, expect: [availability at least 1%],\n"
        "  cluster: {nodes: 1, command: [grep, NoNewPrivs, /proc/self/status],\n"
        "    ports: {client: 6379}},\n"
        "  workload: {kind: register, clients: 1, rate: 9, timeout: 1s, mix: {read: 50, write: "
        "50}},\n"
        "  timeline: [{at: 1s, clock: {node: n1, offset: +1h}}]}' >x.yaml\n"
        "said=$(sever run x.yaml --out x 2>&1); cat x/n1/log || echo \"$said\"; rm -r x x.yaml",
        "3600000\n0\n3600000\nNoNewPrivs:\t0\n");
}

static void a_run_that_misses_a_static_program_names_the_remedy(void **state)
{
    expect_output(
        *state,
        "echo '{name: x, duration: 300ms, expect: [availability at least 1%],\n"
        "  cluster: {system: raftkv, nodes: 1, ports: {client: 6379}, command: [sh, -c,\n"
        "    \"(echo; sleep 60) | static follow |\n"
        "      (read ms; exec redis-server --bind {address} --port {port.client})\"]},\n"
        "  workload: {kind: register, clients: 1, rate: 50, timeout: 1s, mix: {read: 50, write: "
        "50}},\n"
        "  timeline: [{at: 100ms, clock: {node: n1, offset: +1h}}]}' >x.yaml\n"
        "said=$(SEVER_CLOCK=library sever run x.yaml --out x 2>&1); echo $?\n"
        "grep -om1 'try SEVER_CLOCK=vdso' x/journal.json || echo \"$said\"; rm -r x x.yaml",
        "2\ntry SEVER_CLOCK=vdso\n");
}

static void a_failed_exec_interrupts_nothing(void **state)
{
    if (!clock_filter_holds_calls())
        skip_because("this kernel cannot hold system calls for a clock");
    expect_output(*state, "n1 dynamic fail; echo $?", "0\n");
}

static void process_1_has_no_child_to_wait_for(void **state)
{
    expect_output(*state,
                  "[ $UID = 0 ] || user=-c\n"
                  "unshare $user -pf --mount-proc severctl exec n1 -- static childless",
                  "-1 3600000\n");
}

static void a_cleared_environment_still_gets_the_library(void **state)
{
    expect_output(
        *state,
        "for program in $programs/{dynamic,musl-dynamic,sanitized}; do\n"
        "  n1 env -i A=a $program environment; n1 env -i $program wait\n"
        "done | sort | uniq -c\n"
        "n1 env -i LD_PRELOAD=libm.so.6 A=a $programs/dynamic environment\n"
        "n1 env LD_PRELOAD=libm.so.6 grep -oE 'libm.so|libsever' /proc/self/maps | sort -u",
        "      3 A=a 3600000\n      3 waited\nLD_PRELOAD=libm.so.6 A=a "
        "3600000\nlibm.so\nlibsever\n");
}

static void a_program_that_cannot_load_the_library_keeps_true_time(void **state)
{
    expect_output(*state,
                  "long=LD_PRELOAD=$(printf %4096s); n1 env \"$long\" dynamic\n"
                  "SEVER_CLOCK=vdso n1 env \"$long\" dynamic\n"
                  "cp $programs/static set-id; chmod u+s set-id; n1 env ./set-id; rm set-id",
                  "0\n3600000\n0\n");
}

/* clang's runtime finds pthread_cond_timedwait with dlvsym. Older versions of it crash
 * under strong address randomization, so setarch turns that off. */
static void a_wait_under_the_thread_sanitizer_is_converted(void **state)
{
    expect_output(
        *state,
        "for means in vdso library; do\n"
        "  SEVER_CLOCK=$means n1 timeout 60 setarch -R sh -c 'tsan; tsan condition; echo $?'\n"
        "done",
        "3600000\n0\n3600000\n0\n");
}

static void a_program_with_file_capabilities_is_shifted_only_with_its_waits(void **state)
{
    if (geteuid() != 0)
        skip_because("this needs root");
    expect_output(
        *state,
        "chmod 711 .; cp $programs/{dynamic,static} .; PATH=$PATH:/usr/sbin\n"
        "user='setpriv --reuid 65534'\n"
        "for each in ./dynamic ./static; do setcap cap_net_bind_service=ep $each\n"
        "  n1 $user $each; n1 timeout 60 $user $each wait; done\n"
        "coproc n1 $user ./dynamic follow; echo >&${COPROC[1]}; read <&${COPROC[0]}\n"
        "severctl clock | grep -o 'NOTHING.*' | tr -s ' '; rm dynamic static",
        "0\nwaited\n3600000\nwaited\n"
        "NOTHING nothing it is set-ID or has file capabilities, so LD_PRELOAD is ignored\n");
}

static void a_user_who_cannot_read_the_library_keeps_true_time(void **state)
{
    if (geteuid() != 0)
        skip_because("this needs root");
    expect_output(*state,
                  "chmod 711 .; mkdir -m 700 bin lib; cp $(command -v severctl) bin\n"
                  "cp $programs/../lib/libsever-clock.so lib; cp $programs/dynamic .\n"
                  "bin/severctl lab exec n1 -- setpriv --reuid 65534 sh -c \\\n"
                  "  './dynamic; timeout 60 ./dynamic wait' 2>/dev/null; rm -r bin lib dynamic",
                  "0\nwaited\n");
}

/* The caller names a copy of a page that is two hours behind. In the last case the program cannot
 * open the node's own page, and the library must not fall back to the caller's. */
static void the_caller_of_a_set_id_program_cannot_choose_its_clock(void **state)
{
    if (geteuid() != 0)
        skip_because("this needs root");
    expect_output(*state,
                  "chmod 711 .; quietly clock n2 -2h; own=$(n1 printenv SEVER_CLOCK_PAGE)\n"
                  "install -m 644 ${own%/*}/n2.clock other; cp $programs/{dynamic,static} .\n"
                  "install -o 65533 -g 65534 -m 4750 dynamic su\n"
                  "call() { n1 setpriv --reuid 65534 --regid 65534 --clear-groups \\\n"
                  "  env SEVER_CLOCK_PAGE=$PWD/other \"$@\"; }\n"
                  "call ./static; call ./su su ./static\n"
                  "call ./su su sh -c './dynamic; ./static'\n"
                  "chmod 600 $own; call ./su su ./dynamic; rm other dynamic static su",
                  "-7200000\n3600000\n3600000\n3600000\n0\n");
}

/* Outside a lab, an ordinary user's run shifts the clock with the library alone. */
static void a_run_without_a_clock_step_leaves_its_programs_alone(void **state)
{
    expect_output(
        *state,
        "echo 'grep Seccomp /proc/self/status; env' >show\n"
        "for step in '{at: 1s, pause: n1}' '{at: 1s, clock: {node: n1, offset: +1h}}'; do\n"
        "  echo \"{name: x, duration: 4s, expect: [availability at least 1%], timeline: [$step],\n"
        "    cluster: {nodes: 1, command: [sh, $PWD/show], ports: {client: 6379}},\n"
        "    workload: {kind: register, clients: 1, rate: 9, timeout: 1s}}\" >x.yaml\n"
        "  said=$(env -u ASAN_OPTIONS sever run x.yaml --out x 2>&1); cat x/n1/log >log || echo "
        "\"$said\"\n"
        "  grep -cE '^(LD_PRELOAD|SEVER_CLOCK_PAGE)=|link_order' log\n"
        "  diff -q <(grep Seccomp log) <(grep Seccomp /proc/self/status) >/dev/null || echo "
        "traced\n"
        "  rm -r x x.yaml log\n"
        "done; rm show",
        geteuid() == 0 ? "0\n3\ntraced\n" : "0\n3\n");
}

static void the_dynamic_linker_does_not_count_as_static(void **state)
{
    expect_output(*state,
                  "command=\"/lib64/ld-linux-x86-64.so.2 $programs/dynamic\"\n"
                  "SEVER_CLOCK=library n1 $command; n1 $command wait\n"
                  "n1 env -i $command environment; n1 env -i $command wait",
                  "3600000\nwaited\n3600000\nwaited\n");
}

static void either_half_of_the_tracer_may_be_killed(void **state)
{
    expect_output(*state,
                  "coproc MARK=$PWD n1 sh -c 'while read line; do static; done'\n"
                  "ask() { echo >&${COPROC[1]}; read ms <&${COPROC[0]}; echo $ms; }\n"
                  "ask; worker=$(worker); parent=$(ps -o ppid= $worker)\n"
                  "kill -KILL $worker; ask; kill -KILL $parent; ask\n"
                  "quietly lab down; while [ \"$(tracers)\" ]; do sleep 0.01; done",
                  "3600000\n3600000\n3600000\n");
}

static void without_ptrace_the_library_shifts_the_clock(void **state)
{
    expect_output(*state,
                  "export ASAN_OPTIONS=detect_leaks=0\n"
                  "static forbid severctl lab exec n1 -- sh -c 'dynamic; static'\n"
                  "static forbid severctl lab exec n1 -- static 2>&1 | cut -d, -f1",
                  "3600000\n0\nseverctl: the vDSO can't be replaced (ptrace is not allowed)\n");
}

static void each_process_is_listed_with_its_clock_mechanism(void **state)
{
    expect_output(
        *state,
        "exec 3< <(yes | n1 static follow) 4< <(yes | n1 pie follow) 5< <(yes | n1 "
        "dynamic "
        "follow)\n"
        "export SEVER_CLOCK=library\n"
        "exec 6< <(yes | n1 dynamic follow) 7< <(yes | n1 sh -c 'exec musl follow')\n"
        "for fd in 3 4 5 6 7; do read <&$fd; done; unset SEVER_CLOCK\n"
        "severctl clock | sed -n 's/^n1  *[0-9][0-9]*  *//p' | tr -s ' ' | LC_ALL=C sort\n"
        "severctl clock n1 --json | awk '/measured_ns/ { printf \"%.0f\\n\", $2 / 1e6 }'\n"
        "severctl doctor | grep -c NOTHING; exec 2>&-",
        "dynamic library library\ndynamic vDSO library\n"
        "musl NOTHING nothing a static program whose vDSO was not replaced\n"
        "pie vDSO tracer\nstatic vDSO tracer\n3600000\n1\n");
}

/* A lease of a minute outlives a jump of two hours forwards. */
static void etcd_has_the_clock_of_its_node(void **state)
{
    child_needs("etcd");
    expect_output(
        *state,
        "n1 sh -c 'etcd --data-dir etcd; true' >/dev/null 2>&1 &\n"
        "minutes() { said=$(n1 curl -sI --noproxy '*' 127.0.0.1:2379/version | sed -n 's/^Date: "
        "//p')\n"
        "  [ \"$said\" ] && echo $((($(date -d \"$said\" +%s) - $(date +%s) + 30) / 60)); }\n"
        "until minutes; do sleep 0.1; done\n"
        "lease=$(n1 etcdctl lease grant 60 | cut -d' ' -f2); quietly clock n1 +3h; minutes\n"
        "n1 etcdctl lease timetolive $lease | grep -c 'remaining([1-6][0-9]s)'\n"
        "quietly lab down; wait; rm -r etcd",
        "60\n180\n1\n");
}

static void ntp_replies_are_shifted_in_a_lab_and_on_a_route(void **state)
{
    expect_output(
        *state,
        "ntp=\"python3 $programs/ntp.py\"; quietly ntp n1 n2 -2.5s\n"
        "read port < <(n1 $ntp serve 0.0.0.0); severctl lab exec n2 -- $ntp n1 $port\n"
        "read port < <($ntp serve 127.0.0.1)\n"
        "route=$(severctl routes add time 127.0.0.1:0 127.0.0.1:$port --udp --json)\n"
        "quietly ntp --route time +1h\n"
        "$ntp 127.0.0.1 $(grep -oP '127.0.0.1:\\K[1-9]\\d*' <<<$route | grep -m1 -vx $port)",
        "997.5 7.0 997.5 997.5\n4600.0 7.0 4600.0 4600.0\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        LAB_TEST(any_program_is_shifted_once),
        LAB_TEST(a_clock_change_affects_the_next_reading),
        LAB_TEST(waits_last_as_long_as_asked),
        LAB_TEST(no_dynamic_program_stays_traced),
        LAB_TEST(calls_waiting_for_the_tracer_survive_a_signal),
        LAB_TEST(tracing_does_not_change_the_effect_of_signals),
        LAB_TEST(threads_may_exec_at_once),
        cmocka_unit_test_setup_teardown(a_traced_node_can_be_paused, set_up, tear_down),
        LAB_TEST(a_dynamic_command_gets_only_the_library),
        cmocka_unit_test_setup_teardown(a_run_that_misses_a_static_program_names_the_remedy, set_up,
                                        tear_down),
        LAB_TEST(a_failed_exec_interrupts_nothing),
        LAB_TEST(process_1_has_no_child_to_wait_for),
        LAB_TEST(a_cleared_environment_still_gets_the_library),
        LAB_TEST(a_program_that_cannot_load_the_library_keeps_true_time),
        cmocka_unit_test_setup_teardown(the_dynamic_linker_does_not_count_as_static, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(a_wait_under_the_thread_sanitizer_is_converted, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(
            a_program_with_file_capabilities_is_shifted_only_with_its_waits, set_up, tear_down),
        cmocka_unit_test_setup_teardown(the_caller_of_a_set_id_program_cannot_choose_its_clock,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_run_without_a_clock_step_leaves_its_programs_alone,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_user_who_cannot_read_the_library_keeps_true_time, set_up,
                                        tear_down),
        LAB_TEST(either_half_of_the_tracer_may_be_killed),
        LAB_TEST(without_ptrace_the_library_shifts_the_clock),
        LAB_TEST(each_process_is_listed_with_its_clock_mechanism),
        LAB_TEST(etcd_has_the_clock_of_its_node),
        LAB_TEST(ntp_replies_are_shifted_in_a_lab_and_on_a_route),
    };
    return cmocka_run_group_tests_name("integration/clock_vdso", tests, NULL, NULL);
}
