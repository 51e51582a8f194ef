/* Lists the doctor's checks, each with its probe and the consequences of either outcome. */
#include "proxy/daemon/doctor.h"

#include <stdio.h>
#include <string.h>

#include "proxy/base/subordinate.h"
#include "proxy/clock/clock_machine.h"
#include "proxy/daemon/doctor_probes.h"
#include "proxy/lab/advice.h"
#include "proxy/wire/lab_disk.h"

struct check {
    const char *name;
    bool needed;
    doctor_probe probe;
    const char *means;   /* the consequence if the check passes */
    const char *lacking; /* the consequence if it fails */
    const char *advice;
};

static const struct check checks[] = {
    {"open files", true, doctor_open_files, "each connection uses two file descriptors",
     "new connections will soon wait without being accepted",
     "start severd with a higher limit: ulimit -n 20000, or LimitNOFILE= in its service unit"},
    {"memory", true, doctor_memory, "memory limits how much data can be in flight",
     "under load, the kernel may kill severd or a node",
     "free some memory, or start severd with fewer --workers"},
    {"cores", false, doctor_cores, "each worker has its own core",
     "workers compete for cores, so timers fire late",
     "set --workers to at most the number of cores, or omit it"},
    {"epoll_pwait2", false, doctor_epoll, "one system call waits with nanosecond precision",
     "severd uses a timerfd instead, which costs one more system call per iteration",
     "upgrade to Linux 5.11 or newer"},
    {"timer slack", false, doctor_timer_slack, "timers are as precise as the kernel allows",
     "each wait can be up to 50 us too long", "allow severd to call prctl(PR_SET_TIMERSLACK)"},
    {"timer lateness", false, doctor_timer_lateness, "injected latency can be this much too long",
     "injected latency is longer than requested",
     "reduce the machine's load or add cores; severctl status shows the lateness under load"},
    {"clock reading", false, doctor_clock_reading, "programs read the clock without a system call",
     "reading the clock is slow, which slows down severd and every node",
     "select tsc or kvm-clock in /sys/devices/system/clocksource, if this machine has one of them"},
    {"clock library", false, doctor_clock_library, "programs can be started under a node's clock",
     "clock skew is not available",
     "install libsever-clock.so in ../lib or ../lib/sever, relative to severd"},
    {"replaced vDSO", false, doctor_vdso, "clock skew also affects static and Go programs",
     "static and Go programs keep the true time",
     MACHINE_ARCHITECTURE ? "allow ptrace and seccomp: in the container's profile, and with sysctl "
                            "-w kernel.yama.ptrace_scope=0"
                          : "use an x86-64 machine to skew the clocks of static and Go programs"},
    {"clock pages", false, doctor_clock_page, "programs read their node's clock from these files",
     "nodes cannot be added", "start severd with a --run-dir that it can write to"},
    {"socket filters", false, doctor_filters,
     "partitions and packet loss drop segments on TCP routes (except with --stall-only)",
     "on a TCP route, a partition only stalls connections and packet loss has no effect",
     "start severd with CAP_NET_ADMIN in its network namespace (as root, in a user namespace, or "
     "with docker run --cap-add NET_ADMIN)"},
    {"filter loading", false, doctor_filter_loading,
     "attaching a filter to a socket takes about 1 us",
     "where filters are allowed, attaching one takes about 12 us, or 40 us for packet loss",
     "give severd CAP_BPF and CAP_NET_ADMIN outside a user namespace"},
    {"raw ICMP", false, doctor_raw_icmp, "reject answers a datagram with ICMP port unreachable",
     "reject drops datagrams without an ICMP reply", "start severd with CAP_NET_RAW"},
    {"congestion control", false, doctor_congestion, "packet loss slows TCP down as expected",
     "BBR barely slows down under packet loss, so it stays much faster than cubic",
     "run sysctl -w net.ipv4.tcp_congestion_control=cubic, or select what you use in production"},
    {"IPv6 loopback", false, doctor_ipv6, "routes can listen on ::1", "routes cannot listen on ::1",
     "run sysctl -w net.ipv6.conf.lo.disable_ipv6=0, or ip link set lo up"},
    {"SO_REUSEPORT", false, doctor_reuse_port, "routes can be spread over the workers",
     "routes cannot be spread over the workers", "upgrade to Linux 3.9 or newer"},
    {"namespaces", false, doctor_namespaces, "lab nodes can have their own network namespaces",
     "labs are not available: severctl lab up will fail",
     "use a kernel with CONFIG_NET_NS and CONFIG_USER_NS"},
    {"veth", false, doctor_veth, "lab nodes can have network devices",
     "labs are not available: severctl lab up will fail",
     "run modprobe veth as root (on the host, if severd is in a container), or use a kernel with "
     "CONFIG_VETH"},
    {"packet sockets", false, doctor_packet, "severd can send and receive the packets of lab nodes",
     "labs are not available: severctl lab up will fail", "use a kernel with CONFIG_PACKET"},
    {"receive queues", false, doctor_receive_queue,
     "labs queue large packets in sockets, which is the faster method",
     "labs queue large packets in ring buffers, which is slower",
     "run sysctl -w net.core.rmem_max=1048576, or start severd as root"},
    {"disk faults", false, doctor_disks, "sever can inject power loss and disk faults",
     "sever refuses experiments that have power loss or disk faults", LAB_DISK_ADVICE},
    {"sch_netem", false, doctor_netem, "severd does not use it", "", ""},
    {"adopt by eBPF", false, doctor_adopt_ebpf,
     "containers with any Ethernet device can be adopted",
     "containers can be adopted only with nftables", "start severd as root on Linux 6.6 or newer"},
    {"adopt by nftables", false, doctor_adopt_nftables,
     "containers with a veth device can be adopted, including your rootless ones",
     "containers can be adopted only with eBPF",
     "use Linux 5.12 or newer with namespaces and netdev nftables, and run modprobe nft_fwd_netdev "
     "as root; a container also needs the capabilities SYS_ADMIN and NET_ADMIN"},
    {"container engines", false, doctor_runtimes, "containers can be adopted by name",
     "only PIDs and namespaces can be adopted",
     "start severd with DOCKER_HOST=unix://PATH, or with podman in its PATH"},
    {"image tools", false, doctor_image_tools,
     "sever fetches container images with the first that works",
     "sever can run only the images in its cache", "install skopeo and umoci, Docker, or Podman"},
    {"subordinate IDs", false, doctor_subordinate_ids, "images can have users other than root",
     "chown, gosu and USER fail in images", SUBORDINATE_ADVICE},
};
#define CHECK_COUNT (sizeof(checks) / sizeof(checks[0]))
_Static_assert(CHECK_COUNT <= API_CHECKS_MAX, "all checks must fit into the response");
_Static_assert((int)ADVICE_MAX <= (int)API_CHECK_ADVICE_MAX, "the advice for labs must fit");

bool doctor_report(char *found, const char *what, int result)
{
    snprintf(found, API_CHECK_FOUND_MAX, "%s%s%s", what, result ? ": " : "",
             result ? strerror(-result) : "");
    return result == 0;
}

size_t doctor_examine(const struct doctor_options *options, struct api_check out[])
{
    struct doctor doctor = {.options = options};
    struct advice_facts facts;
    advice_observe(&facts);
    doctor_try_lab(&doctor.lab);
    for (size_t i = 0; i < CHECK_COUNT; i++) {
        out[i] = (struct api_check){.name = checks[i].name, .needed = checks[i].needed};
        out[i].ok = checks[i].probe(&doctor, out[i].found);
        out[i].means = out[i].ok ? checks[i].means : checks[i].lacking;
        if (out[i].ok)
            continue;
        int refusal = doctor_lab_refusal(&doctor.lab, checks[i].probe);
        if (refusal)
            advice_write(&facts, refusal, out[i].advice, sizeof(out[i].advice));
        else
            snprintf(out[i].advice, sizeof(out[i].advice), "%s", checks[i].advice);
    }
    return CHECK_COUNT;
}
