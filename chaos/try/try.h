/* Carries out `sever try`, which plays a fixed series of faults and shows a row for each.
 *
 * Theory of operation
 *
 * This module only writes and runs ordinary experiments, and has no checker of its own. Each
 * experiment plays some rows on one cluster. It audits the cluster after each fault, and ends at
 * the first trouble (chaos/run/pacing.h), so its failures belong to its last row. The pure
 * chaos/try/pool/scheduler.h admits the rows, gives them to clusters, and limits their number.
 *
 * The pure chaos/try/plan/plan.h chooses the rows, table.c keeps them, tasks.c describes them to
 * the scheduler, file.c writes experiments, and runner.c runs them. outcome.c and rows.c fill the
 * rows from their results, and save.c writes the tests. search.c goes on with the faults that
 * random.c chooses.
 *
 * words.c and users.c word the rows, symptoms.c groups them into findings, and summary.c answers
 * the usual questions. The terminal (output.c) and all reports show those same words. */
#ifndef SEVER_CHAOS_TRY_TRY_H
#define SEVER_CHAOS_TRY_TRY_H

#include <jansson.h>

#include "chaos/draft/saved.h"
#include "chaos/report/report.h"
#include "chaos/run/episode_record.h"
#include "chaos/run/lessons.h"
#include "chaos/run/story_record.h"
#include "chaos/try/plan/fault.h"
#include "chaos/try/pool/scheduler.h"
#include "chaos/verdict/outcome.h"
#include "chaos/verdict/result.h"
#include "proxy/base/error.h"

#define TRY_RESULT_FILE "try.json"

enum { TRY_LIST_MAX = 16, TRY_WRITES_MIN = 300 };

struct try_options {       /* The strings are borrowed. */
    uint64_t partition_ns; /* This is --for. With 0, a fault lasts until the cluster has reacted. */
    const char *only[TRY_LIST_MAX], *spared[TRY_LIST_MAX];
    size_t only_count, spared_count;
    uint64_t search_ns; /* With 0, no search follows the table. */
    unsigned jobs;      /* With 0, Sever chooses how many clusters run at once. */
    struct virtual_options virtual;
    const char *save;
    bool claims_consensus;
    bool json;
};

/* The worst state of any row, which is the last in this order, decides the exit status. */
enum try_state { TRY_PENDING, TRY_SKIPPED, TRY_PASS, TRY_UNKNOWN, TRY_CANNOT_RUN, TRY_FAIL };

struct try_crash {
    struct text node, message;
    struct text cause; /* Two crashes are alike if this is equal. */
};

/* A failure on a saturated machine, after which the row is played again alone. */
struct try_doubt {
    unsigned run; /* This is 0 if there was none. */
    /* The row cannot end better than this. That is TRY_FAIL after a segmentation fault or an abort,
     * TRY_UNKNOWN after any other crash, and TRY_PENDING otherwise. */
    enum try_state best_state;
    struct text summary;
    struct try_crash crash;
    bool has_decided; /* The row has its state from that crash. */
};

struct try_suspicion { /* The row's run has seen wrong responses, which may yet become right. */
    enum finding_class finding;
    uint64_t since_ns;   /* This is 0 if there is none. */
    bool is_news;        /* It has lasted for a while, and no row has confirmed its kind. */
    bool is_unconfirmed; /* The run has ended without a verdict, because another row has one. */
};

struct try_row {
    enum try_fault fault;
    struct text target; /* the nodes, as a step selects them */
    struct text name;   /* such as "isolate n1" */
    bool is_added;      /* These three are as in struct plan_row. */
    unsigned rank, series;
    enum try_state state;
    struct text reason; /* why it was skipped, is unknown or could not run */
    struct episode_record episode;
    struct story_record story;  /* It is empty without a finding. */
    unsigned run;               /* the number of its experiment, from 1, or 0 */
    size_t task;                /* its index in the scheduler plus 1, or 0 */
    enum scheduler_state stage; /* its state there */
    struct try_doubt doubt;
    struct try_suspicion suspicion;
    bool is_printed;
    bool is_outdated; /* A later check has changed it since it was printed. */
    bool is_left_out; /* Other rows of its kind have had the same finding. */
    /* This begins as the tally of its episode. The final audit adds to it, and blame.c moves each
     * occurrence to the row that has caused it. */
    struct tally tally;
    bool is_forgetful_cache; /* The loss is behaviour, and no finding. */
    bool needs_operator;     /* It counts as skipped, so that no later fault or test repeats it. */
    struct text findings[FINDING_CLASSES]; /* the summary of each failed expectation */
    struct try_crash crash;                /* This belongs to FINDING_CRASH. */
    struct text again;                     /* the command that repeats them */
    struct text shrinking;                 /* These lines say what is left of a search's faults. */
};

struct try_search {
    json_t *totals; /* This is the `searched` of its result, or NULL if there was no search. */
    uint64_t duration_ns;
    uint64_t known_seeds; /* These have failed without anything new. */
    uint64_t seed;        /* This one has a new finding. If it is 0, the rest is empty. */
    bool has_failed[FINDING_CLASSES];
    json_t *shrunk;         /* the result of shrink_run, or NULL */
    struct text experiment; /* the text that repeats the finding */
};

struct try_pace {      /* The first cluster shows this. */
    unsigned clusters; /* This many play rows at once. */
    uint64_t start_ns; /* A new one needs this long until its first fault. */
};

struct try_progress {     /* This limits the lines that a log gets. */
    uint64_t output_ns;   /* when anything was last printed */
    uint64_t line_ns;     /* when a line of progress was, or 0 */
    uint64_t known_kinds; /* A line has announced the kinds of findings with these bits. */
    bool has_news;        /* The next line need not wait for a silence. */
};

struct trial {
    struct try_options options;
    struct cluster_facts facts;
    struct text command; /* as the user has typed it */
    char *directory, *absolute;
    int directory_fd, save_fd;
    struct try_row *rows;
    size_t row_count;
    uint64_t writes_checked; /* the total of all final audits */
    json_t *warnings;        /* The keys of this object are the lines. */
    struct text error;       /* It has ended the command early. */
    bool is_interrupted;     /* That error is only a signal. */
    bool has_shown_map, has_saved;
    struct try_search search;
    struct run_lessons lessons; /* what the runs of the table have learned */
    struct try_pace pace;
    unsigned clusters;         /* This many may be under load at once. */
    bool needs_single_cluster; /* Several would share something outside. */
    uint64_t began_ns;
    struct try_progress progress;
};
void try_free(struct trial *trial);
void try_set_error(struct trial *trial, const struct error *error);

/* The first refuses options for virtual time that cannot work. The second follows the survey. */
[[nodiscard]]
int try_check_virtual(const struct virtual_options *options, struct error *error);
[[nodiscard]]
int try_use_virtual_time(struct trial *trial, struct error *error);

/* Chooses the rows for the survey. It fails for a mistake in --only or --spare. */
[[nodiscard]]
int try_plan(struct trial *trial, struct error *error);
/* Prints the map once a rehearsal has completed it, plays the rows, and prints each when it has
 * finished. The caller catches signals. */
void try_run(struct trial *trial);
/* Adds the row of the search, and shrinks its finding. */
void try_search(struct trial *trial);
/* Creates the directory for --save, and returns its descriptor. It fails if try_save would replace
 * a file there. */
[[nodiscard]]
int try_open_tests(const char *directory, struct error *error);
[[nodiscard]]
int try_save(struct trial *trial, struct error *error);

/* Shows what the command is waiting for. It may be called often. */
void try_show_progress(struct trial *trial, const char *what);
/* Writes the reports, prints what follows the table, and returns the exit status. */
enum verdict_outcome try_conclude(struct trial *trial);

#endif
