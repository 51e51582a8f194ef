#!/bin/sh
# Installs the packages of SOURCE's lock file into DIRECTORY, unless they are installed. If that is
# impossible, it writes the reason to DIRECTORY/skipped, and the tests that need them are skipped.
#   usage: tests/npm-install.sh SOURCE DIRECTORY
set -eu
mkdir -p "$2"
cp "$1"/* "$2"
cd "$2"
rm -f skipped
if ! command -v npm >/dev/null 2>&1; then
    echo 'npm is not installed' >skipped
elif cmp -s package-lock.json .installed || npm ci --prefer-offline --ignore-scripts --no-audit \
    --no-fund --fetch-retries=1 --fetch-retry-mintimeout=1000 >npm.log 2>&1; then
    cp package-lock.json .installed
else
    printf 'npm ci failed: %s\n' "$(grep -m 1 -i 'npm err' npm.log || tail -n 1 npm.log)" >skipped
fi
touch .tried
