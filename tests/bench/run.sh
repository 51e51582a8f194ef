#!/bin/bash
# `make bench` compares severd with other proxies on this machine. Each section measures every
# target once per round, and each round starts one target later. The table shows the medians.
# Progress goes to standard error, and the table to standard output.
#   usage: tests/bench/run.sh [--json] BUILD_DIRECTORY
# Environment:
#   BENCH_ROUNDS=3 BENCH_SECONDS=2       the number of rounds, and the length of each measurement
#   BENCH_ONLY=throughput,rtt,...        sections: throughput streams rtt connections datagrams
#                                        delay split memory checkers simulation maelstrom clocks disks
#                                        with steps raft labs, or these parts of labs: lab-throughput
#                                        lab-rtt lab-packets lab-delay lab-loss lab-rate lab-64 lab-adopted
#   BENCH_WORKERS=N                      threads of severd and HAProxy, processes of nginx [the cores]
#   BENCH_SPREAD=0                       keeps each of severd's TCP routes on one worker
#   BENCH_READ=0                         the sink of a route has the kernel discard the bytes instead of
#                                        reading them (labs are measured both ways)
#   BENCH_SEED=N                         severd's seed, which decides what is lost [new for each run]
#   BENCH_JSON=FILE                      everything measured, as JSON (--json: on standard output)
#   BENCH_ENDURANCE=1                    adds 10 million writes to raftkv to the section raft
#   ETCD_SERVER=PROGRAM                  the etcd that raftkv is compared with [etcd]
#   TOXIPROXY_SERVER=PROGRAM             measures Toxiproxy too
#   PORCUPINE_TEST=PROGRAM               measures Porcupine too (built by `go test -c` in its sources)
#   BENCH_HISTORIES=DIRECTORY            also checks the histories in DIRECTORY/verdicts.tsv. Each line
#                                        begins with a file and ends with pass, fail or unknown (nothing
#                                        was acknowledged). Porcupine's c10-ok.txt, c50-ok.txt and
#                                        c50-bad.txt in DIRECTORY/kv are timed.
set -u
here=$(cd "$(dirname "$0")" && pwd)
json=${BENCH_JSON:-}
[ "${1:-}" != --json ] || { json=/dev/fd/3; shift; }
build=${1:-build}
rounds=${BENCH_ROUNDS:-3} seconds=${BENCH_SECONDS:-2}
workers=${BENCH_WORKERS:-$(nproc)} seed=${BENCH_SEED:-$RANDOM}
reading=read
[ "${BENCH_READ:-1}" != 0 ] || reading=
sections=(throughput streams rtt connections datagrams delay split memory)
histories=${BENCH_HISTORIES:-} recorded=$here/../unit/chaos/check/data
peers=(direct severd haproxy haproxy-1m nginx socat toxiproxy)
faulty=('severd 1 ms' 'severd 20 ms' 'severd 100 ms' 'severd 1 s' 'severd rate 1 Gbit/s' 'severd slicer')

work=$(mktemp -d)
results=$work/results.tsv
touch "$results"
exec 3>&1
[ "$json" != /dev/fd/3 ] || exec 1>/dev/null
# shellcheck source=tests/bench/peers.sh
. "$here/peers.sh"
# shellcheck source=tests/bench/labs.sh
. "$here/labs.sh"
# shellcheck source=tests/bench/clocks.sh
. "$here/clocks.sh"
# shellcheck source=tests/bench/raft.sh
. "$here/raft.sh"
generator='' launcher=()
clean_up() {
    local peer
    [ -z "$generator" ] || kill "$generator" 2>/dev/null
    for peer in "${!pid[@]}"; do stop "$peer"; done
    rm -rf "$work"
}
read -r load </proc/loadavg
trap clean_up EXIT
trap 'exit 130' INT TERM HUP

record() { # SECTION TARGET METRIC VALUE
    printf '%s\t%s\t%s\t%s\n' "$@" >>"$results"
}

measure() { # SECTION TARGET GENERATOR ARGUMENT...
    local section=$1 target=$2 metric value
    shift 2
    printf 'bench: %-11s round %d  %s\n' "$section" "$round" "$target" >&2
    "${launcher[@]}" "$build/bench/$1" -l "$sink" "${@:2}" >"$work/measured" 2>"$work/failure" &
    generator=$!
    if wait "$generator"; then
        while read -r metric value; do record "$section" "$target" "$metric" "$value"; done <"$work/measured"
    else
        record "$section" "$target" failed 1
        sed 's/^/    | /' "$work/failure" >&2
    fi
    generator=
}

# Prints "-p PID" if the target goes through a proxy.
of_peer() { # TARGET
    local peer=${1%% *}
    [ -z "${pid[$peer]:-}" ] || echo "-p ${pid[$peer]}"
}

measure_throughput() {
    local warmup_ms=$((200 + ${delay_ns[$1]:-0} * 2 / 1000000))
    # shellcheck disable=SC2046
    measure throughput "$1" throughput ${reading:+-r} -c "${port[$1]}" -s "${seconds}s" -w "${warmup_ms}ms" $(of_peer "$1")
}
# The sink is the command's own server, whose data takes the same path as that of a host's server.
measure_with() {
    local launcher=("$build/bin/sever" with --network lab --port "$sink") begun=$EPOCHREALTIME started
    case $1 in
    start)
        started=$("${launcher[@]}" -- date +%s%6N 2>/dev/null) || { record with start failed 1; return; }
        record with start us $((started - ${begun/[.,]/}))
        return
        ;;
    connection* | datagram*) measure_exchanges "$1"; return ;;
    loopback) launcher=() ;;
    service) launcher+=(--) ;;
    *) launcher+=(--delay 1ms --) ;;
    esac
    measure with "$1" throughput -r -c "$sink" -s "${seconds}s"
}
measure_exchanges() {
    local launcher=() udp=() wrapper=("$build/bin/sever" with --network lab --port "$sink" --port "$sink/udp" --)
    [[ $1 != *loopback ]] || wrapper=()
    [[ $1 != datagram* ]] || udp=(-u)
    measure with "$1" exchanges "${udp[@]}" -s "${seconds}s" -- "${wrapper[@]}" "$build/bench/exchanges" "${udp[@]}" -c "$sink"
}
measure_streams() {
    # shellcheck disable=SC2046
    measure streams "$1" throughput -n 8 ${reading:+-r} -c "${port[$1]}" -s "${seconds}s" $(of_peer "$1")
}
measure_rtt() {
    # shellcheck disable=SC2046
    measure rtt "$1" roundtrip -c "${port[$1]}" -s "${seconds}s" $(of_peer "$1")
}
measure_connections() {
    # shellcheck disable=SC2046
    measure connections "$1" connections -c "${port[$1]}" -s "${seconds}s" $(of_peer "$1")
}
# Measures a new process. This section runs last, because some proxies are slow to close so many
# connections. socat gets fewer, because it forks for each one.
measure_memory() {
    local count=4000
    [ "$1" != socat ] || count=200
    stop "$1"
    "peer_$1" || return
    # shellcheck disable=SC2046
    measure memory "$1" idle -n "$count" -c "${port[$1]}" $(of_peer "$1")
}
measure_datagrams() {
    # shellcheck disable=SC2046
    measure datagrams "$1" datagrams -c "${udp[$1]}" -s "${seconds}s" $(of_peer "$1")
}
measure_sleep() { measure "$1" 'bare sleep' sleep -s "${seconds}s"; } # SECTION
measure_delay() {
    [ "$1" != 'bare sleep' ] || { measure_sleep delay; return; }
    measure delay "$1" delay -c "${port[$1]}" -s "${seconds}s" -d "${delay_ns[$1]:-0}ns"
}
start_without_routes() { # LOG_LEVEL
    new_port control
    stop severd
    start severd "$build/bin/severd" --die-with-parent --listen "127.0.0.1:$control" --log-level "$1" \
        --workers "$workers" --run-dir "$work/severd"
    await_listening severd "$control"
}
# severd's own timings come from a second run, because debug logging of each connection is slow.
measure_split() {
    start_without_routes info || return
    measure split "$1" split -c "$control" -s "${seconds}s"
    start_without_routes debug || return
    "$build/bench/split" -l "$sink" -c "$control" -s "${seconds}s" >/dev/null || return
    sed -n 's/.* by bench is active: prepared in \([0-9]*\) us, published in \([0-9]*\) us/\1 \2/p' "$work/severd.log" |
        awk 'NR > 1 { print $1 | ("sort -n >" prepared); print $2 | ("sort -n >" published) }' \
            prepared="$work/prepared" published="$work/published"
    record_quantiles "$1" prepared
    record_quantiles "$1" published
}

# Prints the best time of many runs, as histories.c does for Sever.
porcupine_ms() { # BENCHMARK
    (cd "${PORCUPINE_TEST%/*}" && "./${PORCUPINE_TEST##*/}" -test.run '^$' -test.bench "^Benchmark$1\$" -test.benchtime 1x -test.count 20) |
        awk '$4 == "ns/op" && (!best || $3 < best) { best = $3 } END { if (!best) exit 1; print best / 1e6 }'
}
# Times Porcupine on the same histories. Each log is also compared separately, because a few long
# ones dominate the mean.
measure_porcupine() {
    local log name ms
    printf 'bench: %-11s round %d  %s\n' checkers "$round" porcupine >&2
    for name in c10-ok:Kv10ClientsOk c50-ok:Kv50ClientsOk c50-bad:Kv50ClientsBad; do
        ms=$(porcupine_ms "${name#*:}") || { record checkers porcupine failed 1; return; }
        record checkers "${name%:*}" porcupine_ms "$ms"
    done
    for log in "$recorded"/etcd_*.log; do
        name=${log##*_}
        echo "$(porcupine_ms "EtcdJepsen${name%.log}") $("$build/bench/histories" logs "$log" | sed -n 's/^mean_ms //p')"
    done | awk '{ all += $1; short += $1 < 10 * $2 } END { print all / NR, short }' | {
        read -r ms name
        record checkers 'etcd logs' porcupine_ms "$ms"
        record checkers porcupine logs_short "$name"
    }
}
measure_checkers() { # TARGET
    case $1 in
    porcupine) measure_porcupine ;;
    'etcd logs') measure checkers "$1" histories logs "$recorded"/*.log ;;
    generated) measure checkers "$1" histories generated ;;
    transactions) measure checkers "$1" transactions ;;
    verdicts) measure checkers "$1" histories verdicts "$build/bin/sever" "$recorded" ;;
    'verdicts of yours') measure checkers "$1" histories verdicts "$build/bin/sever" "$histories" ;;
    *' operations') measure checkers "$1" histories -n "${1% *}" program "$build/bin/sever" "$work/${1% *}.jsonl" ;;
    *) measure checkers "$1" histories logs "$histories/kv/$1.txt" ;;
    esac
}

# Measures simulated runs per second, including their checks.
measure_simulation() { # EXPERIMENT
    local begin=${EPOCHREALTIME/./} count=200 file=$here/../../examples/$1 TIMEFORMAT='%U %S' speed
    printf 'bench: %-11s round %d  %s\n' simulation "$round" "$1" >&2
    if { time "$build/bin/sever" sim "$file" --search "$count" --quiet >"$work/failure" 2>&1; } 2>"$work/cpu"; then
        record simulation "$1" runs_per_s "$((count * 1000000 / (${EPOCHREALTIME/./} - begin)))"
        record simulation "$1" simulated_s_per_cpu_s "$(awk -v runs="$count" \
            'NR == 1 { cpu = $1 + $2 } $1 == "duration:" { print int(runs * $2 / cpu) }' "$work/cpu" "$file")"
        if [ -f "$build/bench/wasm.js" ] && speed=$(node "$build/bench/wasm.js" "$build/wasm" "${1%.yaml}"); then
            record simulation "$1" wasm_simulated_s_per_cpu_s "$speed"
        fi
    else
        record simulation "$1" failed 1
        sed 's/^/    | /' "$work/failure" >&2
    fi
}

# The target `start` times a whole test of 1 ms, and `messages` counts the deliveries per second.
measure_maelstrom() {
    local limit=$seconds begin count
    [ "$1" = messages ] || limit=0.001
    printf 'bench: %-11s round %d  %s\n' maelstrom "$round" "$1" >&2
    rm -rf "$work/maelstrom"
    begin=${EPOCHREALTIME/./}
    if ! "$build/bin/sever" maelstrom test -w echo --bin "$build/bench/maelstrom" --node-count 2 \
        --time-limit "$limit" --out "$work/maelstrom" >"$work/failure" 2>&1; then
        record maelstrom "$1" failed 1
        sed 's/^/    | /' "$work/failure" >&2
    elif [ "$1" = start ]; then
        record maelstrom start ms "$(((${EPOCHREALTIME/./} - begin) / 1000))"
    else
        count=$(sed 's/.*"servers":[^}]*"recv-count":\([0-9]*\).*/\1/' "$work/maelstrom/results.json")
        record maelstrom messages per_s "$(awk -v n="$count" -v s="$limit" 'BEGIN { printf "%d", n / s }')"
    fi
}

# Times the splits and heals of a real run, from the beginning of each step to its confirmation.
measure_steps() { # "NETWORK, SIDE"
    local metric value
    printf 'bench: %-11s round %d  %s\n' steps "$round" "$1" >&2
    rm -rf "$work/steps"
    PATH=$here:$PATH "$build/bin/sever" run "$here/large.yaml" --set "network=${1%,*}" --set "side=${1#* }" \
        --out "$work/steps" --quiet >"$work/failure" 2>&1
    # The verdict is unknown if a node gets no request during a split, which does not matter here.
    if [[ $? != [03] ]]; then
        record steps "$1" failed 1
        sed 's/^/    | /' "$work/failure" >&2
        return
    fi
    python3 -c 'import json, sys
for i, step in enumerate(json.load(sys.stdin)["timeline"]):
    print("heal_ms" if i % 2 else "split_ms", (step["done_ns"] - step["began_ns"]) / 1e6)' <"$work/steps/journal.json" |
        while read -r metric value; do record steps "$1" "$metric" "$value"; done
}

measure_disks() {
    local kind metric value
    printf 'bench: %-11s round %d  %s\n' disks "$round" "$1" >&2
    if "$build/bench/disk" "$work" "$build/bin/sever-disk" >"$work/measured"; then
        while read -r kind metric value; do record disks "$kind" "$metric" "$value"; done <"$work/measured"
    else
        record disks append failed 1
    fi
}

# Records the quantiles of the sorted numbers in $work/NAME.
record_quantiles() { # TARGET NAME
    local p50 p99
    read -r p50 p99 < <(awk '{ v[NR] = $1 } END { if (NR) print v[int((NR * 50 + 99) / 100)], v[int((NR * 99 + 99) / 100)] }' \
        "$work/$2")
    [ -n "${p50:-}" ] || return
    record split "$1" "${2}_p50_us" "$p50"
    record split "$1" "${2}_p99_us" "$p99"
}

# Prints the targets of the section `checkers`, one per line.
checkers_targets() {
    local name
    printf '%s\n' 'etcd logs' '10000 operations' '1000000 operations' transactions verdicts generated
    [ -z "${PORCUPINE_TEST:-}" ] || echo porcupine
    [ -n "$histories" ] || return
    echo 'verdicts of yours'
    for name in c10-ok c50-ok c50-bad; do
        [ ! -f "$histories/kv/$name.txt" ] || echo "$name"
    done
}

# Prints the section's targets that have a port, one per line.
targets_of() { # SECTION
    local target list=("${peers[@]}")
    case $1 in
    lab-*) mapfile -t list < <(lab_targets_of "$1") ;;
    throughput) list=(direct severd "${faulty[@]}" haproxy haproxy-1m nginx socat toxiproxy 'toxiproxy 1 ms' 'toxiproxy 20 ms' 'toxiproxy 100 ms') ;;
    memory) list=(severd haproxy nginx socat toxiproxy) ;;
    datagrams) list=(direct severd nginx) ;;
    rtt | connections) list=(direct severd haproxy nginx socat toxiproxy) ;;
    delay) list=(direct 'severd 1 ms' 'severd 5 ms' 'severd 20 ms' 'severd 200 ms' 'bare sleep'
        'toxiproxy 1 ms' 'toxiproxy 5 ms' 'toxiproxy 20 ms' 'toxiproxy 200 ms') ;;
    split) list=(severd) ;;
    clocks) printf '%s\n' "${clock_targets[@]}"; return ;;
    checkers) checkers_targets; return ;;
    simulation) printf '%s\n' split-brain/three.yaml apkv/split.yaml; return ;;
    raft) printf '%s\n' raftkv etcd; return ;;
    steps) printf '%s\n' 'routes, node' 'routes, majority' 'lab, node'; return ;;
    disks) echo sever-disk; return ;;
    with) printf '%s\n' start loopback service 'service, 1 ms' {connection,datagram}', '{loopback,service}; return ;;
    maelstrom) printf '%s\n' start messages; return ;;
    esac
    for target in "${list[@]}"; do
        [ -z "${port[$target]:-}" ] || [ -n "${refused[$target]:-}" ] || echo "$target"
    done
}

run_section() { # SECTION
    local list i count=$rounds
    mapfile -t list < <(targets_of "$1")
    # Memory use does not vary between rounds.
    [ "$1" != memory ] || count=1
    for ((round = 1; round <= count; round++)); do
        for ((i = 0; i < ${#list[@]}; i++)); do
            "measure_$1" "${list[(i + round - 1) % ${#list[@]}]}"
        done
    done
}

# Succeeds if any of the sections is selected.
is_wanted() { # SECTION...
    local section
    for section in "$@"; do
        [[ -n $only && ,$only, != *,$section,* ]] || return 0
    done
    return 1
}

start_peers() { # PEER...
    local peer
    for peer in "$@"; do
        "peer_$peer" || { stop "$peer"; unset "port[$peer]" "udp[$peer]"; record note "$peer" failed 1; }
    done
}

only=,${BENCH_ONLY:-},
only=${only//,labs,/,$(IFS=,; echo "${lab_sections[*]}"),}
only=${only#,} only=${only%,}
for section in ${only//,/ }; do
    [[ " ${sections[*]} checkers simulation maelstrom clocks disks with steps raft ${lab_sections[*]} " == *" $section "* ]] || {
        echo "bench: BENCH_ONLY: '$section' is none of: ${sections[*]} checkers simulation maelstrom clocks disks with steps raft labs ${lab_sections[*]}" >&2
        exit 2
    }
done
[ -z "$histories" ] || [ -f "$histories/verdicts.tsv" ] || {
    echo "bench: BENCH_HISTORIES: $histories has no verdicts.tsv" >&2
    exit 2
}
new_port sink
# This target needs no port, but only targets with one are measured.
port['bare sleep']=$sink
! is_wanted "${sections[@]}" || start_peers "${peers[@]}"
! is_wanted "${lab_sections[@]}" || start_peers "${lab_peers[@]}"
for peer in "${!absent[@]}"; do record note "$peer" absent 1; done
for target in "${!refused[@]}"; do record note "$target" refused 1; done
for target in "${!asked[@]}"; do record asked "$target" asked "${asked[$target]}"; done
for section in "${sections[@]}" checkers simulation maelstrom clocks disks with steps raft "${lab_sections[@]}"; do
    ! is_wanted "$section" || run_section "$section"
done
machine="$(uname -sr), $(nproc) cores, $(cat /proc/sys/net/ipv4/tcp_congestion_control), load before ${load%% *}"
awk -f "$here/report.awk" -f "$here/labs.awk" -f "$here/raft.awk" \
    -v machine="$machine" -v workers="$workers" -v rounds="$rounds" -v seconds="$seconds" \
    -v seed="$seed" -v spread="$([ "${BENCH_SPREAD:-1}" = 0 ] || echo spread)" -v read="$reading" -v json="$json" "$results"
