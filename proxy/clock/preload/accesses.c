/* Reports the files and Unix sockets that a process uses to the table of access_table.h, if its
 * node has one. Unless Sever is watching, a call costs two more loads.
 *
 * The seccomp filter could report these calls of every program. But each would then wait for Sever,
 * and a signal could make it fail with EINTR where the library cannot repeat it, as in opendir. */
#include <stdarg.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>

#include "proxy/clock/access_table.h"
#include "proxy/clock/preload/kernel.h"
#include "proxy/clock/preload/preload.h"

static _Atomic(struct access_table *) table;

static void __attribute__((constructor)) map_table(void)
{
    long fd = -ENOSYS;
    while (KERNEL_CALLS_OURSELVES &&
           (fd = kernel_call(SYS_listen, ACCESS_TABLE_DESCRIPTOR, 0, 0, 0, 0, 0)) == -EINTR)
        continue;
    if (fd < 0)
        return;
    long mapped = kernel_call(CALL_MMAP, 0, sizeof(struct access_table), PROT_READ | PROT_WRITE,
                              MAP_SHARED, fd, 0);
    kernel_call(SYS_close, fd, 0, 0, 0, 0, 0);
    table = mapped < 0 ? NULL : (struct access_table *)mapped;
}

static bool is_watched(void)
{
    const struct access_table *own = table;
    return own && own->is_watched;
}

/* Returns the length of the path, or a negative number. */
static long read_directory(int directory, char path[ACCESS_PATH_MAX])
{
    char link[32] = "/proc/self/fd/";
    size_t end = strlen(link);
    if (directory == AT_FDCWD)
        return kernel_call(SYS_getcwd, (long)path, ACCESS_PATH_MAX, 0, 0, 0, 0) - 1;
    for (int left = directory; left >= 10; left /= 10)
        end++;
    do
        link[end--] = (char)('0' + directory % 10);
    while ((directory /= 10) > 0);
    return kernel_call(SYS_readlinkat, AT_FDCWD, (long)link, (long)path, ACCESS_PATH_MAX, 0, 0);
}

/* The tag is read each time, because a fork gets another one when it becomes a server. */
static void __attribute__((noinline)) report(int directory, const char *name, unsigned kinds)
{
    struct access access = {.kinds = kinds};
    uint64_t limits[2] = {0};
    bool is_complete = *name == '/' || (*name == '@' && kinds == ACCESS_CALLS);
    long start = is_complete ? -1 : read_directory(directory, access.path);
    size_t length = strlen(name);
    if ((!is_complete && start < 0) || (size_t)(start + 1) + length >= ACCESS_PATH_MAX)
        return;
    if (!is_complete)
        access.path[start] = '/';
    memcpy(access.path + start + 1, name, length);
    kernel_call(SYS_prlimit64, 0, RLIMIT_LOCKS, 0, (long)limits, 0, 0);
    access.tag = limits[0];
    access_publish(table, &access);
}

static void note_open(int directory, const char *path, int flags)
{
    if (access_classify_open(flags))
        report(directory, path, access_classify_open(flags));
}

static void note_stream(const char *path, const char *mode)
{
    int flags = *mode == 'r' ? O_RDONLY : O_WRONLY;
    for (const char *at = mode; *at && *at != ','; at++)
        flags = *at == '+' ? O_RDWR : flags;
    note_open(AT_FDCWD, path, flags | (*mode == 'a' ? O_APPEND : *mode == 'w' ? O_TRUNC : 0));
}

static void note_move(int from, const char *old, int directory, const char *path)
{
    report(from, old, ACCESS_TAKES);
    report(directory, path, ACCESS_WRITES);
}

static void note_call(const void *address, size_t size)
{
    char name[ACCESS_NAME_MAX];
    if (address && access_name_socket(address, size, name))
        report(AT_FDCWD, name, ACCESS_CALLS);
}

/* ---- the replacements ------------------------------------------------------------------------ */

/* musl may lack a function whose name ends in 64, and then uses the plain one in its place. */
static uintptr_t find_next(_Atomic uintptr_t *slot, const char *name, const char *plain)
{
    return preload_find_next(slot, name) ?: preload_find_next(slot, plain);
}

/* The labels keep these definitions apart from the declarations of the C library's headers. */
#define DECLARE(type, name, plain, parameters)                                                     \
    PRELOAD_EXPORTED type replace_##name parameters __asm__(#name);                                \
    static __typeof__(&replace_##name) next_##name(void)                                           \
    {                                                                                              \
        static _Atomic uintptr_t slot;                                                             \
        return (__typeof__(&replace_##name))find_next(&slot, #name, #plain);                       \
    }                                                                                              \
    static void __attribute__((constructor)) find_##name(void)                                     \
    {                                                                                              \
        next_##name();                                                                             \
    }

#define REPLACE(type, name, plain, parameters, arguments, failure, note)                           \
    DECLARE(type, name, plain, parameters)                                                         \
    type replace_##name parameters                                                                 \
    {                                                                                              \
        type result = next_##name() arguments;                                                     \
        if (result != (failure) && is_watched())                                                   \
            note;                                                                                  \
        return result;                                                                             \
    }

/* The caller passes a mode only if the call may create a file. */
#define REPLACE_OPEN(name, plain, parameters, arguments, directory)                                \
    DECLARE(int, name, plain, parameters)                                                          \
    int replace_##name parameters                                                                  \
    {                                                                                              \
        va_list rest;                                                                              \
        va_start(rest, flags);                                                                     \
        int mode = flags & O_CREAT || (flags & O_TMPFILE) == O_TMPFILE ? va_arg(rest, int) : 0;    \
        va_end(rest);                                                                              \
        int result = next_##name() arguments;                                                      \
        if (result >= 0 && is_watched())                                                           \
            note_open(directory, path, flags);                                                     \
        return result;                                                                             \
    }

#define REPLACE_FILE_FUNCTIONS(suffix)                                                             \
    REPLACE_OPEN(open##suffix, open, (const char *path, int flags, ...), (path, flags, mode),      \
                 AT_FDCWD)                                                                         \
    REPLACE_OPEN(openat##suffix, openat, (int directory, const char *path, int flags, ...),        \
                 (directory, path, flags, mode), directory)                                        \
    REPLACE(int, __open##suffix##_2, open, (const char *path, int flags), (path, flags), -1,       \
            note_open(AT_FDCWD, path, flags))                                                      \
    REPLACE(int, __openat##suffix##_2, openat, (int directory, const char *path, int flags),       \
            (directory, path, flags), -1, note_open(directory, path, flags))                       \
    REPLACE(int, creat##suffix, creat, (const char *path, mode_t mode), (path, mode), -1,          \
            note_open(AT_FDCWD, path, O_WRONLY))                                                   \
    REPLACE(void *, fopen##suffix, fopen, (const char *path, const char *mode), (path, mode),      \
            NULL, note_stream(path, mode))

REPLACE_FILE_FUNCTIONS()
REPLACE_FILE_FUNCTIONS(64)

/* A program often writes a file under another name first. */
REPLACE(int, rename, rename, (const char *old, const char *path), (old, path), -1,
        note_move(AT_FDCWD, old, AT_FDCWD, path))
REPLACE(int, renameat, renameat, (int from, const char *old, int directory, const char *path),
        (from, old, directory, path), -1, note_move(from, old, directory, path))
REPLACE(int, link, link, (const char *old, const char *path), (old, path), -1,
        note_move(AT_FDCWD, old, AT_FDCWD, path))
REPLACE(int, linkat, linkat,
        (int from, const char *old, int directory, const char *path, int flags),
        (from, old, directory, path, flags), -1, note_move(from, old, directory, path))

/* Not every C library has renameat2. */
DECLARE(int, renameat2, renameat2,
        (int from, const char *old, int directory, const char *path, unsigned flags))

int replace_renameat2(int from, const char *old, int directory, const char *path, unsigned flags)
{
    int result = next_renameat2() ? next_renameat2()(from, old, directory, path, flags)
                                  : (int)syscall(SYS_renameat2, from, old, directory, path, flags);
    if (result == 0 && is_watched())
        note_move(from, old, directory, path);
    return result;
}

REPLACE(int, connect, connect, (int fd, const void *address, socklen_t size), (fd, address, size),
        -1, note_call(address, size))
REPLACE(ssize_t, sendto, sendto,
        (int fd, const void *data, size_t length, int flags, const void *address, socklen_t size),
        (fd, data, length, flags, address, size), -1, note_call(address, size))
REPLACE(ssize_t, sendmsg, sendmsg, (int fd, const struct msghdr *message, int flags),
        (fd, message, flags), -1, note_call(message->msg_name, message->msg_namelen))
