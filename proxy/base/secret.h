/* Handles secrets that were passed in environment variables. */
#ifndef SEVER_BASE_SECRET_H
#define SEVER_BASE_SECRET_H

/* Removes a variable from the environment, so that later child processes do not inherit it. It also
 * overwrites the value in memory, because the user's other processes can read /proc/PID/environ.
 * Call this before any thread starts. */
void secret_forget(const char *name);

#endif
