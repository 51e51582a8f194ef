/* The agent runs the user's command inside a stopped guest, and relays its input and output. The
 * kernel starts it, and carries its messages. The first byte of each is an enum agent_message. */
#ifndef SEVER_CHAOS_DEBUG_AGENT_H
#define SEVER_CHAOS_DEBUG_AGENT_H

#include <stdbool.h>
#include <sys/ioctl.h>
#include <sys/types.h>

#include "chaos/virtual/layout.h"

#define AGENT_COMMAND "__guest-debug"
#define AGENT_OUT GUEST_TOP "/debug" /* The host's output directory is mounted here. */

enum { AGENT_CHUNK_BYTES = 16384 };

enum agent_message {
    AGENT_START,  /* The host sends this first, with a struct agent_start. */
    AGENT_INPUT,  /* Without any bytes, this is the end of the input. */
    AGENT_RESIZE, /* a struct winsize */
    AGENT_OUTPUT, /* The agent sends this one and the following ones. */
    AGENT_ERRORS,
    AGENT_EXIT,    /* one byte with the exit status */
    AGENT_FAILURE, /* a text */
};

/* Strings follow this, each with its NUL: the host's output directory, the working directory, the
 * arguments, and the environment. */
struct agent_start {
    pid_t init_pid; /* the init process of a lab node, or 0 */
    unsigned argument_count;
    struct winsize size;
    bool has_terminal;     /* Standard input and output are a terminal. */
    bool separates_errors; /* Standard error is a pipe of its own. */
};

/* Implements `sever AGENT_COMMAND`. It refuses to run outside a stopped guest. */
int agent_main(void);

#endif
