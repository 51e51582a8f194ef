/* Runs `docker compose config`, or the same command of the standalone program docker-compose. */
#ifndef SEVER_CHAOS_COMPOSE_PROGRAM_H
#define SEVER_CHAOS_COMPOSE_PROGRAM_H

#include <jansson.h>

#include "chaos/experiment/stack.h"
#include "proxy/base/error.h"
#include "proxy/base/text.h"

/* Returns the resolved model of the files, which have absolute paths, and of one further file with
 * the text `extra`. Compose runs in `directory`. What it prints on standard error goes to
 * `messages`. Returns -ENOPKG without a suitable program, and -EINVAL if it rejects the files. */
[[nodiscard]]
int compose_run_config(const struct experiment_stack *request, const char *directory,
                       const char *extra, json_t **model, struct text *messages,
                       struct error *error);

#endif
