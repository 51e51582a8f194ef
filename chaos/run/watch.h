/* Connects a run with the `sever try` that has started it. They share no memory.
 *
 * The run sends its whole status over a socket whenever that changes. After each episode that has
 * ended well, it waits for an order, which says whether to play the next one. Its lessons are too
 * large for a message, so it leaves them in a file before it begins its first fault.
 *
 * A guest in virtual time has no socket, because a replay would lack the orders. It plays all its
 * episodes, and leaves its last status in that file. */
#ifndef SEVER_CHAOS_RUN_WATCH_H
#define SEVER_CHAOS_RUN_WATCH_H

#include <pthread.h>

#include "chaos/run/lessons.h"

struct report;

enum { WATCH_TEXT_MAX = 200 };

enum run_stage { RUN_STARTS, RUN_REHEARSES, RUN_PLAYS, RUN_ENDS };

struct run_status {
    pid_t pid; /* All processes of the run descend from this one. */
    enum run_stage stage;
    size_t episodes; /* faults.json has this many entries. */
    struct steady_memory reactions;
    uint64_t file_bytes; /* The private view keeps this much in memory, outside all processes. */
    bool has_reached_outside; /* Since its start, the cluster has used an allowed server. */

    /* Each of these would hold for every cluster, so the try ends with this run. */
    bool has_unread_output, reads_one_page, loses_without_fault;

    char suspected[WATCH_TEXT_MAX]; /* The run waits to see whether this expectation fails. */
    bool has_given_up;              /* It has ended that wait, and itself, as it was ordered to. */

    char activity[WATCH_TEXT_MAX]; /* what the run is waiting for */
};

struct run_order {
    size_t episodes;                /* This many have been answered. */
    bool stops;                     /* The run plays no further one. */
    struct steady_memory reactions; /* what all clusters have shown so far */
    /* Unless this is 0, the current episode waits no longer for a failover. The first experiment is
     * written before the rehearsal has completed the map, so its own limits may be too long. */
    uint64_t wait_ns;
    bool gives_up;       /* The run need not confirm what it suspects. */
    bool has_background; /* The complete map may also show a worker that the first has missed. */
};

/* ---- in the run ------------------------------------------------------------------------------ */

struct run_watch {
    int fd;               /* This is negative in a guest. */
    pthread_mutex_t lock; /* It protects the status. */
    struct run_status status;
    struct run_order order; /* the latest one */
};
void watch_open(struct run_watch *watch, int fd);

/* Each of these accepts NULL as the watch. Any thread may call the first. */
void watch_note_activity(struct run_watch *watch, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
void watch_note_stage(struct run_watch *watch, enum run_stage stage);
void watch_note_suspicion(struct run_watch *watch, const char *expectation); /* "" ends it. */

enum run_obstacle { RUN_HAS_UNREAD_OUTPUT, RUN_READS_ONE_PAGE, RUN_LOSES_WITHOUT_FAULT };
void watch_note_obstacle(struct run_watch *watch, enum run_obstacle obstacle);

/* Call this once faults.json has the episode. */
void watch_note_episode(struct run_watch *watch, const struct steady_memory *reactions);
/* Waits for the order about the latest episode, and returns whether to go on. It returns false at
 * once if `abort_fd` becomes readable. */
bool watch_await_order(struct run_watch *watch, int abort_fd);
/* Adds what the other clusters have shown. */
void watch_take_reactions(struct run_watch *watch, struct steady_memory *reactions);
/* Returns `wait_ns` of the latest order that has been taken, or 0. */
uint64_t watch_find_wait_ns(const struct run_watch *watch);
/* Returns `has_background` of the latest order that has arrived. */
bool watch_expects_background(struct run_watch *watch);
/* Returns whether an order has arrived to leave the present suspicion unconfirmed. The caller must
 * then end the run. The second function repeats that answer. */
bool watch_gives_up(struct run_watch *watch);
bool watch_has_given_up(const struct run_watch *watch);
/* Writes the file into the run's directory. */
[[nodiscard]]
int watch_write_lessons(struct run_watch *watch, const struct run_lessons *lessons,
                        const struct report *report, struct error *error);

/* ---- in the try ------------------------------------------------------------------------------ */

/* Sets *status to the next message, and returns false if there is none. It never blocks. */
bool watch_receive_status(int fd, struct run_status *status);
void watch_send_order(int fd, const struct run_order *order);
/* Reads the file in the subdirectory `run`, and removes it. It returns false if there is none. */
bool watch_take_lessons(int directory_fd, const char *run, struct run_lessons *lessons,
                        struct run_status *status);

#endif
