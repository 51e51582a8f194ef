/* This table maps each system to its driver. */
#include "chaos/driver/driver.h"

#define ROW(NAME, name) [EXPERIMENT_##NAME] = &driver_##name
static const struct driver *const drivers[EXPERIMENT_SYSTEMS] = {EXPERIMENT_SYSTEM_LIST(ROW)};

const struct driver *driver_of(enum experiment_system system)
{
    return drivers[system];
}
