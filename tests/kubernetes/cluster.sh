#!/bin/bash
# Runs a real Kubernetes cluster with two hosts on this machine. It needs root and cgroup v1.
#
#   cluster.sh up                  installs the programs if necessary, and starts the cluster
#   cluster.sh down                stops it, and keeps its logs until the next start
#   cluster.sh run COMMAND...      runs a command in the control plane's network, with kubectl set up
#   cluster.sh on HOST COMMAND...  runs a command on the host h1 or h2, which has ctr and iptables
#   cluster.sh load ARCHIVE        loads an image archive into both hosts
#   cluster.sh image NAME FILE...  loads an image that has a shell, these programs and their libraries
#   cluster.sh usage               prints the CPU time and the memory of the cluster
#
# For example, `cluster.sh image sever:latest build/bin/*` is a quick substitute for `make image`.
# Pods are attached to a bridge, except in namespaces whose names end in "-routed".
#
# SEVER_CLUSTER_DIR (build/kubernetes/cluster) holds the cluster's state and logs, and
# SEVER_CLUSTER_TOOLS (build/kubernetes/tools) holds the programs. SEVER_CLUSTER_PROXY is the mode of
# kube-proxy, iptables or nftables.
#
# The cluster has its own network, with no route out of it. The control plane is 198.51.100.1, host N
# is 198.51.100.1N, its pods are in 10.244.N.0/24, and Services are in 10.96.0.0/16. Everything runs
# below one PID namespace, so killing its first process ends the cluster. machine.sh is that process.
#
# `make test-kubernetes` needs Debian and micromamba, builds the guest kernel, takes about 20 more
# minutes, and ignores your kubeconfig. CASES=replaced selects tests by name.
set -Eeuo pipefail
HERE=$(dirname "$(realpath "$0")")
STATE=$(realpath -m "${SEVER_CLUSTER_DIR:-$HERE/../../build/kubernetes/cluster}")
TOOLS=$(realpath -m "${SEVER_CLUSTER_TOOLS:-$HERE/../../build/kubernetes/tools}")
# shellcheck source=tests/kubernetes/common.sh
. "$HERE/common.sh"
KUBERNETES_VERSION=1.34
CLUSTER_PATH=$TOOLS/conda/bin:$TOOLS/debian/usr/bin:$TOOLS/debian/usr/sbin:/usr/sbin:/usr/bin:/sbin:/bin
ENVIRONMENT=(env -i "PATH=$CLUSTER_PATH" "STATE=$STATE" "TOOLS=$TOOLS" "KUBECONFIG=$STATE/admin.conf"
    SEVER_VERBOSE=1 "HOME=$STATE" TMPDIR=/run XDG_RUNTIME_DIR=/run "PROXY_MODE=${SEVER_CLUSTER_PROXY:-iptables}")

# Prints the PID of the cluster's first process, unless another process has that number by now.
first_process() {
    local pid
    pid=$(cat "$STATE/pid" 2>/dev/null) && grep -qzxF "STATE=$STATE" "/proc/$pid/environ" 2>/dev/null && echo "$pid"
}
require_cluster() { first_process || die "no cluster is running in $STATE. Start one with: $0 up"; }

check_machine() {
    local program
    [[ $STATE != /var/* && $TOOLS != /var/* ]] || die "the machines of the cluster have their own /var. Use a checkout outside /var."
    [ "$(id -u)" = 0 ] || die "the cluster needs root, because it creates namespaces, mounts and cgroups."
    [ -e /sys/fs/cgroup/memory/cgroup.procs ] || die "the cluster needs cgroup v1, which this machine does not use." \
        "Boot a virtual machine with systemd.unified_cgroup_hierarchy=0."
    for program in busybox ip iptables nft nsenter openssl unshare; do
        PATH=$CLUSTER_PATH command -v $program >/dev/null || die "$program is missing. Run: .ci/deps kubernetes"
    done
    unshare --net --mount --pid --fork true || die "this machine does not let root create namespaces."
    [[ ${SEVER_CLUSTER_PROXY:-iptables} =~ ^(iptables|nftables)$ ]] || die "SEVER_CLUSTER_PROXY must be iptables or nftables."
}

# Debian's packages are only unpacked, because installing containerd would start a daemon.
install_tools() {
    local package
    command -v apt-get >/dev/null || die "containerd comes from Debian's packages, and this machine has no apt-get."
    command -v micromamba >/dev/null || die "Kubernetes comes from conda-forge. Install micromamba, and try again."
    echo "Installing Kubernetes $KUBERNETES_VERSION and containerd in $TOOLS."
    mkdir -p "$TOOLS/debian" && cd "$TOOLS"
    apt-get -qq -o APT::Sandbox::User=root download containerd runc containernetworking-plugins ||
        die "the download failed. Run apt-get update, and try again."
    for package in ./*.deb; do dpkg -x "$package" debian && rm "$package"; done
    [ -x conda/bin/coredns ] || micromamba create -q -y -p "$TOOLS/conda" --override-channels -c conda-forge \
        kubernetes-{server,node,client}=$KUBERNETES_VERSION etcd coredns
    touch complete
}

# Writes an image archive to standard output. The arguments are its name and its programs.
pack() (
    name=$1 work=$(mktemp -d)
    shift
    trap 'rm -rf "$work"' EXIT
    umask 022
    mkdir -p "$work"/root/{bin,usr/bin} && mkdir -m 1777 "$work/root/tmp"
    cp "$(command -v busybox)" "$work/root/bin"
    for applet in $(busybox --list | grep -vx busybox); do ln -s busybox "$work/root/bin/$applet"; done
    if [ $# != 0 ]; then
        cp -L "$@" "$work/root/usr/bin"
        { LD_LIBRARY_PATH=/lib/$(uname -m)-linux-gnu ldd "$@" 2>/dev/null || :; } |
            awk '/^\t/ { for (i = 1; i <= NF; i++) if ($i ~ /^\//) print $i }' | sort -u |
            xargs -r cp -L --parents -t "$work/root"
    fi
    cd "$work"
    tar -C root --owner=0 --group=0 -cf layer.tar .
    cat >config.json <<END
{"architecture": "$(dpkg --print-architecture)", "os": "linux",
 "config": {"Env": ["PATH=/usr/bin:/bin"], "Cmd": ["sleep", "infinity"]},
 "rootfs": {"type": "layers", "diff_ids": ["sha256:$(openssl dgst -sha256 -r layer.tar | cut -c-64)"]}}
END
    echo "[{\"Config\": \"config.json\", \"Layers\": [\"layer.tar\"], \"RepoTags\": [\"$name\"]}]" >manifest.json
    tar -cf - config.json layer.tar manifest.json
)

create_credentials() {
    local key=(-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 30) user token
    cd "$STATE"
    openssl req -x509 "${key[@]}" -subj /CN=sever-test -keyout ca.key -out ca.crt -addext keyUsage=keyCertSign
    openssl req -x509 "${key[@]}" -subj /CN=apiserver -CA ca.crt -CAkey ca.key -keyout api.key -out api.crt \
        -addext basicConstraints=CA:FALSE -addext "subjectAltName=IP:$NETWORK.1,IP:10.96.0.1,DNS:kubernetes.default.svc"
    openssl ecparam -name prime256v1 -genkey -noout -out accounts.key
    for user in admin "${HOSTS[@]}"; do
        token=$(openssl rand -hex 16)
        case $user in
        admin) echo "$token,admin,admin,system:masters" ;;
        *) echo "$token,system:node:$user,$user,system:nodes" ;;
        esac >>tokens.csv
        cat >"$user.conf" <<END
apiVersion: v1
kind: Config
current-context: sever-test
contexts: [{name: sever-test, context: {cluster: sever-test, user: $user}}]
clusters: [{name: sever-test, cluster: {server: "https://$NETWORK.1:6443", certificate-authority: "$STATE/ca.crt"}}]
users: [{name: $user, user: {token: "$token"}}]
END
    done
}

# Creates a subtree below the caller's cgroup in each hierarchy, with one group for each machine.
create_cgroups() {
    local controller path top group file
    while IFS=: read -r _ controller path; do
        controller=${controller#name=}
        [ -n "$controller" ] || continue
        top=/sys/fs/cgroup/$controller${path%/}/sever-cluster-$$
        echo "$controller $top" >>"$STATE/cgroups"
        for group in "" control "${HOSTS[@]}"; do
            mkdir "$top/$group"
            [ "$controller" = cpuset ] || continue
            for file in cpuset.cpus cpuset.mems; do cat "$top/$group/../$file" >"$top/$group/$file"; done
        done
        # On a busy machine, the whole cluster would otherwise get as much CPU time as one process.
        [ ! -e "$top/cpu.shares" ] || echo 8192 >"$top/cpu.shares"
    done </proc/self/cgroup
}

up() {
    local host
    check_machine
    ! first_process >/dev/null || die "a cluster is already running in $STATE."
    [ -e "$STATE/admin.conf" ] || [ -z "$(ls -A "$STATE" 2>/dev/null)" ] ||
        die "$STATE contains other files. Set SEVER_CLUSTER_DIR to an empty directory."
    [ -e "$TOOLS/complete" ] || (install_tools)
    down
    SECONDS=0
    rm -rf "$STATE" && mkdir -p "$STATE/log" && chmod 700 "$STATE"
    trap down EXIT
    (create_credentials) 2>"$STATE/log/openssl.log"
    create_cgroups
    pack busybox:latest >"$STATE/busybox.tar"
    setsid "${ENVIRONMENT[@]}" unshare --net --mount --uts --ipc --pid --fork --mount-proc "$HERE/machine.sh" control \
        </dev/null >"$STATE/log/control.log" 2>&1 &
    await 10 child_of $!
    child_of $! >"$STATE/pid"
    await 180 sh -c '[ -e "$1" ] || ! kill -0 "$2"' - "$STATE/api-ready" $!
    first_process >/dev/null || die "the control plane did not start: $(cat "$STATE/log/control.log")"
    for host in "${HOSTS[@]}"; do await 120 run kubectl wait --for condition=Ready "node/$host"; done
    image coredns:latest "$TOOLS/conda/bin/coredns"
    await 60 run kubectl get serviceaccount default
    run kubectl apply -f "$HERE/dns.yaml" >/dev/null
    run kubectl -n kube-system wait --for condition=Ready pod/dns --timeout 120s >/dev/null
    echo "The cluster started in $SECONDS s. Its logs are in $STATE/log."
    trap - EXIT
}

down() {
    local pid controller top
    if pid=$(first_process); then kill -9 "$pid"; fi
    [ -e "$STATE/cgroups" ] || return 0
    while read -r controller top; do # A frozen process cannot die.
        [ "$controller" = freezer ] && [ -d "$top" ] || continue
        find "$top" -name freezer.state -exec sh -c 'echo THAWED >"$1"' - {} \;
    done <"$STATE/cgroups"
    while read -r _ top; do
        [ ! -d "$top" ] || await 60 find "$top" -depth -type d -exec rmdir {} +
    done <"$STATE/cgroups"
    rm -rf "$STATE/cgroups" "$STATE/pid" "$STATE"/*/var/lib
}

# The command keeps the caller's files and processes. Only its network is the cluster's.
run() {
    local pid
    pid=$(require_cluster) || exit
    ${replace:-} nsenter -t "$pid" --net env "PATH=$TOOLS/conda/bin:$PATH" "KUBECONFIG=$STATE/admin.conf" \
        "KUBECACHEDIR=$STATE/cache" no_proxy='*' NO_PROXY='*' "$@"
}

on() {
    local pid host=${1:-}
    pid=$(require_cluster) || exit
    [[ " ${HOSTS[*]} " = *" $host "* ]] || die "the hosts are ${HOSTS[*]}, and not '$host'."
    shift
    nsenter -t "$pid" --mount --pid "${ENVIRONMENT[@]}" \
        nsenter -t "$(cat "$STATE/$host/pid")" --mount --net --pid --uts --ipc --cgroup "$@"
}

load() {
    local host
    for host in "${HOSTS[@]}"; do on "$host" ctr -n k8s.io images import - <"$1" >/dev/null; done
}

image() {
    local archive=$STATE/image-$$.tar
    [[ ${1:-} = ?*:?* ]] || die "expected the image's name and tag, such as sever:latest."
    require_cluster >/dev/null
    pack "$@" >"$archive"
    load "$archive"
    rm "$archive"
}

usage() {
    local cpu memory machine
    require_cluster >/dev/null
    cpu=$(awk '$1 ~ /cpuacct/ { print $2 }' "$STATE/cgroups")
    memory=$(awk '$1 == "memory" { print $2 }' "$STATE/cgroups")
    for machine in control "${HOSTS[@]}"; do
        awk -v machine="$machine" 'NR == 1 { cpu = $1 / 1e9 }
            $1 == "total_rss" { printf "%s: %.0f s of CPU time, %d MiB\n", machine, cpu, $2 / 2^20 }' \
            "$cpu/$machine/cpuacct.usage" "$memory/$machine/memory.stat"
    done
}

case ${1:-} in
up | down | on | load | image | usage) "$@" ;;
run) shift && replace='exec' run "$@" ;; # The command takes over this process, so that signals reach it.
*) sed -n '2,17s/^# \?//p' "$0" >&2 && exit 2 ;;
esac
