/* Each action of the timeline has one descriptor, which is defined in the file of its family.
 *
 * General code asks the descriptor, and never compares with an action. Zero is invalid in every
 * enum here, so test_step_type.c finds a property that a new step has left out. */
#ifndef SEVER_CHAOS_EXPERIMENT_STEP_TYPE_H
#define SEVER_CHAOS_EXPERIMENT_STEP_TYPE_H

#include <stdbool.h>

#include "chaos/experiment/step/type_list.h"

struct document_node;
struct experiment_step;
struct reader;
struct text;

/* What a step acts on. */
enum step_family {
    STEP_PARTITION = 1,
    STEP_LINK,
    STEP_CLOCK,
    STEP_PROCESS, /* The cluster's `signal` function carries it out. */
    STEP_DISK,
    STEP_MEMBERSHIP, /* It sends one of the requests in the cluster's `membership`. */
    STEP_COMMAND,
    STEP_POD, /* The cluster's `replace` function carries it out. */
    STEP_CPU,
};

enum step_role {
    STEP_BEGINS_FAULT = 1, /* The fault lasts until `for` is over or another step ends it. */
    STEP_ENDS_FAULT,
    STEP_ACTS_ONCE,
};

enum step_operand {
    STEP_TAKES_NODES = 1, /* It has one group. */
    STEP_TAKES_GROUPS,    /* It has a shape, or disjoint groups separated by "/" or an arrow. */
    STEP_TAKES_SIDES,     /* It has a shape, or two disjoint groups around an arrow. */
    STEP_TAKES_LINK,      /* It has two groups, which may overlap, and a `fault` for their links. */
    STEP_TAKES_NAME,      /* It has the name of an active partition or fault, and no group. */
    STEP_TAKES_COMMAND,   /* It has a command, and one group unless that runs on the host. */
    STEP_TAKES_WORKLOAD,  /* It has a Kubernetes workload, and no group. */
};

/* A set of node states. */
enum step_states {
    STEP_DOWN = 1,
    STEP_RUNNING = 2,
    STEP_PAUSED = 4,
    STEP_UP = STEP_RUNNING | STEP_PAUSED,
    STEP_ANY_STATE = STEP_DOWN | STEP_UP,
};

enum step_candidates { STEP_AMONG_MEMBERS = 1, STEP_AMONG_NON_MEMBERS, STEP_AMONG_ALL };

/* Whether later steps can refer to a step's selection, with `rest` or as in `restart: leader`. */
enum step_memory { STEP_REMEMBERED = 1, STEP_FORGOTTEN };

/* Decides how a step that had no effect changes the verdict of a run with random faults. In any
 * other run, such a step always prevents a pass. */
enum step_failure {
    STEP_TOLERATED = 1,
    STEP_BLOCKS_PASS,         /* Reports say that the step failed, and not that it had no effect. */
    STEP_BLOCKS_PASS_IF_DOWN, /* It matters only if a node still does not respond at the end. */
};

enum step_clients { STEP_CLIENTS_FOLLOW_SIDE = 1, STEP_CLIENTS_UNAFFECTED };
enum step_result {
    STEP_NODE_HALTS = 1,
    STEP_NODE_SHUTS_DOWN,
    STEP_NODE_CONTINUES,
    STEP_NODE_STARTS
};
/* Whether the node loses what it has not stored durably. */
enum step_data { STEP_KEEPS_DATA = 1, STEP_CAN_LOSE_DATA };
enum step_change { STEP_CHANGES_MEMBERS = 1, STEP_CHANGES_LEADER, STEP_CHANGES_NO_ROLE };

/* Reads the value of the step's key. step->action is already set. */
typedef int step_read_fn(const struct reader *reader, const struct document_node *value,
                         struct experiment_step *step);
/* Appends that value as YAML on one line. */
typedef void step_format_fn(const struct experiment_step *step, struct text *out);

enum { STEP_SHORT_FORMS_MAX = 3 };

struct step_type {
    const char *key;
    enum experiment_action action;
    enum step_family family;
    enum step_role role;
    /* This optional function overrides `role` where a step's parameters decide it. */
    enum step_role (*role_of)(const struct experiment_step *step);
    const struct step_type *ended_by; /* It is required with STEP_BEGINS_FAULT. */
    enum step_failure on_failure;
    bool is_check; /* If its command fails, the system has violated "checks pass". */

    enum step_operand operand;
    step_read_fn *read; /* It is NULL with STEP_TAKES_NAME, because the timeline reads names. */
    step_format_fn *format;
    /* These are further keys for the same action, such as `delay`. They are never written. */
    struct {
        const char *key;
        step_read_fn *read;
    } short_forms[STEP_SHORT_FORMS_MAX];

    /* Words such as `all` and `+1` select only the candidates that are in one of these states. */
    enum step_states selects;
    enum step_candidates candidates;
    enum step_memory memory;

    enum step_clients clients; /* Only a step that begins a partition has this. */
    enum step_change change;   /* Only STEP_MEMBERSHIP has this. */
    /* Only STEP_PROCESS has these. */
    struct {
        const char *participle;   /* It completes "n1 is down, so it can't be ...". */
        enum step_states accepts; /* A node in any other state is an error. */
        enum step_result result;
        enum step_data data;
    } signal;
};

#define STEP_TYPE_NAME(NAME, name) step_type_##name
extern const struct step_type STEP_TYPE_LIST(STEP_TYPE_NAME);

const struct step_type *step_type_of(enum experiment_action action);
/* Returns the type with this key, or NULL. It does not find short forms. */
const struct step_type *step_type_find(const char *key);

#endif
