#!/bin/bash
# Creates the tests' virtual environment in build/python, unless it is up to date. A command then
# runs with that environment first in PATH. PYTHON names the interpreter, which is python3 by default.
#   usage: tests/python.sh [COMMAND...]
set -euo pipefail
top=$(realpath "$(dirname "$0")/..")
environment=$top/build/python requirements=$top/tests/requirements.txt additions=$top/tests/lib/pidfd.py

# Root runs some tests as an ordinary user, who cannot read an interpreter under /root. The
# environment then gets its own copy, which finds the standard library beside it.
copy_interpreter() {
    local program prefix
    program=$(realpath "$environment/bin/python3")
    prefix=$("$program" -c 'import sys; print(sys.base_prefix)')
    [ "$(id -u)" = 0 ] && ! setpriv --reuid=65534 --regid=65534 --clear-groups test -x "$program" || return 0
    rm "$environment"/pyvenv.cfg "$environment"/bin/python*
    cp "$program" "$environment/bin/python3"
    tar -C "$prefix" --exclude=site-packages --exclude='python3*/test' --exclude='*.a' -c lib |
        tar -C "$environment" -x
}

is_current() {
    [ -x "$environment/bin/python3" ] && cat "$requirements" "$additions" | cmp -s - "$environment/installed.txt"
}

create() {
    "$top/.ci/require" python "${PYTHON:=python3}"
    echo 'Installing the Python packages of the tests in build/python.'
    rm -rf "$environment"
    # A link to the interpreter may lead through a directory that only this user can enter.
    "$("$PYTHON" -c 'import os, sys; print(os.path.realpath(sys.executable))')" -m venv "$environment"
    copy_interpreter
    "$environment/bin/python3" -m pip install --quiet --disable-pip-version-check --root-user-action ignore \
        --no-deps --requirement "$requirements"
    packages=("$environment"/lib/python3*/site-packages)
    cp "$additions" "${packages[0]}/sitecustomize.py"
    "$environment/bin/python3" -m py_compile "${packages[0]}/sitecustomize.py"
    cat "$requirements" "$additions" >"$environment/installed.txt"
}

mkdir -p "$top/build"
(
    umask 022
    flock 9
    is_current || create
) 9<"$0" >&2
PATH=$environment/bin:$PATH exec "$@"
