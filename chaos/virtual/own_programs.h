/* Keeps Sever's own programs in a guest independent of the host.
 *
 * Every system call takes virtual time, so a file that one of Sever's libraries reads would change
 * the history, and so would another version of the C library. The kernel therefore hides the
 * libraries' configuration from these programs, and gives them the archive's copy of glibc if there
 * is one (kernel/patches/56-own-programs.txt). The programs under test see neither change. */
#ifndef SEVER_CHAOS_VIRTUAL_OWN_PROGRAMS_H
#define SEVER_CHAOS_VIRTUAL_OWN_PROGRAMS_H

/* Only the guest's init may call this. Returns 0 or a negative errno. */
[[nodiscard]]
int guest_isolate_own_programs(void);

#endif
