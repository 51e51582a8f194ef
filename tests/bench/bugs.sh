#!/bin/bash
# make bench-bugs: measures how well `sever sim examples/raftkv/chaos.yaml` finds bugs. All times are
# CPU seconds. The exit status is 1 if a planted bug is missed or the correct server does not pass.
#   BENCH_ONLY=bugs,correct,mutants   the sections
#   BENCH_NAMES=REGEX                 only the bugs and mutants with a matching name
#   BENCH_SEEDS=2000                  the most seeds that a search for one bug or mutant may try
#   BENCH_CORRECT_SEEDS=20000         the number of seeds for the correct server
#   BENCH_EXPERIMENT=FILE             another experiment, for example one without the invariants
set -u
sever=$1/bin/sever experiment=${BENCH_EXPERIMENT:-examples/raftkv/chaos.yaml}
seeds=${BENCH_SEEDS:-2000} status=0
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

wants() { [[ ,${BENCH_ONLY:-$1}, == *,$1,* ]]; }

# Runs a command with its output in $work/output, and sets `code` and `cpu`.
measure() {
    local TIMEFORMAT='%U %S'
    { time "$@" >"$work/output" 2>&1; } 2>"$work/time"
    code=$?
    cpu=$(awk 'END { printf "%.2f", $1 + $2 }' "$work/time")
}

# Prints the text that the group of a regular expression matches first in the output.
field() { sed -nE "s/$1/\\1/p" "$work/output" | head -n 1; }

# search PROGRAM FILE ARGUMENT... prints the first columns of a row, and succeeds if a seed fails.
search() {
    measure "$1" sim "$2" --seed 1 --search "$seeds" --jobs 1 --no-shrink --quiet -- "${@:3}"
    local seed cause
    seed=$(field '^verdict: .*\(seed ([0-9]+)\).*')
    cause=$(field '^FAIL +invariants hold[^:]*: ([^:]*):.*')
    case $code in
    1) printf '%s | %s | %s |' "${cause:-$(field '^FAIL +([^:]*):.*')}" "$seed" "$cpu" ;;
    2) printf 'cannot run: %s | | %s |' "$(field '^CANNOT RUN +(.{1,60}).*')" "$cpu" ;;
    *) printf 'missed (exit %s) | %s | %s |' "$code" "$seeds" "$cpu" ;;
    esac
    failing_seed=$seed
    [ "$code" = 1 ]
}

bugs() {
    printf '| bug | found by | seeds | CPU s | faults | after shrinking | CPU s to shrink |\n'
    printf '|---|---|---|---|---|---|---|\n'
    for bug in $("$1/bin/raftkv" --bug list | grep -E "${BENCH_NAMES:-.}"); do
        printf '| %s | ' "$bug"
        if ! search "$sever" "$experiment" --bug "$bug"; then
            status=1
            printf ' | | |\n'
            continue
        fi
        rm -rf "$work/run"
        "$sever" sim "$experiment" --seed "$failing_seed" --out "$work/run" -- --bug "$bug" >/dev/null
        measure "$sever" shrink "$work/run"
        printf ' %s | %s | %s |\n' "$(field '^before: +([0-9]+) fault.*')" \
            "$(field '^shrunk: +([0-9]+) fault.*')" "$cpu"
    done
}

correct() {
    measure "$sever" sim "$experiment" --seed 1 --search "${BENCH_CORRECT_SEEDS:-20000}" --keep-going \
        --no-shrink --quiet
    [ "$code" = 0 ] || status=1
    printf '\nThe correct server, in %s CPU s:\n\n' "$cpu"
    sed -nE '/^covered:/,$s/^/    /p' "$work/output"
}

# build_mutant FILE OLD NEW links $work/sever with one edit. In the texts, \n is a line break.
build_mutant() {
    local source old=${2//\\n/$'\n'} new=${3//\\n/$'\n'}
    source=$(<"examples/raftkv/core/$1")
    [[ $source == *"$old"* && ${source#*"$old"} != *"$old"* ]] || return
    printf '%s\n' "${source/"$old"/"$new"}" >"$work/$1"
    # shellcheck disable=SC2086
    $BUGS_CC -fmacro-prefix-map="$work"=examples/raftkv/core "$work/$1" $BUGS_LIBRARIES -o "$work/sever"
}

mutants() {
    local name file arguments old new found=0 count=0
    # Leases assume good clocks, so mutants that need arguments run without clock faults.
    sed '/^nemesis:/a\  faults: [partition, kill, pause, delay, loss, membership, snapshot, transfer]' "$experiment" >"$work/leases.yaml"
    printf '\n| mutant | found by | seeds | CPU s |\n|---|---|---|---|\n'
    while read -r name file arguments && read -r old && read -r new; do
        [[ $name =~ ${BENCH_NAMES:-.} ]] || continue
        build_mutant "$file" "${old#- }" "${new#+ }" || { echo "$name does not apply" >&2 && exit 2; }
        count=$((count + 1))
        printf '| %s | ' "$name"
        [ -z "$arguments" ] && file=$experiment || file=$work/leases.yaml
        # shellcheck disable=SC2086
        search "$work/sever" "$file" $arguments </dev/null && found=$((found + 1))
        printf '\n'
    done < <(grep -v '^#\|^$' tests/bench/mutants.txt)
    printf '\nThe search found %d of %d mutants.\n' "$found" "$count"
}

! wants bugs || bugs "$1"
! wants correct || correct
! wants mutants || mutants
exit $status
