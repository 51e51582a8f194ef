/* Identifies a connection's other end from /proc, when sock_diag reports too little. */
#ifndef SEVER_PROXY_API_ACCESS_PEER_FILES_H
#define SEVER_PROXY_API_ACCESS_PEER_FILES_H

#include <stdbool.h>
#include <sys/types.h>

#include "proxy/base/address.h"

/* Finds the owner of the socket at `peer` that is connected to `own`. Returns false if that is
 * unknown or a severd has it. Reading all sockets and descriptors takes some milliseconds. */
bool peer_files_owner(const struct address *own, const struct address *peer, uid_t *owner);

#endif
