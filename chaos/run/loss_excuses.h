/* Keeps a wrap from failing for lost writes that are not the store's fault. The user of a stack has
 * only asked for its probes, and Sever has added the writes. A test suite may delete them
 * (store_marker.h), and the store's settings may permit their loss (loss_window.h). In each case a
 * warning replaces the expectation `no acknowledged write lost`. */
#ifndef SEVER_CHAOS_RUN_LOSS_EXCUSES_H
#define SEVER_CHAOS_RUN_LOSS_EXCUSES_H

#include "chaos/run/timeline.h"

/* These do nothing unless the wrap `excuses_losses`. Call them in this order. The first two enclose
 * the timeline, and the others the audit. */
void loss_excuses_begin(struct run *run);
void loss_excuses_end(struct run *run);
void loss_excuses_precede_audit(struct run *run);
void loss_excuses_follow_audit(struct run *run);

#endif
