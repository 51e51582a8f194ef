#!/bin/bash
# Prepares the environment of the tests, and starts tests/runner/main.py, which explains the options.
#   usage: tests/run.sh [OPTION...] PROGRAM...
set -u
# Most tests examine the details of a run. Those of the short form remove this variable.
export SEVER_VERBOSE=1

# A test that starts this script again passes its Python on.
if [ -z "${TEST_PYTHON_BIN-}" ]; then
    "$(dirname "$0")/python.sh" || exit
    TEST_PYTHON_BIN=$(realpath "$(dirname "$0")/../build/python/bin")
    export TEST_PYTHON_BIN
fi

# Root runs some tests as an ordinary user, who needs access to the build. If a parent directory
# such as /root denies that, the tree is bind-mounted at /mnt in a private mount namespace.
tree=$PWD
if [ "$(id -u)" = 0 ] && [ "$tree" != /mnt ] &&
    ! setpriv --reuid=65534 --regid=65534 --clear-groups test -x "$tree" &&
    unshare --mount mount --bind "$tree" /mnt 2>/dev/null; then
    programs=${SEVER_BIN_DIR-$tree/build/bin}
    # shellcheck disable=SC2016
    at_mnt=(unshare --mount sh -c 'mount --bind "$0" /mnt && cd /mnt && exec "$@"' "$tree")
    export SEVER_SOURCE_DIR=/mnt SEVER_BIN_DIR="${programs/#"$tree"//mnt}" RUN_AT_MNT="${at_mnt[*]@Q} "
    exec "${at_mnt[@]}" tests/run.sh "$@"
fi
python_bin=$TEST_PYTHON_BIN
[ ! "$python_bin" -ef /mnt/build/python/bin ] || python_bin=/mnt/build/python/bin
# A test that cannot see that directory gets the system's Python, and not pyenv's slow shim.
python=$(command -v python3)
[[ $python != *pyenv/shims/python3 ]] || PATH=${PATH//"${python%/*}:"/}
PATH=$python_bin:$PATH exec python3 -B "$(dirname "$0")/runner/main.py" "$@"
