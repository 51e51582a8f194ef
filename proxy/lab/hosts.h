/* All nodes of a lab see one in-memory file as /etc/hosts, which is rewritten in place. The
 * supervisor mounts it once, and each node gets a copy of the supervisor's mount namespace. */
#ifndef SEVER_LAB_HOSTS_H
#define SEVER_LAB_HOSTS_H

#include <stdbool.h>

#include "proxy/base/address.h"
#include "proxy/base/error.h"
#include "proxy/base/text.h"

#define HOSTS_PATH "/etc/hosts"

/* These cover /etc/nsswitch.conf, if that is necessary, and /etc/resolv.conf. `pidfd` chooses the
 * mount namespace, as in proxy/base/cover.h. */
[[nodiscard]]
int hosts_cover_switch(int pidfd, bool has_name_server, struct error *error);
[[nodiscard]]
int hosts_cover_name_server(int pidfd, const struct address *server, struct error *error);

struct hosts_replaced {
    bool hosts, name_server, nsswitch;
};
/* Programs such as NetworkManager replace these files, which removes their covers. This returns a
 * descriptor that then becomes readable, or -1 if inotify is not available. */
int hosts_watch(void);
struct hosts_replaced hosts_read_watch(int fd);

/* Appends to `fixed` a copy of an nsswitch.conf that looks up host names in files first. Returns
 * false and appends nothing if `text` already does so or has no "hosts:" line. */
bool hosts_fix_switch(const char *text, struct text *fixed);
/* These append the standard localhost lines, and the line for one address. */
void hosts_append_local(struct text *text);
void hosts_append(struct text *text, const struct address *address, const char *name);
/* Replaces the file's content. A concurrent reader may see both old and new lines. */
[[nodiscard]]
int hosts_write(int fd, const struct text *text, struct error *error);

#endif
