/* Creates the standard streams of a process. Its reaper calls this, and reads the output. */
#ifndef SEVER_CHAOS_PROCESS_STREAMS_H
#define SEVER_CHAOS_PROCESS_STREAMS_H

#include <stdbool.h>

/* Works like pipe2 with O_CLOEXEC. With `is_terminal`, the ends are those of a pseudoterminal, and
 * reading the first fails with EIO once the second has been closed. */
int streams_open_output(bool is_terminal, int ends[2]);
/* Returns a descriptor from which a read waits for ever, or -1. */
int streams_open_endless_input(void);

#endif
