/* An experiment can declare variables with the keys `vars` and `matrix`, and refer to them as
 * {var.NAME}. They are replaced in the parsed document, before any section is read, so a value
 * can't change the document's structure. A file with neither key is left as it is. */
#ifndef SEVER_CHAOS_EXPERIMENT_VARIABLES_H
#define SEVER_CHAOS_EXPERIMENT_VARIABLES_H

#include <stdbool.h>

#include "chaos/experiment/overrides.h"
#include "proxy/base/error.h"

struct experiment;
struct experiment_draw;

struct document;
struct reader;

/* Replaces the document's root with a tree in which the variables and the duration have their final
 * values, and which has no `vars` or `matrix`. Sets the assignments, the number of combinations and
 * duration_given in reader->experiment. Returns 0 or -EINVAL. */
[[nodiscard]]
int variables_apply(const struct reader *reader, const struct experiment_overrides *overrides,
                    struct document *document);
/* Works like variables_apply, but takes the values from an experiment that was read from this
 * document. */
[[nodiscard]]
int variables_restore(const struct experiment *experiment, struct document *document,
                      struct error *error);

enum { VARIABLES_VALUES_MAX = 32 };

/* Returns the value that a seed draws. It does not depend on the file's other variables. */
const char *variables_draw(const struct experiment_draw *draw, uint64_t seed);
/* Returns the first place of that value in the variable's list. */
size_t variables_draw_index(const struct experiment_draw *draw, uint64_t seed);
/* Sets the assignments of the drawn variables to a seed's values, and changes nothing else. */
void variables_assign_draws(struct experiment *experiment, uint64_t seed);

/* Returns the number of combinations of the document's matrix. It is 1 if there is no valid one. */
size_t variables_count_combinations(const struct document *document);
/* Returns true if the document has a variable for this "NAME=VALUE". */
bool variables_declare(const struct document *document, const char *assignment);

#endif
