#!/bin/bash
# `make soak` runs three.yaml with RUNS different seeds. Every run must pass.
#   usage: soak.sh BUILD_DIRECTORY RUNS
set -u
build=${1:-build} runs=${2:-100} agreed=0
here=$(cd "$(dirname "$0")" && pwd)
out=$build/soak
rm -rf "$out"
mkdir -p "$out"
begin=$SECONDS
trap 'exit 130' INT TERM
for ((seed = 1; seed <= runs; seed++)); do
    "$build/bin/sever" run "$here/three.yaml" --seed "$seed" --out "$out/$seed" --quiet >"$out/$seed.txt" 2>&1
    status=$?
    if [ "$status" = 0 ]; then
        agreed=$((agreed + 1))
        rm -rf "${out:?}/$seed" "$out/$seed.txt"
    else
        echo "seed $seed: exit status $status; see $out/$seed.txt"
    fi
    [ $((seed % 10)) = 0 ] && echo "  $seed of $runs runs finished in $((SECONDS - begin)) s, and $agreed passed"
done
echo "soak: $agreed of $runs runs passed in $((SECONDS - begin)) s"
[ "$agreed" = "$runs" ]
