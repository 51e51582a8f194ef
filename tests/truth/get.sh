#!/bin/bash
# A command-line client for server.py, which starts much faster than curl.
#   usage: get.sh ADDRESS PORT PATH
exec 3<>"/dev/tcp/$1/$2" || exit
printf 'GET /%s HTTP/1.0\r\n\r\n' "$3" >&3
read -r _ status _ <&3 && read -r _ <&3 && read -r _ <&3 || exit
[ "$status" = 200 ] || { echo "HTTP $status"; exit 1; }
read -r body <&3
echo "$body"
