#!/bin/sh
# Prints the simulator page as one file. It replaces two marked lines with the styles and scripts.
#   usage: page.sh INDEX.html STYLE.css SCRIPT.js MODULE.wasm EXAMPLES.json
set -eu

element() { # NAME ATTRIBUTES, around standard input
    printf '<%s%s>' "$1" "$2"
    cat
    printf '</%s>\n' "$1"
}

while IFS= read -r line; do
    case $line in
    *'<!-- style -->'*) element style '' <"$2" ;;
    *'<!-- script -->'*)
        gzip -9n <"$4" | base64 -w 0 | element script ' type="text/plain" id="sim-module"'
        element script ' type="application/json" id="sim-examples"' <"$5"
        element script '' <"$3"
        ;;
    *) printf '%s\n' "$line" ;;
    esac
done <"$1"
