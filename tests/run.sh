#!/bin/bash
# Runs up to JOBS test programs at a time, each with a time limit, and then shows the output of
# those that failed. The last line, "N passed, N failed", counts individual cmocka tests.
#   usage: tests/run.sh [-n TIMES] [-j JOBS] [-t SECONDS] [-l LABEL] PROGRAM...
set -u
times=1 jobs=1 limit=300 label=tests
while getopts n:j:t:l: option; do
    case $option in
    n) times=$OPTARG ;;
    j) jobs=$OPTARG ;;
    t) limit=$OPTARG ;;
    l) label=$OPTARG ;;
    *) exit 2 ;;
    esac
done
shift $((OPTIND - 1))
[ $# -gt 0 ] || { echo "$label: no test programs" >&2; exit 1; }
[[ $times =~ ^[1-9][0-9]*$ ]] || { echo "$label: TIMES must be a positive number, not '$times'" >&2; exit 1; }

# Root runs some tests as an ordinary user, who needs access to the build. If a parent directory
# such as /root denies that, the tree is bind-mounted at /mnt in a private mount namespace.
tree=$PWD
if [ "$(id -u)" = 0 ] && [ "$tree" != /mnt ] &&
    ! setpriv --reuid=65534 --regid=65534 --clear-groups test -x "$tree/tests/run.sh" &&
    unshare --mount mount --bind "$tree" /mnt 2>/dev/null; then
    programs=${SEVER_BIN_DIR-$tree/build/bin}
    # shellcheck disable=SC2016
    at_mnt=(unshare --mount sh -c 'mount --bind "$0" /mnt && cd /mnt && exec "$@"' "$tree")
    export SEVER_SOURCE_DIR=/mnt SEVER_BIN_DIR="${programs/#"$tree"//mnt}" RUN_AT_MNT="${at_mnt[*]@Q} "
    exec "${at_mnt[@]}" tests/run.sh -n "$times" -j "$jobs" -t "$limit" -l "$label" "$@"
fi
# The tests start Python very often, and pyenv's shim takes several times as long as the interpreter.
# They use the system's Python instead, for which `make deps` installs their modules.
python=$(command -v python3)
[[ $python != *pyenv/shims/python3 || ! -x /usr/bin/python3 ]] || PATH=${PATH//"${python%/*}:"/}
logs=$(mktemp -d)
trap 'rm -rf "$logs"' EXIT
trap 'show_failures; exit 130' INT TERM

# Where it is permitted, each program gets a network namespace with only a loopback device. It then
# can't meet the machine's name server, the machine's services, or the ports of another test.
own_network=(unshare --net sh -c 'ip link set lo up && exec "$@"' sh)
"${own_network[@]}" true 2>/dev/null || own_network=()

run_one() { # PROGRAM INDEX
    local TIMEFORMAT='%2R %P'
    { time timeout -k 10 "$limit" "${own_network[@]}" ${TEST_WRAPPER:-} "$1" >"$logs/$2.log" 2>&1 </dev/null; } 2>"$logs/$2.time"
    echo "$? $(tail -1 "$logs/$2.time")" >"$logs/$2.status"
}

# Sums a test count over all cmocka groups of a program.
tests_of() { # PATTERN LOG
    sed -n "s/^$1\$/\1/p" "$2" | awk '{ sum += $1 } END { print sum + 0 }'
}

# Prints a shell command that reproduces a failure. It has the relevant environment, the name of the
# test if only one failed or did not finish, and any arguments that the test printed as "to repeat:
# PROGRAM ARGUMENTS".
how_to_repeat() { # PROGRAM LOG
    local name only
    only=$(awk '!/^\[ .* \] / { next } { name = substr($0, 14) }
        $2 == "RUN" { open[name] } $2 == "OK" || $2 == "SKIPPED" { delete open[name] }
        END { for (name in open) count++; if (count == 1) print name }' "$2")
    [ -z "$only" ] || local -x CMOCKA_TEST_FILTER=$only
    printf '%s%senv' "${RUN_AT_MNT-}" "${own_network[*]@Q}${own_network[*]:+ }"
    for name in SEVER_{BIN_DIR,SOURCE_DIR,KEEP,SIM_SEEDS,SOAK_CONNECTIONS,TORTURE} \
        {ASAN,LSAN,TSAN,UBSAN}_OPTIONS CMOCKA_TEST_FILTER; do
        [ -z "${!name-}" ] || printf ' %s=%q' "$name" "${!name}"
    done
    printf ' %s' ${TEST_WRAPPER:-} "$1" $(sed -n "s/.*to repeat: [^ ]* //p" "$2" | tail -1)
}

# Omits the two lines of each test that has passed silently.
without_passed_tests() { # LOG
    sed '/^\[ RUN      \]/{N;/\n\[       OK \]/d}' "$1"
}

show_failures() {
    [ ! -f "$logs/failures" ] || cat "$logs/failures"
}

finish() { # PROGRAM INDEX
    local status seconds percent passed failed
    read -r status seconds percent <"$logs/$2.status"
    passed=$(tests_of '\[  PASSED  \] \([0-9]*\) test(s)\.' "$logs/$2.log")
    failed=$(tests_of '\[  FAILED  \] \([0-9]*\) test(s), listed below:' "$logs/$2.log")
    total_passed=$((total_passed + passed))
    if [ "$status" = 0 ] && [ "$passed" -gt 0 ]; then
        printf '  ok    %-58s %3d tests %7s s %4.0f %% CPU\n' "${1#build/}" "$passed" "$seconds" "$percent"
        return
    fi
    [ "$status" = 124 ] && echo "timed out after $limit s" >>"$logs/$2.log"
    # A failed assertion leaves its test without freeing memory. Those leak reports would bury the
    # failure.
    [ "$failed" = 0 ] || sed -i '/^==[0-9]*==ERROR: LeakSanitizer/,/^SUMMARY: /{/^SUMMARY: /!d}' "$logs/$2.log"
    [ "$failed" -gt 0 ] || failed=1
    total_failed=$((total_failed + failed))
    printf '  FAIL  %s (exit %s)\n' "${1#build/}" "$status" | tee -a "$logs/failures"
    {
        without_passed_tests "$logs/$2.log" | sed 's/^/    | /' | tail -120
        printf '  run it again (SEVER_KEEP=1 keeps its files): %s\n' "$(how_to_repeat "$1" "$logs/$2.log")"
    } >>"$logs/failures"
}

total_passed=0 total_failed=0 next=0 running=0
programs=()
for ((i = 0; i < times; i++)); do programs+=("$@"); done
while [ "$next" -lt "${#programs[@]}" ] || [ "$running" -gt 0 ]; do
    while [ "$next" -lt "${#programs[@]}" ] && [ "$running" -lt "$jobs" ]; do
        run_one "${programs[$next]}" "$next" &
        index_of[$!]=$next
        next=$((next + 1)) running=$((running + 1))
    done
    # Wait for any program, so that a slow one does not hold up the queue.
    wait -n -p pid
    finish "${programs[${index_of[$pid]}]}" "${index_of[$pid]}"
    running=$((running - 1))
done
show_failures
printf '%s: %d passed, %d failed\n' "$label" "$total_passed" "$total_failed"
[ "$total_failed" -eq 0 ]
