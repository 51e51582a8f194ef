/* Finds and reads a program as the kernel does. A script ("#!") leads to its interpreter, and any
 * other file that is not ELF to /bin/sh, as with execvp. LD_PRELOAD has no effect on an ELF file
 * without PT_INTERP, which has no dynamic linker, or on one that changes its user or group or gains
 * capabilities, which runs in secure mode. A program for another machine cannot load the library.
 * Go asks the kernel for the time however it is linked, and is recognized by a note or a section.
 * The two ELF classes share their first 20 bytes, so a foreign class is refused before more of the
 * file is read. */
#include "ctl/lib/program.h"

#include <elf.h>
#include <errno.h>
#include <fcntl.h>
#include <link.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "proxy/base/text.h"
#include "proxy/clock/clock_program.h"

/* These are the kernel's BINPRM_BUF_SIZE and its limit on nested interpreters. */
enum { HEAD_MAX = 256, INTERPRETERS_MAX = 5 };

struct program {
    int fd;
    char head[HEAD_MAX + 1]; /* NUL-terminated */
    size_t length;
};

/* Writes the path at which execvp would find `command`, or leaves it empty. */
static void find_program(const char *command, struct text *path)
{
    const char *directories = getenv("PATH");
    struct stat status;
    if (strchr(command, '/')) {
        text_append(path, "%s", command);
        return;
    }
    for (const char *directory = directories ? directories : "/bin:/usr/bin"; directory;) {
        const char *end = strchrnul(directory, ':');
        int length = (int)(end - directory);
        text_clear(path);
        text_append(path, "%.*s%s%s", length, directory, length ? "/" : "./", command);
        if (stat(text_get(path), &status) == 0 && S_ISREG(status.st_mode) &&
            access(text_get(path), X_OK) == 0)
            return;
        directory = *end ? end + 1 : NULL;
    }
    text_clear(path);
}

/* Returns false and sets errno on failure. */
static bool open_program(struct program *program, const char *path)
{
    program->fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    ssize_t got = program->fd < 0 ? -1 : pread(program->fd, program->head, HEAD_MAX, 0);
    program->length = got > 0 ? (size_t)got : 0;
    program->head[program->length] = '\0';
    if (got < 0 && program->fd >= 0)
        close(program->fd);
    return got >= 0;
}

/* Returns whether the program has the same ELF class, byte order and machine as the library. */
static bool same_machine(const struct program *program, const char *library)
{
    struct program other;
    const size_t machine = offsetof(ElfW(Ehdr), e_machine);
    if (!open_program(&other, library))
        return false;
    close(other.fd);
    return other.length >= sizeof(ElfW(Ehdr)) && program->length >= sizeof(ElfW(Ehdr)) &&
           memcmp(other.head, program->head, EI_DATA + 1) == 0 &&
           memcmp(other.head + machine, program->head + machine, sizeof(ElfW(Half))) == 0;
}

/* Returns why the program bypasses the dynamic linker or libc, or NULL if it does not. */
static const char *check_segments(const struct program *program)
{
    struct clock_program kind = clock_program_inspect(program->fd);
    if (kind.is_static)
        return "is linked statically, so the clock library can't be loaded into it";
    return kind.is_go ? "is a Go program, so it does not get the time from libc" : NULL;
}

/* Returns why the dynamic linker would ignore LD_PRELOAD, or NULL if it would not. */
static const char *check_permissions(int fd)
{
    struct stat status;
    if (fstat(fd, &status))
        return NULL;
    if ((status.st_mode & S_ISUID && status.st_uid != getuid()) ||
        ((status.st_mode & (S_ISGID | S_IXGRP)) == (S_ISGID | S_IXGRP) &&
         status.st_gid != getgid()))
        return "runs as another user or group (set-ID), so LD_PRELOAD is ignored";
    if (getuid() != 0 && fgetxattr(fd, "security.capability", NULL, 0) > 0)
        return "has file capabilities, so LD_PRELOAD is ignored";
    return NULL;
}

static const char *check_elf(const struct program *program, const char *library, bool vdso)
{
    if (!same_machine(program, library))
        return "is built for a different architecture than the clock library";
    const char *reason = vdso ? NULL : check_segments(program);
    return reason ? reason : check_permissions(program->fd);
}

/* Writes the interpreter that follows "#!", or /bin/sh. Returns false for an ELF file. */
static bool find_interpreter(struct program *program, struct text *path)
{
    if (program->length >= SELFMAG && memcmp(program->head, ELFMAG, SELFMAG) == 0)
        return false;
    const char *name = "/bin/sh";
    if (strncmp(program->head, "#!", 2) == 0) {
        name = program->head + 2 + strspn(program->head + 2, " \t");
        program->head[(size_t)(name - program->head) + strcspn(name, " \t\n")] = '\0';
    }
    text_clear(path);
    text_append(path, "%s", name);
    return true;
}

/* For a script, replaces *path with its interpreter and returns true. Otherwise, sets *reason to
 * why the program's clock cannot be shifted, or to NULL. */
static bool inspect_file(struct text *path, const char *library, bool vdso, const char **reason)
{
    struct program program;
    *reason = NULL;
    if (!open_program(&program, text_get(path))) {
        if (errno == EACCES && access(text_get(path), X_OK) == 0)
            *reason =
                "can't be read, so it is unknown whether the clock library can be loaded into it";
        return false;
    }
    bool further = find_interpreter(&program, path);
    if (!further)
        *reason = check_elf(&program, library, vdso);
    close(program.fd);
    return further;
}

int program_check_clock(const char *command, const char *library, bool vdso, struct error *error)
{
    struct text path = {0}, first = {0};
    const char *reason = NULL;
    find_program(command, &path);
    text_append(&first, "%s", text_get(&path));
    for (int i = 0; i <= INTERPRETERS_MAX && path.length; i++)
        if (!inspect_file(&path, library, vdso, &reason))
            break;
    int code = 0;
    if (reason) {
        bool script = strcmp(text_get(&first), text_get(&path)) != 0;
        code = error_set(error, -ENOEXEC, "%.120s%s%.120s%s%s", text_get(&first),
                         script ? " is run by " : "", script ? text_get(&path) : "",
                         script ? ", which " : " ", reason);
    }
    text_free(&path);
    text_free(&first);
    return code;
}
