/* Makes an experiment of what the user has named. A file needs no more than a cluster, and the
 * options can describe one too. Such a cluster becomes an experiment without a load. */
#ifndef SEVER_CHAOS_SURVEY_SOURCE_H
#define SEVER_CHAOS_SURVEY_SOURCE_H

#include "chaos/run/context.h"
#include "chaos/survey/options.h"

struct survey_source { /* The caller sets the first two members, and frees the next two. */
    struct cluster_options *options;
    struct run_context *run; /* It gets the parsed experiment. */
    struct text text;        /* the text of the experiment */
    json_t *stack;     /* This is NULL without a Compose file. See chaos/experiment/stack.h. */
    bool has_own_file; /* The user has written the experiment. */
    bool is_surveyed;  /* The caller sets this if it chooses the load, and needs the whole file. */
};

[[nodiscard]]
int survey_source_read(struct survey_source *source, struct error *error);
/* Does the last part of that for the source's `text`. The context must have no experiment. */
[[nodiscard]]
int survey_source_parse(struct survey_source *source, struct error *error);

/* Returns whether this relative path names source code, a configuration or a document. */
bool survey_is_source_file(const char *path);

#endif
