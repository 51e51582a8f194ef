/* Reads the state of processes, their descendants and their sockets from /proc. */
#ifndef SEVER_CHAOS_PROCESS_PROC_H
#define SEVER_CHAOS_PROCESS_PROC_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

struct proc_stat {
    pid_t pid, parent, group;
    char state;    /* R, S, D, T (stopped), Z, ... */
    char name[16]; /* the kernel's name for the program */
};

/* Parses /proc/PID/stat, in which the name may contain parentheses. Returns false if it is
 * malformed. */
bool proc_parse_stat(const char *text, struct proc_stat *stat);

/* A tree lists the descendants of some roots, with parents before their children and without
 * zombies. A root that is not a positive PID has no descendants. */
struct proc_tree {
    struct {
        struct proc_stat stat;
        pid_t top;   /* the child of the root whose subtree contains this process */
        size_t root; /* the index of that root */
    } *items;        /* This is allocated with mmap. */
    size_t count, size;
};
void proc_read_tree(const pid_t *roots, size_t root_count, struct proc_tree *tree);
/* Makes an empty tree with room for this many processes. */
void proc_tree_create(size_t room, struct proc_tree *tree);
void proc_tree_free(struct proc_tree *tree);
/* Returns whether the process is stopped, or waits in vfork for a stopped child. */
bool proc_tree_is_stopped(const struct proc_tree *tree, size_t index);

struct proc_descriptor {
    int number;
    const char *target; /* a path, or a name such as "socket:[1234]" */
    bool is_readable, is_writable;
};
/* Calls fn for every descriptor of the process. It does not examine the files themselves, so a
 * stalled disk does not block it. */
typedef void (*proc_descriptor_fn)(void *context, const struct proc_descriptor *descriptor);
void proc_each_descriptor(pid_t pid, proc_descriptor_fn fn, void *context);

/* Calls fn with the inode of every socket that the process has open, until it returns false. */
typedef bool (*proc_socket_fn)(void *context, uint32_t inode);
void proc_each_socket(pid_t pid, proc_socket_fn fn, void *context);

/* Returns whether a descendant of the process listens on a TCP port, in any network namespace. */
bool proc_tree_listens(pid_t root);

/* Signals every child of this process, including adopted orphans, and returns their number. */
size_t proc_signal_children(int number);
/* Reaps the clock tracers and log copiers that have exited after this process had adopted them. */
void proc_reap_helpers(void);
/* Kills and reaps every child of this process, including adopted orphans, until none is left or the
 * timeout expires. */
void proc_kill_children(uint64_t timeout_ns);

/* Sets the wait status of an exited process that is not our child, if the kernel reveals it. It
 * does so for a zombie unless `pid` is 0, and since Linux 6.15 also afterwards. Returns false if a
 * later call may learn more. */
bool proc_read_exit(pid_t pid, int pidfd, int *status);

#endif
