/* Keeps OpenSSH working in a user namespace. It refuses a configuration file that belongs neither
 * to the user nor to root, and root's files appear to belong to `nobody` there. */
#ifndef SEVER_CHAOS_WITH_SSH_H
#define SEVER_CHAOS_WITH_SSH_H

#include <stddef.h>

struct with_ssh_files {
    char **paths;
    size_t count;
};

/* Lists root's files whose owner ssh checks. Call it before entering the user namespace. */
struct with_ssh_files with_ssh_find_files(void);
/* Covers the files whose owner is now hidden with the user's own copies, in a new mount namespace,
 * and frees the list. A failure is only a warning, because most commands do not use ssh. */
void with_ssh_cover_files(struct with_ssh_files *files);

#endif
