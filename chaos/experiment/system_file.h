/* A system file says how to talk to a kind of server. chaos/doc/SYSTEMS.md describes the format.
 *
 * Theory of operation. The key `system` is a map, and a name or a path is short for {from: NAME}.
 * system_file_apply lays that map over the file that `from` names, and copies the result into the
 * ordinary keys of the experiment: `client`, `leader`, `ports` and `workload`. The reader of the
 * cluster then takes the remaining keys from the map.
 *
 * The parser does no I/O, so an experiment that names the user's own file is parsed twice. The
 * first pass reports the path, and the second gets the text in `struct experiment_overrides`.
 * Generated files contain the resulting map, so that they do not change with any system file. */
#ifndef SEVER_CHAOS_EXPERIMENT_SYSTEM_FILE_H
#define SEVER_CHAOS_EXPERIMENT_SYSTEM_FILE_H

#include <stdbool.h>
#include <stddef.h>

#include "proxy/base/error.h"

struct document;
struct document_node;
struct experiment;
struct reader;

enum system_login_part {
    LOGIN_USER,
    LOGIN_PASSWORD,
    LOGIN_DATABASE,
    LOGIN_IF,
    LOGIN_UNLESS,
    LOGIN_PARTS
};

struct system_login { /* Each part is NULL, a literal value, or the name of a setting. */
    char *parts[LOGIN_PARTS];
};

struct system_file {
    char *path;         /* the user's own file, or NULL */
    char *source;       /* Its text is NULL after the first pass. */
    char *definition;   /* the resulting map as YAML, or NULL for the plain name of a driver */
    char *advice;       /* It follows a lost write, and may be NULL. */
    char *power_advice; /* So does this, but only if the run had a power loss. */
    char **bootstrap_options; /* This list ends with NULL, or is NULL. */
    char **formation_check;   /* So does this command, which is `formed` in the file. */
    char **identity_check;    /* So does this one, which is `identify`. */
    struct system_login *logins;
    size_t login_count;
};

static inline bool system_file_is_awaited(const struct system_file *file)
{
    return file->path && !file->source;
}

/* A setting is a variable of a node, as in $PGPORT, or an option, as in --port. */
static inline bool system_file_is_setting(const char *text)
{
    return text[0] == '$' || (text[0] == '-' && text[1] == '-');
}

/* Resolves the cluster's key `system`. `source` is the text of the user's file, or NULL. Call it
 * after the variables and the stack have been applied. */
[[nodiscard]]
int system_file_apply(const struct reader *reader, const char *source, struct document *document);
/* Puts the experiment's definition into the document from which the experiment was read. */
[[nodiscard]]
int system_file_restore(const struct experiment *experiment, struct document *document,
                        struct error *error);

/* These read the resolved key `system`. Its `nodes` are read after `without_clients`. */
[[nodiscard]]
int experiment_read_system(const struct reader *reader, const struct document_node *node);
[[nodiscard]]
int experiment_read_system_nodes(const struct reader *reader, const struct document_node *node);
void system_file_free(struct system_file *file);

/* ---- the bundled files ----------------------------------------------------------------------- */

struct system_bundle {
    const char *name, *text;
    bool needs_survey; /* Only `sever try` and `sever wrap --load` look for this system. */
};

extern const struct system_bundle system_bundles[];
extern const size_t system_bundle_count;

/* The catalog has one file of the user's, if this process has added it, and then the bundled ones.
 * That file's name is its path, and both strings are borrowed. */
[[nodiscard]]
int system_catalog_add(const char *path, const char *text, struct error *error);
const struct system_bundle *system_catalog_at(size_t index); /* It returns NULL after the last. */
/* Checks that the user's file has what recognition needs. */
[[nodiscard]]
int system_file_check(const char *path, const char *text, struct error *error);
bool system_file_is_path(const char *name);
/* Returns the program for which a value such as bundled:mongodb.js stands, or NULL. */
const char *system_bundle_find_source(const char *reference);
/* These return a list below `detect`, which may be empty, and whether it has the word. */
const struct document_node *system_file_detect(const struct document_node *system, const char *key);
bool system_file_detects(const struct document_node *system, const char *key, const char *word);

/* Returns the resolved map of a bundled file, which belongs to the document. */
const struct document_node *system_file_open(const struct system_bundle *bundle,
                                             struct document *document);
/* Does the same for the file with this name, or returns NULL. */
const struct document_node *system_file_open_named(const char *system, struct document *document);
/* Returns whether the map's `detect` lists the image, whose name may have a registry and a tag. */
bool system_file_has_image(const struct document_node *system, const char *image);
/* Returns whether any bundled file lists the image. */
bool system_file_is_store(const char *image);
/* Returns the port of a bundled system that applies if no setting names another. */
const char *system_file_default_port(const struct document_node *system);

#endif
