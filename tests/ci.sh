#!/bin/bash
# `make ci` runs these stages, continues after a failure, and lists all results at the end.
#   usage: tests/ci.sh [--plan] [STAGE...]
# --plan only prints what would run. SLICE=N selects the order and the parts of the optional stages,
# and CI_MINUTES is the time after which they start no more tests. ALL=1 runs them whole, without a limit.
set -u
cd "$(dirname "$0")/.."
export WERROR=${WERROR-1} STRICT=${STRICT-1}

# Only a machine that lacks something omits a required stage. Those that mostly wait come first, so
# that the others can be prepared in the meantime.
REQUIRED=(build test test-all guests tsan compare asan-unit lint)
# The slice selects the smoke test that goes first. That one is required, and the others need time.
SMOKE=(dist-smoke systems-smoke images-smoke kubernetes-smoke)
# The slice selects the optional stage that goes first, and one part of each. No number of parts may
# share a factor with the number of these stages, or else some parts would never go first.
OPTIONAL=(asan systems virtual kubernetes truth images dist)
declare -A PARTS=([asan]=6 [systems]=10 [virtual]=10 [kubernetes]=8 [truth]=10 [images]=6 [dist]=1
    [tsan]=6 [asan-unit]=3)
# The analyzers read all changed code. Each of their three passes then has this long for other files.
LINT_OTHERS_S=15
# A smoke test that takes this long has hung, and so has an optional stage this long after the deadline.
HUNG_S=900
make=(make --no-print-directory)
jobs=-j$(nproc)

die() { echo "ci: $*" >&2; exit 2; }
has_history() { [ "$(git rev-parse --is-shallow-repository 2>/dev/null)" = false ]; }
is_optional() { [[ " ${OPTIONAL[*]} " = *" $1 "* ]]; }
is_further_smoke_test() { [[ $1 = *-smoke ]] && $has_smoke_test; }
is_late() { [ -n "$deadline" ] && ((EPOCHSECONDS >= deadline)); }

# The slice is the number of commits. Without a history, it changes daily.
find_slice() {
    if has_history; then git rev-list --count HEAD; else echo $((EPOCHSECONDS / 86400)); fi
}

# Prints the first thing that a stage needs and this machine lacks.
find_missing() { # STAGE
    local need needs=
    case ${1%-smoke} in
    compare) needs='git-history' ;;
    virtual) needs='x86-64' ;;
    truth) needs='namespaces /dev/fuse' ;;
    systems) needs='root namespaces /dev/fuse apt-get' ;;
    dist) needs='root namespaces /dev/fuse /dev/net/tun apt-get' ;;
    images) needs='x86-64 root namespaces /dev/fuse /dev/net/tun apt-get cgroups' ;;
    kubernetes) needs='x86-64 root namespaces apt-get micromamba cgroup-v1 br_netfilter' ;;
    esac
    for need in $needs; do
        case $need in
        x86-64) [ "$(uname -m)" = x86_64 ] ;;
        git-history) has_history ;;
        root) [ "$(id -u)" = 0 ] ;;
        namespaces) unshare --map-root-user --net --pid --fork --mount-proc true ;;
        cgroups) [ -w /sys/fs/cgroup/cgroup.procs ] || [ -w /sys/fs/cgroup/memory/cgroup.procs ] ;;
        cgroup-v1) [ -w /sys/fs/cgroup/memory/cgroup.procs ] ;;
        br_netfilter) [ -d /proc/sys/net/bridge ] ;;
        /dev/*) [ -c "$need" ] && : <>"$need" ;;
        *) command -v "$need" ;;
        esac >/dev/null 2>&1 || { echo "$need"; return; }
    done
}

with_timeout() { # SECONDS COMMAND...
    local status
    timeout --verbose --signal INT --kill-after 90 "$@" &
    limited=$!
    wait $limited
    status=$? limited=
    return $status
}

# The command starts no test after the deadline, and lists those that are left.
with_deadline() { # COMMAND...
    [ -n "$deadline" ] || { "$@"; return; }
    local left=$((deadline > EPOCHSECONDS ? deadline - EPOCHSECONDS : 0))
    TEST_DEADLINE=$deadline with_timeout $((left + HUNG_S)) "$@"
}

smoke_test() { with_timeout $HUNG_S "${make[@]}" "$@"; }
build_tests() { tests/progress.sh "the tests with $1" "${make[@]}" "$jobs" "$@" build-tests; }

# Prints the commit since which code counts as changed. Without one, the analyzers read everything.
find_lint_base() {
    if [ -n "$deadline" ] && has_history; then python3 -B tests/lint/base.py; fi
}

# The unit tests are never divided into parts.
check_threads() {
    local status=0
    TEST_PART='' "${make[@]}" CONFIG=tsan SUITE=quick check || status=1
    "${make[@]}" CONFIG=tsan SUITE=slow check && return $status
}

run_stage() { # STAGE
    case $1 in
    # Some tests use the guest's kernel if it exists, so it is built before them.
    build) tests/progress.sh 'Sever and all tests' "${make[@]}" "$jobs" --keep-going build-all &&
        "${make[@]}" guest-tools ;;
    test) "${make[@]}" test ;;
    test-all) "${make[@]}" SUITE=slow test-all ;;
    guests) "${make[@]}" --keep-going SUITE=slow check-guests check-commands ;;
    dist-smoke) smoke_test DIST_SUITES=trixie test-dist ;;
    systems-smoke) smoke_test CASES=clickhouse test-systems ;;
    images-smoke) smoke_test CASES=test_servers_answer_as_under_docker test-images ;;
    kubernetes-smoke) smoke_test CASES=test_raftkv_survives_a_kill_and_a_pause test-kubernetes ;;
    tsan) build_tests CONFIG=tsan && check_threads ;;
    compare) "${make[@]}" "$jobs" PARTS='api simulated' compare-release ;;
    asan-unit) build_tests CONFIG=asan SUITE=quick && "${make[@]}" CONFIG=asan SUITE=quick check ;;
    lint) LINT_BASE=$(find_lint_base) LINT_OTHERS_S=$LINT_OTHERS_S "${make[@]}" lint ;;
    asan) build_tests CONFIG=asan SUITE=slow && with_deadline "${make[@]}" CONFIG=asan SUITE=slow check ;;
    virtual) with_deadline "${make[@]}" SUITE=slow test-virtual ;;
    truth) with_deadline "${make[@]}" "$jobs" truth ;;
    *) with_deadline "${make[@]}" "test-$1" ;;
    esac
}

# Prints a command that does a part of a stage's work in advance, if there is one. The stage itself
# finishes that work, and reports its errors.
print_preparation() { # STAGE
    case $1 in
    tsan) echo "make $jobs CONFIG=tsan build-tests" ;;
    compare) echo 'tests/python.sh tests/compare/main.py --prepare' ;;
    asan-unit) echo "make $jobs CONFIG=asan SUITE=quick build-tests" ;;
    lint) echo "LINT_BASE=$(find_lint_base) LINT_OTHERS_S=0 tests/lint/run.sh cppcheck clang-tidy"
        echo 'tests/lint/run.sh cppcheck clang-tidy' ;;
    esac
}

# Prepares these stages with the processor time that the tests leave idle.
start_background() { # STAGE...
    local stage script
    script=$(for stage; do print_preparation "$stage"; done)
    [ -n "$script" ] || return 0
    set -m # It gets its own process group, so that all of it can be stopped at once.
    nice -n 19 chrt -i 0 sh -c "$script" </dev/null >/dev/null 2>&1 &
    set +m
    background=$!
    disown
}

stop_background() {
    [ -z "$background" ] || kill -- "-$background" 2>/dev/null
    while [ -n "$background" ] && pgrep --pgroup "$background" --runstates D,R,S >/dev/null; do sleep 0.1; done
    background=
}

# A stage and its own preparation must never write the same files at once. The build leaves no idle
# time, and installs files that all configurations share.
update_background() { # STAGE LATER_STAGE...
    [ -z "$(print_preparation "$1")" ] || stop_background
    [ "$1" = build ] || [ -n "$background" ] || start_background "${@:2}"
}

# Prints the wall time, the CPU time, and the part of that with a low priority, in seconds. They are
# those of the whole machine, because a shell's own counters miss daemons and containers.
read_clocks() {
    awk -v wall=$SECONDS -v hz="$(getconf CLK_TCK)" \
        '$1 == "cpu" { printf "%d %d %d\n", wall, ($2 + $3 + $4 + $7 + $8) / hz, $3 / hz }' /proc/stat
}

describe_time_since() { # CLOCKS
    local before now
    read -ra before <<<"$1"
    read -ra now < <(read_clocks)
    echo "$((now[0] - before[0])) s; $((now[1] - before[1])) s of CPU, $((now[2] - before[2])) in the background"
}

# Runs a stage unless there is a reason to leave it out, and sets `result`.
try_stage() { # STAGE LATER_STAGE...
    local part='' missing clocks parts=${PARTS[$1]-1}
    missing=$(find_missing "$1")
    if [ -n "$missing" ]; then
        result="left out, because it needs $missing"
        return
    elif { is_optional "$1" || is_further_smoke_test "$1"; } && is_late; then
        result='left out, because the time limit was reached'
        return
    fi
    [[ $1 != *-smoke ]] || has_smoke_test=true
    if ((parts > 1)) && [ "${ALL-}" != 1 ]; then part=$((slice % parts + 1))/$parts; fi
    if $is_plan; then
        result="would run${part:+ (part $part)}"
        return
    fi
    printf '\n== ci: %s\n' "$1${part:+ (part $part)}"
    clocks=$(read_clocks)
    update_background "$@"
    if ! TEST_PART=$part TEST_FAILURES=$failures run_stage "$1"; then
        result=FAILED failed+=" $1"
    elif is_optional "$1" && is_late; then
        result='reached the time limit without a failure'
    else
        result=passed
    fi
    result+=" (${part:+part $part; }$(describe_time_since "$clocks"))"
    echo "ci: $1 $result"
}

is_plan=false has_smoke_test=false
[ "${1-}" != --plan ] || { is_plan=true; shift; }
known="${REQUIRED[*]} ${SMOKE[*]} ${OPTIONAL[*]}"
for stage; do
    [[ " $known " = *" $stage "* ]] || die "there is no stage '$stage'. The stages are: $known"
done
slice=${SLICE:-$(find_slice)} minutes=${CI_MINUTES:-45}
for number in "$slice" "$minutes"; do
    [[ $number =~ ^(0|[1-9][0-9]*)$ ]] || die "SLICE and CI_MINUTES must be whole numbers, not '$number'"
done
background='' limited='' failed='' results=() deadline=$((EPOCHSECONDS + 60 * minutes))
[ "${ALL-}" != 1 ] || deadline=
failures=$(mktemp)
trap 'rm -f "$failures"; stop_background; [ -z "$limited" ] || { kill -INT $limited; wait $limited; }' EXIT
trap 'exit 130' INT TERM

first=$((slice % ${#OPTIONAL[@]})) first_smoke=$((slice % ${#SMOKE[@]})) stages=()
for stage in "${REQUIRED[@]}" "${SMOKE[@]:first_smoke}" "${SMOKE[@]:0:first_smoke}" \
    "${OPTIONAL[@]:first}" "${OPTIONAL[@]:0:first}"; do
    [[ " ${*:-$known} " != *" $stage "* ]] || stages+=("$stage")
done
for index in "${!stages[@]}"; do
    try_stage "${stages[@]:index}"
    results+=("${stages[index]}" "$result")
done
printf '\n== ci: slice %s\n' "$slice"
printf '  %-17s %s\n' "${results[@]}"
if [ -n "$failed" ]; then
    cat "$failures"
    echo "ci: FAILED. To repeat the failed stages, run: ${ALL:+ALL=$ALL }SLICE=$slice tests/ci.sh$failed"
    exit 1
fi
$is_plan || echo "ci: no stage failed in $((SECONDS / 60)) min $((SECONDS % 60)) s"
