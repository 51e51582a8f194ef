/* Fetches an experiment's images on the host, before a cluster, a guest or a search starts. */
#ifndef SEVER_CHAOS_RUN_IMAGES_H
#define SEVER_CHAOS_RUN_IMAGES_H

#include <jansson.h>

#include "chaos/experiment/experiment.h"

/* Sets the digest of each image that has none, and applies the images' health checks. `file` is the
 * experiment's path. The caller should catch signals (signals.h), so that an interrupted fetch
 * cleans up. */
[[nodiscard]]
int run_images_fetch(struct experiment *experiment, const char *file, struct error *error);
/* Works like that function, but takes each image that the file records from the cache, if it is
 * still there. Nothing is then built or pulled. */
[[nodiscard]]
int run_images_fetch_recorded(struct experiment *experiment, const char *file, struct error *error);
/* Returns the real paths of Sever's results in the directories that the nodes mount. It leaves out
 * those that contain a mounted path, the experiment's `directory` or the working directory. */
struct experiment_words run_images_list_hidden(const struct experiment *experiment,
                                               const char *directory, const char *work);
/* Appends a line for each image whose digest is not the one that the file records. */
void run_images_append_changes(const struct experiment *experiment, struct text *warnings);
/* Returns advice for a cluster that has failed in a lab that lacks the images' users, or NULL. */
const char *run_images_advise(const struct experiment *experiment);

/* Returns a new map from nodes to digests, or NULL if there are no images. */
json_t *run_images_encode(const struct experiment *experiment);
void run_images_decode(const json_t *digests, struct experiment *experiment);

#endif
