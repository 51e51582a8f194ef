/* Carries what a run of `sever try` has learned out of its guest, which shares no memory with the
 * host. Nothing goes the other way, because a replay would lack it. */
#ifndef SEVER_CHAOS_RUN_GUEST_VIRTUAL_LESSONS_H
#define SEVER_CHAOS_RUN_GUEST_VIRTUAL_LESSONS_H

#include "chaos/run/context.h"

/* The guest calls the first before such a run, and the second once the cluster is down. */
void virtual_lessons_attach(struct run_options *options);
void virtual_lessons_write(struct run_context *context);

/* Takes over the lessons in the subdirectory `run`, and removes their file. It does nothing if the
 * run had no guest, or broke off. */
void virtual_lessons_take(int directory_fd, const char *run, struct run_lessons *lessons,
                          struct run_watch *watch);

#endif
