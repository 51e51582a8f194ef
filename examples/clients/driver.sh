#!/bin/sh
# This is driver.py, written as a shell script. If each operation is a single command, you don't
# need a program: see questions.yaml.
ask() { redis-cli -h "$host" -p "$port" "$@" 2>&1; }
member() { rest=${line#*\""$1"\":}; printf %s "${rest%%[!0-9]*}"; } # a number from the request

host=$1 port=$2
while read -r line; do
    type=${line#*\"type\":\"} && type=${type%%\"*} said=
    case $type in
        read) said=$(ask get "k$(member key)") ;;
        write) said=$(ask set "k$(member key)" "$(member value)") ;;
        cas) said=$(ask cas "k$(member key)" "$(member from)" "$(member to)") ;;
    esac
    body="\"type\":\"${type}_ok\""
    case $type,$said in
        *NOQUORUM* | *"Connection refused"*) body='"type":"error","code":11' ;; # it had no effect
        read,*[!0-9]* | cas,*[!01]*) body='"type":"error","code":13' ;;         # the outcome is unknown
        read,*) body="$body,\"value\":${said:-null}" ;;
        cas,0) body="$body,\"swapped\":false" ;;
        write,OK | cas,1 | init,) ;;
        *) body='"type":"error","code":13' ;;
    esac
    printf '{"src":"n","dest":"c","body":{%s,"in_reply_to":%s}}\n' "$body" "$(member msg_id)"
done
