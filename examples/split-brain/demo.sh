#!/bin/bash
# `make demo` runs three partition experiments on real raftkv processes. Two correct clusters must
# pass, and a cluster with a planted bug must fail.
#   usage: demo.sh BUILD_DIRECTORY
set -u
build=${1:-build}
here=$(cd "$(dirname "$0")" && pwd)
out=$build/demo
rm -rf "$out"
mkdir -p "$out"
problems=0

title() { # TITLE [LINE...]
    if [ -t 1 ] && [ -z "${NO_COLOR:-}" ]; then printf '\n\033[1m== %s\033[0m\n' "$1"; else printf '\n== %s\n' "$1"; fi
    shift
    printf '%s\n' "$@" ''
}

act() { # NAME EXPECTED_EXIT_STATUS FILE [ARGUMENT...]
    local name=$1 expected=$2 file=$3 status
    shift 3
    "$build/bin/sever" run "$here/$file" --out "$out/$name" "$@"
    status=$?
    [ "$status" = 130 ] && exit 130
    if [ "$status" != "$expected" ]; then
        echo "demo: $name exited with status $status, but $expected was expected" >&2
        problems=1
    fi
}

title 'Act 1 of 3: The minority shuts itself down' \
    'A network partition splits five Raft servers into three and two. The two have no quorum and exit' \
    'by themselves, while the three keep serving. After the partition heals, the two are restarted and' \
    'catch up. No acknowledged write may be lost.'
act shutdown 0 shutdown.yaml

title 'Act 2 of 3: The leader is isolated' \
    'A partition separates the leader of three servers from the other two. It keeps running, but it must' \
    'refuse requests, and the other two must elect a new leader. All responses must be linearizable:' \
    'a single server could have given them.'
act three 0 three.yaml

title 'Act 3 of 3: A split brain is caught' \
    'The same experiment runs with a planted bug (--bug half-quorum): one of three servers counts as a' \
    'majority. Both sides now have a leader and accept writes, so this run is expected to fail.'
act three-half-quorum 1 three.yaml -- --bug half-quorum

if [ "$problems" = 0 ]; then
    title 'The demo succeeded' 'Both correct clusters passed, and Sever caught the split brain.'
else
    read -r load _ < /proc/loadavg
    title 'The demo failed' 'At least one run did not have the expected verdict. On a busy machine, elections and responses' \
        "can miss their deadlines. The load average is $load on $(nproc) processors."
fi
echo "Reports, histories and logs are in $out. Start with $out/shutdown/report.html."
title 'Now try your own cluster' \
    'Give Sever the script that starts it. Sever cuts its cables, and prints what it did.'
printf '    %q try -- ./start.sh\n' "$(realpath "$build/bin/sever")"
title 'Or cut the cables yourself' \
    'Run this command and open the URL that it prints. Draw a line with the mouse that cuts two' \
    'servers off, and watch them shut down.'
printf '    %q wrap examples/split-brain/shutdown.yaml --page 8080 --load\n' "$build/bin/sever"
exit $problems
