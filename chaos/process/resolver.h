/* Reads and adjusts the way in which the host's programs look up names. */
#ifndef SEVER_CHAOS_PROCESS_RESOLVER_H
#define SEVER_CHAOS_PROCESS_RESOLVER_H

#include <stdbool.h>
#include <sys/types.h>

#include "proxy/base/address.h"

/* Lists the name servers that the C library queries, and returns their number. The caller frees
 * the list. */
size_t resolver_list_servers(struct address **servers);
/* Keeps the programs that we start on localhost from asking nscd for hosts, if that daemon could
 * return an address for this machine that their network lacks. The caller has one thread. */
void resolver_keep_own_name_local(void);

/* The remaining functions let a program of the host look up names as a container does. The program
 * must also be in the container's network, where the engine's name server answers. */

/* Writes the resolver's files for the container of this process into the directory, which it
 * creates if necessary. The entries of our own /etc/hosts follow the container's. Returns false if
 * the container has no such files, or if they cannot be written. */
bool resolver_copy(pid_t pid, const char *directory);
/* Enters a new mount namespace, in which those files replace the ones in /etc, and nscd is hidden.
 * If that is not permitted, it says so in the log. It is safe to call this after fork. */
void resolver_use(const char *directory, int log_fd);

#endif
