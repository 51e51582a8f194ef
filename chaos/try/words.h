/* Declares the words that the terminal and all reports of a try share. */
#ifndef SEVER_CHAOS_TRY_WORDS_H
#define SEVER_CHAOS_TRY_WORDS_H

#include "chaos/try/internal.h"

/* Appends a term or a topic with its sentences, in the format of one report. */
typedef void (*definition_fn)(const char *term, const char *sentences, struct text *out);

/* ---- words.c --------------------------------------------------------------------------------- */

enum try_column {
    COLUMN_FAULT,
    COLUMN_OTHERS, /* A store has these three. */
    COLUMN_AFFECTED,
    COLUMN_BACK,
    COLUMN_OUTAGE, /* An application has these two. */
    COLUMN_SEEN,
    COLUMN_FIRST_CHECK, /* Each check of the try has a place, whether or not it has a column. */
    COLUMNS = COLUMN_FIRST_CHECK + CHECKS_MAX
};
/* Returns "" for a column that this table lacks. */
const char *words_heading(const struct trial *trial, enum try_column column);
void words_define_times(const struct trial *trial, definition_fn append, struct text *out);
void words_append_name(const struct trial *trial, const struct try_row *row, struct text *out);
/* Quotes as many names as fit into a line beside a label, and counts the rest. */
void words_append_names(const struct trial *trial, struct row_list rows, struct text *out);
void words_append_cell(const struct trial *trial, const struct try_row *row, enum try_column column,
                       struct text *out);
/* Appends what the cells cannot say, if there is anything. */
void words_append_remark(const struct trial *trial, const struct try_row *row, struct text *out);
const char *words_name_state(enum try_state state);       /* Scripts rely on these names. */
const char *words_name_result(const struct try_row *row); /* These are for people. */
const char *words_name_gap(enum row_gap gap);

/* ---- users.c --------------------------------------------------------------------------------- */

/* Returns whether the table describes an application. Its requests do not go straight to the
 * replicas of a store, so it has no sides to compare. */
bool users_are_subject(const struct trial *trial);
void users_append_outage(const struct trial *trial, const struct try_row *row, struct text *out);
void users_append_responses(const struct trial *trial, const struct try_row *row, struct text *out);
/* These append sentences about the longest outage of one row, and of all. They also suit a
 * store. */
void users_describe_outage(const struct trial *trial, const struct try_row *row, struct text *out);
void users_append_summary(const struct trial *trial, struct text *out);

/* ---- failovers.c and minority.c -------------------------------------------------------------- */

const struct try_row *failovers_find_first_missed(const struct trial *trial);
void failovers_append_missed(const struct trial *trial, const struct try_row *row,
                             struct text *out);
/* Returns whether some partition has needed a failover, and no row has caused one. */
bool failovers_are_missing(const struct trial *trial);
bool failovers_may_need_time(const struct trial *trial);
void failovers_append_summary(const struct trial *trial, struct text *out);
void minority_append_summary(const struct trial *trial, struct text *out);

/* ---- symptoms.c ------------------------------------------------------------------------------ */

struct try_finding {
    enum finding_class kind;
    const char *variant; /* Unless this is NULL, it tells apart the findings of one kind. */
    const struct try_row *example; /* This is the simplest of the rows. */
    struct row_list rows;
    struct row_list suspects; /* These seemed to have it too, and did not wait to confirm that. */
};

struct try_findings {
    struct try_finding *items;
    size_t count;
};
/* The result borrows from the rows. */
struct try_findings symptoms_group(const struct trial *trial);
void symptoms_free(struct try_findings *findings);
/* Returns the kind that stands for this finding of the row. That may be the same one. */
enum finding_class symptoms_find_lead(const struct try_row *row, enum finding_class kind);

/* ---- finding_words.c ------------------------------------------------------------------------- */

/* The first says what went wrong, without a full stop. The second continues that sentence with the
 * faults, and ends it. */
void finding_words_append_headline(const struct trial *trial, const struct try_finding *finding,
                                   struct text *out);
void finding_words_append_extent(const struct trial *trial, const struct try_finding *finding,
                                 struct text *out);
/* Returns the words that precede the name of the simplest row. */
const char *finding_words_introduce(const struct try_finding *finding);
/* Says what the row does, and when it did so in its run. */
void finding_words_append_fault(const struct try_row *row, struct text *out);
/* Appends a line for each further group of the finding's rows, if it has any. */
void finding_words_append_others(const struct trial *trial, const struct try_finding *finding,
                                 struct text *out);
/* Appends lines that describe the row's finding of this kind and its consequences, with advice. */
void finding_words_append_details(const struct try_row *row, enum finding_class kind,
                                  struct text *out);
/* Returns NULL if the row has no evidence for its finding of this kind. */
const struct story_proof *finding_words_find_proof(const struct trial *trial,
                                                   const struct try_row *row,
                                                   enum finding_class kind);
/* If the request is not known as it was sent, this has its response too. */
void finding_words_append_request(const struct try_row *row, const struct story_request *request,
                                  struct text *out);

/* ---- summary.c ------------------------------------------------------------------------------- */

/* Appends one line without its newline. */
void summary_append_verdict(const struct trial *trial, struct text *out);
bool summary_is_possible(const struct trial *trial);
/* Appends the answers to the usual questions. The caller lists the findings, if there are any. */
void summary_append(const struct trial *trial, definition_fn append, struct text *out);
/* Appends what the user should do next, if anything, and the command for that, if it has one. */
void summary_append_next_step(const struct trial *trial, struct text *advice, struct text *command);

#endif
