/* A failure is attributed to the view in these cases:
 *
 *  1. The memory for the changes is full.
 *  2. Sever has just failed to rename a directory for that node, and the directory is still there.
 *     A program such as mv copies and removes it instead.
 *  3. The program's last output names an error that this view is known to cause, unless a
 *     fault of that node causes the same error.
 *
 * The run then has no verdict, so a wrong attribution never yields a pass. */
#include "chaos/process/view_limits.h"

#include <errno.h>
#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "chaos/process/reach.h"
#include "chaos/process/view_layers.h"
#include "proxy/base/monotonic.h"

#define RECENT_NS (3 * NS_PER_S)

static struct {
    pthread_mutex_t lock;
    char path[PATH_MAX];
    ino_t inode;
    int node, code;
    uint64_t at_ns;
} failed_rename = {.lock = PTHREAD_MUTEX_INITIALIZER};

static bool had_read_only_fault[VIEW_NODES_MAX];
static bool wants_renames;

void view_limits_want_renames(void)
{
    wants_renames = true;
}

bool view_limits_intercepts_renames(void)
{
    return (reach_is_closed() || wants_renames) && view_layers_get_limits().lacks_redirects;
}

void view_limits_note_read_only_fault(size_t node)
{
    had_read_only_fault[node] = true;
}

static ino_t read_inode(const char *path)
{
    struct stat status;
    return lstat(path, &status) == 0 ? status.st_ino : 0;
}

void view_limits_note_failed_rename(int node, const char *path, int code)
{
    pthread_mutex_lock(&failed_rename.lock);
    snprintf(failed_rename.path, sizeof(failed_rename.path), "%s", path);
    failed_rename.inode = read_inode(path);
    failed_rename.node = node;
    failed_rename.code = code;
    failed_rename.at_ns = monotonic_now_ns();
    pthread_mutex_unlock(&failed_rename.lock);
}

static bool explain_rename(int node, struct text *explanation)
{
    pthread_mutex_lock(&failed_rename.lock);
    int code = failed_rename.code;
    bool is_recent = code && monotonic_now_ns() - failed_rename.at_ns < RECENT_NS;
    bool is_other_node = node >= 0 && failed_rename.node >= 0 && node != failed_rename.node;
    bool applies =
        is_recent && !is_other_node && read_inode(failed_rename.path) == failed_rename.inode;
    if (applies)
        text_append(explanation,
                    "Sever's private view cannot rename %s (%s): start without that directory, or "
                    "run Sever as root",
                    failed_rename.path, code == -EFBIG ? "it is too large" : strerror(-code));
    pthread_mutex_unlock(&failed_rename.lock);
    return applies;
}

static const char *find_limit(int node, const char *output)
{
    struct view_layers_limits limits = view_layers_get_limits();
    /* The kernel removes a copy that has not fitted. No fault fills a disk during the start. */
    bool has_lacked_space =
        limits.has_layers && node == VIEW_UNKNOWN_NODE && strcasestr(output, "no space left");
    if (limits.is_full || has_lacked_space)
        return "keeps each changed file whole in memory, which is full: test with less data";
    if (limits.has_layers && strcasestr(output, "cross-device link"))
        return "cannot rename or link these files: keep the data and the temporary files in new "
               "directories of the project";
    if (limits.has_mount_points && strcasestr(output, "resource busy"))
        return "cannot remove a large directory beside a mount: move the data into the project";
    bool is_injected = node >= 0 && had_read_only_fault[node];
    if (limits.has_read_only && !is_injected && strcasestr(output, "read-only file system"))
        return "has made the files read-only that it cannot cover: move the data into the project";
    if (limits.lacks_redirects && strcasestr(output, "value too large for"))
        return "cannot change the files of another user or group: give them your user and your "
               "primary group, or run Sever as root";
    if (view_limits_intercepts_renames() && strcasestr(output, "interrupted system call"))
        return "may have let a signal interrupt a rename: install the signal's handler with "
               "SA_RESTART, or run Sever as root";
    return NULL;
}

bool view_limits_explain(int node, const char *output, struct text *explanation)
{
    if (explain_rename(node, explanation))
        return true;
    const char *limit = find_limit(node, output);
    if (limit)
        text_append(explanation, "Sever's private view %s", limit);
    return limit != NULL;
}

void view_limits_explain_start(const char *output, struct error *error)
{
    struct text limit = {0};
    if (view_limits_explain(VIEW_UNKNOWN_NODE, output, &limit))
        error_append_details(error, "; %s", limit.data);
    text_free(&limit);
}
