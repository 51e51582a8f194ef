/* Decides which nodes of a generated experiment have no vote. Besides the helpers, these are the
 * nodes that the user has named, and those that a recognized store has reported. */
#ifndef SEVER_CHAOS_DRAFT_VOTERS_H
#define SEVER_CHAOS_DRAFT_VOTERS_H

#include "chaos/draft/requests.h"

/* Call this once the clients are placed. It sets the keys `non_voting` and `without_clients`. */
[[nodiscard]]
int draft_mark_non_voters(struct request_choice *choice, struct error *error);

#endif
