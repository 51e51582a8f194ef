/* Interprets the marks of overlayfs in a writable layer that has been copied for an export. */
#ifndef SEVER_CHAOS_DEBUG_EXPORT_LAYER_H
#define SEVER_CHAOS_DEBUG_EXPORT_LAYER_H

#include "proxy/base/text.h"

struct export_layer {
    const char *upper; /* It has the marks in the form that a disk leaves (chaos/disk/control.h). */
    const char *lower;
    const char *out;  /* This directory has the copy of `upper` at `path`. */
    const char *path; /* The overlay is mounted here in the container. It is "" for the root. */
};

/* Adds the unchanged files of each renamed directory to the copy, and removes the marks from it.
 * Appends a line to `removed` for each path whose original in the lower layer is no longer visible.
 * Returns 0 or -errno. */
[[nodiscard]]
int export_layer_complete(const struct export_layer *layer, struct text *removed);

#endif
