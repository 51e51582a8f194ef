/* All nodes of a lab see one in-memory file as /etc/hosts, which is rewritten in place. The
 * supervisor mounts it once, and each node gets a copy of the supervisor's mount namespace. */
#ifndef SEVER_LAB_HOSTS_H
#define SEVER_LAB_HOSTS_H

#include <stdbool.h>

#include "proxy/base/address.h"
#include "proxy/base/error.h"
#include "proxy/base/text.h"

#define HOSTS_SWITCH "/etc/nsswitch.conf"

/* In a mount namespace of the calling process's own, from which nothing propagates. *fd: the file,
 * to write to. */
int hosts_mount(int *fd, struct error *error);
/* Makes the programs in the caller's mount namespace send their lookups to this name server. */
int hosts_use_name_server(const struct address *server, struct error *error);
/* Appends a copy of the text of an nsswitch.conf in which host names are looked up in files first;
 * false when that is so already, or nothing is said about it. */
bool hosts_fix_switch(const char *text, struct text *fixed);
/* The lines that every hosts file has; the line of one address. */
void hosts_append_local(struct text *text);
void hosts_append(struct text *text, const struct address *address, const char *name);
/* Replaces the content. A reader meanwhile may see lines of both. */
int hosts_write(int fd, const struct text *text, struct error *error);

#endif
