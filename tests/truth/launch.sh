#!/bin/sh
# Records the launch of a server at once, because Python can take seconds to start on a busy
# machine. The event has no time, so only its position in the record counts.
#   usage: launch.sh NAME DIRECTORY COMMAND...
record=${2%/*/*}/record
[ ! -e "$record" ] || printf '{"event": "launch", "node": "%s"}\n' "$1" >>"$record"
shift 2
exec "$@"
