/* Declares what the files of this module share. One lock protects the data that both the control
 * thread and a node's thread use. No thread blocks on anything else while it holds that lock. */
#ifndef SEVER_ADOPT_INTERNAL_H
#define SEVER_ADOPT_INTERNAL_H

#include <pthread.h>
#include <stdatomic.h>

#include "proxy/adopt/adoption.h"
#include "proxy/adopt/cable.h"
#include "proxy/adopt/target.h"

/* Under the lock, from when it is in its node's list. */
struct adopted_device {
    struct adopted_device *next;
    struct adopted *node;
    struct survey_device survey;
    struct cable cable;
    uint64_t serial;
    bool leaving;   /* its node's thread wants it closed */
    bool wired;     /* it is part of what is published from now on */
    bool published; /* workers may be using it */
};

enum adopted_state { ADOPTED_JOINING, ADOPTED_RUNNING, ADOPTED_STOPPED, ADOPTED_FAILED };

struct adopted {
    struct adoption *adoption;
    struct target target;
    pthread_t thread;
    int stop; /* readable when that is to end */

    /* The control thread's. */
    bool member;  /* it is a node of the ruleset */
    bool stopped; /* The node was asked to stop. */
    enum adopted_state reported_state;

    atomic_bool troubled;       /* a link of it has a cut or a fault; for any thread */
    _Atomic uint32_t suspected; /* Any thread may store a bypass (packet/bypass.h) here. */
    uint32_t bypass;            /* The control thread keeps the latest one here. */
    bool bypass_counted;        /* It has counted one as a lapse since the last publication. */

    /* Under the lock. */
    enum adopted_state state;
    struct error problem;
    char id[TARGET_ID_MAX];
    pid_t pid;
    int diagnosis;
    bool relayed;     /* as in follow.h */
    bool gone, ended; /* its target; its thread */
    struct target_ports ports;
    struct adopted_device *devices;
};

enum request_phase {
    REQUEST_OVER,
    REQUEST_RESOLVING,
    REQUEST_JOINING,
    REQUEST_RELEASING,
    REQUEST_LEAVING
};

struct adoption_request {
    enum request_phase phase;
    struct error error;         /* its code is the outcome */
    char node[TARGET_TEXT_MAX]; /* to release */
    /* While it is resolved, these and the error are that thread's. */
    pthread_t thread;
    int stop;
    json_t *words;
    struct targets *targets;
    atomic_bool resolved;
};

struct adoption {
    struct adoption_options options;
    const struct hook_way *way; /* chosen when it is first needed */
    int wake;
    uint64_t renew_ns;
    struct adopted *nodes[TARGETS_MAX];
    size_t count;
    const struct packet_cables *cables; /* These belong to the active publication. */
    struct adoption_request request;
    json_t *notes; /* what the last request has left undone: texts */

    pthread_mutex_t lock;
    pthread_cond_t changed;
    bool stale; /* what is published */
    uint64_t serials, lapses;
    size_t device_count;
    struct packet_key *host;
    size_t host_count;
    json_t *news;
};

/* report.c: any thread may call these, and the last two require the lock. */

void adoption_wake(struct adoption *adoption);
void adoption_report(struct adoption *adoption, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
void adoption_fail_open(struct adoption *adoption, const char *node, const char *why);

/* devices.c: for a node's thread */

/* Gives it the cables that the survey asks for, and takes the others. request: but for the device.
 * Returns the last failure. */
int adopted_set_devices(struct adopted *node, const struct survey *survey,
                        struct hook_request request, struct error *error);
/* They are closed some time later. */
void adopted_drop_devices(struct adopted *node);

/* node.c */

int adopted_start(struct adoption *adoption, const struct target *target, struct error *error);
void adopted_stop(struct adopted *node);
void adopted_destroy(struct adopted *node); /* waits for its thread */

/* wiring.c */

extern const char *const adoption_beyond[PACKET_BEYOND];
const struct hook_way *adoption_way(struct adoption *adoption);
struct adopted *adoption_find(const struct adoption *adoption, const char *name); /* a member */
/* Publishes the cables of all members. members_changed: the ruleset has to follow, which may fail;
 * the caller then takes that back, and calls again. */
int adoption_rewire(struct adoption *adoption, bool members_changed, struct error *error);
/* Takes the member, or all for NULL, out of the ruleset, and stops it. */
int adoption_dismiss(struct adoption *adoption, const struct adopted *one, struct error *error);
void adoption_renew(struct adoption *adoption);
void adoption_count_lapses(struct adoption *adoption);

/* request.c */

void adoption_request_step(struct adoption *adoption);
void adoption_request_cancel(struct adoption *adoption);

/* view.c: under the lock */

/* Returns the state that users see, in which a node has joined once its cables are in use. */
enum adopted_state adopted_state_of(const struct adopted *node);

#endif
