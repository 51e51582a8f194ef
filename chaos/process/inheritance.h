/* Records what a program inherits at its exec, besides its command, and gives that to another. */
#ifndef SEVER_CHAOS_PROCESS_INHERITANCE_H
#define SEVER_CHAOS_PROCESS_INHERITANCE_H

#include <sched.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/resource.h>
#include <sys/types.h>

#include "proxy/base/text.h"

enum { INHERITED_FILES_MAX = 64, INHERITED_BYTES_MAX = 1 << 16 };

enum inherited_kind {
    INHERITED_PATH, /* It is a file, directory or device that can be opened again. */
    INHERITED_DELETED,
    INHERITED_TERMINAL,
    INHERITED_PIPE,
    INHERITED_SOCKET,
    INHERITED_OTHER,
};

struct inherited_file {
    int number, flags;
    enum inherited_kind kind;
    ino_t inode;
    off_t offset;
    char *target; /* the text of its link in /proc */
    /* `content` is all that the program could read. A pipe has that once its writers are gone. */
    bool has_content;
    struct text content;
    /* The caller of inheritance_apply sets these. The descriptor becomes the file at `target` if
     * that is wanted and possible, or else a copy of `substitute`, unless that is -1. */
    bool reopens;
    int substitute;
};

struct inheritance {
    struct rlimit limits[RLIM_NLIMITS];
    mode_t umask;
    int nice, policy, io_priority;
    struct sched_param scheduling;
    cpu_set_t processors;
    char oom_adjustment[16];
    uint64_t ignored_signals;
    struct inherited_file *files;
    size_t file_count;
    bool has_more_files; /* There were more than INHERITED_FILES_MAX. */
};

/* Examines a process that is stopped in an exec, and consumes none of its input. Returns NULL if
 * the process cannot be examined. */
struct inheritance *inheritance_read(pid_t pid);
void inheritance_free(struct inheritance *inheritance);

/* Returns whether the program reads from a pipe whose data was not complete. */
bool inheritance_is_unrecorded_input(const struct inherited_file *file);
/* Returns the open flags of a descriptor of the process, or -1. */
int inheritance_read_flags(pid_t pid, int number);
/* Returns a descriptor from which the file's content can be read, or -1. */
int inheritance_open_content(const struct inherited_file *file);

/* A child calls this before its exec. It truncates no file, and appends to those that are written.
 * *kept_fd stays open, but may get another number. */
void inheritance_apply(const struct inheritance *inheritance, int *kept_fd);

#endif
