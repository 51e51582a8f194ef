/* Builds a guest's environment variables, and the directory that stands for the user's PATH.
 *
 * A search through PATH makes a system call for each entry, so the guest's PATH must be fixed. One
 * of its directories has an entry for each program that the system's directories would miss. */
#ifndef SEVER_CHAOS_VIRTUAL_ENVIRONMENT_H
#define SEVER_CHAOS_VIRTUAL_ENVIRONMENT_H

#include "chaos/virtual/view.h"
#include "proxy/base/error.h"

/* Appends the fixed variables and those of ours that are named, each with a final NUL. Fails if one
 * of them is not set. */
[[nodiscard]]
int guest_append_environment(const char *const *names, size_t count, struct text *out,
                             struct error *error);
/* Appends the names of our variables whose values such a guest does not get, with commas. */
void guest_list_dropped_variables(const char *const *names, size_t count, struct text *out);
/* Fills an empty directory with the programs of `path`, which is a list like PATH. */
[[nodiscard]]
int guest_link_programs(const struct guest_view *view, const char *path, int directory_fd,
                        struct error *error);
/* Python reads a virtualenv's configuration at every start, so the host's path in its `command`
 * line would change the history. The guest's init removes that line, which has no effect, from
 * the guest's copy. */
void guest_hide_virtualenv_path(void);

#endif
