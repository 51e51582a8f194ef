/* The event loop uses epoll with nanosecond timeouts (epoll_pwait2) and a timer heap. Each thread
 * has its own. Watchers and timers are embedded in the caller's objects, so no event allocates.
 *
 * loop_now_ns is read once after the wait, and is constant for the whole turn. Callbacks may add,
 * change and remove any watcher or timer. A pending event for a watcher that was removed during the
 * turn is not delivered, even if the same memory was added again. Only the loop's own thread may
 * call these functions, except for loop_wake. */
#ifndef SEVER_IO_LOOP_H
#define SEVER_IO_LOOP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/epoll.h>

#include "proxy/base/error.h"

struct loop;
struct loop_watch;
struct loop_timer;

/* `events` has the kernel's flags: EPOLLIN, EPOLLOUT, EPOLLERR, EPOLLHUP and EPOLLRDHUP. */
typedef void (*loop_watch_fn)(struct loop_watch *watch, uint32_t events);
typedef void (*loop_timer_fn)(struct loop_timer *timer);
typedef void (*loop_turn_fn)(void *context);

struct loop_watch {    /* Zero-initialise it. loop_container finds the enclosing object. */
    struct loop *loop; /* NULL while not added */
    int fd;
    uint32_t events;
    loop_watch_fn fn;
};

struct loop_timer {    /* It must be zero-initialised. */
    struct loop *loop; /* NULL while not armed */
    uint64_t due_ns;
    size_t heap_index;
    bool is_deferred; /* It was already due when it was armed, so its lateness is not measured. */
    /* The owner sets this before arming the timer if an ordinary sleep would end too late. The loop
     * then wakes early and spins until the timer is due. It spins for only a bounded share of its
     * time, and not on a contended core (early.h). */
    bool precise;
    loop_timer_fn fn;
};

#define loop_container(pointer, type, member)                                                      \
    ((type *)(void *)((char *)(pointer) - offsetof(type, member)))

/* Returns 0, or -errno if the kernel refuses epoll or eventfd. */
[[nodiscard]]
int loop_create(struct loop **loop, struct error *error);
void loop_destroy(struct loop *loop); /* Remaining watches and timers are abandoned. */

/* Runs turns until loop_stop. Returns 0, or -errno when epoll itself fails. */
[[nodiscard]]
int loop_run(struct loop *loop);
/* Runs one turn, which waits for an event, a timer, a wake-up or deadline_ns. UINT64_MAX means no
 * deadline, and 0 means not to wait. */
[[nodiscard]]
int loop_turn(struct loop *loop, uint64_t deadline_ns);
void loop_stop(struct loop *loop); /* Makes loop_run return after this turn. */

/* Returns the monotonic timestamp of the current turn. */
uint64_t loop_now_ns(const struct loop *loop);
/* Returns the current time, which is never before the turn's timestamp. Use it only to stamp the
 * arrival of data, and use loop_now_ns for everything else. */
uint64_t loop_arrival_ns(const struct loop *loop);

/* Returns how many events the current turn has brought. */
unsigned loop_event_count(const struct loop *loop);

/* Sets a hook, or removes it with NULL. The hook runs in every turn after the timestamp is taken
 * and before events are dispatched. Workers use it to switch to a new ruleset. A loop_wake during a
 * turn runs it again after the current callback, so it does not wait for the whole batch. */
void loop_set_turn_start(struct loop *loop, loop_turn_fn fn, void *context);

/* A callback calls this if it expects another event very soon. The loop then polls for about 100 us
 * before it sleeps, unless recent polling has mostly failed (busy_poll.h). */
void loop_busy_poll(struct loop *loop);

/* Makes the loop run a turn soon. It is safe in any thread and in signal handlers. */
void loop_wake(struct loop *loop);

/* Watches fd, which the caller closes after loop_watch_remove. `events` may be 0 and may include
 * EPOLLET. Returns 0 or -errno. */
[[nodiscard]]
int loop_watch_add(struct loop *loop, struct loop_watch *watch, int fd, uint32_t events,
                   loop_watch_fn fn);
/* Changes the events of an added watch. It makes no system call if they are the same. */
void loop_watch_modify(struct loop_watch *watch, uint32_t events);
void loop_watch_remove(struct loop_watch *watch); /* Does nothing if the watch is not added. */

/* Arms or re-arms a timer, whose fn the caller has set. It runs once, in the first turn at or after
 * due_ns. If a timer's callback arms one that is already due, that runs in the next turn. This
 * allocates only if more timers are armed than ever before. */
void loop_timer_set(struct loop *loop, struct loop_timer *timer, uint64_t due_ns);
void loop_timer_cancel(struct loop_timer *timer); /* Does nothing if the timer is not armed. */

/* This histogram records how long after due_ns each timer ran, for the status report. It omits
 * timers that were already due when they were armed. Any thread may read it. */
struct loop_lateness {
    uint64_t count, sum_ns;
    uint64_t buckets[32]; /* Bucket i covers [2^i, 2^(i+1)) ns. Bucket 0 also counts 0 ns. */
};
void loop_get_lateness(const struct loop *loop, struct loop_lateness *lateness);

#endif
