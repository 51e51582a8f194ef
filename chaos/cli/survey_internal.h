/* Declares what the files of the survey share. */
#ifndef SEVER_CHAOS_CLI_SURVEY_INTERNAL_H
#define SEVER_CHAOS_CLI_SURVEY_INTERNAL_H

#include "chaos/cli/survey.h"
#include "chaos/cli/wrap.h"
#include "chaos/cluster/local/recognition.h"

struct cluster_survey {
    const struct survey_options *options;
    struct wrap *wrap;                     /* Its run has the parsed experiment. */
    struct experiment_cluster *section;    /* This is the cluster of that experiment. */
    char *directory;                       /* the experiment's */
    json_t *original;                      /* the user's experiment, with its variables filled in */
    json_t *result, *experiment, *cluster; /* Each of these is a member of the one before. */
    json_t *nodes[EXPERIMENT_NODES_MAX];
    struct recognition recognition;
    node_set requested; /* These nodes get requests. */
    struct text warnings;
};

/* Returns a new reference to the value. */
json_t *survey_encode(const struct document_node *value);
json_t *survey_parse_yaml(const char *text);
json_t *survey_encode_names(const struct cluster_survey *survey, node_set nodes);

/* Starts a cluster on localhost, examines it, and ends it. */
int survey_localhost(struct cluster_survey *survey, struct error *error);
/* Sets the experiment's system, client, workload and probes. */
int survey_choose_requests(struct cluster_survey *survey, struct error *error);

/* Returns the nodes that have a port. */
node_set survey_find_servers(const struct cluster_survey *survey);
/* Appends the user's command in a form that reaches the nodes from a client's place. Returns the
 * nodes whose ports it names. */
node_set survey_adapt_command(const struct cluster_survey *survey, const char *command,
                              struct text *out);
/* Sets the probes for --check. These nodes get it, unless it names a port. */
int survey_add_check(struct cluster_survey *survey, node_set servers, struct error *error);

#endif
