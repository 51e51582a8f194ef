/* Reads a Procfile, and the file .env beside it. */
#ifndef SEVER_CHAOS_LOCALHOST_PROCFILE_H
#define SEVER_CHAOS_LOCALHOST_PROCFILE_H

#include <stdbool.h>

#include "chaos/experiment/template.h"
#include "proxy/base/text.h"

enum procfile_kind { PROCFILE_COMMANDS, PROCFILE_VARIABLES };

struct procfile_line {
    char *key, *value; /* a label with its command, or a variable with its value */
    char *node; /* A command's node has the label as its name, unless no node can have that. */
};

struct procfile {
    struct procfile_line *lines;
    size_t count;
    /* Each line of this text names a line of the file that was skipped or is ambiguous. It quotes
     * nothing, because the file may have secrets. */
    struct text warnings;
};

/* Returns whether the path ends in a name such as Procfile or Procfile.dev. */
bool procfile_is_named(const char *path);

/* Call procfile_free even after a failure. */
[[nodiscard]]
int procfile_parse(const char *text, size_t length, const char *path, enum procfile_kind kind,
                   struct procfile *file, struct error *error);
[[nodiscard]]
int procfile_read(const char *path, enum procfile_kind kind, struct procfile *file,
                  struct error *error);
void procfile_free(struct procfile *file);

/* Returns the line that starts this node, or NULL. */
const struct procfile_line *procfile_find_node(const struct procfile *file, const char *node);

#endif
