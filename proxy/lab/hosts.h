/* All nodes of a lab see one in-memory file as /etc/hosts, which is rewritten in place. The
 * supervisor mounts it once, and each node gets a copy of the supervisor's mount namespace. */
#ifndef SEVER_LAB_HOSTS_H
#define SEVER_LAB_HOSTS_H

#include <stdbool.h>

#include "proxy/base/address.h"
#include "proxy/base/error.h"
#include "proxy/base/text.h"

#define HOSTS_SWITCH "/etc/nsswitch.conf"

/* Mounts the hosts file, and sets *fd to a writable descriptor of it. The caller must be in its own
 * mount namespace, from which mounts do not propagate. */
int hosts_mount(int *fd, struct error *error);
/* Makes the programs in the caller's mount namespace send their lookups to this name server. */
int hosts_use_name_server(const struct address *server, struct error *error);
/* Appends to `fixed` a copy of an nsswitch.conf that looks up host names in files first. Returns
 * false and appends nothing if `text` already does so or has no "hosts:" line. */
bool hosts_fix_switch(const char *text, struct text *fixed);
/* These append the standard localhost lines, and the line for one address. */
void hosts_append_local(struct text *text);
void hosts_append(struct text *text, const struct address *address, const char *name);
/* Replaces the file's content. A concurrent reader may see both old and new lines. */
int hosts_write(int fd, const struct text *text, struct error *error);

#endif
