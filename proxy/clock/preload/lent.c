/* Removes the LD_PRELOAD that the replacement vDSO added (../vdso/lend.c) from the environment. It
 * is recognized because the same pointer appears twice. A program that looks for the auxiliary
 * vector after the environment, as Go does, sees the two freed words as an entry to ignore. */
#include <elf.h>
#include <unistd.h>

#include "proxy/clock/preload/preload.h"

bool preload_is_lent(void)
{
    char *const *variables = environ;
    if (!variables || !variables[0] || !preload_after(variables[0], PRELOAD_VARIABLE))
        return false;
    for (size_t i = 1; variables[i]; i++)
        if (variables[i] == variables[0])
            return true;
    return false;
}

void preload_restore_environment(void)
{
    if (!preload_is_lent())
        return;
    const char *lent = environ[0];
    char **kept = environ;
    for (char **variable = environ; *variable; variable++)
        if (*variable != lent)
            *kept++ = *variable;
    kept[0] = NULL;
    kept[1] = (char *)AT_IGNORE;
}
