/* Asks Git which values the project in the working directory has committed. */
#ifndef SEVER_CHAOS_CLUSTER_COMMITTED_H
#define SEVER_CHAOS_CLUSTER_COMMITTED_H

#include "chaos/experiment/template.h"

/* Adds each value to *found that a file of the last commit has as a whole word. The values have no
 * line break. It finds none without Git, and stops searching after a few seconds. */
void committed_find(const struct experiment_words *values, struct experiment_words *found);

#endif
