/* A failure is attributed to the view in these cases:
 *
 *  1. The memory for the changes is full.
 *  2. Sever has just failed to rename a directory.
 *  3. The program's last output names an error that this view is known to cause.
 *
 * The run then has no verdict, so a wrong attribution never yields a pass. */
#include "chaos/process/view_limits.h"

#include <errno.h>
#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>

#include "chaos/process/view_layers.h"
#include "proxy/base/monotonic.h"

#define RECENT_NS (3 * NS_PER_S)

static struct {
    pthread_mutex_t lock;
    char path[PATH_MAX];
    int code;
    uint64_t at_ns;
} failed_rename = {.lock = PTHREAD_MUTEX_INITIALIZER};

void view_limits_note_failed_rename(const char *path, int code)
{
    pthread_mutex_lock(&failed_rename.lock);
    snprintf(failed_rename.path, sizeof(failed_rename.path), "%s", path);
    failed_rename.code = code;
    failed_rename.at_ns = monotonic_now_ns();
    pthread_mutex_unlock(&failed_rename.lock);
}

static bool explain_rename(struct text *explanation)
{
    pthread_mutex_lock(&failed_rename.lock);
    int code = failed_rename.code;
    bool is_recent = code && monotonic_now_ns() - failed_rename.at_ns < RECENT_NS;
    if (is_recent)
        text_append(explanation,
                    "Sever's private view cannot rename %s (%s): start without that directory, or "
                    "run Sever as root",
                    failed_rename.path, code == -EFBIG ? "it is too large" : strerror(-code));
    pthread_mutex_unlock(&failed_rename.lock);
    return is_recent;
}

static const char *find_limit(const char *output)
{
    struct view_layers_limits limits = view_layers_get_limits();
    if (limits.is_full)
        return "keeps all changes in memory, which is full: test with less data";
    if (limits.has_layers && strcasestr(output, "cross-device link"))
        return "cannot rename or link these files: keep the data and the temporary files in new "
               "directories of the project";
    if (limits.has_mount_points && strcasestr(output, "resource busy"))
        return "cannot remove a large directory beside a mount: move the data into the project";
    if (limits.has_read_only && strcasestr(output, "read-only file system"))
        return "has made the files read-only that it cannot cover: move the data into the project";
    if (limits.lacks_redirects && strcasestr(output, "value too large for"))
        return "cannot change the files of another user or group: give them your user and your "
               "primary group, or run Sever as root";
    return NULL;
}

bool view_limits_explain(const char *output, struct text *explanation)
{
    if (explain_rename(explanation))
        return true;
    const char *limit = find_limit(output);
    if (limit)
        text_append(explanation, "Sever's private view %s", limit);
    return limit != NULL;
}

void view_limits_explain_start(const char *output, struct error *error)
{
    struct text limit = {0};
    if (view_limits_explain(output, &limit))
        error_append_details(error, "; %s", limit.data);
    text_free(&limit);
}
