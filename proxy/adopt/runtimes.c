/* Finds the container runtimes of this machine, and checks who may use them (runtime.h). */
#include <fcntl.h>
#include <grp.h>
#include <limits.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/fsuid.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "proxy/adopt/runtime.h"
#include "proxy/io/child.h"

enum { GROUPS_MAX = 1024 };

/* A runtime on another machine is ignored. Returns false if the variable is not set. */
static bool add_named(struct runtimes *runtimes, const char *variable)
{
    const char *value = getenv(variable), *path = value ? runtime_socket_path(value) : NULL;
    if (path)
        snprintf(runtimes->names[runtimes->count++], RUNTIME_NAME_MAX, RUNTIME_SOCKET "/%s",
                 path + strspn(path, "/"));
    return value && value[0];
}

static void add_usual(struct runtimes *runtimes, const char *file)
{
    const char *directories[] = {getenv("XDG_RUNTIME_DIR"), "/var/run"};
    for (size_t i = 0; i < sizeof(directories) / sizeof(directories[0]); i++) {
        char *name = runtimes->names[runtimes->count];
        if (!directories[i])
            continue;
        snprintf(name, RUNTIME_NAME_MAX, RUNTIME_SOCKET "%s/%s", directories[i], file);
        runtimes->count += access(name + strlen(RUNTIME_SOCKET), F_OK) == 0;
    }
}

bool runtime_has_command(const char *command)
{
    char path[PATH_MAX];
    for (const char *directory = getenv("PATH"); directory && *directory;
         directory += *directory == ':') {
        int length = (int)strcspn(directory, ":");
        snprintf(path, sizeof(path), "%.*s/%s", length, directory, command);
        if (access(path, X_OK) == 0)
            return true;
        directory += length;
    }
    return false;
}

static struct runtimes find(bool commands)
{
    struct runtimes runtimes = {0};
    if (!add_named(&runtimes, "DOCKER_HOST"))
        add_usual(&runtimes, "docker.sock");
    if (add_named(&runtimes, "CONTAINER_HOST"))
        return runtimes;
    if (commands && runtime_has_command("podman"))
        snprintf(runtimes.names[runtimes.count++], RUNTIME_NAME_MAX, "podman");
    else
        add_usual(&runtimes, "podman/podman.sock");
    return runtimes;
}

struct runtimes runtimes_find(void)
{
    return find(true);
}

struct trial {
    const char *path;
    uid_t user;
    gid_t groups[GROUPS_MAX];
    int group_count;
};

/* The child becomes the user for file access only, so the user cannot stop or trace it. It calls
 * setgroups directly, because the C library's version would change all threads of severd. */
static int try_as_user(void *context)
{
    const struct trial *trial = context;
    setfsgid(trial->groups[0]);
    setfsuid(trial->user);
    return syscall(SYS_setgroups, trial->group_count, trial->groups) ||
           (uid_t)setfsuid((uid_t)-1) != trial->user ||
           syscall(SYS_faccessat2, AT_FDCWD, trial->path, W_OK, AT_EACCESS);
}

static bool may_open(uid_t user, const char *path)
{
    char room[4096];
    struct passwd entry, *found = NULL;
    struct trial trial = {.path = path, .user = user, .group_count = GROUPS_MAX};
    return getpwuid_r(user, &entry, room, sizeof(room), &found) == 0 && found &&
           getgrouplist(entry.pw_name, entry.pw_gid, trial.groups, &trial.group_count) > 0 &&
           child_call(0, try_as_user, &trial) == 0;
}

bool runtimes_admit(uid_t user)
{
    struct runtimes runtimes = find(false);
    for (size_t i = 0; i < runtimes.count; i++) {
        struct stat socket;
        const char *path = runtime_socket_path(runtimes.names[i]);
        if (path && lstat(path, &socket) == 0 && S_ISSOCK(socket.st_mode) && socket.st_uid == 0 &&
            may_open(user, path))
            return true;
    }
    return false;
}
