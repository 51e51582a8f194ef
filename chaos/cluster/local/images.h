/* Runs nodes in container images. The functions do nothing for a node without one.
 *
 * Theory of operation
 *
 * The node's root is an overlay of the image. Its writable layer and its volumes are directories in
 * NODE/data, which the node's disk covers. Power loss and disk faults therefore reach every path
 * that the node writes. A power loss replaces the disk, so the root is then mounted again.
 *
 * A volume that begins with files of the image or the host is an overlay too. Nothing is copied
 * before it is changed, except as image_renames.c explains, and the original never changes.
 * Whiteouts in the writable layer hide Sever's own results.
 *
 * A volume that several nodes write cannot be on the disk of one of them. It is in _volumes/data,
 * and a run cannot pass if such a volume is written and one of its nodes gets a disk fault.
 *
 * If one copied path lies inside another, the users of the outer one get an implied mount of the
 * inner one. A database's directory thus stays on its disk when another node mounts the project. */
#ifndef SEVER_CHAOS_CLUSTER_LOCAL_IMAGES_H
#define SEVER_CHAOS_CLUSTER_LOCAL_IMAGES_H

#include <stddef.h>
#include <stdint.h>

#include "proxy/base/error.h"
#include "proxy/base/text.h"

struct cluster_node;
struct real_cluster;

/* The entry point has this PID in the node's own namespace, after every restart. */
enum { IMAGES_MAIN_PID = 32000 };

/* Opens the node's image, and completes the node's expanded command and environment from it. */
[[nodiscard]]
int images_prepare(struct real_cluster *cluster, size_t node, struct error *error);
/* Mounts the disks and roots of all nodes, once they are prepared. `library` shifts clocks. */
[[nodiscard]]
int images_mount_all(struct real_cluster *cluster, const char *library, struct error *error);
/* Mounts the node's layers after its directory has been emptied or covered by a new disk. */
[[nodiscard]]
int images_mount(struct real_cluster *cluster, size_t node, struct error *error);
/* Call this before each start. A restart empties the node's tmpfs mounts, as under Docker. */
[[nodiscard]]
int images_begin_start(const struct cluster_node *node, struct error *error);
/* Deletes the copies of the user's files. Call it after the disks have ended. */
void images_free(struct real_cluster *cluster);

/* Returns 0 for a node without an image. */
int images_stop_signal(const struct cluster_node *node);
/* Puts the entry point before a command. */
void images_add_entrypoint(const struct cluster_node *node, char ***arguments);
/* Returns whether the node has an image, and shares no writable volume with another node. */
bool images_is_isolated(const struct real_cluster *cluster, size_t node);
/* Unless *path is set, sets it to a file in a volume that the node shares and may write, if one has
 * changed after the wall-clock time `since_ns`. */
void images_find_shared_write(const struct cluster_node *node, int64_t since_ns, struct text *path);
/* Does the same for its implied mounts of other nodes' disks. Call it after the last fault. */
void images_find_borrowed_write(const struct real_cluster *cluster, size_t node, int64_t since_ns,
                                struct text *path);

#endif
