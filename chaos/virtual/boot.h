/* Starts a guest's kernel as a child process, which cannot outlive the calling thread. */
#ifndef SEVER_CHAOS_VIRTUAL_BOOT_H
#define SEVER_CHAOS_VIRTUAL_BOOT_H

#include <sys/types.h>

#include "chaos/virtual/guest.h"
#include "chaos/virtual/layout.h"

struct boot {
    pid_t pid;               /* This is 0 once the kernel has been reaped. */
    int fds[GUEST_FD_COUNT]; /* our descriptor for each of the kernel's, or -1 */
    int core_lock;
    uint64_t memory_mib, date_s;
};

/* Call boot_end afterwards, even if this fails. */
[[nodiscard]]
int boot_start(const struct guest_setup *setup, struct boot *boot, struct error *error);
/* Kills the kernel if it still runs, and removes its temporary files. */
void boot_end(struct boot *boot);
/* Returns the allowed core with the fewest guests, or -1. The claim lasts until `fd` is closed,
 * which is a descriptor of a file that all launchers can read. */
int boot_claim_core(int fd);

#endif
