/* Handles secrets that were passed in environment variables. */
#ifndef SEVER_BASE_SECRET_H
#define SEVER_BASE_SECRET_H

/* Takes a variable out of the environment, and overwrites its value where it stood: what is started
 * from now on does not get it, and /proc/PID/environ, which other processes of the user can read,
 * does not have it. While there is one thread. */
void secret_forget(const char *name);

#endif
