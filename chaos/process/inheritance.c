#include "chaos/process/inheritance.h"

#include <dirent.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "proxy/base/array.h"
#include "proxy/base/kernel.h"
#include "proxy/base/kernel_file.h"

enum { IO_PRIORITY_OF_PROCESS = 1 };

/* ---- reading --------------------------------------------------------------------------------- */

static uint64_t find_number(const char *text, const char *key, int base)
{
    const char *line = strstr(text, key);
    return line ? strtoull(line + strlen(key), NULL, base) : 0;
}

static int read_info(pid_t pid, int number, off_t *offset)
{
    char path[64], text[128];
    snprintf(path, sizeof(path), "/proc/%d/fdinfo/%d", (int)pid, number);
    if (!*kernel_file_read(path, text, sizeof(text)))
        return -1;
    *offset = (off_t)find_number(text, "pos:", 10);
    return (int)find_number(text, "flags:", 8);
}

int inheritance_read_flags(pid_t pid, int number)
{
    return read_info(pid, number, &(off_t){0});
}

static enum inherited_kind classify(const char *target, const struct statx *status)
{
    if (S_ISFIFO(status->stx_mode))
        return INHERITED_PIPE;
    if (S_ISSOCK(status->stx_mode))
        return INHERITED_SOCKET;
    if (target[0] != '/')
        return INHERITED_OTHER;
    if (S_ISCHR(status->stx_mode) && (strstr(target, "/pt") || strstr(target, "/tty")))
        return INHERITED_TERMINAL;
    return status->stx_nlink ? INHERITED_PATH : INHERITED_DELETED;
}

static void read_content(int fd, struct inherited_file *file)
{
    char bytes[4096];
    ssize_t length;
    while ((length = read(fd, bytes, sizeof(bytes))) > 0 &&
           file->content.length < INHERITED_BYTES_MAX)
        text_append_bytes(&file->content, bytes, (size_t)length);
    file->has_content = length == 0;
}

static void copy_file(const char *path, struct inherited_file *file)
{
    int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (fd >= 0)
        read_content(fd, file);
    kernel_close(&fd);
}

/* tee(2) copies the data and leaves it in the pipe. */
static void copy_pipe(const char *link, struct inherited_file *file)
{
    struct pollfd source = {.fd = open(link, O_RDONLY | O_NONBLOCK | O_CLOEXEC)};
    int ends[2], length = 0;
    bool has_ended = poll(&source, 1, 0) > 0 && source.revents & POLLHUP;
    if (has_ended && ioctl(source.fd, FIONREAD, &length) == 0 && pipe2(ends, O_CLOEXEC) == 0) {
        bool is_whole = tee(source.fd, ends[1], INHERITED_BYTES_MAX, SPLICE_F_NONBLOCK) == length;
        close(ends[1]);
        if (is_whole)
            read_content(ends[0], file);
        close(ends[0]);
    }
    kernel_close(&source.fd);
}

/* Returns false for a descriptor that the exec closes. The file may be on a node's stalled disk, so
 * its status comes from the kernel's cache, and its content is read by our own path. */
static bool read_file(pid_t pid, struct inherited_file *file)
{
    char link[64], target[PATH_MAX] = "";
    struct statx status;
    file->flags = read_info(pid, file->number, &file->offset);
    if (file->flags < 0 || file->flags & O_CLOEXEC)
        return false;
    snprintf(link, sizeof(link), "/proc/%d/fd/%d", (int)pid, file->number);
    if (readlink(link, target, sizeof(target) - 1) < 0 ||
        statx(AT_FDCWD, link, AT_STATX_DONT_SYNC, STATX_BASIC_STATS, &status) < 0)
        return false;
    file->target = memory_copy_text(target);
    file->inode = status.stx_ino;
    file->kind = classify(target, &status);
    bool is_input = (file->flags & O_ACCMODE) == O_RDONLY;
    bool is_small = S_ISREG(status.stx_mode) && status.stx_size <= INHERITED_BYTES_MAX;
    if (is_input && file->kind == INHERITED_PIPE)
        copy_pipe(link, file);
    else if (is_small && (is_input || file->number == STDIN_FILENO))
        copy_file(file->kind == INHERITED_DELETED ? link : target, file);
    return true;
}

static void read_files(pid_t pid, struct inheritance *inheritance)
{
    char path[64];
    snprintf(path, sizeof(path), "/proc/%d/fd", (int)pid);
    DIR *directory = opendir(path);
    if (!directory)
        return;
    for (const struct dirent *entry; (entry = readdir(directory));) {
        struct inherited_file file = {.number = (int)strtol(entry->d_name, NULL, 10),
                                      .substitute = -1};
        if (inheritance->file_count == INHERITED_FILES_MAX)
            inheritance->has_more_files |= !(inheritance_read_flags(pid, file.number) & O_CLOEXEC);
        else if (entry->d_name[0] != '.' && read_file(pid, &file))
            ARRAY_APPEND(inheritance->files, inheritance->file_count, file);
    }
    closedir(directory);
}

struct inheritance *inheritance_read(pid_t pid)
{
    struct inheritance found = {.nice = getpriority(PRIO_PROCESS, (id_t)pid),
                                .policy = sched_getscheduler(pid)};
    char path[64], status[4096];
    for (unsigned i = 0; i < RLIM_NLIMITS; i++)
        if (prlimit(pid, i, NULL, &found.limits[i]) < 0)
            return NULL;
    found.io_priority = (int)syscall(SYS_ioprio_get, IO_PRIORITY_OF_PROCESS, pid);
    sched_getparam(pid, &found.scheduling);
    sched_getaffinity(pid, sizeof(found.processors), &found.processors);
    snprintf(path, sizeof(path), "/proc/%d/oom_score_adj", (int)pid);
    kernel_file_read(path, found.oom_adjustment, sizeof(found.oom_adjustment));
    snprintf(path, sizeof(path), "/proc/%d/status", (int)pid);
    if (!*kernel_file_read(path, status, sizeof(status)))
        return NULL;
    found.umask = (mode_t)find_number(status, "\nUmask:", 8);
    found.ignored_signals = find_number(status, "\nSigIgn:", 16);
    read_files(pid, &found);
    return memory_copy(&found, 1, sizeof(found));
}

bool inheritance_is_unrecorded_input(const struct inherited_file *file)
{
    return file->kind == INHERITED_PIPE && (file->flags & O_ACCMODE) == O_RDONLY &&
           !file->has_content;
}

void inheritance_free(struct inheritance *inheritance)
{
    if (!inheritance)
        return;
    for (size_t i = 0; i < inheritance->file_count; i++) {
        free(inheritance->files[i].target);
        text_free(&inheritance->files[i].content);
    }
    free(inheritance->files);
    free(inheritance);
}

/* ---- repeating ------------------------------------------------------------------------------- */

int inheritance_open_content(const struct inherited_file *file)
{
    int ends[2] = {-1, -1};
    if (file->kind != INHERITED_PIPE) {
        ends[0] = memfd_create("input", MFD_CLOEXEC);
        ends[1] = fcntl(ends[0], F_DUPFD_CLOEXEC, 0);
    } else if (pipe2(ends, O_CLOEXEC) == 0) {
        fcntl(ends[1], F_SETFL, O_NONBLOCK);
    }
    ssize_t written = write(ends[1], text_get(&file->content), file->content.length);
    if (written != (ssize_t)file->content.length)
        kernel_close(&ends[0]);
    else if (file->kind != INHERITED_PIPE)
        lseek(ends[0], file->offset, SEEK_SET);
    kernel_close(&ends[1]);
    return ends[0];
}

/* The flags of an open file never include O_TRUNC. */
static int reopen(const struct inherited_file *file)
{
    bool is_stream = file->number == STDOUT_FILENO || file->number == STDERR_FILENO;
    bool appends = is_stream || (file->flags & O_ACCMODE) == O_WRONLY;
    int fd = open(file->target, file->flags | O_NOCTTY | (appends ? O_APPEND | O_CREAT : 0), 0666);
    if (fd >= 0 && !appends)
        lseek(fd, file->offset, SEEK_SET);
    return fd;
}

/* All sources first move above the numbers that they will get. */
static void apply_files(const struct inheritance *inheritance, int *kept_fd)
{
    int sources[INHERITED_FILES_MAX], above = STDERR_FILENO + 1;
    size_t count = inheritance->file_count;
    for (size_t i = 0; i < count; i++)
        if (inheritance->files[i].number >= above)
            above = inheritance->files[i].number + 1;
    *kept_fd = fcntl(*kept_fd, F_DUPFD_CLOEXEC, above);
    for (size_t i = 0; i < count; i++) {
        const struct inherited_file *file = &inheritance->files[i];
        int opened = file->reopens ? reopen(file) : -1;
        sources[i] = fcntl(opened >= 0 ? opened : file->substitute, F_DUPFD_CLOEXEC, above);
        kernel_close(&opened);
    }
    for (size_t i = 0; i < count; i++)
        if (sources[i] >= 0)
            dup2(sources[i], inheritance->files[i].number);
}

/* The first program got these values without more privileges than the caller has. */
void inheritance_apply(const struct inheritance *inheritance, int *kept_fd)
{
    struct rlimit files;
    if (getrlimit(RLIMIT_NOFILE, &files) == 0)
        setrlimit(RLIMIT_NOFILE, &(struct rlimit){files.rlim_max, files.rlim_max});
    umask(inheritance->umask);
    apply_files(inheritance, kept_fd);
    (void)kernel_file_write("/proc/self/oom_score_adj", inheritance->oom_adjustment);
    sched_setscheduler(0, inheritance->policy, &inheritance->scheduling);
    sched_setaffinity(0, sizeof(inheritance->processors), &inheritance->processors);
    setpriority(PRIO_PROCESS, 0, inheritance->nice);
    syscall(SYS_ioprio_set, IO_PRIORITY_OF_PROCESS, 0, inheritance->io_priority);
    for (int number = 1; number < NSIG; number++) {
        bool is_ignored = inheritance->ignored_signals >> (number - 1) & 1;
        sigaction(number, &(struct sigaction){.sa_handler = is_ignored ? SIG_IGN : SIG_DFL}, NULL);
    }
    for (unsigned i = 0; i < RLIM_NLIMITS; i++)
        if (i !=
            RLIMIT_LOCKS) /* Linux ignores it, and chaos/localhost/census.h uses it as a tag. */
            setrlimit(i, &inheritance->limits[i]);
}
