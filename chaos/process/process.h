/* Runs processes that cannot outlive the run, and neither can their descendants. Each has its own
 * reaper, which exits when no descendant is left. In a lab node, orphans go to the node init and
 * count too. Processes that others start there (`severctl lab exec`) count only once orphaned.
 *
 * Use these functions from one thread, because a reaper's parent-death signal is bound to the
 * thread that started it. */
#ifndef SEVER_CHAOS_PROCESS_PROCESS_H
#define SEVER_CHAOS_PROCESS_PROCESS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "chaos/process/proc.h"
#include "proxy/base/error.h"

/* Makes this process a subreaper. Reapers hold keep_fd (or -1) open while they live. Call this
 * before starting any process. */
[[nodiscard]]
int process_init(int keep_fd, struct error *error);

/* This is the node's disk, if the process has one. A signal has no effect while that disk delays an
 * operation of the process, so every wait for a signal's effect calls `hurry` repeatedly. */
struct process_disk {
    const char *path; /* sync and syncfs flush the disk that is mounted here, unless it is NULL. */
    void (*hurry)(void *context);
    void *context;
};

struct process_shared;

/* A group stands for processes that need not be our descendants, such as a server that a launcher
 * has started. The functions below treat it like a process with its descendants. */
struct process_group {
    void (*list)(void *members, struct proc_tree *tree);
    void (*list_recent)(void *members, struct proc_tree *tree);
    bool (*poll)(void *members, pid_t *pid, int *status); /* It returns whether the group runs. */
    size_t (*signal)(void *members, int number); /* For SIGKILL, it returns how many are left. */
};
enum {
    PROCESS_STATUS_UNKNOWN = 126
}; /* This wait status looks like a signal that does not exist. */

struct process {
    pid_t pid;      /* its PID and process group ID, or 0 before its start and after process_kill */
    pid_t reaper;   /* All its descendants are below this process or below the node init. */
    pid_t init_pid; /* See struct process_setup. */
    int init_fd;    /* A pidfd that shows whether the node init is still alive, or -1. */
    bool running;   /* The process or one of its descendants is alive. */
    int status;     /* its wait status, once `running` is false */
    bool is_pid_1;  /* Its descendants then end with it, so `daemonized` stays false. */
    bool daemonized;  /* It exited with status 0 and left descendants running. */
    off_t log_offset; /* Its output begins here in its log. */
    uint64_t cpu_ns;  /* the processor time of it and its descendants, once `running` is false */
    struct process_disk disk;
    struct process_shared *shared;     /* This is private, and shared with the reaper. */
    const struct process_group *group; /* If this is set, there is no reaper. */
    void *members;
};

/* The process and its descendants get this clock's replacement vDSO, where that is possible. */
struct process_clock {
    char *page;  /* the path of the clock page, or NULL */
    bool insist; /* See clock_tracer_join. */
};

struct process_setup {
    char *const *arguments;       /* a NULL-terminated list that begins with an absolute path */
    const char *program;          /* If this path is set, the first argument may be anything. */
    char *const *omitted_options; /* On localhost, a recorded command is repeated without these. */
    char *const *environment;
    const char *directory;     /* the working directory, or NULL for ours */
    const char *log_path;      /* the absolute path of the log for its output (log_file.h) */
    const char *own_log_path;  /* the path by which we open the log, or NULL to use log_path */
    int log_fd;                /* an open log, which is used if log_path is NULL */
    char *const *log_patterns; /* These need own_log_path. See log_writer.h. */
    size_t log_pattern_count;
    bool cleans_up; /* If we die, it gets SIGTERM, and SIGKILL only 10 s later. */
    uid_t user;     /* the user to run as, which needs root, or 0 for our own */
    gid_t group;
    pid_t init_pid; /* the init process of the lab node to run in, or 0 */
    bool
        shares_node; /* Its exit does not kill the orphans in the node, which it shares with others. */
    bool privileged; /* It keeps the capabilities that reach beyond the node (wire/lab_entry.h). */
    int input;       /* its standard input, or 0 for /dev/null */
    int output;      /* its standard output, or 0 for the log */
    int errors;      /* its standard error, or 0 for the log */
    bool has_terminal;   /* Its three streams are a pseudoterminal, which leads to the log. */
    bool has_open_input; /* Its standard input is empty, but never ends. */
    bool leads_session;  /* `input` is a terminal, which becomes its controlling terminal. */
    /* This is like `leads_session`, but the reaper leads the session, as a shell would. The exit of
     * the process therefore sends no SIGHUP to its background jobs. */
    bool is_foreground_job;
    /* The process runs in this image of its node, unless it is NULL. The image's directory and user
     * then apply, and the program is looked up in the PATH of `environment`. */
    const struct lab_image *image;
    int stop_signal;      /* the signal that it gets instead of SIGTERM, or 0 */
    pid_t pid_in_node;    /* It gets this PID if possible, unless this is 0. */
    bool is_pid_1;        /* It creates the image's container (wire/lab_image.h). */
    bool joins_container; /* It runs in that container, if there is one and `shares_node` is set. */
    void (*before_exec)(void);             /* The new process calls this, unless it is NULL. */
    const struct inheritance *inheritance; /* See inheritance.h. This may be NULL. */
    struct process_clock clock;
    int access_table; /* It reports to this descriptor of an access_table.h, unless that is 0. */
    int watcher; /* Unless this is 0, the process runs in a lab, and is watched (clock_tracer.h). */
    bool reports_directories;       /* The watcher also gets its calls that create or remove one. */
    const char *resolver_directory; /* See resolver.h. This may be NULL. */
    struct process_disk disk;
};

/* Starts the process. This waits for the exec, and reports its failure. */
[[nodiscard]]
int process_start(const struct process_setup *setup, struct process *process, struct error *error);
/* Returns true while the process runs, and reaps it otherwise. Its exit kills its descendants. */
bool process_poll(struct process *process);
/* Lists the process and its live descendants. The caller frees the tree. */
void process_read_tree(const struct process *process, struct proc_tree *tree);
/* Does the same for a periodic survey of all nodes. The list may be a fraction of a second old. */
void process_read_recent_tree(const struct process *process, struct proc_tree *tree);
/* Sends SIGTERM to the process, unless it has exited. */
void process_terminate(struct process *process);
/* Kills the process and its descendants, and waits until they are gone. The wait is limited,
 * because a stopped process elsewhere can keep one of them from exiting. */
enum { PROCESS_GIVE_UP_S = 30 };
void process_kill(struct process *process);
/* Sends SIGTERM, and calls process_kill once the process has exited or the timeout has expired. */
void process_end(struct process *process, uint64_t timeout_ns);
/* These stop or continue the process and its descendants, and wait until /proc confirms it. *count
 * gets their number. They fail with -ETIMEDOUT, or with -ESRCH if none is alive. */
[[nodiscard]]
int process_pause(struct process *process, uint64_t timeout_ns, size_t *count, struct error *error);
[[nodiscard]]
int process_resume(struct process *process, uint64_t timeout_ns, struct error *error);
/* Sends SIGKILL, SIGSTOP or SIGCONT to the process and to all that it started, and does not wait.
 * process_kill, process_pause or process_resume then completes the job. */
void process_signal(const struct process *process, int signal);
/* Writes a text such as "exit status 3" or "killed by signal 9 (Killed)", and returns the
 * buffer. */
const char *process_describe_status(int status, char *buffer, size_t size);

/* Returns the absolute path of a program, which the caller frees, or NULL with the error -ENOENT. A
 * name without a slash is looked up beside this executable and then in PATH. */
[[nodiscard]]
char *process_find_program(const char *name, struct error *error);

/* Returns whether a shell, or a program such as env, reports with this wait status that it could
 * not find or execute a command. */
bool process_could_not_execute(int status);

#endif
