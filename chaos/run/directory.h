/* Creates and removes the directory that receives a command's results. */
#ifndef SEVER_CHAOS_RUN_DIRECTORY_H
#define SEVER_CHAOS_RUN_DIRECTORY_H

#include <stdbool.h>

#include "proxy/base/error.h"
#include "proxy/base/text.h"

struct directory_results {
    char path[40];
};
/* Returns the parent of the default directories, which is ./sever-results. Root and a user
 * never write into each other's directories, so the second of them gets ./sever-results-user-ID. */
struct directory_results directory_choose_results(void);

/* Creates the directory `wanted` and its parents, or accepts it if it is empty. If `wanted` is
 * NULL, it creates ./sever-results/NAME, or NAME.2 and so on. An existing directory must belong to
 * us and must not be writable by others (proxy/base/safe_path.h). *shown gets the path for
 * messages, and *absolute the absolute path. The caller frees both, even after a failure. Returns a
 * descriptor that holds the directory's lock, or a negative errno. */
[[nodiscard]]
int directory_make(const char *wanted, const char *name, char **shown, char **absolute,
                   struct error *error);
/* Locks a directory, or a file that stands for it, until `fd` is closed. Returns `fd`, which may
 * already be an error. If another command has the lock, closes `fd` and returns -EEXIST. */
[[nodiscard]]
int directory_lock(int fd, const char *shown, struct error *error);
/* Removes the contents of a directory from directory_make when they are of no use, and the
 * directory too unless `keep` is set, as for one that existed before. Mounts stay, and failures are
 * ignored. */
void directory_discard(int fd, const char *absolute, bool keep);
/* Moves the contents into a new subdirectory. Returns its descriptor, or a negative errno. */
[[nodiscard]]
int directory_set_aside(int fd, const char *name, struct error *error);
/* Warns on standard error if `user` (or "") cannot reach the directory, as below /root. Call it
 * only after nodes have failed: they may not need it, or may reach it through a private one. */
void directory_print_if_closed(const char *absolute, const char *user);
bool directory_holds(const char *directory, const char *name);
/* Finds the absolute path of a file's directory. The caller frees it. */
[[nodiscard]]
int directory_of_file(const char *file, char **directory, struct error *error);
/* Appends a file name that is made from free text. It keeps letters, digits, '.' and '_', and
 * replaces each run of other bytes with '-'. */
void directory_append_slug(const char *text, struct text *out);

#endif
