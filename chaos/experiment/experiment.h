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

#include "chaos/experiment/audit.h"
#include "chaos/experiment/cluster.h"
#include "chaos/experiment/expect/expectation.h"
#include "chaos/experiment/expected.h"
#include "chaos/experiment/failure.h"
#include "chaos/experiment/format.h"
#include "chaos/experiment/nemesis.h"
#include "chaos/experiment/overrides.h"
#include "chaos/experiment/paths.h"
#include "chaos/experiment/stack.h"
#include "chaos/experiment/step/step.h"
#include "chaos/experiment/system_file.h"
#include "chaos/experiment/upgrade.h"
#include "chaos/experiment/workload.h"
#include "proxy/base/error.h"

/* The steps of a run as they happened. The duration is 0 if the file does not store them. */
struct experiment_recording {
    uint64_t duration_ns, startup_ns;
    struct experiment_step *steps;
    size_t step_count;
};

struct experiment_virtual {
    bool enabled;
    bool forbids_stalls; /* This follows from the key `stalls`. */
    bool has_stalls;     /* A guest sets this if its seed stalls the nodes' threads. */
    uint64_t memory_bytes, date_s;
    struct experiment_words variables;
    struct experiment_words record; /* Names and values alternate. */
    struct experiment_recording recording;
};

/* A variable for which each seed draws one of several values. */
struct experiment_draw {
    char name[RULESET_NAME_MAX];
    struct experiment_words values;
};

struct experiment {
    struct upgrade upgrade;
    char *name;
    uint64_t seed;
    uint64_t duration_ns;
    uint64_t startup_ns; /* This much of the timeline is played while the cluster first starts. */
    struct experiment_cluster cluster;
    struct experiment_stack stack;
    struct system_file system_file;
    struct experiment_workload workload;
    struct experiment_probe *probes;
    size_t probe_count;
    bool probes_health; /* The health checks, if there are any, are the only probe. */
    struct experiment_nemesis nemesis;
    struct experiment_step *commands; /* The random nemesis plays copies of these `run` steps. */
    size_t command_count;
    struct experiment_audit audit;
    struct experiment_virtual virtual;
    struct experiment_failure failure;
    char *paths[PATHS_COUNT]; /* A key that the file omits is NULL. */
    /* A real run resolves `paths` to these absolute directories. Otherwise they are NULL. */
    char *project_directory, *file_directory, *program_directory;
    struct experiment_words arguments; /* These apply unless the command line has "--". */
    struct experiment_step *steps;
    size_t step_count;
    struct experiment_expectation *expectations;
    size_t expectation_count;
    struct experiment_expected expected;
    struct experiment_draw *draws; /* Their values are the last of the `assignments`. */
    size_t draw_count;
    struct experiment_words requirements; /* shell commands, which are not templates */
    struct experiment_words secrets;      /* the NAME of each {env.NAME} in an HTTP request */
    size_t combination_count;             /* the size of the matrix, or 1 without one */
    struct experiment_words assignments;  /* "NAME=VALUE" from --set, the matrix or the seed */
    bool duration_given;                  /* The duration comes from --duration. */
    bool random_faults;        /* They are random, or replay random ones. See policy.h. */
    node_set always_serving;   /* Random faults spare these nodes, and they need no quorum. */
    bool has_default_deadline; /* Sever may adapt that of the first expectation (defaults.h). */
    bool has_triggers;         /* A step or the random nemesis waits for log lines. */
};

/* Returns the patterns of all expectations and triggers that search the nodes' logs. The caller
 * frees them. */
struct experiment_words experiment_list_log_patterns(const struct experiment *experiment);
/* Returns a recording that borrows the experiment's own timeline. */
struct experiment_recording experiment_record(const struct experiment *experiment);
/* Returns a shallow copy whose timeline is the recording, if the experiment has one. */
struct experiment experiment_use_recording(const struct experiment *experiment);
/* Returns whether Sever has no request with which it could ask a node whether it serves. That is
 * never true of a stack that publishes a port, because those are probed. */
bool experiment_asks_nothing(const struct experiment *experiment);
bool experiment_expects(const struct experiment *experiment, enum experiment_expectation_kind kind);
/* Appends an expectation that takes no arguments, unless the experiment has it. A run also does
 * this when it meets a failure that no file may ignore, so that all reports and the replay name
 * that failure like any other. It invalidates pointers to the expectations. */
void experiment_imply(struct experiment *experiment, enum experiment_expectation_kind kind);

/* Parses `length` bytes, which need no terminating NUL. `file` is the name shown in errors. On
 * failure, returns -EINVAL and leaves *experiment empty. */
[[nodiscard]]
int experiment_parse(const char *text, size_t length, const char *file,
                     struct experiment *experiment, struct error *error);
/* Parses a file with `adopt` again once its nodes are known. Before that, experiment_parse accepts
 * any node name. */
[[nodiscard]]
int experiment_parse_adopted(const char *text, size_t length, const char *file,
                             const struct experiment_adoption *adoption,
                             struct experiment *experiment, struct error *error);
/* Works like experiment_parse_adopted, with overrides. `adoption` may be NULL. */
[[nodiscard]]
int experiment_parse_with(const char *text, size_t length, const char *file,
                          const struct experiment_overrides *overrides,
                          const struct experiment_adoption *adoption, struct experiment *experiment,
                          struct error *error);
/* Returns whether all files become durable when the workload begins, with the current seed. */
bool experiment_has_synced_start(const struct experiment *experiment);
/* Parses a file that was generated from `original`, and therefore has the same stack. */
[[nodiscard]]
int experiment_parse_derived(const char *text, size_t length, const char *file,
                             const struct experiment *original, struct experiment *experiment);
/* Works like experiment_parse on a parsed document (document.h). */
struct document;
[[nodiscard]]
int experiment_read(const struct document *document, const char *file,
                    struct experiment *experiment, struct error *error);
/* Parses only the cluster and the name, which defaults to "cluster". `stack` may be NULL. */
[[nodiscard]]
int experiment_parse_cluster(const char *text, size_t length, const char *file, const char *stack,
                             struct experiment *experiment, struct error *error);
/* Returns the most by which waiting for new leaders can lengthen the load beyond the duration. */
uint64_t experiment_longest_halt_ns(const struct experiment *experiment);
void experiment_free(struct experiment *experiment);
/* Returns whether a path is relative and has no component "..". */
bool experiment_path_is_beneath(const char *path);

#endif
