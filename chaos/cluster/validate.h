/* Finds the mistakes in an experiment that would otherwise appear while its cluster starts. */
#ifndef SEVER_CHAOS_CLUSTER_VALIDATE_H
#define SEVER_CHAOS_CLUSTER_VALIDATE_H

#include "proxy/base/error.h"

struct experiment;

/* Checks that the experiment's programs, files and user exist, and that its templates can be
 * expanded. It executes and writes nothing, but it may extend PATH as a run does. */
[[nodiscard]]
int cluster_validate(const struct experiment *experiment, char *file_directory,
                     struct error *error);

#endif
