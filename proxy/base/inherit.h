/* Decides what a lab and the command of `sever with` inherit from the host.
 *
 * A lab is a network of its own, and should behave alike on every host. The command of `sever with`
 * reaches the host's network, and should behave as it does without Sever.
 *
 *                     in a lab                          under `sever with`
 *   mounts            /sys is read-only.                They are unchanged.
 *   resolver daemons  They are bypassed.                They are bypassed if a fault targets DNS.
 *   proxy variables   They must name a node.            They are unchanged.
 *   IPv6              It is on if the kernel has it.    It is on where the host has it.
 *   umask             Every node can reach its data.    It is unchanged.
 *
 * A lab whose nodes share a loopback network has no names of its own, so it keeps nscd.
 *
 * The functions that mount need a mount namespace from which mounts do not propagate. */
#ifndef SEVER_BASE_INHERIT_H
#define SEVER_BASE_INHERIT_H

#include <stdbool.h>

#include "proxy/base/error.h"
#include "proxy/base/text.h"

#define INHERIT_NSSWITCH "/etc/nsswitch.conf"

/* Makes /sys read-only, and every mount below it that the caller can reach. */
[[nodiscard]]
int inherit_sys_read_only(struct error *error);

/* Appends to `fixed` a copy of an nsswitch.conf that asks DNS instead of systemd-resolved. Returns
 * false and appends nothing if `text` does not use that daemon. */
bool inherit_omit_resolved(const char *text, struct text *fixed);
bool inherit_has_nscd(void);
/* Mounts an empty directory over that of nscd, if there is one. It allocates nothing. Returns 0 or
 * -errno. */
[[nodiscard]]
int inherit_hide_nscd(void);
/* Makes lookups use the caller's own files and network, instead of the Unix sockets of the host's
 * nscd and systemd-resolved. If the host has either, the caller enters a new mount namespace. */
[[nodiscard]]
int inherit_bypass_resolvers(struct error *error);
/* Appends the host's /etc/hosts, changed so that the machine's name leads to the loopback device.
 * Returns whether that needed a change. */
bool inherit_read_loopback_hosts(struct text *out);

/* Returns whether a lab inherits the variable, which is given as "KEY=value". `hosts` has the names
 * and addresses that the lab can reach, separated by spaces. */
bool inherit_variable(const char *variable, const char *hosts);

/* These return whether the caller's network has any IPv6 address, and whether it has ::1. They
 * allocate nothing. */
bool inherit_has_ipv6(void);
bool inherit_has_ipv6_loopback(void);

/* Root can start nodes as another user. For root, this therefore lets everyone pass through a
 * directory that Sever has created. The umask still decides who can list it and read its
 * files. `at` and `name` are as for openat. Returns whether it changed the mode. */
bool inherit_allow_search(int at, const char *name);

#endif
