/* Declares what the files about images share. images.h explains the design. */
#ifndef SEVER_CHAOS_CLUSTER_LOCAL_IMAGE_INTERNAL_H
#define SEVER_CHAOS_CLUSTER_LOCAL_IMAGE_INTERNAL_H

#include "chaos/cluster/local/images.h"
#include "chaos/experiment/image.h"
#include "chaos/image/image.h"
#include "chaos/image/results.h"
#include "proxy/wire/lab_image.h"

/* One node creates each volume, and mounts it at `view`. All its users copy that mount. */
struct volume {
    struct experiment_volume wanted; /* Only `path` and `copy` are owned, and both are absolute. */
    /* The order is that of precedence among the users of a named volume. */
    enum {
        VOLUME_EMPTY,
        VOLUME_EMPTY_IN_IMAGE,
        VOLUME_FROM_IMAGE,
        VOLUME_FROM_HOST,
        VOLUME_FILE,
    } origin;
    bool is_implied; /* See images.h. */
    size_t node;
    pid_t init_pid;
    const struct volume *owner; /* The following members are valid only in the owner. */
    enum { VOLUME_ON_DISK, VOLUME_SHARED, VOLUME_UNWRITTEN } place;
    const struct lab_image *recipient; /* The copy belongs to this user, unless it is NULL. */
    struct text layer;                 /* What is written to PATH goes to LAYER/files/PATH. */
    struct text view;
    struct image_results hidden; /* The node does not see these directories of the copied path. */
    struct text fixed;           /* This lists the directories that cannot be renamed. */
};

struct node_image {
    const struct experiment_image *wanted;
    struct image image;
    const struct node_image *twin; /* an earlier node with the same image, or NULL */
    struct lab_image process;
    char *encoded_process;
    char **entrypoint;
    int stop_signal;
    pid_t init_pid;
    const char *data;  /* NODE/data */
    struct text stage; /* the tmpfs of proxy/wire/lab_image.h */
    const char *clock_files[2];
    bool has_name_server; /* See name_server.h. */
    bool shows_directory; /* The image gets {dir}, because the experiment may use it. */
    bool has_disk, has_root, has_started;
    bool has_redirects; /* See image_renames.c. */
    bool gets_copies; /* Our own files seem to be root's, so their copies go to the image's user. */
    struct volume *volumes; /* A volume precedes those that are mounted inside it. */
    size_t volume_count;
};

/* Opens a path as if the directory `root` were /. Returns a descriptor, or -1 with errno set. */
int image_mounts_open_inside(const char *root, const char *path, int flags);
/* The first function mounts the node's layers, and the second joins them into its root. */
[[nodiscard]]
int image_mounts_create_layers(const struct node_image *image, struct error *error);
[[nodiscard]]
int image_mounts_create_root(const struct node_image *image, struct error *error);
/* Mounts a volume again after its owner's disk has been replaced. */
[[nodiscard]]
int image_mounts_renew(const struct node_image *image, const struct volume *volume,
                       struct error *error);
[[nodiscard]]
int image_mounts_create_working_directory(const struct node_image *image, struct error *error);

/* Sets the user and groups of image->process, and appends the user's home directory. */
[[nodiscard]]
int image_users_resolve(struct node_image *image, struct text *home, struct error *error);

/* Sets the limits of image->process. It may raise our own hard limits. */
void image_limits_resolve(struct node_image *image);

/* Returns whether we may let overlayfs rename the directories of a lower layer. */
bool image_renames_can_redirect(void);
/* Returns whether the volume will need the next function, once the node's layers are mounted. */
bool image_renames_need_copies(const struct node_image *image, const struct volume *volume);
/* Replaces the directories of a new volume by copies, which can be renamed. */
[[nodiscard]]
int image_renames_copy(const struct node_image *image, struct volume *volume, struct error *error);

[[nodiscard]]
int image_volumes_list(const struct real_cluster *cluster, size_t node, struct error *error);
/* Adds the node's implied volumes, after those of all nodes have been listed. */
[[nodiscard]]
int image_volumes_complete(const struct real_cluster *cluster, size_t node, struct error *error);
/* Gives the node's volumes their owners and places, after those of all nodes are complete. */
void image_volumes_place(const struct real_cluster *cluster, size_t node);
void image_volumes_free(const struct real_cluster *cluster, struct node_image *image);

#endif
