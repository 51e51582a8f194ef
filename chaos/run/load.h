/* The load of a real run consists of Sever's clients or the workload's command, and the probes. */
#ifndef SEVER_CHAOS_RUN_LOAD_H
#define SEVER_CHAOS_RUN_LOAD_H

#include "chaos/cluster/cluster.h"
#include "chaos/driver/threads.h"
#include "chaos/nemesis/nemesis.h"
#include "chaos/report/report.h"

struct experiment;

struct load {
    struct check_audit audit;
    const struct experiment *experiment;
    struct real_cluster *cluster;
    struct threads *clients, *probes[EXPERIMENT_PROBES_MAX]; /* NULL unless they run */
    uint64_t start_ns; /* when the clients and the probes began */
    struct history history, probe_history;
    struct check_command command;
    bool command_ended;           /* The command has exited by itself, which stops the nemesis. */
    uint64_t started_ns, seen_ns; /* when the command started, and was last seen running */
    const struct nemesis *nemesis;
    /* These describe the moment at which the command's traffic was last read. */
    uint64_t sampled_ns, traffic, significant;
    bool needs_significant;
    size_t changes; /* This counts the periods and the completed steps. */
    bool faulty;
    bool met_step;               /* A step began before the command ended. */
    bool was_refused;            /* Before that, all of the command's connections were refused. */
    struct error broken_command; /* It says why the command's failure is not a finding. */
    uint64_t probe_traffic;      /* the traffic of the probes' clients before the probes started */
};

/* Starts the probes and Sever's clients, and sets time 0 of the run. */
int load_start(struct load *load, const struct driver_setup *setup, uint64_t *start_ns,
               struct error *error);
/* Plays the timeline, and runs the command meanwhile if there is one. */
int load_play(struct load *load, struct nemesis *nemesis, struct error *error);
/* Call this at each tick of the nemesis. It fills in the outcomes so far, one entry per node. */
void load_tick(struct load *load, struct workload_counts *counts);
/* Stops the clients and the probes, and gives their histories to the report, which borrows them. */
void load_stop(struct load *load, bool abandon, struct report *report);
void load_free(struct load *load);

/* Runs the audit after the nemesis has finished. Returns 0 or -ECANCELED. */
int load_audit(struct load *load, const struct driver_setup *setup, struct nemesis *nemesis,
               struct error *error);

#endif
