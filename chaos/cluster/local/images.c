/* Combines an image's configuration with the experiment's, by Docker's rules. */
#include "chaos/cluster/local/images.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "chaos/cluster/environment.h"
#include "chaos/cluster/local/disks.h"
#include "chaos/cluster/local/image_internal.h"
#include "chaos/cluster/local/internal.h"
#include "chaos/cluster/local/name_server.h"
#include "chaos/cluster/local/node_accesses.h"
#include "chaos/experiment/experiment.h"
#include "chaos/image/cache.h"
#include "proxy/base/file_tree.h"
#include "proxy/base/json_text.h"
#include "proxy/base/kernel.h"
#include "proxy/base/subordinate.h"

#define DEFAULT_PATH "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

static void append_words(char ***words, char *const *more)
{
    for (; more && *more; more++)
        placeholders_add_word(words, memory_copy_text(*more));
}

static void append_configured(char ***words, const struct node_image *image, const char *key)
{
    const json_t *list = json_object_get(image->image.config, key);
    for (size_t i = 0; i < json_array_size(list); i++)
        placeholders_add_word(words,
                              memory_copy_text(json_string_value(json_array_get(list, i)) ?: ""));
}

void images_add_entrypoint(const struct cluster_node *node, char ***arguments)
{
    char **whole = NULL;
    if (!node->local->image)
        return;
    append_words(&whole, node->local->image->entrypoint);
    append_words(&whole, *arguments);
    placeholders_free_words(*arguments);
    *arguments = whole;
}

[[nodiscard]]
static int complete_command(const struct real_cluster *cluster, size_t i, struct error *error)
{
    struct cluster_node *node = &cluster->nodes[i];
    struct node_image *image = node->local->image;
    char ***arguments = &node->arguments;
    int code = placeholders_expand_words(&cluster->experiment->cluster, cluster->places, i,
                                         node->directory, &image->wanted->entrypoint, "entrypoint",
                                         &image->entrypoint, error);
    if (code < 0)
        return code;
    if (!image->wanted->has_entrypoint)
        append_configured(&image->entrypoint, image, "Entrypoint");
    if (!image->wanted->has_entrypoint && (!*arguments || !**arguments))
        append_configured(arguments, image, "Cmd");
    images_add_entrypoint(node, arguments);
    return *arguments ? 0 : error_set(error, -EINVAL, "there is nothing to run: add 'command'");
}

static bool is_unset(const struct experiment_image *wanted, const char *variable)
{
    for (size_t i = 0; i < wanted->unset.count; i++)
        if (strncmp(variable, wanted->unset.items[i], strlen(wanted->unset.items[i])) == 0)
            return true;
    return false;
}

static void complete_environment(struct cluster_node *node, const char *host_name, const char *home)
{
    char **configured = NULL;
    append_configured(&configured, node->local->image, "Env");
    environment_add_value(&configured, "HOSTNAME", host_name);
    for (char **at = configured; *at; at++)
        if (!is_unset(node->local->image->wanted, *at))
            environment_add_all((char *[]){*at, NULL}, &node->environment);
    placeholders_free_words(configured);
    environment_add_value(&node->environment, "PATH", DEFAULT_PATH);
    environment_add_value(&node->environment, "HOME", home);
    append_words(&node->local->image->process.environment, node->environment);
}

/* This is false in a user namespace, and in a guest, which alone has a read-only cache. */
static bool sees_real_owners(void)
{
    return !subordinate_is_in_namespace() && image_cache_is_writable();
}

[[nodiscard]]
static int describe_process(const struct real_cluster *cluster, size_t i, struct error *error)
{
    struct node_image *image = cluster->nodes[i].local->image;
    const char *stop = json_text_at(image->image.config, "StopSignal");
    const char *directory =
        image->wanted->directory ?: json_text_at(image->image.config, "WorkingDir");
    struct text home = {0};
    image->stop_signal =
        image->wanted->stop_signal ?: experiment_parse_signal(*stop ? stop : "TERM");
    if (!image->stop_signal)
        return error_set(error, -EINVAL, "the stop signal %s is unknown: set 'stop_signal'", stop);
    snprintf(image->process.root, PATH_MAX, "%s/root", image->stage.data);
    snprintf(image->process.directory, PATH_MAX, "/%s", directory + (directory[0] == '/'));
    image_limits_resolve(image);
    int code = image_users_resolve(image, &home, error);
    const char *host_name = cluster->experiment->cluster.launches[i].settings.hostname;
    complete_environment(&cluster->nodes[i], *host_name ? host_name : cluster_node_name(cluster, i),
                         text_get(&home));
    text_free(&home);
    image->gets_copies = image->process.user != 0 && !sees_real_owners();
    return code < 0 ? code : complete_command(cluster, i, error);
}

[[nodiscard]]
static int name_node(const struct real_cluster *cluster, size_t i, int code, struct error *error)
{
    char place[RULESET_NAME_MAX + 16];
    snprintf(place, sizeof(place), "the image of %s", cluster->experiment->cluster.nodes[i]);
    if (code < 0)
        error_prefix_place(error, place);
    return code;
}

int images_prepare(struct real_cluster *cluster, size_t i, struct error *error)
{
    const struct experiment_cluster *section = &cluster->experiment->cluster;
    struct cluster_node *node = &cluster->nodes[i];
    if (!section->launches[i].image)
        return 0;
    if (!cluster->type->creates_namespaces)
        return error_set(error, -EOPNOTSUPP, "an image runs only in a lab: use the network lab");
    struct node_image *image = node->local->image = memory_allocate_zeroed(1, sizeof(*image));
    image->wanted = section->launches[i].image;
    image->init_pid = node->init_pid;
    image->has_name_server = name_server_serves(cluster, i);
    image->has_redirects = image_renames_can_redirect();
    image->data = node->directory;
    image->shows_directory = section->mentions_directory || section->launches[i].files.count;
    text_append(&image->stage, "%s/%s/image", cluster->directory, section->nodes[i]);
    for (size_t k = 0; k < i && !image->twin; k++) {
        const struct node_image *other = cluster->nodes[k].local->image;
        if (other && strcmp(other->wanted->digest, image->wanted->digest) == 0)
            image->twin = other;
    }
    int code = image_open(image->wanted->digest, &image->image, error);
    node->image = &image->process;
    node->image_configuration = image->image.config;
    node->runs_as_pid_1 = !image->wanted->has_init;
    code = code < 0 ? code : describe_process(cluster, i, error);
    code = code < 0 ? code : image_volumes_list(cluster, i, error);
    for (size_t k = 0; image->gets_copies && k < image->volume_count; k++)
        image->process.has_file_access |= image->volumes[k].origin == VOLUME_FROM_HOST;
    if (code == 0)
        image->encoded_process = lab_image_encode(&image->process);
    return name_node(cluster, i, code, error);
}

/* Clients and commands cannot go on in a root that is replaced. Clients are started again. */
static void kill_users_of_root(const struct node_image *image)
{
    struct proc_tree tree;
    proc_read_tree(&(pid_t){getpid()}, 1, &tree);
    for (size_t i = 0; i < tree.count; i++) {
        char link[64], root[PATH_MAX] = "";
        snprintf(link, sizeof(link), "/proc/%d/root", (int)tree.items[i].stat.pid);
        if (readlink(link, root, sizeof(root) - 1) > 0 && strcmp(root, image->process.root) == 0)
            kill(tree.items[i].stat.pid, SIGKILL);
    }
    proc_tree_free(&tree);
}

[[nodiscard]]
static int renew_lent_volumes(const struct real_cluster *cluster, size_t owner, struct error *error)
{
    int code = 0;
    for (size_t i = 0; i < experiment_launch_count(&cluster->experiment->cluster); i++) {
        const struct local_node *node = cluster->nodes[i].local;
        /* A node that loses power at the same time will get a whole new root. */
        if (i == owner || !node->image ||
            (node->dying && cluster->nodes[i].power_lost_ns == cluster->nodes[owner].power_lost_ns))
            continue;
        for (size_t k = 0; code == 0 && k < node->image->volume_count; k++) {
            const struct volume *volume = &node->image->volumes[k];
            if (volume->owner->node == owner && volume->owner->place == VOLUME_ON_DISK)
                code = image_mounts_renew(node->image, volume, error);
        }
    }
    return code;
}

[[nodiscard]]
static int create_layers(struct node_image *image, struct error *error)
{
    bool needs_copies[EXPERIMENT_VOLUMES_MAX] = {0};
    for (size_t i = 0; i < image->volume_count; i++)
        needs_copies[i] = image_renames_need_copies(image, &image->volumes[i]);
    int code = image_mounts_create_layers(image, error);
    for (size_t i = 0; code == 0 && i < image->volume_count; i++)
        code = needs_copies[i] ? image_renames_copy(image, &image->volumes[i], error) : 0;
    return code;
}

int images_mount(struct real_cluster *cluster, size_t i, struct error *error)
{
    struct node_image *image = cluster->nodes[i].local->image;
    if (!image)
        return 0;
    if (image->has_root)
        kill_users_of_root(image);
    image->has_disk = cluster->nodes[i].local->disk.server != 0;
    int code = create_layers(image, error);
    if (code == 0 && image->has_root)
        code = image_mounts_create_root(image, error) ?: renew_lent_volumes(cluster, i, error);
    return name_node(cluster, i, code, error);
}

/* A root may include the volumes of any other node, so all layers come first. */
int images_mount_all(struct real_cluster *cluster, const char *library, struct error *error)
{
    size_t count = experiment_launch_count(&cluster->experiment->cluster);
    int code = 0;
    for (size_t i = 0; code == 0 && i < count; i++)
        if (cluster->nodes[i].local->image)
            code = name_node(cluster, i, image_volumes_complete(cluster, i, error), error);
    for (size_t i = 0; code == 0 && i < count; i++) {
        if (!cluster->nodes[i].local->image)
            continue;
        image_volumes_place(cluster, i);
        code = i < cluster->node_count ? cluster_mount_disk(cluster, i, error)
                                       : images_mount(cluster, i, error);
    }
    for (size_t i = 0; code == 0 && i < count; i++) {
        struct local_node *node = cluster->nodes[i].local;
        if (!node->image)
            continue;
        node->image->clock_files[0] = node->clock.page;
        node->image->clock_files[1] =
            node->clock.page || node_accesses_are_reported(cluster, i) ? library : NULL;
        code = name_node(cluster, i, image_mounts_create_root(node->image, error), error);
        node->image->has_root = true;
    }
    return code;
}

/* Mounts inside the directory stay. */
static void empty_tmpfs(const struct node_image *image, const char *path)
{
    struct text root = {0};
    text_append(&root, "/proc/%d/root%s", (int)image->init_pid, image->process.root);
    int fd = image_mounts_open_inside(root.data, path, O_PATH);
    if (fd >= 0)
        (void)file_tree_empty(fd, ".");
    kernel_close(&fd);
    text_free(&root);
}

int images_begin_start(const struct cluster_node *node, struct error *error)
{
    struct node_image *image = node->local->image;
    bool is_restart = image && image->has_started, has_own_memory = true;
    if (image)
        image->has_started = true;
    if (!is_restart)
        return 0;
    for (size_t i = 0; i < image->volume_count; i++) {
        const struct experiment_volume *volume = &image->volumes[i].wanted;
        has_own_memory &= strcmp(volume->path, "/dev/shm") != 0;
        if (volume->is_tmpfs)
            empty_tmpfs(image, volume->path);
    }
    if (has_own_memory)
        empty_tmpfs(image, "/dev/shm");
    return image_mounts_create_working_directory(image, error);
}

void images_free(struct real_cluster *cluster)
{
    for (size_t i = 0; i < EXPERIMENT_NODES_MAX; i++) {
        struct node_image *image = cluster->nodes[i].local->image;
        if (!image)
            continue;
        image_volumes_free(cluster, image);
        image_close(&image->image);
        placeholders_free_words(image->process.environment);
        placeholders_free_words(image->entrypoint);
        text_free(&image->stage);
        free(image->encoded_process);
        free(image);
    }
}

int images_stop_signal(const struct cluster_node *node)
{
    return node->local->image ? node->local->image->stop_signal : 0;
}
