#!/bin/sh
# Prints the line coverage of a CONFIG=coverage build by directory.  usage: coverage.sh BUILD
set -eu
find "$1/obj/proxy" "$1/obj/ctl" "$1/obj/chaos" "$1/obj/examples" -name '*.gcda' -print0 |
    xargs -0 gcov --no-output --relative-only 2>/dev/null |
    awk -F"'" '
        /^File/ { file = $2 }
        /^Lines executed/ && file != "" {
            split($0, a, /[:%]/); split($0, b, "of "); directory = file; sub(/\/[^\/]*$/, "", directory)
            if (file ~ /\.c$/) { lines[directory] += b[2]; hit[directory] += a[2] * b[2] / 100 }
            file = ""
        }
        END { for (f in lines) printf "  %-28s %6.1f %% of %6d lines\n", f, 100 * hit[f] / lines[f], lines[f] }' |
    sort
