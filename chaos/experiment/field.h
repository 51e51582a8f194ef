/* Describes how each field of an experiment is interpreted, which decides how a value is quoted in
 * it. A field is identified by its whole path from the root, so the names that users give to
 * probes, nodes, processes, headers and environment variables have no influence. */
#ifndef SEVER_CHAOS_EXPERIMENT_FIELD_H
#define SEVER_CHAOS_EXPERIMENT_FIELD_H

enum field_syntax {
    FIELD_TEXT,
    FIELD_COMMAND, /* This is a list of arguments, or a string that is split into them. */
    FIELD_SCRIPT,  /* A shell executes it. */
    FIELD_URL,
};

/* A path is a chain of keys, and NULL is the root. The items of a list have the list's path. */
struct field_path {
    const struct field_path *parent;
    const char *key;
};

enum field_syntax field_syntax_of(const struct field_path *path);

#endif
