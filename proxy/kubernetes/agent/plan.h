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

/* A pod moves down this list, and may skip states. A new sandbox makes it POD_NEW again, and the
 * exit of the child takes it from POD_SETTLED back to POD_STARTED. */
enum pod_admission {
    POD_PREEXISTING, /* It has not been examined yet, and may be older than its selection. */
    POD_NEW,         /* Its program has not been allowed to start yet. */
    POD_STARTED,     /* Its program may run, although the child has not adopted it. */
    POD_SETTLED,     /* Its rules are active at both ends. */
};

enum pod_kill {
    POD_NOT_KILLED, /* The Ruleset does not kill it, or the kill has not happened yet. */
    POD_DOWN,       /* It has been killed, and is kept from starting. */
    POD_ESCAPED,    /* Its program has started again anyway, and that lapse has been reported. */
};

/* This is the pod's call on the channel PLAN_PODS. At most one pod has one. */
enum pod_call { POD_NO_CALL, POD_ADOPTING, POD_RELEASING };

/* This is taken from the child's node in GET /v1/adopted. */
struct pod_description {
    json_t *addresses; /* an array of those of all its devices, or NULL */
    char problem[PLAN_TEXT_MAX], bypass[PLAN_TEXT_MAX];
};

struct plan_pod {
    struct pod_view view; /* The caller sets this before plan_decide, which sets the next two. */
    enum hold hold;
    bool urgent;
    char name[RULESET_NAME_MAX], uid[RULESET_NAME_MAX];
    bool selected;             /* A pod that is not selected stays until the child releases it. */
    bool running, terminating; /* These come from the API server. */
    bool affected;             /* An active partition or fault applies to it. */
    enum pod_admission admission;
    enum pod_kill kill;
    enum pod_call call;
    unsigned late_starts; /* This many of the view's late starts have been reported. */
    /* These processes stand for its network namespace: the current one, the one that the child has,
     * and the one of POD_ADOPTING. */
    pid_t network, adopted, adopting;
    unsigned failures;
    uint64_t since_ns, retry_ns;
    struct pod_description description;
    char problem[PLAN_TEXT_MAX];
};

static inline bool plan_pod_is_new(const struct plan_pod *pod)
{
    return pod->admission == POD_PREEXISTING || pod->admission == POD_NEW;
}

/* This is one version of the resource, with the pods that it selected. Both may be NULL. */
struct plan_source {
    json_t *resource, *pods;
};

/* A report states which generation and which refresh request it answers. */
struct report_version {
    int64_t generation;
    char *refresh; /* It is owned, and NULL if there is no version. */
};

/* These objects map the names of links and faults to their counters, in severd's format. */
struct plan_counters {
    json_t *links, *faults;
};

/* These are the child's own counts, which start from zero with each child. */
struct plan_sample {
    struct plan_counters counters;
    int64_t lapses;
    json_t *contacts;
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

    json_t *resource;
    json_t *selectors;                  /* the spec.pods of the previous plan_read */
    json_t *peers;                      /* Its keys are the other hosts that have selected pods. */
    json_t *refused, *known;            /* These arrays go into the report as they are. */
    json_t *no_effect;                  /* This is the result of kube_check_effect. */
    json_t *missing_zone;               /* This says whose zone a group needs, or is NULL. */
    struct plan_source proposed, valid; /* The child accepted `valid`. */
    json_t *ruleset, *sent, *applied; /* These are the same object when the child is up to date. */
    struct report_version version, sampling; /* The second applies once its sample has arrived. */
    struct plan_sample sample;
    struct plan_counters totals; /* These add up the samples of all children. */
    json_t *notes, *reported;
    json_t *counters;           /* This has the totals as members of a report. */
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
/* Works like plan_replace, but takes its own references. */
void plan_set_source(struct plan_source *member, struct plan_source value);
/* Returns the proposed resource, or else the last valid one, or NULL. */
json_t *plan_chosen_resource(const struct plan *plan);
/* Sets the pod's description from the child's node, which may be NULL. */
void plan_describe_pod(struct plan_pod *pod, json_t *node);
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
