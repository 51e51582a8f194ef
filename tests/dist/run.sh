#!/bin/bash
# Runs checks.sh as an ordinary user on minimal Debian systems without a network. debootstrap
# creates each system once in DIRECTORY, from DEBIAN_MIRROR if that is set. SERVER is a statically
# linked raftkv, whose failure on the first system must repeat on the others.
#   usage: tests/dist/run.sh ARCHIVE SERVER DIRECTORY SUITE...
set -euo pipefail
archive=$(realpath "$1") server=$2 systems=$(realpath -m "$3") here=$(dirname "$(realpath "$0")")
shift 3
[ "$(id -u)" = 0 ] || { echo 'test-dist: only root can create the systems' >&2; exit 1; }
umask 022

create() { # SUITE ROOT
    echo "test-dist: creating $2"
    rm -rf --one-file-system "$2.partial"
    unshare --mount debootstrap --variant=minbase "$1" "$2.partial" \
        ${DEBIAN_MIRROR:+"$DEBIAN_MIRROR"} >"$2.log" 2>&1 || { tail "$2.log" >&2; exit 1; }
    mv "$2.partial" "$2"
}

# This uses pivot_root, because the kernel refuses to create user namespaces after chroot.
enter() { # ROOT SHARED FILE...
    ip link set lo up
    mount --bind "$1" "$1"
    cd "$1"
    [ -e etc/hosts ] || echo '127.0.0.1 localhost' >etc/hosts # Debian's installer writes this.
    mount -t proc proc proc
    mount -t sysfs sysfs sys
    mount -t tmpfs tmpfs tmp
    for directory in dev run home; do mount -t tmpfs -o mode=755 tmpfs $directory; done
    # The devices get the permissions that Debian's udev gives them.
    cp -a --parents /dev/{null,zero,random,urandom,fuse,net/tun,fd,stdin,stdout,stderr} .
    find dev -type c -exec chmod 666 {} +
    mkdir -m 1777 dev/shm
    install -d -m 700 -o 1000 -g 1000 home/user
    install -m 644 "${@:3}" home/user
    mkdir home/shared
    mount --bind "$2" home/shared
    pivot_root . mnt
    umount -l /mnt
    cd /home/user
    exec env -i HOME=/home/user PATH=/usr/bin:/bin \
        setpriv --reuid=1000 --regid=1000 --clear-groups bash checks.sh
}
export -f enter

mkdir -p "$systems"
shared=$(mktemp -d)
trap 'rm -rf "$shared"' EXIT
install "$server" "$shared/server"
chown -R 1000:1000 "$shared"
for suite; do
    [ -d "$systems/$suite" ] || create "$suite" "$systems/$suite"
    unshare --mount --net --pid --kill-child bash -euc 'enter "$@"' - \
        "$systems/$suite" "$shared" "$archive" "$archive.sha256" "$here/checks.sh"
done
echo 'make test-dist: all checks passed'
