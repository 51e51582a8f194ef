/* Plays an experiment's timeline against severd and the processes, and proves that each step had
 * an effect. All of it is for the thread that made the lab. */
#ifndef SEVER_CHAOS_PLAYER_NEMESIS_H
#define SEVER_CHAOS_PLAYER_NEMESIS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "chaos/cluster/cluster.h"
#include "chaos/experiment/experiment.h"
#include "chaos/nemesis/periods.h"
#include "chaos/nemesis/record.h"
#include "proxy/base/error.h"

struct nemesis_events { /* what the story is told; called on the nemesis's thread */
    void *context;
    void (*on_step)(void *context, const struct nemesis_record *record);
    void (*on_proof)(void *context, const struct nemesis_record *record);
    void (*on_exit)(void *context, const struct nemesis_exit *exit);
    /* About 50 times a second. side: per node, as in check_sides; all zero without a partition. */
    void (*on_tick)(void *context, uint64_t now_ns, const uint8_t *side);
};

struct nemesis_setup {
    const struct experiment *experiment; /* must outlive it */
    struct real_cluster *lab;
    uint64_t seed;
    uint64_t start_ns; /* time 0 of the timeline */
    int abort_fd;
    struct nemesis_events events;
};

struct nemesis;

struct nemesis *nemesis_create(const struct nemesis_setup *setup);
void nemesis_destroy(struct nemesis *nemesis);

/* Plays until start + duration. 0; -ECANCELED when interrupted; another negative errno when a step
 * could not be played, with the step as place: the run can't go on. */
int nemesis_play(struct nemesis *nemesis, struct error *error);

/* Ends everything that is still in force and judges what was still pending. */
int nemesis_finish(struct nemesis *nemesis, struct error *error);
/* Ends the nodes, and has the last word on those that had ended by themselves. -ECHILD when one
 * ended by itself and nothing excuses it, or severd did: then it is not the timeline that was
 * tested. */
int nemesis_check_exits(struct nemesis *nemesis, struct error *error);

/* As nemesis_excuses_status, of a wait status: never by a signal. */
bool nemesis_excuses_exit(const struct experiment_cluster *cluster, int status);

const struct nemesis_record *nemesis_records(const struct nemesis *nemesis, size_t *count);
const struct nemesis_exit *nemesis_exits(const struct nemesis *nemesis, size_t *count);
/* Per node. */
const struct nemesis_log *nemesis_logs(const struct nemesis *nemesis);
/* Valid after nemesis_finish. */
const struct periods *nemesis_periods(const struct nemesis *nemesis);

#endif
