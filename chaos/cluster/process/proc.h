/* Reads the state of processes, their descendants and their sockets from /proc. */
#ifndef SEVER_CHAOS_CLUSTER_PROCESS_PROC_H
#define SEVER_CHAOS_CLUSTER_PROCESS_PROC_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

struct proc_stat {
    pid_t pid, parent, group;
    char state;    /* R, S, D, T (stopped), Z, ... */
    char name[16]; /* of the program, as the kernel has it */
};

/* /proc/PID/stat; the program's name may hold anything, parentheses too. False when malformed. */
bool proc_parse_stat(const char *text, struct proc_stat *stat);

/* All live descendants of the roots (no zombies), parents before their children. None of a root
 * that is not above 0. */
struct proc_tree {
    struct {
        struct proc_stat stat;
        pid_t top;   /* the root's child that it is below, or is */
        size_t root; /* which of the roots that is */
    } * items;       /* not by malloc */
    size_t count, size;
};
void proc_read_tree(const pid_t *roots, size_t root_count, struct proc_tree *tree);
void proc_tree_free(struct proc_tree *tree);
/* True when it is in state T or t, or waits in vfork for a child that is. */
bool proc_tree_is_stopped(const struct proc_tree *tree, size_t index);

/* Calls fn with the inode of every socket that the process has open, until it returns false. */
typedef bool (*proc_socket_fn)(void *context, uint32_t inode);
void proc_each_socket(pid_t pid, proc_socket_fn fn, void *context);

/* Signals every child of this process, those adopted as a subreaper included. */
void proc_signal_children(int number);
/* Kills and reaps every child of this process, those adopted as a subreaper included, until there
 * are none, or for so long. */
void proc_kill_children(uint64_t patience_ns);

#endif
