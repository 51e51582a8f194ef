/* An experiment: a cluster, a workload, a timeline of faults and expectations, read from YAML.
 *
 * chaos/doc/EXPERIMENTS.md describes the format. A test checks that this reference and
 * experiment.schema.json agree with the parser, so add a new key to all three.
 *
 * The parser works on text in memory and does no I/O. Every error gives the file, the line and the
 * column, and says what to write instead. */
#ifndef SEVER_CHAOS_EXPERIMENT_H
#define SEVER_CHAOS_EXPERIMENT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "chaos/disk/fault.h"
#include "chaos/experiment/expectation.h"
#include "chaos/experiment/nemesis.h"
#include "chaos/experiment/workload.h"
#include "proxy/base/error.h"
#include "proxy/fault/ruleset.h"

enum {
    EXPERIMENT_TEXT_MAX = 1024 * 1024, /* bytes of a file */
    EXPERIMENT_NODES_MAX = 63,
    EXPERIMENT_PORTS_MAX = 8,
    EXPERIMENT_CLIENTS_MAX = 4096,
    EXPERIMENT_STEPS_MAX = 1024,
    EXPERIMENT_EXPECTATIONS_MAX = 64,
    EXPERIMENT_FILES_MAX = 16,    /* of a node; also of its further processes */
    EXPERIMENT_STATUSES = 256,    /* with which a process can exit */
    EXPERIMENT_MIX_MAX = 3,       /* different things that a workload's client does */
    EXPERIMENT_VARIABLES_MAX = 4, /* that stand for an operation in a question */
    EXPERIMENT_PREFIX_MAX = 24,
    EXPERIMENT_VARS_MAX = 32, /* the variables of `vars` and `matrix` together */
    EXPERIMENT_COMBINATIONS_MAX = 256,
    EXPERIMENT_PROBES_MAX = 8,
};

/* What each is like: type.h. */
#define EXPERIMENT_SYSTEM_LIST(SYSTEM)                                                             \
    SYSTEM(RAFTKV, raftkv), SYSTEM(ETCD, etcd), SYSTEM(REDIS, redis), SYSTEM(POSTGRES, postgres),  \
        SYSTEM(APKV, apkv), SYSTEM(CLIENT, client)
#define EXPERIMENT_SYSTEM(NAME, name) EXPERIMENT_##NAME
enum experiment_system { EXPERIMENT_SYSTEM_LIST(EXPERIMENT_SYSTEM), EXPERIMENT_SYSTEMS };

struct experiment_pair { /* owned strings */
    char *key;
    char *value;
};

struct experiment_port {
    char name[RULESET_NAME_MAX];
    uint16_t port;
};

struct experiment_words { /* owned templates */
    char **items;
    size_t count;
};

struct experiment_process {
    char name[RULESET_NAME_MAX];
    struct experiment_words command;
};

/* What runs on a node. */
struct experiment_launch {
    struct experiment_words command, init; /* init: count 0 when there is none */
    struct experiment_words files;         /* paths from the experiment's directory, no templates */
    struct experiment_process *also;
    size_t also_count;
    struct experiment_words joining; /* the command with the membership's `join` arguments */
};

/* What a client of `system: client` can be asked: by the workload, and about its node. */
#define EXPERIMENT_REQUEST_LIST(REQUEST)                                                           \
    REQUEST(READ, read), REQUEST(WRITE, write), REQUEST(CAS, cas), REQUEST(ADD, add),              \
        REQUEST(TXN, txn), REQUEST(ENQUEUE, enqueue), REQUEST(DEQUEUE, dequeue),                   \
        REQUEST(SEND, send), REQUEST(POLL, poll), REQUEST(GENERATE, generate),                     \
        REQUEST(ECHO, echo), REQUEST(TRANSFER, transfer), REQUEST(APPEND, append),                 \
        REQUEST(REMOVE, remove), REQUEST(READY, ready), REQUEST(SETUP, setup),                     \
        REQUEST(ROLE, role), REQUEST(FINAL, final)
#define EXPERIMENT_REQUEST(NAME, name) EXPERIMENT_REQUEST_##NAME
enum experiment_request_kind {
    EXPERIMENT_REQUEST_LIST(EXPERIMENT_REQUEST),
    EXPERIMENT_REQUESTS,
    EXPERIMENT_REQUEST_FIRST_NAMED = EXPERIMENT_REQUEST_READY, /* not asked but when named */
};
const char *experiment_request_name(enum experiment_request_kind kind);

struct experiment_request { /* how a question is put without a program: NULL where it is not */
    char *command;          /* to sh -c; else */
    char *method, *url;     /* of HTTP, and */
    char *body;             /* NULL: none */
    struct experiment_pair *headers;
    size_t header_count;
};

/* How an answer that was printed is read: extended regular expressions. */
#define EXPERIMENT_PATTERN_LIST(PATTERN)                                                           \
    PATTERN(REFUSED, refused), PATTERN(MISSING, missing), PATTERN(MISMATCH, mismatch),             \
        PATTERN(FAILED, failed), PATTERN(VALUE, value)
#define EXPERIMENT_PATTERN(NAME, name) EXPERIMENT_PATTERN_##NAME
enum experiment_pattern { EXPERIMENT_PATTERN_LIST(EXPERIMENT_PATTERN), EXPERIMENT_PATTERNS };
const char *experiment_pattern_name(enum experiment_pattern pattern);

struct experiment_client {
    struct experiment_words command; /* of a program that speaks for itself; or, without one: */
    struct experiment_request requests[EXPERIMENT_REQUESTS];
    char *patterns[EXPERIMENT_PATTERNS]; /* NULL: none */
    bool answers[EXPERIMENT_REQUESTS];   /* what can be asked */
    bool shared;                         /* one program serves all clients of a node */
    struct experiment_pair *environment; /* values are templates */
    size_t environment_count;
};

/* What is between the nodes: routes of severd on loopback addresses, its lab, or the cables of
 * nodes that it has adopted. */
enum experiment_network { EXPERIMENT_ROUTES, EXPERIMENT_LAB, EXPERIMENT_ADOPT };

enum { EXPERIMENT_ADMIN_REQUESTS = 4 }; /* the actions from EXPERIMENT_ADD on */

struct experiment_membership {
    bool is_described; /* If this is false, so is everything else. */
    bool can_wipe;
    size_t spares; /* The last nodes are not members at first. Their commands have `join`. */
    /* The request of each action, in the Redis protocol. It has no words if the file lacks it. */
    struct experiment_words requests[EXPERIMENT_ADMIN_REQUESTS];
};

/* The targets of an adopted cluster are pods, and the run takes place in a pod of its own. */
struct experiment_kubernetes {
    char *image;                   /* This is NULL unless the cluster is on Kubernetes. */
    char *namespace, *context;     /* NULL leaves the choice to kubectl. */
    struct experiment_words files; /* These paths are below the experiment's directory. */
    bool uses_services;            /* Each pod is reached through the Service of the same name. */
};

struct experiment_cluster {
    enum experiment_system system;
    bool speaks; /* Otherwise there is no `system`, and only ports show that a node is up. */
    enum experiment_network network;
    char (*nodes)[RULESET_NAME_MAX];
    size_t node_count;                  /* 0: they are yet to be adopted */
    struct experiment_words targets;    /* of EXPERIMENT_ADOPT, as severd takes them */
    char prefix[EXPERIMENT_PREFIX_MAX]; /* there: before each key and table of a run; else "" */
    struct experiment_launch *launches; /* per node; NULL of adopted ones */
    char first[RULESET_NAME_MAX];       /* "": all are started at once */
    bool one_by_one;                    /* each answers before the next is started */
    struct experiment_words once;       /* count 0: nothing is run when all have started */
    struct experiment_client client;    /* of EXPERIMENT_CLIENT */
    char user[RULESET_NAME_MAX];        /* "": as sever itself */
    struct experiment_words private_directories; /* of a lab's nodes: each has its own; absolute */
    char subnet[128];                            /* of a lab, as wrap's --subnet; "": the default */
    char dns[RULESET_NAME_MAX]; /* In a lab, this node is the name server. "" means none. */
    bool privileged; /* in a lab: programs keep capabilities that reach beyond the node */
    struct experiment_port ports[EXPERIMENT_PORTS_MAX];
    size_t port_count;
    char *peer_template;                 /* NULL: {peers} is refused in the command */
    struct experiment_pair *environment; /* values are templates */
    size_t environment_count;
    char *leader_line;                        /* NULL: `leader` is refused in the timeline */
    bool minority_exits[EXPERIMENT_STATUSES]; /* by exit status: as the file names them, no more */
    uint64_t ready_within_ns;
    bool simulates_startup; /* A simulated run does not wait until the cluster is ready. */
    /* The file has a disk step, lists a disk fault for the nemesis, or has the key `disk`. */
    bool has_disks;
    struct disk_options disk;
    struct experiment_membership membership;
    struct experiment_kubernetes kubernetes;
};

/* When what was refused, or not answered, is asked again. */
struct experiment_retry {
    uint64_t first_ns; /* 0: never */
    uint64_t
        longest_ns; /* each pause is twice the last, up to this; 0: no pauses, but attempts that
                          * begin `first_ns` after each other */
    bool jitter;    /* any part of the pause will do, by seed */
};

/* Whether a retry repeats a write whose outcome is unknown, as part of the same operation. */
enum experiment_resend {
    EXPERIMENT_RESEND_NEVER,
    EXPERIMENT_RESEND_PLAIN,
    EXPERIMENT_RESEND_IN_SESSION
};

struct experiment_workload {
    enum experiment_workload_kind kind;
    char port[RULESET_NAME_MAX];
    char sentinel[RULESET_NAME_MAX]; /* name of a port, "": none */
    char final[RULESET_NAME_MAX];    /* name of a node, "": who leads */
    unsigned clients;                /* all of them, including the readers */
    unsigned readers;                /* how many of them, the last ones, only read */
    unsigned keys;
    unsigned rate_per_s;
    uint64_t timeout_ns;
    struct experiment_retry retry;
    enum experiment_resend resend;
    bool adds_one;                        /* The system can only increment a counter by 1. */
    unsigned weights[EXPERIMENT_MIX_MAX]; /* of what its mix names (type.h), in that order */
    enum experiment_client_side side;
    bool fails_over;                 /* After a failure, a client turns to the next node. */
    struct experiment_words command; /* of EXPERIMENT_COMMAND */
    /* The workload of one probe has a client for each node, and these instead of a rate: */
    char probe[RULESET_NAME_MAX];
    uint64_t interval_ns;
    uint64_t skipped_nodes; /* one bit for each node that the probe leaves out */
};

/* A probe is a small workload of its own. Its request is the `ready` of its client. */
struct experiment_probe {
    struct experiment_workload workload;
    struct experiment_client client;
};

/* The words that select nodes, in the order in which a step resolves them. EXPERIMENTS.md defines
 * them under "Selecting nodes". */
enum experiment_selector_kind {
    EXPERIMENT_NODE_NAMED,
    EXPERIMENT_NODE_LEADER,
    EXPERIMENT_NODE_FOLLOWER,
    EXPERIMENT_NODE_MORE, /* +count */
    EXPERIMENT_NODE_MINORITY,
    EXPERIMENT_NODE_MAJORITY,
    EXPERIMENT_NODE_FOLLOWERS,
    EXPERIMENT_NODE_REST,
    EXPERIMENT_NODE_ALL,
    EXPERIMENT_NODE_OUTSIDE, /* host, peers or world, or "*" in a link; `name` says which */
    EXPERIMENT_NODE_KINDS,
};

struct experiment_selector {
    enum experiment_selector_kind kind;
    char name[RULESET_NAME_MAX];
    unsigned count;
};

struct experiment_group {
    struct experiment_selector *members;
    size_t count;
};

enum experiment_action {
    EXPERIMENT_SPLIT,
    EXPERIMENT_ISOLATE,
    EXPERIMENT_CUT,
    EXPERIMENT_HEAL,
    EXPERIMENT_CLEAR,
    EXPERIMENT_FAULT, /* delay, loss, rate, fault: parameters in `fault` */
    EXPERIMENT_CLOCK,
    EXPERIMENT_KILL,
    EXPERIMENT_PAUSE,
    EXPERIMENT_RESUME,
    EXPERIMENT_RESTART,
    EXPERIMENT_STOP,
    EXPERIMENT_RUN,
    EXPERIMENT_POWER_OFF, /* Its parameters are in `disk`, as are those of the next action. */
    EXPERIMENT_DISK,
    EXPERIMENT_ADD, /* This action and the following ones send a request to the cluster. */
    EXPERIMENT_REMOVE,
    EXPERIMENT_TRANSFER,
    EXPERIMENT_SNAPSHOT,
};

enum experiment_shape {
    EXPERIMENT_SHAPE_NONE,
    EXPERIMENT_SHAPE_HALVES,
    EXPERIMENT_SHAPE_BRIDGE,
    EXPERIMENT_SHAPE_RING,
    EXPERIMENT_SHAPES,
};

enum { EXPERIMENT_PROGRAMS_MAX = 8 };
struct experiment_programs {
    char names[EXPERIMENT_PROGRAMS_MAX][16]; /* cut as the kernel cuts the names of processes */
    size_t count;
};

struct experiment_step {
    uint64_t at_ns;  /* from the start of the workload */
    uint64_t for_ns; /* The fault ends by itself after this time, unless it is 0. */
    enum experiment_action action;
    /* of the partition or fault (never ""); for heal and clear: which, "" = all */
    char name[RULESET_NAME_MAX];
    char *text; /* the step as written, for reports: "split: leader,+1 / rest" */
    /* A split or cut has two or more groups, and a fault has the two ends of its link. A shape has
     * one group, which may be empty, with the nodes that take its first places. Heal, clear and a
     * run on the host have no group. Every other step has one. */
    struct experiment_group *groups;
    size_t group_count;
    enum experiment_shape shape;     /* split, cut */
    bool both_ways;                  /* split, cut and faults */
    struct experiment_words command; /* run, and restart if it changes the command */
    uint64_t within_ns;              /* the time limit of stop, run and requests */
    bool wipes;                 /* A restart empties the directory, and uses the joining command. */
    struct ruleset_fault fault; /* type and parameters */
    struct clock_rule clock;
    struct disk_fault disk;
    struct experiment_programs except; /* clock: who may keep true time */
    unsigned line, column;             /* in the file */
};

struct experiment {
    char *name;
    uint64_t seed;
    uint64_t duration_ns;
    struct experiment_cluster cluster;
    struct experiment_workload workload;
    struct experiment_probe *probes;
    size_t probe_count;
    struct experiment_nemesis nemesis;
    /* Relative paths start here. Both are NULL unless the file has the key `paths`. */
    char *file_directory, *program_directory;
    struct experiment_step *steps;
    size_t step_count;
    struct experiment_expectation *expectations;
    size_t expectation_count;
    bool expected_to_fail;
    char *expected_failure;               /* the expectation that must fail; NULL accepts any */
    struct experiment_words requirements; /* shell commands, which are not templates */
    size_t combination_count;             /* of the matrix; it is 1 without a matrix */
    struct experiment_words assignments;  /* "NAME=VALUE" for each value from --set or the matrix */
    bool duration_given;                  /* The duration comes from --duration. */
    /* The faults are random, or replay random ones. A single fault may then have no effect, a crash
     * is a failure, and liveness is checked only while the cluster owes it. */
    bool random_faults;
};

bool experiment_expects(const struct experiment *experiment, enum experiment_expectation_kind kind);

/* text: length bytes, need not be NUL-terminated. file: the name to show in places.
 * -EINVAL with *error; *experiment is then empty. */
int experiment_parse(const char *text, size_t length, const char *file,
                     struct experiment *experiment, struct error *error);
struct experiment_adoption {
    char nodes[EXPERIMENT_NODES_MAX][RULESET_NAME_MAX];
    size_t node_count; /* not 0 */
    char prefix[EXPERIMENT_PREFIX_MAX];
};
/* A text with `adopt` has no nodes, and experiment_parse takes any name for one. This reads it
 * again, when they are known. */
int experiment_parse_adopted(const char *text, size_t length, const char *file,
                             const struct experiment_adoption *adoption,
                             struct experiment *experiment, struct error *error);
/* These settings from the command line change a file's meaning. The strings are borrowed. */
struct experiment_overrides {
    const char *assignments[EXPERIMENT_VARS_MAX]; /* "NAME=VALUE"; the last one for a name wins */
    size_t assignment_count;
    uint64_t duration_ns; /* 0 keeps the file's duration. */
    size_t combination;   /* the index of a combination of the matrix */
};
/* Works like experiment_parse_adopted, with overrides. `adoption` may be NULL. */
int experiment_parse_with(const char *text, size_t length, const char *file,
                          const struct experiment_overrides *overrides,
                          const struct experiment_adoption *adoption, struct experiment *experiment,
                          struct error *error);
/* As experiment_parse, of a text that is a tree already (document.h). */
struct document;
int experiment_read(const struct document *document, const char *file,
                    struct experiment *experiment, struct error *error);
/* The `cluster` section alone, and the name ("cluster" when there is none); what else is in the
 * file is not looked at. */
int experiment_parse_cluster(const char *text, size_t length, const char *file,
                             struct experiment *experiment, struct error *error);
void experiment_free(struct experiment *experiment);
void experiment_free_step(struct experiment_step *step); /* frees what the step owns */
void experiment_free_words(struct experiment_words *words);

/* Returns whether a path is relative and has no component "..". */
bool experiment_path_is_beneath(const char *path);

/* "routes", "lab" or "adopt". -EINVAL. */
int experiment_parse_network(const char *text, enum experiment_network *network,
                             struct error *error);
const char *experiment_network_name(enum experiment_network network);

/* Expands {name} and the like in `template`. variables: count pairs. Unknown names and unbalanced
 * braces are refused; "{{" and "}}" stand for braces. Returns a new string in *out. */
int experiment_expand(const char *template, const struct experiment_pair *variables, size_t count,
                      char **out, struct error *error);

#endif
