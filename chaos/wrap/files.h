/* Finds the data that a wrapped cluster on localhost has created in the user's project.
 *
 * Linux does not tell an ordinary user which process has created a file. A new entry therefore
 * counts as data, unless it looks like a person's work, appeared after the start, and was never
 * seen open in a server. The result is kept in the user's cache, because the next wrap of the same
 * commands finds that data already there.
 *
 * This file also hides the session's data from a fresh start (chaos/wrap/fresh_start.h). */
#ifndef SEVER_CHAOS_WRAP_FILES_H
#define SEVER_CHAOS_WRAP_FILES_H

#include <jansson.h>
#include <stdbool.h>

#include "chaos/experiment/template.h"
#include "proxy/base/text.h"

struct wrap_files {
    char *directory; /* Both directories are absolute. The first one is owned, and may be NULL. */
    const char *results;
    json_t *before;   /* This maps the relative paths at the start to times of modification. */
    json_t *written;  /* The caller adds the absolute paths that a server has open for writing. */
    json_t *started;  /* This is the same list as `before`, once the launcher has done its work. */
    int64_t began_ns; /* This is a time of the wall clock. */
};

/* Lists the directory. The caller has set the first two members. */
void wrap_files_begin(struct wrap_files *files);
void wrap_files_note_start(struct wrap_files *files); /* Accepts a zeroed structure. */
/* Adds the data to `fresh`, and lines to `warnings` if that may not be all. `commands` has the
 * lines that start the cluster. */
void wrap_files_find_data(const struct wrap_files *files, const char *commands,
                          struct experiment_words *fresh, struct text *warnings);
/* Call this in a private view. It hides the files that have changed since wrap_files_begin, also
 * outside the project. Returns false if a file remains that a server is known to have written. */
bool wrap_files_hide_changes(const struct wrap_files *files);
void wrap_files_free(struct wrap_files *files);

#endif
