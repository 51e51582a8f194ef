#!/bin/sh
# Builds build/optimized/bin/sever for long searches in the simulator. gcc compiles it twice, the second time with
# link-time optimization and a profile of the first. It gives the same histories as any other build.
set -eu
build=build/optimized

compile() {
    make --no-print-directory BUILD=$build WERROR=0 AR=gcc-ar CFLAGS="-g0 $1" $build/bin/sever
}

rm -rf $build
compile -fprofile-generate
# The child processes of a search exit without writing a profile, so each seed has a process of its own.
for seed in $(seq 20); do
    $build/bin/sever sim examples/raftkv/chaos.yaml --seed "$seed" --quiet >/dev/null || true
done
compile '-flto -fprofile-use -Wno-missing-profile -fno-stack-protector -fcf-protection=none'
