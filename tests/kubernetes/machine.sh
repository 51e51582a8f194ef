#!/bin/bash
# This is the first process of each machine of the test cluster: the control plane, h1 and h2.
# cluster.sh starts it in new namespaces.
#
# Inside, the real machine's files, /sys and /proc/sys (except net) are read-only, and each host sees
# only its own cgroups. A privileged pod could undo that, so do not run one.
set -Eeuo pipefail
trap 'echo "machine.sh: line $LINENO failed" >&2' ERR
# shellcheck source=tests/kubernetes/common.sh
. "$(dirname "$0")/common.sh"
[ $$ = 1 ] || die "this script must be the first process of a PID namespace. Use cluster.sh."

start() { "$@" </dev/null >"$STATE/log/$machine-$1.log" 2>&1 & }
reap_orphans() { while :; do sleep infinity & wait $! || :; done; }
join_cgroups() { while read -r _ top; do echo 0 >"$top/$machine/cgroup.procs"; done <"$STATE/cgroups"; }

# Afterwards, only the state directory, /run, /var and this machine's cgroups can be written.
seal() {
    local controller top path setting
    hostname "$machine"
    mount -t tmpfs tmpfs /run
    mkdir -p /run/cgroup "$STATE/$machine/var/"{lib,log,tmp} && ln -sfn /run "$STATE/$machine/var/run"
    mount -t tmpfs tmpfs /run/cgroup
    while read -r controller top; do
        mkdir "/run/cgroup/$controller" && mount --bind "$top/$machine" "/run/cgroup/$controller"
    done <"$STATE/cgroups"
    umount -l /sys
    mount -t sysfs -o ro sysfs /sys
    mount --move /run/cgroup /sys/fs/cgroup
    mount --bind "$STATE/$machine/var" /var
    for path in /proc/sys /proc/sys/net; do mount --bind $path $path; done
    # kubelet would change these settings of the real machine, so it gets copies with the values it wants.
    for setting in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \
        kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
        path=$(mktemp -p /run)
        echo "${setting#*=}" >"$path"
        mount --bind "$path" "/proc/sys/${setting%=*}"
    done
    mount --bind /dev/null /dev/kmsg
    mount --bind /dev/null /etc/resolv.conf
    mount -t tmpfs tmpfs /dev/shm
    for path in / /dev /proc/sys; do mount -o remount,bind,ro $path; done
    cd "$STATE/$machine"
    ip link set lo up
}

control_plane() {
    local host
    join_cgroups
    mount --bind "$STATE" "$STATE"
    ip link add br0 type bridge && ip address add $NETWORK.1/24 dev br0 && ip link set br0 up
    for host in "${HOSTS[@]}"; do
        mkdir "$STATE/$host"
        unshare --net --mount --uts --ipc --pid --fork --mount-proc "$0" "$host" >"$STATE/log/$host.log" 2>&1 &
        await 10 child_of $!
        child_of $! >"$STATE/$host/pid"
        ip link add "$host" master br0 up type veth peer name eth0 netns "$(cat "$STATE/$host/pid")"
        ip route add "10.244.${host#h}.0/24" via "$NETWORK.1${host#h}"
    done
    seal
    start etcd --data-dir /run/etcd --listen-client-urls http://127.0.0.1:2379 --advertise-client-urls http://127.0.0.1:2379
    # The WatchList feature needs a newer etcd than conda-forge has.
    start kube-apiserver --etcd-servers http://127.0.0.1:2379 --feature-gates WatchList=false \
        --bind-address $NETWORK.1 --advertise-address $NETWORK.1 --service-cluster-ip-range 10.96.0.0/16 \
        --tls-cert-file "$STATE/api.crt" --tls-private-key-file "$STATE/api.key" \
        --token-auth-file "$STATE/tokens.csv" --authorization-mode Node,RBAC \
        --service-account-issuer https://kubernetes.default.svc --service-account-key-file "$STATE/accounts.key" \
        --service-account-signing-key-file "$STATE/accounts.key" --kubelet-preferred-address-types InternalIP \
        --kubelet-client-certificate "$STATE/api.crt" --kubelet-client-key "$STATE/api.key"
    await 170 kubectl get --raw /readyz
    touch "$STATE/api-ready"
    start kube-controller-manager --kubeconfig "$KUBECONFIG" --leader-elect=false --secure-port 0 \
        --root-ca-file "$STATE/ca.crt" --service-account-private-key-file "$STATE/accounts.key" \
        --flex-volume-plugin-dir /run/flex
    start kube-scheduler --kubeconfig "$KUBECONFIG" --leader-elect=false --secure-port 0
    reap_orphans
}

# The network plugin passes each pod on to the bridge plugin or to ptp, which routes as Calico does.
# Each has one half of the host's addresses.
configure_pod_network() {
    mkdir -p cni/bin /run/netns
    ln -s "$TOOLS"/debian/usr/lib/cni/* cni/bin
    echo '{"cniVersion": "1.0.0", "name": "pods", "plugins": [{"type": "by-namespace"}]}' >cni/pods.conflist
    cat >cni/bin/by-namespace <<END
#!/bin/sh
namespace=\${CNI_ARGS#*K8S_POD_NAMESPACE=}
case \${namespace%%;*} in
*-routed) plugin=ptp first=128 ;;
*) plugin=bridge first=0 ;;
esac
echo '{"cniVersion": "1.0.0", "name": "'\$plugin'", "type": "'\$plugin'", "isGateway": true, "hairpinMode": true,
  "ipam": {"type": "host-local", "subnet": "10.244.${machine#h}.'\$first'/25", "routes": [{"dst": "0.0.0.0/0"}]}}' |
    "$PWD/cni/bin/\$plugin"
END
    chmod +x cni/bin/by-namespace
}

configure_daemons() {
    # kind runs a hook in each new container. The runtime handler "hooked" has a slow one.
    ctr oci spec | sed '1a"hooks": {"createContainer": [{"path": "/bin/sleep", "args": ["sleep", "1"]}]},' >hooked.json
    cat >containerd.toml <<END
version = 2
disabled_plugins = ["io.containerd.snapshotter.v1.aufs", "io.containerd.snapshotter.v1.btrfs",
  "io.containerd.snapshotter.v1.zfs", "io.containerd.snapshotter.v1.devmapper", "io.containerd.internal.v1.opt"]
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "busybox:latest"
restrict_oom_score_adj = true # Lowering the score would need CAP_SYS_RESOURCE.
disable_apparmor = true
cni = {bin_dir = "$PWD/cni/bin", conf_dir = "$PWD/cni"}
[plugins."io.containerd.grpc.v1.cri".containerd.runtimes]
runc = {runtime_type = "io.containerd.runc.v2"}
hooked = {runtime_type = "io.containerd.runc.v2", base_runtime_spec = "$PWD/hooked.json"}
END
    cat >kubelet.yaml <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
containerRuntimeEndpoint: unix:///run/containerd/containerd.sock
authentication: {anonymous: {enabled: false}, x509: {clientCAFile: "$STATE/ca.crt"}}
authorization: {mode: AlwaysAllow}
cgroupDriver: cgroupfs
failCgroupV1: false
failSwapOn: false
oomScoreAdj: 0
resolvConf: ""
clusterDNS: [10.96.0.10]
clusterDomain: cluster.local
volumePluginDir: /run/flex
imageGCHighThresholdPercent: 100 # A deleted image could not be pulled again.
evictionHard: {memory.available: 1Mi}
END
    cat >proxy.yaml <<END
apiVersion: kubeproxy.config.k8s.io/v1alpha1
kind: KubeProxyConfiguration
clientConnection: {kubeconfig: "$KUBECONFIG"}
mode: $PROXY_MODE
$PROXY_MODE: {minSyncPeriod: 10ms} # By default, a Service can lag a second behind its pods.
clusterCIDR: 10.244.0.0/16
oomScoreAdj: 0
conntrack: {maxPerCore: 0} # The size of the table is a setting of the real machine.
END
}

host() {
    local other address=$NETWORK.1${machine#h}
    seal
    mount --make-rshared / # unshare made the mounts private first, so nothing propagates outside.
    await 10 ip link set eth0 up
    ip address add "$address/24" dev eth0
    ip route add 10.96.0.0/16 dev eth0
    for other in "${HOSTS[@]}"; do
        [ "$other" = "$machine" ] || ip route add "10.244.${other#h}.0/24" via "$NETWORK.1${other#h}"
    done
    echo 1 >/proc/sys/net/ipv4/ip_forward
    echo 1 >/proc/sys/net/bridge/bridge-nf-call-iptables || die "the kernel module br_netfilter is not loaded."
    configure_pod_network
    configure_daemons
    start containerd --config containerd.toml
    await 60 ctr -n k8s.io images import "$STATE/busybox.tar"
    await 180 test -e "$STATE/api-ready"
    start kubelet --config kubelet.yaml --kubeconfig "$STATE/$machine.conf" --node-ip "$address"
    start kube-proxy --config proxy.yaml
    reap_orphans
}

machine=$1
if [ "$machine" = control ]; then
    control_plane
elif [ $# = 1 ]; then # The root of a cgroup namespace is the cgroup in which it is created.
    join_cgroups
    exec unshare --cgroup "$0" "$machine" joined
else
    host
fi
