/* What /proc tells of a connection's other end, where the kernel tells too little. */
#ifndef SEVER_PROXY_API_ACCESS_PEER_FILES_H
#define SEVER_PROXY_API_ACCESS_PEER_FILES_H

#include <stdbool.h>
#include <sys/types.h>

#include "proxy/base/address.h"

/* Whose is the socket at `peer` that is connected to `own`. False when that is not told, or a
 * severd has it. Reads every socket's line and the descriptors of all processes: some milliseconds.
 */
bool peer_files_owner(const struct address *own, const struct address *peer, uid_t *owner);

#endif
