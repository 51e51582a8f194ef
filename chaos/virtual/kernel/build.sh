#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-only
# Builds the kernel for virtual time, unless it is cached. The results are BUILD/lib/sever-linux,
# and its notice and source in BUILD/share/sever/linux. README.md describes the variables.
#   usage: build.sh BUILD
set -euo pipefail
export LC_ALL=C
build=${1:?usage: build.sh BUILD} tarball=${LINUX_TARBALL:-}
here=$(cd "$(dirname "$0")" && pwd)
# shellcheck source=chaos/virtual/kernel/pin
. "$here/pin"
cache=$(realpath -m "${LINUX_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/sever/linux}")
advice="pass a source archive of Linux $series: make virtual LINUX_TARBALL=FILE"

say() { echo "virtual: $*" >&2; }
die() { say "$@"; exit 1; }

find_mirror() {
    {
        apt-get indextargets --format '$(REPO_URI)' 'Origin: Debian' 'Label: Debian'
        apt-get indextargets --format '$(REPO_URI)' --no-release-info | sed -n '\|/debian/$|p'
    } | sed -n 1p
}

# Extracts the pinned source archive to FILE. apt knows the proxies, and verifies the checksum.
download() { # FILE
    local helper=/usr/lib/apt/apt-helper deb=$work/apt/source.deb site
    [ -x $helper ] || die "downloading needs apt; $advice"
    mkdir "$work/apt"
    chmod -R go+rX "$work"
    [ "$(id -u)" != 0 ] || chown _apt "$work/apt" # As root, apt downloads as this user.
    for site in "${DEBIAN_MIRROR:-$(find_mirror)}" "${DEBIAN_SNAPSHOT:-$snapshot}"; do
        [ -n "$site" ] || continue
        say "downloading $package from ${site##*@}"
        rm -f "$deb"
        $helper -qq download-file "${site%/}/pool/main/l/linux/$package" "$deb" "SHA256:$sha256" ||
            continue
        dpkg-deb --fsys-tarfile "$deb" |
            tar -xO "./usr/src/linux-source-$series.tar.xz" >"$1.partial"
        mv "$1.partial" "$1"
        return
    done
    die "cannot download $package with the pinned checksum; set DEBIAN_MIRROR=URL, or $advice"
}

# The environment is fixed, so that neither Sever's make variables nor the date reach the kernel.
kernel_make() {
    env -i PATH="$PATH" TMPDIR="$work" KBUILD_BUILD_USER=sever KBUILD_BUILD_HOST=sever \
        KBUILD_BUILD_VERSION=1 KBUILD_BUILD_TIMESTAMP=1970-01-01 \
        make -s -C "$work/linux" ARCH=um "$@"
}

prepare_source() {
    local version missing
    say "unpacking $tarball"
    mkdir "$work/linux"
    tar -xf "$tarball" -C "$work/linux" --strip-components=1 --no-same-owner ||
        die "cannot unpack $tarball; it must be a tar archive, and TMPDIR needs 2 GB of space"
    version=$(kernel_make kernelversion 2>/dev/null) || die "$tarball is not Linux; $advice"
    [[ $version == "$series".* ]] || die "$tarball contains Linux $version; $advice"
    python3 "$here/apply.py" "$work/linux" "$here"/patches/*.txt >"$work/sever.diff" ||
        die "the patches do not fit Linux $version; they were written for $package"
    cp "$here"/*.h "$work/linux/arch/um/sever"
    cp "$here/config" "$work/linux/sever.config"
    kernel_make KCONFIG_ALLCONFIG=sever.config allnoconfig
    if missing=$(grep ^CONFIG "$here/config" | grep -vxFf "$work/linux/.config"); then
        die "Linux $version did not accept these options:" $missing
    fi
}

# Copies a file that never changes, as a hard link if possible.
link_or_copy() { ln -f "$1" "$2" 2>/dev/null || cp --remove-destination "$1" "$2"; }

# Creates the cache entry DIRECTORY, which appears only when it is complete.
compile() { # DIRECTORY
    local partial=$1.partial copy=cp
    work=$(mktemp -d -p "$(realpath "${TMPDIR:-/var/tmp}")")
    trap 'rm -rf "$work"' EXIT
    if [ -z "$tarball" ]; then
        tarball=$cache/${package%_all.deb}.tar.xz copy=link_or_copy
        xz --test "$tarball" 2>/dev/null || download "$tarball"
    fi
    prepare_source
    say "compiling the kernel, which takes about seven CPU minutes"
    kernel_make -j"$(nproc)" linux
    rm -rf "$partial"
    mkdir -p "$partial/source" "$partial/upstream"
    strip -o "$partial/sever-linux" "$work/linux/linux"
    $copy "$tarball" "$partial/upstream"
    cp "$work"/{sever.diff,linux/COPYING,linux/LICENSES/preferred/GPL-2.0} "$partial/source"
    (cd "$partial" && sha256sum sever-linux source/* upstream/* >sums)
    mv "$partial" "$1"
}

[ "$(uname -sm)" = 'Linux x86_64' ] || die "virtual time needs Linux on x86-64"
[ -z "$tarball" ] || [ -f "$tarball" ] || die "LINUX_TARBALL is $tarball, which is not a file"
# The kernel is linked with the C library, so machines that share a cache may need different ones.
key=$({
    getconf GNU_LIBC_VERSION || :
    cat "$here"/{build.sh,apply.py,config,pin,*.h,patches/*.txt}
} | sha256sum | cut -c 1-16)
mkdir -p "$cache" && exec 9>"$cache/lock" || die "cannot write to $cache; set LINUX_CACHE=DIRECTORY"
flock -n 9 || { say "waiting for another build in $cache"; flock 9; }
for entry in "$cache/$key"*/; do
    [ ! -d "$entry" ] || (cd "$entry" && sha256sum --check --status sums 2>/dev/null) ||
        { say "removing $entry, which is damaged"; rm -rf "$entry"; }
done
entry=$cache/$key${tarball:+-$(sha256sum <"$tarball" | cut -c 1-16)}
# A kernel from the user's archive also serves later commands that do not name the archive.
for other in "$cache/$key"-????????????????; do
    [ -n "$tarball" ] || [ -d "$cache/$key" ] || [ ! "$other" -nt "$entry" ] || entry=$other
done
[ -d "$entry" ] || compile "$entry"

source=$build/share/sever/linux
rm -rf "$source"
mkdir -p "$build/lib" "$source/upstream"
cp -r "$here"/{NOTICE,README.md,build.sh,apply.py,config,pin,*.h,patches} "$source"
cp "$entry"/source/* "$source"
link_or_copy "$entry"/upstream/* "$source/upstream"
install -C -m 755 "$entry/sever-linux" "$build/lib/sever-linux"
say "$build/lib/sever-linux is ready"
