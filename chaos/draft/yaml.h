/* Writes the values of generated experiments as a person would lay them out. Until then, they are
 * kept as jansson's values. */
#ifndef SEVER_CHAOS_DRAFT_YAML_H
#define SEVER_CHAOS_DRAFT_YAML_H

#include <jansson.h>

#include "proxy/base/text.h"

struct document_node;

/* Both return a new reference. The second returns NULL if the text is not YAML. */
json_t *draft_yaml_decode(const struct document_node *value);
json_t *draft_yaml_parse(const char *text);

/* Appends a value on one line. */
void draft_yaml_append_value(json_t *value, struct text *out);
/* Does the same, but quotes every string except for a few plain words. Sever ignores the types of
 * scalars, but an editor that checks the file against its schema does not. */
void draft_yaml_append_typed(const json_t *value, struct text *out);
/* Appends a map. Each entry gets one line, unless it is a map that would not fit. */
void draft_yaml_append_entries(json_t *map, int indent, struct text *out);
/* Appends a list of Sever's own phrases, which need no quotes, and releases it. A phrase that
 * begins with # is a comment. With NULL as the key, the lines continue an earlier list. */
void draft_yaml_append_phrases(const char *key, json_t *phrases, struct text *out);

#endif
