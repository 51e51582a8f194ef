/* Declares what the files of the survey share. */
#ifndef SEVER_CHAOS_SURVEY_INTERNAL_H
#define SEVER_CHAOS_SURVEY_INTERNAL_H

#include "chaos/draft/requests.h"
#include "chaos/survey/survey.h"

struct cluster_survey {
    const struct survey_options *options;
    struct survey_source *source;       /* Its run has the parsed experiment. */
    struct experiment_cluster *section; /* This is the cluster of that experiment. */
    char *directory;                    /* the experiment's */
    json_t *original;                   /* the user's experiment, with its variables filled in */
    struct cluster_facts *facts; /* Until the end, its nodes have the indexes of the section. */
    struct request_choice choice;
};

/* Starts a cluster on localhost, examines it, and ends it. */
int survey_localhost(struct cluster_survey *survey, struct error *error);
/* Describes any other cluster from its files. */
void survey_lab(struct cluster_survey *survey);

#endif
