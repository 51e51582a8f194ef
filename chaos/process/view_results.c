#include "chaos/process/view_results.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "chaos/process/private_view.h"
#include "chaos/process/view_layers.h"
#include "proxy/base/file_tree.h"

enum { REMOVAL_ATTEMPTS = 5 };

/* Both are NULL unless the results have moved. */
static const char *inner_path;
static char *real_path;

static const char *make_mount_point(void)
{
    static const char *const places[] = {"/var/tmp/.sever-run", "/tmp/.sever-run"};
    for (size_t i = 0; i < sizeof(places) / sizeof(places[0]); i++)
        if (private_view_find_root(places[i]) && !private_view_covers(places[i]) &&
            mkdir(places[i], 0755) == 0)
            return places[i];
    return NULL;
}

/* Another run may create a file while we empty the directory. */
static bool remove_from_view(const char *directory)
{
    for (int i = 0; i < REMOVAL_ATTEMPTS; i++)
        if (private_view_hide_tree(directory))
            return true;
    return false;
}

int view_results_mount_aside(int fd, const char *results)
{
    const char *point = private_view_covers(results) ? make_mount_point() : NULL;
    if (point && remove_from_view(results)) {
        if (symlink(point, results) < 0)
            return -errno;
        inner_path = point;
        real_path = memory_copy_text(results);
    }
    return view_layers_bind(fd, inner_path ?: results, MS_REC);
}

static char *translate(const char *path, const char *from, const char *to)
{
    struct text translated = {0};
    if (!from || !file_tree_is_within(path, from))
        return memory_copy_text(path);
    text_append(&translated, "%s%s", to, path + strlen(from));
    return translated.data;
}

char *view_results_to_inner(const char *path)
{
    return translate(path, real_path, inner_path);
}

char *view_results_to_real(const char *path)
{
    return translate(path, inner_path, real_path);
}

static struct text replace_inner_paths(const char *text)
{
    struct text shown = {0};
    for (const char *at; (at = strstr(text, inner_path)); text = at + strlen(inner_path))
        text_append(&shown, "%.*s%s", (int)(at - text), text, real_path);
    text_append(&shown, "%s", text);
    return shown;
}

static void show_in_error(struct error *error)
{
    const struct error summary = error_without_details(error);
    struct text place = replace_inner_paths(summary.place);
    struct text message = replace_inner_paths(summary.message);
    struct text details = replace_inner_paths(error->message + strlen(summary.message));
    error_fill(error, summary.code, text_get(&place), "%s", text_get(&message));
    if (details.length)
        error_append_details(error, "%s", text_get(&details));
    text_free(&place);
    text_free(&message);
    text_free(&details);
}

void view_results_show_real_paths(struct error *error, struct text *warnings)
{
    if (!inner_path)
        return;
    if (error)
        show_in_error(error);
    struct text shown = replace_inner_paths(text_get(warnings));
    text_free(warnings);
    *warnings = shown;
}

void view_results_hide(const char *directory)
{
    if (real_path && file_tree_is_within(real_path, directory))
        remove_from_view(directory);
}
