#include "proxy/base/subordinate.h"

#include <errno.h>
#include <fcntl.h>
#include <pwd.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proxy/base/kernel_file.h"

struct range {
    unsigned first, count;
};

/* Returns the largest range of this user, whom both files name by login or by user ID. */
static struct range find_range(const char *path)
{
    struct range best = {0}, range;
    struct passwd entry, *user = NULL;
    char buffer[4096], line[512], owner[256], number[16];
    FILE *file = fopen(path, "re");
    if (!file)
        return best;
    getpwuid_r(geteuid(), &entry, buffer, sizeof(buffer), &user);
    snprintf(number, sizeof(number), "%u", geteuid());
    while (fgets(line, sizeof(line), file))
        if (sscanf(line, "%255[^:]:%u:%u", owner, &range.first, &range.count) == 3 &&
            (strcmp(owner, number) == 0 || (user && strcmp(owner, user->pw_name) == 0)) &&
            range.count > best.count)
            best = range;
    fclose(file);
    return best;
}

bool subordinate_has_ranges(void)
{
    return find_range("/etc/subuid").count && find_range("/etc/subgid").count;
}

/* The set-user-ID helper must stay outside the namespace. It starts when the pipe is closed. */
static pid_t start_helper(const char *program, unsigned own, struct range range, const int ready[2])
{
    const unsigned numbers[] = {(unsigned)getpid(), own, range.first, range.count};
    char words[4][16], byte;
    for (size_t i = 0; i < 4; i++)
        snprintf(words[i], sizeof(words[i]), "%u", numbers[i]);
    pid_t pid = range.count ? fork() : -1;
    if (pid != 0)
        return pid;
    close(ready[1]);
    if (read(ready[0], &byte, 1) == 0)
        execlp(program, program, words[0], "0", words[1], "1", "1", words[2], words[3], NULL);
    _exit(127);
}

int subordinate_enter_namespace(void)
{
    int ready[2];
    if (pipe2(ready, O_CLOEXEC) < 0)
        return -errno;
    const pid_t helpers[] = {
        start_helper("newuidmap", geteuid(), find_range("/etc/subuid"), ready),
        start_helper("newgidmap", getegid(), find_range("/etc/subgid"), ready)};
    int code = unshare(CLONE_NEWUSER) < 0 ? -errno : 0;
    close(ready[0]);
    close(ready[1]);
    for (size_t i = 0; i < 2; i++)
        if (helpers[i] > 0)
            (void)TEMP_FAILURE_RETRY(waitpid(helpers[i], NULL, 0));
    return code;
}

static bool maps_several(const char *path)
{
    char map[128];
    unsigned count = 0, next = 0;
    return sscanf(kernel_file_read(path, map, sizeof(map)), "%*u %*u %u %u", &count, &next) == 2 ||
           count > 1;
}

bool subordinate_has_other_ids(void)
{
    return maps_several("/proc/self/uid_map") && maps_several("/proc/self/gid_map");
}

bool subordinate_is_in_namespace(void)
{
    char map[256];
    return *kernel_file_read("/proc/self/uid_map", map, sizeof(map)) && !strstr(map, "4294967295");
}

[[nodiscard]]
static int map_id(const char *path, unsigned inside, unsigned outside)
{
    char map[64];
    if (*kernel_file_read(path, map, sizeof(map)))
        return 0;
    snprintf(map, sizeof(map), "%u %u 1", inside, outside);
    return kernel_file_write(path, map);
}

int subordinate_map_own_ids(unsigned uid, unsigned gid, bool is_root)
{
    /* Mapping our group requires this. It has no effect once subordinate groups are mapped. */
    (void)kernel_file_write("/proc/self/setgroups", "deny");
    return map_id("/proc/self/uid_map", is_root ? 0 : uid, uid)
               ?: map_id("/proc/self/gid_map", is_root ? 0 : gid, gid);
}
