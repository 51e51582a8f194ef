/* Runs a program in the container image of a lab node, for sever and severctl.
 *
 * The mount namespace of such a node has the host's files, as in any node, and a tmpfs whose source
 * is LAB_IMAGE_SOURCE. That tmpfs holds the image's root and the encoded struct lab_image. A
 * program changes its root when it starts, so Sever's own helpers can run in the node too.
 *
 * Each start of the entry point creates a container: a PID namespace inside the node's, and a mount
 * namespace that differs only in /proc. Commands join it, and end with it. Clients, sidecars and
 * debuggers must outlive the entry point, so they stay in the node, from where they see it too. */
#ifndef SEVER_WIRE_LAB_IMAGE_H
#define SEVER_WIRE_LAB_IMAGE_H

#include <limits.h>
#include <stdbool.h>
#include <sys/resource.h>
#include <sys/types.h>

#define LAB_IMAGE_SOURCE "sever-image"
#define LAB_IMAGE_FILE "process.json"
enum { LAB_IMAGE_GROUPS_MAX = 64 };

struct lab_image {
    char root[PATH_MAX];      /* a path in the node's mount namespace */
    char directory[PATH_MAX]; /* the working directory in the image */
    uid_t user;
    gid_t groups[LAB_IMAGE_GROUPS_MAX]; /* The first one is the primary group. */
    size_t group_count;
    /* The host user's files seem to be root's, and changing their owner would copy them all. The
     * image's user therefore gets root's access to files. */
    bool has_file_access;
    /* A process whose own hard limit is lower gets that one instead. */
    struct lab_image_limit {
        bool is_set;
        struct rlimit values;
    } limits[RLIM_NLIMITS];
    char **environment; /* This list ends with NULL, and does not select a clock. */
};

/* The caller frees the text. */
char *lab_image_encode(const struct lab_image *image);
/* Returns NULL if the text is NULL or malformed. */
struct lab_image *lab_image_decode(const char *text);
/* Returns the image of the node with this init process, or NULL if it has none. Call
 * lab_entry_join first. */
struct lab_image *lab_image_find(pid_t pid);

/* Completes the container. Call it as PID 1 of a new namespace. Returns 0 or -errno. */
[[nodiscard]]
int lab_image_create_container(const struct lab_image *image);
/* Call this after lab_entry_enter. If the container is running, the caller's children start in it.
 * Returns 0 or -errno. Neither function allocates memory. */
[[nodiscard]]
int lab_image_join_container(const struct lab_image *image);

/* Gives a process in the node the image's root, working directory, limits and user. It makes only
 * system calls. Returns 0 or -errno, which is -EUSERS if the lab lacks the user or a group. */
[[nodiscard]]
int lab_image_enter(const struct lab_image *image);
/* Describes an errno of that function or of the exec after it. */
const char *lab_image_describe_error(int code);
/* Gives a pipe to the image's user, who could not open /dev/stdout otherwise. */
void lab_image_hand_over(const struct lab_image *image, int fd);

#endif
