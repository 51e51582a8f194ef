/* Lets severctl find the `sever wrap` commands that the same user is running.
 *
 * Theory of operation. Each `sever wrap` writes the path of its control socket to a record, which
 * is a file in $XDG_RUNTIME_DIR or else in /tmp. It holds a lock on that file for as long as it
 * runs. The kernel releases the lock however the process ends, so an unlocked record is stale, and
 * whoever sees one removes it.
 *
 * Other users can create files in /tmp too. A record is therefore trusted only if it is a regular
 * file that belongs to this user and is closed to all others, and if the process behind the socket
 * runs as this user. A record's name includes its network namespace, because the addresses that
 * `sever wrap` publishes are valid only there. */
#ifndef SEVER_WIRE_WRAP_RECORD_H
#define SEVER_WIRE_WRAP_RECORD_H

#include <stdbool.h>
#include <stddef.h>

#include "proxy/base/error.h"
#include "proxy/base/text.h"

struct wrap_record {
    struct text path; /* This is empty if there is no record. */
    int fd;
};

/* Creates a record for the socket, which need not exist yet. Returns 0 or -errno. */
[[nodiscard]]
int wrap_record_create(const char *socket_path, struct wrap_record *record, struct error *error);
/* Removes the record. A zeroed struct is allowed. */
void wrap_record_remove(struct wrap_record *record);

/* Appends the URL ("unix:PATH") and a NUL for each record that can be trusted, and returns their
 * number. */
size_t wrap_record_find(struct text *urls);
/* Returns whether this user runs a wrap, even one that has not opened its socket yet. */
bool wrap_record_exists(void);
/* Returns whether an ordinary user sees a record of root in /tmp, where sudo puts it. That user
 * cannot read the record, so it may be stale, and is good only for advice. */
bool wrap_record_exists_for_root(void);

#endif
