/* Lets a replay or shrunk file run in any checkout of the project in which it was recorded.
 *
 * Such a file stores its directories relative to the top of the project. It also stores a marker,
 * which is the relative path of the original experiment. A directory that contains the marker is a
 * checkout. chaos/doc/RANDOM-FAULTS.md has the rules for choosing one. */
#ifndef SEVER_CHAOS_RUN_PROJECT_H
#define SEVER_CHAOS_RUN_PROJECT_H

#include "chaos/run/context.h"

/* Parses the text of options->file, and sets the experiment's directories from its `paths`. If the
 * project has moved, the text is replaced by one whose absolute paths point into this checkout.
 * The text of a Compose file is replaced by the experiment that `sever init` would write.
 * It fails if the run needs files that cannot be found. The caller always frees the experiment. */
[[nodiscard]]
int project_parse(const struct run_options *options, struct text *text,
                  struct experiment *experiment, struct error *error);

/* Translates the Compose file that an experiment in `directory` awaits, and prints the warnings.
 * The caller frees the stack. */
[[nodiscard]]
int project_load_stack(const struct experiment *experiment, const char *directory, char **stack,
                       struct error *error);

/* Returns the way from a directory to a path. Both are absolute. The caller frees it. */
char *project_make_relative(const char *path, const char *directory);

/* Computes the `paths` for the replay of a run that has a directory. The caller frees each. */
void project_describe(const struct run_context *context, char *paths[PATHS_COUNT]);

/* Returns the top of the experiment's project, which is its repository or else its directory. The
 * caller frees it. */
char *project_find_top(const struct experiment *experiment, const char *file);
/* Replaces the directory at the beginning of each path, and returns the number of replacements. */
size_t project_relocate(struct text *text, const char *from, const char *to);

/* Returns the top of the repository that has this absolute path, or NULL. The caller frees it. */
char *project_find_repository(const char *start);

#endif
