/* Runs a function in a child process, for work that a thread must not do: changing namespaces. */
#ifndef SEVER_IO_CHILD_H
#define SEVER_IO_CHILD_H

/* The child shares the caller's memory, so nothing is copied, and the calling thread waits for it.
 * `flags` are additional flags for clone. Returns the result of `run`, or -errno. */
[[nodiscard]]
int child_call(int flags, int (*run)(void *context), void *context);

#endif
