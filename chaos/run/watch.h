/* Shows what a run is doing to the command that has started it. They share this memory without a
 * lock, because a torn line is soon replaced. The last byte of each text stays 0. */
#ifndef SEVER_CHAOS_RUN_WATCH_H
#define SEVER_CHAOS_RUN_WATCH_H

#include "chaos/history/history.h"

enum { WATCH_TEXT_MAX = 200 };

struct run_watch {
    /* If the command can play the later faults elsewhere, it sets this to when the run began. */
    uint64_t began_ns;
    uint64_t start_length_ns; /* The run sets this to the time that its cluster took to start. */
    /* A run whose cluster is slow to recover then sets this, and ends after this many episodes. */
    size_t last_episode;
    size_t episode;       /* This one becomes the last if the run still waits at the next time. */
    uint64_t handover_ns; /* This is 0 if no handover is planned. */
    bool awaits_failover; /* This run does the long wait for all. */
    size_t provisional_episode; /* This one was played while another run did that. */
    bool has_unread_output;   /* Every cluster would hang, so the try ends with this run's error. */
    bool loses_without_fault; /* The run sets this when it has been audited. */
    char activity[WATCH_TEXT_MAX]; /* what the run is waiting for */
    char response[WATCH_TEXT_MAX]; /* the latest response, with its node */
};

/* Each of these accepts NULL as the watch. */
void watch_consider_handover(struct run_watch *watch);
void watch_note_activity(struct run_watch *watch, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
void watch_note_response(struct run_watch *watch, const char *node,
                         const struct history_operation *operation);
/* Notes the latest response to a write, or to a read if there are no writes. */
void watch_note_history(struct run_watch *watch, const struct history *history);

#endif
