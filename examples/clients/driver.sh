#!/bin/sh
# This is driver.py, written as a shell script. If each operation is a single command, you don't
# need a program: see questions.yaml.
call() { redis-cli -h "$host" -p "$port" "$@" 2>&1; }
member() { rest=${line#*\""$1"\":}; printf %s "${rest%%[!0-9]*}"; } # a number from the request

host=$1 port=$2
while read -r line; do
    type=${line#*\"type\":\"} && type=${type%%\"*} reply=
    case $type in
        read) reply=$(call get "k$(member key)") ;;
        write) reply=$(call set "k$(member key)" "$(member value)") ;;
        cas) reply=$(call cas "k$(member key)" "$(member from)" "$(member to)") ;;
    esac
    body="\"type\":\"${type}_ok\""
    case $type,$reply in
        *NOQUORUM* | *"Connection refused"*) body='"type":"error","code":11' ;; # it had no effect
        read,*[!0-9]* | cas,*[!01]*) body='"type":"error","code":13' ;;         # the outcome is unknown
        read,*) body="$body,\"value\":${reply:-null}" ;;
        cas,0) body="$body,\"swapped\":false" ;;
        write,OK | cas,1 | init,) ;;
        *) body='"type":"error","code":13' ;;
    esac
    printf '{"src":"n","dest":"c","body":{%s,"in_reply_to":%s}}\n' "$body" "$(member msg_id)"
done
