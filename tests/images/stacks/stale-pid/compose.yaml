# A restarted server finds its own PID in its old PID file, and refuses to start. The script stands
# in for Rails: https://github.com/zammad/zammad-docker-compose/issues/60
name: stale-pid
services:
  web:
    image: busybox
    expose: [80]
    command:
      - sh
      - -c
      - |
        # rm -f /run/server.pid
        if read -r pid </run/server.pid && kill -0 $$pid; then
          echo A server is already running
          exit 1
        fi
        echo $$$$ >/run/server.pid
        exec httpd -f
