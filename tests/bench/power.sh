#!/bin/bash
# make bench-power: cuts the power of correct systems again and again, to look for false alarms. The
# last part searches tiny stores for known mistakes. The exit status is 1 if a correct system does
# not pass or a mistake is missed, and the files of the runs are then kept.
#   BENCH_ONLY=etcd,postgres,redis,sqlite,raftkv   the systems, or "mistakes" for the last part
#   BENCH_LOSSES=50                                the number of power losses for each
#   BENCH_SEED=1                                   the seed, which decides how writes are torn
set -u
export SEVER_VERBOSE=1
sever=$1/bin/sever losses=${BENCH_LOSSES:-50} status=0
work=$(mktemp -d)
chmod 755 "$work" # PostgreSQL runs as another user.

# Each round waits for a leader (its first step needs one), serves for a while, and cuts the power
# of all nodes. The slow fsync makes it likely that there are unsynced writes at that moment. Every
# second power loss tears them, and three of five are aimed at a disk operation.
timeline() {
    local torn=(false true) slow='fault: slow-fsync, delay: 20ms' aim
    local operations=('' '' sync rename write)
    echo "replay: true" # A follower may lose power again before it has responded.
    echo "timeline:"
    echo "  - {at: 0s, disk: {node: all, $slow}}"
    for ((i = 0; i < losses; i++)); do
        aim=${operations[i % 5]:+, during: ${operations[i % 5]}, skip: $((i % 3)), within: 200ms}
        echo "  - {at: $((i * 1500 + 300))ms, disk: {node: leader, $slow}}"
        echo "  - {at: $((i * 1500 + 1400))ms, power-off: {node: all, torn: ${torn[i % 2]}$aim}, for: 100ms}"
    done
}

# series SYSTEM EXAMPLE OPTION... runs the example with that timeline, and prints a row.
# The variable `edit` may hold a sed script that changes the example.
series() {
    [[ ,${BENCH_ONLY:-$1}, == *,$1,* ]] || return
    local log=$work/$1.log
    {
        sed -e '/^timeline:/,/^expect:/{/^expect:/!d}' -e "${edit:-}" "examples/$2"
        echo "paths: {files: '$PWD/examples/${2%/*}', programs: '$PWD'}"
        timeline
    } >"$work/$1.yaml"
    "$sever" run "$work/$1.yaml" --duration "$((losses * 3 / 2 + 8))s" --seed "${BENCH_SEED:-1}" \
        --out "$work/$1" "${@:3}" >"$log" 2>&1 || status=1
    awk -v name="$1" '
        $2 == "power-off" { losses++; lossy += /lost [0-9]+ byte/; torn += /sectors? survived/ }
        / operations: / { ok = $3 }
        $1 == "verdict:" { sub(/^verdict: /, ""); sub(/ \(.*/, ""); verdict = $0 }
        END { printf "| %s | %d | %d | %d | %d | %s |\n", name, losses, lossy, torn, ok, verdict }' "$log"
}

echo '| system | power losses | with unsynced data | with surviving sectors | successful operations | verdict |'
echo '|---|---|---|---|---|---|'
series redis redis/power-loss.yaml --set appendfsync=always
series sqlite sqlite/power-loss.yaml
# By default, each recovery of PostgreSQL would wait for a thousand slow fsyncs.
series postgres postgres/power-loss.yaml -- -c recovery_init_sync_method=syncfs
series etcd etcd/power-loss.yaml
# Additions to raftkv's set conflict with each other, so few would succeed on a slow disk.
# The mix has no writes, because replacing a string would hide its lost appends.
edit='s/^workload: .*/workload: {kind: kv, clients: 12, rate: 200, keys: 3, mix: {read: 1, append: 1}}/
      s/no acknowledged write lost/linearizable/' series raftkv raftkv/power-loss.yaml
if [[ ,${BENCH_ONLY:-mistakes}, == *,mistakes,* ]]; then
    echo
    PATH=$(realpath "$1/bin"):$PATH tests/python.sh python3 -B tests/integration/run/test_durability.py "$work" || status=1
fi
if [ "$status" = 0 ]; then rm -rf "$work"; else echo "The runs are in $work." >&2; fi
exit "$status"
