/* Declares the doctor's probes, for use in proxy/daemon/doctor*.c.
 *
 * A probe tests one thing, writes a short phrase about what it found (at most API_CHECK_FOUND_MAX),
 * and returns whether that is good. The table in doctor.c has the consequences. */
#ifndef SEVER_DAEMON_DOCTOR_PROBES_H
#define SEVER_DAEMON_DOCTOR_PROBES_H

#include <stdbool.h>

#include "proxy/daemon/doctor.h"

/* Holds the result, 0 or -errno, of trying each feature that a lab needs. */
struct lab_outcome {
    int user_namespace;      /* a user namespace with network and mount namespaces */
    int network_namespace;   /* network and mount namespaces alone */
    int mount, veth, packet; /* These are tested only if namespaces could be created. */
};

struct doctor {
    const struct doctor_options *options;
    struct lab_outcome lab;
};

typedef bool (*doctor_probe)(const struct doctor *doctor, char *found);

/* Writes "WHAT" for 0 and "WHAT: strerror" otherwise. Returns whether result is 0. */
bool doctor_report(char *found, const char *what, int result);

/* doctor_machine.c */
bool doctor_open_files(const struct doctor *doctor, char *found);
bool doctor_memory(const struct doctor *doctor, char *found);
bool doctor_cores(const struct doctor *doctor, char *found);
bool doctor_epoll(const struct doctor *doctor, char *found);
bool doctor_timer_slack(const struct doctor *doctor, char *found);
bool doctor_timer_lateness(const struct doctor *doctor, char *found);
bool doctor_clock_library(const struct doctor *doctor, char *found);
bool doctor_vdso(const struct doctor *doctor, char *found);
bool doctor_clock_page(const struct doctor *doctor, char *found);
bool doctor_clock_reading(const struct doctor *doctor, char *found);

/* doctor_sockets.c */
bool doctor_filters(const struct doctor *doctor, char *found);
bool doctor_filter_loading(const struct doctor *doctor, char *found);
bool doctor_raw_icmp(const struct doctor *doctor, char *found);
bool doctor_congestion(const struct doctor *doctor, char *found);
bool doctor_receive_queue(const struct doctor *doctor, char *found);
bool doctor_ipv6(const struct doctor *doctor, char *found);
bool doctor_reuse_port(const struct doctor *doctor, char *found);

/* doctor_adopt.c */
bool doctor_adopt_ebpf(const struct doctor *doctor, char *found);
bool doctor_adopt_nftables(const struct doctor *doctor, char *found);
bool doctor_runtimes(const struct doctor *doctor, char *found);

/* doctor_lab.c */
void doctor_try_lab(struct lab_outcome *outcome);
/* Returns -errno if `probe` is one of the lab's and failed because of a permission or a limit.
 * Returns 0 otherwise, for example if the kernel lacks the feature. */
[[nodiscard]]
int doctor_lab_refusal(const struct lab_outcome *lab, doctor_probe probe);
bool doctor_namespaces(const struct doctor *doctor, char *found);
bool doctor_veth(const struct doctor *doctor, char *found);
bool doctor_packet(const struct doctor *doctor, char *found);
bool doctor_disks(const struct doctor *doctor, char *found);
bool doctor_netem(const struct doctor *doctor, char *found);

/* doctor_images.c */
bool doctor_image_tools(const struct doctor *doctor, char *found);
bool doctor_subordinate_ids(const struct doctor *doctor, char *found);

#endif
