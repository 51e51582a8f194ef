/* Recognizes the failures that the private view causes, so that no server is blamed for them. */
#ifndef SEVER_CHAOS_PROCESS_VIEW_LIMITS_H
#define SEVER_CHAOS_PROCESS_VIEW_LIMITS_H

#include <stdbool.h>

#include "proxy/base/error.h"
#include "proxy/base/text.h"

enum { VIEW_UNKNOWN_NODE = -1, VIEW_NODES_MAX = 64 };

/* Returns whether the renames on localhost go through view_renames.h. A signal can then interrupt
 * them, so only closed clusters take that risk, and tries that call the second function. */
bool view_limits_intercepts_renames(void);
void view_limits_want_renames(void);
/* Remembers that Sever's own fault has made the node's disk read-only. */
void view_limits_note_read_only_fault(size_t node);
/* Remembers that a directory could not be renamed. Any thread may call it. */
void view_limits_note_failed_rename(int node, const char *path, int code);
/* Call this when a program has just failed, with its last output. If it has met a limit of this
 * process's view, the function appends the limit and what to do about it, and returns true. */
bool view_limits_explain(int node, const char *output, struct text *explanation);
/* Adds that explanation, if there is one, to the error of a failed start. */
void view_limits_explain_start(const char *output, struct error *error);

#endif
