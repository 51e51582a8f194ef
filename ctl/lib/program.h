/* Checks whether the clock library can be loaded into a program. Without this check, an unsupported
 * program would silently run with the real time. */
#ifndef SEVER_CTL_LIB_PROGRAM_H
#define SEVER_CTL_LIB_PROGRAM_H

#include <stdbool.h>

#include "proxy/base/error.h"

/* Inspects the program that execvp would run for `command`, following the interpreters of scripts.
 * It must be dynamically linked for the architecture of the file `library`, honour LD_PRELOAD, and
 * read the time through libc. With `vdso`, static and Go programs are accepted too. Returns
 * -ENOEXEC with the reason otherwise. A missing program gives 0, because exec reports that better.
 * The program's children are not checked. */
[[nodiscard]]
int program_check_clock(const char *command, const char *library, bool vdso, struct error *error);

#endif
