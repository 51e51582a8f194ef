/* Turns the abort after a failed allocation into an exit, so that a command can give a verdict. */
#ifndef SEVER_CHAOS_RUN_OUT_OF_MEMORY_H
#define SEVER_CHAOS_RUN_OUT_OF_MEMORY_H

enum { OUT_OF_MEMORY_STATUS = 100 }; /* Only Sever's child processes exit with this status. */
#define OUT_OF_MEMORY_MESSAGE                                                                      \
    "Sever ran out of memory: use a shorter duration or a lower rate, or allow it more memory"

/* From now on, a failed allocation releases a small reserve of memory, calls `report` in the thread
 * that failed, and exits with its result. If `report` is NULL, the process exits at once with
 * OUT_OF_MEMORY_STATUS, and its parent reports that. */
void out_of_memory_catch(int (*report)(void *context), void *context);
/* Lets a failed allocation abort again. */
void out_of_memory_release(void);

#endif
