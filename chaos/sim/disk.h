/* A simulated disk gives a store its files. They are in the model that real nodes get through FUSE,
 * so the same rules decide what survives a power loss. */
#ifndef SEVER_CHAOS_SIM_DISK_H
#define SEVER_CHAOS_SIM_DISK_H

#include "chaos/disk/model.h"
#include "examples/common/store/files.h"

enum sim_power {
    SIM_POWER_ON,
    SIM_POWER_FAILING, /* The power fails when the next sync begins. */
    SIM_POWER_OFF      /* Nothing can be changed, and the node is about to be stopped. */
};

struct sim_disk {
    struct disk *model;
    enum sim_power power;
    unsigned spared_syncs; /* This many more syncs succeed while the power is failing. */
};

struct store_files sim_disk_files(struct sim_disk *disk, uint32_t salt);

#endif
