/* Finds the script in a command such as `python3 -u server.py`, and the shell for a script. */
#ifndef SEVER_CHAOS_PROCESS_INTERPRETER_H
#define SEVER_CHAOS_PROCESS_INTERPRETER_H

#include <stdbool.h>
#include <stddef.h>

/* Returns the index of the argument that an interpreter runs, or 0 if there is none. Sets
 * *is_module if that argument is a Python module. */
size_t interpreter_find_script(char *const *arguments, bool *is_module);
/* The kernel refuses to execute a text without a #! line. Returns the shell that interprets such a
 * file instead, or NULL for any other file. The caller frees it. */
char *interpreter_find_shell(const char *program);

#endif
