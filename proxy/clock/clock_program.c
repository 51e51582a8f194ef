#include "proxy/clock/clock_program.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "proxy/base/monotonic.h"
#include "proxy/base/safe_path.h"
#include "proxy/base/siphash.h"
#include "proxy/clock/clock_page.h"
#include "proxy/clock/preload/kernel.h"

enum { MEASUREMENTS = 64 };

/* Replaces the library's path with a link to it, unless another user could change that link. The
 * link is never removed, because programs can outlive the command that started them. */
static void replace_with_link(char *path, size_t size)
{
    char directory[64], link[96];
    snprintf(directory, sizeof(directory), "/tmp/sever-clock-%u-%016" PRIx64, geteuid(),
             siphash((struct siphash_key){0}, path, strlen(path)));
    snprintf(link, sizeof(link), "%s/libsever-clock.so", directory);
    (void)mkdir(directory, 0755);
    int fd = safe_path_open_directory(AT_FDCWD, directory, NULL);
    if (fd < 0)
        return;
    if (fchmod(fd, 0755) == 0 && (symlink(path, link) == 0 || errno == EEXIST))
        snprintf(path, size, "%s", link);
    close(fd);
}

void clock_program_find_library(char *path, size_t size)
{
    static const char *const places[] = {"../lib/libsever-clock.so",
                                         "../lib/sever/libsever-clock.so"};
    char program[PATH_MAX];
    ssize_t length = readlink("/proc/self/exe", program, sizeof(program) - 1);
    path[0] = '\0';
    if (length <= 0)
        return;
    program[length] = '\0';
    char *slash = strrchr(program, '/');
    if (!slash)
        return;
    slash[1] = '\0';
    for (size_t i = 0; i < sizeof(places) / sizeof(places[0]) && !path[0]; i++) {
        char candidate[PATH_MAX + 32], resolved[PATH_MAX];
        snprintf(candidate, sizeof(candidate), "%s%s", program, places[i]);
        if (realpath(candidate, resolved) && strlen(resolved) < size)
            memcpy(path, resolved, strlen(resolved) + 1);
    }
    if (clock_program_check_library(path))
        replace_with_link(path, size);
}

const char *clock_program_check_library(const char *path)
{
    return strpbrk(path, " :") ? "LD_PRELOAD can't name a path with a space or a colon: install "
                                 "Sever elsewhere"
                               : NULL;
}

int clock_program_check_page(const char *path, struct error *error)
{
    struct stat status;
    uint64_t magic = 0;
    int fd = safe_path_open_file(path, error);
    if (fd < 0)
        return fd;
    bool whole = fstat(fd, &status) == 0 && status.st_size == CLOCK_PAGE_SIZE &&
                 pread(fd, &magic, sizeof(magic), 0) == sizeof(magic) && magic == CLOCK_PAGE_MAGIC;
    close(fd);
    return whole ? 0
                 : error_set_at(error, -EINVAL, path,
                                "it is not a clock file of this version of severd");
}

struct clock_program clock_program_inspect_path(const char *path)
{
    struct clock_program program = {0};
    struct stat status;
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd >= 0) {
        program = clock_program_inspect(fd);
        close(fd);
    }
    program.is_set_id = stat(path, &status) == 0 && status.st_mode & (S_ISUID | S_ISGID);
    return program;
}

static int64_t read_kernel_clock(void)
{
    struct timespec now = {0};
    kernel_call(SYS_clock_gettime, CLOCK_REALTIME, (long)&now, 0, 0, 0, 0);
    return now.tv_sec * CLOCK_NS_PER_S + now.tv_nsec;
}

/* Reads the process's clock between two direct system calls, and uses the fastest of many
 * samples. */
int64_t clock_program_measure(void)
{
    int64_t ahead_ns = 0, quickest_ns = INT64_MAX;
    for (int i = 0; i < MEASUREMENTS; i++) {
        int64_t before_ns = read_kernel_clock(), seen_ns = wall_now_ns(),
                took_ns = read_kernel_clock() - before_ns;
        if (took_ns < quickest_ns) {
            quickest_ns = took_ns;
            ahead_ns = seen_ns - before_ns - took_ns / 2;
        }
    }
    return ahead_ns;
}
