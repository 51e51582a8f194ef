/* Translates paths between the host and a guest. */
#ifndef SEVER_CHAOS_VIRTUAL_VIEW_H
#define SEVER_CHAOS_VIRTUAL_VIEW_H

#include "proxy/base/text.h"

/* The guest's name for the experiment file, which it receives as text. */
#define VIEW_EXPERIMENT "/.sever/experiment.yaml"

/* These host paths have fixed names in the guest. The strings are borrowed. */
struct guest_view {
    const char *project, *work;   /* These are absolute and free of symbolic links. */
    const char *out, *experiment; /* These are only printed. */
};

/* Returns the guest's name for an absolute host path. The caller frees it. */
char *view_to_guest(const struct guest_view *view, const char *path);
/* Appends every name that a real host path has in the guest. Each ends with a NUL. */
void view_append_all_names(const struct guest_view *view, const char *path, struct text *out);
/* Returns a copy of a text in which all fixed names are replaced by the host's paths. */
char *view_to_host(const struct guest_view *view, const char *text);

#endif
