#!/bin/bash
# `make ci`: runs `make test`, then lint, then the tests of each sanitizer build that is named.
#   usage: tests/ci.sh CONFIG...
# Most tests wait for timers and for each other. Meanwhile the later builds and clang-tidy run in
# the background at idle priority, which takes no processor time from a test.
set -u
# All C files of this commit have passed lint. When lint gets slow, move it to a later commit that
# has passed CI. After an upgrade of the linters, check every file with "make lint".
export LINT_SINCE=${LINT_SINCE-e124bdee9cd3}
jobs=$(nproc)
work=$(mktemp -d)
later= # the process groups in the background
finish() {
    # shellcheck disable=SC2086
    [ -z "$later" ] || kill -- $later 2>/dev/null
    rm -rf "$work"
}
trap finish EXIT
trap 'exit 130' INT TERM

# Starts a command in the background as soon as the previous background command has ended.
begin_later() { # NAME COMMAND...
    local name=$1 before=${later##* }
    shift
    set -m # its own process group, so that all of it can be stopped at once
    (
        [ -z "$before" ] || tail --pid="${before#-}" -f /dev/null
        chrt -i 0 "$@" >"$work/$name.log" 2>&1
        echo $? >"$work/$name.status"
    ) &
    set +m
    later="$later -$!"
}

# Waits for a background command and prints its output. If it failed, the whole run fails.
await_later() { # NAME
    while [ ! -s "$work/$1.status" ]; do sleep 0.2; done
    grep -v '^  \(CC\|AR\|LINK\) ' "$work/$1.log"
    [ "$(cat "$work/$1.status")" = 0 ] || exit 1
}

# The builds share some files, such as npm's packages, so the first one finishes before the others.
make --no-print-directory -j"$jobs" build-all || exit 1
for config in "$@"; do
    begin_later "$config" make --no-print-directory -j"$jobs" CONFIG="$config" build-all
done
begin_later clang-tidy tests/lint/run.sh clang-tidy
make --no-print-directory test || exit 1
LINT_FAST=1 tests/lint/run.sh || exit 1
for config in "$@"; do
    await_later "$config"
    make --no-print-directory CONFIG="$config" check || exit 1
done
await_later clang-tidy
echo "make ci: all checks passed (release, lint, $*)"
[ ! -f build/node/skipped ] ||
    echo "make ci: tests/browser and the lint of TypeScript were SKIPPED: $(cat build/node/skipped)"
