/* What severd says of its links, for proof.h. Pure. */
#ifndef SEVER_CHAOS_PLAYER_PROOF_READ_H
#define SEVER_CHAOS_PLAYER_PROOF_READ_H

#include <jansson.h>

#include "chaos/nemesis/proof.h"

/* Fills `now` (and, when baseline, `before`) of each link from the answer of GET /v1/links. Links
 * that the answer does not have keep what they had. */
void proof_read_links(json_t *answer, struct proof_link *links, size_t count, bool baseline);

#endif
