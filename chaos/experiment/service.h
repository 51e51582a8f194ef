/* The model that the services of a Compose file and the lines of a Procfile share.
 *
 * A *server* opens a port, a *worker* keeps running without one, and a *job* finishes with status
 * 0. Neither kind of file states which is which, so a run observes it (chaos/cluster/services.h).
 * The guesses here decide how long the startup waits for that, and what `sever init` suggests. */
#ifndef SEVER_CHAOS_EXPERIMENT_SERVICE_H
#define SEVER_CHAOS_EXPERIMENT_SERVICE_H

#include <stdbool.h>

#define SERVICE_RELEASE_LABEL "release" /* By convention, this line of a Procfile is a job. */

enum service_kind { SERVICE_UNKNOWN, SERVICE_SERVER, SERVICE_WORKER, SERVICE_JOB };

bool service_is_named_like_job(const char *name);
/* Returns whether a command refers to the variable PORT. */
bool service_uses_port(const char *command);
/* Guesses what a line of a Procfile starts. */
enum service_kind service_guess_kind(const char *label, const char *command);
/* Returns whether a command names a common server, or has a number that could be a port. */
bool service_may_listen(const char *command);

/* Returns whether experiments or labs use this name themselves, so that no node can have it. */
bool service_name_is_taken(const char *name);

#endif
