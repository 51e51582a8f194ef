/* Runs processes that cannot outlive the run, and neither can their descendants. Each has its own
 * reaper, which exits when no descendant is left. In a lab node, orphans go to the node init and
 * count too. Processes that others start there (`severctl lab exec`) count only once orphaned.
 *
 * Use these functions from one thread, because a reaper's parent-death signal is bound to the
 * thread that started it. */
#ifndef SEVER_CHAOS_CLUSTER_PROCESS_PROCESS_H
#define SEVER_CHAOS_CLUSTER_PROCESS_PROCESS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "chaos/cluster/process/proc.h"
#include "proxy/base/error.h"

/* Makes this process a subreaper. Reapers hold keep_fd (or -1) open while they live. Call this
 * before starting any process. */
int process_init(int keep_fd, struct error *error);

/* The node's disk, if the process has one. A process can't obey a signal while that disk delays one
 * of its operations, so every wait for a signal's effect calls `hurry` repeatedly. */
struct process_disk {
    const char *path; /* sync and syncfs flush the disk that is mounted here, unless it is NULL. */
    void (*hurry)(void *context);
    void *context;
};

struct process_shared;
struct process {
    pid_t pid;      /* 0: never started, or killed. Also its group's id */
    pid_t reaper;   /* everything that it started is below this one, or below `home` */
    pid_t home;     /* of the setup */
    int home_fd;    /* A pidfd that shows whether `home` is still alive, or -1. */
    bool running;   /* it, or something that it started */
    int status;     /* wait status of pid, once it does not run */
    bool went_back; /* it ended well and left something running, as what goes to the background */
    struct process_disk disk;
    struct process_shared *shared; /* This is private, and shared with the reaper. */
};

/* The process and its descendants get this clock's replacement vDSO, where that is possible. */
struct process_clock {
    char *page;  /* NULL: none */
    bool insist; /* see clock_tracer_join */
};

struct process_setup {
    char *const *arguments; /* NULL-terminated; [0] is the file, absolute */
    char *const *environment;
    const char *directory;    /* to run in */
    const char *log_path;     /* standard output and error, appended (log_file.h); absolute */
    const char *own_log_path; /* the same as this process opens it; NULL: log_path */
    uid_t user;               /* whose process it is to be, when we are root; 0: ours */
    gid_t group;
    pid_t home;      /* first process of the node of a lab to run in; 0: not in one */
    bool visits;     /* what it leaves there is not ended with it: others live there, too */
    bool privileged; /* there: it keeps what reaches beyond the node (wire/lab_entry.h) */
    int input;       /* its standard input; 0: nothing to read */
    int output;      /* its standard output; 0: the log */
    struct process_clock clock;
    struct process_disk disk;
};

/* Starts it; a failed exec is reported here, not found out later. */
int process_start(const struct process_setup *setup, struct process *process, struct error *error);
/* Reaps it when it has ended. True while it runs: when the process ends, what it left is killed. */
bool process_poll(struct process *process);
/* Everything of it that lives; the caller frees the tree. */
void process_read_tree(const struct process *process, struct proc_tree *tree);
/* SIGTERM to the process; nothing when it has ended. */
void process_ask_to_end(struct process *process);
/* Kills it and all that it started, and waits until they are gone; what dies only when somebody
 * else goes on is not waited for longer than PROCESS_GIVE_UP_S. */
enum { PROCESS_GIVE_UP_S = 30 };
void process_kill(struct process *process);
/* SIGTERM to the process, then process_kill when it has not ended by then. */
void process_end(struct process *process, uint64_t patience_ns);
/* Stops or continues it and all that it started, and waits until the kernel says so. *count: how
 * many that are. -ETIMEDOUT, or -ESRCH when nothing is left of it. */
int process_pause(struct process *process, uint64_t patience_ns, size_t *count,
                  struct error *error);
int process_resume(struct process *process, uint64_t patience_ns, struct error *error);
/* Sends SIGKILL, SIGSTOP or SIGCONT to the process and to all that it started, and does not wait.
 * process_kill, process_pause or process_resume then completes the job. */
void process_signal(const struct process *process, int signal);
/* "exit status 3", "killed by signal 9 (Killed)". Returns buffer. */
const char *process_describe_status(int status, char *buffer, size_t size);

/* Absolute path of a program: as it is when it has a slash, else beside this executable, else in
 * PATH. The caller frees it. NULL with -ENOENT in *error. */
char *process_find_program(const char *name, struct error *error);

/* Returns whether a shell, or a program such as env, reports with this wait status that it could
 * not find or execute a command. */
bool process_could_not_execute(int status);

#endif
