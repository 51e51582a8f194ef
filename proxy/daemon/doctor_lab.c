/* Probes what a lab needs, in a separate network namespace like that of a real lab.
 *
 * Theory of operation. A multithreaded process cannot enter the namespaces, so a child is cloned
 * directly into them. It runs the probe and exits, and what it created disappears with its
 * namespace. As with vfork, it shares this process's memory while this thread waits, because a copy
 * would make every page of the workers' pools fault again. It therefore writes its result directly
 * into the parent's memory, and makes only system calls. */
#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <unistd.h>

#include <linux/if_ether.h>
#include <linux/if_link.h>
#include <linux/if_packet.h>
#include <linux/netlink.h>
#include <linux/rtnetlink.h>

#include "proxy/clock/clock_filter.h"
#include "proxy/daemon/doctor_probes.h"
#include "proxy/io/child.h"
#include "proxy/lab/namespaces.h"
#include "proxy/wire/lab_disk.h"

/* This netlink request creates a veth pair with names that the kernel chooses. */
struct veth_request {
    struct nlmsghdr header;
    struct ifinfomsg link;
    struct rtattr info;
    struct rtattr kind;
    char name[8]; /* "veth", NUL, padding */
};

struct netlink_response {
    struct nlmsghdr header;
    struct nlmsgerr error;
    char more[1024];
};

[[nodiscard]]
static int try_veth(void)
{
    struct veth_request request = {
        .header = {.nlmsg_len = sizeof(request),
                   .nlmsg_type = RTM_NEWLINK,
                   .nlmsg_flags = NLM_F_REQUEST | NLM_F_ACK | NLM_F_CREATE | NLM_F_EXCL},
        .info = {.rta_len = sizeof(request.info) + sizeof(request.kind) + sizeof(request.name),
                 .rta_type = IFLA_LINKINFO},
        .kind = {.rta_len = sizeof(request.kind) + sizeof("veth"), .rta_type = IFLA_INFO_KIND},
        .name = "veth",
    };
    struct netlink_response response = {0};
    int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE);
    if (fd < 0)
        return -errno;
    int result = send(fd, &request, sizeof(request), 0) == sizeof(request) ? 0 : -errno;
    if (result == 0 && recv(fd, &response, sizeof(response), 0) < 0)
        result = -errno;
    if (result == 0)
        result = response.header.nlmsg_type == NLMSG_ERROR ? response.error.error : -EPROTO;
    close(fd);
    return result;
}

/* With PACKET_VNET_HDR, GSO packets stay whole. */
[[nodiscard]]
static int try_packet(void)
{
    int on = 1, fd = socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return -errno;
    int result = setsockopt(fd, SOL_PACKET, PACKET_VNET_HDR, &on, sizeof(on)) ? -errno : 0;
    close(fd);
    return result;
}

static int in_namespace(void *context)
{
    struct lab_outcome *outcome = context;
    outcome->mount = mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL) ? -errno : 0;
    outcome->veth = try_veth();
    outcome->packet = try_packet();
    return 0;
}

void doctor_try_lab(struct lab_outcome *outcome)
{
    int flags = CLONE_NEWNET | CLONE_NEWNS;
    *outcome = (struct lab_outcome){0};
    outcome->user_namespace = child_call(CLONE_NEWUSER | flags, in_namespace, outcome);
    /* A lab avoids a user namespace if it can, so these results replace the earlier ones. */
    outcome->network_namespace = child_call(flags, in_namespace, outcome);
}

static bool has_namespaces(const struct lab_outcome *lab)
{
    return lab->user_namespace == 0 || lab->network_namespace == 0;
}

int doctor_lab_refusal(const struct lab_outcome *lab, doctor_probe probe)
{
    int result;
    if (probe == doctor_namespaces)
        result = lab->mount;
    else if (probe == doctor_veth)
        result = lab->veth;
    else if (probe == doctor_packet)
        result = lab->packet;
    else
        return 0;
    if (!has_namespaces(lab))
        result = lab->user_namespace;
    return result == -EPERM || result == -EACCES || result == -ENOSPC || result == -ENOSYS ? result
                                                                                           : 0;
}

bool doctor_namespaces(const struct doctor *doctor, char *found)
{
    const struct lab_outcome *lab = &doctor->lab;
    if (lab->mount)
        return doctor_report(found, "namespaces, but no mounts in them", lab->mount);
    if (lab->user_namespace == 0 && lab->network_namespace == 0)
        return doctor_report(found, "user and network namespaces", 0);
    if (lab->user_namespace == 0)
        return doctor_report(found, "network namespaces, only inside user namespaces", 0);
    if (lab->network_namespace == 0)
        return doctor_report(found, "network namespaces; no user namespaces", 0);
    return doctor_report(found, "none", lab->user_namespace);
}

static bool report_lab(const struct lab_outcome *lab, char *found, int result)
{
    if (!has_namespaces(lab))
        return doctor_report(found, "not tested, because it needs namespaces", 0) && false;
    return doctor_report(found, result ? "refused" : "there", result);
}

bool doctor_veth(const struct doctor *doctor, char *found)
{
    return report_lab(&doctor->lab, found, doctor->lab.veth);
}

bool doctor_packet(const struct doctor *doctor, char *found)
{
    return report_lab(&doctor->lab, found, doctor->lab.packet);
}

/* The context is the text that describes the outcome. The mount ends with the namespace. */
[[nodiscard]]
static int try_disk(void *context)
{
    const char **what = context;
    struct error ignored = {0};
    bool user_namespace;
    int result = namespaces_enter(false, &user_namespace, &ignored);
    if (result)
        return result;
    *what = LAB_DISK_DEVICE " can't be opened";
    int device = open(LAB_DISK_DEVICE, O_RDWR | O_CLOEXEC);
    if (device < 0)
        return -errno;
    *what = "FUSE can't be mounted";
    if ((result = lab_disk_mount(device, "/dev")))
        return result;
    *what = "seccomp can't report sync calls, which needs Linux 5.9";
    result = clock_filter_install(CLOCK_FILTER_SYNC);
    return result < 0 ? result : 0;
}

bool doctor_disks(const struct doctor *doctor, char *found)
{
    const char *what = "not tested, because it needs namespaces";
    (void)doctor;
    int result = child_call(0, try_disk, &what);
    return doctor_report(found, result ? what : "FUSE can be mounted", result);
}

/* Only checks whether netem is loaded, because using it could load the module needlessly. */
bool doctor_netem(const struct doctor *doctor, char *found)
{
    (void)doctor;
    doctor_report(found, access("/sys/module/sch_netem", F_OK) ? "not loaded" : "loaded", 0);
    return true;
}
