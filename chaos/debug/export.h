/* Implements `sever debug --export`, which saves a node's files from just before and just after a
 * power loss, so that somebody without Sever can start the server on them.
 *
 * The run has recorded both moments. Each is an ordinary session of `sever debug`, whose command
 * copies the files (export_files.c). The run itself therefore does nothing for an export. */
#ifndef SEVER_CHAOS_DEBUG_EXPORT_H
#define SEVER_CHAOS_DEBUG_EXPORT_H

#include "chaos/debug/debug.h"

#define EXPORT_COMMAND "__guest-export"
/* For a node with an image, that command lists the removed paths in this file of its copy. */
#define EXPORT_REMOVED ".sever-removed"

/* Works like debug_run, for options that have `export_to`. */
[[nodiscard]]
int export_run(const struct debug_options *options, int abort_fd, struct error *error);
/* Implements `sever EXPORT_COMMAND DIR plain|layered`. It refuses to run outside a session. */
int export_files_main(const char *directory, const char *kind);

#endif
