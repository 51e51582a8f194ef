/* A case is a generated system, an experiment on it, and the verdict that an operator would give.
 *
 * A seed selects a family, one of that family's behaviours, and all parameters. The right verdict
 * follows from these alone, and is far from every deadline and bound. Nothing that decides it may
 * use the checkers. All times are in seconds, and count from the start of the load.
 *
 * To add a behaviour, add a row to a table in family/. To add a family, append it in case.c, and
 * make room in MODEL_FAMILIES_MAX. Then run `make model-known`. */
#ifndef SEVER_TESTS_MODEL_CASE_H
#define SEVER_TESTS_MODEL_CASE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define NEVER 1e9
enum {
    MODEL_NODES_MAX = 6,
    MODEL_FAULTS_MAX = 8,
    MODEL_PARAMETERS_MAX = 64,
    MODEL_FAMILIES_MAX = 16
};

/* The node n1 is the first leader, or the proxy in front of the others. */
enum topology { SINGLE, ALL_SERVE, LEADER_WRITES, LEADER_ONLY, PROXY };

struct model_system {
    enum topology topology;
    unsigned nodes;
    bool has_non_voter;                   /* The last node has no vote and no clients. */
    bool has_roles, has_terms, has_ready; /* The user's client can ask for these. */
    bool ready_is_honest;                 /* A node that is loading is not ready. */
    bool hangs;                           /* A node that fails a request gives no response. */
    bool has_hiccups;   /* Even without faults, the nodes refuse for 0.2 s in every 4 s. */
    bool proxy_retries; /* The proxy repeats a request whose backend has gone. */
    bool writes_wait;   /* A write waits until its node reaches all others. */
    bool reuses_terms;
    bool has_replicas; /* Each follower has its own data, and is ready only while it replicates. */
    double error_rate, latency_s; /* These apply even without faults. */
    double start_s, restart_s;    /* The port opens this long after the first and later starts. */
    double loading_s;             /* A restarted node then refuses all requests for this long. */
    double election_s;            /* A majority replaces a lost leader after this time. */
    double handover_s;            /* If set, the leader changes this long after the fault. */
    unsigned extra_terms;         /* Each election wastes this many terms. */
    /* A node does each of these things this long after it has lost its majority. */
    double stop_s, step_down_s, exit_s;
    double drain_s; /* It refuses requests for this long before that exit is complete. */
    int exit_status;
};

enum load_kind { CLIENTS, PROBES, NO_LOAD };
struct model_load {
    enum load_kind kind;
    unsigned clients, rate, read_percent; /* With a rate of 0, the experiment states none. */
    bool fails_over, retries;
    bool reaches_all, probes_first_node;
    bool has_extra_clients; /* Clients run beside the probes, but no expectation is about them. */
    double every_s, timeout_s;
};

/* An upgrade is a restart with a new command. A promotion is a `run` step that makes its node
 * lead. */
enum fault_kind {
    KILL,
    STOP,
    PAUSE,
    ISOLATE,
    SPLIT,
    CUT,
    LOSS,
    DELAY,
    CLIENT_DELAY,
    RESTART,
    UPGRADE,
    PROMOTE
};
struct model_fault {
    enum fault_kind kind;
    unsigned nodes;     /* It has one bit for each node. */
    double at_s, for_s; /* A fault without a length never ends. */
    double delay_s;
};

/* A behaviour depends on this view of one node at one moment. */
struct moment {
    double since_s; /* This counts from the end of the guilty fault, and is negative during it. */
    double alone_s; /* The node has lacked a majority for this long, or else this is 0. */
    double uptime_s;
    double deadline_s, timeout_s, left_s; /* The load ends after left_s. */
    double chance;                        /* This is a random number between 0 and 1. */
    unsigned exits;                       /* The node has exited by itself this often. */
    bool writes, was_restarted;
    bool has_lost_peer; /* Another node has gone down while this process was running. */
    bool met_next_fault;
};

/* A request gets one of these, or a delay in seconds. USUAL leaves it to the healthy system. */
#define USUAL 0.0
#define FAILS (-1.0)
#define SERVES (-2.0) /* The node serves it even without a majority or the right role. */

struct model_case;

/* The functions about a moment apply to the victims, once the guilty fault has begun. Each of the
 * functions may be NULL. */
struct behaviour {
    const char *name, *description;
    unsigned traits; /* This has DEFECT and flags that the family defines. */
    /* Adapts the case. Returns false if the case does not suit the behaviour. */
    bool (*draw)(struct model_case *drawn);
    double (*respond)(const struct moment *at);
    bool (*exits)(const struct moment *at);
    bool (*usurps)(const struct moment *at);   /* The node claims to lead without an election. */
    bool (*detaches)(const struct moment *at); /* The replica does not copy its leader. */
};
enum { DEFECT = 1 }; /* The right verdict is `fail`, unless the family decides otherwise. */

/* The system itself records these facts about a run. */
struct model_facts {
    unsigned requests, harmed; /* The defect has spoiled `harmed` requests of the load. */
    unsigned restarts, pauses, elections;
    bool was_partitioned;
    double usurped_s;
};

struct family {
    const char *name;
    const struct behaviour *behaviours; /* The first is never omitted, and the last is empty. */
    /* Returns false if the load could not show the truth. The parameters are then drawn again. */
    bool (*draw)(struct model_case *drawn);
    /* Does the same after the run, because random faults are not known before. It may be NULL. */
    bool (*is_shown)(const struct model_case *drawn, const struct model_facts *facts);
    unsigned omitted; /* The family leaves out the behaviours that have one of these traits. */
};

enum { THE_LEADER = 0 }; /* This value of `victims` means whichever node has been elected. */

struct model_case {
    uint64_t seed, attempt;
    const struct family *family;
    const struct behaviour *behaviour;
    bool must_pass;
    struct model_system system;
    struct model_load load;
    struct model_fault faults[MODEL_FAULTS_MAX];
    size_t fault_count, guilty; /* The guilty fault provokes the behaviour. */
    unsigned victims;           /* It has one bit for each node that shows the behaviour. */
    double duration_s, deadline_s;
    const char *nemesis, *restart, *minority_exit; /* These are values for the experiment. */
    char expectation[128];                         /* If this is empty, Sever chooses. */
    /* For a bound, the requests of `subject` are bad for a time between these limits, during and
     * after the fault. An outage of one node in three counts for a third of its length. */
    struct downtime {
        double least_s, most_s;
    } during, after;
    const char *operations, *subject;
    struct parameter {
        const char *name;
        double value;
    } parameters[MODEL_PARAMETERS_MAX];
    size_t parameter_count;
};

extern const struct family family_recovers, family_serves_again, family_several_faults,
    family_dead_nodes, family_come_back, family_supervisors, family_availability, family_latency,
    family_minority, family_leaders, family_random, family_reports, family_planned, family_pairs,
    family_replicas, family_held_out;

/* Returns NULL if the seed is reserved for a future family. */
const struct family *case_family_of(uint64_t seed);
const struct behaviour *case_behaviour_of(uint64_t seed);
/* Draws the seed's first suitable case from this attempt on. The seed must have a family. */
void case_draw(uint64_t seed, uint64_t attempt, struct model_case *drawn);

/* Draws and records a parameter. The result depends on its name, and not on earlier draws. */
double case_pick(struct model_case *drawn, const char *name, const double *values, size_t count);
#define PICK(drawn, name, ...)                                                                     \
    case_pick(drawn, name, (const double[]){__VA_ARGS__},                                          \
              sizeof((const double[]){__VA_ARGS__}) / sizeof(double))
#define PICK_INTEGER(drawn, name, ...) ((unsigned)PICK(drawn, name, __VA_ARGS__))
bool case_one_in(struct model_case *drawn, const char *name, size_t count); /* The limit is 8. */

#endif
