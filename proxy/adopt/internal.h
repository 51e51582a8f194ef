/* Declares what the files of this module share. One lock protects the data that both the control
 * thread and a node's thread use. No thread blocks on anything else while it holds that lock. */
#ifndef SEVER_ADOPT_INTERNAL_H
#define SEVER_ADOPT_INTERNAL_H

#include <pthread.h>
#include <stdatomic.h>

#include "proxy/adopt/adoption.h"
#include "proxy/adopt/cable.h"
#include "proxy/adopt/target.h"
#include "proxy/packet/contacts.h"

/* The lock protects a device once it is in its node's list. */
struct adopted_device {
    struct adopted_device *next;
    struct adopted *node;
    struct survey_device survey;
    struct cable cable;
    uint64_t serial;
    bool leaving;   /* The node's thread has requested that it be closed. */
    bool wired;     /* Future publications include it. */
    bool published; /* Workers may be using it. */
};

enum adopted_state { ADOPTED_JOINING, ADOPTED_RUNNING, ADOPTED_STOPPED, ADOPTED_FAILED };

struct adopted {
    struct adoption *adoption;
    struct target target;
    pthread_t thread;
    int stop; /* an eventfd that tells the thread to exit */

    /* Only the control thread uses these members. */
    bool member;  /* The node is in the ruleset. */
    bool stopped; /* The node was asked to stop. */
    enum adopted_state reported_state;

    atomic_bool has_faults;     /* One of its links has a cut or fault. Any thread may read this. */
    _Atomic uint32_t suspected; /* Any thread may store a bypass (packet/bypass.h) here. */
    uint32_t bypass;            /* The control thread keeps the latest one here. */
    bool bypass_counted;        /* A bypass has been counted since the last publication. */

    /* The lock protects the remaining members. */
    enum adopted_state state;
    struct error problem;
    char id[TARGET_ID_MAX];
    pid_t pid;
    int sock_diag_fd;
    bool relayed;     /* as in follow.h */
    bool gone, ended; /* The target no longer exists; the thread has finished. */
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
    struct error error;         /* Its code is the result of the request. */
    char node[TARGET_TEXT_MAX]; /* the node to release */
    /* During REQUEST_RESOLVING, the resolver thread owns `error` and the members below. */
    pthread_t thread;
    int stop;
    json_t *words;
    struct targets *targets;
    atomic_bool resolved;
};

struct adoption {
    struct adoption_options options;
    const struct hook_method *method; /* chosen when it is first needed */
    int wake;
    uint64_t renew_ns;
    struct adopted *nodes[TARGETS_MAX];
    size_t count;
    const struct packet_cables *cables; /* These belong to the active publication. */
    struct adoption_request request;
    json_t *notes; /* messages about targets that the last request skipped or adopted with limits */
    struct contacts contacts[CONTACT_KINDS];

    pthread_mutex_t lock;
    pthread_cond_t changed;
    bool stale; /* The publication is out of date. */
    uint64_t serials, fail_opens;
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

/* Opens cables for the survey's devices, and closes the node's other cables. The caller fills in
 * all of `request` except the device. Returns 0 or the last error. */
[[nodiscard]]
int adopted_set_devices(struct adopted *node, const struct survey *survey,
                        struct hook_request request, struct error *error);
/* Starts closing all the node's cables in the background. */
void adopted_drop_devices(struct adopted *node);

/* node.c */

[[nodiscard]]
int adopted_start(struct adoption *adoption, const struct target *target, struct error *error);
void adopted_stop(struct adopted *node);
void adopted_destroy(struct adopted *node); /* Joins the node's thread. */

/* wiring.c */

extern const char *const adoption_beyond[PACKET_BEYOND];
const struct hook_method *adoption_method(struct adoption *adoption);
/* Returns the member with this name, or NULL. */
struct adopted *adoption_find(const struct adoption *adoption, const char *name);
/* Publishes the cables of all members. With `members_changed`, it also updates the ruleset, which
 * can fail. The caller must then undo the change of members and call this again. */
[[nodiscard]]
int adoption_rewire(struct adoption *adoption, bool members_changed, struct error *error);
/* Removes a member from the ruleset and stops it. If `one` is NULL, removes all members. */
[[nodiscard]]
int adoption_remove_members(struct adoption *adoption, const struct adopted *one,
                            struct error *error);
void adoption_renew(struct adoption *adoption);
void adoption_count_fail_opens(struct adoption *adoption);

/* request.c */

void adoption_request_step(struct adoption *adoption);
void adoption_request_cancel(struct adoption *adoption);

/* view.c: under the lock */

/* Returns the state that users see, in which a node has joined once its cables are in use. */
enum adopted_state adopted_state_of(const struct adopted *node);

#endif
