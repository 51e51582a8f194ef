#!/bin/bash
# Runs one short scenario for each command of the Sever in PATH, to show that it works on this
# processor and kernel. The integration tests examine the commands in depth. These scenarios have no
# tight deadline, so they also pass in an emulator. They need labs, /dev/fuse, BusyBox, skopeo,
# umoci and Compose.
#   usage: tests/platform/commands.sh [SCENARIO...]
# shellcheck disable=SC2046
set -u
script=$(realpath "$0")
top=${script%/tests/platform/*}
# shellcheck source=tests/platform/scenarios.sh
. "$top/tests/platform/scenarios.sh"

# Each scenario is process 1 of its own namespaces, so that it leaves nothing behind.
if [ $$ = 1 ]; then
    set -eo pipefail
    ip link set lo up
    export SEVER_IMAGE_CACHE=$PWD/cache SEVER_IMAGE_TOOL=skopeo
    set -x
    "test_$1"
    exit
fi

isolated=(unshare --net --pid --mount-proc --kill-child)
[ "$(id -u)" = 0 ] || isolated+=(--map-root-user)
[ $# -gt 0 ] || set -- $(sed -n 's/^test_\(.*\)() {$/\1/p' "$top/tests/platform/scenarios.sh")
work=$(mktemp -d)
trap 'chmod -R u+rwX "$work"; rm -rf "$work"' EXIT
chmod 755 "$work"
passed=0 failed=0
for name in "$@"; do
    mkdir "$work/$name"
    SECONDS=0
    if (cd "$work/$name" && timeout -s KILL 600 "${isolated[@]}" "$script" "$name") \
        >"$work/log" 2>&1 </dev/null; then
        echo "  ok    ${name//_/ } ($SECONDS s)"
        passed=$((passed + 1))
    else
        tail -60 "$work/log" | sed 's/^/    | /'
        echo "  FAIL  ${name//_/ }; to repeat it: make check-commands CASES=$name"
        failed=$((failed + 1))
    fi
done
echo "commands: $passed passed, $failed failed"
[ $failed = 0 ]
