/* Declares the commands of severctl. command_table.c lists them, and the files in commands/
 * implement them. The help, the usage messages and the tests of the manual page and of completion
 * all read that list. */
#ifndef SEVER_CTL_COMMAND_H
#define SEVER_CTL_COMMAND_H

#include <stdbool.h>
#include <stddef.h>

#include "ctl/lib/session.h"
#include "ctl/words/arguments.h"
#include "proxy/base/text.h"

struct command {
    const char *name;
    const char *arguments;   /* what follows the name, as a usage line shows it */
    const char *summary;     /* one line */
    const char *details;     /* the text of --help; it is wrapped when printed */
    const char *example;     /* one command line */
    uint64_t options;        /* the accepted options besides OPTION_COMMON */
    size_t minimum, maximum; /* the allowed number of positional arguments */
    /* Returns an exit code of session.h, and fills session->error unless that is 0. This is NULL
     * for `help`, which needs no severd. */
    int (*run)(struct session *session, const struct arguments *arguments);
};

/* Returns the commands in the order of --help, and NULL after the last one. */
const struct command *command_at(size_t index);
/* Returns the task of the group that begins with this command, or NULL within a group. */
const char *command_heading(const struct command *command);

/* Returns NULL if there is no such command. */
const struct command *command_find(const char *name);
/* Returns the command name that is closest to `name`, or NULL if none is close. */
const char *command_nearest(const char *name);

/* These format `severctl --help` and `severctl COMMAND --help`. */
void command_format_overview(struct text *text);
void command_format_help(struct text *text, const struct command *command);

/* Runs severctl with the arguments of main, and returns the exit code. */
[[nodiscard]]
int command_main(int argc, char **argv);

/* status.c */
int ctl_run_status(struct session *session, const struct arguments *arguments);
/* doctor.c */
int ctl_run_doctor(struct session *session, const struct arguments *arguments);
/* nodes.c */
int ctl_run_nodes(struct session *session, const struct arguments *arguments);
int ctl_run_links(struct session *session, const struct arguments *arguments);
/* adopt.c */
int ctl_run_adopt(struct session *session, const struct arguments *arguments);
int ctl_run_release(struct session *session, const struct arguments *arguments);
/* Prints a warning for each adopted node whose partitions some traffic may bypass. */
void ctl_warn_of_bypasses(struct session *session);
/* routes.c */
int ctl_run_routes(struct session *session, const struct arguments *arguments);
/* partitions.c */
[[nodiscard]]
int ctl_run_cut(struct session *session, const struct arguments *arguments);
[[nodiscard]]
int ctl_run_split(struct session *session, const struct arguments *arguments);
[[nodiscard]]
int ctl_run_isolate(struct session *session, const struct arguments *arguments);
int ctl_run_heal(struct session *session, const struct arguments *arguments);
int ctl_run_partitions(struct session *session, const struct arguments *arguments);
/* faults.c */
int ctl_run_fault(struct session *session, const struct arguments *arguments);
int ctl_run_faults(struct session *session, const struct arguments *arguments);
/* clear.c */
int ctl_run_clear(struct session *session, const struct arguments *arguments);
/* regions.c */
[[nodiscard]]
int ctl_run_regions(struct session *session, const struct arguments *arguments);
/* tables.c */
int ctl_run_tables(struct session *session, const struct arguments *arguments);
/* clocks.c */
int ctl_run_clock(struct session *session, const struct arguments *arguments);
[[nodiscard]]
int ctl_run_exec(struct session *session, const struct arguments *arguments);
/* lab.c */
int ctl_run_lab(struct session *session, const struct arguments *arguments);
/* steps.c */
int ctl_run_cpu(struct session *session, const struct arguments *arguments);
int ctl_run_signal(struct session *session, const struct arguments *arguments);
int ctl_run_wait(struct session *session, const struct arguments *arguments);
int ctl_run_logs(struct session *session, const struct arguments *arguments);
/* disks.c */
int ctl_run_power_off(struct session *session, const struct arguments *arguments);
int ctl_run_disk(struct session *session, const struct arguments *arguments);
/* rulesets.c */
int ctl_run_apply(struct session *session, const struct arguments *arguments);
int ctl_run_save(struct session *session, const struct arguments *arguments);
/* capture.c */
[[nodiscard]]
int ctl_run_capture(struct session *session, const struct arguments *arguments);
/* watch.c */
int ctl_run_watch(struct session *session, const struct arguments *arguments);

#endif
