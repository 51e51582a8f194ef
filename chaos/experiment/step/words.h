/* Reads a step whose value is what follows the same word on severctl's command line, as in
 * {at: 2s, delay: n1 n2 80ms --jitter 5ms}. */
#ifndef SEVER_CHAOS_EXPERIMENT_STEP_WORDS_H
#define SEVER_CHAOS_EXPERIMENT_STEP_WORDS_H

#include "chaos/experiment/reader.h"

/* Returns the key with which a step injects this type of fault, such as "flap", or NULL if only
 * the key `fault` injects it. */
const char *words_fault_key(enum ruleset_fault_type type);
/* Returns whether this key of a step injects a fault on a link. */
bool words_is_fault_key(const char *key);

/* Returns whether the value of this action is a command line, which words_read has to read. */
bool words_apply(enum experiment_action action, const struct document_node *value);

/* Reads the value of `key` into the step, whose action is set. If the value has the option --for or
 * --name, *map becomes a copy of the step's map with that key. `scratch` owns the copy. */
[[nodiscard]]
int words_read(const struct reader *reader, const char *key, const struct document_node **map,
               struct experiment_step *step, struct document *scratch);

#endif
