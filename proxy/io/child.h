/* Runs a function in a child process, for work that a thread must not do: changing namespaces. */
#ifndef SEVER_IO_CHILD_H
#define SEVER_IO_CHILD_H

/* The child shares our memory, so that nothing is copied, and the calling thread waits meanwhile.
 * flags: more of clone's. Returns what `run` does, or -errno. */
int child_call(int flags, int (*run)(void *context), void *context);

#endif
