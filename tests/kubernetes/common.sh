#!/bin/bash
# cluster.sh and machine.sh share these definitions.
# shellcheck disable=SC2034
HOSTS=(h1 h2)
NETWORK=198.51.100 # This range is reserved for documentation.

die() {
    echo "${0##*/}: $*" >&2
    exit 1
}

# Repeats a command until it succeeds. The first argument is the time limit in seconds.
await() {
    local end=$((SECONDS + $1))
    shift
    until "$@" >/dev/null 2>&1; do
        ((SECONDS < end)) || die "this command did not succeed in time: $*. See the logs in $STATE/log."
        sleep 0.3
    done
}

child_of() { grep -om1 '^[0-9]\+' "/proc/$1/task/$1/children"; }
