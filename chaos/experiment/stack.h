/* `cluster: {compose: FILE}` takes the nodes from a Compose file.
 *
 * Theory of operation. The parser does no I/O, so such an experiment is parsed twice. The first
 * pass stops at the cluster, and reports the files. The caller has them translated (chaos/compose)
 * into a stack, and passes that to the second pass in `struct experiment_overrides`. A stack is the
 * text of a JSON object with these members:
 *
 *   cluster     ordinary keys of a cluster, over which the user's own keys are laid
 *   guessed     a map whose keys are the nodes that look like jobs, and whose values say whether
 *               the name suggests that
 *   masked      a map whose keys are the values that came from .env files or from the environment
 *   published   the {node, port, listen} of each port that the file publishes
 *   stores      a map whose keys are the nodes that have the image of a known store
 *
 * The stack holds secrets, so it stays in memory. Generated files are written from the experiment's
 * text, and therefore only name the Compose file.
 *
 * A cluster with `procfile` but without `nodes` is parsed twice too. In place of a stack, it gets
 * the Procfile's labels as a JSON array. */
#ifndef SEVER_CHAOS_EXPERIMENT_STACK_H
#define SEVER_CHAOS_EXPERIMENT_STACK_H

#include <stdbool.h>

#include "chaos/experiment/node_set.h"
#include "chaos/experiment/template.h"

struct document;
struct experiment;
struct experiment_step;
struct reader;

struct experiment_stack {
    struct experiment_words files, profiles; /* Without the key `compose`, there are no files. */
    struct experiment_words without;         /* These services are left out. */
    char *text;                              /* This is NULL after the first pass. */
    char *procfile, *labels; /* These are NULL unless a Procfile has to name the nodes. */
    struct experiment_words masked;
    bool publishes_ports;
    bool chooses_ready; /* The key `ready` is not the user's. */
    /* The expectation about recovery is the default one, or replays it. It therefore applies to the
     * probe of the published ports too. */
    bool has_default_recovery;
};

static inline bool stack_is_awaited(const struct experiment_stack *stack)
{
    return (stack->files.count && !stack->text) || (stack->procfile && !stack->labels);
}

/* Returns what the second pass was given, for parsing the experiment again. It may be NULL. */
static inline const char *stack_source(const struct experiment_stack *stack)
{
    return stack->text ? stack->text : stack->labels;
}

/* Reads the key `compose`, if there is one, into the reader's experiment. Unless `text` is NULL, it
 * then replaces that key with the stack's. Call it after the variables have been substituted. */
[[nodiscard]]
int stack_apply(const struct reader *reader, const char *text, struct document *document);

/* Returns the lines of a Procfile that run without a port. They are known after the startup. Older
 * formats have none, so that their seeds keep their faults. */
node_set stack_find_procfile_workers(const struct experiment *experiment);

/* Returns the nodes that must be ready before this one restarts. Only `docker compose up` would
 * start a service without a restart policy again, and that command follows `depends_on`. */
node_set stack_find_restart_dependencies(const struct experiment *experiment, size_t node);
/* Returns these nodes and all on which they depend, directly or not. */
node_set stack_add_dependencies(const struct experiment *experiment, node_set nodes);
/* Returns whether the user has chosen the time of this restart, with a step or with its `for`. Such
 * a restart does not wait for a dependency that another step keeps down. */
bool stack_is_restart_scripted(const struct experiment *experiment,
                               const struct experiment_step *step);

#endif
