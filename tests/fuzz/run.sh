#!/bin/bash
# Runs the fuzzers, two at a time, starting from the checked-in corpus. New inputs stay in the build
# directory. For a failing input, it prints the command that reproduces the failure.
#   usage: tests/fuzz/run.sh DIRECTORY OPTION...
# The options go to libFuzzer, and set the length of the run.
set -u
directory=$1 options=("${@:2}") failed=0
cd "$(dirname "$0")/../.."
run() {
    local name=${1##*/} work="$directory/work-${1##*/}"
    mkdir -p "$work" "tests/fuzz/corpus/$name"
    "$1" "${options[@]}" -timeout=10 -rss_limit_mb=2048 -print_final_stats=1 \
        -artifact_prefix="$work/crash-" "$work" "tests/fuzz/corpus/$name" >"$work.log" 2>&1
}
fuzzers=()
for fuzzer in "$directory"/*; do [ -f "$fuzzer" ] && [ -x "$fuzzer" ] && fuzzers+=("$fuzzer"); done
[ ${#fuzzers[@]} -gt 0 ] || { echo 'fuzz: no fuzzers were built' >&2; exit 1; }
for ((i = 0; i < ${#fuzzers[@]}; i += 2)); do
    pids=()
    for fuzzer in "${fuzzers[@]:i:2}"; do
        echo "  fuzz  ${fuzzer##*/} ${options[*]}"
        run "$fuzzer" & pids+=($!)
    done
    for j in "${!pids[@]}"; do
        name=${fuzzers[i + j]##*/}
        if wait "${pids[$j]}"; then
            printf '  ok    %-14s %s runs\n' "$name" "$(sed -n 's/stat::number_of_executed_units: *//p' "$directory/work-$name.log")"
        else
            failed=1
            tail -40 "$directory/work-$name.log" | sed 's/^/    | /'
            echo "  FAIL  $name: repeat with: $directory/$name $(ls -t "$directory/work-$name"/crash-* 2>/dev/null | head -1)"
        fi
    done
done
exit $failed
