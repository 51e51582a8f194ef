/* Converts the forms that people naturally type into the forms that the section readers expect, and
 * recognizes the usual mistakes with YAML's punctuation.
 *
 * A function that builds new values adds them to `scratch`, which the caller frees with
 * document_free. The new values have the line and column of the originals. */
#ifndef SEVER_CHAOS_EXPERIMENT_SHORTHAND_H
#define SEVER_CHAOS_EXPERIMENT_SHORTHAND_H

#include "chaos/experiment/reader.h"

/* If *node is one string, replaces it with the list of its arguments. Quotes and backslashes work
 * as in a shell. No shell runs the command, so other shell syntax is refused with -EINVAL. */
[[nodiscard]]
int shorthand_split_command(const struct reader *reader, const struct document_node **node,
                            struct document *scratch);
/* Splits a scalar in the same way, but gives no meaning to characters such as > and *. */
[[nodiscard]]
int shorthand_split_words(const struct reader *reader, const struct document_node **node,
                          struct document *scratch);

/* Returns true if the key at map->items[index] looks like the rest of the previous value, which an
 * unquoted comma has ended. YAML reads {a: x,y} as {a: x, y: null}. */
bool shorthand_follows_comma(const struct document_node *map, size_t index);

/* Returns the step with its nodes or groups joined again, if unquoted commas have
 * separated them: {at: 6s, split: n1,n2 / n3}. */
const struct document_node *shorthand_join_groups(const struct reader *reader,
                                                  const struct document_node *step,
                                                  struct document *scratch);

/* Refuses an unquoted {variable}, which YAML reads as a map. Returns 0 for any other value. */
[[nodiscard]]
int shorthand_check_braces(const struct reader *reader, const struct document_node *node);

/* Rewrites a sentence in place so that each quantity is one word and single spaces separate the
 * words: "within  1 m 30 s" becomes "within 1m30s". */
void shorthand_join_quantities(char *sentence);

#endif
