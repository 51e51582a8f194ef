/* Runs the user's command so that neither it nor its descendants outlive this process. It keeps
 * this process's terminal, process group, descriptors, user and view of the files. */
#ifndef SEVER_CHAOS_WITH_COMMAND_H
#define SEVER_CHAOS_WITH_COMMAND_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "proxy/wire/client.h"

struct with_descriptors {
    int *items;
    size_t count;
};

struct with_command {
    struct with_descriptors inherited; /* The command gets only these descriptors. */
    pid_t guard, witness;
    int report, signals; /* the guard's pipe, and this process's signalfd */
    bool has_dns_faults;
    bool is_traced; /* It must join the tracer, which replaces its vDSO. */
    int tracer[2];  /* the command's and the tracer's end of their channel */
    bool has_ended;
    int status; /* the command's wait status, once it has ended */
};

/* Lists the open descriptors. Call it before Sever opens any, and free the items. */
struct with_descriptors with_command_list_descriptors(void);
/* Lets the command start under its node's clock, or refuses a program that would not use it. */
[[nodiscard]]
int with_command_prepare_clock(struct with_command *command, struct wire_client *client,
                               const char *program, struct error *error);
/* Starts the command in the network of the lab node whose init is `node`, or in this process's
 * network if that is 0. This process must have one thread. From here on it blocks the signals that
 * it forwards. A command that can't be executed exits with 126 or 127, as it does in a shell. */
[[nodiscard]]
int with_command_start(struct with_command *command, char **arguments, pid_t node,
                       struct error *error);
/* Forwards signals until the command ends or the monotonic time comes, and returns has_ended. */
bool with_command_wait(struct with_command *command, uint64_t until_ns);
void with_command_signal(const struct with_command *command, int number);
/* Returns the exit code of a wait status. If a signal ended the command, this process ends by the
 * same signal instead, so that a shell stops its script after Ctrl-C. */
int with_command_pass_on(int status);

#endif
