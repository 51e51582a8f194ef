#include "proxy/adopt/proc.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proxy/base/kernel.h"
#include "proxy/base/text_file.h"

enum { FILE_MAX = 16 << 20, FORKED_WITHOUT_EXEC = 0x40 /* the kernel's PF_FORKNOEXEC */ };

static struct text read_file(const char *path)
{
    struct text content = {0};
    struct error ignored;
    (void)text_file_read(path, FILE_MAX, &content, &ignored);
    return content;
}

struct text proc_read(pid_t pid, const char *name)
{
    char path[64];
    snprintf(path, sizeof(path), "/proc/%d/%s", (int)pid, name);
    return read_file(path);
}

struct status {
    int parent;
    unsigned flags;
};

static struct status status_of(pid_t pid)
{
    struct status status = {0};
    struct text line = proc_read(pid, "stat");
    const char *rest = strrchr(text_get(&line), ')'); /* Skip the program's name. */
    if (rest)
        sscanf(rest, ") %*c %d %*d %*d %*d %*d %u", &status.parent, &status.flags);
    text_free(&line);
    return status;
}

pid_t proc_parent(pid_t pid)
{
    return status_of(pid).parent;
}

bool proc_is_before_exec(pid_t pid)
{
    return status_of(pid).flags & FORKED_WITHOUT_EXEC;
}

pid_t proc_newest(void)
{
    int pid = 0;
    struct text line = read_file("/proc/loadavg");
    sscanf(text_get(&line), "%*s %*s %*s %*s %d", &pid);
    text_free(&line);
    return pid;
}

static ino_t mounts_of(pid_t pid)
{
    char path[64];
    struct stat space;
    snprintf(path, sizeof(path), "/proc/%d/ns/mnt", (int)pid);
    return stat(path, &space) ? 0 : space.st_ino;
}

bool proc_has_own_mounts(pid_t pid)
{
    int process = kernel_open_process(pid);
    if (process < 0)
        return false;
    close(process);
    return mounts_of(pid) != mounts_of(proc_parent(pid));
}

static bool has_mount(pid_t pid, const char *id, const char *file)
{
    char source[128];
    struct text mounts = proc_read(pid, "mountinfo");
    snprintf(source, sizeof(source), "/%s/%s ", id, file);
    bool has = strstr(text_get(&mounts), source);
    text_free(&mounts);
    return has;
}

bool proc_is_podmans(pid_t pid, const char *id)
{
    return has_mount(pid, id, "userdata/hostname");
}

bool proc_has_files_of(pid_t pid, const char *id)
{
    return has_mount(pid, id, "hostname") || proc_is_podmans(pid, id);
}

bool proc_is_in_cgroup_of(pid_t pid, const char *id)
{
    struct text groups = proc_read(pid, "cgroup");
    bool is = strstr(text_get(&groups), id);
    text_free(&groups);
    return is;
}
