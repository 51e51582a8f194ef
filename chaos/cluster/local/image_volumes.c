/* Decides what each volume begins with, which nodes share it, and where its writes go. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "chaos/cluster/local/disks.h"
#include "chaos/cluster/local/image_internal.h"
#include "chaos/cluster/local/internal.h"
#include "chaos/experiment/experiment.h"
#include "chaos/image/cache.h"
#include "proxy/base/array.h"
#include "proxy/base/file_tree.h"

static void inspect_image(const struct node_image *image, struct volume *volume)
{
    int fd =
        image_mounts_open_inside(image->image.root, volume->wanted.path, O_RDONLY | O_DIRECTORY);
    if (fd < 0)
        return;
    DIR *directory = memory_must(fdopendir(fd));
    int count = 0; /* Every directory has the entries . and .. */
    while (count <= 2 && readdir(directory))
        count++;
    volume->origin = count > 2 ? VOLUME_FROM_IMAGE : VOLUME_EMPTY_IN_IMAGE;
    closedir(directory);
}

/* An image may spell a path in any way. The result cannot lead out of a layer. */
static char *normalize(const char *path)
{
    char *clean = memory_allocate_zeroed(strlen(path) + 2, 1);
    for (size_t length; (length = strcspn(path += strspn(path, "/"), "/")); path += length) {
        if (strncmp(path, "..", length) != 0)
            snprintf(clean + strlen(clean), length + 2, "/%.*s", (int)length, path);
        else if (length == 2 && clean[0])
            *strrchr(clean, '/') = '\0';
    }
    return clean;
}

[[nodiscard]]
static int inspect_host(const struct real_cluster *cluster, struct volume *volume,
                        struct error *error)
{
    struct text path = {0};
    struct stat status;
    if (volume->wanted.copy[0] != '/')
        text_append(&path, "%s/", cluster->file_directory);
    text_append(&path, "%s", volume->wanted.copy);
    const char *copy = volume->wanted.copy = realpath(path.data, NULL) ?: normalize(path.data);
    text_free(&path);
    if (stat(copy, &status) < 0)
        return errno == ENOENT
                   ? 0
                   : error_set(error, -errno, "can't copy %s: %s", copy, strerror(errno));
    if (!S_ISDIR(status.st_mode) && !S_ISREG(status.st_mode))
        return error_set(error, -EINVAL,
                         "%s is a socket, a pipe or a device, which would lead out of the lab: "
                         "remove the volume %s",
                         copy, volume->wanted.path);
    volume->origin = S_ISDIR(status.st_mode) ? VOLUME_FROM_HOST : VOLUME_FILE;
    return cluster_check_visible(cluster, copy, error);
}

/* The first volume at a path takes precedence. */
[[nodiscard]]
static int add(const struct real_cluster *cluster, size_t node, const char *path,
               const struct experiment_volume *wanted, struct error *error)
{
    struct node_image *image = cluster->nodes[node].local->image;
    struct volume volume = {.wanted = *wanted, .node = node, .init_pid = image->init_pid};
    volume.wanted.path = normalize(path);
    bool is_taken = !volume.wanted.path[0];
    for (size_t i = 0; i < image->volume_count; i++)
        is_taken |= strcmp(image->volumes[i].wanted.path, volume.wanted.path) == 0;
    if (is_taken) {
        free(volume.wanted.path);
        return 0;
    }
    int code = wanted->copy ? inspect_host(cluster, &volume, error) : 0;
    if (wanted->content)
        volume.origin = VOLUME_FILE;
    else if (!wanted->copy)
        inspect_image(image, &volume);
    ARRAY_APPEND(image->volumes, image->volume_count, volume);
    return code;
}

static int compare_paths(const void *left, const void *right)
{
    const struct volume *a = left, *b = right;
    return strcmp(a->wanted.path, b->wanted.path);
}

int image_volumes_list(const struct real_cluster *cluster, size_t node, struct error *error)
{
    struct node_image *image = cluster->nodes[node].local->image;
    const struct experiment_volume *wanted = image->wanted->volumes;
    json_t *declared = json_object_get(image->image.config, "Volumes");
    int code = 0;
    for (size_t i = 0; code == 0 && i < image->wanted->volume_count; i++)
        code = add(cluster, node, wanted[i].path, &wanted[i], error);
    for (void *at = json_object_iter(declared); code == 0 && at;
         at = json_object_iter_next(declared, at))
        code = add(cluster, node, json_object_iter_key(at), &(struct experiment_volume){0}, error);
    return code;
}

static bool are_same(const struct experiment_volume *a, const struct experiment_volume *b)
{
    return a == b || (a->name && b->name && strcmp(a->name, b->name) == 0) ||
           (a->copy && b->copy && strcmp(a->copy, b->copy) == 0);
}

static bool contains(const char *directory, const char *path)
{
    size_t length = strlen(directory);
    return strncmp(path, directory, length) == 0 && (!path[length] || path[length] == '/');
}

static bool has_writer(const struct real_cluster *cluster, const char *source)
{
    for (size_t i = 0; i < experiment_launch_count(&cluster->experiment->cluster); i++) {
        const struct node_image *image = cluster->nodes[i].local->image;
        for (size_t k = 0; image && k < image->volume_count; k++) {
            const struct experiment_volume *other = &image->volumes[k].wanted;
            if (other->copy && !other->is_read_only && contains(other->copy, source))
                return true;
        }
    }
    return false;
}

/* Mounts `inner` at its place in `outer`, unless another volume hides that place. The arguments are
 * values, because the list that they come from may move. */
static void imply(const struct real_cluster *cluster, struct volume outer, struct volume inner)
{
    struct node_image *image = cluster->nodes[outer.node].local->image;
    const char *source = inner.wanted.copy;
    if (!source || !outer.wanted.copy || inner.is_implied || !contains(outer.wanted.copy, source) ||
        !has_writer(cluster, source))
        return;
    struct text path = {0};
    text_append(&path, "%s%s", outer.wanted.path, source + strlen(outer.wanted.copy));
    for (size_t i = 0; i < image->volume_count; i++) {
        const char *other = image->volumes[i].wanted.path;
        if (strcmp(other, path.data) == 0 ||
            (contains(other, path.data) && strlen(other) > strlen(outer.wanted.path))) {
            text_free(&path);
            return;
        }
    }
    outer.wanted.path = path.data;
    outer.wanted.copy = memory_copy_text(source);
    outer.origin = inner.origin;
    outer.is_implied = true;
    ARRAY_APPEND(image->volumes, image->volume_count, outer);
}

int image_volumes_complete(const struct real_cluster *cluster, size_t node, struct error *error)
{
    struct node_image *image = cluster->nodes[node].local->image;
    for (size_t outer = 0; outer < image->volume_count; outer++) {
        for (size_t i = 0; i < experiment_launch_count(&cluster->experiment->cluster); i++) {
            const struct node_image *other = cluster->nodes[i].local->image;
            for (size_t k = 0; other && k < other->volume_count; k++)
                imply(cluster, image->volumes[outer], other->volumes[k]);
        }
    }
    if (image->volume_count > EXPERIMENT_VOLUMES_MAX)
        return error_set(error, -E2BIG,
                         "a node may have at most %d volumes, including its image's "
                         "and those whose source is inside one of its own",
                         EXPERIMENT_VOLUMES_MAX);
    if (image->volume_count)
        qsort(image->volumes, image->volume_count, sizeof(image->volumes[0]), compare_paths);
    return 0;
}

/* Returns whether the volume can be replaced while its node runs. */
static bool is_renewable(const struct node_image *image, const struct volume *volume)
{
    for (const struct volume *later = volume + 1; later < image->volumes + image->volume_count;
         later++)
        if (contains(volume->wanted.path, later->wanted.path))
            return false;
    return !contains(volume->wanted.path, image->process.directory);
}

/* A volume can stay on its owner's disk if the other users are readers, jobs that end before the
 * faults, a workload that only borrows the owner's image, or nodes that only mount a parent. */
static bool may_borrow(const struct real_cluster *cluster, const struct volume *user,
                       const struct volume *owner)
{
    const struct experiment *experiment = cluster->experiment;
    const struct node_image *image = cluster->nodes[user->node].local->image;
    bool is_job = user->node >= cluster->node_count;
    if (user->node == owner->node ||
        (is_job && !experiment->startup_ns && user->node != experiment->cluster.load_job))
        return true;
    bool has_same_image = strcmp(image->wanted->digest,
                                 cluster->nodes[owner->node].local->image->wanted->digest) == 0;
    return !owner->wanted.is_read_only && is_renewable(image, user) &&
           (user->wanted.is_read_only || (is_job && has_same_image) ||
            (user->is_implied && !owner->is_implied));
}

static unsigned rank_as_owner(const struct volume *volume)
{
    return 4U * volume->origin + 2U * !volume->wanted.is_read_only + !volume->is_implied;
}

static void choose_place(const struct real_cluster *cluster, struct volume *volume)
{
    bool is_written = false, is_shared = false;
    for (size_t i = 0; i < experiment_launch_count(&cluster->experiment->cluster); i++) {
        const struct node_image *image = cluster->nodes[i].local->image;
        for (size_t k = 0; image && k < image->volume_count; k++) {
            const struct volume *other = &image->volumes[k];
            if (!are_same(&volume->wanted, &other->wanted))
                continue;
            if (!volume->owner || rank_as_owner(other) > rank_as_owner(volume->owner))
                volume->owner = other;
            if (other->wanted.copy && image->gets_copies &&
                (!volume->recipient ||
                 (!other->is_implied && (other == volume || volume->is_implied))))
                volume->recipient = &image->process;
            is_written |= !other->wanted.is_read_only;
            is_shared |= !may_borrow(cluster, other, volume);
        }
    }
    volume->place = !is_written ? VOLUME_UNWRITTEN : is_shared ? VOLUME_SHARED : VOLUME_ON_DISK;
}

void image_volumes_place(const struct real_cluster *cluster, size_t node)
{
    struct node_image *image = cluster->nodes[node].local->image;
    for (size_t i = 0; i < image->volume_count; i++) {
        struct volume *volume = &image->volumes[i];
        choose_place(cluster, volume);
        /* A guest, which alone has a read-only cache, has already hidden the results. */
        if (volume->owner == volume && volume->origin == VOLUME_FROM_HOST &&
            image_cache_is_writable())
            free(image_results_find("/", volume->wanted.copy, &volume->hidden));
        text_append(&volume->view, "%s/%zu", image->stage.data, i + 1);
        if (volume->place == VOLUME_SHARED)
            text_append(&volume->layer, "%s/_volumes/data/%s-%zu", cluster->directory,
                        cluster->experiment->cluster.nodes[node], i + 1);
        else
            text_append(&volume->layer, "%s/volume-%zu",
                        volume->place == VOLUME_ON_DISK ? image->data : image->stage.data, i + 1);
    }
}

static bool has_volume(const struct node_image *image, const struct volume *wanted)
{
    for (size_t i = 0; image && i < image->volume_count; i++)
        if (image->volumes[i].owner == wanted->owner)
            return true;
    return false;
}

bool images_is_isolated(const struct real_cluster *cluster, size_t node)
{
    const struct node_image *image = cluster->nodes[node].local->image;
    for (size_t i = 0; image && i < image->volume_count; i++)
        for (size_t k = 0; k < cluster->node_count; k++)
            if (k != node && image->volumes[i].place != VOLUME_UNWRITTEN &&
                has_volume(cluster->nodes[k].local->image, &image->volumes[i]))
                return false;
    return image != NULL;
}

/* Servers share sockets with their locks, and Python writes its cache beside the sources. */
static bool may_be_data(const FTSENT *entry)
{
    const char *suffix = strrchr(entry->fts_name, '.') ?: "";
    if (entry->fts_info == FTS_DEFAULT) /* A whiteout is a character device. */
        return S_ISCHR(entry->fts_statp->st_mode);
    return (entry->fts_info == FTS_F || entry->fts_info == FTS_SL) && strcmp(suffix, ".pid") != 0 &&
           strcmp(suffix, ".lock") != 0 && strcmp(suffix, ".pyc") != 0;
}

static void find_change(const struct volume *volume, int64_t since_ns, struct text *path)
{
    const struct volume *owner = volume->owner;
    struct text top = {0};
    text_append(&top, "/proc/%d/root%s/files%s", (int)owner->init_pid, owner->layer.data,
                owner->wanted.path);
    FTS *tree = memory_must(fts_open((char *[]){top.data, NULL}, FTS_PHYSICAL | FTS_NOCHDIR, NULL));
    for (const FTSENT *entry; !path->length && (entry = fts_read(tree));) {
        if (!may_be_data(entry))
            continue;
        /* A disk preserves only the modification time across a power loss. */
        struct timespec changed =
            owner->place == VOLUME_ON_DISK ? entry->fts_statp->st_mtim : entry->fts_statp->st_ctim;
        if (changed.tv_sec * (int64_t)NS_PER_S + changed.tv_nsec > since_ns)
            text_append(path, "%s%s", volume->wanted.path, entry->fts_path + top.length);
    }
    fts_close(tree);
    text_free(&top);
}

void images_find_shared_write(const struct cluster_node *node, int64_t since_ns, struct text *path)
{
    const struct node_image *image = node->local->image;
    for (size_t i = 0; image && i < image->volume_count; i++) {
        const struct volume *volume = &image->volumes[i];
        if (volume->owner->place == VOLUME_SHARED && !volume->wanted.is_read_only)
            find_change(volume, since_ns, path);
    }
}

void images_find_borrowed_write(const struct real_cluster *cluster, size_t node, int64_t since_ns,
                                struct text *path)
{
    const struct node_image *image = cluster->nodes[node].local->image;
    for (size_t i = 0; image && i < image->volume_count; i++) {
        const struct volume *volume = &image->volumes[i], *owner = volume->owner;
        if (owner->place != VOLUME_ON_DISK || owner->node == node || volume->wanted.is_read_only)
            continue;
        struct cluster_disk *disk = &cluster->nodes[owner->node].local->disk;
        if (disk->path.length)
            cluster_hurry_disk(disk);
        find_change(volume, since_ns, path);
    }
}

static void remove_directory(const struct real_cluster *cluster, const char *parent,
                             const char *suffix)
{
    struct text path = {0};
    text_append(&path, "%s%s", parent + strlen(cluster->directory) + 1, suffix);
    if (file_tree_empty(cluster->directory_fd, path.data) == 0)
        unlinkat(cluster->directory_fd, path.data, AT_REMOVEDIR);
    text_free(&path);
}

void image_volumes_free(const struct real_cluster *cluster, struct node_image *image)
{
    for (size_t i = 0; i < image->volume_count; i++) {
        struct volume *volume = &image->volumes[i];
        bool is_copy = volume->wanted.copy || volume->wanted.content;
        if (volume->layer.length)
            remove_directory(cluster, volume->layer.data, is_copy ? "" : "/work");
        free(volume->wanted.path);
        free(volume->wanted.copy);
        text_free(&volume->layer);
        text_free(&volume->view);
        text_free(&volume->fixed);
        image_results_free(&volume->hidden);
    }
    free(image->volumes);
    remove_directory(cluster, image->data, "/root/work");
    remove_directory(cluster, image->stage.data, "");
}
