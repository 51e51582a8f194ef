#include "chaos/experiment/cluster_mode.h"

const struct cluster_mode_type *cluster_mode_of(enum cluster_mode mode)
{
    static const struct cluster_mode_type types[] = {
        [CLUSTER_MODE_REAL] = {.subcommand = "run"},
        [CLUSTER_MODE_SIMULATED] = {.subcommand = "sim",
                                    .is_deterministic = true,
                                    .has_simulated_time = true,
                                    .runs_in_process = true,
                                    .exposes_node_state = true,
                                    .is_model = true},
        [CLUSTER_MODE_VIRTUAL] = {.subcommand = "run",
                                  .is_deterministic = true,
                                  .runs_in_guest = true},
    };
    return &types[mode];
}
