/* Finds Sever's own output in a directory that is built into an image or mounted in a node. That
 * output changes with every run, so it must not be an input of the next one.
 *
 * A directory counts if it is called sever-results, if it is the image cache or the output of this
 * command, if it has the files of a finished command, or if it has only such directories. */
#ifndef SEVER_CHAOS_IMAGE_RESULTS_H
#define SEVER_CHAOS_IMAGE_RESULTS_H

#include <stddef.h>

/* A command that gives no verdict marks its directory with this empty file. */
#define IMAGE_RESULTS_MARKER ".sever-output"

struct image_results {
    char **paths; /* These are sorted, and relative to the directory that was searched. */
    size_t count;
};

/* Notes the real path of a directory into which this process or its forks will write results. */
void image_results_note(const char *path);
/* Searches below `path`, which may be relative to the absolute directory `base`. Returns its real
 * path, which the caller frees, or NULL if it does not exist. */
char *image_results_find(const char *base, const char *path, struct image_results *results);
void image_results_free(struct image_results *results);

#endif
