#!/bin/bash
# Prints what a program sees in its container, and then waits for a signal.
see() { echo "seen $1: $(eval "$2" 2>&1 | tr '\n' ' ')"; }
can() { if (eval "$2") >/dev/null 2>&1; then echo "seen $1: yes"; else echo "seen $1: no"; fi; }

echo "seen arguments: $(printf '<%s>' "$@")"
see user 'id -u; id -g; id -G | tr " " "\n" | sort -u'
see directory 'pwd; stat -c "%a %u" .'
see umask umask
added_variables='PYTHONUNBUFFERED|SEVER_.*|LD_PRELOAD|ASAN_OPTIONS'
see 'added variables' 'env | grep -Ec "^($added_variables)="'
see environment 'env | grep -Ev "^(HOSTNAME|FROM_FILE|JSON|$added_variables)=" | sort'
see 'values that logs may mask' 'echo "$FROM_FILE $JSON" | md5sum'
see 'standard input' 'readlink /proc/$$/fd/0'
see 'ignored signals' 'grep SigIgn /proc/$$/status'
see whiteouts 'ls -A /etc/deleted /opt/replaced'
see modes 'stat -c "%n %a %u:%g" / /tmp /root /dev/shm /srv/* /srv/*/*'
see 'hard links' 'stat -c "%h %Y" /srv/links/*'
see 'set-user-ID program' '/srv/bin/id -u'
see 'shared files' 'cat /shared/* /settings/* /run/secrets/* 2>&1 | md5sum' # Logs mask a secret.
see devices 'cd /dev; ls -d null zero full random urandom tty ptmx pts shm fd stdin stdout stderr'
see 'shared memory' 'ls -A /dev/shm'
see 'first process' 'test $$ = 1 && echo yes'
can 'knows its name' 'env | grep -x "HOSTNAME=$(hostname)" && [ "$(cat /etc/hostname)" = "$(hostname)" ]'
can 'resolves its name' 'ip address | grep "inet $(hostname -i)/.*eth0"'
can 'has a chosen name' '[ "$(hostname)" = chosen ]'
can 'has a default route' 'ip route | grep ^default'
for name in localhost plain nickname named-container; do
    can "resolves $name" "getent hosts $name"
done
can 'resolves by DNS' 'timeout 2 nslookup -type=a plain'
for path in / /tmp /dev/shm /srv/owned /srv/volume /shared /settings /scratch; do
    can "writes in $path" "echo >$path/.new-$(hostname)"
done
can 'changes a file of the image' 'echo more >>/srv/owned/file'
can 'moves a directory of the image' 'mv /opt/replaced /opt/moved && ls /opt/moved/new'
can 'changes an owner' 'touch /tmp/file && chown 4321:4321 /tmp/file'
can 'changes its user' 'gosu nobody true'
can 'makes a pipe and links' 'cd /tmp && mkfifo pipe && touch a && ln a b && ln -s a c'
can 'locks a file' 'flock /tmp/lock true'
can 'runs a new program' 'cp /bin/busybox /tmp/true && /tmp/true'
can 'extends /etc/hosts' 'echo "127.0.0.1 extra" >>/etc/hosts'
can 'reads /etc/mtab' 'grep proc /etc/mtab && df /tmp'
can 'counts processors' 'cat /sys/devices/system/cpu/online'
can 'listens on port 80' 'httpd -p 80'
echo 'seen /dev/stdout: yes' >/dev/stdout
echo 'seen /dev/stderr: yes' >/dev/stderr
echo 'seen /proc/1/fd/1: yes' >/proc/1/fd/1
for signal in TERM INT USR1; do trap "echo seen signal: $signal; exit" $signal; done
echo finished
sleep 600 &
wait
