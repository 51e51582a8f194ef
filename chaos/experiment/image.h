/* The key `image`, which runs a node in a container image. */
#ifndef SEVER_CHAOS_EXPERIMENT_IMAGE_H
#define SEVER_CHAOS_EXPERIMENT_IMAGE_H

#include "chaos/experiment/cluster.h"
#include "proxy/base/text.h"

enum { EXPERIMENT_VOLUMES_MAX = 64, EXPERIMENT_IMAGE_GROUPS_MAX = 16, EXPERIMENT_ULIMITS = 16 };

/* The index of a name, such as "nofile", is the number of its resource in Linux. */
extern const char *const experiment_ulimit_names[EXPERIMENT_ULIMITS];

struct experiment_ulimit {
    bool is_set;
    uint64_t soft, hard; /* UINT64_MAX means unlimited. */
};

/* At most one of `name`, `copy`, `content` and `is_tmpfs` is set. */
struct experiment_volume {
    char *path; /* This absolute path in the node has no slash at its end. */
    char *name;
    char *copy; /* This path on the host may be relative to the experiment's directory. */
    char *content;
    bool is_tmpfs, is_read_only;
};

enum experiment_pull { EXPERIMENT_PULL_MISSING, EXPERIMENT_PULL_ALWAYS, EXPERIMENT_PULL_NEVER };

struct experiment_build {
    char *context; /* This is NULL unless the image is built. */
    char *dockerfile, *target;
    struct experiment_words arguments; /* Each is NAME=VALUE. */
};

/* A member that is NULL or 0 leaves the choice to the image. */
struct experiment_image {
    char *name;
    char digest[72];       /* This is empty until the image has been fetched. */
    char *recorded_digest; /* the digest in the file's key `digests` */
    struct experiment_build build;
    enum experiment_pull pull;
    bool has_entrypoint; /* `entrypoint` replaces the image's, even if it is empty. */
    struct experiment_words entrypoint, groups;
    struct experiment_words unset; /* Each is NAME=, for a variable that is not inherited. */
    struct text hosts;             /* These lines of /etc/hosts have a tab after the address. */
    char *user, *directory;
    int stop_signal;
    bool has_terminal, has_open_input; /* These are the keys `tty` and `stdin_open`. */
    bool is_read_only;
    bool has_init; /* The entry point is not PID 1. */
    struct experiment_ulimit ulimits[EXPERIMENT_ULIMITS];
    struct experiment_volume *volumes;
    size_t volume_count;
};

struct reader;
struct document_node;
/* Leaves *out at NULL if the value is empty. The caller frees it even after a failure. */
[[nodiscard]]
int experiment_read_image(const struct reader *reader, const struct document_node *node,
                          struct experiment_image **out);
void experiment_free_image(struct experiment_image *image);
/* Returns whether the cluster's map or one of its overrides names an image. */
bool experiment_names_image(const struct document_node *cluster);
/* Returns NULL for a node without an image. */
const struct experiment_image *experiment_image_of(const struct experiment_cluster *cluster,
                                                   size_t node);
bool experiment_has_images(const struct experiment_cluster *cluster);
/* These read and write the key `digests` of a generated file. Read it after the cluster. */
[[nodiscard]]
int experiment_read_digests(const struct reader *reader, const struct document_node *map);
void experiment_write_digests(const struct experiment_cluster *cluster, struct text *out);
/* Parses a signal such as SIGINT, INT, 2 or SIGRTMIN+3. Returns 0 if it is unknown. */
int experiment_parse_signal(const char *text);

#endif
