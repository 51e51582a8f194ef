/* The options of the random nemesis, which are the `nemesis` section of an experiment, and the
 * kinds of faults that it can inject. chaos/nemesis/random/generator.c draws the faults. */
#ifndef SEVER_CHAOS_EXPERIMENT_NEMESIS_H
#define SEVER_CHAOS_EXPERIMENT_NEMESIS_H

#include <stdbool.h>
#include <stdint.h>

#include "chaos/experiment/limits.h"
#include "chaos/experiment/node_set.h"
#include "proxy/base/error.h"

struct document;
struct document_node;
struct experiment;
struct experiment_step;
struct reader;

/* Each kind has a row in nemesis.c, and at least one in chaos/nemesis/random/pattern.c. */
enum nemesis_kind {
    NEMESIS_PARTITION,
    NEMESIS_KILL,
    NEMESIS_PAUSE,
    NEMESIS_DELAY,
    NEMESIS_LOSS,
    NEMESIS_CLOCK,
    NEMESIS_POWER_OFF,
    NEMESIS_SLOW_DISK,
    NEMESIS_DISK_FULL,
    NEMESIS_DISK_ERROR,
    NEMESIS_CORRUPTION,
    NEMESIS_MEMBERSHIP,
    NEMESIS_SNAPSHOT,
    NEMESIS_TRANSFER,
    NEMESIS_RESET,
    NEMESIS_LOST_REPLY,
    NEMESIS_SILENCE,
    NEMESIS_READ_ERROR,
    NEMESIS_READ_ONLY,
    NEMESIS_CPU,
    NEMESIS_NEW_ADDRESS,
    NEMESIS_COMPOUND,
    NEMESIS_HALFWAY,
    NEMESIS_KINDS
};

/* No compound fault begins once the timeline has halted for so many times its duration. */
enum { NEMESIS_COMPOUND_DURATIONS = 2 };

/* These kinds can be injected while the cluster first starts. */
enum {
    NEMESIS_STARTUP_KINDS = 1 << NEMESIS_PARTITION | 1 << NEMESIS_KILL | 1 << NEMESIS_PAUSE |
                            1 << NEMESIS_DELAY | 1 << NEMESIS_LOSS | 1 << NEMESIS_POWER_OFF |
                            1 << NEMESIS_SLOW_DISK
};

/* What a cluster must let Sever control for a kind of fault. */
enum nemesis_need {
    NEMESIS_NEEDS_LINKS = 1,
    NEMESIS_NEEDS_PROCESSES,
    NEMESIS_NEEDS_CLOCKS,
    NEMESIS_NEEDS_DISKS,
    NEMESIS_NEEDS_REQUESTS,
    NEMESIS_NEEDS_CONNECTIONS, /* links that carry TCP */
    NEMESIS_NEEDS_MACHINES,    /* the speed and the addresses of real nodes */
    NEMESIS_NEEDS_WRITES,      /* links, and clients whose writes the nemesis can await */
    NEMESIS_NEEDS_OTHER_KINDS, /* links that carry TCP, and other kinds to combine with them */
};

struct experiment_nemesis {
    bool is_random;          /* If this is false, all other fields are zero. */
    unsigned kinds;          /* Bit k allows the kind k. */
    bool kinds_are_listed;   /* The file has asked for these kinds by name. */
    uint64_t interval_ns;    /* the typical time between two faults */
    uint64_t quiet_ns;       /* the time without faults at the end of the run */
    uint64_t added_quiet_ns; /* The baseline has added this to it, and to the duration. */
    bool has_default_interval, has_default_quiet;
    bool spares_majority;
    bool spares_starting;  /* A restarted node is not stopped again until it responds. */
    node_set spared;       /* These nodes get no faults. */
    node_set kept_running; /* No fault kills these or takes their power. */
    node_set never_paused; /* The key `keep_running` puts its nodes into this set too. */
    /* A node that logs a line with one of these patterns may get a fault at once. */
    char triggers[EXPERIMENT_TRIGGERS_MAX][EXPERIMENT_LOG_PATTERN_MAX];
    size_t trigger_count;
    unsigned line, column;
};

const char *experiment_nemesis_kind_name(enum nemesis_kind kind);
/* Returns the kind whose name is these `length` bytes, or NEMESIS_KINDS. */
enum nemesis_kind experiment_nemesis_find_kind(const char *name, size_t length);
/* Returns the kinds that act on links or on their connections. */
unsigned experiment_nemesis_network_kinds(void);
/* Returns the kinds that have this need, with one bit for each. */
unsigned experiment_nemesis_kinds_needing(enum nemesis_need need);
/* Returns the kinds that need disks, requests, connections or machines. */
unsigned experiment_nemesis_optional_kinds(void);
/* Returns what the nodes must do for the kind to have an effect. It follows "check that they". */
const char *experiment_nemesis_kind_advice(enum nemesis_kind kind);
/* Returns the kind of the fault that a step begins, or NEMESIS_KINDS if it has none of them. */
enum nemesis_kind experiment_nemesis_kind_of(const struct experiment_step *step);

/* Returns whether the nemesis is to keep one fault on the leader until another node leads. */
bool experiment_nemesis_forces_failover(const struct experiment *experiment);
/* Returns that fault without its time and nodes. It is zeroed if no allowed kind is suitable. */
struct experiment_step experiment_nemesis_failover_step(const struct experiment_nemesis *nemesis);

/* Adds the kinds that break connections to the defaults of a run with real processes. They are no
 * defaults in the simulator, where a model reconnects in place of the system's own code. */
void experiment_nemesis_add_connection_kinds(struct experiment *experiment);

/* Fails if the cluster can't play this step. */
typedef int nemesis_check_fn(const void *context, const struct experiment_step *step,
                             struct error *error);
/* Tries an example of each allowed kind with `check`. A kind that fails is an error if the file
 * lists it, and is no longer allowed otherwise. */
[[nodiscard]]
int experiment_nemesis_check_kinds(struct experiment *experiment, nemesis_check_fn *check,
                                   const void *context, struct error *error);

/* Reads the section after the cluster. It sets the default duration if the file has none. */
[[nodiscard]]
int experiment_read_nemesis(const struct reader *reader, const struct document_node *node);

/* Reads the map form of `replay`, which names the nodes that have to serve throughout. */
[[nodiscard]]
int experiment_read_replay(const struct reader *reader, const struct document_node *node);

/* These return the sections that an experiment with a nemesis has if its file leaves them out. The
 * document owns the result. The expectations depend on the workload. */
const struct document_node *experiment_nemesis_default_workload(const struct experiment *experiment,
                                                                struct document *document);
const struct document_node *
experiment_nemesis_default_expectations(const struct experiment *experiment,
                                        struct document *document);

#endif
