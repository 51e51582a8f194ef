/* A survey chooses its own faults and expectations, but must not lose the other parts of the user's
 * experiment, even if that is incomplete. */
#ifndef SEVER_CHAOS_SURVEY_WHOLE_FILE_H
#define SEVER_CHAOS_SURVEY_WHOLE_FILE_H

#include <jansson.h>

#include "chaos/experiment/document.h"
#include "proxy/base/text.h"

/* Returns whether the file has no key that a bare cluster would lack. */
bool whole_file_has_only_cluster(const struct document_node *root);
/* Adds the missing keys that only `sever run` needs. The root is that of the text, whose lines keep
 * their numbers. */
void whole_file_complete(const struct document_node *root, struct text *text);
/* Appends the parts of the user's file that have not reached the sections of a try's experiments,
 * as in "'timeline', 'expect'". `written` is that file as it was typed, and `original` has its
 * values as the sections got them. */
void whole_file_list_unused(const struct document_node *written, const json_t *original,
                            const json_t *sections, struct text *out);

#endif
