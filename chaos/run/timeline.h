/* Holds the state of a run on real processes, and follows its nemesis and its observer. */
#ifndef SEVER_CHAOS_RUN_TIMELINE_H
#define SEVER_CHAOS_RUN_TIMELINE_H

#include "chaos/cluster/control.h"
#include "chaos/cluster/observer.h"
#include "chaos/nemesis/nemesis.h"
#include "chaos/run/context.h"
#include "chaos/run/events.h"
#include "chaos/run/host_disk.h"
#include "chaos/run/live/live.h"
#include "chaos/run/load.h"
#include "chaos/run/page.h"
#include "chaos/run/store_marker.h"

struct run {
    struct run_context *context;
    struct event_printer printer;
    struct load load;
    struct store_marker marker; /* See loss_excuses.h. */
    uint64_t successes[EXPERIMENT_NODES_MAX], failures[EXPERIMENT_NODES_MAX]; /* at the last tick */
    bool has_short_stalls;
    bool has_reported_overload;
    bool has_lost_without_fault; /* The rehearsal has missed writes, so no step is played. */
    bool has_formed;             /* The system's check `formed` has succeeded at the start. */
    struct host_disk host_disk;
    char *file_directory; /* the absolute path of the experiment's directory */
    struct real_cluster *cluster;
    struct cluster_control control;
    struct observer *observer;
    struct run_page page;
    struct driver_setup driver_setup;
    struct address direct[EXPERIMENT_NODES_MAX]; /* the storage for driver_setup.direct */
    struct nemesis *nemesis;
    struct live *live;  /* This is NULL unless steps can arrive from outside. */
    bool stops;         /* The command or the wrap has ended, and so does the timeline. */
    bool is_recovering; /* The wrap is about to end, but first ends its faults. */
    size_t seen_exits;  /* the number of exits of which a wrap knows */
    char waiting[ERROR_MESSAGE_MAX]; /* the reason that was printed last */
    uint64_t waiting_ns;             /* when it was printed */
    uint64_t reminder_ns;            /* A long audit says at this time what it waits for. */
    pthread_mutex_t roles_lock;
};

/* Returns whether this is a wrap without --load. */
bool run_lacks_load(const struct run *run);
/* Returns whether steps can arrive from outside, or a page shows the nodes. */
bool run_is_supervised(const struct run *run);
/* These start the observer and the nemesis, whose events are then recorded and printed. */
[[nodiscard]]
int run_start_observing(struct run *run, struct error *error);
void run_begin_timeline(struct run *run, uint64_t start_ns);
bool run_reports_terms(struct run *run);
/* Checks a struct run during its audit, and sets one flag for each expectation. */
void run_find_failures(void *argument, bool *has_failed);
/* Shortens the stalls of a virtual run while a user's command runs. */
void run_adjust_stalls(struct run *run);

#endif
