/* Finds the experiment that `sever run DIR` and `sever sim DIR` mean. */
#ifndef SEVER_CHAOS_RUN_EXPERIMENT_FILE_H
#define SEVER_CHAOS_RUN_EXPERIMENT_FILE_H

#include "proxy/base/error.h"

/* Sets *file to the directory's experiment.yaml or experiment.yml if `path` is a directory, and to
 * a copy of `path` otherwise. The caller frees it. Returns -ENOENT if the directory has neither
 * file; the message then lists its other YAML files. */
[[nodiscard]]
int run_find_experiment(const char *path, char **file, struct error *error);

#endif
