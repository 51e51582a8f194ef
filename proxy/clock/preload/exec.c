/* A signal can interrupt an execve that waits for the tracer (clock_worker.c). No program expects
 * that EINTR, and shells would get it whenever a job ends, so these wrappers retry. They may run
 * after vfork, so the real functions are looked up at startup. posix_spawn, system and popen need
 * no wrapper, because their child has no signal handlers. */
#include <errno.h>
#include <stdarg.h>
#include <unistd.h>

#include "proxy/clock/preload/kernel.h"
#include "proxy/clock/preload/preload.h"

#define PRELOAD_EXEC(function, parameters, arguments)                                              \
    static _Atomic uintptr_t next_##function;                                                      \
    static void __attribute__((constructor)) find_##function(void)                                 \
    {                                                                                              \
        preload_find_next(&next_##function, #function);                                            \
    }                                                                                              \
    PRELOAD_EXPORTED int function parameters                                                       \
    {                                                                                              \
        __typeof__(&(function)) next = PRELOAD_NEXT(&next_##function, function);                   \
        while (next arguments < 0 && errno == EINTR)                                               \
            ;                                                                                      \
        return -1;                                                                                 \
    }

PRELOAD_EXEC(execve, (const char *path, char *const argv[], char *const envp[]), (path, argv, envp))
PRELOAD_EXEC(execvpe, (const char *file, char *const argv[], char *const envp[]),
             (file, argv, envp))
PRELOAD_EXEC(fexecve, (int fd, char *const argv[], char *const envp[]), (fd, argv, envp))
PRELOAD_EXEC(execv, (const char *path, char *const argv[]), (path, argv))
PRELOAD_EXEC(execvp, (const char *file, char *const argv[]), (file, argv))

/* Not every libc has execveat, so this makes the system call directly. */
PRELOAD_EXPORTED int execute_at(int fd, const char *path, char *const argv[], char *const envp[],
                                int flags) __asm__("execveat");

int execute_at(int fd, const char *path, char *const argv[], char *const envp[], int flags)
{
    do
        errno = (int)-kernel_call(SYS_execveat, fd, (long)path, (long)argv, (long)envp, flags, 0);
    while (errno == EINTR);
    return -1;
}

enum list_kind { LIST_PLAIN, LIST_SEARCHED, LIST_WITH_ENVIRONMENT };

/* Builds argv on the stack. It needs about as much space as the caller's argument list. */
static int execute_list(enum list_kind kind, const char *path, const char *first, va_list rest)
{
    va_list counted;
    size_t count = 1;
    va_copy(counted, rest);
    for (const char *word = first; word; word = va_arg(counted, const char *))
        count++;
    va_end(counted);
    char **argv = __builtin_alloca(count * sizeof(*argv));
    argv[0] = (char *)(uintptr_t)first;
    for (size_t i = 1; i < count; i++)
        argv[i] = va_arg(rest, char *);
    if (kind == LIST_WITH_ENVIRONMENT)
        return execve(path, argv, va_arg(rest, char **));
    return kind == LIST_SEARCHED ? execvp(path, argv) : execv(path, argv);
}

#define PRELOAD_EXEC_LIST(function, program, kind)                                                 \
    PRELOAD_EXPORTED int function(const char *(program), const char *arg, ...)                     \
    {                                                                                              \
        va_list rest;                                                                              \
        va_start(rest, arg);                                                                       \
        int code = execute_list(kind, program, arg, rest);                                         \
        va_end(rest);                                                                              \
        return code;                                                                               \
    }

PRELOAD_EXEC_LIST(execl, path, LIST_PLAIN)
PRELOAD_EXEC_LIST(execlp, file, LIST_SEARCHED)
PRELOAD_EXEC_LIST(execle, path, LIST_WITH_ENVIRONMENT)
