/* Parses a fault such as "n1 n2 5% correlation=25%". Its type (proxy/fault/type.h) defines the
 * words, and its parameters define their values, units and ranges. */
#ifndef SEVER_CTL_WORDS_FAULT_H
#define SEVER_CTL_WORDS_FAULT_H

#include <stddef.h>

#include "ctl/words/arguments.h"
#include "proxy/base/error.h"
#include "proxy/fault/type.h"

#define FAULT_CHANGE_USAGE "severctl faults set NAME KEY=VALUE..."

/* One parameter that was given, or that has a default on the command line. */
struct fault_setting {
    const struct ruleset_parameter *parameter;
    char *text;      /* the value as it was written, which is valid for the parameter */
    uint64_t number; /* the parsed value, unless the parameter is a string */
};

struct fault_settings {
    struct fault_setting *items;
    size_t count;
    const char *file; /* the word that names a table's file, or NULL */
};

/* This paragraph of --help explains how fault commands take their link and parameters. */
extern const char fault_link_words[];

/* Finds a fault type by its command or its API name. Returns false if there is none. */
bool fault_words_find(const char *word, enum ruleset_fault_type *type);
/* Returns the mask of the options that the type's command accepts. */
uint64_t fault_words_options(enum ruleset_fault_type type);

/* Returns how many of the first words form the link. */
size_t fault_words_count_link(enum ruleset_fault_type type, const char *const words[], size_t count,
                              const struct arguments *arguments);

/* Parses the options and the words after the link, which are VALUE... [KEY=VALUE...]. KEY VALUE is
 * accepted too. `usage` is quoted in error messages. Returns 0 or -EINVAL. In both cases, the
 * caller frees the settings. */
[[nodiscard]]
int fault_words_parse(enum ruleset_fault_type type, const char *const words[], size_t count,
                      const struct arguments *arguments, const char *usage,
                      struct fault_settings *settings, struct error *error);
/* Works like fault_words_parse, but reads only KEY=VALUE... for a fault that already exists. */
[[nodiscard]]
int fault_words_parse_changes(enum ruleset_fault_type type, const char *const words[], size_t count,
                              const struct arguments *arguments, struct fault_settings *settings,
                              struct error *error);
void fault_settings_free(struct fault_settings *settings);

/* Replaces the error about a fault's words if they are one node and a value, as in "n1 200ms".
 * `ends` is the result of fault_words_count_link. */
void fault_words_explain_lone_node(const char *const words[], size_t count, size_t ends,
                                   struct error *error);

#endif
