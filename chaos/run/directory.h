/* The folder that a command's results go to. */
#ifndef SEVER_CHAOS_RUN_DIRECTORY_H
#define SEVER_CHAOS_RUN_DIRECTORY_H

#include <stdbool.h>

#include "proxy/base/error.h"
#include "proxy/base/text.h"

#define DIRECTORY_FRESH "./sever-results" /* where those are that nobody has named */

/* wanted: a new or empty folder; NULL: a fresh one, ./sever-results/NAME, or NAME.2, NAME.3, ...
 * What was there before must be ours, and others must not be able to write to it (guard.h). *told:
 * its path for people, *absolute: the same, absolute; the caller frees both, also after a failure.
 * Returns a descriptor of the folder, or negative errno. */
int directory_make(const char *wanted, const char *name, char **told, char **absolute,
                   struct error *error);
/* Removes all that has come into a folder that directory_make gave, because it tells nobody
 * anything, and the folder too unless it is to be kept, as one is that was there before. What can't
 * be removed stays. */
void directory_discard(int folder, const char *absolute, bool keep);
/* After nodes have failed: says on standard error if their `user` (or "") can't get to the folder,
 * as below /root. Not before: nodes may do without it, or have a way by a private folder. */
void directory_print_if_closed(const char *absolute, const char *user);
/* The absolute path of the folder that a file is in; the caller frees it. */
int directory_of_file(const char *file, char **folder, struct error *error);
/* Appends a file name that is made from free text. It keeps letters, digits, '.' and '_', and
 * replaces each run of other bytes with '-'. */
void directory_append_slug(const char *text, struct text *out);

#endif
