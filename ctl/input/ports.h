/* In a cluster on localhost, a word such as :7001 selects the node that has this port. */
#ifndef SEVER_CTL_INPUT_PORTS_H
#define SEVER_CTL_INPUT_PORTS_H

#include "ctl/lib/session.h"
#include "ctl/words/arguments.h"

/* Replaces such words by names. The arguments then point into `words`, which has
 * ARGUMENTS_WORDS_MAX entries. Returns an exit code. */
[[nodiscard]]
int ports_resolve(struct session *session, struct arguments *arguments, struct text *words);

#endif
