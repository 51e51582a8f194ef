#include "chaos/virtual/view.h"

#include <ctype.h>
#include <stdbool.h>
#include <string.h>

#include "chaos/virtual/layout.h"

/* Nothing counts as within "/", so the system's files always keep their names. */
static bool is_within(const char *path, const char *directory)
{
    size_t length = strlen(directory);
    return length > 1 && strncmp(path, directory, length) == 0 &&
           (!path[length] || path[length] == '/');
}

char *view_to_guest(const struct guest_view *view, const char *path)
{
    struct text name = {0};
    if (is_within(path, view->project))
        text_append(&name, GUEST_PROJECT "%s", path + strlen(view->project));
    else if (is_within(path, view->work))
        text_append(&name, GUEST_WORK "%s", path + strlen(view->work));
    return name.data ?: memory_copy_text(path);
}

/* The directory's parents are mounted above `mount`, so the path may be in several of them. */
static void append_names_below(const char *directory, const char *mount, const char *path,
                               struct text *out)
{
    size_t length = strlen(directory);
    for (size_t up = 0; up <= strlen(GUEST_PARENTS) / 2; up++) {
        if (strncmp(path, directory, length) == 0 && path[length] == '/') {
            text_append(out, "%.*s%s", (int)(strlen(mount) - 2 * up), mount, path + length);
            text_append_bytes(out, "", 1);
        }
        while (length > 0 && directory[--length] != '/')
            continue;
    }
}

void view_append_all_names(const struct guest_view *view, const char *path, struct text *out)
{
    text_append_bytes(out, path, strlen(path) + 1);
    append_names_below(view->project, GUEST_PROJECT, path, out);
    append_names_below(view->work, GUEST_WORK, path, out);
}

/* Appends the host's path for a mounted directory or one of its parents. `levels` is the text after
 * the top of the mount. Returns the end of the name. */
static const char *append_level(const char *directory, const char *levels, struct text *out)
{
    text_append(out, "%s", directory);
    for (size_t i = 0; i < strlen(GUEST_PARENTS); i += 2) {
        if (strncmp(levels, "/_", 2) == 0 && !isalnum((unsigned char)levels[2]))
            levels += 2;
        else
            text_append(out, "/..");
    }
    return levels;
}

static bool skip(const char **text, const char *prefix)
{
    bool matches = strncmp(*text, prefix, strlen(prefix)) == 0;
    *text += matches ? strlen(prefix) : 0;
    return matches;
}

char *view_to_host(const struct guest_view *view, const char *text)
{
    struct text out = {0};
    while (*text) {
        if (skip(&text, GUEST_OUT))
            text_append(&out, "%s", view->out);
        else if (skip(&text, VIEW_EXPERIMENT))
            text_append(&out, "%s", view->experiment);
        else if (skip(&text, GUEST_TOP "/project"))
            text = append_level(view->project, text, &out);
        else if (skip(&text, GUEST_TOP "/work"))
            text = append_level(view->work, text, &out);
        else if (!skip(&text, GUEST_PATH "/") && !skip(&text, GUEST_BIN "/"))
            text_append_bytes(&out, text++, 1);
    }
    return out.data ?: memory_copy_text("");
}
