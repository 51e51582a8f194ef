/* Declares what the files of the survey share. */
#ifndef SEVER_CHAOS_SURVEY_INTERNAL_H
#define SEVER_CHAOS_SURVEY_INTERNAL_H

#include "chaos/draft/requests.h"
#include "chaos/survey/survey.h"

struct real_cluster;

struct cluster_survey {
    const struct survey_options *options;
    struct survey_source *source;       /* Its run has the parsed experiment. */
    struct experiment_cluster *section; /* This is the cluster of that experiment. */
    char *directory;                    /* the experiment's */
    json_t *original;                   /* the user's experiment, with its variables filled in */
    struct cluster_facts *facts; /* Until the end, its nodes have the indexes of the section. */
    struct request_choice choice;
    json_t *programs; /* On localhost, this lists the names of all processes but shells. */
    char commands[EXPERIMENT_NODES_MAX][FACT_TEXT_MAX]; /* on localhost, that of each node */
    node_set calls[EXPERIMENT_NODES_MAX];               /* what a start has shown */
};

/* Starts a cluster on localhost, examines it, and ends it. */
[[nodiscard]]
int survey_localhost(struct cluster_survey *survey, struct error *error);
/* Describes any other cluster from its files. */
void survey_lab(struct cluster_survey *survey);
/* Starts a stack if some of its stores may be one. A failure only leaves a warning, because the
 * first run explains it better. */
void survey_join_stores(struct cluster_survey *survey);
/* Starts a stack, and fails unless it is one store that accepts Sever's client. The second function
 * does that work once the nodes run. */
[[nodiscard]]
int survey_whole_store(struct cluster_survey *survey, struct error *error);
[[nodiscard]]
int survey_confirm_whole_store(struct cluster_survey *survey, struct real_cluster *cluster,
                               struct error *error);

/* Sets the group and the calls of each node. */
[[nodiscard]]
int survey_draw_map(struct cluster_survey *survey, struct error *error);

/* Notes the options that matter for a restart: those that found a cluster, and those that only one
 * node has. It frees each node's list of arguments, which may be NULL. */
void survey_note_options(struct cluster_survey *survey, char **const *arguments);

/* The user's own requests need no store. */
static inline bool survey_looks_for_all(const struct cluster_survey *survey)
{
    return survey->options->knows_all_systems && !options_have_requests(survey->source->options);
}

#endif
