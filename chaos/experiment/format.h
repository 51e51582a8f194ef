/* The versions of the experiment format. Every file that Sever writes states its version in the key
 * `format`, so that it keeps its meaning when a default changes. Other files have format 9 for
 * good. The correction of a wrong result applies to every version, and needs no rule here.
 *
 * The releases that wrote format 1 did not state a version. Their files are recognized by
 * `replay: true` or by the comment with which they begin.
 *
 * No other file compares versions. To change a default, add a rule here and a row in format.c. */
#ifndef SEVER_CHAOS_EXPERIMENT_FORMAT_H
#define SEVER_CHAOS_EXPERIMENT_FORMAT_H

#include <stdbool.h>

#include "proxy/base/text.h"

enum { EXPERIMENT_FORMAT = 11 };
enum { FORMAT_UNSTATED = 9 }; /* This never changes. */

/* Each rule applies from some version on. */
enum format_rule {
    FORMAT_SECOND_DISK_MODEL,
    FORMAT_SILENT_POWER_OFF,   /* Before, a power loss only killed the node. */
    FORMAT_DRAWS_AIMS,         /* The seed aims a power loss at a disk operation. */
    FORMAT_READS_BACK,         /* Clients read their keys back after a fault. */
    FORMAT_FULL_COVERAGE,      /* All coverage conditions apply. */
    FORMAT_BREAKS_CONNECTIONS, /* The default kinds of random faults include that. */
    FORMAT_IMAGE_IS_PID_1,     /* Before, a step could send an image's entry point any signal. */
    FORMAT_AWAITS_RARE_SYNCS,  /* Random faults wait for those. */
    FORMAT_STALLS,             /* Virtual time stalls threads. */
    FORMAT_SHORT_STALLS,       /* The user's commands shorten the stalls. */
    FORMAT_FEWER_STALLS,       /* One seed in four has stalls, instead of three. */
    FORMAT_REPEATS_COMMANDS,   /* Named commands must work again after the faults. */
    FORMAT_COUNTS_CHECKS,      /* Each entry of `expected` covers one failed check. */
    FORMAT_SPARES_STUCK_NODES, /* Random faults do not restart a node that has stopped serving. */
    FORMAT_DRAWS_SYNCED_START, /* Most random seeds begin the workload with synced disks. */
    FORMAT_PROBES_PORTS,       /* The published HTTP ports of a Compose file become a probe. */
    FORMAT_OBSERVES_JOBS,      /* Before, the name of a service could make it a job. */
    FORMAT_AWAITS_SERVICES,    /* Services wait for their dependencies' ports, also to restart. */
    FORMAT_PACES_HEALTH,       /* An expensive health check runs less often. */
    FORMAT_TERMINALS,          /* The keys `tty` and `stdin_open` of a service apply. */
    FORMAT_SERVICE_NEEDS_REQUEST,  /* Open ports alone do not test `serves again`. */
    FORMAT_FOLLOWS_REDIRECTS,      /* The probe of a published port follows those at its start. */
    FORMAT_FREEZE_IS_DOWNTIME,     /* A request that has waited for a frozen node has failed. */
    FORMAT_IGNORES_KNOWN_FAILURES, /* Before, `expected` could select stricter rules. */
    FORMAT_FINDS_WORKERS,          /* A Procfile's line without a port soon counts as a worker. */
    FORMAT_JUDGES_LIFE_CYCLE,      /* See expectation_judges_life_cycle. */
    FORMAT_MEASURES_AUDIT_LIMIT,   /* On localhost, that limit follows from the first start. */
    FORMAT_SYNCS_LAUNCH,           /* On localhost, what the launcher has written is durable. */
    FORMAT_CONFIRMS_RAFTKV,        /* Without a `system`, the nodes must identify as raftkv. */
    FORMAT_KEEPS_EMPTY_KEYS,       /* With a bound on staleness, no write hides an emptied key. */
    FORMAT_AWAITS_APPLICATION,     /* A Procfile's lines without clients must respond again. */
    FORMAT_RULES,
};

#define FORMAT_REPLAY_HEADER "# These are the steps of one run, as they happened."
#define FORMAT_VIRTUAL_HEADER "# This experiment repeats one run in virtual time."
#define FORMAT_SHRUNK_HEADER "# Sever shrank a failed run to this experiment."

struct document_node;
struct experiment;
struct reader;

/* Returns whether the rule applies to the experiment. Until its version is settled, that is
 * FORMAT_UNSTATED. */
bool format_has(const struct experiment *experiment, enum format_rule rule);

bool format_has_header(const char *text, size_t length);
/* Reads the key `format`. It comes first, because a newer file may have unknown keys. */
int format_read(const struct reader *reader, const struct document_node *root);
/* Settles the version of a file that states none. Its nemesis must have been read. */
void format_infer(struct experiment *experiment);
/* Appends the text of a new experiment, with the current version after its opening comment. */
void format_append_stated(const char *text, struct text *out);
/* Appends a sentence about the older rules that apply, unless the format is the current one. */
void format_describe(const struct experiment *experiment, struct text *out);

#endif
