/* Lets a program of the host look up names as a container does. The program must also be in the
 * container's network, where the engine's name server answers. */
#ifndef SEVER_CHAOS_PROCESS_RESOLVER_H
#define SEVER_CHAOS_PROCESS_RESOLVER_H

#include <stdbool.h>
#include <sys/types.h>

/* Writes the resolver's files for the container of this process into the directory, which it
 * creates if necessary. The entries of our own /etc/hosts follow the container's. Returns false if
 * the container has no such files, or if they cannot be written. */
bool resolver_copy(pid_t pid, const char *directory);
/* Enters a new mount namespace, in which those files replace the ones in /etc. If that is not
 * permitted, it says so in the log. It is safe to call this after fork. */
void resolver_use(const char *directory, int log_fd);

#endif
