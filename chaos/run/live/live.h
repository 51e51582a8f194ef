/* Lets severctl, a page or the workload's command take part in a run.
 *
 * Theory of operation
 *
 * The run is severd's supervisor (proxy/api/supervisor.h), and reads its messages once in each turn
 * of the nemesis. A request for a step becomes an external step of the nemesis. A change that
 * somebody has made directly in severd is recorded as one (chaos/nemesis/external.h). A request
 * that cannot be answered at once stays open, so nothing here blocks the timeline.
 *
 * severd is told of the nodes' state before each response, so a client that asks for the status
 * after a step sees its effect. */
#ifndef SEVER_CHAOS_RUN_LIVE_LIVE_H
#define SEVER_CHAOS_RUN_LIVE_LIVE_H

#include "chaos/cluster/control.h"
#include "chaos/nemesis/nemesis.h"
#include "chaos/run/page.h"
#include "chaos/verdict/result.h"
#include "chaos/workload/workload.h"

struct live;
struct observer;

struct live_setup { /* All of these must outlive it. */
    const struct experiment *experiment;
    struct cluster_control *control;
    struct nemesis *nemesis;
    struct run_page *page;
    struct error *misread_step; /* It gets the first error in the words of a step. */
    struct observer *observer;  /* It may be NULL, and is used only until live_end. */
    bool is_wrapped;
};

struct live *live_create(const struct live_setup *setup);
void live_set_observer(struct live *live, struct observer *observer);
void live_destroy(struct live *live); /* It accepts NULL, as do the next three functions. */
/* This takes the nemesis's event on_effect. */
void live_note_effect(struct live *live, size_t node, const char *evidence);
/* The next turn then tells severd and the open requests of the exit, which may end the run. */
void live_note_exit(struct live *live);
/* Records the last changes, and refuses all further requests. */
void live_end(struct live *live);

/* Call this at each tick of the nemesis. `counts` is NULL if Sever sends no requests. */
void live_turn(struct live *live, const struct workload_counts *counts);
/* Appends a line about a node whose problem has lasted for a while, or has ended. Returns false if
 * there is no such news. */
bool live_take_news(struct live *live, struct text *line);
/* Ends all faults, and restarts the nodes that were allowed to exit. Call it at each tick until it
 * returns true, which it does once the load has had time to see the cluster recover. */
bool live_recover(struct live *live);
/* Returns whether an open request refers to a record of the nemesis. */
bool live_awaits_step(const struct live *live);
/* Gives the verdict to severd, and waits briefly until an open page has fetched it. */
void live_show_verdict(struct live *live, const struct run_result *result);

#endif
