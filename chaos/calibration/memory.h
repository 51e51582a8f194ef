/* Holds what a calibration has learned, for later starts of the cluster. It has no pointers. */
#ifndef SEVER_CHAOS_CALIBRATION_MEMORY_H
#define SEVER_CHAOS_CALIBRATION_MEMORY_H

#include "chaos/calibration/model/key_responses.h"
#include "chaos/calibration/model/knowledge.h"
#include "chaos/calibration/model/success.h"
#include "chaos/experiment/experiment.h"

struct calibrate_memory { /* It begins zeroed. */
    /* The try sets these three. A guest in virtual time lacks them. */
    node_set groups[EXPERIMENT_NODES_MAX]; /* the nodes in the group of each node */
    bool seeks_front;                      /* Another group may get the clients (front.h). */
    node_set spread_from; /* The user has named only their port, and the try has added members. */

    /* A calibration that fails with -ERESTART needs these changes to the experiment. */
    uint16_t avoided_ports[CLIENT_AVOIDED_PORTS_MAX]; /* the new value of `avoid_ports` */
    size_t avoided_count;
    node_set front, behind; /* Unless the first is 0, it gets all clients in place of the second. */
    char primary[RULESET_NAME_MAX]; /* This helper accepts the writes that the members return. */
    bool needs_aliases;             /* Only a short value could be read back. */

    bool is_calibrated; /* A calibration has succeeded, and has set the remaining members. */
    uint16_t ports[EXPERIMENT_NODES_MAX];
    bool is_on_localhost[EXPERIMENT_NODES_MAX];
    node_set clientless, readers;
    uint64_t latency_ns;
    uint64_t delay_ns; /* as in struct calibrate_result */
    bool is_insert_only, values_adjoin;
    struct success_model model;
    struct knowledge knowledge;
    struct key_responses key_responses;
};

#endif
