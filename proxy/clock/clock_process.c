/* Theory of operation. The replacement vDSO is recognized by its layout: anonymous code directly
 * before a clock page (vdso/image.h). The image maps the page last, when nothing else can fail. */
#include "proxy/clock/clock_process.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <link.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "proxy/clock/clock_page.h"
#include "proxy/clock/vdso/image.h"

[[nodiscard]]
static int open_file(pid_t pid, const char *name)
{
    char path[64];
    snprintf(path, sizeof(path), "/proc/%d/%s", (int)pid, name);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    return fd >= 0 ? fd : errno == ENOENT ? -ESRCH : -errno;
}

/* Calls fn for each line of /proc/PID/NAME. Lines that are much longer than a path are truncated.
 * Returns -ESRCH for an empty file. */
[[nodiscard]]
static int each_line(pid_t pid, const char *name, char end,
                     void (*fn)(void *context, const char *line), void *context)
{
    char part[4096], line[PATH_MAX + 128];
    size_t length = 0;
    int fd = open_file(pid, name), code = -ESRCH;
    if (fd < 0)
        return fd;
    for (ssize_t got; (got = read(fd, part, sizeof(part))) > 0; code = 0) {
        for (ssize_t i = 0; i < got; i++) {
            if (part[i] == end) {
                line[length] = '\0';
                fn(context, line);
                length = 0;
            } else if (length < sizeof(line) - 1) {
                line[length++] = part[i];
            }
        }
    }
    close(fd);
    return code;
}

struct maps_reader {
    struct clock_maps *maps;
    uintptr_t code_end; /* the end of the previous mapping if that could be the image, or 0 */
};

/* Parses a line of the form "7f00-7f10 r-xp 00000000 00:00 0 PATH". */
static void take_mapping(void *context, const char *line)
{
    struct maps_reader *reader = context;
    char *rest;
    uintptr_t begin = strtoul(line, &rest, 16), end = strtoul(rest + (*rest == '-'), &rest, 16);
    const char *path = strpbrk(rest, "/["), *suffix = path ? strrchr(path, '.') : NULL;
    if (suffix && strcmp(suffix, ".clock") == 0 && strncmp(rest, " r--s", 5) == 0) {
        snprintf(reader->maps->page, sizeof(reader->maps->page), "%s", path);
        reader->maps->image = begin == reader->code_end ? begin - IMAGE_PAGE_AT : 0;
    }
    reader->maps->has_library |= path && strstr(path, "/libsever-clock.so");
    reader->maps->is_low |= end <= UINT32_MAX && strlen(rest) > 3 && rest[3] == 'x';
    reader->code_end =
        !path && end - begin >= IMAGE_PAGE_AT && strncmp(rest, " r-xp", 5) == 0 ? end : 0;
}

int clock_process_read_maps(pid_t pid, struct clock_maps *maps)
{
    *maps = (struct clock_maps){0};
    return each_line(pid, "maps", '\n', take_mapping, &(struct maps_reader){.maps = maps});
}

static void take_name(void *context, const char *line)
{
    struct clock_process *process = context;
    snprintf(process->name, sizeof(process->name), "%s", line);
}

static void take_variable(void *context, const char *line)
{
    static const char key[] = CLOCK_PAGE_ENVIRONMENT "=";
    struct clock_process *process = context;
    if (strncmp(line, key, strlen(key)) == 0)
        snprintf(process->page, sizeof(process->page), "%s", line + strlen(key));
}

struct clock_program clock_process_program(pid_t pid)
{
    char path[64];
    snprintf(path, sizeof(path), "/proc/%d/exe", (int)pid);
    return clock_program_inspect_path(path);
}

static void find_library(void *context, const char *line)
{
    static const char key[] = "LD_PRELOAD=";
    bool *found = context;
    if (strncmp(line, key, strlen(key)) == 0)
        *found = strstr(line, "libsever-clock.so") != NULL;
}

bool clock_process_names_library(pid_t pid)
{
    bool found = false;
    (void)each_line(pid, "environ", '\0', find_library, &found);
    return found;
}

bool clock_process_has_thread(pid_t pid, bool (*matches)(const void *context, pid_t thread),
                              const void *context)
{
    _Alignas(struct dirent64) char part[4096];
    bool found = false;
    int fd = open_file(pid, "task");
    if (fd < 0)
        return false;
    for (ssize_t got; (got = getdents64(fd, part, sizeof(part))) > 0;) {
        for (ssize_t at = 0; at < got;) {
            const struct dirent64 *entry = (const void *)(part + at);
            pid_t thread = (pid_t)strtol(entry->d_name, NULL, 10);
            found |= thread > 0 && matches(context, thread);
            at += entry->d_reclen;
        }
    }
    close(fd);
    return found;
}

/* Returns whether the process runs in the dynamic linker's secure-execution mode. */
static bool is_secure(pid_t pid)
{
    ElfW(auxv_t) entry = {0};
    int fd = open_file(pid, "auxv");
    if (fd < 0)
        return false;
    while (entry.a_type != AT_SECURE && read(fd, &entry, sizeof(entry)) == sizeof(entry))
        ;
    close(fd);
    return entry.a_type == AT_SECURE && entry.a_un.a_val;
}

static const char *explain_missing_library(const char *otherwise)
{
    char library[PATH_MAX];
    clock_program_find_library(library, sizeof(library));
    return clock_program_check_library(library) ?: otherwise;
}

static void classify(pid_t pid, const struct clock_maps *maps, struct clock_process *process)
{
    struct clock_program program = clock_process_program(pid);
    if (maps->image) {
        process->readings = "vDSO";
        process->waits = maps->has_library                   ? "library"
                         : program.is_static && maps->is_low ? "tracer"
                         : program.is_go                     ? "runtime"
                                                             : NULL;
        if (!process->waits)
            process->why = program.is_static ? "static, and not movable below 4 GiB"
                                             : explain_missing_library("without the library");
    } else if (program.is_go || program.is_static) {
        process->why = program.is_go ? "a Go program whose vDSO was not replaced"
                                     : "a static program whose vDSO was not replaced";
    } else if (maps->page[0]) {
        process->readings = process->waits = "library";
    } else if (is_secure(pid)) {
        process->why = "it is set-ID or has file capabilities, so LD_PRELOAD is ignored";
    } else {
        process->why = explain_missing_library("it does not map the clock page");
    }
}

/* The kernel shows us a path with the process's root before it, if that process is in a chroot. */
static const char *without_root(pid_t pid, const char *path)
{
    char link[64], root[PATH_MAX];
    snprintf(link, sizeof(link), "/proc/%d/root", (int)pid);
    ssize_t length = readlink(link, root, sizeof(root));
    bool is_inside = length > 1 && strncmp(path, root, (size_t)length) == 0 && path[length] == '/';
    return is_inside ? path + length : path;
}

bool clock_process_inspect(pid_t pid, struct clock_process *process)
{
    struct clock_maps maps;
    int code = clock_process_read_maps(pid, &maps);
    *process = (struct clock_process){0};
    if (code == -ESRCH || each_line(pid, "comm", '\n', take_name, process))
        return false;
    snprintf(process->page, sizeof(process->page), "%s", without_root(pid, maps.page));
    if (!maps.page[0])
        (void)each_line(pid, "environ", '\0', take_variable, process);
    if (code)
        process->why = "this is unverified, because its memory map can't be read";
    else
        classify(pid, &maps, process);
    return true;
}
