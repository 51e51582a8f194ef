/* Recognizes the failures that the private view causes, so that no server is blamed for them. */
#ifndef SEVER_CHAOS_PROCESS_VIEW_LIMITS_H
#define SEVER_CHAOS_PROCESS_VIEW_LIMITS_H

#include <stdbool.h>

#include "proxy/base/error.h"
#include "proxy/base/text.h"

/* Remembers that a directory could not be renamed. Any thread may call it. */
void view_limits_note_failed_rename(const char *path, int code);
/* Call this when a program has just failed, with its last output. If it has met a limit of this
 * process's view, the function appends the limit and what to do about it, and returns true. */
bool view_limits_explain(const char *output, struct text *explanation);
/* Adds that explanation, if there is one, to the error of a failed start. */
void view_limits_explain_start(const char *output, struct error *error);

#endif
