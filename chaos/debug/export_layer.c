/* overlayfs renames a directory of the lower layer without copying its contents. It only stores a
 * redirect, which is either the old name within the parent's lower directory, or the old path from
 * the top of the overlay. Nobody could find those contents again, so they are copied here. */
#include "chaos/debug/export_layer.h"

#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "chaos/disk/control.h"
#include "chaos/process/tree_copy.h"
#include "proxy/base/plain.h"

struct walk {
    const struct export_layer *layer;
    struct text *removed;
};

/* This is one name in the overlay, with its paths in the layers, the copy and the container. */
struct place {
    struct text upper, lower, out, path; /* `lower` is empty if the lower layer adds nothing. */
    bool is_moved;                       /* It lies in a renamed directory, or is one. */
};

static void free_place(struct place *place)
{
    text_free(&place->upper);
    text_free(&place->lower);
    text_free(&place->out);
    text_free(&place->path);
}

/* Returns 0 if the file does not exist. */
static mode_t mode_of(const struct text *path)
{
    struct stat status;
    return lstat(text_get(path), &status) == 0 ? status.st_mode : 0;
}

static int is_child(const struct dirent *entry)
{
    return strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0;
}

static struct place find_child(const struct place *parent, const char *name)
{
    struct place child = {.is_moved = parent->is_moved};
    text_append(&child.upper, "%s/%s", text_get(&parent->upper), name);
    text_append(&child.out, "%s/%s", text_get(&parent->out), name);
    text_append(&child.path, "%s/%s", text_get(&parent->path), name);
    if (parent->lower.length)
        text_append(&child.lower, "%s/%s", text_get(&parent->lower), name);
    return child;
}

/* Returns whether the directory has a redirect, and then makes it use that lower directory. */
static bool follow_redirect(const struct walk *walk, const struct place *parent,
                            struct place *place)
{
    char target[PATH_MAX] = "";
    struct place link = find_child(place, DISK_REDIRECT);
    bool is_renamed = readlink(text_get(&link.upper), target, sizeof(target) - 1) > 0;
    if (is_renamed) {
        unlink(text_get(&link.out));
        text_clear(&place->lower);
        text_append(&place->lower, "%s/%s",
                    target[0] == '/' ? walk->layer->lower : text_get(&parent->lower), target);
        place->is_moved = true;
    }
    free_place(&link);
    return is_renamed;
}

typedef int visitor(const struct walk *walk, const struct place *parent, struct place *place);

[[nodiscard]]
static int visit_all(const struct walk *walk, const struct place *parent,
                     const struct text *directory, visitor *visit)
{
    struct dirent **entries = NULL;
    int count = scandir(text_get(directory), &entries, is_child, alphasort);
    int code = count < 0 ? -errno : 0;
    for (int i = 0; i < count; i++) {
        struct place child = find_child(parent, entries[i]->d_name);
        code = code ?: visit(walk, parent, &child);
        free_place(&child);
        free(entries[i]);
    }
    free(entries);
    return code;
}

[[nodiscard]]
static int visit_lower(const struct walk *walk, const struct place *parent, struct place *place)
{
    (void)walk;
    (void)parent;
    return mode_of(&place->upper) ? 0 : tree_merge(text_get(&place->lower), text_get(&place->out));
}

[[nodiscard]]
static int visit_upper(const struct walk *walk, const struct place *parent, struct place *place)
{
    mode_t mode = mode_of(&place->upper), original = mode_of(&place->lower);
    bool is_whiteout = S_ISFIFO(mode) && mode & S_ISVTX;
    bool is_opaque = S_ISDIR(mode) && mode & S_ISUID;
    if (is_opaque || !S_ISDIR(original))
        text_clear(&place->lower);
    if (is_opaque && S_ISDIR(mode_of(&place->out)))
        chmod(text_get(&place->out), mode_of(&place->out) & ALLPERMS & ~(mode_t)S_ISUID);
    bool is_renamed = S_ISDIR(mode) && !is_opaque && follow_redirect(walk, parent, place);
    bool changes_type = S_ISDIR(mode) != S_ISDIR(original);
    if (original && !parent->is_moved && (is_whiteout || is_opaque || is_renamed || changes_type))
        plain_append_line(walk->removed, "%s", text_get(&place->path));
    if (!S_ISDIR(mode))
        return 0;
    int code = visit_all(walk, place, &place->upper, visit_upper);
    if (code == 0 && place->is_moved && place->lower.length)
        code = visit_all(walk, place, &place->lower, visit_lower);
    return code;
}

int export_layer_complete(const struct export_layer *layer, struct text *removed)
{
    struct place top = {0};
    text_append(&top.upper, "%s", layer->upper);
    text_append(&top.lower, "%s", layer->lower);
    text_append(&top.out, "%s%s", layer->out, layer->path);
    text_append(&top.path, "%s", layer->path);
    int code = visit_all(&(struct walk){layer, removed}, &top, &top.upper, visit_upper);
    free_place(&top);
    return code;
}
