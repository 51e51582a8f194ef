/* Parses the links, routes and groups of nodes on which a command acts. The module is pure. */
#ifndef SEVER_CTL_LIB_TARGET_H
#define SEVER_CTL_LIB_TARGET_H

#include <stdbool.h>
#include <stddef.h>

#include <jansson.h>

#include "ctl/words/arguments.h"
#include "proxy/base/error.h"
#include "proxy/base/text.h"
#include "proxy/fault/ruleset.h"

struct target_link {
    struct ruleset_link link;
    bool both_ways;
    char text[RULESET_LINK_TEXT_MAX]; /* "n1->n2", "n1<->n2" */
};

/* Parses "n1->n2", "n1<->n2", or two names, which mean both directions. Returns 0 or -EINVAL. */
[[nodiscard]]
int target_parse_link(const char *const words[], size_t count, struct target_link *link,
                      struct error *error);

/* Parses "n1,n2 / n3,n4" from one or more words, where spaces work like commas. Sets *groups to a
 * new array of arrays of names. Returns -EINVAL for an empty group or fewer than two groups. */
[[nodiscard]]
int target_parse_groups(const char *const words[], size_t count, json_t **groups,
                        struct error *error);

/* Appends the groups in the form "n1,n2 / n3". */
void target_format_groups(json_t *groups, struct text *text);

/* Adds a fault's target to the body, from --route and --direction or else from the link in `words`.
 * Writes a description for messages to `described`. */
[[nodiscard]]
int target_parse_fault(const struct arguments *arguments, const char *const words[], size_t count,
                       json_t *body, char *described, size_t size, struct error *error);

/* Adds "for_ns" to the body if --for was given. Returns -EINVAL for an invalid duration. */
[[nodiscard]]
int target_parse_span(const struct arguments *arguments, json_t *body, struct error *error);

#endif
