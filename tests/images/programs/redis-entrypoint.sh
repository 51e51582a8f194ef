#!/bin/sh
# As in the official image, options and configuration files go to redis-server, which gives up root.
set -e
case $1 in -* | *.conf) set -- redis-server "$@" ;; esac
case $1:$(id -u) in
redis-server:0)
    chown -R redis .
    umask 077
    exec gosu redis "$@" ;;
esac
exec "$@"
