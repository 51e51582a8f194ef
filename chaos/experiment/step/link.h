/* Describes a fault on a link in the words of its step, as in "delay n1<->n2 150ms". */
#ifndef SEVER_CHAOS_EXPERIMENT_STEP_LINK_H
#define SEVER_CHAOS_EXPERIMENT_STEP_LINK_H

#include "chaos/experiment/step/step.h"

/* Returns the word that comes before the link. */
const char *step_link_word(const struct experiment_step *step);
/* Appends what follows the link: the amount, and each other parameter that is not the default. */
void step_link_append_amount(const struct experiment_step *step, struct text *out);

/* In a wrap, the user's requests come from this node. In a timeline, it stands for the clients. */
#define STEP_GATEWAY "gateway"
bool step_link_has_gateway(const struct experiment_step *step);

#endif
