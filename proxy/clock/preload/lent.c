/* Takes the LD_PRELOAD that the replaced vDSO has lent (../vdso/lend.c) out of the environment. It
 * is known by standing there twice, at the same address. Who looks for the auxiliary vector behind
 * the environment, as Go does, finds the two free words as an entry to ignore. */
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

void preload_give_back(void)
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
