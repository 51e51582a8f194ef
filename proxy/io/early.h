/* Estimates how early a thread must wake to meet a deadline. A sleep ends tens of microseconds
 * late, and sometimes hundreds, so a precise timer wakes early and spins until it is due. The
 * margin is learned from past sleeps, so that about one in a hundred exceeds it. Spinning is
 * limited to a share of the thread's time. It is skipped when other threads compete for the core,
 * because it would only take their time, and their time slices would still make this thread
 * late. */
#ifndef SEVER_IO_EARLY_H
#define SEVER_IO_EARLY_H

#include <stdint.h>

/* A thread may spin for 1 / EARLY_SHARE of its time. Unused time accumulates as credit, up to a
 * burst of about ten spins. */
#define EARLY_SHARE UINT64_C(4)
#define EARLY_CREDIT_MAX_NS UINT64_C(2000000)

/* A sleep that ends later than estimated raises the estimate by EARLY_TIMES steps, and any other
 * lowers it by one. The estimate therefore settles where one sleep in EARLY_TIMES + 1 exceeds it.
 * About a dozen late sleeps raise it from 0 to the maximum, and about a thousand punctual ones undo
 * that. */
#define EARLY_STEP_NS UINT64_C(250)
#define EARLY_TIMES UINT64_C(99)
#define EARLY_MAX_NS UINT64_C(300000)

/* The thread counts as preempted if a sleep ends more than EARLY_MAX_NS late, or if two clock
 * readings in a spin are more than EARLY_GAP_NS apart, which interrupts rarely cause. An isolated
 * preemption, for example by a hypervisor, is ignored. A second one within EARLY_CHANCE sleeps
 * means that the core is contended, and spinning pauses. The pause doubles if the previous one
 * ended at most EARLY_PAUSE_MAX_NS ago, so a busy core is retried only rarely. */
#define EARLY_GAP_NS UINT64_C(100000)
#define EARLY_PAUSE_MIN_NS UINT64_C(50000000)
#define EARLY_PAUSE_MAX_NS UINT64_C(1600000000)
#define EARLY_CHANCE 16u

struct early {                       /* It must be zero-initialised. */
    uint64_t late_ns;                /* the estimated 99th percentile of a sleep's lateness */
    uint64_t credit_ns, credited_ns; /* the spin budget, and the time of its last update */
    uint64_t pause_ns, resume_ns;    /* the length and the end of the last pause */
    uint32_t calm; /* the sleeps since the last preemption, at most EARLY_CHANCE */
};

/* Returns how long before its deadline the next sleep should end, or 0 if the thread should not
 * spin. */
uint64_t early_margin_ns(struct early *early, uint64_t now_ns);
/* Records that an uninterrupted sleep until deadline_ns ended at woke_ns. */
void early_note_sleep(struct early *early, uint64_t deadline_ns, uint64_t woke_ns);
/* Records a spin. gap_ns is the longest time between two of its clock readings. */
void early_note_spin(struct early *early, uint64_t begin_ns, uint64_t end_ns, uint64_t gap_ns);

#endif
