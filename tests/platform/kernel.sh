#!/bin/bash
# Runs test programs on Debian's stock kernel in a QEMU virtual machine. The guest sees the host's
# files through an overlay in memory, so everything that the tests write is discarded.
# usage: tests/platform/kernel.sh DIRECTORY PROGRAM...
# DIRECTORY caches the kernel. The script needs root and the package group "kernel" (.ci/packages.txt).
#   KERNEL_PACKAGE  selects another kernel, such as linux-image-6.12.9+bpo-amd64.
#   KERNEL_ACCEL    can be kvm, which is faster. It is not the default, because nested KVM may fail to boot.
#   KERNEL_JOBS     sets the number of parallel tests (default 2).
#   KERNEL_SECONDS  sets the timeout in seconds (default 3600).
set -euo pipefail
fail() { echo "kernel: $*" >&2; exit 1; }
[ $# -ge 2 ] || fail 'usage: kernel.sh DIRECTORY PROGRAM...'
mkdir -p "$1"
directory=$(cd "$1" && pwd) tree=$PWD
shift
[ "$(id -u)" = 0 ] || fail 'must run as root, because the guest needs to read all files of the host'
[ "$(uname -m)" = x86_64 ] || fail "emulates x86_64 only, and this is $(uname -m)"
for program in qemu-system-x86_64 busybox cpio depmod apt-get; do
    command -v "$program" >/dev/null || fail "there is no $program: .ci/deps kernel installs it"
done

# The default is the kernel on which Debian's metapackage depends.
package=${KERNEL_PACKAGE:-$(apt-cache depends linux-image-amd64 | awk '/Depends: linux-image-/ { print $2; exit }')}
[ -n "$package" ] || fail 'apt knows no linux-image-amd64: run apt-get update'
image=$directory/$package
if [ ! -e "$image/complete" ]; then
    rm -rf "$image"
    mkdir "$image"
    (cd "$image" && apt-get -qq -o APT::Sandbox::User=root download "$package" >/dev/null) ||
        fail "apt has no package $package; its list may be old: apt-get update"
    dpkg-deb --extract "$image"/*.deb "$image"
    rm "$image"/*.deb
    # With a merged /usr, a package may use either /lib or /usr/lib.
    [ -d "$image/lib" ] || ln -s usr/lib "$image/lib"
    depmod -b "$image" "$(ls "$image/lib/modules")"
    touch "$image/complete"
fi
version=$(ls "$image/lib/modules")

# The initramfs contains the job and the modules that are needed to mount the host's files.
initramfs=$(mktemp -d)
trap 'rm -rf "$initramfs"' EXIT
mkdir "$initramfs"/{proc,sys,dev,files,memory,root}
cp "$(command -v busybox)" "$initramfs/busybox"
for module in virtio_pci 9pnet_virtio 9p overlay; do
    modprobe -d "$image" -S "$version" --show-depends "$module" | awk '$1 == "insmod" { print $2 }'
done | awk '!seen[$0]++' >"$initramfs/modules"
xargs cp -t "$initramfs" <"$initramfs/modules"
sed -i 's,.*/,,' "$initramfs/modules"
cat >"$initramfs/init" <<'INIT'
#!/busybox sh
/busybox mkdir /bin
/busybox --install -s /bin
export PATH=/bin
mount -t proc proc /proc
mount -t sysfs sys /sys
mount -t devtmpfs dev /dev
while read -r module; do insmod "/$module"; done </modules
mount -t 9p -o ro,trans=virtio,version=9p2000.L,cache=loose,msize=512000 files /files
mount -t tmpfs memory /memory
mkdir /memory/new /memory/work
mount -t overlay -o lowerdir=/files,upperdir=/memory/new,workdir=/memory/work root /root
for directory in proc sys dev; do mount --move "/$directory" "/root/$directory"; done
cp /job /root/job
exec switch_root /root /bin/bash /job
INIT
chmod +x "$initramfs/init"
# Test output goes to the second serial port. The first carries the console and the exit status.
cat >"$initramfs/job" <<JOB
export PATH=$(printf %q "$PATH") HOME=/root TMPDIR=/tmp
export SEVER_EMULATED=1 # Tests wait longer for the programs that they start.
export SEVER_BIN_DIR=$(printf %q "${SEVER_BIN_DIR-}") SEVER_SOURCE_DIR=$(printf %q "${SEVER_SOURCE_DIR-}")
mkdir -p /dev/pts /dev/shm /lib/modules
ln -s /proc/self/fd /dev/fd
ln -s fd/0 /dev/stdin; ln -s fd/1 /dev/stdout; ln -s fd/2 /dev/stderr
mount -t devpts devpts /dev/pts
for directory in /dev/shm /run; do mount -t tmpfs tmpfs "\$directory"; done
mount -t cgroup2 cgroup2 /sys/fs/cgroup
mount --bind $(printf %q "$image/lib/modules") /lib/modules
ip link set lo up
stty -F /dev/ttyS1 raw
cd $(printf %q "$tree")
tests/run.sh -j ${KERNEL_JOBS:-2} -t 900 -l 'Linux $version'$(printf ' %q' "$@") >/dev/ttyS1 2>&1 </dev/null
echo "ended with status \$?" >/dev/ttyS0
sync
echo o >/proc/sysrq-trigger
read -r _ </dev/ttyS0
JOB
(cd "$initramfs" && find . | cpio --quiet -o -H newc) >"$directory/initramfs.cpio"

console=$directory/console.log
: >"$console" # Discard the previous run's exit status.
echo "kernel: $# programs on Linux $version, which takes minutes; its console is $console" >&2
timeout "${KERNEL_SECONDS:-3600}" qemu-system-x86_64 -accel "${KERNEL_ACCEL:-tcg,thread=multi}" -cpu max \
    -smp 2 -m 3072 -nodefaults -display none -no-reboot -serial "file:$console" -serial stdio \
    -kernel "$image/boot/vmlinuz-$version" -initrd "$directory/initramfs.cpio" \
    -append 'console=ttyS0 quiet panic=-1' \
    -virtfs local,path=/,mount_tag=files,security_model=none,readonly=on,multidevs=remap \
    </dev/null 2>"$directory/qemu.log" || :
status=$(sed -n 's/^ended with status \([0-9]*\).*/\1/p' "$console" | tail -1)
[ -n "$status" ] || { tail -n 5 "$directory/qemu.log" "$console" >&2; fail "the guest did not finish"; }
exit "$status"
