/* Finds out what an experiment needs to know about the user's cluster: its nodes, the store that
 * they run, and the requests to send. A cluster on localhost is started once for this, in a private
 * view and without writes or faults. Other clusters are described from their files, but a try also
 * starts a stack that has several stores of the chosen system, and a wrap one that may be a single
 * store. */
#ifndef SEVER_CHAOS_SURVEY_SURVEY_H
#define SEVER_CHAOS_SURVEY_SURVEY_H

#include "chaos/draft/facts.h"
#include "chaos/draft/stores.h"
#include "chaos/survey/source.h"

struct survey_options {
    const struct cluster_options *cluster; /* For a launcher, `localhost` must be set. */
    bool needs_no_requests; /* An unknown cluster gets an empty workload instead of an error. */
    /* Unless the user has given requests, the survey also recognizes the systems that are marked
     * `needs_survey`, and prefers a system's `keys_client` to its `client`. */
    bool knows_all_systems;
    bool needs_whole_store; /* It fails unless the stack is one store that accepts writes. */
    bool is_for_guests;     /* The tests run in virtual time, and need no FUSE on the host. */
    uint64_t limit_ns;      /* Unless it is 0, this limits the start. */
    const char *directory;  /* a new directory for the logs */
    void (*show_progress)(void *context, const char *what); /* It is called often, if it is set. */
    void *context;
    bool closes_lab;                  /* A cluster without the key `allow` gets an empty list. */
    bool rehearses, claims_consensus; /* These three are as in struct request_choice. */
    uint64_t timeout_ns;
    const char *const *groups; /* Each is NAME=NODES. */
    size_t group_count;
};

/* Works in a child process, and prints only the problems of a Compose file. The caller catches
 * signals, and has no other threads. It fills the zeroed facts, which the caller frees. They stay
 * zeroed after an error. */
[[nodiscard]]
int survey_run(const struct survey_options *options, struct cluster_facts *facts,
               struct error *error);
/* Does the same in this process for a wrap that is running, and starts nothing. The facts do not
 * describe the nodes' programs or, on localhost, their data. */
[[nodiscard]]
int survey_session(struct survey_source *source, const struct recognition *found,
                   struct cluster_facts *facts, struct error *error);

/* Returns false if the files of a stack show that `needs_whole_store` would fail. */
bool survey_may_be_whole_store(const struct survey_source *source);
/* Returns whether the store of a stack has refused the present login. */
bool survey_needs_login(const struct recognition *found);
/* Lets all drivers use the login with this number from the stack's settings, if there is one. */
bool survey_log_in(struct survey_source *source, size_t number);
/* A connection to the database of the user's application would make DROP DATABASE fail. */
void survey_forget_database(void);

#endif
