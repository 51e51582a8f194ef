#include "chaos/process/throttle.h"

#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "proxy/base/array.h"
#include "proxy/base/kernel.h"
#include "proxy/base/kernel_file.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/random.h"

#define PERIOD_NS (100 * NS_PER_MS)

struct member {
    pid_t pid;
    int pidfd; /* Unlike the PID, this never comes to mean another process. */
};

struct throttle {
    uint64_t run_ns; /* The processes run for this long in each period. */
    pthread_t thread;
    pthread_cond_t ended;
    pthread_mutex_t lock; /* This protects the fields below. */
    bool is_ending, is_pausing;
    struct member *members; /* Parents precede their children. */
    size_t count;
    uint64_t counted_ns; /* The totals include the time until then. */
    bool is_pause_counted;
    struct throttle_totals totals;
};

static bool send_signal(const struct member *member, int number)
{
    return syscall(SYS_pidfd_send_signal, member->pidfd, number, NULL, 0) == 0;
}

static bool is_any_stopped(const struct throttle *self)
{
    for (size_t i = 0; i < self->count; i++) {
        char path[32], text[256];
        struct proc_stat stat;
        snprintf(path, sizeof(path), "/proc/%d/stat", (int)self->members[i].pid);
        if (proc_parse_stat(kernel_file_read(path, text, sizeof(text)), &stat) &&
            (stat.state == 'T' || stat.state == 't'))
            return true;
    }
    return false;
}

static void update_totals(struct throttle *self)
{
    uint64_t now_ns = monotonic_now_ns();
    if (self->is_pausing && is_any_stopped(self)) {
        self->totals.pauses += !self->is_pause_counted;
        self->totals.paused_ns += now_ns - self->counted_ns;
        self->is_pause_counted = true;
    } else if (self->count) {
        self->totals.running_ns += now_ns - self->counted_ns;
    }
    self->counted_ns = now_ns;
}

/* This also forgets the processes that have exited. */
static void stop_all(struct throttle *self)
{
    size_t kept = 0;
    for (size_t i = 0; i < self->count; i++)
        if (send_signal(&self->members[i], SIGSTOP))
            self->members[kept++] = self->members[i];
        else
            close(self->members[i].pidfd);
    self->count = kept;
    update_totals(self);
    self->is_pausing = true;
    self->is_pause_counted = false;
}

/* Children continue first, so that a shell does not see its job stop. */
static void continue_all(struct throttle *self)
{
    for (size_t i = 0; self->is_pausing && i < self->count; i++)
        if (interruption_find(self->members[i].pid, &self->totals.interruption))
            break;
    update_totals(self);
    for (size_t i = self->count; self->is_pausing && i-- > 0;)
        send_signal(&self->members[i], SIGCONT);
    self->is_pausing = false;
}

static void wait_until(struct throttle *self, uint64_t end_ns)
{
    struct timespec end = {(time_t)(end_ns / NS_PER_S), (long)(end_ns % NS_PER_S)};
    while (!self->is_ending && pthread_cond_timedwait(&self->ended, &self->lock, &end) == 0)
        ;
}

/* If the thread wakes late, a longer pause makes up for it. That pause is limited, because a slow
 * node must not look like a dead one. */
static void *alternate(void *context)
{
    struct throttle *self = context;
    pthread_mutex_lock(&self->lock);
    for (uint64_t ran_ns = self->run_ns; !self->is_ending;) {
        uint64_t pause_ns = ran_ns * (PERIOD_NS - self->run_ns) / self->run_ns;
        stop_all(self);
        wait_until(self, self->counted_ns + (pause_ns < 2 * PERIOD_NS ? pause_ns : 2 * PERIOD_NS));
        continue_all(self);
        uint64_t began_ns = self->counted_ns;
        wait_until(self, began_ns + self->run_ns);
        ran_ns = monotonic_now_ns() - began_ns;
    }
    pthread_mutex_unlock(&self->lock);
    return NULL;
}

static void free_throttle(struct throttle *self)
{
    pthread_cond_destroy(&self->ended);
    pthread_mutex_destroy(&self->lock);
    free(self);
}

int throttle_create(uint32_t share_ppb, struct throttle **out, struct error *error)
{
    struct throttle *self = memory_allocate_zeroed(1, sizeof(*self));
    pthread_condattr_t attributes;
    self->run_ns = PERIOD_NS * share_ppb / RANDOM_PPB_ONE;
    pthread_condattr_init(&attributes);
    pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC);
    pthread_cond_init(&self->ended, &attributes);
    pthread_condattr_destroy(&attributes);
    pthread_mutex_init(&self->lock, NULL);
    int code = pthread_create(&self->thread, NULL, alternate, self);
    if (code) {
        free_throttle(self);
        return error_set(error, -EIO, "can't start a thread: %s", strerror(code));
    }
    *out = self;
    return 0;
}

static bool has_member(const struct throttle *self, pid_t pid)
{
    for (size_t i = 0; i < self->count; i++)
        if (self->members[i].pid == pid)
            return true;
    return false;
}

void throttle_add(struct throttle *self, const struct proc_tree *tree)
{
    pthread_mutex_lock(&self->lock);
    if (!self->count)
        update_totals(self);
    for (size_t i = 0; i < tree->count; i++) {
        const struct proc_stat *stat = &tree->items[i].stat;
        if (has_member(self, stat->pid) || stat->state == 'T' || stat->state == 't')
            continue;
        struct member member = {stat->pid, kernel_open_process(stat->pid)};
        if (member.pidfd < 0)
            continue;
        ARRAY_APPEND(self->members, self->count, member);
        if (self->is_pausing)
            send_signal(&member, SIGSTOP);
    }
    pthread_mutex_unlock(&self->lock);
}

void throttle_release(struct throttle *self)
{
    pthread_mutex_lock(&self->lock);
    continue_all(self);
    while (self->count)
        close(self->members[--self->count].pidfd);
    free(self->members);
    self->members = NULL;
    pthread_mutex_unlock(&self->lock);
}

struct throttle_totals throttle_get_totals(struct throttle *self)
{
    pthread_mutex_lock(&self->lock);
    update_totals(self);
    struct throttle_totals totals = self->totals;
    pthread_mutex_unlock(&self->lock);
    return totals;
}

void throttle_destroy(struct throttle *self)
{
    if (!self)
        return;
    throttle_release(self);
    pthread_mutex_lock(&self->lock);
    self->is_ending = true;
    pthread_cond_signal(&self->ended);
    pthread_mutex_unlock(&self->lock);
    pthread_join(self->thread, NULL);
    free_throttle(self);
}
