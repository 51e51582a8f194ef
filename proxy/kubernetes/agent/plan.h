/* Decides what one host does for one Ruleset, without any I/O or clock.
 *
 * Theory of operation. plan_read derives the child severd's ruleset from the resource, its pods and
 * the time. plan_decide chooses what happens to the child and to the local pods' processes.
 * plan_request and plan_report return whatever is still needed to make that true and known.
 *
 * A new pod must not run before its rules are active at both ends of its links. Its processes are
 * therefore paused until this host has adopted it, has published its addresses in the status, and
 * has seen the other hosts confirm them. A *lapse* is an interval in which a rule may not have been
 * active, for example because a program started sooner than it could be paused. */
#ifndef SEVER_KUBERNETES_AGENT_PLAN_H
#define SEVER_KUBERNETES_AGENT_PLAN_H

#include "proxy/kubernetes/agent/processes.h"
#include "proxy/kubernetes/resource.h"

/* Each channel to the child has one call in progress at most, and never waits for the others. */
enum plan_channel { PLAN_RULES, PLAN_PODS, PLAN_COUNTERS, PLAN_CHANNELS };
enum { PLAN_TEXT_MAX = ERROR_PLACE_MAX + ERROR_MESSAGE_MAX };

struct plan_pod {
    struct pod_view view; /* The caller sets this before plan_decide, which sets the next two. */
    enum hold hold;
    bool urgent;
    char name[RULESET_NAME_MAX], uid[RULESET_NAME_MAX];
    bool selected;             /* A pod that is not selected stays until the child releases it. */
    bool running, terminating; /* These come from the API server. */
    bool affected;             /* An active partition or fault applies to it. */
    bool newcomer;             /* Its program has not been allowed to start yet. */
    bool excused;              /* It may have been running before the Ruleset selected it. */
    bool settled;              /* Its rules are active at both ends. */
    bool down, escaped;        /* It has been killed, and its program has started again anyway. */
    unsigned late_starts;      /* This many of the view's late starts have been reported. */
    pid_t network, adopted, adopting;
    unsigned failures;
    uint64_t since_ns, retry_ns;
    json_t *description; /* This is the child's node in GET /v1/adopted. */
    char problem[PLAN_TEXT_MAX];
};

/* Set `host` and `inherited`, and zero the other members. */
struct plan {
    const char *host;
    bool inherited;        /* The resource is older than this process. */
    int64_t changes_at_ns; /* plan_read is due again at this time of the API server's clock. */
    enum { PLAN_CHILD_NONE, PLAN_CHILD_RUNNING, PLAN_CHILD_STOPPING } child;
    /* A child that has lost its last pod is sampled once more before it stops. */
    enum { PLAN_LAST_NOT_DUE, PLAN_LAST_DUE, PLAN_LAST_REQUESTED, PLAN_LAST_TAKEN } last_sample;
    struct plan_pod *pods; /* These are the selected pods of this host. */
    size_t pod_count;
    json_t *zone;         /* The caller sets this host's zone, which may be "", once it is known. */
    bool is_reading_zone; /* The report waits for the first attempt to read it. */

    json_t *resource, *selectors, *peers, *refused, *known;
    json_t *no_effect;        /* This is the result of kube_check_effect. */
    json_t *missing_zone;     /* This says whose zone a group needs, or is NULL. */
    json_t *proposed, *valid; /* Each is {"resource", "pods"}. The child accepted `valid`. */
    json_t *ruleset, *sent, *applied; /* These are the same object when the child is up to date. */
    json_t *stamp, *sampling;         /* Each is {"generation", "refresh"}. */
    json_t *sample, *totals, *counters, *notes, *reported;
    json_t *contacts;           /* This maps each kind of contact to an array of addresses. */
    unsigned unsettled_samples; /* This many more samples discard the unverified contacts. */
    int64_t lapses, sent_generation, rejected_generation;
    bool listed, concerned, expired, has_rules, ended;
    bool unattended; /* The Ruleset is valid, but no host has a selected pod. */
    bool is_zone_overdue;
    uint64_t restart_ns, sample_ns, zone_due_ns;
    char invalid[PLAN_TEXT_MAX], rejection[PLAN_TEXT_MAX], failure[PLAN_TEXT_MAX],
        outdated[PLAN_TEXT_MAX];
};

struct plan_input {
    json_t *resource;
    json_t *pods;         /* This is NULL if the pods are not known. */
    const char *invalid;  /* why the pods cannot be listed, or "" while listing is in progress */
    const char *outdated; /* This says why the input may be out of date, or is "". */
    json_t *owners;       /* This maps pods' UIDs to the older Rulesets that have them. */
    int64_t now_ns;       /* This is the time on the API server's clock. */
};
void plan_read(struct plan *plan, const struct plan_input *input);
/* Releases all pods for good, because the resource was deleted or severd is stopping. */
void plan_end(struct plan *plan);
void plan_free(struct plan *plan);

/* The times that follow are monotonic. Call plan_decide every 100 ms while the plan has pods. */
void plan_decide(struct plan *plan, uint64_t now_ns);
/* Returns a new array of {"method", "path", "body"} for the child, or NULL. */
json_t *plan_request(struct plan *plan, enum plan_channel channel, uint64_t now_ns);
void plan_respond(struct plan *plan, enum plan_channel channel, json_t *responses,
                  const struct error *error, uint64_t now_ns);
void plan_child_ended(struct plan *plan, const char *why, uint64_t now_ns);
/* Returns this host's report as a new reference, or NULL if `reported` is still accurate or the
 * last sample is pending. The caller stores it there and makes sure it reaches the status. */
json_t *plan_report(const struct plan *plan);

/* The rest is shared by the files that implement the plan. */

/* Releases the old value, and takes over the reference to the new one. */
void plan_replace(json_t **member, json_t *value);
/* Returns a new JSON string, in which control characters and invalid UTF-8 are spelled out. */
json_t *plan_sentence(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* Returns a new array of the addresses that the child has found on the pod's devices. */
json_t *plan_addresses(const struct plan_pod *pod);
/* Adds a note to the report, together with a number of lapses, which may be 0. */
void plan_note(struct plan *plan, int64_t lapses, json_t *sentence);
/* Continues the counters of the report that an earlier process has written. */
void plan_continue_report(struct plan *plan, json_t *report);
/* Adds what the child has counted since its previous responses. NULL means that it has exited. */
void plan_count(struct plan *plan, json_t *responses);

#endif
