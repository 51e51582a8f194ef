/* Decides which servers outside a closed cluster it may reach, and records those that it wants.
 *
 * A cluster on localhost is closed unless it has `allow: all`, and a lab is closed if it has a list
 * in that key. The first rule that applies decides:
 *
 *  1. The servers in that list are reachable. A name also stands for each address that the
 *     cluster's own lookups return for it.
 *  2. So are the name servers of /etc/resolv.conf, and the Unix sockets through which the C library
 *     looks up hosts and users.
 *  3. The connection is refused. If the cluster then fails before the first fault, the error names
 *     the server. Otherwise a warning does.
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

/* A command with the option --allow calls this first. Any other advises the key `allow`. */
void reach_advise_option(void);
/* Closes this process's cluster. Each line of `allowed` is HOST:PORT or an absolute path. Names are
 * resolved now, so the caller must still be in the host's network. */
[[nodiscard]]
int reach_close(const char *allowed, struct error *error);
bool reach_is_closed(void);
/* Returns an address that rule 1 has had from the start, or NULL after the last one. */
const struct address *reach_allowed_at(size_t index);

/* Returns whether a connection or datagram may pass, and records a refusal. */
bool reach_admit(const struct address *server, bool is_udp);
/* Returns whether rule 1 or 2 applies to a Unix socket, whose path has no symbolic links. */
bool reach_allows_socket(const char *path);
/* Counts each access of the symbolic link `link` as an attempt to reach the socket at `path`. */
void reach_watch_socket(const char *path, const char *link);
/* Notes that a node has opened this port, so that earlier attempts were meant for that node. */
void reach_note_own_port(uint16_t port);
/* Notes that the cluster has looked up this name, and has got this address. */
void reach_note_name(const char *name, const struct address *host);

/* Call this regularly during the start. It fails if the cluster keeps waiting for a server. */
[[nodiscard]]
int reach_check_start(struct error *error);
/* Takes the result of a phase before the first fault, and returns it. If the phase has failed, the
 * error gets the servers that were refused. The first call marks the end of the cluster's start. */
[[nodiscard]]
int reach_explain(int code, struct error *error);
bool reach_has_started(void);
/* Returns whether a server that the cluster still lacks has been refused a connection. */
bool reach_has_refused(void);
/* Appends a line with the servers that were refused. */
void reach_append_warnings(struct text *warnings);

/* After the start, call this when the cluster sends data to any address. */
void reach_note_traffic(const struct address *server);
/* Call this at the end of the start, with the text of /proc/net/unix in the cluster's network. */
void reach_note_open_sockets(const char *table);
/* Returns whether a server of rule 1 has been used since the start has ended. */
bool reach_is_using_allowed(void);
/* Returns a number that grows whenever a Unix socket of rule 1 has been used. */
uint64_t reach_count_socket_uses(void);

#endif
