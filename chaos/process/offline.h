/* Keeps a process and its descendants from reaching the host's services and other machines. */
#ifndef SEVER_CHAOS_PROCESS_OFFLINE_H
#define SEVER_CHAOS_PROCESS_OFFLINE_H

/* Call this before the process leaves the host's network namespace, if it may go offline later. */
void offline_remember_host(void);
/* Hides the host's Unix sockets, and enters an empty network namespace. The caller is entering a
 * private view, and may still mount. Returns 0 or a negative errno. */
[[nodiscard]]
int offline_enter(void);

#endif
