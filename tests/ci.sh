#!/bin/bash
# `make ci`: runs `make test`, the guest tests, one scenario for each command, lint, and the tests
# of each sanitizer build that is named.
#   usage: tests/ci.sh CONFIG...
# The later builds and clang-tidy run in the background at idle priority, so they use only the
# processor time that the tests leave.
set -u
# These commits have passed lint and the sanitized tests, so the slower of those checks cover only
# what has changed since then. When CI gets slow, move them to later commits that have passed. ALL=1
# checks everything, as the weekly workflow does, and so does a clone that lacks the commits.
linted=0a8cc3cd tested=0a8cc3cd
[ "${ALL-}" != 1 ] || linted='' tested=''
export LINT_SINCE=${LINT_SINCE-$linted} TEST_SINCE=${TEST_SINCE-$tested} STRICT=${STRICT-1}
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
        nice -n 19 chrt -i 0 "$@" >"$work/$name.log" 2>&1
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
# Some tests use the kernel if it exists, so it must not appear while they run.
make --no-print-directory guest-tools || exit 1
for config in "$@"; do
    begin_later "$config" make --no-print-directory -j"$jobs" CONFIG="$config" build-tests
done
begin_later clang-tidy tests/lint/run.sh clang-tidy
make --no-print-directory test || exit 1
make --no-print-directory check-guests check-commands || exit 1
LINT_FAST=1 tests/lint/run.sh || exit 1
for config in "$@"; do
    await_later "$config"
    make --no-print-directory CONFIG="$config" check || exit 1
done
await_later clang-tidy
echo "make ci: all checks passed (release, lint, $*)"
