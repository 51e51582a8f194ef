/* Decides whether this process belongs to a job of a continuous integration service. */
#ifndef SEVER_BASE_CI_H
#define SEVER_BASE_CI_H

#include <stdbool.h>

/* Returns whether the variable CI is set. An empty value, 0 and false count as unset, unless a CI
 * service's own variable is set: some jobs define CI=false only to silence a build tool. */
bool ci_is_set(void);

#endif
