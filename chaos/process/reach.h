/* Decides which servers outside a closed cluster it may reach, and records those that it wants.
 *
 * A cluster is closed if its experiment has the key `allow`. The first rule that applies decides:
 *
 *  1. The servers in that list are reachable.
 *  2. So are the name servers of /etc/resolv.conf, the proxies in the environment, and the Unix
 *     sockets through which the C library looks up hosts and users.
 *  3. So are ports 80 and 443 of other machines.
 *  4. If the variable CI is set (proxy/base/ci.h), any other server is reachable too, with a
 *     warning.
 *  5. The connection is refused. If the start then fails, its error names the server.
 *
 * chaos/localhost/host.h applies the rules to TCP and UDP, and host_sockets.h to Unix sockets. A
 * lab has no route to the outside, and abstract Unix sockets belong to a network namespace.
 *
 * Like a private view, this state belongs to the process. Once the process is closed, any thread
 * may call these functions. Until then, everything is reachable, and nothing is recorded. */
#ifndef SEVER_CHAOS_PROCESS_REACH_H
#define SEVER_CHAOS_PROCESS_REACH_H

#include "proxy/base/address.h"
#include "proxy/base/text.h"

/* The sockets of rule 2 lie in these directories. The list ends with NULL. */
extern const char *const reach_lookup_directories[];

/* Closes this process's cluster. Each line of `allowed` is HOST:PORT or an absolute path. Names are
 * resolved now, so the caller must still be in the host's network. */
int reach_close(const char *allowed, struct error *error);
bool reach_is_closed(void);
/* Returns an address to which rule 1 or 2 applies, or NULL after the last one. */
const struct address *reach_allowed_at(size_t index);
/* Returns whether rule 4 applies. */
bool reach_only_warns(void);

/* Returns whether a connection or datagram may pass, and records it under rules 4 and 5. */
bool reach_admit(const struct address *server, bool is_udp, bool is_on_this_machine);
/* Returns whether rule 1 or 2 applies to a Unix socket, whose path has no symbolic links. */
bool reach_allows_socket(const char *path);
/* Counts each access of the symbolic link `link` as an attempt to reach the socket at `path`. */
void reach_watch_socket(const char *path, const char *link);
/* Notes that a node has opened this port, so that earlier attempts were meant for that node. */
void reach_note_own_port(uint16_t port);

/* Call this regularly during the start. It fails if the cluster keeps waiting for a server. */
int reach_check_start(struct error *error);
/* Takes the result of a phase before the first fault, and returns it. If the phase has failed, the
 * error gets the servers that were refused. After this call, reach_check_start never fails. */
int reach_explain(int code, struct error *error);
/* Returns whether rule 5 has applied to a server that the cluster still lacks. */
bool reach_has_refused(void);
/* Returns whether rule 4 has applied to a server. */
bool reach_has_passed(void);
/* Returns a number that grows whenever a reachable Unix socket of the host has been used. The
 * sockets for lookups do not count. */
uint64_t reach_count_socket_uses(void);
/* Appends a line with the servers to which rule 4 or 5 has applied. */
void reach_append_warnings(struct text *warnings);

/* Appends a line HOST:PORT for each server that a proxy's URL can mean. Its scheme, user and port
 * are optional. */
void reach_parse_proxy(const char *url, struct text *servers);

#endif
