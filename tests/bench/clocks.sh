# shellcheck shell=bash disable=SC2154
# This is the section `clocks` of run.sh. It measures clock reads and redis-server under each way of
# faking the time.
clock_targets=(native replaced 'replaced, drift' preloaded libfaketime)

# Starts redis-server through a wrapper command that sets up its clock.
start_redis() { # NAME COMMAND...
    start "$@" redis-server --port 0 --unixsocket "$work/$1.sock" --save ''
    while [ ! -S "$work/$1.sock" ]; do kill -0 "${pid[$1]}" && sleep 0.05 || return; done
}

# Prints the server's CPU time per request in nanoseconds, and its SETs per second.
redis_turn() { # NAME CORE
    local requests=20000 before after rate
    read -r before _ <"/proc/${pid[$1]}/schedstat"
    rate=$(taskset -c "$2" redis-benchmark -s "$work/$1.sock" -t set -n $requests -P 16 --csv |
        awk -F'"' '$2 == "SET" { print $4 }')
    read -r after _ <"/proc/${pid[$1]}/schedstat"
    [ -n "$rate" ] && ((after > before)) && echo "$(((after - before) / requests)) $rate"
}

# SET/s varies too much to show the overhead. So the server alternates with a native one on the same
# core, and their CPU times are compared. The row "native" shows the measurement error.
measure_redis() { # TARGET COMMAND...
    local core turn plain_ns ns rate
    core=$(awk '/^Cpus_allowed_list/ { print $2 + 0 }' /proc/self/status)
    if start_redis plain taskset -c "$core" && start_redis redis taskset -c "$core" "${@:2}"; then
        for ((turn = 0; turn < 5; turn++)); do
            read -r plain_ns _ < <(redis_turn plain "$core") || break
            read -r ns rate < <(redis_turn redis "$core") || break
            record clocks "$1" redis_per_s "$rate"
            record clocks "$1" redis_request_ns "$ns"
            record clocks "$1" redis_above_native_permille $(((1000 * ns + plain_ns / 2) / plain_ns - 1000))
        done
    fi
    stop plain
    stop redis
    rm -f "$work"/{plain,redis}.sock
}

measure_clocks() { # TARGET
    local ctl under=(env) rule=(+1h) faketime=(/usr/lib/*/faketime/libfaketime.so.1) metric value
    printf 'bench: %-11s round %d  %s\n' clocks "$round" "$1" >&2
    start_without_routes info || return
    ctl=("$build/bin/severctl" --url "http://127.0.0.1:$control")
    [[ $1 != *drift ]] || rule+=(drift 100ppm)
    { "${ctl[@]}" nodes add n1 && "${ctl[@]}" clock n1 "${rule[@]}"; } >/dev/null || return
    case $1 in
    replaced*)
        "${ctl[@]}" doctor | grep -q '^replaced vDSO  *ok' || return
        under+=(SEVER_CLOCK=vdso "${ctl[@]}" exec n1 --)
        ;;
    preloaded) under+=(SEVER_CLOCK=library "${ctl[@]}" exec n1 --) ;;
    libfaketime)
        [ -f "${faketime[0]}" ] || return
        under+=("LD_PRELOAD=${faketime[0]}" FAKETIME=+1h)
        ;;
    esac
    "${under[@]}" "$build/bench/clock" | while read -r metric value; do record clocks "$1" "$metric" "$value"; done
    # redis-server does not start under libfaketime. Speed varies between processes, so five are
    # measured.
    [ "$1" = libfaketime ] || ! command -v redis-server >/dev/null ||
        for _ in 1 2 3 4 5; do measure_redis "$1" "${under[@]}"; done
}
